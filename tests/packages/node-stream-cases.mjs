// SPDX-License-Identifier: LGPL-2.1-or-later
// Subscriptions, of the client and of headway-client/browser. test-node.py runs these as it does
// those of node-cases.mjs.
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { queryObjects } from 'node:v8';

import { subscribe } from 'headway-client/browser';

import { answer, client, ORIGIN, range, startProxy, until, warnings } from './node-rig.mjs';

const STREAM = { 'Content-Type': 'text/event-stream' };
const NO_ROUTE = answer(404, '404 page not found');
const DONE = { value: undefined, done: true };
const take = async (events) => (await events.next()).value;
const notice = (position, type, data) =>
  `id: ${position}\ndata: ${JSON.stringify({ type, data })}\n\n`;
const event = (id) => `id: ${id}@e\ndata: {"id":${id},"type":"t","data":${id}}\n\n`;
const stream = (...frames) => answer(200, frames.join(''), { ...STREAM, 'Headway-Last-Id': 9 });

function untilSubscribers(bus, count) {
  return until(async () => (await client.request('GET', `/bus/${bus}`)).subscribers === count);
}

/** Returns a proxy with the URL of the bus, and both kinds of subscribe() through it. */
async function setUp(bus, count = 0) {
  await client.createBus(bus, { ringSize: 3 });
  await client.publisher(bus).pipe('t', range(count));
  const proxy = await startProxy();
  const url = `${proxy.address}/bus/${bus}/events`;
  const readers = [
    (options) => proxy.client.subscribe(bus, options),
    (options) => subscribe(url, options),
  ];
  return { proxy, url, readers };
}

export async function aMissingBeginningIsToldFirst(bus) {
  const { readers } = await setUp(bus, 5);
  for (const read of readers) {
    const events = read({ after: 0 });
    const [first, second] = [await take(events), await take(events)];
    assert.deepEqual([first.truncated, first.lost, second.truncated], [true, 0, false]);
    await events.return();
  }
  const [all, none] = [await client.history(bus), await client.history(bus, { types: ['u'] })];
  assert.deepEqual([all.truncated, all[0].truncated, none.truncated, none], [true, true, true, []]);
  assert.equal((await client.history(bus, { last: 2 })).truncated, false);
  assert.equal((await client.history(bus, { last: 4, limit: 1 })).truncated, true);
  assert.deepEqual(warnings, []);
}

// @long
export async function aTruncationDuringTheReplayIsTold(bus) {
  const { proxy } = await setUp(bus, 5);
  const end = notice('5@e', 'closed', { reason: 'end' });
  const replay = stream(event(5), notice('5@e', 'replay_complete', { truncated: true }), end);
  proxy.faults.push((_response, pass) => pass(), replay);
  const events = await proxy.client.history(bus);
  assert.deepEqual([events.truncated, events[0].truncated], [true, true]);
  proxy.faults.push(replay);
  await Readable.from(proxy.client.subscribe(bus, { after: 0 })).toArray();
  assert.match(warnings.join(), /the replay was truncated/);
}

export async function anAnswerAfterAPositionIsWhole(bus) {
  assert.equal(await client.position(bus), '0');
  await setUp(bus, 5);
  const after = await client.position(bus);
  assert.equal(after, (await client.history(bus)).at(-1).position);
  await client.publish(bus, 't', 'new');
  const events = await client.history(bus, { after });
  assert.deepEqual([events.truncated, events[0].data, events[0].lost], [false, 'new', 0]);
}

export async function aClosedBusHasThePositionOfTheNext(bus) {
  const { proxy } = await setUp(bus);
  const body = { error: 'no such bus', code: 'session_not_found', position: '7@c0ffee12' };
  proxy.faults.push(answer(404, JSON.stringify(body)));
  assert.equal(await proxy.client.position(bus), body.position);
}

