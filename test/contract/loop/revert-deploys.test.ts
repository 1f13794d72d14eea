// SPDX-License-Identifier: Apache-2.0
// Reverts beside the ways in which charts and other tools change configuration.
import { expect, it } from 'vitest';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { BAD, GOOD, MAPS, RevertStage, SERVICES, WEB } from './revert-stage.ts';

const deploy = (stage: RevertStage, manager: string, change: (template: Json) => unknown): void => {
  const { template } = stage.get(DEPLOYMENTS).spec;
  change(template);
  stage.cluster.edit('web', { template }, manager);
};

const containerOf = (stage: RevertStage): Json =>
  stage.get(DEPLOYMENTS).spec.template.spec.containers[0];

const expectHealed = async (stage: RevertStage): Promise<void> => {
  await (await stage.asked()).decide();
  expect(
    stage.records.map(({ spec, status }) => `${spec.step.name} ${status.phase}`),
    stage.incident.message,
  ).toEqual(['undo Succeeded']);
  expect(stage.get(MAPS).data.URL).toBe(GOOD);
};

it('undoes an image together with the setting that the previous image cannot read', async () => {
  const stage = await RevertStage.healthy();
  stage.edit({ URL: BAD }, 'helm');
  deploy(stage, 'helm', ({ spec }) => Object.assign(spec.containers[0], { image: 'web:2' }));
  await expectHealed(stage);
  expect(containerOf(stage).image).toBe('web:1');
});

it('brings back a pruned ConfigMap together with the template that names it', async () => {
  const stage = await RevertStage.healthy();
  stage.server.put(MAPS, { metadata: { ...WEB, name: 'web-5f2c' }, data: { URL: BAD } } as Json);
  deploy(stage, 'helm', ({ spec }) =>
    Object.assign(spec.containers[0].envFrom[0].configMapRef, { name: 'web-5f2c' }),
  );
  stage.server.remove(MAPS, WEB);
  await expectHealed(stage);
  expect(containerOf(stage).envFrom).toEqual([{ configMapRef: { name: 'web' } }]);
  expect(stage.incident.changes).toContainEqual(
    expect.objectContaining({ kind: 'Deployment', suspect: true }),
  );
});

it('is not disturbed by Reloader, which sets a variable after each edit', async () => {
  const stage = await RevertStage.healthy();
  const reload = () => {
    const env = [
      { name: 'STAKATER_WEB_CONFIGMAP', value: String(stage.get(MAPS).data.URL.length) },
    ];
    deploy(stage, 'Reloader', ({ spec }) => Object.assign(spec.containers[0], { env }));
  };
  stage.edit({ URL: BAD });
  reload();
  stage.afterWrite = ({ resource }) => void (resource === 'configmaps' && reload());
  await expectHealed(stage);
});

it('undoes a release whose Ready pods have lost a label that the Service selects', async () => {
  const stage = await RevertStage.healthy();
  const label = (tier: string) =>
    deploy(stage, 'helm', ({ metadata }) => Object.assign(metadata.labels, { tier }));
  label('front');
  await stage.run(30);
  stage.server.update(SERVICES, WEB, ({ spec }) => Object.assign(spec.selector, { tier: 'front' }));
  await stage.run(660);
  label('frontend');
  await expectHealed(stage);
  expect(stage.get(DEPLOYMENTS).spec.template.metadata.labels.tier).toBe('front');
});

it('leaves a selector alone that names one pod, as a failover script writes it', async () => {
  const stage = await RevertStage.healthy();
  const selector = { 'statefulset.kubernetes.io/pod-name': 'web-1' };
  stage.server.update(SERVICES, WEB, ({ spec }) => Object.assign(spec.selector, selector));
  await stage.run(60);
  expect([stage.records, stage.incident.reason]).toEqual([[], 'OwnedByController']);
});

it.each([undefined, 'Refuse'])(
  'asks to stop the only pod first, with `fewReplicas: %s`',
  async (fewReplicas) => {
    const stage = await RevertStage.healthy({
      revert: { fewReplicas },
      strategy: { type: 'Recreate' },
      adjust: ({ spec }: Json) => Object.assign(spec, { replicas: 1 }),
    });
    stage.select('wbe');
    deploy(stage, 'helm', ({ spec }) => Object.assign(spec.containers[0], { image: 'web:2' }));
    await stage.run(90, () => stage.incident?.reason === 'AwaitingApproval');
    expect(stage.incident.reason).toBe('AwaitingApproval');
  },
);
