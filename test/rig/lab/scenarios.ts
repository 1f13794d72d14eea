// SPDX-License-Identifier: Apache-2.0
// The faults that are played, each with what the operator should say and do.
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
  /** The follower starves until the leader is moved. In all other faults the operator must change nothing. */
  readonly needsMove?: true;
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
    cut: ({ leader, follower, rest, observer }) => between([follower], [leader, ...rest, observer]),
  },
  S2: {
    what: 'the leader is cut from all',
    verdict: 'Isolated',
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
  S9: { what: 'the leader is frozen', verdict: 'Isolated', freeze: 'leader' },
  minority: {
    what: 'the operator is with a minority',
    verdict: 'MinorityView',
    cut: (cast) => withMinority(cast.follower, cast.leader, cast),
  },
  deposed: {
    what: 'operator and leader are with a minority',
    verdict: 'MinorityView',
    cut: (cast) => withMinority(cast.leader, cast.follower, cast),
  },
} as const satisfies Record<string, Scenario>;
