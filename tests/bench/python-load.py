# SPDX-License-Identifier: LGPL-2.1-or-later
"""A worker or a publisher in Python, for python_jobs.py.

    python-load.py SYSTEM PORT work CONCURRENCY | publish COUNT PAUSE | publish-rate SECONDS

The handler is the same for all systems. It only appends two times to the file BENCH_TIMES: that of
its start, and that of the publish. This also works for systems that run their handlers in several
processes.
"""
import asyncio
import http.client
import json
import os
import struct
import sys
import time

DATA = "x" * 80
system, port, action, *numbers = sys.argv[1:]
times = os.open(os.environ["BENCH_TIMES"], os.O_WRONLY | os.O_APPEND)


def handle(published, _data):
    os.write(times, struct.pack("dd", time.monotonic(), published))


def headway():
    """Like the others, it returns a function that publishes and one that works."""
    from headway import AsyncClient, Client

    async def handle_async(job):
        handle(*job.data)

    def work(concurrency):
        if system == "headway":
            client.work("bench", "g", lambda job: handle(*job.data), concurrency=concurrency)
        else:
            asyncio.run(
                AsyncClient(address).work("bench", "g", handle_async, concurrency=concurrency)
            )

    address = f"http://127.0.0.1:{port}"
    client = Client(address)
    return lambda *arguments: client.publish("bench", "t", arguments), work


def plain():
    """The least that a Python program needs to publish.

    It has no idempotency key, and repeats nothing.
    """

    def publish(*arguments):
        connection.request(
            "POST",
            "/bus/bench/events",
            json.dumps({"topic": "t", "data": arguments}).encode(),
            headers,
        )
        return json.loads(connection.getresponse().read())["id"]

    headers = {
        "Authorization": f'Bearer {os.environ["HEADWAY_TOKEN"]}',
        "Content-Type": "application/json",
    }
    connection = http.client.HTTPConnection("127.0.0.1", int(port))
    return publish, None


def celery():
    from celery import Celery

    def work(concurrency):
        pool = "prefork" if system == "celery" else "solo" if concurrency == 1 else "threads"
        app.worker_main(
            [
                "--quiet",
                "worker",
                f"--pool={pool}",
                f"--concurrency={concurrency}",
                "--without-gossip",
                "--without-mingle",
                "--without-heartbeat",
            ]
        )

    app = Celery(broker=f"redis://127.0.0.1:{port}")
    app.conf.task_ignore_result = True
    if system != "celery":
        app.conf.worker_prefetch_multiplier = 0
    return app.task(handle, name="handle").delay, work


def rq():
    from redis import Redis
    from rq import Queue, SimpleWorker

    def work(concurrency):
        """A worker of RQ runs one job at a time.

        SimpleWorker is the one that does not fork for each job.
        """
        for _ in range(concurrency - 1):
            if os.fork() == 0:
                break
        SimpleWorker([queue], connection=queue.connection).work(logging_level="WARNING")

    queue = Queue(connection=Redis("127.0.0.1", int(port)))
    return lambda *arguments: queue.enqueue("__main__.handle", *arguments, result_ttl=0), work


def publish_for(seconds):
    """Returns the events per second."""
    count, begin = 0, time.monotonic()
    while (now := time.monotonic()) < begin + seconds:
        publish(now, DATA)
        count += 1
    return count / (now - begin)


publish, work = {"headway": headway, "plain": plain, "celery": celery, "rq": rq}[
    system.partition("-")[0]
]()
if action == "work":
    work(int(numbers[0]))
elif action == "publish-rate":
    publish_for(float(numbers[0]) / 4)
    print(publish_for(float(numbers[0])))
else:
    for _ in range(int(numbers[0])):
        publish(time.monotonic(), DATA)
        time.sleep(float(numbers[1]))
