// SPDX-License-Identifier: LGPL-2.1-or-later
// What only the Node.js client has. test-node.py runs each function in a process of its own, with
// the address of a headwayd in the environment and the name of a new bus as the argument.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import dns from 'node:dns';
import { getEventListeners, once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { json } from 'node:stream/consumers';
import { mock } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker as Thread } from 'node:worker_threads';

import { Client, HeadwayError, Job, JobFailed, PermanentFailure, Retry } from 'headway-client';

import { answer, client, onWarning, startProxy, until, warnings } from './node-rig.mjs';

async function fill(bus, values, groupOptions = {}) {
  await client.createBus(bus, { queue: true });
  await client.createGroup(bus, 'g', groupOptions);
  return client.publishMany(
    bus,
    values.map((data) => ({ topic: 't', data })),
  );
}

/** Runs one job for each function, and returns the jobs as headwayd describes them. */
async function outcomesOf(bus, handlers) {
  const ids = await fill(bus, [...handlers.keys()], { attempts: 1 });
  const options = { concurrency: handlers.length, untilEmpty: true };
  const countFailed = (promise) =>
    promise.then(
      () => 0,
      (error) => (error instanceof JobFailed ? error.count : Promise.reject(error)),
    );
  const counts = [
    await countFailed(client.work(bus, 'g', (job) => handlers[job.data](job), options)),
    await countFailed(client.waitUntilEmpty(bus)),
  ];
  const jobs = await client.listJobs(bus, { ids });
  assert.deepEqual(counts, Array(2).fill(jobs.filter((job) => job.state === 'failed').length));
  return jobs;
}

/** Calls `test` with a client of a server that answers with `listener`. */
async function withServer(listener, test) {
  const server = http.createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  await test(
    new Client({
      address: `http://127.0.0.1:${server.address().port}/prefix/`,
      retryMs: 20_000,
      onWarning,
    }),
  );
  server.close();
  server.closeAllConnections();
}

const nested = (levels) => (levels === 0 ? 1 : [nested(levels - 1)]);
const thrower = (value) => () => Promise.reject(value);

export async function anythingCanBeThrown(bus) {
  const hostile = Object.assign(new Error(), { toString: null });
  const values = [
    'text',
    undefined,
    null,
    7n,
    Symbol('s'),
    { status: 5 },
    Object.create(null),
    new Error('a\0\ud800'),
    hostile,
  ];
  const jobs = await outcomesOf(bus, [
    ...values.map(thrower),
    thrower('x'.repeat(1 << 20)),
    () => {
      throw new Retry(5000);
    },
  ]);
  assert.deepEqual(
    jobs.slice(0, values.length).map((job) => job.reason),
    [
      'text',
      'undefined',
      'null',
      '7n',
      'Symbol(s)',
      '{ status: 5 }',
      '[Object: null prototype] {}',
      'Error: a\ufffd\ufffd',
      'the handler threw a value that cannot be shown',
    ],
  );
  assert.match(jobs.at(-1).reason, /the first argument of Retry is the reason/);
  assert.ok(jobs.every((job) => job.state === 'failed'));
  assert.equal(warnings.length, jobs.length);
}

export async function aBadResultFailsOnlyItsJob(bus) {
  const circle = {};
  circle.self = circle;
  const bad = [
    circle,
    /a/,
    { a: NaN },
    new Map(),
    { later: Promise.resolve() },
    () => 1,
    'é'.repeat(32768),
    nested(127),
  ];
  const good = [undefined, null, '', '\ud800\0', nested(126), ...Array(20).fill('x'.repeat(65534))];
  const jobs = await outcomesOf(
    bus,
    [...bad, ...good].map((value) => () => value),
  );
  for (const job of jobs.splice(0, bad.length))
    assert.match(`${job.state} ${job.reason}`, /^failed .*the result (cannot be converted|has)/);
  assert.deepEqual(
    jobs.map((job) => [job.state, job.result]),
    good.map((value) => ['done', value]),
  );
}

// @long
export async function badProgressThrowsInTheHandler(bus) {
  const jobs = await outcomesOf(
    bus,
    ['x'.repeat(1022), 'x'.repeat(1023), undefined].map((value) => (job) => job.progress(value)),
  );
  assert.deepEqual(
    jobs.map((job) => job.state),
    ['done', 'failed', 'failed'],
  );
}

// @long
export async function aHandlerThatReturnsAfterItsAbortIsNotDone(bus) {
  const [cancelled, late] = await fill(bus, [1, 2], { attempts: 1, timeoutMs: 3000 });
  async function handle(job) {
    const aborted = once(job.signal, 'abort');
    if (job.id === cancelled) await client.cancelJobs(bus, { ids: [job.id] });
    await aborted;
    return 'partial';
  }
  await assert.rejects(client.work(bus, 'g', handle, { concurrency: 2, untilEmpty: true }), {
    code: 'job_failed',
    count: 1,
  });
  const jobs = await client.listJobs(bus, { ids: [cancelled, late] });
  assert.deepEqual(
    jobs.map((job) => job.state),
    ['cancelled', 'failed'],
  );
}

