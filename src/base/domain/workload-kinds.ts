// SPDX-License-Identifier: Apache-2.0
/** The kinds of workloads that a policy can heal, and where the API server has them. */

/** There only where Argo Rollouts is installed. */
export const ROLLOUTS = {
  group: 'argoproj.io',
  version: 'v1alpha1',
  resource: 'rollouts',
  kind: 'Rollout',
  namespaced: true,
} as const;

const KINDS = [
  { group: 'apps', version: 'v1', resource: 'deployments', kind: 'Deployment' },
  { group: 'apps', version: 'v1', resource: 'statefulsets', kind: 'StatefulSet' },
  ROLLOUTS,
] as const;

/** Tells whether workloads of a kind can be healed. */
export const isHealable = (kind: string): boolean => KINDS.some((each) => each.kind === kind);

/** Finds the collection of such a kind. @throws for any other */
export const collectionOf = (kind: string) => {
  const found = KINDS.find((each) => each.kind === kind);
  if (found === undefined) throw new Error(`${kind} is not a workload kind that can be healed`);
  const { group, version, resource } = found;
  return { group, version, resource };
};

/** Its `apiVersion` and `kind`, which items of a list do not carry. */
export const typeOf = (kind: string) => {
  const { group, version } = collectionOf(kind);
  return { apiVersion: `${group}/${version}`, kind };
};

/** The default of a Deployment's `progressDeadlineSeconds`, which is also used for kinds that have no such field. */
export const PROGRESS_DEADLINE_MS = 600_000;
