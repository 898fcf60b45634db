# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway run` beside GNU parallel and xargs, each with its defaults.

Only Headway syncs a mark before each command.
"""
import contextlib
import ctypes
import os
import pathlib
import statistics
import subprocess
import time

from contenders import program
from durable import Durable
from history import command
from python_jobs import PR_SET_CHILD_SUBREAPER

BATCH_JOBS = 2000
SINGLE_RUNS = 40
PEERS = {"parallel": ["-j2"], "xargs": ["-P2", "-n1"]}


@contextlib.contextmanager
def reaping():
    """Waits for the workers that start meanwhile, whose processor time would otherwise count as a
    disturbance.
    """

    def list_children():
        return {
            int(pid)
            for path in pathlib.Path("/proc/self/task").glob("*/children")
            for pid in path.read_text().split()
        }

    prctl, before = ctypes.CDLL(None).prctl, list_children()
    prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    try:
        yield
        while orphans := list_children() - before:
            os.waitpid(orphans.pop(), 0)
    finally:
        prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)


def run_timed(server, words, items=b""):
    """Returns its seconds.

    The runtime directory has no service manager, so a worker is a detached process.
    """
    environment = dict(
        os.environ, HOME=server.folder, XDG_STATE_HOME=server.folder, XDG_RUNTIME_DIR=server.folder
    )
    with reaping():
        began = time.perf_counter()
        subprocess.run(words, env=environment, input=items, stdout=subprocess.PIPE, check=True)
        return time.perf_counter() - began


def batch(scale, system):
    count = scale.count(BATCH_JOBS)
    with Durable() as server:
        words = (
            [program(system), *PEERS[system]]
            if system in PEERS
            else command(server, "run", "--each", "-j2")
        )
        return {
            "jobs_per_s": count
            / run_timed(server, [*words, "true"], b"".join(b"%d\n" % n for n in range(count)))
        }


def single(scale):
    """The queue is idle each time, so the command also has to start a worker."""
    with Durable() as server:
        seconds = [
            run_timed(server, command(server, "run", "true"))
            for _ in range(scale.count(SINGLE_RUNS))
        ]
    return {"queue_ms": statistics.median(seconds) * 1000}
