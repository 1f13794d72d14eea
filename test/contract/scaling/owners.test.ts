// SPDX-License-Identifier: Apache-2.0
// What is written to whom, and that it is given back.
import { describe, expect, it } from 'vitest';
import { HOLDS } from '../../../src/api/replica-hold.ts';
import { FLOOR } from '../../../src/base/domain/cluster/marks.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { ofLength } from '../../length.ts';
import type { Fault } from '../../model/fault-port.ts';
import { installAdmission, say } from '../../model/people.ts';
import {
  afterSurge,
  DEPLOYMENTS,
  HPAS,
  POLICIES,
  SCALED_OBJECTS,
  ScalingWorld,
  WEB,
} from '../../model/scaling-world.ts';

const setMinimum = (world: ScalingWorld, minReplicas: number) =>
  world.server.update(HPAS, WEB, ({ spec }) => Object.assign(spec, { minReplicas }));

const expectPlain = ({ hpa }: ScalingWorld, minReplicas = 2) => {
  expect(hpa.spec.minReplicas).toBe(minReplicas);
  expect({ ...hpa.metadata.annotations, ...hpa.metadata.labels }).toEqual({});
};

describe('through the owner', () => {
  it.each([
    ['HPA', 'horizontalpodautoscalers/'],
    ['KEDA', 'scaledobjects/'],
    ['nobody', 'deployments/scale'],
  ] as const)('%s: up with the demand and down again, by %s alone', async (owner, written) => {
    const world = await afterSurge({ owner });
    expect(world.replicas).toBeGreaterThanOrEqual(6);
    expect(world.status).toMatchObject({
      phase: 'Holding',
      demand: { present: 200 },
      asked: { present: 6, max: expect.any(Number) },
    });
    expect(world.status.demand?.serviceSeconds).toBeCloseTo(0.1, 1);
    expect(world.condition('Scaling').status).toBe('True');
    await world.run(240, 10);
    expect(world.replicas).toBe(2);
    expect(
      new Set(
        world.writes().map(({ request }) => `${request.resource}/${request.subresource ?? ''}`),
      ),
    ).toEqual(new Set([written]));
    if (owner === 'HPA') expectPlain(world);
    // It may go to zero again.
    if (owner === 'KEDA')
      expect(world.server.find(SCALED_OBJECTS, WEB)?.spec).not.toHaveProperty('minReplicaCount');
  });

  const managed = (manager: string, operation: string) => [
    { manager, operation, fieldsV1: { 'f:spec': { 'f:minReplicas': {} } } },
  ];
  const applied = (spec: object) => ({
    'argocd.argoproj.io/tracking-id': 'shop',
    'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify({ spec }),
  });
  it.each([
    ['Flux', 'Advising', { managedFields: managed('kustomize-controller', 'Apply') }],
    ['Argo CD', 'Advising', { annotations: applied({ minReplicas: 2 }) }],
    [
      'Argo CD, and Git leaves the field out',
      'Holding',
      { annotations: applied({}), managedFields: managed('argocd-controller', 'Update') },
    ],
  ])('%s: %s', async (_, phase, marks) => {
    const world = await afterSurge({}, ({ server }) =>
      server.update(HPAS, WEB, ({ metadata }) => Object.assign(metadata, marks)),
    );
    expect(world.status.phase).toBe(phase);
    expect(world.status.wanted).toBeGreaterThan(2);
    expect(world.writes().length > 0).toBe(phase === 'Holding');
  });

  it('DryRun tells what it would have held beside what there was', async () => {
    const world = await afterSurge({ policy: { mode: 'DryRun' } });
    expect(world.writes()).toEqual([]);
    expect(world.events[0]?.note).toMatch(/^would have held \d+ replicas where there were 2: /);
  });

  it("keeps the autoscaler's bounds whatever the policy says", async () => {
    const world = new ScalingWorld({ autoscale: { minReplicas: 1, maxReplicas: 50 } });
    await world.run(200, 5);
    expect(world.writes()).toEqual([]);
    await world.run(300, 5_000);
    expect(world.hpa.spec.minReplicas).toBe(20);
  });

  it('writes little in an hour of steady load', async () => {
    const world = await afterSurge();
    const [others, own] = [world.writes().length, world.writes('own').length];
    await world.run(3_600);
    expect(world.writes().length - others).toBeLessThanOrEqual(28);
    expect(world.writes('own').length - own).toBeLessThanOrEqual(90);
  });
});

