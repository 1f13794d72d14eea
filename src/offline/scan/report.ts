// SPDX-License-Identifier: Apache-2.0
/** The result of a scan, as `-o json` prints it. */

import type { IncidentInvestigation } from '../../api/incident-investigation.ts';
import type { ObjectName } from '../../base/domain/diagnosis/change.ts';
import type { ImpactLevel } from '../../base/domain/diagnosis/impact-level.ts';
import type { OutageReason } from '../../base/domain/evidence/outage.ts';
import type { PlatformReason } from '../../base/domain/evidence/platform.ts';

export interface ScanProblem {
  /** The object, which may be of any kind. The namespace is empty if it has none. */
  readonly workload: ObjectName;
  readonly reason: OutageReason | PlatformReason;
  /** The object of the problem that explains this one, and comes before it. */
  readonly causedBy?: ObjectName | undefined;
  /** The workloads that it harms. */
  readonly victims?: readonly ObjectName[] | undefined;
  readonly title: string;
  readonly cause: string;
  /** Why the workload may be available all the same. */
  readonly doubt?: string | undefined;
  readonly impact: {
    readonly level: ImpactLevel;
    readonly ready: number;
    readonly desired: number;
    readonly text: string;
  };
  /** It may have begun earlier. */
  readonly since: string;
  readonly pods: readonly string[];
  readonly nodes: readonly string[];
  readonly container?: string | undefined;
  readonly service?: string | undefined;
  /** Warnings about the pod and its claims that add to the cause. */
  readonly events: readonly string[];
  readonly log: readonly string[];
  /** Of the first few programs that fail: their errors, probes and backends, as an Incident has them. */
  readonly investigation?: IncidentInvestigation | undefined;
  /** The change that fits the fault, else the last one. */
  readonly change?:
    | { readonly at: string; readonly text: string; readonly suspect: boolean }
    | undefined;
  /** There are commands only where the objects show what to write. */
  readonly fix: { readonly text: string; readonly commands: readonly string[] };
  readonly inspect: { readonly command: string };
  readonly ifInstalled: {
    readonly action: 'rollback' | 'revert' | 'restart' | 'raiseLimit' | 'report' | 'none';
    readonly text: string;
  };
}

/** An object that is neither well nor overdue. */
export interface Waiting {
  readonly workload: ObjectName;
  readonly ready: number;
  readonly desired: number;
  /** What it becomes if it lasts. Missing: Kubernetes reports no failure. */
  readonly reason?: OutageReason;
  readonly state: string;
}

export interface ScanReport {
  readonly verdict: 'Problems' | 'NoProblems' | 'Inconclusive';
  /** The time from which ages are counted. */
  readonly at: string;
  /** `namespace` is `null` for all. */
  readonly scanned: {
    readonly namespace: string | null;
    readonly workloads: number;
    readonly pods: number;
    /** Of any other kind. */
    readonly otherObjects: number;
  };
  readonly problems: readonly ScanProblem[];
  readonly waiting: readonly Waiting[];
  /** States that may be intended, and so are no problems. */
  readonly notes: readonly { readonly what: string; readonly names: readonly string[] }[];
  readonly unseen: readonly { readonly what: string; readonly why: string }[];
}
