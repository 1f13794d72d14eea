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

const objectionOf = ({ preconditions }: Action, facts: ActionFacts): Objection | null => {
  // They are checked once, with the facts of all workloads of a revert.
  if (facts.revert?.workloads?.includes(keyOf(facts.workload.ref), 1)) return null;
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
  const ofAction = <T>(compute: (known: Action, facts: ActionFacts) => T): Fact<T> =>
    mapFact(actFacts, (value) => compute(action as Action, value));
  return {
    actFacts,
    fallbackReason,
    predicted: ofAction((each, value) => each.predict(value)),
    objection: ofAction(objectionOf),
  };
};

const isVariant = (found: ActionVariant | Objection): found is ActionVariant => 'params' in found;

/** Lets the action choose a variant, and previews it. */
export const resolveAndPreview = (
  action: Action | undefined,
  input: Fact<ActionFacts>,
  denied: string | null = null,
): ActionPreview => {
  if (input.kind === 'unknown' || action?.resolve === undefined)
    return previewAction(action, input);
  const found = action.resolve(input.value, denied);
  if (!isVariant(found)) {
    return { ...previewAction(action, input), objection: { ...input, value: found } };
  }
  const isFallback = found.fallbackReason !== null;
  const actFacts = { ...input, value: { ...input.value, params: found.params, isFallback } };
  return previewAction(action, actFacts, found.fallbackReason);
};
