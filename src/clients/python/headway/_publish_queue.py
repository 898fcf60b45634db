# SPDX-License-Identifier: LGPL-2.1-or-later
"""Decides when the calls of publish() and publish_many() of an asyncio client are sent.

A lone call goes at once. Calls that overlap with it wait for the next iteration of the event loop,
and share their requests. Each entry is one attempt, so retries are left to the caller.
"""
from __future__ import annotations

import asyncio
import collections
import contextvars
import math
import time
import weakref
from typing import Any

from ._courier import SHARED_BATCH_BYTES, Courier, finish_all
from ._pool import POOL_MAX
from ._protocol import Answer, Request
from ._types import Error, encode

# headwayd charges a request its size and 1 KiB for each line. With these limits, POOL_MAX requests
# take 12 MiB of the caller's 16 MiB for request bodies.
REQUEST_CALLS, REQUEST_BYTES = 128, 64 << 10
# The time for a guard's verdict runs while a call waits in headwayd, but not while it waits here.
# So the calls under way are limited, and a bus gets only a part of what the other buses leave.
UNDER_WAY_MAX, PARTS_MIN = 512, 8
LINE_BYTES = len('{"bus":"","key":"","events":}\n')


class _Call:
    def __init__(self, queue: _Queue, bus: str, request: Request) -> None:
        self.queue, self.bus, self.deadline = queue, bus, request.deadline
        self.key = request.headers["Idempotency-Key"]
        self.is_single = not request.body.startswith(b"[")
        self.body = b"[%s]" % request.body if self.is_single else request.body
        self.is_alone, self.is_trial = len(self.body) > SHARED_BATCH_BYTES, False
        self.is_sent = False
        self.has_turn = False  # to send a request of its own
        self.shared: tuple[asyncio.Task[None], _Load] | None = None
        # Gets the answer or the error, or None with the turn.
        self.outcome: asyncio.Future[Answer | Exception | None] = queue.loop.create_future()

    def finish(self, outcome: Any) -> None:
        self.queue.count(self.bus, -1)
        if outcome is None:
            outcome = self.explain("the shared request was cancelled")
        elif not isinstance(outcome, Exception):
            result = {"id": outcome.get("firstId")} if self.is_single else outcome
            outcome = Answer(200, {}, encode(result))
        elif self.is_single and isinstance(outcome, Error):
            outcome.details.pop("index", None)
        if not self.outcome.done():
            self.outcome.set_result(outcome)

    def explain(self, cause: str) -> Error:
        return self.queue.courier.pool.endpoint.explain(cause, self.is_sent)

    def expire(self) -> None:
        if not self.outcome.done():
            self.outcome.set_result(self.explain("timed out"))

    def leave(self) -> None:
        """Gives up the shared request, and so its connection, once no caller waits for it."""
        if self.shared is not None:
            (task, load), self.shared = self.shared, None
            if load and all(call.outcome.done() for call, _ in load.values()):
                task.cancel()


_Load = dict[int, tuple[_Call, _Call]]


