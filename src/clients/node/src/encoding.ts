// SPDX-License-Identifier: LGPL-2.1-or-later
// Turns arguments into paths and JSON. Anything that would change its meaning on the way is refused.
import { HeadwayError } from './errors.js';
import type { Data, Event, Query } from './types.js';

/** headwayd parses 128 levels, and a request puts two around a result or a progress. */
const VALUE_DEPTH_MAX = 126;

function checkName(kind: string, name: string, length: number): string {
  if (typeof name === 'string' && name.length <= length && /^(?!\.\.?$)[\w.~-]+$/.test(name))
    return name;
  throw new HeadwayError('invalid_name',
    `invalid ${kind} name ${JSON.stringify(name)}; expected 1 to ${length} characters from A-Z a-z 0-9 . _ ~ -`);
}

export function busPath(bus: string): string {
  return `/bus/${checkName('bus', bus, 255)}`;
}

export function groupPath(bus: string, group: string): string {
  return `${busPath(bus)}/groups/${checkName('group', group, 64)}`;
}

/** In a URL, an empty list would be no parameter at all, and select everything. */
export function checkList<T>(name: string, list: readonly T[] | undefined): readonly T[] | undefined {
  if (list === undefined || (Array.isArray(list) && list.length > 0))
    return list;
  throw new HeadwayError('invalid_option', `${name} must be an array that is not empty; omit it to select all`);
}

export function joinList(name: string, list: readonly string[] | undefined): string | undefined {
  if (checkList(name, list)?.some((item) => !/^[^,]+$/.test(item)))
    throw new HeadwayError('invalid_option', `an item of ${name} must not be empty or contain a comma`);
  return list?.join(',');
}

export function withQuery(path: string, query: Query = {}): string {
  for (const [name, values] of Object.entries(query)) {
    for (const value of values === undefined ? [] : [values].flat()) {
      const text = String(typeof value === 'boolean' ? Number(value) : value);
      if (/\p{Surrogate}/u.test(text))
        throw new HeadwayError('invalid_option', `${name} contains half of a surrogate pair`);
      path += `${path.includes('?') ? '&' : '?'}${encodeURIComponent(name)}=${encodeURIComponent(text)}`;
    }
  }
  return path;
}

/** `JSON.stringify()` would turn these into `null` or `{}` without a word. */
function refuseLoss(_key: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new TypeError(`it contains ${value}`);
  if (value instanceof Map || value instanceof Set || value instanceof Promise)
    throw new TypeError(`it contains a ${value.constructor.name}`);
  return value;
}

export function toJson(what: string, value: unknown): string {
  try {
    const text = JSON.stringify(value, refuseLoss) as string | undefined;
    if (text === undefined)
      throw new TypeError(`its type is ${typeof value}`);
    return text;
  } catch (cause) {
    const reason = cause instanceof Error ? `: ${cause.message}` : '';
    throw new HeadwayError('invalid_json', `${what} cannot be converted to JSON${reason}`, { cause });
  }
}

function isDeeperThan(levels: number, value: unknown): boolean {
  return typeof value === 'object' && value !== null &&
    (levels === 0 || Object.values(value).some((member) => isDeeperThan(levels - 1, member)));
}

/** Results and progress share a request with those of other jobs, which headwayd would refuse as a whole. */
export function toLimitedJson(what: string, value: unknown, maxBytes: number): string {
  const text = toJson(what, value);
  const size = Buffer.byteLength(text);
  if (size > maxBytes)
    throw new HeadwayError('too_large', `${what} has ${size} bytes as JSON; the limit is ${maxBytes}`);
  if (size > 2 * VALUE_DEPTH_MAX && isDeeperThan(VALUE_DEPTH_MAX, JSON.parse(text)))
    throw new HeadwayError('too_large', `${what} has more than ${VALUE_DEPTH_MAX} levels of nesting`);
  return text;
}

/** An object from pairs of a name and JSON text. */
export function joinMembers(members: (readonly [string, string])[]): string {
  return `{${members.map(([name, json]) => `${JSON.stringify(name)}:${json}`).join(',')}}`;
}

export function fromJson(text: string, status = 200): Data {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new HeadwayError('invalid_answer', 'the answer is not JSON; is this the address of headwayd?', { status, cause });
  }
}

/** headwayd omits a topic that equals the type. */
export function completeEvent<E extends Pick<Event, 'topic' | 'type'>>(event: E): E {
  event.topic ??= event.type;
  return event;
}
