# SPDX-License-Identifier: LGPL-2.1-or-later
"""What is measured, row by row, and what is wanted of it.

A row has runs, by the name of a contender; a run is a function of a Scale that returns numbers by name. The runs of a row
take turns, so that their ratios mean something. A goal compares what ran in the same round. figures.py says which rows and
contenders are published; the others run only with --rows or --all.
"""
import dataclasses
import functools
import re
import subprocess
from collections.abc import Callable

import answers
import answers_capacity
import buses
import calls
import celery_jobs
import commands
import cluster
import cluster_answers
import cluster_jobs
import crowd
import durable
import flood
import history
import jobs
import library_jobs
import memory
import node_jobs
import python_jobs
import topics
import web
from contenders import BareHttp, BareService, Failed, Headway, Nats, Nchan, RawSse, Redis, REDIS_KINDS, SERVER_CORE, generate, pinned, tool
from defaults import Broker, DefaultHeadway, DefaultHeadwayOnDaemon, FormerHeadway, LocalRedis, LocalSyncedRedis
from timed import Scale

MIB = 2**20
# Of numbers that do not depend on how busy the machine is.
UNTIMED = {'foreign_share': 0}


@dataclasses.dataclass
class Goal:
    """@value: of a function from (contender, number) to what it was in one round, where a tuple of contenders stands for the
    fastest of them; @limit: `>= 0.9` and the like."""
    work: str
    value: Callable[[Callable[[str, str], float]], float]
    limit: str
    unit: str = ''

    def contenders(self):
        names = set()
        self.value(lambda name, _number: names.update([name] if isinstance(name, str) else name) or 1)
        return names


@dataclasses.dataclass
class Row:
    name: str
    title: str
    runs: dict[str, Callable[[Scale], dict]]
    columns: tuple[str, ...]  # the numbers that the table shows
    goals: list[Goal] = dataclasses.field(default_factory=list)
    repetitions: int = 0  # 0: as the scale says, which a published row needs

    def narrowed(self, names):
        """With only these contenders, and the goals that need no others."""
        return dataclasses.replace(self, runs={name: run for name, run in self.runs.items() if name in names},
                                   goals=[goal for goal in self.goals if goal.contenders() <= names])


def fan(server, *arguments):
    """A run of fan-load against what @server makes."""
    def run(scale):
        with server() as contender:
            return generate('fan-load', *contender.fan_arguments(), f'--seconds={scale.seconds}', f'--warm={scale.warm}', *arguments)
    return run


def dbus(server, target, *arguments):
    """A run of dbus-load; @target: headway or bare."""
    def run(scale):
        with server() as contender:
            return generate('dbus-load', f'--address={contender.address}', f'--target={target}',
                            '--pids=' + ','.join(map(str, contender.pids)),
                            f'--seconds={scale.seconds}', f'--warm={scale.warm}', *arguments)
    return run


def ratio(number, over, under):
    """One contender's number over another's."""
    return lambda of: of(over, number) / max(of(under, number), 1e-9)


def engine(name, patterns, *arguments):
    """A run of a benchmark that prints text; @patterns: number → what stands around it."""
    def run(scale):
        done = subprocess.run(pinned(SERVER_CORE, tool(name), *arguments), capture_output=True, text=True, timeout=300, check=False)
        values = {}
        for key, pattern in patterns.items():
            found = re.search(pattern, done.stdout)
            if found is None:
                raise Failed(f'{name} does not print {key}: {done.stdout[-300:]}{done.stderr[-300:]}')
            values[key] = float(found.group(1))
        return values
    return run


# --- SSE ------------------------------------------------------------------------------------------

POST = Headway
LINES = lambda: Headway('event-lines')  # noqa: E731
RATE = ('deliveries_per_s', 'p50_us', 'p99_us', 'server_cpu_per_million_s')


def sse_goals(readers, size, window):
    deliveries = 'deliveries_per_s'
    work = f'SSE, {readers} subscribers, W={window}'
    if (window, size, readers) == (1, 100, 1000):
        return [Goal(f'{work}, vs. the physical limit', ratio(deliveries, 'headway', 'raw-each'), '>= 0.90'),
                Goal(f'{work}, vs. Nchan', ratio(deliveries, 'headway', 'nchan'), '>= 1.5')]
    if (window, size, readers) == (1, 100, 5000):
        return [Goal(f'{work}, vs. Nchan', ratio(deliveries, 'headway', 'nchan'), '>= 1.5')]
    if (window, size, readers) == (16, 100, 1000):
        return [Goal(f'{work}, vs. the physical limit', ratio(deliveries, 'headway', 'raw-batch'), '>= 0.80'),
                Goal(f'{work}, vs. Nchan', ratio(deliveries, 'headway', 'nchan'), '>= 5')]
    return []


def sse_rows():
    for readers in (100, 1000, 5000):
        for size in (100, 1024):
            for window in (1, 16, 256):
                load = (f'--readers={readers}', f'--bytes={size}', f'--window={window}')
                runs = {'headway': fan(POST, *load)}
                if window > 1:
                    runs['headway-lines'] = fan(LINES, *load)
                    runs['raw-batch'] = fan(lambda: RawSse('batch'), *load)
                runs |= {'raw-each': fan(lambda: RawSse('each'), *load), 'nchan': fan(Nchan, *load)}
                goals = sse_goals(readers, size, window)
                yield Row(f'sse-{readers}-{size}-w{window}', f'SSE, {readers} readers, {size} B, W={window}', runs, RATE, goals)
        load = (f'--readers={readers}', '--rate=30', '--window=1000')
        yield Row(f'sse-{readers}-30hz', f'SSE, {readers} readers, 100 B, 30 events a second, open loop',
                  {'headway': fan(POST, *load), 'raw-each': fan(lambda: RawSse('each'), *load), 'nchan': fan(Nchan, *load)},
                  ('p50_us', 'p99_us', 'server_cpu_per_million_s'))


