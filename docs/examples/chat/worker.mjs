// SPDX-License-Identifier: LGPL-2.1-or-later
// Writes the answers of the chat in docs/streaming.md.
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { Client, PermanentFailure } from 'headway-client';
import { Asker, refuseOnStop } from './permission.mjs';

/** Each line has ten numbers, and every second line is indented. */
function token(number) {
  if (number % 10 !== 0) return `${number} `;
  return number % 20 === 0 ? `${number}\n` : `${number}\n    `;
}

/**
 * A stand-in for the model, which counts up to the number in the question. For "9000 lines" or
 * "50 files", it yields the output of a tool instead, as fast as it can. After the word "push", it
 * needs the user's permission.
 */
async function* model(question, signal, mayRun) {
  const [, count = 500, unit] = question.match(/(\d+) ?(\w*)/) ?? [];
  for (let number = 1; number <= count; number++) {
    if (unit === 'lines') yield { line: number };
    else if (unit === 'files') yield { file: 'x'.repeat(100_000) };
    else yield await setTimeout(20, token(number), { signal });
  }
  if (!question.includes('push')) return;
  yield (await mayRun(`git push origin count-to-${count}`)) ? 'Pushed.' : 'Not pushed.';
}

const client = new Client();
refuseOnStop();

async function answer({ id, topic: user, data: { bus, question }, signal }) {
  // A job can run twice after a crash of headwayd, so each run has a topic of its own.
  const run = `${user}.${id}.${randomUUID()}`;
  const asker = new Asker(client, { bus, user, id, signal });
  try {
    const tokens = model(question, signal, asker.ask);
    // A publisher waits as a whole when it is over a rate limit, so answers do not share one.
    await client.publisher(bus).pipe(run, tokens, { joinMs: 50, signal });
  } catch (error) {
    signal.throwIfAborted();
    // Any other error would return the job to the queue while the worker is stopping.
    throw new PermanentFailure('the answer failed', { cause: error });
  } finally {
    asker.close();
  }
  return run;
}

await client.work('questions', 'writers', answer, { concurrency: 500, leaseMs: 5000 });
