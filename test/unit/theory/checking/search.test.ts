// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findLasso } from '../../../../src/theory/checking/lasso.ts';
import { explore, type System, shortestTrace } from '../../../../src/theory/checking/search.ts';
import { ofLength } from '../../../length.ts';

const UNLIMITED = { maxStates: Number.POSITIVE_INFINITY };
const SIZE = 6;
const NODES = Array.from({ length: SIZE }, (_, index) => index);

type Edge = readonly [from: number, to: number, actor: string];

const node = fc.integer({ min: 0, max: SIZE - 1 });
const edgeLists = fc.array(fc.tuple(node, node, fc.constantFrom('a', 'b', 'c', 'environment')), {
  maxLength: 16,
  size: 'max',
});

const systemOf = (edges: readonly Edge[]): System<number, string> => ({
  initial: 0,
  key: (state) => state,
  moves: (state) =>
    edges.filter(([from]) => from === state).map(([, to, label]) => ({ to, label })),
});

/** Bellman-Ford. */
const distancesFrom = (start: number, edges: readonly Edge[]): readonly number[] => {
  const distances = NODES.map((each) => (each === start ? 0 : Number.POSITIVE_INFINITY));
  for (const _ of NODES)
    for (const [from, to] of edges)
      distances[to] = Math.min(distances[to] as number, (distances[from] as number) + 1);
  return distances;
};

const isFair = (visited: readonly number[], taken: readonly Edge[], quiet: readonly Edge[]) =>
  quiet.every(
    ([, , actor]) =>
      taken.some((edge) => edge[2] === actor) ||
      visited.some((state) => !quiet.some((edge) => edge[0] === state && edge[2] === actor)),
  );

/** The states from which a run can stay within a set forever, by trying every subset as those that it visits. */
const foreverStates = (quiet: readonly Edge[], within: readonly number[], deadEnds: boolean) =>
  Array.from({ length: 2 ** SIZE }, (_, bits) => NODES.filter((each) => bits & (1 << each)))
    .filter((subset) => subset.every((each) => within.includes(each)))
    .filter((subset) => {
      const inside = quiet.filter(([from, to]) => subset.includes(from) && subset.includes(to));
      if (inside.length === 0)
        return deadEnds && subset.every((each) => !quiet.some(([from]) => from === each));
      const isConnected = subset.every((a) =>
        subset.every((b) => Number.isFinite(distancesFrom(a, inside)[b])),
      );
      return isConnected && isFair(subset, inside, quiet);
    })
    .flat();

const edgesOf = (moves: readonly { to: number; label: string }[]): readonly Edge[] =>
  moves.map(({ to, label }, index) => [moves[index - 1]?.to ?? 0, to, label]);

describe('the search, on random graphs', () => {
  const runs = { numRuns: ofLength(500, 20_000) };

  it('finds a shortest path to every reachable state, and to no other', async () => {
    await fc.assert(
      fc.property(edgeLists, node, (edges, goal) => {
        const trace = shortestTrace(explore(systemOf(edges), UNLIMITED), (each) => each === goal);
        expect(trace?.moves.length ?? Number.POSITIVE_INFINITY).toBe(distancesFrom(0, edges)[goal]);
        for (const edge of edgesOf(trace?.moves ?? [])) expect(edges).toContainEqual(edge);
      }),
      runs,
    );
  });

  it('finds the nearest fair cycle or dead end exactly if there is one', async () => {
    const subsets = fc.subarray(NODES, { minLength: 3 });
    await fc.assert(
      fc.property(edgeLists, subsets, fc.boolean(), (edges, within, countsDeadEnds) => {
        const quiet = edges.filter(([, , actor]) => actor !== 'environment');
        const lasso = findLasso(explore(systemOf(edges), UNLIMITED), {
          isWithin: (state) => within.includes(state),
          actorOf: (label) => (label === 'environment' ? null : label),
          countsDeadEnds,
        });
        const distances = distancesFrom(0, edges);
        const expected = foreverStates(quiet, within, countsDeadEnds).map((x) => distances[x] ?? 0);
        const stem = lasso?.loopStart ?? lasso?.moves.length ?? Number.POSITIVE_INFINITY;
        expect(stem).toBe(Math.min(...expected));
        if (lasso?.loopStart === undefined) return;
        const loop = edgesOf(lasso.moves).slice(lasso.loopStart);
        const visited = loop.map(([, to]) => to);
        for (const edge of loop) expect(quiet).toContainEqual(edge);
        expect(within).toEqual(expect.arrayContaining(visited));
        expect([loop[0]?.[0], visited.at(-1)]).toEqual([lasso.last, lasso.last]);
        expect(isFair(visited, loop, quiet)).toBe(true);
      }),
      runs,
    );
  });
});

describe('a search with limits', () => {
  const counter: System<number, string> = {
    initial: 0,
    key: (state) => state,
    moves: (state) => [{ to: state + 1, label: 'count' }],
  };
  const forever = { isWithin: () => true, actorOf: String, countsDeadEnds: true };

  it('says which limit ended it, and takes no unexpanded state for a dead end', () => {
    const graph = explore(counter, { maxStates: 100_000 });
    expect([graph.cutBy, graph.states.length]).toEqual(['states', 100_001]);
    expect(findLasso(graph, forever)).toBeNull();
    expect(explore(counter, { maxStates: 100, isOverdue: () => true }).cutBy).toBe('time');
  });
});

