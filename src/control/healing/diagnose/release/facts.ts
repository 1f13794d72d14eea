// SPDX-License-Identifier: Apache-2.0

import type {
  ActionSummary,
  PodFacts,
  WorkloadFacts,
} from '../../../../base/domain/actions/healing.ts';
import type { WorkloadChange } from '../../../../base/domain/diagnosis/change.ts';
import type { ReleaseEvidence } from '../../../../base/domain/diagnosis/fault.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { JobFacts } from '../../../../kubernetes/objects/job-facts.ts';
import type { Undo } from './undo.ts';

/** Everything that the verdict on a release is made from. The facts of a rollback have these fields too. */
export interface VerdictFacts {
  readonly nowMs: UnixMs;
  readonly workload: WorkloadFacts;
  readonly peers: readonly PodFacts[];
  readonly target?: PodFacts;
  readonly rawTarget: unknown;
  readonly read?: Readonly<Record<string, unknown>>;
  /** What was read with an optional permission. */
  readonly dependencies?: Readonly<Record<string, unknown>>;
  readonly params: {
    readonly startupGrace?: string | undefined;
    readonly within?: string | undefined;
  };
  readonly jobs?: readonly JobFacts[];
  readonly changes?:
    | Readonly<Record<'own' | 'ofDependencies', readonly WorkloadChange[]>>
    | undefined;
  readonly sinceMs?: UnixMs;
  readonly evidence?: Pick<Evidence, 'deadlock' | 'measures'>;
  readonly release?: ReleaseEvidence | undefined;
  readonly deploy?: Undo['deploy'];
  readonly history?: readonly ActionSummary[];
  readonly record?: { readonly name: string };
}
