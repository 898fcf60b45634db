#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The page of the chat does what its user meant, and says what is happening, with each back end."""
import json
import signal

import chromium
import harness
from chat_page import FAIL, HOLD, HOLD_RESPONSE, INTERRUPTED, LAID_OUT, LONG_LEASE, LOSE_RESPONSE
from chat_page import TOO_LARGE, PageCase, counted
from support import long, require

WAITS = "Waiting for your permission"
# Clicks the first Allow in the task in which the page reacts to a change, however slow the machine.
CLICK_AT_ONCE = """{
    const list = document.querySelector('#requests');
    window.click = () => list.querySelector('[name=allow]:enabled').click();
    window.observer = new MutationObserver(click);
    observer.observe(list, {childList: true});
}"""
# Each event takes the page a millisecond. `longest` is the most that it reads between two timers.
SLOW_DEVICE = """{
    const parse = JSON.parse;
    let count = 0;
    window.longest = 0;
    setInterval(() => count = 0);
    JSON.parse = (...values) => {
        for (const end = performance.now() + 1; performance.now() < end;);
        longest = Math.max(longest, ++count);
        return parse(...values);
    };
}"""

DROPPED = "^The login has changed, so a question was not sent. Please ask again.$"
DROPPED_IN_DOUBT = "^The login has changed, and a question may not have arrived.$"
# Either back end throws an exception for the question "crash".
CRASH = {
    "const unanswered =": "if (question === 'crash') throw new Error(); const unanswered =",
    "unanswered = refresh(user)": "assert question != 'crash'; unanswered = refresh(user)",
}


