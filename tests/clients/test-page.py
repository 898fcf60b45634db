#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The live page in a browser. With HEADWAY_SCREENSHOTS in the environment, the pictures go into docs/images."""
import base64
import html.parser
import json
import os
import re
import shlex
import signal
import socket
import sys
import time
import types
import unittest

sys.dont_write_bytecode = True
import chromium  # noqa: E402
import harness  # noqa: E402
import rig  # noqa: E402
from browser_case import DOCS, IS_LONG, BrowserCase  # noqa: E402
from support import long, needs
from unittest_tap import diagnose  # noqa: E402

PAGE = os.path.join(os.path.dirname(DOCS), 'data', 'page')
LOOKS = {'light': ('light', 1360, 900), 'dark': ('dark', 1360, 900), 'narrow': ('light', 360, 1500)}
ATTACKS = [lead + markup for lead in ('', '">', "'></span></pre></textarea>", '\n\ndata: --></script></title>') for markup in (
    '<script>hacked=1</script>', '<img src=x onerror=hacked=1>', '<svg onload=hacked=1>', '<iframe srcdoc="<script>top.hacked=1</script>">',
    '<a href=javascript:hacked=1>x</a>', '<style>@import"/x"</style>', '<details open ontoggle=hacked=1>', '&lt;i&gt;${hacked=1}$&',
    '<meta http-equiv=refresh content=0;url=/x>', '<form id=hacked><input autofocus onfocus=hacked=1>')]

# Counts the frames of each second in which the newest row has changed.
MEASURE = '''new Promise(resolve => {
  const began = performance.now(), newest = () => +document.querySelector('#rows .id').textContent.slice(1), first = newest()
  let frames = 0, last = first
  requestAnimationFrame(function count() {
    const seconds = (performance.now() - began) / 1000
    frames += last !== (last = newest())
    seconds < %d ? requestAnimationFrame(count) : resolve([frames / seconds, (last - first) / seconds])
  })
})'''


def read(*path):
    with open(os.path.join(*path), encoding='utf-8') as file:
        return file.read()


class PageCase(BrowserCase):
    def new_link(self):
        link = self.shell('headway open --print')
        return link if self.host == 'localhost' else link.replace('127.0.0.1', self.host)

    def open_page(self, **options):
        self.link = self.new_link()
        self.open(self.link, **options)
        self.addCleanup(self.assert_kept_to_itself, self.page)
        self.look()
        self.page.wait_text('#connection', '^live$')

    def assert_kept_to_itself(self, page):
        self.assertEqual(page.events('Runtime.exceptionThrown'), [])
        for event in page.events('Network.requestWillBeSent'):
            self.assertTrue(event['request']['url'].startswith((self.link.partition('#')[0], 'data:')), event['request']['url'])
        if not self.is_firefox:
            self.assertEqual([event for event in page.events('Log.entryAdded') if event['entry']['source'] == 'security'], [])

    def look(self, scheme='light', width=1360, height=820):
        self.page.command('Emulation.setDeviceMetricsOverride', width=width, height=height, deviceScaleFactor=1, mobile=width < 500)
        if not self.is_firefox:
            self.page.command('Emulation.setEmulatedMedia', features=[{'name': 'prefers-color-scheme', 'value': scheme}])

    def look_away(self):
        """Moves the pointer off the lists, which hold still under it."""
        # After a click, Firefox's driver takes the pointer to be at 0, 0, and would skip a move there.
        self.page.point_at(1, 1)

    def act(self, name, *arguments):
        if not os.path.exists(f'{self.folder}/{name}'):
            os.symlink(os.path.join(harness.HERE, 'actor.py'), f'{self.folder}/{name}')
        return self.start(sys.executable, name, *map(str, arguments))

    def publish_three(self):
        for topic, principal in (('weather.wind', 'roof'), ('weather.rain', 'garden'), ('door', 'roof')):
            self.shell(f'headway pub news {topic} \'{{"at": "{principal}"}}\' --principal={principal}')

    def wait_ids(self, *ids):
        self.page.wait_text('#rows .id', '^' + r'\s+'.join(f'#{id}' for id in ids) + '$')

    def hold_requests(self, pattern):
        """Keeps the requests whose URL matches @pattern in the browser, until release_requests()."""
        self.page.run(f'''{{ const real = fetch, held = [];
            window.held = Object.assign(held, {{end: () => {{ fetch = real }}}});
            fetch = (url, options) => !new RegExp({pattern!r}).test(url) ? real(url, options) :
                new Promise(resolve => held.push(resolve)).then(error =>
                    error ? Response.json({{error, code: 'denied'}}, {{status: 403}}) : real(url, options)) }};0''')

    def release_requests(self, refusal=None):
        """Sends the held requests, or answers them with the message @refusal. Returns their number."""
        harness.wait_for(lambda: self.page.run('held.length'), 'a held request')
        return self.page.run(f'held.end(); held.map(resolve => resolve({json.dumps(refusal)})).length')

    def assert_accessible(self):
        self.page.run(read(harness.HERE, 'node_modules', 'axe-core', 'axe.min.js') + ';0')
        self.assertEqual(self.page.run('axe.run({preload: false}).then(result => result.violations.map('
                                       '({id, nodes: [node]}) => [id, node.html, node.failureSummary]))'), [])


