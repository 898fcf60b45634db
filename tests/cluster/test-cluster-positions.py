#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Readers of a cluster bus on a machine that has not joined it."""
import contextlib
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess

from cluster_harness import (
    PROGRAMS,
    Client,
    ClusterCase,
    Machine,
    main,
    on_failing_disk,
    read_text,
    tell,
    wait_until,
)
from daemon_harness import Refused
from gi.repository import GLib
from id_floor import set_floor
from releases import build_release, running_release
from support import long, needs

FOREIGN = "1@1a2b3c4d"
CLUSTER_TAG = slice(3, 5)
# headwayd waits for a lock only briefly, so the database itself has to notice that, and to commit
# without the delay of a sync.
AWAIT_WAITER = """
    SET LOCAL synchronous_commit = off;
    DO $$ BEGIN
      WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) LOOP
        ASSERT clock_timestamp() < now() + interval '60 s';
        PERFORM pg_sleep(0.001);
      END LOOP;
    END $$"""


def read_last_position(stream):
    while stream.read():
        pass
    return re.findall("^id: (.*)", stream.body.decode(), re.MULTILINE)[-1]


class PositionCase(ClusterCase):
    def joining_machine(self, name, *flags):
        settings = f"cluster='{self.servers.address()}'\nstorage='cluster'\n"
        return Machine(self, name, settings, flags=flags)

    def manual_machine(self, name):
        """Returns a machine that joins a bus only when it is told to."""
        return Machine(self, name, f"cluster='{self.servers.address()}'\nauto-create-buses=false\n")

    @contextlib.contextmanager
    def transaction(self, statement, last=""):
        """The statements @last run just before the commit."""
        command = [f"{PROGRAMS}/psql", "-XqAt", self.servers.first.address()]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as psql:
            psql.stdin.write(f"BEGIN; {statement}; SELECT 1;\n".encode())
            psql.stdin.flush()
            psql.stdout.readline()
            yield
            psql.stdin.write(f"{last}; COMMIT;\n".encode())

    def fill(self, machine):
        """Publishes three events, and returns the position behind the first."""
        machine.join().post({"data": 1}, {"data": 2}, {"data": 3})
        return "1@" + machine.call("GET")["epoch"][:8]

    def close(self, machine):
        machine.shell("headway close jobs")
        states = "SELECT state FROM headway.bus WHERE name = 'jobs'"
        wait_until(lambda: "open" not in self.sql(states), "the end")


