// SPDX-License-Identifier: Apache-2.0
import type { Action } from '../../../execute/action.ts';
import { ALL_GUARDS } from '../../../execute/shared/all-guards.ts';

/** How `rollback` answers each guard. */
export const guards: Action['guards'] = {
  ...ALL_GUARDS,
  othersWishes: { exempt: 'because it starts a rollout, and rollouts ignore these annotations' },
};