class EntranceTest(PageCase):
    def test_the_link_works_once_and_the_tab_goes_on(self):
        self.open_page()
        self.page.wait_text('#totals', r'memory: [\d.]+ (B|KiB) / 512 MiB$')
        self.assertNotIn('#', self.page.run('location.href'))
        ticket = self.page.run('JSON.parse(sessionStorage.instance).ticket')
        self.page.load(self.link.partition('#')[0])
        self.page.wait_text('#connection', '^live$')
        self.assertNotEqual(self.page.run('JSON.parse(sessionStorage.instance).ticket'), ticket)
        self.open(self.link)
        self.page.wait_text('#locked', 'needs a new link')
        self.assert_accessible()

    def test_the_default_browser_gets_the_link_in_a_private_file(self):
        self.shell('mkdir applications; cat > applications/browser.desktop', '[Desktop Entry]\nType=Application\nName=Browser\nExec=ln -s %f visited\n')
        self.shell('cat > mimeapps.list', '[Default Applications]\nx-scheme-handler/http=browser.desktop\n')
        self.shell('XDG_DATA_HOME=$PWD DISPLAY=:99 headway open')
        harness.wait_for(lambda: os.path.exists(f'{self.folder}/visited'), 'the start of the browser')
        self.assertEqual(os.stat(f'{self.folder}/visited').st_mode & 0o777, 0o600)
        self.open('file://' + os.readlink(f'{self.folder}/visited'))
        harness.wait_for(lambda: self.page.requests('/bus/headway/events'), 'the stream of reports')

    def test_a_stranger_at_the_port_gets_no_ticket_even_with_the_help_of_headwayd(self):
        if self.host != 'localhost':
            self.skipTest('only with a secure context')
        self.open_page()
        self.headwayd.end()
        stranger = self.enterContext(socket.create_server(('127.0.0.1', int(self.page.run('location.port')))))
        stranger.settimeout(harness.PATIENCE)
        self.headwayd.start()
        self.page.wait_text('#connection', 'headwayd is unreachable')
        self.assertNotIn('hwt_', self.page.run('JSON.stringify(sessionStorage)'))
        visitor = self.enterContext(stranger.accept()[0])
        request = visitor.recv(65536)
        self.assertRegex(request, rb'^POST /page/proof\?stub=hwt_\.[\w-]+&nonce=[\w-]+ ')
        with socket.socket(socket.AF_UNIX) as helper:
            helper.connect(f'{self.folder}/headway/http.sock')
            helper.sendall(request.replace(b'keep-alive', b'close'))
            visitor.sendall(helper.recv(65536, socket.MSG_WAITALL))
        self.page.wait_text('#locked', 'needs a new link')

    def test_a_frozen_headwayd_does_not_look_live(self):
        self.open_page()
        self.headwayd.process.send_signal(signal.SIGSTOP)
        self.page.wait_text('#connection', 'is not responding')
        self.headwayd.process.send_signal(signal.SIGCONT)
        self.page.wait_text('#connection', '^live$')

    def test_a_new_token_locks_the_page(self):
        self.open_page()
        self.shell('headway token renew')
        self.page.wait_text('#locked', 'needs a new link')

    def test_the_lines_of_the_empty_page_fill_it(self):
        self.open_page(language='de-DE')
        self.page.wait_text('#empty', 'Noch keine Busse')
        self.assert_accessible()
        first, flood, reader = self.page.text('#first-lines').splitlines()
        self.shell(first)
        self.page.wait_text('#rows', r'weather.wind\s+{"knots": 17}')
        self.assertIn('weather.wind', self.shell(reader + ' --count=1'))
        self.shell(flood)
        self.page.wait_text('#event-0', '#1001$')


class ScriptTest(PageCase):
    def open_after(self, script):
        """Shows a failed job in a page that runs @script before its own."""
        self.shell('headway create mail --queue; headway group create mail send --attempts=1; headway pub mail letter 1')
        self.start('headway', 'work', 'mail', 'send', '--', 'false')
        self.open('data:,')
        self.page.command('Page.addScriptToEvaluateOnNewDocument', source=script)
        self.page.load(self.new_link())

    def assert_not_green(self):
        self.page.wait_text('#connection[data-tone=bad]', 'page has failed')
        self.page.run('document.getElementById("totals").textContent = ""')
        self.page.wait_text('#totals', 'lost')
        self.assertRegex(self.page.text('#connection[data-tone=bad]'), 'page has failed')
        self.assertEqual(self.page.text('#healthy'), '')

    def test_a_language_tag_that_intl_refuses_hides_no_failed_job(self):
        self.open_after('Object.defineProperty(navigator, "languages", {value: ["C", "en_US.UTF-8", ""]})')
        self.page.wait_text('#trouble', '1 failed')
        self.page.wait_text('#connection', '^live$')

    def test_it_is_not_green_after_an_error_at_the_start(self):
        self.open_after('Intl.DateTimeFormat = null')
        self.assert_not_green()

    @long
    def test_it_is_not_green_after_an_error_in_a_round(self):
        self.open_after('SVGElement.prototype.setAttribute = null')
        self.assert_not_green()

    @long
    def test_it_is_not_green_after_an_error_in_a_request(self):
        self.open_after('HTMLProgressElement.prototype.setAttribute = null')
        self.assert_not_green()

    @long
    def test_it_outlasts_a_download_and_an_outage(self):
        self.publish_three()
        self.open(self.new_link())
        self.look()
        self.wait_ids(3, 2, 1)
        self.download()
        self.wait_ids(self.headwayd.publish('news'), 3, 2, 1)
        self.headwayd.end()
        time.sleep(8 * IS_LONG)
        self.headwayd.start()
        self.wait_ids(self.headwayd.publish('news'), 4, 3, 2, 1)
        self.page.wait_text('#connection', '^live$')


