#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which events of its own client a `pre` handler checks, and for whom it is suspended."""
import json
import shutil
import textwrap
from unittest import mock

from support import long, needs, require
from support.headwayd import start_headwayd
from timing import stretched

require("module:gi")
import releases
from lib_case import HEADWAYD, Case, main

# The guard denies every event, except those whose data is a key of `actions`.
HOST = """
import threading
other, held = Headway.Client(), []
actions = {'hold': lambda request: (request.defer(), held.append(request))}
GLib.timeout_add(20, lambda: True)

def until(condition):
    while not condition():
        GLib.MainContext.default().iteration(True)

def guard(**options):
    def decide(_, request):
        actions.get(request.event.json, lambda _: request.deny('checked'))(request)
    ends = []
    handler = Headway.Handler(client=client, bus='b', patterns=['t.*'], phase=Headway.Phase.PRE,
                              **{'deny_on_error': True, 'timeout_ms': 60000, **options})
    handler.connect('request', decide)
    handler.connect('closed', lambda _, error: ends.append(error))
    handler.start()
    until(lambda: handler.registered or ends)
    return ends

def event(principal, data='bad', request=None):
    made = Headway.Event(topic='t.a', data=json.dumps(data), principal=principal)
    made.set_request(request)
    return made

def outcome(function, *arguments):
    try:
        function(*arguments)
        return 'passed'
    except GLib.Error as error:
        return error.message.split()[-1]

def start(*events, of=client):
    results = []
    of.publish_events_async('b', events, None, lambda _, result: results.append(result))
    return lambda: until(lambda: results) or outcome(of.publish_events_finish, results[0])

def block(*events):
    return outcome(client.publish_events, 'b', events)

def stream(one):
    publisher, results = Headway.Publisher(client=client, bus='b'), []
    publisher.send_event_async(one, None, lambda *_: None)
    publisher.flush_async(None, lambda _, result: results.append(result))
    return until(lambda: results) or outcome(publisher.flush_finish, results[0])

def hold(principal, of=other):
    count = len(held)
    wait = start(event(principal, 'hold'), of=of)
    until(lambda: len(held) > count)
    return wait
"""
END = "\nfor request in held: request.accept()"


