// SPDX-License-Identifier: Apache-2.0
/**
 * A rule is a step of a policy that names its triggers, and so acts without a diagnosis. `takenByRule` adapts an action
 * to that: it replaces the reasons to ask for approval, the guards, and the verification.
 */

import { ASKS_BY_DEFAULT } from '../../../../api/step-mode.ts';
import {
  because,
  type Clause,
  hasReason,
  named,
} from '../../../../base/domain/actions/approval-case.ts';
import { ALERT, unknownAlertText } from '../../../../base/domain/evidence/alert.ts';
import { type Evidence, LOG_TEXT } from '../../../../base/domain/evidence/evidence.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import { BACK_OFF_MS, keepsPods } from '../../../incidents/credit.ts';
import { isCrashing } from '../../../incidents/no-recovery.ts';
import { API_SERVER_DETECTORS, signalDoubts } from '../../../safety/signal-trust.ts';
import type { Action, VerifyInput, VerifyResult } from '../action.ts';
import { unlessSuperseded, verdictSoFar } from '../shared/symptom-check.ts';
import { RULE_GUARDS } from './guards.ts';
import { alertDoubts, subjectReads } from './subject.ts';

/** The usual wait after the window. An alert, for example, must stay away for a while before it counts as ended. */
const OVERTIME_MS = 120_000;

/** How much longer a pending alert is given to fire or end, and a logged text to leave its window. */
const PENDING_MS = 3_600_000;

/**
 * How long after its window a verification waits for a success. It waits rather than end with an unknown result,
 * which would keep the policy's next step from running.
 */
const overtimeMs = (check: VerifyInput, newest: Evidence | null): number => {
  if (newest === null) return OVERTIME_MS;
  const { record, nowMs, windowMs } = check;
  // The text has not been logged for a whole verification window, but the trigger may still count its older lines.
  if (newest.detector === LOG_TEXT && (newest.measures['quietMs'] ?? 0) >= windowMs)
    return PENDING_MS;
  const isRecovering = API_SERVER_DETECTORS.includes(newest.detector) && !newest.firing;
  // A container that the action has not replaced starts again only after the kubelet's back-off. So add the part of
  // that back-off, and of the time to see the recovery, that the window has not covered.
  if (keepsPods(record) && (isCrashing(newest) || isRecovering))
    return OVERTIME_MS + Math.max(0, BACK_OFF_MS + OVERTIME_MS - windowMs);
  // The source of the alert has reported recently, but does not say yet whether the alert has ended.
  const isUndecided =
    newest.detector === ALERT &&
    newest.classification === 'unknown' &&
    nowMs - newest.newestSampleMs < OVERTIME_MS;
  if (!isUndecided) return OVERTIME_MS;
  // Wait until an alert that is pending, or has only just gone, has either ended or fired again.
  const { state } = newest.symptom?.alerts?.[0] ?? {};
  return state === 'Pending' || state === 'Ending' ? PENDING_MS : 2 * OVERTIME_MS;
};

/**
 * Verifies a rule by what its trigger has seen since the action. Nothing is decided before the window is over, and it
 * starts again for a new leader. Then a success ends the verification at once, and any other result only after the
 * overtime.
 */
export const verifyTrigger = (check: VerifyInput): VerifyResult => {
  const { record, elapsedMs, watchedMs, windowMs } = check;
  const pastWindowMs = Math.min(elapsedMs, watchedMs) - windowMs;
  if (pastWindowMs < 0) return { kind: 'continue' };
  const newest = check.triggerEvidence?.() ?? null;
  // An outage is seen by a watch, which has no samples to count, so it always has enough.
  const evidence =
    newest?.detector === UNAVAILABLE
      ? { ...newest, samples: record.spec.limits.verify.minSamples }
      : newest;
  // Reuse the check for symptoms, with the answers to both of its queries supplied. A rule has no diagnosis.
  const result = verdictSoFar({
    ...check,
    answers: {
      symptom: { kind: 'symptom', evidence },
      diagnosis: { kind: 'disturbances', disturbances: [] },
    },
  });
  if (result.kind === 'end' && result.phase === 'Succeeded') return result;
  return pastWindowMs < overtimeMs(check, newest)
    ? { kind: 'continue' }
    : unlessSuperseded(check, result);
};

/**
 * Turns a success into Inconclusive if the alert fired only for missing data or a failed query. Such an alert ends when
 * its data source is back, whatever the action has done.
 */
const unlessNeverTrue = ({ record }: VerifyInput, result: VerifyResult): VerifyResult => {
  const alert = record.spec.rule?.alert;
  if (!alert?.unevaluated || result.kind !== 'end' || result.phase !== 'Succeeded') return result;
  const message = `the alert ${alert.name} has ended, but it was never known to be true, so the action does not count as having helped`;
  return { ...result, phase: 'Inconclusive', reason: 'SignalCleared', message };
};

/** Returns the action as a rule runs it; `undefined` if no rule can run it. */
export const takenByRule = (action: Action | undefined): Action | undefined => {
  if (action?.asRule === undefined) return undefined;
  const { effect, risks, verify = verifyTrigger } = action.asRule;
  return {
    ...action,
    // `othersWishes` honours annotations that forbid evicting a pod. Whether they apply depends on the action, so it
    // keeps its own entry for that guard.
    guards: { ...RULE_GUARDS, othersWishes: action.guards.othersWishes },
    // Dependencies are read only for an action that has `reads`, so an action without gets an empty one.
    reads: action.reads ?? (() => ({})),
    dependencies: (facts) => ({ ...action.dependencies?.(facts), ...subjectReads(facts) }),
    whyAsk: (facts) => {
      const doubts = [
        because('UnknownAlert', unknownAlertText(facts.rule?.alert)),
        ...alertDoubts(facts).map((text) => because('UnclearTarget', text)),
        because(
          'LogEvidence',
          facts.rule?.diagnosedCause &&
            `the cause ${facts.rule.diagnosedCause} is a diagnosis, which may rest on a log, so no setting lets this run without approval`,
        ),
        ...risks(facts),
        ...signalDoubts(facts.evidence ?? {}, facts),
      ];
      if (!hasReason(doubts) && !facts.needsApproval) return [];
      const effectText = effect(facts);
      const planClause: Clause = {
        text: `a rule of the policy ${effectText}`,
        isPlan: true,
        effect: effectText,
      };
      if (hasReason(doubts)) return [planClause, ...doubts];
      // Without a doubt, only the mode requires approval.
      const byMode = facts.asksByDefault ? because('RuleMode', ASKS_BY_DEFAULT) : named('RuleMode');
      return [planClause, byMode];
    },
    // No diagnosis has shown that the action is harmless, so the limits for disruptive actions apply.
    predict: (facts) =>
      action.predict(facts).map((state) => ({ ...state, countsAsDisruptive: true })),
    verify: (check) => unlessNeverTrue(check, verify(check)),
  };
};
