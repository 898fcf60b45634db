// SPDX-License-Identifier: LGPL-2.1-or-later
// node-jobs.mjs PEER ADDRESS MEASUREMENT CONCURRENCY COUNT [WORKERS]
//
// Workers, each with its own client, whose handler does nothing unless MEASUREMENT is `slow`.
// CONCURRENCY is the number of jobs that one of them fetches at once; with 1, it has the defaults of
// its library. For `add` and `bulk`, it is the number of callers. PEER is `bullmq`, `pg-boss`,
// `graphile-worker`, or the path of the installed headway-client. Prints the numbers as JSON.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';

const [peer, address, measurement] = process.argv.slice(2);
const [concurrency, count, workers = 1] = process.argv.slice(5).map(Number);
const DATA = 'x'.repeat(100);
const CHUNK = 1000;
const BULK_JOBS = 50;
const SLOW_JOB_MS = 5;
/** These jobs are not timed, so that the JIT compiler has done its work. */
const WARM = Math.ceil(count / 4);
const QUIET = 'quiet';
/** Longer than Headway's default lease. */
const PATIENCE_S = 70;

async function headway() {
  const { Client } = await import(`${peer}/dist/index.js`);
  const client = new Client({ address });
  return {
    publish: (principal) => client.publish('bench', 't', principal ?? DATA, { principal }),
    publishMany: (n) => client.publishMany('bench', Array(n).fill({ topic: 't', data: DATA })),
    isDone: async (n) => (await client.request('GET', '/bus/bench/groups/g')).done >= n,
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
    isDone: async (n) => (await queue.getCompletedCount()) >= n,
    work: (handler) => new Worker('bench', handler, { connection, concurrency }),
  };
}

async function pgBoss() {
  const { PgBoss } = await import('pg-boss');
  const boss = await new PgBoss(address).start();
  await boss.createQueue('bench');
  const sql = (text) => boss.getDb().executeSql(text);
  // Without the burst option, a worker sleeps after each batch.
  const options =
    concurrency > 1
      ? { batchSize: concurrency, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 }
      : {};
  return {
    publish: (data = DATA) => boss.send('bench', { data }),
    publishMany: (n) => boss.insert('bench', Array(n).fill({ data: { data: DATA } })),
    analyze: () => sql('VACUUM ANALYZE pgboss.job'),
    isDone: async () =>
      (await sql("SELECT FROM pgboss.job WHERE name = 'bench' AND state < 'completed' LIMIT 1"))
        .rows.length === 0,
    work: (handler) =>
      boss.work('bench', options, async (jobs) => {
        await Promise.all(jobs.map((job) => handler(job.data)));
      }),
  };
}

async function graphileWorker() {
  const { Logger, makeWorkerUtils, run } = await import('graphile-worker');
  // The default logger prints a line for each job.
  const shared = { connectionString: address, logger: new Logger(() => () => {}) };
  const utils = await makeWorkerUtils(shared);
  await utils.migrate();
  const sql = (text) => utils.withPgClient((client) => client.query(text));
  const batching = {
    concurrentJobs: 24,
    maxPoolSize: 25,
    localQueue: { size: concurrency },
    completeJobBatchDelay: 0,
    failJobBatchDelay: 0,
  };
  return {
    publish: (data = DATA) => utils.addJob('t', { data }),
    publishMany: (n) => utils.addJobs(Array(n).fill({ identifier: 't', payload: { data: DATA } })),
    analyze: () => sql('VACUUM ANALYZE graphile_worker._private_jobs'),
    isDone: async () =>
      (await sql('SELECT FROM graphile_worker._private_jobs LIMIT 1')).rows.length === 0,
    work: (handler) =>
      run({
        ...shared,
        taskList: { t: handler },
        preset: { worker: concurrency > 1 ? batching : {} },
      }),
  };
}