export async function noNoticeMovesThePositionBack(bus) {
  const { proxy, readers } = await setUp(bus);
  const stale = ['position', 'replay_complete', 'gap', 'closed'].map((type) =>
    notice('1@e', type, { reason: 'stop' }),
  );
  for (const read of readers) {
    proxy.faults.push(
      stream(event(5), ...stale),
      stream(notice('5@e', 'closed', { reason: 'bus' })),
    );
    await Readable.from(read()).toArray();
  }
  assert.equal(proxy.requests[1].headers['last-event-id'], '5@e');
  assert.match(proxy.requests[3].path, /after=5%40e/);
}

export async function theEndOfAStreamMovesThePositionForwardWithinItsEpoch(bus) {
  const { proxy, readers } = await setUp(bus);
  for (const [position, reason, expected] of [
    ['7@e', 'stop', '7@e'],
    ['7@f', 'stop', '5@e'],
    ['7@e', 'expired', '7@e'],
  ]) {
    for (const read of [readers[0], () => readers[1]({ ticket: () => 'hwt_any' })]) {
      proxy.faults.push(
        stream(event(5), notice(position, 'closed', { reason })),
        stream(notice('9@e', 'closed', { reason: 'bus' })),
      );
      await Readable.from(read()).toArray();
      const { headers, path } = proxy.requests.at(-1);
      const after = new URL(path, proxy.address).searchParams.get('after');
      assert.equal(headers['last-event-id'] ?? after, expected);
    }
  }
}

export async function the404OfAProxyIsAnOutageOnceHeadwaydWasReached(bus) {
  const { proxy, readers } = await setUp(bus, 1);
  const calls = [() => proxy.client.position(bus), ...readers.map((read) => () => read().next())];
  for (const call of calls) {
    proxy.faults.push(NO_ROUTE);
    await assert.rejects(call, { status: 404 });
  }
  assert.equal(await proxy.client.position('absent'), '0');
  await assert.rejects(proxy.client.request('HEAD', '/absent'), { status: 404 });
  proxy.faults.push(NO_ROUTE, answer(404, '{"error":"Not Found"}'));
  assert.match(await proxy.client.position(bus), /^1@/);
  proxy.faults.push(NO_ROUTE);
  await assert.rejects(proxy.client.cancelJobs(bus, { all: true }), { status: 503, inDoubt: true });
  await proxy.client.work(bus, 'g', () => proxy.faults.push(NO_ROUTE), { untilEmpty: true });
  assert.equal(await client.wait(bus, 1), 1);
}

// @long
export async function subscriptionsResumeAfterTheAnswersOfAProxy(bus) {
  const { proxy, readers } = await setUp(bus, 1);
  for (const read of readers) {
    const events = read({ after: await client.position(bus), topics: ['t'] });
    for (const fault of [answer(502), NO_ROUTE, answer(200, '', STREAM)]) {
      proxy.faults.push(fault);
      proxy.cut();
      await client.publish(bus, 'other', 0);
      const id = await client.publish(bus, 't', '😀'.repeat(50_000));
      const received = await take(events);
      assert.deepEqual([received.id, received.lost, received.data], [id, 0, '😀'.repeat(50_000)]);
    }
    await events.return();
  }
}

export async function onlyASubscriptionOutlastsEvery5xxOfAProxy(bus) {
  const { proxy, readers } = await setUp(bus, 1);
  for (const read of readers) {
    proxy.faults.push(answer(500, '<html>'), answer(599, '{"code":"down"}'));
    const events = read({ after: 0 });
    assert.equal((await take(events)).id, 1);
    const own = answer(500, '{"error":"broken","code":"failed"}');
    proxy.faults.push(answer(521, '{"error":"down"}'), own);
    proxy.cut();
    await assert.rejects(events.next(), { status: 500, code: 'failed' });
  }
  proxy.faults.push(answer(521));
  await assert.rejects(proxy.client.publish(bus, 't', 1), { status: 521 });
  proxy.faults.push((_response, pass) => pass(), answer(521));
  await assert.rejects(proxy.client.history(bus), { status: 521 });
}

