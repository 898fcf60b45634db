#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What `headway jobs`, `buses` and `--help` show on a terminal, and the times of finished commands.
"""

import contextlib
import fcntl
import json
import os
import pathlib
import pty
import re
import struct
import subprocess
import sys
import termios
import time

from cli_case import PATIENCE, main
from run_case import HOLD, RunCase

WORK = "--until-empty", "--attempts=1", "--", "sh", "-c"


class TableCase(RunCase):
    def screen(self, *arguments, columns=80, rows=24):
        ours, theirs = pty.openpty()
        fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("4H", rows, columns, 0, 0))
        text = b""
        with subprocess.Popen(
            self.command(*arguments), env=self.env, stdout=theirs
        ) as process, open(ours, "rb", 0) as reader:
            os.close(theirs)
            with contextlib.suppress(OSError):
                while part := reader.read(65536):
                    text += part
            self.assertEqual(process.wait(PATIENCE), 0)
        return text.decode().splitlines()

    def table(self, *arguments, **size):
        lines = self.screen("jobs", *arguments, **size)
        self.assertLessEqual(max(map(len, lines)), size.get("columns", 80), lines)
        return [re.split("  +", line) for line in lines]

    def publish(self, bus, *events):
        self.call("POST", f"/bus/{bus}/events", json.dumps(events).encode())


class Commands(TableCase):
    def test_a_finished_command_has_its_start_and_its_duration(self):
        before = time.time()
        self.queue("sh", "-c", "sleep 0.3; exit 3")
        self.headway("run", "--each", "sleep", stdin=b"0.2\n")
        self.headway("wait", "run", "1", status=1)
        for bus, shortest in ("run", 300), ("batch", 200):
            job = self.job("1", bus)
            self.assertTrue(
                before * 1000
                <= job["startedAt"]
                <= job["startedAt"] + shortest
                <= job["startedAt"] + job["durationMs"]
                <= time.time() * 1000,
                job,
            )
            self.assertRegex(
                self.headway("jobs", bus, "1").decode(),
                r"\nstarted +\S.*\nrun time +\d+(\.\d\d)?s\n",
            )
        self.headway("group", "pause", "run", "headway-run")
        self.headway("retry", "run", "1")
        self.assertEqual({"startedAt", "durationMs"} & set(self.job("1")), set())

    def test_the_columns_of_a_queue_of_commands(self):
        self.queue("sh", "-c", "exit 3")
        self.queue("sh", "-c", "kill $$")
        self.queue(*HOLD, "a")
        self.queue("--after=3", "echo", "\x1b[2J" + "x" * 100)
        self.queue("true")
        self.await_starts(1)
        rows = self.table("run")
        self.assertEqual(
            [row[:2] for row in rows[:6]],
            [
                ["ID", "STATE"],
                ["3", "running"],
                ["1", "failed (3)"],
                ["2", "failed (signal 15)"],
                ["4", "waiting"],
                ["5", "waiting"],
            ],
        )
        self.assertEqual((rows[0][2:], rows[2][3]), (["TIME", "COMMAND"], "sh -c 'exit 3'"))
        self.assertRegex(" ".join(row[2] for row in rows[1:4]), r"^\d+s [\d.]+s [\d.]+s$")
        self.assertGreater(min(len(rows[1][3]), len(rows[4][2])), 36)
        self.assertEqual(self.table("run", columns=200)[4][-1], "# waits for job 3")
        self.assertNotRegex(str(rows) + self.headway("jobs", "run").decode(), "max-running|\x1b")
        self.assertRegex(
            self.headway("jobs", "run").decode(),
            "^ID +GROUP +STATE +TRIES +AGE +TOPIC +DATA +NOTE\n",
        )
        self.let_go()

    def test_several_queues_have_their_column_and_other_jobs_their_table(self):
        for name in "a-queue-with-quite-a-long-name-that-takes-room", "b":
            self.queue(f"--queue={name}", "false", name * 40)
            self.headway("wait", name, "1", status=1)
        self.headway("group", "create", "mail", "g")
        self.headway("pub", "mail", "welcome", "1")
        rows = self.table()
        self.assertEqual(
            (rows[0], rows[4]),
            (["QUEUE", "ID", "STATE", "TIME", "COMMAND"], ["ID", "STATE", "TOPIC", "DATA"]),
        )
        self.assertGreater(min(len(rows[1][-1]), len(rows[2][-1])), 36)

    def test_a_long_common_start_gives_way_to_the_item(self):
        self.headway(
            "run",
            "--each",
            "false",
            "-hide_banner",
            "-loglevel",
            "error",
            "-threads",
            "4",
            "-nostdin",
            "-y",
            "-i",
            stdin=b"one.mp4\ntwo.mp4\n",
            status=1,
        )
        self.assertEqual(
            [re.sub(" .*….* ", "…", row[-1]) for row in self.table("batch")[1:3]],
            ["false…one.mp4", "false…two.mp4"],
        )


class Jobs(TableCase):
    def test_what_the_rows_have_in_common_goes_first(self):
        self.headway("group", "create", "q", "celery")
        tasks = "send_invoice", "charge_card", "refund"
        self.publish(
            "q",
            *(
                {
                    "topic": f"celery.shop.billing.tasks.{task}",
                    "data": {"args": [17], "embed": "x" * 80},
                }
                for task in tasks
            ),
            {"topic": "odd", "data": 0},
        )
        self.headway(
            "work", "q", "celery", *WORK, "echo 'TypeError: fetch failed' >&2; false", status=1
        )
        rows = [row for row in self.table(columns=50)]
        self.assertEqual(
            [name for name in rows[0] if name != "AGE"], ["ID", "STATE", "TOPIC", "DATA"]
        )
        for row, task in zip(rows[1:], tasks):
            self.assertRegex(row[-2], f"^….*{task}$")
        self.assertEqual(
            (rows[5][:4], rows[6]),
            (
                ["every row:", "BUS q", "GROUP celery", "TRIES 1"],
                ["every row:", "NOTE TypeError: fetch failed"],
            ),
        )

    def test_waiting_jobs_do_not_push_off_the_failed_and_of_those_the_newest_show(self):
        self.headway("group", "create", "q", "g")
        self.publish("q", *({"topic": "t", "data": number} for number in range(30)))
        self.headway("work", "q", "g", *WORK, "false", status=1)
        self.headway("retry", "q", "1-27")
        self.assertEqual(
            [row[:2] for row in self.table("q")[1:5]],
            [["28", "failed"], ["29", "failed"], ["30", "failed"], ["1", "waiting"]],
        )
        self.headway("work", "q", "g", *WORK, "false", status=1)
        self.assertEqual(
            [row[0] for row in self.table("q", rows=15)[1:6]], ["26", "27", "28", "29", "30"]
        )

    def test_each_id_is_asked_for_once(self) -> None:
        self.headway("group", "create", "q", "g")
        self.headway("pub", "q", "t", "--lines", stdin=b"1\n" * 1500)
        self.assertEqual(
            [job["id"] for job in self.jobs("q", "701-1500", "1-700")], [*range(1, 1501)]
        )
        self.env["G_DBUS_DEBUG"] = "message"
        self.assertEqual(self.headway("jobs", "q", "1-1500").count(b"member -> 'ListJobs'"), 3)

    def test_the_details_have_the_stack(self):
        self.headway("group", "create", "q", "g")
        self.headway("pub", "q", "t", "1")
        program = (
            "import headway\ndef pick_codec(job): {}['codec']\n"
            "try: headway.Client().work('q', 'g', pick_codec, attempts=1, until_empty=True)\n"
            "except headway.JobFailed: pass"
        )
        package = os.path.join(os.path.dirname(__file__), "../../src/clients/python")
        subprocess.run(
            [sys.executable, "-B", "-c", program],
            capture_output=True,
            check=True,
            timeout=PATIENCE,
            env={
                **self.env,
                "PYTHONPATH": package,
                "HEADWAY_ADDRESS": self.tcp_url,
                "HEADWAY_TOKEN": pathlib.Path(self.ready["tokenFile"]).read_text().strip(),
            },
        )
        self.assertRegex(
            self.headway("jobs", "q", "1").decode(),
            r"\nreason +KeyError: 'codec'\nstack +Traceback .*\n +File .*, line 2, in pick_codec\n"
            r"( +.*\n)*? +KeyError: 'codec'\n",
        )

    def test_buses_says_which_are_queues(self):
        self.headway("create", "mail", "--queue")
        self.headway("create", "news")
        self.assertEqual(
            [line.split()[::6] for line in self.screen("buses")],
            [["NAME", "KIND"], ["mail", "queue"], ["news", "bus"]],
        )
        self.assertEqual({len(line.split()) for line in self.headway("buses").splitlines()}, {5})

    def test_buses_and_info_count_the_events_that_are_held_for_jobs(self):
        self.headway("create", "mail", "--queue", "--keep-bytes=4M")
        self.headway("create", "news", "--ring-size=1")
        for bus in "mail", "news":
            self.headway("group", "create", bus, "g")
            self.publish(bus, *[{"topic": "t", "data": "x" * 2**19}] * 3)
        size = json.loads(self.headway("info", "mail", "--json"))["storeBytes"]
        room = "room 2.5 MiB of 4.0 MiB, 1023.\\d KiB for the principal with the largest backlog"

        def info(*arguments):
            return " ".join(self.headway("info", *arguments).decode().split())

        self.assertRegex(info("mail"), f"on the disk 1.5 MiB of 4.0 MiB, state ok .* {room}")
        self.assertNotIn("held", info("mail"))
        self.headway("set", "mail", "--keep-seconds=1")
        self.wait(lambda: "held 3 events" in info("mail") and "history 0" in info("mail"))
        for way in "--session", f"--http={self.unix_url}":
            self.assertRegex(
                info("mail", way),
                "on the disk 1.5 MiB, state ok history 0 bytes of 4.0 MiB .*"
                f"held 3 events for jobs, 1.5 MiB .* {room}",
            )
            self.assertIn("held 2 events for jobs, 1.0 MiB", info("news", way))
            self.assertNotRegex(info("news", way), "disk|room")
            lines = self.screen("buses", way)
            self.assertEqual([line.split()[5] for line in lines], ["DISK", str(size), "0"])
            self.assertEqual(len({line.rindex(" ") for line in lines}), 1, lines)

    def test_the_help_explains_itself_with_examples_that_work(self):
        introduction, examples = self.headway("--help").decode().split("\n\n")[1:3]
        self.assertRegex(introduction, r"(?s)^A bus is [^.]*a queue is [^.]*\.$")
        lines = [re.split("  +", line.strip())[0] for line in examples.splitlines()[1:]]
        self.assertEqual(len(lines), 4)
        self.assertEqual([line.split()[1] for line in lines[:2]], ["pub", "sub"])
        lines[1] += " --count=1"
        subprocess.run(
            ["sh", "-ec", "\n".join([*lines, "headway cancel run --all"])],
            env=self.env,
            capture_output=True,
            check=True,
            timeout=PATIENCE,
        )


class ManyBuses(TableCase):
    """A screen of 14 rows has room for four jobs."""

    def fill(self, n_buses: int, n_jobs: int) -> None:
        for number in range(n_buses):
            self.call("PUT", f"/bus/q{number:02}", b"{}")
            self.call("PUT", f"/bus/q{number:02}/groups/g", b"{}")
            self.publish(f"q{number:02}", *[{"topic": "t", "data": 0}] * n_jobs)

    def shown(self) -> list[str]:
        heading, *rows = self.table(rows=14)[:5]
        return [" ".join(row[: heading.index("STATE") + 1]) for row in rows]

    def test_the_buses_share_the_screen_and_failed_jobs_go_first(self) -> None:
        self.fill(3, 5)
        self.assertEqual(
            self.shown(), ["q00 1 waiting", "q00 2 waiting", "q01 1 waiting", "q02 1 waiting"]
        )
        self.headway("work", "q02", "g", *WORK, "false", status=1)
        self.assertEqual(self.shown(), [f"{number} failed" for number in (2, 3, 4, 5)])
        self.headway("retry", "q02", "2-4")
        self.assertEqual(
            self.shown(), ["q02 1 failed", "q02 5 failed", "q00 1 waiting", "q01 1 waiting"]
        )
        self.assertIn(["… and 11 more; a pipe gets all"], self.table(rows=14))

    def test_a_screen_fetches_little_more_than_it_shows(self) -> None:
        self.fill(30, 10)
        # GDBus then prints each message.
        self.env["G_DBUS_DEBUG"] = "message"
        trace = "\n".join(self.screen("jobs", rows=14))
        self.assertEqual(trace.count("member -> 'ListGroups'"), 30)
        self.assertEqual(trace.count("member -> 'ListJobs'"), 5)
        self.assertIn(trace.count('"state":"waiting"'), range(4, 16))

    def test_the_list_of_buses_comes_in_pages(self) -> None:
        names = [f"b{number:03}" for number in range(200)]
        for name in reversed(names):
            self.call("PUT", f"/bus/{name}", b"{}")
        listed = json.loads(self.headway("buses", "--json"))
        self.assertEqual([bus["name"] for bus in listed], names)
        self.env["G_DBUS_DEBUG"] = "message"
        trace = "\n".join(self.screen("buses"))
        self.assertEqual(trace.count("member -> 'ListBuses'"), 3)
        self.assertNotIn("GetManagedObjects", trace)

    def test_the_newest_jobs_of_all_buses(self) -> None:
        self.fill(6, 2)
        self.headway("group", "create", "q05", "h", "--from=oldest")
        self.assertEqual(
            [(job["bus"], job["id"], job["group"]) for job in self.jobs("--last=3")],
            [("q05", 1, "h"), ("q05", 2, "g"), ("q05", 2, "h")],
        )
        self.assertEqual([job["group"] for job in self.jobs("q05", "--last=1")], ["h"])


if __name__ == "__main__":
    main()
