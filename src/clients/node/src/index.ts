// SPDX-License-Identifier: LGPL-2.1-or-later
// The entry point of the package, which lists its public exports.
export { Client } from './client.js';
export { HeadwayError, JobFailed, PermanentFailure, Postpone, Retry } from './errors.js';
export { Job } from './test-job.js';
export type * from './types.js';
