#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway run` and `headway output`: what docs/commands.md and headway-run(1) promise."""

import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import shlex
import signal
import struct
import subprocess
import time
import zlib

from cli_case import HEADWAY, PATIENCE, main
from run_case import HOLD, RECORD, RunCase
from support import IS_LONG, IS_SHORT, SEED, long, needs
from timing import SOAK

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
ODD_NAMES = [
    b"a b",
    b"it's",
    b'"q"',
    b"$(touch owned)",
    b"{}",
    b"{.}",
    b"new\nline",
    b"-n",
    b"caf\xe9",
    b"\x1b[31m",
    b" ",
]


def write_png(path, shade=0):
    def chunk(kind, data):
        return (
            struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
        )

    pixels = (b"\0" + bytes([shade % 256]) * 16) * 16
    path.write_bytes(
        b"\x89PNG\r\n\x1a\n"
        + chunk(b"IHDR", struct.pack(">IIBBBBB", 16, 16, 8, 0, 0, 0, 0))
        + chunk(b"IDAT", zlib.compress(pixels))
        + chunk(b"IEND", b"")
    )


class Command(RunCase):
    @needs("cwebp")
    def test_the_examples_of_the_manual(self):
        (self.home / "photos").mkdir()
        write_png(self.home / "photos/cat.png")
        script = "".join(
            re.findall(r"(?ms)^```sh\n(.*?)^```$", (ROOT / "docs/commands.md").read_text())
        )
        done = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", script],
            env=self.env,
            capture_output=True,
            timeout=PATIENCE,
            check=False,
        )
        self.assertEqual(
            (done.returncode, done.stderr, done.stdout.count(b"photos/cat.png\n")), (0, b"", 2)
        )
        self.assertEqual(sorted(os.listdir("photos")), ["cat.png", "cat.png.sum", "cat.webp"])
        self.wait(lambda: not self.workers())

    def test_a_command_has_the_folder_the_environment_and_the_umask_of_its_caller(self):
        self.queue(*HOLD, "first")
        folder = b"$(x) caf\xe9\n{}"
        os.mkdir(folder)
        environment = {
            **{os.fsencode(k): os.fsencode(v) for k, v in self.env.items()},
            b"ODD": b"\xff\n",
        }
        # Of the ignored signals, only the standard ones count: the posix_spawn() of make leaves
        # those of glibc ignored.
        script = (
            'pwd -P; printf "%s|" "$ODD" "$@"; umask; cat; tty; ls /proc/$$/fd; '
            'echo $((0x$(sed -n "s/^SigIgn:.//p" /proc/self/status) & 0x7fffffff)); echo error >&2'
        )
        number = self.queue(
            "sh", "-c", script, "sh", *ODD_NAMES, "", cwd=folder, env=environment, umask=0o027
        )
        variables = self.queue("env", "-0", env=environment)
        self.let_go()
        self.assertEqual(
            self.headway("output", "run", number, "--follow"),
            os.path.realpath(folder)
            + b"\n"
            + b"|".join([b"\xff\n", *ODD_NAMES, b""])
            + b"|0027\nnot a tty\n0\n1\n2\n0\n",
        )
        self.assertEqual(self.errors, "error\n")
        self.assertEqual(
            dict(
                pair.split(b"=", 1)
                for pair in self.headway("output", "run", variables, "-f").split(b"\0")[:-1]
            ),
            environment,
        )
        self.assertEqual(
            self.headway("run", f"--again={number}", "--wait"),
            self.headway("output", "run", number),
        )
        self.assertEqual({path.stat().st_mode & 0o777 for path in self.files()}, {0o600, 0o700})
        self.assertEqual(os.listdir(f"{self.folder}/headway"), ["run"])

    def test_a_failed_job_that_is_repeated_fails_no_later_wait(self):
        flag = f"{self.folder}/flag"
        self.headway("run", "--wait", "--", "test", "-e", flag, status=1)
        self.headway("wait", "run", status=1)
        pathlib.Path(flag).touch()
        self.headway("run", "--again=1", "--wait")
        self.headway("wait", "run")

    def test_what_cannot_work_is_refused_and_creates_nothing(self):
        for arguments, cause in (
            (["nosuchprogram"], "not found"),
            (["ls | wc"], r"sh -c 'ls \| wc'"),
            (["cd a/b && make"], "sh -c"),
            ([], "COMMAND is missing"),
            (["--each"], "COMMAND is missing"),
            (["--null", "true"], "require --each"),
            (["--cron", "0 9 * * *", "true"], 'recipe "A job at 9:00 on weekdays"'),
            (["--every=1h", "true"], "headway pub --every"),
            (["-j0", "true"], "1 to 256"),
            (["--again=1", "true"], "only one of"),
            (["--queue=a/b", "true"], "not a valid name"),
            (["--each", "sh", "-c", "echo {}"], 'sh -c .… "\\$1". sh {}'),
            (["--each", "bash", "--noprofile", "-c", "{}"], "placeholder"),
            (["--each", "nice", "/bin/bash", "-euo", "pipefail", "-c", "a {.}"], "placeholder"),
            (["--system", "true"], "your own headwayd"),
            ([f"--http={self.tcp_url}", "true"], "your own headwayd"),
        ):
            self.assertRegex(self.run_headway("run", *arguments, status=2, plain=True)[1], cause)
        self.assertEqual(json.loads(self.headway("buses", "--json")), [])

    def test_a_bus_of_somebody_else_is_left_alone(self):
        self.headway("group", "create", "run", "headway-run")
        before = self.headway("info", "run", "--json")
        self.headway("run", "true", status=1)
        self.assertIn('not created by "headway run"', self.errors)
        self.assertEqual(self.headway("info", "run", "--json"), before)
        self.headway("close", "run")
        self.headway("run", "--wait", "true")
        self.assertEqual(json.loads(self.headway("info", "run", "--json"))["keepBytes"], 32 << 20)

    def test_a_restored_queue_lists_its_jobs_and_leaves_the_files_to_the_original(self):
        self.headway("run", "--wait", "echo", "kept")
        self.headway("backup", "copy.db")
        self.kill_workers()
        self.stop_daemon()
        os.rename(f"{self.folder}/state", "original")
        os.mkdir(f"{self.folder}/state", 0o700)
        os.rename("copy.db", f"{self.folder}/state/headway.db")
        self.start_daemon()
        for new_jobs in 0, 1:
            for options in [], ["-n3"]:
                lines = self.headway("jobs", "run", "--all", "--json", *options).splitlines()
                self.assertEqual(
                    [json.loads(line)["state"] for line in lines], ["done"] * (1 + new_jobs)
                )
            self.headway("run", "--wait", "true")
        self.headway("close", "run")
        self.assertEqual(len(self.files("run@*")), 1)

    def test_the_status_of_wait_and_the_reasons(self):
        os.mkdir("gone")
        self.queue(*HOLD, "first")
        number = self.queue("true", cwd="gone")
        os.rmdir("gone")
        self.let_go()
        for command, status in (
            (["true"], 0),
            (["sh", "-c", "exit 65"], 65),
            (["sh", "-c", "kill -USR1 $$"], 138),
            (["./no"], 127),
            (["/"], 126),
        ):
            self.headway("run", "--wait", *command, status=status)
        self.assertEqual(
            [job["reason"] for job in self.jobs("run")],
            [
                "the command cannot start in its folder: No such file or directory",
                "the command exited with status 65",
                "the command was killed by signal 10",
                "the command cannot start: No such file or directory",
                "the command cannot start: Permission denied",
            ],
        )
        self.headway("output", "run", number)
        self.assertIn("/gone: No such file", self.errors)
        self.assertRegex(
            self.headway("jobs", "run", number).decode(),
            f"folder .*/gone\noutput +headway output run {number}\n",
        )

    def test_order_and_a_limit_that_changes_and_is_remembered(self):
        for number in range(6):
            self.queue(*HOLD, str(number))
        self.await_starts(1)
        time.sleep(0.3)
        self.assertEqual(self.starts(), ["0"])
        self.headway("run", "-j2")
        self.await_starts(2)
        time.sleep(0.3)
        self.assertEqual(self.starts(), ["0", "1"])
        self.headway("run", "--parallel", "1")
        self.let_go()
        self.headway("wait", "run")
        self.assertEqual(self.starts(), list("012345"))
        self.headway("run", "-j", "3", "--wait", "true")
        self.headway("run", "--wait", "true")
        self.assertEqual(
            json.loads(self.headway("group", "list", "run", "--json"))[0]["maxRunning"], 3
        )

    def test_a_failure_is_repeated_only_on_request(self):
        command = "sh", "-c", 'echo "$0" >> starts; wc -l < starts; false'
        self.headway("run", "--wait", *command, "a", status=1)
        for count, retry in (
            (2, ("retry", "run", "1")),
            (3, ("group", "retry", "run", "headway-run")),
            (4, ("retry", "run", "--all")),
        ):
            self.headway(*retry)
            self.assertEqual(self.headway("output", "run", "1", "--follow"), b"%d\n" % count)
            self.wait(lambda: count == 2 or not self.workers())
        self.headway("run", "--wait", "--attempts=2", *command, "b", status=1)
        self.headway("run", "--wait", *command, "c", status=1)
        self.assertEqual(self.starts(), list("aaaabbc"))

    def test_a_retry_of_the_page_waits_until_it_is_resumed(self):
        self.headway("run", "--queue=q", "--wait", "sh", "-c", "echo a >> starts; false", status=1)
        self.wait(lambda: not self.workers())
        self.call("POST", "/bus/q/jobs/retry", b'{"ids":[1]}')
        self.wait(lambda: b"headway run --resume" in self.headway("jobs"))
        self.headway("run", "--resume")
        self.assertEqual(self.await_starts(2), ["a", "a"])

    def test_cancelling_ends_all_processes_and_keeps_the_output(self):
        number = self.queue(
            "sh", "-c", "echo begun; timeout 100 sleep 100 & echo $! >> starts; wait"
        )
        waiting = self.queue(*RECORD, "never")
        (pid,) = self.await_starts(1)
        self.wait(lambda: self.headway("output", "run", number) == b"begun\n")
        self.headway("cancel", "run", number, waiting)
        self.assertEqual(
            [self.headway("output", "run", each, "-f") for each in (number, waiting)],
            [b"begun\n", b""],
        )
        self.assertEqual((self.job(number)["state"], self.starts()), ("cancelled", [pid]))
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            self.assertIn(") Z", pathlib.Path(f"/proc/{pid}/stat").read_text())

    def test_a_job_cannot_wait_for_its_own_queue(self):
        self.headway("run", "--wait", "sh", "-c", "headway run --wait true", status=2)
        self.assertIn("--queue", self.errors)
        self.headway(
            "run", "--wait", "sh", "-c", "headway run true && headway run --wait --queue=ru true"
        )

    def test_on_a_terminal(self):
        terminal = self.terminal(f"headway run {shlex.join(HOLD)} a; sleep 100")
        terminal.read_until("headway output run 1 --follow")
        terminal.close()
        waiter = self.terminal("headway run --queue=q --wait sh -c 'echo begun; sleep 100'")
        waiter.read_until("begun")
        waiter.press_ctrl_c()
        self.assertEqual(
            (waiter.process.wait(PATIENCE), self.job("1", "q")["state"]),
            (-signal.SIGINT, "cancelled"),
        )
        self.let_go()
        self.headway("wait", "run", "1")

    def test_jobs_of_all_queues(self):
        self.headway("pub", "plain", "t", "1")
        self.headway("pub", "grouped", "t", "1")
        self.headway("group", "create", "grouped", "g")
        self.headway("create", "ungrouped", "--queue")
        self.headway("pub", "ungrouped", "t", "--lines", stdin=b"x\n" * 500)
        self.headway("run", "--wait", "false", b"\x1b[31m\xe9", status=1)
        self.assertEqual({job["bus"] for job in self.jobs()}, {"grouped", "ungrouped", "run"})
        self.assertEqual([job["bus"] for job in self.jobs("--group=g")], ["grouped"])
        table = self.headway("jobs").decode()
        self.assertRegex(table, r"(?m)^run +1 +headway-run +failed .*false '.+u001b")
        self.assertNotIn("\x1b", table)
        token = self.headway("token", "create", "w", "work", "grouped").decode().strip()
        self.assertEqual(
            self.headway(
                f"--http={self.tcp_url}", "jobs", "--json", env={**self.env, "HEADWAY_TOKEN": token}
            ).count(b"\n"),
            1,
        )


