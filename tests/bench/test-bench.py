#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""test-bench.py BUILD-FOLDER: that the harness works; what it measures here is worth nothing."""
import argparse
import contextlib
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from unittest import mock

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), 'lint')]
sys.dont_write_bytecode = True

import answers  # noqa: E402
import answers_capacity  # noqa: E402
import bench  # noqa: E402
import figures  # noqa: E402
import node_jobs  # noqa: E402
import page  # noqa: E402
import report  # noqa: E402
import rows  # noqa: E402
import tap  # noqa: E402
import timed  # noqa: E402
import versions  # noqa: E402
from contenders import Failed, Missing, Unneeded, default_redis, newest_redis_programs  # noqa: E402
from support.headwayd import wait_until  # noqa: E402

SCALE = rows.Scale(0.05, 0.02, 1)


class Sevens(dict):
    def __missing__(self, _key):
        return 7


def measure_row(row, scale, keep_dirty):
    *_, done = bench.measure_all([bench.Measurement(row, scale, keep_dirty)])
    return done.result()


def row_of(runs, *goals):
    return rows.Row('r', 'a row', runs, ('n',), list(goals))


def same(found, wanted):
    return [] if found == wanted else [f'{found!r}, not {wanted!r}']


def verdict(limit, value):
    goal = rows.Goal('work', lambda of: of('a', 'n'), limit)
    return bench.judge(goal, {'a': {'median': {'n': value}, 'all': [{'n': value}]}})['verdict']


def goals(_build):
    wanted = {('>= 0.9', 0.9): 'met', ('>= 0.9', 0.89): 'missed', ('> 1', 1): 'missed', ('> 1', 1.01): 'met', ('<= 3', 3): 'met',
              ('<= 3', 3.01): 'missed'}
    return same({key: verdict(*key) for key in wanted}, wanted)


def peers_that_are_missing(_build):
    def missing(_scale):
        raise Missing('nginx is not installed')

    result = measure_row(row_of({'a': lambda scale: {'n': 2, 'foreign_share': 0}, 'b': missing},
                                rows.Goal('work', rows.ratio('n', 'a', 'b'), '>= 1')), SCALE, False)
    return (same(result['contenders']['b'], {'problem': 'nginx is not installed'}) + same(result['contenders']['a']['median']['n'], 2) +
            same(result['goals'][0]['verdict'], 'not measured: b: nginx is not installed'))


def the_threads_of_the_disk_are_no_disturbance(_build: str) -> list[str]:
    threads = {3: ('kworker/u8:5-loop0', 1), 4: ('jbd2/loop0-8', 20), 5: ('loop1', 300), 6: ('kswapd0', 4000)}
    with tempfile.TemporaryDirectory() as proc:
        without_kthreadd = bench.count_disk_ticks(proc)
        files = {f'{pid}/stat': f'{pid} ({name}) I 2 0 0 0 -1 0 0 0 0 0 0 {ticks} 0 0' for pid, (name, ticks) in threads.items()}
        # The thread 7 has ended since the list was read.
        for name, text in {**files, '2/task/2/children': '3 7 4 5 6 '}.items():
            os.makedirs(os.path.dirname(f'{proc}/{name}'))
            with open(f'{proc}/{name}', 'w', encoding='ascii') as file:
                file.write(text)
        return same((without_kthreadd, bench.count_disk_ticks(proc)), (0, 321))


def dirty_runs(_build):
    shares = [0.9, 0.16, 0.15]
    numbers, thrown_away = bench.measure(lambda scale: {'n': 1, 'foreign_share': shares.pop(0)}, SCALE, False)
    stays = measure_row(row_of({'a': lambda scale: {'n': 1, 'foreign_share': 0.16}}), SCALE, False)
    return (same((numbers['is_dirty'], thrown_away), (False, 2)) + same(stays['contenders']['a']['problem'],
                                                                        'other processes kept the machine busy') +
            same(stays['thrown_away'], 3 * (1 + bench.SPARE_ROUNDS)))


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
                               rows.Scale(0, 0, 3), False)
    goal = result['goals'][0]
    return (same((goal['value'], goal['lowest'], goal['highest'], goal['verdict']), (0.8, 0.3, 0.8, 'met')) + same(''.join(order),
                                                                                                                   'abbaab') +
            same(report.goal_text(goal), 'work: 0.8 (goal >= 0.8, 0.3 to 0.8) met'))


