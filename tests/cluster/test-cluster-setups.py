# SPDX-License-Identifier: LGPL-2.1-or-later
"""Cluster buses on the databases that people have: one server, upgrades, poolers, proxies and other
consumers.

Environment: HEADWAYD, HEADWAY: the programs.
"""

from __future__ import annotations

import contextlib
import select
import signal
import socket
import ssl
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster_harness import (
    SCRIPT,
    ClusterCase,
    Machine,
    main,
    start_thread,
    wait_until,
)
from servers import AS_OWNER, HOST, PROGRAMS, Server, run
from support import find_program, long, needs

HERE = Path(__file__).resolve().parent
OURS = "FROM pg_stat_activity WHERE application_name = 'headwayd'"
FUNCTIONS = "SELECT md5(string_agg(xmin::text, '' ORDER BY oid)) FROM pg_proc WHERE pronamespace = 'headway'::regnamespace"

# Without a notification, a machine looks for new events after 30 s.
NOTIFIED_SECONDS = 20


class SetupCase(ClusterCase):
    def single(self, name: str, address: str | None = None) -> Machine:
        return Machine(
            self, name, f"cluster={address or self.servers.address()}\ncluster-copies=1\n"
        )

    def refusal(self, machine: Machine) -> str:
        return machine.call("PUT", "", {"storage": "cluster"}, 503)["error"]

    def set_standby_names(self, names: str) -> None:
        self.sql(f"ALTER SYSTEM SET synchronous_standby_names = '{names}'")
        self.sql("SELECT pg_reload_conf()")
        wait_until(lambda: self.sql("SHOW synchronous_standby_names") == names, "the reload")

    def use_standby_names(self, names: str) -> None:
        self.addCleanup(self.servers.wait_for_both)
        self.addCleanup(self.set_standby_names, "*")
        self.set_standby_names(names)

    @contextlib.contextmanager
    def frozen_standby(self) -> Iterator[None]:
        self.servers.second.signal_all(signal.SIGSTOP)
        try:
            yield
        finally:
            self.servers.second.signal_all(signal.SIGCONT)

    def spawn(self, *command: str) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(command, cwd="/", env={}, stderr=subprocess.DEVNULL, **AS_OWNER)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process


@long
class OneCopyTest(SetupCase):
    def test_one_server_is_enough_once_the_setting_says_so(self) -> None:
        self.use_standby_names("")
        a = self.machine("a")
        self.assertIn("set cluster-copies=1", self.refusal(a))
        with open(f"{a.folder}/conf", "a", encoding="utf-8") as file:
            file.write("cluster-copies=1\n")
        wait_until(lambda: "read again" in a.daemon.errors(), "the reload")
        a.join(keepSeconds=1000)
        b = self.single("b").join()
        self.assertEqual([machine.post({})["lastId"] for machine in (a, a, b, a)], [1, 2, 3, 4])
        b.wait_for(4)
        self.sql("SELECT headway.restored()")
        self.assertGreater(b.post({})["lastId"], 10**15)

    def test_one_copy_does_not_wait_for_a_standby(self) -> None:
        a = self.single("a").join()
        with self.frozen_standby():
            self.assertEqual([a.post({})["lastId"] for _ in range(2)], [1, 2])


