# SPDX-License-Identifier: LGPL-2.1-or-later
"""python-answers.py [discard] LOAD: the producer of node-answers.mjs, for Python on asyncio."""
import asyncio
import json
import sys
import time

import headway

LOAD = json.loads(sys.argv[-1])
SHARES_TIMERS = LOAD.get("sharesTimers", False)
timers: dict[int, asyncio.Future[None]] = {}


def sleep_until(at_ms: int) -> asyncio.Future[None]:
    """All tokens of one millisecond share a timer, as in node-answers.mjs."""
    if at_ms not in timers:
        loop = asyncio.get_running_loop()
        timers[at_ms] = loop.create_future()
        loop.call_at(at_ms / 1000, lambda: timers.pop(at_ms).set_result(None))
    return timers[at_ms]


async def generate(start_us, index):
    for number in range(LOAD["tokens"]):
        due_us = round((number + index / LOAD["answers"]) * LOAD["periodUs"])
        left = (start_us + due_us) / 1e6 - time.monotonic()
        if not SHARES_TIMERS:
            await asyncio.sleep(left)
        elif left > 0:
            await sleep_until((start_us + due_us) // 1000 + 1)
        yield f"{due_us} "


async def produce():
    def pipe(index):
        topic = f"answer.{index}"
        publisher = client.publisher(topic) if LOAD["hasOwnBuses"] else shared
        return publisher.pipe(topic, generate(start_us, index), join=LOAD["joinMs"] / 1000)

    client = headway.AsyncClient(f'http://127.0.0.1:{LOAD["port"]}', token=LOAD["token"])
    async with client, client.publisher("bench") as shared:
        start_us = int(input("ready\n"))
        await asyncio.gather(*map(pipe, range(LOAD["answers"])))


async def discard() -> None:
    """Shows what the generator costs by itself."""

    async def drain(index: int) -> None:
        async for _token in generate(start_us, index):
            pass

    start_us = int(input("ready\n"))
    await asyncio.gather(*map(drain, range(LOAD["answers"])))


asyncio.run(discard() if sys.argv[1] == "discard" else produce())
