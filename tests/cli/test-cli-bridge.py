#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What `headway bridge` says when it cannot publish what was asked for."""

import json
import os
import pathlib
import queue
import re
import select
import signal
import sys
import tempfile
import time
from unittest import mock

from bridged_service import STANDARD, Gio, GLib, Service
from cli_case import HEADWAY, PATIENCE, Case, Program, main
from support import needs

NAME = "org.example.S"
THING = {"org.example.Thing": {"Size": GLib.Variant("u", 7)}}


class BridgeCase(Case):
    def serve(self, objects, name=NAME):
        service = Service(self.env["DBUS_SESSION_BUS_ADDRESS"], name, objects).start()
        self.addCleanup(service.stop)
        return service

    def wait_value(self, topic):
        self.run_headway("sub", "b", topic, "--values", "--count=1", "--timeout=20")

    def stop(self, bridge):
        """Returns the lines of its standard error."""
        bridge.process.terminate()
        self.assertEqual(bridge.wait_exit(), 0)
        return [line.removeprefix("headway: ") for line in bridge.err]


class Messages(BridgeCase):
    def test_missing_service_is_reported_once(self):
        self.env["DBUS_SYSTEM_BUS_ADDRESS"] = self.env["DBUS_SESSION_BUS_ADDRESS"]
        by_name = self.start("bridge", "b", NAME)
        by_prefix = self.start("bridge", "b", "org.example.*", "--from=system", "--as=all")
        by_name.wait_error("waiting")
        by_prefix.wait_error("waiting")
        self.serve({"/one": THING})
        self.wait_value("S.one.Thing")
        self.wait_value("all.one.Thing")
        self.assertEqual(
            self.stop(by_name),
            [
                f"waiting for {NAME} to appear on the session bus; use --from=system for a system service"
            ],
        )
        self.assertEqual(
            self.stop(by_prefix), ["waiting for org.example.* to appear on the system bus"]
        )

    def test_each_path_without_an_object_is_reported_once(self):
        # sd-bus lists the standard interfaces for the parents of an object.
        self.serve({"/a/one": THING, "/a": {STANDARD + "Peer": {}}})
        bridge = self.start("bridge", "b", NAME, "/a/onw", "/a/one", "/a")
        bridge.wait_error("nothing to publish", 2)
        self.wait_value("S.one.Thing")
        self.assertEqual(
            sorted(self.stop(bridge)),
            [
                f"{NAME} has nothing to publish at {path}; PATH must be the full path of an object"
                for path in ("/a/onw", "/a")
            ],
        )

    def test_second_desktop_bridge_for_a_bus_is_refused(self):
        self.env["DBUS_SYSTEM_BUS_ADDRESS"] = self.env["DBUS_SESSION_BUS_ADDRESS"]
        self.serve(
            {
                "/org/mpris/MediaPlayer2": {
                    "org.mpris.MediaPlayer2.Player": {
                        "PlaybackStatus": GLib.Variant("s", "Playing")
                    }
                }
            },
            "org.mpris.MediaPlayer2.p",
        )
        other, first = self.start("bridge", "other"), self.start("bridge", "b")
        self.wait_value("media.p")
        self.assertIn(
            'another bridge is already publishing to bus "b"',
            self.run_headway("bridge", "b", status=1)[1],
        )
        self.assertEqual(len(self.run_headway("log", "b", "media.p", "--data")[0].splitlines()), 1)
        self.assertEqual(self.stop(first) + self.stop(other), [])

    def test_expired_durable_bus_gets_its_options_back(self):
        def is_listed():
            return '"session"' in self.run_headway("buses", "--json")[0]

        self.run_headway("create", "session", "--storage=durable", "--expire-seconds=1")
        self.wait(lambda: not is_listed())
        self.serve({"/one": THING})
        self.start("bridge", "session", NAME)
        # The value keeps the bus, which cannot expire again before it is examined.
        self.wait(
            lambda: self.run_headway("get", "session", "S.one.Thing", "--data", status=None)[0]
        )
        bus = json.loads(self.run_headway("info", "session", "--json")[0])
        self.assertEqual((bus["storage"], bus.get("expireSeconds")), ("durable", 1))

    def test_service_without_objects(self):
        self.serve({})
        self.serve({"/a/one": THING}, "org.example.Full")
        bridge = self.start("bridge", "b", "org.example.*")
        bridge.wait_error("no objects")
        self.assertEqual(self.stop(bridge), [f"{NAME} has no objects to publish yet"])

    def test_only_an_unknown_object_loses_its_value(self):
        service = self.serve({"/busy": THING, "/gone": THING})
        self.start("bridge", "b", NAME)
        self.wait_value("S.busy.Thing")
        self.wait_value("S.gone.Thing")
        errors = {"/busy": "Error.LimitsExceeded", "/gone": "Error.UnknownObject"}
        asked = queue.Queue()

        def refuse(call):
            service.connection.send_message(
                call.new_method_error_literal(STANDARD + errors[call.get_path()], "no"), 0
            )
            if call.get_member() == "Introspect":
                asked.put(call.get_path())

        service.reply = refuse
        for path in errors:
            service.emit(path, "org.example.Thing", "Changed", "(o)", path)
            self.assertEqual(asked.get(timeout=PATIENCE), path)
        deadline = time.monotonic() + PATIENCE
        while "S.gone.Thing" in self.run_headway("get", "b", status=None)[0]:
            self.assertLess(time.monotonic(), deadline)
        self.assertIn("S.busy.Thing", self.run_headway("get", "b")[0])

    def test_a_stop_counts_the_signals_that_were_being_published(self):
        service = self.serve({"/one": THING})
        bridge = self.start("bridge", "b", NAME)
        self.wait_value("S.one.Thing")
        hold = "sh", "-c", "echo held >&2; exec sleep 600"
        handler = self.start(
            "handle", "b", "--phase=pre", "--name=guard", "--timeout=1m", "--", *hold
        )
        handler.wait_error("registered on bus")
        service.emit("/one", "org.example.Thing", "Rang")
        handler.wait_error("held")
        self.assertEqual(
            self.stop(bridge),
            ["events not published: 1; the first was S.one.Thing.Rang (the bridge is exiting)"],
        )

    def test_a_collision_of_whole_paths_names_both_interfaces(self):
        self.serve({"/one": {f"org.{name}.Thing": THING["org.example.Thing"] for name in "abc"}})
        bridge = self.start("bridge", "b", NAME, "/one")
        bridge.wait_error("ignoring")
        self.assertEqual(
            self.stop(bridge),
            [
                f"ignoring org.c.Thing at /one of {NAME}, because org.b.Thing at /one of {NAME} "
                "already has the topic S./one.Thing; use a separate bridge with PATH and --as"
            ],
        )