class ResumptionTest(PositionCase):
    def assert_stream_refused(self, machine, cause, query, headers):
        with contextlib.closing(machine.daemon.http()) as connection:
            connection.request("GET", "/bus/jobs/events" + query, headers=headers)
            answer = connection.getresponse()
            # An EventSource comes back only after this status, and keeps its position without `id`.
            self.assertEqual(answer.status, 200)
            self.assertIn("Retry-After", answer.headers)
            lines = answer.read().decode().strip().splitlines()
        fields = dict(line.split(": ", 1) for line in lines)
        self.assertEqual(set(fields), {"retry", "data"})
        self.assertEqual(json.loads(fields["data"])["data"]["reason"], "stop")
        self.assertIn(cause, fields["data"])

    def assert_refused(self, machine, position, cause):
        self.assert_stream_refused(machine, cause, f"?after={position}", {})
        self.assert_stream_refused(machine, cause, f"?after=0&lastEventId={position}", {})
        self.assert_stream_refused(machine, cause, "?values=1", {"Last-Event-ID": position})
        self.assertIn(cause, machine.call("GET", f"/log?after={position}", status=503)["error"])
        client = Client(machine.message_bus.address)
        self.addCleanup(client.connection.close, None, None)
        epoch = {"epoch": GLib.Variant("s", position[2:])}
        for call in (
            ("Subscribe", "(asa{sv})", [], {"last-event-id": GLib.Variant("t", 1), **epoch}),
            ("Fetch", "(tua{sv})", 1, 9, epoch),
        ):
            with self.assertRaisesRegex(Refused, f"Unavailable.*{cause}"):
                client.bus("jobs", *call)

    def assert_others_are_served(self, machine):
        self.assertEqual(machine.replay(), [])
        machine.call("GET", "/log?after=1", status=404)
        self.assertEqual(
            machine.request("GET", "/session/jobs/events", Last_Event_ID=FOREIGN)[0], 404
        )
        machine.request("PUT", "/bus/local", {"storage": "memory"})
        self.assertEqual(machine.request("GET", f"/bus/local/log?after={FOREIGN}")[0], 200)

    def test_a_position_waits_for_the_join(self):
        position, b = self.fill(self.machine("a")), self.manual_machine("b")
        self.assert_refused(b, position, "has not joined")
        self.assert_others_are_served(b)
        self.assertEqual(b.join().replay(f"?after={position}"), [2, 3])

    def test_a_position_waits_for_the_database(self):
        b = self.machine("b", self.servers.address("missing"))
        self.assert_refused(b, FOREIGN, "setting cluster")
        self.assert_others_are_served(b)

    def test_a_silent_database_denies_nothing(self):
        position, b = self.fill(self.machine("a")), self.joining_machine("b")
        with self.transaction("LOCK headway.bus"):
            self.assert_stream_refused(b, "setting cluster", f"?after={position}", {})
        wait_until(lambda: b.ask("GET", f"/log?after={position}")[0] != 503, "the join")
        self.assertEqual(b.replay(f"?after={position}"), [2, 3])

    def test_a_name_that_the_database_denies_is_a_gap(self):
        b = self.machine("b")
        for has_schema in False, True:
            if has_schema:
                b.request("PUT", "/bus/other", {"storage": "cluster"})
            self.assertEqual(b.replay(f"?after={FOREIGN}"), ["unknown_position"])
            b.call("GET", f"/log?after={FOREIGN}", status=404)

    def test_a_bus_that_was_closed_between_two_connections_is_a_gap(self):
        a, b = self.machine("a"), self.machine("b")
        position = self.fill(a)
        self.close(a)
        self.assertEqual(b.replay(f"?after=0{position[1:]}"), ["restart"])

    def fill_another_cluster(self, epoch):
        """Returns a machine of a cluster whose tag differs from the one in @epoch.

        One cluster in 2500 has the same tag by chance (decision 231).
        """
        for name in "c", "d", "e":
            self.sql(f"CREATE DATABASE {name}")
            machine = self.machine(name, self.servers.address(name))
            self.fill(machine)
            # The first bus got its epoch before the machine had reached the database.
            machine.request("PUT", "/bus/other", {"storage": "cluster"})
            if machine.request("GET", "/bus/other")[1]["epoch"][CLUSTER_TAG] != epoch[CLUSTER_TAG]:
                return machine
        self.fail(f"every cluster has the tag of {epoch}")

    def test_position_0_is_valid_in_the_whole_cluster_and_in_no_other(self):
        a, b = self.machine("a"), self.joining_machine("b")
        a.request("PUT", "/bus/other", {"storage": "cluster"})
        stream = self.stream(b.daemon, "jobs", root="bus")
        self.fill(a)
        position = read_last_position(stream)
        for machine in a, b:
            self.assertEqual(machine.replay(f"?after={position}"), [1, 2, 3])
        stranger = self.fill_another_cluster(position.partition("@")[2])
        self.assertEqual(stranger.replay(f"?after={position}"), ["unknown_position", 1, 2, 3])

    def assert_command_fails_over(self, program, a):
        b, balancer = self.manual_machine("b"), f"{self.folder}/balancer"
        os.symlink(a.daemon.socket, balancer)
        command = [program, f"--http=unix:{balancer}", "sub", "jobs", "--data", "--count=3"]
        command.append(f"--after={self.fill(a)}")
        with open(f"{b.folder}/output", "w", encoding="utf-8") as output:
            reader = subprocess.Popen(
                command,
                env={**b.environment, "G_MESSAGES_DEBUG": "all"},
                stdout=output,
                stderr=output,
            )
        self.addCleanup(self.enterContext(reader).kill)
        wait_until(lambda: "3" in read_text(output.name).splitlines(), "the replay")
        os.unlink(balancer)
        os.symlink(b.daemon.socket, balancer)
        a.stop()
        wait_until(lambda: read_text(output.name).count("trying again") > 1, "the refusal")
        b.join().post({"data": 4})
        self.assertEqual(reader.wait(60), 0)
        lines = read_text(output.name).splitlines()
        self.assertEqual(list(filter(str.isdigit, lines)), ["2", "3", "4"])

    def test_the_command_resumes_after_the_join(self):
        self.assert_command_fails_over("headway", self.machine("a"))

    def test_a_command_that_starts_from_a_position_waits_for_the_database(self):
        position, b = self.fill(self.machine("a")), self.joining_machine("b")
        cursor, readers = pathlib.Path(b.folder, "cursor"), []
        cursor.write_text(position)
        with self.transaction("LOCK headway.bus"):
            for words in (
                ["sub", f"--after={position}"],
                [f"--http=unix:{b.daemon.socket}", "sub", f"--after={position}"],
                ["log", "--follow", f"--cursor-file={cursor}"],
            ):
                pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
                command = ["headway", *words, "jobs", "--data"]
                readers.append(subprocess.Popen(command, env=b.environment, **pipes))
                self.addCleanup(self.enterContext(readers[-1]).kill)
            for reader in readers:
                self.assertRegex(reader.stderr.readline(), "setting cluster.*waiting to reconnect")
        for reader in readers:
            self.assertEqual([reader.stdout.readline() for _ in range(2)], ["2\n", "3\n"])

    def test_a_command_that_is_refused_until_its_timeout_fails(self):
        b = self.machine("b", self.servers.address("missing"))
        errors = b.shell(f"headway sub jobs --after={FOREIGN} --timeout=4s", status=1)
        self.assertRegex(errors, "(?s)setting cluster.*--timeout expired")

    @long
    @needs("release:0.11.0")
    def test_an_older_command_resumes_from_an_older_machine(self):
        with running_release("0.11.0"):
            old = self.machine("a")
        self.assert_command_fails_over(build_release("0.11.0") / "build/src/cli/headway", old)


