#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Permanent workers and reminders under the systemd user manager of a stock Debian 12.

Environment: MESON_BUILD: the build folder, configured for the prefix /usr/local.
"""

import json
import os
import re
import shlex
import subprocess
import time

import container
from unittest_tap import main

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FOLDER = '/home/alice/50% of $HOME\'s "files" '
ARGUMENTS = [
    "a b",
    "",
    "'",
    '"',
    "%h",
    "100%",
    "$HOME",
    "${HOME}",
    "$$",
    ";",
    "\\",
    "\\n",
    "line\nfeed",
    "ü",
    "--install",
    "#",
]
RECORD = "import json, os, sys; print(json.dumps([os.getcwd(), *sys.argv[1:]]), file=open(os.path.expanduser('~/seen'), 'a'))"
REQUEST = (
    "curl --silent --fail --unix-socket $XDG_RUNTIME_DIR/headway/http.sock http://localhost/health"
)


class SessionTest(container.Case):
    def user(self, script):
        """Runs a script as in a terminal of the session."""
        path = os.path.join(self.machine.root, "home/alice/script")
        with open(path, "w", encoding="utf-8") as file:
            file.write("cd; export XDG_RUNTIME_DIR=/run/user/$(id -u)\n" + script)
        return self.machine.run("sh -e /home/alice/script", "alice")

    def wait_for(self, script, user="root"):
        deadline = time.monotonic() + container.PATIENCE
        while self.machine.try_run(script, user).returncode != 0:
            self.assertLess(time.monotonic(), deadline, script)
            time.sleep(0.1)

    def log_in(self):
        self.machine.run(
            "systemd-run --unit=login --collect --uid=alice --property=PAMName=login sleep infinity"
        )
        self.wait_for("systemctl is-active user@1000")

    def log_out(self):
        self.machine.run("loginctl terminate-user alice")

    def wait_logged_out(self):
        self.wait_for("test ! -e /run/user/1000 && ! systemctl is-active login")

    def counts(self, bus):
        (group,) = json.loads(self.user(f"headway group list {bus} --json"))
        return {
            key: group[key]
            for key in ("waiting", "inFlight", "retrying", "done", "failed")
            if group[key]
        }

    def assert_desktop_lost_nothing(self):
        groups = json.loads(self.user("headway group list desktop --json"))
        self.assertEqual(
            [(group["lost"], group["lostUnknown"]) for group in groups], [(0, False)] * 2
        )
        self.assertNotRegex(
            self.machine.run("journalctl --identifier=headway --identifier=headwayd"),
            "jobs was lost|lost jobs",
        )

    def test_1_installing_needs_a_service_manager(self):
        subprocess.run(
            [
                "meson",
                "install",
                "-C",
                os.environ["MESON_BUILD"],
                "--no-rebuild",
                "--destdir",
                self.machine.root,
            ],
            check=True,
            capture_output=True,
        )
        self.machine.run("glib-compile-schemas /usr/local/share/glib-2.0/schemas")
        self.assertIn(
            "systemctl --user",
            self.machine.try_run("headway work jobs g --install -- true", "alice").stderr,
        )
        self.machine.run("test ! -e /home/alice/.config")

    def test_2_a_login_without_reminders_starts_no_daemon(self):
        self.log_in()
        self.assertEqual(
            self.user("systemctl --user show --value --property=ActiveState headwayd"), "inactive\n"
        )

    def test_3_the_unit_has_the_same_arguments_and_directory(self):
        command = shlex.join(["python3", "-c", RECORD, *ARGUMENTS])
        folder = shlex.quote(FOLDER)
        name = self.user(
            f"mkdir {folder}; cd {folder}; headway --session work a~b g --install -- {command}"
        ).strip()
        self.assertEqual(name, "headway-work-a\\x7eb:g.service")
        self.user("headway pub a~b t 1")
        self.wait_for("test -s /home/alice/seen")
        self.assertEqual(json.loads(self.user("cat seen")), [FOLDER, *ARGUMENTS])
        self.assertEqual(self.user("stat --format=%a .config/systemd/user/headway-work*"), "600\n")

    def test_4_a_deleted_group_does_not_come_back(self):
        self.user("headway group delete a~b g")
        self.wait_for("! grep -qs 'a~[b]' /proc/[0-9]*/cmdline")
        self.assertEqual(
            self.user("systemctl --user show --value --property=SubState 'headway-work-a\\x7eb:g'"),
            "dead\n",
        )
        self.log_out()
        self.wait_logged_out()
        self.log_in()
        self.wait_for("test $(journalctl --identifier=headway | grep -c 'was deleted') = 2")
        self.assertEqual(self.user("wc -l < seen"), "1\n")
        self.user(
            "headway work a~b g --uninstall; test -z \"$(find .config -name 'headway-work*')\""
        )

    def test_5_a_logout_lets_the_job_finish_and_a_login_resumes(self):
        with open(os.path.join(SOURCE, "docs", "jobs.md"), encoding="utf-8") as file:
            install, uninstall = re.search(
                r"^(.* --install .*)\n(.* --uninstall)$", file.read(), re.MULTILINE
            ).groups()
        script = "#!/bin/sh\necho start $HEADWAY_ID | tee -a trace; until [ -e go ]; do sleep 0.1; done; echo end $HEADWAY_ID >> trace\n"
        self.user(
            f"printf %s {shlex.quote(script)} > resize.sh; chmod +x resize.sh; {install}; seq 2 | headway pub uploads t --lines"
        )
        self.wait_for("test -s /home/alice/trace")
        self.log_out()
        self.wait_for("journalctl --identifier=headway | grep 'waiting for 1 running job'")
        self.machine.run("touch /home/alice/go")
        self.wait_logged_out()
        self.assertEqual(self.machine.run("cat /home/alice/trace"), "start 1\nend 1\n")
        self.log_in()
        self.wait_for("grep 'end 2' /home/alice/trace")
        self.user(uninstall)
        self.assertEqual(
            (self.user("cat trace"), self.counts("uploads")),
            ("start 1\nend 1\nstart 2\nend 2\n", {"done": 2}),
        )

    def test_6_a_conflict_with_the_group_installs_nothing(self):
        self.assertIn(
            "GroupExists",
            self.user("! headway work uploads thumbnails --ordered --install -- true 2>&1"),
        )
        self.assertIn(
            "is not installed", self.user("! headway work uploads thumbnails --uninstall 2>&1")
        )

    def test_6_a_unit_that_could_not_be_enabled_can_be_removed(self):
        self.assertEqual(
            self.user(
                "export XDG_CONFIG_HOME=~/other; ! headway work x g --install -- true\n"
                "headway work x g --uninstall; find other -type f"
            ),
            "",
        )

    def test_6_a_unit_passes_on_noncharacters(self):
        self.user("headway work odd g --install -- touch odd\ufffe\ufdd0; headway pub odd t 1")
        self.wait_for("ls /home/alice/odd*")
        self.user("test -e odd\ufffe\ufdd0; headway work odd g --uninstall")

    def test_6_a_unit_waits_for_a_missing_command(self):
        self.user(
            "cp /bin/touch late; headway work late g --arg --install -- ./late; mv late away\n"
            "systemctl --user restart headway-work-late:g; headway pub late t --string found"
        )
        self.wait_for("journalctl --identifier=headway | grep 'late. not found'")
        self.user("rm -f found; mv away late")
        self.wait_for("test -e /home/alice/found")
        self.user("headway work late g --uninstall")

    def test_6_queued_commands_start_while_the_user_manager_is_slow(self):
        manager = self.machine.run("systemctl show --value --property=MainPID user@1000").strip()
        self.machine.run(f"taskset --pid 1 {manager}; chrt --idle --pid 0 {manager}")
        self.addCleanup(self.machine.run, f"chrt --other --pid 0 {manager}")
        self.user(
            "for n in $(seq 10); do taskset 1 headway run --queue=slow --wait grep headway-run-slow /proc/self/cgroup\n"
            "while systemctl --user is-active 'headway-run-*'; do systemctl --user stop 'headway-run-*'; done; done"
        )

    def test_6_queued_commands_run_in_a_unit_until_the_logout(self):
        self.user(
            """mkdir queue; cd queue
            test "$(headway run --wait sh -c 'echo $0; cat /proc/self/cgroup' '$HOME' | grep -c 'HOME\\|/headway-run-run-.*service')" -ge 2
            headway run -- sh -c 'echo first >> starts; sleep 600'; headway run -- sh -c 'echo second >> starts'"""
        )
        self.wait_for("test -s /home/alice/queue/starts")
        self.assertEqual(
            self.user("systemctl --user show --value --property=OOMPolicy 'headway-run-*'"),
            "continue\n",
        )
        self.log_out()
        self.wait_logged_out()
        self.log_in()
        # The hint waits for as long as a worker may need to start.
        self.wait_for(
            "XDG_RUNTIME_DIR=/run/user/1000 headway jobs run 2>&1 | grep -e --resume", "alice"
        )
        self.assertRegex(
            self.user("headway jobs run 2>&1"),
            r"(?s)failed.*interrupted by a logout.*headway run --resume",
        )
        self.assertEqual(
            self.user("headway run --resume; headway wait run 3; cat queue/starts"),
            "first\nsecond\n",
        )
        self.wait_for(
            "test -z \"$(XDG_RUNTIME_DIR=/run/user/1000 systemctl --user list-units --all --quiet 'headway-run-*')\"",
            "alice",
        )
        self.user(
            "headway run -- sh -c 'echo third >> queue/starts; sleep 600'; headway run -- sh -c 'echo fourth >> queue/starts'"
        )
        self.wait_for("grep third /home/alice/queue/starts")
        self.user("systemctl --user kill --signal=KILL 'headway-run-*'")
        self.wait_for("grep fourth /home/alice/queue/starts")
        self.assertIn("interrupted", self.user("headway jobs run 4"))

    def test_7_a_reminder_survives_a_reboot(self):
        self.user("headway pub reminders tea 1 --in=1h --key=tea")
        self.machine.reboot()
        self.log_in()
        self.wait_for("XDG_RUNTIME_DIR=/run/user/1000 systemctl --user is-active headwayd", "alice")
        self.assertEqual(self.user("headway scheduled reminders --cancel=tea"), "1\n")
        self.log_out()
        self.wait_logged_out()
        self.assertEqual(self.machine.run("find /home/alice -name autostart"), "")

    def test_8_the_recipes_for_wake_and_lock_run_as_units(self):
        with open(os.path.join(SOURCE, "docs", "recipes.md"), encoding="utf-8") as file:
            recipes = "".join(
                re.findall(r"```sh\n(headway work desktop .*?)```", file.read(), re.DOTALL)
            )
        self.log_in()
        self.user(
            "printf '#!/bin/sh\\ntouch $HEADWAY_TOPIC\\n' | tee sync.sh > on-lock.sh; chmod +x *.sh\n"
            "systemctl --user enable headway-bridge\n"
            f"headway pub desktop session.locked true --retain\n{recipes}"
            "headway pub desktop session.lock null; headway pub desktop system.wake null"
        )
        self.wait_for("cd /home/alice; test -e session.lock -a -e system.wake")
        self.assertNotIn("drops jobs", self.machine.run("journalctl --identifier=headway"))
        self.machine.reboot()
        self.log_in()
        self.user("rm system.wake; headway pub desktop system.wake null")
        self.wait_for("test -e /home/alice/system.wake")
        self.assert_desktop_lost_nothing()

    def test_9_the_steps_of_the_manual_give_http_clients_a_daemon(self):
        with open(os.path.join(SOURCE, "docs", "clients.md"), encoding="utf-8") as file:
            steps = "".join(re.findall(r"(?m)^    (systemctl --user .*\n)", file.read()))
        # A client that is just connecting starts headwayd, and systemd then cancels a stop.
        self.user(
            "systemctl --user disable --now headway-bridge\n"
            "for unit in 'desktop on-wake' 'desktop on-lock' 'long g'; do\n"
            "    headway work $unit --uninstall || true\n"
            "done"
        )
        self.user(f"headway buses; systemctl --user stop headwayd; if {REQUEST}; then false; fi")
        self.user(
            f"headway buses\n{steps}{REQUEST}; systemctl --user stop headwayd; {REQUEST}; headway buses"
        )
        self.machine.reboot()
        self.log_in()
        self.user(REQUEST)

        with open(os.path.join(SOURCE, "docs", "server.md"), encoding="utf-8") as file:
            start, stop = re.search(
                r"(?ms)^(headwayd --no-dbus .*?)$.*?`(systemctl --user stop .*?)`",
                file.read(),
            ).groups()
        self.user(f"{stop}; systemd-run --user --unit=by-hand {start}")
        self.wait_for("curl --silent --fail http://127.0.0.1:8787/health")
        self.user(
            f"headway buses; {REQUEST}; if systemctl --user is-active headwayd; then false; fi; systemctl --user stop by-hand"
        )

    def test_9_the_steps_to_restore_keep_clients_from_starting_the_daemon(self):
        with open(os.path.join(SOURCE, "docs", "backups.md"), encoding="utf-8") as file:
            stop, rest = re.search(r"(?ms)^(systemctl --user .*?\n)(.*?)^```", file.read()).groups()
        self.user(
            "headway create orders --storage=durable; headway pub orders sold 1; headway backup orders.db; headway pub orders sold 2"
        )
        self.user("systemctl --user stop headwayd; systemctl --user enable --now headwayd.socket")
        self.user(
            f"{stop}headway buses || true\n{REQUEST} --max-time 5 || true\n{rest}headway pub orders sold 3"
        )
        self.assertEqual(self.user("headway log orders --data || true").split(), ["1", "3"])
        self.user(f"systemctl --user stop headwayd; {REQUEST}")

    def test_9_a_logout_releases_a_job_that_takes_too_long(self):
        self.user(
            "headway work long g --attempts=1 --install -- sh -c 'echo $HEADWAY_ATTEMPT >> attempts; [ -e short ] || sleep 600'\n"
            "headway pub long t 1"
        )
        self.wait_for("test -s /home/alice/attempts")
        self.user("touch short")
        self.log_out()
        time.sleep(85)
        self.wait_logged_out()
        self.log_in()
        self.wait_for("test $(grep -cx 1 /home/alice/attempts) = 2")
        self.assert_desktop_lost_nothing()


if __name__ == "__main__":
    main()
