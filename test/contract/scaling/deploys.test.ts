// SPDX-License-Identifier: Apache-2.0
// A deploy succeeds during and after a floor, and its value wins.
import { describe, expect, it } from 'vitest';
import { HOLDS, MAX_RESETS } from '../../../src/api/replica-hold.ts';
import { FLOOR, HELD } from '../../../src/base/domain/cluster/marks.ts';
import { ofLength } from '../../length.ts';
import type { Fault } from '../../model/fault-port.ts';
import { deployMinimum, minimumManagers, trackOwnership } from '../../model/field-ownership.ts';
import {
  DEPLOYMENTS,
  HPAS,
  POLICIES,
  type ScalingOptions,
  ScalingWorld,
  WEB,
} from '../../model/scaling-world.ts';

const surge = async (options: ScalingOptions = {}, operation = 'Apply') => {
  const world = new ScalingWorld(options);
  trackOwnership(world.server, 'helm', operation);
  await world.run(30);
  await world.run(60, 200);
  return world;
};

const stateOf = ({ hpa }: ScalingWorld) => ({
  minimum: hpa.spec.minReplicas,
  marks: Object.keys({ ...hpa.metadata.annotations, ...hpa.metadata.labels }),
  managers: minimumManagers(hpa),
});

const entry = (manager: string, operation: string, field: string) => ({
  manager,
  operation,
  apiVersion: 'autoscaling/v2',
  fieldsV1: { 'f:spec': { [`f:${field}`]: {} } },
});

const removePolicy = async (world: ScalingWorld) => {
  world.server.remove(POLICIES, WEB);
  await world.run(20);
};

describe('a deploy during a floor', () => {
  it.each([
    ['Apply', 2],
    ['Apply', 3],
    ['Update', 2],
  ])('by %s of %i is no fight, and is what the floor returns to', async (operation, minimum) => {
    const world = await surge({}, operation);
    for (let deploy = 0; deploy < 3; deploy += 1) {
      deployMinimum(world.server, minimum, { operation });
      await world.run(70);
      expect(world.status).toMatchObject({ phase: 'Holding', held: { before: minimum } });
    }
    await removePolicy(world);
    expect(stateOf(world)).toEqual({ minimum, marks: [], managers: ['helm'] });
  });

  it.each(['helm', 'another', 'kubectl-client-side-apply'])(
    'by %s of the very value of the floor keeps that value',
    async (manager) => {
      const world = await surge({}, manager === 'helm' ? 'Apply' : 'Update');
      const { minimum } = stateOf(world);
      expect(minimum).toBeGreaterThan(2);
      if (manager !== 'kubectl-client-side-apply')
        deployMinimum(world.server, minimum, { manager });
      else
        world.server.update(HPAS, WEB, ({ metadata, spec }) =>
          Object.assign(metadata.annotations ?? {}, {
            'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify({ spec }),
          }),
        );
      await removePolicy(world);
      expect(stateOf(world)).toMatchObject({ minimum, marks: expect.not.arrayContaining([FLOOR]) });
    },
  );

  it('by a controller that applies in a loop makes us pause', async () => {
    const world = await surge();
    for (let round = 0; round < 2 * MAX_RESETS; round += 1) {
      deployMinimum(world.server, 2);
      await world.run(30);
    }
    expect([world.status.reason, stateOf(world).minimum]).toEqual(['Overruled', 2]);
  });
});

