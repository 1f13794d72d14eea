// SPDX-License-Identifier: Apache-2.0
/**
 * Metrics and log counts in canonical form: each measured thing has one name, one unit and one meaning, whatever the
 * sender called it. The identity of a series is only the sender's claim; the analysis matches it to an object.
 */
import type { UnixMs } from '../runtime/clock.ts';
import type { IdentityClaim } from './identity-claim.ts';
import type { ProxyBackend } from './proxy-counters.ts';

/** The counts that are derived from logs. Each is grouped by one attribute, and counted in the listed signals. */
export const LOG_COUNTS = {
  'log.records': { attribute: 'severity', signals: ['logs'] },
  'log.events': { attribute: 'event.name', signals: ['logs'] },
  exceptions: { attribute: 'exception.type', signals: ['logs', 'traces'] },
} as const;

/** One of {@link LOG_COUNTS}. */
export type LogCount = keyof typeof LOG_COUNTS;

export const isLogCount = (name: string): name is LogCount => Object.hasOwn(LOG_COUNTS, name);

/** The log levels of OpenTelemetry, in the order of their severity numbers. */
export const SEVERITIES = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL'] as const;

/** The histogram of the calls that a workload makes, as a proxy or a connector counts them. */
export const CALL_METRIC = 'homeostat.call.duration';

/** The requests that a proxy's pod has passed to the backend in the attribute `proxy.backend`. */
export const PROXY_METRIC = 'proxy.request.duration';

/** Returns the name under which a declared gauge or counter is stored. It includes the type, so that a rule can be checked without the chart. */
export const declaredQuantity = (type: string, name: string): string => `${type}:${name}`;

/** Returns the type in a {@link declaredQuantity}, or `undefined` for any other quantity. */
export const declaredTypeOf = (quantity: string): string | undefined =>
  /^(gauge|counter):[a-zA-Z_][\w:]*$/.exec(quantity)?.[1];

/** The kind of object that a quantity describes. */
export type EntityScope = 'container' | 'pod' | 'node' | 'workload' | 'service';

/** Buckets between given bounds: bucket `i` holds the values in (bounds[i-1], bounds[i]]. */
export interface ExplicitBuckets {
  readonly kind: 'explicit';
  /** Ascending, finite. */
  readonly bounds: Float64Array;
  /** One more than bounds. */
  readonly counts: Float64Array;
}

/** One side of an exponential histogram: `counts[k]` belongs to the index `offset + k`. */
export interface ExponentialSide {
  readonly offset: number;
  readonly counts: Float64Array;
}

/**
 * Buckets that grow by the factor 2^(2^-scale): index `i` holds the values whose amount, divided by
 * `factor`, lies in (base^i, base^(i+1)].
 */
export interface ExponentialBuckets {
  readonly kind: 'exponential';
  readonly scale: number;
  /** The factor that converts the sender's values to the canonical unit. */
  readonly factor: number;
  readonly zeroCount: number;
  /** Values up to this amount, before the factor, are in the zero bucket. */
  readonly zeroThreshold: number;
  readonly positive: ExponentialSide;
  readonly negative: ExponentialSide;
}

/** How values were distributed during some time, in the canonical unit. */
export interface Distribution {
  readonly count: number;
  /** `null`: not known. */
  readonly sum: number | null;
  /** Bounds on the values, or `null` if unknown. */
  readonly min: number | null;
  readonly max: number | null;
  /** `null`: only the count is known. */
  readonly buckets: ExplicitBuckets | ExponentialBuckets | null;
}

/** Identity of a canonical series; one object for all its points. */
export interface MetricSeries {
  readonly claim: IdentityClaim;
  readonly scope: EntityScope;
  /** The workload that a series of the scope `workload` names. */
  readonly workload?: { readonly kind: string; readonly name: string };
  /** Canonical name; its unit is seconds, bytes, cores or 1. */
  readonly quantity: string;
  /** Canonical names and values, sorted by name. */
  readonly attributes: readonly (readonly [key: string, value: string])[];
  /** The source that counted on the program's behalf. Requests from different sources are never added up. */
  readonly via?: string;
  /** The value was counted for a Service, and this series is one pod's equal share. */
  readonly isShare?: true;
  /** For a Service whose requests a proxy counts: how to find them in Prometheus again. */
  readonly polledBackend?: ProxyBackend;
  /** A proxy outside the pod counted the series. It is used only until the pod reports its own. */
  readonly isOfProxy?: true;
  /** An opaque id that distinguishes the reporting processes. */
  readonly sender: string;
  /** `service.instance.id`, or empty. */
  readonly instance: string;
}

/** One point of a canonical series. */
export type MetricPoint =
  /** The value at a time. */
  | {
      readonly kind: 'level';
      readonly series: MetricSeries;
      readonly timeMs: UnixMs;
      readonly value: number;
    }
  /**
   * What was added in (fromMs, timeMs]; `fromMs` is `null` when the sender did not say. `isDelta`: its
   * sender leaves out what did not change.
   */
  | {
      readonly kind: 'increment';
      readonly series: MetricSeries;
      readonly fromMs: UnixMs | null;
      readonly timeMs: UnixMs;
      readonly value: number;
      readonly isDelta?: true;
    }
  /** What was measured in (fromMs, timeMs]. */
  | {
      readonly kind: 'distribution';
      readonly series: MetricSeries;
      readonly fromMs: UnixMs | null;
      readonly timeMs: UnixMs;
      readonly distribution: Distribution;
      readonly isDelta?: true;
    }
  /** Quantiles that the sender computed, over a time that it does not say. */
  | {
      readonly kind: 'quantiles';
      readonly series: MetricSeries;
      readonly timeMs: UnixMs;
      readonly quantiles: readonly (readonly [quantile: number, value: number])[];
    }
  /** The first point of a counter. It shows that the series exists, and later points are compared with it. */
  | { readonly kind: 'baseline'; readonly series: MetricSeries; readonly timeMs: UnixMs }
  /** The sender has stopped reporting the series. */
  | { readonly kind: 'closed'; readonly series: MetricSeries; readonly timeMs: UnixMs };
