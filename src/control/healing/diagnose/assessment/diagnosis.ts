// SPDX-License-Identifier: Apache-2.0
/**
 * Puts a `Decision` into the form of `status.diagnosis`, with its evidence, victims and advice. This is wording only:
 * nothing here changes which cause was decided.
 */

import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../../api/incident-diagnosis.ts';
import type { Advice } from '../../../../base/domain/diagnosis/advice.ts';
import {
  type Disturbance,
  isSure,
  percentOf,
  type Suspect,
  type Victim,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import {
  beganAtMs,
  type Evidence,
  observationIn,
} from '../../../../base/domain/evidence/evidence.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import { withoutNumbers } from '../../../../kubernetes/client/write-status.ts';
import { adviceFields } from '../../../incidents/text/advice.ts';
import { podOfLead } from '../causes/leads.ts';
import { adviceOnCause, adviceOnStop, firstCheck } from '../changes/advice.ts';
import type { Weighing } from '../changes/weighing.ts';
import { symptomsIn } from '../faults/cases.ts';
import { outagesIn } from '../faults/outages.ts';
import type { Decision, IncidentCase } from '../model.ts';
import { type AdviceFacts, adviceFor, adviceOnLead, adviceOnProbe } from './advice.ts';
import { clause, evidenceFor, identityOf, uniqueBy } from './evidence.ts';
import { worstImpact } from './impact.ts';

/** A change of the cause's probability by fewer percentage points than this is not worth a write. */
const STEADY_PERCENT = 10;

const suspectRow = (suspect: Suspect) => ({
  name: suspect.party.name.slice(0, MAX.name),
  ...(suspect.party.workload && { workloadUid: suspect.party.workload.uid }),
  kind: suspect.kind,
  percent: percentOf(suspect),
  ...(suspect.isFact && { fact: true }),
});

const detailsOf = ({ errorClass }: Suspect, decision: Decision) => {
  const pod = podOfLead(decision);
  return { ...(errorClass && { errorClass }), ...(pod && { pod }) };
};

const otherSuspectRow = (suspect: Suspect) => {
  const [sign] = suspect.signs;
  return {
    ...suspectRow(suspect),
    ...(sign && { evidence: clause(sign.text) }),
    ...(sign?.observed?.subject === suspect.party.name && { observed: clause(sign.observed.fact) }),
  };
};

const victimRow = ({ party, through, text }: Victim) => ({
  name: party.name.slice(0, MAX.name),
  ...(party.workload && { workloadUid: party.workload.uid }),
  through: through.slice(0, MAX.name),
  suffers: text.slice(0, MAX.text),
});

const symptomRow = ({ subject, detector }: Evidence) => ({
  workload: `${subject.pod.namespace}/${subject.workload?.name}`,
  detector,
});

const coincidingRow = (symptom: Evidence, through: string) => {
  const { workload } = symptom.subject;
  const name = workload?.name ?? '';
  const suffers = clause(
    `began at the same time, and a dependency links the two: ${observationIn(symptom).fact}`,
  );
  return { name, workloadUid: workload?.uid, through, suffers };
};

const uniqueSymptoms = (rows: IncidentDiagnosis['symptoms']) =>
  uniqueBy(rows, ({ workload, detector }) => `${workload} ${detector}`, MAX.rows);

/** Says why the first suspect is not confirmed as the root cause. Returns `null` if it is confirmed. */
export const doubtAbout = (disturbance: Disturbance | null): string | null => {
  if (disturbance === null) return 'no other telemetry points to a root cause';
  if (isSure(disturbance)) return null;
  return disturbance.doubt ?? 'the evidence does not single out one suspect';
};

/** Returns whether the cause is an edit of a setting or of the number of replicas. */
export const blamesEdit = (diagnosis: IncidentDiagnosis | undefined): boolean =>
  diagnosis?.cause?.kind === 'Configuration' || diagnosis?.cause?.kind === 'Scaling';

/** What is known of a case besides its symptoms. */
interface Context {
  readonly podsOf?: AdviceFacts['podsOf'];
  readonly verdict?: CauseVerdict | undefined;
  readonly weighing?: Weighing | undefined;
}

const adviceOf = (
  namespace: string,
  incidentCase: IncidentCase,
  shown: { readonly suspects: readonly Suspect[]; readonly isConfirmed: boolean },
  { podsOf = () => null, weighing }: Context,
): Advice => {
  const { conclusion = {}, suspects: suspectChanges = [] } = weighing ?? {};
  // A release may only have run into an outage that it did not cause, such as a full quota. The case then has no
  // `outage`, because that is not its reported cause, so the outage is taken from the symptoms for its advice.
  const releaseMetOutage = suspectChanges.some(({ check }) => check === 'ReleaseMetReason');
  const outage = releaseMetOutage
    ? outagesIn(namespace, incidentCase)[0]?.outage
    : incidentCase.outage;
  // The advice on a change goes before that on the suspects, because it names the very object to fix.
  const mayBeIntended = outage?.reason === 'ResponsesStopped' || (outage?.shift && outage.object);
  const stopAdvice = mayBeIntended ? adviceOnStop(weighing) : undefined;
  const changeAdvice = stopAdvice ?? adviceOnCause(conclusion);
  if (changeAdvice) return changeAdvice;
  return adviceFor(shown.suspects, shown.isConfirmed, {
    symptoms: symptomsIn(namespace, incidentCase),
    podsOf: (workload) => (workload.namespace === namespace ? podsOf(workload) : null),
    ofOutage: outage?.advice,
    firstCheck: firstCheck(conclusion),
  });
};

/**
 * Builds `status.diagnosis` from the decision of this pass.
 * @param namespace of the Incident; text from other namespaces is omitted
 */
export const describeDecision = (
  namespace: string,
  incidentCase: IncidentCase,
  decision: Decision,
  context: Context = {},
): IncidentDiagnosis => {
  const { symptoms } = incidentCase;
  const { fault: disturbance, release, check } = decision;
  const suspects = (disturbance?.suspects ?? []).filter(
    (each, index) => index === 0 || percentOf(each) > 0,
  );
  const [cause, ...others] = suspects;
  const doubt = doubtAbout(disturbance);
  const advice =
    adviceOnProbe(decision) ??
    adviceOnLead(decision) ??
    adviceOf(namespace, incidentCase, { suspects, isConfirmed: doubt === null }, context);
  return {
    since: timeText(disturbance?.onsetMs ?? beganAtMs(symptoms[0])),
    ...(cause && { cause: { ...suspectRow(cause), ...detailsOf(cause, decision) } }),
    check,
    ...(doubt !== null && { doubt: doubt.slice(0, MAX.text) }),
    ...(release && { release }),
    others: others.slice(0, MAX.others).map(otherSuspectRow),
    chain: (disturbance?.victims ?? []).map(victimRow),
    evidence: evidenceFor(cause, symptomsIn(namespace, incidentCase)),
    symptoms: uniqueSymptoms(symptoms.map(symptomRow)),
    ...adviceFields(advice),
  };
};

/** Identifies what a diagnosis says about the cause, without its measured values. */
const causeKeyOf = ({ cause, release, doubt = '' }: IncidentDiagnosis): string =>
  [
    cause?.name,
    cause?.kind,
    cause?.errorClass,
    cause?.pod,
    release?.template,
    release?.check,
    withoutNumbers(doubt),
  ].join('/');

/**
 * Returns the last diagnosis if the current one adds no fact. Measured values change in every pass, which is not worth
 * a write.
 */
export const withSteadyValues = (
  current: IncidentDiagnosis,
  last: IncidentDiagnosis | undefined,
  { outage }: IncidentCase,
): IncidentDiagnosis => {
  if (last === undefined) return current;
  const factsOf = (diagnosis: IncidentDiagnosis) => [
    causeKeyOf(diagnosis),
    ...diagnosis.evidence.map(identityOf),
    // The numbers of an outage are counts of pods, so a change in them is a new fact.
    outage && diagnosis.evidence[0]?.text,
  ];
  const knownFacts = factsOf(last);
  const addsFact = factsOf(current).some((fact) => !knownFacts.includes(fact));
  const drift = Math.abs((current.cause?.percent ?? 0) - (last.cause?.percent ?? 0));
  return drift < STEADY_PERCENT && !addsFact ? last : current;
};

/**
 * Completes the first of the diagnoses with the worst impact so far, and with every workload that the same cause has
 * affected according to any of them.
 * @param coinciding faults of other workloads that began at the same time
 */
export const withVictims = (
  namespace: string,
  incidentCase: IncidentCase,
  [shown, ...others]: readonly [IncidentDiagnosis, ...(IncidentDiagnosis | undefined)[]],
  coinciding: readonly IncidentCase[] = [],
): IncidentDiagnosis => {
  const diagnoses = [shown, ...others].filter((each) => each !== undefined);
  const withSameCause = diagnoses.filter(({ cause }) => cause?.name === shown.cause?.name);
  const causeName = shown.cause?.name ?? incidentCase.symptoms[0].subject.workload?.name ?? '';

  const coincidingSymptoms = coinciding.map(({ symptoms }) => symptoms[0]);
  const coincidingVictims = coincidingSymptoms
    .map((symptom) => coincidingRow(symptom, causeName))
    .filter(({ name }) => name !== causeName);
  const knownVictims = withSameCause.flatMap((each) => each.chain);
  const chain = uniqueBy([...knownVictims, ...coincidingVictims], ({ name }) => name, MAX.rows);

  const reportedImpact = diagnoses.find((each) => each.impact)?.impact;
  const impact = worstImpact(symptomsIn(namespace, incidentCase), chain, reportedImpact);
  return {
    ...shown,
    ...(impact && { impact }),
    chain,
    symptoms: uniqueSymptoms([
      ...withSameCause.flatMap(({ symptoms }) => symptoms),
      ...coincidingSymptoms.map(symptomRow),
    ]),
  };
};
