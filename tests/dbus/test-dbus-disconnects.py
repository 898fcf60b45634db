# SPDX-License-Identifier: LGPL-2.1-or-later
"""No size, path, name or text from a caller makes the message bus disconnect headwayd, or ends it."""

import contextlib
import os
import resource
import struct
import tempfile

from access_case import as_user
from daemon_harness import BUS, MANAGER, NAME, PATIENCE, ROOT, Gio, GLib, main, wait_until
from objects import options
from objects_case import SessionCase, SystemCase
from raw import MIB
from support import MessageBus, long

LOCAL = "/org/freedesktop/DBus/Local"
REGISTER = "RegisterHandler", "(asoa{sv})"
GUARD = options(phase="pre") | {
    "on-error": GLib.Variant("s", "deny"),
    "timeout-ms": GLib.Variant("u", 60_000),
}


def send_padded(raw, message, size):
    """Sends @message, whose last argument is an empty string, with that string grown to @size."""
    raw.serial += 1
    message.set_serial(raw.serial)
    message.set_byte_order(Gio.DBusMessageByteOrder.LITTLE_ENDIAN)
    blob = bytearray(message.to_blob(Gio.DBusCapabilityFlags.NONE))
    padding = size - len(blob)
    struct.pack_into("<I", blob, 4, struct.unpack_from("<I", blob, 4)[0] + padding)
    struct.pack_into("<I", blob, len(blob) - 5, padding)
    for part in blob[:-1], b"x" * padding, b"\0":
        raw.socket.sendall(part)
    return raw.serial


def publish_call(bus="b"):
    message = Gio.DBusMessage.new_method_call(NAME, ROOT, MANAGER, "Publish")
    message.set_body(GLib.Variant("(sss)", (bus, "t", "")))
    return message


class Checks:
    """`size_max` is that of the largest message that the message bus takes."""

    def tearDown(self):
        self.root.publish("b", topic="last")
        self.assertNotIn("CRITICAL", self.daemon.errors())

    def assert_too_large(self, raw, serial):
        answer = raw.answer(serial)
        self.assertEqual(answer.get_error_name(), f"{NAME}.Error.TooLarge")
        self.assertIn(f"the limit is {32 * MIB}", answer.get_body().unpack()[0])

    def await_calls(self, guard, count):
        """Returns a function that returns the errors of that many guarded publishes."""
        guard.call(NAME, self.bus, BUS, *REGISTER, ["guarded"], "/h", GUARD)
        publishers = [self.raw() for _ in range(count)]
        for number, raw in enumerate(publishers):
            given = options(principal=f"p{number}")
            raw.send(NAME, self.bus, BUS, "Publish", "(ssa{sv})", "guarded", "1", given)
        while len(guard.calls) < count:
            guard.read()
        return lambda: {raw.answer(raw.serial).get_error_name() for raw in publishers}

    def check_largest_replies(self, count):
        guard = self.raw()
        read_errors = self.await_calls(guard, count)
        for call in guard.calls:
            reply = Gio.DBusMessage.new_method_reply(call)
            reply.set_body(GLib.Variant("(s)", ("",)))
            send_padded(guard, reply, self.size_max)
        self.assertEqual(read_errors(), {f"{NAME}.Error.Denied"})

    def test_the_largest_call_is_refused_and_the_next_one_is_served(self):
        with self.as_stranger():
            raw = self.raw()
            self.assert_too_large(raw, send_padded(raw, publish_call(), self.size_max))
            raw.call(NAME, ROOT, MANAGER, "Explain", "(ssss)", "", "", "", "")

    @long
    def test_the_largest_replies_of_a_handler_do_not_pile_up(self):
        self.check_largest_replies(16)

    def test_a_path_that_d_bus_reserves_is_refused(self):
        for path in LOCAL, f"{LOCAL}/h", f"{LOCAL}host":
            refused = self.assert_refused(
                "InvalidOption", self.root.bus, "b", *REGISTER, [], path, {}
            )
            self.assertIn(LOCAL, refused.message)

    def test_the_longest_path_gets_the_largest_event(self):
        handler, path = self.raw(), LOCAL[:-1] + "x" * 1_000_000
        handler.call(NAME, self.bus, BUS, *REGISTER, ["t"], path, {})
        self.root.publish("b", "1" * 1_000_000, "t")
        while not handler.calls:
            handler.read()
        self.assertEqual(handler.calls[0].get_path(), path)

    def test_any_name_of_a_listener_is_answered(self):
        for name in ":1." + "9" * 252, ":1." + "9" * 253, ":-._", ":1.", ":", ":1.ü", "a.b", "":
            self.assert_refused("InvalidOption", self.root.bus, "b", "Monitor", "(s)", name)


