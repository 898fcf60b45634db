# SPDX-License-Identifier: LGPL-2.1-or-later
"""Checks the arguments of the clients' methods, and converts them for the HTTP API.

An argument of a wrong but plausible type is either understood or refused, but never misread.
"""
from __future__ import annotations

import datetime
import math
import operator
import re
import time
from typing import Any, Iterable, Mapping, Union

from ._types import Error, Json, to_ms

Moment = Union[datetime.datetime, datetime.date, datetime.timedelta, float, str, None]
Names = Union[str, Iterable[str], None]
Ids = Union[int, Iterable[int], None]

# Option names that users are likely to guess, each with the option that the error recommends.
_GUESSES = {
    "timeout": "timeout_ms, which limits each attempt of the group and also takes a timedelta",
    "retry": "attempts or retry_ms",
    "retries": "attempts",
    "max_retries": "attempts",
    "max_attempts": "attempts",
    "retry_delay": "retry_ms",
    "lease_ms": "lease of work(), in seconds",
    "keep": "keep_seconds or keep_bytes",
}
# Keywords with which users try to delay a publish, each with the matching keyword of schedule().
_TIMING = {
    "delay": "delay",
    "delay_ms": "delay",
    "countdown": "delay",
    "at": "at",
    "eta": "at",
    "every": "every",
    "every_ms": "every",
    "cron": "cron",
}
# A cron expression whose hour does not start with `*`. What is malformed is left to headwayd.
_FIXED_HOUR = r"(?i)@(daily|midnight|weekly|monthly|yearly|annually)|\S+\s+[^*\s]\S*(\s+\S+){3}"
_MONTH = 31 * 86400  # seconds


def refuse_timing(keywords: Iterable[str]) -> None:
    for name in keywords:
        if name in _TIMING:
            raise TypeError(
                f"publishing has no keyword {name}; to publish later, use schedule(bus, topic, data, {_TIMING[name]}=…)"
            )


def check_flag(name: str, value: Any) -> bool:
    """Converts `value` to bool, but refuses a string such as "false", which would count as true."""
    if isinstance(value, str) and value.strip().lower() in (
        "0",
        "false",
        "f",
        "no",
        "n",
        "off",
        "none",
    ):
        raise TypeError(f"{name} is {value!r}; expected True or False")
    return bool(value)


def to_whole(value: Any) -> Any:
    """Returns an int for a whole number such as 2.0, and any other value as it is."""
    return int(value) if isinstance(value, float) and value.is_integer() else value


def to_priority(priority: Any) -> int:
    """Returns a valid priority. It may be given as a string, as from a form or the environment."""
    number = (
        float(priority)
        if isinstance(priority, str) and re.fullmatch(r"\s*[+-]?[0-9](\.0+)?\s*", priority)
        else priority
    )
    if number is not None and (isinstance(number, bool) or number not in range(-9, 10)):
        raise Error(
            f"priority is {priority!r:.80}; expected a whole number from -9 to 9", "invalid_option"
        )
    return int(number or 0)


def to_zone_name(zone: str | datetime.tzinfo | None) -> str | None:
    """Returns the IANA name of `zone`. zoneinfo keeps that name in `key`, and pytz in `zone`."""
    if zone is None or isinstance(zone, str):
        return zone
    name = (
        "UTC"
        if zone is datetime.timezone.utc
        else getattr(zone, "key", None) or getattr(zone, "zone", None)
    )
    if not isinstance(name, str):
        raise TypeError(
            f'time_zone is {zone!r:.80}; expected a name such as "Europe/Berlin", or a ZoneInfo'
        )
    return name


def check_zoneless_cron(cron: object) -> None:
    """Refuses a time of day that headwayd, which assumes UTC, would not read as local time.

    A whole year is checked, because a zone such as London has the offset of UTC only in winter.
    """
    if not isinstance(cron, str) or not re.fullmatch(_FIXED_HOUR, cron.strip()):
        return
    if any(time.localtime(time.time() + month * _MONTH).tm_gmtoff for month in range(12)):
        raise Error(
            f"cron {cron!r} has a fixed hour, and the local time zone is not UTC; "
            'name the zone that you mean, as in time_zone="Europe/Berlin" or time_zone="UTC"',
            "invalid_option",
        )


