# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the drivers in Python share. test-scenarios.py describes their protocol."""
import contextlib
import contextvars
import json
import os
import subprocess
import sys
import threading

# httpx can do without its command line, whose imports take a quarter of the time of a scenario.
sys.modules["httpx._main"] = None

RETRY_MS = int(sys.argv[1])
lock = threading.RLock()
context = contextvars.ContextVar("context", default=None)


def report(command, kind, **members):
    with lock:
        os.write(1, json.dumps({"tag": command["tag"], "kind": kind, **members}).encode() + b"\n")


@contextlib.contextmanager
def reporting_errors(command):
    try:
        yield
    except Exception as error:
        report(
            command,
            "error",
            message=str(error),
            code="timeout" if isinstance(error, TimeoutError) else getattr(error, "code", None),
            status=getattr(error, "status", None),
            inDoubt=getattr(error, "in_doubt", False),
        )


def read_commands(accept):
    def read():
        for line in sys.stdin:
            accept(json.loads(line))
        os._exit(0)

    threading.Thread(target=read, daemon=True).start()


def client_options():
    return {"retry_for": RETRY_MS / 1000, "ca_file": os.environ.get("TEST_CA_FILE")}


def prepare_work(command):
    """Returns the options of work()."""
    context.set("caller")
    return {
        "concurrency": command["concurrency"],
        "lease": command["leaseMs"] / 1000,
        "until_empty": command["untilEmpty"],
    }


def run_program(command):
    with subprocess.Popen(["sleep", "100"]) as program:
        report(command, "program", pid=program.pid)
    raise subprocess.CalledProcessError(program.returncode, program.args)


def make_error(kind):
    error = RuntimeError("boom")
    if kind == "chain":
        error.__cause__ = OSError("first cause")
        error.__cause__.__cause__ = ValueError("root cause")
    return error


def begin(command, job):
    report(
        command, "started", id=job.id, topic=job.topic, attempt=job.attempt, context=context.get()
    )
    context.set("handler")
    if "progress" in job.data:
        job.progress(job.data["progress"])


def conclude(headway, command, job, is_finished):
    if "postponeMs" in job.data and not is_finished:
        raise headway.Postpone("busy", delay=job.data["postponeMs"] / 1000)
    ballast = b"x" * (job.data.get("ballastMb", 0) << 20)  # noqa: F841 (the traceback keeps it)
    if job.data.get("program"):
        run_program(command)
    if job.attempt == 1 and "raise" in job.data:
        kind = job.data["raise"]
        raise (
            headway.PermanentFailure("hopeless")
            if kind == "permanent"
            else headway.Retry(delay=job.data.get("delayMs", 0) / 1000)
            if kind == "retry"
            else make_error(kind)
        )
    result = job.data.get("result")
    return object() if result == "not JSON" else "x" * 70000 if result == "too large" else result


def fork(in_child):
    """Returns a function that waits for the child."""
    if (pid := os.fork()) == 0:
        try:
            in_child()
            os._exit(0)
        finally:
            os._exit(1)

    def join():
        if os.waitpid(pid, 0)[1] != 0:
            raise RuntimeError("the child has failed")

    return join
