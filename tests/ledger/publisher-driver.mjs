// SPDX-License-Identifier: LGPL-2.1-or-later
// publisher-driver.mjs PACKAGE ORDER: publishes the lines of its input with the npm package.
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';

const [folder, order] = process.argv.slice(2);
const [method, life, address, bus, topic, retryMs] = JSON.parse(order);
const { Client } = await import(pathToFileURL(`${folder}/dist/index.js`));

const client = new Client({ address, retryMs });
const publisher = client.publisher(bus);
const report = (...item) => console.log(JSON.stringify(item));
const methods = {
  publish: (line) => client.publish(bus, topic, line),
  publishMany: (line) => client.publishMany(bus, [{ topic, data: line }]),
  send: (line) => publisher.send(topic, line),
  pipe: (line) => publisher.pipe(topic, [line]),
};

for await (const line of createInterface({ input: process.stdin })) {
  const number = Number(line.slice('event-'.length));
  try {
    await methods[method](line);
    if (method !== 'send') report('confirmed', number);
  } catch (error) {
    report(error.inDoubt ? 'doubt' : 'refused', number);
  }
}
if (life === 'exit') process.exit();
await publisher.flush().then(
  () => report('flushed'),
  () => report('failed', 0),
);
