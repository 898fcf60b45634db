#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Measures Headway beside its peers and the physical limits, and compares the results with its goals.

docs/performance.md describes the method. Without options, it measures everything that is published, in about an hour.
Writes results.json, report.txt and growth.svg. Exits with 1 if a goal is missed, and with 130 if it was interrupted.
"""
import argparse
import contextlib
import fnmatch
import json
import math
import os
import resource
import signal
import statistics
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
DIRTY_SHARE = 0.15
DIRTY_TRIES = 3
SPARE_ROUNDS = 2  # of a row, to replace those that other processes disturbed


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument('--build', default=os.path.join(ROOT, 'build'), help='the build folder')
    parser.add_argument('--output', help='folder for the results (BUILD/bench)')
    parser.add_argument('--rows', help='comma-separated row names, which may contain * and ?')
    parser.add_argument('--list', action='store_true', help='list the rows and exit')
    parser.add_argument('--all', action='store_true', help='add the rows and contenders that no published figure needs')
    parser.add_argument('--quick', action='store_true', help='a trial of one short round, at a tenth of the size')
    parser.add_argument('--minutes', type=float, help='after one round of each row, start no round later than this')
    parser.add_argument('--size', type=float, help='a trial with this fraction of the events in the history and backlog rows')
    parser.add_argument('--keep-dirty', action='store_true', help='a trial that keeps the runs which other processes disturbed')
    parser.add_argument('--seconds', type=float, help='the length of each timed run')
    parser.add_argument('--repetitions', type=int, help='the number of rounds')
    parser.add_argument('--docs', metavar='RESULTS', nargs='+', action='extend',
                        help='do not measure; write the figures of docs/performance.md and README.md from the results.json of one run, '
                             'or of several parts of the same commit, where a later part replaces the rows of an earlier one')
    arguments = parser.parse_args()
    for name in ('seconds', 'repetitions', 'minutes', 'size'):
        if getattr(arguments, name) is not None and getattr(arguments, name) <= 0:
            parser.error(f'--{name} must be greater than 0')
    for name, value in ({'seconds': 0.5, 'repetitions': 1, 'size': 0.1} if arguments.quick else {'size': 1}).items():
        setattr(arguments, name, getattr(arguments, name) or value)
    return arguments


def count_ticks(pid):
    """Of a process and all its descendants, living or ended. The database servers live through many runs."""
    try:
        with open(f'/proc/{pid}/stat', encoding='utf-8') as stat, open(f'/proc/{pid}/task/{pid}/children', encoding='ascii') as children:
            return sum(map(int, stat.read().rpartition(')')[2].split()[11:15])) + sum(map(count_ticks, children.read().split()))
    except OSError:
        return 0


def count_disk_ticks(proc='/proc'):
    """Of the kernel threads that write for a journal or a loop device. They are children of kthreadd, which has the pid 2."""
    ticks = 0
    with contextlib.suppress(OSError), open(f'{proc}/2/task/2/children', encoding='ascii') as children:
        for pid in children.read().split():
            with contextlib.suppress(OSError), open(f'{proc}/{pid}/stat', encoding='utf-8') as stat:
                name, _, fields = stat.read().partition('(')[2].rpartition(')')
                if name.startswith(('kworker/', 'jbd2/', 'loop')):
                    ticks += sum(map(int, fields.split()[11:13]))
    return ticks


def cpu_seconds():
    """What all processes have worked, and what this one with its descendants. Interrupts and the kernel's threads for the disk are
    left out, because the syncs of a contender keep them busy enough to look like a disturbance."""
    with open('/proc/stat', encoding='ascii') as file:
        user, nice, system = (int(word) for word in file.readline().split()[1:4])
    return [ticks / os.sysconf('SC_CLK_TCK') for ticks in (user + nice + system - count_disk_ticks(), count_ticks(os.getpid()))]


def measure(run, scale, keep_dirty):
    """The numbers of one clean run, and how many dirty ones there were before it. Generators say themselves what others used."""
    for dirty in range(DIRTY_TRIES + 1):
        busy, ours, begin = *cpu_seconds(), time.monotonic()
        numbers = run(scale)
        busy, ours, seconds = *(now - then for now, then in zip(cpu_seconds(), (busy, ours))), time.monotonic() - begin
        numbers.setdefault('foreign_share', (busy - ours) / max(seconds, 1e-9))
        numbers['is_dirty'] = numbers['foreign_share'] > DIRTY_SHARE
        if not numbers['is_dirty'] or keep_dirty:
            break
    return numbers, dirty


def median_of(all_numbers):
    return {key: statistics.median(numbers[key] for numbers in all_numbers) for key in all_numbers[0] if key != 'is_dirty'}


class Measurement:
    """The rounds of one row. In a round, each contender runs once."""

    def __init__(self, row, scale, keep_dirty):
        self.row, self.scale, self.keep_dirty = row, scale, keep_dirty
        self.wanted = row.repetitions or scale.repetitions
        self.rounds, self.problems, self.unneeded, self.thrown_away = [], {}, set(), 0

    def clean_rounds(self):
        return [found for found in self.rounds if self.keep_dirty or not any(n['is_dirty'] for n in found.values())]

    def is_complete(self):
        return len(self.clean_rounds()) >= self.wanted or len(self.rounds) >= self.wanted + SPARE_ROUNDS

    def add_round(self):
        from contenders import Failed, Missing, Unneeded  # pylint: disable=import-outside-toplevel
        found = {}
        # There and back: what comes last in one round comes first in the next.
        for name, run in list(self.row.runs.items())[::-1 if len(self.rounds) % 2 else 1]:
            if name in self.problems or name in self.unneeded:
                continue
            try:
                found[name], thrown_away = measure(run, self.scale, self.keep_dirty)
                self.thrown_away += thrown_away
            except Unneeded:
                self.unneeded.add(name)
            except (Missing, Failed) as problem:
                self.problems[name] = str(problem)
            except Exception as problem:  # pylint: disable=broad-except
                self.problems[name] = f'{type(problem).__name__}: {problem}'
        self.rounds.append(found)

    def result(self):
        """What goes into results.json. A round with a disturbed run is left out, unless there is no other."""
        rounds = self.clean_rounds() or self.rounds
        contenders = {}
        for name in (name for name in self.row.runs if name not in self.unneeded):
            numbers = [found[name] for found in rounds if name in found]
            if name in self.problems:
                contenders[name] = {'problem': self.problems[name]}
            elif any(n['is_dirty'] for n in numbers) and not self.keep_dirty:
                contenders[name] = {'problem': 'other processes kept the machine busy', 'all': numbers}
            else:
                contenders[name] = {'median': median_of(numbers), 'all': numbers}
        return {'title': self.row.title, 'columns': list(self.row.columns), 'contenders': contenders, 'rounds': len(rounds),
                'seconds': self.scale.seconds, 'is_trial': self.keep_dirty or self.scale.size != 1,
                'thrown_away': self.thrown_away, 'goals': [judge(goal, contenders) for goal in self.row.goals]}


def measure_all(measurements, deadline=math.inf):
    """Yields each row after each of its rounds. The rows take turns, so that a slow minute of the machine costs each only one round."""
    while candidates := [each for each in measurements if not each.is_complete()]:
        for measurement in candidates:
            if measurement.rounds and time.monotonic() > deadline:
                return
            measurement.add_round()
            yield measurement


def judge(goal, contenders):
    from report import fastest, is_met  # pylint: disable=import-outside-toplevel
    verdict = {'work': goal.work, 'limit': goal.limit, 'unit': goal.unit, 'value': None}
    unmeasured, compared = [], []

    def number_of(names, number, turn):
        name = fastest(contenders, names, number)
        if 'median' not in contenders[name]:
            unmeasured.append(f'{name}: {contenders[name]["problem"]}')
            return 1
        compared.append(name)
        return contenders[name]['all'][turn][number]

    turns = min((len(contender['all']) for contender in contenders.values() if 'median' in contender), default=1)
    values = [goal.value(lambda names, number, turn=turn: number_of(names, number, turn)) for turn in range(turns)]
    if unmeasured:
        return {**verdict, 'verdict': 'not measured: ' + '; '.join(dict.fromkeys(unmeasured))}
    value = statistics.median(values)
    return {**verdict, 'value': value, 'lowest': min(values), 'highest': max(values), 'contenders': list(dict.fromkeys(compared)),
            'verdict': 'met' if is_met(goal.limit, value) else 'missed'}


def shown_on_page(rows):
    """The rows that docs/performance.md takes figures from, each with only the contenders that it needs."""
    from figures import contenders_shown  # pylint: disable=import-outside-toplevel
    return [row.narrowed(names) for row in rows if (names := contenders_shown(row.name))]


def choose(rows, arguments):
    if arguments.rows is None:
        return rows if arguments.all or arguments.list else shown_on_page(rows)
    patterns = arguments.rows.split(',')
    unknown = [p for p in patterns if not any(fnmatch.fnmatch(row.name, p) for row in rows)]
    if unknown:
        sys.exit(f'bench: no row {", ".join(unknown)}; --list names them')
    named = [row for row in rows if any(fnmatch.fnmatch(row.name, p) for p in patterns)]
    published = {} if arguments.all else {row.name: row for row in shown_on_page(named)}
    return [published.get(row.name, row) for row in named]


def read_results(path):
    try:
        with open(path, encoding='utf-8') as file:
            results = json.load(file)
        if not isinstance(results['rows'], dict) or not {'commit', 'machine', 'versions'} <= results.keys():
            raise ValueError('no rows, or no record of the commit, the machine and the versions')
        return results
    except (OSError, ValueError, KeyError, TypeError) as problem:
        sys.exit(f'bench: {path} holds no results: {problem}')


def current_commit() -> str | None:
    """None outside a git checkout, or if files other than the documentation have uncommitted changes."""
    def git(*words: str) -> str:
        return subprocess.run(['git', '-C', ROOT, *words], capture_output=True, text=True, check=True).stdout.strip()

    try:
        return None if git('status', '--porcelain', '--untracked-files=no', '--', ':!*.md') else git('rev-parse', 'HEAD')
    except (OSError, subprocess.CalledProcessError):
        return None


def on_terminate(_number, _frame):
    raise KeyboardInterrupt


def main():
    arguments = parse_arguments()
    os.environ['HEADWAY_BENCH_TOOLS'] = os.path.join(arguments.build, 'tests', 'bench')
    os.environ['HEADWAYD'] = os.environ.get('HEADWAYD', os.path.join(arguments.build, 'src', 'daemon', 'headwayd'))
    os.environ['GSETTINGS_BACKEND'] = 'memory'
    os.environ['GSETTINGS_SCHEMA_DIR'] = os.environ.get('GSETTINGS_SCHEMA_DIR', os.path.join(arguments.build, 'data'))
    # Meson's tests look for mistakes; here they would be measured.
    for name in ('G_DEBUG', 'G_SLICE', 'MALLOC_PERTURB_', 'MALLOC_CHECK_'):
        os.environ.pop(name, None)
    import page  # pylint: disable=import-outside-toplevel
    import report  # pylint: disable=import-outside-toplevel
    import rows as all_of  # pylint: disable=import-outside-toplevel
    import versions  # pylint: disable=import-outside-toplevel
    if arguments.docs:
        page.publish(ROOT, [read_results(path) for path in arguments.docs], shown_on_page(all_of.all_rows()))
        return 0
    rows = choose(all_of.all_rows(), arguments)
    if arguments.list:
        print('\n'.join(f'{row.name:24} {row.title}' for row in rows))
        return 0

    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, on_terminate)
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    scale = all_of.Scale(size=arguments.size)
    scale.seconds = arguments.seconds or scale.seconds
    scale.repetitions = arguments.repetitions or scale.repetitions
    results = {'commit': current_commit(), 'machine': report.machine(), 'versions': versions.installed(), 'rows': {}}
    output = arguments.output or os.path.join(arguments.build, 'bench')
    try:
        os.makedirs(output, exist_ok=True)
    except OSError as problem:
        sys.exit(f'bench: {problem}')
    is_interrupted = False
    begin = time.monotonic()
    deadline = begin + 60 * (arguments.minutes or math.inf)
    for row in rows:
        row.repetitions = arguments.repetitions or row.repetitions
    try:
        for done in measure_all([Measurement(row, scale, arguments.keep_dirty) for row in rows], deadline):
            results['rows'][done.row.name] = result = done.result()
            print(f'[{time.monotonic() - begin:.0f} s, round {len(done.rounds)} of {done.wanted}] ' + report.row_text(done.row.name, result), flush=True)
    except KeyboardInterrupt:
        is_interrupted = True
        print('bench: interrupted; what was measured so far is kept', file=sys.stderr)
    report.write(output, results, all_of.GROWTH)
    print(report.goals_text(results))
    print(f'bench: {time.monotonic() - begin:.0f} s; tables, JSON and the picture are in {output}')
    if is_interrupted:
        return 130
    return 1 if any(goal['verdict'] == 'missed' for row in results['rows'].values() for goal in row['goals']) else 0


if __name__ == '__main__':
    sys.path[:0] = [HERE, os.path.dirname(HERE)]
    sys.dont_write_bytecode = True
    sys.exit(main())
