// SPDX-License-Identifier: LGPL-2.1-or-later
// Sends one batch of a publisher until its outcome is known, or the retry time is over.
import { randomUUID } from 'node:crypto';

import { HeadwayError } from './errors.js';
import { Backoff, isTransient, sleep } from './retry.js';
import { type Entry, isWanted } from './send-buffer.js';
import type { Transport } from './transport.js';
import type { Warn } from './types.js';

/** Smaller publishes of the same principal can keep a large batch from ever fitting its rate. */
const PAUSES_BEFORE_SPLIT = 2;

export interface Destination {
  transport: Transport;
  bus: string;
  path: string;
  retryMs: number;
  warn: Warn;
}

/**
 * A batch that is invalid or too large was so in an earlier attempt too. Other refusals prove
 * nothing, because a machine of a cluster does not know the keys that another one has published.
 */
function provesUnpublished({ status, code }: HeadwayError): boolean {
  return status === 413 || (status === 400 && code !== undefined);
}

/** Whether a part of the batch could be accepted. */
function dependsOnEvents(error: HeadwayError): boolean {
  return [400, 403, 413, 429, 501].includes(error.status ?? 0);
}

async function post({ transport, path }: Destination, batch: Entry[], key: string): Promise<void> {
  const body = `[${batch.map(({ json }) => json).join(',')}]`;
  const headers = ['Idempotency-Key', key];
  const answer = await transport.send({ method: 'POST', path, body, headers });
  if (typeof answer?.count !== 'number')
    throw new HeadwayError(
      'invalid_answer',
      'the answer confirms no events; is this the address of headwayd?',
    );
}

/** Throws if all events have failed. After `split`, none is published, but some could be. */
export async function sendBatch(to: Destination, batch: Entry[]): Promise<'done' | 'split'> {
  const backoff = new Backoff();
  const key = randomUUID();
  let isInDoubt = false;
  let deadline;
  let pauses = 0;
  for (;;) {
    if (!isInDoubt) batch = batch.filter(isWanted);
    try {
      if (batch.length > 0) await post(to, batch, key);
      return 'done';
    } catch (error) {
      if (!(error instanceof HeadwayError)) throw error;
      isInDoubt = error.inDoubt || (isInDoubt && !provesUnpublished(error));
      const mayPass: boolean = isTransient(error);
      const maySplit = batch.length > 1 && !isInDoubt && dependsOnEvents(error);
      if (maySplit && (!mayPass || pauses >= PAUSES_BEFORE_SPLIT)) return 'split';
      if (error.status === 429 && !isInDoubt) {
        if (++pauses === PAUSES_BEFORE_SPLIT && !mayPass)
          to.warn(`${error.message}; the publisher of bus "${to.bus}" is waiting for room`, error);
        deadline = undefined;
        await sleep(backoff.nextMs(error));
        continue;
      }
      deadline ??= performance.now() + to.retryMs;
      const leftMs = deadline - performance.now();
      if (leftMs <= 0 || !(mayPass || error.status === 429)) {
        if (isInDoubt) error.message += '; the events may have been published';
        throw Object.assign(error, { inDoubt: isInDoubt });
      }
      await sleep(Math.min(backoff.nextMs(error), leftMs));
    }
  }
}
