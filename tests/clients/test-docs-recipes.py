#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The recipes of docs/recipes.md, run as they stand there."""
import contextlib
import glob
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import time

import harness
from shell_case import ShellCase, blocks
from support import long, needs

JOURNAL_REMOTE = "/lib/systemd/systemd-journal-remote"
MPV_PLUGIN = "/usr/lib/mpv-mpris/mpris.so"


def recipe(heading):
    return blocks("docs/recipes.md", heading)


def waybar_modules():
    return json.loads("{" + recipe("Battery and track in Waybar")[0] + "}")


class RecipeCase(ShellCase):
    def start_bridge_with_battery(self, percent):
        self.start_mock("upower")
        self.wait_for_name("org.freedesktop.UPower")
        self.set_battery(percent)
        return self.start("exec headway bridge desktop")

    def set_battery(self, percent):
        self.run_shell(
            "gdbus call --session -d org.freedesktop.UPower -o /org/freedesktop/UPower "
            f"-m org.freedesktop.DBus.Mock.SetupDisplayDevice 2 2 {percent}.0 40.0 80.0 2.5 3600 0 true battery 1"
        )

    def wake(self):
        for is_sleeping in ("true", "false"):
            self.run_shell(
                "gdbus call --session -d org.freedesktop.login1 -o /org/freedesktop/login1 "
                "-m org.freedesktop.DBus.Mock.EmitSignal org.freedesktop.login1.Manager PrepareForSleep b "
                f'"[<{is_sleeping}>]"'
            )

    def check_wake(self, text):
        self.script("sync.sh", 'echo "$HEADWAY_TOPIC $HEADWAY_ATTEMPT"')
        worker = self.start_worker(text, "desktop", "on-wake")
        self.start_mock("logind")
        self.wait_for_name("org.freedesktop.login1")
        self.start("exec headway bridge desktop")
        # Nothing tells when the bridge has begun to listen.
        harness.wait_for(lambda: self.wake() or worker.lines, "the script")
        self.assertEqual((worker.lines[0], worker.errors), ("system.wake 1", []))


