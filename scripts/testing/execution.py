# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs one test program, and reads its result. Each process of the pool runs one program at a time."""
import concurrent.futures
import contextlib
import ctypes
import dataclasses
import os
import pathlib
import random
import re
import resource
import signal
import subprocess
import threading
import time

from .programs import ROOT, Program

PR_SET_CHILD_SUBREAPER = 36
STATUS_SKIPPED = 77
SANITIZER_ENV = {
    # Unwinding whole stacks through GLib would take ten times as long.
    'ASAN_OPTIONS': 'detect_stack_use_after_return=1',
    'UBSAN_OPTIONS': 'halt_on_error=1:print_stacktrace=1',
    'LSAN_OPTIONS': f'suppressions={ROOT}/scripts/lsan.supp:print_suppressions=0',
}
SANITIZER_SLOWDOWN = 3
TAP_CASE = re.compile(r'(?m)^(not )?ok \d+ (?:- )?(.*?)(?: \([\d.]+ s\))?( # SKIP\b.*)?$')
TAP_PLAN = re.compile(r'(?m)^1\.\.(\d+)')


@dataclasses.dataclass
class Result:
    program: Program
    seconds: float
    processor_seconds: float
    output: str
    passed: list[str] = dataclasses.field(default_factory=list)
    failed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)
    problem: str = ''  # what is wrong with the program as a whole, such as a crash or a leak


def prepare_process() -> None:
    # Tests send these signals, which a shell ignores for a command in the background, or under nohup.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    for number in signal.SIGHUP, signal.SIGQUIT:
        signal.signal(number, signal.SIG_DFL)
    # The daemons that a test starts become children of this process, which can then measure them and stop them.
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), 'prctl')


def kill_descendants() -> None:
    """The children of a killed process are adopted, and so are killed in a later round."""
    while True:
        for path in pathlib.Path('/proc/self/task').glob('*/children'):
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


def read_cases(result: Result, text: str, status: int) -> None:
    cases = TAP_CASE.findall(text) if result.program.is_tap else []
    for is_failed, name, skip in cases:
        (result.failed if is_failed else result.skipped if skip else result.passed).append(name + skip)
    plan = TAP_PLAN.search(text)
    if status == STATUS_SKIPPED or (status == 0 and plan is not None and plan[1] == '0' and not result.program.case):
        result.skipped.append('all cases')
    elif status < 0:
        result.problem = f'killed by {signal.Signals(-status).name}'
    elif status != 0 and not result.failed:
        result.problem = f'exit status {status}'
    elif not result.program.is_tap:
        result.passed.append(result.program.name)
    elif not cases:
        result.problem = 'no case ran'
    elif plan is None or int(plan[1]) != len(cases):
        result.problem = f'{len(cases)} cases ran, but {plan[1] if plan else "none"} were planned'


def launch(program: Program) -> subprocess.Popen[bytes]:
    # As under `meson test`, the C library fills memory that is new or freed.
    env = {'MALLOC_PERTURB_': str(random.SystemRandom().randint(1, 255)), **(SANITIZER_ENV if program.is_sanitized else {}),
           **os.environ, **program.env}
    command = list(program.command)
    if program.case.startswith('/'):
        command += ['-p', program.case]
    elif program.case:
        env['HEADWAY_CASE'] = program.case
    return subprocess.Popen(command, cwd=f'{ROOT}/{program.folder}', env=env, start_new_session=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def execute(program: Program, patience: float) -> Result:
    """@patience multiplies the time limit of the program."""
    timeout = program.timeout * patience * (SANITIZER_SLOWDOWN if program.is_sanitized else 1)
    began, used = time.monotonic(), processor_seconds()
    with launch(program) as process, concurrent.futures.ThreadPoolExecutor(2) as readers:
        texts = [readers.submit(stream.read) for stream in (process.stdout, process.stderr) if stream is not None]
        timer = threading.Timer(timeout, os.kill, (process.pid, signal.SIGKILL))
        timer.start()
        try:
            while (ended := os.wait())[0] != process.pid:
                pass
        finally:
            timer.cancel()
            kill_descendants()
    out, err = (text.result().decode(errors='replace') for text in texts)
    result = Result(program, time.monotonic() - began, processor_seconds() - used, out + err)
    read_cases(result, out, os.waitstatus_to_exitcode(ended[1]))
    if result.problem and result.seconds >= timeout:
        result.problem = f'not finished after {timeout:g} s'
    return result
