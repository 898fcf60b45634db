# SPDX-License-Identifier: LGPL-2.1-or-later
"""One Celery application with default settings, on Headway or Redis, for celery_jobs.py.

    celery-load.py SYSTEM PORT work CONCURRENCY | publish COUNT PAUSE | delay-rate SECONDS | round-trips SECONDS | quiet | chord COUNT

Like the handler of python-load.py, the task appends the times of its start and its publish to the
file BENCH_TIMES.
"""
import os
import statistics
import struct
import sys
import time

from celery import Celery, chord
from timed import duration, repeat

import headway.celery  # noqa: F401

DATA = "x" * 80
system, port, action, *numbers = sys.argv[1:]
times = os.open(os.environ["BENCH_TIMES"], os.O_WRONLY | os.O_APPEND)
url = f'{"headway+http" if system == "headway" else "redis"}://127.0.0.1:{port}'
app = Celery("bench", broker=url, backend=url if "BENCH_RESULTS" in os.environ else None)
app.conf.task_acks_late = "BENCH_ACKS_LATE" in os.environ


@app.task
def handle(published, _data):
    os.write(times, struct.pack("dd", time.monotonic(), published))


@app.task
def count(values):
    return len(values)


if action == "work":
    app.worker_main(["--quiet", "worker", f"--concurrency={numbers[0]}"])
elif action == "publish":
    for _ in range(int(numbers[0])):
        handle.apply_async([0, DATA], headers={"tenant": "busy"})
elif action == "quiet":
    # It is published when the worker is under way, however long that takes to start.
    while os.fstat(times).st_size < 16 * 100:
        time.sleep(0.005)
    handle.apply_async([time.monotonic(), DATA], headers={"tenant": "quiet"})
elif action == "chord":
    handle.delay(0, DATA).get()
    size, began = int(numbers[0]), time.monotonic()
    # Asked by its id, so that the client of Redis does not also follow each part.
    if (
        app.AsyncResult(chord([handle.s(0, DATA) for _ in range(size)], count.s())().id).get()
        != size
    ):
        sys.exit("the callback has got a wrong number of results")
    print(time.monotonic() - began, flush=True)
    os._exit(0)
elif action == "delay-rate":
    repeat(float(numbers[0]) / 4, lambda: handle.delay(0, DATA))
    print(len(repeat(float(numbers[0]), lambda: handle.delay(0, DATA))) / float(numbers[0]))
else:
    handle.delay(0, DATA).get()
    print(
        1e6
        * statistics.median(
            repeat(
                float(numbers[0]),
                lambda: time.sleep(0.01) or duration(lambda: handle.delay(0, DATA).get()),
            )
        )
    )
