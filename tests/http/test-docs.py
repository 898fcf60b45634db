# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the examples of docs/http-api.md and docs/webhooks.md as they are written."""

import hashlib
import hmac
import json

from daemon_case import DaemonCase, example, main, wait_for
from support import needs


@needs("curl", "jq")
class ReferenceTest(DaemonCase):
    def run_example(self, part):
        return json.loads(self.shell(example("http-api.md", part)))

    def test_a_ticket_is_created(self):
        ticket = self.run_example("/tickets")["ticket"]
        self.publish(1, bus="demo", topic="build.done", retain=True)
        self.publish(2, bus="demo", topic="secret", retain=True)
        values = self.ask("GET", f"/bus/demo/values?ticket={ticket}", Origin="https://example.org")
        self.assertEqual([value["data"] for value in values], [1])

    def test_lines_are_published_as_they_are_written(self):
        (self.folder / "app.ndjson").write_text('{"topic":"t","data":1}\n' * 2)
        self.start(example("http-api.md", "tail -f"))
        wait_for(
            lambda: self.headwayd.http("GET", "/bus/demo").json().get("lastEventId") == 2,
            "two events",
        )

    def test_a_repeated_request_publishes_once(self):
        self.assertEqual(
            [self.run_example("order-17") for _ in range(2)],
            [{"id": 1}, {"id": 1, "duplicate": True}],
        )

    def test_text_is_published(self):
        self.assertEqual(self.run_example("backup done"), {"id": 1})
        self.assertIn('"backup done"', self.shell("headway sub news backup --after=0 --count=1"))

    def test_a_compressed_event_is_published(self):
        self.assertEqual(self.run_example("| gzip |"), {"id": 1})

    def test_the_last_events_are_read(self):
        self.publish(*range(30), bus="demo", topic="build.done")
        self.assertEqual(
            [event["data"] for event in self.run_example("log?last=20")["events"]],
            list(range(10, 30)),
        )

    def test_the_loop_follows_the_log(self):
        self.publish(1, 2, bus="demo")
        loop = self.start(example("http-api.md", "while page="))
        loop.wait_lines(2)
        self.publish(3, bus="demo")
        self.assertEqual([json.loads(line)["data"] for line in loop.wait_lines(3)], [1, 2, 3])

    def test_a_job_is_taken_and_acknowledged(self):
        self.publish("cat.jpg", bus="jobs")
        self.shell(example("http-api.md", "RECEIPT"))
        self.assertEqual(self.ask("GET", "/bus/jobs/groups/thumbnails")["done"], 1)

    def test_a_token_is_created(self):
        self.ask(
            "POST",
            "/bus/orders/topics/t",
            Authorization="Bearer " + self.run_example("localhost/tokens")["token"],
        )

    def test_an_event_is_scheduled(self):
        self.assertEqual(
            self.run_example("reminders")["at"],
            self.ask("GET", "/bus/reminders/scheduled")["events"][0]["at"],
        )

    def test_a_bus_is_created(self):
        self.assertEqual(self.run_example("ringSize")["ringSize"], 20000)


@needs("curl", "jq", "openssl")
class WebhookTest(DaemonCase):
    def test_a_signed_webhook_reaches_the_worker_and_a_forged_one_does_not(self):
        token = self.shell(example("webhooks.md", "create github") + "echo $TOKEN").split()[-1]
        url = (
            example("webhooks.md", "https://github")
            .strip()
            .replace("https", "http")
            .replace("TOKEN", token)
        )
        url = url.replace("events.example.org", f"127.0.0.1:{self.headwayd.port}")
        text = '\ufeff{\r\n  "ref": "refs/heads/grün"\n}\n'
        (self.folder / "hook.py").write_text(example("webhooks.md", "hmac"))
        for secret, body in (
            (b"wrong", text.encode()),
            (b"s3cret", text.encode()),
            (b"s3cret", text.encode("utf-16-le")),
        ):
            (self.folder / "body").write_bytes(body)
            signature = hmac.new(secret, body, hashlib.sha256).hexdigest()
            self.shell(
                f"curl -fsS '{url}' --data-binary @body -H 'Content-Type: application/json' "
                f"-H 'X-GitHub-Event: push' -H 'X-Hub-Signature-256: sha256={signature}'"
            )
        self.environment["SECRET"] = "s3cret"
        self.assertEqual(
            self.start(example("webhooks.md", "headway work")).wait_lines(2),
            ["push refs/heads/grün"] * 2,
        )
        self.assertIn("bad signature", self.shell("headway group failed hooks deploy"))


if __name__ == "__main__":
    main()
