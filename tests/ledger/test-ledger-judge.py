# SPDX-License-Identifier: LGPL-2.1-or-later
"""The judge of the ledger test accepts correct records, and catches each way to spoil them."""
import dataclasses
import itertools
import operator
import unittest

import crossing
import publisher_judge
import trials
from book import Entry, Snapshot
from reader_judge import Facts, judge
from unittest_tap import main

# Two principals take turns. The events 0 and 4 are values, and the reader starts before 2.
ENTRIES = [Entry(f"t{n}", ("ann", "bob")[n % 2], n in (0, 4)) for n in range(10)]
ALL = set(range(10))
WHOLE = Facts(ENTRIES, ALL, [], Snapshot(2, {0, 1}, {0}), Snapshot(10, ALL, {0, 4}))
DROPPED = dataclasses.replace(WHOLE, end=Snapshot(10, {6, 7, 8, 9}, {4}))
LOSS, UNKNOWN, END = ("loss", 2), ("loss", -1), ("end", "")
LIVE = [2, 3, 4, 5, 6, 7, 8, 9]
GAP = [2, 3, LOSS, 6, 7, 8, 9]


def verdict(facts, items, **changes):
    record = [("event", item, f"t{item}", False) if item in ALL else item for item in items]
    return judge(dataclasses.replace(facts, **changes), record)[0]


class Judge(unittest.TestCase):
    def test_dropping_any_event_or_notice_is_caught(self):
        for facts, items, changes in [
            (WHOLE, LIVE, {}),
            (WHOLE, [1, *LIVE], {"replay": [1]}),
            (WHOLE, [3, 7], {"matching": {1, 3, 7}}),
            (WHOLE, [0, *LIVE], {"replay": [0], "has_values": True}),
            (DROPPED, GAP, {}),
            (DROPPED, [3, 2, LOSS, 7, 9, 6, 8], {"is_fair": True}),
        ]:
            self.assertEqual(verdict(facts, items, **changes), "right")
            for dropped in items:
                spoiled = [item for item in items if item != dropped]
                fault = "values" if dropped == 0 else "silent"
                self.assertEqual(verdict(facts, spoiled, **changes), fault, spoiled)

    def test_a_notice_counts_only_at_its_place(self):
        events = [2, 3, 6, 7, 8, 9]
        for notice in LOSS, UNKNOWN:
            for place in range(len(events) + 1):
                moved = [*events[:place], notice, *events[place:]]
                self.assertEqual(verdict(DROPPED, moved), "right" if place == 2 else "silent")
        self.assertEqual(verdict(DROPPED, [2, 3, 7, LOSS, 6, 8, 9], is_fair=True), "silent")

    def test_a_low_count_or_truncated_covers_no_loss(self):
        for notice in ("loss", 1), ("truncated",):
            self.assertEqual(verdict(DROPPED, [2, 3, notice, 6, 7, 8, 9]), "silent")

    def test_the_end_covers_only_what_follows_it(self):
        self.assertEqual(verdict(WHOLE, [2, 3, END], may_end=True), "right")
        self.assertEqual(verdict(WHOLE, [2, 4, END], may_end=True), "silent")
        self.assertEqual(verdict(WHOLE, [2, 3, END]), "ended")

    def test_a_reader_that_has_waited_is_told_of_the_loss_and_then_of_the_close(self):
        facts = dataclasses.replace(WHOLE, end=Snapshot(10, set(), set()), closed=10, may_end=True)
        for close in END, ("closed",):
            for items in [*LIVE, close], [UNKNOWN, close]:
                self.assertEqual(verdict(facts, items), "right")
            self.assertEqual(verdict(facts, [close, UNKNOWN]), "close")
        for items in [UNKNOWN], [END], [LOSS, END]:
            self.assertEqual(verdict(facts, items), "close")

    def test_repeated_swapped_early_and_unmatched_events_are_caught(self):
        for number in LIVE:
            self.assertEqual(verdict(WHOLE, sorted([*LIVE, number])), "order")
            self.assertEqual(verdict(WHOLE, LIVE, matching=ALL - {number}), "order")
        self.assertEqual(verdict(WHOLE, [3, 2, *LIVE[2:]]), "order")
        self.assertEqual(verdict(WHOLE, [1, *LIVE]), "order")

    def test_fair_keeps_the_order_of_each_principal(self):
        self.assertEqual(verdict(WHOLE, [4, 2, 3, *LIVE[3:]], is_fair=True), "order")
        self.assertEqual(verdict(WHOLE, [3, *LIVE], is_fair=True), "order")
        self.assertEqual(verdict(WHOLE, [3, *LIVE], is_fair=True, may_repeat=True), "right")

    def test_a_value_that_is_gone_has_to_be_taken_back(self):
        facts = dataclasses.replace(DROPPED, has_values=True, replay=[0])
        for removal in ("reset",), ("event", None, "t0", True):
            self.assertEqual(verdict(facts, [0, 2, 3, LOSS, removal, 4, 6, 7, 8, 9]), "right")
        self.assertEqual(verdict(facts, [0, 2, 3, LOSS, 4, 6, 7, 8, 9]), "values")

    def test_a_needless_notice_is_a_fault_unless_headwayd_cannot_know(self):
        self.assertEqual(verdict(WHOLE, [UNKNOWN, *LIVE]), "false")
        self.assertEqual(verdict(DROPPED, [UNKNOWN, *LIVE]), "false")
        self.assertEqual(verdict(WHOLE, [UNKNOWN, *LIVE], is_blind=True), "needless")
        self.assertEqual(verdict(WHOLE, [("truncated",), *LIVE]), "false")
        self.assertEqual(verdict(WHOLE, GAP, is_blind=True), "false")

    def test_an_unmatched_event_before_the_position_of_a_reader_excuses_nothing(self):
        facts, items = dataclasses.replace(DROPPED, matching=ALL - {5}), [
            2,
            3,
            4,
            UNKNOWN,
            6,
            7,
            8,
            9,
        ]
        self.assertEqual(verdict(facts, items, passed=5), "needless")
        self.assertEqual(verdict(facts, items, passed=6), "false")

    def test_a_flood_on_another_topic_excuses_nothing_if_the_bus_knows_that(self):
        quiet = {2, 4, 6, 8}
        start, end = Snapshot(2, set(), set()), Snapshot(10, quiet, set())
        facts = Facts(ENTRIES, quiet, [], start, end, knows_topics=True)
        self.assertEqual(verdict(facts, [2, 4, 6, 8]), "right")
        self.assertEqual(verdict(facts, [LOSS, 6, 8]), "false")
        for notice in LOSS, ("truncated",):
            self.assertEqual(verdict(facts, [notice, 2, 4, 6, 8]), "false")
            self.assertNotEqual(verdict(facts, [notice, 2, 4, 6, 8], knows_topics=False), "false")


