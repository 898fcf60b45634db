# SPDX-License-Identifier: LGPL-2.1-or-later
"""Compares what a publishing program was told with what its bus has stored.

A record is a list of these items, where the numbers count the events of the program:

    ("confirmed", N)  event N was published
    ("refused", N)    it was not
    ("doubt", N)      it may not have been
    ("count", K)      K events, which are not named, may not have been published
    ("flushed",)      every event without an error of its own was published
    ("failed", N)     any event from N on may not have been published
    ("report",)       the log handler has got a message of the client, and publishes it
    ("crashed", S)    the process has died of the signal S, or with the Python exception S
"""
import dataclasses

from reader_judge import RIGHT

# For each event: its own report, and those that follow if each report fails in turn.
REPORTS_MAX = 3


@dataclasses.dataclass
class Facts:
    handed: int  # the number of events that the program has got
    logs: list  # its events on the bus, at each look, because a disruption can erase them
    may_repeat: bool = False
    may_fail: bool = True


def told(record, kind):
    return [item[1] for item in record if item[0] == kind]


def missing(facts):
    return set(range(facts.handed)).difference(*facts.logs)


def unnamed(facts, record):
    return missing(facts).difference(told(record, "refused"), told(record, "doubt"))


def count_silent(facts, record):
    end = min(told(record, "failed"), default=facts.handed)
    lost = [number for number in unnamed(facts, record) if number < end]
    return max(len(lost) - sum(told(record, "count")), 0)


def judge(facts, record):
    """Returns a verdict and its explanation."""
    if causes := told(record, "crashed"):
        return "crash", f"the program has died of {causes[0]}"
    if (count := record.count(("report",))) > REPORTS_MAX * facts.handed:
        return "endless reports", f"the log handler has got {count}"
    if false := missing(facts).intersection(told(record, "confirmed")):
        return "false success", f"{false} were confirmed"
    if ("flushed",) in record and (false := unnamed(facts, record)):
        return "false success", f"the flush has succeeded without {false}"
    if false := set(told(record, "refused")) - missing(facts):
        return "false refusal", f"{false} were published"
    if count := count_silent(facts, record):
        return "silent loss", f"{count} of {missing(facts)} were not reported"
    for log in facts.logs:
        firsts = list(dict.fromkeys(log))
        if firsts != log and not facts.may_repeat:
            return "duplicate", f"the bus has {log}"
        if firsts != sorted(firsts):
            return "disorder", f"the bus has {log}"
    if missing(facts) and not facts.may_fail:
        return "needless failure", f"{missing(facts)} were not published"
    return RIGHT, ""
