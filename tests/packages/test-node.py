# SPDX-License-Identifier: LGPL-2.1-or-later
"""The npm package as a user installs it, and the cases of node*-cases.mjs. test-scenarios.py has
what all clients share.
"""
import json
import os
import re
import shutil
import signal
import tempfile
import unittest

import node_package
import rig
from node_leases import BlockedCase
from node_package import SOURCE
from support import long, needs
from timing import stretched

with open(f"{SOURCE}/README.md", encoding="utf-8") as readme:
    EXAMPLES = dict(
        zip(
            (
                "worker",
                "publisher",
                "subscriber",
                "answer",
                "page",
                "fetcher",
                "handler-test",
                "queue-test",
            ),
            re.findall(r"(?s)```js\n(.*?)```", readme.read()),
            strict=True,
        )
    )


def write(path, text):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


@needs("node")
@long(also_small=True)
class Installed(rig.Case):
    """Outside the checkout, where nothing but the tarball can provide the package."""

    @classmethod
    def setUpClass(cls):
        cls.app = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="headway-npm-"))
        node_package.install(node_package.built(), cls.app)
        for name, text in EXAMPLES.items():
            write(f"{cls.app}/{name}.js", text)

    def node(self, name, **variables):
        return self.launch(["node", f"{self.app}/{name}.js"], **variables)

    def run_examples(self, **variables):
        worker = self.node("worker", **variables)
        rig.wait_for(
            lambda: self.daemon.ask("GET", "/bus/photos/groups/thumbnails")[0] == 200,
            "the creation of the queue",
        )
        publisher, subscriber = self.node("publisher", **variables), self.node(
            "subscriber", **variables
        )
        self.assertEqual(
            (publisher.wait_exit(), publisher.out, publisher.err),
            (0, ["{ width: 128, file: 'cat.jpg' }"], []),
        )
        subscriber.wait_until(lambda: subscriber.out, "the event")
        self.assertEqual(subscriber.out, ["1 image.new { file: 'cat.jpg' }"])
        worker.process.send_signal(signal.SIGTERM)
        self.assertEqual((worker.wait_exit(), worker.err), (0, []))

    def start_with_tcp(self):
        self.start_daemon(*rig.tls_arguments(self.folder))
        with open(self.daemon.call("GET", "/token")["tokenFile"], encoding="ascii") as file:
            return file.read()

    def test_the_examples_over_the_socket(self):
        self.start_daemon()
        self.run_examples()

    @long
    def test_the_examples_without_a_runtime_directory(self):
        for variables in {}, {"XDG_CACHE_HOME": f"{self.folder}/cache"}:
            self.daemon = rig.Daemon(
                self.folder, f"--state-dir={self.folder}/state{len(variables)}"
            )
            self.addCleanup(self.daemon.end)
            del self.daemon.environment["XDG_RUNTIME_DIR"]
            self.daemon.environment.update(variables)
            self.daemon.start()
            self.run_examples()
            self.daemon.end()

    @long
    def test_the_examples_over_http(self):
        token = self.start_with_tcp()
        self.run_examples(HEADWAY_ADDRESS=self.daemon.addresses["http"], HEADWAY_TOKEN=token)

    def test_the_examples_over_https(self):
        token = self.start_with_tcp()
        variables = {"HEADWAY_ADDRESS": self.daemon.addresses["https"], "HEADWAY_TOKEN": token}
        self.run_examples(**variables, NODE_EXTRA_CA_CERTS=f"{self.folder}/cert.pem")

        write(
            f"{self.app}/trust.js",
            """import { Client } from 'headway-client';
            console.log(await new Client().publish('b', 't', 1).catch((error) => error.code));
            console.log(await new Client({ caFile: 'cert.pem' }).publish('b', 't', 1));""",
        )
        program = self.node("trust", **variables)
        self.assertEqual((program.wait_exit(), program.out), (0, ["connection_failed", "1"]))

    def test_a_success_before_the_end_of_the_body_does_not_keep_the_process(self):
        self.start_daemon()
        write(
            f"{self.app}/early.js",
            r"""import net from 'node:net';
            import { Client } from 'headway-client';
            const answer = 'HTTP/1.1 200 OK\r\nContent-Length: 8\r\n\r\n{"id":1}';
            const serve = (peer) => peer.unref().once('data', () => peer.pause().write(answer));
            net.createServer(serve).listen('early.sock').unref();
            const client = new Client({ address: `http+unix:${process.cwd()}/early.sock` });
            console.log(await client.publish('b', 't', 'x'.repeat(900000)));""",
        )
        program = self.node("early")
        self.assertEqual((program.wait_exit(), program.out), (0, ["1"]))

    def test_publishers_share_and_keep_a_connection_over_https(self):
        token = self.start_with_tcp()
        write(
            f"{self.app}/crowd.js",
            """import tls from 'node:tls';
            import { Client } from 'headway-client';
            const { connect } = tls;
            let count = 0;
            tls.connect = (...options) => (count++, connect(...options));
            const client = new Client({ caFile: 'cert.pem' });
            await client.createBus('b', { storage: 'durable' });
            const publishers = Array.from({ length: 100 }, () => client.publisher('b'));
            for (let round = 0; round < 6; round++)
              await Promise.all(publishers.map((each) => each.pipe('t', [1])));
            console.log(count);""",
        )
        program = self.node(
            "crowd", HEADWAY_ADDRESS=self.daemon.addresses["https"], HEADWAY_TOKEN=token
        )
        self.assertEqual(program.wait_exit(), 0)
        # A round can begin just before the connection of the previous one is free again.
        self.assertLessEqual(int(program.out[0]), 2)

    @long
    def test_the_example_that_fails_jobs(self):
        self.start_daemon()
        self.start_proxy().spoil("/busy", (429, {}, ""))
        self.node("fetcher")
        rig.wait_for(
            lambda: self.daemon.ask("GET", "/bus/pages/groups/fetch")[0] == 200,
            "the creation of the queue",
        )
        self.daemon.call(
            "POST",
            "/bus/pages/events",
            [
                {"topic": "page", "data": f"{self.proxy.address}/{path}"}
                for path in ("busy", "absent", "health")
            ],
        )
        self.daemon.call("GET", "/bus/pages/jobs?id=2&id=3&wait=20s")
        jobs = self.daemon.call("GET", "/bus/pages/jobs?id=1&id=2&id=3")["jobs"]
        self.assertEqual(
            [(job["state"], job.get("reason") or job["result"]) for job in jobs],
            [("retrying", "too many requests"), ("failed", "no such page"), ("done", 200)],
        )

    @long
    def test_the_examples_that_stream_an_answer(self):
        self.start_daemon()
        self.daemon.call("PUT", "/bus/chat", {})
        self.assertEqual((producer := self.node("answer")).wait_exit(), 0, producer.err)
        origin = self.start_proxy().address
        ticket = self.daemon.call("POST", "/tickets", {"bus": "chat", "origin": origin})["ticket"]
        self.proxy.spoil("GET /ticket", (200, {}, ticket))
        browser = f"""const after = '{producer.out[0]}', plainFetch = fetch;
            globalThis.document = {{ baseURI: '{origin}', addEventListener() {{}},
              body: {{ append: console.log }} }};
            globalThis.fetch = (url, options) => plainFetch(new URL(url, '{origin}'),
              {{ ...options, headers: {{ Origin: '{origin}' }} }});"""
        write(f"{self.app}/visit.js", browser + EXAMPLES["page"])
        page = self.node("visit")
        self.assertEqual((page.wait_exit(), page.out), (0, ["Hello", ", world"]), page.err)

    def test_the_examples_agree_with_the_declarations(self):
        for name in "worker", "publisher", "subscriber", "answer":
            write(f"{self.app}/{name}.ts", EXAMPLES[name])
        write(
            f"{self.app}/mistakes.ts",
            """import { Client } from 'headway-client';
            // @ts-expect-error
            await new Client().work('b', 'g', () => {}, { concurrency: '4' });
            // @ts-expect-error
            await new Client().work<{ file: string }>('b', 'g', (job) => job.data.size);
            // @ts-expect-error
            await new Client().publish<{ file: string }>('b', 't', { file: 7 });
            // @ts-expect-error
            await new Client().publishMany<string>('b', [{ topic: 't', data: 7 }]);
            await new Client().publishMany('b', [{ topic: 't', data: 7 }, { topic: 't', data: 'mixed' }]);""",
        )
        write(
            f"{self.app}/required.cts",
            """import { Client, Job } from 'headway-client';
            const handle = (job: Job<number>) => job.data + 1;
            handle(new Job({ data: 1 }));
            void new Client().schedule<number>('b', 't', 1, { delayMs: 1 });""",
        )
        write(
            f"{self.app}/typed-page.ts",
            """import { subscribe } from 'headway-client/browser';
            for await (const event of subscribe<string>('/', { ticket: async () => 't' })) {
              console.log(event.data.length, event.truncated);
              // @ts-expect-error
              console.log(event.data.size);
            }""",
        )
        # Without @types/node, which the declarations must not need. Checking TypeScript's own would
        # take seconds.
        write(
            f"{self.app}/globals.d.ts",
            "interface AbortSignal {}\ndeclare const console: { log(...values: unknown[]): void };\n",
        )
        options = {
            "strict": True,
            "noEmit": True,
            "module": "nodenext",
            "target": "es2022",
            "lib": ["es2022"],
            "types": [],
            "skipDefaultLibCheck": True,
        }
        write(f"{self.app}/tsconfig.json", json.dumps({"compilerOptions": options}))
        node_package.run(f"{SOURCE}/node_modules/.bin/tsc", cwd=self.app)

    @long
    def test_pipe_accepts_a_stream_of_the_dom(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(dir=self.app))
        write(
            f"{folder}/dom.ts",
            """import { Client } from 'headway-client';
            const publisher = new Client().publisher('b');
            await publisher.pipe('t', new Response().body!.pipeThrough(new TextDecoderStream()));
            await publisher.pipe<string>('t', new ReadableStream<string>());
            // @ts-expect-error
            await publisher.pipe<string>('t', new ReadableStream<number>());""",
        )
        options = {"strict": True, "noEmit": True, "skipDefaultLibCheck": True, "types": []}
        options.update(module="nodenext", target="es2022", lib=["es2022", "dom"])
        write(f"{folder}/tsconfig.json", json.dumps({"compilerOptions": options}))
        node_package.run(f"{SOURCE}/node_modules/.bin/tsc", cwd=folder)

    def test_it_can_be_required(self):
        self.start_daemon()
        write(
            f"{self.app}/required.cjs",
            """const { Client, JobFailed } = require('headway-client');
            import('headway-client').then(async (imported) => {
              const client = new Client({ onWarning() {} });
              await client.createBus('q', { queue: true });
              await client.publish('q', 't', 1);
              await client.work('q', 'g', () => { throw new imported.PermanentFailure('no'); }, { untilEmpty: true, retryMs: 1 })
                .catch((error) => { if (!(error instanceof JobFailed)) throw error; });
              const error = await new imported.Client().wait('q', 1).catch((error) => error);
              console.log(Client === imported.Client, error instanceof JobFailed, (await client.listJobs('q'))[0].attempts);
            });""",
        )
        program = self.launch(["node", f"{self.app}/required.cjs"])
        self.assertEqual((program.wait_exit(), program.out, program.err), (0, ["true true 1"], []))

    def test_typescript_compiles_it_into_commonjs(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(dir=self.app))
        write(
            f"{folder}/main.cts",
            """import { Job } from 'headway-client';
            if (new Job({ data: 1 }).data !== 1) throw new Error();""",
        )
        for module in "nodenext", "node20", "commonjs":
            options = "--ignoreConfig", "--skipDefaultLibCheck", "--module", module
            node_package.run(f"{SOURCE}/node_modules/.bin/tsc", *options, "main.cts", cwd=folder)
            node_package.run("node", "main.cjs", cwd=folder)

    def test_the_tests_of_the_readme(self):
        for name in "handler-test", "queue-test":
            node_package.run("node", f"{name}.js", cwd=self.app, timeout=rig.PATIENCE)

    @long
    def test_an_abandoned_handler_does_not_hold_up_the_exit_after_a_signal(self):
        self.start_daemon()
        write(
            f"{self.app}/hung.js",
            """import { Client } from 'headway-client';
            await new Client().createBus('q', { queue: true });
            await new Client().publish('q', 't', 1);
            await new Client().work('q', 'g', () => new Promise((resolve) => {
              console.log('started');
              setTimeout(resolve, 1e6);
            }), { timeoutMs: 1000 });
            console.log('returned');""",
        )
        program = self.node("hung")
        program.wait_lines(1)
        program.process.terminate()
        self.assertEqual((program.wait_exit(), program.out), (0, ["started", "returned"]))

    @long
    def test_a_server_ends_with_its_own_listener_and_is_told_if_it_has_none(self):
        self.start_daemon()
        write(
            f"{self.app}/host.js",
            """import { createServer } from 'node:http';
            import { Client } from 'headway-client';
            const server = createServer().listen(0, '127.0.0.1');
            if (process.env.HAS_LISTENER)
              process.once('SIGTERM', function onSignal() {
                setTimeout(() => server.close(), 6500);  // longer than a program without a listener gets
              });
            void new Client().work('q', 'g', () => {});
            console.log('started');""",
        )
        heard, unheard = programs = self.node("host", HAS_LISTENER="1"), self.node("host")
        for program in programs:
            program.wait_lines(1)
            program.process.terminate()
        self.assertEqual((heard.wait_exit(), heard.err), (0, []))
        unheard.wait_error("the program runs on")
        unheard.process.terminate()
        self.assertEqual(unheard.wait_exit(), -signal.SIGTERM)

    def test_the_package_has_the_version_of_headway_and_its_license(self):
        with open(f"{self.app}/node_modules/headway-client/package.json", encoding="utf-8") as file:
            version = json.load(file)["version"]
        self.assertEqual(
            version, self.start_daemon().call("GET", "/capabilities")["server"]["version"]
        )
        self.assertEqual(
            sorted(os.listdir(f"{self.app}/node_modules/headway-client")),
            ["COPYING", "README.md", "dist", "package.json"],
        )


