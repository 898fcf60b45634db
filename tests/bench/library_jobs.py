# SPDX-License-Identifier: LGPL-2.1-or-later
"""A Python worker on libheadway with default options, beside the least that a Python program needs
for the same jobs.

The plain loops call `http.client` or GDBus, and neither extend leases nor survive a restart. Worker
and server share both cores. Processor time and context switches are those of the worker, with all
its threads.
"""
import json
import os
import subprocess
import sys

from contenders import Failed, Missing, pinned
from jobs import Queue
from timed import drain_long_enough

WAYS = ("library", "plain")
TRANSPORTS = {"http": "HTTP", "dbus": "D-Bus"}
HERE = os.path.dirname(os.path.abspath(__file__))
PATIENCE = 120


def find_library():
    """Returns the variables with which Python finds the library of the build that is measured."""
    folder = os.path.join(os.path.dirname(os.environ["HEADWAYD"]), "../lib")
    if not os.path.exists(os.path.join(folder, "Headway-1.typelib")):
        raise Missing("Headway-1.typelib is not built")
    return {
        "GI_TYPELIB_PATH": folder,
        "LD_LIBRARY_PATH": folder,
        "PYTHONPATH": os.path.join(HERE, "../../src/lib/bindings"),
    }


def rate(scale, way, transport):
    """Drains a backlog, one job at a time."""
    return drain_long_enough(
        scale, ("library", way, transport), 2500, lambda count: drain(way, transport, count)
    )


def drain(way, transport, timed_count):
    """Another quarter as many jobs come first, for warming up."""
    count = timed_count + timed_count // 4
    environment = dict(os.environ, **find_library(), PYTHONDONTWRITEBYTECODE="1")
    environment["PYTHONPATH"] += os.pathsep + os.path.dirname(HERE)
    with Queue() as server:
        server.fill_group(count)
        address = f"http://127.0.0.1:{server.port}" if transport == "http" else server.address
        done = subprocess.run(
            pinned(
                server.cores,
                sys.executable,
                os.path.join(HERE, "library-load.py"),
                way,
                address,
                str(count),
            ),
            env={**environment, "HEADWAY_TOKEN": server.token},
            capture_output=True,
            text=True,
            timeout=PATIENCE,
        )
        if done.returncode != 0:
            raise Failed(f"the worker failed: {done.stderr[-500:]}")
        server.confirm_group(done=count, lost=0)
    return json.loads(done.stdout)
