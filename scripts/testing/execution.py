# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs one test program from a supervisor process of its own, and reads its result."""
import concurrent.futures
import contextlib
import ctypes
import dataclasses
import os
import pathlib
import re
import resource
import signal
import subprocess
import threading
import time
from multiprocessing.connection import Connection

from .programs import ROOT, Program

PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
STOP_SIGNALS = {signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM}
STATUS_SKIPPED = 77
SANITIZER_ENV = {
    # Unwinding whole stacks through GLib would take ten times as long.
    "ASAN_OPTIONS": "detect_stack_use_after_return=1",
    "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1",
    "LSAN_OPTIONS": f"suppressions={ROOT}/scripts/lsan.supp:print_suppressions=0",
}
# These run mostly interpreters, browsers and compilers, which lose a tenth of their speed to
# MALLOC_PERTURB_.
FOREIGN_AREAS = {"celery", "clients", "lint", "packages", "portability"}
SANITIZER_SLOWDOWN = 3
TAP_CASE = re.compile(
    r"(?m)^(not )?ok\b ?(\d*)(?: (?!#)(?:- )?(.*?))??(?: \([\d.]+ s\))?( # (?i:skip)\b.*)?$"
)
# @stretched in tests/timing.py prints this before the line of its case.
REPETITION = re.compile(r"(?m)^# again with longer times, after: (.*)")
TAP_BAIL_OUT = re.compile(r"(?m)^Bail out!")
GTEST_HEADER = re.compile(r"(?m)^# random seed: ")
TAP_PLAN = re.compile(r"(?m)^1\.\.(\d+)(.*)")


@dataclasses.dataclass
class Result:
    program: Program
    seconds: float
    processor_seconds: float
    output: str
    passed: list[str] = dataclasses.field(default_factory=list)
    failed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)
    repeated: list[str] = dataclasses.field(default_factory=list)  # each with its failure
    problem: str = ""  # what is wrong with the program as a whole, such as a crash or a leak


def set_process_option(option: int, value: int) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(option, value, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), "prctl")


def kill_descendants() -> None:
    """The children of a killed process are adopted, and so are killed in a later round."""
    while True:
        for path in pathlib.Path("/proc/self/task").glob("*/children"):
            # A thread may have ended.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                for pid in path.read_text().split():
                    os.kill(int(pid), signal.SIGKILL)
        try:
            os.wait()
        except ChildProcessError:
            return


def processor_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def find_aborted_case(program: Program, index: int) -> str:
    """Before GLib 2.76, a GTest program does not name the case whose assertion fails."""
    if program.case:
        return program.case
    with launch(dataclasses.replace(program, command=(*program.command, "-l"))) as process:
        paths = re.findall(r"(?m)^/.*", process.communicate()[0].decode(errors="replace"))
    return str(paths[index]) if index < len(paths) else ""


def find_repetitions(text: str) -> list[str]:
    found = []
    for repetition in REPETITION.finditer(text):
        case = TAP_CASE.search(text, repetition.end())
        name = (case[3] or case[2]) if case else "an unfinished case"
        found.append(f"{name}, after {repetition[1]}")
    return found


def read_cases(result: Result, text: str, status: int) -> None:
    cases = TAP_CASE.findall(text) if result.program.is_tap else []
    for is_failed, number, name, skip in cases:
        (result.failed if is_failed else result.skipped if skip else result.passed).append(
            (name or number) + skip
        )
    plan = TAP_PLAN.search(text)
    has_gtest_aborted = status == -signal.SIGABRT and GTEST_HEADER.search(text) is not None
    result.repeated = find_repetitions(text)
    if status == STATUS_SKIPPED or (
        status == 0 and plan is not None and plan[1] == "0" and not result.program.case
    ):
        result.skipped.append("all cases" + (plan[2] if plan else ""))
    elif has_gtest_aborted and cases and cases[-1][:2] == ("not ", ""):
        # Since GLib 2.76, the line has no number, and the message follows the name.
        result.failed[-1] = result.failed[-1].partition(" - ")[0]
    elif has_gtest_aborted and (case := find_aborted_case(result.program, len(cases))):
        result.failed.append(case)
    elif status < 0:
        result.problem = f"killed by signal {-status} ({signal.strsignal(-status)})"
    elif status != 0 and not result.failed:
        result.problem = f"exit status {status}"
    elif not result.program.is_tap:
        result.passed.append(result.program.name)
    elif TAP_BAIL_OUT.search(text):
        result.problem = "it has bailed out"
    elif not cases:
        result.problem = "no case ran"
    elif plan is None or int(plan[1]) != len(cases):
        result.problem = f'{len(cases)} cases ran, but {plan[1] if plan else "none"} were planned'
    elif not result.failed and any(
        case[1] not in ("", str(place)) for place, case in enumerate(cases, 1)
    ):
        result.problem = "its cases are not numbered in order"


