#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway run`: what a command gets from its caller, and how calls affect each other."""

import os
import re
import signal
import subprocess
import sys
import time
import unittest

from cli_case import PATIENCE, main
from releases import build_release
from run_case import HOLD, RECORD, RunCase
from run_twins import UNPRIVILEGED
from support import long, needs

# Records its start, and the signal that ends it. The item `bad` fails until the file `go` exists.
TRAP = (
    "sh",
    "-c",
    """[ $0 != bad -o -e go ] || exit 1
    for name in INT TERM; do trap "echo $name >> starts; exit 1" $name; done
    echo up >> starts; while :; do sleep 0.02; done""",
)
# Records its start, and each signal, none of which ends it.
STUBBORN = """import signal
numbers, word = {signal.SIGINT, signal.SIGTERM}, "up"
signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
while True:
    with open("starts", "a") as file:
        print(word, file=file)
    word = signal.sigwait(numbers).name
"""
# The item 2 fails until the file `go` exists.
FLAKY = "sh", "-c", "[ $0 != 2 -o -e go ]; status=$?; echo $0 >> starts; exit $status"

can_be_nicer = unittest.skipIf(os.nice(0) == 19, "only with a nice value below 19")


class CallerCase(RunCase):
    def shell(self, script, *arguments, stdin=subprocess.DEVNULL):
        """Returns both streams."""
        return subprocess.check_output(
            ["bash", "-ec", script, "bash", *arguments],
            env=self.env,
            stdin=stdin,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=3 * PATIENCE,
        )

    def limit(self):
        groups = self.headway("group", "list", "batch", "--json").decode()
        return int(re.search(r'"maxRunning":(\d+)', groups)[1])

    def detach(self, *arguments, count=1):
        items = b"".join(b"%d\n" % (n + 1) for n in range(count))
        self.headway("run", "--each", "--detach", *arguments, stdin=items)


class Input(CallerCase):
    def test_input_that_would_be_dropped_is_refused_before_anything_changes(self):
        self.headway("run", "--wait", "true")
        for script in (
            "echo a | headway run --wait --queue=new true",
            "echo a | headway run --again=1",
            "headway run true <<< a",
            "echo a > file; headway run true < file",
        ):
            self.assertRegex(
                self.shell(f"{script} || echo $?"), r"\A[^\n]*--stdin.*\n2\n\Z", script
            )
        self.assertEqual(len(self.jobs("run", "--all")), 1)
        self.headway("info", "new", status=1)

    def test_a_pipe_of_the_parent_only_gets_a_warning(self):
        self.assertEqual(self.shell("{ headway run --wait true; :; } <<< a").count("--stdin"), 1)

    def test_a_wrapper_does_not_count_as_the_parent(self):
        call = "timeout 600 timeout 500 headway run"
        slow = "until [ -e ended ]; do sleep 0.02; done"
        said = self.shell(f"{call} --wait true < <({slow}) || echo $?; touch ended")
        self.assertRegex(said, r"--stdin.*\n2\n\Z")
        self.assertNotIn("--stdin", self.shell(f"seq 2 | while read n; do {call} true; done"))

    def test_an_empty_pipe_of_the_parent_or_without_a_writer_is_accepted(self):
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        # This process holds the other end, as sshd does.
        with open(writer, "w"):
            self.assertEqual(self.shell("exec headway run --wait true", stdin=reader), "")
        self.assertEqual(self.shell("exec headway run --wait true", stdin=reader), "")

    def test_an_argument_that_names_a_descriptor_above_2_is_refused(self):
        for word in "/dev/fd/3", "--file=/dev/fd/63", "-f/proc/self/fd/11":
            self.headway("run", "true", word, status=2)
            self.assertIn(word, self.errors)
        self.headway("run", "--each", "true", "/dev/fd/20", stdin=b"a\n", status=2)
        self.assertIn("/dev/fd/20", self.errors)
        self.queue("true", "/dev/fd/0", "/dev/fd/2", "root/dev/fd/3", "exec 3< a; cat /dev/fd/3")
        self.assertEqual(self.errors, "")