class Values(BridgeCase):
    def values(self):
        lines = self.run_headway("get", "b", "--json", status=None)[0].splitlines()
        return {event["topic"]: event["data"]["Size"] for event in map(json.loads, lines)}

    def await_values(self, values):
        self.wait(lambda: self.values() == values)

    def things(self, **sizes):
        return {
            "/" + path.replace("_", "/"): {"org.example.Thing": {"Size": GLib.Variant("u", size)}}
            for path, size in sizes.items()
        }

    def test_services_that_exit_when_idle_keep_their_values(self):
        names = "hostname1", "timedate1", "locale1", "other"
        services = [self.serve({"/one": THING}, f"org.freedesktop.{name}") for name in names]
        self.start("bridge", "b", "org.freedesktop.*", "/one")
        self.await_values({f"{name}.one.Thing": 7 for name in names})
        for service in services:
            service.stop()
        self.await_values({f"{name}.one.Thing": 7 for name in names[:3]})

    def test_a_kept_service_publishes_only_its_differences_when_it_returns(self):
        service = self.serve(self.things(same=1, changed=2, gone=3))
        bridge = self.start("bridge", "b", NAME, "--keep")
        self.await_values({"S.same.Thing": 1, "S.changed.Thing": 2, "S.gone.Thing": 3})
        # The service exits while it owes a reply.
        service.hang().emit(
            "/same",
            STANDARD + "Properties",
            "PropertiesChanged",
            "(sa{sv}as)",
            "org.example.Thing",
            {},
            ["Size"],
        )
        self.wait(lambda: any(call.get_member() == "GetAll" for call in service.unanswered))
        service.stop()
        service = self.serve(self.things(same=1, changed=4, new=5))
        self.await_values({"S.same.Thing": 1, "S.changed.Thing": 4, "S.new.Thing": 5})
        service.change("/new", "org.example.Thing", Size=GLib.Variant("u", 6))
        self.await_values({"S.same.Thing": 1, "S.changed.Thing": 4, "S.new.Thing": 6})
        self.assertEqual(self.run_headway("log", "b", "S.same.Thing", "--data")[0], '{"Size":1}\n')
        self.assertEqual(self.stop(bridge), [])
        self.await_values({})
        self.run_headway("bridge", "b", "--keep", status=2)

    def test_objects_that_have_had_the_same_last_name_use_their_paths(self):
        self.start("bridge", "b", NAME)
        for sizes, values in (
            ({"a_x": 1, "a_y": 2}, {"S.x.Thing": 1, "S.y.Thing": 2}),
            ({"b_x": 3, "a_y": 2}, {"S./b/x.Thing": 3, "S.y.Thing": 2}),
            (
                {"a_x": 1, "a_y": 2, "b_y": 4},
                {"S./a/x.Thing": 1, "S./a/y.Thing": 2, "S./b/y.Thing": 4},
            ),
            ({"a_y": 2}, {"S./a/y.Thing": 2}),
        ):
            service = self.serve(self.things(**sizes))
            self.await_values(values)
            service.stop()
            self.await_values({})


