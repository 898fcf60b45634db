# SPDX-License-Identifier: LGPL-2.1-or-later
"""publisher-driver.py ORDERS OVERRIDES: publishes with libheadway and the Python package.

Each order gets a process, which is forked before it has a client, because imports cost the most.
"""
import asyncio
import contextlib
import ctypes
import functools
import gc
import importlib
import itertools
import json
import logging
import multiprocessing
import os
import select
import signal
import sys

import gi.overrides
import headway

gi.overrides.__path__.insert(0, sys.argv[2])
gi.require_version("Headway", "1")
from gi.repository import GLib, Headway  # noqa: E402 (the version has to be chosen first)

ERRORS = (headway.Error, GLib.Error)
REPORT = "report"  # the data of an event for a message of the client


def report(*item):
    os.write(1, f"{json.dumps(item)}\n".encode())


def read_line():
    """Has no buffer that a child could inherit, and lets other greenlets run."""
    select.select([0], [], [])
    with open(0, "rb", buffering=0, closefd=False) as file:
        return file.readline().decode().strip()


def is_in_doubt(error):
    if isinstance(error, headway.Error):
        return error.in_doubt
    reasons = ("reason=cluster_away", "reason=io_error")
    return error.code == Headway.Error.IN_DOUBT or error.message.endswith(reasons)


@contextlib.contextmanager
def reporting_event(line, confirms):
    if line == REPORT:
        with contextlib.suppress(*ERRORS):
            yield
        return
    number = int(line.removeprefix("event-"))
    try:
        yield
    except (KeyboardInterrupt, asyncio.CancelledError):
        report("failed", number)
        raise
    except ERRORS as error:
        os.write(1, f"{error}\n".encode())
        report("doubt" if is_in_doubt(error) else "refused", number)
    else:
        if confirms:
            report("confirmed", number)


@contextlib.contextmanager
def reporting_flush(is_last):
    try:
        yield
    except ERRORS:
        report("failed", 0)
    else:
        if is_last:
            report("flushed")


def to_line(message):
    """Of a log record. A message of the client is printed as well, as by a second handler."""
    if message.startswith("event-"):
        return message
    os.write(1, f"{message}\n".encode())
    report("report")
    return REPORT


class Handler(logging.Handler):
    def __init__(self, publish):
        super().__init__()
        self.publish = publish

    def emit(self, record):
        self.publish(to_line(record.getMessage()))


class Blocking:
    encode = staticmethod(str)

    def __init__(self, method, address, bus, topic, retry_ms):
        self.method, self.bus, self.topic = method, bus, topic
        self.connect(address, retry_ms)

    def connect(self, address, retry_ms):
        self.client = headway.Client(address, retry_for=retry_ms / 1000)
        self.publisher = self.client.publisher(self.bus)

    def publish(self, line):
        return self.client.publish(self.bus, self.topic, self.encode(line))

    def publish_many(self, line):
        return self.client.publish_many(self.bus, [(self.topic, line)])

    def send(self, line):
        return self.publisher.send(self.topic, self.encode(line))

    def pipe(self, line):
        return self.publisher.pipe(self.topic, [line])

    def hand_over(self, line):
        with reporting_event(line, confirms=self.method in ("publish", "publish_many", "pipe")):
            getattr(self, self.method)(line)

    def install_log_handler(self):
        """Returns the function that logs a line."""
        headway._outbox.BUFFER_EVENTS = 1  # so that the handler has to wait for room
        logging.getLogger().addHandler(Handler(self.hand_over))
        return logging.warning

    def await_input(self):
        """Reading it is enough, unless there is a main loop to run."""

    def feed(self, lines, flushes=False, is_last=True, logs=False):
        hand_over = self.install_log_handler() if logs else self.hand_over
        for line in lines:
            hand_over(line)
            self.await_input()
        if flushes:
            with reporting_flush(is_last):
                self.publisher.flush()


class Asyncio(Blocking):
    def connect(self, address, retry_ms):
        self.client = headway.AsyncClient(address, retry_for=retry_ms / 1000)
        self.publisher = self.client.publisher(self.bus)

    async def hand_over(self, line):
        with reporting_event(line, confirms=self.method != "send"):
            await getattr(self, self.method)(line)

    def install_log_handler(self):
        loop, futures = asyncio.get_running_loop(), {}

        def publish(line):
            if not loop.is_closed():
                futures[line] = asyncio.run_coroutine_threadsafe(self.hand_over(line), loop)

        async def log(line):
            logging.warning(line)
            await asyncio.wrap_future(futures[line])

        logging.getLogger().addHandler(Handler(publish))
        return log

    def feed(self, lines, flushes=False, is_last=True, logs=False):
        async def run():
            hand_over = self.install_log_handler() if logs else self.hand_over
            while line := await asyncio.to_thread(next, lines, None):
                await hand_over(line)
            if flushes:
                with reporting_flush(is_last):
                    await self.publisher.flush()

        asyncio.run(run())


