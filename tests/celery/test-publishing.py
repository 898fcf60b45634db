# SPDX-License-Identifier: LGPL-2.1-or-later
"""Sending tasks and reading their results with Celery: what docs/celery.md promises."""
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import time
import urllib.request

from celery_case import Case, rig, wait_for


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

    def test_a_retry_that_is_stored_late_does_not_hide_a_success(self):
        script = """
            def show_after(*states):
                result, backend = app.AsyncResult(celery.uuid()), app.backend
                key = backend.get_key_for_task(result.id)
                for state in states:
                    meta = {'status': state, 'result': 7 if state == 'SUCCESS' else None}
                    backend.set(key, backend.encode(meta)) if state else result.forget()
                is_ready = backend.get_state(result.id) == 'SUCCESS'
                show(is_ready and result.get(10), bool(backend.states.find_outcome(key, 0)))
            show_after('SUCCESS', 'RETRY', 'RETRY')
            show_after('SUCCESS', None, 'RETRY')
            show_after('FAILURE', 'RETRY')"""
        for name in "json", "pickle":
            self.configure({"result_serializer": name, "accept_content": [name]})
            self.assertEqual(self.client(script), [[7, True], [False, False], [False, False]])

    def test_a_retry_that_is_stored_late_hides_only_the_failure_of_an_earlier_call(self):
        self.worker("--pool=threads", "--concurrency=2")
        script = """
            def await_events(count):
                read, topic = app.backend.buses.read_page, 'task.twice'
                while len((read('celery.results', topic=topic) or {}).get('events', ())) < count:
                    time.sleep(0.05)
                return app.AsyncResult('twice')
            overtaken.apply_async(task_id='twice')
            show(await_events(2).state, repr(app.AsyncResult('twice').get(10, propagate=False)))
            postponed.apply_async(task_id='twice')
            show(await_events(3).state, 'headway' in str(list(app.backend.get_task_meta('twice'))))"""
        self.assertEqual(self.client(script), [["FAILURE", "ValueError('no')"], ["RETRY", False]])

    def test_earlier_states_may_be_large_or_unreadable(self):
        self.configure({"result_serializer": "pickle", "accept_content": ["pickle"]})
        script = """
            backend = app.backend
            for task_id in 'late', 'revoked':
                for state in 'PROGRESS', 'PROGRESS', 'PROGRESS':
                    backend.store_result(task_id, 'x' * 600_000, state)
            backend.mark_as_done('late', 7)
            backend.set('task.late', backend.encode({'status': 'RETRY', 'result': None}))
            show(backend.get_state('late'))
            backend.mark_as_failure('revoked', ValueError())
            backend.mark_as_revoked('revoked')
            show((backend.states.find_outcome('task.revoked', 0) or {}).get('status'))
            class OfTheWorker(Exception):
                pass
            backend.mark_as_retry('odd', OfTheWorker())
            backend.mark_as_retry('odd', ValueError())
            del OfTheWorker
            show(backend.get_state('odd'))"""
        self.assertEqual(self.client(script), ["SUCCESS", "FAILURE", "RETRY"])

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

    def test_a_headwayd_before_0_10_is_refused(self):
        proxy = self.start_proxy()
        for version, expected in ("0.9.0", "headwayd 0.9.0 is too old.*restart"), (
            "0.10.0",
            "None",
        ):
            answer = json.dumps({"server": {"version": version}})
            proxy.spoil("GET /capabilities", (200, {"Content-Type": "application/json"}, answer))
            script = "show(str(refusal(lambda: note.delay(1))))"
            self.assertRegex(self.client(script, HEADWAY_ADDRESS=proxy.address), expected)
        self.assertEqual(self.group()["waiting"], 1)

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
            # The longest time between two looks at the group, as docs/reference/celery.md gives it.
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


class Urls(Case):
    daemon_arguments = ("--http-address=127.0.0.1:0",)

    def test_options_in_the_url_of_the_broker_take_precedence_and_reach_the_backend(self):
        urls = [
            "headway://",
            "headway.celery.transport://",
            f"headway+http+unix://{self.daemon.socket}",
        ]
        self.client(
            f"""
            for number, url in enumerate({urls}):
                url += f'?bus=shop{{number}}&fair_by={{"user" if number else "none"}}'
                other = celery.Celery(broker=url, backend=url if number == 2 else 'headway://')
                other.conf.broker_transport_options = {{'bus': 'unused', 'fair_by': 'unused'}}
                other.send_task('a', headers={{'user': 'b'}})
                other.backend.store_result('c', 1, 'SUCCESS')"""
        )
        for number, topic in enumerate(["celery.all", "celery.b", "celery.b"]):
            self.assertEqual(len(self.events(f"shop{number}", topic)), 1)
            self.assertEqual(len(self.events(f"shop{number}.results", "task.c")), 1)

    def test_a_wrong_url_is_explained_and_a_socket_can_have_any_name(self):
        self.use_token("publish,subscribe celery*")
        numbered = 'no numbered databases, so remove "/0"'
        causes = {
            "headway:///0": numbered,
            "headway://localhost:6379/0?bus=a": numbered,
            f'headway+{self.daemon.addresses["http"]}/0': numbered,
            f"headway+http+unix://{self.daemon.socket}/0": numbered,
            "headway://?fairby=none": "expected only bus and fair_by",
            "headway://?bus=": "has no value",
        }
        for name in "0", "a?b", "a?bus=b":
            os.symlink(self.daemon.socket, f"{self.folder}/{name}")
            causes[f"headway+http+unix://{self.folder}/{name}"] = "accepted"
        errors = self.client(
            f"for url in {list(causes)}: show(refusal(lambda: kombu.Connection(url).connect()))"
        )
        for cause, error in zip(causes.values(), errors, strict=True):
            self.assertIn(cause, error or "accepted")


