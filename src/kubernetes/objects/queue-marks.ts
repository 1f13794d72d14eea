// SPDX-License-Identifier: Apache-2.0
/** Reads which queues a workload consumes: from its annotation, or from the triggers of a ScaledObject. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { type Marks, QUEUE, QUEUE_READERS } from '../../base/domain/cluster/marks.ts';
import {
  QUEUE_ROLES,
  type QueueSeries,
  type WatchedQueue,
} from '../../base/domain/telemetry/queue.ts';
import { listAt, textAt } from './raw-json.ts';

const MAX = { characters: 1_024, queues: 8, name: 96 } as const;

const LABEL = String.raw`\s*([a-zA-Z]\w*)\s*=\s*"([^"\\]*)"\s*`;
const SERIES = String.raw`([a-zA-Z_:][\w:]*)\{((?:${LABEL}(?:,|(?=\})))*)\s*\}`;
/** A name, or a metric with an optional role, up to the next comma. */
const ENTRY = String.raw`\s*(?:(?:(?<role>\w+)=)?(?<series>${SERIES})|(?<name>[^\s,{}="\\]+))\s*(?:,|$)`;

const seriesOf = (text: string): QueueSeries => ({
  metric: text.slice(0, text.indexOf('{')),
  labels: Object.fromEntries(
    [...text.matchAll(new RegExp(LABEL, 'g'))].map(([, label, value]) => [label, value]),
  ),
});

type Named = Pick<WatchedQueue, 'name' | 'series' | 'advice' | 'problem'>;

const measuredBy = (waiting: QueueSeries): Named => {
  const { namespace: _, ...labels } = waiting.labels;
  const shown = Object.values(labels).join('/') || waiting.metric;
  return { name: shown.replace(/\s+/g, ' ').slice(0, MAX.name), series: { waiting } };
};

const entriesOf = (text: string) => {
  if (text.length > MAX.characters || /[^\P{C}\s]/u.test(text)) return [];
  const entries = [...text.matchAll(new RegExp(ENTRY, 'gy'))];
  return entries.map(([whole]) => whole).join('') === text ? entries : [];
};

/** Returns `undefined` unless all of the text is understood. A metric with a role belongs to the one before it. */
const parse = (text: string): readonly Named[] | undefined => {
  const entries = entriesOf(text);
  if (entries.length === 0) return undefined;
  const queues: Named[] = [];
  for (const { groups: { name, role = 'waiting', series: given = '' } = {} } of entries) {
    const last = queues.at(-1);
    if (name !== undefined) queues.push({ name });
    else if (role === 'waiting') queues.push(measuredBy(seriesOf(given)));
    else if (last?.series && QUEUE_ROLES.some((each) => each === role))
      queues[queues.length - 1] = { ...last, series: { ...last.series, [role]: seriesOf(given) } };
    else return undefined;
  }
  const isDistinct = new Set(queues.map(({ name }) => name)).size === queues.length;
  return isDistinct && queues.length <= MAX.queues ? queues : undefined;
};

/** @param marksOf returns the annotations of a namespace */
const withBroker = (
  queue: WatchedQueue,
  marksOf: (namespace: string) => Marks | null,
): WatchedQueue => {
  const own = queue.consumer.namespace;
  const { namespace = own } = queue.series?.waiting.labels ?? {};
  if (namespace === own) return queue;
  const readers = (marksOf(namespace)?.[QUEUE_READERS] ?? '').split(',').map((each) => each.trim());
  return readers.includes(own) || readers.includes('*')
    ? { ...queue, brokerNamespace: namespace }
    : {
        ...queue,
        problem: `it is in another namespace, whose annotation ${QUEUE_READERS} must list ${own}`,
      };
};

export const annotatedQueues = (
  consumer: WorkloadRef,
  annotations: Marks,
  marksOf: (namespace: string) => Marks | null,
): readonly WatchedQueue[] => {
  const text = annotations[QUEUE];
  if (text === undefined) return [];
  const problem = `the annotation ${QUEUE} must list up to ${MAX.queues} different queues, by name or as metric{label="value"}`;
  return (
    parse(text)?.map((each) => withBroker({ consumer, ...each }, marksOf)) ?? [
      { consumer, name: 'annotation', problem },
    ]
  );
};

