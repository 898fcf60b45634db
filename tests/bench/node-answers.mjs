// SPDX-License-Identifier: LGPL-2.1-or-later
// node-answers.mjs ROLE LOAD: a producer, the relay or the readers of answers.py, which describes
// the load in JSON. Each prints a line when it is ready, and then reads the time of the start.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const load = JSON.parse(process.argv[3]);
const address = `http://127.0.0.1:${load.port}`;
const topics = Array.from({ length: load.answers }, (_, index) => `answer.${index}`);
const nowUs = () => Number(process.hrtime.bigint()) / 1000;

async function awaitStart() {
  console.log('ready');
  return Number(await once(process.stdin, 'data'));
}

const dueUsOf = (index, number) => Math.round((number + index / load.answers) * load.periodUs);
const timers = new Map();

/** All tokens of one millisecond share a timer, which makes the generator several times cheaper. */
function sleepUntil(atMs) {
  let timer = timers.get(atMs);
  if (timer === undefined) {
    timer = sleep(Math.ceil(atMs - nowUs() / 1000)).then(() => timers.delete(atMs));
    timers.set(atMs, timer);
  }
  return timer;
}

/** A token is the time at which it is due, so a producer that falls behind adds to the delay. */
async function* generate(startUs, index) {
  for (let number = 0; number < load.tokens; number++) {
    const dueUs = dueUsOf(index, number);
    const leftMs = (startUs + dueUs - nowUs()) / 1000;
    if (leftMs > 0) {
      await (load.sharesTimers
        ? sleepUntil(Math.ceil((startUs + dueUs) / 1000))
        : sleep(Math.ceil(leftMs)));
    }
    yield `${dueUs} `;
  }
}

async function produce(pipe) {
  const startUs = await awaitStart();
  await Promise.all(topics.map((topic, index) => pipe(topic, generate(startUs, index))));
}

/** Shows what the generator costs by itself. */
async function discard() {
  await produce(async (_topic, tokens) => {
    for await (const token of tokens) assert(token);
  });
}

async function connectRedis(options) {
  const { Redis } = await import('ioredis');
  const connection = new Redis(load.port, '127.0.0.1', options);
  await once(connection, 'ready');
  return connection;
}

async function headway() {
  const { Client } = await import(`${load.package}/dist/index.js`);
  const client = new Client({ address, token: load.token });
  const shared = client.publisher('bench');
  const publisherOf = (topic) => {
    const bus = load.hasOwnBuses ? topic : 'bench';
    if (load.hasOwnClients) return new Client({ address, token: load.token }).publisher(bus);
    return load.hasOwnBuses ? client.publisher(bus) : shared;
  };
  await produce((topic, tokens) => {
    return publisherOf(topic).pipe(topic, tokens, { joinMs: load.joinMs });
  });
}

/** Joins as `pipe()` does: a token is sent at once, unless an event was sent within `joinMs`. */
async function sendJoined(tokens, send) {
  let held = '';
  let timer;
  const sendHeld = () => {
    timer = held === '' ? undefined : setTimeout(sendHeld, load.joinMs);
    if (held !== '') send(held);
    held = '';
  };
  for await (const token of tokens) {
    held += token;
    if (timer === undefined) sendHeld();
  }
  clearTimeout(timer);
  if (held !== '') send(held);
}

async function redis() {
  const connection = await connectRedis({ enableAutoPipelining: true });
  const trim = load.maxLength ? ['MAXLEN', '~', load.maxLength] : [];
  await produce(async (topic, tokens) => {
    const send = (text) => void connection.xadd(topic, ...trim, '*', 'data', text);
    if (load.joinMs > 0) await sendJoined(tokens, send);
    else for await (const token of tokens) send(token);
  });
}

async function relay() {
  const server = http.createServer(async (request, response) => {
    const topic = new URL(request.url, address).searchParams.get('topic');
    const connection = await connectRedis();
    const format = ([id, [, data]]) => `id: ${id}\ndata: ${JSON.stringify({ data })}\n\n`;
    const [newest] = await connection.xrevrange(topic, '+', '-', 'COUNT', 1);
    response.writeHead(200, { 'Content-Type': 'text/event-stream' }).flushHeaders();
    response.on('close', () => connection.disconnect());
    try {
      for (let position = newest?.[0] ?? '0'; ;) {
        const [[, entries]] = await connection.xread('BLOCK', 0, 'STREAMS', topic, position);
        response.write(entries.map(format).join(''));
        position = entries.at(-1)[0];
      }
    } catch (error) {
      if (!response.destroyed) throw error;
    }
  });
  server.listen(0, '127.0.0.1', () => console.log(server.address().port));
}

