// SPDX-License-Identifier: Apache-2.0
// What follows when there is no fix, or the first one does not help.

import { describe, expect, it, onTestFinished } from 'vitest';
import { CauseWorld } from '../../model/cause-world.ts';
import { say } from '../../model/people.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { ours, type RevertStage, WEB } from './revert-stage.ts';
import { freeze, trialStage, withTraffic } from './trial-stage.ts';

const steps = ({ records }: RevertStage) =>
  records.map(({ spec, status }) => `${spec.step.name} ${spec.workload.name} ${status.phase}`);

describe('requests that keep failing', () => {
  const failing = async (policy: object = {}) => {
    const world = new CauseWorld(policy);
    onTestFinished(() => world.operator.stop());
    await world.clock.advance(120_000);
    world.workloads.get('stock')!.rollOut();
    await world.pass(40);
    world.keepsFailing = true;
    world.fail('stock');
    world.blame({ kind: 'Code' }, ['stock']);
    const statusAfter = async (seconds: number) => {
      await world.pass(seconds);
      return world.server.peek(ours('incidents'))[0]!.status;
    };
    return { world, statusAfter };
  };

  it('escalate without a remedy, and still get one that is found later', async () => {
    const { world, statusAfter } = await failing();
    expect(await statusAfter(100)).toMatchObject({ state: 'Open' });
    expect(await statusAfter(45)).toMatchObject({ state: 'Escalated', reason: 'NoRemedy' });
    world.restart();
    const { state, closedAt } = await statusAfter(10);
    expect([state, closedAt]).toEqual(['Escalated', undefined]);
    const { onsetMs } = world.disturbances[0]!;
    world.blame({}, ['stock']);
    world.disturbances = world.disturbances.map((each) => ({ ...each, onsetMs }));
    expect(await statusAfter(30)).toMatchObject({ state: 'Mitigating' });
  });

  it('keep their Incident when newer evidence arrives during a pass', async () => {
    const { world, statusAfter } = await failing();
    await statusAfter(30);
    world.detectsDuringDiagnosis = true;
    expect(await statusAfter(10)).toMatchObject({ state: 'Open', reason: 'NoRemedy' });
  });

  it('keep the reason of their escalation while the alarm ends', async () => {
    const { world, statusAfter } = await failing();
    await statusAfter(145);
    world.measures = { confirmations: 1 };
    world.recover();
    expect(await statusAfter(5)).toMatchObject({ state: 'Escalated', reason: 'NoRemedy' });
  });

  it('call nobody in a dry run', async () => {
    const { statusAfter } = await failing({ mode: 'DryRun' });
    expect(await statusAfter(150)).toMatchObject({ state: 'Open' });
  });

  it('escalate soon after a rollback, which is still being verified', async () => {
    const { world, statusAfter } = await failing({ verify: {} });
    world.blame({}, ['stock']);
    expect(await statusAfter(60)).toMatchObject({ state: 'Mitigating', reason: 'Verifying' });
    const status = await statusAfter(60);
    expect(status).toMatchObject({ state: 'Escalated', reason: 'Ineffective' });
    expect(status.summary.todo).not.toMatch(/wait|revert/i);
    world.recover();
    expect(await statusAfter(10)).toMatchObject({ state: 'Mitigating', reason: 'Verifying' });
  });
});

it('asks for a restart after a revert that has not helped', async () => {
  const stage = await trialStage({
    policy: { verify: {} },
    adjust: ({ spec: { template } }: Json) => {
      template.spec.volumes = [{ name: 'files', configMap: { name: 'web' } }];
      Object.assign(template.spec.containers[0], {
        envFrom: [],
        volumeMounts: [{ name: 'files', mountPath: '/etc/web' }],
      });
    },
  });
  stage.edit({ LOG: 'b' });
  freeze(await stage.run(20));
  say(stage.server, (await stage.asked()).records[0]);
  await stage.run(200, () => stage.records[1]);
  expect(steps(await stage.run(10))).toEqual(['undo web Verifying', 'try web AwaitingApproval']);
  expect(stage.incident.summary.response).toContain('approval');
  say(stage.server, stage.records[1]);
  await stage.run(900, () => stage.records.every(({ status }) => status.finishedAt));
  expect(stage.records.map(({ status }) => status.reason === 'Effective')).toEqual([false, true]);
});

describe('a server whose client reports the error', () => {
  const failing = async (sql: string, image = 'pooler:1', keepsConnections = false) => {
    const stage = await trialStage({
      others: ['front', 'db'],
      adjust: (_: Json, server: RevertStage['server']) =>
        server.update(DEPLOYMENTS, { ...WEB, name: 'db' }, ({ spec }) => {
          spec.template.spec.containers[0].image = image;
        }),
    });
    const traffic = await withTraffic(stage);
    const [old] = stage.cluster.podsOf('db');
    const clients = stage.cluster.podsOf('web');
    traffic.reaches = (pod) => !keepsConnections || clients.includes(pod);
    let calls = 0;
    traffic.respond = () => {
      const pods = stage.cluster.podsOf('db').filter(({ isEndpoint }) => isEndpoint);
      return pods[calls++ % pods.length] === old ? { sql } : {};
    };
    return stage.asked();
  };

  it.each([
    ['fails too', false],
    ['gets no requests', true],
  ])('is tried after a new pod of the client that %s', async (_, keepsConnections) => {
    const stage = await failing(
      'x509: certificate has expired or is not yet valid',
      undefined,
      keepsConnections,
    );
    await stage.decide();
    await (await stage.asked()).decide();
    expect(steps(stage)).toEqual(['try web Undone', 'try db Succeeded']);
  });

  it.each<[string, string[]]>([
    ['postgres:17', []],
    ['pooler:1', ['try db AwaitingApproval']],
  ])(
    'is tried first if nothing points to the client, unless it has data: %s',
    async (image, all) => {
      expect(steps(await failing('pooler cannot connect to server', image))).toEqual(all);
    },
  );
});