# --- Publishing -----------------------------------------------------------------------------------

def publish_rows():
    load = ('--readers=100', '--window=256')
    yield Row('publish-streamed', 'streamed publish to 100 readers, 100 B, W=256',
              {'headway-lines': fan(LINES, *load), 'publisher': dbus(Headway, 'headway', '--publish=publisher', *load),
               **{kind: fan(lambda kind=kind: Redis(kind), *load) for kind in REDIS_KINDS}, 'nats': fan(Nats, *load),
               'raw-batch': fan(lambda: RawSse('batch'), *load), 'nchan': fan(Nchan, *load)},
              ('events_per_s', *RATE),
              [Goal('SSE, 100 subscribers, W=256, NDJSON, vs. Redis or Valkey', ratio('deliveries_per_s', 'headway-lines', REDIS_KINDS),
                    '>= 0.7'),
               Goal('Publisher socket to 100 `OpenStream` subscribers vs. Redis or Valkey',
                    ratio('deliveries_per_s', 'publisher', REDIS_KINDS), '> 1'),
               Goal('SSE, 100 subscribers, W=256, NDJSON, vs. NATS', ratio('deliveries_per_s', 'headway-lines', 'nats'), '> 1')])
    load = ('--readers=0', '--window=16', '--keys')
    yield Row('publish-http', 'publish by HTTP to nobody, 100 B',
              {'post': fan(POST, *load), 'bare-http': fan(BareHttp, *load), 'post-1': fan(POST, '--readers=0', '--window=1', '--keys'),
               'lines': fan(LINES, '--readers=0', '--window=1000000000')},
              ('events_per_s', 'server_cpu_per_million_s'),
              [Goal('HTTP POST vs. a bare SoupServer', ratio('events_per_s', 'post', 'bare-http'), '>= 0.9'),
               Goal('NDJSON vs. POSTs to a bare SoupServer', ratio('events_per_s', 'lines', 'bare-http'), '>= 20')])


def dbus_rows():
    events = 'events_per_s'
    yield Row('dbus-publish', 'Publish calls with nobody reading, 64 under way',
              {'headway': dbus(Headway, 'headway'), 'bare': dbus(BareService, 'bare'), 'call-1': dbus(Headway, 'headway', '--window=1'),
               'many-64': dbus(Headway, 'headway', '--publish=many', '--window=512'),
               'publisher': dbus(Headway, 'headway', '--publish=publisher', '--window=4096')},
              (events, 'server_cpu_per_million_s'),
              [Goal('D-Bus `Publish` vs. a bare GDBus service', ratio(events, 'headway', 'bare'), '>= 0.9'),
               Goal('Publisher socket vs. calls to a bare GDBus service', ratio(events, 'publisher', 'bare'), '>= 40')])
    for readers in (1, 10, 100):
        load = (f'--readers={readers}',)
        goals = [Goal('`OpenStream`, 100 subscribers, vs. plain signals', ratio('deliveries_per_s', 'stream', 'signals'), '>= 10'),
                 Goal('`OpenStream`, 100 subscribers, CPU time vs. plain signals', ratio('total_cpu_per_million_s', 'stream', 'signals'),
                      '<= 0.125')]
        yield Row(f'dbus-stream-{readers}', f'one Publish call per event (or lines), {readers} readers on the message bus',
                  {'stream': dbus(Headway, 'headway', *load),
                   'stream-lines': dbus(Headway, 'headway', '--publish=publisher', '--window=256', *load),
                   'headway-signals': dbus(Headway, 'headway', '--sink=signals', *load),
                   'signals': dbus(BareService, 'bare', '--sink=signals', *load)},
                  ('deliveries_per_s', 'p50_us', 'p99_us', 'total_cpu_per_million_s'), goals if readers == 100 else [])
    for principals in (1, 10, 100):
        load = (f'--principals={principals}',)
        yield Row(f'dbus-handler-{principals}', f'a trivial handler, {principals} principals',
                  {'headway': dbus(Headway, 'headway', *load), 'bare': dbus(BareService, 'bare', *load)},
                  ('handled_per_s', 'server_cpu_per_million_s'),
                  [Goal('A handler vs. bare D-Bus calls', ratio('handled_per_s', 'headway', 'bare'), '>= 0.8')] if principals == 1 else [])


