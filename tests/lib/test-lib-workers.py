#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""HeadwayWorker, HeadwayJob and the calls that manage groups, over both transports."""

import signal

from lib_case import Case, main
from support import long
from timing import stretched

PRELUDE = """
            def worker(**options): return Headway.Worker(client=client, bus='b', group='g', **options)
            def counts(*names): return [client.describe_group('b', 'g')[name] for name in names]
            def drain(jobs):
                try: yield from jobs
                except Headway.Error as error: assert 'failed' in error.message, error
                else: assert False, 'no job has failed'
            def jobs(n): client.publish_events('b', [Headway.Event(topic='t', data=i) for i in range(1, n + 1)])"""


class Workers(Case):
    def output(self, program, calls=0):
        return super().output(program, calls, advice="drops jobs")

    def setUp(self):
        super().setUp()
        self.run_headway("create", "b", "--storage=durable")

    def work(self, text):
        return self.script(PRELUDE + text)

    def test_each_outcome_reaches_the_group(self):
        program = self.work(
            """
            jobs(6)
            seen = []
            for job in drain(worker(until_empty=True, attempts=2, retry_ms=1)):
                seen.append((job.event.json, job.attempt))
                if job.event.json == 2: job.nack('try \\U0001f600')
                if job.event.json == 3: job.fail('never')
                if job.event.json == 4 and seen.count((4, 1)) == 1: job.release()
                if job.event.json == 5 and job.attempt == 1: job.nack_with_delay(None, 5)
                if job.event.json != 6: job.ack()
                del job
            print(sorted(seen), counts('done', 'failed', 'in-flight', 'attempts'))
            dead = client.list_failed('b', 'g', 0)
            print([(job.event.json, job.attempt, job.reason, abs(job.failed_at / 1e6 - time.time()) < 60) for job in dead])
            print(client.list_failed('b', 'g', dead[-1].event.id), client.retry_failed('b', 'g', [2], False),
                  client.discard_failed('b', 'g', [], False), client.discard_failed('b', 'g', None, True), counts('waiting', 'failed'))"""
        )
        self.assertEqual(
            self.output(program),
            [
                "[(1, 1), (2, 1), (2, 2), (3, 1), (4, 1), (4, 1), (5, 1), (5, 2), (6, 1), (6, 2)] [3, 3, 0, 2]",
                "[(2, 2, 'try \U0001f600', True), (3, 1, 'never', True), "
                "(6, 2, 'the worker dropped the job without acknowledging it', True)]",
                "[] 1 0 2 [1, 0]",
            ],
        )

    def test_groups_are_managed(self):
        program = self.work(
            """
            options = GLib.Variant('a{sv}', {'topics': GLib.Variant('as', ['a.*']), 'ordered': GLib.Variant('b', True)})
            for group in client.create_group('b', 'g', options), client.describe_group('b', 'g'), client.list_groups('b')[0]:
                print([group[key] for key in ('name', 'topics', 'ordered', 'retry-ms')])
            for call in (worker(patterns=['x']).next, lambda: client.delete_group('b', 'g') and client.describe_group('b', 'g'),
                         Headway.Worker(client=client, bus='b', group='a/b').next, Headway.Worker(client=client, bus='b').next,
                         worker(batch=5000).next):
                try: call()
                except Headway.Error as error: print(Headway.Error(error.code).value_nick)"""
        )
        self.assertEqual(
            self.output(program),
            ["['g', ['a.*'], True, 1000]"] * 3
            + ["group-exists", "no-such-group", "invalid-name", "invalid-name", "invalid-option"],
        )

    def test_with_acknowledges_or_reports_the_exception_and_continues(self):
        program = self.work(
            """
            jobs(3)
            try:
                for job in worker(attempts=1):
                    with job:
                        if job.event.json == 3: sys.exit()
                        1 / (job.event.json - 1)
            finally:
                print([job.reason for job in client.list_failed('b', 'g', 0)], counts('done', 'waiting'))"""
        )
        self.assertEqual(
            (program.wait_exit(), program.out),
            (0, ["['ZeroDivisionError: division by zero'] [1, 1]"]),
        )
        self.assertIn("ZeroDivisionError: division by zero", program.err)

    def test_a_reason_has_its_causes_and_a_failed_job_is_freed(self):
        program = self.work(
            """
            import gc, logging, weakref
            logging.disable(); gc.disable()
            class Payload: pass
            class Mute(Exception): __str__ = None
            def handle(job):
                payload = Payload(); alive.add(payload)
                try: {}['key']
                except KeyError as error:
                    if job.event.json == 1: raise OSError('fetch failed') from error
                    if job.event.json == 2: raise ExceptionGroup('both', [ValueError(1), Mute()]) from None
                    if job.event.json == 3: 1 / 0
                    raise
            async def main():
                try:
                    async for job in worker(attempts=1, until_empty=True):
                        with job: handle(job)
                except Headway.Error as error: assert '4 jobs have failed' in error.message, error
            for run in (lambda: asyncio.run(main())), lambda: exec('for job in drain(worker(until_empty=True)):\\n with job: handle(job)'):
                alive = weakref.WeakSet()
                jobs(4); run(); print(len(alive))
            for job in client.list_failed('b', 'g', 4): print(job.reason)"""
        )
        self.assertEqual(
            self.output(program),
            [
                "0",
                "0",
                "OSError: fetch failed; caused by KeyError: 'key'",
                "ExceptionGroup: both (2 sub-exceptions); caused by ValueError: 1; caused by Mute",
                "ZeroDivisionError: division by zero; caused by KeyError: 'key'",
                "KeyError: 'key'",
            ],
        )

    def test_leases_are_extended_while_the_application_blocks_and_after_a_restart(self):
        line = self.open_line() if self.http else self.open_bus_line()
        program = self.work(
            f"""
            client = Headway.Client(uri={line.uri!r})
            jobs(1)
            one = worker(lease_ms=3000)
            job = one.next()
            print('taken'); input()
            job.ack(); one.flush()
            print(counts('in-flight', 'done'))"""
        )
        program.wait_lines(1)
        self.wait(lambda: line.extensions >= 2)
        self.restart_daemon()
        before = line.extensions
        self.wait(lambda: line.extensions >= before + 2)
        self.proceed(program)
        self.assertEqual(self.output(program), ["taken", "[0, 1]"])

    @long
    def test_a_lease_outlasts_a_blocked_application_and_a_restart(self):
        """It needs a lease that a busy machine cannot miss."""
        program = self.work(
            """
            jobs(1)
            job = worker(lease_ms=9000, retry_ms=1).next()
            time.sleep(10)
            print(counts('in-flight', 'retrying', 'waiting')); input()
            time.sleep(10)
            print(counts('in-flight', 'retrying', 'waiting'))
            job.ack()
            print(counts('in-flight', 'done'))"""
        )
        program.wait_lines(1)
        self.restart_daemon()
        self.proceed(program)
        self.assertEqual(self.output(program), ["[1, 0, 0]", "[1, 0, 0]", "[0, 1]"])

    def test_an_ack_leaves_without_a_further_call_and_at_exit(self):
        program = self.work(
            """
            jobs(2)
            one = worker()
            one.next().ack()
            while counts('done') != [1]: time.sleep(0.01)
            import ctypes
            one.next().ack()
            ctypes.CDLL(None).exit(0)"""
        )
        self.output(program)
        self.assertEqual(self.output(self.work("\n            print(counts('done'))")), ["[2]"])

    def test_an_ack_waits_for_headwayd_and_a_lost_one_is_reported(self):
        program = self.work(
            """
            jobs(2)
            one = Headway.Worker(client=Headway.Client(uri=client.uri, retry_ms=60000), bus='b', group='g')
            impatient = Headway.Worker(client=Headway.Client(uri=client.uri, retry_ms=1000), bus='b', group='g')
            one.connect('waiting', lambda *_: print('waiting'))
            first, second = one.next(), impatient.next()
            print('taken'); input()
            first.ack()
            one.next().ack()
            print(counts('done')[0] >= 1); one.flush(); print('flushed'); input()
            second.ack()"""
        )
        program.wait_lines(1)
        self.stop_daemon()
        self.proceed(program)
        program.wait_lines(2)
        self.start_daemon()
        self.run_headway("pub", "b", "t", "3")
        self.assertEqual(program.wait_lines(4), ["taken", "waiting", "True", "flushed"])
        self.stop_daemon()
        self.proceed(program)
        program.wait_exit()
        self.assertRegex(
            "\n".join(program.err), 'outcome of 1 of the jobs of group "g" was not confirmed'
        )

    def test_leaving_a_loop_or_cancelling_keeps_no_job(self):
        program = self.work(
            """
            jobs(5)
            one = worker(batch=5)
            for job in one:
                with job: break
            print(counts('done', 'waiting', 'in-flight'))
            async def main():
                async for job in one:
                    with job:
                        if job.event.json == 5: break
                try: await asyncio.wait_for(one.next_async(), 0.1)
                except asyncio.TimeoutError: jobs(1)
            asyncio.run(main())
            job = Headway.Worker(client=Headway.Client(uri=client.uri), bus='b', group='g').next()
            print(job.event.id, job.attempt)
            job.ack()"""
        )
        self.assertEqual(self.output(program), ["[1, 4, 0]", "6 1"])

    def test_the_end_of_an_earlier_loop_leaves_a_later_call_its_job(self):
        """asyncio closes the generator of a loop some time after the loop was left."""
        program = self.work(
            """
            jobs(3)
            async def main():
                one = worker()
                earlier = aiter(one)
                (await anext(earlier)).ack()
                call = one.next_async()
                await asyncio.wait([call.ready])
                await earlier.aclose()
                with await call as job: print(job.event.id, job.attempt)
            asyncio.run(main())"""
        )
        self.assertEqual(self.output(program), ["2 1"])

    def test_loops_that_follow_each_other_get_all_jobs_beside_a_busy_task(self):
        program = self.work(
            """
            jobs(20)
            async def keep_busy():
                while True: time.sleep(0.005); await asyncio.sleep(0)
            async def main():
                one, task = worker(), asyncio.create_task(keep_busy())
                for _ in range(20):
                    async for job in one:
                        with job: print(job.event.id, job.attempt); break
            asyncio.run(main())"""
        )
        self.assertEqual(self.output(program), [f"{n} 1" for n in range(1, 21)])

    def test_a_call_whose_job_another_loop_has_taken_fails(self):
        program = self.work(
            """
            jobs(1)
            async def main():
                one = worker()
                call = one.next_async()
                await asyncio.wait([call.ready])
                async for job in one:
                    with job: break
                try: print(await call)
                except Headway.Error as error: print(Headway.Error(error.code).value_nick)
            asyncio.run(main())"""
        )
        self.assertEqual(self.output(program), ["busy"])

    def test_gjs_leaves_a_later_call_its_job_too(self):
        program = self.gjs(
            """
            for (const n of [1, 2]) client.publish('b', 't', n);
            const worker = new Headway.Worker({client, bus: 'b', group: 'g'});
            let result;
            for await (const job of worker) {
                job.ack();
                result = await new Promise(resolve => worker.next_async(null, (_, each) => resolve(each)));
                break;
            }
            const job = worker.next_finish(result);
            print(job.event.id, job.attempt);
            job.ack();"""
        )
        self.assertEqual(self.output(program), ["2 1"])

    def test_leaving_the_block_of_a_client_flushes_its_workers(self):
        program = self.work(
            """
            from concurrent.futures import ThreadPoolExecutor
            jobs(3)
            def by_keywords(client, bus, group): return Headway.Worker(client=client, bus=bus, group=group)
            def in_thread(*arguments):
                with ThreadPoolExecutor() as pool: return pool.submit(by_keywords, *arguments).result()
            for create in by_keywords, Headway.Worker.new, in_thread:
                with Headway.Client(uri=client.uri) as own:
                    one = create(own, 'b', 'g')
                    one.next().ack()
                print(*counts('done'))"""
        )
        self.assertEqual(self.output(program), ["1", "2", "3"])

    def test_that_flush_ends_while_another_thread_loops_over_the_worker(self):
        program = self.work(
            """
            import threading
            def work():
                for job in one: job.ack(); is_done.set()
            for bus in (f'b{n}' for n in range(20)):
                client.publish(bus, 't', 1)
                with Headway.Client(uri=client.uri, retry_ms=3600000) as own:
                    one, is_done = Headway.Worker(client=own, bus=bus, group='g'), threading.Event()
                    (thread := threading.Thread(target=work)).start()
                    is_done.wait()
                thread.join()
                print(client.describe_group(bus, 'g')['done'])"""
        )
        self.assertEqual(self.output(program), ["1"] * 20)

    def test_closing_the_client_ends_a_waiting_worker_without_an_error(self):
        """On one processor, the worker's thread often learns of the close from its failed call."""
        program = self.work(
            """
            import os, threading
            def work():
                try: print(one.next())
                except GLib.Error as error: print(error.message)
            for _ in range(60):
                own = Headway.Client(uri=client.uri)
                one = Headway.Worker(client=own, bus='b', group='g')
                (thread := threading.Thread(target=work)).start()
                while one.props.state != Headway.State.LIVE: time.sleep(0.002)
                for task in os.listdir('/proc/self/task'):
                    try:
                        os.sched_setaffinity(int(task), {min(os.sched_getaffinity(0))})
                        os.sched_setscheduler(int(task), os.SCHED_BATCH, os.sched_param(0))
                    except ProcessLookupError: pass
                own.close()
                thread.join()"""
        )
        self.assertEqual(set(self.output(program, calls=300)), {"None"})

    def test_a_flush_reports_the_outcome_that_a_close_has_overtaken(self):
        """The close has to fall into the moment in which the worker's thread prepares its call."""
        program = self.work(
            """
            jobs(400)
            flushed, errors = set(), set()
            for microseconds in range(400):
                own = Headway.Client(uri=client.uri)
                one = Headway.Worker(client=own, bus='b', group='g')
                job = one.next()
                job.fail('never')
                end = time.perf_counter() + microseconds % 100 / 1e6
                while time.perf_counter() < end: pass
                own.close()
                time.sleep(0.001)
                try: one.flush()
                except GLib.Error as error: errors.add(error.message)
                else: flushed.add((job.event.id, job.attempt))
            pages = [client.list_failed('b', 'g', after) for after in range(0, 400, 50)]
            failed = {(job.event.id, job.attempt) for page in pages for job in page}
            print(sorted(flushed - failed), errors - {'the client is closed'})"""
        )
        self.assertEqual(self.output(program, calls=2000), ["[] set()"])

    def leave_in_an_outage(self, retry_ms, last_statement, n_workers=1):
        """Returns a program that leaves the block of a client with an unconfirmed acknowledgment in each worker."""
        program = self.work(
            f"""
            jobs({n_workers})
            try:
                with Headway.Client(uri=client.uri, retry_ms={retry_ms}) as client:
                    workers = [worker() for _ in range({n_workers})]
                    taken = [one.next() for one in workers]
                    print('taken'); input()
                    for job in taken: job.ack()
                    {last_statement}
                    start = time.monotonic()
                print(time.monotonic() - start)
            except BaseException as error: print(type(error).__name__)"""
        )
        program.wait_lines(1)
        self.stop_daemon()
        self.proceed(program)
        return program

    def read_warnings(self, program):
        self.assertEqual(program.wait_exit(), 0)
        return [line for line in program.err if line and "Advice" not in line]

    def test_that_flush_has_one_deadline_and_logs_each_failure_once(self):
        program = self.leave_in_an_outage(0, "pass", n_workers=20)
        warnings = self.read_warnings(program)
        self.assertEqual(len(warnings), 20)
        for warning in warnings:
            self.assertRegex(warning, 'group "g" .* may run again: headwayd did not answer in time')
        self.assertLess(float(program.out[1]), 20)

    def test_that_flush_skips_a_worker_that_has_given_up(self):
        """The flush waits with time.sleep(), so it raises TypeError here if it does wait."""
        program = self.leave_in_an_outage(0, "workers[0].close(); time.sleep = None")
        self.assertEqual(len(self.read_warnings(program)), 1)
        self.assertRegex(program.out[1], r"^\d")

    def test_ctrl_c_interrupts_that_flush(self):
        interrupt = "signal.signal(signal.SIGALRM, signal.default_int_handler); signal.alarm(1)"
        program = self.leave_in_an_outage(3600000, interrupt)
        self.assertEqual(len(self.read_warnings(program)), 1)
        self.assertEqual(program.out[1], "KeyboardInterrupt")

    def test_an_exception_skips_that_flush(self):
        program = self.leave_in_an_outage(3600000, "raise KeyError")
        self.assertEqual(len(self.read_warnings(program)), 1)
        self.assertEqual(program.out[1], "KeyError")

    def test_a_pause_returns_the_job_of_a_call_that_is_never_finished(self):
        program = self.work(
            """
            jobs(1)
            one, loop = worker(), GLib.MainLoop()
            one.next_async(None, lambda *_: (one.pause(), loop.quit()))
            loop.run()
            one.flush()
            print(*counts('in-flight', 'waiting'))"""
        )
        self.assertEqual(self.output(program), ["0 1"])

    def test_a_worker_waits_for_its_bus_and_ends_with_it(self):
        program = self.script(
            """
            one = Headway.Worker(client=client, bus='later', group='g', patterns=['t'])
            one.connect('notify::awaited', lambda *_: print(one.awaited))
            for job in one:
                with job: print(job.event.json)"""
        )
        program.wait_lines(1)
        self.run_headway("pub", "later", "t", "7")
        program.wait_lines(3)
        self.run_headway("close", "later")
        self.assertEqual(self.output(program), ["True", "False", "7"])

    def test_lost_jobs_are_reported(self):
        self.run_headway("create", "small", "--ring-size=4")
        program = self.script(
            """
            client.create_group('small', 'g')
            with Headway.Publisher(client=client, bus='small') as publisher:
                for _ in range(100): publisher.send('t', ['x' * 200000])
            one = Headway.Worker(client=client, bus='small', group='g')
            one.connect('lost', lambda _, count: print(count > 0))
            with one.next() as job: print(job.event.lost == client.describe_group('small', 'g')['lost'])"""
        )
        self.assertEqual(self.output(program), ["True", "True"])

    def test_a_publisher_waits_while_the_bus_is_full(self):
        program = self.script(
            """
            options = {'storage': GLib.Variant('s', 'durable'), 'when-full': GLib.Variant('s', 'refuse'),
                       'keep-bytes': GLib.Variant('t', 1 << 20)}
            client.create_bus('q', GLib.Variant('a{sv}', options))
            print(client.describe_bus('q')['when-full'])
            with Headway.Publisher(client=client, bus='q') as publisher:
                publisher.connect('waiting', lambda _, number, error: print(Headway.Error(error.code).value_nick))
                publisher.connect('resumed', lambda *_: print('resumed'))
                for _ in range(80): publisher.send('t', ['x' * 10000])
            client.close_bus('q')"""
        )
        program.wait_lines(2)
        worker = self.script(
            """
            for job in Headway.Worker(client=client, bus='q', group='g'): job.ack()"""
        )
        self.assertEqual(self.output(program)[:3], ["refuse", "quota-exceeded", "resumed"])
        self.output(worker)

    def test_gjs_takes_jobs(self):
        program = self.gjs(
            """
            await client.publish_async('b', 't', {n: 1});
            client.publish('b', 't', {n: 2});
            try {
                for await (const job of new Headway.Worker({client, bus: 'b', group: 'g', untilEmpty: true, attempts: 1}))
                    job.event.json.n === 1 ? job.ack() : job.nack(new Error('no', {cause: new AggregateError([7, new RangeError('r')])}));
            } catch (error) {
                print(error.message.split(';')[0]);
            }
            print((await client.list_failed_async('b', 'g', 0)).map(job => job.reason).join());"""
        )
        self.assertEqual(
            self.output(program),
            [
                "1 job has failed",
                "Error: no; caused by AggregateError; caused by 7; caused by RangeError: r",
            ],
        )


