# SPDX-License-Identifier: LGPL-2.1-or-later
"""Finds the calls of asyncio.to_thread() that go on after their task was cancelled.

Python has no interface for this, so it reads the stacks of the executor's threads. If they look different, it finds nothing.
"""
from __future__ import annotations

import asyncio
import concurrent.futures
import contextvars
import sys
import traceback
from typing import Any


def find_calls(variable: contextvars.ContextVar[Any]) -> dict[int, concurrent.futures.Future[Any]]:
    """Returns the running calls in whose context `variable` has its current value, by the id of their thread."""
    calls = {}
    for ident, top in sys._current_frames().items():
        for frame, _ in traceback.walk_stack(top):
            if frame.f_code.co_name == 'run' and frame.f_globals.get('__name__') == 'concurrent.futures.thread':
                item = frame.f_locals.get('self')
                context = getattr(getattr(getattr(item, 'fn', None), 'func', None), '__self__', None)
                future = getattr(item, 'future', None)
                if isinstance(context, contextvars.Context) and context.get(variable) is variable.get() and future is not None:
                    calls[ident] = future
    return calls


def count_threads(loop: asyncio.AbstractEventLoop) -> int | None:
    """Returns how many calls of asyncio.to_thread() can run at a time, if that is known."""
    return getattr(getattr(loop, '_default_executor', None), '_max_workers', None)
