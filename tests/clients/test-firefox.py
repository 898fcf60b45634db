#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A case each of the module, the manual and the live page, in Firefox on a site without HTTPS.

They share one browser, whose start costs more than they do. The suite `long` has all other cases.
"""
import importlib
import unittest

import browser
import firefox
import harness
from support import require

SAMPLE = (
    ("test-browser-module", "ModuleTest", "test_it_outlasts_a_download"),
    ("test-docs-web", "FirstPageTest", "test_it_outlasts_a_download_and_an_outage"),
    ("test-page", "ScriptTest", "test_it_outlasts_a_download_and_an_outage"),
)


class InFirefox:
    is_firefox = True
    host = browser.SITE_NAME

    @classmethod
    def setUpClass(cls):
        """Starts no browser of its own."""


def setUpModule():
    InFirefox.browser = firefox.Firefox()
    unittest.addModuleCleanup(InFirefox.browser.tear_down)


def load_tests(loader, suite, pattern):
    for module, name, case in SAMPLE:
        original = getattr(importlib.import_module(module), name)
        suite.addTest(type(name, (InFirefox, original), {})(case))
    return suite


if __name__ == "__main__":
    require(firefox.find() or "firefox-esr", "nginx")
    harness.main()
