#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Two programs that name nothing, and a slow reader with --fair (decisions 62 and 65)."""

import importlib.util
import json
import os
import statistics
import subprocess
import sys
import threading
import time

from cli_case import HEADWAY, LONG, Case, main
from support import long, needs

spec = importlib.util.spec_from_file_location("integration", os.path.join(os.path.dirname(__file__), "test-cli-integration.py"))
integration = importlib.util.module_from_spec(spec)
spec.loader.exec_module(integration)

PUBLISHER = """
import json, sys, time
from gi.repository import Gio, GLib
topic, pause, count = sys.argv[1], float(sys.argv[2]), int(sys.argv[3])
connection = Gio.bus_get_sync(Gio.BusType.SESSION)
start = time.monotonic()
for number in range(count):
    connection.call_sync('org.headway.Headway1', '/org/headway/Headway1/bus/news', 'org.headway.Headway1.Bus', 'Publish',
                         GLib.Variant('(ssa{sv})', (topic, json.dumps(time.monotonic()), {})), None, 0, -1, None)
    time.sleep(max(0, start + (number + 1) * pause - time.monotonic()))
"""
MESSAGES = 25 if LONG else 9


class SlowReader(threading.Thread):
    """Needs 10 ms for each line of `headway sub`, and notes when chat messages come."""

    def __init__(self, command, env):
        super().__init__()
        self.process = subprocess.Popen(command, env=env, stdout=subprocess.PIPE)
        self.times = []
        self.delays = []  # of each chat message, in lines that were read after it was published
        self.principals = set()
        self.start()

    def run(self):
        for line in self.process.stdout:
            time.sleep(0.01)
            self.times.append(time.monotonic())
            event = json.loads(line)
            self.principals.add(event.get("principal"))
            if event.get("topic") == "chat":
                self.delays.append(sum(read > event["data"] for read in self.times))

    def stop(self):
        self.process.terminate()
        self.process.wait()
        self.join()
        self.process.stdout.close()


@needs("module:gi")
class Fair(Case):
    def publish(self, name, *arguments):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(PUBLISHER)
        process = subprocess.Popen([sys.executable, path, *arguments], env=self.env)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    @long(also_small=True)
    def test_a_flood_does_not_hide_a_chat(self):
        self.run_headway("create", "news")
        self.env["HEADWAY_TOKEN"] = self.run_headway("token")[0].strip()
        ways = {"stream": [], "signals": ["--via=signals"], "receive": ["--via=receive"], "http": [f"--http={self.unix_url}"],
                "tcp": [f"--http={self.tcp_url}"]}
        readers = {}
        for way, options in ways.items():
            readers[way] = SlowReader([HEADWAY, "sub", "news", "--fair", "--json", *options], self.env)
            self.addCleanup(readers[way].stop)
        deadline = time.monotonic() + 20
        while self.subscribers("news") < len(ways):
            self.assertLess(time.monotonic(), deadline)
        self.publish("downloads.py", "file", "0.001", "1000000")
        # The screen names who publishes, the heaviest first.
        typing = self.publish("chat.py", "typing", "0.2", "1000000")
        screen = integration.Screen(self.env, height=50)
        self.addCleanup(screen.stop)
        screen.wait_frame(r"\nnews prog:downloads\.py .*\nnews prog:chat\.py ")
        typing.kill()
        chat = self.publish("chat.py", "chat", "0.2", str(MESSAGES))
        self.assertEqual(chat.wait(), 0)
        deadline = time.monotonic() + 20
        while any(len(reader.delays) < MESSAGES for reader in readers.values()) and time.monotonic() < deadline:
            time.sleep(0.01)
        for way, reader in readers.items():
            self.assertEqual(len(reader.delays), MESSAGES, way)
            self.assertLess(statistics.median(reader.delays), 100, way)
            self.assertLessEqual({"prog:downloads.py", "prog:chat.py"}, reader.principals)
            print(f"# {way}: median {statistics.median(reader.delays)} lines, worst {max(reader.delays)}")

    def test_words(self):
        self.assertIn("--mode=routed", self.run_headway("sub", "news", "--fair", "--mode=stream", status=2)[1])


if __name__ == "__main__":
    main()
