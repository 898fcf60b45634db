// SPDX-License-Identifier: LGPL-2.1-or-later
// The bounded queue in which a publisher keeps its events until they are published or have failed.
import type { Report } from './reports.js';
const BUFFER_EVENTS_MAX = 8192;
const BUFFER_BYTES_MAX = 4 << 20;
const BATCH_EVENTS_MAX = 4096;
const BATCH_BYTES_MAX = 1 << 20;

/** The pipe that an event comes from. */
export interface Owner {
  /** Once this is true, the pipe's events are no longer sent. */
  readonly hasFailed: boolean;
  settle(error?: unknown): void;
}

export interface Entry {
  /** The number of the event within its publisher, counted from 1. */
  serial: number;
  topic: string;
  json: string;
  bytes: number;
  /** The call of `onError` or `onWarning` that has sent the event, if any. */
  report?: Report;
  owner?: Owner;
}

/** Counts events and bytes against the buffer's limits. One event of any size always fits. */
class Load {
  #events = 0;
  #bytes = 0;

  hasRoomFor({ bytes }: Entry): boolean {
    if (this.#events === 0) return true;
    return this.#events < BUFFER_EVENTS_MAX && this.#bytes + bytes <= BUFFER_BYTES_MAX;
  }

  change({ bytes }: Entry, sign: 1 | -1): void {
    this.#events += sign;
    this.#bytes += sign * bytes;
  }
}

/** The unsettled events of a publisher, oldest first, and the events that wait for room. */
export class SendBuffer {
  readonly #entries: Entry[] = [];
  readonly #load = new Load();
  readonly #waiting = new Map<Entry, () => void>();
  /**
   * The load of the send() calls that wait for room. A pipe needs no such limit, because it awaits
   * room before it reads the next item.
   */
  readonly #overflow = new Load();

  get oldest(): Entry | undefined {
    return this.#entries[0];
  }

  countWanted(): number {
    return [...this.#entries, ...this.#waiting.keys()].filter(isWanted).length;
  }

  accepts(entry: Entry): boolean {
    return entry.owner !== undefined || this.#overflow.hasRoomFor(entry);
  }

  /** Returns a promise only if the event has to wait for room. */
  add(entry: Entry): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#admit(entry)) return undefined;
    if (entry.owner === undefined) this.#overflow.change(entry, 1);
    return new Promise((resolve) => this.#waiting.set(entry, resolve));
  }

  /** The oldest events that fit into a request, with its brackets and commas. */
  peekBatch(): Entry[] {
    let bytes = 1;
    const end = this.#entries.findIndex((entry, index) => {
      bytes += entry.bytes + 1;
      return index === BATCH_EVENTS_MAX || (index > 0 && bytes > BATCH_BYTES_MAX);
    });
    return this.#entries.slice(0, end < 0 ? undefined : end);
  }

  removeOldest(count: number): void {
    for (const entry of this.#entries.splice(0, count)) this.#load.change(entry, -1);
    for (const [entry, proceed] of this.#waiting) {
      if (!this.#admit(entry)) break;
      if (entry.owner === undefined) this.#overflow.change(entry, -1);
      this.#waiting.delete(entry);
      proceed();
    }
  }

  #admit(entry: Entry): boolean {
    if (!this.#load.hasRoomFor(entry)) return false;
    this.#entries.push(entry);
    this.#load.change(entry, 1);
    return true;
  }
}

/** Whether the event is still to be sent. The events of a pipe that has failed are not. */
export function isWanted({ owner }: Entry): boolean {
  return !owner?.hasFailed;
}
