// SPDX-License-Identifier: Apache-2.0
import {
  actionOf,
  detectorOf,
  type HealingPolicy,
  isActingMode,
} from '../../api/healing-policy.ts';
import type { ContainerRef, WorkloadRef } from '../../domain/entity.ts';
import type { Evidence } from '../../domain/evidence.ts';
import type { Diagnosis, Plan } from '../../domain/healing.ts';
import type { Strategy } from '../strategy.ts';

/** Actions that end no leak. */
const NO_CURE: ReadonlySet<string> = new Set(['autoscale']);

interface Candidate {
  readonly diagnosis: Diagnosis;
  readonly target: Plan['target'];
  readonly timeToOomMs: number;
}

const ownedBy = (subject: ContainerRef, workload: WorkloadRef): Plan['target'] => ({
  ...subject,
  workload,
});

/** The policy may have been edited since the evidence was found. */
const isStillAsked = ({ spec }: HealingPolicy, { trigger, detector }: Evidence): boolean =>
  spec.triggers.some((each) => each.name === trigger.trigger && detectorOf(each).type === detector);

/** A leak that would end in OOM within the horizon, by the lower end of the 80 % interval. */
const candidates = (policy: HealingPolicy, diagnosis: Diagnosis): readonly Candidate[] => {
  const { cause, evidence, subject } = diagnosis;
  if (cause !== 'MemoryLeak' || !evidence.firing) return [];
  if (evidence.trigger.policyUid !== policy.metadata.uid || subject.workload === null) return [];
  if (!isStillAsked(policy, evidence)) return [];
  const { lower80TimeToOomMs: timeToOomMs = Number.NaN, horizonMs = Number.NaN } =
    evidence.measures;
  // Written so that NaN, which stands for a missing figure too, proposes nothing.
  if (!(timeToOomMs < horizonMs)) return [];
  return [{ diagnosis, timeToOomMs, target: ownedBy(subject, subject.workload) }];
};

const byUrgency = (a: Candidate, b: Candidate): number =>
  a.timeToOomMs - b.timeToOomMs || (a.diagnosis.incident < b.diagnosis.incident ? -1 : 1);

/**
 * Proposes what the policy's step says for leaking pods before they are OOMKilled, the worst first.
 * Which of a workload is taken up is for the loop: one at a time.
 */
export const healLeaking: Strategy<'healLeaking'> = {
  id: 'healLeaking',
  title:
    'The action of the policy on the worst leaking pod of a workload whose time to OOM lies within the horizon',
  plan: ({ policy, mode, diagnoses }) => {
    const index = policy.spec.actions.findIndex((each) => !NO_CURE.has(actionOf(each).type));
    const step = policy.spec.actions[index];
    if (mode === 'Observe' || step === undefined) return [];
    const sorted = diagnoses.flatMap((each) => candidates(policy, each)).toSorted(byUrgency);
    return sorted.map(({ diagnosis, target }) => ({
      policyUid: policy.metadata.uid,
      incident: diagnosis.incident,
      step: { index, name: step.name, action: actionOf(step).type },
      target,
      diagnosis,
      live: isActingMode(mode),
    }));
  },
};
