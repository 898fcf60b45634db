# SPDX-License-Identifier: LGPL-2.1-or-later
"""Private message buses with the policy and limits of a stock system bus, and the policy file that
Headway installs.
"""

from __future__ import annotations

import os
import pathlib
import pwd
import select
import shutil
import socket
import subprocess
import threading
from xml.etree import ElementTree

STOCK = pathlib.Path("/usr/share/dbus-1/system.conf")
SHIPPED = pathlib.Path(__file__).resolve().parents[2] / "data" / "org.headway.Headway1.conf"


def write_config(folder: str, path: str) -> str:
    """The user of the tests gets the policy of the user `headway`, and not the one that Headway
    installs for root.

    The message bus can activate the services in the subfolder `system-services`.
    """
    config = ElementTree.fromstring(
        "<busconfig><type>system</type><auth>EXTERNAL</auth></busconfig>"
    )
    ElementTree.SubElement(config, "listen").text = f"unix:path={path}"
    ElementTree.SubElement(config, "servicedir").text = os.path.join(folder, "system-services")
    config.extend(
        element
        for element in ElementTree.parse(STOCK).getroot()
        if element.tag in ("policy", "limit")
    )
    for policy in ElementTree.parse(SHIPPED).getroot():
        if policy.get("user") != "root":
            config.append(policy)
        if policy.get("user") == "headway":
            policy.set("user", pwd.getpwuid(os.getuid()).pw_name)
    name = os.path.join(folder, "system.conf")
    ElementTree.ElementTree(config).write(name)
    return name


class SystemDaemon:
    """dbus-daemon."""

    def __init__(self, folder: str):
        self.socket = os.path.join(folder, "system-bus")
        self.address = f"unix:path={self.socket}"
        self.process = subprocess.Popen(
            [
                "dbus-daemon",
                "--nofork",
                "--nosyslog",
                "--print-address",
                f"--config-file={write_config(folder, self.socket)}",
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        with self.process.stdout as output:
            assert output.readline(), "dbus-daemon did not start"

    @staticmethod
    def missing() -> str | None:
        return None if STOCK.exists() else f"{STOCK} is missing"

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()


class SystemBroker:
    """dbus-broker under its real launcher, which reads the policy.

    That needs a journal, so it gets a /run of its own.
    """

    LAUNCH = (
        'mount --bind "$1" /run && LISTEN_PID=$$ LISTEN_FDS=1 '
        'exec dbus-broker-launch --scope system --config-file "$2" 3<&0 </dev/null'
    )

    def __init__(self, folder: str):
        self.socket = os.path.join(folder, "system-bus")
        self.address = f"unix:path={self.socket}"
        run = os.path.join(folder, "broker-run")
        os.makedirs(f"{run}/systemd/journal")
        journal = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        journal.bind(f"{run}/systemd/journal/socket")
        with socket.socket(socket.AF_UNIX) as listener:
            listener.bind(self.socket)
            listener.listen(512)
            os.chmod(self.socket, 0o666)
            self.process = subprocess.Popen(
                [
                    "unshare",
                    "--mount",
                    "sh",
                    "-c",
                    self.LAUNCH,
                    "sh",
                    run,
                    write_config(folder, self.socket),
                ],
                stdin=listener,
                stderr=subprocess.DEVNULL,
                env={**os.environ, "DBUS_SYSTEM_BUS_ADDRESS": self.address},
            )
        threading.Thread(target=self.discard, args=(journal,), daemon=True).start()

    @staticmethod
    def missing() -> str | None:
        if shutil.which("dbus-broker-launch") is None:
            return "dbus-broker is missing"
        if (
            subprocess.run(
                ["unshare", "--mount", "true"], stderr=subprocess.DEVNULL, check=False
            ).returncode
            != 0
        ):
            return "no mount namespace can be created"
        return SystemDaemon.missing()

    def discard(self, journal: socket.socket) -> None:
        with journal:
            while self.process.returncode is None:
                if select.select([journal], [], [], 0.2)[0]:
                    journal.recv(65536)

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait()


KINDS = {"dbus-daemon": SystemDaemon, "dbus-broker": SystemBroker}