/** The scalers of KEDA whose value is a number of waiting messages. */
const QUEUE_SCALERS =
  /^(?:rabbitmq|(?:apache-)?kafka|redis(?:-cluster|-sentinel)?(?:-streams)?|aws-sqs-queue|azure-(?:queue|servicebus|eventhub)|gcp-pubsub|nats-jetstream|pulsar|activemq|artemis-queue|ibmmq|beanstalkd|nsq)$/;
/** Some of them can also measure a rate or an age. A stream keeps the entries that were read. */
const isLength = (trigger: unknown): boolean =>
  QUEUE_SCALERS.test(textAt(trigger, 'type')) &&
  ['', 'QueueLength', 'SubscriptionSize', 'NumUndeliveredMessages'].includes(
    textAt(trigger, 'metadata', 'mode'),
  ) &&
  textAt(trigger, 'metadata', 'streamLength') === '';

/** KEDA caps the lag of these at what would start one pod for each partition, or leaves partitions out of it. */
const isCapped = (trigger: unknown): boolean => {
  const isSet = (field: string) => /^(?:1|t|true)$/i.test(textAt(trigger, 'metadata', field));
  const limits = [
    'limitToPartitionsWithLag',
    'ensureEvenDistributionOfPartitions',
    'excludePersistentLag',
  ];
  const type = textAt(trigger, 'type');
  return type.endsWith('kafka')
    ? !isSet('allowIdleConsumers') || limits.some(isSet)
    : type === 'azure-eventhub';
};

const NAME = /^[\w.:/{}-]{1,96}$/;

/** Looks the consumer group of a capped trigger up in kafka_exporter. */
const groupOf = (trigger: unknown, name: string): Named => {
  const group = textAt(trigger, 'metadata', 'consumerGroup');
  const advice = `KEDA's value is capped, so have Prometheus scrape the lag, as from kafka_exporter, and name it in the annotation ${QUEUE}`;
  return textAt(trigger, 'type').endsWith('kafka') && NAME.test(group)
    ? {
        ...measuredBy({ metric: 'kafka_consumergroup_lag', labels: { consumergroup: group } }),
        advice,
      }
    : { name, problem: advice };
};

const NAME_FIELDS = ['queueName', 'listName', 'topic', 'stream', 'subscriptionName'];

/** Returns whether a ScaledObject of a workload's namespace scales that workload. */
export const scales = (scaledObject: unknown, { kind, name }: Pick<WorkloadRef, 'kind' | 'name'>) =>
  textAt(scaledObject, 'spec', 'scaleTargetRef', 'name') === name &&
  (textAt(scaledObject, 'spec', 'scaleTargetRef', 'kind') || 'Deployment') === kind;

/** Lists the queues in the triggers of a ScaledObject. */
export const scaledQueues = (scaledObject: unknown): readonly Named[] => {
  const owner = textAt(scaledObject, 'metadata', 'name');
  const triggers = listAt(scaledObject, 'spec', 'triggers');
  const names = triggers.map((each) =>
    NAME_FIELDS.map((field) => textAt(each, 'metadata', field)).find((text) => NAME.test(text)),
  );
  const isFallingBack = listAt(scaledObject, 'status', 'conditions').some(
    (each) => textAt(each, 'type') === 'Fallback' && textAt(each, 'status') === 'True',
  );
  const problem = `KEDA cannot read a trigger of ScaledObject ${owner}, and exports its fallback instead of a length`;
  const queues = triggers.flatMap((trigger, index) => {
    if (!isLength(trigger)) return [];
    const name = (names.indexOf(names[index]) === index && names[index]) || `${owner}/${index}`;
    if (isCapped(trigger)) return groupOf(trigger, name);
    // The label for the index of a trigger has been renamed, but the name of its metric has always begun with it.
    const labels = { labels: { scaledObject: owner }, prefixes: { metric: `s${index}-` } };
    const series = { waiting: { metric: 'keda_scaler_metrics_value', ...labels } };
    return { name, series, ...(isFallingBack && { problem }) };
  });
  // Several triggers may name one consumer group.
  return [...new Map(queues.map((each) => [each.name, each])).values()].slice(0, MAX.queues);
};
