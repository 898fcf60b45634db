// SPDX-License-Identifier: LGPL-2.1-or-later
// Reads an event stream, and opens it again at its position when it breaks. The socket is read only
// when the application asks for an event, so the events of a slow reader wait in headwayd.
import { createParser, type EventSourceMessage } from 'eventsource-parser';

import { completeEvent } from './encoding.js';
import { HeadwayError } from './errors.js';
import { Backoff, isTransient, sleep } from './retry.js';
import { type Exchange, retryAfterMs, type Transport } from './transport.js';
import type { Data, Event, ReceivedEvent, Warn } from './types.js';

const SILENT_HEARTBEATS = 4;
const SILENCE_MIN_MS = 2000;
const SILENCE_MAX_MS = 60_000;
/** Above the largest event, and protects from a server that never ends a line. */
const FRAME_CHARACTERS_MAX = 16 << 20;

export interface StreamOptions {
  bus: string;
  path: string;
  /** Whether to wait for new events, and for headwayd without a limit. */
  follows: boolean;
  tracksValues: boolean;
  retryMs: number;
  signal?: AbortSignal;
  warn: Warn;
}

/** Yields the frames of one connection, a batch for each piece that arrives. */
async function* readFrames(exchange: Exchange): AsyncGenerator<EventSourceMessage[]> {
  const response = await exchange.response;
  const opened = performance.now();
  const frames: EventSourceMessage[] = [];
  let heartbeats = 0;
  const parser = createParser({
    onEvent: (frame) => frames.push(frame),
    onComment: () => heartbeats++,
    maxBufferSize: FRAME_CHARACTERS_MAX,
  });
  try {
    exchange.expectData(SILENCE_MAX_MS);
    for await (const piece of response.setEncoding('utf8')) {
      exchange.expectData();
      parser.feed(piece as string);
      yield frames.splice(0);
      const limitMs =
        heartbeats < 2 ? Infinity : (SILENT_HEARTBEATS * (performance.now() - opened)) / heartbeats;
      exchange.expectData(Math.min(Math.max(limitMs, SILENCE_MIN_MS), SILENCE_MAX_MS));
    }
  } catch (error) {
    throw exchange.explain(error);
  }
}

export class Subscription<T> {
  /** Until the first frame, the parameters in the path say where to start. */
  #position?: string;
  #lost = 0;
  readonly #transport: Transport;
  readonly #options: StreamOptions;
  readonly #backoff = new Backoff();
  #failedAt?: number;
  #busExisted = false;
  /**
   * With `values`: the position of each topic's value, to tell which ones were changed or removed
   * during a gap.
   */
  readonly #values = new Map<string, string | undefined>();
  /**
   * While headwayd repeats the values after a gap: the topics that it has not named yet, and the
   * positions delivered since.
   */
  #reset?: { unconfirmed: Set<string>; delivered: Set<string | undefined> };
  /**
   * Meanwhile, the events up to this one are delivered or counted as lost. A new stream reports the
   * gap again.
   */
  #countedId = 0;

  constructor(transport: Transport, options: StreamOptions) {
    this.#transport = transport;
    this.#options = options;
  }