export async function aWorkerSendsOnlyTheFromThatItWasGiven(bus) {
  const proxy = await startProxy();
  for (const from of [undefined, 'now', 'oldest']) {
    proxy.faults.push(answer(404, '{"code":"session_not_found","error":"absent"}'));
    await client.createBus(bus, { queue: true });
    await proxy.client.work(bus, 'g', () => {}, { from, topics: ['t'], untilEmpty: true });
  }
  assert.deepEqual(
    proxy.requests
      .filter(({ method, body }) => method === 'POST' && JSON.parse(body).awaited)
      .map(({ body }) => JSON.parse(body).from),
    [undefined, 'now', 'oldest'],
  );
}

export async function waitingForAJobForLongerThanALeaseCausesNoWarning(bus) {
  await client.createBus(bus, { queue: true });
  await client.createGroup(bus, 'g');
  const stop = new AbortController();
  const working = client.work(bus, 'g', () => stop.abort(), { signal: stop.signal });
  const now = performance.now.bind(performance);
  await until(async () => (await client.request('GET', `/bus/${bus}/groups/g`)).workers);
  // A jump of the clock stands for the wait, because a busy machine could exceed a short lease.
  performance.now = () => now() + 3_600_000;
  await client.publish(bus, 't', 2);
  await working;
  assert.deepEqual(warnings, []);
}

export async function aCallThatIsAbortedWhileItConnectsClosesItsSocket() {
  const server = net.createServer((socket) => socket.on('error', () => {}).unref());
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const found = ['127.0.0.2', '127.0.0.1'].map((address) => ({ address, family: 4 }));
  dns.lookup = (host, _options, done) => host === 'two.test' && setImmediate(done, null, found);
  const sockets = [];
  const { connect } = net.Socket.prototype;
  net.Socket.prototype.connect = function (...options) {
    sockets.push(this);
    return connect.apply(this, options);
  };
  for (const origin of ['http://127.0.0.1', 'https://two.test', 'http://stalled-lookup.test'])
    for (let turns = 0; turns < 8; turns++) {
      const stop = new AbortController();
      const caller = new Client({ address: `${origin}:${server.address().port}` });
      const call = caller.request('GET', '/health', { signal: stop.signal });
      for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
      stop.abort();
      await assert.rejects(call, { name: 'AbortError' });
      await until(() => sockets.every((socket) => socket.destroyed));
    }
  assert.ok(sockets.length > 0);
}

// @long
export async function manyWorkersShareSignalsAndLeaveNoListener(bus) {
  await client.createBus(bus, { queue: true });
  const workers = Array.from({ length: 12 }, (_, n) => client.work(bus, `g${n}`, () => {}));
  assert.equal(process.listenerCount('SIGTERM'), 1);
  process.kill(process.pid, 'SIGTERM');
  await Promise.all(workers);
  assert.equal(process.listenerCount('SIGTERM') + process.listenerCount('SIGINT'), 0);
}

// @long
export async function stoppingLeavesNoJobLeased(bus) {
  await client.createBus(bus, { queue: true });
  for (let round = 0; round < 30; round++) {
    const stop = new AbortController();
    const stopSoon = () => void (round % 2 ? setImmediate : setTimeout)(() => stop.abort());
    const worker = client.work(bus, 'g', stopSoon, {
      signal: stop.signal,
      concurrency: 1 + (round % 3),
    });
    assert.equal(process.listenerCount('SIGTERM'), 0);
    await client.publishMany(bus, Array(20).fill({ topic: 't', data: null }));
    await worker;
    assert.equal((await client.request('GET', `/bus/${bus}/groups/g`)).inFlight, 0);
  }
  assert.deepEqual(warnings, []);
}

export async function theOptionSignalExcusesOnlyAFailureThatAStopCanCause(bus) {
  await fill(bus, [], { attempts: 1 });
  for (const [state, fail] of [
    ['failed', thrower(new Error('bad input'))],
    ['failed', () => sleep(1e6, 0, { signal: AbortSignal.abort() })],
    ['waiting', (signal) => sleep(1e6, 0, { signal })],
    ['waiting', (signal) => signal.throwIfAborted()],
    ['waiting', () => execFileSync('sh', ['-c', 'kill $$'])],
  ]) {
    const stop = new AbortController();
    const ids = [await client.publish(bus, 't', 1)];
    await client.work(bus, 'g', () => stop.abort() ?? fail(stop.signal), { signal: stop.signal });
    assert.equal((await client.listJobs(bus, { ids }))[0].state, state, String(fail));
    await client.cancelJobs(bus, { ids });
  }
  for (const [state, reason] of [
    ['waiting', 'SIGTERM'],
    ['waiting', new DOMException('late', 'TimeoutError')],
    ['failed', new Error('bug')],
  ]) {
    const stop = new AbortController();
    const ids = [await client.publish(bus, 't', 1)];
    await client.work(bus, 'g', () => stop.abort(reason) ?? stop.signal.throwIfAborted(), {
      signal: stop.signal,
    });
    assert.equal((await client.listJobs(bus, { ids }))[0].state, state, String(reason));
    await client.cancelJobs(bus, { ids });
  }
}

