# SPDX-License-Identifier: LGPL-2.1-or-later
"""The databases of 0.3.0 and later open whole, and their jobs and their inboxes go on.

With HEADWAY_LONG in the environment, the previous release also runs beside this one.
"""

import contextlib
import itertools
import json
import re
import threading
from concurrent.futures import ThreadPoolExecutor

import ageing
from ageing import DAY
from cluster_harness import HERE, SCRIPT, Machine, main, tell, wait_until
from leader_case import JobsCase
from release_case import ReleaseChecks
from releases import running_release
from support import long, needs

TOO_OLD = 'machine "old" is older than Headway 0.11; stop'


@long(also_small=True)
class Checks(ReleaseChecks):
    """For a JobsCase with the member `fixture`."""

    buses = "states", "topics", "timed", "inbox"

    def setUp(self):
        super().setUp()
        self.assertEqual(self.run_file(HERE / f"{self.fixture}.sql").stderr, b"")
        # The clock of the server has set these times.
        self.sql(
            """UPDATE headway.key SET expires = now() + interval '1 h';
                    UPDATE headway.session SET expires = now();
                    UPDATE headway.inbox SET due = now() + interval '1 h' WHERE topic = 'later';
                    UPDATE headway.inbox SET refused = now() WHERE refused IS NOT NULL"""
        )
        self.load_client(HERE / f"{self.fixture}.json")

    def assert_migrated(self):
        newest = re.search(r"SET tables = (\d+), functions = (\d+)", SCRIPT.read_text())
        self.assertEqual(self.sql("SELECT * FROM headway.revision"), "|".join(newest.groups()))

    def join(self, machine, buses=None):
        self.daemon = machine.daemon
        for bus in buses or self.buses:
            self.call("PUT", bus, {"storage": "cluster"})
            # This waits until the bus has a leader that has loaded it. A migration can make one
            # reconnect.
            wait_until(lambda: machine.request("GET", f"/bus/{bus}/groups")[0] == 200, "the leader")

    def assert_published_from_sql(self, *expected):
        wait_until(
            lambda: self.call("GET", "inbox")["lastEventId"] >= len(expected),
            "the rows of the inbox",
        )
        events = self.call("GET", "inbox/log?after=0")["events"]
        self.assertCountEqual(
            [(each["topic"], each["type"], each["principal"], each["data"]) for each in events],
            expected,
        )

    def assert_refused(self, machine, cause):
        """Without the setting storage=cluster, each of these could also make a local bus."""
        for method, path, body in (
            ("POST", "/bus/inbox/events", {"topic": "t", "data": 1}),
            ("PUT", "/bus/new", {"storage": "durable"}),
            ("GET", "/bus/inbox", None),
            ("GET", "/bus/inbox/groups", None),
        ):
            status, answer = machine.request(method, path, body)
            self.assertEqual(status, 503, (path, answer))
            self.assertRegex(answer["error"], cause)
        self.assertRegex(machine.shell("headway info inbox", 1), cause)
        self.assertEqual(machine.request("GET", "/bus")[1], [])
        self.assertEqual(machine.request("PUT", "/bus/own", {"storage": "local"})[0], 201)

    def assert_recovers(self, machine):
        self.daemon = machine.daemon
        wait_until(lambda: machine.request("GET", "/bus/inbox")[0] == 200, "the bus")
        self.assertEqual(self.call("GET", "inbox")["storage"], "cluster")
        self.assertEqual(machine.request("GET", "/bus/missing")[0], 404)
        self.assert_migrated()

    def begin_session(self):
        """Returns a connection that has the session of the machine "old"."""
        session = self.open_session()
        session("SELECT FROM headway.begin_session('old', 'old', NULL)")
        session("UPDATE headway.session SET expires = 'infinity' WHERE id = 'old'")
        return session

    def assert_holds_up_the_migration(self, session):
        revision = self.sql("SELECT * FROM headway.revision")
        machine = self.machine("a")
        self.assert_refused(machine, TOO_OLD)
        self.assertIn(TOO_OLD, self.run_file(SCRIPT).stderr.decode())
        self.assertEqual(self.sql("SELECT * FROM headway.revision"), revision)
        session("SELECT pg_advisory_unlock_all()")
        self.assert_recovers(machine)

    def test_everything_loads_and_goes_on(self):
        self.join(self.machine("a"))
        self.assert_migrated()
        self.assert_same_answers()
        self.assert_jobs_go_on()
        self.assert_keys_hold()
        ready = ("first", "message", "sql:postgres", "é"), ("second", "order", "shop", {"a": 2})
        self.assert_published_from_sql(*ready)
        self.assertEqual(
            [
                (each["event"]["topic"], each["event"]["data"])
                for each in self.call("GET", "inbox/scheduled")["events"]
            ],
            [("later", 3)],
        )
        left = self.sql(
            "SELECT topic, split_part(reason, ':', 1) FROM headway.inbox "
            "WHERE bus = (SELECT number FROM headway.bus WHERE name = 'inbox')"
        )
        self.assertEqual(left, "deep|invalid_json")

    def test_it_migrates_with_backslashes_as_escapes_and_without_a_warning(self):
        self.sql("ALTER DATABASE postgres SET standard_conforming_strings = off")
        self.addCleanup(self.sql, "ALTER DATABASE postgres RESET standard_conforming_strings")
        machine = self.machine("a")
        self.join(machine, ["inbox"])
        self.assert_migrated()
        self.sql("SELECT headway.publish('inbox', 'u0001-x', '1')")
        wait_until(lambda: self.call("GET", "inbox")["lastEventId"] == 3, "the rows of the inbox")
        self.assertIn(
            "invalid topic", self.open_session()("SELECT headway.publish('inbox', chr(9), '1')")
        )
        wait_until(
            lambda: self.sql(
                "SELECT 1 FROM pg_stat_activity WHERE query LIKE '%headway.beat%' "
                "AND application_name = 'headwayd heartbeat'"
            ),
            "the heartbeat",
        )
        self.assertNotRegex(machine.daemon.errors(), "WARNING|HINT")


