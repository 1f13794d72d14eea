// SPDX-License-Identifier: Apache-2.0
/**
 * The messages between the main thread and the analysis worker, which holds all telemetry. The main thread sends
 * changes of objects, the triggers to evaluate (bindings) and queries. The worker sends back evidence and the answers
 * to the queries. Only plain data crosses, never a view of the worker's stores.
 */

import type { Fact } from '../actions/fact.ts';
import type { DemandFigure, DemandQuestion } from '../actions/scaling.ts';
import type { ComparedRequests } from '../actions/trial.ts';
import type { ObjectDelta, ServiceDelta, WorkloadRef } from '../cluster/entity.ts';
import type { CalledPod, PeerCall, PeerSample } from '../cluster/group-standing.ts';
import type { ObservedChange } from '../diagnosis/change.ts';
import type { Disturbance } from '../diagnosis/disturbance.ts';
import type { Party } from '../diagnosis/fault.ts';
import type { OpenFault } from '../diagnosis/open-fault.ts';
import type { ComparedRelease, WatchedRelease } from '../diagnosis/release.ts';
import type { Evidence, TriggerRef } from '../evidence/evidence.ts';
import type { FailingRoute, UnmatchedTraffic } from '../evidence/failing-route.ts';
import type { FieldRevert, Livelock } from '../evidence/livelock.ts';
import type { Basis, Sources } from '../evidence/sources.ts';
import type { GoodShare, GoodShareQuery, Shift, StoppedRoute } from '../evidence/stopped-route.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { OtherCluster } from '../telemetry/cluster-labels.ts';
import type { ConcurrencyCoverage } from '../telemetry/concurrency-coverage.ts';
import type { SpanLimit, WatchedCoverage, WorkloadCoverage } from '../telemetry/coverage.ts';
import type { IgnoredCounters } from '../telemetry/ignored-counters.ts';
import type { Figures, RequestMinute, ServedRequests } from '../telemetry/measured.ts';
import type { AlertReading, HistoryRequest, WorkloadHistory } from '../telemetry/polled.ts';
import type { BackendCounts, ProxyBackend } from '../telemetry/proxy-counters.ts';
import type { QueueReading, WatchedQueue } from '../telemetry/queue.ts';
import type {
  MetricRedRow,
  RedRow,
  ServiceGraph,
  ServiceRedRow,
  ServiceWorkload,
  WorkloadRedRow,
} from '../telemetry/service-graph.ts';
import type { ExceededShare } from '../telemetry/shares.ts';
import type {
  CpuHistory,
  CpuReading,
  GaugeQuantity,
  ResourceReading,
} from '../telemetry/telemetry.ts';
import type { UnheardSource } from '../telemetry/unheard.ts';
import type { Series, SeriesQuery } from './series.ts';
import type { RecentRequests } from './traced-requests.ts';

/** A trigger of a policy with the containers it selects, as the main thread resolved them. */
export interface Binding {
  readonly trigger: TriggerRef;
  readonly detector: string;
  /** The parameters as written in the policy. The detector's schema validates them again. */
  readonly params: unknown;
  /** Keys (see `containerKey`) of the containers that the policy's targets select. */
  readonly containers: readonly string[];
}

/** The time range of a query, in whole buckets of 10 s, and the most rows to return. */
export interface TraceRange {
  readonly sinceMs: UnixMs;
  readonly untilMs: UnixMs;
  readonly limit: number;
}

interface ContainerId {
  readonly podUid: string;
  readonly container: string;
}

/** The pods and the time range of a query. */
export interface PodsRange {
  readonly podUids: readonly string[];
  /** If set, the query is about the pods of this workload instead of `podUids`. */
  readonly workload?: Pick<WorkloadRef, 'namespace' | 'kind' | 'name'>;
  /** The uid of the pod to leave out of `others` in the answer, or `null`. */
  readonly besides: string | null;
  readonly sinceMs: UnixMs;
  readonly untilMs: UnixMs;
}

/**
 * The queries that the main thread can send to the worker, by kind. `asks` has the arguments, and `answer` the result.
 * A module can add its own kinds.
 */
