#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The publishers of docs/without-libheadway.md and its readers of stored events, against a real headwayd."""
import json
import os
import re
import shutil
import signal
import sys
import tempfile

sys.dont_write_bytecode = True
import harness  # noqa: E402
from examples import EXAMPLES, build  # noqa: E402

INTERPRETERS = {'sh': (['sh'], ''), 'node': (['node'], '.mjs')}
EVENTS = f'{harness.NAME}.Bus'
IN_C = ('c-codegen', 'c-sse')
FLOOD = 2000  # events at once; a bounded queue would hold 256


def programs():
    """Interpreter and text of each example that publishes or subscribes."""
    return {path.stem: (name, path.read_text('utf-8')) for name, pattern in (('sh', '*-fetch.sh'), ('sh', '*-publish.sh'), ('node', '*.mjs'))
            for path in EXAMPLES.glob(pattern)}


def principal(name):
    """Whom a program of the page publishes for. In the shell each command is a program of its own."""
    interpreter = programs()[name][0]
    return 'prog:' + (name.split('-')[0] if interpreter == 'sh' else name + INTERPRETERS[interpreter][1])


def as_gdbus(event):
    event_id, topic, event_type, principal, timestamp, data, _ = event
    return f"([(uint64 {event_id}, '{topic}', '{event_type}', '{principal}', int64 {timestamp}, '{data}', @a{{sv}} {{}})],)"


def as_text(event):
    return f'{event[0]} {event[1]} {event[5]}'


class Envelope(tuple):
    """An event that equals the line with its id, its topic and its envelope."""

    def __eq__(self, line):
        return line.startswith(f'{self[0]} {self[1]} {{') and f'"data":{self[5]}' in line


def as_node(event):
    """console.log() of the data used here: a string as it is, an object with a number in the manner of node."""
    data = json.loads(event[5])
    if isinstance(data, dict):
        members = ', '.join(f"{key}: '{value}'" if isinstance(value, str) else f'{key}: {value}' for key, value in data.items())
        data = f'{{ {members} }}'
    return f'{event[0]} {event[1]} {data}'


# How a reader prints an event, and whether it prints the last one of a bus.
READERS = {
    'gdbus-fetch': (as_gdbus, False),
    'busctl-fetch': (as_text, False),
    'node-receive': (as_node, True),
    'c-codegen': (as_text, True),
    'c-sse': (Envelope, True),
}
PUBLISHERS = ('gdbus-publish', 'busctl-publish', 'node-publish')


class ClientCase(harness.Case):
    def run_program(self, daemon, name, *arguments):
        if name in IN_C:
            return harness.Program(self, [build(f'{name}.c'), *arguments], daemon.environment)
        interpreter, text = programs()[name]
        command, suffix = INTERPRETERS[interpreter]
        folder = tempfile.mkdtemp(prefix='headway-docs-')
        self.addCleanup(shutil.rmtree, folder)
        os.symlink(os.path.join(harness.HERE, 'node_modules'), os.path.join(folder, 'node_modules'))
        with open(os.path.join(folder, name + suffix), 'w', encoding='utf-8') as file:
            file.write(text)
        return harness.Program(self, [*command, name + suffix, *arguments], daemon.environment, folder)

    def fetch(self, daemon, after=0):
        """All events after that one, with their ids."""
        events = []
        while True:
            more = daemon.call(daemon.path('news'), EVENTS, 'Fetch', '(tua{sv})', after, 1024, {})[0]
            more = [event for event in more if event[0]]
            if not more:
                return events
            events += more
            after = more[-1][0]


class Page(ClientCase):
    def test_every_example_is_run(self):
        self.assertEqual(sorted([*programs(), *IN_C]), sorted([*READERS, *PUBLISHERS]))
        self.assertEqual({path.stem for path in EXAMPLES.iterdir()} - {*programs(), *IN_C},
                         {'ai-chat', 'c-handler', 'chat', 'dashboard', 'http-worker', 'job-page', 'c-sdbus', 'gjs-gio', 'go-godbus', 'qt-dbus'})


