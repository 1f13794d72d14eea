// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { blockersIn, type Vertex } from '../../../../src/theory/wait-for/graph.ts';
import { ofLength } from '../../../length.ts';

type Graph = ReadonlyMap<number, Vertex<number>>;

const sorted = (ids: Iterable<number>): string => [...ids].sort((a, b) => a - b).join();

/** By the definition: the union of all sets in which no member can proceed before another one does. */
const blockedByDefinition = (graph: Graph): ReadonlySet<number> => {
  const ids = [...graph.keys()];
  const subsets = Array.from({ length: 2 ** ids.length }, (_, bits) =>
    ids.filter((id) => (bits >> id) & 1),
  );
  const isDeadlocked = (set: readonly number[]): boolean =>
    set.every((id) => {
      const { waitsFor, needs } = graph.get(id)!;
      return new Set(waitsFor.filter((other) => !set.includes(other))).size < needs;
    });
  return new Set(subsets.filter(isDeadlocked).flat());
};

/** The knots that each blocked vertex reaches, from the transitive closure. */
const oracle = (graph: Graph): Record<number, string[]> => {
  const blocked = [...blockedByDefinition(graph)];
  const reach = new Map(
    blocked.map((id) => [
      id,
      new Set([id, ...graph.get(id)!.waitsFor.filter((other) => blocked.includes(other))]),
    ]),
  );
  for (const via of blocked) {
    for (const from of reach.values())
      if (from.has(via)) for (const to of reach.get(via)!) from.add(to);
  }
  const isInKnot = (id: number) => [...reach.get(id)!].every((other) => reach.get(other)!.has(id));
  const knotsOf = (id: number) =>
    [...reach.get(id)!].filter(isInKnot).map((each) => sorted(reach.get(each)!));
  return Object.fromEntries(blocked.map((id) => [id, [...new Set(knotsOf(id))].sort()]));
};

const found = (graph: Graph): Record<number, string[]> =>
  Object.fromEntries([...blockersIn(graph)].map(([id, knots]) => [id, knots.map(sorted).sort()]));

const graphOf = (...vertices: readonly (readonly [needs: number, waitsFor: number[]])[]): Graph =>
  new Map(vertices.map(([needs, waitsFor], id) => [id, { needs, waitsFor }]));

describe('blockersIn', () => {
  it('agrees with the definition of a deadlock on random graphs', async () => {
    const vertex = fc.tuple(fc.nat(3), fc.array(fc.nat(7), { maxLength: 4 }));
    await fc.assert(
      fc.property(fc.array(vertex, { maxLength: 7, size: 'max' }), (vertices) => {
        expect(found(graphOf(...vertices))).toEqual(oracle(graphOf(...vertices)));
      }),
      { seed: 35, numRuns: ofLength(1_000, 50_000) },
    );
  });

  it('finds no deadlock in a cycle through a pool that has another holder', () => {
    expect(found(graphOf([1, [1, 2]], [1, [0]], [0, []]))).toEqual({});
    expect(found(graphOf([1, [1, 2]], [1, [0]], [1, [0]]))[1]).toEqual(['0,1,2']);
  });

  it('blames the head of a long queue, and none of those who wait', () => {
    const queue = new Map(
      Array.from({ length: 20_000 }, (_, id) => [id, { needs: 1, waitsFor: id ? [id - 1] : [] }]),
    );
    expect(new Set([...blockersIn(queue).values()].flat())).toEqual(new Set([new Set([0])]));
  });
});