describe('others', () => {
  it("a person's minimum wins, and is what later floors go back to", async () => {
    const world = await afterSurge();
    setMinimum(world, 4);
    await world.run(500);
    expectPlain(world, 4);
    expect(world.status.reason).toBe('Overruled');
    await world.run(200);
    expect(JSON.parse(world.hpa.metadata.annotations?.[FLOOR] ?? '').before).toBe(4);
  });

  it.each(['HPA', 'nobody'] as const)(
    '%s: who reverts us twice is left alone until the policy changes',
    async (owner) => {
      const world = new ScalingWorld({
        owner,
        policy: { safety: { cooldown: { perTarget: '1m' } } },
      });
      for (let round = 0; round < 100; round += 1) {
        await world.run(5, 200);
        if (owner === 'HPA') setMinimum(world, 2);
        else world.web.scale(2);
      }
      expect(world.status.changes).toHaveLength(2);
      expect(world.condition('Scaling').reason).toBe('Contested');
      world.edit(() => undefined);
      await world.run(30);
      expect(world.replicas).toBeGreaterThan(2);
    },
  );

  it.each([
    ['other (0)', (world: ScalingWorld) => world.addPolicy('other')],
    ['HPA web and ScaledObject web', (world: ScalingWorld) => world.addScaler('KEDA')],
  ])('%s: Conflicted, and nothing is done', async (names, prepare) => {
    const world = await afterSurge({}, prepare);
    expect(world.writes()).toEqual([]);
    expect(world.condition('Conflicted')).toMatchObject({
      status: 'True',
      message: expect.stringContaining(names),
    });
  });

  it('a policy of higher priority takes over, from the true minimum', async () => {
    const world = await afterSurge();
    world.addPolicy('other', { policy: { priority: 1 } });
    await world.run(90);
    expect(world.server.peek(HOLDS).map(({ status }) => status.held?.before)).toEqual([
      undefined,
      2,
    ]);
  });

  it('a policy that heals is no rival', async () => {
    const policy = {
      triggers: [{ name: 'leak', memoryLeak: {} }],
      actions: [{ name: 'restart', restart: {} }],
    };
    const world = await afterSurge({}, (each) => each.addPolicy('leak', { policy }));
    expect(['web', 'leak'].map((name) => world.condition('Conflicted', name).status)).toEqual([
      'False',
      'False',
    ]);
  });
});

describe('brakes', () => {
  it.each([
    ['NoMaximum', { owner: 'nobody', autoscale: { maxReplicas: undefined } }, undefined],
    ['ScaledToZero', { owner: 'nobody' }, (world: ScalingWorld) => world.web.scale(0)],
  ] as const)('%s', async (reason, options, prepare) => {
    const world = await afterSurge(options, prepare);
    expect(world.writes()).toEqual([]);
    expect(world.condition('Scaling')).toMatchObject({ status: 'False', reason });
  });

  it('a hold is charged once', async () => {
    const world = await afterSurge({
      policy: { safety: { budgets: [{ name: 'one', max: 1, scope: 'Policy' }] } },
    });
    expect(world.status.changes?.length).toBeGreaterThan(1);
    expect(world.server.find(POLICIES, WEB)?.status.budgets[0].used).toBe(1);
  });

  it('a first change that never took effect leaves the budget to another workload', async () => {
    const policy = {
      targets: ['web', 'api'].map((name) => ({ name, kind: 'Deployment', resourceName: name })),
      safety: { budgets: [{ name: 'one', max: 1, scope: 'Policy' }] },
    };
    const world = new ScalingWorld({
      policy,
      faults: ({ writeIndex, request }) =>
        writeIndex !== null && request.resource === HPAS.resource && request.dryRun !== true
          ? { kind: 'refuse', status: 403 }
          : null,
    });
    await world.run(60);
    // The watch would replace the reservation with the record, which ends by itself.
    world.operator.watch.lag(HOLDS.resource);
    await world.run(40, 100);
    expect(world.status.reason).toBe('Refused');
    await world.run(120, 10);
    world.operator.watch.catchUp();
    expect(world.status.intent ?? world.status.chargedAt).toBeUndefined();
    // Its minimum is above its replicas, so it needs the one change that the budget allows.
    world.addWorkload('api');
    world.edit((spec) => Object.assign(spec.actions[0].autoscale, { minReplicas: 3 }));
    world.edit((spec) => spec.targets.shift());
    await world.run(90);
    const api = world.server.find(DEPLOYMENTS, { ...WEB, name: 'api' });
    expect(api?.spec.replicas).toBe(3);
  });

  it('a pause keeps the floor where it is, beyond its expiry', async () => {
    const world = await afterSurge({ autoscale: { expiry: '30s' } });
    const { replicas } = world;
    world.edit((spec) => spec.pauseRequests.push('alice'));
    await world.run(300, 10);
    expect(world.replicas).toBe(replicas);
  });

  it('Approve: the settings are approved once, and other ones anew', async () => {
    const world = await afterSurge({ policy: { mode: 'Approve' } }, ({ server }) =>
      installAdmission(server),
    );
    const hold = world.server.peek(HOLDS)[0] as ModelObject;
    expect([world.status.phase, world.writes()]).toEqual(['AwaitingApproval', []]);
    say(world.server, hold);
    await world.run(30);
    expect(world.status).toMatchObject({ phase: 'Holding', approval: { approver: 'alice' } });
    world.edit((spec) => Object.assign(spec.actions[0].autoscale, { maxReplicas: 15 }));
    await world.run(30);
    expect(world.status.phase).toBe('AwaitingApproval');
    say(world.server, hold, { decision: 'Reject' });
    await world.run(30);
    expectPlain(world);
  });
});

