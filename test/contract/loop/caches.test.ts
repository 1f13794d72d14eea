// SPDX-License-Identifier: Apache-2.0
/** Memory that levels off just below the limit, and leaks that look the same until then. */
import { expect, it } from 'vitest';
import { EXPECTED_MEMORY } from '../../../src/base/domain/cluster/marks.ts';
import { ofLength } from '../../length.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { Dice } from '../../soak/dice.ts';
import { leakStage } from './leak-stage.ts';

/** A cache fills ever more slowly, because ever more requests hit it. */
const slowing = (top: number) => (ageS: number) =>
  0.2 + (top - 0.2) * Math.min(1, 1.25 * (1 - Math.exp(-ageS / 250)));
const emptied = (ageS: number) => 0.2 + (0.7 * (ageS % 420)) / 420;

it.each([
  ['a pod that fills ever more slowly', { replicas: 1, shareAt: slowing(0.96) }],
  ['a pod that empties it when full', { replicas: 1, shareAt: emptied }],
  [
    'a pod that needs approval',
    { replicas: 1, top: 0.93, fullS: 800, policy: { mode: 'Approve' } },
  ],
  ['the only pod', { replicas: 1, top: 0.9 }],
  ['three pods', { replicas: 3, top: 0.92 }],
])('restarts a cache in %s at most once for each', async (_, options) => {
  const { stage, until } = await leakStage(options);
  const { evictions, kills } = await until(2 * ('fullS' in options ? options.fullS : 480));
  expect(evictions).toBeLessThanOrEqual(options.replicas);
  expect(kills).toBe(0);
  expect(stage.incident).toMatchObject({ state: 'Resolved', reason: 'SignalCleared' });
  expect(stage.incident.needsCodeFixSince).toBeUndefined();
  expect(stage.cluster.podsOf('web')).toHaveLength(options.replicas);
});

it('replaces a leak in time that is tested beside a spare', async () => {
  const { stage, until } = await leakStage({ replicas: 2 });
  expect(await until(1_000)).toMatchObject({ evictions: 4, kills: 0 });
  expect(stage.incident.summary.todo).toContain(EXPECTED_MEMORY);
});

it.each(ofLength([1, 2, 3], [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]))(
  'keeps no pod beside a spare whose peaks only the previous pod has shown (seed %i)',
  async (seed) => {
    const dice = new Dice(seed);
    const sampleS = [10, 15, 30][seed % 3]!;
    const [fullS, peakShare] = [dice.whole(560, 720), dice.between(0.07, 0.12)];
    const shareAt = (ageS: number, { nowS, podIndex }: Json) => {
      // Each sample of a later pod is taken right after a garbage collection.
      const periodS = podIndex === 0 ? 1.4 * sampleS : sampleS;
      return 0.2 + (0.8 * ageS) / fullS + (peakShare * (nowS % periodS)) / periodS;
    };
    const { stage, until } = await leakStage({ replicas: 1, sampleS, shareAt });
    await until(fullS);
    let longestWaitS = 0;
    let waitS = 0;
    await stage.run(fullS, () => {
      const ready = stage.cluster.podsOf('web').filter(({ isEndpoint }) => isEndpoint);
      waitS = ready.length > 1 ? waitS + 1 : 0;
      longestWaitS = Math.max(longestWaitS, waitS);
    });
    expect(stage.records.length).toBeGreaterThan(1);
    expect(longestWaitS).toBeLessThan(5);
  },
);

// With a sample a minute, neither can be told from the other before the restart is due.
it.each([
  { what: 'a cache', top: 0.93, kills: 0, actsAgain: false },
  { what: 'a leak', top: Infinity, kills: 1, actsAgain: true },
])('asks after five restarts of $what without proof', async ({ top, kills, actsAgain }) => {
  const { stage, until } = await leakStage({ replicas: 1, sampleS: 60, top, approves: false });
  expect(await until(4_200)).toMatchObject({ kills, requests: 1 });
  const reasons = stage.records.flatMap(({ spec }) => spec.approvalCase?.reasons ?? []);
  expect(reasons).toEqual(['EarlierFix']);
  const { evictions } = await until(4_200);
  expect(evictions).toBeGreaterThanOrEqual(5);
  expect(evictions > 5).toBe(actsAgain);
});

it('evicts the pod beside its spare when the operator restarts', async () => {
  const { stage, until } = await leakStage({ replicas: 1 });
  expect(await until(780)).toMatchObject({ evictions: 1 });
  stage.kill();
  expect(await until(800)).toMatchObject({ evictions: 2, kills: 0 });
});

it('does not restart below the memory that the pod announces', async () => {
  const adjust = ({ spec }: Json) =>
    Object.assign(spec.template.metadata, { annotations: { [EXPECTED_MEMORY]: '240Mi' } });
  const { until } = await leakStage({ replicas: 1, top: 0.93, adjust });
  expect(await until(500)).toMatchObject({ evictions: 0 });
});

it('remembers a plateau across a restart of the operator, until a kill refutes it', async () => {
  const { stage, until } = await leakStage({ replicas: 2, top: 0.9 });
  await until(600);
  const { length } = stage.records;
  stage.kill({ savesCheckpoint: true });
  await until(850);
  expect(stage.records).toHaveLength(length);
  stage.cluster.podsOf('web')[0]!.kill('OOMKilled', 137);
  await until(1_260);
  expect(stage.records.length).toBeGreaterThan(length);
});
