# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reading a long history of a durable bus with `headway log` and over SSE, and what that costs a
publisher.
"""
import contextlib
import os
import selectors
import statistics
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from contenders import Failed, peak_memory
from durable import LINE, Durable, publish_and_wait
from timed import Numbers, Scale, median_ms, repeat

LATEST = 20
READERS = 64


def command(server, *words):
    return [
        os.path.join(os.path.dirname(os.environ["HEADWAYD"]), "../cli/headway"),
        f"--bus-address={server.address}",
        *words,
    ]


def read_all(arguments, expected_lines):
    """Runs a command to its end.

    Returns its milliseconds, and its peak memory as far as it could be seen while it ran.
    """
    began, lines, peak, next_look = time.monotonic(), 0, 0, 0.0
    with subprocess.Popen(
        arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0, pipesize=1 << 20
    ) as process:
        while data := process.stdout.read(1 << 20):
            lines += data.count(b"\n")
            if time.monotonic() >= next_look:
                peak, next_look = max(peak, peak_memory(process.pid)), time.monotonic() + 0.02
        errors = process.stderr.read().decode().strip()
    if process.returncode != 0 or lines != expected_lines:
        raise Failed(
            f'{" ".join(arguments[2:])} printed {lines} of {expected_lines} lines and exited with {process.returncode}: {errors}'
        )
    return 1000 * (time.monotonic() - began), peak


def log(scale, size):
    count = max(scale.count(size), 2 * LATEST)
    with Durable(keepBytes=1 << 30) as server:

        def latest_ms(*words):
            return median_ms(
                scale.seconds, lambda: read_all(command(server, "log", "bench", *words), LATEST)
            )

        server.fill(count - LATEST)
        # The last second has the same number of events at every size.
        since = int(time.time()) + 1
        time.sleep(since + 0.01 - time.time())
        server.fill(LATEST)
        # A new process has no events in memory, and its peak is not that of the filling.
        numbers = {
            "start_ms": 1000 * server.restart(),
            "last_ms": latest_ms("-n", str(LATEST)),
            "since_ms": latest_ms(f"--since=@{since}"),
        }
        times, peaks = zip(
            *repeat(
                scale.seconds, lambda: read_all(command(server, "log", "bench", "--json"), count)
            )
        )
        return {
            **numbers,
            "all_ms": statistics.median(times),
            "events_per_s": 1000 * count / statistics.median(times),
            "command_bytes": max(peaks),
            "daemon_bytes": peak_memory(server.daemon.pid),
        }


def read_replays(
    server: Durable, readers: int, count: int, goes_on: Callable[[], bool] = lambda: True
) -> None:
    """Reads until each stream has reported that it replayed @count events, or until @goes_on
    returns False.
    """
    buffer = bytearray(1 << 20)
    with selectors.PollSelector() as selector, contextlib.ExitStack() as streams:
        tails = {streams.enter_context(server.open_replay()): b"" for _ in range(readers)}
        for stream in tails:
            selector.register(stream, selectors.EVENT_READ)
        while selector.get_map() and goes_on():
            for stream in (key.fileobj for key, _ in selector.select()):
                length = stream.recv_into(buffer)
                tails[stream] = tail = tails[stream][-300:] + buffer[max(length - 300, 0) : length]
                if f'"replayedCount":{count}'.encode() in tail:
                    selector.unregister(stream)
                elif length == 0 or b"heartbeat" in tail and b"replay_complete" in tail:
                    raise Failed(f"a replay ends with {tail!r}")


def p99_beside(
    server: Durable, seconds: float, disturb: Callable[[threading.Event], object]
) -> float:
    """Of a publisher on the bus `quiet`.

    @disturb is called again and again, and should return soon after its event is set.
    """
    done = threading.Event()

    def keep_disturbing() -> None:
        while not done.is_set():
            disturb(done)

    with ThreadPoolExecutor() as pool:
        disturbing = pool.submit(keep_disturbing)
        try:
            numbers = publish_and_wait(seconds, [server.open_publisher("quiet")])
        finally:
            done.set()
        disturbing.result()
    return numbers["p99_us"]


def replays(scale: Scale) -> Numbers:
    """A publisher on another durable bus: alone, beside 64 replays and beside a search.

    Then the rate of a single replay.
    """
    count = scale.count(1_000_000)
    with Durable(keepBytes=1 << 30) as server:

        def goes_on(done: threading.Event) -> bool:
            # Reading the size takes a lock of headwayd's memory map, so it must be rare.
            if time.monotonic() >= looks[-1] + 0.2 or done.is_set():
                looks.append(time.monotonic())
                sizes.append(server.resident())
            return not done.is_set()

        server.publish_lines([b'{"topic":"a.rare","data":1}\n'])
        server.fill(count - 1)
        server.ask("PUT", "/bus/quiet", {"storage": "durable"})
        looks, sizes = [time.monotonic()], [server.resident()]
        # The index of topics cannot narrow a pattern that begins with a wildcard.
        search = command(server, "log", "bench", "*.rare", "-n", "1")
        return {
            "alone_p99_us": p99_beside(server, scale.seconds, threading.Event.wait),
            "replays_p99_us": p99_beside(
                server,
                scale.seconds,
                lambda done: read_replays(server, READERS, count, lambda: goes_on(done)),
            ),
            "grown_bytes": max(sizes) - sizes[0],
            "search_p99_us": p99_beside(server, scale.seconds, lambda _done: read_all(search, 1)),
            "events_per_s": 1000
            * count
            / median_ms(scale.seconds, lambda: read_replays(server, 1, count)),
        }


def fair_replay(scale, principals):
    count = scale.count(1_000_000)
    lines = [
        LINE.replace("{", f'{{"principal":"p{n % principals}",').encode() for n in range(10_000)
    ]
    with Durable(keepBytes=1 << 30) as server:
        for first in range(0, count, len(lines)):
            server.publish_lines(lines[: count - first])
        first_ms, all_ms = (
            read_all(command(server, "sub", "bench", "--fair", "--after=0", f"--count={n}"), n)[0]
            for n in (1, count)
        )
        return {"first_ms": first_ms, "events_per_s": 1000 * count / all_ms}
