#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The commits and the written bytes of 200 answers with a bus each stay within their budgets.

The requests are those that a package sends in 15 s, but each follows the answer to the previous
one, so the counts do not depend on how busy the machine is.

Environment: HEADWAYD: the program.
"""
import contextlib
import pathlib
import random
import sqlite3
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor

import answers
from durable import Durable
from timed import Scale
from unittest_tap import Tap, diagnose

SECONDS = 15
WINDOWS = SECONDS * 1000 // answers.JOIN_MS
# The packages spread this many answers over two phases, each of which has its own request.
PHASES = 2
TOKENS_PER_EVENT = answers.TOKENS_PER_SECOND * answers.JOIN_MS // 1000
HISTORY_BUSES_PER_REQUEST = 100

dice = random.Random(1)
# The store compresses, so equal events would cost less than real text does.
WORDS = ["".join(dice.choices("etaoinshrdlucmfw", k=dice.randint(2, 8))) for _ in range(3000)]


def invent_events(bus: str, count: int) -> list[dict[str, str]]:
    return [
        {"topic": bus, "data": " ".join(dice.choices(WORDS, k=TOKENS_PER_EVENT))}
        for _ in range(count)
    ]


def count_written(process: int | str) -> int:
    """The bytes that @process and its reaped children have passed to write() and pwrite().

    Unlike `write_bytes`, this depends neither on the file system nor on when the kernel flushes.
    """
    return answers.find_number("wchar: ", pathlib.Path(f"/proc/{process}/io").read_text("ascii"))


def count_filed(server: Durable) -> int:
    with contextlib.closing(sqlite3.connect(f"{server.folder}/state/headway.db")) as database:
        return int(database.execute("SELECT total (count) FROM commits").fetchone()[0])


def write_history(server: Durable, buses: list[str]) -> None:
    with ThreadPoolExecutor(answers.HISTORY_CONNECTIONS) as pool:
        list(
            pool.map(
                lambda bus: answers.create(server, "PUT", f"/bus/{bus}", server.options), buses
            )
        )
    with answers.connect(server) as link:
        for first in range(0, len(buses), HISTORY_BUSES_PER_REQUEST):
            batches = [
                {"bus": bus, "events": invent_events(bus, answers.BATCH_EVENTS)}
                for bus in buses[first : first + HISTORY_BUSES_PER_REQUEST]
            ]
            answers.publish_batches(link, server.token, batches)


def stream(server: Durable, buses: list[str]) -> None:
    chains = {bus: uuid.UUID(bytes=dice.randbytes(16)) for bus in buses}
    with answers.connect(server) as link:
        for window in range(WINDOWS):
            for phase in range(PHASES):
                batches = [
                    {"bus": bus, "key": f"{chains[bus]}.{window}", "events": invent_events(bus, 1)}
                    for bus in buses[phase::PHASES]
                ]
                answers.publish_batches(link, server.token, batches)


def main() -> int:
    buses = answers.list_buses(Scale())
    events = answers.ANSWERS * WINDOWS
    with Durable() as server:
        write_history(server, buses)
        answers.file_and_stop(server)
        filed_before = count_filed(server)
        server.start_daemon()
        commits_before = answers.count_commits(server)
        written_before = count_written("self") + count_written(server.daemon.pid)
        stream(server, buses[:: answers.BUSES_PER_ANSWER])
        commits = answers.count_commits(server) - commits_before
        answers.file_and_stop(server)
        written = count_written("self") - written_before
        filed = count_filed(server) - filed_before

    out = Tap()
    out.check("all-events-are-filed", [] if filed == events else [f"{filed} of {events}"])
    for name, count, least, budget in (
        (
            "commits-per-second",
            commits / SECONDS,
            PHASES * WINDOWS / SECONDS,
            answers.COMMITS_PER_SECOND_MAX,
        ),
        ("bytes-per-event", written / events, TOKENS_PER_EVENT, answers.EVENT_WRITTEN_BYTES_MAX),
    ):
        # A count below the least that is possible means that the counter is broken.
        is_met = least <= count <= budget
        if out.check(name, [] if is_met else [f"{count:.0f}; expected {least:.0f} to {budget}"]):
            diagnose(f"{count:.0f}")
    return out.finish()


if __name__ == "__main__":
    sys.exit(main())