class Library(Blocking):
    encode = staticmethod(json.dumps)

    def connect(self, address, retry_ms):
        token = os.environ.get("HEADWAY_TOKEN") if address.startswith("http") else None
        self.client = Headway.Client(uri=address, token=token, retry_ms=retry_ms)
        self.publisher = Headway.Publisher(client=self.client, bus=self.bus)
        principal = None if token else os.environ.get("LEDGER_PRINCIPAL")
        self.named = {"principal": principal} if principal else {}

    def publish(self, line):
        return self.client.publish(self.bus, self.topic, self.encode(line), **self.named)

    def publish_async(self, line):
        def on_done(client, result):
            with reporting_event(line, confirms=True):
                client.publish_events_finish(result)

        data = self.encode(line)
        self.client.publish_async(self.bus, self.topic, data, None, on_done, **self.named)

    def publish_unheard(self, line):
        self.client.publish_async(self.bus, self.topic, self.encode(line), **self.named)

    def send_async(self, line):
        def on_done(publisher, result):
            with reporting_event(line, confirms=False):
                publisher.send_event_finish(result)

        self.publisher.send_async(self.topic, self.encode(line), None, on_done)

    def install_log_handler(self):
        """The bindings have no g_log(), in which a second message would be fatal."""
        levels = GLib.LogLevelFlags.LEVEL_MESSAGE | GLib.LogLevelFlags.LEVEL_WARNING
        for domain in "Program", "Headway":
            GLib.log_set_handler(domain, levels, lambda *call: self.hand_over(to_line(call[2])))
        g_log = functools.partial(ctypes.CDLL("libglib-2.0.so.0").g_log, b"Program")
        return lambda line: g_log(int(GLib.LogLevelFlags.LEVEL_MESSAGE), b"%s", line.encode())

    def await_input(self):
        if self.method in ("publish", "send"):
            return
        loop = GLib.MainLoop()
        GLib.io_add_watch(0, GLib.PRIORITY_LOW, GLib.IO_IN | GLib.IO_HUP, lambda *_: loop.quit())
        loop.run()


class LibraryUnderAsyncio(Library):
    def feed(self, lines, flushes=False, is_last=True, logs=False):
        async def run():
            hand_over = self.install_log_handler() if logs else self.hand_over
            while line := await asyncio.to_thread(next, lines, None):
                hand_over(line)

        asyncio.run(run())


FLAVORS = {
    "library": Library,
    "library-asyncio": LibraryUnderAsyncio,
    "blocking": Blocking,
    "asyncio": Asyncio,
}


def live(flavor, method, life, *target):
    program, lines = FLAVORS[flavor](method, *target), iter(read_line, "")
    if life == "ctrl-c":
        headway._exit.EXIT_SECONDS = 3600
    if life in ("flush", "exit", "service", "logging", "ctrl-c"):
        program.feed(lines, flushes=life == "flush", logs=life == "logging")
        return program
    program.feed(itertools.islice(lines, 1), flushes=True, is_last=False)
    if life == "multiprocessing":
        child = multiprocessing.get_context("fork").Process(target=program.feed, args=[lines])
        child.start()
        child.join()
    elif os.fork() != 0:
        os.wait()
    else:
        if life == "gevent":  # as in a worker of `gunicorn --preload -k gevent`
            importlib.import_module("gevent.monkey").patch_all(ssl=False)
        program.feed(lines)
    return program


def note_end(descriptor, status):
    with contextlib.suppress(OSError):
        if os.WIFSIGNALED(status) and os.WTERMSIG(status) != signal.SIGINT:
            os.write(descriptor, f'\n["crashed", {os.WTERMSIG(status)}]\n'.encode())
    os.close(descriptor)


def main():
    orders = json.loads(sys.argv[1])
    if any(order[0] == "asyncio" for _, order in orders):
        headway.AsyncClient()  # for its imports
    gc.freeze()
    children = {}
    for descriptor, order in orders:
        if (pid := os.fork()) == 0:
            for standard in range(3):
                os.dup2(descriptor, standard)
            for inherited, _ in orders:
                os.close(inherited)
            os.write(1, f"pid {os.getpid()}\n".encode())
            return live(*order)
        children[pid] = descriptor
    while children:
        pid, status = os.wait()
        note_end(children.pop(pid), status)
    return None


if __name__ == "__main__":
    kept_until_exit = main()
