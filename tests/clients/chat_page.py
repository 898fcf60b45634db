# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test that uses the page of the chat of docs/streaming.md in a browser."""
import json
import os

import harness
from chat_case import ChatCase

LONG_LEASE = {"leaseMs: 5000": "leaseMs: 300_000", "lease=5": "lease=300"}
INTERRUPTED = "Interrupted. Some or all of this turn may have run."
# The model waits after its tenth token for as long as the file `hold` exists.
GATES = {
    "else yield await": "else { while (number > 10 && existsSync('hold')) "
    "await setTimeout(20, 0, { signal }); yield await",
    "`${number} `, { signal });": "`${number} `, { signal }); }",
    "import { Client": "import { existsSync } from 'node:fs'; import { Client",
    "await asyncio.sleep": "while number > 10 and os.path.exists('hold'):\n"
    "                await asyncio.sleep(0.02)\n            await asyncio.sleep",
    "import re": "import os, re",
}


def counted(count):
    return " ".join(str(number + 1) for number in range(count))


class PageCase(ChatCase):
    def start_site(self, port, changes=None):
        super().start_site(port, {**GATES, **(changes or {})})
        self.open(self.url)

    def bus(self):
        return self.call("list")[0]["bus"]

    def submit(self, question):
        self.page.wait_text("form button:enabled", "Ask")
        self.page.run(f"document.forms[0].question.value = {json.dumps(question)}")
        self.page.click("form button")

    def wait_requests_settled(self):
        """The page ignores a click on a request that has just appeared or moved."""
        self.page.wait_text("#requests:not([aria-busy]) button:enabled", "Allow")

    def decide(self, name):
        """Presses a button of the first open request."""
        self.wait_requests_settled()
        self.page.click(f"#requests [name={name}]:enabled")

    def aim_at_stop(self, row="last-child"):
        """Returns the place of a stop button, once it accepts clicks."""
        self.page.hover("form button")
        place = self.page.hover(f"#stops p:{row} button")
        # The event of a scroll comes with the next frame.
        self.page.run("new Promise(requestAnimationFrame)")
        self.page.wait_text("#stops:not([aria-busy])", "Stop")
        return place

    def press_stop(self):
        """Stops the last unfinished answer."""
        self.page.click_at(*self.aim_at_stop(), 1)

    def ask(self, count):
        self.page.wait_text("form button", "Ask")
        before = self.page.run("document.querySelectorAll('article').length")
        self.submit(f"Count to {count}")
        self.page.wait_text(f"article:nth-child({before + 1}) .text", "^1")

    def ask_and_hold(self, count):
        self.write("hold", "")
        self.ask(count)
        self.assert_shows("Writing", 10)

    def release(self):
        os.unlink(f"{self.folder}/hold")

    def assert_shows(self, state, count):
        self.page.wait_text("article:last-child output", f"^{state}$")
        self.page.wait_text("article:last-child .text", f"^{counted(count)}$")
        self.assertEqual(self.page.text("#error"), "")

    def call(self, name, body=""):
        """Returns the result of the back end, or the status of its refusal."""
        return self.page.run(
            f"fetch('/api/{name}', {{method: 'POST', body: '{body}'}})"
            ".then(response => response.ok ? response.json() : response.status)"
        )

    def drop_stored_answers(self):
        bus = self.bus()
        self.shell(f"headway set {bus} --keep-bytes=1048576 --ring-size=16")
        self.shell(f"headway pub {bus} filler --lines", ("x" * 30_000 + "\n") * 100)
        log = f"headway log {bus} '{bus.removeprefix('answers.')}.*'"
        harness.wait_for(lambda: not self.shell(log), "the retention")
