#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""How a worker of libheadway ends: its signals, those of its host, and its last take."""

import json
import os
import signal
import sys
import time

sys.dont_write_bytecode = True
from lib_case import Case, main  # noqa: E402

WORKER = "Headway.Worker(client=client, bus='b', group='g', attempts=1, stop_on_signals=True)"
WAITING = "waiting for 1 running job; send the signal again to stop at once"


class StoppingCase(Case):
    def setUp(self):
        super().setUp()
        self.run_headway("create", "b", "--queue")

    def publish(self, count):
        self.run_headway("pub", "b", "t", "--lines", stdin="x\n" * count)

    def counts(self):
        (group,) = json.loads(self.run_headway("group", "list", "b", "--json")[0])
        return {
            key: group[key]
            for key in ("waiting", "inFlight", "retrying", "done", "failed")
            if group[key]
        }


class Signals(StoppingCase):
    def start_job(self, text):
        self.publish(2)
        program = self.script(text)
        program.wait_lines(1)
        return program

    def stop_twice(self, program):
        """Two different signals cannot merge, and arrive together however busy the machine is."""
        for number in signal.SIGSTOP, signal.SIGINT, signal.SIGTERM, signal.SIGCONT:
            program.process.send_signal(number)
        program.wait_error(WAITING)

    def test_a_repeated_signal_lets_the_job_finish(self):
        program = self.start_job(
            f"""
            for job in {WORKER}:
                with job: print('started'); input()
            print('ended')"""
        )
        self.stop_twice(program)
        self.proceed(program)
        self.assertEqual(
            (program.wait_exit(), program.out, self.counts()),
            (0, ["started", "ended"], {"done": 1, "waiting": 1}),
        )

    def test_ctrl_c_does_not_cancel_the_task_of_asyncio_run(self):
        program = self.start_job(
            f"""
            async def main():
                async for job in {WORKER}:
                    with job: print('started'); await asyncio.to_thread(input)
            asyncio.run(main())"""
        )
        program.process.send_signal(signal.SIGINT)
        program.wait_error(WAITING)
        self.proceed(program)
        self.assertEqual((program.wait_exit(), self.counts()), (0, {"done": 1, "waiting": 1}))

    def test_gjs_stops_too(self):
        self.publish(2)
        program = self.gjs(
            f"""
            for await (const job of new Headway.Worker({{client, bus: 'b', group: 'g', stopOnSignals: true}})) {{
                print('started');
                imports.gi.GLib.spawn_command_line_sync('sh -c "until [ -e {self.folder}/go ]; do sleep 0.02; done"');
                job.ack();
            }}"""
        )
        program.wait_lines(1)
        self.stop_twice(program)
        os.mkdir(f"{self.folder}/go")
        self.assertEqual((program.wait_exit(), self.counts()), (0, {"done": 1, "waiting": 1}))

    def test_a_program_that_the_signal_has_killed_costs_no_attempt(self):
        program = self.start_job(
            f"""
            import subprocess
            os.setpgrp()
            for job in {WORKER}:
                with job: subprocess.run(['sh', '-c', 'echo started; exec sleep 60'], check=True)"""
        )
        os.killpg(program.process.pid, signal.SIGINT)
        self.assertEqual((program.wait_exit(), self.counts()), (0, {"waiting": 2}))

    def test_a_second_signal_returns_the_job_and_kills(self):
        program = self.start_job(
            f"""
            for job in {WORKER}:
                with job: print('started'); input()"""
        )
        program.process.terminate()
        program.wait_error(WAITING)
        time.sleep(0.51)
        program.process.terminate()
        self.assertEqual((program.wait_exit(), self.counts()), (-signal.SIGTERM, {"waiting": 2}))

    def test_the_handler_of_the_host_is_called_too(self):
        program = self.start_job(
            f"""
            async def work():
                async for job in {WORKER}:
                    with job: print('started'); await leave.wait()
            async def main():
                asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, leave.set)
                await work()
            leave = asyncio.Event()
            asyncio.run(main())"""
        )
        program.process.terminate()
        self.assertEqual((program.wait_exit(), self.counts()), (0, {"done": 1, "waiting": 1}))

    def test_signals_have_their_usual_effect_after_the_loop_and_in_a_child(self):
        for number in signal.SIGTERM, signal.SIGINT:
            program = self.start_job(
                f"""
                worker = {WORKER}
                for job in worker:
                    if (pid := os.fork()) == 0: os.kill(os.getpid(), signal.SIGTERM); os._exit(0)
                    job.ack(); break
                print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
                while True: time.sleep(0.01)"""
            )
            program.process.send_signal(number)
            self.assertEqual((program.wait_exit(), program.out), (-number, ["-15"]))

    def test_an_exception_of_a_signal_handler_returns_the_job_that_is_arriving(self):
        self.publish(100)
        program = self.script(
            """
            def interrupt(number, frame):
                if frame.f_locals.get('taken'): raise KeyboardInterrupt
            signal.signal(signal.SIGALRM, interrupt)
            worker = Headway.Worker(client=client, bus='b', group='g', attempts=1, until_empty=True)
            for _ in range(10):
                try:
                    for job in worker:
                        job.ack()
                        signal.setitimer(signal.ITIMER_REAL, 0.0002)
                except KeyboardInterrupt: pass
            signal.setitimer(signal.ITIMER_REAL, 0)"""
        )
        self.output(program)
        self.assertEqual(set(self.counts()) - {"waiting"}, {"done"})

    def test_by_default_no_signal_is_caught(self):
        program = self.start_job(
            """
            for job in Headway.Worker(client=client, bus='b', group='g'):
                with job: print('started'); input()"""
        )
        program.process.terminate()
        self.assertEqual(program.wait_exit(), -signal.SIGTERM)


