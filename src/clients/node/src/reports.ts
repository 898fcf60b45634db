// SPDX-License-Identifier: LGPL-2.1-or-later
// Keeps the callbacks of a program that publish from causing an endless loop.
//
// A report is a call of the program's `onError` or `onWarning`, which may itself publish. If the
// failure of such an event were reported in the same way, reports and failures would follow each
// other forever. The depth counts the reports that have led to the running code, and DEPTH_MAX ends
// the chain.
import { AsyncLocalStorage } from 'node:async_hooks';
import { Console } from 'node:console';

/**
 * How long a report stays in effect after endSoon(), because a logger or a listener for `warning`
 * runs after the callback has returned. The time is limited, because the callback may also restart
 * the program's ordinary work, and because an enabled AsyncLocalStorage slows down every promise of
 * the process.
 */
const LINGER_MS = 1000;

/** A failure of an event that was sent at this depth runs no code of the program. */
export const DEPTH_MAX = 2;

export interface Report {
  depth: number;
  timer?: unknown;
}

const context = new AsyncLocalStorage<Report>();
const running = new Set<Report>();

/**
 * Ends a report after LINGER_MS. It is called when the callback has finished, and also when one of
 * its events has been published, because the callback may then be doing ordinary work.
 */
export function endSoon(identity: Report): void {
  identity.timer ??= setTimeout(() => {
    running.delete(identity);
    if (running.size === 0) context.disable();
  }, LINGER_MS).unref();
}

/** Calls `callback` at once, as a report of the given depth. */
export async function report(callback: () => unknown, depth = DEPTH_MAX): Promise<void> {
  const identity = { depth };
  running.add(identity);
  try {
    await context.run(identity, callback);
  } finally {
    endSoon(identity);
  }
}

export function getReport(): Report | undefined {
  const identity = context.getStore();
  return identity !== undefined && running.has(identity) ? identity : undefined;
}

/**
 * Writes a warning without running any code of the program, which may have replaced the methods of
 * the global console.
 */
export function warnDirectly(message: string): void {
  new Console(process.stderr).warn(`headway: ${message}`);
}
