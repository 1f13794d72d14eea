// SPDX-License-Identifier: Apache-2.0
/**
 * The messages between the main thread and the analysis worker. Object deltas and bindings go in,
 * evidence and answered queries come out; a view never crosses.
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
import type { StoppedRoute } from '../evidence/stopped-route.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { OtherCluster } from '../telemetry/cluster-labels.ts';
import type { ConcurrencyCoverage } from '../telemetry/concurrency-coverage.ts';
import type { SpanLimit, WatchedCoverage, WorkloadCoverage } from '../telemetry/coverage.ts';
import type { IgnoredCounters } from '../telemetry/ignored-counters.ts';
import type { Figures, RequestMinute, ServedRequests } from '../telemetry/measured.ts';
import type { AlertReading, HistoryRequest, WorkloadHistory } from '../telemetry/polled.ts';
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
import type { Series, SeriesQuery } from './series.ts';
import type { RecentRequests } from './traced-requests.ts';

/** A trigger of a policy with the containers it selects, as the main thread resolved them. */
export interface Binding {
  readonly trigger: TriggerRef;
  readonly detector: string;
  /** Parameters as the policy says, checked again by the detector's schema. */
  readonly params: unknown;
  /** Keys (see `containerKey`) of the containers that the policy's targets select. */
  readonly containers: readonly string[];
}

/** Which time to look at, in whole buckets of 10 s, and how many rows to give at most. */
export interface TraceRange {
  readonly sinceMs: UnixMs;
  readonly untilMs: UnixMs;
  readonly limit: number;
}

interface ContainerId {
  readonly podUid: string;
  readonly container: string;
}

/** Whose telemetry is asked for, and over which time. */
export interface PodsRange {
  readonly podUids: readonly string[];
  /** Those of this workload instead. */
  readonly workload?: Pick<WorkloadRef, 'namespace' | 'kind' | 'name'>;
  /** The pod that is left out of `others`; `null`: none. */
  readonly besides: string | null;
  readonly sinceMs: UnixMs;
  readonly untilMs: UnixMs;
}

