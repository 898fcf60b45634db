# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test with a tab in Chromium, and a headwayd without a TCP address, as people have it.

Environment: HEADWAY_LONG asks for the full durations and numbers.
"""
import os
import subprocess
import tempfile

import chromium
import harness

DOCS = os.path.join(os.path.dirname(os.path.dirname(harness.HERE)), 'docs')
IS_LONG = bool(os.environ.get('HEADWAY_LONG'))


class BrowserCase(harness.Case):
    hides_tabs = False

    @classmethod
    def setUpClass(cls):
        cls.browser = chromium.Chromium(cls.hides_tabs)
        cls.addClassCleanup(cls.browser.tear_down)

    def setUp(self):
        self.log = self.enterContext(tempfile.TemporaryFile('a+', errors='replace'))
        self.addCleanup(self.assert_no_ticket_in, self.log)
        self.headwayd = self.daemon(arguments=['--verbose'], has_tcp=False, log=self.log)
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
