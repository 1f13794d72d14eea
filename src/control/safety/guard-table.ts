// SPDX-License-Identifier: Apache-2.0
/**
 * How an action answers the guards. The table has a key for every registered guard, so a new guard does not compile
 * until every action has answered it. It also generates docs/reference/guards.md and drives test/contract/change.
 */
import type { BlockReason, Verdict } from '../../base/domain/actions/verdict.ts';
import type { ChangeFacts } from './change-facts.ts';
import { type GuardId, guards } from './guards/index.ts';

/** Why a change is not made. */
export interface Refusal<Reason extends string = BlockReason> {
  readonly reason: Reason;
  readonly message: string;
  /** When the result will differ if nothing else changes, in ms from now; missing: that is not known. */
  readonly againInMs?: number | undefined;
}

/** The guard applies, with a rule that is specific to the action. */
export interface OwnRule<Facts, R> {
  /** The rule, in a sentence for the reference. */
  readonly applies: string;
  readonly check: (facts: Facts) => R | null;
}

type FactsOf<Id extends GuardId> = Parameters<
  Extract<(typeof guards)[number], { readonly id: Id }>['check']
>[0];

/** An action's answer to every guard. Plain `applies` compiles only if the action gathers what the guard reads. */
export type GuardTable<Facts, R = Refusal> = {
  readonly [Id in GuardId]:
    | ([Facts] extends [FactsOf<Id>] ? 'applies' : never)
    | OwnRule<Facts, R>
    | { readonly exempt: `because ${string}` };
};

/** An action, as far as the guards are concerned. */
export interface GuardedAction<Facts = never, R = Refusal<string>> {
  /** API name: the field of a policy's step that asks for it. */
  readonly id: string;
  /** What it does, in a sentence for the reference. */
  readonly title: string;
  readonly guards: GuardTable<Facts, R>;
}

/** A refusal, with the guard that it came from. */
export type GuardRefusal<R = Refusal> = (R | Refusal) & { readonly guard: GuardId };

/** The guard that evaluates the server-side dry run. It is skipped until that has been sent. */
export const DRY_RUN_GUARD = 'rehearsalAccepted' satisfies GuardId;

/** Returns whether an action is exempt from a guard. */
export const isExempt = ({ guards: table }: GuardedAction<never, unknown>, id: GuardId): boolean =>
  typeof table[id] === 'object' && 'exempt' in table[id];

/** Converts the verdict of a guard; a missing fact has the reason FactMissing. */
export const refusalOf = (verdict: Verdict): Refusal | null => {
  if (verdict.kind === 'Pass') return null;
  if (verdict.kind === 'Unknown') return { reason: 'FactMissing', message: verdict.missing };
  const { kind: _, ...refusal } = verdict;
  return refusal;
};

/** The inverse of {@link refusalOf}. */
export const verdictOf = ({
  guard: _,
  ...refusal
}: Refusal & { readonly guard?: GuardId }): Exclude<Verdict, { readonly kind: 'Pass' }> =>
  refusal.reason === 'FactMissing'
    ? { kind: 'Unknown', missing: refusal.message }
    : { ...refusal, kind: 'Refuse' };

const CHECKS = new Map(guards.map(({ id, check }) => [id, check]));
const GUARD_IDS = [...CHECKS.keys()];

/** Yields the refusal of each guard that does not pass, in the order of `ids`; a guard runs only when it is reached. */
export function* refusals<Facts extends ChangeFacts, R extends object>(
  { guards: table }: GuardedAction<Facts, R>,
  facts: Facts,
  ids: readonly GuardId[] = GUARD_IDS,
): Generator<GuardRefusal<R>, undefined> {
  for (const guard of ids) {
    if (guard === DRY_RUN_GUARD && facts.dryRun === null) continue;
    const answer: 'applies' | OwnRule<Facts, R> | { readonly exempt: string } = table[guard];
    if (answer !== 'applies' && 'exempt' in answer) continue;
    // The type of the table has proven that these facts suffice.
    const shared = CHECKS.get(guard) as (facts: ChangeFacts) => Verdict;
    const refusal = answer === 'applies' ? refusalOf(shared(facts)) : answer.check(facts);
    if (refusal !== null) yield { ...refusal, guard };
  }
}

/** Returns the first refusal; `null`: every guard passes. */
export const firstRefusal = <Facts extends ChangeFacts, R extends object>(
  action: GuardedAction<Facts, R>,
  facts: Facts,
  ids?: readonly GuardId[],
): GuardRefusal<R> | null => refusals(action, facts, ids).next().value ?? null;
