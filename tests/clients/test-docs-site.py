#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The manual as a site, read from local files in Chromium.

Environment: SITE is its folder, if the build has one.
"""
import os
import pathlib
import re
import unittest
from xml.etree import ElementTree

import chromium
import harness
from examples import ROOT
from support.links import dead_in_site

SITE = pathlib.Path(os.environ.get("SITE", ""))


@unittest.skipUnless("SITE" in os.environ, "only with the Meson option site")
class Site(harness.Case):
    @classmethod
    def setUpClass(cls):
        if not chromium.find():
            raise unittest.SkipTest("chromium is missing")
        cls.browser = chromium.Chromium()
        cls.addClassCleanup(cls.browser.tear_down)

    def open(self, name):
        page = self.browser.open(f"{SITE.as_uri()}/{name}")
        self.addCleanup(page.close)
        return page

    def links(self, page, selector):
        return page.run(
            f"[...document.querySelectorAll({selector!r})].map(a => a.getAttribute('href'))"
        )

    def assert_needs_nothing_else(self, page):
        requests = [event["request"]["url"] for event in page.events("Network.requestWillBeSent")]
        self.assertEqual([url for url in requests if not url.startswith(("file:", "data:"))], [])
        self.assertEqual(page.events("Network.loadingFailed"), [])
        self.assertEqual(page.events("Runtime.exceptionThrown"), [])

    def search(self, words):
        page = self.open(f"search.html?q={words}")
        page.wait_text("#search-results", "Search finished")
        self.assert_needs_nothing_else(page)
        return {re.sub(r"\.html.*", "", link) for link in self.links(page, ".search a")}

    def test_no_link_is_dead(self):
        self.assertEqual(dead_in_site(SITE), [])

    def test_the_sidebar_and_the_book_follow_the_index(self):
        page = self.open("index.html")
        sidebar = self.links(page, ".sidebar-tree a")
        *index, library = dict.fromkeys(self.links(page, "article a:not(.headerlink)")[:-2])
        self.assertEqual(sidebar, [*index, "architecture.html", "decisions.html"])
        self.assertRegex(library, r"/libheadway-1/index\.html$")
        book = ElementTree.parse(SITE / "headway.devhelp2")
        self.assertEqual([sub.get("link") for sub in book.iterfind(".//{*}sub/{*}sub")], sidebar)

        sources = [path.relative_to(ROOT / "docs") for path in ROOT.glob("docs/**/*.md")]
        expected = {str(path.with_suffix("")) for path in sources} - {"README"}
        expected |= {f"dbus-{path.stem}" for path in ROOT.glob("data/*.Headway1.[A-Z]*.xml")}
        expected |= {path.stem for path in ROOT.glob("docs/man/*.rst")}
        expected |= {"reference/node", "reference/python"}
        expected |= {"NEWS", "SECURITY"}
        self.assertEqual({link.removesuffix(".html") for link in sidebar}, expected)

    def test_a_mention_of_a_man_page_is_a_link(self):
        for name in "commands.html", "headway.1.html":
            self.assertIn("headway-run.1.html", self.links(self.open(name), "article a"), name)

    def test_the_search_finds_each_kind_of_page(self):
        for word, name in {
            "syslog": "webhooks",
            "RetireGate": "dbus-org.headway.Headway1.Bus",
            "fish": "headway.1",
            "httpx": "reference/python",
        }.items():
            self.assertIn(name, self.search(word))

    def test_the_search_keeps_the_name_of_an_option_together(self):
        found = self.search("--newest-only")
        self.assertLessEqual({"jobs", "headway-work.1"}, found)
        for name in found:
            self.assertIn("newest-only", (SITE / f"{name}.html").read_text("utf-8"), name)

    def test_a_word_that_an_icon_has_too_is_highlighted(self):
        page = self.open("monitoring.html?highlight=dark")
        page.wait_text("article .highlighted", "dark")
        self.assert_needs_nothing_else(page)

    def test_the_colors_follow_the_desktop_and_the_switch(self):
        page = self.open("index.html")
        color = "getComputedStyle(document.body).backgroundColor"
        light = page.run(color)
        dark = [{"name": "prefers-color-scheme", "value": "dark"}]
        page.command("Emulation.setEmulatedMedia", features=dark)
        self.assertNotEqual(page.run(color), light)
        page.run("document.querySelector('.theme-toggle').click()")
        self.assertEqual(page.run(color), light)
        self.assert_needs_nothing_else(page)

    def test_pages_fit_a_narrow_window(self):
        page = self.open("index.html")
        size = {"width": 360, "height": 700, "deviceScaleFactor": 1, "mobile": False}
        page.command("Emulation.setDeviceMetricsOverride", **size)
        for name in "settings", "headway.1", "dbus-org.headway.Headway1.HandlerRegistration":
            page.load(f"{SITE.as_uri()}/{name}.html")
            self.assertLessEqual(
                page.run("document.querySelector('article').scrollWidth"), 360, name
            )

    def test_options_and_characters_are_kept(self):
        self.assertIn("[--follow]", self.open("headway-run.1.html").text("article"))
        text = self.open("dbus-org.headway.Headway1.Bus.html").text("article")
        self.assertIn(". _ : @ / + = -", text)
        self.assertIn(". _ : @ / -", text)


if __name__ == "__main__":
    harness.main()
