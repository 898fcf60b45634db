// SPDX-License-Identifier: LGPL-2.1-or-later
// Shows one question of the chat in docs/streaming.md, with its answer.
import { withdrawNotice } from './api.js';
import { hasOpenRequest } from './permission.js';
import { addStopButton } from './stop.js';

const LOST = 'No longer available';
const INTERRUPTED = 'Interrupted. Some or all of this turn may have run.';

/** The application cuts at a code point, which can be inside an emoji or before an accent. */
function endWithEllipsis(text) {
  const last = new Intl.Segmenter().segment(text).containing(text.length - 1);
  return `${text.slice(0, last.index)}…`;
}

export class Answer {
  /** How the answer has ended, if it has. */
  end;
  #runs = new Map(); // the text so far, by topic
  #text;
  #state;
  #endStopButton; // while the job is running

  constructor({ question, isShortened, isRunning, id, topic, after }) {
    Object.assign(this, { topic, after });
    const article = document.querySelector('#answer').content.cloneNode(true);
    const title = isShortened ? endWithEllipsis(question) : question;
    [this.#text, this.#state] = article.querySelectorAll('.text, output');
    article.querySelector('h3').textContent = title;
    if (isRunning) this.#endStopButton = addStopButton(id, title);
    document.querySelector('#answers').append(article);
  }

  /** Prepares for reading the events of the answer from the beginning. */
  rewind() {
    this.#runs.clear();
  }

  /** The stop button stays, because the job may still be running. */
  markLost() {
    this.end ??= LOST;
    this.showState();
  }

  /** The text of the answer may still be on its way. */
  endJob() {
    if (!this.#endStopButton) return;
    this.#endStopButton();
    this.#endStopButton = undefined;
    withdrawNotice('limit');
  }

  update({ type, topic, data }) {
    if (type.startsWith('job_')) this.endJob();
    if (this.end) return;
    if (type === 'message') {
      const text = typeof data === 'string' ? data : ''; // hides the output of tools
      if (text === '' && this.#runs.has(topic)) return;
      this.#runs.set(topic, (this.#runs.get(topic) ?? '') + text);
      this.#text.textContent = [...this.#runs.values()].at(-1);
    }
    if (type === 'job_cancelled') this.end = 'Stopped';
    if (type === 'job_failed') this.end = data.reason === 'lease_expired' ? INTERRUPTED : 'Failed';
    if (type === 'job_done') {
      this.#text.textContent = this.#runs.get(data.result) ?? '';
      this.end = 'Done';
    }
    this.showState();
  }

  showState() {
    let state = this.#runs.size > 0 ? 'Writing' : 'Waiting';
    if (hasOpenRequest(this.topic)) state = 'Waiting for your permission';
    this.#state.value = this.end ?? state;
  }
}
