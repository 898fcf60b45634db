# SPDX-License-Identifier: LGPL-2.1-or-later
"""Drives libheadway over HTTP for test-scenarios.py."""
import concurrent.futures
import json
import os
import queue
import signal
import threading
import time

import gi

gi.require_version("Headway", "1")
from gi.repository import Gio, GLib, Headway

import driving
from driving import report

client = Headway.Client(
    uri=os.environ["HEADWAY_ADDRESS"],
    token=os.environ["HEADWAY_TOKEN"] or None,
    retry_ms=driving.RETRY_MS,
    ca_file=os.environ.get("TEST_CA_FILE"),
)
finished = set()
stop = Gio.Cancellable()


def wait(command):
    return json.loads(
        client.wait_for_jobs(command["bus"], {"ids": [command["id"]]}, command["timeoutMs"])[0][
            "result"
        ]
    )


def subscribe(command):
    for event in Headway.Subscription(
        client=client,
        bus=command["bus"],
        position=str(command["after"]) if "after" in command else None,
    ):
        report(command, "event", id=event.id, topic=event.topic, data=event.json, lost=event.lost)


def handle(command, job, slots):
    data = job.event.json
    report(command, "started", id=job.event.id, topic=job.event.topic, attempt=job.attempt)
    if "progress" in data:
        job.set_progress(json.dumps(data["progress"]))
    while (
        data.get("hold")
        and job.event.id not in finished
        and not job.get_cancellable().is_cancelled()
    ):
        time.sleep(0.02)
    if job.get_cancellable().is_cancelled():
        report(command, "cancelled", id=job.event.id)
        job.nack("cancelled")
    elif "postponeMs" in data and job.event.id not in finished:
        job.postpone("busy", data["postponeMs"])
    elif data.get("raise") == "permanent":
        job.fail("hopeless")
    else:
        with job:
            if data.get("program"):
                driving.run_program(command)
            if job.attempt == 1 and "raise" in data:
                raise driving.make_error(data["raise"])
            job.ack_with_result(json.dumps(data.get("result")))
    slots.release()


def take_jobs(worker):
    try:
        while job := worker.next(stop):
            yield job
    except GLib.Error:
        if not stop.is_cancelled():
            raise


def work(command):
    slots = threading.Semaphore(command["concurrency"] - 1)
    if command["ownStop"] or command["hostHandler"]:
        signal.signal(signal.SIGTERM, lambda *_: report(command, "signal"))
    with Headway.Worker(
        client=client,
        bus=command["bus"],
        group=command["group"],
        lease_ms=command["leaseMs"],
        until_empty=command["untilEmpty"],
        stop_on_signals=not command["ownStop"],
    ) as worker:
        for job in take_jobs(worker) if command["ownStop"] else worker:
            threading.Thread(target=handle, args=(command, job, slots), daemon=True).start()
            slots.acquire()
        for _ in range(command["concurrency"] - 1):
            slots.acquire()


OPERATIONS = {
    "publish": lambda command: client.publish(
        command["bus"],
        command["topic"],
        json.dumps(command["data"]),
        priority=command.get("priority", 0),
    ),
    "schedule": lambda command: client.schedule(
        command["bus"],
        Headway.Event(
            topic="t", data="1", key="k", cron=command["cron"], time_zone=command["timeZone"]
        ),
    )
    // 1000,
    "finish": lambda command: finished.add(command["id"]),
    "stop": lambda command: stop.cancel(),
    "wait": wait,
    "subscribe": subscribe,
    "work": work,
}


def execute(command):
    try:
        report(command, "done", value=OPERATIONS[command["op"]](command))
    except ValueError as error:
        report(command, "error", message=str(error), code=None, status=None, inDoubt=False)
    except Headway.Error as error:
        report(
            command,
            "error",
            message=error.message,
            code=None,
            status=None,
            inDoubt=error.code == Headway.Error.IN_DOUBT,
        )


# A thread has connections of its own, so the calls share one unless they overlap.
calls = concurrent.futures.ThreadPoolExecutor(8)
# Only the main thread gets signals.
for_main_thread = queue.SimpleQueue()
driving.read_commands(
    lambda command: for_main_thread.put(command)
    if command["op"] == "work"
    else calls.submit(execute, command)
)
while True:
    execute(for_main_thread.get())
