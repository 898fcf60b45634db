// SPDX-License-Identifier: LGPL-2.1-or-later
// Reads a stream with a published client in a frame, and adds its reports to `window.reports`.
const { client, url, token, needs } = JSON.parse(window.frameElement.dataset.options);
const headers = { Authorization: `Bearer ${token}` };
const reconnects = needs.includes('reconnect');
const report = (value) => window.reports.push(value);
window.reports = [];

function follow(source) {
  source.addEventListener('message', ({ data }) => report({ data }));
  source.addEventListener('error', () => {
    if (source.readyState === EventSource.CLOSED) report({ end: 'closed' });
  });
}

const clients = {
  chromium() {
    follow(new EventSource(url));
  },
  async polyfill() {
    await import('/node_modules/event-source-polyfill/src/eventsource.js');
    follow(new window.EventSourcePolyfill(url, { headers }));
  },
  async 'sse.js'() {
    const { SSE } = await import('/node_modules/sse.js/lib/sse.js');
    const source = new SSE(url, { headers, autoReconnect: reconnects });
    source.addEventListener('message', ({ data }) => report({ data }));
    source.addEventListener('readystatechange', ({ readyState }) => {
      if (readyState === SSE.CLOSED && !source.autoReconnect) report({ end: 'closed' });
    });
  },
  async 'fetch-event-source'() {
    const { fetchEventSource } =
      await import('/node_modules/@microsoft/fetch-event-source/lib/esm/index.js');
    await fetchEventSource(url, {
      headers,
      onmessage({ event, data }) {
        // It also calls this for a frame without data, such as a heartbeat.
        if (data && (event || 'message') === 'message') report({ data });
      },
      onclose() {
        if (reconnects) throw new Error('the stream has ended');
      },
    });
    report({ end: 'resolved' });
  },
  // The frame has the markup of the manual.
  async datastar() {
    new MutationObserver((changes) => {
      for (const node of changes.flatMap((change) => [...change.addedNodes])) {
        report({ data: node.textContent });
      }
    }).observe(document.querySelector('#news'), { childList: true });
    document.addEventListener('datastar-sse', ({ detail }) => {
      if (detail.type === 'finished' && !reconnects) report({ end: 'finished' });
    });
    await import('/node_modules/@starfederation/datastar/dist/datastar.js');
  },
};

await clients[client]();
