# SPDX-License-Identifier: LGPL-2.1-or-later
"""What webhook senders do to `/bus/BUS/topics/TOPIC`: challenges, compression, binary bodies,
redeliveries, URL checks.
"""

import base64
import gzip
import json
import os
import random
import signal
import sys
import time
import zlib
from urllib.parse import quote

from http_case import Server, main, read_answer, test

JSON = "application/json"
NDJSON = "application/x-ndjson"
TOKEN = "hw_" + "t" * 43
BEARER = ("Authorization", "Bearer " + TOKEN)
PAGE = "https://page.example"
GZIP = [("Content-Encoding", "gzip")]
LINE = b'{"topic":"t","data":1}\n'
MIB = 1024 * 1024


def post(server, query, body, headers=(), kind=JSON):
    return server.request("POST", "/bus/b/topics/t" + query, body, kind, headers)


def stored(server, answer, headers=()):
    """The event that `answer` confirms, without its time."""
    assert answer.status == 200, answer
    event = server.request(
        "GET", f"/bus/b/log?limit=1&after={answer.json['id'] - 1}", headers=headers
    ).json["events"][0]
    del event["_meta"]["serverTimestamp"]
    return event


def is_closed(peer):
    try:
        peer.sendall(b"x")
    except OSError:
        return True
    return False


def refusal(answer, status):
    assert answer.status == status, answer
    return answer.json["error"]


@test
def only_a_publish_without_an_origin_is_offered_basic():
    both, page = 'Basic realm="headway", Bearer', [("Origin", PAGE)]
    with Server("--auth", TOKEN, "--origin", PAGE) as server:
        for method, path, headers, offered in (
            ("POST", "topics/t", [], both),
            ("PUT", "topics/t", [("Authorization", "Basic Og==")], both),
            ("POST", "topics/t", page, "Bearer"),
            ("GET", "topics/t", [], "Bearer"),
            ("HEAD", "topics/t", [], "Bearer"),
            ("POST", "events", [], "Bearer"),
        ):
            answer = server.request(method, "/bus/b/" + path, headers=headers)
            assert (answer.status, answer.headers["www-authenticate"]) == (401, offered), (
                method,
                path,
                headers,
                answer,
            )


@test
def compressed_bodies_are_unpacked():
    text = json.dumps(
        {"topic": "t", "data": random.Random(1).randbytes(50000).hex() + "x" * 100000}
    ).encode()
    with Server() as server:
        for coding, body in (
            ("gzip", gzip.compress(text)),
            ("X-GZip", gzip.compress(text[:9]) + gzip.compress(text[9:])),
            ("deflate", zlib.compress(text)),
            ("deflate", zlib.compress(text)[2:-4]),
        ):
            headers = [("Content-Encoding", coding)]
            assert (
                stored(server, post(server, "?raw=1", body, headers))["data"] == text.decode()
            ), coding
            assert (
                stored(server, server.request("POST", "/bus/b/events", body, JSON, headers))["data"]
                == json.loads(text)["data"]
            ), coding
            assert (
                server.request("POST", "/bus/b/events", body, NDJSON, headers).json["count"] == 1
            ), coding
        assert stored(server, post(server, "", b"", GZIP))["data"] is None
        for coding in ("br", "gzip, gzip"):
            assert "gzip or deflate" in refusal(
                post(server, "", b"x", [("Content-Encoding", coding)]), 415
            )


@test
def compressed_lines_are_published_as_they_arrive_in_any_pieces():
    packer = zlib.compressobj(wbits=31)
    with Server() as server, server.connect() as peer:
        peer.sendall(
            server.head(
                "POST",
                "/bus/b/events",
                GZIP + [("Content-Type", NDJSON), ("Transfer-Encoding", "chunked")],
            )
        )
        peer.sendall(
            b"".join(
                b"1\r\n%c\r\n" % byte
                for byte in packer.compress(LINE) + packer.flush(zlib.Z_SYNC_FLUSH)
            )
        )
        server.wait_for(
            lambda: server.request("GET", "/bus/b").json.get("lastEventId") == 1, "the first line"
        )
        rest = packer.compress(LINE * 5000) + packer.flush()
        peer.sendall(b"%x\r\n%s\r\n0\r\n\r\n" % (len(rest), rest) + server.head("GET", "/health"))
        answer, following = read_answer(peer, keep_rest=True)
        assert (
            answer.json["count"] == 5001 and read_answer(peer, buffer=following).status == 200
        ), answer


