#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A bus with jobs moves into the cluster."""
import pathlib
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from cluster_harness import Machine, main, on_failing_disk, wait_until
from leader_case import DAY_MS, MIB, JobsCase, count, settle, take, work_off
from support import IS_LONG, IS_SANITIZED, long, needs


@long(also_small=IS_SANITIZED)
class MoveTest(JobsCase):
    def fill(self, machine, storage="durable"):
        """Returns the running job.

        Retention has passed it, the dead letter and the retrying job.
        """
        machine.call(
            "PUT",
            "",
            {
                "storage": storage,
                "ringSize": 100,
                **({"keepBytes": MIB} if storage == "durable" else {}),
            },
            201,
        )
        machine.call("PUT", "/groups/g", {}, 201)
        machine.post(*({"data": name} for name in ("running", "failed", "retrying")))
        running, failed, retrying = take(machine, 3, leaseMs=DAY_MS)
        settle(machine, "nack", [failed], retry=False)
        settle(machine, "nack", [retrying], delayMs=DAY_MS)
        for _ in range(12):
            machine.post(*[{"data": "x" * 1000}] * 100)
            work_off(machine)
        machine.post(*[{"data": "waiting"}] * 50)
        machine.post(
            *({"delayMs": DAY_MS, "principal": "ab"[number % 2]} for number in range(1500))
        )
        return running

    def assert_whole(self, machine, running):
        self.assert_counts(machine, waiting=50, inFlight=1, retrying=1, failed=1, done=1200)
        settle(machine, "ack", [running])
        self.assertEqual(machine.call("POST", "/jobs/retry", {"all": True})["count"], 2)
        self.assertEqual(
            [event["data"] for event in work_off(machine)],
            ["failed", "retrying", *["waiting"] * 50],
        )
        self.assertEqual(machine.call("DELETE", "/scheduled?all=1")["count"], 1500)

    @needs("preloading")
    @long(also_small=True)
    def test_a_machine_takes_over_only_after_its_join(self):
        a = self.machine("a")
        b = Machine(
            self,
            "b",
            f"cluster='{self.servers.address()}'\n",
            on_failing_disk(self.folder),
        )
        running = self.fill(a, "memory")
        a.shell("headway set jobs --storage=cluster")
        a.stop()
        leaders = "SELECT count(*) FROM headway.bus WHERE leader = ANY (headway.live_sessions())"
        wait_until(lambda: self.sql(leaders) == "0", "the end of the first leader")
        mode = pathlib.Path(self.folder, "mode")
        mode.write_text("slow")
        with ThreadPoolExecutor() as pool:
            joined = pool.submit(b.join)
            try:
                # Within this time, a machine notices that a bus lacks a leader.
                time.sleep(2)
                self.assertEqual(self.sql(leaders), "0")
            finally:
                mode.unlink()
        self.assert_whole(joined.result(), running)

    def test_all_jobs_move_in_and_none_moves_out(self):
        a, b = self.machine("a"), self.machine("b")
        for storage in "durable", "memory":
            running = self.fill(a, storage)
            a.shell("headway set jobs --storage=cluster")
            a.stop()
            self.assertIn(
                "cannot leave the cluster", b.join().shell("headway set jobs --storage=durable", 1)
            )
            self.assert_whole(b, running)
            a.start()
            a.shell("headway group delete jobs g; headway set jobs --storage=durable")
            wait_until(lambda: b.ask("GET")[0] == 404, "the end of the bus on the other machine")
            for machine in a, b:
                machine.stop()
            a.start()
            self.assertEqual(a.shell("headway group list jobs --json; headway close jobs"), "[]\n")
            # A machine that is connected would get errors for the missing schema.
            a.stop()
            self.sql("SET client_min_messages = warning; DROP SCHEMA headway CASCADE")
            for machine in a, b:
                machine.start()

    def test_a_move_gives_no_permission(self):
        a = self.machine("a")
        a.shell("headway create jobs --queue; headway create payments --storage=cluster")
        rights = "--allow='publish,work,manage jobs' --allow='publish payments'"
        token = {"Authorization": "Bearer " + a.shell(f"headway token create low {rights}").strip()}
        a.call("PUT", "/groups/g", {"reportTo": "payments"}, 201, **token)
        a.call("POST", "/events", {"topic": "t", "data": 1, "delayMs": DAY_MS}, **token)
        a.shell("headway token revoke low")
        self.assertIn('reports of group "g"', a.shell("headway set jobs --storage=cluster", 1))
        a.shell("headway group delete jobs g")
        self.assertIn("was revoked", a.shell("headway set jobs --storage=cluster", 1))
        a.shell(
            "headway scheduled jobs --cancel-all --owner=token:low; headway set jobs --storage=cluster"
        )
        self.assertEqual(a.ask("PUT", "/groups/g", {"reportTo": "payments"})[0], 201)

    def test_a_worker_stays_connected(self):
        a = self.machine("a")
        a.shell("headway create jobs --queue; seq 300 | headway pub jobs t --json-lines")
        worker = self.enterContext(
            subprocess.Popen(
                "headway work jobs g --parallel=4 --until-empty -- cat".split(),
                env=a.environment,
                stdout=subprocess.PIPE,
                text=True,
            )
        )
        first = worker.stdout.readline()
        a.shell("headway set jobs --storage=cluster")
        self.assertEqual(sorted(map(int, [first, *worker.stdout])), list(range(1, 301)))
        self.assertEqual((worker.wait(), count(a)), (0, {"done": 300}))

    def test_a_crash_after_any_step_loses_nothing(self):
        """A trigger holds up one write of the move, until headwayd or its connection is killed."""
        steps = [
            "bus",
            "commit",
            "held",
            "record",
            "bus WHEN (NEW.state = 'imported')",
            "bus WHEN (NEW.state = 'open')",
        ]
        self.machine("b").join().shell("headway close jobs")
        self.sql(
            "CREATE FUNCTION headway.stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1); RETURN NULL; END'"
        )
        a = self.machine("a")
        for number, step in enumerate(steps * (2 if IS_LONG else 1)):
            table, _, condition = step.partition(" ")
            running = self.fill(a)
            self.sql(
                f"CREATE TRIGGER stall AFTER INSERT OR UPDATE ON headway.{table} FOR EACH ROW {condition} "
                "EXECUTE FUNCTION headway.stall()"
            )
            with ThreadPoolExecutor() as pool:
                pool.submit(a.ask, "PATCH", "", {"storage": "cluster"})
                pid = wait_until(
                    lambda: self.sql(
                        "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
                    ),
                    step,
                )
                if number < len(steps):
                    a.daemon.stop(signal.SIGKILL)
                self.sql(
                    f"SELECT pg_terminate_backend({pid}) WHERE {number} >= {len(steps)}; DROP TRIGGER stall ON headway.{table}"
                )
            if number < len(steps):
                a.start()
            wait_until(
                lambda: a.ask("PATCH", "", {"storage": "cluster"})[0] == 200, "the second move"
            )
            self.assert_whole(a, running)
            a.shell("headway close jobs")
            wait_until(
                lambda: self.sql("SELECT count(*) FROM headway.bus WHERE state = 'open'") == "0",
                "the end of the bus",
            )


if __name__ == "__main__":
    main()
