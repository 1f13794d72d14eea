// SPDX-License-Identifier: Apache-2.0
/**
 * Checks the admission policy that proves who has approved an action. Without it, the operator accepts no approval.
 */
import {
  admissionPlace,
  checkAdmissionPolicy,
} from '../../control/change/approval/admission-policy.ts';
import { DEFAULT_NAME } from '../defaults.ts';
import { KINDS } from '../kinds.ts';
import type { Check } from './check.ts';
import { applyCommand, installationOf } from './installation.ts';

export const approvals: Check = async (context) => {
  const { cluster, program } = context;
  const installation = await installationOf(context);
  const place = admissionPlace(installation.namespace, installation.leaseName);
  const [policy, binding] = await Promise.all([
    cluster.get(KINDS.admissionPolicies, place),
    cluster.get(KINDS.admissionBindings, place),
  ]);
  const admission = checkAdmissionPolicy(place, { policy, binding });
  if (admission.kind === 'inForce') return [{ state: 'fine', says: 'approvals are enabled' }];
  // These manifests do not depend on the account, the watched namespaces or the shards, so those flags are left out.
  const command = applyCommand(program, 'approvals', {
    ...installation,
    account: DEFAULT_NAME,
    watched: [],
    shards: [],
  });
  return [
    { state: 'problem', says: `approvals are ignored: ${admission.problem}`, mend: [command] },
  ];
};
