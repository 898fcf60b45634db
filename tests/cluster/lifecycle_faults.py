# SPDX-License-Identifier: LGPL-2.1-or-later
"""The faults of the life cycle test. Each function returns when its fault is over."""

from __future__ import annotations

import signal
import time
from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING

from lifecycle_machines import FaultyMachine

if TYPE_CHECKING:
    from lifecycle_round import Round

# The longest outage outlasts the 5 s for which headwayd waits for its disk.
DISK_OUTAGE_SECONDS = (1, 3, 6)


def hold_disk(machine: FaultyMachine, mode: str, seconds: float) -> None:
    machine.set_disk(mode)
    time.sleep(seconds)
    machine.set_disk("")


def slow_disk(round: Round, machine: FaultyMachine, random: Random) -> None:
    sync_seconds = random.choice([0.05, 0.15, 0.4])
    for _ in range(int(random.uniform(1, 3) / sync_seconds)):
        hold_disk(machine, "slow", sync_seconds)
        # A waiting sync looks at the mode every 10 ms.
        time.sleep(0.015)


def stalled_disk(round: Round, machine: FaultyMachine, random: Random) -> None:
    hold_disk(machine, "slow", random.choice(DISK_OUTAGE_SECONDS))


def full_disk(round: Round, machine: FaultyMachine, random: Random) -> None:
    hold_disk(machine, "full", random.choice(DISK_OUTAGE_SECONDS))


def freeze(round: Round, machine: FaultyMachine, random: Random) -> None:
    with machine.process_lock:
        machine.daemon.kill(signal.SIGSTOP)
        time.sleep(random.uniform(0.05, 1.5))
        machine.daemon.kill(signal.SIGCONT)


def cut_connections(round: Round, machine: FaultyMachine, random: Random) -> None:
    round.case.sql(
        f"SELECT setseed({random.random()}); SELECT pg_terminate_backend(pid) "
        "FROM pg_stat_activity WHERE application_name LIKE 'headwayd%' AND random() < 0.5"
    )


def lock_table(round: Round, machine: FaultyMachine, random: Random) -> None:
    seconds = random.choice([0.3, 1, 4.5])
    round.case.sql(f"BEGIN; LOCK headway.bus; SELECT pg_sleep({seconds}); COMMIT")


def lock_row(round: Round, machine: FaultyMachine, random: Random) -> None:
    """A shared commit has to leave this bus out."""
    name, seconds = random.choice(round.buses).name, random.choice([0.1, 0.5, 1.5])
    row = f"SELECT FROM headway.bus WHERE name = '{name}' AND state = 'open' FOR UPDATE"
    round.case.sql(f"BEGIN; {row}; SELECT pg_sleep({seconds}); COMMIT")


def restart(round: Round, machine: FaultyMachine, random: Random, number: int) -> None:
    expected = 0 if number == signal.SIGTERM else -number
    with machine.process_lock:
        # SIGKILL would hide a hang.
        machine.assert_alive()
        status = machine.end(number)
        assert status == expected, f"headwayd on {machine.name} ends with {status}"
        round.note_interrupted_moves(machine, number)
        time.sleep(random.uniform(0, 1))
        if random.random() < 0.3:
            # This signal can arrive before headwayd has a handler for it.
            machine.launch()
            time.sleep(random.uniform(0.02, 0.2))
            status = machine.end(number)
            assert status in (expected, -number), f"headwayd on {machine.name} ends with {status}"
        machine.start()


def stop(round: Round, machine: FaultyMachine, random: Random) -> None:
    restart(round, machine, random, signal.SIGTERM)


def crash(round: Round, machine: FaultyMachine, random: Random) -> None:
    restart(round, machine, random, signal.SIGKILL)


Fault = Callable[["Round", FaultyMachine, Random], None]
DATABASE_FAULTS: list[Fault] = [cut_connections, lock_table, lock_row]
FAULTS: list[Fault] = [slow_disk, stalled_disk, full_disk, freeze, stop, crash, *DATABASE_FAULTS]
