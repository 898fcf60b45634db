// SPDX-License-Identifier: LGPL-2.1-or-later
// Runs a handler, and turns whatever it returns or throws into an outcome that headwayd accepts.
import { inspect } from 'node:util';

import { completeEvent, toLimitedJson } from './encoding.js';
import { type HeadwayError, PermanentFailure, Retry } from './errors.js';
import type { Outcome } from './outbox.js';
import type { ClientOptions, Event, Handler, Job } from './types.js';

const RESULT_BYTES_MAX = 64 * 1024;
const PROGRESS_BYTES_MAX = 1024;
/** headwayd keeps 4096 bytes. */
const REASON_CHARACTERS_MAX = 4096;

export interface TakenJob {
  receipt: string;
  attempt: number;
  event: Event;
}

/** A reason must be well-formed text without NUL, and anything can be thrown. */
function describe(thrown: unknown): string {
  let text;
  try {
    text = thrown instanceof PermanentFailure || thrown instanceof Retry ? String(thrown.message)
      : thrown instanceof Error || typeof thrown === 'string' ? String(thrown) : inspect(thrown);
  } catch {
    text = 'the handler threw a value that cannot be shown';
  }
  return text.slice(0, REASON_CHARACTERS_MAX).replace(/[\0\p{Surrogate}]/gu, '\ufffd');
}

/** One attempt at a job, from its take to its outcome. */
export class Attempt {
  readonly receipt: string;
  /** JSON text. */
  progress?: string;
  readonly #job: Job;
  /** Made on first use, because it costs more than the rest of a short job. */
  #controller?: AbortController;

  constructor({ receipt, attempt, event }: TakenJob) {
    const { id, topic, data } = completeEvent(event);
    const getSignal = () => (this.#controller ??= new AbortController()).signal;
    this.receipt = receipt;
    this.#job = {
      id, topic, data, attempt, event,
      get signal() {
        return getSignal();
      },
      progress: (value) => {
        this.progress = toLimitedJson('the progress', value, PROGRESS_BYTES_MAX);
      },
    };
  }

  interrupt(reason: HeadwayError): void {
    (this.#controller ??= new AbortController()).abort(reason);
  }

  async run(handler: Handler, warn: NonNullable<ClientOptions['onWarning']>): Promise<Outcome> {
    const { receipt } = this;
    const { id, attempt } = this.#job;
    let hasReturned = false;
    try {
      const value = await handler(this.#job);
      hasReturned = true;
      if (this.#controller?.signal.reason?.code === 'lease_lost')
        warn(`job ${id} has finished after it lost its lease, so it may run twice`);
      return { receipt, result: value === undefined ? undefined : toLimitedJson('the result', value, RESULT_BYTES_MAX) };
    } catch (error) {
      const reason = describe(error);
      // The work is done, and another attempt would repeat it only to get the same result.
      if (hasReturned || error instanceof PermanentFailure) {
        warn(`job ${id} failed and will not be retried: ${reason}`, error);
        return { receipt, nack: { reason, retry: false } };
      }
      if (this.#controller?.signal.aborted) {
        warn(`job ${id} was stopped: ${this.#controller.signal.reason.message}`, error);
        return { receipt, nack: { release: true } };
      }
      warn(`job ${id} failed in attempt ${attempt}: ${reason}`, error);
      return { receipt, nack: { reason, delayMs: error instanceof Retry ? error.delayMs : undefined } };
    }
  }
}
