// SPDX-License-Identifier: LGPL-2.1-or-later
// client.publisher(). test-node.py runs these as it does those of node-cases.mjs.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { PassThrough } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

import { answer, client, range, startProxy, until, warnings } from './node-rig.mjs';

const HOUR_MS = 3_600_000;
const TOO_LARGE = 'x'.repeat(1 << 20);
const never = new Promise(() => {});
const loseAnswer = (response, pass) => pass(() => response.destroy());
const sizesOf = ({ requests }) => requests.map(({ body }) => JSON.parse(body).length);

async function stored(bus, topic = 't') {
  return (await client.history(bus, { topics: [topic] })).map(({ data }) => data);
}

export async function closingTheClientFlushesItsPublishers(bus) {
  const proxy = await startProxy();
  proxy.faults.push(answer(503), answer(503));
  for (const topic of ['t', 'u']) await proxy.client.publisher(bus).send(topic, 1);
  await proxy.client.close();
  assert.deepEqual([await stored(bus), await stored(bus, 'u')], [[1], [1]]);
}

export async function closingTheClientThrowsOnceAndHidesNothingFromAFlush(bus) {
  const publisher = client.publisher(bus);
  await publisher.send('*', 1);
  await assert.rejects(client.close(), { code: 'invalid_topic' });
  await client.close();
  await assert.rejects(publisher.flush(), { code: 'invalid_topic' });
  await publisher.send('*', 1);
  await publisher.pipe('t', [1]);
  await assert.rejects(publisher.flush(), { code: 'invalid_topic' });
  await client.close();
}

export async function sendsKeepTheirOrderWithinTwiceTheBuffer(bus) {
  const proxy = await startProxy();
  const publisher = proxy.client.publisher(bus);
  const held = proxy.hold();
  let accepted = 0;
  for (const number of range(2 * 8192)) publisher.send('t', number).then(() => accepted++);
  await assert.rejects(publisher.send('t', -1), { code: 'buffer_full' });
  const pass = await held;
  const piping = publisher.pipe('t', [2 * 8192]);
  await client.position(bus);
  assert.deepEqual([accepted, sizesOf(proxy)], [8192, [4096]]);
  pass();
  await Promise.all([publisher.close(), piping]);
  assert.deepEqual(await stored(bus), range(2 * 8192 + 1));
  await assert.rejects(publisher.send('t', 1), { code: 'closed' });
  await assert.rejects(publisher.pipe('t', []), { code: 'closed' });
}

export async function aFailureThatNobodyAwaitsIsReported(bus) {
  const errors = [];
  const fail = async (onError) => {
    const [publisher, start] = [client.publisher(bus, { onError }), performance.now()];
    warnings.length = 0;
    for (const number of range(5)) await publisher.send('*', number);
    await publisher.pipe('t', [1]);
    assert.ok(warnings.length <= 1 + (performance.now() - start) / 9000);
    await assert.rejects(publisher.flush(), { status: 400 });
    return warnings.join();
  };
  assert.match(await fail(), /1 event .* has failed/);
  assert.deepEqual([await fail((error) => errors.push(error)), errors.length], ['', 5]);
  assert.match(await fail(() => Promise.reject(new Error('oops'))), /failed.*oops/);
  assert.throws(() => client.publisher(bus, { onError: 1 }), { code: 'invalid_option' });
}

export async function aPipeRefusesBytesAndTheOptionOfPython(bus) {
  const publisher = client.publisher(bus);
  await assert.rejects(publisher.pipe('t', new PassThrough().end('line')), /setEncoding/);
  await assert.rejects(publisher.pipe('t', ['a'], { join: 50 }), /use joinMs/);
  assert.equal(await client.position(bus), '0');
}

// @long
export async function batchesAndTheBufferAreLimitedInBytes(bus) {
  const proxy = await startProxy();
  const publisher = proxy.client.publisher(bus);
  const send = (topic) => publisher.send(`t${topic}`, 'é'.repeat(250_000));
  let accepted = 0;
  for (const topic of range(16)) send(topic).then(() => accepted++);
  await assert.rejects(send(16), { code: 'buffer_full' });
  assert.equal(accepted, 8);
  await publisher.flush();
  await publisher.pipe('t', [1, TOO_LARGE.slice(10), 2]);
  assert.deepEqual(sizesOf(proxy), [...Array(8).fill(2), 1, 1, 1]);
}

