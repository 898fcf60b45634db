# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test that uses the page of the chat of docs/streaming.md in a browser."""
import json
import os
import re

import harness
from chat_case import ChatCase

LONG_LEASE = {"leaseMs: 5000": "leaseMs: 300_000", "lease=5": "lease=300"}
INTERRUPTED = "Interrupted. Some or all of this turn may have run."
# The model waits after its tenth token for as long as the file `hold` exists.
GATES = {
    "    if (unit === 'lines')": "while (!unit && number > 10 && existsSync('hold')) "
    "await setTimeout(20, 0, { signal }); if (unit === 'lines')",
    "import { Client": "import { existsSync } from 'node:fs'; import { Client",
    "await asyncio.sleep": "while number > 10 and os.path.exists('hold'):\n"
    "                await asyncio.sleep(0.02)\n            await asyncio.sleep",
    "import re": "import os, re",
}
# What both models write for 21.
LAID_OUT = "1 2 3 4 5 6 7 8 9 10\n    11 12 13 14 15 16 17 18 19 20\n21 "
# Hooks for tamper().
HOLD = "send => new Promise(resolve => window.proceed = resolve).then(send)"
HOLD_RESPONSE = f"send => send().then(response => ({HOLD})(() => response))"
TOO_LARGE = "async send => new Response('', {status: 413})"  # as from nginx, which names no user
FAIL = "send => Promise.reject(new TypeError('Failed to fetch'))"
LOSE_RESPONSE = "send => send().then(() => Promise.reject(new TypeError('Failed to fetch')))"


def counted(count):
    return " ".join(str(number + 1) for number in range(count))


class Visitor:
    """What a SiteCase does on the page of either chat."""

    def wait_words(self, selector, pattern):
        """Like wait_text(), but all white space between words counts as one space."""

        def read():
            return " ".join(self.page.text(selector).split())

        try:
            harness.wait_for(lambda: re.search(pattern, read()), f"{pattern!r} in {selector}")
        except AssertionError as error:
            raise AssertionError(f"{error}: {read()[-500:]!r}") from None

    def call(self, name, body=""):
        """Returns the result of the back end, or the status of its refusal."""
        return self.page.run(
            f"fetch('/api/{name}', {{method: 'POST', body: '{body}'}})"
            ".then(response => response.ok ? response.json() : response.status)"
        )

    def tamper(self, name, hook):
        """Passes the next such call to `hook`, as a function that sends the request."""
        self.page.run(
            f"""{{ const original = fetch;
            let hook = {hook};
            window.fetch = (url, options) => {{
                const send = () => original(url, options);
                if (!hook || url !== '/api/{name}') return send();
                const response = hook(send);
                hook = null;
                return response;
            }}; }}"""
        )

    def wait_held(self):
        harness.wait_for(lambda: self.page.run("'proceed' in window"), "the held call")

    def change_login(self):
        """Logs in as a new user, as another window does."""
        self.page.command("Network.clearBrowserCookies")
        self.call("list")

    def type(self, text, *keys):
        """Types at the cursor, so that text which the page has left in the field stays."""
        self.page.run(f"document.execCommand('insertText', false, {json.dumps(text)})")
        self.page.press(*keys)

    def fill(self, text):
        """Replaces the text of the field. Without the event, a new login would remove that text."""
        self.page.run(
            f"""{{ const field = document.forms[0].question;
            field.value = {json.dumps(text)};
            field.dispatchEvent(new Event('input', {{bubbles: true}})); }}"""
        )

    def field(self):
        return self.page.run("document.forms[0].question.value")

    def assert_unsent(self, *questions):
        self.page.wait_text("#unsent span", f"^{' '.join(questions)}$")

    def press_unsent(self, name):
        """Presses a button of the first question that has failed."""
        self.page.hover(f"#unsent [name={name}]")
        # The event of a scroll comes with the next frame.
        self.page.run("new Promise(requestAnimationFrame)")
        self.page.wait_text("#unsent:not([aria-busy])", "Dismiss")
        self.page.click(f"#unsent [name={name}]")

    def check_that_a_new_login_removes_unsent_text(self):
        self.tamper("ask", FAIL)
        self.type("my secret", "Enter")
        self.type("my draft")
        self.page.wait_text("#notice", "may not have arrived")
        self.page.command("Network.clearBrowserCookies")
        self.page.run("dispatchEvent(new Event('focus'))")
        self.wait_words(
            "#unsent, #notice", "^The login has changed, and a question may not [^.]*.$"
        )
        self.assertEqual(self.field(), "")

    def repeat_a_question_across_a_new_login(self):
        """The request leaves with the new cookie, of which the page knows nothing."""
        self.tamper("ask", TOO_LARGE)
        self.type("2 secret", "Enter")
        self.assert_unsent("2 secret")
        self.tamper("ask", HOLD)
        self.press_unsent("again")
        self.wait_held()
        self.change_login()
        self.page.run("proceed()")

    def lose_response_and_application(self, question):
        """The job of `question` ends while the application is down. Its page does not know it."""
        self.shell("headway group pause questions writers")
        self.page.run(
            """{ const original = fetch;
            window.fetch = (url, options) =>
                url === '/api/list' && !window.isBack ? Promise.reject() : original(url, options);
            }"""
        )
        self.tamper("ask", LOSE_RESPONSE)
        self.type(question, "Enter")
        self.page.wait_text("#notice", "may not have arrived")
        self.app.kill()
        self.page.run("window.isBack = true")
        self.shell("headway group resume questions writers; headway wait questions")

    def list_jobs(self):
        """Returns the questions that have reached the queue."""
        lines = self.shell("headway log questions --data").splitlines()
        return [json.loads(line)["question"] for line in lines]

    def find_boxes(self, selector):
        return self.page.run(
            f"[...document.querySelectorAll({selector!r})]"
            ".map(element => ({...element.getBoundingClientRect().toJSON()}))"
        )

    def use_phone(self):
        self.page.command(
            "Emulation.setDeviceMetricsOverride",
            width=360,
            height=640,
            deviceScaleFactor=1,
            mobile=True,
        )


class PageCase(Visitor, ChatCase):
    def start_site(self, port, changes=None):
        super().start_site(port, {**GATES, **(changes or {})})
        self.open(self.url)

    def bus(self):
        return self.call("list")[0]["bus"]

    def submit(self, question):
        self.page.wait_text("form button:enabled", "Ask")
        self.fill(question)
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
        self.wait_words("article:last-child .text", f"^{counted(count)}$")
        self.assertEqual(self.page.text("#error"), "")

    def drop_stored_answers(self):
        bus = self.bus()
        self.shell(f"headway set {bus} --keep-bytes=1048576 --ring-size=16")
        self.shell(f"headway pub {bus} filler --lines", ("x" * 30_000 + "\n") * 100)
        log = f"headway log {bus} '{bus.removeprefix('answers.')}.*'"
        harness.wait_for(lambda: not self.shell(log), "the retention")
