# SPDX-License-Identifier: LGPL-2.1-or-later
"""Publishes a message once, however often kombu repeats the call."""
from __future__ import annotations

import dataclasses
import functools
import os
import time

from .._protocol import Request, bus_path
from .._types import Error, Json, log
from ._buses import TIMEOUT, Buses
from ._messages import encode, find_due_ms, split
from ._names import to_broadcast_topic, to_held_topic, to_task_topic

RATE_WAIT = 10  # seconds for which a publish waits for a rate limit


@functools.cache
def warn_once(text: str) -> None:
    log.warning('%s', text)


@dataclasses.dataclass
class Publication:
    """What has to be the same in each attempt."""

    key: str = dataclasses.field(default_factory=lambda: os.urandom(16).hex())
    is_held_by_worker: bool = False  # the schedule has refused it
    caveat = ''  # what earlier attempts have done, for the message of a later error

    def _post(self, buses: Buses, bus: str, envelope: Json, number: int) -> Json:
        request = Request('POST', f'{bus_path(bus)}/events', encode(envelope), {'Idempotency-Key': f'{self.key}.{number}'}, TIMEOUT)
        deadline = time.monotonic() + RATE_WAIT
        while True:
            try:
                answer: Json = buses.pool.send(request).json()
                return answer
            except Error as error:
                if error.in_doubt:
                    self.caveat = '; the message may have been published'
                if error.status == 413:
                    error.args = (f'the message is too large for Headway (see its setting event-max-bytes): {error}',)
                if error.code != 'rate_limited' or time.monotonic() > deadline:
                    raise
                time.sleep(error.retry_after or 0.1)

    def broadcast(self, buses: Buses, exchange: str, routing_key: str, data: Json) -> None:
        if not buses.has_control:
            buses.find_control_position()
        for number, part in enumerate(split(data, self.key)):
            self._post(buses, buses.control, {'topic': to_broadcast_topic(exchange, routing_key), 'data': part}, number)

    def _schedule(self, buses: Buses, envelope: Json, number: int) -> bool:
        """Returns False if the schedule does not take it."""
        try:
            if not self.is_held_by_worker and 'tokenExpiresAt' in self._post(buses, buses.tasks, envelope, number):
                warn_once('the token expires before a delayed task is due; renew it in time, or the task will not run')
        except Error as error:
            if error.code not in ('quota_exceeded', 'invalid_option') or error.details.get('scope') == 'connection':
                raise
            self.is_held_by_worker = True
            warn_once(f'the schedule of bus "{buses.tasks}" is full, or a task is due in over a year, so workers hold such tasks')
        return not self.is_held_by_worker

    def enqueue(self, buses: Buses, queues: list[str], fair_by: str | None, data: Json) -> None:
        tenant = data['headers'].get(fair_by)
        key = 'all' if fair_by is None else str(data.get('task', 'all') if tenant is None else tenant)
        due_ms = find_due_ms(data)
        for queue in queues:
            buses.verify_group(queue)
        for number, queue in enumerate(queues, 1):
            topic = to_task_topic(queue, key)
            if due_ms is None or not self._schedule(buses, {'topic': topic, 'data': data, 'at': due_ms}, number):
                self._post(buses, buses.tasks, {'topic': topic if due_ms is None else to_held_topic(topic), 'data': data}, number)
            self.caveat = f'; the message has been published to the queues {queues[:number]}'
