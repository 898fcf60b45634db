#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The live page in Chromium: a click acts on the row that the user saw, and rows tell the truth."""
import importlib
import json

import chromium
import harness
from access_case import AccessCase
from support import require

test_jobs = importlib.import_module("test-page-jobs")


class RowsCase(test_jobs.JobsCase):
    def wait_focus(self, text):
        row = 'document.activeElement.closest("tr")?.innerText ?? ""'
        harness.wait_for(lambda: text in self.page.run(row), f"the focus in the row of {text}")


class HoldTest(RowsCase):
    def test_cancel_acts_on_the_job_under_the_pointer(self):
        self.begin(12)
        self.open_page()
        self.wait_jobs(*range(1, 13))
        place = self.page.hover("#job-rows tr:nth-child(4) .cancel")
        self.work("ack", receipts=self.take(1))
        # A reason makes the row taller, and the first failure adds a card above the list.
        self.work("nack", receipts=self.take(2), retry=False, reason="no")
        self.page.wait_text("#trouble", "2 failed")
        self.page.wait_text("#job-rows .badge", "^done failed failed waiting")
        self.page.click_at(*place, 1)
        self.page.wait_text("#outcome", r"^Jobs cancelled: 1 \(#4\)$")
        self.assertEqual(self.states(), "dffc" + "w" * 8)
        self.wait_jobs(*range(5, 13))

    def test_a_button_that_appears_does_not_take_the_place_of_another(self):
        self.begin(2)
        self.open_page()
        place = self.page.hover("#job-rows .cancel")
        self.work("nack", receipts=self.take(1), delayMs=600_000)
        self.page.wait_text("#job-rows .badge", "^retrying waiting$")
        self.page.click_at(*place, 1)
        self.page.wait_text("#job-rows .badge", "^cancelled waiting$")

    def test_rows_hold_still_under_the_focus(self):
        self.begin(3)
        self.open_page()
        self.wait_jobs(1, 2, 3)
        self.page.tab_to("#job-rows .cancel")
        self.take(1)
        self.page.wait_text("#job-rows .badge", "^running waiting waiting$")
        self.page.press("Enter")
        self.page.wait_text("#outcome", r"\(#1\)$")
        self.page.wait_text("#job-rows .badge", "^cancelling waiting waiting$")
        self.wait_focus("#1")
        self.page.run('document.getElementById("job-topic").focus()')
        self.wait_jobs(2, 3)

    def test_a_shortcut_of_the_desktop_does_not_hold_the_rows(self):
        self.begin(3)
        self.open_page()
        self.page.click("#job-rows tr:nth-child(3) input")
        # Of Alt+Tab, the page gets only the first key.
        self.page.command("Input.dispatchKeyEvent", type="rawKeyDown", key="Alt", modifiers=1)
        self.take(1)
        self.wait_jobs(2, 3)

    def test_a_finger_confirms_the_job_that_it_cancels(self):
        self.begin(3)
        self.open_page()
        place = self.page.hover("#job-rows .cancel")
        self.look_away()
        self.take(1)
        self.wait_jobs(2, 3)
        for kind, points in ("touchStart", [dict(zip("xy", place))]), ("touchEnd", []):
            self.page.command("Input.dispatchTouchEvent", type=kind, touchPoints=points)
        self.page.wait_text("#question-filter", "^#2$")
        self.assertEqual(self.states(), "rww")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", r"\(#2\)$")
        self.assertEqual(self.states(), "rcw")

    def test_the_schedule_holds_still(self):
        self.shell("for n in 1 2 3; do headway pub news tea$n 1 --in=${n}h --key=k$n; done")
        self.open_page()
        self.page.click("#to-jobs")
        place = self.page.hover("#schedule-rows tr:nth-child(2) .cancel")
        self.call("news/scheduled?key=k1", "DELETE")
        self.page.wait_text("#tabs", "Scheduled 2")
        self.page.wait_text("#schedule-rows .departed", "tea1")
        self.page.click_at(*place, 1)
        self.page.wait_text("#question-filter", "^tea2")

    def test_the_groups_hold_still(self):
        self.shell("headway create photos --queue")
        self.shell("for name in a b c; do headway group create photos $name; done")
        self.open_page()
        place = self.page.hover("#groups li:nth-child(3) .switch")
        self.call("photos/groups/a", "DELETE")
        self.page.wait_text("#groups .departed b", "^a$")
        self.page.click_at(*place, 1)
        self.look_away()
        self.page.wait_text("#groups", r"(?s)^b\s.*Pause group\s+c\s.*Resume group$")

    def test_a_new_card_does_not_move_the_groups(self):
        self.begin(1)
        self.shell("for name in a b; do headway group create photos $name; done")
        self.shell("headway cancel photos --all")
        self.open_page()
        self.page.wait_text("#healthy", "No trouble with jobs")
        self.page.click("#to-events")  # where the cards are tall, and the groups are below them
        selector = "#groups li:nth-child(2) .switch"
        place = self.page.hover(selector)
        top = f"Math.round(document.querySelector({selector!r}).getBoundingClientRect().top)"
        before = self.page.run(top)
        self.shell("headway group pause photos thumbnails")
        self.page.wait_text("#trouble", "paused")
        self.assertEqual(self.page.run(top), before)
        self.page.click_at(*place, 1)
        self.page.wait_text("#groups .switch", "^Pause group Resume group Resume group$")
        self.look_away()
        harness.wait_for(lambda: self.page.run(top) > before, "the groups to make room")


class AllTest(RowsCase):
    def assert_changes_counted(self, button, question, add_job, states):
        self.open_page()
        self.page.click(button)
        self.page.wait_text("#question", question)
        add_job()
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", r": 2 \(#1 #2\)$")
        self.assertEqual(self.states(), states)

    def test_discard_all_spares_a_job_that_fails_after_the_question(self):
        self.begin(3)
        self.fail_jobs(2)
        question = "^Discard all failed .* 2 in total"
        self.assert_changes_counted("#cancel-jobs", question, lambda: self.fail_jobs(1), "ccf")

    def test_retry_all_spares_a_job_that_fails_after_the_question(self):
        self.begin(3)
        self.fail_jobs(2)
        question = "^Retry all failed .* 2 in total"
        self.assert_changes_counted("#retry-jobs", question, lambda: self.fail_jobs(1), "wwf")

    def test_cancel_all_names_the_state_and_spares_a_later_job(self):
        self.begin(2)
        question = "^Cancel all waiting .* 2 in total"
        self.assert_changes_counted("#cancel-jobs", question, lambda: self.add_photos(3, 3), "ccw")

    def test_cancel_all_takes_more_jobs_than_one_request_can_name(self):
        self.begin(4100)
        self.open_page()
        self.page.click("#cancel-jobs")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", r"^Jobs cancelled: 4\D?100 \(")

    def test_the_topic_filter_applies_while_it_is_typed(self):
        self.begin(2)
        self.shell("headway pub photos video.new 1")
        self.open_page()
        self.page.click("#job-topic")
        self.page.type("video")
        self.wait_jobs(3)

    def test_a_phone_cancels_a_job_in_its_dialog_or_by_its_box(self):
        self.begin(3)
        self.open_page()
        self.look("light", 360, 740)
        self.page.click("#job-rows tr:nth-child(3) input")
        self.page.click("#cancel-jobs")
        self.wait_jobs(1, 2)
        self.page.click("#job-rows .open")
        self.page.click("#cancel-job")
        self.page.wait_text("#job-state", "cancelled")
        self.assertEqual(self.states(), "cwc")


class TruthTest(RowsCase):
    def test_a_job_that_is_opened_by_its_id_shows_every_group(self):
        self.begin(1)
        self.shell("headway group create photos faces")
        (job,) = self.call("photos/groups/faces/take")["jobs"]
        self.call("photos/groups/faces/ack", receipts=[job["receipt"]])
        self.fail_jobs(1)
        self.open_page()
        self.page.click("#job-id")
        self.page.type("1")
        self.page.press("Enter")
        self.page.wait_text("#job-state", "^failed$")
        self.page.wait_text("#job-groups", r"^faces\s+done\s+thumbnails\s+failed$")
        self.assert_accessible()
        for item, state in (1, "done"), (2, "failed"):
            self.page.click(f"#job-groups li:nth-child({item}) button")
            self.page.wait_text("#job-state", f"^{state}$")
        self.page.click("#retry-job")
        self.page.wait_text("#job-groups", r"^faces\s+done\s+thumbnails\s+waiting$")

    def test_the_jobs_of_a_deleted_group_go(self):
        self.begin(2)
        self.shell("headway group create photos faces; headway group create photos zoom")
        self.open_page()
        self.page.click("#groups [title^=thumbnails]")
        self.wait_jobs(1, 2)
        self.page.click("#job-rows .open")
        self.page.wait_text("#job-title", "#1$")
        self.call("photos/groups/thumbnails", "DELETE")
        self.page.wait_text("#job, #job-rows", "^$")
        self.page.wait_text("#tabs", "Waiting 0")
        self.assertEqual(self.page.run('document.getElementById("group").value'), "thumbnails")

    def test_a_scheduled_event_opens_with_all_its_data(self):
        data = {"text": "long " * 200, "big": 12345678901234567890}
        self.shell("headway pub news tea --in=1h", json.dumps(data))
        self.open_page()
        self.page.click("#to-jobs")
        self.page.click("#schedule-rows .topic")
        self.page.wait_text("#scheduled-title", "^tea")
        self.assertEqual(json.loads(self.page.text("#scheduled-event"))["event"]["data"], data)
        self.assert_accessible()
        self.page.press("Escape")
        self.wait_focus("tea")

    def test_a_queue_without_a_group_lists_its_events(self):
        self.shell("headway create photos --queue")
        self.add_photos(1, 2)
        self.open_page()
        self.wait_jobs(1, 2)
        self.page.wait_text("#jobs-advice", "no group yet")
        self.page.click("#tabs [value=all]")
        self.wait_jobs(2, 1)
        for selector in "#select-jobs", "#job-rows .open":
            self.assertEqual(self.page.text("#cancel-jobs, #retry-jobs, .cancel").strip(), "")
            self.page.click(selector)
        self.page.wait_text("#job-data", "IMG_0002")
        self.assertEqual(self.page.text("#cancel-job").strip(), "")
        self.shell("headway group create photos thumbnails")
        self.page.click("#cancel-job")
        self.page.wait_text("#job-state", "cancelled")

    def test_a_refused_event_is_trouble_until_it_is_removed(self):
        self.shell("headway create news")
        self.start(*"headway handle news --phase=pre --name=never -- false".split())
        harness.wait_for(lambda: "never" in self.shell("headway info news"), "the guard")
        self.shell("headway pub news coffee 1 --in=1h; headway pub news tea 1 --in=1h --key=tea")
        self.call("news/scheduled/advance", key="tea")
        harness.wait_for(lambda: "tea" in self.shell("headway scheduled news --refused"), "tea")
        self.open_page()
        self.page.wait_text("#trouble[data-tone=bad]", r"news\s+refused scheduled events: 1$")
        self.page.wait_text("#buses", r"(?s)1 scheduled.*1 refused")
        self.assertEqual(self.page.requests("/scheduled"), [])
        self.page.click("#trouble")
        self.page.wait_text("#tabs [data-tone=bad]", "Scheduled 2")
        self.page.wait_text("#schedule-rows", r"(?s)refused\s+tea.*denied.*coffee")
        self.page.click("#schedule-rows .cancel")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", "Removed from the schedule: 1")
        self.page.wait_text("#healthy", "No trouble with jobs")

    def test_the_view_does_not_change_by_itself(self):
        self.shell("headway create photos; headway group create photos thumbnails")
        self.shell("headway group pause photos thumbnails")
        self.add_photos(1, 1)
        self.open_page()
        self.wait_ids(1)
        self.shell("headway group resume photos thumbnails")
        self.fail_jobs(1)
        self.page.wait_text("#trouble", "1 failed")
        self.assertEqual(self.page.text("#jobs"), "")
        self.page.load(self.page.run("location.href"))
        self.wait_jobs(1)
        self.call("photos/groups/thumbnails", "DELETE")
        self.page.wait_text("#healthy", "No trouble with jobs")
        self.assertEqual(self.page.text("#stream"), "")

    def test_a_bus_with_a_group_and_a_refused_event_opens_on_its_schedule(self):
        self.shell("headway create news; headway group create news mail")
        self.start(*"headway handle news --phase=pre --name=never -- false".split())
        harness.wait_for(lambda: "never" in self.shell("headway info news"), "the guard")
        self.shell("headway pub news tea 1 --in=1h --key=tea")
        self.call("news/scheduled/advance", key="tea")
        harness.wait_for(lambda: "tea" in self.shell("headway scheduled news --refused"), "tea")
        self.link = self.new_link()
        self.open(self.link.replace("#", "?bus=news#"))
        self.page.wait_text("#board", "news")
        self.assertEqual(self.page.text("#stream .publish:not(.undecided *)"), "")
        self.page.wait_text("#schedule-rows", "tea")

    def test_removing_an_event_that_has_gone_says_so(self):
        self.shell("headway pub news tea 1 --in=1h --key=tea")
        self.open_page()
        self.page.click("#to-jobs")
        self.page.click("#schedule-rows .cancel")
        self.call("news/scheduled/advance", key="tea")
        harness.wait_for(lambda: "tea" in self.shell("headway log news"), "the event")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", "^Nothing was removed.*no longer")

    def test_a_question_does_not_outlast_the_last_bus(self):
        self.begin(1)
        self.open_page()
        self.page.click("#cancel-jobs")
        self.page.wait_text("#question", "photos")
        self.shell("headway close photos")
        self.page.wait_text("#empty", "No buses yet")
        self.page.wait_text("dialog", "^$")

    def test_the_jobs_stay_when_the_request_for_the_groups_meets_an_outage(self):
        self.begin(1)
        self.open_page()
        self.wait_jobs(1)
        self.page.run(
            "{ const real = fetch; window.failures = 0; "
            'fetch = (url, options) => url.includes("/groups?") ? Promise.reject(failures++) : real(url, options) };0'
        )
        harness.wait_for(lambda: self.page.run("failures") >= 2, "a repeated request")
        self.assertEqual(self.page.text("#job-rows .open, #groups b"), "thumbnails #1")

    def test_the_notice_of_an_outage_ends_with_it(self):
        self.begin(1)
        self.open_page()
        self.wait_jobs(1)
        for button, later in (".open", "^$"), (".cancel", "^Check whether your last change"):
            self.headwayd.end()
            self.page.wait_text("#connection", "unreachable")
            self.page.click(f"#job-rows {button}")
            self.page.wait_text("#jobs-refusal", "unreachable")
            self.headwayd.start()
            self.page.wait_text("#jobs-refusal", later)
            self.wait_jobs(1)

    def test_discard_all_says_how_many(self):
        self.begin(60)
        self.shell("seq 55 | headway pub photos video.new --lines")
        self.fail_jobs(115)
        self.open_page()
        for topic, count in ("", 115), ("video", 55):
            self.page.click("#job-topic")
            self.page.type(topic)
            self.page.press("Enter")
            self.page.click("#cancel-jobs")
            self.page.wait_text("#question", f", {count} in total")
            self.page.click("#confirm [autofocus]")

    def test_the_focus_returns_from_a_dialog_to_its_row(self):
        self.begin(3)
        self.open_page()
        self.page.click("#job-rows tr:nth-child(2) .topic")
        self.page.wait_text("#job-title", "#2$")
        self.page.click("#job [autofocus]")
        self.wait_focus("#2")
        # Only the focus of somebody who uses the keyboard holds the list.
        self.take(1)
        self.wait_jobs(2, 3)
        self.page.press("Enter")
        self.page.wait_text("#job-title", "#2$")
        self.page.tab_to("#cancel-job")
        self.page.press("Enter")
        self.page.wait_text("#job-state", "cancelled")
        self.page.press("Escape")
        self.wait_focus("#2")

    def test_the_cards_come_first_on_a_phone(self):
        self.begin(1)
        self.fail_jobs(1)
        self.open_page()
        self.look("light", 360, 740)
        self.wait_jobs(1)
        card, jobs = (
            self.page.run(f'document.getElementById("{id}").getBoundingClientRect().top')
            for id in ("trouble", "jobs")
        )
        self.assertTrue(0 < card < jobs, (card, jobs))


class SubscriberTest(AccessCase):
    """The page of a user of the system instance who may only subscribe."""

    def setUp(self):
        if RowsCase.is_firefox:
            self.skipTest("only with Chromium")
        super().setUp()
        self.run_system("uid:1 subscribe *", "uid:1 subscribe headway")

    def open_page(self):
        browser = chromium.Chromium()
        self.addCleanup(browser.tear_down)
        self.page = browser.open(self.client_of(1).manager("OpenPage")[0])
        self.addCleanup(self.page.close)
        self.page.wait_text("#rows .id", "^#1$")

    def list_refused_requests(self, bus):
        """First waits for a round of reports, which is the first to have the new bus @bus."""
        self.headway("create", bus)
        self.page.wait_text("#buses", bus)
        return self.page.run(
            """performance.getEntriesByType("resource").filter(each => each.responseStatus === 403)
            .map(each => new URL(each.name).pathname)"""
        )

    def test_a_queue_opens_on_its_events_without_a_refused_request(self):
        self.headway("create", "photos", "--queue")
        self.headway("group", "create", "photos", "thumbnails")
        self.headway("pub", "photos", "image.new", "1")
        self.open_page()
        self.assertEqual(self.list_refused_requests("first"), [])
        self.assertEqual(self.page.requests("/jobs?"), [])

    def test_scheduled_events_cause_no_refused_request(self):
        self.headway("pub", "news", "door", "1")
        self.headway("pub", "news", "tea", "1", "--in=1h")
        self.open_page()
        self.assertEqual(self.list_refused_requests("first"), [])
        self.page.click("#to-jobs")
        self.page.wait_text("#no-jobs", ".")
        # The user has asked for the waiting and the refused events, which is not repeated.
        self.list_refused_requests("second")
        self.assertEqual(self.list_refused_requests("third"), ["/bus/news/scheduled"] * 2)


if __name__ == "__main__":
    require(chromium.find() or "chromium", "npm packages")
    harness.main()