def call_rows():
    def row(name, title, most, ours, peers, others=None, columns=('publisher_us', 'servers_us', 'readers_us')):
        goal = Goal(f'CPU time of {title} vs. {" or ".join(peers)}', ratio('cpu_us', 'headway', tuple(peers)), f'<= {most}')
        return Row(f'cost-{name}', title, {'headway': ours, **peers, **(others or {})}, ('cpu_us', *columns), [goal])

    def synced(way, **load):
        return {kind: run(lambda kind=kind: LocalSyncedRedis(kind), way, **load) for kind in REDIS_KINDS}

    def on_disk():
        return DefaultHeadway('durable')

    run, paced, many = calls.Run, {'interval_us': 1000}, {'interval_us': 20_000, 'n_readers': 100}
    yield row('publish', '`publish()` in C', 0.7, run(DefaultHeadway, 'library', 'library', **paced),
              {'gdbus': run(Broker, 'gdbus', 'gdbus', **paced)},
              {'start-signals': run(DefaultHeadway, 'library', 'start-signals', **paced),
               'sd-bus': run(Broker, 'sd-bus', 'sd-bus', **paced)})
    yield Row('cost-call', 'one awaited `Publish` from sd-bus',
              {'headway': run(DefaultHeadway, 'call', **paced), 'former': run(FormerHeadway, 'call', **paced)},
              ('cpu_us', 'publisher_us', 'servers_us'))
    floods = {'dbus-broker': DefaultHeadway, 'dbus-daemon': DefaultHeadwayOnDaemon, 'former': FormerHeadway}
    yield Row('dbus-flood', 'a quiet call behind 60 000 that await no reply',
              {name: functools.partial(calls.wait_behind_flood, server) for name, server in floods.items()}, ('longest_ms',))
    yield row('burst', 'a burst of `publish_async()`', 0.25, run(DefaultHeadway, 'async', 'library'),
              {'gdbus': run(Broker, 'gdbus', 'gdbus')})
    yield row('pygobject', '`publish()` in PyGObject', 2, run(DefaultHeadway, 'pygobject', 'library', **paced),
              {'redis-py': run(LocalRedis, 'redis-py', 'redis', **paced)})
    yield row('python', '`publish()` of the Python package', 1.5, run(DefaultHeadway, 'package', 'library', **paced),
              {'redis-py': run(LocalRedis, 'redis-py', 'redis', **paced)})
    yield row('await', '`await publish()` of the Python package', 1.5, run(DefaultHeadway, 'package-asyncio', 'library', **paced),
              {'redis-py': run(LocalRedis, 'redis-py-asyncio', 'redis', **paced)})
    yield row('durable', 'a durable `publish()`', 2.3, run(on_disk, 'library', **paced), synced('xadd', **paced))
    yield row('durable-burst', 'a durable burst of `publish_async()`', 4.5, run(on_disk, 'async'), synced('xadd-pipelined'),
              {'publisher': run(on_disk, 'publisher')})
    yield row('subscribers', 'single events to 100 subscribers', 1.3, run(DefaultHeadway, 'library', 'library', **many),
              {'sd-bus': run(Broker, 'sd-bus', 'sd-bus', **many)},
              {'start-signals': run(DefaultHeadway, 'library', 'start-signals', **many),
               'gdbus': run(Broker, 'gdbus', 'gdbus', **many)})
    yield row('asyncio', 'a burst to the Python package on asyncio', 1.5, run(DefaultHeadway, 'publisher', 'package'),
              {'redis-py': run(LocalRedis, 'redis', 'redis-py')})
    yield row('pages', '16 000 pages that reconnect', 3, crowd.of_headway, {'nchan': crowd.of_nchan}, columns=())


# --- Events on the disk ---------------------------------------------------------------------------

def publishers(count):
    return '1 publisher' if count == 1 else f'{count} publishers'


def redis_names(count):
    return tuple(f'{kind}-{count}' for kind in REDIS_KINDS)


def durable_rows():
    rate = 'events_per_s'
    runs = {'bare-sync': lambda scale: generate('bare-sync', str(scale.seconds)), 'posting-16': lambda scale: durable.posting(scale, 16)}
    for n in (1, 16, 256):
        runs |= {f'waiting-{n}': lambda scale, n=n: durable.waiting(scale, n),
                 **{f'{kind}-{n}': lambda scale, n=n, kind=kind: durable.waiting_for_redis(scale, n, kind) for kind in REDIS_KINDS},
                 f'sqlite-{n}': lambda scale, n=n: durable.waiting_for_sqlite(scale, n)}
    yield Row('durable-waiting', 'publishers that each wait for the disk, 200 B; Redis streams; bare SQLite; a loop that writes and syncs',
              runs, (rate,),
              [Goal(f'Durable, {publishers(n)}, vs. Redis or Valkey', ratio(rate, f'waiting-{n}', redis_names(n)), f'>= {least}')
               for n, least in ((1, 0.8), (16, 1.4), (256, 1.5))]
              + [Goal('Durable, 16 HTTP publishers, vs. Redis or Valkey', ratio(rate, 'posting-16', redis_names(16)), '>= 1')])
    yield Row('durable-bytes', 'bytes to the disk for an event of 200 B, from one publisher that waits',
              {name: lambda scale, name=name: durable.bytes_written(scale, name == 'keyed') for name in ('keyed', 'plain')}, ('bytes_per_event',),
              [Goal('Bytes to the disk with an idempotency key vs. without', ratio('bytes_per_event', 'keyed', 'plain'), '<= 1.1')])
    yield Row('durable-streamed', 'streamed events, 200 B, on a durable bus and in memory',
              {storage: dbus(lambda storage=storage: durable.Durable(storage), 'headway', '--publish=publisher', '--window=16384',
                             '--bytes=200')
               for storage in ('durable', 'memory')}, (rate, 'server_cpu_per_million_s'))
    yield Row('durable-import', '100 000 events of 200 B in one request, with and without keys; a pipeline to Redis streams',
              {**{name: functools.partial(durable.importing, has_keys=name == 'keyed') for name in ('keyed', 'plain')},
               **{kind: functools.partial(durable.importing_into_redis, kind=kind) for kind in REDIS_KINDS}}, (rate,))
    yield Row('durable-buses', '64 publishers that wait, on one durable bus and on 64',
              {f'buses-{n}': lambda scale, n=n: durable.waiting(scale, 64, n) for n in (1, 64)}, (rate, 'p99_us', 'slowest_us'),
              [Goal('Slowest reply with 64 durable buses vs. 1', ratio('slowest_us', 'buses-64', 'buses-1'), '<= 3')])
    yield Row('durable-slow', 'a bus in memory, while a sync of the disk hangs',
              {mode: lambda scale, mode=mode: durable.beside_a_disk(scale, mode) for mode in ('well', 'slow')}, (rate, 'info_ms'),
              [Goal('Memory bus while a disk sync hangs vs. a normal disk', ratio(rate, 'slow', 'well'), '>= 0.95'),
               Goal('`headway info` while a disk sync hangs', lambda of: of('slow', 'info_ms'), '<= 10', 'ms')])


