# SPDX-License-Identifier: LGPL-2.1-or-later
"""The two ways to run handlers: in threads, and as tasks of an event loop.

Each job gets a copy of the context variables of the caller of work(). The exception of a handler is
never kept beyond the `except` clause that reports it. Its traceback holds all local variables of
the handler, and in a reference cycle they would stay until the garbage collector runs.
"""
from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import inspect
import queue
import sys
import threading
import time
import traceback
import types
from typing import Any, Awaitable, Callable, Generator

from ._executor import Leftovers, attempt_token, tracking
from ._failures import is_deliberate, tells_of_stop_signal
from ._signals import signals
from ._types import Job, job_cancellation, log
from ._worker import ABANDON_AFTER, Runner, Worker

# When a stop signal has ended a child process of the handler, the worker waits this many seconds
# for the same signal before it counts the attempt as failed.
SIGNAL_GRACE = 0.25

_NOT_BLOCKING = "the handler must be an ordinary function; for an async one, use AsyncClient"
_NOT_ASYNC = "the handler must be an async function; for an ordinary one, use Client"


def _check_handler(handler: object, message: str) -> None:
    if not callable(handler):
        raise TypeError(message)
    if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise TypeError(
            "the handler must not be a generator; return its result, and report steps with job.progress()"
        )


def _format_thread(ident: int | None) -> str:
    frame = sys._current_frames().get(ident or 0)
    return "" if frame is None else "".join(traceback.format_stack(frame))


def _format_coroutine(coroutine: Any) -> str:
    """Formats the whole chain of awaits, because Task.print_stack() shows only the outermost."""
    frames = []
    while frame := getattr(coroutine, "cr_frame", None) or getattr(coroutine, "gi_frame", None):
        frames.append((frame, frame.f_lineno))
        coroutine = getattr(coroutine, "cr_await", None) or getattr(coroutine, "gi_yieldfrom", None)
    return "".join(traceback.StackSummary.extract(iter(frames)).format())


def _log_abandonment(job: Job, stack: str) -> None:
    log.error(
        "%s: the handler of job %d is abandoned, because it goes on %d s after the job was cancelled, timed out or lost its lease; "
        "it is at:\n%s",
        job._label,
        job.id,
        ABANDON_AFTER,
        stack.rstrip(),
    )


def _cancel(job: Job, task: asyncio.Task[None]) -> None:
    """Tells a handler to stop. It gets a CancelledError, even if it never looks at `cancelled`."""
    job.cancelled.set()
    job.cancelled.is_seen = True
    task.cancel()


class Threads:
    """Runs the jobs of a worker in `concurrency` threads, and replaces a thread whose handler is
    abandoned.
    """

    def __init__(
        self, handler: Callable[[Job], object], make_worker: Callable[[Runner], Worker]
    ) -> None:
        _check_handler(None if inspect.iscoroutinefunction(handler) else handler, _NOT_BLOCKING)
        self.handler = handler
        self.context = contextvars.copy_context()
        self.ready: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
        self.threads: dict[Job, int] = {}
        self.worker = make_worker(self)

    def start(self, jobs: list[Job]) -> None:
        for job in jobs:
            self.ready.put(job)

    def abandon(self, job: Job) -> None:
        stack = _format_thread(self.threads.get(job))
        with self.worker.lock:  # so that the new thread is there before the worker ends
            if self.worker.abandon(job):
                _log_abandonment(job, stack)
                self._add_thread()

    def _add_thread(self) -> None:
        # The end of the program does not wait for a daemon thread.
        threading.Thread(target=self._serve, name="headway-handler", daemon=True).start()

    def _serve(self) -> None:
        while self._attempt(self.ready.get()):
            pass

    def _attempt(self, job: Job | None) -> bool:
        """Runs the handler for `job`, and returns whether the thread is still needed."""
        if job is None:
            return False
        self.threads[job] = threading.get_ident()
        try:
            context = self.context.copy()
            context.run(job_cancellation.set, job.cancelled)
            result = context.run(self.handler, job)
            if inspect.iscoroutine(result):
                result.close()
                raise self.worker.refuse_handler(_NOT_BLOCKING)
        except BaseException as error:
            if not isinstance(error, Exception):
                self.worker.fail(error)
            elif not is_deliberate(error):
                self.worker.await_signals(SIGNAL_GRACE if tells_of_stop_signal(error) else 0)
            return self.worker.finish(job, error=error)
        else:
            return self.worker.finish(job, result)
        finally:
            del self.threads[job]

    def run(self) -> None:
        try:
            for _ in range(self.worker.concurrency):
                self._add_thread()
            with signals.stopping(self.worker):
                try:
                    self.worker.run()
                finally:
                    if self.worker.has_signal:
                        time.sleep(signals.window_left())
        finally:
            for _ in range(self.worker.concurrency):
                self.ready.put(None)


