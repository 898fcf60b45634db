# SPDX-License-Identifier: LGPL-2.1-or-later
"""Drives `headway work` for test-scenarios.py.

With a second argument, it is the command of a job.
"""
import json
import os
import signal
import subprocess
import sys
import threading
import time
import traceback

import driving
from driving import report


def handle(command):
    """The worker passes standard output on, and sends SIGTERM when the job is cancelled."""

    def give_up(*_):
        report(command, "cancelled", id=number)
        sys.exit(1)

    number, attempt, data = (
        int(os.environ["HEADWAY_ID"]),
        int(os.environ["HEADWAY_ATTEMPT"]),
        json.load(sys.stdin),
    )
    signal.signal(signal.SIGTERM, signal.SIG_IGN if data.get("hang") else give_up)
    report(command, "started", id=number, topic=os.environ["HEADWAY_TOPIC"], attempt=attempt)
    if "progress" in data:
        os.write(3, json.dumps(data["progress"]).encode() + b"\n")
    while (data.get("hold") or data.get("hang")) and not os.path.exists(f"finish-{number}"):
        time.sleep(0.02)
    if "postponeMs" in data and not os.path.exists(f"finish-{number}"):
        print("busy", file=sys.stderr)
        sys.exit(os.EX_TEMPFAIL)
    if data.get("program"):
        driving.run_program(command)
    if data.get("raise") == "permanent":
        sys.exit(os.EX_DATAERR)
    if attempt == 1 and "raise" in data:
        sys.exit("".join(traceback.format_exception(driving.make_error(data["raise"]))))


def work(command):
    trust = [f'--ca-file={os.environ["TEST_CA_FILE"]}'] if "TEST_CA_FILE" in os.environ else []
    worker = subprocess.Popen(
        [
            os.environ["HEADWAY"],
            "work",
            command["bus"],
            command["group"],
            f'--parallel={command["concurrency"]}',
            *trust,
            *["--until-empty"] * command["untilEmpty"],
            f"--postpone-status={os.EX_TEMPFAIL}",
            "--",
            sys.executable,
            __file__,
            "0",
            json.dumps(command),
        ],
        stdin=subprocess.DEVNULL,
    )
    workers.append(worker)
    report(command, "process", pid=worker.pid)
    if worker.wait() == 0:
        report(command, "done")
    else:
        report(
            command,
            "error",
            message=f"status {worker.returncode}",
            code=None,
            status=None,
            inDoubt=False,
        )


def execute(command):
    if command["op"] == "work":
        return work(command)
    if command["op"] == "finish":
        open(f'finish-{command["id"]}', "w").close()
    else:
        workers[-1].terminate()
    report(command, "done")


workers = []
if len(sys.argv) > 2:
    handle(json.loads(sys.argv[2]))
else:
    driving.read_commands(
        lambda command: threading.Thread(target=execute, args=(command,), daemon=True).start()
    )
    threading.Event().wait()
