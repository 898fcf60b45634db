// SPDX-License-Identifier: LGPL-2.1-or-later
// The stop buttons of the chat. They are above the conversation, whose text would move them.
import { call, notify, withdrawNotice } from './api.js';
import { guardClicks } from './clicks.js';

const DOUBT = 'Stop was not confirmed, so the answer may still be running. Press Stop again.';
const list = document.querySelector('#stops');
const ignoreClicksBriefly = guardClicks(list);
let isPointedAt = false;

/** Under the pointer, the row of an ended answer stays, or another one would take its place. */
function removeEndedRows() {
  if (isPointedAt) return;
  for (const button of list.querySelectorAll('button:disabled')) {
    button.parentElement.remove();
    ignoreClicksBriefly();
  }
}

list.onpointerenter = () => (isPointedAt = true);
list.onpointerleave = () => {
  isPointedAt = false;
  removeEndedRows();
};

/** Returns a function to call when the job has ended. */
export function addStopButton(id, question) {
  const row = document.querySelector('#stop').content.firstElementChild.cloneNode(true);
  const button = row.querySelector('button');
  row.querySelector('span').textContent = question;
  function end() {
    button.disabled = true;
    removeEndedRows();
    withdrawNotice(row); // the job can be cancelled although the response was lost
  }
  button.onclick = () => {
    if (list.hasAttribute('aria-busy')) return;
    notify('');
    call('stop', id).then(end, () => {
      if (!button.disabled) notify(DOUBT, row);
    });
  };
  list.append(row);
  return end;
}