class BoardTest(PageCase):
    def take_pictures(self):
        for name, look in LOOKS.items():
            self.look(*look)
            time.sleep(8)  # the curves need some history
            with open(os.path.join(DOCS, 'images', f'page-{name}.png'), 'wb') as file:
                file.write(base64.b64decode(self.page.command('Page.captureScreenshot')['data']))

    def test_flood_slow_reader_loss_and_hung_handler_show_without_a_click(self):
        self.shell('headway create desktop --ring-size=1000000 --ring-max-bytes=200000000; headway create mail; headway create sensors')
        self.open_page()
        self.page.command('Network.disable')
        self.act('indexer.py', 'read', 'desktop', 100, '')
        self.act('wallboard.py', 'read', 'desktop', 30, 'mode=broadcast&topic=download.*')
        self.act('panel.py', 'read', 'desktop', 600, 'fair=1')
        self.act('postbox.py', 'hang', 'mail', 'spam-filter', 'mail.*')
        self.act('fetchmail.py', 'publish', 'mail', 3.4, 'mail.arrived', '{"unread": $}')
        self.act('station.py', 'publish', 'sensors', 12.3, 'weather.wind', '{"knots": $}')
        self.act('player.py', 'publish', 'desktop', 61.5, 'music.level', '{"title": "Morning Mood", "peak": $}')
        self.act('power.py', 'publish', 'desktop', 1.3, 'battery.changed', '{"percent": $}')
        self.act('downloads.py', 'publish', 'desktop', 600, 'download.progress', '{"file": "debian-12.iso", "percent": $}')
        self.page.wait_text('#floods', r'prog:downloads.py\s+on desktop · [\d,]+ events/s')
        self.page.wait_text('#slow', r'prog:indexer.py\s+on desktop · [\d,]+ behind')
        self.page.wait_text('#lost', r'prog:wallboard.py\s+on desktop · [\d,]+ lost at \d\d:\d\d: the subscriber fell too far behind')
        self.page.wait_text('#hung', r'spam-filter\s+on mail · prog:postbox.py · hung')
        self.page.wait_text('#readers', r'too far behind · topics: download\.\*')
        if 'HEADWAY_SCREENSHOTS' in os.environ:
            self.take_pictures()
        # axe-core needs rows that hold still.
        self.page.click('#pause')
        for look in LOOKS.values():
            self.look(*look)
            self.assert_accessible()
        self.assertEqual(self.page.run('document.documentElement.scrollWidth'), 360)
        self.look('light', 900)
        self.assertEqual(self.page.run('[...document.querySelectorAll("#readers small, #lost small")]'
                                       '.filter(text => text.scrollWidth > text.clientWidth).map(text => text.innerText)'), [])
        self.page.click('#hung')
        self.page.wait_text('#readers', r'spam-filter\s+handler of prog:postbox.py')

    def test_a_fair_subscriber_that_loses_only_the_flood_looks_better_than_a_plain_one(self):
        self.shell('headway create desktop --ring-size=100')
        self.open_page()
        self.page.command('Network.disable')
        self.act('panel.py', 'read', 'desktop', 30, 'fair=1')
        self.act('power.py', 'publish', 'desktop', 2, 'battery.changed', '$')
        self.act('downloads.py', 'publish', 'desktop', 300, 'download.progress', f'"{"x" * 4000}"')
        loss = r'[\d,]+ lost at \d\d:\d\d: all from prog:downloads.py · the buffer was full'
        self.page.wait_text('#lost[data-tone=warn]', rf'prog:panel.py\s+on desktop · fair · {loss}')
        self.page.wait_text('#readers [data-tone=warn]', rf'prog:panel.py\s+{loss}\s+fair, losing')
        self.act('indexer.py', 'read', 'desktop', 30, '')
        self.page.wait_text('#lost[data-tone=bad]', r'prog:indexer.py\s+on desktop · [\d,]+ lost')
        self.assertRegex(self.shell('headway top --once'), r'prog:panel.py +\S+ prog:downloads.py')

    def test_a_click_or_a_text_filters(self):
        self.act('panel.py', 'read', 'news', 1000, 'topic=weather.*')
        self.open_page()
        self.publish_three()
        self.wait_ids(3, 2, 1)
        self.page.click('#event-1 .topic')
        self.wait_ids(2)
        self.page.click('#principals [title^=roof]')
        self.wait_ids(3, 1)
        self.page.click('#readers [title^="prog:panel.py"]')
        self.wait_ids(2, 1)
        self.page.click('#chip')
        self.wait_ids(3, 2, 1)
        for text, found in (('GARD', 2), ('*.wind', 1), ('*', 3)):
            self.page.type(text)
            self.wait_ids(found)

    def test_pause_stops_the_list_and_not_the_stream(self):
        self.publish_three()
        self.open_page()
        self.wait_ids(3, 2, 1)
        self.page.click('#pause')
        self.shell('seq 6000 | headway pub news count --lines')
        self.page.wait_text('#pause', r'Resume \(6,000 new\)')
        self.wait_ids(3, 2, 1)
        self.page.click('#pause')
        self.page.wait_text('#event-0', '#6003$')
        self.page.tab_to('#events')
        # The three quiet events and a note follow the flood.
        end_of_flood = 'End', *['ArrowUp'] * 4
        self.page.press(*end_of_flood, 'Enter', *end_of_flood)
        self.page.wait_text('[aria-selected=true]', '#1004$')

    def test_the_keyboard_alone_chooses_filters_and_publishes(self):
        self.headwayd.bus('another')
        self.publish_three()
        self.open_page()
        self.page.tab_to('#buses [title^=news]')
        self.page.press('Enter')
        self.wait_ids(3, 2, 1)
        self.page.tab_to('#events')
        self.page.press('ArrowDown', 'ArrowDown', 'Enter')
        self.page.wait_text('#envelope', '"at": "garden"')
        self.assert_accessible()
        self.page.tab_to('#only-topic')
        self.page.press('Enter')
        self.wait_ids(2)
        self.page.press(' ')
        self.page.tab_to('#stream .publish')
        self.page.press('Enter')
        self.page.type('weather..rain')
        self.page.press('Enter')
        self.page.wait_text('#refusal', 'topic "weather..rain"')
        self.assert_accessible()
        self.page.type('weather.rain')
        self.page.press('Enter')
        self.wait_ids(4, 2)

    def test_each_copied_command_publishes_the_same_event(self):
        data = r'''{"text": "it's \"$(exit 1)\" `ü` \\ \u0007", "big": 12345678901234567890, "data": [{}]}'''
        self.shell(f'headway pub --type=note 1my.news a.b {shlex.quote(data)}')
        self.open_page()
        self.browser.command('Browser.grantPermissions', permissions=['clipboardReadWrite', 'clipboardSanitizedWrite'])
        self.page.click('#event-0 .data')
        self.page.wait_text('#envelope', '12345678901234567890')
        for recipe in ('headway', 'curl', 'gdbus', 'python'):
            self.page.click(f'[value={recipe}]')
            self.page.wait_text('#copied', 'Copied')
            self.shell(sys.executable if recipe == 'python' else 'sh', self.page.run('navigator.clipboard.readText()'))
        events = self.shell('headway sub 1my.news --after=0 --count=5 --json')
        self.assertEqual(events.count(f'"type":"note","data":{data},"topic":"a.b"'), 5, events)

    def test_40_payloads_stay_text_even_without_the_policy(self):
        self.headwayd.bus('news')
        self.start('headway', 'sub', 'news', '<svg/onload=hacked=1>')
        self.open_page()
        self.page.command('Page.setBypassCSP', enabled=True)
        self.page.load(self.link.partition('#')[0])
        self.page.wait_text('#readers', '<svg/onload=hacked=1>')
        self.assertEqual(len(set(ATTACKS)), 40)
        for attack in ATTACKS:
            topic = re.sub(r'[\s.]', '/', attack)
            self.headwayd.publish('news', topic, attack, meta=json.dumps({attack: attack, 'serverTimestamp': {'toString': attack}}))
            self.page.wait_text('#event-0', re.escape(topic) + r'\s+' + re.escape(json.dumps(attack)))
            self.page.run('document.querySelector("#event-0 .data").click()')
            self.assertEqual(json.loads(self.page.text('#envelope'))['data'], attack)
            self.assertEqual(self.page.run('document.querySelectorAll(":is(#rows span, .who > *, h2, pre) *").length'), 0)
        self.assertEqual(self.page.run('typeof hacked'), 'undefined')

    def test_it_says_what_it_missed_over_a_restart(self):
        self.publish_three()
        self.open_page()
        self.wait_ids(3, 2, 1)
        self.headwayd.end()
        self.page.wait_text('#connection', 'headwayd is unreachable')
        self.headwayd.start()
        self.headwayd.publish('news')
        self.page.wait_text('#missed', 'without losing events')
        self.wait_ids(4, 3, 2, 1)
        self.headwayd.restart(signal.SIGKILL)
        self.wait_ids(self.headwayd.publish('news'), 4, 3, 2, 1)
        self.assertEqual(self.page.text('#rows').count('Events may be missing: the bus was reset'), 1)


