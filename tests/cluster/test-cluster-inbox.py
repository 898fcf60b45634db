#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Events and jobs that SQL publishes.

With HEADWAY_LONG in the environment, the tests have their full size.
"""
import contextlib
import json
import os
import random
import re
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_harness import HERE, Machine, main, read_text, wait_until
from explain_case import ExplainCase
from leader_case import MIB, JobsCase, count, settle, take, work_off
from servers import PROGRAMS
from support import IS_LONG, IS_SHORT, SEED, long


@long(also_small=True)
class InboxTest(JobsCase):
    def data(self, machine, total):
        wait_until(
            lambda: self.sql("SELECT count(*) - count(refused) FROM headway.inbox") == "0",
            "an empty inbox",
        )
        machine.wait_for(total)
        return [
            event["data"]
            for event in map(json.loads, machine.shell("headway log jobs --json").splitlines())
        ]

    def test_only_what_commits_is_published_however_late(self):
        a, b = self.pair()
        slow = self.open_session()
        slow("BEGIN; SELECT headway.publish('jobs', 't', '\"late\"')")
        self.sql("BEGIN; SELECT headway.publish('jobs', 't', '\"never\"'); ROLLBACK")
        self.sql(
            "SELECT headway.publish('jobs', 't', '\"soon\"', at => now() + '1 s'), headway.publish('jobs', 't', NULL)"
        )
        self.assertEqual(self.data(b, 2), [None, "soon"])
        time.sleep(60 if IS_LONG else 0)
        a.post({})
        slow("COMMIT")
        self.assertEqual(self.data(b, 4), [None, "soon", 1, "late"])

    def test_serializable_transactions_do_not_conflict_and_meet_the_limit(self):
        self.machine("a").join(keepBytes=MIB)
        sessions = [self.open_session(), self.open_session()]
        publish = "SELECT headway.publish('jobs', 't', to_jsonb(repeat('x', 300000)), at => now() + '1 h')"
        for statement in "BEGIN ISOLATION LEVEL SERIALIZABLE", publish, publish, "COMMIT":
            self.assertEqual([session(statement) for session in sessions], ["", ""])
        wait_until(
            lambda: "is full"
            in sessions[0](f"BEGIN ISOLATION LEVEL SERIALIZABLE; {publish}; ROLLBACK"),
            "the limit",
        )
        self.sql("UPDATE headway.inbox SET refused = now()")
        wait_until(lambda: sessions[0](publish) == "", "room")
        self.sql("UPDATE headway.inbox SET refused = now()")
        wait_until(
            lambda: self.sql("SELECT FROM headway.sweep(); SELECT count(*) FROM headway.inbox")
            == "4",
            "the sweep",
        )

    def test_a_role_needs_only_its_permission(self):
        a = self.machine("a").join()
        self.sql("CREATE USER shop")
        self.addCleanup(self.sql, "DROP OWNED BY shop; DROP USER shop")
        shop = self.open_session("shop")
        publish = "SELECT headway.publish('jobs', 't', '1', principal => {})".format
        self.assertIn("permission denied", shop(publish("NULL")))
        self.sql("SELECT headway.allow('shop', 'other')")
        self.assertIn('may not publish to bus "jobs"', shop(publish("NULL")))
        self.sql("SELECT headway.allow('shop', 'jobs')")
        self.assertEqual(shop(publish("NULL")), "")
        self.assertIn("may not publish as", shop(publish("'customer'")))
        self.sql("SELECT headway.allow('shop', 'jobs', true)")
        self.assertEqual(shop(publish("'customer'")), "")
        for name in "sql:postgres", "token:web", "prog:x@a", "", "a b":
            self.assertRegex(shop(publish(f"'{name}'")), "may not publish as|invalid principal")
        for statement in (
            "SELECT * FROM headway.inbox",
            "SELECT headway.allow('shop', 'x')",
            "SELECT headway.end_sessions(NULL)",
            "SELECT headway.put_reports('x', '{\"jobs\": []}')",
        ):
            self.assertIn("permission denied", shop(statement))
        self.sql("SELECT headway.disallow('shop', 'jobs')")
        self.assertIn("may not publish to", shop(publish("NULL")))
        self.data(a, 2)
        self.assertEqual(
            sorted(event["principal"] for event in a.call("GET", "/log")["events"]),
            ["customer", "sql:shop"],
        )

    def test_sql_refuses_what_headwayd_refuses(self):
        a = self.machine("a").join()
        session = self.open_session()
        source = read_text(HERE / "../../src/engine/event/topic.c")
        types = re.findall(r'"(\w+)",', source.partition("reserved_types[]")[2].partition("}")[0])
        topics = [
            "",
            "a.",
            ".a",
            "a..b",
            "a*",
            "headway.x",
            "headway",
            "ü x'\"\\",
            "a\tb",
            "a\x7f",
            "a\x85",
            "a\n",
            "é" * 128,
            "é" * 129,
            "a." * 19 + "a",
            "a." * 20 + "a",
        ]
        types += ["", "é", "headway.x", "a:b/c", "x" * 129]
        for topic, kind in [*((topic, "x") for topic in topics), *(("t", kind) for kind in types)]:
            output = session(f"SELECT headway.publish('jobs', $q${topic}$q$, '1', $q${kind}$q$)")
            status = a.ask("POST", "/events", {"topic": topic, "type": kind, "data": 1})[0]
            self.assertEqual(output == "", status == 200, (topic, kind, output))
        self.assertIn("no cluster bus", session("SELECT headway.publish('other', 't', '1')"))
        self.assertEqual(
            (len(self.data(a, 10)), self.sql("SELECT count(*) FROM headway.inbox")), (10, "0")
        )

    def test_a_row_that_cannot_be_published_is_set_aside(self):
        a, b = self.pair()
        self.sql(
            "SELECT headway.publish('jobs', 't', d) FROM unnest(ARRAY[to_jsonb(repeat('é', 2000000)), "
            "(repeat('[', 200) || repeat(']', 200))::jsonb, '3']) d; "
            "SELECT headway.publish('jobs', 't', to_jsonb(repeat('4', 900000)), at => now() + '1 h') FROM generate_series(1, 5)"
        )
        wait_until(
            lambda: "\ninbox        1 waiting, 2 refused\n" in b.shell("headway info jobs"),
            "the counts",
        )
        self.assertIn('headway_inbox_rows{state="refused"} 2', b.shell("headway metrics"))
        self.assertEqual(
            self.sql("SELECT split_part(reason, ':', 1) FROM headway.inbox ORDER BY number"),
            "too_large\ninvalid_json",
        )
        self.assertEqual([event["data"] for event in a.call("GET", "/log")["events"]], [3])
        self.sql(
            "UPDATE headway.inbox SET refused = refused - interval '7 days'; SELECT headway.sweep()"
        )
        self.assertEqual(self.sql("SELECT left(data, 2) FROM headway.inbox"), '"4')

    def test_on_a_full_queue_rows_wait_in_order_and_others_go_on(self):
        _, b = self.queue(keepBytes=MIB)
        flood = (
            "SELECT headway.publish('jobs', 't', jsonb_build_array(n, repeat('x', n * 7919 % 3000)), principal => 'flood') "
            "FROM generate_series({}, {}) n"
        ).format
        self.sql(flood(1, 500))
        wait_until(lambda: count(b).get("waiting", 0) > 200, "a full queue")
        self.assertIn("is full for role", self.open_session()(flood(1, 600)))
        self.sql("SELECT headway.publish('jobs', 't', '[0]', principal => 'quiet')")
        wait_until(
            lambda: b.call("GET", "/jobs?principal=quiet")["jobs"], "the job of the other principal"
        )
        events = []
        wait_until(lambda: events.extend(work_off(b)) or len(events) > 500, "all jobs")
        self.assertEqual(
            [event["data"][0] for event in events if event["principal"] == "flood"],
            list(range(1, 501)),
        )

    def test_a_leader_that_is_killed_while_it_drains_publishes_each_row_once(self):
        machines = dict(zip("ab", self.pair(keepBytes=64 * MIB)))
        batch = 50_000 if IS_LONG else 3000 if IS_SHORT else 10_000
        total = n_kills = 0
        dice = random.Random(SEED)
        while (
            (is_draining := self.sql("SELECT EXISTS (SELECT FROM headway.inbox)") == "t")
            or n_kills < 2
            or total < 2 * batch
        ):
            if not is_draining:
                self.sql(
                    f"SELECT count(headway.publish('jobs', 't', to_jsonb(n))) FROM generate_series({total + 1}, {total + batch}) n"
                )
                total += batch
            time.sleep(dice.uniform(0.1, 0.4) if IS_LONG else dice.uniform(0, 0.2))
            if leader := machines.get(
                self.sql("SELECT node FROM headway.bus JOIN headway.session ON id = leader")
            ):
                leader.daemon.stop(signal.SIGKILL)
                leader.start()
                n_kills += 1
        self.assertEqual(self.data(machines["a"], total), list(range(1, total + 1)))


class RowsAreJobsTest(JobsCase):
    def publish(self, total=1, topic="'t'", size=0, **arguments):
        more = "".join(f", {name} => {value}" for name, value in arguments.items())
        self.sql(
            f"SELECT count(headway.publish('jobs', {topic}, jsonb_build_array(n, repeat('x', {size})){more})) "
            f"FROM generate_series(1, {total}) n"
        )

    def count_rows(self):
        return int(self.sql("SELECT count(*) FROM headway.inbox"))

    def flood(self, machine, topic="'flood'", total=690):
        """Leaves rows that wait for room."""
        self.publish(total, topic, 1000)
        wait_until(lambda: count(machine).get("waiting", 0) > 300, "a full queue")
        self.assertGreater(self.count_rows(), 100)

    def test_a_row_counts_from_its_commit(self):
        machines = self.queue()
        session = self.open_session()
        for turn in range(12):
            machine = machines[turn % 2]
            session("SELECT headway.publish('jobs', 't', '1')")
            if turn % 3 == 0:
                self.assertFalse(machine.call("GET", "/jobs?wait=300ms")["finished"])
                self.assertEqual(count(machine)["waiting"], 1)
                work_off(machine)
            elif turn % 3 == 1:
                self.assertEqual(machine.call("POST", "/jobs/cancel", {"all": True})["count"], 1)
            else:
                self.assertNotIn(
                    "empty",
                    machine.call("POST", "/groups/g/take", {"untilEmpty": True, "waitMs": 0}),
                )
                self.assertEqual(
                    machine.call("POST", "/jobs/cancel", {"states": ["waiting", "running"]})[
                        "count"
                    ],
                    1,
                )
                machine.call("DELETE", "/groups/g", None, 204)
                machine.call("PUT", "/groups/g", {"from": "now"}, 201)
        machines[1].shell("headway wait jobs --timeout=20")

    def test_the_commands_wait_for_the_row_that_a_job_commits(self):
        a, b = self.queue()
        self.publish()
        chain = (
            f"n=$HEADWAY_ID; echo $n; [ $n = 6 ] || {PROGRAMS}/psql -Xqt {self.servers.first.address()} "
            "-c \"DO 'BEGIN PERFORM headway.publish(''jobs'', ''t'', ''1''); END'\""
        )
        with ThreadPoolExecutor() as pool:
            waiter = pool.submit(a.shell, "headway wait jobs; headway group list jobs --json")
            done = subprocess.run(
                ["headway", "work", "jobs", "g", "--until-empty", "--", "sh", "-c", chain],
                env=b.environment,
                capture_output=True,
                text=True,
                timeout=60,
                check=True,
            )
            self.assertEqual(
                (done.stdout.split(), json.loads(waiter.result())[0]["done"]), (list("123456"), 6)
            )

    def test_rows_for_another_group_keep_nobody_waiting(self):
        a, _ = self.queue()
        a.call("PUT", "/groups/idle", {"topics": ["none"]}, 201)
        session = self.open_session()
        with ThreadPoolExecutor() as pool:
            waiter = pool.submit(a.shell, "sleep 0.2; headway wait jobs --group=idle --timeout=20")
            while not waiter.done():
                session("SELECT headway.publish('jobs', 't', '1')")
            waiter.result()

    def test_cancel_all_reaches_the_rows_that_wait_for_room_and_no_newer_ones(self):
        a, b = self.queue(keepBytes=MIB)
        self.flood(a)
        self.assertEqual(b.call("POST", "/jobs/cancel", {"topics": ["other"]})["count"], 0)
        a.daemon.kill(signal.SIGSTOP)
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(b.call, "POST", "/jobs/cancel", {"all": True})
            wait_until(lambda: self.sql("SELECT 1 FROM headway.mail"), "the request")
            self.publish(3, "'newer'")
            b.post({"topic": "newer"})
            a.daemon.kill(signal.SIGCONT)
            self.assertEqual(answer.result()["count"], 690)
        self.assert_counts(b, cancelled=690, waiting=4)
        self.assertEqual({event["topic"] for event in work_off(b)}, {"newer"})

    def test_rows_that_another_group_holds_up_are_neither_done_nor_cancelled(self):
        a, _ = self.queue(keepBytes=MIB)
        a.call("PUT", "/groups/slow", {}, 201)
        self.flood(a)
        self.assertIn(
            "still has rows in its inbox", a.shell("headway cancel jobs --all --group=g", 1)
        )
        self.assertFalse(a.call("GET", "/jobs?group=g&wait=300ms")["finished"])
        a.shell("headway cancel jobs --all; headway wait jobs")
        self.assertEqual((count(a), self.count_rows()), ({"cancelled": 690}, 0))

    @long(also_small=True)
    def test_other_topics_pass_a_flood_in_their_order(self):
        a = self.machine("a").join(whenFull="refuse", keepBytes=2 * MIB)
        a.call("PUT", "/groups/g", {"by": "topic"}, 201)
        self.flood(a, total=1400)
        self.publish(2100 if IS_LONG else 600, "'quiet.' || n * 7919 % 2099")
        wait_until(
            lambda: self.sql("SELECT count(*) FROM headway.inbox WHERE topic <> 'flood'") == "0",
            "the quiet topics",
        )
        self.assertGreater(self.count_rows(), 100)
        events = []
        wait_until(
            lambda: events.extend(work_off(a)) or a.call("GET", "/jobs?wait=1s")["finished"],
            "all jobs",
        )
        for is_flood in True, False:
            numbers = [
                each["data"][0]
                for each in sorted(events, key=lambda each: each["id"])
                if (each["topic"] == "flood") == is_flood
            ]
            self.assertEqual(
                numbers, list(range(1, 1 + (1400 if is_flood else 2100 if IS_LONG else 600)))
            )

    def test_without_a_group_by_topic_no_row_passes(self):
        a, _ = self.queue(keepBytes=MIB)
        self.flood(a)
        self.publish(1, "'small'")
        self.assertEqual(a.call("GET", "/jobs?topic=small")["jobs"], [])

    def test_a_row_with_a_time_is_a_scheduled_event(self):
        a, b = self.queue()
        self.publish(2, at="now() + '1 day'")
        self.assertEqual(
            [each["event"]["principal"] for each in b.call("GET", "/scheduled")["events"]],
            ["sql:postgres"] * 2,
        )
        self.publish(at="now() + '1 day'")
        b.post({"delayMs": 3_600_000})
        self.assertEqual(
            (
                b.shell("headway scheduled jobs --cancel-all --owner=sql:postgres"),
                self.count_rows(),
            ),
            ("3\n", 0),
        )
        self.publish(at="now() + '3 s'")
        self.assertEqual(len(b.call("GET", "/scheduled")["events"]), 2)
        a.daemon.stop(signal.SIGKILL)
        self.assert_counts(b, waiting=1)

    def test_rows_that_the_schedule_cannot_take_are_published_and_cancelled(self):
        a, _ = self.queue(keepBytes=MIB)
        self.publish(500, size=1000, at="now() + '1 day'")
        self.publish(principal="'other'", at="now() + '2 days'")
        self.assertIn("other", a.shell("headway scheduled jobs"))
        self.assertGreater(self.count_rows(), 300)
        self.publish(1, "'soon'", 1100, at="now() + '1 s'")
        self.assertEqual(take(a, waitMs=20_000)[0]["event"]["topic"], "soon")
        self.assertEqual(a.shell("headway scheduled jobs --cancel-all --owner=sql:shop"), "0\n")
        self.assertEqual(
            (a.shell("headway scheduled jobs --cancel-all"), self.count_rows()), ("501\n", 0)
        )
        self.assertNotIn("security", a.daemon.errors())

    def test_a_cancellation_by_topic_follows_the_rows_that_take_its_room(self):
        a, b = self.queue(keepBytes=MIB)
        self.flood(a)
        self.assertEqual(b.shell("headway cancel jobs --topic=flood"), "690\n")

    def test_smaller_rows_do_not_take_the_room_of_a_scheduled_one(self):
        a, _ = self.queue(keepBytes=MIB)
        self.flood(a)
        self.publish(1, "'due'", 5000, at="now() + '1.5 s'")
        self.assertEqual(len(a.call("GET", "/scheduled")["events"]), 1)
        time.sleep(1.5)
        for _ in range(10):
            settle(a, "ack", take(a))
            time.sleep(0.3)
        self.assertTrue(a.call("GET", "/jobs?topic=due")["jobs"])

    def test_wait_includes_a_due_row_that_waits_in_the_schedule(self):
        a, _ = self.queue(keepBytes=MIB)
        for _ in range(3):
            self.publish(450, size=1000)
            self.publish(1, "'due'", 120_000, at="now() + '0.7 s'")
            a.call("GET", "/scheduled")
            time.sleep(0.75)
            jobs = take(a, 1024)
            self.assertEqual(len(jobs), 450)
            settle(a, "ack", jobs)
            answer = a.call("POST", "/groups/g/take", {"untilEmpty": True, "waitMs": 0})
            self.assertNotIn("empty", answer)
            settle(a, "ack", answer["jobs"] or take(a, waitMs=5000))

    def test_wait_sees_a_row_whose_job_fails_at_once(self):
        a, b = self.queue()
        with ThreadPoolExecutor() as pool:
            a.daemon.kill(signal.SIGSTOP)
            waiter = pool.submit(b.shell, "headway wait jobs", 1)
            wait_until(lambda: self.sql("SELECT 1 FROM headway.mail"), "the request")
            self.publish()
            a.daemon.kill(signal.SIGCONT)
            settle(a, "nack", take(a, waitMs=5000), retry=False)
            self.assertIn('job 1 of group "g" failed', waiter.result())

    def test_rows_from_before_the_migration_and_of_a_removed_bus_are_no_exception(self):
        a = self.machine("a").join()
        self.sql(
            "BEGIN; SELECT headway.publish('jobs', topic, '1') FROM unnest('{first,second,lost}'::text[]) topic;"
            "UPDATE headway.inbox SET due = '-infinity' WHERE topic = 'second';"
            "UPDATE headway.inbox SET bus = 99 WHERE topic = 'lost'; COMMIT"
        )
        a.wait_for(2)
        self.assertEqual(
            [event["topic"] for event in a.call("GET", "/log")["events"]], ["first", "second"]
        )
        self.assertEqual(
            self.sql(
                "SELECT headway.sweep_inbox(); SELECT left(reason, 6) FROM headway.inbox"
            ).split()[-1],
            "closed",
        )

    def test_a_due_row_goes_before_the_rows_that_wait_for_room(self):
        a, _ = self.queue(keepBytes=MIB)
        self.flood(a)
        self.publish(1, "'due'", 1000, at="now() + '0.1 s'")
        time.sleep(0.5)
        settle(a, "ack", take(a, 20))
        wait_until(lambda: a.call("GET", "/jobs?topic=due")["jobs"], "the due row")
        self.assertGreater(self.count_rows(), 100)


class FetchTest(ExplainCase):
    def list_fetches(self):
        """Returns the number of rows in each answer."""
        return [plan["Actual Rows"] for text, plan in self.read_plans() if "fetch_inbox (" in text]

    def add_rows(self, total, topic):
        self.sql(
            f"SELECT count(headway.publish('jobs', {topic}, to_jsonb(repeat('x', 100)), "
            f"principal => 'shop')) FROM generate_series(1, {total}) n"
        )

    def fill_queue(self):
        a = self.machine("a").join(whenFull="refuse", keepBytes=2 * MIB)
        a.call("PUT", "/groups/g", {"by": "topic"}, 201)
        topics = (f"old.{n}" for n in range(9999))
        for size in 20_000, 1000, 1:
            event = {"data": "x" * size, "principal": "shop"}
            while a.ask("POST", "/events", {"topic": next(topics), **event})[0] == 200:
                pass
        return a

    def test_the_search_among_waiting_topics_ends_on_a_slow_database(self):
        a = self.fill_queue()
        self.sql(
            """ALTER FUNCTION headway.find_passing_row RENAME TO find_quickly;
               CREATE FUNCTION headway.find_passing_row(bigint, text, jsonb) RETURNS headway.inbox
               LANGUAGE sql AS 'SELECT pg_sleep(0.11); SELECT headway.find_quickly($1, $2, $3)'"""
        )
        self.add_rows(1500, "'new.' || n")
        # A cancellation is answered only when the leader has stopped looking for rows that can pass.
        self.assertEqual(a.call("POST", "/jobs/cancel", {"topics": ["none"]})["count"], 0)
        self.assertEqual(a.shell("headway cancel jobs --all >&2; headway wait jobs"), "")
        self.assertEqual(self.sql("SELECT count(*) FROM headway.inbox"), "0")

    def test_new_topics_do_not_keep_a_skipped_one_waiting(self):
        a = self.fill_queue()
        session = self.open_session()
        session("SET headway.notify = on")
        self.add_rows(1, "'first'")
        # No row of this size fits, so the leader skips one new topic after another.
        large = "SELECT headway.publish('jobs', 'new.{}', to_jsonb(repeat('x', 30000)), principal => 'shop')"
        for n in range(40):
            session(large.format(n))
            if n == 2:
                settle(a, "ack", take(a))
            if self.sql("SELECT count(*) FROM headway.inbox WHERE topic = 'first'") == "0":
                return
            time.sleep(0.05)
        self.fail("the first row is still waiting")

    def test_the_search_does_not_look_up_every_topic(self):
        self.machine("a").join().stop()
        self.add_rows(3000, "'t.' || n")
        self.add_rows(3000, "'flood'")
        self.add_rows(1, "'last'")
        self.explain(nested=True)

        def search(n_skipped):
            """Returns the topic of the first row that passes, and the number of statements."""
            self.forget_plans()
            topic = self.sql(
                f"""SELECT topic FROM headway.find_passing_row(1, 'shop', '{{"shop flood": 0}}' ||
                    (SELECT jsonb_object_agg('shop t.' || n, 0) FROM generate_series(1, {n_skipped}) n))"""
            )
            return topic, len(self.read_plans())

        for n_skipped in 1, 1023:
            topic, n_statements = search(n_skipped)
            self.assertEqual(topic, f"t.{n_skipped + 1}")
            self.assertLess(n_statements, 100)
        self.assertEqual(search(3000)[0], "last")

    def test_a_row_is_scheduled_once_while_a_time_zone_loads(self):
        self.explain(nested=False)
        # Loading this zone takes until the test closes the pipe.
        os.mkfifo(zone := f"{self.folder}/Slow")
        settings = f"cluster='{self.servers.address()}'\n"
        a = Machine(self, "a", settings, ("env", f"TZDIR={self.folder}")).join()
        calendar = {"topic": "t", "data": 1, "cron": "@yearly", "timeZone": "Slow"}

        def open_zone():
            with contextlib.suppress(OSError):
                return open(os.open(zone, os.O_WRONLY | os.O_NONBLOCK), "wb")

        with ThreadPoolExecutor() as pool:
            refusal = pool.submit(a.ask, "POST", "/events", calendar, Idempotency_Key="k")
            with wait_until(open_zone, "the loading of the zone"):
                self.sql("SELECT headway.publish('jobs', 'row', '1', at => now() + '1 day')")
                listing = pool.submit(a.call, "GET", "/scheduled")
                wait_until(lambda: any(self.list_fetches()), "the fetch of the row")
                # This publish uses the same connection, so the leader has the row afterwards.
                a.post({})
            self.assertIn("is unknown", refusal.result()[1]["error"])
            listing.result()
        events = a.call("GET", "/scheduled")["events"]
        self.assertEqual([each["event"]["topic"] for each in events], ["row"])
        self.assertEqual(self.sql("SELECT count(*) FROM headway.inbox"), "0")


if __name__ == "__main__":
    main()
