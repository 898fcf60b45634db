// SPDX-License-Identifier: LGPL-2.1-or-later
// Converts arguments to the paths, query parameters and JSON members of requests. An argument whose
// meaning would change in that conversion is refused.
import { checkList } from './browser.js';
import { HeadwayError } from './errors.js';
import type { Codec } from './json.js';
import type { Event, NewEvent, Query } from './types.js';

/** The options that turn an event into a scheduled one. */
export const TIMING = ['delayMs', 'at', 'everyMs', 'cron'] as const;

/** A cron expression whose hour does not start with `*`. What is malformed is left to headwayd. */
const FIXED_HOUR =
  /^(@(daily|midnight|weekly|monthly|yearly|annually)|\S+\s+[^*\s]\S*(\s+\S+){3})$/i;
const MONTH_MS = 31 * 86_400_000;

/** The limits of headwayd for a batch. */
const BATCH_EVENTS_MAX = 4096;
const BATCH_BYTES_MAX = 16 << 20;
/** A batch is encoded in slices of so many events. Encoding each one alone would be slower. */
const SLICE_EVENTS = 64;

/** The names `.` and `..` are refused too, because in a URL they would change the path. */
function checkName(kind: string, name: string, length: number): string {
  if (typeof name === 'string' && name.length <= length && /^(?!\.\.?$)[\w.~-]+$/.test(name))
    return name;
  throw new HeadwayError(
    'invalid_name',
    `invalid ${kind} name ${JSON.stringify(name)}; expected 1 to ${length} characters from A-Z a-z 0-9 . _ ~ -`,
  );
}

export function busPath(bus: string): string {
  return `/bus/${checkName('bus', bus, 255)}`;
}

export function groupPath(bus: string, group: string): string {
  return `${busPath(bus)}/groups/${checkName('group', group, 64)}`;
}

/**
 * Returns `event` ready to be encoded, or throws if it has no data. An object in place of the topic
 * gets its own message, because it suggests the call publish(bus, data).
 */
export function checkData<E extends { topic: unknown; data: unknown; priority?: unknown }>(
  event: E,
): E {
  if (typeof event?.topic === 'object' && event.data === undefined)
    throw new HeadwayError(
      'invalid_json',
      'the topic or the data is missing; the topic comes before the data, as in publish(bus, topic, data)',
    );
  if (['undefined', 'function', 'symbol'].includes(typeof event?.data))
    throw new HeadwayError(
      'invalid_json',
      `the data of an event must be a JSON value, not ${typeof event?.data}; use null for none`,
    );
  // The default priority is left out of the request.
  return event.priority === 0 || event.priority === null
    ? { ...event, priority: undefined }
    : event;
}

/**
 * Refuses a time of day that headwayd, which assumes UTC, would not read as local time. A whole year
 * is checked, because a zone such as London has the offset of UTC only in winter.
 */
export function checkZonelessCron(cron: unknown): void {
  if (typeof cron !== 'string' || !FIXED_HOUR.test(cron.trim())) return;
  const dates = Array.from({ length: 12 }, (_, month) => new Date(Date.now() + month * MONTH_MS));
  if (dates.some((date) => date.getTimezoneOffset() !== 0))
    throw new HeadwayError(
      'invalid_option',
      `cron '${cron}' has a fixed hour, and the local time zone is not UTC; ` +
        "name the zone that you mean, as in timeZone: 'Europe/Berlin' or timeZone: 'UTC'",
    );
}