async function fill(queue, total) {
  for (let left = total; left > 0; left -= CHUNK) await queue.publishMany(Math.min(left, CHUNK));
  // Claim queries need the statistics that autovacuum would have gathered on a server in use.
  await queue.analyze?.();
}

function workOnAll(handler) {
  for (const queue of queues) queue.work(handler);
}

/** The time from `cause()` until `event`, or a lower bound on it. */
function timeUntil(event, cause) {
  const begin = performance.now();
  cause();
  return Promise.race([
    event.then(() => ({ wait_s: (performance.now() - begin) / 1000, gave_up: 0 })),
    sleep(1000 * PATIENCE_S, { wait_s: PATIENCE_S, gave_up: 1 }),
  ]);
}

/** Drains a backlog. The time ends when the server has all acknowledgments. */
async function rate(queue, jobMs = 0) {
  await fill(queue, WARM + count);
  let started = 0;
  let begin;
  await new Promise((resolve) =>
    workOnAll(async () => {
      if (++started === WARM) begin = performance.now();
      if (started === WARM + count) resolve();
      if (jobMs > 0) await sleep(jobMs);
    }),
  );
  while (!(await queue.isDone(WARM + count))) await sleep(1);
  return { jobs_per_s: (1000 * count) / (performance.now() - begin) };
}

const slow = (queue) => rate(queue, SLOW_JOB_MS);

/** Adds jobs to a queue without workers. Each caller awaits one call at a time. */
async function add(queue, size = 1) {
  async function addAll(total) {
    let added = 0;
    const begin = performance.now();
    const call = async () => {
      while (added < total) {
        added += size;
        // Each call comes from a callback of its own, as with the requests of a web server.
        if (concurrency > 1) await setImmediate();
        await (size === 1 ? queue.publish() : queue.publishMany(size));
      }
    };
    await Promise.all(Array.from({ length: concurrency }, call));
    return { jobs_per_s: (1000 * added) / (performance.now() - begin) };
  }
  await addAll(WARM);
  return addAll(count);
}

const bulk = (queue) => add(queue, BULK_JOBS);

/** Publishes one job at a time to an idle worker in the same process. */
async function delay(queue) {
  const times = [];
  let onStart;
  queue.work(async () => onStart(performance.now()));
  while (times.length < WARM + count) {
    await sleep(3);
    const begin = performance.now();
    const [start] = await Promise.all([
      new Promise((resolve) => (onStart = resolve)),
      queue.publish(),
    ]);
    times.push(1000 * (start - begin));
  }
  const sorted = times.slice(WARM).sort((a, b) => a - b);
  return { p50_us: sorted[Math.floor(count / 2)], p99_us: sorted[Math.floor(count * 0.99)] };
}

/**
 * From the publish of another customer's job to its start, once the workers have begun with a
 * backlog.
 */
async function quiet(queue) {
  await fill(queue, count);
  let onQuiet;
  await new Promise((resolve) =>
    workOnAll(async (job) => (job.data === QUIET ? onQuiet() : resolve())),
  );
  return timeUntil(new Promise((resolve) => (onQuiet = resolve)), () => queue.publish(QUIET));
}

/** From SIGKILL for a process that runs a job to the start of that job in this one. */
async function killed(queue) {
  await queue.publish();
  const victim = fork(process.argv[1], [peer, address, 'hold', '1', '1']);
  await once(victim, 'message');
  return timeUntil(new Promise((resolve) => workOnAll(async () => resolve())), () =>
    victim.kill('SIGKILL'),
  );
}

/** The victim of killed(), whose job never ends. */
async function hold(queue) {
  queue.work(() => new Promise(() => process.send('started')));
  await once(process, 'disconnect');
}

const connect = { bullmq, 'pg-boss': pgBoss, 'graphile-worker': graphileWorker }[peer] ?? headway;
const queues = [];
while (queues.length < workers) queues.push(await connect());
const measurements = { rate, slow, add, bulk, delay, quiet, killed, hold };
console.log(JSON.stringify(await measurements[measurement](queues[0])));
process.exit(0);
