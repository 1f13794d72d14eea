// SPDX-License-Identifier: Apache-2.0
/**
 * What is known about the fault of one Incident. Each pass derives it from the last, the planner and the guards read it,
 * and the status shows it. Pure.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../../api/incident.ts';
import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import type { Cause, RestartVerdict } from '../../../../base/domain/cause.ts';
import type { WeighedChange } from '../../../../base/domain/changes/verdict.ts';
import type { UnixMs } from '../../../../base/domain/clock.ts';
import { subjectKey } from '../../../../base/domain/evidence.ts';
import type { CauseVerdict } from '../../../../base/domain/release.ts';
import { checkObjects, type Decision, decide } from '../causes/checks.ts';
import { failsSoundProbe } from '../causes/leads.ts';
import { causeIn } from '../causes/ranking.ts';
import type { Surroundings } from '../causes/surroundings.ts';
import { concluded } from '../changes/concluded.ts';
import { unloggedLead, verdictsOnLeads, withUnlogged } from '../changes/leads.ts';
import { isNewConfigMap } from '../changes/rows.ts';
import type { Weighing } from '../changes/weighing.ts';
import { type FaultCase, isFinding, namespaceOf } from '../faults/cases.ts';
import type { Update } from '../grouping/update.ts';
import type { Limits } from '../limits/shortage.ts';
import type { AdviceFacts } from './advice.ts';
import { diagnose, withSteadyValues, withVictims } from './diagnosis.ts';
import { withError } from './evidence.ts';
import { heldUntil, isOfEdit } from './hold.ts';
import { type Listing, listingOf } from './listing.ts';
import { withRollbacks } from './release.ts';
import { type Stage, stageOf } from './stage.ts';

/** The part of an assessment that outlasts its pass, and its leader. */
export interface Findings extends Listing {
  /** The cause, with its evidence. A deadlock needs none. */
  readonly diagnosis: IncidentDiagnosis | undefined;
}

export interface Assessment extends Findings {
  readonly stage: Stage;
  /** Of this pass, whereas `diagnosis` may be held. Missing while there is no fault to diagnose. */
  readonly decision: Decision | undefined;
  /** What is not confirmed: where the fault is, that the last release caused it, or what the changes suggest. */
  readonly doubt: 'Place' | 'Release' | 'Change' | undefined;
  /** The leads that this process could undo, with their newest verdicts, the likeliest first. */
  readonly suspects: readonly WeighedChange[];
  /** Set while the last release of the cause is a suspect. */
  readonly releaseVerdict: CauseVerdict['verdict'] | undefined;
  /** Missing while there is no fault to diagnose. */
  readonly weighing: Weighing | undefined;
  readonly shortages: Limits;
}

/** What one pass has gathered for an Incident. */
export interface AssessmentInput
  extends Pick<AdviceFacts, 'podsOf'>,
    Pick<Assessment, 'weighing' | 'shortages'> {
  readonly update: Update;
  readonly around: Surroundings;
  /** The HealingActions of its newest occurrence, oldest first. */
  readonly actions: readonly HealingAction[];
  readonly verdict: CauseVerdict | undefined;
  readonly nowMs: UnixMs;
}

/** The input of the planner. */
export interface AssessedCase extends FaultCase {
  readonly assessment: Assessment;
  /** What an action may rely on. An outage or a log is no part of it. */
  readonly cause: Cause | null;
}

/** For a new leader. A reopened Incident has no diagnosis, but still lists the changes of its last occurrence. */
export const restored = (status: IncidentStatus | undefined): Findings => {
  if (status?.diagnosis === undefined) return { diagnosis: undefined, leads: [] };
  const { diagnosis, changes, deploy, unknownChanges } = status;
  const leads = changes?.filter(({ suspect, type }) => suspect || type === 'Secret') ?? [];
  return { diagnosis, changes, deploy, unknownChanges, leads: leads.map(unloggedLead) };
};

/** Unlike `suspects`, these include the changes that only an earlier leader has seen. */
export const suspectRows = ({ leads }: Findings): readonly IncidentChange[] =>
  leads.flatMap(({ row }) => (row.suspect ? row : []));

