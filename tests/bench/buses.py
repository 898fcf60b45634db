# SPDX-License-Identifier: LGPL-2.1-or-later
"""What many idle buses cost: the time of a start, processor time and memory.

A start lasts until the first publish is answered, and the memory is the growth of the resident size.
"""

import pathlib
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from contenders import Failed, Headway

CONNECTIONS = 64
IDLE_SECONDS = 5
BODY = '{"topic":"token","data":"hello"}'


def fill(contender, count):
    """Creates @count buses by publishing one event to each."""

    def publish(first):
        with socket.create_connection(("127.0.0.1", contender.port)) as connection:
            for number in range(first, count, CONNECTIONS):
                request = (
                    f"POST /bus/session-{number}/events HTTP/1.1\r\n"
                    f"Host: 127.0.0.1:{contender.port}\r\n"
                    f"Authorization: Bearer {contender.token}\r\nContent-Type: application/json\r\n"
                    f"Content-Length: {len(BODY)}\r\n\r\n{BODY}"
                )
                connection.sendall(request.encode())
                answer = b""
                while b"}" not in answer and (more := connection.recv(4096)):
                    answer += more
                if not answer.startswith(b"HTTP/1.1 20"):
                    raise Failed(f"bus {number}: {answer!r}")

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(publish, range(CONNECTIONS)))


def processor_seconds(contender):
    threads = pathlib.Path(f"/proc/{contender.daemon.pid}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def load(contender, seconds):
    before = processor_seconds(contender)
    time.sleep(seconds)
    return (processor_seconds(contender) - before) / seconds


def idle(scale, storage, count):
    count = scale.count(count)
    with Headway(storage=storage, max_buses=2 * count) as contender:
        empty = contender.resident()
        fill(contender, count)
        stop = time.monotonic()
        contender.daemon.terminate()
        contender.daemon.wait()
        start = time.monotonic()
        contender.start_daemon()
        status, answer = contender.ask(
            "POST", f"/bus/session-{count - 1}/events", {"topic": "token", "data": 1}
        )
        if status >= 300 or answer["id"] != 2:
            raise Failed(f"the first publish after the start: {status} {answer}")
        numbers = {"stop_s": start - stop, "start_s": time.monotonic() - start}
        numbers["start_cpu_s"] = processor_seconds(contender)
        # After a start, the store sweeps each durable bus once.
        while load(contender, 1) > 0.02 and time.monotonic() < start + 60:
            continue
        numbers["idle_percent"] = 100 * load(contender, IDLE_SECONDS)
        numbers["bytes"] = (contender.resident() - empty) / count
        return numbers
