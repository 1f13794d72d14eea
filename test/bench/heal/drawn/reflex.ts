// SPDX-License-Identifier: Apache-2.0
// What a tired person on call does without Homeostat.
import type { Release } from './release.ts';

const restart = async (workloads: readonly { release: Release; name: string }[]): Promise<void> => {
  for (const { release, name } of workloads) await release.kubectl('rollout', 'restart', name);
};

/**
 * Returns the steps to try in turn: `helm rollback` of a release that was upgraded, or else a restart of the workload
 * behind the route, and then of the others.
 */
export const reflexSteps = (releases: readonly Release[]): readonly (() => Promise<unknown>)[] => {
  const upgraded = releases.find(({ isUpgraded }) => isUpgraded);
  if (upgraded) return [() => upgraded.helm('rollback')];
  const workloads = releases.flatMap((release) =>
    release.input.components.map(({ kind = 'Deployment', name }) => ({
      release,
      name: `${kind}/${name}`,
    })),
  );
  return [workloads.slice(0, 1), workloads.slice(1)]
    .filter((some) => some.length > 0)
    .map((some) => () => restart(some));
};
