#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Progress, results, cancelling and waiting in libheadway, over both transports."""

import signal
import sys

sys.dont_write_bytecode = True
from lib_case import Case, main  # noqa: E402

PRELUDE = """
            def worker(**options): return Headway.Worker(client=client, bus='b', group='g', **options)
            def jobs(n): client.publish_events('b', [Headway.Event(topic='t', data=i) for i in range(1, n + 1)])
            def until(condition):
                while not condition(): time.sleep(0.02)"""


class Jobs(Case):
    def setUp(self):
        super().setUp()
        self.run_headway("group", "create", "b", "g")

    def work(self, text):
        return self.script(PRELUDE + text)

    def test_a_blocked_worker_learns_of_a_cancellation_and_of_a_lost_lease(self):
        program = self.work(
            """
            jobs(2)
            one = worker(attempts=1, batch=2)
            first, second = one.next(), one.next()
            first.set_progress({'percent': 40})
            first.cancellable.connect(lambda *_: first.release())
            print(client.cancel_jobs('b', {'ids': [1]}))
            print(client.wait_for_jobs('b', {'ids': [1]})[0]['state'], first.is_lease_lost(), second.cancellable.is_cancelled())
            client.change_group('b', 'g', {'timeout_ms': 1})
            jobs(1)
            third = one.next()
            until(third.cancellable.is_cancelled)
            print(third.is_lease_lost())"""
        )
        self.assertEqual(self.output(program), ["1", "cancelled False False", "True"])

    def test_a_block_that_is_left_after_a_cancellation_does_not_finish_its_job(self):
        program = self.work(
            """
            jobs(5)
            one = worker(batch=5)
            held = [one.next() for _ in range(5)]
            client.cancel_jobs('b', {'ids': [1, 2, 3, 4]})
            with held[0] as job: until(job.get_cancellable().is_cancelled)
            with held[1] as job: until(job.cancellable.is_cancelled)
            with held[2] as job: until(job.props.cancellable.is_cancelled)
            with held[3]: pass
            with held[4] as job: job.cancellable.is_cancelled()
            print(*[job['state'] for job in client.wait_for_jobs('b', {'ids': range(1, 6)})])"""
        )
        self.assertEqual(self.output(program), ["cancelled cancelled cancelled done done"])

    def test_a_list_as_json_has_all_pages_and_a_wait_its_failures(self):
        program = self.work(
            """
            jobs(2500)
            listed = client.list_jobs('b', {'json': True}).unpack()
            print({tuple(job) for job in listed}, [json.loads(job['json'])['event']['data'] for job in listed] == [*range(1, 2501)])
            client.cancel_jobs('b', {'ids': range(2, 2501)})
            worker(attempts=1).next().fail('no')
            print([json.loads(job['json'])['reason'] for job in client.wait_for_jobs('b', {'json': True}).unpack()])"""
        )
        self.assertEqual(self.output(program), ["{('json',)} True", "['no']"])

    def test_large_results_are_sent_in_several_requests(self):
        program = self.work(
            """
            jobs(20)
            one = worker(batch=20)
            for job in [one.next() for _ in range(20)]:
                for bad in 'text', json.dumps('x' * 65535):
                    try: job.ack_with_result(bad)
                    except Headway.Error as error: assert error.code == Headway.Error.INVALID_OPTION
                job.ack_with_result(json.dumps('x' * 65534))
            print({len(job['result']) for job in client.wait_for_jobs('b', {'ids': range(1, 21)})})"""
        )
        self.assertEqual(self.output(program), ["{65536}"])

    def test_a_long_reason_keeps_its_end(self):
        program = self.work(
            """
            jobs(1)
            worker().next().fail('start' + 'ä' * 500000 + 'end')
            reason = client.wait_for_jobs('b')[0]['reason']
            print(reason[:6], reason[-4:], '\\ufffd' in reason)"""
        )
        self.assertEqual(self.output(program), ["startä äend False"])

    def test_a_wait_outlasts_a_crash_and_delays_no_other_call(self):
        program = self.work(
            """
            async def main():
                jobs(600)
                waiting = asyncio.ensure_future(client.wait_for_jobs_async('b', {'ids': range(600, 0, -1)}))
                try: await client.wait_for_jobs_async('b', timeout_ms=50)
                except GLib.Error as error: print(error.code == Gio.IOErrorEnum.TIMED_OUT)
                await asyncio.to_thread(input)
                print(await client.cancel_jobs_async('b', {'all': True}), [job['id'] for job in await waiting] == list(range(1, 601)))
            asyncio.run(main())"""
        )
        program.wait_lines(1)
        self.restart_daemon(signal.SIGKILL)
        self.proceed(program)
        self.assertEqual(self.output(program), ["True", "600 True"])

    def test_newest_only(self):
        program = self.work(
            """
            jobs(3)
            for job in Headway.Worker(client=client, bus='b', group='new', newest_only=True, until_empty=True):
                with job: print(job.event.id)"""
        )
        self.assertEqual(self.output(program, advice="beside|will run"), ["3"])

    def test_gjs_handles_a_cancellation_in_its_main_loop(self):
        program = self.gjs(
            """
            client.publish('b', 't', 1);
            const job = await new Headway.Worker({client, bus: 'b', group: 'g'}).next_async();
            const waiting = client.wait_for_jobs_async('b', {ids: [1]});
            job.cancellable.connect(() => job.ack_with_result({lost: job.is_lease_lost()}));
            job.set_progress(1);
            print(await client.cancel_jobs_async('b', {ids: [1]}), client.retry_jobs('b', {all: true}), client.list_jobs('b').n_children());
            const group = client.change_group('b', 'g', {max_running: 2}).recursiveUnpack();
            print((await waiting).recursiveUnpack()[0].result, group['max-running']);"""
        )
        self.assertEqual(self.output(program), ["1 0 1", '{"lost":false} 2'])


class JobsOverHttp(Jobs):
    http = True

    def test_short_jobs_are_never_extended(self):
        line = self.open_line()
        program = self.work(
            f"""
            client = Headway.Client(uri={line.uri!r}, token_file={self.ready["tokenFile"]!r})
            jobs(30)
            one = worker()
            start, held, longest = time.monotonic(), one.next(), 0
            for _ in range(29):
                taken, job = time.monotonic(), one.next()
                time.sleep(0.05)
                held.ack()
                longest, start, held = max(longest, time.monotonic() - start), taken, job
            held.ack()
            print(longest < 1)"""
        )
        if self.output(program) == ["True"]:
            self.assertEqual(line.extensions, 0)


if __name__ == "__main__":
    main()
