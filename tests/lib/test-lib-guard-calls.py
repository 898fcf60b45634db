#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Which publishes of its own program a guard checks, and which calls would wait for themselves."""
from support import require

require("module:gi")
from guard_case import GuardCase
from lib_case import main


class Skipping(GuardCase):
    def test_a_guard_checks_its_own_client_also_during_a_request(self):
        lines = self.host(
            """
            guard()
            for _ in range(2):
                print(start(event())(), start(event('good'), event(principal='bob'))(),
                      start(event('x' * 300000))(), stream(event()), in_thread(block, event())())
                hold(f'alice{len(held)}', Headway.Client())"""
        )
        self.assertEqual(lines, [" ".join(["checked"] * 5)] * 2)

    def test_every_kind_of_publish_from_the_callback_skips_the_guard(self):
        lines = self.host(
            """
            publisher, waits = Headway.Publisher(client=client, bus='b'), []
            def audit(request):
                print(block(event(1)), block(event(2), event(3)), block(event(4, retain=True)))
                publisher.send('t.a', 5)
                print(outcome(publisher.flush), outcome(client.describe_bus, 'b'))
                waits.append(start(event(6)))
                print(block(event(7)), block(event(8), bus='c'))
                request.deny('checked')
            actions['audit'] = audit
            guard()
            print(start(event('audit'))(), waits[0](), asked)"""
        )
        self.assertEqual(" ".join(lines[:3]).split(), ["passed"] * 7)
        self.assertEqual(lines[3:], ["checked passed ['audit']"])
        self.assertEqual(self.stored(), [1, 2, 3, 4, 5, 6, 7])

    def test_an_event_that_the_callback_schedules_is_checked_when_it_is_due(self):
        lines = self.host(
            """
            actions['audit'] = lambda request: (client.schedule('b', event(at=1)), request.accept())
            guard()
            print(start(event('audit'))())
            until(lambda: client.list_refused('b', 0))
            print(asked)"""
        )
        self.assertEqual(lines, ["passed", "['audit', 'bad']"])

    def test_a_publish_from_the_callback_skips_no_other_guard(self):
        lines = self.host(
            """
            waits = []
            def audit(request):
                print(block(event(topic='t.secret')), block(event(), of=other))
                waits.extend([start(event(topic='t.secret')), start(event(), of=other)])
                print(block(event()))
                request.accept()
            actions['audit'] = audit
            guard(), guard(lambda _, request: request.deny('secret'), patterns=['t.secret'])
            print(start(event('audit'))(), *[wait() for wait in waits])"""
        )
        self.assertEqual(lines, ["refused refused", "refused", "passed secret checked"])

    def test_what_a_nested_main_loop_dispatches_is_not_part_of_the_callback(self):
        lines = self.host(
            """
            waits = []
            def nest(request):
                GLib.idle_add(lambda: waits.append(start(event())))
                until(lambda: waits)
                request.accept()
            actions['nest'] = nest
            guard()
            print(start(event('nest'), of=other)(), waits[0]())"""
        )
        self.assertEqual(lines, ["passed checked"])

    def test_a_deferred_request_is_named_from_the_main_loop_or_a_thread(self):
        lines = self.host(
            """
            guard()
            first, second = hold(of=client), start(event())
            named = event(request=held[0])
            print(block(named), start(named, named)(), stream(named), in_thread(block, named)())
            held[0].accept()
            print(first(), second(), start(named, event())(), start(named, of=other)())"""
        )
        self.assertEqual(lines, ["passed passed passed passed", "passed checked checked checked"])

    def test_a_strict_guard_is_skipped_only_by_naming_its_request(self):
        lines = self.host(
            """
            waits = []
            def audit(request):
                print(block(event()), block(event(request=request)), block(event(topic='u')))
                waits.append(start(event()))
                request.accept()
            actions['audit'] = audit
            guard(strict=True)
            print(stream(event('audit')), waits[0]())"""
        )
        self.assertEqual(lines, ["refused passed passed", "passed checked"])


