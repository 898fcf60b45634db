// SPDX-License-Identifier: LGPL-2.1-or-later
// Calls the back end of the chat, and says so while it is unreachable.

const PATIENCE_MS = 5000;
const RETRY_MS = 2000;
const outage = document.querySelector('#outage');
let pendingCalls = 0;

export const pause = () => new Promise((resolve) => setTimeout(resolve, RETRY_MS));

/** An error has `isRefusal`, or `isOutage` if the call may have taken effect. */
export async function call(name, body) {
  // While headwayd is down, the application keeps trying instead of answering.
  const timer = setTimeout(() => (outage.hidden = false), PATIENCE_MS);
  pendingCalls++;
  const response = await fetch(`/api/${name}`, { method: 'POST', body }).catch(() => undefined);
  pendingCalls--;
  clearTimeout(timer);
  const isOutage = response === undefined || response.status >= 500;
  outage.hidden = !isOutage;
  if (isOutage) throw Object.assign(new Error('The server did not answer.'), { isOutage });
  if (response.ok) return response.json();
  // The application gives a reason, but nginx answers with a page of its own.
  const fallback = response.status === 413 ? 'The text is too long.' : `Error ${response.status}.`;
  const reason = await response.json().catch(() => fallback);
  throw Object.assign(new Error(reason), { isRefusal: true });
}

/** Checks the server while `isWaiting()` is true, during an outage, and after a stream has ended. */
export async function watchServer(isWaiting) {
  let hasStreamEnded = false;
  // subscribe() reconnects silently, but the browser reports each request that has ended.
  new PerformanceObserver((requests) => {
    hasStreamEnded ||= requests.getEntries().some(({ name }) => name.includes('/bus/'));
  }).observe({ type: 'resource' });
  for (;;) {
    await pause();
    if (document.hidden || pendingCalls > 0) continue;
    if (!isWaiting() && outage.hidden && !hasStreamEnded) continue;
    hasStreamEnded = false;
    await call('ticket').catch(() => {}); // this needs nginx, the application and headwayd
  }
}

export function notify(text) {
  document.querySelector('#notice').textContent = text;
}
