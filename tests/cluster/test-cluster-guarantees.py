#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The guarantees of jobs on a cluster bus, while machines and database servers fail.

Each machine has a network namespace of its own, with one link to that of the servers. With
HEADWAY_LONG in the environment, the test has its full size.
"""
import base64
import collections
import contextlib
import http.client
import itertools
import os
import pathlib
import re
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_harness import (
    ClusterCase,
    Machine,
    diagnose,
    enter_own_network,
    main,
    wait_until,
)
from servers import HOST
from support import IS_LONG, long

N_JOBS, N_SCHEDULED = (20_000, 1000) if IS_LONG else (2000, 100)
BATCH = 10
LEASE_MS = 3000
GROUPS = {
    "plain": {"topics": ["job", "timer"], "types": ["message"]},
    "ordered": {"topics": ["step"], "ordered": True},
}

# A worker has asked at `asked`, has got the job at `got`, and has begun to acknowledge it at
# `ended`.
Run = collections.namedtuple("Run", "group id principal topic data asked got ended")


class Clients:
    """Publishers and workers, and the history that they record."""

    def __init__(self, machines):
        self.machines = machines
        self.accepted, self.runs = [], []
        self.numbers = itertools.count()
        self.is_over = threading.Event()

    def try_call(self, machine, path, body, **headers):
        with contextlib.suppress(OSError, http.client.HTTPException):
            status, answer = machine.ask("POST", path, body, **headers)
            assert status < 300 or status == 503, answer
            if status < 300:
                return answer or {}
        time.sleep(0.05)
        return None

    def publish(self, machine, topic, count=1, **members):
        data = [next(self.numbers) for _ in range(count)]
        events = [
            {"topic": topic, "data": each, "principal": machine.name, **members} for each in data
        ]
        while (
            self.try_call(
                machine,
                "/events",
                events if count > 1 else events[0],
                Idempotency_Key=f"k{data[0]}",
            )
            is None
        ):
            assert not self.is_over.is_set()
        self.accepted += [(topic, each) for each in data]

    def work(self, machine, group):
        """Acknowledges through each of the machines in turn."""
        others = itertools.cycle(self.machines)
        while not self.is_over.is_set():
            asked = time.monotonic()
            taken = self.try_call(
                machine, f"/groups/{group}/take", {"max": BATCH, "waitMs": 300, "leaseMs": LEASE_MS}
            )
            if not taken or not taken["jobs"]:
                continue
            got = time.monotonic()
            time.sleep(0.01)
            self.runs += [
                Run(
                    group,
                    *(job["event"][name] for name in Run._fields[1:5]),
                    asked,
                    got,
                    time.monotonic(),
                )
                for job in taken["jobs"]
            ]
            while (
                self.try_call(
                    next(others),
                    f"/groups/{group}/ack",
                    {"receipts": [job["receipt"] for job in taken["jobs"]]},
                )
                is None
            ):
                if self.is_over.is_set():
                    return

    def add_worker(self, machine, group):
        self.tasks.append(self.pool.submit(self.work, machine, group))

    @contextlib.contextmanager
    def working(self):
        with ThreadPoolExecutor(32) as pool:
            self.pool, self.tasks = pool, []
            for machine, group in itertools.product(self.machines, GROUPS):
                self.add_worker(machine, group)
            try:
                yield pool
            finally:
                self.is_over.set()
        for task in self.tasks:
            task.result()

    def find_faults(self, counts):
        """@counts: the description of each group at the end."""
        ids = collections.defaultdict(set)
        for run in self.runs:
            ids[run.topic, run.data].add(run.id)
        yield from (f"{job} has the ids {ids[job]}" for job in self.accepted if len(ids[job]) != 1)
        # A lease is certain only from its arrival until the acknowledgment, or until it may have
        # run out.
        leases = sorted(
            (run.principal, run.got, min(run.ended, run.asked + LEASE_MS / 1000), run.id)
            for run in self.runs
            if run.group == "ordered" and run.got < run.asked + LEASE_MS / 1000
        )
        for first, second in itertools.pairwise(leases):
            if first[0] == second[0] and second[1] < first[2]:
                yield f"the leases {first} and {second} overlap"
            if first[0] == second[0] and second[3] < first[3]:
                yield f"the queue goes backwards from {first} to {second}"
        for name, options in GROUPS.items():
            expected = {
                "done": sum(topic in options["topics"] for topic, _ in self.accepted),
                "waiting": 0,
                "inFlight": 0,
                "retrying": 0,
                "failed": 0,
                "lost": 0,
                "cancelled": 0,
                "lostUnknown": False,
            }
            if (found := {key: counts[name].get(key, False) for key in expected}) != expected:
                yield f"group {name} has {found}, not {expected}"


class GuaranteeCase(ClusterCase):
    def begin(self, machines):
        for machine in machines:
            machine.join(whenFull="refuse", keepBytes=128 << 20)
            wait_until(lambda: machine.call("GET").get("leader"), "a leader")
        for name, options in GROUPS.items():
            machines[0].call(
                "PUT", f"/groups/{name}", {**options, "attempts": 100, "retryMs": 0}, 201
            )
        self.clients = Clients(machines)

    def find_leader(self):
        name = wait_until(
            lambda: self.sql("SELECT node FROM headway.bus JOIN headway.session ON id = leader"),
            "a leader",
        )
        return next(machine for machine in self.clients.machines if machine.name == name)

    def count(self):
        return {name: self.clients.machines[-1].ask("GET", f"/groups/{name}")[1] for name in GROUPS}

    def wait_until_done(self):
        wait_until(
            lambda: sum(group.get("done", 0) for group in self.count().values())
            >= len(self.clients.accepted),
            "all jobs",
            120,
        )


def run(*command):
    subprocess.run(" ".join(map(str, command)), shell=True, check=True)


@long(also_small=True)
class FaultTest(GuaranteeCase):
    def isolate(self, number, name):
        """Without a loopback device of its own, the namespace reaches that of the servers through
        its link.
        """
        holder = subprocess.Popen(
            ["unshare", "--net", "sh", "-c", "echo && exec sleep infinity"], stdout=subprocess.PIPE
        )
        self.addCleanup(holder.communicate)
        self.addCleanup(holder.kill)
        holder.stdout.readline()
        inside = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
        run(
            f"ip link add to-{name} type veth peer name out netns {holder.pid} && ip address add 192.0.2.{4 * number + 1}/30 dev to-{name}",
            f"&& ip link set to-{name} up && echo 1 > /proc/sys/net/ipv4/conf/to-{name}/route_localnet",
        )
        # Small buffers let a frozen machine hold up its server process in the middle of a large
        # query.
        run(
            *inside,
            f"sh -ec 'ip address add 192.0.2.{4 * number + 2}/30 dev out; ip link set out up; cd /proc/sys/net/ipv4;",
            "echo 1 > conf/out/route_localnet; echo 4096 65536 65536 | tee tcp_rmem > tcp_wmem;",
            f"ip route add {HOST} via 192.0.2.{4 * number + 1}'",
        )
        return Machine(self, name, f"cluster='{self.servers.address()}'\n", inside)

    def setUp(self):
        super().setUp()
        pathlib.Path("/proc/sys/net/ipv4/tcp_wmem").write_text("4096 65536 65536")
        for server in self.servers.first, self.servers.second:
            with open(f"{server.folder}/pg_hba.conf", "a", encoding="utf-8") as file:
                file.write("host all all 192.0.2.0/24 trust\n")
            server.sql("SELECT pg_reload_conf()")
        self.begin([self.isolate(number, name) for number, name in enumerate("abc")])
        self.allowed = 0

    def feed(self, machine):
        """Keeps some work for each fault."""
        for turn in range(-(-N_JOBS // BATCH // 3)):
            wait_until(lambda: turn < self.allowed * N_JOBS / BATCH / 3, "the next fault", 120)
            self.clients.publish(machine, "job", BATCH)
            if turn % (N_JOBS // BATCH // N_SCHEDULED) == 0:
                self.clients.publish(machine, "timer", delayMs=turn * 37 % 5000)
                self.clients.publish(machine, "step", 3)

    def wait_for_jobs(self, fault, spared):
        """Waits until a job that one of @spared has accepted after the fault is running."""
        began = time.monotonic()
        self.clients.publish(spared, "job")
        # All other workers may be stuck in a request to a frozen machine.
        self.clients.add_worker(spared, "plain")
        wait_until(
            lambda: any(run.asked > began for run in self.clients.runs[-100:]),
            f"jobs after the {fault}",
        )
        diagnose(f"{fault}: jobs flow again after {time.monotonic() - began:.2f} s")

    def kill(self, leader, other):
        leader.daemon.stop(signal.SIGKILL)
        self.wait_for_jobs("crash", other)
        leader.start()

    def stop(self, leader, other):
        leader.daemon.kill(signal.SIGTERM)
        self.wait_for_jobs("stop", other)
        self.assert_clean(leader.daemon)
        leader.start()

    def freeze(self, leader, other):
        holds_lock = (
            "SELECT 1 FROM headway.session JOIN pg_stat_activity USING (pid) "
            f"WHERE node = '{leader.name}' AND backend_xid IS NOT NULL AND wait_event LIKE 'Client%' AND query LIKE '%append%'"
        )
        # The queue accepts this topic, but no group selects the type.
        data = base64.b64encode(os.urandom(600_000)).decode()
        large = {"topic": "job", "type": "large", "data": data}
        is_frozen = threading.Event()

        def flood(machine):
            while not is_frozen.is_set():
                self.clients.try_call(machine, "/events", large)

        def try_freezing():
            leader.daemon.kill(signal.SIGSTOP)
            time.sleep(0.05)
            if not self.sql(holds_lock):
                leader.daemon.kill(signal.SIGCONT)
                return False
            return True

        with ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
            stack.callback(leader.daemon.kill, signal.SIGCONT)
            stack.callback(is_frozen.set)
            for machine in leader, other:
                pool.submit(flood, machine)
            wait_until(try_freezing, "an append in progress", 60)
            is_frozen.set()
            self.wait_for_jobs("freeze", other)

    def cut_off(self, leader, other):
        run(f"ip link set to-{leader.name} down")
        self.wait_for_jobs("cut", other)
        run(f"ip link set to-{leader.name} up")

    def promote(self, _, other):
        self.servers.first.kill()
        self.servers.promote()
        self.servers.add_second()
        self.wait_for_jobs("promotion", other)

    def test_no_job_is_lost_and_none_overtakes(self):
        faults = [self.kill, self.freeze, self.cut_off, self.stop, self.promote] * (
            2 if IS_LONG else 1
        )
        with self.clients.working() as pool:
            feeders = [pool.submit(self.feed, machine) for machine in self.clients.machines]
            try:
                for number, fault in enumerate(faults):
                    count = len(self.clients.runs)
                    self.allowed = (number + 1) / len(faults)
                    wait_until(lambda: len(self.clients.runs) > count + 3 * BATCH, "some jobs")
                    leader = self.find_leader()
                    fault(
                        leader,
                        next(machine for machine in self.clients.machines if machine is not leader),
                    )
            finally:
                self.allowed = 2
            for feeder in feeders:
                feeder.result()
            self.wait_until_done()
        self.assertEqual(list(self.clients.find_faults(self.count()))[:10], [])
        diagnose(
            f"{collections.Counter(topic for topic, _ in self.clients.accepted)} in {len(self.clients.runs)} runs"
        )


@long(also_small=True)
class FenceTest(GuaranteeCase):
    @contextlib.contextmanager
    def two_leaders(self):
        """Machine a never hears that b has taken over."""
        a, b = self.clients.machines
        self.clients.publish(a, "step", 40)
        # A commit, such as that of the backlogs, would tell machine a that it is stale.
        wait_until(
            lambda: self.sql("SELECT 1 FROM headway.bus WHERE touched < now() - interval '2 s'"),
            "a quiet bus",
        )
        session, term = self.sql("SELECT leader, term FROM headway.bus").split("|")
        self.sql(
            f"""ALTER FUNCTION headway.describe_leader RENAME TO describe_true_leader;
            CREATE FUNCTION headway.describe_leader(b headway.bus) RETURNS SETOF headway.answer LANGUAGE plpgsql AS $$ BEGIN
              IF pg_backend_pid() = (SELECT pid FROM headway.session WHERE id = '{session}') AND current_query() NOT LIKE '%claim%' THEN
                b.leader := '{session}'; b.term := '{term}';
              END IF;
              RETURN QUERY SELECT * FROM headway.describe_true_leader(b);
            END $$;
            UPDATE headway.bus SET leader = 'expired', term = NULL; NOTIFY headway, 'jobs'"""
        )
        wait_until(lambda: b.call("GET").get("leader") == "b", "the second leader")
        self.assertEqual(a.call("GET")["leader"], "a")
        with self.clients.working():
            yield

    def setUp(self):
        super().setUp()
        self.begin([self.machine(name) for name in "ab"])

    def test_the_former_leader_hands_out_nothing(self):
        with self.two_leaders():
            self.wait_until_done()
        self.assertEqual(list(self.clients.find_faults(self.count())), [])

    def test_without_the_fence_the_history_is_wrong(self):
        self.sql(
            "CREATE OR REPLACE FUNCTION headway.is_leader(b headway.bus, term text) RETURNS boolean RETURN true"
        )
        with self.two_leaders():
            wait_until(
                lambda: re.search(
                    "overlap|backwards", "\n".join(self.clients.find_faults(self.count()))
                ),
                "a fault",
            )


if __name__ == "__main__":
    enter_own_network()
    main()
