// SPDX-License-Identifier: Apache-2.0
// Helm upgrades with an approver who agrees to everything. One that changes only the image gets a rollback, any other a revert.
import { describe, expect, it } from 'vitest';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { BAD, GOOD, MAPS, ours, RevertStage, WEB } from './revert-stage.ts';

const JOBS = { group: 'batch', resource: 'jobs' };
const RECREATE = { type: 'Recreate' };
const rolling = (maxUnavailable: number) => ({
  type: 'RollingUpdate',
  rollingUpdate: { maxSurge: 1, maxUnavailable },
});
const ROLLBACK = { name: 'back', rollback: { startupGrace: '1s' } };
const ACTIONS = [
  ROLLBACK,
  { name: 'undo', revert: { healthyFor: '20s' } },
  { name: 'more', raiseLimit: {} },
];
const isSecond = ({ containers }: Json): boolean => containers[0].image === 'web:2';

const installed = async ({
  strategy = RECREATE,
  actions = ACTIONS,
  sum = 'checksum/config',
  replicas = 2,
  pod,
  program = 'web',
  mode = 'Auto',
}: Json = {}) => {
  const stage = await RevertStage.healthy({
    strategy,
    policy: {
      mode,
      actions,
      safety: { cooldown: { perTarget: '10s', perAction: '5s' } },
      triggers: [
        { name: 'release', rolloutRegression: {} },
        { name: 'crashes', crashLoop: {} },
        { name: 'outage', unavailable: { after: '10s' } },
      ],
    },
    adjust: ({ spec }: Json) => {
      Object.assign(spec, { replicas, progressDeadlineSeconds: 180 });
      spec.template.metadata.annotations = sum ? { [sum]: '1' } : {};
      const [app] = Object.assign(spec.template.spec, { volumes: [] }, pod).containers;
      app.image = `${program}:1`;
      app.envFrom.push({ secretRef: { name: 'web' } });
      app.resources.limits.cpu = '500m';
    },
  });
  const deploy = (version: number, data?: object, memory = '256Mi'): void => {
    const template = structuredClone(stage.cluster.templateOf('web'));
    template.spec.containers[0].image = `${program}:${version}`;
    template.spec.containers[0].resources.limits.memory = memory;
    if (data && sum) template.metadata.annotations[sum] = `${version}`;
    helmApply(stage.cluster, {
      kind: 'ConfigMap',
      metadata: WEB,
      data: { ...stage.get(MAPS).data, ...data },
    });
    helmApply(stage.cluster, { kind: 'Deployment', metadata: WEB, spec: { template } });
  };
  const asked = new Set<string>();
  const run = (seconds: number, isDone = (): unknown => false) =>
    stage.run(seconds, () => {
      for (const record of stage.records)
        if (record.status?.phase === 'AwaitingApproval' && !asked.has(record.metadata.uid)) {
          asked.add(record.metadata.uid);
          say(stage.server, record);
        }
      return isDone();
    });
  return {
    stage,
    deploy,
    run,
    asked,
    undos: () => stage.records.filter(({ spec }) => !spec.trial).map(({ status }) => status.phase),
    serving: () => stage.cluster.podsOf('web').filter(({ isEndpoint }) => isEndpoint).length,
  };
};

