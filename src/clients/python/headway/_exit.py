# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs a function at the normal end of a process, including a child of multiprocessing."""
from __future__ import annotations

import atexit
import os
import sys
import threading
import time
from typing import Callable

from ._reports import DEPTH_MAX, at_depth
from ._threads import end_starts

EXIT_SECONDS = 2


def find_patience() -> float:
    """Returns the seconds of an exit if the process has to spend them in advance, or else 0.

    A daemonic child of multiprocessing, such as a worker of a pool, is ended with SIGTERM. A handler
    for that signal would keep its parent from terminating a child that is stuck in C.
    """
    module = sys.modules.get("multiprocessing")
    if module is None or module.parent_process() is None:
        return 0
    return EXIT_SECONDS if module.current_process().daemon else 0


class _AfterHandlers:
    """An argument for atexit, which releases it when the last exit handler has returned."""

    def __init__(self, function: Callable[[], None]) -> None:
        self.function = function

    def __del__(self) -> None:
        self.function()


class ExitHook:
    """`finish` gets the time, by time.monotonic(), at which it has to return."""

    def __init__(self, finish: Callable[[float], None]) -> None:
        self.finish = finish
        self.has_begun = self.covers_children = False
        self.pid = os.getpid()
        self.deadline = 0.0  # of the repetitions; after Ctrl-C, they do not wait
        self.thread_id: int | None = None  # of the thread that has run the hook
        atexit.register(self._run)
        atexit.register(lambda _argument: None, _AfterHandlers(self._end))
        os.register_at_fork(after_in_child=self._cover_children)
        self._cover_children()

    def _run(self) -> None:
        try:
            if not self.has_begun:
                self.has_begun, deadline = True, time.monotonic() + EXIT_SECONDS
                self.finish(deadline)
                self.deadline = max(deadline, time.monotonic() + EXIT_SECONDS / 4)
        finally:
            self.thread_id = threading.get_ident()
            self.repeat_if_past()

    def repeat_if_past(self) -> None:
        """For what the warnings of the exit have published, and for later exit handlers.

        The caller may be a log handler, so the warnings go to standard error.
        """
        if self.thread_id is not None and self.thread_id == threading.get_ident():
            with at_depth(DEPTH_MAX):
                self.finish(self.deadline)

    def _end(self) -> None:
        """Covers other threads during later exit handlers, and an import in an exit handler."""
        # A child of multiprocessing may discard the handlers of its parent without running them.
        if self.has_begun or os.getpid() == self.pid:
            try:
                self._run()
            finally:
                end_starts()

    def _cover_children(self) -> None:
        """A child of multiprocessing ends with os._exit(), and runs only its own finalizers."""
        if not self.covers_children and "multiprocessing.util" in sys.modules:
            from multiprocessing.util import register_after_fork

            self.covers_children = True
            register_after_fork(self, ExitHook.add_finalizer)
            self.add_finalizer()

    def add_finalizer(self) -> None:
        from multiprocessing.util import Finalize

        Finalize(None, self._end_child, exitpriority=-sys.maxsize)

    def _end_child(self) -> None:
        """Runs the hook after the wait for the threads, which may still publish.

        Before Python 3.13, a child runs its finalizers, then prints its traceback, and then calls
        threading._shutdown() to wait. Waiting here would hold the traceback back.
        """
        shutdown = threading._shutdown  # type: ignore[attr-defined]

        def end() -> None:
            try:
                shutdown()
            finally:
                self._run()

        if sys.modules["multiprocessing"].parent_process() is None:
            return
        if sys.version_info < (3, 13):
            threading._shutdown = end  # type: ignore[attr-defined]
        else:
            end()