class WorkersOverHttp(Workers):
    http = True


class WorkersOverTcp(Case):
    def hold_job(self, lease_ms):
        """Returns a line, and a program that acknowledges its job after a line of input."""
        self.run_headway("create", "b", "--queue")
        self.run_headway("pub", "b", "t", "1")
        line = self.open_line()
        program = self.script(
            f"""
            client = Headway.Client(uri={line.uri!r})
            one = Headway.Worker(client=client, bus='b', group='g', lease_ms={lease_ms})
            with one.next() as job: print('taken'); input()
            one.flush()
            print(job.is_lease_lost(), client.describe_group('b', 'g')['done'])"""
        )
        program.wait_lines(1)
        return line, program

    @stretched
    def test_a_lease_outlasts_connections_that_go_silent(self, factor):
        line, program = self.hold_job(5000 * factor)
        self.wait(lambda: line.extensions > 0)
        line.silent.update(line.ends)
        # The worker may have two connections, and sends a further extension only after an answer.
        before = line.extensions
        self.wait(lambda: line.extensions >= before + 4)
        self.proceed(program)
        self.assertEqual(self.output(program), ["taken", "False 1"])

    @stretched
    def test_slow_answers_to_extensions_do_not_hold_back_an_ack(self, _factor):
        line, program = self.hold_job(8000)
        line.answer_delay = 1.5
        before = line.extensions
        self.wait(lambda: line.extensions > before)
        self.proceed(program)
        self.assertEqual(self.output(program), ["taken", "False 1"])
        # The extension has timed out, and is not repeated for a job that is settled.
        self.assertEqual(line.extensions, before + 1)

    @stretched
    def test_a_lease_outlasts_connections_that_are_slow_to_open(self, factor):
        line, program = self.hold_job(4000 * factor)
        line.connect_delay = 1.2 * factor
        line.cut()
        before = line.extensions
        self.wait(lambda: line.extensions >= before + 2)
        self.proceed(program)
        self.assertEqual(self.output(program), ["taken", "False 1"])


class WorkersOverDBus(Case):
    def test_a_killed_worker_is_noticed_at_once_also_after_a_restart(self):
        self.run_headway("create", "b", "--storage=durable")
        line = self.open_bus_line()
        program = self.script(
            PRELUDE
            + f"""
            client = Headway.Client(uri={line.uri!r})
            jobs(1)
            job = worker(retry_ms=1, lease_ms=600000).next()
            print('taken'); input()
            counts('in-flight')  # is answered after the extension
            os.kill(os.getpid(), signal.SIGKILL)"""
        )
        program.wait_lines(1)
        self.restart_daemon()
        self.wait(lambda: line.extensions > 0)
        self.proceed(program)
        self.assertEqual(program.wait_exit(), -signal.SIGKILL)
        self.assertEqual(
            self.output(
                self.script(
                    PRELUDE + "\n            with worker().next() as job: print(job.attempt)"
                ),
                advice="drops jobs",
            ),
            ["2"],
        )


if __name__ == "__main__":
    main()
