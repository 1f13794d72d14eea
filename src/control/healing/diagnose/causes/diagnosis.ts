// SPDX-License-Identifier: Apache-2.0
/** Builds `status.diagnosis` of an Incident. Pure. */

import type { Violation } from '../../../../api/incident.ts';
import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../../api/incident-diagnosis.ts';
import { timeText } from '../../../../base/domain/clock.ts';
import {
  type Disturbance,
  isShared,
  isSure,
  percentOf,
  SURE,
  type Suspect,
  visibleIn,
} from '../../../../base/domain/disturbance.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence.ts';
import type { CauseVerdict } from '../../../../base/domain/release.ts';
import { withoutNumbers } from '../../../../kubernetes/client/write-status.ts';
import { isLeftOver, withoutSubject } from '../../../incidents/text/diagnosis.ts';
import { isReplicated } from '../../../incidents/text/replication.ts';
import { adviceOnCause, firstCheck } from '../changes/advice.ts';
import { concluded } from '../changes/concluded.ts';
import { hasNews, isCauseUnseen, isOfEdit, type Stored } from '../changes/stored.ts';
import type { Weighing } from '../changes/weighing.ts';
import { worstImpact } from '../impact.ts';
import { replacesVerdict, withVerdict } from '../release.ts';
import { type AdviceFacts, adviceFor } from './advice.ts';
import { type FaultCase, symptomsIn } from './cases.ts';
import { outagesIn } from './outages.ts';

/**
 * How far an Incident has come, which decides whether a newer diagnosis replaces the stored one.
 * - `early`: if it is better, or has new evidence: probes and metrics are later than traces.
 * - `open`: if it is better.
 * - `acting`: always, because an action has just been recorded on it.
 * - `settled`: no, the Incident keeps the diagnosis that led to the action.
 * - `refuted`: an undo did not help, so any diagnosis replaces that of a release, and another confirmed cause any other.
 */
export type Stage = 'early' | 'open' | 'acting' | 'settled' | 'refuted';

/** Signs end with a full stop, and the summaries of triggers do not. */
const clause = (text: string): string => text.replace(/\.$/, '').slice(0, MAX.text);

const suspectRow = (suspect: Suspect) => ({
  name: suspect.party.name.slice(0, MAX.name),
  ...(suspect.party.workload && { workloadUid: suspect.party.workload.uid }),
  kind: suspect.kind,
  percent: percentOf(suspect),
  ...(suspect.isFact && { fact: true }),
});

const uniqueBy = <T>(rows: readonly T[], keyOf: (row: T) => string, max: number): T[] =>
  [...Map.groupBy(rows, keyOf).values()].flatMap((same) => same.slice(0, 1)).slice(0, max);

/** Says why the first suspect is not confirmed as the root cause; `null`: it is. */
export const doubtAbout = (disturbance: Disturbance | null): string | null => {
  if (disturbance === null) return 'no other telemetry points to a root cause';
  if (isSure(disturbance)) return null;
  return disturbance.doubt ?? `no suspect has a probability of ${100 * SURE} % or more`;
};

/** Names a piece of evidence apart from its values, which change all the time. */
const factOf = ({ text }: { readonly text: string }): string => withoutNumbers(clause(text));

/** What is known of a case besides its symptoms. */
interface Context {
  readonly stage: Stage;
  /** A trial has changed pods, whose start and recovery look like new evidence about the same workload. */
  readonly isOnTrial?: boolean;
  readonly podsOf?: AdviceFacts['podsOf'];
  readonly verdict?: CauseVerdict | undefined;
  readonly weighing?: Weighing | undefined;
  /** The rows that the Incident has stored. */
  readonly changes?: Stored['changes'];
}

const adviceOf = (
  namespace: string,
  found: FaultCase,
  shown: { readonly suspects: readonly Suspect[]; readonly isConfirmed: boolean },
  { podsOf = () => null, weighing }: Context,
): string => {
  const { conclusion = {}, suspects = [] } = weighing ?? {};
  const isReasonFirst = suspects.some(({ check }) => check === 'ReleaseMetReason');
  const outage = isReasonFirst ? outagesIn(namespace, found)[0]?.outage : found.outage;
  return (
    adviceOnCause(conclusion) ??
    adviceFor(shown.suspects, shown.isConfirmed, {
      symptoms: symptomsIn(namespace, found),
      podsOf: (workload) => (workload.namespace === namespace ? podsOf(workload) : null),
      ofOutage: outage?.advice,
      firstCheck: firstCheck(conclusion),
    })
  );
};

