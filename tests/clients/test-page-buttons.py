#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The buttons of the live page, in Chromium: each does what it says, and stays where it is."""
import importlib
import json

import chromium
import harness
from support import require

test_jobs = importlib.import_module("test-page-jobs")

# The jobs #1 to #7 that fill_tabs() creates.
JOBS = "done", "cancelled", "failed", "retrying", "postponed", "running", "waiting"
TABS = {
    "waiting": [7],
    "running": [6],
    "retrying": [4],
    "failed": [3],
    "done": [1],
    "cancelled": [2],
    "all": [7, 6, 5, 4, 3, 2, 1],
}
# The tab, the button, the start of its question, and the jobs that it changes.
ALL_BUTTONS = [
    ("waiting", "Cancel all", "Cancel all waiting jobs", [7]),
    ("running", "Cancel all", "Cancel all running jobs", [6]),
    ("retrying", "Cancel all", "Cancel all retrying jobs", [4]),
    ("retrying", "Retry all", "Retry all retrying jobs of photos that match,", [4]),
    ("failed", "Discard all", "Discard all failed jobs", [3]),
    ("failed", "Retry all", "Retry all failed jobs", [3]),
    ("all", "Cancel all", "Cancel all unfinished jobs", [4, 5, 6, 7]),
    ("all", "Retry all", "Retry all failed and retrying jobs", [3, 4]),
]
# The buttons of each job that has any.
JOB_BUTTONS = {
    3: ["Discard", "Retry"],
    4: ["Cancel", "Retry"],
    5: ["Cancel", "Retry"],
    6: ["Cancel"],
    7: ["Cancel"],
}


def action_of(label):
    return "retry" if label.startswith("Retry") else "cancel"


class ButtonCase(test_jobs.JobsCase):
    def fill_tabs(self):
        self.begin(7)
        done, cancelled, failed, retrying, postponed, _ = self.take(6)
        self.work("ack", receipts=[done])
        self.work("nack", receipts=[cancelled, failed], retry=False, reason="no")
        self.work("nack", receipts=[retrying], delayMs=600_000)
        self.work("nack", receipts=[postponed], release=True, delayMs=600_000)
        self.call("photos/jobs/cancel", ids=[2])

    def exact_states(self):
        jobs = map(json.loads, self.shell("headway jobs photos --all --json").splitlines())
        return [
            next((flag for flag in ("cancelling", "postponed") if job.get(flag)), job["state"])
            for job in jobs
        ]

    def assert_changed(self, action, ids):
        def state_after(id):
            if action == "retry":
                return "waiting"
            return "cancelling" if JOBS[id - 1] == "running" else "cancelled"

        self.assertEqual(
            self.exact_states(),
            [state_after(id) if id in ids else state for id, state in enumerate(JOBS, 1)],
        )

    def choose_tab(self, tab):
        self.page.click(f"#tabs [value={tab}]")
        self.wait_jobs(*TABS[tab])

    def row_of(self, tab, id):
        return f"#job-rows tr:nth-child({TABS[tab].index(id) + 1})"

    def labels(self, selector):
        return " ".join(self.page.text(selector).split())

    def box(self, selector):
        return self.page.run(
            f"""{{ const box = document.querySelector({selector!r}).getBoundingClientRect();
            [box.left, box.top, box.right, box.bottom].map(Math.round) }}"""
        )


