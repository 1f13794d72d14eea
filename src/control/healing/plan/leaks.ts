// SPDX-License-Identifier: Apache-2.0
/** Which leaking pods are due, and in which order. */
import { APPROVAL_TIMEOUT, type HealingPolicy, isActingMode } from '../../../api/healing-policy.ts';
import type { Diagnosis, Plan, PlanStep } from '../../../base/domain/actions/healing.ts';
import type { ContainerRef, WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { stopgapOn } from '../../safety/counted-records.ts';
import { hasTriggerFor } from '../detect/triggers.ts';
import { scheduleOf } from './leak-queue.ts';
import type { PlanInput, PlannedLeak } from './remedy.ts';

const ownedBy = (subject: ContainerRef, workload: WorkloadRef): Plan['target'] => ({
  ...subject,
  workload,
});

const isLeakOf = (policy: HealingPolicy, { cause, evidence }: Diagnosis): boolean =>
  cause === 'MemoryLeak' &&
  evidence.firing &&
  evidence.trigger.policyUid === policy.metadata.uid &&
  hasTriggerFor(policy, evidence);

const byUrgency = (a: PlannedLeak, b: PlannedLeak): number =>
  a.timeToOomMs - b.timeToOomMs || (a.plan.target.pod.uid < b.plan.target.pod.uid ? -1 : 1);

/** Lists the leaks, the most urgent first. */
export const leaksFor = (
  { policy, mode, diagnoses }: PlanInput,
  step: PlanStep,
): readonly PlannedLeak[] => {
  const common = { policyUid: policy.metadata.uid, step, live: isActingMode(mode) };
  return diagnoses
    .filter((each) => isLeakOf(policy, each))
    .flatMap((diagnosis) => {
      const { incident, subject, evidence } = diagnosis;
      const { lower80TimeToOomMs: timeToOomMs = Number.NaN, horizonMs = Number.NaN } =
        evidence.measures;
      if (subject.workload === null || !Number.isFinite(timeToOomMs)) return [];
      const plan = { ...common, incident, diagnosis, target: ownedBy(subject, subject.workload) };
      return [{ plan, timeToOomMs, horizonMs }];
    })
    .toSorted(byUrgency);
};

const SIMULATE_AGAIN_MS = 600_000;

/** A dry run leaves the leak in place, and no default cooldown limits an action that keeps every replica Ready. */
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
 * People need time, so they are asked as soon as the leak is established. After a request has expired, the next one
 * waits until it would last to the OOM kill.
 */
const isTimeToAsk = (
  { plan, timeToOomMs }: PlannedLeak,
  { mode, policy, records = [], willNeedApproval }: PlanInput,
): boolean =>
  (mode === 'Approve' ||
    (mode === 'Auto' && (plan.skipsCooldown ?? willNeedApproval?.(plan)) === true)) &&
  (timeToOomMs < durationMs(policy.spec.approval?.timeout ?? APPROVAL_TIMEOUT) ||
    !records.some(
      ({ phase, targetUid }) => phase === 'Expired' && targetUid === plan.target.pod.uid,
    ));

/** Estimates for replicas that grow alike differ by this much. */
const ALIKE = 0.8;

/**
 * Replicas of a data store that grow alike may only be filling with data. One request puts that question, so that
 * nobody approves the restart of every copy at once. A pod that is clearly more urgent gets its own.
 */
const waitsForPeer = (
  { plan, timeToOomMs }: PlannedLeak,
  all: readonly PlannedLeak[],
  { records = [], risksData }: PlanInput,
): boolean =>
  risksData?.(plan) === true &&
  records.some(
    ({ phase, action, workloadUid, targetUid }) =>
      phase === 'AwaitingApproval' &&
      action === plan.step.action &&
      workloadUid === plan.target.workload.uid &&
      targetUid !== plan.target.pod.uid &&
      all.some(
        (peer) => peer.plan.target.pod.uid === targetUid && ALIKE * peer.timeToOomMs <= timeToOomMs,
      ),
  );

/** The kubelet resizes within seconds, or has deferred it. */
const RESIZE_MS = 20_000;

/** A higher limit shows whether the memory levels off. The restart waits for that only while it would still be in time. */
export const isTestedByResize = (
  { plan, timeToOomMs }: PlannedLeak,
  { mayResize, records = [], nowMs }: PlanInput,
): boolean => {
  const { untested, replacementMs = Infinity } = plan.diagnosis.evidence.measures;
  if (untested !== 2 || !plan.live || !mayResize?.(plan) || timeToOomMs < 0.75 * replacementMs)
    return false;
  const resize = stopgapOn(plan.target, records);
  return (
    resize === undefined ||
    resize.phase === 'Succeeded' ||
    (resize.open && nowMs - resize.createdAtMs < RESIZE_MS)
  );
};

const isWaiting = ({ plan: { target, step } }: PlannedLeak, { records = [] }: PlanInput): boolean =>
  !records.some(
    ({ open, action, targetUid }) => open && action === step.action && targetUid === target.pod.uid,
  );

const isRequested = (
  { plan: { target, step } }: PlannedLeak,
  { records = [] }: PlanInput,
): boolean =>
  records.some(
    ({ phase, action, targetUid }) =>
      phase === 'AwaitingApproval' && action === step.action && targetUid === target.pod.uid,
  );

/** A request cannot get an exception afterwards, so its pod goes first, and one of the others asks for that. */
const inTurn = (queue: readonly PlannedLeak[], input: PlanInput): readonly PlannedLeak[] =>
  queue.toSorted((a, b) => Number(isRequested(b, input)) - Number(isRequested(a, input)));

/** A resize outlasts a cooldown without waking anybody. Copies of data go in quick succession only as a last resort. */
const asksForException = (
  { plan, timeToOomMs, horizonMs }: PlannedLeak,
  input: PlanInput,
): boolean =>
  timeToOomMs < (input.risksData?.(plan) ? 2 * horizonMs : Infinity) &&
  !(input.mayResize?.(plan) && stopgapOn(plan.target, input.records ?? []) === undefined);

/**
 * Plans a step for leaking pods before they are OOMKilled, the most urgent first. The controller then
 * takes one pod of a workload at a time. A pod that has had its stopgap stays due however much time that gained,
 * because the next chance to replace it may be the only one.
 */
export const planForLeaks = (input: PlanInput, step: PlanStep): readonly Plan[] => {
  const live = input.records?.filter((record) => record.live) ?? [];
  const leaks = leaksFor(input, step).filter(
    (leak) => !(isTestedByResize(leak, input) && isWaiting(leak, input)),
  );
  const queues = Map.groupBy(
    leaks.filter((leak) => isWaiting(leak, input)),
    ({ plan }) => plan.target.workload.uid,
  );
  const schedules = new Map(
    [...queues].map(([uid, queue]) => [uid, scheduleOf(inTurn(queue, input), input)]),
  );
  return leaks
    .filter((leak) => !waitsForPeer(leak, leaks, input))
    .flatMap((leak): readonly Plan[] => {
      const { early, late } = schedules.get(leak.plan.target.workload.uid) ?? {};
      const skipsCooldown = leak === late && asksForException(leak, input);
      const plan = skipsCooldown ? { ...leak.plan, skipsCooldown } : leak.plan;
      const isDue =
        leak === early ||
        leak.timeToOomMs < leak.horizonMs ||
        stopgapOn(plan.target, live) !== undefined;
      if (isDue) return [plan];
      return isTimeToAsk({ ...leak, plan }, input) ? [{ ...plan, needsApproval: true }] : [];
    })
    .filter((plan) => plan.live || !wasJustSimulated(plan, input));
};
