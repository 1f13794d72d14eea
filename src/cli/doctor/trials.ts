// SPDX-License-Identifier: Apache-2.0
/** Finds `restartWorkload` steps that the triggers of their policy leave without effect. */
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check } from './check.ts';
import { allPolicies, policyFindings } from './policies.ts';

const messageOf = (policy: KubeObject): string => {
  const step = listAt(policy, 'spec', 'actions').find(
    (each) => at(each, 'restartWorkload') && !at(each, 'triggers'),
  );
  const hasTrigger = (trigger: string) =>
    listAt(policy, 'spec', 'triggers').some((each) => at(each, trigger));
  return step === undefined || ['unavailable', 'errorRate', 'latency'].some(hasTrigger)
    ? ''
    : 'no trigger leads to its `restartWorkload` step: add `unavailable`, `errorRate` or `latency`';
};

export const trials: Check = async (context) =>
  policyFindings((await allPolicies(context)).policies, 'warning', messageOf);
