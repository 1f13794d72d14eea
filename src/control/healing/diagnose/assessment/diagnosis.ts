// SPDX-License-Identifier: Apache-2.0
/**
 * Puts a `Decision` into the form of `status.diagnosis`, with its evidence, victims and advice. This is wording only:
 * nothing here changes which cause was decided. Pure.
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
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { SURE } from '../../../../base/domain/diagnosis/fault.ts';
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
import { type AdviceFacts, adviceFor, adviceOnLead } from './advice.ts';
import { clause, evidenceFor, identityOf } from './evidence.ts';
import { worstImpact } from './impact.ts';

/** A probability that moves by less is not written again. */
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

const symptomRow = ({ subject, detector }: Evidence) => ({
  workload: `${subject.pod.namespace}/${subject.workload?.name}`,
  detector,
});

const unlinkedRow = (symptom: Evidence, through: string) => {
  const { workload } = symptom.subject;
  const name = workload?.name ?? '';
  const suffers = clause(
    `began at the same time, and a dependency links the two: ${observationIn(symptom).fact}`,
  );
  return { name, workloadUid: workload?.uid, through, suffers };
};

const uniqueBy = <T>(rows: readonly T[], keyOf: (row: T) => string, max: number): T[] =>
  [...Map.groupBy(rows, keyOf).values()].flatMap((same) => same.slice(0, 1)).slice(0, max);

const uniqueSymptoms = (rows: IncidentDiagnosis['symptoms']) =>
  uniqueBy(rows, ({ workload, detector }) => `${workload} ${detector}`, MAX.rows);

/** Says why the first suspect is not confirmed as the root cause; `null`: it is. */
export const doubtAbout = (disturbance: Disturbance | null): string | null => {
  if (disturbance === null) return 'no other telemetry points to a root cause';
  if (isSure(disturbance)) return null;
  return disturbance.doubt ?? `no suspect has a probability of ${100 * SURE} % or more`;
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
  const { conclusion = {}, suspects = [] } = weighing ?? {};
  const isReasonFirst = suspects.some(({ check }) => check === 'ReleaseMetReason');
  const outage = isReasonFirst
    ? outagesIn(namespace, incidentCase)[0]?.outage
    : incidentCase.outage;
  return (
    (outage?.reason === 'ResponsesStopped' ? adviceOnStop(weighing) : undefined) ??
    adviceOnCause(conclusion) ??
    adviceFor(shown.suspects, shown.isConfirmed, {
      symptoms: symptomsIn(namespace, incidentCase),
      podsOf: (workload) => (workload.namespace === namespace ? podsOf(workload) : null),
      ofOutage: outage?.advice,
      firstCheck: firstCheck(conclusion),
    })
  );
};

/** @param namespace of the Incident; text from other namespaces is omitted */
export const describeDecision = (
  namespace: string,
  incidentCase: IncidentCase,
  decision: Decision,
  context: Context = {},
): IncidentDiagnosis => {
  const { symptoms } = incidentCase;
  const { fault: disturbance, release, check } = decision;
  const suspects = (disturbance?.suspects ?? []).filter(
    (each, at) => at === 0 || percentOf(each) > 0,
  );
  const [cause, ...others] = suspects;
  const doubt = doubtAbout(disturbance);
  const advice =
    adviceOnLead(decision) ??
    adviceOf(namespace, incidentCase, { suspects, isConfirmed: doubt === null }, context);
  return {
    since: timeText(disturbance?.onsetMs ?? beganAtMs(symptoms[0])),
    ...(cause && { cause: { ...suspectRow(cause), ...detailsOf(cause, decision) } }),
    check,
    ...(doubt !== null && { doubt: doubt.slice(0, MAX.text) }),
    ...(release && { release }),
    others: others.slice(0, MAX.others).map((each) => ({
      ...suspectRow(each),
      ...(each.signs[0] && { evidence: clause(each.signs[0].text) }),
      ...(each.signs[0]?.observed?.subject === each.party.name && {
        observed: clause(each.signs[0].observed.fact),
      }),
    })),
    chain: (disturbance?.victims ?? []).map(({ party, through, text }) => ({
      name: party.name.slice(0, MAX.name),
      ...(party.workload && { workloadUid: party.workload.uid }),
      through: through.slice(0, MAX.name),
      suffers: text.slice(0, MAX.text),
    })),
    evidence: evidenceFor(cause, symptomsIn(namespace, incidentCase)),
    symptoms: uniqueSymptoms(symptoms.map(symptomRow)),
    ...adviceFields(advice),
  };
};

/** Values change in every pass, which is not worth a write. So a diagnosis that adds no fact repeats the last values. */
export const withSteadyValues = (
  current: IncidentDiagnosis,
  last: IncidentDiagnosis | undefined,
  { outage }: IncidentCase,
): IncidentDiagnosis => {
  const factsOf = ({ cause, release, doubt = '', evidence }: IncidentDiagnosis) => [
    [
      cause?.name,
      cause?.kind,
      cause?.errorClass,
      cause?.pod,
      release?.template,
      release?.check,
      withoutNumbers(doubt),
    ].join('/'),
    ...evidence.map(identityOf),
    // Pods are counted, not measured.
    outage && evidence[0]?.text,
  ];
  if (last === undefined) return current;
  const known = factsOf(last);
  const drift = Math.abs((current.cause?.percent ?? 0) - (last.cause?.percent ?? 0));
  return drift < STEADY_PERCENT && factsOf(current).every((each) => known.includes(each))
    ? last
    : current;
};

/**
 * Adds the worst impact so far, and every workload that the same cause has affected.
 * @param coinciding faults of other workloads that only their time links to it
 */
export const withVictims = (
  namespace: string,
  incidentCase: IncidentCase,
  [kept, ...others]: readonly [IncidentDiagnosis, ...(IncidentDiagnosis | undefined)[]],
  coinciding: readonly IncidentCase[] = [],
): IncidentDiagnosis => {
  const all = [kept, ...others].filter((each) => each !== undefined);
  const ofCause = all.filter(({ cause }) => cause?.name === kept.cause?.name);
  const unlinked = coinciding.map(({ symptoms }) => symptoms[0]);
  const through = kept.cause?.name ?? incidentCase.symptoms[0].subject.workload?.name ?? '';
  const chain = uniqueBy(
    [
      ...ofCause.flatMap((each) => each.chain),
      ...unlinked.map((each) => unlinkedRow(each, through)).filter(({ name }) => name !== through),
    ],
    ({ name }) => name,
    MAX.rows,
  );
  const impact = worstImpact(
    symptomsIn(namespace, incidentCase),
    chain,
    all.find((each) => each.impact)?.impact,
  );
  return {
    ...kept,
    ...(impact && { impact }),
    chain,
    symptoms: uniqueSymptoms([
      ...ofCause.flatMap(({ symptoms }) => symptoms),
      ...unlinked.map(symptomRow),
    ]),
  };
};
