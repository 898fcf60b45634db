#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Programs that were written for each release still compile and run with the current library.

releases/VERSION has the programs, the header and the Vala API of a release, so that this works
without the Git history.
To add a release, add such a folder and a class below. abi/check.py compares the binary and the
introspected interface.
"""

import os
import pathlib
import re
import subprocess
import sys

from lib_case import TESTS, Case, main
from support import needs

VAPI = pathlib.Path(os.environ["LIBRARY_DIR"], "headway-1.vapi")
CC = "cc -Wall -Werror -I. {source} -o {source}.out $(pkg-config --cflags --libs headway-1)"
VALAC = "valac --quiet -X -w --vapidir $LIBRARY_DIR --pkg headway-1 {source} -o {source}.out"

# Vala cannot have a property and a signal of the same name, and 0.1.0 had the signal.
RENAMED_IN_VALA = {("Subscription", "public int64 lost { get; }")}
# It has a setter now, because its default depends on the phase.
WIDENED_IN_VALA = {("Handler", "public bool deny_on_error { get; construct; }")}


def vala_members(text):
    members, owner = set(), None
    for line in text.splitlines():
        if match := re.match(r"\tpublic .*(?:class|enum|errordomain) (\w+)", line):
            owner = match[1]
        if not line.strip().startswith(("[", "/*")):
            members.add((owner if line.startswith("\t\t") else None, line.strip(" \t,;")))
    return members


class Compiling(Case):
    def build(self, name, text):
        """Returns the command that runs the program."""
        path = pathlib.Path(self.folder, name)
        path.write_text(text, "utf-8")
        if path.suffix in (".py", ".js"):
            return [sys.executable, "-u", path] if path.suffix == ".py" else ["gjs", "-m", path]
        command = (CC if path.suffix == ".c" else VALAC).format(source=name)
        done = subprocess.run(
            command, shell=True, cwd=self.folder, capture_output=True, text=True, check=False
        )
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return [f"{path}.out"]


class Release:
    version = None
    tour_output = None

    def read(self, name):
        return pathlib.Path(TESTS, "lib/releases", self.version, name).read_text("utf-8")

    def sources(self):
        return dict(
            re.findall(r"(?ms)^<!-- (\w+\.\w+) -->\n```\w+\n(.*?)^```$", self.read("programs.md"))
        )

    def take_tour(self, name):
        self.assertEqual(
            self.output(
                self.launch(*self.build(name, self.sources()[name])),
                advice="is in memory|drops jobs",
            ),
            self.tour_output,
        )

    def test_the_tour_in_c_with_the_header_of_the_release(self):
        pathlib.Path(self.folder, "headway.h").write_text(self.read("headway.h.txt"), "utf-8")
        self.take_tour("tour.c")

    @needs("vala bindings")
    def test_the_tour_in_vala(self):
        self.take_tour("tour.vala")

    def test_the_tour_in_python(self):
        self.take_tour("tour.py")

    def test_the_tour_in_gjs(self):
        self.take_tour("tour.js")

    def test_the_current_header_has_every_function_and_constant(self):
        """A prototype that is repeated with other types does not compile."""
        header = self.read("headway.h.txt")
        functions = re.findall(r"(?m)^(\w[^;(\n]*?\b(headway_\w+) \([^;]*;)", header)
        constants = [
            f"G_STATIC_ASSERT ({name} == {value});"
            for body in re.findall(r"(?s)typedef enum\s*{(.*?)}", header)
            for value, name in enumerate(re.findall(r"\w+", body))
        ]
        self.assertGreater(len(functions), 100)
        uses = [f"{prototype} void *use_{name} = {name};" for prototype, name in functions]
        self.build("declarations.c", "\n".join([self.sources()["tour.c"], *uses, *constants]))

    @needs("vala bindings")
    def test_the_current_vala_api_has_every_member(self):
        self.assertEqual(
            vala_members(self.read("headway-1.vapi"))
            - vala_members(VAPI.read_text("utf-8"))
            - RENAMED_IN_VALA
            - WIDENED_IN_VALA,
            set(),
        )

    def test_the_programs_of_the_manual(self):
        for name, text in self.sources().items():
            if name.startswith("tour.") or (name.endswith(".vala") and not VAPI.exists()):
                continue
            with self.subTest(name):
                self.run_headway("pub", "news", "weather.wind", '{"knots": 17}')
                program = self.launch(*self.build(name, text))
                if name == "guard.py":
                    self.wait(
                        lambda: "no weather"
                        in self.run_headway(
                            "pub", "news", "weather.wind", '{"knots": 100}', status=None
                        )[1]
                    )
                elif name == "many.py":
                    last = int(program.wait_lines(1)[0].split()[1])
                    self.assertEqual(
                        (program.out, self.last_id("news")), ([f"{last - 999} {last}"], last)
                    )
                else:
                    self.assertRegex(program.wait_lines(1)[0], "weather.wind .*17")
                if name.startswith("worker."):
                    program.wait_error('bus "news" drops jobs when it is full')
                self.assertEqual(
                    len(program.err), 1 if name.startswith("worker.") else 0, program.err
                )
                program.stop()
                self.run_headway("close", "news")
                self.wait(lambda: "news" not in self.run_headway("buses")[0])


class Release010(Release, Compiling):
    version = "0.1.0"
    tour_output = ["lost 1", "t 3", "Denied"]


class Release020(Release, Compiling):
    version = "0.2.0"
    tour_output = ["cancelled 1", "failed no", "lost 0 0"]


class ValaNames(Compiling):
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
