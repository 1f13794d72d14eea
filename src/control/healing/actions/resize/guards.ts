// SPDX-License-Identifier: Apache-2.0
import type { Action } from '../../execute/action.ts';

/** How `resize` answers each guard. */
export const guards: Action['guards'] = {
  leader: 'applies',
  notPaused: 'applies',
  notRejected: 'applies',
  protected: 'applies',
  othersWishes: { exempt: 'because it evicts no pod' },
  maintenanceWindow: 'applies',
  sameTarget: 'applies',
  fresh: 'applies',
  warmedUp: 'applies',
  corroborated: 'applies',
  notInhibited: {
    exempt: 'because more memory keeps a victim alive while the root cause is fixed',
  },
  confident: 'applies',
  noStorm: 'applies',
  minHealthy: 'applies',
  breaker: 'applies',
  recurrence: 'applies',
  cooldown: {
    exempt:
      'because replicas that started together run out of memory together, and a resize leaves nothing to recover from',
  },
  budget: 'applies',
  ownership: 'applies',
  conflict: 'applies',
  invariants: 'applies',
  quorum: { exempt: 'because it stops no process, and may keep the next voter from being killed' },
  rehearsalAccepted: 'applies',
};
