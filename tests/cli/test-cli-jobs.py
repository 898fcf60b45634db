#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway jobs`, `wait`, `cancel`, `retry` and `pub --wait`, and what a command of `work` can say
and hear.
"""

import contextlib
import fcntl
import json
import os
import pathlib
import pty
import re
import select
import signal
import struct
import subprocess
import termios
import time

from cli_case import HEADWAY, PATIENCE, Case, Program, main
from support import IS_SHORT, long

ROOT = pathlib.Path(__file__).parent.parent.parent
# Runs until the file $0 exists.
HOLD = 'echo start; while [ ! -e "$0" ]; do sleep 0.02; done'


class JobCase(Case):
    def work(self, script, *options):
        return self.start("work", "b", "g", *options, "--", "sh", "-c", script, f"{self.folder}/go")

    def let_go(self):
        pathlib.Path(self.folder, "go").touch()

    def queue(self, count, *options):
        self.run_headway("group", "create", "b", "g", *options)
        self.publish(count)

    def publish(self, count, topic="t"):
        self.run_headway(
            "pub", "b", topic, "--json-lines", stdin="".join(f"{n}\n" for n in range(1, count + 1))
        )

    def jobs(self, *arguments):
        return [
            json.loads(line)
            for line in self.run_headway("jobs", "b", "--json", *arguments)[0].splitlines()
        ]

    @contextlib.contextmanager
    def terminal(self, *arguments, status=None, columns=0):
        """Yields a function that reads the screen of the command until it has some text."""
        ours, theirs = pty.openpty()
        fcntl.ioctl(ours, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))
        screen = bytearray()

        def read_until(text):
            deadline = time.monotonic() + PATIENCE
            while text.encode() not in screen:
                self.assertTrue(
                    time.monotonic() < deadline and select.select([ours], [], [], PATIENCE)[0],
                    screen,
                )
                screen.extend(os.read(ours, 4096))
            return screen.decode()

        with subprocess.Popen(
            self.command(*arguments),
            env={**self.env, "TERM": "xterm"},
            stdout=theirs,
            stderr=theirs,
        ) as process:
            os.close(theirs)
            self.on_terminal = process
            try:
                yield read_until
                if status is not None:
                    self.assertEqual(process.wait(PATIENCE), status)
            finally:
                process.kill()
                os.close(ours)


class Jobs(JobCase):
    def test_results_and_reasons(self):
        script = 'read n; [ $n != 2 ] || { printf "one\\ntwo\\n" >&2; exit 65; }; [ $n = 4 ] || echo "got $n"'
        worker = self.work(script, "--keep-output", "--parallel=3")
        self.assertEqual(self.run_headway("pub", "b", "t", "1", "--wait"), ("got 1\n", ""))
        self.assertEqual(
            self.run_headway("pub", "b", "t", "--lines", "--wait", stdin="1\n2\n3\n4\n", status=1),
            (
                "got 1\ngot 3\n",
                'headway: job 3 of group "g" failed: the command exited with status 65: one\nheadway:   two\n'
                "headway: 4 events were published, the first with id 2 and the last with id 5\n",
            ),
        )
        self.assertEqual(sorted(worker.wait_lines(3)), ["got 1", "got 1", "got 3"])
        worker.wait_error("^two$")
        self.assertRegex(
            self.run_headway("jobs", "b", "3")[0],
            r"(?s)\Ajob +3\ngroup +g\nstate +failed\n.*\nreason +.*: one\n +two\n\Z",
        )
        (job,) = self.jobs("1")
        self.assertEqual((job["state"], job["result"], job["event"]["data"]), ("done", "got 1", 1))
        self.assertAlmostEqual(job["finishedAt"] / 1000, time.time(), delta=600)
        self.run_headway("wait", "b", "1", "2")
        self.run_headway("wait", "b", "1", "3", status=1)
        self.run_headway("wait", "b", status=1)
        self.assertIn("no such job", self.run_headway("wait", "b", "99", status=1)[1])

    def test_selectors(self):
        self.queue(3)
        self.publish(2, "other")
        self.assertEqual(
            [
                job["id"]
                for job in self.jobs("--topic=other", "--topic=x.*", "--state=waiting,failed")
            ],
            [4, 5],
        )
        self.assertEqual(self.jobs("--principal=nobody"), [])
        self.assertEqual(self.run_headway("cancel", "b", "--topic=other")[0], "2\n")
        self.assertEqual(
            self.run_headway("cancel", "b", "1", "4", "--json", status=1)[0], '{"count":1}\n'
        )
        self.run_headway("work", "b", "g", "--until-empty", "--attempts=1", "--", "false", status=1)
        self.assertEqual(self.run_headway("retry", "b", "2")[0], "1\n")
        self.assertEqual(
            [job["state"] for job in self.jobs("1", "2", "3")], ["cancelled", "waiting", "failed"]
        )
        self.run_headway("wait", "b", "--timeout=50ms", status=4)
        self.assertEqual(self.run_headway("retry", "b", "--all", "--group=g")[0], "1\n")
        self.assertEqual(self.run_headway("cancel", "b", "--all")[0], "2\n")
        self.run_headway("wait", "b", "--timeout=0")
        self.assertIn("5 cancelled", self.run_headway("group", "list", "b")[0])
        self.assertIn("5 cancelled", self.run_headway("info", "b")[0])

    def test_progress_and_cancelling_a_running_job(self):
        self.queue(2)
        worker = self.work(
            'trap "echo term; exit 0" TERM; [ $HEADWAY_ID = 1 ] && echo 40 >&3 || echo "a b" >&3; '
            + HOLD,
            "--parallel=2",
        )
        self.wait(lambda: [job.get("progress") for job in self.jobs()] == [40, "a b"])
        waiter = self.start("wait", "b", "1")
        self.assertEqual(self.run_headway("cancel", "b", "1")[0], "1\n")
        self.assertEqual(
            (waiter.wait_exit(), waiter.err), (1, ['headway: job 1 of group "g" was cancelled'])
        )
        self.assertEqual(worker.wait_lines(3), ["start", "start", "term"])
        self.assertEqual([job["state"] for job in self.jobs("1", "2")], ["cancelled", "running"])

    def test_waiting_survives_restarts(self):
        self.run_headway("group", "create", "b", "g")
        waiter = self.start("pub", "b", "t", "7", "--wait")
        self.wait(self.jobs)
        # The event is stored before its publisher has the answer, which it would not get from a
        # killed daemon.
        self.restart_daemon()
        with self.terminal("wait", "b") as read_until:
            read_until("0 done, 0 failed, 0 running, 0 retrying, 1 waiting")
            self.restart_daemon(signal.SIGKILL)
            self.work("cat; exit 65")
            read_until('job 1 of group "g" failed')
        self.assertEqual(waiter.wait_exit(), 1)
        self.assertIn("status 65", waiter.err[-2])

    def test_wait_fails_after_each_crash_of_a_bus_in_memory(self):
        self.run_headway("create", "b")
        self.run_headway("group", "create", "b", "g")
        for _ in range(2):
            self.publish(1)
            with self.terminal("wait", "b", status=1) as read_until:
                read_until("1 waiting")
                self.restart_daemon(signal.SIGKILL)
                read_until("may have lost jobs")
            self.run_headway("wait", "b", status=1)
            self.run_headway("group", "discard", "b", "g")
        self.run_headway("wait", "b")

    def test_the_attempts_of_a_job_are_shown_until_a_purge(self):
        self.queue(1, "--lane-depth=2", "--retry-delay=1ms")
        script = '[ $HEADWAY_ATTEMPT = 2 ] || { echo "disk full" >&2; exit 1; }; echo made'
        self.run_headway(
            "work", "b", "g", "--until-empty", "--keep-output", "--", "sh", "-c", script
        )
        self.assertRegex(
            self.run_headway("jobs", "b", "1")[0],
            r"(?s)history +1  \S+  [\d.]+s  failed  .*disk full\s+2  \S+  [\d.]+s  done  ",
        )
        (job,) = self.jobs("--all", "--since=1h")
        self.assertEqual([each["outcome"] for each in job["history"]], ["failed", "done"])
        self.assertEqual(self.jobs("--all", "--since=0s"), [])
        for command in ("jobs", "b", "--since"), ("purge", "b", "--until"):
            later = f"@{int(time.time()) + 600}"
            self.assertIn("in the future", self.run_headway(*command, later, status=2)[1])
        self.assertRegex(self.run_headway("purge", "b", "--until=1h")[0], "^deleted events: 0,")
        freed = json.loads(self.run_headway("purge", "b", "--json")[0])
        self.assertEqual((freed["events"], freed["results"]), (1, 1))
        self.assertNotIn("history", self.jobs("1")[0])
        self.assertIn('"missing"', self.run_headway("purge", "missing", status=1)[1])

    def test_the_deepest_data_is_listed(self):
        self.queue(1)
        deep = "[" * 128 + "]" * 128
        self.run_headway("pub", "b", "t", deep)
        self.assertEqual([job["event"]["data"] for job in self.jobs()], [1, json.loads(deep)])
        self.assertIn(deep, self.run_headway("jobs", "b", "2")[0])

    def test_a_refused_report_target_leaves_no_queue(self):
        refusal = self.run_headway("group", "create", "b", "g", "--report-to=r", status=1)[1]
        self.assertIn('no bus "r"', refusal)
        self.run_headway("info", "b", status=1)

    def test_purge_says_where_it_has_stopped(self):
        self.run_headway("create", "b", "--queue")
        self.publish(2)
        out, err = self.run_headway("purge", "b", "--json")
        self.assertEqual(json.loads(out), {"events": 0, "results": 0, "bytes": 0, "stoppedAt": 1})
        self.assertIn("from event 1 on stays", err)

    def test_purge_asks_at_a_terminal(self):
        self.run_headway("pub", "b", "t", "1")
        for answer, status, n_left in (b"n\n", 1, 1), (b"y\n", 0, 0):
            ours, theirs = pty.openpty()
            self.addCleanup(os.close, ours)
            self.addCleanup(os.close, theirs)
            os.write(ours, answer)
            done = subprocess.run(
                self.command("purge", "b"), env=self.env, stdin=theirs, stdout=theirs, stderr=theirs
            )
            self.assertEqual(done.returncode, status)
            self.assertEqual(len(self.run_headway("log", "b")[0].splitlines()), n_left)


class JobsOverHttp(Jobs):
    http = True

    def test_many_jobs_and_ids(self):
        self.queue(4200)
        self.run_headway("group", "create", "b", "h")
        self.run_headway("group", "create", "b", "i")
        self.assertEqual(
            [(job["id"], job["group"]) for job in self.jobs()],
            [(n, group) for n in range(1, 4201) for group in "ghi"],
        )
        self.assertEqual(
            [job["id"] for job in self.jobs("--group=g", *map(str, range(4200, 0, -1)))],
            list(range(1, 4201)),
        )

    def test_a_token_that_only_tracks(self):
        self.queue(1)
        self.work("cat", "--keep-output")
        self.env["HEADWAY_TOKEN"] = self.run_headway(
            "token", "create", "web", "publish,track", "b", plain=True
        )[0].strip()
        tracker = [HEADWAY, f"--http={self.tcp_url}"]
        done = subprocess.run(
            [*tracker, "pub", "b", "t", "5", "--wait"],
            env=self.env,
            capture_output=True,
            timeout=PATIENCE,
            check=False,
        )
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, b"5\n", b""))
        subprocess.run([*tracker, "wait", "b"], env=self.env, timeout=PATIENCE, check=True)

    def use_token(self, verbs):
        self.env["HEADWAY_TOKEN"] = self.run_headway(
            "token", "create", "web", verbs, "b", plain=True
        )[0].strip()
        self.unix_url = self.tcp_url

    def test_a_token_that_only_tracks_waits_for_the_first_worker(self):
        self.publish(1)
        self.use_token("publish,track")
        self.run_headway("wait", "b", "--timeout=0")
        self.publish(1)
        self.assertIn(
            "no worker has come", self.run_headway("wait", "b", "--timeout=0", status=4)[1]
        )
        self.assertEqual([job["id"] for job in self.jobs()], [2])

    def test_a_token_that_only_tracks_hears_of_its_cancelled_jobs(self):
        self.queue(1)
        self.run_headway("group", "create", "b", "h")
        self.use_token("publish,track")
        self.publish(1)
        self.run_headway("wait", "b", "--timeout=0", status=4)
        with self.terminal("wait", "b", status=1) as read_until:
            read_until("waiting")
            self.publish(2)
            self.run_headway("cancel", "b", "2")
            read_until("4 waiting")
            self.run_headway("cancel", "b", "3", "4")
            read_until('jobs of group "h" were cancelled')

    def test_a_token_that_cannot_wait_hears_what_it_has_published(self):
        self.queue(1)
        self.use_token("publish")
        self.assertRegex(
            self.run_headway("pub", "b", "t", "1", "--wait", status=1)[1],
            "NotAuthorized.*\n.*was published with id 2\n",
        )
        self.assertRegex(
            self.run_headway("pub", "b", "t", "--lines", "--wait", stdin="a\nb\n", status=1)[1],
            "2 events .* id 3 .* id 4\n",
        )


class Commands(JobCase):
    def test_the_table_has_running_jobs_first_and_fits(self):
        self.queue(1)
        self.run_headway("work", "b", "g", "--until-empty", "--attempts=1", "--", "false", status=1)
        self.publish(30)
        self.work(HOLD).wait_lines(1)
        lines = self.run_headway("jobs", "b")[0].splitlines()
        self.assertEqual(
            [line.split()[:3] for line in lines[:4]],
            [
                ["ID", "GROUP", "STATE"],
                ["2", "g", "running"],
                ["1", "g", "failed"],
                ["3", "g", "waiting"],
            ],
        )
        self.assertEqual(len(lines), 32)
        self.assertRegex(lines[1], r"running .* for \d+s: ")
        self.run_headway("cancel", "b", "30", "31")
        with self.terminal("jobs", "b", status=0) as read_until:
            self.assertEqual(
                read_until("these too\r\n").splitlines()[-3:],
                [
                    "… and 15 more; a pipe gets all",
                    "1 failed; --state=failed lists only these",
                    "2 done or cancelled; --all lists these too",
                ],
            )

    def test_the_table_uses_the_width_of_the_terminal_and_a_pipe_cuts_nothing(self):
        self.run_headway("group", "create", "b", "g")
        self.run_headway("pub", "b", "t" * 100, "--string", "界" * 150)
        self.run_headway(
            "work",
            "b",
            "g",
            "--until-empty",
            "--",
            "sh",
            "-c",
            f"echo {'r' * 300} >&2; exit 65",
            status=1,
        )
        self.assertRegex(self.run_headway("jobs", "b")[0], "t{100}  界{150}  r{300}\n")
        for columns, shown in (200, 24), (80, 5):
            with self.terminal("jobs", "b", status=0, columns=columns) as read_until:
                row = read_until("these too").splitlines()[1]
            self.assertEqual(
                (len(row) + row.count("界"), row.count("界") >= shown, row.count("…")),
                (columns, True, 3),
                row,
            )

    def test_the_note_is_the_line_with_the_error(self):
        self.queue(4)
        self.run_headway(
            "work",
            "b",
            "g",
            "--until-empty",
            "--attempts=1",
            "--",
            "sh",
            "-c",
            r"""case $HEADWAY_ID in
            1) node -e 'throw new Error("gone")';; 2) printf '10%%\r\033[31mbroken\033[0m\n' >&2; false;; 3) exit 7;; esac""",
            status=1,
        )
        self.assertEqual(
            [
                re.split("  +", line)[-1]
                for line in self.run_headway("jobs", "b")[0].splitlines()[1:4]
            ],
            ["Error: gone", "broken", "status 7"],
        )

    def test_finished_and_newest_jobs(self):
        self.queue(3)
        self.run_headway(
            "work",
            "b",
            "g",
            "--until-empty",
            "--",
            "sh",
            "-c",
            "[ $HEADWAY_ID != 2 ] || exit 65",
            status=1,
        )
        self.publish(9000)
        self.run_headway("cancel", "b", "9002")
        self.run_headway("group", "create", "c", "g")
        self.run_headway("pub", "c", "t", "1")
        for arguments, ids in (
            (["--all", "-n3"], [9001, 9002, 9003]),
            (["-n", "2"], [9001, 9003]),
            (["--state=done", "--last=1"], [3]),
            (["--state=failed", "-n5"], [2]),
            (["--state=all"], list(range(1, 9004))),
        ):
            self.assertEqual([job["id"] for job in self.jobs(*arguments)], ids)
            self.assertEqual(
                list(
                    map(int, re.findall(r"(?m)^\d+", self.run_headway("jobs", "b", *arguments)[0]))
                ),
                ids,
            )
        self.assertEqual(
            [line.split()[:2] for line in self.run_headway("jobs", "-n2")[0].splitlines()[1:3]],
            [["b", "9003"], ["c", "1"]],
        )

    def test_lists_of_all_buses(self):
        for bus, delay in ("b", "2h"), ("c", "1h"):
            self.run_headway("group", "create", bus, "g")
            self.run_headway("pub", bus, "t", "1", f"--in={delay}")
        self.assertEqual(
            [line.split()[:2] for line in self.run_headway("group", "list")[0].splitlines()],
            [["BUS", "GROUP"], ["b", "g"], ["c", "g"]],
        )
        self.assertLess(len(self.run_headway("group", "list")[0].splitlines()[0]), 70)
        self.assertEqual(
            [group["bus"] for group in json.loads(self.run_headway("group", "list", "--json")[0])],
            ["b", "c"],
        )
        self.assertEqual(
            [line.split()[0] for line in self.run_headway("scheduled")[0].splitlines()], ["c", "b"]
        )
        self.assertEqual(
            [
                json.loads(line)["bus"]
                for line in self.run_headway("scheduled", "--json")[0].splitlines()
            ],
            ["c", "b"],
        )
        for arguments in (
            ["scheduled", "--cancel-all"],
            ["group", "pause"],
            ["group", "delete"],
            ["jobs", "b", "5", "-n1"],
        ):
            self.run_headway(*arguments, status=2)
        self.run_headway("jobs", "--group=g")
        self.assertIn('no bus has a group "h"', self.run_headway("jobs", "--group=h", status=1)[1])

    @long(also_small=True)
    def test_a_pipe_gets_each_job_of_a_busy_queue_once(self):
        self.queue(3000)
        self.work("true")
        for _ in range(2 if IS_SHORT else 12):
            ids = sorted(map(int, re.findall(r"(?m)^\d+", self.run_headway("jobs", "b")[0])))
            self.assertEqual(ids[2:], list(range(3001 - len(ids[2:]), 3001)))
            self.assertEqual(len(set(ids)), len(ids))

    def test_counts_read_as_counts(self):
        self.queue(6, "--retry-delay=1h")
        self.work(
            f"case $HEADWAY_ID in 1) ;; 2) exit 65;; 3) exit 1;; *) {HOLD};; esac"
        ).wait_lines(1)
        with self.terminal("wait", "b", *"123456") as read_until:
            read_until("1 done, 1 failed, 1 running, 1 retrying, 2 waiting")
            with self.terminal("cancel", "b", "5", "6", status=0) as read_answer:
                read_answer("2\r\nheadway: 2 jobs were cancelled")
            read_until("1 done, 1 failed, 1 running, 1 retrying, 0 waiting, 2 cancelled")
        for arguments in ["retry", "b", "1", "5"], ["group", "retry", "b", "g", "1", "5"]:
            self.assertRegex(
                self.run_headway(*arguments, status=1)[1],
                "job 1 cannot be retried.* done\n.*job 5 .* cancelled\n",
            )
        for arguments in ["retry", "b", "3", "--state=failed"], ["group", "retry", "b", "g", "3"]:
            self.assertRegex(
                self.run_headway(*arguments, status=1)[1], "job 3 cannot be retried.* retrying\n"
            )
        with self.terminal("retry", "b", "2", status=0) as read_until:
            read_until("1 job will run again")

    def test_a_queue_refuses_each_line_that_no_group_takes(self):
        self.run_headway("create", "b", "--queue")
        self.run_headway("group", "create", "b", "g", "a.*")
        lines = "".join(f'{{"topic":"{topic}","data":1}}\n' for topic in ("a.1", "typo", "a.2"))
        for way in [], [f"--http={self.tcp_url}"]:
            if way:
                token = self.run_headway("token", "create", "t", "publish,work", "b")[0]
                self.env["HEADWAY_TOKEN"] = token.strip()
            for arguments, status in (["typo", "1"], 1), (["--ndjson", "--skip-invalid"], None):
                said = self.run_headway(
                    *way, "pub", "b", *arguments, stdin=lines, status=status, plain=bool(way)
                )[1]
                self.assertEqual(said.count('no group of queue "b" takes the topic "typo"'), 1)
        del self.env["HEADWAY_TOKEN"]
        events = self.run_headway("log", "b", "--json")[0].splitlines()
        self.assertEqual([json.loads(each)["topic"] for each in events], ["a.1", "a.2"] * 2)

    def test_a_refused_topic_is_accepted_once_it_has_a_group(self):
        self.run_headway("group", "create", "b", "g", "a.*", status=1)
        self.run_headway("create", "b", "--queue")
        self.run_headway("group", "create", "b", "g", "a.*")
        self.run_headway("pub", "b", "a.1", "1")
        said = self.run_headway("pub", "b", "new", "2", status=1)[1]
        self.assertIn("create its group first", said)
        self.run_headway("group", "create", "b", "h", "new")
        self.run_headway("pub", "b", "new", "2")
        self.assertEqual(self.run_headway("work", "b", "h", "--until-empty", "--", "cat")[0], "2\n")

    def test_a_worker_does_not_repeat_the_jobs_of_a_deleted_group(self):
        self.run_headway("pub", "b", "t", "1")
        work = "work", "b", "g", "--until-empty"
        self.assertEqual(self.run_headway(*work, "--", "cat")[0], "1\n")
        self.run_headway("group", "delete", "b", "g")
        out, said = self.run_headway(*work, "--", "cat", status=1)
        self.assertEqual(out, "")
        self.assertRegex(said, "was deleted after it had finished jobs.*--from=now.*--from=oldest")
        self.assertEqual(self.run_headway(*work, "--from=oldest", "--", "cat")[0], "1\n")

    def test_pub_warns_of_an_event_that_no_group_takes(self):
        self.run_headway("create", "b", "--queue")
        self.assertEqual(self.run_headway("pub", "b", "early", "1")[1], "")
        self.run_headway("group", "create", "b", "g", "a.*", "*", "*.x.y")
        self.run_headway("group", "create", "b", "h", "b.*", "--type=special")
        for topic in "a", "a.b", "a.b.c", "b.c", "b.x", "b.x.y", "b.x.y.z":
            number, warning = self.run_headway("pub", "b", topic, "1")
            self.assertEqual(
                "is not a job" in warning,
                self.run_headway("jobs", "b", number.strip(), "--json", status=None)[0] == "",
                topic,
            )
        for arguments, stdin, count in (
            (["b.c", "1", "--type=special"], "", 0),
            (["b.c", "1", "--in=1h"], "", 1),
            (["b.c", "--lines"], "a\nb\n", 1),
            (["--ndjson"], '{"topic":"a","data":1}\n' + '{"topic":"b.c","data":1}\n' * 2, 1),
        ):
            self.assertEqual(
                self.run_headway("pub", "b", *arguments, stdin=stdin)[1].count('topic "b.c"'), count
            )
        for name, rights, count in (
            ("all", ["publish,work", "b"], 1),
            ("some", ["publish,work", "b", "b.*"], 0),
            ("none", ["publish", "b"], 0),
        ):
            self.env["HEADWAY_TOKEN"] = self.run_headway("token", "create", name, *rights)[
                0
            ].strip()
            self.assertEqual(
                self.run_headway(f"--http={self.tcp_url}", "pub", "b", "b.c", "1", plain=True)[
                    1
                ].count("\n"),
                count,
            )

    def test_texts_cannot_control_a_terminal(self):
        self.work(r'printf "\033[31m"; printf "\033[32m" >&2; exit $(cat)', "--keep-output")
        with self.terminal("pub", "b", "t", "0", "--wait") as read_until:
            self.assertIn(r"\u001b[31m", read_until("[31m"))
        shown = self.run_headway("pub", "b", "t", "65", "--wait", status=1)[1]
        shown += self.run_headway("jobs", "b")[0] + self.run_headway("jobs", "b", "1", "2")[0]
        self.assertEqual((shown.count(r"\u001b[3"), shown.count("\033")), (7, 0))

    def test_output_that_would_be_cut_or_altered_fails_its_job(self):
        # The worker passes the output on, and Program reads only UTF-8.
        command = self.command("work", "b", "g", "--keep-output", "--arg", "--", "sh", "-c")
        self.programs.append(
            Program(["sh", "-c", 'exec "$@" > /dev/null', "sh", *command], self.env)
        )
        for script, cause in (
            ("printf '%65535s\\n' x", "too long"),
            ("yes '\"' | head -n 20000", "too long"),
            ("seq 50000", "too long"),
            # The end that is kept starts at a whole character, so it is short and valid here.
            ("head -c 70000 /dev/zero | tr '\\0' '\\200'; echo end", "too long"),
            ("printf 'J\\366rg'", "not UTF-8"),
            ("printf 'a\\0b'", "NUL"),
        ):
            with self.subTest(script):
                output, said = self.run_headway(
                    "pub", "b", "t", "--string", "--wait", stdin=script, status=1
                )
                self.assertEqual(output, "")
                self.assertIn(cause, said)
        self.assertEqual(
            [(job["state"], job["attempts"]) for job in self.jobs()], [("failed", 1)] * 6
        )

    def test_the_longest_output_is_kept_whole(self):
        self.work('printf "%65532s\\n" x | sed s/^/ä/', "--keep-output")
        self.assertEqual(self.run_headway("pub", "b", "t", "1", "--wait")[0], f"ä{'x':>65532}\n")

    def test_the_note_of_a_failed_job_is_its_error(self):
        self.queue(3)
        script = 'case $(cat) in 1) echo "cp: no space";; 2) printf "Traceback\\nKeyError: 7\\n";; esac >&2; exit 65'
        self.work(script, "--keep-output", "--until-empty").wait_exit()
        self.assertEqual(
            [re.split("  +", line)[-1] for line in self.run_headway("jobs", "b")[0].splitlines()],
            ["NOTE", "cp: no space", "KeyError: 7", "status 65"],
        )

    def test_a_carriage_return_ends_a_line_of_progress(self):
        self.queue(2)
        self.work(
            r"""[ $HEADWAY_ID = 1 ] && printf '1\r2\r' >&3 || printf 'a\r\n' >&3; """ + HOLD,
            "--parallel=2",
        )
        self.wait(lambda: [job.get("progress") for job in self.jobs()] == [2, "a"])

    def test_waiting_says_why_nothing_starts(self):
        self.run_headway("group", "create", "b", "g")
        self.assertRegex(
            self.run_headway("pub", "b", "t", "1", "--wait", "--timeout=10ms", status=4)[1],
            'in time\n.*group "g": .*no worker\n.*published with id 1\n',
        )
        with self.terminal("wait", "b", "1") as read_until:
            read_until("no worker")
            self.run_headway("group", "pause", "b")
            self.assertEqual(read_until('group "g": paused').count("no worker"), 1)
        self.run_headway("group", "create", "b", "h")
        self.assertRegex(
            self.run_headway("jobs", "b")[0], '\ngroup "g": paused; group "h": .*no worker\n$'
        )
        self.assertRegex(
            self.run_headway("wait", "b", "--group=g", "--timeout=0", status=4)[1],
            'group "g": paused\n$',
        )

    def test_events_wait_for_the_first_worker(self):
        for options in [], ["--queue"]:
            with self.subTest(options=options):
                self.run_headway("create", "b", *options)
                self.run_headway("wait", "b", "--timeout=0")
                self.publish(3)
                self.assertEqual(
                    [(job["state"], job["group"]) for job in self.jobs()], [("waiting", None)] * 3
                )
                self.assertEqual(self.jobs("--state=failed"), [])
                self.assertRegex(
                    self.run_headway("jobs", "b")[0],
                    '(\n.* waiting .*){3}\nno worker has come to bus "b"',
                )
                with self.terminal("wait", "b", status=1) as read_until:
                    read_until("no worker has come")
                    self.start(
                        "work",
                        "b",
                        "g",
                        "--until-empty",
                        "--",
                        "sh",
                        "-c",
                        HOLD + "; exit 65",
                        f"{self.folder}/go",
                    )
                    read_until("1 running, 0 retrying, 2 waiting")
                    self.run_headway("cancel", "b", "--state=waiting")
                    self.let_go()
                    read_until('of group "g" failed')
                    self.assertEqual(
                        read_until("cancelled or discarded").count("no worker has come"), 1
                    )
                self.run_headway("close", "b")
                pathlib.Path(self.folder, "go").unlink()

    def test_wait_fails_if_events_are_dropped_before_the_first_worker(self):
        self.run_headway("create", "b", "--ring-size=2")
        self.publish(2)
        with self.terminal("wait", "b", status=1) as read_until:
            read_until("no worker has come")
            self.publish(1)
            self.run_headway("work", "b", "g", "--until-empty", "--", "true")
            read_until("has lost events that no worker had taken")

    def wait_for_first_worker(self, *options):
        waiter = self.start("wait", "b")
        waiter.wait_error("no worker has come")
        self.run_headway("work", "b", "g", *options, "--until-empty", "--", "true")
        return waiter.wait_exit(), "\n".join(waiter.err[1:])

    def test_wait_tells_unmatched_events_from_lost_ones(self):
        skipped, idle, strays = "the events that were waiting", "has had a job", "have not run: "
        for storage, option, earlier, later in (
            ("--queue", "t", f"{strays}other;", f"{strays}other;"),
            ("--queue", "typo", f"{strays}other, t;", f"{strays}other, t;"),
            ("--queue", "--from=now", skipped, "have not run;"),
            ("--storage=memory", "t", f"{strays}other;", None),
            ("--storage=memory", "typo", f"{strays}other, t;", idle),
            ("--storage=memory", "--from=now", skipped, idle),
        ):
            with self.subTest(storage=storage, option=option):
                self.run_headway("create", "b", storage)
                self.publish(1, "other")
                self.publish(1)
                try:
                    status, text = self.wait_for_first_worker(option)
                    self.assertEqual(status, 1)
                    self.assertIn(earlier, text)
                    text = self.run_headway("wait", "b", status=int(later is not None))[1]
                    self.assertIn(later or "", text)
                finally:
                    self.run_headway("close", "b")

    def test_a_wait_for_topics_fails_if_jobs_may_be_missing_from_its_list(self):
        self.run_headway("create", "b", "--queue")
        for topic in "image.png", "image.pgn":
            self.publish(1, topic)
        self.run_headway("work", "b", "g", "image.png", "--until-empty", "--", "true")
        self.run_headway("wait", "b", "--topic=image.png")
        self.assertIn(
            "run: image.pgn;", self.run_headway("wait", "b", "--topic=image.*", status=1)[1]
        )

    def test_wait_is_silent_about_a_bus_without_events(self):
        self.publish(1)
        self.run_headway("close", "b")
        self.run_headway("group", "create", "b", "g")
        self.assertEqual(self.run_headway("wait", "b"), ("", ""))

    def test_the_script_of_the_manual_keeps_its_input_after_a_failure(self):
        script = re.search(
            r"(?ms)^## Scripts$.*?^```sh\n(.*?)^```$", (ROOT / "docs/jobs.md").read_text("utf-8")
        )[1]
        originals = pathlib.Path(self.folder, "originals")
        self.env["PATH"] = os.path.dirname(HEADWAY) + os.pathsep + self.env["PATH"]
        self.run_headway("create", "photos", "--queue")
        for command, is_kept in ("true", False), ("false", True):
            originals.mkdir()
            with subprocess.Popen(
                ["sh", "-c", script],
                env=self.env,
                cwd=self.folder,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            ) as shell:
                self.wait(
                    lambda: self.run_headway("jobs", "photos", "--state=waiting", "--json")[0]
                )
                self.run_headway(
                    "work",
                    "photos",
                    "g",
                    "--until-empty",
                    "--attempts=1",
                    "--",
                    command,
                    status=int(is_kept),
                )
                shell.communicate(timeout=PATIENCE)
            self.assertEqual(originals.exists(), is_kept)

    def test_failed_attempts_are_mentioned(self):
        self.queue(1, "--retry-delay=1h")
        self.work('[ -e "$0" ]')
        self.wait(lambda: self.jobs("--state=retrying"))
        notice = (
            'jobs are retrying after a failed attempt; "headway jobs b --state=retrying" shows why'
        )
        self.assertIn(notice, self.run_headway("wait", "b", "--timeout=0", status=4)[1])
        with self.terminal("wait", "b", status=0) as read_until:
            read_until(notice)
            self.publish(1)
            self.assertEqual(read_until("2 retrying").count(notice), 1)
            self.let_go()
            self.wait(lambda: self.run_headway("retry", "b", "--all") and not self.jobs())
        self.assertIn(
            "\nlast error the command exited with status 1\n", self.run_headway("jobs", "b", "1")[0]
        )

    def test_pub_says_on_a_terminal_that_it_waits_for_the_first_worker(self):
        with self.terminal("pub", "fresh", "t", "1", "--wait", status=0) as read_until:
            read_until("no worker has come")
            self.run_headway("work", "fresh", "g", "--until-empty", "--", "true")

    def test_failed_jobs_are_counted(self):
        self.queue(2)
        self.assertIn(
            "2 jobs have failed",
            self.run_headway(
                "work", "b", "g", "--until-empty", "--", "sh", "-c", "exit 65", status=1
            )[1],
        )
        self.assertIn("2 jobs have failed", self.run_headway("wait", "b", status=1)[1])
        self.assertIn("\nheadway_jobs_failed_total 2\n", self.run_headway("metrics")[0])

    def test_a_replaced_dead_letter_is_not_retried(self):
        self.queue(1, "--newest-only")
        self.run_headway("work", "b", "g", "--until-empty", "--", "sh", "-c", "exit 65", status=1)
        self.publish(1)
        self.assertIn("--newest-only", self.run_headway("retry", "b", "1", status=1)[1])
        self.assertIn(
            "--newest-only", self.run_headway("group", "retry", "b", "g", "1", status=1)[1]
        )
        self.assertEqual(self.run_headway("retry", "b", "--all")[0], "0\n")
        self.assertEqual([job["state"] for job in self.jobs()], ["failed", "waiting"])

    def test_wait_fails_if_a_group_is_deleted(self):
        self.queue(1)
        self.run_headway("group", "create", "b", "h", "other")
        with self.terminal("wait", "b", status=1) as read_until:
            read_until("1 waiting")
            # A request that is waiting would get an error.
            self.on_terminal.send_signal(signal.SIGSTOP)
            self.restart_daemon()
            self.run_headway("group", "delete", "b", "g")
            self.on_terminal.send_signal(signal.SIGCONT)
            read_until('a group of bus "b" was deleted')

    def test_wait_reports_cancelled_jobs_of_the_group(self):
        self.queue(2)
        with self.terminal("wait", "b") as read_until:
            read_until("2 waiting")
            self.run_headway("cancel", "b", "--all")
            read_until('jobs of group "g" were cancelled')

    def test_an_event_that_no_group_takes(self):
        self.run_headway("create", "b", "--queue")
        self.run_headway("group", "create", "b", "g", "image.*")
        self.assertIn("no group", self.run_headway("pub", "b", "t", "1", "--wait", status=1)[1])
        self.run_headway("jobs", "b", "1", status=1)

    def test_a_timeout_of_the_group_stops_the_command(self):
        self.queue(1, "--timeout=100ms", "--attempts=1")
        self.work(HOLD).wait_error("job 1 was stopped")

    def test_a_command_that_exits_with_0_after_the_timeout_is_not_done(self):
        self.queue(1, "--timeout=100ms", "--attempts=1")
        worker = self.work('trap "exit 0" TERM; ' + HOLD, "--until-empty")
        self.assertEqual((worker.wait_exit(), self.jobs("1")[0]["state"]), (1, "failed"))

    def test_a_command_that_ignores_sigterm_is_killed(self):
        self.queue(1)
        self.work('trap "" TERM; ' + HOLD).wait_lines(1)
        self.run_headway("cancel", "b", "1")
        self.assertIn("cancelled", self.run_headway("wait", "b", "1", status=1)[1])

    def test_newest_only_and_reports(self):
        create = "group", "create", "b", "g", "--newest-only", "--report-to=out"
        self.assertIn('there is no bus "out"', self.run_headway(*create, status=1)[1])
        self.run_headway("create", "out")
        self.run_headway(*create)
        self.run_headway("close", "out")
        self.publish(3)
        self.assertEqual(
            self.run_headway("work", "b", "g", "--newest-only", "--until-empty", "--", "cat")[0],
            "3\n",
        )
        self.assertRegex(
            self.run_headway("group", "list", "b")[0],
            "2 cancelled, reports .*, --newest-only, --report-to=out",
        )
        self.assertEqual(self.run_headway("group", "set", "b", "g", "--report-to="), ("", ""))

    def test_mistakes(self):
        for arguments in (
            ["cancel", "b"],
            ["retry", "b", "--group=g"],
            ["cancel", "b", "1", "--all"],
            ["jobs", "b", "x"],
            ["jobs", "b", "--state=odd"],
            ["wait", "b", "0"],
            ["pub", "b", "t", "1", "--wait", "--in=1"],
            ["pub", "b", "t", "1", "--timeout=1"],
        ):
            self.run_headway(*arguments, status=2)
        self.queue(1)
        self.run_headway("cancel", "b", "--state=", status=1)
        self.assertEqual(len(self.jobs()), 1)
        self.stop_daemon()
        self.run_headway("wait", "b", "1", status=1)


if __name__ == "__main__":
    main()