class Selection(unittest.TestCase):
    def test_a_sample_has_every_possible_pair_and_depends_only_on_its_seed(self):
        table = crossing.Table(dict.fromkeys("abcd", "123"), {"equal": lambda c: c.a == c.b})
        sample = crossing.sample(table.cells(), 0, 1)
        self.assertEqual(len(crossing.combinations(sample, crossing.PAIRS)), 6 * 9 - 3)
        self.assertLess(len(sample), len(table.cells()))
        self.assertEqual(sample, crossing.sample(table.cells(), 0, 1))

    def test_a_sample_can_have_every_possible_triple(self):
        impossible = {
            "a pair": lambda c: c.a == c.b,
            "a triple": lambda c: (c.c, c.d, c.e) == ("1", "2", "3"),
        }
        cells = crossing.Table(dict.fromkeys("abcde", "123"), impossible).cells()
        samples = [crossing.sample(cells, 0, seed, crossing.TRIPLES) for seed in range(5)]
        for seed, sample in enumerate(samples):
            for dimensions in itertools.combinations(range(5), 3):
                project = operator.itemgetter(*dimensions)
                self.assertEqual(set(map(project, sample)), set(map(project, cells)))
            self.assertLess(len(sample), len(cells) / 2)
            self.assertEqual(sample, crossing.sample(cells, 0, seed, crossing.TRIPLES))
        self.assertNotEqual(set(samples[0]), set(samples[1]))

    def test_a_comparison_finds_the_cells_that_became_wrong(self):
        right, wrong = ("right", ""), ("silent", "")
        earlier, now = {"a": right, "b": wrong, "c": wrong}, {"a": wrong, "b": wrong, "c": right}
        self.assertEqual(trials.worse(now, earlier), {"a": wrong})


class Publishers(unittest.TestCase):
    def verdict(self, log, *record, **options):
        return publisher_judge.judge(publisher_judge.Facts(4, [[0], log], **options), record)[0]

    def test_each_item_of_a_report_is_needed(self):
        for record in (
            [("refused", 2), ("doubt", 3)],
            [("count", 1), ("count", 1)],
            [("count", 1), ("failed", 3)],
        ):
            self.assertEqual(self.verdict([1], *record), "right")
            self.assertEqual(self.verdict([], *record), "silent loss")
            self.assertEqual(self.verdict([1], *record, may_fail=False), "needless failure")
            for item in record:
                self.assertEqual(self.verdict([1], item), "silent loss")

    def test_what_a_program_is_told_must_be_true(self):
        for success in ("confirmed", 3), ("flushed",):
            self.assertEqual(self.verdict([1, 2, 3], success), "right")
            self.assertEqual(self.verdict([1, 2], ("count", 1), success), "false success")
        self.assertEqual(self.verdict([1, 2, 3], ("doubt", 0)), "right")
        self.assertEqual(self.verdict([1, 2, 3], ("refused", 0)), "false refusal")

    def test_a_program_must_survive_its_reports(self):
        self.assertEqual(self.verdict([1, 2, 3], ("crashed", 6)), "crash")
        self.assertEqual(self.verdict([1, 2, 3], *[("report",)] * 12), "right")
        self.assertEqual(self.verdict([1, 2, 3], *[("report",)] * 13), "endless reports")

    def test_events_come_once_and_in_order(self):
        self.assertEqual(self.verdict([1, 2, 1, 2, 3]), "duplicate")
        self.assertEqual(self.verdict([1, 2, 1, 2, 3], may_repeat=True), "right")
        self.assertEqual(self.verdict([1, 3, 2], may_repeat=True), "disorder")


if __name__ == "__main__":
    main()
