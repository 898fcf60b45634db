#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""test-bench.py BUILD-FOLDER: that the harness works; what it measures here is worth nothing."""
import json
import math
import os
import shutil
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), 'lint')]
sys.dont_write_bytecode = True

import bench  # noqa: E402
import page  # noqa: E402
import report  # noqa: E402
import rows  # noqa: E402
import tap  # noqa: E402
from contenders import Missing  # noqa: E402

SCALE = rows.Scale(0.05, 0.02, 1, 1)


class Sevens(dict):
    def __missing__(self, _key):
        return 7


def measure_row(row, scale, keep_dirty):
    *_, done = bench.measure_all([bench.Measurement(row, scale, keep_dirty)], math.inf)
    return done.result()


def row_of(runs, *goals):
    return rows.Row('r', 'a row', runs, ('n',), list(goals))


def same(found, wanted):
    return [] if found == wanted else [f'{found!r}, not {wanted!r}']


def verdict(limit, value):
    goal = rows.Goal('work', lambda of: of('a', 'n'), limit)
    return bench.judge(goal, {'a': {'median': {'n': value}, 'all': [{'n': value}]}})['verdict']


def goals(_build):
    wanted = {('>= 0.9', 0.9): 'met', ('>= 0.9', 0.89): 'missed', ('> 1', 1): 'missed', ('> 1', 1.01): 'met', ('<= 3', 3): 'met', ('<= 3', 3.01): 'missed'}
    return same({key: verdict(*key) for key in wanted}, wanted)


def peers_that_are_missing(_build):
    def missing(_scale):
        raise Missing('nginx is not installed')

    result = measure_row(row_of({'a': lambda scale: {'n': 2, 'foreign_share': 0}, 'b': missing}, rows.Goal('work', rows.ratio('n', 'a', 'b'), '>= 1')), SCALE, False)
    return (same(result['contenders']['b'], {'problem': 'nginx is not installed'}) + same(result['contenders']['a']['median']['n'], 2) +
            same(result['goals'][0]['verdict'], 'not measured: b: nginx is not installed'))


def dirty_runs(_build):
    shares = [0.9, 0.16, 0.15]
    numbers, thrown_away = bench.measure(lambda scale: {'n': 1, 'foreign_share': shares.pop(0)}, SCALE, False)
    stays = measure_row(row_of({'a': lambda scale: {'n': 1, 'foreign_share': 0.16}}), SCALE, False)
    return (same((numbers['is_dirty'], thrown_away), (False, 2)) + same(stays['contenders']['a']['problem'], 'other processes kept the machine busy') +
            same(stays['thrown_away'], 3))


def medians(_build):
    values = [5, 1, 3]
    result = measure_row(row_of({'a': lambda scale: {'n': values.pop(), 'foreign_share': 0}}), rows.Scale(0, 0, 3), False)
    return same(result['contenders']['a']['median']['n'], 3)


def goals_compare_what_ran_in_the_same_round(_build):
    """A machine that is four times as fast in one round, and in one of the three one contender alone is slow."""
    speeds = {'a': [8, 2, 3], 'b': [10, 2.5, 10]}
    order = []

    def run_of(name):
        def run(_scale):
            order.append(name)
            return {'n': speeds[name].pop(0), 'foreign_share': 0}
        return run

    result = measure_row(row_of({name: run_of(name) for name in speeds}, rows.Goal('work', rows.ratio('n', 'a', 'b'), '>= 0.8')),
                               rows.Scale(0, 0, 1, 3), False)
    goal = result['goals'][0]
    return (same((goal['value'], goal['lowest'], goal['highest'], goal['verdict']), (0.8, 0.3, 0.8, 'met')) + same(''.join(order), 'abbaab') +
            same(report.goal_text(goal), 'work: 0.8 (goal >= 0.8, 0.3 to 0.8) met'))


