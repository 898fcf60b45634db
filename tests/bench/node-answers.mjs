// SPDX-License-Identifier: LGPL-2.1-or-later
// node-answers.mjs ROLE LOAD: a producer, the relay or the readers of answers.py, which describes
// the load in JSON. Each prints a line when it is ready, and then reads the time of the start.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const load = JSON.parse(process.argv[3]);
const address = `http://127.0.0.1:${load.port}`;
const topics = Array.from({ length: load.answers }, (_, index) => `answer.${index}`);
const nowUs = () => Number(process.hrtime.bigint()) / 1000;

async function awaitStart() {
  console.log('ready');
  return Number(await once(process.stdin, 'data'));
}

/** A token is the time at which it is due, so a producer that falls behind adds to the delay. */
async function* generate(startUs, index) {
  for (let number = 0; number < load.tokens; number++) {
    const dueUs = Math.round((number + index / load.answers) * load.periodUs);
    const leftMs = (startUs + dueUs - nowUs()) / 1000;
    if (leftMs > 0) await sleep(Math.ceil(leftMs));
    yield `${dueUs} `;
  }
}

async function produce(pipe) {
  const startUs = await awaitStart();
  await Promise.all(topics.map((topic, index) => pipe(topic, generate(startUs, index))));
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
  await produce(async (topic, tokens) => {
    const send = (text) => void connection.xadd(topic, '*', 'data', text);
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
    for (let position = newest?.[0] ?? '0'; ;) {
      const [[, entries]] = await connection.xread('BLOCK', 0, 'STREAMS', topic, position);
      response.write(entries.map(format).join(''));
      position = entries.at(-1)[0];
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

await { headway, redis, relay, read }[process.argv[2]]();