def cluster_rows():
    rate = 'events_per_s'
    runs = {'across': cluster.across}
    for n in (1, 16, 256):
        runs |= {f'waiting-{n}': lambda scale, n=n: cluster.waiting(scale, n), f'pgbench-{n}': lambda scale, n=n: cluster.pgbench(scale, n),
                 f'bare-commit-{n}': lambda scale, n=n: cluster.pgbench(scale, n, cluster.BARE_COMMIT)}
    runs['bare-server-256'] = lambda scale: cluster.waiting_for_bare_cluster(scale, 256)
    yield Row('cluster-waiting', 'publishers that each wait for two PostgreSQL servers, 200 B; pgbench with such batches', runs, (rate,),
              [Goal('Cluster, 1 publisher, vs. pgbench', ratio(rate, 'waiting-1', 'pgbench-1'), '>= 0.8'),
               Goal('Cluster, latency to a second headwayd vs. one commit', ratio(rate, 'pgbench-1', 'across'), '<= 3')])
    yield Row('cluster-stopped', 'a bus in memory, while the database is stopped by SIGSTOP',
              {mode: lambda scale, mode=mode: cluster.beside_a_database(scale, mode == 'stopped') for mode in ('well', 'stopped')}, (rate,),
              [Goal('Memory bus with PostgreSQL frozen vs. running', ratio(rate, 'stopped', 'well'), '>= 0.95')])
    yield Row('cluster-answers', 'users who stream 30 events a second from one machine to another, on their own buses or a shared one',
              cluster_answers.RUNS, ('p50_ms', 'p99_ms'))


def cluster_job_rows():
    rate, peers = 'jobs_per_s', tuple(cluster_jobs.PEERS)
    runs = {name: lambda scale, name=name: cluster_jobs.rate(scale, name) for name in (*cluster_jobs.MACHINES, *peers)}
    runs |= {f'{name}-job-load': lambda scale, name=name: cluster_jobs.rate_of_server(scale, name) for name in cluster_jobs.MACHINES}
    yield Row('cluster-jobs', '4 Node.js workers that do nothing, jobs of 100 B in batches, on two PostgreSQL servers', runs, (rate,),
              [Goal(f'Cluster jobs through {where} vs. the faster of pg-boss and Graphile Worker', ratio(rate, name, peers), '>= 1.2')
               for name, where in (('leader', 'the leader'), ('other', 'another headwayd'))])
    yield Row('cluster-jobs-quiet', 'the wait of one job behind 100 000 of another customer, 4 workers with default settings',
              {name: lambda scale, name=name: cluster_jobs.quiet(scale, name) for name in cluster_jobs.WAITING}, ('wait_s',), repetitions=1)
    yield Row('cluster-jobs-killed', 'from kill -9 of a worker until its job runs again, with default settings',
              {name: lambda scale, name=name: {**UNTIMED, **cluster_jobs.killed()[name].result()} for name in cluster_jobs.WAITING},
              ('wait_s',), repetitions=1)


# --- History, jobs, servers ------------------------------------------------------------------------

def history_rows():
    def grown(number):
        return lambda of: (of('1000000', number) - of('100000', number)) / MIB

    yield Row('history-log', 'headway log on a durable bus, by the number of events',
              {str(size): lambda scale, size=size: history.log(scale, size) for size in (100_000, 1_000_000)},
              ('start_ms', 'last_ms', 'since_ms', 'all_ms', 'command_bytes', 'daemon_bytes'),
              [Goal('Extra startup time after a crash, with 1 000 000 events vs. 100 000',
                    lambda of: of('1000000', 'start_ms') - of('100000', 'start_ms'), '<= 100', 'ms'),
               Goal('`log -n 20`, time on 1 000 000 events vs. 100 000', ratio('last_ms', '1000000', '100000'), '<= 2'),
               Goal('`log --since`, time on 1 000 000 events vs. 100 000', ratio('since_ms', '1000000', '100000'), '<= 2'),
               Goal('Full `log --json`, time for 1 000 000 events vs. 100 000', ratio('all_ms', '1000000', '100000'), '<= 12'),
               Goal('Full `log --json`, extra memory of the command for ten times the events', grown('command_bytes'), '<= 2', 'MiB'),
               Goal('Full `log --json`, extra memory of headwayd for ten times the events', grown('daemon_bytes'), '<= 2', 'MiB')])
    yield Row('history-replay',
              'a million events to one SSE reader; a publisher that waits for the disk, beside 64 such readers and a search',
              {'headway': history.replays}, ('events_per_s', 'alone_p99_us', 'replays_p99_us', 'search_p99_us', 'grown_bytes'),
              [*(Goal(f'Publisher p99 during {what} vs. none', lambda of, key=key: of('headway', key) / of('headway', 'alone_p99_us'),
                      '<= 3')
                 for key, what in (('replays_p99_us', '64 replays from disk'), ('search_p99_us', 'a search for a rare topic'))),
               Goal('Memory growth during 64 replays from disk', lambda of: of('headway', 'grown_bytes') / MIB, '<= 40', 'MiB')])
    yield Row('history-topic', 'replaying the 30 events of one topic of a durable bus, by the number of topics',
              {str(n): lambda scale, n=n: topics.replay(scale, n) for n in (3000, 30_000)}, ('replay_ms',),
              [Goal('Time to replay one topic among 30 000 vs. among 3000', ratio('replay_ms', '30000', '3000'), '<= 2')])
    yield Row('history-pages', '500 SSE pages at once, each with its own topic of a durable bus with 5000 topics of 30 events',
              {'headway': topics.pages}, ('load_s',),
              [Goal('Time until 500 pages have each loaded their own topic of 5000', lambda of: of('headway', 'load_s'), '<= 2', 's')])
    yield Row('history-fair', 'headway sub --fair replays a million events, by the number of principals',
              {str(n): lambda scale, n=n: history.fair_replay(scale, n) for n in (1, 1000)}, ('first_ms', 'events_per_s'), repetitions=1)


