// SPDX-License-Identifier: Apache-2.0
/**
 * How long every action waits for its new pods. Until its containers have started, a pod proves nothing and gets the
 * step's `timeout`. `settle` counts from their start. Pure.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { externalWaitOf } from '../../../../base/domain/diagnosis/pod-wait.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { isImageMissing, isPullError } from '../../../../kubernetes/objects/image-pull.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { isLiving } from '../../../gather/population.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';

/** A new pod may exit once or twice while its sidecar starts. */
const CRASHES = 3;

export const keepsCrashing = ({ facts }: ObservedPod): boolean =>
  facts.containers.some(({ restartCount }) => restartCount >= CRASHES);

const pendingText = (pod: ObservedPod): string | undefined => {
  const { facts, obstacle } = pod;
  if (facts.phase !== 'Pending' || facts.ready || keepsCrashing(pod)) return undefined;
  if (obstacle === undefined) return 'is waiting for an image, a volume or an init container';
  const { reason, message } = obstacle;
  // The manifest names something that does not exist, so waiting does not help.
  return reason === 'CreateContainerConfigError' ||
    (isPullError(reason) && isImageMissing(reason, message))
    ? undefined
    : `has not started (${reason})`;
};

/** Says what keeps a pod from being Ready, if that is not its program or its manifest. */
export const startObstacle = (pod: ObservedPod): string | null => {
  const { facts, trouble } = pod;
  const text =
    trouble?.state === 'NodeLost'
      ? `is ${trouble.text}`
      : (externalWaitOf(facts)?.text ?? pendingText(pod));
  return text === undefined ? null : `pod ${facts.name} ${text}`;
};

export const overdueText = (obstacle: string): string =>
  `${obstacle}, which says nothing about the remedy: find out what delays that, or raise the step's \`timeout\``;

/** When the last of its containers began to run; 0 if that is unknown. A crash loop must not renew that time. */
export const startedAtMs = (pod: ObservedPod): UnixMs =>
  Math.max(
    pod.facts.scheduledAtMs ?? 0,
    ...(keepsCrashing(pod) ? [] : pod.facts.containers).map(
      ({ startedAtMs: runningMs, lastTermination: end }) =>
        end ? end.finishedAtMs - (end.ranMs ?? 0) : (runningMs ?? 0),
    ),
  );

type Seen = Pick<SeenWorkload, 'pods'> & Partial<SeenWorkload>;

/** A rollback also waits for the pods of its revision that were on their way before it. */
const awaitedPods = ({ spec }: HealingAction, { pods, templateHash }: Seen) =>
  pods.filter(
    ({ facts }) =>
      isLiving(facts) &&
      (!spec.peersBefore.includes(facts.uid) ||
        (facts.phase === 'Pending' && facts.templateHash === templateHash)),
  );

export interface PodWait {
  /** The action is not late before this time. */
  readonly untilMs: UnixMs;
  /** Set if that is all that keeps the new pods from being Ready. */
  readonly obstacle: string | null;
  /** The containers of a new pod have started, and it is not Ready. */
  readonly hasRun: boolean;
}

/** As with the progress deadline of a Deployment, `timeout` begins again with each pod that becomes Ready. */
export const podWaitOf = (record: HealingAction, seen: Seen): PodWait => {
  const { spec, status, metadata } = record;
  const [settleMs, timeoutMs] = [durationMs(spec.limits.settle), durationMs(spec.limits.timeout)];
  const minReadyMs = 1_000 * (seen.workload?.rollout?.minReadySeconds ?? 0);
  const pods = awaitedPods(record, seen);
  // A probe that flaps is no progress.
  const progressMs = pods.reduce(
    (ms, { readySinceMs, facts }) =>
      Math.max(ms, Math.min(readySinceMs ?? 0, facts.createdAtMs + timeoutMs) + minReadyMs),
    0,
  );
  const began = status?.doneAt?.slice(1).at(-1) ?? status?.admittedAt ?? metadata.creationTimestamp;
  const unready = pods.filter(({ facts }) => !facts.ready);
  const neededMs = (pod: ObservedPod): UnixMs => {
    if (keepsCrashing(pod)) return 0;
    return startObstacle(pod) === null
      ? Math.max(startedAtMs(pod) + settleMs, pod.facts.startsUntilMs ?? 0)
      : pod.facts.createdAtMs + timeoutMs;
  };
  const obstacles = unready.map(startObstacle);
  return {
    untilMs: Math.min(
      Math.max(Date.parse(began), progressMs) + timeoutMs,
      unready.reduce((ms, pod) => Math.max(ms, neededMs(pod)), progressMs + settleMs),
    ),
    hasRun: unready.some(({ facts }) => facts.phase === 'Running'),
    obstacle: obstacles.includes(null) ? null : (obstacles[0] ?? null),
  };
};

/** Returns whether the pods of an action are on their way, and neither the scheduler nor a kubelet reports a problem. */
export const arePodsComing = (
  record: HealingAction,
  pods: readonly ObservedPod[],
  nowMs: UnixMs,
): boolean =>
  record.status?.phase === 'Settling' &&
  awaitedPods(record, { pods }).every(
    ({ facts, obstacle, isStarting }) => facts.ready || (isStarting && !obstacle),
  ) &&
  nowMs < podWaitOf(record, { pods }).untilMs;
