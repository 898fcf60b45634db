# SPDX-License-Identifier: LGPL-2.1-or-later
"""What a script can rely on when it interrupts the command, or passes its output on."""

import fcntl
import json
import os
import select
import signal
import subprocess
import sys
import termios

from cli_case import PATIENCE
from program import Program
from run_case import HOLD, RunCase
from unittest_tap import main

PIECE_BYTES = 64 * 1024  # what `pub` reads at once


def count_unread(file):
    return int.from_bytes(fcntl.ioctl(file, termios.FIONREAD, bytes(4)), sys.byteorder)


class PipelineCase(RunCase):
    def spawn(self, *arguments, **streams):
        """Starts the command without reading its output."""
        process = self.enterContext(
            subprocess.Popen(self.command(*arguments), env=self.env, **streams)
        )
        self.addCleanup(process.kill)
        return process


class InterruptedImport(PipelineCase):
    def setUp(self):
        super().setUp()
        self.headway("create", "q", "--queue")
        self.headway("group", "create", "q", "g", "--type=other")

    def open_input(self, text, is_pipe):
        """A pipe has all of the text in its buffer, and its writer stays."""
        if not is_pipe:
            (self.home / "input").write_text(text)
            return open("input", "rb")
        reader, writer = os.pipe()
        self.addCleanup(os.close, writer)
        fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 2 * PIECE_BYTES)
        os.write(writer, text.encode())
        return open(reader, "rb")

    def interrupt(self, option, text, number=signal.SIGINT, is_pipe=False):
        """Returns the status, the number of published lines and the last message.

        The signal arrives after the first read, because the warning that no group takes the type
        waits for room in a full pipe."""
        ours, theirs = os.pipe()
        os.write(theirs, b"\n" * fcntl.fcntl(theirs, fcntl.F_GETPIPE_SZ))
        with self.open_input(text, is_pipe) as file, open(ours, encoding="utf-8") as errors:
            streams = {"stdin": file, "stdout": subprocess.PIPE, "stderr": theirs}
            process = self.spawn("pub", "q", "t", option, **streams)
            os.close(theirs)
            self.wait(lambda: count_unread(file) < len(text))
            process.send_signal(number)
            message = errors.read().splitlines()[-1]
        return process.wait(PATIENCE), int(process.stdout.read().split()[1]), message

    def check_fails(self, outcome, n_published, number=signal.SIGINT):
        message = f"line {n_published + 1} and the rest of the input were not published"
        self.assertEqual(outcome, (-number, n_published, f"headway: interrupted; {message}"))

    def test_lines_that_were_not_read(self):
        line = '{"data":1}'.ljust(PIECE_BYTES // 4 - 1) + "\n"
        for option in "--lines", "--json-lines", "--ndjson":
            for number in signal.SIGINT, signal.SIGTERM:
                self.check_fails(self.interrupt(option, line * 5, number), 4, number)

    def test_lines_that_wait_in_a_pipe(self):
        line = "1".ljust(PIECE_BYTES // 4 - 1) + "\n"
        for number in signal.SIGINT, signal.SIGTERM:
            self.check_fails(self.interrupt("--lines", line * 5, number, is_pipe=True), 4, number)
            outcome = self.interrupt("--lines", line * 4, number, is_pipe=True)
            self.assertEqual(outcome[:2], (-number, 4))

    def test_a_last_line_without_a_newline(self):
        self.check_fails(self.interrupt("--lines", "a\nb"), 1)
        self.check_fails(self.interrupt("--null", "a\0b"), 1)

    def test_a_value_of_several_lines(self):
        self.check_fails(self.interrupt("--json-lines", "1\n[\n2,\n"), 1)

    def test_a_file_that_was_published_whole_has_no_line_left(self):
        status, n_published, message = self.interrupt("--lines", "a\nb\n")
        self.assertEqual((status, n_published), (-signal.SIGINT, 2))
        self.assertNotIn("interrupted", message)


class WaitingImport(PipelineCase):
    def stop_while_waiting(self, text, number):
        """Returns the number of published lines, and the messages after the one about waiting."""
        (self.home / "input").write_text(text)
        with open("input", "rb") as file:
            writer = Program(self.command("pub", "b", "t", "--lines"), self.env, stdin=file)
        self.programs.append(writer)
        writer.wait_error("waiting to resume")
        writer.process.send_signal(number)
        self.assertEqual(writer.wait_exit(), -number)
        return int(writer.out[0].split()[1]), writer.err[1:]

    def test_one_signal_ends_the_wait_for_a_guard(self):
        self.headway("create", "b")
        command = "handle", "b", "--phase=pre", "--name=guard", "--timeout=15s", "--", "true"
        guard = self.start(*command)
        guard.wait_error("registered on bus")
        guard.process.terminate()
        guard.wait_exit()
        n_published, (message,) = self.stop_while_waiting("a\nb\nc\n", signal.SIGINT)
        self.assertEqual(n_published, 0)
        self.assertRegex(message, "interrupted at line 1; .* not published: 3, .* the first 3$")

    def test_one_signal_ends_the_wait_at_a_full_queue(self):
        """The lines fit into one read, but not into the window of the publisher."""
        self.headway("create", "b", "--queue", "--keep-bytes=1M")
        self.headway("group", "create", "b", "g")
        n_published, (message,) = self.stop_while_waiting("x\n" * 32000, signal.SIGTERM)
        n_left = 32000 - n_published
        self.assertRegex(message, f"at line {n_published + 1}; .*: {n_left}, .* the first 8192$")


class WaitingImportOverHttp(WaitingImport):
    http = True
    test_one_signal_ends_the_wait_for_a_guard = None  # `handle` needs D-Bus


class StoppedReader(PipelineCase):
    def test_a_signal_before_the_count_ends_the_command(self):
        self.headway("pub", "b", "t", "1")
        for options, number, status in (
            (["--count=2"], signal.SIGINT, -signal.SIGINT),
            (["--count=2"], signal.SIGTERM, -signal.SIGTERM),
            ([], signal.SIGINT, 0),
        ):
            reader = self.start("sub", "b", "--after=0", *options)
            reader.wait_lines(1)
            reader.process.send_signal(number)
            self.assertEqual(reader.wait_exit(), status)

    def test_a_close_before_the_count_is_a_failure(self):
        for options, status in ([], 1), (["--data"], 1), (["--type=session_closed"], 0):
            self.headway("create", "b")
            reader = self.subscribe("b", "--count=1", *options)
            self.headway("close", "b")
            self.assertEqual(reader.wait_exit(), status, options)
            self.assertEqual("before --count was reached" in "".join(reader.err), status == 1)

    def stop_at_a_full_pipe(self, number, *arguments):
        """Returns the status and the output."""
        ours, theirs = os.pipe()
        fcntl.fcntl(theirs, fcntl.F_SETPIPE_SZ, 1)
        with open(ours, "rb") as pipe:
            process = self.spawn(*arguments, "--data", stdout=theirs, stderr=subprocess.DEVNULL)
            self.wait(lambda: not select.select([], [theirs], [], 0)[1])
            os.close(theirs)
            process.send_signal(number)
            return process.wait(PATIENCE), pipe.read()

    def test_a_slow_pipe_gets_whole_lines(self):
        line = b"x" * 700 + b"\n"
        self.headway("pub", "b", "t", "--lines", stdin=line * 100)
        for arguments, number, expected in (
            (["sub", "b", "--after=0"], signal.SIGTERM, 0),
            (["sub", "b", "--after=0", "--count=100"], signal.SIGINT, -signal.SIGINT),
            (["log", "b", "--follow"], signal.SIGINT, 0),
            (["log", "b"], signal.SIGTERM, -signal.SIGTERM),
        ):
            status, output = self.stop_at_a_full_pipe(number, *arguments)
            self.assertEqual((status, set(output.splitlines(keepends=True))), (expected, {line}))


class Ranges(PipelineCase):
    def test_the_count_after_a_range_is_no_id(self):
        self.headway("group", "create", "q", "g")
        self.headway("pub", "q", "t", "--lines", stdin=b"x\n" * 9)
        for words, ids in (
            (["6-7 2"], [6, 7]),
            (["6-8 2"], [6, 7, 8]),
            (["6-6 1", "8-9 2"], [6, 8, 9]),
            (["6-6 1\n8-9 2"], [6, 8, 9]),
            (["6-7 3"], [3, 6, 7]),
            (["6-7", "2"], [2, 6, 7]),
            (["6-7\n2"], [2, 6, 7]),
            (["6-7 2 9"], [2, 6, 7, 9]),
            (["6 1"], [1, 6]),
        ):
            self.assertEqual(sorted(job["id"] for job in self.jobs("q", *words)), ids, words)
        printed = self.headway("pub", "q", "t", "--lines", stdin=b"x\n" * 2).decode().strip()
        self.assertEqual(self.headway("cancel", "q", printed), b"2\n")
        self.assertEqual([job["id"] for job in self.jobs("q", "--state=cancelled")], [10, 11])


class SeveralGroups(PipelineCase):
    """Each event is a job in both groups, so the number of changed jobs can hide a wrong ID."""

    def setUp(self):
        super().setUp()
        for group in "a", "b":
            self.headway("group", "create", "q", group, "--attempts=1")
        self.headway("pub", "q", "t", "--lines", stdin=b"x\n" * 4)

    def test_cancel(self):
        self.assertEqual(self.headway("cancel", "q", "1"), b"2\n")
        self.assertEqual(self.headway("cancel", "q", "1", "2", status=1), b"2\n")
        self.assertRegex(self.errors, r"found 1 of 2\)\n.*job 1 cannot be cancelled")
        self.assertEqual(self.headway("cancel", "q", "3", "99", status=1), b"2\n")
        self.assertIn('the last id of bus "q" is 4', self.errors)

    def test_retry(self):
        self.headway("cancel", "q", "1")
        for group in "a", "b":
            self.headway("work", "q", group, "--until-empty", "--", "false", status=1)
        self.assertEqual(self.headway("retry", "q", "1", "2", status=1), b"2\n")
        self.assertRegex(self.errors, r"found 1 of 2\)\n.*job 1 cannot be retried")
        self.assertEqual(self.headway("retry", "q", "3", "4"), b"4\n")

    def test_a_failed_job_that_a_newer_one_has_replaced(self):
        for group in "a", "b":
            self.headway("group", "create", "n", group, "--attempts=1", "--newest-only")
        for topic in "x", "y":
            self.headway("pub", "n", topic, "1")
        for group in "a", "b":
            self.headway("work", "n", group, "--until-empty", "--", "false", status=1)
        self.headway("pub", "n", "x", "1")
        self.assertEqual(self.headway("retry", "n", "1", "2", status=1), b"2\n")
        self.assertRegex(self.errors, r"found 1 of 2\)\n.*--newest-only")

    def test_a_delayed_command_counts_once(self):
        done = self.queue("true")
        self.headway("wait", done)
        self.headway("group", "create", "run", "audit", "--from=now")
        delayed = self.queue("--in=1h", "true")
        self.wait(lambda: self.jobs("run", "--state=retrying"))
        self.assertEqual(self.headway("retry", "run", done, delayed, status=1), b"1\n")
        self.headway("wait", "run", delayed, "--group=headway-run")

    def test_the_message_names_only_the_wrong_ids_and_their_groups(self):
        self.headway("cancel", "q", "1")
        self.headway("cancel", "q", "2", "--group=a")
        self.headway("cancel", "q", "1", "2", status=1)
        line = 'headway: job 1 cannot be cancelled in group "{}", where its state is cancelled'
        self.assertEqual(self.errors.splitlines()[1:], [line.format("a"), line.format("b")])

    def test_an_id_needs_a_job_in_only_one_group(self):
        self.headway("cancel", "q", "1", "--group=a")
        self.assertEqual(self.headway("cancel", "q", "1", "2"), b"3\n")
        self.assertEqual(self.errors, "")


class IgnoredSigchld(PipelineCase):
    def start_ignoring(self, *arguments):
        program = Program(["env", "--ignore-signal=CHLD", *self.command(*arguments)], self.env)
        self.programs.append(program)
        return program

    def test_work_fails_the_job(self):
        self.headway("create", "q", "--queue")
        self.headway("pub", "q", "t", "1")
        options = "--attempts=1", "--until-empty"
        worker = self.start_ignoring("work", "q", "g", *options, "--", "sh", "-c", "exit 3")
        self.assertEqual(worker.wait_exit(), 1)
        self.assertIn("status 3", self.job("1", "q")["reason"])

    def test_handle_denies_the_event(self):
        self.headway("create", "b")
        handler = self.start_ignoring(
            "handle", "b", "--phase=pre", "--name=guard", "--timeout=15s", "--", "false"
        )
        handler.wait_error("registered on bus")
        self.headway("pub", "b", "t", "1", status=1)
        self.assertIn("Denied", self.errors)


class JsonAtATerminal(PipelineCase):
    def test_control_characters_are_escaped_only_there(self):
        data = json.dumps("\\\x80\x9b\x9f\xa0\u0100", ensure_ascii=False)
        self.headway("group", "create", "b", "g")
        self.headway("pub", "b", "t", "--retain", data)
        self.headway("pub", "b", "t", "--in=1h", data)
        for command in "log b", "sub b -n 1 --count=1", "get b", "jobs b", "scheduled b":
            terminal = self.terminal(f"headway {command} --json")
            terminal.read_until('"\\\\\\u0080\\u009b\\u009f\xa0\u0100"')
            self.assertIn(data.encode(), self.headway(*command.split(), "--json"))


class RetriedJob(PipelineCase):
    def test_it_has_started_once_it_runs(self):
        first = self.queue("test", "-e", "mended")
        second = self.queue(f"--after={first}", *HOLD, "a")
        self.headway("wait", second, status=1)
        self.headway("output", second)
        self.assertIn("has not started", self.errors)
        (self.home / "mended").touch()
        self.headway("retry", first)
        self.headway("wait", first)
        self.headway("retry", second)
        self.await_starts(1)
        self.headway("output", second)
        self.assertEqual(self.errors, "")


if __name__ == "__main__":
    main()
