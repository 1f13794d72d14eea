// SPDX-License-Identifier: Apache-2.0

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { BacklogSample } from './backlog.ts';
import type { GroupLag } from './group-lag.ts';
import type { Queue } from './namespace-queues.ts';
import type { Subscription, Waiting } from './subscription.ts';

/** Two workloads that share this many messages each receive all of them (fan-out). Redeliveries are rarer. */
const FAN_OUT = { messages: 3, share: 0.02 } as const;

/** When a consuming workload last sent telemetry of any kind. */
export interface Consumer {
  readonly workload: WorkloadRef;
  spansMs: UnixMs;
  /** Metrics that its own processes export; `null` if there are none. */
  metrics: { readonly atMs: UnixMs; readonly intervalMs: number } | null;
}

/** A workload as a regular consumer of one destination. Valid until the next batch. */
export interface Consumption
  extends Readonly<Consumer>,
    Readonly<Pick<Subscription, 'consumedMs' | 'countedMs' | 'consumedShare'>> {
  readonly destination: string;
  readonly waiting: Readonly<Waiting> | null;
  readonly usualWaitMs: number;
  /** True: its spans are children of the producers' spans, so head sampling keeps both or neither. */
  readonly isSampledWithProducer: boolean;
  /** When a workload that competes for the same messages last consumed; 0 if there is none. */
  readonly competitorMs: UnixMs;
  /** The backlog according to spans, and according to the broker; oldest first. */
  readonly traced: readonly BacklogSample[];
  readonly reported: readonly BacklogSample[];
}

const competes = (own: Subscription, uid: string, other: Subscription): boolean => {
  if (own === other) return false;
  if (own.group !== null && other.group !== null) return own.group === other.group;
  const recognised = Math.min(own.recognised, other.recognised);
  return (own.shared.get(uid) ?? 0) < Math.max(FAN_OUT.messages, FAN_OUT.share * recognised);
};

const lagOf = ({ lags, subscriptions }: Queue, own: Subscription, name: string) => {
  if (own.group !== null) return lags.get(own.group);
  const only: GroupLag[] = lags.size === 1 && subscriptions.size === 1 ? [...lags.values()] : [];
  return lags.get(name) ?? only[0];
};

export const consumptionsOf = (
  consumer: Consumer,
  queues: Iterable<Queue>,
  nowMs: UnixMs,
): readonly Consumption[] =>
  [...queues].flatMap((queue) => {
    const own = queue.subscriptions.get(consumer.workload.uid);
    if (own === undefined || !own.isEstablished) return [];
    const { waiting, consumedMs, countedMs, consumedShare } = own;
    const competitors = [...queue.subscriptions].filter(([uid, each]) => competes(own, uid, each));
    return {
      ...consumer,
      waiting,
      consumedMs,
      countedMs,
      consumedShare,
      destination: queue.name,
      usualWaitMs: own.usualWaitMs(nowMs),
      isSampledWithProducer: own.byParent > own.recognised / 2,
      competitorMs: Math.max(0, ...competitors.map(([, each]) => each.consumedMs)),
      traced: own.backlog.samples,
      reported: lagOf(queue, own, consumer.workload.name)?.samples(nowMs) ?? [],
    };
  });