export interface Queries {
  /** A quantity's value at given times by linear interpolation between accepted samples. */
  readonly interpolate: {
    readonly asks: ContainerId & {
      readonly quantity: GaugeQuantity;
      readonly timesMs: readonly UnixMs[];
    };
    /** `values[i]` belongs to `timesMs[i]`; `null` where the time lies outside the samples or in a gap. */
    readonly answer: { readonly values: readonly (number | null)[] };
  };
  /** Readings of metrics.k8s.io from before this process started, each beside the restored telemetry of that time. */
  readonly 'restored-readings': {
    readonly asks: ContainerId & { readonly quantity: GaugeQuantity };
    readonly answer: {
      readonly points: readonly {
        readonly timeMs: UnixMs;
        readonly independentBytes: number;
        readonly telemetryBytes: number | null;
      }[];
    };
  };
  /** The newest evidence of one trigger about one container, whatever its class. */
  readonly evidence: {
    readonly asks: ContainerId & { readonly trigger: TriggerRef };
    readonly answer: { readonly evidence: Evidence | null };
  };
  /** The newest evidence of one trigger about a whole workload. It is `null` while the workload has no pod. */
  readonly symptom: {
    readonly asks: { readonly trigger: TriggerRef; readonly workloadUid: string };
    readonly answer: { readonly evidence: Evidence | null };
  };
  /** Whether any of some telemetry may have come from an unattributed sender, or from Prometheus. */
  readonly sources: { readonly asks: Basis; readonly answer: Required<Sources> };
  /** Samples of a container newer than a time. */
  readonly samples: {
    readonly asks: ContainerId & { readonly sinceMs: UnixMs };
    /** One row for each quantity that has a sample since then. `floorBytes` is the 30th percentile of the samples, and `floorMs` that of their times. */
    readonly answer: {
      readonly quantities: readonly {
        readonly quantity: GaugeQuantity;
        readonly count: number;
        readonly newestMs: UnixMs;
        readonly newestValue: number;
        readonly floorBytes: number;
        readonly floorMs: UnixMs;
      }[];
    };
  };
  /** Which telemetry each workload sends. */
  readonly coverage: {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: {
      readonly workloads: readonly WorkloadCoverage[];
      /** The rate limit that all spans together have recently exceeded, if any. */
      readonly spanLimit?: SpanLimit | null;
      /** The namespaces whose telemetry was recently ignored because it may be from another cluster. */
      readonly otherClusters?: readonly OtherCluster[];
      readonly ignoredCounters?: readonly IgnoredCounters[];
      readonly exceededShares?: readonly ExceededShare[];
    };
  };
  /** Like `coverage`, with the triggers that watch each workload. */
  readonly 'watched-coverage': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly workloads: readonly WatchedCoverage[] };
  };
  /** Which telemetry the workloads with a concurrency trigger send. */
  readonly 'concurrency-coverage': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly workloads: readonly ConcurrencyCoverage[] };
  };
  /** Requests, errors and durations (RED) of each operation, the busiest first. `service: null` selects all services. */
  readonly red: {
    readonly asks: TraceRange & { readonly service: string | null };
    readonly answer: {
      readonly rows: readonly RedRow[];
      /** How many rows were left out because of `limit`. */
      readonly omitted: number;
      /** The totals of each service, in at most `limit` rows. */
      readonly services: readonly ServiceRedRow[];
      /** The same totals, counted only from the services' own metrics. */
      readonly byMetrics: readonly MetricRedRow[];
      readonly workloads: readonly WorkloadRedRow[];
    };
  };
  /**
   * The requests that some pods served: `all` together, and `others` without the pod in `besides`. `null` means that no
   * telemetry shows them. Pods that send telemetry but report no requests count as having none, and no failures.
   */
  readonly served: {
    readonly asks: PodsRange & {
      /** Only requests to this route. */
      readonly route?: string;
      /** Counts the requests that the pods sent to the graph node of this name, instead of those that they served. */
      readonly to?: string;
      /**
       * Set if the pods are a whole workload: `all` then includes the failures that only its callers report. With
       * `ifObserved`, `all` stays unknown while the pods themselves report nothing.
       */
      readonly withCallers?: 'always' | 'ifObserved';
    };
    readonly answer: {
      readonly all: ServedRequests | null;
      /** Also `null` for a route that is counted from spans, because those totals are kept by service. */
      readonly others: ServedRequests | null;
    };
  };
  /** The requests of a workload in this minute and the four before it. `null`: no telemetry shows them. */
  readonly 'request-minutes': {
    readonly asks: {
      readonly workloadUid: string;
      readonly podUids: readonly string[];
      readonly nowMs: UnixMs;
    };
    readonly answer: { readonly minutes: readonly RequestMinute[] | null };
  };
  /** Compares the requests of one pod with the rest of its workload. A request slower than `slowMs` counts as bad. */
  readonly 'compared-requests': {
    readonly asks: {
      readonly workloadUid: string;
      readonly podUid: string;
      readonly slowMs: number | undefined;
      readonly sinceMs: UnixMs;
      readonly nowMs: UnixMs;
    };
    readonly answer: ComparedRequests;
  };
  /** The statistics of a metric or a log count: for `all` pods together, and for the `others` without `besides`. */
  readonly measured: {
    readonly asks: PodsRange & {
      /** The canonical name. */
      readonly metric: string;
      readonly attributes: Readonly<Record<string, string>>;
    };
    readonly answer: {
      readonly all: Fact<Figures>;
      readonly others: Fact<Figures> | null;
    };
  };
  /** The newest CPU usage and throttling of the containers of some pods. */
  readonly cpu: {
    readonly asks: { readonly podUids: readonly string[]; readonly nowMs: UnixMs };
    readonly answer: { readonly readings: readonly CpuReading[] };
  };
  /** Whether the containers of some pods still use CPU time, and whether they use more than before `sinceMs`. */
  readonly 'cpu-history': {
    readonly asks: {
      readonly podUids: readonly string[];
      readonly sinceMs: UnixMs;
      readonly nowMs: UnixMs;
    };
    readonly answer: { readonly containers: readonly CpuHistory[] };
  };
  /** The demand on a workload, for autoscaling. The first such query starts the counting of its spans. */
  readonly demand: {
    readonly asks: DemandQuestion;
    readonly answer: { readonly figure: Fact<DemandFigure> };
  };
  /** What the metrics of a quorum group's members report about their connections to each other. */
  readonly peers: {
    readonly asks: { readonly podUids: readonly string[]; readonly nowMs: UnixMs };
    readonly answer: { readonly samples: readonly PeerSample[] };
  };
  /** What the members' spans report about their calls to each other. The first such query starts the tracking. */
  readonly 'peer-calls': {
    readonly asks: { readonly members: readonly CalledPod[]; readonly nowMs: UnixMs };
    readonly answer: { readonly calls: readonly PeerCall[] };
  };
  /** The faults that the root cause analysis finds in all evidence and telemetry, the most severe first. */
  readonly disturbances: {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly disturbances: readonly Disturbance[] };
  };
  /** Sends the ConfigMap edits that have reached a workload. Returns the flag changes and callees in its telemetry. */
  readonly changes: {
    readonly asks: { readonly workload: WorkloadRef; readonly edits: readonly ObservedChange[] };
    readonly answer: {
      /** The edits differ from the previous ones. */
      readonly isNew: boolean;
      readonly flags: readonly ObservedChange[];
      /** As of the last diagnosis. */
      readonly callees: readonly Party[];
    };
  };
  /** Replaces the worker's list of firing alerts. */
  readonly alerts: {
    readonly asks: { readonly reading: AlertReading; readonly nowMs: UnixMs };
    readonly answer: unknown;
  };
  /** Replaces the list of the queues that workloads consume. */
  readonly 'watch-queues': {
    readonly asks: { readonly queues: readonly WatchedQueue[] };
    readonly answer: unknown;
  };
  /** Those of them that should be read from Prometheus. */
  readonly 'wanted-queues': {
    readonly asks: unknown;
    readonly answer: { readonly queues: readonly WatchedQueue[] };
  };
  /** Delivers what `wanted-queues` requested. */
  readonly 'queue-readings': {
    readonly asks: { readonly readings: readonly QueueReading[] };
    readonly answer: unknown;
  };
  /** The backends of the workloads with `surge` whose proxies are read from Prometheus. */
  readonly 'wanted-backends': {
    readonly asks: unknown;
    readonly answer: { readonly backends: readonly ProxyBackend[] };
  };
  /** Delivers what `wanted-backends` requested. */
  readonly 'backend-counts': {
    readonly asks: { readonly counts: readonly BackendCounts[]; readonly nowMs: UnixMs };
    readonly answer: unknown;
  };
  /** The next workload whose history should be read from Prometheus. The same workload is returned again only much later. */
  readonly 'wanted-history': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly request: HistoryRequest | null };
  };
  /** Delivers the history that `wanted-history` requested. */
  readonly history: {
    readonly asks: {
      readonly workloadUid: string;
      readonly history: WorkloadHistory;
      readonly nowMs: UnixMs;
    };
    readonly answer: unknown;
  };
  /** How many requests to a Service an ingress controller has answered with a server error since a time. */
  readonly 'ingress-failures': {
    readonly asks: { readonly namespace: string; readonly name: string; readonly sinceMs: UnixMs };
    readonly answer: { readonly count: number };
  };
  /** The routes that fail at a proxy. `isObserved`: a proxy has reported for long enough that any would be listed. */
  readonly 'failing-routes': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly failing: readonly FailingRoute[]; readonly isObserved: boolean };
  };
  /** The requests at a proxy that count for no workload, the busiest backend first. */
  readonly 'unmatched-traffic': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly unmatched: readonly UnmatchedTraffic[] };
  };
  /** The namespaces of proxies whose reports on other namespaces are dropped. */
  readonly 'unheard-proxies': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly proxies: readonly UnheardSource[] };
  };
  /** All routes whose good responses have stopped or shifted, and which of the given workloads still have a working route. */
  readonly 'stopped-routes': {
    readonly asks: { readonly workloadUids: readonly string[] };
    readonly answer: {
      readonly stopped: readonly StoppedRoute[];
      readonly shifted: readonly Shift[];
      readonly serving: readonly string[];
      /** The uids of the workloads whose stop or shift may rest on unattributed telemetry. */
      readonly unattributed?: readonly string[];
    };
  };
  /** Whether the good responses of a workload are back at the share that they had before a fault. */
  readonly 'good-shares': {
    readonly asks: GoodShareQuery;
    readonly answer: GoodShare;
  };
  /** Tells the worker about fields that one controller has just reverted after another changed them. */
  readonly reverted: {
    readonly asks: { readonly reverts: readonly FieldRevert[] };
    readonly answer: unknown;
  };
  /** The livelocks that the triggers of a namespace see now, including those that do not fire yet. */
  readonly livelocks: {
    readonly asks: { readonly namespace: string };
    readonly answer: { readonly livelocks: readonly Livelock[] };
  };
  /** Advances the comparison of releases, which runs only as long as this is sent every few seconds. */
  readonly releases: {
    readonly asks: { readonly watched: readonly WatchedRelease[]; readonly nowMs: UnixMs };
    readonly answer: { readonly releases: readonly ComparedRelease[] };
  };
  /** Returns one chunk of the learned state, as lines of text. The cursor is `null` at the start and at the end. */
  readonly save: {
    readonly asks: { readonly cursor: number | null; readonly nowMs: UnixMs };
    readonly answer: { readonly text: string; readonly cursor: number | null };
  };
  /** Abandons a `save`, and frees what was prepared for the remaining chunks. */
  readonly 'stop-saving': { readonly asks: { readonly cursor: number }; readonly answer: object };
  /** Loads a chunk that another process has saved. Returns how many lines were restored, and how many were invalid. */
  readonly restore: {
    readonly asks: { readonly text: string; readonly nowMs: UnixMs };
    readonly answer: { readonly restored: number; readonly invalid: number };
  };
  /** The service graph over a time range. */
  readonly graph: {
    readonly asks: TraceRange & {
      /** Only what the tenants of these namespaces may see. */
      readonly namespaces?: readonly string[];
    };
    readonly answer: { readonly graph: ServiceGraph; readonly omitted: number };
  };
  /** The workloads that send spans, each with its service in the graph. */
  readonly 'service-workloads': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly workloads: readonly ServiceWorkload[] };
  };
  /** Memory and requests of a workload over time. */
  readonly series: {
    readonly asks: SeriesQuery & { readonly nowMs: UnixMs };
    readonly answer: { readonly series: Series };
  };
  /** The recent requests of a workload, or `null` if it has no pods. The first such query starts the recording. */
  readonly requests: {
    readonly asks: {
      readonly workload: Pick<WorkloadRef, 'namespace' | 'kind' | 'name'>;
      readonly nowMs: UnixMs;
    };
    readonly answer: { readonly recent: RecentRequests | null };
  };
  /** Totals of all series as text of the Prometheus exposition format. */
  readonly 'trace-metrics': {
    readonly asks: { readonly limit: number };
    readonly answer: { readonly text: string };
  };
}

