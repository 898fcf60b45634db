# SPDX-License-Identifier: LGPL-2.1-or-later
"""One user floods the chat of docs/streaming.md, which runs with its own files and default settings.

Each flood lasts until the other users have their answers, so these arrive while it goes on.
"""
import asyncio
import collections
import contextlib
import json
import os
import signal

import harness
import servers
from chat_case import commands
from chat_visitors import Site, VisitorCase, for_each, read_status
from site_case import example
from support import IS_LONG, long, needs, require

# all users, those that ask during each flood, and the flooder's streams and questions
USERS, ACTIVE, STREAMS, QUESTIONS = (500, 50, 7500, 3000) if IS_LONG else (20, 5, 200, 200)
WORDS = 50 if IS_LONG else 10
ENDLESS = 10**9
ABANDONED = 2000 if IS_LONG else 200
# nginx applies no limit to a key that is longer than 255 bytes.
LONG_LOGIN = "x" * 300
FLOODER = "flöder@example.com"
# The application takes each of these cookies for that of the flooder.
COOKIES = [
    f"chat_user={FLOODER}",
    f"chat_user={FLOODER} 1",
    f"chat_user={FLOODER}\t1",
    f"chat_user={FLOODER};1",
    f"chat_user=; chat_user={FLOODER}",
    f"my-chat_user={FLOODER}",
    f"CHAT_USER=other; chat_user={FLOODER}",
]
LOGINS = [
    "alice@example.com",
    "alice@example.org",
    "jörg",
    "jürgen",
    "voilà1",  # The last byte of "à" is a space in Latin-1.
    "voilà2",
    "headway",
    "bob",
    "bob.1",
    "Bob",
    "*",
    f"{LONG_LOGIN}1",
    f"{LONG_LOGIN}2",
]
ALL_FLOODS = [
    "small events",
    "large events",
    "questions",
    "streams",
    "long polls",
    "abandoned requests",
]
KEEP_BYTES = 32 << 20


