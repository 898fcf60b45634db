# SPDX-License-Identifier: LGPL-2.1-or-later
"""Manager.Publish, with which gdbus and dbus-send publish in one call."""

from daemon_harness import BUS, MANAGER, NAME, ROOT, GLib, main, wait_until
from objects_case import SessionCase
from support import needs

SEND = f"--session --dest={NAME} {ROOT} {MANAGER}.Publish"


def publish(client, bus="new", topic="t", text="1"):
    return client.manager("Publish", "(sss)", bus, topic, text)[0]


class SessionTest(SessionCase):
    def read(self, bus):
        """The id, topic, type and data of each event."""
        events = self.root.bus(bus, "Fetch", "(tua{sv})", 0, 100, {})[0]
        return [(*event[:3], event[5]) for event in events]

    def test_text_is_read_like_a_body_without_a_content_type(self):
        texts = "hi", "", "7", "true", '"q"', ' {"a": 1}\n', "[1]", "{no", "é\t\\\n", "\ufeff[2]"
        for number, text in enumerate(texts, 1):
            self.assertEqual(publish(self.root, text=text), number)
            self.http("POST", "/bus/b/topics/t", text.encode())
        self.assertEqual(self.read("new"), self.read("b"))

    def test_a_refused_event_creates_no_bus(self):
        for word, *arguments in (
            ("InvalidName", "a b"),
            ("InvalidName", ""),
            ("InvalidTopic", "new", "a..b"),
            ("InvalidTopic", "new", ""),
            ("InvalidData", "new", "t", "[" * 500 + "]" * 500),
            ("TooLarge", "new", "t", "x" * (2**20 + 1)),
        ):
            with self.subTest(word):
                self.assert_refused(word, publish, self.root, *arguments)
        self.assertNotIn("new", self.root.list_buses())

    def test_calls_keep_their_order_while_a_durable_bus_is_created(self):
        self.daemon.end()
        daemon = self.run_daemon("--set=storage=durable")
        raw = self.raw()
        for number in range(50):
            raw.send(NAME, ROOT, MANAGER, "Publish", "(sss)", "new", "t", f"[{number}]")
        raw.answer(raw.serial)
        self.assertEqual([event[3] for event in self.read("new")], [f"[{n}]" for n in range(50)])
        self.assert_clean(daemon)

    @needs("gdbus")
    def test_gdbus_needs_no_quotes_and_no_types(self):
        call = f"gdbus call -e -d {NAME}"
        for number, text in enumerate(("first", "'two words'", """'{"a": 1}'"""), 1):
            answer = self.shell(f"{call} -o {ROOT} -m {MANAGER}.Publish b door.open {text}")
            self.assertEqual(answer, f"(uint64 {number},)")
        shown = self.shell(f"""{call} -o {self.bus} -m {BUS}.Fetch 0 10 "{{'last': <2>}}" """)
        events = GLib.Variant.parse(None, shown).unpack()[0]
        self.assertEqual([event[5] for event in events], ['"two words"', '{"a": 1}'])

    @needs("dbus-send")
    def test_dbus_send_publishes_with_and_without_waiting(self):
        self.shell(f"dbus-send --type=method_call {SEND} string:new string:t string:one")
        wait_until(lambda: self.root.list_buses().get("new", {}).get("LastEventId"), "the event")
        answer = self.shell(f"dbus-send --print-reply {SEND} string:new string:t string:two")
        self.assertIn("uint64 2", answer)
        self.assertEqual([event[3] for event in self.read("new")], ['"one"', '"two"'])

    def test_a_signed_option_takes_any_integer_that_fits(self):
        def publish_with(kind, priority):
            given = {"priority": GLib.Variant(kind, priority)}
            self.root.bus("b", "Publish", "(ssa{sv})", "t", "1", given)

        for given in ("x", -(2**63)), ("t", 2**64 - 1), ("u", 10), ("n", -10):
            self.assert_refused("InvalidOption", publish_with, *given)
        for given in ("x", -9), ("y", 9):
            publish_with(*given)
        events = self.http("GET", "/bus/b/log")["events"]
        self.assertEqual([event["_meta"]["jobPriority"] for event in events], [-9, 9])


if __name__ == "__main__":
    main()
