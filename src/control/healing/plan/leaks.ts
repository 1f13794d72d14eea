// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which leaking pods are due for a fix, and in which order. The remedies for leaks call `planForLeaks`.
 *
 * A pod is due when its OOM kill is nearer than the *horizon* of its trigger, or when leak-queue.ts needs it to go
 * early. A fix that needs approval is requested sooner. If the policy has a resize (a *stopgap*), that comes first, and
 * the fix waits for the proof (see base/domain/evidence/room.ts).
 */

import { APPROVAL_TIMEOUT, type HealingPolicy, isActingMode } from '../../../api/healing-policy.ts';
import { isStopgap } from '../../../base/domain/actions/action-traits.ts';
import type { Diagnosis, Plan, PlanStep } from '../../../base/domain/actions/healing.ts';
import { awaitsProof, isNearLimit, needsRoom } from '../../../base/domain/evidence/room.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { stopgapOn } from '../../safety/counted-records.ts';
import { hasTriggerFor } from '../detect/triggers.ts';
import { scheduleOf } from './leak-queue.ts';
import type { PlanInput, PlannedLeak } from './remedy.ts';

const isLeakOf = (policy: HealingPolicy, { cause, evidence }: Diagnosis): boolean =>
  cause === 'MemoryLeak' &&
  evidence.firing &&
  evidence.trigger.policyUid === policy.metadata.uid &&
  hasTriggerFor(policy, evidence);

const byUrgency = (a: PlannedLeak, b: PlannedLeak): number =>
  a.timeToOomMs - b.timeToOomMs || (a.plan.target.pod.uid < b.plan.target.pod.uid ? -1 : 1);

/** Lists the leaks, the most urgent first. Memory that only nears its limit counts for a resize, and for no other step. */
export const leaksFor = (
  { policy, mode, diagnoses }: PlanInput,
  step: PlanStep,
): readonly PlannedLeak[] => {
  const common = { policyUid: policy.metadata.uid, step, live: isActingMode(mode) };
  return diagnoses
    .filter((each) => isLeakOf(policy, each))
    .filter(({ evidence }) => isStopgap(step.action) || !isNearLimit(evidence))
    .flatMap((diagnosis) => {
      const { incident, subject, evidence } = diagnosis;
      const { lower80TimeToOomMs: timeToOomMs = Number.NaN, horizonMs = Number.NaN } =
        evidence.measures;
      if (subject.workload === null || !Number.isFinite(timeToOomMs)) return [];
      const target = { ...subject, workload: subject.workload };
      const plan = { ...common, incident, diagnosis, target };
      return [{ plan, timeToOomMs, horizonMs }];
    })
    .toSorted(byUrgency);
};

const SIMULATE_AGAIN_MS = 600_000;

/**
 * Returns whether the same dry run was recorded a short while ago. A dry run leaves the leak in place, so it would
 * repeat in every round. The default cooldowns prevent that only for an action that `disrupts`, by taking a replica
 * away.
 */
const wasJustSimulated = (
  { policyUid, target, step }: Plan,
  { records = [], nowMs }: PlanInput,
): boolean =>
  records.some(
    (record) =>
      record.phase === 'Simulated' &&
      !record.disrupts &&
      record.policyUid === policyUid &&
      record.action === step.action &&
      record.targetUid === target.pod.uid &&
      record.container === target.container &&
      nowMs - record.createdAtMs < SIMULATE_AGAIN_MS,
  );

/**
 * Returns whether to request approval for a fix that is not due yet. Approvers need time, so a fix that will need
 * approval is requested as soon as the leak is established. If that request expires, the next one is made only when the
 * OOM kill is so near that the request would stay open until then.
 */
const isTimeToAsk = (
  { plan, timeToOomMs }: PlannedLeak,
  { mode, policy, records = [], willNeedApproval }: PlanInput,
): boolean => {
  // An exception from the cooldown always needs approval.
  const asksInAutoMode = mode === 'Auto' && (plan.skipsCooldown ?? willNeedApproval?.(plan));
  if (mode !== 'Approve' && !asksInAutoMode) return false;
  const timeoutMs = durationMs(policy.spec.approval?.timeout ?? APPROVAL_TIMEOUT);
  if (timeToOomMs < timeoutMs) return true;
  return !records.some(
    ({ phase, targetUid }) => phase === 'Expired' && targetUid === plan.target.pod.uid,
  );
};

/** A pod with at least this share of another pod's time left is not clearly more urgent: the estimates vary that much. */
const SIMILAR_TIME_SHARE = 0.8;

/**
 * Replicas of a data store that grow alike may only be filling with data. They get one approval request at a time, so
 * that nobody approves the restart of every copy at once. A pod that is clearly more urgent gets its own request.
 */
