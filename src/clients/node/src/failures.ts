// SPDX-License-Identifier: LGPL-2.1-or-later
// Classifies and describes what a handler has thrown, which can be any value and not only an Error.
import { constants } from 'node:os';
import { inspect, types } from 'node:util';

import { PermanentFailure, Postpone, Retry } from './errors.js';

/** headwayd keeps only 4096 bytes of a reason. */
const REASON_CHARACTERS_MAX = 4096;
/** The most causes that are followed. More would not fit into a reason. */
const CAUSES_MAX = 256;
/**
 * The most members that are taken from one AggregateError, so that there is room for their causes.
 */
const MEMBERS_MAX = 64;
/** The longest message in a stack trace, so that there is room for the frames. */
const MESSAGE_CHARACTERS_MAX = 400;
const STOP_SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export function isDeliberate(thrown: unknown): thrown is Error {
  return (
    thrown instanceof PermanentFailure || thrown instanceof Postpone || thrown instanceof Retry
  );
}

function isError(value: unknown): value is Error & Record<string, unknown> {
  return value instanceof Error || types.isNativeError(value);
}

function membersOf(value: unknown): unknown[] {
  return value instanceof AggregateError && Array.isArray(value.errors) ? value.errors : [];
}

/** `thrown`, its chain of causes, and the members of any AggregateError among them. */
function withCauses(thrown: unknown): unknown[] {
  const found = new Set([thrown]);
  for (const value of found) {
    for (const cause of isError(value)
      ? [...membersOf(value).slice(0, MEMBERS_MAX), value.cause]
      : []) {
      if (cause !== undefined && found.size < CAUSES_MAX) found.add(cause);
    }
  }
  return [...found];
}

function describeOne(value: unknown): string {
  if (isDeliberate(value)) return String(value.message);
  return isError(value) || typeof value === 'string' ? String(value) : inspect(value);
}

/**
 * Cuts the middle out of a long `text`, and replaces the NUL characters and lone surrogates that
 * headwayd does not accept.
 */
function shorten(text: string, length: number): string {
  const short =
    text.length > length ? `${text.slice(0, length / 2)}…${text.slice(1 - length / 2)}` : text;
  return short.replace(/[\0\p{Surrogate}]/gu, '\ufffd');
}

export function describe(thrown: unknown): string {
  let text = '';
  try {
    const causes = withCauses(thrown);
    const members = new Set(causes.flatMap(membersOf));
    for (const cause of causes) {
      const part = describeOne(cause);
      // A cause is skipped if the text has it already, because many errors quote their cause.
      if (members.has(cause) || !text.includes(part.replace(/^\w*Error: /, '')) || text === '')
        text += text === '' ? part : `; caused by ${part}`;
    }
  } catch {
    text = 'the handler threw a value that cannot be shown';
  }
  return shorten(text, REASON_CHARACTERS_MAX);
}

/** Returns the stack of one error, without the frames of the worker that has called the handler. */
function stackOfOne({ stack }: Error): string[] {
  const text =
    typeof stack === 'string' ? stack.replace(/\n +at (async )?Attempt\.run [^]*/, '') : '';
  const start = text.search(/\n +at /);
  return start < 0
    ? []
    : [shorten(text.slice(0, start), MESSAGE_CHARACTERS_MAX) + text.slice(start)];
}

/** The stacks of `thrown` and its causes. Only errors have one. */
export function stackOf(thrown: unknown): string | undefined {
  try {
    return (
      shorten(
        withCauses(thrown).filter(isError).flatMap(stackOfOne).join('\nCaused by: '),
        REASON_CHARACTERS_MAX,
      ) || undefined
    );
  } catch {
    return undefined;
  }
}

/**
 * Whether `thrown` shows that `signal` has aborted an operation of the handler.
 *
 * fetch() throws the signal's reason itself, but so does a handler that passes its own error to
 * abort() and then throws it. A reason that is an ordinary Error therefore counts only together
 * with an AbortError. An AbortError without the reason does not count, because it may come from a
 * timeout.
 */
export function tellsOfAbort(thrown: unknown, signal: AbortSignal): boolean {
  try {
    const causes = withCauses(thrown);
    const reason: unknown = signal.reason;
    return (
      causes.includes(reason) &&
      (!isError(reason) ||
        reason instanceof DOMException ||
        causes.filter(isError).some(({ name }) => name === 'AbortError'))
    );
  } catch {
    return false;
  }
}

/**
 * Whether `thrown` suggests that a stop signal has ended a child process of the handler. The same
 * signal may be on its way to the worker too. A shell reports such a signal as the exit status 128
 * plus its number, and ffmpeg and ssh catch it and exit with 255.
 */
export function tellsOfStopSignal(thrown: unknown): boolean {
  try {
    return withCauses(thrown)
      .filter(isError)
      .some(({ signal, code, status }) =>
        STOP_SIGNALS.some(
          (name) =>
            signal === name ||
            [128 + constants.signals[name], 255].some((number) => [code, status].includes(number)),
        ),
      );
  } catch {
    return false;
  }
}
