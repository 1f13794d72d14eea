// SPDX-License-Identifier: Apache-2.0
/**
 * The input of verdict.ts. reader.ts gathers it for the diagnosis, and a rollback gathers the same fields for its
 * guards.
 */

import type {
  ActionSummary,
  PodFacts,
  WorkloadFacts,
} from '../../../../base/domain/actions/healing.ts';
import type { WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { ReleaseEvidence } from '../../../../base/domain/diagnosis/fault.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Undo } from './undo.ts';

export interface VerdictFacts {
  readonly nowMs: UnixMs;
  readonly workload: WorkloadFacts;
  /** All pods of the workload, new and old. */
  readonly peers: readonly PodFacts[];
  /** The pod to examine if no pod of the release is Ready. */
  readonly target?: PodFacts;
  /** The same pod as the API server returned it. */
  readonly rawTarget: unknown;
  /** The objects that `reads` in revisions.ts asks for, under its names. */
  readonly read?: Readonly<Record<string, unknown>>;
  /**
   * The Events and Nodes that surroundings.ts asks for. They are missing without the optional permission to read them.
   */
  readonly dependencies?: Readonly<Record<string, unknown>>;
  /** The fields of the policy's `rollback` step. See timing.ts. */
  readonly params: {
    readonly startupGrace?: string | undefined;
    readonly within?: string | undefined;
  };
  /** The logged changes of the workload, and of the workloads that it may call. */
  readonly changes?:
    | Readonly<Record<'own' | 'ofDependencies', readonly WorkloadChange[]>>
    | undefined;
  /** When the failure began. */
  readonly sinceMs?: UnixMs;
  /** The evidence of the trigger that fired. */
  readonly evidence?: Pick<Evidence, 'deadlock' | 'measures'>;
  /** What the analysis has found by comparing the new pods with the previous ones. */
  readonly release?: ReleaseEvidence | undefined;
  /** What else is known about the deploy, such as its Jobs and the limits that Homeostat has raised. */
  readonly deploy?: Undo['deploy'];
  /** The HealingActions on the workload. */
  readonly history?: readonly ActionSummary[];
  /** The HealingAction of the rollback that is being checked, once it exists. */
  readonly record?: { readonly name: string };
}
