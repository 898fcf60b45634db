# SPDX-License-Identifier: LGPL-2.1-or-later
"""Writes the figures of docs/performance.md and README.md, between `<!-- bench: NAME -->` and `<!-- end -->`."""
import dataclasses
import os
import re
import textwrap

from report import all_goals, bound_text, number_text, spread_text, value_text


@dataclasses.dataclass
class Figure:
    """One line of the summary: a number of one row, for Headway and for its peers."""
    work: str
    row: str
    number: str
    unit: str
    ours: str
    peers: dict[str, str] = dataclasses.field(default_factory=dict)  # label: contender
    is_headline: bool = False


DELIVERIES = ('deliveries_per_s', 'deliveries/s')
EVENTS = ('events_per_s', 'events/s')
JOBS = ('jobs_per_s', 'jobs/s')
QUEUES = {'Redis streams': 'redis', 'JetStream': 'jetstream'}
SQL_QUEUES = {'pg-boss': 'pg-boss', 'Graphile Worker': 'graphile-worker'}
SUMMARY = [
    Figure('Streamed publishing to 100 subscribers', 'publish-streamed', *DELIVERIES, 'headway-lines', {'Redis': 'redis', 'NATS': 'nats'},
           is_headline=True),
    Figure('SSE to 1000 subscribers, one event at a time', 'sse-1000-100-w1', *DELIVERIES, 'headway',
           {'nchan': 'nchan', 'raw-each': 'raw-each'}),
    Figure('The same, median latency', 'sse-1000-100-w1', 'p50_us', 'µs', 'headway', {'nchan': 'nchan', 'raw-each': 'raw-each'}),
    Figure('SSE to 1000 subscribers, 16 events in flight', 'sse-1000-100-w16', *DELIVERIES, 'headway',
           {'nchan': 'nchan', 'raw-batch': 'raw-batch'}, is_headline=True),
    Figure('The same over HTTPS', 'server-https-w16', *DELIVERIES, 'headway', {'nchan': 'nchan'}),
    Figure('Memory per idle SSE subscriber', 'memory-readers', 'idle_bytes_per_reader', 'bytes', 'headway', {'nchan': 'nchan'}),
    Figure('One HTTP POST per event', 'publish-http', *EVENTS, 'post', {'bare SoupServer': 'bare-http'}),
    Figure('NDJSON over one HTTP request', 'publish-http', *EVENTS, 'lines'),
    Figure('One D-Bus call per event', 'dbus-publish', *EVENTS, 'headway', {'bare GDBus service': 'bare'}),
    Figure('D-Bus publisher socket', 'dbus-publish', *EVENTS, 'publisher'),
    Figure('One D-Bus call per event to 100 subscribers', 'dbus-stream-100', *DELIVERIES, 'stream', {'plain D-Bus signals': 'signals'},
           is_headline=True),
    *(Figure(f'Durable bus, {who} for each sync', 'durable-waiting', *EVENTS, f'waiting-{n}', {'Redis': f'redis-{n}'},
             is_headline=n == 16)
      for n, who in ((1, '1 publisher waiting'), (16, '16 publishers waiting'), (256, '256 publishers waiting'))),
    Figure('Durable bus, streamed publishing', 'durable-memory', *EVENTS, 'durable'),
    Figure('Durable bus, replay over SSE', 'durable-replay', *EVENTS, 'durable'),
    Figure('`headway log -n 20` on a million events', 'history-log', 'last_ms', 'ms', '1000000'),
    Figure('`headway log --json` of a million events', 'history-log', *EVENTS, '1000000'),
    Figure('Consumer group, 4 workers, one job at a time', 'jobs-1', *JOBS, 'headway', QUEUES),
    Figure('Consumer group, 4 workers, batches of 64', 'jobs-64', *JOBS, 'headway', QUEUES, is_headline=True),
    *(Figure(f'Cluster bus, {who} for each commit', 'cluster-waiting', *EVENTS, f'waiting-{n}', {'pgbench': f'pgbench-{n}'})
      for n, who in ((1, '1 publisher waiting'), (256, '256 publishers waiting'))),
    Figure('Cluster bus, 4 Node.js workers, through the leader', 'cluster-jobs', *JOBS, 'leader', SQL_QUEUES),
    Figure('The same through another machine', 'cluster-jobs', *JOBS, 'other'),
    Figure("Cluster bus, wait of a quiet customer's job behind 100 000", 'cluster-jobs-quiet', 'wait_s', 's', 'other', SQL_QUEUES),
    Figure("Cluster bus, until a killed worker's job runs again", 'cluster-jobs-killed', 'wait_s', 's', 'other',
           {'pg-boss (documented: 15 min)': 'pg-boss', 'Graphile Worker (documented: 4 h)': 'graphile-worker'}),
    Figure('Median delay of a quiet publisher during a flood', 'fairness-flood', 'p50_us', 'µs', 'flooded', {'without the flood': 'alone'}),
]
TRIAL = '**These figures come from a trial run on a busy machine and are not representative.**\n\n'