class Flood:
    def read(self, when, user, answer):
        return self.site.read(user, answer)

    def command(self, name):
        """The back end gets the usual limit of open files, not that of this test."""
        return "prlimit", "--nofile=1024:", *super().command(name)

    async def judge(self, when, user, answer):
        try:
            found = await asyncio.wait_for(self.read(when, user, answer), 2 * harness.PATIENCE)
        except asyncio.TimeoutError:
            found = "late"
        if found != [str(number + 1) for number in range(int(answer["question"]))]:
            self.faults[when, found if isinstance(found, str) else "incomplete"] += 1

    async def converse(self, when, users, count):
        async def ask(user):
            if answer := await self.site.call(user, "ask", str(count)):
                await self.judge(when, user, answer)
            else:
                self.faults[when, "refused"] += 1

        await for_each(users, ACTIVE, ask)

    async def reload(self, user):
        answers = await self.site.call(user, "list")
        self.assertTrue(answers)
        for answer in answers:
            await self.judge("after a reload", user, answer)

    @contextlib.asynccontextmanager
    async def asking(self, question, count):
        """Afterwards, it stops the answers, which must not have ended by themselves."""

        async def ask(_):
            accepted.append(await self.site.call(FLOODER, "ask", question))

        accepted = []
        await for_each(range(count), min(count, 500), ask)
        accepted = [answer for answer in accepted if answer]
        self.assertEqual(len(accepted), min(count, 10))
        yield accepted[0]
        for answer in accepted:
            self.assertEqual(await self.site.call(FLOODER, "stop", str(answer["id"])), 1)
        await asyncio.to_thread(self.shell, "headway wait questions || true")

    @contextlib.asynccontextmanager
    async def publishing(self, unit, member, least):
        """Waits until `member` of the description of the flooder's bus has reached `least`."""

        def is_reached():
            return json.loads(self.shell(f"headway info {answer['bus']} --json"))[member] >= least

        async with self.asking(f"{ENDLESS} {unit}", 3) as answer:
            await asyncio.to_thread(harness.wait_for, is_reached, f"a flood of {unit}", 120)
            yield

    @contextlib.asynccontextmanager
    async def holding_streams(self):
        async def hold(_):
            # Without the cookie, the limit of nginx does not apply.
            reader, writer, _ = await self.site.open(None, answer, ticket)
            streams.callback(writer.close)

        answer = await self.site.call(FLOODER, "ask", "1")
        ticket = await self.site.call(FLOODER, "ticket")
        with contextlib.ExitStack() as streams:
            await for_each(range(STREAMS), 100, hold)
            yield

    async def assert_refused(self, readers, status):
        answers = asyncio.gather(*map(read_status, readers))
        self.assertEqual(set(await asyncio.wait_for(answers, harness.PATIENCE)), {status})

    @contextlib.asynccontextmanager
    async def polling(self):
        """headwayd does not count long polls as subscribers, so nginx must refuse them."""

        async def poll(_):
            reader, writer = await self.site.begin(line, None)
            polls.callback(writer.close)
            readers.append(reader)

        answer = await self.site.call(FLOODER, "ask", "1")
        ticket = await self.site.call(FLOODER, "ticket")
        line = f"GET /bus/{answer['bus']}/log?ticket={ticket}&wait=60&types=none"
        readers = []
        with contextlib.ExitStack() as polls:
            await for_each(range(STREAMS), 100, poll)
            yield
            await self.assert_refused(readers, 403)

    @contextlib.asynccontextmanager
    async def abandoning_requests(self):
        """The application is stopped while they arrive, so that it finishes none of them."""

        def begin(cookie):
            return self.site.begin("POST /api/ticket", cookie)

        with contextlib.ExitStack() as stack:
            os.killpg(self.app.process.pid, signal.SIGSTOP)
            stack.callback(os.killpg, self.app.process.pid, signal.SIGCONT)
            for _ in range(ABANDONED):
                _, writer = await begin(COOKIES[0])
                writer.close()
            # They still count toward the limit of their user, however the cookie is written.
            for cookie in COOKIES:
                reader, writer = await begin(cookie)
                stack.callback(writer.close)
                await self.assert_refused([reader], 503)
        yield
        while await self.site.call(FLOODER, "list") is None:
            await asyncio.sleep(0.05)

    async def run_floods(self, names):
        users = [f"user{number}" for number in range(USERS)]
        floods = {
            "small events": lambda: self.publishing("lines", "lastEventId", 20_000),
            # This goes on until the bus has dropped all events of the first flood.
            "large events": lambda: self.publishing("files", "firstEventId", self.last_id + 1),
            "questions": lambda: self.asking(str(ENDLESS), QUESTIONS),
            "streams": self.holding_streams,
            "long polls": self.polling,
            "abandoned requests": self.abandoning_requests,
        }
        await self.converse("before the floods", users, 3)
        self.assertFalse(self.faults)
        self.assertIsNone(await self.site.call(FLOODER, "ask", "1" + " " * 100_000))
        for turn, name in enumerate(names):
            if own := await self.site.call(FLOODER, "list"):
                info = json.loads(self.shell(f"headway info {own[0]['bus']} --json"))
                self.last_id = info["lastEventId"]
            async with floods[name]():
                await self.converse(name, users[turn * ACTIVE % USERS :][:ACTIVE], WORDS)
        await for_each(users, 10, self.reload)
        for _ in range(3):
            await self.site.call(FLOODER, "ask", "1" + " " * 99_999)
        listed = await self.site.call(FLOODER, "list")
        self.assertLess(len(json.dumps(listed)), 110_000)
        questions = [answer["question"] for answer in listed[-2:]]
        self.assertEqual(questions, ["1" + " " * 999, "1" + " " * 99_999])

    def flood(self, names, changes=None):
        self.start_chat(changes)
        return self.visit(self.run_floods(names))

    def visit(self, visits):
        self.site, self.faults = Site(self.port), collections.Counter()
        asyncio.run(visits)
        return dict(self.faults)


