// SPDX-License-Identifier: Apache-2.0
/** Fills baselines from Prometheus' history. It only says what is usual: nothing in it raises an alarm. */

import type { UnixMs } from '../../base/domain/clock.ts';
import type { Course, WorkloadHistory } from '../../base/domain/polled.ts';
import { SeasonalBaseline } from '../../theory/series/seasonal-baseline.ts';
import { PolledBook } from '../polled/polled-store.ts';
import type { WorkloadView } from '../triggers/symptom.ts';

/** A baseline's recent values are an hour's, in blocks of 15 s. A value of the history stands for five minutes. */
const RECENT = { ms: 3_600_000, blocks: 20 } as const;
/** A baseline drops single values as strays, which the mean of five minutes is not. */
const NO_STRAY = 2;

type Filled = readonly [baseline: SeasonalBaseline, course: keyof WorkloadHistory];

/** Older values count only if they recur, so an earlier fault teaches nothing. */
const fill = (baseline: SeasonalBaseline, course: Course, nowMs: UnixMs): void => {
  const past = new SeasonalBaseline();
  for (const [timeMs, value] of course) {
    const isRecent = nowMs - timeMs <= RECENT.ms;
    for (let left = isRecent ? RECENT.blocks : NO_STRAY; left > 0; left -= 1)
      past.add(timeMs, value, isRecent);
  }
  if (course.length > 0) baseline.restore(past.save());
};

/** Fills the baselines of one watch, once. */
export class Backfill {
  #isDone = false;

  /** To be called at each look. */
  offer({ use, workload }: WorkloadView, nowMs: UnixMs, ...baselines: readonly Filled[]): void {
    const history = this.#isDone ? null : use(PolledBook).histories.ask(workload, nowMs);
    if (history === null) return;
    this.#isDone = true;
    for (const [baseline, course] of baselines) fill(baseline, history[course], nowMs);
  }
}
