// SPDX-License-Identifier: Apache-2.0

import type { HealingPolicy, Mode } from '../../../api/healing-policy.ts';
import { stepMode } from '../../../api/step-mode.ts';
import { modeOfPlan } from '../../../base/domain/actions/healing.ts';
import { PASS } from '../../../base/domain/actions/verdict.ts';
import { FREEZE, freezeWords, type Marks } from '../../../base/domain/cluster/marks.ts';
import type { ChangeFacts, ProposedChange } from '../change-facts.ts';
import { effectiveMode, modeForAction } from '../effective-mode.ts';
import type { Guard } from '../guard.ts';
import { policyText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

interface PauseControls {
  readonly policy: HealingPolicy;
  readonly namespace: { readonly name: string; readonly annotations: Marks };
  readonly operatorAnnotations: Marks;
}

/** Modes in which a plan may go on. A plan that awaits approval is planned again once it no longer needs one. */
const permits = (mode: Mode, plan: ProposedChange): boolean => {
  if (plan.mode !== undefined) return mode === plan.mode;
  return plan.live ? mode === modeOfPlan(plan) : mode !== 'Observe';
};

const policyIsGone = ({ plan }: ChangeFacts, { policy }: PauseControls): string | null => {
  const name = policyText(policy);
  if (policy.metadata.uid !== plan.policyUid) {
    return `${name} was deleted and created again since this was planned`;
  }
  return policy.metadata.deletionTimestamp === undefined ? null : `${name} is being deleted`;
};

const policyIsSuspended = (_: ChangeFacts, { policy }: PauseControls): string | null =>
  policy.spec.suspend ? `\`spec.suspend\` of ${policyText(policy)} is true` : null;

const policyHasPauseRequests = (_: ChangeFacts, { policy }: PauseControls): string | null =>
  policy.spec.pauseRequests.length > 0
    ? `\`spec.pauseRequests\` of ${policyText(policy)} lists ${policy.spec.pauseRequests.join(', ')}`
    : null;

const operatorIsFrozen = (
  { operatorNamespace }: ChangeFacts,
  { operatorAnnotations }: PauseControls,
): string | null => {
  const words = freezeWords(operatorAnnotations);
  if (words === null) return null;
  return `all actions are frozen by the annotation \`${FREEZE}\` of the operator's namespace ${operatorNamespace}: ${words}`;
};

const namespaceIsFrozen = (_: ChangeFacts, { namespace }: PauseControls): string | null => {
  const words = freezeWords(namespace.annotations);
  if (words === null) return null;
  return `namespace ${namespace.name} has the annotation \`${FREEZE}\`: ${words}`;
};

/** Mode routes a plan when it is made; a plan on the way must not outlive its mode. */
const modeHasChanged = (
  input: ChangeFacts,
  { policy, namespace }: PauseControls,
): string | null => {
  const ofStep = effectiveMode({
    specMode: stepMode(policy.spec.mode, policy, input.plan.step),
    operatorMaxMode: input.operatorMaxMode,
    namespaceAnnotations: namespace.annotations,
  });
  const mode = modeForAction(ofStep, input);
  if (permits(mode, input.plan)) return null;
  return `the effective mode is ${mode}, but the plan was made for ${input.plan.mode ?? modeOfPlan(input.plan)}`;
};

const CHECKS = [
  operatorIsFrozen,
  policyIsGone,
  policyIsSuspended,
  policyHasPauseRequests,
  namespaceIsFrozen,
  modeHasChanged,
] as const;

const controlsOf = ({ policy, namespace, operatorAnnotations }: ChangeFacts) => ({
  policy,
  namespace,
  operatorAnnotations,
});

/** Refuses while the policy is suspended, paused, frozen or deleted, or its mode has changed. */
export const notPaused: Guard<'notPaused', ChangeFacts> = {
  id: 'notPaused',
  title:
    'Is the policy active (not suspended, paused, frozen or deleted), and does its mode still permit the change?',
  check: (input) =>
    withFacts(controlsOf(input), (known) => {
      for (const check of CHECKS) {
        const message = check(input, known);
        if (message !== null) return { kind: 'Refuse', reason: 'Paused', message };
      }
      return PASS;
    }),
};
