#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The pages of docs/web.md in a browser, on good days and bad ones, directly and behind the proxies of docs/proxies.md."""
import json
import os
import pathlib
import signal
import sys
import time

sys.dont_write_bytecode = True
import chromium  # noqa: E402
import harness  # noqa: E402
from browser_case import DOCS, IS_LONG  # noqa: E402
from site_case import BROWSER_MODULE, SiteCase, example
from support import long, needs

AWAY_SECONDS = 30 if IS_LONG else 0
HANG_SECONDS = 10 if IS_LONG else 1
FIRST, ANSWER, PLAIN = 'Stopped:', 'onLoss', 'new EventSource'  # parts of the pages
RECORDER = '''<script>
heard = []
EventSource = class extends EventSource {
  constructor(url) { super(url).addEventListener('message', e => heard.push(JSON.parse(e.data))) }
}
</script>'''
READERS = (
    (sys.executable, '-uc', 'import headway\nfor e in headway.Client().subscribe("news"): print(e.topic, e.lost)'),
    ('node', '--input-type=module', '-e',
     'import {Client} from "headway-client"; for await (const e of new Client().subscribe("news")) console.log(e.topic, e.lost)'),
    ('sh', '-c', """headway sub news --json | jq --unbuffered -r 'select(.id or .type == "gap") | .topic + " 0"'"""),
)


class WebCase(SiteCase):
    def setUp(self):
        super().setUp()
        self.shell(example('sh', 'cp ', {'/usr/local/share/headway/headway-browser.js .': f'{BROWSER_MODULE} headway-browser.js'}))

    def open_first_page(self, changes=None, part=PLAIN):
        port = harness.free_port()
        self.write('page.html', RECORDER + example('html', part))
        self.serve(port, sys.executable, '-c', example('python', 'http.server', changes={'//localhost': f'//{self.host}', '8000': port, **(changes or {})}))
        self.open(f'http://{self.host}:{port}')

    def publish(self, topic):
        self.shell(f'headway pub news {topic} 1')
        self.page.wait_text('body', f'(?m)^{topic}$')

    def assert_shows(self, *words):
        """Leaves out the events that only tell where the reader is."""
        self.assertEqual([word for word in self.page.text('body').split() if word not in ('replay_complete', 'position')], list(words))

    def reasons(self):
        return [event['data']['reason'] for event in self.page.run('heard') if event['type'] in ('gap', 'closed')]

    def stay_away(self, seconds=0):
        def tries():
            return sum('/events' in event['request']['url'] for event in self.page.events('Network.requestWillBeSent'))

        self.headwayd.end()
        before = tries()
        time.sleep(seconds)
        harness.wait_for(lambda: tries() > before, 'a try in vain')
        self.headwayd.start()

    def assert_outlives_an_absence(self, seconds=AWAY_SECONDS):
        self.publish('before')
        self.stay_away(seconds)
        self.publish('after')
        self.assert_shows('before', 'closed', 'after')