class OnOneMachine(Flood):
    @long(also_small=True)
    def test_all_others_get_their_answers_live_and_after_a_reload(self):
        self.assertEqual(self.flood(ALL_FLOODS), {})

    @long
    def test_one_bus_for_all_loses_their_answers(self):
        one_bus = {"answers.${user}": "answers.all", "answers.{user}": "answers.all"}
        one_bus |= {", maxSubscribers: 64": "", '"maxSubscribers": 64,': ""}
        faults = self.flood(["small events", "large events"], one_bus)
        self.assertGreaterEqual(faults.get(("after a reload", "lost"), 0), USERS, faults)


class OnCluster(Flood):
    """The machine that leads the queues is killed while answers are being read."""

    time_of_kill = "large events"

    def kill_leader(self, user):
        # A job that is on its way to the worker would lose its only attempt.
        self.unstarted.discard(user)
        if not self.unstarted and self.machines[0].process.returncode is None:
            self.machines[0].end(signal.SIGKILL)

    def read(self, when, user, answer):
        on_words = (lambda: self.kill_leader(user)) if when == self.time_of_kill else None
        return self.site.read(user, answer, reconnects=True, on_words=on_words)

    def converse(self, when, users, count):
        self.unstarted = set(users)
        # These answers take two seconds, so that they go on after their first words have arrived.
        return super().converse(when, users, 100 if when == self.time_of_kill else count)

    def visit(self, visits):
        self.assertEqual(json.loads(self.shell("headway info questions --json"))["leader"], "a")
        faults = super().visit(visits)
        self.assertEqual(json.loads(self.shell("headway info questions --json"))["leader"], "b")
        return faults


class FloodOnCluster(OnCluster):
    def query(self, part):
        return self.database.first.sql(example("sql", part, page="reference/cluster.md"))

    def bus_of(self, login):
        return asyncio.run(self.site.call(login, "list"))[0]["bus"]

    def list_largest_buses(self):
        rows = (line.split("|") for line in self.query("FROM headway.bus").splitlines())
        return {name: int(size) for name, size in rows}

    @needs(f"{servers.PROGRAMS}/initdb")
    def test_all_others_get_their_answers_although_a_machine_is_killed(self):
        self.start_cluster()
        self.assertEqual(self.visit(self.run_floods(ALL_FLOODS)), {})
        info = json.loads(self.shell(f"headway info {self.bus_of('user0')} --json"))
        self.assertEqual((info["storage"], info["expireSeconds"]), ("cluster", 30 * 86_400))

        # The queries of the manual show the flood, and the effect of closing its bus.
        self.assertRegex(self.query("pg_class"), r"^\d+ [kMG]B$")
        name, size = next(iter(self.list_largest_buses().items()))
        self.assertEqual(name, self.bus_of(FLOODER))
        self.assertAlmostEqual(size, KEEP_BYTES, delta=KEEP_BYTES / 2)
        self.shell(f"headway wait questions || true; headway wait outcomes; headway close {name}")
        self.assertNotIn(name, self.list_largest_buses())


