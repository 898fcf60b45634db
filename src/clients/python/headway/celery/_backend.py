# SPDX-License-Identifier: LGPL-2.1-or-later
"""The result backend: Celery's interface to the states of tasks and to chords."""
# mypy: disable-error-code="import", allow-subclassing-any
from __future__ import annotations

import collections
import contextlib
import contextvars
import enum
import functools
import math
import threading
import time
from typing import Any, Callable, Iterator

import celery
from celery import exceptions, states
from celery.app.task import Context
from celery.backends.base import KeyValueStoreBackend
from celery.result import ResultSet
from kombu.utils.compat import detect_environment

from .._protocol import is_temporary
from .._types import Error, Json, log, warn_once
from . import _private, _unlock
from ._buses import Buses, find_buses
from ._chords import Chord, find_members, to_shape
from ._interim import InterimStates
from ._names import UNLOCK_TASK, to_segment
from ._options import warn_of_backend_settings
from ._outages import reporting
from ._states import (
    INNER_PIECES,
    LATER_CHILDREN,
    PROVISIONAL,
    SENT_AFTER,
    ResultTooLarge,
    States,
    Watch,
)
from ._urls import find_broker_options
from ._waking import find_waker, request_wake

FAILURE_TEXT_MAX = 16000  # characters of an error or a traceback on the topic failure.ID
PARENTS_PERIOD = 0.5  # seconds between two checks of the earlier steps of the chains in a group
# At most WAITING_MAX results with a then() callback are polled at once, because each poll needs a
# connection. The results take turns of WAITING_SECONDS.
WAITING_MAX, WAITING_SECONDS = 64, 1
INTERIM_MAX = 1024  # the most unfinished tasks whose states a backend remembers


class _Kind(enum.Enum):
    """The kind of the state that is being stored.

    Celery passes the state to set() only in serialized form, so the kind gets there through the
    context variable `_kind`.
    """

    INTERIM = enum.auto()  # not final
    PROVISIONAL = enum.auto()  # final in name, although its task may still be running or waiting
    OUTCOME = enum.auto()


_kind = contextvars.ContextVar[_Kind | None]("headway_kind", default=None)


class _Storing:
    """Sets `_kind` for a block.

    This is a class because every result passes through here, and contextlib is slower.
    """

    def __init__(self, kind: _Kind) -> None:
        self.kind = kind

    def __enter__(self) -> None:
        self.token = _kind.set(self.kind)

    def __exit__(self, *_: object) -> None:
        _kind.reset(self.token)


def _find_own_request() -> Any:
    """Returns the request of the task that this thread is running, or None."""
    return celery.current_task.request if celery.current_task else None


def _classify(task_id: str, state: str, request: Any) -> _Kind:
    if state not in states.READY_STATES:
        return _Kind.INTERIM
    if request is not None:
        # Only update_state() passes a request without going through a method mark_as_…().
        return _kind.get() or _Kind.PROVISIONAL
    if state == states.REVOKED:  # from the revoke command, since Celery 5.6
        return _Kind.PROVISIONAL
    is_own = getattr(_find_own_request(), "id", None) == task_id
    return _Kind.PROVISIONAL if is_own else _Kind.OUTCOME


def _has_work(callback: Any) -> bool:
    """Returns whether calling the `on_interval` callback would do anything.

    AsyncResult.get() passes an empty promise if it has nothing to do between two polls.
    """
    return callback is not None and (
        getattr(callback, "fun", callback) is not None or _private.has_listeners(callback)
    )


def _shorten(text: str) -> str:
    half = FAILURE_TEXT_MAX // 2
    return text if len(text) <= FAILURE_TEXT_MAX else f"{text[:half]}…{text[-half:]}"


def _list_leaves(result: Any) -> list[Any]:
    return (
        [leaf for child in result.results for leaf in _list_leaves(child)]
        if isinstance(result, ResultSet)
        else [result]
    )


def _can_join_natively(group: Any) -> bool:
    """Returns whether join_native() gives the right result for `group`.

    Celery's join_native() returns None for a member that is listed twice, and ignores its options
    in nested groups.
    """
    members = group.results or []
    if not members or not isinstance(members[0].backend, Backend):
        return bool(members and members[0].supports_native_join)
    return len({member.id for member in members if not isinstance(member, ResultSet)}) == len(
        members
    )


