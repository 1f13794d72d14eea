// SPDX-License-Identifier: Apache-2.0
/** What the action `revert` works with. All of it may hold passwords, so it is never logged or put into a custom resource. */
import type { ChangeKind, ObjectName } from './change.ts';
import type { UnixMs } from './clock.ts';

/** A HealingAction has room for the requests that take back this many. */
export const MAX_REVERTED = 3;

/** One version of an object with which its workload was healthy. */
export interface HealthyVersion {
  /** As JSON, which takes a fraction of the memory. */
  readonly manifest: string;
  /** When it was first seen. */
  readonly sinceMs: UnixMs;
  /** False for a mounted ConfigMap that no container has started with, and that may therefore be untried. */
  readonly isLoaded: boolean;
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
}

export interface RevertProposal {
  readonly objects: readonly ChangedObject[];
  /** What was changed, as a clause without confidential values. */
  readonly summary: string;
  /** What an approver has to weigh. With any, the revert is never automatic. */
  readonly doubts: readonly string[];
  /** The part of the deploy that cannot be reverted, and who made it. With it there are no objects, and the revert is refused. */
  readonly leftOut?: { readonly what: string; readonly manager: string };
}

/** What a revert changes in one object. */
export interface ObjectDifference {
  readonly kind: string;
  readonly name: string;
  /** As in a unified diff of YAML, in which `+` is restored; `null`: the user may not read the object. */
  readonly lines: readonly string[] | null;
}
