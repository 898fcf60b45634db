// SPDX-License-Identifier: LGPL-2.1-or-later
// The error classes of the package, and the checks of options that all methods share.
import { hasCode, HeadwayError } from './browser.js';
import type { JobInfo, JobState } from './types.js';

export { hasCode, HeadwayError };

/**
 * The job that `wait()` awaited has failed for good, was cancelled, or has an unknown outcome.
 * `waitUntilEmpty()` and a worker with `untilEmpty` throw it if failed jobs remain, or if jobs were
 * cancelled meanwhile.
 */
export class JobFailed extends HeadwayError {
  override name = 'JobFailed';
  readonly state: JobState;
  /** Why the last attempt has failed. */
  readonly reason?: string;
  /** The number of jobs that this error is about. */
  readonly count: number;

  constructor(job: Partial<JobInfo> & { state: JobState }, message?: string, count = 1) {
    const outcome = { failed: 'has failed', cancelled: 'was cancelled' }[job.state as string];
    super(
      'job_failed',
      message ??
        `job ${job.id} of group "${job.group}" ${outcome ?? 'has an unknown outcome'}` +
          (job.reason ? `: ${job.reason}` : ''),
    );
    this.state = job.state;
    this.reason = job.reason;
    this.count = count;
  }
}

/** @internal What headwayd says when a wait or a drain is over. */
export interface Verdict {
  verdict?: string;
  message?: string;
  failed?: number;
  groupReplaced?: boolean;
}

/** @internal Throws unless all jobs are done. */
export function checkVerdict({
  verdict,
  message = 'headwayd is too old to tell whether all jobs are done',
  failed,
  groupReplaced,
}: Verdict): void {
  if (verdict === 'done') return;
  if (verdict === 'failed' || verdict === 'cancelled')
    throw new JobFailed({ state: verdict }, message, failed);
  const codes: Record<string, string> = {
    lost: 'jobs_lost',
    replaced: groupReplaced ? 'jobs_lost' : 'closed',
    unmatched: 'not_found',
  };
  throw new HeadwayError(codes[verdict ?? ''] ?? 'not_supported', message);
}

/** Thrown by a handler to fail its job without further attempts. */
export class PermanentFailure extends Error {
  override name = 'PermanentFailure';
}

const DAY_MS = 86_400_000;

/**
 * Thrown by a handler to fail the attempt and choose the delay before the next one, up to a day.
 */
export class Retry extends Error {
  override name = 'Retry';
  readonly delayMs?: number;

  constructor(
    reason = 'the handler asked for a retry',
    options: { delayMs?: number; cause?: unknown } = {},
  ) {
    const { delayMs, cause, ...rest } = checkOptions(options);
    super(reason, cause === undefined ? undefined : { cause });
    if (typeof reason !== 'string')
      throw new HeadwayError(
        'invalid_option',
        "the first argument of Retry is the reason, as in new Retry('busy', { delayMs })",
      );
    refuseUnknown(rest);
    this.delayMs =
      delayMs === undefined ? undefined : Math.ceil(checkRange('delayMs', delayMs, 0, DAY_MS));
  }
}

/**
 * Thrown by a handler to have its job start again later, without using an attempt. After a day, it
 * starts again in any case.
 * A negative delay, as for a time that has just passed, counts as 0.
 */
export class Postpone extends Error {
  override name = 'Postpone';
  readonly delayMs: number;

  constructor(reason: string, options: { delayMs: number }) {
    super(reason);
    if (typeof reason !== 'string')
      throw new HeadwayError(
        'invalid_option',
        "the first argument of Postpone is the reason, as in new Postpone('busy', { delayMs })",
      );
    const { delayMs, ...rest } = checkOptions(options);
    refuseUnknown(rest);
    this.delayMs = delayMs < 0 ? 0 : Math.min(Math.ceil(checkRange('delayMs', delayMs, 0)), DAY_MS);
  }
}

/** Option names that users are likely to guess, each with the option that the error recommends. */
const GUESSES = new Map(
  Object.entries({
    timeout:
      'timeoutMs in work(), wait() and createGroup(), and elsewhere signal: AbortSignal.timeout(MS)',
    delay: 'delayMs in schedule(), new Retry() and new Postpone()',
    every: 'everyMs in schedule()',
    ttl: 'ttlMs',
    lease: 'leaseMs',
    retryFor: 'retryMs',
    retries: 'attempts',
    meta: '_meta',
    bigint: 'bigInt',
    timezone: 'timeZone',
    tz: 'timeZone',
  }),
);
/** Boolean options. A string such as "false" is refused for them, because it would be truthy. */
const FLAGS = ['untilEmpty', 'values', 'fair', 'queue', 'bigInt'];

/** @internal */
export function checkRange(name: string, value: number, least: number, most = Infinity): number {
  if (typeof value === 'number' && value >= least && value <= most) return value;
  const range = most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`;
  throw new HeadwayError(
    'invalid_option',
    `${name} must be a number ${range}, not ${typeof value === 'string' ? `the string "${value}"` : String(value)}`,
  );
}

/**
 * @internal Returns `options` after checking that it is an object of options. Destructuring alone
 * would accept a number or a string, and silently find no option in it.
 */
export function checkOptions<O>(options: O): O {
  // A falsy value means no options, so that a caller can write `isUrgent && { key }`.
  if ((!options && options !== null) || (Array.isArray(options) && options.length === 0))
    return {} as O;
  if (options instanceof AbortSignal) return { signal: options } as O;
  const refuse = (message: string) => new HeadwayError('invalid_option', message);
  if (typeof options !== 'object' || options === null)
    throw refuse(
      `expected an object with options, not ${options === null ? null : typeof options}`,
    );
  if (Symbol.iterator in options || options instanceof Date || options instanceof URL)
    throw refuse(`expected an object with options, not an instance of ${options.constructor.name}`);
  for (const [name, value] of Object.entries(options)) {
    if (GUESSES.has(name) && value !== undefined)
      throw refuse(`unknown option "${name}"; use ${GUESSES.get(name)}`);
    if (
      FLAGS.includes(name) &&
      typeof value === 'string' &&
      /^(0|false|f|no|n|off|null|undefined)$/i.test(value.trim())
    )
      throw refuse(`${name} must be true or false, not "${value}"`);
    if (
      name === 'signal' &&
      value !== undefined &&
      value !== null &&
      typeof value.addEventListener !== 'function'
    )
      throw refuse(
        'signal must be an AbortSignal, such as the member signal of an AbortController',
      );
  }
  return options;
}

/**
 * @internal Throws if `rest` has any option. It is for options that are not passed on to headwayd,
 * in which a misspelled name would otherwise go unnoticed.
 */
export function refuseUnknown(rest: object, advice?: string): void {
  const [name] = Object.keys(rest);
  if (name !== undefined)
    throw new HeadwayError(
      'invalid_option',
      `unknown option "${name}"${advice ? `; ${advice}` : ''}`,
    );
}