class UpgradeTest(Checks, JobsCase):
    fixture = "schema-7"

    def test_attempts_to_connect_do_not_pile_up_behind_a_migration(self):
        self.open_session()("BEGIN; SELECT pg_advisory_xact_lock(hashtext('headway schema'))")
        machine = self.machine("a")
        for _ in range(2):
            status, answer = machine.request("PUT", "/bus/inbox", {})
            self.assertEqual(status, 503)
            self.assertIn("migration", answer["error"])
        wait_until(
            lambda: self.sql(
                "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'headwayd'"
            )
            == "0",
            "no connection",
        )


class Upgrade04Test(Checks, JobsCase):
    fixture = "schema-8"

    def test_jobs_that_share_a_row_go_on(self):
        self.join(self.machine("a"), ["bundled"])
        self.assert_remaining_jobs("bundled/groups/g", list(range(91, 101)))
        self.assertEqual(self.call("GET", "bundled/groups/g")["done"], 100)


class Upgrade05Test(Upgrade04Test):
    fixture = "schema-9"
    buses = *Checks.buses, "urgent", "calendar"

    def assert_inbox_has_priorities(self):
        wait_until(lambda: self.call("GET", "ranked/groups/g")["waiting"] == 3, "the rows")
        jobs = self.call("POST", "ranked/groups/g/take", {"max": 3})["jobs"]
        self.assertEqual([job["event"]["data"] for job in jobs], [5, 0, -9])

    def test_priorities_hold(self):
        self.join(self.machine("a"), ["urgent", "ranked"])
        self.assert_priorities_hold()
        self.assert_inbox_has_priorities()


class Upgrade06Test(Upgrade05Test):
    fixture = "schema-10"
    buses = *Upgrade05Test.buses, "talks"

    def find_ids(self, bus, pattern):
        return [each["id"] for each in self.call("GET", f"{bus}/log?topic={pattern}")["events"]]

    def test_old_and_new_rows_are_found_by_topic(self):
        self.join(self.machine("a"), ["talks"])
        for topic in "chat.3.word", "other":
            self.call("POST", "talks/events", {"topic": topic, "data": 1})
        for pattern in "chat.3.word", "chat.3.*":
            self.assertEqual(self.find_ids("talks", pattern), [9, 29, 43], pattern)

    def test_a_bus_that_began_above_the_first_id_is_whole(self):
        self.join(self.machine("a"), ["talks"])
        self.assertEqual(self.read_beginning("talks"), (3, False))


