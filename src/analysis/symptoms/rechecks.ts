// SPDX-License-Identifier: Apache-2.0
/** Checks for the end of a fault that was found before the operator restarted. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ShareAlarm } from '../../theory/series/alarm.ts';
import type { Tally } from '../histograms/tally.ts';
import { SLICE_MS, type Slice } from '../requests/traffic/slices.ts';
import { TrafficStore } from '../requests/traffic/traffic-store.ts';
import type { Recheck, WorkloadView } from '../triggers/symptom.ts';
import { SliceReader } from './slice-reader.ts';
import { P95, type Statistic } from './statistics.ts';

/** Two exports of metrics, at the default interval of the SDKs. */
export const TWO_EXPORTS_MS = 120_000;

/** For intermittent faults: passes once the detector has had telemetry for long enough to find the fault again. */
export const observedFor = (ms: number): Recheck => {
  let observedMs = 0;
  let lastMs = Number.POSITIVE_INFINITY;
  return ({ finding }, nowMs) => {
    // Time during which the operator was stalled does not count.
    if (finding.state !== 'unknown')
      observedMs += Math.max(0, Math.min(nowMs - lastMs, 6 * SLICE_MS));
    lastMs = nowMs;
    return observedMs >= ms;
  };
};

/** A recorded share of failed or slow calls. */
export interface RecordedShare {
  readonly share: number | undefined;
  /** The share that was still normal. */
  readonly limit: number;
  /** Calls are bad if they take longer than this; if unset, if they fail. */
  readonly boundMs?: number | undefined;
  /** By default single calls are compared with the bound. */
  readonly statistic?: Statistic;
  /** By default the requests that the workload served. */
  readonly slices?: (view: WorkloadView, nowMs: UnixMs) => readonly Slice[];
  /** By default all calls of a slice. */
  readonly calls?: (slice: Slice, view: WorkloadView) => Tally | undefined;
}

/** The test that ends an alarm, against the recorded limit instead of a learned one. */
export const shareFalls = (recorded: RecordedShare): Recheck | null => {
  const {
    limit,
    boundMs,
    statistic = P95,
    share = statistic.judgesWholeSlice ? 1 : limit,
  } = recorded;
  const {
    slices = (view, nowMs) => view.use(TrafficStore).served(view.workload, nowMs),
    calls = ({ whole }) => whole,
  } = recorded;
  if (!(limit > 0 && limit < 1)) return null;
  const [reader, alarm] = [new SliceReader(), ShareAlarm.raisedAt(Math.min(1, Math.max(0, share)))];
  return ({ view }, nowMs) => {
    for (const slice of reader.next(slices(view, nowMs), nowMs)) {
      const own = calls(slice, view);
      if (own === undefined) continue;
      if (boundMs === undefined) {
        if (own.tellsErrors) alarm.observe(own.errorShare, own.samples, limit, slice);
      } else if (statistic.samples(own) > 0)
        alarm.observe(statistic.shareAbove(own, boundMs), statistic.samples(own), limit, slice);
    }
    return alarm.state !== 'firing';
  };
};