export async function callsWorkWithMockTimers(bus) {
  const { mock } = await import('node:test');
  await fill(bus, [1]);
  mock.timers.enable();
  assert.equal(await client.cancelJobs(bus, { all: true }), 1);
  mock.timers.reset();
}

export async function aBusCanExpire(bus) {
  assert.equal((await client.createBus(bus, { expireSeconds: 3600 })).expireSeconds, 3600);
}

// @long
export async function aSignalAbortsCallsAndEndsSubscriptions(bus) {
  const [id] = await fill(bus, [1, 2]);
  const stop = new AbortController();
  const { signal } = stop;
  await client.publish(bus, 't', 3, { signal });
  assert.deepEqual(getEventListeners(signal, 'abort'), []);
  const absent = new Client({
    address: `${process.env.HEADWAY_ADDRESS}.absent`,
    retryMs: Infinity,
  });
  const calls = [client.wait(bus, id, { signal }), absent.publish(bus, 't', 1, { signal })].map(
    (call) => assert.rejects(call, (error) => error === signal.reason),
  );
  const seen = [];
  for await (const event of client.subscribe(bus, { after: 0, signal })) {
    if (seen.push(event.data) === 3) setTimeout(() => stop.abort(), 20);
  }
  await Promise.all(calls);
  await assert.rejects(client.history(bus, { signal }), { name: 'AbortError' });
  await client.work(bus, 'g', assert.fail, { signal });
}

export async function anIdleClientDoesNotKeepTheProcessAlive(bus) {
  await outcomesOf(bus, [() => 1]);
  await client.wait(bus, 1, { timeoutMs: 60_000 });
  await client.history(bus);
  await sleep(50);
  // Standard output and standard error may be pipes too.
  const own = ['stdout', 'stderr'].filter(
    (name) => process[name].constructor.name === 'Socket',
  ).length;
  assert.deepEqual(
    process.getActiveResourcesInfo().filter((kind) => /Timeout|TCP|Pipe/.test(kind)),
    Array(own).fill('PipeWrap'),
  );
}

// @long
export async function leavingALoopClosesItsStream(bus) {
  await fill(bus, [1, 2]);
  let position;
  for await ({ position } of client.subscribe(bus, { after: 0 })) break;
  await until(async () => (await client.request('GET', `/bus/${bus}`)).subscribers === 0);
  assert.deepEqual(
    (await client.history(bus, { after: position })).map((event) => event.data),
    [2],
  );
}

export async function textStaysText(bus) {
  const topics = ['a&topic=b', 'a+b', '100%', 'ü/€?x', '__proto__'];
  const data = '😀'.repeat(100_000);
  await client.publishMany(
    bus,
    topics.map((topic) => ({ topic, data, retain: true })),
  );
  for (const topic of topics)
    assert.deepEqual(
      (await client.history(bus, { topics: [topic] })).map((event) => [event.topic, event.data]),
      [[topic, data]],
    );
  assert.deepEqual(Object.keys(await client.values(bus)), topics);
  await client.schedule(bus, 't', 1, { at: new Date(Date.now() + 1e7), key: 'a+b/c=' });
  assert.deepEqual(
    (await client.listScheduled(bus)).map(({ key }) => key),
    ['a+b/c='],
  );
  const copy = await client.runScheduled(bus, 'a+b/c=');
  assert.deepEqual(await client.listJobs(bus, { since: new Date(Date.now() + 1e7) }), []);
  assert.equal((await client.purge(bus, { until: new Date(1000) })).events, 0);
  assert.equal((await client.purge(bus)).events, copy);
  assert.deepEqual(
    [await client.cancelScheduled(bus, 'a+b/c='), await client.cancelScheduled(bus, 'a+b/c=')],
    [true, false],
  );
}

