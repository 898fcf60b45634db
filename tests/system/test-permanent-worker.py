#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway work --unit` under a real systemd: the variables of a login, and a shutdown."""

import json
import re
import socket
import time

from support.headwayd import wait_until
from support import long, needs
from unittest_tap import main
from user_manager import DATA, HEADWAY, STOCK, ManagerCase

NAMES = "DISPLAY", "WAYLAND_DISPLAY", "XAUTHORITY", "SSH_AUTH_SOCK", "OTHER"
UNIT = "headway-work-jobs:all.service"
# After SIGTERM, the job with the data "deaf" goes on, and "tidy" exits with the status 0.
HOLD = """#!/bin/sh
read -r name
trap 'touch "term-$name"; case $name in tidy) exit 0;; polite) exit 1;; esac' TERM
touch "started-$name"
until [ -e go ]; do sleep 0.2; done
"""


class WorkerCase(ManagerCase):
    def setUp(self):
        super().setUp()
        (self.home / "show").write_text("echo " + " ".join(f"${{{n}-none}}" for n in NAMES))
        (self.home / "hold").write_text(HOLD)
        self.addCleanup((self.home / "go").touch)
        self.sh("chmod +x hold; headway create jobs --queue")

    def log_in(self, value):
        self.sh("systemctl --user set-environment " + " ".join(f"{n}={value}" for n in NAMES))

    def seen(self):
        return self.sh("headway pub jobs a null --wait")

    def check_logins(self, connection=""):
        self.sh(f"headway {connection} work jobs all --keep-output --install -- sh show")
        self.assertEqual(self.seen(), "none none none none none")
        self.log_in("a")
        self.assertEqual(self.seen(), "a a a a none")
        self.sh(f"systemctl --user restart {UNIT}")
        self.sh("systemctl --user unset-environment " + " ".join(NAMES))
        self.assertEqual(self.seen(), "none none none none a")
        # GNOME does this at a logout.
        pid = self.show("headwayd", "MainPID")
        self.sh("systemctl --user --no-block try-restart dbus.service")
        wait_until(lambda: self.show("headwayd", "MainPID") not in (pid, "0"))
        wait_until(lambda: self.show("headwayd", "SubState") == "running")
        self.log_in("b")
        self.assertEqual(self.seen(), "b b b b a")


class Login(WorkerCase):
    def test_each_job_gets_the_current_login(self):
        self.check_logins()

    def test_what_the_unit_sets_or_unsets_stays(self):
        self.log_in("a")
        folder = self.home / f".config/systemd/user/{UNIT}.d"
        folder.mkdir()
        (self.home / "own.env").write_text("# SSH_AUTH_SOCK=x\nXAUTHORITY=file\n")
        (folder / "own.conf").write_text(
            f"[Service]\nEnvironment=DISPLAY=a\nEnvironmentFile={self.home}/*.env\n"
            f"EnvironmentFile=-{self.home}/missing\n"
            "UnsetEnvironment=WAYLAND_DISPLAY SSH_AUTH_SOCK=c\n"
        )
        self.sh("headway work jobs all --keep-output --install -- sh show")
        self.log_in("b")
        self.assertEqual(self.seen(), "a none file b a")
        self.log_in("c")
        self.assertEqual(self.seen(), "a none file none a")

    def test_a_message_bus_that_hangs_does_not_hold_up_every_job(self):
        silent = self.enterContext(socket.socket(socket.AF_UNIX))
        silent.bind(f"{self.home}/bus")
        silent.listen()
        said = self.sh(
            "seq 20 | headway pub jobs a --lines; http=unix:$XDG_RUNTIME_DIR/headway/http.sock; "
            "MANAGERPID=1 XDG_RUNTIME_DIR=$HOME timeout -k 1 40 "
            "headway --http=$http work jobs all --unit --until-empty -- echo finished 2>&1"
        )
        self.assertEqual((said.count("cannot ask systemd"), said.count("finished")), (1, 20))

    def change_login_under(self, command):
        self.log_in("a")
        self.sh(f"systemd-run --user --same-dir {command} jobs all --keep-output -- sh show")
        self.seen()
        self.log_in("b")
        return self.seen()

    def test_what_a_wrapper_sets_or_unsets_stays(self):
        command = f"env -u DISPLAY SSH_AUTH_SOCK=own {HEADWAY} work --unit"
        self.assertEqual(self.change_login_under(command), "none b b own a")

    def test_an_ordinary_worker_keeps_its_environment(self):
        self.assertEqual(self.change_login_under("headway work"), "a a a a a")


