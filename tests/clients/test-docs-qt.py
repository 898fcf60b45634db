#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The programs of docs/clients.md that use libheadway in Qt's event loop."""
import re
import signal
import sys

import harness
from examples import ROOT, new_folder, run_strictly
from shell_case import ShellCase, blocks
from support import long, needs

CPP, PYTHON = blocks("docs/clients.md", "Qt")
BUILD = re.search(r"`(c\+\+ .*?)`", (ROOT / "docs/clients.md").read_text("utf-8"))[1]


class Header(harness.Case):
    def test_it_compiles_as_c11_beside_the_macro_signals_and_keeps_it(self):
        folder = new_folder()
        (folder / "main.c").write_text(
            '#define signals 7\n#include <headway.h>\n_Static_assert (signals == 7, "");\n'
        )
        include = f"-I'{ROOT}/src/lib/include' $(pkg-config --cflags gio-2.0)"
        run_strictly(f"cc -std=c11 -pedantic-errors -fsyntax-only {include} main.c", folder)


@long
class Readers(ShellCase):
    def assert_reads_across_a_restart(self, *command):
        self.run_shell("headway pub news weather.wind '\"Böen\"'")
        reader = harness.Program(self, command, self.environment)
        reader.wait_lines(1)
        self.server.restart()
        self.run_shell("headway pub news weather.rain 2")
        self.assertEqual(reader.wait_lines(2), ['weather.wind "Böen"', "weather.rain 2"])
        reader.process.send_signal(signal.SIGINT)
        self.assertEqual((reader.wait_exit(), reader.err), (-signal.SIGINT, []))

    def build(self, source, module):
        folder = new_folder()
        (folder / "reader.cpp").write_text(source)
        run_strictly(BUILD.replace("Qt6Core", module), folder)
        return folder / "a.out"

    @needs("c++", "qmake6")
    def test_qt_6(self):
        self.assert_reads_across_a_restart(self.build(CPP, "Qt6Core"))

    @needs("c++", "/usr/lib/qt5/bin/qmake")
    def test_qt_5(self):
        self.assert_reads_across_a_restart(self.build(CPP, "Qt5Core"))

    @needs("c++", "qmake6")
    def test_the_header_can_come_first(self):
        source = f"#include <headway.h>\n{CPP}class Sender : QObject {{ signals: void sent(); }};"
        self.build(source, "Qt6Core")

    @needs("module:PyQt6")
    def test_pyqt(self):
        self.assert_reads_across_a_restart(sys.executable, "-uc", PYTHON)


if __name__ == "__main__":
    harness.main()