JOB_PEERS = (*REDIS_KINDS, 'jetstream')


def job_rows():
    rate = 'jobs_per_s'
    for batch, how, least in ((1, 'one at a time', 1.1), (64, 'in batches of 64', 1.5)):
        yield Row(f'jobs-{batch}', f'4 workers in C that do nothing, jobs of 100 B {how}',
                  {name: lambda scale, name=name, batch=batch: jobs.rate(scale, name, batch) for name in ('headway', *JOB_PEERS)}, (rate,),
                  [Goal(f'Jobs {how} vs. the fastest of Redis, Valkey and JetStream', ratio(rate, 'headway', JOB_PEERS), f'>= {least}')])
    yield Row('jobs-backlog', 'a backlog of a million jobs, by the number of principals',
              {str(n): lambda scale, n=n: jobs.backlog(scale, n) for n in (1, 1000)}, (rate, 'grown_bytes'),
              [Goal('Memory growth for 1 000 000 jobs of 1000 principals', lambda of: of('1000', 'grown_bytes') / MIB, '<= 48', 'MiB'),
               Goal('Draining 1 000 000 jobs of 1000 principals vs. of 1', ratio(rate, '1000', '1'), '>= 0.5')])
    yield Row('jobs-priorities', 'a backlog of a million jobs, by the number of priorities',
              {str(n): lambda scale, n=n: jobs.backlog(scale, 1, n) for n in (1, 3)}, (rate, 'grown_bytes'),
              [Goal('Draining 1 000 000 jobs of three priorities vs. of one', ratio(rate, '3', '1'), '>= 0.8')])
    yield Row('jobs-calendar', 'the longest pause of the main loop while 10 000 calendar events become due',
              {'headway': jobs.calendar_pause}, ('pause_ms',),
              [Goal('Longest pause while 10 000 calendar events become due', lambda of: of('headway', 'pause_ms'), '<= 50', 'ms')])
    yield Row('jobs-pause', 'the longest pause of the main loop while all jobs fail, are retried, move and are deleted, by their number',
              {str(n): lambda scale, n=n: jobs.pauses(scale, n) for n in (100_000, 200_000)},
              ('fail_ms', 'retry_ms', 'memory_ms', 'durable_ms', 'delete_ms'),
              [Goal('Longest pause while 100 000 jobs fail, are retried, move into memory and back, and are deleted',
                    lambda of: of('100000', 'longest_ms'), '<= 50', 'ms')])
    yield Row('jobs-lookup', 'looking up, listing and cancelling jobs, by the size of the backlog',
              {str(n): lambda scale, n=n: jobs.lookups(scale, n) for n in (1000, 1_000_000)},
              ('lookup_ms', 'page_ms', 'cancel_s', 'pause_ms'),
              [Goal('Time to look up one of 1 000 000 jobs vs. of 1000', ratio('lookup_ms', '1000000', '1000'), '<= 2'),
               Goal('The first page of 1 000 000 jobs vs. of 1000', ratio('page_ms', '1000000', '1000'), '<= 2'),
               Goal('Cancelling 1 000 000 jobs', lambda of: of('1000000', 'cancel_s'), '<= 5', 's'),
               Goal('Longest pause while they are cancelled', lambda of: of('1000000', 'pause_ms'), '<= 50', 'ms')])
    yield Row('jobs-round-trip', 'publishing a job, taking it, acknowledging it with a result and waiting for it',
              {'headway': jobs.round_trips}, ('commits_per_job', 'wait_ms'),
              [Goal('Commits for a job with a result that is awaited', lambda of: of('headway', 'commits_per_job'), '<= 3'),
               Goal('From an acknowledgment to the end of the wait', lambda of: of('headway', 'wait_ms'), '<= 50', 'ms')])
    yield Row('jobs-retrying', 'memory for retrying jobs of 10 kB on a durable bus, by their total size',
              {f'{n}-mb': lambda scale, n=n: {**UNTIMED, **jobs.retrying(scale, n)} for n in (20, 200)}, ('grown_bytes',),
              [Goal('Memory growth for 200 MB of retrying jobs', lambda of: of('200-mb', 'grown_bytes') / MIB, '<= 64', 'MiB')])
    yield Row('jobs-topics', 'draining the jobs of 600 principals, with one topic and with a topic for each job',
              {f'{name}-{n}': lambda scale, n=n,
               name=name: jobs.topics(scale, n, name != 'one', 'topic' if name == 'by-topic' else 'principal')
               for n in (120_000, 360_000) for name in ('one', 'each', 'by-topic')}, ('us_per_job',),
              [Goal('Time per job, of 120 000 with a topic each vs. one topic', ratio('us_per_job', 'each-120000', 'one-120000'), '<= 2'),
               Goal('Time per job, of 120 000 with a topic each in a group with by=topic, vs. one topic',
                    ratio('us_per_job', 'by-topic-120000', 'one-120000'), '<= 2')])


def python_rows():
    rate = 'jobs_per_s'
    for concurrency in (1, 32):
        yield Row(f'python-jobs-{concurrency}', f'a Python worker that does nothing, jobs of 100 B at a concurrency of {concurrency}',
                  {name: lambda scale, name=name, n=concurrency: python_jobs.rate(scale, name, n) for name in python_jobs.SYSTEMS}, (rate,),
                  [Goal(f'Jobs of a Python worker at a concurrency of {concurrency} vs. Celery',
                        ratio(rate, 'headway', python_jobs.CELERY), '>= 3' if concurrency == 1 else '>= 2')])
    yield Row('python-publish', 'publish() of the Python package, one event of 100 B at a time; a plain loop in Python',
              {name: lambda scale, name=name: python_jobs.publish_rate(scale, name) for name in ('headway', 'plain')}, ('events_per_s',),
              [Goal('`publish()` of the Python package vs. a plain loop', ratio('events_per_s', 'headway', 'plain'), '>= 0.8')])
    yield Row('python-jobs-delay', 'from a publish in Python to the start of its handler',
              {name: lambda scale, name=name: python_jobs.delay(scale, name) for name in python_jobs.SYSTEMS}, ('p50_us', 'p99_us'))