@long
class TwoCopiesTest(SetupCase):
    def assert_waits_for_the_standby(self, machine: Machine, release: str = "") -> None:
        """With @release, the test ends the wait of the commit.

        Otherwise a logical consumer does.
        """
        last = machine.post({})["lastId"]
        with ThreadPoolExecutor() as pool:
            with self.frozen_standby():
                answer = pool.submit(machine.post, {})
                if release:
                    wait_until(
                        lambda: self.sql(f"SELECT pid {OURS} AND wait_event = 'SyncRep'"),
                        "the commit",
                    )
                    self.use_standby_names("")
                wait_until(
                    lambda: self.sql("SELECT last FROM headway.bus") == str(last + 1),
                    "the commit on one server",
                )
                machine.wait_for_state("cluster_away")
                self.assertFalse(answer.done())
                self.assertEqual(machine.call("GET")["lastEventId"], last)
            if release:
                self.set_standby_names(release)
            self.assertEqual(answer.result()["lastId"], last + 1)
        self.assertEqual(machine.post({})["lastId"], last + 2)

    def add_consumer(self) -> None:
        command = ["-d", self.servers.first.address(), "--slot=changes"]
        run("pg_recvlogical", *command, "--create-slot")
        self.addCleanup(self.sql, "SELECT pg_drop_replication_slot('changes')")
        self.addCleanup(
            wait_until,
            lambda: self.sql("SELECT active FROM pg_replication_slots") == "f",
            "the end of the consumer",
        )
        self.spawn(
            f"{PROGRAMS}/pg_recvlogical",
            *command,
            "--start",
            "--no-loop",
            "-F1",
            "-s1",
            "-f",
            f"{self.servers.folder}/changes",
        )
        wait_until(
            lambda: self.sql("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")
            == "2",
            "the consumer",
        )

    def test_clearing_the_standby_names_during_a_commit_accepts_nothing(self) -> None:
        self.assert_waits_for_the_standby(self.machine("a").join(), release="*")

    def test_a_logical_consumer_is_no_copy(self) -> None:
        self.use_standby_names("ANY 1 (*)")
        a = self.machine("a").join()
        self.add_consumer()
        self.assert_waits_for_the_standby(a)

    def test_a_user_who_cannot_see_the_standby_needs_it_named(self) -> None:
        self.run_file(SCRIPT)
        a = self.machine("a", self.add_user("blind"))
        self.add_consumer()
        self.assertRegex(self.refusal(a), "logical consumer.*by name.*pg_read_all_stats")
        self.use_standby_names("walreceiver")
        self.assertEqual(a.join().post({})["lastId"], 1)

    def test_different_buses_commit_together(self) -> None:
        a, b = self.machine("a").join(), self.machine("b")
        b.shell("headway create other --storage=cluster")
        waiting = f"SELECT count(*) {OURS} AND wait_event = 'SyncRep'"
        # The first publish is a general append, and the second a plain one.
        for number in 1, 2:
            with ThreadPoolExecutor() as pool:
                with self.frozen_standby():
                    here, there = pool.submit(a.post, {}), pool.submit(
                        b.shell, "headway pub other t 1"
                    )
                    wait_until(lambda: self.sql(waiting) == "2", "both commits", 12)
                self.assertEqual((here.result()["lastId"], int(there.result())), (number, number))


class WarningTest(SetupCase):
    def warn_of_each_append(self, condition: str = "true") -> None:
        self.sql(
            f"""CREATE SEQUENCE headway.appends;
                CREATE FUNCTION headway.warn() RETURNS trigger LANGUAGE plpgsql AS $$
                BEGIN RAISE WARNING 'vacuum within % commits', 9 - NEW.last; RETURN NEW; END $$;
                CREATE TRIGGER warn BEFORE INSERT ON headway.commit FOR EACH ROW
                WHEN ({condition}) EXECUTE FUNCTION headway.warn()"""
        )

    def test_an_unrelated_warning_is_logged_once_and_stops_nothing(self) -> None:
        a = self.machine("a").join()
        self.warn_of_each_append()
        self.assertEqual([a.post({})["lastId"] for _ in range(3)], [1, 2, 3])
        self.assertEqual(a.daemon.errors().count("warns: vacuum within"), 1)
        self.assertNotIn("cannot accept events: vacuum", a.daemon.errors())

    @long
    def test_the_warning_of_an_unreplicated_commit_is_fatal(self) -> None:
        a = self.machine("a").join()
        cancel = f"SELECT pg_cancel_backend(pid) {OURS} AND wait_event = 'SyncRep'"
        with ThreadPoolExecutor() as pool:
            with self.frozen_standby():
                answer = pool.submit(a.post, {})
                wait_until(lambda: self.sql(cancel), "the commit")
                a.wait_for_state("cluster_away")
                self.assertFalse(answer.done())
            self.assertEqual(answer.result()["lastId"], 1)
        self.assertNotIn("warns:", a.daemon.errors())

    def relay_without_source(self, listener: socket.socket) -> None:
        """Gives the field with the source file a code that libpq does not know."""
        with contextlib.suppress(OSError), listener.accept()[0] as client:
            start_thread(lambda: self.relay_without_source(listener))
            with socket.create_connection((HOST, self.servers.first.port)) as server:
                while True:
                    source = select.select([client, server], [], [])[0][0]
                    if not (data := source.recv(1 << 20)):
                        return
                    target = client if source is server else server
                    target.sendall(data.replace(b"\0Fpl_exec.c", b"\0Zpl_exec.c"))

    @long
    def test_a_warning_without_a_source_file_is_fatal(self) -> None:
        listener = self.enterContext(socket.create_server((HOST, 0)))
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)
        start_thread(lambda: self.relay_without_source(listener))
        a = self.machine("a", "postgresql://postgres@%s:%d/postgres" % listener.getsockname())
        a.join()
        self.warn_of_each_append("nextval('headway.appends') = 1")
        self.assertEqual(a.post({})["lastId"], 1)
        self.assertIn("cannot accept events: vacuum within", a.daemon.errors())


