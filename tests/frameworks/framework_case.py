# SPDX-License-Identifier: LGPL-2.1-or-later
"""A test of an example behind the chat's nginx, on plain HTTP under a host name."""
import os
import pathlib
import shutil

import chromium
import harness
from browser import SITE_NAME
from site_case import ROOT, SiteCase, changed, make_path
from support import require

EXAMPLES = ROOT / "docs/examples"
MODULES = ROOT / "tests/frameworks/node_modules"


class FrameworkCase(SiteCase):
    hides_tabs = True

    def setUp(self):
        self.headwayd = self.daemon(arguments=[f"--set=http-host-names={SITE_NAME}"])
        self.folder = self.headwayd.folder
        self.environment = dict(self.headwayd.environment, PATH=make_path(self.folder))
        self.site_port, self.app_port = harness.free_port(), harness.free_port()
        self.changes = {
            "8787": self.headwayd.port,
            "8080": self.site_port,
            "8000": self.app_port,
            "localhost": SITE_NAME,
        }
        self.url = f"http://{SITE_NAME}:{self.site_port}/"
        self.link_modules(MODULES)

    def link_modules(self, source):
        modules = pathlib.Path(self.folder, "node_modules")
        modules.mkdir(exist_ok=True)
        for path in pathlib.Path(source).iterdir():
            if not (modules / path.name).exists():
                (modules / path.name).symlink_to(path)

    def copy_file(self, source, target):
        self.write(target, changed(pathlib.Path(source).read_text(encoding="utf-8"), self.changes))

    def copy_example(self, name):
        shutil.copytree(
            EXAMPLES / name, self.folder, copy_function=self.copy_file, dirs_exist_ok=True
        )
        # copytree() copies the mode too, but headwayd keeps its private files here.
        os.chmod(self.folder, 0o700)

    def visit(self):
        self.open(self.url)
        self.assertFalse(self.page.run("isSecureContext"))

    def hide_page(self, bus, streams=1):
        self.wait_readers(bus, streams)
        self.addCleanup(self.browser.open("data:text/html,Elsewhere").close)
        self.wait_readers(bus, 0)


def main(*requirements):
    require(chromium.find() or "chromium", "nginx", str(MODULES / ".headway-lock"), *requirements)
    harness.main()