class Triggers(RecipeCase):
    """systemctl does nothing here, and the test starts the command of the unit.
    tests/system/test-session.py has a real systemd.
    """

    def install(self, text):
        """Returns the command of the unit."""
        self.environment["XDG_CONFIG_HOME"] = self.folder
        self.script("bin/systemctl", "")
        self.assertNotIn("drops", self.run_shell(f"exec 2>&1; headway create desktop; {text}"))
        (unit,) = glob.glob(f"{self.folder}/systemd/user/*.service")
        with open(unit, encoding="utf-8") as file:
            line = re.search("^ExecStart=(.*)", file.read(), re.M)[1]
        return "exec " + shlex.join(
            shlex.split(line.replace("$$", "$").replace("%%", "%").replace(r"\x0a", "\n"))
        )

    def finish(self, worker):
        """Returns what the scripts have printed."""
        self.run_shell("headway wait desktop")
        worker.process.terminate()
        self.assertEqual((worker.wait_exit(), worker.errors), (0, []))
        return worker.lines

    def publish(self, *changes):
        """As the bridge does, which tests/dbus/test-dbus-bridge.py checks."""
        for change in changes:
            self.run_shell(
                f'headway pub desktop session.locked {json.dumps(change == "lock")} --retain'
            )
            self.run_shell(f"headway pub desktop session.{change} null")

    def install_lock(self):
        self.script("on-lock.sh", 'echo "$HEADWAY_TOPIC"; while [ -e busy ]; do sleep 0.02; done')
        return self.install(recipe("A script on lock")[0])

    def test_a_script_runs_on_wake(self):
        self.check_wake(self.install(recipe("A script on wake")[0]))

    def test_the_job_on_weekdays_takes_only_its_own_topic(self):
        self.script("standup.sh", 'echo "$HEADWAY_TOPIC"')
        worker = self.start(self.install(recipe("A job at 9:00 on weekdays")[0]))
        self.assertIn("0 9 * * mon-fri", self.run_shell("headway scheduled chores"))
        self.run_shell(
            "headway group create chores cleanup cleanup; headway pub chores cleanup null; "
            "headway pub chores standup null --wait"
        )
        self.assertEqual(self.finish(worker), ["standup"])

    def test_the_job_on_weekdays_has_one_attempt(self):
        self.script("standup.sh", "echo ran >> runs; exit 1")
        self.start(self.install(recipe("A job at 9:00 on weekdays")[0]))
        self.run_shell("! headway pub chores standup null --wait")
        self.assertEqual(self.run_shell("cat runs").split(), ["ran"])

    def wake_twice_while_away(self, age):
        self.script("sync.sh", 'echo "$HEADWAY_ID"')
        command = self.install(
            recipe("A script on wake")[0].replace("--since=10m", f"--since={age}")
        )
        self.run_shell(
            "headway pub desktop system.wake null; headway pub desktop system.wake null; sleep 0.01"
        )
        return self.finish(self.start(command))

    def test_the_end_of_a_command_becomes_a_notification(self):
        desktop = self.start_mock("notification_daemon")
        self.wait_for_name("org.freedesktop.Notifications")
        self.environment["XDG_STATE_HOME"] = self.folder
        self.start(self.install(recipe("A notification when a command ends")[0]))
        self.run_shell("headway run -- sh -c 'exit 3'; headway run --wait -- true 'a\\351<'")
        for text in ('"sh -c \'exit 3\'" "Command failed"', '"true \'a\\351<\'" "Command done"'):
            desktop.wait(lambda: any(text in line for line in desktop.lines), text)
        self.assertFalse(any('"true"' in line for line in desktop.lines))

    def test_only_the_last_wake_counts(self):
        self.assertEqual(self.wake_twice_while_away("10m"), ["2"])

    def test_an_old_wake_runs_nothing(self):
        self.assertEqual(self.wake_twice_while_away("1ms"), [])

    def test_only_the_lock_that_lasts_runs_the_script(self):
        command = self.install_lock()
        self.publish("lock", "unlock", "lock")
        self.assertEqual(self.finish(self.start(command)), ["session.lock"])

    def test_a_lock_that_ended_while_the_worker_was_away_runs_nothing(self):
        command = self.install_lock()
        self.publish("lock", "unlock")
        self.assertEqual(self.finish(self.start(command)), [])

    def test_a_lock_that_ended_while_the_worker_was_busy_runs_nothing(self):
        worker = self.start(self.install_lock())
        self.run_shell("touch busy")
        self.publish("lock")
        worker.wait_lines(1)
        self.publish("unlock", "lock", "unlock")
        self.run_shell("rm busy")
        self.assertEqual(self.finish(worker), ["session.lock"])


