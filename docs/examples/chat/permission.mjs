// SPDX-License-Identifier: LGPL-2.1-or-later
// Lets an agent ask its user for permission, as docs/agents.md describes.
// An open request is the retained value of permission.USER.JOB.UUID on the bus of its user.
// The first event on decision.USER.JOB.UUID decides it.
import { randomUUID } from 'node:crypto';

const DEADLINE_MS = 600_000;

const toDecisionTopic = (topic) => topic.replace('permission', 'decision');

/** Returns undefined if `signal` is aborted or the bus is closed first. */
async function readDecision(client, bus, topic, after, signal) {
  const topics = [toDecisionTopic(topic)];
  for await (const event of client.subscribe(bus, { topics, after, signal })) {
    // The last event of a bus reaches every subscriber.
    if (event.type !== 'session_closed') return event.data === true;
  }
}

/** Publishes a decision, and returns the one that counts, which may be an earlier one. */
async function propose(client, bus, topic, after, isAllowed) {
  const topics = [toDecisionTopic(topic)];
  await client.publish(bus, topics[0], isAllowed);
  const [first] = await client.history(bus, { topics, after, limit: 1 });
  return first?.data === true;
}

/** For the worker. Create only one in a process, because it listens for the stop signals. */
export class Asker {
  #client;
  #stop = new AbortController();

  constructor(client) {
    this.#client = client;
    for (const name of ['SIGTERM', 'SIGINT']) process.once(name, () => this.#stop.abort());
  }

  /** Returns whether the user allows `action`. Throws if the job is cancelled meanwhile. */
  async ask({ bus, user, id, signal }, action) {
    if (this.#stop.signal.aborted) return false;
    const client = this.#client;
    const topic = `permission.${user}.${id}.${randomUUID()}`;
    const after = await client.position(bus);
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), DEADLINE_MS);
    const patience = AbortSignal.any([signal, deadline.signal, this.#stop.signal]);
    let isAllowed;
    let isClosed = false;
    try {
      await client.publish(bus, topic, { action, after }, { retain: true, ttlMs: DEADLINE_MS });
      isAllowed = await readDecision(client, bus, topic, after, patience);
      isClosed = isAllowed === undefined && !patience.aborted;
      if (isClosed) throw new Error('the bus was closed');
      signal.throwIfAborted();
      isAllowed ??= await propose(client, bus, topic, after, false);
    } finally {
      clearTimeout(timer);
      // A publish would create a closed bus again, in memory.
      if (!isClosed) await client.publish(bus, topic, null, { retain: true });
    }
    signal.throwIfAborted();
    return isAllowed;
  }
}

/** For the application. Returns false if the request is not open, or the opposite was decided. */
export async function decide(client, bus, user, topic, isAllowed) {
  const requests = await client.values(bus, { topics: [`permission.${user}.*`] });
  if (!Object.hasOwn(requests, topic)) return false;
  return isAllowed === (await propose(client, bus, topic, requests[topic].after, isAllowed));
}

/** For the application. Removes the open requests of a job, which a dead worker cannot do. */
export async function withdraw(client, bus, user, id) {
  const requests = await client.values(bus, { topics: [`permission.${user}.${id}.*`] });
  for (const topic of Object.keys(requests)) {
    await client.publish(bus, topic, null, { retain: true });
  }
}
