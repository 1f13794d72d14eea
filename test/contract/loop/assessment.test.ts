// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { ours, RevertStage } from './revert-stage.ts';

const suspectsIn = ({ incident }: RevertStage) =>
  incident?.changes?.filter(({ suspect }: Json) => suspect).map(({ kind }: Json) => kind);

const isStatusWrite = ({ resource, subresource }: ApiRequest): boolean =>
  resource === 'incidents' && subresource === 'status';

const releaseBadImage = (stage: RevertStage): void => {
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  stage.crashes = ({ containers }) => containers[0].image === 'web:2';
  stage.cluster.edit('web', { template }, 'kubectl-set');
};

it('shows the suspect before it asks, in the same pass, and a new leader goes on from there', async () => {
  const stage = await RevertStage.healthy();
  const shown: unknown[] = [];
  stage.afterWrite = ({ verb, resource }) => {
    if (verb === 'create' && resource === 'healingactions') shown.push(suspectsIn(stage));
  };
  stage.select('wbe');
  await stage.run(120, () => suspectsIn(stage)?.length);
  expect(shown).toEqual([['Service']]);
  const { changes, diagnosis } = (await stage.asked()).incident;
  stage.kill();
  await stage.run(30);
  expect(stage.incident).toMatchObject({ changes, diagnosis: { cause: diagnosis.cause } });
  await stage.decide();
  expect([stage.changed, stage.incident.outcome]).toEqual([['services'], 'Healed']);
  stage.kill();
});

it('reverts nothing that the status cannot show, and takes no suspect from it', async () => {
  const stage = await RevertStage.healthy();
  stage.isDenied = isStatusWrite;
  stage.select('wbe');
  await stage.run(60);
  expect(stage.records).toEqual([]);
  stage.isDenied = () => false;
  const { changes } = (await stage.asked()).incident;
  const [{ metadata }] = stage.server.peek(ours('incidents')) as [Json];
  stage.server.update(ours('incidents'), metadata, ({ status }: Json) => {
    status.changes.push({ ...changes[0], name: 'other' });
  });
  await stage.run(5);
  expect(suspectsIn(stage)).toEqual(['Service']);
  stage.kill();
});

it('rolls a bad release back although no status can be written', async () => {
  const stage = await RevertStage.healthy();
  stage.isDenied = isStatusWrite;
  releaseBadImage(stage);
  await stage.run(180, () => stage.changed.length);
  expect(stage.changed).toEqual(['deployments']);
  stage.kill();
});
