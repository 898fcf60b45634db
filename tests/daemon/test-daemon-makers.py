#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A token loses the account and the groups that the user database no longer has for its maker.

headwayd sees tables of users and groups of the test's own, in a mount namespace.
"""
import os
import pathlib
import re
import subprocess

from access_case import AccessCase, bearer
from daemon_harness import main, wait_until
from support import needs

RULES = "group:staff publish,manage plant*", "user:ann publish,manage own"
USER = "ann:x:1:1::/:/bin/sh\n"


@needs("root", "mount namespace")
class MakerTest(AccessCase):
    def setUp(self):
        super().setUp()
        self.set_tables(USER, "ann")
        self.launch()

    def set_tables(self, user, members):
        pathlib.Path(self.folder, "passwd").write_text(f"root:x:0:0::/:/bin/sh\n{user}")
        pathlib.Path(self.folder, "group").write_text(f"staff:x:77:{members}\nguests:x:78:\n")

    def launch(self):
        script = 'for t in passwd group; do mount --bind "$0/$t" /etc/$t; done; exec "$@"'
        self.run_system(*RULES, wrapper=["unshare", "--mount", "sh", "-ec", script, self.folder])

    def make_token(self, *rights):
        """Returns once the first check is stored."""
        user = "setpriv", "--reuid=1", "--regid=1", "--groups=77,78"
        command = "headway", f"--http=unix:{self.daemon.socket}", "token", "create", "app"
        with open(os.environ["HEADWAY"], "rb") as program:
            token = subprocess.check_output(
                [*user, f"/proc/self/fd/{program.fileno()}", *command[1:], *rights],
                pass_fds=[program.fileno()],
                text=True,
            )
        files = pathlib.Path(self.folder, "state").glob
        confirmed = re.compile(rb"uint64 \d+, (just )?(@mas )?\['uid:1'")
        wait_until(
            lambda: any(confirmed.search(path.read_bytes()) for path in files("headway.db*")),
            "the first check",
        )
        return token.strip()

    def change_tables(self, user, members, words):
        before = self.daemon.errors().count(words)
        self.set_tables(user, members)
        self.change_rules(*RULES, settings=f"# {user.strip()} {members}\n")
        wait_until(lambda: self.daemon.errors().count(words) > before, "the check")

    def test_it_loses_a_group_and_an_account_and_gets_them_back(self):
        token = self.make_token("--allow=publish plant", "--allow=publish own")

        def statuses():
            return [self.post(token, bus) for bus in ("plant", "own")]

        self.assertEqual(statuses(), [200, 200])
        self.change_tables(USER, "", "lacks the account or a group")
        self.assertEqual(statuses(), [403, 200])
        token = self.root.manager("RenewToken", "(ss)", "app", "")[0]
        self.assertEqual(statuses(), [403, 200])
        self.change_tables(USER.replace("ann", "bob"), "ann", "lacks the account or a group")
        self.assertEqual(statuses(), [403, 403])
        self.change_tables(USER, "ann", "has all names")
        self.assertEqual(statuses(), [200, 200])

    def test_a_start_finds_the_account_gone(self):
        token = self.make_token("publish", "plant")
        self.assert_clean(self.daemon)
        self.set_tables("", "")
        self.launch()
        wait_until(lambda: self.post(token, "plant") == 403, "the refusal")

    def test_a_group_that_the_database_never_confirmed_stays(self):
        self.set_tables(USER, "")
        token = self.make_token("publish", "plant")
        self.change_tables("", "", "lacks the account or a group")
        self.assertEqual(self.post(token, "plant"), 200)

    def test_scheduled_events_and_reports_wait_for_a_missing_name(self):
        own = bearer(self.own_token())
        token = bearer(self.make_token("publish,manage", "plant*"))

        def get(path):
            return self.ask("GET", f"/bus/{path}", **own)[1]

        for bus in "plant", "plant-reports":
            self.ask("PUT", f"/bus/{bus}", {"storage": "durable"}, **own)
        self.ask("PUT", "/bus/plant/groups/g", {"reportTo": "plant-reports"}, **token)
        timed = {"topic": "t", "data": "due", "delayMs": 3_600_000, "key": "k"}
        self.ask("POST", "/bus/plant/events", timed, **token)
        self.change_tables(USER, "", "lacks the account or a group")
        self.ask("POST", "/bus/plant/scheduled/advance", {"key": "k"}, **own)
        self.ask("POST", "/bus/plant/events", {"topic": "t", "data": "now"}, **own)
        self.ask("POST", "/bus/plant/jobs/cancel", {"all": True}, **own)
        self.assert_clean(self.daemon)
        self.launch()
        own = bearer(self.own_token())
        self.assertEqual([get(bus)["lastEventId"] for bus in ("plant", "plant-reports")], [1, 0])
        self.change_tables(USER, "ann", "has all names")
        wait_until(
            lambda: [get(bus)["lastEventId"] for bus in ("plant", "plant-reports")] == [2, 1],
            "the event and the report",
        )


main()
