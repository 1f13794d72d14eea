// SPDX-License-Identifier: Apache-2.0
/** Where the console's data comes from: a cluster now, or a recording at one time. No read throws; it says what is missing. */

import type { IncidentInvestigation } from '../api/incident-investigation.ts';
import type { ManualFix, ObjectDifference } from '../base/domain/actions/revert.ts';
import type { Series, SeriesQuery } from '../base/domain/messages/series.ts';
import type { UnixMs } from '../base/domain/runtime/clock.ts';
import type { WatchedCoverage } from '../base/domain/telemetry/coverage.ts';
import type { ServiceGraph, ServiceWorkload } from '../base/domain/telemetry/service-graph.ts';
import type { GuardedAction } from '../control/safety/guard-table.ts';
import type { KubeObject } from '../kubernetes/client/resource.ts';
import type { Missing, ObjectId, Part, Permission, Rows, WorkloadId } from './model/parts.ts';
import type { PodsView } from './model/pods.ts';
import type { SessionView } from './model/session.ts';
import type { WhyFacts } from './timeline/activity.ts';
import type { TotalsByOwner } from './views/pods.ts';

/** The kinds that the screens are made of. */
export type ListName =
  | 'incidents'
  | 'actions'
  | 'approvals'
  | 'policies'
  | 'clusterPolicies'
  | 'holds'
  | 'groups'
  | 'invariants'
  | 'trackRecords'
  | 'namespaces';

/** The period over which the service map adds up requests. */
export const MAP_WINDOW_MS = 60_000;

/** The response of `/telemetry/graph`. */
export interface GraphAnswer extends Omit<ServiceGraph, 'pairing'>, WithGap {
  readonly sinceMs: UnixMs;
  readonly untilMs: UnixMs;
  readonly omittedEdges: number;
  readonly workloads: readonly ServiceWorkload[];
}

/** An answer that all shards contribute to. */
export interface WithGap {
  /** Names the shards that did not answer. */
  readonly gap?: Missing;
}

/** A request whose permission is checked before the user tries it. */
export interface Access {
  readonly verb: 'create' | 'patch';
  readonly kind: ListName;
  readonly namespace?: string;
  readonly name?: string;
}

/** What does not change while the console runs. */
export interface ConsoleSettings {
  /** How the plugin is called, for commands. */
  readonly program: string;
  readonly version: string;
  readonly operatorNamespace: string;
  /** The only namespace that is read; `null`: all. */
  readonly scope: string | null;
  /** True for a replay, a model or `watch`, where there is no installation for `doctor` to check. */
  readonly isRecording?: boolean;
  /** True for `watch`, which cannot act in any mode. */
  readonly isWatchOnly?: boolean;
  /** True in the console with a login, whose users may have neither a terminal nor a kubeconfig. */
  readonly isShared?: boolean;
  /** Start of the names of the chart's ClusterRoles for people, if it has created them. */
  readonly rolePrefix?: string | undefined;
  /** True where the output goes to a language model, which gets no logs on a screen, and no values of ConfigMaps and variables. */
  readonly hidesValues?: boolean;
  /** Adapts a command about an Incident to this console; `null`: it would not work. */
  readonly toRun?: (command: string) => string | null;
  /** A URL with `{traceId}`; `null`: traces are not linked. */
  readonly traceUrl: string | null;
  /** The actions with their guard tables. */
  readonly actions: readonly GuardedAction[];
}

/** Where a user of the shared console may read Incidents. */
export interface Reach {
  readonly isAll: boolean;
  /** As far as they are known. */
  readonly namespaces: readonly string[];
}

/** The data at one time. */
export interface Reader {
  readonly nowMs: UnixMs;
  source(): Promise<SessionView['source']>;
  /** What makes every screen doubtful, such as a lost connection or an operator without a leader. */
  problems(): Promise<readonly Missing[]>;
  list(kind: ListName): Promise<Part<readonly KubeObject[]>>;
  coverage(): Promise<Part<Rows<WatchedCoverage> & WithGap>>;
  graph(): Promise<Part<GraphAnswer>>;
  series(query: SeriesQuery): Promise<Part<Series>>;
  why(
    workload: WorkloadId,
  ): Promise<Part<{ readonly facts: WhyFacts; readonly missing: readonly Missing[] }>>;
  /** What a pending revert would write. A recording has no values. */
  difference?(action: ObjectId): Promise<Part<readonly ObjectDifference[]>>;
  /** How to make a simulated fix by hand. Only `watch` knows. */
  manualFix?(action: ObjectId): ManualFix | undefined;
  /** A recording has no Events and no logs. */
  pods?(workload: WorkloadId): Promise<PodsView>;
  /** Reads the line of a stored error from its pod's log, with the user's permissions. */
  wholeLine?(
    workload: WorkloadId,
    error: IncidentInvestigation['errors'][number],
  ): Promise<Part<string>>;
  /** The text of an Incident's case file, read with the user's permissions. */
  caseFile?(incident: ObjectId): Promise<Part<string>>;
  /** The pods alone. */
  podRows?(workload: WorkloadId): Promise<PodsView['pods']>;
  podTotals?(namespace: string): Promise<Part<TotalsByOwner>>;
  may(access: Access): Promise<Permission>;
  /** Only in the shared console, where each request has the scope that it asks for. */
  reach?(): Promise<Reach>;
  /** The guards that a replay could not evaluate for an Incident, each with why. */
  skippedGuards?(incident: ObjectId): Readonly<Record<string, string | undefined>>;
}

/** The command that finds out why telemetry is missing; `null` for a recording. */
export const doctorCommand = ({ program, isRecording }: ConsoleSettings): string | null =>
  isRecording ? null : `${program} doctor`;

/** The command as it works from this console, if it does. */
export const runnable = (command: string, { toRun }: ConsoleSettings): readonly string[] => {
  const line = toRun ? toRun(command) : command;
  return line === null ? [] : [line];
};
