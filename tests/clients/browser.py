# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the drivers of Chromium and Firefox share."""
import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
import threading

import harness

# Both browsers resolve it to 127.0.0.1. Unlike localhost, it is not a secure context.
SITE_NAME = "site.test"


class Page:
    """One tab. A driver adds the methods that depend on its protocol, such as run() and load()."""

    def __init__(self, browser, session):
        self.browser = browser
        self.session = session

    @contextlib.contextmanager
    def loading(self, what):
        """Waits for the document that the block navigates to. A script would fail meanwhile."""
        before = len(self.events("Page.loadEventFired"))
        yield
        harness.wait_for(
            lambda: len(self.events("Page.loadEventFired")) > before, f"loading {what}"
        )

    def text(self, selector):
        """The text of all visible elements that match, two frames from now."""
        return self.run(
            f"""new Promise(requestAnimationFrame).then(() => new Promise(requestAnimationFrame))
            .then(() => [...document.querySelectorAll({selector!r})]
                .filter(found => found.checkVisibility()).map(found => found.innerText).join(' '))
            """
        )

    def wait_text(self, selector, pattern):
        try:
            harness.wait_for(
                lambda: re.search(pattern, self.text(selector)), f"{pattern!r} in {selector}"
            )
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.text(selector)[-500:]!r}") from None

    def hover(self, selector):
        """Moves the mouse and looks again, because rows move until the pointer is over them.

        Returns the place of the pointer.
        """

        def point():
            x, y = self.run(
                f"""{{ const box = {element}.getBoundingClientRect();
                [box.x + box.width / 2, box.y + box.height / 2] }}"""
            )
            self.point_at(x, y)
            return self.run(f"{element}.contains(document.elementFromPoint({x}, {y}))") and (x, y)

        element = f"document.querySelector({selector!r})"
        harness.wait_for(lambda: self.run(f"{element} !== null"), selector)
        self.wait_text(selector, "" if self.run(f"{element} instanceof HTMLInputElement") else ".")
        self.run(f"{element}.{self.SCROLL}")
        return harness.wait_for(point, f"pointing at {selector}")

    def click(self, selector, count=1):
        self.click_at(*self.hover(selector), count)

    def tab_to(self, selector):
        def advance():
            return self.run(f"document.activeElement.matches({selector!r})") or self.press("Tab")

        # A list has hundreds of controls. One call passes them all, because on a busy machine that
        # takes longer than wait_for() waits.
        harness.wait_for(lambda: any(advance() for _ in range(500)), f"the focus on {selector}")


class Browser:
    """A browser with a profile of its own. A driver adds send() and messages(), of JSON texts."""

    def __init__(self):
        self.name = type(self).__name__
        self.folder = tempfile.mkdtemp(prefix=f"headway-{self.name.lower()}-")
        self.log = open(f"{self.folder}/log", "a+", encoding="utf-8", errors="replace")
        self.changed = threading.Condition()
        self.number = 0
        self.answers = {}
        self.events = []
        self.is_gone = False
        self.thread = threading.Thread(target=self.collect, daemon=True)

    def launch(self, command, **options):
        environment = {
            "PATH": os.environ["PATH"],
            "LC_ALL": "C.UTF-8",
            **dict.fromkeys(("HOME", "TMPDIR", "XDG_RUNTIME_DIR"), self.folder),
            # It has no business on anybody's message bus.
            **dict.fromkeys(("DBUS_SESSION_BUS_ADDRESS", "DBUS_SYSTEM_BUS_ADDRESS"), "disabled:"),
        }
        self.process = subprocess.Popen(
            command,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=self.log,
            stderr=self.log,
            **options,
        )

    def collect(self):
        for message in map(json.loads, self.messages()):
            with self.changed:
                if "id" in message:
                    self.answers[message["id"]] = message
                else:
                    self.events.append(message)
                self.changed.notify_all()
        with self.changed:
            self.is_gone = True
            self.changed.notify_all()

    def exchange(self, method, parameters, patience=harness.PATIENCE, **members):
        with self.changed:
            self.number += 1
            number = self.number
            message = {"id": number, "method": method, "params": parameters, **members}
            self.send(json.dumps(message).encode())
            if not self.changed.wait_for(lambda: number in self.answers or self.is_gone, patience):
                raise AssertionError(f"{self.name} does not answer {method}: {self.complaint()}")
            if number not in self.answers:
                raise AssertionError(f"{self.name} is gone: {self.complaint()}")
            answer = self.answers.pop(number)
        if "error" in answer:
            raise AssertionError(f"{method}: {answer['error']} {answer.get('message', '')}")
        return answer["result"]

    def complaint(self):
        self.log.seek(0)
        return self.log.read()[-2000:]

    def remove_profile(self):
        self.log.close()
        shutil.rmtree(self.folder, ignore_errors=True)
