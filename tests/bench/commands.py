# SPDX-License-Identifier: LGPL-2.1-or-later
"""`headway run` beside GNU parallel and xargs, each with its defaults. Only Headway syncs a mark before each command."""
import os
import statistics
import subprocess
import time

from contenders import program
from durable import Durable
from history import command

BATCH_JOBS = 2000
SINGLE_RUNS = 100
PEERS = {'parallel': ['-j2'], 'xargs': ['-P2', '-n1']}


def run_timed(server, words, items=b''):
    """Returns its seconds. The runtime directory has no service manager, so a worker is a detached process."""
    environment = dict(os.environ, HOME=server.folder, XDG_STATE_HOME=server.folder, XDG_RUNTIME_DIR=server.folder)
    began = time.perf_counter()
    subprocess.run(words, env=environment, input=items, stdout=subprocess.PIPE, check=True)
    return time.perf_counter() - began


def batch(scale, system):
    count = scale.count(BATCH_JOBS)
    with Durable() as server:
        words = [program(system), *PEERS[system]] if system in PEERS else command(server, 'run', '--each', '-j2')
        return {'jobs_per_s': count / run_timed(server, [*words, 'true'], b''.join(b'%d\n' % n for n in range(count)))}


def single(scale):
    """The queue is idle each time, so the command also has to start a worker."""
    seconds = []
    with Durable() as server:
        for _ in range(scale.count(SINGLE_RUNS)):
            seconds.append(run_timed(server, command(server, 'run', 'true')))
            run_timed(server, command(server, 'wait', 'run'))
            time.sleep(0.02)
    return {'queue_ms': statistics.median(seconds) * 1000}