class Signals(CallerCase):
    def test_a_command_that_exits_with_0_after_sigterm_is_not_done(self):
        script = 'trap "exit 0" TERM; echo up >> starts; while :; do sleep 0.02; done'
        cancelled, interrupted = (self.queue("sh", "-c", script) for _ in range(2))
        self.await_starts(1)
        self.headway("cancel", cancelled)
        self.await_starts(2)
        self.signal_workers(signal.SIGTERM)
        self.headway("wait", cancelled, interrupted, status=1)
        self.assertEqual(
            [job["state"] for job in self.jobs("run", cancelled, interrupted)],
            ["cancelled", "failed"],
        )

    def test_other_cancellations_send_sigterm_also_after_an_earlier_ctrl_c(self):
        topic = self.interrupt_batch("a")
        continued = self.start("run", f"--continue={topic}")
        self.await_starts(3)
        continued.process.terminate()
        self.assertEqual(self.await_starts(4), ["up", "INT", "up", "TERM"])

    def interrupt_batch(self, *items):
        """Returns its topic."""
        batch = self.start("run", "--each", "-j1", *TRAP)
        print(*items, sep="\n", file=batch.process.stdin, flush=True)
        self.await_starts(1)
        batch.process.send_signal(signal.SIGINT)
        self.assertEqual(batch.wait_exit(), -signal.SIGINT)
        return self.job("1", "batch")["event"]["topic"]

    @long
    def test_a_job_that_is_retried_after_a_ctrl_c_gets_sigterm(self):
        self.interrupt_batch("bad", "a")
        self.let_go()
        self.headway("retry", "batch", "1")
        self.await_starts(3)
        self.headway("cancel", "batch", "1")
        self.assertEqual(self.await_starts(4), ["up", "INT", "up", "TERM"])

    @long
    def test_sigterm_and_sigkill_follow_after_ten_seconds_each(self):
        # The shell dies at once, which must not shorten the time of its program.
        script = '"$0" -c "$1" & wait'
        waiter = self.start("run", "--wait", "sh", "-c", script, sys.executable, STUBBORN)
        self.await_starts(1)
        began = time.monotonic()
        waiter.process.send_signal(signal.SIGINT)
        self.await_starts(3)
        self.assertGreaterEqual(time.monotonic() - began, 10)
        self.assertEqual(waiter.wait_exit(), -signal.SIGINT)
        self.assertGreaterEqual(time.monotonic() - began, 20)
        self.assertEqual(self.starts(), ["up", "SIGINT", "SIGTERM"])
        self.assertEqual((self.job("1")["state"], self.workers(b"sigwait")), ("cancelled", []))


class After(CallerCase):
    def test_a_batch_asks_for_the_queue_only_if_it_would_start_wrongly(self):
        self.headway("run", "--each", "test", "4", "!=", stdin=b"1\n2\n3\n4\n5\n", status=1)
        self.detach("--after=1", "true")
        self.queue("false")
        self.headway("run", "--wait", "true")
        for _ in range(2):
            self.queue("--in=1h", "true")
        for ids in "1", "3", "2,3", "3,5":
            self.headway("run", "--each", f"--after={ids}", *RECORD, stdin=b"wrong\n", status=2)
            self.assertIn("--queue=run or --queue=batch", self.errors)
        self.detach("--after=2,4,5", "true")
        self.assertIn('means job 4 of queue "batch"', self.errors)
        self.detach("--after=3", "--queue=run", *RECORD)
        self.headway("run", "--each", "--after=3", "--queue=batch", *RECORD, stdin=b"right\n")
        self.assertEqual(self.starts(), ["right"])
        self.headway("cancel", "run", "3")
        self.detach("--after=3", "true")
        self.assertIn("add --queue=run", self.errors)


class Batches(CallerCase):
    def test_a_batch_lowers_the_limit_only_if_no_other_is_unfinished(self):
        self.detach("-j3", "--in=1h", "true")
        self.detach("-j1", "true")
        self.assertEqual(self.limit(), 3)
        self.detach("-j4", "true")
        self.assertEqual(self.limit(), 4)
        self.headway("run", "--queue=batch", "-j2")
        self.assertEqual(self.limit(), 2)
        self.headway("cancel", "batch", "1")
        self.headway("wait", "batch")
        self.detach("-j1", "true")
        self.assertEqual(self.limit(), 1)

    def hold_up(self, *options, count=4):
        self.detach("--halt", "--attempts=9", *options, *FLAKY, count=count)
        self.await_starts(2)

    def assert_ends_in_order(self, count=4):
        self.wait(lambda: str(count) in self.starts())
        starts = list(map(int, self.starts()))
        self.assertEqual((starts, len(set(starts))), (sorted(starts), count))

    def test_a_halting_batch_goes_on_when_the_retry_succeeds(self):
        self.hold_up("-j1")
        self.headway("run", "--each", "touch", stdin=b"go\n")
        self.assert_ends_in_order()

    @long
    def test_a_halting_batch_without_a_limit_of_its_own_keeps_its_order(self):
        self.headway("run", "--queue=batch", "-j1")
        # The retry succeeds before the worker has seen all of these.
        self.hold_up(count=5000)
        self.let_go()
        starts = [int(item) for item in self.await_starts(30) if item != "2"]
        self.assertEqual(starts[:20], [1, *range(3, 22)])

    @long
    def test_a_halting_batch_keeps_its_order_below_the_limit_of_the_queue(self):
        self.detach("-j4", "--in=1h", "true")
        self.hold_up("-j1", count=30)
        self.let_go()
        self.assert_ends_in_order(30)

    @long
    def test_a_halting_batch_waits_under_a_new_worker_until_the_item_is_cancelled(self):
        self.hold_up("-j1")
        self.await_starts(3)
        self.kill_workers()
        count = len(self.starts())
        self.headway("run", "--resume")
        self.assertEqual(set(self.await_starts(count + 1)), {"1", "2"})
        self.headway("cancel", "batch", "2")
        self.assert_ends_in_order()

    @long
    def test_a_halting_batch_that_has_waited_for_another_job(self):
        for number, options in enumerate((["-j1"], ["-j1", "-k"], [], ["-k"])):
            queue = f"--queue=q{number}"
            self.queue(queue, "--in=1s", "true")
            options += queue, "--each", "--after=1", "--halt", "--attempts=2"
            self.headway("run", *options, *FLAKY, stdin=b"1\n2\n3\n4\n", status=1)
            self.assertEqual(self.starts()[3 * number :], ["1", "2", "2"], options)

    @long
    def test_a_halting_batch_keeps_its_order_after_waiting_for_another_job(self):
        self.queue("--queue=batch", "-j1", "--in=1s", "true")
        # That job ends before the worker has seen all of these.
        self.hold_up("--after=1", count=5000)
        self.let_go()
        starts = [int(item) for item in self.await_starts(30) if item != "2"]
        self.assertEqual(starts[:20], [1, *range(3, 22)])

    @long
    def test_several_items_of_a_halting_batch_are_retried_at_once(self):
        script = "[ -e $0 ] && echo $0 || ! touch $0"
        options = "--each", "--halt", "--attempts=2", "-k", "-j3"
        items = b"1\n2\n3\n4\n5\n"
        self.assertEqual(self.headway("run", *options, "sh", "-c", script, stdin=items), items)


