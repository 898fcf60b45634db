// SPDX-License-Identifier: LGPL-2.1-or-later
// The page of the chat in docs/streaming.md. It works with either back end.
import { call, complain } from './api.js';
import { read, watchRequests } from './permission.js';

const form = document.querySelector('form');
let idle = new AbortController(); // aborted when the page begins to read an answer

/** Calls `draw` with the text so far, and returns how the answer has ended. */
async function follow({ bus, topic, after }, draw) {
  const ticket = () => call('ticket', topic);
  const runs = new Map();
  const loss = new AbortController();
  const onLoss = () => loss.abort();
  const options = { ticket, after, onLoss, signal: loss.signal, pauseWhenHidden: true };
  for await (const event of read(bus, options)) {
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

async function show(answer) {
  const article = document.querySelector('#answer').content.cloneNode(true);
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
  idle.abort();
  for (const answer of answers) await show(answer);
  form.hidden = false;
  idle = new AbortController();
  watchRequests(idle.signal).catch(complain);
}

form.onsubmit = (event) => {
  event.preventDefault();
  form.hidden = true;
  call('ask', form.question.value).then((answer) => showAll([answer]), complain);
};
call('list').then(showAll, complain);
