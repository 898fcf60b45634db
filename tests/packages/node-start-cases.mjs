// SPDX-License-Identifier: LGPL-2.1-or-later
// A subscription for new events gets whatever its own client publishes after it was made.
// test-node.py runs these as it does those of node-cases.mjs.
import assert from 'node:assert/strict';

import { Client } from 'headway-client';

import { answer, client, range, startProxy, until, warnings } from './node-rig.mjs';

const probesOf = (proxy) => proxy.requests.filter(({ path }) => path.includes('last=0')).length;

/** Stops the clock of the 1 s for which a publish waits. Returns a function that lets it run out. */
function holdTimeLimit() {
  const { setInterval } = globalThis;
  const held = [];
  globalThis.setInterval = (action, ms, ...rest) => {
    if (ms !== 50) return setInterval(action, ms, ...rest);
    held.push(action);
    return setTimeout(() => {});
  };
  return () => held.splice(0).forEach((tick) => range(20).forEach(tick));
}

async function take(events, count = 1) {
  const taken = [];
  for await (const { topic, lost } of events) if (taken.push([topic, lost]) === count) break;
  return taken.map((pair) => pair.join(' '));
}

export async function noWayToPublishOvertakesASubscription(bus) {
  holdTimeLimit();
  for (const publish of [
    () => client.publish(bus, 'new', 1),
    () => client.publishMany(bus, [{ topic: 'new', data: 1 }]),
    () => client.schedule(bus, 'new', 1, { delayMs: 1 }),
    () => client.request('POST', `/bus/${bus}/topics/new`, { body: 1 }),
    () => client.publisher(bus).send('new', 1),
    () => client.publisher(bus).pipe('new', [1]),
  ]) {
    const after = await client.publish(bus, 'old', 1);
    const events = client.subscribe(bus);
    await publish();
    await until(async () => (await client.history(bus, { after })).length > 0);
    await new Client().publish(bus, 'end', 1);
    assert.deepEqual(await take(events, 2), ['new 0', 'end 0'], String(publish));
  }
}

export async function repliesArriveOnMissingEmptyAndClosedBuses(bus) {
  holdTimeLimit();
  const buses = range(18).map((number) => `${bus}-${number}`);
  await client.createBus(buses[0]);
  await client.publish(buses[1], 'old', 1);
  await client.request('DELETE', `/bus/${buses[1]}`);
  const subscriptions = buses.map((name) => client.subscribe(name));
  await client.publish(bus, 'request', 1);
  for (const [index, name] of buses.entries()) {
    await new Client().publish(name, 'reply', 1);
    assert.deepEqual(await take(subscriptions[index]), ['reply 0']);
  }
}

export async function aPlacedSubscriptionGetsAllValues(bus) {
  holdTimeLimit();
  for (const topic of ['a', 'old', 'b', 'old'])
    await client.publish(bus, topic, 1, { retain: topic !== 'old' });
  for (const fair of [false, true]) {
    const events = client.subscribe(bus, { values: true, fair });
    await client.publish(bus, 'new', 1);
    assert.deepEqual(await take(events, 3), ['a 0', 'b 0', 'new 0']);
  }
}

export async function aTokenForOneTopicPlacesItsSubscription(bus) {
  holdTimeLimit();
  await client.createBus(bus);
  const body = { name: bus, rights: `subscribe ${bus}-replies mine\npublish ${bus}` };
  const proxy = await startProxy({
    token: (await client.request('POST', '/tokens', { body })).token,
  });
  const events = proxy.client.subscribe(`${bus}-replies`, { topics: ['mine'] });
  const forbidden = proxy.client.subscribe('other');
  await proxy.client.publish(bus, 'request', 1);
  await client.publish(`${bus}-replies`, 'mine', 1);
  assert.deepEqual(await take(events), ['mine 0']);
  await assert.rejects(forbidden.next(), { status: 403 });
}

export async function aConnectionThatAPublishOvertakesIsReplaced(bus) {
  holdTimeLimit();
  const proxy = await startProxy();
  const holding = proxy.hold();
  const taking = take(proxy.client.subscribe(bus));
  const pass = await holding;
  proxy.faults.push(answer(503));
  await proxy.client.publish(bus, 'new', 1);
  pass();
  assert.deepEqual([await taking, warnings], [['new 0'], []]);
}

export async function aSubscriptionThatIsNotPlacedInTimeReportsALoss(bus) {
  const runOut = holdTimeLimit();
  const proxy = await startProxy();
  const events = proxy.client.subscribe(bus);
  const holding = proxy.hold();
  const stop = new AbortController();
  const aborted = proxy.client.publish(bus, 'aborted', 1, { signal: stop.signal });
  const publishing = proxy.client.publish(bus, 'missed', 1);
  await holding;
  stop.abort();
  await assert.rejects(aborted, { name: 'AbortError' });
  runOut();
  assert.equal(await publishing, 1);
  const taking = take(events);
  await until(() => warnings.length > 0);
  await proxy.client.publish(bus, 'new', 1);
  assert.deepEqual(await taking, ['new -1']);
}

export async function aBlockedEventLoopDoesNotUseUpTheTimeForPlacing(bus) {
  const proxy = await startProxy();
  // Only the first tick of the clock is real, so that a busy machine cannot use up the others.
  const { setTimeout } = globalThis;
  globalThis.setInterval = (action, ms) => setTimeout(action, ms);
  const events = proxy.client.subscribe(bus);
  proxy.faults.push(answer(503), (response) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
    answer(503)(response);
  });
  await proxy.client.publish(bus, 'first', 1);
  assert.equal(probesOf(proxy), 3);
  assert.deepEqual([await take(events), warnings], [['first 0'], []]);
}

export async function onlySubscriptionsWithoutAPositionCostARequest(bus) {
  holdTimeLimit();
  const proxy = await startProxy();
  await proxy.client.subscribe(bus).return();
  const kept = [{ after: 0 }, { last: 1 }].map((options) => proxy.client.subscribe(bus, options));
  await proxy.client.publish(bus, 'old', 1);
  kept.push(proxy.client.subscribe(bus), proxy.client.subscribe(bus));
  await proxy.client.request('GET', '/health');
  assert.equal(probesOf(proxy), 0);
  await Promise.all(range(9).map(() => proxy.client.publish(bus, 'new', 1)));
  await proxy.client.publish(bus, 'end', 1);
  assert.equal(probesOf(proxy), 1);
  assert.deepEqual(await take(kept.at(-1), 10), [...range(9).map(() => 'new 0'), 'end 0']);
}

export async function aBurstOfRequestsCostsOneProbeForItsBus(bus) {
  holdTimeLimit();
  const proxy = await startProxy();
  const replies = range(20).map(async (number) => {
    const events = proxy.client.subscribe(bus, { topics: [`reply.${number}`] });
    await proxy.client.publish(bus, `reply.${number}`, 1);
    return (await take(events))[0];
  });
  const expected = range(20).map((number) => `reply.${number} 0`);
  assert.deepEqual([await Promise.all(replies), probesOf(proxy)], [expected, 1]);
}
