# SPDX-License-Identifier: LGPL-2.1-or-later
"""One bus on several machines, while the database works.

Environment: HEADWAYD, HEADWAY: the programs.
"""

from __future__ import annotations

import itertools
import json
import pathlib
import sys
import time
import threading

sys.dont_write_bytecode = True
from cluster_harness import Client, ClusterCase, Machine, main, path_of_bus, start_thread, tell, wait_until  # noqa: E402
from objects import Signals, get_all  # noqa: E402
from servers import HOST  # noqa: E402
from timing import limit  # noqa: E402

MIB = 1 << 20
LARGE = {"data": "x" * 10_000}
KEYED = {"key": "k", "principal": "shop"}


def value(topic: str, data: object) -> dict[str, object]:
    return {"topic": topic, "data": data, "retain": True}


class SharingTest(ClusterCase):
    def test_each_machine_has_the_same_envelope(self) -> None:
        a, b = self.pair()
        client, stream = Client(b.message_bus.address), b.follow()
        subscription = client.subscribe("jobs")
        a.shell(r"""headway pub jobs new '{"n": 1.50, "é": "\u0000"}' --retain""")
        here, there = (machine.shell("headway sub jobs --after=0 --count=1 --json") for machine in (a, b))
        self.assertEqual(here, there)
        self.assertEqual(next(frame for frame in stream if "id" in frame), json.loads(here))
        self.assertRegex(json.loads(here)["principal"], "@a$")
        self.assertEqual(client.receive(subscription, 20_000), Client(a.message_bus.address).bus("jobs", "Fetch", "(tua{sv})", 0, 1, {})[0])
        self.assertEqual(self.machine("c").join().shell("headway sub jobs --after=0 --count=1 --json"), here)

    def test_a_later_machine_takes_over_the_options(self) -> None:
        a, b = self.machine("a").join(ringSize=77), self.machine("b")
        self.assertIn("ring-size=77", str(b.call("PUT", "", {"storage": "cluster", "ringSize": 5}, 409)))
        self.assertEqual(b.join().call("GET")["ringSize"], 77)
        b.call("PATCH", "", {"keepSeconds": 1000})
        wait_until(lambda: a.call("GET").get("keepSeconds") == 1000, "the new option")

    def test_watchers_and_monitors_hear_of_another_machine(self) -> None:
        a, b = self.pair()
        a.call("PUT", "/groups/g", {}, 201)
        client, bus = Client(b.message_bus.address), path_of_bus("jobs")
        watcher, listener = Signals(client), Signals(client, "Published")
        group = f"{bus}/group/g"
        for path in bus, group:
            get_all(client, path)
        client.bus("jobs", "Monitor", "(s)", client.connection.get_unique_name())

        def wait_for(path: str, name: str, wanted: object) -> None:
            wait_until(lambda: watcher.changes().get(path, {}).get(name) == wanted, name, limit(10))

        a.call("PATCH", "", {"keepSeconds": 1000})
        wait_for(bus, "KeepSeconds", 1000)
        a.call("PUT", "/groups/g", {"paused": True})
        wait_for(group, "Paused", True)
        Client(a.message_bus.address).manager("Publish", "(sss)", "jobs", "t", "hello")
        _, (number, _, principal, data, skipped) = wait_until(listener.so_far, "the event")[0]
        self.assertEqual((number, principal[-2:], data, skipped), (1, "@a", '"hello"', 0))

    def test_a_reader_moves_to_another_machine_beyond_the_ring(self) -> None:
        a, b = self.pair(ringSize=2)
        a.post(*[LARGE] * 300)
        epoch = a.call("GET")["epoch"]
        a.daemon.close()
        frames = self.stream(b.daemon, "jobs", f"Last-Event-ID: 3@{epoch}", root="bus").follow()
        self.assertEqual(tell(frames, 297), list(range(4, 301)))

    def test_a_reader_may_be_ahead_of_its_new_machine(self) -> None:
        a, b = self.pair()
        frames = b.follow("?after=2@" + a.call("GET")["epoch"])
        a.post({}, {}, {})
        self.assertEqual(tell(frames, 1), [3])

    def test_a_machine_catches_up_after_a_crash(self) -> None:
        a, b = self.pair()
        b.post(value("track", "old"), value("gone", 1))
        b.daemon.close()
        a.post(value("track", "new"), value("gone", None))
        b.start()
        self.assertEqual((b.replay(), b.values(), b.post({})["lastId"]), ([1, 2, 3, 4], {"track": (3, "new")}, 5))

    def test_values_outlive_retention_on_each_machine(self) -> None:
        a, b = self.pair(keepBytes=MIB)
        a.post({}, value("track", "Blue"), *[LARGE] * 300)
        b.wait_for(302)
        c = self.machine("c").join()
        self.assertEqual([machine.values() for machine in (a, b, c)], [{"track": (2, "Blue")}] * 3)
        gap, *ids = c.replay("?after=1")
        self.assertEqual((gap, ids), ("retention", list(range(ids[0], 303))))
        self.assertTrue(0.8 * MIB < int(self.sql("SELECT sum(bytes) FROM headway.commit")) <= MIB)

    def test_single_events_of_one_machine_stay_within_keep_bytes(self) -> None:
        a = self.machine("a").join(keepBytes=MIB)
        for _ in range(100):
            a.post({"data": "x" * 12_000})
            self.assertLessEqual(a.call("GET")["storeBytes"], MIB)
        first = int(self.sql("SELECT min(last) FROM headway.commit"))
        self.assertEqual(a.call("GET")["storeBytes"], len(a.shell(f"headway sub jobs --after={first - 1} --count={101 - first} --json")))

    def test_single_events_stay_within_keep_bytes_that_the_machine_has_not_heard_of(self) -> None:
        a = self.machine("a").join(keepBytes=4 * MIB)
        a.post(*[LARGE] * 100)
        self.sql(f"UPDATE headway.bus SET options = replace(options, 'keep-bytes={4 * MIB}', 'keep-bytes={MIB}');"
                 "SELECT headway.save(b) FROM headway.bus b")
        a.post({"data": "x" * 60_000})
        self.assertLessEqual(int(self.sql("SELECT sum(bytes) FROM headway.commit")), MIB)

    def test_single_events_of_one_machine_remove_those_that_have_expired(self) -> None:
        a = self.machine("a").join(keepSeconds=1)
        a.post({})
        time.sleep(1.1)
        a.post({})
        self.assertEqual(self.sql("SELECT min(last) FROM headway.commit"), "2")

    def test_every_machine_counts_what_is_dropped_before_its_time(self) -> None:
        a, b = self.pair(keepBytes=MIB, keepSeconds=600)
        a.post(*[{"data": "x" * 60_000}] * 10)
        wait_until(lambda: b.call("GET")["lastEventId"] == 10, "the events")
        a.post(*[{"data": "x" * 60_000}] * 10)
        wait_until(lambda: all(machine.call("GET").get("droppedEarly") for machine in (a, b)), "the count")

    def test_the_snapshot_survives_a_restart(self) -> None:
        a = self.machine("a").join()
        a.call("PUT", "/snapshot", {"page": 7}, 204)
        a.stop()
        a.start()
        self.assertIn("'page': 7", str(list(itertools.islice(a.follow("?snapshot=1"), 2))))

    def test_a_key_counts_on_each_machine(self) -> None:
        a, b = self.pair()
        a.post({}, KEYED)
        b.post({**KEYED, "data": 2}, status=422)
        self.assertEqual(b.post(KEYED), {"firstId": 2, "lastId": 2, "count": 1, "duplicates": 1})
        self.assertEqual(b.post({**KEYED, "principal": "other"})["lastId"], 3)

    def test_a_declared_token_is_one_principal_on_all_machines(self) -> None:
        secret, _, lines = self.machine("c").shell("headway token generate web").partition("\n")
        a, b = (Machine(self, name, f"cluster='{self.servers.address()}'\n{lines}[access]\nweb = token:web publish jobs\n").join() for name in "ab")
        headers = {"Authorization": f"Bearer {secret}", "Idempotency-Key": "k"}
        self.assertEqual([machine.call("POST", "/events", {"topic": "t", "data": 1}, **headers)["id"] for machine in (a, b)], [1, 1])
        self.assertEqual([event["principal"] for event in b.call("GET", "/log")["events"]], ["token:web"])

    def test_close_ends_the_bus_everywhere_and_its_ids_go_on(self) -> None:
        a, b = self.pair()
        streams = [a.follow(), b.follow()]
        a.post({})
        a.call("DELETE", status=204)
        self.assertEqual([tell(frames)[-1] for frames in streams], ["bus", "bus"])
        b.call("GET", status=404)
        self.assertEqual(self.machine("c").join().post({})["lastId"], 3)

    def test_a_stop_waits_for_a_close_behind_a_slow_append(self) -> None:
        a = self.machine("a").join()
        self.sql("CREATE FUNCTION headway.stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1.2); RETURN NULL; END';"
                 "CREATE TRIGGER stall AFTER UPDATE ON headway.bus FOR EACH ROW WHEN (OLD.last = 0) EXECUTE FUNCTION headway.stall()")
        publisher = start_thread(lambda: a.post({}))
        wait_until(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), "the append")
        closer = start_thread(lambda: Client(a.message_bus.address).bus("jobs", "Close"))
        wait_until(lambda: a.ask("GET")[0] != 200, "the close")
        self.assertEqual(a.daemon.stop(), 0)
        closer.join()
        publisher.join()
        self.assertNotEqual(self.sql("SELECT state FROM headway.bus"), "open")

    def test_a_machine_that_missed_a_close_refuses_its_publishers(self) -> None:
        a = self.machine("a").join()
        self.sql("UPDATE headway.bus SET state = 'closed', first = 6, last = 5")
        self.assertIn("is closed", str(a.ask("POST", "/events", {"topic": "t", "data": 1})))

    def test_a_bus_that_an_administrator_has_closed_takes_no_short_append(self) -> None:
        a = self.machine("a").join()
        a.post({})
        self.sql("UPDATE headway.bus SET state = 'closed'")
        self.assertIn("is closed", str(a.ask("POST", "/events", {"topic": "t", "data": 1})))

    def test_a_damaged_row_becomes_a_gap(self) -> None:
        a = self.machine("a").join(ringSize=1)
        for _ in range(4):
            a.post({})
        self.sql("UPDATE headway.commit SET envelopes = set_bit(envelopes, 0, 0) WHERE last = 2")
        self.assertEqual(a.replay(), [1, "damaged", 3, 4])

    def test_rows_that_another_machine_has_just_removed_are_no_damage(self) -> None:
        a = self.machine("a").join(ringSize=1)
        for _ in range(4):
            a.post({})
        self.sql("DELETE FROM headway.commit WHERE last < 3; UPDATE headway.bus SET first = 3")
        self.assertEqual(a.replay("?after=1"), ["retention", 3, 4])

    def test_an_unfinished_copy_of_a_bus_that_moves_back_is_no_damage(self) -> None:
        a = self.machine("a").join(ringSize=1)
        for _ in range(3):
            a.post({})
        # Another machine has moved the bus out and begun to move it back, and `a` has not heard of that yet.
        self.sql("UPDATE headway.bus SET state = 'closed'; INSERT INTO headway.bus (name, state, epochs, options, start, first, last) "
                 "SELECT name, 'importing', epochs, options, start, 1, 0 FROM headway.bus")
        self.assertEqual(a.replay(), [1, 2, 3])

    def test_a_lost_log_begins_a_new_epoch(self) -> None:
        a, b = self.pair()
        a.post({})
        b.wait_for(1)
        epoch = a.call("GET")["epoch"]
        live = a.follow()
        self.sql("SET client_min_messages = warning; DROP SCHEMA headway CASCADE")
        first = a.post({})["lastId"]
        self.assertEqual(b.post({})["lastId"], first + 1)
        frames = self.stream(b.daemon, "jobs", f"Last-Event-ID: 1@{epoch}", root="bus").follow()
        self.assertEqual(tell(frames, 3), ["restart", first, first + 1])
        self.assertEqual(tell(live), ["stop"])


