// SPDX-License-Identifier: Apache-2.0
import type { Action } from '../../execute/action.ts';

/** How `restart` answers each guard. */
export const guards: Action['guards'] = {
  leader: 'applies',
  notPaused: 'applies',
  notRejected: 'applies',
  protected: 'applies',
  othersWishes: 'applies',
  maintenanceWindow: 'applies',
  sameTarget: 'applies',
  fresh: 'applies',
  warmedUp: 'applies',
  corroborated: 'applies',
  notInhibited: 'applies',
  confident: 'applies',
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