const waitsForPeer = (
  { plan, timeToOomMs }: PlannedLeak,
  leaks: readonly PlannedLeak[],
  { records = [], risksData }: PlanInput,
): boolean => {
  if (!risksData?.(plan)) return false;
  const requestsForPeers = records.filter(
    ({ phase, action, workloadUid, targetUid }) =>
      phase === 'AwaitingApproval' &&
      action === plan.step.action &&
      workloadUid === plan.target.workload.uid &&
      targetUid !== plan.target.pod.uid,
  );
  const peersAsUrgent = leaks.filter(
    (peer) => SIMILAR_TIME_SHARE * peer.timeToOomMs <= timeToOomMs,
  );
  return requestsForPeers.some(({ targetUid }) =>
    peersAsUrgent.some((peer) => peer.plan.target.pod.uid === targetUid),
  );
};

/** The kubelet resizes a pod within seconds. If it takes longer, the kubelet has deferred the resize. */
const RESIZE_MS = 20_000;
/** After a resize, the analysis needs a round to see the new limit. */
const NEW_LIMIT_MS = 60_000;

/** Returns whether the restart waits because the container is about to get room. It does not if that is refused or stuck. */
const awaitsRoom = ({ plan }: PlannedLeak, { mayResize, records = [], nowMs }: PlanInput) => {
  if (!needsRoom(plan.diagnosis.evidence) || !plan.live || !mayResize?.(plan)) return false;
  const resize = stopgapOn(
    plan.target,
    records.filter(({ live }) => live),
  );
  if (resize === undefined) return true;
  if (resize.phase === 'Succeeded') return nowMs - (resize.finishedAtMs ?? 0) < NEW_LIMIT_MS;
  return resize.open && nowMs - resize.createdAtMs < RESIZE_MS;
};

const hasOpenAction = (
  { plan: { target, step } }: PlannedLeak,
  { records = [] }: PlanInput,
): boolean =>
  records.some(
    ({ open, action, targetUid }) => open && action === step.action && targetUid === target.pod.uid,
  );

const awaitsApproval = (
  { plan: { target, step } }: PlannedLeak,
  { records = [] }: PlanInput,
): boolean =>
  records.some(
    ({ phase, action, targetUid }) =>
      phase === 'AwaitingApproval' && action === step.action && targetUid === target.pod.uid,
  );

/**
 * Moves the pods whose restart awaits approval to the front of the queue. An exception from the cooldown cannot be
 * added to an existing request. So such a pod must take the first turn, and a later pod asks for the exception.
 */
const requestedFirst = (queue: readonly PlannedLeak[], input: PlanInput): readonly PlannedLeak[] =>
  queue.toSorted((a, b) => Number(awaitsApproval(b, input)) - Number(awaitsApproval(a, input)));

/** Returns whether a pod that the default limits would leave to be OOMKilled asks for an exception from them now. */
const asksForException = (
  { plan, timeToOomMs, horizonMs }: PlannedLeak,
  input: PlanInput,
): boolean => {
  // Pods that hold data are restarted in quick succession only as a last resort.
  const asksWithinMs = input.risksData?.(plan) ? 2 * horizonMs : Infinity;
  const isUrgent = timeToOomMs < asksWithinMs;
  if (!isUrgent) return false;
  // A resize gets the pod through the cooldown, and needs no approver.
  const canStillResize =
    input.mayResize?.(plan) && stopgapOn(plan.target, input.records ?? []) === undefined;
  return !canStillResize;
};

/**
 * Plans a step for leaking pods before they are OOMKilled, the most urgent first. The controller then takes one pod of
 * a workload at a time.
 */
export const planForLeaks = (input: PlanInput, step: PlanStep): readonly Plan[] => {
  // A pod whose fix has begun stays in the list, because the controller makes its peers wait for it.
  const leaks = leaksFor(input, step).filter(
    (leak) => !awaitsRoom(leak, input) || hasOpenAction(leak, input),
  );
  const queues = Map.groupBy(
    leaks.filter(
      (leak) => !hasOpenAction(leak, input) && !awaitsProof(leak.plan.diagnosis.evidence),
    ),
    ({ plan }) => plan.target.workload.uid,
  );
  const schedules = new Map(
    [...queues].map(([uid, queue]) => [uid, scheduleOf(requestedFirst(queue, input), input)]),
  );
  const planIfDue = (leak: PlannedLeak): readonly Plan[] => {
    const { early, late } = schedules.get(leak.plan.target.workload.uid) ?? {};
    const skipsCooldown = leak === late && asksForException(leak, input);
    const plan = skipsCooldown ? { ...leak.plan, skipsCooldown } : leak.plan;
    const { evidence } = plan.diagnosis;
    const isDue = leak === early || leak.timeToOomMs < leak.horizonMs;
    if (isDue && (!awaitsProof(evidence) || hasOpenAction(leak, input))) return [plan];
    return isTimeToAsk({ ...leak, plan }, input) ? [{ ...plan, needsApproval: true }] : [];
  };
  return leaks
    .filter((leak) => !waitsForPeer(leak, leaks, input))
    .flatMap(planIfDue)
    .filter((plan) => plan.live || !wasJustSimulated(plan, input));
};
