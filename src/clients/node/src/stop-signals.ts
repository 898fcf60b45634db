// SPDX-License-Identifier: LGPL-2.1-or-later
// Stops the workers of a process on SIGTERM and SIGINT. The first signal lets the running jobs
// finish, and a later one ends the process at once.
import { constants } from 'node:os';

import { pollEvents, sleep } from './retry.js';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
/**
 * A further signal within this time counts as the same request, because a launcher may forward a
 * signal that the process has also received directly.
 */
const REPEAT_WINDOW_MS = 500;
/** Marks the listener of each copy of this package, such as the imported and the required one. */
const OWN = Symbol.for('headway.stopListener');

/**
 * The workers of the process share one listener, so that each of them sees the same first signal.
 */
const watchers = new Set<() => void>();
/** Set by the first signal, and resolved when another one counts as a second request. */
let repeatWindow: Promise<void> | undefined;
let isForceable = false;
/** Whether the program had a listener of its own for the first signal. */
let isHostListening = false;

function onSignal(name: NodeJS.Signals): void {
  if (repeatWindow === undefined) {
    isHostListening = process.listeners(name).some((listener) => !(OWN in listener));
    // If the event loop is blocked, a repeated signal is handled only after the timer. The window
    // therefore stays open until the loop has polled once more.
    repeatWindow = sleep(REPEAT_WINDOW_MS)
      .then(pollEvents)
      .then(() => {
        isForceable = true;
      });
    watchers.forEach((stop) => stop());
  } else if (isForceable) {
    process.off(name, onSignal);
    process.kill(process.pid, name);
    // Process 1 of a container ignores that signal, and so does a program with a listener of its
    // own.
    process.exit(128 + constants.signals[name]);
  }
}
Object.assign(onSignal, { [OWN]: true });

/**
 * Calls `stop` at the first SIGTERM or SIGINT, and ends the process at the second. Returns a
 * function that undoes this, and tells whether a signal has come that the program has no listener
 * for.
 */
export function watchStopSignals(stop: () => void): () => Promise<boolean> {
  // The listener goes first, so that it still sees the listeners that were added with once().
  if (watchers.size === 0) SIGNALS.forEach((name) => process.prependListener(name, onSignal));
  watchers.add(stop);
  if (repeatWindow !== undefined) stop();
  return async () => {
    const isUnheard = repeatWindow !== undefined && !isHostListening;
    // The listener stays until the window has closed, or a repeated signal would kill the program
    // while it cleans up.
    if (repeatWindow !== undefined) await repeatWindow;
    watchers.delete(stop);
    if (watchers.size === 0) {
      SIGNALS.forEach((name) => process.off(name, onSignal));
      repeatWindow = undefined;
      isForceable = false;
    }
    return isUnheard;
  };
}

export function hasWatchers(): boolean {
  return watchers.size > 0;
}