def contenders_shown(row):
    return {name for figure in SUMMARY if figure.row == row for name in (figure.ours, *figure.peers.values())}


def rounded(results, figure, contender, unit=''):
    """To three digits, which is more than two runs agree on."""
    medians = results['rows'][figure.row]['contenders'].get(contender, {}).get('median')
    if not medians:
        return 'not measured'
    return f'{bound_text(medians)}{number_text(float(f"{medians[figure.number]:.3g}"))} {unit}'.strip()


def table(heads, body):
    return '\n'.join('| ' + ' | '.join(cells) + ' |' for cells in [heads, ['---'] * len(heads), *body])


def summary(results, figures):
    return table(['workload', 'Headway', 'compared with'], [
        [figure.work, rounded(results, figure, figure.ours, figure.unit),
         ', '.join(f'{label} {rounded(results, figure, name)}' for label, name in figure.peers.items())] for figure in figures])


def goals(results):
    order = ('missed', 'not measured', 'met', 'no goal')
    found = [{**goal, 'verdict': goal['verdict'].partition(':')[0]} for goal in all_goals(results)]
    counts = {verdict: sum(goal['verdict'] == verdict for goal in found) for verdict in order[:3]}
    text = 'Goals ' + ', '.join(f'{verdict}: {count}' for verdict, count in counts.items() if count) + '.\n\n'
    return text + table(['measurement', 'goal', 'result', 'range', 'verdict'], [
        [goal['work'], f'{goal["limit"]} {goal["unit"]}'.strip() if goal['limit'] else '', value_text(goal), spread_text(goal),
         '**missed**' if goal['verdict'] == 'missed' else goal['verdict']]
        for goal in sorted(found, key=lambda goal: order.index(goal['verdict']))])


def machine(results):
    versions = dict(results['machine'])
    cores, processor, kernel = (versions.pop(key) for key in ('cores', 'processor', 'kernel'))
    rounds = sorted(row['rounds'] for row in results['rows'].values())
    return textwrap.fill(f'Measured with `{results["command"]}` on {cores} cores ({processor}, Linux {kernel}), with '
                         + ', '.join(f'{name} {version}' for name, version in versions.items())
                         + f'. A timed run lasts {results["seconds"]:g} s. The median number of rounds per row is'
                         + f' {rounds[len(rounds) // 2]}, and the smallest is {rounds[0]}.', 100, break_on_hyphens=False)


def write(root, results):
    note = TRIAL if results['is_trial'] else ''
    pages = {
        'docs/performance.md': {'summary': f'{note}{machine(results)}\n\n{summary(results, SUMMARY)}', 'goals': goals(results)},
        'README.md': {'headlines': f'{note}On {results["machine"]["cores"]} cores, shared with the load generator:\n\n'
                                   + summary(results, [figure for figure in SUMMARY if figure.is_headline])},
    }
    for name, sections in pages.items():
        path = os.path.join(root, name)
        with open(path, encoding='utf-8') as file:
            text = file.read()
        for mark, content in sections.items():
            text, count = re.subn(rf'(<!-- bench: {mark} -->\n).*?(<!-- end -->)', lambda found: f'{found[1]}\n{content}\n\n{found[2]}',
                                  text, flags=re.S)
            if count != 1:
                raise SystemExit(f'bench: {path} has {count} marks for {mark}; expected one')
        with open(path, 'w', encoding='utf-8') as file:
            file.write(text)
