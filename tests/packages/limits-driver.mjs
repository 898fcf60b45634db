// SPDX-License-Identifier: LGPL-2.1-or-later
// Takes one action of test-limits.py with the Node.js package, and prints its outcome.
import { Client, HeadwayError } from 'headway-client';

import { subscribe } from './node_modules/headway-client/dist/browser.js';

const [action, argument] = process.argv.slice(2);
const client = new Client({ retryMs: 0 });

async function readFirst(events) {
  for await (const event of events) return event.data;
}

function* repeat(event) {
  for (;;) yield event;
}

async function share() {
  const publishers = ['a', 'b'].map((bus) => client.publisher(bus));
  for (const publisher of publishers) void publisher.send('t', 1);
  const outcomes = await Promise.allSettled(publishers.map((each) => each.close()));
  return outcomes.map(({ reason }) => reason?.message).join();
}

const actions = {
  call: async () => JSON.stringify(Object.values(await client.values('b'))),
  subscribe: () => readFirst(client.subscribe('b', { after: 0 })),
  page: () => readFirst(subscribe(`${process.env.HEADWAY_ADDRESS}/bus/b/events`)),
  batch: () => client.publishMany('b', repeat({ topic: 't', data: 'x'.repeat(argument) })),
  trust: () => new Client({ caFile: argument }),
  share,
};

for (let left = argument === 'again' ? 2 : 1; left > 0; left--) {
  try {
    console.log(await actions[action]());
  } catch (error) {
    if (!(error instanceof HeadwayError)) throw error;
    console.log(`${error.code}: ${error.message}`);
  }
}
