// SPDX-License-Identifier: Apache-2.0

import type { WorkloadFacts } from '../base/domain/actions/healing.ts';
import { STARTED_BY } from '../base/domain/cluster/marks.ts';
import { OTHER_PODS } from '../base/domain/cluster/workload-kinds.ts';
import { ALERT } from '../base/domain/evidence/alert.ts';
import { LOG_TEXT } from '../base/domain/evidence/evidence.ts';
import { addReplicas } from './add-replicas.ts';
import { autoscale } from './autoscale.ts';
import type { Chosen } from './choice.ts';
import {
  detectorOf,
  type HealingPolicy,
  isActingMode,
  isGroupTrigger,
  type PolicyTarget,
} from './healing-policy.ts';
import { invariantTrigger, isRule } from './remediation-rule.ts';
import { isSelected } from './workload-selection.ts';

/** As much of a workload as decides who targets it. */
export type Targetable = Pick<WorkloadFacts, 'ref' | 'labels' | 'isInferred'>;

/** Its result belongs to the Incident that it was started for. */
const isRunbookJob = ({ ref, labels }: Targetable): boolean =>
  ref.kind === 'Job' && Object.hasOwn(labels, STARTED_BY);

const targetSelects = (target: PolicyTarget, workload: Targetable): boolean =>
  !isRunbookJob(workload) &&
  target.exclude?.names.includes(workload.ref.name) !== true &&
  isSelected(
    target,
    workload.isInferred
      ? { labels: workload.labels, ref: { ...workload.ref, ...OTHER_PODS } }
      : workload,
  );

/** A policy as far as it says what it targets. */
type Targeting = Pick<HealingPolicy, 'metadata' | 'spec' | 'cluster'>;

export const namesOneTarget = ({ spec: { targets } }: Targeting): boolean =>
  targets.length === 1 && targets[0]?.resourceName !== undefined;

const targetIn = ({ metadata, spec }: Targeting, workload: Targetable) =>
  workload.ref.namespace === metadata.namespace
    ? spec.targets.find((target) => targetSelects(target, workload))
    : undefined;

/** Tells what a policy says of the quorum of a workload of its namespace, in whichever target. */
export const quorumTargetOf = ({ spec }: Targeting, workload: Targetable): PolicyTarget['quorum'] =>
  spec.targets.find((target) => target.quorum !== undefined && targetSelects(target, workload))
    ?.quorum;

const detectorsOf = ({ spec }: Targeting) =>
  spec.triggers
    .filter((trigger) => !isGroupTrigger(trigger))
    .map((trigger) => ({
      ...detectorOf(trigger),
      hasRule: spec.actions.some(({ triggers }) => triggers?.includes(trigger.name)),
      hasOnlyRules: spec.actions.every(isRule),
    }));

type Detecting = ReturnType<typeof detectorsOf>[number];

/** The planner orders rules and other steps as it does within one policy. A leak is planned for one policy at a time. */
const onlyAddsRules = (a: Detecting, b: Detecting): boolean =>
  a.hasOnlyRules && !b.hasRule && a.type !== 'MemoryLeak';

const areDisjoint = (a: unknown, b: unknown): boolean =>
  Array.isArray(a) && Array.isArray(b) && !a.some((each) => b.includes(each));

/** Returns whether two triggers of one kind are for different alerts, log texts or invariants. */
const areDistinct = ({ type, params }: Chosen, other: Chosen): boolean => {
  const [a, b] = [Object(params), Object(other.params)];
  if (type === invariantTrigger.id) return a.name !== b.name;
  if (type === LOG_TEXT) return a.contains !== b.contains;
  const labels = new Map(Object.entries(b.matchLabels ?? {}));
  return (
    type === ALERT &&
    (areDisjoint(a.names, b.names) ||
      areDisjoint(a.severities, b.severities) ||
      Object.entries(a.matchLabels ?? {}).some(
        ([name, value]) => (labels.get(name) ?? value) !== value,
      ))
  );
};

/** One policy for leaks and one for bad releases work side by side. */
const compete = (a: Targeting, b: Targeting): boolean => {
  const [others, isAdditive] = [
    detectorsOf(b),
    a.spec.additive === true || b.spec.additive === true,
  ];
  const addUp = (own: Detecting, other: Detecting): boolean =>
    isAdditive &&
    (areDistinct(own, other) || onlyAddsRules(own, other) || onlyAddsRules(other, own));
  return detectorsOf(a).some((own) =>
    others.some((other) => own.type === other.type && !addUp(own, other)),
  );
};

/**
 * Finds the policy of the namespace that a ClusterHealingPolicy leaves a workload to: one that targets it for
 * the same detector, in whatever mode, since whoever runs a workload may also want it watched only.
 */
export const ownPolicyOf = (policy: Targeting, workload: Targetable): HealingPolicy | undefined => {
  if (policy.cluster === undefined || targetIn(policy, workload) === undefined) return undefined;
  return policy.cluster.own.find(
    (own) =>
      own.metadata.deletionTimestamp === undefined &&
      targetIn(own, workload) !== undefined &&
      compete(policy, own),
  );
};

/**
 * Tells which of a policy's targets selects a workload; `undefined`: none. A policy reaches no
 * further than its own namespace.
 */
export const selectingTarget = (
  policy: Targeting,
  workload: Targetable,
): PolicyTarget | undefined =>
  ownPolicyOf(policy, workload) === undefined ? targetIn(policy, workload) : undefined;

/** Tells whether a policy acts by itself at present, as far as it alone decides. */
const isActing = ({ spec }: Pick<HealingPolicy, 'spec'>): boolean =>
  isActingMode(spec.mode) && !spec.suspend && spec.pauseRequests.length === 0;

/** What a policy may do; one that heals a workload and one that scales it are no rivals. */
export const CONCERNS = {
  heals: ({ spec }: Pick<HealingPolicy, 'spec'>): boolean => !spec.triggers.every(isGroupTrigger),
  scales: ({ spec }: Pick<HealingPolicy, 'spec'>): boolean =>
    spec.actions.some((step) => autoscale.id in step || addReplicas.id in step),
} as const;

/** Lists the policies besides one that may do the same to any of these workloads, whatever their priority. */
export const rivalPolicies = (
  policies: readonly HealingPolicy[],
  policyUid: string,
  workloads: readonly Targetable[],
  doesTheSame = CONCERNS.heals,
): readonly HealingPolicy[] => {
  const own = policies.find(({ metadata }) => metadata.uid === policyUid);
  return policies.filter(
    (other) =>
      other.metadata.uid !== policyUid &&
      workloads.some((workload) => selectingTarget(other, workload) !== undefined) &&
      isActing(other) &&
      doesTheSame(other) &&
      (own === undefined || doesTheSame !== CONCERNS.heals || compete(own, other)),
  );
};
