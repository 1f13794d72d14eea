// SPDX-License-Identifier: Apache-2.0
// Traces with the SDK's defaults and the stock instrumentations of http and pg.
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import { HttpInstrumentation } from '@opentelemetry/instrumentation-http';
import { PgInstrumentation } from '@opentelemetry/instrumentation-pg';
import { detectResources, envDetector } from '@opentelemetry/resources';
import { BatchSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace';
import { registerTracing } from '../../rig/images/register-tracing.ts';

export const provider = new TracerProvider({
  resource: detectResources({ detectors: [envDetector] }),
  spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })],
});
registerTracing(provider);
new HttpInstrumentation({ ignoreIncomingRequestHook: ({ url }) => url !== '/' }).enable();
new PgInstrumentation().enable();