@can_be_nicer
class Nice(CallerCase):
    def test_each_command_gets_the_value_of_its_own_caller(self):
        self.queue("--in=1h", "true")
        script = """nice -n 39 headway run --wait nice; headway run --wait --again=2
                    echo a | nice -n 39 headway run --each sh -c nice"""
        self.assertEqual(self.shell(script), f"19\n{os.nice(0)}\n19\n")

    @needs("prlimit", "setpriv")
    def test_a_higher_value_gets_one_warning_at_the_call(self):
        self.assertNotIn("nice", self.shell(f"{UNPRIVILEGED} nice -n 39 headway run --in=1h true"))
        self.queue("true")
        self.assertIn(f"nice value 19 instead of {os.nice(0)}", self.errors)
        self.headway("run", "--queue=run", "--each", "true", stdin=b"a\nb\n")
        self.assertEqual(self.errors.count("nice value"), 1)
        self.assertIn("nice value 19", self.files("worker.log")[0].read_text())

    @long
    @needs("root", "prlimit", "setpriv")
    def test_a_lower_value_needs_privileges_and_0_gets_no_warning(self):
        if self.shell("nice -n -39 nice") != "-20\n":
            self.skipTest("only with CAP_SYS_NICE")
        self.shell("nice -n 39 headway run --in=1h true")
        self.assertEqual(self.shell("nice -n -39 headway run --wait nice"), "-20\n")
        self.shell(f"nice -n {-os.nice(0)} {UNPRIVILEGED} headway run --queue=q --in=1h true")
        self.assertEqual(self.shell("nice -n -39 headway run --queue=q --wait nice"), "0\n")


@long
@can_be_nicer
@needs("release:0.11.0", "prlimit", "setpriv")
class PreviousRelease(CallerCase):
    def run_old(self, *arguments):
        """Runs the command of the release with the nice value 19, which it cannot lower."""
        script = f"""build=$1; shift; export LD_LIBRARY_PATH=$build/src/lib
                     {UNPRIVILEGED} nice -n 39 "$build/src/cli/headway" run "$@"
                  """
        return self.shell(script, build_release("0.11.0") / "build", *arguments)

    def test_its_worker_runs_new_commands(self):
        self.run_old("--queue=batch", "-j3", *HOLD, "old")
        self.await_starts(1)
        self.assertEqual(self.headway("run", "--queue=batch", "--wait", "nice"), b"19\n")
        self.assertIn("nice value 19", self.errors)
        waiter = self.start("run", "--queue=batch", "--wait", *TRAP)
        self.await_starts(2)
        waiter.process.send_signal(signal.SIGINT)
        self.assertEqual(self.await_starts(3), ["old", "up", "INT"])
        self.detach(*HOLD)
        self.detach("-j1", "true")
        self.assertEqual(self.limit(), 3)

    def test_a_new_worker_runs_its_commands(self):
        self.headway("run", "--wait", "echo", "new")
        self.queue("--in=1h", "true")
        self.assertEqual(self.run_old("--wait", "--again=1"), "new\n")
        self.assertEqual(self.run_old("--wait", "--after=1", "echo", "old"), "old\n")


if __name__ == "__main__":
    main()