export async function aQuietSubscriptionCanBeEnded(bus) {
  const { proxy, readers } = await setUp(bus);
  for (const read of readers) {
    const stop = new AbortController();
    const [unused, piped, ...others] = range(5).map(() => read({ signal: stop.signal }));
    const readable = Readable.from(piped).resume();
    const waits = others.map((events) => events.next());
    await untilSubscribers(bus, 4);
    assert.equal(String(unused[Symbol.asyncIterator]()), '[object AsyncGenerator]');
    assert.deepEqual([await unused.return(), await unused.next()], [DONE, DONE]);
    readable.destroy();
    assert.deepEqual(await others[0].return(7), { value: 7, done: true });
    await assert.rejects(others[1].throw(new RangeError()), RangeError);
    await untilSubscribers(bus, 1);
    stop.abort();
    assert.deepEqual(await Promise.all(waits), [DONE, DONE, DONE]);
    await untilSubscribers(bus, 0);
    assert.deepEqual(getEventListeners(stop.signal, 'abort'), []);
  }
  assert.deepEqual([proxy.requests.length, warnings], [8, []]);
}

export async function aPageEndsAfterAGarbageCollection(bus) {
  const { proxy, url } = await setUp(bus, 1);
  const open = subscribe(url, { after: 0 });
  await take(open);
  const waiting = open.next();
  await untilSubscribers(bus, 1);
  queryObjects(Request); // collects the garbage
  assert.deepEqual([await open.return(), await waiting], [DONE, DONE]);
  await untilSubscribers(bus, 0);

  const arrival = new Promise((resolve) => proxy.faults.push(resolve));
  const unanswered = subscribe(url);
  const first = unanswered.next();
  const response = await arrival;
  queryObjects(Request);
  assert.deepEqual([await unanswered.return(), await first], [DONE, DONE]);
  await until(() => response.destroyed);
}

export async function aPageRenewsARefusedTicketOnce(bus) {
  const { proxy, url } = await setUp(bus, 1);
  const good = await client.createTicket(bus, ORIGIN);
  const expired = stream(notice('0@e', 'closed', { reason: 'expired' }));
  const tickets = ['hwt_wrong', good, good, 'hwt_wrong', 'unused'];
  const events = subscribe(url, { after: 0, ticket: async () => tickets.shift() });
  assert.equal((await take(events)).id, 1);
  const expire = () => proxy.faults.push(expired) && proxy.cut();
  expire();
  await client.publish(bus, 't', 1);
  assert.equal((await take(events)).id, 2);
  expire();
  await assert.rejects(events.next(), { status: 401 });
  assert.deepEqual(tickets, ['unused']);
  proxy.faults.push(expired);
  await assert.rejects(subscribe(url, { ticket: good }).next(), /the ticket has expired/);
  await assert.rejects(subscribe(url, { ticket: assert.fail }).next(), assert.AssertionError);
  const stuck = subscribe(url, { ticket: () => new Promise(() => {}) });
  assert.deepEqual(await Promise.all([stuck.next(), stuck.return()]), [DONE, DONE]);
}

export async function aPageRepeatsAFailedRenewalForSomeTime(bus) {
  const { proxy, url } = await setUp(bus, 1);
  const good = () => client.createTicket(bus, ORIGIN);
  const away = () => Promise.reject(new RangeError('the application is restarting'));
  const expired = stream(notice('0@e', 'closed', { reason: 'expired' }));
  const calls = [good, away, () => '', good];
  const events = subscribe(url, { after: 0, ticket: () => (calls.shift() ?? away)() });
  proxy.faults.push(expired);
  assert.equal((await take(events)).id, 1);
  const { setTimeout } = globalThis;
  calls.push(() => {
    globalThis.setTimeout = (wake, _ms, ...rest) => setTimeout(wake, 0, ...rest);
    return away();
  });
  proxy.faults.push(expired);
  proxy.cut();
  await assert.rejects(events.next(), RangeError);
}

