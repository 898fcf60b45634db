#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The demo passes with few tools, and names the cause when it fails."""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
import harness  # noqa: E402

SCRIPTS = pathlib.Path(harness.HERE, "..", "..", "scripts")
BUILD = pathlib.Path(os.environ["HEADWAYD"]).resolve().parents[2]
HEADWAYD = "src/daemon/headwayd"
HEADWAY = "src/cli/headway"


class DemoTest(harness.Case):
    def setUp(self):
        """One folder is the demo's build folder and its whole PATH."""
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "demo.py", "demo_session.py":
            shutil.copy(SCRIPTS / name, self.folder)
        for name in "dbus-daemon", "gdbus", "curl", "sh", "seq", "grep", "cat", "sleep":
            (self.folder / name).symlink_to(shutil.which(name))
        for name in HEADWAYD, HEADWAY, "data":
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).symlink_to(BUILD / name)

    def replace(self, name, script):
        (self.folder / name).unlink()
        (self.folder / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / name).chmod(0o755)

    def run_demo(self, status):
        """With -S, Python has only its standard library."""
        environment = dict(
            os.environ,
            PATH=str(self.folder),
            TMPDIR=str(self.folder),
            HEADWAY_ADDRESS=f"unix:{self.folder}/another-headwayd",
        )
        done = subprocess.run(
            [sys.executable, "-ES", self.folder / "demo.py", self.folder],
            env=environment,
            capture_output=True,
            text=True,
        )
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertEqual(list(self.folder.glob("headway-demo.*")), [])
        return done

    def test_all_scenes_pass(self):
        output = self.run_demo(0).stdout
        self.assertRegex(
            output,
            r"(?s)number 10001 of 10001.*With --fair.*quiet has 1\..*warned.*evicted.*lost 0"
            r".*the 390 events.*outlives a flood.*So does a fair.*Denied: no secrets.*10 of 10 jobs",
        )
        self.assertNotIn(HEADWAY, output)

    def test_all_missing_programs_are_named(self):
        for name in HEADWAY, "gdbus", "curl":
            (self.folder / name).unlink()
        self.assertIn(f"{HEADWAY}, gdbus, curl\n", self.run_demo(1).stderr)

    def test_a_daemon_that_does_not_start_is_quoted(self):
        self.replace(HEADWAYD, f'exec "{BUILD / HEADWAYD}" --set ring-size=many')
        self.assertRegex(self.run_demo(1).stderr, r"`headwayd .*` exited with status .\n.*many")

    def test_a_daemon_that_dies_is_named_instead_of_the_client_that_waits(self):
        self.replace(HEADWAYD, f'echo $$ > pid; exec "{BUILD / HEADWAYD}"')
        self.replace(HEADWAY, "kill -KILL $(cat pid); sleep 600")
        self.assertRegex(self.run_demo(1).stderr, r"`headwayd .*` was killed by signal 9")

    def test_a_wrong_figure_fails(self):
        self.replace(
            HEADWAY,
            'for word; do shift; [ "$word" = --fair ] || set -- "$@" "$word"\n'
            f'done; exec "{BUILD / HEADWAY}" "$@"',
        )
        self.assertIn("wrong: With --fair, it is number 10001", self.run_demo(1).stderr)


harness.main()
