// SPDX-License-Identifier: Apache-2.0
/** What differs on managed clusters: their admission plugins and their container runtimes. */
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { census, freeze, trialStage } from './trial-stage.ts';

it('asks to try a restart by an eviction where a pod cannot be detached', async () => {
  const stage = await trialStage({ step: { automatic: 'WhenNotReady' } });
  stage.isDenied = ({ verb, resource }) => verb === 'patch' && resource === 'pods';
  const old = freeze(stage);
  await stage.asked();
  expect(stage.records).toMatchObject([
    { spec: { mode: 'Approve', intents: [{ verb: 'evict' }] } },
  ]);
  await stage.decide();
  expect(census(stage, old)).toEqual({ old: 0, new: 2, detached: 0 });
});
