// SPDX-License-Identifier: LGPL-2.1-or-later
// The publishers and the overlapping publishes of a client share requests. test-node.py runs these
// as it does those of node-cases.mjs.
import assert from 'node:assert/strict';
import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';

import { answer, client, range, startProxy, until } from './node-rig.mjs';

const NDJSON = { 'Content-Type': 'application/x-ndjson' };
const stored = async (bus) => (await client.history(bus)).map(({ data }) => data);
const routesOf = ({ requests }) => requests.splice(0).map(({ path }) => path.split('/')[1]);
const parseLines = (body) => body.trimEnd().split('\n').map(JSON.parse);
const forbid = (line) => `{"error":"no","code":"not_authorized","status":403,"line":${line}}\n`;

/** Returns a function that sends an event with each of `count` publishers at the same moment. */
function createCrowd(sender, bus, count) {
  const publishers = range(count).map(() => sender.publisher(bus));
  return (data) => Promise.all(publishers.map((each) => each.pipe('t', [data])));
}

export async function aRefusedRouteIsAvoidedForFiveMinutes(bus) {
  let now = 0;
  performance.now = () => now;
  const refusals = [
    ...[301, 401, 403, 404, 405, 413, 501].map((status) => answer(status)),
    answer(404, '{"error":"no such route","code":"not_found"}'),
    answer(200, [1, 2].map(forbid).join(''), NDJSON),
    answer(200, '<html>', { 'Content-Type': 'text/html' }),
  ];
  for (const refusal of refusals) {
    const proxy = await startProxy({ retryMs: 0 });
    // After an answer of headwayd, the 404 of a proxy would otherwise count as an outage.
    await proxy.client.publish(`${bus}.other`, 't', 0);
    proxy.requests.length = 0;
    const sendAll = createCrowd(proxy.client, bus, 2);
    for (const [passedMs, routes] of [
      [0, ['batches', 'bus', 'bus']],
      [299_000, ['bus', 'bus']],
      [2000, ['batches', 'bus', 'bus']],
    ]) {
      now += passedMs;
      if (routes[0] === 'batches') proxy.faults.push(refusal);
      await sendAll(1);
      assert.deepEqual(routesOf(proxy), routes);
    }
  }
  assert.equal((await stored(bus)).length, 6 * refusals.length);
}

export async function aProxyThatRefusesAllRoutesIsNotRemembered(bus) {
  const proxy = await startProxy();
  const publishers = range(2).map(() => proxy.client.publisher(bus));
  for (let round = 0; round < 2; round++) {
    proxy.faults.push(...Array(3).fill(answer(404)));
    const pipes = publishers.map((each) => each.pipe('t', [1]));
    await Promise.all(pipes.map((pipe) => assert.rejects(pipe, { status: 404, inDoubt: false })));
    assert.deepEqual(routesOf(proxy), ['batches', 'bus', 'bus']);
  }
}

export async function aTemporaryRefusalByHeadwaydFailsNothingAndIsNotRemembered(bus) {
  const proxy = await startProxy({ retryMs: 0 });
  proxy.faults.push(answer(503, '{"error":"unread","code":"busy"}'));
  const sendAll = createCrowd(proxy.client, bus, 2);
  for (const round of range(2)) await sendAll(round);
  assert.deepEqual(routesOf(proxy), ['batches', 'bus', 'bus', 'batches']);
  assert.deepEqual(await stored(bus), [0, 0, 1, 1]);
}

export async function aRouteThatFailsInDoubtIsRememberedAtTheSecondTime(bus) {
  for (const fault of [
    answer(503),
    answer(504, '{"message":"timed out","code":"gateway"}'),
    (response) => response.destroy(),
  ]) {
    const proxy = await startProxy({ retryMs: 0 });
    const pipeAll = () => range(2).map(() => proxy.client.publisher(bus).pipe('t', [1]));
    const loseOneRound = async () => {
      proxy.faults.push(fault);
      await Promise.all(pipeAll().map((pipe) => assert.rejects(pipe, { inDoubt: true })));
      await Promise.all(pipeAll());
      assert.deepEqual(routesOf(proxy), ['batches', 'bus', 'bus']);
    };
    await loseOneRound();
    await Promise.all(pipeAll());
    assert.deepEqual(routesOf(proxy), ['batches']);
    await loseOneRound();
    await loseOneRound();
    await Promise.all(pipeAll());
    assert.deepEqual(routesOf(proxy), ['bus', 'bus']);
  }
}

