// SPDX-License-Identifier: Apache-2.0
// The SDK with the stock instrumentations of http and pg: no span of the shop is made by hand.
import { metrics } from '@opentelemetry/api';
import { OTLPLogExporter } from '@opentelemetry/exporter-logs-otlp-proto';
import { OTLPMetricExporter } from '@opentelemetry/exporter-metrics-otlp-proto';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { PgInstrumentation } from '@opentelemetry/instrumentation-pg';
import { detectResources, envDetector } from '@opentelemetry/resources';
import { BatchLogRecordProcessor, LoggerProvider } from '@opentelemetry/sdk-logs';
import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import { BatchSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { registerTracing } from '../images/register-tracing.ts';

const resource = detectResources({ detectors: [envDetector] });
const traces = new TracerProvider({
  resource,
  spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })],
});
const logs = new LoggerProvider({
  resource,
  processors: [new BatchLogRecordProcessor({ exporter: new OTLPLogExporter() })],
});
const meters = new MeterProvider({
  resource,
  readers: [
    new PeriodicExportingMetricReader({
      exporter: new OTLPMetricExporter(),
      exportIntervalMillis: 10_000,
    }),
  ],
});
registerTracing(traces);
metrics.setGlobalMeterProvider(meters);

meters
  .getMeter('shop')
  .createObservableUpDownCounter('process.memory.usage', { unit: 'By' })
  .addCallback((result) => result.observe(process.memoryUsage.rss()));

for (const instrumentation of [
  new HttpInstrumentation({ ignoreIncomingRequestHook: ({ method }) => method === 'PUT' }),
  new PgInstrumentation(),
]) {
  instrumentation.setMeterProvider(meters);
}

/** Writes log records, with the trace that is active. */
export const logger = logs.getLogger('shop');

/** Sends what is left. */
export const flush = (): Promise<unknown> =>
  Promise.allSettled([traces, logs, meters].map((provider) => provider.shutdown()));
