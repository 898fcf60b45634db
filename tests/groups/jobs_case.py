# SPDX-License-Identifier: LGPL-2.1-or-later
"""For the tests of jobs: the bus "b" with the group G."""
import contextlib
import json

from limits_case import QUEUE, LimitsCase, event

G = "b/groups/g"


class JobsCase(LimitsCase):
    def begin_jobs(self, topics, bus=QUEUE, settings=None, **options):
        self.begin(**settings or {})
        self.call("PUT", "b", bus)
        self.call("PUT", G, options)
        self.publish(topics)

    def publish(self, topics, size=1):
        for first in range(0, len(topics), 1000):
            self.call(
                "POST", "b/events", [event(size, topic) for topic in topics[first : first + 1000]]
            )

    def crash_after_commit(self):
        """Outcomes are committed after their answer, but a cancellation waits for that commit."""
        self.cancel(topics=["nothing"])
        self.restart(is_crash=True)

    def jobs(self, query="", token=None):
        return self.pages(f"b/jobs?{query or 'limit=1000'}", "jobs", token)

    def states(self, *ids):
        return [job["state"] for job in self.jobs("&".join(f"id={each}" for each in ids))]

    def cancel(self, **selector):
        return self.call("POST", "b/jobs/cancel", selector)["count"]

    def start_waiting(self, query, token=None):
        connection = self.enterContext(contextlib.closing(self.daemon.http()))
        connection.request(
            "GET",
            f"/bus/b/jobs?wait=60&{query}",
            headers={"Authorization": f"Bearer {token}"} if token else {},
        )
        return lambda: json.load(connection.getresponse())