class HistoryTest(ClusterCase):
    def test_a_later_machine_searches_the_database(self) -> None:
        a = self.machine("a").join(ringSize=2)
        a.post({"topic": "rare"}, *[{"principal": "flood"}] * 3000)
        time.sleep(0.01)
        since = f"@{time.time():.6f}"
        a.post({"topic": "rare", "principal": "quiet"}, {}, {}, {})
        b = self.machine("b").join()
        b.wait_for(3005)
        for query, ids in (("last=3", [3003, 3004, 3005]), ("last=5&topic=rare", [1, 3002]),
                           (f"since={since}", [3002, 3003, 3004, 3005]), (f"until={since}&last=1", [3001])):
            page = b.call("GET", f"/log?{query}")
            self.assertEqual(([event["id"] for event in page["events"]], page["gaps"], page.get("truncated")), (ids, [], None))
        fair = [frame["seq"] for frame in itertools.islice(b.follow("?fair=1&after=0"), 3005)]
        self.assertEqual(sorted(fair), list(range(1, 3006)))
        self.assertLess(fair.index(3002), 32)
        b.call("PATCH", "", {"ringSize": 9})
        wait_until(lambda: a.call("GET")["ringSize"] == 9, "the new ring size")

    def test_the_command_reads_the_last_events_and_those_since_a_time(self) -> None:
        a, b = self.pair(ringSize=2)
        a.post(*({"topic": f"t.{n % 2}", "data": n} for n in range(50)))
        time.sleep(0.01)
        since = f"@{time.time():.6f}"
        b.post(*({"topic": f"t.{n % 2}", "data": n} for n in range(50, 55)))
        a.wait_for(55)
        for options, numbers in (("", range(55)), ("t.1 -n 4", [47, 49, 51, 53]), (f"--since={since}", range(50, 55))):
            for command in "headway log", f"headway --http=unix:{a.daemon.socket} log":
                self.assertEqual(a.shell(f"{command} jobs --data {options}").split(), [str(n) for n in numbers])

    def test_the_last_events_are_counted_across_a_jump_of_the_ids(self) -> None:
        a = self.machine("a").join(ringSize=1)
        a.post({"data": 1}, {"data": 2})
        self.sql("SELECT headway.restored()")
        a.post({"data": 3}, {"data": 4})
        self.assertEqual(a.shell("headway log jobs -n 2 --data"), "3\n4\n")
        self.assertEqual(a.shell("headway log jobs -n 3 --data || echo status $?"), "2\n3\n4\n")

    def test_paging_moves_between_machines_and_gets_each_event_once(self) -> None:
        machines, ids, after = self.pair(ringSize=2), [], "0"
        for machine, other in [machines, machines[::-1]] * 4:
            other.post(*[{}] * 10)
            page = machine.call("GET", f"/log?after={after}&limit=7&wait=10")
            self.assertEqual(page["gaps"], [])
            ids, after = ids + [event["id"] for event in page["events"]], page["next"]
        machines[0].wait_for(80)
        page = machines[0].call("GET", f"/log?after={after}")
        self.assertEqual((ids + [event["id"] for event in page["events"]], page["more"]), (list(range(1, 81)), False))


