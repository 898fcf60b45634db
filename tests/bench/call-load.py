# SPDX-License-Identifier: LGPL-2.1-or-later
"""One publisher or one subscriber in Python. calls.py describes the arguments and the dialogue.

Every client encodes or decodes JSON, those of Redis too.
"""
import asyncio
import importlib
import itertools
import json
import sys
import time
from collections.abc import Callable
from typing import Any

role, way, address = sys.argv[1:4]
amounts = [int(word) for word in sys.argv[4:]]
numbers = itertools.count()
is_awaited = way.endswith("-asyncio")


def open_redis() -> Any:
    module = importlib.import_module("redis.asyncio" if is_awaited else "redis")
    return module.Redis(unix_socket_path=address)


def open_publisher() -> Callable[[str], Any]:
    if way.startswith("redis-py"):
        server = open_redis()
        return lambda data: server.publish("bench", json.dumps(data))
    if way.startswith("package"):
        package = importlib.import_module("headway")
        client = (package.AsyncClient if is_awaited else package.Client)(address)
        return lambda data: client.publish("bench", "t", data)
    importlib.import_module("gi").require_version("Headway", "1")
    client = importlib.import_module("gi.repository.Headway").Client(uri=address)
    return lambda data: client.publish("bench", "t", json.dumps(data))


async def publish(interval_us: int) -> None:
    """It waits without the event loop, whose cost would otherwise count as that of the call."""
    send = open_publisher()
    print("ready", flush=True)
    for line in sys.stdin:
        start = time.monotonic()
        for step in range(int(line)):
            if (early := start + step * interval_us / 1e6 - time.monotonic()) > 0:
                time.sleep(early)
            sent = send(f"{next(numbers):<98}")
            if is_awaited:
                await sent
        print("done", flush=True)


def receive(data: str) -> None:
    if int(data) != (expected := next(numbers)):
        sys.exit(f"expected event {expected}, but got {data}")
    if expected + 1 in amounts:
        print("done", flush=True)


def read_redis() -> None:
    subscription = open_redis().pubsub()
    subscription.subscribe("bench")
    messages = subscription.listen()
    next(messages)
    print("ready", flush=True)
    for message in messages:
        receive(json.loads(message["data"]))


async def read_package() -> None:
    async with importlib.import_module("headway").AsyncClient(address) as client:
        print("ready", flush=True)
        async for event in client.subscribe("bench", after=0):
            receive(event.data)


if role == "publish":
    asyncio.run(publish(amounts[0]))
elif way == "redis-py":
    read_redis()
else:
    asyncio.run(read_package())
