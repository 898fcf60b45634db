# SPDX-License-Identifier: LGPL-2.1-or-later
"""Stands in for thousands of closed buses."""

import contextlib
import sqlite3
import zlib


def set_floor(state, floor):
    """Makes new buses begin above `floor`. No headwayd may be using the directory `state`."""
    row = ("floor", str(floor), zlib.crc32(b"floor\0%d" % floor))
    with contextlib.closing(sqlite3.connect(f"{state}/headway.db")) as file, file:
        for table in "records", "spares":
            file.execute(f"REPLACE INTO {table} VALUES (?, ?, ?)", row)
