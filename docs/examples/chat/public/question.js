// SPDX-License-Identifier: LGPL-2.1-or-later
// Takes each question out of the field, and gives it back to the user if it was not accepted.
import { notify, withdrawNotice } from './api.js';

const DOUBT = 'Your question may not have arrived.';
const unsent = new Map(); // by text: the key, and the row if the field was in use
const arrivedKeys = new Set();
let latestSend = Promise.resolve();

const findField = () => document.querySelector('[name=question]');

function forget(question) {
  unsent.get(question)?.row?.remove();
  unsent.delete(question);
}

function giveBack(question, key, error) {
  const field = findField();
  let row;
  if (field.value === '') {
    field.value = question;
    field.select(); // so that the next question replaces it
  } else {
    row = document.createElement('p');
    row.textContent = `To ask again: ${question}`;
    document.querySelector('#unsent').append(row);
  }
  forget(question);
  unsent.set(question, { key, row });
  const cause = { 413: 'length', 429: 'limit' }[error.status] ?? key;
  notify(error.isOutage ? DOUBT : error.message, cause);
}

/** Calls `send(question, key)`. A question that is repeated after a failure keeps its key. */
export function submitQuestion(send) {
  const field = findField();
  const question = field.value;
  const key = unsent.get(question)?.key ?? crypto.getRandomValues(new Uint32Array(4)).join('-');
  forget(question);
  field.value = '';
  notify('');
  // Requests that are sent together can overtake each other.
  latestSend = latestSend
    .then(() => send(question, key))
    .catch((error) => arrivedKeys.has(key) || giveBack(question, key, error));
  document.querySelector('main').scrollTop = 0; // the end of a reversed column
}

/** A question can arrive although its response was lost. The user need not repeat it then. */
export function confirmArrival(key) {
  arrivedKeys.add(key);
  for (const [question, each] of unsent) {
    if (each.key !== key) continue;
    if (findField().value === question) findField().value = '';
    forget(question);
    withdrawNotice(key);
  }
}

document.addEventListener('input', () => withdrawNotice('length'));
