// SPDX-License-Identifier: Apache-2.0
import type { Action } from '../action.ts';

/** Every guard applies. An action spreads this table, and then names only its exceptions. */
export const ALL_GUARDS: Action['guards'] = {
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
