# SPDX-License-Identifier: LGPL-2.1-or-later
"""A queue on two machines, and the requests of its workers."""
import contextlib
import subprocess

from cluster_harness import ClusterCase, wait_until
from servers import PROGRAMS

MIB = 2**20
DAY_MS = 86_400_000
COUNTERS = ("waiting", "inFlight", "retrying", "done", "failed", "lost", "cancelled", "lostUnknown")


def take(machine, most=1, **members):
    return machine.call("POST", "/groups/g/take", {"max": most, "waitMs": 0, **members})["jobs"]


def settle(machine, action, jobs, **members):
    machine.call(
        "POST",
        f"/groups/g/{action}",
        {"receipts": [job["receipt"] for job in jobs], **members},
        204,
    )


def work_off(machine):
    events = []
    while jobs := take(machine, 1024):
        settle(machine, "ack", jobs)
        events += [job["event"] for job in jobs]
    return events


def count(machine):
    return {
        name: value
        for name, value in machine.ask("GET", "/groups/g")[1].items()
        if value and name in COUNTERS
    }


class JobsCase(ClusterCase):
    def queue(self, **options):
        """Returns the leader and another machine."""
        a = self.machine("a").join(**{"whenFull": "refuse", **options})
        a.call("PUT", "/groups/g", {"retryMs": 0}, 201)
        return a, self.machine("b").join()

    def assert_counts(self, machine, **expected):
        with contextlib.suppress(AssertionError):
            wait_until(lambda: count(machine) == expected, "the counters")
        self.assertEqual(count(machine), expected)

    def open_session(self, user="postgres"):
        """Returns a function that runs a statement in it, and returns the output with any error."""
        address = self.servers.address(user=user) + "?target_session_attrs=primary"
        psql = self.enterContext(
            subprocess.Popen(
                [f"{PROGRAMS}/psql", "-XAtq", address],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
            )
        )

        def run(statement):
            print(f"{statement};\n\\echo END", file=psql.stdin, flush=True)
            return "".join(iter(psql.stdout.readline, "END\n")).strip()

        return run