// @long
export async function valuesThatWereRemovedInAGapArriveAsNull(bus) {
  await client.createBus(bus, { ringSize: 16 });
  await client.publishMany(
    bus,
    ['kept', 'removed'].map((topic) => ({ topic, data: 1, retain: true })),
  );
  const events = client.subscribe(bus, { values: true });
  const state = new Map(
    [(await events.next()).value, (await events.next()).value].map(({ topic, data }) => [
      topic,
      data,
    ]),
  );
  // More than the socket holds while nobody reads it, so the removal is displaced before it is
  // sent.
  const filler = Array(2000).fill({ topic: 'x', data: 'x'.repeat(1000) });
  await client.publishMany(bus, [
    ...filler,
    { topic: 'removed', data: null, retain: true },
    ...filler,
  ]);
  let isGapSeen = false;
  for await (const event of events) {
    assert.notEqual(event.topic, 'kept');
    state.set(event.topic, event.data);
    isGapSeen ||= event.lost > 0;
    if (event.topic === 'removed') break;
  }
  assert.deepEqual([state.get('kept'), state.get('removed'), isGapSeen], [1, null, true]);
}

export async function badArgumentsAreRefused(bus) {
  for (const options of [
    'http://a',
    { adress: 'x' },
    { token: 'a\r\nX: y' },
    { retryMs: -1 },
    { caFile: 'package.json' },
    ...[
      '',
      'system',
      'localhost:80',
      'http://',
      'http://a?b',
      'http://u:secret@a',
      'http+unix:x',
      `http+unix:/${'x'.repeat(107)}`,
    ].map((address) => ({ address })),
  ])
    assert.throws(
      () => new Client(options),
      (error) => error.code === 'invalid_option' && !/secret|X: y/.test(error.message),
    );
  await fill(bus, [1]);
  const calls = {
    invalid_name: ['..', 'a/b', 'a?b', '', undefined].map(
      (name) => () => client.publish(name, 't', 1),
    ),
    invalid_json: [undefined, NaN, new Set(), /a/].map(
      (data) => () => client.publish(bus, 't', data),
    ),
    invalid_request: [
      () => client.request('GET', '/a b'),
      () => client.request('GET', 'http://a/'),
    ],
    too_large: [() => client.publish(bus, 't', 'x'.repeat(20 << 20))],
    session_not_found: [() => client.history(`${bus}-absent`)],
    timeout: [
      () => client.wait(bus, 1, { timeoutMs: 0 }),
      () => client.waitUntilEmpty(bus, { timeoutMs: 10 }),
    ],
    invalid_option: [
      () => client.publish(bus, 't', 1, { key: 'a\nb' }),
      () => client.publish(bus, 't', 1, { delayMs: 1 }),
      () => client.schedule(bus, 't', 1),
      () => client.schedule(bus, 't', 1, { everyMs: 1000 }),
      () => client.subscribe(bus, { topics: 'a' }),
      () => client.subscribe(bus, { topic: ['a'] }),
      () => client.subscribe(bus, 'a.*'),
      () => client.subscribe(bus, { topics: ['\ud800'] }),
      () => client.subscribe(bus, { types: ['a,b'] }),
      () => client.listJobs(bus, { ids: [] }),
      () => client.wait(bus, 1, { timeout: 5 }),
      () => client.wait(bus, 1, 5000),
      () => client.work(bus, 'g', {}),
      () => client.work(bus, 'g', () => {}, { concurrency: 0 }),
      () => client.work(bus, 'g', () => {}, { concurency: 2 }),
      () => client.work(bus, 'g', () => {}, 4),
    ],
  };
  for (const [code, list] of Object.entries(calls)) {
    for (const call of list)
      await assert.rejects(
        async () => call(),
        { name: 'HeadwayError', code },
        `${call} gives ${code}`,
      );
  }
}

// @long
export async function listsFollowTheirPages(bus) {
  const ids = await fill(bus, Array(2100).fill(0));
  assert.deepEqual(
    (await client.listJobs(bus)).map((job) => job.id),
    ids,
  );
  assert.equal((await client.listJobs(bus, { limit: 1001 })).length, 1001);
  assert.equal((await client.history(bus, { since: new Date(1000), limit: 1500 })).length, 1500);
  assert.equal(await client.cancelJobs(bus, { all: true }), 2100);
  await client.waitUntilEmpty(bus);
  await assert.rejects(
    client.wait(bus, 1),
    (error) =>
      error instanceof JobFailed && error instanceof HeadwayError && error.state === 'cancelled',
  );
  assert.match(await client.request('GET', '/metrics'), /^headway_groups /m);
  assert.match(await client.createTicket(bus, 'https://example.org'), /^hwt_/);
}

// @long
export async function manyPublishesShareFewConnections(bus) {
  const sockets = new Set();
  await withServer(
    (request, response) => {
      sockets.add(request.socket);
      request.resume().on('end', () => response.end('{"id":1}'));
    },
    (other) => Promise.all(Array.from({ length: 500 }, () => other.publish(bus, 't', 1))),
  );
  assert.ok(sockets.size <= 64, `${sockets.size} connections`);
}

