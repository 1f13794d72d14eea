// SPDX-License-Identifier: Apache-2.0
// What a rule acts on, and when it has helped.
import { expect, it } from 'vitest';
import { invariantSpecSchema } from '../../../src/api/invariant-spec.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { registered } from '../../../src/control/registered.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { volumeMetrics } from '../../fixtures/runbook.ts';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { ours, type RevertStage } from './revert-stage.ts';
import { RESTART, RUNBOOK, RuleStage } from './rule-stage.ts';

const until = (stage: RevertStage, phase: string) =>
  stage.run(600, () => stage.action?.phase === phase);
const modes = ({ records }: RevertStage) =>
  records.map(({ spec }) => `${spec.workload.name} ${spec.mode}`);

it('runs only for the workload that mounts the claim, and tells its Job', async () => {
  const volumes = [{ name: 'files', persistentVolumeClaim: { claimName: 'api-data' } }];
  const adjust = ({ spec }: Json) => Object.assign(spec.template.spec, { volumes });
  const rules = await RuleStage.of([RUNBOOK], { others: ['api'], adjust });
  const stage = await rules.fire({ labels: { persistentvolumeclaim: 'api-data' } }).run(40);
  expect([modes(stage), rules.told('HOMEOSTAT_OBJECT')]).toEqual([['web Auto'], ['api-data']]);
});

it.each([
  ['web', 'Auto'],
  ['api', 'Approve'],
])('for an HPA that is named after it and scales %s, has mode %s', async (name, mode) => {
  const rules = await RuleStage.of([RUNBOOK]);
  rules.stage.server.put(
    { group: 'autoscaling', resource: 'horizontalpodautoscalers' },
    {
      metadata: { namespace: 'shop', name: 'web-hpa' },
      spec: {
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
        minReplicas: 2,
        maxReplicas: 2,
      },
    },
  );
  const stage = await rules.fire({ labels: { horizontalpodautoscaler: 'web-hpa' } }).run(45);
  expect(modes(stage)).toEqual([`web ${mode}`]);
});

it("for its one target, reports another workload's alert, and acts on one that names none", async () => {
  const targets = [{ name: 'web', kind: 'Deployment', resourceName: 'web' }];
  const rules = await RuleStage.of([RUNBOOK], { others: ['api'], policy: { targets } });
  const stage = await rules.fire({}, 'api').run(90);
  expect(stage.server.peek(ours('healingpolicies'))[0]?.status.conditions).toContainEqual(
    expect.objectContaining({ type: 'AlertsIgnored', status: 'True' }),
  );
  expect(modes(await rules.fire({ labels: {} }).run(45))).toEqual(['web Auto']);
});

it("takes another pod's alert for a new occurrence", async () => {
  const rules = await RuleStage.of([RUNBOOK, RESTART], {
    policy: { verify: { initialDelay: '5s', window: '4m' } },
  });
  const pods = rules.stage.cluster.podsOf('web').map(({ name }) => name);
  for (const pod of pods) await rules.fire({ labels: { pod } }).run(160);
  expect(rules.told('HOMEOSTAT_POD')).toEqual(pods);
  await until(rules.stage, 'Succeeded');
  expect(rules.results).toEqual(pods.map(() => 'job Succeeded Effective'));
});

it('has not helped while its alert is pending for a new pod', async () => {
  const rules = await RuleStage.of([RESTART, RUNBOOK]);
  const labels = () => ({ pod: rules.stage.cluster.podsOf('web').at(-1)?.name ?? '' });
  await until(rules.fire({ labels: labels() }), 'Verifying');
  await rules.fire({ labels: labels(), isPending: true }).run(300);
  await rules.fire({ labels: labels() }).run(50);
  expect(rules.results).toEqual(['restart Failed Ineffective', expect.stringMatching(/^job/)]);
});

it('goes on to the next step if its alert twice returns after the same time', async () => {
  const rules = await RuleStage.of([RUNBOOK, RESTART]);
  for (const _ of [1, 2]) await rules.fire().run(200);
  const { records } = await rules.fire().run(45);
  expect(records.map(({ spec }) => spec.step.name)).toEqual(['job', 'job', 'restart']);
});

it('opens no Incident for its failed Job', async () => {
  const targets = [
    { name: 'all', kind: 'Deployment', selector: {} },
    { name: 'jobs', apiVersion: 'batch/v1', kind: 'Job', selector: {} },
    { name: 'cronjobs', apiVersion: 'batch/v1', kind: 'CronJob', selector: {} },
  ];
  const triggers = [
    { name: 'stuck', alert: {} },
    { name: 'down', unavailable: { after: '10s' } },
  ];
  const rules = await RuleStage.of([RUNBOOK], { policy: { targets, triggers } });
  rules.job = 'Fails';
  const { server } = await rules.fire().run(70);
  expect([rules.results, server.peek(ours('incidents')).length]).toEqual([
    ['job Failed Ineffective'],
    1,
  ]);
});

