# SPDX-License-Identifier: LGPL-2.1-or-later
"""Lets time pass in a database by moving its stored times back. @sql runs statements there."""

from __future__ import annotations

from collections.abc import Callable

DAY = 86400
Sql = Callable[[str], str]


def skip(sql: Sql, seconds: int, condition: str = "true") -> None:
    """Nobody has used the buses that meet @condition for so long. Then look() does its work."""
    time = f"interval '{seconds} s'"
    # A running statement would lose track of a row whose era goes back, so the table is locked.
    sql(
        f"""BEGIN; LOCK headway.bus;
            UPDATE headway.bus SET era = era - 8 * {seconds}, alarm = alarm - {time},
              last_used = coalesce(last_used, now()) - {time} WHERE state = 'open' AND {condition};
            COMMIT;
            BEGIN; SELECT pg_advisory_xact_lock(hashtext('headway'));
            SELECT count(*) FROM headway.look(false, ''); COMMIT"""
    )


def skip_pause(sql: Sql, seconds: int) -> None:
    """The migration is so much longer ago."""
    sql(f"UPDATE headway.expiry SET paused_until = paused_until - interval '{seconds} s'")
