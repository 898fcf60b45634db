#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Published readers of Server-Sent Events read `/bus/` without a line of code for Headway (decision 86)."""
import signal
import sys

sys.dont_write_bytecode = True
import harness  # noqa: E402

PACKAGES = ('eventsource', 'fetch-event-source', 'undici')


class Reader(harness.Node):
    def __init__(self, test, package, url):
        super().__init__(test, 'bus/probe.mjs', package, url)

    def events(self):
        return [line['event'] for line in self.of('event')]

    def data(self):
        """Of the events that somebody has published."""
        return [event['data'] for event in self.events() if 'id' in event]

    def wait_data(self, data):
        self.wait(lambda: self.data()[-1:] == [data], f'the event {data}')


class Packages(harness.Case):
    def readers(self, daemon, path):
        return [Reader(self, package, daemon.url + path) for package in PACKAGES]

    def test_read_what_is_kept_and_what_comes(self):
        daemon = self.daemon(arguments=['--http-auth=none'])
        daemon.bus('b')
        daemon.publish_many('b', range(300))
        readers = self.readers(daemon, '/bus/b/events?after=0')
        for reader in readers:
            reader.wait_data(299)
        daemon.publish('b', type='any.type', data={'text': 'a\r\nb \u2028 \U0001f600'})
        for reader in readers:
            reader.wait_data({'text': 'a\r\nb \u2028 \U0001f600'})
            self.assertEqual(reader.data()[:300], list(range(300)))
            self.assertEqual(reader.of('event')[-1]['id'], '301@' + daemon.get('b', 'Epoch')[:8])

    def test_come_back_after_restarts(self):
        daemon = self.daemon(arguments=['--http-auth=none'])
        daemon.bus('b')
        readers = self.readers(daemon, '/bus/b/events?after=0')
        for number, stop in enumerate((signal.SIGTERM, signal.SIGKILL)):
            daemon.publish('b', data=number)
            for reader in readers:
                reader.wait_data(number)
            daemon.restart(stop)
        daemon.publish('b', data=2)
        for reader in readers:
            reader.wait_data(2)
            self.assertEqual(reader.data(), [0, 1, 2])

    def test_come_back_before_the_first_event(self):
        daemon = self.daemon(arguments=['--http-auth=none'])
        readers = self.readers(daemon, '/bus/b/events')
        for reader in readers:
            reader.wait(reader.events, 'the position')
        daemon.restart()
        daemon.bus('b')
        daemon.publish('b', data='meanwhile')
        for reader in readers:
            reader.wait_data('meanwhile')
            self.assertNotIn('gap', [event['type'] for event in reader.events()])

    def test_are_told_that_a_bus_is_full(self):
        daemon = self.daemon(arguments=['--http-auth=none'])
        daemon.bus('b', max_subscribers=1)
        stream = daemon.open_stream('b')
        self.addCleanup(stream.close)
        for reader in self.readers(daemon, '/bus/b/events'):
            reader.wait_lines('error')
            self.assertEqual([(event['type'], event['data']['reason']) for event in reader.events()], [('closed', 'limit')])
            self.assertIn('max-subscribers', reader.events()[0]['data']['message'])
            self.assertEqual(reader.of('error'), [{'kind': 'error', 'willRetry': True}])


if __name__ == '__main__':
    harness.main(harness.missing(('node', 'nodejs'), has_packages=True))
