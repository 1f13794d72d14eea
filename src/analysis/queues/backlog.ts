// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

const STEP_MS = 15_000;
/** Samples to keep: half an hour, or two hours of a metric that is exported once a minute. */
const KEPT = 120;

export interface BacklogSample {
  readonly atMs: UnixMs;
  readonly messages: number;
  /** Age of the oldest waiting message. */
  readonly waitMs: number;
}

/** Recent samples of a backlog, oldest first. */
export class Backlog<Sample extends BacklogSample = BacklogSample> {
  readonly samples: Sample[] = [];

  /** Keeps the smallest backlog of each step: delayed and retried messages wait among prompt ones. */
  add(sample: Sample): void {
    const { samples } = this;
    const last = samples.at(-1);
    if (last !== undefined && sample.atMs < last.atMs) samples.length = 0;
    else if (last && Math.floor(last.atMs / STEP_MS) === Math.floor(sample.atMs / STEP_MS)) {
      if (sample.messages <= last.messages) samples[samples.length - 1] = sample;
      return;
    }
    if (samples.push(sample) > KEPT) samples.shift();
  }
}
