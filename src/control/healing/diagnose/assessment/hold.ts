// SPDX-License-Identifier: Apache-2.0
/**
 * The step of pass.ts that decides between the cause that an Incident already reports and the one that this pass has
 * decided. A fix destroys the evidence of its cause, and so does time. So a cause that was confirmed or acted on is
 * held until it expires, or until a pass finds something stronger. Its suspect changes, `heldLeads`, are held with it.
 * Those are change leads, and not the leads from logs, probes or CPU time that `restsOnLead` tests for.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isRefuted } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import { isCausedByChange, isShared } from '../../../../base/domain/diagnosis/fault.ts';
import { isOpen, isTrial, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { hasActed } from '../../../incidents/occurrences.ts';
import { type ChangeLead, verdictsOnLeads } from '../changes/leads.ts';
import { hasSameOnset } from '../changes/weighing.ts';
import { workloadUidOf } from '../faults/cases.ts';
import { isOutage } from '../faults/outages.ts';
import { isFading } from '../faults/problems.ts';
import type { Findings, Stage } from '../model.ts';
import type { FaultInput } from './assessment.ts';
import { blamesEdit } from './diagnosis.ts';

interface HoldFacts extends FaultInput {
  /** The reported cause of the last pass. */
  readonly held: IncidentDiagnosis;
  readonly heldLeads: readonly ChangeLead[];
  readonly stage: Stage;
}

type DiagnosisTest = (diagnosis: IncidentDiagnosis) => boolean;

const provesBadRelease: DiagnosisTest = ({ release }) => release?.verdict === 'Cause';

/**
 * Returns whether a diagnosis confirms where the fault is. `Silent` does not count: a callee looks silent for a while
 * after its pods are back, whatever took them away.
 */
const confirmsPlace: DiagnosisTest = ({ doubt, cause }) =>
  doubt === undefined && cause?.kind !== 'Silent';

/** Returns whether a diagnosis proves why the fault began, and not only where it is. */
const provesCause: DiagnosisTest = (diagnosis) =>
  isShared(diagnosis.cause?.kind) ||
  provesBadRelease(diagnosis) ||
  (blamesEdit(diagnosis) && diagnosis.doubt === undefined);

/**
 * Returns whether the held cause has expired: the harm has outlasted it, or a verdict on the same fault has cleared
 * one of its suspects.
 */
const hasExpired = ({ stage, held, heldLeads, weighing }: HoldFacts): boolean => {
  if (stage === 'refuted') return true;
  const verdicts = verdictsOnLeads(heldLeads, weighing.weighed);
  // A suspect change was undone, and the fault has gone on since.
  if (verdicts.some(({ check }) => check === 'Outlasted')) return true;
  // Any other verdict that clears a suspect counts only if it is about the same fault: confirmed, and with the same
  // onset. Evidence that is fading could clear a change wrongly.
  if (!verdicts.some(isRefuted) || !weighing.fault.isConfirmed) return false;
  return hasSameOnset(weighing, held);
};

/** The held cause is a release that the ranking no longer suspects, and pods of another template exist. */
const isReleaseBeingReplaced = ({ held, reportedCase, podsOf }: HoldFacts): boolean => {
  const { cause, release } = held;
  const suspects = reportedCase.disturbance?.suspects ?? [];
  const workload = suspects.find(({ party }) => party.name === cause?.name)?.party.workload;
  if (!release || !workload || suspects[0]?.release) return false;
  return (podsOf(workload) ?? []).some(({ facts }) => facts.templateHash !== release.template);
};

/**
 * This pass cannot evaluate the suspect change: the onset has left the window of the analysis, or only an earlier
 * leader has seen the edit.
 */
const isSuspectOutOfReach = ({ held, heldLeads, weighing }: HoldFacts): boolean => {
  const suspects = heldLeads.filter(({ row }) => row.suspect);
  if (suspects.length === 0) return false;
  if (!hasSameOnset(weighing, held)) return true;
  const isUnlogged = (lead: ChangeLead) => verdictsOnLeads([lead], weighing.weighed).length === 0;
  return blamesEdit(held) && suspects.some(isUnlogged);
};