class WaitingTest(PositionCase):
    def wait_on(self, machine, query):
        frames = machine.follow(query)
        next(frames)
        return (frame for frame in frames if frame["type"] not in ("position", "replay_complete"))

    def wait_until_drained(self, machine):
        def is_accepted():
            with contextlib.closing(self.stream(machine.daemon, "jobs", root="bus")) as stream:
                return "Retry-After" not in stream.header

        wait_until(is_accepted, "the removal of the closed bus")

    @contextlib.contextmanager
    def frozen(self, machine):
        machine.daemon.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            machine.daemon.process.send_signal(signal.SIGCONT)

    def test_a_lookup_writes_nothing(self):
        b = self.joining_machine("b")
        a = self.machine("a").join(keepSeconds=9999)
        a.post({})
        a.stop()
        for has_bus in False, True:
            if has_bus:
                b.request("PUT", "/bus/other", {})
            versions = set()
            for n in range(5):
                self.assertEqual(b.request("GET", f"/bus/new{n}")[0], 404)
                versions.add(self.sql("SELECT xmin FROM headway.bus WHERE name = 'jobs'"))
            # A machine with a bus applies retention every 30 s.
            self.assertLessEqual(len(versions), 1 + has_bus)

    def test_a_reader_is_told_of_a_bus_that_came_and_went(self):
        a, b = self.machine("a"), self.joining_machine("b")
        for last_id in 4, 8:
            queries = "", "?after=0", "?values=1", "?topic=t"
            readers = {query: self.wait_on(b, query) for query in queries}
            with self.frozen(b):
                self.fill(a)
                self.close(a)
            for query, frames in readers.items():
                told = {frame["type"]: frame for frame in itertools.islice(frames, 3)}
                self.assertEqual(list(told), ["gap", "session_closed", "closed"], query)
                self.assertEqual(told["gap"]["data"]["count"], 3, query)
                self.assertEqual(told["session_closed"]["id"], last_id, query)
            self.wait_until_drained(b)

    def test_a_close_keeps_its_id_on_a_machine_that_had_a_local_bus_of_that_name(self):
        a, b = self.machine("a"), self.joining_machine("b")
        b.call("PUT", "", {"storage": "local"}, 201)
        b.post(*[{}] * 5)
        b.shell("headway close jobs")
        self.wait_until_drained(b)
        frames = self.wait_on(b, "")
        with self.frozen(b):
            self.fill(a)
            self.close(a)
        gap, close = itertools.islice(frames, 2)
        self.assertEqual((gap["data"]["firstId"], gap["data"]["lastId"], close["id"]), (1, 3, 4))
        self.wait_until_drained(a)
        self.wait_until_drained(b)
        self.fill(a)
        self.assertEqual(b.replay(f"?after={close['id']}"), [5, 6, 7])

    def test_the_last_event_of_a_bus_that_has_moved_out_is_not_taken_for_its_close(self):
        a, b = self.machine("a"), self.joining_machine("b")
        frames = self.wait_on(b, "")
        with self.frozen(b):
            self.fill(a)
            a.call("PATCH", "", {"storage": "durable"})
            wait_until(lambda: self.sql("SELECT state FROM headway.bus") == "closed", "the move")
        self.assertEqual(b.ask("GET")[0], 404)
        self.machine("c").join().post({})
        self.assertEqual(next(frames)["type"], "closed")
        self.assertEqual(b.replay("?after=0")[-1:], [4])
        self.assertEqual(b.call("GET", "/log?after=1")["gaps"][0]["lastId"], 3)

    def test_a_reader_gets_a_gap_if_a_join_meets_the_close_and_creates_the_next_bus(self):
        a, b = self.machine("a"), self.manual_machine("b")
        b.request("PUT", "/bus/other", {"storage": "cluster"})
        frames = self.wait_on(b, "")
        self.fill(a)
        a.stop()
        join = self.enterContext(contextlib.closing(b.daemon.http()))
        close = "UPDATE headway.bus SET state = 'closed' WHERE name = 'jobs'"
        with self.transaction(close, last=AWAIT_WAITER):
            headers = {"Content-Type": "application/json"}
            join.request("PUT", "/bus/jobs", '{"storage": "cluster"}', headers)
        self.assertEqual(join.getresponse().status, 201)
        b.post({})
        self.assertEqual(tell(frames, 1), ["restart"])
        self.assertEqual(tell(frames, 1), [4])

    def test_a_reader_with_a_buffer_is_told_when_it_reconnects(self):
        a, b = self.machine("a"), self.joining_machine("b")
        for mode, last_id in ("fair=1", 4), ("mode=routed", 8), ("maxQueued=16", 12):
            stream = self.stream(b.daemon, "jobs", root="bus", query=f"?{mode}")
            with self.frozen(b):
                self.fill(a)
                self.close(a)
            position = read_last_position(stream)
            self.wait_until_drained(b)
            self.assertEqual(b.replay(f"?{mode}&after={position}")[1:], [last_id])

    def lose_reader_at_join(self, a, b):
        """Returns the position of a reader that the join of its machine has disconnected."""
        stream = self.stream(b.daemon, "jobs", root="bus")
        self.fill(a)
        b.call("GET")
        return read_last_position(stream)

    def resume(self, machine, position, query=""):
        """Returns all that a stream tells, up to the reason of `closed`."""
        told = []
        for frame in machine.follow(f"?after={position}&{query}"):
            if frame["type"] != "values_complete":
                told += tell([frame])
            if frame["type"] == "closed":
                break
        return told

    def test_a_reader_that_the_join_has_disconnected_is_told_of_the_close(self):
        a, b, c = self.machine("a"), self.joining_machine("b"), self.joining_machine("c")
        for last_id in 4, 8:
            position = self.lose_reader_at_join(a, b)
            self.close(a)
            self.wait_until_drained(b)
            wait_until(lambda: c.ask("GET")[0] == 404, "the close")
            self.wait_until_drained(c)
            later = self.wait_on(c, "")
            self.assertEqual(b.replay(f"?after={position}"), ["restart", last_id])
            for machine in b, c:
                for query in "", "values=1", "fair=1", "topic=t", "mode=routed", "values=1&fair=1":
                    told = self.resume(machine, position, query)
                    self.assertEqual(told, ["restart", last_id, "bus"], query)
            self.assertEqual(self.resume(b, position, "follow=0"), ["restart", "end"])
            told = self.stream(b.daemon, "jobs", root="bus", query=f"?after={position}")
            self.assertEqual(b.replay(f"?after={read_last_position(told)}"), [])
        # The reader that came after the close is still waiting for the next bus.
        c.post({})
        self.assertEqual(tell(later, 1), [9])

    def test_a_reader_that_has_waited_at_a_higher_id_misses_nothing_in_silence(self):
        a = self.machine("a")
        a.request("PUT", "/bus/other", {"storage": "cluster"})
        # The buses have the ids 1 to 4, 5 to 8 and 9 to 12.
        for floor, last_id in (3, 4), (8, 8), (50, 12):
            b = self.joining_machine(f"b{floor}")
            b.stop()
            set_floor(f"{b.folder}/state", floor, hides_loss=True)
            self.wait_until_drained(a)
            # A closed bus of that name would move the reader away from the floor.
            self.sql("UPDATE headway.bus SET name = 'gone' WHERE name = 'jobs'")
            b.start()
            position = self.lose_reader_at_join(a, b)
            self.assertEqual(b.replay(f"?after={position}")[1:], list(range(last_id - 3, last_id)))
            self.close(a)
            self.wait_until_drained(b)
            self.assertEqual(self.resume(b, position), ["restart", last_id, "bus"])
            b.stop()

    def test_a_reader_is_told_of_the_close_over_dbus_and_after_a_join_by_hand(self):
        a, b = self.machine("a"), self.manual_machine("b")
        a.request("PUT", "/bus/other", {"storage": "cluster"})
        stream = self.stream(b.daemon, "jobs", root="bus")
        self.fill(a)
        b.join()
        position = read_last_position(stream)
        self.close(a)
        self.wait_until_drained(b)
        self.assertEqual(b.replay(f"?after={position}"), ["restart", 4])
        lines = b.shell(f"headway sub jobs --after={position} --json").splitlines()
        types = [json.loads(line)["type"] for line in lines]
        self.assertEqual(types[:2], ["gap", "session_closed"])

    def test_a_reader_that_returns_while_the_bus_drains_has_to_try_again(self):
        a, b = self.machine("a"), self.joining_machine("b", "--set=drain-window-ms=60000")
        position = self.lose_reader_at_join(a, b)
        own = "1@" + b.call("GET")["epoch"][:8]
        slow = Client(b.message_bus.address)
        self.addCleanup(slow.connection.close, None, None)
        slow.bus("jobs", "Subscribe", "(asa{sv})", [], {})
        self.close(a)
        wait_until(lambda: b.ask("GET")[0] == 404, "the close")
        for after, reason in (position, b"stop"), (own, b"bus"):
            with contextlib.closing(b.daemon.http()) as connection:
                connection.request("GET", f"/bus/jobs/events?after={after}")
                self.assertIn(b'"reason":"%s"' % reason, connection.getresponse().read())
        last_id, epoch = position.split("@")
        slow.bus("jobs", "Fetch", "(tua{sv})", int(last_id), 9, {"epoch": GLib.Variant("s", epoch)})
        slow.connection.close_sync(None)
        self.wait_until_drained(b)
        self.assertEqual(self.resume(b, position), ["restart", 4, "bus"])

    def test_a_reader_goes_on_if_the_name_is_in_use_again_or_the_close_is_old(self):
        a, b = self.machine("a"), self.joining_machine("b")
        position = self.lose_reader_at_join(a, b)
        self.close(a)
        self.wait_until_drained(a)
        self.wait_until_drained(b)
        self.fill(a)
        self.assertEqual(b.replay(f"?after={position}"), ["restart", 5, 6, 7])
        self.close(a)
        self.wait_until_drained(b)
        self.assertEqual(b.replay(f"?after={position}"), ["restart", 8])
        self.sql("UPDATE headway.bus SET touched = now() - interval '11 min'")
        self.assertEqual(b.replay(f"?after={position}"), ["restart"])

    def test_a_reader_is_told_although_either_machine_had_a_local_bus_of_that_name(self):
        a, b = self.joining_machine("a"), self.joining_machine("b")
        for machine in b, a:
            machine.shell("headway create jobs --storage=local; headway pub jobs t 1")
            machine.shell("headway close jobs")
            self.wait_until_drained(machine)
            position = self.lose_reader_at_join(a, b)
            self.close(a)
            self.wait_until_drained(a)
            self.wait_until_drained(b)
            self.assertEqual(self.resume(b, position)[-1], "bus")

    def test_a_reader_of_an_earlier_bus_gets_its_whole_gap_and_waits_on(self):
        a = self.joining_machine("a")
        self.fill(a)
        position = "1@" + a.call("GET")["epoch"][:8]
        self.close(a)
        self.wait_until_drained(a)
        self.fill(a)
        self.close(a)
        self.wait_until_drained(a)
        frames = a.follow(f"?after={position}")
        gap = next(frame["data"] for frame in frames if frame["type"] == "gap")
        self.assertEqual((gap["firstId"], gap["lastId"]), (2, 8))
        a.post({})
        self.assertEqual(tell(frames, 1), [9])

    def test_a_machine_that_never_had_the_bus_ends_no_reader_that_came_after_it(self):
        a, b = self.machine("a"), self.machine("b")
        self.fill(a)
        self.close(a)
        position = read_last_position(self.stream(b.daemon, "jobs", root="bus", query="?follow=0"))
        b.stop()
        b.start()
        self.assertNotIn(4, b.replay(f"?after={position}"))

    def test_another_waiting_reader_does_not_hide_a_closed_bus(self):
        a, b = self.machine("a"), self.joining_machine("b")
        position = read_last_position(self.stream(b.daemon, "jobs", root="bus", query="?follow=0"))
        b.stop()
        self.fill(a)
        self.close(a)
        b.start()
        b.request("GET", "/bus/other")
        with self.transaction("LOCK headway.bus"):
            self.stream(b.daemon, "jobs", root="bus")
        wait_until(lambda: b.ask("GET", f"/log?after={position}")[0] != 503, "the lookup")
        self.assertEqual(b.replay(f"?after={position}"), ["restart", 4])

    def test_a_bus_that_was_closed_earlier_is_no_loss(self):
        a, b = self.machine("a"), self.joining_machine("b")
        self.fill(a)
        self.close(a)
        frames = self.wait_on(b, "")
        # A machine that returns late touches the row of the closed bus.
        self.sql("UPDATE headway.bus SET touched = now()")
        b.call("GET", status=404)
        b.post({})
        self.assertEqual(tell(frames, 1), [5])

    def test_only_a_reader_of_the_closed_bus_has_values_to_give_back(self):
        a, b = self.machine("a"), self.joining_machine("b")
        old = "4" + self.fill(a)[1:]
        self.close(a)
        stream = self.stream(b.daemon, "jobs", root="bus", query="?values=1")
        self.fill(self.machine("c"))
        self.assertEqual(b.replay(f"?values=1&after={read_last_position(stream)}"), [5, 6, 7])
        self.assertEqual(b.replay(f"?values=1&after={old}"), ["restart", 5, 6, 7])

    def test_a_join_does_not_create_a_bus_that_has_just_been_closed(self):
        a, b = self.machine("a"), self.joining_machine("b")
        self.fill(a)
        a.stop()
        with self.transaction("UPDATE headway.bus SET state = 'closed'"):
            b.call("GET", status=404)
        b.call("GET", status=404)
        self.assertEqual(self.sql("SELECT state FROM headway.bus"), "closed")
        b.post({})

    def test_a_reader_does_not_revive_a_bus_while_its_predecessor_drains(self):
        a, b = self.machine("a").join(), self.joining_machine("b").join()
        stalled = self.stream(b.daemon, "jobs", root="bus")
        a.post(*[{"data": "x" * 50000}] * 40)
        self.close(a)
        wait_until(lambda: b.ask("GET")[0] != 200, "the close")
        a.join()
        # The answer to the second lookup shows that the first one has been dealt with.
        b.ask("GET")
        b.request("GET", "/bus/missing")
        self.close(a)
        stalled.close()
        self.wait_until_drained(b)
        b.call("GET", status=404)
        self.assertEqual(self.sql("SELECT DISTINCT state FROM headway.bus"), "closed")


