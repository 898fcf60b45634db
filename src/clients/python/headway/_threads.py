# SPDX-License-Identifier: LGPL-2.1-or-later
"""Starts the threads that may be needed during the exit of the process.

Python before 3.11.6 crashes if a thread begins to run after the interpreter has ended, so the exit
waits for those that are starting.
"""
from __future__ import annotations

import _thread
import contextvars
import os
import threading
import time
from typing import Callable

# The longest time for which the exit waits for starting threads. It needs a limit, because Ctrl-C
# can leave a ticket in `_starting` whose thread never starts.
START_SECONDS = 2

_starting: set[object] = set()  # the tickets of threads that have not begun to run
_has_ended = False

os.register_at_fork(after_in_child=_starting.clear)


def start_thread(function: Callable[..., object], *arguments: object) -> threading.Thread | None:
    """Runs `function` in a daemon thread, with a copy of the current context variables.

    Returns None if no thread can start, as during an exit of Python 3.12.
    """
    run = contextvars.copy_context().run
    thread = threading.Thread(None, run, "headway-report", (function, *arguments), daemon=True)
    _starting.add(thread)
    try:
        if _has_ended:
            return None
        thread.start()
    except RuntimeError:
        return None
    finally:
        _starting.discard(thread)
    return thread


def start_bare_thread(function: Callable[[object], object]) -> object:
    """Starts a thread without taking a lock or letting another greenlet run.

    Returns a ticket, which is a unique object that identifies the thread and is also passed to
    `function`.
    """

    def run() -> None:
        _starting.discard(ticket)
        function(ticket)

    _starting.add(ticket := object())
    try:
        _thread.start_new_thread(run, ())
    except RuntimeError:
        _starting.discard(ticket)
        raise
    return ticket


def end_starts() -> None:
    """Makes start_thread() refuse from now on, and waits for the threads that are starting."""
    global _has_ended
    _has_ended = True
    deadline = time.monotonic() + START_SECONDS
    while _starting and time.monotonic() < deadline:
        time.sleep(0.001)
