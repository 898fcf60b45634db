# SPDX-License-Identifier: LGPL-2.1-or-later
"""Firefox without a window, driven over WebDriver BiDi, with the interface of chromium.py.

Tests name commands and events as the DevTools protocol does. Those that BiDi can express are
translated, and any other skips its test.
"""
import contextlib
import json
import pathlib
import shutil
import socket
import struct
import subprocess
import unittest

import browser
import harness

START_SECONDS = 4 * harness.PATIENCE
# Remote control already turns off updates, telemetry and most other background traffic.
PREFERENCES = {
    # No other name resolves, so nothing leaves the machine.
    "network.dns.disabled": True,
    "network.dns.localDomains": browser.SITE_NAME,
    "network.dns.disableIPv6": True,
    "network.trr.mode": 5,
    "network.proxy.type": 0,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "dom.security.https_first": False,
    "browser.download.alwaysOpenPanel": False,
    "ui.useOverlayScrollbars": 1,
    # These save processor time.
    "fission.autostart": False,
    "dom.ipc.processCount": 1,
    "dom.ipc.keepProcessesAlive.web": 1,
    "dom.ipc.processPrelaunch.enabled": False,
    "browser.newtabpage.enabled": False,
    "browser.newtab.preload": False,
    "ui.prefersReducedMotion": 1,
}
SHIFT = "\ue008"
KEYS = {
    "Escape": "\ue00c",
    "Tab": "\ue004",
    "Enter": "\ue006",
    "End": "\ue010",
    "ArrowUp": "\ue013",
    "ArrowDown": "\ue015",
}
EVENTS = {
    "Page.loadEventFired": "browsingContext.load",
    "Page.downloadWillBegin": "browsingContext.downloadWillBegin",
    "Network.requestWillBeSent": "network.beforeRequestSent",
    "Network.responseReceived": "network.responseStarted",
    "Runtime.exceptionThrown": "log.entryAdded",
}


def find():
    return shutil.which("firefox-esr") or shutil.which("firefox")


def unsupported(method):
    return unittest.SkipTest(f"only with Chromium, which has {method}")


def unpack(remote, seen):
    """Converts a RemoteValue. An object that occurs twice has its content only the first time."""
    value = remote.get("value")
    if remote["type"] not in ("array", "object"):
        return value
    if value is None:
        return seen.get(remote.get("internalId"))
    if remote["type"] == "array":
        value = [unpack(item, seen) for item in value]
    else:
        value = {name: unpack(item, seen) for name, item in value}
    seen[remote.get("internalId", "")] = value
    return value


class Page(browser.Page):
    SCROLL = "scrollIntoView({block: 'nearest'})"

    def call(self, method, **parameters):
        return self.browser.exchange(method, {"context": self.session, **parameters})

    def command(self, method, **parameters):
        match method:
            case "Page.bringToFront":
                self.call("browsingContext.activate")
            case "Page.reload":
                self.call("browsingContext.reload")
            case "Page.addScriptToEvaluateOnNewDocument":
                function = f"() => {{ {parameters['source']} }}"
                self.call(
                    "script.addPreloadScript", functionDeclaration=function, contexts=[self.session]
                )
            case "Network.clearBrowserCookies":
                self.call("storage.deleteCookies")
            case "Emulation.setDeviceMetricsOverride":
                size = {name: parameters[name] for name in ("width", "height")}
                self.call("browsingContext.setViewport", viewport=size)
            case "Network.disable":
                pass  # it keeps Chromium from copying bodies, which Firefox does not do
            case _:
                raise unsupported(method)

    def run(self, expression):
        """Runs JavaScript, waits for its promise, returns its value."""
        target = {"context": self.session}
        answer = self.call(
            "script.evaluate", expression=expression, target=target, awaitPromise=True
        )
        if "exceptionDetails" in answer:
            raise AssertionError(answer["exceptionDetails"])
        return unpack(answer["result"], {})

    def events(self, method):
        if method not in EVENTS:
            raise unsupported(method)
        with self.browser.changed:
            found = [
                each["params"] for each in self.browser.events if each["method"] == EVENTS[method]
            ]
        return [
            event
            for event in found
            if event.get("source", event).get("context") == self.session
            and event.get("type") != "console"
        ]

    def load(self, url):
        self.call("browsingContext.navigate", url=url, wait="complete")

    def close(self):
        self.call("browsingContext.close")

    def perform(self, device, actions):
        self.call(
            "input.performActions", actions=[{"type": device, "id": device, "actions": actions}]
        )

    def point_at(self, x, y):
        self.perform("pointer", [{"type": "pointerMove", "x": x, "y": y}])

    def click_at(self, x, y, count):
        if count > 1:
            raise unsupported("the second half of a double click")
        self.perform(
            "pointer", [{"type": kind, "button": 0} for kind in ("pointerDown", "pointerUp")]
        )
        # Otherwise the next click at this place could count as a double click.
        self.call("input.releaseActions")

    def press(self, *keys):
        for key in keys:
            value = KEYS.get(key, key)
            self.perform("key", [{"type": kind, "value": value} for kind in ("keyDown", "keyUp")])

    def tab_to(self, selector):
        """Goes backwards where needed, because the toolbar comes after the last element."""

        def step():
            if self.run(f"document.activeElement.matches({selector!r})"):
                return True
            if self.run(
                f"document.activeElement.compareDocumentPosition({element})"
                " & Node.DOCUMENT_POSITION_PRECEDING"
            ):
                self.perform("key", [{"type": "keyDown", "value": SHIFT}])
            self.press("Tab")
            self.call("input.releaseActions")
            return False

        element = f"document.querySelector({selector!r})"
        harness.wait_for(lambda: self.run(f"{element}?.checkVisibility()"), selector)
        harness.wait_for(step, f"the focus on {selector}")

    def type(self, text):
        """Replaces the text of the field that has the focus."""
        self.run("document.activeElement.select()")
        self.run(f"document.execCommand('insertText', false, {json.dumps(text)})")

    def requests(self, part):
        """Headers, names in lower case, of the requests to URLs with @part in them."""
        requests = (event["request"] for event in self.events("Network.requestWillBeSent"))
        return [
            {header["name"].lower(): header["value"]["value"] for header in request["headers"]}
            for request in requests
            if part in request["url"]
        ]


