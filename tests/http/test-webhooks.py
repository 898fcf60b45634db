# SPDX-License-Identifier: LGPL-2.1-or-later
"""What webhook senders do to `/bus/BUS/topics/TOPIC`: challenges, compression, binary bodies, redeliveries, URL checks."""

import sys

from http_case import Server, main, test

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
    event = server.request("GET", f"/bus/b/log?limit=1&after={answer.json['id'] - 1}", headers=headers).json["events"][0]
    del event["_meta"]["serverTimestamp"]
    return event


def refusal(answer, status):
    assert answer.status == status, answer
    return answer.json["error"]


@test
def only_a_publish_without_an_origin_is_offered_basic():
    both, page = 'Basic realm="headway", Bearer', [("Origin", PAGE)]
    with Server("--auth", TOKEN, "--origin", PAGE) as server:
        for method, path, headers, offered in (
                ("POST", "topics/t", [], both), ("PUT", "topics/t", [("Authorization", "Basic Og==")], both),
                ("POST", "topics/t", page, "Bearer"), ("GET", "topics/t", [], "Bearer"), ("HEAD", "topics/t", [], "Bearer"),
                ("POST", "events", [], "Bearer")):
            answer = server.request(method, "/bus/b/" + path, headers=headers)
            assert (answer.status, answer.headers["www-authenticate"]) == (401, offered), (method, path, headers, answer)


if __name__ == "__main__":
    sys.exit(main())
