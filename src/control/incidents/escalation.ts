// SPDX-License-Identifier: Apache-2.0
/**
 * While users are harmed, a fix is under way, a request waits, or the Incident is Escalated. Such an escalation gives
 * nothing up: it keeps its reason, has no `closedAt`, and ends when a fix or a request becomes possible. Pure.
 */
import type { Refusal } from '../../api/container-decision.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import { isRefusalReason } from '../../base/domain/actions/verdict.ts';
import { isAtLeast } from '../../base/domain/diagnosis/impact-level.ts';
import { beganAtMs, type Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import {
  isAwaitingApproval,
  isOpen,
  isProposedRequest,
  phaseOf,
} from '../../kubernetes/objects/healing-action.ts';
import { DELAY_DETECTORS } from './credit.ts';
import { impactLevelOf } from './impact-level.ts';
import { hasNotHelped } from './no-recovery.ts';
import { occurredAtMs } from './occurrences.ts';
import { type IncidentReport, isUnresolved, nextStatus } from './status.ts';
import { actionText } from './text/action.ts';

const WAIT_MS = {
  /** Most doubts end, and most fixes are offered, within two minutes of the onset. */
  onset: 135_000,
  /** The notification `Found` goes first. */
  opened: 40_000,
  /** Another request, or a recovery, may follow the end of an action. */
  action: 20_000,
  /** For the pods of a fix, which may never become Ready. */
  rollout: 180_000,
  /** The same while they are only slow to start, as during an image pull. */
  slowStart: 300_000,
} as const;

const WITHOUT_FIX = ['NoRemedy', 'NotConfident', 'Inhibited', 'Ineffective'];

export interface EscalationFacts {
  readonly incident: Incident;
  /** Those of its newest occurrence, oldest first. */
  readonly actions: readonly HealingAction[];
  /** Empty unless its policy is in mode Approve or Auto: one that is only tried out calls nobody. */
  readonly symptoms: readonly Evidence[];
  /** Those of other workloads that the Incident lists. They have no Incident that could escalate. */
  readonly coinciding: readonly Evidence[];
  /** The harm has stopped, and only its alarms last. */
  readonly isFading: boolean;
  /** Of the next plan; `undefined`: there is none. `null`: its HealingAction is about to be created. */
  readonly refusal: Refusal | null | undefined;
  /** The Incidents of the operator's namespace, which no tenant can write. */
  readonly ofPlatform: readonly Violation[];
  /** Returns whether the new pods of an action are only slow to start. */
  readonly isStarting?: (record: HealingAction) => boolean;
  readonly nowMs: UnixMs;
}

const isPromising = (
  record: HealingAction,
  { symptoms, nowMs, isStarting }: EscalationFacts,
): boolean => {
  const { approval, doneAt, actedAt = '' } = record.status ?? {};
  // No model may hold back a page by asking for something.
  if (isProposedRequest(record)) return false;
  if (isAwaitingApproval(record))
    return (
      approval?.approvedBy === undefined ||
      Date.parse(approval.blockedUntil ?? '') - nowMs < WAIT_MS.action
    );
  if (phaseOf(record) === 'Verifying') return !hasNotHelped(record, symptoms, nowMs);
  const allowedMs =
    WAIT_MS[isStarting?.(record) ? 'slowStart' : 'rollout'] +
    1_000 * (record.spec.trial?.minSeconds ?? 0);
  return isOpen(record) && !(nowMs - Date.parse(doneAt?.at(-1) ?? actedAt) >= allowedMs);
};

const isExplainedByPlatform = ({ incident, ofPlatform }: EscalationFacts): boolean =>
  ofPlatform
    .filter(isUnresolved)
    .flatMap(({ status }) => status?.platform?.workloads ?? [])
    .some(
      ({ uid, role }) =>
        uid === incident.spec.subject.workload.uid && (role === 'Victim' || role === 'Backend'),
    );

const isDue = (facts: EscalationFacts): boolean => {
  const { incident, actions, refusal, nowMs } = facts;
  const hasJustEnded = ({ status }: HealingAction): boolean =>
    status?.phase !== 'Blocked' &&
    status?.reason !== 'Ineffective' &&
    nowMs - Date.parse(status?.finishedAt ?? '') < WAIT_MS.action;
  return (
    refusal !== null &&
    !actions.some(hasJustEnded) &&
    nowMs - Math.max(occurredAtMs(incident), Date.parse(incident.status?.openedAt ?? '')) >=
      WAIT_MS.opened &&
    facts.symptoms.length > 0 &&
    !facts.isFading
  );
};

/** `Detected` is only the moment between two decisions, and does not say why someone was called. */
const lastDecision = (report: IncidentReport, { status }: Incident) => {
  const { reason = 'Detected', message } = status ?? {};
  const isWhy = isRefusalReason(reason) || WITHOUT_FIX.includes(reason);
  return report.reason === 'Detected' && isWhy ? { reason, message } : {};
};

/** Escalates the report on a fault of a workload if it would leave users harmed, and nobody called. */
export const withEscalation = (report: IncidentReport, facts: EscalationFacts): IncidentReport => {
  const { incident, actions, symptoms, nowMs } = facts;
  if (report.state === 'Resolved' || report.state === 'Escalated') return report;
  const status = nextStatus(incident, report, nowMs);
  const isAttended =
    // One fault of the platform, or of a shared dependency, must not page every team.
    (status.foldedInto ?? status.supersededBy ?? status.outage?.causedBy) !== undefined ||
    isExplainedByPlatform(facts) ||
    ['Observed', 'DryRunPassed', 'AwaitingRevert', 'Overloaded'].includes(status.reason ?? '') ||
    // The backend is back, and that check ends once the failures have outlasted its restart.
    status.diagnosis?.check === 'BackendRestarted' ||
    status.source?.pullRequest?.state === 'Open' ||
    actions.some((each) => isPromising(each, facts));
  if (isAttended) return report;
  const level = impactLevelOf({ ...incident, status }, nowMs);
  const useless = actions.findLast((each) => hasNotHelped(each, symptoms, nowMs));
  const failures = [...symptoms, ...facts.coinciding].filter(
    ({ detector }) => !DELAY_DETECTORS.includes(detector),
  );
  // Slowness alone calls nobody, unless a fix for it has failed.
  const begins =
    useless || status.reason === 'Ineffective'
      ? isAtLeast(level, 'Degraded') && isDue(facts)
      : isAtLeast(level, 'Failing') &&
        nowMs - Math.min(...failures.map(beganAtMs)) >= WAIT_MS.onset &&
        isDue(facts);
  // A lack of data is no recovery, and crashing pods are Ready now and then.
  const lasts = incident.status?.state === 'Escalated' && isAtLeast(level, 'Unknown');
  if (!begins && !lasts) return report;
  return {
    ...report,
    state: 'Escalated',
    keepsTrying: true,
    ...lastDecision(report, incident),
    ...(useless &&
      report.reason === 'Verifying' && {
        reason: 'Ineffective',
        message: `the ${actionText(useless)} has not helped, and ${facts.refusal ? `the next fix is blocked: ${facts.refusal.message}` : 'no other fix can be offered now'}`,
      }),
  };
};
