#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway pub` of many lines, against a real headwayd."""

import json
import re
import signal
import subprocess
import sys
import threading
import time

sys.dont_write_bytecode = True
from cli_case import PATIENCE, Case, main, numbers  # noqa: E402

ADVICE = (
    "headway: use --skip-invalid to skip lines that are too large; "
    "the setting event-max-bytes of headwayd limits the size of an event\n"
)


class Lines:
    """What holds over D-Bus and over HTTP."""

    def test_lines(self):
        out, err = self.run_headway("pub", "demo", "log", "--lines", stdin=b'one\n\n"\\\r\nbad \xff\nlast', status=1)
        self.assertEqual(out, "1-5 5\n")
        self.assertIn("1 byte was not valid UTF-8", err)
        events = self.data("demo", 5)
        self.assertEqual(events, ["one", "", '"\\', "bad \ufffd", "last"])
        self.assertEqual(self.run_headway("pub", "demo", "log", "--lines", stdin="")[0], "0-0 0\n")

    def feed(self, program, piece):
        program.process.stdin.buffer.write(piece)
        program.process.stdin.flush()

    def test_warnings_come_once_and_before_the_end_of_the_input(self):
        program = self.start("pub", "demo", "t", "--lines")
        self.feed(program, b"a\r\n\xff\n\xff\n1%\r")
        program.wait_error("line 2 is not valid UTF-8")
        self.feed(program, b"2%")
        program.wait_error("--split-cr")
        self.feed(program, b"\r3%\n")
        program.process.stdin.close()
        self.assertEqual((program.wait_exit(), len(program.err)), (1, 3))
        self.assertEqual(self.data("demo", 4)[3], "1%\r2%\r3%")
        self.assertEqual(self.run_headway("pub", "demo", "t", "--lines", stdin="a\r\n")[1], "")
        self.assertIn("--split-cr", self.run_headway("pub", "demo", "t", "--lines", stdin="a\rb")[1])

    def test_split_cr_publishes_each_report_at_once(self):
        self.run_headway("create", "demo")
        program = self.start("pub", "demo", "t", "--lines", "--split-cr")
        self.feed(program, b"\r1%\r\r2%\r")
        self.assertEqual(self.data("demo", 2), ["1%", "2%"])
        self.feed(program, b"\n\r\na\n\nb")
        program.process.stdin.close()
        self.assertEqual((program.wait_exit(), program.out, program.err), (0, ["1-6 6"], []))
        self.assertEqual(self.data("demo", 6)[2:], ["", "a", "", "b"])

    def test_skip_invalid_goes_on_after_each_kind_of_bad_line(self):
        command = "pub", "demo", "t", "--json-lines", "--skip-invalid"
        bad = [b'{"a":', b"text", b'"\xff"', b"1\0", *(b'"%s"' % (b"x" * (n << 20)) for n in (2, 17))]
        text = b"".join(b"%s\n%d\n" % (line, number) for number, line in enumerate(bad))
        out, err = self.run_headway(*command, stdin=text + b"\n[", status=1)
        skipped = sorted(map(int, re.findall(r"line (\d+) was skipped", err)))
        self.assertEqual((out, skipped, err.count("\n")), ("1-6 6\n", [1, 3, 5, 7, 9, 11, 14], 7), err)
        self.assertEqual(self.data("demo", 6), list(range(6)))
        self.assertEqual(self.run_headway(*command, stdin="1\n"), ("7-7 1\n", ""))

    def test_skip_invalid_refuses_another_encoding(self) -> None:
        text = "我上午在上海上班\r\n".encode("utf-16")
        out, err = self.run_headway("pub", "demo", "t", "--lines", "--skip-invalid", stdin=text, status=2)
        self.assertEqual((out, "byte order mark" in err), ("0-0 0\n", True), err)

    def test_a_late_nul_is_text_whatever_its_line_starts_with(self) -> None:
        text = ("x" * 2000 + "\nＡ\0z\n").encode()
        self.run_headway("pub", "demo", "t", "--lines", stdin=text)
        self.assertEqual(self.data("demo", 2)[1], "Ａ\0z")

    def test_skip_invalid_with_text(self) -> None:
        text = b"a\nb\0c\n%s\nd\ne\0\nf\n" % (b"x" * (2 << 20))
        out, err = self.run_headway("pub", "demo", "t", "--lines", "--skip-invalid", stdin=text, status=1)
        skipped = sorted(map(int, re.findall(r"line (\d+) was skipped", err)))
        self.assertEqual((out, skipped, err.count("\n")), ("1-3 3\n", [2, 3, 5], 3), err)
        self.assertEqual(self.data("demo", 3), ["a", "d", "f"])

    def test_a_list_with_nul_bytes_is_refused_before_its_end(self) -> None:
        program = self.start("pub", "demo", "t", "--lines")
        self.feed(program, b"first.txt\0second.txt\0")
        self.assertEqual((program.wait_exit(), program.out), (2, ["0-0 0"]))
        self.assertIn("--null", program.err[0])

    def test_a_nul_after_the_first_kib_stays_in_its_line(self) -> None:
        self.run_headway("pub", "demo", "t", "--lines", stdin="x" * 1023 + "\n\0a\n")
        self.assertEqual(self.data("demo", 2)[1], "\0a")

    def test_skip_invalid_stops_at_other_errors(self):
        program = self.start("pub", "demo", "a..b", "--json-lines", "--skip-invalid")
        self.feed(program, b"1\n")
        self.assertEqual(program.wait_exit(), 1)
        self.assertNotIn("skipped", "".join(program.err))

    def test_skip_invalid_with_whole_events(self):
        bad = ['{"topic":"a..b","data":1}', '{"type":"gap","data":1}', "text", "[]", '{"data":1,"ttlMs":0}']
        bad += [f'{{"data":1,{member}}}' for member in ('"_meta":5', '"principal":"a b"', '"key":""', '"ttlMs":5')]
        text = "".join(f'{line}\n{{"data":{number}}}\n' for number, line in enumerate(bad))
        out, err = self.run_headway("pub", "demo", "t", "--ndjson", "--skip-invalid", stdin=text, status=1)
        skipped = sorted(map(int, re.findall(r"line (\d+) was skipped", err)))
        self.assertEqual((out, skipped), ("1-9 9\n", list(range(1, 18, 2))), err)
        self.assertIn("skipped 9 invalid lines", err)
        self.assertEqual(self.data("demo", 9), list(range(9)))
        for arguments in ["a..b"], ["t", "--type=gap"], ["t", "--principal=a b"], ["t", "--ttl=1m"]:
            program = self.start("pub", "demo", *arguments, "--ndjson", "--skip-invalid")
            self.feed(program, b'{"data":1}\n')
            self.assertEqual(program.wait_exit(), 1)
            self.assertNotIn("skipped", "".join(program.err))

    def test_a_copied_value_keeps_its_time_to_live(self):
        def copy(lines, *options):
            out, err = self.run_headway("pub", "copy", "--ndjson", *options, stdin=lines)
            values = map(json.loads, self.run_headway("get", "copy", "--json")[0].splitlines())
            return out + err, {value["topic"]: value["_meta"].get("ttlMs") for value in values if "id" in value}

        for topic, options in ("a", ()), ("b", ["--ttl=1h"]), ("c", ["--ttl=2h"]):
            self.run_headway("pub", "demo", topic, "1", "--retain", *options)
        lines = self.run_headway("get", "demo", "--json")[0]
        self.assertEqual(copy(lines), ("1-3 3\n", {"a": None, "b": 3_600_000, "c": 7_200_000}))
        self.assertEqual(set(copy(lines, "--ttl=1m")[1].values()), {60_000})
        line = '{"topic":"%s","data":1,"retain":true,"_meta":{%s"ttlMs":%s}}\n'
        stamp = '"serverTimestamp":1,'
        lines = line % ("a", stamp, 1) + line % ("b", "", 1) + line % ("c", stamp, '"1"') + line % ("d", stamp, 1)
        self.assertRegex(copy(lines)[0], r"^7-\d+ 4\n$")
        self.wait(lambda: set(copy("")[1]) == {"b", "c"}, "the expiry")

    def test_standard_files_that_are_closed(self):
        """They are not taken by what the program opens itself."""
        def run(closed, *arguments):
            command = ["sh", "-c", f'exec "$@" {closed}', "sh", *self.command(*arguments)]
            return subprocess.run(command, env=self.env, input=b"1\n", capture_output=True, timeout=PATIENCE, check=False)

        for kind in ("--lines", "--json-lines", "--ndjson"):
            done = run("<&-", "pub", "demo", "t", kind)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(b"cannot read standard input", done.stderr)
        self.run_headway("pub", "demo", "t", "1")
        for arguments in (["pub", "demo", "t", "--lines"], ["sub", "demo", "--after=0", "--count=1"]):
            done = run(">&-", *arguments)
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(b"cannot write to standard output: Bad file descriptor", done.stderr)
        self.assertEqual(run("2>&-", "sub", "demo", "--after=0", "--count=1").returncode, 0)

    def data(self, bus, count, *more):
        out = self.run_headway("sub", bus, "--after=0", f"--count={count}", "--json", *more)[0]
        return [event["data"] for event in map(json.loads, out.splitlines()) if "id" in event]

    def test_json_lines_stop_at_the_bad_one(self):
        lines = "".join(f"{number}\n" for number in range(700)) + "{bad}\n" + "1\n" * 2000
        out, err = self.run_headway("pub", "demo", "n", "--json-lines", stdin=lines, status=2)
        self.assertEqual(out, "1-700 700\n")
        self.assertRegex(err, r"line 701: InvalidData: (?!event)")
        self.assertIn("--lines", err)
        self.assertEqual(self.data("demo", 700), list(range(700)))

    def test_ndjson(self):
        lines = '{"data":1,"type":"own"}\n\n{"topic":"x","data":2,"principal":"agent:q","originatorClientId":"c"}\r\n{"data":3,"topic":"y"}'
        self.assertEqual(self.run_headway("pub", "demo", "--ndjson", stdin=lines)[0], "1-3 3\n")
        self.assertEqual(self.data("demo", 3), [1, 2, 3])
        copy = self.run_headway("sub", "demo", "--after=0", "--count=3", "--json")[0]
        copy = "".join(line + "\n" for line in copy.splitlines() if "id" in json.loads(line))
        self.assertEqual(self.run_headway("pub", "copy", "--ndjson", stdin=copy)[0], "1-3 3\n")
        out, err = self.run_headway("pub", "demo", "--ndjson", stdin='{"data":1,"topic":"a"}\n{"data":1}\n', status=2)
        self.assertEqual(out, "4-4 1\n")
        self.assertIn("line 2: InvalidData: an event needs a topic or a type", err)

    def test_nothing_behind_a_reused_key_is_published(self):
        for storage, first in ("durable", 5), ("durable", 99), ("memory", 5):
            bus = f"{storage}{first}"
            self.run_headway("create", bus, f"--storage={storage}")
            lines = "".join(f'{{"key":"k{first if n == 100 else n}","data":{n}}}\n' for n in range(1, 501))
            out, err = self.run_headway("pub", bus, "t", "--ndjson", stdin=lines, status=1)
            self.assertIn("line 100: KeyReused", err)
            self.assertEqual((out, self.run_headway("log", bus, "-n1", "--data")[0]), ("1-99 99\n", "99\n"), bus)

    def test_line_that_is_not_even_read(self):
        lines = b"a\n" + b"q" * (16 * 1024 * 1024 + 1) + b"\nb\n"
        out, err = self.run_headway("pub", "demo", "t", "--lines", stdin=lines, status=1)
        self.assertEqual(out, "1-1 1\n")
        self.assertEqual(err, "headway: line 2: TooLarge: the line is longer than 16777216 bytes\n" + ADVICE)

    def test_many_lines_in_order(self):
        lines = "".join(f"{number}\n" for number in range(7000))
        self.assertEqual(self.run_headway("pub", "demo", "n", "--json-lines", stdin=lines)[0], "1-7000 7000\n")
        self.assertEqual(self.data("demo", 7000), list(range(7000)))

    def test_lines_are_published_as_they_come(self):
        self.run_headway("create", "demo")
        reader = self.subscribe("demo", "--json")
        writer = self.start("pub", "demo", "log", "--lines")
        for number in range(3):
            writer.process.stdin.write(f"line {number}\n")
            writer.process.stdin.flush()
            self.assertEqual(json.loads(reader.wait_lines(number + 1)[number])["data"], f"line {number}")
        # A launcher may repeat the signal.
        for number in signal.SIGSTOP, signal.SIGINT, signal.SIGTERM, signal.SIGCONT:
            writer.process.send_signal(number)
        self.assertIn(-writer.wait_exit(), (signal.SIGINT, signal.SIGTERM))
        self.assertEqual(writer.wait_lines(1), ["1-3 3"])

    def test_half_a_line_is_not_published(self):
        """Whatever ends first, the input or `headway`: Ctrl-C ends the program that writes as well."""
        self.run_headway("create", "demo")
        for number in signal.SIGINT, signal.SIGTERM:
            for is_writer_gone in False, True:
                reader = self.subscribe("demo", "--count=1")
                writer = self.start("pub", "demo", "log", "--lines")
                writer.process.stdin.write("whole\nhal")
                writer.process.stdin.flush()
                self.assertEqual(reader.wait_exit(), 0)
                if is_writer_gone:
                    writer.process.stdin.close()
                writer.process.send_signal(number)
                self.assertEqual(writer.wait_exit(), -number)
                self.assertRegex(writer.wait_lines(1)[0], r"\A(\d+)-\1 1\Z")
                writer.wait_error("line 2 and the rest of the input were not published")


