// SPDX-License-Identifier: Apache-2.0
/** The kinds of workloads that a policy can heal, and where the API server has them. */

import { CRON_JOBS, isBatch, JOBS } from './workloads/batch.ts';
import { DAEMON_SETS } from './workloads/daemon-set.ts';
import { DEPLOYMENTS } from './workloads/deployment.ts';
import { ROLLOUTS } from './workloads/rollout.ts';
import { STATEFUL_SETS } from './workloads/stateful-set.ts';
import type { WorkloadKind } from './workloads/workload-kind.ts';

export const WORKLOAD_KINDS = [DEPLOYMENTS, STATEFUL_SETS, ROLLOUTS, DAEMON_SETS] as const;

/** Those, and the kinds that are only watched. */
export const WATCHED_KINDS = [...WORKLOAD_KINDS, CRON_JOBS, JOBS] as const;

/** The target for the pods of any other controller, which are grouped by their owner. */
export const OTHER_PODS = { apiVersion: 'v1', kind: 'Pod' } as const;

export const workloadKind = (kind: string | undefined): WorkloadKind | undefined =>
  WORKLOAD_KINDS.find((each) => each.kind === kind);

/** Tells whether workloads of a kind can be healed. */
export const isHealable = (kind: string): boolean => workloadKind(kind) !== undefined;

/** Returns whether the operator works without a kind, whose CRD or permissions may be absent. Its targets then select nothing. */
export const isOptionalKind = (kind: string): boolean =>
  kind !== DEPLOYMENTS.kind && kind !== STATEFUL_SETS.kind;

export const OPTIONAL_KINDS = WATCHED_KINDS.filter(({ kind }) => isOptionalKind(kind));

/** Returns whether no action applies to a workload. Other projects have kinds that are also called StatefulSet. */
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

/** Tells whether a kind can be healed, and has a number of replicas that can be set. */
export const hasReplicas = (kind: string): boolean => isHealable(kind) && !isOnEachNode(kind);

export const isUndoneByAbort = (kind: string): boolean => workloadKind(kind)?.undo === 'abort';

/** Finds the collection of such a kind. @throws for any other */
export const collectionOf = (kind: string) => {
  const found = workloadKind(kind);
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

/** The kinds whose reconciliation from Git a HealingAction can record as suspended. */
const SUSPENDABLE = [DEPLOYMENTS.kind, STATEFUL_SETS.kind] as const;

export const isSuspendable = (kind: string): kind is (typeof SUSPENDABLE)[number] =>
  SUSPENDABLE.some((each) => each === kind);
