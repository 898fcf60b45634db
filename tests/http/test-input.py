# SPDX-License-Identifier: LGPL-2.1-or-later
"""Input as other programs send it: arbitrary bodies, byte order marks, idempotency keys, empty
values.
"""

import base64
import json
import sys

from http_case import Server, main, read_answer, test

FORM = "application/x-www-form-urlencoded"
JSON = "application/json"
NDJSON = "application/x-ndjson"
BOM = b"\xef\xbb\xbf"
TOKEN = "hw_" + "t" * 43
BEARER = ("Authorization", "Bearer " + TOKEN)
PAGE = "https://page.example"


def newest(server, answer, headers=()):
    """The frame of the event that `answer` confirms."""
    assert answer.status == 200, answer
    with server.stream("b", f"?after={answer.json['id'] - 1}", headers, root="bus") as stream:
        return stream.next()


def envelope(server, answer, headers=()):
    return json.loads(newest(server, answer, headers).raw.partition(b"data: ")[2].split(b"\n")[0])


def basic(password):
    return ("Authorization", "Basic " + base64.b64encode(f"hook:{password}".encode()).decode())


@test
def any_body_becomes_the_data():
    with Server() as server:
        for body, kind, data in (
            (b"backup done", FORM, "backup done"),
            (b"a=1&b=x+y", FORM, "a=1&b=x+y"),
            (b"two\r\nlines\n", None, "two\r\nlines\n"),
            (b'{"a": 1}\n', FORM, {"a": 1}),
            (b" [1]", "text/plain", [1]),
            (b"{oops", FORM, "{oops"),
            (b"17", FORM, "17"),
            (b'"q"', FORM, '"q"'),
            (b"17", JSON, 17),
            (b'"q"', "Application/Vnd.Api+JSON; x=1", "q"),
            (b'{\r\n  "action": "opened"\r\n}', JSON, {"action": "opened"}),
            (b"", FORM, None),
            (b"", JSON, None),
            (None, None, None),
            (BOM + b'{"a":1}', JSON, {"a": 1}),
            (BOM + b"text", FORM, "text"),
            (b'a\1b "\\', FORM, 'a\1b "\\'),
            ("grüß 🙂".encode(), "text/plain; charset=UTF-8", "grüß 🙂"),
            (b"ascii", "text/plain; charset=ISO-8859-1", "ascii"),
            (b"ascii", "text/plain; charset=binary", "ascii"),
            (b"J\xf6rg", "text/plain; charset=iso-8859-1", "Jörg"),
            (b"\x93 25 \x80", "text/plain; charset=ISO-8859-1", "“ 25 €"),
            ("똠".encode("cp949"), "text/plain; charset=euc-kr", "똠"),
            ("镕".encode("gbk"), "text/plain; charset=gb2312", "镕"),
            (b'{"a":"\x80"}', JSON + "; charset=windows-1252", {"a": "€"}),
            ("Привет".encode("utf-16-le"), "text/plain; charset=utf-16le", "Привет"),
            ("text".encode("utf-16"), "text/plain; charset=utf-16", "text"),
            (BOM + "ö".encode(), "text/plain; charset=latin1", "ö"),
            (b'"\x82\xa0\\n~"', JSON + "; charset=Shift_JIS", "あ\n~"),
            (
                b"x" + b"\xa4\xf7" * 20000,
                "text/plain; charset=euc-jisx0213",
                "x" + "か\u309a" * 20000,
            ),
        ):
            event = envelope(server, server.request("POST", "/bus/b/topics/a.b", body, kind))
            assert (event["data"], event["topic"], event["type"]) == (data, "a.b", "message"), (
                body,
                event,
            )


@test
def raw_keeps_every_byte():
    with Server() as server:
        for body in (BOM + b'{ "a":\r\n1 }\n', b"", b"17", b"a\0b\0c\0"):
            assert (
                envelope(server, server.request("PUT", "/bus/b/topics/t?raw=1", body))[
                    "data"
                ].encode()
                == body
            )


@test
def raw_ignores_the_charset() -> None:
    with Server() as server:
        kind = "text/plain; charset=latin1"
        event = envelope(server, server.request("PUT", "/bus/b/topics/t?raw=1", b"\xf6", kind))
        assert base64.b64decode(event["data"]) == b"\xf6", event


