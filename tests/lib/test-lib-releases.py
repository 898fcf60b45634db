#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Vala programs keep the names that earlier releases gave them.

abi/check.py compares the binary and the introspected interface.
"""

import pathlib
import subprocess

from lib_case import Case, main
from support import needs

VALAC = "valac --quiet -X -w -X -Wno-incompatible-pointer-types --vapidir $LIBRARY_DIR --pkg headway-1 {source} -o {source}.out"


class ValaNames(Case):
    def build(self, name, text):
        """Returns the command that runs the program."""
        path = pathlib.Path(self.folder, name)
        path.write_text(text, "utf-8")
        command = VALAC.format(source=name)
        done = subprocess.run(
            command, shell=True, cwd=self.folder, capture_output=True, text=True, check=False
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return [f"{path}.out"]

    @needs("vala bindings")
    def test_both_kinds_of_lost_reach_the_library(self):
        program = self.launch(
            *self.build(
                "lost.vala",
                r"""
            void main () {
                var client = new Headway.Client (null);
                var events = new Headway.Subscription (client, "b", null);
                var worker = new Headway.Worker (client, "b", "g");
                worker.jobs_lost.connect ((number) => print ("%d %d\n", (int) number, (int) events.n_lost));
                Signal.emit_by_name (worker, "lost", (int64) 7);
            }""",
            )
        )
        self.assertEqual(self.output(program), ["7 0"])


if __name__ == "__main__":
    main()
