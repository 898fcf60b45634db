#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Headway as an administrator installs it: a stock Debian 12 with systemd, its message bus and several users.

Environment: MESON_BUILD: the build folder, configured for the prefix /usr/local.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path.insert(1, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import container  # noqa: E402
from unittest_tap import main  # noqa: E402

SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
MODE = "stat --format='%U:%G %a' "


def install_commands() -> list[str]:
    """Those that the manual names for all users of a machine."""
    with open(os.path.join(SOURCE, "docs", "administration.md"), encoding="utf-8") as file:
        found = re.search(r"all users of a machine.*?```sh\n(.*?)```", file.read(), re.DOTALL)
    assert found is not None
    return found[1].splitlines()


class SystemTest(container.Case):
    def install(self) -> None:
        """`make install` for a machine that has no compiler."""
        subprocess.run(["meson", "install", "-C", os.environ["MESON_BUILD"], "--no-rebuild", "--destdir", self.machine.root], check=True, capture_output=True)
        self.machine.run("glib-compile-schemas /usr/local/share/glib-2.0/schemas")

    def restart(self) -> None:
        self.machine.run("systemctl restart headwayd")

    def test_1_three_commands_install_it_for_all_users(self) -> None:
        make, *others = install_commands()
        self.assertEqual(make, "sudo make install")
        self.assertLessEqual(len(others), 2)
        self.install()
        for command in others:
            self.machine.run(command.removeprefix("sudo "))
        for user in ("root", *container.USERS):
            self.machine.run("headway --system buses", user)

    def test_1_within_its_unit_it_opens_a_port_for_the_live_page(self) -> None:
        link = self.machine.run("headway --system open --print").strip()
        self.restart()
        self.assertIn("<title>Headway", self.machine.run(f"curl --silent '{link}'"))

    def test_1_with_the_steps_of_the_manual_python_finds_the_override(self) -> None:
        self.machine.run("ldconfig")
        program = "import gi; gi.require_version('Headway', '1'); from gi.repository import Headway; print(gi.overrides.Headway.__file__)"
        found = self.machine.run(f'GI_TYPELIB_PATH=$(find /usr/local -name girepository-1.0) python3 -c "{program}"', "alice")
        self.assertRegex(found, r"^/usr/local/lib/.*/gi/overrides/Headway\.py$")

    def test_1_two_users_are_served_by_the_recipe_for_celery(self) -> None:
        """Celery is that of this machine, which has the same Debian."""
        with open(os.path.join(SOURCE, "docs", "celery.md"), encoding="utf-8") as file:
            scripts = dict(re.findall(r"<!-- (\w+) -->\n```sh\n(.*?)```", file.read(), re.DOTALL))
        site = f"{self.machine.root}/opt/site"
        shutil.copytree("/usr/lib/python3/dist-packages", site, ignore_dangling_symlinks=True)
        shutil.copytree(f"{SOURCE}/src/clients/python/headway", f"{site}/headway")
        with open(f"{SOURCE}/tests/celery/shop.py", encoding="utf-8") as source, open(f"{site}/shop.py", "w", encoding="utf-8") as file:
            file.write(source.read())
        self.addCleanup(self.machine.run, "systemctl stop worker; rm /etc/headway/access.d/celery.conf; for bus in '' .results .chords "
                                          ".revoked .control; do headway --system close celery$bus; done")
        self.machine.run(f"useradd --system celery\n{scripts['buses']}{scripts['rules']}")
        environment = "env PYTHONPATH=/opt/site CELERY_BROKER_URL=headway://system CELERY_RESULT_BACKEND=headway://system "
        self.machine.run(f"systemd-run --unit=worker --uid=celery {environment} python3 -m celery -A shop worker -c2")
        program = ("from shop import *; import celery; late = add.apply_async([1, 1], countdown=1); late.revoke(); "
                   "print(celery.chord([add.s(1, 2), add.s(3, 4)], total.s())().get(40), repr(late.get(15, propagate=False)))")
        done = self.machine.try_run(f'{environment} python3 -c "{program}"', "www-data")
        self.assertEqual((done.stdout, done.stderr), ("10 TaskRevokedError('revoked')\n", ""))
        self.assertNotRegex(self.machine.run("journalctl --unit=worker"), r"WARNING.*bus|ERROR")
        for user, url, cause in ("www-data", "", "headway://system the system instance, which runs"), ("alice", "system", "not allowed"):
            self.assertIn(cause, self.machine.try_run(f"{environment} CELERY_BROKER_URL=headway://{url} CELERY_RESULT_BACKEND= "
                                                      "python3 -c 'import shop; shop.note.delay(1)'", user).stderr)

    def test_2_it_starts_at_boot_and_stays_for_its_tcp_address(self) -> None:
        self.machine.run("printf '[headway]\\nhttp-addresses=[\"127.0.0.1:8787\"]\\n' > /etc/headway/headway.conf")
        self.machine.run("systemctl enable headwayd")
        self.machine.reboot()
        self.machine.run("systemctl is-active headwayd")
        self.assertEqual(self.machine.run("curl --silent http://127.0.0.1:8787/health"), '{"status":"ok"}')

    def test_2_prometheus_finds_no_fault_in_its_metrics(self) -> None:
        metrics = self.machine.run("headway --system metrics")
        for name in ("resident_memory_bytes", "start_time_seconds", "version"):
            self.assertIn(f"\nheadway_{name}", metrics)
        done = subprocess.run(["promtool", "check", "metrics"], input=metrics, capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stdout + done.stderr), (0, ""))

    def test_3_reload_applies_good_settings_and_refuses_bad_ones(self) -> None:
        self.machine.run("echo max-buses=7 >> /etc/headway/headway.conf; systemctl reload headwayd")
        self.assertIn("max-buses=7", self.machine.run("journalctl --unit=headwayd"))
        self.machine.run("cp /etc/headway/headway.conf /root; echo max-buses=0 >> /etc/headway/headway.conf")
        self.addCleanup(self.machine.run, "cp /root/headway.conf /etc/headway; systemctl reload headwayd")
        self.assertNotEqual(self.machine.try_run("systemctl reload headwayd").returncode, 0)
        self.assertIn("headway.conf:4: max-buses=0: expected a whole number", self.machine.run("journalctl --unit=headwayd"))

    def test_4_it_cannot_write_its_settings(self) -> None:
        self.assertEqual(self.machine.run(MODE + "/etc/headway"), "root:root 755\n")
        inside = "nsenter --mount --target=$(systemctl show --value --property=MainPID headwayd) "
        self.assertIn("Read-only file system", self.machine.try_run(inside + "touch /etc/headway/headway.conf").stderr)

    def test_5_the_socket_keeps_its_group_and_mode(self) -> None:
        self.machine.run("mkdir -p /etc/systemd/system/headwayd.socket.d; systemctl stop headwayd.socket headwayd; "
                         "printf '[Socket]\\nSocketGroup=alice\\nSocketMode=0660\\n' > /etc/systemd/system/headwayd.socket.d/group.conf; rm -r /run/headway; "
                         "systemctl daemon-reload; systemctl start headwayd.socket")
        self.restart()
        self.assertEqual(self.machine.run(MODE + "/run/headway/http.sock"), "headway:alice 660\n")
        self.machine.run("curl --silent --fail --unix-socket /run/headway/http.sock http://localhost/health", "alice")

    def test_5_the_live_page_uses_a_port_that_systemd_holds(self) -> None:
        self.machine.run("mkdir -p /etc/systemd/system/headwayd.socket.d; systemctl stop headwayd.socket headwayd; "
                         "printf '[Socket]\\nListenStream=127.0.0.1:8788\\n' > /etc/systemd/system/headwayd.socket.d/port.conf; systemctl daemon-reload")
        self.restart()
        self.assertIn("127.0.0.1:8788/#", self.machine.run("headway --system open --print"))

    def test_6_a_run_by_hand_stops_nobody_and_leaves_nothing_of_root(self) -> None:
        refused = self.machine.try_run("/usr/local/libexec/headwayd --system --replace")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("systemctl restart headwayd", refused.stderr)
        self.machine.run("systemctl is-active headwayd; systemctl stop headwayd headwayd.socket")
        # A call before the line that says "ready" would start the service beside it.
        self.machine.run("mkfifo /tmp/ready; /usr/local/libexec/headwayd --system > /tmp/ready & read -r line < /tmp/ready; "
                         "headway --system pub by-hand a 1; kill $!; wait $!")
        self.assertEqual(self.machine.run("find /var/lib/headway /run/headway -user root"), "")
        self.restart()
        self.assertIn("by-hand", self.machine.run("headway --system buses"))

    def test_7_restarts_under_load_lose_no_publish(self) -> None:
        self.restart()
        self.assert_no_publish_is_lost("systemctl restart headwayd")

    def test_8_an_error_stands_where_people_look(self) -> None:
        self.machine.run("systemctl stop headwayd headwayd.socket; cp /etc/headway/headway.conf /root; echo max=1 >> /etc/headway/headway.conf")
        refused = self.machine.try_run("headway --system buses", "alice")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("journalctl --unit=headwayd", refused.stderr)
        self.assertIn('there is no setting "max"', self.machine.run("journalctl --identifier=headwayd --priority=err"))
        self.machine.run("cp /root/headway.conf /etc/headway")
        self.restart()

    def test_9_the_commands_of_the_manual_work(self) -> None:
        with open(os.path.join(SOURCE, "docs", "administration.md"), encoding="utf-8") as file:
            pages = file.read()
        with open(os.path.join(SOURCE, "docs", "backups.md"), encoding="utf-8") as file:
            pages += file.read().partition("## The system instance")[2].partition("## A container")[0]
        with open(os.path.join(SOURCE, "docs", "reference", "storage.md"), encoding="utf-8") as file:
            pages += file.read().partition("### Copies of the state directory")[2]
        blocks = re.findall(r"^```sh\n(.*?)^```", pages, re.MULTILINE | re.DOTALL)[1:]
        self.assertGreater(len(blocks), 4)
        for block in blocks:
            with self.subTest(block):
                self.machine.run(block)
        self.assertEqual(self.machine.run("stat --format=%a /var/backups/headway-*"), "600\n600\n")

    def test_9_the_restore_of_an_archive_brings_back_its_events_in_a_new_epoch(self) -> None:
        with open(os.path.join(SOURCE, "docs", "reference", "storage.md"), encoding="utf-8") as file:
            stop, pack, start = re.search(r"^(systemctl mask .*\n)(\(umask .*\n.*\n)(.*\n.*\n)```", file.read(), re.MULTILINE).groups()
        self.restart()
        self.machine.run("headway --system create packed --queue && headway --system pub packed t 1")
        self.machine.run(stop + pack.replace("/var/backups", "/root") + start)
        self.machine.run("headway --system pub packed t 2")
        epoch = json.loads(self.machine.run("headway --system info packed --json"))["epoch"]
        self.machine.run(f"{stop}mv /var/lib/headway /var/lib/headway.old\ntar --extract --file /root/headway-*.tar -C /var/lib\n{start}")
        self.assertEqual(self.machine.try_run("headway --system log packed --data", "root").stdout.split(), ["1"])
        self.assertNotEqual(json.loads(self.machine.run("headway --system info packed --json"))["epoch"], epoch)

    def test_9_the_restore_of_the_manual_needs_its_backup_before_it_deletes(self) -> None:
        with open(os.path.join(SOURCE, "docs", "backups.md"), encoding="utf-8") as file:
            restore, = re.findall(r"^backup=.*?\n(.*?)^```", file.read(), re.MULTILINE | re.DOTALL)
        self.restart()
        self.machine.run("headway --system create saved --queue && headway --system pub saved t 1 && headway --system backup /root/one.db")
        for backup, events in ("typo", ["1", "2"]), ("one", ["1"]):
            self.machine.run("headway --system pub saved t 2 && systemctl kill --signal=KILL headwayd")
            self.machine.run(f"set +e; backup=/root/{backup}.db\n{restore}")
            self.assertEqual(self.machine.try_run("headway --system log saved --data", "root").stdout.split(), events)


if __name__ == "__main__":
    main()
