// SPDX-License-Identifier: LGPL-2.1-or-later
// The public interface. Each method builds a request and says whether it may be repeated. Options that
// headwayd knows are passed on unchanged, so that it is the one place where they are checked.
import { randomUUID } from 'node:crypto';

import { busPath, checkList, completeEvent, groupPath, joinList, toJson, withQuery } from './encoding.js';
import { checkOptions, checkRange, HeadwayError, JobFailed, PermanentFailure, refuseUnknown, Retry } from './errors.js';
import { QUEUE } from './group-setup.js';
import { isTransient, retrying, type RetryPolicy } from './retry.js';
import { Semaphore } from './semaphore.js';
import { Subscription } from './subscription.js';
import { POOL_SIZE, type Request, SILENCE_MS, Transport } from './transport.js';
import type {
  Abortable, BusInfo, BusOptions, ClientOptions, Data, Event, Filter, GroupInfo, GroupOptions, Handler, HistoryOptions,
  JobInfo, JobSelection, KeyOptions, Limit, NewEvent, PublishOptions, Query, ReceivedEvent, RequestOptions,
  ScheduledEvent, ScheduleOptions, SubscribeOptions, TicketOptions, WaitOptions, WorkOptions,
} from './types.js';
import { Worker } from './worker.js';

/** Below the timeout of common proxies. */
const POLL_MS = 20_000;
const POLL_SLACK_MS = 5000;
/** The longest poll of any route. */
const ANY_POLL_MS = 60_000;
const PAGE_MAX = 1000;

function checkData<E extends { data: unknown }>(event: E): E {
  if (['undefined', 'function', 'symbol'].includes(typeof event?.data))
    throw new HeadwayError('invalid_json', `the data of an event must be a JSON value, not ${typeof event?.data}; use null for none`);
  return event;
}

function formatTime(time: Date | string | undefined): string | undefined {
  return time instanceof Date ? `@${(time.getTime() / 1000).toFixed(3)}` : time;
}

function resultOf(id: number, jobs: JobInfo[]): Data {
  if (jobs.length === 0)
    throw new HeadwayError('not_found', `event ${id} is not a job of any group that you may see`);
  const failed = jobs.find((job) => job.state !== 'done');
  if (failed !== undefined)
    throw new JobFailed(failed);
  if (jobs.length > 1) {
    throw new HeadwayError('ambiguous',
      `job ${id} is done in the groups ${jobs.map((job) => job.group).join(', ')}; choose a result with the option group`);
  }
  if (jobs[0]?.resultExpired)
    throw new HeadwayError('result_expired', `job ${id} is done, but its result is no longer stored`);
  return jobs[0]?.result;
}

/** An unexpected exception of a handler is shown with its stack. */
function printWarning(message: string, cause?: unknown): void {
  const isExpected = [HeadwayError, PermanentFailure, Retry].some((kind) => cause instanceof kind);
  const stack = cause instanceof Error && !isExpected ? cause.stack?.match(/(\n +at .*)+/)?.[0] : undefined;
  console.warn(`headway: ${message}${stack ?? ''}`);
}

/** A client of one headwayd. It connects when it is first used, and needs no closing. */
export class Client {
  readonly #transport: Transport;
  readonly #retryMs: number;
  /** `Promise.all()` over thousands of publishes would otherwise open a connection for each. */
  readonly #publishes = new Semaphore(POOL_SIZE);
  readonly #warn: (message: string, cause?: unknown) => void;