describe('without `revert`, half of a deploy', () => {
  const actions = [ROLLBACK];

  it.each([
    ['an unreadable ConfigMap', { isUnread: true }, {}],
    ['a Secret', { sum: 'checksum/secret' }, {}],
    ['an edit, and one pod stopped', { strategy: rolling(1) }, { LOG: 'b' }],
    ['an edit, and no pod stopped', { strategy: rolling(0), sum: '' }, { LOG: 'b' }],
  ])('is rolled back after approval, with %s', async (_, options, data) => {
    const { stage, deploy, run, undos, asked, serving } = await installed({ actions, ...options });
    if ('isUnread' in options) {
      stage.isDenied = ({ resource }) => resource === 'configmaps';
      stage.kill();
      await run(30);
    }
    stage.crashes = isSecond;
    deploy(2, data);
    await run(400, () => stage.action?.finishedAt);
    expect([undos(), asked.size, serving()], stage.incident.message).toEqual([['Succeeded'], 1, 2]);
  });

  it.each([RECREATE, rolling(1)])(
    'leaves `helm rollback` able to end a bad setting, with $type',
    async (strategy) => {
      const { deploy, run, undos, serving } = await installed({ actions, strategy });
      deploy(2, { URL: BAD });
      await run(240);
      expect(undos()).toHaveLength(1);
      deploy(1, { URL: GOOD });
      await run(40);
      expect(serving()).toBe(2);
    },
  );

  it('is planned again if a previous pod goes while the request waits', async () => {
    const { stage, deploy, run, undos } = await installed({ actions, strategy: rolling(0) });
    deploy(2, { URL: BAD });
    await stage.asked();
    stage.server.remove(
      { group: '', resource: 'pods' },
      stage.cluster.podsOf('web')[0]!.object.metadata,
    );
    await run(20);
    expect(undos()[0]).toBe('Blocked');
  });

  it.each([
    ['Auto', 'Escalated'],
    ['DryRun', 'Open'],
  ])('is refused without a checksum, and in mode %s the outage is %s', async (mode, state) => {
    const { stage, deploy, run, undos } = await installed({ actions, sum: '', mode });
    deploy(2, { URL: BAD });
    await run(200);
    expect([undos(), stage.incident.state, stage.incident.reason]).toEqual([
      [],
      state,
      'NoWayBack',
    ]);
    deploy(1, { URL: GOOD });
    await run(600, () => stage.incident.state === 'Resolved');
    expect(stage.incident.state).toBe('Resolved');
  });
});

it('rolls back the template alone if a CronJob of the deploy rules the revert out', async () => {
  const { stage, deploy, run, undos, asked, serving } = await installed();
  stage.crashes = isSecond;
  deploy(2, { LOG: 'b' });
  const jobTemplate = { spec: { template: stage.cluster.templateOf('web') } };
  stage.server.put(
    { group: 'batch', resource: 'cronjobs' },
    { metadata: { ...WEB, name: 'report' }, spec: { schedule: '0 3 1 1 *', jobTemplate } },
  );
  await run(400, () => stage.action?.finishedAt);
  expect([undos(), asked.size, serving()], stage.incident.message).toEqual([['Succeeded'], 1, 2]);
  expect(stage.get(MAPS).data.LOG).toBe('b');
});

const resized = async (isInPlace = true) => {
  const chart = await installed();
  const { stage, run } = chart;
  stage.telemetry = () => {
    for (const pod of stage.cluster.podsOf('web'))
      if (
        pod.limits.memory === '256Mi' &&
        stage.clock.wallMs() - (pod.process?.startedMs ?? Infinity) >= 8_000
      )
        pod.kill('OOMKilled', 137);
    return [];
  };
  stage.isDenied = ({ verb, group }) => isInPlace && verb === 'patch' && group === 'apps';
  await run(900, () => stage.incident?.state === 'Resolved');
  stage.isDenied = () => false;
  await run(60);
  return chart;
};

