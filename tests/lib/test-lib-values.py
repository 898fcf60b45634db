#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Data, arguments and settings that a user may guess, and many calls at once."""

import http.server
import pathlib
import socket
import sys
import threading

sys.dont_write_bytecode = True
from lib_case import Case, main  # noqa: E402


class Python(Case):
    def evaluate(self, *expressions):
        self.run_headway("create", "b", "--queue")
        self.run_headway("group", "create", "b", "g")
        return self.output(
            self.script(
                f"""
            import dataclasses, decimal, pathlib, uuid
            from datetime import date, datetime, timedelta
            for expression in {expressions!r}:
                try: print(eval(expression))
                except (TypeError, ValueError) as error: print(str(error).partition(';')[0])"""
            )
        )

    def test_common_types_become_json(self):
        values = "[date(2030, 1, 2), datetime(2030, 1, 2), uuid.UUID(int=1), decimal.Decimal('0.10'), pathlib.Path('/a')]"
        self.assertEqual(
            self.evaluate(
                f"Headway.Event(topic='t', data=dataclasses.make_dataclass('D', ['v'])({values})).data",
                "Headway.Event(topic='t', data={1})",
            ),
            [
                '{"v":["2030-01-02","2030-01-02T00:00:00","00000000-0000-0000-0000-000000000001","0.10","/a"]}',
                "Object of type set is not JSON serializable",
            ],
        )

    def test_keys_that_become_the_same_cause_a_warning(self):
        program = self.script(
            """
            for data in {1: 'a', '2': 'b'}, [{1: 'a', '1': 'b'}], {3: 0, '3': 0}: print(Headway.Event(topic='t', data=data).data)"""
        )
        self.assertEqual(
            (program.wait_exit(), program.out),
            (0, ['{"1":"a","2":"b"}', '[{"1":"a","1":"b"}]', '{"3":0,"3":0}']),
        )
        self.assertEqual("".join(program.err).count("only one of their values"), 1)

    def test_a_plausible_wrong_type_is_understood_or_refused(self):
        cases = {
            "Headway.Subscription.new(client, 'b', 'a.*').patterns": "['a.*']",
            "Headway.Worker(client=client, bus=b'b', group='g', patterns='a.*').bus": "b",
            "Headway.Worker(client=client, bus='b', group='g', lease_ms=timedelta(seconds=3)).lease_ms": "3000",
            "Headway.Event(topic='t', data=1, ttl_ms=0.5).ttl_ms": "1",
            "client.change_group('b', 'g', {'timeout_ms': timedelta(minutes=1)})['timeout-ms']": "60000",
            "round(client.schedule('b', 't', 1, delay_ms=timedelta(hours=1)) / 1e6 - time.time(), -2)": "3600.0",
            "client.wait_for_jobs('b', {'group': 'g'}, timedelta(seconds=9)).unpack()": "[]",
            "len(client.list_jobs('b', {'ids': client.publish('b', 't', 1), 'topics': 't'}))": "1",
            "client.schedule('b', 't', 1, at=time.time() + 60)": "at looks like seconds or milliseconds",
            "client.discard_failed('b', 'g', None, 'no')": "all is a string",
            "client.cancel_jobs('b', {'ids': b'12'})": "ids is a bytes",
            "client.wait_for_jobs('b', timeout=1)": "wait_for_jobs() got an unexpected argument timeout",
        }
        self.assertEqual(self.evaluate(*cases), list(cases.values()))


class QuietLoops(Case):
    def test_gjs_returns_from_a_waiting_iterator_and_loses_nothing(self):
        self.run_headway("create", "b", "--queue")
        program = self.gjs(
            """
            const sources = [new Headway.Subscription({client, bus: 'b'}),
                             new Headway.Worker({client, bus: 'b', group: 'g'})];
            for (const source of sources) {
                const iterator = source[Symbol.asyncIterator]();
                const pending = iterator.next();
                await client.describe_bus_async('b');
                print((await iterator.return()).done, (await pending).done);
            }
            client.publish('b', 't', 7);
            for (const source of sources) {
                for await (const item of source) {
                    print((item.event ?? item).json);
                    item.ack?.();
                    break;
                }
            }"""
        )
        self.assertEqual(self.output(program), ["true true", "true true", "7", "7"])

    def test_python_ends_a_wait_from_another_thread(self):
        program = self.script(
            """
            import threading
            events, cancellable = Headway.Subscription(client=client, bus='b'), Gio.Cancellable()
            threading.Timer(0.1, cancellable.cancel).start()
            try: events.next(cancellable)
            except GLib.Error as error: print(error.code == Gio.IOErrorEnum.CANCELLED)
            threading.Timer(0.1, client.close).start()
            print(list(events))"""
        )
        self.assertEqual(self.output(program), ["True", "[]"])