  async *events(): AsyncGenerator<ReceivedEvent<T>, void> {
    const { bus, follows, retryMs, signal, warn } = this.#options;
    for (;;) {
      try {
        return yield* this.#read();
      } catch (error) {
        // Aborting is how a subscription ends, but a history that is cut short must not look
        // complete.
        if (signal?.aborted && follows) return;
        if (signal?.aborted || !isTransient(error)) throw error;
        if (this.#failedAt === undefined && follows)
          warn(`${error.message}; the subscription to bus "${bus}" is waiting to reconnect`, error);
        this.#failedAt ??= performance.now();
        if (!follows && performance.now() - this.#failedAt >= retryMs)
          throw Object.assign(error, { inDoubt: false });
        await sleep(this.#backoff.nextMs(error), signal);
      }
    }
  }

  /** Returns when the stream is complete, and throws if it ends in any other way. */
  async *#read(): AsyncGenerator<ReceivedEvent<T>, void> {
    const { path, signal } = this.#options;
    const headers = [
      'Accept',
      'text/event-stream',
      ...(this.#position === undefined ? [] : ['Last-Event-ID', this.#position]),
    ];
    const exchange = this.#transport.open({ method: 'GET', path, headers, signal });
    try {
      const response = await exchange.response;
      if (
        response.statusCode !== 200 ||
        !response.headers['content-type']?.startsWith('text/event-stream')
      ) {
        await exchange.text();
        throw new HeadwayError(
          'invalid_answer',
          'the answer is not an event stream; is this the address of headwayd?',
        );
      }
      // A stream that is refused for now has the status 200 too, and one notice with the reason.
      const details = { retryAfterMs: retryAfterMs(response) };
      if (details.retryAfterMs === undefined) this.#noteBus('headway-last-id' in response.headers);
      for await (const frames of readFrames(exchange)) {
        for (const frame of frames) {
          signal?.throwIfAborted();
          const event = this.#transport.codec.decode(frame.data) as Event;
          if (event.id === undefined && event.type === 'closed') {
            if (['end', 'bus'].includes(event.data.reason)) return;
            // If a permission has ended, the next request gets the refusal.
            throw new HeadwayError(
              'unavailable',
              `headwayd ended the stream (${event.data.message ?? event.data.reason})`,
              { details },
            );
          }
          this.#failedAt = undefined;
          this.#backoff.reset();
          if (event.id === undefined) yield* this.#heedNotice(event, frame.id);
          else if (!this.#isRepeated(completeEvent(event), frame.id))
            yield this.#deliver(event, frame.id);
          if (event.type === 'session_closed' && this.#options.follows) return;
        }
      }
      throw new HeadwayError('unavailable', 'the event stream has ended unexpectedly');
    } finally {
      exchange.close();
    }
  }

  #noteBus(exists: boolean): void {
    if (this.#busExisted && !exists) this.#noteLoss(-1, 'the bus no longer exists');
    this.#busExisted = exists;
  }

  /** The warning is for the case that no further event comes. */
  #noteLoss(count: number, reason: string): void {
    this.#lost = count < 0 || this.#lost < 0 ? -1 : this.#lost + count;
    this.#options.warn(
      `events of bus "${this.#options.bus}" were lost (${reason}): ${count < 0 ? 'an unknown number' : count}`,
    );
  }

  *#heedNotice({ type, data }: Event, position?: string): Generator<ReceivedEvent<T>> {
    if (type === 'gap') {
      const isRepeated = this.#reset !== undefined && data.count > 0 && data.lastId > 0;
      const count = isRepeated ? Math.min(data.count, data.lastId - this.#countedId) : data.count;
      if (count > 0 || !isRepeated) {
        this.#noteLoss(count > 0 ? count : -1, data.reason);
        this.#countedId = count > 0 ? (data.lastId ?? 0) : 0;
      }
      if (data.valuesReset)
        this.#reset = {
          unconfirmed: new Set(this.#values.keys()),
          delivered: this.#reset?.delivered ?? new Set(),
        };
    } else if (type === 'position' && data.valuesComplete) {
      for (const topic of this.#reset?.unconfirmed ?? [])
        yield this.#deliver({ id: 0, type: 'message', topic, data: null, retain: true });
      this.#reset = undefined;
    }
    this.#advance(position);
  }

  /**
   * The position stays before a gap until its values are complete, so that a new stream repeats
   * them.
   */
  #advance(position?: string): void {
    if (this.#reset === undefined) this.#position = position ?? this.#position;
  }

  #isRepeated({ id, topic, retain }: Event, position?: string): boolean {
    if (this.#reset === undefined) return false;
    const { unconfirmed, delivered } = this.#reset;
    if (retain) unconfirmed.delete(topic);
    const isRepeated = delivered.has(position) || this.#values.get(topic) === position;
    delivered.add(position);
    this.#countedId = Math.max(this.#countedId, id);
    return isRepeated;
  }

  #deliver(event: Event, position?: string): ReceivedEvent<Data> {
    if (this.#options.tracksValues && event.retain) {
      if (event.data === null) this.#values.delete(event.topic);
      else this.#values.set(event.topic, position);
    }
    this.#advance(position);
    const received = Object.assign(event, { lost: this.#lost, position: this.#position });
    this.#lost = 0;
    this.#busExisted = true;
    return received;
  }
}
