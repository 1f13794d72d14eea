// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when a revert is offered. `awaitedBy` delays it while the fault may still end by itself. `isForRollback`
 * leaves a lone template change to `rollback`. `isStalled` and `rulesOutRollback` say when a revert need not wait for
 * the verdict on the release.
 *
 * A "release" is a change of the pod template. Its verdict says whether the diagnosis blames it for the fault, and is
 * `Pending` until that is known. The "onset" is when the first symptom began.
 */

import type { HealingPolicy } from '../../../../api/healing-policy.ts';
import { DEFAULT_MIN_HEALTHY } from '../../../../api/safety.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { RevertProposal } from '../../../../base/domain/actions/revert.ts';
import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import type { ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { isInverse } from '../../../../base/domain/diagnosis/changes/program-fit.ts';
import { BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import { changesSamePart } from '../../../../base/domain/diagnosis/deploy.ts';
import {
  beganAtMs,
  isReportedByCallers,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { concernsPods } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { BACKLOG } from '../../../../base/domain/telemetry/queue.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { GIT_MANAGERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { startsBadlyWithoutClaim } from '../../../safety/pod-data.ts';
import { RECOVERY_LAG_MS } from '../../diagnose/faults/cases.ts';
import { ROUNDING_MS } from '../../execute/shared/deploy/timestamps.ts';
import type { PlanInput } from '../../plan/remedy.ts';
import { MIN_CRASHES } from './pods.ts';
import { changesWorkload, hasNewImage, needsUndo, type Scope, showsInRequests } from './scope.ts';

/** Within this time of a deploy, the ConfigMaps have been polled again. */
const POLL_MS = 90_000;
/** Most passing symptoms of a rollout end within this time, such as the exits of pods that wait for one another. */
const TRANSIENT_MS = 60_000;
/**
 * How long a revert waits for the verdict on a release, which may be `Pending` for a minute if pods crash. The verdict
 * may start an automatic rollback, and an approval request just before that would be wasted.
 */
const VERDICT_MS = 75_000;
/**
 * A new pod gets twice the fastest known start, plus `margin`, to become Ready. `unknown` stands in for that start if
 * no pod has been faster.
 */
const START_MS = { unknown: 120_000, margin: 30_000 } as const;
/**
 * The values of `servingSinceMs` for a pod that does not serve. As infinities they can be compared with times: a pod
 * that may start is Ready later than any time, so it is waited for, and a pod that fails gives nothing to wait for.
 */
const POD_FAILS = -Infinity;
const POD_MAY_START = Infinity;

/** When the last of the undone deploys ended. */
const lastDeployMs = ({ deploys, suspected }: Scope): UnixMs => (deploys.at(-1) ?? suspected).toMs;

/** Returns, for each pod created since `fromMs`, when it became Ready, or else `POD_FAILS` or `POD_MAY_START`. */
const servingSinceMs = (
  scope: Scope,
  workload: WorkloadFacts,
  fromMs: UnixMs,
  nowMs: UnixMs,
): number[] => {
  const pods = scope.podsOf(workload).filter(({ facts }) => !facts.deleting);
  const startDurationsMs = pods.flatMap(({ facts, readySinceMs }) =>
    readySinceMs === null ? [] : readySinceMs - facts.createdAtMs,
  );
  const allowedMs = Math.min(START_MS.unknown, ...startDurationsMs) * 2 + START_MS.margin;
  return pods
    .filter(({ facts }) => facts.createdAtMs > fromMs - ROUNDING_MS)
    .map(({ facts: { containers, createdAtMs, startsUntilMs = 0 }, readySinceMs }) => {
      if (containers.some(({ restartCount }) => restartCount >= MIN_CRASHES)) return POD_FAILS;
      if (readySinceMs !== null) return readySinceMs;
      // A container that has not started may still be pulling its image.
      const startedMs = Math.max(
        ...containers.map(({ startedAtMs }) => startedAtMs ?? createdAtMs + START_MS.unknown),
      );
      return nowMs < Math.max(startsUntilMs, startedMs + allowedMs) ? POD_MAY_START : POD_FAILS;
    });
};

/**
 * Whether the symptoms are known to have gone on after `sinceMs`. That a detector still fires does not prove it, since
 * it does so for a while after its fault has ended. Failed requests say when they were last seen. For any other
 * symptom, that lag is subtracted from the present time.
 */
const symptomsOutlast = (
  { context: { symptoms } }: Scope,
  sinceMs: UnixMs,
  nowMs: UnixMs,
): boolean => {
  const knownMs = outlastedMs(symptoms);
  const lastedUntilMs = Number.isFinite(knownMs)
    ? knownMs
    : nowMs - RECOVERY_LAG_MS - START_MS.margin;
  return sinceMs < lastedUntilMs;
};

/**
 * Whether the last of several deploys only brings back values that had been undone, as when a pipeline runs again after
 * a revert. All its changes restore an earlier version, and its last change reverses an undo.
 */
const isRepeat = ({ log, deploys }: Scope): boolean => {
  if (deploys.length <= 1) return false;
  const changes = deploys.at(-1)?.changes ?? [];
  const last = log.findLast((each) => changes.includes(each));
  const before =
    last && log.findLast((each) => changesSamePart(each, last) && each.atMs < last.atMs);
  if (!last || !before?.isUndo || !changes.every(({ isUndo }) => isUndo)) return false;
  return last.overwritesMs !== undefined || isInverse(before, last);
};

/**
 * Whether the last of several deploys may be the fix, because it followed the onset. It counts as one until a pod of it
 * fails, or the symptoms go on after all its pods are Ready.
 */
const mayBeFixed = (scope: Scope, onsetMs: UnixMs, nowMs: UnixMs): boolean => {
  const last = scope.deploys.at(-1) ?? scope.suspected;
  if (scope.deploys.length === 1 || last.fromMs <= onsetMs) return false;
  const servingTimesMs = [...scope.workloads].flatMap((each) =>
    servingSinceMs(scope, each, last.fromMs, nowMs),
  );
  return (
    !servingTimesMs.includes(POD_FAILS) &&
    !symptomsOutlast(scope, Math.max(last.toMs, ...servingTimesMs), nowMs)
  );
};

/**
 * Whether a rollout stops all previous pods before it starts a new one. A workload without a Deployment's strategy
 * (`rollout` is `null`), such as a StatefulSet, stops one pod at a time, which is all if it has only one.
 */
const stopsPodsFirst = ({ rollout, desiredReplicas }: WorkloadFacts): boolean =>
  rollout === null ? desiredReplicas === 1 : rollout.strategy === 'Recreate';

/** Whether the symptoms may be only the downtime of a rollout that stops its pods first. */
const mayBeRolloutGap = (scope: Scope, onsetMs: UnixMs, nowMs: UnixMs): boolean => {
  const { state, symptoms } = scope.context;
  const templates = scope.deploys
    .flatMap(({ changes }) => changes)
    .filter(({ kind }) => kind === 'Template');
  return state.workloads(scope.first.ref.namespace).some((workload) => {
    const { ref } = workload;
    if (!stopsPodsFirst(workload) || !templates.some((each) => changesWorkload(each, workload)))
      return false;
    const firstReadyMs = Math.min(
      ...servingSinceMs(scope, workload, scope.suspected.fromMs, nowMs),
    );
    // Downtime explains failed or slow requests of other workloads. In the workload itself, it explains what its
    // callers report and an outage of its pods, but no fault of a Service.
    const explainsAll = symptoms.every((each) => {
      if (subjectKey(each) !== ref.uid) return showsInRequests(each);
      const isPodOutage = each.outage !== undefined && concernsPods(each.outage);
      // This symptom still fires for a moment after a slow pod has become Ready.
      const hasEnded = each.classification === 'never-ready' && Number.isFinite(firstReadyMs);
      return isReportedByCallers(each) || isPodOutage || hasEnded;
    });
    // The gap ends with the first Ready pod, or when a pod should have started at the latest.
    const gapEndMs = Math.min(firstReadyMs, lastDeployMs(scope) + START_MS.unknown);
    return explainsAll && onsetMs <= firstReadyMs && !symptomsOutlast(scope, gapEndMs, nowMs);
  });
};

/**
 * Whether another revert of the same deploy may already have ended the fault. A caller's failures can be reported late,
 * after the part of the deploy that caused them has been undone.
 */
const mayBeUndone = (scope: Scope, nowMs: UnixMs): boolean =>
  scope.context.symptoms.every(showsInRequests) &&
  scope.context.state.actions(scope.first.ref.namespace).some(({ spec, status }) => {
    const actedMs = Date.parse(status?.actedAt ?? '');
    const rolledOutMs = Date.parse(status?.verification?.startedAt ?? '') || Infinity;
    return (
      actedMs > lastDeployMs(scope) &&
      scope.suspected.changes.some(({ object }) =>
        spec.revert?.fields?.some((each) => keyOf(each) === keyOf(object)),
      ) &&
      !symptomsOutlast(scope, Math.min(rolledOutMs, actedMs + TRANSIENT_MS), nowMs)
    );
  });

/**
 * Returns what has to happen before the revert is submitted, as a clause that follows "not undone before"; `undefined`
 * if nothing has to. The first two waits, for unread ConfigMaps and for a possible fix, apply even if the cause is
 * certain.
 */
export const awaitedBy = (
  scope: Scope,
  { deploy }: RevertProposal,
  nowMs: UnixMs,
): string | undefined => {
  const { context, suspect, first } = scope;
  const onsetMs = Math.min(...context.symptoms.map(beganAtMs));
  // ConfigMaps are polled, so one that was last read before the deploy ended may have an edit that the revert would
  // miss.
  const hasStaleConfigMaps =
    deploy !== undefined &&
    nowMs < deploy.toMs + POLL_MS &&
    [...scope.workloads].some(({ ref }) =>
      context.state.changes
        .configMapReads(ref)
        .some(({ readMs }) => readMs !== null && readMs < deploy.toMs),
    );
  if (hasStaleConfigMaps) return 'its ConfigMaps have been read again';
  // A deploy that only repeats undone values cannot be a fix, so there is nothing to wait for.
  if (isRepeat(scope)) return undefined;
  if (mayBeFixed(scope, onsetMs, nowMs))
    return 'it is clear that the last deploy has not fixed the fault';

  // The remaining waits apply only while the suspect is not certainly the cause.
  if (suspect.verdict === 'Certain') return undefined;
  if (mayBeUndone(scope, nowMs))
    return 'it is clear that the symptoms outlast the revert of its other part';
  const isRelease = suspect.change.kind === 'Template' && suspect.change.operation === 'Updated';
  const isStillStarting = ({ isStarting, facts }: ObservedPod) =>
    isStarting &&
    facts.createdAtMs < lastDeployMs(scope) + TRANSIENT_MS &&
    nowMs < (facts.startsUntilMs ?? 0) &&
    !(first.readyReplicas === 0 && startsBadlyWithoutClaim(facts, nowMs));
  if (isRelease && scope.podsOf(first).some(isStillStarting))
    return `the new pods of ${first.ref.name} have had their time to start`;
  const mayBeTransient =
    isRelease && suspect.verdict !== 'Likely' && nowMs < onsetMs + TRANSIENT_MS;
  return mayBeTransient || mayBeRolloutGap(scope, onsetMs, nowMs)
    ? 'it is clear that the symptoms outlast the rollout'
    : undefined;
};

/**
 * Whether `rollback` can see this fault. It needs unready pods, or a symptom that the workload itself shows. It sees
 * neither bad database statements nor the outage of a Service.
 */
const mayBeRolledBack = ({ first, suspect, context: { symptoms } }: Scope): boolean =>
  suspect.check !== 'BadStatements' &&
  symptoms.every(({ outage }) => !outage || concernsPods(outage)) &&
  (first.readyReplicas < first.presentReplicas ||
    symptoms
      // A rollback compares old and new pods, which a queue cannot tell apart.
      .filter(({ detector }) => detector !== BACKLOG)
      .some((each) => subjectKey(each) === first.ref.uid && !isReportedByCallers(each)));

/** Whether there is no outage, and all symptoms began later than the fault of a release usually shows. */
const isLongAfter = ({ context: { symptoms } }: Scope, releasedMs: UnixMs): boolean =>
  symptoms.every(
    (each) => each.outage === undefined && beganAtMs(each) > releasedMs + BEFORE_MS.usual,
  );

/**
 * Whether only a revert could stop a pod. While some requests still succeed, `minHealthy` forbids a rollback to stop a
 * pod of a workload with one or two replicas. A revert may request approval for that.
 */
const needsFewReplicas = ({ first, context }: Scope, policy: HealingPolicy): boolean =>
  policy.spec.safety.minHealthy === DEFAULT_MIN_HEALTHY &&
  first.desiredReplicas <= 2 &&
  first.readyReplicas === first.desiredReplicas &&
  unavailable(first, undefined) === 1 &&
  context.symptoms.some(
    (each) =>
      each.detector === 'ErrorRate' &&
      subjectKey(each) === first.ref.uid &&
      (each.measures['errorShare'] ?? 0) < FAILS_ALL,
  );

/**
 * Whether the revert would only restore one template, which is left to `rollback`. The exception is a recent release
 * whose fault a rollback cannot see, or that it cannot undo.
 */
export const isForRollback = (
  scope: Scope,
  { objects }: RevertProposal,
  policy: HealingPolicy,
): boolean => {
  const edits = scope.changes.filter(needsUndo);
  const changesTwin = (change: ObservedChange): boolean =>
    [...scope.workloads].some((each) => changesWorkload(change, each) && scope.likeness(each));
  const [only, ...others] = edits.filter((each) => !changesTwin(each));
  if (only?.kind !== 'Template' || only.operation !== 'Updated' || others.length > 0) return false;
  // A rollback would leave the twins, but they make an old release no likelier as the cause.
  if (edits.some(changesTwin)) return isLongAfter(scope, only.atMs);
  const restoresOnlyTemplate = objects.every(
    (each) =>
      changesWorkload(each, scope.first) && each.kinds.length === 1 && each.keptPaths.length === 0,
  );
  if (!restoresOnlyTemplate) return false;
  const rollbackCanHelp =
    mayBeRolledBack(scope) &&
    !scope.lacksHistory() &&
    !scope.isBehindRestart() &&
    !needsFewReplicas(scope, policy);
  return rollbackCanHelp || isLongAfter(scope, only.atMs);
};

const isVerdictOverdue = (scope: Scope, nowMs: UnixMs): boolean =>
  nowMs >=
  Math.max(lastDeployMs(scope), Math.min(...scope.context.symptoms.map(beganAtMs))) + VERDICT_MS;

/** Whether the new pods fail although no image changed. A new image might be migrating data, or waiting for that. */
const failsWithSameImages = (scope: Scope, nowMs: UnixMs): boolean => {
  const { first, changes, suspected } = scope;
  const pods = scope
    .podsOf(first)
    .map(({ facts }) => facts)
    .filter(
      ({ deleting, createdAtMs }) => !deleting && createdAtMs > suspected.fromMs - ROUNDING_MS,
    );
  // Each template is checked by itself, because a scale-up also adds pods of the previous template.
  const hasFailingTemplate = [
    ...Map.groupBy(pods, ({ templateHash }) => templateHash).values(),
  ].some(
    (group) => group.every(({ ready }) => !ready) && group.some(({ phase }) => phase === 'Running'),
  );
  return (
    !changes.some(hasNewImage) &&
    isVerdictOverdue(scope, nowMs) &&
    hasFailingTemplate &&
    servingSinceMs(scope, first, suspected.fromMs, nowMs).includes(POD_FAILS)
  );
};

/**
 * Whether a missing object or image keeps the new pods from starting. An image may still be pushed, which is worth
 * waiting for while previous pods serve.
 */
const cannotStart = ({ first, suspect, context }: Scope): boolean =>
  suspect.check === 'LeadsToReason' &&
  context.symptoms.some(
    (each) =>
      subjectKey(each) === first.ref.uid &&
      (each.outage?.reason === 'ConfigMissing' ||
        (each.outage?.reason === 'ImageUnavailable' && first.readyReplicas === 0)),
  );

/**
 * Whether a revert is offered while an automatic rollback still waits. That rollback gives new pods minutes to start,
 * and an approver may end the wait.
 */
export const isStalled = (scope: Scope, { mode, releaseVerdict, nowMs }: PlanInput): boolean => {
  // A release that has no verdict yet is treated like one whose verdict is pending.
  if (mode !== 'Auto' || (releaseVerdict ?? 'Pending') !== 'Pending') return false;
  const hasRelease = scope.changes.some(
    (each) => each.kind === 'Template' && changesWorkload(each, scope.first) && needsUndo(each),
  );
  // Under Git a revert could open a pull request, which needs a confirmed cause.
  const isFromGit = scope.changes.some(({ manager }) => GIT_MANAGERS.has(manager));
  if (!hasRelease || isFromGit) return false;
  return cannotStart(scope) || (releaseVerdict === 'Pending' && failsWithSameImages(scope, nowMs));
};

/**
 * Whether the verdict on the release is not worth waiting for, because no verdict would lead to a rollback. That is so,
 * for example, if a rollback would leave the changed settings in place.
 */
export const rulesOutRollback = (
  scope: Scope,
  { objects }: RevertProposal,
  nowMs: UnixMs,
): boolean => {
  const { first, context } = scope;
  const alsoChangesSettings =
    scope.sharesVariable() ||
    (objects.some(({ object, keptPaths }) => object.kind === 'ConfigMap' || keptPaths.length > 0) &&
      scope.changes.some((each) => changesWorkload(each, first) && needsUndo(each)));
  // Failing requests are urgent, so any sign that a rollback will not come, or will not be enough, ends the wait.
  const failsRequests = context.symptoms.some(({ detector }) => detector === 'ErrorRate');
  if (failsRequests) {
    // If only one object would go back, the wait has no limit, since a late verdict still leads to the automatic
    // rollback.
    const isOverdue =
      objects.length > 1 && nowMs >= Math.min(...context.symptoms.map(beganAtMs)) + TRANSIENT_MS;
    return alsoChangesSettings || isOverdue || scope.deploys.length > 1 || !mayBeRolledBack(scope);
  }
  // No requests fail, so the wait ends only for pods that keep crashing after a deploy that also changed settings.
  const isCrashing = scope
    .podsOf(first)
    .some(
      ({ facts }) =>
        !facts.ready && facts.containers.some(({ restartCount }) => restartCount >= MIN_CRASHES),
    );
  // A ConfigMap that is only presumed pruned may still exist, and then a rollback is enough. So the verdict gets its
  // full time.
  const isDue = objects.some(({ mayBePruned }) => mayBePruned)
    ? isVerdictOverdue(scope, nowMs)
    : nowMs >= lastDeployMs(scope) + TRANSIENT_MS;
  return alsoChangesSettings && isCrashing && isDue;
};
