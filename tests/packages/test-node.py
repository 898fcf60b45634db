# SPDX-License-Identifier: LGPL-2.1-or-later
"""The npm package as a user installs it, and the cases of node-cases.mjs. test-scenarios.py has what all clients share."""
import json
import os
import re
import signal
import tempfile
import unittest

import node_package
import rig
from node_package import SOURCE

with open(f'{SOURCE}/README.md', encoding='utf-8') as readme:
    EXAMPLES = dict(zip(('worker', 'publisher', 'subscriber', 'fetcher'), re.findall(r'(?s)```js\n(.*?)```', readme.read()), strict=True))


def write(path, text):
    with open(path, 'w', encoding='utf-8') as file:
        file.write(text)


class Installed(rig.Case):
    """Outside the checkout, where nothing but the tarball can provide the package."""

    @classmethod
    def setUpClass(cls):
        cls.app = cls.enterClassContext(tempfile.TemporaryDirectory(prefix='headway-npm-'))
        node_package.install(node_package.built(), cls.app)
        for name, text in EXAMPLES.items():
            write(f'{cls.app}/{name}.js', text)

    def node(self, name, **variables):
        return self.launch(['node', f'{self.app}/{name}.js'], **variables)

    def run_examples(self, **variables):
        worker = self.node('worker', **variables)
        rig.wait_for(lambda: self.daemon.ask('GET', '/bus/photos/groups/thumbnails')[0] == 200, 'the creation of the queue')
        publisher, subscriber = self.node('publisher', **variables), self.node('subscriber', **variables)
        self.assertEqual((publisher.wait_exit(), publisher.out, publisher.err), (0, ["{ width: 128, file: 'cat.jpg' }"], []))
        subscriber.wait_until(lambda: subscriber.out, 'the event')
        self.assertEqual(subscriber.out, ["1 image.new { file: 'cat.jpg' }"])
        worker.process.send_signal(signal.SIGTERM)
        self.assertEqual((worker.wait_exit(), worker.err), (0, []))

    def start_with_tcp(self):
        self.start_daemon(*rig.tls_arguments(self.folder))
        with open(self.daemon.call('GET', '/token')['tokenFile'], encoding='ascii') as file:
            return file.read()

    def test_the_examples_over_the_socket(self):
        self.start_daemon()
        self.run_examples()

    def test_the_examples_without_a_runtime_directory(self):
        for variables in {}, {'XDG_CACHE_HOME': f'{self.folder}/cache'}:
            self.daemon = rig.Daemon(self.folder, f'--state-dir={self.folder}/state{len(variables)}')
            self.addCleanup(self.daemon.stop)
            del self.daemon.environment['XDG_RUNTIME_DIR']
            self.daemon.environment.update(variables)
            self.daemon.start()
            self.run_examples()
            self.daemon.stop()

    def test_the_examples_over_http(self):
        token = self.start_with_tcp()
        self.run_examples(HEADWAY_ADDRESS=self.daemon.addresses['http'], HEADWAY_TOKEN=token)

    def test_the_examples_over_https(self):
        token = self.start_with_tcp()
        variables = {'HEADWAY_ADDRESS': self.daemon.addresses['https'], 'HEADWAY_TOKEN': token}
        self.run_examples(**variables, NODE_EXTRA_CA_CERTS=f'{self.folder}/cert.pem')

        write(f'{self.app}/trust.js', """import { Client } from 'headway-client';
            console.log(await new Client().publish('b', 't', 1).catch((error) => error.code));
            console.log(await new Client({ caFile: 'cert.pem' }).publish('b', 't', 1));""")
        program = self.node('trust', **variables)
        self.assertEqual((program.wait_exit(), program.out), (0, ['connection_failed', '1']))

    def test_the_example_that_fails_jobs(self):
        self.start_daemon()
        self.start_proxy().spoil('/busy', (429, {}, ''))
        self.node('fetcher')
        rig.wait_for(lambda: self.daemon.ask('GET', '/bus/pages/groups/fetch')[0] == 200, 'the creation of the queue')
        self.daemon.call('POST', '/bus/pages/events', [{'topic': 'page', 'data': f'{self.proxy.address}/{path}'}
                                                       for path in ('busy', 'absent', 'health')])
        self.daemon.call('GET', '/bus/pages/jobs?id=2&id=3&wait=20s')
        jobs = self.daemon.call('GET', '/bus/pages/jobs?id=1&id=2&id=3')['jobs']
        self.assertEqual([(job['state'], job.get('reason') or job['result']) for job in jobs],
                         [('retrying', 'too many requests'), ('failed', 'no such page'), ('done', 200)])

    def test_the_examples_agree_with_the_declarations(self):
        for name in 'worker', 'publisher', 'subscriber':
            write(f'{self.app}/{name}.ts', EXAMPLES[name])
        write(f'{self.app}/mistakes.ts', """import { Client } from 'headway-client';
            // @ts-expect-error
            await new Client().work('b', 'g', () => {}, { concurrency: '4' });
            // @ts-expect-error
            await new Client().work<{ file: string }>('b', 'g', (job) => job.data.size);""")
        # Without @types/node, which the declarations must not need. Checking TypeScript's own would take seconds.
        write(f'{self.app}/globals.d.ts', 'interface AbortSignal {}\ndeclare const console: { log(...values: unknown[]): void };\n')
        options = {'strict': True, 'noEmit': True, 'module': 'node16', 'target': 'es2022', 'lib': ['es2022'], 'types': [],
                   'skipDefaultLibCheck': True}
        write(f'{self.app}/tsconfig.json', json.dumps({'compilerOptions': options}))
        node_package.run(f'{SOURCE}/node_modules/.bin/tsc', cwd=self.app)

    def test_the_package_has_the_version_of_headway_and_its_license(self):
        with open(f'{self.app}/node_modules/headway-client/package.json', encoding='utf-8') as file:
            version = json.load(file)['version']
        self.assertEqual(version, self.start_daemon().call('GET', '/capabilities')['server']['version'])
        self.assertEqual(sorted(os.listdir(f'{self.app}/node_modules/headway-client')), ['COPYING', 'README.md', 'dist', 'package.json'])


class Cases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = rig.Daemon(cls.enterClassContext(tempfile.TemporaryDirectory(prefix='headway-npm-')))
        cls.addClassCleanup(cls.daemon.stop)
        cls.daemon.start()

    def run_case(self, name):
        node_package.run('node', '--input-type=module', '--eval', f"await (await import('./node-cases.mjs')).{name}('{name}')",
                         cwd=node_package.built(), timeout=2 * rig.PATIENCE,
                         env={**self.daemon.environment, 'HEADWAY_ADDRESS': f'http+unix:{self.daemon.socket}'})


with open(f'{rig.HERE}/node-cases.mjs', encoding='utf-8') as cases:
    for case in re.findall(r'(?m)^export async function (\w+)', cases.read()):
        setattr(Cases, f'test_{case}', lambda self, case=case: self.run_case(case))

if __name__ == '__main__':
    rig.main()