def launch(program: Program) -> subprocess.Popen[bytes]:
    # As under `meson test`, the C library fills memory that is new or freed.
    filler = 0 if program.area in FOREIGN_AREAS else program.seed * 0xA5 % 255 or 1
    env = {
        "MALLOC_PERTURB_": str(filler),
        **(SANITIZER_ENV if program.is_sanitized else {}),
        **os.environ,
        **program.env,
        "HEADWAY_SEED": str(program.seed),
        "PYTHONHASHSEED": str(program.seed),
    }
    # The command would find the developer's own headwayd there whenever that of a test is stopped.
    if env.get("XDG_RUNTIME_DIR") == f"/run/user/{os.getuid()}":
        env["XDG_RUNTIME_DIR"] += "/headway-tests"
        os.makedirs(env["XDG_RUNTIME_DIR"], mode=0o700, exist_ok=True)
    gtest_seed = "--seed=R02S" + f"{program.seed:08x}" * 4
    command = [gtest_seed if word.startswith("--seed=R02S") else word for word in program.command]
    if program.case.startswith("/"):
        command += ["-p", program.case]
    elif program.case:
        env["HEADWAY_CASE"] = program.case
    return subprocess.Popen(
        command,
        cwd=f"{ROOT}/{program.folder}",
        env=env,
        start_new_session=True,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    )


def execute(program: Program, patience: float) -> Result:
    """@patience multiplies the time limit of the program."""
    timeout = program.timeout * patience * (SANITIZER_SLOWDOWN if program.is_sanitized else 1)
    began, used = time.monotonic(), processor_seconds()
    with launch(program) as process, concurrent.futures.ThreadPoolExecutor(2) as readers:
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        texts = [
            readers.submit(stream.read)
            for stream in (process.stdout, process.stderr)
            if stream is not None
        ]
        timer = threading.Timer(timeout, os.kill, (process.pid, signal.SIGKILL))
        timer.start()
        # Python runs a handler only in the main thread, which a signal to another one would not
        # wake.
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
        try:
            while (ended := os.wait())[0] != process.pid:
                pass
        finally:
            timer.cancel()
            kill_descendants()
    out, err = (text.result().decode(errors="replace") for text in texts)
    result = Result(program, time.monotonic() - began, processor_seconds() - used, out + err)
    read_cases(result, out, os.waitstatus_to_exitcode(ended[1]))
    if result.problem and result.seconds >= timeout:
        result.problem = f"not finished after {timeout:g} s"
    return result


def abandon(*_: object) -> None:
    kill_descendants()
    os._exit(1)


def supervise(program: Program, patience: float, results: Connection) -> None:
    """The body of a new process, in which STOP_SIGNALS are blocked."""
    # The test also gets the default actions that way, although a shell ignores some for a command
    # in the background.
    for number in STOP_SIGNALS:
        signal.signal(number, abandon)
    set_process_option(PR_SET_PDEATHSIG, signal.SIGTERM)
    # The daemons that a test starts become children of this process, which can then measure them
    # and stop them.
    set_process_option(PR_SET_CHILD_SUBREAPER, 1)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
    results.send(execute(program, patience))
