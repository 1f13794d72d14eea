// SPDX-License-Identifier: Apache-2.0
/**
 * Metrics and counts of logs in canonical form: one name, one unit, one meaning for each measured
 * thing, whatever a sender called it. What is named here was claimed by a sender; knowledge says which
 * object it belongs to.
 */
import type { UnixMs } from '../runtime/clock.ts';
import type { IdentityClaim } from './identity-claim.ts';

/** What is counted of logs, each by one attribute, and which telemetry it is counted in. */
export const LOG_COUNTS = {
  'log.records': { attribute: 'severity', signals: ['logs'] },
  'log.events': { attribute: 'event.name', signals: ['logs'] },
  exceptions: { attribute: 'exception.type', signals: ['logs', 'traces'] },
} as const;

/** One of {@link LOG_COUNTS}. */
export type LogCount = keyof typeof LOG_COUNTS;

/** Tells a count of logs from a metric. */
export const isLogCount = (name: string): name is LogCount => Object.hasOwn(LOG_COUNTS, name);

/** Log records by the name of their level, as the conventions number them. */
export const SEVERITIES = ['TRACE', 'DEBUG', 'INFO', 'WARN', 'ERROR', 'FATAL'] as const;

/** The histogram of the calls that a workload makes, as a proxy or a connector counts them. */
export const CALL_METRIC = 'homeostat.call.duration';

/** The requests that a proxy's pod has passed to the backend in the attribute `proxy.backend`. */
export const PROXY_METRIC = 'proxy.request.duration';

/** The name under which a declared gauge or counter is stored and bound. It has the type, so a rule can be checked without the chart. */
export const declaredQuantity = (type: string, name: string): string => `${type}:${name}`;

/** `undefined`: it is no {@link declaredQuantity}. */
export const declaredTypeOf = (quantity: string): string | undefined =>
  /^(gauge|counter):[a-zA-Z_][\w:]*$/.exec(quantity)?.[1];

/** What a quantity is measured of. */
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
  /** What the values were multiplied by to be in the canonical unit. */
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
  /** No value lies beyond them. */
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
  /** Who counted it in the program's place. Its requests are never added to those that another source counts. */
  readonly via?: string;
  /** It was counted for a Service, and this is one pod's even share. */
  readonly isShare?: true;
  /** A proxy outside the pod counted it, which is used only until the pod reports itself. */
  readonly isOfProxy?: true;
  /** It may open Incidents and ask for approval. Scaling, gates and invariants ignore it. */
  readonly isAdvisory?: boolean;
  /** Tells reporting processes apart, and says nothing else. */
  readonly sender: string;
  /** `service.instance.id`; empty: not said. */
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
  /** A counter whose first point is only what later ones are compared with: it is there, no more. */
  | { readonly kind: 'baseline'; readonly series: MetricSeries; readonly timeMs: UnixMs }
  /** The sender has no value any more. */
  | { readonly kind: 'closed'; readonly series: MetricSeries; readonly timeMs: UnixMs };
