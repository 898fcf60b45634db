# SPDX-License-Identifier: LGPL-2.1-or-later
"""For the tests of limits: a headwayd without rate limits, used over HTTP by its own user and by
tokens.
"""

import contextlib
import json
import pathlib
import resource
import signal

from daemon_harness import NO_RATES, Case, ask, wait_until

MIB = 2**20
DAY_MS = 86_400_000
DURABLE = {"storage": "durable"}
QUEUE = {"storage": "durable", "whenFull": "refuse"}
COUNTERS = ("waiting", "inFlight", "retrying", "done", "failed", "lost", "cancelled")


def event(size, topic="job", **members):
    return {"topic": topic, "data": "x" * size, **members}


class LimitsCase(Case):
    """A path without a leading slash is below /bus/."""

    def begin(self, **settings):
        self.settings = self.config(
            NO_RATES
            + "".join(f"{name.replace('_', '-')}={value}\n" for name, value in settings.items())
        )
        self.start_daemon()

    def start_daemon(self):
        # With SIGXFSZ ignored, a write beyond the limit of failing_disk() fails instead of ending
        # the process.
        self.daemon = self.run_daemon(
            f"--config={self.settings}", wrapper=["env", "--ignore-signal=XFSZ"]
        )

    def restart(self, is_crash=False):
        if is_crash:
            self.daemon.stop(signal.SIGKILL)
        else:
            self.assert_clean(self.daemon)
        self.start_daemon()

    @contextlib.contextmanager
    def failing_disk(self, file_bytes=1):
        daemon = self.daemon
        before = resource.prlimit(daemon.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(daemon.pid, resource.RLIMIT_FSIZE, (file_bytes, before[1]))
        try:
            yield
        finally:
            if daemon.is_running():
                resource.prlimit(daemon.pid, resource.RLIMIT_FSIZE, before)

    def ask(self, method, path, body=None, token=None, **headers):
        if token is not None:
            headers["Authorization"] = f"Bearer {token}"
        with contextlib.closing(self.daemon.http()) as connection:
            return ask(
                connection,
                method,
                path if path.startswith("/") else f"/bus/{path}",
                body,
                **headers,
            )

    def call(self, method, path, body=None, token=None):
        """For a request that must succeed."""
        status, answer = self.ask(method, path, body, token)
        self.assertLess(status, 300, f"{method} {path}: {answer}")
        return answer

    def token(self, name, rights):
        return self.call("POST", "/tokens", {"name": name, "rights": rights})["token"]

    def offer(self, bus, events, token=None):
        """Sends NDJSON, and returns how many of the events were accepted.

        They must fit into a socket buffer.
        """
        lines = "".join(json.dumps(each) + "\n" for each in events).encode()
        status, answer = self.ask(
            "POST", f"{bus}/events", lines, token, Content_Type="application/x-ndjson"
        )
        self.assertIn(status, (200, 413, 429, 503), answer)
        return answer["count"] if status == 200 else answer.get("published", 0)

    def fill_queue(self, bus, size, principals="abc"):
        """Publishes for each principal until it is refused, and returns the number of jobs."""
        count, batch = 0, 40_000 // (size + 100)
        for principal in principals:
            while (
                answer := self.ask(
                    "POST", f"{bus}/events", [event(size, principal=principal)] * batch
                )
            )[0] == 200:
                count += batch
            self.assertEqual(answer[1]["code"], "bus_full", answer)
        return count

    def take(self, group, most=1, token=None, **members):
        return self.call("POST", f"{group}/take", {"max": most, "waitMs": 0, **members}, token)[
            "jobs"
        ]

    def settle(self, group, action, jobs, token=None, **members):
        self.call(
            "POST",
            f"{group}/{action}",
            {"receipts": [job["receipt"] for job in jobs], **members},
            token,
        )

    def work(self, group, action="ack", token=None, **members):
        """Settles all waiting jobs with @action, and yields their events."""

        def is_done():
            jobs.extend(self.take(group, 1024, token))
            return jobs or self.call("GET", group)["waiting"] == 0

        while True:
            jobs = []
            wait_until(is_done, f"a job of {group}")
            if not jobs:
                return
            self.settle(group, action, jobs, token, **members)
            yield from (job["event"] for job in jobs)

    def work_off(self, group, action="ack", token=None, **members):
        return sum(1 for _ in self.work(group, action, token, **members))

    def counts(self, group):
        """The counters that are not 0, and `lostUnknown` if it is set."""
        return {
            name: value
            for name, value in self.call("GET", group).items()
            if value and name in (*COUNTERS, "lostUnknown")
        }

    def assert_counts(self, group, **expected):
        """Waits, because a group counts its jobs in the background after a start."""
        with contextlib.suppress(AssertionError):
            wait_until(lambda: self.counts(group) == expected, "the counters")
        self.assertEqual(self.counts(group), expected, group)

    def pages(self, path, member, token=None):
        page = self.call("GET", path, token=token)
        found = page[member]
        while page["more"]:
            page = self.call(
                "GET", f"{path}{'&' if '?' in path else '?'}after={page['next']}", token=token
            )
            found += page[member]
        return found

    def scheduled(self, bus, token=None, query=""):
        return [
            each["event"]["data"] for each in self.pages(f"{bus}/scheduled{query}", "events", token)
        ]

    def log(self, bus):
        return [each["data"] for each in self.pages(f"{bus}/log", "events")]

    def metric(self, name):
        """The sum over all labels."""
        with contextlib.closing(self.daemon.http()) as connection:
            connection.request("GET", "/metrics")
            lines = connection.getresponse().read().decode().splitlines()
        values = [
            float(line.rpartition(" ")[2])
            for line in lines
            if line.startswith((f"{name} ", f"{name}{{"))
        ]
        self.assertTrue(values, f"there is no metric {name}")
        return sum(values)

    def database(self):
        """The contents of the database and its write-ahead log."""
        return b"".join(
            path.read_bytes() for path in pathlib.Path(self.folder, "state").glob("headway.db*")
        )
