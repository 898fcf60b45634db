// SPDX-License-Identifier: LGPL-2.1-or-later
// Implements pipe() of a publisher, which publishes the items of an iterable or a stream.
import { Readable } from 'node:stream';
import type { ReadableStream } from 'node:stream/web';

import { onAbort } from './browser.js';
import { HeadwayError } from './errors.js';
import type { Owner } from './send-buffer.js';
import type { Data } from './types.js';

const JOINED_BYTES_MAX = 64 << 10;

interface Items {
  next(): Promise<{ done?: boolean; value?: unknown }> | IteratorResult<unknown>;
  return?(): unknown;
}

/**
 * Returns an iterator over `source` whose return() closes a stream at once. A stream's own iterator
 * would close it only when the next item has arrived.
 */
function iterate(source: Data): Items {
  if (typeof source?.getReader === 'function') {
    const reader = (source as ReadableStream).getReader();
    return { next: () => reader.read(), return: () => reader.cancel() };
  }
  const start = source?.[Symbol.asyncIterator] ?? source?.[Symbol.iterator];
  if (typeof source === 'string' || typeof start !== 'function')
    throw new HeadwayError(
      'invalid_option',
      'pipe() needs a topic and an iterable, such as a generator, a stream or an array',
    );
  const items: Items = start.call(source);
  if (!(source instanceof Readable)) return items;
  return { next: () => items.next(), return: () => source.destroy() };
}

export interface PipeSetup {
  /** Returns a promise if the event waits for room. */
  send(data: unknown): Promise<void> | undefined;
  /** Asks for the events so far to be sent without waiting for the interval between batches. */
  hurry(): void;
  /** Throws if no further item may be sent. */
  checkOpen(): void;
  joinMs: number;
  signal?: AbortSignal;
}

/** One call of `pipe()`. It reads the items, joins strings, and counts its unsettled events. */
export class Pipe implements Owner {
  readonly topic: string;
  hasFailed = false;
  /** The strings that have been joined since the last event, and are sent when `#timer` fires. */
  held?: { text: string; bytes: number };
  readonly #items: Items;
  #setup!: PipeSetup;
  #source: 'idle' | 'reading' | 'ended' = 'idle';
  #unsettled = 0;
  #room?: Promise<void>;
  /** Runs for `joinMs` after a string was sent. Without it, the next string is sent at once. */
  #timer?: NodeJS.Timeout;
  #onSettled = () => {};
  #reject: (error: unknown) => void = () => {};

  constructor(topic: string, source: unknown) {
    this.topic = topic;
    this.#items = iterate(source);
  }

  async run(setup: PipeSetup): Promise<void> {
    const { signal } = (this.#setup = setup);
    signal?.throwIfAborted();
    const unwatch = onAbort(signal, () => this.#fail(signal?.reason));
    try {
      await new Promise((resolve, reject) => {
        this.#reject = reject;
        this.#copy().then(resolve, reject);
      });
    } finally {
      unwatch();
      clearTimeout(this.#timer);
    }
  }

  /**
   * Closes the iterable unless it has ended. As in a `for` loop, an error from closing is ignored,
   * so that it does not replace the error that has ended the pipe.
   */
  async closeSource(): Promise<void> {
    if (this.#source === 'ended') return;
    const closing = (async () => this.#items.return?.())().catch(() => {});
    // Closing is not awaited during a read, because a waiting generator closes only at its next
    // yield, which may never come.
    if (this.#source === 'idle') await closing;
  }

  settle(error?: unknown): void {
    if (error !== undefined) this.#fail(error);
    if (--this.#unsettled === 0) this.#onSettled();
  }

  sendHeld(): void {
    if (this.held !== undefined) this.#send(this.held.text);
    this.held = undefined;
  }

  #fail(error: unknown): void {
    this.hasFailed = true;
    this.held = undefined;
    this.#reject(error);
  }

  async #copy(): Promise<void> {
    try {
      for (let isFirst = true; !this.hasFailed; isFirst = false) {
        this.#source = 'reading';
        const { done, value } = await this.#items.next();
        this.#source = done ? 'ended' : 'idle';
        if (done || this.hasFailed) break;
        this.#setup.checkOpen();
        this.#add(value);
        if (isFirst) this.#setup.hurry();
        if (this.#room !== undefined) await this.#room;
      }
    } finally {
      this.sendHeld();
      this.#setup.hurry();
      if (this.#unsettled > 0) await new Promise<void>((resolve) => (this.#onSettled = resolve));
    }
  }

  #add(item: unknown): void {
    if (item instanceof Uint8Array)
      throw new HeadwayError(
        'invalid_json',
        "pipe() got bytes; decode them first, with setEncoding('utf8') or a TextDecoderStream",
      );
    if (typeof item !== 'string' || this.#setup.joinMs === 0) {
      this.sendHeld();
      this.#send(item);
    } else if (this.#timer === undefined) {
      this.#send(item);
      this.#startJoining();
    } else {
      const bytes = Buffer.byteLength(item);
      if ((this.held?.bytes ?? 0) + bytes > JOINED_BYTES_MAX) this.sendHeld();
      this.held ??= { text: '', bytes: 0 };
      this.held.text += item;
      this.held.bytes += bytes;
    }
  }

  #startJoining(): void {
    this.#timer = setTimeout(() => {
      this.#timer = undefined;
      if (this.held !== undefined) this.#startJoining();
      this.sendHeld();
    }, this.#setup.joinMs);
  }

  #send(data: unknown): void {
    this.#room = this.#setup.send(data);
    this.#unsettled++;
  }
}
