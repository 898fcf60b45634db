# SPDX-License-Identifier: LGPL-2.1-or-later
"""How many answers of answers.py, with a bus each, one worker and one server deliver in time.

The generator of the tokens and the readers share the cores with both. So they are cheaper here than
in the other rows: tokens share timers, and the readers use bare sockets. What they still take is
part of the result.
"""
import functools
import json
import math
import time
from collections.abc import Callable

import answers
from answers import JOIN_MS, PYTHON_PRODUCER, Site, node, processor_seconds, start, started
from contenders import REDIS_KINDS, Failed
from node_jobs import build_package
from timed import Numbers, Scale

DELAY_LIMIT_US = 250_000
FIRST_ANSWERS = 400
ANSWERS_MAX = 6400
PRECISION = 1.1
# The warm-up and the timed span of a probe are this many times as long as a run of other rows. All
# probes of a search use the same server, so its store keeps filing from one to the next.
WARM_FACTOR = 1.5
SPAN_FACTOR = 3


def search(is_in_time: Callable[[int], bool], first: int) -> tuple[int, int]:
    """Returns a number of answers that are in time, and a slightly higher one that are not."""
    most, too_many, count = 0, 0, first
    while True:
        if is_in_time(count):
            most = count
        else:
            too_many = count
        if most == ANSWERS_MAX:
            raise Failed(f"even {ANSWERS_MAX} answers are in time")
        if too_many == 1:
            raise Failed("not even one answer is in time")
        if too_many == 0:
            count = min(2 * most, ANSWERS_MAX)
        elif most == 0:
            count = too_many // 2
        elif too_many > max(PRECISION * most, most + 1):
            count = round(math.sqrt(most * too_many))
        else:
            return most, too_many


def describe_load(scale: Scale, count: int) -> dict[str, object]:
    span, warm = SPAN_FACTOR * scale.seconds, WARM_FACTOR * scale.seconds
    load = answers.describe_load(span, JOIN_MS, True, warm)
    return load | {"answers": count, "sharesTimers": True, "limitUs": DELAY_LIMIT_US}


def watch_cores(groups: list[list[int]], wait: Callable[[], object]) -> list[float]:
    """The cores that each group of processes uses until @wait returns."""
    before, began = [processor_seconds(pids) for pids in groups], time.monotonic()
    wait()
    seconds = time.monotonic() - began
    return [(processor_seconds(pids) - then) / seconds for pids, then in zip(groups, before)]


def probe(scale: Scale, site: Site, command: list[str], count: int) -> Numbers | None:
    """Returns the cores that @count answers use, or None if they are not in time."""
    load = describe_load(scale, count)
    verdicts = []
    with (
        started(node("judge"), load | site.readers) as readers,
        started(command, load | site.producer) as producer,
    ):
        start(readers, producer)
        time.sleep(WARM_FACTOR * scale.seconds)
        cores = watch_cores(
            [[producer.pid], site.server.pids, [readers.pid]],
            lambda: verdicts.append(json.loads(answers.read_line(readers))),
        )
        if producer.poll():
            raise Failed(producer.stderr.read()[-1000:])
    names = ("producer_cores", "server_cores", "reader_cores")
    return dict(zip(names, cores)) if verdicts[0] else None


def measure_generator(scale: Scale, command: list[str], count: int) -> float:
    """The cores that @command needs to generate @count answers, which it sends nowhere."""
    with started(command, describe_load(scale, count)) as producer:
        start(producer)
        time.sleep(scale.seconds / 2)
        return watch_cores([[producer.pid]], lambda: time.sleep(scale.seconds / 2))[0]


def measure(scale: Scale, site: Site, command: list[str], generator: list[str]) -> Numbers:
    probes: dict[int, Numbers | None] = {}

    def is_in_time(count: int) -> bool:
        existing = max([answers.ANSWERS, *probes])
        site.add_buses([f"answer.{index}" for index in range(existing, count)])
        probes[count] = probe(scale, site, command, count)
        return probes[count] is not None

    most, too_many = search(is_in_time, scale.count(FIRST_ANSWERS))
    return {
        **(probes[most] or {}),
        "answers": most,
        "too_many": too_many,
        "generator_cores": measure_generator(scale, generator, most),
    }


def from_node(scale: Scale) -> Numbers:
    package = build_package()
    with answers.headway_site(answers.list_buses(scale)) as site:
        site.producer["package"] = package
        return measure(scale, site, node("headway"), node("discard"))


def from_python(scale: Scale) -> Numbers:
    with answers.headway_site(answers.list_buses(scale)) as site:
        return measure(scale, site, PYTHON_PRODUCER, [*PYTHON_PRODUCER, "discard"])


def on_redis(kind: str, scale: Scale) -> Numbers:
    with answers.redis_site(kind, answers.list_buses(scale)) as site:
        return measure(scale, site, node("redis"), node("discard"))


RUNS = {
    "node": from_node,
    "python": from_python,
    **{kind: functools.partial(on_redis, kind) for kind in REDIS_KINDS},
}
