#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Chords whose unlock message sleeps.

With IDLE, a worker lets it sleep for an hour at once, so a chord ends only if it is woken.
"""
import json
import os
import pathlib
import re
import signal
import subprocess
import time

from celery_case import ChordCase, rig, wait_for

import releases
from support import long, needs

UNLOCKS = "celery.celery.chord_unlock"
ELSEWHERE = "[add.s(1, 1).set(queue='other', task_id='m')], collect.s()"
RIGHTS = "publish,work celery\npublish,subscribe celery.*"


class Case(ChordCase):
    def setUp(self):
        super().setUp()
        self.daemon.call("PUT", "/bus/celery.chords", {"storage": "durable", "keepBytes": 1 << 20})

    def sleepy_worker(self, *words, **variables):
        worker = self.worker("-Psolo", *words, **{"IDLE": "3600", **variables})
        wait_for(lambda: self.events("celery.chords", "waker.*"), "the relay")
        return worker

    def sleepers(self):
        scheduled = self.daemon.call("GET", "/bus/celery/scheduled")["events"]
        return [item for item in scheduled if item.get("key", "").startswith("chord:")]

    def await_sleep(self, count=1):
        def is_asleep():
            return len(self.sleepers()) == count and not any(
                job["event"]["topic"] == UNLOCKS for job in self.jobs("waiting,running")
            )

        wait_for(is_asleep, "the sleep")
        return self.sleepers()

    def look_after(self, seconds):
        """Lets the only chord look as if that much more time had passed."""
        (item,) = self.await_sleep()
        data = item["event"]["data"]
        for name in "since", "counted_at":
            data["kwargs"]["idleness"][name] -= seconds
        self.daemon.call("DELETE", "/bus/celery/scheduled?all=1")
        self.daemon.call("POST", "/bus/celery/events", {"topic": UNLOCKS, "data": data})

    def assert_polls(self):
        def count():
            return self.group()["done"]

        first = count()
        wait_for(lambda: count() > first + 5, "further looks")
        self.assertEqual(self.sleepers(), [])


class Waking(Case):
    def test_only_the_last_missing_member_wakes_its_chord(self):
        self.sleepy_worker("-Pthreads", "-c4")
        self.start_chord("[gated.s(name) for name in 'abc'], collect.s()")
        before = self.await_sleep()
        self.touch("a")
        wait_for(lambda: self.events("celery.chords", "chord.*.part.*"), "a part")
        self.assertEqual(self.sleepers(), before)
        self.touch("c")
        # The woken message stays listed for a moment, with the same key and an earlier time.
        wait_for(
            lambda: any(item["key"] != before[0]["key"] for item in self.sleepers()),
            "the sleep for another member",
        )
        self.touch("b")
        self.await_runs(4)
        self.await_quiet()
        self.assertEqual((self.runs()[3:], self.count_unlocks()), (["collected 3"], 3))


@long
class Ends(Case):
    def test_a_member_that_ends_just_before_the_sleep(self):
        self.sleepy_worker("-Pthreads", GATED_RETRY="1")
        self.start_chord("[gated.s('go')], collect.s()")
        self.await_runs(2)
        self.touch("go")
        self.await_group(done=1)
        self.touch("retry")
        self.assertEqual(self.await_runs(3)[2], "collected 1")

    def test_every_kind_of_failure_wakes(self):
        self.sleepy_worker()
        ids = self.client(
            """
            far = lambda task, **options: task.set(queue='other', **options)
            members = [far(fail.s(1)), far(echo.s(1), expires=0.01),
                       far(echo.s(1), task_id='revoked', countdown=0.01),
                       far(echo.s(1), task_id='step', countdown=0.01) | echo.s(),
                       far(fail.s(1)) | echo.s(), far(app.signature('unknown')),
                       far(note.s('killed', 600), time_limit=0.2),
                       celery.chord([far(fail.s(1)), echo.s(1)], echo.s()),
                       echo.s(1).set(queue='unserved', task_id='lost')]
            show([celery.chord([echo.s(1), member], collect.s())().id for member in members])
            app.control.revoke(['revoked', 'step'])"""
        )
        self.await_sleep(len(ids) + 1)
        self.worker("-Qother")
        names = self.client(
            f"""
            app.backend.mark_as_failure('lost', KeyError())
            show([type(app.AsyncResult(id).get(60, propagate=False)).__name__ for id in {ids}])"""
        )
        self.assertEqual(names, ["ChordError"] * len(ids))

    def test_crashes_of_headwayd_and_of_a_worker_between_its_part_and_the_wake_up(self):
        proxy = self.start_proxy()
        first = self.sleepy_worker()
        self.start_chord(ELSEWHERE)
        proxy.spoil(self.await_sleep()[0]["key"], "silence", 9)
        self.kill(first)
        victim = self.worker("-Qother", "-c1", HEADWAY_ADDRESS=proxy.address)
        wait_for(lambda: len(proxy.faults) < 9, "the wake-up")
        self.await_group("other", done=1)
        self.kill(victim)
        self.daemon.restart(signal.SIGKILL)
        self.sleepy_worker()
        self.assertEqual(self.await_runs(1), ["collected 1"])

    def test_workers_with_different_tokens(self):
        self.client("app.backend.store_result('a', 1, 'SUCCESS')")
        self.start_chord("[gated.s('go').set(queue='other')], collect.s()")
        self.worker("-Psolo", "-Qother", HEADWAY_TOKEN=self.daemon.token("b", RIGHTS))
        self.sleepy_worker(HEADWAY_TOKEN=self.daemon.token("a", RIGHTS))
        wait_for(lambda: len(self.events("celery.chords", "waker.*")) == 2, "both relays")
        self.await_sleep()
        self.touch("go")
        self.assertEqual(self.await_runs(2), ["go", "collected 1"])

    def test_the_token_of_the_manual(self):
        self.use_token("manage,publish,subscribe celery*")
        self.sleepy_worker("-Pthreads")
        self.start_chord("[gated.s('go')], collect.s()")
        self.await_sleep()
        self.touch("go")
        self.assertEqual(self.await_runs(2), ["go", "collected 1"])

    def test_turnover_renews_a_chord_and_a_deleted_bus_ends_it(self):
        self.sleepy_worker()
        task_id = self.start_chord(ELSEWHERE)
        filler = {"topic": "filler", "data": "x" * 10_000}
        for _ in range(8):
            self.await_sleep()
            count = self.count_unlocks()
            self.daemon.call("POST", "/bus/celery.chords/events", [filler] * 32)
            wait_for(lambda: self.count_unlocks() > count, "a look")
        self.await_sleep()
        self.assertGreater(self.daemon.call("GET", "/bus/celery.chords")["firstEventId"], 100)
        self.daemon.call("DELETE", "/bus/celery.chords")
        self.assertIn("were lost", self.outcome(task_id))


@long
class ReplacedTokens(Case):
    def sleep_under_old_token(self, rights):
        self.client("app.backend.store_result('a', 1, 'SUCCESS')")
        self.start_chord(ELSEWHERE)
        worker = self.sleepy_worker("-Pprefork", HEADWAY_TOKEN=self.daemon.token("old", rights))
        return worker, self.await_sleep()[0]

    def command(self, *words, text=""):
        words = os.environ["HEADWAY"], f"--http=http+unix:{self.daemon.socket}", *words
        return subprocess.check_output(words, input=text, text=True, env=self.daemon.environment)

    def revoke_old_token(self):
        self.daemon.call("DELETE", "/tokens/old")

    def test_a_worker_that_stops_leaves_no_chord_to_its_token(self):
        worker, _ = self.sleep_under_old_token(RIGHTS)
        self.stop_worker(worker)
        wait_for(lambda: not self.sleepers(), "the wake-up")
        self.revoke_old_token()
        self.sleepy_worker("-Qcelery,other", HEADWAY_TOKEN=self.daemon.token("new", RIGHTS))
        self.assertEqual(self.await_runs(1), ["collected 1"])

    def test_a_refused_chord_is_reported_and_can_be_resumed(self):
        rights = "manage,publish,subscribe celery*"
        worker, item = self.sleep_under_old_token(rights)
        self.kill(worker)
        self.revoke_old_token()
        self.daemon.call("POST", "/bus/celery/scheduled/advance", {"key": item["key"]})
        wait_for(lambda: not self.sleepers(), "the refusal")
        self.use_token(rights)
        worker = self.worker("-Psolo", "-Qcelery,other")
        worker.wait_error("1 chords cannot end.*scheduled celery --refused")
        self.assertEqual(self.runs(), [])
        item = json.loads(self.command("scheduled", "celery", "--refused", "--json"))
        self.command("pub", "celery", "--ndjson", text=json.dumps(item["event"]) + "\n")
        self.assertEqual(self.await_runs(1), ["collected 1"])


@long
class Delays(Case):
    def test_the_delay_doubles_up_to_an_hour_and_a_day_gives_one_warning(self):
        first = self.sleepy_worker()
        self.start_chord(
            "[echo.s(1).set(queue='other', task_id=f'm{n}') for n in range(40)], echo.s()"
        )
        self.await_sleep()
        self.kill(first)
        worker = self.worker("-Psolo")
        for passed, delay in (1000, 1000), (1000, 2000), (2000, 3600), (80_000, 3600):
            self.look_after(passed)
            due = self.await_sleep()[0]["at"] / 1000
            self.assertAlmostEqual(due - time.time(), delay, delta=300)
        self.assertNotIn("no progress", str(worker.err))
        self.look_after(3600)
        self.look_after(86400)
        self.await_sleep()
        worker.wait_error("no progress")
        (command,) = re.findall(r"for a day.* m39;.*: celery (.*)", "\n".join(worker.err))

        # A member that is not watched makes progress too.
        topic = self.events("celery.chords", "chord.*.header")[0]["topic"]
        part = {"topic": topic.replace("header", "part.m0"), "data": {"status": "SUCCESS"}}
        self.daemon.call("POST", "/bus/celery.chords/events", part)
        self.look_after(3600)
        wait_for(
            lambda: any(item["at"] / 1000 < time.time() + 300 for item in self.sleepers()),
            "a short sleep",
        )
        self.celery(*command.split(), "--timeout=30", "-dw2@test")
        self.await_quiet()

    def test_an_explicit_interval_polls(self):
        self.sleepy_worker()
        self.start_chord(ELSEWHERE, "interval=0.05")
        self.assert_polls()

    def test_a_refusal_polls(self):
        self.start_chord(ELSEWHERE)
        proxy = self.start_proxy()
        for pattern, status, code in (
            ("/advance", 404, "not_found"),  # a proxy without this route
            ('"replace"', 429, "quota_exceeded"),  # a full schedule
        ):
            body = json.dumps({"error": "refused", "code": code})
            proxy.heal()
            proxy.spoil(pattern, (status, {"Content-Type": "application/json"}, body), 1000)
            worker = self.sleepy_worker(HEADWAY_ADDRESS=proxy.address)
            self.assert_polls()
            self.stop_worker(worker)

    def test_another_broker_polls(self):
        folders = dict.fromkeys(("data_folder_in", "data_folder_out"), self.folder)
        self.configure({"broker_url": "filesystem://", "broker_transport_options": folders})
        self.worker("-Psolo", IDLE="3600")
        task_id = self.start_chord("[add.s(1, 1).set(countdown=2)], total.s()")
        self.assertEqual(self.outcome(task_id), "2")


@long
@needs("release:0.11.0")
class PreviousRelease(Case):
    def assert_wakes(self, old_queue, new_queue):
        package = releases.extract_python_package("0.11.0", self.folder)
        self.sleepy_worker("-Q", old_queue, PYTHONPATH=f"{self.folder}:{package}")
        self.sleepy_worker("-Q", new_queue)
        self.start_chord("[gated.s('go').set(queue='other')], collect.s()")
        self.await_sleep()
        self.touch("go")
        self.assertEqual(self.await_runs(2), ["go", "collected 1"])

    def test_its_member_wakes_a_chord_of_this_version(self):
        self.assert_wakes(old_queue="other", new_queue="celery")

    def test_a_member_on_this_version_wakes_its_chord(self):
        self.assert_wakes(old_queue="celery", new_queue="other")


def count_processor_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    own = (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
    return own + sum(map(count_processor_seconds, children))


@long
class Cost(Case):
    client_patience = 600

    def test_a_thousand_old_chords_take_under_two_percent_of_a_core(self):
        """An hour consists of one look for each chord, and of idle time."""

        def measure(action):
            pids = worker.process.pid, self.daemon.process.pid
            before = sum(map(count_processor_seconds, pids))
            action()
            return sum(map(count_processor_seconds, pids)) - before

        def await_looks(first):
            for count in range(first + 50, first + 1001, 50):
                wait_for(lambda: self.group()["done"] >= count, "the looks")

        def look():
            for key in self.events("celery.chords", "awaited.*"):
                self.daemon.call("POST", "/bus/celery/scheduled/advance", {"key": key["data"]})
            await_looks(1000)

        self.configure({})
        self.daemon.call(
            "PATCH", "/bus/celery.chords", {"storage": "durable", "keepBytes": 128 << 20}
        )
        worker = self.sleepy_worker("-Pprefork")
        self.client(
            "for _ in range(1000): celery.chord([echo.s(1).set(queue='other')], echo.s())()"
        )
        await_looks(0)
        looks, idle = measure(look) / 3600, measure(lambda: time.sleep(10)) / 10
        print(f"# of a core, the looks take {looks:.2%}, and the idle processes {idle:.2%}")
        self.assertEqual(self.group()["done"], 2000)
        self.assertLess(looks + idle, 0.02)


if __name__ == "__main__":
    rig.main()
