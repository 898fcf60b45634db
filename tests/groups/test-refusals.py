#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The refusal of topics that no group takes, and of the names of deleted groups."""
from jobs_case import G, JobsCase
from limits_case import DAY_MS, DURABLE, QUEUE, event
from daemon_harness import main, wait_until


class TopicTest(JobsCase):
    def test_a_queue_refuses_a_topic_that_no_pattern_matches(self):
        self.begin_jobs([])
        self.call("PUT", "q", QUEUE)
        self.call("POST", "q/events", event(1, "early"))
        self.call("PUT", "q/groups/g", {"topics": ["mail.*"], "types": ["special"]})
        typo = event(1, "typo")
        for body in typo, [event(1, "mail.a"), typo], {**typo, "delayMs": DAY_MS}:
            status, answer = self.ask("POST", "q/events", body)
            self.assertEqual((status, answer["code"]), (400, "invalid_topic"))
        self.assertEqual(self.call("GET", "q")["lastEventId"], 1)
        self.call("POST", "q/events", event(1, "mail.a"))
        self.call("PUT", "q/groups/h", {"topics": ["typo"]})
        self.call("POST", "q/events", typo)

    def test_another_bus_accepts_it(self):
        self.begin_jobs([], DURABLE)
        self.call("PUT", "d", DURABLE)
        self.call("PUT", "d/groups/g", {"topics": ["mail"]})
        self.assertEqual(self.ask("POST", "d/events", event(1, "typo"))[0], 200)

    def test_reports_and_due_events_are_exempt(self):
        self.begin_jobs(["report"])
        self.call("PUT", "q", QUEUE)
        self.call("POST", "q/events", event(1, "due", delayMs=DAY_MS, key="k"))
        self.call("PUT", "q/groups/g", {"topics": ["mail"]})
        self.call("POST", "q/scheduled/advance", {"key": "k"})
        self.call("PUT", G, {"reportTo": "q"})
        self.work_off(G)
        wait_until(
            lambda: {each["topic"] for each in self.pages("q/log", "events")} == {"due", "report"},
            "both events",
        )


class DeletedGroupTest(JobsCase):
    def test_the_name_needs_a_start_in_each_storage(self):
        for bus in QUEUE, DURABLE, {"storage": "memory"}:
            self.begin_jobs("a", bus)
            self.work_off(G)
            self.call("DELETE", G)
            for _ in "before", "after the restart":
                for method, path in ("PUT", G), ("POST", f"{G}/take"):
                    status, answer = self.ask(method, path, {})
                    self.assertEqual((status, answer["code"]), (409, "group_exists"), bus)
                self.restart()
            self.assertEqual(self.ask("PUT", G, {"from": "oldest"})[0], 201)
            self.assertEqual(self.ask("PUT", G, {})[0], 200)
            self.call("DELETE", "b")
            self.assert_clean(self.daemon)

    def test_a_group_that_has_finished_nothing_leaves_no_name(self):
        self.begin_jobs("a")
        self.call("DELETE", G)
        self.assertEqual(self.ask("PUT", G, {})[0], 201)

    def test_the_last_64_names_are_kept(self):
        self.begin_jobs("a", {"storage": "memory"})
        for number in *range(64), 0, 64:
            group = f"b/groups/n{number}"
            self.call("PUT", group, {"from": "oldest"})
            self.work_off(group)
            self.call("DELETE", group)
        self.assertEqual(
            [self.ask("PUT", f"b/groups/n{number}", {})[0] for number in (0, 1, 2, 64)],
            [409, 201, 409, 409],
        )


if __name__ == "__main__":
    main()
