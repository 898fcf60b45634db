// SPDX-License-Identifier: LGPL-2.1-or-later
// A client whose types openapi-typescript generates from /openapi.json. It compiles only if they
// allow these calls.
import createClient from 'openapi-fetch';
import type { components, paths } from './generated.js';

declare const process: { argv: string[] };

const [baseUrl, token] = process.argv.slice(2);
const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });
const path = { bus: 'generated', group: 'workers' };

// With `anyOf` or `oneOf` beside its members, the generated type of a schema would accept anything.
// @ts-expect-error: `data` is required.
({ topic: 'count' }) satisfies components['schemas']['NewEvent'];

function answer<T>({ data, error }: { data?: T; error?: { error: string } }): T {
  if (error) throw new Error(error.error);
  return data as T;
}

for (const n of [1, 2, 3, 4, 5])
  answer(
    await client.POST('/bus/{bus}/events', { params: { path }, body: { topic: 'count', data: n } }),
  );

const pages: unknown[][] = [];
for (let after = '0', more = true; more;) {
  const page = answer(
    await client.GET('/bus/{bus}/log', {
      params: { path, query: { after, limit: 2, topic: ['count'] } },
    }),
  );
  pages.push(page.events.map((event) => event.data));
  ({ next: after, more } = page);
}

const [job] = answer(
  await client.POST('/bus/{bus}/groups/{group}/take', { params: { path }, body: { max: 1 } }),
).jobs;
answer(
  await client.POST('/bus/{bus}/groups/{group}/ack', {
    params: { path },
    body: { receipts: [job.receipt] },
  }),
);
const { done, waiting } = answer(
  await client.GET('/bus/{bus}/groups/{group}', { params: { path } }),
);

console.log(JSON.stringify({ pages, job: job.event.data, done, waiting }));
