# SPDX-License-Identifier: LGPL-2.1-or-later
"""A worker in Python that does nothing, for library_jobs.py.

    library-load.py library|plain ADDRESS COUNT

It acknowledges COUNT jobs, and prints its figures as JSON. The first fifth of the jobs is for
warming up.
"""
import http.client
import json
import os
import resource
import sys
import time

import gi
from gi.repository import GLib

from support.dbus_client import connect

way, address, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
token = os.environ["HEADWAY_TOKEN"]


def library():
    """Like the others, it yields the parsed data of each job."""
    gi.require_version("Headway", "1")
    from gi.repository import Headway

    with Headway.Worker(
        client=Headway.Client(uri=address, token=token), bus="bench", group="g"
    ) as worker:
        for _, job in zip(range(count), worker):
            with job:
                yield job.event.json


def plain(take):
    """Each take carries the acknowledgment of the previous job."""
    receipts = []
    for _ in range(count):
        [(receipt, data)] = take(receipts, 20_000)
        receipts = [receipt]
        yield data
    take(receipts, 0)


def plain_http():
    def take(receipts, wait_ms):
        body = {"worker": "plain", "waitMs": wait_ms, **({"ack": receipts} if receipts else {})}
        connection.request("POST", "/bus/bench/groups/g/take", json.dumps(body).encode(), headers)
        return [
            (job["receipt"], job["event"]["data"])
            for job in json.loads(connection.getresponse().read())["jobs"]
        ]

    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    connection = http.client.HTTPConnection(address.removeprefix("http://"))
    return plain(take)


def plain_dbus():
    def take(receipts, wait_ms):
        options = {"wait-ms": GLib.Variant("u", wait_ms), "ack": GLib.Variant("as", receipts)}
        reply = connection.call_sync(
            "org.headway.Headway1",
            "/org/headway/Headway1/bus/bench/group/g",
            "org.headway.Headway1.Group",
            "Take",
            GLib.Variant("(a{sv})", (options,)),
            None,
            0,
            -1,
            None,
        )
        return [(receipt, json.loads(event[5])) for receipt, _, event in reply.unpack()[0]]

    connection = connect(address)
    return plain(take)


def read_meters():
    usage = resource.getrusage(resource.RUSAGE_SELF)
    return time.monotonic(), time.process_time(), usage.ru_nvcsw + usage.ru_nivcsw


first = count // 5
jobs = (
    library() if way == "library" else plain_http() if address.startswith("http") else plain_dbus()
)
before, after = [read_meters() for number, _ in enumerate(jobs) if number in (first, count - 1)]
seconds, processor_seconds, switches = (
    (end - start) / (count - 1 - first) for start, end in zip(before, after)
)
print(
    json.dumps(
        {
            "jobs_per_s": 1 / seconds,
            "cpu_us_per_job": processor_seconds * 1e6,
            "switches_per_job": switches,
        }
    )
)