class BackupTest(ClusterCase):
    def test_a_backup_names_the_cluster_buses_that_it_leaves_out(self) -> None:
        a = self.machine("a")
        a.shell("headway create local --storage=durable")
        self.assertEqual(a.shell(f"headway backup {a.folder}/first 2>&1"), "")
        a.join().shell("headway create other --storage=cluster")
        for target in f"{a.folder}/second 2>&1", f"- 2>&1 >{a.folder}/third":
            self.assertRegex(a.shell(f"headway backup {target}"), r"\A.*leaves out these cluster buses.*: jobs, other\n\Z")


class UnsupportedTest(ClusterCase):
    def test_expiring_values_are_refused(self) -> None:
        a = self.machine("a").join()
        for members in {"retain": True, "ttlMs": 1000}, {"retain": True, "transient": True}, {"retain": True, "ttlMs": 1, "delayMs": 1}:
            with self.subTest(members):
                status, answer = a.ask("POST", "/events", json.dumps({"topic": "t", "data": 1, **members}).encode() + b"\n",
                                       Content_Type="application/x-ndjson")
                self.assertTrue(status >= 400 and "cluster" in answer["error"], answer)
        self.assertEqual(a.post({})["lastId"], 1)


class CompressionTest(ClusterCase):
    def test_rows_of_2_kib_to_1_mib_are_compressed_and_all_arrive_unchanged(self) -> None:
        a, b = self.pair()
        for size in (1800, 2048, 1_000_000, MIB - 20):
            a.post({"data": "x" * size})
        self.assertEqual(self.sql("SELECT array_agg(length(envelopes) < bytes / 2 ORDER BY last) FROM headway.commit"), "{f,t,t,f}")
        self.assertEqual(*(machine.shell("headway sub jobs --after=0 --count=4 --json | cksum") for machine in (a, b)))

    def test_a_read_is_bounded_by_the_plain_bytes(self) -> None:
        a = self.machine("a").join()
        for _ in range(5):
            a.post(LARGE)
        self.assertEqual(self.sql("SELECT count(*) FROM headway.read(1, 0, 6, 25000)"), "3")

    def test_a_damaged_frame_becomes_a_gap(self) -> None:
        a = self.machine("a").join(ringSize=1)
        claims_a_terabyte = r"'\x28b52ffde00000000000010000'::bytea || substr(envelopes, 8)"
        a.post(LARGE)
        for damage in ("substr(envelopes, 1, 40)", "set_bit(envelopes, 300, 1 - get_bit(envelopes, 300))", claims_a_terabyte):
            self.sql(f"UPDATE headway.commit SET envelopes = {damage} WHERE last = {a.post(LARGE)['lastId']}")
            a.post(LARGE)
        self.assertEqual(a.replay(), [1, "damaged", 3, "damaged", 5, "damaged", 7])