class DbusLines(Lines, Case):
    """The socket of OpenPublisher, and what happens when the daemon goes."""

    def judge_long_line(self, size, *options, around='"'):
        """The daemon answers while the line is still being written."""
        topic = ("t",) if "--ndjson" not in options else ()
        short, end = ('{"topic":"t","data":"', '"}\n') if "--ndjson" in options else (around, f"{around}\n")
        lines = f"{short}a{end}{short}{'q' * size}{end}{short}b{end}"
        out, err = self.run_headway("pub", "demo", *topic, *options, stdin=lines, status=1)
        cause = "the line is longer than 1114112 bytes; see the setting event-max-bytes"
        self.assertEqual(err, f"headway: line 2: TooLarge: {cause}\n{ADVICE}")
        self.assertRegex(out, r"\A(\d+)-\1 1\n\Z")

    def test_line_is_refused_before_its_end(self):
        for size in 2000000, 5000000:
            self.judge_long_line(size, "--lines", around="")
            self.judge_long_line(size, "--json-lines")
            self.judge_long_line(size, "--ndjson")
        self.assertEqual(self.data("demo", 6), ["a"] * 6)
        self.assertEqual(self.last_id(), 6)

    def write_slowly(self, writer, numbers):
        """Fills the input of @writer from a thread of its own, until it is closed."""
        def run():
            try:
                for number in numbers:
                    writer.process.stdin.write(f"{number}\n")
                writer.process.stdin.close()
            except (OSError, ValueError):
                pass
        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread

    def wait_last_id(self, least):
        deadline = time.monotonic() + PATIENCE
        while self.last_id() < least:
            self.assertLess(time.monotonic(), deadline)

    def last_id(self):
        return json.loads(self.run_headway("info", "demo", "--json")[0])["lastEventId"]

    def restart_in_the_middle(self, number):
        """Publishes numbers without end until the daemon goes, and 5000 more.

        Returns the line that the new daemon went on with, how many were in doubt, and the last line.
        """
        self.run_headway("create", "demo", "--ring-size=100000")  # a slow machine publishes more than 60 000
        writer = self.start("pub", "demo", "n", "--json-lines")
        is_away = threading.Event()

        def lines():
            line = 0
            while not is_away.is_set():
                yield (line := line + 1)
            yield from range(line + 1, line + 5001)

        self.write_slowly(writer, lines())
        self.wait_last_id(21000)  # the rate lets the rest come slowly
        self.stop_daemon(number)
        is_away.set()
        self.start_daemon()
        self.assertEqual(writer.wait_exit(), 0, writer.err)
        first, last, count = map(int, re.fullmatch(r"(\d+)-(\d+) (\d+)", writer.wait_lines(1)[0]).groups())
        self.assertEqual(first, 1)
        self.assertGreater(count, 26000)
        writer.wait_error("waiting to resume at line")
        writer.wait_error("resuming at line")
        self.assertEqual(self.last_id(), last)
        told = re.search(r"resuming at line (\d+)(?:; (?:up to )?(\d+) line)?", " ".join(writer.err))
        line = int(told.group(1))
        return line, int(told.group(2) or 0), count

    def test_restart(self):
        _, _, last = self.restart_in_the_middle(signal.SIGTERM)
        self.assertEqual(self.data("demo", last), list(range(1, last + 1)))

    def test_restart_of_a_durable_bus_leaves_no_doubt(self):
        self.run_headway("create", "demo", "--storage=durable")
        writer = self.start("pub", "demo", "n", "--json-lines")

        def feed():
            while not is_back.wait(0.001):
                print(1, file=writer.process.stdin, flush=True)
            print(1, file=writer.process.stdin)
            writer.process.stdin.close()

        is_back = threading.Event()
        threading.Thread(target=feed, daemon=True).start()
        self.wait_last_id(100)
        self.restart_daemon()
        is_back.set()
        self.assertEqual(writer.wait_exit(), 0, writer.err)
        writer.wait_error(r"resuming at line \d+$")

    def test_crash(self):
        line, in_doubt, last = self.restart_in_the_middle(signal.SIGKILL)
        self.assertEqual(self.data("demo", last + 1 - line), list(range(line, last + 1)))
        self.assertGreater(in_doubt, 0)

    def test_daemon_does_not_come_back(self):
        self.run_headway("create", "demo")
        writer = self.start("pub", "demo", "n", "--json-lines", "--retry=1")
        writer.process.stdin.write("1\n2\n")
        writer.process.stdin.flush()
        self.wait_last_id(2)
        self.stop_daemon(signal.SIGKILL)
        writer.process.stdin.write("3\n")
        writer.process.stdin.flush()
        self.assertEqual(writer.wait_exit(), 1)
        writer.wait_error(r"waiting to resume at line 3")
        writer.wait_error(r"gave up after 1 s: line 3 and later lines may be missing")
        self.assertEqual(writer.wait_lines(1), ["1-2 2"])

    def test_the_first_copied_value_is_named_when_the_daemon_does_not_come_back(self):
        self.run_headway("create", "demo")
        program = self.start("pub", "demo", "t", "--ndjson", "--retry=1s")
        self.feed(program, b'{"data":1}\n')
        self.wait_last_id(1)
        self.stop_daemon()
        self.feed(program, b'{"data":2,"retain":true,"_meta":{"serverTimestamp":1,"ttlMs":9}}\n')
        self.assertEqual(program.wait_exit(), 1)
        program.wait_error("waiting to resume at line 2")
        program.wait_error("line 2 and later lines may be missing")

    def test_a_transient_value_that_a_copy_has_replaced_does_not_come_back(self):
        copied = b'"retain":true,"_meta":{"serverTimestamp":1,"ttlMs":3600000}'
        self.run_headway("create", "demo")
        program = self.start("pub", "demo", "--ndjson")
        self.feed(program, b'{"topic":"a","data":1,"retain":true,"transient":true}\n')
        self.feed(program, b'{"topic":"a","data":2,%s}\n' % copied)
        self.feed(program, b'{"topic":"b","data":3,"retain":true,"transient":true}\n')
        self.wait_last_id(3)
        self.restart_daemon(signal.SIGKILL)
        self.feed(program, b'{"topic":"c","data":4,"retain":true}\n')

        def read_topics():
            done = subprocess.run(self.command("get", "demo", "--json"), env=self.env, capture_output=True, check=False)
            return {json.loads(line).get("topic") for line in done.stdout.splitlines()}

        self.wait(lambda: {"b", "c"} <= read_topics())
        self.assertNotIn("a", read_topics())

    def test_no_retry(self):
        writer = self.start("pub", "demo", "n", "--json-lines", "--retry=0")
        writer.process.stdin.write("1\n")
        writer.process.stdin.flush()
        self.wait_last_id_of_new_bus()
        self.stop_daemon()
        writer.process.stdin.write("2\n")
        writer.process.stdin.flush()
        self.assertEqual(writer.wait_exit(), 1)
        self.assertEqual(writer.wait_lines(1), ["1-1 1"])
        writer.wait_error("gave up")

    def wait_last_id_of_new_bus(self):
        deadline = time.monotonic() + PATIENCE
        while '"lastEventId":1' not in self.run_headway("info", "demo", "--json", status=None)[0]:
            self.assertLess(time.monotonic(), deadline)

    def test_idle_input_outlives_the_daemon(self):
        """Nothing is asked of a daemon that is away while there is nothing to publish."""
        self.run_headway("create", "demo")
        writer = self.start("pub", "demo", "n", "--json-lines", "--retry=20")
        writer.process.stdin.write("1\n")
        writer.process.stdin.flush()
        self.wait_last_id(1)
        self.restart_daemon()
        writer.process.stdin.write("2\n")
        writer.process.stdin.close()
        self.assertEqual(writer.wait_exit(), 0)
        writer.wait_error("resuming at line 2$")
        self.assertEqual(writer.wait_lines(1)[0].split()[1], "2")

    def test_nothing_behind_a_refused_line_is_published(self):
        lines = ['{"data":1,"topic":"a"}', '{"data":2,"topic":"a..b"}', '{"data":3,"topic":"a"}', '{"data":4,"type":"client_evicted"}'] * 1000
        out, err = self.run_headway("pub", "demo", "--ndjson", stdin="\n".join(lines), status=1)
        self.assertEqual(out, "1-1 1\n")
        self.assertRegex(err, r"\Aheadway: line 2: InvalidTopic: .*\n\Z")
        self.assertEqual(self.last_id(), 1)

    def test_nothing_is_sent_behind_a_refusal(self):
        self.run_headway("create", "demo")
        writer = self.start("pub", "demo", "--ndjson")
        for line in ('{"data":1,"topic":"a"}', '{"data":2,"topic":"a..b"}'):
            writer.process.stdin.write(line + "\n")
            writer.process.stdin.flush()
        self.assertEqual(writer.wait_exit(), 1)
        self.assertEqual(writer.wait_lines(1), ["1-1 1"])

    def test_position_is_that_of_the_line(self):
        err = self.run_headway("pub", "demo", "n", "--json-lines", stdin="[1,01]\n", status=2)[1]
        self.assertIn("line 1: InvalidData: expected ',' or ']' at line 1, column 5", err)

    def test_bus_is_closed(self):
        self.run_headway("create", "demo")
        writer = self.start("pub", "demo", "n", "--json-lines")
        writer.process.stdin.write("1\n")
        writer.process.stdin.flush()
        self.wait_last_id(1)
        self.run_headway("close", "demo")
        writer.process.stdin.write("2\n")
        writer.process.stdin.flush()
        self.assertEqual(writer.wait_exit(), 1)
        writer.wait_error("NoSuchBus")
        self.assertEqual(writer.wait_lines(1), ["1-1 1"])

    def test_large_lines(self):
        text = "x" * 1000000
        self.assertEqual(self.run_headway("pub", "demo", "t", "--lines", stdin=f"{text}\n" * 20)[0], "1-20 20\n")
        self.assertEqual(self.data("demo", 20), [text] * 20)
        err = self.run_headway("pub", "demo", "t", "--lines", stdin="y" * 1100000 + "\nshort\n", status=1)[1]
        self.assertIn("line 1: TooLarge", err)


