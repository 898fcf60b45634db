#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The packages of `make deb` in a clean Debian 12: they install, work, and leave nothing when they are purged.

Environment: HEADWAY_DEBS (optional): a folder with packages that are built already. HEADWAY_DEBIAN: see container.py.
"""

import functools
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(1, str(SOURCE / "tests"))
import container  # noqa: E402
from support.links import dead_in_markdown, dead_in_site  # noqa: E402
from unittest_tap import main  # noqa: E402

PACKAGES = "headway headway-doc libheadway-1-0 gir1.2-headway-1 libheadway-dev libheadway-doc python3-headway"
INSTALL = "apt-get install --yes --no-install-recommends"


@functools.cache
def package_folder():
    """deb.sh also fails for a warning of lintian."""
    if "HEADWAY_DEBS" not in os.environ:
        env = {"PATH": os.environ["PATH"], "CC": os.environ.get("CC", "cc"), "DEB_BUILD_OPTIONS": "nocheck"}
        subprocess.run([SOURCE / "scripts/deb.sh"], env=env, stdout=sys.stderr, check=True)
    return pathlib.Path(os.environ.get("HEADWAY_DEBS", SOURCE / "build/deb"))


def copy_packages(names, folder):
    for name in names.split():
        package, = package_folder().glob(f"{name}_*.deb")
        shutil.copy(package, folder)


def run_in_root(root, script):
    """Runs a script in a root that is not booted. All that it starts ends with it."""
    env = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}
    env.update(PATH="/usr/sbin:/usr/bin:/sbin:/bin", HOME="/tmp", XDG_RUNTIME_DIR="/tmp/run", DEBIAN_FRONTEND="noninteractive")
    done = subprocess.run(["unshare", "--pid", "--fork", "--mount", f"--root={root}", "--wd=/tmp", "--mount-proc", "bash", "-ec", script],
                          env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{script}\nexits with {done.returncode}\n{done.stdout[-2000:]}{done.stderr}")
    return done.stdout


def create_root(folder, packages):
    """A Debian with apt and these packages, in which an installation starts no service."""
    root = pathlib.Path(folder, "debian")
    subprocess.run(["mmdebstrap", "--quiet", "--variant=apt", f"--include={packages}", "bookworm", root], check=True)
    shutil.copy("/etc/hosts", root / "etc")
    (root / "usr/sbin/policy-rc.d").write_text("#!/bin/sh\nexit 101\n")
    (root / "usr/sbin/policy-rc.d").chmod(0o755)
    return root


class Packages(unittest.TestCase):
    """The tests run in the order of their names, in one root."""

    @classmethod
    def setUpClass(cls):
        cls.root = create_root(cls.enterClassContext(tempfile.TemporaryDirectory()), "python3-gi,gjs,dbus-daemon")
        copy_packages(PACKAGES, cls.root / "tmp")
        for name, text in re.findall(r"(?ms)^<!-- (\w+\.\w+) -->\n```\w+\n(.*?)^```$", (SOURCE / "docs/clients.md").read_text()):
            (cls.root / "tmp" / name).write_text(text)

    def inside(self, script):
        return run_in_root(self.root, script)

    def first_line(self, command):
        """The message bus starts headwayd, which prints a line of its own into the same output."""
        return self.inside(f"grep -v -m 1 tokenFile <(timeout 60 dbus-run-session -- {command})").strip()

    def test_1_programs_need_no_development_files(self):
        self.inside(f"mkdir -m 700 run; apt-get update; {INSTALL} ./headway_*.deb ./libheadway-1-0_*.deb ./gir*.deb")
        self.assertEqual(self.first_line("python3 -u hello.py"), 'weather.wind {"knots":17}')
        self.assertEqual(self.first_line("gjs -m hello.js"), 'weather.wind {"knots":17}')

    def test_2_the_launcher_is_installed_and_the_login_unit_is_enabled(self):
        self.inside("cd /usr/share; ls applications/org.headway.Headway.desktop icons/hicolor/scalable/apps/org.headway.Headway.svg "
                    "metainfo/org.headway.Headway.metainfo.xml")
        self.inside("test -f /usr/lib/systemd/user/default.target.wants/headwayd-autostart.service")

    def test_2_python_finds_its_override_and_the_library_its_module(self):
        script = "headway buses >&2; headway --http=unix:/tmp/run/headway/http.sock pub news t 7 >&2; python3 -u read.py"
        self.assertRegex(self.first_line(f"sh -ec '{script}'"), r"^\d+ t 7$")

    def test_3_all_packages_install(self):
        self.inside(f"{INSTALL} ./*.deb")
        self.assertIn("-lheadway-1", self.inside("pkg-config --libs headway-1"))
        self.assertIn("Start here", self.inside("cat /usr/share/doc/libheadway-1/start.html"))

    def test_3_celery_runs_a_task_without_pip(self):
        (self.root / "tmp/tasks.py").write_text(
            "import celery, headway.celery\n"
            "app = celery.Celery('tasks', broker='headway://', backend='headway://')\n"
            "@app.task\ndef double(n): return 2 * n\n")
        self.inside(f"{INSTALL} ./python3-headway_*.deb python3-celery")
        script = ('headway buses >&2; python3 -m celery -A tasks worker -P solo >&2 & '
                  'python3 -c "import tasks; print(tasks.double.delay(21).get())"')
        self.assertEqual(self.first_line(f"sh -ec '{script}'"), "42")

    def test_3_the_links_between_the_pages_of_the_manual_work(self):
        share = self.root / "usr/share"
        self.assertEqual(dead_in_markdown(share / "doc/headway"), [])
        self.assertEqual(dead_in_site(share / "doc/headway/html"), [])
        self.assertEqual(dead_in_site(share / "devhelp/books/headway"), [])
        self.assertTrue((share / "doc/headway/NEWS.md").exists())

    def test_4_tab_completes_commands(self):
        self.inside(f"{INSTALL} bash-completion")
        keys = r". /usr/share/bash-completion/bash_completion\nheadway \t\t\025exit\n"
        self.assertRegex(self.inside(f"printf '{keys}' | bash --norc -i 2>&1"), r"(?s)\bbuses\b.*\btop\b|\btop\b.*\bbuses\b")

    def test_5_a_purge_leaves_no_file(self):
        self.inside(f"apt-get purge --yes {PACKAGES}")
        self.assertEqual(self.inside("find / -xdev -path /tmp -prune -o -iname '*headway*' -print"), "")


class Desktop(unittest.TestCase):
    """Jobs of the manual, typed by an ordinary user on a booted system. The tests run in the order of their names.

    A container has no battery and cannot sleep, so mocks replace UPower and logind, under the bus policies of the real ones.
    """

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        root = create_root(folder, "systemd-sysv,dbus,dbus-user-session,libglib2.0-bin,upower,python3-dbusmock")
        copy_packages("headway libheadway-1-0", root / "tmp")
        run_in_root(root, f"apt-get update; {INSTALL} ./*.deb")
        (root / "etc/dbus-1/system.d/mocks.conf").write_text(
            '<busconfig><policy user="root"><allow send_interface="org.freedesktop.DBus.Mock"/></policy></busconfig>')
        cls.machine = container.Container(folder)
        cls.addClassCleanup(cls.machine.stop)
        cls.machine.run("""loginctl enable-linger alice; systemctl start user@$(id -u alice)
            systemctl mask --runtime --now upower systemd-logind
            for name in upower logind; do systemd-run /usr/bin/python3 -m dbusmock --system --template $name; done
            for name in UPower login1; do gdbus wait --system --timeout 50 org.freedesktop.$name; done""")
        cls.live_state = ["systemctl --user enable --now headway-bridge", "headway sub desktop power.battery --values --data"]
        cls.on_wake = ["headway work desktop on-wake system.wake --from=now --newest-only -- ./sync.sh"]
        cls.queue = re.search(r"(?ms)^```sh\n(.*?)^```$", (SOURCE / "docs/jobs.md").read_text())[1].splitlines()

    def shell(self, script):
        return self.machine.run(f"cd; export XDG_RUNTIME_DIR=/run/user/$(id -u)\n{script}", "alice")

    def start(self, name, *lines):
        """Runs the lines as in a terminal of their own, which prints to the file @name."""
        script = shlex.quote("\n".join(lines))
        self.shell(f"touch {name}; systemd-run --user --unit={name} --description={name} --same-dir -p StandardOutput=append:$HOME/{name} sh -ec {script}")

    def wait_for_line(self, name, line):
        self.shell(f"""until grep --fixed-strings --line-regexp {shlex.quote(line)} {name}; do
            systemctl --user is-active --quiet {name} || {{ cat {name}; exit 1; }}; sleep 0.1; done""")

    def write_script(self, name, text):
        self.shell(f"printf '#!/bin/sh\\n%s\\n' {shlex.quote(text)} > {name}; chmod +x {name}")

    def call_mock(self, name, call):
        self.machine.run(f"gdbus call --system -d org.freedesktop.{name} -o /org/freedesktop/{name} -m org.freedesktop.DBus.Mock.{call}")

    def set_battery(self, percent):
        self.call_mock("UPower", f"SetupDisplayDevice 2 2 {percent}.0 40.0 80.0 2.5 3600 0 true battery 1")

    def bridge_state(self):
        return set(self.shell("systemctl --user show --property=LoadState,UnitFileState,ActiveState headway-bridge").split())

    def test_1_the_bridge_is_installed_but_not_enabled(self):
        self.assertEqual(self.bridge_state(), {"LoadState=loaded", "UnitFileState=disabled", "ActiveState=inactive"})

    def test_2_a_bar_shows_live_state(self):
        self.set_battery(41)
        self.start("bar", *self.live_state)
        self.wait_for_line("bar", '{"percent":41,"state":"discharging"}')
        self.set_battery(40)
        self.wait_for_line("bar", '{"percent":40,"state":"discharging"}')

    def test_3_a_script_runs_on_wake_and_is_retried(self):
        self.write_script("sync.sh", 'echo "$HEADWAY_TOPIC $HEADWAY_ATTEMPT"; [ "$HEADWAY_ATTEMPT" = 2 ]')
        self.start("wake", *self.on_wake)
        self.shell("until headway group list desktop | grep on-wake; do sleep 0.1; done")
        for is_sleeping in ("true", "false"):
            self.call_mock("login1", f"EmitSignal org.freedesktop.login1.Manager PrepareForSleep b '[<{is_sleeping}>]'")
        self.wait_for_line("wake", "system.wake 2")
        self.assertEqual(self.shell("grep ^system wake"), "system.wake 1\nsystem.wake 2\n")

    def test_4_a_worker_gets_a_job(self):
        create, work, publish = self.queue
        self.write_script("resize.sh", 'echo "resizing $(cat)"')
        self.shell(create)
        self.start("worker", work)
        self.shell(publish)
        self.wait_for_line("worker", "resizing cat.jpg")

    def test_5_a_waiting_job_and_the_bridge_survive_a_reboot(self):
        _, work, publish = self.queue
        self.shell("systemctl --user stop worker; rm worker\n" + publish.replace("cat.jpg", "dog.jpg"))
        self.machine.reboot()
        self.machine.run("systemctl start user@$(id -u alice)")
        self.start("worker", work)
        self.wait_for_line("worker", "resizing dog.jpg")
        self.assertEqual(self.shell("cat worker"), "resizing dog.jpg\n")
        self.assertEqual(self.bridge_state(), {"LoadState=loaded", "UnitFileState=enabled", "ActiveState=active"})

    def test_6_the_journal_has_no_warning(self):
        journal = "journalctl --quiet --identifier=headway --identifier=headwayd --output=cat"
        self.assertNotEqual(self.machine.run(journal), "")
        self.assertEqual(self.machine.run(f"{journal} --priority=warning"), "")


class Server(container.Case):
    INSTALL = "dpkg --install /root/*.deb"

    def test_1_the_package_works_for_all_users(self):
        copy_packages("headway libheadway-1-0", pathlib.Path(self.machine.root, "root"))
        self.machine.run(self.INSTALL)
        for user in ("root", *container.USERS):
            self.machine.run("headway --system buses", user)

    def test_2_upgrades_under_load_lose_no_publish(self):
        ask = "systemctl show --property=MainPID headwayd"
        before = self.machine.run(ask)
        self.assert_no_publish_is_lost(self.INSTALL)
        self.assertNotEqual(self.machine.run(ask), before)


if __name__ == "__main__":
    main(container.missing() or "")
