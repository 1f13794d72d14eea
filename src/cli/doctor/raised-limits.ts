// SPDX-License-Identifier: Apache-2.0
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { type Grant, rbac } from '../../operator/rbac.ts';
import type { Check } from './check.ts';
import { installationOf } from './installation.ts';
import { isAllowed } from './permissions.ts';
import { allPolicies, policyFindings } from './policies.ts';

const has = (policy: KubeObject, list: 'actions' | 'triggers', ...types: readonly string[]) =>
  listAt(policy, 'spec', list).some((each) => types.some((type) => at(each, type)));

/** Says what a `raiseLimit` step lacks. It works without the optional permissions, but does less. */
export const raisedLimits: Check = async (patient) => {
  const policies = (await allPolicies(patient)).policies.filter((each) =>
    has(each, 'actions', 'raiseLimit'),
  );
  if (policies[0] === undefined) return [];
  const installation = await installationOf(patient);
  const lacks = async (grants: readonly Grant[], resource: string, namespace = '') => {
    const grant = grants.find(({ resources }) => resources.includes(resource));
    return (
      grant &&
      !(await isAllowed(patient, installation, { grant, namespace, verb: grant.verbs[0] ?? '' }))
    );
  };
  const missing = [
    (await lacks(rbac.rollback, 'deployments', policies[0].metadata.namespace)) &&
      '`rbac.rollback` lets it change the pod template too',
    (await lacks(rbac.nodeMetrics, 'nodes')) &&
      '`rbac.nodeMetrics` lets it see how much memory is free on a node',
  ].filter(Boolean);
  return [
    {
      state: 'fine',
      says:
        missing.length === 0
          ? '`raiseLimit` has all its permissions'
          : `\`raiseLimit\` is available. Optional: the chart value ${missing.join(', and ')}`,
    },
    ...policyFindings(policies, 'warning', (policy) =>
      has(policy, 'triggers', 'crashLoop', 'unavailable', 'latency', 'errorRate')
        ? ''
        : 'no trigger leads to its `raiseLimit` step: add `crashLoop` for memory, or `latency` for CPU',
    ),
  ];
};
