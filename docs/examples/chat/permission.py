# SPDX-License-Identifier: LGPL-2.1-or-later
"""Lets an agent ask its user for permission, as docs/agents.md describes.

An open request is the retained value of permission.USER.JOB.UUID on the bus of its user.
The first event on decision.USER.JOB.UUID decides it.
"""
import asyncio
import contextlib
import signal
import uuid

import headway

DEADLINE = 600  # seconds


def to_decision_topic(topic: str) -> str:
    return topic.replace("permission", "decision", 1)


def is_allowed(decisions: list[headway.Event]) -> bool:
    return bool(decisions) and decisions[0].data is True


class Asker:
    """For the worker. Create only one in a process, because it listens for the stop signals."""

    def __init__(self, client: headway.AsyncClient) -> None:
        self.client = client
        self.stop = asyncio.Event()
        for number in signal.SIGTERM, signal.SIGINT:
            asyncio.get_running_loop().add_signal_handler(number, self.stop.set)

    async def ask(self, bus: str, user: str, job: int, action: str) -> bool:
        """Returns whether the user allows `action`."""
        if self.stop.is_set():
            return False
        topic = f"permission.{user}.{job}.{uuid.uuid4()}"
        after = await self.client.position(bus)
        is_closed = False
        try:
            request = {"action": action, "after": after}
            await self.client.publish(bus, topic, request, retain=True, ttl=DEADLINE)
            return await self._await_decision(bus, to_decision_topic(topic), after)
        except EOFError:
            is_closed = True
            raise
        finally:
            # A publish would create a closed bus again, in memory.
            if not is_closed:
                await self.client.publish(bus, topic, None, retain=True)

    async def _await_decision(self, bus: str, topic: str, after: str) -> bool:
        async def read() -> bool:
            events = self.client.subscribe(bus, topic, after=after)
            async with contextlib.aclosing(events):
                async for event in events:
                    # The last event of a bus reaches every subscriber.
                    if event.type != "session_closed":
                        return event.data is True
            raise EOFError("the bus was closed")

        reading, stopping = asyncio.create_task(read()), asyncio.create_task(self.stop.wait())
        try:
            tasks = reading, stopping
            await asyncio.wait(tasks, timeout=DEADLINE, return_when=asyncio.FIRST_COMPLETED)
            if reading.done():
                return reading.result()
        finally:
            reading.cancel()
            stopping.cancel()
        # The user may still have decided before this refusal.
        await self.client.publish(bus, topic, False)
        return is_allowed(await self.client.history(bus, topic, after=after, limit=1))


def decide(client: headway.Client, bus: str, user: str, topic: str, allows: bool) -> bool:
    """For the application. Returns False if the request is not open, or the opposite was decided."""
    request = client.values(bus, f"permission.{user}.*").get(topic)
    if request is None:
        return False
    client.publish(bus, to_decision_topic(topic), allows)
    decisions = client.history(bus, to_decision_topic(topic), after=request["after"], limit=1)
    return allows == is_allowed(decisions)


def withdraw(client: headway.Client, bus: str, user: str, job: int) -> None:
    """For the application. Removes the open requests of a job, which a dead worker cannot do."""
    for topic in client.values(bus, f"permission.{user}.{job}.*"):
        client.publish(bus, topic, None, retain=True)
