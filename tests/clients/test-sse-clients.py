#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The table of docs/sse-clients.md is true.

Each case runs all clients at once, in both formats, with what the table says that they need. A
client also runs without the need that the case is about, and must then fail. Pages have another
origin than headwayd.
"""
import html
import http.server
import importlib.metadata
import json
import pathlib
import re
import sys
import threading

import chromium
import harness
import support
from sse_readers import Files, Frame, Process, Relay
from support import IS_LONG, long

MANUAL = (pathlib.Path(harness.HERE).parents[1] / "docs/sse-clients.md").read_text()
# name in the table: where it runs, its name in the driver
DRIVERS = {
    "`EventSource` of Chromium": ("page", "chromium"),
    "`@microsoft/fetch-event-source` 2": ("page", "fetch-event-source"),
    "`event-source-polyfill` 1": ("page", "polyfill"),
    "`sse.js` 2": ("page", "sse.js"),
    "Datastar 1.0.0-beta.11": ("page", "datastar"),
    "`eventsource` 5": ("node", "eventsource"),
    "`eventsource` 2": ("node", "eventsource-2"),
    "`eventsource-client` 1": ("node", "eventsource-client"),
    "`launchdarkly-eventsource` 2": ("node", "launchdarkly"),
    "`EventSource` of `undici` 8": ("node", "undici"),
    "requests": ("python", "requests"),
    "HTTPX": ("python", "httpx"),
    "aiohttp": ("python", "aiohttp"),
    "curl": ("python", "curl"),
}
# These depend on the order of the lines, on lastEventId and on the charset.
SAMPLE = "fetch-event-source", "polyfill", "requests"
TAKE_THE_ID_AT_ONCE = "fetch-event-source", "datastar", "eventsource-2"
NEEDS = {"reconnect", "read timeout", "bytes", "long lines", "envelope", "timer"}
MODULES = ["module:requests", *["module:httpx", "module:aiohttp", "curl"] * IS_LONG]


def read_table():
    """Returns the needs of each client."""
    rows = re.findall(r"(?m)^\| (.+?) \| .+? \| (.+?) \|$", MANUAL)[2:]
    return {name: set(needs.split(", ")) - {"nothing"} for name, needs in rows}


def is_excused(client, need):
    """Whether the installed version predates the habit for which the table lists a need."""
    if (client, need) == ("httpx", "bytes"):
        return parse_version(importlib.metadata.version("httpx")) < [0, 24]
    return False


def parse_version(text):
    return [int(part) for part in re.findall(r"\d+", text)]


def choose_formats(client, needs, lacks):
    if client == "datastar" or lacks == "envelope":
        return ["data"]
    return ["envelope"] if "envelope" in needs else ["envelope", "data"]


class Reader:
    """One client with one format. `lacks` is the need that it runs without, if any."""

    def __init__(self, test, name, stream_format, needs, lacks):
        self.place, self.client = DRIVERS[name]
        self.format, self.needs, self.lacks = stream_format, needs, lacks
        self.name = f"{self.client}, {stream_format}" + (f", without {lacks}" if lacks else "")
        self.relay = Relay(test.headwayd.port)
        test.addCleanup(self.relay.stop)
        self.driver = self.start(test, self.make_url(test), test.headwayd.token)

    def make_url(self, test):
        bus = "datastar" if self.client == "datastar" else "news"
        url = f"http://{self.relay.host}/bus/{bus}/events?after=0"
        if self.format == "data":
            name = "datastar-merge-fragments" if bus == "datastar" else "message"
            url += f"&format=data&event={name}"
        if self.client in ("chromium", "datastar"):
            answer = test.headwayd.http("POST", "/tickets", {"bus": bus, "origin": test.origin})
            url += f"&ticket={answer.json()['ticket']}"
        return url

    def start(self, test, url, token):
        if self.place == "node":
            node = ["node", "sse/node.mjs"]
            return Process(test, [*node, self.client, url, token, *self.needs])
        if self.place == "python":
            python = [sys.executable, "sse/lines.py"]
            return Process(test, [*python, self.client, url, token, *self.needs])
        markup = ""
        if self.client == "datastar":
            markup = re.search(r"(?s)```html\n(.*?)```", MANUAL)[1]
            markup = re.sub(r"/bus/[^']*", url, markup)
            if "reconnect" not in self.needs:
                markup = re.sub(r'data-on-datastar-sse\S*="[^"]*"', "", markup)
        options = {"client": self.client, "url": url, "token": token, "needs": list(self.needs)}
        return Frame(test.page, test.origin, markup, **options)

    def texts(self):
        texts = [report["data"] for report in self.driver.reports() if "data" in report]
        if self.format == "data":
            return texts
        return [text for text in map(unwrap, texts) if text is not None]

    def end(self):
        """Why the client has given up, or None."""
        return next((report["end"] for report in self.driver.reports() if "end" in report), None)

    def has_reconnected(self):
        return self.relay.asked.count(b"GET /") > 1

    def wait(self, condition, what):
        harness.wait_for(lambda: condition(self) or self.end(), f"{self.name}: {what}", 60)

    def wait_text(self, text):
        self.wait(lambda _: any(text in got for got in self.texts()), repr(text))


def unwrap(envelope):
    """Returns the data of an event, None for a notice, and damaged JSON as it is."""
    try:
        event = json.loads(envelope)
    except ValueError:
        return envelope
    return event["data"] if "id" in event else None


@long(also_small=True)
class Clients(harness.Case):
    @classmethod
    def setUpClass(cls):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Files)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)
        cls.origin = f"http://localhost:{server.server_address[1]}"
        cls.browser = chromium.Chromium()
        cls.addClassCleanup(cls.browser.tear_down)

    def start(self, *tested, is_bare=False):
        """Starts the readers, and one without each `tested` need.

        Bare ones have only their read timeout, because the others can be slow to start.
        """
        self.headwayd = self.daemon(f"http-allowed-origins={self.origin}\n")
        for bus in "news", "datastar":
            answer = self.headwayd.http("PUT", f"/bus/{bus}", {"storage": "durable"})
            self.assertEqual(answer.status, 201, answer.body)
        self.page = self.browser.open(f"{self.origin}/sse/")
        self.addCleanup(self.page.close)
        self.sent = []
        self.publish("first")
        self.readers = []
        for name, needs in read_table().items():
            client = DRIVERS[name][1]
            if not IS_LONG and client not in SAMPLE:
                continue
            for lacks in None, *needs.intersection(tested):
                met = needs & {"read timeout"} if is_bare else needs - {lacks}
                if not is_excused(client, lacks):
                    self.readers += [
                        Reader(self, name, stream_format, met, lacks)
                        for stream_format in choose_formats(client, met, lacks)
                    ]
        for reader in self.readers:
            reader.wait_text("first")
            self.assertEqual(reader.texts(), ["first"], f"{reader.name}: {reader.end()}")

    def publish(self, text):
        self.sent.append(text)
        fragments = [f"fragments {line}" for line in f"<p>{html.escape(text)}</p>".split("\n")]
        change = "\n".join(["selector #news", "mergeMode append", *fragments])
        for bus, topic, data in (
            ("news", "note", text),
            ("datastar", "element", change),
        ):
            # Escapes would hide the characters that are under test.
            event = topic, json.dumps(data, ensure_ascii=False), {}
            path, interface = self.headwayd.path(bus), f"{harness.NAME}.Bus"
            self.headwayd.call(path, interface, "Publish", "(ssa{sv})", *event)

    def finish(self):
        """Yields each reader once it has all that it will ever get."""
        self.publish("final")
        for reader in self.readers:
            reader.wait_text("final")
            yield reader

    def assert_got(self, reader, texts):
        self.assertIsNone(reader.end())
        self.assertEqual(list(map(brief, reader.texts())), list(map(brief, texts)))

    def test_table_has_the_tested_clients_and_needs(self):
        table = read_table()
        self.assertEqual(list(table), list(DRIVERS))
        self.assertEqual(set().union(*table.values()), NEEDS)

    def test_accents_and_emoji_need_nothing(self):
        self.start(is_bare=True)
        for text in "Grüße aus Ålesund", "done ✅ 😀", "two\nlines", "id: 7":
            self.publish(text)
        for reader in self.finish():
            with self.subTest(reader.name):
                self.assert_got(reader, self.sent)

    def test_unicode_line_separators(self):
        self.start("bytes")
        for separator in "\u0085\u2028\u2029":
            self.publish(f"left{separator}right")
        for reader in self.finish():
            with self.subTest(reader.name):
                if reader.lacks:
                    self.assertEqual(set(reader.texts()) & set(self.sent), {"first", "final"})
                else:
                    self.assert_got(reader, self.sent)

    def test_large_event(self):
        self.start("long lines")
        self.publish("aé✅😀" * (60000 if IS_LONG else 15000))
        for reader in self.finish():
            with self.subTest(reader.name):
                if reader.lacks:
                    self.assertRegex(reader.end() or "", "Chunk too big|LineTooLong")
                else:
                    self.assert_got(reader, self.sent)

    def cut(self, pattern):
        """Breaks each connection in the frame of the event "upper\\nlower", after `pattern`."""
        for reader in self.readers:
            # The notice comes after the first event, and must not be held back with the next.
            reader.wait(lambda it: b"replay_complete" in it.relay.answered, "the replay")
            reader.relay.hold_until(pattern)
        # A browser discards unread bytes when a connection breaks. A client that reports this
        # event has also read the part of the next one, because they arrive together.
        self.publish("before")
        for reader in self.readers:
            reader.wait(lambda it: b"before" in it.relay.answered, "the event at the relay")
        self.publish("upper\nlower")
        for reader in self.readers:
            reader.wait_text("before")
            reader.relay.cut()

    def test_cut_inside_the_data(self):
        self.start("envelope")
        self.cut(rb"(?s)upper.*?low")
        for reader in self.finish():
            with self.subTest(reader.name):
                if reader.lacks == "envelope":
                    self.assert_got(reader, ["first", "before", "upper\nupper\nlower", "final"])
                else:
                    self.assert_got(reader, self.sent)

    @long
    def test_cut_before_the_blank_line(self):
        """No order of the lines helps a client that takes the id at once."""
        self.start()
        self.cut(rb"(?s)lower.*?\n(?=\n)")
        for reader in self.finish():
            with self.subTest(reader.name):
                if reader.client in TAKE_THE_ID_AT_ONCE:
                    self.assertNotIn("upper\nlower", reader.texts())
                else:
                    self.assert_got(reader, self.sent)

    def test_restart(self):
        self.start("reconnect", "timer")
        self.headwayd.end()
        for reader in self.readers:
            reader.wait(lambda it: it.relay.refusals, "an attempt to reconnect")
        self.headwayd.start()
        self.publish("meanwhile")
        for reader in self.finish():
            with self.subTest(reader.name):
                if reader.lacks:
                    self.assertIsNotNone(reader.end())
                    self.assertEqual(reader.texts(), ["first"])
                else:
                    starts_over = reader.client == "datastar"
                    self.assert_got(reader, ["first"] * starts_over + self.sent)

    @long
    def test_quiet_bus(self):
        self.start("read timeout")
        for reader in self.readers:
            reader.wait(
                lambda it: it.relay.answered.count(b": heartbeat") >= 2 or it.has_reconnected(),
                "two heartbeats",
            )
        for reader in self.finish():
            with self.subTest(reader.name):
                if reader.lacks:
                    self.assertTrue(reader.has_reconnected() or "Timeout" in (reader.end() or ""))
                else:
                    self.assert_got(reader, self.sent)
                    self.assertFalse(reader.has_reconnected())


def brief(text):
    """Keeps a large event out of the message of a failure."""
    return text if len(text) < 200 else (text[:50], len(text), hash(text))


if __name__ == "__main__":
    harness.main(support.missing("npm packages", chromium.find() or "chromium", *MODULES))
