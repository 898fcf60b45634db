#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What keeps the command from deleting jobs, or running them again, by accident."""
import contextlib
import os
import re
import select
import shlex
import socket
import threading

from cli_case import PATIENCE, Case, Program, main
from run_case import RunCase
from support import needs

DELETIONS = "headway group delete q g", "headway close q"


class Question(RunCase):
    def fill(self):
        """Makes a new queue with two jobs."""
        self.run_headway("close", "q", status=None)
        self.headway("group", "create", "q", "g")
        self.headway("pub", "q", "t", "--lines", stdin=b"x\n" * 2)

    def answer(self, command, keys, notice="this would delete 2 unfinished jobs"):
        """Returns the exit status."""
        terminal = self.terminal(command)
        terminal.read_until(f"{notice}\r\nheadway: continue? [y/N] ")
        os.write(terminal.fd, keys)
        return terminal.process.wait(PATIENCE)

    def assert_deletes_without_asking(self, command):
        self.assertEqual(self.terminal(command).process.wait(PATIENCE), 0, command)
        self.headway("group", "failed", "q", "g", status=1)

    def test_only_yes_deletes_unfinished_jobs(self):
        for command in DELETIONS:
            self.fill()
            for keys in b"n\n", b"\n", b"what\n", b"\4":
                self.assertEqual((self.answer(command, keys), len(self.jobs("q"))), (1, 2))
            self.assertEqual(self.answer(command, b"y\n"), 0)
            self.headway("group", "failed", "q", "g", status=1)

    def test_failed_jobs_are_unfinished(self):
        self.fill()
        self.headway("work", "q", "g", "--until-empty", "--attempts=1", "--", "false", status=1)
        self.assertEqual([self.answer(command, b"n\n") for command in DELETIONS], [1, 1])

    def test_close_asks_for_the_jobs_that_wait_for_the_first_group(self):
        self.headway("create", "q", "--queue")
        self.headway("pub", "q", "t", "1")
        self.assertEqual(self.answer("headway close q", b"n\n", "no group has taken yet"), 1)
        self.assertEqual(len(self.jobs("q")), 1)

    def test_there_is_no_question_with_yes_or_without_both_terminals(self):
        for command in DELETIONS:
            for ending in "--yes", "< /dev/null", "2> errors":
                self.fill()
                self.assert_deletes_without_asking(f"{command} {ending}")

    def test_there_is_no_question_without_unfinished_jobs(self):
        self.fill()
        self.headway("group", "create", "q", "busy")
        self.headway("work", "q", "g", "--until-empty", "--", "true")
        self.assert_deletes_without_asking("headway group delete q g")
        self.headway("work", "q", "busy", "--until-empty", "--", "true")
        self.assert_deletes_without_asking("headway close q")
        self.headway("pub", "news", "t", "1")
        self.assert_deletes_without_asking("headway close news")
        self.headway("info", "news", status=1)


class QuestionOverHttp(Question):
    http = True

    def terminal(self, script):
        return super().terminal(script.replace("headway", shlex.join(self.command()), 1))


class From(Case):
    def create_groups(self, *connection):
        """Creates one group for each way to give --from. Its pattern says what has to be sent."""
        self.run_headway("create", "q", "--queue")
        for start in "oldest", "now", "absent":
            words = [f"expect.{start}", *[f"--from={start}"] * (start != "absent")]
            self.run_headway(*connection, "group", "create", "q", f"a-{start}", *words)
            self.run_headway(
                *connection, "work", "q", f"b-{start}", *words, "--until-empty", "--", "true"
            )

    def assert_sent(self, requests):
        self.assertEqual(
            [
                re.findall(r'(?s)"from".*?"(\w+)"', request)
                for request in requests
                if "expect." in request
            ],
            [["oldest"]] * 2 + [["now"]] * 2 + [[]] * 2,
        )

    @needs("dbus-monitor")
    def test_it_is_sent_over_dbus_exactly_if_it_is_given(self):
        monitor = Program(["dbus-monitor", "--session", "type=method_call"], self.env)
        self.programs.append(monitor)
        self.wait(lambda: any("NameLost" in line for line in list(monitor.out)))
        self.create_groups()
        self.run_headway("info", "the-end", status=1)
        self.wait(lambda: any(re.search("the.*end", line) for line in list(monitor.out)))
        self.assert_sent("\n".join(monitor.out).split("method call"))

    def test_it_is_sent_over_http_exactly_if_it_is_given(self):
        sent = bytearray()

        def relay(client):
            with client, socket.socket(socket.AF_UNIX) as daemon, contextlib.suppress(OSError):
                daemon.connect(self.unix_url.removeprefix("unix:"))
                while data := (source := select.select([client, daemon], [], [])[0][0]).recv(65536):
                    if source is client:
                        sent.extend(data)
                    (daemon if source is client else client).sendall(data)

        def accept():
            with contextlib.suppress(OSError):
                while True:
                    threading.Thread(target=relay, args=[server.accept()[0]], daemon=True).start()

        server = self.enterContext(
            socket.create_server(f"{self.folder}/relay", family=socket.AF_UNIX)
        )
        self.addCleanup(server.shutdown, socket.SHUT_RDWR)
        threading.Thread(target=accept, daemon=True).start()
        self.create_groups(f"--http=unix:{self.folder}/relay")
        self.assert_sent(sent.decode().split(" HTTP/1.1"))


if __name__ == "__main__":
    main()
