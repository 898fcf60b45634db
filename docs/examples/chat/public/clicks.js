// SPDX-License-Identifier: LGPL-2.1-or-later
// A click just after buttons have appeared or moved was meant for what was there before.

const SETTLE_MS = 600;

/** Returns a function that sets `aria-busy` on `list` briefly. Its buttons ignore clicks then. */
export function guardClicks(list) {
  let settling;
  function ignoreClicksBriefly() {
    list.setAttribute('aria-busy', 'true');
    clearTimeout(settling);
    settling = setTimeout(() => list.removeAttribute('aria-busy'), SETTLE_MS);
  }
  list.addEventListener('scroll', ignoreClicksBriefly);
  window.addEventListener('resize', ignoreClicksBriefly);
  document.addEventListener('visibilitychange', ignoreClicksBriefly);
  return ignoreClicksBriefly;
}
