#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway log`, and the options for history in `sub` and `get`."""

import json
import os
import pathlib
import select
import signal
import subprocess
import sys
import time

sys.dont_write_bytecode = True
from cli_case import PATIENCE, Case, main  # noqa: E402
from timing import stretched  # noqa: E402

TRUNCATED = "headway: the bus no longer stores its older events\n"
PADDING = "x" * 500


class Log(Case):
    def publish(self, numbers, bus="b"):
        """Even numbers have the topic `even`, and multiples of three the type `third`."""
        events = (
            {
                "data": n,
                "topic": "odd" if n % 2 else "even",
                "type": "message" if n % 3 else "third",
            }
            for n in numbers
        )
        self.run_headway("pub", bus, "--ndjson", stdin="\n".join(map(json.dumps, events)))

    def log(self, *arguments, status=0, bus="b"):
        out, err = self.run_headway("log", bus, "--json", *arguments, status=status)
        self.assertEqual(err.replace(TRUNCATED, "") != "", status != 0, err)
        return [json.loads(line)["data"] for line in out.splitlines()]

    def start_unread(self, *arguments):
        """Starts a command whose output is larger than all buffers, and reads its first line only."""
        self.run_headway("create", "b", "--ring-size=5000")
        self.run_headway("pub", "b", "t", "--lines", stdin=f"{PADDING}\n" * 4000)
        process = subprocess.Popen(
            self.command(*arguments, "--data"),
            env=self.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            bufsize=0,
        )
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        self.assertEqual(process.stdout.readline().decode(), PADDING + "\n")
        return process

    def test_selection(self):
        for bus, storage in ("b", ["--storage=memory"]), (
            "d",
            ["--storage=durable", "--ring-size=2"],
        ):
            self.run_headway("create", bus, *storage)
            self.assertEqual(self.log(bus=bus), [])
            self.publish(range(1, 7), bus)
            time.sleep(0.002)
            middle = f"@{time.time():.6f}"
            time.sleep(0.002)
            self.publish(range(7, 11), bus)
            for arguments, expected in (
                ([], range(1, 11)),
                (["-n", "3"], [8, 9, 10]),
                (["-n3", "odd"], [5, 7, 9]),
                (["--last=2", "--type=third"], [6, 9]),
                (["-n", "0"], []),
                (["-n", "99", "even"], range(2, 11, 2)),
                (["--after=8"], [9, 10]),
                (["--after=7", "-n1"], [8, 9, 10]),
                (["--after=7", "-n0"], [8, 9, 10]),
                (["--after=7", "--since=@9999999999"], [8, 9, 10]),
                (["--after=0", "-n1"], [10]),
                (["nothing"], []),
                (["--since", middle], range(7, 11)),
                (["--until", middle], range(1, 7)),
                (["--until", middle, "-n2"], [5, 6]),
                (["--since", "-10m"], range(1, 11)),
                (["--until=yesterday"], []),
            ):
                self.assertEqual(self.log(*arguments, bus=bus), list(expected), (bus, arguments))

    def test_last_counts_events_when_ids_have_jumped(self):
        self.publish([1])
        self.restart_daemon(signal.SIGKILL)
        self.publish([2, 3])
        self.assertEqual(self.log("-n", "3"), [2, 3])

    def test_data(self):
        self.run_headway(
            "pub",
            "b",
            "t",
            "--json-lines",
            "--retain",
            stdin='{"a": 1}\nnull\n""\n"\\u00e4\\n\\"\\u0000 "\n',
        )
        self.assertEqual(self.run_headway("log", "b", "--data")[0], '{"a": 1}\nnull\n\nä\n"\0 \n')
        self.assertEqual(self.run_headway("get", "b", "--data")[0], 'ä\n"\0 \n')

    def test_status_bar(self):
        self.run_headway("pub", "bar", "track", '"One"', "--retain")
        reader = self.start("sub", "bar", "track", "--values", "--data")
        reader.wait_lines(1)
        self.run_headway("pub", "bar", "track", '"Two"', "--retain")
        self.run_headway("close", "bar")
        self.assertEqual((reader.wait_exit(), reader.out), (0, ["One", "Two"]))

    def test_values_are_right_after_a_gap(self):
        self.run_headway("create", "b", "--ring-size=2")
        for topic in "same", "changed", "removed":
            self.run_headway("pub", "b", f"v.{topic}", "1", "--retain")
        reader = self.start("sub", "b", "v.*", "--values", "--json")
        reader.wait_lines(3)
        reader.process.send_signal(signal.SIGSTOP)
        self.restart_daemon()
        self.run_headway("pub", "b", "v.changed", "2", "--retain")
        self.run_headway("pub", "b", "v.removed", "null", "--retain")
        self.publish(range(5))
        reader.process.send_signal(signal.SIGCONT)

        def values():
            return [
                (event["topic"], event["data"])
                for event in map(json.loads, reader.out)
                if "topic" in event
            ][3:]

        reader.wait_until(lambda: len(values()) >= 2, "the changes")
        self.assertEqual(values(), [("v.changed", 2), ("v.removed", None)])

    def test_follow(self):
        self.publish(range(1, 4))
        cases = (
            (["log", "-f"], "1234"),
            (["log", "-fn1"], "34"),
            (["sub", "-n", "2"], "234"),
            (["sub", "--since=1h"], "1234"),
        )
        readers = [
            (self.start(*arguments, "b", "--data"), list(expected)) for arguments, expected in cases
        ]
        for reader, expected in readers:
            reader.wait_lines(len(expected) - 1)
        self.restart_daemon()
        self.publish([4])
        for reader, expected in readers:
            self.assertEqual(reader.wait_lines(len(expected)), expected)

    def test_lost_events_are_status_3(self):
        self.run_headway("create", "b", "--ring-size=2")
        self.publish(range(1, 6))
        self.assertEqual(self.log(), [4, 5])
        for arguments, err in (
            ([], TRUNCATED),
            (["--since=1h"], TRUNCATED),
            (["-n3"], TRUNCATED),
            (["-n1"], ""),
            (["--after=3"], ""),
        ):
            self.assertEqual(self.run_headway("log", "b", *arguments)[1], err, arguments)
        self.assertEqual(self.log("--after=3"), [4, 5])
        self.assertEqual(self.log("--after=2", status=3), [4, 5])

    def test_missing_bus(self):
        for arguments in [], ["-n0"]:
            self.assertIn("NoSuchBus", self.run_headway("log", "b", *arguments, status=1)[1])

    def test_cursor_file(self):
        cursor = f"--cursor-file={self.folder}/pos"
        self.run_headway("create", "b", "--ring-size=4")
        self.publish(range(1, 4))
        self.assertEqual(self.log(cursor, "-n1"), [3])
        self.assertEqual(self.log(cursor), [])
        self.publish(range(4, 7))
        self.assertEqual(self.log(cursor, "-n1"), [4, 5, 6])
        # Events that do not match move the position too, so their deletion is not a loss.
        for first in 7, 10:
            self.publish(range(first, first + 3))
            self.assertEqual(self.log(cursor, "nothing"), [])
        self.publish(range(13, 18))
        self.assertEqual(self.log(cursor, status=3), [14, 15, 16, 17])
        self.assertEqual(self.log(cursor), [])
        self.run_headway("close", "b")
        self.publish([1])
        self.assertEqual(self.log(cursor, status=3), [1])
        self.assertEqual(self.log(cursor), [])

    def test_fair(self):
        cursor = f"--cursor-file={self.folder}/pos"
        for number, principal in enumerate("abab", 1):
            self.run_headway("pub", "b", "t", str(number), f"--principal={principal}")
        self.assertEqual(self.log("--fair", "-n3"), [2, 4, 3])
        self.assertEqual(self.log("--fair", "--since=1h", "--until=@4000000000"), [1, 3, 2, 4])
        self.assertEqual(self.log("--fair", cursor), [1, 3, 2, 4])
        self.assertEqual(self.log("--fair", cursor), [])

    def test_it_points_to_the_reserve(self):
        self.run_headway("create", "r", "--ring-size=256")
        self.run_headway("pub", "r", "t", "1", "--principal=quiet")
        self.run_headway("pub", "r", "t", "--lines", stdin="x\n" * 300)
        self.assertIn("add --fair", self.run_headway("log", "r")[1])
        self.assertEqual(self.run_headway("log", "r", "--fair")[1], TRUNCATED)

    def test_cursor_file_with_events_ahead_of_its_position(self):
        path = pathlib.Path(self.folder, "pos")
        self.publish(range(1, 8))
        for options in [], ["--fair"]:
            path.write_text("1\n3-4\n6-6\n")
            self.assertEqual(self.log(f"--cursor-file={path}", *options), [2, 5, 7])
            self.assertRegex(path.read_text(), r"\A7@\w+\n\Z")
        path.write_text("1\n3-4\n5-5\n9-9\n10-11\n13-13\n")
        self.assertEqual(self.log(f"--cursor-file={path}"), [2, 6, 7])
        self.assertRegex(path.read_text(), r"\A7@\w+\n9-11\n13-13\n\Z")
        path.write_text("1@00000000\n3-4\n")
        self.assertEqual(self.log(f"--cursor-file={path}", status=3), list(range(1, 8)))
        for ranges in "3", "4-3", "3-4\n4-5", "3-x":
            path.write_text(f"1\n{ranges}\n")
            self.assertEqual(self.log(f"--cursor-file={path}", status=1), [])

    def test_cursor_file_that_cannot_be_used(self):
        self.publish([1])
        with open(f"{self.folder}/notes", "w", encoding="utf-8") as file:
            file.write("my notes\n")
        for path in f"{self.folder}/notes", f"{self.folder}/missing/pos", self.folder, "":
            self.assertEqual(self.log(f"--cursor-file={path}", status=1), [])
        with open(f"{self.folder}/notes", encoding="utf-8") as file:
            self.assertEqual(file.read(), "my notes\n")

    def test_cursor_file_while_following(self):
        cursor = f"--cursor-file={self.folder}/pos"
        self.publish([1, 2])
        reader = self.start("log", "b", "-f", cursor)
        reader.wait_lines(2)
        deadline = time.monotonic() + PATIENCE
        while not os.path.exists(f"{self.folder}/pos"):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)
        self.publish([3])
        reader.wait_lines(3)
        reader.process.terminate()
        self.assertEqual(reader.wait_exit(), 0)
        self.publish([4])
        self.assertEqual(self.log(cursor), [4])

    def test_cursor_stays_when_the_reader_exits(self):
        process = self.start_unread("log", "b", f"--cursor-file={self.folder}/pos")
        process.stdout.close()
        self.assertEqual(process.wait(PATIENCE), 1)
        self.assertFalse(os.path.exists(f"{self.folder}/pos"))

    def test_cursor_waits_for_a_pipe_and_is_locked(self):
        cursor = f"--cursor-file={self.folder}/pos"
        self.publish([1, 2])
        with subprocess.Popen(
            self.command("log", "b", cursor),
            env=self.env,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        ) as process:
            self.assertTrue(select.select([process.stdout], [], [], PATIENCE)[0])
            self.assertIn("is using it", self.run_headway("log", "b", cursor, status=1)[1])
            process.stdout.close()
            self.assertEqual(process.wait(PATIENCE), 1)
        self.assertEqual(self.log(cursor), [1, 2])
        self.assertEqual(
            [name for name in os.listdir(self.folder) if name.startswith("pos")], ["pos"]
        )

    def test_slow_pipe_gets_what_was_there_at_the_start(self):
        process = self.start_unread("log", "b")
        self.publish([1])
        self.assertEqual(process.stdout.read().decode(), f"{PADDING}\n" * 3999)
        self.assertEqual(process.wait(PATIENCE), 0)

    def test_daemon_goes_away(self):
        process = self.start_unread("log", "b")
        self.stop_daemon(signal.SIGKILL)
        self.assertLess(process.stdout.read().count(b"\n"), 3999)
        self.assertEqual(process.wait(PATIENCE), 1)

    @stretched
    def test_timeout_says_that_the_replay_is_incomplete(self, stretch):
        process = self.start_unread("sub", "b", "--after=0", "--timeout=700ms")
        self.assertEqual(process.wait(PATIENCE), 0)
        self.assertIn(b"before the end of the replay", process.stderr.read())
        self.assertNotIn(
            "before the end", self.run_headway("sub", "b", "-n1", f"--timeout={500 * stretch}ms")[1]
        )


class HttpLog(Log):
    http = True
    # These do not depend on the transport.
    test_cursor_file_that_cannot_be_used = (
        test_cursor_stays_when_the_reader_exits
    ) = test_data = test_status_bar = None
    test_timeout_says_that_the_replay_is_incomplete = (
        test_cursor_waits_for_a_pipe_and_is_locked
    ) = None


if __name__ == "__main__":
    main()
