#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The dashboard of docs/htmx.md in a browser."""
import signal

import harness
from framework_case import EXAMPLES, FrameworkCase, main
from site_case import example


class DashboardTest(FrameworkCase):
    def start_dashboard(self):
        self.copy_example("dashboard")
        self.copy_file(EXAMPLES / "chat/nginx.conf", "nginx.conf")
        self.install_package("python3")
        *setup, self.app, self.nginx = example("sh", "nginx", page="htmx.md").splitlines()
        self.shell("\n".join(setup))
        self.start_servers()
        self.publish(1)
        self.visit()
        self.assert_shows(1)

    def start_servers(self):
        self.servers = [
            self.serve(self.app_port, *self.app.removesuffix("&").split()),
            self.serve(self.site_port, *self.nginx.split()),
        ]

    def publish(self, value):
        self.shell(example("sh", "--retain", {"97": value}, "htmx.md"))

    def assert_shows(self, value):
        self.page.wait_text("[sse-swap=cpu] b, #offline", f"^{value} %$")

    def assert_is_live(self):
        for value in 2, 3:
            self.publish(value)
            self.assert_shows(value)
        self.wait_readers("dashboard", 1)

    def test_the_text_of_a_user_is_not_html(self):
        self.start_dashboard()
        text = "<img src=x> &amp; ü"
        self.page.run(f"document.forms[0].text.value = {text!r}")
        self.page.click("button")
        self.page.wait_text("[sse-swap=note] q", f"^{text}$")

    def test_an_expired_ticket_is_replaced(self):
        self.changes["expires=600"] = "expires=4"
        self.start_dashboard()
        harness.wait_for(lambda: len(self.page.requests("/api/panel")) > 2, "two new tickets")
        self.assert_is_live()

    def test_a_download(self):
        self.start_dashboard()
        self.download()
        self.assert_is_live()

    def test_an_outage_of_headwayd(self):
        self.start_dashboard()
        self.headwayd.end(signal.SIGKILL)
        self.page.wait_text("#offline", "Connecting")
        harness.wait_for(lambda: len(self.page.requests("/bus/")) > 2, "two attempts")
        self.headwayd.start()
        self.assert_is_live()

    def test_a_hidden_tab_disconnects_and_returns_during_an_outage_of_the_site(self):
        self.start_dashboard()
        self.hide_page("dashboard")
        for server in self.servers:
            server.kill()
        self.page.command("Page.bringToFront")
        self.page.wait_text("#offline", "Connecting")
        self.start_servers()
        self.assert_is_live()

    def test_the_excerpts_are_those_of_the_dashboard(self):
        for language, part, name in (
            ("html", "sse-connect", "dashboard.py"),
            ("python", "escape", "dashboard.py"),
            ("html", "hx-trigger", "public/index.html"),
        ):
            source = (EXAMPLES / "dashboard" / name).read_text(encoding="utf-8")
            self.assertIn(example(language, part, page="htmx.md"), source)


if __name__ == "__main__":
    main("module:httpx")
