// SPDX-License-Identifier: Apache-2.0
/** Evaluates InvariantSpecs on states of a workload, for the guard, the record and the status alike. */
import type { Binding } from '../../api/binding.ts';
import { fieldOf } from '../../api/choice.ts';
import { type InvariantSpec, invariantOf } from '../../api/invariant-spec.ts';
import type { PredictedState } from '../../base/domain/actions/healing.ts';
import type { InvariantFacts, InvariantInputs, InvariantNeed } from './gathered-facts.ts';
import type { Invariant, InvariantResult, InvariantState, Tracker } from './invariant.ts';
import { invariants } from './invariants/index.ts';
import { StepBudget } from './step-budget.ts';

/** An InvariantSpec with its result for each state; the first is the present one. */
export interface EvaluatedInvariant {
  readonly spec: InvariantSpec;
  readonly states: readonly InvariantResult[];
}

/** The longest clause about values. */
const MAX_VALUES = 256;

/** An invariant with its settings, or why this version cannot evaluate it. */
type Readable =
  | { readonly invariant: Invariant; readonly params: unknown }
  | { readonly invariant: null; readonly problem: string };

/** A setting that this version does not know may change what all the others mean. */
const isUnderstood = (given: unknown, parsed: unknown): boolean =>
  Object.keys(given ?? {}).every((name) => Object.hasOwn(parsed as object, name));

const read = (spec: InvariantSpec['spec']): Readable => {
  const { type, params } = invariantOf(spec);
  const invariant = invariants.find(({ id }) => id === type);
  const parsed = invariant?.params.safeParse(params);
  return invariant !== undefined && parsed?.success === true && isUnderstood(params, parsed.data)
    ? { invariant, params: parsed.data }
    : { invariant: null, problem: `this version of the operator cannot evaluate ${type}` };
};

/** Caches the parsed specs: each is evaluated repeatedly, for many workloads. */
const known = new WeakMap<InvariantSpec['spec'], Readable>();

const readOnce = ({ spec }: InvariantSpec): Readable => known.getOrInsertComputed(spec, read);

/** Lists what must be read to evaluate these, besides the pods of the workload. */
export const neededFor = (specs: readonly InvariantSpec[]): ReadonlySet<InvariantNeed> =>
  new Set(specs.flatMap((each) => readOnce(each).invariant?.needs ?? []));

/** Lists the other objects that these are bound to. */
export const boundBy = (specs: readonly InvariantSpec[]): readonly Binding[] =>
  specs.flatMap((each) => {
    const readable = readOnce(each);
    return readable.invariant?.bindings?.(readable.params) ?? [];
  });

/**
 * Returns whether an InvariantSpec is about a history. Such a rule never gates an action: no prediction could tell
 * what becomes of it, it is Unknown for its whole window after a restart, and the fault to be healed is often what
 * violates it. That also holds if it has settings that this version does not know.
 */
export const isTemporal = ({ spec }: InvariantSpec): boolean => {
  const { type } = invariantOf(spec);
  return invariants.some(({ id, track }) => id === type && track !== undefined);
};

const GATES_NOTHING =
  'a rule over time is only monitored and never blocks an action, so `enforcement: Gate` would do nothing: remove it, and gate with a rule about one state, such as `minReady`';

const isIdleGate = (spec: InvariantSpec): boolean =>
  spec.spec.enforcement === 'Gate' && isTemporal(spec);

/** What is wrong with an InvariantSpec itself, whatever it is about; `null`: nothing. */
export const faultOf = (spec: InvariantSpec): string | null => {
  if (isIdleGate(spec)) return GATES_NOTHING;
  const readable = readOnce(spec);
  return readable.invariant?.faultOf?.(readable.params) ?? null;
};

/** The path of the field that {@link faultOf} is about. */
export const faultPathOf = (spec: InvariantSpec): string => {
  if (isIdleGate(spec)) return 'spec.enforcement';
  const readable = readOnce(spec);
  const field = readable.invariant?.faultField?.(readable.params);
  return ['spec', fieldOf(invariantOf(spec.spec).type), field].filter(Boolean).join('.');
};

/** Starts the history of one workload; `undefined` unless the rule is temporal and valid. */
export const trackerOf = (spec: InvariantSpec, wasViolated: boolean): Tracker | undefined => {
  const readable = readOnce(spec);
  return readable.invariant === null || faultOf(spec) !== null
    ? undefined
    : readable.invariant.track?.(readable.params, wasViolated);
};

/** Returns whether an InvariantSpec can never be broken, so that it says nothing. */
export const isAlwaysTrue = (spec: InvariantSpec): boolean => {
  const readable = readOnce(spec);
  return readable.invariant?.isAlwaysTrue?.(readable.params) === true;
};

/** Evaluates one state. */
export const evaluateInvariant = (
  spec: InvariantSpec,
  state: InvariantState,
  facts: InvariantFacts,
  budget = StepBudget.forDecision(),
): InvariantResult => {
  const readable = readOnce(spec);
  if (readable.invariant === null) return { verdict: 'Unknown', values: readable.problem };
  const { values, ...result } = readable.invariant.evaluate(readable.params, state, facts, budget);
  return { ...result, values: values.slice(0, MAX_VALUES) };
};

/** Evaluates every state that an action passes through, by each invariant that no action may make worse. */
export const evaluateInvariants = (
  { specs, ...facts }: InvariantInputs,
  predicted: readonly PredictedState[],
  budget = StepBudget.forDecision(),
): readonly EvaluatedInvariant[] =>
  specs
    .filter((spec) => !isTemporal(spec))
    .map((spec) => ({
      spec,
      states: predicted.map((state, index) =>
        evaluateInvariant(spec, { ...state, isPresent: index === 0 }, facts, budget),
      ),
    }));