def celery_rows():
    def runs(function, *arguments):
        return {name: lambda scale, name=name: function(scale, name, *arguments) for name in celery_jobs.SYSTEMS}

    for name, acks_late, how in ('celery-tasks', False, ''), ('celery-tasks-late', True, ' with `task_acks_late`'):
        yield Row(name, f'a prefork worker of Celery{how}, tasks that do nothing', runs(celery_jobs.rate, acks_late), ('jobs_per_s',),
                  [Goal(f'Celery tasks{how} on Headway vs. on Redis', ratio('jobs_per_s', 'headway', 'celery'), '>= 1.5')])
    yield Row('celery-delay', 'delay() of Celery from one thread, synced to disk', runs(celery_jobs.delay_rate), ('events_per_s',),
              [Goal('`delay()` of Celery on Headway vs. on Redis', ratio('events_per_s', 'headway', 'celery'), '>= 1')])
    yield Row('celery-get', 'delay().get() of Celery with an idle worker, synced to disk', runs(celery_jobs.round_trip), ('p50_us',),
              [Goal('Time of `delay().get()` on Headway vs. on Redis', ratio('p50_us', 'headway', 'celery'), '<= 1')])
    yield Row('celery-chord', 'a chord of 10 000 Celery tasks, from the call to its result, synced to disk', runs(celery_jobs.chord),
              ('wait_s',), [Goal('Time of a chord of 10 000 on Headway vs. on Redis', ratio('wait_s', 'headway', 'celery'), '<= 1')])
    yield Row('celery-quiet', 'the wait of one Celery task behind 10 000 of another tenant', runs(celery_jobs.quiet_wait), ('wait_s',))


def command_rows():
    yield Row('run-batch', '2000 jobs of `true`, two at a time',
              {name: lambda scale, name=name: commands.batch(scale, name) for name in ('headway', *commands.PEERS)}, ('jobs_per_s',),
              [Goal('`headway run --each` vs. GNU parallel', ratio('jobs_per_s', 'headway', 'parallel'), '> 1')])
    yield Row('run-one', '`headway run -- true` on an idle queue', {'headway': commands.single}, ('queue_ms',),
              [Goal('Time until `headway run -- true` returns', lambda of: of('headway', 'queue_ms'), '<= 30', 'ms')])


def library_rows():
    for transport, name in library_jobs.TRANSPORTS.items():
        yield Row(f'library-jobs-{transport}', f'a Python worker on libheadway that does nothing, over {name}; a plain loop in Python',
                  {way: lambda scale, way=way, transport=transport: library_jobs.rate(scale, way, transport) for way in library_jobs.WAYS},
                  ('jobs_per_s', 'cpu_us_per_job', 'switches_per_job'),
                  [Goal(f'Jobs of a Python worker on libheadway over {name} vs. a plain loop', ratio('jobs_per_s', 'library', 'plain'),
                        '>= 0.7')])


def server_rows():
    yield Row('server-buses', 'creating 5000 durable buses from 64 connections', {'headway': web.create_buses}, ('seconds',),
              [Goal('Creating 5000 durable buses from 64 connections', lambda of: of('headway', 'seconds'), '<= 2', 's')])
    for window in (1, 16):
        # The handshakes of 1000 subscribers would take several times as long as the timed run.
        load = ('--readers=200', f'--window={window}')
        yield Row(f'server-https-w{window}', f'SSE over HTTPS, 200 readers, 100 B, W={window}',
                  {'headway': fan(web.HeadwayTls, *load), 'nchan': fan(web.NchanTls, *load)}, RATE,
                  [Goal(f'SSE over HTTPS, 200 subscribers, W={window}, vs. Nchan', ratio('deliveries_per_s', 'headway', 'nchan'), '>= 1')])
    yield Row('server-scheduled', '2000 scheduled events on a durable bus: how late they arrive', {'headway': web.scheduled},
              ('p50_ms', 'p99_ms', 'latest_ms'),
              [Goal('Lateness of 2000 scheduled events, p99', lambda of: of('headway', 'p99_ms'), '<= 50', 'ms')])


# --- Fairness, stalls, memory ---------------------------------------------------------------------

def fairness_rows():
    for principals in (1, 100, 10000):
        load = ('--readers=100', '--window=256', f'--principals={principals}', '--any-order')
        yield Row(f'fairness-{principals}', f'routed against stream, 100 readers, {principals} principals, W=256',
                  {'routed': fan(lambda: Headway('event-lines', 'mode=routed'), *load), 'stream': fan(LINES, *load)}, RATE,
                  [Goal('`routed` mode, 10 000 publishers, vs. `stream` mode', ratio('deliveries_per_s', 'routed', 'stream'), '>= 0.7')]
                  if principals == 10000 else [])
    yield Row('fairness-flood', 'a quiet principal, alone and while another floods tenfold what a fair subscriber takes',
              {'alone': lambda scale: flood.run(scale, is_flooded=False), 'flooded': lambda scale: flood.run(scale, is_flooded=True)},
              ('p50_us', 'p99_us', 'quiet_sent', 'quiet_lost', 'flood_read', 'flood_lost'))


def stalled_rows():
    load = ('--readers=100', '--window=16')
    yield Row('stalled', '100 readers, W=16, without and with one more that never reads',
              {'without': fan(LINES, *load), 'with': fan(LINES, '--stalled=1', *load)}, ('deliveries_per_s', 'p99_us', 'grown_bytes'),
              [Goal('Other subscribers with one stalled vs. none', ratio('deliveries_per_s', 'with', 'without'), '>= 0.95'),
               Goal('Memory growth from a stalled subscriber', lambda of: (of('with', 'grown_bytes') - of('without', 'grown_bytes')) / MIB,
                    '<= 1', 'MiB')])


