// SPDX-License-Identifier: Apache-2.0
// The examples of docs/howto/write-a-rule.md, on the modelled cluster.
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { textOf } from '../../docs/markdown.ts';
import { volumeMetrics } from '../../fixtures/runbook.ts';
import { say } from '../../model/people.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { ours, type RevertStage, WEB } from './revert-stage.ts';
import { CRON_JOBS, RuleStage } from './rule-stage.ts';

const example = (name: string): Json[] =>
  parseAllDocuments(
    textOf(`examples/rules/${name}.yaml`)
      .replaceAll('namespace: orders', 'namespace: shop')
      .replace(/resourceName: \w+/, 'resourceName: web'),
  ).map((each) => each.toJSON());

const staged = async (name: string, { policy, ...options }: Json = {}): Promise<RuleStage> => {
  const [{ spec }, cronJob] = example(name);
  const rules = await RuleStage.of([], { ...options, policy: { ...spec, ...policy } });
  if (cronJob) rules.stage.server.put(CRON_JOBS, cronJob);
  return rules;
};

const until = (stage: RevertStage, phase: string) =>
  stage.run(200, () => stage.action?.phase === phase);
const podNames = ({ cluster }: RevertStage) => cluster.podsOf('web').map(({ name }) => name);

const sending = (stage: RevertStage, signal: string, body: () => object): void => {
  const { telemetry } = stage;
  stage.telemetry = () => [
    ...telemetry(),
    { signal, contentType: 'json', body: Buffer.from(JSON.stringify(body())) } as Json,
  ];
};

it('the page opens with eight examples, of at most 15 lines unless they have a Job', () => {
  const rows = textOf('docs/howto/write-a-rule.md').matchAll(
    /^\|.*\.\.\/(examples\/rules\/[-\w]+\.yaml)/gm,
  );
  const texts = [...rows].map(([, path = '']) => textOf(path).trimEnd());
  expect(texts).toHaveLength(8);
  expect(texts.filter((each) => !each.includes('runbook') && each.split('\n').length > 15)).toEqual(
    [],
  );
});

it('stuck-pod replaces only the pod that is named, beside a policy for another alert', async () => {
  const rules = await staged('stuck-pod');
  const { stage } = rules;
  const spec = healingPolicySpecSchema.parse({
    ...example('stuck-consumer')[0].spec,
    additive: undefined,
    safety: { cooldown: { perTarget: '0s' } },
  });
  stage.server.put(ours('healingpolicies'), { metadata: { ...WEB, name: 'other' }, spec });
  const [kept, pod = ''] = podNames(stage);
  await until(rules.fire({ name: 'PodStuck', labels: { pod } }), 'Verifying');
  await rules.fire({ name: 'ConsumerStuck', labels: { deployment: 'web' } }, 'other').asked();
  expect(rules.results).toEqual(['replace Succeeded Effective', 'restart AwaitingApproval']);
  expect([kept, pod].map((each = '') => podNames(stage).includes(each))).toEqual([true, false]);
});

it('stuck-pod asks if the alert names no pod, and the request names alert and remedy', async () => {
  const stage = await (await staged('stuck-pod')).fire({ name: 'PodStuck' }).run(70);
  expect(stage.action.phase).toBe('AwaitingApproval');
  expect(JSON.stringify(stage.messages)).toMatch(/Alert PodStuck in web: restart of pod web-/);
});

const BACKLOG = { name: 'QueueBacklog', labels: { pod: 'rabbitmq-0', queue: 'orders' } };

it('backlog adds replicas up to the maximum, then escalates, and gives them back', async () => {
  const rules = await staged('backlog');
  const [stage, replicas] = [rules.fire(BACKLOG), new Set()];
  await stage.run(
    400,
    () =>
      replicas.add(stage.get(DEPLOYMENTS).spec.replicas) && stage.incident?.state === 'Escalated',
  );
  expect([[...replicas], stage.incident.state]).toEqual([[2, 4, 6], 'Escalated']);
  rules.alerts?.clear();
  await stage.run(130);
  expect([stage.get(DEPLOYMENTS).spec.replicas, stage.incident.state]).toEqual([2, 'Resolved']);
});

