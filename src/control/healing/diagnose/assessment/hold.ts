// SPDX-License-Identifier: Apache-2.0
/**
 * The step of pass.ts that decides between the cause that an Incident already reports and the one that this pass has
 * decided. A fix destroys the evidence of its cause, and so does time. So a cause that was confirmed or acted on is
 * held until it expires, or until a pass finds something stronger. Its suspect changes are held with it.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isRefuted } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import { isCausedByChange, isShared } from '../../../../base/domain/diagnosis/fault.ts';
import { isOpen, isTrial } from '../../../../kubernetes/objects/healing-action.ts';
import { isApplied } from '../../../incidents/text/action.ts';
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
  if (verdicts.some(({ check }) => check === 'Outlasted')) return true;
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
 * Returns whether a held cause stays although it says only where the fault is, and not why. It can give way to a
 * lead, which is a hint from logs, probes or CPU time.
 */
const outweighsUnproven = (
  facts: HoldFacts,
  current: IncidentDiagnosis,
  applied: readonly HealingAction[],
): boolean => {
  const { held } = facts;
  const leadSaysWhy = restsOnLead(current.check) && !isCausedByChange(held.cause?.kind);
  if (applied.length > 0) {
    const fixHasFailed = applied.some(({ status }) => status?.reason === 'Ineffective');
    return !provesCause(current) && !(fixHasFailed && leadSaysWhy);
  }
  if (held.doubt !== undefined) return false;
  return !confirmsPlace(current) && !leadSaysWhy && !turnsOutToBeSymptom(facts, current);
};

/** Returns whether the held cause stays, given what this pass has decided. The first rule that applies decides. */
const outweighs = (facts: HoldFacts, current: IncidentDiagnosis): boolean => {
  const { held, reportedCase, stage, actions } = facts;
  if (stage === 'acting') return false;
  if (isFading(reportedCase.symptoms)) return true;
  // The check of a restarted backend decides by itself how long that explains its client.
  if (hasExpired(facts) || held.check === 'BackendRestarted') return false;

  const applied = stage === 'settled' ? actions.filter(isApplied) : [];
  // The pods of a trial are no evidence, and a fix is verified against the cause that led to it.
  if (applied.some((each) => isTrial(each) && isOpen(each))) return true;
  if (stage === 'settled' && provesCause(held)) return true;
  if (isSuspectOutOfReach(facts)) return !provesBadRelease(current);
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
