// SPDX-License-Identifier: LGPL-2.1-or-later
// Takes each question out of the field. One that fails gets a row above the field.
import { notify, user, withdrawNotice } from './api.js';
import { guardClicks } from './clicks.js';

const DOUBT = 'Your question may not have arrived.';
const DROPPED = 'The login has changed, so a question was not sent. Please ask again.';
const DROPPED_IN_DOUBT = 'The login has changed, and a question may not have arrived.';
const list = document.querySelector('#unsent');
const ignoreClicksBriefly = guardClicks(list);
const unsent = new Map(); // by key: the question, its row, and whether its owner is known
const arrivedKeys = new Set();
let latestSend = Promise.resolve();
let pendingSends = 0;
let latestFailedKey;
let isTyping = false; // whether the user has typed since coming to this window

const findField = () => document.querySelector('[name=question]');

function forget(key) {
  if (!unsent.has(key)) return;
  unsent.get(key).row.remove();
  unsent.delete(key);
  ignoreClicksBriefly();
  withdrawNotice(key);
  if (key === latestFailedKey) withdrawNotice('limit');
}

function addRow(send, question, key, hasOwner) {
  const row = document.querySelector('#failed').content.firstElementChild.cloneNode(true);
  row.querySelector('span').textContent = question;
  for (const button of row.querySelectorAll('button')) {
    button.onclick = () => {
      findField().focus();
      if (list.hasAttribute('aria-busy')) return;
      if (button.name === 'dismiss') forget(key);
      else if (!findField().form.ask.disabled) enqueue(send, question, key);
    };
  }
  unsent.set(key, { question, row, hasOwner });
  list.append(row);
  row.scrollIntoView({ block: 'nearest' });
  ignoreClicksBriefly();
}

/**
 * A question is sent and shown only under the login of its `owner`. A fresh one leaves just as it
 * is typed, so its cookie tells the owner better than the page, which may have missed a login.
 */
async function trySending(send, question, key, { owner, isFresh }) {
  if (owner !== user) return notify(DROPPED);
  try {
    await send(question, key, isFresh ? {} : { 'Chat-User': owner });
  } catch (error) {
    if (isFresh) owner = error.caller ?? owner;
    if (arrivedKeys.has(key)) return;
    // The new user may have typed it before the page noticed the login, so it must not just vanish.
    const hasOwner = Boolean(error.caller) || !error.isOutage;
    if (owner !== user && !(isFresh && hasOwner))
      notify(error.isOutage ? DROPPED_IN_DOUBT : DROPPED);
    if (owner !== user) return;
    addRow(send, question, key, hasOwner);
    latestFailedKey = key;
    notify(error.isOutage ? DOUBT : error.message, error.status === 429 ? 'limit' : key);
  }
}

function enqueue(send, question, key, isFresh = false) {
  const origin = { owner: user, isFresh };
  forget(key);
  notify('');
  pendingSends++;
  // Requests that are sent together can overtake each other.
  latestSend = latestSend
    .then(() => trySending(send, question, key, origin))
    .finally(() => pendingSends--);
  document.querySelector('main').scrollTop = 0; // the end of a reversed column
}

/** Calls `send(question, key, headers)`. A question that is repeated keeps its key. */
export function submitQuestion(send) {
  const question = findField().value;
  const failedKey = [...unsent.keys()].find((key) => unsent.get(key).question === question);
  const key = failedKey ?? crypto.getRandomValues(new Uint32Array(4)).join('-');
  findField().value = '';
  enqueue(send, question, key, pendingSends === 0);
}

/** A question can arrive although its response was lost. The user need not repeat it then. */
export function confirmArrival(key) {
  arrivedKeys.add(key);
  forget(key);
}

document.addEventListener('input', () => (isTyping = true));
for (const type of ['focus', 'blur']) window.addEventListener(type, () => (isTyping = false));

window.addEventListener('newlogin', () => {
  const mayBeOfNewUser = unsent.values().some(({ hasOwner }) => !hasOwner);
  for (const key of unsent.keys()) forget(key);
  notify(mayBeOfNewUser ? DROPPED_IN_DOUBT : '');
  // The page notices a login with a delay, in which the new user may have begun a question.
  if (!isTyping) findField()?.form.reset();
});
