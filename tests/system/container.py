# SPDX-License-Identifier: LGPL-2.1-or-later
"""A stock Debian 12 that runs in a container, with systemd, a system message bus and two ordinary users.

Needs root, mmdebstrap and systemd-nspawn. HEADWAY_DEBIAN in the environment is a tar file of such a Debian; without it
mmdebstrap makes one, in about a minute.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
import time
import unittest
from collections.abc import Callable

PACKAGES = ("systemd", "systemd-sysv", "dbus", "curl", "libglib2.0-0", "libglib2.0-bin", "libjson-glib-1.0-0", "libsoup-3.0-0", "libsqlite3-0",
            "libsystemd0", "libpq5", "libdeflate0", "libzstd1", "libgnutls30", "python3-gi", "dbus-user-session",
            "dconf-gsettings-backend", "openssh-server", "openssh-client", "cron", "at", "sudo", "udev", "libpam-systemd")
USERS = ("alice", "bob")
PATIENCE = 60  # seconds until something that must happen counts as missing


def missing() -> str | None:
    """Why no container can run here."""
    if os.geteuid() != 0:
        return "only root can start a container"
    lacking = [tool for tool in ("mmdebstrap", "systemd-nspawn", "nsenter") if shutil.which(tool) is None]
    return f"no {', '.join(lacking)}" if lacking else None


class Container:
    def __init__(self, folder: str, prepare: Callable[[str], None] = lambda root: None):
        """Boots the root `debian` in @folder, which is created if it does not exist. @prepare gets a new root before its boot."""
        self.root = os.path.join(folder, "debian")
        self.log = os.path.join(folder, "console")
        if not os.path.exists(self.root):
            self.unpack(os.environ.get("HEADWAY_DEBIAN", os.path.join(folder, "debian.tar")))
            prepare(self.root)
        self.boot()
        for user in USERS:
            self.run(f"useradd --create-home {user}")

    def unpack(self, tar: str) -> None:
        if not os.path.exists(tar):
            subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase", f"--include={','.join(PACKAGES)}", "bookworm", tar], check=True)
        os.mkdir(self.root)
        subprocess.run(["tar", "-C", self.root, "-xf", tar], check=True)

    def boot(self) -> None:
        with open(self.log, "ab") as console:
            self.process = subprocess.Popen(
                ["systemd-nspawn", "--quiet", "--boot", "--register=no", "--keep-unit", "--private-network", "--console=pipe", f"--directory={self.root}"],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        self.init = self.find_init()
        self.wait_booted()

    def reboot(self) -> None:
        self.stop()
        self.boot()

    def find_init(self) -> int:
        """The process that is number 1 in the container."""
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline and self.process.poll() is None:
            for name in filter(str.isdigit, os.listdir("/proc")):
                if self.is_init(name):
                    return int(name)
            time.sleep(0.05)
        raise AssertionError(f"the container does not boot: {self.console()}")

    def enter(self, *command: str, timeout: float = PATIENCE) -> subprocess.CompletedProcess[str]:
        """A command that hangs fails with the jobs, the processes and the journal of that moment."""
        def run(*words: str) -> subprocess.CompletedProcess[str]:
            return subprocess.run(["nsenter", f"--target={self.init}", "--all", *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                  timeout=timeout, check=False)

        try:
            return run(*command)
        except subprocess.TimeoutExpired:
            state = run("sh", "-c", "systemctl list-jobs; systemd-cgls; journalctl --lines=50").stdout
            raise AssertionError(f"{command[-1]}\nhangs for {timeout} s\n{state}") from None

    def wait_booted(self) -> None:
        deadline = time.monotonic() + PATIENCE
        while self.enter("systemctl", "is-system-running").stdout.strip() not in ("running", "degraded"):
            if time.monotonic() > deadline:
                raise AssertionError(f"the container does not boot: {self.console()}")
            time.sleep(0.1)

    def is_init(self, name: str) -> bool:
        try:
            with open(f"/proc/{name}/status", encoding="utf-8") as file:
                status = dict(line.rstrip("\n").split(":\t", 1) for line in file if ":\t" in line)
            return status["PPid"] == str(self.process.pid) and status["NSpid"].endswith("\t1") and os.readlink(f"/proc/{name}/exe").endswith("/systemd")
        except (OSError, KeyError):
            return False

    def console(self) -> str:
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()[-3000:]

    def try_run(self, script: str, user: str = "root", timeout: float = PATIENCE) -> subprocess.CompletedProcess[str]:
        """Runs a shell script in a service of its own."""
        return self.enter("systemd-run", "--quiet", "--pipe", "--wait", "--collect", f"--uid={user}", "--setenv=LC_ALL=C.UTF-8", "/bin/sh", "-ec", script,
                          timeout=timeout)

    def run(self, script: str, user: str = "root", timeout: float = PATIENCE) -> str:
        """What it writes; an error if it fails."""
        done = self.try_run(script, user, timeout)
        if done.returncode != 0:
            raise AssertionError(f"{user}: {script}\nexits with {done.returncode}\n{done.stdout}{done.stderr}")
        return done.stdout

    def stop(self) -> None:
        self.process.terminate()
        try:
            self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


class Case(unittest.TestCase):
    """The tests run in the order of their names, in one container, as its life goes on."""

    machine: Container

    @staticmethod
    def prepare(root: str) -> None:
        """May download packages, which the container cannot."""

    @classmethod
    def setUpClass(cls) -> None:
        if reason := missing():
            raise unittest.SkipTest(reason)
        folder = tempfile.TemporaryDirectory(prefix="headway-system-")
        cls.addClassCleanup(folder.cleanup)
        cls.machine = Container(folder.name, cls.prepare)
        cls.addClassCleanup(cls.machine.stop)

    def assert_no_publish_is_lost(self, change: str) -> None:
        """Runs the command @change three times while three programs publish."""
        self.machine.run("""
            publish() { while [ ! -e /tmp/enough ]; do headway --system pub load a 1; done; }
            post() { while [ ! -e /tmp/enough ]; do
                curl --silent --show-error --fail --unix-socket /run/headway/http.sock --json '{"topic":"a","data":1}' http://localhost/bus/load/events
            done; }
            publish > /root/1 2> /root/bad1 & publish > /root/2 2> /root/bad2 & post > /root/3 2> /root/bad3 &
            for i in 1 2 3; do sleep 0.5; CHANGE; done
            sleep 0.5; touch /tmp/enough; wait""".replace("CHANGE", change), timeout=3 * PATIENCE)
        self.assertEqual(self.machine.run("cat /root/bad?"), "")
        ids = [int(number) for number in re.findall(r"\d+", self.machine.run("cat /root/[123]"))]
        self.assertGreater(len(ids), 30)
        self.assertEqual(sorted(ids), list(range(1, len(ids) + 1)))
        self.assertEqual(len(self.machine.run(f"headway --system sub load --after=0 --count={len(ids)} --json").splitlines()), len(ids))