class Guards(Case):
    def host(self, text):
        return self.output(
            self.script(HOST + textwrap.dedent(text) + END), advice="in memory|strict"
        )

    def restart_with_journal(self):
        self.stop_daemon()
        folders = ["--state-dir", f"{self.folder}/state", "--runtime-dir", f"{self.folder}/run"]
        daemon = start_headwayd([HEADWAYD, *folders], self.env, log=f"{self.folder}/journal")
        self.addCleanup(daemon.close)

        def read():
            self.assertEqual(daemon.stop(), 0)
            return daemon.errors().removesuffix("\n")

        return read

    def test_independent_publishes_are_checked_during_a_request(self):
        lines = self.host(
            """
            guard(), hold('alice')
            print(start(event('bob'))())
            print(start(event('alice'), event('bob'))())
            print(start(event('bob', 'x' * 300000))(), start(event(None))(), sep='\\n')
            print(stream(event('bob')))
            thread = threading.Thread(target=lambda: print(block(event('bob'))))
            thread.start()
            until(lambda: not thread.is_alive())
            client.schedule('b', 't.a', '"bad"', principal='bob', delay_ms=1)
            until(lambda: client.list_refused('b', 0))"""
        )
        self.assertEqual(lines, ["checked"] * 6)

    def test_publishes_that_could_wait_for_a_request_skip_it(self):
        read_journal = self.restart_with_journal()
        lines = self.host(
            """
            guard(parallel=2), hold('alice')
            print(block(event('bob')), start(event('alice'))(), stream(event('alice')))
            publisher = Headway.Publisher(client=client, bus='b')
            publisher.send_event(event('bob'))
            print(outcome(publisher.flush))
            print(outcome(client.connection.call_sync, 'org.headway.Headway1',
                '/org/headway/Headway1/bus/b', 'org.headway.Headway1.Bus', 'Publish',
                GLib.Variant('(ssa{sv})', ('t.a', '1', {})), None, 0, -1, None))
            hold('carol', Headway.Client())
            print(start(event('bob'))())"""
        )
        self.assertEqual(" ".join(lines).split(), ["passed"] * 6)
        self.assertEqual(read_journal().count("exempt=named"), 1)

    def test_a_callback_publishes_while_it_decides_on_an_event_of_its_thread(self):
        lines = self.host(
            """
            def audit(request):
                print(block(event('log')), start(event('log'))(), stream(event('log')))
                client.describe_bus('b')
                request.deny('checked')
            actions['audit'] = audit
            guard(), hold('alice')
            print(start(event('bob', 'audit'))())"""
        )
        self.assertEqual(lines, ["passed passed passed", "checked"])

    def test_a_deferred_request_waits_for_a_publish_from_the_main_loop(self):
        lines = self.host(
            """
            unanswered = []
            def audit(request):
                request.defer()
                unanswered.append(request)
                GLib.idle_add(client.publish_events_async, 'b', [event(None, 'audit')], None,
                              lambda *_: (request.accept(), unanswered.remove(request)))
            def publish_audited():
                result = start(event('alice', 'audit'), of=other)()
                # The request for the skipped event is still open, and would let the next one skip.
                until(lambda: not unanswered)
                client.describe_bus('b')
                return result
            actions['audit'] = audit
            guard(timeout_ms=6000)
            print(publish_audited(), publish_audited())
            first, second = hold('bob', client), start(event('bob'))
            other.describe_bus('b')
            held[0].accept()
            print(first(), second())"""
        )
        self.assertEqual(lines, ["passed passed", "passed checked"])

    @stretched
    def test_a_worker_thread_may_publish_before_it_answers(self, stretch):
        read_journal = self.restart_with_journal()
        lines = self.host(
            f"""
            import concurrent.futures
            worker, asked = concurrent.futures.ThreadPoolExecutor(1), []
            def check(request):
                block(event(None, 'audit'))
                GLib.idle_add(request.deny, 'checked')
            def audit(request):
                request.defer()
                asked.append(request.event.principal == 'alice')
                worker.submit(check, request)
            actions['audit'] = audit
            guard(timeout_ms={1500 * stretch})
            for _ in range(4):
                print(start(event('alice', 'audit'), of=other)())
                until(worker.submit(bool).done)
                start(event('bob'), of=other)()
            print(asked.count(False))"""
        )
        self.assertEqual(lines, ["checked"] * 4 + ["2"])
        self.assertEqual(read_journal().count("waits for events of its own connection"), 1)

    def test_asynchronous_publishes_keep_their_order_during_a_foreign_request(self):
        lines = self.host(
            """
            guard(), hold('alice')
            first, second = hold('bob', client), start(event('bob'))
            start(event('carol'), of=Headway.Client())()
            held[1].accept()
            print(first(), second())"""
        )
        self.assertEqual(lines, ["passed checked"])

    def test_the_first_skip_without_a_request_advises_strict(self):
        for options, publish, count in (
            ("", "block(event('bob')), block(event('bob'))", 1),
            ("", "start(event('bob')), client.describe_bus('b')", 1),
            ("", "block(event('bob', request=held[0]))", 0),
            ("deny_on_error=False", "block(event('bob'))", 0),
        ):
            text = f"guard({options}), hold('alice'), {publish}, hold('carol', Headway.Client())"
            program = self.script(HOST + text + END + "\nclient.close_bus('b')")
            self.output(program, advice="strict")
            self.assertEqual("".join(program.err).count('"strict"'), count, publish)

    def test_a_thread_that_has_used_a_request_counts_as_the_handlers(self):
        lines = self.host(
            """
            def work(use):
                use()
                print(block(event(None)))
            guard(), hold('alice'), hold('bob', Headway.Client())
            for use in lambda: held[0].props.event, held[0].get_event, held[1].accept, bool:
                thread = threading.Thread(target=work, args=[use])
                thread.start()
                until(lambda: not thread.is_alive())"""
        )
        self.assertEqual(lines, ["passed"] * 3 + ["checked"])

    def test_a_blocking_publish_stays_behind_those_of_its_thread(self):
        lines = self.host(
            """
            guard(), hold('alice')
            start(event('bob', 1)), start(event(None, 2), event('bob', 3))
            print(client.publish_events('b', [event('bob', 4)]), start(event('bob'))())
            wait = hold('bob', client)
            print(block(event('log')))
            held[1].deny('checked')
            print(wait())"""
        )
        self.assertEqual(lines, ["4 checked", "passed", "checked"])

    def test_a_named_publish_does_not_wait_for_the_lines_of_a_publisher(self):
        lines = self.host(
            """
            def audit(request):
                print(block(event('bob', request=request)))
                request.deny('checked')
            actions['audit'] = audit
            guard(strict=True)
            print(stream(event('bob', 'audit')))"""
        )
        self.assertEqual(lines, ["passed", "checked"])

    def test_a_strict_handler_is_skipped_only_by_naming_its_request(self):
        lines = self.host(
            """
            guard(strict=True)
            first = hold('alice', client)
            second = start(event('alice'))
            named = event('alice', request=held[0])
            print(block(named), start(named, named)(), stream(named))
            held[0].accept()
            print(first(), second())
            hold('bob')
            print(start(named)(), start(event('carol', request=held[1]), event('carol'))())"""
        )
        self.assertEqual(lines, ["passed passed passed", "passed checked", "checked checked"])

    def test_no_way_to_close_a_required_handler_removes_it(self):
        self.assertIn("no bus", self.host("print(guard(name='g', required=True)[0].message)")[0])
        self.run_headway("create", "b", "--storage=durable")
        for close in "client.close()", "handler.close_async(None, lambda *_: None)", "None":
            lines = self.host(
                f"""
                handler = Headway.Handler(client=client, bus='b', phase=Headway.Phase.PRE,
                                          deny_on_error=True, name='g', required=True)
                handler.start()
                until(lambda: handler.registered)
                {close}, GLib.MainContext.default().iteration(False), handler.close()
                print(handler.get_required())"""
            )
            self.assertEqual(lines, ["True"])
            self.assertIn("handler_gone", self.run_headway("pub", "b", "t", "1", status=1)[1])

    def test_a_refused_handler_is_reported_if_nobody_listens(self):
        program = self.script(
            """
            Headway.Handler(client=client, bus='b', required=True).start()
            GLib.MainLoop().run()"""
        )
        program.wait_error("gets no events: a required handler needs a name")

    def test_a_required_handler_does_not_wait_for_itself_after_a_restart(self):
        self.run_headway("create", "b", "--storage=durable")
        text = """
            def audit(request):
                print('asked'), input()
                print(block(event('log', request=request)), block(event('log')))
                actions.clear(), request.accept()
            actions['audit'] = audit
            guard(name='g', required=True), print('ready'), GLib.MainLoop().run()"""
        program = self.script(HOST + textwrap.dedent(text))
        program.wait_lines(1)
        self.start("pub", "b", "t.a", '"audit"')
        program.wait_lines(2)
        self.restart_daemon()
        self.proceed(program)
        self.assertEqual(program.wait_lines(3)[2], "handler_gone handler_gone")
        self.assertIn("checked", self.run_headway("pub", "b", "t.a", "1", status=1)[1])

    @needs("gjs")
    def test_gjs(self):
        program = self.gjs(
            """
            const handler = new Headway.Handler(
                {client, bus: 'b', phase: Headway.Phase.PRE, strict: true, timeout_ms: 60000});
            handler.connect('request', (_, request) => {
                const event = Headway.Event.new('audit', '1');
                event.set_request(request);
                print(client.publish_events('b', [event]));
                request.accept(null);
            });
            handler.start();
            await new Promise(resolve => handler.connect('notify::registered', resolve));
            print(await client.publish_async('b', 't', 1));"""
        )
        self.assertEqual(self.output(program), ["1", "2"])

    def test_listings_and_the_journal_show_both_suspensions(self):
        read_journal = self.restart_with_journal()
        program = self.script(
            HOST
            + textwrap.dedent(
                """
                guard(timeout_ms=20)
                for principals in ['alice'] * 4, ['bob', 'carol', 'dave']:
                    print(*(start(event(each, 'hold'), of=other)() for each in principals))
                    input()"""
            )
        )
        self.assertEqual(program.wait_lines(1)[0], "time time time handler_suspended")
        self.assertIn("not responding (only for alice)", self.run_headway("info", "b")[0])
        listed = json.loads(self.run_headway("info", "b", "--json")[0])["handlers"][0]
        self.assertEqual((listed["suspendedFor"], listed["suspendedPrincipals"]), (["alice"], 1))
        self.assertIn("suspended (principals: 1)", self.run_headway("top", "--once")[0])
        self.proceed(program)
        self.assertEqual(program.wait_lines(2)[1], "time time handler_suspended")
        self.assertRegex(self.run_headway("info", "b")[0], "(?m)not responding$")
        self.assertRegex(read_journal(), '(?s)is suspended for principal "alice".*is suspended: ')

    def start_release(self, version):
        build = releases.build_release(version) / "build"
        self.env["GSETTINGS_SCHEMA_DIR"] = str(build / "data")
        self.stop_daemon()
        shutil.rmtree(f"{self.folder}/state")  # its format is too new for that release
        with mock.patch("cli_case.HEADWAYD", str(build / "src/daemon/headwayd")):
            self.start_daemon()

    @long
    @needs("release:0.6.0")
    def test_with_a_daemon_that_lets_no_waiting_publish_skip(self):
        self.start_release("0.6.0")
        self.test_a_deferred_request_waits_for_a_publish_from_the_main_loop()
        refusal = self.host("print(guard(name='g', required=True)[0].message)")[0]
        self.assertRegex(refusal, "newer version.*required")

    @long
    @needs("release:0.5.0")
    def test_with_a_released_daemon(self):
        self.start_release("0.5.0")
        lines = self.host(
            """
            print(guard(strict=True)[0].message)
            print(guard(), start(event('bob'))(), stream(event('bob')))
            hold('alice')
            print(block(event('bob', request=held[0])))"""
        )
        self.assertIn("exempt", lines[0])
        self.assertEqual(lines[1:], ["[] checked checked", "passed"])


if __name__ == "__main__":
    main()
