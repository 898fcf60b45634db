// SPDX-License-Identifier: LGPL-2.1-or-later
// Lets an agent ask its user for permission, as docs/agents.md describes.
// An open request is the retained value of permission.USER.JOB.UUID on the bus of its user.
// The first event on decision.USER.JOB.UUID decides it.
import { randomUUID } from 'node:crypto';

const DEADLINE_MS = 600_000;
const stop = new AbortController();

const toDecisionTopic = (topic) => topic.replace('permission', 'decision');

/** Returns undefined if `signal` is aborted first. */
async function awaitDecision(client, bus, topic, after, signal) {
  for await (const event of client.subscribe(bus, { topics: [topic], after, signal })) {
    // The last event of a closed bus reaches every subscriber.
    if (event.topic === topic) return event.data === true;
  }
  if (!signal.aborted) throw new Error('the bus was closed');
}

/** Publishes a decision, and returns the one that counts, which may be an earlier one. */
async function propose(client, bus, topic, after, isAllowed) {
  await client.publish(bus, topic, isAllowed);
  // On a cluster, this can reach a machine that does not have the event yet.
  const query = { topic, after, limit: 1, wait: 10 };
  const { events } = await client.request('GET', `/bus/${bus}/log`, { query });
  if (events.length === 0) throw new Error('the decision is unknown');
  return events[0].data === true;
}

/** For the worker. After a stop signal, all requests of this process are refused. */
export function refuseOnStop() {
  for (const name of ['SIGTERM', 'SIGINT']) process.once(name, () => stop.abort());
}

/** For the worker. Makes the requests of one job. */
export class Asker {
  #client;
  #job;
  #end = new AbortController();
  #latest = Promise.resolve();

  /** `job` has the members `bus`, `user`, `id` and `signal`. */
  constructor(client, job) {
    this.#client = client;
    this.#job = job;
  }

  /** Returns whether the user allows `action`. Throws if the job is cancelled meanwhile. */
  ask = (action) => {
    // Each open request takes a connection, so a job has only one at a time.
    const isAllowed = this.#latest.then(() => this.#askNow(action));
    this.#latest = isAllowed.catch(() => {});
    return isAllowed;
  };

  /** Refuses the requests that the agent has left behind. */
  close() {
    this.#end.abort();
  }

  async #askNow(action) {
    const [client, { bus, user, id, signal }] = [this.#client, this.#job];
    signal.throwIfAborted();
    const deadline = new AbortController();
    const patience = AbortSignal.any([signal, deadline.signal, this.#end.signal, stop.signal]);
    if (patience.aborted) return false;
    const topic = `permission.${user}.${id}.${randomUUID()}`;
    const after = await client.position(bus);
    const timer = setTimeout(() => deadline.abort(), DEADLINE_MS);
    let isAllowed;
    try {
      await client.publish(bus, topic, { action, after }, { retain: true });
      isAllowed = await awaitDecision(client, bus, toDecisionTopic(topic), after, patience);
      isAllowed ??= await propose(client, bus, toDecisionTopic(topic), after, false);
    } finally {
      clearTimeout(timer);
      await client.publish(bus, topic, null, { retain: true });
    }
    signal.throwIfAborted();
    return isAllowed && !this.#end.signal.aborted;
  }
}

/** For the application. Returns the open requests of a user, by topic. */
export function listRequests(client, bus, user) {
  return client.values(bus, { topics: [`permission.${user}.*`] });
}

/** For the application. Returns false if the request is not open, or the opposite was decided. */
export async function decide(client, bus, user, topic, isAllowed) {
  const requests = await listRequests(client, bus, user);
  if (!Object.hasOwn(requests, topic)) return false;
  // A worker takes up to a second to learn that its job was cancelled, and can still ask meanwhile.
  const selection = { ids: [Number(topic.split('.')[2])], states: ['waiting', 'running'] };
  const [job] = await client.listJobs('questions', selection);
  if (job === undefined || job.cancelling) return false;
  const { after } = requests[topic];
  return isAllowed === (await propose(client, bus, toDecisionTopic(topic), after, isAllowed));
}

/** For the application. Removes the open requests of a job, which a dead worker cannot do. */
export async function withdraw(client, bus, user, id) {
  const requests = await client.values(bus, { topics: [`permission.${user}.${id}.*`] });
  for (const topic of Object.keys(requests)) {
    await client.publish(bus, topic, null, { retain: true });
  }
}