class Checks07:
    """For the databases of 0.7.0 and later, whether or not they need a migration."""

    def test_a_reader_of_a_closed_bus_goes_on_with_its_successor(self):
        self.join(self.machine("a"), ["again"])
        page = self.call("GET", f"again/log?after={self.saved['positions']['again']}")
        self.assertEqual([event["id"] for event in page["events"]], [3])
        self.assertEqual([(gap["firstId"], gap["lastId"]) for gap in page["gaps"]], [(2, 2)])


class Upgrade07Test(Checks07, Upgrade06Test):
    fixture = "schema-10-0.7.0"

    def read_functions(self):
        return self.sql(
            """SELECT md5(string_agg(prosrc, '' ORDER BY oid::regprocedure::text)) FROM pg_proc
               WHERE pronamespace = 'headway'::regnamespace"""
        )

    def test_it_gets_the_current_functions_after_an_open_transaction(self):
        old = self.read_functions()
        application = self.open_session()
        application("BEGIN; SELECT headway.publish('inbox', 'third', '3')")
        machine = self.machine("a")
        self.assert_refused(machine, "open transactions|migration")
        self.assertEqual(self.sql("SELECT tables FROM headway.revision"), "10")
        self.assertEqual(application("SELECT headway.publish('inbox', 'fourth', '4'); COMMIT"), "")
        self.assert_recovers(machine)
        wait_until(lambda: self.call("GET", "inbox")["lastEventId"] == 4, "the rows")
        migrated = self.read_functions()
        machine.stop()
        self.sql("DROP SCHEMA headway CASCADE")
        self.run_file(SCRIPT)
        self.assertEqual(migrated, self.read_functions())
        self.assertNotEqual(migrated, old)

    def test_a_machine_that_only_looks_up_buses_migrates(self):
        machine = self.machine("a")
        wait_until(lambda: machine.request("GET", "/bus/missing")[0] == 404, "the lookup")
        wait_until(lambda: self.sql("SELECT tables FROM headway.revision") != "10", "the migration")
        self.assert_migrated()

    def test_a_live_session_on_this_schema_holds_up_the_migration(self):
        self.assert_holds_up_the_migration(self.begin_session())


class Checks010(Checks07):
    """For the databases of 0.10.0 and later."""

    def list_expired(self):
        return self.sql("SELECT name FROM headway.bus WHERE has_expired ORDER BY name").split()

    def test_a_user_who_cannot_migrate_is_refused_until_the_owner_does(self):
        self.sql("SET client_min_messages = warning; DROP USER IF EXISTS clerk, stranger")
        address = self.add_user("clerk")
        self.sql("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA headway TO clerk")
        self.sql("REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA headway FROM PUBLIC")
        machine = self.machine("a", address)
        self.assert_refused(machine, "run schema.sql")
        self.assertEqual(self.run_file(SCRIPT).stderr, b"")
        self.assert_recovers(machine)
        self.join(machine)
        self.assert_jobs_go_on()
        self.sql("CREATE USER stranger")
        granted = (
            "SELECT count(*) FILTER (WHERE NOT has_function_privilege('clerk', oid, 'EXECUTE')),"
            " count(*) FILTER (WHERE has_function_privilege('stranger', oid, 'EXECUTE'))"
            " FROM pg_proc WHERE pronamespace = 'headway'::regnamespace"
        )
        self.assertEqual(self.sql(granted), "0|0")

    def test_a_dump_does_not_hold_up_the_migration(self):
        tables = "SELECT string_agg('headway.' || tablename, ',') FROM pg_tables WHERE schemaname = 'headway'"
        self.open_session()(f"BEGIN; LOCK {self.sql(tables)} IN ACCESS SHARE MODE")
        self.join(self.machine("a"), ["inbox"])
        self.assert_migrated()

    def test_a_resting_bus_wakes(self):
        alarm = "SELECT alarm FROM headway.bus WHERE name = 'resting'"
        self.assertNotEqual(self.sql(alarm), "")
        self.join(self.machine("a"), ["resting"])
        self.assertEqual(self.call("GET", "resting")["expireSeconds"], 7 * DAY)
        self.assertEqual(self.call("POST", "resting/events", {"topic": "t", "data": 3})["id"], 3)
        self.assertEqual(self.find_ids("resting", "t"), [1, 2, 3])
        self.assertEqual(self.sql(alarm), "")

    def test_buses_expire_whether_they_rest_or_not(self):
        self.join(self.machine("a"), ["inbox"])
        self.assert_migrated()
        # The stored times are in 2100, so they first move to the present.
        ahead = self.sql("SELECT extract(epoch FROM date '2100-01-01' - now())::bigint")
        ageing.skip_pause(self.sql, int(ahead) + DAY)
        ageing.skip(self.sql, int(ahead) + 6 * DAY, "name = 'resting'")
        self.assertEqual(self.list_expired(), ["gone"])
        ageing.skip(self.sql, int(ahead), "name = 'session'")
        wait_until(lambda: ageing.skip(self.sql, DAY) or len(self.list_expired()) > 2, "the expiry")
        self.assertEqual(self.list_expired(), ["gone", "resting", "session"])

    def test_an_expired_bus_returns_with_its_options(self):
        settings = f"cluster='{self.servers.address()}'\nstorage='cluster'\n"
        self.join(Machine(self, "a", settings), ["inbox"])
        self.assertEqual(self.call("POST", "gone/events", {"topic": "t", "data": 3})["id"], 4)
        bus = self.call("GET", "gone")
        self.assertEqual((bus["storage"], bus["expireSeconds"]), ("cluster", 1))

    def test_a_chain_goes_on_and_takes_no_late_copy(self):
        self.join(self.machine("a"), ["chained"])
        self.assertEqual(self.send_chained("chained", 4), {"id": 5, "duplicate": True})
        self.send_chained("chained", 0)
        self.assertEqual(self.send_chained("chained", 5), {"id": 6})