def memory_rows():
    # Memory is read before the first event, so a longer run would add nothing.
    load = ('--readers=5000', '--rate=30', '--window=1000', '--seconds=0.2')
    yield Row('memory-readers', 'an idle SSE reader, of 5000', {'headway': fan(POST, *load), 'nchan': fan(Nchan, *load)},
              ('idle_bytes_per_reader',),
              [Goal('Memory per idle SSE subscriber, of 5000', lambda of: of('headway', 'idle_bytes_per_reader') / 1024, '<= 3', 'KiB'),
               Goal('Memory per idle SSE subscriber vs. Nchan', ratio('idle_bytes_per_reader', 'headway', 'nchan'), '<= 0.2')])
    for name, title, run, goals in (
            ('subscription', 'a subscription on D-Bus', memory.of_subscription, []),
            ('principal-queue', 'the queue of a principal in a routed subscription, beyond its event', memory.of_principal_queue, []),
            ('ring-event', 'an event kept in the ring, beyond its envelope', memory.of_ring_event,
             [Goal('Memory per event beyond its envelope', lambda of: of('headway', 'bytes'), '<= 64', 'bytes')])):
        yield Row(f'memory-{name}', title, {'headway': lambda scale, run=run: {**UNTIMED, **run(scale)}}, ('bytes',), goals)


def bus_rows():
    kinds = {'memory': 'buses in memory', 'durable': 'durable buses'}
    targets = (('A start with 100 000 {}', 'start_s', '<= 5', 's'),
               ('Processor use of 100 000 idle {}', 'idle_percent', '<= 0.5', '%'),
               ('Memory for each of 100 000 {}', 'bytes', '<= 6000', 'bytes'))
    goals = [Goal(work.format(words), lambda of, kind=kind, number=number: of(kind, number), *limit)
             for kind, words in kinds.items() for work, number, *limit in targets]
    for count in (10000, 100000):
        runs = {kind: lambda scale, kind=kind, n=count: buses.idle(scale, kind, n) for kind in kinds}
        yield Row(f'buses-{count}', f'{count} idle buses with one event each, after a restart', runs,
                  ('start_s', 'start_cpu_s', 'stop_s', 'idle_percent', 'bytes'),
                  goals if count == 100000 else [], repetitions=1 if count == 100000 else 0)


# --- The engine, and growth -----------------------------------------------------------------------

def engine_rows():
    number = r'\s+([\d.]+)'
    rings = {f'ring_{n}_ns': rf'full ring of\s+{n} events:{number} ns' for n in (1000, 10000, 100000, 1000000)}
    yield Row('engine-ring', 'a publish, by events in the ring', {'headway': engine('bench-ring', rings, '5')}, tuple(rings))
    routed = {f'principals_{n}_ns': rf'push \+ pop, {n} principals, backlog 0, ns{number}' for n in (1, 100, 10000)}
    routed |= {f'match_one_of_{n}_ns': rf'matches one of {text} subscriptions, ns{number}' for n, text in ((10, '10'), (10000, '10 000'))}
    yield Row('engine-routed', 'routed push and pop, by principals; a publish that one of many matches',
              {'headway': engine('bench-routed', routed)},
              tuple(routed), repetitions=1)
    matches = {f'subscriptions_{n}_ns': rf'\s{n} subscriptions: index{number} ns' for n in (10, 1000, 10000)}
    yield Row('engine-topics', 'a topic match, by subscriptions',
              {'headway': lambda scale: engine('bench-topic-index', matches, str(scale.seconds))(scale)}, tuple(matches),
              [Goal('Topic match among 10 000 subscriptions', lambda of: of('headway', 'subscriptions_10000_ns'), '<= 250', 'ns')])
    json_text = {'headway_gb_per_s': r'prose\s+1024 bytes:\s+([\d.]+) GB/s',
                 'json_glib_gb_per_s': r'prose\s+1024 bytes:.*json-glib\s+([\d.]+) GB/s'}
    yield Row('engine-json', 'JSON validation of 1 KiB', {'headway': engine('bench-json', json_text)}, tuple(json_text), repetitions=1)
    rates = {f'keys_{n}_ns': rf'\s{n} keys, now\s+\d+: in turn{number} ns' for n in (1, 1000)}
    yield Row('engine-rates', 'a charge of the rate limiter, by keys', {'headway': engine('bench-rate-limiter', rates)}, tuple(rates),
              repetitions=1)


def node_rows():
    def row(name, title, measurement, concurrency, synced=None, unsynced=None):
        """@synced, @unsynced: the least ratio to each kind of BullMQ."""
        kinds = (('that syncs', node_jobs.SYNCED_PEERS, synced), ('that does not sync', node_jobs.PEERS, unsynced))
        return Row(f'node-{name}', f'Node.js, jobs of 100 B: {title}',
                   {system: functools.partial(node_jobs.rate, system=system, measurement=measurement, concurrency=concurrency)
                    for system in node_jobs.SYSTEMS}, ('jobs_per_s',),
                   [Goal(f'Node.js, {title}, vs. BullMQ {kind}', ratio('jobs_per_s', 'headway', peers), f'>= {least}')
                    for kind, peers, least in kinds if least])

    for callers, least in (1, 1.5), (8, 2), (64, 2.5):
        yield row(f'add-{callers}', f'adding with {publishers(callers)}', 'add', callers, synced=least)
    yield row('add-bulk', 'adding 50 in each call', 'bulk', 1, synced=1)
    for concurrency, least in (1, 1.5), (10, 1), (100, 1):
        yield row(f'jobs-{concurrency}', f'a worker at a concurrency of {concurrency}', 'rate', concurrency, unsynced=least)
    yield row('jobs-slow', 'jobs of 5 ms at a concurrency of 10', 'slow', 10, synced=1)
    yield Row('node-jobs-delay', 'from a publish in Node.js to the start of its handler',
              {name: lambda scale, name=name: node_jobs.delay(scale, name) for name in node_jobs.SYSTEMS}, ('p50_us', 'p99_us'))


