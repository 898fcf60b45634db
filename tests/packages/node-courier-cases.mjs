// SPDX-License-Identifier: LGPL-2.1-or-later
// The publishers of a client share requests. test-node.py runs these as it does those of
// node-cases.mjs.
import assert from 'node:assert/strict';

import { answer, client, range, startProxy, until } from './node-rig.mjs';

const NDJSON = { 'Content-Type': 'application/x-ndjson' };
const stored = async (bus) => (await client.history(bus)).map(({ data }) => data);
const routesOf = ({ requests }) => requests.splice(0).map(({ path }) => path.split('/')[1]);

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