@long(also_small=True)
class LaterStepTest(SetupCase):
    def test_a_later_step_can_add_a_column_to_every_table_of_every_release(self) -> None:
        last = "  UPDATE headway.revision SET"
        step = """FOR granted IN SELECT tablename FROM pg_tables WHERE schemaname = 'headway' LOOP
                    EXECUTE format('ALTER TABLE headway.%I ADD later int DEFAULT 1', granted.tablename);
                  END LOOP;"""
        script = Path(self.folder, "later.sql")
        script.write_text(SCRIPT.read_text().replace(last, step + last))
        for schema in SCRIPT, *sorted(HERE.glob("schema-*.sql")):
            with self.subTest(schema.name):
                self.sql("SET client_min_messages = warning; DROP SCHEMA IF EXISTS headway CASCADE")
                self.assertEqual(self.run_file(schema).stderr, b"")
                self.sql("CREATE FUNCTION headway.of_a_user() RETURNS int RETURN 1")
                self.assertEqual(self.run_file(script).stderr, b"")
                self.assertEqual(self.sql("SELECT later FROM headway.revision"), "1")
                self.assertEqual(
                    self.sql(
                        "SELECT proname FROM pg_proc WHERE prosqlbody IS NOT NULL "
                        "AND pronamespace = 'headway'::regnamespace"
                    ),
                    "of_a_user",
                )


@long
class UpgradeTest(SetupCase):
    def load_fixture(self, name: str = "schema-5.sql") -> None:
        self.assertEqual(self.run_file(HERE / name).stderr, b"")
        self.sql("UPDATE headway.key SET expires = now() + interval '1 h'")

    def assert_has_the_fixture(self, machine: Machine) -> None:
        self.assertEqual(
            (machine.join().replay(), machine.values()), ([1, 2, 3], {"track": (1, "Blue")})
        )
        self.assertEqual(
            machine.shell("headway sub jobs --after=2 --count=1 --json").count("x" * 3000), 1
        )
        self.assertEqual(
            (
                machine.call("GET")["ringSize"],
                machine.post({"key": "k", "principal": "shop"})["lastId"],
            ),
            (77, 2),
        )
        self.assertEqual([machine.post({})["lastId"] for _ in range(2)], [4, 5])
        self.assertEqual(
            machine.shell("headway create closed --storage=cluster; headway pub closed t 1"), "3\n"
        )

    def test_schema_5_is_migrated_once(self) -> None:
        self.load_fixture()
        self.assert_has_the_fixture(self.machine("a"))
        # Machines of the previous release refuse a higher version.
        self.assertEqual(self.sql("SELECT headway.version(), * FROM headway.revision"), "6|13|13")
        functions = self.sql(FUNCTIONS)
        self.machine("b").join()
        self.assertEqual(self.sql(FUNCTIONS), functions)

    def test_revision_6_opens(self) -> None:
        self.load_fixture("schema-6.sql")
        self.assert_has_the_fixture(self.machine("a"))

    def test_a_failed_migration_changes_nothing(self) -> None:
        self.load_fixture()
        self.sql("CREATE FUNCTION headway.sweep() RETURNS int RETURN 1")
        functions = self.sql(FUNCTIONS)
        self.assertIn("return type", self.refusal(self.machine("a")))
        self.assertEqual(
            (self.sql(FUNCTIONS), self.sql("SELECT to_regclass('headway.revision')")),
            (functions, ""),
        )

    def test_functions_are_replaced_apart_from_the_tables(self) -> None:
        a = self.machine("a").join()
        a.post({})
        self.sql("UPDATE headway.revision SET functions = 0; DROP FUNCTION headway.sweep")
        self.assertEqual(self.machine("b").join().replay(), [1])
        self.assertEqual((self.sql("SELECT headway.sweep()"), a.post({})["lastId"]), ("t", 2))

    def test_a_newer_schema_is_used_if_it_is_compatible_and_never_changed(self) -> None:
        self.run_file(SCRIPT)
        self.sql("UPDATE headway.revision SET functions = functions + 1")
        functions = self.sql(FUNCTIONS)
        self.assertIn(b"newer Headway", self.run_file(SCRIPT).stderr)
        self.machine("a").join().stop()
        self.assertEqual(self.sql(FUNCTIONS), functions)
        self.sql("CREATE OR REPLACE FUNCTION headway.version() RETURNS int RETURN 7")
        self.machine("c").join().stop()
        self.sql("CREATE OR REPLACE FUNCTION headway.version() RETURNS int RETURN 8")
        before = self.sql(f"SELECT ({FUNCTIONS}), xmin FROM headway.bus")
        self.assertIn("version 8, from a newer Headway", self.refusal(self.machine("b")))
        self.assertIn(b"has version 8", self.run_file(SCRIPT).stderr)
        self.assertEqual(self.sql(f"SELECT ({FUNCTIONS}), xmin FROM headway.bus"), before)

    def test_machines_that_start_together_create_one_schema(self) -> None:
        with ThreadPoolExecutor() as pool:
            machines = list(pool.map(Machine.join, [self.machine(name) for name in "abc"]))
        self.assertEqual([machine.post({})["lastId"] for machine in machines], [1, 2, 3])