class ListTest(PageCase):
    def publish_runs(self, *topics):
        """One request, so that the events are close in time on a busy machine too."""
        self.shell('curl -sSf --unix-socket headway/http.sock http://localhost/bus/news/events -H "Content-Type: application/x-ndjson" '
                   '--data-binary @-', ''.join(json.dumps({'topic': topic, 'data': index}) + '\n' for index, topic in enumerate(topics, 1)))

    def flood(self, count, after):
        """Lets the page keep up, and then goes to the oldest row."""
        step = min(count, 500)
        for last in range(after + step, after + count + 1, step):
            self.publish_runs(*['progress'] * step)
            self.page.wait_text('#event-0 .id', f'#{last}$')
        self.page.run('document.getElementById("events").focus()')
        self.page.press('End')

    def test_a_run_is_one_row_that_opens_by_click_or_keyboard(self):
        self.publish_runs(*['progress'] * 30, 'battery', *['progress'] * 20)
        self.open_page()
        self.wait_ids(51, 31, 30)
        self.page.wait_text('#rows', r'(?s)progress\s+× 20\s+51\s.*battery\s+31\s.*progress\s+× 30\s+30\s')
        self.assert_accessible()
        self.page.click('#event-0 .topic')
        self.page.wait_text('#rows .id', '^#51 #50 #49 ')
        self.page.press('End')
        self.page.wait_text('[aria-selected=true]', '× 30')
        self.page.press('Enter', 'ArrowDown', 'Enter')
        self.page.wait_text('#detail-title', '#29$')
        self.page.press('Escape')
        self.page.click('#pause')
        self.wait_ids(51, 31, 30)

    def test_a_count_is_marked_while_the_list_lacks_a_part_of_its_run(self):
        self.publish_runs(*['progress'] * 500)
        self.open_page()
        for count in r'200\+', r'400\+':
            self.page.wait_text('#rows .count', f'^× {count}$')
            self.page.click('#older')
        self.page.wait_text('#rows .count', '^× 500$')

    def test_two_floods_at_once_hide_no_quiet_event(self):
        self.publish_runs('battery', *['left', 'right'] * 40)
        self.open_page()
        self.page.wait_text('#rows', r'(?s)right\s+× \d\d.*left\s+× \d\d.*battery')

    def test_a_flood_with_a_topic_for_each_event_is_folded(self):
        orders = [f'order.{number}.paid' for number in range(300)]
        self.publish_runs('door', *orders[:200], 'battery.low', *orders[200:])
        self.open_page()
        self.page.wait_text('#rows', r'(?s)order\.\*\s+× 100\s.*battery.low.*order\.\*\s+× 99\+\s.*left out.*door')
        self.page.click('#event-0 .topic')
        self.page.wait_text('#rows .topic', '^order.299.paid order.298.paid ')

    def test_topics_with_nothing_in_common_are_folded_from_fifty_on(self):
        for bus, count in ('few', 49), ('many', 50):
            self.shell(f'headway pub {bus} --ndjson', ''.join(f'{{"topic": "f{number}", "data": 1}}\n' for number in range(count)))
        self.open_page()
        self.page.click('#buses [title^=many]')
        self.page.wait_text('#rows', r'^\S+\s+many topics\s+× 50\s')
        self.page.click('#buses [title^=few]')
        self.page.wait_text('#rows .topic', '^f48 f47 ')

    def test_a_few_topics_that_take_turns_are_no_flood(self):
        # The page's own module gets the times, which a busy machine would not keep.
        count_rows = '''import(new URL('backlog.js', document.querySelector('script[src]').src)).then(({Backlog, entryOf, joinRun}) => {
            const [backlog, runs] = [new Backlog(), new Map()];
            %s.forEach((topic, index) => backlog.add(joinRun(runs, entryOf('news', {id: index + 1, topic, _meta: {serverTimestamp: 300 * index}}, ''))))
            return backlog.toRows().length })'''
        sensors = [f'sensor.{number}' for number in range(50)]
        self.open_page()
        for topics, rows in ((['door', 'window'] * 60, 120), (sensors[:2] * 60, 120), (sensors[:49] * 3, 147), (sensors * 3, 1)):
            self.assertEqual(self.page.run(count_rows % json.dumps(topics)), rows, topics[:3])
        self.assertGreater(self.page.run(count_rows % json.dumps(sensors + sensors[:2] * 30)), 55)

    def test_a_flood_of_topics_that_is_longer_than_the_list_hides_no_quiet_event(self):
        self.publish_runs('battery')
        self.open_page()
        self.wait_ids(1)
        for first in range(0, 5040, 504):
            self.publish_runs(*(f'order.{number}' for number in range(first, first + 504)))
            self.page.wait_text('#event-0 .id', f'#{first + 505}$')
        self.page.run('document.getElementById("events").focus()')
        self.page.press('End')
        self.page.wait_text('#rows', r'(?s)^(?!.*order\.\d).*order\.\*.*left out\s+\S+\s+battery')

    def test_a_flood_that_is_longer_than_the_list_hides_no_quiet_event(self):
        self.publish_runs('battery', 'battery')
        self.open_page()
        self.wait_ids(2, 1)
        self.flood(5000, after=2)
        self.page.wait_text('#rows', r'(?s)^(?!.*left out).*battery\s+2\s.*battery\s+1\s')
        self.page.click('#pause')
        self.flood(100, after=5002)
        self.page.wait_text('#rows', r'(?s)progress\s+× \d+\+.*rapid runs are left out.*battery\s+2\s.*battery\s+1\s')
        self.page.click('#older')
        self.page.wait_text('#reach', 'No older events')
        self.page.wait_text('#rows', r'(?s)^(?!.*left out).*progress\s+×.*battery\s+2\s.*battery\s+1\s')
        self.assertEqual(self.page.text('#rows').count('battery'), 2)

    def test_a_loss_stays_visible_between_the_quiet_events(self):
        self.publish_runs('battery')
        self.open_page()
        self.wait_ids(1)
        self.headwayd.restart(signal.SIGKILL)
        door = self.headwayd.publish('news', 'door')
        self.wait_ids(door, 1)
        self.flood(5500, after=door)
        self.page.wait_text('#rows', r'(?s)left out.*door.*Events may be missing.*battery')

    def test_a_run_that_a_search_has_found_is_not_taken_for_quiet_events(self):
        self.publish_runs('congress', *['progress'] * 300, *['other'] * 200)
        self.open_page()
        self.page.wait_text('#event-0 .id', '#501$')
        self.page.click('#search')
        self.page.type('gress')
        self.page.wait_text('#reach', 'No older events')
        self.flood(5000, after=501)
        self.page.wait_text('#rows', r'left out\s+\S+\s+congress')

    def test_neither_a_few_events_nor_two_principals_are_folded(self):
        for principal in 'roof', 'garden':
            self.shell(f'seq 5 | headway pub news wind --lines --principal={principal}')
        self.open_page()
        self.look('light', 1360, 1000)
        self.wait_ids(*range(10, 0, -1))

    def test_a_retained_value_is_marked(self):
        self.shell('headway pub news door 1 --retain; headway pub news door 2')
        self.open_page()
        self.page.wait_text('#event-1', r'door\s+retained\s+1')
        self.page.wait_text('#event-0', r'door\s+2')

    def test_the_pause_button_does_not_move(self):
        def places():
            for width in 1360, 900:
                self.look('light', width)
                yield self.page.run('JSON.stringify(document.getElementById("pause").getBoundingClientRect())')

        self.publish_three()
        self.open_page()
        self.wait_ids(3, 2, 1)
        before = list(places())
        self.page.click('#pause')
        self.act('postbox.py', 'hang', 'news', 'spam-filter', 'mail.*')
        self.act('fetchmail.py', 'publish', 'news', 10, 'mail.arrived', '$')
        self.page.wait_text('#hung', 'spam-filter')
        self.assertEqual(list(places()), before)


