# SPDX-License-Identifier: LGPL-2.1-or-later
"""No machine publishes a retry or a late copy of a request with a chained key again."""
import signal

from chain_case import send, send_all, stored
from cluster_harness import ClusterCase, main
from releases import running_release
from support import long, needs


class Chains(ClusterCase):
    def publish(self, machine, numbers, prefix="p"):
        self.assertEqual(set(send_all(machine.daemon, numbers, prefix)), {"published"})

    def assert_no_copy_passes(self, machine, count):
        self.assertEqual(send(machine.daemon, count - 1), "duplicate")
        late = send_all(machine.daemon, range(count))
        self.assertLessEqual(set(late), {"duplicate", "key_reused"})
        self.assertEqual(stored(machine.daemon), [*range(count)])

    def publish_in_turns(self, first, second):
        """Both machines see the same principal, as with a token that is declared on both."""
        for number, machine in enumerate([first] * 3 + [second] * 3 + [first, second] * 2):
            self.assertEqual(send(machine.daemon, number, principal="shop"), "published")
        for is_restarted in False, True:
            if is_restarted:
                second.daemon.stop(signal.SIGKILL)
                second.start()
            for machine in first, second:
                late = [send(machine.daemon, number, principal="shop") for number in range(10)]
                self.assertLessEqual(set(late), {"duplicate", "key_reused"}, machine.name)
                self.assertEqual(late[-1], "duplicate")
        first.wait_for(10)
        self.assertEqual(stored(first.daemon), [*range(10)])

    def test_a_chain_can_change_machines(self):
        self.publish_in_turns(*self.pair())

    @long
    @needs("release:0.11.0")
    def test_a_chain_can_change_between_old_and_new_machines(self):
        with running_release("0.11.0"):
            old = self.machine("old").join()
        self.publish_in_turns(old, self.machine("new").join())

    @long
    def test_a_machine_forgets_keys_and_the_database_keeps_them(self):
        machine = self.machine("a").join()
        self.publish(machine, range(3))
        self.assertEqual(send(machine.daemon, 1), "key_reused")
        for number in range(1024):
            self.publish(machine, [0], f"other{number}")
        self.assertEqual(send(machine.daemon, 1), "duplicate")

    def test_a_chain_goes_on_when_its_bus_moves_in_and_out(self):
        machine = self.machine("a")
        machine.call("PUT", "", {"storage": "durable"}, 201)
        for end, storage in (3, "cluster"), (6, "durable"), (9, "cluster"), (12, "memory"):
            self.publish(machine, range(end - 3, end))
            self.assert_no_copy_passes(machine, end)
            machine.call("PATCH", "", {"storage": storage})
            self.assert_no_copy_passes(machine, end)


if __name__ == "__main__":
    main()
