# SPDX-License-Identifier: LGPL-2.1-or-later
"""Streams with format=data, as an EventSource reads them."""

import collections
import http.client
import io
import itertools
import json
import random
import re

from daemon_case import DaemonCase, example, main, wait_for
from harness import PATIENCE
from support import SEED, needs

Event = collections.namedtuple("Event", "name data position")
PIECES = ["\r", "\n", "\r\n", "\n\n", " ", ":", "\0", "\ud83d", "\ude00", "\ufeff", "\u2028", "ü"]
PIECES += ['"', "\\", "\\n", "event: headway.closed", "id: 9", "data: ", "retry: 1", "x" * 40]
TOPICS = ["cpu", "open", "error", "gap", "closed", "session_closed", "message", "headway"]
TOPICS += ["open.door", 'a"b\\c', "ü" * 128]


def parse(stream):
    """Follows the HTML standard, in which CR, LF and CRLF all end a line."""
    name, data, position = "", [], None
    for line in io.TextIOWrapper(stream, encoding="utf-8"):
        field, _, value = line[:-1].partition(":")
        value = value.removeprefix(" ")
        if line == "\n":
            if data:
                yield Event(name or "message", "\n".join(data), position)
            name, data = "", []
        elif field == "event":
            name = value
        elif field == "data":
            data.append(value)
        elif field == "id":
            position = value


def without_time(event):
    return event._replace(data=re.sub(r'"serverTimestamp":\d+', "", event.data))


def model(event, name=None):
    """What format=data makes of an event of the ordinary stream."""
    envelope = json.loads(event.data)
    if envelope["type"] != "message":
        return without_time(event._replace(name="headway." + envelope["type"]))
    topic, data = envelope.get("topic", "message"), envelope["data"]
    text = data if isinstance(data, str) else json.dumps(data)
    text = re.sub("[\ud800-\udfff]", "\ufffd", re.sub("\r\n?", "\n", text))
    topic = "headway.topic." + topic if topic in ("open", "error") else topic
    return Event(name or topic, text, event.position)


def replay(stream):
    return list(itertools.takewhile(lambda event: "replay_complete" not in event.data, stream))