class MovingTest(ClusterCase):
    def test_a_living_bus_moves_in_and_out(self) -> None:
        a, is_over = self.machine("a"), threading.Event()
        epoch = a.call("PUT", "", {"storage": "durable", "ringSize": 10}, 201)["epoch"]
        frames = a.follow()
        a.post(KEYED, value("track", "Blue"), *[LARGE] * 300)

        def publish() -> None:
            while not is_over.wait(0.002):
                a.post({})
            a.post({"type": "end"})

        publisher = start_thread(publish)
        a.shell("headway set jobs --storage=cluster")
        b = self.machine("b").join()
        self.assertEqual((b.replay()[:302], b.values(), b.post(KEYED)["lastId"]), (list(range(1, 303)), {"track": (2, "Blue")}, 1))
        foreign, left_behind = b.post({**KEYED, "key": "b"})["lastId"], b.follow()
        a.shell("headway set jobs --storage=durable")
        is_over.set()
        publisher.join()
        last = a.call("GET")["lastEventId"]
        self.assertEqual((tell(frames, last - 1), next(frames)["type"]), (list(range(1, last)), "end"))
        self.assertEqual(tell(left_behind)[-1], "bus")
        a.daemon.close()
        a.start()
        self.assertEqual((a.replay(), a.call("GET")["epoch"], a.values()), (list(range(1, last + 1)), epoch, {"track": (2, "Blue")}))
        self.assertEqual(a.post({**KEYED, "key": "b"})["lastId"], foreign)

    def test_a_crash_after_a_move_out_loses_no_event_that_came_from_the_database(self) -> None:
        a = self.machine("a")
        a.call("PUT", "", {"storage": "cluster", "ringSize": 1}, 201)
        # The store stages a small row, and defers the head of a larger one.
        for count, size in (3, 10), (6, 1000):
            a.call("PATCH", "", {"storage": "cluster"})
            a.post(*[{"data": "x" * size}] * 3)
            a.stop()
            a.start()
            a.wait_for_state("ok")
            a.call("PATCH", "", {"storage": "durable"})
            a.daemon.close()
            a.start()
            self.assertEqual(a.replay(), list(range(1, count + 1)))

    def test_a_bus_in_memory_moves_back_and_forth(self) -> None:
        a = self.machine("a")
        a.call("PUT", "", {}, 201)
        for storage in ("cluster", "memory") * 2:
            a.call("PATCH", "", {"storage": storage})
            a.post({})
        self.assertEqual(a.replay(), [1, 2, 3, 4])

    def test_a_key_counts_although_a_move_renames_its_principal(self) -> None:
        a = self.machine("a")
        a.call("PUT", "", {"storage": "durable"}, 201)
        for storage in ("cluster", "durable"):
            first = a.post({"key": storage})["lastId"]
            a.call("PATCH", "", {"storage": storage})
            self.assertEqual(a.post({"key": storage})["lastId"], first)
            self.assertEqual(a.post({"key": storage, "principal": "other"})["lastId"], first + 1)

    def test_a_bus_waits_for_a_machine_that_died_in_a_move(self) -> None:
        a, b = self.pair()
        frames = b.follow()
        a.post({})
        a.daemon.close()
        self.sql("UPDATE headway.bus SET state = 'left', holder = 'a'")
        b.post({}, status=503)
        self.machine("c").call("PUT", "", {"storage": "cluster"}, 409)
        a.start()
        b.wait_for_state("ok")
        b.post({})
        self.assertEqual(tell(frames, 2), [1, 2])

    def test_a_move_in_whose_machine_has_died_is_given_up_after_a_minute(self) -> None:
        a = self.machine("a").join()
        a.daemon.close()
        self.sql("UPDATE headway.bus SET state = 'importing'")
        self.assertIn("try again in a minute", str(self.machine("b").call("PUT", "", {"storage": "cluster"}, 409)))
        self.sql("UPDATE headway.bus SET touched = touched - interval '1 min'")
        self.machine("c").join()

    def test_a_bus_with_a_damaged_row_stays_where_it_is(self) -> None:
        a = self.machine("a").join(ringSize=1)
        for _ in range(3):
            a.post({})
        self.sql("UPDATE headway.commit SET checksum = checksum + 1 WHERE last = 2")
        self.assertIn("damaged", a.call("PATCH", "", {"storage": "durable"}, 503)["error"])
        self.sql("UPDATE headway.commit SET checksum = checksum - 1 WHERE last = 2")
        self.assertEqual((a.post({})["lastId"], self.machine("b").join().replay()), (4, [1, 2, 3, 4]))

    def test_a_damaged_local_bus_does_not_move_in(self) -> None:
        a = self.machine("a")
        a.call("PUT", "", {"storage": "durable", "ringSize": 1}, 201)
        for data in "first", "second", "third":
            a.post({"data": data * 2000})
        a.stop()
        database = pathlib.Path(a.folder, "state/headway.db")
        database.write_bytes(database.read_bytes().replace(b"secondsecond", b"secondbroken"))
        a.start()
        self.assertIn("damaged", a.call("PATCH", "", {"storage": "cluster"}, 503)["error"])
        self.assertEqual((a.call("GET")["storage"], a.replay()), ("durable", [1, "damaged", 3]))

    def test_a_bus_does_not_move_onto_another(self) -> None:
        a, b = self.machine("a").join(), self.machine("b")
        b.call("PUT", "", {"storage": "memory"}, 201)
        b.call("PATCH", "", {"storage": "cluster"}, 409)
        self.assertEqual((a.post({})["lastId"], b.post({})["lastId"]), (1, 1))


