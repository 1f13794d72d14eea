// SPDX-License-Identifier: Apache-2.0
/**
 * Handles an undo that another field manager has overwritten at once. The next undo is refused until there has been a
 * new deploy, and even then an approver is warned.
 */

import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { isDeployedAfter } from '../../../../base/domain/diagnosis/deploy.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';

/** Returns the last undo that has changed the workload, apart from this one, if it was overwritten. */
const overwrittenUndo = ({ history, record }: ActionFacts) => {
  const [last] = history
    .filter(
      ({ name, action, actedAtMs }) => isUndo(action) && actedAtMs !== null && name !== record.name,
    )
    .sort((a, b) => b.createdAtMs - a.createdAtMs);
  return last?.overwritten === undefined ? undefined : last;
};

export const notOverwritten: Precondition = {
  title: 'If another field manager overwrote the last undo at once: has there been a deploy since?',
  reason: 'OwnedByController',
  objection: (facts) => {
    const last = overwrittenUndo(facts);
    if (last === undefined) return null;
    return isDeployedAfter(facts.deploy?.changes ?? [], last.finishedAtMs ?? 0)
      ? null
      : `${last.overwritten}; see HealingAction ${last.name}`;
  },
};

/** Returns what an approver has to weigh; `null`: nothing. */
export const mayBeOverwritten = (facts: ActionFacts): string | null => {
  const last = overwrittenUndo(facts);
  return last
    ? `the last undo (HealingAction ${last.name}) was overwritten at once, and this one may be too`
    : null;
};
