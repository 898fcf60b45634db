// SPDX-License-Identifier: LGPL-2.1-or-later
// Calls the back end of the chat, and says so while it is unreachable.

const PATIENCE_MS = 5000;
const RETRY_MS = 2000;
const outage = document.querySelector('#outage');
let pendingCalls = 0;
let callCount = 0;
let notedCall = 0; // the number of the call that `user` comes from
let noticeCause;

/** The id of the user. When it changes, the window gets the event `newlogin`. */
export let user;

export const pause = (ms = RETRY_MS) => new Promise((resolve) => setTimeout(resolve, ms));

function noteUser(caller, number) {
  if (!caller || number < notedCall) return; // a late response can name the previous login
  const previous = user;
  [user, notedCall] = [caller, number];
  if (previous && user !== previous) window.dispatchEvent(new Event('newlogin'));
}

/**
 * An error has the `status` of a refusal, or `isOutage` if the call may have taken effect. If the
 * application has answered, its `caller` is the user whose cookie the call had.
 */
export async function call(name, body, headers) {
  // While headwayd is down, the application keeps trying instead of answering.
  const timer = setTimeout(() => (outage.hidden = false), PATIENCE_MS);
  const number = ++callCount;
  pendingCalls++;
  const response = await fetch(`/api/${name}`, { method: 'POST', body, headers }).catch(() => {});
  const result = await response?.json().catch(() => {});
  pendingCalls--;
  clearTimeout(timer);
  const caller = response?.headers.get('Chat-User');
  noteUser(caller, number);
  const isOutage = !response || response.status >= 500 || (response.ok && result === undefined);
  outage.hidden = !isOutage;
  if (isOutage) throw Object.assign(new Error('The server did not answer.'), { isOutage, caller });
  const { ok, status } = response;
  if (ok) return result;
  // The application gives a reason, but nginx answers with a page of its own.
  const fallback = status === 413 ? 'The text is too long.' : `Error ${status}.`;
  throw Object.assign(new Error(result ?? fallback), { status, caller });
}

/** Runs `check` while `isWaiting()` is true, and whenever the server or the login is in doubt. */
export async function watchServer(isWaiting, check) {
  let isDue = false;
  // subscribe() reconnects silently, but the browser reports each request that has ended.
  new PerformanceObserver((requests) => {
    isDue ||= requests.getEntries().some(({ name }) => name.includes('/bus/'));
  }).observe({ type: 'resource' });
  // The user may have logged in as somebody else in another window.
  for (const type of ['focus', 'newlogin']) window.addEventListener(type, () => (isDue = true));
  for (;;) {
    await pause();
    if (document.hidden || pendingCalls > 0) continue;
    if (!isDue && !isWaiting() && outage.hidden) continue;
    isDue = false;
    await check().catch(() => (isDue = true));
  }
}

/** Shows `text` until the next notice, or until `withdrawNotice()` is called with its `cause`. */
export function notify(text, cause) {
  document.querySelector('#notice').textContent = text;
  noticeCause = cause;
}

export const hasNotice = (cause) => cause === noticeCause;

export function withdrawNotice(cause) {
  if (hasNotice(cause)) notify('');
}