class Publishers(ClientCase):
    def publish(self, name, settings=''):
        daemon = self.daemon(settings)
        program = self.run_program(daemon, name)
        status = program.wait_exit()
        self.assertEqual((status, program.errors), (0, []))
        return daemon, program.lines, self.fetch(daemon)

    def judge_shell(self, name, events):
        self.assertEqual([event[:4] + event[5:6] for event in events],
                         [(1, 'weather.wind', 'message', principal(name), '{"knots": 17}'),
                          (2, 'weather.report', 'report', principal(name), '"calm"')])
        self.assertEqual(events[0][6], {})
        self.assertEqual({**json.loads(events[1][6]['meta']), 'serverTimestamp': 0}, {'station': 7, 'serverTimestamp': 0})

    def test_gdbus_publish(self):
        _, lines, events = self.publish('gdbus-publish')
        self.judge_shell('gdbus-publish', events)
        outcome = "{'subscriptions': <uint32 0>, 'refused': <uint32 0>, 'evicted': <uint32 0>}"
        self.assertEqual(lines, ["(objectpath '/org/headway/Headway1/bus/news',)", f'(uint64 1, {outcome})', f'(uint64 2, {outcome})'])

    def test_busctl_publish(self):
        _, lines, events = self.publish('busctl-publish')
        self.judge_shell('busctl-publish', events)
        outcome = '3 "subscriptions" u 0 "refused" u 0 "evicted" u 0'
        self.assertEqual(lines, ['o "/org/headway/Headway1/bus/news"', f'ta{{sv}} 1 {outcome}', f'ta{{sv}} 2 {outcome}'])

    def judge_library(self, name):
        """It publishes three events where two a second may be: it is told to wait, and does."""
        daemon, lines, events = self.publish(name, 'principal-events-per-second=2\n')
        self.assertEqual(lines, ['1', '2', '3'])
        self.assertEqual([event[:4] + (json.loads(event[5]), event[6]) for event in events],
                         [(number, 'weather.wind', 'reading', principal(name), {'knots': knots}, {}) for number, knots in ((1, 12), (2, 17), (3, 21))])
        metrics = {(metric, labels.get('reason')): value
                   for metric, labels, value in daemon.call(harness.ROOT, f'{harness.NAME}.Manager', 'ListMetrics')[0]}
        self.assertGreaterEqual(metrics['headway_publish_rejected_total', 'rate'], 1)

    def test_node_publish(self):
        self.judge_library('node-publish')


