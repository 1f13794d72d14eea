// SPDX-License-Identifier: Apache-2.0
/** What a request says about an action, and the named reasons among it. Without a reason, mode Auto does not ask. */
import { type ApprovalReason, isWaivable } from '../reasons/approval.ts';

export interface Clause {
  /** Empty if another clause has the words for its reason. */
  readonly text: string;
  readonly reason?: ApprovalReason;
  /** The evidence that decides it is due within minutes. */
  readonly isDue?: true;
  /** It says what will be done. */
  readonly isPlan?: true;
  /** The same as the end of a sentence that begins with "Homeostat". */
  readonly effect?: string;
  /** Takes the place of the text where the cause is shown too. */
  readonly brief?: string;
}

type Text = string | false | null | undefined;

export type Clauses = readonly (Clause | false | null | undefined)[];

export const because = (reason: ApprovalReason, text: Text): Clause | null =>
  text ? { reason, text } : null;

/** A reason for which another clause has the words. */
export const named = (reason: ApprovalReason): Clause => ({ reason, text: '' });

/** What an approver should know, but is no reason to ask. */
export const note = (text: Text): Clause | null => (text ? { text } : null);

export const present = (clauses: Clauses): readonly Clause[] =>
  clauses.flatMap((each) => each || []);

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

export const caseOf = (all: Clauses): ApprovalCase => {
  const clauses = present(all);
  const reasons = [...new Set(clauses.flatMap(({ reason }) => reason ?? []))];
  return { reasons, clauses: reasons.length === 0 ? [] : clauses.filter(({ text }) => text) };
};

/** `null`: there is no reason to ask. */
export const reasonText = ({ reasons, clauses }: ApprovalCase): string | null =>
  reasons.length === 0 ? null : clausesText(clauses);

/** Adds the reasons that a case lacks. */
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

/** Returns whether a step waives every reason. A CRD of a later release may accept more than this one can waive. */
export const isWaived = (reasons: readonly string[], waive: readonly string[]): boolean =>
  reasons.every((each) => isWaivable(each) && waive.includes(each));
