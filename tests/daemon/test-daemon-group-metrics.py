#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""How an operator sees trouble with jobs: the metrics of each group, their alert rules, and
`headway top`.
"""
import json
import contextlib
import os
import pathlib
import re
import subprocess
import sys
import time

from daemon_harness import main, wait_until
from jobs_case import G, JobsCase
from limits_case import DAY_MS, MIB, QUEUE, event
from support import needs

HERE = pathlib.Path(__file__).resolve().parent
RULES = HERE.parent.parent / "data" / "prometheus" / "alerts.yml"


class MetricsTest(JobsCase):
    def scrape(self, token=None):
        with contextlib.closing(self.daemon.http()) as connection:
            connection.request(
                "GET", "/metrics", headers={"Authorization": f"Bearer {token}"} if token else {}
            )
            answer = connection.getresponse()
            self.assertEqual(answer.status, 200)
            return answer.read().decode()

    def labeled(self, token=None):
        return set(
            re.findall(r'(?m)^headway_group_paused{bus="(.+)",group="(.+)"}', self.scrape(token))
        )

    def test_each_group_has_its_series_on_both_transports(self):
        self.begin_jobs("a" * 21)
        self.settle(G, "ack", self.take(G, 5))
        self.settle(G, "nack", self.take(G, 4), retry=False)
        self.settle(G, "nack", self.take(G, 3), delayMs=DAY_MS)
        self.take(G, 2)
        self.cancel(ids=[21])
        self.call("PUT", G, {"paused": True})
        wait_until(
            lambda: 'headway_group_oldest_waiting_seconds{bus="b",group="g"} 0'
            not in self.scrape(),
            "a second",
        )
        text, listed = self.scrape(), self.client().metrics()
        for name, label, values in (
            ("jobs", "state", {"waiting": 6, "running": 2, "retrying": 3, "failed": 4}),
            ("jobs_finished_total", "outcome", {"done": 5, "cancelled": 1, "lost": 0}),
        ):
            for word, value in values.items():
                self.assertIn(
                    f'\nheadway_group_{name}{{bus="b",group="g",{label}="{word}"}} {value}\n', text
                )
                self.assertEqual(
                    listed[f"headway_group_{name}", ("bus", "b"), ("group", "g"), (label, word)],
                    value,
                )
        for line in (
            'group_workers{bus="b",group="g"} 1',
            'group_paused{bus="b",group="g"} 1',
            "groups_unlabeled 0",
            'jobs{state="in_flight"} 2',
        ):
            self.assertIn(f"\nheadway_{line}\n", text)
        self.call("DELETE", G)
        self.assertEqual(self.labeled(), set())

    def value(self, series):
        return int(self.scrape().split(f"\nheadway_{series} ")[1].split()[0])

    def test_a_full_queue_has_its_own_reason_and_shows_its_room(self):
        def room():
            return [self.value(f'queue_{name}_bytes{{bus="b"}}') for name in ("free", "room")]

        self.begin_jobs("", {**QUEUE, "keepBytes": MIB})
        self.assertEqual(room(), [MIB, MIB])
        self.call("POST", "b/events", event(5000, principal="small"))
        small = self.call("GET", "b")["backlogBytes"]
        self.fill_queue("b", 30_000, "a")
        for reason, count in ("full", 1), ("rate", 0):
            self.assertEqual(self.value(f'publish_rejected_total{{reason="{reason}"}}'), count)
        bus = self.call("GET", "b")
        self.assertEqual(bus["backlogBytes"], bus["storeBytes"])
        self.assertEqual(bus["largestBacklogBytes"], bus["backlogBytes"] - small)
        self.assertNotIn("backlogBytes", self.call("GET", "/session/b"))
        free, left = before = room()
        self.assertEqual(free, MIB - bus["backlogBytes"])
        self.assertEqual(self.client().metrics()["headway_queue_room_bytes", ("bus", "b")], left)
        self.assertEqual(self.ask("POST", "b/events", event(left, principal="a"))[0], 429)
        self.work_off(G, "nack", retry=False)
        self.restart()
        wait_until(lambda: room() == before, "the backlogs of the failed jobs")
        self.call("POST", "b/events", event(left - 300, principal="a"))
        self.assertEqual(room()[1], 0)
        self.call("DELETE", "b")
        wait_until(lambda: 'bus="b"' not in self.scrape(), "the store to take the close")

    def test_queues_have_series_without_a_group(self):
        def queues(token=None):
            return re.findall(r'(?m)^headway_queue_room_bytes{bus="(.+)"}', self.scrape(token))

        self.begin()
        self.call("PUT", "plain", {})
        self.call("PUT", "plain/groups/g", {})
        for bus in "headquarters", "secret":
            self.call("PUT", bus, QUEUE)
        self.assertEqual(queues(), ["headquarters", "secret"])
        self.assertEqual(queues(self.token("some", "subscribe headway")), queues())
        self.assertEqual(self.value("queues_unlabeled"), 0)

    def test_the_oldest_running_job_is_the_one_that_started_first(self):
        def age():
            return self.value('group_oldest_running_seconds{bus="b",group="g"}')

        # The job with the higher id starts first, so that neither the order of the stored records
        # nor that in which retention holds the jobs is the order of their starts.
        self.begin_jobs("aa", retryMs=0)
        self.assertEqual(age(), 0)
        first, second = self.take(G, 2)
        wait_until(lambda: age() >= 2, "two seconds")
        self.settle(G, "nack", [first])
        start = time.monotonic()
        wait_until(lambda: self.take(G), "the second attempt")
        self.settle(G, "extend", [second])
        self.assertGreaterEqual(age(), 2)
        self.restart()
        self.assertGreaterEqual(age(), 2)
        self.call("PATCH", "b", {"keepSeconds": 1})
        wait_until(lambda: self.call("GET", "b").get("heldEvents") == 2, "the held events")
        self.assertGreaterEqual(age(), 2)
        self.settle(G, "ack", [second])
        self.assertLessEqual(age(), time.monotonic() - start + 0.1)

    def test_the_bus_headway_is_enough_for_all_series_and_gives_no_event(self):
        self.begin_jobs("a")
        token = self.token("prometheus", "subscribe headway")
        self.assertEqual(self.labeled(token), {("b", "g")})
        self.assertEqual(self.ask("GET", "b/log", token=token)[0], 403)

    def test_a_stream_that_waits_at_a_full_queue_counts_as_a_refusal(self):
        self.begin_jobs("", {**QUEUE, "keepBytes": MIB})
        self.fill_queue("b", 30_000, "a")
        connection = self.enterContext(contextlib.closing(self.daemon.http()))
        line = json.dumps(event(60_000, principal="a"))
        connection.request("POST", "/bus/b/events", line, {"Content-Type": "application/x-ndjson"})
        wait_until(lambda: self.value('publish_rejected_total{reason="full"}') == 2, "the count")
        self.work_off(G)
        self.assertEqual(connection.getresponse().status, 200)

    def test_an_account_with_too_many_groups_displaces_only_its_own(self):
        self.begin()
        for bus in "az":
            self.call("PUT", bus, {})
        for number in range(239):
            self.call("PUT", f"a/groups/g{number:03}", {})
        token = self.token("quiet", "work z")
        for number, n_unlabeled in (1, 0), (2, 1):
            self.call("PUT", f"z/groups/g{number}", {}, token)
            self.assertIn(f"\nheadway_groups_unlabeled {n_unlabeled}\n", self.scrape())
        self.assertEqual(
            self.labeled(),
            {("a", f"g{number:03}") for number in range(238)} | {("z", "g1"), ("z", "g2")},
        )
        checked = subprocess.run(
            [sys.executable, HERE.parent / "wire" / "check-prometheus.py"],
            input=self.scrape(),
            capture_output=True,
            text=True,
        )
        self.assertEqual(checked.returncode, 0, checked.stdout)

    @needs("promtool")
    def test_promtool_accepts_the_metrics_and_the_alert_rules(self):
        self.begin_jobs("a")
        text = self.scrape()
        for name in re.findall(r"headway_\w+", RULES.read_text()):
            self.assertIn(f"# TYPE {name} ", text)
        for arguments in (
            ["check", "metrics"],
            ["check", "rules", RULES],
            ["test", "rules", HERE / "alerts-test.yml"],
        ):
            done = subprocess.run(
                ["promtool", *arguments], input=text, capture_output=True, text=True
            )
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def losses(self):
        """The sum of the series that the alert about lost events watches."""
        rule = RULES.read_text().partition("alert: HeadwayEventsLost")[2].partition("labels:")[0]
        series = tuple(re.findall(r"increase\((.*?)\[", rule))
        lines = self.scrape().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(series))

    def test_the_alert_sees_the_losses_of_every_kind_of_subscriber(self):
        self.begin()
        client = self.client()
        kinds = "", "fair=1", "mode=routed", "mode=broadcast", "maxQueued=16"
        readers = [("bus", kind) for kind in kinds] + [("session", ""), ("session", "fair=1")]
        for number, (root, query) in enumerate(readers):
            with self.subTest(root=root, query=query):
                bus = f"news{number}"
                self.call("PUT", bus, {"ringSize": 4})
                before = self.losses()
                stream = self.stream(self.daemon, bus, root=root, query=f"?{query}")
                client.publish(bus)
                self.assertEqual(self.losses(), before)
                client.publish_many(bus, 100, f'"{"x" * 40000}"')
                self.call("DELETE", bus)
                stream.read_to_end()
                self.assertGreater(self.losses(), before)

    def test_the_alert_sees_a_late_resume_but_no_replay_from_the_oldest_event(self):
        self.begin()
        self.call("PUT", "news", {"ringSize": 4})
        self.client().publish_many("news", 10)
        for root, position, is_loss in ("bus", 0, False), ("bus", 1, True), ("session", 1, True):
            with self.subTest(root=root, position=position):
                before = self.losses()
                header = f"Last-Event-ID: {position}"
                self.stream(self.daemon, "news", header, root=root).read_frames(4)
                self.assertEqual(self.losses() > before, is_loss)

    def test_top_says_which_jobs_have_no_worker_and_which_groups_are_paused(self):
        def top():
            environment = {
                **os.environ,
                "LC_ALL": "C.UTF-8",
                "DBUS_SESSION_BUS_ADDRESS": self.message_bus.address,
            }
            return subprocess.check_output(
                [os.environ["HEADWAY"], "top", "--once"], text=True, env=environment
            )

        self.begin_jobs("aaa")
        for bus in "new", "paused", "served":
            self.call("PUT", bus, QUEUE)
            self.call("POST", f"{bus}/events", [event(1)] * (1 if bus == "new" else 2))
        self.call("PUT", "paused/groups/g", {"paused": True})
        self.take("served/groups/g")
        wait_until(lambda: self.call("GET", G)["blocked"] == "no-worker", "the absence of a worker")
        self.assertRegex(
            top(),
            r"(?s)\nnew +1( +0){4} +\ds\n.*\nSTALLED +WHY\nb +3 jobs are waiting with no worker\n"
            r"new +1 job is waiting with no worker\npaused +1 group is paused\n\Z",
        )


if __name__ == "__main__":
    main()
