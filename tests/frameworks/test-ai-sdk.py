#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The chat of docs/ai-sdk.md in Chromium, with the mock model of the AI SDK."""
import json
import os
import signal

import harness
import node_package
import servers
from chat_case import TwoMachines
from chat_page import FAIL, HOLD, HOLD_RESPONSE, LAID_OUT, LOSE_RESPONSE, Visitor
from framework_case import FrameworkCase, main
from site_case import example
from support import needs

# The model waits after its third token while the file `hold` exists, and fails for two counts.
MODEL = {
    "import { Mock": "import { existsSync } from 'node:fs'; import { Mock",
    "  const count": "abortSignal.addEventListener('abort', () => console.error('aborted'));"
    "const count",
    "    await setTimeout": """
        while (number > 3 && existsSync('hold')) await setTimeout(20, 0, { signal: abortSignal });
        if (number > 3 && count === 98) throw new Error('secret98');
        if (number > 3 && count === 99) return yield { type: 'error', error: Error('secret99') };
        await setTimeout""",
}


class AiChatCase(Visitor, FrameworkCase):
    def prepare_headwayd(self):
        self.shell("\n".join(self.commands("group create")))

    def setUp(self):
        super().setUp()
        self.prepare_headwayd()
        self.copy_example("chat")
        self.changes.update(MODEL)
        self.copy_example("ai-chat")
        self.link_modules(f"{node_package.built()}/node_modules")
        self.shell(example("sh", "npx", {"npx ": "node_modules/.bin/"}, "ai-sdk.md"))
        address, worker, app = self.commands("node app")
        self.worker_command = "sh", "-c", f"{address}; {worker}"
        self.worker = self.start(*self.worker_command)
        self.app_command = "sh", "-c", f"{address}; {app}"
        self.app = self.serve(self.app_port, *self.app_command)
        self.serve(self.site_port, *self.commands("nginx")[-1].split())
        self.visit()

    def commands(self, part):
        return example("sh", part, {**self.changes, " &": ""}, "streaming.md").splitlines()

    def bus(self):
        return self.call("list")[0]["bus"]

    def ask(self, count):
        self.page.wait_text("button:enabled", "Ask")
        self.fill(f"Q{count}")
        self.page.click("form button:last-child")

    def ask_and_hold(self):
        self.write("hold", "")
        self.ask(5)
        self.assert_shows(".*Q5 1 2 3 Stop")

    def release(self):
        os.unlink(f"{self.folder}/hold")

    def assert_shows(self, pattern):
        self.wait_words(":is(p, button:enabled):not(#unsent *)", f"^{pattern}$")

    def press_stop(self):
        self.page.click("button")

    def switch_to(self, page):
        self.page = page
        page.command("Page.bringToFront")

    def list_conversations(self):
        """Returns the questions that the model got with each job."""
        return [
            [each["parts"][0]["text"] for each in json.loads(job) if each["role"] == "user"]
            for job in self.list_jobs()
        ]

    def assert_survives_reload(self, pattern):
        self.assert_shows(pattern)
        self.page.load(self.url)
        self.assert_shows(pattern)

    def wait_log(self, text):
        harness.wait_for(lambda: text in str(self.worker.errors), f"{text} in the worker's log")


