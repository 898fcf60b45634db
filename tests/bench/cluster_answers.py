# SPDX-License-Identifier: LGPL-2.1-or-later
"""Users who publish their answers on one machine of a cluster and read them on another, for rows.py.

Each user has a client and a publisher, so only the buses differ between the runs. In the run
named `batches-500`, all users share one client, which sends their events to /batches.
"""
import functools
import json

from answers import WARM_SECONDS, node, read_line, start, started
from cluster import empty_database, machine
from contenders import Failed
from node_jobs import build_package
from timed import Numbers, Scale

USERS = (50, 200, 500)
TOKENS_PER_SECOND = 30
# The timed span is this many times as long as in other rows, so that the 99th percentile does not
# depend on a single slow commit.
SPAN_FACTOR = 1.5


def delay(scale: Scale, users: int, has_own_buses: bool, has_own_clients: bool = True) -> Numbers:
    load = {
        "package": build_package(),
        "answers": scale.count(users),
        "tokens": round((WARM_SECONDS + SPAN_FACTOR * scale.seconds) * TOKENS_PER_SECOND),
        "periodUs": 1e6 / TOKENS_PER_SECOND,
        "warmUs": 1e6 * WARM_SECONDS,
        "joinMs": 0,
        "hasOwnBuses": has_own_buses,
        "hasOwnClients": has_own_clients,
        # Otherwise the longest delays would be missing from the result.
        "countsLateTokens": True,
    }
    address = empty_database()
    here, there = machine(address), machine(address)
    here.config["cluster-node"], there.config["cluster-node"] = "here", "there"
    with here, there:
        for server in here, there:
            for index in range(scale.count(users) if has_own_buses else 0):
                status, answer = server.ask("PUT", f"/bus/answer.{index}", server.options)
                if status not in (200, 201):
                    raise Failed(f"PUT /bus/answer.{index}: {status} {answer}")
        with (
            started(node("read"), load | {"port": there.port, "token": there.token}) as readers,
            started(node("headway"), load | {"port": here.port, "token": here.token}) as producer,
        ):
            start(readers, producer)
            numbers = json.loads(read_line(readers))
    return {"p50_ms": numbers["p50_us"] / 1000, "p99_ms": numbers["p99_us"] / 1000}


RUNS = {
    f"{name}-{users}": functools.partial(delay, users=users, has_own_buses=has_own_buses)
    for users in USERS
    for name, has_own_buses in (("own", True), ("shared", False))
}
RUNS["batches-500"] = functools.partial(delay, users=500, has_own_buses=True, has_own_clients=False)