@long
class ServerListTest(SetupCase):
    def address(self, *ports: int) -> str:
        return f"postgresql://postgres@{','.join(f'{HOST}:{port}' for port in ports)}/postgres"

    def listen(self) -> socket.socket:
        return self.enterContext(socket.create_server((HOST, 0)))

    def test_silent_servers_are_passed_over(self) -> None:
        silent = [self.listen().getsockname()[1] for _ in range(3)]
        self.machine("a", self.address(*silent, self.servers.first.port)).join()

    def test_a_former_primary_is_passed_over(self) -> None:
        self.machine("a").join().stop()
        former = self.servers.first
        former.kill()
        self.servers.promote()
        self.servers.second = Server(self.servers.folder, former.port + 10)
        self.servers.add_second()
        self.addCleanup(former.kill)
        former.start()
        address = self.address(former.port, self.servers.first.port)
        for machine in self.machine("b", address), self.single("c", address):
            last = machine.join().post({})["lastId"]
            self.assertEqual(
                (
                    self.sql("SELECT last FROM headway.bus"),
                    former.sql("SELECT last FROM headway.bus"),
                ),
                (str(last), "0"),
            )

    def test_attempts_back_off(self) -> None:
        a, listener, times = self.machine("a").join(), self.listen(), []
        listener.settimeout(30)
        Path(a.folder, "conf").write_text(
            f"[headway]\ncluster='{self.address(listener.getsockname()[1])}'\n", encoding="utf-8"
        )
        while len(times) < 6:
            with listener.accept()[0]:
                times.append(time.monotonic())
        self.assertGreater(times[-1] - times[-2], 0.9)


