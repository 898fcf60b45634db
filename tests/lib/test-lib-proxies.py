# SPDX-License-Identifier: LGPL-2.1-or-later
"""The library, the command and the example worker with a proxy between them and headwayd."""
import os
import pathlib
import sys

import rig
from lib_case import PYTHON
from support import long, needs

HEADWAY = os.environ["HEADWAY"]
NO_ROUTE = 404, {"Content-Type": "text/plain"}, "404 page not found\n"
PUBLISHER = """
import os
publisher = Headway.Publisher(
    client=Headway.Client(uri=os.environ['HEADWAY_ADDRESS'], retry_ms=60000), bus='jobs')
for data in '"first"', '"second"':
    publisher.send('t', data)
    publisher.flush()
"""
CALLS = """
import os, sys
client = Headway.Client(uri=os.environ['HEADWAY_ADDRESS'], retry_ms=0)
for line in sys.stdin:
    try:
        exec(line)
        print('ok')
    except Headway.Error as error:
        print(Headway.Error(error.code).value_nick)
"""


class ProxyCase(rig.Case):
    def setUp(self):
        super().setUp()
        self.start_daemon()
        self.start_proxy()
        self.daemon.call("PUT", "/bus/jobs", rig.QUEUE)
        self.daemon.call("PUT", "/bus/jobs/groups/mail", {})

    def start(self, *command, **variables):
        return self.launch(command, HEADWAY_ADDRESS=self.proxy.address, **variables)

    def post(self):
        self.daemon.call("POST", "/bus/jobs/events", {"topic": "t", "data": 7})


class NotFound(ProxyCase):
    def interrupt(self, request):
        """Takes the route away for two requests, once the client has sent `request`."""
        rig.wait_for(lambda: self.proxy.seen(request), request)
        self.proxy.spoil("", NO_ROUTE, 2)
        self.proxy.cut()
        rig.wait_for(lambda: not self.proxy.faults, "two more requests")

    def test_it_is_an_outage_only_after_an_answer_of_headwayd(self):
        client = self.start(sys.executable, "-u", "-c", PYTHON + CALLS)

        def call(line):
            count = len(client.out) + 1
            print(line, file=client.process.stdin, flush=True)
            return client.wait_lines(count)[-1]

        self.proxy.spoil("", (200, {}, "<html>"))
        self.assertEqual(call("client.publish('jobs', 't', 1)"), "failed")
        for expected in "failed", "unavailable":
            for line in (
                "client.publish('jobs', 't', 1)",
                "client.describe_bus('jobs')",
                "client.backup(os.memfd_create('backup'))",
                "list(Headway.Subscription(client=client, bus='jobs', follow=False))",
            ):
                for body in NO_ROUTE[2], "", '{"error": "Not Found"}', '{"code": "not_found"}':
                    self.proxy.spoil("", (404, {}, body))
                    self.assertEqual(call(line), expected, (line, body))
            self.assertEqual(call("client.describe_bus('missing')"), "no-such-bus")

    def test_a_wrong_address_ends_the_command(self):
        self.proxy.spoil("", NO_ROUTE, 1000)
        for words in "sub jobs", "work jobs mail -- cat", "pub jobs t 1", "wait jobs 1":
            command = self.start(HEADWAY, *words.split())
            self.assertNotEqual(command.wait_exit(), 0, words)
            self.assertIn("HTTP 404", command.err[-1])

    def test_a_subscriber_goes_on(self):
        self.post()
        command = self.start(HEADWAY, "sub", "jobs", "--after=0", "--count=2", "--data")
        command.wait_lines(1)
        self.interrupt("/events")
        self.post()
        self.assertEqual((command.wait_exit(), command.out), (0, ["7", "7"]))

    def test_a_worker_goes_on(self):
        self.start(HEADWAY, "work", "jobs", "mail", "--", "cat")
        self.check_worker()

    def check_worker(self):
        rig.wait_for(self.proxy.open_polls, "a poll")
        self.interrupt("/take")
        self.proxy.spoil("/ack", NO_ROUTE)
        self.post()
        rig.wait_for(lambda: self.daemon.call("GET", "/bus/jobs/groups/mail")["done"], "the job")

    def test_a_publisher_goes_on(self):
        self.proxy.spoil("second", NO_ROUTE, 2)
        command = self.start(sys.executable, "-c", PYTHON + PUBLISHER)
        self.assertEqual((command.wait_exit(), self.proxy.faults), (0, []), command.err)
        events = self.daemon.call("GET", "/bus/jobs/log")["events"]
        self.assertEqual([event["data"] for event in events], ["first", "second"])

    def test_a_wait_goes_on(self):
        self.post()
        command = self.start(HEADWAY, "wait", "jobs", "1")
        self.interrupt("wait")
        self.start(HEADWAY, "work", "jobs", "mail", "--", "cat")
        self.assertEqual(command.wait_exit(), 0, command.err)

    def test_a_wait_goes_on_as_the_first_call_of_a_client(self):
        self.post()
        client = self.start(sys.executable, "-u", "-c", PYTHON + CALLS)
        print("client.wait_for_jobs('jobs', {'ids': [1]})", file=client.process.stdin, flush=True)
        self.interrupt(r"wait=\d\d")
        self.daemon.call("POST", "/bus/jobs/jobs/cancel", {"ids": [1]})
        self.assertEqual(client.wait_lines(1), ["ok"])

    @long
    @needs("curl", "jq")
    def test_the_example_worker_goes_on_unless_its_address_is_wrong(self):
        pathlib.Path(self.folder, "send-mail.sh").symlink_to("/bin/cat")
        script = f"{rig.ROOT}/docs/examples/http-worker.sh"
        token = self.daemon.token("mailer", "work jobs")
        self.proxy.spoil("", NO_ROUTE)
        self.assertEqual(self.start("sh", script, HEADWAY_TOKEN=token).wait_exit(), 1)
        worker = self.start("sh", script, HEADWAY_TOKEN=token)
        self.check_worker()
        self.daemon.call("DELETE", "/bus/jobs/groups/mail")
        self.assertEqual(worker.wait_exit(), 1)


