# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which HTTP requests of libheadway share a connection, and which are sent again when that connection breaks."""
import sys
import time

import rig
from rig import QUEUE

PRELUDE = """
import gi, os, sys
gi.require_version('Headway', '1')
from gi.repository import GLib, Headway
client = Headway.Client(uri=os.environ['HEADWAY_ADDRESS'], retry_ms=int(sys.argv[1]))
def manage(method, signature, *arguments): return client.call_manager(method, GLib.Variant(signature, arguments))
for line in sys.stdin:
    try:
        exec(line)
        print('ok')
    except Headway.Error as error:
        print(Headway.Error(error.code).value_nick)
"""
PUBLISH = "client.publish('q', 't', 1)"
WORK = "for job in Headway.Worker(client=client, bus='q', group='g', until_empty=True, attempts=1): "
# Calls that would have another effect or another answer the second time, by their request.
UNREPEATABLE = {
    'POST /tokens ': "manage('CreateToken', '(sss)', 'app', 'subscribe q', '')",
    'POST /tokens/app/renew': "manage('RenewToken', '(ss)', 'app', '')",
    'POST /tickets': "manage('CreateTicket', '(sasss)', 'q', [], 'https://example.org', '')",
    'POST /page/link': "manage('OpenPage', '()')",
    'POST /bus/q/jobs/cancel': "client.cancel_jobs('q', {'ids': [1]})",
    'POST /bus/q/jobs/retry': "client.retry_jobs('q', {'ids': [1]})",
    'POST /bus/q/groups/g/failed/retry': "client.retry_failed('q', 'g', None, True)",
    'POST /bus/q/groups/g/failed/discard': "client.discard_failed('q', 'g', None, True)",
    'PATCH /bus/q ': "client.set_storage('q', GLib.Variant('a{sv}', {'storage': GLib.Variant('s', 'durable')}))",
    'DELETE /tokens/app': "manage('RevokeToken', '(s)', 'app')",
    'DELETE /bus/q/scheduled': "client.cancel_scheduled('q', 'key')",
    'DELETE /bus/q/groups/g': "client.delete_group('q', 'g')",
    'DELETE /bus/q ': "client.close_bus('q')",
}
# A close without a byte of the answer, before and after headwayd has acted. libsoup takes both for the end of an idle connection.
CUTS = 'request', 0


class Connections(rig.Case):
    def setUp(self):
        super().setUp()
        self.start_daemon()
        self.start_proxy()
        self.daemon.call('PUT', '/bus/q', QUEUE)
        self.daemon.call('PUT', '/bus/q/groups/g', {'attempts': 1})

    def start_client(self, retry_ms=30000):
        self.client = self.launch([sys.executable, '-u', '-c', PRELUDE, str(retry_ms)], HEADWAY_ADDRESS=self.proxy.address)

    def call(self, line, expected='ok'):
        count = len(self.client.out) + 1
        print(line, file=self.client.process.stdin, flush=True)
        self.assertEqual(self.client.wait_lines(count)[-1], expected, line)

    def connections(self):
        """The connection of each request, numbered from 1."""
        numbers = {}
        return [numbers.setdefault(request.connection, len(numbers) + 1) for request in self.proxy.seen('')]

    def post(self, count):
        self.daemon.call('POST', '/bus/q/events', [{'topic': 't', 'data': 1}] * count)

    def count_events(self):
        return len(self.daemon.call('GET', '/bus/q/log')['events'])

    def test_a_worker_keeps_its_connections(self):
        self.post(30)
        self.start_client()
        self.call(WORK + "[job.ack, job.fail, job.ack_with_result][job.event.id % 3](*['1'][:job.event.id % 3])")
        group = self.daemon.call('GET', '/bus/q/groups/g')
        self.assertEqual((group['done'], group['failed']), (20, 10))
        # A take and an outcome may overlap. The first time they do, the library does not trust an idle connection.
        self.assertLessEqual(len(set(self.connections())), 3)

    def test_a_cut_outcome_counts_once(self):
        self.post(4)
        self.start_client()
        for cut in CUTS:
            self.proxy.spoil('/ack', cut)
            self.proxy.spoil('/nack', cut)
        self.call(WORK + "job.ack_with_result(1) if job.event.id % 2 else job.nack('no')")
        group = self.daemon.call('GET', '/bus/q/groups/g')
        self.assertEqual((group['done'], group['failed'], self.proxy.faults), (2, 2, []))

    def test_a_publish_with_a_key_is_repeated_and_appears_once(self):
        self.start_client()
        for cut in CUTS:
            self.call(PUBLISH)
            self.proxy.spoil('/events', cut)
            self.call(PUBLISH)
        self.assertEqual((self.connections(), self.count_events()), ([1, 1, 2, 2, 2, 3], 4))

    def test_a_publish_without_a_key_is_not_repeated(self):
        self.start_client(retry_ms=0)
        for cut in CUTS:
            self.call(PUBLISH)
            self.proxy.spoil('/events', cut)
            self.call(PUBLISH, 'in-doubt')
        self.assertEqual((len(self.connections()), self.count_events()), (4, 3))

    def test_other_changes_are_not_repeated(self):
        self.post(1)
        self.start_client()
        for request, line in UNREPEATABLE.items():
            for cut in CUTS:
                self.call('client.list_buses()')
                self.proxy.spoil(request, cut)
                self.call(line, 'unavailable')
            self.assertEqual(len(self.proxy.seen(request)), len(CUTS), request)

    def test_a_connection_that_was_closed_while_idle_fails_no_call(self):
        self.start_client(retry_ms=0)
        self.call(PUBLISH)
        self.proxy.cut()
        self.call(PUBLISH)
        self.assertEqual((self.connections(), self.count_events()), ([1, 2], 2))

    def test_calls_that_are_not_repeated_share_a_busy_connection(self):
        """A busy machine may hold up some of the calls for a second."""
        self.start_client(retry_ms=0)
        self.call(f"for _ in range(20): {PUBLISH}; {UNREPEATABLE['POST /tickets']}")
        self.assertLess(len(set(self.connections())), 20)

    def test_after_a_pause_only_a_call_that_is_repeated_uses_the_connection(self):
        self.start_client()
        self.call(PUBLISH)
        for line in PUBLISH, UNREPEATABLE['POST /tickets']:
            time.sleep(1.1)
            self.call(line)
        self.assertEqual(self.connections(), [1, 1, 2])

    def check_that_a_connection_is_given_up_before_headwayd_closes_it(self):
        """Only the suite `long` runs this."""
        self.start_client()
        self.call(PUBLISH)
        time.sleep(26)
        self.call(PUBLISH)
        self.assertEqual(self.connections(), [1, 2])


if __name__ == '__main__':
    rig.main()
