#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Every library finds headwayd without the variables of a session. /run is private to this test."""

import os
import shutil
import sys

from daemon_harness import Case, ask, main
from node_package import built
from program import Program
from support import MessageBus, needs, require

RUNTIME = f"/run/user/{os.geteuid()}"
PYTHON = """import asyncio, sys
{}
for line in sys.stdin:
    try:
        {}
        print("ok")
    except Exception as error:
        print("failed", error)
"""
NODE = """import { createInterface } from 'node:readline';
import { Client } from 'headway-client';
const client = new Client({ retryMs: 0 });
for await (const line of createInterface({ input: process.stdin }))
  console.log(await client.publish(line, 't', 1).then(() => 'ok', (error) => `failed ${error}`));
"""


def python(setup, call):
    return [sys.executable, "-uc", PYTHON.format(setup, call)]


class Scenarios:
    is_dbus = False

    def serve(self, folder):
        """Returns a headwayd that has @folder as its XDG_RUNTIME_DIR."""
        if not os.path.exists(f"{folder}/bus"):
            os.makedirs(folder, exist_ok=True)
            self.addCleanup(shutil.rmtree, folder)
            self.addCleanup(MessageBus(folder, name="bus").stop)
        return self.run_daemon(
            address=f"unix:path={folder}/bus", runtime=f"{folder}/headway", state=f"{folder}/state"
        )

    def launch(self, **variables):
        unset = "XDG_", "DBUS_", "DISPLAY", "HEADWAY_ADDRESS"
        env = {name: value for name, value in os.environ.items() if not name.startswith(unset)}
        self.program = Program(self.command(), {**env, "HOME": self.folder, **variables})
        self.addCleanup(self.program.stop)

    def publish(self, bus):
        count = len(self.program.out)
        print(bus, file=self.program.process.stdin, flush=True)
        return self.program.wait_lines(count + 1)[-1]

    def assert_reaches(self, daemon, bus):
        self.assertEqual(self.publish(bus), "ok")
        self.assertEqual(ask(daemon.http(), "GET", f"/bus/{bus}")[0], 200)

    def test_a_late_daemon_is_found_past_a_dead_socket_and_kept(self):
        if not self.is_dbus:
            self.serve(f"{self.folder}/.cache").close()
        self.launch()
        self.assertIn("cannot connect", self.publish("a"))
        daemon = self.serve(RUNTIME)
        self.assert_reaches(daemon, "b")
        self.assert_clean(daemon)
        self.serve(f"{self.folder}/.cache")
        self.assertIn("failed", self.publish("c"))
        self.assert_reaches(self.serve(RUNTIME), "d")

    def test_the_cache_directory_comes_first_and_is_kept(self):
        self.serve(RUNTIME)
        daemon = self.serve(f"{self.folder}/.cache")
        self.launch()
        self.assert_reaches(daemon, "a")
        self.assert_clean(daemon)
        self.assertIn("failed", self.publish("b"))

    def test_a_given_runtime_directory_has_no_fallback(self):
        self.serve(RUNTIME)
        self.launch(XDG_RUNTIME_DIR=self.folder)
        self.assertIn("cannot connect", self.publish("a"))


class Blocking(Scenarios, Case):
    def command(self):
        setup = "import headway; client = headway.Client(retry_for=0)"
        return python(setup, "client.publish(line.strip(), 't', 1)")


@needs("module:httpx")
class Asyncio(Scenarios, Case):
    def command(self):
        setup = "import headway; client, loop = headway.AsyncClient(retry_for=0), asyncio.Runner()"
        return python(setup, "loop.run(client.publish(line.strip(), 't', 1))")


@needs("npm packages")
class Node(Scenarios, Case):
    def command(self):
        return ["env", "-C", built(), "node", "--input-type=module", "-e", NODE]


class Libheadway(Scenarios, Case):
    is_dbus = True

    def command(self):
        setup = "import gi; gi.require_version('Headway', '1'); from gi.repository import Headway\n"
        setup += "client = Headway.Client(retry_ms=0)"
        return python(setup, "client.publish(line.strip(), 't', '1')")


if __name__ == "__main__":
    if os.environ.pop("HEADWAY_HAS_OWN_RUN", None) is None:
        require("user namespace")
        unshare = ["unshare", "--map-current-user", "--keep-caps", "--mount", "sh", "-ec"]
        script = 'mount -t tmpfs none /run; HEADWAY_HAS_OWN_RUN=1 exec "$@"'
        os.execvp("unshare", [*unshare, script, "sh", sys.executable, *sys.argv])
    main()