class CommandOverHttp(RunCase):
    http = True
    test_order = Command.test_order_and_a_limit_that_changes_and_is_remembered
    test_retries = Command.test_a_failure_is_repeated_only_on_request


class Files(RunCase):
    @long(also_small=True)
    def test_binary_and_large_output(self):
        data = random.Random(1).randbytes(300000)
        (self.home / "data").write_bytes(data)
        self.assertEqual(self.headway("run", "--wait", "cat", "data"), data)
        size = 1 << (30 if IS_LONG else 25)
        number = self.queue("head", "-c", str(size), "/dev/zero")
        self.assertEqual(
            int(
                subprocess.check_output(
                    f"headway output run {number} -f | wc -c", shell=True, env=self.env
                )
            ),
            size,
        )

    def test_old_files_and_their_dead_letters_are_removed(self):
        self.headway("run", "--wait", "sh", "-c", "echo a; false", status=1)
        self.headway("run", "--wait", "--queue=closed", "true")
        self.headway("run", "--wait", "--queue=removed", "true")
        self.headway("close", "removed")
        self.call("DELETE", "/bus/closed")
        self.assertEqual((len(self.files("closed@*")), self.files("removed@*")), (1, []))
        self.headway("group", "pause", "run")
        self.queue(*RECORD, "old")
        self.kill_workers()
        for days, ids in (6, [1, 2]), (8, [2]):
            for path in self.files():
                os.utime(path, (time.time() - days * 86400,) * 2)
            self.headway("run", "--queue=other", "--wait", "true")
            self.wait(lambda: not self.workers())
            self.assertEqual([job["id"] for job in self.jobs("run")], ids)
        self.assertEqual((len(self.files("command")), self.files("closed@*")), (2, []))
        self.headway("output", "run", "1", status=1)
        self.headway("group", "resume", "run")
        self.headway("run", "--resume")
        self.assertEqual(self.await_starts(1), ["old"])

    def test_files_of_a_newer_version_are_not_touched(self):
        self.headway("run", "--wait", "true")
        self.files("version")[0].write_text("2\n")
        self.headway("run", "true", status=1)
        self.assertIn("newer version", self.errors)

    def test_a_queue_outlives_a_new_epoch_and_a_deleted_group(self):
        self.headway("run", "--wait", "sh", "-c", "echo a | tee -a starts; false", status=1)
        self.wait(lambda: not self.workers())
        self.headway("group", "delete", "run", "headway-run")
        self.headway("run", "--wait", *RECORD, "b")
        self.wait(lambda: not self.workers())
        epoch = json.loads(self.headway("info", "run", "--json"))["epoch"]
        self.stop_daemon()
        subprocess.run(
            "cp -r state copy && rm -r state && mv copy state",
            shell=True,
            cwd=self.folder,
            check=True,
        )
        self.start_daemon()
        self.assertNotEqual(json.loads(self.headway("info", "run", "--json"))["epoch"], epoch)
        self.assertEqual(self.headway("output", "run", "1"), b"a\n")
        self.headway("run", "--wait", *RECORD, "c")
        self.assertEqual(self.starts(), ["a", "b", "c"])
        self.wait(lambda: not self.workers())
        self.call("DELETE", "/bus/run")
        time.sleep(1)
        self.headway("pub", "run", "t", "1")
        self.headway("group", "create", "run", "headway-run")
        self.headway("run", "true", status=1)

    def test_a_job_that_another_worker_has_taken_is_no_success(self):
        self.queue(*HOLD, "first")
        self.await_starts(1)
        self.start("work", "run", "headway-run", "--", "true")
        self.wait(
            lambda: json.loads(self.headway("group", "list", "run", "--json"))[0]["workers"] == 2
        )
        (worker,) = self.true_workers()
        self.headway("group", "set", "run", "headway-run", "--max-running=9")
        os.kill(worker, signal.SIGSTOP)
        self.assertEqual(
            self.headway("run", "--each", "--queue=run", *RECORD, stdin=b"a\nb\n", status=1), b""
        )
        self.assertIn("0 done", self.errors)

    def test_no_event_of_a_token_runs_anything(self):
        self.env["SECRET"] = "sesame"
        self.headway(
            "run", "--wait", "sh", "-c", 'echo done >> starts; echo "$SECRET"; false', status=1
        )
        self.headway("group", "pause", "run")
        cancelled, waiting = self.queue(*RECORD, "cancelled"), self.queue(*RECORD, "waiting")
        self.headway("cancel", "run", cancelled)
        token = (
            self.headway("token", "create", "app", "publish,subscribe,work,track", "run")
            .decode()
            .strip()
        )

        def as_token(*arguments, **options):
            return self.headway(
                f"--http={self.tcp_url}",
                *arguments,
                env={**self.env, "HEADWAY_TOKEN": token},
                **options,
            )

        real = [
            {key: event[key] for key in ("topic", "data", "_meta")}
            for event in map(json.loads, as_token("log", "run", "--json").splitlines())
        ]
        meta = real[2]["_meta"]
        forged = [
            *real,
            *({**event, "topic": "first"} for event in real),
            {**real[2], "data": "touch owned"},
            *(
                {**real[2], "_meta": {**meta, **change}}
                for change in (
                    {"row": 1},
                    {"row": 1 << 59},
                    {"entry": f"./{meta['entry']}"},
                    {"record": f"./{meta['entry']}"},
                    {"entry": 1},
                    {"record": 1},
                )
            ),
            {"topic": "command", "data": ["touch", "owned"]},
        ]
        as_token("pub", "run", "--ndjson", stdin="\n".join(map(json.dumps, forged)).encode())
        as_token("retry", "run", "1", status=1)
        self.headway("group", "resume", "run")
        self.headway("output", "run", waiting, "--follow")
        self.wait(lambda: not self.workers())
        self.assertEqual((self.starts(), os.listdir()), (["done", "waiting"], ["starts"]))
        self.assertEqual(
            sum("nothing was run" in job["reason"] for job in self.jobs("run")), len(forged)
        )
        for path in pathlib.Path(self.folder, "state").glob("headway.db*"):
            self.assertNotIn(b"sesame", path.read_bytes())
        seen = as_token("log", "run", "--json") + as_token(
            "jobs", "run", "--json", "--state=done,failed,cancelled"
        )
        self.assertNotRegex(seen.decode(), f"sesame|{self.folder}")