@needs("systemd-inhibit")
class Sleep(BridgeCase):
    def serve_logind(self):
        """Returns it, and a queue with a pipe for each lock. The pipe ends with its lock."""
        self.env["DBUS_SYSTEM_BUS_ADDRESS"] = self.env["DBUS_SESSION_BUS_ADDRESS"]
        logind, locks, is_watched = self.serve({}, "org.freedesktop.login1"), queue.Queue(), []

        def reply(call):
            if call.get_member() != "Inhibit":
                is_watched.append(True)
                return Service.reply(logind, call)
            ours, theirs = os.pipe()
            self.addCleanup(os.close, ours)
            answer = call.new_method_reply()
            answer.set_body(GLib.Variant("(h)", (0,)))
            answer.set_unix_fd_list(Gio.UnixFDList.new_from_array([theirs]))
            logind.connection.send_message(answer, Gio.DBusSendMessageFlags.NONE)
            locks.put((ours, call.get_body().unpack()))

        logind.reply = reply
        self.start("bridge", "desktop")
        self.wait(lambda: is_watched)
        return logind, locks

    def test_the_script_of_the_page_finishes_before_each_sleep(self):
        page = (pathlib.Path(__file__).resolve().parents[2] / "docs/bridge.md").read_text("utf-8")
        recipe = re.search(r"(?s)### Finishing a script before sleep\n.*?```sh\n(.*?)```", page)[1]
        script = pathlib.Path(self.folder, "before-sleep.sh")
        script.write_text("#!/bin/sh\necho started; until rm go 2> err; do sleep 0.02; done; false")
        script.chmod(0o755)
        logind, locks = self.serve_logind()
        self.run_headway("pub", "desktop", "ready", "null")
        env = {**self.env, "PATH": f"{os.path.dirname(HEADWAY)}:{os.defpath}"}
        loop = Program(["sh", "-c", recipe], env, cwd=self.folder, start_new_session=True)
        self.programs.append(loop)
        self.addCleanup(os.killpg, loop.process.pid, signal.SIGKILL)
        self.wait(lambda: self.subscribers("desktop"))
        announcement = (
            "/org/freedesktop/login1",
            "org.freedesktop.login1.Manager",
            "PrepareForSleep",
        )
        for count in 1, 2:
            lock, (what, _, _, mode) = locks.get(timeout=PATIENCE)
            self.assertEqual((what, mode, len(loop.out)), ("sleep", "delay", count - 1))
            logind.emit(*announcement, "(b)", True)
            loop.wait_lines(count)
            self.assertFalse(select.select([lock], [], [], 0)[0])
            pathlib.Path(self.folder, "go").touch()
            self.assertTrue(select.select([lock], [], [], PATIENCE)[0])
            logind.emit(*announcement, "(b)", False)


class Activation(Case):
    bus_kind = "stock"

    def setUp(self):
        data = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(mock.patch.dict(os.environ, XDG_DATA_HOME=data))
        os.makedirs(f"{data}/dbus-1/services")
        with open(f"{data}/dbus-1/services/{NAME}.service", "w", encoding="utf-8") as file:
            file.write(
                f"[D-BUS Service]\nName={NAME}\nExec={sys.executable} {os.path.abspath(__file__)} --serve\n"
            )
        super().setUp()

    def test_service_that_can_be_started_is_not_missing(self):
        bridge = self.start("bridge", "b", NAME)
        self.run_headway("sub", "b", "S.one.Thing", "--values", "--count=1", "--timeout=20")
        bridge.process.terminate()
        self.assertEqual((bridge.wait_exit(), bridge.err), (0, []))


def serve_until_the_bus_exits():
    service = Service(os.environ["DBUS_STARTER_ADDRESS"], NAME, {"/one": THING})
    service.connection.set_exit_on_close(True)
    service.start()
    GLib.MainLoop().run()


if __name__ == "__main__":
    if sys.argv[1:] == ["--serve"]:
        serve_until_the_bus_exits()
    main()
