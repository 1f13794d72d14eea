// SPDX-License-Identifier: Apache-2.0
/**
 * The explanation in an approval request (its "case"). A case is a list of clauses. A clause may name a reason to ask
 * for approval, or only inform the approver. If no clause names a reason, mode Auto acts without asking.
 */
import { type ApprovalReason, isWaivable } from '../reasons/approval.ts';

export interface Clause {
  /** Empty if another clause already describes the reason. */
  readonly text: string;
  readonly reason?: ApprovalReason;
  /** The evidence that will settle this point is expected within minutes. */
  readonly isDue?: true;
  /** The clause says what will be done. */
  readonly isPlan?: true;
  /** What will be done, worded to complete the sentence "Homeostat ...". */
  readonly effect?: string;
  /** A shorter form of `text`, for places that also show the cause. */
  readonly brief?: string;
}

type Text = string | false | null | undefined;

/** Empty entries are allowed, so that a caller can write `condition && clause`. */
export type Clauses = readonly (Clause | false | null | undefined)[];

/** A clause with a reason to ask for approval, or `null` if there is no text. */
export const because = (reason: ApprovalReason, text: Text): Clause | null =>
  text ? { reason, text } : null;

/** A clause that only names a reason, because another clause already describes it. */
export const named = (reason: ApprovalReason): Clause => ({ reason, text: '' });

/** A clause that informs the approver, but is no reason to ask. */
export const note = (text: Text): Clause | null => (text ? { text } : null);

/** Drops the empty entries. */
export const present = (clauses: Clauses): readonly Clause[] =>
  clauses.flatMap((clause) => clause || []);

export const hasReason = (clauses: Clauses): boolean =>
  present(clauses).some(({ reason }) => reason);

export const clausesText = (clauses: Clauses): string =>
  present(clauses)
    .flatMap(({ text }) => text || [])
    .join('; ');

export interface ApprovalCase {
  readonly reasons: readonly ApprovalReason[];
  readonly clauses: readonly Clause[];
}

/** Builds a case. Without a reason to ask there is no request, so the notes are dropped too. */
export const caseOf = (all: Clauses): ApprovalCase => {
  const clauses = present(all);
  const reasons = [...new Set(clauses.flatMap(({ reason }) => reason ?? []))];
  return { reasons, clauses: reasons.length === 0 ? [] : clauses.filter(({ text }) => text) };
};

/** Returns the text of a case, or `null` if there is no reason to ask. */
export const reasonText = ({ reasons, clauses }: ApprovalCase): string | null =>
  reasons.length === 0 ? null : clausesText(clauses);

/** Adds the reasons in `more` that the case does not have yet. With `isWorded`, it adds their clauses too. */
export const withReasons = (
  { reasons, clauses }: ApprovalCase,
  more: Clauses,
  { isWorded }: { readonly isWorded: boolean },
): ApprovalCase => {
  const added = caseOf(present(more).filter(({ reason }) => reason && !reasons.includes(reason)));
  return {
    reasons: [...reasons, ...added.reasons],
    clauses: isWorded ? [...clauses, ...added.clauses] : clauses,
  };
};

/** Returns whether a step waives every reason. */
export const isWaived = (reasons: readonly string[], waive: readonly string[]): boolean =>
  reasons.every((reason) => isWaivable(reason) && waive.includes(reason));
