// SPDX-License-Identifier: LGPL-2.1-or-later
// publisher-driver.mjs PACKAGE ORDER: publishes the lines of its input with the npm package.
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';

const [folder, order] = process.argv.slice(2);
const [method, life, address, bus, topic, retryMs] = JSON.parse(order);
const { Client } = await import(pathToFileURL(`${folder}/dist/index.js`));

const report = (...item) => console.log(JSON.stringify(item));
const methods = {
  publish: (to, line) => client.publish(bus, to, line),
  publishMany: (to, line) => client.publishMany(bus, [{ topic: to, data: line }]),
  send: (to, line) => publisher.send(to, line),
  pipe: (to, line) => publisher.pipe(to, [line]),
};

function onWarning(message) {
  console.log(message);
  report('report');
  methods[method](`${topic}.log`, 'report').catch(() => {});
}

const client = new Client({ address, retryMs, ...(life === 'logging' && { onWarning }) });
const publisher = client.publisher(bus);
let next = 0; // the first event whose call has not returned

// Without a listener, the signal would end the process before any of its code could run.
process.on('SIGINT', () => {
  report('failed', next);
  process.exit();
});
process.on('uncaughtExceptionMonitor', (error) => report('crashed', String(error)));
console.log(`pid ${process.pid}`);

for await (const line of createInterface({ input: process.stdin })) {
  try {
    await methods[method](topic, line);
    if (method !== 'send') report('confirmed', next);
  } catch (error) {
    report(error.inDoubt ? 'doubt' : 'refused', next);
  }
  next++;
}
if (life === 'exit') process.exit();
if (life === 'flush')
  await publisher.flush().then(
    () => report('flushed'),
    () => report('failed', 0),
  );
