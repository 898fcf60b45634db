#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Jobs on the live page, in Chromium.

With HEADWAY_SCREENSHOTS in the environment, the pictures go into docs/images.
"""
import base64
import importlib
import json
import os
import re
import time

import chromium
import harness
from browser_case import DOCS
from support import long, require
from timing import limit
from unittest_tap import diagnose

test_page = importlib.import_module("test-page")

TRACEBACK = """exit status 1: Traceback (most recent call last):
  File "resize.py", line 14, in <module>
    image = Image.open(path)
OSError: image file is truncated"""


class JobsCase(test_page.PageCase):
    def call(self, path, method="POST", **body):
        answer = self.shell(
            f"curl -fsS --unix-socket headway/http.sock -X {method} localhost/bus/{path} -d @-",
            json.dumps(body),
        )
        return json.loads(answer or "null")

    def work(self, action, **body):
        return self.call(f"photos/groups/thumbnails/{action}", **body)

    def take(self, count, worker="resize-1"):
        return [
            job["receipt"]
            for job in self.work("take", max=count, worker=worker, waitMs=0, leaseMs=600_000)[
                "jobs"
            ]
        ]

    def add_photos(self, first, last):
        self.shell(f"seq -f IMG_%04g.jpg {first} {last} | headway pub photos image.new --lines")

    def begin(self, count):
        self.shell("headway create photos --queue; headway group create photos thumbnails")
        self.add_photos(1, count)

    def fail_jobs(self, count):
        self.work("nack", receipts=self.take(count), retry=False, reason=TRACEBACK)

    def wait_jobs(self, *ids):
        self.look_away()
        self.page.wait_text("#job-rows .open", "^" + " ".join(f"#{id}" for id in ids) + "$")

    def states(self):
        return "".join(
            job["state"][0]
            for job in map(json.loads, self.shell("headway jobs photos --all --json").splitlines())
        )

    def wait_tone(self, tone):
        harness.wait_for(
            lambda: self.page.run('document.getElementById("trouble").dataset.tone') == tone,
            f"a card that is {tone}",
        )

    def take_picture(self, name, *look):
        self.look(*look)
        self.look_away()
        time.sleep(1)
        with open(os.path.join(DOCS, "images", f"{name}.png"), "wb") as file:
            file.write(base64.b64decode(self.page.command("Page.captureScreenshot")["data"]))

    def take_pictures(self):
        for second in range(40):
            self.add_photos(100 + 30 * second, 112 + 30 * second + second % 7)
            self.work("ack", receipts=self.take((9 if second < 22 else 3) + second * 7 % 4))
            if second == 22:
                self.work(
                    "nack",
                    receipts=self.take(205),
                    retry=False,
                    reason=TRACEBACK.splitlines()[-1],
                    stack=TRACEBACK[15:],
                )
            time.sleep(0.9)
        for number in range(3, 9):
            (receipt,) = self.take(1, f"resize-{number}")
            self.work(
                "extend", receipts=[receipt], progress={receipt: number * 37 % 100}, leaseMs=600_000
            )
        self.work("ack", receipts=self.take(4))
        self.take_picture("jobs-light", "light", 1280, 720)
        self.page.click("#tabs [value=running]")
        self.take_picture("jobs-dark", "dark", 1280, 720)
        self.shell(
            "headway pub photos cache.sweep null --every=2h --key=sweep; headway pub photos album.share 17 --in=25m\n"
            "headway pub photos report.weekly null --cron='0 9 * * mon' --time-zone=Europe/Berlin --key=report"
        )
        self.work(
            "nack", receipts=self.take(2), release=True, delayMs=900_000, reason="too many requests"
        )
        self.page.click("#tabs [value=scheduled]")
        self.take_picture("jobs-scheduled", "light", 1280, 720)
        self.page.click("#tabs [value=failed]")
        self.page.click("#job-rows .open")
        self.take_picture("jobs-detail", "light", 1280, 720)


class JobsTest(JobsCase):
    def test_trouble_shows_without_a_click(self):
        self.begin(20)
        self.shell("headway group create photos faces; headway pub news door 1")
        self.shell("headway create mail --queue; headway pub mail welcome 1")
        self.work("nack", receipts=self.take(3), retry=False, reason=TRACEBACK)
        self.work("nack", receipts=self.take(1), delayMs=600_000, reason="timeout")
        first, second = self.take(1) + self.take(1, "resize-2")
        self.work(
            "extend",
            receipts=[first, second],
            progress={first: 40, second: "reading"},
            leaseMs=600_000,
        )
        self.open_page()
        self.page.wait_text(
            "#trouble",
            r"photos\s+3 failed · 20 waiting with no worker · 1 retrying · other buses: 1",
        )
        self.wait_tone("bad")
        self.page.click("#buses [title^=mail]")
        self.page.wait_text("#jobs", r"(?s)Waiting 1\b.*no group yet.*welcome")
        self.assertRegex(self.page.text("#buses [title^=mail]"), "no worker")
        self.page.click("#trouble")
        self.page.wait_text(
            "#job-rows",
            r'^\s*#3\s+thumbnails · image.new "IMG_0003.jpg"\s+OSError: image file is truncated\s+failed\s+\d+ s',
        )
        self.page.wait_text("#groups", r"(?s)faces.*no worker.*thumbnails.*3 failed")
        self.assertRegex(
            self.page.text("#tabs"),
            r"Waiting 34\s+Running 2\s+Retrying 1\s+Scheduled 0\s+Failed 3\s+Done 0\s+Cancelled 0",
        )
        self.assertEqual(self.page.text("#backlog b"), "35")
        self.page.click("#tabs [value=running]")
        self.page.wait_text(
            "#job-rows", r'(?s)#5.*40 % · .*resize-1.*running\s+\d+ s.*#6.*"reading".*resize-2'
        )
        for look in ("light", 1280, 720), ("dark", 1280, 720), ("light", 360, 1500):
            self.look(*look)
            self.assert_accessible()
            width, height = self.page.run(
                "[document.documentElement.scrollWidth, document.documentElement.scrollHeight]"
            )
            self.assertEqual(width, look[1])
            self.assertTrue(width == 360 or height == 720, height)
        self.look()
        self.page.click("#tabs [value=waiting]")
        self.page.run('group.value = "thumbnails"; group.dispatchEvent(new Event("change"))')
        self.wait_jobs(*range(7, 21))
        self.page.click("#to-events")
        self.page.wait_text("#event-0", "#20$")
        if "HEADWAY_SCREENSHOTS" in os.environ:
            self.page.run('group.value = ""')
            self.page.click("#trouble")
            self.take_pictures()

    def test_a_job_is_opened_retried_and_cancelled_and_its_group_paused(self):
        self.begin(53)
        failed, running = self.take(2)
        self.work(
            "nack", receipts=[failed], retry=False, reason=TRACEBACK, stack="<b>at</b>\n  resize()"
        )
        self.open_page()
        self.wait_jobs(1)
        self.page.tab_to("#job-rows .open")
        self.page.press("Enter")
        self.page.wait_text("#job-data", '^"IMG_0001.jpg"$')
        self.assertEqual(
            (self.page.text("#job-reason"), self.page.text("#job-stack")),
            (TRACEBACK, "<b>at</b>\n  resize()"),
        )
        self.assert_accessible()
        for button, state in ("#retry-job", "waiting"), ("#cancel-job", "cancelled"):
            self.page.click(button)
            self.page.wait_text("#job-state", f"^{state}$")
        self.page.click("#job [autofocus]")
        self.page.wait_text("#healthy", "No trouble with jobs")
        self.page.click("#tabs [value=waiting]")
        self.wait_jobs(*range(3, 53))
        self.page.click("#next-jobs")
        self.wait_jobs(53)
        self.page.click("#groups .switch")
        self.page.wait_text("#groups", r"paused\s+Resume group")
        self.wait_tone("warn")
        self.assertEqual(self.take(1), [])
        self.page.click("#groups .switch")
        self.page.wait_text("#groups", "Pause group")
        self.page.click("#job-id")
        for text, selector, pattern in ("99", "#jobs-refusal", "no such job"), (
            "#2",
            "#job-state",
            "running",
        ):
            self.page.type(text)
            self.page.press("Enter")
            self.page.wait_text(selector, pattern)
        self.page.click("#cancel-job")
        self.page.wait_text("#job-state", "cancelling")
        self.work("ack", receipts=[running], result={"result": [12345678901234567890, "}"]})
        self.page.wait_text(
            "#job-result", r'^{\s+"result": \[\s+12345678901234567890,\s+"}"\s+]\s+}$'
        )
        self.assertEqual(self.page.text("#job-state, #retry-job, #cancel-job").strip(), "done")

    def test_jobs_are_changed_alone_as_a_selection_and_as_all_that_match(self):
        self.begin(5)
        self.shell("seq 3 | headway pub photos video.new --lines")
        self.fail_jobs(8)
        self.open_page()
        self.wait_jobs(*range(8, 0, -1))
        self.page.click("#job-rows tr:last-child .retry")
        self.wait_jobs(*range(8, 1, -1))
        for row in 5, 7:
            self.page.click(f"#job-rows tr:nth-child({row}) input")
        self.page.wait_text("#job-tools", r"Discard 2 selected\s+Retry 2 selected")
        self.page.click("#cancel-jobs")
        self.page.wait_text("#confirm", r"cannot be undone.\s+#4 #2")
        self.page.click("#confirmed")
        self.wait_jobs(8, 7, 6, 5, 3)
        self.page.click("#job-topic")
        self.page.type("video")
        self.page.press("Enter")
        self.wait_jobs(8, 7, 6)
        self.page.click("#retry-jobs")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", "queued again: 3")
        self.assertEqual(self.states(), "wcfcfwww")
        self.page.click("#tabs [value=all]")
        self.wait_jobs(8, 7, 6)
        for answer in "[autofocus]", ".primary":
            self.page.click("#cancel-jobs")
            self.assert_accessible()
            self.assertEqual(self.states(), "wcfcfwww")
            self.page.click(f"#confirm {answer}")
        self.page.wait_text("#outcome", "^Jobs cancelled: 3")
        self.assertEqual(self.states(), "wcfcfccc")
        self.page.wait_text("#tabs", r"Done 0\s+Cancelled 5")

    def test_a_retrying_job_shows_its_error_and_its_next_attempt(self):
        self.begin(1)
        self.work(
            "nack",
            receipts=self.take(1),
            delayMs=600_000,
            reason="^\n\x1b[31mError\x1b[0m: gone\n    at f\n\nNode.js v20.1.0\n",
        )
        self.open_page()
        self.wait_tone("warn")
        self.page.wait_text("#job-rows .note", "^Error: gone · attempts: 1 · next attempt")

    def test_a_double_click_changes_one_job(self):
        self.begin(3)
        self.fail_jobs(3)
        self.open_page()
        self.wait_jobs(3, 2, 1)
        self.page.click("#job-rows .retry")
        self.wait_jobs(2, 1)
        self.page.click("#job-rows .retry", count=2)
        self.page.click("#job-rows tr:nth-child(2) .cancel")
        self.page.click("#confirmed")
        self.wait_jobs(2)
        self.assertEqual(self.states(), "cfw")

    def test_discarding_asks_first(self):
        self.begin(1)
        self.fail_jobs(1)
        self.open_page()
        self.page.click("#job-rows .cancel")
        self.page.click("#confirm [autofocus]")
        self.page.click("#job-rows .open")
        self.page.click("#cancel-job")
        self.page.wait_text("#confirm[open]", r"cannot be undone.\s+#1\s+Discard")
        self.assertEqual(self.states(), "f")
        self.page.click("#confirmed")
        self.page.wait_text("#job-state", "cancelled")

    def test_ten_failed_jobs_fit_on_a_laptop(self):
        self.begin(60)
        self.work("nack", receipts=self.take(30), retry=False, reason="a long reason " * 40)
        self.take(2)
        self.open_page()
        self.look("light", 1360, 860)
        self.page.wait_text(
            "#healthy", "^No floods · No slow subscribers · No losses · No hung handlers$"
        )
        self.page.wait_text("#buses", "2 running · 28 waiting")
        self.wait_jobs(*range(30, 0, -1))
        tenth, end = (
            self.page.run(f'document.querySelector("{selector}").getBoundingClientRect().bottom')
            for selector in ("#job-rows tr:nth-child(10)", "#job-list")
        )
        self.assertTrue(tenth <= end <= 860, (tenth, end))

    def test_a_name_finds_its_topic_and_those_below(self):
        self.begin(1)
        self.shell("for topic in hook hook.a hook.a.b hooks; do headway pub photos $topic 1; done")
        self.open_page()
        for text, ids in ("hook", (2, 3, 4)), ("hook.*", (3, 4)), ("hooks", (5,)):
            self.page.click("#job-topic")
            self.page.type(text)
            self.page.press("Enter")
            self.wait_jobs(*ids)

    def test_what_is_due_later_has_a_tab(self):
        self.begin(2)
        self.work(
            "nack",
            receipts=self.take(1),
            release=True,
            delayMs=3 * 3_600_000 + 60_000,
            reason="busy",
        )
        self.work("nack", receipts=self.take(1), delayMs=3_600_000)
        self.shell(
            "headway pub photos '<b>tea' 1 --in=10m; headway pub photos sweep 2 --every=2h --in=2h --key=sweep\n"
            "headway pub photos report 3 --cron='0 9 29 feb *' --time-zone=UTC --key=leap"
        )
        self.open_page()
        self.page.wait_text("#tabs", r"Retrying 1\s+Scheduled 4")
        self.wait_jobs(2)
        self.page.click("#retry-jobs")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", "queued again: 1")
        self.page.click("#tabs [value=scheduled]")
        self.page.wait_text(
            "#schedule-rows",
            r"(?s)in \d+ min\s+<b>tea 1\s+once.*sweep 2\s+key sweep\s+every 2 h.*"
            r"in 3 h\s+image.new.*#1 · busy\s+postponed job.*Feb 29.*0 9 29 feb \*\s+UTC",
        )
        for look in ("dark",), ("light", 360, 1500), ():
            self.look(*look)
            self.assert_accessible()
        for left in "sweep", "image.new", "report":
            cell = "document.querySelector('#schedule-rows .cancel').parentNode"
            self.assertEqual(self.page.run(f"{cell}.scrollWidth - {cell}.clientWidth"), 0)
            self.page.click("#schedule-rows .cancel")
            self.page.click("#confirmed")
            self.look_away()
            self.page.wait_text("#schedule-rows tr:first-child .topic", f"^{left}$")
        self.assertEqual(
            (self.states(), len(self.shell("headway scheduled photos --json").splitlines())),
            ("cw", 1),
        )

    def test_a_scheduled_event_runs_now_and_its_job_shows_its_attempts(self):
        self.begin(1)
        self.work("nack", receipts=self.take(1), retry=False, reason="<b>disk full")
        self.shell("headway pub photos image.sweep 2 --every=2h --in=2h --key=sweep")
        self.open_page()
        self.page.click("#tabs [value=scheduled]")
        self.page.wait_text("#schedule-rows", "Run now")
        self.page.click("#schedule-rows .run")
        self.page.click("#confirmed")
        self.page.wait_text("#outcome", "Published as #2")
        self.assertEqual(self.states(), "fw")
        self.page.click("#tabs [value=failed]")
        self.wait_jobs(1)
        self.page.click("#job-rows .open")
        self.page.wait_text("#job-history", r"#1 · failed · started .* ms.*\s+<b>disk full")

    def test_a_bus_without_jobs_shows_its_schedule_in_pages(self):
        self.shell(
            "seq 60 | headway pub news tea --lines --in=1h; headway pub news coffee 1 --in=2h"
        )
        self.open_page()
        self.page.wait_text("#to-jobs", "Scheduled")
        self.page.click("#to-jobs")
        self.page.wait_text("#schedule-rows tr:last-child", 'tea "50"')
        for button, last in ("#next-jobs", "coffee 1"), ("#previous-jobs", 'tea "50"'):
            self.page.click(button)
            self.page.wait_text("#schedule-rows tr:last-child", last)
        self.page.click("#job-topic")
        self.page.type("coffee")
        self.page.press("Enter")
        self.page.wait_text("#schedule-rows .topic", "^coffee$")

    def test_a_dialog_does_not_outlast_its_bus(self):
        self.shell("headway group create mail thumbnails; headway pub mail welcome 1")
        for button in "#cancel-jobs", "#job-rows .open":
            self.begin(1)
            self.open_page()
            self.page.click("#buses [title^=photos]")
            self.page.click(button)
            self.page.wait_text("dialog[open]", "photos|IMG")
            self.shell("headway close photos")
            harness.wait_for(
                lambda: self.page.run(
                    '!document.querySelector("dialog[open]") && !location.search.includes("photos")'
                ),
                "another bus without a dialog",
            )

    def test_a_job_that_fails_again_at_once_stays_in_the_list(self):
        self.begin(1)
        self.fail_jobs(1)
        self.open_page()
        self.page.wait_text("#job-rows", "truncated")
        self.shell(
            'headway retry photos 1; ! headway work photos thumbnails --until-empty -- sh -c "echo again >&2; exit 65"'
        )
        self.page.wait_text("#job-rows", "again")

    def test_a_change_that_fails_says_what_was_changed(self):
        self.begin(1)
        self.shell("headway group create photos zz")
        self.open_page()
        self.wait_jobs(1, 1)
        self.page.click("#select-jobs")
        self.page.run(
            "{ const real = fetch; "
            'fetch = (url, options) => options?.body?.includes("zz") ? Promise.reject() : real(url, options) };0'
        )
        self.page.click("#cancel-jobs")
        self.page.wait_text("#jobs-refusal", "outcome is unknown")
        self.page.wait_text("#outcome", "^Jobs cancelled: 1")

    def test_the_keyboard_is_enough(self):
        self.begin(60)
        self.fail_jobs(60)
        self.open_page()
        self.wait_jobs(*range(60, 10, -1))
        self.page.tab_to("#select-jobs")
        self.page.press(" ")
        self.page.wait_text("#retry-jobs", "50 selected")
        self.page.press(" ")
        self.page.tab_to("#job-rows .cancel")
        self.page.press("Enter")
        self.page.tab_to("#confirmed")
        self.page.press("Enter")
        self.page.wait_text("#job-rows .badge", "^cancelled failed")
        self.page.tab_to("#job-rows tr:nth-child(2) .open")
        self.page.press("Enter")
        self.page.wait_text("#job-title", "#59$")
        self.page.tab_to("#retry-job")
        self.page.press("Enter")
        self.page.wait_text("#job-state", "waiting")
        self.page.press("Escape")
        self.page.tab_to("#retry-jobs")
        self.page.press("Enter")
        self.page.tab_to("#confirmed")
        self.page.press("Enter")
        self.page.wait_text("#outcome", "queued again: 58")

    def test_each_view_has_an_address(self):
        self.begin(60)
        self.fail_jobs(1)
        self.shell("seq 100 | headway pub news door --lines")
        self.open_page()
        self.wait_jobs(1)
        self.page.click("#tabs [value=waiting]")
        self.wait_jobs(*range(2, 52))
        self.page.click("#next-jobs")
        self.wait_jobs(*range(52, 61))
        self.page.click("#job-rows .open")
        self.page.wait_text("#job-title", "#52$")
        address = self.page.run("location.href")
        self.assertEqual(
            address.partition("?")[2], "bus=photos&state=waiting&after=51&job=52.thumbnails"
        )
        with self.page.loading("the reload"):
            self.page.command("Page.reload")
        self.page.wait_text("#job[open] #job-title", "#52$")
        self.page.run("history.back()")
        harness.wait_for(
            lambda: not self.page.run('document.getElementById("job").open'), "a closed dialog"
        )
        self.page.click("#buses [title^=news]")
        self.page.wait_text("#event-0", "#100$")
        for ids in range(52, 61), range(2, 52), [1]:
            self.page.run("history.back()")
            self.wait_jobs(*ids)
        self.open(address)
        self.page.wait_text("#locked", "headway open")

    def test_a_failed_job_is_on_the_first_screen_and_its_group_leads_to_it(self):
        self.shell(
            "for n in 1 2 3 4 5 6; do seq 50 | headway pub bus$n t --lines; done\n"
            "headway create photos; headway group create photos thumbnails"
        )
        self.add_photos(1, 1)
        self.fail_jobs(1)
        self.open_page()
        self.look("light", 683, 768)
        self.page.wait_text("#job-rows .note", "^OSError: image file is truncated$")
        self.assertLess(
            self.page.run(
                'document.querySelector("#job-rows tr").getBoundingClientRect().bottom + scrollY'
            ),
            768,
        )
        self.page.click("#to-events")
        self.page.click("#groups button")
        self.wait_jobs(1)

    def test_a_job_without_new_progress_stands_out(self):
        self.begin(3)
        silent, stalled, busy = self.take(3)
        self.work("extend", receipts=[stalled], progress={stalled: 40}, leaseMs=600_000)
        time.sleep(3)
        self.work(
            "extend", receipts=[stalled, busy], progress={stalled: 40, busy: 41}, leaseMs=600_000
        )
        self.open_page()
        self.wait_jobs(1, 2, 3)
        self.assertEqual(self.page.text(".stuck"), "")
        self.page.run(
            f'Date.now = () => {json.loads(self.shell("headway jobs photos 3 --json"))["progressAt"] + 599_000};0'
        )
        self.page.wait_text(".stuck .open", "^#1 #2$")
        self.assertEqual(self.page.text(".stuck").count("no progress for 10 min"), 2)
        self.assert_accessible()

    def test_the_text_of_users_stays_text_even_without_the_policy(self):
        markup = "\n".join(test_page.ATTACKS[:10])
        self.shell("headway create photos --queue; headway group create photos thumbnails")
        self.headwayd.publish(
            "photos",
            "<svg/onload=hacked=1>",
            markup,
            meta=json.dumps({"serverTimestamp": {"toString": markup}}),
        )
        self.work("nack", receipts=self.take(1), delayMs=0, reason=markup + "\a\u202e")
        (receipt,) = self.take(1, test_page.ATTACKS[1])
        self.work("extend", receipts=[receipt], progress={receipt: markup})
        self.open_page(language="de-DE")
        self.page.command("Page.setBypassCSP", enabled=True)
        self.page.load(self.link.partition("#")[0])
        self.page.wait_text(
            "#job-rows",
            r'(?s)<svg/onload=hacked=1> "<script>.*"<script>.*<img src=x onerror=hacked=1>.*läuft',
        )
        self.page.click("#job-rows .open")
        self.page.wait_text("#job-reason", "^" + re.escape(markup + r"\u0007\u202e") + "$")
        self.assertEqual(
            [json.loads(self.page.text(selector)) for selector in ("#job-data", "#job-progress")],
            [markup] * 2,
        )
        self.work("ack", receipts=[receipt], result=markup)
        self.page.wait_text("#job-result", f"^{re.escape(markup)}$")
        self.assertEqual(
            self.page.run('document.querySelectorAll(":is(td span, small, h2, pre) *").length'), 0
        )
        self.assertEqual(self.page.run("typeof hacked"), "undefined")

    def test_commands_without_a_worker_are_pointed_out(self):
        self.shell("headway group create run headway-run; headway pub run command 1")
        self.open_page()
        self.page.wait_text("#jobs-advice", "headway run --resume")

    def test_the_commands_of_a_batch_show_their_items(self):
        self.shell(
            "headway group create run headway-run\n"
            "seq -f 'sh -c \"convert -quiet\" /home/me/photos/IMG_%g.jpg' 3 | headway pub run batch.1 --lines"
        )
        self.open_page()
        self.page.wait_text(
            "#job-rows", r'(?s)#1\s+sh -c "conve…IMG_1.jpg\s.*#3\s+sh -c "conve…IMG_3.jpg'
        )

    def test_commands_show_what_they_wait_for_and_are_never_stuck(self):
        self.environment.update(XDG_STATE_HOME=self.folder, XDG_RUNTIME_DIR=self.folder)
        self.addCleanup(
            self.shell,
            "headway cancel run --all; headway wait run || true; flock headway/run/*/run@*/worker.lock true",
        )
        self.shell(
            """headway run --in=84h true; headway run --after=1 true
               echo a | headway run --queue=run --each --detach --in=210m true
               headway run sh -c 'touch begun; exec sleep 600'
               until [ -e begun ]; do sleep 0.02; done; headway run --in=1h --after=4 true"""
        )
        self.open_page()
        self.page.click("#tabs [value=scheduled]")
        self.page.wait_text(
            "#schedule-rows",
            r"(?s)in 3 h.*#3.*in 3 d.*#1.*no fixed time\s+command.*waits for job 1",
        )
        self.page.run("const now = Date.now; Date.now = () => now() + 660_000;0")
        self.page.click("#tabs [value=all]")
        self.page.wait_text("#job-rows", r"(?s)#5.*waits until .* runs after #4.*running\s+1\d min")
        self.assertNotRegex(self.page.text("#job-rows"), "stuck|no progress|next attempt|Retry")
        self.page.click("#job-rows tr:last-child .open")
        self.page.wait_text("#job-reason", "waits until")
        self.assertNotIn("next attempt", self.page.text("#job-facts"))

    def test_removing_a_task_of_celery_points_to_revoke(self):
        self.shell(
            'headway create q --queue; headway group create q g; headway pub q t \'{"headers": {"task": "add"}}\' --in=1h'
        )
        self.open_page()
        self.page.click("#schedule-rows .cancel")
        self.page.wait_text("#confirm", r'"add".*use revoke')

    def test_a_busy_queue_of_commands_has_no_badge_and_an_idle_one_advice_on_a_retry(self):
        self.shell(
            "headway group create run headway-run --max-running=1; seq 3 | headway pub run command --lines"
        )
        group = "run/groups/headway-run"
        self.call(
            f"{group}/nack",
            receipts=[self.call(f"{group}/take")["jobs"][0]["receipt"]],
            retry=False,
        )
        receipt = self.call(f"{group}/take", worker="w")["jobs"][0]["receipt"]
        self.open_page()
        self.page.wait_text(
            "#groups", r"1 waiting · 1 running · 0 done.*\s+1 failed\s+Pause group$"
        )
        self.assertEqual(self.page.text("#jobs-advice"), "")
        self.shell("headway cancel run 3")
        self.call(f"{group}/ack", receipts=[receipt])
        self.page.wait_text("#jobs-advice", "After a retry, start one with: headway run --resume")
        self.page.click("#job-rows .open")
        self.page.wait_text("#job-advice", "headway run --resume")


@long
class SizeTest(JobsCase):
    def test_the_list_of_a_million_jobs_appears_within_a_second(self):
        self.shell(
            "headway create photos --queue --keep-bytes=1G; headway group create photos thumbnails"
        )
        for first in range(0, 1_010_000, 101_000):
            self.add_photos(first + 1, first + 101_000)
        for _ in range(10):
            self.fail_jobs(1000)
        self.work("ack", receipts=self.take(100))
        self.open_page()
        for state, first, step in (
            ("failed", 10_000, -1),
            ("waiting", 10_101, 1),
            ("done", 10_100, -1),
            ("all", 1_010_000, -1),
        ):
            began = time.monotonic()
            self.page.load(f'{self.link.partition("#")[0]}?bus=photos&state={state}')
            self.wait_jobs(*range(first, first + 50 * step, step))
            diagnose(f"{state}: {time.monotonic() - began:.2f} s from loading the page")
            self.assertLess(time.monotonic() - began, limit(1))


if __name__ == "__main__":
    require(chromium.find() or "chromium", "npm packages")
    harness.main()
