#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the exit status of `headway wait` proves."""
import json
import os
import signal

from cli_case import Case, main
from support import long


class Wait(Case):
    def setUp(self):
        super().setUp()
        self.run_headway("create", "q", "--queue")

    def publish(self, *topics):
        lines = "".join(json.dumps({"topic": topic, "data": 1}) + "\n" for topic in topics)
        return self.run_headway("pub", "q", "--ndjson", stdin=lines)[0]

    def start_waiting(self, *options):
        waiter = self.start("wait", "q", *options)
        waiter.wait_error("no worker has come")
        return waiter

    def test_it_names_the_topics_that_the_first_group_does_not_take(self):
        self.publish("mail", *["export"] * 1500, "backup")
        waiter = self.start_waiting()
        self.run_headway("work", "q", "mail", "mail", "--until-empty", "--", "true")
        self.assertEqual(waiter.wait_exit(), 1)
        self.assertRegex(waiter.err[-1], "have not run: export, backup;")

    def test_it_names_an_event_that_came_just_before_the_first_group(self):
        self.publish("mail")
        waiter = self.start_waiting()
        os.kill(waiter.process.pid, signal.SIGSTOP)
        self.publish("export")
        self.run_headway("work", "q", "mail", "mail", "--until-empty", "--", "true")
        os.kill(waiter.process.pid, signal.SIGCONT)
        self.assertEqual(waiter.wait_exit(), 1)
        self.assertRegex(waiter.err[-1], "have not run: export;")

    def test_it_names_an_event_that_has_left_the_bus(self):
        self.run_headway("set", "q", "--storage=memory", "--when-full=drop", "--ring-size=10")
        self.publish("export", "mail")
        waiter = self.start_waiting()
        os.kill(waiter.process.pid, signal.SIGSTOP)
        self.run_headway("group", "create", "q", "mail", "mail")
        for _ in range(2):
            self.publish(*["mail"] * 8)
            self.run_headway("work", "q", "mail", "--until-empty", "--", "true")
        os.kill(waiter.process.pid, signal.SIGCONT)
        self.assertEqual(waiter.wait_exit(), 1)
        self.assertIn("have not run: export;", waiter.err[-1])

    def test_it_says_nothing_more_if_all_events_have_run(self):
        self.publish("mail", "export")
        waiter = self.start_waiting()
        self.run_headway("work", "q", "g", "--until-empty", "--", "true")
        self.assertEqual((waiter.wait_exit(), len(waiter.err)), (0, 1))

    def test_it_fails_until_the_failed_jobs_are_dealt_with(self):
        self.publish("good", "bad")
        drain = (
            "work",
            "q",
            "g",
            "--until-empty",
            "--",
            "sh",
            "-c",
            "[ $HEADWAY_ID = 1 ] || exit 65",
        )
        for command in (
            drain,
            drain,
            ("wait", "q"),
            ("wait", "q", "--group=g"),
        ):
            self.assertIn("1 job has failed", self.run_headway(*command, status=1)[1])
        self.run_headway("work", "q", "other", "--until-empty", "--", "true")
        for options in ["1"], ["--group=other"]:
            self.assertEqual(self.run_headway("wait", "q", *options)[1], "")
        self.run_headway("group", "discard", "q", "g")
        for command in drain, ("wait", "q"):
            self.assertEqual(self.run_headway(*command)[1], "")
        self.assertRegex(
            self.run_headway("group", "list", "q")[0], r"(?m)^g +0 +0 +0 +1 +0 +0 +- +1 discarded$"
        )

    def test_it_counts_an_earlier_failure_of_a_command(self):
        self.env["XDG_STATE_HOME"] = self.folder
        self.run_headway("run", "--wait", "--", "false", status=1)
        self.assertIn("1 job has failed", self.run_headway("wait", "run", status=1)[1])

    def test_a_token_that_only_works_learns_of_failed_jobs(self):
        self.run_headway("group", "create", "q", "g", "t")
        token = self.run_headway("token", "create", "worker", "work", "q", "t", plain=True)[0]
        for status, script in (0, "true"), (1, "exit 65"):
            self.publish("t")
            self.env["HEADWAY_TOKEN"] = token.strip()
            said = self.run_headway(
                f"--http={self.tcp_url}",
                "work",
                "q",
                "g",
                "--until-empty",
                "--",
                "sh",
                "-c",
                script,
                plain=True,
                status=status,
            )[1]
            del self.env["HEADWAY_TOKEN"]
        self.assertIn("1 job has failed", said)

    def test_closing_the_bus_fails_a_drain(self):
        self.publish("t")
        self.run_headway("group", "create", "q", "g", "--retry-delay=1h")
        worker = self.start("work", "q", "g", "--until-empty", "--", "false")
        self.wait(lambda: self.run_headway("jobs", "q", "--state=retrying", "--json")[0])
        self.run_headway("close", "q")
        self.assertEqual(worker.wait_exit(), 1)
        worker.wait_error('bus "q" was closed')

    def test_pub_fails_for_a_result_that_is_no_longer_kept(self):
        self.run_headway("set", "q", "--keep-bytes=1M")
        self.start("work", "q", "g", "--keep-output", "--", "printf", "%65000s", "x")
        output, said = self.run_headway(
            "pub", "q", "t", "--lines", "--wait", stdin="x\n" * 10, status=1
        )
        self.assertIn("job 1 is done, but its result is no longer kept", said)
        self.assertEqual(output.count("x") + said.count("no longer kept"), 10)
        self.run_headway("wait", "q", "1-10")

    def test_it_takes_the_range_that_pub_prints(self):
        self.publish("bad")
        ids = self.publish("good", "good").split()[0]
        self.run_headway(
            "work",
            "q",
            "g",
            "--until-empty",
            "--",
            "sh",
            "-c",
            "[ $HEADWAY_ID != 1 ] || exit 65",
            status=1,
        )
        self.assertEqual((ids, self.run_headway("wait", "q", ids, "3-3")), ("2-3", ("", "")))
        self.assertEqual(self.run_headway("wait", "q", "2-3 2\n3"), ("", ""))
        self.assertIn(
            'job 1 of group "g" failed', self.run_headway("wait", "q", "1-3", status=1)[1]
        )
        for word, message in (
            ("3-2", "valid ID"),
            ("2-", "valid ID"),
            ("1-2-3", "valid ID"),
            ("", "valid ID"),
            ("1-2000000", "1000000"),
        ):
            self.assertIn(message, self.run_headway("wait", "q", word, status=2)[1])


