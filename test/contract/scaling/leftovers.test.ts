// SPDX-License-Identifier: Apache-2.0
// What was changed is undone, or reported with the command that undoes it, whatever goes away.
import { describe, expect, it } from 'vitest';
import { HOLDS } from '../../../src/api/replica-hold.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import { finish } from '../../../src/operator/uninstall/finish.ts';
import {
  HPAS,
  POLICIES,
  type ScalingOptions,
  ScalingWorld,
  WEB,
} from '../../model/scaling-world.ts';
import { silentLog } from '../../rig/silent-log.ts';

/** Each changes the two replicas of the workload. */
const CHANGES = {
  floor: { autoscale: { minReplicas: 4 } },
  added: { owner: 'nobody', autoscale: { minReplicas: 4 } },
  removed: {
    owner: 'nobody',
    autoscale: { minReplicas: 1, behavior: { scaleDown: { stabilizationWindowSeconds: 0 } } },
  },
} as const;
const SCALE_BACK = 'kubectl scale deployments.apps web -n shop --current-replicas=4 --replicas=2';

const changed = async (options: ScalingOptions) => {
  const world = new ScalingWorld(options);
  for (let step = 0; step < 60 && world.replicas === 2; step += 1) await world.run(5, 5);
  expect(world.replicas).not.toBe(2);
  return world;
};

const removePolicy = ({ server }: ScalingWorld) => server.remove(POLICIES, WEB);
const removeHold = ({ server }: ScalingWorld) => {
  for (const { metadata } of server.all(HOLDS)) server.remove(HOLDS, metadata);
};
const breakPolicy = (world: ScalingWorld) =>
  world.edit((spec) => Object.assign(spec, { mode: 'Atuo' }));
const leftOver = ({ events }: ScalingWorld) =>
  events.filter(({ reason }) => reason === 'ScalingLeftOver').map(({ note }) => note);

const ENDS: Readonly<Record<string, (world: ScalingWorld) => unknown>> = {
  'the policy is invalid': breakPolicy,
  'the policy selects something else': (world) =>
    world.edit(({ targets }) => Object.assign(targets[0], { resourceName: 'other' })),
  'policy and hold are deleted': (world) => [removePolicy(world), removeHold(world)],
  'the hold is deleted, and later the policy': async (world) => {
    removeHold(world);
    await world.run(20);
    removePolicy(world);
  },
  'the policy is deleted while nobody leads': (world) => {
    world.operator.kill();
    removePolicy(world);
    world.restart();
  },
};

describe.each(['floor', 'added', 'removed'] as const)('%s', (change) => {
  it.each(Object.entries(ENDS))('when %s', async (_, end) => {
    const world = await changed(CHANGES[change]);
    await end(world);
    await world.run(40);
    expect([world.replicas, leftOver(world)]).toEqual(
      change === 'added' ? [4, [expect.stringContaining(SCALE_BACK)]] : [2, []],
    );
  });
});

describe('a floor', () => {
  it('is found without policy or hold, by one search of a new leader', async () => {
    const world = await changed(CHANGES.floor);
    world.operator.kill();
    removePolicy(world);
    removeHold(world);
    world.restart();
    await world.run(30);
    const reads = () =>
      world.server.audit.filter(({ request }) => request.resource === HPAS.resource);
    const before = reads().length;
    await world.run(120);
    expect([world.replicas, reads().length]).toEqual([2, before]);
  });

  it('that cannot be returned is reported with a command that works, and keeps its hold', async () => {
    const world = await changed(CHANGES.floor);
    const handle = world.server.handle.bind(world.server);
    world.server.handle = (user, request) =>
      request.verb === 'patch' && request.resource === HPAS.resource
        ? refuse(403, 'Forbidden', 'denied by a webhook')
        : handle(user, request);
    removePolicy(world);
    await world.run(20);
    const { undo = '' } = world.status;
    expect(leftOver(world)[0]).toContain(undo);
    const body = JSON.parse(undo.split("'")[1] ?? '');
    handle('alice', { verb: 'patch', patchType: 'json', ...HPAS, ...WEB, body });
    await world.run(20);
    expect([world.replicas, world.server.peek(HOLDS)]).toEqual([2, []]);
  });
});

describe('a floor beside a watched namespace that has been deleted with its Role', () => {
  const abandoned = async () => {
    const world = await changed(CHANGES.floor);
    world.operator.kill();
    world.watchNamespaces = ['deleted', WEB.namespace];
    const handle = world.server.handle.bind(world.server);
    world.server.handle = (user, request) =>
      request.resource === HPAS.resource && request.namespace !== WEB.namespace
        ? refuse(403, 'Forbidden', 'no access to deleted')
        : handle(user, request);
    return world;
  };

  it('is found by a new leader', async () => {
    const world = await abandoned();
    removePolicy(world);
    removeHold(world);
    world.restart();
    await world.run(30);
    expect(world.hpa.spec.minReplicas).toBe(2);
  });

  it('is returned by an uninstall, which reports what it could not read', async () => {
    const { server, clock, watchNamespaces } = await abandoned();
    const errors: unknown[] = [];
    const log = { ...silentLog, error: (_: string, fields?: object) => errors.push(fields) };
    const operator = { namespace: 'homeostat-system', name: 'homeostat' };
    void finish({ cluster: server.portFor('finish'), clock, log }, operator, watchNamespaces);
    await clock.advance(85_000);
    expect([server.find(HPAS, WEB)?.spec.minReplicas, errors]).toEqual([
      2,
      [{ detail: expect.stringContaining('no access to deleted') }],
    ]);
  });
});

describe('replicas', () => {
  it('that were removed come back in DryRun', async () => {
    const world = await changed(CHANGES.removed);
    world.edit((spec) => Object.assign(spec, { mode: 'DryRun' }));
    await world.run(60);
    expect(world.replicas).toBe(2);
  });

  it('that were removed just before a crash come back', async () => {
    const world = await changed({
      ...CHANGES.removed,
      faults: ({ request }) =>
        request.subresource === 'scale' && !request.dryRun
          ? { kind: 'crash', when: 'after' }
          : null,
    });
    expect(world.status.held).toBeUndefined();
    removePolicy(world);
    world.restart();
    await world.run(20);
    expect(world.replicas).toBe(2);
  });

  it('keep their record through a typo in the policy, and its command is in an Event', async () => {
    const world = await changed(CHANGES.added);
    expect(world.events[0]?.note).toContain(SCALE_BACK);
    breakPolicy(world);
    await world.run(20);
    expect(world.status).toMatchObject({ phase: 'Blocked', reason: 'PolicyInvalid' });
    world.edit((spec) => Object.assign(spec, { mode: 'Auto' }));
    await world.run(20);
    expect(world.status).toMatchObject({ phase: 'Holding', held: { before: 2 }, undo: SCALE_BACK });
  });
});
