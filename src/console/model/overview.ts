// SPDX-License-Identifier: Apache-2.0
import type { ApprovalRow } from './approvals.ts';
import type {
  Badge,
  IncidentRow,
  ListedIncident,
  Part,
  PauseState,
  Rows,
  ViewBase,
  WorkloadId,
} from './parts.ts';
import type { StateName, WorkloadState } from './workload-state.ts';

/** Whether a kind of telemetry arrives. Unknown: the operator has not listened long enough. */
export type SignalState = 'Present' | 'Stale' | 'Absent' | 'Unknown';

/** The pods of a workload that are neither finished nor terminating. */
export interface PodTotals {
  readonly ready: number;
  readonly total: number;
  readonly restarts: number;
  /** The image tags of their main containers. */
  readonly versions: readonly string[];
}

/** One workload in a list. */
export interface WorkloadRow extends WorkloadId, WorkloadState {
  readonly pods: number;
  /** Only with the parameter `health`. `null`: not known. */
  readonly podTotals?: PodTotals | null;
  readonly errorRatio?: number | null;
  /** `red`: requests, errors and durations. `resources`: memory or CPU. */
  readonly signals: Readonly<Record<'traces' | 'red' | 'resources' | 'logs', SignalState>>;
}

/** The first screen. Every list is sorted worst first. */
export interface OverviewView extends ViewBase {
  /** The state of everything shown, in a sentence. */
  readonly headline: Badge;
  /** Pauses everything, or the namespace that is shown. */
  readonly pause: Part<PauseState>;
  /** Other pauses in effect: of namespaces and policies. */
  readonly otherPauses: readonly PauseState[];
  readonly waiting: Part<Rows<ApprovalRow>>;
  /** Incidents that are not resolved. */
  readonly broken: Part<Rows<IncidentRow>>;
  /** The same with one row for each cause, as the parameters `search` and `sort` select and order them. */
  readonly faults: Part<Rows<ListedIncident>>;
  /** Resolved Incidents, newest first. Their state is `ok` only if an action was verified to help. */
  readonly healed: Part<Rows<ListedIncident>>;
  /** Workloads that are neither Healthy nor Unknown. */
  readonly unhealthy: Part<Rows<WorkloadRow>>;
  /** Workloads without current telemetry. */
  readonly unobserved: Part<Rows<WorkloadRow> & { readonly command: string }>;
  /** All workloads, or those whose name contains the `search` parameter. */
  readonly workloads: Part<Rows<WorkloadRow>>;
  /** Workloads by state, whatever the search. */
  readonly totals: Part<Readonly<Record<StateName | 'pods', number>>>;
  /** Policies that are limited, and why. */
  readonly policyProblems: readonly {
    readonly namespace: string | null;
    readonly name: string;
    readonly problem: string;
  }[];
}
