// SPDX-License-Identifier: Apache-2.0
/** Which telemetry a finding rests on. The analysis knows where that came from, and answers the query `sources`. */

import type { WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';
import { BACKLOG } from '../telemetry/queue.ts';
import { RESOURCE_METRICS } from '../telemetry/telemetry.ts';
import { ALERT } from './alert.ts';
import { blockingWorkloads } from './deadlock.ts';
import { beganAtMs, type Evidence, LOG_TEXT } from './evidence.ts';
import { restsOnResponses, UNAVAILABLE } from './outage.ts';

/**
 * Telemetry is tracked in a few groups, so that memory grows with the workloads and not with their series. `requests`
 * includes what callers and proxies report on a workload. `routes` is what proxies report on a whole namespace.
 */
export const SERIES_GROUPS = [
  'spans',
  'requests',
  'routes',
  'logs',
  'memory',
  'volumes',
  'resources',
  'declared',
  'other',
] as const;
export type SeriesGroup = (typeof SERIES_GROUPS)[number];

export const REQUEST_GROUPS: readonly SeriesGroup[] = ['spans', 'requests'];
export const ROUTE_GROUPS: readonly SeriesGroup[] = [...REQUEST_GROUPS, 'routes'];

/** A finding compares its samples with those before them, so it also rests on the telemetry of this time before. */
export const COMPARED_MS = 900_000;

/** Some telemetry of some workloads in one namespace, from a time until now. */
export interface Basis {
  readonly namespace: string;
  /** A uid, or a workload of that namespace. */
  readonly workloads: readonly (string | Pick<WorkloadRef, 'kind' | 'name'>)[];
  readonly groups: readonly SeriesGroup[];
  /** Canonical names of metrics, each of which stands for its group. */
  readonly metrics?: readonly string[];
  readonly sinceMs: UnixMs;
}

/** Where any part of a {@link Basis} may have come from. With neither, it came only from known senders. */
export interface Sources {
  readonly isUnattributed?: boolean;
  readonly isPolled?: boolean;
}

export const UNATTRIBUTED_TEXT =
  'the sender of some of the telemetry could not be identified, so it may be forged: add the sender to the chart value `otlp.trustedSenders`, or give it a credential';

const groupsOf = (evidence: Evidence): readonly SeriesGroup[] => {
  const { detector, classification, quantity, outage } = evidence;
  switch (detector) {
    // Whoever evaluates an invariant records its sources in the evidence.
    case 'InvariantViolated':
    case 'CrashLoop':
    case ALERT:
    case BACKLOG:
      return [];
    case UNAVAILABLE:
      return restsOnResponses(outage) ||
        outage?.reason === 'RouteBackend' ||
        outage?.reason === 'ScaledToZero'
        ? ROUTE_GROUPS
        : [];
    case 'RolloutRegression':
      return classification === 'errors' || classification === 'slow' ? REQUEST_GROUPS : [];
    case 'MemoryLeak':
      return quantity === RESOURCE_METRICS ? [] : ['memory'];
    case 'VolumeFilling':
      return ['volumes'];
    case LOG_TEXT:
    case 'NewLogPattern':
      return ['logs'];
    case 'ErrorRate':
    case 'Latency':
    case 'RequestRate':
      return REQUEST_GROUPS;
    default:
      return [...REQUEST_GROUPS, 'other'];
  }
};

/** Older samples of a leak cannot mislead, because metrics.k8s.io must confirm its trend. */
const LEAK_MS = 3_600_000;

const firstSampleMs = (evidence: Evidence): UnixMs => {
  const { detector, window } = evidence;
  if (detector === 'MemoryLeak') return Math.max(window.fromMs, window.toMs - LEAK_MS);
  // A forecast rests on its whole window, however late it began to fire.
  return detector === 'VolumeFilling' ? window.fromMs : beganAtMs(evidence);
};

export const basisOf = (evidence: Evidence): Basis => {
  const { subject, deadlock } = evidence;
  return {
    namespace: subject.pod.namespace,
    workloads: [
      subject.workload?.uid ?? subject.pod.uid,
      ...(deadlock ? [...blockingWorkloads(deadlock), ...deadlock.witnesses] : []),
    ],
    groups: groupsOf(evidence),
    sinceMs: firstSampleMs(evidence) - COMPARED_MS,
  };
};

/** Records sources in the measures of evidence, which an Incident stores. They come first, because it stores only so many. */
export const withSources = (evidence: Evidence, sources: Sources): Evidence => ({
  ...evidence,
  measures: {
    ...(sources.isUnattributed && { unattributed: 1 }),
    ...(sources.isPolled && { polled: 1 }),
    ...evidence.measures,
  },
});