class SessionTest(Checks, SessionCase):
    size_max = 128 * MIB
    as_stranger = contextlib.nullcontext

    def back_up(self, handle):
        """Returns the name and the text of the error."""
        fds = Gio.UnixFDList()
        fds.append(self.enterContext(tempfile.TemporaryFile()).fileno())
        message = Gio.DBusMessage.new_method_call(NAME, ROOT, MANAGER, "Backup")
        message.set_body(GLib.Variant("(h)", (handle,)))
        message.set_unix_fd_list(fds)
        send = self.root.connection.send_message_with_reply_sync
        reply = send(message, 0, int(PATIENCE * 1000), None)[0]
        return reply.get_error_name().rpartition(".")[2], reply.get_body().unpack()[0]

    def test_a_reply_that_is_too_large_fails_its_call(self):
        self.size_max = 33 * MIB
        self.check_largest_replies(1)

    def test_a_publish_that_is_too_large_and_wants_no_reply_is_reported(self):
        raw, message = self.raw(), publish_call("news")
        message.set_flags(Gio.DBusMessageFlags.NO_REPLY_EXPECTED)
        send_padded(raw, message, 33 * MIB)
        wait_until(lambda: "publish_dropped" in self.daemon.errors(), "the report")
        self.assertRegex(self.daemon.errors(), "publish_dropped.*TooLarge")

    @long
    def test_the_largest_header_is_refused(self):
        # dbus-daemon limits the fields of a header like any array.
        length = (63 if MessageBus.CHOSEN == "dbus-daemon" else 127) * MIB
        raw = self.raw()
        self.assert_too_large(raw, raw.send(NAME, "/" + "x" * length, MANAGER, "ListTokens"))

    def test_a_handle_without_a_descriptor_is_refused(self):
        for handle in 1, 2**31 - 1, -1, -(2**31):
            self.assertEqual(self.back_up(handle)[0], "InvalidOption")

    def test_a_shortage_of_descriptors_is_named(self):
        limits = resource.prlimit(self.daemon.pid, resource.RLIMIT_NOFILE)
        used = {int(name) for name in os.listdir(f"/proc/{self.daemon.pid}/fd")}
        free = sorted(set(range(len(used) + 2)) - used)
        self.addCleanup(resource.prlimit, self.daemon.pid, resource.RLIMIT_NOFILE, limits)
        # The first limit has no room for the descriptor, and the second none for its copy.
        for limit in free[:2]:
            resource.prlimit(self.daemon.pid, resource.RLIMIT_NOFILE, (limit, limits[1]))
            name, text = self.back_up(0)
            self.assertEqual((name, "file descriptor" in text), ("Unavailable", True), text)
        opening = "OpenPublisher", "(sa{sv})", "ndjson", {}
        self.assert_refused("Unavailable", self.root.bus, "b", *opening)
        self.client().publish("b")

    def test_a_long_list_of_allowed_topics_is_cut_between_characters(self):
        for shift in "", "x":
            topics = " ".join(f"{letter}{'ü' * 99}x" for letter in "abc")
            rights = f"publish b {shift}{topics}"
            self.root.manager("CreateToken", "(sss)", f"t{shift}", rights, "")
            question = f"token:t{shift}", "publish", "b", "other"
            self.assertIn("allowed topics: ", self.root.manager("Explain", "(ssss)", *question)[1])

    def test_text_that_d_bus_cannot_carry_arrives_as_valid_text(self):
        group, text = "/bus/b/groups/g", "a\ud800\uffffb"
        self.http("PUT", group, {"attempts": 1})
        self.http("POST", "/bus/b/events", {"topic": "t", "data": text + "\0", "_meta": {text: 1}})
        (job,) = self.http("POST", f"{group}/take")["jobs"]
        self.http("POST", f"{group}/nack", {"receipts": [job["receipt"]], "reason": text})
        (event,) = self.root.bus("b", "Fetch", "(tua{sv})", 0, 1, {})[0]
        self.assertEqual(event[5], '"a\\ud800\\uffffb\\u0000"')
        self.assertIn("a\ufffd\uffffb", self.shell(f"{os.environ['HEADWAY']} jobs b --json"))


class SystemTest(Checks, SystemCase):
    size_max = (32 if MessageBus.CHOSEN == "dbus-daemon" else 128) * MIB

    def as_stranger(self):
        return as_user(self.STRANGER)


if __name__ == "__main__":
    main()
