#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The live page in Chromium: what guards deny, and the card of one that holds up events."""
import importlib
import time

import chromium
import harness
from support import require

test_jobs = importlib.import_module("test-page-jobs")


class GuardsTest(test_jobs.JobsCase):
    def start_guard(self, bus, script, *options):
        words = "handle", bus, "t.*", "u", "--phase=pre", "--name=policy", *options
        guard = self.start("headway", *words, "--", "sh", "-c", script)
        guard.wait_error("registered")
        return guard

    def refuse(self, bus, count=1):
        self.shell(f"for n in $(seq {count}); do ! headway pub {bus} t.a 1 2>&1 || exit 1; done")

    def test_a_guard_that_denies_is_marked_and_needs_no_card(self):
        self.start_guard("news", "exit 1")
        self.refuse("news", 20)
        self.open_page()
        self.page.wait_text(
            "#readers",
            r"policy\s+guard of \S+ · topics: t\.\* u · denied in the last 10 minutes: 20 by verdict\s+ready",
        )
        self.assertEqual(self.page.text("#guards article"), "")

    def test_a_failing_guard_has_a_card_on_a_queue_until_it_is_repaired(self):
        self.shell("headway create photos --queue; headway pub photos image.new 1")
        guard = self.start_guard("photos", "exit 3")
        self.refuse("photos", 2)
        self.open_page()
        self.page.wait_text(
            "#board.jobs #guards article",
            r"(?s)Guard policy · failing\s+Holds up t\.\* u on photos · .* 2 by error\s+Repair",
        )
        self.assertNotIn("No hung handlers", self.page.text("#healthy"))
        self.assert_accessible()
        guard.process.terminate()
        guard.wait_exit()
        self.start_guard("photos", "exit 0")
        self.page.wait_text("#healthy", "No hung handlers")

    def test_the_card_of_a_hanging_guard_lasts_between_its_suspensions(self):
        self.start_guard("s.*", "exec sleep 600", "--timeout=50ms")
        self.refuse("s.1")
        self.open_page()
        self.page.wait_text("#readers", r"policy\s+guard of \S+ · on s\.\*")
        for _ in range(4):
            self.assertRegex(
                self.page.text("#guards article"),
                r"Guard policy · hung\s+Holds up t\.\* u on s\.\*",
            )
            self.refuse("s.1")
            time.sleep(1)

    def test_the_command_on_the_card_removes_the_absent_guard_of_a_missing_bus(self):
        self.open_page()
        for bus in "missing", "s.*":
            self.start_guard(bus, "exit 0", "--timeout=1ms").process.terminate()
            self.page.wait_text(
                "#first-guards article",
                r"(?s)not running, its events are refused.*Start its program",
            )
            self.shell(self.page.text("#first-guards code"))
            self.page.wait_text("#empty", r"^No buses yet")


if __name__ == "__main__":
    require(chromium.find() or "chromium", "npm packages")
    harness.main()
