#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""data/openapi.json against a real headwayd: it is valid, complete and true, and a generated client
works.
"""
import contextlib
import copy
import glob
import http.client
import itertools
import json
import os
import re
import shutil
import subprocess
import tempfile
import urllib.parse

import harness
from support import batches, long, needs

ROOT = os.path.join(harness.HERE, "..", "..")
MODULES = os.path.join(harness.HERE, "node_modules")
METHODS = ("get", "put", "post", "patch", "delete")
# Fills every path parameter while routes are searched. No route has a segment of this name.
ANY = "x0"
with open(os.path.join(ROOT, "data", "openapi.json"), encoding="utf-8") as description:
    DOCUMENT = json.load(description)


def resolve(node):
    if "$ref" not in node:
        return node
    _, _, section, name = node["$ref"].split("/")
    return DOCUMENT["components"][section][name]


def operations(document):
    return {
        (method.upper(), path)
        for path, item in document["paths"].items()
        for method in METHODS
        if method in item
    }


def validate(document, samples=(), is_open=False):
    done = subprocess.run(
        ["node", os.path.join(harness.HERE, "openapi", "validate.mjs")],
        check=True,
        text=True,
        input=json.dumps({"document": document, "samples": samples, "isOpen": is_open}),
        stdout=subprocess.PIPE,
    )
    return done.stdout.splitlines()


def source_words():
    """Every word in the server's string literals that could be a segment of a path."""
    words = set()
    for name in glob.glob(os.path.join(ROOT, "src", "http", "*.[ch]")) + [
        os.path.join(ROOT, "src", "base", "operations.c")
    ]:
        with open(name, encoding="utf-8") as file:
            for literal in re.findall(r"(?m)^(?!#include).*", file.read()):
                words.update(
                    word
                    for path in re.findall(r'"([a-z./*{}-]+)"', literal)
                    for word in path.split("/")
                )
    return {word for word in words if word[:1].isalpha()}


def served_operations(daemon):
    """Finds the routes without the description: a path exists if an unused method gets 405, whose
    Allow has its methods.
    """
    connection = http.client.HTTPConnection("127.0.0.1", daemon.port, timeout=harness.PATIENCE)

    def methods(path):
        connection.request("PROPFIND", path, headers={"Authorization": f"Bearer {daemon.token}"})
        answer = harness.Answer(connection.getresponse())
        return (
            set(answer.headers["Allow"].split(", ")) - {"HEAD", "OPTIONS"}
            if answer.status == 405
            else set()
        )

    words, found = source_words(), {"/": methods("/")}
    # `/page`, `/presences` and `…/topics` are no routes, but have some below them.
    prefixes = ["", "/page", "/presences", f"/bus/{ANY}/topics"]
    with contextlib.closing(connection):
        for prefix in prefixes:
            for word in [ANY] if methods(f"{prefix}/{ANY}") else words:
                if allowed := methods(f"{prefix}/{word}"):
                    found[f"{prefix}/{word}"] = allowed
                    # All of the remaining path is the topic.
                    prefixes += [] if prefix.endswith("/topics") else [f"{prefix}/{word}"]
                    assert prefix.count("/") < 8, f"every path below {prefix} seems to be a route"
    # This one only reports that the topic is missing.
    found.pop(f"/bus/{ANY}/topics", None)
    return {(method, path) for path, allowed in found.items() for method in allowed}


