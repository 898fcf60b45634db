# SPDX-License-Identifier: LGPL-2.1-or-later
"""test-cron.py PRINT-TIMES: the times of cron expressions, against croniter and Python's zoneinfo.
"""
import random
import subprocess
import sys
import unittest
from datetime import datetime, timedelta, timezone
from zoneinfo import ZoneInfo

from support import IS_SHORT, SEED, needs
from unittest_tap import main

try:
    from croniter import CroniterBadDateError, croniter
except ImportError:
    croniter = None

PROGRAM = sys.argv.pop(1)
ROUNDS = 150 if IS_SHORT else 1500
MONTHS = dict(enumerate("jan feb mar apr may jun jul aug sep oct nov dec".split(), 1))
WEEKDAYS = dict(enumerate("sun mon tue wed thu fri sat".split()))
# The days on which the clocks were set. Apia left out a whole day.
CHANGES = [
    ("Europe/Berlin", "2026-03-29"),
    ("Europe/Berlin", "2026-10-25"),
    ("Europe/Berlin", "2040-10-28"),
    ("America/Sao_Paulo", "2018-02-18"),
    ("America/Sao_Paulo", "2018-11-04"),
    ("Australia/Lord_Howe", "2026-04-05"),
    ("Australia/Lord_Howe", "2026-10-04"),
    ("Pacific/Apia", "2011-12-30"),
]


def seconds(text):
    return int(datetime.fromisoformat(text).timestamp())


def calculate(*questions):
    """Each is a zone, a time, a count and an expression.

    An answer is a list of times, or an error.
    """
    lines = "".join(" ".join(map(str, question)) + "\n" for question in questions)
    output = subprocess.run(
        [PROGRAM], input=lines, capture_output=True, text=True, check=True
    ).stdout
    return [
        line[1:] if line.startswith("!") else [int(word) for word in line.split()]
        for line in output.splitlines()
    ]


def make_field(rng, low, high, names=None, star=0.3):
    def spell(value):
        return rng.choice([str(value), names[value], names[value].upper()]) if names else str(value)

    def make_item():
        first, last = sorted(rng.sample(range(low, high + 1), 2))
        return rng.choice(
            [
                spell(first),
                spell(last),
                f"{spell(first)}-{spell(last)}",
                f"{first}-{last}/{rng.randint(1, 5)}",
            ]
        )

    if rng.random() < star:
        return rng.choice(["*", "*", f"*/{rng.randint(2, high // 2)}"])
    return ",".join(make_item() for _ in range(rng.choice([1, 1, 2, 3])))


def find_local(expression, after):
    """The next match on a clock without a zone. croniter has its own rule for the two fields of the
    day.
    """
    minute, hour, day, month, weekday = expression.split()
    pairs = [(day, weekday)] if "*" in (day[0], weekday[0]) else [(day, "*"), ("*", weekday)]
    found = []
    for day, weekday in pairs:
        try:
            found.append(
                croniter(f"{minute} {hour} {day} {month} {weekday}", after, day_or=False).get_next(
                    datetime
                )
            )
        except CroniterBadDateError:
            continue
    return min(found, default=None)