export async function aPageLearnsOfALossThatNoEventFollows(bus) {
  const { url } = await setUp(bus, 5);
  const losses = [];
  for (const after of [0, (await client.position(bus)).replace('5', '1')]) {
    const stop = new AbortController();
    const onLoss = (loss) => losses.push(loss) && stop.abort();
    const events = subscribe(`${url}?types=rare`, { after, signal: stop.signal, onLoss });
    assert.deepEqual(await events.next(), DONE);
  }
  assert.deepEqual(losses[0], { lost: 0, truncated: true });
  assert.deepEqual([losses.length, losses[1].lost !== 0, losses[1].truncated], [2, true, false]);
}

export async function aReturnToAClosingBusIsALoss(bus) {
  await client.createBus(bus);
  await client.publishMany(
    bus,
    range(200).map(() => ({ topic: 't', data: 'x'.repeat(10_000) })),
  );
  const after = (await client.position(bus)).replace('200', '1');
  const url = `${(await startProxy()).address}/bus/${bus}/events`;
  // The bus is closing until this subscriber has read its events, or for 5 s.
  const slow = connect(client.address.replace('http+unix:', ''));
  slow.write(`GET /bus/${bus}/events?after=0 HTTP/1.1\r\nHost: localhost\r\n\r\n`);
  await once(slow, 'readable');
  await client.request('DELETE', `/bus/${bus}`);
  const refusal = await (await fetch(url)).text();
  slow.destroy();
  assert.match(refusal, /"reason":"bus"/);

  // The proxy repeats that answer, so that the rest does not have to finish within the 5 s.
  const proxy = await startProxy();
  const [unknown, truncated] = [[{ lost: -1, truncated: false }], [{ lost: 0, truncated: true }]];
  for (const [query, options, earlier, expected] of [
    ['', { after }, [], unknown],
    [`after=${after}`, {}, [], unknown],
    [`lastEventId=${after}`, { after: 0 }, [], unknown],
    ['', {}, [stream(event(1))], unknown],
    ['after=0', {}, [], truncated],
    ['', {}, [], []],
    ['', { after }, [stream(event(2), notice('2@e', 'closed', { reason: 'bus' }))], []],
  ]) {
    const losses = [];
    proxy.faults.splice(0, Infinity, ...earlier, answer(200, refusal, STREAM));
    const events = subscribe(`${proxy.address}/bus/${bus}/events?${query}`, {
      ...options,
      onLoss: (loss) => losses.push(loss),
    });
    assert.equal((await Readable.from(events).toArray()).length, earlier.length);
    assert.deepEqual(losses, expected, query);
  }
  proxy.faults.splice(0, Infinity, answer(200, refusal, STREAM));
  assert.deepEqual(await proxy.client.subscribe(bus, { after }).next(), DONE);
  assert.match(warnings.join(), /were lost \(the bus was closed\)/);
}

export async function aPageWithMaxQueuedLearnsOfLosses(bus) {
  const { url } = await setUp(bus, 9);
  const start = (await client.position(bus)).replace('9', '0');
  for (const [query, lost, truncated] of [
    ['after=2', 4, false],
    [`after=${start}`, 6, false],
    ['after=0', 0, true],
    ['last=5', 0, true],
    ['after=99', -1, false],
    ['after=2@c0ffee12', -1, false],
  ]) {
    const losses = [];
    const onLoss = (loss) => losses.push(loss);
    const events = subscribe(`${url}?maxQueued=16&${query}`, { onLoss });
    const first = await take(events);
    assert.deepEqual([first.id, first.lost, first.truncated], [7, lost, truncated], query);
    assert.deepEqual(losses, [{ lost, truncated }], query);
    await events.return();
  }
}

