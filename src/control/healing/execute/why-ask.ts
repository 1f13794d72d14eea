// SPDX-License-Identifier: Apache-2.0
/** Collects the reasons why an action needs approval even in mode Auto. */
import {
  type ApprovalCase,
  because,
  type Clauses,
  caseOf,
  named,
  present,
} from '../../../base/domain/actions/approval-case.ts';
import { senderDoubt } from '../../safety/signal-trust.ts';
import type { Action, ActionFacts } from './action.ts';
import { imageDoubt } from './images/known.ts';
import { actedRecently } from './shared/alone.ts';
import { schemaAtRisk } from './shared/schema-at-risk.ts';

/** The clauses of these reasons name the suspicion behind a trial, which Homeostat need not share with a model. */
const SUSPICIONS = ['TrialRestart', 'RaisesMemory', 'RaisesCpu'];

const asProposed = (clauses: Clauses): Clauses => [
  because('Proposed', 'a model has chosen this fix, and Homeostat has not confirmed its reasons'),
  ...present(clauses).map((each) =>
    each.reason && SUSPICIONS.includes(each.reason) ? named(each.reason) : each,
  ),
];

/** The reasons that the action gives itself, and the doubts about senders and new pods, which apply to any action. */
const clausesOfAction = (action: Action, facts: ActionFacts): Clauses => {
  const clauses = [
    // A rule lists the doubt about senders itself.
    ...new Set([...(action.whyAsk?.(facts) ?? []), senderDoubt(facts)]),
    because('NewImage', imageDoubt(action, facts)),
    because('Migration', schemaAtRisk(action, facts)),
  ];
  return facts.isProposed ? asProposed(clauses) : clauses;
};

/** The action's own reasons to request approval, with the clauses that explain them. */
export const approvalCaseFor = (action: Action, facts: ActionFacts): ApprovalCase =>
  caseOf(clausesOfAction(action, facts));

/** Names a recent action that ran during this problem, or one of the same type that did not succeed. */
const earlierFix = (action: Action, facts: ActionFacts): string | undefined => {
  const earlier = actedRecently(facts).find((recent) => {
    const ranDuringProblem = Number(recent.actedAtMs) >= (facts.sinceMs ?? 0);
    const didNotHelp = recent.action === action.id && recent.phase !== 'Succeeded';
    return ranDuringProblem || didNotHelp;
  });
  return earlier && `HealingAction ${earlier.name} has not ended the problem`;
};

/**
 * Lists every reason that a step must waive for the action to run without approval, in the variant that it has chosen.
 * An action without `whyNotAlone` offers no evidence that it helps, so it always gets the reason `NoContrast`.
 */
export const clausesForWaiver = (action: Action, chosen: ActionFacts): Clauses => [
  ...clausesOfAction(action, chosen),
  ...(action.whyNotAlone?.(chosen) ?? [because('NoContrast', 'nothing shows that this helps')]),
  because('EarlierFix', earlierFix(action, chosen)),
];
