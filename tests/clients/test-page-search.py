#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The events of the live page, in Chromium: searches, jumps, and copied commands."""
import importlib
import json
import re
import sys
import time

import chromium
import harness
from support import IS_LONG, long, require

test_page = importlib.import_module("test-page")


class SearchCase(test_page.PageCase):
    def count(self, first, last, principal="noisy"):
        self.shell(f"seq {first} {last} | headway pub news count --lines --principal={principal}")

    def filter_for(self, text):
        self.page.click("#search")
        self.page.type(text)

    def go_to(self, target):
        self.page.click("#target")
        self.page.type(target)
        self.page.press("Enter")

    def wait_selected(self, id):
        self.page.wait_text("[aria-selected=true]", f"#{id}$")


class SearchTest(SearchCase):
    def test_a_search_after_a_jump_covers_the_newer_events(self):
        self.count(1, 2499)
        self.shell("headway pub news count '\"Zebra\"' --principal=noisy")
        self.count(2501, 3000)
        self.open_page()
        self.go_to("#50")
        self.wait_selected(50)
        self.filter_for("zebra")
        self.wait_ids(2500)
        self.filter_for("")
        self.page.wait_text("#event-0", "#3000$")
        self.count(3001, 3001)
        self.page.wait_text("#event-0", "#3001$")

    def test_the_list_goes_on_from_a_jump_to_the_newest_event(self):
        self.count(1, 400)
        self.open_page()
        self.go_to("#50")
        self.wait_selected(50)
        for outcome, newest_before in ("Searched up to #349", 149), ("No newer events", 349):
            self.page.click("#newer")
            self.page.wait_text("#reach", outcome)
            self.page.wait_text("#rows .id", f"#{newest_before + 1} #{newest_before}")
        self.assertEqual(self.page.run('document.querySelector("#rows div").ariaSetSize'), "400")

    def test_a_search_in_a_paused_list_finds_a_newer_event(self):
        self.publish_three()
        self.open_page()
        self.wait_ids(3, 2, 1)
        self.page.click("#pause")
        self.headwayd.publish("news", "zebra")
        self.page.wait_text("#pause", "1 new")
        self.filter_for("zebra")
        self.wait_ids(4)

    @long(also_small=True)
    def test_an_event_that_has_outlived_a_flood_is_found(self):
        before, after, ring = (10000, 70000, 65536) if IS_LONG else (300, 3500, 3000)
        self.shell(f"headway create news --ring-size={ring}")
        self.count(1, before)
        # The page finds this one only by a search, because it is part of a rapid run.
        self.shell("seq 10 | headway pub news battery.low --lines --principal=quiet")
        self.count(1, after)
        self.open_page()
        self.go_to(f"#{before + 1}")
        self.wait_selected(before + 1)
        self.go_to("#7")
        self.page.wait_text("#reach", f"no longer has event #7 · Showing #{before + 1}$")
        self.go_to("1h")
        self.page.wait_text("#reach", f"no longer has all events.*Showing #{before + 1}$")
        for text in "battery", "battery.*":
            self.filter_for("okapi")
            self.page.wait_text("#no-events", "has no event that matches")
            self.filter_for(text)
            self.page.wait_text(
                "#rows", rf"(?s)^\S+\s+battery.low\s+× 10\s.*\s+quiet\s+#{before + 10}$"
            )

    def test_a_jump_shows_its_event_if_it_cannot_read_the_reserve(self):
        self.shell("headway create news --ring-size=100 --max-subscribers=1")
        self.shell("headway pub news battery.low 5 --principal=quiet")
        self.count(2, 500)
        self.open_page()
        self.page.wait_text("#event-0", "#500$")
        self.go_to("#450")
        self.wait_selected(450)
        self.page.wait_text("#reach", "max-subscribers")

    def test_a_search_keeps_its_matches_if_it_cannot_read_the_reserve(self):
        self.shell("headway create news --ring-size=400 --max-subscribers=1")
        self.count(1, 600)
        self.open_page()
        self.filter_for('"300"')
        self.wait_ids(300)
        self.page.wait_text("#reach", "max-subscribers")

    def test_a_jump_says_that_the_filter_hides_its_event(self):
        self.publish_three()
        self.open_page()
        self.filter_for("rain")
        self.wait_ids(2)
        for target, outcome in ("#3", "The filter hides event #3"), ("1h", "Showing #2"):
            self.go_to(target)
            self.page.wait_text("#reach", f"^{outcome}$")
        self.wait_selected(2)

    def test_text_is_matched_as_the_user_reads_it(self):
        texts = 'open "report.pdf"', r"C:\Users", "SELECT * FROM", "Müller"
        self.headwayd.bus("news")
        for text in texts:
            self.headwayd.publish("news", "a", f"{text} x")
        self.headwayd.publish("news", "b", 1, type="invoice")
        self.shell("""headway pub news c '{"at":"home"}'""")
        self.open_page()
        self.page.wait_text("#rows", re.escape(r"M\u00fcller"))
        for id, text in enumerate((*texts, "invoice", '"at": "home"'), 1):
            self.filter_for(text)
            self.wait_ids(id)
        self.filter_for("*.pdf")
        self.page.wait_text("#no-events", "whose topic matches this pattern")

    def test_a_time_that_is_still_to_come_means_yesterday(self):
        self.publish_three()
        self.open_page()
        hours_ahead = (12 - time.gmtime().tm_hour) % 24 - 12
        self.page.command("Emulation.setTimezoneOverride", timezoneId=f"Etc/GMT{-hours_ahead:+}")
        self.assertLessEqual(self.page.run("new Date().getHours()"), 1)
        self.go_to("23:59")
        self.wait_selected(1)

    def test_the_page_opens_with_the_quiet_events_behind_a_flood(self):
        self.shell("headway create news --ring-size=2000")
        self.count(1, 100)
        self.shell("headway pub news reserved 1 --principal=attic")
        self.count(1, 2000)
        self.shell("headway pub news battery.low 5 --principal=quiet")
        self.shell("headway pub news done 1 --principal=noisy")
        self.count(1, 1200)
        self.open_page()
        self.page.wait_text("#rows", r"(?s)count\s+×.*left out.*done.*battery.low.*reserved")
        self.wait_ids(3303, 2103, 2102, 101)
        self.page.wait_text("#principals", r"(?s)quiet\s+last event: \d\d:\d\d.*attic")
        self.page.click("#principals [title^=quiet]")
        self.page.wait_text("#reach", "No older events")
        self.wait_ids(2102)

    def test_it_says_that_it_is_searching_behind_a_flood_and_why_it_cannot(self):
        self.shell("headway pub mail letter 1; headway pub news battery.low 5 --principal=quiet")
        self.count(2, 400)
        self.open_page()
        for refusal, outcome in ("not now", "quiet events has failed: not now$"), (None, "^$"):
            self.page.click("#buses [title^=mail]")
            self.wait_ids(1)
            self.assertEqual(self.page.text("#quiet"), "")
            self.hold_requests("news/log")
            self.page.click("#buses [title^=news]")
            self.page.wait_text("#quiet", "^Searching for quiet events behind the flood")
            self.release_requests(refusal)
            self.page.wait_text("#quiet", outcome)
        self.page.wait_text("#rows", "battery.low")

    def test_both_filters_suggest_a_pattern_for_a_star_without_a_dot(self):
        self.shell("headway create shop --queue; headway pub shop shop.order 1")
        self.open_page()
        self.page.click("#job-topic")
        self.page.type("shop*")
        self.page.wait_text("#no-jobs", r"^A star stands for whole parts.*Try shop\.\*$")
        self.page.click("#to-events")
        self.filter_for("shop*")
        self.page.wait_text("#no-events", r"no event that matches.*Try shop\.\*$")
        self.filter_for("shop.*")
        self.wait_ids(1)

    def test_go_to_explains_the_times_that_it_takes(self):
        self.publish_three()
        self.open_page()
        for target in "6pm", "10 parsecs", "yesterday", "25:00", "":
            self.go_to("1h")
            self.page.wait_text("#reach", "^Showing #1$")
            self.go_to(target)
            self.page.wait_text("#reach", "local time such as 18:00.*how long ago.*10m, 2h")
        self.assertEqual(
            self.page.run('document.getElementById("target").title'), self.page.text("#reach")
        )

    def test_a_search_goes_on_after_an_outage_whose_notice_goes(self):
        self.shell("headway create news --storage=durable")
        self.count(1, 300)
        self.open_page()
        self.page.wait_text("#event-0", "#300$")
        self.headwayd.end()
        self.page.wait_text("#connection", "unreachable")
        self.filter_for('"42"')
        self.page.wait_text("#reach", "unreachable")
        self.headwayd.start()
        self.wait_ids(42)
        self.page.wait_text("#reach", "^No older events$")