class ErrorsTest(ClusterCase):
    def check(self, words: str, address: str | None = None, status: int = 404) -> None:
        machine = self.machine("refused", address)
        self.assertRegex(machine.shell("! headway create jobs --storage=cluster 2>&1"), rf"\A.*{words}.*\n\Z")
        machine.call("GET", status=status)

    def test_no_database_is_set(self) -> None:
        self.check("needs a database in the setting cluster", "")

    def test_another_machine_needs_tls(self) -> None:
        self.check("sslmode=verify-full", f"host=remote.invalid hostaddr={HOST} port={self.servers.first.port} user=postgres")

    def test_the_user_lacks_a_right(self) -> None:
        self.sql("CREATE USER guest")
        self.check("setting cluster needs CREATE", self.servers.address(user="guest"))

    def test_the_database_has_another_encoding(self) -> None:
        self.sql("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0")
        self.check("encoding UTF8.*setting cluster", self.servers.address("latin"))

    def test_somebody_else_has_made_the_schema(self) -> None:
        self.sql("CREATE SCHEMA headway; CREATE TABLE headway.bus ()")
        self.check("not created by Headway.*setting cluster")

    def test_a_newer_headway_has_made_the_schema(self) -> None:
        self.sql("CREATE SCHEMA headway; CREATE TABLE headway.bus (); CREATE FUNCTION headway.version() RETURNS int RETURN 1000")
        self.check("newer Headway.*setting cluster", status=503)

    def test_the_database_waits_for_no_second_server(self) -> None:
        def ask_for(names: str) -> None:
            self.sql(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
            self.sql("SELECT pg_reload_conf()")
            wait_until(lambda: self.sql("SHOW synchronous_standby_names") == names, "the reload")

        self.addCleanup(ask_for, "*")
        ask_for("")
        self.check("no synchronous standby.*set cluster-copies=1")

    def test_the_second_server_is_not_there(self) -> None:
        self.addCleanup(self.servers.second.start)
        self.servers.second.kill()
        self.check("synchronous_standby_names")


if __name__ == "__main__":
    main()