@test
def limits_count_the_converted_text() -> None:
    with Server("--event-max-bytes", "100000") as server:
        assert server.request("PUT", "/bus/b", b"{}", JSON).status < 300
        for path in "/bus/b/topics/t", "/bus/b/snapshot":
            for letters, charset, fits in ("x" * 99000, "utf-32", True), (
                "é" * 99000,
                "latin1",
                False,
            ):
                body = f'{{"a":"{letters}"}}'.encode(charset)
                answer = server.request("PUT", path, body, f"{JSON}; charset={charset}")
                assert answer.status < 300 if fits else answer.status == 413, (path, answer)


@test
def json_in_another_charset_is_converted_or_told_the_cure() -> None:
    event = '{"topic":"t","data":"Jörg"}'
    with Server() as server:
        for path, kind, text, is_stream in (
            ("/bus/b/events", JSON, event, False),
            ("/bus/b/events", NDJSON, event, True),
            ("/batches", NDJSON, f'{{"bus":"b","events":[{event}]}}', False),
        ):
            answer = server.request("POST", path, text.encode("latin1"), kind)
            assert b"charset=utf-8" in answer.body, (path, kind, answer)
            answer = server.request("POST", path, text.encode("latin1"), kind + "; charset=latin1")
            assert answer.status == (415 if is_stream else 200), (path, kind, answer)
        values = server.request("GET", "/bus/b/log").body
        assert values.count("Jörg".encode()) == 2, values


@test
def the_url_gives_topic_type_and_retention():
    with Server() as server:
        event = envelope(
            server, server.request("POST", "/bus/b/topics/caf%C3%A9/x+y?type=note&retain=1", b"1")
        )
        assert (event["topic"], event["type"]) == ("café/x+y", "note"), event
        assert event["retain"] is True, event
        assert [value["topic"] for value in server.request("GET", "/bus/b/values").json] == [
            "café/x+y"
        ]


@test
def bad_requests_name_the_cause_and_publish_nothing():
    with Server("--event-max-bytes", "1000") as server:
        for path, body, kind, status, said in (
            ("t", b"caf\xe9", FORM, 400, "0xe9 at offset 3"),
            ("t", b"\x89PNG", FORM, 400, "base64"),
            ("t", b'"caf\xe9"', JSON, 400, "base64"),
            ("t", "text".encode("utf-16"), FORM, 400, "UTF-16"),
            ("t", "some text".encode("utf-16-le"), FORM, 400, "UTF-16"),
            ("t", b"{oops", JSON, 400, "at byte 1"),
            ("t", b"[" * 200 + b"]" * 200, FORM, 400, "128"),
            ("t", b"x" * 1001, FORM, 413, "1000"),
            ("t", "Привет\n".encode("utf-16-le"), FORM, 400, "UTF-16"),
            ("t", b"x" * 1024 + b"\0", FORM, 400, "raw=1"),
            ("t", b"a\0b", "text/plain; charset=latin1", 400, "NUL"),
            ("t", b"caf\xe9", FORM, 400, "charset=utf-8"),
            ("t", b"caf\xe9", "text/plain; charset=us-ascii", 400, "US-ASCII at offset 3"),
            ("t", b"a\0b", "text/plain; charset=utf-16le", 400, "UTF-16LE at offset 2"),
            ("t", b"caf\xe9", "text/plain; charset=nonesuch", 415, "charset=utf-8"),
            ("t", b"caf\xe9", 'text/plain; charset="ascii//IGNORE"', 415, "charset=utf-8"),
            ("t", b"\xe9" * 501, "text/plain; charset=latin1", 413, "1000"),
            ("t", b"\xa4\xf7" * 2000, "text/plain; charset=euc-jisx0213", 413, "1000"),
            ("t", b"\x82" * 900, "text/plain; charset=tscii", 413, "1000"),
            ("", b"x", FORM, 400, "topic"),
            ("a..b", b"x", FORM, 400, "a..b"),
            ("a%00b", b"x", FORM, 400, "topic"),
            ("t?raw=yes", b"x", FORM, 400, "0 or 1"),
            ("t?type=a&type=b", b"x", FORM, 400, "more than once"),
            ("t?header=a,b", b"x", FORM, 400, "repeat"),
            ("t?header=", b"x", FORM, 400, "header"),
            ("t?principal=x", b"x", FORM, 400, "principal"),
        ):
            answer = server.request("POST", "/bus/b/topics/" + path, body, kind)
            assert answer.status == status and said in answer.json["error"], (path, answer)
        assert (
            server.request("DELETE", "/bus/b/topics/t").headers["allow"] == "GET, HEAD, POST, PUT"
        )
        assert server.request("POST", "/session/b/topics/t", b"x").status == 404
        assert server.request("GET", "/bus/b").status == 404


