#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway backup -`, which writes to standard output."""

import contextlib
import os
import pathlib
import pty
import resource
import signal
import sqlite3
import subprocess

from cli_case import PATIENCE, Case, main


class OverDBus(Case):
    def setUp(self) -> None:
        super().setUp()
        self.home = pathlib.Path(self.folder, "home")
        self.home.mkdir()
        self.env["TMPDIR"] = str(self.home)
        self.output = pathlib.Path(self.folder, "output")
        self.run_headway("create", "b", "--storage=durable")
        # The backup is larger than the buffer of a pipe.
        self.run_headway("pub", "b", "t", "--lines", stdin=f"{os.urandom(100_000).hex()}\n4711\n")

    def back_up(self, stdout: object, status: int = 0, **options: object) -> tuple[bytes, str]:
        done = subprocess.run(
            self.command("backup", "-"),
            env=self.env,
            cwd=self.home,
            stdout=stdout,
            stderr=subprocess.PIPE,
            timeout=PATIENCE,
            check=False,
            **options,
        )
        self.assertEqual(done.returncode, status, done.stderr)
        self.assertEqual(list(self.home.iterdir()), [])
        return done.stdout, done.stderr.decode()

    def assert_whole(self, backup: bytes) -> None:
        path = pathlib.Path(self.folder, "copy")
        path.write_bytes(backup)
        with contextlib.closing(sqlite3.connect(path)) as database:
            self.assertEqual(database.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
            self.assertIn("4711", str(database.execute("SELECT envelopes FROM commits").fetchall()))

    def test_a_pipe_gets_the_backup(self) -> None:
        backup, errors = self.back_up(subprocess.PIPE)
        self.assert_whole(backup)
        self.assertEqual(errors, "")

    def test_a_file_keeps_what_was_written_before(self) -> None:
        with self.output.open("wb", 0) as file:
            file.write(b"head")
            self.back_up(file)
        self.assertEqual(self.output.read_bytes()[:4], b"head")
        self.assert_whole(self.output.read_bytes()[4:])

    def test_a_terminal_is_refused(self) -> None:
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        self.assertIn("redirect standard output", self.back_up(theirs, status=2)[1])

    def test_a_reader_that_leaves_is_a_failure(self) -> None:
        with subprocess.Popen(
            ["head", "-c1"], stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as head:
            self.assertIn("cannot write the backup", self.back_up(head.stdin, status=1)[1])

    def test_a_file_that_cannot_grow_is_a_failure(self) -> None:
        def limit_files() -> None:
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (8192, 8192))

        with self.output.open("wb") as file:
            errors = self.back_up(file, status=1, preexec_fn=limit_files)[1]
        self.assertIn("cannot write the backup", errors)

    def test_a_closed_output_is_a_failure(self) -> None:
        self.back_up(None, status=1, preexec_fn=lambda: os.close(1))

    def test_without_headwayd_nothing_is_written(self) -> None:
        self.stop_daemon()
        self.assertEqual(self.back_up(subprocess.PIPE, status=1)[0], b"")

    def test_only_d_bus_needs_a_temporary_file(self) -> None:
        self.env["TMPDIR"] = f"{self.folder}/missing"
        errors = self.back_up(subprocess.PIPE, status=0 if self.http else 1)[1]
        self.assertEqual("set TMPDIR" in errors, not self.http)


class OverHttp(OverDBus):
    http = True


if __name__ == "__main__":
    main()
