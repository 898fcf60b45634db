// SPDX-License-Identifier: LGPL-2.1-or-later
// Decides which failures are worth another attempt and when, so that calls, subscriptions and
// workers treat a struggling server alike.
import timers from 'node:timers';

import { onAbort } from './abort.js';
import { hasCode, HeadwayError } from './errors.js';

/**
 * The fake timers of a test replace it, both in the module and as a global, and calls must not wait
 * for them.
 */
const { setImmediate } = timers;
const BACKOFF_MIN_MS = 100;
const BACKOFF_MAX_MS = 3000;
/** A longer timer would fire at once. */
export const TIMER_MAX_MS = 2 ** 31 - 1;

/** A full queue or an exhausted quota also has the status 429, but may last for hours. */
export function isTransient(error: unknown): error is HeadwayError {
  if (!(error instanceof HeadwayError)) return false;
  if (error.status === 429)
    return !hasCode(error, 'bus_full', 'quota_exceeded') || error.details.scope === 'connection';
  return [408, 502, 503, 504].includes(error.status ?? 0) || hasCode(error, 'unavailable', 'busy');
}

/** Returns early if `signal` is aborted. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return signal?.aborted
    ? Promise.resolve()
    : new Promise((resolve) => {
        const wake = () => {
          clearTimeout(timer);
          unwatch();
          resolve();
        };
        const timer = setTimeout(wake, Math.min(ms, TIMER_MAX_MS));
        const unwatch = onAbort(signal, wake);
      });
}

/**
 * Returns when the event loop has looked for input and signals. The first immediate can come before
 * that.
 */
export function pollEvents(): Promise<void> {
  return new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
}

function askedMs(error?: HeadwayError): number {
  return Number(error?.details.retryAfterMs) || 0;
}

export class Backoff {
  #lastMs = 0;

  reset(): void {
    this.#lastMs = 0;
  }

  /** The jitter keeps clients that failed together from returning together. */
  nextMs(error?: HeadwayError): number {
    this.#lastMs = Math.min(Math.max(2 * this.#lastMs, BACKOFF_MIN_MS), BACKOFF_MAX_MS);
    return (askedMs(error) || this.#lastMs) * (1 + Math.random() / 10);
  }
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
