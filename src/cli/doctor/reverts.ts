// SPDX-License-Identifier: Apache-2.0
import {
  admissionPlace,
  checkAdmissionPolicy,
  FIRST_OBJECTS,
  permissionPolicies,
} from '../../control/change/approval/admission-policy.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { KINDS } from '../kinds.ts';
import type { Check } from './check.ts';
import { installationOf } from './installation.ts';
import { allPolicies } from './policies.ts';

/** A `revert` step needs the chart value, and its approvals need admission policies of their own. */
export const reverts: Check = async (patient) => {
  const { policies } = await allPolicies(patient);
  const hasStep = policies.some((each) =>
    listAt(each, 'spec', 'actions').some((step) => at(step, 'revert')),
  );
  const { namespace, leaseName, revertSecret } = await installationOf(patient);
  const mend = [
    `helm upgrade ${leaseName} charts/homeostat -n ${namespace} --reuse-values --set revert.enabled=true`,
  ];
  if (revertSecret === '')
    return hasStep
      ? [
          {
            state: 'fine',
            says: 'reverts are optional: `revert` steps are skipped until the chart value `revert.enabled` is set',
          },
        ]
      : [];
  const { first, more } = permissionPolicies(admissionPlace(namespace, leaseName));
  for (const [{ place, specs }, state, consequence] of [
    [first, 'problem', 'reverts cannot be approved'],
    [more, 'warning', `reverts of more than ${FIRST_OBJECTS} objects are refused`],
  ] as const) {
    const [policy, binding] = await Promise.all(
      [KINDS.admissionPolicies, KINDS.admissionBindings].map((type) =>
        patient.cluster.get(type, place),
      ),
    );
    const admission = checkAdmissionPolicy(place, { policy, binding }, specs);
    if (admission.kind !== 'inForce')
      return [{ state, says: `${consequence}: ${admission.problem}`, mend }];
  }
  return hasStep
    ? [{ state: 'fine', says: 'reverts are enabled' }]
    : [
        {
          state: 'warning',
          says: 'reverts are enabled, but no policy has a `revert` step: add `{ name: undo, revert: {} }` to its actions',
        },
      ];
};