class DataTest(DaemonCase):
    settings = "max-subscribers=100\n"

    def connect(self):
        connection = http.client.HTTPConnection("127.0.0.1", self.headwayd.port, timeout=PATIENCE)
        self.addCleanup(connection.close)
        return connection

    def follow(self, query, root="bus", **headers):
        connection = self.connect()
        headers["Authorization"] = f"Bearer {self.headwayd.token}"
        connection.request("GET", f"/{root}/b/events?{query}", headers=headers)
        answer = connection.getresponse()
        self.assertEqual(answer.status, 200)
        return parse(answer)

    def publish_at_random(self, count):
        dice = random.Random(SEED + count)
        events = []
        for _ in range(count):
            text = "".join(dice.choices(PIECES, k=dice.randrange(8)))
            data = dice.choice([text] * 6 + [[text], {text: None}, 1.5, True])
            events.append({"topic": dice.choice(TOPICS), "data": data, "retain": True})
        self.ask("POST", "/bus/b/events", events)

    def test_every_replay_equals_the_model(self):
        self.publish_at_random(200)
        starts = ("after=0", "last=3", "values=1", "after=5@00000000", "after=0&topic=open")
        for start, mode in itertools.product(starts, ("", "&fair=1")):
            ordinary = replay(self.follow(start + mode))
            self.assertTrue(ordinary)
            for name, prefer in (
                (None, ""),
                ("n" * 128, ""),
                ("x", "unchunked"),
                (None, "unchunked"),
            ):
                query = f"{start}{mode}&format=data" + (f"&event={name}" if name else "")
                self.assertEqual(
                    list(map(without_time, replay(self.follow(query, Prefer=prefer)))),
                    [model(event, name) for event in ordinary],
                    query,
                )

    def test_live_streams_equal_the_model_until_the_bus_closes(self):
        def rest(stream):
            return [event for event in stream if '"type":"position"' not in event.data]

        self.publish(0)
        queries = "", "&format=data", "&format=data&event=all"
        modes = "mode=stream", "mode=routed", "mode=broadcast", "fair=1"
        streams = [[self.follow(mode + query) for query in queries] for mode in modes]
        for _, *others in streams:
            self.assertEqual([next(other).name for other in others], ["headway.position"] * 2)
        self.publish_at_random(30)
        self.shell("headway close b")
        for ordinary, by_topic, named in (map(rest, each) for each in streams):
            self.assertIn("headway.session_closed", [event.name for event in named])
            for name, events in (None, by_topic), ("all", named):
                self.assertEqual(
                    list(map(without_time, events)), [model(event, name) for event in ordinary]
                )

    def read_frames(self, query, **headers):
        """The lines of each frame of a stream, until it ends."""
        connection = self.connect()
        headers["Authorization"] = f"Bearer {self.headwayd.token}"
        connection.request("GET", f"/bus/b/events?{query}", headers=headers)
        answer = connection.getresponse()
        self.assertEqual(answer.readline(), b"retry: 3000\n")

        def read():
            text = re.sub(rb'"serverTimestamp":\d+', b"", answer.read())
            return [frame.split(b"\n") for frame in text.split(b"\n\n")[:-1]]

        return read

    def test_the_id_comes_last_in_every_kind_of_stream(self):
        self.publish_at_random(20)
        self.publish("x" * 300000)
        self.ask("PUT", "/bus/b/snapshot", {"large": "y" * 300000}, 204)
        formats = "", "&format=data", "&format=data&event=n"

        def open_streams(*starts):
            return [
                self.read_frames((start + form + mode).lstrip("&"), Prefer=prefer)
                for start, form, (mode, prefer) in itertools.product(
                    starts, formats, (("", ""), ("&fair=1", "unchunked"))
                )
            ]

        def check(streams):
            for read in streams:
                frames = read()
                self.assertGreater(sum(lines[-1].startswith(b"id: ") for lines in frames), 2)
                for lines in frames:
                    self.assertNotIn(b"id:", [line[:3] for line in lines[:-1]])

        # These end first, because a close gives a stream that is still replaying another reason.
        check(open_streams("after=0&follow=0"))
        live = open_streams("", "after=0&snapshot=1", "values=1", "after=5@00000000")
        self.publish(1, "two\nlines")
        self.shell("headway close b")
        check(live)

    def test_htmx_gets_no_line_for_the_default_name(self):
        self.publish(1, topic="message")
        self.publish(2, topic="cpu")
        for query, headers, names in (
            ("", {}, [b"message", b"cpu"]),
            ("&event=message", {}, [b"message", b"message"]),
            ("", {"HX-Request": "true"}, [None, b"cpu"]),
            ("&event=message", {"HX-Request": "true"}, [None, None]),
            ("&event=n", {"HX-Request": "true"}, [b"n", b"n"]),
        ):
            frames = self.read_frames(f"format=data&follow=0{query}", **headers)()
            fields = [dict(line.split(b": ", 1) for line in lines) for lines in frames]
            self.assertEqual([each.get(b"event") for each in fields[:2]], names)
            self.assertEqual([each[b"data"] for each in fields[:2]], [b"1", b"2"])
            self.assertEqual(fields[-1][b"event"], b"headway.closed")

    def test_a_stream_resumes_among_its_values(self):
        self.publish_at_random(20)
        first, *others = replay(self.follow("format=data&values=1"))
        resumed = self.follow("format=data&values=1", **{"Last-Event-ID": first.position})
        self.assertEqual(replay(resumed), others)

    def test_white_space_around_json_is_not_data(self):
        for text in r' \r\n"a" \n', r"[1,\r\n2]\n":
            self.shell(f"printf '{text}' | headway pub b t")
        events = replay(self.follow("format=data&after=0"))
        self.assertEqual((events[0].data, json.loads(events[1].data)), ("a", [1, 2]))

    def test_no_topic_has_a_line_break_or_the_name_of_a_notice(self):
        for member, text in itertools.product(("topic", "type"), ("headway.gap", "a\nb", "a\rb")):
            self.ask("POST", "/bus/b/events", {member: text, "data": 1}, 400)

    def test_an_expired_ticket_gets_a_named_notice(self):
        origin = "https://app.example"
        order = {"bus": "b", "origin": origin, "expires": "1s"}
        query = "ticket=" + self.ask("POST", "/tickets", order)["ticket"]
        wait_for(
            lambda: self.headwayd.http("GET", f"/bus?{query}", Origin=origin).status == 401,
            "the expiry",
        )
        (event,) = self.follow(f"{query}&format=data&event=x", Origin=origin)
        self.assertEqual(event.name, "headway.closed")
        self.assertEqual(json.loads(event.data)["data"]["reason"], "expired")

    def test_bad_parameters_are_refused(self):
        names = ("", "a%0Ab", "a%00", "a+b", "n" * 129, "open", "gap", "headway.gap", "a&event=b")
        queries = ["format", "format=", "format=xml", "format=data&format=data", "event=a"]
        for query in queries + [f"format=data&event={name}" for name in names]:
            error = self.ask("GET", f"/bus/b/events?follow=0&{query}", status=400)["error"]
            self.assertIn("event" if "event" in query else "format", error)

    def test_the_compatibility_route_ignores_both_parameters(self):
        self.publish("a")
        event = next(self.follow("format=data&event=open", "session", **{"Last-Event-ID": "0"}))
        self.assertEqual((event.name, json.loads(event.data)["data"]), ("message", "a"))

    @needs("curl")
    def test_the_example_of_the_reference(self):
        self.publish({"seconds": 812}, bus="demo", topic="build.done")
        self.publish("two\nlines", bus="demo", topic="build.log")
        shown = example("http-api.md", "event: build.log").splitlines()
        lines = self.start(example("http-api.md", "&format=data")).wait_lines(len(shown))
        self.assertEqual([re.sub("@.*", "@c0ffee12", line) for line in lines[: len(shown)]], shown)


if __name__ == "__main__":
    main()