RECEIPT = "j1f-1-2"
# Wherever headwayd accepts one of these, the description has to allow it.
USUAL = [
    "0",
    "17",
    "90s",
    "60000ms",
    "1.5h",
    "1h30m",
    "2 weeks",
    "36500d",
    "@1798135200.123",
    "2024-02-29T18:00:00.5+01:00",
    "5/s",
    "100/min",
    "1/10s",
    "https://example.org",
    "http://[::1]:8000",
    "publish,subscribe b* a.* c\nmanage *\n",
    RECEIPT,
]
ODD = [
    "",
    "a",
    "a b",
    "a/b",
    "a/../b",
    "a.b",
    "a,b",
    ".",
    "..",
    "a..b",
    "*",
    "a*",
    "a.*",
    "*.a",
    "a.#",
    "é",
    "a\0",
    "headway",
    "headway.a",
    "gap",
    "cookie",
    "COOKIE",
    "token:a",
    "x" * 129,
    "x" * 257,
    "a." * 20 + "a",
    "a," * 64 + "a",
    "61",
    "0s",
    "999ms",
    "1M",
    "36501d",
    "9" * 9 + "w",
    "now",
    "1h ago",
    "@" + "9" * 12,
    "2026-04-31T00:00:00Z",
    "2026-12-24T24:00:00Z",
    "2026-12-24T18:00:00",
    "5/0s",
    "1/366d",
    "1/367d",
    "1000001/s",
    "https://example.org/",
    "https://example.org:443",
    "http://A",
    "http://a:65536",
    "publish",
    "read b",
    "manage b a",
    "work ..",
    "work b #a",
    "work b a.>",
    "work b\n\n",
    "j1-1",
    str(2**53 - 1),
    str(2**53),
    "1@c0ffee12",
    "1@c",
    "1.g",
    "1-2",
    "9" * 19 + "-1",
]
CANDIDATES = {
    "boolean": [True, False],
    "integer": [1, -1, 0, 2**32, 2**53 - 1, 2**64],
    "number": [-1, 0, 0.5, 2**64],
    "string": USUAL + ODD,
    "object": [{RECEIPT: 1}, {}, {"a": 1}],
    None: [1, None],
}
# What a valid request that ends at once has besides the defaults, by operationId.
VALID = {
    "subscribe": {"query": {"mode": "routed"}},
    "publish": {"body": {"topic": "t", "data": 1}},
    "setSnapshot": {"body": {}},
    **dict.fromkeys(
        ("publishBody", "putBody"), {"query": {"retain": 1}, "header": {"Idempotency-Key": "k"}}
    ),
    "createBus": {"path": {"bus": "new"}},
    "putGroup": {"path": {"bus": "putGroup", "group": "new"}},
    "joinGroup": {"path": {"bus": "joinGroup", "group": "new"}},
    "takeJobs": {"body": {"waitMs": 0, "untilEmpty": True}},
    "advanceScheduled": {"body": {"key": "k"}},
    "runScheduled": {"body": {"key": "k"}},
    "purgeBus": {"path": {"bus": "joinGroup"}},
    "cancelScheduled": {"query": {"all": 1}},
    **dict.fromkeys(("ackJobs", "nackJobs", "extendLeases"), {"body": {"receipts": [RECEIPT]}}),
    **dict.fromkeys(
        ("cancelJobs", "retryJobs", "retryDeadLetters", "discardDeadLetters"),
        {"body": {"all": True}},
    ),
    "createTicket": {"body": {"bus": "b", "origin": "https://example.org"}},
    "createToken": {"body": {"name": "new", "rights": "work b"}},
    "explainAccess": {"query": {"verb": "publish", "bus": "b"}},
    "provePageServer": {"query": {"stub": "s", "nonce": "n"}},
}
# Some requests ignore these, and so accept any value.
IGNORED = {"presence", "Last-Event-ID"}
# Refusals that are due to the clock, the settings or the state of the server.
STATE = '366 days. ahead|in early 1970|no token named|unfinished jobs|"keep-bytes" requires storage|when-full "refuse" requires storage'
# A schema cannot relate a parameter to another one or to the body.
NEEDS_PARAMETER = "requires a key|presence=NAME"
CLASH_OF_PARAMETERS = "selects among retrying jobs|requires (mode|format|.cron)|implies eviction|expected either|is for scheduled events"


