// SPDX-License-Identifier: LGPL-2.1-or-later
// The page of the chat in docs/ai-sdk.md.
import { useChat } from '@ai-sdk/react';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { call, watchServer } from './public/api.js';
import { LOST, createTransport } from './transport.js';

function Chat({ transport, saved }) {
  function onError(error) {
    // A refused question leaves the conversation, and is still in the field.
    if (error.isRefusal) chat.setMessages((messages) => messages.slice(0, -1));
  }
  const chat = useChat({ transport, messages: saved, resume: true, onError });
  const isAnswering = ['submitted', 'streaming'].includes(chat.status);
  function ask(event) {
    event.preventDefault();
    event.target.question.focus();
    if (!isAnswering) chat.sendMessage({ text: event.target.question.value });
  }
  function startAnew() {
    chat.setMessages([]);
    chat.clearError();
  }
  // The job may still be running after the page has lost track of its answer.
  const canStop = isAnswering || chat.error?.message === LOST;
  return (
    <>
      {chat.messages.map(({ id, role, parts }) => (
        <p key={id} className={role}>
          {parts.map((part) => part.type === 'text' && part.text)}
        </p>
      ))}
      <p role="alert">{chat.error?.message}</p>
      {canStop && <button onClick={() => transport.stop().catch(alert)}>Stop</button>}
      <form onSubmit={ask}>
        <input name="question" aria-label="Question" defaultValue="Count to 500" required />
        <button hidden={isAnswering}>Ask</button>
        <input type="button" value="New conversation" hidden={isAnswering} onClick={startAnew} />
      </form>
    </>
  );
}

watchServer(() => document.querySelector('button[hidden]') !== null); // during an answer
const root = createRoot(document.querySelector('main'));
try {
  const latest = (await call('list')).at(-1);
  root.render(
    <StrictMode>
      <Chat transport={createTransport(latest)} saved={latest ? JSON.parse(latest.question) : []} />
    </StrictMode>,
  );
} catch (error) {
  root.render(`Please reload the page: ${error.message}`);
}
