// SPDX-License-Identifier: Apache-2.0
/** The queues that workloads consume, and what Prometheus reports of them. */

import type { WorkloadRef } from '../cluster/entity.ts';
import type { UnixMs } from '../runtime/clock.ts';

export const BACKLOG = 'Backlog';

/** The classifications of that detector. */
export const BACKLOG_CLASSES = {
  /** The broker has no consumer for the queue. */
  idle: 'idle-consumer',
  /** A partition or a topic stands still, while the consumer goes on with others. */
  stuck: 'stuck-partition',
  /** The queue does not shrink, and its metrics do not say what the consumer does. */
  stalled: 'stalled-consumer',
  /** The consumer holds messages, and is not seen to finish any. */
  busy: 'busy-consumer',
  /** It finishes messages, but more arrive. */
  slow: 'slow-consumer',
} as const;

/** The name of a measure in evidence with the classification `idle`. A HealingAction keeps only the measures. */
export const IDLE_CONSUMER = 'idleConsumer';

/** What a metric can say about a queue. `done` grows with each finished message, and `paused` is 0 while it runs. */
export const QUEUE_ROLES = ['waiting', 'active', 'consumers', 'done', 'paused'] as const;
export type QueueRole = (typeof QUEUE_ROLES)[number];

/** A metric with the values that its labels must have. */
export interface QueueSeries {
  readonly metric: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Labels whose values must begin with these. */
  readonly prefixes?: Readonly<Record<string, string>>;
}

export interface WatchedQueue {
  readonly consumer: WorkloadRef;
  /** Differs among the queues of a consumer. Without `series`, it is looked up in the metrics of the known brokers. */
  readonly name: string;
  readonly series?: { readonly waiting: QueueSeries } & Partial<Record<QueueRole, QueueSeries>>;
  /** The namespace of a broker that has allowed the consumer to read its queues. */
  readonly brokerNamespace?: string;
  /** What to do if Prometheus lacks it. */
  readonly advice?: string;
  /** Why it is not read. */
  readonly problem?: string;
}

export const queueKey = ({ consumer, name }: WatchedQueue): string => `${consumer.uid} ${name}`;

/** A topic, one of its partitions, or without either a whole queue. */
export interface QueuePart {
  readonly topic?: string | undefined;
  readonly partition?: string | undefined;
  readonly waiting: number;
  readonly done?: number | undefined;
}

/** One scrape. A missing value is not exported. */
export interface QueueScrape extends Partial<Record<QueueRole, number>> {
  readonly atMs: UnixMs;
  readonly waiting: number;
  /** The topics and the partitions with the most waiting messages. Missing: the queue is its only part. */
  readonly parts?: readonly QueuePart[];
  /** The exporter lives, and no longer reports the length of this consumer group. */
  readonly isGone?: true;
}

/** The result of polling one queue, by its {@link queueKey}. `isAbsent`: Prometheus has answered, and lacks it. */
export type QueueReading = { readonly key: string } & (
  | { readonly scrape: QueueScrape }
  | { readonly problem: string; readonly isAbsent: boolean }
);
