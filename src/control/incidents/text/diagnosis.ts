// SPDX-License-Identifier: Apache-2.0
/** Parts of a diagnosis as text, the same in the CLI and in notifications. */
import type { IncidentDiagnosis } from '../../../api/incident-diagnosis.ts';

/** Names a suspect with its kind of fault and its probability. */
export const suspectText = ({ name, kind, percent }: IncidentDiagnosis['others'][number]): string =>
  `${name} (${kind}), ${percent} %`;

/** Removes the name of a service from the start of a sentence about it. */
export const withoutSubject = (name: string, sentence: string): string =>
  sentence.startsWith(`${name}: `) ? sentence.slice(name.length + 2) : sentence;

/** One line for each suspect, the likeliest first, with the strongest evidence for it. */
export const suspectsOf = ({ cause, others, evidence }: IncidentDiagnosis): readonly string[] =>
  (cause === undefined ? [] : [{ ...cause, evidence: evidence[0]?.text }, ...others]).map((each) =>
    each.evidence === undefined
      ? suspectText(each)
      : `${suspectText(each)}: ${withoutSubject(each.name, each.evidence)}`,
  );

/** Puts the command of an advice on a line of its own, so that it can be copied. */
export const adviceLines = (advice: string): readonly string[] =>
  advice.split(/(?<=:) (?=kubectl )/);
