#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway work` and `headway group`, and consumer groups in the other commands."""

import json
import os
import signal
import subprocess
import sys
import time

sys.dont_write_bytecode = True
from cli_case import Case, main  # noqa: E402

# Runs until the file $0 exists.
HOLD = 'echo "start $HEADWAY_ID $HEADWAY_ATTEMPT"; while [ ! -e "$0" ]; do sleep 0.02; done; echo "end $HEADWAY_ID"'


class Work(Case):
    def setUp(self):
        super().setUp()
        self.run_headway("create", "jobs", "--queue")

    def publish(self, count, bus="jobs"):
        self.run_headway(
            "pub", bus, "t", "--json-lines", stdin="".join(f"{n}\n" for n in range(1, count + 1))
        )

    def drain(self, *options, script="cat", bus="jobs", status=0):
        return self.run_headway(
            "work", bus, "g", "--until-empty", *options, "--", "sh", "-c", script, status=status
        )

    def hold(self, *options):
        return self.start(
            "work", "jobs", "g", *options, "--", "sh", "-c", HOLD, f"{self.folder}/go"
        )

    def let_go(self):
        with open(f"{self.folder}/go", "wb"):
            pass

    def counts(self, bus="jobs"):
        """The counters of the only group that are not 0."""
        (group,) = json.loads(self.run_headway("group", "list", bus, "--json")[0])
        return {
            key: group[key]
            for key in ("waiting", "inFlight", "retrying", "done", "failed", "lost")
            if group[key]
        }

    def failed(self, *ids):
        return [
            json.loads(line)
            for line in self.run_headway("group", "failed", "jobs", "g", *ids, "--json")[
                0
            ].splitlines()
        ]

    def test_input_and_environment(self):
        self.run_headway(
            "pub", "jobs", "image.new", '"$(cat).jpg"', "--type=kind", "--principal=alice"
        )
        script = 'cat; echo "$HEADWAY_ID $HEADWAY_ATTEMPT $HEADWAY_TOPIC $HEADWAY_TYPE $HEADWAY_PRINCIPAL"'
        self.assertEqual(self.drain(script=script), ("$(cat).jpg\n1 1 image.new kind alice\n", ""))
        self.run_headway("pub", "jobs", "t", '"a"')
        event = json.loads(self.drain("--json")[0])
        self.assertEqual((event["id"], event["data"], self.counts()), (2, "a", {"done": 2}))

    def test_workers_share_the_jobs(self):
        self.publish(40)
        workers = [
            self.start("work", "jobs", "g", "--until-empty", "--parallel=2", "--", "cat")
            for _ in range(3)
        ]
        self.assertEqual([worker.wait_exit() for worker in workers], [0, 0, 0])
        self.assertEqual(
            sorted(int(line) for worker in workers for line in worker.out), list(range(1, 41))
        )

    def test_failures_and_dead_letters(self):
        self.publish(4)
        script = 'read n; printf "first\\nno $n\\n\\n" >&2; case $n in 1) exit 65;; 2) exit 3;; 3) kill $$;; esac; [ $HEADWAY_ATTEMPT = 2 ]'
        self.assertIn(
            "job 2 failed in attempt 3",
            self.drain("--attempts=3", "--retry-delay=5ms", script=script, status=1)[1],
        )
        self.assertEqual(
            [(job["event"]["id"], job["attempts"], job["reason"]) for job in self.failed()],
            [
                (1, 1, "the command exited with status 65: first\nno 1"),
                (2, 3, "the command exited with status 3: first\nno 2"),
                (3, 3, "the command was killed by signal 15: first\nno 3"),
            ],
        )
        self.assertAlmostEqual(self.failed("2")[0]["failedAt"] / 1000, time.time(), delta=60)
        self.assertRegex(
            self.run_headway("group", "failed", "jobs", "g", "2")[0],
            r"\A2  .*  2\n +failed at .* in attempt 3: .*first\n +no 2\n\Z",
        )
        self.assertEqual(
            self.run_headway("group", "discard", "jobs", "g", "1", "4", status=1)[0], "1\n"
        )
        self.assertEqual(
            self.run_headway("group", "retry", "jobs", "g", "--json")[0], '{"count":2}\n'
        )
        self.assertEqual(sorted(self.drain()[0].split()), ["2", "3"])
        self.assertEqual(self.failed(), [])

    def test_a_reason_has_the_last_lines(self):
        def reason(script, *options):
            self.publish(1)
            self.run_headway(
                "work",
                "jobs",
                "g",
                "--until-empty",
                *options,
                "--",
                "sh",
                "-c",
                f"({script}) | cat; exit 65",
                status=1,
            )
            return self.failed()[-1]["reason"].removeprefix("the command exited with status 65: ")

        def numbers(first, last):
            return "\n".join(map(str, range(first, last + 1)))

        both = "seq 100000 109999; seq 200000 209999 >&2"
        self.assertEqual(reason(both), numbers(210000 - 2049 // 7, 209999))
        self.assertEqual(
            reason(both, "--keep-output"),
            numbers(110000 - 1901 // 7, 109999) + "\n" + numbers(210000 - 2049 // 7, 209999),
        )
        self.assertEqual(reason("printf '%03000d\\nDone.' 7 >&2"), "7\nDone.".zfill(2048))
        self.assertEqual(reason("echo only output", "--keep-output"), "only output")
        self.assertEqual(reason("printf '€%.0s' $(seq 5000) >&2"), "€" * (2048 // 3))
        self.assertEqual(reason("head -c 3000 /dev/zero >&2"), "\ufffd" * (2048 // 3))

    def test_dead_letters_are_announced(self):
        # The second worker has to learn the number of attempts from the group.
        self.drain("--attempts=2", "--retry-delay=1ms")
        self.publish(3)
        err = self.drain(
            script="read n; case $n in 1) exit 65;; 2) exit 3;; esac; [ $HEADWAY_ATTEMPT = 2 ]",
            status=1,
        )[1]
        self.assertEqual(
            sorted(line for line in err.splitlines() if "for good" in line),
            [
                f"headway: bus jobs, group g, topic t: job {n} has failed for good; to see it, run: headway jobs jobs {n}"
                for n in (1, 2)
            ],
        )

    def test_deleted_group_is_the_last_line(self):
        self.publish(1)
        busy = self.start(
            "work",
            "jobs",
            "g",
            "--parallel=2",
            "--attempts=1",
            "--",
            "sh",
            "-c",
            HOLD + "; false",
            f"{self.folder}/go",
        )
        busy.wait_lines(1)
        self.run_headway("group", "delete", "jobs", "g")
        self.let_go()
        self.assertEqual(
            (busy.wait_exit(), busy.err),
            (
                1,
                [
                    "headway: bus jobs, group g, topic t: job 1 failed in attempt 1: the command exited with status 1",
                    'headway: group "g" of bus "jobs" was deleted; exiting',
                ],
            ),
        )

    def test_deleted_group_is_noticed_with_the_last_result(self):
        self.publish(1)
        worker = self.hold()
        worker.wait_lines(1)
        self.run_headway("group", "delete", "jobs", "g")
        worker.process.terminate()
        worker.wait_error("waiting for . running job")
        self.let_go()
        self.assertEqual(
            (worker.wait_exit(), worker.err[1:]),
            (1, ['headway: group "g" of bus "jobs" was deleted; exiting']),
        )

    def test_timeout_of_a_command_that_does_not_read_its_input(self):
        self.run_headway("pub", "jobs", "t", "--string", stdin="x" * 500000)
        self.drain("--timeout=100ms", "--attempts=1", script="sleep 1000", status=1)
        self.assertIn("longer than 100 ms", self.failed()[0]["reason"])

    def test_first_signal_lets_jobs_finish(self):
        self.publish(5)
        worker = self.hold("--parallel=2")
        worker.wait_lines(2)
        self.assertEqual(self.counts(), {"waiting": 3, "inFlight": 2})
        worker.process.send_signal(signal.SIGINT)
        worker.wait_error("waiting for . running job")
        self.let_go()
        self.assertEqual((worker.wait_exit(), self.counts()), (0, {"waiting": 3, "done": 2}))

    def test_second_signal_releases_jobs(self):
        self.publish(1)
        worker = self.hold()
        worker.wait_lines(1)
        worker.process.terminate()
        worker.wait_error("waiting for . running job")
        time.sleep(0.5)
        worker.process.terminate()
        self.assertEqual(worker.wait_exit(), 1)
        self.assertEqual(self.drain(script="echo $HEADWAY_ATTEMPT")[0], "1\n")

    def test_a_stop_says_that_it_waits_for_headwayd(self):
        self.publish(1)
        worker = self.hold()
        worker.wait_lines(1)
        self.daemon.kill(signal.SIGSTOP)
        worker.process.terminate()
        worker.wait_error(
            "^headway: waiting for 1 running job; send the signal again to stop at once$"
        )
        self.let_go()
        worker.wait_error("waiting for an answer from headwayd; send the signal again")
        self.daemon.kill(signal.SIGCONT)
        self.assertEqual((worker.wait_exit(), self.counts()), (0, {"done": 1}))

    def test_a_second_signal_gives_up_on_headwayd(self):
        self.publish(1)
        worker = self.hold()
        worker.wait_lines(1)
        self.daemon.kill(signal.SIGSTOP)
        worker.process.terminate()
        self.let_go()
        worker.wait_error("waiting for an answer from headwayd")
        worker.process.terminate()
        self.assertEqual(
            (worker.wait_exit(), worker.err[-1]),
            (1, "headway: headwayd did not receive the last results, so those jobs may run again"),
        )

    def test_a_stop_timeout_reports_results_that_headwayd_has_not_received(self):
        self.publish(1)
        worker = self.hold("--stop-timeout=0")
        worker.wait_lines(1)
        self.daemon.kill(signal.SIGSTOP)
        self.addCleanup(self.daemon.kill, signal.SIGCONT)
        worker.process.terminate()
        self.assertEqual(worker.wait_exit(), 1)
        self.assertIn("did not receive the last results", worker.err[-1])

    def test_a_signal_fails_a_drain(self):
        self.publish(2)
        worker = self.hold("--until-empty")
        worker.wait_lines(1)
        worker.process.terminate()
        worker.wait_error("waiting for 1 running job")
        self.let_go()
        self.assertEqual((worker.wait_exit(), self.counts()), (1, {"done": 1, "waiting": 1}))
        worker.wait_error("may have unfinished jobs")

    def test_a_closed_pipe_fails_a_drain(self):
        self.publish(1)
        reader, writer = os.pipe()
        os.close(reader)
        with open(writer, "wb") as output:
            worker = subprocess.run(
                [os.environ["HEADWAY"], "work", "jobs", "g", "--until-empty", "--", "yes"],
                stdout=output,
                stderr=subprocess.PIPE,
                env=self.env,
                timeout=60,
            )
        self.assertEqual(worker.returncode, 1)
        self.assertIn(b"may have unfinished jobs", worker.stderr)

    def test_a_new_bus_of_the_same_name_does_not_make_a_drain_succeed(self):
        self.publish(2)
        worker = self.hold("--until-empty")
        worker.wait_lines(1)
        self.run_headway("close", "jobs")
        self.run_headway("group", "create", "jobs", "g")
        self.let_go()
        self.assertEqual(worker.wait_exit(), 1)
        worker.wait_error('bus "jobs" was closed')

    def test_a_change_of_storage_does_not_fail_a_drain(self):
        self.run_headway("create", "moved", "--storage=memory")
        self.publish(2, "moved")
        worker = self.start(
            "work", "moved", "g", "--until-empty", "--", "sh", "-c", HOLD, f"{self.folder}/go"
        )
        worker.wait_lines(1)
        self.run_headway("set", "moved", "--storage=durable")
        self.let_go()
        self.assertEqual((worker.wait_exit(), self.counts("moved")), (0, {"done": 2}))

    def test_a_new_group_of_the_same_name_does_not_make_a_drain_succeed(self):
        self.publish(3)
        worker = self.hold("--until-empty")
        worker.wait_lines(1)
        worker.process.send_signal(signal.SIGSTOP)
        self.run_headway("group", "delete", "jobs", "g")
        self.run_headway("group", "create", "jobs", "g", "--from=now")
        self.publish(1)
        worker.process.send_signal(signal.SIGCONT)
        self.let_go()
        self.assertEqual((worker.wait_exit(), self.counts()), (1, {"done": 1}))
        worker.wait_error('group "g" of bus "jobs" was deleted')

    def test_restart_repeats_nothing(self):
        self.publish(2)
        worker = self.hold("--until-empty")
        worker.wait_lines(1)
        self.stop_daemon()
        self.let_go()
        worker.wait_lines(2)
        self.start_daemon()
        self.assertEqual(
            (worker.wait_exit(), worker.out), (0, ["start 1 1", "end 1", "start 2 1", "end 2"])
        )

    def test_command_that_cannot_start_costs_no_attempt(self):
        self.publish(1)
        with open(
            f"{self.folder}/script",
            "w",
            encoding="utf-8",
            opener=lambda path, flags: os.open(path, flags, 0o700),
        ) as file:
            file.write("#!/no/such/interpreter\n")
        self.run_headway("work", "jobs", "g", "--", f"{self.folder}/script", status=1)
        self.assertEqual(self.drain(script="echo $HEADWAY_ATTEMPT")[0], "1\n")

    def test_missing_bus_becomes_a_queue(self):
        self.assertEqual(self.drain(bus="new"), ("", ""))
        bus = json.loads(self.run_headway("info", "new", "--json")[0])
        self.assertEqual(
            (bus["storage"], bus["whenFull"], bus["keepBytes"]), ("durable", "refuse", 128 << 20)
        )

    def test_group_create_and_pub_wait_make_a_queue_too(self):
        self.run_headway("group", "create", "grouped", "g")
        self.run_headway("pub", "awaited", "t", "1", "--wait", "--timeout=1s", status=4)
        for name in "grouped", "awaited":
            bus = json.loads(self.run_headway("info", name, "--json")[0])
            self.assertEqual((name, bus["storage"], bus["whenFull"]), (name, "durable", "refuse"))

    def test_pattern_waits_for_the_bus(self):
        worker = self.start("work", "news", "g", "t", "--", "cat")
        worker.wait_error('bus "news" does not exist yet')
        self.publish(1, "news")
        self.assertEqual(worker.wait_lines(1), ["1"])
        worker.wait_error("headway set news --storage=durable --when-full=refuse")
        self.run_headway("close", "news")
        self.assertEqual((worker.wait_exit(), worker.out), (0, ["1"]))

    def test_from_now_includes_the_event_that_creates_the_bus(self):
        worker = self.start("work", "news", "g", "--from=now", "--", "cat")
        worker.wait_error('bus "news" does not exist yet')
        self.publish(1, "news")
        self.assertEqual(worker.wait_lines(1), ["1"])

    def test_options_of_the_group(self):
        self.publish(1)
        self.assertEqual(
            self.drain(
                "t", "--from=now", "--by=topic", "--ordered", "--type=message,b", "--retry-delay=2m"
            )[0],
            "",
        )
        (group,) = json.loads(self.run_headway("group", "list", "jobs", "--json")[0])
        self.assertEqual(
            [
                group["topics"],
                sorted(group["types"]),
                group["by"],
                group["ordered"],
                group["attempts"],
                group["retryMs"],
            ],
            [["t"], ["b", "message"], "topic", True, 8, 120000],
        )
        refusal = self.drain("other", status=1)[1]
        self.assertRegex(refusal, "GroupExists.*further group.*finished jobs again")
        self.publish(1)
        self.assertEqual(self.drain()[0], "1\n")

    def test_limits_hold_for_all_workers_and_show_in_the_list(self):
        self.run_headway(
            "group", "create", "jobs", "g", "--max-running=2", "--timeout=1h", "--rate=1000/s"
        )
        self.run_headway("group", "pause", "jobs")
        self.publish(5)
        workers = [self.hold("--parallel=4", "--attempts=3") for _ in range(2)]
        self.assertRegex(
            self.run_headway("group", "list", "jobs")[0],
            r"\ng +5 .*  paused, --max-running=2, --rate=1000/s, --timeout=1h\n",
        )
        self.run_headway("group", "resume", "jobs", "g")
        for options, expected in ((), {"waiting": 3, "inFlight": 2}), (
            ("--max-running=0",),
            {"inFlight": 5},
        ):
            self.run_headway("group", "set", "jobs", "g", *options)
            deadline = time.monotonic() + 20
            while sum(len(worker.out) for worker in workers) < expected["inFlight"]:
                self.assertLess(time.monotonic(), deadline)
                time.sleep(0.01)
            self.assertEqual(self.counts(), expected)

    def test_mistakes_in_a_change_of_a_group(self):
        for action in ("set", "pause"):
            self.assertIn(
                "NoSuchGroup", self.run_headway("group", action, "jobs", "g", status=1)[1]
            )
        self.assertIn("has no group", self.run_headway("group", "pause", "jobs", status=1)[1])
        self.assertIn(
            "such as 5/s", self.run_headway("group", "create", "jobs", "g", "--rate=5", status=2)[1]
        )
        self.assertIn(
            "group set", self.run_headway("group", "list", "jobs", "--rate=5/s", status=2)[1]
        )
        self.assertEqual(self.run_headway("group", "list", "jobs", "--json")[0], "[]\n")

    def test_losses_are_reported(self):
        self.run_headway("create", "small", "--ring-size=2", "--ring-max-bytes=4K")
        self.drain(bus="small")
        self.publish(100, "small")
        out, err = self.drain(bus="small", status=1)
        self.assertIn(f"{100 - len(out.split())} jobs were lost", err)
        self.assertIn("headway group discard small g", self.drain(bus="small", status=1)[1])
        self.run_headway("wait", "small", status=1)
        self.run_headway("group", "discard", "small", "g")
        self.drain(bus="small")
        self.run_headway("wait", "small")

    def test_info_delete_and_close(self):
        self.drain()
        self.run_headway("work", "jobs", "other", "--until-empty", "--", "true")
        self.publish(3)
        self.assertRegex(
            self.run_headway("group", "list", "jobs")[0],
            r"\AGROUP +WAITING .*\ng +3( +0){5} +\d+s( +jobs are waiting, but there is no worker)?\nother +3 ",
        )
        self.assertRegex(
            self.run_headway("info", "jobs")[0],
            r"(?m)^group +g: 3 waiting, 0 running.*oldest job has waited \d+s$",
        )
        self.assertEqual(
            [
                group["waiting"]
                for group in json.loads(self.run_headway("info", "jobs", "--json")[0])["groups"]
            ],
            [3, 3],
        )
        self.assertRegex(
            self.run_headway("top", "--once")[0], r"\nJOBS +WAITING.*\njobs +6( +0){4} +\d+s\n"
        )
        self.assertIn(
            "3 unfinished jobs were deleted",
            self.run_headway("group", "delete", "jobs", "other")[1],
        )
        self.assertIn(
            "NoSuchGroup", self.run_headway("group", "failed", "jobs", "other", status=1)[1]
        )
        out, err = self.run_headway("close", "jobs", "--json")
        self.assertIn("3 unfinished jobs were deleted", err)
        self.assertEqual(json.loads(out)["unfinished"], 3)

    def test_publisher_says_why_it_waits(self):
        self.run_headway("set", "jobs", "--keep-bytes=1M")
        self.drain()
        writer = self.start("pub", "jobs", "t", "--lines")
        writer.process.stdin.write(("x" * 100000 + "\n") * 7)
        writer.process.stdin.close()
        writer.wait_error("QuotaExceeded: .*full.*waiting to resume")
        worker = self.start("work", "jobs", "g", "--", "wc", "-c")
        self.assertEqual((writer.wait_exit(), writer.out), (0, ["1-7 7"]))
        self.assertEqual(worker.wait_lines(7), ["100001"] * 7)


class HttpWork(Work):
    http = True
    # These do not depend on the transport.
    test_command_that_cannot_start_costs_no_attempt = (
        test_timeout_of_a_command_that_does_not_read_its_input
    ) = None


class Death(Case):
    def test_job_of_a_killed_worker_goes_to_another(self):
        self.run_headway("create", "jobs", "--queue")
        self.run_headway("pub", "jobs", "t", "1")
        first = self.start(
            "work", "jobs", "g", "--retry-delay=1ms", "--", "sh", "-c", "cat; exec sleep 1000"
        )
        first.wait_lines(1)
        second = self.start(
            "work", "jobs", "g", "--until-empty", "--", "sh", "-c", "echo $HEADWAY_ATTEMPT"
        )
        first.kill()
        self.assertEqual((second.wait_exit(), second.out), (0, ["2"]))


if __name__ == "__main__":
    main()
