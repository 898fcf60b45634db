# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the tests of `headway run` share.

Their runtime directory has no service manager, so each worker is a detached process.
"""

import contextlib
import fcntl
import json
import os
import pathlib
import pty
import select
import signal
import stat
import subprocess
import termios
import time
import urllib.request

from cli_case import HEADWAY, PATIENCE, Case

# Records its argument, and runs until the file `go` exists.
HOLD = "sh", "-c", 'echo "$1" >> starts; while [ ! -e go ]; do sleep 0.02; done', "sh"
RECORD = "sh", "-c", 'echo "$1" >> starts', "sh"
PF_FORKNOEXEC = 0x40


class Terminal:
    """A command whose controlling terminal is a pseudoterminal."""

    def __init__(self, command, env, cwd):
        self.fd, theirs = pty.openpty()
        self.screen = b""
        # The tests may run under nohup, or in the background of a shell.
        command = ["env", "--default-signal=HUP,INT", *command]
        self.process = subprocess.Popen(
            command,
            env={**env, "TERM": "xterm"},
            cwd=cwd,
            stdin=theirs,
            stdout=theirs,
            stderr=theirs,
            start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0),
        )
        os.close(theirs)

    def read_until(self, text):
        deadline = time.monotonic() + PATIENCE
        while text.encode() not in self.screen:
            assert (
                time.monotonic() < deadline and select.select([self.fd], [], [], PATIENCE)[0]
            ), self.screen
            try:
                self.screen += os.read(self.fd, 4096)
            except OSError:
                raise AssertionError(self.screen) from None

    def press_ctrl_c(self):
        os.write(self.fd, b"\3")

    def close(self):
        if self.fd is not None:
            os.close(self.fd)
        self.fd = None

    def stop(self):
        self.close()
        self.process.kill()
        self.process.wait()


class RunCase(Case):
    def setUp(self):
        super().setUp()
        self.home = pathlib.Path(self.folder, "home")
        self.home.mkdir()
        self.enterContext(contextlib.chdir(self.home))
        self.env["PATH"] = os.path.dirname(HEADWAY) + os.pathsep + self.env["PATH"]
        self.addCleanup(self.kill_workers)

    def headway(self, *arguments, status=0, stdin=b"", **options):
        # Each line can be a job, whose forks are slow under the sanitizers on a busy machine.
        timeout = 3 * PATIENCE + 0.3 * len(stdin.splitlines())
        done = subprocess.run(
            self.command(*arguments),
            **{"env": self.env, **options},
            input=stdin,
            capture_output=True,
            timeout=timeout,
            check=False,
        )
        self.assertEqual(done.returncode, status, done)
        self.errors = done.stderr.decode(errors="replace")
        return done.stdout

    def queue(self, *arguments, **options):
        """Returns the id as text."""
        return str(int(self.headway("run", *arguments, **options)))

    def call(self, method, path, body=None):
        """A request of a program other than `headway`, such as the live page."""
        token = pathlib.Path(self.ready["tokenFile"]).read_text().strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        request = urllib.request.Request(self.tcp_url + path, body, headers, method=method)
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()

    def terminal(self, script):
        terminal = Terminal(["bash", "-c", script], self.env, self.home)
        self.addCleanup(terminal.stop)
        return terminal

    def jobs(self, *arguments):
        return [
            json.loads(line) for line in self.headway("jobs", "--json", *arguments).splitlines()
        ]

    def job(self, number, bus="run"):
        return self.jobs(bus, number)[0]

    def starts(self):
        return (self.home / "starts").read_text().split() if (self.home / "starts").exists() else []

    def await_starts(self, count):
        self.wait(lambda: len(self.starts()) >= count)
        return self.starts()

    def let_go(self):
        (self.home / "go").touch()

    def files(self, pattern="*"):
        return list(pathlib.Path(self.folder, "headway/run").rglob(pattern))

    def workers(self, words=b"\0run\0--worker\0"):
        found = []
        for entry in pathlib.Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (
                    words in (entry / "cmdline").read_bytes()
                    and f"XDG_STATE_HOME={self.folder}".encode() in (entry / "environ").read_bytes()
                ):
                    found.append(int(entry.name))
        return found

    def true_workers(self):
        """Returns the option --queue of each worker, by pid.

        Until its exec, a child of a worker has the same command line, so workers() lists it too.
        The flags are read first, because the exec can come between the two reads.
        """
        found = {}
        for pid in self.workers():
            with contextlib.suppress(OSError):
                status = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
                words = pathlib.Path(f"/proc/{pid}/cmdline").read_text().split("\0")
                if not int(status[6]) & PF_FORKNOEXEC and words[1:3] == ["run", "--worker"]:
                    found[pid] = words[3]
        return found

    def signal_workers(self, number):
        for pid in self.workers():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def kill_workers(self):
        """As a power cut does: no watchdog starts a successor."""

        def kill():
            for pid in self.workers(b"\0run\0--resume\0"):
                with contextlib.suppress(OSError):
                    if stat.S_ISFIFO(os.stat(f"/proc/{pid}/fd/0").st_mode) and self.workers():
                        pathlib.Path(f"/proc/{pid}/fd/0").write_text(".\n")
                    else:
                        os.kill(pid, signal.SIGKILL)
            self.signal_workers(signal.SIGKILL)
            return not self.workers() and not self.workers(b"\0run\0--resume\0")

        self.wait(kill)