// @long
export async function aSteadyStreamUsesFewKeysButNoCallWaitsForThat(bus) {
  const proxy = await startProxy();
  const publisher = proxy.client.publisher(bus);
  const began = performance.now();
  while (proxy.requests.length < 40) await sleep(1, publisher.send('t', 0));
  assert(performance.now() - began > 40 * 8);
  globalThis.setTimeout = () => {};
  for (const number of range(5)) {
    await Promise.all([publisher.send('t', number), publisher.flush()]);
    await publisher.pipe('t', [number]);
  }
}

export async function aPublisherRefusesWhatItCannotSend(bus) {
  const publisher = client.publisher(bus);
  for (const name of ['key', 'delayMs', 'at', 'everyMs', 'cron']) {
    await assert.rejects(publisher.send('t', 1, { [name]: 1 }), { code: 'invalid_option' });
    await assert.rejects(publisher.pipe('t', [1], { [name]: 1 }), { code: 'invalid_option' });
  }
  for (const rest of [[7], [null], ['text'], [never], [[], { joinMs: -1 }], [[], { joinMs: '5' }]])
    await assert.rejects(publisher.pipe('t', ...rest), { code: 'invalid_option' });
  await assert.rejects(publisher.send('t'), { code: 'invalid_json' });
  assert.throws(() => client.publisher('a/b'), { code: 'invalid_name' });
  assert.throws(() => client.publisher(bus, { joinMs: 5 }), { code: 'invalid_option' });
  await publisher.pipe('t', []);
  await publisher.close();
  assert.equal(await client.position(bus), '0');
}

/** The keys that the proxy has seen, with a letter in place of each prefix. */
function keysOf({ requests }) {
  const keys = requests.map(({ headers }) => headers['idempotency-key'].split('.'));
  const prefixes = [...new Set(keys.map(([prefix]) => prefix))];
  return keys.map(([prefix, number]) => 'abcdefgh'[prefixes.indexOf(prefix)] + number).join(' ');
}

export async function eachPublisherChainsItsKeys(bus) {
  const proxy = await startProxy();
  const [first, second] = range(2).map(() => proxy.client.publisher(bus));
  // Neither a pause nor a batch that is dropped before its first request ends the chain.
  proxy.faults.push(answer(429, '{"error":"slow","code":"rate_limited","retryAfterMs":1}'));
  for (const publisher of [first, first, second]) await publisher.pipe('t', [1]);
  const stop = new AbortController();
  function* aborting() {
    yield 0;
    stop.abort();
  }
  await assert.rejects(first.pipe('t', aborting(), { signal: stop.signal }));
  await first.flush();
  await first.pipe('t', [1]);
  assert.equal(keysOf(proxy), 'a0 a0 a1 b0 a2');
  await proxy.client.publish(bus, 't', 1, { key: 'own.1' });
  const preferences = proxy.requests.map(({ headers }) => headers.prefer);
  assert.deepEqual(preferences, [...Array(5).fill('chained-keys'), undefined]);
}

export async function aChainEndsWithABatchThatFailedOrWasInDoubt(bus) {
  const [refuse, pass] = [answer(413), (_response, pass) => pass()];
  for (const [faults, keys] of [
    [[loseAnswer], 'a0 a1 a1 b0 b1'],
    [[answer(502)], 'a0 a1 a1 b0 b1'],
    [[answer(401)], 'a0 a1 b0 b1'],
    [[refuse], 'a0 a1 a1 a2 a3 a4'],
    [[refuse, refuse], 'a0 a1 a1 a1 b0 b1'],
    [[refuse, pass, refuse], 'a0 a1 a1 a2 b0 b1'],
    [[answer(502), refuse], 'a0 a1 a1 a1 b0 b1 b2'],
  ]) {
    const proxy = await startProxy();
    const publisher = proxy.client.publisher(bus);
    await publisher.pipe('t', [0]);
    proxy.faults.push(...faults);
    await Promise.allSettled([publisher.pipe('t', [1]), publisher.pipe('t', [2])]);
    for (const number of [3, 4]) await publisher.pipe('t', [number]);
    assert.equal(keysOf(proxy), keys);
  }
}

