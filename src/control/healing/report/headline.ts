// SPDX-License-Identifier: Apache-2.0
/**
 * Chooses the *headline* of an Incident about a workload's symptoms: its state, reason and message. status.ts calls
 * `headlineOf`, which is at the end of this file and picks one of three situations: an action is in progress, the symptoms
 * have stopped (`withoutSymptom`), or they go on (`withSymptom`).
 *
 * `shown` is always the diagnosis in the Incident's status, with which the message must agree. A *step* is one of the
 * actions that the policy lists, and a *rule* is a step that names its triggers, and so acts without a diagnosis.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentState, IncidentStatus } from '../../../api/incident.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import { verifiedPhase } from '../../../base/domain/actions/action-result.ts';
import { isOnlyWatched, whyOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import { restsOnLead } from '../../../base/domain/diagnosis/cause.ts';
import type { ObservedChange } from '../../../base/domain/diagnosis/change.ts';
import { isDeployedAfter } from '../../../base/domain/diagnosis/deploy.ts';
import type { Disturbance } from '../../../base/domain/diagnosis/disturbance.ts';
import { isRootOf, isSure } from '../../../base/domain/diagnosis/disturbance.ts';
import { MAX_TOGETHER } from '../../../base/domain/evidence/deadlock.ts';
import {
  type Evidence,
  isRefusedToCallers,
  subjectKey,
} from '../../../base/domain/evidence/evidence.ts';
import { isLoneShift } from '../../../base/domain/evidence/outage.ts';
import type { IncidentReason } from '../../../base/domain/reasons/status.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  isAwaitingApproval,
  isOpen,
  isOverwritten,
  isProposedRequest,
  isSuspending,
  phaseOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { needsUserNow } from '../../incidents/left-to-user.ts';
import { hasActed, type PodContainer } from '../../incidents/occurrences.ts';
import { refused } from '../../incidents/status.ts';
import { actionText } from '../../incidents/text/action.ts';
import { unconfirmedText, whyNoRestart } from '../../incidents/text/diagnosis.ts';
import { blamesEdit, doubtAbout } from '../diagnose/assessment/diagnosis.ts';
import { isFinding, isOnlyReportedByCallers, workloadUidOf } from '../diagnose/faults/cases.ts';
import { type Ending, resolutionOf } from '../diagnose/faults/ending.ts';
import type { Update } from '../diagnose/grouping/update.ts';
import type { Assessment, IncidentCase } from '../diagnose/model.ts';
import { noticeOf } from './suspension-text.ts';
import { inhibitedBy } from './symptom-decision.ts';

/** Everything that the status is computed from. `incidentCase` is the reported case, whose cause may be an outage. */
export interface CaseReportInput extends Update {
  /** Works out what has ended the fault. Costly, so it is called only to resolve the Incident. */
  readonly ending: () => Ending;
  /** The HealingActions on the Incident's workload, for any Incident. */
  readonly workloadActions: readonly HealingAction[];
  /** Returns the changes of an action's workload. */
  readonly changesOf: (action: HealingAction) => readonly ObservedChange[];
  /** The containers of the Incident's workload. */
  readonly containers: readonly PodContainer[];
  /** The HealingActions of the Incident's newest occurrence, oldest first. */
  readonly actions: readonly HealingAction[];
  /** Whether a step of the policy remains to be tried; `observed` if no policy may act. */
  readonly ladder: 'step' | 'none' | 'observed';
  /** A remaining step would really be taken, and not only as a dry run. */
  readonly isLive?: boolean | undefined;
  /** A remaining step that would really be taken is a rule. */
  readonly hasLiveRule?: boolean | undefined;
  /** Why the next step is not taken yet. */
  readonly refusal: Refusal | null;
  readonly assessment: Assessment;
  readonly nowMs: UnixMs;
}

export interface Headline extends Refusal {
  readonly state: IncidentState;
  readonly keepsTrying?: true;
  readonly foldedInto?: string | undefined;
  readonly blockedUntil?: string | undefined;
  readonly outcome?: IncidentStatus['outcome'];
  readonly outcomeDoubt?: IncidentStatus['outcomeDoubt'];
  readonly manualStep?: IncidentStatus['manualStep'];
}

const open = (reason: IncidentReason, message: string): Headline => ({
  state: 'Open',
  reason,
  message,
});

/** How long the symptom may take to return after its fix was overwritten. */
const RELAPSE_MS = 300_000;

/**
 * Keeps an Incident escalated for RELAPSE_MS after a controller has overwritten its fix. The cause is then back, so a
 * pause of the symptom is no recovery. A new deploy ends the wait, because it may be the real fix.
 */
