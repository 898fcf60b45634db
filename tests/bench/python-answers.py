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
    client = headway.AsyncClient(f'http://127.0.0.1:{LOAD["port"]}', token=LOAD["token"])
    async with client, client.publisher("bench") as publisher:
        await client.position("bench")
        start_us = int(input("ready\n"))
        pipes = [
            publisher.pipe(f"answer.{index}", generate(start_us, index), join=LOAD["joinMs"] / 1000)
            for index in range(LOAD["answers"])
        ]
        await asyncio.gather(*pipes)


asyncio.run(produce())
