// SPDX-License-Identifier: LGPL-2.1-or-later
// reader-driver.mjs PACKAGE ORDERS: reads with the npm package, its browser module and an
// EventSource, until it is killed.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

const [folder, orders] = process.argv.slice(2);
const { Client } = await import(pathToFileURL(`${folder}/dist/index.js`));
const { subscribe } = await import(pathToFileURL(`${folder}/dist/browser.js`));
const { EventSource } = createRequire(new URL('../clients/', import.meta.url))('eventsource');

function toUrl(address, bus, parameters) {
  const url = new URL(`${address}/bus/${bus}/events`);
  for (const [name, value] of Object.entries(parameters))
    url.searchParams.set(name, value === true ? 1 : value);
  if (parameters.since) url.searchParams.set('since', new Date(parameters.since).toISOString());
  return url;
}

async function follow(report, events) {
  try {
    for await (const { truncated, lost, type, topic, data } of events) {
      if (truncated) report('truncated');
      if (lost) report('loss', lost);
      report('event', type, topic, data === null);
    }
    report('end', '');
  } catch (error) {
    report('end', String(error));
  }
}

const flavors = {
  node(report, address, bus, { topic, ...options }) {
    follow(
      report,
      new Client({ address }).subscribe(bus, { ...options, topics: topic && [topic] }),
    );
  },

  browser(report, address, bus, { after, fair, ...parameters }) {
    follow(report, subscribe(toUrl(address, bus, parameters), { after, fair }));
  },

  eventsource(report, ...order) {
    const source = new EventSource(toUrl(...order));
    source.onerror = ({ message }) => source.readyState === source.CLOSED && report('end', message);
    source.onmessage = (message) => {
      const { type, topic, data } = JSON.parse(message.data);
      if (topic !== undefined) report('event', type, topic, data === null);
      if (type === 'session_closed') report('closed');
      if (type === 'gap') report('loss', data.count || -1);
      if (data?.valuesReset) report('reset');
      if (data?.truncated) report('truncated');
    };
  },
};

let lines = '';

function flush() {
  process.stdout.write(lines);
  lines = '';
}

function print(...item) {
  if (lines === '') setImmediate(flush);
  lines += `${JSON.stringify(item)}\n`;
}

// Warnings repeat what the events say, and could land within a line of the output.
console.warn = process.emitWarning = () => {};
for (const [index, [flavor, ...order]] of JSON.parse(readFileSync(orders, 'utf8')).entries())
  flavors[flavor]((...item) => print(index, ...item), ...order);
setInterval(() => {}, 60_000);