/** What the main thread may ask of the telemetry that the worker holds, and what it is answered. A module can add its own kinds. */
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
  /** Readings of metrics.k8s.io that reach back before this process, each with the restored telemetry of its time. */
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
  /** The same about a whole workload; `null` also while that has no pod. */
  readonly symptom: {
    readonly asks: { readonly trigger: TriggerRef; readonly workloadUid: string };
    readonly answer: { readonly evidence: Evidence | null };
  };
  /** Samples of a container newer than a time. */
  readonly samples: {
    readonly asks: ContainerId & { readonly sinceMs: UnixMs };
    /** One row for each quantity that has at least one sample since then; the floor is their 30th percentile. */
    readonly answer: {
      readonly quantities: readonly {
        readonly quantity: GaugeQuantity;
        readonly count: number;
        readonly newestMs: UnixMs;
        readonly newestValue: number;
        readonly floorBytes: number;
      }[];
    };
  };
  /** What each workload sends. */
  readonly coverage: {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: {
      readonly workloads: readonly WorkloadCoverage[];
      /** The limit that all spans together have exceeded lately; missing or `null`: none. */
      readonly spanLimit?: SpanLimit | null;
      /** Where telemetry was ignored lately; missing: nowhere. */
      readonly otherClusters?: readonly OtherCluster[];
      readonly ignoredCounters?: readonly IgnoredCounters[];
      readonly exceededShares?: readonly ExceededShare[];
    };
  };
  /** The same, with the triggers that watch each. */
  readonly 'watched-coverage': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly workloads: readonly WatchedCoverage[] };
  };
  /** What the workloads with a concurrency trigger send. */
  readonly 'concurrency-coverage': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly workloads: readonly ConcurrencyCoverage[] };
  };
  /** RED of operations with requests in a time, those with the most first; `null`: of all services. */
  readonly red: {
    readonly asks: TraceRange & { readonly service: string | null };
    readonly answer: {
      readonly rows: readonly RedRow[];
      /** Rows left out for the limit. */
      readonly omitted: number;
      /** What each service served in all, at most as many as `limit`. */
      readonly services: readonly ServiceRedRow[];
      /** The same as the services' own metrics alone count it. */
      readonly byMetrics: readonly MetricRedRow[];
      readonly workloads: readonly WorkloadRedRow[];
    };
  };
  /**
   * What some pods served in a time, all of them and without one. `null`: nobody tells. No requests while anything
   * comes from them is none, and no failure.
   */
  readonly served: {
    readonly asks: PodsRange & {
      /** Only requests to this route. */
      readonly route?: string;
      /** Instead those that they sent to the node of this name. */
      readonly to?: string;
      /**
       * The pods are a whole workload, and `all` includes the failures that only its callers report. `ifObserved`: it
       * stays unknown while the pods report nothing.
       */
      readonly withCallers?: 'always' | 'ifObserved';
    };
    readonly answer: {
      readonly all: ServedRequests | null;
      /** `null` also for a route that spans count: those totals are by service. */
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
  /** The requests of one pod beside those of the rest of its workload. One that takes over `slowMs` counts as bad. */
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
  /** What a metric, or a count of logs, says of some pods in a time, all of them and without one. */
  readonly measured: {
    readonly asks: PodsRange & {
      /** Its canonical name. */
      readonly metric: string;
      readonly attributes: Readonly<Record<string, string>>;
    };
    readonly answer: {
      readonly all: Fact<Figures>;
      readonly isPolled?: boolean;
      readonly others: Fact<Figures> | null;
    };
  };
  /** The newest CPU usage and throttling of the containers of some pods. */
  readonly cpu: {
    readonly asks: { readonly podUids: readonly string[]; readonly nowMs: UnixMs };
    readonly answer: { readonly readings: readonly CpuReading[] };
  };
  /** Whether the containers of some pods still use CPU time, and whether more than before `sinceMs`. */
  readonly 'cpu-history': {
    readonly asks: {
      readonly podUids: readonly string[];
      readonly sinceMs: UnixMs;
      readonly nowMs: UnixMs;
    };
    readonly answer: { readonly containers: readonly CpuHistory[] };
  };
  /** What is demanded of a workload. Its spans are counted from the first such question on. */
  readonly demand: {
    readonly asks: DemandQuestion;
    readonly answer: { readonly figure: Fact<DemandFigure> };
  };
  /** What the members of a group say of their connections to each other. */
  readonly peers: {
    readonly asks: { readonly podUids: readonly string[]; readonly nowMs: UnixMs };
    readonly answer: { readonly samples: readonly PeerSample[] };
  };
  /** What their spans say of calls to each other. These are followed from the first such question on. */
  readonly 'peer-calls': {
    readonly asks: { readonly members: readonly CalledPod[]; readonly nowMs: UnixMs };
    readonly answer: { readonly calls: readonly PeerCall[] };
  };
  /** What all evidence and all signals say together; the gravest comes first. */
  readonly disturbances: {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly disturbances: readonly Disturbance[] };
  };
  /** Passes on the ConfigMap edits that have reached a workload, and returns what only its telemetry shows. */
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
  /** Replaces the alerts that fire. */
  readonly alerts: {
    readonly asks: { readonly reading: AlertReading; readonly nowMs: UnixMs };
    readonly answer: unknown;
  };
  /** The next workload whose history is wanted; `null`: none. Each is named once, and again only much later. */
  readonly 'wanted-history': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly request: HistoryRequest | null };
  };
  /** Brings that history. */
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
  /** `isObserved`: a proxy has reported for long enough that a failing route would be listed. */
  readonly 'failing-routes': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly failing: readonly FailingRoute[]; readonly isObserved: boolean };
  };
  /** The busiest first. */
  readonly 'unmatched-traffic': {
    readonly asks: { readonly nowMs: UnixMs };
    readonly answer: { readonly unmatched: readonly UnmatchedTraffic[] };
  };
  /** All routes whose good responses have stopped, and which of some workloads and proxies have a route that serves. */
  readonly 'stopped-routes': {
    readonly asks: { readonly workloadUids: readonly string[] };
    readonly answer: {
      readonly stopped: readonly StoppedRoute[];
      readonly serving: readonly string[];
    };
  };
  /** Reports the reverts that the watches have just seen. */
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
  /** One piece of what has been learned, as lines of text. The cursor is `null` before the first and after the last. */
  readonly save: {
    readonly asks: { readonly cursor: number | null; readonly nowMs: UnixMs };
    readonly answer: { readonly text: string; readonly cursor: number | null };
  };
  /** Frees what was prepared for the remaining pieces. */
  readonly 'stop-saving': { readonly asks: { readonly cursor: number }; readonly answer: object };
  /** Takes in a piece that another process has saved, and counts its lines. */
  readonly restore: {
    readonly asks: { readonly text: string; readonly nowMs: UnixMs };
    readonly answer: { readonly restored: number; readonly invalid: number };
  };
  /** The service graph of a time. */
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
  /** The recent requests of a workload; `null`: it has no pods. Its namespace is observed from the first such question on. */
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

/** Names a question. */
export type QueryKind = keyof Queries;

/** A question of the main thread; without an argument any of them. */
export type AnalysisQuery<Kind extends QueryKind = QueryKind> = {
  readonly [Each in Kind]: { readonly kind: Each } & Queries[Each]['asks'];
}[Kind];

/** What is answered to a question of this kind. */
export type AnalysisAnswer<Kind extends QueryKind = QueryKind> = {
  readonly [Each in Kind]: { readonly kind: Each } & Queries[Each]['answer'];
}[Kind];

/** Answers each kind of question. */
export type Answers<Kind extends QueryKind = QueryKind> = {
  readonly [Each in Kind]: (query: AnalysisQuery<Each>) => AnalysisAnswer<Each>;
};

/**
 * The analysis side as the main thread sees it: a worker in production, the engine itself under a
 * virtual clock.
 */
export interface Analysis {
  apply(deltas: readonly ObjectDelta[], services?: readonly ServiceDelta[]): void;
  /** Takes in what metrics.k8s.io says; it counts for containers whose memory nobody sends. */
  observe(readings: readonly ResourceReading[]): void;
  /**
   * Replaces all bindings; a binding that stays the same keeps its state.
   * @param faults no detector reports their workloads as healthy before it has seen them end
   */
  bind(bindings: readonly Binding[], faults?: readonly OpenFault[]): void;
  /** @throws when the worker is gone; the caller must treat the fact as unknown. */
  query<Kind extends QueryKind>(query: AnalysisQuery<Kind>): Promise<AnalysisAnswer<Kind>>;
  /** Called with the evidence of each analysis round, at most once per round and trigger. */
  onEvidence(listener: (evidence: readonly Evidence[]) => void): void;
}
