# SPDX-License-Identifier: LGPL-2.1-or-later
"""The servers of one trial: a message bus, headwayd, and for cluster buses a database."""
import contextlib
import http.client
import json
import os
import pathlib
import subprocess
import tempfile
import uuid

from book import KEEP_BYTES
from event_loop import Loop
from gate import connect
from support import MessageBus
from support.headwayd import start_headwayd

# For a bus that is still being closed, and for a database that headwayd has not reached yet.
TRY_AGAIN = (410, 503)


class Machine:
    def __init__(self, world, name):
        self.world, self.name = world, name
        self.state = world.folder / f"{name}-state"
        self.runtime = world.folder / f"{name}-runtime"
        self.socket = f"{self.runtime}/http.sock"

    def start(self, has_dbus=True):
        world = self.world
        settings = {"keep-bytes": KEEP_BYTES, "event-max-bytes": 2 * KEEP_BYTES, **world.settings}
        if world.storage == "cluster":
            settings["cluster"] = world.setup.postgresql.address(world.database)
            settings.update({"cluster-copies": 1, "cluster-node": self.name, "storage": "cluster"})
        command = [
            f"{world.setup.daemon_build}/src/daemon/headwayd",
            f"--bus-address={world.message_bus.address}" if has_dbus else "--no-dbus",
            f"--state-dir={self.state}",
            f"--runtime-dir={self.runtime}",
            *(f"--set={name}={value}" for name, value in settings.items()),
            *world.flags,
        ]
        env = {"GSETTINGS_SCHEMA_DIR": f"{world.setup.daemon_build}/data"}
        daemon = start_headwayd(command, {**world.env, **env}, log=str(world.log))
        world.cleanups.callback(daemon.close)
        self.process = daemon.process

    def stop(self):
        self.process.terminate()
        self.world.loop.until(lambda: self.process.poll() is not None, "headwayd has stopped")
        assert self.process.returncode == 0, self.world.log.read_text()

    def kill(self):
        self.process.kill()
        self.process.wait()

    @contextlib.contextmanager
    def request(self, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
            connection.sock = connect(self.socket)
            connection.sock.settimeout(120)
            text = None if body is None else json.dumps(body)
            connection.request(method, path, text, {"Content-Type": "application/json"})
            with connection.getresponse() as response:
                yield response

    def call(self, method, path, body=None):
        """Returns the JSON of the answer, or None if a GET finds nothing."""
        status = text = None

        def is_answered():
            nonlocal status, text
            with self.request(method, path, body) as response:
                status, text = response.status, response.read()
            is_missing = method == "GET" and status == 410
            return status not in TRY_AGAIN or is_missing or method == "POST"

        self.world.loop.count_down(lambda: int(not is_answered()))
        if method == "GET" and status in (404, 410):
            return None
        assert status < 300, (method, path, status, text)
        return json.loads(text or "null")


class World:
    """@cleanups is an ExitStack, which ends all that the trial has started."""

    def __init__(self, setup, storage, cleanups):
        self.setup, self.storage, self.cleanups = setup, storage, cleanups
        self.folder = pathlib.Path(
            cleanups.enter_context(tempfile.TemporaryDirectory(prefix="headway-ledger-"))
        )
        self.log = self.folder / "headwayd.log"
        self.env = dict(
            os.environ,
            GSETTINGS_BACKEND="memory",
            LC_ALL="C.UTF-8",
            LANGUAGE="",
            XDG_RUNTIME_DIR=str(self.folder),
        )
        self.loop = Loop(setup.patience)
        cleanups.enter_context(self.loop.selector)
        self.message_bus = MessageBus(self.folder)
        cleanups.callback(self.message_bus.stop)
        if storage == "cluster":
            self.database = self.create_database()
        self.buses, self.settings, self.flags = [], {}, []
        self.token, self.retry_ms, self.n_clients = None, 300_000, 0  # of the publishers
        self.machine = Machine(self, "one")
        self.machine.start()

    def create_database(self, template="template1"):
        name, sql = f"ledger_{uuid.uuid4().hex}", self.setup.postgresql.sql
        sql(f"CREATE DATABASE {name} TEMPLATE {template}")
        self.cleanups.callback(sql, f"DROP DATABASE {name} WITH (FORCE)")
        return name

    def declare_token(self):
        """Only such a token is the same principal on all machines, with the same keys."""
        command = [f"{self.setup.daemon_build}/src/cli/headway", "token", "generate", "shared"]
        output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
        self.token, _, declaration = output.partition("\n")
        path = self.folder / "headwayd.conf"
        path.write_text(f"{declaration}[access]\nshared = token:shared publish *\n")
        self.flags.append(f"--config={path}")
        self.machine.stop()
        self.machine.start()

    def spawn(self, command, env, **options):
        process = subprocess.Popen(command, env={**self.env, **env}, **options)
        self.cleanups.enter_context(process)
        self.cleanups.callback(process.kill)
        return process

    def settle(self):
        """Passes on what headwayd has written before it answers another request."""
        for _ in range(3):
            self.machine.call("GET", "/health")
            self.loop.turn()