const awaitingRelapse = ({ actions, changesOf, nowMs }: CaseReportInput): Headline | undefined => {
  const last = actions.at(-1);
  if (last === undefined || !isOverwritten(last) || last.spec.suspension) return undefined;
  const { finishedAt = '', message = '' } = last.status ?? {};
  const endMs = Date.parse(finishedAt);
  return nowMs - endMs < RELAPSE_MS && !isDeployedAfter(changesOf(last), endMs)
    ? { state: 'Escalated', keepsTrying: true, reason: 'OwnedByController', message }
    : undefined;
};

/** The symptoms have stopped. The Incident is resolved, or says what it still waits for. */
const withoutSymptom = (input: CaseReportInput): Headline => {
  const { recovery, actions } = input;
  // A suspension comes first: the Incident must not be resolved while deploys are still suspended.
  const suspending = actions.find(isSuspending);
  if (suspending !== undefined) {
    const notice = noticeOf(suspending, input.incident.status?.gitBaseline);
    const { error, message = notice } = suspending.status?.suspension ?? {};
    return { state: 'Mitigating', reason: 'AwaitingRevert', message: error ?? message };
  }
  // A later fault has taken over before this one was seen to end.
  if (input.supersededBy !== undefined && recovery.state !== 'Clear')
    return {
      state: 'Resolved',
      reason: 'Merged',
      outcome: 'Merged',
      foldedInto: input.supersededBy,
      message: recovery.message,
    };
  const waiting = recovery.state === 'Gone' ? undefined : awaitingRelapse(input);
  if (waiting !== undefined) return waiting;
  // An Incident that was folded into another, and took no action itself, ends as merged. The Incident of the root cause
  // reports how the fault ended.
  const isMerged = input.before.foldedInto !== undefined && !actions.some(hasActed);
  const resolution = resolutionOf(
    recovery,
    isMerged ? () => ({ outcome: 'Merged', cause: '' }) : input.ending,
  );
  if (resolution !== undefined) return resolution;
  return recovery.state === 'Firing'
    ? open(input.remaining ? 'PartlyRecovered' : 'Detected', recovery.message)
    : open('NoData', `cannot determine whether the problem is over: ${recovery.message}`);
};

/**
 * Returns whether the stored reason stays when the cause is no longer confirmed. The evidence of a fault fades as it
 * ends, and the Incident then keeps its diagnosis. So a reason that follows from that diagnosis must not turn into
 * `NotConfident`. A folded Incident is `Inhibited` only by the other Incident, so that reason is not kept.
 */
export const keepsReason = ({ reason, foldedInto }: Partial<IncidentStatus> = {}): boolean =>
  reason === 'NoRemedy' || (reason === 'Inhibited' && foldedInto === undefined);

/** Says why nothing is done about a fault whose cause is not confirmed. */
const inDoubt = (
  { incident, disturbance }: IncidentCase,
  shown: IncidentDiagnosis | null,
): Headline => {
  const { reason, message = '' } = incident?.status ?? {};
  if (reason && keepsReason(incident?.status)) return open(reason, message);
  return open(
    'NotConfident',
    shown?.doubt === undefined
      ? `no action is taken, because the newest telemetry no longer confirms the root cause: ${doubtAbout(disturbance)}`
      : unconfirmedText(shown.doubt),
  );
};

/** Says why no step is proposed for a concurrency finding. */
const whyNoRemedyForFinding = ({ deadlock, subject }: Evidence): string => {
  if (deadlock === undefined) return 'no action fixes this, and a restart would not help';
  const { kind, blockers } = deadlock;
  if (kind === 'Database')
    return 'the database has ended these deadlocks; only a `rollback` step helps, if a release brought them';
  if (blockers.length === 0)
    return 'the blocker is unknown, and restarting a pod that only waits would make it worse';
  if (blockers.every(({ workload }) => workload?.uid !== subject.workload?.uid))
    return 'this workload only waits; the blocker is in another one, whose policy must watch for a `deadlock` too';
  if (kind !== 'Cycle') return 'the policy has no `restart` step for the blocker';
  return blockers.length > MAX_TOGETHER
    ? `the call cycle has more than ${MAX_TOGETHER} stuck pods; delete all of them at once`
    : 'a call cycle is replaced only as a whole: each of its workloads must be in this namespace, be seen stuck, and have a policy with `deadlock` and `restart`';
};

