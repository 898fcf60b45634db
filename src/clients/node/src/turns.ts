// SPDX-License-Identifier: LGPL-2.1-or-later
// Lets the publishers of a client form their batches at the same moment, which is called a turn, so
// that the batches share a request. A turn never waits for the answer to an earlier one.
import { pollEvents } from './retry.js';

/** The time between two turns that no call waits for. Each turn costs headwayd a disk sync. */
export const TURN_INTERVAL_MS = 10;

export class Turns {
  #next?: Promise<void>;
  #nextAt = 0;
  #endPause?: () => void;

  /** Resolves when the next turn begins. */
  wait(): Promise<void> {
    return (this.#next ??= this.#pause());
  }

  /** Lets the turn that is awaited begin without waiting for TURN_INTERVAL_MS. */
  hurry(): void {
    this.#endPause?.();
  }

  async #pause(): Promise<void> {
    const leftMs = Math.min(this.#nextAt - performance.now(), TURN_INTERVAL_MS);
    if (leftMs > 0) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, Math.ceil(leftMs));
      this.#endPause = resolve;
      await promise;
      clearTimeout(timer);
      this.#endPause = undefined;
    }
    // The events that the program sends in this iteration of the event loop join the turn too.
    await pollEvents();
    this.#next = undefined;
    this.#nextAt = performance.now() + TURN_INTERVAL_MS;
  }
}
