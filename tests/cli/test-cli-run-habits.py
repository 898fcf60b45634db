#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway run`: commands that are held back, batches that go on, and what happens to workers and
files meanwhile.
"""

import contextlib
import ctypes
import getpass
import json
import os
import re
import select
import shlex
import shutil
import signal
import struct
import subprocess
import time

from cli_case import PATIENCE, main
from run_case import HOLD, RECORD, RunCase
from support import long, needs


class Holds(RunCase):
    def test_only_a_queue_with_a_delayed_command_resumes_at_login(self):
        self.queue("--queue=late", "--in=1h", *RECORD, "late")
        for name in "cancelled", "started":
            delayed = self.queue(f"--queue={name}", "--in=1h", *HOLD, name)
            self.wait(lambda: self.jobs(name, "--state=retrying"))
            self.headway("cancel" if name == "cancelled" else "retry", name, delayed)
        self.queue("--queue=plain", *HOLD, "plain")
        self.await_starts(2)
        self.kill_workers()
        self.headway("run", "--resume", "--delayed")
        self.assertEqual(list(self.true_workers().values()), ["--queue=late"])
        self.assertEqual(
            [path.parent.name.split("@")[0] for path in self.files("delayed")], ["late"]
        )
        self.let_go()
        self.headway("run", "--delayed", "true", status=2)

    def test_a_command_that_is_held_back_has_its_id_and_takes_no_slot(self):
        late = self.queue("--in=1h", *RECORD, "late")
        self.assertIn("--resume", self.errors)
        follower = self.queue(f"--after={late}", *RECORD, "follower")
        self.headway("run", "--wait", *RECORD, "now")
        self.assertRegex(
            self.headway("jobs", "run").decode(), rf"(?s)waits until.*waits for job {late}"
        )
        self.headway("retry", "run", "--all", status=0)
        self.run_headway("retry", follower, status=1, plain=True)
        self.headway("run", "--wait", "--at=+1s", *RECORD, "soon")
        self.assertEqual(self.starts(), ["now", "soon"])
        self.kill_workers()
        self.restart_daemon(signal.SIGKILL)
        self.headway("retry", late)
        self.headway("wait", late, follower)
        self.assertEqual(self.starts(), ["now", "soon", "late", "follower"])

    def test_a_command_fails_without_running_if_its_predecessor_does(self):
        self.headway("run", "-j3")
        first, cancelled = self.queue(
            "sh", "-c", "until [ -e go ]; do sleep 0.02; done; false"
        ), self.queue("--in=1h", "true")
        followers = [
            self.queue(f"--after={first}", *RECORD, "a"),
            self.queue(f"--after={cancelled}", *RECORD, "b"),
        ]
        followers.append(self.queue(f"--after={followers[0]}", *RECORD, "c"))
        self.let_go()
        self.headway("cancel", cancelled)
        self.headway("wait", *followers, status=1)
        self.assertEqual(
            ([self.job(each)["state"] for each in followers], self.starts()), (["failed"] * 3, [])
        )
        self.assertIn(f"job {first}", self.job(followers[0])["reason"])
        self.headway("run", f"--again={followers[0]}", "--wait", status=1)
        self.assertEqual((self.headway("output", followers[0]), self.starts()), (b"", []))
        self.assertIn("has not started", self.errors)
        for value, status in ("99", 1), ("", 2):
            self.headway("run", f"--after={value}", "true", status=status)
            self.assertIn("--after", self.errors)

    def test_priorities(self):
        first = self.queue(*HOLD, "first")
        self.await_starts(1)
        for options, name in (["--priority=-1"], "low"), ([], "plain"), (["--priority=3"], "high"):
            self.queue(*options, *RECORD, name)
        self.queue("--next", f"--again={first}")
        self.let_go()
        self.headway("wait", "run")
        self.assertEqual(self.starts(), ["first", "first", "high", "plain", "low"])
        self.headway("run", "--priority=10", "true", status=2)

    def test_at_a_limit_of_one_a_command_keeps_its_place_between_attempts(self):
        self.queue("--attempts=2", "sh", "-c", "echo try >> starts; [ $(wc -l < starts) = 2 ]")
        self.headway("run", "--wait", *RECORD, "next")
        self.assertEqual(self.starts(), ["try", "try", "next"])

    def test_a_lone_number_is_a_job_of_the_default_queue(self):
        for word in "one", "two":
            self.headway("run", "--wait", "--stdin", "cat", stdin=word.encode())
        self.assertEqual(
            [
                self.headway("output"),
                self.headway("output", "1"),
                self.headway("run", "--again=1", "--wait"),
            ],
            [b"two", b"one", b"one"],
        )
        self.assertEqual([job["id"] for job in self.jobs("2")], [2])
        self.headway("create", "2", "--queue")
        self.assertEqual(self.jobs("2"), [])
        self.headway("rm", "1", status=2)
        self.assertIn("cancel", self.errors)


class Batches(RunCase):
    def test_an_interrupted_batch_goes_on(self):
        script = (
            'echo "$0" >> starts; [ "$0" = 1 ] || until [ -e go ]; do sleep 0.02; done; echo "$0"'
        )
        terminal = self.terminal(
            f"(seq 4; sleep 100) | headway run --each -k -j1 sh -c {shlex.quote(script)}"
        )
        self.await_starts(2)
        terminal.press_ctrl_c()
        terminal.read_until("--continue=")
        terminal.process.wait(PATIENCE)
        with contextlib.suppress(AssertionError):
            terminal.read_until("the end")
        self.assertIn(b"the input after item 4", terminal.screen)
        self.let_go()
        self.assertEqual(
            self.headway(
                *re.search(r"headway (run --continue=\S+)", terminal.screen.decode())[1].split(),
                status=1,
            ),
            b"2\n3\n4\n",
        )
        self.assertIn("the input after item 4", self.errors)
        self.assertEqual(self.starts(), list("12234"))

    def test_ctrl_c_leaves_the_output_in_order(self):
        batch = self.start(
            "run",
            "--each",
            "-k",
            "-j2",
            "sh",
            "-c",
            '[ "$0" != 2 -o -e go ] || sleep 100; echo "$0" | tee -a starts',
        )
        batch.process.stdin.write("1\n2\n3\n4\n")
        batch.process.stdin.close()
        self.wait(lambda: len(self.starts()) == 3 and len(self.jobs("batch")) == 1)
        batch.process.terminate()
        self.assertEqual((batch.wait_exit(), batch.out), (1, ["1"]))
        self.let_go()
        self.assertEqual(
            self.headway(
                *re.search(r"headway (run --continue=\S+)", "\n".join(batch.err))[1].split()
            ),
            b"2\n3\n4\n",
        )

    def test_a_halted_batch_goes_on_with_the_failed_item(self):
        self.headway(
            "run",
            "--each",
            "--halt",
            "-j1",
            "sh",
            "-c",
            'echo "$0$HEADWAY_SLOT${#}" >> starts; [ "$0" != b -o -e go ]',
            stdin=b"a\nb\nc\n",
            status=1,
        )
        self.let_go()
        topic = re.search(r"headway run --continue=(\S+)", self.errors)[1]
        self.headway("run", f"--continue={topic}")
        self.headway("wait", "batch", f"--topic={topic}")
        self.assertEqual((self.starts(), self.jobs("batch")), (["a10", "b10", "b10", "c10"], []))

    def test_the_suggested_wait_covers_just_its_batch_and_notices_a_cut(self):
        self.headway("run", "--each", "--detach", "-j9", *HOLD, stdin=b"other\n")
        terminal = self.terminal("seq 2 | headway run --each --detach true; echo the end")
        terminal.read_until("the end")
        self.headway(*re.search(r"run: headway (wait .*)", terminal.screen.decode())[1].split())
        cut = self.start("run", "--each", "--detach", *RECORD)
        print("last", file=cut.process.stdin, flush=True)
        self.wait(lambda: "last" in self.starts())
        cut.process.kill()
        cut.process.wait()
        self.let_go()
        self.headway("wait", "batch", status=1)
        self.assertEqual(
            [job["reason"] for job in self.jobs("batch")],
            ["the input of the batch was cut off after item 1"],
        )

    def test_the_bar_shows_the_time_left(self):
        terminal = self.terminal("printf '0\\n100\\n' | headway run --each -j1 sleep")
        terminal.read_until(" left")
        self.assertRegex(terminal.screen, rb"1 done, 0 failed, 2 total, \d\S* left")

    def test_lists_of_other_systems(self):
        self.headway("run", "--each", "echo", stdin="a\nb\n".encode("utf-16"), status=1)
        self.assertIn("UTF-16", self.errors)
        self.headway("run", "--each", "echo", stdin=b"a\rb\r\n  \n")
        self.assertRegex(self.errors, r"(?s)line 1 has a CR.*line 2 has only white space")
        self.assertEqual(
            self.headway(
                "run", "--each", "-k", "echo", stdin="\ufeffa\n\ufeffb\n".encode()
            ).decode(),
            "a\n\ufeffb\n",
        )


class Accidents(RunCase):
    def test_an_idle_worker_stops_listing_its_folder(self):
        waiting = self.start(
            "run", "--wait", "sh", "-c", '"$@"; echo end; exit 7', "sh", *HOLD, "a"
        )
        self.await_starts(1)
        (folder,) = self.files("run@*")
        libc, in_access, in_isdir = ctypes.CDLL(None), 1, 1 << 30
        watch = libc.inotify_init1(os.O_CLOEXEC)
        self.addCleanup(os.close, watch)
        self.assertGreater(libc.inotify_add_watch(watch, bytes(folder), in_access), 0)
        os.utime(folder, (time.time() - 60,) * 2)

        def is_listed():
            time.sleep(1.2)
            events = os.read(watch, 1 << 16) if select.select([watch], [], [], 0)[0] else b""
            return struct.pack("iIII", 1, in_access | in_isdir, 0, 0) in events

        self.wait(lambda: not is_listed())
        self.let_go()
        self.assertEqual((waiting.wait_exit(), waiting.wait_lines(1)), (7, ["end"]))

    def test_a_queue_without_room_names_the_way_to_remove_another(self):
        self.settings = "store-max-bytes=67108864\n"
        self.restart_daemon()
        self.headway("run", "--queue=first", "--wait", "true")
        self.headway("run", "--queue=second", "true", status=1)
        self.assertRegex(self.errors, 'QuotaExceeded.*"headway close QUEUE"')
        self.headway("close", "first")
        self.headway("run", "--queue=second", "--wait", "true")

    def test_a_killed_worker_is_replaced_without_a_further_command(self):
        self.queue(*HOLD, "first")
        self.queue(*RECORD, "second")
        self.await_starts(1)
        self.signal_workers(signal.SIGKILL)
        self.assertEqual(self.await_starts(2), ["first", "second"])

    def test_a_cancel_does_not_wait_for_the_next_heartbeat(self):
        number = self.queue(*HOLD, "a")
        self.await_starts(1)
        (worker,) = self.true_workers()
        bell = os.open(self.files("worker.bell")[0], os.O_RDONLY | os.O_NONBLOCK)
        self.addCleanup(os.close, bell)
        os.kill(worker, signal.SIGSTOP)
        self.headway("cancel", number)
        self.assertEqual(select.select([bell], [], [], 0)[0], [bell])
        os.kill(worker, signal.SIGCONT)
        self.wait(lambda: self.job(number)["state"] == "cancelled")

    def test_each_command_that_waits_or_resumes_makes_sure_of_a_worker(self):
        for count, command in enumerate(
            [("wait", "run"), ("output", "--follow"), ("group", "resume", "run")], 1
        ):
            self.headway("run", "-j1")
            self.headway("group", "pause", "run")
            self.queue(*RECORD, "a")
            self.kill_workers()
            self.call(
                "PUT",
                "/bus/run/groups/headway-run",
                json.dumps({"paused": command[0] == "group"}).encode(),
            )
            self.headway(*command)
            self.await_starts(count)

    def test_deleted_files_block_nothing_and_lost_output_is_reported(self):
        self.headway("run", "--wait", "seq", "1000")
        os.truncate(self.files("0.1")[0], 0)
        self.headway("output", "1", status=1)
        self.assertIn("is lost", self.errors)
        shutil.rmtree(f"{self.folder}/headway")
        self.assertEqual(self.headway("run", "--wait", "echo", "fine"), b"fine\n")

    def test_following_the_output_never_cancels(self):
        number = self.queue(
            "sh", "-c", "echo begun; until [ -e go ]; do sleep 0.02; done; echo end"
        )
        terminal = self.terminal(f"headway output {number} --follow")
        terminal.read_until("begun")
        terminal.press_ctrl_c()
        terminal.process.wait(PATIENCE)
        self.let_go()
        self.headway("wait", number)

    def test_run_fails_if_no_worker_can_start(self):
        self.headway("run", "--wait", "true")
        self.wait(lambda: not self.workers())
        (lock,) = self.files("worker.lock")
        lock.unlink()
        lock.mkdir()
        self.headway("run", "true", status=1)
        self.assertIn("no worker can be started", self.errors)

    def test_a_remote_login_without_linger_gets_a_warning(self):
        os.makedirs("runtime/systemd/private")
        self.headway(
            "run",
            "true",
            env={
                **self.env,
                "XDG_RUNTIME_DIR": f"{self.home}/runtime",
                "SSH_CONNECTION": "::1 1 ::1 22",
            },
        )
        self.assertEqual(
            "loginctl enable-linger" in self.errors,
            not os.path.exists(f"/var/lib/systemd/linger/{getpass.getuser()}"),
        )

    def test_a_wrong_clock_does_not_put_off_housekeeping(self):
        self.headway("run", "--wait", "true")
        self.wait(lambda: not self.workers())
        for path in self.files():
            os.utime(path, (time.time() + 86400 * (100 if path.name == "version" else -8),) * 2)
        self.headway("run", "--wait", "true")
        self.wait(lambda: len(self.files("command")) == 1)

    def test_a_new_queue_does_not_put_off_housekeeping(self):
        self.headway("run", "--wait", "true")
        self.wait(lambda: not self.workers())
        for path in self.files():
            os.utime(path, (time.time() - 86400 * 8,) * 2)
        self.headway("run", "--queue=new", "--wait", "true")
        self.wait(lambda: len(self.files("command")) == 1)

    def unshare(self, script, **variables):
        return subprocess.run(
            ["unshare", "--map-current-user", "--keep-caps", "--mount", "sh", "-ec", script],
            capture_output=True,
            env={**self.env, **variables},
            text=True,
            timeout=PATIENCE,
            check=False,
        )

    @needs("user namespace")
    def test_output_leaves_room_on_the_disk(self):
        os.mkdir("small")
        done = self.unshare(
            """mount -t tmpfs -o size=8m none "$XDG_STATE_HOME"
                               headway run --wait --attempts=2 yes > /dev/null || echo $?
                               [ $(stat -f -c %a "$XDG_STATE_HOME") -ge 102 ]
                               headway run -- touch later
                               headway wait 2 --timeout=2 || echo $?
                               headway jobs run | grep -o 'disk is almost full' | uniq
                               cat /dev/zero > "$XDG_STATE_HOME/rest" || ls
                               headway run true 2>&1 | grep -o 'No space left'
                               headway output run --remove
                               headway wait 2; ls later""",
            XDG_STATE_HOME=f"{self.home}/small",
        )
        self.assertEqual(
            done.stdout, "1\n2\n4\ndisk is almost full\nsmall\nNo space left\nlater\n", done.stderr
        )
        self.assertRegex(done.stderr, r"(?s)job 1: .*disk.*no command starts")

    @needs("user namespace")
    def test_another_folder_of_the_same_name_is_refused(self):
        os.mkdir("shared")
        self.queue("-j2", *HOLD, "outside")
        self.await_starts(1)
        done = self.unshare(
            "headway run --wait echo same; mount -t tmpfs none shared; cd shared; headway run touch wrong"
        )
        self.assertEqual((done.stdout, done.returncode, os.listdir("shared")), ("same\n", 1, []))
        self.assertIn("another mount namespace", done.stderr)


@long
class Long(RunCase):
    def test_a_command_that_has_exited_keeps_its_status_while_its_output_is_awaited(self):
        number = self.queue("sh", "-c", "sleep 3 & echo $$ >> starts")
        (pid,) = self.await_starts(1)
        self.wait(lambda: not os.path.exists(f"/proc/{pid}"))
        self.signal_workers(signal.SIGTERM)
        self.headway("wait", number)

    def test_a_paused_queue_starts_no_further_attempt(self):
        self.queue("--attempts=2", "sh", "-c", "headway group pause run; echo try >> starts; false")
        self.await_starts(1)
        time.sleep(2)
        self.assertEqual(self.starts(), ["try"])
        self.headway("group", "resume", "run")
        self.await_starts(2)

    def test_a_halting_batch_that_is_due_later_runs_in_order_despite_a_cut(self):
        batch = self.start("run", "--each", "--halt", "--in=3s", "-j1", *RECORD)
        print(*range(200), sep="\n", file=batch.process.stdin, flush=True)
        self.wait(lambda: b"batch" in self.headway("buses") and len(self.jobs("batch")) == 200)
        batch.process.kill()
        self.assertEqual(self.await_starts(200), list(map(str, range(200))))

    def test_a_signal_that_cuts_the_output_short_is_an_error(self):
        with subprocess.Popen(
            self.command("run", "--wait", "seq", "300000"),
            env=self.env,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        ) as waiter:
            waiter.stdout.read(1)
            self.headway("wait", "1")
            waiter.terminate()
            self.assertEqual(waiter.wait(PATIENCE), 1)
            self.assertIn(b"not printed to its end", waiter.stderr.read())

    def test_long_chains_of_commands(self):
        for first, status in ("true", 0), ("false", 1):
            head = last = self.queue("--in=1h", first)
            for _ in range(300):
                last = self.queue(f"--after={last}", "true")
            self.headway("retry", head)
            self.headway("wait", last, status=status)

    def test_a_command_ends_while_old_records_are_being_removed(self):
        self.headway("run", "--wait", "true")
        self.wait(lambda: not self.workers())
        record = self.files("command")[0].parent
        for number in range(3000):
            shutil.copytree(record, record.with_name(f"{number:0{len(record.name)}x}"))
        for path in self.files():
            os.utime(path, (time.time() - 8 * 86400,) * 2)
        self.headway("run", "--wait", "true")
        self.assertGreater(len(os.listdir(record.parent)), 100)
        while (count := len(os.listdir(record.parent))) > 100:
            self.wait(lambda: len(os.listdir(record.parent)) <= max(count - 100, 100))
        self.wait(lambda: not self.workers())
        self.assertEqual(len(self.files("command")), 1)

    def test_thousands_of_held_jobs_hold_up_nothing(self):
        self.headway("run", "--each", "--detach", "--in=1h", "true", stdin=b"a\n" * 5000)
        self.headway("run", "--each", *RECORD, stdin=b"now\n")
        self.headway("cancel", "batch", "--all")
        self.wait(lambda: not self.workers())
        self.assertEqual(self.starts(), ["now"])


if __name__ == "__main__":
    main()
