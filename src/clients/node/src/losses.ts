// SPDX-License-Identifier: LGPL-2.1-or-later
// Reports the events that a publisher has failed to publish, through `onError` or a warning.
import type { Destination } from './batch.js';
import type { HeadwayError } from './errors.js';
import { DEPTH_MAX, report } from './reports.js';
import type { PublisherOptions } from './types.js';

const WARNING_INTERVAL_MS = 10_000;

/** The instances that are holding back a warning, which still has to be given at exit. */
const pending = new Set<Losses>();

export function warnOfAllLosses(): void {
  for (const losses of pending) losses.warn();
}

/** Tells a program about the failed events of send(), even if it never calls flush(). */
export class Losses {
  readonly #to: Destination;
  readonly #onError: PublisherOptions['onError'];
  #count = 0;
  #error?: HeadwayError;
  #remark = '';
  /** Whether a call of warn() is scheduled. Until then, further failures are only counted. */
  #isQuiet = false;

  constructor(to: Destination, onError: PublisherOptions['onError']) {
    this.#to = to;
    this.#onError = onError;
  }

  /**
   * Reports the failure of one event. `isAwaited` says that a flush will throw the error, so no
   * warning is needed. The program's code runs in a microtask, after the whole batch is settled.
   */
  add(error: HeadwayError, isAwaited: boolean, depth: number): void {
    const onError = this.#onError;
    if (onError && depth < DEPTH_MAX) {
      Promise.resolve()
        .then(() => report(() => onError(error), depth + 1))
        .catch((mishap: unknown) => this.#hold(error, `; onError has thrown ${String(mishap)}`));
    } else if (!isAwaited) this.#hold(error);
  }

  #hold(error: HeadwayError, remark = ''): void {
    this.#count++;
    this.#error = error;
    this.#remark = remark;
    pending.add(this);
    if (!this.#isQuiet) queueMicrotask(() => this.warn());
    this.#isQuiet = true;
  }

  /** Drops the pending warning, because a flush is about to throw the error. */
  forget(): void {
    this.#count = 0;
    pending.delete(this);
  }

  warn(): void {
    const count = this.#count;
    this.#isQuiet = count > 0;
    if (count === 0) return;
    this.forget();
    setTimeout(() => this.warn(), WARNING_INTERVAL_MS).unref();
    const { bus, warn } = this.#to;
    const cause = `${this.#error?.message}${this.#remark}`;
    const [noun, verb] = count === 1 ? ['event', 'has'] : ['events', 'have'];
    warn(`${count} ${noun} for bus "${bus}" ${verb} failed: ${cause}`, this.#error);
  }
}
