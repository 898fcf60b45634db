# SPDX-License-Identifier: LGPL-2.1-or-later
"""The figures of docs/performance.md, and those of them that README.md quotes.

They include each workload in which Headway loses to a peer. Five rounds of all of them must take
less than two hours.
"""
import dataclasses

import node_jobs
from contenders import REDIS_KINDS
from rows import redis_names

# Of a tuple, only the fastest is shown.
Peer = str | tuple[str, ...]


@dataclasses.dataclass
class Figure:
    """One line of the page: a number of one row, for Headway and for its peers."""

    work: str
    row: str
    number: str
    peers: list[Peer]
    ours: str = "headway"
    headline: str = ""  # its name in the README, if that quotes it


UNITS = {
    "cpu_us": "µs",
    "deliveries_per_s": "deliveries/s",
    "event_written_bytes": "bytes",
    "events_per_s": "events/s",
    "idle_bytes_per_reader": "bytes",
    "jobs_per_s": "jobs/s",
    "p50_ms": "ms",
    "p50_us": "µs",
    "p99_ms": "ms",
    "token_cpu_us": "µs",
    "wait_s": "s",
}

ANSWERS = [
    Figure(
        "200 answers from Node.js, CPU time per token",
        "answers-buses",
        "token_cpu_us",
        [REDIS_KINDS],
        ours="node",
        headline="200 streamed answers from Node.js, CPU time per token",
    ),
    Figure(
        "From Node.js, median delay",
        "answers-buses",
        "p50_us",
        [REDIS_KINDS],
        ours="node",
        headline="The same, median delay of a token",
    ),
    Figure(
        "From Node.js, written to the disk per event",
        "answers-buses",
        "event_written_bytes",
        [REDIS_KINDS],
        ours="node",
    ),
    Figure("The same on full buses", "answers-full", "event_written_bytes", [REDIS_KINDS], "node"),
    *(
        Figure(work, "answers-buses", number, [REDIS_KINDS], ours="python")
        for work, number in (
            ("200 answers from Python, CPU time per token", "token_cpu_us"),
            ("From Python, median delay", "p50_us"),
            ("From Python, written to the disk per event", "event_written_bytes"),
        )
    ),
]
SUBSCRIBERS = [
    Figure(
        "NDJSON to 100 SSE subscribers, 256 events in flight",
        "publish-streamed",
        "deliveries_per_s",
        [REDIS_KINDS, "nats"],
        ours="headway-lines",
    ),
    Figure(
        "SSE to 1000 subscribers, one event at a time",
        "sse-1000-100-w1",
        "deliveries_per_s",
        ["nchan", "raw-each"],
        headline="SSE to 1000 subscribers, one event at a time",
    ),
    Figure(
        "Memory per idle SSE subscriber",
        "memory-readers",
        "idle_bytes_per_reader",
        ["nchan"],
        headline="Memory per idle SSE subscriber",
    ),
    Figure(
        "CPU time of the server for each of 16 000 returning pages",
        "cost-pages",
        "cpu_us",
        ["nchan"],
    ),
    Figure(
        "Median delay of a quiet publisher during a flood, with `--fair`",
        "fairness-flood",
        "p50_us",
        ["alone"],
        ours="flooded",
    ),
]
CALLS = [
    Figure(
        "`publish()` in C to one subscriber",
        "cost-publish",
        "cpu_us",
        ["gdbus", "sd-bus"],
        headline="CPU time of `publish()` in C, one subscriber",
    ),
    Figure(
        "The same to one user of `StartSignals`",
        "cost-publish",
        "cpu_us",
        ["sd-bus"],
        ours="start-signals",
    ),
    Figure(
        "`publish()` in C to 100 subscribers",
        "cost-subscribers",
        "cpu_us",
        ["gdbus", "sd-bus"],
        headline="The same, 100 subscribers",
    ),
    Figure(
        "The same to 100 users of `StartSignals`",
        "cost-subscribers",
        "cpu_us",
        ["sd-bus"],
        ours="start-signals",
    ),
    Figure("`publish()` in PyGObject", "cost-pygobject", "cpu_us", ["redis-py"]),
    Figure("`publish()` in the Python package", "cost-python", "cpu_us", ["redis-py"]),
    Figure("The same with `await publish()`", "cost-await", "cpu_us", ["redis-py"]),
    Figure("A durable `publish()` in C", "cost-durable", "cpu_us", [REDIS_KINDS]),
    Figure("A durable burst of `publish_async()`", "cost-durable-burst", "cpu_us", [REDIS_KINDS]),
    Figure(
        "The same burst through a `HeadwayPublisher`",
        "cost-durable-burst",
        "cpu_us",
        [REDIS_KINDS],
        ours="publisher",
    ),
]
DURABLE = [
    *(
        Figure(work, "durable-waiting", "events_per_s", [redis_names(count)], f"{way}-{count}")
        for work, way, count in (
            ("16 publisher sockets that wait for each sync", "waiting", 16),
            ("16 HTTP publishers that wait for each sync", "posting", 16),
        )
    ),
    Figure(
        "An import over HTTP with a key on each line",
        "durable-import",
        "events_per_s",
        [REDIS_KINDS],
        ours="keyed",
    ),
]
JOBS = [
    Figure(
        "Celery, the wait of a quiet tenant behind 10 000 tasks",
        "celery-quiet",
        "wait_s",
        ["celery"],
        headline="Celery, the wait of a quiet tenant behind 10 000 tasks",
    ),
    Figure(
        "Celery, tasks through a prefork worker",
        "celery-tasks",
        "jobs_per_s",
        ["celery"],
        headline="Celery tasks",
    ),
    Figure(
        "A Python worker on libheadway, over HTTP",
        "library-jobs-http",
        "jobs_per_s",
        ["plain"],
        ours="library",
    ),
    Figure("4 workers in C, one job at a time", "jobs-1", "jobs_per_s", [REDIS_KINDS, "jetstream"]),
    Figure(
        "`headway run --each`, 2000 jobs of `true`, two at a time",
        "run-batch",
        "jobs_per_s",
        ["parallel", "xargs"],
    ),
]
BULLMQ: list[Peer] = [node_jobs.SYNCED_PEERS, node_jobs.PEERS]
NODE_JOBS = [
    *(
        Figure(work, f"node-{row}", "jobs_per_s", BULLMQ, headline=headline)
        for work, row, headline in (
            ("Jobs added by 1 caller", "add-1", ""),
            ("Jobs added by 8 callers", "add-8", ""),
            ("Jobs added by 64 callers", "add-64", ""),
            ("Jobs added in bulk, 50 in each call", "add-bulk", ""),
            (
                "A worker of the Node.js package, one job at a time",
                "jobs-1",
                "A Node.js worker, one job at a time",
            ),
            ("The same at a concurrency of 10", "jobs-10", ""),
            ("The same at a concurrency of 100", "jobs-100", ""),
            ("Jobs of 5 ms at a concurrency of 10", "jobs-slow", ""),
        )
    ),
    Figure("From a publish to its job function, median", "node-jobs-delay", "p50_us", BULLMQ),
]
CLUSTERS = [
    *(
        Figure(work, "cluster-waiting", "events_per_s", [f"pgbench-{count}"], f"waiting-{count}")
        for work, count in (
            ("1 publisher that waits for each commit", 1),
            ("256 publishers that wait for each commit", 256),
        )
    ),
    *(
        Figure(work, "cluster-answers", number, ["shared-200"], ours="own-200")
        for work, number in (
            ("200 users who stream through two daemons, a bus each, median delay", "p50_ms"),
            ("The same, 99th percentile", "p99_ms"),
        )
    ),
]
SECTIONS = {
    "Streamed answers": ANSWERS,
    "Jobs": JOBS,
    "Jobs in Node.js": NODE_JOBS,
    "Subscribers": SUBSCRIBERS,
    "CPU time of a publish": CALLS,
    "Durable buses": DURABLE,
    "Clusters": CLUSTERS,
}
FIGURES = [figure for figures in SECTIONS.values() for figure in figures]


def contenders_shown(row: str) -> set[str]:
    groups = [
        names for figure in FIGURES if figure.row == row for names in (figure.ours, *figure.peers)
    ]
    return {name for names in groups for name in ([names] if isinstance(names, str) else names)}