class TableTest(ButtonCase):
    """Crosses every tab with every button."""

    def record_changes(self):
        """Answers changes in the place of headwayd, so that one set of jobs serves all buttons."""
        self.page.run(
            """{ const real = fetch; window.changes = [];
            fetch = (url, options) => {
              const action = /jobs\\/(retry|cancel)/.exec(url)?.[1];
              if (!action) return real(url, options);
              const selector = JSON.parse(options.body);
              changes.push([action, selector]);
              return Promise.resolve(Response.json({count: selector.ids.length}));
            } };0"""
        )

    def assert_sent(self, action, ids):
        """Checks which jobs the recorded changes select, by their ids and states."""
        self.page.wait_text("#outcome", rf": {len(ids)} \(")
        selected = []
        for sent, selector in self.page.run("changes.splice(0)"):
            self.assertEqual((sent, selector["group"]), (action, "thumbnails"))
            for id in selector["ids"]:
                is_postponed = JOBS[id - 1] == "postponed"
                self.assertIn("retrying" if is_postponed else JOBS[id - 1], selector["states"])
                self.assertEqual(selector.get("postponed", is_postponed), is_postponed)
                selected.append(id)
        self.assertEqual(sorted(selected), ids)

    def press(self, selector, label, id):
        self.page.click(selector)
        if label == "Discard":
            self.page.wait_text("#confirm", rf"cannot be undone.\s+#{id}\s+Discard")
            self.page.click("#confirmed")
        self.assert_sent(action_of(label), [id])

    def visit_jobs(self):
        """Yields the row, the id and the buttons of each job on each tab."""
        self.fill_tabs()
        self.open_page()
        self.record_changes()
        for tab, ids in TABS.items():
            self.choose_tab(tab)
            for id in ids:
                yield self.row_of(tab, id), id, JOB_BUTTONS.get(id, [])

    def test_the_buttons_for_all_jobs_on_every_tab(self):
        self.fill_tabs()
        self.open_page()
        self.record_changes()
        for tab in TABS:
            self.choose_tab(tab)
            buttons = [row[1:] for row in ALL_BUTTONS if row[0] == tab]
            self.assertEqual(
                self.labels("#retry-jobs, #cancel-jobs"), " ".join(row[0] for row in buttons), tab
            )
            for label, question, ids in buttons:
                self.page.click(f"#{action_of(label)}-jobs")
                self.page.wait_text("#confirm", rf"(?s)^{question}.* {len(ids)} in total.*{label}")
                self.page.click("#confirmed")
                self.assert_sent(action_of(label), ids)
        self.page.click("#tabs [value=scheduled]")
        self.page.wait_text("#schedule-rows", "#5")
        self.assertEqual(self.labels("#retry-jobs, #cancel-jobs"), "")

    def test_the_buttons_of_a_row_on_every_tab(self):
        for row, id, buttons in self.visit_jobs():
            self.assertEqual(self.labels(f"{row} :is(.cancel, .retry)").split(), buttons)
            for label in buttons:
                self.press(f"{row} .{action_of(label)}", label, id)

    def test_the_buttons_of_a_selection_on_every_tab(self):
        for row, id, buttons in self.visit_jobs():
            for label in buttons or [None]:
                self.page.click(f"{row} input")
                self.assertEqual(
                    self.labels("#retry-jobs, #cancel-jobs"),
                    " ".join(f"{each} 1 selected" for each in buttons),
                )
                if label:
                    self.press(f"#{action_of(label)}-jobs", label, id)
                else:
                    self.page.click(f"{row} input")

    def test_the_buttons_in_the_dialog_of_every_job(self):
        self.fill_tabs()
        self.open_page()
        self.record_changes()
        self.choose_tab("all")
        for id in TABS["all"]:
            self.page.click(f"{self.row_of('all', id)} .open")
            self.page.wait_text("#job-title", f"#{id}$")
            buttons = JOB_BUTTONS.get(id, [])
            shown = self.labels("#retry-job, #cancel-job").replace("Cancel job", "Cancel")
            self.assertEqual(sorted(shown.split()), buttons)
            for label in buttons:
                self.press(f"#{action_of(label)}-job", label, id)
            self.page.click("#job [autofocus]")


