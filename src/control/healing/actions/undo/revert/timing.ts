// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when an undo is offered. `awaitedBy` delays it while the fault may still end by itself. Once users are harmed
 * or the new pods keep failing, `asksAtOnce` ends the waits that rest on no evidence.
 *
 * A "release" is a change of the pod template. Its verdict says whether the diagnosis blames it for the fault, and is
 * `Pending` until that is known. The "onset" is when the first symptom began.
 */

import type {
  PlanStep,
  PodFacts,
  WorkloadFacts,
} from '../../../../../base/domain/actions/healing.ts';
import { isInverse } from '../../../../../base/domain/diagnosis/changes/program-fit.ts';
import { changesSamePart, isDeployTool } from '../../../../../base/domain/diagnosis/deploy.ts';
import { JOB_LEAD_MS } from '../../../../../base/domain/diagnosis/migration.ts';
import {
  beganAtMs,
  isReportedByCallers,
  outlastedMs,
  subjectKey,
} from '../../../../../base/domain/evidence/evidence.ts';
import { concernsPods, restsOnResponses } from '../../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import type { ObservedPod } from '../../../../../kubernetes/objects/pod-facts.ts';
import { startsBadlyWithoutClaim } from '../../../../safety/pod-data.ts';
import { RECOVERY_LAG_MS } from '../../../diagnose/faults/cases.ts';
import type { PlanInput } from '../../../plan/remedy.ts';
import { actsOnGuess } from '../steps.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { haveFailuresPassed, TRANSIENT_MS } from './passing-failures.ts';
import { MIN_CRASHES } from './pods.ts';
import { changesWorkload, hasNewImage, type Scope, showsInRequests } from './scope.ts';

/** After this time, a ConfigMap that cannot be read again is no longer waited for. */
const REREAD_MS = 90_000;
/**
 * Requests that fail this long after the last new pod became Ready were not dropped by the rollout. Most verdicts on a
 * release have come by then too, so that few requests are overtaken by an automatic rollback.
 */
const OUTLASTS_MS = 15_000;
/**
 * A new pod gets twice the fastest known start, plus `margin`, to become Ready. `unknown` is used for that start if
 * no pod has been faster.
 */
const START_MS = { unknown: 120_000, margin: 30_000 } as const;
/** How long the pull of a new image may prolong the downtime of a rollout. */
const PULL_MS = 180_000;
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

/** When the starting pods had their new image; the present while they may still pull it, for up to `PULL_MS`. */
const pulledMs = (scope: Scope, workload: WorkloadFacts, nowMs: UnixMs): UnixMs => {
  const deployMs = lastDeployMs(scope);
  if (!scope.deployed.some((each) => changesWorkload(each, workload) && hasNewImage(each)))
    return deployMs;
  const startsMs = scope
    .podsOf(workload)
    .filter(({ trouble }) => trouble?.state === 'Starting')
    .flatMap(({ facts }) => facts.containers.map(({ startedAtMs }) => startedAtMs ?? nowMs));
  return Math.min(Math.max(deployMs, ...startsMs), deployMs + PULL_MS);
};

