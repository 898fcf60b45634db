// SPDX-License-Identifier: LGPL-2.1-or-later
// Reads an event stream of Headway, and opens it again at its position when it breaks.
//
//     import { subscribe } from './headway-browser.js';
//     for await (const event of subscribe('/bus/news/events', { ticket, after: 0 })) show(event);
//
// Sites serve this file as it is, so it is plain JavaScript and imports nothing. Only subscribe()
// and HeadwayError are public. The other exports are for the Node.js client, which reads its
// streams with the same code.

/** @import { BrowserSubscribeOptions, Data, Event, ReceivedEvent } from './types.js' */
/** @import { Connection, Frame, Head, Source, StreamOptions } from './stream-types.js' */

const BACKOFF_MIN_MS = 100;
const BACKOFF_MAX_MS = 3000;
/** The longest delay of setTimeout(). A timer with a longer one would fire at once. */
export const TIMER_MAX_MS = 2 ** 31 - 1;
/** How long headwayd may be silent, beyond the time that a request asks it to wait. */
export const SILENCE_MS = 30_000;
const SILENT_HEARTBEATS = 4;
const SILENCE_MIN_MS = 2000;
const SILENCE_MAX_MS = 60_000;
/** The attempts to renew a ticket. With the pauses between them, they take about 30 s. */
const RENEWAL_ATTEMPTS = 15;
/** This limit is above the largest event, and protects against a server that never ends a line. */
export const FRAME_CHARACTERS_MAX = 16 << 20;
/** An error page is cut at this size. */
export const ERROR_PAGE_MAX = 1 << 20;
/** The most ids that `Seen` keeps, which is eight times the events of a default ring. */
const SEEN_MAX = 8 * 65536;

// --- Errors --------------------------------------------------------------------------------------

/** A refusal by headwayd, a failure to reach it, or an argument that cannot be sent. */
export class HeadwayError extends Error {
  /**
   * @param {string | undefined} code
   * @param {string} message
   * @param {import('./stream-types.js').Particulars} [particulars]
   */
  constructor(code, message, { status, details = {}, inDoubt = false, cause } = {}) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = 'HeadwayError';
    /**
     * The code of the HTTP API, such as `bus_full`, or one of the client's own (see README.md). A
     * 401 and a proxy's answer have none.
     * @readonly
     */
    this.code = code;
    /**
     * The HTTP status, if the error is an answer.
     * @readonly
     */
    this.status = status;
    /**
     * The other members of the answer, such as `limit`.
     * @readonly
     */
    this.details = details;
    /** Whether the request may have taken effect all the same. */
    this.inDoubt = inDoubt;
    /**
     * The idempotency key of a publish, with which it can be repeated safely.
     * @type {string | undefined}
     */
    this.key = undefined;
  }
}

/** @type {(error: unknown, ...codes: string[]) => boolean} */
export const hasCode = (error, ...codes) =>
  error instanceof HeadwayError && codes.includes(error.code ?? '');

/**
 * Whether `error` is likely to go away soon, so that the request is worth repeating. A full queue
 * or an exhausted quota does not count: it also has the status 429, but may last for hours.
 * @param {unknown} error
 * @returns {error is HeadwayError}
 */
export function isTransient(error) {
  if (!(error instanceof HeadwayError)) return false;
  if (error.status === 429)
    return !hasCode(error, 'bus_full', 'quota_exceeded') || error.details.scope === 'connection';
  return [408, 502, 503, 504].includes(error.status ?? 0) || hasCode(error, 'unavailable', 'busy');
}

/**
 * Returns the delay in the header Retry-After, which has either seconds or a date.
 * @param {Head} head
 */
function retryAfterMs({ headers }) {
  const text = headers['retry-after'] ?? '';
  const ms = /^\d+$/.test(text) ? 1000 * Number(text) : Date.parse(text) - Date.now();
  return ms > 0 ? ms : undefined;
}

/**
 * The errors for a 5xx answer that lacks the JSON of headwayd. Proxies report an outage with many
 * different statuses, so a subscription reconnects after any of these errors.
 * @type {WeakSet<HeadwayError>}
 */
export const proxyFailures = new WeakSet();

/** Interprets the refusals from one address, which may be that of a proxy. */
export class Endpoint {
  /** Whether headwayd has ever answered there. */
  isReached = false;

