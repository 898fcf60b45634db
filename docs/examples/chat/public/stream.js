// SPDX-License-Identifier: LGPL-2.1-or-later
// Follows the bus of the user who is logged in, through outages and changes of the login.
import { subscribe } from 'headway-client/browser';
import { call, hasNotice, pause, watchServer, withdrawNotice } from './api.js';

const BUSY_MS = 20;
const failure = document.querySelector('#error');
let following = new AbortController();
let onNewLogin;
let checkCount = 0;
let answeredCheck = 0;

/** The name of the user's bus. */
export let bus;

/** Aborts the signal of the function `follow`, which is then called again. */
export const restart = () => following.abort();

/** Returns the state of the user's bus. This needs nginx, the application and headwayd. */
export async function checkLogin() {
  const number = ++checkCount;
  const state = await call('watch', hasNotice('limit') ? 'room' : undefined);
  if (number < answeredCheck) return checkLogin(); // a late response can name the previous bus
  answeredCheck = number;
  if (state.hasRoom) withdrawNotice('limit');
  if (failure.textContent || state.bus !== bus) withdrawNotice('limit'); // the user has a bus now
  failure.textContent = '';
  if (state.bus !== bus) {
    bus = state.bus;
    onNewLogin();
    restart();
  }
  return state;
}

function pauseAfter(error) {
  if (!error.isOutage) failure.textContent = `Cannot read the answers: ${error.message}`;
  return pause();
}

/** Calls `follow` again whenever it has ended, and `reset` first if the login has changed. */
export async function followUser({ follow, reset, isWaiting }) {
  onNewLogin = reset;
  watchServer(() => isWaiting() || hasNotice('limit'), checkLogin);
  for (;;) {
    try {
      const state = await checkLogin();
      following = new AbortController();
      await follow(state, following.signal);
    } catch (error) {
      await pauseAfter(error);
    }
  }
}

/** Yields the events of the user's bus. After an error, such as a missing ticket, it resumes. */
export async function* readEvents({ after, ...others }) {
  const options = { ...others, ticket: () => call('ticket'), pauseWhenHidden: true };
  let pausedAt = performance.now();
  while (!options.signal.aborted) {
    try {
      for await (const event of subscribe(`/bus/${bus}/events`, { ...options, after })) {
        after = event.position;
        yield event;
        // In a flood, the next event is always there, so the browser would never draw or react.
        if (performance.now() - pausedAt < BUSY_MS) continue;
        await pause(0);
        pausedAt = performance.now();
      }
      return;
    } catch (error) {
      await pauseAfter(error);
      await checkLogin().catch(() => {});
    }
  }
}
