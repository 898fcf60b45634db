#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Compares this build of headwayd with an earlier one, on the rows of bench.py that need no store.

A shared machine changes its speed by a fifth from one second to the next, which hides a difference of some per cent between one run
and the next. So both builds run at the same time, on the same cores. The kernel does not always give each of them half, so processor
time tells more than the rate where the two disagree. A figure is the median of the rounds' ratios, with the least and the most of
them. Above 1 this build is better. A build against itself shows what noise is left.
"""
import argparse
import concurrent.futures
import fnmatch
import os
import resource
import statistics
import sys
import tempfile

sys.dont_write_bytecode = True
import bench  # noqa: E402
import rows  # noqa: E402

PEERS = ('raw-each', 'raw-batch', 'nchan', 'redis', 'valkey', 'nats', 'jetstream', 'bare', 'bare-http', 'signals', 'plain')
ROWS = {row.name: row for row in rows.all_rows() if not row.name.startswith(('durable', 'cluster', 'engine'))}


def run(build, row, contender, scale):
    os.environ.update(HEADWAYD=f'{build}/src/daemon/headwayd', GSETTINGS_SCHEMA_DIR=f'{build}/data')
    return ROWS[row].runs[contender](scale)


def compare(pool, arguments, row, contender):
    scale, ratios = rows.Scale(arguments.seconds, warm=0.5, adapts_backlogs=False), {}
    for turn in range(row.repetitions or arguments.repetitions):
        order = -1 if turn % 2 else 1
        runs = [pool.submit(run, build, row.name, contender, scale) for build in (arguments.earlier, arguments.build)[::order]]
        if problems := [problem for done in runs if (problem := done.exception())]:
            # An earlier build lacks what some rows measure.
            print(f'{row.name:24} {contender:16} not compared: {repr(problems[0])[-200:]}', flush=True)
            return
        earlier, now = (done.result() for done in runs[::order])
        for column in (row.columns[0], 'server_cpu_per_million_s'):
            if column in now:
                ratios.setdefault(column, []).append((now[column] / earlier[column]) ** (1 if column.endswith('_per_s') else -1))
    figures = (f'{column} {statistics.median(values):.3f} ({min(values):.2f} to {max(values):.2f})' for column, values in ratios.items())
    print(f'{row.name:24} {contender:16}', ', '.join(figures), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('earlier', help='the build folder to compare with')
    parser.add_argument('--build', default=os.path.join(bench.ROOT, 'build'), help='the build folder')
    parser.add_argument('--rows', default='*', help='names, or ROW:CONTENDER, with commas between; * and ? work')
    parser.add_argument('--seconds', type=float, default=1, help='how long to measure, each time')
    parser.add_argument('--repetitions', type=int, default=6, help='how often')
    arguments = parser.parse_args()
    os.environ.update(HEADWAY_BENCH_TOOLS=f'{arguments.build}/tests/bench', GSETTINGS_BACKEND='memory')
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with tempfile.TemporaryDirectory() as folder, concurrent.futures.ProcessPoolExecutor(2) as pool:
        os.environ['HEADWAY_BENCH_MEETING'] = f'{folder}/meeting'
        for row in ROWS.values():
            for contender in row.runs:
                names = (row.name, f'{row.name}:{contender}')
                if contender not in PEERS and any(fnmatch.filter(names, pattern) for pattern in arguments.rows.split(',')):
                    compare(pool, arguments, row, contender)


if __name__ == '__main__':
    main()
