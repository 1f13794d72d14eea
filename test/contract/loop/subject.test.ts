// SPDX-License-Identifier: Apache-2.0
// An Incident that is opened at the cause of another workload's symptom.
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { CauseWorld } from '../../model/cause-world.ts';

const withStockDown = async (hasPods: boolean, world = new CauseWorld()) => {
  const { server, workloads } = world;
  await world.clock.advance(60_000);
  const stock = workloads.get('stock')!;
  stock.setReplacing(false);
  for (const { metadata } of stock.pods()) {
    if (hasPods) stock.setReady(metadata.name, false);
    else server.remove(PODS, metadata);
  }
  world.measures = { errorShare: 0.4 };
  world.fail('cart', 'web');
  world.blame({ kind: 'Unavailable', isFact: true });
  await world.pass(5);
  return world.state.incidents()[0]!;
};

it.each([
  [true, expect.stringMatching(/^stock-/)],
  [false, undefined],
])('names only a pod of its subject; that has pods: %s', async (hasPods, pod) => {
  const { spec, status } = await withStockDown(hasPods);
  expect([spec.subject.workload.name, spec.subject.pod?.name, status?.current?.pod.name]).toEqual([
    'stock',
    pod,
    pod,
  ]);
  expect(status?.diagnosis?.impact).toMatchObject({ workload: 'web', severity: 400 });
  expect(status?.summary?.impact).toMatch(/web .*40 %/);
  expect(`${status?.summary?.cause} ${status?.cause?.summary}`).not.toContain('%');
});