class Upgrade010Test(Checks010, Upgrade06Test):
    fixture = "schema-11"

    def test_a_live_session_on_this_schema_holds_up_the_migration(self):
        self.assert_holds_up_the_migration(self.begin_session())


class Upgrade011Test(Checks010, Upgrade06Test):
    release, fixture = "0.11.0", "schema-12"
    buses = *Upgrade06Test.buses, "lossy", "picky", "tokens"

    def read_counters(self, group, *names):
        answer = self.call("GET", group)
        return [answer[name] for name in names]

    def test_held_jobs_go_on_and_lost_ones_stay_counted(self):
        self.join(self.machine("a"), ["lossy"])
        self.call("POST", "lossy/groups/g/failed/retry", {"ids": [2]})
        self.assertCountEqual(
            [job[0] for job in self.work_off("lossy/groups/g")], [2, 3, 4, 8, 9, 10]
        )
        self.assertEqual(self.read_counters("lossy/groups/g", "done", "lost"), [7, 3])

    def test_discarded_jobs_and_other_topics_do_not_run(self):
        self.join(self.machine("a"), ["picky"])
        self.assert_remaining_jobs("picky/groups/mail", [6])
        self.assertEqual(self.read_counters("picky/groups/mail", "failed", "discarded"), [1, 1])

    def test_a_deleted_group_is_remembered(self):
        self.join(machine := self.machine("a"), ["picky"])
        status, answer = machine.request("PUT", "/bus/picky/groups/old", {})
        self.assertEqual((status, answer["code"]), (409, "group_exists"))

    def test_scheduled_events_keep_their_tokens(self):
        self.join(self.machine("a"), ["tokens"])
        names = ["app", "web", "revoked"]
        while names:
            events = self.call("GET", "tokens/scheduled")["events"]
            self.assertEqual([event["key"] for event in events], names)
            answer = self.call("DELETE", f"tokens/scheduled?all=1&owner=token:{names.pop()}")
            self.assertEqual(answer["count"], 1)

    def test_a_closed_bus_returns_with_its_options(self):
        settings = f"cluster='{self.servers.address()}'\nstorage='cluster'\n"
        self.join(Machine(self, "a", settings), ["inbox"])
        self.assertEqual(self.call("POST", "ended/events", {"topic": "t", "data": 2})["id"], 3)
        self.assertEqual(self.call("GET", "ended")["keepSeconds"], 7 * DAY)

    def test_a_session_without_a_protocol_holds_up_the_migration(self):
        """A machine of 0.10 sets none."""
        session = self.begin_session()
        self.assertIn(b'machine "old" is not responding', self.run_file(SCRIPT).stderr)
        self.assertEqual(session("SELECT headway.live_sessions()"), "{old}")
        self.assert_holds_up_the_migration(session)

    def test_a_session_with_the_protocol_of_that_release_does_not(self):
        session = self.begin_session()
        session("SET headway.protocol = 6")
        with ThreadPoolExecutor() as pool:
            script = pool.submit(self.run_file, SCRIPT)
            wait_until(lambda: session("SELECT headway.live_sessions()") and script.done())
        self.assertEqual(script.result().stderr, b"")
        self.assert_migrated()
        self.assertEqual(session("SELECT headway.live_sessions()"), "{old}")
        self.assertEqual(session("SELECT FROM headway.look(false, '')").count("ERROR"), 0)

    @long
    @needs("release:0.10.0", "release:0.11.0")
    def test_a_machine_before_that_release_holds_up_the_migration_and_is_then_locked_out(self):
        with running_release("0.10.0"):
            self.join(old := self.machine("old"), ["topics"])
        with running_release(self.release):
            self.join(previous := self.machine("previous"), ["topics"])
        self.assert_refused(new := self.machine("new"), TOO_OLD)
        self.join(old, ["topics"])
        self.assert_remaining_jobs("topics/groups/g", [7, 8, 11, 12, 13, 14, 15])
        self.assertNotIn("cluster_away", old.daemon.errors())
        old.stop()
        self.assert_recovers(new)
        with running_release("0.10.0"):
            old.start()
        status, answer = old.request("POST", "/bus/topics/events", {"topic": "t", "data": 1})
        self.assertEqual(status, 503)
        self.assertIn("the schema headway has version 6, from a newer Headway", answer["error"])
        self.join(previous, ["topics"])
        self.assertEqual(self.call("POST", "topics/events", {"topic": "t", "data": 1})["id"], 16)
        self.assertNotIn("cluster_away", previous.daemon.errors())

    @long
    @needs("release:0.11.0")
    def test_a_machine_of_that_release_goes_on_beside_a_new_one(self):
        with running_release(self.release):
            old = self.machine("old")
        self.join(old)
        self.join(new := self.machine("new"))
        self.assertEqual(self.call("GET", "timed")["leader"], "old")
        answer = new.request("POST", "/bus/timed/scheduled/advance", {"key": "once"})
        self.assertEqual(answer, (200, {"count": 1}))
        wait_until(lambda: self.find_ids("timed", "once") == [3], "the advanced event")
        self.assert_migrated()
        self.assert_remaining_jobs("states/groups/late", [13])
        self.assertNotIn("cluster_away", old.daemon.errors())
        # It connects to the migrated schema too, and then sends its requests to the new leader.
        old.stop()
        wait_until(lambda: self.call("GET", "topics").get("leader") == "new", "the new leader")
        with running_release(self.release):
            old.start()
        self.join(old)
        self.assert_remaining_jobs("topics/groups/g", [7, 8, 11, 12, 13, 14, 15])
        self.sql("SELECT headway.publish('topics', 't', '1')")
        wait_until(lambda: self.call("GET", "topics")["lastEventId"] == 16, "the event from SQL")
        self.assert_migrated()

    @long
    @needs("release:0.11.0")
    def test_that_release_leads_again_after_a_new_one(self):
        new = self.machine("new")
        self.join(new)
        self.assert_migrated()
        new.stop()
        with running_release(self.release):
            self.join(self.machine("old"), [*self.buses, "ranked"])
        self.assert_same_answers(convert=dict)
        self.assert_priorities_hold()
        self.assert_inbox_has_priorities()

    @long
    @needs("release:0.11.0")
    def test_that_release_finds_new_rows_by_topic(self):
        self.join(self.machine("new"), ["talks"])
        for topic in "chat.3.word", "other":
            self.call("POST", "talks/events", {"topic": topic, "data": 1})
        with running_release(self.release):
            self.join(self.machine("old"), ["talks"])
        self.assertEqual(self.find_ids("talks", "chat.3.*"), [9, 29, 43])