@test
def chosen_headers_are_copied_but_no_credentials():
    private = [
        BEARER,
        ("Cookie", "a=1"),
        ("Proxy-Authorization", "x"),
        ("Forwarded", "for=x"),
        ("X-Forwarded-For", "x"),
    ]
    headers = private + [
        ("X-Event", ' "push" '),
        ("X-Twice", "1"),
        ("x-twice", "2"),
        ("X-Event-Id", "no"),
        ("X-Latin", "\xe9"),
    ]
    names = [name for name, _ in private] + [
        "x-event",
        "X-EVENT",
        "X-Twice",
        "X-Absent",
        "X-Latin",
        "Content-Type",
    ]
    with Server("--auth", TOKEN) as server:
        answer = server.request(
            "POST",
            "/bus/b/topics/t?" + "&".join(f"header={name}" for name in names),
            b"x",
            FORM,
            headers,
        )
        assert newest(server, answer, [BEARER]).raw.count(b'"x-event"') == 1
        assert envelope(server, answer, [BEARER])["_meta"]["headers"] == {
            "x-event": '"push"',
            "x-twice": "1, 2",
            "x-latin": "\ufffd",
            "content-type": FORM,
        }
        answer = server.request(
            "POST", "/bus/b/topics/t?header=X-Long", b"x", FORM, [BEARER, ("X-Long", "x" * 5000)]
        )
        assert answer.status >= 400 and "4096" in answer.json["error"], answer


@test
def basic_authentication_works_only_here():
    with Server("--auth", TOKEN, "--origin", PAGE) as server:
        ticket = server.request(
            "POST", "/tickets", {"bus": "b", "origin": PAGE}, headers=[BEARER]
        ).json["ticket"]
        assert server.request("POST", "/bus/b/topics/t", b"x", FORM, [basic(TOKEN)]).json == {
            "id": 1
        }
        for method, path, headers in (
            ("POST", "/bus/b/topics/t", []),
            ("POST", "/bus/b/topics/t", [basic("wrong")]),
            ("POST", "/bus/b/topics/t", [basic(ticket)]),
            ("POST", "/bus/b/topics/t", [("Authorization", "Basic !")]),
            ("POST", "/bus/b/topics/t", [basic(TOKEN), ("Origin", PAGE)]),
            ("POST", "/bus/b/events", [basic(TOKEN)]),
            ("DELETE", "/bus/topics", [basic(TOKEN)]),
        ):
            answer = server.request(method, path, b"x", FORM, headers)
            assert answer.status == 401, (path, headers, answer)


@test
def a_form_of_another_site_is_refused_on_every_socket():
    with Server("--auth", TOKEN, "--origin", PAGE) as server:
        for unix in (False, True):
            own = f"{server.scheme}://127.0.0.1:{server.port}"
            for origin, status in (
                ("https://other.example", 403),
                ("null", 403),
                (PAGE, 200),
                (own, 200),
            ):
                answer = server.request(
                    "POST",
                    "/bus/b/topics/t",
                    b"a=1",
                    FORM,
                    [BEARER, ("Origin", origin)],
                    unix=unix,
                    host=f"127.0.0.1:{server.port}",
                )
                assert answer.status == status, (unix, origin, answer)


