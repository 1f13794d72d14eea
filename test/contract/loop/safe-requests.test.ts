// SPDX-License-Identifier: Apache-2.0
// Approvers agree to nearly everything, so what would do harm is not asked for.
import { describe, expect, it } from 'vitest';
import { factsOf } from '../../../src/control/incidents/text/facts.ts';
import { todoOf } from '../../../src/control/incidents/text/todo.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { say } from '../../model/people.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { BAD, GOOD, MAPS, ours, RevertStage, WEB } from './revert-stage.ts';

const annotations = {
  'meta.helm.sh/release-name': 'store',
  'meta.helm.sh/release-namespace': 'shop',
};
const ROLLBACK = 'helm rollback store REVISION -n shop';
const JOBS = { group: 'batch', resource: 'jobs' };
const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];

const chart = ({ hasWorker, ...options }: Json = {}) =>
  RevertStage.healthy({
    metadata: { annotations },
    adjust: (web: Json, server: RevertStage['server']) => {
      web.metadata = { ...web.metadata, annotations };
      web.spec.template.metadata.annotations = { 'checksum/config': 'good' };
      const worker = JSON.parse(JSON.stringify(web).replaceAll('"app":"web"', '"app":"worker"'));
      if (hasWorker)
        server.put(DEPLOYMENTS, { ...worker, metadata: { ...worker.metadata, name: 'worker' } });
    },
    ...options,
  });

const release = (
  { cluster }: RevertStage,
  name: string,
  image: string,
  sums: object = {},
): void => {
  const template = structuredClone(cluster.templateOf(name));
  template.spec.containers[0].image = image;
  template.metadata.annotations = { ...template.metadata.annotations, ...sums };
  cluster.edit(name, { template }, 'helm');
};

const upgrade = (
  stage: RevertStage,
  image = 'web:1',
  sums: object = { 'checksum/config': 'bad' },
) => {
  stage.edit({ URL: BAD }, 'helm');
  for (const { metadata } of stage.server.peek(DEPLOYMENTS))
    release(stage, metadata.name, image, sums);
  return stage.asked();
};

const sumsOf = (stage: RevertStage) => stage.cluster.templateOf('web').metadata.annotations;
const uidsOf = (stage: RevertStage) =>
  stage.cluster.podsOf('web').map(({ object }) => object.metadata.uid);
const phasesOf = (stage: RevertStage) => stage.records.map(({ status }) => status.phase);
const commandsOf = ({ server, clock }: RevertStage) =>
  todoOf(
    factsOf(server.peek(ours('incidents')).at(-1) as Json, []),
    { nowMs: clock.wallMs(), medium: 'message' },
    '',
  ).commands;
const pathsOf = (stage: RevertStage) =>
  stage.records[0].spec.revert.fields.map(({ path }: Json) => path);

it('names an earlier edit that it undoes, and keeps a rotated password', async () => {
  const stage = await RevertStage.healthy();
  stage.edit({ DB_PASSWORD: 'rotated', LOG: 'b' });
  await (await (await stage.run(120)).misconfigure()).decide();
  expect(stage.get(MAPS).data).toEqual({ URL: GOOD, LOG: 'a', DB_PASSWORD: 'rotated' });
  expect(pathsOf(stage)).toEqual(['data.LOG', 'data.URL']);
  expect(stage.records[0].spec.approvalReason).toContain('data.LOG, data.URL');
});

