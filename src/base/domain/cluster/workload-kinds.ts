// SPDX-License-Identifier: Apache-2.0
/** The kinds of workloads that a policy can heal, and their API groups and resources. */

import { CRON_JOBS, isBatch, JOBS } from './workloads/batch.ts';
import { DAEMON_SETS } from './workloads/daemon-set.ts';
import { DEPLOYMENTS } from './workloads/deployment.ts';
import { ROLLOUTS } from './workloads/rollout.ts';
import { STATEFUL_SETS } from './workloads/stateful-set.ts';
import type { WorkloadKind } from './workloads/workload-kind.ts';

export const WORKLOAD_KINDS = [DEPLOYMENTS, STATEFUL_SETS, ROLLOUTS, DAEMON_SETS] as const;

/** The kinds that can be healed, and those that are only watched. */
export const WATCHED_KINDS = [...WORKLOAD_KINDS, CRON_JOBS, JOBS] as const;

/** The target for the pods of any other controller, which are grouped by their owner. */
export const OTHER_PODS = { apiVersion: 'v1', kind: 'Pod' } as const;

export const workloadKind = (kind: string | undefined): WorkloadKind | undefined =>
  WORKLOAD_KINDS.find((each) => each.kind === kind);

/** Returns whether workloads of a kind can be healed. */
export const isHealable = (kind: string): boolean => workloadKind(kind) !== undefined;

/** Returns whether the CRD or the permissions for a kind may be missing. Targets of that kind then select nothing. */
export const isOptionalKind = (kind: string): boolean =>
  kind !== DEPLOYMENTS.kind && kind !== STATEFUL_SETS.kind;

export const OPTIONAL_KINDS = WATCHED_KINDS.filter(({ kind }) => isOptionalKind(kind));

/** Returns whether no action applies to a workload. The group matters: other projects also have a kind StatefulSet. */
export const isOnlyWatched = (type: {
  readonly apiVersion: string;
  readonly kind: string;
}): boolean => workloadKind(type.kind)?.group !== type.apiVersion.split('/')[0];

/** Says why no action applies to such a workload. */
export const whyOnlyWatched = (ref: Record<'apiVersion' | 'kind' | 'name', string>): string =>
  isBatch(ref)
    ? 'no action is taken, because a Job may not be safe to run twice'
    : `no action is taken, because ${ref.kind} ${ref.name} (${ref.apiVersion}) manages these pods; make the fix there`;

export const hasOrdinals = (kind: string | undefined): boolean =>
  workloadKind(kind)?.podIdentity === 'ordinal';

export const isOnEachNode = (kind: string): boolean => workloadKind(kind)?.podIdentity === 'node';

/** Returns whether a kind can be healed, and has a number of replicas that can be set. */
export const hasReplicas = (kind: string): boolean => isHealable(kind) && !isOnEachNode(kind);

export const isUndoneByAbort = (kind: string): boolean => workloadKind(kind)?.undo === 'abort';

/**
 * Returns the API group, version and resource of a kind.
 * @throws if the kind cannot be healed
 */
export const collectionOf = (kind: string) => {
  const definition = workloadKind(kind);
  if (definition === undefined)
    throw new Error(`${kind} is not a workload kind that can be healed`);
  const { group, version, resource } = definition;
  return { group, version, resource };
};

/** Returns the `apiVersion` and `kind`, which the items of a list response do not carry. */
export const typeOf = (kind: string) => {
  const { group, version } = collectionOf(kind);
  return { apiVersion: `${group}/${version}`, kind };
};

/** The default of a Deployment's `progressDeadlineSeconds`, which is also used for kinds that have no such field. */
export const PROGRESS_DEADLINE_MS = 600_000;

/** The kinds whose reconciliation from Git a HealingAction can record as suspended. */
const SUSPENDABLE = [DEPLOYMENTS.kind, STATEFUL_SETS.kind] as const;

export const isSuspendable = (kind: string): kind is (typeof SUSPENDABLE)[number] =>
  SUSPENDABLE.some((each) => each === kind);
