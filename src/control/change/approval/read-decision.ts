// SPDX-License-Identifier: Apache-2.0

import type { ApprovalRequest } from '../../../kubernetes/objects/approval-request.ts';
import { parseHealingApproval } from '../../../kubernetes/objects/parse-kinds.ts';
import { bothFacts, mapFact, type ReadPorts, readList, readObject } from '../../gather/reads.ts';
import {
  type Admission,
  type AdmissionPlace,
  admissionSpecs,
  checkAdmissionPolicy,
  FIRST_OBJECTS,
  permissionPolicies,
} from './admission-policy.ts';
import { type ApprovalDecision, decisionOf } from './decision.ts';

const ADMISSION = { group: 'admissionregistration.k8s.io', version: 'v1' } as const;
const APPROVALS = {
  group: 'homeostat.dev',
  version: 'v1alpha1',
  resource: 'healingapprovals',
} as const;

/** Reads an admission policy and its binding; each is `null` if there is none. */
export const readAdmissionObjects = async (ports: ReadPorts, { name }: AdmissionPlace) => {
  const [policyRead, bindingRead] = await Promise.all([
    readObject(ports, { ...ADMISSION, resource: 'validatingadmissionpolicies', name }),
    readObject(ports, { ...ADMISSION, resource: 'validatingadmissionpolicybindings', name }),
  ]);
  return bothFacts(policyRead, bindingRead, (policy, binding) => ({ policy, binding }));
};

export const readAdmission = async (
  ports: ReadPorts,
  place: AdmissionPlace,
  specs: { readonly policy: object; readonly binding: object } = admissionSpecs(place),
) =>
  mapFact(await readAdmissionObjects(ports, place), (found) =>
    checkAdmissionPolicy(place, found, specs),
  );

const stricter = (a: Admission, b: Admission): Admission =>
  a.kind === 'notInForce' || (b.kind === 'inForce' && a.sinceMs > b.sinceMs) ? a : b;

/** Reads the policies that check whether an approver may write each of `count` objects. */
const readPermissionPolicies = async (ports: ReadPorts, place: AdmissionPlace, count: number) => {
  const { first, more } = permissionPolicies(place);
  const [ofFirst, ofMore] = await Promise.all([
    readAdmission(ports, first.place, first.specs),
    count > FIRST_OBJECTS ? readAdmission(ports, more.place, more.specs) : undefined,
  ]);
  return bothFacts(ofFirst, ofMore ?? ofFirst, stricter);
};

/** Reads the approvals of a request and the admission policy live. No approval counts if a read fails. */
export const readApprovalDecision = async (
  ports: ReadPorts,
  request: ApprovalRequest,
  place: AdmissionPlace,
): Promise<ApprovalDecision> => {
  const { namespace, objects } = request;
  const [ofApprover, ofObjects, approvals] = await Promise.all([
    readAdmission(ports, place),
    objects && readPermissionPolicies(ports, place, objects.length),
    readList(ports, { ...APPROVALS, namespace }),
  ]);
  const admission = bothFacts(ofApprover, ofObjects ?? ofApprover, stricter);
  const proven = admission.kind === 'known' ? admission.value : null;
  if (proven?.kind === 'inForce' && ports.clock.wallMs() < proven.sinceMs) {
    // Do not request an approval that would not count.
    const problem = `no approval counts before ${new Date(proven.sinceMs).toISOString()}: the admission policy has just changed`;
    return { kind: 'nothing', problem, canBeApproved: false };
  }
  const readable = mapFact(approvals, (all) =>
    all.map(parseHealingApproval).filter((each) => each !== null),
  );
  const decision = bothFacts(admission, readable, (checked, all) =>
    decisionOf(request, all, checked),
  );
  if (decision.kind === 'known') return decision.value;
  const problem = `no approval counts while this cannot be read: ${decision.missing}`;
  return { kind: 'nothing', problem, canBeApproved: false };
};