/** Whether the symptoms may be only the downtime of a rollout that stops its pods first. */
const mayBeRolloutGap = (scope: Scope, onsetMs: UnixMs, nowMs: UnixMs): boolean => {
  const { state, symptoms } = scope.context;
  const templates = scope.deployed.filter(({ kind }) => kind === 'Template');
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
    const gapEndMs =
      firstReadyMs === POD_MAY_START
        ? pulledMs(scope, workload, nowMs) + START_MS.unknown
        : firstReadyMs;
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

/** Whether a container has exited three times. Beside another container, it may be waiting for that one at first. */
const keepsCrashing = ({ containers, createdAtMs }: PodFacts): boolean =>
  containers.some(
    ({ restartCount, startedAtMs, lastTermination }) =>
      restartCount + Number(startedAtMs === null) > MIN_CRASHES &&
      (containers.length === 1 ||
        (lastTermination?.finishedAtMs ?? 0) > createdAtMs + TRANSIENT_MS),
  );

/**
 * Whether the new pods of one template all fail: they keep crashing, or they run and are overdue. With a new image,
 * pods that are only overdue may be migrating data, and count only if no other pod serves.
 */
const newPodsFail = (scope: Scope, workload: WorkloadFacts, nowMs: UnixMs): boolean => {
  const { changes, suspected } = scope;
  const pods = scope
    .podsOf(workload)
    .map(({ facts }) => facts)
    .filter((pod) => !pod.deleting && pod.createdAtMs > suspected.fromMs - ROUNDING_MS);
  const isOverdue =
    (!changes.some(hasNewImage) || workload.readyReplicas === 0) &&
    nowMs >= lastDeployMs(scope) + TRANSIENT_MS &&
    servingSinceMs(scope, workload, suspected.fromMs, nowMs).includes(POD_FAILS);
  // Each template is checked by itself, because a scale-up also adds pods of the previous template.
  return [...Map.groupBy(pods, ({ templateHash }) => templateHash).values()].some(
    (group) =>
      group.every(({ ready }) => !ready) &&
      group.some((pod) => keepsCrashing(pod) || (isOverdue && pod.phase === 'Running')),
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

/** Whether requests still fail, or are turned away, although no new pod is starting any more. */
const harmsUsers = (scope: Scope, nowMs: UnixMs): boolean => {
  const settledMs = Math.max(
    lastDeployMs(scope),
    ...[...scope.workloads].flatMap((each) =>
      servingSinceMs(scope, each, scope.suspected.fromMs, nowMs),
    ),
  );
  return scope.context.symptoms.some(({ symptom, outage }) => {
    const failingMs = restsOnResponses(outage) ? nowMs : (symptom?.failingMs ?? 0);
    return failingMs > Math.max(settledMs, symptom?.sinceMs ?? 0) + OUTLASTS_MS;
  });
};

/** New pods often fail until a Job of their revision has ended. */
const hasRunningJob = (scope: Scope): boolean =>
  scope.context.state.changes.jobs
    .in(scope.first.ref.namespace)
    .some(
      ({ createdMs, endedMs }) =>
        endedMs === undefined &&
        createdMs > scope.suspected.fromMs - JOB_LEAD_MS &&
        createdMs < lastDeployMs(scope) + TRANSIENT_MS,
    );

/**
 * Whether the step asks without waiting for more evidence. One that would not ask, but act or open a pull request, goes
 * on waiting. So does any step while a fault elsewhere may explain the failure.
 */
export const asksAtOnce = (scope: Scope, problem: PlanInput, step: PlanStep): boolean => {
  const { nowMs } = problem;
  if (actsOnGuess(problem, step) || scope.context.cause?.release?.hasOtherFault) return false;
  if (cannotStart(scope)) return true;
  if (hasRunningJob(scope)) return false;
  return (
    harmsUsers(scope, nowMs) || [...scope.workloads].some((each) => newPodsFail(scope, each, nowMs))
  );
};

/** Whether a ConfigMap was last read before the deploy ended, so that an edit may be unknown. It is then read again. */
const awaitsConfigMaps = (scope: Scope, nowMs: UnixMs): boolean => {
  const { state, readConfigMaps } = scope.context;
  const toMs = lastDeployMs(scope);
  if (!isDeployTool(scope.suspected.manager) || nowMs >= toMs + REREAD_MS) return false;
  const stale = [...scope.workloads].filter(({ ref }) =>
    state.changes.configMapReads(ref).some(({ readMs }) => readMs !== null && readMs < toMs),
  );
  for (const { ref } of stale) readConfigMaps(ref, toMs);
  return stale.length > 0;
};

/** Whether the verdict on the release is worth waiting for. If requests fail after more than a release, it is not. */
const awaitsVerdict = (scope: Scope, { releaseVerdict }: PlanInput): boolean =>
  releaseVerdict === 'Pending' &&
  !(
    scope.context.symptoms.some(({ detector }) => detector === 'ErrorRate') &&
    scope.changes.some((each) => scope.mayMatter(each) && each.kind !== 'Template')
  );

const OUTLASTS_ROLLOUT = 'it is clear that the symptoms outlast the rollout';

/** The waits that only allow for what a sound rollout may do. */
const awaitedOfRollout = (
  scope: Scope,
  problem: PlanInput,
  onsetMs: UnixMs,
): string | undefined => {
  const { suspect, first } = scope;
  const { nowMs } = problem;
  if (awaitsVerdict(scope, problem)) return 'its new pods have shown whether they fail';
  if (suspect.verdict === 'Certain') return undefined;
  const isRelease = suspect.change.kind === 'Template' && suspect.change.operation === 'Updated';
  const isStillStarting = ({ isStarting, facts }: ObservedPod) =>
    isStarting &&
    facts.createdAtMs < lastDeployMs(scope) + TRANSIENT_MS &&
    nowMs < (facts.startsUntilMs ?? 0) &&
    !(first.readyReplicas === 0 && startsBadlyWithoutClaim(facts, nowMs));
  if (isRelease && scope.podsOf(first).some(isStillStarting))
    return `the new pods of ${first.ref.name} have had their time to start`;
  // Any rollout may drop a few requests. Only the time points to a suspect that is `Possible`.
  const rollsOut = isRelease || scope.releases(first.ref);
  const isWeak = suspect.verdict === 'Possible' || scope.isOneTemplate();
  return rollsOut && isWeak && nowMs < onsetMs + TRANSIENT_MS ? OUTLASTS_ROLLOUT : undefined;
};

/**
 * Returns what has to happen before the undo is submitted, as a clause that follows "not undone before"; `undefined`
 * if nothing has to.
 */
export const awaitedBy = (scope: Scope, problem: PlanInput, step: PlanStep): string | undefined => {
  const { context, suspect } = scope;
  const { nowMs } = problem;
  const onsetMs = Math.min(...context.symptoms.map(beganAtMs));
  const isCertain = suspect.verdict === 'Certain';
  if (awaitsConfigMaps(scope, nowMs)) return 'its ConfigMaps have been read again';
  // A deploy that only repeats undone values cannot be a fix, so there is nothing to wait for.
  if (isRepeat(scope)) return undefined;
  if (mayBeFixed(scope, onsetMs, nowMs))
    return 'it is clear that the last deploy has not fixed the fault';
  if (!isCertain && mayBeUndone(scope, nowMs))
    return 'it is clear that the symptoms outlast the revert of its other part';
  if (!isCertain && mayBeRolloutGap(scope, onsetMs, nowMs)) return OUTLASTS_ROLLOUT;
  if (scope.releases(scope.first.ref) && haveFailuresPassed(context.symptoms, nowMs))
    return OUTLASTS_ROLLOUT;
  return asksAtOnce(scope, problem, step) ? undefined : awaitedOfRollout(scope, problem, onsetMs);
};
