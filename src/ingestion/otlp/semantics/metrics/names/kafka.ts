// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity, type QuantityOptions } from './quantity.ts';

const SERVER: QuantityOptions = {
  rename: {
    group: 'messaging.consumer.group.name',
    consumergroup: 'messaging.consumer.group.name',
    topic: 'messaging.destination.name',
    partition: 'messaging.destination.partition.id',
  },
};

/** Kafka, by the kafkametrics receiver and by JMX; the other names are those of kafka_exporter. */
export const KAFKA: readonly Quantity[] = [
  level('kafka.brokers', 'count', SERVER),
  level('kafka.topic.partitions', 'count', SERVER),
  level('kafka.partition.replicas', 'count', {
    ...SERVER,
    old: ['kafka_topic_partition_replicas'],
  }),
  level('kafka.partition.replicas_in_sync', 'count', {
    ...SERVER,
    old: ['kafka_topic_partition_in_sync_replica'],
  }),
  level('kafka.partition.current_offset', 'count', {
    ...SERVER,
    old: ['kafka_topic_partition_current_offset'],
  }),
  level('kafka.partition.oldest_offset', 'count', {
    ...SERVER,
    old: ['kafka_topic_partition_oldest_offset'],
  }),
  level('kafka.partition.count', 'count', SERVER),
  level('kafka.partition.offline', 'count', SERVER),
  level('kafka.partition.under_replicated', 'count', SERVER),
  // A group that is ahead of what the receiver read has a lag below zero for a moment.
  level('kafka.consumer_group.lag', 'count', {
    ...SERVER,
    isSigned: true,
    old: ['kafka_consumergroup_lag'],
  }),
  level('kafka.consumer_group.lag_sum', 'count', {
    ...SERVER,
    isSigned: true,
    old: ['kafka_consumergroup_lag_sum'],
  }),
  level('kafka.consumer_group.offset', 'count', {
    ...SERVER,
    old: ['kafka_consumergroup_current_offset'],
  }),
  level('kafka.consumer_group.members', 'count', {
    ...SERVER,
    old: ['kafka_consumergroup_members'],
  }),
  level('kafka.controller.active.count', 'count', SERVER),
  increment('kafka.leader.election.count', 'count', SERVER),
  increment('kafka.isr.operation.count', 'count', {
    attributes: ['operation'],
  }),
];
