#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The options of a guard in libheadway, and how long it stays on its bus."""
import json
import signal

from support import needs, require
from support.headwayd import start_headwayd

require("module:gi")
from guard_case import GuardCase
from lib_case import HEADWAYD, main


class Options(GuardCase):
    def test_only_a_pre_handler_is_a_guard_by_default(self):
        program = self.start_host(
            """
            for options in (dict(priority=1), dict(priority=2, required=True),
                            dict(priority=3, deny_on_error=False), dict(phase=Headway.Phase.POST)):
                handler = guard(**options)
                print(handler.deny_on_error)
            input()"""
        )
        self.assertEqual(program.wait_lines(4), ["True"] * 2 + ["False"] * 2)
        self.assertEqual([each["guard"] for each in self.handlers()], [True, True, False, False])

    def test_an_exception_denies_the_event_only_in_a_guard(self):
        program = self.start_host(
            """
            for options in {}, {'deny_on_error': False}:
                handler = guard(lambda *_: 1 / 0, **options)
                print(start(event(str(options)))() == 'passed')
                handler.remove()"""
        )
        self.assertEqual((program.wait_exit(), program.out), (0, ["False", "True"]))
        self.assertEqual("".join(program.err).count("ZeroDivisionError"), 2)
        self.assertEqual(self.stored(), ["{'deny_on_error': False}"])

    def test_a_guard_checks_the_result_of_a_handler_that_rewrites(self):
        lines = self.host(
            """
            guard(name='a')
            for rewrite in False, True:
                handler = guard(lambda _, request: request.accept('"bad"'), name='z', rewrite=rewrite)
                print(handler.rewrite, start(event('good'))())
                handler.remove()"""
        )
        self.assertEqual(lines, ["False first", "True checked"])

    def test_conclude_skips_no_guard(self):
        lines = self.host(
            """
            guard(lambda _, request: request.conclude(), priority=1), guard()
            print(start(event())())"""
        )
        self.assertEqual(lines, ["checked"])

    def test_a_guard_without_a_name_is_refused_and_creates_no_bus(self):
        lines = self.host(
            """
            guard(name=None, bus='new')
            print(Headway.Error(ends[0].code).value_nick, '"name"' in ends[0].message)
            print(guard(name=None, deny_on_error=False).registered)"""
        )
        self.assertEqual(lines, ["invalid-option True", "True"])
        self.run_headway("info", "new", status=1)

    def test_a_temporary_guard_ends_with_its_program(self):
        lines = self.host("print(guard(temporary=True).temporary, start(event())()); os._exit(0)")
        self.assertEqual(lines, ["True checked"])
        self.wait(lambda: self.handlers() == [])

    def test_a_guard_of_a_prefix_knows_the_bus_and_cannot_wait_for_itself(self):
        lines = self.host(
            """
            def note(_, request):
                print(request.bus, block(event(), bus='s.audit'))
                request.accept()
            handler = guard(note, bus='s.*')
            print(start(event(), bus='s.1')(), block(event(), bus='s.2'), block(event(), bus='t'))
            print(outcome(handler.remove), block(event(), bus='s.2'))"""
        )
        self.assertEqual(lines, ["s.1 passed", "passed refused passed", "passed passed"])

    def test_a_refused_handler_is_reported_if_nobody_listens(self):
        program = self.start_host(
            """
            guard(name='g')
            Headway.Handler(bus='b', name='g', phase=Headway.Phase.PRE).start()
            GLib.MainLoop().run()"""
        )
        program.wait_error('gets no events: the guard "g" is running with other patterns')


