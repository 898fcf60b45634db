// SPDX-License-Identifier: LGPL-2.1-or-later
// The page of the chat in docs/ai-sdk.md.
import { useChat } from '@ai-sdk/react';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import {
  ask,
  canStop,
  chat,
  followConversation,
  isAnswering,
  startAnew,
  stop,
} from './conversation.js';
import { submitQuestion } from './public/question.js';

function Message({ role, parts, metadata }) {
  return (
    <>
      <p className={role}>{parts.map((part) => part.type === 'text' && part.text)}</p>
      {metadata?.isStopped && <p className="mark">Stopped</p>}
      {metadata?.errorText && <p role="alert">{metadata.errorText}</p>}
    </>
  );
}

function Page() {
  const { messages, status, error } = useChat({ chat });
  const isBusy = isAnswering({ status });
  const isErrorShown = Boolean(messages.at(-1)?.metadata?.errorText);
  function submit(event) {
    event.preventDefault();
    submitQuestion(ask);
  }
  return (
    <>
      <main>
        <div>
          {messages.map((message) => (
            <Message key={message.id} {...message} />
          ))}
          <p role="alert">{!isErrorShown && error?.message}</p>
        </div>
      </main>
      <form onSubmit={submit} onClick={(event) => event.currentTarget.question.focus()}>
        <input type="button" value="New conversation" disabled={isBusy} onClick={startAnew} />
        <button type="button" disabled={!canStop()} onClick={stop}>
          Stop
        </button>
        <input
          name="question"
          aria-label="Question"
          placeholder="Count to 500"
          required
          autoFocus
        />
        <button name="ask" disabled={isBusy}>
          Ask
        </button>
      </form>
    </>
  );
}

const root = createRoot(document.querySelector('#page'));
followConversation(() => {
  root.render(
    <StrictMode>
      <Page />
    </StrictMode>,
  );
});