export async function aLateCopyOfABatchIsNotPublishedAgain(bus) {
  const proxy = await startProxy();
  const publisher = proxy.client.publisher(bus);
  for (const number of range(6)) {
    if (number === 2) proxy.faults.push(loseAnswer);
    await publisher.pipe('t', [number]);
  }
  for (const { path, headers, body } of proxy.requests.splice(0)) {
    const names = ['content-type', 'idempotency-key', 'prefer'];
    const copy = { method: 'POST', body, headers: names.map((name) => [name, headers[name]]) };
    const reply = await (await fetch(proxy.address + path, copy)).json();
    assert.ok(reply.duplicate || reply.code === 'key_reused', JSON.stringify(reply));
  }
  assert.deepEqual(await stored(bus), range(6));
}

export async function aPublisherTellsRefusalFromDoubt(bus) {
  const proxy = await startProxy({ retryMs: 0 });
  const publisher = proxy.client.publisher(bus);
  const slow = answer(429, '{"error":"slow","code":"rate_limited","retryAfterMs":1}');
  proxy.faults.push(loseAnswer, answer(502), answer(401), slow);
  for (const inDoubt of [true, true, false])
    await assert.rejects(publisher.pipe('t', [1]), { inDoubt });
  for (const number of [2, 3]) await publisher.pipe('t', [number]);
  assert.deepEqual([keysOf(proxy), await stored(bus)], ['a0 b0 c0 d0 d0 d1', [1, 2, 3]]);
  proxy.close();
  // The first batch may still meet the closed connection.
  await assert.rejects(publisher.pipe('t', [4]));
  await assert.rejects(publisher.pipe('t', [4]), { message: /cannot connect/, inDoubt: false });
}

export async function publishersDoNotWaitForFakeTimers(bus) {
  globalThis.setTimeout = globalThis.setImmediate = () => ({ unref() {}, refresh() {} });
  const publishers = range(2).map(() => client.publisher(bus));
  for (const number of range(5))
    await Promise.all(publishers.map((each) => each.pipe('t', [number])));
}

export async function aBatchInDoubtIsResentUnchanged(bus) {
  const proxy = await startProxy();
  const publisher = proxy.client.publisher(bus);
  const stop = new AbortController();
  // Another machine of a cluster applies its limits before it learns of the key.
  const full = answer(429, '{"error":"full","code":"bus_full","retryAfterMs":1}');
  proxy.faults.push(loseAnswer, full, answer(502));
  const aborted = assert.rejects(publisher.pipe('other', [0], { signal: stop.signal }));
  await publisher.send('t', 1);
  await until(() => proxy.requests.length > 0);
  stop.abort();
  await publisher.send('t', 2);
  await Promise.all([publisher.flush(), aborted]);
  assert.deepEqual(proxy.requests.slice(0, -1), Array(4).fill(proxy.requests[0]));
  assert.deepEqual(await stored(bus), [1, 2]);
}

export async function aRefusalAfterDoubtRepeatsNoEventAndFailsNoOtherTopic(bus) {
  const proxy = await startProxy();
  const publisher = proxy.client.publisher(bus);
  // Another machine of a cluster can have lower limits.
  proxy.faults.push(loseAnswer, answer(413));
  const error = await publisher.pipe('t', range(4)).catch((error) => error);
  assert.deepEqual([await stored(bus), error?.inDoubt], [range(4), true]);
  const denial = answer(403, '{"error":"no","code":"denied"}');
  proxy.faults.push(answer(502), denial, denial);
  const refused = assert.rejects(publisher.pipe('bad', [0]), { code: 'denied' });
  await Promise.all([refused, publisher.pipe('good', [1])]);
  assert.deepEqual(await stored(bus, 'good'), [1]);
}