class Progress(Case):
    def setUp(self):
        super().setUp()
        self.configure({"result_extended": True})
        self.daemon.call("PUT", "/bus/celery.results", {"storage": "durable", "keepBytes": 1 << 20})

    def test_states_share_what_stays_the_same_and_a_final_state_is_whole(self):
        seen = self.client(
            """
            text, children = noise(10_000), [app.AsyncResult(noise(32)) for _ in range(120)]
            for count in range(10):
                report_progress('a', 1, text, children[:count])
            report_progress('a', 20, text, children)
            result = app.AsyncResult('a')
            show(result.info, result.args == [text], len(result.children))
            report_progress('a', 1, 'x' * 5000)
            show(result.args == ['x' * 5000], result.children)
            app.backend.mark_as_done('a', 1, celery.app.task.Context(args=[text]))"""
        )
        self.assertEqual(seen, [[19, True, 120], [True, []]])
        self.assertEqual(len(self.events("celery.results", "piece.*")), 2)
        *_, shared, _, final = (event["data"] for event in self.events("celery.results", "task.a"))
        self.assertLess(len(str(shared)), 500)
        self.assertEqual((len(final["args"][0]), "pieces" in final), (10_000, False))

    def check_mailing(self, options=""):
        """A whole list of children in each state would take more than 600 kB."""
        script = f"show(mailing.s([500] + [3] * 29, {options}).apply().get())"
        self.assertIs(self.client(script), True)
        events = self.events("celery.results", "task.*") + self.events("celery.results", "piece.*")
        self.assertLess(sum(len(str(event["data"])) for event in events), 130_000)

    def test_states_do_not_repeat_a_growing_list_of_children(self):
        self.check_mailing()

    def test_children_grow_with_pickle_and_several_states_for_each(self):
        self.configure({"result_serializer": "pickle", "accept_content": ["pickle"]})
        self.check_mailing("states_per_step=2")

    def test_states_that_a_task_stores_for_others_share_its_children(self):
        self.check_mailing("marks_children=True")

    def test_children_that_change_in_other_ways_and_the_final_state(self):
        seen = self.client(
            """
            tasks = [app.AsyncResult(noise(32)) for _ in range(400)]
            for start, end in (0, 200), (0, 201), (0, 250), (0, 251), (0, 230), (1, 300), (1, 400):
                report_progress('a', 1, '', tasks[start:end])
                meta = app.backend.get_task_meta('a')
                show(list_children('a') == tasks[start:end], 'headway_' in str(meta))
            app.backend.mark_as_done('a', 1, celery.app.task.Context(_children=tasks))"""
        )
        self.assertEqual(seen, [[True, False]] * 7)
        self.assertEqual(len(self.events("celery.results", "task.a")[-1]["data"]["children"]), 400)

    def test_an_earlier_state_has_only_its_own_children(self):
        seen = self.client(
            """
            tasks, payloads = [app.AsyncResult(noise(32)) for _ in range(400)], []
            for count in range(300, 400, 20):
                report_progress('a', 1, '', tasks[:count])
                payloads.append(app.backend.get('task.a'))
            show(*(len(app.backend.decode_result(each)['children']) for each in payloads))"""
        )
        self.assertEqual(seen, list(range(300, 400, 20)))

    def test_pieces_are_renewed_and_a_task_that_fills_the_bus_gets_one_warning(self):
        seen = self.client(
            """
            text, result = noise(10_000), app.AsyncResult('a')
            for _ in range(20):
                report_progress('a', 1, text)
                echo.update_state('greedy', 'PROGRESS', noise(100_000))
                show(result.args == [text])"""
        )
        self.assertEqual(seen, [True] * 20)
        self.assertGreater(self.daemon.call("GET", "/bus/celery.results")["firstEventId"], 5)
        self.assertEqual(self.errors.count("task greedy take over a sixteenth"), 1)


if __name__ == "__main__":
    rig.main()
