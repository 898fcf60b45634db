#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""docs/server.md from top to bottom, with a browser and Prometheus. tests/system runs its container.
"""
import os
import pathlib
import re
import tempfile
import urllib.request

import chromium
import harness
from browser_case import DOCS
from site_case import BROWSER_MODULE, SiteCase, is_listening
from support import long, require

ROOT = pathlib.Path(DOCS).parent


class ServerTest(SiteCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.environment = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("DBUS_", "XDG_", "DISPLAY"))
        }
        self.environment.update(
            HOME=self.folder,
            XDG_RUNTIME_DIR=self.folder,
            PYTHONPATH=str(ROOT / "src/clients/python"),
            PYTHONDONTWRITEBYTECODE="1",
            PATH=f'{os.path.dirname(os.environ["HEADWAY"])}:/usr/bin:{os.environ["PATH"]}',
        )
        self.port, self.site = harness.free_port(), harness.free_port()
        self.run_block("headwayd --no-dbus", self.port)

    def block(self, part, page="docs/server.md"):
        (text,) = (
            block
            for block in re.findall(
                r"(?ms)^```\w+\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8")
            )
            if part in block
        )
        changes = {
            "8787": self.port,
            "//localhost:8000": f"//{self.host}:{self.site}",
            "/usr/local/share/headway/headway-browser.js": BROWSER_MODULE,
            "8000": self.site,
            "/usr/local/share/headway": ROOT / "data/prometheus",
            "headwayd --no-dbus": os.environ["HEADWAYD"] + " --no-dbus",
        }
        return re.sub("|".join(changes), lambda match: str(changes[match[0]]), text)

    def run_block(self, part, port=None):
        self.start("sh", "-c", self.block(part))
        harness.wait_for(lambda: port is None or is_listening(port), f"listening of {part}")

    def start_export(self):
        self.shell(self.block("token create worker"))
        self.write("app.py", self.block("make_server"))
        self.run_block("python3 app.py", self.site)
        self.open(f"http://{self.host}:{self.site}")
        with self.page.loading("the page of the export"):
            self.page.click("button")
        self.page.wait_text("body", "Waiting")

    @long
    def test_the_page_frees_its_connection_and_resumes(self):
        self.start_export()
        # Chromium does not cache the response to a POST, so the test raises the events.
        self.wait_readers("export-reports", 1)
        self.page.run("dispatchEvent(new PageTransitionEvent('pagehide', {persisted: true}))")
        self.wait_readers("export-reports", 0)
        self.shell("headway cancel exports --all")
        self.page.run("dispatchEvent(new PageTransitionEvent('pageshow', {persisted: true}))")
        self.page.wait_text("#state", "^Cancelled$")

    def test_an_export_from_its_button_to_its_result(self):
        self.start_export()
        self.write("worker.py", self.block("def export"))
        self.run_block("python3 worker.py")
        self.page.wait_text("#state", r"^\d+ %$")
        self.page.wait_text("#state", r"^Ready: /files/1\.csv$")

    @long
    def test_an_exception_reaches_the_log_and_not_the_visitor(self):
        self.start_export()
        self.shell("headway group set exports render --attempts=1")
        self.write("worker.py", self.block("def export").replace('"format"', '"secret"'))
        worker = self.start("sh", "-c", self.block("python3 worker.py"))
        self.page.wait_text("#state", "^Failed$")
        self.assertNotIn("secret", self.shell("headway log export-reports --json"))
        harness.wait_for(lambda: "secret" in str(worker.errors), "the worker's log")

    def test_prometheus_loads_the_alerts_and_gets_the_jobs(self):
        self.shell(
            self.block("token create worker")
            + self.block("token create prometheus", "docs/monitoring.md")
            + "headway pub exports t 1"
        )
        self.write("prometheus.yml", self.block("scrape_configs", "docs/monitoring.md"))
        self.assertRegex(
            self.shell("promtool check config prometheus.yml"), r"[1-9]\d* rules found"
        )
        token = self.shell("cat prometheus.token")
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port}/metrics", headers={"Authorization": f"Bearer {token}"}
        )
        with urllib.request.urlopen(request) as answer:
            self.assertRegex(
                answer.read().decode(), r'headway_group_jobs\{.*"render".*"waiting"\} 1'
            )


if __name__ == "__main__":
    require(chromium.find() or "chromium", "promtool")
    harness.main()