/** Says why no step is proposed for a fault whose cause is sure. */
const whyNoStepForCause = (
  incidentCase: IncidentCase,
  disturbance: Disturbance,
  shown: IncidentDiagnosis | null,
): Headline => {
  const uid = incidentCase.incident?.spec.subject.workload.uid ?? workloadUidOf(incidentCase);
  if (isRootOf(disturbance, uid)) {
    if (isOnlyReportedByCallers(incidentCase))
      return open(
        'NoRemedy',
        'only its callers report the failures, which is not enough for an action: check its pods, and the network to them',
      );
    return open(
      'NoRemedy',
      whyNoRestart(shown?.restart) ?? 'no action of the policy fixes this kind of fault',
    );
  }

  // The cause is not the Incident's workload.
  const { name, workload } = disturbance.suspects[0].party;
  const areCallsRefused = incidentCase.symptoms.some(
    (each) => isRefusedToCallers(each) && subjectKey(each) === workload?.uid,
  );
  if (areCallsRefused)
    return open(
      'Inhibited',
      `no action is taken, because the calls to ${name} do not arrive, and it reports no fault itself`,
    );
  const unwatched =
    workload === null ? '' : '; it shows no symptom of its own, so nothing is done there either';
  return open(
    'Inhibited',
    `no action on this workload would help, because the root cause is ${name}${unwatched}`,
  );
};

const whyNoStep = (incidentCase: IncidentCase, shown: IncidentDiagnosis | null): Headline => {
  const { disturbance, outage, symptoms } = incidentCase;
  if (isFinding(incidentCase)) return open('NoRemedy', whyNoRemedyForFinding(symptoms[0]));
  if (outage?.isUnexplained && isLoneShift(outage))
    return open(
      'NoRemedy',
      'this is only a warning, because no change or other clue points to a fault',
    );
  if (outage !== undefined)
    return open('NoRemedy', 'no action of the policy ends this outage, so it needs a manual fix');
  if (disturbance === null || !isSure(disturbance)) return inDoubt(incidentCase, shown);
  return whyNoStepForCause(incidentCase, disturbance, shown);
};

/**
 * Says why nothing is done if the Incident blames a change, which the ranking alone may not have found. Returns
 * `undefined` to leave the wording to `whyNoStep`: if no edit is blamed, or if the changes were weighed for the very
 * fault that is shown.
 */
const whyNoUndo = (
  { assessment: { weighing, doubt } }: CaseReportInput,
  shown: IncidentDiagnosis | null,
): Headline | undefined => {
  if (shown === null) return undefined;
  if (doubt === 'Change') return open('NotConfident', unconfirmedText(shown.doubt));
  if (!blamesEdit(shown)) return undefined;
  const matchesWeighedFault =
    weighing?.place === shown.cause?.name && weighing?.fault.kind === shown.cause?.kind;
  return matchesWeighedFault
    ? undefined
    : open('NoRemedy', 'no action of the policy undoes this change');
};

/** A lead never confirms its cause, so the doubt does not say why no restart is even requested. */
const withRestartRule = (headline: Headline, shown: IncidentDiagnosis | null): Headline => {
  const namesRule = restsOnLead(shown?.check) || shown?.restart?.check === 'NotWorthOutage';
  const rule = namesRule ? whyNoRestart(shown?.restart) : undefined;
  return rule ? { ...headline, message: rule } : headline;
};

const UNSUCCESSFUL_PHASES: ReadonlySet<string> = new Set(['Failed', 'Undone', 'Inconclusive']);

const isStoppedTrial = ({ spec, status }: HealingAction): boolean =>
  spec.trial !== undefined && (status?.trial?.stop !== undefined || status?.phase === 'Undone');

/** After a rule has failed, only these refusals of the next step are waited out without an escalation. */
const BRIEF_REFUSALS = [
  'Cooldown',
  'FactMissing',
  'StaleData',
  'TargetBusy',
  'TargetChanged',
  'WarmingUp',
];

/**
 * Returns whether a refusal lasts for hours. Such a refusal of a rule escalates, because the rule's trigger may
 * measure no harm that would escalate by itself. A short wait for `maxConcurrent` also has the reason
 * BudgetExhausted, but no `until`.
 */
const isUsedUp = ({ reason, until }: Refusal): boolean =>
  reason === 'BreakerOpen' || (reason === 'BudgetExhausted' && until !== undefined);

/**
 * A step remains. It is either being prepared, or a guard refuses it. A refusal escalates the Incident if a rule has
 * failed or used up its budget, if the fault keeps recurring, or if only a user can lift the refusal.
 */