export type QueryKind = keyof Queries;

/** A query of one kind, or of any kind if `Kind` is omitted. */
export type AnalysisQuery<Kind extends QueryKind = QueryKind> = {
  readonly [Each in Kind]: { readonly kind: Each } & Queries[Each]['asks'];
}[Kind];

/** The answer to a query of this kind. */
export type AnalysisAnswer<Kind extends QueryKind = QueryKind> = {
  readonly [Each in Kind]: { readonly kind: Each } & Queries[Each]['answer'];
}[Kind];

/** A handler for each kind of query. */
export type Answers<Kind extends QueryKind = QueryKind> = {
  readonly [Each in Kind]: (query: AnalysisQuery<Each>) => AnalysisAnswer<Each>;
};

/**
 * The analysis side as the main thread sees it: a worker in production, the engine itself under a
 * virtual clock.
 */
export interface Analysis {
  apply(deltas: readonly ObjectDelta[], services?: readonly ServiceDelta[]): void;
  /** Passes on readings of metrics.k8s.io. They are used for containers that have no other memory telemetry. */
  observe(readings: readonly ResourceReading[]): void;
  /**
   * Replaces all bindings. An unchanged binding keeps its state.
   * @param faults the faults of open Incidents. No detector reports their workloads as healthy until it sees them end.
   */
  bind(bindings: readonly Binding[], faults?: readonly OpenFault[]): void;
  /** @throws when the worker is gone; the caller must treat the fact as unknown. */
  query<Kind extends QueryKind>(query: AnalysisQuery<Kind>): Promise<AnalysisAnswer<Kind>>;
  /** Called with the evidence of each analysis round, at most once per round and trigger. */
  onEvidence(listener: (evidence: readonly Evidence[]) => void): void;
}