export async function theRouteOfItsBusDecidesAboutAForbiddenBatch(bus) {
  const proxy = await startProxy();
  proxy.faults.push(
    answer(200, `{"count":1,"line":1}\n${forbid(2)}`, NDJSON),
    answer(403, '{"error":"final","code":"not_authorized"}'),
  );
  const sendAll = createCrowd(proxy.client, bus, 2);
  await assert.rejects(sendAll(1), { message: /final/, status: 403, inDoubt: false });
  await createCrowd(proxy.client, bus, 2)(2);
  assert.deepEqual(routesOf(proxy), ['batches', 'bus', 'batches']);
}

export async function aDeniedBatchIsNotSentAgain(bus) {
  const proxy = await startProxy();
  const denial = '{"error":"guarded","code":"denied","status":403,"line":2}\n';
  proxy.faults.push(answer(200, `{"count":1,"line":1}\n${denial}`, NDJSON));
  await assert.rejects(createCrowd(proxy.client, bus, 2)(1), { code: 'denied' });
  assert.deepEqual(routesOf(proxy), ['batches']);
}

export async function aBatchWithoutAResultIsInDoubt(bus) {
  const first = '{"firstId":1,"lastId":1,"count":1,"line":1}\n';
  for (const [fault, failures] of [
    [answer(502), 3],
    [(response) => response.destroy(), 3],
    [answer(200, first, NDJSON), 2],
    [answer(200, `${first}{"line":2`, NDJSON), 2],
    [answer(200, `${first}nonsense\n`, NDJSON), 2],
    [answer(200, first + first, NDJSON), 2],
  ]) {
    const proxy = await startProxy({ retryMs: 0 });
    proxy.faults.push(fault);
    const pipes = range(3).map((n) => proxy.client.publisher(bus).pipe(`t${n}`, [1]));
    const errors = (await Promise.allSettled(pipes)).flatMap(({ reason }) => reason ?? []);
    assert.deepEqual(
      errors.map(({ inDoubt, details, message }) => [
        inDoubt,
        details.topic,
        message.split('may have been published').length - 1,
      ]),
      ['t0', 't1', 't2'].slice(-failures).map((topic) => [true, topic, 1]),
    );
  }
}

export async function thePipesOfABusyClientEndTheirWindowsInPhases(bus) {
  const windowMs = 3_600_000;
  const { setTimeout } = globalThis;
  const windows = [];
  globalThis.setTimeout = (end, ms) =>
    ms > windowMs / 8 ? void windows.push({ end, ms }) : setTimeout(end, ms);
  performance.now = () => 0;
  const publisher = client.publisher(bus);
  const countEvents = async () => parseInt(await client.position(bus));
  async function* stalling() {
    yield* 'ab';
    await new Promise(() => {});
  }
  const start = (count) =>
    range(count).forEach(() => publisher.pipe('t', stalling(), { joinMs: windowMs }));
  start(10);
  await until(async () => (await countEvents()) === 10);
  assert.equal(windows.length, 1);
  start(190);
  await until(async () => (await countEvents()) === 200);
  const first = windows.splice(0);
  assert.deepEqual(
    first.map(({ ms }) => ms / windowMs),
    [1, 0.5],
  );
  for (const [index, { end }] of first.entries()) {
    end();
    await until(async () => (await countEvents()) === 300 + 100 * index);
  }
  // A window in which no pipe has got a string is the last one.
  assert.equal(windows.length, 2);
  for (const { end } of windows.splice(0)) end();
  assert.equal(windows.length, 0);
}

