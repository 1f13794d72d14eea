// SPDX-License-Identifier: Apache-2.0
/** Says what comes next on the way from an installation to its first fix. */
import { UNDO_OF } from '../../base/domain/actions/action-traits.ts';
import { chartUpgrade } from '../../console/views/policy-state.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check } from './check.ts';
import { installationOf } from './installation.ts';
import { allPolicies } from './policies.ts';

/** Returns whether the next step for a policy is `offerFixes`, which also grants the permissions for its fixes. */
export const awaitsOfferFixes = (policy: KubeObject): boolean =>
  isRenderedByChart(policy) && textAt(policy, 'spec', 'mode') === 'DryRun';

/**
 * Returns the chart values to set next, and why. `offerFixes` is proposed only for a dry run, because in mode Auto it
 * would allow more automatic fixes. Reverts always ask for approval, so they can be proposed in that mode too.
 */
const stepFor = (policy: KubeObject, areRevertsEnabled: boolean) => {
  const mode = textAt(policy, 'spec', 'mode');
  if (awaitsOfferFixes(policy))
    return {
      why: 'the recommended policy is a dry run. To grant the permissions for fixes and be offered each for your approval',
      values: 'offerFixes=true',
    };
  const hasRevertStep = listAt(policy, 'spec', 'actions').some((each) => at(each, UNDO_OF.Objects));
  if (mode === 'Observe' || !hasRevertStep || areRevertsEnabled) return undefined;
  const permission = mode === 'Approve' ? ',rbac.rollback=true' : '';
  return {
    why: 'a bad Helm upgrade or ConfigMap cannot be undone yet. To be offered that',
    values: `revert.enabled=true${permission}`,
  };
};

export const nextStep: Check = async (context) => {
  const { policies, missing } = await allPolicies(context);
  if (policies.length === 0 && missing === undefined) {
    const says =
      'nothing is watched without a policy. For a dry run, set recommendedPolicy.enabled=true in the chart, or apply examples/policies/recommended.yaml';
    return [{ state: 'warning', says }];
  }
  const policy = policies.find(isRenderedByChart);
  if (!policy) return [];
  const { revertSecret } = await installationOf(context);
  const step = stepFor(policy, revertSecret !== '');
  if (!step) return [];
  const command = chartUpgrade(policy, step.values);
  const says = `next step: ${step.why}, ${command ? 'run:' : `set ${step.values} in the chart`}`;
  return [{ state: 'note', says, ...(command && { mend: [command] }) }];
};