export async function aBatchFailsInDoubtAfterTheRetryTime(bus) {
  const proxy = await startProxy({ retryMs: 50 });
  const publisher = proxy.client.publisher(bus);
  proxy.faults.push(...Array(100).fill(loseAnswer));
  await publisher.send('t', 1);
  const calls = [publisher.pipe('t', [2]), publisher.flush(), publisher.flush()];
  await Promise.all(calls.map((call) => assert.rejects(call, { inDoubt: true })));
  proxy.faults.length = 0;
  await publisher.send('t', 3);
  await publisher.close();
  assert.deepEqual(await stored(bus), [1, 2, 3]);
}

export async function aRefusedEventFailsOnlyItsPipeOrTheNextFlush(bus) {
  const publisher = client.publisher(bus);
  let isClosed = false;
  function* endless() {
    try {
      yield* [1, 2, JSON.parse('['.repeat(200) + ']'.repeat(200))];
      for (;;) yield 3;
    } finally {
      isClosed = true;
    }
  }
  await Promise.all([
    assert.rejects(publisher.pipe('bad', endless()), { status: 400, inDoubt: false }),
    publisher.pipe('good', range(50)),
    publisher.flush(),
  ]);
  assert.deepEqual([await stored(bus, 'bad'), isClosed], [[1, 2], true]);
  assert.deepEqual(await stored(bus, 'good'), range(50));
  for (const topic of ['t', '*', 't']) await publisher.send(topic, 1);
  await publisher.pipe('t', [2]);
  await assert.rejects(publisher.flush(), { code: 'invalid_topic', details: { topic: '*' } });
  await publisher.flush();
  assert.deepEqual(await stored(bus), [1, 1, 2]);
}

export async function anAbortedPipeSendsNothingFurtherAndClosesItsSource(bus) {
  const proxy = await startProxy();
  const publisher = proxy.client.publisher(bus);
  const stop = new AbortController();
  const held = proxy.hold();
  let closed = 0;
  await publisher.send('t', 0);
  const pass = await held;
  const sources = [
    ['a', 'b', 1],
    new PassThrough().on('close', () => closed++),
    new ReadableStream({ cancel: () => closed++ }),
    { [Symbol.asyncIterator]: () => ({ next: () => never, return: () => ++closed && never }) },
  ];
  const pipe = (source) => publisher.pipe('t', source, { signal: stop.signal, joinMs: HOUR_MS });
  const pipes = sources.map(pipe);
  await sleep(0);
  stop.abort();
  pipes.push(pipe(new ReadableStream({ cancel: () => closed++ })));
  await Promise.all(pipes.map((call) => assert.rejects(call, { name: 'AbortError' })));
  pass();
  await publisher.close();
  assert.deepEqual([await stored(bus), closed], [[0], 4]);
}

export async function aPipePublishesWhatItGotBeforeAnError(bus) {
  const publisher = client.publisher(bus);
  async function* broken() {
    yield* 'abc';
    throw new RangeError('the model has failed');
  }
  await assert.rejects(publisher.pipe('t', broken(), { joinMs: HOUR_MS }), RangeError);
  assert.deepEqual(await stored(bus), ['a', 'bc']);
  await assert.rejects(publisher.pipe('u', [1, NaN, 2]), { code: 'invalid_json' });
  assert.deepEqual(await stored(bus, 'u'), [1]);
}

export async function aPipeJoinsStrings(bus) {
  const publisher = client.publisher(bus);
  const half = 'é'.repeat(16 << 10);
  const items = ['"', 'b', 'c', { n: 1 }, 2, half, half, 'd', 'e'];
  await publisher.pipe('t', items, { joinMs: HOUR_MS, type: 'token', priority: 0 });
  assert.deepEqual(await stored(bus), ['"', 'bc', { n: 1 }, 2, half + half, 'de']);
  assert.equal((await client.history(bus, { types: ['token'] })).length, 6);

  async function* stalling(topic, count) {
    yield* 'abc';
    await until(async () => (await stored(bus, topic)).length === count);
    yield 'd';
    await publisher.flush();
    assert.equal((await stored(bus, topic)).join(''), 'abcd');
  }
  await publisher.pipe('slow', stalling('slow', 1), { joinMs: HOUR_MS });
  await publisher.pipe('fast', stalling('fast', 2), { joinMs: 20 });
  assert.deepEqual(await stored(bus, 'slow'), ['a', 'bcd']);
  assert.deepEqual(await stored(bus, 'fast'), ['a', 'bc', 'd']);

  async function* interrupted() {
    yield* 'ab';
    await publisher.send('mixed', 0);
  }
  await publisher.pipe('mixed', interrupted(), { joinMs: HOUR_MS });
  await publisher.flush();
  assert.deepEqual(await stored(bus, 'mixed'), ['a', 'b', 0]);
}

