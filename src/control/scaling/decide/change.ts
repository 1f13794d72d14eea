// SPDX-License-Identifier: Apache-2.0
/** One change of the replicas, as the guards see it. */

import type { ReplicaChange, ReplicaHoldStatus } from '../../../api/replica-hold.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import {
  MAX_PODS_TO_COME,
  type PodFacts,
  type PredictedState,
} from '../../../base/domain/actions/healing.ts';
import { hasOrdinals } from '../../../base/domain/cluster/workload-kinds.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import { type ChangeFacts, proposing } from '../../safety/change-facts.ts';
import type { InvariantInputs } from '../../safety/gathered-facts.ts';
import type { StepBudget } from '../../safety/step-budget.ts';
import type { ScalingFacts } from './facts.ts';
import type { ScalingProposal } from './propose.ts';

/** What is read live, and only when a change is due. */
export interface LiveScalingFacts {
  readonly invariantInputs: Fact<InvariantInputs>;
  /** Read only where Homeostat itself would remove pods: see {@link removesPods}. */
  readonly removal: Fact<{
    /** The pods that each PodDisruptionBudget requires. */
    readonly budgets: readonly { readonly name: string; readonly pods: number }[];
    /** Cores that all pods use, and that one may use; 0: it sets neither request nor limit. `null`: a rule only returns to the user's own number. */
    readonly cpu: { readonly used: number; readonly ofOnePod: number } | null;
  }>;
}

/** The facts of `autoscale`. With the same `from` and `to`, the guards say whether the workload may be scaled at all. */
export interface AutoscaleFacts
  extends ChangeFacts,
    LiveScalingFacts,
    Pick<ReplicaChange, 'how' | 'from' | 'to'> {
  readonly scaling: ScalingFacts;
  readonly status: ReplicaHoldStatus;
  /** How long the workload has had fewer pods than it asks for. */
  readonly shortForMs: number;
  /** The change only removes what a surge or a rule has added. */
  readonly endsSurge?: boolean;
  /** Shared by all evaluations of one search. */
  readonly steps?: StepBudget;
}

/** Why the replicas are not changed. */
export interface ScalingRefusal extends Why {
  /** True: a floor of ours is removed. Otherwise it stays, and is renewed. */
  readonly releases?: boolean;
}

/** Stands for what has not been read. */
export const NOT_READ = { kind: 'unknown', missing: 'the live facts have not been read' } as const;

/** Puts the facts of a proposal together. */
export const autoscaleFacts = (
  scaling: ScalingFacts,
  status: ReplicaHoldStatus,
  { how, from, to, memory, reason }: ScalingProposal,
): AutoscaleFacts => ({
  ...proposing(scaling.snapshot, { name: scaling.step.name, action: 'autoscale' }, [scaling.owner]),
  scaling,
  status,
  how,
  from,
  to,
  shortForMs: scaling.nowMs - (memory.shortSinceMs ?? scaling.nowMs),
  endsSurge: reason === 'SurgeEnded' || reason === 'NotTriggered',
  invariantInputs: NOT_READ,
  removal: NOT_READ,
});

/** Returns whether a change removes pods. A lower floor does not: the autoscaler decides, by its own metrics. */
export const removesPods = ({ scaling: { owner, workload }, from, to }: AutoscaleFacts): boolean =>
  owner.bounds === null && to < from && to < workload.desiredReplicas;

/** Returns whether a change adds or removes pods. */
export const changesPods = (facts: AutoscaleFacts): boolean =>
  removesPods(facts) || facts.to > Math.max(facts.from, facts.scaling.workload.desiredReplicas);

/** The present state of the workload, and the one after the change. */
export const predicted = ({
  scaling: { pods, workload },
  to: desiredReplicas,
}: AutoscaleFacts): readonly PredictedState[] => {
  // A StatefulSet removes its highest ordinals first; a ReplicaSet, among equal pods, the youngest.
  const rank = ({ name, createdAtMs }: PodFacts): number =>
    hasOrdinals(workload.ref.kind) ? Number(name.split('-').at(-1)) : createdAtMs;
  const staying = pods.toSorted((a, b) => rank(a) - rank(b)).slice(0, desiredReplicas);
  const coming = pods.slice(0, 1).flatMap((like) =>
    Array.from({ length: Math.min(desiredReplicas - staying.length, MAX_PODS_TO_COME) }, () => ({
      ...like,
      name: '',
      uid: '',
      nodeName: null,
      ready: true,
    })),
  );
  return [
    { pods, desiredReplicas: workload.desiredReplicas },
    { pods: [...staying, ...coming], desiredReplicas },
  ];
};