class _Queue:
    """The calls of one event loop."""

    def __init__(self, courier: Courier, loop: asyncio.AbstractEventLoop) -> None:
        self.courier, self.loop = courier, loop
        # The calls of each bus that are not sent yet. The buses take turns in this order.
        self.waiting: collections.OrderedDict[str, collections.deque[_Call]]
        self.waiting = collections.OrderedDict()
        self.under_way: dict[str, int] = {}  # by bus, the calls that are sent and have no result
        self.n_under_way = self.n_requests = 0
        self.is_scheduled = False

    async def send(self, request: Request) -> Answer:
        bus, is_trial = request.target.split("/")[2], False
        if self.waiting or self.under_way:
            call = _Call(self, bus, request)
            if answer := await self._wait(call):
                return answer
            is_trial = call.is_trial
        else:
            self._begin_request(bus)
        try:
            answer = await self.courier.pool.send(request)
        finally:
            self._end_request(bus)
        self.courier.note_lone_success(is_trial)
        return answer

    async def _wait(self, call: _Call) -> Answer | None:
        """Returns None if it is the turn of `call` to send its own request."""
        self._add(call)
        left = call.deadline - time.monotonic()
        timer = self.loop.call_later(left, call.expire) if left < math.inf else None
        try:
            outcome = await call.outcome
        except BaseException:
            if call.has_turn:
                self._end_request(call.bus)
            raise
        finally:
            if timer is not None:
                timer.cancel()
            if not self.loop.is_closed():  # a call may be freed after its loop has closed
                call.leave()
        if isinstance(outcome, Exception):
            raise outcome
        return outcome

    def _add(self, call: _Call) -> None:
        self.waiting.setdefault(call.bus, collections.deque()).append(call)
        self._schedule()

    def count(self, bus: str, change: int) -> None:
        self.n_under_way += change
        if count := self.under_way.pop(bus, 0) + change:
            self.under_way[bus] = count
        if change < 0:
            self._schedule()

    def _begin_request(self, *buses: str) -> None:
        self.n_requests += 1
        for bus in buses:
            self.count(bus, 1)

    def _end_request(self, *buses: str) -> None:
        self.n_requests -= 1
        for bus in buses:
            self.count(bus, -1)
        self._schedule()

    def _schedule(self) -> None:
        if self.waiting and not self.is_scheduled and not self.loop.is_closed():
            self.is_scheduled = True
            # A shared request must not count as a part of the job of one of its callers.
            self.loop.call_soon(self._dispatch, context=contextvars.Context())

    def _dispatch(self) -> None:
        self.is_scheduled = False
        while self.n_requests < POOL_MAX and (calls := self._gather()):
            self._begin_request(*(call.bus for call in calls))
            if len(calls) > 1:
                self._start(calls)
            else:
                calls[0].has_turn = True
                calls[0].outcome.set_result(None)

    def _gather(self) -> list[_Call]:
        """Removes the calls of the next request. Half of the connections are kept for the buses
        that have no call under way, so that a slow bus cannot take them all.
        """
        calls: list[_Call] = []
        room = 0 if self.courier.avoids_route(time.monotonic()) else REQUEST_BYTES
        parts, served = max(len(self.waiting), PARTS_MIN), []
        for bus, waiting in self.waiting.items():
            if (free := UNDER_WAY_MAX - self.n_under_way - len(calls)) <= 0:
                break
            own = self.under_way.get(bus, 0)
            if self.n_requests >= POOL_MAX // 2 and own:
                continue
            end, n_waiting = len(calls) + math.ceil((free + own) / parts) - own, len(waiting)
            while waiting and len(calls) < end:
                if not (call := waiting[0]).outcome.done():
                    size = LINE_BYTES + len(bus) + len(call.key) + len(call.body)
                    room = -1 if call.is_alone else room - size
                    if calls and (room < 0 or len(calls) == REQUEST_CALLS):
                        break
                    calls.append(call)
                waiting.popleft()
            if len(waiting) < n_waiting:
                served.append(bus)
            if waiting and len(calls) < end:  # the request is full
                break
        for bus in served:
            if waiting := self.waiting.pop(bus):
                self.waiting[bus] = waiting
        return calls

    def _start(self, calls: list[_Call]) -> None:
        def end(_task: object) -> None:
            finish_all(load, None)
            self._end_request()

        load = {line: (call, call) for line, call in enumerate(calls, 1)}
        task = self.loop.create_task(self._share(load))
        task.add_done_callback(end)
        for call in calls:
            call.shared = task, load

    async def _share(self, load: _Load) -> None:
        async with self.courier.pool.slots:
            # A call can be cancelled or time out while its request waits for a connection.
            lines = [*load.values()]
            load.clear()
            for call, _ in lines:
                if call.outcome.done():
                    call.finish(None)
                else:
                    call.is_sent, load[len(load) + 1] = True, (call, call)
            try:
                if load:
                    await self.courier.share(load, self._send_alone, {})
            except Exception as error:
                finish_all(load, error)

    def _send_alone(self, line: tuple[_Call, _Call], is_trial: bool) -> None:
        call = line[0]
        call.is_sent, call.is_alone, call.is_trial = False, True, is_trial
        self.count(call.bus, -1)
        self._add(call)


class PublishQueues:
    """Has a queue for each event loop of a client that has calls."""

    def __init__(self, courier: Courier) -> None:
        self.courier = courier
        self.queues: weakref.WeakValueDictionary[object, _Queue] = weakref.WeakValueDictionary()
        self.latest: _Queue | None = None  # kept alive, so that a lone call need not create one

    async def send(self, request: Request) -> Answer:
        if (queue := self.queues.get(loop := asyncio.get_running_loop())) is None:
            queue = self.latest = self.queues[loop] = _Queue(self.courier, loop)
        return await queue.send(request)
