# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs the scenarios of one setup on one side, in the current folder, and prints a line of JSON
with the outcome of each.

    stage.py headway|redis SETUP [SCENARIO...]
"""
import json
import logging
import os
import pathlib
import signal
import socket
import subprocess
import sys
import time
import traceback

PATIENCE = 30


def wait_for(condition, seconds=PATIENCE):
    """Returns the last value of the condition."""
    deadline = time.monotonic() + seconds
    while not (value := condition()) and time.monotonic() < deadline:
        time.sleep(0.02)
    return value


def can_connect(path):
    with socket.socket(socket.AF_UNIX) as probe:
        return probe.connect_ex(path) == 0


class Warnings(logging.Handler):
    def __init__(self):
        super().__init__(logging.WARNING)
        self.lines = []

    def emit(self, record):
        self.lines.append(record.getMessage())


class Stage:
    """The server and the workers. Both servers have their default settings."""

    def __init__(self, side, setup):
        self.folder, self.setup, self.workers, self.n_workers = os.getcwd(), setup, [], 0
        self.socket = f"{self.folder}/http.sock"
        self.command = (
            [
                os.environ["HEADWAYD"],
                "--no-dbus",
                f"--state-dir={self.folder}/state",
                f"--runtime-dir={self.folder}",
            ]
            if side == "headway"
            else ["redis-server", "--port", "0", "--unixsocket", self.socket]
        )
        os.environ[
            "TWIN_URL"
        ] = f'{"headway+http+unix" if side == "headway" else "redis+socket"}://{self.socket}'
        if side == "headway" and setup.query:
            os.environ["CELERY_BROKER_URL"] = os.environ["TWIN_URL"] + setup.query
        self.warnings = Warnings()
        logging.getLogger("headway").addHandler(self.warnings)

    def launch(self, command, name):
        with open(f"{name}.log", "a") as log:
            return subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )

    def start_server(self):
        self.server = self.launch(self.command, "server")
        assert wait_for(lambda: can_connect(self.socket))

    def stop_server(self, number=signal.SIGTERM):
        self.server.send_signal(number)
        self.server.wait()

    def start_worker(self, *words):
        self.n_workers += 1
        name = f"w{self.n_workers}"
        self.workers.append(
            self.launch(
                [
                    sys.executable,
                    "-m",
                    "celery",
                    "-A",
                    "application",
                    "worker",
                    "-linfo",
                    f"-n{name}@twin",
                    "--without-mingle",
                    "--without-gossip",
                    *self.setup.words,
                    *words,
                ],
                name,
            )
        )
        assert wait_for(lambda: "ready." in pathlib.Path(f"{name}.log").read_text()), pathlib.Path(
            f"{name}.log"
        ).read_text()

    def is_asleep(self):
        return all(
            ") S " in pathlib.Path(f"/proc/{worker.pid}/stat").read_text()
            for worker in self.workers
        )

    def stop_workers(self, number=signal.SIGTERM):
        for worker in self.workers:
            os.killpg(worker.pid, number) if number == signal.SIGKILL else worker.send_signal(
                number
            )
        while self.workers:
            # A worker that ignores the signal stays in the list, so that it is killed at the end.
            self.workers[-1].wait(4 * PATIENCE)
            self.workers.pop()

    def play(self, scenario):
        for path in [*pathlib.Path().glob("gate-*"), *pathlib.Path().glob("runs")]:
            path.unlink()
        self.warnings.lines.clear()
        try:
            return scenario.run(self)
        except Exception as error:
            traceback.print_exc()
            return f"the scenario has raised {error!r}"


def main(side, setup_name, *names):
    from setups import SETUPS

    os.environ["TWIN_SETUP"] = setup_name
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    stage = Stage(side, SETUPS[setup_name])
    from scenarios import SCENARIOS

    try:
        stage.start_server()
        stage.start_worker()
        for scenario in SCENARIOS:
            if scenario.setup == setup_name and (scenario.name in names or not names):
                print(json.dumps([scenario.name, stage.play(scenario)], default=repr), flush=True)
    finally:
        stage.stop_workers(signal.SIGKILL)
        stage.stop_server(signal.SIGKILL)
    os._exit(0)  # the results of Redis would look for it when they are freed


if __name__ == "__main__":
    main(*sys.argv[1:])