/** Stops reading `events` soon after they exceed a limit, with the error of headwayd. */
export function encodeBatch(codec: Codec, events: Iterable<NewEvent>): string {
  const refuse = (limit: number) =>
    new HeadwayError(
      'too_large',
      'a batch can have at most 4096 events and 16 MiB; send several batches, or use a publisher',
      { status: 413, details: { limit } },
    );
  const slice: NewEvent[] = [];
  let text = '';
  let count = 0;
  const flush = () => {
    text += (text && ',') + codec.encode('the event', slice.splice(0)).slice(1, -1);
    if (text.length > BATCH_BYTES_MAX) throw refuse(BATCH_BYTES_MAX);
  };
  for (const event of events) {
    if (++count > BATCH_EVENTS_MAX) throw refuse(BATCH_EVENTS_MAX);
    if (slice.push(checkData(event)) === SLICE_EVENTS) flush();
  }
  if (slice.length > 0) flush();
  return `[${text}]`;
}

export function joinList(name: string, list: readonly string[] | undefined): string | undefined {
  if (checkList(name, list)?.some((item) => !/^[^,]+$/.test(item)))
    throw new HeadwayError(
      'invalid_option',
      `an item of ${name} must not be empty or contain a comma`,
    );
  return list?.join(',');
}

/**
 * Whether String() gives a meaningful text for `value`, as it does for a URL or a database id. A
 * RegExp does not count, because headwayd would take its text for an ordinary topic pattern.
 */
function hasText(value: unknown): boolean {
  if (typeof value === 'object')
    return (
      value !== null &&
      !(value instanceof RegExp) &&
      typeof value.toString === 'function' &&
      value.toString !== Object.prototype.toString
    );
  return ['string', 'number', 'bigint', 'boolean'].includes(typeof value);
}

export function withQuery(path: string, query: Query = {}): string {
  for (const [name, values] of Object.entries(query)) {
    for (const value of values === undefined ? [] : [values].flat()) {
      if (!hasText(value))
        throw new HeadwayError(
          'invalid_option',
          `${name} must be a string or a number, not ${value === null ? null : typeof value}`,
        );
      const text = String(typeof value === 'boolean' ? Number(value) : value);
      // encodeURIComponent() would throw a URIError that does not name the option.
      if (/\p{Surrogate}/u.test(text))
        throw new HeadwayError('invalid_option', `${name} contains half of a surrogate pair`);
      path += `${path.includes('?') ? '&' : '?'}${encodeURIComponent(name)}=${encodeURIComponent(text)}`;
    }
  }
  return path;
}

/**
 * Converts a Date to milliseconds. A number that looks like a time in seconds is refused, because
 * it would be read as a time in 1970.
 */
export function toEpochMs<T>(name: string, time: Date | T): number | T {
  if (typeof time === 'number' && time >= 1e9 && time < 1e11)
    throw new HeadwayError(
      'invalid_option',
      `${name} is ${time}, which looks like seconds; expected a Date or milliseconds since 1970`,
    );
  if (time instanceof Date && Number.isNaN(time.getTime()))
    throw new HeadwayError('invalid_option', `${name} is an invalid Date`);
  return time instanceof Date ? time.getTime() : time;
}

/**
 * Formats `since` or `until` for a query. A Date or a number becomes `@SECONDS`, counted from 1970.
 * A string, such as `10m`, is left for headwayd to parse.
 */
export function formatTime(
  name: string,
  time: Date | string | number | undefined,
): string | undefined {
  // A small number is refused, because it is probably meant as a duration.
  if (typeof time === 'number' && !(time >= 1e9))
    throw new HeadwayError(
      'invalid_option',
      `${name} is ${time}; expected a Date, milliseconds since 1970, or a duration such as '10m'`,
    );
  const ms = toEpochMs(name, time);
  return typeof ms === 'number' ? `@${(ms / 1000).toFixed(3)}` : ms;
}

/** Builds the JSON text of an object from pairs of a name and a JSON text. */
export function joinMembers(members: (readonly [string, string])[]): string {
  return `{${members.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join(',')}}`;
}

/** Fills in the topic, which headwayd omits if it equals the type. */
export function completeEvent<E extends Pick<Event, 'topic' | 'type'>>(event: E): E {
  event.topic ??= event.type;
  return event;
}
