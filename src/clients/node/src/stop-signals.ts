// SPDX-License-Identifier: LGPL-2.1-or-later
import { constants } from 'node:os';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/** The workers of the process share one listener, so that each of them sees the same first signal. */
const watchers = new Set<() => void>();
let isStopping = false;

function onSignal(name: NodeJS.Signals): void {
  if (!isStopping) {
    isStopping = true;
    watchers.forEach((stop) => stop());
    return;
  }
  process.off(name, onSignal);
  process.kill(process.pid, name);
  // Process 1 of a container ignores that signal, and so does a program with a listener of its own.
  process.exit(128 + constants.signals[name]);
}

/** Calls `stop` at the first SIGTERM or SIGINT, and ends the process at the second. Returns a function that undoes this. */
export function watchStopSignals(stop: () => void): () => void {
  if (watchers.size === 0)
    SIGNALS.forEach((name) => process.on(name, onSignal));
  watchers.add(stop);
  if (isStopping)
    stop();
  return () => {
    watchers.delete(stop);
    if (watchers.size > 0)
      return;
    SIGNALS.forEach((name) => process.off(name, onSignal));
    isStopping = false;
  };
}
