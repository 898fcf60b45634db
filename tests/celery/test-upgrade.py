#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The tasks and results of 0.4.0 open whole, and its workflows go on. tests/daemon/state/README.md says what they are."""
import gzip
import json
import shutil
import sys

sys.dont_write_bytecode = True
from celery_case import HERE, Case, rig

FIXTURE = HERE / 'release-0.4.0'
IDS = json.loads((FIXTURE / 'ids.json').read_text())


class Upgrade(Case):
    def start_daemon(self):
        state = shutil.copytree(FIXTURE, f'{self.folder}/state', ignore=shutil.ignore_patterns('*.gz', '*.json'))
        with open(f'{state}/headway.db', 'wb') as database:
            database.write(gzip.decompress((FIXTURE / 'headway.db.gz').read_bytes()))
        super().start_daemon(f'--state-dir={state}')

    def test_results_stay_and_tasks_run_once(self):
        self.configure({'accept_content': ['json', 'msgpack'], 'result_expires': None})
        prelude = f'ids = {IDS}; find = lambda name: app.AsyncResult(ids.get(name, name))\n'
        self.assertEqual(self.client(prelude + """
show([[find(name).state, repr(find(name).result)] for name in ('succeeded', 'failed', 'forgotten', 'progress', 'chord')])
show(app.GroupResult.restore(ids['group']).get(timeout=60))"""), [
            [['SUCCESS', '3'], ['FAILURE', "ValueError('xxx')"], ['PENDING', 'None'], ['PROGRESS', "{'step': 1}"], ['PENDING', 'None']],
            [2, 5]])
        worker = self.worker('-Q', 'celery,slow')
        names = 'chord', 'chain', 'waiting', 'msgpack', 'delayed'
        self.assertEqual(self.client(f'{prelude}show([find(name).get(timeout=60) for name in {names}])'),
                         [21, 1111, {'é': [1, None]}, 42, 15])
        worker.wait_error(rf'{IDS["held"]}\] received')
        self.stop_worker(worker)
        self.assertEqual([sum(f'{IDS[name]}] succeeded' in line for line in worker.err) for name in (*names, 'held')],
                         [1, 1, 1, 1, 1, 0])
        self.assertEqual([job['event']['data']['headers']['id'] for job in self.jobs('waiting,retrying')], [IDS['held']])


if __name__ == '__main__':
    rig.main()
