// SPDX-License-Identifier: LGPL-2.1-or-later
// The back end of the chat in docs/streaming.md. Pages read the answers from headwayd.
import { randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { Client } from 'headway-client';

const ORIGIN = 'http://localhost:8080';
const client = new Client();
const answers = new Map(); // by user; a stand-in for your database

/** Returns undefined if there is no such route, or if the user has no such answer. */
async function handle(route, user, body) {
  if (!answers.has(user)) answers.set(user, []);
  const own = answers.get(user);
  if (route === 'POST /api/list') return own;
  if (route === 'POST /api/ask') {
    // Failed jobs take room in the queue until they are discarded.
    await client.cancelJobs('questions', { states: ['failed'] });
    const topic = `answer.${randomUUID()}`;
    const answer = { question: body, topic, after: await client.position('answers') };
    await client.publish('questions', topic, body);
    own.push(answer);
    return answer;
  }
  if (!own.some((answer) => answer.topic === body)) return undefined;
  if (route === 'POST /api/ticket') {
    return client.createTicket('answers', ORIGIN, { topics: [body, `${body}.*`], expires: '600s' });
  }
  if (route === 'POST /api/stop') return client.cancelJobs('questions', { topics: [body] });
}

createServer(async (request, response) => {
  // A stand-in for your login: each browser is a user.
  const user = request.headers.cookie?.match(/\bchat_user=([\w-]+)/)?.[1] ?? randomUUID();
  response.setHeader('Set-Cookie', `chat_user=${user}; HttpOnly; SameSite=Strict`);
  response.setHeader('Content-Type', 'application/json');
  try {
    const result = await handle(`${request.method} ${request.url}`, user, await text(request));
    response.writeHead(result === undefined ? 404 : 200).end(JSON.stringify(result));
  } catch (error) {
    console.error(error);
    response.writeHead(500).end();
  }
}).listen(8000, '127.0.0.1');
