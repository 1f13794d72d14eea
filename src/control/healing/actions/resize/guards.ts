// SPDX-License-Identifier: Apache-2.0
import type { Action } from '../../execute/action.ts';
import { ALL_GUARDS } from '../../execute/shared/all-guards.ts';

/** All guards apply to `resize`, except these. */
export const guards: Action['guards'] = {
  ...ALL_GUARDS,
  othersWishes: { exempt: 'because it evicts no pod' },
  notInhibited: {
    exempt: 'because more memory keeps a victim alive while the root cause is fixed',
  },
  cooldown: {
    exempt:
      'because replicas that started together run out of memory together, and a resize leaves nothing to recover from',
  },
  quorum: { exempt: 'because it stops no process, and may keep the next voter from being killed' },
};