@contextlib.contextmanager
def _logging_errors(task_id: str) -> Iterator[None]:
    """Logs a Headway error from storing the state of a task, instead of raising it.

    The main process of a worker stores some states, and any exception would end it.
    """
    try:
        with reporting():
            yield
    except Error as error:
        log.error("the state of task %s cannot be stored: %s", task_id, error)


class Backend(KeyValueStoreBackend):
    supports_autoexpire = True
    supports_native_join = False  # _can_join_natively() decides for each group

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        # By group id: the function that starts a chord whose header is a generator.
        self.unsized_chords: dict[str, Callable[[], None]] = {}
        # The writers of states that are not final, the least recently used first. They are indexed
        # by the key of the task that writes, and by whether it writes its own states.
        self.interim: dict[tuple[str, bool], InterimStates] = {}
        self.waiting_slots = threading.Semaphore(WAITING_MAX)
        self.app.GroupResult.supports_native_join = property(_can_join_natively)
        if self.app.finalized and UNLOCK_TASK in self.app.tasks:
            _unlock.install(self.app, Backend)

    def __reduce__(self, args: tuple[Any, ...] = (), kwargs: Json | None = None) -> Any:
        return super().__reduce__(args, {**(kwargs or {}), "url": self.url})

    @functools.cached_property
    def buses(self) -> Buses:
        warn_of_backend_settings(self.app.conf)
        return find_buses(self.url, find_broker_options(self.app.conf))

    @functools.cached_property
    def states(self) -> States:
        return States(self, self.buses)

    def as_uri(self, include_password: bool = False) -> str:
        url: str = super().as_uri(include_password)
        return url if url.startswith("headway") else f"headway+{url}" if url else "headway://"

    # States

    def get_key_for_task(self, task_id: object, key: str = "") -> str:
        return f'task.{to_segment(f"{task_id}{key}", 240)}'

    def get_key_for_group(self, group_id: object, key: str = "") -> str:
        return f'group.{to_segment(f"{group_id}{key}", 240)}'

    def get(self, key: str) -> str | bytes | None:
        if (event := self.states.find_event(key)) is None:
            return None
        return self.states.to_payload(self.states.skip_late_retry(event)["data"])

    def mget(self, keys: list[str]) -> list[str | bytes | None]:
        return [self.get(key) for key in keys]

    def on_task_call(self, producer: Any, task_id: str) -> Json:
        """If a task is sending itself again, notes where the states of its next attempt will begin.

        The last id of the results bus is stored in the RETRY state, for States.skip_late_retry().
        """
        if (request := _find_own_request()) is not None and request.id == task_id:
            # An exception here would make Celery reject the task.
            with contextlib.suppress(Error):
                setattr(request, SENT_AFTER, self.states.find_last_id())
        return {}

    def _mark_retry(self, key: str, value: str | bytes) -> str | bytes:
        request = _find_own_request()
        if hasattr(request, SENT_AFTER) and key == self.get_key_for_task(request.id):
            mark = {SENT_AFTER: getattr(request, SENT_AFTER)}
            value = self.encode({**self.states.load(value), **mark})
        return value

    def _find_interim(self, key: str) -> InterimStates:
        """Returns the writer for a state of `key` that is not final.

        Celery lists the children of the running task even in the states that this task stores for
        other tasks. All those states therefore share one writer, which stores the children once.
        """
        request = _find_own_request()
        author = self.get_key_for_task(request.id) if getattr(request, "children", None) else key
        slot = author, author == key
        interim = self.interim.pop(slot, None) or InterimStates(self.states, author)
        self.interim[slot] = interim
        if len(self.interim) > INTERIM_MAX:
            self.interim.pop(next(iter(self.interim.copy())), None)
        return interim

    def set(self, key: str, value: str | bytes) -> None:
        if (kind := _kind.get()) is _Kind.INTERIM:
            self._find_interim(key).write(key, self._mark_retry(key, value))
            return
        self.interim.pop((key, True), None)
        self.interim.pop((key, False), None)
        if kind is _Kind.PROVISIONAL:
            self.states.write(key, self.encode({**self.states.load(value), PROVISIONAL: True}))
        else:
            self.states.write(key, value)

    def meta_from_decoded(self, meta: Json) -> Any:
        meta.pop(PROVISIONAL, None)
        meta.pop(SENT_AFTER, None)
        if INNER_PIECES in meta:
            meta.update(self.states.read_inner_pieces(meta.pop(INNER_PIECES)))
        # Celery reads the old state before it stores the next one, but then needs only its status,
        # so the children are not fetched in that case.
        if (later := meta.pop(LATER_CHILDREN, None)) and _kind.get() is not _Kind.INTERIM:
            meta["children"] = self.states.join_children(meta["children"], later)
        return super().meta_from_decoded(meta)

    def _find_raw_state(self, task_id: str) -> Json:
        payload = self.get(self.get_key_for_task(task_id))
        return dict(self.decode(payload)) if payload else {"status": states.PENDING}

    def delete(self, key: str) -> None:
        if self.states.find_event(key) is not None:
            self.states.publish(key, None)

    def store_result(
        self,
        task_id: str,
        result: Any,
        state: str,
        traceback: Any = None,
        request: Any = None,
        **options: Any,
    ) -> Any:
        with _Storing(kind := _classify(task_id, state, request)):
            try:
                stored = super().store_result(task_id, result, state, traceback, request, **options)
            except ResultTooLarge as error:
                if state not in states.EXCEPTION_STATES:
                    raise
                stored = super().store_result(task_id, error, state)
        # Celery does not name the chord of a task that no worker has run, so no part is published
        # that would wake the chord. This applies to a task that is not registered, to the callback
        # of a failed inner chord, and to a task whose state a program stores.
        if kind is _Kind.OUTCOME and getattr(request, "hostname", None) is None:
            request_wake(self.buses, task_id, find_waker(self.app))
        return stored

    def mark_as_done(self, *arguments: Any, **options: Any) -> None:
        with _Storing(_Kind.OUTCOME):
            super().mark_as_done(*arguments, **options)

    def _announce_failure(
        self, task_id: str, error: object, traceback: object, request: Any
    ) -> None:
        """Publishes a failure on the topic failure.ID.

        The event is readable text whatever the serializer is, and is published even if the result
        of the task is ignored.
        """
        data = {
            "task": getattr(request, "task", None),
            "id": str(task_id),
            "error": _shorten(repr(error)),
            "traceback": _shorten(str(traceback)) if traceback else None,
            "args": getattr(request, "argsrepr", None),
            "kwargs": getattr(request, "kwargsrepr", None),
            "worker": getattr(request, "hostname", None),
        }
        try:
            self.states.publish(f"failure.{to_segment(str(task_id), 240)}", data)
        except Error as refusal:
            if is_temporary(refusal):
                raise
            warn_once(f'failures are not listed on bus "{self.buses.results}": {refusal}')

    def mark_as_failure(
        self,
        task_id: str,
        exc: Any,
        traceback: Any = None,
        request: Any = None,
        *arguments: Any,
        **options: Any,
    ) -> None:
        """Stores the failure of a task, and announces it once.

        Celery calls this twice for a task that has exceeded its time limit.
        """
        notes = getattr(request, "__dict__", {})  # a program may pass any object, or None
        if not getattr(request, "is_eager", False) and not notes.get("headway_has_failed"):
            with contextlib.suppress(AttributeError):
                request.headway_has_failed = True
            with _logging_errors(task_id):
                self._announce_failure(task_id, exc, traceback, request)
        with _logging_errors(task_id), _Storing(_Kind.OUTCOME):
            super().mark_as_failure(task_id, exc, traceback, request, *arguments, **options)

    def mark_as_revoked(
        self, task_id: str, reason: str = "", request: Any = None, *arguments: Any, **options: Any
    ) -> None:
        """Marks a task as revoked, and with it the chord members in the rest of its chain.

        Those members will never be sent, so their chord would otherwise wait for them forever.
        """
        with _logging_errors(task_id), _Storing(_Kind.OUTCOME):
            super().mark_as_revoked(task_id, reason, request, *arguments, **options)
            for step in find_members(getattr(request, "chain", None) or ()):
                member = Context(id=step["task_id"], group=step["group_id"], chord=step["chord"])
                error = exceptions.TaskRevokedError(reason)
                self.on_chord_part_return(member, states.REVOKED, error)

    # Chords

    def apply_chord(
        self, header_result_args: Any, body: Any, interval: float | None = None, **_: Any
    ) -> None:
        """Records the members of a chord, and sends its unlock task.

        If the header is a generator, its ids must be read now, or its tasks would get different
        ids. With Celery 5.2, reading them now would skip tasks, so there the work is left to
        set_chord_size().
        """
        (group_id, results), buses = header_result_args, self.buses
        bus, is_early = buses.ensure_optional(buses.chords, is_fresh=True), type(
            results
        ) is list or celery.VERSION >= (5, 3)

        def start() -> None:
            shape, progress = to_shape(results), None
            if bus is not None:
                with buses.using_optional(buses.chords):
                    Chord(self, group_id).write_header(shape, began_ms=None if is_early else 0)
                    progress = _unlock.begin_progress(bus)
            _unlock.send(self, group_id, shape, body, progress, interval)

        if is_early:
            start()
        else:
            self.unsized_chords[group_id] = start

    def set_chord_size(self, group_id: str, chord_size: int) -> None:
        if (start := self.unsized_chords.pop(group_id, None)) is not None:
            start()

    def add_to_chord(self, chord_id: str, result: Any) -> None:
        if self.buses.ensure_optional(self.buses.chords) is None:
            raise NotImplementedError(
                f'add_to_chord() needs the bus "{self.buses.chords}", '
                "which cannot be used or created"
            )
        for leaf in _list_leaves(result):
            Chord(self, chord_id).write("added", str(leaf.id))

    def on_chord_part_return(self, request: Any, state: str, result: Any, **_: Any) -> None:
        """Records the outcome of a member of a chord.

        If the chord bus cannot be used, the chord depends on the ordinary result, which is then
        stored even if the task ignores results.
        """
        buses = self.buses
        if not request.id or not request.group:
            return
        if buses.ensure_optional(buses.chords) is not None:
            with buses.using_optional(buses.chords):
                return Chord(self, request.group).write_part(request, state, result)
        meta = self._find_raw_state(request.id)
        with _Storing(_Kind.OUTCOME):
            if meta.pop(PROVISIONAL, False):
                # store_result() would not replace a SUCCESS.
                meta.update(status=state, result=self.encode_result(result, state))
                self.set(self.get_key_for_task(request.id), self.encode(meta))
            elif meta["status"] not in states.READY_STATES:
                self.store_result(request.id, result, state, request=request)

    def confirm_state(self, request: Any) -> None:
        """Makes a provisional state the outcome of a chord member that has stored no other state
        before its end.
        """
        if PROVISIONAL in (meta := self._find_raw_state(request.id)):
            self.on_chord_part_return(request, meta["status"], meta["result"])

    # Waiting

    def _watch(
        self,
        task_ids: list[str],
        timeout: float | None,
        period: float,
        on_interval: Callable[[], object] | None,
        on_message: Callable[[Json], object] | None,
    ) -> Iterator[tuple[str, Json] | None]:
        """Yields the id and state of each task when it is ready, and None between two polls."""
        _private.warn_if_eager(self)
        ids = {self.get_key_for_task(task_id): task_id for task_id in task_ids}
        watch = Watch(self.states, set(ids), timeout, period)
        for item in watch:
            if item is None:
                if on_interval is not None:
                    on_interval()
                yield None
                continue
            topic, meta = item
            if on_message is not None:
                on_message(meta)
            if meta["status"] in states.READY_STATES:
                watch.topics.remove(topic)
                yield ids[topic], meta

    def wait_for(
        self,
        task_id: str,
        timeout: float | None = None,
        interval: float = 0.5,
        no_ack: bool = True,
        on_interval: Callable[[], object] | None = None,
        on_message: Callable[[Json], object] | None = None,
    ) -> Json:
        period = interval or 0.5 if _has_work(on_interval) else math.inf
        return next(filter(None, self._watch([task_id], timeout, period, on_interval, on_message)))[
            1
        ]

    def wait_for_pending(
        self, result: Any, callback: Any = None, propagate: bool = True, **options: Any
    ) -> Any:
        """Waits for `result`, and returns its value or raises its exception.

        After a failure, `on_interval` is called once more. That callback raises the exception of an
        earlier step of the chain, which takes precedence over the ChordError of a chord's callback.
        """
        meta = self.wait_for(result.id, **options)
        _private.set_known_state(result, meta)
        if meta["status"] in states.PROPAGATE_STATES and options.get("on_interval") is not None:
            options["on_interval"]()
        return result.maybe_throw(propagate=propagate, callback=callback)

    def _find_failed_parent(self, result: Any) -> Json | None:
        """Returns the state of an earlier step of the chain that has failed, or None.

        Celery passes a failure on to the later steps of a chain, except to those after a group.
        """
        while (result := getattr(result, "parent", None)) is not None:
            if (
                not isinstance(result, ResultSet)
                and (meta := self.get_task_meta(result.id))["status"] in states.PROPAGATE_STATES
            ):
                return dict(meta)
        return None

    def _await_all(
        self, group: Any, timeout: float | None, period: float, **callbacks: Any
    ) -> Iterator[tuple[Any, Json]]:
        """Yields each AsyncResult of `group` with its state, as it becomes ready.

        As in get(), an ignored result has the value None at once.
        """
        pending = collections.defaultdict(list)
        for result in _list_leaves(group):
            if meta := _private.get_known_state(result) or (
                result.ignored and {"status": states.PENDING, "result": None}
            ):
                yield result, meta
            else:
                pending[result.id].append(result)
        checked_at = time.monotonic()
        for item in self._watch(list(pending), timeout, period, **callbacks) if pending else ():
            if item is not None:
                for result in pending.pop(item[0], ()):
                    _private.set_known_state(result, item[1])
                    yield result, item[1]
            elif time.monotonic() >= checked_at + PARENTS_PERIOD:
                checked_at, first = time.monotonic(), next(iter(pending))
                if (meta := self._find_failed_parent(group)) is not None:
                    yield from (
                        (result, meta) for results in pending.values() for result in results
                    )
                    return
                if (meta := self._find_failed_parent(pending[first][0])) is not None:
                    yield from ((result, meta) for result in pending.pop(first))
            if not pending:
                return

    def iter_native(
        self,
        result: Any,
        timeout: float | None = None,
        interval: float = 0.5,
        no_ack: bool = True,
        on_message: Callable[[Json], object] | None = None,
        on_interval: Callable[[], object] | None = None,
    ) -> Iterator[tuple[str, Any]]:
        """Yields the id and state of each member of a group, as it becomes ready.

        Celery waits for the members of a nested group without a timeout, so nested groups come
        last, when all their members are ready.
        """
        groups = [child for child in result.results if isinstance(child, ResultSet)]
        nested = {id(leaf) for group in groups for leaf in _list_leaves(group)}
        has_parents = any(
            getattr(each, "parent", None) is not None for each in [result, *_list_leaves(result)]
        )
        period = (
            interval or 0.5
            if _has_work(on_interval)
            else PARENTS_PERIOD
            if has_parents
            else math.inf
        )
        for leaf, meta in self._await_all(
            result, timeout, period, on_interval=on_interval, on_message=on_message
        ):
            if id(leaf) not in nested:
                yield leaf.id, meta
        yield from ((group.id, list(group.results)) for group in groups)

    def add_pending_result(self, result: Any, weak: bool = False) -> Any:
        """Waits for `result` in the background, to run the callbacks of then().

        As on Redis, this happens only under gevent or eventlet, where a thread is a cheap greenlet.
        """

        def await_result() -> None:
            time.sleep(0)  # then() adds its callback after this call
            while _private.has_callbacks(result) and _private.get_known_state(result) is None:
                with self.waiting_slots, contextlib.suppress(exceptions.TimeoutError):
                    _private.set_known_state(result, self.wait_for(result.id, WAITING_SECONDS))

        if (
            not weak
            and not isinstance(result, ResultSet)
            and not result.ignored
            and detect_environment() != "default"
        ):
            threading.Thread(target=await_result, name="headway-celery", daemon=True).start()
        return result
