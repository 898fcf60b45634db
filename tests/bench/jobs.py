# SPDX-License-Identifier: LGPL-2.1-or-later
"""Workers that drain a backlog: consumer groups, Redis streams and JetStream pull consumers.

Each server has both cores and keeps its jobs on disk. None of them syncs an acknowledgment before
it answers. After each run the server must confirm that every job was acknowledged.
"""
import contextlib
import functools
import itertools
import json
import os
import socket
import re
import shutil
import statistics
import subprocess
import sys
import time
import urllib.request

from contenders import (
    NATS_CONFIG,
    PATIENCE,
    REDIS_CONFIG,
    Failed,
    Nats,
    Redis,
    generate,
    peak_memory,
    program,
)
from durable import Durable
from timed import drain_long_enough, duration, median_ms, repeat

WORKERS = 4
DATA = "x" * 100
CHUNK = 10_000
GROUP = "/bus/bench/groups/g"


class Queue(Durable):
    def __init__(self):
        super().__init__(keepBytes=1 << 30)

    def call(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        if status >= 300:
            raise Failed(f"{method} {path}: {status} {answer}")
        return answer

    def commits(self):
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port}/metrics",
            headers={"Authorization": f"Bearer {self.token}"},
        )
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as answer:
            return float(
                re.search(r"(?m)^headway_store_commits_total (\S+)", answer.read().decode())[1]
            )

    def create_group(self, **options):
        self.call("PATCH", "/bus/bench", {"whenFull": "refuse"})
        self.call("PUT", GROUP, options)

    def fill_group(self, count, principals=1, priorities=1):
        self.create_group()
        members = ["", *(f'"priority":{n},' for n in range(1, priorities))]
        lines = [
            f'{{{members[n % priorities]}"type":"t","principal":"p{n % principals}","data":"{DATA}"}}\n'.encode()
            for n in range(CHUNK)
        ]
        for first in range(0, count, CHUNK):
            self.publish_lines(lines[: count - first])

    def drain(self, batch, count):
        numbers = drain("headway", self.port, batch, count, self.token)
        self.confirm_group(done=count, waiting=0, inFlight=0, lost=0)
        return numbers

    def confirm_group(self, **counters):
        confirm(lambda: self.call("GET", GROUP), counters)

    def nack(self, count, **options):
        while count > 0:
            receipts = [
                job["receipt"]
                for job in self.call("POST", f"{GROUP}/take", {"max": 1024, "waitMs": 10_000})[
                    "jobs"
                ]
            ]
            if not receipts:
                raise Failed(f"the group did not hand out its last {count} jobs")
            self.call(
                "POST",
                f"{GROUP}/nack",
                {"receipts": receipts, "reason": "the command exited with status 7", **options},
            )
            count -= len(receipts)

    @contextlib.contextmanager
    def longest_pause(self, numbers, name):
        """Sets numbers[name] to the slowest reply in ms, during the block and the second after it,
        when its work may go on.
        """
        command = [
            sys.executable,
            os.path.join(os.path.dirname(os.path.abspath(__file__)), "health-probe.py"),
            str(self.port),
        ]
        with subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        ) as probe:
            probe.stdout.readline()
            yield
            time.sleep(1)
            numbers[name] = float(probe.communicate()[0])


class RedisStreams(Redis):
    cores = Durable.cores
    config = (
        REDIS_CONFIG
        + "dir {folder}\nappendonly yes\nappendfsync everysec\nauto-aof-rewrite-percentage 0\n"
    )

    def ask(self, *words, stdin=""):
        client = shutil.which("valkey-cli") or program("redis-cli")
        return subprocess.run(
            [client, "-p", str(self.port), *words],
            input=stdin,
            capture_output=True,
            text=True,
            timeout=60,
            check=True,
        ).stdout.split()


