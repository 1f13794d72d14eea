// SPDX-License-Identifier: Apache-2.0
/** Words what a model has proposed. Our sentence and its words stay apart, so that no reader takes them for ours. */

import type { ModelNote } from '../../../api/healing-proposal.ts';

const CHOICES: Readonly<Record<string, string>> = {
  person: 'says that manual intervention is needed',
  nothing: 'says that nothing is needed',
};

/** `lead` has only checked fields. Each of `quotes` is untrusted, and must be shown as plain text. */
export const modelNoteText = ({ entry, proposer, source, cause, sentence, advice }: ModelNote) => ({
  lead: `Not confirmed: a model, run by ${proposer}, ${CHOICES[entry] ?? `proposes ${entry}`}.`,
  quotes: Object.entries({ Model: source, Cause: cause, Reason: sentence, Advice: advice }).flatMap(
    ([label, text]) => (text === undefined ? [] : `${label}: ${JSON.stringify(text)}`),
  ),
});
