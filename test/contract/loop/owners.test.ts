// SPDX-License-Identifier: Apache-2.0
/** Tools that put their values back. */
import { expect, it } from 'vitest';
import { workloadAsOwner } from '../../../src/kubernetes/objects/replica-owner.ts';
import { say } from '../../model/people.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { BAD, GOOD, MAPS, ours, RevertStage, WEB } from './revert-stage.ts';

const policy = { safety: { cooldown: { perTarget: '10s', perAction: '1s' } } };
const results = ({ records }: RevertStage) =>
  records.map(
    ({ spec, status }) => `${spec.step.name} ${status.finishedAt ? status.reason : status.phase}`,
  );

const outcomes = ({ server }: RevertStage) =>
  server.peek(ours('incidents')).map(({ status }) => status.outcome ?? status.state);

const released = async (manager: string) => {
  const stage = await RevertStage.healthy({ policy });
  stage.crashes = ({ containers }: Json) => containers[0].image !== 'web:1';
  const deploy = (image: string) => {
    const template = structuredClone(stage.cluster.templateOf('web'));
    template.spec.containers[0].image = image;
    stage.cluster.edit('web', { template }, manager);
  };
  deploy('web:2');
  await stage.run(180, () => stage.action?.actedAt || stage.incident?.reason === 'OwnedByGit');
  return { stage, deploy };
};

it('leaves a release of Config Sync to Git', async () => {
  const { stage } = await released('configsync.gke.io');
  await stage.run(30);
  expect([stage.records, stage.incident.reason]).toEqual([[], 'OwnedByGit']);
  expect(stage.incident.message).toContain('Config Sync');
});

it('rolls back a release of Fleet, and names Fleet if it corrects that', async () => {
  const { stage, deploy } = await released('fleetagent');
  expect(stage.cluster.templateOf('web').spec.containers[0].image).toBe('web:1');
  deploy('web:2');
  expect(results(await stage.run(10))).toEqual(['back OwnedByController']);
  expect(stage.action.message).toContain('Fleet');
});

it.each([
  ['configsync.gke.io', 'Config Sync'],
  ['fleetagent', null],
])('leaves the replicas that %s has set to %s', (manager, tool) => {
  const fieldsV1 = { 'f:spec': { 'f:replicas': {} } };
  const raw = { metadata: { managedFields: [{ manager, fieldsV1 }] }, spec: { replicas: 3 } };
  const place = { ...DEPLOYMENTS, ...WEB, version: 'v1' };
  expect(workloadAsOwner(raw, place, 3).managedBy).toBe(tool);
});

it.each([0, 12])(
  'stops a rollback that is overwritten after %i s, and asks only about a later deploy',
  async (seconds) => {
    const { stage, deploy } = await released('syncer');
    await stage.run(seconds);
    deploy('web:2');
    await stage.run(10);
    expect(results(stage)).toEqual(['back OwnedByController']);
    await stage.run(120);
    expect(results(stage)).toEqual(['back OwnedByController']);
    expect(stage.incident.message).toContain('syncer restored');
    expect(outcomes(stage)).toEqual(['Escalated']);
    deploy('web:3');
    expect((await stage.asked()).action.phase, stage.incident.message).toBe('AwaitingApproval');
  },
);

it.each([0, 12])('stops a revert whose ConfigMap is overwritten after %i s', async (seconds) => {
  const stage = await (await RevertStage.healthy({ policy })).misconfigure(BAD, 'syncer');
  say(stage.server, stage.records[0]);
  await stage.run(30, () => stage.get(MAPS).data.URL === GOOD);
  (await stage.run(seconds)).edit({ URL: BAD }, 'syncer');
  (await stage.run(20)).restartPods();
  await stage.run(180);
  expect(results(stage)).toEqual(['undo OwnedByController']);
  expect(stage.action.message).toContain('syncer');
  expect((await stage.misconfigure('other', 'syncer')).action.phase, stage.incident.message).toBe(
    'AwaitingApproval',
  );
});

it('credits the deploy that follows an overwritten rollback', async () => {
  const { stage, deploy } = await released('syncer');
  await stage.run(12);
  deploy('web:2');
  await stage.run(40);
  deploy('web:1');
  expect(outcomes(await stage.run(60))).toEqual(['FixedBySomeone']);
});

it('credits nobody if the pods have not read an overwritten ConfigMap', async () => {
  const stage = await (await RevertStage.healthy({ policy })).misconfigure(BAD, 'syncer');
  say(stage.server, stage.records[0]);
  await stage.run(30, () => stage.get(MAPS).data.URL === GOOD);
  (await stage.run(26)).edit({ URL: BAD }, 'syncer');
  expect(outcomes(await stage.run(120))).toEqual(['Escalated']);
  expect(outcomes(await stage.run(220))).toEqual(['NoLongerObserved']);
});

it('takes the first overwrite by Helm for a deploy, and the second for a loop', async () => {
  const { stage, deploy } = await released('helm');
  await stage.run(5);
  deploy('web:2');
  await stage.run(400, () => stage.records[1]?.status);
  say(stage.server, stage.records[1]);
  await (await stage.run(60, () => stage.action.actedAt)).run(5);
  deploy('web:2');
  await stage.run(15);
  expect(stage.records.map(({ status }) => status.reason === 'OwnedByController')).toEqual([
    false,
    true,
  ]);
});

it.each([0, 12])(
  'after an overwrite at %i s and a restart of the operator, asks only about the next deploy',
  async (seconds) => {
    const { stage, deploy } = await released('syncer');
    await stage.run(seconds);
    deploy('web:2');
    (await stage.run(130)).kill();
    expect(results(await stage.run(90))).toEqual(['back OwnedByController']);
    deploy('web:3');
    expect((await stage.asked()).action.phase, stage.incident.message).toBe('AwaitingApproval');
  },
);
