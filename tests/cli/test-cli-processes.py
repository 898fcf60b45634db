#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The commands of `headway work` and `headway handle` under signals, terminals and a worker that
dies.
"""

import fcntl
import json
import os
import pathlib
import pty
import select
import shutil
import signal
import subprocess
import sys
import termios
import time

from cli_case import HEADWAY, PATIENCE, Case, Program, main
from support import needs

UNTIL_GO = "while [ ! -e go ]; do sleep 0.02; done"


def is_alive(pid):
    try:
        return ") Z " not in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


class ProcessCase(Case):
    def setUp(self):
        super().setUp()
        self.run_headway("create", "jobs", "--queue")
        self.addCleanup(self.let_go)

    def spawn(self, *arguments, hangup="--default-signal=HUP", launcher=(), **options):
        program = Program(
            ["env", hangup, *launcher, *self.command(*arguments)],
            self.env,
            cwd=self.folder,
            **options,
        )
        self.programs.append(program)
        return program

    def work(self, script, *arguments, **options):
        self.run_headway("pub", "jobs", "t", "1")
        return self.spawn("work", "jobs", "g", *arguments, "--", "sh", "-c", script, **options)

    def handle(self, script, *arguments, **options):
        program = self.spawn(
            "handle", "jobs", "--timeout=60s", *arguments, "--", "sh", "-c", script, **options
        )
        program.wait_error("registered on bus")
        self.run_headway("pub", "jobs", "t", "1")
        return program

    def let_go(self):
        pathlib.Path(self.folder, "go").touch()

    def counts(self):
        (group,) = json.loads(self.run_headway("group", "list", "jobs", "--json")[0])
        return {
            key: group[key]
            for key in ("waiting", "inFlight", "retrying", "done", "failed")
            if group[key]
        }


class Signals(ProcessCase):
    def test_hangups_let_the_job_finish(self):
        worker = self.work(f"echo started; {UNTIL_GO}")
        worker.wait_lines(1)
        worker.process.send_signal(signal.SIGHUP)
        worker.wait_error("waiting for 1 running job")
        worker.process.send_signal(signal.SIGHUP)
        self.let_go()
        self.assertEqual((worker.wait_exit(), self.counts()), (0, {"done": 1}))

    def test_a_signal_that_a_launcher_repeats_is_one_request(self):
        for start in self.work, self.handle:
            program = start(f"echo started; {UNTIL_GO}; echo finished")
            program.wait_lines(1)
            # Two different signals cannot merge, and arrive together however busy the machine is.
            for number in signal.SIGSTOP, signal.SIGINT, signal.SIGTERM, signal.SIGCONT:
                program.process.send_signal(number)
            program.wait_error("send the signal again to stop at once")
            self.let_go()
            self.assertEqual((program.wait_exit(), program.out), (0, ["started", "finished"]))
            os.remove(f"{self.folder}/go")

    def test_a_hangup_lets_the_handler_finish(self):
        handler = self.handle(f"echo started; {UNTIL_GO}; echo finished")
        handler.wait_lines(1)
        handler.process.send_signal(signal.SIGHUP)
        self.let_go()
        self.assertEqual((handler.wait_exit(), handler.out), (0, ["started", "finished"]))

    def test_an_ignored_hangup_stays_ignored(self):
        worker = self.work("cat", hangup="--ignore-signal=HUP")
        worker.wait_lines(1)
        worker.process.send_signal(signal.SIGHUP)
        for data in "23":
            self.run_headway("pub", "jobs", "t", data)
            self.assertEqual(worker.wait_lines(int(data))[-1], data)

    def test_a_stop_of_all_processes_costs_no_attempt(self):
        self.run_headway("pub", "jobs", "t", "--json-lines", stdin="0\n65\n143\n")
        worker = self.work(
            f'read -r status; trap "exit $status" TERM; echo $$; {UNTIL_GO}',
            "--parallel=4",
            "--attempts=1",
        )
        for pid in (worker.process.pid, *map(int, worker.wait_lines(4))):
            os.kill(pid, signal.SIGTERM)
        self.assertEqual(
            (worker.wait_exit(), self.counts()), (0, {"done": 1, "failed": 1, "waiting": 2})
        )

    def test_a_job_that_exits_with_0_after_the_stop_timeout_is_released(self):
        worker = self.work(
            f'trap "exit 0" TERM; echo started; {UNTIL_GO}', "--stop-timeout=0", "--attempts=1"
        )
        worker.wait_lines(1)
        worker.process.terminate()
        self.assertEqual((worker.wait_exit(), self.counts()), (1, {"waiting": 1}))

    def test_a_stopped_job_is_released_after_its_programs_have_finished(self):
        worker = self.work(
            f"""echo $$; sh -c 'trap "" TERM; echo $$; {UNTIL_GO}; echo finished'; true""",
            "--attempts=1",
        )
        command = int(worker.wait_lines(2)[0])
        worker.process.terminate()
        os.killpg(command, signal.SIGTERM)
        self.wait(lambda: not is_alive(command))
        time.sleep(0.2)
        self.assertEqual(self.counts(), {"inFlight": 1})
        self.let_go()
        self.assertEqual(
            (worker.wait_exit(), worker.out[-1], self.counts()), (0, "finished", {"waiting": 1})
        )

    def test_a_stop_that_reaches_the_command_first_costs_no_attempt(self):
        # The program in the background signals the worker as soon as that has reaped the command.
        worker = self.work(
            "(while kill -0 $$; do :; done; kill $PPID) 2>&- & kill $$", "--attempts=1"
        )
        self.assertEqual((worker.wait_exit(), self.counts()), (0, {"waiting": 1}))


class Session(ProcessCase):
    """timeout(1) takes its program into a process group of its own."""

    SCRIPT = f"flock --nonblock lock timeout 60 sh -c 'echo $$; {UNTIL_GO}' || echo overlap"

    def test_a_cancel_ends_every_process_group(self):
        worker = self.work(self.SCRIPT)
        pid = int(worker.wait_lines(1)[0])
        self.run_headway("cancel", "jobs", "1")
        worker.wait_error("job 1 was cancelled")
        self.assertEqual((is_alive(pid), worker.out), (False, [str(pid)]))

    def test_attempts_that_time_out_do_not_overlap(self):
        worker = self.work(
            self.SCRIPT,
            "--timeout=500ms",
            "--attempts=2",
            "--retry-delay=1ms",
            "--ordered",
            "--until-empty",
        )
        self.assertEqual(worker.wait_exit(), 1)
        self.assertEqual([pid for pid in worker.out if pid == "overlap" or is_alive(pid)], [])

    def test_the_death_of_the_worker_ends_every_process_group(self):
        first = self.work(self.SCRIPT, "--retry-delay=1ms")
        pid = int(first.wait_lines(1)[0])
        second = self.spawn("work", "jobs", "g", "--", "sh", "-c", self.SCRIPT)
        first.kill()
        self.assertNotEqual(second.wait_lines(1), ["overlap"])
        self.assertFalse(is_alive(pid))

    def test_a_command_leads_its_process_group_and_can_say_so(self):
        self.run_headway("pub", "jobs", "t", "1")
        program = "import os; print(os.getpgrp() == os.getpid()); os.setpgrp()"
        out, _ = self.run_headway(
            "work",
            "jobs",
            "g",
            "--attempts=1",
            "--until-empty",
            "--",
            sys.executable,
            "-c",
            program,
        )
        self.assertEqual((out, self.counts()), ("True\n", {"done": 1}))

    def test_captured_output_ends_with_the_worker_and_the_background_program_lives_on(self):
        for options, redirection in ((), "> log"), (("--keep-output",), ""):
            worker = self.work(
                f"({UNTIL_GO}; seq 99999; seq 99999 >&2 && rm go) {redirection} &",
                "--until-empty",
                *options,
            )
            self.wait(lambda: not any(collector.is_alive() for collector in worker.collectors))
            self.let_go()
            self.wait(lambda: not os.path.exists(f"{self.folder}/go"))

    def test_captured_output_has_the_last_lines_of_a_filter(self):
        worker = self.work("(sleep 0.5; echo last line >&2) &", "--until-empty")
        worker.wait_error("last line")

    def test_failed_jobs_leave_no_descriptor_and_no_process(self):
        def resources():
            pid = worker.process.pid
            return (
                len(os.listdir(f"/proc/{pid}/fd")),
                pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text(),
            )

        worker = self.work("seq -s, 9999; seq -s, 9999 >&2; sleep 0.01 & exit 65", "--keep-output")
        worker.wait_error("job 1 has failed for good")
        self.wait(lambda: len(resources()[1].split()) == 1)
        before = resources()
        self.run_headway("pub", "jobs", "t", "--lines", stdin="x\n" * 10)
        worker.wait_error("job 11 has failed for good")
        self.wait(lambda: resources()[1] == before[1] and resources()[0] <= before[0])

    @needs("root")
    def test_jobs_that_cannot_be_killed_are_abandoned_and_end_the_worker(self):
        self.run_headway("pub", "jobs", "t", "--lines", stdin="x\n" * 4)
        os.chmod(self.folder, 0o755)
        job = [
            "setpriv",
            "--reuid=65534",
            "--regid=65534",
            "--clear-groups",
            "sh",
            "-c",
            "exec >&-; while [ -e run ]; do sleep 0.1; done",
        ]
        worker = self.spawn(
            "work",
            "jobs",
            "g",
            "--parallel=4",
            "--timeout=1s",
            "--attempts=1",
            "--",
            *job,
            launcher=("setpriv", "--bounding-set=-kill"),
        )
        worker.wait_error("job . still runs 5 s after SIGKILL and is abandoned", 4)
        worker.wait_error("4 abandoned jobs are still running")
        self.assertEqual((worker.wait_exit(), self.counts()), (1, {"failed": 4}))


class Death(ProcessCase):
    def test_a_dead_watchdog_is_replaced(self):
        worker = self.work(f"echo $$; sh -c 'echo $$; {UNTIL_GO}'; true")
        command, program = map(int, worker.wait_lines(2))
        children = pathlib.Path("/proc/{0}/task/{0}/children".format(worker.process.pid))

        def watchdogs():
            # The process that has made the session of the command may not be reaped yet.
            return set(map(int, children.read_text().split())) - {command, os.getsid(command)}

        (first,) = watchdogs()
        os.kill(first, signal.SIGKILL)
        self.wait(lambda: watchdogs() - {first})
        # The worker answers only after it has sent the list.
        worker.process.terminate()
        worker.wait_error("waiting for 1 running job")
        worker.kill()
        self.wait(lambda: not is_alive(program))

    def test_the_relay_does_not_depend_on_the_path(self):
        self.env["PATH"] = self.folder
        self.run_headway("group", "create", "jobs", "g")
        self.run_headway("pub", "jobs", "t", "1")
        worker = self.start(
            "work",
            "jobs",
            "g",
            "--",
            "/bin/sh",
            "-c",
            f"PATH=/usr/bin:/bin; cd {self.folder}; ({UNTIL_GO}; echo late >&2) &",
        )
        self.wait(lambda: self.counts() == {"done": 1})
        self.let_go()
        worker.wait_error("late")

    def test_the_programs_of_a_handler_end_with_it(self):
        handler = self.handle(f"sh -c 'echo $$; {UNTIL_GO}'; true")
        pid = int(handler.wait_lines(1)[0])
        handler.kill()
        self.wait(lambda: not is_alive(pid))

    @needs("root")
    def test_a_command_that_changes_its_user_ends_too(self):
        worker = self.work(
            "exec setpriv --reuid=65534 --regid=65534 --clear-groups sh -c 'echo $$; exec sleep 60'"
        )
        pid = int(worker.wait_lines(1)[0])
        worker.kill()
        self.wait(lambda: not is_alive(pid))

    def test_the_background_program_of_a_finished_job_lives_on(self):
        worker = self.work(
            f"({UNTIL_GO}; echo first >&2; echo second >&2) &",
            launcher=("sh", "-c", 'exec "$@" 2> log', "sh"),
        )
        self.wait(lambda: '"done":1' in self.run_headway("group", "list", "jobs", "--json")[0])
        worker.kill()
        worker.process.wait()
        self.let_go()
        self.wait(lambda: pathlib.Path(self.folder, "log").read_text() == "first\nsecond\n")

    def test_the_background_program_of_a_handler_can_write_to_both_streams(self):
        handler = self.handle(
            f"({UNTIL_GO}; echo first; echo second >&2) &", "--phase=pre", "--name=guard"
        )
        self.let_go()
        handler.wait_error("second")


class Cancelling(ProcessCase):
    """The command exits on SIGTERM, and a program that it has started does not."""

    def cancel(self):
        worker = self.work(
            f"""echo $$; sh -c 'trap "" TERM; echo $$; {UNTIL_GO}; echo finished >&2'; true"""
        )
        command, program = map(int, worker.wait_lines(2))
        self.run_headway("cancel", "jobs", "1")
        self.wait(lambda: not is_alive(command))
        return worker, program

    def test_the_job_lasts_until_its_programs_have_finished(self):
        worker, _ = self.cancel()
        self.assertEqual(self.counts(), {"inFlight": 1})
        self.let_go()
        worker.wait_error("job 1 was cancelled")
        self.assertEqual(
            worker.err[-2:],
            ["finished", "headway: bus jobs, group g, topic t: job 1 was cancelled"],
        )

    def test_a_program_that_ignores_sigterm_is_killed(self):
        _, program = self.cancel()
        self.wait(lambda: not is_alive(program))


class Unit(ProcessCase):
    def run_unit(self, status=0):
        return self.run_headway(
            "work", "jobs", "g", "--unit", "--until-empty", "--", "cat", status=status
        )

    def replace_bus(self):
        self.run_headway("close", "jobs")
        self.run_headway("create", "jobs")
        self.run_headway("pub", "jobs", "t", "2")

    def test_a_group_that_was_deleted_meanwhile_is_not_created(self):
        self.run_headway("pub", "jobs", "t", "1")
        self.assertEqual(self.run_unit()[0], "1\n")
        self.run_headway("group", "delete", "jobs", "g")
        self.restart_daemon()
        self.assertEqual(
            self.run_unit(1), ("", 'headway: group "g" of bus "jobs" was deleted; exiting\n')
        )
        self.run_headway("work", "jobs", "g", "--unit", "--", "cat")
        self.run_headway("group", "create", "jobs", "g", "--from=oldest")
        self.assertEqual(self.run_unit()[0], "1\n")

    def test_a_new_bus_gets_the_group(self):
        self.run_unit()
        self.replace_bus()
        self.assertEqual(self.run_unit()[0], "2\n")

    def test_a_new_bus_does_not_get_a_deleted_group(self):
        worker = self.work("cat", "--unit")
        worker.wait_lines(1)
        self.run_headway("group", "delete", "jobs", "g")
        self.assertEqual(worker.wait_exit(), 0)
        self.replace_bus()
        self.assertEqual(self.run_unit(1)[0], "")

    def test_the_actions_take_no_value(self):
        self.env["PATH"] = self.folder
        for option in ("--install=yes", "--print-unit=yes", "--uninstall=no"):
            self.assertIn(
                "takes no value",
                self.run_headway("work", "jobs", "g", option, "--", "/bin/true", status=2)[1],
            )

    def test_a_permanent_worker_cannot_end_when_it_is_idle(self):
        self.env["PATH"] = self.folder
        for option in "--install", "--print-unit":
            self.assertIn(
                "--until-empty",
                self.run_headway(
                    "work", "jobs", "g", option, "--until-empty", "--", "/bin/true", status=2
                )[1],
            )

    def test_a_slow_stop_says_what_it_waits_for(self):
        systemctl = pathlib.Path(self.folder, "systemctl")
        systemctl.write_text(f"#!/bin/sh\ncase $3 in stop|restart) {UNTIL_GO};; esac\n")
        systemctl.chmod(0o755)
        self.env.update(
            PATH=f"{self.folder}:{self.env['PATH']}",
            XDG_CONFIG_HOME=self.folder,
            XDG_STATE_HOME=self.folder,
        )
        for arguments in ("--install", "--", "true"), ("--uninstall",):
            program = self.spawn("work", "jobs", "g", *arguments)
            program.wait_error("headway cancel jobs --group=g --state=running")
            self.let_go()
            self.assertEqual(program.wait_exit(), 0)
            os.remove(f"{self.folder}/go")

    def print_unit(self, *command, program=HEADWAY, **variables):
        library = os.path.join(os.path.dirname(HEADWAY), "../lib")
        return subprocess.run(
            [program, "work", "jobs", "g", "--print-unit", "--", "/bin/true", *command],
            cwd=self.folder,
            env={**self.env, "LD_LIBRARY_PATH": library, **variables},
            capture_output=True,
            check=False,
        )

    @needs("systemd-analyze")
    def test_systemd_accepts_the_unit(self):
        def verify(*command, **options):
            unit = pathlib.Path(self.folder, "worker.service")
            unit.write_bytes(self.print_unit(*command, **options).stdout)
            self.assertIn(b"\nOOMPolicy=continue\n", unit.read_bytes())
            done = subprocess.run(
                ["systemd-analyze", "--user", "--man=no", "--recursive-errors=no", "verify", unit],
                env=self.env,
                capture_output=True,
                check=False,
            )
            self.assertEqual((done.returncode, done.stderr), (0, b""))

        words = [";", "", "a b", "o'b", '"', "\\", "%n", "${x}", "\n", "\x7f", "\udcff", "#"]
        verify(*words, "x" * 100000, PATH=":".join(words[:-2]))
        for directory in ".", f"{self.folder}/run/..":
            verify(PWD=directory)
        for name in "o'b", "\\\t", "50% \udcff":
            verify(program=shutil.copy(HEADWAY, f"{self.folder}/{name}"))

    def test_what_systemd_would_not_accept_is_refused(self):
        for done, cause in (self.print_unit(PATH="/caf\udce9"), b"$PATH"), (
            self.print_unit(*["\1" * 100000] * 3),
            b"1000000 bytes",
        ):
            self.assertEqual((done.returncode, done.stdout, cause in done.stderr), (2, b"", True))

    def test_a_job_that_is_killed_for_its_memory_pays_even_if_systemd_stops_the_worker(self):
        worker = self.work(f"echo $$; {UNTIL_GO}", "--unit", "--attempts=1")
        pid = int(worker.wait_lines(1)[0])
        worker.process.terminate()
        worker.wait_error("waiting for 1 running job")
        os.kill(pid, signal.SIGKILL)
        self.assertEqual((worker.wait_exit(), self.counts()), (0, {"failed": 1}))

    def test_noncharacters_are_escaped(self):
        text = self.run_headway(
            "work",
            "jobs",
            "g",
            "--print-unit",
            "--",
            "true",
            "\ufffe",
            "\ufdd0",
            "\U0001ffff",
            "\ufffd",
        )[0]
        self.assertIn(
            r'true "\xef\xbf\xbe" "\xef\xb7\x90" "\xf0\x9f\xbf\xbf"' + ' "\ufffd"\n', text
        )


@needs("preloading")
class Shutdown(ProcessCase):
    """The clock of the worker skips its wait. tests/system has the same with a real systemd."""

    # The data of a job is its status after SIGTERM. Its dots keep waking the worker.
    JOB = """read -r status; trap "exit $status" TERM; echo started
        while [ ! -e go ]; do echo . >&2; sleep 0.02; done"""

    def write(self, name, text):
        new = pathlib.Path(self.folder, "new")
        new.write_text(text)
        new.chmod(0o755)
        new.rename(f"{self.folder}/{name}")

    def stop_worker(self, statuses, *options, manager="stopping"):
        self.write("systemctl", f"#!/bin/sh\necho {manager}; touch asked\n")
        self.write("clock", "")
        self.run_headway("pub", "jobs", "t", "--json-lines", stdin="\n".join(statuses))
        # With a free slot, the worker would have a call in progress, which the skip would time out.
        worker = self.spawn(
            *("work", "jobs", "g", "--unit", "--attempts=1", f"--parallel={len(statuses)}"),
            *options,
            *("--", "env", "-u", "LD_PRELOAD", "sh", "-c", self.JOB),
            launcher=[
                f"PATH={self.folder}:{self.env['PATH']}",
                # libfaketime would deadlock in the signal handler, which reads the clock.
                f"LD_PRELOAD={os.environ['HEADWAY_SHIFT_LIBRARY']}",
                f"HEADWAY_SHIFT={self.folder}/clock",
            ],
        )
        worker.wait_lines(len(statuses))
        worker.process.terminate()
        worker.wait_error("waiting for . running job")
        # A dot after that message proves that the worker has set its timers.
        self.wait(lambda: worker.err[-1] == ".")
        self.write("clock", "." * 100)
        self.wait(pathlib.Path(self.folder, "asked").exists)
        return worker

    def test_a_job_that_is_cut_short_is_released_unless_it_fails_permanently(self):
        self.assertEqual(self.stop_worker(["0", "1", "65"]).wait_exit(), 1)
        self.assertEqual(self.counts(), {"waiting": 2, "failed": 1})

    def test_a_longer_stop_timeout_changes_nothing(self):
        self.assertEqual(self.stop_worker(["0", "1", "65"], "--stop-timeout=1h").wait_exit(), 1)
        self.assertEqual(self.counts(), {"waiting": 2, "failed": 1})

    def test_another_stop_lets_the_job_finish(self):
        worker = self.stop_worker(["1"], manager="running")
        self.let_go()
        self.assertEqual((worker.wait_exit(), self.counts()), (0, {"done": 1}))


class Terminal(ProcessCase):
    def run_in_terminal(self, script):
        master, slave = pty.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, slave)
        self.run_headway("pub", "jobs", "t", "1")
        return subprocess.run(
            self.command(
                "work", "jobs", "g", "--attempts=1", "--until-empty", "--", "sh", "-c", script
            ),
            env=self.env,
            stdin=slave,
            stdout=slave,
            stderr=slave,
            start_new_session=True,
            timeout=PATIENCE,
            check=False,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
        ).returncode

    def test_a_question_fails_with_its_cause(self):
        self.assertEqual(self.run_in_terminal("read -r word < /dev/tty"), 1)
        self.assertIn("/dev/tty", self.run_headway("group", "failed", "jobs", "g")[0])

    def test_setting_modes_does_not_stop_the_command(self):
        self.assertEqual(self.run_in_terminal("stty -echo <&1"), 0)
        self.assertEqual(self.counts(), {"done": 1})

    def open_terminal(self, *arguments):
        master, slave = pty.openpty()
        termios.tcsetwinsize(slave, (31, 97))
        process = subprocess.Popen(
            ["env", "--default-signal=HUP", *self.command(*arguments)],
            env=self.env,
            cwd=self.folder,
            stdin=slave,
            stdout=slave,
            stderr=slave,
            start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
        )
        os.close(slave)
        terminal = open(master, "rb", buffering=0)
        for cleanup in process.wait, process.kill, terminal.close:
            self.addCleanup(cleanup)
        return process, terminal

    def read_until(self, terminal, end):
        text = b""
        while not text.endswith(end):
            self.assertTrue(select.select([terminal], [], [], PATIENCE)[0], text)
            text += terminal.read(1)
        return text

    def test_a_job_can_print_after_the_terminal_was_closed(self):
        self.run_headway("pub", "jobs", "t", "1")
        worker, terminal = self.open_terminal(
            "work",
            "jobs",
            "g",
            "--",
            "sh",
            "-ec",
            f"echo started; {UNTIL_GO}; seq 100000; seq 9 >&2",
        )
        self.read_until(terminal, b"started")
        terminal.close()
        self.let_go()
        self.assertEqual((worker.wait(PATIENCE), self.counts()), (0, {"done": 1}))

    def test_the_queued_commands_of_a_handler_can_print_too(self):
        handler, terminal = self.open_terminal(
            "handle",
            "jobs",
            "--timeout=60s",
            "--",
            "sh",
            "-ec",
            f"echo started; {UNTIL_GO}; echo late; echo $HEADWAY_ID >> trace",
        )
        self.read_until(terminal, b"registered")
        self.run_headway("pub", "jobs", "t", "--lines", stdin="a\nb\n")
        self.read_until(terminal, b"started")
        terminal.close()
        self.let_go()
        self.assertEqual(
            (handler.wait(PATIENCE), pathlib.Path(self.folder, "trace").read_text()), (0, "1\n2\n")
        )

    def test_the_output_is_a_terminal_of_the_same_size_and_is_no_result(self):
        self.run_headway("pub", "jobs", "t", "1")
        _, terminal = self.open_terminal(
            "work",
            "jobs",
            "g",
            "--",
            "sh",
            "-c",
            f"stty size <&1; read -r word <&1; seq 9999; ({UNTIL_GO}; echo late) &",
        )
        expected = "31 97\r\n" + "".join(f"{n}\r\n" for n in range(1, 10000))
        self.assertEqual(self.read_until(terminal, b"\n9999\r\n").decode(), expected)
        self.wait(lambda: self.counts() == {"done": 1})
        self.assertNotIn("9998\\n", self.run_headway("jobs", "jobs", "1", "--json")[0])
        self.let_go()
        self.assertEqual(self.read_until(terminal, b"\n"), b"late\r\n")


class Starting(ProcessCase):
    def test_a_script_with_a_bad_first_line_gets_a_hint(self):
        script = pathlib.Path(self.folder, "script")
        script.touch(0o755)
        self.run_headway("pub", "jobs", "t", "1")
        for line in b"#!/bin/sh\r\n", b"#!/no/such/shell\n":
            script.write_bytes(line)
            self.assertIn(
                '"#!" line', self.run_headway("work", "jobs", "g", "--", str(script), status=1)[1]
            )

    def test_a_new_group_says_which_events_are_gone(self):
        def work(group, *options):
            return self.run_headway(
                "work", "small", group, "--until-empty", *options, "--", "true"
            )[1]

        self.run_headway("create", "small", "--ring-size=4")
        self.run_headway("pub", "small", "t", "--lines", stdin="x\n" * 4)
        self.assertNotIn("no longer", work("early"))
        self.run_headway("pub", "small", "t", "--lines", stdin="x\n" * 3)
        self.assertIn("no longer has its events before id 4", work("g"))
        self.assertNotIn(
            "no longer", work("g") + work("now", "--from=now") + work("newest", "--newest-only")
        )

    def test_a_queue_keeps_old_events_for_its_first_group(self):
        self.run_headway("create", "held", "--queue", "--keep-seconds=1")
        self.run_headway("pub", "held", "t", "7")
        self.wait(lambda: self.run_headway("log", "held", "--last=1")[0] == "")
        self.assertEqual(
            self.run_headway("work", "held", "g", "--until-empty", "--", "cat"), ("7\n", "")
        )


class Closing(ProcessCase):
    def test_handle_counts_the_events_that_it_leaves(self):
        self.settings = "drain-window-ms=0\n"
        self.restart_daemon()
        handler = self.handle(f"echo started; {UNTIL_GO}")
        # Some of these wait, and the others do not even fit into the queue.
        self.run_headway("pub", "jobs", "t", "--lines", stdin="x\n" * 99)
        handler.wait_lines(1)
        self.run_headway("close", "jobs")
        # The event session_closed does not count.
        handler.wait_error('99 events were left unhandled; use "headway work"')
        self.let_go()
        self.assertEqual(handler.wait_exit(), 0)

    def test_the_closing_event_alone_is_no_loss(self):
        self.settings = "drain-window-ms=0\n"
        self.restart_daemon()
        handler = self.handle(f"echo started; {UNTIL_GO}")
        handler.wait_lines(1)
        self.run_headway("close", "jobs")
        time.sleep(1.2)
        self.let_go()
        self.assertEqual(handler.wait_exit(), 0)
        self.assertNotIn("unhandled", "".join(handler.err))


class Arguments(ProcessCase):
    def received(self, status=0):
        return self.run_headway(
            "work",
            "jobs",
            "g",
            "--arg",
            "--until-empty",
            "--",
            "sh",
            "-c",
            'cat; printf "%s\\0" "$1"',
            "sh",
            status=status,
        )

    def test_file_names_arrive_unchanged(self):
        names = [
            "\ufeffmark",
            "a b",
            "line\nfeed\n",
            "return\r",
            "-n",
            "$(x) `y` %s \\ '\"",
            "",
            " ",
            "123",
            "ü😀\uffff",
        ]
        items = "".join(name + "\0" for name in names)
        self.assertEqual(
            self.run_headway("pub", "jobs", "f", "--null", stdin=items),
            (f"1-{len(names)} {len(names)}\n", ""),
        )
        self.assertEqual(self.received(), (items, ""))

    def test_a_name_that_is_not_text_is_skipped(self):
        out, err = self.run_headway(
            "pub", "jobs", "f", "--null", stdin=b"a\0caf\xe9\0last", status=1
        )
        self.assertEqual(
            (out, err),
            ("1-2 2\n", "headway: item 2 is not valid UTF-8 and was skipped: caf\\xe9\n"),
        )
        self.assertEqual(self.received()[0], "a\0last\0")

    def test_data_that_cannot_be_an_argument_fails_only_its_job(self):
        longest = "x" * (128 * 1024 - 1)
        self.run_headway(
            "pub",
            "jobs",
            "f",
            "--json-lines",
            stdin=f'"a\\u0000b"\n"{longest}x"\n"{longest}"\n{{"a":1}}\n',
        )
        out, err = self.received(status=1)
        self.assertEqual((out, self.counts()), (longest + '\0{"a":1}\0', {"done": 2, "failed": 2}))
        self.assertEqual(err.count("an argument can have at most 131071 bytes, and no NUL"), 2)

    def test_minus_zero_is_a_number_and_gets_a_hint(self):
        self.assertEqual(
            self.run_headway("pub", "jobs", "f", "-0", stdin="a\0"),
            ("1\n", "headway: -0 is the number zero; use --null for NUL-separated input\n"),
        )


if __name__ == "__main__":
    main()