def candidates(schema):
    schema = {**resolve(schema), **schema}
    kind = schema["type"][0] if isinstance(schema.get("type"), list) else schema.get("type")
    if kind == "array":
        items = candidates(schema["items"])
        return [*([item] for item in items), [], items[:1] * 2, items[:1] * 65]
    bounds = [schema[bound] for bound in ("minimum", "maximum") if bound in schema]
    return [*schema.get("enum", []), *bounds, *CANDIDATES[kind]]


def bodies(schema, valid):
    """Yields bodies, and whether they are usual: each value of each member, and all pairs of
    members.
    """
    single = resolve(schema.get("oneOf", [schema])[0])
    members = {name: candidates(member) for name, member in single.get("properties", {}).items()}
    least = {name: valid[name] for name in single.get("required", [])}
    few = [
        (name, value)
        for name, values in members.items()
        for value in single["properties"][name].get("enum")
        or values[: 2 if values[0] is True else 1]
    ]
    # Without its optional members, a take would wait.
    for base in [valid] if valid == least or "waitMs" in valid else [valid, least]:
        yield from ((base, True), ({**base, "unknown": 1}, True))
        yield from (
            ({**base, name: value}, value in USUAL)
            for name, values in members.items()
            for value in values
        )
        yield from (({**base, **dict(pair)}, True) for pair in itertools.combinations(few, 2))
    if "oneOf" in schema:
        yield from (
            ([{**valid, name: value}] * count, True) for name, value in few for count in (1, 2)
        )


def variations(method, path):
    """Yields a valid request with a change, the changed part as a sample, and whether that is
    usual.
    """
    item = DOCUMENT["paths"][path]
    operation = item[method.lower()]
    kind = operation["operationId"].removesuffix("InSession")
    valid = {
        "method": method,
        "template": path,
        "path": {"bus": kind, "group": "g", "topic": "t", "name": "n"},
        "query": {},
        "header": {},
        "body": None,
        **VALID.get(kind, {}),
    }
    parameters = {
        (each["in"], each["name"]): each["schema"]
        for each in map(resolve, item.get("parameters", []) + operation.get("parameters", []))
    }
    for (place, name), schema in parameters.items():
        for value in candidates(schema):
            if place != "header" or re.fullmatch("[ -~]*", value):
                yield (
                    {**valid, place: {**valid[place], name: value}},
                    {"schema": schema, "value": value},
                    value in USUAL and name not in IGNORED,
                )
    if (
        schema := operation.get("requestBody", {})
        .get("content", {})
        .get("application/json", {})
        .get("schema")
    ):
        for body, is_usual in bodies(resolve(schema), valid["body"] or {}):
            yield {**valid, "body": body}, {"schema": schema, "value": body}, is_usual


