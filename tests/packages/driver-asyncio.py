# SPDX-License-Identifier: LGPL-2.1-or-later
"""Drives headway.AsyncClient for test-scenarios.py."""
import asyncio
import collections
import contextlib
import signal

import driving
import headway
from driving import report

client = headway.AsyncClient(**driving.client_options())
finished = collections.defaultdict(asyncio.Event)
stop = asyncio.Event()


async def schedule(command):
    return (
        await client.schedule(
            command["bus"], "t", cron=command["cron"], time_zone=command["timeZone"], key="k"
        )
    ).timestamp() * 1000


async def subscribe(command):
    async for event in client.subscribe(
        command["bus"], after=command.get("after"), values=command.get("values", False)
    ):
        report(command, "event", id=event.id, topic=event.topic, data=event.data, lost=event.lost)


async def work(command):
    async def handle(job):
        driving.begin(command, job)
        try:
            if job.data.get("hold"):
                await finished[job.id].wait()
        except asyncio.CancelledError:
            report(command, "cancelled", id=job.id)
            raise
        while job.data.get("hang") and not finished[job.id].is_set():
            with contextlib.suppress(asyncio.CancelledError):
                await finished[job.id].wait()
        return driving.conclude(headway, command, job, finished[job.id].is_set())

    if command["ownStop"]:
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, report, command, "signal")
    elif command["hostHandler"]:
        signal.signal(signal.SIGTERM, lambda *_: report(command, "signal"))
    await client.work(
        command["bus"],
        command["group"],
        handle,
        stop=stop if command["ownStop"] else None,
        **driving.prepare_work(command),
    )


async def fork(command):
    async def publish(name):
        for _ in range(command["count"]):
            await client.publish(command["bus"], "t", name)

    # The thread that forks has no event loop, so the child can start its own.
    join = await asyncio.to_thread(driving.fork, lambda: asyncio.run(publish("child")))
    await publish("parent")
    await asyncio.to_thread(join)


async def set_flag(flag):
    flag.set()


OPERATIONS = {
    "publish": lambda command: client.publish(
        command["bus"], command["topic"], command["data"], priority=command.get("priority")
    ),
    "wait": lambda command: client.wait(
        command["bus"], command["id"], timeout=command["timeoutMs"] / 1000
    ),
    "finish": lambda command: set_flag(finished[command["id"]]),
    "stop": lambda command: set_flag(stop),
    "schedule": schedule,
    "subscribe": subscribe,
    "work": work,
    "fork": fork,
}


async def execute(command):
    with driving.reporting_errors(command):
        report(command, "done", value=await OPERATIONS[command["op"]](command))


async def main():
    loop, tasks = asyncio.get_running_loop(), []
    driving.read_commands(
        lambda command: tasks.append(asyncio.run_coroutine_threadsafe(execute(command), loop))
    )
    await asyncio.Event().wait()


asyncio.run(main())
