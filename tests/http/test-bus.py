# SPDX-License-Identifier: LGPL-2.1-or-later
"""The routes under `/bus/`, where they differ from `/session/` (decisions 85 to 87)."""

import json
import re
import sys

from http_case import Server, main, test


def open_stream(server, bus="b", query="", headers=(), **rest):
    """A stream whose position is known; without a cursor an event tells it."""
    stream = server.stream(bus, query, headers, root="bus", **rest)
    if "after=" not in query and not any(value for name, value in headers if name == "Last-Event-ID"):
        assert stream.next().type == "position"
    return stream


def refused(server, path, method="GET", headers=()):
    answer = server.request(method, path, headers=headers)
    return answer.status, answer.code


@test
def a_burst_evicts_no_reader():
    with Server() as server:
        server.create("b", ringSize=20000)
        with open_stream(server) as stream:
            for _ in range(5):
                server.publish("b", *range(4000))
            assert stream.ids(20000) == list(range(1, 20001))


@test
def a_reader_that_asks_for_a_queue_gets_one():
    with Server() as server:
        server.create("b")
        with open_stream(server, query="?maxQueued=16", rcvbuf=4096) as stream:
            server.wait_for(lambda: server.publish("b", *["x" * 1000] * 400) and server.info("b")["subscribers"] == 0,
                            "the eviction")
            types = {frame.type for frame in stream.rest()}
            assert {"slow_client_warning", "client_evicted"} <= types, types


@test
def a_frame_has_a_position_and_its_type_in_the_json():
    with Server() as server:
        epoch = server.create("b")["epoch"]
        with open_stream(server) as stream:
            server.publish("b", {"type": "foo", "data": 1, "_meta": {"serverTimestamp": 1}})
            assert stream.next().raw == (b'data: {"id":1,"v":1,"type":"foo","data":1,'
                                         b'"_meta":{"serverTimestamp":1}}\nid: 1@%s\n\n' % epoch[:8].encode())


@test
def retry_and_heartbeats_have_no_blank_line():
    with Server("--heartbeat-ms", "50") as server:
        server.create("b")
        # The parser checks both, byte for byte.
        with open_stream(server) as stream, open_stream(server, version="1.0") as old:
            for one in (stream, old):
                assert one.next(heartbeats=True).raw == b": heartbeat\n"
            server.publish("b", 1)
            assert (stream.next().id, old.next().id) == (1, 1)


@test
def after_says_where_to_start():
    with Server() as server:
        epoch = server.create("b")["epoch"]
        server.publish("b", 1, 2, 3)
        for after, ids in (("0", [1, 2, 3]), ("2", [3]), ("2@" + epoch[:8], [3]), ("2@" + epoch, [3]), ("3", [])):
            with open_stream(server, query="?after=" + after) as stream:
                assert stream.ids(len(ids)) == ids, after
                assert stream.next().type == "replay_complete"


@test
def a_stream_of_new_events_begins_with_its_position():
    """So a browser that comes back before its first event misses nothing."""
    with Server() as server:
        epoch = server.create("b")["epoch"]
        for last in (0, 3):
            with server.stream("b", root="bus") as stream:
                data, end = stream.next().raw.split(b"\n", 1)
                assert end == b"id: %d@%s\n\n" % (last, epoch[:8].encode()), end
                assert data.startswith(b'data: {"resumeId":%d,"v":1,"type":"position","data":{}' % last), data
                server.publish("b", 1, 2, 3)
                assert stream.ids(3) == [last + 1, last + 2, last + 3]
            with open_stream(server, headers=[("Last-Event-ID", end[4:].strip().decode())]) as stream:
                assert stream.ids(3) == [last + 1, last + 2, last + 3]


@test
def last_event_id_wins_over_after():
    with Server() as server:
        epoch = server.create("b")["epoch"]
        server.publish("b", 1, 2, 3)
        for last in ("2", "2@" + epoch[:8]):
            with open_stream(server, query="?after=0", headers=[("Last-Event-ID", last)]) as stream:
                assert stream.next().id == 3, last


