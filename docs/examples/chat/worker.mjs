// SPDX-License-Identifier: LGPL-2.1-or-later
// Writes the answers of the chat in docs/streaming.md.
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { Client } from 'headway-client';

/** A stand-in for the model, which counts up to the number in the question. */
async function* model(question, signal) {
  const count = Number(question.match(/\d+/)?.[0] ?? 500);
  for (let number = 1; number <= count; number++)
    yield await setTimeout(20, `${number} `, { signal });
}

const client = new Client();
const publisher = client.publisher('answers');

async function answer({ topic, data, signal }) {
  // A job can run twice after a crash of headwayd, so each run has a topic of its own.
  const run = `${topic}.${randomUUID()}`;
  try {
    await publisher.pipe(run, model(data, signal), { joinMs: 50, signal });
  } catch (error) {
    signal.throwIfAborted();
    // The visitor can read the reason of a failed job, so only the log gets the error.
    console.error(topic, error);
    throw new Error('the answer failed');
  }
  return run;
}

await client.work('questions', 'writers', answer, { concurrency: 50, leaseMs: 5000 });
await publisher.close();