class Gjs(Case):
    def test_data_does_not_change_in_silence(self):
        self.run_headway("create", "b", "--queue")
        program = self.gjs(
            """
            const error = Object.assign(new TypeError('e'), {code: 7});
            for (const data of [error, Promise.resolve(), Promise.resolve(), new Date(NaN)])
                client.publish('other', 't', {data});
            const at = new Date(Date.now() + 60000);
            print(client.schedule('b', 't', 1, {at}) === at.getTime() * 1000);
            try { client.schedule('b', 't', 1, {at: at.getTime()}); } catch (error) { print(error.name); }
            client.publish('b', 't', [9007199254740993n, 1e15, '9007199254740993']);
            for await (const job of new Headway.Worker({client, bus: 'b', group: 'g', untilEmpty: true})) {
                print(job.event.data, job.event.bigIntJson.map(value => typeof value), job.event.json[0], job.event.json[0]);
                job.ack_with_result({pattern: /x/});
            }"""
        )
        self.assertEqual(
            (program.wait_exit(), program.out),
            (
                0,
                [
                    "true",
                    "RangeError",
                    '[9007199254740993,1000000000000000,"9007199254740993"] bigint,number,string 9007199254740992 9007199254740992',
                ],
            ),
        )
        self.assertRegex(
            "\n".join(program.err),
            r"\A.*this Promise\n.*this Date\n.*event\.bigIntJson.*\n.*content of this RegExp\Z",
        )
        self.assertEqual(
            self.run_headway("log", "other", "--data")[0].splitlines()[0],
            '{"data":{"name":"TypeError","message":"e","code":7}}',
        )


class Connections(Case):
    http = True

    def test_a_token_may_have_a_byte_order_mark_and_an_empty_file_is_named(self):
        self.env["HEADWAY_TOKEN"] = "\ufeff" + pathlib.Path(self.ready["tokenFile"]).read_text()
        self.run_headway(f"--http={self.tcp_url}", "pub", "b", "t", "1", plain=True)
        pathlib.Path(self.folder, "empty").write_text("\n")
        for words in ("sub", "b"), ("work", "b", "g", "--", "true"):
            _, err = self.run_headway(
                f"--http={self.tcp_url}",
                f"--token-file={self.folder}/empty",
                *words,
                plain=True,
                status=None,
            )
            self.assertIn(f"the token file {self.folder}/empty is empty", err)

    def test_no_proxy_takes_ipv6_addresses(self):
        class Proxy(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_error(403)

            def log_message(self, *_):
                pass

        proxy = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        # The unspecified address leads to the loopback interface, but is no loopback address.
        address = f"--http=http://[::]:{closed.getsockname()[1]}"
        for no_proxy, is_proxied in (
            ("::2", True),
            ("a.example, ::", False),
            ("::/96", False),
            ("*", False),
        ):
            self.env.update(http_proxy=f"http://127.0.0.1:{proxy.server_port}", no_proxy=no_proxy)
            self.assertEqual(
                "403" in self.run_headway(address, "buses", plain=True, status=None)[1],
                is_proxied,
                no_proxy,
            )

    def test_many_calls_at_once_need_few_descriptors(self):
        self.run_headway("create", "b", "--queue")
        self.run_headway("group", "create", "b", "g")
        program = self.script(
            """
            import resource
            resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
            async def main():
                ids = await asyncio.gather(*[client.publish_async('b', 't', n) for n in range(150)])
                waits = [asyncio.ensure_future(client.wait_for_jobs_async('b', {'ids': [id]})) for id in ids]
                await asyncio.sleep(0.1)
                waits.pop(100).cancel()
                await client.cancel_jobs_async('b', {'ids': ids[-1:]})
                await waits[-1]
                await client.cancel_jobs_async('b', {'ids': ids})
                print([jobs[0]['id'] for jobs in await asyncio.gather(*waits)] == ids[:100] + ids[101:])
            asyncio.run(main())"""
        )
        self.assertEqual(self.output(program, calls=300), ["True"])

    def test_the_ids_of_a_whole_batch_are_listed(self):
        self.run_headway("create", "b", "--queue")
        self.run_headway("group", "create", "b", "g")
        self.run_headway("pub", "b", "t", "--lines", stdin="x\n" * 4096)
        self.assertEqual(
            self.run_headway("jobs", "b", "--json", *map(str, range(1, 4097)))[0].count("\n"), 4096
        )


class ConnectionsOverDBus(Case):
    test_many_calls_at_once_need_few_descriptors = (
        Connections.test_many_calls_at_once_need_few_descriptors
    )


if __name__ == "__main__":
    main()