@test
def positions_that_are_none_are_refused():
    with Server() as server:
        server.create("b")
        for query in ("after=", "after", "after=-1", "after=x", "after=1@", "after=1@zzz", "after=1@a%20b", "after=1&after=2",
                      "after=9007199254740992"):
            assert refused(server, "/bus/b/events?" + query) == (400, "invalid_option"), query
        assert refused(server, "/bus/b/events", headers=[("Last-Event-ID", "abc")]) == (400, "invalid_option")
        open_stream(server, headers=[("Last-Event-ID", "")]).close()


@test
def unknown_parameters_are_refused():
    with Server() as server:
        server.create("b")
        for method, path in (("GET", "/bus/b/events?first=0"), ("HEAD", "/bus/b/events?after=0&Topic=a"),
                             ("GET", "/bus/b/events?%zz=1"), ("GET", "/bus/b?after=0"), ("GET", "/bus?x"),
                             ("PUT", "/bus/c?ringSize=5"), ("DELETE", "/bus/b?force=1"), ("POST", "/bus/b/events?after=0"),
                             ("PUT", "/bus/b/snapshot?x=1")):
            assert server.request(method, path).status == 400, (method, path)
        answer = server.request("GET", "/bus/b/events?first=0")
        assert '"first"' in answer.json["error"] and "after" in answer.json["error"], answer
        assert server.request("GET", "/session/b?after=0").status == 200


@test
def wrong_values_of_snapshot_are_refused():
    with Server() as server:
        server.create("b")
        for value in ("true", "", "1&snapshot=1"):
            assert refused(server, "/bus/b/events?snapshot=" + value) == (400, "invalid_option"), value
        with open_stream(server, query="?snapshot=1") as stream:
            assert stream.next().type == "session_snapshot"


@test
def headers_say_where_the_bus_is():
    with Server() as server:
        epoch = server.create("b")["epoch"]
        server.publish("b", 1, 2, 3)
        for method in ("GET", "HEAD"):
            with server.connect() as peer:
                peer.sendall(server.head(method, "/bus/b/events"))
                head = peer.recv(4096).split(b"\r\n\r\n")[0].decode().split("\r\n")
            assert "Headway-Epoch: " + epoch in head and "Headway-Last-Id: 3" in head, head
            assert not [line for line in head if line.startswith("X-Qwen")], head


@test
def a_page_of_an_allowed_origin_may_read_the_headers():
    with Server("--origin", "https://app.example") as server:
        server.create("b")
        answer = server.request("GET", "/bus/b", headers=[("Origin", "https://app.example")])
        assert answer.headers["access-control-expose-headers"] == "Retry-After, Headway-Epoch, Headway-Last-Id"


def read_closed(server, headers=()):
    """The answer to a reader that may come back: its reason."""
    answer = server.request("GET", "/bus/b/events", headers=headers)
    charset = "" if "Origin" in dict(headers) else "; charset=utf-8"
    assert answer.status == 200 and answer.headers["content-type"] == "text/event-stream" + charset, answer
    match = re.fullmatch(rb"retry: ([0-9]+)\ndata: (.*)\n\n", answer.body)
    assert match and 5000 <= int(match.group(1)) <= 30000, answer.body
    assert 0 <= int(answer.headers["retry-after"]) * 1000 - int(match.group(1)) < 1000, answer
    event = json.loads(match.group(2))
    assert event["type"] == "closed" and "id" not in event, event
    return event["data"]["reason"]


@test
def a_stream_waits_for_its_bus():
    with Server() as server:
        with open_stream(server, "new") as stream, open_stream(server, "new", "?after=0") as other:
            for one in (stream, other):
                assert not [name for name in one.strict.headers if name.startswith("Headway-")], one.strict.headers
            assert refused(server, "/bus/new") == (404, "session_not_found")
            assert refused(server, "/session/new/events") == (404, "session_not_found")
            assert server.request("GET", "/bus").json == []
            server.publish("new", 7)
            epoch = server.info("new")["epoch"]
            for one in (stream, other):
                frame = next(frame for frame in iter(one.next, None) if frame.id)
                assert frame.raw.endswith(b"\nid: 1@%s\n\n" % epoch[:8].encode()), frame.raw


