#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What is special about jobs in a cluster: leaders, moves, the inbox, and the bounds of the database.

With HEADWAY_LONG in the environment, the tests have their full size.
"""
import contextlib
import json
import os
import pathlib
import random
import re
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True
from cluster_harness import HERE, ClusterCase, Machine, diagnose, main, read_text, wait_until  # noqa: E402
from program import Program  # noqa: E402
from servers import PROGRAMS  # noqa: E402

IS_LONG = "HEADWAY_LONG" in os.environ
MIB = 2**20
DAY_MS = 86_400_000
COUNTERS = ("waiting", "inFlight", "retrying", "done", "failed", "lost", "cancelled", "lostUnknown")


def take(machine, most=1, **members):
    return machine.call("POST", "/groups/g/take", {"max": most, "waitMs": 0, **members})["jobs"]


def settle(machine, action, jobs, **members):
    machine.call("POST", f"/groups/g/{action}", {"receipts": [job["receipt"] for job in jobs], **members}, 204)


def work_off(machine):
    events = []
    while jobs := take(machine, 1024):
        settle(machine, "ack", jobs)
        events += [job["event"] for job in jobs]
    return events


def count(machine):
    return {name: value for name, value in machine.ask("GET", "/groups/g")[1].items() if value and name in COUNTERS}


class JobsCase(ClusterCase):
    def queue(self, **options):
        """Returns the leader and another machine."""
        a = self.machine("a").join(**{"whenFull": "refuse", **options})
        a.call("PUT", "/groups/g", {"retryMs": 0}, 201)
        return a, self.machine("b").join()

    def assert_counts(self, machine, **expected):
        with contextlib.suppress(AssertionError):
            wait_until(lambda: count(machine) == expected, "the counters")
        self.assertEqual(count(machine), expected)

    def open_session(self, user="postgres"):
        """Returns a function that runs a statement in it, and returns the output with any error."""
        address = self.servers.address(user=user) + "?target_session_attrs=primary"
        psql = self.enterContext(subprocess.Popen([f"{PROGRAMS}/psql", "-XAtq", address],
                                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))

        def run(statement):
            print(f"{statement};\n\\echo END", file=psql.stdin, flush=True)
            return "".join(iter(psql.stdout.readline, "END\n")).strip()

        return run


class LeaderTest(JobsCase):
    def test_a_bus_without_jobs_has_no_leader(self):
        a, b = self.pair()
        self.assertNotIn("leader", a.shell("headway info jobs; headway scheduled jobs"))
        b.post({"delayMs": DAY_MS})
        wait_until(lambda: "\nleader       b\n" in a.shell("headway info jobs"), "the news")

    def test_the_leader_knows_what_another_machine_has_just_accepted(self):
        a, b = self.queue()
        for number in range(1, 50):
            b.post({})
            self.assertEqual(a.call("GET", f"/jobs?id={number}")["jobs"][0]["state"], "waiting")
        b.post({})
        self.assertEqual(len(take(a, 100)), 50)

    def test_a_close_on_another_machine_waits_for_the_reports_of_the_leader(self):
        a, b = self.queue()
        a.shell("headway create reports --storage=cluster && headway group set jobs g --report-to=reports")
        for _ in range(4):
            a.call("POST", "/events", [{"topic": "t", "data": 1}] * 1000)
        self.assertEqual(b.call("POST", "/jobs/cancel", {"all": True})["count"], 4000)
        b.call("DELETE", "", None, 204)
        wait_until(lambda: a.shell("headway log reports --type=job_cancelled | wc -l").strip() == "4000", "the reports")

    def test_a_close_does_not_end_the_reports_of_a_leader_that_stops(self):
        a, b = self.queue()
        a.shell("headway create reports --storage=cluster --when-full=refuse --keep-bytes=1M")
        a.shell("headway group set jobs g --report-to=reports")
        b.shell("headway create reports --storage=cluster")
        while a.request("POST", "/bus/reports/events", [{"topic": "fill", "data": "x" * 4000}] * 5)[0] < 300:
            pass
        a.post(*[{}] * 500)
        for jobs in [take(a, 100) for _ in range(5)]:
            settle(a, "ack", jobs, results={job["receipt"]: "x" * 4000 for job in jobs})
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(b.ask, "DELETE")
            time.sleep(0.5)
            a.stop()
            self.assertIn("stays open", str(answer.result()))
        b.shell("headway set reports --keep-bytes=16M")
        wait_until(lambda: b.ask("DELETE")[0] == 204, "the close")
        wait_until(lambda: b.shell("headway log reports --type=job_done | wc -l").strip() == "500", "the reports")

    def test_a_close_that_is_refused_does_not_deny_an_acknowledgement(self):
        a, b = self.queue()
        a.post({})
        receipts = [job["receipt"] for job in take(b)]
        with ThreadPoolExecutor() as pool:
            answer = pool.submit(b.ask, "POST", "/groups/g/take", {"waitMs": 20_000, "ack": receipts})
            self.assert_counts(a, done=1)
            self.sql("UPDATE headway.bus SET state = 'imported', holder = 'x'")
            a.ask("DELETE")
            self.assertIn("unknown", str(answer.result()))
        self.sql("UPDATE headway.bus SET state = 'open'")
        self.assert_counts(b, done=1)

    def test_a_leader_that_is_behind_tells_waiting_workers_of_its_close(self):
        a, b = self.queue(keepBytes=64 * MIB)
        a.call("PUT", "/groups/idle", {"topics": ["none"]}, 201)
        with ThreadPoolExecutor() as pool:
            answers = [pool.submit(machine.ask, "POST", "/groups/idle/take", {"waitMs": 20_000, "worker": name})
                       for name, machine in (("a", a), ("b", b))]
            wait_until(lambda: a.call("GET", "/groups/idle")["workers"] == 2, "the workers")
            a.daemon.process.send_signal(signal.SIGSTOP)
            try:
                for _ in range(12):
                    b.post(*[{"data": os.urandom(20_000).hex()} for _ in range(10)])
                connection = self.enterContext(contextlib.closing(a.daemon.http()))
                connection.request("DELETE", "/bus/jobs")
            finally:
                a.daemon.process.send_signal(signal.SIGCONT)
            self.assertEqual([answer.result()[0] for answer in answers], [410, 410])

    def test_a_lease_outlasts_an_outage_of_the_database(self):
        a, b = self.queue()
        a.post({})
        jobs = take(b, leaseMs=1500)
        self.addCleanup(self.servers.first.signal_all, signal.SIGCONT)
        self.servers.first.signal_all(signal.SIGSTOP)
        time.sleep(3)
        self.servers.first.signal_all(signal.SIGCONT)
        self.assertEqual(b.call("POST", "/groups/g/extend", {"receipts": [jobs[0]["receipt"]]})["expired"], [])
        self.assertEqual([job["attempt"] for job in take(b, waitMs=20_000)], [2])

    def test_a_dead_letter_keeps_only_its_own_event(self):
        a, b = self.queue(keepBytes=MIB)
        for number in range(40):
            b.post(*[{"data": f"{number} {'x' * 1000}"}] * 200)
            jobs = take(b, 200)
            settle(b, "nack", jobs[:1], retry=False)
            settle(b, "ack", jobs[1:])
        self.assertLess(int(self.sql("SELECT sum(bytes) FROM headway.commit")), 1.3 * MIB)
        a.stop()
        wait_until(lambda: b.ask("POST", "/jobs/retry", {"all": True})[0] == 200, "the next leader")
        self.assertEqual([int(event["data"].split()[0]) for event in work_off(b)], list(range(40)))
        wait_until(lambda: self.sql("SELECT count(*) FROM headway.held") == "0", "the release of the events")

    def test_another_machine_refuses_a_flood_and_takes_the_jobs_of_others(self):
        _, b = self.queue(keepBytes=MIB)
        flood = {"topic": "t", "data": "x" * 5000, "principal": "flood"}
        wait_until(lambda: b.ask("POST", "/events", flood)[1].get("code") == "bus_full", "the refusal")
        b.post({"principal": "quiet"})
        work_off(b)
        wait_until(lambda: b.ask("POST", "/events", flood)[0] == 200, "room")

    def test_a_flood_through_another_machine_gets_about_half_of_a_queue(self):
        _, b = self.queue(keepBytes=4 * MIB)
        b.post({})
        wait_until(lambda: self.sql("SELECT backlogs FROM headway.bus"), "the backlogs")
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda _: b.ask("POST", "/events", {"topic": "t", "data": "x" * 500_000, "principal": "flood"}), range(64)))
        self.assertLessEqual(count(b)["waiting"], 7)
        b.post({"principal": "quiet"})

    def fill_without_leader(self, when_full, count_max, bytes_max):
        """Returns the machine that takes over, and the error codes of its publishes before."""
        a, b = self.queue(keepBytes=MIB, whenFull=when_full)
        a.daemon.kill(signal.SIGSTOP)
        self.addCleanup(a.daemon.close)
        self.sql("UPDATE headway.bus SET backlogs = NULL; NOTIFY headway, 'jobs'")
        answers = [b.ask("POST", "/events", {"topic": "t", "data": "x" * 200_000})[1] for _ in range(count_max)]
        self.assertLess(int(self.sql("SELECT sum(bytes) FROM headway.commit")), bytes_max)
        a.daemon.stop(signal.SIGKILL)
        wait_until(lambda: count(b), "the next leader")
        return b, [answer.get("code") for answer in answers]

    def test_the_database_bounds_a_queue(self):
        b, codes = self.fill_without_leader("refuse", 20, 2.3 * MIB)
        self.assertEqual(set(codes), {None, "bus_full"})
        self.assertEqual(len(work_off(b)), codes.count(None))

    def test_the_database_bounds_a_bus_that_drops(self):
        b, codes = self.fill_without_leader("drop", 120, 17.3 * MIB)
        self.assertEqual((set(codes), count(b).get("lostUnknown")), ({None}, True))

    def test_a_clean_stop_strands_no_job(self):
        a, b = self.queue()
        a.post({})
        self.assert_counts(a, waiting=1)
        lock = self.open_session()
        lock("BEGIN; SELECT FROM headway.bus FOR UPDATE")
        with contextlib.closing(a.daemon.http()) as connection:
            connection.request("POST", "/bus/jobs/groups/g/take", json.dumps({"leaseMs": DAY_MS}))
            wait_until(lambda: self.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"), "the commit")
            a.daemon.kill(signal.SIGTERM)
            time.sleep(0.2)
        lock("COMMIT")
        self.assertEqual(a.daemon.wait(), 0)
        self.assert_counts(b, waiting=1)

    def test_replies_that_nobody_reads_do_not_pile_up(self):
        a, b = self.queue()
        b.post({"data": "x" * 1_000_000, "delayMs": DAY_MS})
        for _ in range(400):
            with contextlib.closing(b.daemon.http()) as connection:
                connection.request("GET", "/bus/jobs/scheduled")
        self.assertEqual(take(b), [])
        peak_kib = int(re.search(r"VmHWM:\s*(\d+)", read_text(f"/proc/{a.daemon.pid}/status"))[1])
        self.assertTrue(peak_kib < 100_000 or "libasan" in read_text(f"/proc/{a.daemon.pid}/maps"), peak_kib)

    def test_a_take_whose_caller_has_left_costs_no_attempt(self):
        a, b = self.queue()
        for _ in range(20):
            with contextlib.closing(b.daemon.http()) as connection:
                connection.request("POST", "/bus/jobs/groups/g/take", json.dumps({"waitMs": 20_000, "max": 100}))
                a.post({})
        wait_until(lambda: count(a).get("waiting", 0) + count(a).get("inFlight", 0) == 20, "the jobs")
        self.assertEqual({job["attempt"] for job in take(a, 100)} - {1}, set())

    def test_a_take_whose_answer_is_lost_costs_no_attempt(self):
        """The commit of the take waits for the standby, and takes effect when its server process ends."""
        machines = self.queue()
        self.addCleanup(self.servers.second.signal_all, signal.SIGCONT)
        machines[0].post({}, {})
        running = take(machines[1], leaseMs=DAY_MS)
        for machine in machines:
            self.assert_counts(machine, waiting=1, inFlight=1)
            self.servers.second.signal_all(signal.SIGSTOP)
            with ThreadPoolExecutor() as pool:
                answer = pool.submit(machine.ask, "POST", "/groups/g/take", {"leaseMs": DAY_MS})
                wait_until(lambda: self.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                                            "WHERE wait_event = 'SyncRep' AND query = 'COMMIT'"), "the commit")
                self.servers.second.signal_all(signal.SIGCONT)
                self.assertEqual(answer.result()[0], 503)
        self.assert_counts(machines[0], waiting=1, inFlight=1)
        settle(machines[0], "ack", running)
        self.assertEqual([job["attempt"] for job in take(machines[0])], [1])

    def test_a_revoked_token_keeps_its_events_until_they_are_cancelled(self):
        a, b = self.queue()
        for machine, name in (b, "web"), (b, "web2"), (a, "web"):
            token = machine.shell(f"headway token create {name} publish jobs").strip()
            for delay_ms in 1500, DAY_MS:
                machine.call("POST", "/events", {"topic": "t", "data": 1, "delayMs": delay_ms}, Authorization=f"Bearer {token}")
        self.assertEqual(len(a.call("GET", "/scheduled", Authorization=f"Bearer {token}")["events"]), 2)
        self.assertIn("--owner=token:web", a.shell("headway token revoke web 2>&1"))
        self.assert_counts(a, waiting=3)
        self.assertEqual(b.shell("headway scheduled jobs --cancel-all --owner=token:web"), "2\n")


class MoveTest(JobsCase):
    def fill(self, machine, storage="durable"):
        """Returns the running job. Retention has passed it, the dead letter and the retrying job."""
        machine.call("PUT", "", {"storage": storage, "ringSize": 100, **({"keepBytes": MIB} if storage == "durable" else {})}, 201)
        machine.call("PUT", "/groups/g", {}, 201)
        machine.post(*({"data": name} for name in ("running", "failed", "retrying")))
        running, failed, retrying = take(machine, 3, leaseMs=DAY_MS)
        settle(machine, "nack", [failed], retry=False)
        settle(machine, "nack", [retrying], delayMs=DAY_MS)
        for _ in range(12):
            machine.post(*[{"data": "x" * 1000}] * 100)
            work_off(machine)
        machine.post(*[{"data": "waiting"}] * 50)
        machine.post(*({"delayMs": DAY_MS, "principal": "ab"[number % 2]} for number in range(1500)))
        return running

    def assert_whole(self, machine, running):
        self.assert_counts(machine, waiting=50, inFlight=1, retrying=1, failed=1, done=1200)
        settle(machine, "ack", [running])
        self.assertEqual(machine.call("POST", "/jobs/retry", {"all": True})["count"], 2)
        self.assertEqual([event["data"] for event in work_off(machine)], ["failed", "retrying", *["waiting"] * 50])
        self.assertEqual(machine.call("DELETE", "/scheduled?all=1")["count"], 1500)

    def test_all_jobs_move_in_and_none_moves_out(self):
        a, b = self.machine("a"), self.machine("b")
        for storage in "durable", "memory":
            self.sql("SET client_min_messages = warning; DROP SCHEMA IF EXISTS headway CASCADE")
            running = self.fill(a, storage)
            a.shell("headway set jobs --storage=cluster")
            a.stop()
            self.assertIn("cannot leave the cluster", b.join().shell("headway set jobs --storage=durable", 1))
            self.assert_whole(b, running)
            a.start()
            a.shell("headway group delete jobs g; headway set jobs --storage=durable")
            wait_until(lambda: b.ask("GET")[0] == 404, "the end of the bus on the other machine")
            for machine in a, b:
                machine.stop()
                machine.start()
            self.assertEqual(a.shell("headway group list jobs --json; headway close jobs"), "[]\n")

    def test_a_move_gives_no_permission(self):
        a = self.machine("a")
        a.shell("headway create jobs --queue; headway create payments --storage=cluster")
        token = {"Authorization": "Bearer " + a.shell("headway token create low publish,work,manage jobs").strip()}
        a.call("PUT", "/groups/g", {"reportTo": "payments"}, 201, **token)
        a.call("POST", "/events", {"topic": "t", "data": 1, "delayMs": DAY_MS}, **token)
        self.assertIn('reports of group "g"', a.shell("headway set jobs --storage=cluster", 1))
        a.shell("headway group delete jobs g; headway token revoke low")
        self.assertIn("was revoked", a.shell("headway set jobs --storage=cluster", 1))
        a.shell("headway scheduled jobs --cancel-all --owner=token:low; headway set jobs --storage=cluster")
        self.assertEqual(a.ask("PUT", "/groups/g", {"reportTo": "payments"})[0], 201)

    def test_a_worker_stays_connected(self):
        a = self.machine("a")
        a.shell("headway create jobs --queue; seq 300 | headway pub jobs t --json-lines")
        worker = self.enterContext(subprocess.Popen("headway work jobs g --parallel=4 --until-empty -- cat".split(), env=a.environment,
                                                    stdout=subprocess.PIPE, text=True))
        first = worker.stdout.readline()
        a.shell("headway set jobs --storage=cluster")
        self.assertEqual(sorted(map(int, [first, *worker.stdout])), list(range(1, 301)))
        self.assertEqual((worker.wait(), count(a)), (0, {"done": 300}))

    def test_a_crash_after_any_step_loses_nothing(self):
        """A trigger holds up one write of the move, until headwayd or its connection is killed."""
        steps = ["bus", "commit", "held", "record", "bus WHEN (NEW.state = 'imported')", "bus WHEN (NEW.state = 'open')"]
        self.machine("b").join().shell("headway close jobs")
        self.sql("CREATE FUNCTION headway.stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1); RETURN NULL; END'")
        a = self.machine("a")
        for number, step in enumerate(steps * (2 if IS_LONG else 1)):
            table, _, condition = step.partition(" ")
            running = self.fill(a)
            self.sql(f"CREATE TRIGGER stall AFTER INSERT OR UPDATE ON headway.{table} FOR EACH ROW {condition} "
                     "EXECUTE FUNCTION headway.stall()")
            with ThreadPoolExecutor() as pool:
                pool.submit(a.ask, "PATCH", "", {"storage": "cluster"})
                pid = wait_until(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), step)
                if number < len(steps):
                    a.daemon.stop(signal.SIGKILL)
                self.sql(f"SELECT pg_terminate_backend({pid}) WHERE {number} >= {len(steps)}; DROP TRIGGER stall ON headway.{table}")
            if number < len(steps):
                a.start()
            wait_until(lambda: a.ask("PATCH", "", {"storage": "cluster"})[0] == 200, "the second move")
            self.assert_whole(a, running)
            a.shell("headway close jobs")
            wait_until(lambda: self.sql("SELECT count(*) FROM headway.bus WHERE state = 'open'") == "0", "the end of the bus")


class InboxTest(JobsCase):
    def data(self, machine, total):
        wait_until(lambda: self.sql("SELECT count(*) - count(refused) FROM headway.inbox") == "0", "an empty inbox")
        machine.wait_for(total)
        return [event["data"] for event in map(json.loads, machine.shell("headway log jobs --json").splitlines())]

    def test_only_what_commits_is_published_however_late(self):
        a, b = self.pair()
        slow = self.open_session()
        slow("BEGIN; SELECT headway.publish('jobs', 't', '\"late\"')")
        self.sql("BEGIN; SELECT headway.publish('jobs', 't', '\"never\"'); ROLLBACK")
        self.sql("SELECT headway.publish('jobs', 't', '\"soon\"', at => now() + '1 s'), headway.publish('jobs', 't', NULL)")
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
        wait_until(lambda: "is full" in sessions[0](f"BEGIN ISOLATION LEVEL SERIALIZABLE; {publish}; ROLLBACK"), "the limit")
        self.sql("UPDATE headway.inbox SET refused = now()")
        wait_until(lambda: sessions[0](publish) == "", "room")
        self.sql("UPDATE headway.inbox SET refused = now(); SELECT headway.sweep()")
        self.assertEqual(self.sql("SELECT count(*) FROM headway.inbox"), "4")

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
        for statement in ("SELECT * FROM headway.inbox", "SELECT headway.allow('shop', 'x')", "SELECT headway.end_sessions(NULL)",
                          "SELECT headway.put_reports('x', '{\"jobs\": []}')"):
            self.assertIn("permission denied", shop(statement))
        self.sql("SELECT headway.disallow('shop', 'jobs')")
        self.assertIn("may not publish to", shop(publish("NULL")))
        self.data(a, 2)
        self.assertEqual(sorted(event["principal"] for event in a.call("GET", "/log")["events"]), ["customer", "sql:shop"])

    def test_sql_refuses_what_headwayd_refuses(self):
        a = self.machine("a").join()
        session = self.open_session()
        source = read_text(HERE / "../../src/engine/event/topic.c")
        types = re.findall(r'"(\w+)",', source.partition("reserved_types[]")[2].partition("}")[0])
        topics = ["", "a.", ".a", "a..b", "a*", "headway.x", "headway", "ü x'\"\\", "a\tb", "a\x7f", "a\x85", "a\n", "é" * 128, "é" * 129,
                  "a." * 19 + "a", "a." * 20 + "a"]
        types += ["", "é", "headway.x", "a:b/c", "x" * 129]
        for topic, kind in [*((topic, "x") for topic in topics), *(("t", kind) for kind in types)]:
            output = session(f"SELECT headway.publish('jobs', $q${topic}$q$, '1', $q${kind}$q$)")
            status = a.ask("POST", "/events", {"topic": topic, "type": kind, "data": 1})[0]
            self.assertEqual(output == "", status == 200, (topic, kind, output))
        self.assertIn("no cluster bus", session("SELECT headway.publish('other', 't', '1')"))
        self.assertEqual((len(self.data(a, 10)), self.sql("SELECT count(*) FROM headway.inbox")), (10, "0"))

    def test_a_row_that_cannot_be_published_is_set_aside(self):
        a, b = self.pair()
        self.sql("SELECT headway.publish('jobs', 't', d) FROM unnest(ARRAY[to_jsonb(repeat('é', 2000000)), "
                 "(repeat('[', 200) || repeat(']', 200))::jsonb, '3']) d; SELECT headway.publish('jobs', 't', '4', at => now() + '1 h')")
        wait_until(lambda: "\ninbox        1 waiting, 2 set aside\n" in b.shell("headway info jobs"), "the counts")
        self.assertIn('headway_inbox_rows{state="refused"} 2', b.shell("headway metrics"))
        self.assertEqual(self.sql("SELECT split_part(reason, ':', 1) FROM headway.inbox ORDER BY number"), "too_large\ninvalid_json")
        self.assertEqual([event["data"] for event in a.call("GET", "/log")["events"]], [3])
        self.sql("UPDATE headway.inbox SET refused = refused - interval '7 days'; SELECT headway.sweep()")
        self.assertEqual(self.sql("SELECT data FROM headway.inbox"), "4")

    def test_on_a_full_queue_rows_wait_in_order_and_others_go_on(self):
        _, b = self.queue(keepBytes=MIB)
        flood = ("SELECT headway.publish('jobs', 't', jsonb_build_array(n, repeat('x', n * 7919 % 3000)), principal => 'flood') "
                 "FROM generate_series({}, {}) n").format
        self.sql(flood(1, 500))
        wait_until(lambda: count(b).get("waiting", 0) > 200, "a full queue")
        self.assertIn("is full for role", self.open_session()(flood(1, 600)))
        self.sql("SELECT headway.publish('jobs', 't', '[0]', principal => 'quiet')")
        wait_until(lambda: b.call("GET", "/jobs?principal=quiet")["jobs"], "the job of the other principal")
        events = []
        wait_until(lambda: events.extend(work_off(b)) or len(events) > 500, "all jobs")
        self.assertEqual([event["data"][0] for event in events if event["principal"] == "flood"], list(range(1, 501)))

    def test_a_leader_that_is_killed_while_it_drains_publishes_each_row_once(self):
        machines = dict(zip("ab", self.pair(keepBytes=64 * MIB)))
        total = 100_000 if IS_LONG else 20_000
        self.sql(f"SELECT count(headway.publish('jobs', 't', to_jsonb(n))) FROM generate_series(1, {total}) n")
        n_kills = 0
        while self.sql("SELECT EXISTS (SELECT FROM headway.inbox)") == "t":
            time.sleep(random.uniform(0.1, 0.4))
            if leader := machines.get(self.sql("SELECT node FROM headway.bus JOIN headway.session ON id = leader")):
                leader.daemon.stop(signal.SIGKILL)
                leader.start()
                n_kills += 1
        self.assertGreater(n_kills, 1)
        self.assertEqual(self.data(machines["a"], total), list(range(1, total + 1)))


class BoundsTest(JobsCase):
    def test_an_idle_cluster_asks_little(self):
        machines = [self.machine(name) for name in "ab"]
        for number in range(1000 if IS_LONG else 30):
            for machine in machines:
                machine.request("PUT", f"/bus/q{number}", {"storage": "cluster", "whenFull": "refuse"})
            self.assertEqual(machines[number % 2].request("PUT", f"/bus/q{number}/groups/g", {})[0], 201)
        time.sleep(1)
        self.addCleanup(self.sql, "SELECT pg_reload_conf()")
        self.addCleanup(self.sql, "ALTER SYSTEM RESET log_statement")
        self.sql("ALTER SYSTEM SET log_statement = 'all'")
        began, before = time.monotonic(), len(read_text(f"{self.servers.first.folder}.log"))
        self.sql("SELECT pg_reload_conf()")
        time.sleep(35 if IS_LONG else 2)
        rate = read_text(f"{self.servers.first.folder}.log")[before:].count("LOG:  execute") / (time.monotonic() - began) / 2
        diagnose(f"{rate:.1f} queries a second for each machine")
        self.assertTrue(0 < rate <= 10, rate)

    def test_the_tables_do_not_grow_with_the_jobs(self):
        _, b = self.queue(keepBytes=4 * MIB)
        rounds, sizes = 1000 if IS_LONG else 40, []
        for number in range(rounds):
            self.sql("SELECT count(headway.publish('jobs', 't', '1')) FROM generate_series(1, 100)")
            b.post(*[{}] * 900)
            wait_until(lambda: work_off(b) is None or count(b) == {"done": 1000 * (number + 1)}, "the jobs")
            if IS_LONG and number % 50 == 49:
                sizes.append(int(self.sql("SELECT sum(pg_total_relation_size(relid)) FROM pg_stat_user_tables")))
        self.assertEqual(self.sql("SELECT count(*) FROM headway.mail UNION ALL SELECT count(*) FROM headway.inbox"), "0\n0")
        self.assertLess(int(self.sql("SELECT count(*) FROM headway.record")), 10)
        self.assertLess(int(self.sql("SELECT sum(bytes) FROM headway.commit")), 4.5 * MIB)
        if IS_LONG:
            diagnose(f"MiB of all tables, with dead tuples: {[size // MIB for size in sizes]}")
            self.assertLess(sizes[-1], 1.5 * sizes[len(sizes) // 2])


class LoadBalancerTest(ClusterCase):
    def start_machines(self, rights):
        """Returns them, the port of nginx and a token."""
        secret, *lines = subprocess.check_output([os.environ["HEADWAY"], "token", "generate", "web"], text=True).splitlines()
        digest = next(line for line in lines if "sha256:" in line)
        settings = (f"cluster='{self.servers.address()}'\nhttp-host-names=['localhost']\n"
                    f"[tokens]\n{digest}\n[access]\nweb = token:web {rights}\n")
        machines = [Machine(self, name, settings, flags=["--http-address=127.0.0.1:0"]) for name in "ab"]
        upstream = re.search(r"```nginx\n(.*?)```", read_text(HERE / "../../docs/cluster.md"), re.DOTALL)[1]
        for machine in machines:
            upstream = re.sub(r"192\.0\.2\.\d+:8080", "%s:%d" % machine.daemon.tcp_address(), upstream, count=1)
        folders = "".join(f"{kind}_temp_path temp;" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        with socket.create_server(("127.0.0.1", 0)) as listener:
            port = listener.getsockname()[1]
        with open(f"{self.folder}/nginx.conf", "w", encoding="utf-8") as file:
            file.write(f"daemon off; master_process off; pid pid; error_log log; events {{}} http {{ access_log off; {folders}"
                       f"{upstream.replace('listen 8000', f'listen 127.0.0.1:{port}')} }}")
        self.addCleanup(self.enterContext(subprocess.Popen(["/usr/sbin/nginx", "-p", self.folder, "-c", "nginx.conf", "-e", "log"])).kill)
        return machines, port, secret

    def test_celery_carries_on_when_the_leader_is_killed(self):
        machines, port, secret = self.start_machines("manage,publish,subscribe celery*")
        for machine in machines:
            machine.shell("headway create celery --queue --storage=cluster && headway create celery.control --storage=cluster")
        environment = {**os.environ, "PYTHONPATH": f"{HERE}/../celery:{HERE}/../../src/clients/python", "PYTHONDONTWRITEBYTECODE": "1",
                       "HEADWAY_TOKEN": secret, "SETTINGS": repr({"broker_url": f"headway+http://localhost:{port}",
                                                                  "result_backend": None})}

        def start(*words):
            program = Program([sys.executable, *words], environment, cwd=self.folder)
            self.addCleanup(program.stop)
            return program

        worker = start("-m", "celery", "-A", "shop", "worker", "--pool=threads", "-linfo")
        worker.wait_error(r"ready\.$")
        client = start("-uc", """