class OutcomeTest(ButtonCase):
    def open_all(self):
        self.fill_tabs()
        self.open_page()
        self.choose_tab("all")

    def select(self, *ids):
        for id in ids:
            self.page.click(f"{self.row_of('all', id)} input")

    def test_retry_all_on_all_spares_postponed_jobs_and_says_when_nothing_is_left(self):
        self.open_all()
        self.page.click("#retry-jobs")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", r"queued again: 2 \(#3 #4\)$")
        self.assert_changed("retry", [3, 4])
        self.page.click("#retry-jobs")
        self.page.wait_text("#outcome", "^None of the matching jobs can be retried$")
        self.assertEqual(self.page.text("#confirm"), "")

    def test_retry_all_on_all_counts_the_retrying_jobs_after_too_many_failed_ones(self):
        self.open_all()
        self.page.run(
            """{ const real = fetch;
            fetch = async (url, options) => !url.includes("state=failed&") ? real(url, options) :
              Response.json({...await (await real(url, options)).json(), next: 0, more: true}) };0"""
        )
        self.page.click("#retry-jobs")
        self.page.wait_text("#question", "2 in total.*The search stopped")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", r"queued again: 2 \(#3 #4\)$")

    def test_a_mixed_selection_names_what_it_ends_and_what_it_skips(self):
        self.open_all()
        self.select(1, 3, 6, 7)
        self.page.click("#cancel-jobs")
        self.page.wait_text("#question-filter", "^to cancel: #7 #6 · to discard: #3$")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", r"or discarded: 3 \(#7 #6 #3\) · skipped: #1 \(done\)$")
        self.assert_changed("cancel", [3, 6, 7])
        self.page.wait_text("#cancel-jobs", "^Cancel all$")

    def test_a_retry_of_a_mixed_selection_names_what_it_skips(self):
        self.open_all()
        self.select(2, 3, 7)
        self.assertEqual(
            self.labels("#retry-jobs, #cancel-jobs"), "Cancel 2 selected Retry 1 selected"
        )
        self.page.click("#retry-jobs")
        self.page.wait_text(
            "#outcome", r"again: 1 \(#3\) · skipped: #7 \(waiting\) #2 \(cancelled\)$"
        )
        self.assert_changed("retry", [3])

    def test_a_job_that_ends_during_the_question_is_named_as_skipped(self):
        self.open_all()
        self.select(3, 7)
        self.page.click("#cancel-jobs")
        self.page.wait_text("#question-filter", "#7")
        self.work("ack", receipts=self.take(1))
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", r"^Jobs discarded: 1 \(#3\) · skipped: #7 \(done\)$")

    def test_remove_spares_a_postponed_job_that_has_started_during_the_question(self):
        self.begin(1)
        self.work("nack", receipts=self.take(1), release=True, delayMs=600_000)
        self.open_page()
        self.page.click("#schedule-rows .cancel")
        self.call("photos/jobs/retry", ids=[1])
        self.take(1)
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", "^Nothing was removed")
        self.assertEqual(self.exact_states(), ["running"])


class PlaceTest(ButtonCase):
    def test_a_second_click_on_the_edge_of_retry_does_not_cancel(self):
        self.begin(1)
        self.fail_jobs(1)
        self.open_page()
        self.page.click("#job-rows .open")
        _, y = self.page.hover("#retry-job")
        x = self.box("#retry-job")[2] - 2
        self.page.point_at(x, y)
        self.page.click_at(x, y, 1)
        self.page.wait_text("#job-state", "waiting")
        self.assertFalse(self.page.run(f"document.elementFromPoint({x}, {y}).matches('button')"))
        self.page.click_at(x, y, 1)
        self.assertEqual(self.states(), "w")

    def assert_buttons_stay(self, language, *look):
        """Compares the places of the buttons of a failed job with those of the same job in the
        queue, without a pointer that holds them."""

        def places():
            top = self.box("#jobs")[1]
            boxes = {name: self.box(name) for name in ("#cancel-job", "#job [autofocus]")}
            for name in "#job-topic", "#cancel-jobs":
                left, y, right, _ = self.box(name)
                boxes[name] = left, y - top, right
            _, row_top, _, row_bottom = self.box("#job-rows tr")
            boxes["row"] = self.box("#job-rows .cancel")[::2], row_bottom - row_top
            return boxes

        self.begin(1)
        self.work("nack", receipts=self.take(1), retry=False, reason="no")
        self.open_page(language=language)
        self.look("light", *look)
        self.page.click("#tabs [value=all]")
        self.page.click("#job-rows input")
        self.page.click("#job-rows .open")
        self.page.wait_text("#job-reason", "no")
        self.look_away()
        before = places()
        self.page.run('document.getElementById("retry-job").click()')
        self.page.wait_text("#job-state", "^wa")
        self.page.wait_text("#job-rows .badge", "^wa")
        self.assertEqual(places(), before)

    def test_buttons_keep_their_places_when_a_job_changes(self):
        self.assert_buttons_stay("en-US", 1360, 820)

    def test_buttons_keep_their_places_in_german_on_a_small_screen(self):
        self.assert_buttons_stay("de-DE", 700, 900)

    def test_the_german_badges_fit_into_their_column(self):
        self.fill_tabs()
        self.open_page(language="de-DE")
        self.choose_tab("all")
        cut = """[...document.querySelectorAll("#job-rows .badge")].filter(badge =>
            badge.getBoundingClientRect().right > badge.parentElement.getBoundingClientRect().right
            ).map(badge => badge.textContent)"""
        for width in 1360, 700, 360:
            self.look("light", width, 820)
            self.assertEqual(self.page.run(cut), [], width)

    def test_a_tab_stays_under_the_pointer_when_the_counters_grow(self):
        self.begin(1)
        self.open_page()
        self.page.hover("#tabs [value=failed]")
        before = self.box("#tabs [value=failed]")
        self.add_photos(2, 1000)
        self.page.wait_text("#tabs", "Waiting 1,000")
        self.assertEqual(self.box("#tabs [value=failed]"), before)
        self.look_away()
        harness.wait_for(lambda: self.box("#tabs [value=failed]") > before, "the tab to make room")

    def test_a_new_card_does_not_move_the_bar_under_the_pointer(self):
        self.shell("headway create photos; headway group create photos thumbnails")
        self.open_page()
        self.page.wait_text("#groups", "thumbnails")
        self.page.hover("#stream .publish")
        before = self.box("#stream .publish"), self.box("#pause")
        self.shell("headway group pause photos thumbnails")
        self.page.wait_text("#trouble", "paused")
        self.assertEqual((self.box("#stream .publish"), self.box("#pause")), before)
        self.look_away()
        harness.wait_for(lambda: self.box("#stream .publish") > before[0], "the bar to make room")

    def test_the_badge_of_a_group_does_not_move_its_button(self):
        self.begin(0)
        self.open_page()
        place = self.page.hover("#groups .switch")
        before = self.box("#groups .switch")[:2]
        self.page.click_at(*place, 1)
        self.page.wait_text("#groups", "paused")
        self.assertEqual(self.box("#groups .switch")[:2], before)


class WaitTest(ButtonCase):
    def publish_past_guard(self, status):
        """Publishes an event, which a guard holds until the file `verdict` exists."""
        self.shell("headway create news")
        script = (
            f"touch asked; until [ -e verdict ]; do sleep 0.05; done; echo no >&2; exit {status}"
        )
        self.start(
            *"headway handle news --phase=pre --name=slow --timeout=30s -- sh -c".split(), script
        )
        self.open_page()
        self.page.wait_text("#readers", "slow")
        self.page.click("#stream .publish")
        self.page.click("#draft .primary")
        self.page.wait_text("#compose", r"(?s)Publish\s+Close\s+Waiting for.*does not stop")

    def test_a_publish_shows_its_wait_and_its_outcome_after_the_dialog_is_closed(self):
        self.publish_past_guard(0)
        self.assert_accessible()
        self.page.click("#cancel")
        self.page.wait_text("#notices", "weather.wind on news: Waiting for")
        self.shell("touch verdict")
        self.page.wait_text("#notices", "weather.wind on news: Published")
        self.wait_ids(1)
        self.page.click("#stream .publish")
        self.page.wait_text("#compose", r"Publish\s+Cancel$")

    def test_a_refusal_is_shown_after_escape_has_closed_the_dialog(self):
        self.publish_past_guard(1)
        self.page.press("Escape")
        self.shell("touch verdict")
        self.page.wait_text("#notices", r"weather.wind on news: Denied by a guard: .*\bno\b")
        self.page.click("#notices button")
        self.page.wait_text("#notices", "^$")

    def test_later_notices_are_bounded_and_do_not_hide_a_denial(self):
        self.shell("headway create news")
        self.open_page()
        for number in range(7):
            self.hold_requests(r"news/events\?ticket")
            self.page.run(
                f"""document.querySelector("#stream .publish").click();
                document.querySelector("#draft [name=topic]").value = "t{number}";
                for (const id of ["send", "cancel"]) document.getElementById(id).click()"""
            )
            self.release_requests("no" if number == 0 else None)
            self.page.wait_text("#notices", f"t{number} on news: (?!Waiting)")
        self.assertEqual(
            self.page.text("#notices p"),
            "t0 on news: Denied by a guard: no "
            + " ".join(f"t{number} on news: Published" for number in range(3, 7)),
        )

    def test_a_refusal_does_not_move_the_buttons_of_the_dialog(self):
        self.publish_past_guard(1)
        self.look_away()
        before = self.box("#draft .primary")
        self.shell("touch verdict")
        self.page.wait_text("#refusal", r"^Denied by a guard: .*\bno\b")
        self.assertEqual(self.box("#draft .primary"), before)

    def test_a_change_shows_its_wait_and_its_refusal_after_its_dialog_is_closed(self):
        self.begin(1)
        self.fail_jobs(1)
        self.open_page()
        self.page.click("#job-rows .open")
        self.hold_requests("jobs/retry")
        for _ in range(2):
            self.page.click("#retry-job")
            self.page.wait_text("#job", "Waiting for headwayd")
        self.page.click("#job [autofocus]")
        self.page.wait_text("#outcome", "Waiting for headwayd")
        self.assertEqual(self.release_requests(refusal="not now"), 1)
        self.page.wait_text("#jobs-refusal", "^not now$")
        self.assertEqual(self.page.text("#outcome"), "")

    def test_the_count_is_shown_and_an_outcome_follows_the_user_to_the_events(self):
        self.begin(2)
        self.open_page()
        self.wait_jobs(1, 2)
        self.hold_requests("jobs.state=waiting&after=0&ticket")
        self.page.click("#cancel-jobs")
        self.page.wait_text("#outcome", "^Counting")
        self.release_requests()
        self.hold_requests("jobs/cancel")
        self.page.click("#confirmed")
        self.page.click("#to-events")
        self.release_requests()
        self.page.wait_text("#notices", "photos: Jobs cancelled: 2")


if __name__ == "__main__":
    require(chromium.find() or "chromium", "npm packages")
    harness.main()
