# SPDX-License-Identifier: LGPL-2.1-or-later
"""The worker of both clients, which differ only in the Runner of their handlers.

Three threads talk to headwayd, each on a connection of its own, so no handler can hold them up, not even one that blocks
an event loop. The taker asks for as many jobs as there are free slots, and carries acknowledgments along. The settler
reports failures, and sends the acknowledgments that the taker cannot carry at once. The extender keeps the lease of
each job until its outcome is confirmed, however long the other two take.

A take that carries acknowledgments never waits for jobs. Its answer therefore confirms them promptly, and a long poll
can end without leaving any in doubt.

A stop must not lose an answer with jobs, because their leases would run out and cost them an attempt. On a Unix socket,
the worker closes the sending half, upon which headwayd ends the poll and still answers. TLS and proxies drop the
answer then, and a proxy cannot be recognized, so over TCP the polls are short and a stop waits for the current one.
"""
from __future__ import annotations

import collections
import contextlib
import math
import os
import queue
import socket
import threading
import time
import uuid
import weakref
from typing import Any, Callable, Protocol

from . import _calls
from ._arguments import check_flag, to_options
from ._endpoint import Endpoint
from ._failures import is_deliberate, is_interruption, to_nack
from ._http import Connection
from ._pool import connect
from ._protocol import Backoff, Request, bus_path, carry_out, fetch, is_temporary, with_retries
from ._types import Duration, Error, Job, Json, PermanentFailure, Postpone, Retry, decode, encode, find_loss, log, to_event, to_ms

RESULT_MAX_BYTES = 64 << 10
BODY_MAX_BYTES = 400 << 10  # headwayd accepts 512 KiB
TAKE_MAX = 1024
EXTEND_MAX = 256  # jobs that fit into a request with their progress
UNIX_POLL_MS = 20000
TCP_POLL_MS = 2000
HANG_UP_WAIT = 2  # seconds for the answer to a poll that is over
TIMEOUT = 10  # seconds until a request that does not wait for jobs is repeated
TICK = 0.05  # seconds between two looks at `stop`
ABANDON_AFTER = 5  # seconds for which a handler may go on when its job is no longer wanted
ABANDONED_MIN = 4

Acks = list[tuple[str, bytes]]  # receipts with their results as JSON, or with b''


class Flag(Protocol):
    """A threading.Event or an asyncio.Event."""

    def is_set(self) -> bool: ...


class Runner(Protocol):
    """Runs the handlers of a worker, and reports the end of each with Worker.finish(). No method may block."""

    def start(self, jobs: list[Job]) -> None: ...

    def abandon(self, job: Job) -> None:
        """The handler of this job is overdue. Calls Worker.abandon() if another job can run in its place."""


def _with_values(members: Json, name: str, values: Acks) -> bytes:
    """Encodes `members` and one more, an object of values that are JSON already."""
    pairs = b','.join(encode(receipt) + b':' + value for receipt, value in values if value)
    return b'%s,"%s":{%s}}' % (encode(members)[:-1], name.encode(), pairs) if pairs else encode(members)


def _may_refuse_value(error: Error, values: Acks) -> bool:
    """headwayd has limits that are not checked here, such as the depth of nesting."""
    return error.status in (400, 413) and any(value for _, value in values)


def _cannot_postpone(error: Error, nack: Json) -> bool:
    return error.code == 'invalid_option' and 'release' in nack and 'delayMs' in nack


def _encode_result(job: Job, result: Any) -> bytes:
    text = encode(result, RESULT_MAX_BYTES)
    if loss := find_loss(text):
        log.warning('the result of job %d is incomplete: %s', job.id, loss)
    return text


def _count(number: int, noun: str) -> str:
    return f'{number} {noun}{"" if number == 1 else "s"}'