describe('a deploy with a bad setting', () => {
  it('and a new image is left to Helm, with no healthy version', async () => {
    const options = { hasWorker: true, revert: { healthyFor: '1h' } };
    const stage = await upgrade(await chart(options), 'web:2');
    expect(stage.records.map(({ spec }) => spec.revert.helm.release)).toEqual(['store']);
    stage.kill();
    // The new operator may plan other restarts and so ask again, but never for a half of the release.
    await stage.run(60);
    expect(stage.records.filter(({ spec }) => !spec.revert?.helm)).toEqual([]);
    expect([stage.action.phase, stage.changed]).toEqual(['AwaitingApproval', []]);
  });

  it.each([
    ['web:2', {}],
    ['web:1', undefined],
  ])(
    'is undone for two Deployments by one request, with %s and the checksums %j',
    async (image, sums) => {
      const stage = await chart({ hasWorker: true });
      const templates = () => ['web', 'worker'].map((name) => stage.cluster.templateOf(name));
      const before = structuredClone(templates());
      await (await (await upgrade(stage, image, sums)).run(20)).decide();
      expect([phasesOf(stage), templates()], stage.incident.message).toEqual([
        ['Succeeded'],
        before,
      ]);
    },
  );

  it('and a new image is undone as a whole where it can be', async () => {
    const stage = await upgrade(await chart(), 'web:2');
    await stage.decide();
    expect(phasesOf(stage)).toEqual(['Succeeded']);
    expect(pathsOf(stage)).toEqual([
      'data.URL',
      'spec.template.metadata.annotations.checksum/config',
      'spec.template.spec.containers[app].image',
    ]);
  });

  it('is not reverted under an image that was released while the request waited', async () => {
    const stage = await (await upgrade(await chart())).run(5);
    release(stage, 'web', 'web:2');
    await stage.decide();
    expect([phasesOf(stage)[0], stage.changed]).toEqual(['Blocked', []]);
  });

  it.each([0, 90, 700])(
    'gets its checksum back, and is asked about again if it returns after %d s',
    async (seconds) => {
      const stage = await chart({
        policy: { safety: { cooldown: { perTarget: '10s', perAction: '5s' } } },
      });
      const before = uidsOf(stage);
      await (await upgrade(stage)).decide();
      expect(stage.records[0].spec.approvalReason).toContain(ROLLBACK);
      expect([sumsOf(stage), uidsOf(stage)]).toEqual([{ 'checksum/config': 'good' }, before]);
      await upgrade(await stage.run(seconds));
      expect(phasesOf(stage), stage.incident.message).toEqual(['Succeeded', 'AwaitingApproval']);
      await stage.decide();
      expect([stage.get(MAPS).data.URL, uidsOf(stage)]).toEqual([GOOD, before]);
    },
  );

  it('also restarts a pod of the previous template that has read it', async () => {
    const stage = await upgrade(await chart());
    stage.server.remove(PODS, stage.cluster.podsOf('web')[0]!.object.metadata);
    await (await (await stage.run(30)).asked()).decide();
    expect([stage.action.phase, sumsOf(stage)['checksum/config']]).toEqual(['Succeeded', 'good']);
  });

  it('keeps its checksum if pods may not be restarted', async () => {
    const stage = await upgrade(await chart({ revert: { restartPods: false } }));
    say(stage.server, stage.records[0]);
    expect([(await stage.run(20)).changed, pathsOf(stage)]).toEqual([['configmaps'], ['data.URL']]);
  });
});

it('reports a reverted value that returns unread, and asks when it does harm', async () => {
  const stage = await (await RevertStage.healthy()).misconfigure();
  await stage.decide();
  stage.kill();
  stage.edit({ LOG: 'b' });
  stage.restartPods();
  expect((await stage.run(600)).action.changeReturned).toBeUndefined();
  stage.edit({ URL: BAD });
  expect((await stage.run(300)).action.changeReturned.message).toContain('data.URL');
  stage.restartPods();
  expect(phasesOf(await (await stage.asked()).run(60))).toEqual(['Succeeded', 'AwaitingApproval']);
});

const database = (kind: string) =>
  RevertStage.healthy({
    strategy: { type: 'Recreate' },
    policy: {
      triggers: [
        { name: 'release', rolloutRegression: { readyWithin: '30s' } },
        { name: 'crashes', crashLoop: {} },
        { name: 'outage', unavailable: { after: '10s' } },
      ],
    },
    adjust: (web: Json) => {
      web.kind = kind;
      Object.assign(web.spec, {
        replicas: 1,
        updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition: 0 } },
      });
      web.spec.template.spec.volumes = volumes;
      web.spec.template.spec.containers[0].startupProbe = {
        periodSeconds: 10,
        failureThreshold: 24,
      };
    },
  });

describe.each(['StatefulSet', 'Deployment'])('a %s with data', (kind) => {
  it.each([
    [200, []],
    [9_999, ['AwaitingApproval']],
  ])('that takes %d s to start gets the time of its startup probe', async (seconds, phases) => {
    const stage = await database(kind);
    stage.startS = () => seconds;
    release(stage, 'web', 'web:2');
    await stage.run(190);
    expect([phasesOf(stage), stage.incident.reason], stage.incident.message).toEqual([
      [],
      'TargetBusy',
    ]);
    expect(phasesOf(await stage.run(600, () => stage.action?.phase))).toEqual(phases);
  });

  it('gets no command that changes it during a restore', async () => {
    const stage = await database(kind);
    stage.server.put(JOBS, { metadata: WEB, spec: { template: { spec: { volumes } } } });
    await stage.misconfigure();
    expect([stage.incident.reason, phasesOf(stage)]).toEqual(['TargetBusy', []]);
    expect(commandsOf(stage)).toEqual(['kubectl get pods -n shop']);
  });

  it('is not started after an approval while a Job has its volume', async () => {
    const stage = await (await database(kind)).misconfigure();
    stage.server.put(JOBS, { metadata: WEB, spec: { template: { spec: { volumes } } } });
    say(stage.server, stage.records.at(-1));
    expect((await stage.run(60)).changed).toEqual([]);
    stage.server.remove(JOBS, WEB);
    expect((await stage.run(60)).get(MAPS).data.URL).toBe(GOOD);
  });
});
