# SPDX-License-Identifier: LGPL-2.1-or-later
"""Stands in for thousands of closed buses."""

import contextlib
import sqlite3
import zlib


def set_floor(state, floor, hides_loss=False):
    """Makes new buses begin above `floor`. No headwayd may be using the directory `state`."""
    numbers = {"floor": floor, **({"floor-hides-loss": 1} if hides_loss else {})}
    rows = [(key, str(n), zlib.crc32(f"{key}\0{n}".encode())) for key, n in numbers.items()]
    with contextlib.closing(sqlite3.connect(f"{state}/headway.db")) as file, file:
        for table in "records", "spares":
            file.executemany(f"REPLACE INTO {table} VALUES (?, ?, ?)", rows)
