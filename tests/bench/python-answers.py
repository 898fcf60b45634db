# SPDX-License-Identifier: LGPL-2.1-or-later
"""python-answers.py LOAD: the producer of node-answers.mjs, with the Python package on asyncio."""
import asyncio
import json
import sys
import time

import headway

LOAD = json.loads(sys.argv[1])


async def generate(start_us, index):
    for number in range(LOAD["tokens"]):
        due_us = round((number + index / LOAD["answers"]) * LOAD["periodUs"])
        await asyncio.sleep((start_us + due_us) / 1e6 - time.monotonic())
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


asyncio.run(produce())
