// SPDX-License-Identifier: Apache-2.0
// A StatefulSet with `OnDelete` gets a bad deploy, and its owner deletes one pod to apply it.
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { BAD, GOOD, MAPS, RevertStage } from './revert-stage.ts';

const deployed = async (replicas: number, change: (stage: RevertStage, template: Json) => void) => {
  const stage = await RevertStage.healthy({
    adjust: (web: Json) => {
      const { selector, template } = web.spec;
      template.spec.volumes = [];
      const volumeClaimTemplates = [{ metadata: { name: 'data' } }];
      const updateStrategy = { type: 'OnDelete' };
      web.kind = 'StatefulSet';
      web.spec = { replicas, selector, template, updateStrategy, volumeClaimTemplates };
    },
  });
  stage.crashes = (spec) => JSON.stringify([spec, stage.get(MAPS).data]).includes(BAD);
  const template = structuredClone(stage.cluster.templateOf('web'));
  change(stage, template);
  stage.cluster.edit('web', { template }, 'helm');
  await stage.run(3);
  stage.server.remove(PODS, { namespace: 'shop', name: `web-${replicas - 1}` });
  return stage;
};

const evicted = ({ writes }: RevertStage) =>
  writes.filter(({ subresource }) => subresource === 'eviction').map(({ name }) => name);

const setting = (stage: RevertStage): void => stage.edit({ URL: BAD }, 'helm');
const chart = (stage: RevertStage, { metadata }: Json): void => {
  setting(stage);
  metadata.labels['helm.sh/chart'] = 'web-2';
};
const variable = (_: RevertStage, { spec }: Json): void => {
  spec.containers[0].env = [{ name: 'PORT', value: BAD }];
};

it.each([
  ['a ConfigMap and a label', 1, chart],
  ['a ConfigMap', 1, setting],
  ['a variable', 1, variable],
  ['a variable', 3, variable],
])('asks to undo %s, and replaces only the stuck one of %i pods', async (_, replicas, change) => {
  const stage = await (await deployed(replicas, change)).asked();
  expect([stage.action?.phase, stage.changed], stage.incident?.message).toEqual([
    'AwaitingApproval',
    [],
  ]);
  await stage.decide();
  expect(
    [stage.records.map(({ status }) => status.phase), evicted(stage), stage.get(MAPS).data.URL],
    stage.action.message,
  ).toEqual([['Succeeded'], [`web-${replicas - 1}`], GOOD]);
});

it('leaves a sound deploy alone, though most pods keep the previous template', async () => {
  const stage = await deployed(3, (_, { spec }) => {
    spec.containers[0].image = 'web:2';
  });
  expect((await stage.run(120)).records).toEqual([]);
});