@long(also_small=True)
class FirstPageTest(WebCase):
    def test_it_waits_for_a_bus_that_nobody_has_made(self):
        self.assertEqual(len(example('python', 'http.server').splitlines()), 5)
        self.open_first_page(part=FIRST)
        harness.wait_for(lambda: self.page.requests('/bus/news/events?ticket=hwt_'), 'the request')
        self.shell(example('sh', 'headway pub news'))
        self.page.wait_text('body', 'weather.wind')

    def visit_through_a_download_and_an_outage(self, part):
        self.open_first_page(part=part)
        self.publish('first')
        self.download()
        self.publish('second')
        self.stay_away(8 * IS_LONG)
        self.publish('third')

    @long
    def test_it_outlasts_a_download_and_an_outage(self):
        self.visit_through_a_download_and_an_outage(FIRST)
        self.assert_shows('first', 'second', 'third')

    @long
    def test_the_plain_page_outlasts_a_download_and_an_outage(self):
        self.visit_through_a_download_and_an_outage(PLAIN)
        self.assert_shows('first', 'second', 'closed', 'third')

    @long
    def test_it_says_when_its_ticket_has_expired(self):
        self.open_first_page({"'ticket', ": "'ticket', '--expires=1s', "}, FIRST)
        self.page.wait_text('body', '^Stopped: .*expired')

    def test_a_clean_restart_loses_nothing_and_raises_no_alarm(self):
        self.open_first_page()
        self.assert_outlives_an_absence()
        self.assertEqual(self.reasons(), ['stop'])

    @long
    def test_a_page_that_was_left_frees_its_connection_and_resumes(self):
        self.open_first_page()
        self.publish('before')
        with self.page_left('news'):
            self.shell('headway pub news meanwhile 1')
        self.publish('after')
        self.assert_shows('before', 'meanwhile', 'after')

    @long
    def test_an_answer_that_was_left_is_resumed(self):
        self.shell('headway pub news token 1')
        self.open_first_page(part=ANSWER)
        self.page.wait_text('body', '^1$')
        with self.page_left('news'):
            self.shell('headway pub news token 2')
        self.page.wait_text('body', '^12$')

    def test_a_crash_is_told_once(self):
        self.open_first_page()
        self.publish('before')
        self.headwayd.restart(signal.SIGKILL)
        self.page.wait_text('body', 'gap')
        if IS_LONG:
            self.headwayd.restart()
        self.publish('after')
        self.assert_shows('before', 'gap', *['closed'] * IS_LONG, 'after')

    def test_a_reload_after_a_crash_shows_that_the_answer_is_incomplete(self):
        self.shell('echo first | headway pub news token --lines')
        self.open_first_page(part=ANSWER)
        self.page.wait_text('body', '^first$')
        self.headwayd.restart(signal.SIGKILL)
        self.shell('echo second | headway pub news token --lines')
        self.page.load(self.page.run('location.href'))
        self.page.wait_text('body', r'^Part of this answer is missing.\s+second$')

    def test_one_reader_too_many_comes_back(self):
        self.headwayd.bus('news', max_subscribers=1)
        other = self.start('headway', 'sub', 'news')
        self.headwayd.wait_subscribers('news', 1)
        self.open_first_page()
        harness.wait_for(lambda: 'limit' in self.reasons() and self.page.run('events.readyState === events.CONNECTING'), 'a refusal that passes')
        if IS_LONG:
            other.kill()
            time.sleep(5)
            self.publish('room')

    def test_a_ticket_that_expires_is_told_at_each_try(self):
        self.open_first_page({"'ticket', ": "'ticket', '--expires=2s', "})
        harness.wait_for(lambda: 'expired' in self.reasons() and self.page.run('events.readyState === events.CONNECTING'), 'the expiry')
        if IS_LONG:
            self.shell('headway pub news secret 1')
            time.sleep(35)
            self.assertGreater(self.reasons().count('expired'), 1)
            self.assertNotIn('secret', self.page.text('body'))

    def test_a_tab_that_hung_gets_all_4000_events(self):
        topics = [f'n{number}' for number in range(4000)]
        self.open_first_page()
        self.publish('before')
        self.page.command('Network.disable')
        tabs = [process['id'] for process in self.browser.command('SystemInfo.getProcessInfo')['processInfo'] if process['type'] == 'renderer']
        self.signal_all(tabs, signal.SIGSTOP)
        self.addCleanup(self.signal_all, tabs, signal.SIGCONT)
        self.shell('headway pub news --ndjson', ''.join(json.dumps({'topic': topic, 'data': 'x' * 2000}) + '\n' for topic in topics))
        time.sleep(HANG_SECONDS)
        self.signal_all(tabs, signal.SIGCONT)
        self.publish('after')
        self.assert_shows('before', *topics, 'after')

    def signal_all(self, processes, number):
        for process in processes:
            try:
                os.kill(process, number)
            except ProcessLookupError:
                continue  # the tab of an earlier test

    def test_the_command_reads_the_totals(self):
        self.assertIn('"buses":0', self.shell(example('sh', 'totals', page='http-api.md')))


@long(also_small=True)
class ExportTest(WebCase):
    def setUp(self):
        super().setUp()
        port = harness.free_port()
        self.shell('headway create exports --queue; headway create export-reports --storage=durable; '
                   'headway group create exports render --report-to=export-reports --attempts=2; headway pub exports export.7f3a 1')
        ticket = self.shell(f'headway ticket --origin=http://{self.host}:{port} export-reports export.7f3a').strip()
        address = self.shell('headway open --print').partition('/#')[0]
        self.write('index.html', pathlib.Path(DOCS, 'examples/job-page.html').read_text().replace("'TICKET'", repr(ticket)).replace('/bus/', f'{address}/bus/'))
        self.serve(port, sys.executable, '-m', 'http.server', '--bind=127.0.0.1', str(port))
        self.open(f'http://{self.host}:{port}')
        self.page.wait_text('#state', '^Waiting$')

    def work(self, action, **body):
        return self.shell(f'curl -fsS --unix-socket headway/http.sock localhost/bus/exports/groups/render/{action} -d @-', json.dumps(body))

    def take(self):
        return json.loads(self.work('take'))['jobs'][0]['receipt']

    def test_it_shows_the_progress_and_then_the_result_of_its_own_job(self):
        receipt = self.take()
        self.shell('headway pub exports export.other 1')
        self.work('ack', receipts=[self.take()], result='secret')
        for percent in 10, 60:
            self.work('extend', receipts=[receipt], progress={receipt: percent})
            harness.wait_for(lambda: self.page.run('bar.value') == percent, 'the progress')
        self.work('ack', receipts=[receipt], result='/files/<b>.csv')
        self.page.wait_text('body', '^Ready: /files/<b>.csv$')
        self.page.load(self.page.run('location.href'))
        self.page.wait_text('body', '^Ready: /files/<b>.csv$')

    @long
    def test_it_frees_its_connection_and_resumes(self):
        with self.page_left('export-reports'):
            self.work('ack', receipts=[self.take()], result='file')
        self.page.wait_text('body', '^Ready: file$')

    def test_it_shows_the_failure_when_the_worker_is_killed_in_the_last_attempt(self):
        self.work('nack', receipts=[self.take()], delayMs=0)
        self.page.wait_text('#state', 'another attempt')
        worker = self.start('headway', 'work', 'exports', 'render', '--', 'sh', '-c', 'while kill -0 $PPID; do sleep 0.1; done')
        self.page.wait_text('#state', 'Running, attempt 2')
        worker.kill()
        self.page.wait_text('body', '^Failed$')