class SilenceTest(PageCase):
    def test_a_subscriber_of_a_missing_bus_is_shown_with_or_without_other_buses(self):
        self.act('panel.py', 'read', 'nwes', 10, '')
        self.open_page()
        row = r'nwes\s+awaited by prog:panel.py\s+does not exist yet'
        self.page.wait_text('#empty', row)
        self.publish_three()
        self.page.wait_text('nav', row)
        self.assert_accessible()
        self.headwayd.bus('nwes')
        self.page.wait_text('#buses', 'nwes')
        self.page.wait_text('nav .awaited', '^$')

    def test_a_subscriber_that_does_not_read_is_not_called_slow(self):
        self.headwayd.bus('news')
        self.open_page()
        self.act('asleep.py', 'forget', 'news', 'weather.*', 'StartSignals')
        self.act('mute.py', 'forget', 'news', 'weather.*', 'Acknowledge')
        self.act('station.py', 'publish', 'news', 100, 'weather.wind', '$')
        self.page.wait_text('#readers', r'prog:asleep.py\s+.*weather\.\*\s+never read')
        self.page.wait_text('#readers', r'prog:mute.py\s+.*weather\.\*\s+not acknowledged')
        self.page.wait_text('#stalled', r'on news · (never read|not acknowledged) · 1 more')
        self.assertNotIn('slow', self.page.text('#readers, #buses, #slow').lower())
        self.assertIn('0 slow subscribers', self.page.text('#totals'))

    def test_a_subscriber_that_lacks_only_its_values_has_never_read(self):
        self.shell('headway pub news weather.wind 1 --retain')
        self.open_page()
        self.act('asleep.py', 'forget', 'news', 'weather.*', 'values')
        self.page.wait_text('#readers', r'prog:asleep.py\s+.*weather\.\*\s+never read')
        self.assertRegex(self.page.text('#totals'), r'(?<!-)0 slow subscribers')

    def test_an_evicted_subscriber_keeps_its_reason(self):
        self.headwayd.arguments += ['--set=writer-idle-timeout-ms=1000', '--set=heartbeat-ms=300']
        self.headwayd.restart()
        self.headwayd.bus('news')
        self.open_page()
        self.act('asleep.py', 'forget', 'news', 'weather.*', 'StartSignals')
        self.page.wait_text('#readers', 'prog:asleep.py')
        self.headwayd.publish('news', 'weather.wind')
        self.page.wait_text('#readers', 'evicted, never read')

    def test_it_says_that_the_shown_bus_was_closed(self):
        self.shell('for bus in mail news; do headway pub $bus door 1; done')
        self.open_page()
        for bus, view in ('news', '#bus'), ('mail', '#empty'):
            self.page.click(f'#buses [title^={bus}]')
            self.page.wait_text('#bus', bus)
            self.wait_ids(1)
            self.shell(f'headway close {bus}')
            self.page.wait_text(view, 'mail|No buses yet')
            self.page.wait_text('#notices', f'The bus {bus} was closed')
        self.assert_accessible()

    def test_it_says_that_a_bus_was_closed_while_the_page_was_away(self):
        self.publish_three()
        self.open_page()
        self.wait_ids(3, 2, 1)
        self.page.run('dispatchEvent(new PageTransitionEvent("pagehide", {persisted: true}))')
        self.headwayd.wait_subscribers('news', 0)
        self.shell('headway close news')
        self.page.run('dispatchEvent(new PageTransitionEvent("pageshow", {persisted: true}))')
        self.page.wait_text('#notices', 'The bus news was closed')

    def test_awaited_names_beyond_the_list_are_counted(self):
        for number in range(12):
            self.act('panel.py', 'read', f'typo{number}', 10, '')
        self.open_page()
        self.page.wait_text('#empty', '2 more')


