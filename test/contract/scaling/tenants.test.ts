// SPDX-License-Identifier: Apache-2.0
// What one namespace does neither delays, stops nor shows in the scaling of another.
import { describe, expect, it } from 'vitest';
import { invariantSpecSchema } from '../../../src/api/invariant-spec.ts';
import { HOLDS } from '../../../src/api/replica-hold.ts';
import type { ApiReply, ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { invariants } from '../../../src/control/safety/invariants/index.ts';
import { MAX_POLICIES } from '../../../src/control/scaling/claims.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import { HPAS, POLICIES, ScalingWorld, SLO, WEB } from '../../model/scaling-world.ts';
import { ModelWorkload } from '../../model/workload.ts';

const NAMESPACES = { group: '', resource: 'namespaces' };
const INVARIANTS = { group: 'homeostat.dev', resource: 'invariantspecs' };
const INVARIANT = invariantSpecSchema(invariants).parse({
  target: { kind: 'Deployment', resourceName: 'db' },
  replicasWithin: { min: 3 },
});

/** The namespace `other` wants 64 objects of an unknown kind scaled. `answer` takes the requests that this causes. */
const besideOther = async (answer: (world: ScalingWorld) => Promise<ApiReply | null>) => {
  const world = new ScalingWorld();
  const { server } = world;
  const asked: ApiRequest[] = [];
  server.portFor = (user) => ({
    send: async (request) => {
      const isOthers =
        request.group === 'example.com' ||
        (request.namespace === 'other' && request.group === 'autoscaling');
      if (isOthers) asked.push(request);
      return (isOthers ? await answer(world) : null) ?? server.handle(user, request);
    },
  });
  server.put(NAMESPACES, { metadata: { name: 'other' } });
  for (const name of ['a', 'b']) {
    const targets = Array.from({ length: 32 }, (_, index) => ({
      name: `t${index}`,
      apiVersion: 'example.com/v1',
      kind: 'Thing',
      resourceName: `${name}${index}`,
    }));
    const actions = [{ name: 'scale', autoscale: { slo: SLO, maxReplicas: 2 } }];
    const spec = healingPolicySpecSchema.parse({ targets, actions });
    server.put(POLICIES, { metadata: { namespace: 'other', name }, spec });
  }
  world.restart();
  await world.run(30);
  return { world, asked };
};

describe('another namespace', () => {
  it.each([
    ['hang', ({ clock }: ScalingWorld) => clock.sleep(600_000).then(() => null)],
    ['are refused', () => Promise.resolve(refuse(403, 'Forbidden', 'no'))],
    ['throw', () => Promise.reject(new Error('broken'))],
  ])('whose requests %s delays neither a floor nor its return', async (_, answer) => {
    const { world } = await besideOther(answer);
    await world.run(25, 200);
    expect(world.replicas).toBeGreaterThan(2);
    world.server.remove(POLICIES, WEB);
    await world.run(20);
    expect([world.replicas, world.server.peek(HOLDS)]).toEqual([2, []]);
  });

  it('asks discovery once for all its targets, and less often while they are missing', async () => {
    const { world, asked } = await besideOther(() => Promise.resolve(null));
    await world.run(90);
    expect(asked.filter(({ resource }) => resource === '')).toHaveLength(5);
  });
});

it('a namespace in which nothing is held reads its autoscalers little more than once for each figure', async () => {
  const world = new ScalingWorld();
  await world.run(240);
  const lists = world.server.audit.filter(({ request }) => request.resource === HPAS.resource);
  expect(lists.length).toBeLessThanOrEqual(240 / 10 + 5);
});

it('only so many policies are evaluated for one workload, the one that acts first', async () => {
  const world = new ScalingWorld({ policy: { mode: 'DryRun' } });
  for (let index = 1; index < MAX_POLICIES; index += 1)
    world.addPolicy(`p${index}`, { policy: { mode: 'DryRun' } });
  world.addPolicy('acting', { autoscale: { minReplicas: 4 } });
  await world.run(10);
  expect([world.replicas, world.server.peek(HOLDS).length]).toEqual([4, MAX_POLICIES]);
  expect(world.condition('Scaling', `p${MAX_POLICIES - 1}`).reason).toBe('Conflict');
});

describe('web calls one of two workloads named db', () => {
  it.each([
    { called: 'shop', troubled: 'staging', isNamed: true, waits: false },
    { called: 'shop', troubled: 'staging', isNamed: false, waits: false },
    { called: 'staging', troubled: 'shop', isNamed: true, waits: false },
    { called: 'staging', troubled: 'staging', isNamed: true, waits: true },
    { called: 'shop', troubled: 'shop', isNamed: false, waits: true },
  ])('%j', async ({ called, troubled, isNamed, waits }) => {
    const world = new ScalingWorld();
    world.server.put(NAMESPACES, { metadata: { name: 'staging' } });
    const both = ['shop', 'staging'].map((namespace) => {
      const shape = { namespace, name: 'db', kind: 'Deployment', replicas: 1 } as const;
      const [pod] = new ModelWorkload(world.server, world.clock, shape).pods();
      return { namespace, podUid: pod?.metadata.uid ?? '' };
    });
    world.server.put(INVARIANTS, {
      metadata: { namespace: troubled, name: 'db' },
      spec: INVARIANT,
    });
    world.pipeline = (spans) =>
      spans.flatMap((span) => [
        span,
        { ...span, id: 2, parent: 1, kind: 'client' as const },
        ...both.map(({ namespace, podUid }, index) => ({
          ...span,
          id: 3 + index,
          parent: namespace === called ? 2 : 0,
          service: 'db',
          podUid,
          ...(isNamed && { namespace }),
        })),
      ]);
    await world.run(90);
    await world.run(90, 200);
    expect([world.replicas === 2, world.status.reason === 'TroubleElsewhere']).toEqual([
      waits,
      waits,
    ]);
    expect(world.status.message).not.toContain('staging');
    expect(world.status.message.includes('db')).toBe(waits && troubled === 'shop');
  });
});
