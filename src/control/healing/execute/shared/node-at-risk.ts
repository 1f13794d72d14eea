// SPDX-License-Identifier: Apache-2.0
/** When replacing the pods of a DaemonSet needs approval, because other pods of their nodes may depend on them. */
import { z } from 'zod';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { isOnEachNode } from '../../../../base/domain/cluster/workload-kinds.ts';
import { hasHostAccess, isCritical } from '../../../../kubernetes/objects/host-access.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../action.ts';

/** Schema of the field in `restart` and `rollback`. */
export const criticalDaemonSets = z
  .enum(['RequireApproval', 'Allow'])
  .optional()
  .describe(
    "What mode Auto does with a DaemonSet that has a host port or a critical priority class. RequireApproval (the default): it asks first. Allow: it does not. One that is privileged or uses the host's network always needs approval.",
  );

const protectsCritical = (policyParams: unknown): boolean =>
  at(policyParams, 'criticalDaemonSets') !== 'Allow';

/** Predicts {@link nodeAtRisk} from the cache, so that approval is requested in time. */
export const mayRiskNode = (workload: WorkloadFacts, policyParams: unknown): boolean =>
  workload.hasHostAccess === true ||
  (workload.isCritical === true && protectsCritical(policyParams));

/** Says why replacing the pods of a node agent needs approval: the node's network or volumes may go with it. */
export const nodeAtRisk = ({
  workload,
  rawTarget,
  policyParams,
}: Pick<ActionFacts, 'workload' | 'rawTarget' | 'policyParams'>): string | null => {
  const { kind, name } = workload.ref;
  if (!isOnEachNode(kind)) return null;
  const spec = at(rawTarget, 'spec');
  // A pod whose spec is unknown is assumed to have access to the host.
  if (spec === undefined || hasHostAccess(spec))
    return `the pods of ${kind} ${name} are privileged or use the host's network, so other pods of their nodes may depend on them`;
  return protectsCritical(policyParams) && (workload.isCritical || isCritical(spec))
    ? `the pods of ${kind} ${name} have a host port or a critical priority, and a node is without their service while its pod is replaced`
    : null;
};