@needs("preloading")
class SlowJoinTest(PositionCase):
    """Machine b has joined in the database, and waits for its own disk to save that."""

    def setUp(self):
        super().setUp()
        self.a = self.machine("a").join()
        self.b = Machine(
            self,
            "b",
            f"cluster='{self.servers.address()}'\nstorage='cluster'\n",
            on_failing_disk(self.folder),
        )
        self.disk = pathlib.Path(self.folder, "mode")
        self.disk.write_text("slow")
        self.addCleanup(self.disk.write_text, "")
        self.join = self.enterContext(contextlib.closing(self.b.daemon.http()))
        self.join.request("PUT", "/bus/jobs", "{}", {"Content-Type": "application/json"})
        senders = "SELECT count(*) FROM headway.sender WHERE bus = 0"
        wait_until(lambda: self.sql(senders) == "2", "the join")
        self.a.post({"data": 1})

    def tearDown(self):
        self.assertNotIn("CRITICAL", self.b.daemon.errors())

    def let_the_news_arrive(self):
        """A lookup is answered behind the queries that the notifications have caused."""
        for _ in range(2):
            self.assertEqual(self.b.request("GET", "/bus/missing")[0], 404)

    def test_the_event_arrives_after_the_join(self):
        self.let_the_news_arrive()
        self.disk.write_text("")
        wait_until(lambda: self.b.ask("GET")[1].get("lastEventId") == 1, "the event")
        self.assertEqual(self.b.replay(), [1])

    def test_a_close(self):
        self.close(self.a)
        self.let_the_news_arrive()
        self.disk.write_text("")
        self.join.getresponse().read()
        wait_until(lambda: self.b.request("GET", "/bus")[1] == [], "the end of the bus")
        self.assertEqual(self.sql("SELECT state FROM headway.bus"), "closed")

    def test_a_stop(self):
        self.let_the_news_arrive()
        self.b.daemon.process.send_signal(signal.SIGTERM)
        self.assertEqual(self.join.getresponse().status, 503)
        self.disk.write_text("")
        self.assertEqual(self.b.daemon.process.wait(30), 0)

    def test_the_time_limit(self):
        self.assertEqual(self.join.getresponse().status, 503)
        self.assertEqual(self.b.request("GET", "/bus"), (200, []))
        self.disk.write_text("")
        wait_until(lambda: self.b.ask("GET")[0] == 200, "the next join")
        self.assertEqual(self.b.replay(), [1])


if __name__ == "__main__":
    main()
