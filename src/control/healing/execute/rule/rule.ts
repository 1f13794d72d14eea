// SPDX-License-Identifier: Apache-2.0
/** Turns an action into what it is when a rule takes it: when it asks, which limits apply, and when it has helped. */

import { ADVISORY_TEXT } from '../../../../base/domain/evidence.ts';
import { RESPONSES_STOPPED, UNAVAILABLE } from '../../../../base/domain/outage.ts';
import type { Action, ActionFacts, VerifyInput, VerifyResult } from '../action.ts';
import { unlessSuperseded, verdictSoFar } from '../shared/symptom-check.ts';
import { RULE_GUARDS } from './guards.ts';

/** These read the API server. */
const OF_KUBERNETES = [UNAVAILABLE, 'CrashLoop'];
/** An alert must stay away for a while before it counts as ended. */
const OVERTIME_MS = 120_000;

const whyUntrusted = ({
  evidence,
  areAlertsTrusted,
  isTelemetryAuthenticated,
}: ActionFacts): string | null => {
  const detector = evidence?.detector ?? '';
  if (detector === 'Alert')
    return areAlertsTrusted
      ? null
      : 'anyone who can send an alert can give it these labels, and the chart value `alertmanager.trusted` is not set';
  // These two outages rest on what a proxy reports.
  const reason = evidence?.outage?.reason;
  if (reason === RESPONSES_STOPPED) return 'the responses may have been stopped on purpose';
  return isTelemetryAuthenticated || (OF_KUBERNETES.includes(detector) && reason !== 'RouteBackend')
    ? null
    : 'the senders of telemetry are not authenticated';
};

/** Only the trigger decides, and only by what it has seen since the action. A new leader watches a whole window itself. */
export const verifyTrigger = (check: VerifyInput): VerifyResult => {
  const { record, elapsedMs, watchedMs, windowMs } = check;
  const lateMs = Math.min(elapsedMs, watchedMs) - windowMs;
  if (lateMs < 0) return { kind: 'continue' };
  const newest = check.triggerEvidence?.() ?? null;
  // Watched objects are not sampled.
  const evidence =
    newest?.detector === UNAVAILABLE
      ? { ...newest, samples: record.spec.limits.verify.minSamples }
      : newest;
  const result = verdictSoFar({
    ...check,
    answers: {
      symptom: { kind: 'symptom', evidence },
      diagnosis: { kind: 'disturbances', disturbances: [] },
    },
  });
  if (result.kind === 'end' && result.phase === 'Succeeded') return result;
  // An alert that has only just gone will soon have ended or be back, and an unknown result would stop the next step.
  const isUndecided =
    newest?.detector === 'Alert' &&
    newest.classification === 'unknown' &&
    check.nowMs - newest.newestSampleMs < OVERTIME_MS;
  return lateMs < (isUndecided ? 2 : 1) * OVERTIME_MS
    ? { kind: 'continue' }
    : unlessSuperseded(check, result);
};

/** `undefined`: no rule can take this action. */
export const takenByRule = (action: Action | undefined): Action | undefined => {
  if (action?.asRule === undefined) return undefined;
  const { effect, risks, verify = verifyTrigger } = action.asRule;
  return {
    ...action,
    guards: { ...RULE_GUARDS, othersWishes: action.guards.othersWishes },
    approvalReason: (facts) => {
      const advisory = facts.evidence?.symptom?.isAdvisory && ADVISORY_TEXT;
      const doubts = [risks(facts), whyUntrusted(facts), advisory].filter(Boolean);
      if (doubts.length === 0 && !facts.needsApproval) return null;
      return [`a rule of the policy ${effect(facts)}`, ...doubts].join('; ');
    },
    // No diagnosis has shown it to be harmless.
    predict: (facts) =>
      action.predict(facts).map((state) => ({ ...state, countsAsDisruptive: true })),
    verify,
  };
};
