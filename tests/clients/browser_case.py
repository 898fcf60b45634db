# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test with a tab in a browser, and a headwayd without a TCP address, as people have it.

Environment: HEADWAY_LONG asks for the full durations and numbers. HEADWAY_BROWSER=firefox replaces Chromium, and
HEADWAY_SITE=site.test replaces localhost.
"""
import os
import subprocess
import tempfile
import unittest

import chromium
import firefox
import harness

DOCS = os.path.join(os.path.dirname(os.path.dirname(harness.HERE)), 'docs')
IS_LONG = bool(os.environ.get('HEADWAY_LONG'))


class BrowserCase(harness.Case):
    hides_tabs = False
    is_firefox = os.environ.get('HEADWAY_BROWSER') == 'firefox'
    host = os.environ.get('HEADWAY_SITE', 'localhost')

    @classmethod
    def setUpClass(cls):
        if cls.is_firefox and not firefox.find():
            raise unittest.SkipTest(harness.missing(('firefox-esr', 'firefox-esr')))
        cls.browser = firefox.Firefox() if cls.is_firefox else chromium.Chromium(cls.hides_tabs)
        cls.addClassCleanup(cls.browser.tear_down)

    def setUp(self):
        self.log = self.enterContext(tempfile.TemporaryFile('a+', errors='replace'))
        self.addCleanup(self.assert_no_ticket_in, self.log)
        names = [] if self.host == 'localhost' else [f'--set=http-host-names=localhost,127.0.0.1,{self.host}']
        self.headwayd = self.daemon(arguments=['--verbose', *names], has_tcp=False, log=self.log)
        self.folder = self.headwayd.folder
        self.environment = dict(self.headwayd.environment, PATH=f'{os.path.dirname(os.environ["HEADWAY"])}:{os.environ["PATH"]}')

    def assert_no_ticket_in(self, log):
        log.seek(0)
        self.assertNotIn('hwt_', log.read())

    def shell(self, script, stdin=''):
        done = subprocess.run(['sh', '-ec', script], env=self.environment, cwd=self.folder, input=stdin, capture_output=True, text=True,
                              timeout=harness.PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, f'{script}\n{done.stderr}')
        return done.stdout.strip()

    def start(self, *command):
        return harness.Program(self, list(command), self.environment, self.folder)

    def open(self, url, **options):
        self.page = self.browser.open(url, **options)
        self.addCleanup(self.page.close)

    def download(self):
        """Follows a link to a file. Firefox then ends the requests of the page, although the page stays."""
        server = chromium.Origin('a,b', 'application/octet-stream')
        self.addCleanup(server.tear_down)
        before = len(self.page.events('Page.downloadWillBegin'))
        self.page.run(f'Object.assign(document.createElement("a"), {{href: "http://{self.host}:{server.port}/export.bin"}}).click()')
        harness.wait_for(lambda: self.page.events('Page.downloadWillBegin')[before:], 'the download')
