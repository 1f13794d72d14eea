// SPDX-License-Identifier: Apache-2.0
/** Finds the leaks that a policy has to handle. Shared by the strategies for leaks. */
import {
  actionOf,
  detectorOf,
  type HealingPolicy,
  isActingMode,
} from '../../api/healing-policy.ts';
import type { ContainerRef, WorkloadRef } from '../../base/domain/entity.ts';
import type { Evidence } from '../../base/domain/evidence.ts';
import type { Diagnosis, Plan } from '../../base/domain/healing.ts';
import type { StrategyInput } from './strategy.ts';

/** A firing leak, with the plan that one step of the policy would make for it. */
export interface Leak {
  readonly plan: Plan;
  /** The lower end of the 80 % interval; finite. */
  readonly timeToOomMs: number;
  /** NaN if the evidence has no horizon, so that every comparison with it is false. */
  readonly horizonMs: number;
}

const ownedBy = (subject: ContainerRef, workload: WorkloadRef): Plan['target'] => ({
  ...subject,
  workload,
});

/** Returns whether the policy still has the trigger that produced the evidence: it may have been edited since. */
export const hasTriggerFor = ({ spec }: HealingPolicy, { trigger, detector }: Evidence): boolean =>
  spec.triggers.some((each) => each.name === trigger.trigger && detectorOf(each).type === detector);

const isLeakOf = (policy: HealingPolicy, { cause, evidence }: Diagnosis): boolean =>
  cause === 'MemoryLeak' &&
  evidence.firing &&
  evidence.trigger.policyUid === policy.metadata.uid &&
  hasTriggerFor(policy, evidence);

const byUrgency = (a: Leak, b: Leak): number =>
  a.timeToOomMs - b.timeToOomMs || (a.plan.target.pod.uid < b.plan.target.pod.uid ? -1 : 1);

/**
 * Lists the leaks, most urgent first, for the first step whose action fits. Empty without such a step, or in mode
 * Observe.
 */
export const leaksFor = (
  { policy, mode, diagnoses }: StrategyInput,
  fits: (action: string) => boolean,
): readonly Leak[] => {
  const step = policy.spec.actions
    .map((each, index) => ({ index, name: each.name, action: actionOf(each).type }))
    .find(({ action }) => fits(action));
  if (mode === 'Observe' || step === undefined) return [];
  const common = { policyUid: policy.metadata.uid, step, live: isActingMode(mode) };
  return diagnoses
    .filter((each) => isLeakOf(policy, each))
    .flatMap((diagnosis) => {
      const { incident, subject, evidence } = diagnosis;
      const { lower80TimeToOomMs: timeToOomMs = Number.NaN, horizonMs = Number.NaN } =
        evidence.measures;
      if (subject.workload === null || !Number.isFinite(timeToOomMs)) return [];
      const plan = { ...common, incident, diagnosis, target: ownedBy(subject, subject.workload) };
      return [{ plan, timeToOomMs, horizonMs }];
    })
    .toSorted(byUrgency);
};
