# SPDX-License-Identifier: LGPL-2.1-or-later
"""Workers in Python that do nothing: the package headway-client beside Celery and RQ, all over
loopback TCP.

Worker and server share both cores. Redis syncs its log once a second, and headwayd syncs each
publish. Celery runs with its default pool of processes, and as `celery-light` in one process with
unlimited prefetching. It acknowledges a job before the handler runs, as it does by default. Celery
and RQ spend nearly all their time in Python, so they run on only one of Redis and Valkey.
"""
import contextlib
import ctypes
import importlib.util
import json
import os
import signal
import statistics
import struct
import subprocess
import sys
import time

from contenders import Failed, Headway, Missing, pinned
from jobs import Queue, RedisStreams
from timed import drain_long_enough

# with their modules
SYSTEMS = {
    "headway": "http",
    "headway-asyncio": "httpx",
    "celery": "celery",
    "celery-light": "celery",
    "rq": "rq",
}
CELERY = ("celery", "celery-light")
PEERS = (*CELERY, "rq")  # RQ is the slowest at every concurrency, so no goal needs it
PATIENCE = 120
PR_SET_CHILD_SUBREAPER = 36


class Run:
    def __init__(self, system, server, script="python-load.py"):
        self.server = server
        self.times = server.write("times", "")
        self.command = pinned(
            Queue.cores,
            sys.executable,
            os.path.join(os.path.dirname(os.path.abspath(__file__)), script),
            system,
            str(server.port),
        )
        self.environment = dict(
            os.environ,
            BENCH_TIMES=self.times,
            HEADWAY_TOKEN=getattr(server, "token", ""),
            C_FORCE_ROOT="1",
            PYTHONPATH=os.path.join(os.path.dirname(__file__), "../../src/clients/python"),
            PYTHONDONTWRITEBYTECODE="1",
        )

    def publish(self, count, pause=0):
        self.run_publisher("publish", count, pause)

    def run_publisher(self, *words):
        done = subprocess.run(
            [*self.command, *map(str, words)],
            env=self.environment,
            capture_output=True,
            text=True,
            timeout=PATIENCE,
        )
        if done.returncode != 0:
            raise Failed(f"the publisher failed: {done.stderr[-500:]}")
        return done.stdout

    @contextlib.contextmanager
    def working(self, concurrency):
        with open(os.path.join(self.server.folder, "worker.log"), "w+") as self.log:
            self.worker = subprocess.Popen(
                [*self.command, "work", str(concurrency)],
                env=self.environment,
                stdin=subprocess.DEVNULL,
                stdout=self.log,
                stderr=self.log,
                start_new_session=True,
            )
            try:
                yield
            finally:
                self.kill_worker()

    def kill_worker(self):
        """Also reaps its children, whose processor time would otherwise count as a disturbance by
        other processes.
        """
        prctl = ctypes.CDLL(None).prctl
        prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.worker.pid, signal.SIGKILL)
        self.worker.wait()
        with contextlib.suppress(ChildProcessError):
            while True:
                os.waitpid(-self.worker.pid, 0)
        prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)

    def wait_for_jobs(self, count):
        """Returns when each job was started and published, in the order of the starts."""
        deadline = time.monotonic() + PATIENCE
        while os.path.getsize(self.times) < 16 * count:
            if self.worker.poll() is not None or time.monotonic() > deadline:
                self.log.seek(0)
                raise Failed(
                    f"the worker ran {os.path.getsize(self.times) // 16} of {count} jobs: {self.log.read()[-500:]}"
                )
            time.sleep(0.05)
        with open(self.times, "rb") as file:
            return sorted(struct.iter_unpack("dd", file.read()))


@contextlib.contextmanager
def start(system):
    if importlib.util.find_spec(SYSTEMS[system]) is None:
        raise Missing(f"python3-{SYSTEMS[system]} is not installed")
    with RedisStreams() if system in PEERS else Queue() as server:
        if system not in PEERS:
            server.create_group()
        yield Run(system, server)


def rate(scale, system, concurrency):
    expected = 1000 if system in PEERS else 5000 if concurrency == 1 else 20_000
    return drain_long_enough(
        scale,
        ("python", system, concurrency),
        expected,
        lambda count: drain(system, concurrency, count),
    )


def drain(system, concurrency, timed_count):
    """Another quarter as many jobs come first, for warming up."""
    count = timed_count + timed_count // 4
    with start(system) as run:
        if system in PEERS:
            run.publish(count)
        else:
            run.server.publish_lines(
                [json.dumps({"topic": "t", "data": [0, "x" * 95]}).encode() + b"\n"] * count
            )
        with run.working(concurrency):
            starts = [started for started, _ in run.wait_for_jobs(count)][-timed_count - 1 :]
            if system not in PEERS:
                run.server.confirm_group(done=count, lost=0)
    return {"jobs_per_s": (len(starts) - 1) / (starts[-1] - starts[0])}


def publish_rate(scale, system):
    """One call at a time, to a bus in memory, where the disk cannot hide what the client takes."""
    with Headway() as server:
        return {
            "events_per_s": float(Run(system, server).run_publisher("publish-rate", scale.seconds))
        }


def delay(scale, system):
    """From the call that publishes a job, in another process, to the start of its handler in an
    idle worker.
    """
    count = max(int(scale.seconds * 200), 20)
    with start(system) as run, run.working(1):
        run.publish(1)
        run.wait_for_jobs(1)
        run.publish(count + 10, 0.01)
        delays = [
            (started - published) * 1e6 for started, published in run.wait_for_jobs(count + 11)[11:]
        ]
    return {
        "p50_us": statistics.median(delays),
        "p99_us": statistics.quantiles(delays, n=100, method="inclusive")[-1],
    }