export async function publishersShareOneConnectionThatDoesNotKeepTheProcess(bus) {
  const sockets = [];
  subscribe('net.client.socket', ({ socket }) => sockets.push(socket));
  async function listWhatKeepsAlive() {
    await new Promise(setImmediate);
    return process.getActiveResourcesInfo().filter((name) => /PipeWrap|Timeout/.test(name));
  }
  const before = await listWhatKeepsAlive();
  const sendAll = createCrowd(client, bus, 150);
  for (const round of range(4)) {
    await sendAll(round);
    assert.deepEqual(await listWhatKeepsAlive(), before);
  }
  // The results can arrive before the end of their answer, while its connection is still in use.
  assert.ok(sockets.length <= 2, `${sockets.length}`);
  await client.close();
  assert.ok(sockets.every(({ destroyed }) => destroyed));
  assert.equal(parseInt(await client.position(bus)), 600);
}

export async function eachSharedBatchHasItsOwnKeyAndResult(bus) {
  const proxy = await startProxy();
  const publishers = range(3).map((n) => proxy.client.publisher(`${bus}.${n}`));
  await Promise.all(publishers.map((each) => each.pipe('t', ['a\n"é'])));
  await Promise.all([
    publishers[0].pipe('t', [1]),
    assert.rejects(publishers[1].pipe('*', [1]), {
      code: 'invalid_topic',
      status: 400,
      inDoubt: false,
      details: { topic: '*' },
    }),
    publishers[2].pipe('t', [1, 2]),
  ]);
  const [first, second] = proxy.requests.map(({ body }) => parseLines(body).map(({ key }) => key));
  assert.equal(new Set(first).size, 3);
  assert.deepEqual(
    second,
    first.map((key) => key.replace(/\.0$/, '.1')),
  );
  assert.equal(proxy.requests[0].headers.prefer, 'chained-keys');
  assert.deepEqual(routesOf(proxy), ['batches', 'batches']);
  assert.deepEqual(await Promise.all(range(3).map((n) => stored(`${bus}.${n}`))), [
    ['a\n"é', 1],
    ['a\n"é'],
    ['a\n"é', 1, 2],
  ]);
}

export async function aLateResultHoldsUpOnlyItsOwnPublisher(bus) {
  const proxy = await startProxy();
  let release;
  proxy.faults.push((response, pass) =>
    pass(async (reply) => {
      const lines = parseLines(await text(reply)).sort((a, b) => b.line - a.line);
      const results = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
      response.writeHead(200, NDJSON).write(results.slice(0, -9));
      release = () => response.end(results.slice(-9));
    }),
  );
  let isSlowDone = false;
  const slow = proxy.client.publisher(`${bus}.slow`).pipe('t', [1]);
  void slow.then(() => (isSlowDone = true));
  const sendAll = createCrowd(proxy.client, bus, 2);
  for (const round of range(3)) await sendAll(round);
  assert.deepEqual([isSlowDone, routesOf(proxy)], [false, Array(3).fill('batches')]);
  release();
  await slow;
}

export async function aLostAnswerToASharedRequestRepeatsNoEvent(bus) {
  const proxy = await startProxy();
  proxy.faults.push((response, pass) =>
    pass((reply) => text(reply).then(() => response.destroy())),
  );
  const sendAll = createCrowd(proxy.client, bus, 3);
  for (const round of range(2)) await sendAll(round);
  const routes = routesOf(proxy);
  assert.deepEqual([routes[0], routes.at(-1)], ['batches', 'batches']);
  assert.deepEqual(await stored(bus), [0, 0, 0, 1, 1, 1]);
}

export async function sharedRequestsAreLimitedInLinesAndBytes(bus) {
  const proxy = await startProxy();
  for (const [count, data, expected] of [
    [1030, 1, [6, 1024]],
    [10, 'é'.repeat(15_000), [2, 8]],
    [2, 'x'.repeat(33 << 10), [1, 1]],
  ]) {
    await createCrowd(proxy.client, bus, count)(data);
    const lines = proxy.requests.splice(0).map(({ body }) => parseLines(body).length);
    assert.deepEqual(
      lines.sort((a, b) => a - b),
      expected,
    );
  }
}