@needs("pgbouncer")
@long(also_small=True)
class PoolerTest(SetupCase):
    def pooler(self, mode: str, size: int = 20) -> str:
        program = find_program("pgbouncer")
        port, users, settings = (
            6432 + len(mode) + 20 * size,
            Path(self.servers.folder, "users"),
            Path(self.servers.folder, "pooler.ini"),
        )
        users.write_text('"postgres" ""\n', encoding="ascii")
        settings.write_text(
            f"[databases]\npostgres = host={HOST} port={self.servers.first.port}\n[pgbouncer]\nlisten_addr={HOST}\n"
            f"listen_port={port}\nunix_socket_dir=\nauth_type=trust\nauth_file={users}\npool_mode={mode}\n"
            f"default_pool_size={size}\n"
        )
        self.spawn(program, str(settings))
        address = f"postgresql://postgres@{HOST}:{port}/postgres"
        wait_until(
            lambda: "accepting" in run("pg_isready", "-d", address, check=False), "the pooler"
        )
        return address

    def test_a_transaction_pooler_is_refused_and_left_as_it_was(self) -> None:
        address = self.pooler("transaction")
        self.assertRegex(
            self.refusal(self.machine("a", address)), "transaction mode.*pool_mode=session"
        )
        self.assertEqual(run("psql", "-XAtc", "SHOW enable_seqscan", address), "on")

    def test_a_session_pooler_works(self) -> None:
        address = self.pooler("session")
        a, b = (self.machine(name, address).join() for name in "ab")
        a.post({})
        wait_until(lambda: b.call("GET")["lastEventId"] == 1, "the notification", NOTIFIED_SECONDS)

    def test_a_busy_transaction_pooler_is_refused_too(self) -> None:
        address, seen, is_over = self.pooler("transaction", 1), set(), threading.Event()

        def keep_busy() -> None:
            while not is_over.is_set():
                seen.add(
                    run(
                        "psql",
                        "-XAtc",
                        "SELECT current_setting('enable_seqscan'), current_setting('synchronous_commit'), "
                        "(SELECT count(*) FROM pg_listening_channels()) FROM pg_sleep(1.1)",
                        address,
                    )
                )

        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(keep_busy) for _ in range(2)]
            try:
                wait_until(lambda: seen, "the first transaction")
                machine = self.single("a", address)
                self.refusal(machine)
                # That may have come before the check had its turn in the pool.
                time.sleep(6)
            finally:
                is_over.set()
        self.assertEqual(([client.result() for client in clients], seen), ([None] * 2, {"on|on|0"}))

    def test_a_session_pooler_works_although_it_is_full(self) -> None:
        for size in 1, 2:
            machine = self.single(f"size{size}", self.pooler("session", size))
            # Checking a full pool takes 1.6 s of the 4 s after which a request gets 503, so on a
            # busy machine the first request may not outlast the creation of the schema.
            wait_until(lambda: machine.ask("PUT", "", {"storage": "cluster"})[0] != 503, "the bus")
            machine.join()
            machine.call("PUT", "/groups/g", {}, 201 if size == 1 else 200)
            machine.post({})
            if size == 2:
                wait_until(
                    lambda: self.sql(
                        "SELECT 1 FROM pg_stat_activity WHERE query LIKE '%headway.beat%' "
                        "AND application_name = 'headwayd heartbeat'"
                    ),
                    "the heartbeat",
                )
            machine.stop()


@long(also_small=True)
class DumpTest(SetupCase):
    def test_rows_from_a_server_with_later_transactions_are_cancelled(self) -> None:
        machine = self.machine("a").join(whenFull="refuse")
        machine.call("PUT", "/groups/g", {}, 201)
        machine.stop()
        self.sql(
            """SELECT headway.publish('jobs', 't', '1'), headway.publish('jobs', 't', '2', at => now() + interval '1 h');
                    UPDATE headway.inbox SET xact = (xact::text::bigint + 1000000)::text::xid8"""
        )
        machine.start()
        wait_until(lambda: machine.call("GET", "/scheduled")["events"], "the scheduled event")
        self.assertEqual(
            machine.shell("headway cancel jobs --all; headway scheduled jobs --cancel-all").split(),
            ["1", "1"],
        )


