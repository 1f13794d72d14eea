// SPDX-License-Identifier: Apache-2.0
/**
 * How the ladder treats the actions that a model has chosen (control/investigator/proposals). It does not wait for
 * their requests, and does not ask for the same thing again. Once one is approved, it is a fix like any other.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident } from '../../../api/incident.ts';
import { isUndo, traitsOf } from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import {
  actionIdOf,
  isOpen,
  isProposedRequest,
} from '../../../kubernetes/objects/healing-action.ts';
import type { AssessedCase } from '../diagnose/model.ts';
import type { TrialContext } from '../diagnose/restart/trial-context.ts';
import { onlyAutomatic } from './candidates.ts';
import type { PlanInput } from './remedy.ts';

export interface ChoiceInput {
  readonly problem: PlanInput;
  readonly context: TrialContext;
}

/** What the last pass knows of the fault of an Incident. */
export interface PlannedFault {
  readonly assessedCase: AssessedCase;
  inputs(): readonly ChoiceInput[];
}

/** Called in each pass, after the ladder has had its turn. There is no fault if the Incident can get no fix now. */
export type AfterLadder = (
  incident: Incident,
  fault: PlannedFault | undefined,
  signal: AbortSignal,
) => Promise<void>;

/** Leaves out a model's requests, and its finished undo of a workload that is no suspect, which has tried no rung. */
export const ownActions = (
  actions: readonly HealingAction[],
  { assessment: { suspects } }: AssessedCase,
): readonly HealingAction[] =>
  actions.filter((each) => {
    if (each.spec.proposal === undefined) return true;
    if (isOpen(each)) return !isProposedRequest(each);
    const isSuspect = suspects.some(({ workload }) => workload.uid === each.spec.workload.uid);
    return isSuspect || !isUndo(actionIdOf(each));
  });

const asksTheSame = (request: HealingAction, { step, target, trial }: Plan): boolean => {
  const { spec } = request;
  const { effect } = traitsOf(step.action);
  if (spec.workload.uid !== target.workload.uid) return false;
  if (effect !== traitsOf(actionIdOf(request)).effect) return false;
  if (effect === 'LimitRaised')
    return (spec.raisedLimit?.type === 'Cpu') === (trial?.suspicion?.startsWith('Cpu') === true);
  return spec.trial?.suspicion !== 'OneReplica' || spec.target.uid === target.pod.uid;
};

/** A rung that a model has requested already, and each later one, is taken only if it needs no approval. */
export const besideModelRequest = (
  plans: readonly Plan[],
  actions: readonly HealingAction[],
): readonly Plan[] => {
  const requests = actions.filter(isProposedRequest);
  const index = plans.findIndex((plan) => requests.some((each) => asksTheSame(each, plan)));
  if (index < 0) return plans;
  return [...plans.slice(0, index), ...onlyAutomatic(plans.slice(index))];
};
