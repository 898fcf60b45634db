#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The messages for common mistakes name the cause and the remedy."""
import pathlib
import subprocess

from cli_case import HEADWAYD, PATIENCE, Case, main
from support import needs

NAME = "org.headway.Headway1"
BUSES = "/org/headway/Headway1/bus/"
SPACE = "no-break space (U+00A0)"
CR = "carriage return (CR)"


class Remedies(Case):
    def run_program(self, *command: str) -> tuple[int, str]:
        done = subprocess.run(
            command, env=self.env, capture_output=True, text=True, timeout=PATIENCE, check=False
        )
        return done.returncode, done.stderr

    def gdbus(self, element: str, data: str = "1") -> str:
        target = "--session", "-d", NAME, "-o", BUSES + element, "-m", f"{NAME}.Bus.Publish"
        return self.run_program("gdbus", "call", *target, "'t'", data, "@a{sv} {}")[1]

    @needs("gdbus")
    def test_a_path_without_escapes(self) -> None:
        self.run_headway("create", "my_app")
        for typed, escaped in (
            ("my_app", "my_5fapp"),
            ("my_db", "my_5fdb"),
            ("job_42", "job_5f42"),
            ("job_20", "job_5f20"),
            ("2fa", "_32fa"),
            ("org_2emy_app", "org_2emy_5fapp"),
            ("my_app/group/my_group", "my_5fapp/group/my_5fgroup"),
        ):
            with self.subTest(typed):
                self.assertRegex(self.gdbus(typed, "'1'"), f"NoSuchBus: .* {BUSES}{escaped}\n")
        target = "-d", NAME, "-o", BUSES + "my_app", "-m", f"{NAME}.Bus.Subscribe"
        said = self.run_program("gdbus", "call", "--session", *target, "[]", "{}")[1]
        self.assertIn(f"{BUSES}my_5fapp", said)
        self.assertIn('there is no bus "no_app"\n', self.gdbus("no_5fapp", "'1'"))
        self.assertIn('there is no bus "a b"', self.run_headway("close", "a b", status=None)[1])

    @needs("gdbus")
    def test_the_quotes_that_gdbus_removes(self) -> None:
        self.run_headway("create", "b")
        error = self.gdbus("b", '"text"')
        self.assertIn("gdbus removes one pair of quotes", error)
        self.assertIn("interprets backslashes", self.gdbus("b", r'{"a":"b\nc"}'))
        advice = error.split(" as ")[-1].splitlines()[0].strip("'")
        self.assertEqual(self.gdbus("b", advice), "")
        self.assertIn('"data":"text"', self.run_headway("log", "b", "--json")[0])

    def test_input_that_is_not_utf8(self) -> None:
        self.run_headway("create", "b")
        for data in b'"caf\xe9"', b"caf\xe9", b"\x89PNG\r\n":
            for options in (), ("--json-lines",), ("--string",):
                error = self.run_headway("pub", "b", "t", *options, stdin=data, status=2)[1]
                self.assertRegex(error, "iconv.*base64")
                self.assertEqual(error.count("iconv"), 1, error)
                self.assertNotIn("--lines", error)
                self.assertNotIn("--string", error)
        self.assertIn("iconv", self.run_headway("pub", "b", "t", b"caf\xe9", status=2)[1])
        self.assertIn("--string", self.run_headway("pub", "b", "t", stdin="café", status=2)[1])

    def test_invisible_characters_in_json(self) -> None:
        self.run_headway("create", "b")
        for line, name in ('{"a":\u00a01}', SPACE), ("1\r2\r", CR), ('"a\rb"', CR):
            error = self.run_headway("pub", "b", "t", "--json-lines", stdin=line, status=2)[1]
            self.assertIn(name, error)
        valid = '{"a":\r"\u00a0"}\r\n'
        self.assertEqual(self.run_headway("pub", "b", "t", "--json-lines", stdin=valid)[1], "")

    def test_invisible_characters_in_the_settings(self) -> None:
        path = pathlib.Path(self.folder, "checked.conf")
        for group, line, status, name in (
            ("access", "r = everyone\u00a0publish b", 1, SPACE),
            ("access", "r = everyone publish b one\u00a0two", 0, SPACE),
            ("access", "r = everyone publish b one\u202ftwo", 0, "no-break space (U+202F)"),
            ("access", "\u00a0# r = everyone publish b", 0, SPACE),
            ("access", "r = everyone publish b\rs = everyone publish c", 1, CR),
            ("access", "# note\rr = everyone publish b", 0, CR),
            ("access", "my\u00a0rule = everyone publish b\r", 0, None),
            ("access", "# a\u00a0note\r# another", 0, None),
            ("headway", "max-buses=\u00a05", 1, SPACE),
            ("headway", "\u00a0", 1, SPACE),
            ("headway", "max-buses=5 # note\rring-size=9", 0, CR),
            ("headway", "max-buses=5 # a\u00a0note", 0, None),
        ):
            with self.subTest(line):
                path.write_bytes(f"[{group}]\n{line}\n".encode())
                result, said = self.run_program(HEADWAYD, "--check-config", f"--config={path}")
                self.assertEqual(result, status, said)
                if name is None:
                    self.assertEqual(said, "")
                else:
                    self.assertIn(f"checked.conf:2: the line has a {name}", said)

    def test_a_no_break_space_in_other_rules(self) -> None:
        rule = "--set=access-rules=['r = everyone publish b one\u00a0two']"
        status, said = self.run_program(HEADWAYD, "--check-config", rule)
        self.assertEqual(status, 0, said)
        self.assertIn(SPACE, said)
        said = self.run_headway("token", "create", "t", "publish", "b", "one\u00a0two")[1]
        self.assertIn("no-break space", said)


if __name__ == "__main__":
    main()