class ProxyTest(PageCase):
    @property
    def ready(self):
        return self.headwayd.ready

    def connect(self):
        return rig.Daemon.connect(types.SimpleNamespace(socket=f'{self.folder}/headway/http.sock'))

    def open_behind(self, address):
        self.publish_three()
        self.link = self.shell(f'headway --http={address} open --print')
        self.open(f'{address}/#{self.link.partition("#")[2]}')
        self.look()
        self.wait_ids(3, 2, 1)

    def open_behind_proxy(self):
        self.proxy = rig.Proxy(self)
        self.addCleanup(self.proxy.stop)
        self.open_behind(self.proxy.address)

    def test_the_404_of_a_proxy_is_neither_a_refusal_nor_a_success(self):
        self.open_behind_proxy()
        self.proxy.spoil('/log', (404, {}, '404 page not found'))
        self.page.click('#target')
        self.page.type('#1')
        self.page.press('Enter')
        self.page.wait_text('#reach', 'headwayd is unreachable')
        self.proxy.spoil('POST /bus/', (404, {}, '{"message": "no route"}'))
        self.page.click('#stream .publish')
        self.page.type('door')
        self.page.press('Enter')
        self.page.wait_text('#refusal', 'No response from headwayd')

    @long
    def test_streams_wait_through_the_errors_of_a_proxy(self):
        self.open_behind_proxy()
        for status in 404, 500, 502, 521:
            self.proxy.spoil('/events', (status, {}, 'no route'), 1000)
            count = len(self.proxy.seen('/news/events'))
            self.headwayd.restart()
            harness.wait_for(lambda: len(self.proxy.seen('/news/events')) > count + 1, 'two tries')
            self.assertEqual(self.page.text('#connection, #missed').strip(), 'headwayd is unreachable')
            self.proxy.spoil('/page/', (status, {}, 'no route'), 2)
            with self.proxy.lock:
                del self.proxy.faults[:-2]
        self.wait_ids(self.headwayd.publish('news'), 3, 2, 1)

    @long
    def test_a_cut_frame_does_not_move_the_stream(self):
        self.open_behind_proxy()
        for frame in ('data: {"id":9,"type":"message","data":9}\nid: 9\n', 'data: {"id":4,',
                      'data: {"type":"position","data":{"truncated":true}}\n\n'):
            self.proxy.spoil('/news/events', (200, {}, frame))
        self.proxy.cut()
        self.wait_ids(self.headwayd.publish('news'), 3, 2, 1)

    @long
    @needs('caddy')
    def test_streams_pass_a_compressing_proxy_also_after_a_restart(self):
        address = f'http://127.0.0.1:{harness.free_port()}'
        self.shell('cat > Caddyfile', f'{{\nadmin off\n}}\n{address} {{\nbind 127.0.0.1\nencode zstd gzip\n'
                   f'reverse_proxy unix/{self.folder}/headway/http.sock {{\n'
                   f'header_up Authorization "Bearer {self.headwayd.token}"\n}}\n}}\n')
        self.start('caddy', 'run').wait_error('serving initial configuration')
        self.open_behind(address)
        printed = self.shell(f'headway --http={address} sub news --last=3 --count=3')
        self.assertEqual(len(printed.splitlines()), 3)
        self.headwayd.end()
        self.page.wait_text('#connection', 'headwayd is unreachable')
        self.headwayd.start()
        self.wait_ids(self.headwayd.publish('news'), 3, 2, 1)