class JetStream(Nats):
    cores = Durable.cores
    config = NATS_CONFIG + 'jetstream {{ store_dir: "{folder}" }}\n'

    def ask(self, subject, body=None, before=b""):
        """Sends @before and then a request, and returns the JSON of the reply."""
        text = "" if body is None else json.dumps(body)
        with socket.create_connection(
            ("127.0.0.1", self.port), PATIENCE
        ) as connection, connection.makefile("rb") as lines:
            request = f"SUB r 1\r\nPUB {subject} r {len(text)}\r\n{text}\r\n".encode()
            connection.sendall(b'CONNECT {"verbose":false}\r\n' + before + request)
            answer = json.loads(next(line for line in lines if line.startswith(b"{")))
        if "error" in answer:
            raise Failed(f"{subject}: {answer}")
        return answer


def drain(protocol, port, batch, count, *token):
    return generate("job-load", protocol, *map(str, (port, WORKERS, batch, count)), *token)


def confirm(read_state, expected):
    deadline = time.monotonic() + PATIENCE
    while not expected.items() <= (state := read_state()).items():
        if time.monotonic() > deadline:
            raise Failed(f"expected {expected} after the run, but the server reports {state}")
        time.sleep(0.02)


def rate(scale, system, batch):
    """@system: headway, jetstream, redis or valkey."""
    run = {"headway": headway, "jetstream": jetstream}.get(system) or functools.partial(
        redis, system
    )
    expected = 30_000 if batch == 1 else 100_000 if system == "jetstream" else 250_000
    return drain_long_enough(
        scale,
        ("job-load", system, batch),
        expected,
        lambda count: run(batch, count),
        2 * WORKERS * batch,
    )


def headway(batch, count):
    with Queue() as server:
        server.fill_group(count)
        return server.drain(batch, count)


def redis(kind, batch, count):
    with RedisStreams(kind) as server:
        server.ask(
            "--pipe", stdin="XGROUP CREATE b g 0 MKSTREAM\r\n" + f"XADD b * t {DATA}\r\n" * count
        )
        numbers = drain("redis", server.port, batch, count)

        def state():
            words = server.ask("XINFO", "GROUPS", "b")
            return dict(zip(words[::2], words[1::2]))

        confirm(state, {"pending": "0", "entries-read": str(count)})
        return numbers


def jetstream(batch, count):
    with JetStream() as server:
        server.ask("$JS.API.STREAM.CREATE.b", {"name": "b", "subjects": ["b"], "storage": "file"})
        server.ask(
            "$JS.API.CONSUMER.DURABLE.CREATE.b.g",
            {"stream_name": "b", "config": {"durable_name": "g", "ack_policy": "explicit"}},
        )
        for first in range(0, count, CHUNK):
            # The reply to the last publish of a chunk says that the whole chunk is stored.
            server.ask(
                "b",
                DATA[2:],
                before=f"PUB b {len(DATA)}\r\n{DATA}\r\n".encode()
                * (min(CHUNK, count - first) - 1),
            )
        numbers = drain("nats", server.port, batch, count)
        confirm(
            lambda: server.ask("$JS.API.CONSUMER.INFO.b.g"),
            {"num_pending": 0, "num_ack_pending": 0, "num_redelivered": 0},
        )
        return numbers


def backlog(scale, principals, priorities=1):
    """A million jobs, interleaved from @principals and @priorities.

    The growth is that of the peak, while filling and draining.
    """
    count = scale.count(1_000_000)
    with Queue() as server:
        before = server.resident()
        server.fill_group(count, principals, priorities)
        return {**server.drain(64, count), "grown_bytes": peak_memory(server.daemon.pid) - before}


def pauses(scale, full_count):
    """The longest pause of the main loop while all jobs fail and are retried, while their bus moves
    into memory and back with them as dead letters, nearly all of which have left its ring, and
    while they are deleted with their group.
    """
    count, numbers = scale.count(full_count), {}
    with Queue() as server:
        server.fill_group(count)
        with server.longest_pause(numbers, "fail_ms"):
            server.nack(count, retry=False)
            server.confirm_group(failed=count)
        with server.longest_pause(numbers, "retry_ms"):
            server.call("POST", f"{GROUP}/failed/retry", {"all": True})
            server.confirm_group(waiting=count)
        server.nack(count, retry=False)
        for storage in "memory", "durable":
            with server.longest_pause(numbers, f"{storage}_ms"):
                server.call(
                    "PATCH",
                    "/bus/bench",
                    {"storage": storage, "whenFull": "drop", "ringMaxBytes": 1 << 28},
                )
        server.confirm_group(failed=count, lost=0)
        with server.longest_pause(numbers, "delete_ms"):
            server.call("DELETE", GROUP)
    return {**numbers, "longest_ms": max(numbers.values())}


