// SPDX-License-Identifier: Apache-2.0
/** What the operator reads from Prometheus and Alertmanager, and the status of that polling. */

import type { WorkloadRef } from '../cluster/entity.ts';
import type { Unevaluated } from '../evidence/alert.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { ClusterLabels } from './cluster-labels.ts';
import type { SurgePollingStatus } from './proxy-counters.ts';

/** The result of the last poll of one source. */
export interface SourceReading {
  /** Series that were read, in the namespaces with a policy. */
  readonly series: number;
  /** Why a query failed; `null`: none did. */
  readonly problem: string | null;
  /** Some namespaces that are left out, because they have too many series. */
  readonly oversized: readonly string[];
  /** Some namespaces that fit only without the buckets of their histograms. */
  readonly withoutBuckets: readonly string[];
  /** Some namespaces whose series are left out, because the series claim to be about another namespace. */
  readonly untrusted: readonly string[];
}

/** A source of metrics that was found in Prometheus. */
export interface SourceStatus extends SourceReading {
  readonly id: string;
  readonly exporter: string;
  /** `memory`, `cpu`, `throttling`, `volumes`, `requests` or `calls`. */
  readonly provides: string;
  /** For `requests`: whether the histogram has buckets. */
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

/** The status of the polling of Prometheus. */
export interface PrometheusStatus {
  /** False until Prometheus has answered the query for which sources it has. */
  readonly isSurveyed: boolean;
  /** Why that query failed the last time, or `null` if it succeeded. */
  readonly problem: string | null;
  readonly sources: readonly SourceStatus[];
  /** What the polls of this replica have returned lately. Absent: not known yet. */
  readonly rowsPerHour?: number;
  /** Absent without `prometheus.surgeInterval`. */
  readonly surge?: SurgePollingStatus;
  /** Absent if the server does not report its build. */
  readonly build?: StoreBuild;
  /** Request metrics that Prometheus has, and that are not read. */
  readonly proposed?: readonly ProposedMetric[];
  /** Declared metrics of which Prometheus has no series with the declared labels. */
  readonly unmatched?: readonly string[];
}

/** Says why Prometheus cannot be read, in whole or in part; `null`: it can. */
export const problemOf = (status: PrometheusStatus | null): string | null =>
  status?.sources.find(({ problem }) => problem !== null)?.problem ?? status?.problem ?? null;

/** The response of `/telemetry/sources`. A server that is not configured is `null`. */
export interface PollingStatus {
  readonly prometheus: PrometheusStatus | null;
  /** `isRead`: the last attempt succeeded. `problem`: why it failed; `null` also before the first. */
  readonly alertmanager: {
    readonly isRead: boolean;
    readonly problem: string | null;
    /** Namespaces whose alerts about other namespaces are left out. */
    readonly untrusted?: readonly string[];
  } | null;
}

/** A firing alert. Its texts are untrusted: they come from whoever wrote the alerting rule. */
export interface Alert {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly summary: string;
  readonly sinceMs: UnixMs;
  /** It is silenced, or inhibited by another one. */
  readonly isSuppressed: boolean;
  /** Its condition holds in Prometheus, but not yet for as long as its `for` requires. */
  readonly isPending?: true;
  /** Set if the alert only reports that the query of this alerting rule has no result. */
  readonly unevaluated?: { readonly rule: string; readonly why: Unevaluated };
  readonly runbookUrl?: string;
}

/** The key in `byNamespace` for the alerts of trusted proxies, which may be about any namespace, and for alerts without one. */
export const PROXY_ALERTS_NAMESPACE = '';

/** Returns the name that Traefik, Envoy or HAProxy gives to the backend of a series. */
export const backendLabelOf = (labels: Alert['labels']): string | undefined =>
  // Traefik appends its provider to the name, as in `shop-web-80@kubernetes`.
  [labels['exported_service'], labels['service']].find((name) => name?.includes('@')) ??
  labels['envoy_cluster_name'] ??
  labels['proxy'];

export const MAX_RUNBOOK_URL = 512;

/** One poll of Alertmanager. */
export interface AlertReading {
  /** The alerts of a namespace that is missing here are unknown. */
  readonly byNamespace: ReadonlyMap<string, readonly Alert[]>;
  readonly intervalMs: number;
  /** Prometheus is unavailable, so its alerts expire even if their faults go on. */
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

/** Asks the poller to read the history of a workload from Prometheus. */
export interface HistoryRequest {
  readonly workload: WorkloadRef;
  /** The exporter from which the workload's triggers currently get their request counts. */
  readonly exporter: string;
  /** The triggers get their durations from that exporter too. */
  readonly hasDurations: boolean;
  /** The cluster labels that the workload's series have now, if any. */
  readonly cluster?: ClusterLabels;
  /** When this request was queued. Baselines are read up to that time, or up to now if it is missing. */
  readonly queuedMs?: UnixMs;
}

/** The shorter interval at which requests are polled after a deploy. */
export const AFTER_DEPLOY_MS = 5_000;

const DEFAULT_INTERVAL_MS = 15_000;

/** Returns whether to poll faster after a deploy. A user who sets a longer interval than the default wants to save queries. */
export const pollsAfterDeploys = (intervalMs: number): boolean =>
  intervalMs > AFTER_DEPLOY_MS && intervalMs <= DEFAULT_INTERVAL_MS;
