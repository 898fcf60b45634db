#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The reports and the journal tell a forgotten StartSignals or Acknowledge from a slow reader."""

import time

from daemon_harness import SUBSCRIPTION, Case, main
from support import MessageBus, require

require(MessageBus.CHOSEN)
from gi.repository import GLib  # noqa: E402

YES = GLib.Variant("b", True)


class Stalls(Case):
    def start_message_bus(self):
        return MessageBus(self.folder, program=MessageBus.CHOSEN)

    def start_readers(self, *options):
        """Four that fall behind: two have forgotten a call, and two have stopped reading."""
        daemon, client = self.run_daemon(*options), self.client()
        client.create("b")
        _unread, unacknowledged, acknowledged, received = (client.subscribe("b") for _ in range(4))
        client.receive(received, 0)
        for path in unacknowledged, acknowledged:
            client.call(path, SUBSCRIPTION, "StartSignals", "(u)", 1)
        client.publish("b")
        client.call(acknowledged, SUBSCRIPTION, "Acknowledge", "(t)", 1)
        client.publish_many("b", 5)
        return daemon

    def assert_stalls(self, daemon, table, states):
        expected = ["never_read", "not_acknowledged", None, None]
        for _, frame in zip(range(60), self.stream(daemon, "headway", root="bus").follow()):
            rows = sorted(frame["data"].get(table, []), key=lambda row: row["number"])
            stalls = [row.get("stalled") for row in rows if row["state"] in states.split("|")]
            if stalls == expected:
                break
        self.assertEqual(stalls, expected)

    def test_the_report_has_the_reason(self):
        self.assert_stalls(self.start_readers(), "readers", "slow")

    def test_a_reader_that_lacks_only_retained_values_has_the_reason_too(self):
        daemon, client = self.run_daemon(), self.client()
        client.create("b")
        for topic in "xyz":
            client.bus("b", "Publish", "(ssa{sv})", topic, "1", {"retain": YES})
        _unread, unacknowledged, acknowledged, _idle = (
            client.bus("b", "Subscribe", "(asa{sv})", [], options)[0]
            for options in [{"values": YES}] * 3 + [{}]
        )
        for path in unacknowledged, acknowledged:
            client.call(path, SUBSCRIPTION, "StartSignals", "(u)", 1)
        client.call(acknowledged, SUBSCRIPTION, "Acknowledge", "(t)", 1)
        self.assert_stalls(daemon, "readers", "replaying|live")

    def overflow(self, pause):
        """Returns the journal's lines on two readers, or None if the machine added a pause."""
        name = str(time.monotonic())
        daemon, client = self.run_daemon(state=name, log=f"{name}.log"), self.client()
        client.create("b")
        began = time.monotonic()
        options = {"max-queued": GLib.Variant("u", 16)}
        paths = [client.bus("b", "Subscribe", "(asa{sv})", [], options)[0] for _ in range(2)]
        client.call(paths[1], SUBSCRIPTION, "StartSignals", "(u)", 1)
        client.publish("b")
        time.sleep(pause)
        client.publish_many("b", 40)
        was_delayed = pause == 0 and time.monotonic() - began >= 1
        self.assert_clean(daemon)
        lines = [line for line in daemon.errors().splitlines() if "evicted" in line]
        return None if was_delayed else lines

    def test_an_overflow_is_blamed_on_the_reader_only_if_it_had_time(self):
        while (lines := self.overflow(0)) is None:
            continue
        self.assertEqual(lines, [])
        self.assertRegex("".join(self.overflow(1.5)), "never read.*not acknowledged")

    def test_the_journal_sums_up_evictions(self):
        daemon = self.start_readers("--set=writer-idle-timeout-ms=2000", "--set=heartbeat-ms=500")
        self.assert_stalls(daemon, "departed", "evicted")
        self.assert_clean(daemon)
        lines = [line for line in daemon.errors().splitlines() if "evicted" in line]
        self.assertEqual(len(lines), 2, daemon.errors())
        first, second = lines
        self.assertRegex(first, r'principal "prog:.*" on bus "b": never read; call StartSignals')
        self.assertRegex(second, r"1 more stalled subscription .*: not acknowledged")


if __name__ == "__main__":
    main()