describe('giving back', () => {
  it.each([
    ['the policy is deleted', (world: ScalingWorld) => world.server.remove(POLICIES, WEB)],
    [
      'the mode is lowered',
      (world: ScalingWorld) => world.edit((spec) => Object.assign(spec, { mode: 'DryRun' })),
    ],
  ])('within 30 s when %s', async (_, end) => {
    const world = await afterSurge();
    end(world);
    await world.run(30);
    expectPlain(world);
    expect(world.server.peek(HOLDS)).toHaveLength(world.server.peek(POLICIES).length);
  });

  it('plain replicas: those taken away come back, those added stay', async () => {
    for (const [rate, isFewer] of [
      [5, true],
      [200, false],
    ] as const) {
      const world = new ScalingWorld({ owner: 'nobody', autoscale: { minReplicas: 1 } });
      await world.run(300, rate);
      const held = world.replicas;
      expect(held < 2).toBe(isFewer);
      world.server.remove(POLICIES, WEB);
      await world.run(30);
      expect(world.replicas).toBe(Math.max(2, held));
    }
  });

  it('the next leader keeps a floor that has not expired, and gives one back that has', async () => {
    const world = await afterSurge({ autoscale: { expiry: '2m' } });
    const { replicas } = world;
    world.pipeline = () => [];
    world.restart();
    await world.run(200);
    expect(world.replicas).toBe(replicas);
    world.operator.kill();
    await world.run(125);
    world.restart();
    await world.run(30);
    expectPlain(world);
    expect(world.status.overruled).toBeUndefined();
    expect(world.status.changes?.at(-1)?.because).toContain('expired');
  });

  const FAULTS: readonly Fault[] = [
    { kind: 'crash', when: 'before' },
    { kind: 'crash', when: 'after' },
    { kind: 'lost' },
  ];
  it.each(['HPA', 'nobody'] as const)(
    '%s: a fault at any write loses neither a change nor the value before',
    async (owner) => {
      const strikes = FAULTS.flatMap((fault) =>
        Array.from({ length: ofLength(9, 20) }, (_, at) => ({ fault, at })),
      );
      for (const { fault, at } of strikes) {
        let writes = 0;
        const world = new ScalingWorld({
          owner,
          faults: ({ writeIndex, request }) =>
            writeIndex !== null && request.resource !== POLICIES.resource && writes++ === at
              ? fault
              : null,
        });
        for (const rate of [100, 100, 100, 10, 10, 10, 10, 10]) {
          await world.run(50, rate);
          if (world.operator.isStruck) world.restart();
        }
        const { changes = [], overruled, intent } = world.status;
        const where = `${JSON.stringify(fault)} at write ${at}`;
        expect([world.replicas, overruled, intent, changes.length > 1], where).toEqual([
          2,
          undefined,
          undefined,
          true,
        ]);
        expect([...changes.map(({ from }) => from), 2], where).toEqual([
          2,
          ...changes.map(({ to }) => to),
        ]);
      }
    },
  );
});
