#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The examples of headway(1) and of the pages of its commands, run as they are written."""

import os
import re
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from cli_case import HEADWAY, PATIENCE, Case, main  # noqa: E402

FOLDER = Path(__file__).resolve().parents[2] / "docs/man"
# The other pages use the bus that the examples of headway(1) fill.
PAGES = [FOLDER / "headway.1.rst", *sorted(FOLDER.glob("headway-*.1.rst"))]

# These run until they are stopped, or need another headwayd than that of the test.
NOT_RUN = ("headway sub", "./resize.sh", "--system", "--http=")


class Manual(Case):
    def test_examples(self):
        manual = "".join(page.read_text("utf-8") for page in PAGES)
        blocks = re.findall(r"::\n\n((?:    .*\n)+)", manual)
        script = "".join(block for block in blocks if not any(text in block for text in NOT_RUN))
        self.run_headway("pub", "demo", "state", '"on"', "--retain")
        self.env["PATH"] = os.path.dirname(HEADWAY) + os.pathsep + self.env["PATH"]
        done = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", script],
            cwd=self.folder,
            env=self.env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertIn('\n{"seconds": 812}\n', done.stdout)
        self.assertEqual(self.run_headway("get", "copy", "--data")[0], "on\n")
        self.assertIn('"done":10', self.run_headway("group", "list", "numbers", "--json")[0])
        with open(f"{self.folder}/demo.ndjson", encoding="utf-8") as file:
            self.assertIn('"it works"', file.read())


if __name__ == "__main__":
    main()
