#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""hot-paths.py PROGRAM BUDGETS COMPILER [--renew]

Counts the instructions of the hot paths under callgrind and holds them to the budgets in that file, with 5 % slack, so that
no change makes them slower unseen. Instructions do not depend on how busy the machine is. A path that has become cheaper
than its budget by more than the slack fails too: its budget would hide the next change.

A change that must cost more, or that saves some, renews the budgets and says why in its commit message:

    meson compile -C build renew-budgets

Budgets hold for one compiler and one processor architecture, which the file names; elsewhere there is nothing to compare.
"""
import concurrent.futures
import json
import os
import platform
import shutil
import socket
import subprocess
import sys
import tempfile

from support.headwayd import Headwayd
from unittest_tap import Tap, diagnose

ROUNDS = 2048
SLACK = 0.05
PATHS = ('publish-to-0', 'publish-to-1', 'publish-to-100', 'flood-on-full-ring', 'routed-push-and-pop', 'envelope', 'post-with-key')
# The C library picks its string functions by the processor, which callgrind passes on: take the plain ones everywhere.
FEATURES = ('AVX', 'AVX2', 'AVX512F', 'AVX512VL', 'AVX512BW', 'AVX_Fast_Unaligned_Load', 'BMI1', 'BMI2', 'ERMS', 'FSRM', 'LZCNT', 'MOVBE',
            'POPCNT', 'SSSE3', 'SSE4_1', 'SSE4_2', 'RTM', 'Fast_Unaligned_Copy', 'Fast_Copy_Backward', 'Prefer_No_VZEROUPPER')
TUNABLES = 'glibc.cpu.hwcaps=' + ','.join('-' + feature for feature in FEATURES)


def post_with_keys(callgrind, env, folder):
    """Counts the whole main loop of a headwayd. The length changes from one request to the next, as the key does."""
    daemon = Headwayd()
    daemon.log = f'{folder}/log'
    daemon.launch([*callgrind, '--toggle-collect=g_main_loop_run', os.environ['HEADWAYD'], '--no-dbus', f'--state-dir={folder}/state', f'--runtime-dir={folder}/run'],
                  {**env, 'HOME': folder, 'GSETTINGS_BACKEND': 'memory', 'GSETTINGS_SCHEMA_DIR': os.environ['GSETTINGS_SCHEMA_DIR']})
    try:
        daemon.wait_ready()
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(f'{folder}/run/http.sock')
            for number in range(ROUNDS):
                body = json.dumps({'topic': 't', 'data': 'x' * (100 - number % 2)})
                connection.sendall(f'POST /bus/b/events HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n'
                                   f'Idempotency-Key: {number:032x}\r\nContent-Length: {len(body)}\r\n\r\n{body}'.encode())
                if not (answer := connection.recv(4096)).startswith(b'HTTP/1.1 200'):
                    raise RuntimeError(f'the answer is {answer!r}')
    finally:
        daemon.end()


def count(program, path):
    """Instructions of one round of @path."""
    with tempfile.TemporaryDirectory() as folder:
        out = os.path.join(folder, 'callgrind')
        callgrind = ['valgrind', '--tool=callgrind', f'--callgrind-out-file={out}']
        env = {'GLIBC_TUNABLES': TUNABLES, 'G_SLICE': 'always-malloc', 'LC_ALL': 'C', 'PATH': os.environ['PATH']}
        if path == 'post-with-key':
            post_with_keys(callgrind, env, folder)
        else:
            done = subprocess.run([*callgrind, '--toggle-collect=hot_path_measured', program, path, str(ROUNDS)],
                                  env=env, capture_output=True, text=True, timeout=60, check=False)
            if done.returncode != 0:
                raise RuntimeError(f'{path}: {done.stderr[-2000:]}')
        with open(out, encoding='utf-8') as file:
            for line in file:
                if line.startswith(('summary:', 'totals:')):
                    return int(line.split()[1]) / ROUNDS
    raise RuntimeError(f'{path}: no summary in what callgrind wrote')


def judge(path, counted, budget):
    """None, or what is wrong."""
    change = counted / budget - 1
    if abs(change) <= SLACK:
        return None
    how = 'more' if change > 0 else 'less'
    return f'{counted:.0f} instructions, {abs(change):.1%} {how} than the budget of {budget}: mend it, or renew the budgets and say why'


def main(program, budgets_file, compiler, *options):
    machine = platform.machine()
    with open(budgets_file, encoding='utf-8') as file:
        budgets = json.load(file)
    reason = None
    if shutil.which('valgrind') is None:
        reason = 'valgrind is missing'
    elif '--renew' not in options and (budgets['compiler'], budgets['machine']) != (compiler, machine):
        reason = f'only with {budgets["compiler"]} on {budgets["machine"]}, this is {compiler} on {machine}'
    if reason:
        print(f'1..0 # SKIP {reason}')
        return 0

    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        counts = dict(zip(PATHS, pool.map(lambda path: count(program, path), PATHS)))
    if '--renew' in options:
        renewed = {'compiler': compiler, 'machine': machine, 'instructions': {path: round(counts[path]) for path in PATHS}}
        with open(budgets_file, 'w', encoding='utf-8') as file:
            file.write(json.dumps(renewed, indent=2) + '\n')
        print(json.dumps(renewed['instructions'], indent=2))
        return 0

    out = Tap()
    for path in PATHS:
        problem = judge(path, counts[path], budgets['instructions'][path])
        if out.check(path, [problem] if problem else []):
            diagnose(f'{counts[path]:.0f} instructions')
    return out.finish()


if __name__ == '__main__':
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    sys.exit(main(*sys.argv[1:]))