@needs("npm packages")
class OpenApiTest(harness.Case):
    def setUp(self):
        self.server = self.daemon()
        self.samples, self.succeeded = [], set()

    def call(self, method, template, body=None, status=None, query=None, headers=None, **names):
        """Sends a request that the description must allow, and records it and its response for
        validation.
        """
        item, query, name = DOCUMENT["paths"][template], query or {}, f"{method} {template}"
        operation = item[method.lower()]
        parameters = {
            parameter["name"]: parameter
            for parameter in map(resolve, operation.get("parameters", []))
        }
        for key in query.keys() - {"ticket"}:
            self.samples.append(
                {"name": f"{name}?{key}", "schema": parameters[key]["schema"], "value": query[key]}
            )
        if body is not None and status is None:
            self.samples.append(
                {
                    "name": name,
                    "schema": operation["requestBody"]["content"]["application/json"]["schema"],
                    "value": body,
                }
            )
        path = (
            template.format(**{"bus": "b", "group": "g", **names})
            + "?" * bool(query)
            + urllib.parse.urlencode(query, doseq=True)
        )
        answer = self.server.http(method, path, body, **headers or {})
        self.assertIn(
            answer.status, [status] if status else (200, 201, 204), f"{name}: {answer.body}"
        )
        content = resolve(operation["responses"]["default" if status else str(answer.status)]).get(
            "content", {}
        )
        if status is None:
            self.succeeded.add((method, template))
        if not content:
            return self.assertEqual(answer.body, b"")
        schema = content[answer.headers.get_content_type()]["schema"]
        if answer.headers.get_content_type() != "application/json":
            return answer.body
        self.samples.append(
            {"name": f"{name} {answer.status}", "schema": schema, "value": answer.json()}
        )
        return answer.json()

    def use_buses(self, root):
        bus, other = f"{root}/{{bus}}", f"other-{root[1:]}"
        self.call("PUT", bus, {"storage": "durable", "keepSeconds": 600}, bus=other)
        self.call("PUT", bus, {"storage": "durable"}, bus=other)
        self.call("PUT", bus, {"storage": "memory"}, 409, bus=other)
        self.call("PATCH", bus, {"keepBytes": 1 << 24}, bus=other)
        self.call("GET", bus, bus=other)
        self.call("GET", bus, status=404, bus="missing")
        self.call(
            "POST",
            f"{bus}/events",
            {
                "topic": "a.b",
                "data": {"n": 1},
                "retain": True,
                "originatorClientId": "c",
                "_meta": {},
            },
        )
        for _ in range(2):
            self.call(
                "POST",
                f"{bus}/events",
                [{"type": "t", "data": None, "principal": None}] * 2,
                headers={"Idempotency-Key": root[1:]},
            )
        self.call("POST", f"{bus}/events", {"data": 1}, 400)
        self.assertEqual(
            len(
                self.call("GET", f"{bus}/values", query={"topic": ["a.*", "c"], "types": "message"})
            ),
            1,
        )
        self.call("PUT", f"{bus}/snapshot", {"state": 1})
        self.call("GET", root)
        self.call("DELETE", bus, bus=other)

    def use_history(self):
        for method in ("POST", "PUT"):
            self.call(
                method,
                "/bus/{bus}/topics/{topic}",
                "text",
                topic="c",
                query={"type": "t", "retain": 1, "raw": 1, "header": ["Host"], "keyHeader": "X-Id"},
            )
        self.call("GET", "/bus/{bus}/topics/{topic}", topic="c")
        everything = {
            "since": "1h",
            "until": "@9999999999",
            "before": 99,
            "topic": ["a.*"],
            "types": "message",
        }
        self.assertTrue(
            self.call(
                "GET", "/bus/{bus}/log", query={**everything, "last": 5, "limit": 1, "wait": 0}
            )["events"]
        )
        self.assertTrue(self.call("GET", "/bus/{bus}/log", query={"after": "3@00000000"})["gaps"])
        self.assertIn(
            b'"a.b"', self.call("GET", "/bus/{bus}/events", query={**everything, "follow": 0})
        )
        # This stream never ends, so only its header is read.
        self.server.open_stream("b").close()
        self.succeeded.add(("GET", "/session/{bus}/events"))

    def use_batches(self):
        lines = [batches.batch("many", 1, key="k"), batches.batch("headway", 1)]
        with contextlib.closing(
            http.client.HTTPConnection("127.0.0.1", self.server.port, timeout=harness.PATIENCE)
        ) as peer:
            answer = batches.send(
                peer, batches.encode(lines), Authorization=f"Bearer {self.server.token}"
            )
            results = sorted(map(json.loads, answer), key=lambda result: result["line"])
        self.assertEqual(["status" in result for result in results], [False, True])
        published = {name: value for name, value in results[0].items() if name != "line"}
        for schema, values in {
            "Batch": lines,
            "BatchResult": results,
            "Published": [published],
            "Error": results[1:],
        }.items():
            reference = {"$ref": f"#/components/schemas/{schema}"}
            self.samples += (
                {"name": schema, "schema": reference, "value": each} for each in values
            )
        self.succeeded.add(("POST", "/batches"))

    def use_timers(self):
        for _ in range(2):
            self.call("PUT", "/presences/{name}", query={"wait": 0}, name="p")
        self.call(
            "POST",
            "/bus/{bus}/topics/{topic}",
            1,
            query={"retain": 1, "transient": 1, "presence": "p"},
            bus="timed",
            topic="t",
        )
        self.call(
            "POST",
            "/bus/{bus}/events",
            {"topic": "brief", "data": 1, "retain": True, "ttlMs": 60000},
            bus="timed",
        )
        self.call(
            "POST",
            "/bus/{bus}/events",
            {"topic": "later", "data": 1, "delayMs": 60000},
            bus="timed",
        )
        self.call(
            "POST",
            "/bus/{bus}/events",
            {"topic": "later", "data": 2, "delayMs": 90000, "replace": True},
            bus="timed",
            headers={"Idempotency-Key": "k"},
        )
        first = self.call("GET", "/bus/{bus}/scheduled", query={"limit": 1}, bus="timed")
        self.assertEqual(
            len(
                self.call(
                    "GET", "/bus/{bus}/scheduled", query={"after": first["next"]}, bus="timed"
                )["events"]
            ),
            1,
        )
        self.assertEqual(
            self.call("GET", "/bus/{bus}/scheduled", query={"state": "refused"}, bus="timed")[
                "events"
            ],
            [],
        )
        self.assertEqual(
            self.call(
                "DELETE", "/bus/{bus}/scheduled", query={"state": "refused", "all": 1}, bus="timed"
            ),
            {"count": 0},
        )
        self.call("POST", "/bus/{bus}/scheduled/run", {"key": "k"}, bus="timed")
        self.call("POST", "/bus/{bus}/purge", {"until": "1h"}, bus="timed")
        for query in ({"key": "k"}, {"all": 1}):
            self.assertEqual(
                self.call("DELETE", "/bus/{bus}/scheduled", query=query, bus="timed"), {"count": 1}
            )
        answer = self.call("POST", "/bus/{bus}/scheduled/advance", {"key": "k"}, bus="timed")
        self.assertEqual(answer, {"count": 0})

    def use_groups(self):
        group = "/bus/{bus}/groups/{group}"
        for _ in range(2):
            self.call(
                "PUT",
                group,
                {
                    "topics": ["*", "a.*"],
                    "from": "oldest",
                    "by": "topic",
                    "attempts": 2,
                    "retryMs": 5,
                },
            )
        jobs = self.call(
            "POST",
            f"{group}/take",
            {"max": 3, "waitMs": 0, "leaseMs": 9000, "worker": "w", "untilEmpty": True},
        )["jobs"]
        first, *others = (job["receipt"] for job in jobs)
        self.call("POST", f"{group}/ack", {"receipts": [first]})
        self.call(
            "POST",
            f"{group}/extend",
            {"receipts": [first, *others], "leaseMs": 9000, "worker": "w"},
        )
        self.call("POST", f"{group}/nack", {"receipts": others, "reason": "no", "retry": False})
        (letter,) = self.call("GET", f"{group}/failed", query={"after": 0, "limit": 1})["jobs"]
        self.call("POST", f"{group}/failed/retry", {"ids": [letter["event"]["id"]]})
        self.call("POST", f"{group}/failed/discard", {"all": True})
        self.assertTrue(
            self.call("GET", "/bus/{bus}/jobs", query={"limit": 5, "wait": "1ms"})["jobs"]
        )
        self.call("POST", "/bus/{bus}/jobs/retry", {"all": True})
        self.call("POST", "/bus/{bus}/jobs/cancel", {"states": ["waiting"]})
        self.call("PUT", group, self.call("GET", group))
        self.call("POST", f"{group}/join", {"worker": "w"})
        self.assertEqual(self.call("GET", "/bus/{bus}")["jobs"]["groups"], 1)
        self.call("GET", "/bus/{bus}/groups")
        self.call("DELETE", group)

    def use_server(self):
        for path in (
            "/capabilities",
            "/health",
            "/metrics",
            "/",
            "/page/page.css",
            "/page/page.js",
            "/page/jobs.js",
            "/page/schedule.js",
            "/page/backlog.js",
            "/page/events.js",
            "/page/history.js",
            "/page/recipes.js",
            "/page/rows.js",
            "/page/compose.js",
            "/page/guards.js",
            "/page/job-actions.js",
            "/page/job-dialog.js",
            "/page/job-info.js",
        ):
            self.call("GET", path)
        self.assertEqual(self.call("GET", "/openapi.json"), DOCUMENT)
        self.call("GET", "/bus", status=401, headers={"Authorization": "Bearer wrong"})
        self.call(
            "POST",
            "/tickets",
            {"bus": "b", "origin": "https://example.org", "topics": ["a.*"], "expires": "1h"},
        )
        link = self.call("POST", "/page/link")["link"]
        ticket = self.call("POST", "/page/code", query={"code": re.search(r"([\w-]+)$", link)[1]})[
            "ticket"
        ]
        self.call("POST", "/page/proof", query={"stub": ticket.rpartition(".")[0], "nonce": "1"})
        self.call("POST", "/page/ticket", query={"ticket": ticket}, headers={"Authorization": None})

    def use_administration(self):
        self.call(
            "POST", "/tokens", {"name": "reader", "rights": "subscribe b a.*", "expires": "1d"}
        )
        self.call("POST", "/tokens", {"name": "writer", "rights": "publish b"})
        self.call("GET", "/tokens")
        self.call("POST", "/tokens/{name}/renew", {"expires": "2d"}, name="reader")
        self.call(
            "GET",
            "/access",
            query={"who": "token:reader", "verb": "subscribe", "bus": "b", "topic": "a.b"},
        )
        self.call("GET", "/tokens/{name}/scheduled", name="reader")
        self.call("DELETE", "/tokens/{name}", name="reader")
        self.assertTrue(self.call("GET", "/backup").startswith(b"SQLite format 3"))
        self.call("GET", "/token")
        self.call("POST", "/token/renew")

    def test_it_is_valid_and_describes_the_real_answers(self):
        self.use_buses("/bus")
        self.use_buses("/session")
        self.use_history()
        self.use_batches()
        self.use_timers()
        self.use_groups()
        self.use_server()
        self.use_administration()
        self.assertEqual(
            operations(DOCUMENT) - self.succeeded, set(), "these operations are not tested"
        )
        self.assertEqual(validate(DOCUMENT, self.samples), [])

    def test_validation_finds_mistakes(self):
        document = copy.deepcopy(DOCUMENT)
        del document["info"]["title"]
        samples = [
            {"name": name, "schema": {"$ref": "#/components/schemas/Count"}, "value": value}
            for name, value in {
                "right": {"count": 1},
                "type": {"count": "1"},
                "undocumented": {"count": 1, "new": 2},
            }.items()
        ]
        self.assertEqual(
            [line.partition(":")[0] for line in validate(document, samples)],
            ["document", "type", "undocumented"],
        )

    def test_it_has_exactly_the_routes_of_the_server(self):
        described = {
            (method, re.sub(r"\{\w+\}", ANY, path)) for method, path in operations(DOCUMENT)
        }
        self.assertEqual(served_operations(self.server), described)

    def test_a_generated_client_publishes_pages_and_takes_a_job(self):
        with tempfile.TemporaryDirectory() as folder:

            def run(*command, **options):
                done = subprocess.run(
                    command, cwd=folder, capture_output=True, text=True, **options
                )
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                return done.stdout

            os.symlink(MODULES, f"{folder}/node_modules")
            shutil.copy(os.path.join(harness.HERE, "openapi", "client.ts"), f"{folder}/client.mts")
            served = self.server.http("GET", "/openapi.json").body.decode()
            run(f"{MODULES}/.bin/openapi-typescript", "--output=generated.d.ts", input=served)
            run(
                f"{MODULES}/.bin/tsc",
                "--strict",
                "--skipLibCheck",
                "--module",
                "nodenext",
                "--target",
                "es2022",
                "client.mts",
            )
            self.assertEqual(
                json.loads(run("node", "client.mjs", self.server.url, self.server.token)),
                {"pages": [[1, 2], [3, 4], [5]], "job": 1, "done": 1, "waiting": 4},
            )


