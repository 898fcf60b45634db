# SPDX-License-Identifier: LGPL-2.1-or-later
"""The versions of the peers.

Each program is asked itself, because the one on PATH need not be that of the distribution.
"""
import contextlib
import ctypes
import functools
import importlib.metadata
import json
import os
import re
import subprocess
import sys
from collections.abc import Callable

from cluster import servers
from contenders import Failed, Missing, Nchan, default_redis, find_redis, program

HERE = os.path.dirname(os.path.abspath(__file__))
# By the name of a contender, without a final number.
LABELS = {
    "redis": "Redis {redis}",
    "valkey": "Valkey {valkey}",
    "nats": "NATS {nats}",
    "jetstream": "NATS JetStream {nats}",
    "nchan": "Nchan {nchan} on nginx {nginx}",
    "raw-each": "raw-each",
    "raw-batch": "raw-batch",
    "gdbus": "GDBus broadcast on dbus-broker {dbus-broker}",
    "sd-bus": "sd-bus broadcast on dbus-broker {dbus-broker}",
    "redis-py": "redis-py {redis-py} on {broker}",
    "pgbench": "pgbench {PostgreSQL}",
    "shared": "one shared bus",
    "alone": "without the flood",
    "pg-boss": "pg-boss {pg-boss}",
    "graphile-worker": "Graphile Worker {graphile-worker}",
    "bullmq-redis": "BullMQ {bullmq} on Redis {redis}",
    "bullmq-valkey": "BullMQ {bullmq} on Valkey {valkey}",
    "bullmq-redis-synced": "BullMQ {bullmq} on Redis {redis} that syncs",
    "bullmq-valkey-synced": "BullMQ {bullmq} on Valkey {valkey} that syncs",
    "celery": "Celery {celery} on {broker}",
    "celery-light": "Celery {celery} on {broker}",
    "plain": "plain loop in Python {Python}",
    "parallel": "GNU parallel {parallel}",
    "xargs": "xargs {xargs}",
}


def ask(*command: str) -> str:
    done = subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20, check=False
    )
    if not (
        found := re.search(r"\d+(\.\d+)+|\b\d{8}\b|(?<=dbus-broker )\d+", done.stdout + done.stderr)
    ):
        raise Failed(f"{command[0]} does not print its version")
    return found[0]


def of_npm_package(name: str) -> str:
    with open(f"{HERE}/node_modules/{name}/package.json", encoding="utf-8") as file:
        return str(json.load(file)["version"])


def of_glib() -> str:
    library = ctypes.CDLL("libglib-2.0.so.0")
    return ".".join(
        str(ctypes.c_uint.in_dll(library, f"glib_{part}_version").value)
        for part in ("major", "minor", "micro")
    )


def of_libsoup() -> str:
    library = ctypes.CDLL("libsoup-3.0.so.0")
    return ".".join(
        str(library[f"soup_get_{part}_version"]()) for part in ("major", "minor", "micro")
    )


def of_nchan() -> str:
    with Nchan() as server:
        return server.version()


def installed() -> dict[str, str]:
    questions: dict[str, Callable[[], str]] = {
        "redis": lambda: find_redis("redis").version,
        "valkey": lambda: find_redis("valkey").version,
        "broker": lambda: f"{default_redis().title()} {find_redis(default_redis()).version}",
        "nats": lambda: ask(program("nats-server"), "--version"),
        "nginx": lambda: ask(program("nginx"), "-v"),
        "nchan": of_nchan,
        "PostgreSQL": lambda: ask(os.path.join(servers.PROGRAMS, "postgres"), "--version"),
        "dbus-daemon": lambda: ask(program("dbus-daemon"), "--version"),
        "dbus-broker": lambda: ask(program("dbus-broker"), "--version"),
        "redis-py": lambda: importlib.metadata.version("redis"),
        "parallel": lambda: ask(program("parallel"), "--version"),
        "xargs": lambda: ask(program("xargs"), "--version"),
        "Node.js": lambda: ask(program("node"), "--version"),
        "Python": lambda: ".".join(map(str, sys.version_info[:3])),
        "GLib": of_glib,
        "libsoup": of_libsoup,
        **{
            name: functools.partial(of_npm_package, name)
            for name in ("bullmq", "pg-boss", "graphile-worker")
        },
        **{name: functools.partial(importlib.metadata.version, name) for name in ("celery", "rq")},
    }
    found = {}
    for name, question in questions.items():
        # The rows of a peer that is missing or broken report why.
        with contextlib.suppress(Missing, Failed, OSError, importlib.metadata.PackageNotFoundError):
            found[name] = question()
    return found


def label(contender: str, versions: dict[str, str]) -> str:
    """The name and version of a peer, or nothing for Headway itself.

    Raises KeyError if the version is unknown.
    """
    return LABELS.get(re.sub(r"-\d+$", "", contender), "").format_map(versions)
