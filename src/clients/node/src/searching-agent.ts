// SPDX-License-Identifier: LGPL-2.1-or-later
// An HTTP agent for a headwayd that may be at one of several Unix sockets.
import http from 'node:http';
import net from 'node:net';

/** Tries to connect to `path`. EAGAIN means a listener whose backlog is full. */
function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = net.connect({ path }, () => {
      probe.destroy();
      resolve(true);
    });
    probe.on('error', (error: NodeJS.ErrnoException) => resolve(error.code === 'EAGAIN'));
  });
}

/**
 * Returns an agent that uses the first of `paths` that accepts a connection. It keeps that choice
 * for good, because another socket would lead to another headwayd with other buses.
 */
export function createSearchingAgent(
  options: http.AgentOptions,
  paths: [string, ...string[]],
  onChosen: (path: string) => void,
): http.Agent {
  let chosen: string | undefined;
  async function search(): Promise<string> {
    for (const path of paths)
      if (chosen === undefined && (await isListening(path))) onChosen((chosen ??= path));
    return chosen ?? paths[0];
  }
  return Object.assign(new http.Agent(options), {
    createConnection(given: object, done: (error: Error | null, socket?: net.Socket) => void) {
      if (chosen !== undefined) return net.connect({ ...given, path: chosen });
      search().then((path) => done(null, net.connect({ ...given, path })), done);
      return undefined;
    },
  });
}