def real_rows(build):
    """Runs real servers and generators."""
    wanted = ('publish-http', 'stalled', 'dbus-publisher-100', 'dbus-handler-1')
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([sys.executable, os.path.join(HERE, 'bench.py'), f'--build={build}', '--keep-dirty', f'--output={folder}', '--seconds=0.05',
                               '--repetitions=1', '--rows=' + ','.join(wanted)], capture_output=True, text=True, timeout=100, check=False)
        if done.returncode not in (0, 1):
            return [done.stdout, done.stderr]
        with open(os.path.join(folder, 'results.json'), encoding='utf-8') as file:
            results = json.load(file)
        problems = [f'{name}, {contender}: {said["problem"]}' for name in wanted for contender, said in results['rows'][name]['contenders'].items()
                    if 'median' not in said and 'not installed' not in said['problem'] and 'NotSupported' not in said['problem']
                    and said['problem'] != 'dbus-load is not built']
        problems += [] if results['is_trial'] else ['no word that it is a trial']

        # The page is of one whole measurement.
        refused = subprocess.run([sys.executable, os.path.join(HERE, 'bench.py'), f'--build={build}', f'--docs={folder}/results.json'],
                                 capture_output=True, text=True, timeout=100, check=False)
        problems += same((refused.returncode, 'lacks' in refused.stderr), (1, True))

        return problems


def the_page(_build):
    """Writes both pages from a run in which every number is 7, so that some goals are met and some missed."""
    chosen = list(bench.shown_on_page(rows.all_rows()))
    results = {'machine': report.machine(), 'seconds': 1, 'is_trial': False, 'command': 'bench', 'rows': {}}
    for row in chosen:
        row.runs = dict.fromkeys(row.runs, lambda scale: Sevens(foreign_share=0))
        results['rows'][row.name] = result = measure_row(row, SCALE, False)
        for contender in result['contenders'].values():
            contender['median'] = Sevens(contender['median'])
    root = os.path.dirname(os.path.dirname(HERE))
    with tempfile.TemporaryDirectory() as folder:
        os.mkdir(f'{folder}/docs')
        for name in ('README.md', 'docs/performance.md'):
            shutil.copy(f'{root}/{name}', f'{folder}/{name}')
        page.write(folder, results)
        text, readme = tap.read(folder, 'docs/performance.md'), tap.read(folder, 'README.md')
    # Each goal needs a row, so only the text around the tables is bounded.
    n_prose = sum(not line.startswith('|') for line in text.splitlines())
    return ([f'the page lacks {goal.work}' for row in chosen for goal in row.goals if f'| {goal.work} |' not in text] +
            same(('not measured' in text, text.index('| **missed** |') < text.index('| met |'), max(n_prose, 100)), (False, True, 100)) +
            same(readme.count('| 7 '), 5))


def a_deadline_drops_only_further_rounds(_build):
    measurements = [bench.Measurement(row_of({'a': lambda scale: {'n': 1, 'foreign_share': 0}}), rows.Scale(0, 0, 3), False) for _ in 'ab']
    return same([len(done.rounds) for done in bench.measure_all(measurements, 0)], [1, 1])


def arguments_that_mean_nothing(build):
    wanted = {'--seconds=0': 2, '--seconds=-1': 2, '--repetitions=0': 2, '--rows=': 1, '--rows=nothing': 1, '--docs=/nonexistent': 1, '--docs=/etc/passwd': 1}
    found = {}
    for argument in wanted:
        done = subprocess.run([sys.executable, os.path.join(HERE, 'bench.py'), f'--build={build}', '--list', argument], capture_output=True, text=True,
                              timeout=100, check=False)
        found[argument] = done.returncode if 'Traceback' not in done.stderr else done.stderr
    return same(found, wanted)


def main(build):
    out = tap.Tap()
    for check in (goals, peers_that_are_missing, dirty_runs, medians, goals_compare_what_ran_in_the_same_round, arguments_that_mean_nothing,
                  a_deadline_drops_only_further_rounds, the_page, real_rows):
        out.check(check.__name__.replace('_', '-'), check(build))
    return out.finish()


if __name__ == '__main__':
    sys.exit(main(sys.argv[1]))