it("backlog asks once for each occurrence of an untrusted alert, and raises an HPA's minimum", async () => {
  const rules = await staged('backlog', { trust: {} });
  const { stage } = rules;
  const hpas = { group: 'autoscaling', resource: 'horizontalpodautoscalers' };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
  stage.server.put(hpas, {
    metadata: WEB,
    spec: { scaleTargetRef, minReplicas: 2, maxReplicas: 3 },
  });
  const hold = (): Json => stage.server.peek(ours('replicaholds'))[0];
  const after = async (seconds: number) => [
    (await stage.run(seconds)).get(hpas).spec.minReplicas,
    hold().status.phase,
  ];
  rules.fire(BACKLOG);
  expect(await after(40)).toEqual([2, 'AwaitingApproval']);
  say(stage.server, hold());
  expect(await after(20)).toEqual([3, 'Holding']);
  stage.kill();
  expect(await after(30)).toEqual([3, 'Holding']);
  rules.alerts?.clear();
  expect(await after(130)).toEqual([2, 'Watching']);
  rules.fire(BACKLOG);
  expect(await after(40)).toEqual([2, 'AwaitingApproval']);
});

it('backlog names the HPA whose maximum keeps it from adding replicas', async () => {
  const rules = await staged('backlog');
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };
  rules.stage.server.put(
    { group: 'autoscaling', resource: 'horizontalpodautoscalers' },
    { metadata: WEB, spec: { scaleTargetRef, minReplicas: 1, maxReplicas: 2 } },
  );
  expect((await rules.fire(BACKLOG).run(60)).incident).toMatchObject({
    reason: 'Scaling',
    message: expect.stringContaining('HPA web allows at most 2 replicas'),
  });
});

it('cpu-throttling resizes every pod, no further than the ceiling', async () => {
  const adjust = ({ spec }: Json) => {
    spec.template.spec.containers[0].resources = {
      requests: { cpu: '100m' },
      limits: { cpu: '1500m', memory: '256Mi' },
    };
  };
  const rules = await staged('cpu-throttling', { adjust });
  const [pod = ''] = podNames(rules.stage);
  const stage = await until(
    rules.fire({ name: 'CPUThrottlingHigh', labels: { pod, container: 'app' } }),
    'Verifying',
  );
  const limits = stage.cluster
    .podsOf('web')
    .map(({ object }) => object.spec.containers[0].resources.limits.cpu);
  expect(limits, stage.incident.message).toEqual(['2000m', '2000m']);
});

it('log-line asks about the pod that logs the text, even in mode Auto', async () => {
  const actions = [{ ...example('log-line')[0].spec.actions[0], mode: 'Auto' }];
  const { stage } = await staged('log-line', { policy: { mode: 'Auto', actions } });
  const pod = podNames(stage)[1] ?? '';
  const resource = volumeMetrics([pod], 0, 0).resourceMetrics[0]?.resource;
  const body = { stringValue: 'accept: Too many open files' };
  sending(stage, 'logs', () => ({
    resourceLogs: [
      {
        resource,
        scopeLogs: [{ logRecords: [{ body, timeUnixNano: `${stage.clock.wallMs()}000000` }] }],
      },
    ],
  }));
  expect((await stage.asked()).records).toMatchObject([
    { spec: { mode: 'Approve', target: { name: pod } } },
  ]);
});