describe('the field goes back to its manager', () => {
  const FAULTS: readonly Fault[] = [
    { kind: 'crash', when: 'after' },
    ...ofLength<readonly Fault[]>([], [{ kind: 'crash', when: 'before' }, { kind: 'lost' }]),
  ];
  it.each(FAULTS)('after a fault at any write of a floor and its return: %j', async (fault) => {
    for (let at = 0, isStruck = true; isStruck; at += 1) {
      let writes = 0;
      const world = await surge({
        autoscale: { maxReplicas: 3, expiry: '90s' },
        faults: ({ writeIndex, request }) =>
          writeIndex !== null && request.resource === HPAS.resource && writes++ === at
            ? fault
            : null,
      });
      const recover = async () => {
        if (world.operator.isStruck) world.restart();
        await world.run(20);
      };
      await recover();
      expect(stateOf(world).managers, `write ${at}`).toEqual(['helm']);
      await removePolicy(world);
      await recover();
      expect(stateOf(world), `write ${at}`).toEqual({ minimum: 2, marks: [], managers: ['helm'] });
      isStruck = writes > at;
    }
  });

  it('at once when the autoscaler writes its status in between', async () => {
    const world = new ScalingWorld({ autoscale: { minReplicas: 3 } });
    trackOwnership(world.server, 'helm', 'Apply');
    const handle = world.server.handle.bind(world.server);
    let conflicts = 0;
    world.server.handle = (user, request) => {
      if (JSON.stringify(request.body ?? '').includes('managedFields') && conflicts++ === 0)
        world.server.update(HPAS, WEB, (hpa) => Object.assign(hpa, { status: {} }));
      return handle(user, request);
    };
    await world.run(5);
    expect([conflicts, stateOf(world)]).toMatchObject([2, { minimum: 3, managers: ['helm'] }]);
  });

  it.each([true, false])('that an earlier version took; its floor is there: %s', async (isHeld) => {
    const world = new ScalingWorld();
    world.operator.kill();
    world.server.remove(POLICIES, WEB);
    trackOwnership(world.server, 'helm', 'Apply');
    const floor = JSON.stringify({
      hold: 'gone',
      before: 2,
      value: 8,
      until: '2000-01-01T00:00:00Z',
    });
    const patch = (body: object) =>
      world.server.handle('old', { verb: 'patch', patchType: 'merge', ...HPAS, ...WEB, body });
    patch({ spec: { minReplicas: 8 } });
    if (isHeld)
      patch({ metadata: { annotations: { [FLOOR]: floor }, labels: { [HELD]: 'true' } } });
    else patch({ spec: { minReplicas: 2 } });
    expect(() => deployMinimum(world.server, 3)).toThrow('conflict');
    world.restart();
    await world.run(10);
    expect(stateOf(world)).toEqual({ minimum: 2, marks: [], managers: [] });
    expect(world.server.peek(HOLDS)).toEqual([]);
  });
});

describe('where a write would break a deploy or be undone', () => {
  const controller = (kind: string) => ({
    ownerReferences: [
      { apiVersion: 'example.com/v1', kind, name: 'web', uid: 'u', controller: true },
    ],
  });
  const applied = (field: string, ...managers: string[]) => ({
    managedFields: managers.map((manager) => entry(manager, 'Apply', field)),
  });
  it.each([
    ['helm', 'nobody', applied('replicas', 'helm')],
    ['helm and kubectl', 'HPA', applied('minReplicas', 'helm', 'kubectl')],
    ['Shop web', 'nobody', controller('Shop')],
    ['Shop web', 'HPA', controller('Shop')],
    ['Canary web', 'HPA', null],
  ] as const)('%s is named and only advised (autoscaler: %s)', async (name, owner, metadata) => {
    const world = new ScalingWorld({ owner, autoscale: { minReplicas: 4 } });
    if (metadata === null) {
      const primary = { ...WEB, name: 'web-primary', ...controller('Canary') };
      world.server.put(HPAS, {
        metadata: primary,
        spec: { scaleTargetRef: { name: primary.name } },
      });
    }
    world.server.update(owner === 'HPA' ? HPAS : DEPLOYMENTS, WEB, (object) =>
      Object.assign(object.metadata, metadata),
    );
    await world.run(10);
    expect([world.status, world.writes()]).toMatchObject([
      { phase: 'Advising', wanted: 4, message: expect.stringContaining(name) },
      [],
    ]);
  });

  it('replicas that an applier leaves out are set, and the hold says what that costs', async () => {
    const world = new ScalingWorld({ owner: 'nobody', autoscale: { minReplicas: 4 } });
    const ours = { ...entry('homeostat', 'Update', 'replicas'), subresource: 'scale' };
    const managedFields = [entry('helm', 'Apply', 'template'), ours];
    world.server.update(DEPLOYMENTS, WEB, ({ metadata }) =>
      Object.assign(metadata, { managedFields }),
    );
    await world.run(10);
    expect([world.replicas, world.status.message]).toEqual([
      4,
      expect.stringContaining('--force-conflicts'),
    ]);
  });
});
