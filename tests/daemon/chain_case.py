# SPDX-License-Identifier: LGPL-2.1-or-later
"""A publisher with chained idempotency keys, on one machine or in a cluster."""
import contextlib

from daemon_harness import ask


def call(daemon, method, path, body=None, **headers):
    with contextlib.closing(daemon.http()) as connection:
        return ask(connection, method, f"/bus/jobs{path}", body, **headers)[1]


def describe(answer):
    return answer.get("code") or ("duplicate" if answer.get("duplicate") else "published")


def send(daemon, number, prefix="p", **members):
    """The event is large enough for the store to keep its key in the same row."""
    event = {"topic": "t", "data": [prefix, number, "x" * 200], **members}
    headers = {"Idempotency_Key": f"{prefix}.{number}", "Prefer": "chained-keys"}
    return describe(call(daemon, "POST", "/events", event, **headers))


def send_all(daemon, numbers, prefix="p"):
    return [send(daemon, number, prefix) for number in numbers]


def stored(daemon, prefix="p"):
    events = []
    while page := call(daemon, "GET", f"/log?limit=1000&after={len(events)}")["events"]:
        events += page
    return [event["data"][1] for event in events if event["data"][0] == prefix]