// @long
export async function aSignalAbortsAPublishThatWaitsForAConnection(bus) {
  const gate = new AbortController();
  const opened = once(gate.signal, 'abort');
  let requests = 0;
  await withServer(
    (request, response) => {
      requests++;
      void opened.then(() => response.end('{"id":1}'));
    },
    async (other) => {
      const { signal } = new AbortController();
      const calls = Array.from({ length: 65 }, (_, n) =>
        n === 64 ? other.publish(bus, 't', 1, { signal }) : other.request('GET', '/health'),
      );
      for (const early of [AbortSignal.abort(), AbortSignal.timeout(10)])
        await assert.rejects(
          other.publish(bus, 't', 1, { signal: early }),
          (error) => error === early.reason,
        );
      gate.abort();
      await Promise.all(calls);
      // A call that timed out to make room would have been repeated.
      assert.deepEqual([requests, getEventListeners(signal, 'abort')], [65, []]);
    },
  );
}

// @long
export async function misspelledOptionsAreRefused(bus) {
  await fill(bus, [1]);
  for (const call of [
    () => client.publish(bus, 't', 1, { retained: true }),
    () => client.publishMany(bus, [{ topic: 't', data: 1, ttl: 5 }]),
    () => client.schedule(bus, 't', 1, { delayMs: 1e6, every: 1e6 }),
    () => client.createBus(bus, { durable: true }),
    () => client.createGroup(bus, 'g', { topic: 'a' }),
    () => client.createTicket(bus, 'https://example.org', { topic: 'a' }),
    () => client.cancelJobs(bus, { id: 1, all: true }),
    () => client.listScheduled(bus, { refused: true }),
  ])
    await assert.rejects(call, HeadwayError, String(call));
}

// @long
export async function onlySafeRequestsAreRepeated(bus) {
  const seen = [];
  await withServer(
    (request, response) => {
      seen.push(`${request.method} ${request.url}`);
      response
        .writeHead(request.url.endsWith('/events') && seen.length > 1 ? 403 : 503)
        .end('<html>');
    },
    async (other) => {
      await assert.rejects(other.publish(bus, 't', 1, { key: 'k' }), {
        status: 403,
        inDoubt: true,
        key: 'k',
      });
      await assert.rejects(other.retryJobs(bus, { all: true }), { status: 503, inDoubt: true });
      await assert.rejects(other.request('PUT', '/bus/b/topics/t'), { inDoubt: true });
    },
  );
  assert.deepEqual(seen, [
    ...Array(2).fill(`POST /prefix/bus/${bus}/events`),
    `POST /prefix/bus/${bus}/jobs/retry`,
    'PUT /prefix/bus/b/topics/t',
  ]);
}

// @long
export async function anotherServerIsNotTakenForHeadwayd(bus) {
  await withServer(
    (request, response) => response.end('<html>'),
    async (other) => {
      for (const call of [
        () => other.publish(bus, 't', 1),
        () => other.subscribe(bus).next(),
        () => other.work(bus, 'g', () => {}),
        () => other.createBus(bus),
        () => other.cancelJobs(bus, { all: true }),
        () => other.values(bus),
      ])
        await assert.rejects(call, { code: 'invalid_answer' });
    },
  );
}

export async function largeIntegersKeepTheirDigitsOrWarn(bus) {
  const rounding = new Client({ bigInt: false, onWarning });
  const texts = { text: ':9007199254740993, "9007199254740993" \\', '9007199254740993': 'key' };
  const data = {
    ids: [2n ** 62n + 1n, -(2n ** 63n), 10n ** 400n, 1152921504606847000n, 2n ** 53n, 10n ** 18n],
    small: [2 ** 53 - 1, 0.12345678901234568, 1e300],
    ...texts,
  };
  await fill(bus, [{ ...texts, number: 2 ** 60 }]);
  await rounding.history(bus);
  assert.deepEqual(warnings, []);
  await assert.rejects(rounding.publish(bus, 't', data), /the option bigInt/);
  const id = await client.publish(bus, 't', data);
  await client.work(bus, 'g', (job) => job.data, { untilEmpty: true });
  assert.deepEqual(
    [await client.wait(bus, id), (await client.history(bus))[1].data, warnings],
    [data, data, []],
  );
  assert.equal((await rounding.wait(bus, id)).ids[0], 2 ** 62);
  await rounding.history(bus);
  assert.match(warnings.join('\n'), /^[^\n]*rounded.*bigInt: false[^\n]*$/);
}