class ChatTest(AiChatCase):
    def test_an_answer_outlasts_a_reload_a_hidden_tab_and_a_restart(self):
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.ask_and_hold()
        self.assert_survives_reload("Q2 1 2 Q5 1 2 3 Stop")
        self.hide_page(self.bus())
        self.headwayd.end(signal.SIGTERM)
        self.page.command("Page.bringToFront")
        self.headwayd.start()
        self.release()
        self.assert_survives_reload("Q2 1 2 Q5 1 2 3 4 5 Ask")
        self.wait_readers(self.bus(), 1)

    def test_the_stop_button_stops_the_model_after_a_reload(self):
        self.ask_and_hold()
        self.assert_survives_reload("Q5 1 2 3 Stop")
        self.press_stop()
        self.wait_log("aborted")
        self.assert_survives_reload("Q5 1 2 3 Stopped Ask")
        self.ask(2)
        self.assert_survives_reload("Q5 1 2 3 Stopped Q2 1 2 Ask")

    def test_a_failure_of_the_model_is_shown_without_its_text(self):
        for count in 98, 99:
            self.ask(count)
            self.assert_survives_reload(f".*Q{count}[ 123]* The answer failed Ask")
            self.wait_log(f"secret{count}")
        log = f"headway log {self.bus()} --json"
        harness.wait_for(lambda: self.shell(log).count("job_failed") == 2, "both reports")
        self.assertNotIn("secret", self.shell(log))
        self.ask(2)
        self.assert_survives_reload("(Q9[89][ 123]* The answer failed ){2}Q2 1 2 Ask")

    def test_an_answer_that_fails_while_its_worker_stops_does_not_start_again(self):
        self.write("hold", "")
        self.ask(98)
        self.assert_shows("Q98 1 2 3 Stop")
        os.killpg(self.worker.process.pid, signal.SIGTERM)
        self.wait_log("waiting for 1 running job")
        self.release()
        log = f"headway log {self.bus()} --json"
        harness.wait_for(lambda: "job_failed" in self.shell(log), "the report")

    def test_the_request_of_an_agent_is_no_part_of_an_answer(self):
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.shell("headway group pause questions writers")
        self.ask(3)
        bus = self.bus()
        harness.wait_for(lambda: "Q3" in self.shell("headway log questions"), "the job")
        self.shell(f"headway pub {bus} permission.{bus.removeprefix('answers.')}.2.x null")
        self.shell("headway group resume questions writers")
        self.assert_shows("Q2 1 2 Q3 1 2 3 Ask")

    def test_two_runs_of_a_job_are_not_mixed(self):
        self.shell("headway group set questions writers --attempts=2")
        self.ask_and_hold()
        self.worker.kill()
        self.release()
        self.start(*self.worker_command)
        self.assert_shows("Q5 1 2 3 The answer failed Ask")

    def test_an_expired_lease_is_an_interruption(self):
        self.ask_and_hold()
        self.worker.kill()
        self.assert_shows("Q5 1 2 3 The answer was interrupted.* may have run. Ask")
        self.start(*self.worker_command)
        self.ask(2)
        self.assert_survives_reload("Q5 1 2 3 The answer was interrupted.* run. Q2 1 2 Ask")

    def test_a_stop_that_fails_in_an_outage_can_be_repeated(self):
        self.ask_and_hold()
        self.app.kill()
        self.press_stop()
        self.page.wait_text("#notice", "may still be running")
        self.serve(self.app_port, *self.app_command)
        self.assert_shows("Q5 1 2 3 Stop Stop was not confirmed[^.]*. Press Stop again.")
        self.press_stop()
        self.assert_shows("Q5 1 2 3 Stopped Ask")

    def test_an_answer_can_be_stopped_after_a_restart_of_the_application(self):
        self.ask_and_hold()
        self.assertEqual(self.page.run("document.activeElement.name"), "question")
        self.app.kill()
        self.assert_shows("Q5 1 2 3 Stop The server is unreachable.*")
        self.serve(self.app_port, *self.app_command)
        self.assert_survives_reload("Q5 1 2 3 Stop")
        self.press_stop()
        self.wait_log("aborted")

    def test_a_dropped_answer_is_an_error(self):
        self.ask_and_hold()
        bus = self.bus()
        self.shell(f"headway set {bus} --keep-bytes=1048576 --ring-size=16")
        self.shell(f"headway pub {bus} filler --lines", ("x" * 30_000 + "\n") * 100)
        log = f"headway log {bus} '{bus.removeprefix('answers.')}.*'"
        harness.wait_for(lambda: not self.shell(log), "the retention")
        self.page.load(self.url)
        self.assert_shows("Q5 The answer is no longer available Stop Ask")
        self.press_stop()
        self.wait_log("aborted")
        self.assert_survives_reload("Q5 The answer is no longer available Ask")

    def test_a_new_conversation_follows_one_that_is_too_long(self):
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.ask("x" * 100_000)
        self.assert_shows("Q2 1 2 Ask The text is too long. The limit is 100000 characters.")
        self.assertEqual(len(self.page.text("#unsent span")), 100_001)
        self.page.click("[value='New conversation']")
        self.assert_shows("Ask")
        self.ask(3)
        self.assert_survives_reload("Q3 1 2 3 Ask")

    def test_a_refusal_stays_until_an_answer_has_ended(self):
        self.shell("headway group pause questions writers")
        self.assert_shows("Ask")
        self.page.load(f"{self.url}api.js")  # a document that does not follow the questions
        for _ in range(10):
            self.call("ask", "[]")
        self.page.run(f"localStorage['{self.bus()}'] = '{self.call('list')[-1]['topic']}'")
        self.page.load(self.url)
        self.wait_readers(self.bus(), 1)
        streams = len(self.page.requests("/events"))
        self.ask(1)
        harness.wait_for(lambda: self.page.requests("/events")[streams:], "the next stream")
        self.assert_shows("Stop Ask You have 10 unanswered.*")
        self.press_stop()
        self.assert_shows("Ask")
        self.assert_unsent("Q1")

    def test_all_tabs_show_one_conversation(self):
        self.assert_shows("Ask")
        first = self.page
        self.visit()
        second = self.page
        self.switch_to(first)
        for count in 1, 2, 3:
            self.ask(count)
            self.assert_shows(f".*Q{count} [ 123]* Ask")
        self.switch_to(second)
        earlier = "Q1 1 Q2 1 2 Q3 1 2 3"
        self.assert_shows(f"{earlier} Ask")
        self.ask_and_hold()
        self.switch_to(first)
        self.assert_shows(f"{earlier} Q5 1 2 3 Stop")
        self.wait_readers(self.bus(), 1)
        self.release()
        self.assert_survives_reload(f"{earlier} Q5 1 2 3 4 5 Ask")

        self.page.click("[value='New conversation']")
        self.assert_survives_reload("Ask")
        self.switch_to(second)
        self.assert_shows("Ask")
        self.ask(1)
        self.assert_shows("Q1 1 Ask")
        self.switch_to(first)
        self.assert_survives_reload("Q1 1 Ask")

    def test_a_tab_that_is_behind_does_not_replace_the_turn_of_another(self):
        self.tamper("ask", HOLD)
        self.ask(1)
        harness.wait_for(lambda: self.page.run("'proceed' in window"), "the call")
        first = self.page
        self.visit()
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.switch_to(first)
        self.page.run("proceed()")
        self.assert_shows("Q2 1 2 Ask The conversation has changed.*")
        self.press_unsent("again")
        self.assert_shows("Q2 1 2 Q1 1 Ask")
        self.assertEqual(self.list_conversations(), [["Q2"], ["Q2", "Q1"]])

    def test_a_tab_follows_a_new_login_without_the_old_conversation(self):
        self.ask(1)
        self.assert_shows("Q1 1 Ask")
        self.page.command("Network.clearBrowserCookies")
        self.ask(2)
        # The page may notice the new login before it sends the question.
        self.assert_shows("(Ask The (login|conversation) has changed.*|Q2 1 2 Ask)")
        if self.page.text("#unsent"):
            self.press_unsent("again")
        self.assert_shows("Q2 1 2 Ask")
        self.assertEqual(self.list_conversations(), [["Q1"], ["Q2"]])

    def test_a_slow_check_of_the_login_gives_no_conversation_to_the_next_user(self):
        self.ask(1)
        self.assert_shows("Q1 1 Ask")
        self.wait_readers(self.bus(), 1)
        self.tamper("watch", HOLD_RESPONSE)
        self.ask(2)
        self.wait_held()
        self.change_login()
        self.page.run("proceed()")
        harness.wait_for(lambda: len(self.list_jobs()) == 2, "the second job")
        self.assertEqual(self.call("list"), [])

    def test_a_repeated_question_is_not_asked_under_a_new_login(self):
        self.ask(1)
        self.assert_shows("Q1 1 Ask")
        self.repeat_a_question_across_a_new_login()
        self.assert_shows("Ask The login has changed, so a question was not sent.*")
        self.assertEqual(self.list_conversations(), [["Q1"]])
        self.assertEqual(self.page.text("#unsent"), "")

    def test_a_new_user_does_not_continue_a_conversation_that_is_still_shown(self):
        self.ask(1)
        self.assert_shows("Q1 1 Ask")
        self.wait_readers(self.bus(), 1)
        self.page.run(
            """{ const original = fetch;
            const gate = new Promise(resolve => window.proceed = resolve);
            window.fetch = (url, options) =>
                Promise.resolve(url === '/api/watch' && gate).then(() => original(url, options));
            }"""
        )
        self.change_login()
        self.ask(2)
        self.assert_shows("Q1 1 Ask .*The login has changed.*")
        self.press_unsent("again")
        self.assert_shows("Q1 1 Ask .*The conversation has changed.*")
        self.page.run("proceed()")
        self.assert_shows("Ask The conversation has changed.*")
        self.press_unsent("again")
        self.assert_shows("Q2 1 2 Ask")
        self.assertEqual(self.list_conversations(), [["Q1"], ["Q2"]])

    def test_an_outage_does_not_double_a_question(self):
        self.ask(1)
        self.assert_shows("Q1 1 Ask")
        self.app.kill()
        for _ in range(2):
            self.ask(2)
            self.assert_shows("Q1 1 Ask .*may not have arrived.")
            self.assert_unsent("Q2")
        self.serve(self.app_port, *self.app_command)
        self.press_unsent("again")
        self.assert_shows("Q1 1 Q2 1 2 Ask")
        self.assertEqual(self.list_conversations(), [["Q1"], ["Q1", "Q2"]])

    def test_a_failed_question_stays_until_it_is_asked_again_or_dismissed(self):
        self.assert_shows("Ask")
        self.app.kill()
        for question in "1 red", "2 green":
            self.type(question, "Enter")
            self.assert_shows("Ask .*may not have arrived.")
        self.assert_unsent("1 red", "2 green")
        self.serve(self.app_port, *self.app_command)
        self.ask_and_hold()
        self.press_unsent("again")  # like Ask, it does nothing during an answer
        self.assert_unsent("1 red", "2 green")
        self.release()
        self.assert_shows("Q5 1 2 3 4 5 Ask")
        self.press_unsent("again")
        self.assert_shows("Q5 1 2 3 4 5 1 red 1 Ask")
        self.press_unsent("dismiss")
        self.assert_unsent()
        self.assertEqual(self.list_conversations(), [["Q5"], ["Q5", "1 red"]])

    def test_a_new_login_removes_unsent_text(self):
        self.assert_shows("Ask")
        self.check_that_a_new_login_removes_unsent_text()

    def test_a_question_is_asked_once_although_the_application_has_forgotten_it(self):
        self.assert_shows("Ask")
        self.lose_response_and_application("Q1")
        self.serve(self.app_port, *self.app_command)
        self.ask(1)
        self.assert_shows("Ask That question has already arrived.*")
        self.ask(2)
        self.assert_shows("Q2 1 2 Ask")
        self.assertEqual(self.list_conversations(), [["Q1"], ["Q2"]])

    def test_a_lost_response_or_ticket_hides_no_answer(self):
        self.ask(1)
        self.assert_shows("Q1 1 Ask")
        for name, hook in ("ask", LOSE_RESPONSE), ("ticket", FAIL):
            self.page.load(self.url)
            self.assert_shows(".* Ask")
            self.wait_readers(self.bus(), 1)
            self.tamper(name, hook)
            self.ask_and_hold()
            self.assert_unsent()
            self.release()
            self.assert_shows(".*Q5 1 2 3 4 5 Ask")
        self.assertEqual(self.list_conversations()[1:], [["Q1", "Q5"], ["Q1", "Q5", "Q5"]])

    def test_questions_and_answers_keep_their_text_and_look_different(self):
        self.assert_shows("Ask")
        self.assertTrue(self.page.run("document.forms[0].question.placeholder"))
        self.tamper("ask", HOLD)
        self.type("21  <b>red</b>", "Enter", "Enter")
        self.type("2 green", "Enter")
        harness.wait_for(lambda: self.page.run("'proceed' in window"), "the call")
        self.page.run("proceed()")
        self.assert_shows(".* 20 21 Ask")
        self.assertEqual(self.page.text(".user"), "21  <b>red</b>")
        self.assertEqual(self.page.text(".assistant"), LAID_OUT)
        color = "getComputedStyle(document.querySelector('.%s')).backgroundColor"
        self.assertNotEqual(self.page.run(color % "user"), self.page.run(color % "assistant"))
        self.page.press("Enter", "Enter")
        self.assert_shows(".* 21 2 green 1 2 Ask")
        self.assertEqual(self.list_conversations()[1:], [["21  <b>red</b>", "2 green"]])

    def test_stop_stays_in_place_on_a_phone(self):
        self.use_phone()
        self.shell("headway group pause questions writers")
        self.ask("100000" + " word" * 500)
        self.assert_shows(".* Stop")
        (box,) = self.find_boxes("button:enabled")
        self.assertTrue(0 <= box["top"] < box["bottom"] <= 640 and box["right"] <= 360, box)
        self.shell("headway group resume questions writers")
        self.wait_words(".assistant", " 31 ")
        self.assertEqual(self.find_boxes("button:enabled"), [box])
        self.page.click_at(box["x"] + 5, box["y"] + 5, 1)
        self.assert_shows(".* Stopped Ask")

    def test_an_answer_that_is_stopped_before_it_begins_is_marked(self):
        self.shell("headway group pause questions writers")
        self.ask(1)
        self.assert_shows("Q1 Stop")
        self.press_stop()
        self.assert_shows("Q1 Stopped Ask")
        self.shell("headway group resume questions writers")
        self.ask(2)
        self.assert_survives_reload("Q1 Stopped Q2 1 2 Ask")


@needs(f"{servers.PROGRAMS}/initdb")
class ClusterTest(TwoMachines, AiChatCase):
    def prepare_headwayd(self):
        self.changes["8787"] = self.start_machines()

    def test_an_answer_outlives_one_of_two_machines(self):
        self.ask_and_hold()
        self.assertIn('"storage":"cluster"', self.shell(f"headway info {self.bus()} --json"))
        self.machines[0].end(signal.SIGKILL)
        self.release()
        self.assert_survives_reload("Q5 1 2 3 4 5 Ask")


if __name__ == "__main__":
    main("npm packages")