export async function aPageWithMaxQueuedLearnsOfAReplayThatWasCutShort(bus) {
  await client.createBus(bus, { replayBudgetBytes: 4096 });
  await client.publisher(bus).pipe('t', Array(9).fill('x'.repeat(1000)));
  const stop = new AbortController();
  const onLoss = (loss) => stop.abort(loss);
  const url = `${(await startProxy()).address}/bus/${bus}/events?maxQueued=16&after=0`;
  await Readable.from(subscribe(url, { onLoss, signal: stop.signal })).toArray();
  assert.deepEqual(stop.signal.reason, { lost: -1, truncated: false });
}

export async function noParameterOfTheUrlRepeatsEvents(bus) {
  await client.createBus(bus);
  for (const n of range(4)) await client.publish(bus, `t${n}`, n, { retain: true });
  const proxy = await startProxy();
  const cutAfterAnEvent = (response, pass) =>
    pass((reply) => {
      let text = '';
      reply.on('data', (piece) => {
        const [start] = /^[^]*?"type":"message".*\n(.+\n)?\n/.exec((text += piece)) ?? [];
        if (start && !response.headersSent) response.writeHead(200, reply.headers).end(start);
      });
    });
  const starts = ['lastEventId=0', 'after=0', 'last=4', 'since=1h', 'values=1'];
  const ways = ['', 'fair=1', 'mode=routed', 'mode=broadcast', 'maxQueued=16'];
  const read = async (query) => {
    const ids = [];
    for await (const { id, seq } of subscribe(`${proxy.address}/bus/${bus}/events?${query}`))
      if (ids.push(seq ?? id) === 3) break;
    assert.deepEqual(ids, [1, 2, 3], query);
  };
  proxy.faults.push(...Array(1000).fill(cutAfterAnEvent));
  await Promise.all(starts.flatMap((start) => ways.map((way) => read(`${start}&${way}`))));
}

export async function noNoticeMovesAPageBackFromThePositionInItsUrl(bus) {
  const { proxy, url } = await setUp(bus);
  for (const name of ['after', 'lastEventId']) {
    proxy.faults.push(stream(notice('1@e', 'position', {})), stream(event(6)));
    const events = subscribe(`${url}?${name}=5@e`);
    await take(events);
    await events.return();
    assert.match(proxy.requests.at(-1).path, /=5(@|%40)e$/);
  }
}

export async function aHistoryWithMaxQueuedEnds(bus) {
  const { url } = await setUp(bus, 3);
  for (const query of ['follow=0', 'before=4', 'until=2999-01-01T00:00:00Z']) {
    const events = await Readable.from(subscribe(`${url}?maxQueued=16&${query}`)).toArray();
    assert.equal(events.map(({ id }) => id).join(), '1,2,3');
  }
}

// @long
export async function aPageOutlivesItsTicketsWhileItsBusIsMissing(bus) {
  const { address } = await startProxy();
  let count = 0;
  const ticket = async () => {
    if (++count === 4) await client.publish(bus, 't', 'late');
    return client.createTicket(bus, ORIGIN, { expires: '3s' });
  };
  const events = subscribe(`${address}/bus/${bus}/events`, { ticket, after: 0 });
  assert.equal((await take(events)).data, 'late');
  await events.return();
}

// @long
export async function aPageReplacesADeadConnection(bus) {
  const { proxy, url } = await setUp(bus, 1);
  proxy.faults.push((response) => response.writeHead(200, STREAM).write(':\n\n:\n\n'));
  const events = subscribe(url, { after: 0 });
  assert.equal((await take(events)).id, 1);
  await events.return();
}

export async function aHiddenPageFreesItsConnectionAndLearnsOfLosses(bus) {
  const { proxy, url } = await setUp(bus, 1);
  const page = new EventTarget();
  globalThis.addEventListener = page.addEventListener.bind(page);
  const events = subscribe(`${url}?last=1`);
  await take(events);
  const next = take(events);
  page.dispatchEvent(new Event('pagehide'));
  await untilSubscribers(bus, 0);
  await client.publisher(bus).pipe('t', range(5));
  await sleep(200);
  assert.equal(proxy.requests.length, 1);
  page.dispatchEvent(new Event('pageshow'));
  assert.deepEqual([(await next).id, (await next).lost], [4, 2]);
  await events.return();
  assert.deepEqual(getEventListeners(page, 'pagehide'), []);
}

