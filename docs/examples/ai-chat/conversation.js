// SPDX-License-Identifier: LGPL-2.1-or-later
// Keeps the conversation of this tab equal to that of the user's latest job.
import { Chat } from '@ai-sdk/react';
import { call, notify, withdrawNotice } from './public/api.js';
import { confirmArrival } from './public/question.js';
import { bus, followUser, readEvents, restart } from './public/stream.js';
import { Transport } from './transport.js';

const DOUBT = 'Stop was not confirmed, so the answer may still be running. Press Stop again.';
const transport = new Transport();
export const chat = new Chat({ transport, onFinish: restart });

export const isAnswering = ({ status } = chat) => ['submitted', 'streaming'].includes(status);
/** This differs from `isAnswering()` if an answer is read again, or the bus has dropped it. */
export const canStop = () => transport.isAsking || transport.answer?.isRunning;
const isDismissed = (answer) => localStorage.getItem(answer.bus) === answer.topic;

export async function ask(text, id) {
  await chat.sendMessage({ id, role: 'user', parts: [{ type: 'text', text }] });
  await transport.request.catch((error) => {
    // The user can ask the question again, so it must not also be sent with the next one.
    chat.messages = chat.messages.filter((message) => message.id !== id);
    chat.clearError();
    throw error;
  });
}

export async function stop() {
  notify('');
  await transport.request?.catch(() => {});
  const { answer } = transport;
  if (!answer?.isRunning) return;
  await call('stop', answer.id).catch(() => {
    if (answer.isRunning) notify(DOUBT, 'stop');
  });
}

function clear() {
  chat.stop();
  chat.messages = [];
  chat.clearError();
}

export function startAnew() {
  if (transport.answer) localStorage.setItem(bus, transport.answer.topic);
  notify('');
  clear();
}

window.addEventListener('storage', () => {
  if (transport.answer && isDismissed(transport.answer)) clear();
});

/** Shows the conversation of a job, and reads its answer from the beginning. */
function show(answer) {
  transport.answer = answer;
  if (isDismissed(answer)) return clear();
  chat.messages = JSON.parse(answer.question);
  for (const { id } of chat.messages) confirmArrival(id);
  return chat.resumeStream();
}

/** Calls `render` when the page is ready, and whenever a job may have begun or ended. */
export function followConversation(render) {
  async function follow({ position }, signal) {
    const latest = (await call('list')).at(-1);
    if (signal.aborted || (latest && latest.bus !== bus)) return;
    // A browser has only six connections, so a tab has no second stream beside that of an answer.
    if (isAnswering()) return new Promise((resolve) => (signal.onabort = resolve));
    const isNew = latest && latest.topic !== transport.answer?.topic;
    if (transport.answer && (isNew || !latest?.isRunning)) {
      transport.answer.isRunning = false;
      withdrawNotice('stop');
    }
    const reading = isNew && show(latest);
    render();
    if (isNew) return reading;
    for await (const { type } of readEvents({ after: position, signal, onLoss: restart })) {
      if (type.startsWith('job_')) return withdrawNotice('limit');
      if (type === 'asked') return;
    }
  }
  function reset() {
    transport.answer = undefined;
    clear();
  }
  followUser({ follow, reset, isWaiting: isAnswering });
}
