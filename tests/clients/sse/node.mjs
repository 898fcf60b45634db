// SPDX-License-Identifier: LGPL-2.1-or-later
// node.mjs CLIENT URL TOKEN [NEED...]: reads a stream with a published client, and prints a report
// per line.
const [client, url, token, ...needs] = process.argv.slice(2);
const headers = { Authorization: `Bearer ${token}` };
const report = (value) => console.log(JSON.stringify(value));

function follow(source) {
  source.addEventListener('message', ({ data }) => report({ data }));
}

const clients = {
  async eventsource() {
    const { EventSource } = await import('eventsource');
    const authorized = (input, init) =>
      fetch(input, { ...init, headers: { ...init.headers, ...headers } });
    follow(new EventSource(url, { fetch: authorized }));
  },
  async 'eventsource-2'() {
    const { default: EventSource } = await import('eventsource-2');
    follow(new EventSource(url, { headers }));
  },
  async 'eventsource-client'() {
    const { createEventSource } = await import('eventsource-client');
    for await (const { data, event = 'message' } of createEventSource({ url, headers })) {
      if (event === 'message') report({ data });
    }
  },
  async launchdarkly() {
    const { EventSource } = await import('launchdarkly-eventsource');
    const timeout = needs.includes('read timeout') ? { readTimeoutMillis: 45_000 } : {};
    const source = new EventSource(url, { headers, ...timeout });
    // An EventEmitter throws an error that has no listener.
    source.onerror = () => {};
    follow(source);
  },
  async undici() {
    const { Agent, EventSource } = await import('undici');
    const dispatcher = new Agent().compose(
      (dispatch) => (options, handler) =>
        dispatch({ ...options, headers: { ...options.headers, ...headers } }, handler),
    );
    follow(new EventSource(url, { node: { dispatcher } }));
  },
};

if (needs.includes('timer')) setInterval(() => {}, 60_000);
await clients[client]();
