# SPDX-License-Identifier: LGPL-2.1-or-later
"""The positions of readers that have received little or nothing, and what a restart makes of them."""

import contextlib
import itertools
import json
import re
import shutil
import signal

from daemon_case import DaemonCase, main, wait_for
from support.headwayd import UnixConnection, read_text


class PositionCase(DaemonCase):
    settings = "heartbeat-ms=1000\n"

    def follow(self, query="", position=None):
        """Yields each envelope with the position that an EventSource has after it."""
        with contextlib.closing(UnixConnection(self.environment["S"])) as connection:
            headers = {"Last-Event-ID": position} if position else {}
            connection.request("GET", f"/bus/b/events?{query}", headers=headers)
            # The limit ends a stream that only has heartbeats.
            for line in itertools.islice(connection.getresponse(), 100):
                if line.startswith(b"id: "):
                    position = line[4:].decode().strip()
                elif line.startswith(b"data: "):
                    envelope = json.loads(line[6:])
                elif line == b"\n":
                    yield envelope, position

    def replay(self, query="", position=None):
        """Returns the data of the events and the reasons of the gaps, and the last position."""
        seen = []
        for event, position in self.follow(query, position):
            if event["type"] == "replay_complete":
                break
            if event["type"] != "position":
                seen.append(event["data"]["reason"] if event["type"] == "gap" else event["data"])
        return seen, position

    def restart_without(self, *folders):
        self.headwayd.end()
        for folder in folders:
            shutil.rmtree(self.folder / folder)
        self.headwayd.start()

    def close_bus(self):
        self.shell("headway close b")
        wait_for(
            lambda: "position" in self.ask("GET", "/bus/b", status=404),
            "the end of the bus",
        )


class StartTest(PositionCase):
    def test_every_start_on_a_missing_bus_resumes_after_a_restart(self):
        queries = "last=1", "values=1", "since=1h", "after=0", "last=1&fair=1"
        positions = {query: self.replay(query)[1] for query in queries}
        self.headwayd.restart()
        self.publish(1, 2, 3)
        for query, position in positions.items():
            self.assertRegex(position, r"^0@\w{8}$")
            self.assertEqual(self.replay(query, position)[0], [1, 2, 3], query)

    def test_a_reader_with_a_buffer_has_a_position_after_an_empty_replay(self):
        self.shell("headway create b")
        for query in "maxQueued=16&last=1", "maxQueued=16&last=0", "maxQueued=16&values=1":
            _, position = self.replay(query)
            self.publish(1, 2, 3)
            self.assertEqual(self.replay(query, position)[0], [1, 2, 3], query)

    def test_a_crash_before_the_first_event_is_a_gap(self):
        _, position = self.replay("after=0")
        self.publish(1)
        self.headwayd.restart(signal.SIGKILL)
        self.assertEqual(self.replay("", position)[0], ["restart"])

    def test_another_state_folder_is_one_gap(self):
        _, position = self.replay("after=0")
        self.restart_without("state", "headway")
        seen, position = self.replay("", position)
        self.assertEqual(seen, ["unknown_position"])
        self.assertEqual(self.replay("", position)[0], [])

    def test_position_0_of_an_earlier_release_is_no_gap(self):
        self.publish(1)
        self.assertEqual(self.replay("", "0@c0ffee12")[0], [1])

    def test_a_page_of_an_empty_bus_replaces_an_unknown_position(self):
        self.shell("headway create b")
        self.assertRegex(self.ask("GET", "/bus/b/log?after=5@c0ffee12")["next"], "^0@")

    def test_a_closed_bus_tells_where_the_next_begins(self):
        self.assertNotIn("position", self.ask("GET", "/bus/b", status=404))
        self.publish(1)
        self.close_bus()
        position = self.ask("GET", "/bus/b", status=404)["position"]
        self.publish(2)
        self.assertEqual(self.replay("", position)[0], [2])