class Logins:
    """Neither the login of a user nor a report that cannot be passed on affects the others."""

    async def check_login(self, login):
        answer = await self.site.call(login, "ask", "2")
        self.assertTrue(answer, login)
        self.assertRegex(answer["topic"], r"^[0-9a-f]{32}\.\d+$")
        self.assertEqual(await self.site.read(login, answer), ["1", "2"], login)
        self.assertEqual(await self.site.call(login, "list"), [answer | {"isRunning": False}])
        self.buses.add(answer["bus"])

    async def check_logins(self):
        await asyncio.wait_for(for_each(LOGINS, 5, self.check_login), 2 * harness.PATIENCE)
        self.assertEqual(len(self.buses), len(LOGINS))

        # A stopped application answers nothing, so the only answer is the refusal of nginx.
        with contextlib.ExitStack() as stack:
            os.killpg(self.app.process.pid, signal.SIGSTOP)
            stack.callback(os.killpg, self.app.process.pid, signal.SIGCONT)
            statuses = []
            for _ in range(41):
                reader, writer = await self.site.begin("POST /api/list", f"chat_user={LONG_LOGIN}")
                stack.callback(writer.close)
                statuses.append(read_status(reader))
            self.assertEqual(
                await next(asyncio.as_completed(statuses, timeout=harness.PATIENCE)), 503
            )

    def test_any_login_has_its_own_answers_and_a_limit(self):
        self.start_chat()
        self.buses = set()
        self.visit(self.check_logins())

    def wait_group(self, bus, **counts):
        def has_counts():
            (group,) = json.loads(self.shell(f"headway group list {bus} --json"))
            return counts.items() <= group.items()

        harness.wait_for(has_counts, f"{counts} in {bus}")

    def test_the_relay_drops_a_report_that_is_refused_for_good(self):
        self.start_chat()
        # These jobs fail. The first report gets a reserved topic, and the second an invalid bus.
        self.shell("headway pub questions headway {}; headway pub questions a@b {}")
        self.wait_group("questions", failed=0, discarded=2)
        self.wait_group("outcomes", waiting=0, inFlight=0, retrying=0, failed=0)
        for line in "dropped the report of job 1", "dropped the report of job 2":
            harness.wait_for(lambda line=line: line in str(self.app.errors), line)

    def test_the_relay_retries_any_other_report(self):
        self.shell(commands("group create", {"publish,subscribe,manage": "subscribe,manage"}))
        self.start_site(self.headwayd.port)
        self.shell("headway group set outcomes relay --retry-delay=1h")
        self.shell("headway pub questions ann {}")
        self.wait_group("outcomes", retrying=1)
        self.app.kill()
        self.app.wait_exit()
        self.shell(
            "headway token create mended --allow='work outcomes' "
            "--allow='manage questions' --allow='publish,subscribe,manage answers*' > web.token"
        )
        self.start(*self.command("app"))
        self.shell("headway retry outcomes --state=retrying")
        self.wait_group("questions", failed=0, discarded=1)
        self.assertIn("job_failed", self.shell("headway log answers.ann --json"))


class NodeTest(Logins, OnOneMachine, VisitorCase):
    language = "node"


class PythonTest(Logins, OnOneMachine, VisitorCase):
    language = "python3"


@long(also_small=True)
class NodeClusterTest(FloodOnCluster, VisitorCase):
    language = "node"


@long
class PythonClusterTest(FloodOnCluster, VisitorCase):
    language = "python3"


class SharedBusTest(OnCluster, VisitorCase):
    """An application that has one cluster bus for all users, without the setting `storage`."""

    language = "node"
    time_of_kill = "during the kill"

    def create_buses(self):
        queues = commands("group create", {"--queue": "--queue --storage=cluster"})
        self.shell(queues.partition("umask")[0])
        self.shell("headway create answers --storage=cluster --keep-bytes=1000000000")

    async def converse_and_reload(self):
        users = [f"user{number}" for number in range(ACTIVE)]
        for when in "before the kill", self.time_of_kill, "after the kill":
            await self.converse(when, users, 3)
        await for_each(users, ACTIVE, self.reload)
        answers = await self.site.call(users[0], "list")
        self.assertEqual([answer["bus"] for answer in answers], ["answers"] * 3)

    @needs(f"{servers.PROGRAMS}/initdb")
    def test_each_user_gets_their_own_answers_although_a_machine_is_killed(self):
        one_bus = {
            "answers.${user}": "answers",
            "'persistent', expireSeconds: 30 * DAY, maxSubscribers: 64": "'cluster'",
        }
        self.start_cluster(one_bus, {"storage = cluster\n": ""})
        self.assertEqual(self.visit(self.converse_and_reload()), {})


if __name__ == "__main__":
    require("nginx", "npm packages", "module:httpx")
    harness.main()
