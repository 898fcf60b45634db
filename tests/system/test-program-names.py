#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The names of programs under a real systemd, and on a file system that hangs."""

import ctypes
import json
import os
import sys

from unittest_tap import main
from user_manager import HEADWAY, ManagerCase

MNT_DETACH = 2


class Names(ManagerCase):
    def principals(self):
        lines = self.sh("headway log b --json").splitlines()
        return [json.loads(line)["principal"] for line in lines]

    def test_the_command_has_the_name_of_its_unit(self):
        if ":name=systemd:/\n" in self.sh(f"cat /proc/{self.manager.pid}/cgroup"):
            self.skipTest("only with a systemd that manages the legacy control groups of the host")
        publish = f"{HEADWAY} pub b t 1"
        (self.home / "job.sh").write_text(f"{publish}; true")
        self.sh("headway create b")
        for arguments in (
            f"--unit=cpu {publish}",
            f"--unit=retry bash -c '{publish} --key=k; {publish} --key=k'",
            "sh job.sh",
            f"--setenv=HEADWAY_PROGRAM=backup {publish}",
        ):
            self.sh(f"systemd-run --user --wait --same-dir {arguments}")
        self.assertEqual(
            self.principals(),
            ["prog:cpu.service", "prog:retry.service", "prog:job.sh", "prog:backup"],
        )

    def mount_without_server(self, folder):
        libc = ctypes.CDLL(None)
        try:
            fd = os.open("/dev/fuse", os.O_RDWR)
        except OSError:
            self.skipTest("FUSE is not available")
        self.addCleanup(os.close, fd)
        folder.mkdir()
        options = f"fd={fd},rootmode=40000,user_id=0,group_id=0".encode()
        if libc.mount(b"none", bytes(folder), b"fuse", 0, options) != 0:
            self.skipTest("FUSE cannot be mounted")
        self.addCleanup(libc.umount2, bytes(folder), MNT_DETACH)

    def test_a_script_publishes_although_its_folder_hangs(self):
        self.mount_without_server(self.home / "share")
        (self.home / "alarm.py").write_text(
            "import subprocess\n"
            "for _ in range(3): subprocess.check_call('headway pub b t 1'.split())"
        )
        self.sh(f"headway create b; env PWD=$HOME/share {sys.executable} -S alarm.py")
        self.assertEqual(self.principals(), ["prog:alarm.py"] * 3)


if __name__ == "__main__":
    main()
