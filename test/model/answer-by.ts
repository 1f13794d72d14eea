// SPDX-License-Identifier: Apache-2.0
import type { Analysis, Answers } from '../../src/base/domain/messages/analysis.ts';

/** Answers queries by a table; a kind that is not in it is a question that the model cannot answer. By default there is no livelock and no flag. */
export const answerBy =
  (answers: Partial<Answers>): Analysis['query'] =>
  async (query) => {
    const all: Partial<Answers> = {
      livelocks: ({ kind }) => ({ kind, livelocks: [] }),
      'cpu-history': ({ kind }) => ({ kind, containers: [] }),
      changes: ({ kind }) => ({ kind, isNew: false, flags: [], callees: [] }),
      sources: ({ kind }) => ({ kind, isUnattributed: false, isPolled: false }),
      ...answers,
    };
    const answer = all[query.kind];
    if (answer === undefined) throw new Error(`${query.kind} is not modelled`);
    return answer(query);
  };
