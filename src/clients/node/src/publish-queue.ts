// SPDX-License-Identifier: LGPL-2.1-or-later
// Decides when the calls of publish() and publishMany() are sent. A lone call goes at once. Calls
// that overlap with it wait for the end of the event loop's iteration, and share their requests.
// Each entry is one attempt, so retries are left to the caller.
import { AsyncResource } from 'node:async_hooks';

import { onAbort } from './browser.js';
import { type Courier, type Line, measureLine, SHARED_BATCH_BYTES_MAX } from './courier.js';
import { HeadwayError } from './errors.js';
import { nextIteration } from './retry.js';
import type { Semaphore } from './semaphore.js';
import { POOL_SIZE, type Request } from './transport.js';
import type { Data } from './types.js';

/**
 * headwayd charges a request its size and 1 KiB for each line. With these limits, POOL_SIZE requests
 * take 12 MiB of the caller's 16 MiB for request bodies.
 */
const REQUEST_CALLS_MAX = 128;
const REQUEST_BYTES_MAX = 64 << 10;
/**
 * The time for a guard's verdict runs while a call waits in headwayd, but not while it waits here.
 * So the calls under way are limited, and a bus gets only a part of what the other buses leave.
 */
const UNDER_WAY_MAX = 512;
const PARTS_MIN = 8;

interface Call extends Line {
  /** For the route of its bus. */
  request: Request;
  /** Lets a tracer see who has caused a request. */
  context: AsyncResource;
  isAlone: boolean;
  isTrial: boolean;
  /** Called when the caller has its outcome, which after an abort can be before the result. */
  onEnd?: () => void;
}

export class PublishQueue {
  readonly #courier: Courier;
  readonly #slots: Semaphore;
  /** The calls of each bus that are not sent yet. The buses take turns in this order. */
  readonly #waiting = new Map<string, Set<Call>>();
  /** The number of calls of each bus that are sent and have no result. */
  readonly #underWay = new Map<string, number>();
  #allUnderWay = 0;
  #requests = 0;
  #isScheduled = false;

  constructor(courier: Courier, slots: Semaphore) {
    this.#courier = courier;
    this.#slots = slots;
  }

  /** Ends as `request` would by itself. Its body is an event or an array of events. */
  send(bus: string, key: string, request: Request): Promise<Data> {
    const { body = '', signal } = request;
    signal?.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<Data>();
    const isSingle = body[0] !== '[';
    const events = isSingle ? `[${body}]` : body;
    const bytes = Buffer.byteLength(body) + (isSingle ? 2 : 0);
    const call: Call = {
      batch: { bus, key, events, bytes },
      request,
      context: new AsyncResource('HeadwayPublish'),
      isAlone: bytes > SHARED_BATCH_BYTES_MAX,
      isTrial: false,
      resolve: (answer) => {
        this.#count(bus, -1);
        resolve(isSingle && answer?.firstId ? { id: answer.firstId } : answer);
      },
      reject: (error) => {
        this.#count(bus, -1);
        if (isSingle && error instanceof HeadwayError) delete error.details.index;
        reject(error);
      },
      sendAlone: (isTrial) => {
        this.#count(bus, -1);
        if (!signal?.aborted) this.#add(Object.assign(call, { isAlone: true, isTrial }));
      },
    };
    this.#add(call);
    const unwatch = onAbort(signal, () => {
      this.#remove(call);
      reject(signal?.reason);
    });
    return promise.finally(() => {
      unwatch();
      call.onEnd?.();
    });
  }

  #add(call: Call): void {
    const isLone = this.#waiting.size === 0 && this.#underWay.size === 0;
    if (isLone) return void this.#carry([call]);
    this.#waiting.getOrInsertComputed(call.batch.bus, () => new Set()).add(call);
    this.#schedule();
  }

  #remove(call: Call): void {
    const calls = this.#waiting.get(call.batch.bus);
    if (calls?.delete(call) && calls.size === 0) this.#waiting.delete(call.batch.bus);
  }

  #count(bus: string, change: number): void {
    const count = (this.#underWay.get(bus) ?? 0) + change;
    this.#allUnderWay += change;
    if (count > 0) this.#underWay.set(bus, count);
    else this.#underWay.delete(bus);
    if (change < 0) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    void nextIteration().then(() => {
      this.#isScheduled = false;
      for (let calls; this.#requests < POOL_SIZE && (calls = this.#gather()).length > 0;)
        void calls[0]!.context.runInAsyncScope(this.#carry, this, calls);
    });
  }

  /**
   * Removes the calls of the next request. Half of the connections are kept for the buses that have
   * no call under way, so that a slow bus cannot take them all.
   */
  #gather(): Call[] {
    const calls: Call[] = [];
    const isRouteAvoided = this.#courier.isRouteAvoided;
    const parts = Math.max(this.#waiting.size, PARTS_MIN);
    let bytes = 0;
    gathering: for (const [bus, waiting] of this.#waiting) {
      const free = UNDER_WAY_MAX - this.#allUnderWay - calls.length;
      if (free <= 0) break;
      const own = this.#underWay.get(bus) ?? 0;
      if (this.#requests >= POOL_SIZE / 2 && own > 0) continue;
      let room = Math.ceil((free + own) / parts) - own;
      for (const call of waiting) {
        if (room-- <= 0) break;
        bytes += measureLine(call.batch);
        const isFull = calls.length === REQUEST_CALLS_MAX || bytes > REQUEST_BYTES_MAX;
        if (calls[0] && (isFull || isRouteAvoided || calls[0].isAlone || call.isAlone))
          break gathering;
        calls.push(call);
        this.#remove(call);
      }
    }
    for (const { batch } of calls) {
      const waiting = this.#waiting.get(batch.bus);
      if (waiting && this.#waiting.delete(batch.bus)) this.#waiting.set(batch.bus, waiting);
    }
    return calls;
  }

  async #carry(calls: Call[]): Promise<void> {
    this.#requests++;
    for (const { batch } of calls) this.#count(batch.bus, 1);
    await this.#slots.run(() => {
      const [first] = calls as [Call];
      if (calls.length > 1) return this.#share(calls);
      return this.#courier
        .sendAlone(first.request, first.isTrial)
        .then(first.resolve, first.reject);
    });
    this.#requests--;
    this.#schedule();
  }

  /** The request is given up once no caller waits for it, because it would keep the process alive. */
  async #share(calls: Call[]): Promise<void> {
    const lines: (Call | undefined)[] = calls.filter(({ request: { signal }, reject }) => {
      if (signal?.aborted) reject(signal.reason);
      return !signal?.aborted;
    });
    if (lines.length === 0) return;
    const stop = calls.some(({ request }) => request.signal) ? new AbortController() : undefined;
    const onEnd = () => {
      const open = lines.filter((call) => call !== undefined);
      if (open.length > 0 && open.every(({ request }) => request.signal?.aborted)) stop?.abort();
    };
    if (stop) for (const call of calls) call.onEnd = onEnd;
    await this.#courier.share(lines, { signal: stop?.signal });
  }
}
