// SPDX-License-Identifier: LGPL-2.1-or-later
// Writes the answers of the chat in docs/ai-sdk.md.
import { randomUUID } from 'node:crypto';
import { convertToModelMessages, streamText } from 'ai';
import { Client } from 'headway-client';
import { model } from './model.mjs';

// The visitor can read both the chunks of an answer and the reason of a failed job.
const FAILED = 'The answer failed';
const client = new Client();
const publisher = client.publisher('answers');

async function answer({ topic, data, signal }) {
  try {
    let failure;
    const result = streamText({
      model,
      messages: await convertToModelMessages(JSON.parse(data)),
      allowSystemInMessages: false,
      abortSignal: signal,
      onError: ({ error }) => (failure = error),
    });
    const chunks = result.toUIMessageStream({ onError: () => FAILED });
    // A job can run twice after a crash of headwayd, so each run has a topic of its own.
    await publisher.pipe(`${topic}.${randomUUID()}`, chunks, { signal });
    if (failure) throw failure;
  } catch (error) {
    signal.throwIfAborted();
    console.error(topic, error);
    throw new Error(FAILED);
  }
}

await client.work('questions', 'writers', answer, { concurrency: 50, leaseMs: 5000 });
await publisher.close();