@long
class TabTest(PageCase):
    hides_tabs = True

    def test_a_page_that_is_left_frees_its_streams_and_resumes(self):
        """Chromium also hides such a page, so the two events are sent alone."""
        self.publish_three()
        self.open_page()
        self.wait_ids(3, 2, 1)
        self.page.run('dispatchEvent(new PageTransitionEvent("pagehide", {persisted: true}))')
        self.headwayd.wait_subscribers('news', 0)
        self.headwayd.publish('news')
        self.page.run('dispatchEvent(new PageTransitionEvent("pageshow", {persisted: true}))')
        self.wait_ids(4, 3, 2, 1)

    def test_a_hidden_tab_leaves_and_counts_what_it_missed(self):
        self.headwayd.bus('news', ring_size=2)
        self.publish_three()
        self.open_page()
        self.wait_ids(3, 2)
        self.assertEqual(self.page.text('#missed'), '')
        self.addCleanup(self.browser.open('data:,another tab').close)
        self.headwayd.wait_subscribers('news', 0)
        self.headwayd.publish_many('news', range(42))
        self.page.command('Page.bringToFront')
        self.page.wait_text('#rows', r"#44\s+[\d:.]+\s+40 events are missing: it fell behind the bus's history\s+[\d:.]+\s+door")