class LastTake(StoppingCase):
    http = True

    def test_a_take_that_outlives_a_stop_behind_a_proxy_costs_no_attempt(self):
        def command():
            return self.launch(
                os.environ["HEADWAY"], f"--http={line.uri}", "work", "b", "g", "--", "true"
            )

        def library():
            return self.script(
                f"""
                for job in Headway.Worker(client=Headway.Client(uri={line.uri!r}), bus='b', group='g'): job.ack()"""
            )

        for start in command, library:
            line = self.open_line()
            line.passes_ends = False
            worker = start()
            self.wait(lambda: line.takes > 0)
            worker.process.send_signal(signal.SIGINT)
            worker.wait_exit()
            self.publish(1)
            self.assertEqual(
                self.run_headway(
                    "work", "b", "g", "--until-empty", "--", "sh", "-c", "echo $HEADWAY_ATTEMPT"
                )[0],
                "1\n",
            )

    def test_no_job_is_lost_in_the_answer_to_a_last_take(self):
        self.run_headway("group", "create", "b", "g")
        program = self.script(
            """
            async def main():
                worker = Headway.Worker(client=client, bus='b', group='g')
                waits = []
                worker.connect('waiting', lambda _, reason: waits.append(reason))
                for n in range(30):
                    taking = asyncio.ensure_future(worker.next_async())
                    await asyncio.sleep(0.01)
                    if n % 2: client.publish('b', 't', n)
                    taking.cancel()
                    await asyncio.wait([taking])
                    await worker.flush_async()
                    if n % 2 == 0: client.publish('b', 't', n)
                    [job] = client.list_jobs('b', {'ids': [n + 1]}).unpack()
                    assert (job['state'], job.get('attempts', 0), waits) == ('waiting', 0, []), (job, waits)
                    client.cancel_jobs('b', {'ids': [n + 1]})
            asyncio.run(main())"""
        )
        self.assertEqual(self.output(program), [])

    def test_a_task_that_is_cancelled_after_its_job_has_arrived_returns_it(self):
        self.publish(3)
        program = self.script(
            """
            async def main():
                worker = Headway.Worker(client=client, bus='b', group='g', batch=2)
                call = worker.next_async()
                await asyncio.wait([call.ready])
                taking = asyncio.ensure_future(call)
                taking.cancel()
                await asyncio.wait([taking])
                await worker.flush_async()
                print(taking.cancelled(), *(job['state'] for job in client.list_jobs('b').unpack()))
                with await worker.next_async() as job: print(job.event.id, job.attempt)
            asyncio.run(main())"""
        )
        self.assertEqual(self.output(program), ["True waiting waiting waiting", "1 1"])

    def test_a_call_that_has_timed_out_keeps_no_job_while_the_loop_is_blocked(self):
        program = self.script(
            """
            async def main():
                worker = Headway.Worker(client=client, bus='b', group='g')
                try:
                    async with asyncio.timeout(0.1): await worker.next_async()
                except TimeoutError: print('idle'); input()
            asyncio.run(main())"""
        )
        program.wait_lines(1)
        self.publish(1)
        self.assertEqual(
            self.run_headway(
                "work", "b", "g", "--until-empty", "--", "sh", "-c", "echo $HEADWAY_ATTEMPT"
            )[0],
            "1\n",
        )
        self.proceed(program)
        self.assertEqual(self.output(program), ["idle"])

    def test_a_call_that_is_interrupted_while_it_starts_is_cancelled(self):
        self.publish(1)
        program = self.script(
            """
            def interrupt(frame, event, argument):
                if (frame.f_code.co_name, event) == ('asynchronous', 'return'): raise KeyboardInterrupt
                return interrupt
            worker = Headway.Worker(client=client, bus='b', group='g')
            sys.settrace(interrupt)
            try: worker.next()
            except KeyboardInterrupt as error: kept = error
            with worker.next() as job: print(repr(kept), job.attempt)"""
        )
        self.assertEqual(self.output(program), ["KeyboardInterrupt() 1"])

    def test_a_call_that_is_interrupted_after_its_job_has_arrived_returns_it(self):
        self.publish(1)
        program = self.script(
            """
            def interrupt(frame, event, argument):
                if frame.f_code.co_name == '_block' and getattr(frame.f_locals.get('call'), 'results', None): raise KeyboardInterrupt
                return interrupt
            worker = Headway.Worker(client=client, bus='b', group='g')
            sys.settrace(interrupt)
            try: worker.next()
            except KeyboardInterrupt: worker.flush(); print(client.list_jobs('b').unpack()[0]['state'])
            with worker.next() as job: print(job.attempt)"""
        )
        self.assertEqual(self.output(program), ["waiting", "1"])


class LastTakeOverDBus(LastTake):
    http = False
    test_a_take_that_outlives_a_stop_behind_a_proxy_costs_no_attempt = None


if __name__ == "__main__":
    # A shell ignores it in a background job, and the workers would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    main()
