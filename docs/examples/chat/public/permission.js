// SPDX-License-Identifier: LGPL-2.1-or-later
// Shows the open requests of the user's agents, as docs/agents.md describes.
import { call } from './api.js';
import { subscribe } from './headway-browser.js';

const list = document.querySelector('#requests');
const notice = document.querySelector('#notice');
const rows = new Map(); // by topic

document.addEventListener('submit', () => (notice.textContent = ''));

function decide(name, topic, action) {
  notice.textContent = '';
  call(name, topic).catch((error) => {
    notice.textContent =
      error.status === 409
        ? `The request "${action}" was already decided or withdrawn.`
        : `Your decision may not have arrived: ${error.message}`;
  });
}

function update({ topic, data }) {
  if (data === null) {
    rows.get(topic)?.remove();
    rows.delete(topic);
  } else if (!rows.has(topic)) {
    const row = document.querySelector('#request').content.firstElementChild.cloneNode(true);
    row.querySelector('code').textContent = data.action;
    for (const button of row.querySelectorAll('button')) {
      button.onclick = () => decide(button.name, topic, data.action);
    }
    rows.set(topic, row);
    list.append(row);
  }
}

function reset(requests) {
  for (const topic of rows.keys()) if (!requests[topic]) update({ topic, data: null });
  for (const [topic, data] of Object.entries(requests)) update({ topic, data });
}

/**
 * Reads a bus from a position, shows the requests among its events, and yields all others. They share
 * the stream of an answer, so that a tab takes only one of the browser's connections.
 */
export async function* read(bus, options) {
  // The stream has only what has changed since its position.
  reset(await call('requests'));
  for await (const event of subscribe(`/bus/${bus}/events`, options)) {
    if (event.topic.startsWith('permission.')) update(event);
    else yield event;
  }
}

/** Shows the requests while the page reads no answer, until `signal` is aborted. */
export async function watchRequests(signal) {
  const ticket = async () => (await call('watch')).ticket;
  const { bus } = await call('watch');
  if (signal.aborted) return;
  reset({});
  const options = { ticket, signal, pauseWhenHidden: true };
  for await (const event of subscribe(`/bus/${bus}/events?values=1`, options)) {
    if (event.topic.startsWith('permission.')) update(event);
  }
  if (!signal.aborted) throw new Error('the bus was closed');
}
