# SPDX-License-Identifier: LGPL-2.1-or-later
"""Classifies the exception of a job's handler, and turns it into a nack.

The handler is the function that the program has passed to work(). A nack (negative acknowledgment)
is the request with which a worker fails or postpones a job.
"""
from __future__ import annotations

import asyncio
import concurrent.futures
import os
import signal
import subprocess
import traceback

from ._types import Json, PermanentFailure, Postpone, Retry

# The most characters of the reason or the stack in a nack. headwayd shortens both further, and like
# _shorten() it keeps their start and their end.
REASON_MAX = 8192
CAUSES_MAX = 16
# The most characters of one frame or message in a traceback, so that a long message leaves room for
# the frames.
STACK_PART_MAX = 400
STDERR_MAX = 2048  # characters

# The exit statuses of a program that SIGINT or SIGTERM has ended: -N from subprocess, 128 + N from
# a shell, and 255 from ffmpeg and ssh, which catch these signals.
_STOP_STATUSES = {
    255,
    *(status for number in (signal.SIGINT, signal.SIGTERM) for status in (-number, 128 + number)),
}


def is_deliberate(error: BaseException) -> bool:
    """Returns whether the handler has raised `error` to choose what happens to its job."""
    return isinstance(error, (PermanentFailure, Postpone, Retry))


def _with_causes(error: BaseException) -> list[BaseException]:
    """Returns `error`, its causes and the members of exception groups, as a traceback shows them.

    For a deliberate exception, such as Retry, only a cause that was named with `from` is followed.
    """
    found, pending = list[BaseException](), [error]
    while pending and len(found) < CAUSES_MAX:
        error = pending.pop()
        if any(error is other for other in found):
            continue
        found.append(error)
        cause = (
            error.__cause__
            if error.__suppress_context__ or is_deliberate(error)
            else error.__context__
        )
        # The class is recognized by its name, because Python 3.10 has it only as a backport.
        members = (
            getattr(error, "exceptions", ())
            if any(kind.__name__ == "BaseExceptionGroup" for kind in type(error).__mro__)
            else ()
        )
        pending += [other for other in (cause, *reversed(members)) if other is not None]
    return found


def tells_of_stop_signal(error: BaseException) -> bool:
    """Returns whether `error` suggests that a stop signal has ended a child process of the handler.

    The same signal may be on its way to the worker, in which case the job should not lose an
    attempt. A process pool reports a killed child as BrokenExecutor, without naming the signal.
    """
    return any(
        cause.returncode in _STOP_STATUSES
        if isinstance(cause, subprocess.CalledProcessError)
        else isinstance(cause, concurrent.futures.BrokenExecutor)
        for cause in _with_causes(error)
    )


def is_interruption(error: BaseException) -> bool:
    """Returns whether the handler was cancelled, or a stop signal has ended one of its children.

    A cancellation among the causes of `error` does not count, because every timeout of asyncio is
    caused by a cancellation.
    """
    return isinstance(
        error, (asyncio.CancelledError, concurrent.futures.CancelledError)
    ) or tells_of_stop_signal(error)


def _describe(error: BaseException) -> str:
    text = "".join(traceback.format_exception_only(type(error), error)).strip()
    if isinstance(error, subprocess.CalledProcessError) and isinstance(error.stderr, (str, bytes)):
        end = error.stderr[-STDERR_MAX:]
        text = f'{text}\n{end if isinstance(end, str) else end.decode(errors="replace")}'.rstrip()
    # For a deliberate exception, the reason is the message alone, without the name of the class.
    return text.partition(": ")[2] or text if is_deliberate(error) else text


def _shorten(text: str, length: int) -> str:
    """Cuts the middle out of a long `text`, and replaces the NUL characters and lone surrogates
    that headwayd does not accept.
    """
    if len(text) > length:
        text = f"{text[:length // 2]}…{text[-length // 2:]}"
    return text.replace("\0", " ").encode(errors="replace").decode()


def _format_stack(error: BaseException) -> str:
    """Returns the traceback of `error` without the frames of this package above the handler."""
    frames = error.__traceback__
    while frames is not None and frames.tb_frame.f_code.co_filename.startswith(
        os.path.dirname(__file__) + os.sep
    ):
        frames = frames.tb_next
    parts = traceback.format_exception(type(error), error, frames) if frames is not None else []
    return "".join(_shorten(part, STACK_PART_MAX) for part in parts).rstrip()


def to_nack(error: BaseException) -> Json:
    """Returns the members of the nack. With `release`, headwayd does not count the attempt."""
    text = (
        error.reason
        if isinstance(error, Postpone)
        else "; caused by ".join(map(_describe, _with_causes(error)))
    )
    members: Json = {"reason": _shorten(text, REASON_MAX)}
    if not isinstance(error, Postpone) and (stack := _format_stack(error)):
        members["stack"] = _shorten(stack, REASON_MAX)
    if isinstance(error, PermanentFailure):
        members["retry"] = False
    elif isinstance(error, Postpone):
        members.update(release=True, delayMs=error.delay_ms)
    elif isinstance(error, Retry) and error.delay_ms is not None:
        members["delayMs"] = error.delay_ms
    return members
