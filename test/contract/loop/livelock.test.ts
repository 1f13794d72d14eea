// SPDX-License-Identifier: Apache-2.0
// What Homeostat leaves undone while a livelock lasts.
import { describe, expect, it } from 'vitest';
import type { ConcurrencyKind } from '../../../src/base/domain/evidence/concurrency.ts';
import type { Livelock } from '../../../src/base/domain/evidence/livelock.ts';
import { affectedWorkloadsIn } from '../../../src/control/scaling/affected-workloads.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { DEPLOYMENTS, ScalingWorld, WEB } from '../../model/scaling-world.ts';

const STORM = { kind: 'RetryStorm', subject: 'POST /bid' } as const;
const MESSAGE = { kind: 'RepeatedMessage', subject: 'orders/1' } as const;
const REPLICAS = { kind: 'ControllerFight', subject: 'spec.replicas' } as const;
const IMAGE = {
  kind: 'ControllerFight',
  subject: 'spec.template.spec.containers[app].image',
} as const;

describe('errors during a livelock', () => {
  it.each<[string, Pick<Livelock, 'kind' | 'subject'>, string, boolean]>([
    ['restart', STORM, 'stock', false],
    ['restart', MESSAGE, 'stock', false],
    ['restart', STORM, 'web', true],
    ['restart', REPLICAS, 'stock', true],
    ['rollback', STORM, 'stock', true],
    ['rollback', IMAGE, 'stock', false],
  ])('%s of stock, with %j in %s: %s', async (action, livelock, where, isTaken) => {
    const world = new CauseWorld({ mode: 'Approve', actions: [{ name: 'fix', [action]: {} }] });
    await world.clock.advance(120_000);
    if (action === 'rollback') world.workloads.get('stock')!.rollOut();
    await world.pass(40);
    world.livelocks = [{ ...livelock, summary: '', workloadUid: world.workloads.get(where)!.uid }];
    world.fail('stock');
    const podUid = world.subject('stock').pod.uid;
    world.blame(action === 'restart' ? { kind: 'Code', podUid } : {}, ['stock']);
    await world.pass(15);
    expect(world.state.actions().length > 0).toBe(isTaken);
    expect(world.state.incidents()[0]?.status?.reason === 'NotConfident').toBe(!isTaken);
  });
});

describe('the errors of a workload with a finding', () => {
  it.each<[ConcurrencyKind, number, number, readonly string[]]>([
    ['RetryStorm', 0, 10, ['Livelock']],
    ['RetryStorm', 0, 200, ['Livelock', 'ErrorRate']],
    ['RepeatedMessage', 0, 10, ['Livelock', 'ErrorRate']],
    ['ControllerFight', 0, 10, ['Livelock', 'ErrorRate']],
    ['DatabaseDeadlock', 20, 10, ['Deadlock']],
    ['DatabaseDeadlock', 1, 10, ['Deadlock', 'ErrorRate']],
  ])(
    '%s (%i deadlocks), %i s before them: Incidents %j',
    async (kind, count, seconds, expected) => {
      const trigger = count > 0 ? { deadlock: {} } : { livelock: {} };
      const triggers = [
        { name: 'errors', errorRate: {} },
        { name: 'found', ...trigger },
      ];
      const world = new CauseWorld({ triggers });
      const sinceMs = world.clock.wallMs() - 1_000 * seconds;
      world.finding = (name) =>
        name !== 'stock'
          ? {}
          : {
              firing: true,
              classification: 'found',
              symptom: { sinceMs, traceIds: [] },
              measures: { databaseDeadlocks: count },
              concurrency: [
                { kind, subject: 'x', summary: 'x', certainty: 'Proven', remedies: [] },
              ],
            };
      await world.pass(4);
      // Callers keep scaling beside a fight.
      expect(affectedWorkloadsIn(world.state)('shop')).toHaveLength(
        kind === 'ControllerFight' ? 0 : 1,
      );
      world.fail('stock');
      world.blame({ kind: 'Database' }, ['postgres', 'stock']);
      await world.pass(25);
      expect(world.state.incidents().map(({ spec }) => spec.detector)).toEqual(expected);
    },
  );
});

describe('two controllers that fight over the replicas', () => {
  it('open an Incident, and autoscale keeps out of the field until they stop', async () => {
    const world = new ScalingWorld({ owner: 'nobody' });
    const triggers = [{ name: 'loops', livelock: {} }];
    world.addPolicy('heal', { policy: { triggers, actions: [{ name: 'restart', restart: {} }] } });
    await world.run(120);
    for (const turn of [0, 1, 2, 3, 4]) {
      world.server.update(DEPLOYMENTS, WEB, (web) => {
        const fieldsV1 = { 'f:spec': { 'f:replicas': {} } };
        web.spec.replicas = 2 + (turn % 2);
        Object.assign(web.metadata, {
          managedFields: [{ manager: ['one', 'other'][turn % 2], fieldsV1 }],
        });
      });
      await world.run(5);
    }
    await world.run(10);
    const before = world.writes().length;
    await world.run(60, 200);
    expect([world.replicas, world.status.reason]).toEqual([2, 'Livelock']);
    expect(world.writes()).toHaveLength(before);
    const incidents = () => world.server.peek({ group: 'homeostat.dev', resource: 'incidents' });
    expect(incidents().map(({ status }) => status.concurrency)).toMatchObject([
      [{ kind: 'ControllerFight', subject: 'spec.replicas' }],
    ]);
    await world.run(330);
    expect(world.replicas).toBeGreaterThan(2);
    expect(incidents().map(({ status }) => status.state)).toEqual(['Resolved']);
  });
});
