// SPDX-License-Identifier: LGPL-2.1-or-later
// Drives the npm package for test-scenarios.py, which describes the protocol.
import { AsyncLocalStorage } from 'node:async_hooks';
import { execFile } from 'node:child_process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

import { Client, PermanentFailure, Postpone, Retry } from 'headway-client';

const client = new Client({ retryMs: Number(process.argv[2]), caFile: process.env.TEST_CA_FILE });
const context = new AsyncLocalStorage();
const stop = new AbortController();
const gates = new Map();
const finished = new Set();

function report({ tag }, kind, members = {}) {
  console.log(JSON.stringify({ tag, kind, ...members }));
}

/** What a held job waits for. */
function gate(id) {
  if (!gates.has(id)) {
    let open;
    const opened = new Promise((resolve) => (open = resolve));
    gates.set(id, { open, opened });
  }
  return gates.get(id);
}

async function handle(command, job) {
  const { id, topic, attempt, data } = job;
  report(command, 'started', { id, topic, attempt, context: context.getStore() });
  context.enterWith('handler');
  if (data.progress !== undefined) job.progress(data.progress);
  if (data.hold) {
    await Promise.race([
      gate(id).opened,
      new Promise((resolve) => job.signal.addEventListener('abort', resolve)),
    ]);
    if (job.signal.aborted) report(command, 'cancelled', { id });
    job.signal.throwIfAborted();
  }
  if (data.hang) await gate(id).opened;
  if (data.postponeMs && !finished.has(id))
    throw new Postpone('busy', { delayMs: data.postponeMs });
  if (data.program) {
    const program = promisify(execFile)('sleep', ['100']);
    report(command, 'program', { pid: program.child.pid });
    await program;
  }
  if (attempt === 1 && data.raise) {
    throw {
      chain: new Error('boom', {
        cause: new AggregateError([new Error('root cause')], 'first cause'),
      }),
      error: new Error('boom'),
      permanent: new PermanentFailure('hopeless'),
      retry: new Retry('later', { delayMs: data.delayMs }),
    }[data.raise];
  }
  return data.result === 'not JSON'
    ? new Map()
    : data.result === 'too large'
      ? 'x'.repeat(70_000)
      : data.result;
}

const operations = {
  publish: ({ bus, topic, data, priority }) => client.publish(bus, topic, data, { priority }),
  schedule: async ({ bus, cron, timeZone }) =>
    (await client.schedule(bus, 't', 1, { cron, timeZone, key: 'k' })).at,
  wait: ({ bus, id, timeoutMs }) => client.wait(bus, id, { timeoutMs }),
  finish({ id }) {
    finished.add(id);
    gate(id).open();
  },
  stop: () => stop.abort(),
  async subscribe(command) {
    for await (const { id, topic, data, lost } of client.subscribe(command.bus, {
      after: command.after,
      values: command.values,
    }))
      report(command, 'event', { id, topic, data, lost });
  },
  work(command) {
    const { bus, group, concurrency, leaseMs, untilEmpty, ownStop, hostHandler } = command;
    if (ownStop || hostHandler) process.on('SIGTERM', () => report(command, 'signal'));
    const options = { concurrency, leaseMs, untilEmpty, signal: ownStop ? stop.signal : undefined };
    return context.run('caller', () =>
      client.work(bus, group, (job) => handle(command, job), options),
    );
  },
};

createInterface({ input: process.stdin })
  .on('close', () => process.exit(0))
  .on('line', async (line) => {
    const command = JSON.parse(line);
    try {
      report(command, 'done', { value: (await operations[command.op](command)) ?? null });
    } catch ({ message, code = null, status = null, inDoubt = false }) {
      report(command, 'error', { message, code, status, inDoubt });
    }
  });
