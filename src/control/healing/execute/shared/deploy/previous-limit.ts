// SPDX-License-Identifier: Apache-2.0
/** Refuses a rollback or a revert that would bring back a memory limit which the workload has outgrown. */

import { outgrownLimit } from '../../../diagnose/release/lost-limit.ts';
import type { Undo } from '../../../diagnose/release/undo.ts';
import type { ActionFacts, Precondition } from '../../action.ts';

export const previousLimitSuffices = <Params>(
  undoOf: (facts: ActionFacts<Params>) => Undo | undefined,
): Precondition<Params> => ({
  title: 'Would no pod get back a memory limit that had to be raised?',
  reason: 'NoWayBack',
  objection: (facts) => {
    const undo = undoOf(facts);
    const why = undo && outgrownLimit(undo);
    return why ? `the deploy of ${facts.workload.ref.name} is not undone, because ${why}` : null;
  },
  manualStep: ({ workload: { ref } }) => ({
    purpose: 'deploy a fix, or the previous version with the present memory limit',
    command: `kubectl describe ${ref.kind.toLowerCase()}/${ref.name} -n ${ref.namespace}`,
    loses: 'nothing',
  }),
});