export async function aSharedRequestOvertakesNoSubscription(bus) {
  const proxy = await startProxy();
  const events = proxy.client.subscribe(bus);
  const held = proxy.hold();
  const { setTimeout } = globalThis;
  // The publishers would otherwise wait for the position for only a second.
  globalThis.setTimeout = (action, ms) => setTimeout(ms === 1000 ? () => {} : action, ms);
  const sending = createCrowd(proxy.client, bus, 2)(1);
  const pass = await held;
  assert.equal(await client.position(bus), '0');
  pass();
  await sending;
  assert.deepEqual(routesOf(proxy), ['bus', 'batches']);
  assert.equal((await events.next()).value.id, 1);
  await events.return();
}

/** Publishes to another bus first, so that the calls of `begin` overlap with that publish. */
async function overlap(sender, bus, begin) {
  const first = sender.publish(`${bus}.first`, 't', 0);
  return (await Promise.allSettled([first, ...begin()])).slice(1);
}

/** Lets the proxy keep each request that `isHeld` selects. Returns the functions that pass them. */
function holdAll(proxy, isHeld) {
  const held = [];
  const fault = (response, pass) => {
    proxy.faults.push(fault);
    if (isHeld(proxy.requests.at(-1))) held.push(Object.assign(() => pass(), { response }));
    else pass();
  };
  proxy.faults.push(fault);
  return held;
}

export async function overlappingPublishesShareARequestAndKeepTheirOutcomes(bus) {
  const proxy = await startProxy();
  const event = { topic: 't', data: 'many' };
  const listCalls = (name) => [
    () => proxy.client.publish(name, 't', 'a\n"é', { key: 'k.1' }),
    () => proxy.client.publish(name, 't', 2, { key: 'k.2', signal: AbortSignal.timeout(1e6) }),
    () => proxy.client.publish(name, 't', 'a\n"é', { key: 'k.1' }),
    () => proxy.client.publish(name, 't', 'other', { key: 'k.1' }),
    () => proxy.client.publish(name, '*', 1, { key: 'topic' }),
    () => proxy.client.publish(name, 't', 1, { key: 'priority', priority: 99 }),
    () => proxy.client.publishMany(name, [event, event]),
    () => proxy.client.publishMany(name, [event, { topic: '*', data: 1 }], { key: 'many' }),
    () => proxy.client.publishMany(name, []),
  ];
  const describe = ({ value, reason }) => value ?? { ...reason };
  const alone = [];
  for (const call of listCalls(`${bus}.alone`)) alone.push(...(await Promise.allSettled([call()])));
  assert.deepEqual(new Set(routesOf(proxy)), new Set(['bus']));
  const shared = await overlap(proxy.client, bus, () => listCalls(bus).map((call) => call()));
  assert.deepEqual(shared.map(describe), alone.map(describe));
  assert.deepEqual(routesOf(proxy).sort(), ['batches', 'bus']);
  assert.deepEqual(await stored(bus), ['a\n"é', 2, 'many', 'many']);
}

export async function publishesAndPublishersRememberOneRefusal(bus) {
  const proxy = await startProxy({ retryMs: 0 });
  const refuse = (response, pass) =>
    proxy.requests.at(-1).path === '/batches' ? answer(403)(response) : pass();
  proxy.faults.push(refuse, refuse);
  for (const round of range(2))
    await Promise.all(range(3).map(() => proxy.client.publish(bus, 't', round)));
  await createCrowd(proxy.client, bus, 2)(2);
  assert.equal(routesOf(proxy).filter((route) => route === 'batches').length, 1);
  assert.deepEqual(await stored(bus), [0, 0, 0, 1, 1, 1, 2, 2]);
}