class ValuesTest(PositionCase):
    def test_a_reboot_is_a_gap_only_for_a_reader_of_values(self):
        self.publish(1, retain=True)
        _, position = self.replay("values=1")
        self.restart_without("headway")
        self.headwayd.restart()
        self.assertEqual(self.replay("", position)[0], [])
        seen, position = self.replay("values=1", position)
        self.assertEqual(seen, ["restart"])
        self.assertEqual(self.replay("values=1", position)[0], [])

    def test_only_a_reader_of_a_closed_bus_has_its_values(self):
        self.publish(1, retain=True)
        epoch = self.ask("GET", "/bus/b")["epoch"]
        self.close_bus()
        _, waiting = self.replay("values=1")
        self.headwayd.restart()
        self.assertEqual(self.replay("values=1", waiting)[0], [])
        self.assertEqual(self.replay("values=1", f"2@{epoch}")[0], ["restart"])

    def test_a_bus_that_expired_after_a_reboot_is_only_one_gap(self):
        self.publish(1, retain=True)
        _, position = self.replay("values=1")
        self.restart_without("headway")
        self.ask("PATCH", "/bus/b", {"expireSeconds": 1})
        wait_for(lambda: self.ask("GET", "/bus") == [], "the expiry")
        seen, position = self.replay("values=1", position)
        self.assertEqual(seen, ["restart"])
        self.headwayd.restart()
        self.assertEqual(self.replay("values=1", position)[0], [])

    def test_a_cut_among_the_initial_values_replays_no_history(self):
        self.shell("headway create b --ring-size=16")
        for topic in "first", "second":
            self.publish(topic, topic=topic, retain=True)
        self.publish(*range(20))
        positions = {
            query: next(self.follow(query))[1] for query in ("values=1", "values=1&fair=1")
        }
        self.publish("new")
        for query, position in positions.items():
            self.assertEqual(self.replay(query, position)[0], ["second", "new"], query)

    def test_stalled_readers_share_the_data_of_an_initial_value(self):
        def measure_memory():
            status = read_text(f"/proc/{self.headwayd.process.pid}/status")
            return int(re.search(r"VmRSS:\s+(\d+)", status)[1]) * 1024

        value, n_readers = "x" * 900_000, 100
        self.publish(value, retain=True)
        self.publish(1, topic="other")
        self.assertEqual(self.replay("values=1")[0], [value])
        before = measure_memory()
        for _ in range(n_readers):
            connection = UnixConnection(self.environment["S"])
            self.addCleanup(connection.close)
            connection.request("GET", "/bus/b/events?values=1")
            answer = connection.getresponse()
            self.addCleanup(answer.close)
            self.assertIn(b"xxxx", answer.read(1000))
        self.assertLess(measure_memory() - before, n_readers * len(value) / 2)

    def test_a_fair_position_does_not_pass_the_values_after_a_gap(self):
        self.shell("headway create b --ring-size=16")
        _, start = self.replay("values=1")
        for topic in "first", "second":
            self.publish(topic, topic=topic, retain=True)
        self.publish(*range(20))
        stream = self.follow("values=1&fair=1", start)
        position = next(position for event, position in stream if event["data"] == "first")
        self.assertIn("second", self.replay("values=1&fair=1", position)[0])


class QuietTest(PositionCase):
    def test_a_heartbeat_brings_the_position(self):
        stream = self.follow("topic=other")
        next(stream)
        self.publish(1, 2)
        event, position = next(stream)
        self.assertEqual((event["type"], position[:2]), ("position", "2@"))

    def test_a_reader_with_a_buffer_gets_each_position_once(self):
        stream = self.follow("topic=other&maxQueued=16")
        next(stream)
        for number in 1, 2:
            self.publish(number)
            event, position = next(stream)
            self.assertEqual((event["type"], position[:2]), ("position", f"{number}@"))

    def wait_for_cursors(self, prefix):
        paths = self.folder / "dbus", self.folder / "http"
        wait_for(
            lambda: all(path.exists() and path.read_text().startswith(prefix) for path in paths),
            f"the position {prefix}",
        )

    def test_a_follower_saves_its_position_without_printing(self):
        command = "exec headway log b other --follow -n 0 --cursor-file"
        self.start(f"{command}=dbus")
        self.start(f"export HEADWAY_ADDRESS=http+unix:$S; {command}=http")
        self.wait_for_cursors("0@")
        self.publish(1, 2)
        self.wait_for_cursors("2@")


if __name__ == "__main__":
    main()
