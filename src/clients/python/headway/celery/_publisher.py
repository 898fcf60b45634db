# SPDX-License-Identifier: LGPL-2.1-or-later
"""Publishes a message once, however often kombu repeats the call."""
from __future__ import annotations

import dataclasses
import os
import time

from .._protocol import Request, bus_path
from .._types import Error, Json
from ._buses import TIMEOUT, Buses
from ._messages import encode, find_due_ms
from ._names import to_broadcast_topic, to_task_topic

RATE_WAIT = 10  # seconds for which a publish waits for a rate limit


@dataclasses.dataclass
class Publication:
    """What has to be the same in each attempt."""

    key: str = dataclasses.field(default_factory=lambda: os.urandom(16).hex())
    is_held_by_worker: bool = False  # the schedule has refused it

    def _post(self, buses: Buses, bus: str, envelope: Json, number: int) -> None:
        request = Request('POST', f'{bus_path(bus)}/events', encode(envelope), {'Idempotency-Key': f'{self.key}.{number}'}, TIMEOUT)
        deadline = time.monotonic() + RATE_WAIT
        while True:
            try:
                buses.pool.send(request)
                return
            except Error as error:
                if error.in_doubt:
                    error.args = (f'{error}; the message may have been published',)
                if error.status == 413:
                    error.args = (f'the message is too large for Headway (see its setting event-max-bytes): {error}',)
                if error.code != 'rate_limited' or time.monotonic() > deadline:
                    raise
                time.sleep(error.retry_after or 0.1)

    def broadcast(self, buses: Buses, exchange: str, routing_key: str, data: Json) -> None:
        if not buses.has_control:
            buses.find_control_position()
        self._post(buses, buses.control, {'topic': to_broadcast_topic(exchange, routing_key), 'data': data}, 0)

    def enqueue(self, buses: Buses, queues: list[str], fair_by: str | None, data: Json) -> None:
        tenant = data['headers'].get(fair_by)
        key = 'all' if fair_by is None else str(data.get('task', 'all') if tenant is None else tenant)
        due_ms = find_due_ms(data)
        for queue in queues:
            buses.verify_group(queue)
        for number, queue in enumerate(queues, 1):
            envelope = {'topic': to_task_topic(queue, key), 'data': data}
            if due_ms is not None and not self.is_held_by_worker:
                try:
                    self._post(buses, buses.tasks, {**envelope, 'at': due_ms}, number)
                    continue
                except Error as error:
                    if error.code not in ('quota_exceeded', 'invalid_option') or error.details.get('scope') == 'connection':
                        raise
                    self.is_held_by_worker = True
            self._post(buses, buses.tasks, envelope, number)