export async function aSharedPublishWhoseAnswerIsLostIsInDoubtOrRepeated(bus) {
  for (const retryMs of [0, 60_000]) {
    const proxy = await startProxy({ retryMs });
    const lose = (response, pass) =>
      proxy.requests.at(-1).path === '/batches'
        ? pass((reply) => text(reply).then(() => response.destroy()))
        : pass();
    proxy.faults.push(lose, lose);
    const outcomes = await overlap(proxy.client, bus, () =>
      range(2).map((n) => proxy.client.publish(bus, 't', n, { key: `k${n}` })),
    );
    assert.deepEqual(
      outcomes.map(({ value, reason }) => value ?? `${reason.key} ${reason.inDoubt}`),
      retryMs ? [1, 2] : ['k0 true', 'k1 true'],
    );
  }
  assert.deepEqual(await stored(bus), [0, 1]);
}

export async function aSignalEndsOnlyItsOwnPublish(bus) {
  const proxy = await startProxy();
  const held = holdAll(proxy, ({ path }) => path === '/batches');
  const stops = range(5).map(() => new AbortController());
  const publish = (n) => proxy.client.publish(bus, 't', n, { signal: stops[n].signal });
  const abort = (n, call) => {
    stops[n].abort();
    return assert.rejects(call, (error) => error === stops[n].signal.reason);
  };
  let calls;
  const ended = overlap(proxy.client, bus, () => (calls = range(3).map(publish)));
  await abort(0, calls[0]);
  await until(() => held.length === 1);
  await abort(1, calls[1]);
  held[0]();
  assert.deepEqual([(await ended)[2].value, await stored(bus)], [2, [1, 2]]);

  // A request that no call waits for must not keep its connection, and with it the process.
  void overlap(proxy.client, bus, () => (calls = [3, 4].map(publish)));
  await until(() => held.length === 2);
  await Promise.all([abort(3, calls[0]), abort(4, calls[1]), once(held[1].response, 'close')]);
}

export async function aSlowBusHasFewCallsUnderWayAndHoldsUpNoOther(bus) {
  const large = 'x'.repeat(40_000);
  for (const [data, calls, underWay] of [
    [0, 5000, 64],
    [large, 100, 32],
  ]) {
    const proxy = await startProxy();
    const held = holdAll(proxy, ({ body }) => body.includes('"slow"'));
    const countSent = () =>
      proxy.requests.flatMap(({ body }) => body.match(/"slow"/g) ?? []).length;
    const slow = Promise.all(range(calls).map(() => proxy.client.publish(bus, 'slow', data)));
    await until(() => countSent() >= underWay);
    await Promise.all(range(300).map((n) => proxy.client.publish(`${bus}.other`, 't', n)));
    assert.equal(countSent(), underWay);
    proxy.faults.length = 0;
    for (const pass of held) pass();
    assert.equal(new Set(await slow).size, calls);
  }
}

export async function manySlowBusesShareTheCallsUnderWayAndTakeTurns(bus) {
  const proxy = await startProxy();
  const held = holdAll(proxy, () => true);
  const countLines = ({ body }) => body.match(/"slow"/g)?.length ?? 0;
  const countSent = () => proxy.requests.reduce((sum, each) => sum + countLines(each), 0);
  let ended = 0;
  const publish = (name) => proxy.client.publish(name, 'slow', 0).then(() => ended++);
  const backlog = Promise.all(range(8000).map((n) => publish(`${bus}.${n % 600}`)));
  await until(() => countSent() >= 512);
  assert.deepEqual([countSent(), Math.max(...proxy.requests.map(countLines))], [512, 128]);
  const late = publish(`${bus}.late`);
  proxy.faults.length = 0;
  for (const pass of held) pass();
  assert.ok((await late) < 4000);
  await backlog;
}

// @long
export async function aHundredThousandPublishesStayWithinTheLimits(bus) {
  const sockets = [];
  subscribe('net.client.socket', ({ socket }) => sockets.push(socket));
  const statuses = new Set();
  subscribe('http.client.response.finish', ({ response }) => statuses.add(response.statusCode));
  const ids = await Promise.all(
    range(100_000).map((n) => client.publish(`${bus}.${n % 50}`, 't', n)),
  );
  // Only the rate limit may refuse a request.
  statuses.delete(429);
  assert.deepEqual([Math.max(...new Set(ids)), [...statuses]], [2000, [200]]);
  assert.ok(sockets.length <= 64, `${sockets.length}`);
}