class EventTest(SearchCase):
    def test_the_list_holds_still_under_the_pointer(self):
        self.publish_three()
        self.open_page()
        place = self.page.hover("#event-0 .data")
        self.headwayd.publish("news")
        self.page.wait_text("#pause", "1 new")
        self.page.click_at(*place, 1)
        self.page.wait_text("#detail-title", "#3$")
        self.page.click("#detail button")
        self.look_away()
        self.wait_ids(4, 3, 2, 1)
        self.page.wait_text("#pause", "^Pause$")

    def test_the_keyboard_goes_on_from_the_row_of_a_dialog(self):
        self.publish_three()
        self.open_page()
        self.page.click("#event-1 .data")
        self.page.wait_text("#detail-title", "#2$")
        self.page.press("Escape")
        self.wait_selected(2)
        self.page.press("ArrowDown")
        self.wait_selected(1)

    def assert_copies(self, recipes, **members):
        """Publishes an event with @members, and runs the commands that the page copies for it."""
        self.shell("headway pub news --ndjson", json.dumps({"topic": "a.b", **members}))
        self.open_page()
        self.browser.command(
            "Browser.grantPermissions",
            permissions=["clipboardReadWrite", "clipboardSanitizedWrite"],
        )
        self.page.click("#event-0 .data")
        for recipe in recipes:
            self.page.click(f"[value={recipe}]")
            self.page.wait_text("#copied", "Copied")
            code = self.page.run("navigator.clipboard.readText()")
            self.shell(sys.executable if recipe == "python" else "sh", code)
        first, *copies = map(json.loads, self.shell("headway log news --json").splitlines())
        published_at = first["_meta"].pop("serverTimestamp")
        for copy in copies:
            self.assertGreater(copy["_meta"].pop("serverTimestamp"), published_at)
            copy.update(id=first["id"], principal=first["principal"])
        self.assertEqual(copies, [first] * len(recipes))

    def test_a_copy_keeps_retain_the_time_to_live_and_the_priority(self):
        self.assert_copies(["headway"], data=1, retain=True, ttlMs=600_000, priority=-3)

    def test_a_copy_keeps_the_metadata(self):
        self.assert_copies(
            ["headway", "curl", "gdbus", "python"],
            data=1,
            retain=True,
            ttlMs=600_000,
            priority=-3,
            _meta={"it's": {"n": [12345678901234567890]}, 'a"\\n': "$(exit 1) ü"},
        )

    def test_text_in_the_place_of_the_priority_does_not_become_code(self):
        """Releases without priorities have stored whatever a publisher put into that member."""
        self.open_page()
        text = json.dumps({"data": 1, "_meta": {"jobPriority": "print(42)"}}, separators=",:")
        entry = json.dumps({"bus": "news", "topic": "a", "type": "message", "text": text})
        for recipe in "headway", "curl", "gdbus", "python":
            code = self.page.run(
                f"import('./page/recipes.js').then(it => it.writeRecipe({recipe!r}, {entry}))"
            )
            self.assertNotIn("print", code)

    def test_an_event_that_is_too_long_for_an_argument_is_copied(self):
        self.assert_copies(["headway", "curl", "python"], data="it's 100%\n" * 20_000)
        self.page.click("[value=gdbus]")
        self.page.wait_text("#copied", "too large for gdbus")


if __name__ == "__main__":
    require(chromium.find() or "chromium", "npm packages")
    harness.main()
