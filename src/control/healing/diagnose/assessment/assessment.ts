// SPDX-License-Identifier: Apache-2.0
/**
 * Assembles the `Assessment` of an Incident from what the steps of pass.ts have decided: it adds the advice, the victims
 * and the list of changes. Nothing here changes the cause.
 */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../../api/incident.ts';
import type { IncidentChange } from '../../../../api/incident-changes.ts';
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { failsSoundProbe } from '../causes/leads.ts';
import {
  unloggedLead,
  verdictsOnLeads,
  withoutCoincidences,
  withUnlogged,
} from '../changes/leads.ts';
import type { Weighing } from '../changes/weighing.ts';
import { isFinding } from '../faults/cases.ts';
import type { Update } from '../grouping/update.ts';
import type {
  Assessment,
  Decision,
  Fault,
  Findings,
  IncidentCase,
  Stage,
  Surroundings,
} from '../model.ts';
import type { AdviceFacts } from './advice.ts';
import { blamesEdit, withSteadyValues, withVictims } from './diagnosis.ts';
import { withError } from './evidence.ts';
import { listingOf } from './listing.ts';

/** What one pass has read for one Incident. */
export interface AssessmentInput
  extends Pick<AdviceFacts, 'podsOf'>,
    Pick<Assessment, 'weighing' | 'shortages'> {
  readonly update: Update;
  /** The case of the update after `checkObjects`, so an outage may be its cause. */
  readonly reportedCase: IncidentCase | null;
  readonly around: Surroundings;
  /** The HealingActions of the Incident's newest occurrence, oldest first. */
  readonly actions: readonly HealingAction[];
  /** The verdict on the last release, if that is a suspect. */
  readonly verdict: CauseVerdict | undefined;
}

/** The input for an Incident that has a fault to diagnose. */
export interface FaultInput extends AssessmentInput {
  readonly reportedCase: IncidentCase;
  readonly weighing: Weighing;
}

/** False once the symptoms have ended, and for a concurrency finding, which names its own cause. */
export const hasFaultToDiagnose = (input: AssessmentInput): input is FaultInput =>
  input.reportedCase !== null && !isFinding(input.reportedCase) && input.weighing !== undefined;

/**
 * Restores the findings for a new leader. A reopened Incident has no diagnosis, so the changes that it still lists
 * from its last occurrence are ignored.
 */
export const findingsFromStatus = (status: IncidentStatus | undefined): Findings => {
  if (status?.diagnosis === undefined) return { reportedCause: undefined, leads: [] };
  const { diagnosis: reportedCause, changes, deploy, unknownChanges } = status;
  // A row without an operation is a Secret to check.
  const leads =
    changes?.filter((row) => row.suspect || (row.type === 'Secret' && !row.operation)) ?? [];
  return { reportedCause, changes, deploy, unknownChanges, leads: leads.map(unloggedLead) };
};

/**
 * Returns the suspect changes. Unlike `Assessment.suspects`, they include those that only an earlier leader has seen.
 */
export const suspectRows = ({ leads }: Findings): readonly IncidentChange[] =>
  leads.flatMap(({ row }) => (row.suspect ? row : []));

const isConfirmed = ({ doubt }: IncidentDiagnosis): boolean => doubt === undefined;

const haveSameCause = (one: IncidentDiagnosis, other: IncidentDiagnosis | undefined): boolean =>
  one.cause?.name === other?.cause?.name && one.cause?.kind === other?.cause?.kind;

/**
 * Returns whether the diagnosis that is shown, which may be an older one, can take the advice of this pass. That is
 * worth doing because advice names pods, which change while the cause stays.
 */
const fitsNewestAdvice = (
  shown: IncidentDiagnosis,
  current: IncidentDiagnosis,
  { conclusion }: Weighing,
): boolean => {
  if (!haveSameCause(shown, current)) return false;
  // A confirmed cause gets a fix as its advice, and one in doubt gets a check, so both must agree in that.
  if (isConfirmed(current) !== isConfirmed(shown)) return false;
  // The advice on a slow statement refers to the evidence that is shown, so the two must stay together.
  if (shown.cause?.kind === 'SlowQuery') return false;
  // The advice on an edit names that edit. If this pass no longer finds it, the new advice would say less.
  return !blamesEdit(shown) || conclusion.cause !== undefined;
};