export async function dataThatWouldLoseItsContentIsRefused(bus) {
  class Money {
    #cents = 5;
    get cents() {
      return this.#cents;
    }
  }
  class Point {
    x = 1;
  }
  const lossy = [
    /a/,
    new ArrayBuffer(4),
    Float32Array.of(1, 2),
    new Uint8Array(),
    new Response(),
    new Blob(['a']),
    new Date(NaN),
    new URLSearchParams('a=1'),
    new Headers({ a: '1' }),
    new WeakMap(),
    [1].values(),
    new Money(),
    Symbol('s'),
  ].map((value) => ({ value }));
  const whole = [
    new Point(),
    new (class {})(),
    new Date(0),
    new URL('http://localhost/'),
    Buffer.from('a'),
    { absent: undefined },
    Object.create(null),
  ];
  for (const data of lossy)
    await assert.rejects(client.publish(`${bus}-2`, 't', data), { code: 'invalid_json' });
  await assert.rejects(client.publish(bus, 't', Int8Array.of(1)), /Int8Array.*Array\.from/);
  await client.publish(`${bus}-2`, 't', whole);
  assert.deepEqual(
    (await client.history(`${bus}-2`)).map((event) => event.data),
    [JSON.parse(JSON.stringify(whole))],
  );
  const jobs = await outcomesOf(bus, [
    ...lossy.map((value) => () => value),
    (job) => job.progress(lossy),
  ]);
  assert.deepEqual(
    jobs.map((job) => job.state),
    Array(lossy.length + 1).fill('failed'),
  );
}

export async function aJobThatReturnsAResponseIsDoneWithoutAResult(bus) {
  const { address } = await startProxy();
  const [job] = await outcomesOf(bus, [() => fetch(`${address}/health`)]);
  assert.deepEqual([job.state, job.result ?? null, warnings], ['done', null, []]);
}

export async function theCauseOfAnErrorOnlyCausesAWarning(bus) {
  const error = new Error('e', { cause: 1 });
  for (const data of [error, error]) await client.publish(`${bus}-2`, 't', data);
  const [job] = await outcomesOf(bus, [
    (job) => {
      job.progress(error);
      job.progress(error);
      return error;
    },
  ]);
  assert.equal(job.state, 'done');
  assert.deepEqual(
    warnings.map((warning) => warning.match(/(?:^|: )the (\w+) .*"cause".* lost/)[1]),
    ['event', 'progress', 'result'],
  );
}

export async function anErrorIsSentWithItsNameAndMessage(bus) {
  const error = Object.assign(new RangeError('too far'), { code: 'E_FAR' });
  await client.publish(bus, 't', { file: 'a.png', error, again: [error] });
  const sent = { name: 'RangeError', message: 'too far', code: 'E_FAR' };
  assert.deepEqual((await client.history(bus))[0].data, {
    file: 'a.png',
    error: sent,
    again: [sent],
  });
  assert.deepEqual(warnings, []);
  error.self = error;
  await assert.rejects(client.publish(bus, 't', error), {
    code: 'invalid_json',
    message: /circular/,
  });
}

export async function onlyPlausibleOptionsAreUnderstood(bus) {
  const other = new Client({ onWarning: console });
  for (const options of [false, 0, '', [], new AbortController().signal])
    await other.publish(bus, 't', 1, options);
  await assert.rejects(other.publish(bus, 't', 1, AbortSignal.abort()), { name: 'AbortError' });
  assert.equal((await other.history(bus, { topics: [{ toString: () => 't' }] })).length, 5);
  for (const options of [5000, true, () => {}, new Map()])
    await assert.rejects(other.publish(bus, 't', 1, options), /expected an object with options/);
  await assert.rejects(other.publishMany(bus, ''), /must be an array/);
  assert.equal((await other.createBus(`${bus}-2`, { queue: 'enabled' })).whenFull, 'refuse');
}

export async function anUndefinedOptionCountsAsAbsent(bus) {
  const names = ['cron', 'timeZone', 'timezone', 'tz', 'priority', 'delayMs', 'at', 'everyMs'];
  const options = Object.fromEntries(names.map((name) => [name, undefined]));
  await client.schedule(bus, 't', 1, { ...options, delayMs: 3_600_000 });
  assert.equal(await client.publish(bus, 't', 1, options), 1);
  assert.deepEqual(await client.publishMany(bus, [{ topic: 't', data: 1, ...options }]), [2]);
  await assert.rejects(client.publish(bus, 't', 1, { cron: '* * * * *' }), /use schedule/);
}