@needs("node")
@long
class Publishing(rig.Case):
    """The cases of the publisher that need a headwayd of their own."""

    def node(self, code, **variables):
        start = f"""import assert from 'node:assert/strict';
            import {{ setTimeout as sleep }} from 'node:timers/promises';
            import {{ client, range, startProxy }} from '{node_package.built()}/node-rig.mjs';
            const stored = async () => (await client.history('b')).map((event) => event.data);"""
        return self.launch(["node", "--input-type=module", "--eval", start + code], **variables)

    def finish(self, program):
        self.assertEqual(program.wait_exit(), 0, program.err)

    def test_each_event_is_stored_once_through_crashes(self):
        self.start_daemon().call("PUT", "/bus/b", {"storage": "durable"})
        program = self.node(
            """let count = 0, isWanted = true;
            process.on('SIGTERM', () => (isWanted = false));
            async function* numbers() { while (isWanted) yield sleep(1, count++); }
            await client.publisher('b').pipe('t', numbers());
            assert.deepEqual(await stored(), range(count));"""
        )
        for _ in range(4):
            newest = self.daemon.call("GET", "/bus/b")["lastEventId"]
            rig.wait_for(
                lambda: self.daemon.call("GET", "/bus/b")["lastEventId"] > newest, "more events"
            )
            self.daemon.restart(signal.SIGKILL)
        program.process.terminate()
        self.finish(program)

    def test_no_batch_uses_a_connection_that_was_closed_while_the_program_was_blocked(self):
        self.start_daemon().call("PUT", "/bus/b", {"storage": "durable"})
        program = self.node(
            """import { existsSync, writeSync } from 'node:fs';
            const impatient = new client.constructor({ retryMs: 0 });
            const publishers = range(300).map(() => impatient.publisher('b'));
            const sendAll = () => Promise.all(publishers.map((each) => each.pipe('t', [1])));
            await sendAll();
            writeSync(1, 'blocked\\n');
            const cell = new Int32Array(new SharedArrayBuffer(4));
            do Atomics.wait(cell, 0, 0, 200); while (!existsSync(process.env.RESTARTED));
            await sendAll();
            assert.equal((await stored()).length, 600);""",
            RESTARTED=f"{self.folder}/restarted",
        )
        program.wait_lines(1)
        self.daemon.restart(signal.SIGKILL)
        write(f"{self.folder}/restarted", "")
        self.finish(program)

    def test_a_rate_limit_splits_a_batch_and_is_waited_out(self):
        self.start_daemon("--set=principal-events-per-second=100")
        code = """const proxy = await startProxy({ retryMs: 0 });
            await proxy.client.publisher('b').pipe('t', range(300));
            assert.deepEqual(await stored(), range(300));"""
        self.finish(self.node(code))

    def test_a_full_quota_holds_up_no_other_topic(self):
        self.start_daemon("--set=memory-max-bytes=8M").call("PUT", "/bus/b", {})
        code = """const publisher = (await startProxy({ retryMs: 1e7 })).client.publisher('b');
            for (const n of range(12)) await publisher.send(`v${n}`, 'x'.repeat(2e5), { retain: true });
            await publisher.pipe('t', [1]);
            await assert.rejects(publisher.flush(), { code: 'quota_exceeded', status: 429 });"""
        self.finish(self.node(code, HEADWAY_TOKEN=self.daemon.token("producer", "publish b")))

    def test_a_page_with_max_queued_repeats_nothing_after_a_restore(self):
        self.start_daemon(f"--state-dir={self.folder}/state")
        self.daemon.call("PUT", "/bus/b", {"storage": "durable"})
        self.daemon.call("POST", "/bus/b/events", [{"topic": "t", "data": n} for n in range(3)])
        epoch = self.daemon.call("GET", "/bus/b")["epoch"][:8]
        self.daemon.end()
        shutil.copytree(f"{self.folder}/state", f"{self.folder}/copy")
        self.start_daemon(f"--state-dir={self.folder}/copy")
        self.assertNotEqual(self.daemon.call("GET", "/bus/b")["epoch"][:8], epoch)
        code = """const { subscribe } = await import(process.env.MODULE);
            const url = `${(await startProxy()).address}/bus/b/events?maxQueued=16`;
            const events = subscribe(url, { after: process.env.AFTER });
            assert.equal((await events.next()).value.id, 3);
            await events.return();"""
        module = f"{node_package.built()}/node_modules/headway-client/dist/browser.js"
        self.finish(self.node(code, MODULE=module, AFTER=f"2@{epoch}"))

    def test_a_bus_that_cannot_be_created_fails_a_batch_as_a_whole(self):
        self.start_daemon("--set=auto-create-buses=false")
        code = """const proxy = await startProxy();
            const piping = proxy.client.publisher('b').pipe('t', range(9));
            await assert.rejects(piping, { code: 'session_not_found' });
            assert.equal(proxy.requests.length, 1);"""
        self.finish(self.node(code))

    def test_a_token_that_may_publish_one_topic(self):
        self.start_daemon().call("PUT", "/bus/b", {})
        code = """const publisher = client.publisher('b');
            const refused = assert.rejects(publisher.pipe('u', range(9)), { status: 403 });
            await Promise.all([refused, publisher.pipe('t', range(9))]);
            assert.match(await client.position('b'), /^9@/);"""
        self.finish(self.node(code, HEADWAY_TOKEN=self.daemon.token("producer", "publish b t")))