/**
 * Returns whether the held crash or outage has turned out to be only a symptom of a change, or of an unknown cause.
 */
const turnsOutToBeSymptom = (
  { held, reportedCase }: HoldFacts,
  { check, cause }: IncidentDiagnosis,
): boolean => {
  if (cause === undefined || held.cause?.workloadUid !== workloadUidOf(reportedCase)) return false;
  if (!['Crash', 'Unavailable', 'Silent'].includes(held.cause.kind)) return false;
  return check === 'Change' || (check === 'NotKnown' && reportedCase.symptoms.some(isOutage));
};

/**
 * Returns whether a held cause stays although it says only where the fault is, and not why. It can give way to a lead,
 * which is a hint from logs, probes or CPU time.
 * @param applied the fixes that were applied for the held cause
 */
const outweighsUnproven = (
  facts: HoldFacts,
  current: IncidentDiagnosis,
  applied: readonly HealingAction[],
): boolean => {
  const { held } = facts;
  const leadSaysWhy = restsOnLead(current.check) && !isCausedByChange(held.cause?.kind);
  // A fix has changed the evidence, so only a proof replaces the cause. If the fix has failed, a lead is enough.
  if (applied.length > 0) {
    const fixHasFailed = applied.some(({ status }) => status?.reason === 'Ineffective');
    return !provesCause(current) && !(fixHasFailed && leadSaysWhy);
  }
  // A cause that was neither confirmed nor acted on is not held.
  const wasConfirmed = held.doubt === undefined;
  if (!wasConfirmed) return false;
  // A confirmed cause stays until this pass confirms one too, or finds out more about why the workload fails.
  return !confirmsPlace(current) && !leadSaysWhy && !turnsOutToBeSymptom(facts, current);
};

/** Returns whether the held cause stays, given what this pass has decided. The first rule that applies decides. */
const outweighs = (facts: HoldFacts, current: IncidentDiagnosis): boolean => {
  const { held, reportedCase, stage, actions } = facts;
  // An action is being recorded, and must have the diagnosis that it was planned on.
  if (stage === 'acting') return false;
  // The harm has stopped, so this pass has only the remains of the evidence.
  if (isFading(reportedCase.symptoms)) return true;
  // While the harm goes on, `BackendRestarted` is not held. That check stops applying once the client has failed for
  // longer than the restart explains, and holding its result would hide that.
  if (hasExpired(facts) || held.check === 'BackendRestarted') return false;

  const applied = stage === 'settled' ? actions.filter(hasActed) : [];
  // While a trial runs, its new pods distort the evidence. It must also be verified against the cause that led to it.
  if (applied.some((each) => isTrial(each) && isOpen(each))) return true;
  // A trial stops its pod before its record says so.
  if (actions.some((each) => isTrial(each) && phaseOf(each) === 'Executing')) return true;
  // A proven cause that has led to an action stays, whatever this pass finds.
  if (stage === 'settled' && provesCause(held)) return true;
  // This pass cannot see the suspect change, so its silence means nothing. Only a proven bad release counts.
  if (isSuspectOutOfReach(facts)) return !provesBadRelease(current);
  // A proof gives way only to another proof. So does a release whose evidence disappears with its pods.
  if (provesCause(held) || isReleaseBeingReplaced(facts)) return !provesCause(current);

  return outweighsUnproven(facts, current, applied);
};

/** Returns the cause of the last pass if the Incident keeps it; `undefined` if `current` takes its place. */
export const holdEarlierCause = (
  current: IncidentDiagnosis,
  { reportedCause: held, leads: heldLeads }: Findings,
  input: FaultInput,
  stage: Stage,
): IncidentDiagnosis | undefined =>
  held && outweighs({ ...input, held, heldLeads, stage }, current) ? held : undefined;