export async function aFixedHourNeedsAZoneUnlessTheLocalOneIsUtc(bus) {
  const schedule = (cron, timeZone) => client.schedule(bus, 't', 1, { cron, timeZone, key: 'k' });
  // London has the offset of UTC in winter, and the Azores have it in summer.
  for (process.env.TZ of ['Asia/Tokyo', 'Europe/London', 'Atlantic/Azores']) {
    for (const cron of ['30 7 * * *', ' */5\t8-18 * * mon ', '@Daily', '@monthly']) {
      await assert.rejects(schedule(cron), { code: 'invalid_option', message: /hour.*timeZone/ });
      await schedule(cron, 'UTC');
    }
    for (const cron of ['30 * * * *', '0 */2 * * *', '@hourly']) await schedule(cron);
    for (const cron of ['@reboot', '0 0 7 * * *'])
      await assert.rejects(schedule(cron), { status: 400 });
  }
  process.env.TZ = 'UTC';
  await schedule('30 7 * * *');
}

export async function schedulingGuardsAgainstLosses(bus) {
  const [at, everyMs] = [Math.floor(Date.now() / 60_000) * 60_000 + 3_601_000, 7_200_000];
  for (const time of [at, at, at - everyMs])
    await client.schedule(bus, 't', 1, { at: time, everyMs, key: 'report' });
  await client.schedule(bus, 't', 1, { at, key: 'once' });
  assert.deepEqual(
    [(await client.request('GET', `/bus/${bus}`)).storage, warnings],
    ['durable', []],
  );
  assert.equal(
    (await client.schedule(bus, 't', 1, { at: at + 60_000, everyMs, key: 'report' })).at,
    at,
  );
  await client.schedule(bus, 't', 1, { at: at + 60_000, key: 'once' });
  await client.createBus(`${bus}-2`);
  for (const data of [1, 2]) await client.schedule(`${bus}-2`, 't', data, { at });
  assert.match(
    warnings.join('\n'),
    /^.*"report" is unchanged and keeps its time.*\nnothing was scheduled.*\n.* is in memory.*$/,
  );
  await withServer(
    (request, response) =>
      response
        .writeHead(201, { 'Content-Type': 'application/json' })
        .end('{"conflict":"cluster-unchecked"}'),
    ({ address }) =>
      new Client({ address, onWarning: (warning) => warnings.push(warning) }).createBus(bus),
  );
  assert.match(warnings.at(-1), /is local to this machine/);
}

export async function guessesNameTheRightWay(bus) {
  await assert.rejects(client.publish(bus, { a: 1 }), /topic comes before the data/);
  await fill(bus, [1]);
  for (const [message, call] of [
    [/use timeoutMs/, () => client.work(bus, 'g', () => {}, { timeout: 30 })],
    [/AbortSignal.timeout/, () => new Client({ timeout: 30 })],
    [/use delayMs in schedule/, () => client.publish(bus, 't', 1, { delay: 5 })],
    [/object with options/, () => client.publish(bus, 't', 1, 'key')],
    [/object with options/, () => client.listJobs(bus, new Set([1]))],
    [/object with options/, () => new Retry('later', 5000)],
    [
      /must be an AbortSignal/,
      () => client.work(bus, 'g', () => {}, { signal: new AbortController() }),
    ],
    [/true or false/, () => client.work(bus, 'g', () => {}, { untilEmpty: 'false' })],
    [/generator/, () => client.work(bus, 'g', async function* handle() {})],
    [/looks like seconds/, () => client.schedule(bus, 't', 1, { at: Date.now() / 1000 + 60 })],
    [/or a duration/, () => client.history(bus, { since: 60_000 })],
    [/a string or a number/, () => client.history(bus, { topics: [/t/] })],
    [/a string or a number/, () => client.cancelScheduled(bus, { key: 'k' })],
    [/an array/, () => client.publishMany(bus, { topic: 't', data: 1 })],
    [/new Job\(\{ data \}\)/, () => new Job({ file: 'cat.jpg' })],
  ])
    await assert.rejects(async () => call(), { code: 'invalid_option', message }, String(call));
  assert.deepEqual(
    [
      (await client.history(bus, { since: Date.now() - 60_000 })).length,
      await client.history(bus, { since: Date.now() + 60_000 }),
    ],
    [1, []],
  );
  const tokens = [];
  await withServer(
    (request, response) => {
      tokens.push(request.headers.authorization);
      response.writeHead(401).end();
    },
    async ({ address }) => {
      await assert.rejects(
        new Client({ address, token: '\n' }).publish(bus, 't', 1),
        /no token was sent.* empty/,
      );
      await assert.rejects(
        new Client({ address, token: '\ufeffsecret\r\n' }).publish(bus, 't', 1),
        /401 Unauthorized$/,
      );
    },
  );
  assert.deepEqual(tokens, [undefined, 'Bearer secret']);
}