class Readers(ClientCase):
    """Each reader is run twice: over a restart of headwayd, and over what it has missed."""

    def prepare(self, name, **options):
        self.daemon_of_test = daemon = self.daemon('principal-events-per-second=0\n')
        daemon.bus('news', **options)
        self.render, self.has_last_word = READERS[name]
        self.expected = []
        return daemon

    def begin(self, name):
        """A daemon, whose bus has three events, one of them for nobody here; the reader, which has read the others."""
        daemon = self.prepare(name)
        daemon.publish('news', 'weather.wind', {'knots': 17})
        daemon.publish('news', 'sports.wind', {'knots': 0})
        daemon.publish('news', 'weather.report', 'calm')
        reader = self.run_program(daemon, name)
        self.catch_up(reader)
        return daemon, reader

    def catch_up(self, reader, after=0):
        """The reader prints exactly what there is for it, and what it has printed before."""
        events = [event for event in self.fetch(self.daemon_of_test, after) if event[1].startswith('weather.')]
        self.expected += [self.render(event) for event in events]
        reader.wait(lambda: len(reader.lines) >= len(self.expected), f'{len(self.expected)} lines')
        self.assertEqual(reader.lines, self.expected)

    def end(self, daemon, reader):
        """The bus is closed: the reader says so, if it can know, and ends."""
        last = daemon.get('news', 'LastEventId') + 1
        daemon.call(daemon.path('news'), EVENTS, 'Close')
        self.assertEqual(reader.wait_exit(), 0, reader.errors)
        if self.has_last_word:
            data = '{"sessionId":"news","reason":"closed"}'
            self.expected.append(self.render((last, 'session_closed', 'session_closed', '', 0, data, {})))
        self.assertEqual(reader.lines, self.expected)

    def judge_restart(self, name):
        daemon, reader = self.begin(name)
        daemon.publish('news', 'weather.wind', {'knots': 18})
        daemon.publish('news', 'sports.wind', {'knots': 1})
        last = daemon.publish('news', 'weather.report', 'storm')
        self.catch_up(reader, 3)
        daemon.restart()
        daemon.publish('news', 'weather.wind', {'knots': 19})
        last_but_one = daemon.publish('news', 'sports.report', 'calm')
        self.assertGreater(last_but_one, last)
        self.catch_up(reader, last)
        daemon.publish('news', 'weather.wind', {'knots': 20})
        self.catch_up(reader, last_but_one)
        self.end(daemon, reader)

    def judge_late_daemon(self, name):
        """It is there before headwayd, which no file of the message bus starts here."""
        daemon = self.prepare(name)
        daemon.end()
        reader = self.run_program(daemon, name)
        reader.wait(lambda: reader.errors, 'a word about it')
        self.assertIsNone(reader.process.poll(), reader.errors)
        daemon.start()
        last = daemon.publish('news', 'weather.wind', {'knots': 18})
        self.catch_up(reader)
        daemon.publish('news', 'weather.wind', {'knots': 19})
        self.catch_up(reader, last)
        self.end(daemon, reader)

    def judge_flood(self, name):
        """One that stops reading in a flood keeps its place, and then reads all of it."""
        daemon, reader = self.begin(name)
        reader.pause()
        events = [('weather.wind', json.dumps({'knots': number}), {}) for number in range(FLOOD)]
        daemon.call(daemon.path('news'), EVENTS, 'PublishMany', '(a(ssa{sv})a{sv})', events, {})
        self.assertEqual(daemon.subscribers('news'), 1)
        reader.resume()
        self.catch_up(reader, 3)
        self.end(daemon, reader)

    def judge_large(self, name):
        """One that waits for room beside what was read before, and many that fill the room before the window."""
        daemon, reader = self.begin(name)
        daemon.publish('news', 'weather.report', 'x' * 300000)
        self.catch_up(reader, 3)
        events = [('weather.report', json.dumps(str(number) + 'x' * 20000), {}) for number in range(64)]
        last = daemon.call(daemon.path('news'), EVENTS, 'PublishMany', '(a(ssa{sv})a{sv})', events, {})[0] + 63
        self.catch_up(reader, last - 64)
        self.end(daemon, reader)

    def judge_loss(self, name):
        """It comes with an id whose successors are gone."""
        daemon = self.prepare(name, ring_size=2)
        for knots in range(5):
            daemon.publish('news', 'weather.wind', {'knots': knots})
        reader = self.run_program(daemon, name, '1')
        self.catch_up(reader)
        daemon.publish('news', 'weather.wind', {'knots': 5})
        self.catch_up(reader, 5)
        self.assertEqual([int(re.search(r'\d+', line.removeprefix('([(uint64 '))[0]) for line in reader.lines], [4, 5, 6])
        reader.wait_error(r'\bgap\b')
        self.end(daemon, reader)

    def judge_crash(self, name):
        """The bus comes back with another epoch."""
        daemon, reader = self.begin(name)
        daemon.restart(signal.SIGKILL)
        daemon.call(harness.ROOT, f'{harness.NAME}.Manager', 'GetBus', '(s)', 'news')
        daemon.publish('news', 'weather.report', 'Böen')
        self.catch_up(reader)
        reader.wait_error('^gap ')
        self.end(daemon, reader)

    def judge_early_crash(self, name):
        daemon = self.prepare(name)
        if name.endswith('-fetch'):
            script = EXAMPLES / f'{name}.sh'
            reader = harness.Program(self, ['sh', '-x', str(script)], daemon.environment)
            # A waiting Fetch is invisible, but the trace shows when the script has the epoch.
            reader.wait_error(r'^\+ epoch=.')
        else:
            reader = self.run_program(daemon, name)
            reader.wait_error('^replay_complete ')
        daemon.restart(signal.SIGKILL)
        reader.wait_error(r"^gap |'gap'")

    def test_the_examples_in_c_refuse_a_wrong_position(self):
        daemon = self.daemon()
        for name in IN_C:
            reader = self.run_program(daemon, name, 'yesterday')
            self.assertEqual(reader.wait_exit(), 1)
            self.assertRegex(''.join(reader.errors), 'yesterday|Last-Event-ID')

    def test_gdbus_monitor_sees_buses_and_no_events(self):
        daemon, reader = self.begin('node-receive')
        monitor = harness.Program(self, ['gdbus', 'monitor', '--session', '--dest', harness.NAME], daemon.environment)
        monitor.wait(lambda: any('is owned by' in line for line in monitor.lines), 'the monitor')
        last = daemon.publish('news', 'weather.wind', {'knots': 18})
        self.catch_up(reader, last - 1)
        daemon.bus('marker')
        monitor.wait(lambda: any('/bus/marker' in line for line in monitor.lines), 'the new bus')
        self.assertEqual([line for line in monitor.lines if 'Subscription' in line or 'weather' in line], [])
        self.end(daemon, reader)


def reader_tests():
    for name in READERS:
        word = name.replace('-', '_')
        setattr(Readers, f'test_{word}_returns_after_a_restart', lambda self, name=name: self.judge_restart(name))
        setattr(Readers, f'test_{word}_waits_for_the_first_headwayd', lambda self, name=name: self.judge_late_daemon(name))
        if not name.endswith('-fetch'):
            setattr(Readers, f'test_{word}_reports_the_gap_of_a_crash', lambda self, name=name: self.judge_crash(name))
        if name in ('c-sse', 'node-receive', 'gdbus-fetch', 'busctl-fetch'):
            setattr(Readers, f'test_{word}_reports_a_crash_before_its_first_event', lambda self, name=name: self.judge_early_crash(name))
        if name != 'node-receive':
            setattr(Readers, f'test_{word}_goes_on_with_what_is_left', lambda self, name=name: self.judge_loss(name))
        if not name.endswith('-fetch'):
            setattr(Readers, f'test_{word}_keeps_its_place_in_a_flood', lambda self, name=name: self.judge_flood(name))
            setattr(Readers, f'test_{word}_reads_large_events', lambda self, name=name: self.judge_large(name))


reader_tests()

if __name__ == '__main__':
    harness.main(harness.missing(('gdbus', 'libglib2.0-bin'), ('busctl', 'systemd'), ('jq', 'jq'), ('node', 'nodejs'), has_packages=True))
