#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A cluster queue refuses a topic that none of its groups takes."""
import os
import signal

from cluster_harness import ClusterCase, main, wait_until


class TopicTest(ClusterCase):
    def setUp(self):
        super().setUp()
        self.leader = self.machine("a").join(queue=True)
        self.leader.shell("headway pub jobs mail.later 1 --in=1h")
        wait_until(lambda: self.leader.call("GET").get("leader") == "a", "the leader")
        self.other = self.machine("b").join()

    def publish(self, machine, topic):
        status, answer = machine.ask("POST", "/events", {"topic": topic, "data": 1})
        return answer["code"] if status != 200 else "accepted"

    def test_each_machine_refuses_a_topic_until_it_has_a_group(self):
        self.assertEqual(self.publish(self.other, "typo"), "accepted")
        self.other.call("PUT", "/groups/g", {"topics": ["mail.*"]}, 201)
        for machine in self.other, self.leader:
            self.assertEqual(self.publish(machine, "mial.new"), "invalid_topic")
            self.assertEqual(self.publish(machine, "mail.new"), "accepted")
        for number in range(10):
            self.leader.call("PUT", f"/groups/g{number}", {"topics": [f"t{number}"]}, 201)
            self.assertEqual(self.publish(self.other, f"t{number}"), "accepted")

    def test_a_scheduled_event_is_refused_too(self):
        self.other.call("PUT", "/groups/g", {"topics": ["mail.*"]}, 201)
        self.assertIn("no group", self.other.shell("headway pub jobs mial.new 1 --in=1h", 1))

    def test_a_row_from_sql_is_accepted(self):
        self.other.call("PUT", "/groups/g", {"topics": ["mail.*"]}, 201)
        self.sql("SELECT headway.publish('jobs', 'mial.new', '1')")
        self.other.wait_for(1)

    def test_a_topic_is_accepted_while_the_leader_is_silent(self):
        self.other.call("PUT", "/groups/g", {"topics": ["mail.*"]}, 201)
        self.assertEqual(self.publish(self.other, "mial.new"), "invalid_topic")
        os.kill(self.leader.daemon.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, self.leader.daemon.pid, signal.SIGCONT)
        self.assertEqual(self.publish(self.other, "mial.new"), "accepted")


main()
