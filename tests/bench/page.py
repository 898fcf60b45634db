# SPDX-License-Identifier: LGPL-2.1-or-later
"""Writes the figures of docs/performance.md and README.md, between `<!-- bench: NAME -->` and `<!-- end -->`."""
import dataclasses
import math
import os
import re
import textwrap
from collections.abc import Iterator
from typing import Any

import library_jobs
import node_jobs
import python_jobs
from contenders import REDIS_KINDS
from report import all_goals, fastest, is_met
from rows import redis_names
from timed import ROUNDS, SECONDS
from versions import label

Results = dict[str, Any]


@dataclasses.dataclass
class Figure:
    """One line of the summary: a number of one row, for Headway and for its peers."""
    work: str
    row: str
    number: str
    unit: str
    ours: str
    peers: list[str | tuple[str, ...]] = dataclasses.field(default_factory=list)  # of a tuple, only the fastest is shown
    is_headline: bool = False


DELIVERIES = ('deliveries_per_s', 'deliveries/s')
EVENTS = ('events_per_s', 'events/s')
JOBS = ('jobs_per_s', 'jobs/s')
SUMMARY = [
    Figure('NDJSON to 100 SSE subscribers, 256 in flight', 'publish-streamed', *DELIVERIES, 'headway-lines', [REDIS_KINDS, 'nats'],
           is_headline=True),
    Figure('SSE to 1000 subscribers, one event at a time', 'sse-1000-100-w1', *DELIVERIES, 'headway', ['nchan', 'raw-each']),
    Figure('The same, median latency', 'sse-1000-100-w1', 'p50_us', 'µs', 'headway', ['nchan', 'raw-each']),
    Figure('SSE to 1000 subscribers, 16 events in flight', 'sse-1000-100-w16', *DELIVERIES, 'headway', ['nchan', 'raw-batch'],
           is_headline=True),
    Figure('The same over HTTPS, to 200 subscribers', 'server-https-w16', *DELIVERIES, 'headway', ['nchan']),
    Figure('Memory per idle SSE subscriber', 'memory-readers', 'idle_bytes_per_reader', 'bytes', 'headway', ['nchan']),
    Figure('One HTTP POST per event, one at a time', 'publish-http', *EVENTS, 'post-1'),
    Figure('The same with 16 pipelined requests', 'publish-http', *EVENTS, 'post', ['bare-http']),
    Figure('NDJSON over one HTTP request', 'publish-http', *EVENTS, 'lines'),
    Figure('One D-Bus call per event, one at a time', 'dbus-publish', *EVENTS, 'call-1'),
    Figure('The same with 64 calls in flight', 'dbus-publish', *EVENTS, 'headway', ['bare']),
    Figure('D-Bus publisher socket', 'dbus-publish', *EVENTS, 'publisher'),
    Figure('D-Bus calls to 100 subscriber sockets, 64 in flight', 'dbus-stream-100', *DELIVERIES, 'stream', ['signals'],
           is_headline=True),
    Figure('Median delay of a quiet publisher during a flood, with `--fair`', 'fairness-flood', 'p50_us', 'µs', 'flooded'),
    Figure('The same without the flood', 'fairness-flood', 'p50_us', 'µs', 'alone'),
    *(Figure(f'Durable bus, {who} for each sync', 'durable-waiting', *EVENTS, f'waiting-{n}', [redis_names(n)], is_headline=n == 16)
      for n, who in ((1, '1 publisher socket waiting'), (16, '16 publisher sockets waiting'), (256, '256 publisher sockets waiting'))),
    Figure('Durable bus, 16 HTTP publishers waiting for each sync', 'durable-waiting', *EVENTS, 'posting-16', [redis_names(16)],
           is_headline=True),
    Figure('Durable bus, streamed publishing', 'durable-streamed', *EVENTS, 'durable'),
    Figure('Durable bus, replay over SSE', 'history-replay', *EVENTS, 'headway'),
    Figure('Replay of the 30 events of one topic among 3000', 'history-topic', 'replay_ms', 'ms', '3000'),
    Figure('The same among 30 000 topics', 'history-topic', 'replay_ms', 'ms', '30000'),
    Figure('Durable publisher, p99 latency during a search for a rare topic', 'history-replay', 'search_p99_us', 'µs', 'headway'),
    Figure('500 SSE pages at once load their own topic, of 5000', 'history-pages', 'load_s', 's', 'headway'),
    Figure('`headway log -n 20` on a million events', 'history-log', 'last_ms', 'ms', '1000000'),
    Figure('`headway log --json` of a million events', 'history-log', *EVENTS, '1000000'),
    *(Figure(f'Jobs, 4 workers in C, {how}', f'jobs-{n}', *JOBS, 'headway', [REDIS_KINDS, 'jetstream'], is_headline=True)
      for n, how in ((1, 'one at a time'), (64, 'batches of 64'))),
    Figure('The same with a million jobs of 1000 principals', 'jobs-backlog', *JOBS, '1000'),
    Figure('Looking up one of a million jobs', 'jobs-lookup', 'lookup_ms', 'ms', '1000000'),
    *(Figure(f'Jobs, a Python worker on libheadway, over {name}', f'library-jobs-{transport}', *JOBS, 'library', ['plain'],
             is_headline=True) for transport, name in library_jobs.TRANSPORTS.items()),
    *(Figure(f'Jobs, a worker of the {language} package, concurrency {n}', f'{row}-jobs-{n}', *JOBS, 'headway', [peers], is_headline=True)
      for language, row, peers in (('Python', 'python', python_jobs.CELERY), ('Node.js', 'node', node_jobs.PEERS))
      for n in (1, 32)),
    *(Figure(f'Cluster bus, {who} for each commit', 'cluster-waiting', *EVENTS, f'waiting-{n}', [f'pgbench-{n}'])
      for n, who in ((1, '1 publisher waiting'), (256, '256 publishers waiting'))),
    Figure('Cluster jobs, 4 Node.js workers, through the leader', 'cluster-jobs', *JOBS, 'leader', ['pg-boss', 'graphile-worker']),
    Figure('The same through another headwayd', 'cluster-jobs', *JOBS, 'other'),
]
# These have no place beside a figure, because they affect Headway too.
PLATFORM = ('GLib', 'libsoup', 'dbus-daemon', 'PostgreSQL', 'Python', 'Node.js')


