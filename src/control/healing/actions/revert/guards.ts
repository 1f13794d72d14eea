// SPDX-License-Identifier: Apache-2.0
import { platformRefusal } from '../../../safety/platform-victim.ts';
import type { Action } from '../../execute/action.ts';

/** How `revert` answers each guard. */
export const guards: Action['guards'] = {
  leader: 'applies',
  notPaused: 'applies',
  notRejected: 'applies',
  protected: 'applies',
  othersWishes: {
    exempt: 'because it replaces pods only by a rollout, which ignores these annotations',
  },
  maintenanceWindow: 'applies',
  sameTarget: 'applies',
  fresh: { exempt: 'because a precondition checks that a problem of the Incident fires now' },
  warmedUp: 'applies',
  corroborated: 'applies',
  notInhibited: {
    applies:
      'Only a fault of the platform blocks it: the changed object may belong to another workload than the diagnosed one, such as a flag server.',
    check: platformRefusal,
  },
  confident: {
    exempt:
      'because it asks for approval, unless old and new pods or the objects of Kubernetes show that the change is the cause',
  },
  noStorm: 'applies',
  minHealthy: 'applies',
  breaker: 'applies',
  recurrence: 'applies',
  cooldown: 'applies',
  budget: 'applies',
  ownership: 'applies',
  conflict: 'applies',
  invariants: 'applies',
  quorum: 'applies',
  rehearsalAccepted: 'applies',
};
