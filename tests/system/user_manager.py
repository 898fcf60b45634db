# SPDX-License-Identifier: LGPL-2.1-or-later
"""A real systemd user manager for each case, with the programs of the build and no container."""

import ctypes
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import threading
import unittest

from support.headwayd import wait_until
from support import broker, needs

DATA = pathlib.Path(__file__).resolve().parents[2] / "data"
STOCK = pathlib.Path("/usr/lib/systemd/user")
SYSTEMD = "/lib/systemd/systemd"
UNIFIED = "/sys/fs/cgroup/unified"
HIERARCHIES = "/sys/fs/cgroup", "/sys/fs/cgroup/systemd", UNIFIED
HEADWAY = pathlib.Path(os.environ["HEADWAY"]).resolve()
HEADWAYD = pathlib.Path(os.environ["HEADWAYD"]).resolve()
CLONE_NEWNS = 0x20000


def remove_group(group):
    for folder, _, _ in os.walk(group, topdown=False):
        wait_until(lambda: not pathlib.Path(folder, "cgroup.procs").read_text(), folder)
        os.rmdir(folder)


@needs("root", "mount namespace", SYSTEMD, str(STOCK / "dbus.socket"))
class ManagerCase(unittest.TestCase):
    bus_unit = "dbus.service"
    manager_settings = ""

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="headway-")))
        self.units = self.home / "units"
        self.env = {
            "PATH": f"{HEADWAY.parent}:{HEADWAYD.parent}:/usr/bin:/bin",
            "HOME": str(self.home),
            "LC_ALL": "C.UTF-8",
            "XDG_DATA_HOME": f"{self.home}/.local/share",
            "XDG_RUNTIME_DIR": f"{self.home}/run",
            "DBUS_SESSION_BUS_ADDRESS": f"unix:path={self.home}/run/bus",
            "DBUS_SYSTEM_BUS_ADDRESS": f"unix:path={self.home}/none",
            "GSETTINGS_SCHEMA_DIR": os.environ["GSETTINGS_SCHEMA_DIR"],
            "GSETTINGS_BACKEND": "keyfile",
        }
        # systemd and dbus-broker look into /run for a booted system and its journal.
        self.assertEqual(ctypes.CDLL(None).unshare(CLONE_NEWNS), 0)
        self.sh("mount --make-rprivate /; mount -t tmpfs none /run")
        self.sh("mkdir -p /run/systemd/system /run/systemd/journal .config/systemd/user")
        self.sh("mkdir -pm 700 run units/sockets.target.wants")
        self.sh(f"cp {STOCK}/*.target {STOCK}/*.slice {STOCK}/systemd-exit.service units")
        self.sh(f"cp {STOCK}/dbus.socket units; ln -s ../dbus.socket units/sockets.target.wants")
        shutil.copy(STOCK / self.bus_unit, self.units / "dbus.service")
        self.start_manager()
        self.install()

    def start_manager(self):
        # Since version 258, systemd refuses a hybrid hierarchy of control groups.
        if os.path.isdir(UNIFIED) and int(self.sh("systemctl --version").split()[1]) >= 258:
            self.sh(f"mount --bind {UNIFIED} /sys/fs/cgroup")
        roots = [root for root in HIERARCHIES if os.access(f"{root}/cgroup.procs", os.W_OK)]
        if not roots:
            self.skipTest("no control group can be created")
        script = ""
        for root in roots:
            # Outside a user's slice, headwayd would take the units for those of the system.
            group = pathlib.Path(root, f"user-{self.home.name}.slice")
            group.mkdir()
            self.addCleanup(remove_group, group)
            script += f"echo $$ > {group}/cgroup.procs; "
        journal = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        journal.bind("/run/systemd/journal/socket")
        settings = f"[Manager]\nDefaultStandardOutput=inherit\n{self.manager_settings}"
        (self.home / ".config/systemd/user.conf").write_text(settings)
        path = f"{self.home}/.config/systemd/user:{self.home}/run/systemd/transient:{self.units}"
        # systemd sends SIGCONT after SIGTERM. That can discard the SIGSTOP with which the leak
        # check stops a thread, and the exit then never ends.
        self.manager = subprocess.Popen(
            ["sh", "-ec", f"{script}exec {SYSTEMD} --user --log-target=console >&2"],
            env={**self.env, "SYSTEMD_UNIT_PATH": path, "ASAN_OPTIONS": "detect_leaks=0"},
        )
        self.addCleanup(self.manager.wait, 120)
        self.addCleanup(self.manager.terminate)
        threading.Thread(target=broker.discard, args=(journal, self.manager), daemon=True).start()
        wait_until(lambda: self.sh("systemctl --user is-active default.target || :") == "active")
        self.sh("busctl --user list")

    def install(self):
        """Into a directory that did not exist when the message bus started."""
        services = self.home / ".local/share/dbus-1/services"
        services.mkdir(parents=True)
        for folder, kind in (self.units, ".user"), (services, ".session"):
            for source in DATA.glob(f"*/*{kind}.*.in"):
                text = source.read_text().replace("@libexecdir@", str(HEADWAYD.parent))
                text = text.replace("@bindir@", str(HEADWAY.parent))
                (folder / source.stem.replace(kind, "")).write_text(text)

    def sh(self, script):
        done = subprocess.run(
            ["sh", "-ec", script],
            env=self.env,
            cwd=self.home,
            input="",
            capture_output=True,
            text=True,
            timeout=60,
        )
        self.assertEqual(done.returncode, 0, done)
        return done.stdout.strip()

    def show(self, unit, name):
        return self.sh(f"systemctl --user show --value --property={name} {unit}")
