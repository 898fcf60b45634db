# SPDX-License-Identifier: LGPL-2.1-or-later
"""The same Celery application on Headway and on Redis, over loopback TCP. Its worker has a prefork
pool of two processes.

Redis keeps its tasks only in memory, except in the rows that time a publish, where it syncs each
one as Headway does.
"""
import contextlib
import importlib.util

from contenders import Missing, Redis
from durable import Durable, SyncedRedis
from python_jobs import Run
from timed import drain_long_enough

SYSTEMS = "headway", "celery"
CONCURRENCY = 2
FLOOD = 10_000
CHORD = 10_000


class PlainRedis(Redis):
    cores = Durable.cores


@contextlib.contextmanager
def start(system, redis, **variables):
    if importlib.util.find_spec("celery") is None:
        raise Missing("python3-celery is not installed")
    with Durable() if system == "headway" else redis() as server:
        run = Run(system, server, "celery-load.py")
        run.environment.update(variables)
        yield run


def rate(scale, system, acks_late):
    def drain(timed_count):
        count = timed_count + timed_count // 4
        with start(system, PlainRedis, **({"BENCH_ACKS_LATE": "1"} if acks_late else {})) as run:
            run.publish(count)
            with run.working(CONCURRENCY):
                starts = [started for started, _ in run.wait_for_jobs(count)][-timed_count - 1 :]
        return {"jobs_per_s": (len(starts) - 1) / (starts[-1] - starts[0])}

    return drain_long_enough(scale, ("celery", system, acks_late), 1000, drain)


def delay_rate(scale, system):
    with start(system, SyncedRedis) as run:
        return {"events_per_s": float(run.run_publisher("delay-rate", scale.seconds))}


def round_trip(scale, system):
    with start(system, SyncedRedis, BENCH_RESULTS="1") as run, run.working(CONCURRENCY):
        return {"p50_us": float(run.run_publisher("round-trips", scale.seconds))}


def chord(scale, system):
    with start(system, SyncedRedis, BENCH_RESULTS="1") as run, run.working(CONCURRENCY):
        return {"wait_s": float(run.run_publisher("chord", scale.count(CHORD)))}


def quiet_wait(scale, system):
    with start(system, PlainRedis) as run:
        run.publish(count := scale.count(FLOOD))
        with run.working(CONCURRENCY):
            run.run_publisher("quiet")
            runs = run.wait_for_jobs(count + 1)
    return {"wait_s": next(started - published for started, published in runs if published)}