class ExpiryCase(JobsCase):
    def state(self):
        return self.sql("SELECT state FROM headway.bus WHERE name = 'jobs'")

    def rests(self):
        return self.sql("SELECT alarm IS NOT NULL FROM headway.bus WHERE name = 'jobs'") == "t"

    def wait_for_rest(self):
        wait_until(lambda: ageing.skip(self.sql, DAY) or self.rests(), "a resting bus")

    def wait_for_expiry(self):
        wait_until(lambda: ageing.skip(self.sql, DAY) or self.state() == "closed", "the expiry")


class OldSchemaTest(ExpiryCase):
    def list_objects(self):
        return self.sql(
            """SELECT oid::regprocedure || ' ' || md5(prosrc) FROM pg_proc
               WHERE pronamespace = 'headway'::regnamespace
               UNION SELECT tablename FROM pg_tables WHERE schemaname = 'headway' ORDER BY 1"""
        ).splitlines()

    def test_every_schema_ends_with_the_functions_and_tables_of_a_new_one(self):
        self.run_file(SCRIPT)
        expected = self.list_objects()
        for schema in sorted(HERE.glob("schema-*.sql")):
            with self.subTest(schema.name):
                self.sql("SET client_min_messages = warning; DROP SCHEMA headway CASCADE")
                self.assertEqual(self.run_file(schema).stderr, b"")
                self.assertEqual(self.run_file(SCRIPT).stderr, b"")
                self.assertCountEqual(self.list_objects(), expected)

    def test_a_session_shows_its_protocol_to_later_migrations(self):
        self.machine("a").join()
        protocols = """SELECT objid FROM headway.session JOIN pg_locks USING (pid)
                       WHERE classid = hashtext('headway protocol')::oid"""
        wait_until(lambda: self.sql(protocols) == "7", "the lock")

    def test_an_update_of_only_the_functions_waits_for_no_transaction(self):
        self.assertEqual(self.run_file(SCRIPT).stderr, b"")
        newest = self.sql("SELECT * FROM headway.revision")
        self.sql("UPDATE headway.revision SET functions = functions - 1")
        application = self.open_session()
        application("BEGIN; LOCK headway.bus, headway.commit, headway.inbox IN ROW EXCLUSIVE MODE")
        self.machine("a").join()
        self.assertEqual(self.sql("SELECT * FROM headway.revision"), newest)

    def test_a_running_machine_notices_a_schema_that_no_longer_serves_it(self):
        machine = self.machine("a").join()
        self.sql("CREATE OR REPLACE FUNCTION headway.version() RETURNS int RETURN 8")
        # A new local bus makes the machine call look().
        machine.request("PUT", "/bus/own", {"storage": "local"})
        machine.wait_for_state("cluster_away")
        wait_until(lambda: machine.request("GET", "/bus/new")[0] == 503, "the refusal")
        status, answer = machine.request("PUT", "/bus/new", {})
        self.assertEqual(status, 503)
        self.assertIn("version 8, from a newer Headway", answer["error"])


