// SPDX-License-Identifier: Apache-2.0
/** Parts of a diagnosis as text, the same in the CLI and in notifications. */

import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';
import {
  CAUSE_CHECKS,
  RESTART_CHECKS,
  type RestartVerdict,
} from '../../../base/domain/diagnosis/cause.ts';
import { isCausedByChange } from '../../../base/domain/diagnosis/fault.ts';

export type EvidenceRow = IncidentDiagnosis['evidence'][number];
type Suspect = Pick<
  NonNullable<IncidentDiagnosis['cause']>,
  'name' | 'kind' | 'percent' | 'fact' | 'errorClass'
>;

/** These kinds are what is left when nothing explains a fault. They say where it begins, and not why. */
export const isLeftOver = (kind: string): boolean => kind === 'Code' || kind === 'Slow';

/** What Kubernetes reports has no probability. That of a place would be read as that of its unknown reason. */
export const hasProbability = ({ kind, percent, fact }: Suspect): boolean =>
  !fact && percent > 0 && !isLeftOver(kind);

export const kindText = ({ kind, errorClass }: Suspect): string =>
  isLeftOver(kind) ? (errorClass ?? 'reason not known') : kind;

/** Names a suspect in a list. */
export const suspectText = (suspect: Suspect): string =>
  `${suspect.name} (${kindText(suspect)})${hasProbability(suspect) ? `, ${suspect.percent} %` : ''}`;

/** The same beside its name. */
export const faultLabel = (suspect: Suspect): string =>
  `${kindText(suspect)}${hasProbability(suspect) ? `, ${suspect.percent}% probable` : ''}`;

/** The same within a sentence. */
export const faultText = (suspect: Suspect): string =>
  `${suspect.name} (${kindText(suspect)}${hasProbability(suspect) ? `, ${suspect.percent} %` : ''})`;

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

/** The probability is that of the workload, so it is not shown beside a change that is in doubt. */
export const shownCause = ({
  cause,
  release,
  doubt,
}: Pick<IncidentDiagnosis, 'cause' | 'release' | 'doubt'>): Suspect | undefined =>
  cause && (release || isCausedByChange(cause.kind)) && doubt !== undefined
    ? { ...cause, fact: true }
    : cause;

/** Leaves out the subject where the text around it has that name. */
export const factAbout = (name: string | undefined, row: EvidenceRow | undefined): string =>
  (row?.subject === name ? row?.fact : undefined) ?? row?.text ?? '';

export const unconfirmedText = (doubt = 'no reason is known'): string =>
  `no action is taken, because the root cause is not confirmed: ${doubt}`;

/** One line for each suspect, the likeliest first, with the strongest evidence for it. */
export const suspectsOf = (diagnosis: IncidentDiagnosis): readonly string[] => {
  const [cause, { others, evidence }] = [shownCause(diagnosis), diagnosis];
  if (cause === undefined) return [];
  return [
    [suspectText(cause), factAbout(cause.name, evidence[0])],
    ...others.map((each) => [suspectText(each), each.observed ?? each.evidence]),
  ].map((parts) => parts.filter(Boolean).join(': '));
};

const RESTART_VERDICTS = {
  MayHelp: 'may help',
  Wait: 'is not tried yet',
  CannotHelp: 'cannot help',
};

const restartCheckText = (check = ''): string | undefined =>
  new Map(Object.entries(RESTART_CHECKS)).get(check)?.description;

/** `undefined`: no restart is in prospect. */
export const whyRestartWaits = (restart: RestartVerdict | undefined): string | undefined =>
  restart?.verdict === 'Wait' && restart.check !== 'NoSuspicion'
    ? `no restart is proposed for now: ${restartCheckText(restart.check)}`
    : undefined;

/** Names the checks that have decided. A newer operator may have written one that is not known here. */
export const checkLines = ({
  check,
  restart,
}: Pick<IncidentDiagnosis, 'check' | 'restart'>): readonly string[] => {
  const because = (text: string | undefined) => (text ? `: ${text}` : '');
  const ofCause = new Map(Object.entries(CAUSE_CHECKS)).get(check ?? '');
  return [
    check && `Cause by the check ${check}${because(ofCause)}`,
    restart &&
      `A restart of all pods ${RESTART_VERDICTS[restart.verdict]}, by the check ${restart.check}${because(restartCheckText(restart.check))}`,
  ].flatMap((each) => each || []);
};
