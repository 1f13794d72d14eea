// SPDX-License-Identifier: Apache-2.0
import { distribution, increment, type Quantity, spanMetric } from './quantity.ts';

const ATTRIBUTES = [
  'messaging.system.name',
  'messaging.destination.name',
  'messaging.consumer.group.name',
  'messaging.operation.name',
  'messaging.operation.type',
  'error.type',
] as const;

/** Clients of message brokers. */
export const MESSAGING: readonly Quantity[] = [
  distribution('messaging.client.operation.duration', 'time', {
    attributes: ATTRIBUTES,
    old: [
      [
        { name: 'messaging.publish.duration', set: { 'messaging.operation.type': 'send' } },
        { name: 'messaging.receive.duration', set: { 'messaging.operation.type': 'receive' } },
      ],
    ],
  }),
  distribution('messaging.process.duration', 'time', {
    attributes: [...ATTRIBUTES, 'otel.status_code'],
    old: [spanMetric('CONSUMER')],
  }),
  increment('messaging.client.sent.messages', 'count', {
    attributes: ATTRIBUTES,
    old: ['messaging.client.published.messages', 'messaging.publish.messages'],
  }),
  // Received and processed are the same messages, so they do not go together.
  increment('messaging.client.consumed.messages', 'count', {
    attributes: ATTRIBUTES,
    old: ['messaging.receive.messages', 'messaging.process.messages'],
  }),
];