@needs("node")
@long(also_small=True)
class Blocked(BlockedCase):
    def command(self, *options):
        return ["node", *options, f"{node_package.built()}/node-blocked.mjs"]

    @stretched
    def test_a_thread_extends_the_leases(self, factor):
        self.check_leases_are_kept(self.command(), factor)

    def check_https(self, command, factor, **variables):
        with open(self.daemon.call("GET", "/token")["tokenFile"], encoding="ascii") as file:
            variables.update(
                HEADWAY_ADDRESS=self.daemon.addresses["https"], HEADWAY_TOKEN=file.read()
            )
        self.check_leases_are_kept(command, factor, **variables)

    @stretched
    def test_it_does_so_over_https(self, factor):
        self.check_https(self.command(), factor, TEST_CA_FILE=f"{self.folder}/cert.pem")

    @stretched
    def test_it_trusts_what_the_worker_trusts(self, factor):
        command = self.command("--use-system-ca")
        self.check_https(command, factor, SSL_CERT_FILE=f"{self.folder}/cert.pem")

    def test_a_failed_extension_causes_one_warning(self):
        worker = self.block(self.command(), 500, HEADWAY_ADDRESS=self.start_proxy().address)
        self.proxy.spoil("/extend", (403, {}, "no entry"), 1_000_000)
        rig.wait_for(lambda: len(self.proxy.faults) < 1_000_000 - 3, "several refusals")
        self.proxy.heal()
        self.resume(worker)
        self.assertEqual(sum("status 403: no entry" in line for line in worker.out), 1, worker.out)

    def check_without_thread(self, replacement):
        write(
            preload := f"{self.folder}/preload.cjs",
            f"""const threads = require('node:worker_threads'), {{ Worker }} = threads;
            threads.Worker = function () {{ {replacement} }};
            require('node:module').syncBuiltinESMExports();""",
        )
        worker = self.block(self.command("--require", preload), 500)
        rig.wait_for(lambda: self.count("inFlight") == 0, "the end of the leases")
        self.resume(worker)
        self.assertRegex(
            "\n".join(worker.out),
            r"\Acannot run the thread .*no thread.*\nattempt 1\nthe event loop was blocked ",
        )
        self.assertEqual(sum("cannot run the thread" in line for line in worker.out), 1)

    def test_a_thread_that_is_refused_causes_one_warning(self):
        self.check_without_thread("throw new Error('no thread');")

    def test_so_does_a_thread_that_fails(self):
        self.check_without_thread(
            """const thread = new Worker('', { eval: true, execArgv: [] });
            process.nextTick(() => thread.emit('error', new Error('no thread')));
            return thread;"""
        )


