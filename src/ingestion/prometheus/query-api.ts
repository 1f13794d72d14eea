// SPDX-License-Identifier: Apache-2.0
/** Prometheus' query API. A response that may be incomplete is a failure: a missing series would look like no load. */
import { z } from 'zod';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ApiFailure, type JsonApi, REMARK } from './http-api.ts';
import { MAX_ROWS } from './promql.ts';
import type { Labels } from './source.ts';

/** One series at one time. */
export interface Row {
  readonly labels: Labels;
  readonly value: number;
}

/** One series over time, oldest first. */
export interface RangeRow {
  readonly labels: Labels;
  readonly values: readonly (readonly [timeMs: UnixMs, value: number])[];
}

const sample = z.tuple([z.number(), z.string()]);
const responseSchema = z.object({
  status: z.literal('success'),
  warnings: z.array(z.string()).nullish(),
  /** VictoriaMetrics. */
  isPartial: z.boolean().optional(),
  data: z.object({
    result: z
      .array(
        z.object({
          metric: z.record(z.string(), z.string()),
          value: sample.optional(),
          values: z.array(sample).optional(),
        }),
      )
      .nullable(),
  }),
});

/** Thanos and VictoriaMetrics then fail instead of leaving a store out. Most others ignore these. */
const WHOLE = { partial_response: 'false', deny_partial_response: '1' } as const;

const seconds = (ms: number): string => (ms / 1_000).toFixed(3);

/** The APIs that refuse parameters which they do not know, as Google's does. */
const STRICT = new WeakSet<JsonApi>();

const responseTo = async (api: JsonApi, path: string, form: Labels): Promise<unknown> => {
  if (STRICT.has(api)) return api.json(path, form);
  try {
    return await api.json(path, { ...form, ...WHOLE });
  } catch (error) {
    if (!(error instanceof ApiFailure && /^HTTP 400 .*partial_response/.test(error.message)))
      throw error;
    STRICT.add(api);
    return api.json(path, form);
  }
};

const resultOf = async (api: JsonApi, path: string, form: Labels) => {
  const parsed = responseSchema.safeParse(await responseTo(api, path, form));
  if (!parsed.success) throw new ApiFailure("the response is not one of Prometheus' query API");
  const { warnings, isPartial, data } = parsed.data;
  const warning = warnings?.find((each) => !REMARK.test(each));
  if (warning !== undefined || isPartial === true)
    throw new ApiFailure(`the response is partial: ${warning?.slice(0, 200) ?? 'a store is down'}`);
  const result = data.result ?? [];
  if (result.length > MAX_ROWS) throw new ApiFailure(`more than ${MAX_ROWS} series`, true);
  return result;
};

/** Evaluates a query at one time. Values that are no numbers are left out. @throws ApiFailure */
export const queryAt = async (api: JsonApi, query: string, atMs: UnixMs): Promise<Row[]> =>
  (await resultOf(api, '/api/v1/query', { query, time: seconds(atMs) }))
    .map(({ metric, value }) => ({ labels: metric, value: Number(value?.[1]) }))
    .filter(({ value }) => Number.isFinite(value));

/** A time, in steps. */
export interface Range {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  readonly stepMs: number;
}

/** Evaluates a query at each step. Values that are no numbers are left out. @throws ApiFailure */
export const queryRange = async (
  api: JsonApi,
  query: string,
  { fromMs, toMs, stepMs }: Range,
): Promise<RangeRow[]> => {
  const form = { query, start: seconds(fromMs), end: seconds(toMs), step: seconds(stepMs) };
  return (await resultOf(api, '/api/v1/query_range', form)).map(({ metric, values = [] }) => ({
    labels: metric,
    values: values
      .map(([time, value]) => [Math.round(1_000 * time), Number(value)] as const)
      .filter(([, value]) => Number.isFinite(value)),
  }));
};