export async function aPipeEndsNoEventWithinASurrogatePair(bus) {
  const publisher = client.publisher(bus);
  const [high, low] = '🎉'.split('');
  const full = 'x'.repeat((64 << 10) - 3);
  const cases = [
    [0, [`a${high}`, `${low}b`], ['a', '🎉b']],
    [0, [high, '', low + high, low], ['🎉', '🎉']],
    [0, [`a${high}`, 1, `b${high}`], ['a', high, 1, 'b', high]],
    [HOUR_MS, [`a${high}`, low, `b${high}`], ['a', `🎉b${high}`]],
    [HOUR_MS, ['a', full + high, `${low}b`], ['a', full, '🎉b']],
  ];
  for (const [index, [joinMs, items, events]] of cases.entries()) {
    await publisher.pipe(`t${index}`, items, { joinMs });
    assert.deepEqual(await stored(bus, `t${index}`), events);
  }

  async function* interrupted() {
    yield* ['a', `b${high}`];
    await until(async () => (await stored(bus)).length === 2);
    await publisher.flush();
    yield low + high;
    throw new RangeError('the model has failed');
  }
  await assert.rejects(publisher.pipe('t', interrupted(), { joinMs: 20 }), RangeError);
  const [first, second, ...rest] = await stored(bus);
  assert.deepEqual([first, second, rest.join('')], ['a', 'b', `🎉${high}`]);
}

// @long
export async function aPublisherWaitsForRoomInAQueue(bus) {
  await client.createBus(bus, { queue: true, keepBytes: 1 << 20 });
  await client.createGroup(bus, 'g');
  const publisher = client.publisher(bus);
  const items = range(30).map((number) => [number, 'x'.repeat(40_000)]);
  const piping = publisher.pipe('t', items);
  await until(() => warnings.some((text) => text.includes('waiting for room')));
  const [done, stop] = [[], new AbortController()];
  const handle = ({ data }) => done.push(data[0]) === 30 && stop.abort();
  await Promise.all([piping, client.work(bus, 'g', handle, { signal: stop.signal })]);
  assert.deepEqual(done, range(30));
}

// @long
export async function aQueueThatStaysFullRefusesEventsAfterTheRetryTime(bus) {
  await client.createBus(bus, { queue: true, keepBytes: 1 << 20 });
  await client.createGroup(bus, 'g');
  const publisher = (await startProxy({ retryMs: 50 })).client.publisher(bus);
  const piping = publisher.pipe('t', Array(12).fill('x'.repeat(100_000)));
  await assert.rejects(piping, { code: 'bus_full', inDoubt: false });
  await publisher.close();
}

// @long
export async function aBatchMayExceedTheRing(bus) {
  await client.createBus(bus, { ringSize: 10 });
  const events = client.subscribe(bus, { after: 0 });
  await Promise.all([client.publish(bus, 't', 0), events.next()]);
  await client.publisher(bus).pipe('t', range(100));
  for (const number of range(100)) assert.equal((await events.next()).value.data, number);
  await events.return();
}

// @long
export async function unsentEventsCauseAWarningAtExit(bus) {
  const run = (code) => {
    const start = `const publisher = new (require('headway-client').Client)().publisher('${bus}');`;
    return String(spawnSync(process.execPath, ['--no-warnings', '--eval', start + code]).stderr);
  };
  assert.match(run(`publisher.send('t', 1); process.exit()`), /unsent at exit: 1;/);
  assert.match(run(`publisher.send('*', 2)`), /1 event .* has failed/);
  assert.match(run(`for (const n of [1, 2, 3]) publisher.send('*', n)`), /1 event .*\n.*2 events/);
  assert.equal(run(`publisher.send('t', 3)`), '');
  assert.deepEqual(await stored(bus), [3]);
}

/**
 * Runs a program that has to end by itself, and returns its standard error. It must call report()
 * exactly `times` times, each of which sends two events that are refused.
 */
