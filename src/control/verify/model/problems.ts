// SPDX-License-Identifier: Apache-2.0
/** The problems that a workload can have: one of each kind that a trigger detects, with what the planner proposes. */

import {
  detectorOf,
  type HealingPolicy,
  isActingMode,
  isGroupTrigger,
  type PolicyTrigger,
} from '../../../api/healing-policy.ts';
import { rivalPolicies } from '../../../api/policy-target.ts';
import { invariantTrigger } from '../../../api/remediation-rule.ts';
import type { Diagnosis, PodFacts } from '../../../base/domain/actions/healing.ts';
import { UNAVAILABLE } from '../../../base/domain/evidence/outage.ts';
import { actions } from '../../healing/actions/index.ts';
import { plansFor } from '../../healing/plan/planner.ts';
import type { ModelProblem } from './state.ts';
import { type World, ZONES } from './world.ts';

/** Lists the policies that compete with one for healing the workload. */
export const healingRivals = ({ inventory, workload }: World, policy: HealingPolicy) =>
  rivalPolicies(
    inventory.policies
      .map(({ value }) => value)
      .filter(({ cluster }) => (cluster === undefined) === (policy.cluster === undefined)),
    policy.metadata.uid,
    [workload],
  );

/** A policy that yields to another does so on purpose. A tie is explored, if it keeps the policy from acting. */
export const isOutranked = (
  { inventory }: World,
  { spec }: HealingPolicy,
  rivals: readonly HealingPolicy[],
): boolean => {
  const isTieExplored = isActingMode(spec.mode) && !spec.suspend && !inventory.isAssumed;
  return rivals.some(
    ({ spec: { priority } }) =>
      priority > spec.priority || (priority === spec.priority && !isTieExplored),
  );
};

const kindsOf = (trigger: PolicyTrigger): readonly ModelProblem['kind'][] => {
  const { type } = detectorOf(trigger);
  if (type === 'MemoryLeak') return ['leak'];
  if (type === UNAVAILABLE || type === invariantTrigger.id) return [];
  return ['symptom', type === 'CrashLoop' ? 'crashingRelease' : 'release'];
};

/** The evidence is as urgent and as certain as can be, so that every step that fits is proposed. */
const diagnosisOf = (
  { workload, container, nowMs }: World,
  { metadata }: HealingPolicy,
  found: {
    readonly trigger: PolicyTrigger;
    readonly kind: ModelProblem['kind'];
    readonly pod: PodFacts;
  },
): Diagnosis => {
  const { kind, pod } = found;
  const cause = detectorOf(found.trigger).type;
  const subject = { pod, container, workload: workload.ref };
  const trigger = {
    policyUid: metadata.uid,
    policyNamespace: metadata.namespace,
    policyName: metadata.name,
    trigger: found.trigger.name,
  };
  const evidence = {
    detector: cause,
    trigger,
    subject,
    firing: true,
    classification: kind,
    quantity: '',
    window: { fromMs: nowMs, toMs: nowMs },
    newestSampleMs: nowMs,
    sampleIntervalMs: 0,
    samples: 1,
    summary: '',
    measures: { lower80TimeToOomMs: 1, horizonMs: 60_000, needsRoom: 1 },
  };
  const fault: Diagnosis['fault'] =
    kind === 'symptom' ? { kind: 'Code', podUid: pod.uid } : { kind: 'Rollout', podUid: null };
  return { incident: 'model', cause, subject, evidence, ...(kind !== 'leak' && { fault }) };
};

/** Pods differ only in their zone and in leading the group. A follower comes first, as the more ordinary case. */
const distinctPods = (
  { hasZones, isQuorum }: World,
  kind: ModelProblem['kind'],
): readonly number[] => {
  if (kind === 'release' || kind === 'crashingRelease') return [0];
  if (isQuorum) return hasZones ? [1, 2, 3, 0] : [1, 0];
  return hasZones ? ZONES.map((_, index) => index) : [0];
};

/** A step in DryRun is checked as if it acted, as a policy is. */
const withoutDryRuns = (policy: HealingPolicy): HealingPolicy => {
  const steps = policy.spec.actions.map((step) =>
    step.mode === 'DryRun' ? { ...step, mode: undefined } : step,
  );
  return { ...policy, spec: { ...policy.spec, actions: steps } };
};

/** Lists the problems. Of those with the same steps and effects, only the first is kept. */
export const problemsOf = (world: World): readonly ModelProblem[] => {
  const all = world.policies
    .filter(({ value }) => !isOutranked(world, value, healingRivals(world, value)))
    .flatMap((policy) =>
      policy.value.spec.triggers
        .filter((trigger) => !isGroupTrigger(trigger))
        .flatMap((trigger) => kindsOf(trigger).map((kind) => ({ policy, trigger, kind }))),
    )
    .flatMap((each) => distinctPods(world, each.kind).map((pod) => ({ ...each, pod })))
    .map(({ policy, trigger, kind, pod }) => {
      const found = { trigger, kind, pod: world.pods(pod + 1)[pod] as PodFacts };
      const input = {
        nowMs: world.nowMs,
        policy: withoutDryRuns(policy.value),
        mode: policy.value.spec.mode === 'Approve' ? ('Approve' as const) : ('Auto' as const),
        diagnoses: [diagnosisOf(world, policy.value, found)],
      };
      const plans = plansFor(actions, input);
      return { policy, kind, pod, plans, trigger: trigger.name };
    })
    .filter(({ plans }) => plans.length > 0);
  const alike = Map.groupBy(all, ({ policy, kind, pod, plans }) =>
    [policy.value.metadata.uid, kind === 'crashingRelease', pod]
      .concat(plans.map(({ step }) => step.name).toSorted())
      .join(),
  );
  return [...alike.values()].flatMap((same, id) => same.slice(0, 1).map((x) => ({ ...x, id })));
};
