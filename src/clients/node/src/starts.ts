// SPDX-License-Identifier: LGPL-2.1-or-later
// Keeps a publish from overtaking the subscriptions for new events of its own client.
//
// A subscription connects only when it is read. Before a publish, the client therefore "places"
// each one that has no position yet: it sends a "probe", which is a request for an empty replay,
// and the subscription later starts at the position in the answer. Unlike the description of a bus,
// a probe needs only the permissions of the subscription, and gets a position for a missing bus too.
import { HeadwayError, onAbort } from './browser.js';
import { retrying } from './retry.js';
import { Semaphore } from './semaphore.js';
import type { Start } from './stream-types.js';
import type { Transport } from './transport.js';

/**
 * A publish waits for 1 s. That time is counted in ticks, because unlike a clock they stand still
 * while the event loop is blocked and no probe can run.
 */
const TICK_MS = 50;
const TICKS_MAX = 20;
const PROBES_MAX = 16;

class PendingStart implements Start {
  position?: string | null;
  onDecided = () => {};

  constructor(readonly probePath: string) {}

  decide(position: string | null): string | null {
    if (this.position !== undefined) return this.position;
    this.position = position;
    this.onDecided();
    return position;
  }
}

/** The subscriptions of one client that have no position yet. */
export class Starts {
  readonly #transport: Transport;
  readonly #probes = new Semaphore(PROBES_MAX);
  /** Those for which no publish has waited yet. A subscription that is dropped unread leaves. */
  readonly #unplaced = new Set<WeakRef<PendingStart>>();
  readonly #dropped = new FinalizationRegistry<WeakRef<PendingStart>>((reference) =>
    this.#unplaced.delete(reference),
  );
  /** Settles when all others are decided. */
  #placing?: Promise<unknown>;
  /** A round is about to begin, and will take all of `#unplaced`. */
  #isGathering = false;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  add(probePath: string): Start {
    const start = new PendingStart(probePath);
    const reference = new WeakRef(start);
    start.onDecided = () => this.#unplaced.delete(reference);
    this.#unplaced.add(reference);
    this.#dropped.register(start, reference);
    return start;
  }

  /** Whether a publish has to await place(). */
  get isPending(): boolean {
    return this.#unplaced.size > 0 || this.#placing !== undefined;
  }

  /** Returns when the subscriptions so far are placed, time is up, or `signal` is aborted. */
  async place(signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return;
    if (this.#unplaced.size > 0 && !this.#isGathering) {
      const placing = Promise.all([this.#placing, this.#placeNew()]).then(() => {
        if (this.#placing === placing) this.#placing = undefined;
      });
      this.#placing = placing;
    }
    const { promise: aborted, resolve } = Promise.withResolvers<void>();
    const unwatch = onAbort(signal, resolve);
    await Promise.race([this.#placing, aborted]);
    unwatch();
  }

  async #placeNew(): Promise<void> {
    // A burst of requests makes one round, so that it needs only one probe for each bus.
    this.#isGathering = true;
    await Promise.resolve();
    this.#isGathering = false;
    const starts = [...this.#unplaced].flatMap((reference) => reference.deref() ?? []);
    this.#unplaced.clear();
    const stop = new AbortController();
    let ticks = 0;
    const timer = setInterval(() => {
      if (++ticks === TICKS_MAX) for (const start of starts) start.decide(null);
    }, TICK_MS);
    const probes = new Map<string, Promise<string | null>>();
    const decisions = starts.map((start) => {
      const [bus = ''] = start.probePath.split('?');
      // A probe can be refused for its patterns, so the next subscription then tries its own.
      const probe = (probes.get(bus) ?? Promise.resolve(null)).then(
        (position) => position ?? this.#probe(start.probePath, stop.signal),
      );
      probes.set(bus, probe);
      void probe.then((position) => start.decide(position));
      return new Promise<void>((resolve) => (start.onDecided = resolve));
    });
    await Promise.all(decisions);
    clearInterval(timer);
    stop.abort();
  }

  #probe(path: string, signal: AbortSignal): Promise<string | null> {
    // With this header, the answer says that its connection cannot be used again.
    const headers = { Prefer: 'unchunked' };
    const attempt = async () => {
      const request = { method: 'GET', path, headers, mayBeText: true, signal };
      const position = /^id: *(\d+(@[\w-]+)?)/m.exec(await this.#transport.send(request))?.[1];
      if (position !== undefined) return position;
      throw new HeadwayError('unavailable', 'the subscription is refused for now');
    };
    return retrying(() => this.#probes.run(attempt, signal), {
      retryMs: Infinity,
      effect: 'read',
      signal,
    }).catch(() => null);
  }
}