/** Gives the module a document. Returns a function that hides or shows it. */
function openTab(hidden) {
  const document = (globalThis.document = Object.assign(new EventTarget(), { hidden }));
  return (state) => Object.assign(document, state).dispatchEvent(new Event('visibilitychange'));
}

export async function aHiddenTabPausesOnlyIfAskedTo(bus) {
  const { url } = await setUp(bus, 1);
  const setTab = openTab(false);
  const paused = subscribe(url, { after: 0, pauseWhenHidden: true });
  const plain = subscribe(url, { after: 0 });
  await Promise.all([take(paused), take(plain)]);
  setTab({ hidden: true });
  await untilSubscribers(bus, 1);
  const next = take(paused);
  for (const data of range(5))
    assert.equal(await client.publish(bus, 't', data), (await take(plain)).id);
  setTab({ hidden: false });
  assert.deepEqual([(await next).id, (await next).lost], [4, 2]);
  await Promise.all([paused.return(), plain.return()]);
  assert.deepEqual(getEventListeners(globalThis.document, 'visibilitychange'), []);
}

export async function aTabGetsAPositionBeforeItPauses(bus) {
  const { proxy, url } = await setUp(bus, 1);
  for (const query of ['', '?fair=1', '?values=1']) {
    for (const opensHidden of [true, false]) {
      const setTab = openTab(opensHidden);
      const events = subscribe(url + query, { pauseWhenHidden: true });
      const next = take(events);
      await new Promise((resolve) =>
        proxy.faults.push((response, pass) => {
          if (!opensHidden) setTab({ hidden: true });
          response.on('close', resolve);
          pass();
        }),
      );
      const id = await client.publish(bus, 't', 1);
      setTab({ hidden: false });
      assert.deepEqual([(await next).id, (await next).lost], [id, 0]);
      await events.return();
    }
  }
}

export async function aHiddenTabWithAPositionAsksForNothing(bus) {
  const { url } = await setUp(bus, 1);
  openTab(true);
  const events = subscribe(url, { after: 0, pauseWhenHidden: true, ticket: assert.fail });
  const next = events.next();
  await sleep(0);
  assert.deepEqual(await Promise.all([next, events.return()]), [DONE, DONE]);
}

export async function aTabCatchesUpWithItsValues(bus) {
  const { url } = await setUp(bus);
  const set = (topic, data) => client.publish(bus, topic, data, { retain: true });
  const setTab = openTab(false);
  for (const fair of [false, true]) {
    const topics = ['same', 'changed', 'removed'];
    const events = subscribe(`${url}?values=1`, { topics, fair, pauseWhenHidden: true });
    const read = async () => take(events).then(({ topic, data }) => `${topic}=${data}`);
    for (const topic of topics) await set(topic, 1);
    for (const topic of topics) assert.equal(await read(), `${topic}=1`);
    setTab({ hidden: true });
    await set('changed', 2);
    await set('removed', null);
    await client.publisher(bus).pipe('t', range(5));
    setTab({ hidden: false });
    assert.deepEqual([await read(), await read()], ['changed=2', 'removed=null']);
    await events.return();
  }
}

export async function aTabRenewsATicketThatExpiredBeforeItsFirstUse(bus) {
  const { url } = await setUp(bus, 1);
  const setTab = openTab(false);
  const tickets = ['hwt_expired', 'hwt_expired', await client.createTicket(bus, ORIGIN)];
  const ticket = () => {
    setTab({ hidden: tickets.length === 2 });
    return tickets.shift();
  };
  const events = subscribe(url, { after: 0, ticket, pauseWhenHidden: true });
  const next = take(events);
  await until(() => globalThis.document.hidden);
  setTab({ hidden: false });
  assert.equal((await next).id, 1);
  await events.return();
}

