# SPDX-License-Identifier: LGPL-2.1-or-later
"""Drives headway.Client for test-scenarios.py."""
import queue
import signal
import threading
import time

import driving
import headway
from driving import report

client = headway.Client(**driving.client_options())
finished = set()
stop = threading.Event()


def subscribe(command):
    for event in client.subscribe(
        command["bus"], after=command.get("after"), values=command.get("values", False)
    ):
        report(command, "event", id=event.id, topic=event.topic, data=event.data, lost=event.lost)


def work(command):
    def handle(job):
        driving.begin(command, job)
        while (job.data.get("hold") or job.data.get("hang")) and job.id not in finished:
            if job.data.get("hold") and job.cancelled.is_set():
                report(command, "cancelled", id=job.id)
                raise RuntimeError("cancelled")
            time.sleep(0.02)
        return driving.conclude(headway, command, job, job.id in finished)

    if command["ownStop"] or command["hostHandler"]:
        signal.signal(signal.SIGTERM, lambda *_: report(command, "signal"))
    client.work(
        command["bus"],
        command["group"],
        handle,
        stop=stop if command["ownStop"] else None,
        **driving.prepare_work(command),
    )


def fork(command):
    def publish(name):
        for _ in range(command["count"]):
            client.publish(command["bus"], "t", name)

    join = driving.fork(lambda: publish("child"))
    publish("parent")
    join()


OPERATIONS = {
    "publish": lambda command: client.publish(
        command["bus"], command["topic"], command["data"], priority=command.get("priority")
    ),
    "schedule": lambda command: client.schedule(
        command["bus"], "t", cron=command["cron"], time_zone=command["timeZone"], key="k"
    ).timestamp()
    * 1000,
    "wait": lambda command: client.wait(
        command["bus"], command["id"], timeout=command["timeoutMs"] / 1000
    ),
    "finish": lambda command: finished.add(command["id"]),
    "stop": lambda command: stop.set(),
    "subscribe": subscribe,
    "work": work,
    "fork": fork,
}


def execute(command):
    with driving.reporting_errors(command):
        report(command, "done", value=OPERATIONS[command["op"]](command))


# Only the main thread gets signals.
for_main_thread = queue.SimpleQueue()
driving.read_commands(
    lambda command: for_main_thread.put(command)
    if command["op"] == "work"
    else threading.Thread(target=execute, args=(command,), daemon=True).start()
)
while True:
    execute(for_main_thread.get())
