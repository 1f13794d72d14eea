// SPDX-License-Identifier: Apache-2.0
/**
 * Applies `restart.stateful`. Whether a pod may hold state is judged only by how it is deployed, since no list of
 * programs is complete.
 */

import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import type { ActionFacts } from '../action.ts';

/** Says why a restart needs approval; `null`: it does not. In a quorum group, the guard `quorum` makes it safe. */
export const stateAtRisk = ({
  target,
  policyParams,
  isQuorumGroup,
}: Pick<ActionFacts, 'target' | 'policyParams' | 'isQuorumGroup'>): string | null => {
  if (at(policyParams, 'stateful') === 'Allow' || isQuorumGroup === true) return null;
  const why = whyStateful(target);
  return why && `pod ${target.name} ${why}, so a restart may lose data or interrupt writes`;
};
