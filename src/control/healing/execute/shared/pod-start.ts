// SPDX-License-Identifier: Apache-2.0
/**
 * How long an action waits for its new pods. A pod whose containers have not started proves nothing about the action,
 * so it gets the step's longer limit, `timeout`. The shorter limit, `settle`, counts from the start of its containers.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { externalWaitOf } from '../../../../base/domain/diagnosis/pod-wait.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { isImageMissing, isPullError } from '../../../../kubernetes/objects/image-pull.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { isLiving } from '../../../gather/population.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';

/** The restarts that count as a crash loop. A new pod may exit once or twice while its sidecar starts. */
const CRASHES = 3;

export const keepsCrashing = ({ facts }: ObservedPod): boolean =>
  facts.containers.some(({ restartCount }) => restartCount >= CRASHES);

/** Says what a Pending pod waits for, as a clause; `undefined` if it does not wait, or if it is itself to blame. */
const pendingText = (pod: ObservedPod): string | undefined => {
  const { facts, obstacle } = pod;
  if (facts.phase !== 'Pending' || facts.ready || keepsCrashing(pod)) return undefined;
  if (obstacle === undefined) return 'is waiting for an image, a volume or an init container';
  const { reason, message } = obstacle;
  // If the manifest names something that does not exist, waiting does not help.
  const isManifestWrong =
    reason === 'CreateContainerConfigError' ||
    (isPullError(reason) && isImageMissing(reason, message));
  return isManifestWrong ? undefined : `has not started (${reason})`;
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

/** When the pod's last container began to run; 0 if that is unknown. */
export const startedAtMs = (pod: ObservedPod): UnixMs => {
  const scheduledAtMs = pod.facts.scheduledAtMs ?? 0;
  // The restarts of a crash loop must not move the time forward again and again.
  if (keepsCrashing(pod)) return scheduledAtMs;
  // For a container that has restarted, the start of its previous run counts, so that a restart gives no extra time.
  const startsMs = pod.facts.containers.map(
    ({ startedAtMs: runningSinceMs, lastTermination: end }) =>
      end ? end.finishedAtMs - (end.ranMs ?? 0) : (runningSinceMs ?? 0),
  );
  return Math.max(scheduledAtMs, ...startsMs);
};

type SeenPods = Pick<SeenWorkload, 'pods'> & Partial<SeenWorkload>;

/**
 * The pods that the action has created. A rollback also waits for older pods of its revision that are still Pending.
 */
const awaitedPods = ({ spec }: HealingAction, { pods, templateHash }: SeenPods) =>
  pods.filter(({ facts }) => {
    const isNew = !spec.peersBefore.includes(facts.uid);
    const isPendingWithTemplate = facts.phase === 'Pending' && facts.templateHash === templateHash;
    return isLiving(facts) && (isNew || isPendingWithTemplate);
  });

export interface PodWait {
  /** The action is not late before this time. */
  readonly untilMs: UnixMs;
  /** The first of the start obstacles, if each unready new pod has one. */
  readonly obstacle: string | null;
  /** The containers of a new pod have started, and it is not Ready. */
  readonly hasRun: boolean;
}

/**
 * Computes how long the action waits for its new pods. As with the progress deadline of a Deployment, `timeout` begins
 * again with each pod that becomes Ready.
 */
export const podWaitOf = (record: HealingAction, seen: SeenPods): PodWait => {
  const { spec, status, metadata } = record;
  const settleMs = durationMs(spec.limits.settle);
  const timeoutMs = durationMs(spec.limits.timeout);
  const minReadyMs = 1_000 * (seen.workload?.rollout?.minReadySeconds ?? 0);
  const pods = awaitedPods(record, seen);
  // When a new pod last became available. Its time of becoming Ready counts only up to `timeout` after its creation.
  // Otherwise a probe that flaps would look like progress, and extend the wait forever.
  const progressMs = pods.reduce(
    (ms, { readySinceMs, facts }) =>
      Math.max(ms, Math.min(readySinceMs ?? 0, facts.createdAtMs + timeoutMs) + minReadyMs),
    0,
  );
  // For the first write, `timeout` counts from the admission. For a later one it counts from that write.
  const lastWriteAt =
    status?.doneAt?.slice(1).at(-1) ?? status?.admittedAt ?? metadata.creationTimestamp;
  const unready = pods.filter(({ facts }) => !facts.ready);
  // A pod that keeps crashing gets no more time. One that something else holds up gets `timeout` from its creation. Any
  // other gets `settle` from its start, or longer if its manifest allows a slow start.
  const deadlineOf = (pod: ObservedPod): UnixMs => {
    if (keepsCrashing(pod)) return 0;
    return startObstacle(pod) === null
      ? Math.max(startedAtMs(pod) + settleMs, pod.facts.startsUntilMs ?? 0)
      : pod.facts.createdAtMs + timeoutMs;
  };
  const obstacles = unready.map(startObstacle);
  const timeoutAtMs = Math.max(Date.parse(lastWriteAt), progressMs) + timeoutMs;
  const neededUntilMs = unready.reduce(
    (ms, pod) => Math.max(ms, deadlineOf(pod)),
    progressMs + settleMs,
  );
  return {
    untilMs: Math.min(timeoutAtMs, neededUntilMs),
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
