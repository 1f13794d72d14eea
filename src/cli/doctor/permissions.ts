// SPDX-License-Identifier: Apache-2.0
/**
 * Asks the API server whether the operator's ServiceAccount has each permission of a default installation. A missing
 * permission is a problem if something in this cluster needs it, and otherwise a warning.
 */
import { OPTIONAL_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import { conditionOf, neededToAct } from '../../console/views/policy-state.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { FOR_PLATFORM, type Grant, isOnlyForChanges } from '../../operator/rbac.ts';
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

/** Returns whether an API group may be installed. Any user can ask that, and only a 404 shows that it is not. */
const mayHaveGroup = ({ cluster }: CheckContext, group: string): Promise<boolean> =>
  cluster.request({ method: 'GET', path: `/apis/${group}`, retries: 0 }).then(
    () => true,
    (error) => !(error instanceof ApiError && error.code === 404),
  );

const watchesPatroni = (policy: KubeObject): boolean =>
  listAt(policy, 'spec', 'targets').some((each) => at(each, 'quorum', 'system') === 'patroni');

/** The roles of earlier releases lack the grant for Jobs, and rollbacks work without it. */
const isForJobs = ({ resources }: Grant): boolean => resources[0] === 'jobs';

/** Returns whether a permission serves only to name changes, or faults of the platform, in Incidents. */
const isForChanges = ({ grant, verb }: Permission): boolean =>
  grant.why === FOR_PLATFORM || isOnlyForChanges(verb, grant.resources[0] ?? '');

/** Says what does not work without some optional permissions. */
const effectOf = (missing: readonly Permission[]): string => {
  const effects: string[] = [];
  if (missing.some(({ grant, verb }) => isForJobs(grant) && verb === 'list'))
    effects.push('a rollback sees a migration Job only by its pods');
  if (missing.some(isForChanges))
    effects.push('Incidents cannot name some kinds of changes, or faults of the platform');
  for (const { resource, kind } of OPTIONAL_KINDS) {
    if (missing.some(({ grant }) => grant.resources[0] === resource))
      effects.push(`policies select no ${kind}`);
  }
  return effects.length === 0
    ? 'nothing in this cluster needs that yet'
    : `it works, but ${effects.join(', and ')}`;
};

/**
 * Returns whether anything in this cluster may need a permission. One for an add-on, such as Flux, is needed only if
 * that is installed.
 */
const isNeeded = async (context: CheckContext, grant: Grant, mayHavePatroni: boolean) => {
  const [group = ''] = grant.apiGroups;
  if (isForJobs(grant)) return false;
  if (grant.resources[0] === 'endpoints') return mayHavePatroni;
  return ['', 'homeostat.dev'].includes(group) || mayHaveGroup(context, group);
};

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
  const { policies, missing: unread } = await allPolicies(context);
  const mayHavePatroni = unread !== undefined || policies.some(watchesPatroni);
  const commands = [applyCommand(context.program, 'permissions', installation)];
  const missingGrants = missing.filter((each) => !isForChanges(each)).map(({ grant }) => grant);
  for (const grant of new Set(missingGrants)) {
    if (await isNeeded(context, grant, mayHavePatroni))
      return [{ state: 'problem', says: denialText(missing), mend: commands }];
  }
  // Some actions need permissions beyond the default ones. They are taken from the policies' conditions, as in
  // `status` and the console.
  const lacking = [
    ...policyFindings(policies, 'problem', deniedNow),
    ...policyFindings(policies, 'warning', deniedLater),
  ];
  if (missing.length > 0) {
    const says = `${denialText(missing)}; ${effectOf(missing)}`;
    return [{ state: 'warning', says, mend: commands }, ...lacking];
  }
  const needsMore = lacking.length > 0 || policies.some(neededToAct);
  const which = needsMore ? 'of a default installation' : 'that it needs';
  return [
    { state: 'fine', says: `the operator has all ${all.length} permissions ${which}` },
    ...lacking,
  ];
};