@long
class ProxyTest(SetupCase):
    def relay(self, listener: socket.socket, context: ssl.SSLContext) -> None:
        """Ends TLS for each client.

        The pause fills the records to 16 KiB, which PostgreSQL itself never does.
        """
        with contextlib.suppress(OSError), listener.accept()[0] as plain:
            start_thread(lambda: self.relay(listener, context))
            plain.recv(8)
            plain.sendall(b"S")
            with context.wrap_socket(plain, server_side=True) as client, socket.create_connection(
                (HOST, self.servers.first.port)
            ) as server:
                while True:
                    source = (
                        client
                        if client.pending()
                        else select.select([client, server], [], [])[0][0]
                    )
                    time.sleep(0.004 if source is server else 0)
                    if not (data := source.recv(1 << 20)):
                        return
                    (client if source is server else server).sendall(data)

    def listen_for_tls(self) -> tuple[socket.socket, ssl.SSLContext]:
        subprocess.run(
            "openssl req -x509 -newkey ed25519 -noenc -subj /CN=proxy -keyout key -out certificate".split(),
            cwd=self.folder,
            check=True,
            capture_output=True,
        )
        context, listener = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), self.enterContext(
            socket.create_server((HOST, 0))
        )
        context.load_cert_chain(f"{self.folder}/certificate", f"{self.folder}/key")
        self.addCleanup(listener.shutdown, socket.SHUT_RDWR)
        return listener, context

    def test_a_stop_during_a_tls_handshake_is_clean(self) -> None:
        listener, context = self.listen_for_tls()
        listener.settimeout(20)
        trace = Path(self.folder, "trace")
        # The pause comes after any exit handlers, and lets the other threads run on.
        slow_exit = [
            "strace",
            "-D",
            f"-o{trace}",
            "-etrace=exit_group",
            "-einject=exit_group:delay_enter=1s",
        ]
        address = f"postgresql://postgres@{HOST}:{listener.getsockname()[1]}/postgres?sslmode=require&connect_timeout=60"
        a = Machine(self, "a", f"cluster='{address}'\n", slow_exit)
        caller = self.enterContext(contextlib.closing(a.daemon.http()))
        caller.request(
            "PUT", "/bus/jobs", '{"storage":"cluster"}', {"Content-Type": "application/json"}
        )
        with listener.accept()[0] as plain:
            plain.recv(8)
            plain.sendall(b"S")
            plain.recv(1, socket.MSG_PEEK)
            a.daemon.kill(signal.SIGTERM)
            wait_until(lambda: "exit_group" in trace.read_text(encoding="ascii"), "the exit")
            with context.wrap_socket(plain, server_side=True):
                self.assertEqual(a.daemon.wait(), 0)

    def test_large_tls_records_do_not_stall_a_replay(self) -> None:
        listener, context = self.listen_for_tls()
        start_thread(lambda: self.relay(listener, context))
        a = self.machine("a").join()
        b = self.machine(
            "b",
            f"postgresql://postgres@{HOST}:{listener.getsockname()[1]}/postgres?sslmode=require",
        )
        # The fault needs a new connection, and an answer of just under two full records.
        for count in range(1, 21):
            a.post({"data": "x" * (1700 if count <= 16 else 200)})
            if count >= 16:
                if count == 16:
                    b.join()
                else:
                    b.stop()
                    b.start()
                self.assertEqual(b.replay(), list(range(1, count + 1)))
                self.assertNotIn("cluster_away", b.daemon.errors())


@long
class DeletionTest(SetupCase):
    def slow_down_deletes(self) -> None:
        """A few hundred rows then take as long as a few hundred thousand."""
        self.sql(
            """CREATE FUNCTION headway.slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.002); RETURN OLD; END';
                    CREATE TRIGGER slow BEFORE DELETE ON headway.commit FOR EACH ROW EXECUTE FUNCTION headway.slow()"""
        )

    def test_a_closed_bus_is_deleted_in_batches(self) -> None:
        a = self.machine("a").join()
        a.stop()
        self.sql(
            """INSERT INTO headway.bus (name, state, epochs, options, start, first, last, touched)
                    SELECT 'old', 'closed', '{e}', options, 0, 1, 320, now() - interval '2 min' FROM headway.bus;
                    INSERT INTO headway.commit (bus, last) SELECT 2, generate_series(1, 320);
                    INSERT INTO headway.value SELECT 2, generate_series(1, 3000), ''"""
        )
        self.slow_down_deletes()
        a.start()
        a.post({})
        self.assertNotEqual(self.sql("SELECT count(*) FROM headway.commit WHERE bus = 2"), "0")
        wait_until(
            lambda: self.sql("SELECT is_swept FROM headway.bus WHERE number = 2") == "t",
            "the last batch",
            20,
        )
        self.assertEqual(
            self.sql(
                "SELECT array_agg(bus), (SELECT count(*) FROM headway.value) FROM headway.commit"
            ),
            "{1}|0",
        )

    def test_a_lower_limit_hides_at_once_what_is_deleted_later(self) -> None:
        a = self.machine("a").join(ringSize=1)
        for _ in range(16):
            a.post({"data": "x" * 600_000})
        a.call("PATCH", "", {"keepBytes": 1 << 20})
        self.assertGreater(int(self.sql("SELECT count(*) FROM headway.commit")), 1)
        self.assertEqual(
            (self.sql("SELECT id FROM headway.read(1, 0, 17, 1)"), a.replay("?after=1")),
            ("16", ["retention", 16]),
        )
        a.stop()
        a.start()
        wait_until(lambda: self.sql("SELECT count(*) FROM headway.commit") == "1", "the rest")


if __name__ == "__main__":
    main()