function runReporter(bus, code, times = 1) {
  const start = `const { Client } = require('headway-client');
    const create = (onWarning, onError) => new Client({ onWarning }).publisher('${bus}', { onError });
    let count = 0;
    function report(publisher) {
      require('node:fs').writeSync(1, 'report;');
      if (++count > 5) process.kill(process.pid, 'SIGKILL');
      return Promise.all([publisher.send('*', 1), publisher.send('*', 2)]);
    }`;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--eval', start + code]);
  assert.deepEqual(
    [status, String(stdout)],
    [0, 'report;'.repeat(times)],
    `${code}: ${stdout} ${stderr}`,
  );
  return String(stderr);
}

export async function onErrorHearsOnceMoreOfWhatItHasSent(bus) {
  for (const code of [
    `const p = create(undefined, () => report(p));`,
    `const p = create(undefined, () => new Promise(setImmediate).then(() => report(p)));`,
    `const p = create(undefined, () => create().pipe('t', [0]).then(() => report(p)));`,
    `const again = () => report(create(undefined, again)); const p = create(undefined, again);`,
  ])
    assert.match(runReporter(bus, `${code} p.send('*', 0);`, 3), /headway: .* failed/);
}

/** onError returns the promise of the producer, which it starts again up to three times. */
async function countRunsOfProducer(bus, work) {
  const runs = [];
  async function produce() {
    const publisher = client.publisher(bus, { onError: () => runs.length < 4 && start() });
    await work(publisher);
    await publisher.send('*', 0);
    await assert.rejects(publisher.flush(), { status: 400 });
    await new Promise(setImmediate);
  }
  const start = () => runs[runs.push(produce()) - 1];
  start();
  for (const run of runs) await run;
  return runs.length;
}

export async function onErrorHearsOfEachFailureOfAProducerThatItHasRestarted(bus) {
  const succeed = (publisher) => publisher.send('t', 0).then(() => publisher.flush());
  const pause = () => sleep(1100);
  const works = [(publisher) => succeed(publisher).then(pause), pause];
  const counts = await Promise.all(works.map((work) => countRunsOfProducer(bus, work)));
  assert.deepEqual(counts, [4, 3]);
}

export async function aWarningThatFailsCausesNoFurtherReport(bus) {
  for (const code of [
    `const p = create((text) => process.emitWarning(text));
    process.on('warning', () => report(create((text) => process.emitWarning(text))));`,
    `const p = create(); console.warn = () => report(create());`,
  ])
    assert.match(runReporter(bus, `${code} p.send('*', 0);`), /headway: 1 event .* has failed/);
}

export async function aReportAtExitOrToAClosedPublisherEndsNormally(bus) {
  runReporter(
    bus,
    `const log = () => report(create(log)); create(log).send('t', 0); process.exit();`,
  );
  const code = `const log = create(); log.close(); create(() => report(log)).send('*', 0);`;
  assert.match(runReporter(bus, code), /1 event .* has failed/);
}

export async function aReportDoesNotWarnThatItWaitsForRoom(bus) {
  const seen = [];
  const onWarning = (message) => seen.push(message) && publisher.send('t', 'report');
  const proxy = await startProxy({ onWarning });
  const publisher = proxy.client.publisher(bus);
  const full = answer(429, '{"error":"full","code":"bus_full"}');
  proxy.faults.push(full, full, (_response, pass) => pass(), full, full);
  await publisher.pipe('t', [1]);
  await publisher.flush();
  assert.deepEqual([seen.length, await stored(bus)], [1, [1, 'report']]);
}

export async function onErrorGetsTheFailuresThatFollowAReport(bus) {
  const topics = [];
  const onError = ({ details }) => topics.push(details.topic) && publisher.send('t', 'report');
  const publisher = client.publisher(bus, { onError });
  for (const topic of ['a*', 'b*']) {
    await publisher.send(topic, 1);
    await assert.rejects(publisher.flush(), { status: 400 });
  }
  await publisher.flush();
  assert.deepEqual(
    [topics, await stored(bus)],
    [
      ['a*', 'b*'],
      ['report', 'report'],
    ],
  );
}
