// SPDX-License-Identifier: LGPL-2.1-or-later
import { onAbort } from './browser.js';

/** Runs a limited number of actions at a time, in the order of their arrival. */
export class Semaphore {
  #free: number;
  readonly #waiting = new Set<() => void>();

  constructor(count: number) {
    this.#free = count;
  }

  get isFull(): boolean {
    return this.#free === 0;
  }

  /** `signal` ends the wait for a turn. */
  async run<T>(action: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    if (this.#free > 0) this.#free--;
    else await this.#wait(signal);
    try {
      return await action();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) {
        this.#free++;
      } else {
        this.#waiting.delete(next);
        next();
      }
    }
  }

  #wait(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const proceed = () => {
        unwatch();
        resolve();
      };
      const unwatch = onAbort(signal, () => {
        this.#waiting.delete(proceed);
        unwatch();
        reject(signal?.reason);
      });
      this.#waiting.add(proceed);
    });
  }
}
