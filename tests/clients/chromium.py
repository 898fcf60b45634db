# SPDX-License-Identifier: LGPL-2.1-or-later
"""Chromium without a window, driven over the pipe of the DevTools protocol, and an origin server for its pages."""
import functools
import http.server
import os
import shutil
import subprocess
import threading

import browser
import harness

# The shell takes less than half the processor time, but never hides a tab. Figures and pictures are the browser's.
SHELL = None if {'HEADWAY_LONG', 'HEADWAY_SCREENSHOTS'} & set(os.environ) else shutil.which('chromium-headless-shell')
PROGRAMS = ('chromium', 'chromium-headless-shell')
# Nothing that Chromium does by itself at its start, neither on the network nor in the profile.
FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking',
         '--disable-component-update', '--disable-sync', '--disable-extensions', '--disable-dev-shm-usage', '--no-proxy-server',
         '--disable-breakpad', '--remote-debugging-pipe', '--ignore-certificate-errors',
         f'--host-resolver-rules=MAP {browser.SITE_NAME} 127.0.0.1']
KEY_CODES = {'Escape': 27, 'Tab': 9, 'Enter': 13, ' ': 32, 'End': 35, 'ArrowUp': 38, 'ArrowDown': 40}


def find():
    return next(filter(None, map(shutil.which, PROGRAMS)), None)


class Page(browser.Page):
    SCROLL = 'scrollIntoViewIfNeeded()'

    def command(self, method, **parameters):
        return self.browser.command(method, self.session, **parameters)

    def run(self, expression):
        """Runs JavaScript, waits for its promise, returns its value."""
        result = self.command('Runtime.evaluate', expression=expression, awaitPromise=True, returnByValue=True)
        if 'exceptionDetails' in result:
            raise AssertionError(result['exceptionDetails'])
        return result['result'].get('value')

    def events(self, method):
        return self.browser.events_of(self.session, method)

    def load(self, url):
        with self.loading(url):
            answer = self.command('Page.navigate', url=url)
            if 'errorText' in answer:
                raise AssertionError(f'{url}: {answer["errorText"]}')

    def close(self):
        self.browser.command('Target.closeTarget', targetId=self.command('Target.getTargetInfo')['targetInfo']['targetId'])

    def point_at(self, x, y):
        self.command('Input.dispatchMouseEvent', type='mouseMoved', x=x, y=y)

    def click_at(self, x, y, count):
        for kind in ('mousePressed', 'mouseReleased'):
            self.command('Input.dispatchMouseEvent', type=kind, x=x, y=y, button='left', clickCount=count)

    def press(self, *keys):
        for key in keys:
            for kind in ('keyDown', 'keyUp'):
                self.command('Input.dispatchKeyEvent', type=kind, key=key, windowsVirtualKeyCode=KEY_CODES[key],
                             text={'Enter': '\r', ' ': ' '}.get(key, ''))

    def type(self, text):
        """Replaces the text of the field that has the focus."""
        self.run('document.activeElement.select()')
        self.command('Input.insertText', text=text)

    def requests(self, part):
        """Headers, names in lower case, of the requests that went out to URLs with @part in them."""
        numbers = {event['requestId'] for event in self.browser.events_of(self.session, 'Network.requestWillBeSent')
                   if part in event['request']['url']}
        return [{name.lower(): value for name, value in event['headers'].items()}
                for event in self.browser.events_of(self.session, 'Network.requestWillBeSentExtraInfo') if event['requestId'] in numbers]


class Chromium(browser.Browser):
    def __init__(self, hides_tabs=False):
        program = find() if hides_tabs else SHELL or find()
        super().__init__()
        # Chromium reads commands from descriptor 3 and writes answers to 4.
        to_browser = [harness.above_standard(end) for end in os.pipe()]
        from_browser = [harness.above_standard(end) for end in os.pipe()]
        command = ['bash', '-c', f'exec "$@" 3<&{to_browser[0]} 4>&{from_browser[1]} {to_browser[0]}<&- {from_browser[1]}>&-', 'bash',
                   program, *FLAGS, f'--user-data-dir={self.folder}/profile', 'about:blank']
        self.launch(command, pass_fds=(to_browser[0], from_browser[1]))
        os.close(to_browser[0])
        os.close(from_browser[1])
        self.writer = open(to_browser[1], 'wb', buffering=0)
        self.reader = open(from_browser[0], 'rb', buffering=0)
        self.thread.start()

    def messages(self):
        rest = b''
        while chunk := self.reader.read(65536):
            *messages, rest = (rest + chunk).split(b'\0')
            yield from messages

    def send(self, message):
        self.writer.write(message + b'\0')

    def command(self, method, session=None, **parameters):
        return self.exchange(method, parameters, **({'sessionId': session} if session else {}))

    def events_of(self, session, method):
        with self.changed:
            return [event['params'] for event in self.events if event['method'] == method and event.get('sessionId') == session]

    def open(self, url, language='en-US'):
        """Opens @url in a tab and waits until it has loaded."""
        target = self.command('Target.createTarget', url='about:blank')['targetId']
        session = self.command('Target.attachToTarget', targetId=target, flatten=True)['sessionId']
        page = Page(self, session)
        for domain in ('Page', 'Network', 'Runtime', 'Log'):
            page.command(f'{domain}.enable')
        page.command('Emulation.setUserAgentOverride', userAgent='Chromium', acceptLanguage=language)
        page.load(url)
        return page

    def tear_down(self):
        try:
            self.command('Browser.close')
            self.process.wait(harness.PATIENCE)
        except (AssertionError, OSError, subprocess.TimeoutExpired):
            self.process.kill()
            self.process.wait()
        self.thread.join()
        self.writer.close()
        self.reader.close()
        self.remove_profile()


class Handler(http.server.BaseHTTPRequestHandler):
    def __init__(self, body, content_type, *arguments):
        self.content_type = content_type
        self.body = body
        super().__init__(*arguments)

    def do_GET(self):
        self.send_response(200)
        self.send_header('Content-Type', self.content_type)
        self.send_header('Content-Length', str(len(self.body)))
        self.end_headers()
        self.wfile.write(self.body)

    def log_message(self, *arguments):
        pass


class Origin:
    """Serves one page on every path."""

    def __init__(self, body, content_type='text/html; charset=utf-8'):
        self.server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), functools.partial(Handler, body.encode(), content_type))
        self.port = self.server.server_address[1]
        self.thread = threading.Thread(target=self.server.serve_forever, daemon=True)
        self.thread.start()

    def tear_down(self):
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()