  /**
   * @param {Head} head
   * @param {string} text
   */
  refusal(head, text) {
    /** @type {Record<string, unknown>} */
    let body = {};
    try {
      body = { ...JSON.parse(text) };
    } catch {
      // A proxy answers with a page of its own.
    }
    const { error, code, ...details } = body;
    const hasMessage = typeof error === 'string';
    const isOwn = hasMessage && typeof (code ?? details.sessionId) === 'string';
    // headwayd's own answer to a HEAD request has no body, and is recognized by its type.
    const answersHead = text === '' && head.headers['content-type']?.includes('json');
    // Some proxies answer 404 while the container of headwayd is being replaced. If headwayd has
    // answered here before, such a 404 therefore counts as a temporary outage.
    const isOutage = head.statusCode === 404 && this.isReached && !isOwn && !answersHead;
    const status = isOutage ? 503 : (head.statusCode ?? 0);
    const pauseMs = details.retryAfterMs ?? retryAfterMs(head);
    this.isReached ||= isOwn;
    const refusal = new HeadwayError(
      typeof code === 'string' ? code : undefined,
      hasMessage ? error : `the server answered ${head.statusCode} ${head.statusMessage}`,
      {
        status,
        // A proxy cannot know how far the request got, and neither can headwayd when its disk
        // fails.
        inDoubt: status >= 500 && status !== 501,
        details: pauseMs === undefined ? details : { ...details, retryAfterMs: pauseMs },
      },
    );
    if (status >= 500 && !isOwn) proxyFailures.add(refusal);
    return refusal;
  }
}

/**
 * @param {string} text
 * @returns {Data}
 */
export function parseAnswer(text, status = 200) {
  try {
    return JSON.parse(text);
  } catch (cause) {
    const message = 'the answer is not JSON; is this the address of headwayd?';
    throw new HeadwayError('invalid_answer', message, { status, cause });
  }
}

/**
 * Refuses an empty list. In a URL, it would be no parameter at all, and would select everything.
 * @template T
 * @param {string} name
 * @param {readonly T[] | undefined} list
 * @returns {readonly T[] | undefined}
 */
export function checkList(name, list) {
  if (list === undefined || (Array.isArray(list) && list.length > 0)) return list;
  throw new HeadwayError(
    'invalid_option',
    `${name} must be an array that is not empty; omit it to select all`,
  );
}

// --- Waiting -------------------------------------------------------------------------------------

/**
 * Programs share one AbortSignal among many calls, and Node.js warns of a leak at its eleventh
 * listener. So each signal gets one listener, which calls all others.
 * @type {WeakMap<AbortSignal, { listeners: Set<() => void>, notify: () => void }>}
 */
const watches = new WeakMap();

/** @param {AbortSignal} signal */
function watch(signal) {
  /** @type {Set<() => void>} */
  const listeners = new Set();
  const created = { listeners, notify: () => listeners.forEach((listener) => listener()) };
  watches.set(signal, created);
  return created;
}

/**
 * Calls `listener` when `signal` is aborted from now on. Returns a function that undoes this.
 * @param {AbortSignal | undefined} signal
 * @param {() => void} listener
 */
export function onAbort(signal, listener) {
  if (!signal) return () => {};
  const { listeners, notify } = watches.get(signal) ?? watch(signal);
  if (listeners.size === 0) signal.addEventListener('abort', notify);
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0)
      signal.removeEventListener('abort', notify);
  };
}

/**
 * Returns early if `signal` is aborted.
 * @param {number} ms
 * @param {AbortSignal} [signal]
 * @returns {Promise<void>}
 */
