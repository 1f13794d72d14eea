// SPDX-License-Identifier: Apache-2.0
/**
 * Reports what a `raiseLimit` step lacks: a trigger that leads to it, or optional permissions, without which it does
 * less.
 */
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { type Grant, rbac } from '../../operator/rbac.ts';
import type { Check } from './check.ts';
import { installationOf } from './installation.ts';
import { isAllowed } from './permissions.ts';
import { allPolicies, policyFindings } from './policies.ts';

const hasAny = (policy: KubeObject, list: 'actions' | 'triggers', ...types: readonly string[]) =>
  listAt(policy, 'spec', list).some((each) => types.some((type) => at(each, type)));

export const raisedLimits: Check = async (context) => {
  const policies = (await allPolicies(context)).policies.filter((each) =>
    hasAny(each, 'actions', 'raiseLimit'),
  );
  if (policies[0] === undefined) return [];
  const installation = await installationOf(context);
  const lacks = async (grants: readonly Grant[], resource: string, namespace = '') => {
    const grant = grants.find(({ resources }) => resources.includes(resource));
    if (grant === undefined) return false;
    const verb = grant.verbs[0] ?? '';
    return !(await isAllowed(context, installation, { grant, namespace, verb }));
  };
  const missing: string[] = [];
  if (await lacks(rbac.rollback, 'deployments', policies[0].metadata.namespace))
    missing.push('`rbac.rollback` lets it change the pod template too');
  if (await lacks(rbac.nodeMetrics, 'nodes'))
    missing.push('`rbac.nodeMetrics` lets it see how much memory is free on a node');
  return [
    {
      state: 'fine',
      says:
        missing.length === 0
          ? '`raiseLimit` has all its permissions'
          : `\`raiseLimit\` is available. Optional: the chart value ${missing.join(', and ')}`,
    },
    ...policyFindings(policies, 'warning', (policy) =>
      hasAny(policy, 'triggers', 'crashLoop', 'unavailable', 'latency', 'errorRate')
        ? ''
        : 'no trigger leads to its `raiseLimit` step: add `crashLoop` for memory, or `latency` for CPU',
    ),
  ];
};