class Endings(GuardCase):
    def test_no_way_to_close_a_guard_removes_it(self):
        for close in (
            "handler.close()",
            "begin(handler, 'close')(), handler.close()",
            "handler.close_async(None, lambda *_: None), handler.close(), client.close()",
            "client.close()",
            "with handler: pass",
            "os._exit(0)",
        ):
            self.host(f"handler = guard(name='g', timeout_ms=20)\n{close}")
            self.assertRegex(
                self.run_headway("pub", "b", "t.a", '"good"', status=1)[1],
                "handle b --remove=g.*handler_gone",
                close,
            )
            self.host("create(name='g').remove()")
        self.run_headway("pub", "b", "t.a", "1")

    def test_a_publish_is_tried_again_until_the_guard_is_back(self):
        self.host("guard(name='g', timeout_ms=1)")
        publisher = self.start_host("print(block(event('good')))")
        self.wait(lambda: self.handlers()[0]["deniedByAbsence"] > 1)
        self.start_host("guard(name='g'); until(lambda: False)")
        self.assertEqual(publisher.wait_lines(1), ["passed"])

    def test_close_async_answers_the_waiting_events_and_leaves_later_ones_to_a_successor(self):
        lines = self.host(
            """
            handler, first = guard(name='g'), hold()
            closing = begin(handler, 'close')
            until(lambda: not GLib.MainContext.default().pending())
            print(ends)
            held[0].accept()
            print(first(), closing(), ends)
            later = start(event(), of=other)
            guard(name='g')
            print(later())"""
        )
        self.assertEqual(lines, ["[]", "passed passed [None]", "checked"])

    def test_remove_does_not_wait_for_the_publishes_of_its_thread(self):
        lines = self.host(
            """
            handler, first, second = guard(), hold(of=client), start(event())
            print(outcome(handler.remove), ends, first(), second(), block(event()))"""
        )
        self.assertEqual(lines, ["passed [None] passed passed passed"])
        self.assertEqual(self.handlers(), [])

    def test_remove_is_done_before_a_program_exits_at_the_signal_closed(self):
        self.host(
            """
            handler = guard()
            handler.connect('closed', lambda *_: os._exit(0))
            handler.remove()"""
        )
        self.assertEqual(self.handlers(), [])

    def test_remove_reports_why_it_fails(self):
        lines = self.host(
            f"""
            def code(handler):
                try:
                    handler.remove()
                except Headway.Error as error:
                    return Headway.Error(error.code).value_nick
            guard(name='g')
            print(code(create(name='g')), code(create(name='h')), start(event())())
            print(code(create(name='g', client=Headway.Client(uri='http+{self.unix_url}'))))"""
        )
        self.assertEqual(lines, ["busy invalid-name checked", "not-supported"])

    def test_a_guard_checks_the_next_bus_of_that_name(self):
        lines = self.host(
            """
            handler, enricher = guard(), guard(deny_on_error=False, patterns=['u'])
            client.close_bus('b')
            until(lambda: handler.awaited and ends)
            print(handler.registered, enricher.registered, ends, start(event(), of=other)())
            until(lambda: not handler.awaited)
            print(start(event('good'))())"""
        )
        self.assertEqual(lines, ["True False [None] checked", "passed"])

    def test_a_bus_that_is_closed_around_the_registration_does_not_end_a_guard(self):
        lines = self.host(
            """
            def close_bus():
                while not ends:
                    outcome(other.close_bus, 'b')
            def start_guards():
                handlers = [create(name=f'g{number}') for number in range(20)]
                for handler in handlers:
                    handler.start()
                    until(lambda: handler.registered or ends)
                return all(handler.registered for handler in handlers)
            closing = in_thread(close_bus)
            print(start_guards(), ends)
            ends.append(None), closing()
            print(start(event())())"""
        )
        self.assertEqual(lines, ["True []", "checked"])

    def test_a_guard_registers_although_its_bus_cannot_be_created(self):
        self.configure("max-buses=1\n")
        lines = self.host(
            """
            client.create_bus('a', None)
            handler = guard()
            until(lambda: handler.awaited or ends)
            client.close_bus('a')
            until(lambda: outcome(client.create_bus, 'b', None) == 'passed')
            print(ends, start(event())())"""
        )
        self.assertEqual(lines, ["[] checked"])

    def test_a_callback_does_not_wait_for_itself_after_a_restart(self):
        for number in signal.SIGTERM, signal.SIGKILL:
            program = self.start_host(
                """
                def audit(request):
                    print('asked'), input()
                    print(block(event(request=request)), block(event()))
                    actions.clear(), request.accept()
                actions['audit'] = audit
                guard(name='g'), print('ready'), GLib.MainLoop().run()"""
            )
            program.wait_lines(1)
            self.start("pub", "b", "t.a", '"audit"')
            program.wait_lines(2)
            self.restart_daemon(number)
            self.proceed(program)
            self.assertEqual(program.wait_lines(3)[2], "handler_gone handler_gone")
            self.wait(lambda: "ready" in [each["state"] for each in self.handlers()])
            self.assertIn("checked", self.run_headway("pub", "b", "t.a", "1", status=1)[1])
            program.stop()

    def test_a_request_of_an_earlier_headwayd_skips_nothing(self):
        program = self.start_host(
            """
            handler = guard()
            hold(of=Headway.Client(retry_ms=0)), print('held')
            until(lambda: not handler.registered), until(lambda: handler.registered)
            print(block(event(request=held[0])), start(event(request=held[0]))())"""
        )
        program.wait_lines(1)
        self.restart_daemon(signal.SIGKILL)
        self.assertEqual(program.wait_lines(2)[1], "refused checked")

    def test_the_child_of_a_fork_leaves_the_guard_to_its_parent(self):
        lines = self.host(
            f"""
            handler = guard()
            if (child := os.fork()) == 0:
                print(block(event(), of=Headway.Client(uri='http+{self.unix_url}')))
                print(outcome(handler.remove))
                os._exit(0)
            in_thread(os.waitpid, child, 0)()
            print(start(event())(), ends)"""
        )
        self.assertEqual(lines, ["checked", "address", "checked []"])