import os, shop
for number in range(10 ** 6):
    shop.note.delay(number)
    print(number)
    if os.path.exists('go'):
        break
assert shop.app.control.ping(limit=1, timeout=20)""")
        client.patience = 60
        client.wait_lines(100)
        leader = machines[0].request("GET", "/bus/celery")[1]["leader"]
        machines["ab".index(leader)].daemon.stop(signal.SIGKILL)
        client.wait_lines(len(client.out) + 100)
        pathlib.Path(self.folder, "go").touch()
        self.assertEqual(client.wait_exit(), 0, client.err)
        wait_until(lambda: set(read_text(f"{self.folder}/runs").split()) == set(client.out), "all tasks")
        self.assertNotIn("Connection to broker lost", "\n".join(worker.err))

    def test_clients_carry_on_when_a_machine_is_killed(self):
        sys.path.insert(1, str(HERE / "../../src/clients/python"))
        import headway

        machines, port, secret = self.start_machines("publish,work jobs")
        for machine in machines:
            machine.join(whenFull="refuse")
        machines[0].call("PUT", "/groups/g", {}, 201)
        client, seen = self.enterContext(headway.Client(f"http://localhost:{port}", token=secret)), set()
        stop = threading.Event()
        worker = self.enterContext(ThreadPoolExecutor()).submit(client.work, "jobs", "g", lambda job: seen.add(job.data), concurrency=4,
                                                                lease=2, stop=stop)
        self.addCleanup(worker.result)
        self.addCleanup(stop.set)
        killer = threading.Timer(0.2, machines[0].daemon.stop, [signal.SIGKILL])
        killer.start()
        ids = []
        while killer.is_alive() or len(ids) < 300:
            ids.append(client.publish("jobs", "t", len(ids)))
        self.assertEqual(ids, list(range(1, len(ids) + 1)))
        wait_until(lambda: count(machines[1]) == {"done": len(ids)}, "all jobs")
        self.assertEqual(seen, set(range(len(ids))))


if __name__ == "__main__":
    main()