class Worker:
    """`run()` hands jobs to `runner` and keeps their leases until their outcomes are delivered."""

    def __init__(self, endpoint: Endpoint, retry_for: float, bus: str, group: str, runner: Runner, *,
                 concurrency: int, lease: Duration, until_empty: bool, stop: Flag | None, options: Json,
                 lock: threading.RLock | None = None) -> None:
        if not isinstance(concurrency, int) or isinstance(concurrency, bool) or concurrency < 1:
            raise ValueError(f'concurrency is {concurrency!r}; expected a whole number of at least 1')
        if stop is not None and not hasattr(stop, 'is_set'):
            raise TypeError(f'stop is {stop!r}; expected a threading.Event or an asyncio.Event')
        self.bus, self.group, self.path, self.options = bus, group, bus_path(bus, group), to_options(options)
        self.endpoint, self.runner, self.concurrency, self.flag, self.retry_for = endpoint, runner, concurrency, stop, retry_for
        self.until_empty = check_flag('until_empty', until_empty)
        self.can_hang_up = endpoint.socket_path is not None
        self.poll_ms = UNIX_POLL_MS if self.can_hang_up else TCP_POLL_MS
        self.take_options: Json = {'untilEmpty': self.until_empty}
        name = f'{socket.gethostname().encode("ascii", "replace").decode()[:64]}:{os.getpid()}:{uuid.uuid4().hex[:6]}'
        self.identity: Json = {'worker': name, 'leaseMs': to_ms('lease', lease)}
        self.period = min(1, to_ms('lease', lease) / 4000) or 1
        # An extension that gets stuck must leave time for another one before the leases end.
        self.extend_timeout = min(max(to_ms('lease', lease) / 4000, 1), TIMEOUT)
        self.taker, self.settler, self.extender = connect(endpoint), connect(endpoint), connect(endpoint)
        self.is_settled = threading.Event()
        # A signal handler may write to this kind of queue, but must not take a lock.
        self.alarm: queue.SimpleQueue[threading.Event | None] = queue.SimpleQueue()
        self.is_stopping = False
        self.has_request = False  # for a stop, as opposed to an error or an empty group
        self.has_signal = False

        self.lock = lock or threading.RLock()  # for the members below
        self.can_take, self.can_settle = threading.Condition(self.lock), threading.Condition(self.lock)
        self.running: dict[str, Job] = {}
        self.abandoned: set[Job] = set()  # whose handlers still run
        self.unconfirmed: set[str] = set()  # receipts of the outcomes that wait below or are on their way
        self.acks: collections.deque[tuple[str, bytes]] = collections.deque()
        # Outcomes that need a request each. They keep their slots, so they cannot pile up.
        self.singles: collections.deque[tuple[str, Json, bytes]] = collections.deque()
        self.held: dict[str, float] = {}  # receipts of postponed jobs that an older headwayd has refused, with their due times
        self.has_joined = False
        self.is_polling = False
        self.is_taker_away = False  # it is polling or pausing, so it will not carry acknowledgments soon
        self.has_taker_ended = False
        self.has_settler_ended = False
        self.is_bus_closed = False
        self.n_dropped = 0
        self.error: BaseException | None = None
        self.refusal: TypeError | None = None  # of a handler of the wrong kind; a job that fails with it has not run

    def stop(self) -> None:
        self.is_stopping = True
        self.alarm.put(None)

    def request_stop(self, by_signal: bool = False) -> None:
        self.has_request = True
        self.has_signal |= by_signal
        self.stop()

    def is_stop_requested(self) -> bool:
        return self.has_request or (self.flag is not None and self.flag.is_set())

    def await_signals(self, seconds: float) -> None:
        """Returns when a stop is requested, or else after `seconds` and after the thread of run() has handled its pending signals."""
        deadline = time.monotonic() + seconds
        while not self._should_stop() and time.monotonic() < deadline:
            time.sleep(TICK / 5)
        self.alarm.put(is_awake := threading.Event())
        while not self._should_stop() and not is_awake.wait(TICK):
            pass

    def fail(self, error: BaseException) -> None:
        with self.lock:
            self.error = self.error or error
        self.stop()

    def refuse_handler(self, message: str) -> TypeError:
        """Ends the worker. Returns the error of the job, which pays an attempt because the handler may work for other jobs."""
        with self.lock:
            self.refusal = self.refusal or TypeError(message)
            self.fail(self.refusal)
        return TypeError(message)

    def fail_as_stuck(self) -> None:
        self.fail(Error(f'{len(self.abandoned)} abandoned handlers of group "{self.group}" are still running; '
                        'only a restart of the process ends them', 'handlers_stuck'))

    def run(self) -> None:
        """Returns when the worker has stopped and the outcomes of all its jobs are delivered."""
        taker, settler, extender = threads = [threading.Thread(target=self._guard, args=(loop,), name='headway-worker', daemon=True)
                                              for loop in (self._take_jobs, self._settle_jobs, self._extend_leases)]
        for thread in threads:
            thread.start()
        try:
            while not self._should_stop():
                with contextlib.suppress(queue.Empty):
                    if is_awake := self.alarm.get(timeout=None if self.flag is None else TICK):
                        is_awake.set()
        finally:
            if self.has_signal:
                self._announce_stop()
            self._end_taker(taker)
            settler.join()
            self.is_settled.set()
            while extender.is_alive():
                self.extender.shut_down(socket.SHUT_RDWR)
                extender.join(TICK)
            for connection in self.taker, self.settler, self.extender:
                connection.close()
        if self.n_dropped:
            log.error('the outcomes of %d jobs did not reach headwayd, so these jobs may run again', self.n_dropped)
        if self.error is not None:
            raise self.error

    def _announce_stop(self) -> None:
        with self.lock:
            n_running, n_finished = len(self.running), len(self.acks) + len(self.singles)
        if n_running or n_finished:
            what = _count(n_running, 'running job') if n_running else f'headwayd to confirm {_count(n_finished, "finished job")}'
            log.warning('waiting for %s; send the signal again to stop at once', what)

    def _judge(self, job: Job, error: BaseException) -> Json:
        """Returns the members of a nack."""
        if error is self.refusal:
            return {'release': True}
        members = to_nack(error)
        # The signal that stops the worker may have ended a program of the handler too. A handler can set the flag
        # itself, and a job whose every failure was then excused would never leave the queue.
        if not is_deliberate(error) and (self.has_request or (self.is_stop_requested() and is_interruption(error))):
            if not job.cancelled.is_set():
                log.warning('job %d is returned without losing an attempt, because it failed during a stop: %s', job.id, members['reason'])
            return {'release': True}
        if isinstance(error, PermanentFailure) and not job.cancelled.is_set():
            log.error('job %d failed and will not be retried: %s', job.id, members['reason'])
        elif not isinstance(error, (Postpone, Retry)) and not job.cancelled.is_set():
            log.error('attempt %d of job %d failed: %s', job.attempt, job.id, members['reason'],
                      exc_info=None if is_deliberate(error) else error)
        return members

    def finish(self, job: Job, result: Any = None, error: BaseException | None = None) -> bool:
        """Returns whether this frees a slot, which the end of an abandoned handler does not."""
        text = b''
        if error is None and result is not None:
            try:
                text = _encode_result(job, result)
            except Exception as refusal:
                # A further attempt would repeat the work and end in the same way.
                error = PermanentFailure(f'the result cannot be stored: {refusal}')
        nack = None if error is None else self._judge(job, error)
        with self.lock:
            if has_slot := job not in self.abandoned:
                del self.running[job._receipt]
            else:
                self.abandoned.remove(job)
                if nack is not None:
                    return False
                if self.has_settler_ended:
                    threading.Thread(target=self._acknowledge_alone, args=(job, text), name='headway-worker', daemon=True).start()
                    return False
            self._add_outcome(job._receipt, nack, text)
        return has_slot

    def settle(self, job: Job, nack: Json | None) -> None:
        """Like finish(), for a runner that judges the outcome itself. Only the first outcome of a job counts."""
        with self.lock:
            if self.running.pop(job._receipt, None) is not None:
                self._add_outcome(job._receipt, nack)

    def abandon(self, job: Job) -> bool:
        """Frees the slot of a job whose handler goes on. Returns False if it has finished meanwhile."""
        with self.lock:
            if self.running.get(job._receipt) is not job:
                return False
            del self.running[job._receipt]
            self.abandoned.add(job)
            self._add_outcome(job._receipt, {'release': True})  # a cancelled job has its lease until then
            if len(self.abandoned) >= max(self.concurrency, ABANDONED_MIN):
                self.fail_as_stuck()
        return True

    def _add_outcome(self, receipt: str, nack: Json | None, result: bytes = b'') -> None:
        self.unconfirmed.add(receipt)
        if nack is None:
            self.acks.append((receipt, result))
            self._offer_slot()
        else:
            self.singles.append((receipt, nack, b''))
        if nack is not None or self._is_settler_to_ack():
            self.can_settle.notify()

    def _acknowledge_alone(self, job: Job, result: bytes) -> None:
        """For an abandoned handler that returns after the end of the worker."""
        call = fetch('POST', f'{self.path}/ack', {'receipts': [job._receipt], **({'result': decode(result)} if result else {})},
                     is_repeatable=True)
        try:
            with contextlib.closing(connect(self.endpoint)) as connection:
                carry_out(with_retries(call, self.retry_for), connection.send)
        except Error as error:
            log.error('the late result of job %d did not reach headwayd: %s', job.id, error)

    def _should_stop(self) -> bool:
        return self.is_stopping or (self.flag is not None and self.flag.is_set())

    # These four are called with the lock. The workers of a Celery channel override them, because they share their slots.

    def _count_free_slots(self) -> int:
        return self.concurrency - len(self.running) - len(self.singles)

    def _offer_slot(self) -> None:
        self.can_take.notify()

    def _reserve_slots(self) -> int:
        """Returns how many jobs the next take asks for."""
        return min(self._count_free_slots(), TAKE_MAX)

    def _end_take(self) -> None:
        """The reserved slots are in use, or free again."""

    def _is_settler_to_ack(self) -> bool:
        return self.is_taker_away or self.has_taker_ended or self._count_free_slots() <= 0

    def _guard(self, loop: Callable[[], None]) -> None:
        try:
            loop()
        except BaseException as error:
            self.fail(error)

    def _post(self, connection: Connection, action: str, body: bytes, wait: float = 0) -> Any:
        timeout = self.extend_timeout if connection is self.extender else TIMEOUT + wait
        return connection.send(Request('POST', f'{self.path}/{action}', body, timeout=timeout)).json()

    def _confirm(self, acks: Acks) -> None:
        with self.lock:
            self.unconfirmed.difference_update(receipt for receipt, _ in acks)

    def _pop_acks(self) -> Acks:
        acks: Acks = []
        size = 0
        while self.acks and size < BODY_MAX_BYTES and len(acks) < TAKE_MAX:
            acks.append(self.acks.popleft())
            size += 2 * len(acks[-1][0]) + len(acks[-1][1]) + 8
        return acks

    def _restore_acks(self, acks: Acks, error: Error) -> bool:
        """Keeps the acknowledgments of a failed request. Returns whether one of their results may be what was refused."""
        is_suspect = _may_refuse_value(error, acks)
        with self.lock:
            if is_suspect:
                self.singles.extend((receipt, {}, result) for receipt, result in acks)
            else:
                self.acks.extendleft(reversed(acks))
            self.can_settle.notify()
        return is_suspect

    def _give_up(self, error: Error) -> None:
        """Ends the worker after a refusal that repeating cannot change. Its leases cannot be kept either."""
        with self.lock:
            if error.code not in ('closed', 'session_not_found'):
                self.fail(error)
            elif not self.is_bus_closed:
                log.warning('bus "%s" was closed, together with its unfinished jobs', self.bus)
                self.is_bus_closed = True
                self.stop()
            self._cancel(list(self.running))

    def _cancel(self, receipts: list[str]) -> None:
        with self.lock:
            jobs = [job for job in map(self.running.get, receipts) if job is not None and not job._is_interrupted]
            for job in jobs:
                job._is_interrupted = True
                if not job.cancelled.is_set():
                    job.cancelled.set()
                    if job._on_cancel is not None:
                        job._on_cancel()
        if jobs:
            timer = threading.Timer(ABANDON_AFTER, self._abandon_overdue, [weakref.WeakSet(jobs)])
            timer.name, timer.daemon = 'headway-worker', True
            timer.start()

    def _abandon_overdue(self, jobs: weakref.WeakSet[Job]) -> None:
        for job in list(jobs):
            if self.running.get(job._receipt) is job:
                self.runner.abandon(job)

    # The taker

    def _end_taker(self, thread: threading.Thread) -> None:
        self.is_stopping = True
        with self.lock:
            self.can_take.notify()
        deadline = time.monotonic() + HANG_UP_WAIT + (0 if self.can_hang_up else self.poll_ms / 1000)
        while thread.is_alive():
            if not self.has_joined or (self.is_polling and time.monotonic() >= deadline):
                self.taker.shut_down(socket.SHUT_RDWR)
            elif self.is_polling and self.can_hang_up:
                self.taker.shut_down(socket.SHUT_WR)
            thread.join(TICK)
        with self.lock:
            self.has_taker_ended = True
            self.can_settle.notify()

    def _pause_taker(self, backoff: Backoff, error: Error, message: str) -> None:
        if backoff.delay == 0 and not self._should_stop():
            log.warning('%s', message)
        with self.lock:
            self.is_taker_away = True
            self.can_settle.notify()
            self.can_take.wait_for(self._should_stop, backoff.next(error))

    def _join(self) -> None:
        backoff, is_bus_awaited = Backoff(), False
        while not self._should_stop():
            try:
                return carry_out(_calls.join_group(self.bus, self.group, self.options, is_bus_awaited), self.taker.send)
            except Error as error:
                is_missing = error.code in ('session_not_found', 'no_such_group', 'closed')
                if not is_missing and not is_temporary(error):
                    raise
                is_bus_awaited |= error.code == 'session_not_found'
                self._pause_taker(backoff, error, f'waiting for group "{self.group}" of bus "{self.bus}": {error}')

    def _take_jobs(self) -> None:
        self._join()
        self.has_joined = True
        backoff, is_drained = Backoff(), False
        while True:
            with self.lock:
                self.is_taker_away = False
                self.can_take.wait_for(lambda: self._count_free_slots() > 0 or self._should_stop())
                if self._should_stop():
                    return
                acks = self._pop_acks()
                self.is_polling = self.is_taker_away = is_drained and not acks
                wanted = self._reserve_slots()
            wait_ms = self.poll_ms if self.is_polling else 0
            members: Json = {**self.identity, **self.take_options, 'max': wanted, 'waitMs': wait_ms}
            if plain := [receipt for receipt, result in acks if not result]:
                members['ack'] = plain
            try:
                answer = self._post(self.taker, 'take', _with_values(members, 'results', acks), wait_ms / 1000)
            except Error as error:
                self.is_polling = is_drained = False
                with self.lock:
                    self._end_take()
                if self._restore_acks(acks, error):
                    continue
                if not is_temporary(error):
                    return self._give_up(error)
                self._pause_taker(backoff, error, f'{error}; trying again')
            else:
                self.is_polling, backoff.delay, is_drained = False, 0, len(answer['jobs']) < wanted
                self._confirm(acks)
                self._accept(answer)

    def _accept(self, answer: Json) -> None:
        if answer.get('lost'):
            log.warning('group "%s" of bus "%s" has lost %s jobs', self.group, self.bus, answer['lost'])
        if answer.get('lostUnknown'):
            log.warning('headwayd cannot tell whether group "%s" of bus "%s" still has all its jobs: its state may have been restored '
                        'from a backup, or a bus in memory has gone through a crash', self.group, self.bus)
        jobs = [Job(to_event(job['event']), job['attempt'], job['receipt']) for job in answer['jobs']]
        with self.lock:
            self.is_taker_away = False
            self._end_take()
            if self._should_stop():
                self.singles.extend((job._receipt, {'release': True}, b'') for job in jobs)
                self.unconfirmed.update(job._receipt for job in jobs)
                return
            self.running.update((job._receipt, job) for job in jobs)
            if self.acks and self._is_settler_to_ack():
                self.can_settle.notify()
        if jobs:
            self.runner.start(jobs)
        elif self.until_empty and answer.get('empty'):
            self.stop()

    # The settler

    def _settle_jobs(self) -> None:
        backoff, deadline, retry_at = Backoff(), math.inf, 0.0
        failure = Error('headwayd did not answer in time', 'unavailable')
        while True:
            with self.lock:
                now = time.monotonic()
                self._release_held(math.inf if self.has_taker_ended else time.time())
                if self.has_taker_ended and not self.running:
                    deadline = min(deadline, now + self.retry_for)
                    if not self.acks and not self.singles:
                        self.has_settler_ended = True
                        return
                    if now >= deadline and backoff.delay > 0:
                        self.n_dropped += len(self.acks) + len(self.singles)
                        self.has_settler_ended = True
                        raise failure
                has_outcomes = bool(self.singles or (self.acks and self._is_settler_to_ack()))
                due = min(max(retry_at, now if has_outcomes else now + self.period), deadline)
                if now < due:
                    self.can_settle.wait(due - now)
                    continue
            try:
                self._send_acks()
                self._send_single()
                backoff.delay = 0
            except Error as error:
                failure = error
                if backoff.delay == 0:
                    log.warning('cannot report on jobs: %s; trying again', error)
                retry_at = time.monotonic() + min(backoff.next(error), error.retry_after or self.period)

    def _release_held(self, until: float) -> None:
        for receipt in [receipt for receipt, due in self.held.items() if due <= until]:
            del self.held[receipt]
            self.singles.append((receipt, {'release': True}, b''))

    def _send(self, action: str, members: Json, values: Acks) -> Any:
        """Raises an error only if the request is worth repeating, as it is or in another form."""
        body = _with_values({**members, 'receipts': [receipt for receipt, _ in values]}, 'progress' if action == 'extend' else 'results',
                            values)
        try:
            return self._post(self.extender if action == 'extend' else self.settler, action, body)
        except Error as error:
            if is_temporary(error) or _may_refuse_value(error, values) or _cannot_postpone(error, members):
                raise
            self._give_up(error)
            if action != 'extend' and not self.is_bus_closed:
                self.n_dropped += len(values)
            return None

    def _send_acks(self) -> None:
        with self.lock:
            acks = self._pop_acks() if self._is_settler_to_ack() else []
        if not acks:
            return
        try:
            self._send('ack', {}, acks)
            self._confirm(acks)
        except Error as error:
            if not self._restore_acks(acks, error):
                raise

    def _send_single(self) -> None:
        if not self.singles:
            return
        receipt, nack, result = self.singles[0]
        try:
            self._send('nack' if nack else 'ack', nack, [(receipt, result)])
        except Error as error:
            if is_temporary(error):
                raise
            if not _cannot_postpone(error, nack):
                log.error('the result of a job was refused: %s', error)
                self.singles[0] = (receipt, {'reason': f'the result cannot be stored: {error}', 'retry': False}, b'')
                return
            with self.lock:
                self.held[receipt] = time.time() + nack['delayMs'] / 1000
        with self.lock:
            self.singles.popleft()
            if receipt not in self.held:
                self.unconfirmed.discard(receipt)
            self._offer_slot()

    # The extender

    def _extend_leases(self) -> None:
        pause, has_failed = self.period, False
        while not self.is_settled.wait(pause):
            try:
                self._extend()
                pause, has_failed = self.period, False
            except Error as error:
                if not has_failed and not self.is_settled.is_set():
                    log.warning('cannot extend leases: %s; trying again', error)
                # A longer pause could let a lease run out after headwayd is back.
                pause, has_failed = error.retry_after or self.period, True

    def _extend(self) -> None:
        with self.lock:
            # The answer is not about a job that starts meanwhile, even one that has the receipt of a delivered outcome.
            jobs = dict(self.running)
            leases = [(receipt, job._progress or b'') for receipt, job in jobs.items()]
            leases += [(receipt, b'') for receipt in self.unconfirmed.difference(jobs)]
        for first in range(0, len(leases), EXTEND_MAX):
            progress = leases[first:first + EXTEND_MAX]
            try:
                answer = self._send('extend', self.identity, progress)
            except Error as error:
                if is_temporary(error):
                    raise
                log.warning('the progress of a job was refused: %s', error)
                answer = self._send('extend', self.identity, [(receipt, b'') for receipt, _ in progress])
            if answer is not None:
                with self.lock:
                    self.held.update((receipt, 0) for receipt in answer['expired'] + answer['cancelled'] if receipt in self.held)
                    for job in filter(None, map(jobs.get, answer['expired'])):
                        if job._receipt in self.running and not job._is_interrupted:
                            log.warning('job %d has timed out or lost its lease', job.id)
                self._cancel([receipt for receipt in answer['expired'] + answer['cancelled'] if receipt in jobs])
