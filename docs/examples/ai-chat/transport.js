// SPDX-License-Identifier: LGPL-2.1-or-later
// Connects useChat to the back end of docs/streaming.md, and reads the answers from headwayd.
import { createUIMessageStream } from 'ai';
import { call, user } from './public/api.js';
import { bus, readEvents } from './public/stream.js';

const LOST = 'The answer is no longer available';
const INTERRUPTED = 'The answer was interrupted. Some or all of this turn may have run.';
const CHANGED = 'The conversation has changed in another tab. Please ask again.';

/** Writes the chunks of an answer, and returns the message of its error, if it has one. */
async function copyChunks(answer, writer, abortSignal) {
  const loss = new AbortController();
  const signal = AbortSignal.any([abortSignal, loss.signal]);
  const topics = [answer.topic, `${answer.topic}.*`];
  const options = { topics, after: answer.after, signal, onLoss: () => loss.abort() };
  let run;
  for await (const { type, topic, data } of readEvents(options)) {
    if (type === 'job_cancelled') {
      return writer.write({ type: 'message-metadata', messageMetadata: { isStopped: true } });
    }
    if (type === 'job_failed' && data.reason === 'lease_expired') return INTERRUPTED;
    if (['job_failed', 'job_done'].includes(type)) return 'The answer failed';
    if (type !== 'message') continue;
    // useChat cannot take text back, so only the first run counts, and it must reach its end.
    run ??= topic;
    if (topic !== run) continue;
    if (data.type === 'error') return data.errorText;
    writer.write(data);
    if (data.type === 'finish') return;
  }
  return LOST;
}

function readAnswer(answer, abortSignal) {
  async function execute({ writer }) {
    const errorText = await copyChunks(answer, writer, abortSignal);
    if (errorText !== LOST) answer.isRunning = false;
    if (!errorText) return;
    // useChat forgets its error at the next question, after which the answer would look complete.
    writer.write({ type: 'message-metadata', messageMetadata: { errorText } });
    writer.write({ type: 'error', errorText });
  }
  return createUIMessageStream({ execute });
}

export class Transport {
  /** The latest answer that this tab knows, as the application lists it. */
  answer;
  /** Settles when the application has accepted or refused the latest question of this tab. */
  request;
  isAsking = false;

  async sendMessages({ messages, abortSignal }) {
    this.isAsking = true;
    this.request = this.#ask(JSON.stringify(messages)).finally(() => (this.isAsking = false));
    await this.request;
    return readAnswer(this.answer, abortSignal);
  }

  async reconnectToStream({ abortSignal }) {
    return readAnswer(this.answer, abortSignal);
  }

  async #ask(question) {
    // The page can know of a new login before it has removed the previous conversation.
    if (bus !== `answers.${user}`) throw new Error(CHANGED);
    const answer = await call('ask', question, {
      // Even a fresh question carries the conversation, which no other login must get.
      'Chat-User': user,
      // With this key, only one question can follow each answer, whichever tabs send one.
      'Idempotency-Key': `after-${this.answer?.id}`,
    });
    if (answer.question !== question) throw new Error(CHANGED);
    this.answer = answer;
  }
}
