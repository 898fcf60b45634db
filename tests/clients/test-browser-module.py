#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""headway-client/browser in a browser, behind an nginx that does nothing to help it."""
import json
import os
import shutil
import signal
import socket

import chromium
import harness
from site_case import BROWSER_MODULE, SiteCase, example
from support import long, require

PAGE = """<body><script type="module">
import { subscribe } from './headway-browser.js';
Object.assign(window, { subscribe, got: [], calls: 0, end: null });
window.tickets = (...list) => async () => list[Math.min(calls++, list.length - 1)];
window.read = async (url, options) => {
  try {
    for await (const event of (window.events = subscribe(url, options))) got.push(event);
    end = 'ended';
  } catch (error) {
    end = error.status ?? error.code ?? error.message;
  }
};
</script>"""
# A file such as 503.status makes nginx answer with that status itself.
SERVER = """server {
    listen 127.0.0.1:%d;
    root .;
    types { text/html html; text/javascript js; }
    location /bus/ {
        proxy_pass http://127.0.0.1:%d;
        proxy_set_header Host $http_host;
        default_type text/event-stream;
        %s
    }
}"""
OUTAGES = 200, 404, 502, 503, 504
PATH = "/bus/news/events"


@long
class ModuleTest(SiteCase):
    def setUp(self):
        super().setUp()
        self.headwayd.has_tcp = True
        self.headwayd.arguments += [
            f"--set=http-host-names={self.host},127.0.0.1",
            "--set=heartbeat-ms=500",
        ]
        self.headwayd.restart()
        port = harness.free_port()
        self.origin = f"http://{self.host}:{port}"
        outages = (f'if (-f {status}.status) {{ return {status} ""; }}' for status in OUTAGES)
        self.serve_nginx(port, SERVER % (port, self.headwayd.port, " ".join(outages)))
        shutil.copy(BROWSER_MODULE, f"{self.folder}/headway-browser.js")
        self.write("index.html", PAGE)
        self.open(self.origin)
        self.publish("first")

    def publish(self, topic, data=1):
        self.shell(f"headway pub news {topic} --lines", str(data))

    def ticket(self, options=""):
        """Returns it as a literal of JavaScript."""
        return json.dumps(self.shell(f"headway ticket --origin={self.origin} news {options}"))

    def read(self, options="after: 0", ticket=None, url=PATH):
        self.page.run(f"read('{url}', {{ticket: {ticket or self.ticket()}, {options}}}); 0")

    def members(self, name):
        return self.page.run(f"got.map(event => event.{name})")

    def assert_gets(self, *topics, lost=None):
        harness.wait_for(
            lambda: topics[-1] in self.members("topic") or self.page.run("end"), "events"
        )
        self.assertIsNone(self.page.run("end"))
        self.assertEqual(self.members("topic"), list(topics))
        self.assertEqual(self.members("lost"), lost or [0] * len(topics))

    def assert_ends(self, outcome):
        self.assertEqual(harness.wait_for(lambda: self.page.run("end"), "the end"), outcome)

    def wait_for_request(self, more=1):
        def count():
            requests = self.page.events("Network.requestWillBeSent")
            return sum(PATH in event["request"]["url"] for event in requests)

        wanted = count() + more
        harness.wait_for(lambda: count() >= wanted, "another attempt")

    @long(also_small=True)
    def test_the_example_of_the_manual(self):
        self.write("ticket", json.loads(self.ticket()))
        self.write("example.html", "<body>" + example("html", "function ticket"))
        self.page.load(f"{self.origin}/example.html")
        self.publish("weather.wind")
        self.page.wait_text("body", r"^weather.wind\s*$")

    @long(also_small=True)
    def test_it_selects_by_position_and_topics(self):
        for topic in "a.old", "a.new", "b", "c":
            self.publish(topic)
        self.read("after: 2, topics: ['a.*', 'c']")
        self.assert_gets("a.new", "c")
        self.assertEqual(self.members("truncated"), [False, False])
        position = self.members("position")[0]
        self.page.load(self.origin)
        self.read(f"after: '{position}'")
        self.assert_gets("b", "c")

    def test_a_character_may_be_split_between_two_pieces(self):
        text = "€😀\u2028" * 20_000
        self.read("after: 1")
        self.publish("large", text)
        self.assert_gets("large")
        self.assertTrue(self.members("data") == [text])

    def test_a_quiet_subscription_ends_by_its_signal_and_by_return(self):
        for stop in "controller.abort()", "events.return()":
            self.page.run("controller = new AbortController(); end = null")
            self.read("signal: controller.signal")
            self.wait_readers("news", 1)
            self.page.run(stop)
            self.assert_ends("ended")
            self.wait_readers("news", 0)

    def test_it_outlasts_a_download(self):
        self.read()
        self.assert_gets("first")
        self.download()
        self.publish("second")
        self.assert_gets("first", "second")

    def test_it_ends_with_its_bus(self):
        self.read()
        self.assert_gets("first")
        self.shell("headway close news")
        self.assert_ends("ended")

    def test_an_expired_ticket_is_replaced_and_nothing_is_repeated(self):
        self.read(ticket=f"tickets({self.ticket('--expires=3s')}, {self.ticket()})")
        self.assert_gets("first")
        self.publish("second")
        harness.wait_for(lambda: self.page.run("calls") == 2, "a new ticket")
        self.publish("third")
        self.assert_gets("first", "second", "third")

    @long(also_small=True)
    def test_a_wrong_ticket_is_replaced_also_on_another_origin(self):
        for address in "", self.headwayd.url:
            self.page.load(self.origin)
            self.read(ticket=f"tickets('hwt_wrong', {self.ticket()})", url=address + PATH)
            self.assert_gets("first")
            self.assertEqual(self.page.run("calls"), 2)

    def test_a_second_refusal_in_a_row_throws(self):
        expired = self.ticket("--expires=1s")
        self.read(ticket=expired)
        self.assert_ends(401)
        for address in "", self.headwayd.url:
            for ticket in expired, "'hwt_wrong'":
                self.page.load(self.origin)
                self.read(ticket=f"tickets({ticket})", url=address + PATH)
                self.assert_ends(401)
                self.assertEqual(self.page.run("calls"), 2)

    def test_the_error_of_the_ticket_function_is_thrown(self):
        self.read(ticket="() => Promise.reject(new Error('logged out'))")
        self.assert_ends("logged out")

    def test_a_wrong_address_fails_at_once(self):
        self.read(url="/wrong")
        self.assert_ends(404)

    @long(also_small=True)
    def test_it_resumes_after_each_error_of_a_proxy(self):
        self.read("", url=f"{PATH}?last=1")
        topics = ["first"]
        for status in OUTAGES:
            self.assert_gets(*topics)
            self.write(f"{status}.status", "")
            self.headwayd.restart()
            self.wait_for_request(2)
            topics += [f"a{status}", f"b{status}"]
            for topic in topics[-2:]:
                self.publish(topic)
            os.unlink(f"{self.folder}/{status}.status")
        self.assert_gets(*topics)

    @long(also_small=True)
    def test_it_resumes_on_another_origin_before_its_first_event(self):
        self.read("", url=self.headwayd.url + PATH)
        self.wait_readers("news", 1)
        self.headwayd.end()
        self.wait_for_request(2)
        self.headwayd.start()
        self.publish("second")
        self.assert_gets("second")

    def test_it_replaces_a_dead_connection(self):
        self.read()
        self.assert_gets("first")
        # The module learns from the heartbeats how long a silence may last.
        wanted = len(self.page.events("Network.dataReceived")) + 4
        harness.wait_for(
            lambda: len(self.page.events("Network.dataReceived")) > wanted, "heartbeats"
        )
        self.headwayd.kill(signal.SIGSTOP)
        self.wait_for_request()
        self.headwayd.kill(signal.SIGCONT)
        self.publish("second")
        self.assert_gets("first", "second")
        self.wait_readers("news", 1)

    def test_it_reports_lost_events_and_a_missing_beginning(self):
        self.shell("headway set news --ring-size=2")
        self.read()
        self.assert_gets("first")
        with self.page_left("news"):
            for topic in "abcde":
                self.publish(topic)
        self.assert_gets("first", "d", "e", lost=[0, 3, 0])
        self.page.load(f"{self.origin}/?again")
        self.read()
        self.assert_gets("d", "e")
        self.assertEqual(self.members("truncated"), [True, False])

    @long(also_small=True)
    def test_it_reports_a_crash_as_an_unknown_loss(self):
        self.read()
        self.assert_gets("first")
        self.headwayd.restart(signal.SIGKILL)
        self.publish("second")
        self.assert_gets("first", "second", lost=[0, -1])

    def test_the_seventh_page_in_a_tab_does_not_wait_and_earlier_ones_resume(self):
        for number in range(8):
            self.page.load(f"{self.origin}/?{number}")
            self.wait_readers("news", 0)
            self.read()
            self.assert_gets("first")
        self.publish("second")
        for _ in range(2):
            self.go_back()
            self.assert_gets("first", "second")
            self.wait_readers("news", 1)

    def serve_http2(self):
        port = harness.free_port()
        self.shell(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes "
            "-subj /CN=localhost -keyout site.pem -out site.pem"
        )
        tls = "ssl http2; ssl_certificate site.pem; ssl_certificate_key site.pem;"
        server = SERVER % (port, self.headwayd.port, "")
        self.serve_nginx(port, server.replace(";", f" {tls}", 1))
        return f"https://{self.host}:{port}"

    def warnings_after_5_s(self):
        """Timers fire in order, so those of the streams so far come before this one."""
        return self.page.run("new Promise(resolve => setTimeout(resolve, 5100, warnings))")

    @long(also_small=True)
    def test_it_warns_once_if_streams_wait_for_a_connection(self):
        self.page.run("warnings = []; console.warn = text => warnings.push(text); 0")
        ticket = self.ticket()
        http2 = self.serve_http2()
        for _ in range(7):
            self.read(ticket=ticket, url=http2 + PATH)
        self.wait_readers("news", 7)
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        slow = f"http://127.0.0.1:{silent.getsockname()[1]}{PATH}"
        self.page.run("controller = new AbortController(); 0")
        for options in ["signal: controller.signal"] + [""] * 6:
            self.read(options, ticket, slow)
        self.page.run("controller.abort()")
        self.assertEqual(self.warnings_after_5_s(), [])

        for _ in range(8):
            self.read(ticket=ticket)
        self.wait_readers("news", 7 + 6)
        (warning,) = self.warnings_after_5_s()
        self.assertRegex(warning, f"^headway: .*{self.origin} .*HTTP/2")
        self.assertNotIn("hwt_", warning)


if __name__ == "__main__":
    require(chromium.find() or "chromium", "nginx")
    harness.main()
