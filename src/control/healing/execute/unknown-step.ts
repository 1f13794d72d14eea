// SPDX-License-Identifier: Apache-2.0

import { addReplicas } from '../../../api/add-replicas.ts';
import { autoscale } from '../../../api/autoscale.ts';
import {
  actionOf,
  type HealingPolicySpec,
  type PolicyActionStep,
} from '../../../api/healing-policy.ts';
import { GROUP_ACTIONS } from '../../../api/quorum.ts';
import { actions } from '../actions/index.ts';

/**
 * Finds a step whose action this version does not have. Policies are parsed leniently, so that such a step is
 * reported, and its policy does not vanish.
 */
export const unknownStep = (
  spec: Pick<HealingPolicySpec, 'actions'>,
): PolicyActionStep | undefined => {
  const knownActions = [...actions, addReplicas, autoscale, ...GROUP_ACTIONS];
  return spec.actions.find((step) => !knownActions.some(({ id }) => id === actionOf(step).type));
};
