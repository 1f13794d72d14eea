// SPDX-License-Identifier: Apache-2.0
import { isOnEachNode } from '../../base/domain/workload-kinds.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from './action.ts';

const isPrivileged = (container: unknown): boolean =>
  at(container, 'securityContext', 'privileged') === true ||
  listAt(container, 'securityContext', 'capabilities', 'add').some((each) =>
    /^ALL$|_ADMIN$/i.test(String(each)),
  );

/** Says why replacing the pods of a node agent needs approval: the node's network or volumes may go with it. */
export const nodeAtRisk = ({
  workload: { ref },
  rawTarget,
}: Pick<ActionFacts, 'workload' | 'rawTarget'>): string | null => {
  const spec = at(rawTarget, 'spec');
  const hasHostAccess =
    spec === undefined ||
    at(spec, 'hostNetwork') === true ||
    ['containers', 'initContainers'].some((field) => listAt(spec, field).some(isPrivileged));
  return isOnEachNode(ref.kind) && hasHostAccess
    ? `the pods of ${ref.kind} ${ref.name} are privileged or use the host's network, so other pods of their nodes may depend on them`
    : null;
};
