#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway bridge` on private message buses: against python3-dbusmock, mpv, and services that
misbehave.
"""

from __future__ import annotations

import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import time
import types
from typing import Any

from daemon_harness import PATIENCE, Case, Client, GLib, Refused, main, wait_until
from bridged_service import STANDARD, Service
from raw import MIB, Raw, is_sanitized, memory
from support import IS_LONG, MessageBus, long, needs

HERE = pathlib.Path(__file__).resolve().parent

# Only the suite `long` holds the bridge to its second, which a loaded machine could not.
SECOND = 1.0 if IS_LONG else PATIENCE
V = GLib.Variant
MOCK = "org.freedesktop.DBus.Mock"
UPOWER, LOGIND, NETWORK = (
    f"org.freedesktop.{name}" for name in ("UPower", "login1", "NetworkManager")
)
DISPLAY = "/org/freedesktop/UPower/devices/DisplayDevice"
MPRIS, PLAYER = "/org/mpris/MediaPlayer2", "org.mpris.MediaPlayer2.Player"
THING = "org.example.Thing"
MPV_PLUGIN = "/usr/lib/mpv-mpris/mpris.so"


class BridgeCase(Case):
    def setUp(self) -> None:
        super().setUp()
        os.mkdir(f"{self.folder}/system")
        self.system_bus = MessageBus(f"{self.folder}/system")
        self.addCleanup(self.system_bus.stop)
        self.environment = {
            **os.environ,
            "LC_ALL": "C.UTF-8",
            "HOME": self.folder,
            "XDG_SESSION_ID": "",
            "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address,
            "DBUS_SYSTEM_BUS_ADDRESS": self.system_bus.address,
        }
        self.daemon = self.run_daemon()
        self.own = self.client()
        self.system = Client(self.system_bus.address)
        self.addCleanup(self.system.connection.close, None, None)
        self.log = pathlib.Path(self.folder, "bridge.log")
        self.bus = "b"

    def spawn(self, *command: str, errors: Any = subprocess.DEVNULL) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(
            command,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=errors,
        )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def start_bridge(self, *words: str) -> subprocess.Popen[bytes]:
        with self.log.open("ab") as errors:
            self.bridge = bridge = self.spawn(
                os.environ["HEADWAY"], "bridge", self.bus, *words, errors=errors
            )
        self.addCleanup(lambda: bridge.poll() is not None or self.stop_bridge(bridge))
        return bridge

    def stop_bridge(self, bridge: subprocess.Popen[bytes]) -> None:
        bridge.terminate()
        self.assertEqual(bridge.wait(PATIENCE), 0, self.log.read_text())

    def service(
        self, name: str, objects: dict[str, Any], address: str | None = None, **more: Any
    ) -> Service:
        service = Service(address or self.message_bus.address, name, objects, **more)
        self.addCleanup(service.stop)
        return service

    def fetch(self, after: int = 0, **options: GLib.Variant) -> list[Any]:
        try:
            return [
                event
                for event in self.own.bus(self.bus, "Fetch", "(tua{sv})", after, 1024, options)[0]
                if event[0]
            ]
        except Refused as refused:
            self.assertEqual(refused.word, "NoSuchBus")
            return []

    def values(self) -> dict[str, Any]:
        return {event[1]: json.loads(event[5]) for event in self.fetch(values=V("b", True))}

    def events(self, *patterns: str) -> list[tuple[str, Any]]:
        return [
            (event[1], json.loads(event[5])) for event in self.fetch(patterns=V("as", patterns))
        ]

    def expect(self, look: Any, wanted: Any, patience: float = SECOND) -> None:
        deadline = time.monotonic() + patience
        # A second look could differ: a restarted headwayd removes the saved values before the
        # bridge restores them.
        while (seen := look()) != wanted and time.monotonic() < deadline:
            time.sleep(0.01)
        self.assertEqual(seen, wanted, self.log.read_text())


@long(also_small=True)
class DesktopTest(BridgeCase):
    def mock(self, template: str, name: str) -> subprocess.Popen[bytes]:
        process = self.spawn(sys.executable, "-m", "dbusmock", "--system", "--template", template)
        wait_until(
            lambda: self.system.call(
                "/",
                "org.freedesktop.DBus",
                "NameHasOwner",
                "(s)",
                name,
                destination="org.freedesktop.DBus",
            )[0],
            name,
        )
        return process

    def control(
        self, name: str, method: str, signature: str, *values: Any, path: str | None = None
    ) -> Any:
        return self.system.call(
            path or "/" + name.replace(".", "/"), MOCK, method, signature, *values, destination=name
        )

    def set_battery(self, percent: float, state: int) -> None:
        self.control(
            UPOWER,
            "SetupDisplayDevice",
            "(uuddddxxbsu)",
            2,
            state,
            percent,
            1.0,
            2.0,
            1.0,
            60,
            0,
            True,
            "battery",
            1,
        )

    @needs("module:dbusmock")
    def test_power_follows_upower_through_restarts_of_both_sides(self) -> None:
        self.start_bridge()
        upower = self.mock("upower", UPOWER)
        self.expect(self.values, {"power.source": "ac"})
        self.set_battery(41.4, 2)
        self.control(UPOWER, "UpdateProperties", "(sa{sv})", UPOWER, {"OnBattery": V("b", True)})
        wanted = {
            "power.source": "battery",
            "power.battery": {"percent": 41, "state": "discharging"},
        }
        self.expect(self.values, wanted)
        before = self.events("power.battery")
        for percent in (41.2, 40.6, 39.5):
            self.control(
                UPOWER,
                "UpdateProperties",
                "(sa{sv})",
                UPOWER + ".Device",
                {"Percentage": V("d", percent)},
                path=DISPLAY,
            )
        wanted["power.battery"]["percent"] = 40
        self.expect(
            lambda: self.events("power.battery"),
            [*before, ("power.battery", wanted["power.battery"])],
        )
        for number in (signal.SIGTERM, signal.SIGKILL):
            self.daemon.stop(number)
            self.daemon = self.run_daemon()
            self.expect(self.values, wanted)
        upower.kill()
        self.expect(self.values, {})
        self.mock("upower", UPOWER)
        self.expect(self.values, {"power.source": "ac"})
        self.assertEqual(self.log.read_text(), "")

    @needs("module:dbusmock")
    def test_lock_sleep_and_network(self) -> None:
        self.mock("logind", LOGIND)
        self.mock("networkmanager", NETWORK)
        sessions = [
            self.control(LOGIND, "AddSession", "(ssusb)", name, "seat0", uid, "user", True)[0]
            for name, uid in (("c1", os.getuid() + 1), ("c2", os.getuid()))
        ]

        def lock(session: str, is_locked: bool) -> None:
            self.system.call(
                session, LOGIND + ".Session", "SetLockedHint", "(b)", is_locked, destination=LOGIND
            )

        def emit(member: str, signature: str, *values: GLib.Variant) -> None:
            self.control(
                LOGIND, "EmitSignal", "(sssav)", LOGIND + ".Manager", member, signature, values
            )

        lock(sessions[0], True)
        self.start_bridge()
        self.expect(self.values, {"session.locked": False, "network.state": "online"})
        lock(sessions[1], True)
        for state, word in (
            (60, "limited"),
            (20, "offline"),
            (50, "limited"),
            (40, "offline"),
            (70, "online"),
        ):
            self.control(NETWORK, "SetGlobalConnectionState", "(u)", state, path="/org/freedesktop")
            self.expect(self.values, {"session.locked": True, "network.state": word})
        emit("PrepareForSleep", "s", V("s", "wrong type"))
        for is_starting in (True, False):
            emit("PrepareForSleep", "b", V("b", is_starting))
        self.expect(
            lambda: self.events("system.*"), [("system.sleep", None), ("system.wake", None)]
        )
        # A graphical session that starts later is the one that counts, for as long as it lasts.
        later = self.control(
            LOGIND, "AddSession", "(ssusb)", "c3", "seat0", os.getuid(), "user", True
        )[0]
        self.control(
            LOGIND,
            "UpdateProperties",
            "(sa{sv})",
            LOGIND + ".Session",
            {"Type": V("s", "wayland")},
            path=later,
        )
        for member, is_locked in (("SessionNew", False), ("SessionRemoved", True)):
            emit(member, "so", V("s", "c3"), V("o", later))
            self.expect(lambda: self.values()["session.locked"], is_locked)

    @needs("mpv", MPV_PLUGIN)
    def test_a_real_player(self) -> None:
        self.start_bridge()
        # If mpv-mpris needs more than 100 ms to connect, it emits a signal without a connection.
        # GLib logs that as critical, which the G_DEBUG of the tests would make fatal.
        self.environment.pop("G_DEBUG", None)
        player = self.spawn(
            "mpv",
            "--no-config",
            "--no-terminal",
            "--ao=null",
            "--vo=null",
            f"--script={MPV_PLUGIN}",
            '--force-media-title=Ä "sine"',
            "av://lavfi:sine",
        )
        wanted = {"status": "playing", "title": 'Ä "sine"', "artist": "", "album": ""}
        # Newer versions of mpv-mpris always add a suffix to their name.
        self.expect(lambda: "playback" in self.values(), True, PATIENCE)
        name = self.values()["playback"]["player"]
        self.assertRegex(name, r"^mpv(\.|$)")
        self.expect(
            self.values, {f"media.{name}": wanted, "playback": {"player": name, **wanted}}, PATIENCE
        )
        self.own.call(MPRIS, PLAYER, "Pause", destination=f"org.mpris.MediaPlayer2.{name}")
        wanted["status"] = "paused"
        self.expect(self.values, {f"media.{name}": wanted, "playback": {"player": name, **wanted}})
        player.kill()
        self.expect(self.values, {})

    def test_playback_is_the_player_that_plays_or_else_the_last_that_did(self) -> None:
        players: dict[str, Service] = {}
        self.start_bridge()
        for name, status, wanted in (
            ("idle", "Stopped", None),
            ("music", "Paused", "music paused"),
            ("music", "Playing", "music playing"),
            ("video", "Playing", "video playing"),
            ("music", "Playing", "video playing"),
            ("video", "Paused", "music playing"),
            ("music", "Stopped", "music stopped"),
            ("video", "Stopped", "music stopped"),
            ("late", "Paused", "music stopped"),
            ("music", None, "video stopped"),
            ("late", None, "video stopped"),
            ("video", None, None),
        ):
            if name not in players:
                players[name] = self.service(
                    f"org.mpris.MediaPlayer2.{name}", {MPRIS: {PLAYER: {}}}
                ).start()
            if status is None:
                players[name].stop()
            else:
                players[name].change(MPRIS, PLAYER, PlaybackStatus=V("s", status))
            self.expect(
                lambda: self.values().get(f"media.{name}", {}).get("status"),
                status and status.lower(),
            )
            self.expect(
                lambda: (now := self.values().get("playback"))
                and f"{now['player']} {now['status']}",
                wanted,
            )

    def test_a_player_without_properties_is_named_once_and_published_when_it_has_them(self) -> None:
        objects: dict[str, Any] = {}
        self.service("org.mpris.MediaPlayer2.late", objects).start()
        self.start_bridge()
        wait_until(
            lambda: "org.mpris.MediaPlayer2.late" in self.log.read_text(), "a word about the player"
        )
        objects[MPRIS] = {PLAYER: {"PlaybackStatus": V("s", "Paused")}}
        self.expect(lambda: sorted(self.values()), ["media.late", "playback"], PATIENCE)
        self.assertRegex(self.log.read_text(), r"\A.*cannot read the properties of .*: unknown\n\Z")

    def test_a_player_that_hangs_or_has_no_properties_yet_is_named_and_then_found(self) -> None:
        stopped = {"PlaybackStatus": V("s", "Stopped")}
        hanging = (
            self.service("org.mpris.MediaPlayer2.hangs", {MPRIS: {PLAYER: stopped}}).hang().start()
        )
        empty = self.service("org.mpris.MediaPlayer2.empty", {MPRIS: {PLAYER: {}}}).start()
        self.start_bridge()
        wait_until(
            lambda: "MediaPlayer2.empty: it has none" in self.log.read_text(),
            "a word about the empty player",
        )
        empty.objects[MPRIS][PLAYER] = stopped
        wait_until(
            lambda: "MediaPlayer2.hangs: it does not reply" in self.log.read_text(),
            "a word about the hanging player",
        )
        hanging.resume()
        self.expect(lambda: sorted(self.values()), ["media.empty", "media.hangs"], PATIENCE)
        self.assertEqual(len(self.log.read_text().splitlines()), 2)

    def test_values_of_the_wrong_type_count_as_missing(self) -> None:
        device = {"IsPresent": V("b", True), "Percentage": V("s", "41"), "State": V("u", 99)}
        upower = self.service(
            UPOWER,
            {
                "/org/freedesktop/UPower": {UPOWER: {"OnBattery": V("i", 1)}},
                DISPLAY: {UPOWER + ".Device": device},
            },
            self.system_bus.address,
        ).start()
        self.service(
            NETWORK,
            {"/org/freedesktop/NetworkManager": {NETWORK: {"State": V("s", "70")}}},
            self.system_bus.address,
        ).start()
        metadata = {
            "xesam:title": V("i", 5),
            "xesam:artist": V("as", ["A", "B"]),
            "xesam:album": V("s", "C"),
        }
        player = self.service(
            "org.mpris.MediaPlayer2.odd.instance7",
            {MPRIS: {PLAYER: {"PlaybackStatus": V("u", 1), "Metadata": V("a{sv}", metadata)}}},
        ).start()
        self.start_bridge()
        self.expect(
            self.values,
            {
                "media.odd.instance7": {
                    "status": "stopped",
                    "title": "",
                    "artist": "A, B",
                    "album": "C",
                }
            },
        )
        player.emit(MPRIS, STANDARD + "Properties", "PropertiesChanged", "(i)", 1)
        player.change(MPRIS, PLAYER, Metadata=V("s", "none"), PlaybackStatus=V("s", "Playing"))
        upower.change(DISPLAY, UPOWER + ".Device", Percentage=V("d", 1e300))
        track = {"status": "playing", "title": "", "artist": "", "album": ""}
        wanted = {"media.odd.instance7": track, "playback": {"player": "odd.instance7", **track}}
        self.expect(self.values, {**wanted, "power.battery": {"percent": 100, "state": "unknown"}})
        upower.change(DISPLAY, UPOWER + ".Device", Percentage=V("d", float("nan")))
        self.expect(self.values, wanted)

    def test_values_go_when_the_bridge_is_killed_and_it_needs_no_system_bus(self) -> None:
        self.environment["DBUS_SYSTEM_BUS_ADDRESS"] = f"unix:path={self.folder}/missing"
        self.service(
            "org.mpris.MediaPlayer2.p", {MPRIS: {PLAYER: {"PlaybackStatus": V("s", "Paused")}}}
        ).start()
        self.start_bridge()
        self.expect(lambda: sorted(self.values()), ["media.p", "playback"], PATIENCE)
        self.bridge.kill()
        self.expect(lambda: sorted(self.events()[2:]), [("media.p", None), ("playback", None)])
        self.assertIn("system bus", self.log.read_text())

    @needs("module:dbusmock")
    def test_the_command_of_the_page(self) -> None:
        page = (HERE.parents[1] / "docs" / "bridge.md").read_text("utf-8")
        self.bus, *words = shlex.split(re.search(r"(?m)^headway bridge (.*)", page)[1])
        self.mock("upower", UPOWER)
        self.set_battery(41, 2)
        self.start_bridge(*words)
        self.expect(
            lambda: self.values().get("UPower.DisplayDevice.Device", {}).get("Percentage"),
            41,
            PATIENCE,
        )
        mouse = self.control(UPOWER, "AddDischargingBattery", "(ssdx)", "mouse", "Mouse", 30.0, 60)[
            0
        ]
        self.expect(lambda: self.values().get("UPower.mouse.Device", {}).get("Model"), "Mouse")
        self.control(UPOWER, "RemoveDevice", "(o)", mouse)
        self.expect(lambda: "UPower.mouse.Device" in self.values(), False)


@long(also_small=True)
class LockTest(BridgeCase):
    ROOT, SESSION = "/org/freedesktop/login1", LOGIND + ".Session"

    def setUp(self) -> None:
        super().setUp()
        self.objects: dict[str, Any] = {self.ROOT: {LOGIND + ".Manager": {"Docked": V("b", False)}}}
        self.start_logind()

    def start_logind(self) -> None:
        self.logind = self.service(LOGIND, self.objects, self.system_bus.address)
        self.logind.methods["ListSessions"] = lambda: V(
            "(a(susso))",
            (
                [
                    (path.rpartition("/")[2], os.getuid(), "user", "", path)
                    for path in list(self.objects)
                    if path != self.ROOT
                ],
            ),
        )
        self.logind.start()

    def log_in(self, name: str, kind: str = "wayland", is_locked: bool = False) -> str:
        path = f"{self.ROOT}/session/{name}"
        self.objects[path] = {
            self.SESSION: {
                "Id": V("s", name),
                "User": V("(uo)", (os.getuid(), "/user")),
                "Type": V("s", kind),
                "Class": V("s", "user"),
                "Active": V("b", True),
                "State": V("s", "active"),
                "LockedHint": V("b", is_locked),
            }
        }
        self.logind.emit(self.ROOT, LOGIND + ".Manager", "SessionNew", "(so)", name, path)
        return path

    def log_out(self, path: str) -> None:
        """logind sends no signal when a session starts to close."""
        self.objects[path][self.SESSION]["State"] = V("s", "closing")

    def change(self, path: str, **properties: bool) -> None:
        self.logind.change(
            path, self.SESSION, **{name: V("b", value) for name, value in properties.items()}
        )

    def expect_history(self, *wanted: bool | str | None) -> None:
        """The values of `session.locked` and the events between them, since the bridge started."""
        self.expect(
            lambda: [
                data if topic == "session.locked" else topic
                for topic, data in self.events("session.*")
            ],
            list(wanted),
        )

    def expect_events(self, *wanted: str) -> None:
        self.expect(
            lambda: self.events("session.lock", "session.unlock"),
            [(f"session.{word}", None) for word in wanted],
        )

    def test_each_change_is_an_event_and_the_start_is_none(self) -> None:
        self.log_in("ssh", "tty")
        desktop = self.log_in("desktop", is_locked=True)
        self.start_bridge()
        self.expect_history(True)
        self.change(desktop, LockedHint=False)
        self.expect_history(True, False, "session.unlock")
        for is_locked in (False, True, True, False, True):
            self.change(desktop, LockedHint=is_locked)
        self.expect_events("unlock", "lock", "unlock", "lock")

    def test_a_restart_of_logind_is_no_change(self) -> None:
        self.log_in("ssh", "tty")
        desktop = self.log_in("desktop", is_locked=True)
        self.start_bridge()
        self.expect_history(True)
        self.logind.stop()
        self.expect_history(True, None)
        self.start_logind()
        self.expect_history(True, None, True)
        self.change(desktop, LockedHint=False)
        self.expect_history(True, None, True, False, "session.unlock")

    def test_a_new_session_is_an_event_only_if_its_screen_differs(self) -> None:
        self.log_in("ssh", "tty")
        first = self.log_in("first", is_locked=True)
        self.start_bridge()
        self.expect_history(True)
        del self.objects[first]
        self.logind.emit(self.ROOT, LOGIND + ".Manager", "SessionRemoved", "(so)", "first", first)
        self.expect_history(True, False)
        second = self.log_in("second", is_locked=True)
        self.expect_history(True, False, True)
        self.log_out(second)
        self.log_in("third")
        self.expect_history(True, False, True, False, "session.unlock")

    def test_a_closing_session_is_not_followed(self) -> None:
        self.environment["XDG_SESSION_ID"] = "old"
        old = self.log_in("old")
        self.start_bridge()
        self.expect_history(False)
        self.log_out(old)
        self.change(old, LockedHint=True)
        self.expect_history(False, None)
        new = self.log_in("new")
        self.expect_history(False, None, False)
        self.change(new, LockedHint=True, Active=False)
        self.expect_history(False, None, False, True, "session.lock")

    def test_the_last_active_session_counts_while_none_is_active(self) -> None:
        sessions = [self.log_in(name) for name in ("a", "b")]
        for session in sessions:
            self.change(session, Active=False)
        self.start_bridge()
        self.expect_history(False)
        for number, session in enumerate(sessions):
            self.change(session, Active=True, LockedHint=True)
            self.expect_events(*["lock", "unlock"] * number, "lock")
            self.change(session, Active=False)
            self.change(session, LockedHint=False)
            self.expect_events(*["lock", "unlock"] * (number + 1))


@long(also_small=True)
class AnyServiceTest(BridgeCase):
    def test_every_type_becomes_plain_json(self) -> None:
        cases = {
            "y": (255, 255),
            "b": (True, True),
            "n": (-32768, -32768),
            "q": (65535, 65535),
            "i": (-(2**31), -(2**31)),
            "u": (2**32 - 1, 2**32 - 1),
            "x": (-(2**63), -(2**63)),
            "t": (2**64 - 1, 2**64 - 1),
            "h": (0, None),
            "s": ('"\\\n\x01ü😀', '"\\\n\x01ü😀'),
            "o": ("/a", "/a"),
            "g": ("a{sv}", "a{sv}"),
            "ay": (b"a\0", [97, 0]),
            "as": ([], []),
            "ad": (
                [0.1, 1 / 3, 1e308, float("inf"), float("nan")],
                [0.1, 1 / 3, 1e308, None, None],
            ),
            "(sb)": (("a", False), ["a", False]),
            "v": (V("v", V("i", 1)), 1),
            "a{sv}": ({}, {}),
            "a{tb}": ({2**63: True}, {str(2**63): True}),
            "a{ba{oi}}": ({False: {"/": 1}}, {"false": {"/": 1}}),
        }
        properties = {kind: V(kind, value) for kind, (value, _) in cases.items() if kind != "h"}
        self.service("org.example.Types", {"/": {THING: {**properties, "h": V("h", 0)}}}).start()
        self.start_bridge("org.example.Types")
        self.expect(
            self.values,
            {"Types.root.Thing": {kind: wanted for kind, (_, wanted) in cases.items()}},
            PATIENCE,
        )
        (event,) = self.fetch()
        self.assertIn("[0.1,", event[5])
        self.assertEqual(
            json.loads(event[6]["meta"])["dbus"],
            {"service": "org.example.Types", "path": "/", "interface": THING},
        )

    def test_properties_and_signals_of_the_named_objects(self) -> None:
        signals = (
            '<signal name="Named"><arg name="a" type="i"/><arg name="b" type="s"/></signal><signal name="Empty"/>'
            '<signal name="Bare"><arg type="i"/></signal>'
        )
        objects = {path: {THING: {"A": V("i", 1), "B": V("i", 2)}} for path in ("/x/one", "/x/two")}
        service = self.service("org.example.S", objects, signals=signals).start()
        self.start_bridge("--as=my.s", "org.example.S", "/x/one")
        self.expect(self.values, {"my.s.one.Thing": {"A": 1, "B": 2}}, PATIENCE)
        service.change("/x/two", THING, A=V("i", 5))
        service.change("/x/one", THING, A=V("i", 3))
        objects["/x/one"][THING]["B"] = V("i", 4)
        service.emit(
            "/x/one", STANDARD + "Properties", "PropertiesChanged", "(sa{sv}as)", THING, {}, ["B"]
        )
        self.expect(self.values, {"my.s.one.Thing": {"A": 3, "B": 4}})
        service.emit("/x/two", THING, "Empty")
        sent = (
            ("Named", "(is)", (1, "x"), {"a": 1, "b": "x"}),
            ("Named", "(i)", (1,), [1]),
            ("Named", "(iii)", (1, 2, 3), [1, 2, 3]),
            ("Bare", "(i)", (1,), [1]),
            ("Empty", "()", (), {}),
            ("Undeclared", "(b)", (True,), [True]),
        )
        for member, signature, values, _ in sent:
            service.emit("/x/one", THING, member, signature, *values)
        self.expect(
            lambda: self.events("my.s.*.Thing.*"),
            [(f"my.s.one.Thing.{member}", wanted) for member, _, _, wanted in sent],
        )

    def test_a_named_object_that_is_exported_late_is_found(self) -> None:
        objects: dict[str, Any] = {}
        self.service("org.example.S", objects).start()
        self.start_bridge("org.example.S", "/o")
        wait_until(
            lambda: "nothing to publish at /o" in self.log.read_text(), "a word about the object"
        )
        objects["/o"] = {THING: {"A": V("i", 1)}}
        self.expect(self.values, {"S.o.Thing": {"A": 1}}, PATIENCE)

    def test_objects_come_and_go(self) -> None:
        objects: dict[str, Any] = {"/deep/one": {THING: {"A": V("i", 1)}}}
        signals = '<signal name="Hello"><arg name="n" type="i"/></signal>'
        service = self.service("org.example.S", objects, signals=signals, is_manager=True).start()
        self.start_bridge("org.example.*")
        self.expect(self.values, {"S.one.Thing": {"A": 1}}, PATIENCE)
        for path in ("/deep/two", "/other/one"):
            objects[path] = {THING: {"A": V("i", 2)}}
            service.emit(
                "/",
                STANDARD + "ObjectManager",
                "InterfacesAdded",
                "(oa{sa{sv}})",
                path,
                objects[path],
            )
        self.expect(
            self.values,
            {
                "S./deep/one.Thing": {"A": 1},
                "S.two.Thing": {"A": 2},
                "S./other/one.Thing": {"A": 2},
            },
        )
        for path in ("/other/one", "/deep/two"):
            del objects[path]
            service.emit(
                "/", STANDARD + "ObjectManager", "InterfacesRemoved", "(oas)", path, [THING]
            )
        self.expect(self.values, {"S./deep/one.Thing": {"A": 1}})
        objects["/unannounced"] = {"org.example.New": {}}
        service.emit("/unannounced", "org.example.New", "Hello", "(i)", 7)
        self.expect(
            lambda: [data in ({"n": 7}, [7]) for _, data in self.events("S.unannounced.*")], [True]
        )

    def test_namesakes_keep_their_whole_paths_for_properties_and_signals(self) -> None:
        objects = {path: {THING: {"A": V("s", path)}} for path in ("/a/one", "/b/one")}
        service = self.service("org.example.S", objects).start()
        self.start_bridge("org.example.S", "/a/one", "/b/one")
        wanted = {"S./a/one.Thing": {"A": "/a/one"}, "S./b/one.Thing": {"A": "/b/one"}}
        self.expect(self.values, wanted, PATIENCE)
        for path in objects:
            service.emit(path, THING, "Rang")
        self.expect(
            lambda: self.events("S.*.Thing.Rang"),
            [("S./a/one.Thing.Rang", []), ("S./b/one.Thing.Rang", [])],
        )
        service.emit("/", THING, "ThingRemoved", "(o)", "/a/one")
        service.change("/b/one", THING, A=V("s", "new"))
        self.expect(self.values, {"S./b/one.Thing": {"A": "new"}})
        self.assertEqual(self.log.read_text(), "")

    def test_an_object_is_found_whatever_signal_names_it(self) -> None:
        objects: dict[str, Any] = {"/manager": {THING: {"A": V("i", 0)}}}
        service = self.service("org.example.S", objects).start()
        self.start_bridge("org.example.S")
        self.expect(self.values, {"S.manager.Thing": {"A": 0}}, PATIENCE)
        # As logind, systemd, NetworkManager, AccountsService and ModemManager send them, and a path
        # inside a container.
        for new, gone, signature, values in (
            ("SessionNew", "SessionRemoved", "(so)", ("2", "/new")),
            ("JobNew", "JobRemoved", "(uos)", (1, "/new", "a.service")),
            ("NewConnection", "ConnectionRemoved", "(o)", ("/new",)),
            ("UserAdded", "UserDeleted", "(o)", ("/new",)),
            ("Added", "Deleted", "(o)", ("/new",)),
            ("Changed", "Changed", "(oa{sv})", ("/", {"path": V("o", "/new")})),
        ):
            objects["/new"] = {THING: {"A": V("s", new)}}
            service.emit("/manager", THING, new, signature, *values)
            self.expect(self.values, {"S.manager.Thing": {"A": 0}, "S.new.Thing": {"A": new}})
            del objects["/new"]
            service.emit("/manager", THING, gone, signature, *values)
            self.expect(self.values, {"S.manager.Thing": {"A": 0}})

    def test_an_object_that_only_a_property_names_comes_and_goes(self) -> None:
        """ModemManager has no signal for the bearers of a modem."""
        objects: dict[str, Any] = {"/modem": {THING: {"Bearers": V("ao", [])}}}
        service = self.service("org.example.S", objects).start()
        self.start_bridge("org.example.S")
        self.expect(lambda: list(self.values()), ["S.modem.Thing"], PATIENCE)
        objects.update({path: {THING: {"A": V("i", 1)}} for path in ("/gone", "/stays")})
        service.change("/modem", THING, Bearers=V("ao", ["/gone", "/stays", "/of/another/service"]))
        self.expect(
            lambda: sorted(self.values()), ["S.gone.Thing", "S.modem.Thing", "S.stays.Thing"]
        )
        del objects["/gone"]
        service.change("/modem", THING, Bearers=V("ao", []))
        self.expect(lambda: sorted(self.values()), ["S.modem.Thing", "S.stays.Thing"])
        self.assertEqual(self.log.read_text(), "")

    def test_an_object_that_exists_only_while_it_is_asked_causes_no_loop(self) -> None:
        """systemd loads a unit for any call to it, and then sends UnitNew and UnitRemoved."""
        objects: dict[str, Any] = {"/manager": {THING: {"A": V("i", 0)}}}
        service = self.service("org.example.S", objects)
        introspect, asked = service.introspect, []

        def load_unit(path: str) -> str:
            if path == "/unit":
                asked.append(path)
                for member in ("UnitNew", "UnitRemoved"):
                    service.emit("/manager", THING, member, "(so)", "a.service", path)
            return introspect(path)

        service.introspect = load_unit
        service.start()
        self.start_bridge("org.example.S")
        self.expect(lambda: len(self.values()), 1, PATIENCE)
        service.emit("/manager", THING, "UnitNew", "(so)", "a.service", "/unit")
        # Each of these objects is found a round later than the one before.
        for number in range(5):
            objects[f"/o{number}"] = {THING: {"A": V("i", 0)}}
            service.emit("/manager", THING, "UnitNew", "(so)", "b.service", f"/o{number}")
            self.expect(lambda: len(self.values()), number + 2)
        self.assertIn(len(asked), (1, 2))

    def test_a_service_that_hangs_delays_no_other(self) -> None:
        hanging = (
            self.service("org.example.Hangs", {"/o": {THING: {"A": V("i", 1)}}}).hang().start()
        )
        self.service("org.example.Works", {"/o": {THING: {"A": V("i", 2)}}}).start()
        self.start_bridge("org.example.*")
        self.expect(self.values, {"Works.o.Thing": {"A": 2}}, PATIENCE)
        for number in range(20):
            hanging.emit(f"/o{number}", THING, "Alive", "(i)", number)
        self.expect(
            lambda: [data for _, data in self.events("Hangs.*")], [[number] for number in range(20)]
        )
        self.assertEqual(len(hanging.unanswered or []), 2)
        hanging.resume()
        self.expect(self.values, {"Works.o.Thing": {"A": 2}, "Hangs.o.Thing": {"A": 1}})

    def test_a_service_that_floods_delays_no_other_and_costs_bounded_memory(self) -> None:
        quiet = self.service("org.example.Quiet", {"/o": {THING: {"A": V("i", 0)}}}).start()
        self.start_bridge("org.example.*")
        self.expect(self.values, {"Quiet.o.Thing": {"A": 0}}, PATIENCE)
        before = memory(self.bridge, "VmRSS")
        flooder = Raw(types.SimpleNamespace(socket=f"{self.folder}/message-bus"))
        self.addCleanup(flooder.leave)
        flooder.call(
            "org.freedesktop.DBus",
            "/",
            "org.freedesktop.DBus",
            "RequestName",
            "(su)",
            "org.example.Floods",
            0,
        )
        # The bridge has subscribed once it calls.
        while flooder.read().get_member() != "Introspect":
            pass
        for number in range(1, 4):
            flooder.flood_signals("/o", THING, "Noise", "(s)", "x" * 8000, times=4000)
            quiet.change("/o", THING, A=V("i", number))
            self.expect(self.values, {"Quiet.o.Thing": {"A": number}})
        self.assertIn("org.example.Floods sends more than", self.log.read_text())
        if not is_sanitized(self.bridge):
            self.assertLess(memory(self.bridge, "VmHWM") - before, 40 * MIB)

    def test_a_value_that_grows_too_large_is_removed_and_reported(self) -> None:
        service = self.service("org.example.S", {"/o": {THING: {"A": V("s", "")}}}).start()
        self.start_bridge("org.example.S")
        self.expect(self.values, {"S.o.Thing": {"A": ""}}, PATIENCE)
        service.change("/o", THING, A=V("s", "x" * MIB))
        self.expect(self.values, {})
        service.change("/o", THING, A=V("s", "small"))
        self.expect(self.values, {"S.o.Thing": {"A": "small"}})
        self.stop_bridge(self.bridge)
        # The bridge reads the interface again after the signal, and may still find the large value.
        self.assertRegex(self.log.read_text(), r"not published: [12];.*S\.o\.Thing")

    def test_it_waits_for_headwayd_and_exits_without_its_message_bus(self) -> None:
        self.service(
            "org.example.S", {"/o": {THING: {"A": V("i", 1)}}}, self.system_bus.address
        ).start()
        self.assert_clean(self.daemon)
        self.start_bridge("--from=system", "org.example.S")
        self.assertRaises(subprocess.TimeoutExpired, self.bridge.wait, 0.3)
        self.run_daemon()
        self.expect(self.values, {"S.o.Thing": {"A": 1}})
        self.system_bus.stop()
        self.assertEqual(self.bridge.wait(PATIENCE), 1)

    def test_bad_arguments_are_named(self) -> None:
        for says, *words in (
            ("--from", "--from=system"),
            ("--from=both", "--from=both", "a.b"),
            ('"UPower"', "UPower"),
            ('"a*"', "a*"),
            ('"o"', "a.b", "o"),
            ("--as=a..b", "--as=a..b", "a.b"),
            ("--as=", "--as=", "a.b"),
            ("--http", f"--http=unix:{self.daemon.socket}"),
        ):
            self.log.write_text("")
            self.assertEqual(self.start_bridge(*words).wait(PATIENCE), 2, words)
            self.assertIn(says, self.log.read_text())
        self.bus = "no bus"
        self.log.write_text("")
        self.assertNotEqual(self.start_bridge().wait(PATIENCE), 0)
        self.assertIn("no bus", self.log.read_text())


class RereadTest(BridgeCase):
    def setUp(self) -> None:
        super().setUp()
        self.objects = {
            path: {THING: {"A": V("i", 0), "Silent": V("i", 0)}} for path in ("/o", "/p")
        }
        self.source = self.service("org.example.S", self.objects).start()
        self.start_bridge("org.example.S")
        self.expect(lambda: len(self.values()), 2, PATIENCE)
        self.source.reads.clear()

    def change_silently(self, path: str, number: int) -> None:
        self.objects[path][THING]["Silent"] = V("i", number)

    def expect_value(self, name: str, announced: int, silent: int) -> None:
        wanted = {"A": announced, "Silent": silent}
        self.expect(lambda: self.values().get(f"S.{name}.Thing"), wanted, PATIENCE)

    def test_any_signal_brings_the_changes_that_were_not_announced(self) -> None:
        self.change_silently("/o", 1)
        self.source.hang().change("/o", THING, A=V("i", 1))
        self.expect_value("o", 1, 0)
        self.source.resume()
        self.expect_value("o", 1, 1)
        self.change_silently("/o", 2)
        self.source.emit("/o", THING, "Seeked")
        self.expect_value("o", 1, 2)
        self.assertEqual(self.source.reads, ["/o", "/o"])

    def test_a_removed_object_is_not_read(self) -> None:
        # Two calls without a reply keep all later ones waiting in the bridge.
        self.source.hang()
        for count in (1, 2):
            self.source.emit("/p", THING, "Rang")
            wait_until(lambda: len(self.source.unanswered) == count, "a call")
        self.source.change("/o", THING, A=V("i", 1))
        self.expect_value("o", 1, 0)
        time.sleep(0.3)
        self.source.emit("/p", THING, "ThingRemoved", "(o)", "/o")
        self.expect(lambda: list(self.values()), ["S.p.Thing"], PATIENCE)
        self.source.resume()
        self.source.emit("/p", THING, "Rang")
        wait_until(lambda: self.source.reads.count("/p") > 2, "a later call")
        self.assertNotIn("/o", self.source.reads)

    def test_a_failed_reading_removes_only_a_value_that_was_invalidated(self) -> None:
        self.objects.clear()
        self.source.emit("/p", THING, "Rang")
        wait_until(lambda: self.source.reads, "a call")
        self.source.emit(
            "/o", STANDARD + "Properties", "PropertiesChanged", "(sa{sv}as)", THING, {}, ["A"]
        )
        self.expect(lambda: list(self.values()), ["S.p.Thing"], PATIENCE)

    def test_a_service_that_signals_whenever_it_is_read_causes_no_loop(self) -> None:
        reply = self.source.reply

        def reply_with_echoes(call: Any) -> None:
            is_read = call.get_member() == "GetAll"
            if is_read:
                self.objects["/o"][THING]["A"] = V("i", len(self.source.reads))
                self.source.emit("/o", THING, "Reading", "(o)", "/o")
            reply(call)
            if is_read:
                self.source.emit(
                    "/o",
                    STANDARD + "Properties",
                    "PropertiesChanged",
                    "(sa{sv}as)",
                    THING,
                    {},
                    ["A"],
                )

        def is_quiet() -> bool:
            before = len(self.source.reads)
            time.sleep(1)
            return len(self.source.reads) == before > 1

        self.source.reply = reply_with_echoes
        self.source.emit("/o", THING, "Rang")
        wait_until(is_quiet, "the end of the calls")
        self.change_silently("/p", 1)
        self.source.emit("/p", THING, "Rang")
        self.expect_value("p", 0, 1)

    def test_a_flood_of_signals_causes_few_calls_and_ends_with_the_last_value(self) -> None:
        start = time.monotonic()
        for number in range(1, 1001):
            self.change_silently("/o", number)
            self.source.change("/o", THING, A=V("i", number))
            time.sleep(0.001)
        self.expect_value("o", 1000, 1000)
        self.assertLessEqual(len(self.source.reads), 10 * (time.monotonic() - start))


class RecipesTest(BridgeCase):
    def start_recipe(self, heading: str) -> list[str]:
        """Starts the bridge of that section of docs/bridge.md, and returns its script's command."""
        page = (HERE.parents[1] / "docs" / "bridge.md").read_text("utf-8")
        bridge, script, *_ = re.findall(r"(?s)```sh\n(.*?)```", page.split(f"### {heading}\n")[1])
        _, _, self.bus, *words = shlex.split(bridge)
        self.start_bridge(*words)
        self.environment["PATH"] = f'{os.path.dirname(os.environ["HEADWAY"])}:{os.defpath}'
        return ["sh", "-c", script]

    def test_a_path_that_arrives_as_an_array_of_bytes(self) -> None:
        name, paths = "org.freedesktop.UDisks2", [b"/mnt", "/media/Jörg 1".encode(), b"/media/\xff"]
        objects = {
            f"/org/freedesktop/UDisks2/block_devices/{device}": {
                f"{name}.Filesystem": {"MountPoints": V("aay", [path + b"\0" for path in mounts])}
            }
            for device, mounts in (("sda1", paths[:2]), ("sda2", []), ("sdb1", paths[2:]))
        }
        self.service(name, objects, self.system_bus.address).start()
        command = self.start_recipe("A path that arrives as an array of bytes")
        self.expect(lambda: len(self.values()), len(objects), PATIENCE)
        output = subprocess.check_output(command, env=self.environment, timeout=PATIENCE)
        self.assertCountEqual(output.splitlines(), paths)

    @needs("busctl", "jq")
    def test_the_present_value_of_a_setting_of_the_portal(self) -> None:
        path, interface = "/org/freedesktop/portal/desktop", "org.freedesktop.portal.Settings"
        namespace, settings = "org.freedesktop.appearance", {"color-scheme": V("u", 1)}

        def start_portal() -> Service:
            objects = {path: {interface: {"version": V("u", 2)}}}
            portal = self.service("org.freedesktop.portal.Desktop", objects)
            portal.methods["ReadAll"] = lambda: V("(a{sa{sv}})", ({namespace: settings},))
            return portal.start()

        def expect_scheme(wanted: int) -> None:
            self.expect(lambda: self.values().get("color-scheme"), wanted, PATIENCE)

        portal = start_portal()
        command = self.start_recipe("The present value of a portal's setting")
        script = subprocess.Popen(command, env=self.environment, start_new_session=True)
        self.addCleanup(script.wait)
        self.addCleanup(os.killpg, script.pid, signal.SIGKILL)
        expect_scheme(1)

        settings["color-scheme"] = V("u", 2)
        portal.emit(
            path, interface, "SettingChanged", "(ssv)", namespace, "color-scheme", V("u", 2)
        )
        expect_scheme(2)

        portal.stop()
        self.expect(lambda: "Desktop.desktop.Settings" in self.values(), False, PATIENCE)
        settings["color-scheme"] = V("u", 0)
        start_portal()
        expect_scheme(0)


if __name__ == "__main__":
    main()