@needs("jq", "notify-send", JOURNAL_REMOTE)
class Recipes(RecipeCase):
    def start_module(self, name):
        return self.start(waybar_modules()[name]["exec"])

    def test_the_battery_module_follows_upower_and_hides_without_the_bridge(self):
        bridge = self.start_bridge_with_battery(41)
        module = self.start_module("custom/battery")
        module.wait(lambda: module.lines[-1:] == ["41%"], "the value")
        self.set_battery(40)
        module.wait(lambda: module.lines[-1] == "40%", "the change")
        bridge.kill()
        module.wait(lambda: module.lines[-1] == "", "the empty line")

    def test_the_battery_module_skips_only_a_zero_of_unknown_state(self):
        self.start_bridge_with_battery(41)
        module = self.start_module("custom/battery")
        module.wait_lines(1)
        for percent, state in ((0, 0), (40, 0), (0, 3)):
            self.run_shell(
                "gdbus call --session -d org.freedesktop.UPower -o /org/freedesktop/UPower/devices/DisplayDevice "
                "-m org.freedesktop.DBus.Mock.UpdateProperties org.freedesktop.UPower.Device "
                f'''"{{'Percentage': <{percent}.0>, 'State': <uint32 {state}>}}"'''
            )
            harness.wait_for(
                lambda: f'"percent":{percent},'
                in self.run_shell("headway get desktop power.battery --data"),
                "the value",
            )
        self.assertEqual(module.wait_lines(3), ["41%", "40%", "0%"])

    @needs("mpv", MPV_PLUGIN)
    def test_the_track_module_shows_only_what_is_playing(self):
        def play(title):
            """Returns the name of the player, whose suffix depends on the version of mpv-mpris."""
            self.start(
                f"exec mpv --no-config --no-terminal --ao=null --vo=null --script={MPV_PLUGIN} "
                f"--force-media-title={title} av://lavfi:sine"
            )
            module.wait(lambda: module.lines[-1:] == [title], title)
            return json.loads(self.run_shell("headway get desktop playback --data"))["player"]

        def pause(name):
            self.run_shell(
                f"gdbus call --session -d org.mpris.MediaPlayer2.{name} -o /org/mpris/MediaPlayer2 "
                "-m org.mpris.MediaPlayer2.Player.Pause"
            )

        # GLib logs a critical message if mpv-mpris is slow to connect.
        self.environment.pop("G_DEBUG", None)
        self.environment["DBUS_SYSTEM_BUS_ADDRESS"] = self.server.address
        self.run_shell("headway create desktop")
        self.start("exec headway bridge desktop")
        module = self.start_module("custom/track")
        music = play("Song")
        pause(play("Video"))
        module.wait(lambda: module.lines[-1] == "Song", "the music")
        pause(music)
        module.wait(lambda: module.lines[-1] == "", "the empty line")

    def test_events_and_reminders_become_notifications(self):
        desktop = self.start_mock("notification_daemon")
        self.wait_for_name("org.freedesktop.Notifications")
        worker, alert = recipe("A desktop notification for a topic")
        (reminder,) = recipe("A reminder")
        self.start_worker(worker, "news", "notify")
        self.run_shell(alert + """headway pub news alert.x '"-u $(touch injected)"'\n""" + reminder)
        self.run_shell(r"headway pub news alert.path --string 'C:\351 <b>&'")
        escaped = r'"alert.path" "C:\351 &lt;b&gt;&amp;"'
        desktop.wait(lambda: any(escaped in line for line in desktop.lines), escaped)
        self.assert_scheduled("news", 4 * 60)
        self.run_shell(reminder.replace("=4m", "=50ms"))
        for text in (
            '"alert.disk" "/home is 95% full"',
            '"alert.x" "-u $(touch injected)"',
            '"alert.tea" "Tea is ready"',
        ):
            desktop.wait(lambda: any(text in line for line in desktop.lines), text)
        self.assertFalse(os.path.exists(f"{self.folder}/injected"))

    def test_warnings_of_the_journal_become_events(self):
        def log(priority, message):
            entry = f"__REALTIME_TIMESTAMP={time.time_ns() // 1000}\n__MONOTONIC_TIMESTAMP={time.monotonic_ns() // 1000}\n"
            entry += f'_BOOT_ID={"1" * 32}\nPRIORITY={priority}\nMESSAGE={message}\n\n'
            subprocess.run(
                [JOURNAL_REMOTE, f"--output={self.folder}/journal/test.journal", "-"],
                input=entry,
                text=True,
                capture_output=True,
                check=True,
            )

        os.mkdir(f"{self.folder}/journal")
        self.script(
            "bin/journalctl",
            f'exec {shutil.which("journalctl")} --directory={self.folder}/journal "$@"',
        )
        log(4, "before the start")
        publisher, reader = recipe("The journal as a bus")
        self.run_shell("headway create system")
        self.start(publisher)
        # Nothing tells when journalctl has begun to follow.
        lines = harness.wait_for(
            lambda: log(6, "only information")
            or log(4, 'disk "a" is full')
            or self.run_shell(reader),
            "an event",
        )
        self.assertEqual(set(lines.splitlines()), {'disk "a" is full'})
        trace = "frame " * 1000 + "end"
        log(3, trace)
        harness.wait_for(lambda: trace in self.run_shell(reader), "the long message")

    def assert_scheduled(self, bus, seconds):
        (event,) = map(json.loads, self.run_shell(f"headway scheduled {bus} --json").splitlines())
        self.assertAlmostEqual(event["at"] / 1000, time.time() + seconds, delta=harness.PATIENCE)
        return event["at"]

    def test_the_dead_mans_switch_is_postponed_survives_a_crash_and_fires(self):
        (lines,) = recipe("A dead man's switch")
        self.run_shell(lines)
        first = self.assert_scheduled("alarms", 25 * 3600)
        self.run_shell(lines)
        self.server.restart(9)
        self.assertGreater(self.assert_scheduled("alarms", 25 * 3600), first)
        self.run_shell(lines.replace("=25h", "=50ms"))
        self.assertIn("backup.missing", self.run_shell("headway sub alarms --after=0 --count=1"))
        self.assertEqual(self.run_shell("headway scheduled alarms --json"), "")