/** The advice follows the pods, which change while the cause stays. That on a statement or an edit refers to its evidence. */
const advising = (
  shown: IncidentDiagnosis,
  current: IncidentDiagnosis,
  { conclusion }: Weighing,
): IncidentDiagnosis =>
  current.cause?.name === shown.cause?.name &&
  current.cause?.kind === shown.cause?.kind &&
  (current.doubt === undefined) === (shown.doubt === undefined) &&
  shown.cause?.kind !== 'SlowQuery' &&
  (!isOfEdit(shown) || conclusion.cause !== undefined)
    ? current
    : shown;

const findingsOf = (
  input: AssessmentInput,
  previous: Findings,
  stage: Stage,
): Findings & Pick<Assessment, 'decision'> => {
  const [{ update, weighing }, last] = [input, previous.diagnosis];
  if (update.found === null || isFinding(update.found) || weighing === undefined)
    return { ...previous, decision: undefined };
  const { namespace } = update.incident.metadata;
  const found = checkObjects(namespace, update.found);
  const decision = decide(namespace, found, input);
  const current = diagnose(namespace, found, input, decision);
  const endsHold =
    last && heldUntil({ ...input, diagnosis: last, leads: previous.leads, found, weighing, stage });
  const isHeld = last && endsHold && !endsHold(current);
  const shown = isHeld
    ? withError(last, current)
    : withSteadyValues(current, stage === 'acting' ? undefined : last, found);
  const { advice, nextStep } = advising(shown, current, weighing);
  const diagnosis = {
    ...withVictims(namespace, found, [shown, last, current], update.coinciding),
    advice,
    ...(nextStep && { nextStep }),
  };
  const isSameCause =
    shown.cause?.name === last?.cause?.name && shown.cause?.kind === last?.cause?.kind;
  const leads = isHeld ? previous.leads : withUnlogged(weighing, isSameCause ? previous.leads : []);
  return { diagnosis, decision, ...listingOf(diagnosis, leads, weighing, previous) };
};

const doubtOf = (
  diagnosis: IncidentDiagnosis | undefined,
  weighing: Weighing | undefined,
): Assessment['doubt'] => {
  if (diagnosis?.doubt === undefined) return undefined;
  if (isOfEdit(diagnosis) || weighing?.conclusion.doubt) return 'Change';
  return diagnosis.release ? 'Release' : 'Place';
};

/** A probe that fails because of a backend needs no patch. */
const isProbeSound = (decision: Decision | undefined, fault: FaultCase | null): boolean => {
  if (decision?.leads) return failsSoundProbe(decision.leads);
  const changed = decision?.check === 'Change' && decision.found?.suspects[0].party.workload;
  return Boolean(changed && fault?.symptoms.every((each) => subjectKey(each) !== changed.uid));
};

export const assess = (
  input: AssessmentInput,
  previous: Findings,
  stage = stageOf(input.update, previous.diagnosis, input.actions),
): Assessment => {
  const { actions, weighing, shortages } = input;
  const findings = findingsOf(input, previous, stage);
  const known = findings.diagnosis && withRollbacks(findings.diagnosis, actions);
  return {
    ...findings,
    diagnosis: known,
    stage,
    doubt: doubtOf(known, weighing),
    suspects: verdictsOnLeads(findings.leads, weighing?.weighed ?? []).filter(
      (each) => !isNewConfigMap(each),
    ),
    releaseVerdict:
      weighing && !weighing.conclusion.cause
        ? (known?.release?.verdict ?? weighing.fault.release)
        : undefined,
    weighing,
    shortages: isProbeSound(findings.decision, input.update.found)
      ? { ...shortages, reached: shortages.reached.filter(({ type }) => type !== 'Probe') }
      : shortages,
  };
};

export const assessedCase = (found: FaultCase, assessment: Assessment): AssessedCase => {
  const { weighing } = assessment;
  const disturbance = weighing?.conclusion.overrules
    ? concluded(found.disturbance, weighing)
    : found.disturbance;
  return {
    ...found,
    assessment,
    disturbance,
    cause: disturbance && causeIn(namespaceOf(found), disturbance),
  };
};

/** The pods of a trial would change the verdict that has led to it. */
export const withRestart = (own: Assessment, restart: RestartVerdict | undefined): Assessment => {
  const { diagnosis, stage } = own;
  if (!diagnosis || !restart || (stage === 'settled' && restart.verdict === 'Wait')) return own;
  return {
    ...own,
    diagnosis: { ...diagnosis, restart: { verdict: restart.verdict, check: restart.check } },
  };
};
