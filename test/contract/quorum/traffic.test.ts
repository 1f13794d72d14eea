// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { EtcdGroup } from '../../model/etcd-group.ts';
import { calmWorld } from '../../model/quorum-world.ts';

describe.each([3, 5])('%i members that call every peer active, whatever is cut', (size) => {
  const ended = async (
    cuts: readonly Parameters<EtcdGroup['cut']>[],
    hidden: number[] = [],
    countsBytes = true,
  ) => {
    const world = await calmWorld(size);
    world.tell = () => true;
    world.countsBytes = countsBytes;
    await world.run(3);
    for (const cut of cuts) world.etcd.cut(...cut);
    world.etcd.hidden = hidden;
    await world.run(30);
    return world;
  };

  it('frees a starved follower by the bytes that arrive, and not without them', async () => {
    expect((await ended([[[0], [1]]])).etcd.moves).toEqual([2]);
    expect((await ended([[[0], [1]]], [], false)).etcd.moves).toEqual([]);
  });

  it.each<[string, string, Parameters<EtcdGroup['cut']>[], number[]]>([
    ['nothing is cut', 'Healthy', [], []],
    ['a follower is cut from all', 'Isolated', [[[1]]], [1]],
    ['a follower is cut from its peers only', 'Isolated', [[[1]]], []],
    ['the leader, heard by all a moment ago, is cut from its peers', 'Isolated', [[[0]]], []],
    ['it falls into three', 'NoMajority', [[[0]], [size === 3 ? [2] : [3, 4]]], []],
    ['the operator misses a follower', 'ObserverPartition', [], [1]],
    ['the operator misses the leader too', 'ObserverPartition', [], [0, 1]],
  ])('moves nothing when %s: %s', async (_, verdict, cuts, hidden) => {
    const world = await ended(cuts, hidden);
    expect(world.status.verdict).toBe(verdict);
    expect([...world.verdicts]).not.toContain('Partial');
    expect(world.etcd.moves).toEqual([]);
  });
});