def real_rows(build):
    """Runs real servers and generators."""
    wanted = ('publish-http', 'stalled', 'publish-streamed', 'dbus-handler-1', 'history-topic', 'history-pages', 'fairness-flood',
              'python-publish', 'dbus-flood', 'cost-burst', 'cost-durable', 'cost-subscribers', 'cost-pages', 'cost-await',
              'durable-import')
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([sys.executable, os.path.join(HERE, 'bench.py'), f'--build={build}', '--keep-dirty', f'--output={folder}',
                               '--seconds=0.05',
                               '--size=0.01', '--repetitions=1', '--rows=' + ','.join(wanted)], capture_output=True, text=True, timeout=100, check=False)
        if done.returncode not in (0, 1):
            return [done.stdout, done.stderr]
        with open(os.path.join(folder, 'results.json'), encoding='utf-8') as file:
            results = json.load(file)
        problems = [f'{name}, {contender}: {said["problem"]}' for name in wanted for contender,
                    said in results['rows'][name]['contenders'].items()
                    if 'median' not in said and 'not installed' not in said['problem'] and 'NotSupported' not in said['problem']
                    and said['problem'] not in ('dbus-load is not built', 'call-load is not built')]
        problems += [] if all(row['is_trial'] for row in results['rows'].values()) else ['no word that it is a trial']

        refused = subprocess.run([sys.executable, os.path.join(HERE, 'bench.py'), f'--build={build}', f'--docs={folder}/results.json'],
                                 capture_output=True, text=True, timeout=100, check=False)
        problems += same((refused.returncode, 'cannot be published' in refused.stderr), (1, True))

        return problems


def stream_overdue_answers(site: answers.Site, command: list[str]) -> None:
    """All tokens are due at the start, so a producer that joins sends the first one, and then the others as one event.

    The readers fail unless they get exactly these tokens, and none from the history.
    """
    load = {**answers.describe_load(0, 60_000, True), 'answers': 2}
    with answers.started(answers.node('read'), load | site.readers) as readers, answers.started(command, load | site.producer) as producer:
        for process in readers, producer:
            print(-10**7, file=process.stdin, flush=True)
        answers.read_line(readers)


def variables_of(build: str) -> dict[str, str]:
    return {'HEADWAYD': f'{build}/src/daemon/headwayd', 'GSETTINGS_BACKEND': 'memory', 'GSETTINGS_SCHEMA_DIR': f'{build}/data'}


def answers_have_a_token_and_a_history(build: str) -> list[str]:
    buses = ['answer.0', 'answer.0.idle1', 'answer.1']
    with mock.patch.dict(os.environ, variables_of(build)), answers.headway_site(buses) as site:
        stream_overdue_answers(site, answers.PYTHON_PRODUCER)
        counts = [site.server.ask('GET', f'/bus/{bus}')[1]['lastEventId'] for bus in buses]
        site.server.token = site.producer['token']
        return same(counts, [102, 100, 102]) + same(site.server.ask('GET', '/tokens')[0], 403)


def the_peer_of_the_answers_joins_and_has_a_history(_build: str) -> list[str]:
    streams = ['answer.0', 'answer.0.idle1', 'answer.1']
    with answers.redis_site(default_redis(), streams) as site:
        stream_overdue_answers(site, answers.node('redis'))
        with socket.create_connection(('127.0.0.1', site.server.port)) as link, link.makefile('rb') as replies:
            link.sendall(''.join(f'XLEN {name}\r\n' for name in streams).encode())
            return same([int(replies.readline()[1:]) for _ in streams], [102, 100, 102])


def only_the_synced_bullmq_syncs_each_job(_build: str) -> list[str]:
    def ask_server(_peer: str, port: str, *_arguments: object, **_options: object) -> str:
        with socket.create_connection(('127.0.0.1', int(port))) as link, link.makefile('r') as replies:
            link.sendall(b'CONFIG GET appendfsync\r\n')
            return [replies.readline().strip() for _ in range(5)][-1]

    index = rows.REDIS_KINDS.index(default_redis())
    with mock.patch.object(node_jobs, 'run', ask_server):
        return same([node_jobs.SYSTEMS[names[index]]() for names in (node_jobs.SYNCED_PEERS, node_jobs.PEERS)], ['always', 'everysec'])


