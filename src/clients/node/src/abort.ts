// SPDX-License-Identifier: LGPL-2.1-or-later
// Programs share one AbortSignal among many calls, and Node.js warns of a leak at its eleventh
// listener.
// So each signal gets one listener, which calls all others.

interface Watch {
  listeners: Set<() => void>;
  notify: () => void;
}

const watches = new WeakMap<AbortSignal, Watch>();

function watch(signal: AbortSignal): Watch {
  const listeners = new Set<() => void>();
  const created = { listeners, notify: () => listeners.forEach((listener) => listener()) };
  watches.set(signal, created);
  return created;
}

/** Calls `listener` when `signal` is aborted from now on. Returns a function that undoes this. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (!signal) return () => {};
  const { listeners, notify } = watches.get(signal) ?? watch(signal);
  if (listeners.size === 0) signal.addEventListener('abort', notify);
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0)
      signal.removeEventListener('abort', notify);
  };
}