@needs("node")
class Cases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.daemon = rig.Daemon(
            cls.enterClassContext(tempfile.TemporaryDirectory(prefix="headway-npm-"))
        )
        cls.addClassCleanup(cls.daemon.end)
        cls.daemon.start()

    def run_case(self, file, name):
        # Each queue reserves room, and the store has enough for only 24.
        self.addCleanup(self.daemon.ask, "DELETE", f"/bus/{name}")
        node_package.run(
            "node",
            "--input-type=module",
            "--eval",
            f"await (await import('./{file}')).{name}('{name}')",
            cwd=node_package.built(),
            timeout=2 * rig.PATIENCE,
            env={**self.daemon.environment, "HEADWAY_ADDRESS": f"http+unix:{self.daemon.socket}"},
        )


def add_case(file, name, is_long):
    case = long(lambda self: self.run_case(file, name), also_small=not is_long)
    setattr(Cases, f"test_{name}", case)


for file in (
    "node-cases.mjs",
    "node-courier-cases.mjs",
    "node-publisher-cases.mjs",
    "node-start-cases.mjs",
    "node-stream-cases.mjs",
):
    with open(f"{rig.HERE}/{file}", encoding="utf-8") as cases:
        found = re.findall(r"(?m)^(// @long\n)?export async function (\w+)", cases.read())
    for mark, name in found:
        add_case(file, name, is_long=bool(mark))

if __name__ == "__main__":
    rig.main()