@test
def names_that_can_never_be_a_bus_are_refused():
    with Server() as server:
        for name in ("a%20b", "a%00b", "x" * 256):
            assert refused(server, "/bus/%s/events" % name) == (400, "invalid_name"), name


@test
def what_is_missing_is_told_in_its_place():
    with Server() as server:
        epoch = server.create("b", ringSize=3)["epoch"]
        server.publish("b", 1, 2, 3, 4, 5)
        for after, gap in (("0", None), ("2", None), ("1", {"reason": "ring", "count": 1, "firstId": 2, "lastId": 2})):
            with open_stream(server, query="?after=" + after) as stream:
                if gap is not None:
                    frame = stream.next()
                    assert (frame.type, frame.data) == ("gap", gap), (after, frame)
                    assert frame.raw.endswith(b"\nid: 2@%s\n\n" % epoch[:8].encode()), frame.raw
                if after == "0":
                    assert stream.next().data == {"truncated": True}
                assert stream.ids(3) == [3, 4, 5], after


@test
def the_last_word_of_a_closed_bus():
    with Server() as server:
        server.create("b")
        with open_stream(server) as stream:
            server.request("DELETE", "/bus/b")
            assert [(frame.type, frame.data) for frame in stream.rest()][1:] == [("closed", {"reason": "bus"})]


@test
def a_bus_that_still_drains_takes_its_readers_later():
    with Server() as server:
        server.create("b")
        with open_stream(server, rcvbuf=4096) as stream:
            server.publish("b", *["x" * 100000] * 40)
            server.request("DELETE", "/bus/b")
            assert read_closed(server) == "bus"
            stream.rest()


@test
def a_full_bus_says_so_in_an_event():
    with Server("--max-subscribers", "1") as server:
        server.create("b")
        with open_stream(server):
            assert read_closed(server) == "limit"
            assert server.request("GET", "/session/b/events").status == 429


@test
def everything_else_exists_under_both():
    with Server() as server:
        assert server.request("PUT", "/bus/b", {"ringSize": 100}).status == 201
        assert server.request("POST", "/bus/b/events", {"type": "foo", "data": 1}).json == {"id": 1}
        assert server.request("PUT", "/bus/b/snapshot", {"a": 1}).status == 204
        info = server.request("GET", "/bus/b").json
        limits = {name: info[name] for name in ("ringMaxBytes", "maxSubscribers", "maxQueuedBytes", "channelCapacity", "replayBudgetBytes")}
        limits |= {"ringEviction": "fair", "reserveBytes": 0}
        assert info == server.info("b") | limits | {"keepBytes": 32 << 20, "firstEventTime": info["firstEventTime"]} and info["ringSize"] == 100
        for path in ("/bus", "/bus/"):
            assert server.request("GET", path).json == [info]
        assert server.request("DELETE", "/bus/b").status == 204
        assert server.request("GET", "/bus").json == []
        assert refused(server, "/bus/b/nothing?x=1") == (404, "not_found")


@test
def names_that_a_proxy_may_read_otherwise_are_refused():
    with Server() as server:
        for path in ("/bus//events", "/bus/a%2fb/events", "/bus/../bus/b", "/bus/%2e%2e"):
            assert refused(server, path) == (400, "invalid_request"), path


@test
def fair_readers_resume_from_positions():
    with Server() as server:
        epoch = server.create("b")["epoch"]
        with open_stream(server, query="?fair=1") as stream:
            server.publish("b", 1)
            assert re.fullmatch(rb'data: {"id":1,"seq":1,.*\nid: 1@%s\n\n' % epoch[:8].encode(), stream.next().raw)


sys.exit(main())
