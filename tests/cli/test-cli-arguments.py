#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Options, help and exit codes of `headway`, without a daemon."""

import os
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
sys.path.insert(1, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from unittest_tap import main  # noqa: E402

HEADWAY = os.environ["HEADWAY"]


def run(*arguments, stdin=b"", **environment):
    env = dict(os.environ, LC_ALL="C.UTF-8", DBUS_SESSION_BUS_ADDRESS="unix:path=/nonexistent", **environment)
    return subprocess.run([HEADWAY, *arguments], input=stdin, capture_output=True, env=env, check=False)


class Arguments(unittest.TestCase):
    def check(self, status, *arguments, says=None, **more):
        done = run(*arguments, **more)
        self.assertEqual(done.returncode, status, done)
        if status != 0:
            self.assertEqual(done.stdout, b"")
            self.assertRegex(done.stderr.decode(), r"\Aheadway: ")
        if says is not None:
            self.assertIn(says, done.stderr.decode())
        return done

    def test_help_names_every_command(self):
        text = self.check(0, "--help").stdout.decode()
        for command in ("pub", "sub", "buses", "create", "info", "close", "backup", "top", "open", "metrics", "access", "token"):
            self.assertIn(f"\n  {command} ", text)

    def test_every_command_has_help(self):
        for command in ("pub", "sub", "buses", "create", "info", "close", "backup", "top", "open", "metrics", "access", "token"):
            text = self.check(0, command, "--help").stdout.decode()
            self.assertIn(f"headway {command} [OPTION", text)

    def test_help_command(self):
        self.assertEqual(self.check(0, "help").stdout, self.check(0, "--help").stdout)
        self.assertEqual(self.check(0, "help", "log").stdout, self.check(0, "log", "--help").stdout)
        self.check(2, "help", "nope", says="unknown command")

    def test_history(self):
        for command in ("log", "sub"):
            self.check(2, command, "b", "--since=01/02/2026", says="such as 10m")
            self.check(2, command, "b", "-n", "-1", says="such as 20")
            self.check(2, command, "b", "--after=x", says="such as 0, 17")
            self.check(2, command, "b", "--json", "--data", says="only one of")
        self.check(2, "log", "b", "--since=1m", "--until=2m", says="later than")
        self.check(2, "log", "b", "--until=1m", "-f", says="only one of")

    def test_work_and_group(self):
        self.check(2, "work", "b", "g", "--", "no-such-program", says="not found")
        self.check(2, "work", "b", "image.*", "--", "true", says="not a valid group name")
        self.check(2, "work", "b", "g", says="COMMAND is missing")
        self.check(2, "work", "b", "--", "true", says="BUS GROUP")
        for option, text in (("--from=then", "oldest or now"), ("--by=x", "principal or topic"), ("--attempts=1001", "1 to 1000"),
                             ("--parallel=0", "1 to 256"), ("--retry-delay=2h", "1ms to 1h"), ("--timeout=x", "such as 30s")):
            self.check(2, "work", "b", "g", option, "--", "true", says=text)
        for arguments in (["pause"], ["list", "b", "g"], ["retry", "b"], ["delete", "b", "g", "1"], ["discard", "b", "g", ""], ["x", "b"]):
            self.check(2, "group", *arguments)
        for patterns in [], ["t"]:
            self.check(1, "work", "b", "g", *patterns, "--", "true", says="message bus")

    def test_expiry_and_schedule(self):
        for options, text in ((["--retain", "--transient"], "use --ttl"), (["--ttl=1s"], "require --retain"), (["--retain", "--ttl=0"], "from 1ms"),
                              (["--at=10m"], "use --in"), (["--at=soon"], "18:00"), (["--in=1m", "--at=18:00"], "only one of"),
                              (["--in="], "such as 30s"), (["--in=1m", "--replace"], "requires --key"), (["--key=k", "--replace"], "--in or --at")):
            self.check(2, "pub", "b", "t", "1", *options, says=text)
        self.check(2, "scheduled", "b", "--cancel=", says="not empty")

    def test_empty_expiry(self):
        self.check(2, "token", "create", "n", "publish", "b", "--expires=", says="--expires is empty")
        self.check(2, "ticket", "b", "--origin=http://localhost", "--expires=", says="--expires is empty")

    def test_version(self):
        self.assertRegex(self.check(0, "--version").stdout.decode(), r"\Aheadway \d+\.\d+\.\d+\n\Z")

    def test_usage_errors(self):
        for arguments in (
            [], ["nope"], ["--nope"], ["pub"], ["pub", "b"], ["pub", "b", "t", "1", "2"], ["pub", "b", "t", "-x"],
            ["pub", "b", "t", "1", "--nope"], ["pub", "b", "t", "--lines", "--ndjson"], ["pub", "b", "t", "1", "--lines"],
            ["sub"], ["sub", "b", "--count=0"], ["sub", "b", "--count=x"], ["sub", "b", "--after=-1"], ["sub", "b", "--timeout=-1"],
            ["sub", "b", "--epoch=x"], ["sub", "b", "--via=pigeon"], ["buses", "x"], ["create"], ["create", "a", "b"],
            ["create", "a", "--ring-size=4294967296"], ["info"], ["close"], ["backup"], ["token", "x"], ["access", "everyone", "publish"], ["access", "a", "b", "c", "d", "e"], ["metrics", "x"], ["top", "x"], ["--http=unix:/x", "--ca-file=f", "buses"], ["--session", "--system", "buses"],
            ["--http=unix:/x", "--session", "buses"], ["buses", "--http=ftp://x"],
            ["--http=unix:/x", "sub", "b", "--via=receive"], ["--http=unix:/x", "sub", "b", "--budget=1"],
        ):
            with self.subTest(arguments):
                self.check(2, *arguments)

    def test_ways(self):
        self.check(2, "sub", "b", "--via=pigeon", says="--via=pigeon: expected stream, signals or receive")
        for way in ("stream", "signals", "receive"):
            self.check(1, "sub", "b", f"--via={way}", says="message bus")

    def test_positions(self):
        for after in ("x", "", "-1", "1@", "1@zzz", "1@a b", "9007199254740992"):
            self.check(2, "sub", "b", f"--after={after}", says=f"--after={after}: expected a position")
        for after in ("0", "9007199254740991", "17@1a2b3c4d"):
            self.check(1, "sub", "b", f"--after={after}", says="message bus")

    def test_fair(self):
        for option in ("--eviction=oldest", "--mode=stream"):
            self.check(2, "sub", "b", "--fair", option, says="--fair implies --mode=routed --eviction=fair")
        self.check(1, "sub", "b", "--fair", "--mode=routed", "--eviction=fair", says="message bus")

    def test_retry(self):
        self.check(2, "pub", "b", "t", "1", "--retry=1", says="--retry requires --lines")
        for seconds in ("-1", "86401", "x", ""):
            self.check(2, "pub", "b", "t", "--lines", f"--retry={seconds}", says="from 0 to 1d")
        for seconds in ("0", "86400"):
            self.check(1, "pub", "b", "t", "--lines", f"--retry={seconds}", says="message bus")

    def test_data_must_be_json(self):
        self.check(2, "pub", "b", "t", "hello world", says="--string")
        self.check(2, "pub", "b", "t", "hello world", says="expected a value at line 1, column 1")
        self.check(2, "pub", "b", "t", '1,"topic":"x"', says="column 2")
        self.check(2, "pub", "b", "t", stdin=b"", says='"t" is the topic, and DATA is missing')
        self.check(2, "pub", "b", "t", stdin=b"\"a\xff\"", says="valid UTF-8 at line 1, column 3")

    def test_the_help_begins_with_events_and_names_the_manual(self):
        text = self.check(0, "--help").stdout.decode()
        self.assertRegex(text, "(?s)for events:.*for jobs:.*man headway.*/doc/headway/README.md")

    def test_a_wrong_number_of_arguments_is_explained(self):
        patterns = [f"t{number}" for number in range(65)]
        for words in "sub b", "log b", "get b", "handle b", "work b g":
            self.check(2, *words.split(), *patterns, says="65 patterns were given; the limit is 64")
        self.check(2, "work", "b", "--", "true", says="GROUP is missing; usage: headway work")
        self.check(2, "pub", "b", "t", "hello", "world", says='unexpected argument "world"; usage')

    def test_options_of_one_kind_of_input(self):
        self.check(2, "pub", "b", "t", "--split-cr", "--null", says="requires --lines")
        self.check(2, "pub", "b", "t", "--skip-invalid", "--string", says="requires --lines")

    def test_no_message_bus(self):
        for arguments in (["buses"], ["info", "b"], ["sub", "b"], ["pub", "b", "t", "1"], ["metrics"], ["top"], ["top", "--once"], ["token"]):
            self.check(1, *arguments, says="message bus")
        self.check(1, "--bus-address=unix:path=/nonexistent", "buses", says="message bus")

    def test_no_http(self):
        for arguments in (["buses"], ["info", "b"], ["sub", "b"], ["pub", "b", "t", "1"], ["create", "b"], ["close", "b"], ["metrics"]):
            self.check(1, "--http=unix:/nonexistent.sock", *arguments, says="the HTTP request failed")

    def test_missing_token_file(self):
        self.check(1, "--http=unix:/nonexistent.sock", "--token-file=/nonexistent", "buses", says="cannot read the token")
        with tempfile.NamedTemporaryFile() as file:
            file.write(b"a\nb\n")
            file.flush()
            self.check(1, "--http=unix:/nonexistent.sock", f"--token-file={file.name}", "buses", says="expected a single line")

    def test_messages_cannot_control_the_terminal(self):
        done = self.check(2, "\033]0;x\007")
        self.assertNotIn(b"\033", done.stderr)

    def test_words_must_be_utf8(self):
        self.check(2, "sub", b"\xff", says="UTF-8")


if __name__ == "__main__":
    main()
