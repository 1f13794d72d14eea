// SPDX-License-Identifier: Apache-2.0
/** Parts of a diagnosis as text, the same in the CLI and in notifications. */

import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import {
  CAUSE_CHECKS,
  type RestartVerdict,
  restartCheckOf,
} from '../../../base/domain/diagnosis/cause.ts';
import { classText } from '../../../base/domain/telemetry/quotation.ts';

export type EvidenceRow = IncidentDiagnosis['evidence'][number];
type Suspect = Pick<NonNullable<IncidentDiagnosis['cause']>, 'name' | 'kind' | 'errorClass'>;

/** These kinds are what is left when nothing explains a fault. They say where it begins, and not why. */
export const isLeftOver = (kind: string): boolean => kind === 'Code' || kind === 'Slow';

/** Returns why people are told that the cause is only suspected; `undefined`: it is confirmed, and nothing contradicts it. */
export const shownDoubt = (diagnosis: IncidentDiagnosis | undefined): string | undefined =>
  diagnosis?.doubt ?? diagnosis?.contradiction;

/**
 * Returns the probability of the cause, if people may read it as one. Only the ranking of traced services was compared
 * with known causes (`bench:rca`). Any other check sets a fixed number, and a doubt is not part of the number at all.
 * The probability of a mere place would be read as that of its unknown reason.
 */
export const calibratedPercent = (diagnosis: IncidentDiagnosis): number | undefined => {
  const { cause, check, evidence } = diagnosis;
  if (cause === undefined || cause.fact || isLeftOver(cause.kind)) return undefined;
  const isTraced = evidence.some(({ traceIds }) => traceIds.length > 0);
  return check === 'Telemetry' && !shownDoubt(diagnosis) && isTraced ? cause.percent : undefined;
};

export const kindText = ({ kind, errorClass }: Suspect): string =>
  isLeftOver(kind) ? classText(errorClass ?? 'reason not known') : kind;

/** Names the fault of a suspect. @param percent from `calibratedPercent` */
export const faultLabel = (suspect: Suspect, percent?: number): string =>
  `${kindText(suspect)}${percent === undefined ? '' : `, ${percent} %`}`;

export const suspectText = (suspect: Suspect, percent?: number): string =>
  `${suspect.name} (${faultLabel(suspect, percent)})`;

/** Describes a confirmed cause of which only the place is known; `undefined`: it is another. @param fact what was seen */
export const placeText = (
  { cause, doubt, symptoms }: IncidentDiagnosis,
  fact: string,
): string | undefined => {
  if (cause === undefined || doubt !== undefined || !isLeftOver(cause.kind)) return undefined;
  const isSlow =
    cause.kind === 'Slow' ||
    symptoms.every(({ detector }) => detector === 'Latency' || detector === 'SlowQuery');
  return `The ${isSlow ? 'delay begins' : 'errors begin'} in ${cause.name}${cause.errorClass ? '' : '; the reason is not known'}${fact && `: ${fact}`}`;
};

/** Leaves out the subject where the text around it has that name. */
export const factAbout = (name: string | undefined, row: EvidenceRow | undefined): string =>
  (row?.subject === name ? row?.fact : undefined) ?? row?.text ?? '';

export const unconfirmedText = (doubt = 'no reason is known'): string =>
  `no action is taken, because the root cause is not confirmed: ${doubt}`;

/** One line for each suspect, the likeliest first, with the strongest evidence for it. */
export const suspectsOf = (diagnosis: IncidentDiagnosis): readonly string[] => {
  const { cause, others, evidence } = diagnosis;
  if (cause === undefined) return [];
  return [
    [suspectText(cause, calibratedPercent(diagnosis)), factAbout(cause.name, evidence[0])],
    ...others.map((each) => [suspectText(each), each.observed ?? each.evidence]),
  ].map((parts) => parts.filter(Boolean).join(': '));
};

const RESTART_VERDICTS = {
  MayHelp: 'may help',
  Wait: 'is not tried yet',
  CannotHelp: 'cannot help',
};

/** Names the rule that forbids a restart; `undefined` if none does, or if nothing points to a restart. */
export const whyNoRestart = (restart: RestartVerdict | undefined): string | undefined => {
  if (!restart || restart.verdict === 'MayHelp' || restart.check === 'NoSuspicion')
    return undefined;
  const when = restart.verdict === 'Wait' ? ' for now' : '';
  return `no restart is proposed${when}: ${restartCheckOf(restart.check)?.description ?? restart.check}`;
};

/** Says what has decided. A stored Incident may name a check that no longer exists, and then only has its name. */
export const checkLines = ({
  check,
  restart,
}: Pick<IncidentDiagnosis, 'check' | 'restart'>): readonly string[] => {
  const ofCause = new Map(Object.entries(CAUSE_CHECKS)).get(check ?? '');
  return [
    check && `How the cause was decided: ${ofCause ?? check}`,
    restart &&
      `A restart of all pods ${RESTART_VERDICTS[restart.verdict]}: ${restartCheckOf(restart.check)?.description ?? restart.check}`,
  ].flatMap((each) => each || []);
};
