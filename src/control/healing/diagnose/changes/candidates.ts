// SPDX-License-Identifier: Apache-2.0
/** Reads the changes of some workloads from the log, each with what the pods that have it show. No I/O. */

import { FIELD_MANAGER } from '../../../../base/domain/cluster/cluster.ts';
import {
  isEdit,
  isOwnChange,
  isRestartOnly,
  type WorkloadChange,
} from '../../../../base/domain/diagnosis/change.ts';
import type { Candidate, FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { isInverse } from '../../../../base/domain/diagnosis/changes/program-fit.ts';
import {
  AT_ONCE_MS,
  BEFORE_MS,
  POD_CLOCK_MS,
} from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { configMapsOf } from '../../../../kubernetes/objects/configuration.ts';
import { restoredConfigMaps } from '../../../../kubernetes/objects/healing-action.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { hasBackend, type Involved } from './involved.ts';
import { reloadedSecrets } from './secrets.ts';

/** How far back a change of the cause may be. */
const DAY_MS = 86_400_000;
/** What is created together with a workload is part of its installation. */
const INSTALLED_MS = 10_000;
/** Without a probe, a pod is Ready before its program has read anything. */
const PROVEN_MS = 30_000;
/** How long before the onset the last pod with a setting was created, and became Ready, for that to be sound. */
const SOUND_MS = { created: 120_000, ready: 90_000 } as const;

export type LoggedState = Pick<ClusterState, 'actions' | 'changes' | 'podsOf' | 'workloads'>;

interface Context extends Involved {
  readonly fault: FaultFacts;
  readonly cause: Suspect | undefined;
  readonly pods: readonly ObservedPod[];
  readonly changes: readonly WorkloadChange[];
  readonly hasBackend: boolean;
}

const startedWith = (
  { kind, atMs, object }: WorkloadChange,
  { pods }: Context,
): readonly ObservedPod[] =>
  kind === 'Template'
    ? pods.filter(({ facts }) => facts.createdAtMs >= atMs - POD_CLOCK_MS)
    : pods.filter(
        (pod) => pod.facts.createdAtMs > atMs - 1_000 && configMapsOf([pod]).includes(object.name),
      );

/** Ready pods are known to be healthy only if the fault is that others are not, or is in one other pod. */
const isInHealthyPod = (change: WorkloadChange, context: Context): boolean => {
  const { fault, cause } = context;
  // Memory fills up in one pod after the other.
  if (fault.outage?.reason === 'OOMKilled' || (cause?.ownKind ?? fault.kind) === 'Memory')
    return false;
  const ofRequests = fault.detectors?.some((each) => each === 'ErrorRate' || each === 'Latency');
  if (!fault.affectsOnePod && (ofRequests || cause?.isFact !== true)) return false;
  return startedWith(change, context).some(
    ({ facts, readySinceMs }) =>
      facts.uid !== cause?.podUid &&
      (readySinceMs ?? Infinity) <= fault.onsetMs - PROVEN_MS &&
      facts.containers.every(({ lastTermination }) => lastTermination === null),
  );
};

/** The pods that ran with an edit may be gone, because the failing ones have replaced them. */
const ranUntilReload = (
  { loadedMs = Infinity }: WorkloadChange,
  { changes, pods, fault }: Context,
): boolean =>
  changes
    .filter(({ atMs }) => atMs >= loadedMs + 2 * PROVEN_MS && atMs <= fault.onsetMs + POD_CLOCK_MS)
    .some((each) => reloadedSecrets(each, pods).length > 0);

/**
 * Counts of requests do not tell pods apart. But all pods ran with it for minutes, and an untraced backend may have
 * failed instead. What builds up in a process begins later too.
 */
const hasServedInAll = (change: WorkloadChange, context: Context): boolean => {
  const { fault, cause, role, hasBackend } = context;
  const buildsUp = ['Memory', 'Crash', 'PoolExhausted'].includes(
    cause?.ownKind ?? fault.kind ?? '',
  );
  const pods = context.pods.filter(({ facts }) => facts.createdAtMs < fault.onsetMs);
  const [started, readyMs] = [startedWith(change, context), fault.onsetMs - SOUND_MS.ready];
  return (
    role === 'cause' &&
    hasBackend &&
    !buildsUp &&
    fault.release !== 'Cause' &&
    (change.kind === 'ConfigMap' || isRestartOnly(change)) &&
    pods.length > 0 &&
    pods.every(
      (pod) =>
        started.includes(pod) &&
        pod.facts.createdAtMs <= fault.onsetMs - SOUND_MS.created &&
        ((pod.readySinceMs ?? 0) <= readyMs || (pod.readySinceMs ?? 0) > fault.untilMs),
    )
  );
};

const podFactsOf = (
  change: WorkloadChange,
  context: Context,
): Pick<Candidate, 'pods' | 'servingMs'> => {
  if (change.kind !== 'Template' && change.kind !== 'ConfigMap') return {};
  const { fault, cause, role, workload } = context;
  const servingMs = Math.min(
    ...startedWith(change, context).flatMap((pod) => pod.readySinceMs ?? []),
  );
  if (hasServedInAll(change, context)) return { servingMs, pods: 'ServedWell' };
  // The analysis compares the pods of a release.
  if (change.kind === 'Template') return { servingMs };
  if (role === 'cause' && isInHealthyPod(change, context))
    return { servingMs, pods: 'HealthyHaveIt' };
  const hasStartedWell =
    fault.kind !== 'Configuration' &&
    fault.onsetMs - servingMs > AT_ONCE_MS &&
    cause?.startedWell?.includes(workload.uid ?? '');
  return {
    servingMs,
    pods: hasStartedWell || ranUntilReload(change, context) ? 'ServedWell' : undefined,
  };
};

const undoes = (later: WorkloadChange, change: WorkloadChange): boolean =>
  isOwnChange(later) ||
  (change.operation === 'Deleted'
    ? later.operation !== 'Deleted' && !isEdit(later)
    : change.fields.length > 0 &&
      change.fields.every((field) => isInverse({ ...change, fields: [field] }, later)));

const undoneAtMs = (
  change: WorkloadChange,
  { changes, pods, fault }: Context,
): number | undefined => {
  const { kind, object, atMs } = change;
  const undo = changes.findLast(
    (each) => each.kind === kind && each.object.name === object.name && !isRestartOnly(each),
  );
  if (undo === undefined || undo.atMs <= atMs || !undoes(undo, change)) return undefined;
  // The pods that came back have a fault of their own.
  if (kind === 'Replicas' && fault.outage !== undefined) return undo.atMs;
  const stillHasIt = ({ facts: { createdAtMs, containers } }: ObservedPod): boolean =>
    (kind === 'Template'
      ? [createdAtMs]
      : containers.flatMap((each) => each.startedAtMs ?? [])
    ).some((ms) => ms >= atMs - POD_CLOCK_MS && ms < undo.atMs - POD_CLOCK_MS);
  if (pods.length === 0 || (['Template', 'ConfigMap'].includes(kind) && pods.some(stillHasIt)))
    return undefined;
  // The pods of a later release say nothing about when the undo was complete.
  const next = changes.find(
    (each) => each.kind === 'Template' && each.atMs > undo.atMs + BEFORE_MS.usual,
  );
  return Math.max(
    undo.loadedMs ?? undo.atMs + (undo.lagMs ?? 0),
    ...pods.map(({ readySinceMs }) => Math.min(readySinceMs ?? Infinity, next?.atMs ?? Infinity)),
  );
};

/** Kubernetes does not record who removes a key, so a revert that only does that is known by its HealingAction. */
const withOwnManager = (change: WorkloadChange, state: LoggedState): WorkloadChange => {
  const { kind, manager, object, atMs, earliestMs = atMs } = change;
  if (kind !== 'ConfigMap' || manager !== '' || change.operation !== 'Updated') return change;
  const isOwn = state
    .actions(object.namespace)
    .filter((each) => restoredConfigMaps(each).includes(object.name))
    .map(({ status }) => Date.parse(status?.actedAt ?? ''))
    .some((actedMs) => actedMs >= earliestMs - AT_ONCE_MS && actedMs <= atMs + AT_ONCE_MS);
  return isOwn ? { ...change, manager: FIELD_MANAGER } : change;
};

export const candidatesOf = (
  state: LoggedState,
  involved: readonly Involved[],
  fault: FaultFacts,
  cause?: Suspect,
): readonly (Candidate & Involved)[] =>
  involved.flatMap((each) => {
    const { workload, role } = each;
    const { createdAtMs = 0 } =
      state.workloads(workload.namespace).find(({ ref }) => ref.uid === workload.uid) ?? {};
    const changes = state.changes
      .of(workload, fault.onsetMs - (role === 'cause' ? DAY_MS : BEFORE_MS.listed))
      .map((change) => withOwnManager(change, state))
      .filter(
        ({ kind, operation, atMs }) =>
          operation !== 'Created' ||
          kind === 'Quota' ||
          Math.abs(atMs - createdAtMs) > INSTALLED_MS,
      );
    const pods = state.podsOf(workload.uid ?? '');
    const context = { ...each, fault, cause, changes, pods, hasBackend: hasBackend(involved) };
    return changes.map((change) => ({
      ...each,
      change,
      undoneMs: undoneAtMs(change, context),
      ...podFactsOf(change, context),
    }));
  });