@needs(str(STOCK / "dbus-broker.service"))
class LoginWithBroker(WorkerCase):
    bus_unit = "dbus-broker.service"

    def test_each_job_gets_the_current_login_over_http(self):
        self.check_logins("--http=unix:$XDG_RUNTIME_DIR/headway/http.sock")


class Shutdown(WorkerCase):
    def start_job(self, bus, name):
        self.sh(f"headway pub {bus} a --string {name}")
        wait_until((self.home / f"started-{name}").exists)

    def check_shutdown(self, option, seconds, states):
        self.sh(f"headway work jobs all --attempts=1 --parallel=3 {option} --install -- ./hold")
        for name in "polite", "deaf", "tidy":
            self.start_job("jobs", name)
        began = time.time()
        self.manager.terminate()
        self.manager.wait(seconds + 60)
        self.assertGreater(time.time() - began, seconds + 9)
        for name in "polite", "deaf", "tidy":
            self.assertGreater((self.home / f"term-{name}").stat().st_mtime - began, seconds - 1)
        jobs = self.sh(
            "mkfifo ready; headwayd --no-dbus > ready & trap 'kill $!; wait' EXIT; read _ < ready; "
            "headway --http=unix:$XDG_RUNTIME_DIR/headway/http.sock jobs jobs 1 2 3 --json"
        )
        self.assertEqual([json.loads(job)["state"] for job in jobs.splitlines()], states)

    def test_jobs_get_sigterm_and_then_sigkill_and_keep_their_attempt(self):
        self.check_shutdown("--stop-timeout=2s", 2, ["waiting"] * 3)

    @long
    def test_the_default_wait_is_90_seconds(self):
        self.check_shutdown("", 90, ["waiting"] * 3)

    def test_the_system_unit_of_the_manual_stops_its_job(self):
        """The user manager and its headwayd stand in for those of the system."""
        page = (DATA.parent / "docs/server.md").read_text()
        unit = re.search(r"(?s)```ini\n(\[Unit\].*?)```", page)[1]
        for old, new in (
            ("/usr/local/bin/headway --system", str(HEADWAY)),
            ("/usr/local/bin/render-export", f"{self.home}/hold"),
            ("User=exporter", f"WorkingDirectory={self.home}"),
            ("--stop-timeout=1m", "--stop-timeout=0"),
        ):
            self.assertIn(old, unit)
            unit = unit.replace(old, new)
        (self.units / "render.service").write_text(unit)
        self.sh("headway create exports --queue; systemctl --user start render")
        self.start_job("exports", "polite")
        self.sh("systemctl --user stop render; test -e term-polite")
        self.assertEqual(json.loads(self.sh("headway jobs exports --json"))["state"], "waiting")

    def test_an_installation_without_a_manager_points_to_the_system_unit(self):
        said = self.sh(
            "export XDG_RUNTIME_DIR=$HOME/none DBUS_SESSION_BUS_ADDRESS=unix:path=$HOME/none; "
            "! headway --system work jobs all --install -- true 2>&1"
        )
        heading, page = re.search(r'see "(.*)" in .*/doc/headway/(.*)', said).groups()
        self.assertIn(f"## {heading}\n", (DATA.parent / "docs" / page).read_text())


main()
