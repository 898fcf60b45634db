# SPDX-License-Identifier: LGPL-2.1-or-later
"""The chat of docs/streaming.md as a busy site, which runs with its own files for Node.js.

Users come and go while all workers are busy. One worker is killed and replaced, and headwayd
restarts. The suite `long` has the full size and the default settings. Elsewhere, the load and the
limits that all users share are divided by the same number.
"""
import asyncio
import collections
import json
import os
import random
import re
import time

import harness
from chat_case import CHAT, commands
from chat_visitors import Site, VisitorCase, for_each
from support import IS_LONG, long, require

DIVISOR = 1 if IS_LONG else 25
USERS, AT_ONCE, PAGES = 8000 // DIVISOR, 1000 // DIVISOR, 100 // DIVISOR
WORKERS = 10
CONCURRENCY = AT_ONCE // WORKERS
# A few more users ask than the workers can serve, so that a question waits for each free slot.
ASKING = AT_ONCE + AT_ONCE // 20
# the least duration, the words of an average answer, and the pause of the model before each word
SECONDS, WORDS, PAUSE_MS = (600, 80, 250) if IS_LONG else (0, 24, 60)
STATE_BYTES_MAX = 2000  # for each answer
ANSWER_PATIENCE = 4 * harness.PATIENCE + 4 * WORDS * PAUSE_MS / 1000
SHARED_LIMITS = {
    "memory-max-bytes": 512 << 20,
    "store-max-bytes": 4 << 30,
    "max-buses": 16384,
    "http-max-connections": 16384,
}
SMALLER_QUEUES = {
    "1000000000": 10**9 // DIVISOR,
    "outcomes --queue": f"outcomes --queue --keep-bytes={(128 << 20) // DIVISOR}",
}
# While the file `hold` exists, the model goes on counting, and prints the id of its job.
WORKER_CHANGES = {
    "setTimeout(20,": f"setTimeout({PAUSE_MS},",
    "concurrency: 500": f"concurrency: {CONCURRENCY}",
    "signal, mayRun)": "signal, mayRun, id)",
    "signal, asker.ask)": "signal, asker.ask, id)",
    "number <= count": "isHeld(id) || number <= count",
    "async function answer": "import { existsSync } from 'node:fs';\n"
    "const isHeld = (id) => existsSync('hold') && (console.log(id), true);\n"
    "async function answer",
}


