// SPDX-License-Identifier: Apache-2.0
/** Warns of policies that may restart a data store without approval. It repeats their condition `StateProtected`. */
import { chartCommand, conditionOf } from '../../console/views/policy-state.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check } from './check.ts';
import { allPolicies, policyFindings } from './policies.ts';
import { RECOMMENDED_VERSION } from './recommended-changes.ts';

/** Returns the command that makes the `restart` steps of a policy ask for approval before they restart a data store. */
const commandOf = (policy: KubeObject): string | null => {
  if (isRenderedByChart(policy)) return chartCommand(policy, `version=${RECOMMENDED_VERSION}`);
  const patch = listAt(policy, 'spec', 'actions').flatMap((step, index) => {
    const isPlainRestart = at(step, 'restart') !== undefined && !at(step, 'triggers');
    if (!isPlainRestart || at(step, 'restart', 'stateful') !== undefined) return [];
    return { op: 'add', path: `/spec/actions/${index}/restart/stateful`, value: 'RequireApproval' };
  });
  const { namespace, name } = policy.metadata;
  const object = namespace
    ? `healingpolicy ${name} -n ${namespace}`
    : `clusterhealingpolicy ${name}`;
  return patch.length === 0
    ? null
    : `kubectl patch ${object} --type=json -p '${JSON.stringify(patch)}'`;
};

export const stores: Check = async (context) => {
  const { policies } = await allPolicies(context);
  const messageOf = (policy: KubeObject) =>
    textAt(conditionOf(policy, 'StateProtected'), 'message');
  return policyFindings(policies, 'warning', messageOf, commandOf);
};
