// SPDX-License-Identifier: Apache-2.0
import { groupChargesOf } from '../../api/quorum-group.ts';
import { chargesOf } from '../../api/replica-hold.ts';
import type { Charge } from '../../base/domain/actions/scaling.ts';
import type { ClusterState } from './cluster-state.ts';

/** Lists what the budgets of a namespace count besides its HealingActions. */
export const chargesIn = (state: ClusterState, namespace: string): readonly Charge[] => [
  ...chargesOf(state.holds(namespace)),
  ...groupChargesOf(state.groups(namespace)),
];