class Writers:
    """Each publishes 0, 1, 2 and so on to one bus, with the name of its machine as the topic."""

    def __init__(self, case, buses):
        self.buses, self.counts, self.futures = buses, {}, []
        self.is_over, self.locks = threading.Event(), {}
        self.pool = case.enterContext(ThreadPoolExecutor(2 * len(buses)))
        case.addCleanup(self.is_over.set)

    def add(self, machine):
        for bus in self.buses:
            machine.request("PUT", f"/bus/{bus}", {"storage": "cluster"})
        for bus in self.buses:
            self.counts[machine.name, bus] = 0
            self.locks[machine.name, bus] = threading.Lock()
            self.futures.append(self.pool.submit(self.write, machine, bus))

    def write(self, machine, bus):
        for number in itertools.count():
            event, key = {"topic": machine.name, "data": number}, f"{machine.name}-{number}"
            with self.locks[machine.name, bus]:
                status, answer = machine.request(
                    "POST", f"/bus/{bus}/events", event, Idempotency_Key=key
                )
            assert status == 200, answer
            self.counts[machine.name, bus] = number + 1
            if self.is_over.wait(0.01):
                return

    @contextlib.contextmanager
    def restarting(self, machine):
        """The writers of @machine pause, and no publish through another may fail."""
        with contextlib.ExitStack() as stack:
            for bus in self.buses:
                stack.enter_context(self.locks[machine.name, bus])
            yield

    def wait_for_progress(self):
        goals = {writer: count + 5 for writer, count in self.counts.items()}

        def has_progressed():
            for future in self.futures:
                if future.done():
                    future.result()
            return all(self.counts[writer] >= goal for writer, goal in goals.items())

        wait_until(has_progressed, "events of each writer")

    def stop(self):
        self.is_over.set()
        for future in self.futures:
            future.result()


