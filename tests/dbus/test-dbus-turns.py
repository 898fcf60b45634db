# SPDX-License-Identifier: LGPL-2.1-or-later
"""The senders on D-Bus take turns, keep their own order, and answer for their own backlog."""

import contextlib
import fcntl
import os
import signal
import socket
import subprocess
import tempfile
import time

from access_case import as_user
from daemon_harness import BUS, MANAGER, NAME, NO_RATES, PATIENCE, ROOT, Gio, GLib, main, wait_until
from objects import options
from objects_case import SessionCase, SystemCase
from raw import DRIVER
from support import MessageBus, long, open_descriptors

# headwayd needs many times as long for each of these calls as the message bus does.
CALLS, EVENTS = 300, 100
FLOOD = CALLS * EVENTS
FLOOD_TO_OUTLAST_A_SECOND = 2500
MEGABYTE = "1" * 1_000_000
DROPPED = "headway_security_events_total", ("kind", "publish_dropped")
PUBLISH = "Publish", "(ssa{sv})"


def send_message(raw, message, fds=()):
    raw.serial += 1
    message.set_serial(raw.serial)
    if fds:
        attached = Gio.UnixFDList()
        for fd in fds:
            attached.append(fd)
        message.set_unix_fd_list(attached)
    blob = bytes(message.to_blob(Gio.DBusCapabilityFlags.UNIX_FD_PASSING))
    socket.send_fds(raw.socket, [blob], fds)
    return raw.serial


def result_of(raw, serial):
    return raw.answer(serial).get_body().unpack()[0]


