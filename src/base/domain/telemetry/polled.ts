// SPDX-License-Identifier: Apache-2.0
/** What the operator reads from Prometheus and Alertmanager, and how that goes. */

import type { WorkloadRef } from '../cluster/entity.ts';
import type { Unevaluated } from '../evidence/alert.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { ClusterLabels } from './cluster-labels.ts';

/** The result of the last poll of one source. */
export interface SourceReading {
  /** Series that were read, in the namespaces with a policy. */
  readonly series: number;
  /** Why a query failed; `null`: none did. */
  readonly problem: string | null;
  /** Some namespaces that are left out, because they have too many series. */
  readonly oversized: readonly string[];
  /** Some namespaces that fit only without the buckets of their histograms. Older operators do not send it. */
  readonly withoutBuckets?: readonly string[];
  /** Some namespaces whose series are left out, because they speak for another one. */
  readonly untrusted: readonly string[];
}

/** A source that Prometheus has. */
export interface SourceStatus extends SourceReading {
  readonly id: string;
  readonly exporter: string;
  /** `memory`, `cpu`, `throttling`, `volumes`, `requests` or `calls`. */
  readonly provides: string;
  /** Of requests: their histogram has buckets. */
  readonly hasBuckets: boolean;
}

/** The program behind the query API. */
export interface StoreBuild {
  readonly name: 'Prometheus' | 'Thanos' | 'Mimir' | 'Cortex';
  /** Three numbers. */
  readonly version: string;
}

/** An entry for the chart value `declaredMetrics`. */
export interface ProposedMetric {
  readonly name: string;
  readonly fields: Readonly<Record<string, string | undefined>>;
}

/** How the polling of Prometheus goes. */
export interface PrometheusStatus {
  /** False: Prometheus has not said yet which sources it has. */
  readonly isSurveyed: boolean;
  /** Why the last attempt to ask that failed; `null`: it did not. */
  readonly problem: string | null;
  readonly sources: readonly SourceStatus[];
  /** What the polls of this replica have returned lately. Absent: not known yet. */
  readonly rowsPerHour?: number;
  /** Absent: the store does not say. */
  readonly build?: StoreBuild;
  /** Request metrics that Prometheus has, and that are not read. */
  readonly proposed?: readonly ProposedMetric[];
  /** Declared metrics of which Prometheus has no series with the declared labels. */
  readonly unmatched?: readonly string[];
}

/** Says why Prometheus cannot be read, in whole or in part; `null`: it can. */
export const problemOf = (status: PrometheusStatus | null): string | null =>
  status?.sources.find(({ problem }) => problem !== null)?.problem ?? status?.problem ?? null;

/** What `/telemetry/sources` serves. `null`: it is not configured. */
export interface PollingStatus {
  readonly prometheus: PrometheusStatus | null;
  /** `isRead`: the last attempt succeeded. `problem`: why it failed; `null` also before the first. */
  readonly alertmanager: { readonly isRead: boolean; readonly problem: string | null } | null;
}

/** An alert that fires. Its texts are those of whoever wrote its rule. */
export interface Alert {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly summary: string;
  readonly sinceMs: UnixMs;
  /** It is silenced, or inhibited by another one. */
  readonly isSuppressed: boolean;
  /** Its condition holds in Prometheus, but not yet for as long as its `for` requires. */
  readonly isPending?: true;
  /** It reports that the query of this alerting rule has no result, and not that its condition is true. */
  readonly unevaluated?: { readonly rule: string; readonly why: Unevaluated };
  readonly runbookUrl?: string;
}

/** Stands for a namespace in a reading: the alerts of trusted proxies, which may be about any, and those without one. */
export const PROXY_ALERTS_NAMESPACE = '';

/** What Traefik, Envoy or HAProxy calls the backend of a series. */
export const backendLabelOf = (labels: Alert['labels']): string | undefined =>
  [labels['exported_service'], labels['service']].find((each) => each?.includes('@')) ??
  labels['envoy_cluster_name'] ??
  labels['proxy'];

export const MAX_RUNBOOK_URL = 512;

/** One poll of Alertmanager. */
export interface AlertReading {
  /** A namespace that is missing is unknown. */
  readonly byNamespace: ReadonlyMap<string, readonly Alert[]>;
  readonly intervalMs: number;
  /** Prometheus is away, so its alerts expire though their faults go on. */
  readonly mayLackAlerts: boolean;
}

/** Values over time, oldest first. A time without a value is unknown. */
export type Course = readonly (readonly [timeMs: UnixMs, value: number])[];

/** The requests of a workload in the last two weeks, as means of five minutes. */
export interface WorkloadHistory {
  readonly perSecond: Course;
  readonly errorShare: Course;
  readonly p50Ms: Course;
  readonly p95Ms: Course;
  /** Requests a second in the last day, by the minute. */
  readonly lastDay: Course;
}

/** Whose history is wanted. */
export interface HistoryRequest {
  readonly workload: WorkloadRef;
  /** The one whose counts are those that the workload's triggers get now. */
  readonly exporter: string;
  /** Its durations are those that they get, too. */
  readonly hasDurations: boolean;
  /** The labels that its series have now; missing: none. */
  readonly cluster?: ClusterLabels;
  /** When it began to wait for its turn. Baselines are read up to then; missing: up to now. */
  readonly queuedMs?: UnixMs;
}

/** Between the polls of requests after a deploy. */
export const AFTER_DEPLOY_MS = 5_000;

/** A longer interval than the default is set to save queries. */
export const pollsAfterDeploys = (intervalMs: number): boolean =>
  intervalMs > AFTER_DEPLOY_MS && intervalMs <= 15_000;
