# SPDX-License-Identifier: LGPL-2.1-or-later
"""Checks of the data that 0.3.0 and later have stored, in SQLite or in PostgreSQL. state/README.md
says what it holds.
"""

import contextlib
import json

from daemon_harness import ask
from support.headwayd import wait_until

# These describe the running process, and are not stored.
VOLATILE = {
    "oldestWaitingMs",
    "workers",
    "worker",
    "blocked",
    "ringBytes",
    "leader",
    "spareJobs",
    "backlogBytes",
}


def narrow(actual, expected, ignored=VOLATILE):
    """Leaves out the volatile members, and those that later versions have added."""
    if isinstance(actual, dict) and isinstance(expected, dict):
        return {
            key: narrow(actual[key], expected[key], ignored)
            for key in expected
            if key in actual and key not in ignored
        }
    if isinstance(actual, list) and isinstance(expected, list) and len(actual) == len(expected):
        return [narrow(*pair, ignored) for pair in zip(actual, expected)]
    return actual


def recount(answer):
    """Moves the discarded jobs from `done`, where 0.11 counts them, to `cancelled`."""
    if isinstance(answer, list):
        return [recount(item) for item in answer]
    if not isinstance(answer, dict):
        return answer
    answer = {key: recount(value) for key, value in answer.items()}
    for counter, sign in ("done", -1), ("cancelled", 1):
        if counter in answer:
            answer[counter] += sign * answer.get("discarded", 0)
    return answer


class ReleaseChecks:
    """For a test case with the member `daemon`."""

    maxDiff = None

    def load_client(self, path):
        self.saved = json.loads(path.read_text(encoding="utf-8"))

    def call(self, method, path, body=None, **headers):
        with contextlib.closing(self.daemon.http()) as connection:
            status, answer = ask(
                connection,
                method,
                path if path.startswith("/") else f"/bus/{path}",
                body,
                **headers,
            )
        self.assertLess(status, 300, (path, answer))
        return answer

    def assert_same_answers(self, convert=recount):
        answers = convert(self.saved["answers"])
        # This member grows while headwayd reads the backlog after its start.
        ignored = VOLATILE | {"largestBacklogBytes"}
        for path, expected in answers.items():
            actual = narrow(self.call("GET", path), expected, ignored)
            self.assertEqual(actual, narrow(expected, expected, ignored), path)
        for path, expected in answers.items():
            self.await_answer(path, expected)

    def await_answer(self, path, expected):
        wait_until(
            lambda: narrow(self.call("GET", path), expected) == narrow(expected, expected),
            f"the largest backlog in {path}",
        )

    def read_beginning(self, bus):
        """Returns the first id, and whether earlier events are missing."""
        page = self.call("GET", f"{bus}/log?after=0&limit=1")
        return page["events"][0]["id"], page.get("truncated", False)

    def work_off(self, group):
        """Acknowledges the running jobs, and then all that it gets.

        Returns the id, topic and attempt of those.
        """
        receipts, jobs = self.saved["receipts"].get(group, []), []
        while taken := self.call(
            "POST", f"{group}/take", {"max": 99, "waitMs": 300, "untilEmpty": True, "ack": receipts}
        )["jobs"]:
            receipts = [job["receipt"] for job in taken]
            jobs += [(job["event"]["id"], job["event"]["topic"], job["attempt"]) for job in taken]
        self.assertEqual(
            [self.call("GET", group)[counter] for counter in ("waiting", "inFlight")], [0, 0], group
        )
        return jobs

    def assert_remaining_jobs(self, group, ids):
        jobs = self.work_off(group)
        self.assertEqual(sorted(job[0] for job in jobs), ids, group)
        self.assertEqual(
            sorted(jobs, key=lambda job: job[1]),
            sorted(jobs, key=lambda job: (job[1], job[0])),
            group,
        )

    def assert_jobs_go_on(self):
        self.assertEqual(
            self.call("POST", "states/jobs/retry", {"ids": [3, 4], "group": "g"})["count"], 2
        )
        self.assertEqual(
            sorted((id, attempt) for id, _, attempt in self.work_off("states/groups/g")),
            [(3, 1), (4, 2), (8, 2), (9, 1), (11, 1), (12, 1), (13, 1)],
        )
        self.assert_remaining_jobs("states/groups/late", [13])
        self.assert_remaining_jobs("topics/groups/g", [7, 8, 11, 12, 13, 14, 15])
        self.assertEqual(self.call("GET", "topics/groups/g")["done"], 15)

    def assert_keys_hold(self):
        self.assertEqual(
            self.call(
                "POST",
                "timed/events",
                {"topic": "keyed", "data": 1, "principal": "shop"},
                Idempotency_Key="order/8",
            ),
            {"id": 1, "duplicate": True},
        )

    def send_chained(self, bus, number):
        """For the data of 0.10.0 and later. Returns the answer, which can be an error."""
        event = {"topic": "t", "data": number, "principal": "shop"}
        headers = {"Idempotency_Key": f"answer.{number}", "Prefer": "chained-keys"}
        with contextlib.closing(self.daemon.http()) as connection:
            return ask(connection, "POST", f"/bus/{bus}/events", event, **headers)[1]

    def assert_priorities_hold(self):
        """For the data of 0.5.0 and later."""

        def start_all(group):
            ids, request = [], {"ack": self.saved["receipts"].get(group, [])}
            for _ in range(self.call("GET", group)["waiting"]):
                (job,) = self.call("POST", f"{group}/take", request)["jobs"]
                ids.append(job["event"]["id"])
                request = {"ack": [job["receipt"]]}
            self.call("POST", f"{group}/ack", {"receipts": request["ack"]})
            return ids

        self.assertEqual(start_all("urgent/groups/g"), [8, 7, 1, 9, 2])
        ids = start_all("urgent/groups/lanes")
        self.assertEqual((sorted(ids[:4]), ids[4:]), ([3, 5, 6, 8], [7, 1, 9, 2]))
        self.call("POST", "urgent/jobs/retry", {"ids": [3], "group": "g"})
        self.assertEqual(self.work_off("urgent/groups/g"), [(3, "a", 1)])
