// SPDX-License-Identifier: LGPL-2.1-or-later
// A report is a call of the program's `onError` or `onWarning`, which may well publish. If the
// failure of such an event were reported in the same way, the two would follow each other for ever.
// The depth counts the reports that have led to the running code.
import { AsyncLocalStorage } from 'node:async_hooks';
import { Console } from 'node:console';

/**
 * A logger or a listener for `warning` runs after the callback has returned. The time is limited,
 * because the callback may also restart the program's ordinary work, and because the context makes
 * every promise of the process slower.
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

/** For a callback that has finished, or that has published an event and so may be ordinary work. */
export function endSoon(identity: Report): void {
  identity.timer ??= setTimeout(() => {
    running.delete(identity);
    if (running.size === 0) context.disable();
  }, LINGER_MS).unref();
}

/** Calls `callback` at once. */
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

/** Runs no code of the program, which may have replaced the methods of the global console. */
export function warnDirectly(message: string): void {
  new Console(process.stderr).warn(`headway: ${message}`);
}