def calendar_pause(scale):
    """The longest pause of the main loop while 10 000 calendar events become due, which waits for
    the next full minute.
    """
    count, numbers = scale.count(10_000), {}
    with Queue() as server:
        server.create_group()
        minute = time.gmtime(time.time() + 70).tm_min
        event = {
            "topic": "t",
            "data": DATA,
            "cron": f"{minute} * * * *",
            "timeZone": "Europe/Berlin",
        }
        server.publish_lines(
            [json.dumps({**event, "key": f"k{n}"}).encode() + b"\n" for n in range(count)], "/bus"
        )
        time.sleep(
            server.call("GET", "/bus/bench/scheduled?limit=1")["events"][0]["at"] / 1000
            - time.time()
            - 1
        )
        with server.longest_pause(numbers, "pause_ms"):
            server.confirm_group(waiting=count)
    return numbers


def lookups(scale, full_count):
    """The median time to look up one job and to list the first page, and then the time and the
    longest pause to cancel all.
    """
    count, numbers = max(scale.count(full_count), 1000), {}
    ids = (1 + n * 7919 % count for n in itertools.count())
    with Queue() as server:
        server.fill_group(count)
        server.confirm_group(waiting=count)
        numbers["lookup_ms"] = median_ms(
            scale.seconds, lambda: server.call("GET", f"/bus/bench/jobs?id={next(ids)}")
        )
        numbers["page_ms"] = median_ms(scale.seconds, lambda: server.call("GET", "/bus/bench/jobs"))
        with server.longest_pause(numbers, "pause_ms"):
            numbers["cancel_s"] = duration(
                lambda: server.call("POST", "/bus/bench/jobs/cancel", {"all": True})
            )
        server.confirm_group(cancelled=count, waiting=0)
    return numbers


def round_trips(scale):
    """Publish, take, acknowledge with a result, and wait.

    Also the time from the acknowledgment to the end of the wait.
    """
    with Queue() as server:

        def round_trip():
            number = server.call("POST", "/bus/bench/events", {"type": "t", "data": DATA})["id"]
            server.call(
                "POST",
                f"{GROUP}/ack",
                {"results": {server.call("POST", f"{GROUP}/take", {})["jobs"][0]["receipt"]: DATA}},
            )
            return duration(lambda: server.call("GET", f"/bus/bench/jobs?id={number}&wait=10"))

        server.create_group()
        before = server.commits()
        delays = repeat(scale.seconds, round_trip)
        return {
            "commits_per_job": (server.commits() - before) / len(delays),
            "wait_ms": statistics.median(delays) * 1000,
        }


def retrying(scale, megabytes):
    """Jobs of 10 kB that all wait for a retry.

    The growth is that of the peak, while they are published and fail.
    """
    count = scale.count(megabytes * 100)
    line = json.dumps({"type": "t", "data": "x" * 10_000}).encode() + b"\n"
    with Queue() as server:
        before = server.resident()
        server.create_group()
        for first in range(0, count, 100):
            server.publish_lines([line] * min(100, count - first))
        server.nack(count, delayMs=3_600_000)
        server.confirm_group(retrying=count)
        return {"grown_bytes": peak_memory(server.daemon.pid) - before}


def topics(scale, full_count, has_own_topics, by):
    """600 principals publish one after the other, so the jobs that take turns are far apart in the
    store.
    """
    principals = 600
    each = scale.count(full_count // principals)
    with Queue() as server:
        server.create_group(by=by)
        for principal in range(principals):
            names = (
                f"order.{principal * each + n if has_own_topics else 0:06}" for n in range(each)
            )
            server.publish_lines(
                [
                    f'{{"topic":"{name}","principal":"p{principal}","data":"{DATA}"}}\n'.encode()
                    for name in names
                ]
            )
        return {"us_per_job": 1e6 / server.drain(64, principals * each)["jobs_per_s"]}