class ServerError(ProxyCase):
    def test_a_subscriber_outlasts_all_but_those_of_headwayd(self):
        self.post()
        for words in "sub jobs --after=0", "log jobs --follow":
            command = self.start(HEADWAY, *words.split(), "--data")
            self.assertEqual(command.wait_lines(1), ["7"])
            self.proxy.spoil("/events", (500, {}, "<html>"))
            self.proxy.spoil("/events", (599, {}, '{"code":"not_found"}'))
            self.proxy.spoil("/events", (521, {}, '{"error":"down"}'))
            self.proxy.spoil("/events", (500, {}, '{"error":"broken","code":"failed"}'))
            self.proxy.cut()
            self.assertEqual(command.wait_exit(), 1)
            self.assertIn("broken", command.err[-1])

    def test_only_the_command_gives_up_at_its_first_connection(self):
        self.post()
        self.proxy.spoil("/events", (521, {}, ""), 2)
        self.assertEqual(self.start(HEADWAY, "sub", "jobs").wait_exit(), 1)
        client = self.start(sys.executable, "-u", "-c", PYTHON + CALLS)
        line = "next(iter(Headway.Subscription(client=client, bus='jobs', last=1)))"
        print(line, file=client.process.stdin, flush=True)
        self.assertEqual(client.wait_lines(1), ["ok"])

    def test_other_calls_fail(self):
        client = self.start(sys.executable, "-u", "-c", PYTHON + CALLS)
        self.proxy.spoil("", (521, {}, ""), 2)
        for line in (
            "client.publish('jobs', 't', 1)",
            "list(Headway.Subscription(client=client, bus='jobs', follow=False))",
        ):
            print(line, file=client.process.stdin, flush=True)
        self.assertEqual(client.wait_lines(2), ["failed", "failed"])


@needs("curl")
class NoProxy(ProxyCase):
    def is_proxied(self, *command, **variables):
        """The proxy is the server too. Only a request for a proxy has a whole URL."""
        self.proxy.requests.clear()
        self.launch(command, http_proxy=self.proxy.address, **variables).wait_exit()
        return self.proxy.requests[0].line.startswith("GET http://")

    def test_names_match_as_in_curl(self):
        # Both programs resolve a name below localhost by themselves.
        url = self.proxy.address.replace("127.0.0.1", "queue.corp.localhost")
        lists = (
            "corp.localhost",
            ".queue.corp.localhost",
            "other,\tCORP.localhost.",
            "orp.localhost",
            "queue.corp,a.queue.corp.localhost",
            ".,",
            "other, .,, corp.localhost",
        )
        cases = [{"no_proxy": text} for text in lists] + [{"no_proxy": "", "NO_PROXY": lists[0]}]
        expected = [self.is_proxied("curl", "-s", f"{url}/bus", **case) for case in cases]
        found = [self.is_proxied(HEADWAY, f"--http={url}", "buses", **case) for case in cases]
        self.assertEqual((found, set(expected)), (expected, {True, False}))

    def test_entries_that_are_no_host_are_skipped_without_a_warning(self):
        url = self.proxy.address.replace("127.0.0.1", "queue.corp.localhost")
        command = HEADWAY, f"--http={url}", "buses"
        no_proxy = "[::1],http://other,corp.localhost"
        self.assertFalse(self.is_proxied(*command, no_proxy=no_proxy, G_DEBUG="fatal-warnings"))


if __name__ == "__main__":
    rig.main()
