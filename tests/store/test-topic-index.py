# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reading some topics of a bus: the result, its cost, and the size of the index.

Environment: HEADWAYD: the program.
"""

import contextlib
import itertools
import pathlib
import random
import re
import sqlite3
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from limits_case import DURABLE, MIB, LimitsCase, event
from daemon_harness import main, wait_until
from support import IS_SHORT, SEED


def matches(pattern, topic):
    expression = re.escape(pattern).replace(r"\*", "[^.]+")
    return re.fullmatch(expression + r"(\..+)?" * pattern.endswith(".*"), topic)


class IndexCase(LimitsCase):
    def publish(self, events, sizes=(5000,)):
        events = iter(events)
        for size in itertools.cycle(sizes):
            if not (batch := list(itertools.islice(events, size))):
                return
            self.assertEqual(self.offer("b", batch), len(batch))

    def fill(self, n_topics, **options):
        """Event N has the topic chat.((N - 1) % n_topics), and the last one is the 10th of its
        topic.
        """
        self.call("PUT", "b", {**DURABLE, **options})
        self.publish(event(10, f"chat.{number % n_topics}") for number in range(10 * n_topics))

    def read(self, *patterns, **parameters):
        """Returns the ids, and the gaps."""
        ids, gaps = [], []
        while True:
            page = self.call(
                "GET",
                "b/log?"
                + urllib.parse.urlencode(
                    {"topic": patterns, "limit": 10_000, **parameters}, doseq=True
                ),
            )
            ids += [each["id"] for each in page["events"]]
            gaps += page["gaps"]
            if not page["more"]:
                return ids, gaps
            parameters.pop("last", None)
            parameters["after"] = page["next"]

    def sql(self, statement):
        """Stops headwayd meanwhile."""
        self.assert_clean(self.daemon)
        with contextlib.closing(
            sqlite3.connect(f"{self.folder}/state/headway.db", isolation_level=None)
        ) as file:
            rows = file.execute(statement).fetchall()
        self.start_daemon()
        return rows

    def count_bytes_read(self):
        return int(
            re.search(
                r"rchar: (\d+)",
                pathlib.Path(f"/proc/{self.daemon.pid}/io").read_text(encoding="ascii"),
            )[1]
        )


class ResultTest(IndexCase):
    RARE = ("a", "a.b", "a.b.c", 'é"\\.x', "d.1.2.3.4.5.6.7", "d.1.2.3.4.5.6.8", "d.1.2.3.4.5.7")
    PATTERNS = (
        *RARE,
        "a.*",
        "a.*.c",
        "*.b",
        "d.1.2.3.4.5.6.*",
        "d.1.*",
        'é"\\.*',
        "chat.7",
        "chat.*",
        "none",
        "typed",
    )

    def check(self, chance, topics):
        first = self.call("GET", "b")["firstEventId"]
        for patterns in [(each,) for each in self.PATTERNS] + [
            tuple(chance.sample(self.PATTERNS, 3)) for _ in range(5)
        ]:
            wanted = {
                topic
                for topic in set(topics)
                if any(matches(pattern, topic) for pattern in patterns)
            }
            ids = [
                number
                for number, topic in enumerate(topics, 1)
                if number >= first and topic in wanted
            ]
            after, before = sorted(chance.sample(range(first, len(topics)), 2))
            last = chance.choice((1, 3, 100))
            with self.subTest(patterns, after=after, before=before, last=last):
                self.assertEqual(self.read(*patterns), (ids, []))
                self.assertEqual(
                    self.read(*patterns, after=after, before=before),
                    ([each for each in ids if after < each < before], []),
                )
                self.assertEqual(
                    self.read(*patterns, last=last, before=before),
                    ([each for each in ids if each < before][-last:], []),
                )

    def test_the_same_as_a_scan(self):
        chance, topics = random.Random(SEED), []

        def make(count):
            for _ in range(count):
                topics.append(
                    chance.choice((*self.RARE, "typed"))
                    if chance.random() < 0.004
                    else f"chat.{chance.randrange(3000)}"
                )
                size = 300_000 if chance.random() < 0.0002 else 10
                yield {"type": "typed", "data": 1} if topics[-1] == "typed" else event(
                    size, topics[-1]
                )

        self.begin()
        self.call("PUT", "b", {"ringSize": 20_000})
        self.publish(make(25_000))
        self.check(chance, topics)
        self.call("PATCH", "b", {**DURABLE, "keepBytes": 6 * MIB})
        self.publish(make(25_000), (1, 1, 2, 30, 700))
        self.check(chance, topics)
        self.restart(is_crash=True)
        self.publish(make(3000))
        self.check(chance, topics)


class CostTest(IndexCase):
    def test_only_the_rows_of_a_topic_are_read(self):
        self.begin()
        self.fill(12_000)
        self.publish([event(1, "rare.one")] + [event(10, "chat.0")] * 20_000)
        self.restart(is_crash=True)
        for pattern, parameters, n_ids in (
            ("chat.5", {}, 10),
            ("chat.6000", {"last": 9}, 9),
            ("rare.*", {}, 1),
            ("none", {"last": 1}, 0),
        ):
            before = self.count_bytes_read()
            self.assertEqual(len(self.read(pattern, **parameters)[0]), n_ids)
            self.assertLess(self.count_bytes_read() - before, 2 * MIB, pattern)
        self.assertGreater(self.sql("SELECT sum(length(envelopes)) FROM commits")[0][0], 16 * MIB)

    def test_the_index_of_a_ring_counts_as_its_memory(self):
        self.begin()
        self.call("PUT", "b", {"ringSize": 20_000})
        self.publish(event(10, f"chat.{number}") for number in range(20_000))
        before = self.metric("headway_memory_bytes")
        self.assertEqual(self.read("chat.7"), ([8], []))
        wait_until(
            lambda: self.metric("headway_memory_bytes") > before + 3 * 20_000,
            "a posting for each topic",
        )

    def test_the_index_leaves_with_its_events(self):
        self.begin()
        self.fill(10_000, keepBytes=3 * MIB)
        first = self.call("GET", "b")["firstEventId"]
        [(oldest, size)] = self.sql("SELECT min(last), sum(length(postings)) FROM segments")
        self.assertGreaterEqual(oldest, first)
        self.assertLess(size, 3 * MIB / 10)
        self.call("DELETE", "b")
        wait_until(lambda: self.sql("SELECT count(*) FROM segments") == [(0,)], "an empty index")

    def test_small_commits_index_one_bus_at_a_time(self):
        self.begin()
        buses = [f"b{number}" for number in range(20)]
        for bus in buses:
            self.call("PUT", bus, DURABLE)
            self.offer(bus, [event(130_000)])
        before = self.metric("headway_store_commits_total")
        with ThreadPoolExecutor(len(buses)) as pool:
            list(pool.map(lambda bus: self.offer(bus, [event(2000)]), buses))
        wait_until(
            lambda: self.metric("headway_store_commits_total") > before + len(buses),
            "a commit for each",
        )
        self.assertEqual(
            self.sql("SELECT count(DISTINCT bus), min(first), max(last) FROM segments"),
            [(len(buses), 1, 2)],
        )

    def test_busy_buses_are_all_indexed(self):
        self.begin()
        buses = [f"b{number}" for number in range(32)]
        for bus in buses:
            self.call("PUT", bus, DURABLE)
        with ThreadPoolExecutor(len(buses)) as pool:
            list(pool.map(lambda bus: [self.offer(bus, [event(50_000)]) for _ in range(20)], buses))
        # The last three events of each bus may be in an incomplete segment, and three more in a
        # deferred one.
        self.assertGreaterEqual(
            min(self.sql("SELECT sum(last - first + 1) FROM segments GROUP BY bus"))[0], 14
        )

    def test_small_rows_waste_little_of_their_pages(self):
        self.begin()
        for size in (5000, 10_200) if IS_SHORT else (100, 900, 5000, 10_200):
            self.call("PUT", "b", DURABLE)
            self.publish([event(size)] * (8 * MIB // size), (100,))
            [(wasted,)] = self.sql(
                "SELECT 1.0 * sum(unused) / sum(pgsize) FROM dbstat WHERE name = 'commits'"
            )
            self.assertLess(wasted, 0.035, size)
            self.call("DELETE", "b")
            wait_until(lambda: self.sql("SELECT count(*) FROM commits") == [(0,)], "an empty store")

    def test_a_reservation_comes_before_the_index(self):
        self.begin(store_max_bytes=32 * MIB)
        self.call("PUT", "quiet", {**DURABLE, "keepBytes": 6 * MIB})
        self.call("PUT", "b", {**DURABLE, "keepBytes": 16 * MIB})
        for _ in range(9):
            self.offer("quiet", [event(0, "q")] * 5000)
        self.publish(
            (event(0, f"{number % 4096:x}.a.a.a.a.a.a") for number in range(125_000)), (1000,)
        )
        self.assertEqual(self.call("GET", "quiet")["firstEventId"], 1)
        self.assertGreater(
            self.sql("SELECT sum(length(envelopes)) FROM commits WHERE bus = 2")[0][0], 15.5 * MIB
        )


class DamageTest(IndexCase):
    IDS = list(range(6, 30_000, 3000))

    def setUp(self):
        super().setUp()
        self.begin()
        self.fill(3000)

    def test_a_damaged_index_hides_no_event(self):
        self.assertEqual(self.sql("SELECT count(DISTINCT part) FROM segments"), [(17,)])
        for damage in (
            "UPDATE segments SET postings = zeroblob(length(postings)) WHERE rowid % 2",
            "UPDATE segments SET first = 1",
            "DELETE FROM segments WHERE part < 16",
            "DELETE FROM segments",
        ):
            self.sql(damage)
            self.assertEqual(self.read("chat.5"), (self.IDS, []), damage)

    def test_events_in_front_of_the_index_are_found(self):
        self.sql("DELETE FROM segments")
        self.publish(event(10, "other") for _ in range(5000))
        self.restart()
        self.assertEqual(self.read("chat.5"), (self.IDS, []))

    def test_a_damaged_event_is_a_gap_for_those_who_may_want_it(self):
        self.sql("UPDATE commits SET checksum = 0 WHERE 9006 BETWEEN last - count + 1 AND last")
        ids, gaps = self.read("chat.5")
        self.assertEqual(ids, [each for each in self.IDS if each != 9006])
        self.assertEqual([gap["firstId"] <= 9006 <= gap["lastId"] for gap in gaps], [True])
        self.assertEqual(self.read("chat.1500"), (list(range(1501, 30_000, 3000)), []))


main()
