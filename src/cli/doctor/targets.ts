// SPDX-License-Identifier: Apache-2.0
/** Names the HealingPolicies that select no workload, as after a typo in a selector. */
import { type Selector, selectorText } from '../../base/domain/cluster/label-selector.ts';
import { selectsNothing } from '../../console/views/policy-state.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check } from './check.ts';
import { allPolicies, policyFindings } from './policies.ts';

const targetText = (target: unknown): string => {
  const kind = textAt(target, 'kind');
  const name = textAt(target, 'resourceName');
  if (name !== '') return `${kind} ${name}`;
  const selector = selectorText((at(target, 'selector') ?? {}) as Selector);
  return selector === '' ? `any ${kind}` : `${kind} with the labels \`${selector}\``;
};

const messageOf = (policy: KubeObject): string => {
  // The chart's policy has no selector to mistype.
  if (!selectsNothing(policy) || isRenderedByChart(policy)) return '';
  const wanted = listAt(policy, 'spec', 'targets').map(targetText).join(', or ');
  return `it selects no workload, so it does nothing. It looks for ${wanted}. Compare \`spec.targets\` with the names and labels of the workloads, not those of their pods`;
};

export const targets: Check = async (context) => {
  const { policies } = await allPolicies(context);
  const namespaced = policies.filter(({ metadata }) => metadata.namespace);
  return policyFindings(namespaced, 'warning', messageOf);
};
