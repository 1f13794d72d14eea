// SPDX-License-Identifier: Apache-2.0
/** Trial pods that have no work, or cannot begin it. */
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { type Json, setCondition } from '../../soak/cluster/objects.ts';
import { type RevertStage, SERVICES, WEB } from './revert-stage.ts';
import { census, freeze, trialStage } from './trial-stage.ts';

const GATE = 'target-health.elbv2.k8s.aws/web';

/** The gate of each further pod opens so long after its creation. */
const delayGates = (stage: RevertStage, seconds: number): void => {
  const { cluster, clock, server } = stage;
  const open = new Set(cluster.podsOf('web'));
  stage.telemetry = () => {
    for (const pod of cluster.podsOf('web').filter((each) => !open.has(each))) {
      const { metadata, status }: Json = pod.object;
      if (!status.containerStatuses?.[0].ready) continue;
      if (clock.wallMs() - Date.parse(metadata.creationTimestamp) >= 1_000 * seconds) open.add(pod);
      const state = open.has(pod)
        ? { status: 'True' }
        : { status: 'False', reason: 'ReadinessGatesNotReady' };
      server.update(PODS, metadata, (next) => {
        next.spec.readinessGates = [{ conditionType: GATE }];
        for (const type of [GATE, 'Ready']) setCondition(next, { type, ...state }, clock.wallMs());
      });
    }
    return [];
  };
};

it.each([
  [90, { phase: 'Succeeded' }, 'Better'],
  [Infinity, { reason: 'SettleTimeout', message: expect.stringContaining(GATE) }, undefined],
])('waits for a readiness gate that takes %d s', async (seconds, status, verdict) => {
  const actions = [{ name: 'try', restartWorkload: {}, settle: '30s', timeout: '2m' }];
  const stage = await trialStage({ replicas: 1, policy: { actions } });
  freeze(stage);
  delayGates(stage, seconds);
  await (await stage.asked()).decide();
  expect(stage.records).toMatchObject([{ status }]);
  expect(stage.action.trial.verdict).toBe(verdict);
  expect(stage.action.message).not.toContain('rollout restart');
});

it.each([
  ['waits for the Lease of the old one', { startS: () => Infinity }],
  ['crashes on the lock file of the old one', { crashes: () => true }],
])('does not rule a restart out if the new pod %s', async (_, program) => {
  const stage = Object.assign(await trialStage({ replicas: 1 }), program);
  freeze(stage);
  await (await stage.asked()).decide();
  expect(stage.records).toMatchObject([
    { status: { phase: 'Undone', trial: { verdict: 'Unclear' } } },
  ]);
  expect(stage.incident.summary.response).toMatch(/Lease or a lock/);
});

it.each([
  ['busy workers', ['900m', '900m'], null, 0],
  ['one busy worker', ['900m'], null, 0],
  ['busy workers with a Service for metrics', ['900m', '900m'], 'metrics', 0],
  ['workers that hang', ['2m', '2m'], null, 2],
  ['one that hangs beside a busy one', ['2m', '900m'], null, 1],
  ['workers that mostly wait for I/O', ['40m', '40m'], null, 1],
  ['workers with I/O and a Service for metrics', ['40m', '40m'], 'metrics', 1],
  ['workers without metrics', [null, null], null, 1],
  ['servers that spin', ['900m', '900m'], 'http', 2],
])('replaces no pod that is seen at work: %s', async (_, usages, port, replaced) => {
  const stage = await trialStage({
    adjust: ({ spec }: Json, server: RevertStage['server']) => {
      if (port === null) server.remove(SERVICES, WEB);
      else spec.template.spec.containers[0].ports = [{ name: port, containerPort: 80 }];
    },
  });
  const old = stage.cluster.podsOf('web').toSorted((a, b) => a.name.localeCompare(b.name));
  for (const [at, cpu] of usages.entries()) {
    old[at]!.process!.frozenMs = stage.clock.wallMs();
    stage.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, {
      metadata: { ...WEB, name: old[at]!.name },
      timestamp: new Date(stage.clock.wallMs()).toISOString(),
      containers: cpu ? [{ name: 'app', usage: { memory: '20Mi', cpu } }] : [],
    } as Json);
  }
  await stage.run(45);
  if (stage.action?.phase === 'AwaitingApproval' && replaced > 0) await stage.decide();
  else
    expect(JSON.stringify([stage.incident.reason, stage.action?.approval])).toMatch(
      /TargetBusy|using CPU/,
    );
  expect(census(stage, old)).toEqual({ old: 2 - replaced, new: replaced, detached: 0 });
});

it('leaves a worker alone between two bursts of CPU, and warns once it is quiet', async () => {
  const stage = await trialStage({
    adjust: (_: Json, server: RevertStage['server']) => server.remove(SERVICES, WEB),
  });
  freeze(stage);
  const use = (cpu: string) => {
    for (const { name } of stage.cluster.podsOf('web'))
      stage.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, {
        metadata: { ...WEB, name },
        timestamp: new Date(stage.clock.wallMs()).toISOString(),
        containers: [{ name: 'app', usage: { memory: '20Mi', cpu } }],
      } as Json);
    return stage.run(45);
  };
  for (const cpu of ['900m', '900m', '5m', '5m']) await use(cpu);
  expect(stage.records).toEqual([]);
  for (const cpu of ['5m', '5m']) await use(cpu);
  expect(stage.records[0].spec.approvalReason).toContain('cut off');
});