class Firefox(browser.Browser):
    def __init__(self):
        super().__init__()
        profile = pathlib.Path(self.folder, "profile")
        profile.mkdir()
        lines = (
            f'user_pref("{name}", {json.dumps(value)});' for name, value in PREFERENCES.items()
        )
        (profile / "user.js").write_text("\n".join(lines))
        with contextlib.ExitStack() as stack:
            stack.callback(self.remove_profile)
            options = "--headless", "--no-remote", "--remote-debugging-port=0"
            self.launch([find(), *options, "--profile", profile, "about:blank"])
            stack.callback(self.process.wait)
            stack.callback(self.process.kill)
            self.socket = stack.enter_context(socket.create_connection(self.wait_address(profile)))
            self.upgrade()
            self.thread.start()
            capabilities = {"alwaysMatch": {"acceptInsecureCerts": True}}
            self.exchange("session.new", {"capabilities": capabilities}, START_SECONDS)
            self.exchange("session.subscribe", {"events": list(EVENTS.values())})
            self.cleanups = stack.pop_all()

    def wait_address(self, profile):
        def read():
            assert self.process.poll() is None, self.complaint()
            with contextlib.suppress(FileNotFoundError, ValueError):
                return json.loads((profile / "WebDriverBiDiServer.json").read_text())

        server = harness.wait_for(read, "the start of Firefox", START_SECONDS)
        return server["ws_host"], server["ws_port"]

    def upgrade(self):
        """Makes the connection a WebSocket."""
        self.socket.sendall(
            b"GET /session HTTP/1.1\r\nHost: 127.0.0.1:%d\r\nConnection: Upgrade\r\n"
            b"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            b"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n" % self.socket.getpeername()[1]
        )
        self.reader = self.socket.makefile("rb")
        status = self.reader.readline()
        assert b" 101 " in status, status
        while self.reader.readline().strip():
            pass

    def send(self, message):
        """Sends one text frame. Its mask inverts every bit."""
        if len(message) < 126:
            length = struct.pack("!B", 0x80 | len(message))
        elif len(message) < 65536:
            length = struct.pack("!BH", 0x80 | 126, len(message))
        else:
            length = struct.pack("!BQ", 0x80 | 127, len(message))
        self.socket.sendall(b"\x81" + length + b"\xff" * 4 + bytes(byte ^ 0xFF for byte in message))

    def messages(self):
        """Firefox sends each message as one text frame, and another kind only to close."""
        with self.reader, contextlib.suppress(ConnectionError):
            while self.reader.read(1) == b"\x81":
                (length,) = self.reader.read(1)
                if length >= 126:
                    length = int.from_bytes(self.reader.read(2 if length == 126 else 8), "big")
                yield self.reader.read(length)

    def command(self, method, **parameters):
        raise unsupported(method)

    def open(self, url, language=None):
        """Opens @url in a tab and waits until it has loaded."""
        tab = self.exchange("browsingContext.create", {"type": "tab"}, START_SECONDS)
        page = Page(self, tab["context"])
        if language:
            page.call("emulation.setLocaleOverride", locale=language, contexts=[page.session])
        page.load(url)
        return page

    def tear_down(self):
        with self.cleanups, contextlib.suppress(AssertionError, OSError, subprocess.TimeoutExpired):
            self.exchange("browser.close", {})
            self.process.wait(harness.PATIENCE)
        self.thread.join()
