// SPDX-License-Identifier: Apache-2.0
import { isOnEachNode } from '../../base/domain/workload-kinds.ts';
import { hasHostAccess } from '../../kubernetes/objects/host-access.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from './action.ts';

/** Says why replacing the pods of a node agent needs approval: the node's network or volumes may go with it. */
export const nodeAtRisk = ({
  workload: { ref },
  rawTarget,
}: Pick<ActionFacts, 'workload' | 'rawTarget'>): string | null => {
  const spec = at(rawTarget, 'spec');
  return isOnEachNode(ref.kind) && (spec === undefined || hasHostAccess(spec))
    ? `the pods of ${ref.kind} ${ref.name} are privileged or use the host's network, so other pods of their nodes may depend on them`
    : null;
};
