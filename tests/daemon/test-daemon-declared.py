#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Tokens that the settings declare (docs/access.md)."""
import hashlib
import os
import re
import subprocess
import sys

sys.dont_write_bytecode = True
from access_case import AccessCase, bearer, next_event  # noqa: E402
from daemon_harness import main, read_text, wait_until  # noqa: E402

PAGE = "https://page.example"
RULE = "token:web publish,subscribe,track a"


def declare(*secrets, name="web"):
    return f"[tokens]\n{name} = {', '.join('sha256:' + hashlib.sha256(secret.encode()).hexdigest() for secret in secrets)}\n"


class DeclaredTest(AccessCase):
    def generate(self):
        return self.headway("token", "generate", "web").split()[0]

    def test_the_example(self):
        page = read_text(os.path.join(os.path.dirname(__file__), "../../docs/access.md"))
        script = re.search(r"```sh\n(headway token generate.*?)```", page, re.DOTALL)[1].replace(
            "/etc/headway", self.folder
        )
        os.mkdir(f"{self.folder}/access.d")
        path = f'{os.path.dirname(os.environ["HEADWAY"])}:/usr/bin'
        subprocess.run(["sh", "-ec", script], cwd=self.folder, env={"PATH": path}, check=True)
        self.run_system()
        secret = read_text(f"{self.folder}/web.token").strip()
        self.assertEqual([self.post(secret, bus) for bus in ("photos", "other")], [200, 403])
        self.assertEqual(
            self.ask(
                "POST", "/tokens", {"name": "child", "rights": "publish photos"}, **bearer(secret)
            )[0],
            403,
        )
        self.assertIn("is declared", self.headway("access", "token:web", "publish", "photos"))
        self.assertIn("is declared", self.ask("GET", "/access", **bearer(secret))[1]["text"])
        for words in ("create", "web", "publish", "a"), ("revoke", "web"), ("renew", "web"):
            self.assertIn("[tokens]", self.headway("token", *words, status=1))

    def test_a_weak_secret_is_not_accepted(self):
        self.run_system(RULE, settings=declare("hw_password", "x" * 46))
        self.assertEqual(
            [self.post(secret, "a") for secret in ("hw_password", "x" * 46)], [401, 401]
        )

    def test_mistakes_name_their_line_and_never_show_a_secret(self):
        secret = self.generate()
        for text in (
            f"[tokens]\nweb = {secret}\n",
            declare(secret)[:-2] + "\n",
            declare(secret, name="a b"),
            declare(secret) + declare(secret, name="b"),
        ):
            done = subprocess.run(
                [os.environ["HEADWAYD"], "--check-config", f"--config={self.config(text)}"],
                capture_output=True,
                text=True,
                check=False,
            )
            self.assertEqual((done.returncode, secret in done.stderr), (1, False), done.stderr)
            self.assertRegex(done.stderr, r"headway\.conf:[35]: ")
        self.headway("token", "generate", "a b", status=2)

    def test_rotation_ends_the_old_secret_and_its_tickets_but_keeps_what_the_name_owns(self):
        old, new = self.generate(), self.generate()
        self.run_system(RULE, settings=declare(old))
        self.ask("PUT", "/bus/a", {"storage": "durable"}, **bearer(self.own_token()))
        self.assertEqual(
            self.ask(
                "POST",
                "/bus/a/events",
                {"topic": "later", "data": 1, "delayMs": 2000},
                **bearer(old),
            )[0],
            200,
        )
        self.change_rules(RULE, settings=declare(old, new))
        tickets = [
            self.ask("POST", "/tickets", {"bus": "a", "origin": PAGE}, **bearer(secret))[1][
                "ticket"
            ]
            for secret in (old, new)
        ]
        streams = [
            self.get(f"/bus/a/events?after=0&ticket={ticket}", Origin=PAGE) for ticket in tickets
        ]
        self.change_rules(RULE, settings=declare(new))
        self.assertEqual(
            list(iter(lambda: next_event(streams[0]), None))[-1]["data"]["reason"], "access"
        )
        self.assertEqual(
            [self.ask("GET", f"/bus/a/log?ticket={ticket}", Origin=PAGE)[0] for ticket in tickets],
            [401, 200],
        )
        self.assertEqual(self.post(old, "a"), 401)
        self.assertEqual(
            next(event for event in iter(lambda: next_event(streams[1]), None) if "id" in event)[
                "topic"
            ],
            "later",
        )

    def test_a_local_token_of_the_name_stays_and_is_another_owner(self):
        declared = self.generate()
        self.run_system()
        local = self.token("web", "publish a", "1h")
        self.change_rules(RULE, settings=declare(declared))
        wait_until(lambda: "different owners" in self.daemon.errors(), "the warning")
        self.assertEqual(self.post(local, "a"), 200)
        answer = self.ask(
            "POST",
            "/bus/a/events",
            {"topic": "t", "data": 1, "delayMs": 86_400_000},
            **bearer(declared),
        )[1]
        self.assertNotIn("tokenExpiresAt", answer)
        self.assertEqual(
            [
                len(self.ask("GET", "/bus/a/scheduled", **bearer(secret))[1]["events"])
                for secret in (local, declared)
            ],
            [0, 1],
        )
        self.headway("token", "revoke", "web")
        self.assertEqual([self.post(secret, "a") for secret in (local, declared)], [401, 200])


if __name__ == "__main__":
    main()