class Batch(RunCase):
    def lines(self, *arguments, **options):
        return self.headway("run", "--each", "-j1", *arguments, **options).splitlines()

    def test_items_and_placeholders(self):
        self.assertEqual(
            self.lines("echo", stdin=b"\xef\xbb\xbfa\r\n\r\n\n \nb"), [b"a", b" ", b"b"]
        )
        self.assertEqual(
            self.lines(
                "echo", "{.}|{/}|{//}|{/.}", "{x}{}", stdin=b"d.x/a.b.c\n.rc\n/a.b/\n{/}.{}\n"
            ),
            [
                b"d.x/a.b|a.b.c|d.x|a.b {x}d.x/a.b.c",
                b".rc|.rc|.|.rc {x}.rc",
                b"/a|a.b|/|a {x}/a.b/",
                b"{/}|}.{}|{|} {x}{/}.{}",
            ],
        )
        names = [*ODD_NAMES, b"cr\r", b"x" * (128 * 1024 - 1)]
        self.assertEqual(
            self.headway(
                "run", "--each", "--null", "printf", "%s\\0", stdin=b"\0".join(names)
            ).split(b"\0")[:-1],
            names,
        )
        self.assertEqual(self.lines("{}", "a", stdin=b"echo\n"), [b"a"])
        self.assertEqual((os.listdir(), self.files("command")), ([], []))

    def test_success_needs_every_item(self):
        for items, cause, printed in (
            (b"\n", "no items", []),
            (b"a\nb\0c\nd\n", "a NUL byte.*--null", []),
            (b"a\n" + b"b" * 1024 + b"\0c\nd\n", "item 2 .*--null", [b"a"]),
            (b"a\n" + b"x" * 200000, "131071", [b"a"]),
        ):
            self.assertEqual(self.lines("echo", stdin=items, status=1), printed)
            self.assertRegex(self.errors, cause)
        self.lines("false", stdin=b"\x1b[31m\xe9\n" * 12, status=1)
        self.assertEqual(
            (
                self.errors.count("\\u001b[31m\\xe9: the command exited"),
                "and 2 more" in self.errors,
            ),
            (10, True),
        )
        self.assertRegex(self.lines("--detach", "false", stdin=b"a\nb\n")[0], rb"^\d+-\d+ 2$")

    def test_output_is_whole_and_jobs_start_while_input_is_read(self):
        batch = self.start(
            "run",
            "--each",
            "-j4",
            "sh",
            "-c",
            'for n in 1 2 3; do echo "$0"; echo "$0" >&2; sleep 0.02; done',
        )
        print("first", file=batch.process.stdin, flush=True)
        batch.wait_lines(3)
        batch.process.stdin.write("".join(f"{n}\n" for n in range(12)))
        batch.process.stdin.close()
        self.assertEqual(batch.wait_exit(), 0)
        self.assertEqual(
            (batch.out, batch.err, len(set(batch.out))),
            ([line for line in batch.out[::3] for _ in range(3)], batch.out, 13),
        )

    @needs("cwebp")
    def test_images_of_which_five_are_corrupt(self):
        corrupt = {f"{n} x.png" for n in (0, 7, 150, 151, 299)}
        for number in range(300):
            write_png(self.home / f"{number} x.png", number)
        for name in corrupt:
            (self.home / name).write_text("not an image")
        done = subprocess.run(
            "find . -name '*.png' | headway run --each -- cwebp {} -o {.}.webp",
            shell=True,
            env=self.env,
            capture_output=True,
            text=True,
            timeout=3 * PATIENCE,
            check=False,
        )
        self.assertEqual(
            (
                done.returncode,
                set(re.findall(r"job \d+, \./(.*): the command exited", done.stderr)),
            ),
            (1, corrupt),
        )
        self.assertEqual(
            json.loads(self.headway("group", "list", "batch", "--json"))[0]["maxRunning"],
            len(os.sched_getaffinity(0)),
        )
        self.assertEqual(
            (len([path.unlink() for path in self.home.glob("*.webp")]), len(self.files("*.1"))),
            (295, 5),
        )
        for name in corrupt:
            write_png(self.home / name)
        self.headway(*done.stderr.split("again: headway ")[1].split())
        self.wait(lambda: not self.jobs("batch"))
        self.assertEqual({path.stem + ".png" for path in self.home.glob("*.webp")}, corrupt)

    def test_batches_take_turns_and_ctrl_c_cancels_only_its_own(self):
        large = self.terminal(f"seq 500 | headway run --each -j1 {shlex.join(HOLD)}")
        large.read_until("0 done, 0 failed, 500 total")
        self.lines("--detach", *HOLD, stdin=b"a\nb\n")
        large.press_ctrl_c()
        large.read_until("cancelled or not run: 500")
        self.assertEqual([job["event"]["data"][-1] for job in self.jobs("batch")], ["a", "b"])
        self.lines("--detach", *RECORD, stdin=b"x\n" * 200)
        small = self.start("run", "--each", *RECORD)
        print("small", file=small.process.stdin)
        small.process.stdin.close()
        self.wait(lambda: len(self.jobs("batch")) == 203)
        self.let_go()
        self.assertEqual(small.wait_exit(), 0)
        self.assertLess(self.starts().index("small"), 6)

    def test_sigterm_cancels_and_a_closed_terminal_does_not(self):
        terminal = self.terminal(f"seq 5 | headway run --each -j1 {shlex.join(HOLD)}")
        terminal.read_until("5 total")
        terminal.close()
        terminal.process.wait(PATIENCE)
        batch = self.start("run", "--each", *HOLD)
        print("cancelled", file=batch.process.stdin, flush=True)
        self.wait(lambda: len(self.jobs("batch")) == 6)
        batch.process.terminate()
        self.assertEqual(batch.wait_exit(), 1)
        self.let_go()
        self.headway("wait", "batch")
        self.assertEqual(self.starts(), list("12345"))

    def test_a_queue_that_goes_away_is_an_error(self):
        for queue, removal in ("a", ("close", "a")), ("b", ("group", "delete", "b", "headway-run")):
            batch = self.start("run", "--each", "--detach", f"--queue={queue}", *HOLD)
            print(queue, file=batch.process.stdin, flush=True)
            self.wait(lambda: queue in self.starts())
            self.headway(*removal)
            print("late", file=batch.process.stdin, flush=True)
            self.assertEqual(batch.wait_exit(), 1)
            self.wait(lambda: not self.workers())
        self.assertEqual(
            [bus["name"] for bus in json.loads(self.headway("buses", "--json"))], ["b"]
        )

    def test_a_rate_limit_only_slows_it_down(self):
        self.settings = "principal-events-per-second=100\n"
        self.restart_daemon()
        self.assertEqual(len(self.lines("echo", stdin=b"a\n" * 260)), 260)

    @long
    def test_a_full_queue_makes_it_wait_unless_it_is_full_of_dead_letters(self):
        self.headway("run", "--queue=batch", "-j2")
        self.headway("set", "batch", "--keep-bytes=1M")
        items = b"".join(b"%d%s\n" % (n, b"x" * 1000) for n in range(1000))
        self.assertEqual(
            sorted(self.headway("run", "--each", "echo", stdin=items).splitlines()),
            sorted(items.splitlines()),
        )
        self.headway("run", "--each", "false", stdin=items, status=1)
        self.headway(*re.search(r"run: headway (group discard .*)", self.errors)[1].split())
        self.headway("run", "--each", "true", stdin=b"a\n")


