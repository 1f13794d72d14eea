// SPDX-License-Identifier: Apache-2.0
/**
 * The data of the action `revert`, which restores the objects of a deploy to their last healthy versions. Any of this
 * data may hold passwords, so it is never logged or put into a custom resource.
 */

import type { ChangeKind, ObjectName, Origin } from '../diagnosis/change.ts';
import type { DeploySpan, ServingHistory } from '../diagnosis/deploy.ts';
import type { UnixMs } from '../runtime/clock.ts';
import type { Clause } from './approval-case.ts';

/** The most objects that one revert may write, including the workloads that it only restarts. */
export const MAX_REVERTED = 16;

/** One version of an object with which its workload was healthy. */
export interface HealthyVersion {
  /** Kept as JSON, which takes a fraction of the memory of the parsed object. */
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
  /** Whether the operator is known to lack the permission to restore an object. */
  isDenied(object: ObjectName): boolean;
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
  /** The paths that the changes name. Outside of the parts that go back whole, only these are restored. */
  readonly namedPaths?: readonly string[];
  /** Set if only the ConfigMap checksums of a workload are restored: the paths of those annotations. */
  readonly checksums?: readonly string[];
  /** The replicas from before a deploy, which may be newer than the healthy version. */
  readonly replicas?: number;
  /** For a ConfigMap: the workloads that read it, as `Kind/name`. */
  readonly readers?: readonly string[];
  /** Set for a ConfigMap that only a previous template reads. It may have been pruned without any poll seeing that. */
  readonly mayBePruned?: true;
}

/** A workload that would break if the edit of `object` were undone. */
export interface Dependent {
  readonly workload: ObjectName;
  readonly object: ObjectName;
  /** The workload was deployed since the edit, was fixed by the edit, or calls the edited Service in its new form. */
  readonly reason: 'Deployed' | 'Fixed' | 'Calls';
  /** What deployed the workload's current version, and when. */
  readonly origin: Origin | undefined;
  readonly sinceMs: UnixMs;
}

/** A rollback that the plugin runs with the approver's own `helm`, because Homeostat cannot restore all of a release. */
export interface HelmRollback {
  readonly release: string;
  /** The revision that is undone, and the one to return to. Both are known only from kube-state-metrics. */
  readonly badRevision?: number | undefined;
  readonly healthyRevision?: number | undefined;
  /** When the undone deploys began and ended, in RFC 3339. Without numbers, the plugin finds the revisions by these. */
  readonly healthyBefore: string;
  readonly deployedAt: string;
  /** What the release has changed and Homeostat cannot restore, as `Kind/name`. */
  readonly unrestorable: string[];
}

/** The first two intents of such a rollback, which are done when Helm may start and when it has ended. */
export const HELM_VERBS = ['awaitHelm', 'helmDone'] as const;

export const isHelmVerb = (verb: string): boolean => HELM_VERBS.some((each) => each === verb);

export interface RevertProposal {
  /** If set, Homeostat writes none of `objects`. They only show the checks what Helm will restore. */
  readonly helm?: HelmRollback;
  readonly objects: readonly ChangedObject[];
  /** What was changed, as a clause without confidential values. */
  readonly summary: string;
  /** What an approver has to weigh. Any entry makes the revert need approval. Earlier releases stored plain strings. */
  readonly doubts: readonly (Clause | string)[];
  /** Kubernetes reports a reason for the outage to which exactly this change leads. */
  readonly isNamedByKubernetes?: true;
  /** What an approver should know besides. */
  readonly notes?: readonly string[];
  /** Missing for an edit by hand. `count`: how many deploys in a row are undone. */
  readonly deploy?: DeploySpan & { readonly count: number };
  /** The workloads whose pods the revert may replace, as `Kind/name`. The HealingAction's workload comes first. */
  readonly workloads?: readonly string[];
  /** Those of them that were changed like the first, and serve no requests. */
  readonly workers?: readonly string[];
  /** The workloads that the diagnosis blames, as `Kind/name`. They do not count as dependents. */
  readonly failing?: readonly string[];
  /** If there are any, the revert is refused. */
  readonly dependents?: readonly Dependent[];
  /** A rollback with the deploy's own tool would take back all the dependents too. */
  readonly ownsDependents?: boolean;
  /** The Incident's suspects at the time when the revert was planned, as `Kind/name`. */
  readonly suspects?: readonly string[];
  /** An earlier revert that made things worse. The values that it replaced are written instead of `objects`. */
  readonly takesBack?: { readonly name: string; readonly actedMs: UnixMs };
  /** What has to happen before the revert is submitted, as a clause. */
  readonly waitsUntil?: string;
  /** Why no revert is possible, as a clause. `objects` is then empty. */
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
  /** A unified diff of the YAML, in which `+` marks what is restored. `null` if the user may not read the object. */
  readonly lines: readonly string[] | null;
  /** The same difference by field, without long values and credentials. Missing if `lines` is `null`. */
  readonly fields?: readonly FieldDifference[];
}

/** The first words of the advice about a change that other workloads depend on. */
export const NOT_ALONE = 'do not undo the change alone';

/** How a user makes a fix by hand. A purpose is a clause that follows "To". */
export type ManualFix = readonly { readonly purpose: string; readonly command: string }[];
