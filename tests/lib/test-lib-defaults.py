#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What a client does without being told: it places its subscriptions before a publish, sends what
is pending before it closes, and takes its address from the environment.
"""

import signal
import sys
import urllib.parse

sys.dont_write_bytecode = True
from lib_case import Case, main  # noqa: E402


class Closing(Case):
    def test_close_sends_events_and_outcomes(self):
        program = self.script(
            """
            client.create_bus('q', GLib.Variant('a{sv}', {'storage': GLib.Variant('s', 'durable')}))
            client.publish('q', 't', 1)
            worker = Headway.Worker(client=client, bus='q', group='g')
            job = worker.next()
            publisher = Headway.Publisher(client=client, bus='sent')
            for n in range(1000): publisher.send('t', n)
            for n in range(10): client.publish_async('async', 't', n)
            job.ack()
            client.close()
            print([job['state'] for job in Headway.Client(uri=client.uri).list_jobs('q', {'ids': [1]}).unpack()])
            os._exit(0)"""
        )
        self.assertEqual(self.output(program, advice="drop"), ["['done']"])
        self.assertEqual((self.last_id("sent"), self.last_id("async")), (1000, 10))

    def test_close_gives_up_without_headwayd_and_the_calls_fail(self):
        program = self.script(
            """
            client.publish('b', 't', 1), print('ready'), input()
            client, results = Headway.Client(uri=client.uri, retry_ms=1), []
            client.publish_async('b', 't', 2, None, lambda _, result: results.append(result))
            client.close()
            while not results: GLib.MainContext.default().iteration(True)
            try: client.publish_finish(results[0])
            except GLib.Error as error: print(error.code == Headway.Error.CLOSED)"""
        )
        program.wait_lines(1)
        self.daemon.process.send_signal(signal.SIGSTOP)
        try:
            self.proceed(program)
            self.assertEqual(self.output(program), ["ready", "True"])
        finally:
            self.daemon.process.send_signal(signal.SIGCONT)


class ClosingOverHttp(Closing):
    http = True


class Environment(Case):
    def test_each_form_of_the_command_selects_headwayd(self):
        path = self.unix_url.removeprefix("unix:")
        forms = [f"unix:{path}", f"unix://{path}", f"http+unix:{path}", "session"]
        forms += ["http+unix://" + urllib.parse.quote(path, safe=""), self.open_line().uri]
        forms += [f"unix:path={self.bus_socket}", ""]
        program = self.python(
            "import os",
            f"for os.environ['HEADWAY_ADDRESS'] in {forms!r}:",
            "    client = Headway.Client()",
            "    print(client.publish('b', 't', 1), client.connection is None)",
        )
        over_http = [True, True, True, False, True, True, False, False]
        self.assertEqual(self.output(program), [f"{n} {h}" for n, h in enumerate(over_http, 1)])

    def test_the_token_goes_only_with_that_address(self):
        self.env.update(HEADWAY_ADDRESS=self.unix_url, HEADWAY_TOKEN="secret")
        program = self.python(
            "shared = Gio.bus_get_sync(Gio.BusType.SESSION)",
            "for given in {}, {'token': 'own'}, {'token_file': 'f'}, {'uri': 'session'}, {'connection': shared}:",
            "    client = Headway.Client(**given)",
            "    print(client.token, str(client.uri)[:4], client.retry_ms)",
        )
        expected = ["secret http", "own http", "None http", "None sess", "None None"]
        self.assertEqual(self.output(program), [f"{line} 30000" for line in expected])

    def test_errors_name_the_variable(self):
        program = self.python(
            "import os",
            f"for os.environ['HEADWAY_ADDRESS'] in 'nonsense', {self.unix_url!r}:",
            "    try: Headway.Client().open_connection()",
            "    except GLib.Error as error: print(error.message.split('=')[0])",
        )
        self.assertEqual(self.output(program), ["HEADWAY_ADDRESS"] * 2)

    def test_the_option_session_of_the_command_overrides_the_variable(self):
        self.env.update(HEADWAY_ADDRESS=f"unix:{self.folder}/missing")
        self.run_headway("--session", "pub", "b", "t", "1")


if __name__ == "__main__":
    main()
