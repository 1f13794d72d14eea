// SPDX-License-Identifier: Apache-2.0
import {
  admissionPlace,
  checkAdmissionPolicy,
} from '../../control/change/approval/admission-policy.ts';
import { KINDS } from '../kinds.ts';
import { DEFAULT_NAME } from '../operator-pages.ts';
import type { Check } from './check.ts';
import { applying, installationOf } from './installation.ts';

/** Looks whether it is proven who approves: the operator takes no approval without that. */
export const approvals: Check = async (patient) => {
  const { cluster, program } = patient;
  const installation = await installationOf(patient);
  const place = admissionPlace(installation.namespace, installation.leaseName);
  const [policy, binding] = await Promise.all([
    cluster.get(KINDS.admissionPolicies, place),
    cluster.get(KINDS.admissionBindings, place),
  ]);
  const admission = checkAdmissionPolicy(place, { policy, binding });
  if (admission.kind === 'inForce') return [{ state: 'fine', says: 'approvals are enabled' }];
  // Neither depends on the account, nor on what is watched.
  const mend = applying(program, 'approvals', {
    ...installation,
    account: DEFAULT_NAME,
    watched: [],
    shards: [],
  });
  return [{ state: 'problem', says: `approvals are ignored: ${admission.problem}`, mend: [mend] }];
};