@long
class HistoryTest(PageCase):
    def test_older_events_are_loaded_searched_and_jumped_to(self):
        self.shell('headway create news --storage=durable; headway pub news rare.one \'[12345678901234567890, "]}"]\'')
        self.shell('seq 2 1500 | headway pub news count --lines')
        middle = time.time()
        time.sleep(0.01)
        self.shell('seq 1501 3000 | headway pub news count --lines')
        self.open_page()
        self.page.wait_text('#buses', 'durable')
        self.page.wait_text('#event-0', '#3000$')
        # The page finds this quiet event in the background, and then loads one more event for it.
        self.page.wait_text('#rows', 'rare.one')
        self.page.click('#older')
        self.page.wait_text('#reach', '#2600$')
        self.assertEqual(sum(map(int, re.findall(r'× (\d+)', self.page.text('#rows')))), 401)
        local = time.strftime('%F %T', time.localtime(middle)) + f'{middle % 1 + 0.005:.3f}'[1:]
        for target, found in (('#700', 700), (local, 1501), ('1h', 1), ('2999', 2999)):
            self.page.click('#target')
            self.page.type(target)
            self.page.press('Enter')
            self.page.wait_text('[aria-selected=true]', f'#{found}$')
        for target, said in (('9999', 'No events from there on'), ('teatime', 'such as 18:00')):
            self.page.click('#target')
            self.page.type(target)
            self.page.press('Enter')
            self.page.wait_text('#reach', said)
        self.page.click('#pause')
        for text, found in (('rare.*', [1]), ('1234', [1234, 1])):
            self.page.click('#search')
            self.page.type(text)
            self.wait_ids(*found)
        self.page.wait_text('#event-1', re.escape('[12345678901234567890, "]}"]'))
        self.page.wait_text('#reach', 'No older events')


@long
class SpeedTest(PageCase):
    def test_10000_events_a_second_keep_30_frames_and_flat_memory(self):
        if self.is_firefox:
            self.skipTest('only with Chromium, which reports the size of its heap')
        self.open_page()
        # DevTools would copy each event.
        self.page.command('Network.disable')
        self.act('flood.py', 'publish', 'news', 10000, 'download.progress', '{"file": "debian-12.iso", "percent": $}')
        self.page.wait_text('#rows', 'download')
        time.sleep(2)
        spans = []
        for _ in range(6):
            frames, events = self.page.run(MEASURE % 10)
            self.page.command('HeapProfiler.collectGarbage')
            heap = sum(size for name, size in self.page.command('Runtime.getHeapUsage').items() if name != 'totalSize')
            diagnose(f'{frames:.1f} frames/s, {events:.0f} events/s, {heap / 2**20:.2f} MiB')
            spans.append((frames, events, heap))
        frames, events, heaps = zip(*spans)
        self.assertGreaterEqual(min(frames), 30)
        self.assertGreater(sum(events) / len(events), 9900)
        self.assertLess(heaps[-1] - heaps[0], 3 * 2**20)  # 6 bytes for each event
        self.assertEqual(self.page.text('#missed'), '')


class Words(html.parser.HTMLParser):
    """Collects the texts of a document that need a translation."""

    def __init__(self):
        super().__init__()
        self.found = set()
        self.is_translated = False

    def handle_starttag(self, tag, attrs):
        self.is_translated = tag != 'title' and ('translate', 'no') not in attrs
        self.found |= {value for name, value in attrs if name in ('aria-label', 'placeholder')}

    def handle_data(self, data):
        if self.is_translated and data.strip():
            self.found.add(data.strip())


class SourceTest(unittest.TestCase):
    def test_german_has_every_text_and_no_other(self):
        script, words = ''.join(read(PAGE, name) for name in os.listdir(PAGE) if name.endswith('.js')), Words()
        words.feed(read(PAGE, 'index.html'))
        self.assertEqual({text for _, text in re.findall(r'''(?m)^  (['"])(.+?)\1:(?! \[)''', script)},
                         words.found | {text for _, text in re.findall(r'''\bt\(\s*(['"])(.+?)\1''', script)})


if __name__ == '__main__':
    harness.main(harness.missing((chromium.find() or 'chromium', 'chromium'), ('node', 'nodejs'), has_packages=True))
