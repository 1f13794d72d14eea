// SPDX-License-Identifier: Apache-2.0
// One request undoes what a chart has changed in several workloads, or the Incident says why none does.
import { expect, it } from 'vitest';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import {
  chartOf,
  configMap,
  contentOf,
  deployment,
  installed,
  liveContent,
  upgrade,
} from './chart-stage.ts';
import { BAD, GOOD, MAPS, ours, RevertStage, WEB } from './revert-stage.ts';

const ROLLBACK = 'helm rollback shop REVISION -n shop';

/** `api` and `worker` share their settings, and `blog` has none. */
const chart = (tag: string, URL: string, adjust?: (parts: Json) => unknown): readonly Json[] => {
  const settings = configMap('settings', { URL });
  const [api, worker] = ['api', 'worker'].map((name) => deployment(name, tag, [settings]));
  const parts = { settings, api, worker, blog: deployment('blog', tag, []) };
  adjust?.(parts);
  return Object.values(parts);
};

const imagesOf = ({ cluster }: RevertStage) =>
  ['api', 'worker', 'blog'].flatMap((name) => [
    ...new Set(cluster.podsOf(name).map(({ object }) => object.spec.containers[0].image)),
  ]);
const phasesOf = ({ records }: RevertStage) =>
  records.map(({ spec, status }) => `${spec.step.name} ${status.phase}`);

const approve = async (stage: RevertStage): Promise<void> => {
  expect((await stage.asked()).action?.phase, stage.incident?.message).toBe('AwaitingApproval');
  say(stage.server, stage.records.at(-1));
  await stage.run(120, () => stage.action.phase === 'Verifying');
  expect(stage.action.phase, stage.action.message).toBe('Verifying');
  await stage.run(10);
};

it('restores the workloads that share a setting, and their replicas unless an HPA has them', async () => {
  const twice = ({ api, worker }: Json) =>
    [api, worker].map(({ spec }) => Object.assign(spec, { replicas: 2 }));
  const stage = await installed(chart('1', GOOD, twice));
  const spec = { scaleTargetRef: { kind: 'Deployment', name: 'worker' } };
  stage.server.put(
    { group: 'autoscaling', resource: 'horizontalpodautoscalers' },
    { metadata: WEB, spec },
  );
  await stage.run(15);
  const harden = ({ settings, worker }: Json) => {
    settings.data.DB_PASSWORD = 'rotated';
    worker.spec.template.spec.securityContext = { runAsNonRoot: true };
  };
  await approve(upgrade(stage, chart('2', BAD, harden)));
  expect([phasesOf(stage), imagesOf(stage)]).toEqual([
    ['undo Verifying'],
    ['api:1', 'worker:1', 'blog:2'],
  ]);
  expect(['api', 'worker'].map((name) => stage.cluster.workload(name).spec.replicas)).toEqual([
    2, 1,
  ]);
  for (const risk of ['Deployment blog', 'DB_PASSWORD in ConfigMap', 'securityContext may'])
    expect(stage.records[0].spec.approvalReason).toContain(risk);
  expect(stage.incident.deploy.objects).toHaveLength(4);
  expect(stage.incident.deploy).toMatchObject({
    origin: { kind: 'Helm', name: 'shop' },
    undo: { command: ROLLBACK },
  });
});

it('returns to the state before two bad deploys in a row', async () => {
  const good = chart('1', GOOD);
  const stage = await upgrade(await installed(good), chart('2', BAD)).run(15);
  await approve(upgrade(stage, chart('3', `${BAD}-again`)));
  expect(liveContent(stage, good.slice(0, 3))).toEqual(good.slice(0, 3).map(contentOf));
  expect(stage.records.at(-1).spec.approvalReason).toContain('REVISION');
});

it('goes back past all of a sound deploy if only its workloads were recorded as healthy', async () => {
  const first = chart('1', GOOD);
  const stage = await upgrade(await installed(first), chart('2', `${GOOD}-too`)).run(20);
  stage.isDenied = ({ resource }) => resource === MAPS.resource;
  await stage.run(30);
  stage.isDenied = () => false;
  await approve(upgrade(await stage.run(120), chart('3', BAD)));
  expect(liveContent(stage, first.slice(0, 3))).toEqual(first.slice(0, 3).map(contentOf));
});

it('does not ask to undo the deploy that corrects a bad one', async () => {
  const stage = await upgrade(await installed(chart('1', GOOD)), chart('2', BAD)).asked();
  await upgrade(stage, chart('3', 'corrected')).run(240);
  expect(phasesOf(stage)).toEqual(['undo Blocked']);
});

