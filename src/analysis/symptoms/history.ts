// SPDX-License-Identifier: Apache-2.0
/** Fills baselines from Prometheus' history. Historical values never raise an alarm. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Course, WorkloadHistory } from '../../base/domain/telemetry/polled.ts';
import { SeasonalBaseline } from '../../theory/series/seasonal-baseline.ts';
import { PolledStore } from '../polled/polled-store.ts';
import type { WorkloadView } from '../triggers/symptom.ts';

/** A baseline keeps one hour of recent values, in blocks of 15 s. One historical value covers five minutes. */
const RECENT = { ms: 3_600_000, blocks: 20 } as const;
/** A baseline drops single values as outliers. A five-minute mean is not one, so it is added twice. */
const MIN_REPEATS = 2;

type Filled = readonly [baseline: SeasonalBaseline, course: keyof WorkloadHistory];

/** Older values count only if they recur, so an earlier fault is not learned. */
const fill = (baseline: SeasonalBaseline, course: Course, nowMs: UnixMs): void => {
  const past = new SeasonalBaseline();
  for (const [timeMs, value] of course) {
    const isRecent = nowMs - timeMs <= RECENT.ms;
    for (let left = isRecent ? RECENT.blocks : MIN_REPEATS; left > 0; left -= 1)
      past.add(timeMs, value, isRecent);
  }
  if (course.length > 0) baseline.restore(past.save());
};

/** Fills the baselines of one watch, once. */
export class Backfill {
  #isDone = false;

  /** Call at each evaluation. */
  offer({ use, workload }: WorkloadView, nowMs: UnixMs, ...baselines: readonly Filled[]): void {
    const history = this.#isDone ? null : use(PolledStore).histories.ask(workload, nowMs);
    if (history === null) return;
    this.#isDone = true;
    for (const [baseline, course] of baselines) fill(baseline, history[course], nowMs);
  }
}
