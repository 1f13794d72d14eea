// SPDX-License-Identifier: Apache-2.0
/** What differs on managed clusters: their admission plugins and their container runtimes. */
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { census, freeze, trialStage } from './trial-stage.ts';

it('asks to try a restart by an eviction where a pod cannot be detached', async () => {
  const stage = await trialStage();
  stage.isDenied = ({ verb, resource }) => verb === 'patch' && resource === 'pods';
  const old = freeze(stage);
  await stage.asked();
  expect(stage.records).toMatchObject([
    { spec: { mode: 'Approve', intents: [{ verb: 'evict' }] } },
  ]);
  await stage.decide();
  expect(census(stage, old)).toEqual({ old: 0, new: 2, detached: 0 });
});

it.each([
  [137, ['Succeeded']],
  [143, []],
])('tries more memory for an Error with exit code %d: %j', async (code, phases) => {
  const stage = await trialStage({
    adjust: ({ spec }: Json) =>
      Object.assign(spec.template.spec.containers[0].resources.limits, { cpu: '500m' }),
    policy: { actions: [{ name: 'more', raiseLimit: {} }] },
  });
  stage.telemetry = () => {
    for (const pod of stage.cluster.podsOf('web')) {
      const ranMs = stage.clock.wallMs() - (pod.process?.startedMs ?? Infinity);
      if (pod.limits.memory === '256Mi' && ranMs >= 8_000) pod.kill('Error', code);
    }
    return [];
  };
  if ((await stage.asked()).action) await stage.decide();
  expect(stage.records.map(({ status }) => status.phase)).toEqual(phases);
});
