// SPDX-License-Identifier: Apache-2.0
/** Asks the API server whether the operator's ServiceAccount has each permission of a default installation. */
import { conditionOf, neededToAct } from '../../console/views/policy-state.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Grant } from '../../operator/rbac.ts';
import { grantsOf, type Installation, resourceNames } from '../manifests/permissions.ts';
import type { Check, CheckContext } from './check.ts';
import { applyCommand, installationOf } from './installation.ts';
import { awaitsOfferFixes } from './next-step.ts';
import { allPolicies, policyFindings } from './policies.ts';

/** How many permissions a message names. */
const MAX_NAMED = 5;

interface Permission {
  readonly grant: Grant;
  readonly verb: string;
  readonly namespace: string;
}

/** Asks the API server whether the operator's account has one permission. */
export const isAllowed = async (
  { cluster }: CheckContext,
  installation: Installation,
  { grant, verb, namespace }: Permission,
): Promise<boolean> => {
  const { account, namespace: operator } = installation;
  const [resource, subresource] = (grant.resources[0] ?? '').split('/');
  const [name] = resourceNames(grant, installation);
  const commonGroups = ['system:serviceaccounts', 'system:authenticated'];
  const review = await cluster.request({
    method: 'POST',
    path: '/apis/authorization.k8s.io/v1/subjectaccessreviews',
    body: {
      spec: {
        user: `system:serviceaccount:${operator}:${account}`,
        groups: [...commonGroups, `system:serviceaccounts:${operator}`],
        // Undefined fields are left out of the JSON.
        resourceAttributes: {
          verb,
          namespace,
          group: grant.apiGroups[0],
          resource,
          subresource,
          name,
        },
      },
    },
  });
  return at(review, 'status', 'allowed') === true;
};

/** Says which permissions a policy lacks in its present mode; empty if none. */
const deniedNow = (policy: KubeObject): string => {
  const condition = conditionOf(policy, 'RBACSatisfied');
  return textAt(condition, 'status') === 'False'
    ? `the operator lacks permissions: ${textAt(condition, 'message')}`
    : '';
};

/**
 * Says what a policy would lack in a mode that acts. Leaves out what `offerFixes` grants, which `nextStep`
 * proposes.
 */
const deniedLater = (policy: KubeObject): string =>
  neededToAct(policy)
    .split('; ')
    .filter((each) => !(awaitsOfferFixes(policy) && each.includes('rbac.rollback=true')))
    .join('; ');

const denialText = (missing: readonly Permission[]): string => {
  const named = missing.slice(0, MAX_NAMED).map(({ grant, verb, namespace }) => {
    const group = grant.apiGroups[0] === '' ? '' : `.${grant.apiGroups[0]}`;
    return `${verb} ${grant.resources[0]}${group}${namespace === '' ? '' : ` in ${namespace}`}`;
  });
  const more =
    missing.length > MAX_NAMED ? `, and lacks ${missing.length - MAX_NAMED} more permissions` : '';
  return `the operator may not ${named.join(', ')}${more}`;
};

export const permissions: Check = async (context) => {
  const installation = await installationOf(context);
  const all = grantsOf(installation).flatMap(({ namespace, grants }) =>
    grants.flatMap((grant) => grant.verbs.map((verb) => ({ grant, verb, namespace }))),
  );
  const allowed = await Promise.all(all.map((each) => isAllowed(context, installation, each)));
  const missing = all.filter((_, i) => allowed[i] === false);
  if (missing.length > 0) {
    const mend = [applyCommand(context.program, 'permissions', installation)];
    return [{ state: 'problem', says: denialText(missing), mend }];
  }
  const { policies } = await allPolicies(context);
  // Some actions need permissions beyond the default ones. They are taken from the policies' conditions, as in
  // `status` and the console.
  const lacking = [
    ...policyFindings(policies, 'problem', deniedNow),
    ...policyFindings(policies, 'note', deniedLater),
  ];
  const needsMore = lacking.length > 0 || policies.some(neededToAct);
  const which = needsMore ? 'of a default installation' : 'that it needs';
  return [
    { state: 'fine', says: `the operator has all ${all.length} permissions ${which}` },
    ...lacking,
  ];
};
