// SPDX-License-Identifier: Apache-2.0
// Whatever comes after a bad release, the way back leads to the last healthy version. The approver agrees to everything.

import { describe, expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { WEB } from './revert-stage.ts';
import { type Response, trialStage, withTraffic } from './trial-stage.ts';

const BACK = { name: 'back', rollback: {} };
const undo = (more = {}) => ({ name: 'undo', revert: { healthyFor: '20s', ...more } });
const RECREATE = { type: 'Recreate' };
const imageOf = ({ spec }: Json): string => spec.containers[0].image;

/** Every image but the first and the ninth answers with `fault`. */
const serving = async ({ actions = [BACK], spec, fault, policy, ...options }: Json = {}) => {
  const stage = await trialStage({
    ...options,
    others: ['front'],
    policy: { actions, ...policy },
    adjust: (workload: Json) => {
      const { template } = Object.assign(workload.spec, spec);
      template.spec.containers[0].envFrom.push({ secretRef: { name: 'login' } });
      template.metadata.annotations = { 'checksum/secret': '1' };
    },
  });
  const { cluster, server, clock } = stage;
  (await withTraffic(stage)).respond = ({ object }): Response =>
    /:[19]/.test(imageOf(object)) ? {} : (fault?.(clock.wallMs()) ?? { thrown: 'no price' });
  const deploy = (version: number, manager = 'kubectl-set', checksum = '1'): void => {
    const template = structuredClone(cluster.templateOf('web'));
    template.spec.containers[0].image = `web:${version}`;
    template.metadata.annotations['checksum/secret'] = checksum;
    if (manager !== 'helm') cluster.edit('web', { template }, manager);
    else helmApply(cluster, { kind: 'Deployment', metadata: WEB, spec: { template } });
  };
  const isBack = () => cluster.podsOf('web').every(({ object }) => imageOf(object) === 'web:1');
  /** Returns the actions that were carried out, and the image that they have led to. */
  const outcome = async (seconds = 180) => {
    const asked = new Set<string>();
    await stage.run(3);
    await stage.run(seconds, () => {
      for (const record of stage.records)
        if (record.status?.phase === 'AwaitingApproval' && !asked.has(record.metadata.uid)) {
          asked.add(record.metadata.uid);
          say(server, record);
        }
      return isBack();
    });
    return [
      ...stage.records
        .filter(({ status }) => status?.actedAt)
        .map(({ spec: { step, mode } }) => `${step.name} ${mode}`),
      imageOf(cluster.templateOf('web')),
    ];
  };
  return { stage, deploy, outcome };
};

describe.each([
  ['with its history', {}, 'back Approve'],
  ['without', { actions: [BACK, undo()], spec: { revisionHistoryLimit: 0 } }, 'undo Approve'],
])('a bad release, %s', (_, options, action) => {
  const released = async (seconds: number) => {
    const world = await serving({ ...options, policy: { mode: 'Approve' } });
    world.deploy(2);
    await world.stage.run(seconds);
    return world;
  };

  it.each(ofLength([12], [12, 90]))(
    'is undone after a restart and a scaling %i s later',
    async (seconds) => {
      const { stage, outcome } = await released(seconds);
      stage.restartPods();
      stage.cluster.edit('web', { replicas: 3 }, 'kubectl');
      expect(await outcome()).toEqual([action, 'web:1']);
    },
  );

  it.each(ofLength([70], [12, 70, 240]))(
    'is undone with a second one %i s later',
    async (seconds) => {
      const { deploy, outcome } = await released(seconds);
      deploy(3);
      expect(await outcome()).toEqual([action, 'web:1']);
    },
  );

  it('stays if it ran a migration, although the second one did not', async () => {
    const { stage, deploy, outcome } = await released(0);
    const spec = { template: { spec: { containers: [{ image: 'web:2' }] } } };
    const metadata = { ...WEB, name: 'web-migrate' };
    stage.server.put({ group: 'batch', resource: 'jobs' }, { metadata, spec });
    await stage.run(90);
    deploy(3);
    expect([...(await outcome(120)), stage.incident.reason]).toEqual(['web:3', 'NoWayBack']);
  });
});

it.each(ofLength([undefined], [RECREATE, undefined]))(
  'goes back past a crashing release and its restart, with %j',
  async (strategy) => {
    const stage = await trialStage({ strategy, policy: { mode: 'Approve', actions: [BACK] } });
    stage.crashes = (spec) => imageOf({ spec }) !== 'web:1';
    const template = structuredClone(stage.cluster.templateOf('web'));
    template.spec.containers[0].image = 'web:2';
    stage.cluster.edit('web', { template }, 'kubectl-set');
    (await stage.run(100)).restartPods();
    await stage.run(180, () => stage.records[1]?.status);
    expect(stage.action.phase, stage.incident.message).toBe('AwaitingApproval');
    say(stage.server, stage.records[1]);
    await stage.run(5);
    expect(imageOf(stage.cluster.templateOf('web'))).toBe('web:1');
  },
);

it('goes back past a slow release and its restart', async () => {
  const { stage, deploy, outcome } = await serving({
    fault: () => ({ ms: 900 }),
    policy: { mode: 'Approve' },
  });
  deploy(2);
  (await stage.run(70)).restartPods();
  expect(await outcome(240), stage.incident.message).toEqual(['back Approve', 'web:1']);
});

it('leaves a release from Git to `revert` after a restart', async () => {
  const actions = [BACK, undo({ git: 'Override' })];
  const { stage, deploy, outcome } = await serving({ actions, policy: { mode: 'Approve' } });
  deploy(2, 'kustomize-controller');
  (await stage.run(70)).restartPods();
  expect(await outcome(), stage.incident.message).toEqual(['undo Approve', 'web:1']);
});

it('says that two bad releases from Git have to be reverted there', async () => {
  const { stage, deploy } = await serving({ actions: [BACK, undo()] });
  deploy(2, 'kustomize-controller');
  await stage.run(70);
  deploy(3, 'kustomize-controller');
  expect((await stage.run(120)).incident.reason).toBe('OwnedByGit');
});

it('leaves a second release alone that has fixed the first', async () => {
  const { stage, deploy, outcome } = await serving({ policy: { mode: 'Approve' } });
  deploy(2);
  await stage.run(70);
  deploy(9);
  expect(await outcome(120)).toEqual(['web:9']);
});

it.each(ofLength([60], [15, 60]))(
  'asks when the image that it has rolled back is deployed again %i s later',
  async (seconds) => {
    const verify = { initialDelay: '5s', window: '10m', interval: '30s' };
    const { stage, deploy, outcome } = await serving({ policy: { verify } });
    deploy(2);
    await outcome();
    await stage.run(seconds);
    deploy(2);
    expect(await outcome()).toEqual(['back Auto', 'back Approve', 'web:1']);
  },
);

describe('Ready pods that have to stop first', () => {
  const some = (ms: number) => (ms % 2_000 === 0 ? { thrown: 'no price' } : {});

  it.each([
    ['all requests fail', { replicas: 3 }, ['back Approve', 'web:1']],
    ['`minHealthy` is set', { policy: { safety: { minHealthy: 1 } } }, ['web:2']],
    ['half of the requests work', { fault: some, actions: [BACK] }, ['back Approve', 'web:1']],
    ['most requests work', { fault: (ms: number) => some(ms / 2) }, ['back Approve', 'web:1']],
    [
      'half of them work, and `revert` is enabled',
      { fault: some, actions: [BACK, undo()] },
      ['back Approve', 'web:1'],
    ],
  ])('if %s', async (_, options, expected) => {
    const { stage, deploy, outcome } = await serving({
      replicas: 1,
      strategy: RECREATE,
      ...options,
    });
    deploy(2);
    await stage.run(10);
    expect(await outcome(60)).toEqual(expected);
    expect(stage.incident.diagnosis.release.check).not.toBe('OtherChange');
  });
});

describe('a login that is refused after an upgrade', () => {
  const fault = () => ({ sql: 'password authentication failed for user "web"' });

  it.each([[[BACK]], [[BACK, undo()]]])('gets no old image from %j', async (actions) => {
    const { stage, deploy, outcome } = await serving({ actions, fault });
    deploy(2, 'helm', '2');
    expect(await outcome(120)).toEqual(['web:2']);
    expect(stage.incident.message).toContain('Secret login');
    expect(stage.incident.manualStep.command).toContain('helm rollback');
  });

  it('is rolled back if a checksum shows that the Secret is the same', async () => {
    const { deploy, outcome } = await serving({ fault });
    deploy(2, 'helm');
    expect((await outcome()).at(-1)).toBe('web:1');
  });
});
