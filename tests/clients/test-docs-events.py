#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The examples of docs/events.md and docs/fairness.md, and the advice of docs/dbus-api.md."""
import json
import pathlib
import re
import sys
import unittest

sys.dont_write_bytecode = True
import harness  # noqa: E402
from support import require

require("module:gi")
from gi.repository import GLib  # noqa: E402
from shell_case import ROOT, ShellCase, blocks  # noqa: E402

EVENTS = "docs/events.md"
SUBSCRIPTION = f"{harness.NAME}.Subscription"


def read(page):
    return pathlib.Path(ROOT, page).read_text("utf-8")


def ids(output):
    return [int(number) for number in re.findall(r"(?m)^ *(\d+)  ", output)]


class Events(ShellCase):
    def test_patterns_and_positions_select_the_events_that_the_comments_name(self):
        self.environment["TMPDIR"] = self.folder
        first = re.search(r"(?s)```sh\n(.*?)```", read(EVENTS))[1]
        self.assertEqual(ids(self.run_shell(first)), [1, 2, 3])
        self.assertEqual(ids(self.run_shell(*blocks(EVENTS, "Selecting topics"))), [1, 2, 1, 3])
        output = self.run_shell("".join(blocks(EVENTS, "Resuming")))
        self.assertEqual(ids(output), [1, 2, 3, 4])
        self.assertEqual(re.findall(r'data: {"id":(\d+)', output), ["5"])

    def test_a_gap_has_the_message_that_is_shown(self):
        commands, message = blocks(EVENTS, "Gaps")
        output = self.run_shell(f"exec 2>&1\n{commands}")
        self.assertIn(message, output)
        self.assertEqual(ids(output), [401])

    def test_the_slow_subscriber_gets_everything(self):
        output = self.run_shell(*blocks(EVENTS, "Slow subscribers"))
        self.assertCountEqual(output.splitlines(), ["1-10000 10000", "10000"])


class Fairness(ShellCase):
    def test_the_quiet_event_passes_the_flood(self):
        (commands,) = blocks("docs/fairness.md", "A flood to try")
        places = re.findall(r"(?m)^(\d+):.*battery", self.run_shell(commands))
        self.assertEqual(len(places), 2)
        self.assertEqual(places, re.findall(r"# line (\d+)", commands))

    def test_a_quiet_event_outlives_a_flood(self):
        (commands,) = blocks("docs/fairness.md", "History after a flood")
        self.assertEqual(self.run_shell(commands).count("battery.low"), 2)


class DBus(ShellCase):
    def subscribe(self, option, value):
        return self.server.call(
            self.server.bus("news"),
            f"{harness.NAME}.Bus",
            "Subscribe",
            "(asa{sv})",
            [],
            {option: GLib.Variant("b", value)},
        )[0]

    def test_the_window_of_the_example_suits_a_fair_subscription(self):
        window = int(re.search(r"StartSignals\((\d+)\)", read("docs/dbus-api.md"))[1])
        self.server.call(self.subscribe("fair", True), SUBSCRIPTION, "StartSignals", "(u)", window)

    def test_the_end_of_the_history_is_no_reason_to_subscribe_again(self):
        path = self.subscribe("follow", False)
        notices = {}
        while "closed" not in notices:
            (events,) = self.server.call(path, SUBSCRIPTION, "Receive", "(ui)", 16, -1)
            notices.update({event[2]: json.loads(event[5]) for event in events})
        reason = notices["closed"]["reason"]
        self.assertRegex(read("docs/dbus-api.md"), rf"Do not subscribe again [^.]*`{reason}`")


class DBusTables(unittest.TestCase):
    def rows(self, heading):
        section = read("docs/dbus-api.md").split(f"\n## {heading}\n")[1].split("\n## ")[0]
        return re.findall(r"(?m)^\| `?([\w-]+)`? \| `(.+?)` \|", section)

    def test_the_members_of_an_event_make_up_its_signature(self):
        signature = "".join(kind for _, kind in self.rows("Events"))
        self.assertIn(f'<arg name="event" type="({signature})"/>', read(f"data/{SUBSCRIPTION}.xml"))

    def test_the_options_of_subscribe_are_those_of_the_interface(self):
        comment = read(f"data/{harness.NAME}.Bus.xml").split(" Subscribe:\n")[1]
        options = re.findall(r"``([\w-]+)`` \((\w+)\)", comment.split("@info has")[0])
        self.assertCountEqual(self.rows("Subscribing"), options)


harness.main()