/** Resolves when all tokens of one answer have arrived in order. */
function readAnswer(response, onEvent) {
  let [rest, count, lastUs] = ['', 0, -1];
  return new Promise((resolve) => {
    response.setEncoding('utf8').on('data', (piece) => {
      const frames = (rest + piece).split('\n\n');
      rest = frames.pop();
      for (const frame of frames) {
        const tokens = /"data":"([\d ]+) "/.exec(frame)?.[1].split(' ').map(Number);
        if (tokens === undefined) continue;
        for (const dueUs of tokens) {
          assert(dueUs > lastUs);
          lastUs = dueUs;
        }
        onEvent(tokens);
        count += tokens.length;
        if (count === load.tokens) resolve();
      }
    });
  });
}

async function read() {
  const headers = { Authorization: `Bearer ${load.token}` };
  const open = (topic) => {
    const bus = load.hasOwnBuses ? topic : 'bench';
    return http.get(`${address}/bus/${bus}/events?topic=${topic}`, { headers });
  };
  const responses = await Promise.all(topics.map((topic) => once(open(topic), 'response')));
  const startUs = await awaitStart();
  const delays = [];
  let events = 0;
  const onEvent = (tokens) => {
    const atUs = nowUs() - startUs;
    const timedUs = load.countsLateTokens ? tokens[0] : atUs;
    if (timedUs < load.warmUs || timedUs >= load.tokens * load.periodUs) return;
    events++;
    for (const dueUs of tokens) delays.push(atUs - dueUs);
  };
  setTimeout(
    () => assert.fail('tokens are missing'),
    (load.tokens * load.periodUs) / 1000 + 60_000,
  );
  await Promise.all(responses.map(([response]) => readAnswer(response, onEvent)));
  delays.sort((a, b) => a - b);
  const at = (share) => delays[Math.floor(share * delays.length)];
  console.log(JSON.stringify({ tokens: delays.length, events, p50_us: at(0.5), p99_us: at(0.99) }));
}

const DATA = '"data":"';
const SPACE = 0x20;
const QUOTE = 0x22;
const ZERO = 0x30;
const received = Buffer.alloc(65536);

/**
 * Reads an answer from a bare socket, which costs a fraction of what `http.get()` does. Resolves
 * when the stream is open, and then calls `onToken` with the times at which a token was due and has arrived.
 */
function openBare(index, onToken) {
  const topic = topics[index];
  let [head, matched, dueUs, number] = ['', 0, 0, 0];
  const parse = (length) => {
    const atUs = nowUs();
    for (let offset = 0; offset < length; offset++) {
      const byte = received[offset];
      if (matched < DATA.length) {
        matched = byte === DATA.charCodeAt(matched) ? matched + 1 : Number(byte === QUOTE);
      } else if (byte === QUOTE) {
        matched = 0;
      } else if (byte !== SPACE) {
        dueUs = 10 * dueUs + byte - ZERO;
      } else {
        // Python rounds halves differently.
        assert(Math.abs(dueUs - dueUsOf(index, number++)) <= 1, 'a token is lost or repeated');
        onToken(dueUs, atUs);
        dueUs = 0;
      }
    }
  };
  return new Promise((resolve) => {
    let callback = (length) => {
      head += received.toString('latin1', 0, length);
      if (!head.includes('\r\n\r\n')) return;
      assert.match(head, /^HTTP\/1\.. 200/);
      callback = parse;
      resolve();
    };
    const onread = { buffer: received, callback: (length) => callback(length) };
    net
      .connect({ host: '127.0.0.1', port: load.port, onread })
      .on('end', () => assert.fail(`the stream of ${topic} has ended`))
      .write(
        `GET /bus/${topic}/events?topic=${topic} HTTP/1.0\r\nHost: 127.0.0.1:${load.port}\r\n` +
          `Authorization: Bearer ${load.token}\r\n\r\n`,
      );
  });
}

/**
 * Prints whether 99 % of the tokens that are due after the warm-up arrive within `limitUs`, as
 * soon as that is certain. A server that is overloaded may need minutes to deliver the rest.
 */
async function judge() {
  const expected = load.answers * Math.round(load.tokens - load.warmUs / load.periodUs);
  let resolve;
  const verdict = new Promise((settle) => (resolve = settle));
  let [startUs, timely, late] = [0, 0, 0];
  const onToken = (dueUs, atUs) => {
    if (dueUs < load.warmUs) return;
    if (atUs - startUs - dueUs <= load.limitUs) timely++;
    else late++;
    if (late > expected / 100 || timely + late === expected) resolve();
  };
  const unopened = topics.keys();
  const openNext = async () => {
    for (const index of unopened) await openBare(index, onToken);
  };
  // More connections at once could overflow the backlog of the listening socket.
  await Promise.all(Array.from({ length: 64 }, openNext));
  startUs = await awaitStart();
  setTimeout(resolve, (startUs + load.tokens * load.periodUs + load.limitUs - nowUs()) / 1000);
  await verdict;
  console.log(JSON.stringify(expected - timely <= expected / 100));
}

await { headway, redis, discard, relay, read, judge }[process.argv[2]]();
