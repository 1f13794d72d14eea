// SPDX-License-Identifier: Apache-2.0
// The standard variables of a trace SDK, which users set through `extraEnv`. Only `sdk-node` reads them, and it
// would bring every exporter into the image.
// Source: OpenTelemetry, "Environment Variable Specification".
import { getNumberFromEnv, getStringFromEnv } from '@opentelemetry/core';
import {
  type BatchSpanProcessorOptions,
  type SpanLimits,
  TraceIdRatioBasedSampler,
  type TracerProviderOptions,
} from '@opentelemetry/sdk-trace';

/** A decision has no parent, so each `parentbased_` sampler decides as its root does. */
const sampledShare = (): number => {
  const sampler = getStringFromEnv('OTEL_TRACES_SAMPLER')?.replace(/^parentbased_/, '');
  if (sampler === 'always_off') return 0;
  const share = sampler === 'traceidratio' ? getNumberFromEnv('OTEL_TRACES_SAMPLER_ARG') : 1;
  return share !== undefined && share >= 0 && share <= 1 ? share : 1;
};

/** Gives each option the first of its variables that is set, and leaves out the others. */
const numbersOf = <Option extends string>(variables: Record<Option, readonly string[]>) =>
  Object.fromEntries(
    Object.entries<readonly string[]>(variables)
      .map(([option, names]) => [option, names.map(getNumberFromEnv).find(Number.isFinite)])
      .filter(([, value]) => value !== undefined),
  ) as Partial<Record<Option, number>>;

/** Reads what is sampled, and how large a span may be. */
export const providerSettings = (): TracerProviderOptions => ({
  sampler: new TraceIdRatioBasedSampler(sampledShare()),
  spanLimits: numbersOf({
    attributeCountLimit: ['OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT', 'OTEL_ATTRIBUTE_COUNT_LIMIT'],
    attributeValueLengthLimit: [
      'OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT',
      'OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT',
    ],
    eventCountLimit: ['OTEL_SPAN_EVENT_COUNT_LIMIT'],
    attributePerEventCountLimit: ['OTEL_SPAN_ATTRIBUTE_PER_EVENT_COUNT_LIMIT'],
  }) satisfies SpanLimits,
});

/** Reads how spans are batched. */
export const batchSettings = (): Partial<BatchSpanProcessorOptions> =>
  numbersOf({
    maxExportBatchSize: ['OTEL_BSP_MAX_EXPORT_BATCH_SIZE'],
    scheduledDelayMillis: ['OTEL_BSP_SCHEDULE_DELAY'],
    exportTimeoutMillis: ['OTEL_BSP_EXPORT_TIMEOUT'],
  });