def is_name(value: Any) -> bool:
    """Returns whether `value` can stand for a single string, as a number or a UUID can."""
    return isinstance(value, str) or not (value is None or isinstance(value, (bool, Iterable)))


def to_list(names: Names) -> list[str] | None:
    if names is None:
        return None
    items: list[Any] = [names] if isinstance(names, (str, bytes)) else list(names)
    if not all(map(is_name, items)):
        raise TypeError(f"expected a string or several strings, not {items!r:.80}")
    return [item if isinstance(item, str) else str(item) for item in items]


def to_ids(ids: Ids) -> list[int] | None:
    """Converts one id or several to a list of integers.

    A string of digits, as from a URL or a command line, counts as one id. So does a whole float,
    or a Decimal, as from a database.
    """
    if ids is None:
        return None
    numbers = []
    given: Any = ids
    for item in (
        given
        if isinstance(given, Iterable) and not isinstance(given, (str, bytes, bytearray))
        else [given]
    ):
        if digits := re.fullmatch(r"([0-9]{1,20})(\.0+)?", str(item)):
            numbers.append(int(digits[1]))
        elif isinstance(item, bool) or not hasattr(item, "__index__"):
            raise TypeError(
                f"an id is {item!r:.80}; expected the number that publish() has returned"
            )
        else:
            numbers.append(operator.index(item))
    return numbers


def to_timestamp(name: str, moment: Any) -> float:
    """Returns `moment` in seconds since 1970. A date stands for its midnight in local time."""
    if hasattr(moment, "timestamp"):
        return float(moment.timestamp())
    if isinstance(moment, datetime.date):
        return datetime.datetime.combine(moment, datetime.time()).timestamp()
    # Other numbers are refused, because a smaller one is probably meant as a duration, and a larger
    # one as milliseconds.
    is_number = isinstance(moment, (int, float)) and not isinstance(moment, bool)
    if is_number and (moment == 0 or 1e9 <= moment < 1e11):
        return float(moment)
    raise TypeError(f"{name} is {moment!r}; expected a datetime, or seconds since 1970")


def to_time_parameter(name: str, moment: Moment) -> str | None:
    if moment is None or isinstance(moment, str):
        return moment
    if isinstance(moment, datetime.timedelta):
        return f"{round(abs(moment.total_seconds()) * 1000)}ms"
    return f"@{to_timestamp(name, moment):.3f}"


def selection(
    topics: tuple[str, ...],
    types: Names,
    since: Moment = None,
    until: Moment = None,
    values: bool = False,
    fair: bool = False,
    **counts: Any,
) -> Json:
    """Returns the query parameters that select events for subscribe(), history() and values()."""
    if not all(isinstance(topic, str) for topic in topics):
        raise TypeError("a topic pattern must be a string; pass several as separate arguments")
    names = to_list(types)
    if names is not None and (not names or any(not name or "," in name for name in names)):
        raise ValueError(f"types is {names!r}; expected at least one name, and no commas")
    return {
        "topic": topics,
        "types": names and ",".join(names),
        "since": to_time_parameter("since", since),
        "until": to_time_parameter("until", until),
        "values": check_flag("values", values),
        "fair": check_flag("fair", fair),
        **{name: to_whole(count) for name, count in counts.items()},
    }


def to_options(keywords: Mapping[str, Any]) -> Json:
    """Converts the options of a bus or a group.

    Iterators among the values become lists, so that the result can be used in several requests.
    """
    options = {}
    for name, value in keywords.items():
        if name in _GUESSES and value is not None:
            raise Error(f"there is no option {name}; use {_GUESSES[name]}", "invalid_option")
        if name in ("topics", "types"):
            value = to_list(value)
        elif isinstance(value, datetime.timedelta) and name.endswith(("_ms", "_seconds")):
            value = (
                to_ms(name, value) if name.endswith("_ms") else math.ceil(to_ms(name, value) / 1000)
            )
        options[name] = to_whole(value)
    return options