@long
@needs("sway", "waybar", "grim", "jq", "mpv")
class Waybar(RecipeCase):
    """The recipe's bar is on one screen.

    A bar on a second screen shows the expected text, and the pixels must be equal.
    """

    def start_sway(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        with open(f"{folder}/config", "w", encoding="utf-8") as file:
            file.write("xwayland disable\noutput * resolution 800x60\n")
        command = ["sway", "--config", file.name]
        if os.geteuid() == 0:
            # sway runs only as an ordinary user.
            shutil.chown(folder, "nobody")
            command = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", *command]
        harness.Program(
            self,
            command,
            {
                "PATH": os.environ["PATH"],
                "XDG_RUNTIME_DIR": folder,
                "WLR_BACKENDS": "headless",
                "WLR_HEADLESS_OUTPUTS": "2",
                "WLR_RENDERER": "pixman",
            },
        )
        self.environment["WAYLAND_DISPLAY"] = f"{folder}/wayland-1"
        harness.wait_for(lambda: os.path.exists(f"{folder}/wayland-1"), "the start of sway")

    def start_waybar(self):
        modules = waybar_modules()
        expected = {
            name: {**module, "exec": f'tail -f {name.removeprefix("custom/")}', "escape": True}
            for name, module in modules.items()
        }
        bars = [
            {
                "output": f"HEADLESS-{number}",
                "height": 30,
                "modules-right": list(modules),
                **content,
            }
            for number, content in ((1, modules), (2, expected))
        ]
        with open(f"{self.folder}/bars.json", "w", encoding="utf-8") as file:
            json.dump(bars, file)
        self.run_shell("touch battery track")
        waybar = self.start("NO_AT_BRIDGE=1 exec waybar --config bars.json")
        self.addCleanup(self.stop_modules, waybar)
        waybar.wait(
            lambda: sum("Bar configured" in line for line in waybar.out + waybar.err) >= 2,
            "both bars",
        )

    def stop_modules(self, waybar):
        """Waybar gives each module a process group of its own, which outlives it but stays in its
        session.
        """
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(ProcessLookupError):
                if os.getsid(pid) == waybar.process.pid:
                    os.kill(pid, signal.SIGKILL)

    def screenshot(self, number):
        command = ["grim", "-t", "ppm", "-o", f"HEADLESS-{number}", "-"]
        return subprocess.check_output(command, env=self.environment, timeout=harness.PATIENCE)

    def expect(self, module, text):
        before = self.screenshot(2)
        with open(f"{self.folder}/{module}", "a", encoding="utf-8") as file:
            print(text, file=file)
        harness.wait_for(
            lambda: before != self.screenshot(2) == self.screenshot(1),
            f'showing "{text}" as the {module}',
        )

    def test_the_bar_follows_the_battery_and_a_real_player(self):
        self.start_sway()
        self.start_waybar()
        bridge = self.start_bridge_with_battery(41)
        self.expect("battery", "41%")
        player = self.start(
            f"exec mpv --no-config --no-terminal --ao=null --vo=null --script={MPV_PLUGIN} "
            '--force-media-title="Rock & <Roll> {in}\nGrün" av://lavfi:sine'
        )
        self.expect("track", "Rock & <Roll> {in} Grün")
        self.set_battery(40)
        self.expect("battery", "40%")
        self.server.restart()
        self.set_battery(39)
        self.expect("battery", "39%")
        player.kill()
        self.expect("track", "")
        bridge.kill()
        self.expect("battery", "")


harness.main()
