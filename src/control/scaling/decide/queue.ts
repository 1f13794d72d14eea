// SPDX-License-Identifier: Apache-2.0
/** Watches the queue of a workload whose policy sets `surge`, and says what a surge would find. */
import type { ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import {
  MAX_DELAY_SECONDS,
  NEW_QUEUE,
  observeQueue,
  type QueueState,
  type QueueVerdict,
} from '../../../theory/control/surge.ts';
import { capacityOf } from '../../../theory/control/workload-model.ts';
import type { ScalingFacts } from './facts.ts';
import { type LearnedModel, settingsOf } from './learned.ts';

/** Needs no live read, so it can run at every poll. */
export const watchQueue = (
  before: QueueState,
  facts: Pick<ScalingFacts, 'nowMs' | 'step' | 'pods' | 'demand'>,
  learned: LearnedModel,
): QueueState => {
  const { nowMs, step, pods, demand } = facts;
  const sample = (demand.kind === 'known' && demand.value.queue) || null;
  const sinceMs = nowMs - 1_000 * (sample?.seconds ?? 0);
  return observeQueue(before, {
    now: nowMs / 1_000,
    sample,
    ready: pods.filter(({ ready, readySinceMs }) => ready && (readySinceMs ?? 0) <= sinceMs).length,
    capacity: capacityOf(learned, step.params.slo.concurrency),
    horizonSeconds: settingsOf(facts).horizonSeconds,
  });
};

type SurgeStatus = NonNullable<ReplicaHoldStatus['surge']>;

const STATUSES: Readonly<Record<QueueVerdict, SurgeStatus>> = {
  unknown: {
    state: 'Unknown',
    message: 'no surge is possible until requests have been seen without a queue',
  },
  'too late': {
    state: 'TelemetryTooLate',
    message: `no surge is possible: requests are reported more than ${MAX_DELAY_SECONDS}s late, or the pods' clocks are behind. Export spans or metrics every 5s (OTEL_BSP_SCHEDULE_DELAY, OTEL_METRIC_EXPORT_INTERVAL), and send them before tail sampling`,
  },
  'no queue': { state: 'NoQueue', message: 'requests do not queue' },
  overload: { state: 'Surging', message: 'more requests arrive than the pods can serve' },
  'no rise': { state: 'NoRise', message: 'requests queue, but no more arrive than before' },
  'slow calls': {
    state: 'SlowDependency',
    message:
      'calls to a database or another service have become slower, which more pods would make worse',
  },
  'slow workers': {
    state: 'WorkersBlocked',
    message:
      'requests queue, but the pods complete fewer than `slo.concurrency` allows: look for a lock, an untraced dependency or sticky connections, or lower that value',
  },
};

export const surgeStatus = ({ step, queue = NEW_QUEUE }: ScalingFacts): SurgeStatus | undefined =>
  step.params.surge === true ? STATUSES[queue.surge ? 'overload' : queue.verdict] : undefined;
