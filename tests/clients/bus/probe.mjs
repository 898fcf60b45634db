#!/usr/bin/env node
// SPDX-License-Identifier: LGPL-2.1-or-later
// Reads a bus as the documentation of each package does, without a line for Headway.
// usage: node probe.mjs eventsource|undici|fetch-event-source URL
// Output: one JSON object a line on stdout: { kind: 'event', id, event } or { kind: 'error', willRetry }
const [name, url] = process.argv.slice(2);
const say = (line) => process.stdout.write(JSON.stringify(line) + '\n');
const show = (message) => say({ kind: 'event', id: message.lastEventId ?? message.id, event: JSON.parse(message.data) });

if (name === 'fetch-event-source') {
  // The package is for browsers, and asks these two whether its page is visible.
  globalThis.window = globalThis;
  globalThis.document = { hidden: false, addEventListener() {}, removeEventListener() {} };
  const { fetchEventSource } = await import('@microsoft/fetch-event-source');
  await fetchEventSource(url, {
    onmessage: show,
    onclose() {
      throw new Error('the package comes back after an error, not after an end');
    },
    onerror() {
      say({ kind: 'error', willRetry: true });
    },
  });
} else {
  const { EventSource } = await import(name);
  const source = new EventSource(url);
  source.onmessage = show;
  source.onerror = () => say({ kind: 'error', willRetry: source.readyState === source.CONNECTING });
  // While these packages wait to reconnect, they keep no program alive.
  setInterval(() => {}, 60000);
}
