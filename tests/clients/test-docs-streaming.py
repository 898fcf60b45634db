#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The chat of docs/streaming.md in Chromium behind nginx, with each of its back ends."""
import json
import re
import signal
import time

import chromium
import harness
import servers
from chat_case import CHAT, commands
from chat_page import INTERRUPTED, PageCase, counted
from site_case import ROOT
from support import long, needs, require

ENDLESS = 1_000_000
# The model fails for a question with the number 500.
FAILURES = {
    "  const [, count": "  if (question.includes('500')) throw Error('secret');\n  const [, count",
    "    found =": "    assert '500' not in question, 'secret'\n    found =",
}


class Scenarios:
    @long(also_small=True)
    def test_a_reload_continues_the_answer(self):
        self.start_chat()
        self.ask_and_hold(30)
        self.page.load(self.url)
        self.assert_shows("Writing", 10)
        self.release()
        self.assert_shows("Done", 30)

    def test_a_second_tab_follows_the_same_answer(self):
        self.start_chat()
        self.ask_and_hold(30)
        first = self.page
        self.open(self.url)
        self.assert_shows("Writing", 10)
        self.release()
        self.assert_shows("Done", 30)
        self.page = first
        self.page.command("Page.bringToFront")
        self.assert_shows("Done", 30)

    def test_a_late_reader_gets_all_answers(self):
        self.start_chat()
        for count in 20, 5:
            self.ask(count)
            self.assert_shows("Done", count)
        self.worker.kill()
        self.page.load(self.url)
        self.page.wait_text("output", "^Done Done$")
        self.wait_words(".text", f"^{counted(20)} {counted(5)}$")
        self.wait_readers(self.bus(), 1)

    def test_the_stop_button_stops_the_model(self):
        self.start_chat()
        self.ask(ENDLESS)
        self.press_stop()
        self.page.wait_text("output", "^Stopped$")
        self.ask(5)
        self.assert_shows("Done", 5)
        log = f"headway log {self.bus()} '{self.call('list')[0]['topic']}.*'"
        tokens = self.shell(log)
        self.ask(20)
        self.assert_shows("Done", 20)
        self.assertEqual(self.shell(log), tokens)
        self.page.load(self.url)
        self.page.wait_text("output", "^Stopped Done Done$")

    def test_a_stop_is_shown_while_no_worker_runs(self):
        self.start_chat()
        self.worker.kill()
        self.submit("Count to 500")
        self.page.wait_text("output", "^Waiting$")
        self.press_stop()
        self.page.wait_text("output", "^Stopped$")

    def test_the_answers_of_an_expired_bus_are_unavailable(self):
        self.start_chat()
        self.ask(5)
        self.assert_shows("Done", 5)
        self.shell(f"headway close {self.bus()}")
        self.page.load(self.url)
        self.page.wait_text("output", "^No longer available$")
        self.ask(5)
        self.assert_shows("Done", 5)

    @long(also_small=True)
    def test_a_bus_with_other_options_still_serves_its_user(self):
        self.start_chat()
        self.ask(3)
        self.assert_shows("Done", 3)
        self.shell(commands("headway set"))
        self.ask(5)
        self.assert_shows("Done", 5)
        info = json.loads(self.shell(f"headway info {self.bus()} --json"))
        self.assertEqual(info["expireSeconds"], 90 * 86_400)

    def test_an_expired_ticket_is_replaced(self):
        self.start_chat({"600": "4"})
        self.ask_and_hold(30)
        harness.wait_for(lambda: len(self.page.requests("/events")) > 2, "two new streams")
        self.release()
        self.assert_shows("Done", 30)

    def test_another_user_can_neither_read_nor_stop_an_answer(self):
        self.start_chat()
        self.ask_and_hold(30)
        (foreign,) = self.call("list")
        self.page.command("Network.clearBrowserCookies")
        self.page.load(self.url)
        self.ask(5)
        self.assert_shows("Done", 5)
        self.assertEqual(self.call("stop", foreign["id"]), 0)
        for body in foreign["topic"], "*", "", "0", "9" * 30:
            self.assertEqual(self.call("stop", body), 400)
        query = f"events?follow=0&after=0&ticket={self.call('ticket', foreign['topic'])}"
        read = "fetch('/bus/%s/%s').then(response => response.text())"
        self.assertIn('"type":"message"', self.page.run(read % (self.bus(), query)))
        self.assertNotIn('"type":"message"', self.page.run(read % (foreign["bus"], query)))
        self.release()
        self.shell("headway wait questions 1")

    @long(also_small=True)
    def test_a_failure_is_kept_from_the_visitor_and_leaves_the_queue(self):
        self.start_chat(FAILURES)
        self.submit("Count to 500")
        self.page.wait_text("output", "^Failed$")
        self.ask(5)
        self.assert_shows("Done", 5)
        self.shell("headway wait outcomes")
        (group,) = json.loads(self.shell("headway group list questions --json"))
        self.assertEqual((group["failed"], group["discarded"]), (0, 1))
        self.assertNotIn("secret", self.shell(f"headway log {self.bus()} --json"))
        harness.wait_for(lambda: "secret" in str(self.worker.errors), "the worker's log")
        self.page.load(self.url)
        self.page.wait_text("output", "^Failed Done$")

    def test_a_killed_producer_is_told(self):
        self.start_chat()
        other = json.dumps({"bus": "answers.other", "question": str(ENDLESS)})
        self.shell(f"headway pub questions other '{other}'")
        self.ask_and_hold(30)
        self.worker.kill()
        killed = time.time()
        self.assert_shows(INTERRUPTED, 10)
        print(f"# the page was told after {time.time() - killed:.1f} s")
        # The time of the report does not depend on how fast a busy machine runs Chromium.
        lines = self.shell(f"headway log {self.bus()} --json").splitlines()
        *_, report = (event for event in map(json.loads, lines) if event["type"] == "job_failed")
        self.assertLess(report["_meta"]["serverTimestamp"] / 1000 - killed, 10)

    @long(also_small=True)
    def test_a_killed_headwayd_loses_and_repeats_nothing(self):
        self.start_chat()
        self.ask_and_hold(200)
        self.release()
        self.wait_words(".text", "15")
        self.headwayd.end(signal.SIGKILL)
        time.sleep(6)  # longer than the lease
        self.headwayd.start()
        self.assert_shows("Done", 200)

    @needs(f"{servers.PROGRAMS}/initdb")
    def test_an_answer_outlives_one_of_two_headwayds_on_postgresql(self):
        # Both tabs have to read at once.
        self.start_cluster({"pauseWhenHidden: true": "pauseWhenHidden: false"})
        leader, other = self.machines

        def is_read_on_both():
            self.page.load(self.url)
            self.assert_shows("Writing", 10)
            return all(
                machine.http("GET", f"/bus/{self.bus()}").json().get("subscribers")
                for machine in (leader, other)
            )

        self.ask_and_hold(200)
        first = self.page
        self.open(self.url)
        harness.wait_for(is_read_on_both, "a reader on each machine")
        self.release()
        self.wait_words(".text", "15")
        leader.end(signal.SIGKILL)
        for self.page in self.page, first:
            self.page.command("Page.bringToFront")
            self.assert_shows("Done", 200)

        # A new user gets a bus from the remaining machine.
        self.page.command("Network.clearBrowserCookies")
        self.page.load(self.url)
        self.ask(5)
        self.assert_shows("Done", 5)

    def test_only_answers_that_the_bus_has_dropped_are_unavailable(self):
        self.start_chat()
        self.ask(5)
        self.ask_and_hold(30)
        self.drop_stored_answers()
        self.release()
        self.ask(7)
        self.page.load(self.url)
        self.page.wait_text("output", "^No longer available No longer available Done$")
        self.wait_words(".text", f"^{counted(7)}$")

    def test_a_job_that_runs_twice_shows_one_answer(self):
        self.start_chat()
        self.shell("headway group set questions writers --attempts=2")
        self.ask_and_hold(30)
        self.worker.kill()
        self.release()
        self.start(*self.command("worker"))
        self.assert_shows("Done", 30)