class Crashes(RunCase):
    def test_a_crash_of_headwayd_neither_stops_nor_repeats_a_command(self):
        for number in signal.SIGKILL, signal.SIGTERM:
            self.queue("-j2", *HOLD, number.name)
            self.wait(lambda: number.name in self.starts())
            self.restart_daemon(number)
        self.queue(*HOLD, "third")
        time.sleep(0.5)
        self.assertEqual(len(self.starts()), 2)
        self.let_go()
        self.headway("wait", "run", "1", "2", "3")
        self.assertEqual(self.starts(), ["SIGKILL", "SIGTERM", "third"])

    def test_a_lost_lease_stops_nothing(self):
        number = self.queue(*HOLD, "a")
        self.await_starts(1)
        self.headway("group", "set", "run", "headway-run", "--timeout=300ms")
        self.wait(lambda: self.job(number).get("attempts", 0) >= 3)
        self.let_go()
        self.headway("wait", "run", number)
        self.assertEqual(self.starts(), ["a"])

    def test_a_command_without_a_lease_can_be_cancelled(self):
        number = self.queue(*HOLD, "a")
        self.await_starts(1)
        self.headway("group", "pause", "run")
        self.headway("group", "set", "run", "headway-run", "--timeout=100ms")
        self.wait(lambda: self.job(number)["state"] != "running")
        self.headway("cancel", "run", number)
        self.wait(lambda: not self.workers())

    def test_a_worker_that_is_stopping_gets_a_successor(self):
        self.queue(
            "sh",
            "-c",
            "trap 'echo b >> starts; sleep 1; exit' TERM; echo a >> starts; sleep 100 & wait",
        )
        self.await_starts(1)
        self.signal_workers(signal.SIGTERM)
        self.await_starts(2)
        self.queue(*RECORD, "c")
        self.await_starts(3)

    def test_the_end_of_the_worker_fails_the_running_jobs_as_interrupted(self):
        for number in signal.SIGKILL, signal.SIGTERM:
            self.headway("run", f"--queue={number.name}", "-j2")
            ids = [
                self.queue(f"--queue={number.name}", *(HOLD if n < 2 else RECORD), str(n))
                for n in range(3)
            ]
            self.await_starts(2)
            self.kill_workers() if number == signal.SIGKILL else self.signal_workers(number)
            self.wait(lambda: not self.workers())
            self.wait(lambda: b"--resume" in self.headway("jobs", number.name))
            self.headway("run", "--resume", f"--queue={number.name}")
            self.headway("wait", number.name, *ids, status=1)
            self.assertEqual(
                (self.errors.count("was interrupted"), sorted(self.starts())), (2, ["0", "1", "2"])
            )
            os.remove("starts")
            self.wait(lambda: not self.workers())

    def test_a_batch_replaces_its_worker(self):
        batch = self.start("run", "--each", "-j1", *HOLD)
        batch.process.stdin.write("a\nb\n")
        batch.process.stdin.close()
        self.await_starts(1)
        self.signal_workers(signal.SIGKILL)
        self.await_starts(2)
        self.let_go()
        self.assertEqual((batch.wait_exit(), self.starts()), (1, ["a", "b"]))
        batch.wait_error("job 1, a: the command was interrupted")

    @long(also_small=True)
    def test_many_at_once_on_a_queue_whose_worker_keeps_exiting(self):
        self.headway("run", "-j2")
        script = 'echo "$0" >> starts; echo 1 >> trace; sleep 0.005; echo -1 >> trace'
        sizes = [40, 1, 1, 2, 3, 5] if IS_SHORT else [200, 1, *[1, 2, 3, 5] * 3]
        for size in sizes:
            with concurrent.futures.ThreadPoolExecutor(size) as pool:
                ids = list(pool.map(lambda n: self.queue("sh", "-c", script, str(n)), range(size)))
            self.headway("wait", "run", *ids)
        self.assertEqual(len(self.starts()), sum(sizes))
        self.assertLessEqual(
            max(itertools.accumulate(map(int, (self.home / "trace").read_text().split()))), 2
        )

    @long(also_small=True)
    def test_random_kills(self):
        chance, printed, victims = random.Random(SEED), {}, []
        self.headway("run", "-j3")
        count = 1500 if IS_LONG else 60 if IS_SHORT else 150
        for number in range(count):
            script = f'echo "$0" >> starts; sleep 0.0{chance.randrange(6)}; exit {int(chance.random() < 0.2)}'
            with subprocess.Popen(
                [HEADWAY, "run", "sh", "-c", script, str(number)],
                env=self.env,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
            ) as process:
                time.sleep(chance.random() * 0.04)
                victims += chance.choices(["none", "run", "worker", "headwayd"], [14, 4, 2, 1])
                {
                    "none": list,
                    "run": process.kill,
                    "worker": lambda: self.signal_workers(signal.SIGKILL),
                    "headwayd": lambda: self.restart_daemon(signal.SIGKILL),
                }[victims[-1]]()
                if out := process.communicate(timeout=3 * PATIENCE)[0]:
                    printed[int(out)] = str(number)

        def count_unfinished():
            self.assertEqual(self.headway("run", "--resume"), b"")
            return len(self.jobs("run", "--state=waiting,running,retrying"))

        # On a busy machine, most jobs are still waiting, so the deadline applies to each step.
        while left := count_unfinished():
            self.wait(lambda: count_unfinished() <= max(left - 20, 0))
        starts = self.starts()
        self.assertEqual(len(starts), len(set(starts)), f"seed {SEED}")
        self.assertGreater(len(printed), count // 2)
        self.assertLessEqual(
            sum("interrupted" in job["reason"] for job in self.jobs("run")),
            3 * victims.count("worker"),
        )
        for job in self.jobs("run", *map(str, printed)):
            if "interrupted" not in job.get("reason", ""):
                self.assertIn(printed[job["id"]], starts, f"seed {SEED}: {job}")
                self.assertTrue(
                    job["state"] == "done"
                    or job["reason"].startswith("the command exited with status 1"),
                    job,
                )


@long
class Memory(RunCase):
    def measure(self, count):
        """Returns the peak KiB of the batch and of its worker together."""
        items = subprocess.Popen(["seq", str(count)], stdout=subprocess.PIPE)
        peaks = {}
        with items, subprocess.Popen(
            [HEADWAY, "run", "--each", "true"], stdin=items.stdout, env=self.env
        ) as batch:
            while batch.poll() is None:
                for role, pid in [
                    ("batch", batch.pid),
                    *(("worker", pid) for pid in self.workers()),
                ]:
                    with contextlib.suppress(OSError, TypeError):
                        peak = int(
                            re.search(
                                r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text()
                            )[1]
                        )
                        peaks[role] = max(peaks.get(role, 0), peak)
                time.sleep(1)
        self.assertEqual(batch.returncode, 0)
        print(f"# {count} items: {peaks} KiB", flush=True)
        self.wait(lambda: not self.workers())
        return sum(peaks.values())

    def test_ten_times_the_items_take_less_than_twice_the_memory(self):
        """With HEADWAY_ITEMS=1000000, this takes an hour."""
        count = int(os.environ.get("HEADWAY_ITEMS", 20000 * SOAK))
        self.assertLess(self.measure(count), 2 * self.measure(count // 10))


if __name__ == "__main__":
    main()
