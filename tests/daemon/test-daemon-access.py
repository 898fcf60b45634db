#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Who may do what on a system instance (docs/access.md), seen by users of the machine."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from collections.abc import Callable
from typing import Any

sys.dont_write_bytecode = True
from access_case import AccessCase  # noqa: E402
from daemon_harness import BUS, Case, Client, Daemon, GLib, Refused, UnixConnection, ask, main, path_of_bus, wait_until  # noqa: E402

EVENT = ("a.b", "1", {})
NOBODY = 65534


def http(method: str, path: str, body: Any = None) -> Callable[[Client, str], Any]:
    def call(_: Client, socket: str) -> Any:
        status, answer = ask(UnixConnection(socket), method, path, body)
        if status == 403:
            raise Refused("NotAuthorized", str(answer))
        return answer

    return call


def bus(method: str, signature: str = "()", *values: Any) -> Callable[[Client, str], Any]:
    return lambda client, _: client.bus("plant", method, signature, *values)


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
    "Publish for another": ("", bus("Publish", "(ssa{sv})", "a", "1", {"principal": GLib.Variant("s", "me")})),
    "PublishMany seed": ("", bus("PublishMany", "(a(ssa{sv})a{sv})", [EVENT], {"seed": GLib.Variant("b", True)})),
    "ListMetrics": ("", lambda client, _: client.manager("ListMetrics")),
    "GET /metrics": ("", http("GET", "/metrics")),
    "GET bus": ("publish subscribe manage", http("GET", "/session/plant")),
    "POST events": ("publish", http("POST", "/session/plant/events", {"topic": "a.b", "data": 1})),
    "PUT snapshot": ("publish", http("PUT", "/session/plant/snapshot", {})),
    "HEAD events": ("subscribe", http("HEAD", "/session/plant/events")),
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
                answers = self.ask_as(daemon, user)
                self.assertEqual([name for name, word in answers.items() if word != "NotAuthorized"],
                                 [name for name, (verbs, _) in CALLS.items() if verb in verbs.split()], answers)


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


    def test_the_set_ups_of_the_document(self) -> None:
        with open(os.path.join(os.environ["G_TEST_SRCDIR"], "../docs/access.md"), encoding="utf-8") as file:
            examples = "".join(line[4:] for line in file if line.startswith("    "))
        setting = re.search(r'access-rules "(.*)"', examples)
        assert setting is not None
        path = self.config(f"access-rules={setting[1]}\n")
        os.mkdir(f"{self.folder}/access.d")
        with open(f"{self.folder}/access.d/plant.conf", "w", encoding="utf-8") as file:
            file.writelines(f"{line}\n" for line in examples.split("\n") if re.match(r"[#\[]|sensors|staff", line))
        self.run_daemon("--system", f"--config={path}")
        for allowed, *question in ((True, "unit:sensord.service", "publish", "plant", "sensor.a"), (False, "unit:sensord.service", "publish", "plant", "alarm"),
                                   (True, "group:staff", "subscribe", "plant", ""), (False, "group:staff", "publish", "plant", ""),
                                   (True, "app:org.example.Player", "publish", "media", ""), (False, "uid:7", "publish", "media", "")):
            with self.subTest(question):
                self.assertEqual(self.explain(*question)[0], allowed)
        with open(f"{self.folder}/access.d/open.conf", "w", encoding="utf-8") as file:
            file.write("[access]\n" + examples.strip().split("\n")[-1] + "\n")
        wait_until(lambda: all(self.explain("uid:7", verb, "any", "")[0] for verb in ("publish", "subscribe", "manage")), "an open instance")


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


class SandboxTest(Case):
    def ask_inside(self, daemon: Daemon, name: str) -> dict[str, str]:
        os.makedirs(f"{self.folder}/root", exist_ok=True)
        unshare = ["unshare", "--mount"] if os.getuid() == 0 else ["unshare", "--mount", "--map-root-user"]
        done = subprocess.run([*unshare, "sh", "-c", SANDBOX, "sh", f"{self.folder}/root", name, sys.executable, os.path.abspath(__file__),
                               "--be", "0", self.message_bus.address, daemon.socket, name], stdout=subprocess.PIPE, text=True, check=True)
        return json.loads(done.stdout)

    def test_an_application_has_its_own_buses_only(self) -> None:
        daemon = self.run_daemon()
        self.client().create("plant")
        answers = self.ask_inside(daemon, "org.example.Player")
        self.assertEqual(answers, dict.fromkeys(CALLS, "NotAuthorized") | {"own": "ok"})


if __name__ == "__main__":
    if sys.argv[1:2] == ["--be"]:
        be(int(sys.argv[2]), *sys.argv[3:])
    else:
        main()
