#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The dashboard of docs/htmx.md in a browser, with htmx 4 and with htmx 2."""
import pathlib
import signal

import chromium
import harness
from framework_case import EXAMPLES, FrameworkCase, main
from site_case import example


def excerpt(language, part, changes=None):
    return example(language, part, changes, "htmx.md")


class Dashboard:
    """What both versions do. A subclass has the number of its `streams`."""

    def adapt(self, setup):
        """Changes the copy of the example, and returns the commands that complete it."""
        return setup

    def start_site(self):
        self.copy_example("dashboard")
        self.copy_file(EXAMPLES / "chat/nginx.conf", "nginx.conf")
        self.install_package("python3")
        *setup, self.app, self.nginx = excerpt("sh", "nginx").splitlines()
        self.shell("\n".join(self.adapt(setup)))
        self.start_servers()
        self.publish(1)

    def start_dashboard(self):
        self.start_site()
        self.visit()
        self.assert_shows(1)
        self.wait_readers("dashboard", self.streams)

    def start_servers(self):
        self.servers = [
            self.serve(self.app_port, *self.app.removesuffix("&").split()),
            self.serve(self.site_port, *self.nginx.split()),
        ]

    def publish(self, value):
        self.shell(excerpt("sh", "--retain", {"97": value}))

    def post(self, text):
        self.page.run(f"document.forms[0].text.value = {text!r}")
        self.page.click("button")

    def assert_shows(self, value):
        self.page.wait_text("#cpu b, #offline", f"^{value} %$")

    def assert_is_live(self):
        for value in 2, 3:
            self.publish(value)
            self.assert_shows(value)
        self.wait_readers("dashboard", self.streams)

    def wait_requests(self, part, more):
        def count():
            events = self.page.events("Network.requestWillBeSent")
            return sum(part in event["request"]["url"] for event in events)

        wanted = count() + more
        harness.wait_for(lambda: count() >= wanted, f"requests for {part}")

    def test_the_text_of_a_user_is_not_html(self):
        self.start_dashboard()
        text = "<img src=x> &amp; ü"
        self.post(text)
        self.page.wait_text("#note q, output", f"^{text} ?$")
        self.assert_shows(1)

    def test_a_failed_post_is_reported(self):
        self.start_dashboard()
        self.servers[0].kill()
        self.post("text")
        self.page.wait_text("output", "^Failed$")

    def test_an_expired_ticket_is_replaced(self):
        self.changes["expires=600"] = "expires=4"
        self.start_dashboard()
        self.wait_requests("/api/panel", 2)
        self.assert_is_live()

    def test_a_download(self):
        self.start_dashboard()
        self.download()
        self.assert_is_live()

    def check_outage(self, how):
        self.start_dashboard()
        self.headwayd.end(how)
        self.page.wait_text("#offline", "Connecting")
        self.wait_requests("/bus/", 2 * self.streams)
        self.headwayd.start()
        self.assert_is_live()

    def test_a_crash_of_headwayd(self):
        self.check_outage(signal.SIGKILL)

    def test_a_restart_of_headwayd(self):
        self.check_outage(signal.SIGTERM)

    def test_a_hidden_tab_disconnects_and_returns_during_an_outage_of_the_site(self):
        self.start_dashboard()
        self.hide_page("dashboard", self.streams)
        for server in self.servers:
            server.kill()
        self.page.command("Page.bringToFront")
        self.page.wait_text("#offline", "Connecting")
        self.start_servers()
        self.assert_is_live()


class Htmx4Test(Dashboard, FrameworkCase):
    streams = 2

    def read_from(self, port):
        self.changes['"/bus/'] = f'"http://127.0.0.1:{port}/bus/'
        self.changes['{"noSwap"'] = '{"mode": "cors", "noSwap"'

    def test_another_origin(self):
        self.headwayd.arguments += [f"--set=http-host-names={self.changes['localhost']},127.0.0.1"]
        self.headwayd.restart()
        self.read_from(self.headwayd.port)
        self.check_outage(signal.SIGTERM)

    def test_a_first_request_that_is_refused(self):
        self.changes["expires=600"] = "expires=600).replace('hwt_', 'hwt_x'"
        self.start_site()
        self.visit()
        self.wait_requests("/api/panel", 2)
        self.page.wait_text("#cpu, #offline", "^ ?Connecting$")

    def test_a_hidden_tab_starts_no_stream(self):
        self.start_dashboard()
        self.hide_page("dashboard", self.streams)
        self.page.run(
            """new Promise(resolve => {
                htmx.on('main', 'htmx:finally:request', () => resolve());
                htmx.trigger('main', 'every');
            })"""
        )
        self.assertEqual(len(self.page.requests("/api/panel")), 1)
        self.page.command("Page.bringToFront")
        self.assert_is_live()

    def test_it_resumes_before_an_event_that_is_cut(self):
        cut = "id: 1@c0ffee12\ndata: whole\n\nid: 2@c0ffee12\ndata: pa"
        server = chromium.Origin(cut, "text/event-stream")
        self.addCleanup(server.tear_down)
        self.changes["8787"] = server.port
        self.start_site()
        self.visit()
        repeated = harness.wait_for(lambda: self.page.requests("topic=cpu")[1:], "a second request")
        self.assertEqual(repeated[0]["last-event-id"], "1@c0ffee12")
        self.assertEqual(self.page.text("#cpu"), "whole")

    def test_an_element_is_cleared(self):
        self.start_dashboard()
        self.shell("""headway pub dashboard cpu '"<span></span>"' --retain""")
        self.page.wait_text("#cpu", "^$")

    def test_the_excerpts_are_those_of_the_dashboard(self):
        for language, part, name in (
            ("python", "hx-sse:connect", "dashboard.py"),
            ("python", "escape", "dashboard.py"),
            ("html", "failed delay", "public/index.html"),
        ):
            source = (EXAMPLES / "dashboard" / name).read_text(encoding="utf-8")
            self.assertIn(excerpt(language, part), source)


class Htmx2Test(Dashboard, FrameworkCase):
    streams = 1

    def adapt(self, setup):
        app = pathlib.Path(self.folder, "dashboard.py").read_text(encoding="utf-8")
        constants = excerpt("python", "hx-sse:connect"), excerpt("python", "sse-swap")
        self.write("dashboard.py", app.replace(*constants))
        self.write("public/index.html", excerpt("html", "htmx:sseOpen"))
        return [excerpt("sh", "htmx-ext-sse", {"htmx.org": "htmx2"}), *setup[1:]]


if __name__ == "__main__":
    main("module:httpx")
