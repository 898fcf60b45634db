# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the examples of docs/http-api.md as they are written."""

import json

from daemon_case import DaemonCase, example, main, wait_for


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
        wait_for(lambda: self.headwayd.http("GET", "/bus/demo").json().get("lastEventId") == 2, "two events")

    def test_a_repeated_request_publishes_once(self):
        self.assertEqual([self.run_example("order-17") for _ in range(2)], [{"id": 1}, {"id": 1, "duplicate": True}])

    def test_text_is_published(self):
        self.assertEqual(self.run_example("backup done"), {"id": 1})
        self.assertIn('"backup done"', self.shell("headway sub news backup --after=0 --count=1"))

    def test_a_bus_is_created(self):
        self.assertEqual(self.run_example("ringSize")["ringSize"], 20000)


if __name__ == "__main__":
    main()