/** A rule over replicas and load: its condition, and the replicas after it. */
type Rule = readonly [(r: number, l: number) => boolean, (r: number) => number];
type Pair = readonly [r: number, l: number];

const up: Rule = [(r, l) => r < 4 * l && r < 20, (r) => Math.min(20, r + 3)];
const downIf = (when: Rule[0]): Rule => [(r, l) => when(r, l) && r > 1, (r) => r - 1];

const scaling = (down: Rule, workloads: number): System<readonly Pair[], string> => ({
  initial: Array(workloads).fill([4, 1]),
  key: (state) => state.reduce((key, [r, l]) => key * 105 + r * 5 + l, 0),
  moves: (state) =>
    state.flatMap(([r, l], index) => [
      ...[up, down]
        .filter(([when]) => when(r, l))
        .map((rule) => ({ to: state.with(index, [rule[1](r), l]), label: `rules of ${index}` })),
      ...[l + 1, l - 1]
        .filter((load) => load >= 0 && load <= 4)
        .map((load) => ({ to: state.with(index, [r, load]), label: 'environment' })),
    ]),
});

const countsOf = ({ states, edges }: ReturnType<typeof explore>) => [
  states.length,
  edges.reduce((sum, each) => sum + each.length, 0),
];

describe('small systems with known answers', () => {
  const [apart, touching] = [downIf((r, l) => r > 8 * l), downIf((r, l) => r > 4 * l)];
  const crossing = downIf((r, l) => r > 4 * l - 2 && l > 0);
  const oscillation = {
    isWithin: () => true,
    actorOf: (label: string) => (label === 'environment' ? null : label),
    countsDeadEnds: false,
  };

  it.each([
    ['thresholds apart', apart, 1, [90, 209], false],
    ['thresholds apart', apart, 2, [8_100, 37_620], false],
    ['thresholds that touch', touching, 1, [90, 229], false],
    ['thresholds that cross', crossing, 1, [85, 208], true],
    ['thresholds that cross', crossing, 2, [7_225, 35_360], true],
    ...ofLength([], [['thresholds apart', apart, 3, [729_000, 5_078_700], false] as const]),
  ] as const)(
    'scaling with %s (case %#)',
    (_, down, workloads, counts, oscillates) => {
      const graph = explore(scaling(down, workloads), UNLIMITED);
      expect(countsOf(graph)).toEqual(counts);
      expect(findLasso(graph, oscillation) !== null).toBe(oscillates);
    },
    ofLength(30_000, 600_000),
  );

  it('shows the loop of crossing thresholds', () => {
    const lasso = findLasso(explore(scaling(crossing, 1), UNLIMITED), oscillation);
    expect(lasso?.moves.map(({ to }) => to[0]?.[0])).toEqual([3, 6, 5, 4]);
    expect(lasso?.loopStart).toBe(0);
  });

  it.each([
    [{ voters: 5, guard: 5, atOnce: 1 }, [4, 7], undefined],
    [{ voters: 5, guard: 0, atOnce: 2 }, [6, 14], [2, 1]],
    [{ voters: 3, guard: 3, atOnce: 1 }, [4, 7], [1, 1]],
  ])('restarts of a quorum group: %j', ({ voters, guard, atOnce }, counts, violation) => {
    const system: System<Pair, string> = {
      initial: [0, 0],
      key: String,
      moves: ([restarts, faults]) =>
        [
          ...(restarts < atOnce && voters - restarts - faults >= guard
            ? [[restarts + 1, faults]]
            : []),
          ...(restarts > 0 ? [[restarts - 1, faults]] : []),
          [restarts, 1 - faults],
        ].map((to) => ({ to: to as unknown as Pair, label: '' })),
    };
    const graph = explore(system, UNLIMITED);
    expect(countsOf(graph)).toEqual(counts);
    const trace = shortestTrace(
      graph,
      ([restarts, faults]) => voters - restarts - faults < voters / 2,
    );
    expect(trace?.last).toEqual(violation);
  });

  it.each([
    [['A', 'A', 'B'], 10, 5],
    [['A', 'A', 'B', 'B'], 22, undefined],
  ])('spreading six pods over nodes in the zones %j', (zones, states, stuckAt) => {
    const sum = (pods: readonly number[]) => pods.reduce((all, each) => all + each, 0);
    const inZone = (pods: readonly number[], zone?: string) =>
      sum(pods.filter((_, index) => zones[index] === zone));
    const fits = (pods: readonly number[], index: number): boolean =>
      pods[index] === Math.min(...pods) &&
      inZone(pods, zones[index]) === Math.min(...zones.map((zone) => inZone(pods, zone)));
    const system: System<readonly number[], string> = {
      initial: zones.map(() => 0),
      key: String,
      moves: (pods) =>
        pods.flatMap((count, index) =>
          sum(pods) < 6 && fits(pods, index) ? { to: pods.with(index, count + 1), label: '' } : [],
        ),
    };
    const graph = explore(system, UNLIMITED);
    const isWithin = (pods: readonly number[]) => sum(pods) < 6;
    const stuck = findLasso(graph, { isWithin, actorOf: String, countsDeadEnds: true });
    expect([graph.states.length, stuck?.moves.length]).toEqual([states, stuckAt]);
  });
});
