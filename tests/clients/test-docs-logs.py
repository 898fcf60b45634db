#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The log shippers of docs/webhooks.md, and the monitor of docs/troubleshooting.md."""
import json
import pathlib
import re
import shutil
import socket
import subprocess
import time

import harness
from shell_case import ShellCase, blocks
from support import long, needs

JOURNAL_REMOTE = "/lib/systemd/systemd-journal-remote"
SETUP, DESTINATION, READER = blocks("docs/webhooks.md", "Logs from syslog-ng")


def unpack(folder, *packages):
    """Installing a logger would replace that of the machine, so this only unpacks the packages,
    with those of their dependencies that are missing.
    """
    simulate = ["apt-get", "install", "--simulate", "--no-install-recommends", *packages]
    missing = re.findall(r"(?m)^Inst (\S+)", subprocess.check_output(simulate, text=True))
    download = ["apt-get", "download", "--quiet", *{*packages, *missing}]
    subprocess.run(download, cwd=folder, stdout=2, check=True)
    for package in folder.glob("*.deb"):
        subprocess.run(["dpkg-deb", "--extract", package, folder], check=True)


class ShipperCase(ShellCase):
    def setUp(self):
        super().setUp()
        self.token = re.search(r"hw_\S+", self.run_shell(SETUP))[0]

    def localize(self, text):
        return text.replace("http://127.0.0.1:8787", self.server.url)

    def events(self):
        lines = self.run_shell("headway log logs --json").splitlines()
        return [json.loads(line) for line in lines]


@long
@needs("apt-get", "dpkg-deb")
class SyslogNg(ShipperCase):
    def start_syslog_ng(self):
        """Returns a socket that takes the place of /dev/log."""
        root = pathlib.Path(self.folder, "syslog-ng")
        root.mkdir()
        unpack(root, "syslog-ng-core", "syslog-ng-mod-http")
        stock = (root / "etc/syslog-ng/syslog-ng.conf").read_text()
        self.assertIn("source s_src", stock)
        (root / "test.conf").write_text(
            re.search(r"@version.*\n", stock)[0]
            + f'source s_src {{ unix-dgram("{root}/log"); }};\n'
            + self.localize(DESTINATION).replace("TOKEN", self.token)
        )
        libraries = {str(path.parent) for path in root.glob("**/*.so*")}
        command = [root / "usr/sbin/syslog-ng", "--foreground", "--no-caps", "--stderr"]
        command += [f"--module-path={next(root.glob('**/libhttp.so')).parent}"]
        command += [f"--cfgfile={root}/test.conf", f"--persist-file={root}/persist"]
        command += [f"--pidfile={root}/pid", f"--control={root}/control"]
        environment = {"LD_LIBRARY_PATH": ":".join(libraries)}
        harness.Program(self, command, environment).wait_error("starting up")
        log = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        log.connect(f"{root}/log")
        return log

    def test_each_line_becomes_an_event(self):
        log = self.start_syslog_ng()
        messages = [f"line {number}" for number in range(250)] + ['a "b" \\ Böen', "two\nlines"]
        for message in messages:
            log.send(f"<30>backup: {message}".encode())
        # Bytes that are not UTF-8 must not make headwayd refuse the rest of the batch.
        log.send(b"<30>backup: \xff")
        log.send(b"<27>backup: disk full")
        harness.wait_for(lambda: "disk full" in self.run_shell(READER), "the error")
        error = json.loads(self.run_shell(READER))
        self.assertEqual((error["program"], error["message"]), ("backup", "disk full"))
        events = self.events()
        self.assertEqual([event["data"]["message"] for event in events[:-2]], messages)
        self.assertEqual({event["topic"] for event in events[:-1]}, {"syslog.daemon.info"})


class Topics(ShipperCase):
    @needs("curl")
    def test_a_batch_is_one_event(self):
        self.run_shell(
            f"printf 'one\\ntwo\\n' | curl -fsS --noproxy '*' --oauth2-bearer {self.token} "
            f"--data-binary @- {self.server.url}/bus/logs/topics/syslog"
        )
        self.assertEqual([event["data"] for event in self.events()], ["one\ntwo\n"])


@needs("journalctl", JOURNAL_REMOTE)
class Journal(ShipperCase):
    def log(self, *messages):
        now = time.time_ns() // 1000
        entries = "".join(
            f"__REALTIME_TIMESTAMP={now}\n__MONOTONIC_TIMESTAMP={time.monotonic_ns() // 1000}\n"
            f"_BOOT_ID={'1' * 32}\nMESSAGE={message}\n\n"
            for message in messages
        )
        command = [JOURNAL_REMOTE, f"--output={self.folder}/journal/test.journal", "-"]
        subprocess.run(command, input=entries, text=True, capture_output=True, check=True)

    def test_each_entry_becomes_an_event(self):
        pathlib.Path(self.folder, "journal").mkdir()
        journalctl = f"{shutil.which('journalctl')} --directory={self.folder}/journal"
        self.script("bin/journalctl", f'exec {journalctl} "$@"')
        self.log("old")
        (pipe,) = blocks("docs/webhooks.md", "Logs from the journal")
        self.start(f"export HEADWAY_TOKEN={self.token}\n{self.localize(pipe)}")
        # Nothing tells when journalctl has begun to follow.
        harness.wait_for(lambda: self.log("probe") or self.events(), "an event")
        self.log("one", "two")
        harness.wait_for(lambda: self.events()[-1]["data"]["MESSAGE"] == "two", "the last entry")
        messages = [event["data"]["MESSAGE"] for event in self.events()]
        self.assertEqual([message for message in messages if message != "probe"], ["one", "two"])


@needs("busctl")
class Monitor(ShellCase):
    def test_busctl_shows_the_calls_to_headwayd(self):
        (command,) = blocks("docs/troubleshooting.md", "Watching the D-Bus messages")
        monitor = self.start(command)
        monitor.wait_error("Monitoring")
        self.run_shell("headway pub news weather.wind 17")
        monitor.wait(lambda: '"weather.wind"' in "".join(monitor.lines), "the call")


if __name__ == "__main__":
    harness.main()
