#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The examples of docs/gdbus.md.

With HEADWAY_SCREENSHOTS in the environment, its picture goes into docs/images. That needs the
packages d-feet, xvfb, xauth, adwaita-icon-theme and librsvg2-common of Debian 12.
"""
import os
import pathlib
import re
import sys

sys.dont_write_bytecode = True
import harness  # noqa: E402
from shell_case import ROOT, ShellCase, blocks  # noqa: E402
from support import needs

PAGE = "docs/gdbus.md"


@needs("gdbus", "dbus-send")
class Exploring(ShellCase):
    def setUp(self):
        super().setUp()
        self.environment["TMPDIR"] = self.folder

    def follow(self, *steps):
        """Runs the first example and @steps in one shell, whose output so far is in "out"."""
        start = ["exec > out", "trap '[ -z \"$!\" ] || kill -KILL $!' EXIT"]
        self.run_shell("\n".join([*start, *blocks(PAGE, "Publishing"), *steps]))
        return pathlib.Path(self.folder, "out").read_text("utf-8")

    def test_both_tools_publish_and_the_bus_is_in_the_tree(self):
        output = self.follow(blocks(PAGE, "The tree of objects")[1])
        self.assertRegex(output, r"""'{"knots":17}'.*'"ten minutes"'""")
        self.assertRegex(output, r"node \S+/bus/harbor {[^}]*LastEventId = 2;")

    def test_the_monitor_prints_the_line_that_is_shown(self):
        start, publish, line = blocks(PAGE, "Watching events")
        # gdbus ignores signals that arrive while it is starting, so the id can be higher.
        output = self.follow(start, f"until grep -q Published out; do {publish} done")
        self.assertIn(line, re.sub(r"Published \(uint64 \d+", "Published (uint64 3", output))

    def test_the_flood_has_its_own_queue_until_the_subscriber_catches_up(self):
        start, flood, excerpt = blocks(PAGE, "Following a flood")
        if "HEADWAY_SCREENSHOTS" in os.environ:
            picture = f"{ROOT}/docs/images/d-feet.png"
            flood += f"xvfb-run -a '{harness.HERE}/d-feet-screenshot.py' '{picture}'"
        introspect = "gdbus introspect --session -d $H -o"
        output = self.follow(
            start,
            f"until {introspect} $O -r | grep 'Sink = .stream'; do sleep 0.05; done",
            flood,
            "kill -CONT $!",
            f"while {introspect} $sub -r | grep PrincipalQueue; do sleep 0.05; done",
        )
        properties = "".join(re.findall(r"readonly .*\n", output))
        self.assertIn(excerpt, properties)
        self.assertGreater(int(re.search(r"Lag = (\d+)", properties)[1]), 9000)
        self.assertGreater(int(re.search(r"'noisy';\n.* Queued = (\d+)", properties)[1]), 9000)


harness.main()