  constructor(options: ClientOptions = {}) {
    const { address, token, caFile, retryMs = 30_000, onWarning, ...rest } = checkOptions(options);
    refuseUnknown(rest);
    this.#transport = new Transport({ address, token, caFile });
    this.#retryMs = checkRange('retryMs', retryMs, 0);
    this.#warn = (message, cause) => {
      try {
        (onWarning ?? printWarning)(message, cause);
      } catch {
        printWarning(message);
      }
    };
  }

  get address(): string {
    return this.#transport.address.text;
  }

  /** Publishes an event once, even if the request has to be repeated, and returns its id. */
  async publish(bus: string, topic: string, data: unknown, { key, signal, ...options }: PublishOptions = {}): Promise<number> {
    if (['delayMs', 'at', 'everyMs'].some((name) => name in options))
      throw new HeadwayError('invalid_option', 'a scheduled event has no id yet; use schedule() instead of publish()');
    return (await this.#publish(bus, checkData({ ...options, topic, data }), key, signal)).id;
  }

  /** Publishes up to 4096 events, all or none, and returns their ids. */
  async publishMany(bus: string, events: Iterable<NewEvent>, { key, signal, ...rest }: KeyOptions = {}): Promise<number[]> {
    refuseUnknown(rest);
    const { firstId, count } = await this.#publish(bus, [...events].map(checkData), key, signal);
    return Array.from({ length: count }, (_, index) => firstId + index);
  }

  /** Publishes an event later or periodically. Returns when it is due, and the key that cancels it. */
  async schedule(bus: string, topic: string, data: unknown, { key, signal, at, ...options }: ScheduleOptions = {}):
      Promise<{ at: number, key: string }> {
    if (at === undefined && options.delayMs === undefined && options.everyMs === undefined)
      throw new HeadwayError('invalid_option', 'schedule() needs one of the options delayMs, at and everyMs');
    if (key === undefined && (options.everyMs !== undefined || options.replace))
      throw new HeadwayError('invalid_option', 'everyMs and replace need the option key, which names the event');
    key ??= randomUUID();
    const event = checkData({ ...options, topic, data, at: at instanceof Date ? at.getTime() : at });
    const answer = await this.#publish(bus, event, key, signal);
    if (answer.tokenExpiresAt !== undefined)
      this.#warn(`the token expires before the scheduled event "${key}" is due; renew it, or the event will be refused`);
    return { at: answer.at, key };
  }

  /** Lists the scheduled events, soonest first, or those that were refused when they were due. */
  async listScheduled<T = Data>(bus: string, { limit, signal, ...query }: Limit & Abortable & { state?: 'refused' } = {}):
      Promise<ScheduledEvent<T>[]> {
    const events: ScheduledEvent<T>[] = await this.#list(`${busPath(bus)}/scheduled`, 'events', query, { limit, signal });
    events.forEach(({ event }) => completeEvent(event));
    return events;
  }

  /** Returns whether an event with this key was waiting. */
  async cancelScheduled(bus: string, key: string, { signal, ...query }: Abortable & { state?: 'refused' } = {}): Promise<boolean> {
    return (await this.#json('DELETE', `${busPath(bus)}/scheduled`, { query: { ...query, key }, signal })).count > 0;
  }

  /**
   * The events of a bus, each once and in order. It connects when the loop starts, and ends when the bus
   * is closed or `signal` is aborted. Without `after`, `last` or `since`, it starts with the next new event.
   */
  subscribe<T = Data>(bus: string, options: SubscribeOptions = {}): AsyncGenerator<ReceivedEvent<T>, void> {
    const { values, ...selection } = checkOptions(options);
    return this.#stream(bus, selection, { follows: true, tracksValues: Boolean(values) });
  }

  /** The stored events of a bus, oldest first. */
  async history<T = Data>(bus: string, { limit = Infinity, ...selection }: HistoryOptions = {}): Promise<ReceivedEvent<T>[]> {
    const stream = this.#stream<T>(bus, selection, { follows: false, tracksValues: false });
    checkRange('limit', limit, 1);
    // A stream would take a missing bus for an empty one.
    await this.#json('GET', `${busPath(bus)}/log`, { query: { before: 1, topic: selection.topics }, signal: selection.signal });
    const events = [];
    for await (const event of stream) {
      if (events.push(event) >= limit)
        break;
    }
    return events;
  }

  /** The retained value of each topic. */
  async values<T = Data>(bus: string, { topics, types, signal, ...rest }: Filter = {}): Promise<Record<string, T>> {
    refuseUnknown(rest);
    const query = { topic: checkList('topics', topics), types: joinList('types', types) };
    const events = await this.#json<Event<T>[]>('GET', `${busPath(bus)}/values`, { query, signal });
    return Object.fromEntries(events.map(completeEvent).map(({ topic, data }) => [topic, data]));
  }

  /** Returns a ticket with which the web pages of `origin` can read the bus. */
  async createTicket(bus: string, origin: string, { signal, ...options }: TicketOptions = {}): Promise<string> {
    const body = toJson('the options', { ...options, bus, origin });
    return (await this.#call({ method: 'POST', path: '/tickets', body, signal }, 'read')).ticket;
  }

  /** Creates a bus, unless it exists with these options. A `queue` is durable, and never drops a job. */
  async createBus(bus: string, { queue, signal, ...options }: BusOptions & Abortable & { queue?: boolean } = {}): Promise<BusInfo> {
    return this.#json('PUT', busPath(bus), { body: { ...queue && QUEUE, ...options }, signal });
  }

  /** Creates a consumer group, or changes the options of an existing one. */
  async createGroup(bus: string, group: string, { signal, ...body }: GroupOptions & Abortable = {}): Promise<GroupInfo> {
    return this.#json('PUT', groupPath(bus, group), { body, signal });
  }

  /** Runs `handler` for each job of the group until SIGTERM, SIGINT or `signal`, and then finishes the running jobs. */
  async work<T = Data>(bus: string, group: string, handler: Handler<T>, options: WorkOptions = {}): Promise<void> {
    await new Worker(this.#transport, { bus, group, retryMs: this.#retryMs, warn: this.#warn }, handler, options).run();
  }

  /** Waits until a job is finished, also across restarts of headwayd. Returns its result, or throws JobFailed. */
  async wait<T = Data>(bus: string, id: number, options: WaitOptions = {}): Promise<T> {
    const { jobs, more } = await this.#awaitJobs(bus, { id: checkRange('the id', id, 1) }, options);
    // The jobs of several groups may not fit into one page.
    return resultOf(id, more ? await this.listJobs(bus, { ids: [id], group: options.group, signal: options.signal }) : jobs);
  }

  /** Waits until no job is waiting, running or retrying. */
  async waitUntilEmpty(bus: string, options: WaitOptions = {}): Promise<void> {
    await this.#awaitJobs(bus, { limit: 1 }, options);
  }

  /** Lists jobs. Without `ids` and `states`, these are the unfinished and the failed ones. */
  async listJobs(bus: string, options: JobSelection & Limit = {}): Promise<JobInfo[]> {
    const { ids, group, states, topics, principal, limit, signal, ...rest } = checkOptions(options);
    refuseUnknown(rest);
    const query = { id: checkList('ids', ids), group, state: joinList('states', states), topic: checkList('topics', topics), principal };
    const jobs: JobInfo[] = await this.#list(`${busPath(bus)}/jobs`, 'jobs', query, { limit, signal });
    jobs.forEach(({ event }) => event && completeEvent(event));
    return jobs;
  }

  /** Cancels jobs and returns their number. Selecting nothing, or only a group, needs `all`. */
  async cancelJobs(bus: string, { signal, ...body }: JobSelection & { all?: boolean }): Promise<number> {
    return (await this.#json('POST', `${busPath(bus)}/jobs/cancel`, { body, signal })).count;
  }

  /** Makes retrying jobs due now, gives dead letters new attempts, and returns their number. */
  async retryJobs(bus: string, { signal, ...body }: JobSelection & { all?: boolean }): Promise<number> {
    return (await this.#json('POST', `${busPath(bus)}/jobs/retry`, { body, signal })).count;
  }

  /**
   * Calls any route that is not a stream. Returns the JSON value of the answer, or else its text. GET and
   * PUT are repeated after a lost connection. Other methods then fail, with `inDoubt`.
   */
  async request<T = Data>(method: string, path: string, options: RequestOptions = {}): Promise<T> {
    const { query, body, signal, ...rest } = checkOptions(options);
    refuseUnknown(rest);
    if (!/^[A-Z]+$/.test(method) || !/^\/[!"$-~]*$/.test(path))
      throw new HeadwayError('invalid_request', 'expected a method such as GET, and a percent-encoded path that starts with a slash');
    return this.#json(method, path, { query, body, signal }, { silenceMs: ANY_POLL_MS + SILENCE_MS, mayBeText: true });
  }

  /** Closes the idle connections. The client stays usable. */
  close(): void {
    this.#transport.closeIdle();
  }

  #json<T = Data>(method: string, path: string, { query, body, signal }: RequestOptions, more: Partial<Request> = {}): Promise<T> {
    const json = body === undefined ? undefined : toJson('the request', body);
    // A PUT to a topic publishes an event.
    const isIdempotent = method === 'PUT' && !/^\/bus\/[^/]+\/topics\//.test(path);
    return this.#call({ method, path: withQuery(path, query), body: json, signal, ...more },
      ['GET', 'HEAD'].includes(method) ? 'read' : isIdempotent ? 'idempotent' : 'once');
  }

  #call(request: Request, effect: RetryPolicy['effect']): Promise<Data> {
    return retrying(() => this.#transport.send(request), { retryMs: this.#retryMs, effect, signal: request.signal });
  }

  #publish(bus: string, events: object, key: string = randomUUID(), signal?: AbortSignal): Promise<Data> {
    if (typeof key !== 'string' || !/^[\w.:@/+=-]{1,128}$/.test(key))
      throw new HeadwayError('invalid_option', `invalid key ${JSON.stringify(key)}; expected 1 to 128 characters from A-Z a-z 0-9 . _ : @ / + = -`);
    const body = toJson('the event', events);
    const request = { method: 'POST', path: `${busPath(bus)}/events`, body, headers: ['Idempotency-Key', key], signal };
    const attempt = () => this.#publishes.run(() => this.#transport.send(request), signal);
    return retrying(attempt, { retryMs: this.#retryMs, effect: 'idempotent', key, signal });
  }

  async #awaitJobs(bus: string, query: Query, options: WaitOptions): Promise<{ jobs: JobInfo[], more: boolean }> {
    const { group, timeoutMs = Infinity, signal, ...rest } = checkOptions(options);
    refuseUnknown(rest);
    const deadline = performance.now() + checkRange('timeoutMs', timeoutMs, 0);
    const leftMs = () => Math.max(0, deadline - performance.now());
    const poll = () => {
      const waitMs = Math.ceil(Math.min(leftMs(), POLL_MS));
      const path = withQuery(`${busPath(bus)}/jobs`, { ...query, group, wait: `${waitMs}ms` });
      return this.#transport.send({ method: 'GET', path, silenceMs: waitMs + POLL_SLACK_MS, signal });
    };
    let cause: HeadwayError | undefined;
    do {
      try {
        const page = await retrying(poll, { deadline, effect: 'read', signal });
        if (page.finished)
          return page;
      } catch (error) {
        if (!isTransient(error))
          throw error;
        cause = error;
      }
    } while (leftMs() > 0 && cause === undefined);
    const what = query.id === undefined ? 'the jobs' : `job ${query.id}`;
    throw new HeadwayError('timeout', `${what} of bus "${bus}" did not finish within ${timeoutMs} ms${cause ? `: ${cause.message}` : ''}`, { cause });
  }

  async #list(path: string, member: string, query: Query, { limit = Infinity, signal }: Limit & Abortable): Promise<Data[]> {
    const items = [];
    let page;
    checkRange('limit', limit, 1);
    do {
      const paging: Query = { after: page?.next, limit: Math.min(limit - items.length, PAGE_MAX) };
      page = await this.#json('GET', path, { query: { ...query, ...paging }, signal });
      items.push(...page[member]);
    } while (page.more && items.length < limit);
    return items;
  }

  #stream<T>(bus: string, options: Omit<HistoryOptions, 'limit'>, { follows, tracksValues }: { follows: boolean, tracksValues: boolean }):
      AsyncGenerator<ReceivedEvent<T>, void> {
    const { topics, types, after, before, last, since, until, signal, ...rest } = checkOptions(options);
    refuseUnknown(rest);
    if (after !== undefined && !/^\d+(@[\w-]+)?$/.test(String(after)))
      throw new HeadwayError('invalid_option', `after must be an event id or a position, not "${after}"`);
    const path = withQuery(`${busPath(bus)}/events`, {
      topic: checkList('topics', topics), types: joinList('types', types), after, before, last,
      since: formatTime(since), until: formatTime(until), values: tracksValues || undefined, follow: follows ? undefined : false,
    });
    return new Subscription<T>(this.#transport, { bus, path, follows, tracksValues, retryMs: this.#retryMs, signal, warn: this.#warn }).events();
  }
}
