// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a rollback has helped, by its symptom. If Git gets a fix during a suspension, the new release
 * replaces the restored pods, so a good result until then ends the verification early.
 */

import { durationMs } from '../../../../../base/domain/text/duration.ts';
import { RECORDS } from '../../../../../kubernetes/objects/healing-action.ts';
import { at } from '../../../../../kubernetes/objects/raw-json.ts';
import type { VerifyInput, VerifyResult } from '../../../execute/action.ts';
import {
  checkSymptom,
  unlessSuperseded,
  verdictSoFar,
} from '../../../execute/shared/symptom-check.ts';

/** Evaluates one check, or requests the data that is still missing. */
export const verify = (check: VerifyInput): VerifyResult => {
  const { record, answers, elapsedMs } = check;
  const { suspension, limits } = record.spec;
  if (suspension === undefined || elapsedMs < durationMs(limits.verify.initialDelay))
    return checkSymptom(check);
  // Another controller writes the state of the suspension, so this copy of the record may be outdated.
  const { stored } = answers;
  if (stored === undefined) {
    const { namespace, name } = record.metadata;
    const request = { ...RECORDS, verb: 'get', namespace, name } as const;
    return { kind: 'ask', as: 'stored', question: { kind: 'read', request } };
  }
  if (at(stored, 'object', 'status', 'suspension', 'reason') !== 'FixedInGit')
    return checkSymptom(check);
  // Git has a fix. A success so far ends the verification early, but any other ending is left to the ordinary check.
  const result = unlessSuperseded(check, verdictSoFar(check));
  return result.kind !== 'end' || result.phase === 'Succeeded' ? result : checkSymptom(check);
};