// @long
export async function aReasonHasEachCauseOnce(bus) {
  const circle = new Error('circle');
  circle.cause = new Error('back', { cause: circle });
  const quoted = new Error('cannot load: no file', { cause: new Error('no file') });
  const members = Array.from({ length: 20 }, (_, index) => new Error(`host ${20 - index}`));
  const jobs = await outcomesOf(
    bus,
    [
      circle,
      quoted,
      new PermanentFailure('no', { cause: { status: 404 } }),
      new AggregateError(members, 'all'),
    ].map(thrower),
  );
  assert.deepEqual(
    jobs.map((job) => job.reason),
    [
      'Error: circle; caused by Error: back',
      'Error: cannot load: no file',
      'no; caused by { status: 404 }',
      ['AggregateError: all', ...members].join('; caused by '),
    ],
  );
}

export async function aSharedSignalGivesNoWarning(bus) {
  process.on('warning', onWarning);
  const [id] = await fill(bus, [1]);
  const stop = new AbortController();
  const { signal } = stop;
  const absent = new Client({ address: `${process.env.HEADWAY_ADDRESS}.absent` });
  await Promise.all(Array.from({ length: 15 }, (_, n) => client.createGroup(bus, `g${n}`)));
  const calls = Array.from({ length: 15 }, (_, n) => [
    client.work(bus, `g${n}`, () => {}, { signal }),
    client.subscribe(bus, { signal }).next(),
    client.wait(bus, id, { group: 'g', signal }),
    absent.publish(bus, 't', 1, { signal }),
  ]).flat();
  await Promise.all(
    Array.from({ length: 100 }, () => client.publish(`${bus}-2`, 't', 1, { signal })),
  );
  stop.abort();
  await Promise.allSettled(calls);
  assert.deepEqual([warnings, getEventListeners(signal, 'abort')], [[], []]);
}

export async function aClosedConnectionIsNotUsedAfterABlockedEventLoop(bus) {
  const server = spawn(process.execPath, [
    '--eval',
    `
    const server = require('http').createServer((request, response) => {
      response.end('{"count":1,"id":1}', () => setTimeout(() => request.socket.destroy(), 50));
    }).listen(0, '127.0.0.1', () => console.log(server.address().port));
    process.stdin.resume().on('end', process.exit);`,
  ]);
  const other = new Client({
    address: `http://127.0.0.1:${Number((await once(server.stdout, 'data'))[0])}`,
    retryMs: 0,
  });
  for (const call of [
    () => other.publish(bus, 't', 1),
    () => other.publish(bus, 't', 1),
    () => other.cancelJobs(bus, { ids: [1] }),
  ]) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
    assert.equal(await call(), 1);
  }
  server.stdin.end();
}

// @long
export async function allIdsOfABatchCanBeListed(bus) {
  const ids = await fill(bus, Array(4096).fill(0));
  assert.deepEqual(
    (await client.listJobs(bus, { ids: [1, ...ids].reverse() })).map((job) => job.id),
    ids,
  );
  assert.deepEqual(
    (await client.listJobs(bus, { ids, limit: 700 })).map((job) => job.id),
    ids.slice(0, 700),
  );
}

// @long
export async function manyWaitsShareFewConnectionsAndHoldUpNothing(bus) {
  const ids = await fill(bus, [...Array(300).keys()]);
  const stop = new AbortController();
  const waits = ids.map((id) => client.wait(bus, id, { signal: stop.signal }));
  await Promise.all(ids.map((id) => client.listJobs(bus, { ids: [id] })));
  const sockets = process.getActiveResourcesInfo().filter((kind) => kind === 'PipeWrap').length;
  assert.ok(sockets <= 128 + 3, `${sockets} sockets`);
  const { jobs } = await client.request('POST', `/bus/${bus}/groups/g/take`, {
    body: { max: 300 },
  });
  await client.request('POST', `/bus/${bus}/groups/g/ack`, {
    body: { results: { [jobs[299].receipt]: 'last' } },
  });
  assert.equal(await waits[299], 'last');
  stop.abort();
  await Promise.allSettled(waits);
}

export async function theLeaseThreadLearnsOfAllJobsWithoutAMessageForEach(bus) {
  const { LeaseThread } = await import('./node_modules/headway-client/dist/lease-thread.js');
  const postMessage = mock.method(Thread.prototype, 'postMessage');
  const extended = new Set();
  const server = http.createServer(async (request, response) => {
    for (const receipt of (await json(request)).receipts) extended.add(receipt);
    response.end('{}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = { prefix: '', target: { host: '127.0.0.1', port: server.address().port } };
  const thread = new LeaseThread({ address }, '', bus, 1000, onWarning);
  const receipts = Array.from({ length: 5000 }, (_, n) => String(n).padStart(40, 'r'));
  thread.noteExtension(receipts.slice(0, 10));
  for (const receipt of receipts.slice(10)) thread.add([receipt]);
  assert.ok(postMessage.mock.callCount() < 10, `${postMessage.mock.callCount()}`);
  while (extended.size < receipts.length) await sleep(10);
  assert.deepEqual(extended, new Set(receipts));
  thread.close();
  server.close();
}
