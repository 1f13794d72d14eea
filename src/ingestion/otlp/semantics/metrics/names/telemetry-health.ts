// SPDX-License-Identifier: Apache-2.0
import { increment, level, type Quantity } from './quantity.ts';

const SIGNALS = ['spans', 'metric_points', 'log_records'] as const;
const SDK = ['otel.component.type', 'error.type'] as const;

/** How well the telemetry itself arrives, by Collectors and SDKs: a loss there makes the rest unknown. */
export const TELEMETRY_HEALTH: readonly Quantity[] = [
  ...SIGNALS.flatMap((signal) => [
    increment(`otelcol_receiver_accepted_${signal}`, 'count', { attributes: ['receiver'] }),
    increment(`otelcol_receiver_refused_${signal}`, 'count', { attributes: ['receiver'] }),
    increment(`otelcol_exporter_sent_${signal}`, 'count', { attributes: ['exporter'] }),
    increment(`otelcol_exporter_send_failed_${signal}`, 'count', { attributes: ['exporter'] }),
    increment(`otelcol_exporter_enqueue_failed_${signal}`, 'count', { attributes: ['exporter'] }),
    increment(`otelcol_processor_dropped_${signal}`, 'count', { attributes: ['processor'] }),
  ]),
  level('otelcol_exporter_queue_size', 'count'),
  level('otelcol_exporter_queue_capacity', 'count'),
  increment('otel.sdk.exporter.span.exported', 'count', {
    attributes: SDK,
    old: ['otel.sdk.exporter.span.exported.count'],
  }),
  increment('otel.sdk.processor.span.processed', 'count', {
    attributes: SDK,
    old: ['otel.sdk.processor.span.processed.count'],
  }),
  increment('otel.sdk.exporter.metric_data_point.exported', 'count', { attributes: SDK }),
  increment('otel.sdk.exporter.log.exported', 'count', { attributes: SDK }),
  level('otel.sdk.processor.span.queue.size', 'count'),
  level('otel.sdk.processor.span.queue.capacity', 'count'),
];
