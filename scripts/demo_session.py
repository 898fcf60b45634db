# SPDX-License-Identifier: LGPL-2.1-or-later
"""The shell session of the demo: it prints commands, runs them, and explains their failures."""
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import textwrap
import time
from collections.abc import Callable

TOOLS = ("dbus-daemon", "gdbus", "curl")
# Only a program that hangs reaches this limit. One that exits is reported at once.
PATIENCE_SECONDS = 90


class Failure(Exception):
    """The reason why the demo cannot go on."""


def say(text: str, indent: int = 0) -> None:
    print(textwrap.indent(text, " " * indent), flush=True)


class Command:
    """A running line of shell. It writes to files, so that it never waits for the demo."""

    def __init__(self, line: str, folder: pathlib.Path, environment: dict[str, str]) -> None:
        self.line = line
        self.logs = pathlib.Path(tempfile.mkdtemp(dir=folder))
        with open(self.logs / "out", "wb") as out, open(self.logs / "err", "wb") as err:
            self.process = subprocess.Popen(
                line,
                shell=True,
                cwd=folder,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=out,
                stderr=err,
                start_new_session=True,
            )

    def lines(self) -> list[str]:
        """The complete lines of its output so far."""
        return (self.logs / "out").read_text("utf-8", "replace").split("\n")[:-1]

    def errors(self) -> str:
        return (self.logs / "err").read_text("utf-8", "replace").strip()

    def has_ended(self) -> bool:
        return self.process.poll() is not None

    def failure(self) -> Failure:
        status = self.process.returncode
        end = f"was killed by signal {-status}" if status < 0 else f"exited with status {status}"
        return Failure(f'`{self.line.removeprefix("exec ")}` {end}\n{self.errors()}'.strip())

    def kill(self) -> None:
        if not self.has_ended():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()


class Session:
    """Runs commands in @folder, where they reach neither the user's headwayd nor its settings."""

    def __init__(self, build: pathlib.Path, folder: pathlib.Path) -> None:
        self.folder = folder
        self.commands: list[Command] = []
        # The commands in the background whose end would be a failure.
        self.watched: list[Command] = []
        inherited = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith("HEADWAY_") and not name.lower().endswith("_proxy")
        }
        homes = ("HOME", "CURL_HOME", "XDG_RUNTIME_DIR", "XDG_STATE_HOME", "XDG_CONFIG_HOME")
        self.environment = {
            **inherited,
            **dict.fromkeys(homes, str(folder)),
            "PATH": os.pathsep.join(
                [f"{build}/src/daemon", f"{build}/src/cli", *os.get_exec_path()]
            ),
            "GSETTINGS_SCHEMA_DIR": f"{build}/data",
            "GSETTINGS_BACKEND": "memory",
            "LANGUAGE": "C",
        }
        # With their paths, so that an installed Headway does not stand in for the build.
        needed = [f"{build}/src/daemon/headwayd", f"{build}/src/cli/headway", *TOOLS]
        if missing := [name for name in needed if shutil.which(name) is None]:
            raise Failure(f'these programs are missing: {", ".join(missing)}')

    def spawn(self, line: str) -> Command:
        command = Command(line, self.folder, self.environment)
        self.commands.append(command)
        return command

    def export(self, name: str, word: str) -> None:
        """Sets a variable to the expansion of the shell word @word."""
        say(f"$ export {name}={word}", 2)
        self.environment[name] = self.ask(f'printf "%s\\n" "{word}"')

    def ask(self, line: str) -> str:
        """Returns the output of a command that the user is not shown."""
        return "\n".join(self.finish(self.spawn(line)).lines())

    def run(self, line: str, status: int = 0) -> Command:
        say(f"$ {line}", 2)
        return self.finish(self.spawn(line), status)

    def show(self, line: str, status: int = 0) -> Command:
        """Runs a command, and prints its output too."""
        command = self.run(line, status)
        for text in filter(None, [command.errors(), *command.lines()]):
            say(text, 2)
        return command

    def start(self, line: str) -> Command:
        """Starts a simple command, which must keep running until crash() or finish()."""
        say(f"$ {line} &", 2)
        command = self.spawn(f"exec {line}")
        self.watched.append(command)
        return command

    def send(self, command: Command, number: signal.Signals, comment: str) -> None:
        say(f'$ kill -{number.name.removeprefix("SIG")} {command.process.pid}    # {comment}', 2)
        command.process.send_signal(number)

    def crash(self, command: Command, comment: str) -> None:
        self.send(command, signal.SIGKILL, comment)
        self.finish(command, -signal.SIGKILL)

    def finish(self, command: Command, status: int = 0) -> Command:
        """Waits until @command exits, which it must do with @status."""
        if command in self.watched:
            self.watched.remove(command)
        self.wait_for(command.has_ended, f"the end of `{command.line}`")
        if command.process.returncode != status:
            raise command.failure()
        return command

    def wait_for(self, condition: Callable[[], object], what: str) -> None:
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            is_met = condition()
            # The daemons come first in the list, and their end explains that of any client.
            for command in self.watched:
                if command.has_ended():
                    raise command.failure()
            if is_met:
                return
            if time.monotonic() > deadline:
                running = [command for command in self.commands if not command.has_ended()]
                messages = filter(None, [command.errors() for command in running])
                raise Failure("\n".join([f"waited {PATIENCE_SECONDS} s for {what}", *messages]))
            time.sleep(0.02)

    def close(self) -> None:
        for command in reversed(self.commands):
            command.kill()