@long
class NodeTest(Scenarios, PageCase):
    language = "node"


@long
class PythonTest(Scenarios, PageCase):
    language = "python3"


@long
class HiddenTabTest(PageCase):
    language = "python3"
    hides_tabs = True

    def test_the_seventh_tab_works(self):
        self.start_chat()
        self.ask_and_hold(30)
        first = self.page
        for _ in range(6):
            self.open(self.url)
            self.assert_shows("Writing", 10)
        self.release()
        for self.page in self.page, first:
            self.page.command("Page.bringToFront")
            self.assert_shows("Done", 30)


class ManualTest(harness.Case):
    def test_the_excerpts_are_those_of_the_chat(self):
        pages = ROOT / "docs/streaming.md", ROOT / "docs/agents.md"
        text = "".join(page.read_text(encoding="utf-8") for page in pages)
        sources = " ".join(path.read_text(encoding="utf-8") for path in CHAT.rglob("*.*"))
        excerpts = re.findall(r"(?ms)^```(?:js|python)\n(.*?)^```", text)
        self.assertTrue(excerpts)
        for excerpt in excerpts:
            self.assertIn(" ".join(excerpt.split()), " ".join(sources.split()))


if __name__ == "__main__":
    require(chromium.find() or "chromium", "nginx", "npm packages", "module:httpx")
    harness.main()