@long(also_small=True)
class SiteTest(WebCase):
    def restart_with(self, settings):
        self.write('site.conf', settings)
        self.headwayd.arguments += [f'--config={self.folder}/site.conf']
        self.headwayd.restart()

    def test_the_first_page_works_without_headway_open(self):
        site, daemon = harness.free_port(), harness.free_port()
        self.restart_with(f'[headway]\nhttp-addresses=127.0.0.1:{daemon}\n')
        server = example('python', 'http.server', {'8000': site}).splitlines()
        server[1:3] = example('python', '--system', {"'--system', ": '', '8787': daemon, 'localhost': self.host, '8000': site}).splitlines()
        self.write('page.html', example('html', FIRST))
        self.serve(site, sys.executable, '-c', '\n'.join(server))
        self.open(f'http://{self.host}:{site}')
        self.publish('shown')

    def test_each_user_of_the_chat_sees_only_their_conversations_once(self):
        site, daemon, application = (harness.free_port() for _ in range(3))
        changes = {'8787': daemon, '8000': application, 'https://chat.example.org': f'http://{self.host}:{site}'}
        self.restart_with(f'[headway]\nhttp-addresses=127.0.0.1:{daemon}\nhttp-host-names=localhost\n')
        self.environment.update(TOKEN=self.shell(example('sh', 'create chat') + 'echo $TOKEN').split()[-1], no_proxy='*')
        self.serve(application, sys.executable, '-m', 'http.server', '--bind=127.0.0.1', str(application))
        nginx = self.serve_nginx(site, f'server {{ listen 127.0.0.1:{site}; {example("nginx", "location /bus/", changes)} }}')

        def back_end(code):
            return self.shell(sys.executable, example('python', 'def say', changes) + code)

        ticket = back_end("say(1, 'ann', 'hello', 'a'); say(1, 'ann', 'hello', 'a'); say(2, 'bob', 'secret', 'a'); print(ticket_for([1, 3]))")
        self.headwayd.restart(signal.SIGKILL)
        self.write('index.html', f'<body><script type="module">const ticket = "{ticket}"\n{example("js", "last=50")}</script>')
        self.open(f'http://{self.host}:{site}/')
        self.page.wait_text('body', 'hello')
        back_end("say(2, 'bob', 'secret', 'b'); say(3, 'cy', '<b>hi', 'a')")
        self.page.wait_text('body', r'^ann: hello\s+cy: <b>hi\s*$')
        if IS_LONG:
            with self.page_left('chat'):
                back_end("say(1, 'ann', 'back', 'b')")
            self.page.wait_text('body', 'back')
            self.stay_away()
            back_end("say(1, 'ann', 'again', 'c')")
            self.page.wait_text('body', r'^ann: hello\s+cy: <b>hi\s+ann: back\s+ann: again\s*$')
            self.assertNotIn('hwt_', self.shell('cat error.log') + ''.join(nginx.errors))

    @long
    @needs('npm packages', 'module:httpx')
    def test_a_page_and_programs_outlive_all_machines_behind_the_load_balancer(self):
        site, daemon = harness.free_port(), harness.free_port()
        self.restart_with(f'[headway]\nhttp-addresses=127.0.0.1:{daemon}\nhttp-host-names=localhost\n')
        self.serve_balancer(site, daemon, daemon)
        self.open_first_page({'{address}': f'http://{self.host}:{site}'})
        self.install_package('node')
        self.install_package('python3')
        token = self.shell('headway create news >&2; headway token create reader subscribe news')
        readers = [self.start('env', f'HEADWAY_ADDRESS=http://localhost:{site}', f'HEADWAY_TOKEN={token}', *command) for command in READERS]
        self.headwayd.wait_subscribers('news', 1 + len(readers))
        self.assert_outlives_an_absence(0)
        for reader in readers:
            reader.wait(lambda: len(reader.lines) >= 2, 'both events')
            self.assertEqual(reader.lines, ['before 0', 'after 0'], reader.errors)

    def test_both_pages_work_over_https(self):
        port = harness.free_port()
        self.shell('openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -keyout privkey.pem -out fullchain.pem')
        self.restart_with(example('ini', changes={'0.0.0.0:8443': f'127.0.0.1:{port}', '/etc/headway': self.folder}, page='administration.md'))
        self.open_first_page({'{address}': f'https://localhost:{port}'})
        self.publish('encrypted')
        self.open(f'https://localhost:{port}/#{self.shell("headway open --print").partition("#")[2]}')
        self.page.wait_text('#rows', 'encrypted')


