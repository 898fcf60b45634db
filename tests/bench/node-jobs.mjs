// SPDX-License-Identifier: LGPL-2.1-or-later
// node-jobs.mjs PEER ADDRESS MEASUREMENT CONCURRENCY COUNT
//
// A worker whose handler does nothing, with the defaults of its library. PEER is `bullmq`, or the path of the
// installed headway-client. Prints the numbers as JSON.
import { setTimeout as sleep } from 'node:timers/promises';

const [peer, address, measurement] = process.argv.slice(2);
const [concurrency, count] = process.argv.slice(5).map(Number);
const DATA = 'x'.repeat(100);
const CHUNK = 1000;
/** These jobs are not timed, so that the JIT compiler has done its work. */
const WARM = Math.ceil(count / 4);

async function headway() {
  const { Client } = await import(`${peer}/dist/index.js`);
  const client = new Client({ address });
  return {
    publish: () => client.publish('bench', 't', DATA),
    publishMany: (n) => client.publishMany('bench', Array(n).fill({ topic: 't', data: DATA })),
    countDone: async () => (await client.request('GET', '/bus/bench/groups/g')).done,
    work: (handler) => client.work('bench', 'g', handler, { concurrency }),
  };
}

async function bullmq() {
  const { Queue, Worker } = await import('bullmq');
  const connection = { host: '127.0.0.1', port: Number(address) };
  const queue = new Queue('bench', { connection });
  return {
    publish: () => queue.add('t', DATA),
    publishMany: (n) => queue.addBulk(Array.from({ length: n }, () => ({ name: 't', data: DATA }))),
    countDone: () => queue.getCompletedCount(),
    work: (handler) => new Worker('bench', handler, { connection, concurrency }),
  };
}

/** Drains a backlog. The time ends when the server has all acknowledgments. */
async function rate(queue) {
  for (let left = WARM + count; left > 0; left -= CHUNK)
    await queue.publishMany(Math.min(left, CHUNK));
  let started = 0;
  let begin;
  await new Promise((resolve) => queue.work(async () => {
    if (++started === WARM)
      begin = performance.now();
    if (started === WARM + count)
      resolve();
  }));
  while (await queue.countDone() < WARM + count)
    await sleep(1);
  return { jobs_per_s: 1000 * count / (performance.now() - begin) };
}

/** Publishes one job at a time to an idle worker in the same process. */
async function delay(queue) {
  const times = [];
  let onStart;
  queue.work(async () => onStart(performance.now()));
  while (times.length < WARM + count) {
    await sleep(3);
    const begin = performance.now();
    const [start] = await Promise.all([new Promise((resolve) => onStart = resolve), queue.publish()]);
    times.push(1000 * (start - begin));
  }
  const sorted = times.slice(WARM).sort((a, b) => a - b);
  return { p50_us: sorted[Math.floor(count / 2)], p99_us: sorted[Math.floor(count * 0.99)] };
}

console.log(JSON.stringify(await { rate, delay }[measurement](await (peer === 'bullmq' ? bullmq : headway)())));
process.exit(0);
