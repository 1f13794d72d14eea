// SPDX-License-Identifier: Apache-2.0
/** The metrics with which brokers and job libraries describe their queues. */

import {
  QUEUE_ROLES,
  type QueueRole,
  type QueueSeries,
  type WatchedQueue,
} from '../../base/domain/telemetry/queue.ts';
import { equalTo, literally, quoted } from './promql.ts';
import type { Labels, Selector } from './source.ts';

/**
 * More that an exporter can say. A stream keeps the messages that were read, so only its `streamLag` waits. `alive` is
 * about no queue: it is above 0 while the exporter reaches its broker.
 */
export type Role = QueueRole | 'stream' | 'streamLag' | 'alive';

/** The selectors of a role add up. The first role is `waiting`. */
type Roles = { readonly waiting: readonly [Selector] } & Partial<Record<Role, readonly Selector[]>>;

interface Exporter {
  /** The label that has the name of the queue. */
  readonly name: string;
  /** Series that differ in these labels add up. Any others are copies, as from the replicas of an exporter. */
  readonly parts: readonly string[];
  readonly roles: Roles;
}

const rabbitMq = (prefix: string): Exporter => ({
  name: 'queue',
  parts: ['vhost', 'channel'],
  roles: {
    waiting: [`${prefix}_queue_messages_ready`],
    // The plugin and the standalone exporter have different names for these.
    active: [`${prefix}_queue_messages_unacked`, `${prefix}_queue_messages_unacknowledged`],
    consumers: [`${prefix}_queue_consumers`],
    done: [
      `${prefix}_channel_messages_acked_total`,
      `${prefix}_channel_messages_delivered_total`,
      `${prefix}_channel_get_total`,
      `${prefix}_queue_messages_acked_total`,
      // Only the standalone exporter has the label `durable`, and there this counts messages that are not finished.
      `${prefix}_queue_messages_delivered_total{durable=""}`,
      `${prefix}_queue_get_total`,
      `${prefix}_queue_messages_ack_total`,
      `${prefix}_queue_messages_delivered_noack_total`,
      `${prefix}_queue_messages_get_noack_total`,
    ],
    stream: [`${prefix}_queue_info{queue_type=~".*stream.*"}`],
    streamLag: [`${prefix}_stream_consumer_max_offset_lag`],
  },
});

const jobs = (states: string): Selector => `bullmq_job_count{state=~"${states}"}`;

const EXPORTERS: readonly Exporter[] = [
  rabbitMq('rabbitmq'),
  rabbitMq('rabbitmq_detailed'),
  {
    name: 'queue',
    parts: ['state'],
    roles: {
      waiting: [jobs('waiting|prioritized')],
      active: [jobs('active')],
      // The states stop growing where only the newest jobs are kept.
      done: [jobs('completed|failed'), 'bullmq_job_completed_total'],
      paused: [jobs('paused')],
    },
  },
  {
    name: 'consumergroup',
    parts: ['topic', 'partition'],
    roles: {
      waiting: ['kafka_consumergroup_lag'],
      consumers: ['kafka_consumergroup_members'],
      done: ['kafka_consumergroup_current_offset'],
      alive: ['kafka_brokers', 'kafka_consumergroup_members'],
    },
  },
];

/** A metric, with all matchers that the queue needs. */
interface Selected {
  readonly role: Role;
  readonly selector: Selector;
  readonly matchers: readonly string[];
}

/** One way in which Prometheus may have a queue. Its first series is the length. */
export interface QueueForm extends Pick<Exporter, 'parts'> {
  readonly series: readonly Selected[];
}

/** The reader adds the matchers for the namespace. */
const matchersOf = ({
  labels: { namespace: _, ...labels },
  prefixes = {},
}: Omit<QueueSeries, 'metric'>) => [
  ...equalTo(labels),
  ...Object.entries(prefixes).map(
    ([label, start]) => `${label}=~${quoted(`${literally(start)}.*`)}`,
  ),
];

const formOf = ({ parts, roles }: Exporter, labels: Labels): QueueForm => {
  // The members of a group belong to no topic.
  const { topic: _, partition: __, ...ofGroup } = labels;
  const labelsOf: Partial<Record<Role, Labels>> = { consumers: ofGroup, alive: {} };
  const all = Object.entries(roles) as [Role, readonly Selector[]][];
  return {
    parts,
    series: all.flatMap(([role, selectors]) => {
      const matchers = matchersOf({ labels: labelsOf[role] ?? labels });
      return selectors.map((selector) => ({ role, selector, matchers }));
    }),
  };
};

export const formsOf = ({ name, series, brokerNamespace }: WatchedQueue): readonly QueueForm[] => {
  if (series === undefined) return EXPORTERS.map((each) => formOf(each, { [each.name]: name }));
  const {
    metric,
    labels: { state: _, ...labels },
  } = series.waiting;
  const known = EXPORTERS.find(({ roles }) => roles.waiting[0].split('{')[0] === metric);
  const form = known && formOf(known, labels);
  // Another namespace has opened only its broker's queues, and not whatever else is scraped there.
  if (brokerNamespace !== undefined) return form ? [form] : [];
  const named = QUEUE_ROLES.flatMap((role) => {
    const own = form && role === 'waiting' ? undefined : series[role];
    return own ? { role, selector: own.metric, matchers: matchersOf(own) } : [];
  });
  const kept = (form?.series ?? []).filter(({ role }) => named.every((each) => each.role !== role));
  return [{ parts: form?.parts ?? [], series: [...kept, ...named] }];
};
