// SPDX-License-Identifier: Apache-2.0
// A rollout gets no further, while the previous pods serve.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { BAD, RevertStage, WEB } from './revert-stage.ts';

const policy = {
  triggers: [
    { name: 'outage', unavailable: {} },
    { name: 'crashes', crashLoop: {} },
    { name: 'release', rolloutRegression: {} },
  ],
  actions: [
    { name: 'back', rollback: { startupGrace: '3m' } },
    { name: 'undo', revert: { healthyFor: '20s' } },
  ],
};
const SETTING = { env: [{ name: 'PORT', value: BAD }] };
const isBad = (spec: Json): boolean => JSON.stringify(spec).includes(BAD);

const stalled = async (how: 'exit' | 'hang', container: object, seconds = 100) => {
  const stage = await RevertStage.healthy({ policy });
  if (how === 'exit') stage.crashes = isBad;
  else stage.startS = (spec) => (isBad(spec) ? 9_000 : 3);
  const template = structuredClone(stage.cluster.templateOf('web'));
  Object.assign(template.spec.containers[0], container);
  stage.cluster.edit('web', { template }, 'helm');
  return stage.run(seconds, () => stage.action);
};

it.each(['exit', 'hang'] as const)('asks to undo a setting with which pods %s', async (how) => {
  const stage = await stalled(how, SETTING);
  expect([stage.action?.phase, stage.changed]).toEqual(['AwaitingApproval', []]);
  await stage.decide();
  expect([stage.action.phase, isBad(stage.cluster.templateOf('web'))]).toEqual([
    'Succeeded',
    false,
  ]);
});

it('asks to undo a port that the liveness probe does not follow', async () => {
  const stage = await stalled('hang', { args: [BAD], livenessProbe: { periodSeconds: 10 } }, 170);
  expect([stage.action?.phase, stage.changed]).toEqual(['AwaitingApproval', []]);
});

it('asks to undo the mount of a ConfigMap that does not exist', async () => {
  const stage = await RevertStage.healthy({ policy });
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.volumes = [{ name: 'conf', configMap: { name: BAD } }];
  stage.cluster.edit('web', { template }, 'helm');
  const newPod = () => stage.cluster.podsOf('web').find(({ object }) => isBad(object.spec));
  await stage.run(5, newPod);
  // That keeps it in ContainerCreating too.
  newPod()!.lacksNetwork = () => true;
  stage.server.put({ group: '', resource: 'events' }, {
    metadata: WEB,
    involvedObject: { uid: newPod()!.object.metadata.uid },
    reason: 'FailedMount',
    message: `MountVolume.SetUp failed for volume "conf" : configmap "${BAD}" not found`,
    lastTimestamp: new Date(stage.clock.wallMs()).toISOString(),
  } as Json);
  await stage.run(100, () => stage.action);
  expect(stage.action?.phase, stage.incident.message).toBe('AwaitingApproval');
});

it('still rolls back automatically if nobody responds', async () => {
  const stage = await stalled('exit', SETTING);
  await stage.run(400, () => stage.changed.length > 0);
  await stage.run(30);
  expect(
    stage.records.map(({ spec, status }) => [...Object.keys(spec.action), 'actedAt' in status]),
  ).toEqual([
    ['rollback', false],
    ['rollback', true],
  ]);
  expect(stage.records[0].status.phase).toBe('Blocked');
});

it.each([
  ['a new image', { ...SETTING, image: 'web:2' }],
  ['a startup probe', { ...SETTING, startupProbe: { failureThreshold: 30 } }],
])('gives %s its time to start', async (_, container) => {
  expect((await stalled('hang', container)).records).toEqual([]);
});
