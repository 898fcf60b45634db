#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What people type without reading the manual either works or gets a hint."""

import datetime
import json
import os
import re
import sys
import time

sys.dont_write_bytecode = True
from cli_case import Case, main  # noqa: E402

GERMAN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../po/de.po")


class Hints(Case):
    def schedule(self, option):
        return datetime.datetime.fromisoformat(
            self.run_headway("pub", "b", "t", "1", option)[0].strip()
        )

    def test_verbs_among_the_topics_of_a_token(self):
        def warnings(*words):
            return self.run_headway("token", "create", *words)[1]

        self.assertIn(
            '"publish,subscribe" is read as a topic',
            warnings("a", "publish", "jobs", "publish,subscribe", "status"),
        )
        self.assertIn('"track" is read as the bus', warnings("b", "--allow=publish track jobs"))
        self.assertEqual(warnings("c", "publish", "work", "--allow=publish jobs work.*"), "")

    def test_a_bus_that_exists(self):
        self.run_headway("create", "news")
        for options, hint in ([], "accept"), (["--ring-size=9"], "apply"), (["--queue"], "make"):
            err = self.run_headway("create", "news", *options, status=1)[1]
            self.assertIn(f"use --if-missing to {hint}", err)
            self.run_headway("create", "news", *options, "--if-missing")

    def test_too_many_patterns_for_a_group(self):
        patterns = [f"t{number}" for number in range(65)]
        self.run_headway("create", "b")
        err = self.run_headway("group", "create", "b", "g", *patterns, status=1)[1]
        self.assertRegex(err, "65.*64|64.*65")

    def test_times(self):
        self.assertEqual(self.schedule("--at=6pm").time(), datetime.time(18))
        self.assertEqual(self.schedule("--at=tomorrow 9am").time(), datetime.time(9))
        for option, seconds in (("--at=+20m", 1200), ("--in=+20m", 1200), ("--in=1h30", 5400)):
            self.assertAlmostEqual(
                self.schedule(option).timestamp(), time.time() + seconds, delta=60
            )

    def test_an_error_suggests_only_forms_that_its_flag_accepts(self):
        for flag in ("--at", "--in"):
            err = self.run_headway("pub", "b", "t", "1", f"{flag}=soon", status=2)[1]
            for form in re.split(", | or ", err.strip().partition("such as ")[2]):
                self.assertGreater(
                    self.schedule(f"{flag}={form.strip(chr(34))}").timestamp(), time.time(), form
                )
        self.assertIn("use --at", self.run_headway("pub", "b", "t", "1", "--in=6pm", status=2)[1])
        self.assertIn("use --in", self.run_headway("pub", "b", "t", "1", "--at=1h30", status=2)[1])

    def test_commands(self):
        for typed, meant in (
            ("wrok", "work"),
            ("schedule", "scheduled"),
            ("Pub", "pub"),
            ("groups", "group"),
            ("logs", "log"),
            ("list", "buses"),
            ("status", "info"),
            ("delete", "close"),
            ("add", "run"),
            ("queue", "run"),
            ("kill", "cancel"),
            ("pause", "group pause"),
            ("status", "jobs"),
            ("list", "jobs"),
        ):
            self.assertIn(f'did you mean "headway {meant}"?', self.run_headway(typed, status=2)[1])
        self.assertNotIn("did you mean", self.run_headway("frobnicate", status=2)[1])

    def test_patterns_of_mqtt(self):
        self.run_headway("pub", "b", "c#.a/b", "1")
        for typed, meant in (
            ("home/#", '"home.*"'),
            ("home/+/temperature", '"home.*.temperature"'),
            ("#", "omit the pattern"),
        ):
            self.assertIn(meant, self.run_headway("log", "b", typed, status=None)[1])
        self.assertEqual(self.run_headway("log", "b", "c#.a/b", "--data"), ("1\n", ""))

    def test_a_further_group_is_announced_once(self):
        def work(group, *options):
            return self.run_headway("work", "b", group, *options, "--until-empty", "--", "true")[1]

        self.assertEqual(work("thumbnails"), "")
        self.run_headway("pub", "b", "t", "--lines", stdin="a\nb\nc\n")
        self.assertEqual(
            work("thumbnail"),
            'headway: creating group "thumbnail" beside the existing groups of bus "b": thumbnails\n'
            "headway: it will run all stored events, from id 1 to 3\n",
        )
        self.assertEqual(work("thumbnail"), "")
        self.assertNotIn("stored", work("later", "--from=now"))

    def test_a_reminder_gets_a_durable_bus_or_a_warning(self):
        self.assertEqual(self.run_headway("pub", "new", "t", "1", "--in=1h")[1], "")
        self.assertEqual(
            json.loads(self.run_headway("info", "new", "--json")[0])["storage"], "durable"
        )
        self.run_headway("create", "old")
        self.assertIn(
            "headway set old --storage=durable",
            self.run_headway("pub", "old", "t", "--lines", "--in=1h", stdin="a\n")[1],
        )

    def test_a_token_that_may_only_publish_can_still_schedule(self):
        self.run_headway("create", "b", "--storage=durable")
        self.env["HEADWAY_TOKEN"] = self.run_headway("token", "create", "t", "publish", "b")[
            0
        ].strip()
        self.assertEqual(
            self.run_headway(f"--http={self.tcp_url}", "pub", "b", "t", "1", "--in=1h")[1], ""
        )

    def test_the_german_info_is_aligned(self):
        with open(GERMAN, encoding="utf-8") as file:
            text = file.read().replace('"\n"', "")
        columns = [
            each.index("%")
            for each in re.findall(
                r'^msgid "(?=.*(?:  |\\n"))[a-z ]{12} %s.*\nmsgstr "(.*)"', text, re.MULTILINE
            )
        ]
        self.assertGreater(len(columns), 12)
        self.assertEqual(len(set(columns)), 1, columns)


if __name__ == "__main__":
    main()
