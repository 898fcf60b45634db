# SPDX-License-Identifier: LGPL-2.1-or-later
"""Jobs on a cluster bus beside pg-boss and Graphile Worker, for rows.py.

All three have workers in Node.js and use the same PostgreSQL server, where a commit waits for the
disk and for a synchronous standby.
"""
import contextlib
import functools
import os
from concurrent.futures import ThreadPoolExecutor

import node_jobs
from cluster import empty_database, get_database
from contenders import Failed, Missing
from jobs import WORKERS, Queue
from timed import drain_long_enough

MACHINES = ("leader", "other")
PEERS = {"pg-boss": "pgboss", "graphile-worker": "graphile_worker"}  # package: schema
WAITING = ("other", *PEERS)
# Larger batches save the peers little more CPU time. Headway hands out at most TAKE_MAX jobs in one
# reply.
BATCH = 2500
TAKE_MAX = 1024
BACKLOG = 100_000
TIMEOUT = 300


class Machine(Queue):
    def __init__(self, address, name):
        super().__init__()
        self.options["storage"] = "cluster"
        self.config |= {"cluster": address, "cluster-node": name}


@contextlib.contextmanager
def one_of_two_machines(name):
    address = empty_database()
    with Machine(address, "leader") as leader:
        leader.create_group()
        with Machine(address, "other") as other:
            yield leader if name == "leader" else other
            if (found := other.call("GET", "/bus/bench").get("leader")) != "leader":
                raise Failed(f"the first machine should lead, but the leader is {found}")


def measure(name, *arguments):
    """Runs node-jobs.mjs for a peer, or for Headway through one of the machines."""
    if name in MACHINES:
        package = node_jobs.build_package()
        with one_of_two_machines(name) as server:
            return node_jobs.run(
                package,
                f"http://127.0.0.1:{server.port}",
                *arguments,
                timeout=TIMEOUT,
                HEADWAY_TOKEN=server.token,
            )
    if not os.path.exists(f"{node_jobs.HERE}/node_modules/{name}"):
        raise Missing(f"{name} is not installed")
    database = get_database().first
    database.sql("CHECKPOINT")
    try:
        return node_jobs.run(name, database.address(), *arguments, timeout=TIMEOUT)
    finally:
        # Otherwise autovacuum would work on these tables during later runs.
        database.sql(
            f"SET client_min_messages = warning; DROP SCHEMA IF EXISTS {PEERS[name]} CASCADE"
        )


def rate(scale, name):
    """The backlog is at least four times what the workers hold at once."""
    return drain_long_enough(
        scale,
        ("cluster", name),
        15_000 if name in PEERS else 60_000,
        lambda count: measure(name, "rate", BATCH, count, WORKERS),
        scale.count(4 * WORKERS * BATCH),
    )


def rate_of_server(scale, name):
    """With job-load as the workers, which takes little of the two cores."""
    with one_of_two_machines(name) as server:
        server.fill_group(scale.count(BACKLOG))
        return server.drain(TAKE_MAX, scale.count(BACKLOG))


def quiet(scale, name):
    """Here and in killed(), workers have their default settings, and reach Headway over HTTP
    through a machine that does not lead.

    By default, a pg-boss worker takes one job every 2 s and has no `heartbeatSeconds`. The
    documented time until a killed worker's job runs again is 15 minutes for pg-boss and 4 hours for
    Graphile Worker. Waiting ends after 70 s, so these rows show defaults and bounds, and one round
    of them is enough.
    """
    return measure(name, "quiet", 1, scale.count(BACKLOG), WORKERS)


@functools.cache
def killed():
    """A future for each contender.

    They only wait for timers, so they run side by side, and once.
    """
    get_database()
    with ThreadPoolExecutor(len(WAITING)) as pool:
        return {name: pool.submit(measure, name, "killed", 1, 1) for name in WAITING}
