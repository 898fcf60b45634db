// SPDX-License-Identifier: LGPL-2.1-or-later
// A job that needs no headwayd, for the tests of a handler.
import { checkOptions, refuseUnknown } from './errors.js';
import { PROGRESS_BYTES_MAX } from './job.js';
import { Codec } from './json.js';
import type { Data, Job as JobType, TestJob, TestJobOptions } from './types.js';

export type Job<T = Data> = JobType<T>;

/** The data and the progress pass through JSON, as they would in a worker. */
export const Job: new <T = Data>(options?: TestJobOptions<T>) => TestJob<T> = class Job<
  T,
> implements TestJob<T> {
  readonly id;
  readonly topic;
  readonly data: T;
  readonly attempt;
  readonly event;
  readonly signal;
  readonly progress;
  lastProgress: Data;

  constructor(options: TestJobOptions<T> = {}) {
    const {
      data = null,
      topic = 'test',
      id = 1,
      attempt = 1,
      signal = new AbortController().signal,
      ...rest
    } = checkOptions(options);
    refuseUnknown(rest, 'write new Job({ data })');
    const codec = new Codec(true, (message) => console.warn(`headway: ${message}`));
    this.id = id;
    this.topic = topic;
    this.data = codec.decode(codec.encode('the data', data));
    this.attempt = attempt;
    this.event = { id, topic, type: 'message', data: this.data };
    this.signal = signal;
    this.progress = (value: unknown) => {
      this.lastProgress = codec.decode(
        codec.encodeLimited('the progress', value, PROGRESS_BYTES_MAX, () => {}),
      );
    };
  }
};
