// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the changes of the involved workloads from the change log. Each change becomes a `Candidate`, with what the
 * pods show about it: whether they ran well with the change, and whether it has been undone. weighing.ts then gets a
 * verdict on each.
 */

import { FIELD_MANAGER } from '../../../../base/domain/cluster/cluster.ts';
import {
  isEdit,
  isHomeostatChange,
  isRestartOnly,
  type WorkloadChange,
} from '../../../../base/domain/diagnosis/change.ts';
import type { Candidate, FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import { isInverse, isSetting } from '../../../../base/domain/diagnosis/changes/program-fit.ts';
import {
  AT_ONCE_MS,
  BEFORE_MS,
  POD_CLOCK_MS,
} from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { usesOf } from '../../../../kubernetes/objects/configuration.ts';
import { restoredConfigMaps } from '../../../../kubernetes/objects/healing-action.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { hasBackend, type Involved } from './involved.ts';
import { reloadedSecrets } from './secrets.ts';

/** How far back a change of the cause may be. */
const CAUSE_LOOKBACK_MS = 86_400_000;
/** What is created together with a workload is part of its installation. */
const INSTALLED_MS = 10_000;
/**
 * How long a pod must have been Ready to count as healthy. Without a probe, it is Ready before it has read any
 * setting.
 */
const PROVEN_MS = 30_000;
/** A setting has served well if all pods with it were created, and became Ready, this long before the onset. */
const SERVED_MS = { created: 120_000, ready: 90_000 } as const;
/** Objects have their times in whole seconds. */
const ROUNDING_MS = 1_000;
/** These faults grow in a process, so they begin long after the change that causes them. */
const BUILD_UP_KINDS = ['Memory', 'Crash', 'PoolExhausted'];

export type LoggedState = Pick<ClusterState, 'actions' | 'changes' | 'podsOf' | 'workloads'>;

/** One involved workload, with its pods and changes. */
interface Context extends Involved {
  readonly fault: FaultFacts;
  readonly cause: Suspect | undefined;
  readonly pods: readonly ObservedPod[];
  readonly changes: readonly WorkloadChange[];
  readonly hasBackend: boolean;
}

/** Returns the pods that were created with a new template, or after an edit of a setting that they use. */
const podsStartedWith = (
  { kind, atMs, object }: WorkloadChange,
  { pods }: Context,
): readonly ObservedPod[] =>
  kind === 'Template'
    ? pods.filter(({ facts }) => facts.createdAtMs >= atMs - POD_CLOCK_MS)
    : pods.filter(
        (pod) =>
          pod.facts.createdAtMs > atMs - ROUNDING_MS &&
          usesOf([pod]).some((use) => keyOf(use) === keyOf(object)),
      );

/**
 * Returns whether a healthy pod has the change, which speaks against the change as the cause. A Ready pod can still
 * fail requests. So it counts as healthy only if the fault is confined to one other pod, or if the only symptom is that
 * other pods are not Ready.
 */
const isInHealthyPod = (change: WorkloadChange, context: Context): boolean => {
  const { fault, cause } = context;
  // Memory fills up in one pod after the other, so a pod that is still healthy may just be the next to fail.
  if (fault.outage?.reason === 'OOMKilled' || (cause?.ownKind ?? fault.kind) === 'Memory')
    return false;
  const harmsRequests = fault.detectors?.some((each) => each === 'ErrorRate' || each === 'Latency');
  const isOnlyOutage = cause?.isFact === true && !harmsRequests;
  if (!fault.affectsOnePod && !isOnlyOutage) return false;
  return podsStartedWith(change, context).some(
    ({ facts, readySinceMs }) =>
      facts.uid !== cause?.podUid &&
      (readySinceMs ?? Infinity) <= fault.onsetMs - PROVEN_MS &&
      facts.containers.every(({ lastTermination }) => lastTermination === null),
  );
};

/**
 * Returns whether pods ran with an edit for a while, until a restart for a changed Secret replaced them with the
 * failing ones.
 */
const ranUntilReload = (
  { loadedMs = Infinity }: WorkloadChange,
  { changes, pods, fault }: Context,
): boolean =>
  changes
    .filter(({ atMs }) => atMs >= loadedMs + 2 * PROVEN_MS && atMs <= fault.onsetMs + POD_CLOCK_MS)
    .some((each) => reloadedSecrets(each, pods).length > 0);

/**
 * Returns whether the containers that have ended were stopped, as by a probe that checks a backend. A program that
 * handles the signal exits without an error.
 */
const wereOnlyStopped = ({ pods }: Context): boolean => {
  const ends = pods.flatMap(({ facts }) =>
    facts.containers.flatMap(({ lastTermination }) => lastTermination ?? []),
  );
  return ends.length > 0 && ends.every((end) => end.isStopped || end.reason === 'Completed');
};

/**
 * Returns whether all pods ran with a setting for minutes before the fault. That clears the setting only if an
 * untraced backend may have failed instead, and the fault is not of a kind that builds up.
 */
const hasServedInAll = (change: WorkloadChange, context: Context): boolean => {
  const { fault, cause, role, hasBackend } = context;
  if (role !== 'cause' || !hasBackend || fault.release === 'Cause') return false;
  const kind = cause?.ownKind ?? fault.kind ?? '';
  if (BUILD_UP_KINDS.includes(kind) && !(kind === 'Crash' && wereOnlyStopped(context)))
    return false;
  if (!isSetting(change) && !isRestartOnly(change)) return false;

  const podsWithChange = podsStartedWith(change, context);
  const hasServed = (pod: ObservedPod): boolean => {
    const readyMs = pod.readySinceMs ?? 0;
    const isOldEnough = pod.facts.createdAtMs <= fault.onsetMs - SERVED_MS.created;
    // Kubernetes keeps only the time at which a pod last became Ready. If that is after the fault began, the pod has
    // lost its readiness in between, and the time says nothing against it having served before.
    const wasReadyEarly = readyMs <= fault.onsetMs - SERVED_MS.ready || readyMs > fault.untilMs;
    return podsWithChange.includes(pod) && isOldEnough && wasReadyEarly;
  };
  const podsAtOnset = context.pods.filter(({ facts }) => facts.createdAtMs < fault.onsetMs);
  return podsAtOnset.length > 0 && podsAtOnset.every(hasServed);
};

/**
 * Returns since when a pod with the change has been Ready, and whether the pods speak against the change as the cause.
 */
const podFactsOf = (
  change: WorkloadChange,
  context: Context,
): Pick<Candidate, 'pods' | 'servingMs' | 'hasStartedWell'> => {
  // Other changes, such as one to a Service, reach all pods at once, so there are no pods to compare.
  if (change.kind !== 'Template' && !isSetting(change)) return {};
  const { fault, cause, role, workload } = context;
  // Infinity if no pod with the change is Ready.
  const servingMs = Math.min(
    ...podsStartedWith(change, context).flatMap((pod) => pod.readySinceMs ?? []),
  );
  if (hasServedInAll(change, context)) return { servingMs, pods: 'ServedWell' };
  // The pods worked at first with the change, and the fault began only later.
  const hasStartedWell =
    fault.kind !== 'Configuration' &&
    fault.onsetMs - servingMs > AT_ONCE_MS &&
    cause?.startedWell?.includes(workload.uid ?? '');
  // The tests below are for settings. The old and new pods of a release are compared by the analysis instead.
  if (change.kind === 'Template') return { servingMs, hasStartedWell };
  if (role === 'cause' && isInHealthyPod(change, context))
    return { servingMs, pods: 'HealthyHaveIt' };
  return {
    servingMs,
    pods: hasStartedWell || ranUntilReload(change, context) ? 'ServedWell' : undefined,
  };
};

/**
 * Returns whether a later change of the same object takes a change back. Any change by Homeostat counts as an undo.
 */
const undoes = (later: WorkloadChange, change: WorkloadChange): boolean => {
  if (isHomeostatChange(later)) return true;
  // A deletion is undone by creating the object again without any difference.
  if (change.operation === 'Deleted') return later.operation !== 'Deleted' && !isEdit(later);
  // Without the changed fields, nothing can show that they were set back.
  if (change.fields.length === 0) return false;
  return change.fields.every((field) => isInverse({ ...change, fields: [field] }, later));
};

/** Returns whether a pod still runs with a template or a ConfigMap that was undone at `undoMs`. */
const stillRunsWith = (
  { kind, atMs }: WorkloadChange,
  undoMs: number,
  { facts }: ObservedPod,
): boolean => {
  const isBetween = (ms: number): boolean =>
    ms >= atMs - POD_CLOCK_MS && ms < undoMs - POD_CLOCK_MS;
  if (kind === 'Template') return isBetween(facts.createdAtMs);
  if (kind !== 'ConfigMap') return false;
  return facts.containers.flatMap(({ startedAtMs }) => startedAtMs ?? []).some(isBetween);
};

/** Returns when the undo of a change had reached all pods, or `undefined` if the change is still in effect. */
const undoneAtMs = (
  change: WorkloadChange,
  { changes, pods, fault }: Context,
): number | undefined => {
  const { kind, object, atMs } = change;
  // Only the object's last change can be the undo: after any other, the object has changed again.
  const undo = changes.findLast(
    (each) => each.kind === kind && each.object.name === object.name && !isRestartOnly(each),
  );
  if (undo === undefined || undo.atMs <= atMs || !undoes(undo, change)) return undefined;
  // The workload was scaled up again and still has an outage. Its new pods then have a fault of their own, so the undo
  // counts as complete without waiting for them to become Ready.
  if (kind === 'Replicas' && fault.outage !== undefined) return undo.atMs;
  if (pods.length === 0 || pods.some((pod) => stillRunsWith(change, undo.atMs, pod)))
    return undefined;
  // The undo is complete when all pods are Ready. If a later release has replaced the pods, their times say nothing
  // about the undo, so the time of that release is the upper limit.
  const nextRelease = changes.find(
    (each) => each.kind === 'Template' && each.atMs > undo.atMs + BEFORE_MS.usual,
  );
  const loadedMs = undo.loadedMs ?? undo.atMs + (undo.lagMs ?? 0);
  const readyTimes = pods.map(({ readySinceMs }) =>
    Math.min(readySinceMs ?? Infinity, nextRelease?.atMs ?? Infinity),
  );
  return Math.max(loadedMs, ...readyTimes);
};

/**
 * Attributes a change to Homeostat if a HealingAction restored that ConfigMap at the same time. Kubernetes does not
 * record who removes a key, so a revert that only removes keys has no field manager.
 */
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

/** Returns one candidate for each change and each involved workload that the change reaches. */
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
    // A new quota is kept even then, because it can keep the pods of the new workload from being created.
    const isPartOfInstallation = ({ kind, operation, atMs }: WorkloadChange): boolean =>
      operation === 'Created' && kind !== 'Quota' && Math.abs(atMs - createdAtMs) <= INSTALLED_MS;
    const lookbackMs = role === 'cause' ? CAUSE_LOOKBACK_MS : BEFORE_MS.listed;
    const changes = state.changes
      .of(workload, fault.onsetMs - lookbackMs)
      .map((change) => withOwnManager(change, state))
      .filter((change) => !isPartOfInstallation(change));
    const pods = state.podsOf(workload.uid ?? '');
    const context = { ...each, fault, cause, changes, pods, hasBackend: hasBackend(involved) };
    return changes.map((change) => ({
      ...each,
      change,
      undoneMs: undoneAtMs(change, context),
      ...podFactsOf(change, context),
    }));
  });
