# SPDX-License-Identifier: LGPL-2.1-or-later
"""HTTP tests that need a real headwayd, because they use its store, restarts or the command."""

import os
import pathlib
import re
import subprocess

import harness

DOCS = pathlib.Path(__file__).parents[2] / "docs"
main = harness.main
wait_for = harness.wait_for


def example(page, part):
    """The one code block of `page` that contains `part`."""
    text = (DOCS / page).read_text(encoding="utf-8")
    fenced = re.compile(r"(?ms)^```\w*\n(.*?)^```")
    (found,) = (
        block
        for block in fenced.findall(text) + re.findall(r"(?m)^(?:    .*\n)+", fenced.sub("", text))
        if part in block
    )
    return found


class DaemonCase(harness.Case):
    settings = ""
    arguments = []
    has_tcp = True

    def setUp(self):
        self.headwayd = self.daemon(self.settings, self.arguments, has_tcp=self.has_tcp)
        self.folder = pathlib.Path(self.headwayd.folder)
        self.environment = dict(
            self.headwayd.environment,
            PATH=f"{os.path.dirname(os.environ['HEADWAY'])}:{os.environ['PATH']}",
            S=f"{self.folder}/headway/http.sock",
            no_proxy="*",
        )

    def ask(self, method, path, body=None, status=200, **headers):
        """Checks the status, and returns the JSON body."""
        answer = self.headwayd.http(method, path, body, **headers)
        self.assertEqual(answer.status, status, f"{method} {path}: {answer.body[:500]}")
        return answer.json() if answer.body else None

    def publish(self, *values, bus="b", topic="t", **members):
        return self.ask(
            "POST",
            f"/bus/{bus}/events",
            [{"topic": topic, "data": value, **members} for value in values],
        )

    def shell(self, script):
        done = subprocess.run(
            ["sh", "-ec", script],
            env=self.environment,
            cwd=self.folder,
            capture_output=True,
            text=True,
            timeout=harness.PATIENCE,
            check=False,
        )
        self.assertEqual(done.returncode, 0, f"{script}\n{done.stderr}")
        return done.stdout.strip()

    def start(self, script):
        return harness.Program(self, ["sh", "-ec", script], self.environment, self.folder)
