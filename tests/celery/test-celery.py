# SPDX-License-Identifier: LGPL-2.1-or-later
"""Headway as the broker and result backend of Celery: what docs/celery.md promises."""
import base64
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import time
import urllib.request

import celery
from celery_case import Case, resident_kib, rig, wait_for


class Results(Case):
    def test_states_and_workflows(self):
        worker = self.worker()
        value, states, canvas, forgotten, retries = self.client(
            """
            show(add.delay(1, 2).get())
            seen, result = [], steps.delay()
            def on_message(meta):
                seen.append([meta['status'], meta['result']])
                open(f'step{len(seen)}', 'w').close()
            result.get(on_message=on_message)
            show(seen)
            saved = celery.group(add.s(n, n) for n in range(3))()
            saved.save()
            show(celery.chain(add.s(1, 1), add.s(2))().get(), app.GroupResult.restore(saved.id).get(),
                 celery.chord([add.s(1, 1), add.s(2, 2)])(total.s()).get(), refusal(celery.chain(fail.s(1), add.s(1))().get)[:12])
            result.forget()
            show(app.AsyncResult(result.id).state, app.AsyncResult('a. *#').state, refusal(lambda: app.AsyncResult('no').get(0.1))[:15])
            show(flaky.delay().get())"""
        )
        self.assertEqual(
            (value, retries, forgotten), (3, 2, ["PENDING", "PENDING", "['TimeoutError'"])
        )
        self.assertEqual(
            states, [["PROGRESS", {"step": 1}], ["PROGRESS", {"step": 2}], ["SUCCESS", "done"]]
        )
        self.assertEqual(canvas, [4, [0, 2, 4], 6, "['ValueError"])
        buses = {
            bus["name"]: (
                bus["storage"],
                bus["keepBytes"] >> 20,
                bus.get("keepSeconds"),
                bus.get("whenFull"),
            )
            for bus in self.daemon.call("GET", "/bus")
            if bus["name"] != "headway"
        }
        self.assertEqual(
            buses,
            {
                "celery": ("durable", 512, None, "refuse"),
                "celery.control": ("memory", 32, None, None),
                "celery.results": ("durable", 384, 86400, None),
                "celery.chords": ("durable", 128, None, None),
            },
        )
        self.assertLessEqual(
            {"by": "topic", "attempts": 20, "retryMs": 1}.items(), self.group().items()
        )
        self.assertRegex(
            json.dumps(self.jobs("done")[0]["event"]["data"]),
            r'^{"task": "shop.add", "args": \[1, 2\], "kwargs": {}',
        )
        self.kill(worker)

    def test_every_format_arrives_and_what_is_too_large_fails(self):
        self.configure({"accept_content": ["json", "pickle", "yaml", "msgpack"]})
        self.worker()
        formats, odd, message, result, error = self.client(
            """
            value = {'text': 'ü\\n"', 'numbers': [2 ** 60, 0.1, None]}
            show([echo.apply_async([value], serializer=name, compression=packing).get() == value
                  for name in ('json', 'pickle', 'yaml', 'msgpack') for packing in (None, 'gzip', 'bzip2')])
            deep = json.loads('[' * 200 + ']' * 200)
            show([repr(echo.delay(odd).get()) == repr(odd) for odd in (float('nan'), deep, 10 ** 30, '\\0')])
            show(refusal(lambda: echo.delay(noise(2 ** 21))))
            show(refusal(make.delay(2 ** 21, True).get))
            show(refusal(fail.delay(2 ** 21, True).get))"""
        )
        self.assertEqual((formats, odd), ([True] * 12, [True] * 4))
        self.assertRegex(message, r"^\['Error'.*is too large.*event-max-bytes")
        for text in result, error:
            self.assertRegex(
                text,
                r"the result is too large for Headway, with \d{7} bytes .*1048576 bytes .event-max-bytes",
            )

    def test_a_pickled_result(self):
        self.configure(
            {
                "accept_content": ["pickle"],
                "task_serializer": "pickle",
                "result_serializer": "pickle",
            }
        )
        self.worker("-Psolo")
        self.assertEqual(
            self.client(
                "show(repr(echo.delay({b'\\xff'}).get()), refusal(fail.delay(1).get)[:12])"
            ),
            ["{b'\\xff'}", "['ValueError"],
        )

    def test_get_does_not_poll_and_outlives_a_restart(self):
        proxy = self.start_proxy()
        client = self.start_client(
            "result = add.delay(1, 2); show(result.id); show(result.get())",
            HEADWAY_ADDRESS=proxy.address,
        )
        task_id = json.loads(client.wait_lines(1)[0])
        wait_for(lambda: proxy.seen("/log")[1:], "the long poll")
        count = len(proxy.requests)
        time.sleep(1.2)
        self.assertEqual(len(proxy.requests), count)
        self.daemon.restart(signal.SIGKILL)
        self.worker("-Psolo")
        self.assertEqual(client.wait_lines(2)[1], "3")
        ticket = self.daemon.call(
            "POST",
            "/tickets",
            {
                "bus": "celery.results",
                "origin": "https://example.org",
                "topics": [f"task.{task_id}"],
            },
        )
        url = f'{proxy.address}/bus/celery.results/events?after=0&topic=task.{task_id}&ticket={ticket["ticket"]}'
        request = urllib.request.Request(url, headers={"Origin": "https://example.org"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            request, timeout=rig.PATIENCE
        ) as stream:
            state = next(json.loads(line[5:]) for line in stream if line.startswith(b"data:"))[
                "data"
            ]
        self.assertEqual((state["status"], state["result"]), ("SUCCESS", 3))

    def test_a_result_waits_for_headwayd(self):
        self.worker("-Psolo")
        task_id = self.client("result = steps.delay(); open('step1', 'w').close(); show(result.id)")
        wait_for(
            lambda: len(self.daemon.ask("GET", "/bus/celery.results/log")[1].get("events", ()))
            == 2,
            "the second step",
        )
        self.daemon.end()
        self.touch("step2")
        time.sleep(0.5)
        self.daemon.start()
        self.assertEqual(self.client(f"show(app.AsyncResult('{task_id}').get(20))"), "done")


class Publishing(Case):
    def test_arguments_are_encoded_again_only_to_save_room(self):
        texts = self.client(
            """
            from headway.celery._messages import encode, to_data
            for task, body in (('t', '[[1, "a"], {"b": 2.50}, null]'), ('"args":0,"kwargs":0,"embed":0', '[[1, 2], {}, 3]'),
                               ('t', '[["\\\\u00e9", 1], {}, 3]'), ('t', f'[{[1] * 200}, {{}}, 3]'), ('t', '[[1, 2],  {}, 3]'),
                               ('t', '[[1, 2], {}, 3, 4]'), ('t', '[[1, 2], {}, 3] x'), ('t', '[[NaN], {}, 3]'), ('t', '[]')):
                show(encode({'data': to_data(body, 'application/json', 'utf-8', {'task': task}, {})}).decode())"""
        )
        self.assertEqual(
            [text[len('{"data":{"task":') : text.index(',"contentType"')] for text in texts],
            [
                '"t","args":[1, "a"],"kwargs":{"b": 2.50},"embed":null',
                r'"\"args\":0,\"kwargs\":0,\"embed\":0","args":[1, 2],"kwargs":{},"embed":3',
                '"t","args":["é",1],"kwargs":{},"embed":3',
                f'"t","args":[{",".join("1" * 200)}],"kwargs":{{}},"embed":3',
                '"t","args":[1,2],"kwargs":{},"embed":3',
                '"t","body":[[1,2],{},3,4]',
                '"t","base64":"W1sxLCAyXSwge30sIDNdIHg="',
                '"t","base64":"W1tOYU5dLCB7fSwgM10="',
                '"t","body":[]',
            ],
        )

    def test_a_task_is_published_once_although_its_answer_is_lost(self):
        proxy = self.start_proxy()
        for pattern in r'"args":\["now"', r'"args":\["later"':
            proxy.spoil(pattern, "answer", 2)
        self.client(
            "note.delay('now'); note.apply_async(['later'], countdown=100)",
            HEADWAY_ADDRESS=proxy.address,
        )
        self.assertEqual(
            (len(proxy.seen("POST /bus/celery/events")), self.group()["waiting"]), (6, 1)
        )
        self.assertEqual(len(self.daemon.call("GET", "/bus/celery/scheduled")["events"]), 1)

    def test_a_full_queue_and_a_missing_headwayd_are_operational_errors(self):
        self.daemon.call("PUT", "/bus/celery", {**rig.QUEUE, "keepBytes": 1 << 20})
        self.assertRegex(
            self.client("show(refusal(lambda: [note.delay('x' * 100000) for _ in range(10)]))"),
            r"'OperationalError'.*is full",
        )
        self.daemon.end()
        for error, seconds in self.client(
            """
                for retry in True, False:
                    began = time.monotonic()
                    show(refusal(lambda: note.apply_async([1], retry=retry)), time.monotonic() - began)"""
        ):
            self.assertRegex(error, r"'OperationalError'.*cannot connect to headwayd at")
            self.assertLess(seconds, 15)

    def test_an_error_says_what_may_have_been_published(self):
        self.daemon.call("PUT", "/bus/celery", {**rig.QUEUE, "keepBytes": 1 << 20})
        self.configure(
            "{'task_queues': [Queue('celery'), Queue('a', Exchange('o', 'topic'), 'x.#'), "
            "Queue('b', Exchange('o', 'topic'), '#.y')]}"
        )
        proxy = self.start_proxy()
        proxy.spoil(r'"args":\["now"', "answer", 1)
        client = self.start_client(
            """
            note.delay(0)
            refusal(lambda: [note.apply_async(['x' * 20000], queue='b', retry=False) for _ in range(100)])
            show(refusal(lambda: note.apply_async(['x' * 20000], exchange='o', routing_key='x.y')))
            while not os.path.exists('go'):
                time.sleep(0.01)
            for text in 'now', 'later':
                show(refusal(lambda: note.delay(text)))""",
            HEADWAY_ADDRESS=proxy.address,
        )
        self.assertIn("has been published to the queues ['a']", client.wait_lines(1)[0])
        rig.shut_down([proxy.listener])
        proxy.listener.close()
        self.touch("go")
        self.assertEqual(
            ["may have been published" in line for line in client.wait_lines(3)[1:]], [True, False]
        )

    def test_a_producer_that_is_kept_recovers_from_an_outage(self):
        """As that of Beat is."""
        client = self.start_client(
            """
            producer = app.amqp.Producer(app.connection_for_write().ensure_connection())
            for step in 'abc':
                while not os.path.exists(step):
                    time.sleep(0.01)
                show(refusal(lambda: note.apply_async([step], producer=producer)) is None)"""
        )
        for number, (step, then) in enumerate(
            zip("abc", [self.daemon.end, self.daemon.start, list]), 1
        ):
            self.touch(step)
            client.wait_lines(number)
            then()
        self.assertEqual((client.out, self.group()["waiting"]), (["true", "false", "true"], 2))

    def test_a_bus_that_can_drop_tasks_is_not_used_in_silence(self):
        self.client(
            """
            import headway
            note.delay(0)
            headway.Client().request('DELETE', '/bus/celery')
            # The name is free once the old bus has stored its last event.
            while refusal(lambda: headway.Client().publish('celery', 'celery.shop.note', 1)):
                time.sleep(0.01)
            # The longest time between two looks at the group, as docs/limits.md gives it.
            time.sleep(5)
            note.delay(1)"""
        )
        self.assertEqual(
            (self.daemon.call("GET", "/bus/celery")["whenFull"], self.errors), ("refuse", "")
        )
        self.daemon.call("PATCH", "/bus/celery", {"whenFull": "drop"})
        self.client("note.delay(1); time.sleep(0.1); note.delay(2)")
        self.assertEqual(self.errors.count("can drop tasks"), 1)

    def test_odd_uses_lose_no_task(self):
        self.configure(
            "{'task_protocol': 1, 'task_queues': [Queue('celery'), Queue('eu', Exchange('orders', 'topic'), 'eu.#')]}"
        )
        self.assertIn(
            "no queue is bound",
            self.client(
                "show(refusal(lambda: note.apply_async([1], exchange='orders', routing_key='us')))"
            ),
        )
        self.configure({})
        failover = self.client(
            """
            import datetime
            note.apply_async([1], eta=datetime.datetime(1, 1, 20, tzinfo=datetime.timezone.utc))
            time.sleep(0.1)
            kombu.Queue('celery')(app.connection().default_channel).delete(if_empty=True)
            show(refusal(lambda: kombu.Connection('headway://;headway://').connect()))"""
        )
        self.assertIn("takes one URL", failover)
        self.await_group(waiting=1)

    def test_a_deleted_group_is_created_again_without_its_old_tasks(self):
        worker = self.worker("-Psolo")
        self.client(
            """
            import headway
            for text, path in ('a', '/bus/celery/groups/celery'), ('b', '/bus/celery'), ('c', None):
                note.delay(text)
                while not os.path.exists('runs') or text not in open('runs').read():
                    time.sleep(0.02)
                if path:
                    headway.Client().request('DELETE', path)
                    time.sleep(0.1)"""
        )
        self.assertEqual(
            (
                self.runs(),
                self.daemon.call("GET", "/bus/celery")["whenFull"],
                worker.process.poll(),
            ),
            (list("abc"), "refuse", None),
        )

    def test_any_names_work_and_share_no_topic(self):
        names = [
            "a",
            "a.b",
            "a%2Eb",
            "a..b",
            "*",
            "#",
            ".",
            "headway",
            "Müller & Söhne",
            "x" * 300,
            "x" * 301,
            "ü" * 300,
            "a\n",
        ]
        self.configure(
            f"{{'task_queues': [Queue(name, Exchange('e'), name) for name in {names!r}], 'task_default_queue': 'a'}}"
        )
        self.client(
            f"""
            for name in {names!r}:
                note.apply_async([1], queue=name, headers={{'tenant': 'one'}})
            for tenant in {names!r} + ['', 17, '\\udc80']:
                note.apply_async([1], headers={{'tenant': tenant}})"""
        )
        topics = [event["topic"] for event in self.daemon.call("GET", "/bus/celery/log")["events"]]
        self.assertEqual(
            (len(set(topics)), len(self.daemon.call("GET", "/bus/celery/groups"))),
            (2 * len(names) + 3, len(names)),
        )
        self.assertLessEqual({"a.one", "a.a.b", "a.17"}, set(topics))
        worker = self.worker()
        self.await_runs(len(topics))
        self.stop_worker(worker)
        self.assertEqual(len(self.runs()), len(topics))

    def test_options_choose_the_bus_and_the_key(self):
        for options in {}, {"fair_by": "shop"}, {"fair_by": None}:
            self.configure({"broker_transport_options": {"bus": "x", **options}})
            self.client(
                "[note.apply_async([1], headers={'tenant': 't', 'shop': 's'}) for _ in 'ab']; note.delay(1)"
            )
        self.assertEqual(
            [event["topic"] for event in self.daemon.call("GET", "/bus/x/log")["events"]],
            [
                f"celery.{key}"
                for key in ("t", "t", "shop.note", "s", "s", "shop.note", "all", "all", "all")
            ],
        )

    def test_a_small_store_gets_the_default_sizes(self):
        self.daemon.arguments.append("--set=store-max-bytes=400M")
        self.daemon.restart()
        self.client("note.delay(1)")
        self.assertLess(self.daemon.call("GET", "/bus/celery")["keepBytes"], 512 << 20)
        self.assertIn("headway set celery --keep-bytes=512M", self.errors)

    def test_routing_by_the_queues_of_the_publisher(self):
        self.configure(
            """{'task_queues': [Queue('celery'), Queue('eu', Exchange('orders', 'topic'), 'eu.#'),
                                           Queue('paid', Exchange('orders', 'topic'), '*.paid'), Queue('d', Exchange('direct'), 'key'),
                                           Broadcast('all')]}"""
        )
        workers = [self.worker("-Psolo") for _ in range(2)]
        error = self.client(
            """
            for exchange, key in ('orders', 'eu.paid'), ('orders', 'eu'), ('orders', 'us.paid'), ('direct', 'key'):
                note.apply_async([key], exchange=exchange, routing_key=key)
            note.apply_async(['all'], queue='all')
            show(refusal(lambda: note.apply_async([1], exchange='orders', routing_key='us.new')))"""
        )
        self.assertIn(
            'no queue is bound to the exchange "orders" with the routing key "us.new"', error
        )
        self.await_runs(7)
        for worker in workers:
            self.stop_worker(worker)
        self.assertEqual(
            sorted(self.runs()), ["all", "all", "eu", "eu.paid", "eu.paid", "key", "us.paid"]
        )


class Access(Case):
    def setUp(self):
        super().setUp()
        self.daemon.arguments += rig.tls_arguments(self.folder)
        self.daemon.restart()

    def use(self, token, scheme="https"):
        pathlib.Path(self.folder, "token").write_text(token + "\n")
        url = f"headway+{self.daemon.addresses[scheme]}"
        self.configure(
            {
                "broker_url": url,
                "result_backend": url,
                "broker_transport_options": {"token_file": "token", "ca_file": "cert.pem"},
            }
        )

    def test_a_token_without_manage_is_told_the_commands_and_stays_secret(self):
        token = self.daemon.token("shop", "publish,work celery\npublish,subscribe celery.*")
        self.use(token)
        for call in "note.delay(1)", "note.delay(1)", 'app.backend.store_result("a", 1, "SUCCESS")':
            command = shlex.split(
                re.search(r"with: headway ([^;]*)", self.client(f"show(refusal(lambda: {call}))"))[
                    1
                ]
            )
            subprocess.run(
                [os.environ["HEADWAY"], f"--http=http+unix:{self.daemon.socket}", *command],
                check=True,
                capture_output=True,
            )
        self.assertEqual(self.daemon.call("GET", "/bus/celery")["lastEventId"], 0)
        worker = self.worker("-ldebug", quick=False)
        self.assertEqual(self.client("show(add.delay(1, 2).get())"), 3)
        texts = [self.celery("inspect", name, "-dw1@test") for name in ("stats", "conf", "report")]
        self.celery("purge", "-f", status=1)
        self.assertIn('"manage"', self.errors)
        self.stop_worker(worker)
        self.assertIn("token_file", texts[0])
        self.assertNotIn(token, "\n".join([*texts, *worker.out, *worker.err]))

    def test_a_token_that_is_not_enough_is_pointed_out_and_ends_no_worker(self):
        self.client("app.send_task('missing')")
        self.use(
            self.daemon.call(
                "POST",
                "/tokens",
                {
                    "name": "shop",
                    "rights": "publish,work celery\npublish,subscribe celery.*",
                    "expires": "1h",
                },
            )["token"]
        )
        worker = self.worker("-Psolo")
        worker.wait_error("cannot be stored")
        self.client("note.apply_async([1], countdown=7200); note.delay(2)")
        self.assertIn("the token expires before", self.errors)
        self.assertEqual(self.await_runs(1), ["2"])

    def test_a_wrong_address_or_token_is_named(self):
        self.use("hw_wrong", "http")
        self.assertRegex(self.client("show(refusal(lambda: note.delay(1)))"), r"(?i)token")
        worker = self.spawn("-m", "celery", "-A", "shop", "worker", "-Psolo")
        worker.wait_exit()
        self.assertRegex("\n".join(worker.err), r"Unrecoverable error: .*token")
        self.assertEqual(
            self.client(
                """
            for url, options, cause in [('headway://example.org:80', {}, 'headway+http://HOST:PORT'),
                                        ('headway+ftp://a', {}, 'invalid address'),
                                        ('headway://', {'token': 'a'}, 'token_file'), ('headway://', {'token_file': 'no'}, 'No such file'),
                                        ('headway://', {'bus': 'a b'}, 'not a valid bus name'), ('headway+%s', {}, 'ca_file')]:
                error = refusal(kombu.Connection(url, transport_options=options).connect)
                show(cause in error or error)"""
                % self.daemon.addresses["https"]
            ),
            [True] * 6,
        )


class Workers(Case):
    def test_pools(self):
        for pool in "prefork", "threads", "solo", "gevent", "eventlet":
            with self.subTest(pool):
                worker = self.worker(
                    f"--pool={pool}",
                    "--prefetch-multiplier=1",
                    quick=pool not in ("gevent", "eventlet"),
                )
                # A loop that sent acknowledgments only after its timeout would take minutes for
                # these.
                self.assertEqual(
                    self.client(
                        """
                    results = [add.delay(n, n) for n in range(150)]
                    show(results[-1].get(20), len(app.control.ping(limit=1, timeout=20)))"""
                    ),
                    [298, 1],
                )
                self.stop_worker(worker)
                self.assertEqual((self.group()["inFlight"], self.group()["waiting"]), (0, 0))

    def test_beat_in_a_detached_worker_whose_processes_are_replaced(self):
        self.configure(
            {
                "beat_schedule": {"n": {"task": "shop.add", "schedule": 0.2, "args": [1, 2]}},
                "worker_max_tasks_per_child": 1,
            }
        )
        self.celery(
            "worker",
            "--detach",
            "--beat",
            "-c1",
            "--pidfile=pid",
            "--logfile=log",
            "--without-mingle",
        )
        pid_file = pathlib.Path(self.folder, "pid")
        pid = int(wait_for(lambda: pid_file.exists() and pid_file.read_text(), "the pid file"))
        try:
            wait_for(
                lambda: len(self.daemon.ask("GET", "/bus/celery.results/log")[1].get("events", ()))
                >= 3,
                "three results",
            )
        finally:
            os.kill(pid, signal.SIGTERM)
        wait_for(lambda: not pid_file.exists(), "the end")
        self.assertNotIn("Traceback", pathlib.Path(self.folder, "log").read_text())

    def test_a_publisher_that_forks(self):
        self.worker()
        self.assertEqual(
            self.client(
                """
            add.delay(0, 0).get()
            child = os.fork()
            values = [add.delay(n, child > 0).get() for n in range(30)]
            values += [0 for _ in range(3) if not app.control.ping(limit=1, timeout=20)]
            if child == 0:
                os._exit(values != list(range(30)))
            show(values == list(range(1, 31)), os.waitpid(child, 0)[1])"""
            ),
            [True, 0],
        )

    def test_the_prefetch_count_holds_across_queues_and_a_stop_costs_no_attempt(self):
        self.client(
            "[hold_and_tell.apply_async([queue], queue=queue) for queue in 'ab' for _ in range(20)]"
        )
        worker = self.worker("-Qa,b,idle", "-c1")

        def assert_held(count):
            wait_for(
                lambda: self.daemon.call("GET", "/bus/celery")["jobs"]["inFlight"] >= count,
                f"{count} prefetched tasks",
            )
            time.sleep(0.3)
            self.assertEqual(self.daemon.call("GET", "/bus/celery")["jobs"]["inFlight"], count)

        assert_held(4)
        self.client("app.control.pool_grow(1)")
        assert_held(8)
        self.await_runs(2)
        worker.process.terminate()
        wait_for(lambda: self.group("idle")["workers"] == 0, "the stop")
        self.touch("go")
        self.assertEqual(worker.wait_exit(), 0)
        self.assertEqual(self.daemon.call("GET", "/bus/celery")["jobs"]["inFlight"], 0)
        self.worker("-Qa,b", "-c1", "--prefetch-multiplier=1")
        runs = self.await_runs(40)
        self.assertEqual(sorted(runs), ["a False"] * 20 + ["b False"] * 20)
        self.assertEqual({run[0] for run in runs[10:14]}, {"a", "b"})

    def test_a_deleted_group_does_not_disturb_the_other_queues(self):
        worker = self.worker("-Qcelery,old")
        self.client("hold.delay('long')")
        self.await_runs(1)
        self.daemon.call("DELETE", "/bus/celery/groups/old")
        worker.wait_error("has been created again")
        self.touch("go")
        self.await_group(done=1)
        self.client("note.apply_async(['old'], queue='old')")
        self.assertEqual(self.await_runs(2), ["long", "old"])

    def test_rejection(self):
        self.worker()
        self.assertEqual(
            self.client(
                "show(reject.delay(True).get()); os.remove('rejected'); reject.delay(False)"
            ),
            True,
        )
        self.await_group(done=1, failed=1)
        self.assertEqual(self.jobs("failed")[0]["reason"], "the worker has rejected the message")

    def test_bad_events_become_dead_letters(self):
        worker = self.worker()
        self.client(
            "note.apply_async([1], serializer='pickle'); app.send_task('missing'); note.delay('first')"
        )
        good = self.daemon.call("GET", "/bus/celery/log?last=1")["events"][0]["data"]
        bad = [
            "text",
            {},
            {**good, "headers": {"task": "shop.note"}},
            {**good, "headers": {}},
            {**good, "body": 5},
            {**good, "base64": base64.b64encode(b"{").decode()},
            {**good, "headers": {**good["headers"], "compression": "gzip"}},
            {**good, "headers": {**good["headers"], "eta": "soon"}},
            {
                **good,
                "headers": {
                    **good["headers"],
                    "price": {"__type__": "decimal", "__value__": "abc"},
                    "eta": "never",
                },
            },
        ]
        self.daemon.call(
            "POST",
            "/bus/celery/events",
            [{"topic": "celery.x", "data": data} for data in (*bad, good)],
        )
        self.daemon.call(
            "POST", "/bus/celery.control/events", {"topic": "celery%2Epidbox.%", "data": "text"}
        )
        self.await_group(failed=2 + len(bad), done=2)
        causes = [
            "application/x-python-serialize",
            'no task "missing"',
            "not a Celery message",
            "no member",
            "KeyError('id')",
            "rejected",
            "TypeError",
            "cannot be decoded",
            "cannot be decoded",
            "soon",
            "Error" if celery.VERSION < (5, 3) else "InvalidOperation",
        ]
        for job, cause in zip(self.jobs("failed"), causes, strict=True):
            self.assertIn(cause, job["reason"])
        self.assertEqual((worker.process.poll(), self.await_runs(2)), (None, ["first"] * 2))


class Control(Case):
    def test_a_broadcast_that_is_larger_than_an_event(self):
        # With a backend, Celery 5.6 would first store a state for each of these ids.
        self.worker("-Psolo", CELERY_RESULT_BACKEND="disabled")
        self.assertEqual(
            self.client(
                """
            app.control.revoke([f'{n:0100}' for n in range(12000)], reply=True, limit=1, timeout=20)
            show(len(app.control.inspect(['w1@test'], 20).revoked()['w1@test']))"""
            ),
            12000,
        )

    def test_inspect_revoke_events_and_purge(self):
        first = self.worker("-E", quick=False)
        monitor = self.spawn("-m", "celery", "-A", "shop", "events", "--dump")
        monitor.wait_until(lambda: any("heartbeat" in line for line in monitor.out), "a heartbeat")
        revoked = self.client(
            """
            result = add.apply_async([1, 2], countdown=3600)
            result.revoke()
            add.delay(3, 4).get()
            app.control.add_consumer('extra', reply=True, limit=1, timeout=20)
            assert add.apply_async([5, 6], queue='extra').get() == 11
            app.control.cancel_consumer('extra', reply=True, limit=1, timeout=20)
            assert [queue['name'] for queue in app.control.inspect(['w1@test'], 20).active_queues()['w1@test']] == ['celery']
            show(result.id)"""
        )
        monitor.wait_until(
            lambda: any("task succeeded: shop.add" in line for line in monitor.out),
            "the event of the task",
        )
        second = self.worker(quick=False)
        self.stop_worker(first)
        self.assertIn(revoked, self.celery("inspect", "revoked", "-dw2@test", "-t20"))
        self.stop_worker(second)
        self.client(
            "note.delay(1); note.apply_async([1], queue='extra'); note.apply_async([1], queue='extra', countdown=3600)"
        )
        self.assertIn("Purged 2 messages", self.celery("purge", "-f"))
        self.assertEqual((self.group()["waiting"], self.group("extra")["waiting"]), (0, 1))
        self.assertEqual(len(self.daemon.call("GET", "/bus/celery/scheduled")["events"]), 1)


class Promises(Case):
    """With a lease of a second. The suite `long` runs them with the real one."""

    lease = 1

    def setUp(self):
        super().setUp()
        if self.lease != 20:
            self.variables["LEASE"] = str(self.lease)

    def assert_no_wait_behind_a_flood(self, flood, quiet):
        self.client(flood)
        self.repeat_last_task(9999)
        worker = self.worker("-c1")
        self.await_runs(1)
        self.await_group(inFlight=4)
        self.client(quiet)
        self.touch("go")
        wait_for(lambda: "quiet" in self.runs(), "the quiet task")
        self.kill(worker)
        self.assertLessEqual(self.runs().index("quiet"), 4 + 1)

    def test_tenants_take_turns(self):
        self.assert_no_wait_behind_a_flood(
            "hold.apply_async(['flood'], headers={'tenant': 'a'})",
            "hold.apply_async(['quiet'], headers={'tenant': 'b'})",
        )

    def test_task_names_take_turns(self):
        self.assert_no_wait_behind_a_flood("hold.delay('flood')", "other.delay('quiet')")

    def test_long_and_delayed_tasks_run_once(self):
        workers = [self.worker("-Psolo"), self.worker()]
        self.client(
            f"hold.delay('long'); note.apply_async(['delayed'], countdown={3 * self.lease})"
        )
        time.sleep(3 * self.lease + 0.5)
        self.touch("go")
        self.await_group(done=2)
        for worker in workers:
            self.stop_worker(worker)
        self.assertEqual(sorted(self.runs()), ["delayed", "long"])

    def test_the_tasks_of_a_killed_worker_run_elsewhere_and_together(self):
        self.client("[hold_and_tell.delay(n) for n in range(8)]")
        victim = self.worker()
        self.await_runs(2)
        self.await_group(inFlight=8)
        self.worker("-Pthreads", "-c8")
        self.kill(victim)
        self.assertEqual(sorted(self.await_runs(2 + 8)[2:]), [f"{n} True" for n in range(8)])

    def test_delayed_tasks_do_not_grow_the_worker(self):
        worker = self.worker("-Psolo")
        self.client("note.delay(1)")
        self.await_group(done=1)
        before = resident_kib(worker)
        self.client(
            f"[note.apply_async([n], countdown=3600) for n in range({10000 if self.lease == 20 else 500})]; note.delay(2)"
        )
        self.await_group(done=2, inFlight=0, waiting=0)
        self.assertEqual(self.runs(), ["1", "2"])
        self.assertLess(resident_kib(worker) - before, 500)

    def test_a_crash_of_headwayd_loses_no_accepted_task(self):
        worker = self.worker(quick=False)
        client = self.start_client(
            """
            for number in range(10 ** 6):
                if os.path.exists('go'):
                    break
                if refusal(lambda: note.delay(number)) is None:
                    show(number)"""
        )
        for _ in range(2):
            client.wait_lines(len(client.out) + 200)
            self.daemon.restart(signal.SIGKILL)
        client.wait_lines(len(client.out) + 50)
        self.touch("go")
        self.assertEqual(client.wait_exit(), 0)
        wait_for(lambda: set(client.out) <= set(self.runs()), "all tasks")
        self.assertEqual(self.client("show(len(app.control.ping(limit=1, timeout=20)))"), 1)
        self.assertNotIn("Connection to broker lost", "\n".join(worker.err))


class Long(Promises):
    lease = 20

    def test_an_idle_worker_makes_few_requests(self):
        proxy = self.start_proxy()
        self.worker("-Qa,b", quick=False, HEADWAY_ADDRESS=proxy.address)
        time.sleep(1)
        begin = len(proxy.requests)
        time.sleep(30)
        lines = [
            request.line
            for request in proxy.requests[begin:]
            if "worker.heartbeat" not in json.dumps(request.body)
        ]
        self.assertLessEqual(len(lines), 2 * 3 + 2, lines)

    def test_the_memory_of_a_worker_is_flat(self):
        self.client("note.delay('')")
        worker, sizes = self.spawn("-m", "celery", "-A", "shop", "worker", "-c2"), []
        for count in range(20000, 200001, 20000):
            self.repeat_last_task(20000)
            for done in range(count - 18000, count + 1, 2000):
                wait_for(lambda: self.group()["done"] >= done, f"{done} tasks")
            sizes.append(resident_kib(worker))
        self.assertLess(sizes[-1] - sizes[1], 2000, sizes)


if __name__ == "__main__":
    rig.main()