it('ingress-errors rolls back the backend', async () => {
  const rules = await staged('ingress-errors');
  const { cluster } = rules.stage;
  const template = structuredClone(cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  cluster.edit('web', { template }, 'kubectl');
  await rules.stage.run(30);
  await until(
    rules.fire({
      name: 'IngressHigh5xxRate',
      labels: { namespace: 'shop', envoy_cluster_name: 'shop_web_80' },
    }),
    'Verifying',
  );
  expect(cluster.templateOf('web').spec.containers[0].image).toBe('web:1');
});

it('operator-database runs its Job for the pods of another operator', async () => {
  const rules = await staged('operator-database');
  const { stage } = rules;
  const { spec, status } = stage.cluster.podsOf('web')[0]?.object ?? {};
  const ownerReferences = [
    {
      apiVersion: 'postgresql.cnpg.io/v1',
      kind: 'Cluster',
      name: 'db',
      uid: 'db',
      controller: true,
    },
  ];
  for (const name of ['db-1', 'db-2'])
    stage.server.put(PODS, {
      metadata: { ...WEB, name, labels: { 'cnpg.io/cluster': 'db' }, ownerReferences },
      spec,
      status,
    });
  await rules.fire({ name: 'LongRunningTransaction', labels: { pod: 'db-2' } }, 'db').asked();
  expect(rules.results, stage.incident?.message).toEqual(['end AwaitingApproval']);
  say(stage.server, stage.records[0]);
  await until(stage, 'Succeeded');
  expect([rules.results, rules.told('HOMEOSTAT_POD')]).toEqual([
    ['end Succeeded Effective'],
    ['db-2'],
  ]);
});

it('expand-claim also gets the claim that Homeostat has found to be full', async () => {
  const volumes = [{ name: 'cache', persistentVolumeClaim: { claimName: 'data' } }];
  const policy = {
    triggers: [{ name: 'full', volumeFilling: {} }],
    actions: ['Cpu', 'Volume'].map((cause) => ({
      ...example('expand-claim')[0].spec.actions[0],
      name: cause.toLowerCase(),
      causes: [cause],
    })),
  };
  const rules = await staged('expand-claim', {
    policy,
    adjust: ({ spec }: Json) => Object.assign(spec.template.spec, { volumes }),
  });
  const { stage } = rules;
  sending(stage, 'metrics', () => {
    const body = volumeMetrics(podNames(stage), 0, stage.clock.wallMs());
    for (const { resource } of body.resourceMetrics)
      resource.attributes.push({
        key: 'k8s.persistentvolumeclaim.name',
        value: { stringValue: 'data' },
      });
    return body;
  });
  expect((await stage.asked()).records).toMatchObject([
    { spec: { rule: { diagnosedCause: 'Volume' } } },
  ]);
  say(stage.server, stage.records[0]);
  await until(stage, 'Settling');
  expect(rules.told('HOMEOSTAT_OBJECT')).toEqual(['data']);
});

it.each([
  ['10Gi', 'PersistentVolumeClaim', '15Gi'],
  ['500Mi', 'PersistentVolumeClaim', '1Gi'],
  ['80Gi', 'PersistentVolumeClaim', '100Gi'],
  ['100Gi', 'PersistentVolumeClaim', undefined],
  ['1Ti', 'PersistentVolumeClaim', undefined],
  ['10Gi', '', undefined],
])('expand-claim takes %s of a "%s" to %s', (size, kind, wanted) => {
  const [{ command, args, env }] =
    example('expand-claim')[1].spec.jobTemplate.spec.template.spec.containers;
  const kubectl = `kubectl() { if [ $1 = get ]; then echo ${size}; else echo "$5"; fi; }`;
  const { status, stdout } = spawnSync('/bin/sh', [command[1], `${kubectl}\n${args[0]}`], {
    env: { [env[0].name]: env[0].value, HOMEOSTAT_OBJECT_KIND: kind, HOMEOSTAT_OBJECT: 'data' },
  });
  expect(
    status === 0 ? JSON.parse(String(stdout)).spec.resources.requests.storage : undefined,
  ).toBe(wanted);
});