class Listings(GuardCase):
    def restart_with_journal(self):
        self.stop_daemon()
        folders = ["--state-dir", f"{self.folder}/state", "--runtime-dir", f"{self.folder}/run"]
        daemon = start_headwayd([HEADWAYD, *folders], self.env, log=f"{self.folder}/journal")
        self.addCleanup(daemon.close)

        def read():
            self.assertEqual(daemon.stop(), 0)
            return daemon.errors().removesuffix("\n")

        return read

    def test_listings_and_the_journal_show_both_suspensions(self):
        read_journal = self.restart_with_journal()
        program = self.start_host(
            """
            guard(timeout_ms=20)
            for principals in ['alice'] * 4, ['bob', 'carol', 'dave']:
                print(*(start(event('hold', principal=each), of=other)() for each in principals))
                input()"""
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


class Gjs(GuardCase):
    @needs("gjs")
    def test_a_guard_from_start_to_removal(self):
        program = self.gjs(
            """
            const outcome = async call => {
                try {
                    return await call();
                } catch (error) {
                    return Headway.error_get_name(error);
                }
            };
            const handler = new Headway.Handler(
                {client, bus: 'b', phase: Headway.Phase.PRE, name: 'gjs', timeout_ms: 60000, rewrite: true});
            handler.connect('request', async (_, request) => {
                if (request.event.topic === 'bug')
                    return;
                client.publish('b', 'audit', 1);
                request.defer();
                await client.publish_async('b', 'audit', 2);
                const event = Headway.Event.new('audit', '3');
                event.set_request(request);
                client.publish_events('b', [event]);
                request.accept(null);
            });
            handler.start();
            await new Promise(resolve => handler.connect('notify::registered', resolve));
            print(handler.denyOnError, handler.rewrite, handler.name.startsWith('gjs'));
            print(await outcome(() => client.publish_async('b', 't', 4)));
            print(await outcome(() => client.publish_async('b', 'bug', 0)));
            print(await outcome(() => client.publish('b', 't', 0)));
            await handler.close_async();
            handler.remove();
            print(client.publish('b', 'bug', 5));"""
        )
        self.assertEqual(
            self.output(program), ["true true true", "4", "Denied", "NotSupported", "5"]
        )
        self.assertEqual(self.stored(), [1, 2, 3, 4, 5])

    @needs("gjs")
    def test_an_exception_denies_the_event(self):
        self.env.pop("G_DEBUG", None)  # GJS logs the exception as a critical message
        program = self.gjs(
            """
            const handler = new Headway.Handler({client, bus: 'b', phase: Headway.Phase.PRE, name: 'g'});
            handler.connect('request', () => {
                throw new Error('a bug');
            });
            handler.start();
            await new Promise(resolve => handler.connect('notify::registered', resolve));
            print(await client.publish_async('b', 't', 1).catch(error => Headway.error_get_name(error)));"""
        )
        self.assertEqual(program.wait_lines(1), ["Denied"])
        program.wait_error("a bug")


if __name__ == "__main__":
    main()