@long
@needs("npm packages")
class OddValuesTest(harness.Case):
    def setUp(self):
        self.server = self.daemon()
        self.connection = http.client.HTTPConnection(
            "127.0.0.1", self.server.port, timeout=harness.PATIENCE
        )
        self.addCleanup(self.connection.close)

    def send(self, method, target, body=None, headers=()):
        """Returns the status and the body of the response."""
        self.connection.request(
            method,
            target,
            None if body is None else json.dumps(body).encode(),
            {
                "Authorization": f"Bearer {self.server.token}",
                "Content-Type": "application/json",
                **dict(headers),
            },
        )
        with self.connection.getresponse() as response:
            if response.headers.get_content_type() != "text/event-stream":
                return response.status, response.read()
            self.connection.close()
            return response.status, b""

    def check(self, request, is_allowed, serial):
        """Returns what is wrong with the description of a request, if anything."""
        method, template, body = request["method"], request["template"], request["body"]
        # Only the first poll of a presence is answered at once.
        names = (
            {**request["path"], "name": str(serial)}
            if template.startswith("/presences") and (request["query"] or request["header"])
            else request["path"]
        )
        path = template.format(
            **{key: urllib.parse.quote(text, safe="") for key, text in names.items()}
        )
        target = f'{path}?{urllib.parse.urlencode(request["query"], doseq=True)}'
        status, text = self.send(method, target, body, request["header"])
        # A conflict with what exists would hide the next refusal.
        if status == 201:
            self.send("DELETE", f'/tokens/{body["name"]}' if path == "/tokens" else path)
        if not is_allowed:
            return (
                status < 300
                and f'{method} {target} {request["header"]} {body}: accepted, but not allowed'
            )
        error = json.loads(text)["error"] if status == 400 else ""
        excuses = f"{STATE}|{NEEDS_PARAMETER}" + f"|{CLASH_OF_PARAMETERS}" * (body is None)
        return (
            error
            and not re.search(excuses, error)
            and f'{method} {target} {request["header"]} {body}: {error}'
        )

    def test_the_description_allows_the_usual_and_nothing_that_is_invalid(self):
        cases = [case for route in sorted(operations(DOCUMENT)) for case in variations(*route)]
        samples = [{"name": str(index), **sample} for index, (_, sample, _) in enumerate(cases)]
        forbidden = {
            int(line.partition(":")[0]) for line in validate(DOCUMENT, samples, is_open=True)
        }
        self.assertGreater(len(cases) - len(forbidden), 2000)
        problems, previous = [], None
        for index, (request, _, is_usual) in enumerate(cases):
            if index in forbidden and not is_usual:
                continue
            route = DOCUMENT["paths"][request["template"]][request["method"].lower()]["operationId"]
            if route != previous:
                # With an event and an idle group, no long poll waits.
                bus = f'/bus/{route.removesuffix("InSession")}'
                self.send("POST", f"{bus}/topics/t")
                self.send("PUT", f"{bus}/groups/g", {"from": "now"})
            previous = route
            problems.append(self.check(request, index not in forbidden, index))
        if any(problems):
            self.fail("\n".join(filter(None, problems)))


harness.main()