@long(also_small=True)
class BusySiteTest(VisitorCase):
    language = "node"
    settings = {} if IS_LONG else {name: size // DIVISOR for name, size in SHARED_LIMITS.items()}

    def setUp(self):
        super().setUp()
        for text in WORKER_CHANGES:
            self.assertIn(text, (CHAT / "worker.mjs").read_text(encoding="utf-8"))
        self.shell(commands("group create", None if IS_LONG else SMALLER_QUEUES))
        self.start_site(self.headwayd.port, WORKER_CHANGES)
        self.site = Site(self.port)
        self.workers = [self.worker, *(self.start_worker() for _ in range(WORKERS - 1))]
        self.asked = 0
        self.is_open = True
        self.latest = {}  # the latest answer of each user
        self.outcomes = collections.defaultdict(asyncio.Future)  # by the id of the job
        self.killed = set()  # the ids of the jobs of the killed worker

    def start_worker(self):
        return self.start(*self.command("worker"))

    def describe_group(self, bus):
        (group,) = json.loads(self.shell(f"headway group list {bus} --json"))
        return group

    def state_bytes(self):
        metrics = self.shell("headway metrics")
        return int(re.search(r'(?m)^headway_memory_bytes{kind="state"} (\d+)$', metrics)[1])

    async def watch_outcomes(self):
        """Tells the users without a page when their answers have ended."""
        types = "--type=job_done,job_failed"
        command = "headway", "sub", "outcomes", "--after=0", "--json", types
        watcher = await asyncio.create_subprocess_exec(
            *command, env=self.environment, stdout=asyncio.subprocess.PIPE
        )
        try:
            async for line in watcher.stdout:
                report = json.loads(line)
                self.assertNotEqual(report["type"], "gap", report)
                if report["type"].startswith("job_"):
                    outcome = self.outcomes[report["data"]["id"]]
                    self.assertFalse(outcome.done(), f"a second outcome: {outcome}, {report}")
                    outcome.set_result(report)
            self.fail("the subscription to the outcomes has ended")
        finally:
            if watcher.returncode is None:
                watcher.kill()
            await watcher.wait()

    async def check_page(self, user, answer):
        reading = self.site.read(user, answer, reconnects=True)
        words = await asyncio.wait_for(reading, ANSWER_PATIENCE)
        if answer["id"] in self.killed:
            self.assertEqual(words, "failed", answer)
        else:
            count = max(len(words), int(answer["question"]))
            self.assertEqual(words, [str(number + 1) for number in range(count)], answer)

    async def send_users(self, seat):
        """Lets one user after another ask a question, and wait for the end of its answer."""
        choices = random.Random(seat)
        while self.is_open:
            user = f"user{self.asked % USERS}"
            self.asked += 1
            question = str(choices.randint(WORDS // 2, WORDS * 3 // 2))
            answer = await self.site.call(user, "ask", question)
            self.assertTrue(answer, f"a question was refused: {''.join(self.app.errors[-30:])}")
            self.latest[user] = answer
            if seat < PAGES:
                await self.check_page(user, answer)
            report = await asyncio.wait_for(self.outcomes[answer["id"]], ANSWER_PATIENCE)
            expected = "job_failed" if answer["id"] in self.killed else "job_done"
            if report["type"] != expected:
                self.fail(f"{report}: {[worker.errors[:3] for worker in self.workers]}")

    async def fill_workers(self):
        """Keeps the answers going until every worker is full. Returns the job ids of each."""

        def running():
            return [set(map(int, worker.lines[start:])) for worker, start in starts]

        def are_full():
            return all(len(ids) == CONCURRENCY for ids in running())

        starts = [(worker, len(worker.lines)) for worker in self.workers]
        self.write("hold", "")
        await asyncio.to_thread(harness.wait_for, are_full, f"{AT_ONCE} answers", ANSWER_PATIENCE)
        return running()

    def release_answers(self):
        os.unlink(f"{self.folder}/hold")

    async def run_until(self, part):
        """Waits for that part of the duration, and until that part of the users have asked."""
        while self.asked < part * USERS or time.monotonic() - self.began < part * SECONDS:
            await asyncio.sleep(0.05)

    async def disrupt(self):
        await self.run_until(1 / 4)
        self.killed = (await self.fill_workers())[0]
        self.workers[0].kill()
        await asyncio.to_thread(self.workers[0].wait_exit)
        self.release_answers()
        self.workers[0] = self.start_worker()
        await asyncio.wait([self.outcomes[job] for job in self.killed])

        await self.run_until(2 / 3)
        # A relay that is slower than the workers would keep the pages waiting longer and longer.
        relay = await asyncio.to_thread(self.describe_group, "outcomes")
        self.assertLessEqual(relay["waiting"], ASKING, relay)
        await self.fill_workers()
        # Answers end and users ask while headwayd is away.
        self.release_answers()
        await asyncio.to_thread(self.headwayd.end)
        await asyncio.sleep(0.5)
        await asyncio.to_thread(self.headwayd.start)

        await self.run_until(1)
        await self.fill_workers()
        self.release_answers()
        self.is_open = False

    async def reload(self, user):
        answers = await self.site.call(user, "list")
        self.assertIn(self.latest[user], [answer | {"isRunning": True} for answer in answers])
        await self.check_page(user, self.latest[user])

    async def run_site(self):
        self.began = time.monotonic()
        users = asyncio.gather(self.disrupt(), *map(self.send_users, range(ASKING)))
        watching = asyncio.create_task(self.watch_outcomes())
        # The first failure ends the run, and asyncio.run() then cancels the other tasks.
        await next(asyncio.as_completed([users, watching]))
        await for_each(self.latest, 10, self.reload)

    def test_only_the_answers_of_the_killed_worker_fail(self):
        before = self.state_bytes()
        asyncio.run(self.run_site())
        self.assertEqual(len(self.latest), USERS)
        group = self.describe_group("questions")
        self.assertEqual((group["failed"], group["discarded"]), (0, CONCURRENCY))
        growth = (self.state_bytes() - before) // self.asked
        print(f"# {self.asked} answers, and {growth} bytes of state for each")
        self.assertLess(growth, STATE_BYTES_MAX)


if __name__ == "__main__":
    require("nginx", "npm packages")
    harness.main()
