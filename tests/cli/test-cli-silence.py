#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`top`, `buses` and `log` say why a subscriber gets nothing."""

import json
import os
import pty
import subprocess

from cli_case import PATIENCE, Case, main


class Silence(Case):
    def at_terminal(self, *arguments):
        master, slave = pty.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, slave)
        subprocess.run(
            self.command(*arguments),
            env=self.env,
            stdout=slave,
            stderr=slave,
            timeout=PATIENCE,
            check=True,
        )
        os.write(slave, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(master, 4096)
        return shown[:-1].decode()

    def test_an_awaited_bus_is_shown_only_to_people(self):
        self.start("sub", "bakup").wait_error("does not exist yet")
        top = self.run_headway("top", "--once")[0]
        self.assertIn("buses: 0, subscriptions: 1", top)
        self.assertRegex(top, r"DOES NOT EXIST YET.*\nbakup +1 prog:")
        self.assertIn('bus "bakup" does not exist yet; awaited by prog:', self.at_terminal("buses"))
        self.assertNotIn("bakup", "".join(self.run_headway("buses")))
        self.assertEqual(json.loads(self.at_terminal("buses", "--json")), [])
        self.run_headway("pub", "bakup", "a", "1")
        self.assertNotIn("exist", self.at_terminal("buses"))

    def test_a_subscriber_says_after_a_restart_that_its_bus_is_still_missing(self):
        reader = self.start("sub", "bakup")
        reader.wait_error("does not exist yet")
        self.restart_daemon()
        reader.wait_error("does not exist yet", count=2)
        self.assertIn("does not exist yet", reader.err[-1])

    def test_top_shows_a_bus_that_a_handler_awaits(self):
        self.start("handle", "bakup", "--", "true").wait_error("does not exist yet")
        self.assertRegex(self.run_headway("top", "--once")[0], r"\nbakup +0 prog:")

    def test_top_shows_patterns(self):
        self.run_headway("create", "b")
        self.subscribe("b", "x", "y.*")
        self.assertRegex(self.run_headway("top", "--once")[0], r"\nb/\d+ prog:\S+ \[x y\.\*\] ")

    def test_log_counts_the_events_that_do_not_match(self):
        self.run_headway("create", "b")
        self.assertEqual(self.at_terminal("log", "b", "a"), "")
        self.run_headway("pub", "b", "a.old", "1")
        self.assertIn(
            "1 event does not match; its topic is a.old", self.at_terminal("log", "b", "a")
        )
        self.run_headway("pub", "b", "a.mid", "1")
        self.run_headway("pub", "b", "a.new", "1")
        for options, count in ([], 3), (["-n1"], 3), (["--since=1h"], 3), (["--after=1"], 2):
            self.assertIn(
                f"none of {count} events matches; the newest topic is a.new",
                self.at_terminal("log", "b", "a", *options),
            )
        self.assertIn("\nheadway: its type is message", self.at_terminal("log", "b", "--type=x"))
        self.assertEqual(self.at_terminal("log", "b", "a.*", "--after=3"), "")
        self.assertNotIn("match", self.at_terminal("log", "b", "a.old"))
        self.assertEqual(self.run_headway("log", "b", "a"), ("", ""))

    def test_get_counts_the_values_that_do_not_match(self):
        self.run_headway("pub", "b", "a.plain", "1")
        self.assertIn("no retained values found", self.at_terminal("get", "b", "a"))
        for topic in "a.old", "a.new":
            self.run_headway("pub", "b", topic, "1", "--retain")
        self.assertIn(
            "none of 2 retained values matches; the newest topic is a.new",
            self.at_terminal("get", "b", "a"),
        )
        self.assertEqual(self.run_headway("get", "b", "a"), ("", ""))


class SilenceOverHttp(Silence):
    http = True
    test_top_shows_a_bus_that_a_handler_awaits = None  # handlers need D-Bus

    def test_a_token_learns_no_awaited_name(self):
        self.start("sub", "bakup").wait_error("does not exist yet")
        self.env["HEADWAY_TOKEN"] = self.run_headway("token", "create", "t", "subscribe", "other")[
            0
        ].strip()
        unix_url, self.unix_url = self.unix_url, self.tcp_url
        self.assertEqual(len(self.at_terminal("buses").splitlines()), 1)
        self.unix_url = unix_url
        del self.env["HEADWAY_TOKEN"]
        self.assertIn('{kind="not_authorized"} 0', self.run_headway("metrics")[0])


if __name__ == "__main__":
    main()
