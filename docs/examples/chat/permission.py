# SPDX-License-Identifier: LGPL-2.1-or-later
"""Lets an agent ask its user for permission, as docs/agents.md describes.

An open request is the retained value of permission.USER.JOB.UUID on the bus of its user.
The first event on decision.USER.JOB.UUID decides it.
"""
import asyncio
import contextlib
import signal
import uuid
from typing import Any

import headway

DEADLINE = 600  # seconds
stop = asyncio.Event()


def to_decision_topic(topic: str) -> str:
    return topic.replace("permission", "decision", 1)


def select_first(topic: str, after: str) -> dict[str, object]:
    """It waits, because on a cluster it can reach a machine that does not have the event yet."""
    return {"topic": topic, "after": after, "limit": 1, "wait": 10}


def is_allowed(page: dict[str, Any]) -> bool:
    if not page["events"]:
        raise RuntimeError("the decision is unknown")
    return page["events"][0]["data"] is True


def refuse_on_stop() -> None:
    """For the worker. After a stop signal, all requests of this process are refused."""
    for number in signal.SIGTERM, signal.SIGINT:
        asyncio.get_running_loop().add_signal_handler(number, stop.set)


class Asker:
    """For the worker. Makes the requests of one job."""

    def __init__(self, client: headway.AsyncClient, bus: str, user: str, job: int) -> None:
        self.client, self.bus, self.prefix = client, bus, f"permission.{user}.{job}"
        self.end = asyncio.Event()
        self.lock = asyncio.Lock()

    async def ask(self, action: str) -> bool:
        """Returns whether the user allows `action`."""
        # Each open request takes a connection, so a job has only one at a time.
        async with self.lock:
            if stop.is_set() or self.end.is_set():
                return False
            topic = f"{self.prefix}.{uuid.uuid4()}"
            after = await self.client.position(self.bus)
            try:
                request = {"action": action, "after": after}
                await self.client.publish(self.bus, topic, request, retain=True)
                allows = await self._await_decision(to_decision_topic(topic), after)
            finally:
                await self.client.publish(self.bus, topic, None, retain=True)
            return allows and not self.end.is_set()

    def close(self) -> None:
        """Refuses the requests that the agent has left behind."""
        self.end.set()

    async def _read_decision(self, topic: str, after: str) -> bool:
        async with contextlib.aclosing(
            self.client.subscribe(self.bus, topic, after=after)
        ) as events:
            async for event in events:
                # The last event of a closed bus reaches every subscriber.
                if event.topic == topic:
                    return event.data is True
        raise RuntimeError("the bus was closed")

    async def _await_decision(self, topic: str, after: str) -> bool:
        reading = asyncio.create_task(self._read_decision(topic, after))
        tasks = reading, asyncio.create_task(stop.wait()), asyncio.create_task(self.end.wait())
        try:
            await asyncio.wait(tasks, timeout=DEADLINE, return_when=asyncio.FIRST_COMPLETED)
            if reading.done():
                return reading.result()
        finally:
            for task in tasks:
                task.cancel()
        # The user may still have decided before this refusal.
        await self.client.publish(self.bus, topic, False)
        params = select_first(topic, after)
        return is_allowed(await self.client.request("GET", f"/bus/{self.bus}/log", params=params))


def list_requests(client: headway.Client, bus: str, user: str) -> dict[str, Any]:
    """For the application. Returns the open requests of a user, by topic."""
    return client.values(bus, f"permission.{user}.*")


def decide(client: headway.Client, bus: str, user: str, topic: str, allows: bool) -> bool:
    """For the application. Returns False unless the request is open and this decision counts."""
    request = list_requests(client, bus, user).get(topic)
    if request is None:
        return False
    # A worker takes up to a second to learn that its job was cancelled, and can still ask meanwhile.
    jobs = client.list_jobs("questions", [int(topic.split(".")[2])], states=["waiting", "running"])
    if not jobs or jobs[0].get("cancelling"):
        return False
    client.publish(bus, to_decision_topic(topic), allows)
    params = select_first(to_decision_topic(topic), request["after"])
    return allows == is_allowed(client.request("GET", f"/bus/{bus}/log", params=params))


def withdraw(client: headway.Client, bus: str, user: str, job: int) -> None:
    """For the application. Removes the open requests of a job, which a dead worker cannot do."""
    for topic in client.values(bus, f"permission.{user}.{job}.*"):
        client.publish(bus, topic, None, retain=True)
