// SPDX-License-Identifier: LGPL-2.1-or-later
// Connects useChat to the back end of docs/streaming.md, and reads the answers from headwayd.
import { createUIMessageStream } from 'ai';
import { subscribe } from 'headway-client/browser';
import { call } from './public/api.js';

export const LOST = 'The answer is no longer available';
const INTERRUPTED = 'The answer was interrupted. Some or all of this turn may have run.';

function follow({ bus, topic, after }, abortSignal) {
  const ticket = () => call('ticket');
  const loss = new AbortController();
  const signal = AbortSignal.any([abortSignal, loss.signal]);
  const topics = [topic, `${topic}.*`];
  const onLoss = () => loss.abort();
  const options = { ticket, topics, after, signal, onLoss, pauseWhenHidden: true };
  async function execute({ writer }) {
    let run;
    for await (const event of subscribe(`/bus/${bus}/events`, options)) {
      if (event.type === 'job_cancelled') return;
      if (event.type === 'job_failed' && event.data.reason === 'lease_expired') {
        throw new Error(INTERRUPTED);
      }
      if (['job_failed', 'job_done'].includes(event.type)) throw new Error('The answer failed');
      if (event.type !== 'message') continue;
      // useChat cannot take text back, so only the first run counts, and it must reach its end.
      run ??= event.topic;
      if (event.topic !== run) continue;
      writer.write(event.data);
      if (['finish', 'error'].includes(event.data.type)) return;
    }
    if (!abortSignal.aborted) throw new Error(LOST);
  }
  return createUIMessageStream({ execute, onError: (error) => error.message });
}

/** `answer` is the latest one of the conversation, if it has any. */
export function createTransport(answer) {
  return {
    async sendMessages({ messages, abortSignal }) {
      answer = call('ask', JSON.stringify(messages));
      return follow(await answer, abortSignal);
    },
    reconnectToStream: async ({ abortSignal }) =>
      answer ? follow(await answer, abortSignal) : null,
    stop: async () => call('stop', (await answer).id),
  };
}
