// SPDX-License-Identifier: LGPL-2.1-or-later
// Finds out where headwayd is and how to authenticate, from the options and the environment.
import { closeSync, openSync, readSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

import { HeadwayError } from './errors.js';

export const UNIX_SCHEME = 'http+unix:';
/** For a longer path, Node.js reports only EINVAL. */
const SOCKET_PATH_BYTES_MAX = 107;
const CA_FILE_BYTES_MAX = 16 << 20;

export interface Address {
  text: string;
  isTls: boolean;
  /** The value of the header Host. */
  host: string;
  /** The path under which a proxy serves headwayd, without a final slash. */
  prefix: string;
  target: { socketPath: string } | { hostname: string; port: string };
}

/** The folder of the socket is chosen as by g_get_user_runtime_dir(), which headwayd uses. */
function defaultAddress(): string {
  const { HEADWAY_ADDRESS, XDG_RUNTIME_DIR, XDG_CACHE_HOME } = process.env;
  return (
    HEADWAY_ADDRESS ||
    UNIX_SCHEME +
      join(XDG_RUNTIME_DIR || XDG_CACHE_HOME || join(homedir(), '.cache'), 'headway/http.sock')
  );
}

/** The socket to try next if the environment does not tell where headwayd is, as under cron. */
export function fallbackSocket(): string | undefined {
  const { HEADWAY_ADDRESS, XDG_RUNTIME_DIR } = process.env;
  if (HEADWAY_ADDRESS || XDG_RUNTIME_DIR || !process.geteuid) return undefined;
  return `/run/user/${process.geteuid()}/headway/http.sock`;
}

export function parseAddress(text = defaultAddress()): Address {
  const refuse = (message: string) => new HeadwayError('invalid_option', message);
  text = String(text);
  if (text.startsWith(`${UNIX_SCHEME}/`)) {
    const socketPath = text.slice(UNIX_SCHEME.length);
    if (Buffer.byteLength(socketPath) > SOCKET_PATH_BYTES_MAX || socketPath.includes('\0'))
      throw refuse(
        `invalid address ${text}; the path of a socket has at most ${SOCKET_PATH_BYTES_MAX} bytes, and no NUL`,
      );
    return { text, isTls: false, host: 'localhost', prefix: '', target: { socketPath } };
  }
  if (/^[^/]*\/\/[^/]*@/.test(text))
    throw refuse(
      'the address must not contain a user or a password; use the option token or HEADWAY_TOKEN',
    );
  try {
    const url = new URL(/^https?:\/\/[^/?#\s][^?#\s]*$/.test(text) ? text : '');
    const target = { hostname: url.hostname.replace(/^\[|\]$/g, ''), port: url.port };
    return {
      text,
      isTls: url.protocol === 'https:',
      host: url.host,
      prefix: url.pathname.replace(/\/+$/, ''),
      target,
    };
  } catch {
    throw refuse(
      `invalid address "${text}"; expected http://HOST:PORT, https://HOST:PORT or http+unix:/PATH`,
    );
  }
}

/**
 * Returns the token without the newline that it may have if it was read from a file. The token is a
 * secret, so the error message does not show it.
 */
export function parseToken(token = process.env.HEADWAY_TOKEN ?? ''): string | undefined {
  if (typeof token !== 'string' || !/^[!-~]*$/.test(token.trim()))
    throw new HeadwayError(
      'invalid_option',
      'the token must be a string of printable ASCII characters without spaces',
    );
  return token.trim() || undefined;
}

/** Does not ask for the size, because the file may be a pipe. */
function readCaFile(path: string): string {
  const bytes = Buffer.allocUnsafe(CA_FILE_BYTES_MAX + 1);
  const file = openSync(path, 'r');
  try {
    for (let length = 0; length < bytes.length;) {
      const count = readSync(file, bytes, length, bytes.length - length, null);
      if (count === 0) return bytes.toString('utf8', 0, length);
      length += count;
    }
  } finally {
    closeSync(file);
  }
  throw new Error('it is larger than 16 MiB; check that it is the right file');
}

/**
 * Reads a CA file, and checks that it has a certificate. Node.js would accept any file, and then
 * distrust every server.
 */
export function readAuthorities(path: string): string {
  try {
    const text = readCaFile(path);
    if (!text.includes('CERTIFICATE-----'))
      throw new Error('it contains no certificate in PEM format');
    return text;
  } catch (cause) {
    throw new HeadwayError(
      'invalid_option',
      `cannot use the CA file ${path}: ${(cause as Error).message}`,
      { cause },
    );
  }
}