@long
@needs("release:0.11.0")
class MixedTest(ExpiryCase):
    """A machine of the previous release creates the schema."""

    release = "0.11.0"

    def old_machine(self):
        with running_release(self.release):
            return self.machine("old")

    def read(self, machine, bus, topic):
        events = machine.request("GET", f"/bus/{bus}/log?after=0&limit=9999")[1]["events"]
        return [event["data"] for event in events if event["topic"] == topic]

    def assert_has_all(self, machines, writers):
        writers.stop()
        for machine, ((topic, bus), count) in itertools.product(machines, writers.counts.items()):
            wait_until(lambda: len(self.read(machine, bus, topic)) >= count, "the events")
            self.assertEqual(self.read(machine, bus, topic), list(range(count)))

    def test_it_publishes_through_the_migration_and_beside_shared_commits(self):
        writers = Writers(self, [f"user{n}" for n in range(6)])
        writers.add(old := self.old_machine())
        writers.wait_for_progress()
        former = int(self.sql("SELECT tables FROM headway.revision"))
        writers.add(new := self.machine("new"))
        self.assertGreater(int(self.sql("SELECT tables FROM headway.revision")), former)
        self.assertEqual(self.sql("SELECT headway.version()"), "6")
        shared = "SELECT 1 FROM headway.commit GROUP BY xmin::text HAVING count(DISTINCT bus) > 1"
        wait_until(lambda: self.sql(shared), "a shared commit")
        writers.wait_for_progress()
        self.assert_has_all((old, new), writers)
        self.assertNotIn("cluster_away", old.daemon.errors())

    def test_as_the_leader_it_serves_workers_but_gives_no_verdict(self):
        old = self.old_machine().join(whenFull="refuse")
        old.call("PUT", "/groups/g", {"topics": ["t"]}, 201)
        new = self.machine("new").join()
        new.post({}, {"topic": "other"})
        self.assertEqual(new.call("GET")["leader"], "old")
        drain = "headway work jobs g --until-empty -- true"
        for command in drain, "headway wait jobs":
            self.assertIn("cannot tell whether all jobs are done", new.shell(command, 1))
        self.assertEqual(new.call("GET", "/groups/g")["done"], 1)
        old.stop()
        wait_until(lambda: new.call("GET").get("leader") == "new", "the new leader")
        new.shell(f"{drain} && headway wait jobs")

    def test_it_takes_over_the_jobs_of_a_new_leader_without_seeing_damage(self):
        new = self.machine("new").join(whenFull="refuse")
        new.post({"topic": "other"}, {}, {})
        new.call("POST", "/groups/g/join", {"topics": ["t"]}, 201)
        new.call("POST", "/jobs/cancel", {"ids": [2]})
        baseline = new.call("GET", "/jobs?wait=0")["baseline"]
        old = self.old_machine().join()
        new.stop()
        wait_until(lambda: old.call("GET").get("leader") == "old", "the old leader")
        group = old.call("GET", "/groups/g")
        self.assertEqual(
            [group[key] for key in ("waiting", "cancelled", "lostUnknown")], [1, 1, False]
        )
        self.assertNotIn("damage", old.daemon.errors())
        old.stop()
        new.start()
        new.join().shell("headway work jobs g --until-empty -- true")
        # It has deleted the records of the verdict, which fails only the wait that was under way.
        self.assertEqual(new.call("GET", f"/jobs?wait=20&baseline={baseline}")["verdict"], "lost")
        new.shell("headway wait jobs")

    def test_it_takes_over_jobs_with_attempts_after_a_purge(self):
        new = self.machine("new").join(whenFull="refuse")
        new.call("PUT", "/groups/g", {}, 201)
        new.post({}, {}, {})
        done, failed = new.call("POST", "/groups/g/take", {"max": 2})["jobs"]
        new.call("POST", "/groups/g/ack", {"receipts": [done["receipt"]], "result": 1}, 204)
        new.call("POST", "/groups/g/nack", {"receipts": [failed["receipt"]], "retry": False}, 204)
        new.call("POST", "/purge", {})
        old = self.old_machine().join()
        new.stop()
        wait_until(lambda: old.call("GET").get("leader") == "old", "the old leader")
        old.call("POST", "/jobs/retry", {"all": True})
        for _ in range(2):
            (job,) = old.call("POST", "/groups/g/take", {"waitMs": 20_000})["jobs"]
            old.call("POST", "/groups/g/ack", {"receipts": [job["receipt"]]}, 204)
        group = old.call("GET", "/groups/g")
        self.assertEqual([group[key] for key in ("done", "lost", "lostUnknown")], [3, 0, False])
        self.assertNotIn("damage", old.daemon.errors())

    def test_the_command_lists_the_jobs_that_it_leads(self):
        old = self.old_machine().join(whenFull="refuse")
        old.call("PUT", "/groups/g", {}, 201)
        old.post({}, {})
        new = self.machine("new").join()
        wait_until(lambda: new.call("GET").get("leader") == "old", "the old leader")
        listed = [json.loads(line) for line in new.shell("headway jobs jobs --json").splitlines()]
        self.assertEqual(listed, old.call("GET", "/jobs")["jobs"])
        self.assertEqual(len(listed), 2)

    def test_a_lane_depth_is_refused_beside_it_and_keeps_it_from_leading(self):
        new = self.machine("new").join(whenFull="refuse")
        new.call("PUT", "/groups/plain", {}, 201)
        old = self.old_machine().join()
        old.call("GET", "/groups/plain")
        options = {"laneDepth": 2}

        def is_refused():
            """The leader learns of a session at its next poll."""
            answer = new.ask("PUT", "/groups/probe", {**options, "from": "now"})[1]
            new.ask("DELETE", "/groups/probe")
            return "upgrade the others first" in answer.get("error", "")

        wait_until(is_refused, "the refusal")
        old.stop()
        wait_until(lambda: new.request("PUT", "/bus/jobs/groups/g", options)[0] == 201, "the group")
        with running_release(self.release):
            old.start()
        old.join()
        new.stop()
        self.assertEqual(old.request("GET", "/bus/jobs/groups/g")[0], 503)
        new.start()
        self.assertEqual(new.join().call("GET", "/groups/g")["laneDepth"], 2)

    def test_it_wakes_and_follows_a_resting_bus(self):
        old, new = self.old_machine().join(), self.machine("new").join()
        streams = old.follow(), new.follow()
        for number, publish in enumerate(
            [
                lambda: old.post({}),
                lambda: old.post({}),
                lambda: new.post({}),
                lambda: self.sql("SELECT headway.publish('jobs', 't', '1')"),
            ],
            1,
        ):
            self.wait_for_rest()
            publish()
            self.assertEqual([tell(stream, 1) for stream in streams], [[number]] * 2)
            self.assertFalse(self.rests())

    def test_it_returns_to_a_resting_bus(self):
        old, new = self.old_machine().join(), self.machine("new").join()
        old.stop()
        new.post({}, {})
        self.wait_for_rest()
        with running_release(self.release):
            old.start()
        old.wait_for(2)
        old.post({})
        self.assertEqual(old.replay(), [1, 2, 3])

    def test_a_bus_expires_beside_it(self):
        old = self.old_machine().join(expireSeconds=1)
        self.machine("new").join()
        self.wait_for_expiry()
        wait_until(lambda: old.ask("GET")[0] == 404, "the close on the old machine")

    def test_machines_are_upgraded_one_at_a_time_under_load(self):
        with running_release(self.release):
            machines = self.machine("a"), self.machine("b")
        writers = Writers(self, [f"user{n}" for n in range(6)])
        for machine in machines:
            writers.add(machine)
        for machine in machines:
            writers.wait_for_progress()
            with writers.restarting(machine):
                machine.stop()
                machine.start()
        writers.wait_for_progress()
        self.assert_has_all(machines, writers)


if __name__ == "__main__":
    main()