def watch_clock(expression, zone, first, last):
    """Does what cron(8) does: it looks at the clock in each minute."""

    def read_clock(time):
        return datetime.fromtimestamp(time, ZoneInfo(zone)).replace(tzinfo=None, fold=0)

    matches, match = set(), read_clock(first) - timedelta(hours=3)
    while (match := find_local(expression, match)) <= read_clock(last) + timedelta(hours=3):
        matches.add(match)
    follows_clock = any(field.startswith("*") for field in expression.split()[:2])
    latest = read_clock(first)
    for time in range(first + 60, last, 60):
        now = read_clock(time)
        passed = (
            [now]
            if follows_clock
            else [
                latest + timedelta(minutes=n + 1)
                for n in range((now - latest) // timedelta(minutes=1))
            ]
        )
        latest = max(latest, now)
        if matches.intersection(passed):
            yield time


class ExampleTest(unittest.TestCase):
    def assert_times(self, expression, zone, after, *expected):
        self.assertEqual(
            calculate((zone, seconds(after), len(expected), expression)),
            [[seconds(each) for each in expected]],
            expression,
        )

    def test_the_two_fields_of_the_day(self):
        self.assert_times(
            "0 0 13 * fri", "UTC", "2026-01-08T00:00Z", "2026-01-09T00:00Z", "2026-01-13T00:00Z"
        )
        self.assert_times(
            "0 0 */2 * fri", "UTC", "2026-01-01T00:00Z", "2026-01-09T00:00Z", "2026-01-23T00:00Z"
        )
        self.assert_times(
            "0 0 l * *", "UTC", "2028-02-01T00:00Z", "2028-02-29T00:00Z", "2028-03-31T00:00Z"
        )
        self.assert_times("0 0 29 2 *", "UTC", "2096-03-01T00:00Z", "2104-02-29T00:00Z")

    def test_spellings(self):
        for same in (
            ["0 0 * * 0", "0 0 * * 7", "00 00 * * Sunday", " 0\t0  * * SUN ", "@weekly", "@WEEKLY"],
            ["@hourly", "0 * * * *"],
            ["0 0 * * fri-sun", "0 0 * * 5-7", "0 0 * * 0,5,6"],
            ["@yearly", "@annually", "0 0 1 january *"],
            ["@daily", "@midnight", "0 0 * * *"],
            ["@monthly", "0 0 1 * *"],
            ["5/20 * * * *", "5,25,45 * * * *"],
        ):
            first, *others = calculate(*(("Europe/Berlin", 1798200000, 5, each) for each in same))
            self.assertEqual((len(first), others), (5, [first] * len(others)), same)

    def test_daylight_saving_time(self):
        self.assert_times(
            "30 2 * * *",
            "Europe/Berlin",
            "2026-03-28T12:00Z",
            "2026-03-29T03:00+02:00",
            "2026-03-30T02:30+02:00",
        )
        self.assert_times(
            "30 2 * * *",
            "Europe/Berlin",
            "2026-10-24T12:00Z",
            "2026-10-25T02:30+02:00",
            "2026-10-26T02:30+01:00",
        )
        self.assert_times(
            "30 2 * * *", "Europe/Berlin", "2026-10-25T02:10+01:00", "2026-10-26T02:30+01:00"
        )
        self.assert_times(
            "30 * * * *",
            "Europe/Berlin",
            "2026-10-25T02:00+02:00",
            "2026-10-25T02:30+02:00",
            "2026-10-25T02:30+01:00",
        )
        self.assert_times(
            "*/30 2 * * *", "Europe/Berlin", "2026-03-28T12:00Z", "2026-03-30T02:00+02:00"
        )
        self.assert_times(
            "30 2 29 3 *", "Europe/Berlin", "2025-04-01T00:00Z", "2026-03-29T03:00+02:00"
        )

    def test_refusals_name_the_field_and_the_cause(self):
        for expression, pattern in {
            "0 0 0 * * *": "6 fields.*without seconds",
            "0 0 0 * * * 2030": "7 fields",
            "* * * *": "4 fields",
            "": "0 fields",
            "0 0 ? * mon": r'day of the month.*"\?".*write \*',
            "@reboot": "@reboot.*no time of the calendar",
            "0 0 0 * *": 'day of the month.*"0".*1 to 31',
            "0 0 1 0 *": 'the month.*"0".*1 to 12',
            "60 * * * *": 'minute.*"60".*0 to 59',
            "0 24 * * *": 'hour.*"24".*0 to 23',
            "0 0 * * 8": 'week.*"8".*0 to 7',
            "0 0 30 2 *": "never matches",
            "*/0 * * * *": "step",
            "*/90 * * * *": "step from 1 to 60",
            "0 22-2 * * *": "hour.*write two",
            "1,,2 * * * *": "minute",
            "0 0 * * mo": "such as mon",
            "0 0 L-1 * *": "L alone",
            "0 0 * * 5L": "week",
            "0 0 * * 1#2": "week",
            "1," * 300 + "1 * * * *": "longer than 512",
        }.items():
            self.assertRegex(calculate(("UTC", 0, 1, expression))[0], pattern)

    def test_a_zone_is_a_name_in_the_database(self):
        for zone in (
            "Mars/Gale",
            "Europe",
            "/usr/share/zoneinfo/Europe/Berlin",
            "Europe/../Europe/Berlin",
            "localtime",
            "UTC+2",
            "+02:00",
        ):
            self.assertIn(f'"{zone}" is unknown', calculate((zone, 0, 1, "@daily"))[0])


@needs("module:croniter")
class OracleTest(unittest.TestCase):
    def test_random_expressions(self):
        rng = random.Random(SEED)
        questions = [
            (
                "UTC",
                rng.randrange(10**9, 4 * 10**9),
                4,
                " ".join(
                    [
                        make_field(rng, 0, 59),
                        make_field(rng, 0, 23),
                        "L" if rng.random() < 0.1 else make_field(rng, 1, 31),
                        make_field(rng, 1, 12, MONTHS),
                        make_field(rng, 0, 6, WEEKDAYS),
                    ]
                ),
            )
            for _ in range(4 * ROUNDS)
        ]
        for (_, time, _, expression), times in zip(questions, calculate(*questions), strict=True):
            local = datetime.fromtimestamp(time, timezone.utc).replace(tzinfo=None)
            if isinstance(times, str):
                self.assertEqual(
                    (find_local(expression, local), "never matches" in times),
                    (None, True),
                    expression,
                )
                continue
            for each in times:
                local = find_local(expression, local)
                self.assertEqual(
                    each, local.replace(tzinfo=timezone.utc).timestamp(), (expression, time)
                )

    def test_changes_of_the_clock(self):
        rng = random.Random(SEED)
        for number in range(ROUNDS // 2):
            zone, day = CHANGES[number % len(CHANGES)]
            minute = rng.choice(["0", "15", "30", "0,30,59", "10-50/20", "*/20"])
            expression = f"{minute} {rng.choice(['0', '1', '2', '3', '23', '0-3', '2,23', '*', '*/2'])} * * *"
            first, last = seconds(f"{day}T00:00Z") - 86400, seconds(f"{day}T00:00Z") + 86400
            expected = list(watch_clock(expression, zone, first, last))
            # From each time and from the moment before it, as after a start, and from any other.
            starts = [
                first,
                *expected,
                *(time - 1 for time in expected),
                *(rng.randrange(first, last) for _ in range(100)),
            ]
            for start, [time] in zip(
                starts, calculate(*((zone, start, 1, expression) for start in starts)), strict=True
            ):
                self.assertEqual(
                    min(time, last),
                    min((each for each in expected if each > start), default=last),
                    (expression, zone, start),
                )


if __name__ == "__main__":
    main()