@test
def events_points_a_foreign_body_to_the_topic_route():
    with Server() as server:
        for body, kind in (
            (b"text", FORM),
            (b"text", JSON),
            (b'{"action":"opened"}', JSON),
            (b'[{"a":1}]', JSON),
            (b"{}", JSON),
        ):
            assert (
                "POST /bus/b/topics/TOPIC"
                in server.request("POST", "/bus/b/events", body, kind).json["error"]
            ), body


@test
def every_json_body_may_have_a_byte_order_mark():
    event = '{"topic":"t","data":1}'
    with Server("--auth", TOKEN) as server:
        for method, path, kind, text in (
            ("PUT", "/bus/b", JSON, '{"ringSize":9}'),
            ("PUT", "/bus/b/snapshot", JSON, "{}"),
            ("POST", "/tickets", JSON, json.dumps({"bus": "b", "origin": PAGE})),
            ("POST", "/bus/b/events", JSON, event),
            ("POST", "/bus/b/events", JSON, f"[{event}]"),
            ("POST", "/bus/b/events", NDJSON, event + "\r\n"),
        ):
            for encoding, position in ("utf-16", 0), ("utf-16-le", 1), ("utf-16-be", 0):
                answer = server.request(method, path, text.encode(encoding), kind, [BEARER])
                assert answer.status == 400 and "UTF-16" in answer.json["error"], (
                    path,
                    encoding,
                    answer,
                )
                assert answer.json.get("position") == position, (path, encoding, answer)
            answer = server.request(method, path, text.encode("utf-8-sig"), kind, [BEARER])
            assert answer.status < 300, (path, answer)


@test
def lines_may_be_several_windows_files_in_a_row():
    line = b'{"topic":"t","data":1}\r\n'
    with Server() as server:
        for kind in (NDJSON, "application/ndjson", "application/jsonl"):
            assert (
                server.request(
                    "POST", "/bus/b/events", BOM + line + BOM + b"\r\n" + BOM + line + BOM, kind
                ).json["count"]
                == 2
            )
        body = BOM + line
        with server.connect() as peer:
            peer.sendall(
                server.head(
                    "POST",
                    "/bus/b/events",
                    [("Content-Type", NDJSON), ("Transfer-Encoding", "chunked")],
                )
            )
            peer.sendall(b"".join(b"1\r\n%c\r\n" % byte for byte in body) + b"0\r\n\r\n")
            assert read_answer(peer).json["count"] == 1
        answer = server.request(
            "POST",
            "/bus/b/events",
            json.dumps({"topic": "t", "data": 1}, indent=2).encode(),
            NDJSON,
        )
        assert answer.status == 400 and "jq -c" in answer.json["error"], answer


@test
def an_idempotency_key_may_be_quoted_or_base64():
    with Server("--origin", PAGE) as server:
        for path, body in (("/bus/b/events", {"topic": "t", "data": 1}), ("/bus/c/topics/t", b"1")):
            answers = [
                server.request("POST", path, body, headers=[("Idempotency-Key", key)])
                for key in ('"a+b/c=="', "a+b/c==")
            ]
            assert [answer.json for answer in answers] == [
                {"id": 1},
                {"id": 1, "duplicate": True},
            ], answers
            for key in ('""', '"', '"a', 'a"b'):
                assert (
                    server.request("POST", path, body, headers=[("Idempotency-Key", key)]).code
                    == "invalid_option"
                ), key
            answer = server.request(
                "OPTIONS",
                path,
                headers=[("Origin", PAGE), ("Access-Control-Request-Method", "POST")],
            )
            assert "Idempotency-Key" in answer.headers["access-control-allow-headers"], answer


@test
def an_empty_value_never_widens_a_ticket():
    with Server("--auth", TOKEN) as server:
        for members in (
            {"topics": []},
            {"topics": [""]},
            {"topics": None},
            {"expires": ""},
            {"bus": ""},
            {"origin": ""},
        ):
            answer = server.request(
                "POST", "/tickets", {"bus": "b", "origin": PAGE, **members}, headers=[BEARER]
            )
            assert answer.status == 400, (members, answer)
        for query in ("topic=", "topic", "types=", "types=,"):
            assert (
                server.request("GET", "/bus/b/events?" + query, headers=[BEARER]).status == 400
            ), query


if __name__ == "__main__":
    sys.exit(main())
