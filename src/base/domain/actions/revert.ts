// SPDX-License-Identifier: Apache-2.0
/** What the action `revert` works with. All of it may hold passwords, so it is never logged or put into a custom resource. */

import type { ChangeKind, ObjectName, Origin } from '../diagnosis/change.ts';
import type { DeploySpan, ServingHistory } from '../diagnosis/deploy.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { Clause } from './approval-case.ts';

/** The objects that one revert may write, with the workloads that it only restarts. */
export const MAX_REVERTED = 16;

/** One version of an object with which its workload was healthy. */
export interface HealthyVersion {
  /** As JSON, which takes a fraction of the memory. */
  readonly manifest: string;
  /** When it was first seen. */
  readonly sinceMs: UnixMs;
  /** When it was last seen to be back, after another version or a fault. */
  readonly againMs?: UnixMs;
  /** False for a mounted ConfigMap that no container has started with, and that may therefore be untried. */
  readonly isLoaded: boolean;
}

export interface Versions extends ServingHistory {
  /** Returns the last healthy version of an object from before a time. */
  before(object: ObjectName, atMs: UnixMs): HealthyVersion | undefined;
}

/** The changes to one object that are to be reverted. */
export interface ChangedObject {
  readonly object: ObjectName;
  readonly kinds: readonly ChangeKind[];
  readonly manager: string;
  readonly atMs: UnixMs;
  readonly healthy: HealthyVersion;
  /** The version that the change log has seen last. */
  readonly snapshot: string | undefined;
  /** Paths of other fields that were changed before or since, and that stay as they are. */
  readonly keptPaths: readonly string[];
  /** Of a workload of which only the checksums of its ConfigMaps are restored: their paths. */
  readonly checksums?: readonly string[];
  /** The replicas from before a deploy, which may be newer than the healthy version. */
  readonly replicas?: number;
  /** Of a ConfigMap: the workloads that read it, as `Kind/name`. */
  readonly readers?: readonly string[];
  /** Of a ConfigMap that only a previous template reads. No poll may have seen that it was pruned. */
  readonly mayBePruned?: true;
}

/** A workload that undoing the edit of an object would break. */
export interface Dependent {
  readonly workload: ObjectName;
  readonly object: ObjectName;
  readonly reason: 'Deployed' | 'Fixed' | 'Calls';
  /** What has deployed its present version, and when. */
  readonly origin: Origin | undefined;
  readonly sinceMs: UnixMs;
}

export interface RevertProposal {
  readonly objects: readonly ChangedObject[];
  /** What was changed, as a clause without confidential values. */
  readonly summary: string;
  /** What an approver has to weigh. With any, the revert is never automatic. Earlier releases stored only the texts. */
  readonly doubts: readonly (Clause | string)[];
  /** Kubernetes reports a reason for the outage to which exactly this change leads. */
  readonly isNamedByKubernetes?: true;
  /** What an approver should know besides. */
  readonly notes?: readonly string[];
  /** Missing for an edit by hand. `count`: how many deploys in a row are undone. */
  readonly deploy?: DeploySpan & { readonly count: number };
  /** Those whose pods it may replace, as `Kind/name`, the workload of the HealingAction first. */
  readonly workloads?: readonly string[];
  /** Those that the diagnosis blames, as `Kind/name`. They do not count as dependents. */
  readonly failing?: readonly string[];
  /** With any, it is refused. */
  readonly dependents?: readonly Dependent[];
  /** The tool of the deploy would take all of its dependents back too. */
  readonly ownsDependents?: boolean;
  /** The suspects of the Incident when it was planned, as `Kind/name`. */
  readonly suspects?: readonly string[];
  /** The revert that made things worse, and whose stored values are written instead of `objects`. */
  readonly takesBack?: { readonly name: string; readonly actedMs: UnixMs };
  /** What has to happen before it is submitted, as a clause. */
  readonly waitsUntil?: string;
  /** Why there is no way back, as a clause. There are no objects then. */
  readonly refusal?: string;
}

/** A value is `null` where the field is not set, and missing where it is not shown. */
export interface FieldDifference {
  readonly path: string;
  readonly now?: string | null;
  readonly after?: string | null;
}

/** What a revert changes in one object. */
export interface ObjectDifference {
  readonly kind: string;
  readonly name: string;
  /** As in a unified diff of YAML, in which `+` is restored; `null`: the user may not read the object. */
  readonly lines: readonly string[] | null;
  /** The same by field, without long values and credentials. Missing without `lines`, and from an earlier operator. */
  readonly fields?: readonly FieldDifference[];
}

/** Begins the advice on a change that other workloads depend on. */
export const NOT_ALONE = 'do not undo the change alone';

/** How a user makes a fix by hand. A purpose is a clause that follows "To". */
export type ManualFix = readonly { readonly purpose: string; readonly command: string }[];
