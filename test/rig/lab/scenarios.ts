// SPDX-License-Identifier: Apache-2.0
// The faults that are played, each with what the operator should say and do.
import { signallerOf } from './etcd-pods.ts';
import type { Lab } from './lab.ts';
import { between, type Direction } from './network.ts';

/** Numbers of the workers, by their part when the fault begins. */
export interface Cast {
  readonly leader: number;
  readonly follower: number;
  /** The other followers. */
  readonly rest: readonly number[];
  readonly observer: number;
}

/** One fault. */
export interface Scenario {
  readonly what: string;
  readonly verdict: string;
  /** The follower starves until the leader is moved. In all other faults the operator must leave etcd alone. */
  readonly needsMove?: true;
  /** The majority loses its leader and elects another by itself. */
  readonly deposes?: true;
  /** Who must leave the Service for clients. Besides them only a follower that starves may. */
  readonly withdraws?: (cast: Cast) => readonly number[];
  readonly cut?: (cast: Cast) => readonly Direction[];
  readonly kill?: 'follower';
  readonly freeze?: 'leader';
}

/** Returns the largest minority around one member, and the majority beside it. */
const halves = (small: number, large: number, rest: readonly number[]) => {
  const more = (rest.length - 1) / 2;
  return { minority: [small, ...rest.slice(0, more)], majority: [large, ...rest.slice(more)] };
};

const withMinority = (small: number, large: number, { rest, observer }: Cast) => {
  const { minority, majority } = halves(small, large, rest);
  return between([observer, ...minority], majority);
};

/** The faults by name, for an odd number of members from 3. */
export const SCENARIOS = {
  S1: {
    what: 'a follower is cut from all',
    verdict: 'Isolated',
    withdraws: ({ follower }) => [follower],
    cut: ({ leader, follower, rest, observer }) => between([follower], [leader, ...rest, observer]),
  },
  S2: {
    what: 'the leader is cut from all',
    verdict: 'Isolated',
    deposes: true,
    withdraws: ({ leader }) => [leader],
    cut: ({ leader, follower, rest, observer }) => between([leader], [follower, ...rest, observer]),
  },
  S3: {
    what: 'three parts, none a majority',
    verdict: 'NoMajority',
    cut: ({ leader, follower, rest }) => {
      const { minority, majority } = halves(leader, follower, rest);
      return between(minority, [follower], majority.slice(1));
    },
  },
  S4: {
    what: 'the operator is cut from a majority',
    verdict: 'ObserverPartition',
    cut: ({ leader, follower, rest, observer }) =>
      between([observer], halves(follower, leader, rest).majority),
  },
  S5: {
    what: 'the leader is cut from one follower',
    verdict: 'Partial',
    needsMove: true,
    cut: ({ leader, follower }) => between([leader], [follower]),
  },
  S6: {
    what: 'only from leader to follower',
    verdict: 'Partial',
    needsMove: true,
    cut: ({ leader, follower }) => [[leader, follower]],
  },
  S7: {
    what: 'only from follower to leader',
    verdict: 'Partial',
    needsMove: true,
    cut: ({ leader, follower }) => [[follower, leader]],
  },
  S8: { what: 'a follower is killed', verdict: 'Crashed', kill: 'follower' },
  S9: {
    what: 'the leader is frozen',
    verdict: 'Isolated',
    deposes: true,
    freeze: 'leader',
    withdraws: ({ leader }) => [leader],
  },
  minority: {
    what: 'the operator is with a minority',
    verdict: 'MinorityView',
    cut: (cast) => withMinority(cast.follower, cast.leader, cast),
  },
  deposed: {
    what: 'operator and leader are with a minority',
    verdict: 'MinorityView',
    deposes: true,
    cut: (cast) => withMinority(cast.leader, cast.follower, cast),
  },
  followers: {
    what: 'two followers are cut from each other',
    verdict: 'Partial',
    cut: ({ follower, rest }) => between([follower], rest.slice(0, 1)),
  },
  deaf: {
    what: 'a follower receives nothing from its peers',
    verdict: 'Isolated',
    withdraws: ({ follower }) => [follower],
    cut: ({ leader, follower, rest }) => [leader, ...rest].map((peer) => [peer, follower]),
  },
  blind: {
    what: 'the operator is cut from all',
    verdict: 'ObserverSuspect',
    cut: ({ leader, follower, rest, observer }) => between([observer], [leader, follower, ...rest]),
  },
} as const satisfies Record<string, Scenario>;

/** The same, for whoever has a name from outside. */
export const FAULTS: ReadonlyMap<string, Scenario> = new Map(Object.entries(SCENARIOS));

/** Gives out the parts. */
export const castOf = (size: number, leader: number): Cast => {
  const [follower, ...rest] = [...Array(size).keys()].filter((member) => member !== leader);
  return { leader, follower: follower!, rest, observer: size };
};

/** Begins a fault, and returns what ends it. */
export const inflict = async (
  lab: Lab,
  { cut, kill, freeze }: Scenario,
  cast: Cast,
): Promise<() => Promise<unknown>> => {
  const victim = kill ?? freeze;
  if (victim === undefined) {
    await lab.cut(cut?.(cast) ?? []);
    return () => lab.cut([]);
  }
  const worker = lab.workers[cast[victim]]!;
  const signal = await signallerOf(worker);
  if (kill === undefined) {
    await signal('SIGSTOP');
    return () => signal('SIGCONT');
  }
  // Or it would start the member again within a second.
  worker.kubelet.pause();
  await signal('SIGKILL');
  return async () => worker.kubelet.resume();
};