export function sleep(ms, signal) {
  if (signal?.aborted) return Promise.resolve();
  return new Promise((resolve) => {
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
 * Returns the pause that the server has asked for with `error`, or 0.
 * @param {HeadwayError} [error]
 */
export function askedMs(error) {
  return Number(error?.details.retryAfterMs) || 0;
}

export class Backoff {
  #lastMs = 0;

  reset() {
    this.#lastMs = 0;
  }

  /**
   * Returns the next delay. Its jitter keeps clients that failed together from retrying together.
   * @param {HeadwayError} [error]
   * @param {number} [pauseMs] what a stream has asked for
   */
  nextMs(error, pauseMs) {
    this.#lastMs = Math.min(Math.max(2 * this.#lastMs, BACKOFF_MIN_MS), BACKOFF_MAX_MS);
    return (askedMs(error) || pauseMs || this.#lastMs) * (1 + Math.random() / 10);
  }
}

// --- Streams -------------------------------------------------------------------------------------

/** Splits Server-Sent Events into frames. */
class FrameParser {
  heartbeats = 0;
  /** The delay before the next connection that the stream has asked for, or 0. */
  pauseMs = 0;
  #hasRetry = false;
  #rest = '';
  /** @type {Frame} */
  #frame = { data: '' };

  /** @param {string} piece */
  feed(piece) {
    const frames = [];
    const lines = piece.split('\n');
    lines[0] = this.#rest + lines[0];
    this.#rest = lines.pop() ?? '';
    for (const line of lines) {
      if (line.startsWith('data:')) this.#frame.data += line.slice('data:'.length);
      else if (line.startsWith('id:')) this.#frame.id = line.slice('id:'.length).trim();
      else if (line.startsWith(':')) this.heartbeats++;
      else if (line.startsWith('retry:')) this.#noteRetry(line.slice('retry:'.length).trim());
      else if (line === '' || line === '\r') {
        if (this.#frame.data !== '') frames.push(this.#frame);
        this.#frame = { data: '' };
      }
    }
    if (this.#rest.length + this.#frame.data.length > FRAME_CHARACTERS_MAX)
      throw new HeadwayError(
        'invalid_answer',
        'an event of the stream is larger than 16 MiB; is this the address of headwayd?',
      );
    return frames;
  }

  /**
   * Takes the delay before the next connection from a `retry:` line. The first such line of a
   * stream is a constant for EventSource, and is ignored. headwayd sends a second one when it
   * stops, so that its subscribers do not all reconnect at once.
   * @param {string} digits
   */
  #noteRetry(digits) {
    if (this.#hasRetry && /^\d{1,9}$/.test(digits)) this.pauseMs = Number(digits);
    this.#hasRetry = true;
  }
}

/**
 * Yields the frames of one connection, a batch for each piece that arrives.
 *
 * The connection counts as broken after a silence of SILENT_HEARTBEATS heartbeats. Their interval
 * is a setting of headwayd, so it is estimated from those that have arrived. The time that the
 * application spends on the frames does not count as silence.
 * @param {Connection} connection
 * @param {FrameParser} parser
 */
async function* readFrames(connection, parser) {
  const opened = performance.now();
  try {
    connection.expectData(SILENCE_MAX_MS);
    for await (const piece of await connection.pieces()) {
      connection.expectData();
      yield parser.feed(piece);
      const { heartbeats } = parser;
      const limitMs =
        heartbeats < 2 ? Infinity : (SILENT_HEARTBEATS * (performance.now() - opened)) / heartbeats;
      connection.expectData(Math.min(Math.max(limitMs, SILENCE_MIN_MS), SILENCE_MAX_MS));
    }
  } catch (error) {
    throw hasCode(error, 'invalid_answer') ? error : connection.explain(error);
  }
}

/**
 * Whether `position` comes before `other`. Positions of different epochs have no order.
 * @param {string} position
 * @param {string} other
 */
function isBefore(position, other) {
  const [id, epoch] = position.split('@');
  const [otherId, otherEpoch = epoch] = other.split('@');
  return epoch === otherEpoch && Number(id) < Number(otherId);
}

/**
 * Returns a string that distinguishes an event from all others. The position alone does not do
 * that: in a fair stream, several events have the same position, and the position of an initial
 * value ends with the id at which the stream began, which differs between connections.
 * @param {Data} event
 * @param {string} [position]
 */
function identify({ seq, _meta }, position) {
  return seq === undefined ? position?.replace(/_\d+$/, '') : `${seq} ${_meta?.serverTimestamp}`;
}

/**
 * The ids that a fair subscription has delivered ahead of its position, and has to skip when
 * headwayd sends them again after a reconnect. A full set forgets its smallest id. That event may
 * then be delivered twice, but none is lost.
 */
class Seen {
  /** @type {number[]} rising */
  #ids = [];
  /** The ids before this index are forgotten. */
  #start = 0;

  /** @param {number} id */
  #findAbove(id) {
    let [low, high] = [this.#start, this.#ids.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (Number(this.#ids[middle]) <= id) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Returns whether the id is new.
   * @param {number} id
   */
  add(id) {
    const place = this.#findAbove(id);
    if (place > this.#start && this.#ids[place - 1] === id) return false;
    // A new smallest id reuses a forgotten element, so that no other ids have to move.
    if (place === this.#start && place > 0) this.#ids[--this.#start] = id;
    else this.#ids.splice(place, 0, id);
    if (this.#ids.length - this.#start > SEEN_MAX) this.forgetUpTo(Number(this.#ids[this.#start]));
    return true;
  }

  /** @param {number} id */
  forgetUpTo(id) {
    this.#start = this.#findAbove(id);
    if (2 * this.#start <= this.#ids.length) return;
    this.#ids = this.#ids.slice(this.#start);
    this.#start = 0;
  }
}

/** Ends a connection that has reached headwayd after a publish of the same client. */
class Overtaken extends Error {}

/**
 * Turns the frames of successive connections into events, and resumes after each interruption.
 *
 * The connection is read only when the application asks for an event, so the events of a slow
 * reader wait in headwayd.
 */
export class Subscription {
  /** Whether the bus no longer has the beginning of what was asked for. */
  isTruncated = false;
  /**
   * Until the first frame, the parameters in the URL say where to start.
   * @type {string | undefined}
   */
  #position;
  /** Undefined once the subscription has taken it into account. */
  #pendingStart;
  #lost = 0;
  #source;
  #options;
  #stop = new AbortController();
  #backoff = new Backoff();
  /** @type {number | undefined} */
  #failedAt;
  #busExisted = false;
  #hasDelivered = false;
  /**
   * With `values`: the identity of each topic's value, to tell which ones were changed or removed
   * during a gap.
   * @type {Map<string, string | undefined>}
   */
  #values = new Map();
  /**
   * While headwayd repeats the values after a gap: the topics that it has not named yet, and the
   * events delivered since.
   * @type {{ unconfirmed: Set<string>, delivered: Set<string | undefined> } | undefined}
   */
  #reset;
  /**
   * While the values are repeated, the events up to this id have been delivered or counted as lost.
   * A new connection reports the gap again, and these events must not be counted twice.
   */
  #countedId = 0;
  /**
   * Set only in a fair stream. A page can also ask for one in its URL, without the option `fair`.
   * @type {Seen | undefined}
   */
  #seen;

  /**
   * @param {Source} source
   * @param {StreamOptions} options
   */
  constructor(source, options) {
    const { after = 0 } = options;
    if (!/^\d+(@[\w-]+)?$/.test(String(after)))
      throw new HeadwayError(
        'invalid_option',
        `after must be an event id or a position, not "${after}"`,
      );
    this.#source = source;
    this.#options = options;
    this.#pendingStart = options.pendingStart;
    if (options.isFair) this.#seen = new Seen();
  }

  /** The position after which the next connection would start, if there is one. */
  get #start() {
    return this.#position ?? this.#options.start ?? this.#options.after?.toString();
  }

  /**
   * Returns the generator of the events. A generator queues return() and throw() behind a pending
   * next(), so both are wrapped to abort that next() first.
   * @returns {AsyncGenerator<ReceivedEvent, void>}
   */
  events() {
    const events = this.#follow();
    for (const name of /** @type {const} */ (['return', 'throw'])) {
      const finish = events[name].bind(events);
      events[name] = (/** @type {Data} */ value) => {
        this.#stop.abort();
        this.#pendingStart?.decide('');
        return finish(value);
      };
    }
    return events;
  }

  async *#follow() {
    const { follows, signal } = this.#options;
    const stop = () => this.#stop.abort(signal?.reason);
    const unwatch = onAbort(signal, stop);
    if (signal?.aborted) stop();
    try {
      for (;;) {
        const parser = new FrameParser();
        try {
          return yield* this.#read(parser);
        } catch (error) {
          // Aborting is how a subscription ends, but a history that is cut short must not look
          // complete.
          if (this.#stop.signal.aborted && follows) return;
          this.#stop.signal.throwIfAborted();
          if (error instanceof Overtaken) continue;
          if (!this.#source.recover?.(error)) await this.#pause(error, parser.pauseMs);
        }
      }
    } finally {
      unwatch();
      stop();
      this.#pendingStart?.decide('');
    }
  }

  /**
   * Waits until the next attempt is due, or throws if there is to be none.
   * @param {unknown} error
   * @param {number} pauseMs what the stream has asked for; a history keeps to `retryMs` instead
   */
  async #pause(error, pauseMs) {
    const { bus, follows, retryMs = 0, warn } = this.#options;
    if (!(error instanceof HeadwayError)) throw error;
    const isOutage = follows && proxyFailures.has(error);
    if (!isOutage && !isTransient(error)) throw error;
    if (this.#failedAt === undefined && follows)
      warn(`${error.message}; the subscription to bus "${bus}" is waiting to reconnect`, error);
    this.#failedAt ??= performance.now();
    if (!follows && performance.now() - this.#failedAt >= retryMs)
      throw Object.assign(error, { inDoubt: false });
    await sleep(this.#backoff.nextMs(error, follows ? pauseMs : 0), this.#stop.signal);
  }

  /**
   * Returns when the stream is complete, and throws if it ends in any other way.
   * @param {FrameParser} parser
   */
  async *#read(parser) {
    const { signal } = this.#stop;
    signal.throwIfAborted();
    if (this.#pendingStart?.position) this.#startAt(this.#pendingStart.position);
    const connection = await this.#source.open(this.#position, signal);
    try {
      const head = await connection.response;
      if (
        head.statusCode !== 200 ||
        !head.headers['content-type']?.startsWith('text/event-stream')
      ) {
        await connection.text();
        throw new HeadwayError(
          'invalid_answer',
          'the answer is not an event stream; is this the address of headwayd?',
        );
      }
      this.#source.endpoint.isReached = true;
      // The status 200 does not prove that the subscription was accepted. A refused stream has that
      // status too, with one notice, and so has the empty stream with which a proxy keeps an
      // EventSource trying.
      let isAccepted = false;
      for await (const frames of readFrames(connection, parser)) {
        for (const frame of frames) {
          signal.throwIfAborted();
          const event = this.#source.decode(frame.data);
          const isNotice = event.id === undefined && !('seq' in event);
          if (isNotice && event.type === 'closed')
            return this.#heedEnd(event, frame.id, head, isAccepted);
          if (!isAccepted) this.#noteAccepted(head);
          isAccepted = true;
          event.topic ??= event.type;
          if ('seq' in event) this.#noteTurn(event, head);
          if (isNotice) yield* this.#heedNotice(event, frame.id);
          else if (this.#testAndMarkSeen(event, frame.id)) this.#advance(frame.id);
          else yield this.#deliver(event, frame.id);
          if (event.type === 'session_closed' && this.#options.follows) return;
        }
      }
      throw new HeadwayError('unavailable', 'the event stream has ended unexpectedly');
    } finally {
      connection.close();
    }
  }

  /**
   * Handles the notice `closed`: returns if the stream is complete, and otherwise throws an error
   * that leads to a reconnect.
   *
   * The position of the notice is adopted, because it skips the last events that did not match.
   * A position of another epoch is not, because it would skip the gap that reports the new epoch.
   * @param {Event} notice
   * @param {string | undefined} position
   * @param {Head} head
   * @param {boolean} isAccepted whether the connection has had other frames
   */
  #heedEnd({ data: { reason, message } }, position, head, isAccepted) {
    const current = this.#start;
    // A bus that is closing refuses new readers, which thus miss its last events.
    if (reason === 'bus' && !isAccepted && current !== undefined) {
      if (current === '0') this.#noteTruncation();
      else this.#noteLoss(-1, 'the bus was closed');
    }
    if (['end', 'bus'].includes(reason)) return;
    if (current && position && isBefore(current, position)) this.#advance(position);
    // If a permission has ended, the next request gets the refusal.
    throw new HeadwayError('unavailable', `headwayd ended the stream (${message ?? reason})`, {
      details: { reason, retryAfterMs: retryAfterMs(head) },
    });
  }

  /** @param {string} position */
  #startAt(position) {
    const [lastId, epoch] = position.split('@');
    // This form asks for all values, and then for the events after `lastId`.
    const wantsValues = this.#options.tracksValues && lastId !== '0';
    this.#position = wantsValues ? `0@${epoch}_${lastId}` : position;
    this.#pendingStart = undefined;
  }

  /**
   * Checks a connection that was opened without a position against the client's publishes.
   * @param {number} lastId of the bus when the connection began, or Infinity if it did not exist
   */
  #heedStart(lastId) {
    const position = this.#pendingStart?.decide('');
    this.#pendingStart = undefined;
    if (position === null)
      this.#noteLoss(-1, 'a publish of this client could not wait for the subscription');
    if (!position || parseInt(position) >= lastId) return;
    this.#startAt(position);
    throw new Overtaken();
  }

  /** @param {Head} head */
  #noteAccepted({ headers }) {
    this.#heedStart(Number(headers['headway-last-id'] ?? Infinity));
    const exists = 'headway-last-id' in headers;
    if (this.#busExisted && !exists) this.#noteLoss(-1, 'the bus no longer exists');
    this.#busExisted = exists;
    this.#failedAt = undefined;
    this.#backoff.reset();
    this.#source.onAccepted?.();
  }

  /**
   * Handles an event of a fair stream, in which `seq` is the event's id and `id` only the position.
   * `id` is replaced only with the option `fair`, because pages that have `fair=1` in their URL
   * rely on the original members.
   * @param {Data} event
   * @param {Head} head
   */
  #noteTurn(event, { headers }) {
    const epoch = headers['headway-epoch'];
    // An event that overtakes event 1 has no position. Position 0 is recorded for it, because a
    // reconnect without a position would start the subscription anew.
    if (event.id === undefined && this.#position === undefined && epoch)
      this.#advance(`0@${epoch.slice(0, 8)}`);
    if (this.#options.isFair) event.id = event.seq;
    this.#seen ??= new Seen();
  }

  /**
   * Adds a loss to `lost` of the next event. It also warns, because no further event may come.
   * @param {number} count
   * @param {string} reason
   */
  #noteLoss(count, reason) {
    const amount = count < 0 ? 'an unknown number' : count;
    this.#lost = count < 0 || this.#lost < 0 ? -1 : this.#lost + count;
    this.#options.warn(`events of bus "${this.#options.bus}" were lost (${reason}): ${amount}`);
    this.#options.onLoss?.({ lost: count, truncated: false });
  }

  /**
   * Records that the beginning of the replay is missing. If events expire during the replay, headwayd
   * may say so after the first event has been delivered. A warning then has to replace its mark.
   */
  #noteTruncation() {
    const { bus, follows, warn, onLoss } = this.#options;
    if (this.isTruncated) return;
    if (this.#hasDelivered && follows)
      warn(`the replay was truncated, because bus "${bus}" no longer has its first events`);
    this.isTruncated = true;
    onLoss?.({ lost: 0, truncated: true });
  }

  /**
   * Handles the notice `state_resync_required`, which a stream with `maxQueued` gets for a gap.
   * @param {Data} data
   */
  #heedResync({ reason, lastDeliveredId, earliestAvailableId }) {
    const count = earliestAvailableId - lastDeliveredId - 1;
    // In a new epoch, such a stream starts over. After a restore, that would repeat events.
    if (reason === 'epoch_reset' && count < 0 && this.#source.dropMaxQueued?.())
      throw new HeadwayError('unavailable', 'the bus has a new epoch');
    if ((this.#start ?? '0') === '0' && reason !== 'replay_budget_exceeded') this.#noteTruncation();
    else this.#noteLoss(reason === 'ring_evicted' ? count : -1, reason);
  }

  /**
   * @param {Event} notice
   * @param {string} [position]
   */
  *#heedNotice({ type, data }, position) {
    if (data?.truncated && ['position', 'replay_complete'].includes(type)) this.#noteTruncation();
    if (type === 'state_resync_required') this.#heedResync(data);
    // After these notices, the ids that were seen may be used again for other events.
    if (data?.reason === 'unknown_position' || type === 'state_resync_required')
      this.#seen?.forgetUpTo(Infinity);
    if (type === 'gap') {
      // The gaps of a fair stream overlap, so their ids do not tell what has been counted.
      const isRepeated =
        this.#reset !== undefined && !this.#seen && data.count > 0 && data.lastId > 0;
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
      // A position that the bus has never had cannot be kept.
      if (data.reason === 'unknown_position') this.#advance(position);
    } else if (type === 'position' && data.valuesComplete) {
      // A topic that headwayd has not repeated lost its value during the gap. The application gets
      // an event with the data null for it, as for any removed value.
      for (const topic of this.#reset?.unconfirmed ?? [])
        yield this.#deliver({ id: 0, type: 'message', topic, data: null, retain: true });
      this.#reset = undefined;
    }
    if (position !== undefined && !isBefore(position, this.#start ?? '0')) this.#advance(position);
  }

  /**
   * Moves the position from which the subscription resumes. It stays before a gap until the values
   * after that gap are complete, so that a new connection repeats them.
   * @param {string} [position]
   */
  #advance(position) {
    if (this.#reset !== undefined || position === undefined) return;
    this.#position = position;
    this.#seen?.forgetUpTo(parseInt(position));
    this.#source.onPosition?.();
  }

  /**
   * Records `event`, and returns whether the application has had it already. That happens when a
   * fair stream resumes, and when headwayd repeats the values after a gap.
   * @param {Data} event
   * @param {string} [position]
   */
  #testAndMarkSeen(event, position) {
    const wasSeen = event.seq !== undefined && !this.#seen?.add(event.seq);
    if (this.#reset === undefined) return wasSeen;
    const { id = 0, topic, retain } = event;
    const identity = identify(event, position);
    const { unconfirmed, delivered } = this.#reset;
    if (retain) unconfirmed.delete(topic);
    if (this.#seen) return wasSeen || this.#values.get(topic) === identity;
    const isRepeated = delivered.has(identity) || this.#values.get(topic) === identity;
    delivered.add(identity);
    this.#countedId = Math.max(this.#countedId, id);
    return isRepeated;
  }

  /**
   * @param {Event} event
   * @param {string} [position]
   * @returns {ReceivedEvent}
   */
  #deliver(event, position) {
    if (this.#options.tracksValues && event.retain) {
      if (event.data === null) this.#values.delete(event.topic);
      else this.#values.set(event.topic, identify(event, position));
    }
    this.#advance(position);
    const received = Object.assign(event, {
      lost: this.#lost,
      position: this.#position,
      truncated: this.isTruncated && !this.#hasDelivered,
    });
    this.#lost = 0;
    this.#busExisted = this.#hasDelivered = true;
    return received;
  }
}

// --- Pages ---------------------------------------------------------------------------------------

/** The globals of a page. A web worker has no `document`, and other runtimes have none of them. */
const page = /** @type {import('./stream-types.js').Page} */ (/** @type {unknown} */ (globalThis));

/**
 * The endpoints by URL without its parameters. They are shared, so that a new subscription knows
 * whether an earlier one has reached headwayd.
 * @type {Map<string, Endpoint>}
 */
const endpoints = new Map();

/**
 * The connections that a browser allows for each origin over HTTP/1.1. Further requests wait
 * without an error.
 */
const CONNECTIONS_MAX = 6;
const UNANSWERED_MS = 5000;
/**
 * The origin of each connection that is open or waits for its answer.
 * @type {Map<FetchConnection, string>}
 */
const origins = new Map();
let hasWarnedOfLimit = false;

/** @param {string} origin of a connection that has no answer yet */
function warnOfLimit(origin) {
  const count = [...origins.values()].filter((other) => other === origin).length;
  if (hasWarnedOfLimit || count <= CONNECTIONS_MAX) return;
  hasWarnedOfLimit = true;
  console.warn(
    `headway: one of ${count} streams to ${origin} has no answer, and over HTTP/1.1 a browser ` +
      `has only ${CONNECTIONS_MAX} connections to a server; use a proxy with HTTP/2, end the ` +
      'subscriptions that you do not need, or read several topics of one bus in one stream',
  );
}

/**
 * A Connection that uses fetch().
 * @implements {Connection}
 */
class FetchConnection {
  #cancel = new AbortController();
  #endpoint;
  /** @type {Promise<Response>} */
  #answer;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #silence;

  /**
   * @param {URL} url
   * @param {Endpoint} endpoint
   */
  constructor(url, endpoint) {
    const request = {
      headers: { Accept: 'text/event-stream' },
      // The cache would make a second tab wait for the answer to the first.
      cache: /** @type {const} */ ('no-store'),
      signal: this.#cancel.signal,
    };
    const unanswered = setTimeout(warnOfLimit, UNANSWERED_MS, url.origin);
    origins.set(this, url.origin);
    this.#endpoint = endpoint;
    this.#answer = fetch(url, request)
      .catch((error) => Promise.reject(this.explain(error)))
      .finally(() => clearTimeout(unanswered));
    this.expectData(SILENCE_MS);
  }

  get response() {
    return this.#answer.then(({ status, statusText, headers }) => ({
      statusCode: status,
      statusMessage: statusText,
      headers: Object.fromEntries(headers),
    }));
  }

  /** A page only reads answers other than streams to report them, so each is cut as an error is. */
  async text() {
    const answer = await this.#answer;
    let text = '';
    try {
      for await (const piece of this.pieces()) if ((text += piece).length >= ERROR_PAGE_MAX) break;
    } catch (error) {
      throw this.explain(error);
    }
    if (!answer.ok) throw this.#endpoint.refusal(await this.response, text);
    return text;
  }

  /** Uses a reader, because not every browser can iterate over a ReadableStream. */
  async *pieces() {
    const reader = (await this.#answer).body?.getReader();
    const decoder = new TextDecoder();
    for (let piece = await reader?.read(); piece?.value; piece = await reader?.read())
      yield decoder.decode(piece.value, { stream: true });
  }

  /** @param {number} [ms] */
  expectData(ms) {
    clearTimeout(this.#silence);
    if (ms === undefined) return;
    const fail = () => this.#cancel.abort(new Error(`no answer for ${Math.round(ms)} ms`));
    this.#silence = setTimeout(fail, ms);
  }

  /** @param {unknown} cause */
  explain(cause) {
    return new HeadwayError('unavailable', `no connection to headwayd: ${cause}`, { cause });
  }

  close() {
    origins.delete(this);
    this.expectData();
    this.#cancel.abort();
  }
}

/**
 * The Source of a subscription in a page. It connects with a valid ticket, and disconnects when the
 * user leaves the page. A browser would keep the connections of a page that was left, and has only
 * six for each server.
 * @implements {Source}
 */
class PageSource {
  decode = parseAnswer;
  #url;
  #ticket;
  #needsTicket;
  #wasRefused = false;
  #isLeft = false;
  #pausesWhenHidden;
  #hasPosition;
  /** @type {FetchConnection | undefined} */
  #connection;
  #isInterrupted = false;
  #wake = () => {};

  /**
   * @param {URL} url
   * @param {BrowserSubscribeOptions['ticket']} ticket
   * @param {boolean} pausesWhenHidden
   */
  constructor(url, ticket, pausesWhenHidden) {
    const address = url.origin + url.pathname;
    this.endpoint = endpoints.get(address) ?? new Endpoint();
    endpoints.set(address, this.endpoint);
    this.#url = url;
    this.#ticket = ticket;
    this.#needsTicket = ticket !== undefined;
    this.#pausesWhenHidden = pausesWhenHidden;
    this.#hasPosition = url.searchParams.has('after');
  }

  /** A hidden tab pauses only once it has a position, or it would miss the events of its pause. */
  get #isPaused() {
    return this.#isLeft || (this.#pausesWhenHidden && this.#hasPosition && page.document?.hidden);
  }

  #interrupt = () => {
    this.#isInterrupted = true;
    this.#connection?.close();
    this.#wake();
  };

  #pauseOrResume = () => {
    if (this.#isPaused) this.#interrupt();
    else this.#wake();
  };

  #onTransition = (/** @type {{ type: string }} */ { type }) => {
    this.#isLeft = type === 'pagehide';
    this.#pauseOrResume();
  };

  /** @param {AbortSignal} signal */
  async #waitForChange(signal) {
    signal.throwIfAborted();
    await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
    this.#isInterrupted = false;
    // Even a new ticket may have expired meanwhile.
    this.#wasRefused = false;
  }

  /**
   * @param {string | undefined} position
   * @param {AbortSignal} signal
   */
  async open(position, signal) {
    // Adding the same listener again has no effect.
    onAbort(signal, this.#interrupt);
    for (const type of ['pagehide', 'pageshow'])
      page.addEventListener?.(type, this.#onTransition, { signal });
    if (this.#pausesWhenHidden)
      page.document?.addEventListener('visibilitychange', this.#pauseOrResume, { signal });
    this.#isInterrupted = false;
    if (this.#needsTicket) await this.#obtainTicket(signal);
    while (this.#isPaused) await this.#waitForChange(signal);
    signal.throwIfAborted();
    // The position goes into the URL, because the header Last-Event-ID would need a CORS preflight.
    if (position !== undefined) {
      this.#url.searchParams.set('after', position);
      for (const name of ['last', 'since', 'lastEventId']) this.#url.searchParams.delete(name);
    }
    this.#connection = new FetchConnection(this.#url, this.endpoint);
    return this.#connection;
  }

  /**
   * Gets a ticket. A renewal is retried, because a ticket function that has worked before may be
   * failing only while its server restarts. The first ticket gets a single attempt.
   * @param {AbortSignal} signal
   */
  async #obtainTicket(signal) {
    const backoff = new Backoff();
    for (let left = this.#connection === undefined ? 1 : RENEWAL_ATTEMPTS; left > 1; left--) {
      try {
        return await this.#fetchTicket(signal);
      } catch {
        await sleep(backoff.nextMs(), signal);
        signal.throwIfAborted();
      }
    }
    return this.#fetchTicket(signal);
  }

  /** @param {AbortSignal} signal */
  async #fetchTicket(signal) {
    while (this.#isPaused) await this.#waitForChange(signal);
    signal.throwIfAborted();
    const given = this.#ticket;
    let unwatch = () => {};
    const ticket = await new Promise((resolve, reject) => {
      unwatch = onAbort(signal, reject);
      Promise.resolve(typeof given === 'function' ? given() : given).then(resolve, reject);
    }).finally(() => unwatch());
    if (typeof ticket !== 'string' || ticket.trim() === '')
      throw new HeadwayError(
        'invalid_option',
        'ticket must be a string that is not empty, or a function that returns one',
      );
    this.#url.searchParams.set('ticket', ticket.trim());
    this.#needsTicket = false;
  }

  dropMaxQueued() {
    const hadIt = this.#url.searchParams.has('maxQueued');
    this.#url.searchParams.delete('maxQueued');
    return hadIt;
  }

  onPosition() {
    if (this.#hasPosition) return;
    this.#hasPosition = true;
    this.#pauseOrResume();
  }

  onAccepted() {
    this.#wasRefused = false;
  }

  /** @param {unknown} error */
  recover(error) {
    const hasExpired = error instanceof HeadwayError && error.details.reason === 'expired';
    const isRefused = hasExpired || (error instanceof HeadwayError && error.status === 401);
    const mayRenew = typeof this.#ticket === 'function' && !this.#wasRefused;
    // Two refusals in a row are final. A new ticket can expire during an outage, however, so any
    // other failure in between allows another renewal.
    this.#wasRefused = isRefused;
    if (!isRefused) return this.#isInterrupted;
    if (hasExpired && !mayRenew)
      throw new HeadwayError(undefined, 'the ticket has expired', { status: 401 });
    this.#needsTicket = true;
    return mayRenew;
  }
}

/** @param {unknown} url */
function parseUrl(url) {
  try {
    const parsed = new URL(String(url), page.document?.baseURI ?? page.location?.href);
    const isText = typeof url === 'string' || url instanceof URL;
    if (isText && /^https?:$/.test(parsed.protocol) && !parsed.username && !parsed.password)
      return parsed;
  } catch {
    // This error is not passed on, because its message could contain a ticket.
  }
  throw new HeadwayError('invalid_option', 'expected an HTTP URL such as /bus/NAME/events');
}

/**
 * The events of the stream at `url`, such as `/bus/news/events`, each once and in order. It
 * connects when the loop starts, and ends when the bus is closed or `signal` is aborted.
 * @template [T=Data]
 * @param {string | { href: string }} url
 * @param {BrowserSubscribeOptions} [options]
 * @returns {AsyncGenerator<ReceivedEvent<T>, void>}
 */
export function subscribe(url, options = {}) {
  const refuse = (/** @type {string} */ message) => new HeadwayError('invalid_option', message);
  if (typeof options !== 'object' || options === null)
    throw refuse('expected an object with options');
  const {
    ticket,
    after,
    topics,
    fair = false,
    pauseWhenHidden = false,
    signal,
    onLoss,
    ...rest
  } = options;
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined)
    throw refuse(`unknown option "${unknown}"; other parameters of a stream belong in its URL`);
  if (signal && typeof signal.addEventListener !== 'function')
    throw refuse('signal must be an AbortSignal');
  if (onLoss !== undefined && typeof onLoss !== 'function')
    throw refuse('onLoss must be a function');
  if (typeof fair !== 'boolean') throw refuse('fair must be true or false');
  if (typeof pauseWhenHidden !== 'boolean') throw refuse('pauseWhenHidden must be true or false');
  const target = parseUrl(url);
  if (target.searchParams.getAll('format').includes('data'))
    throw refuse('format=data has no envelopes; remove it from the URL, or use an EventSource');
  if (fair) target.searchParams.set('fair', '1');
  for (const topic of checkList('topics', topics) ?? []) {
    if (typeof topic !== 'string') throw refuse(`a topic must be a string, not ${typeof topic}`);
    target.searchParams.append('topic', topic);
  }
  if (after !== undefined) target.searchParams.set('after', String(after));
  const query = target.searchParams;
  // A history needs no buffer, and with one it would lack the notice that says that it is complete.
  if (query.has('until') || query.has('before') || query.get('follow') === '0')
    query.delete('maxQueued');
  return new Subscription(new PageSource(target, ticket, pauseWhenHidden), {
    bus: /\/bus\/([^/]+)/.exec(target.pathname)?.[1] ?? target.pathname,
    after,
    start: query.get('lastEventId') || query.get('after') || undefined,
    follows: true,
    isFair: fair,
    tracksValues: query.has('values'),
    signal,
    onLoss,
    warn: (message) => console.warn(`headway: ${message}`),
  }).events();
}
