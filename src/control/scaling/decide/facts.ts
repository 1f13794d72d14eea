// SPDX-License-Identifier: Apache-2.0

import type { ScalingStep } from '../../../api/autoscale.ts';
import type { HealingPolicy, Mode } from '../../../api/healing-policy.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import type {
  PodFacts,
  PodSurroundings,
  WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import type { DemandFigure, ReplicaOwner } from '../../../base/domain/actions/scaling.ts';
import type { GroupStanding } from '../../../base/domain/cluster/group-standing.ts';
import type { Livelock } from '../../../base/domain/evidence/livelock.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { QueueState } from '../../../theory/control/surge.ts';
import type { WorkloadSnapshot } from '../../safety/change-facts.ts';

export interface TriggerState {
  /** What fires, and the reasons to ask before acting on it. */
  readonly firing?:
    | {
        readonly cause: string;
        readonly doubts: readonly string[];
        /** Why its alert is not known to be true. */
        readonly unknownAlert?: string | undefined;
      }
    | undefined;
  readonly hasEnded?: boolean;
}

export interface NewestPod {
  readonly pod: PodFacts;
  /** Name of such a volume. Pods on one node would write the same files, and the others would not have them. */
  readonly writableHostPath: string | undefined;
  readonly accessModes: PodSurroundings['claims'];
}

/** Everything that one decision about the replicas of a workload is made from. */
export interface ScalingFacts {
  readonly nowMs: UnixMs;
  /** Name of its ReplicaHold. */
  readonly hold: string;
  readonly policy: HealingPolicy;
  readonly step: ScalingStep;
  readonly mode: Mode;
  readonly workload: WorkloadFacts;
  /** The pods that have not terminated and are not being deleted. */
  readonly pods: readonly (PodFacts & { readonly readySinceMs: UnixMs | null })[];
  readonly owner: ReplicaOwner;
  /** Further autoscalers of the workload, for messages. */
  readonly otherOwners: readonly string[];
  /** What the guards need of every action. */
  readonly snapshot: WorkloadSnapshot;
  /** Missing: the workload is not a quorum group. */
  readonly group?: GroupStanding | undefined;
  /** Of the workload. Missing: the analysis did not answer, and then the demand is unknown too. */
  readonly livelocks?: readonly Livelock[] | undefined;
  readonly demand: Fact<DemandFigure>;
  /** Only for a rule. */
  readonly triggers?: TriggerState | undefined;
  /** Only while the trigger of a rule fires. */
  readonly newestPod?: Fact<NewestPod> | undefined;
  /** What has been seen of its queue. Nothing, unless the policy sets `surge`. */
  readonly queue?: QueueState;
}
