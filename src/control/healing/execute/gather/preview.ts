// SPDX-License-Identifier: Apache-2.0
/** Computes what an action would do for a plan, without I/O. */

import type { Fact } from '../../../../base/domain/actions/fact.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { mapFact } from '../../../gather/reads.ts';
import type { GatheredFacts, Objection } from '../../../safety/gathered-facts.ts';
import type { Action, ActionFacts, ActionVariant } from '../action.ts';

/** The chosen variant of an action, its predicted states, and the first precondition that fails. */
export interface ActionPreview extends Pick<GatheredFacts, 'predicted' | 'objection'> {
  readonly actFacts: Fact<ActionFacts>;
  /** Why the preferred variant is not used; `null` if it is used. */
  readonly fallbackReason: string | null;
}

/** Returns the first precondition of the action that fails; `null` if all pass. */
const objectionOf = ({ preconditions }: Action, facts: ActionFacts): Objection | null => {
  // The preconditions of a revert are checked once, for its first workload, with the facts of all its workloads. So for
  // each further workload they are skipped.
  const furtherWorkloads = facts.revert?.workloads?.slice(1);
  if (furtherWorkloads?.includes(keyOf(facts.workload.ref))) return null;
  for (const { reason, objection, manualStep } of preconditions) {
    const message = objection(facts);
    if (message === null) continue;
    const step = manualStep?.(facts);
    return { reason, message, ...(step && { remedy: { step, isRequired: false } }) };
  }
  return null;
};

/** Previews the variant that the parameters specify. */
export const previewAction = (
  action: Action | undefined,
  actFacts: Fact<ActionFacts>,
  fallbackReason: string | null = null,
): ActionPreview => {
  // The facts are known only if this version has the action.
  const knownAction = action as Action;
  return {
    actFacts,
    fallbackReason,
    predicted: mapFact(actFacts, (facts) => knownAction.predict(facts)),
    objection: mapFact(actFacts, (facts) => objectionOf(knownAction, facts)),
  };
};

const isVariant = (choice: ActionVariant | Objection): choice is ActionVariant =>
  'params' in choice;

/**
 * Lets the action choose a variant, and previews it. If the action refuses every variant, that refusal becomes the
 * objection.
 * @param denied why the API server denied the dry run of the previous variant; `null` on the first call
 */
export const resolveAndPreview = (
  action: Action | undefined,
  input: Fact<ActionFacts>,
  denied: string | null = null,
): ActionPreview => {
  if (input.kind === 'unknown' || action?.resolve === undefined)
    return previewAction(action, input);
  const choice = action.resolve(input.value, denied);
  if (!isVariant(choice)) {
    return { ...previewAction(action, input), objection: { ...input, value: choice } };
  }
  const isFallback = choice.fallbackReason !== null;
  const actFacts = { ...input, value: { ...input.value, params: choice.params, isFallback } };
  return previewAction(action, actFacts, choice.fallbackReason);
};
