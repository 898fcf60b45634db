# SPDX-License-Identifier: LGPL-2.1-or-later
"""The ordinary life of two users on a stock Debian 12 with dconf, ssh, cron, at, sudo and udev."""

import json
import pathlib
import re
import shutil
import subprocess
import time

import container
from unittest_tap import main

SOURCE = pathlib.Path(__file__).parents[2]


def blocks(page, kind="sh"):
    return re.findall(rf"(?ms)^```{kind}\n(.*?)^```", (SOURCE / page).read_text())


def indented(page, word):
    """The indented block that has @word."""
    found = re.findall(r"(?m)(?:^    \S.*\n)+", (SOURCE / page).read_text())
    return next(block for block in found if word in block)


class MachineTest(container.Case):
    @staticmethod
    def prepare(root):
        """The packages are those that `make install` would download."""
        listing = subprocess.check_output(["git", "ls-files", "-z"], cwd=SOURCE, text=True)
        for name in listing.split("\0")[:-1]:
            copy = pathlib.Path(root, "srv/headway", name)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(SOURCE / name, copy, follow_symlinks=False)
        subprocess.run([SOURCE / "scripts/copy-compiler.sh", root], check=True)
        script = (
            "/srv/headway/scripts/install-packages.sh build; apt-get install --yes dbus-broker\n"
            "systemctl disable dbus-broker; systemctl --global disable dbus-broker"
        )
        options = "--quiet", "--register=no", "--keep-unit", "--console=pipe", f"--directory={root}"
        done = subprocess.run(
            ["systemd-nspawn", *options, "sh", "-ec", script], capture_output=True, check=False
        )
        assert done.returncode == 0, done

    def write(self, path, text):
        pathlib.Path(self.machine.root + path).write_text(text)

    def ssh(self, user, script):
        self.write(f"/home/{user}/script", script)
        command = f"ssh -o LogLevel=ERROR -o StrictHostKeyChecking=no {user}@localhost"
        return self.machine.run(f"{command} 'set -e; . ./script' 2>&1")

    def wait_for(self, script, patience=container.PATIENCE):
        deadline = time.monotonic() + patience
        while self.machine.try_run(script).returncode != 0:
            self.assertLess(time.monotonic(), deadline, script)
            time.sleep(0.2)

    def principals(self, user, bus):
        lines = self.ssh(user, f"headway log {bus} --json").splitlines()
        return sorted(json.loads(line)["principal"] for line in lines)

    def test_1_an_administrator_installs_it(self):
        self.write("/etc/hosts", "127.0.0.1 localhost\n")
        self.machine.run(
            "chown -R alice: /srv/headway; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519\n"
            "for user in alice bob; do\n"
            "  install -d -o $user /home/$user/.ssh; chsh -s /bin/bash $user\n"
            "  install -o $user /root/.ssh/id_ed25519.pub /home/$user/.ssh/authorized_keys\n"
            "  loginctl enable-linger $user\n"
            "done\n"
            "echo 'alice ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/alice"
        )
        self.ssh("alice", "cd /srv/headway; (sudo make install; echo $? > status) > log 2>&1 &")
        self.wait_for("test -s /srv/headway/status", 900)
        self.assertEqual(
            self.machine.run("cat /srv/headway/status"), "0\n", self.machine.run("tail /srv/*/log")
        )
        # The system bus reads the policy at once, and complains if its user does not exist.
        policy = self.machine.run("grep 'Headway1.conf$' /srv/headway/build/installed-*.txt")
        self.machine.run("getent passwd headway")
        changed = self.machine.run(f"stat --format=%.9Z /etc/passwd {policy.strip()}").split()
        self.assertLess(*map(float, changed))
        shutil.copytree(
            SOURCE / "src/clients/python/headway",
            f"{self.machine.root}/usr/lib/python3/dist-packages/headway",
        )
        self.ssh("alice", indented("docs/installing.md", "ReloadConfig") + "headway buses")

    def test_2_the_system_instance_as_the_manual_sets_it_up(self):
        first, *as_root = blocks("docs/administration.md")
        self.ssh("alice", f"cd /srv/headway\n{first}")
        # The build has used it.
        self.machine.run("rm -rf /root/.cache")
        for script in as_root:
            self.write("/root/steps", script)
            self.ssh("alice", "sudo sh -e /root/steps")
        self.assertIn("news", self.ssh("alice", "sudo headway --system buses"))
        self.assertIn("sudo -u alice", self.ssh("alice", "! sudo headway buses"))
        self.machine.run("test ! -e /root/.cache")

    def test_3_a_worker_as_a_system_service(self):
        self.write("/etc/systemd/system/render.service", blocks("docs/server.md", "ini")[0])
        self.write("/usr/local/bin/render-export", "#!/bin/sh\necho rendered\n")
        self.machine.run("chmod +x /usr/local/bin/render-export")
        self.ssh("alice", indented("docs/server.md", "useradd"))
        self.ssh("alice", "sudo headway --system pub exports a 1 --wait")

    def test_4_the_first_steps_on_a_server(self):
        start, set_up, work, *_ = blocks("docs/server.md")
        self.write("/home/bob/worker.py", blocks("docs/server.md", "python")[0])
        self.ssh("bob", indented("docs/installing.md", "ReloadConfig").splitlines()[0])
        self.ssh("bob", f"nohup {start.strip()} > ready 2> log & echo $! > pid")
        self.wait_for("test -s /home/bob/ready")
        self.ssh("bob", set_up)
        job = """headway pub exports a '{"format":"csv"}' --wait"""
        self.assertIn("1.csv", self.ssh("bob", f"{work.strip()} > out 2>&1 &\n{job}; kill $!"))
        self.assertNotRegex(self.ssh("bob", "cat log"), "WARNING|CRITICAL")

    def test_5_commands_of_ssh_cron_and_at_have_their_names(self):
        for _ in range(3):
            self.machine.run("ssh -q -tt alice@localhost headway pub deploys done 1 --key=k")
        self.assertEqual(self.principals("alice", "deploys"), ["prog:headway"])
        publish = "/usr/local/bin/headway pub chores done 1 --key=today"
        self.ssh(
            "alice",
            f"echo '{publish}; true' | tee photos.sh > mail.sh\n"
            f"printf '* * * * * %s\\n' 'sh photos.sh' '{publish}' | crontab -\n"
            f"printf '%s\\n' 'sh mail.sh' 'HEADWAY_PROGRAM=late {publish}' | at now",
        )
        self.wait_for("test $(sudo -u alice /usr/local/bin/headway log chores | wc -l) = 4", 150)
        self.assertEqual(
            self.principals("alice", "chores"),
            ["prog:headway", "prog:late", "prog:mail.sh", "prog:photos.sh"],
        )
        self.ssh("alice", "crontab -r")

    def test_6_both_instances_outlast_the_restart_of_their_message_bus(self):
        show = "systemctl --user --machine=alice@ show --value headwayd --property"
        self.ssh("bob", "systemctl --user start dbus; systemctl --user restart dbus")
        for _ in range(3):
            before = self.ssh("alice", "systemctl --user show --value -p MainPID headwayd").strip()
            self.ssh("alice", "systemctl --user restart dbus")
            self.wait_for(f"{show}=MainPID | grep -vx -e 0 -e {before}")
            self.ssh("alice", "headway buses; systemctl --user reset-failed")
        self.assertIn("exports", self.ssh("bob", "headway buses; kill $(cat pid)"))

    def test_7_that_life_has_logged_no_warning(self):
        lines = self.machine.run("journalctl --quiet --priority=warning").splitlines()
        self.assertEqual([line for line in lines if "headway" in line.lower()], [])

    def test_8_dbus_broker_passes_on_why_headwayd_does_not_start(self):
        for program in "dbus-daemon", "dbus-broker":
            self.ssh("bob", "systemctl --user stop headwayd; systemctl --user reset-failed")
            self.assertIn(program, self.ssh("bob", "systemctl --user status dbus"))
            self.ssh("bob", ": > ready; headwayd --no-dbus > ready 2> log & echo $! > pid")
            self.wait_for("test -s /home/bob/ready")
            said = self.ssh("bob", "headway buses; ! timeout 12 headway --session buses")
            self.assertRegex(said, "(?s)exports.*already running")
            self.ssh("bob", "kill $(cat pid); while kill -0 $(cat pid); do sleep 0.1; done")
            self.ssh(
                "bob",
                "systemctl --user stop headwayd dbus.socket; systemctl --user reset-failed\n"
                "systemctl --user enable dbus-broker; systemctl --user start dbus.socket dbus",
            )
        self.assertIn("exports", self.ssh("bob", "headway --session buses"))


if __name__ == "__main__":
    main()
