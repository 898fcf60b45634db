# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs a function at the normal end of a process, including a child of multiprocessing."""
from __future__ import annotations

import atexit
import sys
import threading
import time
from typing import Callable

EXIT_SECONDS = 2


def _other_threads() -> list[threading.Thread]:
    """Those that keep the process alive."""
    own = threading.current_thread(), threading.main_thread()
    return [t for t in threading.enumerate() if t.is_alive() and not t.daemon and t not in own]


def find_patience() -> float:
    """Returns the seconds of an exit if the process has to spend them in advance, or else 0.

    A daemonic child of multiprocessing, such as a worker of a pool, is ended with SIGTERM. A handler
    for that signal would keep its parent from terminating a child that is stuck in C.
    """
    module = sys.modules.get("multiprocessing")
    if module is None or module.parent_process() is None:
        return 0
    return EXIT_SECONDS if module.current_process().daemon else 0


class ExitHook:
    """`finish` gets the time, by time.monotonic(), at which it has to return."""

    def __init__(self, finish: Callable[[float], None]) -> None:
        self.finish = finish
        self.deadline = 0.0
        self.thread_id: int | None = None  # of the thread that has run the hook
        self.covers_children = False
        atexit.register(self._run)

    def _run(self) -> None:
        if self.thread_id is None:
            self.thread_id, self.deadline = threading.get_ident(), time.monotonic() + EXIT_SECONDS
        self.finish(self.deadline)

    def repeat_if_past(self) -> None:
        """For the exit handlers of the program that run after this one."""
        if self.thread_id is not None and self.thread_id == threading.get_ident():
            self._run()

    def cover_children(self) -> None:
        """A child of multiprocessing ends with os._exit(), and runs only its own finalizers."""
        if not self.covers_children and "multiprocessing.util" in sys.modules:
            from multiprocessing.util import register_after_fork

            self.covers_children = True
            register_after_fork(self, ExitHook.add_finalizer)
            self.add_finalizer()

    def add_finalizer(self) -> None:
        from multiprocessing.util import Finalize

        Finalize(None, self._end_child, exitpriority=0)

    def _end_child(self) -> None:
        """Finalizers run before the process waits for its threads, which may still publish."""
        if sys.modules["multiprocessing"].parent_process() is None:
            return
        if _other_threads():
            threading.Thread(target=self._run_last, name="headway-exit").start()
        else:
            self._run()

    def _run_last(self) -> None:
        while threads := _other_threads():
            threads[0].join()
        self._run()
