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

const context = new AsyncLocalStorage<{ depth: number }>();
const running = new Set<object | undefined>();

/** Calls `callback` at once. */
export async function report(callback: () => unknown, depth = DEPTH_MAX): Promise<void> {
  const identity = { depth };
  running.add(identity);
  try {
    await context.run(identity, callback);
  } finally {
    setTimeout(() => {
      running.delete(identity);
      if (running.size === 0) context.disable();
    }, LINGER_MS).unref();
  }
}

export function getDepth(): number {
  const identity = context.getStore();
  return identity !== undefined && running.has(identity) ? identity.depth : 0;
}

/** Runs no code of the program, which may have replaced the methods of the global console. */
export function warnDirectly(message: string): void {
  new Console(process.stderr).warn(`headway: ${message}`);
}
