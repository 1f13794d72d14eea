// SPDX-License-Identifier: Apache-2.0
/**
 * What the healing controllers get from the rest of the operator: their dependencies (`HealingPorts`) and their
 * settings (`HealingOptions`). Tests and replays supply their own.
 */

import type { ResourceMetricsStore } from '../../analysis/windows/resource-metrics.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import type { Plan } from '../../base/domain/actions/healing.ts';
import type { Leadership } from '../../base/domain/cluster/cluster.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import type { LogRequest } from '../../base/domain/diagnosis/clue.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { LogPlace } from '../../base/domain/telemetry/log-text.ts';
import type { DecisionTracer } from '../../base/instrumentation/trace.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import type { ObservedPod } from '../../kubernetes/objects/pod-facts.ts';
import type { ChangeObserver } from '../change/reporter.ts';
import type { OperatorSettings } from '../change/watched-facts.ts';
import type { GitHosts } from '../gitops/git-host.ts';
import type { IncidentObserver } from '../incidents/ports.ts';
import type { StoreOptions } from './actions/undo/revert/value-store.ts';
import type { DriveEnd, Submission } from './execute/executor-ports.ts';
import type { Adoption } from './execute/protocol/adopt.ts';
import type { Remedy } from './plan/remedy.ts';

/** The executor, as the controller uses it. */
export interface Execution {
  /** Gathers the facts, evaluates the guards, makes the dry run and records one plan. Never rejects. */
  submit(plan: Plan): Promise<Submission>;
  /** Like `submit`, but records nothing. Absent in a backtest. */
  check?(plan: Plan): Promise<Submission>;
  /** Runs one HealingAction to its end. Never rejects. */
  drive(record: HealingAction, signal: AbortSignal): Promise<DriveEnd>;
  /** Writes this leader's epoch into all open HealingActions, or those of one namespace, to fence earlier leaders. */
  adopt(namespace?: string): Promise<Adoption>;
  /** Recovers a pod that was detached from its ReplicaSet and has no HealingAction. Returns what was done. */
  recover(pod: ObservedPod): Promise<string | null>;
}

/** Counts what healing does; must not block and must not throw. */
export interface HealingObserver extends ChangeObserver, IncidentObserver {
  /** A HealingAction has a higher epoch, so this process is not the leader, regardless of the Lease. */
  fenced?(epoch: number): void;
}

/** What the healing controller uses. */
export interface HealingPorts extends ControllerPorts {
  readonly analysis: Analysis;
  readonly execution: Execution;
  readonly leadership: Leadership;
  readonly group: GroupLookup;
  readonly metrics: ResourceMetricsStore;
  readonly remedies: readonly Remedy[];
  readonly tracer: DecisionTracer;
  /** Absent if the administrator has listed no repositories. */
  readonly git?: GitHosts;
  /** Returns the masked end of a log. Absent unless the administrator lets Incidents quote logs. */
  readonly readLog?: (from: LogPlace) => Promise<readonly string[]>;
  /** Returns a part of a log, with timestamps and not masked. Absent without `readPodLogs`. */
  readonly readPodLog?: (from: LogRequest) => Promise<string>;
  readonly observer?: HealingObserver;
}

/** Settings of the healing controller. */
export interface HealingOptions extends OperatorSettings, StoreOptions {
  /** Time between two polls of metrics.k8s.io in ms. */
  readonly resourceMetricsIntervalMs: number;
  /** The kinds of other operators whose conditions are read, as `RESOURCE.GROUP`. */
  readonly platformKinds?: readonly string[];
  /**
   * Some nodes may OOM-kill single processes instead of whole containers, as with cgroup v1. No API shows that, so it
   * is a setting.
   */
  readonly singleProcessOomKill?: boolean;
  /** Where Argo CD runs. Absent in a replay, which does not look for the source of a release. */
  readonly argocdNamespace?: string;
  /** The Applications that a rollback or a revert may suspend, as `NAMESPACE/NAME`. */
  readonly argocdSuspendable?: readonly string[];
}