class HttpLines(Lines, Case):
    http = True

    def interrupt_pipe(self, *options, number=signal.SIGTERM):
        """Returns a writer that gets its second line while headwayd is away."""
        self.run_headway("create", "demo", "--storage=durable")
        writer = self.start("pub", "demo", "n", "--json-lines", *options)
        self.feed(writer, b"1\n")
        self.wait(lambda: self.run_headway("log", "demo")[0])
        self.stop_daemon(number)
        self.feed(writer, b"2\n")
        return writer

    def check_resumes(self, writer):
        writer.wait_error("waiting to resume at line [12]$")
        self.feed(writer, b"3\n")
        writer.process.stdin.close()
        self.start_daemon()
        self.assertEqual(writer.wait_exit(), 0, writer.err)
        writer.wait_error("resuming at line [12]")
        self.assertEqual(self.run_headway("log", "demo", "--data")[0], "1\n2\n3\n")

    def test_retry_outlasts_a_restart(self):
        self.check_resumes(self.interrupt_pipe("--retry=5m"))

    def test_retry_outlasts_a_crash(self):
        self.check_resumes(self.interrupt_pipe("--retry=5m", number=signal.SIGKILL))

    def test_retry_waits_for_the_first_line_too(self):
        self.stop_daemon()
        writer = self.start("pub", "demo", "n", "--json-lines", "--retry=5m")
        self.feed(writer, b"1\n2\n")
        self.check_resumes(writer)

    def test_retry_runs_out(self):
        writer = self.interrupt_pipe("--retry=1")
        self.assertEqual(writer.wait_exit(), 1)
        writer.wait_error("gave up after 1 s: line [12] and later lines may be missing$")

    def test_the_error_without_retry_names_it(self):
        writer = self.interrupt_pipe()
        self.assertEqual(writer.wait_exit(), 1)
        writer.wait_error("line [12] and later lines may be missing; .*--retry=")


if __name__ == "__main__":
    main()
