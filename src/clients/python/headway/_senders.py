# SPDX-License-Identifier: LGPL-2.1-or-later
"""The two ways to empty an Outbox: in a thread, and in a task of an event loop.

Either runs only while there is work, so a publisher that nobody closes can be collected.
"""
from __future__ import annotations

import asyncio
import contextvars
import os
import threading
import time
import weakref
from typing import Awaitable, Callable

from ._outbox import Outbox
from ._protocol import Answer, Request

LINGER = 1  # seconds for which an idle thread waits for further events

_senders: weakref.WeakSet[ThreadSender | TaskSender] = weakref.WeakSet()


def _register(sender: ThreadSender | TaskSender) -> None:
    _senders.add(sender)
    weakref.finalize(sender, sender.outbox.warn_of_losses)  # which also runs at exit


def _leave_events_to_parent() -> None:
    for sender in _senders:
        sender.outbox.clear()
        sender.reset()


os.register_at_fork(after_in_child=_leave_events_to_parent)


class ThreadSender:
    """Callers hold `lock` while they use the outbox or wait."""

    def __init__(self, outbox: Outbox, send: Callable[[Request], Answer]) -> None:
        self.outbox, self.send = outbox, send
        self.reset()
        _register(self)

    def reset(self) -> None:
        self.lock = threading.RLock()
        self.news, self.progress = threading.Condition(self.lock), threading.Condition(self.lock)
        self.thread: threading.Thread | None = None

    def wait_for(self, condition: Callable[[], bool]) -> None:
        if self.thread is None and not self.outbox.is_idle():
            thread = threading.Thread(target=self._run, name="headway-publisher", daemon=True)
            thread.start()
            self.thread = thread
        elif self.outbox.has_news or self.outbox.is_closed:
            self.news.notify()
            self.outbox.has_news = False
        self.progress.wait_for(condition)

    def _await_request(self) -> Request | None:
        outbox, idle_until = self.outbox, time.monotonic() + LINGER
        with self.lock:
            # A thread whose start was interrupted by Ctrl-C is not the registered one.
            while self.thread is threading.current_thread():
                request, now = outbox.next_request(), time.monotonic()
                self.progress.notify_all()
                if request is not None:
                    return request
                if outbox.is_idle() and (outbox.is_closed or now >= idle_until):
                    self.thread = None
                else:
                    self.news.wait(min(outbox.find_pause(), LINGER))
        return None

    def _run(self) -> None:
        while request := self._await_request():
            try:
                answer = self.send(request)
                with self.lock:
                    self.outbox.accept(answer)
            except Exception as error:
                with self.lock:
                    pause = self.outbox.reject(error)
                time.sleep(pause)


class TaskSender:
    """If its task is cancelled, as at the end of asyncio.run(), the next caller starts another."""

    def __init__(self, outbox: Outbox, send: Callable[[Request], Awaitable[Answer]]) -> None:
        self.outbox, self.send = outbox, send
        self.reset()
        _register(self)

    def reset(self) -> None:
        self.loop: asyncio.AbstractEventLoop | None = None
        self.progress = asyncio.Event()
        self.task: asyncio.Task[None] | None = None
        self.timer: asyncio.TimerHandle | None = None

    def enter_loop(self) -> None:
        """Callers do this before they use the outbox."""
        if (loop := asyncio.get_running_loop()) is self.loop:
            return
        if self.loop is not None and not self.loop.is_closed():
            raise RuntimeError("the publisher belongs to another event loop; make one for each")
        self.reset()
        self.loop = loop

    def _start(self) -> None:
        if self.timer is not None:
            self.timer.cancel()
            self.timer = None
        # The task serves all callers, so it must not count as a part of the job of one of them.
        self.task = contextvars.Context().run(lambda: asyncio.create_task(self._run()))
        self.task.add_done_callback(self._note_end)

    def _note_end(self, task: asyncio.Task[None]) -> None:
        if task is self.task:
            self.task = None
            self._tell_progress()

    def _tell_progress(self) -> None:
        self.progress.set()
        self.progress.clear()

    async def wait_for(self, condition: Callable[[], bool]) -> None:
        while True:
            is_needed = self.outbox.has_news or self.timer is None
            if self.task is None and is_needed and not self.outbox.is_idle():
                self._start()
            if condition():
                return
            await self.progress.wait()

    async def _run(self) -> None:
        while request := self.outbox.next_request():
            self._tell_progress()
            try:
                self.outbox.accept(await self.send(request))
            except Exception as error:
                await asyncio.sleep(self.outbox.reject(error))
        self.task, self.outbox.has_news = None, False
        self._tell_progress()
        if not self.outbox.is_idle():
            delay = self.outbox.find_pause()
            self.timer = asyncio.get_running_loop().call_later(delay, self._start)
