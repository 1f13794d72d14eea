// SPDX-License-Identifier: Apache-2.0
/** Decides which InvariantSpecs the model can evaluate, and evaluates them with the operator's own code. */
import { type InvariantSpec, invariantOf } from '../../../api/invariant-spec.ts';
import { textAt } from '../../../kubernetes/objects/raw-json.ts';
import { MAX_PODS } from '../../safety/cel-variables.ts';
import { boundBy, evaluateInvariant, isTemporal } from '../../safety/evaluate-invariants.ts';
import type { InvariantResult } from '../../safety/invariant.ts';
import type { ObjectId } from '../finding.ts';
import type { Parsed } from '../rules.ts';
import type { Snapshots } from './snapshots.ts';
import { cachedBy, podsKey, type State } from './state.ts';

/** An InvariantSpec that is checked in every state. */
export interface ModelledInvariant extends Parsed<InvariantSpec> {
  readonly resultIn: (state: State) => InvariantResult;
  /** Whether an evaluation so far was cut short, and so may have hidden a violation. */
  readonly hasHitLimit: () => boolean;
}

/** The InvariantSpecs of a workload, by what the model does with them. */
export interface Invariants {
  readonly checked: readonly ModelledInvariant[];
  /** What the guard `invariants` gets. */
  readonly gates: readonly InvariantSpec[];
  readonly notExplored: readonly { readonly object: ObjectId; readonly reason: string }[];
}

const REASONS = {
  temporal: 'because they are temporal rules and the model has no clock',
  data: 'because the model has no telemetry and no bound objects',
  neverTrue: 'because the expression is false for the pods and nodes that the model makes up',
} as const;

const whyNotExplored = (
  { value, resultIn }: ModelledInvariant,
  initial: State,
  sizes: readonly number[],
): string | null => {
  if (isTemporal(value)) return REASONS.temporal;
  const { type, params } = invariantOf(value.spec);
  const verdicts = sizes.map((replicas) => resultIn({ ...initial, replicas }).verdict);
  // Without a `quorum` target it is unknown in the cluster too, and blocks every action there.
  if (verdicts.includes('Unknown') && type !== 'QuorumMaintained') return REASONS.data;
  if (type !== 'Cel') return null;
  if (!verdicts.includes('True')) return REASONS.neverTrue;
  // Such a rule may need its telemetry only while a pod is missing.
  const readsData =
    boundBy([value]).length > 0 || /\brequests\b/.test(textAt(params, 'expression'));
  return readsData ? REASONS.data : null;
};

/**
 * Sorts the InvariantSpecs. Missing telemetry blocks nothing here, but the part of a rule that is about pods still
 * counts: `false && unknown` is false.
 * @param sizes numbers of replicas at which a rule may be expected to hold
 */
export const invariantsOf = (
  snapshots: Snapshots,
  initial: State,
  sizes: readonly number[],
): Invariants => {
  const all = snapshots.world.inventory.invariants.map((each) => {
    const readsPods = /\bpods\b/.test(textAt(each.value.spec, 'cel', 'expression'));
    let hasHitLimit = false;
    const resultIn = cachedBy(podsKey, (state) => {
      const present = { ...snapshots.podsIn(state), isPresent: true };
      const result = evaluateInvariant(each.value, present, snapshots.invariantInputs(state, []));
      const hasTooMany = readsPods && present.pods.length > MAX_PODS;
      hasHitLimit ||= result.verdict === 'Unknown' && (result.limit !== undefined || hasTooMany);
      return result;
    });
    const modelled = { ...each, resultIn, hasHitLimit: () => hasHitLimit };
    return { ...modelled, reason: whyNotExplored(modelled, initial, sizes) };
  });
  const checked = all.filter(({ reason }) => reason === null || reason === REASONS.data);
  return {
    checked,
    gates: checked
      .filter(({ value }) => value.spec.enforcement !== 'Monitor')
      .map(({ value, reason }) =>
        reason === null ? value : { ...value, spec: { ...value.spec, onUnknown: 'Allow' } },
      ),
    notExplored: all.flatMap(({ id, reason }) => (reason === null ? [] : { object: id, reason })),
  };
};
