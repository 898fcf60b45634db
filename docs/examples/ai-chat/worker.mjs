// SPDX-License-Identifier: LGPL-2.1-or-later
// Writes the answers of the chat in docs/ai-sdk.md.
import { randomUUID } from 'node:crypto';
import { convertToModelMessages, streamText, toUIMessageStream } from 'ai';
import { Client, PermanentFailure } from 'headway-client';
import { model } from './model.mjs';

// The visitor can read the chunks of an answer, so they must not quote an error.
const FAILED = 'The answer failed';
const client = new Client();

async function answer({ id, topic: user, data: { bus, question }, signal }) {
  // A job can run twice after a crash of headwayd, so each run has a topic of its own.
  const run = `${user}.${id}.${randomUUID()}`;
  try {
    let failure;
    const { stream } = streamText({
      model,
      messages: await convertToModelMessages(JSON.parse(question)),
      allowSystemInMessages: false,
      abortSignal: signal,
      onError: ({ error }) => (failure = error),
    });
    const chunks = toUIMessageStream({ stream, onError: () => FAILED });
    // A publisher waits as a whole when it is over a rate limit, so answers do not share one.
    await client.publisher(bus).pipe(run, chunks, { signal });
    if (failure) throw failure;
  } catch (error) {
    signal.throwIfAborted();
    // Any other error would return the job to the queue while the worker is stopping.
    throw new PermanentFailure(FAILED, { cause: error });
  }
}

await client.work('questions', 'writers', answer, { concurrency: 100, leaseMs: 5000 });
