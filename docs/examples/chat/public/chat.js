// SPDX-License-Identifier: LGPL-2.1-or-later
// The page of the chat in docs/streaming.md. It works with either back end.
import { subscribe } from './headway-browser.js';

const form = document.querySelector('form');

async function call(name, body) {
  const response = await fetch(`/api/${name}`, { method: 'POST', body });
  if (!response.ok) throw new Error(`${name} failed with the status ${response.status}`);
  return response.json();
}

/** Calls `draw` with the text so far, and returns how the answer has ended. */
async function follow({ bus, topic, after }, draw) {
  const ticket = () => call('ticket', topic);
  const runs = new Map();
  const loss = new AbortController();
  const onLoss = () => loss.abort();
  const options = { ticket, after, onLoss, signal: loss.signal, pauseWhenHidden: true };
  for await (const event of subscribe(`/bus/${bus}/events`, options)) {
    if (event.type === 'message') {
      const text = typeof event.data === 'string' ? event.data : ''; // hides the output of tools
      runs.set(event.topic, (runs.get(event.topic) ?? '') + text);
      draw([...runs.values()].at(-1));
    }
    if (event.type === 'job_cancelled') return 'Stopped';
    if (event.type === 'job_failed') return 'Failed';
    if (event.type === 'job_done') {
      draw(runs.get(event.data.result) ?? '');
      return 'Done';
    }
  }
  return 'No longer available';
}

function complain(error) {
  document.querySelector('#error').textContent = `Please reload the page: ${error.message}`;
}

async function show(answer) {
  const article = document.querySelector('template').content.cloneNode(true);
  const [question, text, state, stop] = article.querySelectorAll('h3, .text, output, button');
  question.textContent = answer.question;
  stop.onclick = () => call('stop', answer.topic).catch(complain);
  document.querySelector('main').append(article);
  state.value = await follow(answer, (content) => {
    text.textContent = content;
    state.value = 'Writing';
  }).catch((error) => {
    complain(error);
    return 'Interrupted';
  });
  // The job may still be running after the page has lost track of its answer.
  stop.hidden = ['Done', 'Stopped', 'Failed'].includes(state.value);
}

/** One at a time, so that a tab takes only one of the browser's connections. */
async function showAll(answers) {
  for (const answer of answers) await show(answer);
  form.hidden = false;
}

form.onsubmit = (event) => {
  event.preventDefault();
  form.hidden = true;
  call('ask', form.question.value).then((answer) => showAll([answer]), complain);
};
call('list').then(showAll, complain);
