# SPDX-License-Identifier: LGPL-2.1-or-later
"""Compares the record of a reader with the ledger of its bus. A record has these items:

    ("event", number, topic, is_null)  the number is None for a removal that the client infers
    ("loss", count)                    -1 if the count is unknown
    ("truncated",)                     the bus lacked events from before the start
    ("reset",)                         the application is to forget its values
    ("closed",)                        the event `session_closed`
    ("end", text)                      an error, or the end of the stream

The rules, by the name of their fault:

    silent  Each matching event after the start is delivered, or covered by a notice of loss at
            that place with a sufficient count, or follows the end.
    order   No event comes twice, out of order or from before the start, except as the manual says
            for `fair` and after a notice.
    values  A reader of values ends with the values of the bus.
    false   No loss is claimed where headwayd can know that nothing matching was lost, nor for
            an event that the bus has, or has to keep in its reserve.
    close   A reader that has waited for a bus gets its events or a notice of loss, and its close.
    ended   A stream ends only for a reason, or else a broken client would keep all other rules.
"""
import dataclasses
import itertools
import math

from book import Snapshot

# The verdicts that are no fault. The second is for a notice of loss that headwayd cannot avoid.
RIGHT, NEEDLESS = "right", "needless"


@dataclasses.dataclass
class Facts:
    entries: list
    matching: set  # the numbers of the entries that pass the reader's filter
    replay: list  # those from before its start that it has asked for
    start: Snapshot
    end: Snapshot
    has_values: bool = False
    is_fair: bool = False
    may_repeat: bool = False
    may_end: bool = False
    is_blind: bool = False  # headwayd cannot know what was lost
    knows_topics: bool = False  # of the events that the bus has dropped
    passed: int = 0  # the number of entries before a position that the reader is sure to have got
    closed: int = 0  # the number of entries before a close that the reader has to be told of

    def owed(self):
        """A value from before the start may be replaced before it is sent."""
        later = {number for number in self.matching if number >= self.start.length}
        return later if self.has_values else later.union(self.replay)

    def gone(self, first, snapshot):
        """The dropped events from @first on that may concern the reader, for all the bus knows."""
        numbers = set(range(first, snapshot.length)) - snapshot.stored
        return numbers & self.matching if self.knows_topics else numbers

    def lane(self, number):
        """The events of a lane are in order."""
        return self.entries[number].principal if self.is_fair else None

    def is_value(self, number):
        return self.has_values and self.entries[number].retain


def has(record, kind):
    return any(item[0] == kind for item in record)


def has_close(record):
    return has(record, "closed") or has(record, "end")


def steps(record):
    """Yields ("event", number) for each event of the ledger, and ("loss", count)."""
    for kind, *details in record:
        if kind in ("event", "loss") and details[0] is not None:
            yield kind, math.inf if details[0] < 0 else details[0]


def undelivered(facts, record):
    return facts.owed() - {number for kind, number in steps(record) if kind == "event"}


def check_silence(facts, record):
    missing, credit, seen = undelivered(facts, record), 0, set()
    for kind, number in steps(record):
        if kind == "loss":
            credit += number
            continue
        # Values are sent apart from the events around them, so they mark no place.
        if not missing or number in seen or facts.is_value(number):
            continue
        seen.add(number)
        skipped = {n for n in missing if n < number and facts.lane(n) == facts.lane(number)}
        if len(skipped) > credit:
            return f"{sorted(skipped)} are missing before {number}, with a notice of {credit}"
        missing -= skipped
        credit = credit - len(skipped) if facts.is_fair else 0
    if len(missing) > credit and not has(record, "end"):
        return f"{sorted(missing)} are missing at the end, with a notice of {credit}"
    return ""


def check_order(facts, record):
    allowed = facts.owed().union(facts.replay)
    newest, seen, resent = {}, set(), set()
    for kind, number in steps(record):
        if kind == "loss":
            resent = set(filter(facts.is_value, facts.matching))
            # A bus that does not know a position replays from its oldest event.
            if number == math.inf:
                allowed, newest = facts.matching, {}
        elif number in resent:
            resent.remove(number)
            seen.add(number)
        elif facts.may_repeat and number in seen:
            continue
        elif number not in allowed:
            return f"{number} was not asked for"
        elif number <= newest.get(facts.lane(number), -1):
            return f"{number} came {'twice' if number in seen else 'late'}"
        else:
            newest[facts.lane(number)] = number
            seen.add(number)
    return ""


def check_values(facts, record):
    if not facts.has_values or has(record, "end"):
        return ""
    values = {}
    for kind, *details in record:
        if kind == "reset":
            values.clear()
        elif kind == "event":
            number, topic, is_null = details
            if is_null:
                values.pop(topic, None)
            elif facts.is_value(number):
                values[topic] = number
    held, expected = sorted(values.values()), sorted(facts.end.values & facts.matching)
    return "" if held == expected else f"it has the values {held} instead of {expected}"


def is_needless(facts, record):
    return has(record, "loss") and not undelivered(facts, record)


def has_lost_values(facts):
    """Whether a value that the reader began with has vanished from the bus without an event."""
    newest = {entry.topic: number for number, entry in enumerate(facts.entries) if entry.retain}
    return facts.has_values and bool(set(facts.replay) & set(newest.values()) - facts.end.values)


def may_have_lost(facts):
    """A position does not tell which values a reader has, nor what was gone when it started."""
    owed = facts.owed()
    gone = facts.gone(min([facts.start.length, *owed]), facts.end)
    is_unsure = any((n not in owed and n >= facts.passed) or facts.is_value(n) for n in gone)
    return facts.is_blind or is_unsure or has_lost_values(facts)


def check_claims(facts, record):
    withheld = undelivered(facts, record) & facts.end.stored
    if withheld and not has(record, "end"):
        return f"the bus still has {sorted(withheld)}"
    if is_needless(facts, record) and not may_have_lost(facts):
        return "nothing was lost"
    was_whole = not facts.gone(0, facts.start)
    if has(record, "truncated") and was_whole and not facts.is_blind:
        return "nothing was truncated at the start"
    return ""


def check_close(facts, record):
    if not facts.closed:
        return ""
    if not has_close(record):
        return "it was not told of the close"
    before = list(itertools.takewhile(lambda item: not has_close([item]), record))
    missing = {number for number in undelivered(facts, before) if number < facts.closed}
    credit = sum(count for kind, count in steps(before) if kind == "loss")
    if len(missing) > credit:
        return f"{sorted(missing)} are missing before the close, with a notice of {credit}"
    return ""


def check_end(facts, record):
    return "the bus was not closed" if has(record, "end") and not facts.may_end else ""


RULES = {
    "silent": check_silence,
    "values": check_values,
    "order": check_order,
    "false": check_claims,
    "close": check_close,
    "ended": check_end,
}


def judge(facts, record):
    """Returns the verdict, and for a fault its explanation."""
    for fault, check in RULES.items():
        if explanation := check(facts, record):
            return fault, explanation
    return NEEDLESS if is_needless(facts, record) else RIGHT, ""
