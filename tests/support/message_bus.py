# SPDX-License-Identifier: LGPL-2.1-or-later
"""A private message bus."""

import os
import pathlib
import pwd
import subprocess

from . import broker
from .requirements import missing

ROOT = pathlib.Path(__file__).resolve().parents[2]
STOCK_SYSTEM_CONFIG = "/usr/share/dbus-1/system.conf"
OPEN_POLICY = """<policy context="default">
<allow user="*"/><allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/>
<allow send_type="method_call"/><allow send_requested_reply="true"/>
</policy>"""


def system_rules():
    """The user of the tests gets the policy of the user `headway`, and not that of root."""
    # Most programs have no system bus, and save the time of this import.
    from xml.etree import ElementTree

    stock = ElementTree.parse(STOCK_SYSTEM_CONFIG).getroot()
    rules = [element for element in stock if element.tag in ("policy", "limit")]
    for policy in ElementTree.parse(ROOT / "data/org.headway.Headway1.conf").getroot():
        if policy.get("user") != "root":
            rules.append(policy)
        if policy.get("user") == "headway":
            policy.set("user", pwd.getpwuid(os.getuid()).pw_name)
    return "".join(ElementTree.tostring(rule, encoding="unicode") for rule in rules)


def session_limits():
    lines = (ROOT / "tests/session.conf").read_text().splitlines()
    return "".join(line for line in lines if "<limit " in line)


class MessageBus:
    """dbus-daemon or dbus-broker, listening on the socket @name in @folder. @kind is one of:

    session  has the limits of a stock session bus, admits every user and activates no service.
    small    is the same with the built-in limits of dbus-daemon, which are far lower.
    stock    has the configuration of this machine's session bus, and so activates services.
    system   has the policy and limits of a stock system bus, and the policy that Headway installs.
             It activates the services in the subfolder `system-services`.

    @rules are further elements of the configuration. dbus-broker takes them only as a system bus.
    """

    PROGRAMS = ("dbus-daemon", "dbus-broker")
    # For the files that Meson runs once under each program.
    CHOSEN = os.environ.get("HEADWAY_MESSAGE_BUS", "dbus-daemon")

    def __init__(self, folder, kind="session", program="dbus-daemon", rules="", name="message-bus"):
        self.folder = folder
        self.socket = os.path.join(folder, name)
        self.address = f"unix:path={self.socket}"
        if program == "dbus-daemon":
            self.start_daemon(self.write_config(kind, rules))
        elif (program, kind) == ("dbus-broker", "system"):
            self.process = broker.launch(self.socket, self.write_config(kind, rules))
        elif (program, kind, rules) == ("dbus-broker", "session", ""):
            self.process, self.controller = broker.control(self.socket)
        else:
            raise ValueError(f"{program} cannot be this {kind} bus")

    @staticmethod
    def missing(kind, program):
        """Returns why this machine cannot run such a message bus, or "" if it can."""
        if kind != "system":
            return missing(program)
        if program == "dbus-broker":
            return missing("dbus-broker-launch", STOCK_SYSTEM_CONFIG, "mount namespace")
        return missing(program, STOCK_SYSTEM_CONFIG)

    def write_config(self, kind, rules):
        session = f"<type>session</type>{OPEN_POLICY}"
        if kind == "session":
            body = session + session_limits()
        elif kind == "small":
            body = session + '<limit name="max_connections_per_user">4096</limit>'
        elif kind == "stock":
            body = "<include>/usr/share/dbus-1/session.conf</include>"
        elif kind == "system":
            body = f"<type>system</type><servicedir>{self.folder}/system-services</servicedir>"
            body += system_rules()
        else:
            raise ValueError(f"{kind} is no kind of message bus")
        path = pathlib.Path(f"{self.socket}.conf")
        listener = f"<listen>{self.address}</listen><auth>EXTERNAL</auth>"
        path.write_text(f"<busconfig>{listener}{body}{rules}</busconfig>")
        return path

    def start_daemon(self, config):
        options = ["--nofork", "--nopidfile", "--nosyslog", "--print-address"]
        self.process = subprocess.Popen(
            ["dbus-daemon", *options, f"--config-file={config}", f"--address={self.address}"],
            stdout=subprocess.PIPE,
            # As root it complains about a limit that it cannot raise.
            stderr=subprocess.DEVNULL,
            text=True,
        )
        with self.process.stdout as output:
            self.address = output.readline().strip()
        assert self.address, f"dbus-daemon did not start with {config.read_text()}"

    def stop(self):
        """Ends it at once, as a crash would. dbus-broker ends with its launcher."""
        self.process.kill()
        self.process.wait()
