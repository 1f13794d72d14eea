// SPDX-License-Identifier: Apache-2.0
/** Finds steps that no trigger of their policy leads to. */
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check } from './check.ts';
import { allPolicies, policyFindings } from './policies.ts';

const TRIGGERS_OF = {
  restartWorkload: ['unavailable', 'errorRate', 'latency'],
  raiseLimit: ['crashLoop', 'unavailable', 'errorRate', 'latency'],
};

/** A step with its own `triggers` is a rule, which any trigger can start. */
const isIdle = (policy: KubeObject, action: string, triggers: readonly string[]): boolean =>
  listAt(policy, 'spec', 'actions').some((step) => at(step, action) && !at(step, 'triggers')) &&
  !listAt(policy, 'spec', 'triggers').some((each) => triggers.some((type) => at(each, type)));

export const idleSteps: Check = async (context) => {
  const { policies } = await allPolicies(context);
  return Object.entries(TRIGGERS_OF).flatMap(([action, triggers]) =>
    policyFindings(policies, 'warning', (policy) =>
      isIdle(policy, action, triggers)
        ? `no trigger leads to its \`${action}\` step: add one of ${triggers.join(', ')}`
        : '',
    ),
  );
};
