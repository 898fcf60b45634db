# SPDX-License-Identifier: LGPL-2.1-or-later
"""A program under test whose output is read while it runs."""

import re
import subprocess
import threading


class Program:
    """A running program; `out` and `err` have the lines that it has written so far."""

    patience = 20  # seconds until something that must happen counts as missing

    def __init__(self, command, env, **options):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
        self.process = subprocess.Popen(command, env=env, text=True, **{**pipes, **options})
        self.out = []
        self.err = []
        self.changed = threading.Condition()
        self.collectors = [threading.Thread(target=self.collect, args=pair, daemon=True)
                           for pair in ((self.process.stdout, self.take_line), (self.process.stderr, self.take_error))]
        for collector in self.collectors:
            collector.start()

    def take_line(self, line):
        self.out.append(line)

    def take_error(self, line):
        self.err.append(line)

    def collect(self, stream, take):
        for line in stream:
            with self.changed:
                take(line.removesuffix("\n"))
                self.changed.notify_all()

    def wait_until(self, condition, what):
        with self.changed:
            if not self.changed.wait_for(condition, self.patience):
                raise AssertionError(f"{what} did not come; out {shorten(self.out)}, err {shorten(self.err)}")

    def wait_lines(self, count):
        self.wait_until(lambda: len(self.out) >= count, f"line {count}")
        return self.out[:count]

    def wait_error(self, pattern, count=1):
        self.wait_until(lambda: sum(1 for line in self.err if re.search(pattern, line)) >= count, f"/{pattern}/")

    def wait_exit(self, calls=0):
        """Returns its exit status, once everything that it has written is read. The deadline grows with its number of @calls."""
        try:
            status = self.process.wait(self.patience + 0.2 * calls)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"it did not end; out {shorten(self.out)}, err {shorten(self.err)}") from None
        for collector in self.collectors:
            collector.join(self.patience)
        return status

    def kill(self):
        self.process.kill()

    def stop(self):
        if self.process.poll() is None:
            self.kill()
        self.process.wait()
        for collector in self.collectors:
            collector.join(self.patience)
        for stream in (self.process.stdin, self.process.stdout, self.process.stderr):
            try:
                if stream is not None:
                    stream.close()
            except OSError:
                pass


def shorten(lines):
    return len(lines), [str(line)[:200] for line in lines[-5:]]
