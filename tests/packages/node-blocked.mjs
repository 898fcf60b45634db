// SPDX-License-Identifier: LGPL-2.1-or-later
// node-blocked.mjs LEASE_MS: works on group g of bus q with a handler that blocks the event loop
// until a byte arrives on standard input. Prints each start of a job and each warning.
import { readSync, writeSync } from 'node:fs';

import { Client } from 'headway-client';

const print = (text) => writeSync(1, `${text}\n`);
const client = new Client({ caFile: process.env.TEST_CA_FILE, onWarning: print });
const options = { leaseMs: Number(process.argv[2]), concurrency: 300, untilEmpty: true };

function block(job) {
  if (job.data !== 'block') return;
  print(`attempt ${job.attempt}`);
  readSync(0, Buffer.alloc(1));
}

// The first worker shows that the thread outlasts it, and that a warning is not repeated.
void client.work('other', 'g', block, options).then(() => client.work('q', 'g', block, options));