@test
def a_damaged_compressed_body_is_refused():
    whole = gzip.compress(LINE)
    with Server() as server:
        for body in (LINE, whole[:-1], whole[:5], whole[:-8] + bytes(8), whole + b"junk"):
            assert "Content-Encoding" in refusal(post(server, "", body, GZIP), 400), body
        assert server.request("GET", "/bus/b").status == 404
        for tail in (b"junk", whole[:12]):
            answer = server.request(
                "POST", "/bus/b/events", gzip.compress(LINE * 2) + tail, NDJSON, GZIP
            )
            assert (
                "Content-Encoding" in refusal(answer, 400) and answer.json["published"] == 2
            ), answer


@test
def a_body_that_unpacks_to_gigabytes_is_refused_before_its_end():
    with Server() as server:
        for path, kind, byte, said in (
            ("topics/t", JSON, b"x", "event-max-bytes"),
            ("events", JSON, b" ", str(16 * MIB)),
            ("events", NDJSON, b"x", "line"),
            ("events", NDJSON, b" " * 255 + b"\n", "100 times"),
        ):
            member = gzip.compress(byte * (MIB // len(byte)))
            with server.connect() as peer:
                peer.sendall(
                    server.head(
                        "POST",
                        "/bus/b/" + path,
                        GZIP + [("Content-Type", kind), ("Content-Length", 4096 * len(member))],
                    )
                )
                peer.sendall(member * 32)
                assert said in refusal(read_answer(peer), 413), (path, kind)
        if "HTTP_TEST_SANITIZED" not in os.environ:
            with open(f"/proc/{server.process.pid}/status", encoding="ascii") as status:
                assert (
                    next(int(line.split()[1]) for line in status if line.startswith("VmHWM"))
                    < 64 * 1024
                )


@test
def a_raw_body_that_is_not_text_becomes_base64():
    with Server() as server:
        for body in (
            b"\xff",
            b"--b\r\n\r\n\xff\xd8\0\r\n--b--",
            "é".encode("latin-1"),
            "text".encode("utf-16"),
            b"\xed\xa0\x80",
        ):
            event = stored(server, post(server, "?raw=1&header=X-A", body, [("X-A", "1")]))
            assert (base64.b64decode(event["data"]), event["_meta"]) == (
                body,
                {"encoding": "base64", "headers": {"x-a": "1"}},
            ), event
        assert stored(server, post(server, "?raw=1", "é\0".encode()))["_meta"] == {}
        assert "raw=1" in refusal(post(server, "", b"\xff"), 400)


@test
def the_limit_counts_the_bytes_of_the_body():
    with Server("--event-max-bytes", "1000") as server:
        for query, byte in (("?raw=1&header=Host", b'"'), ("?raw=1", b"\xff"), ("", b"\n")):
            for headers, pack in (([], bytes), (GZIP, lambda body: gzip.compress(body, 0))):
                assert (
                    post(server, query, pack(byte * 1000), headers, "text/plain").status == 200
                ), (query, byte)
                answer = post(server, query, pack(byte * 1001), headers, "text/plain")
                assert (
                    "event-max-bytes" in refusal(answer, 413) and answer.json["limit"] == 1000
                ), answer
        assert stored(server, post(server, "", b"[1]" + b" " * 2000))["data"] == [1]


@test
def the_ceiling_counts_the_escaped_body():
    fitting = (5 * MIB - len('""t')) // len(r"\u0001")
    with Server() as server:
        assert post(server, "?raw=1", b"\1" * fitting).status == 200
        answer = post(server, "?raw=1", b"\1" * (fitting + 1))
        assert (
            "event-max-bytes" not in refusal(answer, 413) and answer.json["limit"] == 5 * MIB
        ), answer


@test
def a_named_header_is_the_idempotency_key():
    with Server() as server:
        for number, key in enumerate(("72d3162e-cc78", "{not a valid key}", "k" * 129), 1):
            answers = [
                post(
                    server,
                    "?keyHeader=X-Delivery",
                    b"1",
                    [("x-delivery", key), ("Idempotency-Key", other)],
                )
                for other in "ab"
            ]
            assert [answer.json for answer in answers] == [
                {"id": number},
                {"id": number, "duplicate": True},
            ], answers
            assert (
                post(server, "?keyHeader=X-Delivery", b"2", [("X-Delivery", key)]).code
                == "key_reused"
            )
        for headers in ([], [], [("X-Delivery", "")], [("X-Delivery", "")]):
            assert list(post(server, "?keyHeader=X-Delivery", b"1", headers).json) == [
                "id"
            ], headers
        for name in (
            "Authorization",
            "proxy-authorization",
            "Cookie",
            "Forwarded",
            "X-Forwarded-For",
            "",
            "a,b",
            "a&keyHeader=b",
        ):
            assert "keyHeader" in refusal(post(server, "?raw=1&keyHeader=" + name, b"1"), 400), name


@test
def a_redelivery_may_change_everything_but_key_and_body():
    with Server() as server:

        def attempt(number, query, key):
            headers = [("X-Id", key), ("X-Signature", number), ("X-Qwen-Client-Id", number)]
            return post(
                server,
                f"?raw=1&keyHeader=X-Id&header=X-Signature&retry={number}{query}",
                b"body",
                headers,
            )

        for last_id, (query, key) in enumerate((("", "now"), ("&delayMs=1", "later")), 1):
            assert "duplicate" not in attempt(1, query, key).json
            server.wait_for(lambda: server.info("b")["lastEventId"] == last_id, "the event")
            assert attempt(2, query, key).json.get("duplicate"), query
        assert stored(server, attempt(3, "&type=other", "now"))["_meta"] == {
            "deliveryId": "now",
            "headers": {"x-signature": "1"},
            "query": {"retry": "1"},
        }
        statuses = [
            post(server, "?header=X-A", b"1", [("Idempotency-Key", "plain"), ("X-A", value)]).status
            for value in "12"
        ]
        assert statuses == [200, 422]


@test
def a_check_of_the_url_creates_nothing():
    with Server("--auth", TOKEN) as server:
        for method in ("GET", "HEAD"):
            answer = server.request(
                method, "/bus/b/topics/t?raw=1&keyHeader=X-Id&challenge=1", headers=[BEARER]
            )
            assert (
                answer.status,
                answer.headers["content-length"],
                answer.headers["cache-control"],
            ) == (200, "0", "no-store"), answer
        for path in (
            "b/topics/a..b",
            "b/topics/",
            "b/topics/t?raw=2",
            "b/topics/t?rw=1",
            "a%20b/topics/t",
        ):
            assert server.request("GET", "/bus/" + path, headers=[BEARER]).status == 400, path
        ticket = server.request(
            "POST", "/tickets", {"bus": "b", "origin": PAGE}, headers=[BEARER]
        ).json["ticket"]
        assert (
            server.request(
                "GET", "/bus/b/topics/t?ticket=" + ticket, headers=[("Origin", PAGE)]
            ).code
            == "not_authorized"
        )
        assert server.request("GET", "/bus", headers=[BEARER]).json == []


@test
def raw_keeps_the_parameters_of_the_sender():
    with Server("--auth", TOKEN) as server:
        query = "?a=1&raw=1&type=x&b%22=%C3%A9+%0A&a=2&flag&bad=%ff&&retain=0&header=X-No&keyHeader=X-No&presence=p"
        assert stored(server, post(server, query, b"1", [BEARER]), [BEARER])["_meta"] == {
            "headers": {},
            "query": {"a": ["1", "2"], 'b"': "é \n", "flag": "", "bad": "%ff"},
        }
        assert "4096" in refusal(post(server, "?raw=1&a=" + "x" * 4096, b"1", [BEARER]), 400)
        assert "unknown parameter" in refusal(post(server, "?raw=0&a=1", b"1", [BEARER]), 400)


@test
def a_slash_in_a_topic_may_be_encoded():
    with Server() as server:
        assert (
            stored(server, server.request("POST", "/bus/b/topics/home%2Fdoor/a%2f", b"1"))["topic"]
            == "home/door/a/"
        )
        for path in (
            "b%2Ftopics/t",
            "a%2Fb/topics/t",
            "b/topics/x%2F..%2F..%2F..%2Fother",
            "b/groups/a%2Fb",
        ):
            assert server.request("PUT", "/bus/" + path, b"{}").status == 400, path


@test
def compressed_bodies_take_turns_with_other_publishers():
    body = gzip.compress(b"x" * 900000)
    with Server() as server, server.connect() as packed, server.connect() as plain:
        for peer in (packed, plain):
            peer.sendall(server.head("PUT", "/bus/b"))
            read_answer(peer)
        server.process.send_signal(signal.SIGSTOP)
        packed.sendall(
            server.head("POST", "/bus/b/topics/t?raw=1", GZIP + [("Content-Length", len(body))])
            + body
        )
        plain.sendall(server.head("POST", "/bus/b/topics/t"))
        server.process.send_signal(signal.SIGCONT)
        assert [read_answer(peer).json["id"] for peer in (plain, packed)] == [1, 2]


@test
def no_credential_is_kept_with_the_parameters():
    own, other, mask = "own+token/of&the=admin=", "hw_" + "o" * 43, "[redacted]"
    bearer = [("Authorization", "Bearer " + own)]
    basic = [("Authorization", "Basic " + base64.b64encode(b"hook:" + own.encode()).decode())]
    harmless = {"a": "hw_temperature_of_the_kitchen_floor", "b": "x" + other + "x"}
    with Server("--auth", own) as server:
        ticket = server.request(
            "POST", "/tickets", {"bus": "b", "origin": PAGE}, headers=bearer
        ).json["ticket"]
        for secret in (own, quote(own), other, other.replace("_", "%5F"), ticket):
            query = f"?raw=1&Ticket={secret}&{secret}&url=a%253D{secret}?b&a={harmless['a']}&b={harmless['b']}"
            for headers in (bearer, basic):
                kept = stored(server, post(server, query, b"1", headers), bearer)["_meta"]["query"]
                assert kept == {"Ticket": mask, mask: "", "url": f"a%3D{mask}?b", **harmless}, kept


@test
def each_topic_gets_its_own_delivery():
    with Server() as server:

        def deliver(rest, body=b"\xff", key="k" * 128):
            return server.request(
                "POST", f"/bus/b/topics/{rest}&raw=1&keyHeader=X-Id", body, JSON, [("X-Id", key)]
            )

        assert [deliver(f"{topic}?").json for topic in "aba"] == [
            {"id": 1},
            {"id": 2},
            {"id": 1, "duplicate": True},
        ]
        assert deliver("a?", key="k" * 127 + "x").json == {"id": 3}
        assert ["duplicate" in deliver(f"c?delayMs=60000&type={kind}").json for kind in "ab"] == [
            False,
            True,
        ]
        assert [deliver(rest, b"/w==").code for rest in ("a?", "c?delayMs=60000")] == [
            "key_reused"
        ] * 2
        key = server.request("GET", "/bus/b/scheduled").json["events"][0]["key"]
        assert server.request("DELETE", "/bus/b/scheduled?key=" + quote(key)).json == {"count": 1}
        assert (
            server.request("POST", "/bus/b/topics/c", b"1", JSON, [("Idempotency-Key", key)]).status
            == 400
        )


@test
def a_publisher_cannot_mark_an_event_as_a_delivery():
    with Server() as server:
        events = [{"topic": topic, "data": 1, "_meta": {"deliveryId": "k"}} for topic in "ab"]
        assert [
            server.request("POST", "/bus/b/events", event, JSON, [("Idempotency-Key", "k")]).status
            for event in events
        ] == [200, 422]


@test
def a_slow_sender_can_finish_its_body_before_it_reads_the_challenge():
    with Server(
        "--auth", TOKEN, "--event-max-bytes", "1000"
    ) as server, server.connect() as slow, server.connect() as large:
        for peer, start in ((slow, b""), (large, bytes(100000))):
            peer.sendall(server.head("POST", "/bus/b/topics/t", [("Content-Length", MIB)]) + start)
        for _ in range(25):
            time.sleep(0.1)
            slow.sendall(bytes(500))
        assert read_answer(slow).status == 401
        server.wait_for(lambda: is_closed(large), "the end of a body that could never be accepted")


@test
def too_much_meta_is_refused_in_a_check_of_the_url_and_before_the_body():
    fitting = "/bus/b/topics/t?raw=1&a=" + "x" * (4096 - len('{"query":{"a":""}}'))
    with Server() as server, server.connect() as peer:
        assert [server.request(method, fitting).status for method in ("GET", "POST")] == [200, 200]
        assert "4096" in refusal(server.request("GET", fitting + "x"), 400)
        peer.sendall(server.head("POST", fitting + "x", [("Content-Length", 1)]))
        assert "4096" in refusal(read_answer(peer), 400)


@test
def compressed_input_is_limited_too():
    with Server("--event-max-bytes", "1000") as server:
        for query in ("", "?raw=1"):
            for body, headers in ((gzip.compress(b"") * 10000, GZIP), (b"x" * 100000, [])):
                answer = post(server, query, body, headers)
                assert "1000 bytes" in refusal(answer, 413) and answer.json["limit"] == 1000, answer


if __name__ == "__main__":
    sys.exit(main())
