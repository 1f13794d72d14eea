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
  if (step === undefined || hasTrigger('unavailable')) return '';
  if (!hasTrigger('errorRate') && !hasTrigger('latency'))
    return 'no trigger leads to its `restartWorkload` step: add `unavailable`, `errorRate` or `latency`';
  return at(step, 'restartWorkload', 'automatic') === 'WhenNotReady'
    ? '`restartWorkload.automatic` has no effect, because only telemetry triggers the policy: add the trigger `unavailable`'
    : '';
};

export const trials: Check = async (context) =>
  policyFindings((await allPolicies(context)).policies, 'warning', messageOf);
