// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { refusalCause } from '../../../../../src/base/domain/cluster/refusal-cause.ts';

const USER = 'User "system:serviceaccount:op:homeostat"';

describe('refusalCause', () => {
  it.each([
    [429, "Cannot evict pod as it would violate the pod's disruption budget.", 'budget'],
    [429, 'Too many requests, please try again later.', 'busy'],
    [429, 'the API server returned 429', 'busy'],
    [
      403,
      `pods "a" is forbidden: ${USER} cannot create resource "pods/eviction" in API group ""`,
      'rbac',
    ],
    [
      403,
      `poddisruptionbudgets.policy is forbidden: ${USER} cannot list resource "poddisruptionbudgets" in API group "policy"`,
      'rbac',
    ],
    [
      403,
      'poddisruptionbudgets.policy "web" is forbidden: pdb disruptions allowed is negative',
      'budget',
    ],
    [403, 'admission webhook "validate.kyverno.svc" denied the request: no evictions', 'admission'],
    [
      403,
      `pods "a" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied request: no`,
      'admission',
    ],
    [403, 'pods "a" is forbidden: exceeded quota: compute, requested: pods=1', 'admission'],
    // A proxy in between writes texts of its own: a right is the first thing to look at.
    [403, 'the API server returned 403', 'rbac'],
    [409, 'anything', null],
    [
      500,
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.',
      'twoBudgets',
    ],
    [500, 'etcdserver: request timed out', null],
  ] as const)('%i %s: %s', (status, message, cause) => {
    expect(refusalCause(status, message)).toBe(cause);
  });
});