def contenders_shown(row):
    groups = [names for figure in SUMMARY if figure.row == row for names in (figure.ours, *figure.peers)]
    return {name for names in groups for name in ([names] if isinstance(names, str) else names)}


def two_digits(value: float, limit: str = '') -> str:
    """Two runs rarely agree on a third digit. A value that misses @limit is never rounded to one that meets it."""
    rounded = float(f'{value:.2g}')
    if limit and value and is_met(limit, rounded) and not is_met(limit, value):
        step = 10.0 ** (math.floor(math.log10(abs(value))) - 1)
        rounded = (math.floor if limit.startswith('>') else math.ceil)(value / step) * step
    if abs(rounded) >= 10_000:
        return f'{rounded:,.0f}'.replace(',', ' ')
    return f'{rounded:.{max(1 - math.floor(math.log10(abs(rounded))), 0) if rounded else 0}f}'


def table(heads, body):
    return '\n'.join('| ' + ' | '.join(cells) + ' |' for cells in [heads, ['---'] * len(heads), *body])


def summary(results: Results, figures: list[Figure], has_ranges: bool) -> str:
    def cell(figure: Figure, names: str | tuple[str, ...], unit: str = '') -> str:
        contenders = results['rows'][figure.row]['contenders']
        name = fastest(contenders, names, figure.number)
        values = [numbers[figure.number] for numbers in contenders[name]['all']]
        peer = label(name, results['versions'])
        words = [peer and f'{peer}:', two_digits(contenders[name]['median'][figure.number]), unit,
                 has_ranges and f'({two_digits(min(values))} to {two_digits(max(values))})']
        return ' '.join(filter(None, words))

    return table(['workload', 'Headway', 'compared with'], [
        [figure.work, cell(figure, figure.ours, figure.unit), '; '.join(cell(figure, names) for names in figure.peers)]
        for figure in figures])


def missed_goals(results: Results) -> str:
    def cells(goal: dict[str, Any]) -> list[str]:
        value, lowest, highest = (two_digits(goal[key], goal['limit']) for key in ('value', 'lowest', 'highest'))
        peers = filter(None, (label(name, results['versions']) for name in goal['contenders']))
        return [goal['work'], f'{goal["limit"]} {goal["unit"]}'.strip(), f'{value} {goal["unit"]}'.strip(), f'{lowest} to {highest}',
                '; '.join(peers)]

    goals = all_goals(results)
    missed = [cells(goal) for goal in goals if goal['verdict'] == 'missed']
    if not missed:
        return f'Headway meets all {len(goals)} goals.'
    return (f'Headway meets {len(goals) - len(missed)} of {len(goals)} goals, and misses these:\n\n'
            + table(['measurement', 'goal', 'result', 'range', 'compared with'], missed))


def machine(results: Results) -> str:
    platform = ', '.join(f'{name} {results["versions"][name]}' for name in PLATFORM)
    text = 'Measured on {cores} cores ({processor}, Linux {kernel}), with '.format_map(results['machine'])
    return textwrap.fill(f'{text}{platform}. The lowest and the highest round are in parentheses.', 120, break_on_hyphens=False)


def objections(parts: list[Results], merged: dict[str, Any], wanted: list[str]) -> Iterator[str]:
    """Why these results may not be published."""
    if len(parts) > 1 and not all(part['commit'] for part in parts):
        yield 'a part was measured with uncommitted changes or outside a git checkout, so it cannot be merged'
    for key in 'commit', 'machine', 'versions':
        if any(part[key] != parts[0][key] for part in parts):
            yield f'the parts differ in their {key}'
    if missing := [name for name in wanted if name not in merged]:
        yield f'rows are missing; measure them with --rows={",".join(missing)}'
    for name, row in merged.items():
        if row['is_trial']:
            yield f'{name} is from a trial with --size or --keep-dirty'
        if row['rounds'] < ROUNDS or row['seconds'] < SECONDS:
            yield f'{name} has {row["rounds"]} undisturbed rounds of {row["seconds"]:g} s; expected at least {ROUNDS} of {SECONDS:g} s'
        for contender, found in row['contenders'].items():
            if 'problem' in found:
                yield f'{name} lacks {contender}: {found["problem"]}'


def publish(root: str, parts: list[Results], wanted: list[str]) -> None:
    """Merges the rows @wanted of all @parts, and writes them if they are fit to be published."""
    found = {name: row for part in parts for name, row in part['rows'].items()}
    merged = {name: found[name] for name in wanted if name in found}
    if problems := list(objections(parts, merged, wanted)):
        raise SystemExit('\n    '.join(['bench: these results cannot be published:', *problems]))
    write(root, {**parts[0], 'rows': merged})


def write(root, results):
    pages = {
        'docs/performance.md': {'summary': f'{machine(results)}\n\n{summary(results, SUMMARY, True)}', 'goals': missed_goals(results)},
        'README.md': {'headlines': f'With server and load generator on one machine with {results["machine"]["cores"]} cores:\n\n'
                                   + summary(results, [figure for figure in SUMMARY if figure.is_headline], False)},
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
