# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reading one topic of a durable bus that has a topic for each conversation, as docs/web.md
recommends.
"""
import contextlib
import itertools
import selectors
from collections.abc import Iterable, Iterator

from contenders import PATIENCE, Failed
from durable import DATA, Durable
from timed import Numbers, Scale, median_ms

EVENTS = 30
PAGES = 500


@contextlib.contextmanager
def conversations(count: int) -> Iterator[tuple[Durable, Iterator[int]]]:
    """Yields the server, and topic numbers that jump across the bus.

    The topics take turns, so the events of each are far apart.
    """
    lines = [
        f'{{"topic":"conversation.{number}","data":"{DATA}"}}\n'.encode() for number in range(count)
    ]
    with Durable(keepBytes=1 << 30) as server:
        for _ in range(EVENTS):
            server.publish_lines(lines)
        yield server, (turn * 7919 % count for turn in itertools.count())


def load(server: Durable, numbers: Iterable[int], query: str) -> None:
    """Opens a stream for each topic, all at once, and returns when each has replayed its events."""
    with selectors.DefaultSelector() as selector, contextlib.ExitStack() as streams:
        for number in numbers:
            stream = streams.enter_context(
                server.open_replay(f"{query}&topic=conversation.{number}")
            )
            selector.register(stream, selectors.EVENT_READ, (stream, bytearray()))
        while selector.get_map():
            ready = selector.select(PATIENCE)
            if not ready:
                raise Failed(f"{len(selector.get_map())} streams got nothing for {PATIENCE:g} s")
            for stream, received in (key.data for key, _ in ready):
                received += (data := stream.recv(1 << 16))
                if not data or b"replay_complete" in received:
                    if received.count(DATA.encode()) != EVENTS:
                        raise Failed(
                            f"expected {EVENTS} events, but a stream ends with {bytes(received[-300:])!r}"
                        )
                    selector.unregister(stream)


def replay(scale: Scale, topics: int) -> Numbers:
    with conversations(scale.count(topics)) as (server, numbers):
        return {
            "replay_ms": median_ms(scale.seconds, lambda: load(server, [next(numbers)], "after=0"))
        }


def pages(scale: Scale) -> Numbers:
    with conversations(scale.count(5000)) as (server, numbers):
        return {
            "load_s": median_ms(
                scale.seconds,
                lambda: load(server, itertools.islice(numbers, scale.count(PAGES)), "last=50"),
            )
            / 1000
        }
