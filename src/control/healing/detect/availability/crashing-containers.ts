// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the containers that keep a pod in a crash loop. The last one to terminate may be a sidecar that did so only
 * once.
 */

import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

type Container = PodFacts['containers'][number];

/** The kubelet resets its back-off after a run of this length. */
const STABLE_MS = 600_000;

const endOf = ({ lastTermination }: Container): number => lastTermination?.finishedAtMs ?? 0;

/**
 * Returns whether a container has restarted several times, and has had no stable run since.
 * @param lastEndMs when any container of the pod last terminated
 */
const restartsRepeatedly = (
  { restartCount, startedAtMs, lastTermination }: Container,
  lastEndMs: number,
): boolean => {
  const hadShortRun = (lastTermination?.ranMs ?? 0) < STABLE_MS;
  const hasStartedRecently = lastEndMs - (startedAtMs ?? lastEndMs) < STABLE_MS;
  return restartCount > 1 && hadShortRun && hasStartedRecently;
};

/** Returns the containers with the strongest signs of a crash loop: first those that do not run, then the last to end. */
export const crashingContainers = ({
  facts,
  obstacle,
  readyContainers,
}: ObservedPod): readonly Container[] => {
  const lastEndMs = Math.max(...facts.containers.map(endOf));
  const isWaiting = ({ name }: Container): boolean => name === obstacle?.container;
  // The strongest sign is first: it keeps restarting; it has terminated at all; it is not Ready.
  const signs: readonly ((container: Container) => boolean)[] = [
    (container) => isWaiting(container) || restartsRepeatedly(container, lastEndMs),
    (container) => isWaiting(container) || container.lastTermination !== null,
    ({ name }) => !readyContainers?.includes(name),
  ];
  // Each sign narrows the candidates, unless none of them has it.
  let candidates = facts.containers;
  for (const hasSign of signs)
    if (candidates.some(hasSign)) candidates = candidates.filter(hasSign);
  return candidates.toSorted(
    (a, b) =>
      Number(a.startedAtMs !== null) - Number(b.startedAtMs !== null) || endOf(b) - endOf(a),
  );
};
