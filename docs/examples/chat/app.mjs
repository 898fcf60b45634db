// SPDX-License-Identifier: LGPL-2.1-or-later
// The back end of the chat in docs/streaming.md. Pages read the answers from headwayd.
import { createHash, randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { Client } from 'headway-client';
import { decide, listRequests, withdraw } from './permission.mjs';

const ORIGIN = 'http://localhost:8080';
const DAY = 86_400; // seconds
const QUESTION_MAX = 100_000; // characters
const UNANSWERED_MAX = 10; // questions of one user
const LISTED_MAX = 50; // answers of one user
const client = new Client();
const relayClient = new Client(); // so that outcomes do not wait behind the calls of visitors
const answers = new Map(); // by user; a stand-in for your database
const latestCalls = new Map(); // by user

/** A login can have any characters, so buses and topics get this id instead. */
function userId(login) {
  return createHash('sha256').update(login).digest('hex').slice(0, 32);
}

/** Creates the bus that has the answers of a user, unless it exists, and returns its name. */
async function ensureBus(user, caller = client) {
  const bus = `answers.${user}`;
  // Tickets can take half of maxSubscribers, so a user can have 32 streams open.
  const options = { storage: 'persistent', expireSeconds: 30 * DAY, maxSubscribers: 64 };
  await caller.createBus(bus, options).catch(async (error) => {
    if (error.code !== 'bus_exists') throw error; // it exists with other options
    // After a close, the next token of a running answer creates the bus again, without options.
    const { expireSeconds } = await caller.request('GET', `/bus/${bus}`);
    if (!expireSeconds) await caller.request('PATCH', `/bus/${bus}`, { body: options });
  });
  return bus;
}

/** Keeps the list of a user small, because each page fetches all of it. */
function remember(user, answer) {
  const earlier = answers.get(user).slice(1 - LISTED_MAX);
  for (const each of earlier) {
    if (each.question.length > 1000) each.question = `${each.question.slice(0, 999)}…`;
  }
  answers.set(user, [...earlier, answer]);
}

async function ask(user, question) {
  if (question.length > QUESTION_MAX) return [413];
  const unanswered = await client.listJobs('questions', { topics: [user] });
  if (unanswered.length >= UNANSWERED_MAX) return [429];
  const bus = await ensureBus(user);
  const after = await client.position(bus);
  const id = await client.publish('questions', user, { bus, question });
  const answer = { question, id, bus, topic: `${user}.${id}`, after };
  remember(user, answer);
  return [200, answer];
}

/** Every ticket also covers the requests of the user's agents. */
async function createTicket(user, ...topics) {
  const options = { topics: [...topics, `permission.${user}.*`], expires: '600s' };
  return client.createTicket(await ensureBus(user), ORIGIN, options);
}

/** Returns the status and the result. */
async function handle(route, user, body) {
  if (!answers.has(user)) answers.set(user, []);
  if (route === 'POST /api/list') return [200, answers.get(user)];
  if (route === 'POST /api/ask') return ask(user, body);
  if (route === 'POST /api/requests') {
    return [200, await listRequests(client, await ensureBus(user), user)];
  }
  if (route === 'POST /api/watch') {
    return [200, { bus: await ensureBus(user), ticket: await createTicket(user) }];
  }
  if (route === 'POST /api/allow' || route === 'POST /api/deny') {
    const isAllowed = route === 'POST /api/allow';
    const counts = await decide(client, await ensureBus(user), user, body, isAllowed);
    return counts ? [200, null] : [409];
  }
  const answer = answers.get(user).find(({ topic }) => topic === body);
  if (answer && route === 'POST /api/ticket') {
    return [200, await createTicket(user, body, `${body}.*`)];
  }
  if (answer && route === 'POST /api/stop') {
    return [200, await client.cancelJobs('questions', { ids: [answer.id] })];
  }
  return [404];
}

/** The client serves its calls in order, so each user gets only one place in that line. */
function inTurn(user, call) {
  const turn = (latestCalls.get(user) ?? Promise.resolve()).then(call, call);
  latestCalls.set(user, turn);
  return turn.finally(() => latestCalls.get(user) === turn && latestCalls.delete(user));
}

/** Passes the outcome of a question on to the bus of its user. */
async function relay({ topic: user, data, event: { type } }) {
  try {
    const bus = await ensureBus(user, relayClient);
    await withdraw(relayClient, bus, user, data.id);
    await relayClient.publish(bus, `${user}.${data.id}`, data, { type });
  } catch (error) {
    const isFinal = error.status === 413 || ['invalid_name', 'invalid_topic'].includes(error.code);
    if (!isFinal) throw error; // the group retries the report
    console.error(`dropped the report of job ${data.id}: ${error.message}`);
  }
  // A failed job takes room in the queue until it is discarded.
  if (type === 'job_failed') await relayClient.cancelJobs('questions', { ids: [data.id] });
}

const server = createServer(async (request, response) => {
  // A stand-in for your login: each browser is a user.
  const cookie = request.headers.cookie?.match(/\bchat_user=([^; \t]+)/);
  const login = cookie?.[1] ?? randomUUID();
  const user = userId(login);
  if (!cookie) response.setHeader('Set-Cookie', `chat_user=${login}; HttpOnly; SameSite=Strict`);
  response.setHeader('Content-Type', 'application/json');
  try {
    const [route, body] = [`${request.method} ${request.url}`, await text(request)];
    const [status, result] = await inTurn(user, () => handle(route, user, body));
    response.writeHead(status).end(JSON.stringify(result));
  } catch (error) {
    console.error(error);
    response.writeHead(500).end();
  }
}).listen({ port: 8000, host: '127.0.0.1', backlog: 4096 });

await relayClient.work('outcomes', 'relay', relay, { concurrency: 100, leaseMs: 5000 });
server.close();
