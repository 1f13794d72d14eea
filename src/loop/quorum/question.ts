// SPDX-License-Identifier: Apache-2.0
import type { Incident, Violation } from '../../api/incident.ts';
import { hashName } from '../../domain/hash-name.ts';
import type { Question } from '../../notices/notice.ts';

/** What a group asks, with a name and a time of its own as a HealingAction has: so it is told once. */
export interface GroupQuestion {
  readonly metadata: { readonly name: string; readonly creationTimestamp: string };
  readonly question: Question;
}

/** Reads the question that an Incident carries, if it does. */
export const groupQuestionsOf = ({
  metadata,
  spec,
  status,
}: Incident | Violation): readonly GroupQuestion[] => {
  const asked = status?.quorum?.question;
  if (asked === undefined) return [];
  const action = `quorumgroup/${spec.subject.workload.name}`;
  const command = (verb: string) => [
    `kubectl homeostat ${verb} ${action} -n ${metadata.namespace}`,
  ];
  return [
    {
      metadata: {
        name: hashName('question', [asked.what, asked.since]),
        creationTimestamp: asked.since,
      },
      question: {
        action,
        what: asked.what,
        until: asked.deadline,
        approve: command('approve'),
        reject: command('reject'),
      },
    },
  ];
};