class Blocking(GuardCase):
    def test_a_publish_that_a_handler_of_its_thread_has_to_check_fails(self):
        lines = self.host(
            """
            for options in {}, {'deny_on_error': False}:
                handler = guard(**options)
                print(block(event('good')), block(event(topic='u'), event('good')),
                      block(event('good'), of=other), asked)
                handler.remove()"""
        )
        self.assertEqual(lines, ["refused refused refused []"] * 2)
        self.assertEqual(self.stored(), [])

    def test_the_same_holds_in_another_thread(self):
        lines = self.host(
            """
            def run():
                context = GLib.MainContext()
                context.push_thread_default()
                handler = create()
                handler.start()
                until(lambda: handler.registered, context)
                return block(event('good')), block(event(topic='u'))
            print(*in_thread(run)())"""
        )
        self.assertEqual(lines, ["refused passed"])

    def test_calls_that_need_no_handler_of_their_thread_work(self):
        lines = self.host(
            """
            guard(), guard(phase=Headway.Phase.POST, patterns=None), guard_in_thread(patterns=['v'])
            print(block(event(topic='u')), block(event(), bus='c'), block(event(topic='v')),
                  outcome(client.schedule, 'b', event(delay_ms=60000)), outcome(client.close_bus, 'b'))"""
        )
        self.assertEqual(lines, ["passed passed checked passed passed"])

    def test_a_publish_overtakes_no_call_of_its_thread_for_the_same_bus(self):
        lines = self.host(
            """
            guard()
            waits = start(event('good')), start(event(1), bus='c')
            print(block(event(topic='u')), block(event(2), bus='c'), block(event(), bus='d'),
                  outcome(client.describe_bus, 'd'))
            print(*[wait() for wait in waits], block(event(3, 'u')), block(event(4), bus='c'))"""
        )
        self.assertEqual(lines, ["refused refused passed passed", "passed passed passed passed"])
        self.assertEqual((self.stored(), self.stored("c")), (["good", 3], [1, 4]))

    def test_a_publish_stays_behind_those_that_wait_for_another_thread(self):
        self.host(
            """
            guard(patterns=['u']), guard_in_thread(lambda _, request: request.accept())
            waits = [start(event(number)) for number in range(10)]
            block(event(10)), [wait() for wait in waits]"""
        )
        self.assertEqual(self.stored(), list(range(11)))

    def test_a_publish_does_not_wait_behind_an_event_of_another_thread(self):
        lines = self.host(
            """
            def watch(connection, message, is_incoming):
                if message.get_member() == 'HandleEvent':
                    called.set()
                return message
            called = threading.Event()
            guard(), client.connection.add_filter(watch)
            for of in client, client, other:
                for _ in range(4):
                    block(event(topic='u'), of=of)
                called.clear()
                wait = in_thread(lambda: block(event('good'), of=of))
                called.wait()
                print(block(event(topic='u'), of=of), wait())"""
        )
        self.assertEqual(lines, ["passed passed"] * 3)

    def test_a_publisher_does_not_wait_for_its_thread_and_loses_nothing(self):
        lines = self.host(
            """
            guard(lambda _, request: request.accept())
            publisher, large = Headway.Publisher(client=client, bus='b'), json.dumps('x' * 300000)
            publisher.send('u', 0)
            print(outcome(publisher.flush))
            while not publisher.would_block():
                publisher.send('t.a', large)
            count = publisher.n_sent
            print(outcome(publisher.send, 'u', 1), outcome(publisher.flush), publisher.n_sent - count)
            print(begin(publisher, 'send_event', event(2))(), begin(publisher, 'flush')())
            publisher.send('u', 3)
            print(outcome(publisher.flush), publisher.last_id - count)"""
        )
        self.assertEqual(lines, ["passed", "refused refused 0", "passed passed", "passed 2"])

    def test_neither_dropping_a_publisher_nor_an_exit_waits_for_its_thread(self):
        program = self.start_host(
            """
            patient = Headway.Client(retry_ms=60000)
            guard()
            Headway.Publisher(client=patient, bus='b').send('t.a', '"good"')
            start(event('good'), of=patient)"""
        )
        self.assertEqual(program.wait_exit(), 0)
        self.assertRegex("".join(program.err), "same thread.*1 of the asynchronous publishes")
        self.assertEqual(self.stored(), [])


class Asyncio(GuardCase):
    PUBLISHING = """
            async def attempt(awaitable):
                task = asyncio.ensure_future(awaitable)
                await asyncio.wait([task])
                return outcome(task.result)
            async def publish():
                print(await attempt(client.publish_async('b', 't.a', '"good"')),
                      await attempt(client.publish_async('b', 't.a', '"bad"')), block(event()))
                publisher = Headway.Publisher(client=client, bus='b')
                await publisher.send_async('t.a', '"bad"')
                print(await attempt(publisher.flush_async()))"""

    def test_with_a_guard_in_another_thread(self):
        lines = self.host(
            self.PUBLISHING
            + """
            guard_in_thread(), asyncio.run(publish())"""
        )
        self.assertEqual(lines, ["passed checked checked", "checked"])

    def test_with_a_guard_whose_context_a_task_runs(self):
        lines = self.host(
            self.PUBLISHING
            + """
            async def run_glib():
                while True:
                    GLib.MainContext.default().iteration(False)
                    await asyncio.sleep(0.001)
            async def main():
                with guard() as handler:
                    task = asyncio.create_task(run_glib())
                    await publish()
                    await handler.close_async()
                    task.cancel()
            asyncio.run(main())
            print(ends)"""
        )
        self.assertEqual(lines, ["passed checked refused", "checked", "[None]"])


if __name__ == "__main__":
    main()