export async function theBrowserModuleStandsAloneAndChecksItsArguments(bus) {
  const code = readFileSync('node_modules/headway-client/dist/browser.js', 'base64');
  const alone = await import(`data:text/javascript;base64,${code}`);
  const { url } = await setUp(bus);
  const mistakes = [
    { topics: [] },
    { topics: 't' },
    { after: null },
    { ticket: '' },
    { onLoss: true },
    { pauseWhenHidden: 'false' },
    { last: 1 },
    7,
  ];
  assert.throws(() => alone.subscribe(`${url}?format=data`), /format=data .* EventSource/);
  for (const call of [[], ['ftp://localhost'], ...mistakes.map((options) => [url, options])])
    await assert.rejects(async () => alone.subscribe(...call).next(), { code: 'invalid_option' });
}

export async function aFairEventHasItsOwnIdAndAPositionThatSkipsNothing(bus) {
  const { readers } = await setUp(bus);
  await client.publish(bus, 'large', 'x'.repeat(20_000), { principal: 'noisy' });
  await client.publish(bus, 'small', 1, { principal: 'quiet' });
  const end = await client.position(bus);
  for (const read of readers) {
    const events = read({ after: 0, fair: true });
    const [first, second] = [await take(events), await take(events)];
    assert.deepEqual([first.id, first.position], [2, end.replace('2@', '0@')]);
    assert.deepEqual([second.id, second.position], [1, end]);
    await events.return();
    assert.throws(() => read({ fair: 'false' }), /fair must be true or false/);
  }
}

export async function aResumedFairStreamRepeatsNothingUntilItsIdsStartAgain(bus) {
  const { proxy, readers, url } = await setUp(bus);
  const turn = (id, seq) => `id: ${id}@e\ndata: {"id":${id},"seq":${seq},"type":"t"}\n\n`;
  const restart = notice('0@e', 'gap', { reason: 'unknown_position' });
  for (const read of [...readers, () => subscribe(`${url}?fair=1`)]) {
    proxy.faults.push(
      stream(turn(1, 1), turn(1, 9), turn(1, 5)),
      stream(turn(2, 2), turn(2, 5), turn(3, 3), turn(3, 9)),
      stream(restart, turn(1, 9), notice('9@e', 'closed', { reason: 'bus' })),
    );
    const events = await Readable.from(read({ fair: true })).toArray();
    assert.equal(events.map(({ seq }) => seq).join(), '1,9,5,2,3,9');
  }
}

export async function aSecondRetrySetsOnlyTheNextPause(bus) {
  const { proxy, readers } = await setUp(bus);
  const [start, spread] = ['retry: 5000000\n', 'retry: 2000000\n'];
  const [stop, end] = ['stop', 'end'].map((reason) => notice('1@e', 'closed', { reason }));
  const pauses = [];
  const setTimer = globalThis.setTimeout;
  globalThis.setTimeout = (wake, ms, ...rest) => {
    if (ms >= 1e6) pauses.push(Math.floor(ms / 1e6));
    return setTimer(wake, ms >= 1e6 ? 0 : ms, ...rest);
  };
  for (const read of readers) {
    proxy.faults.push(
      stream(start, event(1), spread, stop),
      answer(503),
      stream(start, event(2), 'retry: 9e6\n', stop),
      stream(start, spread, event(3)),
      stream(end),
    );
    assert.equal((await Readable.from(read({})).toArray()).length, 3);
    assert.deepEqual(pauses.splice(0), [2, 2]);
  }
  proxy.faults.push((_response, pass) => pass(), stream(start, spread, stop), stream(end));
  await proxy.client.history(bus, { last: 9 });
  assert.deepEqual([pauses, proxy.faults], [[], []]);
}
