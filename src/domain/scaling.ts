// SPDX-License-Identifier: Apache-2.0
/** The words of autoscaling: what is demanded of a workload, and who owns its replicas. */
import type { UnixMs } from './clock.ts';
import type { ApiRequest } from './cluster.ts';

/** Time between two figures of demand. */
export const DEMAND_STEP_MS = 10_000;

/** Whose requests are asked for, and what counts as slow. */
export interface DemandQuestion {
  /** The same each time one policy asks about one workload. */
  readonly key: string;
  readonly podUids: readonly string[];
  readonly goal: { readonly seconds: number; readonly percentile: number };
  /** Other workloads that have an open incident. */
  readonly troubled: readonly { readonly text: string; readonly podUids: readonly string[] }[];
  readonly nowMs: UnixMs;
}

/** What a workload served in the newest step that is fully reported. */
export interface DemandFigure {
  /** End of that step. */
  readonly atMs: UnixMs;
  readonly source: 'spans' | 'metrics';
  readonly perSecond: number;
  /** Mean duration, waiting included; `null`: not known. */
  readonly meanSeconds: number | null;
  readonly errorShare: number;
  /** The goal for latency was missed. */
  readonly isSlow: boolean;
  /** Why there may have been more requests, in a clause; `null`: all are counted. */
  readonly doubt: string | null;
  /** The troubled workload that it calls; `null`: none. */
  readonly troubledCallee: string | null;
}

/** What stands on an autoscaler whose minimum we have raised. */
export interface Floor {
  /** Name of the ReplicaHold. */
  readonly hold: string;
  /** `null`: the field was not set. */
  readonly before: number | null;
  readonly value: number;
  readonly until: string;
}

/** The object whose field decides the replicas: an autoscaler, else the workload itself. */
export interface ReplicaOwner {
  /** Kind and name, for people. */
  readonly text: string;
  readonly place: Pick<
    ApiRequest,
    'group' | 'version' | 'resource' | 'namespace' | 'name' | 'subresource'
  >;
  readonly uid: string;
  readonly resourceVersion: string;
  /** The field below `spec`, what it says, and whether that is written there or a default. */
  readonly field: string;
  readonly value: number;
  readonly isSet: boolean;
  /** Bounds of an autoscaler as its owners set them, without our floor; `null`: it is the workload itself. */
  readonly bounds: { readonly min: number; readonly max: number } | null;
  readonly floor: Floor | null;
  /** Who wrote the field last; empty: not known. */
  readonly manager: string;
  /** The tool that keeps the field equal to Git; `null`: none. */
  readonly git: string | null;
  /** The mark that keeps us off it; `null`: none. */
  readonly protectedBy: string | null;
}

/** The beginning of a hold, as budgets count it. */
export interface Charge {
  readonly policyUid: string;
  readonly workloadUid: string;
  readonly atMs: UnixMs;
}
