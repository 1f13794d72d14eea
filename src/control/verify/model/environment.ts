// SPDX-License-Identifier: Apache-2.0
/** Model of the environment: it changes the load, causes one problem at a time, and one fault while that is being healed. */
import { counted } from '../../../base/domain/text/format.ts';
import type { Snapshots } from './snapshots.ts';
import type { Actor, ModelProblem, Outage, State, Step } from './state.ts';
import { type World, ZONES } from './world.ts';

const step = (to: State, event: () => string): Step => ({
  to,
  label: { actor: 'Environment', event, isOptional: true },
});

const isQuiet = ({ problem, outage, resources }: State): boolean =>
  problem === null && outage === null && resources === 'Declared';

/** Changes the load. The autoscalers may still be reacting to that when a problem begins. */
export const loadActor =
  (loads: readonly number[]): Actor =>
  (state) =>
    (isQuiet(state) ? loads : [])
      .filter((load) => load !== state.load)
      .map((load) =>
        step({ ...state, load }, () =>
          load === 0
            ? 'the load falls to zero'
            : `the load ${load > state.load ? 'rises' : 'falls'} to what needs ${counted(load, 'replica')}`,
        ),
      );

/** Says what is wrong, as a clause. */
export const problemText = ({ pods }: World, { kind, pod }: ModelProblem): string => {
  const name = pods(pod + 1)[pod]?.name;
  return {
    leak: `pod ${name} leaks memory`,
    symptom: `pod ${name} misbehaves while it stays Ready`,
    release: 'a bad release is rolled out',
    crashingRelease: 'a release is rolled out whose pods crash',
  }[kind];
};

/** Causes problems. */
export const problemActor =
  (world: World, problems: readonly ModelProblem[]): Actor =>
  (state) =>
    (isQuiet(state) ? problems : [])
      .filter(({ pod }) => pod < state.replicas)
      .map((problem) =>
        step(
          { ...state, problem },
          () => `${problemText(world, problem)}, and trigger ${problem.trigger} fires`,
        ),
      );

/** The faults that a workload is exposed to, the mildest first. Voters share a node unless they ask not to. */
export const faultsOf = ({ isQuorum, isSpread, hasZones }: World): readonly Outage[] => [
  { kind: 'pod', extent: 1 },
  ...(isQuorum && !isSpread ? [{ kind: 'node', extent: 2 } as const] : []),
  ...(hasZones ? ZONES.map((_, extent) => ({ kind: 'zone', extent }) as const) : []),
];

const faultText = ({ kind, extent }: Outage): string => {
  if (kind === 'zone') return `zone ${ZONES[extent]} fails`;
  return kind === 'pod'
    ? 'another pod is lost, alone or with its node'
    : 'a node with two pods fails';
};

/** Causes faults. Without an action nothing would be Homeostat's doing, so they happen only during one. */
export const faultActor = (snapshots: Snapshots): Actor => {
  const faults = faultsOf(snapshots.world);
  return (state) => {
    const { problem, replicas } = state;
    if (state.action === null || problem?.kind === 'crashingRelease') return [];
    return faults
      .filter(({ extent }) => extent < replicas)
      .map((outage) => {
        const to = { ...state, outage };
        const ready = () => snapshots.workloadIn(to).readyReplicas;
        return step(to, () => `${faultText(outage)}: ${ready()} of ${replicas} replicas are Ready`);
      });
  };
};
