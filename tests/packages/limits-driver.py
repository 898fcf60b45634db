# SPDX-License-Identifier: LGPL-2.1-or-later
"""Takes one action of test-limits.py with the Python package, and prints its outcome."""
import asyncio
import functools
import inspect
import itertools
import sys
from typing import Any

import headway

flavor, action, *arguments = sys.argv[1:]


async def finish(result: Any) -> Any:
    return await result if inspect.isawaitable(result) else result


async def act(client: Any) -> Any:
    if action == "subscribe":
        events = client.subscribe("b", after=0)
        return (next(events) if flavor == "Client" else await anext(events)).data
    if action == "batch":
        events = itertools.repeat(("t", "x" * int(arguments[0])))
        return await finish(client.publish_many("b", events))
    if action == "share":
        publishers = [client.publisher(bus) for bus in "ab"]
        for publisher in publishers:
            await publisher.send("t", 1)
        return await asyncio.gather(*(each.close() for each in publishers), return_exceptions=True)
    if action == "nest":
        data: Any = functools.reduce(lambda inner, _: [inner], range(200_000), list[Any]())
        return await finish(client.publish("b", "t", data))
    if action == "backup":
        return len(await finish(client.request("GET", "/backup")))
    return await finish(client.values("b")) or []


async def main() -> None:
    try:
        ca_file = arguments[0] if action == "trust" else None
        client = getattr(headway, flavor)(ca_file=ca_file, retry_for=0)
    except ValueError as error:
        return print(error)
    for _ in range(1 + arguments.count("again")):
        try:
            print(await act(client))
        except headway.Error as error:
            print(f"{error.code}: {error}")
    await finish(client.close())


asyncio.run(main())