class WaitOverHttp(Wait):
    http = True


class LateDaemon(Case):
    http = True

    def test_a_worker_waits_for_headwayd_and_then_creates_its_queue(self):
        self.stop_daemon()
        self.assertIn(
            "not connect",
            self.run_headway("work", "q", "g", "--until-empty", "--", "cat", status=1)[1],
        )
        worker = self.start("work", "q", "g", "--", "cat")
        worker.wait_error("waiting up to 60 s")
        self.start_daemon()
        self.wait(lambda: '"refuse"' in self.run_headway("info", "q", "--json", status=None)[0])
        self.run_headway("pub", "q", "t", "7")
        self.assertEqual((worker.wait_lines(1), len(worker.err)), (["7"], 1))

    def test_a_worker_does_not_wait_after_a_refused_token(self):
        self.env["HEADWAY_TOKEN"] = "wrong"
        self.assertNotIn(
            "waiting",
            self.run_headway(
                f"--http={self.tcp_url}", "work", "q", "g", "--", "cat", plain=True, status=1
            )[1],
        )

    @long
    def test_a_worker_gives_up_after_a_minute(self):
        self.stop_daemon()
        worker = self.start("work", "q", "g", "--", "cat")
        worker.patience += 60
        self.assertEqual((worker.wait_exit(), len(worker.err)), (1, 2))


if __name__ == "__main__":
    main()
