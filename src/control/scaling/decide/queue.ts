// SPDX-License-Identifier: Apache-2.0
/** Watches the queue of a workload whose policy sets `surge`, and says what a surge would find. */
import type { ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import { type Allowance, surgeBudget, UNLIMITED } from '../../../theory/control/allowance.ts';
import type { QueueSource } from '../../../theory/control/queue-measure.ts';
import { MAX_DELAY_SECONDS } from '../../../theory/control/queue-sample.ts';
import { expectsBurst } from '../../../theory/control/short-bursts.ts';
import {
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
  allowance: Allowance | null,
): QueueState => {
  const { nowMs, step, pods, demand } = facts;
  const sample = (demand.kind === 'known' && demand.value.queue) || null;
  const sinceMs = nowMs - 1_000 * (sample?.seconds ?? 0);
  return observeQueue(before, {
    now: nowMs / 1_000,
    sample,
    budget: step.params.surgeCostLimit === false ? UNLIMITED : surgeBudget(allowance),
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
    message: `no surge is possible: requests are reported more than ${MAX_DELAY_SECONDS}s late, or the pods' clocks are behind. Export spans or metrics every 5s (OTEL_BSP_SCHEDULE_DELAY, OTEL_METRIC_EXPORT_INTERVAL), and send them before tail sampling. If only a proxy counts them, scrape it every 5s and set the chart value prometheus.surgeInterval`,
  },
  'no queue': { state: 'NoQueue', message: 'requests do not queue' },
  'all busy': {
    state: 'WorkersBusy',
    message:
      'all workers are busy, so requests may queue, but no rise of the demand has been seen yet',
  },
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

const SHORT_BURSTS: SurgeStatus = {
  state: 'ShortBursts',
  message:
    'recent bursts ended before new pods could serve them, so only a longer one gets a surge: raise the minimum to be ready for them',
};

const COST_LIMITED: SurgeStatus = {
  state: 'CostLimited',
  message:
    'recent surges have cost too much more than an HPA at 70 %, so only the forecast adds pods for now: raise the minimum to be ready for frequent bursts, or set surgeCostLimit to false',
};

const SOURCES = {
  server: 'Server',
  callers: 'Callers',
  proxy: 'Proxy',
  workers: 'None',
} as const satisfies Record<QueueSource, SurgeStatus['queueSource']>;

const NOT_VISIBLE =
  "a queue cannot be seen: the pods' durations have never included a wait, and no caller or proxy reports in time. Surges are estimated from busy workers; to measure them, send the client spans of a caller in this namespace";

export const surgeStatus = ({ step, queue = NEW_QUEUE }: ScalingFacts): SurgeStatus | undefined => {
  if (step.params.surge !== true) return undefined;
  const verdict = queue.surge ? 'overload' : queue.verdict;
  if (verdict === 'unknown' || verdict === 'too late') return STATUSES[verdict];
  const queueSource = SOURCES[queue.source];
  const isReady = verdict === 'overload' || verdict === 'no queue';
  if (isReady && expectsBurst(queue.bursts)) return { ...SHORT_BURSTS, queueSource };
  if (isReady && queue.budget === null) return { ...COST_LIMITED, queueSource };
  const { state, message } = STATUSES[verdict];
  if (queueSource !== 'None') return { state, message, queueSource };
  const seen = verdict === 'no queue' ? 'some workers are free' : message;
  return { state, message: `${seen}; ${NOT_VISIBLE}`, queueSource };
};