class Tools:
    def setUp(self):
        super().setUp()
        self.observer = self.raw()
        rule = "(s)", "member='Sent'"
        serial = self.observer.send(DRIVER, "/org/freedesktop/DBus", DRIVER, "AddMatch", *rule)
        self.observer.answer(serial)

    @contextlib.contextmanager
    def frozen(self):
        os.kill(self.daemon.pid, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(self.daemon.pid, signal.SIGCONT)

    def known(self, user=0):
        with as_user(user) if user else contextlib.nullcontext():
            raw = self.raw()
            raw.call(NAME, ROOT, MANAGER, "GetBus", "(s)", "b")
        return raw

    def stalled(self, user=0):
        raw = self.known(user)
        raw.fetch(self.bus, times=24)
        self.pass_on(raw)
        # Callers take turns, so headwayd has answered all that it will when it has answered more.
        for _ in range(30):
            self.last_id()
        return raw

    def pass_on(self, raw):
        """Returns when the message bus has passed on what @raw has sent. @raw reads nothing."""
        raw.flood_signals("/test", "test.Test", "Sent", "()", times=1)
        while self.observer.read().get_member() != "Sent":
            pass

    def send(self, raw, method, signature, *values, times=1):
        message = Gio.DBusMessage.new_method_call(NAME, self.bus, BUS, method)
        message.set_flags(Gio.DBusMessageFlags.NO_REPLY_EXPECTED)
        raw.repeat(message, signature, values, times)
        self.pass_on(raw)

    def flood(self, raw, calls=CALLS):
        events = [("flood", "1", {})] * EVENTS
        self.send(raw, "PublishMany", "(a(ssa{sv})a{sv})", events, {}, times=calls)

    def publish(self, raw, topic="quiet", data="1", **given):
        serial = raw.send(NAME, self.bus, BUS, *PUBLISH, topic, data, options(**given))
        self.pass_on(raw)
        return serial

    def leave(self, raw):
        """Returns when the message bus has announced the departure."""
        raw.leave()
        question = DRIVER, "/org/freedesktop/DBus", DRIVER, "NameHasOwner", "(s)", raw.name
        wait_until(lambda: not self.observer.call(*question)[0], "the departure")

    def last_id(self):
        return self.root.get(self.bus, BUS, "LastEventId")

    def count_dropped(self):
        return self.root.metrics().get(DROPPED, 0)


class SessionTest(Tools, SessionCase):
    def start_message_bus(self):
        if MessageBus.CHOSEN != "dbus-daemon":
            return super().start_message_bus()
        # As in the stock session.conf, which so lets anybody send a reply.
        rules = '<allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/>'
        return MessageBus(self.folder, rules=f'<policy context="default">{rules}</policy>')

    def ask_guard(self, guard):
        """Returns the answer that @guard owes, and a function that returns the id of its event."""
        given = options(phase="pre") | {"timeout-ms": GLib.Variant("u", 60_000)}
        guard.call(NAME, self.bus, BUS, "RegisterHandler", "(asoa{sv})", ["guarded"], "/h", given)
        publisher = self.known()
        serial = self.publish(publisher, "guarded")
        while not guard.calls:
            guard.read()
        answer = Gio.DBusMessage.new_method_reply(guard.calls[0])
        answer.set_body(GLib.Variant("(ssa{sv})", ("continue", "", {})))
        return answer, lambda: result_of(publisher, serial)

    def test_a_quiet_call_overtakes_a_backlog(self):
        flooder, quiet = self.known(), self.known()
        with self.frozen():
            self.flood(flooder)
            serial = self.publish(quiet)
        self.assertLess(result_of(quiet, serial), FLOOD * 0.9)

    def test_the_first_call_of_a_connection_does_too(self):
        flooder, quiet = self.known(), self.raw()
        with self.frozen():
            self.flood(flooder)
            serial = self.publish(quiet, data=MEGABYTE)
        self.assertLess(result_of(quiet, serial), FLOOD * 0.9)

    def test_the_answer_of_a_handler_overtakes_a_backlog(self):
        flooder, guard = self.known(), self.known()
        answer, read_id = self.ask_guard(guard)
        with self.frozen():
            self.flood(flooder)
            send_message(guard, answer)
        self.assertLess(read_id(), FLOOD * 0.9)

    def test_the_answer_of_a_handler_follows_its_own_calls(self):
        guard = self.known()
        answer, read_id = self.ask_guard(guard)
        with self.frozen():
            self.flood(guard, 100)
            send_message(guard, answer)
        self.assertEqual(read_id(), 100 * EVENTS + 1)

    def test_the_answer_of_a_handler_passes_calls_that_wait_for_it_to_read(self):
        guard = self.known()
        answer, read_id = self.ask_guard(guard)
        self.stall(guard)
        send_message(guard, answer)
        self.assertEqual(read_id(), 1)

    def test_nobody_else_can_answer_for_a_handler(self):
        guard, other = self.known(), self.known()
        answer, read_id = self.ask_guard(guard)
        forged = answer.copy()
        forged.set_body(GLib.Variant("(ssa{sv})", ("deny", "", {})))
        if MessageBus.CHOSEN == "dbus-daemon":
            send_message(other, forged)
        self.assertEqual(result_of(other, self.publish(other)), 1)
        send_message(guard, answer)
        self.assertEqual(read_id(), 2)

    def test_small_and_large_calls_keep_their_order(self):
        raw = self.known()
        with self.frozen():
            self.flood(raw, 50)
            serials = [self.publish(raw, data="1" * size) for size in (1, 900_000, 1, 40_000, 1)]
        ids = [result_of(raw, serial) - 50 * EVENTS for serial in serials]
        self.assertEqual(ids, [1, 2, 3, 4, 5])

    def test_a_departure_follows_the_calls(self):
        raw = self.known()
        raw.answer(self.publish(raw, "state", retain=True, transient=True))
        with self.frozen():
            self.flood(raw, 100)
            raw.leave()
        self.assert_becomes(self.last_id, 100 * EVENTS + 2)
        last = self.root.bus("b", "Fetch", "(tua{sv})", 100 * EVENTS, 9, {})[0]
        self.assertEqual([event[1] for event in last], ["flood", "state"])
        self.assertRegex(last[0][3], "^(prog|unit):")

    def test_programs_that_have_ended_are_not_overtaken_by_the_next_ones(self):
        first, second, third = self.known(), self.raw(), self.raw()
        with self.frozen():
            self.flood(first, 50)
            self.leave(first)
            self.flood(second, 5)
            self.leave(second)
            serial = self.publish(third)
        self.assertEqual(result_of(third, serial), 55 * EVENTS + 1)
        last = self.root.bus("b", "Fetch", "(tua{sv})", 50 * EVENTS - 1, 2, {})[0]
        self.assertNotEqual(last[0][3], last[1][3], "the second program has its own principal")

    def test_only_a_connection_that_comes_after_the_departure_waits(self):
        flooder, known, early = self.known(), self.known(), self.raw()
        with self.frozen():
            self.flood(flooder)
            first = self.publish(early)
            self.leave(flooder)
            second = self.publish(known)
        self.assertLess(max(result_of(early, first), result_of(known, second)), FLOOD * 0.9)

    def test_that_wait_ends_before_it_fills_the_backlog(self):
        flooder, late = self.known(), self.raw()
        with self.frozen():
            self.flood(flooder)
            self.leave(flooder)
            serial = self.publish(late)
            self.send(late, *PUBLISH, "t", MEGABYTE, {}, times=9)
        self.assertLess(result_of(late, serial), FLOOD * 0.9)

    def test_that_wait_ends_after_two_seconds(self):
        flooder, known, late = self.known(), self.known(), self.raw()
        # The marker has to leave before the flood is over. On the flooded bus it would wait behind
        # other events, and a busy headwayd puts off the writes to a plain stream for up to 50 ms.
        markers = self.root.create("markers")
        stream = self.stream(self.daemon, "markers", root="bus", query="?fair=1")
        stream.read_frames(1)
        # The kernel freezes headwayd as it writes the marker, however busy the machine is.
        fcntl.fcntl(stream.socket, fcntl.F_SETOWN, self.daemon.pid)
        fcntl.fcntl(stream.socket, fcntl.F_SETSIG, signal.SIGSTOP)
        with self.frozen():
            self.flood(flooder)
            self.leave(flooder)
            serial = self.publish(late)
            known.send(NAME, markers, BUS, *PUBLISH, "marker", "1", {})
            self.pass_on(known)
            fcntl.fcntl(stream.socket, fcntl.F_SETFL, os.O_ASYNC | os.O_NONBLOCK)
        stream.read_frames(2)
        stream.close()
        with self.frozen():
            time.sleep(2)
        self.assertLess(result_of(late, serial), FLOOD * 0.9)

    def test_descriptors_stay_with_their_calls(self):
        raw, before = self.known(), open_descriptors(self.daemon.pid)
        useless, wanted = (self.enterContext(tempfile.TemporaryFile()) for _ in range(2))
        ping = Gio.DBusMessage.new_method_call(NAME, ROOT, "org.freedesktop.DBus.Peer", "Ping")
        backup = Gio.DBusMessage.new_method_call(NAME, ROOT, MANAGER, "Backup")
        backup.set_body(GLib.Variant("(h)", (0,)))
        with self.frozen():
            self.flood(raw, 50)
            send_message(raw, ping, [useless.fileno()] * 3)
            serial = send_message(raw, backup, [wanted.fileno()])
            send_message(raw, ping, [useless.fileno()])
        self.assertIsNone(raw.answer(serial).get_error_name())
        self.assertEqual(os.pread(wanted.fileno(), 6, 0), b"SQLite")
        self.assertEqual(os.fstat(useless.fileno()).st_size, 0)
        wait_until(lambda: len(open_descriptors(self.daemon.pid)) <= len(before), "the closing")

    def test_a_burst_is_accepted_while_its_replies_are_read(self):
        raw = self.known()
        with self.frozen():
            raw.flood(self.bus, BUS, *PUBLISH, "t", "1", {}, times=5000)
        self.assertEqual({raw.read().get_error_name() for _ in range(5000)}, {None})

    def test_a_backlog_holds_32_mib_and_each_connection_has_its_own(self):
        self.root.publish("b", MEGABYTE)
        first, second = self.stalled(), self.stalled()
        self.send(first, *PUBLISH, "t", MEGABYTE, {}, times=35)
        refused = self.publish(first, data=MEGABYTE)
        self.send(second, *PUBLISH, "t", MEGABYTE, {}, times=33)
        self.assertEqual(self.root.publish("b", MEGABYTE), 2)
        self.assertEqual(self.count_dropped(), 2)
        self.assertRegex(
            self.daemon.errors(), f'quota_exceeded .* principal "(prog|unit):.* {first.name} '
        )
        self.assertEqual(first.answer(refused).get_error_name(), f"{NAME}.Error.QuotaExceeded")
        first.leave()
        second.leave()
        self.assert_becomes(self.last_id, 2 + 33 + 33)

    @long
    def test_small_calls_fill_it_too(self):
        self.root.publish("b", MEGABYTE)
        raw = self.stalled()
        self.send(raw, *PUBLISH, "t", "1", {}, times=200_000)
        raw.leave()
        self.assert_becomes(lambda: self.last_id() + self.count_dropped(), 200_001)
        self.assertIn(self.last_id(), range(160_000, 200_000))

    def test_the_first_call_of_a_connection_passes_when_all_backlogs_are_full(self):
        self.root.publish("b", MEGABYTE)
        for raw in [self.stalled() for _ in range(5)]:
            self.send(raw, *PUBLISH, "t", MEGABYTE, {}, times=33)
        quiet = self.raw()
        self.assertEqual(result_of(quiet, self.publish(quiet, data=MEGABYTE)), 2)

    def test_a_message_with_too_many_values_is_not_parsed(self):
        raw = self.known()
        for count, name in (290_000, "InvalidOption"), (300_000, "TooLarge"):
            values = GLib.Variant.new_from_bytes(
                GLib.VariantType("ab"), GLib.Bytes(bytes(count)), True
            )
            serial = raw.send(NAME, self.bus, BUS, *PUBLISH, "t", "1", {"unknown": values})
            self.assertEqual(raw.answer(serial).get_error_name(), f"{NAME}.Error.{name}")

    def test_top_and_the_journal_name_the_flooder(self):
        self.root.publish("b", MEGABYTE)
        self.send(self.stalled(), *PUBLISH, "t", "1", {}, times=2000)
        command = os.environ["HEADWAY"], "top", "--once"
        text = subprocess.check_output(command, env=self.environment(), text=True, timeout=PATIENCE)
        self.assertRegex(text, r"(prog|unit):\S+ floods D-Bus: 2,?0\d\d calls of one")
        # Its one line can come while the calls are still arriving.
        self.assertRegex(self.daemon.errors(), r"(prog|unit):\S+ floods D-Bus: \d{3,4} calls")

    def test_a_replacement_waits_for_the_backlog(self):
        raw, owner = self.known(), self.root.owner()
        with self.frozen():
            self.flood(raw)
            new = self.start("--replace", f"--config={self.config(NO_RATES)}", log="new-log")
            wait_until(lambda: self.root.owner() != owner, "the takeover")
        new.wait_ready()
        self.assertEqual(self.last_id(), FLOOD)
        self.assert_clean(new)

    @long
    def test_so_does_a_stop(self):
        self.bus = self.root.create("disk", **options(storage="durable"))
        raw = self.known()
        with self.frozen():
            self.flood(raw, FLOOD_TO_OUTLAST_A_SECOND)
            os.kill(self.daemon.pid, signal.SIGTERM)
        self.assert_clean(self.daemon)
        self.daemon = self.run_daemon(log="next-log")
        self.assertEqual(self.last_id(), FLOOD_TO_OUTLAST_A_SECOND * EVENTS)

    def test_a_stop_reports_what_it_drops(self):
        self.root.publish("b", MEGABYTE)
        self.send(self.stalled(), *PUBLISH, "t", "1", {}, times=2000)
        self.assert_clean(self.daemon)
        self.assertIn("publish_dropped 1999 more times", self.daemon.errors())


class SystemTest(Tools, SystemCase):
    RULES = "uid:1 publish,subscribe b", "uid:2 publish,subscribe b"

    def rules(self, *lines, settings=""):
        return super().rules(*lines, settings=NO_RATES + settings)

    def test_the_connections_of_a_user_share_a_turn(self):
        flooders, quiet = [self.known(1) for _ in range(10)], self.known(2)
        with self.frozen():
            for raw in flooders:
                self.flood(raw, 30)
            self.flood(quiet, 30)
            serial = self.publish(quiet)
        # With a turn for each connection, it would come last.
        self.assertLess(result_of(quiet, serial), FLOOD * 0.9)

    def test_a_new_connection_does_not_wait_for_another_user_that_has_left(self):
        flooder, late = self.known(1), self.raw()
        with self.frozen():
            self.flood(flooder)
            self.leave(flooder)
            serial = self.publish(late)
        self.assertLess(result_of(late, serial), FLOOD * 0.9)

    def test_the_connections_of_a_user_share_a_bound(self):
        self.root.publish("b", MEGABYTE)
        flooders, other = [self.stalled(1) for _ in range(3)], self.stalled(2)
        for raw in flooders:
            self.send(raw, *PUBLISH, "t", MEGABYTE, {}, times=24)
        self.assertEqual(self.count_dropped(), 72 - 67)
        self.send(other, *PUBLISH, "t", MEGABYTE, {}, times=20)
        self.assertEqual(self.count_dropped(), 72 - 67)
        # All together stay within 96 MiB, and a call that need not wait still passes.
        self.send(other, *PUBLISH, "t", MEGABYTE, {}, times=10)
        self.assertEqual(self.count_dropped(), 72 - 67 + 30 - 22)
        self.assertEqual(self.root.publish("b", MEGABYTE), 2)

    def test_new_connections_do_not_raise_that_bound(self):
        self.root.publish("b", MEGABYTE)
        for raw in self.stalled(1), self.stalled(1):
            self.send(raw, *PUBLISH, "t", MEGABYTE, {}, times=33)
        with as_user(1):
            new = self.raw()
        # headwayd compares the user of the connection with that of its process.
        os.setresuid(0, 0, 1)
        self.addCleanup(os.setresuid, 0, 0, 0)
        with self.frozen():
            self.send(new, *PUBLISH, "t", MEGABYTE, {}, times=10)
        self.assert_becomes(lambda: (self.last_id(), self.count_dropped()), (2, 9))


if __name__ == "__main__":
    main()