it('waits for the next start of the pods that its Job has cured', async () => {
  const triggers = [{ name: 'stuck', unavailable: { after: '10s' } }];
  const { stage } = await RuleStage.of([RUNBOOK], {
    allows: 'Approve',
    policy: { triggers, verify: { initialDelay: '5s', window: '1m' } },
  });
  stage.crashes = () => true;
  for (const { object } of stage.cluster.podsOf('web')) stage.server.remove(PODS, object.metadata);
  await stage.run(350);
  say(stage.server, stage.records[0]);
  await until(stage, 'Verifying');
  for (const { program } of stage.cluster.podsOf('web'))
    Object.assign(program, { crashAfterS: Infinity });
  await stage.run(600, () => ['Resolved', 'Escalated'].includes(stage.incident.state));
  expect([stage.action.phase, stage.incident.outcome]).toEqual(['Succeeded', 'Healed']);
});

it.each([
  ['Prometheus', true, 'Auto'],
  ['Prometheus', false, 'Approve'],
  ['a known sender', false, 'Auto'],
  ['an unattributed sender', true, 'Approve'],
])(
  'on a gauge from %s, with `prometheus.trusted` %s, has mode %s',
  async (from, isPrometheusTrusted, mode) => {
    const [isPolled, isUnattributed] = [from === 'Prometheus', from.includes('unattributed')];
    const triggers = [{ name: 'stuck', invariantViolated: { name: 'web' } }];
    const { stage } = await RuleStage.of([RUNBOOK], {
      policy: { triggers },
      trust: { isPrometheusTrusted },
    });
    const quantity = 'gauge:queue_depth';
    const spec = invariantSpecSchema(registered.invariants).parse({
      target: { kind: 'Deployment', resourceName: 'web' },
      enforcement: 'Monitor',
      for: '5s',
      cel: {
        expression: 'depth.max < 5',
        bindings: [{ name: 'depth', metric: { name: quantity } }],
      },
    });
    stage.server.put(ours('invariantspecs'), {
      metadata: { namespace: 'shop', name: 'web' },
      spec,
    });
    await stage.run(90, () => {
      const timeMs = stage.clock.wallMs();
      const metrics = stage.cluster.podsOf('web').map(({ name: podName }) => {
        const claim = { namespace: 'shop', podName, ...(isUnattributed && { isUnattributed }) };
        return {
          kind: 'level',
          timeMs,
          value: 9,
          series: { claim, scope: 'pod', quantity, attributes: [], sender: '', instance: '' },
        };
      });
      stage.engine?.ingest(
        { signal: 'metrics', receivedAtMs: timeMs, gauges: [], metrics, isPolled } as Json,
        timeMs,
      );
      return stage.action;
    });
    expect(modes(stage)).toEqual([`web ${mode}`]);
  },
);

it('links to its runbook only for a receiver that lists the host', async () => {
  const texts = new Map<string, string>();
  const receivers = ['wiki', 'other'].map((name) => ({
    name,
    slack: { url: `http://${name}.test` },
    runbookHosts: [`${name}.example.com`],
  }));
  const file = parseReceivers(JSON.stringify({ receivers }));
  const notifier = {
    receivers: async () => file,
    post: async ({ url, body }: Json) => texts.set(url, body.text) && { kind: 'taken', body: '' },
  };
  const rules = await RuleStage.of([RUNBOOK], {
    allows: 'Approve',
    prepare: (stage: RevertStage) => Object.assign(stage.surroundings, { notifier }),
  });
  await rules.fire({ runbookUrl: 'https://wiki.example.com/a_b?c|d' }).run(70);
  expect(
    receivers.map(({ slack }) => texts.get(slack.url)?.match(/<https[^|]*/)?.[0] ?? null),
  ).toEqual(['<https://wiki.example.com/a_b?c%7cd', null]);
});

it.each([
  ['Prometheus', 'Auto'],
  ['a known sender', 'Auto'],
  ['an unattributed sender', 'Approve'],
])('on a full volume from %s, with `prometheus.trusted`, has mode %s', async (from, mode) => {
  const [isPolled, speaksFor] = [
    from === 'Prometheus',
    from.includes('unattributed') ? undefined : '*',
  ];
  const { stage } = await RuleStage.of([RUNBOOK], {
    policy: { triggers: [{ name: 'stuck', volumeFilling: {} }] },
    trust: { isPrometheusTrusted: true },
  });
  const { engine, telemetry, cluster, clock } = stage as Json;
  const ingest = engine.ingest.bind(engine);
  engine.ingest = (batch: Json, nowMs: number) => ingest({ ...batch, isPolled }, nowMs);
  stage.telemetry = () => {
    const body = volumeMetrics([cluster.podsOf('web')[0].name], 0, clock.wallMs());
    return [
      ...telemetry(),
      {
        signal: 'metrics',
        contentType: 'json',
        body: Buffer.from(JSON.stringify(body)),
        speaksFor,
      },
    ];
  };
  expect(modes(await stage.run(180, () => stage.action))).toEqual([`web ${mode}`]);
});