class Tasks:
    """Runs the jobs of a worker as tasks of the current event loop."""

    def __init__(
        self, handler: Callable[[Job], Awaitable[object]], make_worker: Callable[[Runner], Worker]
    ) -> None:
        _check_handler(handler, "the handler must be an async function")
        self.handler = handler
        self.loop = asyncio.get_running_loop()
        self.thread = threading.get_ident()
        self.context = contextvars.copy_context()
        self.tasks: dict[Job, asyncio.Task[None]] = {}
        # What the handler has returned to await, for each job whose task has started.
        self.awaited: dict[Job, Awaitable[object] | None] = {}
        self.leftovers: dict[Job, Leftovers] = {}
        self.has_returned = asyncio.Event()
        self.is_aborted = False
        self.is_over = False
        self.worker = make_worker(self)

    def start(self, jobs: list[Job]) -> None:
        self.loop.call_soon_threadsafe(self._start, jobs, context=self.context)

    def _start(self, jobs: list[Job]) -> None:
        for job in jobs:
            self.tasks[job] = task = self.loop.create_task(self._attempt(job))
            task.add_done_callback(functools.partial(self._forget, job))
            job._on_cancel = functools.partial(self.loop.call_soon_threadsafe, _cancel, job, task)
            if self.is_aborted or job.cancelled.is_set():
                _cancel(job, task)

    def abandon(self, job: Job) -> None:
        """Passes the abandonment on to the event loop.

        A handler that blocks the loop therefore keeps its slot, which no other job could use
        anyway.
        """
        awaited = self.awaited.get(job)
        if getattr(awaited, "cr_running", False):
            log.error(
                "%s: the handler of job %d blocks the event loop, so no other job can run; it is at:\n%s",
                job._label,
                job.id,
                _format_thread(self.thread).rstrip(),
            )
        with contextlib.suppress(RuntimeError):  # the loop is closed
            self.loop.call_soon_threadsafe(self._abandon, job)

    def _abandon(self, job: Job) -> None:
        leftovers = self.leftovers.get(job)
        threads = leftovers.list_threads() if leftovers else []
        stack = "".join(map(_format_thread, threads)) or _format_coroutine(self.awaited.get(job))
        if self.worker.abandon(job):
            _log_abandonment(job, stack)
            if leftovers:
                leftovers.abandon()
                self._check_executor(leftovers)

    def _check_executor(self, leftovers: Leftovers) -> None:
        if self.worker.error is None and leftovers.is_executor_used_up():
            self.worker.fail_as_stuck()

    async def _await_threads(self, job: Job) -> None:
        """Waits for the calls of asyncio.to_thread() that an interrupted handler has left behind.

        A cancellation does not end such a call, so it counts as a part of its handler.
        """
        self.leftovers[job] = leftovers = Leftovers(self.tracker)
        if job in self.worker.abandoned:
            leftovers.abandon()
        try:
            with contextlib.suppress(asyncio.CancelledError):
                while not self.is_aborted and leftovers.list_threads():
                    self._check_executor(leftovers)
                    await leftovers.wait_a_tick()
        finally:
            self.leftovers.pop(job).close()

    async def await_stop(self) -> None:
        """Waits for the end of run() if a signal or a cancellation is stopping the worker.

        It returns at once if the caller is a handler, which would wait for itself.
        """
        if self.loop is asyncio.get_running_loop() and attempt_token.get(None) is None:
            await asyncio.sleep(0)  # for a cancellation of run() to arrive
            if self.worker.has_signal or self.is_aborted:
                await self.has_returned.wait()

    @types.coroutine
    def _await(self, job: Job, awaited: Awaitable[object]) -> Generator[Any, Any, object]:
        """Like `await`, but keeps a cancellation from the handler once the worker has ended.

        asyncio.run() cancels the remaining tasks and waits for them. An abandoned handler that
        ignores cancellations would block it, so that handler is left behind.
        """
        steps = awaited if inspect.isgenerator(awaited) else awaited.__await__()
        resume = functools.partial(steps.send, None)
        try:
            while True:
                future = resume()
                try:
                    resume = functools.partial(steps.send, (yield future))
                except BaseException as error:
                    if isinstance(error, GeneratorExit) or (
                        self.is_over and isinstance(error, asyncio.CancelledError)
                    ):
                        raise
                    resume = functools.partial(steps.throw, error)
        except StopIteration as end:
            return end.value
        finally:
            # The future may hold an exception whose traceback holds this frame, which is a cycle.
            future = None
            del resume

    async def _attempt(self, job: Job) -> None:
        self.awaited[job] = None
        attempt_token.set(object())
        try:
            if self.worker.refusal:
                raise self.worker.refusal
            awaited = self.handler(job)
            if not inspect.isawaitable(awaited):
                raise self.worker.refuse_handler(_NOT_ASYNC)
            self.awaited[job] = awaited
            result = await self._await(job, awaited)
        except GeneratorExit:
            raise
        except BaseException as error:
            if not isinstance(error, (Exception, asyncio.CancelledError)):
                self.worker.fail(error)
            elif job._is_interrupted:
                await self._await_threads(job)
            elif isinstance(error, asyncio.CancelledError):
                # asyncio.run() cancels the remaining tasks in any order, and the worker stops only
                # when the task of run() is cancelled. Yield once, so that the worker learns of the
                # stop before it judges this job.
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.sleep(0)
            elif (
                not is_deliberate(error)
                and tells_of_stop_signal(error)
                and not self.worker.is_stop_requested()
            ):
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.sleep(SIGNAL_GRACE)
            self.worker.finish(job, error=error)
        else:
            self.worker.finish(job, result)

    def _forget(self, job: Job, _task: asyncio.Task[None]) -> None:
        job._on_cancel = None
        del self.tasks[job]
        if job in self.awaited:
            del self.awaited[job]
        else:  # a task that is cancelled before its first step runs none of its code
            self.worker.finish(job, error=asyncio.CancelledError())

    async def run(self) -> None:
        outcome: concurrent.futures.Future[BaseException | None] = concurrent.futures.Future()

        def run_worker() -> None:
            error = None
            try:
                self.worker.run()
            except BaseException as failure:
                error = failure
            if self.worker.has_signal:
                time.sleep(signals.window_left())
            outcome.set_result(error)

        ended = asyncio.wrap_future(outcome)
        with signals.stopping(self.worker), tracking(self.loop) as self.tracker:
            threading.Thread(target=run_worker, name="headway-worker", daemon=True).start()
            try:
                error = await asyncio.shield(ended)
            except asyncio.CancelledError:
                self.is_aborted = True
                self.worker.request_stop()
                for job, task in self.tasks.items():
                    _cancel(job, task)
                await asyncio.shield(ended)
                raise
            finally:
                self.is_over = ended.done()
                self.has_returned.set()
                if self.leftovers:
                    cause = f" ({self.worker.error})" if self.worker.error else ""
                    log.error(
                        "the worker has ended%s, but the process cannot exit while its calls of asyncio.to_thread() hang; "
                        "give the blocking calls a timeout, or call os._exit() after work()",
                        cause,
                    )
        if error is not None:
            raise error