const withStep = (input: CaseReportInput): Headline => {
  const { incident, actions, refusal, isLive, hasLiveRule, nowMs } = input;
  if (refusal === null) return open('Detected', 'Homeostat is preparing a fix');
  const { reason } = refusal;
  const last = actions.at(-1);
  const wasLastRuleUnsuccessful = last?.spec.rule && UNSUCCESSFUL_PHASES.has(phaseOf(last));
  const hasRuleFailed =
    reason === 'Ineffective' || (wasLastRuleUnsuccessful && reason !== 'Scaling');
  const isStuckAfterRule = hasRuleFailed && !BRIEF_REFUSALS.includes(reason);
  if (isStuckAfterRule || (hasLiveRule && isUsedUp(refusal)))
    return { state: 'Escalated', keepsTrying: true, ...refused(refusal) };
  const isEscalated = reason === 'Recurrence' || (isLive && needsUserNow(incident, reason, nowMs));
  return { state: isEscalated ? 'Escalated' : 'Open', ...refused(refusal) };
};

/** The symptoms go on, and no action is in progress. Says what comes next, or why nothing does. */
const withSymptom = (
  input: CaseReportInput,
  incidentCase: IncidentCase,
  shown: IncidentDiagnosis | null,
): Headline => {
  const { incident, actions, ladder } = input;
  if (ladder === 'observed') return open('Observed', 'mode Observe: nothing is done');
  if (ladder === 'step') return withStep(input);

  // No step is left.
  const last = actions.at(-1);
  const { workload } = incident.spec.subject;
  if (!last && isOnlyWatched(workload) && workload.uid === workloadUidOf(incidentCase))
    return open('NoRemedy', whyOnlyWatched(workload));
  const noStep = withRestartRule(whyNoUndo(input, shown) ?? whyNoStep(incidentCase, shown), shown);
  if (last?.status === undefined) return noStep;

  // The result of the last action may say more than that.
  const { phase, reason = phase, message = '', suspension } = last.status;
  if (suspension?.reason === 'Redeployed')
    return { state: 'Escalated', reason: suspension.reason, message: suspension.message };
  // A stopped trial leaves the Incident open and does not escalate it, because an escalation is final, and a later pass
  // may yet find a change that can be undone.
  if (isStoppedTrial(last)) return open(reason, message);
  if (UNSUCCESSFUL_PHASES.has(verifiedPhase(last.status)))
    return {
      state: 'Escalated',
      reason,
      message: `no step is left after the ${actionText(last)}: ${message}`,
      // `keepsTrying` makes the escalation not final. After a failed rule or proposal, or an overwritten fix, another
      // trigger or a bad release must still get its fix.
      ...((last.spec.rule || last.spec.proposal || reason === 'OwnedByController') && {
        keepsTrying: true,
      }),
    };
  return phase === 'Simulated' || phase === 'Rejected'
    ? open(reason, `${actionText(last)}: ${message}`)
    : noStep;
};

const duringAction = (action: HealingAction, { incident }: CaseReportInput): Headline => {
  const reason = phaseOf(action);
  if (isAwaitingApproval(action)) {
    const { message = '', approval } = action.status ?? {};
    return {
      ...open(reason, message),
      blockedUntil: approval?.blockedUntil,
      leaderToMove: approval?.leaderToMove,
    };
  }
  const progress = `the ${actionText(action)} is in progress`;
  const notice = noticeOf(action, incident.status?.gitBaseline);
  return { state: 'Mitigating', reason, message: notice ? `${progress}; ${notice}` : progress };
};

export const headlineOf = (input: CaseReportInput, shown: IncidentDiagnosis | null): Headline => {
  const { incident, incidentCase, actions, supersededBy } = input;
  const openActions = actions.filter(isOpen);
  const action = openActions.findLast((each) => !isProposedRequest(each)) ?? openActions.at(-1);
  if (action !== undefined) {
    // An Incident that a later fault has taken over does not wait for the verification of its action.
    const skipsVerification = supersededBy !== undefined && phaseOf(action) === 'Verifying';
    if (!skipsVerification) return duringAction(action, input);
  }
  if (incidentCase === null) return withoutSymptom(input);

  // The fault may belong to this Incident, to another one, or to one that is yet to be opened.
  const causeIncident = incidentCase.causedBy ?? incidentCase.incident;
  if (causeIncident === null)
    return open('Detected', 'the root cause appears to be in another workload');
  const { uid, namespace, name } = causeIncident.metadata;
  if (uid === incident.metadata.uid) return withSymptom(input, incidentCase, shown);
  return { state: 'Open', ...inhibitedBy(causeIncident), foldedInto: `${namespace}/${name}` };
};
