// SPDX-License-Identifier: Apache-2.0
/** The advice of a diagnosis, as one sentence and in parts. */
import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../api/incident-diagnosis.ts';
import type { Advice } from '../../../base/domain/diagnosis/advice.ts';
import { capitalized, sentence } from './words.ts';

/** Everything but the command. */
export const adviceText = ({ subject, first, text }: Advice): string => {
  if (first) return `${first}. Then ${text}`;
  return subject ? `${subject}: ${text}` : capitalized(text);
};

/** What does not fit is left out or shortened, but a command is never cut. */
export const adviceFields = (
  whole: Advice,
): Required<Pick<IncidentDiagnosis, 'advice' | 'nextStep'>> => {
  const { subject, first, text, type } = whole;
  const command = whole.command && whole.command.length < MAX.text - 64 ? whole.command : '';
  const room = MAX.text - command.length - 2;
  const nextStep = {
    ...(subject && { subject: subject.slice(0, MAX.name) }),
    ...(first && adviceText(whole).length <= room && { first }),
    text: text.slice(0, MAX.text).toWellFormed(),
    ...(command && { command }),
    ...(type && { type }),
  };
  const words = adviceText(nextStep).slice(0, room).toWellFormed();
  return { advice: command ? `${words}: ${command}` : sentence(words), nextStep };
};
