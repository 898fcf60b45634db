# SPDX-License-Identifier: LGPL-2.1-or-later
"""The result backend. Each state of a task is an event on the topic task.ID, and the last one counts.

Its data is Celery's own object if that is JSON, a base64 string for any other format, and null after forget().
"""
# mypy: disable-error-code="import", allow-subclassing-any
from __future__ import annotations

import base64
import contextlib
import functools
import json
import math
import time
from typing import Any, Callable, Iterator

import celery
from celery import exceptions, states
from celery.backends.base import KeyValueStoreBackend
from kombu.exceptions import EncodeError

from .. import _calls
from .._protocol import Backoff, bus_path, fetch, is_temporary, with_query
from .._types import Error, Json, log
from ._buses import Buses, find_buses
from ._messages import parse, to_base64
from ._names import to_segment

RETRY_FOR = 30  # seconds, as in Client


class ResultTooLarge(EncodeError):
    """Celery fails a task after an EncodeError."""


def _to_payload(data: Any) -> str | bytes | None:
    return None if data is None else base64.b64decode(data) if isinstance(data, str) else json.dumps(data)


def _has_work(callback: Any) -> bool:
    """AsyncResult.get() passes an empty promise if it has nothing to do between two looks."""
    return callback is not None and (getattr(callback, 'fun', callback) is not None or any(callback.listeners))


@contextlib.contextmanager
def _logging_errors(task_id: str) -> Iterator[None]:
    """The main process of a worker stores some states, and any exception would end it."""
    try:
        yield
    except Error as error:
        log.error('the state of task %s cannot be stored: %s', task_id, error)


class Backend(KeyValueStoreBackend):
    supports_autoexpire = True
    has_bus = False  # at the last look, which Celery takes before it stores a state

    def __reduce__(self, args: tuple[Any, ...] = (), kwargs: Json | None = None) -> Any:
        return super().__reduce__(args, {**(kwargs or {}), 'url': self.url})

    @functools.cached_property
    def buses(self) -> Buses:
        return find_buses(self.url, self.app.conf.broker_transport_options)

    def as_uri(self, include_password: bool = False) -> str:
        url: str = super().as_uri(include_password)
        return url if url.startswith('headway') else f'headway+{url}' if url else 'headway://'

    def get_key_for_task(self, task_id: object, key: str = '') -> str:
        return f'task.{to_segment(f"{task_id}{key}", 240)}'

    def get_key_for_group(self, group_id: object, key: str = '') -> str:
        return f'group.{to_segment(f"{group_id}{key}", 240)}'

    def _target(self, topic: str, **parameters: Any) -> str:
        return with_query(f'{bus_path(self.buses.results)}/log', {'topic': topic, **parameters})

    def _create_bus(self) -> None:
        self.buses.create_results(math.ceil(self.expires or 0), RETRY_FOR)

    def get(self, key: str) -> str | bytes | None:
        page = self.buses.find(self._target(key, last=1), RETRY_FOR)
        self.has_bus = page is not None
        return _to_payload(page['events'][-1]['data']) if page and page['events'] else None

    def mget(self, keys: list[str]) -> list[str | bytes | None]:
        return [self.get(key) for key in keys]

    def _publish(self, key: str, data: Any) -> None:
        """A publish would create the bus in memory."""
        has_bus, self.has_bus = self.has_bus, False
        if not has_bus and self.buses.find(bus_path(self.buses.results), RETRY_FOR) is None:
            self._create_bus()
        try:
            self.buses.call(_calls.publish(self.buses.results, key, data), RETRY_FOR)
        except Error as error:
            if error.status == 413:
                raise ResultTooLarge(f'the result is too large for Headway (see its setting event-max-bytes): {error}') from None
            raise

    def set(self, key: str, value: str | bytes) -> None:
        parsed = parse(value, self.content_type)
        self._publish(key, parsed if isinstance(parsed, dict) else to_base64(value))

    def delete(self, key: str) -> None:
        if self.get(key) is not None:
            self._publish(key, None)

    def _store_result(self, task_id: str, result: Any, state: str, traceback: str | None = None, **options: Any) -> Any:
        try:
            return super()._store_result(task_id, result, state, traceback, **options)
        except ResultTooLarge as error:
            if state not in states.EXCEPTION_STATES:
                raise
            return super()._store_result(task_id, self.prepare_exception(error), state)

    def mark_as_failure(self, task_id: str, *arguments: Any, **options: Any) -> None:
        with _logging_errors(task_id):
            super().mark_as_failure(task_id, *arguments, **options)

    def mark_as_revoked(self, task_id: str, *arguments: Any, **options: Any) -> None:
        with _logging_errors(task_id):
            super().mark_as_revoked(task_id, *arguments, **options)

    def apply_chord(self, header_result_args: Any, body: Any, **options: Any) -> None:
        """Celery 5.2 would skip tasks of a generator once chord_unlock has been given their ids."""
        results = header_result_args[1]
        if celery.VERSION[:2] == (5, 2) and type(results) is not list and len(results) > 2:
            raise TypeError('with Celery 5.2 and this backend, the header of a chord must be a list, not a generator')
        super().apply_chord(header_result_args, body, **options)

    def _follow(self, task_id: str, deadline: float, period: float) -> Iterator[Json | None]:
        """Yields the current state and each further one, and None after `period` seconds without one."""
        start: Json = {'last': 1}
        backoff = Backoff()
        while True:
            wait = min(max(deadline - time.monotonic(), 0), period, _calls.WAIT_MAX)
            target = self._target(self.get_key_for_task(task_id), **start, wait=f'{math.ceil(wait * 1000)}ms')
            try:
                page = self.buses.call(fetch('GET', target, timeout=wait + _calls.WAIT_SLACK, is_long_poll=True))
            except Error as error:
                if error.code == 'session_not_found' and backoff.delay == 0 and self._try_to_create_bus():
                    continue
                if not is_temporary(error) and error.code not in ('session_not_found', 'closed'):
                    raise
                if backoff.delay == 0 and is_temporary(error):
                    log.warning('%s; trying again', error)
                time.sleep(min(backoff.next(error), wait))
            else:
                start, backoff = {'after': page['next']}, Backoff()
                yield from (self.decode_result(_to_payload(event['data'])) for event in page['events'] if event['data'] is not None)
            if time.monotonic() >= deadline:
                raise exceptions.TimeoutError('The operation timed out.')
            yield None

    def _try_to_create_bus(self) -> bool:
        """Otherwise the first worker that stores a result does so."""
        try:
            self._create_bus()
        except Error:
            return False
        return True

    def wait_for(self, task_id: str, timeout: float | None = None, interval: float = 0.5, no_ack: bool = True,
                 on_interval: Callable[[], object] | None = None, on_message: Callable[[Json], object] | None = None) -> Json:
        self._ensure_not_eager()
        period = interval or 0.5 if _has_work(on_interval) else math.inf
        for meta in self._follow(task_id, time.monotonic() + (timeout or math.inf), period):
            if meta is None:
                if on_interval is not None:
                    on_interval()
                continue
            if on_message is not None:
                on_message(meta)
            if meta['status'] in states.READY_STATES:
                break
        assert meta is not None
        if meta['status'] == states.SUCCESS:
            self._cache[task_id] = meta
        return meta

    def wait_for_pending(self, result: Any, callback: Any = None, propagate: bool = True, **options: Any) -> Any:
        result._maybe_set_cache(self.wait_for(result.id, **options))
        return result.maybe_throw(propagate=propagate, callback=callback)