it('restores a StatefulSet, a DaemonSet and a promoted Argo Rollout together', async () => {
  const kinds = ({ settings, api, worker, blog }: Json) => {
    Object.assign(api, { kind: 'StatefulSet' }).spec.updateStrategy = {
      type: 'RollingUpdate',
      rollingUpdate: { partition: 0 },
    };
    Object.assign(worker, { kind: 'DaemonSet' }).spec.updateStrategy = {
      type: 'RollingUpdate',
      rollingUpdate: { maxSurge: 0, maxUnavailable: 1 },
    };
    api.spec.template.spec.volumes = [];
    delete worker.spec.replicas;
    const steps =
      settings.data.URL === GOOD ? [] : [{ setWeight: 50 }, { pause: { duration: 20 } }];
    Object.assign(blog, { kind: 'Rollout', apiVersion: 'argoproj.io/v1alpha1' }).spec.strategy = {
      canary: { maxSurge: 1, maxUnavailable: 0, steps },
    };
    // It reads the settings in a way that does not crash it.
    blog.spec.template.spec.containers[0].env = [
      { name: 'URL', valueFrom: { configMapKeyRef: { name: 'settings', key: 'URL' } } },
    ];
  };
  const good = chart('1', GOOD, kinds);
  const targets = good
    .slice(1)
    .map(({ apiVersion, kind }) => ({ name: kind.toLowerCase(), apiVersion, kind, selector: {} }));
  const stage = await installed(good, { policy: { targets } });
  await approve(await upgrade(stage, chart('2', BAD, kinds)).run(60));
  expect([phasesOf(stage), imagesOf(stage)]).toEqual([
    ['undo Verifying'],
    ['api:1', 'worker:1', 'blog:1'],
  ]);
  expect(stage.writes.filter(({ body }: Json) => body.status?.promoteFull)).toHaveLength(1);
});

it("keeps the checksum of a Secret, so that the owner's rollback still restarts the pods", async () => {
  const api = (tag: string): Json => {
    const own = deployment('api', tag, []);
    own.spec.strategy = { type: 'Recreate' };
    own.spec.template.metadata.annotations = { 'checksum/secret': tag };
    own.spec.template.spec.containers[0].env = [
      { name: 'KEY', valueFrom: { secretKeyRef: { name: 'login', key: 'a' } } },
    ];
    return own;
  };
  const stage = upgrade(await installed([api('1')]), [api(BAD)]);
  await approve(stage);
  expect([imagesOf(stage), stage.cluster.templateOf('api').metadata.annotations]).toEqual([
    ['api:1'],
    { 'checksum/secret': BAD },
  ]);
  expect(stage.records[0].spec.approvalReason).toContain('Secret login');
});

const freeze = ({ server }: RevertStage) =>
  server.update(MAPS, { ...WEB, name: 'settings' }, (map) =>
    Object.assign(map, { immutable: true }),
  );
const withData = ({ api, worker }: Json) => {
  for (const { spec, metadata } of [api, worker])
    spec.template.spec.volumes = [
      { name: 'data', persistentVolumeClaim: { claimName: metadata.name } },
    ];
};
const withAccount = ({ worker }: Json) =>
  Object.assign(worker.spec.template.spec, { serviceAccountName: 'pruned' });

it.each<[string, Json]>([
  ['immutable', { before: freeze, command: 'kubectl delete configmap/settings' }],
  ['ServiceAccount pruned', { good: chart('1', GOOD, withAccount) }],
  ['converted', { good: chart('1', GOOD, withData), bad: chart('2', BAD, withData) }],
])('offers nothing, and says why: %s', async (why, row) => {
  const { good = chart('1', GOOD), bad = chart('2', BAD), before, command = ROLLBACK } = row;
  const stage = await installed(good);
  before?.(stage);
  await upgrade(stage, bad).run(120, () => stage.incident?.message.includes(why));
  expect(stage.incident).toMatchObject({
    reason: 'NoWayBack',
    message: expect.stringContaining(why),
    manualStep: { command: expect.stringContaining(command) },
  });
  expect((await stage.run(10)).records).toEqual([]);
});

it("leaves more objects than a revert may write to the approver's helm", async () => {
  const stage = await upgrade(await installed(chartOf(8, 1)), chartOf(8, 2)).asked();
  expect(stage.records.map(({ spec }) => spec.revert.helm.release)).toEqual(['shop']);
});

it('writes nothing once a further workload is no longer a target of the policy', async () => {
  const stage = await upgrade(await installed(chart('1', GOOD)), chart('2', BAD)).asked();
  const targets = [
    {
      name: 'one',
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      resourceName: stage.records[0].spec.workload.name,
    },
  ];
  stage.server.update(ours('healingpolicies'), WEB, ({ spec }) => Object.assign(spec, { targets }));
  await stage.decide();
  expect([phasesOf(stage), stage.changed]).toEqual([['undo Blocked'], []]);
});

it('takes a maintenance mode as intended, and says that the way back needs a restart', async () => {
  const stage = await RevertStage.healthy({ strategy: { type: 'Recreate' } });
  stage.startS = () => 9_999;
  upgrade(stage, [configMap('web', { URL: GOOD, LOG: 'a', MAINTENANCE_MODE: 'on' })]).restartPods();
  await stage.run(300, () => stage.incident?.reason === 'NoWayBack' || stage.action);
  expect([stage.records, stage.incident.manualStep], stage.incident.message).toMatchObject([
    [],
    { command: ROLLBACK, purpose: expect.stringContaining('restart') },
  ]);
});

it('does not take a new key away from a workload that came with it', async () => {
  const [before, after] = [{ URL: GOOD }, { URL: GOOD, QUEUE: 'mail' }].map((data) =>
    configMap('settings', data),
  );
  const stage = await installed([before, deployment('api', '1', [before])]);
  await stage.run(60);
  upgrade(stage, [after, deployment('api', BAD, [after]), deployment('mailer', '1', [after])]);
  await stage.run(300, () => stage.incident?.reason === 'NoWayBack' || stage.action);
  expect([phasesOf(stage), stage.incident.manualStep], stage.incident.message).toMatchObject([
    [],
    { command: ROLLBACK },
  ]);
});