class Scenarios:
    settings = {"max-buses": 20}  # so that a test can reach the quota

    def assert_states(self, *states):
        self.page.wait_text("article output", f"^{' '.join(states)}$")

    def assert_field(self, text):
        self.page.wait_text("form button:enabled", "Ask")
        self.assertEqual(self.page.run("document.activeElement.name"), "question")
        self.assertEqual(self.page.run("document.activeElement.value"), text)

    def open_two_requests(self):
        self.submit("1 push")
        self.assert_states(WAITS)
        self.submit("2 push")
        self.assert_states(WAITS, WAITS)

    @long(also_small=True)
    def test_a_double_click_allows_one_request(self):
        self.start_chat()
        self.open_two_requests()
        self.wait_requests_settled()
        first, _ = boxes = self.find_boxes("[name=allow]")
        self.decide("allow")
        self.assert_states("Done", WAITS)
        self.assert_field("")
        self.assertEqual(self.find_boxes("[name=allow]"), boxes)
        self.page.click_at(first["x"] + 5, first["y"] + 5, 2)
        self.decide("deny")
        self.wait_words(".text", "^1 Pushed. 1 2 Not pushed.$")
        self.page.wait_text("#requests output", "^Allowed Denied$")
        self.assertEqual(self.page.text("#notice"), "")

    def test_a_click_on_a_request_that_has_just_appeared_or_moved_is_ignored(self):
        self.start_chat()
        self.page.run(CLICK_AT_ONCE)
        self.submit("1 push")
        self.wait_requests_settled()
        self.submit("2 push")
        self.assert_states(WAITS, WAITS)
        self.wait_requests_settled()
        self.page.run("observer.disconnect(); dispatchEvent(new Event('resize')); click()")
        for _ in range(2):
            self.decide("deny")
        self.wait_words(".text", "^1 Not pushed. 1 2 Not pushed.$")

    def test_stop_stays_under_the_pointer(self):
        self.start_chat()
        self.ask_and_hold(20)
        self.ask_and_hold(100_000)
        place = self.aim_at_stop()
        self.call("ask", "1 push" + " word" * 2000)  # as another tab does
        self.release()
        self.assert_states("Done", "Writing", WAITS)
        self.page.click_at(*place, 1)
        self.assert_states("Done", "Stopped", WAITS)

    def test_a_click_on_a_stop_button_that_has_just_moved_is_ignored(self):
        self.start_chat()
        self.open_two_requests()
        self.page.run(
            """new MutationObserver(() => document.querySelector('#stops button')?.click())
            .observe(document.querySelector('#stops'), {childList: true})"""
        )
        self.decide("deny")
        self.assert_states("Done", WAITS)
        self.decide("deny")
        self.assert_states("Done", "Done")
        self.assertEqual(self.page.requests("/api/stop"), [])

    def test_the_notice_of_a_failed_stop_goes_when_the_answer_has_stopped(self):
        self.start_chat()
        for retry in self.press_stop, lambda: self.shell("headway cancel questions --all"):
            self.ask_and_hold(30)
            self.app.kill()
            self.press_stop()
            self.page.wait_text("#notice", "may still be running")
            self.start_app()
            self.wait_words("[role=alert]", "^Stop was not confirmed[^.]*. Press Stop again.$")
            self.assert_shows("Writing", 10)
            retry()
            self.assert_shows("Stopped", 10)
            self.page.wait_text("#notice", "^$")

    def use_up_buses(self):
        self.page.wait_text("form button", "Ask")
        url = f"127.0.0.1:{self.headwayd.port}/bus/answers.$n"
        create = f"curl -fs --oauth2-bearer $(cat web.token) -X PUT {url} --json {{}}"
        self.shell(f"n=0; while n=$((n + 1)); {create}; do :; done")
        self.page.command("Network.clearBrowserCookies")  # makes this a new user

    def test_a_quota_on_buses_is_a_refusal_and_no_outage(self):
        self.start_chat()
        self.use_up_buses()
        self.submit("Kept")
        self.page.wait_text("#notice", "^The chat has no room")
        self.assert_unsent("Kept")
        self.page.load(self.url)
        self.page.wait_text("#error", "The chat has no room")
        self.assertEqual(self.page.text("#outage"), "")

    def test_the_refusal_of_a_new_user_goes_when_there_is_room(self):
        self.start_chat()
        self.use_up_buses()
        self.submit("1")
        self.page.wait_text("#notice", "^The chat has no room")
        self.shell("headway close answers.1")
        self.wait_words("[role=alert]", "^$")
        self.press_unsent("again")
        self.assert_shows("Done", 1)

    def test_a_refusal_goes_when_its_cause_has_gone(self):
        self.start_chat({"QUESTION_MAX = 100_000": "QUESTION_MAX = 5"})
        self.shell("headway group pause questions writers")
        self.submit("123456")
        self.page.wait_text("#notice", "too long")
        self.press_unsent("dismiss")
        self.assertEqual(self.page.text("#notice"), "")
        for _ in range(10):
            self.call("ask", "1")
        self.type("1", "Enter")
        self.page.wait_text("#notice", "^You have 10 unanswered questions")
        self.type("2")
        self.assertIn("10 unanswered", self.page.text("#notice"))
        self.shell("headway group resume questions writers")
        self.page.wait_text("#notice", "^$")
        self.assert_field("2")

    @long(also_small=True)
    def test_questions_are_sent_and_answers_are_shown_as_they_were_written(self):
        self.start_chat()
        self.assert_field("")
        self.assertTrue(self.page.run("document.forms[0].question.placeholder"))
        self.tamper("ask", HOLD)
        self.type("1 red", "Enter", "Enter")
        self.type("2  <b>green</b>", "Enter", "Enter")
        self.type("2")
        self.page.run("proceed()")
        self.assert_states("Done", "Done")
        self.type("1", "Enter")
        self.assert_states("Done", "Done", "Done")
        questions = ["1 red", "2  <b>green</b>", "21"]
        self.assertEqual(self.list_jobs(), questions)
        self.assertEqual(self.page.text("h3"), " ".join(questions))
        self.assertEqual(self.page.text("article:last-child .text"), LAID_OUT)

    def test_a_question_that_fails_is_not_mixed_with_the_next(self):
        self.start_chat()
        self.assert_field("")
        self.tamper("ask", f"send => ({HOLD})({FAIL})")
        self.type("1 red", "Enter")
        self.type("2 gr")
        self.page.run("proceed()")
        self.page.wait_text("#notice", "may not have arrived")
        self.type("een", "Enter")
        self.assert_states("Done")
        self.assert_unsent("1 red")
        self.type("1 red", "Enter")
        self.assert_states("Done", "Done")
        self.assertEqual(self.page.text("#unsent"), "")
        self.tamper("ask", FAIL)
        self.type("3 blue", "Enter")
        self.page.wait_text("#notice", "may not have arrived")
        self.type("4 pink", "Enter")
        self.assert_states("Done", "Done", "Done")
        self.assertEqual(self.list_jobs(), ["2 green", "1 red", "4 pink"])

    def test_a_failed_question_stays_until_it_is_asked_again_or_dismissed(self):
        self.start_chat()
        self.assert_field("")
        self.app.kill()
        questions = "1 red", "2 green", "3 blue"
        for question in questions:
            self.type(question, "Enter")
            self.page.wait_text("#notice", "may not have arrived")
        self.assert_unsent(*questions)
        self.start_app()
        self.type("4 dra")
        self.press_unsent("again")
        self.assert_states("Done")
        self.page.wait_text("#unsent:not([aria-busy])", "Dismiss")
        # The second click of a double click meets the next row.
        self.page.run("for (const _ of [1, 2]) document.querySelector('[name=dismiss]').click()")
        self.assert_unsent("3 blue")
        self.assert_field("4 dra")
        self.assertEqual(self.list_jobs(), ["1 red"])

    def test_a_new_login_removes_unsent_text(self):
        self.start_chat()
        self.assert_field("")
        self.check_that_a_new_login_removes_unsent_text()

    def test_a_question_is_asked_once_although_the_application_has_forgotten_it(self):
        self.start_chat()
        self.assert_field("")
        self.lose_response_and_application("1")
        self.start_app()
        self.type("1", "Enter")
        self.page.wait_text("#notice", "already arrived")
        self.assertEqual(self.list_jobs(), ["1"])

    def test_a_question_whose_response_is_lost_is_asked_once(self):
        self.start_chat()
        self.assert_field("")
        self.wait_readers(self.call("watch")["bus"], 1)
        # The page cannot learn that the question has arrived until it gets the list.
        self.tamper("list", HOLD)
        self.tamper("ask", LOSE_RESPONSE)
        self.type("1", "Enter")
        self.page.wait_text("#notice", "may not have arrived")
        self.tamper("ask", LOSE_RESPONSE)
        self.press_unsent("again")
        self.page.wait_text("#notice", "may not have arrived")
        harness.wait_for(lambda: self.page.run("'proceed' in window"), "the call for the list")
        self.page.run("proceed()")
        self.assert_states("Done")
        self.assert_unsent()
        self.assertEqual(self.page.text("#notice"), "")
        self.type("1", "Enter")
        self.assert_states("Done", "Done")
        self.assertEqual(self.list_jobs(), ["1", "1"])

    def test_a_notice_about_a_request_goes_with_that_request(self):
        self.start_chat()
        self.submit("1 push")
        self.tamper("allow", FAIL)
        self.decide("allow")
        self.page.wait_text("#notice", "decision may not have arrived")
        (topic,) = self.call("watch")["requests"]
        self.call("deny", topic)  # as another tab does
        self.assert_states("Done")
        self.assertEqual(self.page.text("#notice"), "")

        self.submit("2 push")
        self.tamper("allow", HOLD)
        self.decide("allow")
        (topic,) = self.call("watch")["requests"]
        self.call("deny", topic)
        self.page.run("proceed()")
        self.page.wait_text("#notice", "already decided")
        self.assert_states("Done", "Done")
        self.call("ask", "3 push")
        self.assert_states("Done", "Done", WAITS)
        self.assertEqual(self.page.text("#notice"), "")

    def test_a_tab_follows_a_new_login(self):
        self.start_chat()
        self.submit("1 push")
        self.assert_states(WAITS)
        self.page.command("Network.clearBrowserCookies")
        self.submit("2")
        self.assert_states("Done")
        self.assertEqual(self.page.text("h3, fieldset, #stops p"), "2")

        self.page.command("Network.clearBrowserCookies")
        self.call("ask", "3")  # as another tab does
        self.page.run("dispatchEvent(new Event('focus'))")
        self.assert_shows("Done", 3)
        self.assertEqual(self.page.text("h3"), "3")

    def hold_question(self, hook):
        self.assert_field("")
        self.tamper("ask", hook)
        self.type("1", "Enter")
        self.wait_held()

    def notice_login(self):
        """While a call hangs, only another one can tell the page, such as that for a ticket."""
        self.page.run("import('/api.js').then(({call}) => call('ticket'))")

    def test_a_queued_question_is_not_asked_under_a_new_login(self):
        self.start_chat()
        self.hold_question(HOLD_RESPONSE)
        self.page.wait_text("h3", "^1$")
        self.type("2 secret", "Enter")
        self.change_login()
        self.page.run("proceed()")
        self.page.wait_text("h3", "^(?!1$)")
        self.wait_words("#unsent, #notice", DROPPED)
        self.submit("3")
        self.assert_shows("Done", 3)
        self.assertEqual(self.list_jobs(), ["1", "3"])
        self.assertEqual(self.page.text("#unsent, #notice").strip(), "")

    def test_a_repeated_question_is_not_asked_under_a_new_login(self):
        self.start_chat()
        self.ask(1)
        self.repeat_a_question_across_a_new_login()
        self.page.wait_text("h3", "^(?!Count)")
        self.assertEqual(self.list_jobs(), ["Count to 1"])
        self.wait_words("#unsent, #notice", DROPPED)

    def test_a_new_user_hears_of_a_question_that_was_queued_under_the_old_login(self):
        self.start_chat()
        self.hold_question(HOLD_RESPONSE)
        self.page.wait_text("h3", "^1$")
        self.change_login()
        self.type("2", "Enter")
        self.page.run("proceed()")
        self.page.wait_text("h3", "^$")
        self.wait_words("#unsent, #notice", DROPPED)
        self.assertEqual(self.list_jobs(), ["1"])

    def test_a_new_user_hears_of_a_question_that_failed_in_an_outage(self):
        self.start_chat()
        self.assert_field("")
        self.tamper("watch", HOLD)  # so that the page misses the login
        self.change_login()
        self.tamper("ask", "() => Promise.resolve(new Response('', {status: 502}))")
        self.type("2", "Enter")
        self.assert_unsent("2")
        self.notice_login()
        self.wait_words("#unsent, #notice", DROPPED_IN_DOUBT)

    def test_a_late_check_does_not_bring_back_the_previous_bus(self):
        self.start_chat()
        self.assert_field("")
        check = "import('/stream.js').then(async page => (await page.checkLogin(), page.bus))"
        self.tamper("watch", HOLD_RESPONSE)
        self.page.run(f"void (window.late = {check})")
        self.wait_held()
        self.change_login()
        bus = self.page.run(check)
        self.assertEqual(self.page.run("proceed(); late"), bus)

    def test_a_late_refusal_is_not_shown_to_the_next_user(self):
        self.start_chat()
        self.hold_question(f"send => ({HOLD})({TOO_LARGE})")
        self.change_login()
        self.notice_login()
        self.page.run("proceed()")
        self.submit("3")
        self.assert_shows("Done", 3)
        self.assertEqual(self.page.text("#unsent"), "")

    def test_a_late_response_does_not_bring_back_the_previous_login(self):
        self.start_chat()
        self.assert_field("")
        self.tamper("stop", HOLD_RESPONSE)
        self.page.run("void import('/api.js').then(({call}) => window.late = call('stop', '1'))")
        self.wait_held()
        self.change_login()
        self.notice_login()
        self.tamper("ask", TOO_LARGE)
        self.type("2", "Enter")
        self.assert_unsent("2")
        self.type("my draft")
        self.page.run("dispatchEvent(new Event('blur')); proceed(); late")
        self.assertEqual((self.page.text("#unsent span"), self.field()), ("2", "my draft"))

    def test_the_first_question_of_a_new_login_is_kept_if_the_application_fails(self):
        self.start_chat(CRASH)
        self.ask(1)
        self.assert_shows("Done", 1)
        self.tamper("watch", HOLD)  # so that only the question can tell the page
        self.change_login()
        self.submit("crash")
        self.assert_unsent("crash")
        self.assertEqual(self.call("ask", "crash"), 500)
        self.wait_held()
        self.page.run("proceed()")
        self.page.wait_text("h3", "^$")
        self.assertEqual(self.page.text("#unsent span"), "crash")

    def test_a_flood_leaves_the_page_time_for_its_user(self):
        self.start_chat()
        self.assert_field("")
        self.wait_readers(self.call("watch")["bus"], 1)
        self.tamper("list", HOLD)  # so that the events pile up
        self.submit("1000 lines")
        harness.wait_for(lambda: self.page.run("'proceed' in window"), "the call for the list")
        self.shell("headway wait questions")
        self.page.run(f"{SLOW_DEVICE} proceed()")
        self.assert_states("Done")
        self.assertLess(self.page.run("longest"), 100)

    def test_only_a_running_answer_has_stop_after_a_flood(self):
        self.start_chat(LONG_LEASE)
        self.ask(2)
        self.assert_shows("Done", 2)
        self.ask_and_hold(30)
        self.drop_stored_answers()
        self.page.load(self.url)
        self.assert_states(*["No longer available"] * 2)
        self.assertEqual(self.page.text("#stops span"), "Count to 30")
        self.page.hover("form button")
        self.release()
        self.page.wait_text("#stops span", "^$")

    def test_a_refusal_gives_its_reason_and_keeps_the_question(self):
        self.start_chat()
        self.worker.kill()
        self.assert_field("")
        self.page.run("document.querySelector('#unsent').hidden = true")  # saves its layout
        # nginx refuses the second of these.
        for size, reason in (100_001, "too long.* 100000 characters"), (1_100_000, r"too long\.$"):
            self.page.run("document.forms[0].question.style.display = 'none'")  # saves its layout
            self.submit("x" * size)
            self.page.wait_text("#notice", reason)
            kept = "document.querySelector('#unsent p:last-child span').textContent.length"
            self.assertEqual(self.page.run(kept), size)
        self.page.load(self.url)
        for _ in range(10):
            self.call("ask", "1")
        self.submit("The eleventh")
        self.page.wait_text("#notice", "^You have 10 unanswered questions")
        self.assert_unsent("The eleventh")
        self.assert_states(*["Waiting"] * 10)
        self.press_stop()
        self.assert_states(*["Waiting"] * 9, "Stopped")
        self.assertEqual(self.page.text("#notice"), "")
        self.press_unsent("again")
        self.page.wait_text("article:last-child h3", "^The eleventh$")
        self.assert_field("")
        self.assertEqual(self.page.text("[role=alert]").strip(), "")

    def test_an_open_tab_follows_the_question_of_another(self):
        self.start_chat()
        self.page.wait_text("form button", "Ask")
        first = self.page
        self.open(self.url)
        self.shell("headway group pause questions writers")
        self.submit("2 push")
        self.assert_states("Waiting")
        self.page = first
        self.page.command("Page.bringToFront")
        self.page.wait_text("h3", "^2 push$")
        self.shell("headway group resume questions writers")
        self.assert_states(WAITS)
        self.decide("allow")
        self.assert_states("Done")
        self.wait_words(".text", "^1 2 Pushed.$")

    def test_an_unfinished_answer_hides_no_later_one(self):
        self.start_chat()
        self.ask_and_hold(30)
        self.submit("1 push")
        self.decide("allow")
        self.ask_and_hold(20)
        self.assertEqual(len(self.page.requests("/events")), 1)
        # Firefox ends the stream as a navigation begins, so the old page can still reconnect.
        self.page.load("about:blank")
        n_earlier = len(self.page.requests("/events"))
        self.page.load(self.url)
        self.assert_states("Writing", "Done", "Writing")
        self.assertEqual(self.page.text("#requests"), "")
        self.assertEqual(len(self.page.requests("/events")), n_earlier + 1)
        self.press_stop()
        self.assert_states("Writing", "Done", "Stopped")
        self.release()
        self.wait_words(".text", f"^{counted(30)} 1 Pushed. {counted(10)}$")

    @long(also_small=True)
    def test_answers_can_be_read_and_stopped_after_a_restart_of_the_application(self):
        self.start_chat()
        self.ask_and_hold(30)
        self.ask(2)
        self.assert_shows("Done", 2)
        self.ask_and_hold(20)
        self.app.kill()
        self.page.wait_text("#outage", "unreachable")
        self.submit("Kept")
        self.page.wait_text("#notice", "may not have arrived")
        self.assert_unsent("Kept")
        self.start_app()
        self.page.wait_text("#outage", "^$")
        self.press_stop()
        self.assert_states("Writing", "Done", "Stopped")
        self.page.load(self.url)
        self.page.wait_text("h3", "^Count to 30 Count to 20$")
        self.assert_states("Writing", "Stopped")
        self.release()
        self.assert_states("Done", "Stopped")
        self.wait_words(".text", f"^{counted(30)} {counted(10)}$")

    def test_an_idle_page_says_that_the_server_is_unreachable_until_it_is_back(self):
        self.start_chat({"PATIENCE_MS = 5000": "PATIENCE_MS = 1000"})
        self.ask(2)
        self.assert_shows("Done", 2)
        self.headwayd.end(signal.SIGKILL)
        self.page.wait_text("#outage", "unreachable")
        self.headwayd.start()
        self.page.wait_text("#outage", "^$")
        self.nginx.kill()
        self.page.wait_text("#outage", "unreachable")
        self.start_nginx()
        self.page.wait_text("#outage", "^$")
        self.ask(3)
        self.assert_shows("Done", 3)

    def test_a_turn_whose_lease_expires_after_its_tool_may_have_run(self):
        hangs = {
            "  return run;": "  await setTimeout(1e6);\n  return run;",
            "    return run\n": "    await asyncio.sleep(1000)\n            return run\n",
        }
        self.start_chat(hangs)
        self.submit("1 push")
        self.decide("allow")
        self.wait_words(".text", "^1 Pushed.$")
        self.worker.kill()
        self.assert_states(INTERRUPTED)

    def test_a_phone_shows_long_words_and_the_request(self):
        self.start_chat({**LONG_LEASE, "git push": "git push " + "y" * 100})
        self.use_phone()
        self.submit(f"1 push {'x' * 2000}")
        self.assert_states(WAITS)
        for box in self.find_boxes("article output, fieldset, input, form button"):
            self.assertTrue(0 <= box["top"] < box["bottom"] <= 640 and box["right"] <= 360, box)
        is_wide = "element => element.scrollWidth > 360"
        self.assertFalse(self.page.run(f"[...document.querySelectorAll('*')].some({is_wide})"))

    def test_limits_count_whole_characters(self):
        self.start_chat()
        self.worker.kill()
        self.page.wait_text("form button", "Ask")
        self.page.load(f"{self.url}api.js")  # a document that does not lay out the questions
        for question in "😀" * 100_000, "1":
            self.call("ask", question)
        questions = [answer["question"] for answer in self.call("list")]
        self.assertEqual(json.dumps(questions), json.dumps(["😀" * 1000, "1"]))

    def test_a_shortened_question_ends_with_a_whole_character(self):
        self.start_chat()
        self.worker.kill()
        self.page.wait_text("form button", "Ask")
        start = "x" * 999
        for end in "👩\u200d👩\u200d👧", "e\u0301", "🇩🇪", "x":
            self.call("ask", start + end)
        self.call("ask", "1")
        self.page.load(self.url)
        self.page.wait_text("h3", f"^({start}… ){{3}}{start}x 1$")

    def test_a_full_queue_is_a_refusal_and_no_outage(self):
        self.start_chat({"RETRY_MS = 2000": "RETRY_MS = 100"})
        self.worker.kill()
        self.page.wait_text("form button", "Ask")
        self.shell("headway set questions --keep-bytes=1048576")
        url = f"127.0.0.1:{self.headwayd.port}/bus/questions/events"
        curl = f"curl -fs --oauth2-bearer $(cat web.token) {url} --json @-"
        # One topic cannot take all of the queue, so each filler has its own.
        for size in 50_000, 2000, 1:
            filler = f"""printf '{{"topic": "t{size}-%d", "data": "%{size}s"}}' $n"""
            self.shell(f"n=0; while n=$((n + 1)); {filler} | {curl}; do :; done")
        self.submit("Kept")
        self.wait_words("[role=alert]", "^Too many questions are waiting")
        self.assert_unsent("Kept")
        n_checks = len(self.page.requests("/api/watch"))
        harness.wait_for(lambda: self.page.requests("/api/watch")[n_checks + 2 :], "three checks")
        self.assertIn("Too many", self.page.text("#notice"))
        self.shell("headway cancel questions --all")
        self.wait_words("[role=alert]", "^$")
        self.assert_unsent("Kept")
        self.press_unsent("again")
        self.assert_states("Waiting")
        self.wait_words("[role=alert], #unsent", "^$")


@long
class NodeTest(Scenarios, PageCase):
    language = "node"


@long
class PythonTest(Scenarios, PageCase):
    language = "python3"


if __name__ == "__main__":
    require(chromium.find() or "chromium", "nginx", "npm packages", "module:httpx")
    harness.main()
