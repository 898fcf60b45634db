#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""One table of situations for the wait and the drain of every client, on both transports and all
storages. The requests for a cluster bus go through a machine that is not the leader.
"""
import concurrent.futures
import itertools
import json
import re
import shutil
import socket
import subprocess
import threading
import types

import gi

gi.require_version("Headway", "1")
from gi.repository import Gio, Headway

import headway
import node_package
from cluster_harness import ClusterCase, main, wait_until
from program import Program
from rig import Proxy

MIB = 2**20
STORAGES = {
    "memory": {"storage": "memory", "ringMaxBytes": MIB},
    "durable": {"storage": "durable", "keepBytes": MIB},
    "cluster": {"storage": "cluster", "keepBytes": MIB},
}
# verdict: the error code of the packages, and a part of the message
VERDICTS = {
    "done": (None, "^$"),
    "failed": ("job_failed", '1 job has failed; "headway jobs'),
    "cancelled": ("job_failed", "cancelled or discarded meanwhile.*headway jobs"),
    "lost": ("jobs_lost", "lost.* jobs.*headway group (discard|list)"),
    "unmatched": ("not_found", "have not run: other; .*headway group discard"),
}
NODE_DRIVER = """
import { createInterface } from 'node:readline';
import { Client } from 'headway-client';
const client = new Client({ address: process.argv[1], onWarning() {} });
for await (const line of createInterface(process.stdin)) {
  const [mode, bus] = line.split(' ');
  (mode === 'wait'
    ? client.waitUntilEmpty(bus)
    : client.work(bus, 'g', () => {}, { untilEmpty: true, signal: new AbortController().signal })
  ).then(() => ({ code: null, message: '' }), (error) => error)
    .then(({ code, message }) => console.log(JSON.stringify({ line, code, message })));
}
"""


class Clients:
    """Each method waits or drains, and returns the error code, if it has one, and the message."""

    def __init__(self, case, machine):
        self.machine = machine
        self.proxies = {name: self.add_proxy(case) for name in ("command", "lib", "python", "node")}
        self.monitor = Program(
            ["dbus-monitor", "type=method_call,member=ListJobs", "type=method_call,member=Take"],
            machine.environment,
        )
        case.addCleanup(self.monitor.stop)
        wait_until(lambda: "NameLost" in "".join(self.monitor.out), "the monitor")
        self.node = Program(
            [shutil.which("node"), "--input-type=module", "-e", NODE_DRIVER, self.address("node")],
            machine.environment,
            cwd=node_package.built(),
        )
        case.addCleanup(self.node.stop)
        self.lock = threading.Lock()

    def add_proxy(self, case):
        def connect():
            connection = socket.socket(socket.AF_UNIX)
            connection.connect(self.machine.daemon.ready["http"][0].removeprefix("unix:"))
            return connection

        proxy = Proxy(types.SimpleNamespace(connect=connect))
        case.addCleanup(proxy.stop)
        return proxy

    def address(self, name):
        return self.proxies[name].address

    def all(self):
        return {
            "the command over D-Bus": self.command,
            "the command over HTTP": lambda *a: self.command(*a, self.address("command")),
            "libheadway over D-Bus": self.library,
            "libheadway over HTTP": lambda *a: self.library(*a, self.address("lib")),
            "Python": self.python,
            "Node.js": self.nodejs,
        }

    def have_begun(self, bus):
        """Whether each wait and each drain has sent its baseline back."""
        calls = re.split(r"^method call ", "\n".join(self.monitor.out), flags=re.MULTILINE)
        senders = {
            re.search(r"sender=(\S+).*member=(\w+)", call).groups()
            for call in calls
            if '"baseline"' in call and re.search(rf"/bus/{bus}\b", call)
        }
        methods = {
            (name, request.line.split()[0])
            for name, proxy in self.proxies.items()
            for request in proxy.seen(f"/bus/{bus}/")
            if "baseline" in f"{request.line} {request.body}"
        }
        return len(senders) == 4 and len(methods) == 8

    def command(self, mode, bus, address=None):
        words = (
            ["wait", bus] if mode == "wait" else ["work", bus, "g", "--until-empty", "--", "true"]
        )
        done = subprocess.run(
            ["headway", *([f"--http={address}"] if address else []), *words],
            env=self.machine.environment,
            capture_output=True,
            text=True,
            timeout=100,
            check=False,
        )
        return ..., {0: "", 1: done.stderr}[done.returncode]

    def library(self, mode, bus, address=None):
        if address is not None:
            client = Headway.Client(uri=address)
        else:
            flags = Gio.DBusConnectionFlags
            connection = Gio.DBusConnection.new_for_address_sync(
                self.machine.message_bus.address,
                flags.AUTHENTICATION_CLIENT | flags.MESSAGE_BUS_CONNECTION,
                None,
                None,
            )
            client = Headway.Client(connection=connection)
        try:
            if mode == "wait":
                failed = client.wait_for_jobs(bus, None, -1)
                return ..., f'{len(failed)} job has failed; "headway jobs' if failed else ""
            with Headway.Worker(
                client=client, bus=bus, group="g", until_empty=True, stop_on_signals=False
            ) as worker:
                for job in worker:
                    job.ack()
        except Headway.Error as error:
            assert error.code == Headway.Error.FAILED, error
            return ..., error.message
        finally:
            client.close()
        return ..., ""

    def python(self, mode, bus):
        with headway.Client(self.address("python")) as client:
            try:
                if mode == "wait":
                    client.wait_until_empty(bus)
                else:
                    client.work(bus, "g", lambda _: None, until_empty=True, stop=threading.Event())
            except headway.Error as error:
                return error.code, str(error)
        return None, ""

    def nodejs(self, mode, bus):
        def find_answers():
            answers = map(json.loads, list(self.node.out))
            return [answer for answer in answers if answer["line"] == f"{mode} {bus}"]

        with self.lock:
            print(mode, bus, file=self.node.process.stdin, flush=True)
        wait_until(find_answers, "Node.js")
        return find_answers()[0]["code"], find_answers()[0]["message"]


class Bus:
    """A bus with the group "g", which is paused and has one running job."""

    def __init__(self, machine, name):
        self.machine, self.name = machine, name

    def call(self, method, path, body=None):
        status, answer = self.machine.request(method, f"/bus/{self.name}{path}", body)
        assert status < 300, answer
        return answer

    def publish(self, topic="job", data=1):
        return self.call("POST", "/events", {"topic": topic, "data": data})["id"]

    def take(self, group="g"):
        self.call("PUT", f"/groups/{group}", {"paused": False})
        job = self.call("POST", f"/groups/{group}/take", {})["jobs"][0]
        self.call("PUT", f"/groups/{group}", {"paused": True})
        return job["receipt"]

    def begin(self, **options):
        self.call("PUT", "/groups/g", {"topics": ["job"], **options})

    def hold(self):
        self.publish()
        self.receipt = self.take()

    def end(self):
        self.call("POST", "/groups/g/ack", {"receipts": [self.receipt]})
        self.call("PUT", "/groups/g", {"paused": False})

    def fail(self, group="g", topic="job"):
        self.publish(topic)
        self.call("POST", f"/groups/{group}/nack", {"receipts": [self.take(group)], "retry": False})

    def fail_elsewhere(self):
        self.call("PUT", "/groups/other", {"topics": ["other"]})
        self.fail("other", "other")

    def cancel(self):
        self.call("POST", "/jobs/cancel", {"ids": [self.publish()]})

    def discard(self):
        self.call("POST", "/groups/g/failed/discard", {"all": True})

    def lose(self):
        self.call("PUT", "/groups/g", {"paused": True})
        for _ in range(24):
            self.publish(data="x" * 100_000)
        wait_until(lambda: self.call("GET", "/groups/g")["lost"] > 0, "a loss")
        self.call("POST", "/jobs/cancel", {"all": True})

    def replace_a_job(self):
        self.publish()
        self.publish()

    def pass_over(self):
        self.call("PATCH", "", {"whenFull": "refuse"})
        self.publish("other")


def situation(wait, drain=None, first=(), before=(), meanwhile=(), **options):
    """`first` happens before the group exists, and `before` before the clients begin."""
    return wait, drain or wait, first, before, meanwhile, options


SITUATIONS = {
    "all jobs succeed": situation("done", meanwhile=[Bus.publish]),
    "an earlier failure": situation("failed", before=[Bus.fail]),
    "an earlier discard": situation("done", before=[Bus.fail, Bus.discard]),
    "a discard meanwhile": situation("cancelled", before=[Bus.fail], meanwhile=[Bus.discard]),
    "an earlier cancellation": situation("done", before=[Bus.cancel]),
    "a cancellation meanwhile": situation("cancelled", meanwhile=[Bus.cancel]),
    "a replaced job": situation("done", meanwhile=[Bus.replace_a_job], newestOnly=True),
    "an earlier loss": situation("lost", before=[Bus.lose]),
    "a discarded loss": situation("done", before=[Bus.lose, Bus.discard]),
    "a loss that is discarded meanwhile": situation(
        "lost", before=[Bus.lose], meanwhile=[Bus.discard]
    ),
    "a failure in another group": situation("failed", "done", before=[Bus.fail_elsewhere]),
    "a topic that was passed over": situation("unmatched", "done", first=[Bus.pass_over]),
}


class VerdictTest(ClusterCase):
    def check_table(self, storage):
        machine = self.machine("b")
        leader = self.machine("a") if storage == "cluster" else machine
        clients = Clients(self, machine)
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(2 * len(clients.all())))
        for number, (name, row) in enumerate(SITUATIONS.items()):
            if storage != "memory" or Bus.pass_over not in row[2]:
                with self.subTest(name):
                    bus = Bus(leader, f"b{number}")
                    bus.call("PUT", "", STORAGES[storage])
                    self.check_situation(bus, clients, pool, row)

    def check_situation(self, bus, clients, pool, row):
        wait, drain, first, before, meanwhile, options = row
        for action in first:
            action(bus)
        bus.begin(paused=True, **options)
        for action in *before, Bus.hold:
            action(bus)
        runs = {
            (name, mode): pool.submit(client, mode, bus.name)
            for (name, client), mode in itertools.product(clients.all().items(), ("wait", "drain"))
        }
        try:
            wait_until(
                lambda: clients.have_begun(bus.name) or any(run.done() for run in runs.values()),
                "the clients",
            )
            for action in meanwhile:
                action(bus)
        finally:
            bus.end()
        for (name, mode), run in runs.items():
            code, message = run.result()
            expected_code, pattern = VERDICTS[wait if mode == "wait" else drain]
            self.assertRegex(message, pattern, f"the {mode} of {name}")
            self.assertIn(code, (expected_code, ...), f"the {mode} of {name}")

    def test_a_bus_in_memory(self):
        self.check_table("memory")

    def test_a_durable_bus(self):
        self.check_table("durable")

    def test_a_cluster_bus(self):
        self.check_table("cluster")


main()
