// SPDX-License-Identifier: Apache-2.0
import { platformRefusal } from '../../../../safety/platform-victim.ts';
import type { Action } from '../../../execute/action.ts';
import { ALL_GUARDS } from '../../../execute/shared/all-guards.ts';

/** How `revert` answers each guard. */
export const guards: Action['guards'] = {
  ...ALL_GUARDS,
  othersWishes: {
    exempt: 'because it replaces pods only by a rollout, which ignores these annotations',
  },
  fresh: { exempt: 'because a precondition checks that a problem of the Incident fires now' },
  notInhibited: {
    applies:
      'Only a fault of the platform blocks it: the changed object may belong to another workload than the diagnosed one, such as a flag server.',
    check: platformRefusal,
  },
  confident: {
    exempt:
      'because it asks for approval, unless old and new pods or the objects of Kubernetes show that the change is the cause',
  },
};