describe.each([
  ['an image', undefined],
  ['an image and a setting', { LOG: 'b' }],
])('the deploy of %s stays', (_, data) => {
  it.each(['in place', 'in the template', 'long ago'])(
    'if it loses a limit that was raised %s',
    async (how) => {
      const { stage, deploy, run, undos, asked } = await resized(how !== 'in the template');
      if (how === 'long ago')
        stage.server.remove(ours('healingactions'), stage.records[0].metadata);
      deploy(2, data);
      await run(150);
      expect([undos(), asked.size], stage.incident.message).toEqual([[], 2]);
    },
  );

  it('if the previous limit had to be raised', async () => {
    const { stage, deploy, run, undos } = await resized();
    stage.crashes = isSecond;
    deploy(2, data, '512Mi');
    await run(120);
    expect([undos(), stage.incident.reason]).toEqual([[], 'NoWayBack']);
  });

  // As in helm/helm#8146, Helm goes on when a hook is deleted before its end.
  it('after a long migration whose Job was deleted', async () => {
    const { stage, deploy, run, undos } = await installed();
    stage.server.put(JOBS, {
      metadata: WEB,
      spec: { template: { spec: { containers: [{ image: 'flyway:10' }] } } },
    });
    await run(920);
    stage.server.remove(JOBS, WEB);
    stage.crashes = isSecond;
    deploy(2, data);
    await run(180);
    expect([undos(), stage.incident.state]).toEqual([[], 'Escalated']);
  });

  it.each(['before', 'after'])(
    'after a restart of the operator, if a hook %s the upgrade has deleted itself',
    async (when) => {
      const { stage, deploy, run, undos } = await installed();
      const hook = async () => {
        const spec = { template: { spec: { containers: [{ image: 'flyway:10' }] } } };
        stage.server.put(JOBS, { metadata: WEB, spec });
        await run(5);
        stage.server.remove(JOBS, WEB);
      };
      if (when === 'before') await hook();
      stage.crashes = isSecond;
      deploy(2, data);
      await run(4);
      if (when === 'after') await hook();
      expect(stage.incident).toBeUndefined();
      stage.kill();
      await run(200);
      expect([undos(), stage.incident.reason], stage.incident.message).toEqual([[], 'NoWayBack']);
    },
  );

  const pod = { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] };

  it.each([
    ['crashes after that', 170, 1],
    ['crashes soon', 25, 1],
    ['is stopped by its liveness probe', 50, 137],
    ['outlasts the deadline of its rollout', 200, 0],
  ])('if a database converts its files, and %s', async (_, seconds, exitCode) => {
    const { stage, deploy, run, undos } = await installed({
      replicas: 1,
      pod,
      program: 'postgres',
    });
    stage.startS = () => 999;
    deploy(2, data);
    await run(seconds);
    expect(undos()).toEqual([]);
    const [member] = stage.cluster.podsOf('web');
    await run(130, () => void (exitCode && member!.process && member!.kill('Error', exitCode)));
    expect([undos(), stage.incident.reason], stage.incident.message).toEqual([[], 'NoWayBack']);
  });

  it('until an approver agrees, if an unknown program has run on its volume', async () => {
    const { stage, deploy, run, undos } = await installed({ replicas: 1, pod });
    stage.cluster.configured = (spec) => ({
      startS: 3,
      ...(isSecond(spec) && { crashAfterS: 20 }),
    });
    deploy(2, data);
    await run(400, () => stage.action?.finishedAt);
    expect(undos(), stage.incident.message).toEqual(['Succeeded']);
    expect(stage.records[0].spec.approvalCase.reasons).toContain('Migration');
  });

  it.each([
    ['example.com/target', RECREATE],
    ['example.com/target', rolling(0)],
    ['node', RECREATE],
  ])('while its pods wait for %s, with %j', async (awaited, strategy) => {
    const pod = { readinessGates: [{ conditionType: 'example.com/target' }] };
    const { stage, deploy, run, undos } = await installed({ strategy, pod });
    stage.isGateShut = true;
    if (awaited === 'node')
      stage.cluster.nodes.step = () => {
        for (const { object } of stage.cluster.podsOf('web').filter(({ nodeName }) => !nodeName))
          stage.server.update({ group: '', resource: 'pods' }, object.metadata, ({ status }) => {
            status.conditions = [
              { type: 'PodScheduled', status: 'False', reason: 'Unschedulable' },
            ];
          });
      };
    deploy(2, data);
    await run(330);
    expect(undos()).toEqual([]);
    expect(stage.incident.message).toContain(awaited);
    expect(stage.incident.summary.todo).not.toMatch(/helm rollback|rollout undo/);
  });
});

it('asks again if a pipeline deploys the same release while its rollback is under way', async () => {
  const { stage, deploy, run, undos, asked } = await installed({
    actions: [ROLLBACK],
    replicas: 1,
  });
  stage.crashes = isSecond;
  deploy(2);
  await run(200, () => stage.action?.phase === 'Settling');
  await run(4);
  deploy(2);
  await run(100, () => stage.action.phase === 'Verifying');
  expect(undos(), stage.incident.message).toEqual(['Failed', 'Verifying']);
  expect(asked).toContain(stage.records[1].metadata.uid);
});

it('does not wait for the same values to prove a fix if they come back during their revert', async () => {
  const { stage, run, undos } = await installed({ replicas: 1 });
  stage.cluster.configured = (spec) => (isSecond(spec) ? null : { startS: 30 });
  const deploy = () => {
    const template = structuredClone(stage.cluster.templateOf('web'));
    Object.assign(template.spec.containers[0], {
      image: 'web:2',
      env: [{ name: 'A', value: 'b' }],
    });
    helmApply(stage.cluster, { kind: 'Deployment', metadata: WEB, spec: { template } });
  };
  deploy();
  await run(200, () => stage.action?.phase === 'Settling');
  await run(15);
  deploy();
  await run(90, () => stage.action.phase === 'Verifying');
  expect(undos(), stage.incident.message).toEqual(['Failed', 'Verifying']);
});
