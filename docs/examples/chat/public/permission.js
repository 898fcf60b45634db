// SPDX-License-Identifier: LGPL-2.1-or-later
// Shows the requests of the user's agents, as docs/agents.md describes.
import { call, notify, withdrawNotice } from './api.js';
import { guardClicks } from './clicks.js';

const list = document.querySelector('#requests');
const openRows = new Map(); // by topic
const ignoreClicksBriefly = guardClicks(list);

async function decide(row, name, topic) {
  if (list.hasAttribute('aria-busy')) return;
  row.disabled = true;
  notify('');
  try {
    await call(name, topic);
    row.querySelector('output').value = name === 'allow' ? 'Allowed' : 'Denied';
  } catch (error) {
    if (!error.isOutage) notify(error.message, row);
    else if (openRows.has(topic)) notify('Your decision may not have arrived.', topic);
    row.disabled = !error.isOutage || !openRows.has(topic);
  }
}

function open(topic, action) {
  const row = document.querySelector('#request').content.firstElementChild.cloneNode(true);
  row.querySelector('code').textContent = action;
  for (const button of row.querySelectorAll('button')) {
    button.onclick = () => decide(row, button.name, topic);
  }
  removeClosedRequests();
  openRows.set(topic, row);
  list.append(row);
  row.scrollIntoView({ block: 'nearest' });
  ignoreClicksBriefly();
}

/** The row stays, or another one would move under the pointer. */
function close(topic) {
  const row = openRows.get(topic);
  openRows.delete(topic);
  withdrawNotice(topic);
  row.disabled = true;
  row.classList.add('closed');
  row.querySelector('output').value ||= 'No longer open';
}

export function removeClosedRequests() {
  for (const row of list.querySelectorAll('.closed')) {
    row.remove();
    withdrawNotice(row);
    ignoreClicksBriefly();
  }
}

export function updateRequest({ topic, data }) {
  if (data !== null && !openRows.has(topic)) open(topic, data.action);
  if (data === null && openRows.has(topic)) close(topic);
}

/** `requests` has all that are open, by topic. */
export function resetRequests(requests) {
  for (const topic of openRows.keys()) if (!requests[topic]) close(topic);
  for (const [topic, data] of Object.entries(requests)) updateRequest({ topic, data });
}

export function hasOpenRequest(answerTopic) {
  return [...openRows.keys()].some((topic) => topic.startsWith(`permission.${answerTopic}.`));
}
