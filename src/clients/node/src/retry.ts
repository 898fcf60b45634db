// SPDX-License-Identifier: LGPL-2.1-or-later
// Repeats a call by the rules that subscriptions follow too, so that all parts of the client treat
// a struggling server alike.
import timers from 'node:timers';

import { askedMs, Backoff, HeadwayError, isTransient, sleep } from './browser.js';

export { Backoff, isTransient, sleep, TIMER_MAX_MS } from './browser.js';

/**
 * The real setImmediate() is saved here, because a test's fake timers replace it both in the module
 * and as a global, and calls of the client must not wait for fake timers.
 */
const { setImmediate } = timers;

/**
 * Returns when the event loop has polled for input and signals. That takes two immediates, because
 * the first can run before the poll.
 */
export function pollEvents(): Promise<void> {
  return new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
}

export interface RetryPolicy {
  /**
   * How long to keep trying after the first failure, or else until when, by `performance.now()`.
   */
  retryMs?: number;
  deadline?: number;
  /**
   * `read`: the request changes nothing. `idempotent`: repeating it does no harm. `once`: it is
   * repeated only if it has certainly not been carried out.
   */
  effect: 'read' | 'idempotent' | 'once';
  key?: string;
  signal?: AbortSignal;
}

export async function retrying<T>(attempt: () => Promise<T>, policy: RetryPolicy): Promise<T> {
  const { retryMs = 0, effect, key, signal } = policy;
  const backoff = new Backoff();
  let { deadline } = policy;
  let isInDoubt = false;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!(error instanceof HeadwayError) || signal?.aborted) throw error;
      // The refusal of a later attempt says nothing about an earlier one.
      isInDoubt ||= effect !== 'read' && error.inDoubt;
      deadline ??= performance.now() + retryMs;
      const leftMs = deadline - performance.now();
      if (isTransient(error) && leftMs > askedMs(error) && !(isInDoubt && effect === 'once')) {
        await sleep(Math.min(backoff.nextMs(error), leftMs), signal);
        continue;
      }
      if (isInDoubt) error.message += '; the request may have taken effect';
      throw Object.assign(error, { inDoubt: isInDoubt, key });
    }
  }
}