def answer_rows():
    pace = answers.ANSWERS * answers.TOKENS_PER_SECOND
    yield Row('answers', '200 answers of 100 tokens a second to 200 SSE readers, on a durable bus',
              answers.RUNS, ('tokens_per_s', 'token_cpu_us', 'p50_us', 'p99_us'),
              [Goal('Answers from Node.js, CPU time per token vs. Redis or Valkey with a relay',
                    ratio('token_cpu_us', 'node', REDIS_KINDS), '<= 0.5'),
               Goal('Answers from Node.js, median delay vs. Redis or Valkey with a relay',
                    ratio('p50_us', 'node', REDIS_KINDS), '<= 1'),
               # Tokens are in transit at both ends of the timed span.
               Goal('Answers from Python with joining, share of the pace',
                    lambda of: of('python-joined', 'tokens_per_s') / pace, '>= 0.98')])
    languages = (('Node.js', 'node'), ('Python', 'python'))
    columns = ('tokens_per_s', 'events_per_s', 'token_cpu_us', 'producer_cpu_us', 'commits_per_s', 'event_written_bytes',
               'p50_us', 'p99_us')
    yield Row('answers-buses', 'the same with joining, a token, and a bus with history for each answer; Redis streams with joining',
              answers.RUNS_WITH_OWN_BUSES, columns,
              [*(Goal(f'Answers from {language} with a bus each, CPU time per token vs. Redis or Valkey with a relay and joining',
                      ratio('token_cpu_us', name, REDIS_KINDS), limit) for (language, name), limit in zip(languages, ('<= 0.5', '<= 0.6'))),
               *(goal for language, name in languages for goal in (
                   Goal(f'Answers from {language} with a bus each, median delay vs. Redis or Valkey with a relay and joining',
                        ratio('p50_us', name, REDIS_KINDS), '<= 1.1'),
                   Goal(f'Answers from {language} with a bus each, commits a second',
                        lambda of, name=name: of(name, 'commits_per_s'), f'<= {answers.COMMITS_PER_SECOND_MAX}'),
                   Goal(f'Answers from {language} with a bus each, written for an event',
                        lambda of, name=name: of(name, 'event_written_bytes'), f'<= {answers.EVENT_WRITTEN_BYTES_MAX}', 'B'))),
               # A producer that falls behind joins more tokens into each event, which makes a token look cheaper.
               *(Goal(f'Answers from {language} with a bus each, events vs. Redis or Valkey with joining',
                      ratio('events_per_s', name, REDIS_KINDS), '>= 0.9')
                 for language, name in languages)])
    yield Row('answers-full', 'the same on buses and streams that drop an event for each new one', answers.RUNS_WITH_FULL_BUSES, columns,
              [Goal('Answers from Node.js on full buses, written for an event',
                    lambda of: of('node', 'event_written_bytes'), f'<= {answers.EVENT_WRITTEN_BYTES_MAX}', 'B')])
    yield Row('answers-capacity', 'the most answers with a bus each, from one worker, of whose tokens 99 % arrive within 250 ms',
              answers_capacity.RUNS, ('answers', 'too_many', 'producer_cores', 'server_cores', 'generator_cores', 'reader_cores'),
              [Goal('Answers at once from Node.js vs. Redis or Valkey with a relay and joining',
                    ratio('answers', 'node', REDIS_KINDS), '>= 2'),
               # Beyond this, the figure says more about the load than about the worker and the server.
               *(Goal(f'Answers at once from {language}, cores of the generator and the readers',
                      lambda of, name=name: of(name, 'generator_cores') + of(name, 'reader_cores'), '<= 0.5')
                 for language, name in (*languages, ('the peer', REDIS_KINDS)))], repetitions=1)


GROWTH_READERS = (10, 100, 1000, 5000)


def growth_rows():
    runs = {f'{readers}': fan(LINES, f'--readers={readers}', '--window=16') for readers in GROWTH_READERS}
    yield Row('growth-readers', 'server time of a million deliveries, by readers, W=16', runs,
              ('server_cpu_per_million_s', 'deliveries_per_s'))


def all_rows():
    return [*sse_rows(), *publish_rows(), *dbus_rows(), *durable_rows(), *cluster_rows(), *history_rows(), *job_rows(), *server_rows(),
            *fairness_rows(), *stalled_rows(), *memory_rows(), *engine_rows(), *node_rows(), *python_rows(), *celery_rows(),
            *command_rows(), *answer_rows(),
            *call_rows(), *library_rows(), *cluster_job_rows(), *bus_rows(), *growth_rows()]


# The pictures: title → (what the points are over, points as (size, row, contender, number)).
GROWTH = {
    'ring': ('events in the ring', [(n, 'engine-ring', 'headway', f'ring_{n}_ns') for n in (1000, 10000, 100000, 1000000)]),
    'principals': ('principals of a routed subscription', [(n, 'engine-routed', 'headway', f'principals_{n}_ns') for n in (1, 100, 10000)]),
    'subscriptions': ('subscriptions a topic is matched with',
                      [(n, 'engine-topics', 'headway', f'subscriptions_{n}_ns') for n in (10, 1000, 10000)]),
    'readers': ('readers, for each delivery', [(n, 'growth-readers', str(n), 'server_cpu_per_million_s') for n in GROWTH_READERS]),
}
