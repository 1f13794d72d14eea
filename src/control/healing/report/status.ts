// SPDX-License-Identifier: Apache-2.0
/**
 * Computes the state, reason and message of an Incident about the symptoms of a workload. reporter.ts calls
 * `caseReport`, and adds the rest of the status. Pure.
 *
 * ```
 *   Open --a step is taken--> Mitigating --the symptoms are over--> Resolved --they return--> Flapping (open again)
 *    ^ |                        |   `--they go on, and no step is left--> Escalated --they are over--> Resolved
 *    `-+-----the next step------'
 *      `--the symptoms are over--> Resolved
 * ```
 */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentState, IncidentStatus } from '../../../api/incident.ts';
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import { verifiedPhase } from '../../../base/domain/actions/action-result.ts';
import { isOnlyWatched, whyOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import type { ObservedChange } from '../../../base/domain/diagnosis/change.ts';
import { isDeployedAfter } from '../../../base/domain/diagnosis/deploy.ts';
import { isRootOf, isSure } from '../../../base/domain/diagnosis/disturbance.ts';
import { MAX_TOGETHER } from '../../../base/domain/evidence/deadlock.ts';
import {
  type Evidence,
  isRefusedToCallers,
  subjectKey,
} from '../../../base/domain/evidence/evidence.ts';
import type { IncidentReason } from '../../../base/domain/reasons/status.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { withoutNumbers } from '../../../kubernetes/client/write-status.ts';
import {
  isAwaitingApproval,
  isOpen,
  isOverwritten,
  isSuspending,
  phaseOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { takesFields } from '../../../kubernetes/objects/helm-fields.ts';
import { updateConcurrency } from '../../incidents/concurrency.ts';
import { evidenceRow, runbookUrlIn } from '../../incidents/evidence.ts';
import { needsUserNow } from '../../incidents/left-to-user.ts';
import {
  areCountsDue,
  countOccurrences,
  hasActed,
  type PodContainer,
} from '../../incidents/occurrences.ts';
import {
  type IncidentReport,
  isGivenUp,
  isSuspensionReason,
  MAX_MESSAGE,
  mergedInto,
  refused,
} from '../../incidents/status.ts';
import {
  factAbout,
  faultText,
  kindText,
  placeText,
  unconfirmedText,
  whyRestartWaits,
} from '../../incidents/text/diagnosis.ts';
import { isDeployedByHelm } from '../../incidents/text/suspect.ts';
import { withReplicas } from '../detect/availability/replica-history.ts';
import { blamesEdit, doubtAbout } from '../diagnose/assessment/diagnosis.ts';
import { needlessRollback } from '../diagnose/assessment/stage.ts';
import {
  isFinding,
  isOnlyReportedByCallers,
  symptomsIn,
  workloadUidOf,
} from '../diagnose/faults/cases.ts';
import { describeAction, type Ending, resolutionOf } from '../diagnose/faults/ending.ts';
import { isOutage, outageStatus } from '../diagnose/faults/outages.ts';
import { isLeak } from '../diagnose/faults/problems.ts';
import type { Update } from '../diagnose/grouping/update.ts';
import type { Assessment, IncidentCase } from '../diagnose/model.ts';
import { noticeOf, suspensionOf } from './suspension-text.ts';
import { inhibitedBy } from './symptom-decision.ts';

/** Everything that the status is computed from. `incidentCase` is the reported case, whose cause may be an outage. */
interface CaseReportInput extends Update {
  readonly ending: () => Ending;
  /** The HealingActions on its workload, for any Incident. */
  readonly workloadActions: readonly HealingAction[];
  readonly changesOf: (action: HealingAction) => readonly ObservedChange[];
  /** The containers of its workload. */
  readonly containers: readonly PodContainer[];
  /** The HealingActions of its newest occurrence, oldest first. */
  readonly actions: readonly HealingAction[];
  /** Whether a step remains to be tried; `observed` if no policy may act. */
  readonly ladder: 'step' | 'none' | 'observed';
  /** That step would not be simulated. */
  readonly isLive?: boolean | undefined;
  /** One such step is a rule. */
  readonly hasLiveRule?: boolean | undefined;
  readonly refusal: Refusal | null;
  readonly assessment: Assessment;
  readonly nowMs: UnixMs;
}

interface Standing extends Refusal {
  readonly state: IncidentState;
  readonly keepsTrying?: true;
  readonly foldedInto?: string | undefined;
  readonly blockedUntil?: string | undefined;
  readonly outcome?: IncidentStatus['outcome'];
  readonly outcomeDoubt?: IncidentStatus['outcomeDoubt'];
  readonly manualStep?: IncidentStatus['manualStep'];
}

const open = (reason: IncidentReason, message: string): Standing => ({
  state: 'Open',
  reason,
  message,
});

/** How long the symptom may take to return after its fix was overwritten. */
const RELAPSE_MS = 300_000;

/** The bad values are back, so a pause of the symptom is no recovery. */
const beforeRelapse = ({ actions, changesOf, nowMs }: CaseReportInput): Standing | undefined => {
  const last = actions.at(-1);
  if (last === undefined || !isOverwritten(last) || last.spec.suspension) return undefined;
  const { finishedAt = '', message = '' } = last.status ?? {};
  const endMs = Date.parse(finishedAt);
  return nowMs - endMs < RELAPSE_MS && !isDeployedAfter(changesOf(last), endMs)
    ? { state: 'Escalated', keepsTrying: true, reason: 'OwnedByController', message }
    : undefined;
};

const withoutSymptom = (input: CaseReportInput): Standing => {
  const { recovery, actions } = input;
  const suspending = actions.find(isSuspending);
  if (suspending !== undefined) {
    const notice = noticeOf(suspending, input.incident.status?.gitBaseline);
    const { error, message = notice } = suspending.status?.suspension ?? {};
    return { state: 'Mitigating', reason: 'AwaitingRevert', message: error ?? message };
  }
  const state = 'Resolved';
  if (input.supersededBy !== undefined && recovery.state !== 'Clear')
    return {
      state,
      reason: 'Merged',
      outcome: 'Merged',
      foldedInto: input.supersededBy,
      message: recovery.message,
    };
  const waiting = recovery.state === 'Gone' ? undefined : beforeRelapse(input);
  if (waiting !== undefined) return waiting;
  // How the fault ended is told by the Incident of its root cause.
  const isMerged = input.before.foldedInto !== undefined && !actions.some(hasActed);
  const resolution = resolutionOf(
    recovery,
    isMerged ? () => ({ outcome: 'Merged', cause: '' }) : input.ending,
  );
  if (resolution !== undefined) return resolution;
  return recovery.state === 'Firing'
    ? open('Detected', recovery.message)
    : open('NoData', `cannot determine whether the problem is over: ${recovery.message}`);
};

/** The evidence of a fault fades as it ends. An Incident that keeps its diagnosis keeps its reason too. */
const keepsReason = ({ reason, foldedInto }: Partial<IncidentStatus> = {}): boolean =>
  reason === 'NoRemedy' || (reason === 'Inhibited' && foldedInto === undefined);

const inDoubt = (
  { incident, disturbance }: IncidentCase,
  shown: IncidentDiagnosis | null,
): Standing => {
  const { reason, message = '' } = incident?.status ?? {};
  if (reason && keepsReason(incident?.status)) return open(reason, message);
  return open(
    'NotConfident',
    shown?.doubt === undefined
      ? `no action is taken, because the newest telemetry no longer confirms the root cause: ${doubtAbout(disturbance)}`
      : unconfirmedText(shown.doubt),
  );
};

/** Says why no step is proposed. */
const whyNoRemedy = ({ deadlock, subject }: Evidence): string => {
  if (deadlock === undefined) return 'no action fixes this, and a restart would not help';
  const { kind, blockers } = deadlock;
  if (kind === 'Database')
    return 'the database has ended these deadlocks; only a `rollback` step helps, if a release brought them';
  if (blockers.length === 0)
    return 'the blocker is unknown, and restarting a pod that only waits would make it worse';
  if (blockers.every(({ workload }) => workload?.uid !== subject.workload?.uid))
    return 'this workload only waits; the blocker is in another one, where it needs its own `deadlock` trigger';
  if (kind !== 'Cycle') return 'the policy has no `restart` step for the blocker';
  return blockers.length > MAX_TOGETHER
    ? `the call cycle has more than ${MAX_TOGETHER} stuck pods; delete all of them at once`
    : 'a call cycle is replaced only as a whole: each of its workloads needs a `deadlock` trigger that fires and a `restart` step, in this namespace';
};

/** Builds `status.cause`. It keeps its text while only the numbers change, which are not worth a write. */
const causeOfFinding = (
  { concurrency, deadlock, detector, summary }: Evidence,
  before: IncidentStatus['cause'],
): NonNullable<IncidentStatus['cause']> => {
  const type = deadlock?.kind === 'Cycle' ? 'CallCycle' : (concurrency?.[0]?.kind ?? detector);
  const text = summary.slice(0, 1024);
  const isSame = before?.type === type && withoutNumbers(before.summary) === withoutNumbers(text);
  return isSame ? before : { type, summary: text };
};

const whyNoStep = (incidentCase: IncidentCase, shown: IncidentDiagnosis | null): Standing => {
  if (isFinding(incidentCase)) return open('NoRemedy', whyNoRemedy(incidentCase.symptoms[0]));
  const { disturbance } = incidentCase;
  if (incidentCase.outage?.reason === 'ResponsesStopped' && !incidentCase.outage.isUnexplained)
    return open(
      'NoRemedy',
      'this is only reported, because the change may be meant to deny these requests',
    );
  if (incidentCase.outage !== undefined)
    return open('NoRemedy', 'no action of the policy ends this outage, so it needs a manual fix');
  if (disturbance === null || !isSure(disturbance)) return inDoubt(incidentCase, shown);
  const { name, workload } = disturbance.suspects[0].party;
  const isRefused = incidentCase.symptoms.some(
    (each) => isRefusedToCallers(each) && subjectKey(each) === workload?.uid,
  );
  const unwatched =
    workload === null ? '' : '; no trigger fires there, so nothing is done there either';
  const elsewhere = isRefused
    ? `no action is taken, because the calls to ${name} do not arrive, and it reports no fault itself`
    : `no action on this workload would help, because the root cause is ${name}${unwatched}`;
  const noRemedy = isOnlyReportedByCallers(incidentCase)
    ? 'only its callers report the failures, which is not enough for an action: check its pods, and the network to them'
    : (whyRestartWaits(shown?.restart) ?? 'no action of the policy fixes this kind of fault');
  return isRootOf(
    disturbance,
    incidentCase.incident?.spec.subject.workload.uid ?? workloadUidOf(incidentCase),
  )
    ? open('NoRemedy', noRemedy)
    : open('Inhibited', elsewhere);
};

/** Why nothing is done must agree with the cause that is shown, which the analysis alone may not have found. */
const whyNoUndo = (
  { assessment: { weighing, doubt } }: CaseReportInput,
  shown: IncidentDiagnosis | null,
): Standing | undefined => {
  if (shown === null) return undefined;
  if (doubt === 'Change') return open('NotConfident', unconfirmedText(shown.doubt));
  if (!blamesEdit(shown)) return undefined;
  const matchesWeighedFault =
    weighing?.place === shown.cause?.name && weighing?.fault.kind === shown.cause?.kind;
  return matchesWeighedFault
    ? undefined
    : open('NoRemedy', 'no action of the policy undoes this change');
};

const UNSUCCESSFUL: ReadonlySet<string> = new Set(['Failed', 'Undone', 'Inconclusive']);

const isStoppedTrial = ({ spec, status }: HealingAction): boolean =>
  spec.trial !== undefined && (status?.trial?.stop !== undefined || status?.phase === 'Undone');

/** After a rule has failed, only these refusals of the next step are waited out without calling anybody. */
const BRIEF = ['Cooldown', 'FactMissing', 'StaleData', 'TargetBusy', 'TargetChanged', 'WarmingUp'];

/**
 * These last for hours, and the trigger of a rule may measure no harm that would call somebody. A wait for
 * `maxConcurrent` has the reason of a budget, but no `until`.
 */
const isUsedUp = ({ reason, until }: Refusal): boolean =>
  reason === 'BreakerOpen' || (reason === 'BudgetExhausted' && until !== undefined);

const withStep = (input: CaseReportInput): Standing => {
  const { incident, actions, refusal, isLive, hasLiveRule, nowMs } = input;
  if (refusal === null) return open('Detected', 'Homeostat is preparing a fix');
  const { reason } = refusal;
  const last = actions.at(-1);
  const hasRuleFailed =
    reason === 'Ineffective' ||
    (last?.spec.rule && UNSUCCESSFUL.has(phaseOf(last)) && reason !== 'Scaling');
  if ((hasRuleFailed && !BRIEF.includes(reason)) || (hasLiveRule && isUsedUp(refusal)))
    return { state: 'Escalated', keepsTrying: true, ...refused(refusal) };
  const isEscalated = reason === 'Recurrence' || (isLive && needsUserNow(incident, reason, nowMs));
  return { state: isEscalated ? 'Escalated' : 'Open', ...refused(refusal) };
};

const withSymptom = (
  input: CaseReportInput,
  incidentCase: IncidentCase,
  shown: IncidentDiagnosis | null,
): Standing => {
  const { incident, actions, ladder } = input;
  if (ladder === 'observed') return open('Observed', 'mode Observe: nothing is done');
  if (ladder === 'step') return withStep(input);
  const last = actions.at(-1);
  const { workload } = incident.spec.subject;
  if (!last && isOnlyWatched(workload) && workload.uid === workloadUidOf(incidentCase))
    return open('NoRemedy', whyOnlyWatched(workload));
  const idle = whyNoUndo(input, shown) ?? whyNoStep(incidentCase, shown);
  if (last?.status === undefined) return idle;
  const { phase, reason = phase, message = '', suspension } = last.status;
  if (suspension?.reason === 'Redeployed')
    return { state: 'Escalated', reason: suspension.reason, message: suspension.message };
  // An escalation is final, and a change that can be undone may yet be found.
  if (isStoppedTrial(last)) return open(reason, message);
  if (UNSUCCESSFUL.has(verifiedPhase(last.status)))
    return {
      state: 'Escalated',
      reason,
      message: `no step is left after the ${describeAction(last)}: ${message}`,
      // Another trigger, or a bad release, must still get its fix.
      ...((last.spec.rule || reason === 'OwnedByController') && { keepsTrying: true }),
    };
  return phase === 'Simulated' || phase === 'Rejected'
    ? open(reason, `${describeAction(last)}: ${message}`)
    : idle;
};

/** @param shown the diagnosis in the Incident, which the message must agree with */
const standingOf = (input: CaseReportInput, shown: IncidentDiagnosis | null): Standing => {
  const { incident, incidentCase, actions } = input;
  const record = actions.findLast(isOpen);
  if (
    record !== undefined &&
    (input.supersededBy === undefined || phaseOf(record) !== 'Verifying')
  ) {
    const reason = phaseOf(record);
    const notice = noticeOf(record, incident.status?.gitBaseline);
    const progress = [`the ${describeAction(record)} is in progress`, notice];
    return isAwaitingApproval(record)
      ? {
          ...open(reason, record.status?.message ?? ''),
          blockedUntil: record.status?.approval?.blockedUntil,
          leaderToMove: record.status?.approval?.leaderToMove,
        }
      : { state: 'Mitigating', reason, message: progress.filter(Boolean).join('; ') };
  }
  if (incidentCase === null) return withoutSymptom(input);
  const cause = incidentCase.causedBy ?? incidentCase.incident;
  if (cause === null) return open('Detected', 'the root cause appears to be in another workload');
  const { uid, namespace, name } = cause.metadata;
  return uid === incident.metadata.uid
    ? withSymptom(input, incidentCase, shown)
    : { state: 'Open', ...inhibitedBy(cause), foldedInto: `${namespace}/${name}` };
};

const causeOf = (diagnosis: IncidentDiagnosis) => {
  const { cause, doubt, evidence } = diagnosis;
  const seen = evidence[0]?.text ?? '';
  if (cause === undefined || (cause.percent === 0 && doubt !== undefined))
    return { type: 'Unknown', summary: `The cause is not known: ${seen}` };
  const { name, kind } = cause;
  const fact = factAbout(name, evidence[0]);
  return doubt === undefined
    ? {
        type: kind,
        summary: placeText(diagnosis, fact) ?? `The cause is ${faultText(cause)}: ${fact}`,
      }
    : {
        type: 'Unknown',
        summary: `The cause is not confirmed. The first suspect is ${name} (${kindText(cause)}): ${fact}`,
      };
};

/** Ends the message of an Incident with the admission, and with how to bring the release back. */
const withMistake = (
  message: string,
  rollback: HealingAction | undefined,
  isHelmRelease: boolean,
): string => {
  if (rollback === undefined) return message.slice(0, MAX_MESSAGE);
  const { undoCommand } = rollback.spec;
  const advice =
    undoCommand === undefined || (isHelmRelease && takesFields(undoCommand))
      ? 'deploy it again'
      : `run: ${undoCommand}`;
  const admission = `; the rollback did not help, so the release was not the cause. To bring it back, ${advice}`;
  return message.slice(0, MAX_MESSAGE - admission.length) + admission;
};

/** An escalation lasts until the fault is over. That of an overdue suspension is ended by the suspension controller. */
const withHistory = (standing: Standing, before: Partial<IncidentStatus>): Standing => {
  const { reason = standing.reason, message = '', occurrences } = before;
  if (isGivenUp(before) && (standing.state !== 'Resolved' || isSuspensionReason(reason)))
    return { state: 'Escalated', reason, message };
  const hasReturned = (occurrences?.count ?? 1) > 1;
  return standing.state === 'Open' && hasReturned ? { ...standing, state: 'Flapping' } : standing;
};

/** `lastSeenAt` alone is worth a write this often. */
const SEEN_MS = 300_000;

const countsOf = (input: CaseReportInput, isWrittenAnyway: boolean) => {
  const { incident, incidentCase, containers, workloadActions: actions, nowMs } = input;
  const showing = (incidentCase?.symptoms ?? []).flatMap(({ subject }) =>
    containers.filter(
      ({ pod, container }) => pod.uid === subject.pod.uid && container.name === subject.container,
    ),
  );
  const isShowing = incidentCase?.symptoms.some(isOutage) === true;
  const counts = countOccurrences({ incident, containers, showing, isShowing, actions, nowMs });
  const before = incident.status?.occurrences;
  const isDue =
    isWrittenAnyway ||
    areCountsDue(before, counts.occurrences, nowMs) ||
    Date.parse(counts.occurrences.lastSeenAt) - Date.parse(before?.lastSeenAt ?? '') >= SEEN_MS;
  return isDue ? counts : {};
};

/** A message in which only the numbers change is not worth a write. */
const messageOf = (
  standing: Standing,
  { incident, incidentCase, actions }: CaseReportInput,
): string => {
  const { state, reason, message: stored = '' } = incident.status ?? {};
  const isKept = keepsReason(incident.status) && standing.message === stored;
  if (isKept || (isGivenUp(incident.status) && standing.state === state)) return stored;
  const message = withMistake(
    standing.message,
    needlessRollback(actions, incidentCase),
    isDeployedByHelm(incident.status),
  );
  const isUnchanged =
    reason === standing.reason &&
    !actions.some((each) => isOpen(each) || isSuspending(each)) &&
    withoutNumbers(stored) === withoutNumbers(message);
  return isUnchanged ? stored : message;
};

const ownReport = (input: CaseReportInput): IncidentReport => {
  const { incident, incidentCase, assessment } = input;
  const { reportedCause: diagnosis, stage, weighing, changes, deploy, unknownChanges } = assessment;
  const before: Partial<IncidentStatus> = incident.status ?? {};
  const { namespace } = incident.metadata;
  const finding =
    incidentCase !== null && isFinding(incidentCase) ? incidentCase.symptoms[0] : null;
  const symptoms = incidentCase && symptomsIn(namespace, incidentCase);
  const findings = symptoms?.flatMap(({ concurrency = [] }) => concurrency) ?? [];
  const standing = withHistory(standingOf(input, (weighing && diagnosis) ?? null), before);
  return {
    problems: input.problems,
    supersededBy: input.supersededBy,
    ...runbookUrlIn(symptoms),
    evidence: before.evidence ?? symptoms?.slice(0, 4).map(evidenceRow),
    concurrency: updateConcurrency(namespace, before.concurrency, findings, stage === 'settled'),
    outage: withReplicas(
      outageStatus(namespace, incidentCase, input.before.outage),
      input.before.outage,
      input.availability,
    ),
    suspension: suspensionOf(input.actions, before.gitBaseline),
    foldedInto: incidentCase === null ? input.before.foldedInto : undefined,
    ...standing,
    message: messageOf(standing, input),
    ...(diagnosis && { cause: causeOf(diagnosis) }),
    diagnosis,
    ...(weighing && { changes, deploy, unknownChanges }),
    ...(finding && { cause: causeOfFinding(finding, before.cause) }),
    ...countsOf(input, before.reason !== standing.reason),
  };
};

/** Computes the report on an Incident that is not Resolved. One whose symptoms follow from a leak joins its Incident. */
export const caseReport = (input: CaseReportInput): IncidentReport => {
  const { incident, incidentCase, actions } = input;
  const covering = incidentCase?.incident;
  const followsLeak =
    covering?.metadata.namespace === incident.metadata.namespace && isLeak(covering);
  return followsLeak && !actions.some(isOpen) ? mergedInto(covering.metadata) : ownReport(input);
};
