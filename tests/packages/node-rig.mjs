// SPDX-License-Identifier: LGPL-2.1-or-later
// What the files of Node.js cases share.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

import { Client } from 'headway-client';

export const ORIGIN = 'http://site.test';
export const warnings = [];
export const onWarning = (message) => warnings.push(message);
export const client = new Client({ onWarning });
export const range = (length) => Array.from({ length }, (_, index) => index);

export async function until(condition) {
  while (!(await condition())) await sleep(10);
}

/** A fault of the proxy: it answers by itself. */
export function answer(status, body = '', headers = {}) {
  return (response) => response.writeHead(status, headers).end(body);
}

/**
 * Starts a proxy in front of headwayd that does not keep the process alive. Each request uses up
 * one of `faults`, which gets the response, and a function that passes the request on.
 */
export async function startProxy(clientOptions = {}) {
  const socketPath = client.address.replace('http+unix:', '');
  const readToken = () => readFileSync(`${dirname(socketPath)}/token`, 'utf8').trim();
  const [requests, faults] = [[], []];
  const server = http.createServer(async (request, response) => {
    const { method, url: path, headers } = request;
    const body = await text(request);
    // headwayd accepts a ticket on its Unix socket only from a proxy that adds a token.
    const added = path.includes('ticket=')
      ? { origin: ORIGIN, authorization: `Bearer ${readToken()}` }
      : { host: 'localhost' };
    const relay = (reply) => reply.pipe(response.writeHead(reply.statusCode, reply.headers));
    const pass = (onReply = relay) => {
      const onward = http.request(
        { socketPath, method, path, headers: { ...headers, ...added } },
        onReply,
      );
      onward.on('error', () => response.destroy()).end(body);
      response.on('close', () => onward.destroy());
    };
    requests.push({ method, path, headers, body });
    if (faults.length > 0) faults.shift()(response, pass);
    else pass();
  });
  server.on('connection', (socket) => socket.unref());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `http://127.0.0.1:${server.unref().address().port}`;
  return {
    address,
    requests,
    faults,
    client: new Client({ address, onWarning, ...clientOptions }),
    close: () => server.close().closeAllConnections(),
    cut: () => server.closeAllConnections(),
    /** Resolves when the next request has arrived, to a function that passes it on. */
    hold: () => new Promise((resolve) => faults.push((_response, pass) => resolve(pass))),
  };
}
