# SPDX-License-Identifier: LGPL-2.1-or-later
"""Real processes of Celery around a headwayd.

They use the interpreter of the test, so that decides Celery's version.
"""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import textwrap

from support import require

require("module:celery", "module:httpx")
import rig
from rig import PATIENCE, wait_for

HERE = pathlib.Path(__file__).resolve().parent
# The imports leave hardly any garbage, so looking for it would only slow down each start.
PRELUDE = """import gc; gc.disable()
import json, os, sys, time, celery, kombu
from shop import *
gc.enable()
def show(*values): print(json.dumps(values[0] if len(values) == 1 else values), flush=True)
def refusal(call):
    try: call()
    except Exception as error: return f'{[kind.__name__ for kind in type(error).__mro__]} {error}'
"""
QUICK = "--without-mingle", "--without-gossip", "--without-heartbeat"


class Case(rig.Case):
    daemon_arguments = ()
    client_patience = 4 * PATIENCE

    def setUp(self):
        super().setUp()
        self.start_daemon(*self.daemon_arguments)
        shutil.copy(HERE / "shop.py", self.folder)
        self.variables = {
            "PYTHONPATH": f"{self.folder}:{rig.PYTHON_PACKAGE}",
            "C_FORCE_ROOT": "1",
            "PYTHONUNBUFFERED": "1",
        }

    def configure(self, settings):
        self.variables["SETTINGS"] = settings if isinstance(settings, str) else repr(settings)

    def spawn(self, *words, **variables):
        def in_session(command, env, **options):
            return rig.Program(command, env, start_new_session=True, **options)

        program = self.launch(
            [sys.executable, *words], in_session, **{**self.variables, **variables}
        )
        self.addCleanup(self.kill, program)
        return program

    def kill(self, program):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(program.process.pid, signal.SIGKILL)

    def worker(self, *words, quick=True, **variables):
        """Returns when it is ready."""
        self.n_workers = getattr(self, "n_workers", 0) + 1
        program = self.spawn(
            "-m",
            "celery",
            "-A",
            "shop",
            "worker",
            "-c2",
            "-linfo",
            f"-nw{self.n_workers}@test",
            *(QUICK if quick else ()),
            *words,
            **variables,
        )
        program.wait_error(r"ready\.$")
        return program

    def stop_worker(self, worker):
        worker.process.terminate()
        # If the signal meets the end of a task, a process of the prefork pool waits 30 s for Celery
        # to count its result.
        worker.patience += 35
        self.assertEqual(worker.wait_exit(), 0, worker.err[-20:])
        self.assertEqual(
            [line for line in worker.err if "Traceback" in line], [], "\n".join(worker.err[-60:])
        )

    def execute(self, *words, status=0, **variables):
        done = subprocess.run(
            [sys.executable, *words],
            env={**self.daemon.environment, **self.variables, **variables},
            cwd=self.folder,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=self.client_patience,
            check=False,
        )
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.errors = done.stderr
        return done.stdout

    def celery(self, *words, **options):
        return self.execute("-m", "celery", "-A", "shop", *words, **options)

    def client(self, script, **variables):
        """Returns what it passes to show(), as a list if that is called several times."""
        values = [
            json.loads(line)
            for line in self.execute(
                "-c", PRELUDE + textwrap.dedent(script), **variables
            ).splitlines()
        ]
        return values[0] if len(values) == 1 else values

    def start_client(self, script, **variables):
        return self.spawn("-c", PRELUDE + textwrap.dedent(script), **variables)

    def use_token(self, rights, name="shop"):
        self.variables["HEADWAY_TOKEN"] = self.daemon.token(name, rights)

    def events(self, bus, topic):
        return self.daemon.ask("GET", f"/bus/{bus}/log?topic={topic}")[1].get("events", [])

    def touch(self, name):
        pathlib.Path(self.folder, name).touch()

    def runs(self):
        path = pathlib.Path(self.folder, "runs")
        return path.read_text().splitlines() if path.exists() else []

    def await_runs(self, count):
        wait_for(lambda: len(self.runs()) >= count, f"run {count}")
        return self.runs()

    def group(self, name="celery"):
        return self.daemon.call("GET", f"/bus/celery/groups/{name}")

    def await_group(self, name="celery", **counts):
        wait_for(lambda: counts.items() <= self.group(name).items(), f"{counts} in group {name}")

    def jobs(self, state):
        return self.daemon.call("GET", f"/bus/celery/jobs?state={state}")["jobs"]

    def repeat_last_task(self, count, **members):
        """Much faster than delay(). Each copy has the id of the original."""
        event = self.daemon.call("GET", "/bus/celery/log?last=1")["events"][0]
        copy = {"topic": event["topic"], "data": event["data"], **members}
        with contextlib.closing(self.daemon.http()) as connection:
            connection.request(
                "POST",
                "/bus/celery/events",
                f"{json.dumps(copy)}\n" * count,
                {"Content-Type": "application/x-ndjson"},
            )
            response = connection.getresponse()
            self.assertEqual(response.status, 200, response.read())


class ChordCase(Case):
    def setUp(self):
        super().setUp()
        self.configure({"result_chord_retry_interval": 0.1})

    def start_chord(self, text, options=""):
        return self.client(f"show(celery.chord({text}).apply_async({options}).id)")

    def outcome(self, task_id):
        return self.client(f"show(repr(app.AsyncResult('{task_id}').get(30, propagate=False)))")

    def count_unlocks(self):
        return len(self.events("celery", "celery.celery.chord_unlock"))

    def repeat(self, topic):
        """As a crash of headwayd or of a worker would."""
        event = self.events("celery", topic)[-1]
        self.daemon.call(
            "POST", "/bus/celery/events", {"topic": event["topic"], "data": event["data"]}
        )

    def await_quiet(self):
        def is_quiet():
            first = self.group()
            scheduled = self.daemon.call("GET", "/bus/celery/scheduled")["events"]
            return (
                first["waiting"] + first["inFlight"] + first["retrying"] == 0
                and not scheduled
                and first["done"] == self.group()["done"]
            )

        wait_for(is_quiet, "the end of all tasks")


def resident_kib(program):
    return next(
        int(line.split()[1])
        for line in pathlib.Path(f"/proc/{program.process.pid}/status").read_text().splitlines()
        if line.startswith("VmRSS")
    )
