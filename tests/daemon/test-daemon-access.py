#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Who may do what on a system instance (docs/access.md), seen by users of the machine."""

from __future__ import annotations

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket as sockets
import subprocess
import sys
import unittest
from collections.abc import Callable
from typing import Any

sys.dont_write_bytecode = True
from access_case import AccessCase, bearer, next_event  # noqa: E402
from daemon_harness import BUS, Case, Client, Daemon, GLib, Refused, UnixConnection, ask, main, path_of_bus, read_text, wait_until  # noqa: E402

EVENT = ("a.b", "1", {})
NOBODY = 65534
SOURCES = pathlib.Path(__file__).resolve().parents[2]


def http(method: str, path: str, body: Any = None, content_type: str = "application/json") -> Callable[[Client, str], Any]:
    def call(_: Client, socket: str) -> Any:
        with contextlib.closing(UnixConnection(socket)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": content_type})
            status = connection.getresponse().status
        if status >= 300:
            raise Refused("NotAuthorized" if status == 403 else str(status), path)

    return call


def bus(method: str, signature: str = "()", *values: Any) -> Callable[[Client, str], Any]:
    return lambda client, _: client.bus("plant", method, signature, *values)


def gated(method: str, *gates: str) -> Callable[[Client, str], Any]:
    """A gate belongs to the connection that has subscribed with it."""
    def call(client: Client, _: str) -> None:
        client.bus("plant", "Subscribe", "(asa{sv})", [], {"gate": GLib.Variant("s", gates[-1])})
        client.bus("plant", method, f"({'s' * len(gates)})", *gates)

    return call


# Every member and route, and the verbs of which it needs one. What ends the bus comes last.
CALLS: dict[str, tuple[str, Callable[[Client, str], Any]]] = {
    "GetBus": ("publish subscribe manage", lambda client, _: client.manager("GetBus", "(s)", "plant")),
    "Get": ("publish subscribe manage", lambda client, _: client.get(path_of_bus("plant"), BUS, "Epoch")),
    "GetAll": ("publish subscribe manage", lambda client, _: client.call(path_of_bus("plant"), "org.freedesktop.DBus.Properties", "GetAll", "(s)", BUS)),
    "Publish": ("publish", bus("Publish", "(ssa{sv})", *EVENT)),
    "PublishMany": ("publish", bus("PublishMany", "(a(ssa{sv})a{sv})", [EVENT], {})),
    "OpenPublisher": ("publish", bus("OpenPublisher", "(sa{sv})", "ndjson", {})),
    "SetSnapshot": ("publish", bus("SetSnapshot", "(s)", "{}")),
    "SetStorage": ("manage", bus("SetStorage", "(a{sv})", {})),
    "Fetch": ("subscribe", bus("Fetch", "(tua{sv})", 0, 10, {})),
    "Subscribe": ("subscribe", bus("Subscribe", "(asa{sv})", [], {})),
    "RegisterHandler": ("subscribe", bus("RegisterHandler", "(asoa{sv})", [], "/h", {})),
    "RegisterHandler pre": ("manage", bus("RegisterHandler", "(asoa{sv})", ["none"], "/h", {"phase": GLib.Variant("s", "pre")})),
    "ListSubscriptions": ("manage", bus("ListSubscriptions")),
    "ListSubscriptionsFrom": ("manage", bus("ListSubscriptionsFrom", "(u)", 0)),
    "Monitor": ("manage", lambda client, _: client.bus("plant", "Monitor", "(s)", client.connection.get_unique_name())),
    "Manager.Publish": ("publish", lambda client, _: client.manager("Publish", "(sss)", "plant", "a.b", "text")),
    "Publish for another": ("", bus("Publish", "(ssa{sv})", "a", "1", {"principal": GLib.Variant("s", "me")})),
    "PublishMany seed": ("", bus("PublishMany", "(a(ssa{sv})a{sv})", [EVENT], {"seed": GLib.Variant("b", True)})),
    "ListMetrics": ("", lambda client, _: client.manager("ListMetrics")),
    "GetMetrics": ("", lambda client, _: client.manager("GetMetrics")),
    "GET /metrics": ("", http("GET", "/metrics")),
    "GET bus": ("publish subscribe manage", http("GET", "/session/plant")),
    "POST events": ("publish", http("POST", "/session/plant/events", {"topic": "a.b", "data": 1})),
    "PUT snapshot": ("publish", http("PUT", "/session/plant/snapshot", {})),
    "HEAD events": ("subscribe", http("HEAD", "/session/plant/events")),
    "Fetch values": ("subscribe", bus("Fetch", "(tua{sv})", 0, 10, {"values": GLib.Variant("b", True)})),
    "ListHandlers": ("publish subscribe manage", bus("ListHandlers")),
    "Introspect": ("publish subscribe manage", lambda client, _: client.call(path_of_bus("plant"), "org.freedesktop.DBus.Introspectable", "Introspect")),
    "OpenGate": ("subscribe", gated("OpenGate", "a")),
    "RetireGate": ("subscribe", gated("RetireGate", "b")),
    "SwapGates": ("subscribe", gated("SwapGates", "a", "c")),
    "SetStorage": ("manage", bus("SetStorage", "(a{sv})", {"storage": GLib.Variant("s", "memory")})),
    "CreateToken": ("manage", lambda client, _: client.manager("CreateToken", "(sss)", "t", "manage plant", "")),
    "CreateTicket": ("subscribe", lambda client, _: client.manager("CreateTicket", "(sasss)", "plant", [], "http://page", "")),
    "OpenPage": ("", lambda client, _: client.manager("OpenPage")),
    "GET /bus/": ("publish subscribe manage", http("GET", "/bus/plant")),
    "GET /bus/ events": ("subscribe", http("GET", "/bus/plant/events")),
    "GET events": ("subscribe", http("GET", "/session/plant/events")),
    "GET values": ("subscribe", http("GET", "/bus/plant/values")),
    "GET reports": ("", http("GET", "/bus/headway/events")),
    "POST lines": ("publish", http("POST", "/bus/plant/events", {"topic": "a.b", "data": 1}, "application/x-ndjson")),
    "POST /tickets": ("subscribe", http("POST", "/tickets", {"bus": "plant", "origin": "http://page"})),
    "PATCH bus": ("manage", http("PATCH", "/bus/plant", {"storage": "memory"})),
    "CreateBus": ("manage", lambda client, _: client.create("plant.two")),
    "PUT bus": ("manage", http("PUT", "/session/plant.three", {})),
    "DELETE bus": ("manage", http("DELETE", "/session/plant.three")),
    "Close": ("manage", bus("Close")),
}


def answer(call: Callable[[], Any]) -> str:
    """The word of its error, `ok` without one."""
    try:
        call()
    except Refused as refused:
        return refused.word
    return "ok"


def be(user: int, address: str, socket: str, own: str = "") -> None:
    """Makes all calls as @user, and prints what became of each. @own: a bus to use besides."""
    if user != 0:
        os.setgroups([user])
        os.setgid(user)
        os.setuid(user)
    client = Client(address)
    answers = {name: answer(lambda: call(client, socket)) for name, (_, call) in CALLS.items()}  # noqa: B023
    if own:
        answers["own"] = answer(lambda: (client.create(own), client.publish(own), client.bus(own, "Close")))
    print(json.dumps(answers))


class ClosedTest(AccessCase):
    def create_buses(self) -> None:
        for name in ("plant", "plant.three"):
            self.client().create(name)

    def ask_as(self, daemon: Daemon, user: int) -> dict[str, str]:
        done = subprocess.run([sys.executable, __file__, "--be", str(user), self.message_bus.address, daemon.socket],
                              stdout=subprocess.PIPE, text=True, check=True)
        return json.loads(done.stdout)

    def test_nobody_may_do_anything_without_a_rule(self) -> None:
        daemon = self.run_system()
        self.create_buses()
        self.assertEqual(self.ask_as(daemon, NOBODY), dict.fromkeys(CALLS, "NotAuthorized"))

    def test_a_verb_opens_its_calls_and_no_other(self) -> None:
        daemon = self.run_system("uid:1 publish plant*", "user:bin subscribe plant*", "group:sys manage plant*")
        self.create_buses()
        for user, verb in ((1, "publish"), (2, "subscribe"), (3, "manage")):
            with self.subTest(verb):
                self.assertEqual(self.ask_as(daemon, user), {name: "ok" if verb in verbs.split() else "NotAuthorized" for name, (verbs, _) in CALLS.items()})

    def test_the_line_of_the_manual_opens_every_call(self) -> None:
        daemon = self.run_system(*re.findall(r"`open = (.*?)`", read_text(f"{SOURCES}/docs/access.md")))
        self.create_buses()
        self.assertEqual(self.ask_as(daemon, NOBODY), dict.fromkeys(CALLS, "ok"))

    def test_a_page_of_buses_names_no_bus_of_others(self) -> None:
        self.run_system("uid:1 subscribe plant")
        for name in "plant", *(f"other{number}" for number in range(101)), "secret":
            self.root.create(name)
        buses, after = self.client_of(1).manager("ListBuses", "(s)", "")
        self.assertEqual(([bus["Name"] for bus in buses], after), (["plant"], ""))

    def test_creating_a_bus_grants_nothing(self) -> None:
        self.run_system("uid:1 manage made", "uid:1 publish,subscribe,manage plant")
        user, connection = self.client_of(1), self.unix_of(1)
        user.create("made")
        self.assert_refused("NotAuthorized", user.publish, "made")
        self.assertEqual(ask(connection, "POST", "/bus/plant/events", {"topic": "a", "data": 1})[0], 200)
        with contextlib.closing(self.get("/bus/plant/events", self.unix_of(1))) as stream:
            self.assertEqual(stream.status, 200)
            self.change_rules()
            self.root.publish("plant")
            self.assert_closed(stream, "access")
        self.assert_refused("NotAuthorized", user.publish, "plant")
        self.assertEqual([ask(connection, *request)[0] for request in (("GET", "/bus/plant/log"), ("DELETE", "/bus/made"))], [403, 403])

    def test_a_refusal_is_counted_and_logged_without_its_topic(self) -> None:
        daemon = self.run_system("uid:1 publish plant a.*")
        self.create_buses()
        user = self.client_of(1)
        user.publish("plant")
        self.assertIn("allowed topics: a.*", self.assert_refused("NotAuthorized", user.publish, "plant", "1", "secret").message)
        self.assertEqual([self.root.metrics()["headway_access_decisions_total", ("result", result), ("verb", "publish")] for result in ("allowed", "refused")], [1, 1])
        self.assertRegex(daemon.errors(), r'(?s)rules loaded: 1.*not_authorized by user 1 .*on bus "plant"')
        self.assertNotIn("secret", daemon.errors())

    def test_the_heir_of_a_connection_has_the_names_of_the_dead_process(self) -> None:
        daemon = self.run_system("uid:1 publish plant")
        connection = self.enterContext(contextlib.closing(daemon.http()))
        connection.sock = sockets.socket(sockets.AF_UNIX)
        opener = f"import socket; s = socket.socket(fileno=0); s.connect({daemon.socket!r}); s.send(b'HEAD /health HTTP/1.1\\nHost: a\\n\\n'); s.recv(999)"
        subprocess.run([sys.executable, "-c", opener], stdin=connection.sock, user=1, cwd="/", check=True)
        self.assertEqual([ask(connection, "POST", f"/bus/{name}/events", {"topic": "a", "data": 1})[0] for name in ("plant", "other")], [200, 403])

    def test_a_broken_file_gives_no_right(self) -> None:
        daemon = self.run_system("uid:1 publish plant a")
        self.create_buses()
        user, path = self.client_of(1), pathlib.Path(self.folder, "headway.conf")
        texts = ("", "[access]\nr = uid:1 publish plant", "[access]\nr = uid:1 publish,all plant\n", "[access]\nr = uid:1 publish plant a # not b\n")
        # Root can read every file, but no folder.
        for damage in (*(lambda text=text: path.write_text(text) for text in texts), path.unlink, path.mkdir):
            before = daemon.errors().count("stay as they were")
            damage()
            daemon.kill(signal.SIGHUP)
            wait_until(lambda: daemon.errors().count("stay as they were") > before, "a warning")  # noqa: B023
            user.publish("plant", topic="a")
            self.assert_refused("NotAuthorized", user.publish, "plant", "1", "b")


class RulesTest(Case):
    def explain(self, *question: str) -> tuple[bool, str]:
        return self.client().manager("Explain", "(ssss)", *question)

    def test_a_bad_rule_ends_the_start(self) -> None:
        for number, (text, words) in enumerate((
                ("[access]\na = everyone publish b\nb = everyone read b\n", ("headway.conf:4:", '"read"')),
                ("[access]\na = everyone publish b", ("headway.conf", "half-written")),
                ("access-rules=['everyone publish b']\n", ("access-rules", "NAME =")))):
            with self.subTest(text):
                self.assert_fails(self.start(f"--config={self.config(text)}", log=f"log{number}"), 1, *words)

    def test_a_bad_change_keeps_the_old_rules(self) -> None:
        path = self.config("[access]\na = uid:7 publish b\n")
        daemon = self.run_daemon(f"--config={path}")
        self.assertTrue(self.explain("uid:7", "publish", "b", "")[0])
        self.config("[access]\na = uid:7 publish\n")
        wait_until(lambda: "headway.conf:3: " in daemon.errors(), "a warning")
        self.assertTrue(self.explain("uid:7", "publish", "b", "")[0])
        self.config("[access]\na = uid:7 publish c\n")
        wait_until(lambda: self.explain("uid:7", "publish", "c", "")[0], "the new rules")
        self.assertFalse(self.explain("uid:7", "publish", "b", "")[0])


    def test_a_link_brings_rules_and_a_folder_that_is_moved_away_takes_them(self) -> None:
        os.mkdir(f"{self.folder}/access.d")
        pathlib.Path(self.folder, "rules").write_text("[access]\na = uid:7 publish b\n", encoding="ascii")
        self.run_daemon(f"--config={self.config('')}")
        os.symlink("../rules", f"{self.folder}/access.d/link.conf")
        wait_until(lambda: self.explain("uid:7", "publish", "b", "")[0], "a new rule")
        os.rename(f"{self.folder}/access.d", f"{self.folder}/off")
        wait_until(lambda: not self.explain("uid:7", "publish", "b", "")[0], "no rule")

    def test_a_pipe_among_the_rules_is_a_mistake_that_explain_tells(self) -> None:
        daemon = self.run_daemon(f"--config={self.config('')}")
        os.mkdir(f"{self.folder}/access.d")
        os.mkfifo(f"{self.folder}/access.d/pipe.conf")
        daemon.kill(signal.SIGHUP)
        wait_until(lambda: "previous rules still apply" in self.explain("", "", "", "")[1], "a word of the mistake")

    def test_an_emptied_file_of_the_folder_grants_nothing(self) -> None:
        os.mkdir(f"{self.folder}/access.d")
        for user in 7, 8:
            pathlib.Path(self.folder, f"access.d/{user}.conf").write_text(f"[access]\nr{user} = uid:{user} publish b\n", encoding="ascii")
        self.run_daemon(f"--config={self.config('')}")
        self.assertTrue(self.explain("uid:7", "publish", "b", "")[0])
        pathlib.Path(self.folder, "access.d/7.conf").write_bytes(b"")
        wait_until(lambda: not self.explain("uid:7", "publish", "b", "")[0], "no rule")
        self.assertTrue(self.explain("uid:8", "publish", "b", "")[0])

    def test_files_of_the_folder_come_and_go(self) -> None:
        self.run_daemon(f"--config={self.config('')}")
        self.assertFalse(self.explain("uid:7", "publish", "b", "")[0])
        os.mkdir(f"{self.folder}/access.d")
        for name in ("one.conf", "two.conf"):
            with open(f"{self.folder}/access.d/{name}", "w", encoding="utf-8") as file:
                file.write("[access]\na = uid:7 publish b\n")
            wait_until(lambda: self.explain("uid:7", "publish", "b", "")[0], "a new rule")
            os.remove(f"{self.folder}/access.d/{name}")
            wait_until(lambda: not self.explain("uid:7", "publish", "b", "")[0], "no rule")


# Gives a program another root directory, which looks like that of a Flatpak.
SANDBOX = """set -e
root=$1; id=$2; shift 2
mount -t tmpfs none "$root"
for path in /*; do
    if [ -L "$path" ]; then cp -P "$path" "$root$path"
    elif [ -d "$path" ]; then mkdir "$root$path"; mount --rbind "$path" "$root$path"; fi
done
printf '[Application]\\nname=%s\\n' "$id" > "$root/.flatpak-info"
exec chroot "$root" "$@"
"""


@unittest.skipUnless(os.getuid() == 0, "only root can give a program another root directory")
class SandboxTest(Case):
    def ask_inside(self, daemon: Daemon, name: str) -> dict[str, str]:
        os.makedirs(f"{self.folder}/root", exist_ok=True)
        done = subprocess.run(["unshare", "--mount", "sh", "-c", SANDBOX, "sh", f"{self.folder}/root", name, sys.executable, os.path.abspath(__file__),
                               "--be", "0", self.message_bus.address, daemon.socket, name], stdout=subprocess.PIPE, text=True, check=True)
        return json.loads(done.stdout)

    def test_silent_connections_of_an_application_count_for_its_own_share(self) -> None:
        daemon = self.run_daemon("--config=" + self.config("http-max-connections=8\n"))
        os.mkdir(f"{self.folder}/root")
        opener = f"import socket, sys; all = [socket.socket(socket.AF_UNIX) for _ in range(5)]; [s.connect({daemon.socket!r}) for s in all]; sys.stdin.read()"
        with subprocess.Popen(["unshare", "--mount", "sh", "-c", SANDBOX, "sh", f"{self.folder}/root", "org.example.Player", sys.executable, "-c", opener], stdin=subprocess.PIPE):
            wait_until(lambda: "connection_limit" in daemon.errors(), "the end of the fifth connection")

    def test_a_handler_hears_that_its_right_has_ended(self) -> None:
        self.run_daemon("--config=" + self.config("[access]\na = app:org.example.Player subscribe plant\n"))
        os.mkdir(f"{self.folder}/root")
        client = self.client()
        client.create("plant")
        command = [os.environ["HEADWAY"], f"--bus-address={self.message_bus.address}", "handle", "plant", "--", "true"]
        handler = self.enterContext(subprocess.Popen(["unshare", "--mount", "sh", "-c", SANDBOX, "sh", f"{self.folder}/root", "org.example.Player", *command]))
        self.addCleanup(handler.kill)
        wait_until(lambda: client.metrics()["headway_handlers", ("phase", "post")], "the handler")
        self.config("")
        self.assertEqual(handler.wait(30), 1)

    def test_an_application_has_its_own_buses_only(self) -> None:
        daemon = self.run_daemon()
        self.client().create("plant")
        answers = self.ask_inside(daemon, "org.example.Player")
        self.assertEqual(answers, dict.fromkeys(CALLS, "NotAuthorized") | {"own": "ok"})


class PrincipalTest(AccessCase):
    def test_the_script_is_the_principal_and_not_its_wrappers(self) -> None:
        self.run_daemon()
        script = pathlib.Path(self.folder, "job.sh")
        wrappers = ("", "timeout 60", "env A=1 nice timeout 60 xargs", f"flock {script}",
                    """xargs sh -c '"$@"; exit' sh""", """timeout 60 sh -c 'xargs sh -c "$*; exit"; exit' sh""")
        script.write_text("".join(f'{wrapper} "$@" </dev/null\n' for wrapper in wrappers) + "exit\n", encoding="ascii")
        subprocess.run(["sh", "-e", script, os.environ["HEADWAY"], f"--bus-address={self.message_bus.address}", "pub", "b", "t", "1"],
                       stdout=subprocess.DEVNULL, check=True)
        self.assertEqual([event[3] for event in self.root.bus("b", "Fetch", "(tua{sv})", 0, 10, {})[0]], ["prog:job.sh"] * len(wrappers))

    def test_a_shell_that_reads_commands_is_no_wrapper(self) -> None:
        self.run_daemon()
        subprocess.run(["timeout", "60", "sh"], input=f"{os.environ['HEADWAY']} --bus-address={self.message_bus.address} pub b t 1; exit\n",
                       text=True, stdout=subprocess.DEVNULL, check=True)
        self.assertEqual(self.root.bus("b", "Fetch", "(tua{sv})", 0, 10, {})[0][0][3], "prog:headway")


class SetUpTest(AccessCase):
    """Runs the blocks of docs/access.md. Only their paths are those of the test."""

    def setUp(self) -> None:
        super().setUp()
        os.mkdir(f"{self.folder}/access.d")
        self.env = {**os.environ, "PATH": f"{os.path.dirname(os.environ['HEADWAY'])}:{os.environ['PATH']}", "no_proxy": "*",
                    "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address, "DBUS_SYSTEM_BUS_ADDRESS": self.message_bus.address,
                    "GSETTINGS_BACKEND": "keyfile", "XDG_CONFIG_HOME": self.folder}

    def blocks(self, title: str) -> list[str]:
        return re.findall(r"(?s)```sh\n(.*?)```", read_text(f"{SOURCES}/docs/access.md").split(f"### {title}\n")[1])

    def run_block(self, title: str) -> str:
        block = self.blocks(title)[0].replace("/etc/headway", self.folder).replace("/run/headway", f"{self.folder}/run")
        return subprocess.check_output(["sh", "-ec", f'sudo() {{ "$@"; }}\n{block}'], env=self.env, text=True)

    def test_a_desktop(self) -> None:
        self.run_block("A desktop")
        self.run_daemon(env=self.env)
        os.mkdir(f"{self.folder}/root")
        for name, status in (("org.example.Player", 0), ("org.example.Other", 1)):
            self.assertEqual(subprocess.call(["unshare", "--mount", "sh", "-c", SANDBOX, "sh", f"{self.folder}/root", name, "headway", "pub", "media", "playing", "1"],
                                             env=self.env, stdout=subprocess.DEVNULL), status)

    def start_proxy(self, name: str) -> dict[str, str]:
        """Returns the environment of the application. As with Flatpak, headwayd sees only the proxy and its root directory."""
        permission = re.search(r"`--talk-name=(.*?)`", read_text(f"{SOURCES}/docs/access.md"))[1]
        os.makedirs(f"{self.folder}/root", exist_ok=True)
        # The proxy writes a byte to --fd when it listens, and exits when the pipe is closed.
        proxy = self.enterContext(subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", SANDBOX, "sh", f"{self.folder}/root", name, "xdg-dbus-proxy", "--fd=1",
             self.message_bus.address, f"{self.folder}/{name}", "--filter", f"--talk={permission}"], stdout=subprocess.PIPE))
        self.addCleanup(proxy.kill)
        self.assertTrue(proxy.stdout.read(1))
        return {**self.env, "LC_ALL": "C.UTF-8", "DBUS_SESSION_BUS_ADDRESS": f"unix:path={self.folder}/{name}"}

    @unittest.skipUnless(shutil.which("xdg-dbus-proxy"), "xdg-dbus-proxy is missing")
    def test_a_queue_for_a_flatpak(self) -> None:
        def inside(env: dict[str, str], command: str, status: int = 0) -> str:
            done = subprocess.run(["sh", "-ec", command], env=env, capture_output=True, text=True, check=False)
            self.assertEqual(done.returncode, status, done.stderr)
            return done.stdout + done.stderr

        create, use = self.blocks("A queue for a Flatpak")[:2]
        publish, work = use.splitlines()
        bus = "org.example.Player.jobs"
        daemon = self.run_daemon()
        player, other = self.start_proxy("org.example.Player"), self.start_proxy("org.example.Other")
        self.assertIn("sandboxed application", inside(player, create, 1))
        self.run_block("A queue for a Flatpak")
        inside(player, publish)
        self.assertIn("app:org.example.Other", inside(other, publish, 1))
        daemon.stop(signal.SIGKILL)
        self.run_daemon()

        script = pathlib.Path(self.folder, "fetch-cover.sh")
        script.write_text('#!/bin/sh\necho "$HEADWAY_PRINCIPAL $(cat)" > fetched\n', encoding="ascii")
        script.chmod(0o755)
        worker = self.enterContext(subprocess.Popen(["sh", "-c", f"exec {work}"], env=player, cwd=self.folder))
        self.addCleanup(worker.kill)
        wait_until(lambda: '"done":1' in self.headway("group", "list", bus, "--json"), "the acknowledgment")
        self.assertEqual(read_text(f"{self.folder}/fetched"), "app:org.example.Player Blue in Green\n")
        worker.terminate()
        worker.wait()

        inside(player, f"headway set {bus} --storage=memory --when-full=drop")
        self.assertIn("sandboxed application", inside(player, f"headway set {bus} --storage=durable", 1))

    def publish_as(self, unit: str, topic: str) -> int:
        """No systemd runs here, so headwayd finds the unit in a file that covers the control group of this process."""
        pathlib.Path(self.folder, unit).write_text(f"0::/system.slice/{unit}\n", encoding="ascii")
        subprocess.run(["nsenter", f"--mount=/proc/{self.daemon.pid}/ns/mnt", "mount", "--bind", f"{self.folder}/{unit}", f"/proc/{os.getpid()}/cgroup"], check=True)
        return ask(self.unix_of(1), "POST", "/bus/plant/events", {"topic": topic, "data": 1})[0]

    def test_a_server(self) -> None:
        self.run_system(wrapper=["unshare", "--mount"])
        token = self.run_block("A server").split()[-1]
        wait_until(lambda: "rules loaded: 1" in self.daemon.errors(), "the rule")
        self.assertEqual([self.publish_as("other.service", "sensor.a"), self.publish_as("sensord.service", "alarm"), self.publish_as("sensord.service", "sensor.a")], [403, 403, 200])
        self.assertEqual(next_event(self.get("/bus/plant/events?after=0", **bearer(token)))["principal"], "unit:sensord.service")
        self.assertEqual(self.post(token, "plant", "sensor.a"), 403)

    def test_a_web_page(self) -> None:
        self.run_system()
        path = "/bus/site/events?ticket=" + json.loads(self.run_block("A web page"))["ticket"]
        stream = self.get(path, Origin="https://example.org")
        for topic in ("orders.new", "news.today"):
            self.post(self.own_token(), "site", topic)
        self.assertEqual((next_event(stream)["topic"], self.get(path, Origin="https://example.com").status), ("news.today", 403))


if __name__ == "__main__":
    if sys.argv[1:2] == ["--be"]:
        be(int(sys.argv[2]), *sys.argv[3:])
    else:
        main()
