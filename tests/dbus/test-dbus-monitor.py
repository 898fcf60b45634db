# SPDX-License-Identifier: LGPL-2.1-or-later
"""Bus.Monitor, which shows events to `gdbus monitor`."""

import time

from daemon_harness import BUS, NAME, main, wait_until
from objects import Signals, options
from objects_case import SessionCase, SystemCase
from support import long, needs


def monitor(caller, listener):
    caller.bus("b", "Monitor", "(s)", listener)


class Listener(Signals):
    def __init__(self, client):
        super().__init__(client, "Published")
        self.name = client.connection.get_unique_name()

    def events(self):
        return [arguments for _, arguments in self.so_far()]


class OnBothInstances:
    @needs("gdbus")
    def test_gdbus_monitor_is_found_by_its_process_id(self):
        """It connects late, and drops the signals that come before it has found headwayd."""
        call = f"gdbus call -e -d {NAME} -o {self.bus} -m {BUS}"
        shown = self.shell(
            f"""(sleep 0.2; exec gdbus monitor -e -d {NAME}) >shown &
            trap "kill $!" EXIT
            {call}.Monitor $!
            for attempt in $(seq 300); do
                {call}.Publish door.open 7 "{{'principal': <'alice'>}}"
                sleep 0.1
                if grep Published shown; then break; fi
            done"""
        )
        arguments = r"\(uint64 \d+, 'door.open', 'alice', '7', uint64 0\)"
        self.assertRegex(shown, f"{self.bus}: {BUS}.Published {arguments}")


class SessionTest(OnBothInstances, SessionCase):
    def listen(self):
        listener = Listener(self.client())
        monitor(self.root, listener.name)
        return listener

    def test_only_the_listener_gets_each_new_event_once(self):
        self.root.publish("b")
        listener, caller = self.listen(), Listener(self.root)
        monitor(self.root, listener.name)
        self.root.bus("b", "Publish", "(ssa{sv})", "t", "2", options(principal=""))
        self.root.bus("b", "SetStorage", "(a{sv})", options(storage="durable"))
        self.http("POST", "/session/b/events", {"type": "u", "data": 3, "principal": "p"})
        self.http("POST", "/bus/other/topics/t", b"4")
        self.assertEqual(listener.events(), [(2, "t", "", "2", 0), (3, "u", "p", "3", 0)])
        self.assertEqual(caller.events(), [])

    def test_data_is_cut_to_1_kib_between_characters(self):
        listener = self.listen()
        texts = [f'"{text}"' for text in ("x" * 1022, "x" * 1023, "é" * 600, "😀" * 300)]
        for text in texts:
            self.root.publish("b", text)
        wanted = [text.encode()[:1024].decode(errors="ignore") for text in texts]
        self.assertEqual([event[3] for event in listener.events()], wanted)

    def test_events_beyond_100_a_second_are_skipped_and_counted(self):
        listener = self.listen()
        self.root.publish_many("b", 250)
        time.sleep(1.05)
        self.root.publish_many("b", 2)
        wanted = [(number, 0) for number in range(1, 101)] + [(251, 150), (252, 0)]
        self.assertEqual([(event[0], event[4]) for event in listener.events()], wanted)

    def test_events_are_skipped_while_the_listener_does_not_read(self):
        raw = self.raw()
        monitor(self.root, raw.name)
        serial = self.stall(raw)
        self.root.publish_many("b", 5)
        raw.answer(serial)
        raw.send(NAME, self.bus, BUS, "Publish", "(ssa{sv})", "t", "1", {})
        while (message := raw.read()).get_member() != "Published":
            pass
        self.assertEqual(message.get_body().unpack()[::4], (6, 5))

    def test_a_bus_has_16_monitors_which_end_with_their_listeners(self):
        listeners = [self.listen() for _ in range(16)]
        self.assert_refused("QuotaExceeded", self.listen)
        leaver = listeners.pop().client
        leaver.subscribe("b")
        leaver.leave()
        wait_until(lambda: self.root.get(self.bus, BUS, "SubscriberCount") == 0)
        listeners.append(self.listen())
        self.root.publish("b")
        self.assertEqual([len(each.events()) for each in listeners], [1] * 16)

    def test_a_monitor_ends_with_its_bus(self):
        listener = self.listen()
        self.root.bus("b", "Close")
        before = listener.events()
        self.root.create("b")
        self.root.publish("b")
        self.assertEqual(listener.events(), before)

    def test_a_wrong_listener_is_refused(self):
        for says, texts in {
            "expected a unique name": ("", "0", "-1", "1x", str(2**32), NAME),
            "not connected": (":1.9999",),
            "headwayd itself": (self.root.owner(), str(self.daemon.pid)),
        }.items():
            for text in texts:
                refusal = self.assert_refused("InvalidOption", monitor, self.root, text)
                self.assertIn(says, refusal.message)

    @long
    def test_a_process_that_never_connects_is_refused(self):
        process, _ = self.spawn("sleep", "600")
        refusal = self.assert_refused("InvalidOption", monitor, self.root, str(process.pid))
        self.assertIn("has not connected", refusal.message)

    def test_headwayd_stops_while_it_waits_for_a_process(self):
        process, _ = self.spawn("sleep", "600")
        raw = self.raw()
        raw.send(NAME, self.bus, BUS, "Monitor", "(s)", str(process.pid))
        raw.call(NAME, self.bus, BUS, "ListHandlers")
        self.assert_clean(self.daemon)


class SystemTest(OnBothInstances, SystemCase):
    def test_caller_and_listener_need_one_account_and_manage(self):
        manager, reader = (Listener(self.client_of(user)) for user in (self.MANAGER, self.READER))
        root = Listener(self.root)
        for caller, listener in (reader, reader), (manager, root), (root, manager):
            self.assert_refused("NotAuthorized", monitor, caller.client, listener.name)
        monitor(self.client_of(self.MANAGER), manager.name)
        self.root.publish("b")
        self.change_rules(f"uid:{self.MANAGER} subscribe b")
        self.root.publish("b")
        self.assertEqual([len(each.events()) for each in (manager, reader, root)], [1, 0, 0])


if __name__ == "__main__":
    main()