const buildDiagnosis = (
  namespace: string,
  found: FaultCase,
  context: Context,
): IncidentDiagnosis => {
  const [{ symptoms }, { weighing, verdict }] = [found, context];
  const seen = found.disturbance && visibleIn(namespace, found.disturbance);
  const { disturbance, release } = withVerdict(
    weighing ? concluded(seen, weighing) : seen,
    verdict,
  );
  const suspects = (disturbance?.suspects ?? []).filter(
    (each, at) => at === 0 || percentOf(each) > 0,
  );
  const [cause, ...others] = suspects;
  const doubt = doubtAbout(disturbance);
  const visible = symptomsIn(namespace, found);
  // The advice refers to the statement, so the limit on evidence must not drop it.
  const isFirst = ({ detector }: Evidence): number =>
    Number(cause?.kind === 'SlowQuery' && detector === 'SlowQuery');
  const own = cause?.signs.slice(0, MAX.signs - 1) ?? [];
  const isRepeated = ({ detector, subject, summary }: Evidence): boolean => {
    // The comparison of a release has the same share of errors.
    if (detector === 'ErrorRate')
      return visible.some(
        (each) =>
          each.detector === 'RolloutRegression' &&
          each.classification === 'errors' &&
          each.subject.workload?.uid === subject.workload?.uid,
      );
    // The database and its client report the same statement.
    const fact = factOf({ text: withoutSubject(subject.workload?.name ?? '', summary) });
    return detector === 'SlowQuery' && own.some((sign) => factOf(sign).endsWith(fact));
  };
  const signs = [
    ...own,
    ...visible
      .filter((each) => !isRepeated(each))
      .toSorted((a, b) => isFirst(b) - isFirst(a))
      .map(({ summary, symptom }) => ({ text: summary, traceIds: symptom?.traceIds ?? [] })),
  ];
  const advice = adviceOf(namespace, found, { suspects, isConfirmed: doubt === null }, context);
  return {
    since: timeText(disturbance?.onsetMs ?? beganAtMs(symptoms[0])),
    ...(cause && { cause: suspectRow(cause) }),
    ...(doubt !== null && { doubt: doubt.slice(0, MAX.text) }),
    ...(release && { release }),
    others: others.slice(0, MAX.others).map((each) => ({
      ...suspectRow(each),
      ...(each.signs[0] && { evidence: clause(each.signs[0].text) }),
    })),
    chain: (disturbance?.victims ?? []).map(({ party, through, text }) => ({
      name: party.name.slice(0, MAX.name),
      ...(party.workload && { workloadUid: party.workload.uid }),
      through: through.slice(0, MAX.name),
      suffers: text.slice(0, MAX.text),
    })),
    evidence: uniqueBy(
      signs,
      (sign) => `${sign.text.split(':', 1)} ${factOf(sign)}`,
      MAX.signs,
    ).map(({ text, traceIds }) => ({
      text: clause(text),
      traceIds: traceIds.slice(0, MAX.traces),
    })),
    symptoms: symptoms.map(({ subject, detector }) => ({
      workload: `${subject.pod.namespace}/${subject.workload?.name}`,
      detector,
    })),
    advice: advice.slice(0, MAX.text),
  };
};

const hasSameDoubt = (a: IncidentDiagnosis, b: IncidentDiagnosis): boolean =>
  withoutNumbers(a.doubt ?? '') === withoutNumbers(b.doubt ?? '');

const isOfChange = ({ cause }: IncidentDiagnosis): boolean =>
  cause?.kind === 'Rollout' || cause?.kind === 'Configuration';

/**
 * Values change all the time, and the evidence of a fault fades as it ends, so only a better diagnosis replaces one.
 */
const isBetter = (now: IncidentDiagnosis, before: IncidentDiagnosis, stage: Stage): boolean => {
  if ((now.doubt === undefined) !== (before.doubt === undefined)) return now.doubt === undefined;
  const gain = (now.cause?.percent ?? 0) - (before.cause?.percent ?? 0);
  if (now.cause?.name !== before.cause?.name) return now.doubt === undefined || gain > 0;
  // A change that was reverted is no longer a suspect, but it was still the cause.
  if (isOfChange(before) && !isOfChange(now)) return false;
  // Callers still report failures for a while after the pods are back.
  if (before.cause?.kind === 'Unavailable' && now.cause?.kind === 'Silent') return false;
  const isFading = now.symptoms.length < before.symptoms.length;
  if (gain > 0 || (!hasSameDoubt(now, before) && !isFading)) return true;
  const known = new Set(before.evidence.map(factOf));
  const addsEvidence =
    stage === 'early' &&
    !isFading &&
    now.evidence.length >= before.evidence.length &&
    now.evidence.some((each) => !known.has(factOf(each)));
  return (
    gain === 0 &&
    (addsEvidence ||
      now.cause?.kind !== before.cause?.kind ||
      now.symptoms.length > before.symptoms.length)
  );
};

const covers = ({ cause, chain }: IncidentDiagnosis, other: IncidentDiagnosis): boolean =>
  isShared(cause?.kind) && chain.some(({ name }) => name === other.cause?.name);

const replaces = (
  now: IncidentDiagnosis,
  before: IncidentDiagnosis,
  stage: Stage,
  templates: readonly string[],
): boolean => {
  if (stage === 'acting' || (stage === 'refuted' && before.cause?.kind === 'Rollout')) return true;
  if (stage === 'refuted' && now.doubt === undefined && now.cause?.name !== before.cause?.name)
    return true;
  // No action follows from a doubt: the write that went with the action was lost.
  if (stage === 'settled' && before.release === undefined)
    return before.doubt !== undefined && now.doubt === undefined;
  const byVerdict = replacesVerdict(now, before, templates);
  if (stage === 'settled') return before.doubt !== undefined && byVerdict === true;
  // Before a shared cause shows and as it ends, each of its victims looks like a cause.
  if (covers(before, now)) return isOfChange(now) && now.doubt === undefined;
  return covers(now, before) || (byVerdict ?? isBetter(now, before, stage));
};

