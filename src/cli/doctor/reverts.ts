// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that `revert` steps can work: they need the chart value `revert.enabled`, and their approvals need admission
 * policies of their own.
 */
import {
  admissionPlace,
  checkAdmissionPolicy,
  permissionPolicies,
} from '../../control/change/approval/admission-policy.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { KINDS } from '../kinds.ts';
import type { Check } from './check.ts';
import { installationOf } from './installation.ts';
import { allPolicies } from './policies.ts';

export const reverts: Check = async (context) => {
  const { policies } = await allPolicies(context);
  const hasStep = policies.some((each) =>
    listAt(each, 'spec', 'actions').some((step) => at(step, 'revert')),
  );
  const { namespace, leaseName, revertSecret } = await installationOf(context);
  const commands = [
    `helm upgrade ${leaseName} charts/homeostat -n ${namespace} --reuse-values --set revert.enabled=true`,
  ];
  if (revertSecret === '') {
    const says =
      'reverts are optional: `revert` steps are skipped until the chart value `revert.enabled` is set';
    return hasStep ? [{ state: 'fine', says }] : [];
  }
  const required = Object.values(permissionPolicies(admissionPlace(namespace, leaseName)));
  for (const { place, specs } of required) {
    const [policy, binding] = await Promise.all(
      [KINDS.admissionPolicies, KINDS.admissionBindings].map((type) =>
        context.cluster.get(type, place),
      ),
    );
    const admission = checkAdmissionPolicy(place, { policy, binding }, specs);
    if (admission.kind !== 'inForce')
      return [
        {
          state: 'problem',
          says: `reverts cannot be approved: ${admission.problem}`,
          mend: commands,
        },
      ];
  }
  if (hasStep) return [{ state: 'fine', says: 'reverts are enabled' }];
  const says =
    'reverts are enabled, but no policy has a `revert` step: add `{ name: undo, revert: {} }` to its actions';
  return [{ state: 'warning', says }];
};