@long
class ProxyTest(WebCase):
    def setUp(self):
        super().setUp()
        self.port = harness.free_port()
        self.changes = {'/run/headway': f'{self.folder}/headway', 'TOKEN': self.shell(example('sh', 'create visitors', {' --system': ''}, 'proxies.md'))}
        self.shell('openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -keyout events.key -out events.crt')

    def assert_serves_both_pages(self):
        address = f'https://localhost:{self.port}'
        self.open_first_page({'{address}': address})
        self.assert_outlives_an_absence()
        self.assertEqual({event['response']['protocol'] for event in self.page.events('Network.responseReceived') if '/events' in event['response']['url']}, {'h2'})
        self.open(f'{address}/#{self.shell("headway open --print").partition("#")[2]}')
        self.page.wait_text('#rows', 'after')
        self.assertEqual(self.page.run('Promise.all(["/bus/news", "/metrics"].map(async path => (await fetch(path)).status))'), [200, 403])

    def assert_serves_only_streams(self):
        address = f'https://localhost:{self.port}'
        self.open_first_page({'{address}': address})
        self.assert_outlives_an_absence()
        self.open_first_page({'{address}': address}, FIRST)
        self.page.wait_text('body', 'after')
        for path in '/', '/bus/news', '/bus/news/log':
            self.assertEqual(self.shell(f"curl -s --noproxy '*' --cacert events.crt -o refusal -w '%{{http_code}}' {address}{path}"), '403', path)

    def serve_site_with_nginx(self, lines=''):
        server = example('nginx', 'listen', changes={**self.changes, '443': f'127.0.0.1:{self.port}', '/etc/ssl': self.folder, '/var/log/nginx': self.folder},
                         page='proxies.md')
        self.serve_nginx(self.port, server.replace('location / {', 'location / {' + lines))

    def test_a_public_site_behind_nginx(self):
        self.serve_site_with_nginx(example('nginx', '$request_uri', page='proxies.md'))
        self.assert_serves_only_streams()

    def test_behind_nginx(self):
        self.serve_site_with_nginx()
        self.assert_serves_both_pages()
        with open(f'{self.folder}/error.log', encoding='utf-8') as log:
            self.assert_no_ticket_in(log)

    def serve_caddy(self, directive=''):
        site = f'{{\nadmin off\nauto_https off\n}}\nhttps://localhost:{self.port} {{\nbind 127.0.0.1\ntls events.crt events.key\n{directive}'
        self.write('Caddyfile', example('caddyfile', 'reverse_proxy', changes={**self.changes, 'events.example.org {': site}, page='proxies.md'))
        return self.serve(self.port, 'caddy', 'run')

    def test_a_compressing_caddy_holds_back_neither_a_replay_nor_new_events(self):
        self.serve_caddy('encode zstd gzip')
        self.shell('seq 8 | headway pub news stored --lines')
        self.open_first_page({'{address}': f'https://localhost:{self.port}'})
        # Whether Caddy holds back a stream depends on timing, so one stream proves little.
        for start in ['last=50', 'after=0'] * 5:
            self.page.run(f'''new Promise(resolve => {{
                const source = new EventSource(events.url.replace('after=0', '{start}'))
                source.onmessage = e => e.data.includes('replay_complete') && resolve(source.close())
            }})''')
        self.page.wait_text('body', 'replay_complete')
        self.publish('before')
        self.stay_away()
        self.publish('after')
        self.assert_shows(*['stored'] * 8, 'before', 'closed', 'after')

    def test_a_public_site_behind_caddy(self):
        self.serve_caddy(example('caddyfile', '@other', page='proxies.md'))
        self.assert_serves_only_streams()

    def test_behind_caddy(self):
        caddy = self.serve_caddy()
        self.assert_serves_both_pages()
        self.assertNotIn('hwt_', ''.join(caddy.errors))


if __name__ == '__main__':
    harness.main(harness.missing((chromium.find() or 'chromium', 'chromium')))