interface Diagnoses {
  /** What this pass has decided. */
  readonly current: IncidentDiagnosis;
  /** The cause of the last pass, if the Incident keeps it. */
  readonly held: IncidentDiagnosis | undefined;
  readonly previous: Findings;
}

/** Completes the held or the current diagnosis with advice and victims, and lists the changes that go with it. */
export const findingsOf = (
  { current, held, previous }: Diagnoses,
  { update, reportedCase, weighing }: FaultInput,
  stage: Stage,
): Findings => {
  const { namespace } = update.incident.metadata;
  const last = previous.reportedCause;
  // Usually the last diagnosis is repeated while only its measured values differ, which saves a write. But an action is
  // recorded with the newest values, so then there is nothing to repeat.
  const repeatable = stage === 'acting' ? undefined : last;
  const shown = held
    ? withError(held, current)
    : withSteadyValues(current, repeatable, reportedCase);
  const { advice, nextStep } = fitsNewestAdvice(shown, current, weighing) ? current : shown;
  const reportedCause = {
    ...withVictims(namespace, reportedCase, [shown, last, current], update.coinciding),
    advice,
    ...(nextStep && { nextStep }),
  };
  // These are change leads: the suspect changes and Secrets. They belong to a cause, and are kept only with it.
  const earlierLeads = haveSameCause(shown, last) ? previous.leads : [];
  const leads = held
    ? previous.leads
    : withUnlogged(withoutCoincidences(weighing, shown), earlierLeads);
  return { reportedCause, ...listingOf(reportedCause, leads, weighing, previous) };
};

/** Says what the doubt of a diagnosis is about. Returns `undefined` if there is no doubt. */
const doubtOf = (
  diagnosis: IncidentDiagnosis | undefined,
  weighing: Weighing | undefined,
): Assessment['doubt'] => {
  if (diagnosis?.doubt === undefined) return undefined;
  if (blamesEdit(diagnosis) || weighing?.conclusion.doubt) return 'Change';
  return diagnosis.release ? 'Release' : 'Place';
};

/** Returns the verdict on the last release, unless the changes have named a cause, which then takes its place. */
const releaseVerdictOf = (
  diagnosis: IncidentDiagnosis | undefined,
  weighing: Weighing | undefined,
): Assessment['releaseVerdict'] => {
  if (weighing === undefined || weighing.conclusion.cause) return undefined;
  return diagnosis?.release?.verdict ?? weighing.fault.release;
};

/** Returns whether the probe fails because of a backend, in which case relaxing the probe is no fix. */
const isProbeSound = (decision: Decision | undefined, fault: Fault | null): boolean => {
  if (decision?.leads) return failsSoundProbe(decision.leads);
  // No leads were followed. A backend is still at fault if the cause is a change to a workload that has no symptom.
  if (decision?.check !== 'Change' || fault === null) return false;
  const changedWorkload = decision.fault?.suspects[0].party.workload;
  if (!changedWorkload) return false;
  return fault.symptoms.every((each) => subjectKey(each) !== changedWorkload.uid);
};

/** Adds what the planner and the report derive from the findings. */
export const assessmentOf = (
  findings: Findings & Pick<Assessment, 'decision'>,
  { reportedCase, weighing, shortages }: AssessmentInput,
  stage: Stage,
): Assessment => {
  const { reportedCause, leads, decision } = findings;
  return {
    ...findings,
    stage,
    doubt: doubtOf(reportedCause, weighing),
    suspects: verdictsOnLeads(leads, weighing?.weighed ?? []),
    releaseVerdict: releaseVerdictOf(reportedCause, weighing),
    weighing,
    // Without the shortage `Probe`, the planner does not propose to relax the probe.
    shortages: isProbeSound(decision, reportedCase)
      ? { ...shortages, reached: shortages.reached.filter(({ type }) => type !== 'Probe') }
      : shortages,
  };
};
