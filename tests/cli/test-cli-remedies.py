#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The messages for common mistakes name the cause and the remedy."""
import http.server
import json
import pathlib
import subprocess
import sys
import threading

from cli_case import HEADWAYD, PATIENCE, Case, main
from program import Program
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


# A headwayd that has a version, but no method.
SERVICE = """
import sys
from gi.repository import Gio, GLib
name, version = sys.argv[1:]
xml = f'<node><interface name="{name}.Manager"><property name="Version" type="s" access="read"/></interface></node>'
bus = Gio.bus_get_sync(Gio.BusType.SESSION)
interface = Gio.DBusNodeInfo.new_for_xml(xml).interfaces[0]
bus.register_object("/org/headway/Headway1", interface, print, lambda *_: GLib.Variant("s", version), None)
Gio.bus_own_name_on_connection(bus, name, 0, lambda *_: print("ready", flush=True), None)
GLib.MainLoop().run()
"""


class OlderDaemon(Case):
    def current_version(self) -> str:
        return self.run_headway("--version")[0].split()[1]

    def assert_advice(self, said: str, version: str | None) -> None:
        advice = [line for line in said.splitlines() if "older than this command" in line]
        self.assertEqual([line.split()[2] for line in advice], [version] if version else [], said)

    @needs("module:gi")
    def test_an_unknown_method(self) -> None:
        self.stop_daemon()
        # As text, 0.9.0 sorts after 0.11.0.
        for version, named in ("0.9.0", "0.9.0"), (self.current_version(), None):
            service = Program([sys.executable, "-c", SERVICE, NAME, version], self.env)
            self.programs.append(service)
            service.wait_lines(1)
            said = self.run_headway("token", "list", status=1)[1]
            self.assertIn("No such method", said)
            self.assert_advice(said, named)
            service.stop()

    def ask_over_http(self, version: str, status: int, answer: object) -> tuple[str, list[str]]:
        """Returns the messages of a command that gets this answer, and the paths of its requests."""
        paths = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                paths.append(self.path)
                is_version = self.path == "/capabilities"
                body = json.dumps({"server": {"version": version}} if is_version else answer)
                self.send_response_only(200 if is_version else status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

        with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            try:
                address = f"--http=http://127.0.0.1:{server.server_port}"
                return (
                    self.run_headway(address, "token", "list", status=int(status != 200))[1],
                    paths,
                )
            finally:
                server.shutdown()

    def test_an_unknown_route_or_option(self) -> None:
        for status, code, text in (
            (404, "not_found", "no such path"),
            (405, "method_not_allowed", "method GET is not allowed for this path"),
            (400, "invalid_option", 'unknown parameter "x"; valid parameters for this path: none'),
        ):
            for version, named in (
                ("0.10.0", "0.10.0"),
                (self.current_version(), None),
                ("99.0.0", None),
            ):
                said, _ = self.ask_over_http(version, status, {"code": code, "error": text})
                self.assertIn(text, said)
                self.assert_advice(said, named)

    def test_no_other_outcome_costs_a_request(self) -> None:
        for status, answer in (200, []), (400, {"code": "invalid_option", "error": "too large"}):
            said, paths = self.ask_over_http("0.10.0", status, answer)
            self.assertEqual(paths, ["/tokens"])
            self.assert_advice(said, None)


if __name__ == "__main__":
    main()
