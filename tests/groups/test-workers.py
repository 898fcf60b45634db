#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Consumer groups with real programs: crashes, large backlogs, a full bus, and the examples of
docs/jobs.md.

With HEADWAY_LONG in the environment, the tests have their full size.
"""
import collections
import gzip
import json
import os
import re
import signal
import subprocess
import sys
import time

from cli_case import HEADWAY, Case, main
from daemon_harness import NO_RATES, UnixConnection, ask, read_text, wait_until
from support import IS_LONG, long, needs

HERE = os.path.dirname(os.path.abspath(__file__))


# Appends "DATA PID TIME" to a file for each job, and works for the given time.
WORKER = """
import os, sys, time
import gi
gi.require_version('Headway', '1')
from gi.repository import Headway
log = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
for job in Headway.Worker(client=Headway.Client(), bus='jobs', group='g', lease_ms=int(sys.argv[3])):
    with job:
        os.write(log, f'{job.event.json} {os.getpid()} {time.monotonic()}\\n'.encode())
        time.sleep(float(sys.argv[2]))
"""


@needs("module:gi")
class GroupsCase(Case):
    asked_bus = "jobs"

    def start_daemon(self):
        self.settings = NO_RATES
        super().start_daemon()

    def ask(self, method, path, body=None):
        connection = UnixConnection(self.unix_url.removeprefix("unix:"))
        try:
            return ask(connection, method, f"/bus/{self.asked_bus}{path}", body)
        finally:
            connection.close()

    def counts(self):
        status, group = self.ask("GET", "/groups/g")
        self.assertEqual(status, 200, group)
        return group

    def publish(self, principal, numbers, topic="job", padding=0):
        lines = "".join(
            json.dumps(
                {
                    "topic": topic,
                    "principal": principal,
                    "data": n if not padding else "x" * padding,
                }
            )
            + "\n"
            for n in numbers
        )
        self.run_headway("pub", "jobs", "--ndjson", stdin=lines)

    def spawn(self, *command, **options):
        process = subprocess.Popen(
            command,
            **{"env": self.env, "stdin": subprocess.DEVNULL, "start_new_session": True, **options},
        )

        def stop():
            try:
                os.killpg(process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
            process.wait()

        self.addCleanup(stop)
        return process

    def start_worker(self, seconds, lease_ms=60_000):
        return self.spawn(
            sys.executable, "-c", WORKER, f"{self.folder}/done", str(seconds), str(lease_ms)
        )

    def runs(self):
        """(number, pid, time) of each job that a worker has begun."""
        path = f"{self.folder}/done"
        lines = read_text(path).splitlines() if os.path.exists(path) else []
        return [
            (int(number), int(pid), float(moment)) for number, pid, moment in map(str.split, lines)
        ]

    def drain(self):
        """Returns the events of all jobs, and the losses that were reported."""
        events, lost, receipts = [], 0, []
        while True:
            _, taken = self.ask(
                "POST", "/groups/g/take", {"max": 1024, "waitMs": 0, "ack": receipts}
            )
            lost += taken["lost"]
            receipts = [job["receipt"] for job in taken["jobs"]]
            events += [job["event"] for job in taken["jobs"]]
            if not receipts:
                return events, lost


@long(also_small=True)
class CrashTest(GroupsCase):
    def kill_until_done(self, n_jobs, seconds, worker_interval, kills_per_crash, max_crashes):
        """Returns the pids of the killed workers, and the times at which headwayd was killed."""
        # A job whose ack a crash has undone comes back when its lease runs out.
        lease_ms = 3000
        workers = collections.deque(self.start_worker(seconds, lease_ms) for _ in range(4))
        killed, crashes = [], []
        deadline = time.monotonic() + 600
        while (counts := self.counts())["done"] < n_jobs:
            self.assertLess(time.monotonic(), deadline, counts)
            self.assertEqual(counts["failed"], 0)
            time.sleep(worker_interval)
            self.assertIsNone(workers[0].poll())
            workers[0].kill()
            killed.append(workers.popleft().pid)
            workers.append(self.start_worker(seconds, lease_ms))
            # Each start of headwayd renews the leases, so the crashes have to end at some point.
            if (
                len(killed) % kills_per_crash == 0
                and counts["waiting"] > 0
                and len(crashes) < max_crashes
            ):
                crashes.append(time.monotonic())
                self.restart_daemon(signal.SIGKILL)
        self.assertTrue(crashes)
        return killed, crashes

    def assert_repeats_have_a_cause(self, killed, crashes):
        runs = self.runs()
        last_run = {number: index for index, (number, _, _) in enumerate(runs)}
        last_of_worker = {pid: moment for _, pid, moment in runs}
        for index, (number, pid, moment) in enumerate(runs):
            if index != last_run[number]:
                with_worker = pid in killed and last_of_worker[pid] - moment < 0.5
                self.assertTrue(
                    with_worker or any(abs(crash - moment) < 1 for crash in crashes),
                    (number, moment, crashes),
                )

    def test_every_job_is_done_although_workers_and_headwayd_are_killed(self):
        n_jobs = 100_000 if IS_LONG else 4000
        self.run_headway("create", "jobs", "--queue")
        self.ask("PUT", "/groups/g", {"retryMs": 0, "attempts": 100})
        self.publish("p", range(n_jobs))
        killed, crashes = self.kill_until_done(
            n_jobs, 0.001, *((1, 10, 100) if IS_LONG else (0.4, 2, 3))
        )
        self.assertEqual({number for number, _, _ in self.runs()}, set(range(n_jobs)))
        self.assert_repeats_have_a_cause(killed, crashes)
        counts = self.counts()
        self.assertEqual(
            (counts["done"], counts["lost"], counts["lostUnknown"]), (n_jobs, 0, False)
        )

    def test_ordered_queues_keep_their_order_through_crashes(self):
        n_each = 1000 if IS_LONG else 100
        self.run_headway("create", "jobs", "--queue")
        self.ask("PUT", "/groups/g", {"ordered": True, "retryMs": 0, "attempts": 100})
        for queue in range(6):
            self.publish(f"p{queue}", range(queue * n_each, (queue + 1) * n_each))
        self.kill_until_done(6 * n_each, 0.005, 0.4, 2, 10 if IS_LONG else 2)
        for queue in range(6):
            numbers = [number for number, _, _ in self.runs() if number // n_each == queue]
            self.assertEqual(numbers, sorted(numbers))
            self.assertEqual(len(set(numbers)), n_each)

    def test_a_clean_restart_repeats_no_job(self):
        self.run_headway("create", "jobs", "--queue")
        self.publish("p", range(6))
        for _ in range(3):
            self.start_worker(3 if IS_LONG else 0.7)
        wait_until(lambda: len(self.runs()) >= 3, "three jobs in flight")
        self.restart_daemon()
        wait_until(lambda: self.counts()["done"] == 6, "all jobs")
        self.assertEqual(sorted(number for number, _, _ in self.runs()), list(range(6)))


@long(also_small=True)
class FairnessTest(GroupsCase):
    def test_an_urgent_job_passes_a_stored_backlog(self):
        n_jobs = 1_000_000 if IS_LONG else 70_000
        self.run_headway("create", "jobs", "--queue", "--keep-bytes=512M")
        self.ask("PUT", "/groups/g", {})
        self.publish("flood", range(n_jobs))
        for restarts in False, True:
            self.publish("urgent", [0])
            if restarts:
                self.restart_daemon()
            _, taken = self.ask("POST", "/groups/g/take", {"max": 2})
            self.assertIn("urgent", [job["event"]["principal"] for job in taken["jobs"]])
            self.ask(
                "POST", "/groups/g/ack", {"receipts": [job["receipt"] for job in taken["jobs"]]}
            )
        self.assertEqual(self.counts()["waiting"], n_jobs - 2)


class FullBusTest(GroupsCase):
    def test_a_flood_drops_only_its_own_jobs(self):
        for options in ["--storage=durable", "--keep-bytes=1M"], ["--ring-max-bytes=1M"]:
            with self.subTest(options):
                self.run_headway("create", "jobs", *options)
                self.ask("PUT", "/groups/g", {})
                self.publish("quiet", [1])
                self.publish("flood", range(10_000), padding=1000)
                self.restart_daemon()
                events, lost = self.drain()
                self.assertIn("quiet", [event["principal"] for event in events[:2]])
                self.assertGreater(lost, 8000)
                self.assertEqual(len(events) + lost, 10_001)
                self.assertEqual(
                    (self.counts()["lost"], self.counts()["lostUnknown"]), (lost, False)
                )
                self.run_headway("close", "jobs")

    def test_a_queue_holds_back_the_flood_and_loses_nothing(self):
        self.run_headway("create", "jobs", "--queue", "--keep-bytes=1M")
        self.ask("PUT", "/groups/g", {})
        with open(f"{self.folder}/flood", "w+", encoding="utf-8") as file:
            file.write(("x" * 1000 + "\n") * 5000)
            file.seek(0)
            flood = self.spawn(
                HEADWAY,
                "pub",
                "jobs",
                "job",
                "--lines",
                "--principal=flood",
                stdin=file,
                stdout=subprocess.DEVNULL,
            )
        event = {"topic": "job", "principal": "flood", "data": "x" * 1000}
        wait_until(lambda: self.counts()["waiting"] > 440, "half of the bus")
        refusal = self.ask("POST", "/events", [event] * 200)
        self.assertEqual((refusal[0], refusal[1]["code"]), (429, "bus_full"))
        self.publish("quiet", [1])
        self.assertIsNone(flood.poll())
        events = []
        while len(events) < 5001:
            self.assertIn(flood.poll(), (None, 0))
            events += self.drain()[0]
        self.assertEqual(flood.wait(), 0)
        self.assertEqual(
            [event["id"] for event in sorted(events, key=lambda event: event["id"])],
            list(range(1, 5002)),
        )

    def test_groups_move_with_their_bus(self):
        self.publish("p", range(10))
        _, taken = self.ask("POST", "/groups/g/take", {"max": 4})
        self.ask(
            "POST", "/groups/g/ack", {"receipts": [job["receipt"] for job in taken["jobs"][:3]]}
        )
        self.run_headway("set", "jobs", "--storage=durable", "--when-full=refuse")
        self.restart_daemon(signal.SIGKILL)
        self.assertIn(
            "when-full", self.run_headway("set", "jobs", "--storage=memory", status=None)[1]
        )
        self.run_headway("set", "jobs", "--storage=memory", "--when-full=drop")
        self.restart_daemon()
        counts = self.counts()
        self.assertEqual(
            [counts[name] for name in ("done", "inFlight", "waiting", "lost", "lostUnknown")],
            [3, 1, 6, 0, False],
        )


class ExamplesTest(GroupsCase):
    def block(self, language, start):
        text = read_text(os.path.join(HERE, "..", "..", "docs", "jobs.md"))
        return re.search(
            rf"^```{language}\n({re.escape(start)}.*?)^```$", text, re.MULTILINE | re.DOTALL
        )[1]

    def shell(self, text, **options):
        env = {**self.env, "PATH": os.path.dirname(HEADWAY) + os.pathsep + self.env["PATH"]}
        return self.spawn("sh", "-ec", text, env=env, cwd=self.folder, **options)

    def test_the_first_lines_and_dead_letters(self):
        with open(f"{self.folder}/resize.sh", "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\ncat >> seen\ntest -e tried || { touch tried; exit 65; }\n")
        os.chmod(file.name, 0o755)
        self.asked_bus = "uploads"
        create, work, publish = self.block("sh", "headway create uploads").splitlines()
        self.assertEqual(self.shell(create).wait(), 0)
        self.shell(work)
        self.assertEqual(self.shell(publish, stdout=subprocess.DEVNULL).wait(), 0)
        wait_until(
            lambda: self.ask("GET", "/groups/thumbnails")[1].get("failed") == 1, "the dead letter"
        )
        self.assertEqual(
            self.shell(self.block("sh", "headway group failed"), stdout=subprocess.DEVNULL).wait(),
            0,
        )
        wait_until(lambda: self.ask("GET", "/groups/thumbnails")[1]["done"] == 1, "the second run")
        self.assertEqual(read_text(f"{self.folder}/seen"), "cat.jpg\ncat.jpg\n")

    @needs("inotifywait")
    def test_new_files(self):
        for name in "incoming", "done":
            os.mkdir(f"{self.folder}/{name}")
        with open(f"{self.folder}/errors", "w", encoding="utf-8") as errors:
            self.shell(self.block("sh", "headway create files"), stderr=errors)
        wait_until(lambda: "Watches established" in read_text(errors.name), "inotifywait")
        with open(f"{self.folder}/incoming/a $(b) c", "w", encoding="utf-8") as file:
            file.write("text")
        wait_until(
            lambda: [
                group["done"]
                for group in json.loads(self.run_headway("group", "list", "files", "--json")[0])
            ]
            == [1],
            "job",
        )
        with gzip.open(f"{self.folder}/done/a $(b) c.gz", "rt") as file:
            self.assertEqual(file.read(), "text")

    def test_pausing_and_limiting(self):
        block = self.block("sh", "headway group create photos thumbnails\n")
        self.assertEqual(self.shell(block).wait(), 0)
        (group,) = json.loads(self.run_headway("group", "list", "photos", "--json")[0])
        self.assertEqual((group["maxRunning"], group["rate"], group["paused"]), (2, "5/s", False))

    def test_the_groups_of_an_application(self):
        self.assertEqual(
            self.shell(self.block("sh", "headway create shop"), stdout=subprocess.DEVNULL).wait(), 0
        )
        self.assertEqual(
            self.run_headway("work", "shop", "mail", "--until-empty", "--", "cat")[0],
            "newsletter\n",
        )

    def test_priorities(self):
        with open(f"{self.folder}/everybody.txt", "w", encoding="utf-8") as file:
            file.write("bob\ncarol\n")
        self.assertEqual(
            self.shell(self.block("sh", "headway create mail"), stdout=subprocess.DEVNULL).wait(), 0
        )
        self.assertEqual(
            self.run_headway("work", "mail", "send", "--until-empty", "--", "cat")[0],
            "alice\nbob\ncarol\n",
        )

    def test_postponing(self):
        with open(f"{self.folder}/fetch.sh", "w", encoding="utf-8") as file:
            file.write("#!/bin/sh\necho too many requests >&2; exit 75\n")
        os.chmod(file.name, 0o755)
        self.run_headway("create", "pages", "--queue")
        self.run_headway("pub", "pages", "t", "1", "--priority=2")
        self.shell(self.block("sh", "headway work pages"), stderr=subprocess.DEVNULL)
        wait_until(lambda: "postponed" in self.run_headway("jobs", "pages")[0], "the postponed job")
        self.assertRegex(
            self.run_headway("jobs", "pages")[0],
            r"priority 2, too many requests \(again in (1m|\d\ds)",
        )
        self.assertIn("1 postponed", self.run_headway("group", "list", "pages")[0])
        self.assertIn(
            "has postponed jobs", self.run_headway("wait", "pages", "--timeout=1s", status=4)[1]
        )
        self.assertIn(
            "--state=retrying", self.run_headway("jobs", "pages", "--state=postponed", status=2)[1]
        )
        self.run_headway("group", "set", "pages", "fetch", "--retry-delay=1h")
        self.run_headway("retry", "pages", "1")
        wait_until(
            lambda: json.loads(self.run_headway("jobs", "pages", "1", "--json")[0]).get(
                "retryAt", 0
            )
            > (time.time() + 3000) * 1000,
            "the new delay",
        )

    @needs("curl", "jq", "ps")
    def test_the_worker_over_http(self):
        self.run_headway("create", "jobs", "--queue")
        self.ask("PUT", "/groups/mail", {"attempts": 1})
        token = self.run_headway("token", "create", "mailer", "work", "jobs")[0].strip()
        with open(f"{self.folder}/send-mail.sh", "w", encoding="utf-8") as file:
            file.write(
                "#!/bin/sh\nread -r data; echo $data >> seen\n"
                "case $data in 2) exit 1 ;; 3 | 5) sleep 600 & echo $! > pid$data; wait ;; esac\n"
            )
        os.chmod(file.name, 0o755)
        self.env.update(HEADWAY_ADDRESS=self.tcp_url, HEADWAY_TOKEN=token)
        worker = self.shell(
            read_text(os.path.join(HERE, "..", "..", "docs", "examples", "http-worker.sh"))
        )
        self.env.update(HEADWAY_ADDRESS="")
        for data in "123":
            self.run_headway("pub", "jobs", "mail", data)
        wait_until(lambda: os.path.exists(f"{self.folder}/pid3"), "the third job")
        self.assertEqual(read_text(f"{self.folder}/seen"), "1\n2\n3\n")
        self.flags = ["--http-address", self.tcp_url.removeprefix("http://")]
        self.restart_daemon()
        self.run_headway("cancel", "jobs", "3")
        self.run_headway("pub", "jobs", "mail", "4", "--wait")
        group = self.ask("GET", "/groups/mail")[1]
        self.assertEqual([group[name] for name in ("done", "failed", "cancelled")], [2, 1, 1])
        self.run_headway("pub", "jobs", "mail", "5")
        wait_until(
            lambda: os.path.exists(f"{self.folder}/pid5") and read_text(f"{self.folder}/pid5"),
            "the last job",
        )
        worker.kill()
        worker.wait()
        for number in 3, 5:
            ps = ["ps", "-o", "state=", read_text(f"{self.folder}/pid{number}").strip()]
            wait_until(
                lambda ps=ps: subprocess.run(ps, capture_output=True).stdout in (b"", b"Z\n"),
                "the end of the job",
            )


if __name__ == "__main__":
    main()