def a_full_bus_drops_events_only_during_the_run(build: str) -> list[str]:
    with mock.patch.dict(os.environ, variables_of(build)), answers.headway_site(['answer.0'], 3) as site:
        def has_dropped() -> bool:
            return bool(site.server.ask('GET', '/bus/answer.0')[1]['firstEventId'] > 1)

        had_dropped = has_dropped()
        with answers.connect(site.server) as link:
            answers.publish(link, site.producer['token'], 'answer.0', ['x' * 1000] * 40)
        wait_until(has_dropped, 'dropped events')
        return same(had_dropped, False)


def the_capacity_is_found_within_a_tenth(_build: str) -> list[str]:
    problems = []
    for capacity in (1, 7, 399, 400, 1000, 6399):
        tried: list[int] = []
        most, too_many = answers_capacity.search(lambda count: tried.append(count) or count <= capacity, 400)
        if not most <= capacity < too_many <= max(1.1 * most, most + 1) or len(set(tried)) < len(tried):
            problems.append(f'{most} to {too_many} for {capacity}, after {tried}')
    for verdict_of_all in True, False:
        with contextlib.suppress(Failed):
            problems.append(f'a result without a limit: {answers_capacity.search(lambda _: verdict_of_all, 400)}')
    return problems


def late_tokens_fail_a_probe(build: str) -> list[str]:
    """All tokens were due 10 s ago, so the limit alone decides."""
    verdicts = []
    with mock.patch.dict(os.environ, variables_of(build)), answers.headway_site(['answer.0']) as site:
        site.add_buses(['answer.1'])
        for limit_us in 10**9, 10**6:
            load = {**answers.describe_load(1, 50, True), 'answers': 2, 'sharesTimers': True, 'limitUs': limit_us}
            with (answers.started(answers.node('judge'), load | site.readers) as readers,
                  answers.started(answers.PYTHON_PRODUCER, load | site.producer) as producer):
                for process in readers, producer:
                    print(time.monotonic_ns() // 1000 - 10**7, file=process.stdin, flush=True)
                verdicts.append(json.loads(answers.read_line(readers)))
    return same(verdicts, [True, False])


def invented_results() -> dict:
    """Of all published rows. Every number is 7, so that some goals are met and some missed, but Valkey has 8."""
    machine = {**report.machine(), 'file_system': 'ext4 with its journal'}
    results = {'commit': 'a', 'machine': machine, 'versions': defaultdict(lambda: '1.2'), 'rows': {}}
    for row in bench.shown_on_page(rows.all_rows()):
        numbers = {*row.columns, *(figure.number for figure in figures.FIGURES)}
        row.runs = {name: lambda scale, name=name: Sevens(dict.fromkeys(numbers, 8 if 'valkey' in name else 7), foreign_share=0)
                    for name in row.runs}
        results['rows'][row.name] = measure_row(row, rows.Scale(), False)
    return results


def published(*parts: dict) -> tuple[str, str]:
    """The page and the README, or the refusal and nothing."""
    root = os.path.dirname(os.path.dirname(HERE))
    with tempfile.TemporaryDirectory() as folder:
        os.mkdir(f'{folder}/docs')
        for name in ('README.md', 'docs/performance.md'):
            shutil.copy(f'{root}/{name}', f'{folder}/{name}')
        try:
            page.publish(folder, list(parts), bench.shown_on_page(rows.all_rows()))
        except SystemExit as refusal:
            return str(refusal), ''
        return tap.read(folder, 'docs/performance.md'), tap.read(folder, 'README.md')


def the_page(_build):
    text, readme = published(invented_results())
    lines = page.read_tables(text)
    seven, eight = '7.0 jobs/s (7.0 to 7.0)', '8.0 jobs/s (8.0 to 8.0)'
    quote = '| A Node.js worker, one job at a time | 7.0 jobs/s | BullMQ 1.2 on Valkey 1.2 that syncs: 8.0 jobs/s; BullMQ 1.2 on Valkey 1.2: 8.0 jobs/s |'
    return (same(lines['4 workers in C, one job at a time'][1:],
                 [seven, f'Valkey 1.2: {eight}; NATS JetStream 1.2: {seven}', '0.88 (0.88 to 0.88); 1.0 (1.0 to 1.0)']) +
            # The best peer has the highest rate, but the lowest time or size.
            same(lines['From Node.js, median delay'][2], 'Redis 1.2: 7.0 µs (7.0 to 7.0)') +
            same(lines['The same on full buses'][2], 'Redis 1.2: 7.0 bytes (7.0 to 7.0)') +
            same((quote in readme, 'one run of commit a.' in text), (True, True)) +
            same(len({figure.work for figure in figures.FIGURES}), len(figures.FIGURES)) +
            same([line[4:] for line in text.partition('<!-- end')[0].splitlines() if line.startswith('### ')], list(figures.SECTIONS)))


def a_plain_run_measures_only_what_is_published(_build: str) -> list[str]:
    def choose(**options: object) -> dict[str, rows.Row]:
        arguments = argparse.Namespace(**{'rows': None, 'all': False, 'list': False, **options})
        return {row.name: row for row in bench.choose(rows.all_rows(), arguments)}

    plain, named = choose(), choose(rows='cost-publish,stalled')
    return (same(set(plain), {figure.row for figure in figures.FIGURES}) +
            same((set(plain['publish-streamed'].runs), len(plain['publish-streamed'].goals)), ({'headway-lines', 'redis', 'valkey', 'nats'}, 2)) +
            same([set(row.runs) for row in named.values()], [{'without', 'with'}, set(plain['cost-publish'].runs)]) +
            same(len(choose(rows='publish-streamed', all=True)['publish-streamed'].goals), 3))


def the_readme_quotes_the_page(_build: str) -> list[str]:
    root = os.path.dirname(os.path.dirname(HERE))
    table = page.headlines(tap.read(root, 'docs/performance.md'))
    return [] if table in tap.read(root, 'README.md') else [f'README.md lacks:\n{table}']


def the_readme_has_both_peers_of_publish(_build: str) -> list[str]:
    lines = page.read_tables(published(invented_results())[1])
    both = 'GDBus broadcast on dbus-broker 1.2: 7.0 µs; sd-bus broadcast on dbus-broker 1.2: 7.0 µs'
    wanted = {'CPU time of `publish()` in C, one subscriber': both, 'The same, 100 subscribers': both,
              'SSE to 1000 subscribers, one event at a time': 'Nchan 1.2 on nginx 1.2: 7.0 deliveries/s'}
    return same({work: lines[work][2] for work in wanted}, wanted)


def a_time_has_a_readable_unit(_build: str) -> list[str]:
    wanted = {((35_000, 990, 36_000), 'µs'): '35 ms (0.99 to 36)', ((990,), 'µs'): '990 µs (990 to 990)', ((0.03,), 's'): '30 ms (30 to 30)',
              ((20,), 's'): '20 s (20 to 20)', ((0.5,), 'µs'): '0.50 µs (0.50 to 0.50)', ((12_000,), 'bytes'): '12 000 bytes (12 000 to 12 000)'}
    return same({key: page.quantity(*key) for key in wanted}, wanted)


def only_sound_results_are_published(_build: str) -> list[str]:
    whole = invented_results()
    first = {**whole, 'rows': {name: row for name, row in whole['rows'].items() if name != 'jobs-1'}}

    def second(row: dict | None = None, **changes: object) -> dict:
        return {**whole, 'rows': {'jobs-1': {**whole['rows']['jobs-1'], **(row or {})}}, **changes}

    failed = whole['rows']['jobs-1']['contenders'] | {'redis': {'problem': 'it crashed'}}
    unjournaled = {**whole, 'machine': {**whole['machine'], 'file_system': 'ext4 without a journal'}}
    cases = {'no journal': [unjournaled], '--rows=jobs-1': [first], '4 undisturbed rounds': [first, second({'rounds': 4})],
             'of 1.9 s': [first, second({'seconds': 1.9})],
             'trial': [first, second({'is_trial': True})], 'it crashed': [first, second({'contenders': failed})],
             'their commit': [first, second(commit='b')], 'their versions': [first, second(versions={'redis': '0.1'})],
             'their machine': [first, second(machine={})], 'uncommitted': [{**whole, 'commit': None}]}
    refusals = {reason: published(*parts) for reason, parts in cases.items()}
    return ([f'no refusal with "{reason}"' for reason, (text, readme) in refusals.items() if readme or reason not in text] +
            same(published(second({'rounds': 4}), first, second()), published(whole)))


def two_digits(_build: str) -> list[str]:
    wanted = {(4_149_000, ''): '4 100 000', (9960, ''): '10 000', (2660, ''): '2700', (10.8, ''): '11', (0.996, ''): '1.0',
              (0.0295, ''): '0.029',
              (0, ''): '0', (-2.01, ''): '-2.0', (0.999,
                                                  '>= 1'): '0.99', (1.38, '>= 1.4'): '1.3', (1.41, '>= 1.4'): '1.4', (10.2, '<= 10'): '11'}
    return same({key: page.two_digits(*key) for key in wanted}, wanted)


def the_newest_redis_and_valkey_are_found(_build: str) -> list[str]:
    banners = ('Redis server v=7.0.15', 'Valkey server v=9.1.0', 'Redis server v=8.10.0', 'Redis server v=8.8.0')
    with tempfile.TemporaryDirectory() as folder:
        for number, banner in enumerate(banners):
            os.mkdir(f'{folder}/{number}')
            with open(f'{folder}/{number}/redis-server', 'w', encoding='ascii') as file:
                file.write(f'#!/bin/sh\necho {banner} sha=0\n')
            os.chmod(file.name, 0o755)
        with mock.patch.dict(os.environ, PATH=':'.join(f'{folder}/{number}' for number in range(len(banners)))):
            found = newest_redis_programs.__wrapped__()
    return (same(found, {'redis': (f'{folder}/2/redis-server', '8.10.0'), 'valkey': (f'{folder}/1/redis-server', '9.1.0')}) +
            same(versions.label('valkey-16', {'valkey': '9.1.0'}), 'Valkey 9.1.0'))


def one_of_redis_and_valkey_is_enough(_build: str) -> list[str]:
    def unneeded(_scale: rows.Scale) -> dict:
        raise Unneeded('valkey-server is not installed')

    runs = {'a': lambda scale: {'n': 6, 'foreign_share': 0}, 'redis': lambda scale: {'n': 2, 'foreign_share': 0}, 'valkey': unneeded}
    result = measure_row(row_of(runs, rows.Goal('work', rows.ratio('n', 'a', ('redis', 'valkey')), '>= 1')), SCALE, False)
    return same((list(result['contenders']), result['goals'][0]['value']), (['a', 'redis'], 3))


def a_disturbed_round_is_replaced(_build: str) -> list[str]:
    shares = [0, *[1] * (1 + bench.DIRTY_TRIES), 0]
    result = measure_row(row_of({'a': lambda scale: {'n': 1, 'foreign_share': shares.pop(0)}}), rows.Scale(0, 0, 2), False)
    return same((result['rounds'], shares), (2, []))


def a_backlog_grows_until_it_lasts(_build: str) -> list[str]:
    counts = []
    for _ in range(2):
        timed.drain_long_enough(rows.Scale(), 'a', 100, lambda count: counts.append(count) or {'jobs_per_s': 1000})
    return same([count >= 2000 for count in counts], [False, True, True])


def arguments_that_mean_nothing(build):
    wanted = {'--seconds=0': 2, '--seconds=-1': 2, '--repetitions=0': 2, '--rows=': 1, '--rows=nothing': 1, '--docs=/nonexistent': 1,
              '--docs=/etc/passwd': 1}
    found = {}
    for argument in wanted:
        done = subprocess.run([sys.executable, os.path.join(HERE, 'bench.py'), f'--build={build}', '--list', argument],
                              capture_output=True, text=True,
                              timeout=100, check=False)
        found[argument] = done.returncode if 'Traceback' not in done.stderr else done.stderr
    return same(found, wanted)


def main(build):
    out = tap.Tap()
    checks = [goals, peers_that_are_missing, dirty_runs, medians, goals_compare_what_ran_in_the_same_round, arguments_that_mean_nothing,
              the_page, only_sound_results_are_published, a_plain_run_measures_only_what_is_published, two_digits,
              the_readme_quotes_the_page, the_readme_has_both_peers_of_publish, a_time_has_a_readable_unit,
              the_newest_redis_and_valkey_are_found,
              one_of_redis_and_valkey_is_enough, a_disturbed_round_is_replaced, the_threads_of_the_disk_are_no_disturbance,
              a_backlog_grows_until_it_lasts, answers_have_a_token_and_a_history, the_capacity_is_found_within_a_tenth,
              late_tokens_fail_a_probe, a_full_bus_drops_events_only_during_the_run, real_rows]
    # Only scripts/bench.sh installs the peers, so as in real_rows, the other checks do without them.
    if newest_redis_programs() and os.path.exists(f'{HERE}/node_modules/ioredis'):
        checks += [the_peer_of_the_answers_joins_and_has_a_history, only_the_synced_bullmq_syncs_each_job]
    for check in checks:
        name = check.__name__.replace('_', '-')
        try:
            out.check(name, check(build))
        except Missing as reason:
            out.skip(name, str(reason))
    return out.finish()


if __name__ == '__main__':
    sys.exit(main(sys.argv[1]))
