# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the shell commands of a page in a folder of their own, against a headwayd of their own."""
import os
import re
import subprocess

import harness

ROOT = os.path.join(harness.HERE, "..", "..")


def blocks(page, heading):
    """The code blocks of the section with this heading."""
    with open(os.path.join(ROOT, page), encoding="utf-8") as file:
        section = re.search(
            rf"^## {re.escape(heading)}\n(.*?)(?:^## |\Z)", file.read(), re.M | re.S
        )[1]
    return re.findall(r"^```\w+\n(.*?)^```$", section, re.M | re.S)


class ShellCase(harness.Case):
    def setUp(self):
        self.server = self.daemon()
        self.folder = self.server.folder
        path = f'{self.folder}/bin:{os.path.dirname(os.environ["HEADWAY"])}:{os.environ["PATH"]}'
        self.environment = dict(self.server.environment, PATH=path)
        os.mkdir(f"{self.folder}/bin")

    def start(self, text):
        return harness.Program(self, ["sh", "-c", text], self.environment, self.folder)

    def run_shell(self, text):
        return subprocess.check_output(
            ["sh", "-ec", text],
            env=self.environment,
            cwd=self.folder,
            text=True,
            timeout=harness.PATIENCE,
        )

    def script(self, name, text):
        with open(f"{self.folder}/{name}", "w", encoding="utf-8") as file:
            file.write(f"#!/bin/sh\n{text}\n")
        os.chmod(file.name, 0o755)

    def start_worker(self, text, bus, group):
        """A group with `--from=now` gets only the events after it exists."""
        self.run_shell(f"headway create {bus} --if-missing")
        worker = self.start(text)
        harness.wait_for(
            lambda: self.server.http("GET", f"/bus/{bus}/groups/{group}").status == 200,
            f"the group {group}",
        )
        return worker

    def start_mock(self, template):
        """The system bus of the programs under test is the private session bus."""
        self.environment["DBUS_SYSTEM_BUS_ADDRESS"] = self.server.address
        return self.start(f"exec /usr/bin/python3 -u -m dbusmock --template {template}")

    def wait_for_name(self, name):
        self.run_shell(f"gdbus wait --session --timeout {harness.PATIENCE} {name}")
