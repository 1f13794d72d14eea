// SPDX-License-Identifier: Apache-2.0
/** Parts of a diagnosis as text, the same in the CLI and in notifications. */
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';

type Suspect = Pick<IncidentDiagnosis['others'][number], 'name' | 'kind' | 'percent' | 'fact'>;

/** Names a suspect in a list. What Kubernetes reports has no probability. */
export const suspectText = ({ name, kind, percent, fact }: Suspect): string =>
  `${name} (${kind})${fact ? '' : `, ${percent} %`}`;

/** The same within a sentence. */
export const faultText = ({ name, kind, percent, fact }: Suspect): string =>
  `${name} (${kind}${fact ? '' : `, ${percent} %`})`;

/** The probability is that of the workload, so it is not shown beside a release that is in doubt. */
export const shownCause = ({
  cause,
  release,
  doubt,
}: Pick<IncidentDiagnosis, 'cause' | 'release' | 'doubt'>): Suspect | undefined =>
  cause && release && doubt !== undefined ? { ...cause, fact: true } : cause;

/** Removes the name of a service from the start of a sentence about it. */
export const withoutSubject = (name: string, sentence: string): string =>
  sentence.startsWith(`${name}: `) ? sentence.slice(name.length + 2) : sentence;

/** One line for each suspect, the likeliest first, with the strongest evidence for it. */
export const suspectsOf = (diagnosis: IncidentDiagnosis): readonly string[] => {
  const [cause, { others, evidence }] = [shownCause(diagnosis), diagnosis];
  return (cause === undefined ? [] : [{ ...cause, evidence: evidence[0]?.text }, ...others]).map(
    (each) =>
      each.evidence === undefined
        ? suspectText(each)
        : `${suspectText(each)}: ${withoutSubject(each.name, each.evidence)}`,
  );
};

/** Puts the command of an advice on a line of its own, so that it can be copied. */
export const adviceLines = (advice: string): readonly string[] =>
  advice.split(/(?<=:) (?=kubectl )/);
