#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Input as people type it and other programs write it, and `headway` in start scripts."""

import json
import os
import pty
import subprocess

from cli_case import HEADWAY, HEADWAYD, PATIENCE, Case, main
from support import MessageBus, needs

BOM = "\ufeff"


class Input(Case):
    def events(self, bus="b"):
        return [json.loads(line) for line in self.run_headway("log", bus, "--json")[0].splitlines()]

    def data(self, bus="b"):
        return [event["data"] for event in self.events(bus)]

    def test_byte_order_mark_and_crlf(self):
        self.run_headway("pub", "b", "t", stdin=BOM + '{"a":\r\n1}\r\n')
        self.run_headway("pub", "b", "t", BOM + "2")
        self.run_headway("pub", "b", "t", "--string", stdin=BOM + "text\r\n")
        self.run_headway("pub", "b", "t", "--lines", stdin=BOM + "one\r\n\r\nt\rwo\r\n")
        self.run_headway("pub", "b", "t", "--json-lines", stdin=BOM + "\r\n3\r\n" + BOM + "4")
        self.run_headway("pub", "b", "t", "--ndjson", stdin=BOM + '{"data":5}\r\n')
        self.assertEqual(self.data(), [{"a": 1}, 2, "text", "one", "", "t\rwo", 3, 4, 5])

    def test_utf16_is_refused_by_name(self):
        self.run_headway("create", "b")
        for encoding in "utf-16", "utf-16-le", "utf-16-be":
            for form in [], ["--string"], ["--lines"], ["--json-lines"], ["--ndjson"]:
                for text in '{"data":1}\r\n', "1\n2\n3\n", "你好\n":
                    err = self.run_headway(
                        "pub", "b", "t", *form, stdin=text.encode(encoding), status=2
                    )[1]
                    self.assertIn("iconv -f UTF-16", err)
        self.assertEqual(self.data(), [])

    def test_permissions_cannot_control_the_terminal(self) -> None:
        self.run_headway("token", "create", "shop", "publish", "orders", "a\u202eb")
        self.assertIn("orders a\\u202eb\n", self.run_headway("token", "list")[0])
        out = self.run_headway("access", "user:\x1b]0;x\a", "publish", "orders", status=1)[0]
        self.assertNotIn("may do everything", out)
        self.assertIn("user:\\u001b]0;x\\u0007", out)
        self.assertNotIn("\x1b", out)

    @needs("jq")
    def test_output_of_jq(self):
        values = [
            {"data": {"s": 'a } " [ b\\', "list": [1, [], {}]}},
            {"data": list(range(40))},
            {"data": 3},
        ]
        compact = "".join(json.dumps(value, separators=(",", ":")) + "\n" for value in values)
        pretty = subprocess.run(
            ["jq", "."], input=compact, text=True, capture_output=True, check=True
        ).stdout
        self.assertEqual(
            self.run_headway("pub", "b", "t", "--json-lines", stdin=pretty)[0], "1-3 3\n"
        )
        self.assertEqual(self.run_headway("log", "b", "--data")[0], compact)
        self.run_headway("pub", "c", "t", "--ndjson", stdin=pretty)
        self.assertEqual(self.data("c"), [value["data"] for value in values])

    def test_errors_have_line_and_column(self):
        for form, text, message in (
            ([], '{\n  "ä": tru\n}', "expected true at line 2, column 11"),
            (
                ["--json-lines"],
                '1\n\n{\n  "a": 1\n  "b": 2\n}\n',
                "expected ',' or '}' at line 5, column 3",
            ),
            (["--json-lines"], '1\n{"a": 1\n{"a": 2}\n', "expected ',' or '}' at line 3, column 1"),
            (
                ["--json-lines"],
                "[\n1,\n",
                "expected a value at line 2, column 3, found the end of the text",
            ),
            ([], "[" * 129 + "]" * 129, "at most 128 levels of nesting at line 1, column 129"),
            (
                ["--ndjson"],
                '{"data":' + "[" * 129 + "]" * 129 + "}",
                "at most 128 levels of nesting",
            ),
        ):
            self.assertIn(
                message, self.run_headway("pub", "b", "t", *form, stdin=text, status=2)[1]
            )
        self.run_headway(
            "pub", "b", "t", "--ndjson", stdin='{"data":' + "[" * 128 + "]" * 128 + "}"
        )

    def test_a_broken_line_does_not_swallow_a_live_stream(self):
        writer = self.start("pub", "b", "t", "--json-lines")
        writer.process.stdin.write('{"a": 1\n{"a": 2}\n')
        writer.process.stdin.flush()
        self.assertEqual(writer.wait_exit(), 2)

    def test_a_string_argument_is_published_exactly(self):
        texts = [
            "-",
            "--",
            "--retain",
            "-5",
            "",
            BOM + "a",
            "a\r\n",
            " a ",
            "a\1b\1c\1d\1",
            "\ufffd",
        ]
        for text in texts:
            self.run_headway("pub", "b", "t", "--string", "--", text, stdin="other input")
        self.assertEqual(self.data(), texts)

    def test_a_string_that_would_change_is_not_published(self):
        self.run_headway("create", "b")
        error = self.run_headway("pub", "b", "t", "--string", "-", stdin="text", status=2)[1]
        self.assertIn('omit "-" to read standard input', error)
        self.run_headway("pub", "b", "t", "--string", stdin=b"caf\xe9\n", status=2)
        self.run_headway("pub", "b", "t", "--string", b"caf\xe9", status=2)
        self.assertEqual(self.data(), [])

    def test_negative_numbers(self):
        self.run_headway("pub", "b", "t", "-5")
        self.run_headway("pub", "b", "-1", "-0.5e1", "--client", "-7")
        self.run_headway("pub", "b", "t", "--string", "-5 degrees")
        self.assertEqual(
            [
                (event["topic"], event["data"], event.get("originatorClientId"))
                for event in self.events()
            ],
            [("t", -5, None), ("-1", -5.0, "-7"), ("t", "-5 degrees", None)],
        )

    def test_output_can_be_published_again(self):
        subprocess.run(
            [
                "sh",
                "-c",
                'printf "%s\\n" "$@" > other.sh; sh other.sh',
                "sh",
                f"{HEADWAY} pub a x 1 --retain",
                "true",
            ],
            cwd=self.folder,
            env=self.env,
            check=True,
            stdout=subprocess.DEVNULL,
        )
        self.run_headway(
            "pub",
            "a",
            "--ndjson",
            stdin='{"data":2,"type":"y","principal":"agent:q","_meta":{"k":1}}',
        )
        own = f"prog:{os.path.basename(__file__)}"
        for connection, copy in ([], "dbus"), ([f"--http={self.unix_url}"], "http"):
            self.run_headway(
                "pub",
                copy,
                "--ndjson",
                *connection,
                stdin=self.run_headway("get", "a", "--json", *connection)[0],
            )
            self.assertEqual(self.run_headway("get", copy, "--data")[0], "1\n")
            self.run_headway(
                "pub",
                copy,
                "--ndjson",
                *connection,
                stdin=self.run_headway("log", "a", "--json", *connection)[0],
            )
            self.assertEqual(
                [
                    (event["data"], event["principal"], event["_meta"].get("copiedFrom"))
                    for event in self.events(copy)
                ],
                [(1, own, "prog:other.sh")] * 2 + [(2, "agent:q", None)],
            )
        for form in ["1"], ["--ndjson"]:
            err = self.run_headway(
                "pub", "a", "t", *form, "--principal=unit:x.service", stdin='{"data":1}', status=1
            )[1]
            self.assertIn("InvalidPrincipal", err)

    def test_notices_of_sub_are_skipped(self):
        self.run_headway("create", "a", "--ring-size=1")
        self.run_headway("pub", "a", "t", "--json-lines", stdin="1\n2\n3\n")
        reader = self.subscribe("a", "--after=1", "--json")
        self.run_headway("close", "a")
        self.assertEqual(reader.wait_exit(), 0)
        self.assertIn(
            "the input has a gap: 1 event lost",
            self.run_headway("pub", "b", "--ndjson", stdin="\n".join(reader.out))[1],
        )
        self.assertEqual(self.data(), [3])

    def test_notices_are_skipped_after_a_filter_has_changed_them(self):
        self.run_headway("create", "a", "--ring-size=1")
        self.run_headway("pub", "a", "t", "--json-lines", stdin="1\n2\n3\n")
        reader = self.subscribe("a", "--after=1", "--json")
        self.run_headway("close", "a")
        self.assertEqual(reader.wait_exit(), 0)
        events = [json.loads(line) for line in reader.wait_lines(4)]
        moved = [{**event, "topic": "copy"} for event in events]
        bare = [{name: event[name] for name in ("v", "type", "data")} for event in events]
        bare.append({"v": 1, "type": "position", "data": {}})
        bare.append({"v": 1, "type": "closed", "data": {"reason": "stop"}})
        self.run_headway("pub", "b", "--ndjson", stdin="\n".join(map(json.dumps, moved + bare)))
        self.assertEqual(self.data(), [3, 3])

    def test_an_event_of_a_user_is_never_taken_for_a_notice(self):
        for event in (
            {"type": "position", "topic": "van.7", "data": {}},
            {"type": "position", "data": {"km": 12}},
            {"type": "position", "data": []},
            {"type": "position", "data": 1, "id": 7, "_meta": {"serverTimestamp": 1}},
            {"type": "closed", "data": {"reason": "lunch"}},
            {"type": "closed", "topic": "shop", "data": {"reason": "stop"}},
            {"type": "gap", "data": {"reason": "wear"}},
            {"type": "session_closed", "data": {"user": "alice"}},
            {"type": "stream_error", "data": "no camera"},
        ):
            with self.subTest(event):
                line = json.dumps({"v": 1, **event})
                err = self.run_headway("pub", "b", "--ndjson", stdin=line, status=1)[1]
                self.assertRegex(err, "line 1: .* is reserved")

    def test_expiry(self):
        self.run_headway("create", "e", "--storage=durable", "--expire-seconds=1h")
        self.assertIn("after 3600 s without use", self.run_headway("info", "e")[0])
        self.assertNotIn("expire", self.run_headway("set", "e", "--expire-seconds=0", "--json")[0])

    def test_units(self):
        bus = json.loads(
            self.run_headway(
                "create", "b", "--storage=durable", "--keep-bytes=1G", "--keep-seconds=7d", "--json"
            )[0]
        )
        self.assertEqual((bus["keepBytes"], bus["keepSeconds"]), (2**30, 7 * 86400))
        self.assertIn(
            "from 1M to 1T", self.run_headway("set", "b", "--keep-bytes=much", status=2)[1]
        )
        for timeout in "20ms", "0.02", "2e-2":
            self.run_headway("sub", "b", "--count=1", f"--timeout={timeout}", status=4)

    def test_create_if_missing(self):
        for connection, name in ([], "dbus"), ([f"--http={self.unix_url}"], "http"):
            self.run_headway("create", name, "--if-missing", "--ring-size=5", *connection)
            self.run_headway("pub", name, "t", "1")
            self.assertEqual(
                self.run_headway("create", name, "--if-missing", "--ring-size=5", *connection),
                ("", ""),
            )
            self.run_headway("create", name, "--if-missing", *connection)
            out = self.run_headway(
                "create",
                name,
                "--if-missing",
                "--ring-size=6",
                "--storage=durable",
                "--json",
                *connection,
            )[0]
            self.assertEqual(
                [json.loads(out)[key] for key in ("storage", "ringSize", "lastEventId")],
                ["durable", 6, 1],
            )

    def test_create_if_missing_keeps_the_size_of_a_queue(self):
        self.run_headway("create", "q", "--queue", "--keep-bytes=512M")
        out = self.run_headway("create", "q", "--queue", "--if-missing", "--json")[0]
        self.assertEqual(json.loads(out)["keepBytes"], 512 << 20)

    def test_set_changes_limits(self):
        for connection, name in ([], "dbus"), ([f"--http={self.unix_url}"], "http"):
            self.run_headway("pub", name, "t", "--json-lines", stdin="1\n2\n3\n")
            self.run_headway(
                "set",
                name,
                "--ring-size=2",
                "--ring-max-bytes=1M",
                "--max-subscribers=9",
                *connection,
            )
            self.assertEqual(self.data(name), [2, 3])

    def test_array_instead_of_lines(self):
        self.assertIn(
            "jq -c",
            self.run_headway("pub", "b", "t", "--ndjson", stdin='[{"data":1}]', status=2)[1],
        )

    def test_get_mentions_retain_on_a_terminal(self):
        master, slave = pty.openpty()
        self.addCleanup(os.close, master)
        self.run_headway("pub", "b", "t", "1")
        subprocess.run(
            [HEADWAY, "get", "b"], env=self.env, stderr=slave, timeout=PATIENCE, check=True
        )
        os.close(slave)
        self.assertIn(b"--retain", os.read(master, 4096))
        self.assertEqual(self.run_headway("get", "b"), ("", ""))

    def test_without_a_session_bus(self):
        self.run_headway("pub", "b", "t", "1")
        del self.env["DBUS_SESSION_BUS_ADDRESS"]
        self.env.pop("DISPLAY", None)
        self.env["XDG_RUNTIME_DIR"] = runtime = f"{self.folder}/user"
        os.mkdir(runtime)
        self.assertIn("DBUS_SESSION_BUS_ADDRESS is not set", self.run_headway("buses", status=1)[1])
        os.symlink(f"{self.folder}/run", f"{runtime}/headway")
        self.assertEqual(self.data(), [1])
        self.assertIn(
            "DBUS_SESSION_BUS_ADDRESS is not set",
            self.run_headway("handle", "b", "--", "true", status=1)[1],
        )

    def test_a_worker_finds_a_socket_that_appears_later(self):
        self.run_headway("pub", "b", "t", "7")
        del self.env["DBUS_SESSION_BUS_ADDRESS"]
        self.env.pop("DISPLAY", None)
        self.env["XDG_RUNTIME_DIR"] = runtime = f"{self.folder}/user"
        os.mkdir(runtime)
        worker = self.start("work", "b", "g", "--", "cat")
        worker.wait_error("waiting up to 60 s")
        os.symlink(f"{self.folder}/run", f"{runtime}/headway")
        self.assertEqual(worker.wait_lines(1), ["7"])

    @needs("user namespace", "pkill")
    def test_a_daemon_without_a_runtime_directory(self):
        for name in "DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR", "XDG_CACHE_HOME":
            self.env.pop(name, None)
        script = 'mount -t tmpfs none /run; "$1" --no-dbus | { read -r ready; "$2" pub b t 1; pkill -P $$ -x headwayd; }'
        done = subprocess.run(
            ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh", HEADWAYD, HEADWAY],
            env={**self.env, "HOME": self.folder},
            capture_output=True,
            text=True,
            timeout=PATIENCE,
            check=False,
        )
        self.assertEqual(done.stdout, "1\n", done.stderr)

    def test_headway_address_selects_the_daemon_unless_a_flag_does(self):
        self.run_headway("pub", "b", "t", "1")
        session = self.env.pop("DBUS_SESSION_BUS_ADDRESS")
        for address in (
            f"http+unix:{self.folder}/run/http.sock",
            f"unix:{self.folder}/run/http.sock",
            session,
        ):
            self.env["HEADWAY_ADDRESS"] = address
            self.assertEqual(self.data(), [1])
        self.assertIn(
            f"HEADWAY_ADDRESS={session}",
            self.run_headway("work", "b", "g", "--print-unit", "--", "true")[0],
        )
        self.env.update(DBUS_SESSION_BUS_ADDRESS=session, HEADWAY_ADDRESS="localhost:8787")
        self.assertIn(
            "HEADWAY_ADDRESS=localhost:8787: expected", self.run_headway("buses", status=2)[1]
        )
        self.env["HEADWAY_ADDRESS"] = f"http+unix:{self.folder}/none"
        self.run_headway("info", "b", status=1)
        self.run_headway("info", "b", "--session")
        self.assertNotIn(
            "HEADWAY_ADDRESS",
            self.run_headway("--session", "work", "b", "g", "--print-unit", "--", "true")[0],
        )
        self.assertIn("HEADWAY_ADDRESS", self.run_headway("handle", "b", "--", "true", status=2)[1])

    @needs("user namespace")
    def test_under_cron(self):
        """cron sets no XDG_RUNTIME_DIR either. The test has a /run of its own."""
        self.run_headway("create", "b")
        # The message bus refuses a client that takes itself for another user.
        private = ["unshare", "--map-current-user", "--keep-caps", "--mount", "sh", "-ec"]
        runtime = f"/run/user/{os.getuid()}"
        script = f"""mount -t tmpfs none /run; mkdir -p {runtime}; ln -s "$1" {runtime}/bus
                     exec "$2" info b"""
        env = {
            key: value
            for key, value in self.env.items()
            if key not in ("DBUS_SESSION_BUS_ADDRESS", "XDG_RUNTIME_DIR")
        }
        done = subprocess.run(
            [*private, script, "sh", self.bus_socket, HEADWAY],
            env=env,
            capture_output=True,
            text=True,
            check=False,
        )
        self.assertEqual((done.stdout, done.stderr), self.run_headway("info", "b"))

    @needs("user namespace")
    def test_the_session_bus_of_a_user_is_never_private(self):
        """A test has its own runtime directory and headwayd, but the session bus of its user. The
        user id in that address differs from its own under su, or in a user namespace."""
        self.run_headway("pub", "b", "t", "7")
        self.env["XDG_RUNTIME_DIR"] = runtime = f"{self.folder}/user"
        os.mkdir(runtime)
        os.symlink(f"{self.folder}/run", f"{runtime}/headway")
        real = MessageBus(self.folder, name="real")
        self.addCleanup(real.stop)
        own, other = (f"/run/user/{os.getuid() + n}" for n in (0, 1))
        script = f"""mount -t tmpfs none /run; mkdir -p {own} {other}
                     ln -s "$1" {own}/bus; exec "$2" log b --json"""
        namespace = ["unshare", "--map-current-user", "--keep-caps", "--mount", "sh", "-ec", script]
        path = real.address.removeprefix("unix:path=").partition(",")[0]
        for address, finds_socket in (
            (f"unix:path={own}/bus", True),
            (f"unix:path={other}/bus", True),
            (real.address, True),
            (f"unix:path={own}/test/bus", False),
        ):
            done = subprocess.run(
                [*namespace, "sh", path, HEADWAY],
                env={**self.env, "DBUS_SESSION_BUS_ADDRESS": address},
                capture_output=True,
                text=True,
                timeout=PATIENCE,
                check=False,
            )
            self.assertEqual('"data":7' in done.stdout, finds_socket, (address, done.stderr))


if __name__ == "__main__":
    main()
