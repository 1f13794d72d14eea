// SPDX-License-Identifier: Apache-2.0
/** Which containers keep a pod in a crash loop. The last one to terminate may be a sidecar that did so once. Pure. */
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

type Container = PodFacts['containers'][number];

/** The kubelet resets its back-off after a run of this length. */
const STABLE_MS = 600_000;

const endOf = ({ lastTermination }: Container): number => lastTermination?.finishedAtMs ?? 0;

/** Returns those with the strongest signs of it, first those that do not run. */
export const crashingContainers = ({
  facts,
  obstacle,
  readyContainers,
}: ObservedPod): readonly Container[] => {
  const lastMs = Math.max(...facts.containers.map(endOf));
  const signs: readonly ((each: Container) => boolean)[] = [
    ({ name, restartCount, startedAtMs, lastTermination: end }) =>
      name === obstacle?.container ||
      (restartCount > 1 &&
        (end?.ranMs ?? 0) < STABLE_MS &&
        lastMs - (startedAtMs ?? lastMs) < STABLE_MS),
    ({ name, lastTermination }) => name === obstacle?.container || lastTermination !== null,
    ({ name }) => !readyContainers?.includes(name),
  ];
  return signs
    .reduce((left, has) => (left.some(has) ? left.filter(has) : left), facts.containers)
    .toSorted(
      (a, b) =>
        Number(a.startedAtMs !== null) - Number(b.startedAtMs !== null) || endOf(b) - endOf(a),
    );
};