/** Returns whether the verdicts on changes replace a diagnosis; `undefined`: other rules decide. */
const replacesByChanges = (
  now: IncidentDiagnosis,
  diagnosis: IncidentDiagnosis,
  { weighing, changes, stage }: Context,
): boolean | undefined => {
  if (weighing === undefined) return undefined;
  if (hasNews(weighing, { diagnosis, changes })) return true;
  // The pods that pointed to a change go as it is undone, and only the place is left.
  if (stage === 'settled' && isOfChange(diagnosis) && isLeftOver(now.cause?.kind ?? ''))
    return false;
  const isProven = stage === 'acting' || now.release?.verdict === 'Cause';
  return !isProven && isCauseUnseen(weighing, { diagnosis, changes }) ? false : undefined;
};

/**
 * Updates the diagnosis of an Incident. Workloads that were affected by the same cause stay in it.
 * @param namespace of the Incident; text from other namespaces is omitted
 */
export const updateDiagnosis = (
  namespace: string,
  found: FaultCase,
  before: IncidentDiagnosis | undefined,
  context: Context,
): IncidentDiagnosis => {
  const { stage, podsOf = () => null } = context;
  const latest = buildDiagnosis(namespace, found, context);
  const workload = found.disturbance?.suspects[0].party.workload;
  const templates = (workload && podsOf(workload))?.map(({ facts }) => facts.templateHash) ?? [];
  const symptomsOf = (rows: IncidentDiagnosis['symptoms']) =>
    uniqueBy(rows, ({ workload, detector }) => `${workload} ${detector}`, MAX.rows);
  const now = { ...latest, symptoms: symptomsOf(latest.symptoms) };
  // What Kubernetes says does not fade, so its newest words count, unless a change or an action was explained.
  const isNewOutage = (stored: IncidentDiagnosis): boolean =>
    found.outage !== undefined &&
    !(found.outage.reason === 'NodeLost' && covers(stored, now)) &&
    stage !== 'settled' &&
    !(isOfChange(stored) && stored.doubt === undefined) &&
    stored.evidence[0]?.text !== now.evidence[0]?.text;
  const isOfTrial =
    context.isOnTrial && stage === 'settled' && now.cause?.name === before?.cause?.name;
  const [kept, other] =
    before === undefined ||
    (replacesByChanges(now, before, context) ??
      (isNewOutage(before) || (!isOfTrial && replaces(now, before, stage, templates))))
      ? [now, before]
      : [before, now];
  const both =
    other !== undefined && other.cause?.name === kept.cause?.name ? [kept, other] : [kept];
  // The advice follows the pods, which change while the diagnosis stays.
  const isSame =
    now.cause?.name === kept.cause?.name &&
    now.cause?.kind === kept.cause?.kind &&
    hasSameDoubt(now, kept) &&
    (!isOfEdit(kept) || context.weighing?.conclusion.cause !== undefined);
  const chain = uniqueBy(
    both.flatMap((each) => each.chain),
    ({ name }) => name,
    MAX.rows,
  );
  const impact = worstImpact(symptomsIn(namespace, found), chain, before?.impact);
  return {
    ...kept,
    ...(impact && { impact }),
    ...(isSame && kept.cause?.kind !== 'SlowQuery' && { advice: now.advice }),
    chain,
    symptoms: symptomsOf(both.flatMap(({ symptoms }) => symptoms)),
  };
};

/**
 * Updates the diagnosis of a quorum group, which its clients may know by several names. The members were probed
 * directly, so the cause is certain.
 */
export const updateGroupDiagnosis = (
  { metadata, spec, status }: Violation,
  cases: readonly FaultCase[],
): IncidentDiagnosis | undefined => {
  const { name } = spec.subject.workload;
  const advice = `No action is taken on its clients. Check the group: kubectl describe quorumgroup/${name} -n ${metadata.namespace}`;
  // A database without a working primary answers, but with errors.
  const otherwise = isReplicated(status?.quorum) ? 'Database' : 'Silent';
  return cases.reduce((before, found) => {
    const { disturbance } = found;
    if (disturbance === null) return before;
    const cause: Suspect = {
      ...disturbance.suspects[0],
      party: { name, workload: null },
      probability: 1,
      isFact: true,
      kind: status?.cause?.type === 'NetworkPartition' ? 'Network' : otherwise,
    };
    const attributed: FaultCase = {
      ...found,
      disturbance: { ...disturbance, suspects: [cause], doubt: null },
    };
    return Object.assign(
      updateDiagnosis(metadata.namespace, attributed, before, { stage: 'settled' }),
      {
        advice,
      },
    );
  }, status?.diagnosis);
};
