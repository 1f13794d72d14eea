// SPDX-License-Identifier: Apache-2.0
// A namespace is a tenant: what happens in `shop` is the same, a few seconds later at most, whatever goes on in `other`.
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { invariantSpecSchema } from '../../../src/api/invariant-spec.ts';
import { MAX_VIOLATIONS } from '../../../src/control/incidents/retention.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { invariants } from '../../../src/control/safety/invariants/index.ts';
import {
  CHECKS_PER_CONTAINER,
  MAX_POLICIES,
  MAX_POLICIES_OF_WORKLOAD,
  MAX_TARGETS,
  MAX_TRIGGERS,
  MIN_CHECKS,
} from '../../../src/kubernetes/cache/policy-limits.ts';
import { Targets } from '../../../src/kubernetes/cache/targets.ts';
import { at, listAt, textAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { watchedState } from '../../../src/offline/backtest/watched-state.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { ofLength } from '../../length.ts';
import { type Fault, type FaultPlan, isWrite } from '../../model/fault-port.ts';
import { LoopWorld, type LoopWorldOptions } from '../../model/loop-world.ts';
import { ModelWorkload } from '../../model/workload.ts';

const WEB = { kind: 'Deployment', resourceName: 'web' };
const BROKEN = invariantSpecSchema(invariants).parse({ target: WEB, minReady: { replicas: 9 } });
/** The longest that a policy waits for a place among those that are being healed, and a round. */
const DELAY_MS = 7_000;

const policySpec = (resourceName = 'web', priority = 0, targets = 1, triggers = 1) =>
  healingPolicySpecSchema.parse({
    mode: 'Auto',
    priority,
    targets: Array.from({ length: targets }, (_, index) => ({
      name: `t${index}`,
      ...WEB,
      resourceName,
    })),
    triggers: Array.from({ length: triggers }, (_, index) => ({
      name: `leak${index}`,
      memoryLeak: { horizon: '60s', resolution: '2s' },
    })),
    actions: [{ name: 'restart', restart: {} }],
  });

const put = ({ server }: LoopWorld, resource: string, place: string, spec: object): void => {
  const [namespace = '', name = ''] = place.split('/');
  server.put({ group: 'homeostat.dev', resource }, { metadata: { namespace, name }, spec });
};

const open = (options: LoopWorldOptions = {}): LoopWorld => {
  // `other` comes first in every list.
  const world = new LoopWorld({
    namespaces: ['other', 'shop'],
    sampleMs: 1_000,
    roundMs: 1_000,
    ...options,
  });
  onTestFinished(() => world.stop());
  return world;
};

const leak = (world: LoopWorld, index: 0 | 1, speed: number): void =>
  world.leak(world.workloads[index]?.pods()[0] as ModelObject, speed);

const objectsIn = (world: LoopWorld, namespace: string, resource: string) =>
  world.all(resource).filter(({ metadata }) => metadata.namespace === namespace);

const failingWrites =
  (fault: Fault, resources: readonly string[]): FaultPlan =>
  ({ request }) =>
    request.namespace === 'other' && isWrite(request) && resources.includes(request.resource)
      ? fault
      : null;

const RESOURCES = ['incidents', 'healingactions', 'healingpolicies', 'invariantspecs', 'pods'];

const noises = fc.record({
  policies: fc.integer({ min: 1, max: 12 }),
  invariants: fc.integer({ min: 1, max: 12 }),
  resources: fc.subarray(RESOURCES, { minLength: 1 }),
  fault: fc.constantFrom<Fault>(
    { kind: 'hang' },
    { kind: 'dropped' },
    { kind: 'refuse', status: 403 },
    { kind: 'refuse', status: 500 },
  ),
});
type Noise = typeof noises extends fc.Arbitrary<infer Value> ? Value : never;

/** What an object says that a person would wait for, without names and times. */
const statesOf = (resource: string, object: ModelObject): readonly string[] => [
  `${resource} ${textAt(object, 'spec', 'detector')} ${textAt(object, 'status', 'state')}${textAt(object, 'status', 'phase')}`,
  ...listAt(object, 'status', 'conditions').map(
    (each) => `${resource} ${textAt(each, 'type')}=${textAt(each, 'status')}`,
  ),
];

/** Breaks an invariant in `shop` and lets a pod leak there. @returns when each state was first written */
const storyOfShop = async (noise?: Noise): Promise<ReadonlyMap<string, number>> => {
  const world = open(noise && { faults: failingWrites(noise.fault, noise.resources) });
  const story = new Map<string, number>();
  world.server.onChange(({ group, resource, object }) => {
    if (group !== 'homeostat.dev' || object.metadata.namespace !== 'shop') return;
    for (const state of statesOf(resource, object))
      if (!story.has(state)) story.set(state, world.clock.monoMs());
  });
  for (let index = 0; index < (noise?.policies ?? 0); index += 1)
    put(world, 'healingpolicies', `other/p${index}`, policySpec('web', index));
  for (let index = 0; index < (noise?.invariants ?? 0); index += 1)
    put(world, 'invariantspecs', `other/i${index}`, BROKEN);
  if (noise !== undefined) leak(world, 0, 2);
  await world.clock.advance(10_000);
  put(world, 'invariantspecs', 'shop/nine', BROKEN);
  leak(world, 1, 2);
  await world.clock.until(() => story.has('incidents MemoryLeak Resolved'), 200_000);
  world.stop();
  return story;
};

describe('a noisy namespace', () => {
  it('changes nothing in another, and delays it by a few seconds at most', async () => {
    const alone = await storyOfShop();
    expect([...alone.keys()]).toEqual(
      expect.arrayContaining([
        'incidents  Open',
        'healingactions  Succeeded',
        'incidents MemoryLeak Resolved',
      ]),
    );
    // Whether a state that lasts for a round or less is ever written depends on the moment.
    const lasting = [...alone].filter(([state]) => !/Fresh|Covered|Refused|Leak Open/.test(state));
    const worst = { policies: 12, invariants: 3, resources: RESOURCES };
    await fc.assert(
      fc.property(noises, async (noise) => {
        const beside = await storyOfShop(noise);
        const late = lasting.filter(
          ([state, ms]) => !((beside.get(state) ?? Number.NaN) <= ms + DELAY_MS),
        );
        expect(late).toEqual([]);
        expect(
          [...beside.keys()].filter((state) =>
            /Ready=False|Storm.*True|Blocked|Escalated/.test(state),
          ),
        ).toEqual([]);
      }),
      {
        numRuns: ofLength(3, 60),
        endOnFailure: true,
        examples: [
          [{ ...worst, fault: { kind: 'hang' } }],
          [{ ...worst, fault: { kind: 'refuse', status: 403 } }],
        ],
      },
    );
  });

  it('that refuses the takeover of its HealingAction waits alone, and goes on once it gives in', async () => {
    const world = open({ isKilledAtLimit: false });
    put(world, 'healingpolicies', 'other/leaks', policySpec());
    leak(world, 0, 2);
    expect(await world.clock.until(() => world.all('healingactions').length > 0, 200_000)).toBe(
      true,
    );
    const refused = ['healingactions'];
    await world.restart(failingWrites({ kind: 'refuse', status: 403 }, refused));
    const epochIn = (namespace: string) =>
      objectsIn(world, namespace, 'healingactions').map((each) =>
        at(each, 'status', 'fence', 'epoch'),
      );
    const before = world.server.audit.length;
    leak(world, 1, 2);
    expect(await world.clock.until(() => epochIn('shop').includes(2), 200_000)).toBe(true);
    const writesInOther = world.server.audit
      .slice(before)
      .filter(
        ({ user, request }) =>
          user === 'operator-2' &&
          request.namespace === 'other' &&
          isWrite(request) &&
          request.resource === 'pods',
      );
    expect(writesInOther).toEqual([]);
    refused.length = 0;
    expect(await world.clock.until(() => epochIn('other').includes(2), 10_000)).toBe(true);
  });
});

describe('the limits on policies', () => {
  const refusedIn = (world: LoopWorld, namespace: string) =>
    objectsIn(world, namespace, 'healingpolicies')
      .filter(({ status }) => textAt(listAt(status, 'conditions')[0], 'reason') !== 'Watching')
      .map(
        ({ metadata, status }) =>
          `${metadata.name} ${textAt(listAt(status, 'conditions')[0], 'reason')}`,
      );

  it.each([
    ['a workload', MAX_POLICIES_OF_WORKLOAD, policySpec('web')],
    ['a namespace', MAX_POLICIES, policySpec('absent')],
    ['targets', MAX_TARGETS / 25, policySpec('absent', 0, 25)],
    ['triggers', MAX_TRIGGERS / 25, policySpec('absent', 0, 1, 25)],
  ])('of %s refuse the newest with a condition, until there is room', async (_, limit, spec) => {
    const world = open({ sampleMs: 60_000 });
    for (let index = 0; index < limit; index += 1)
      put(world, 'healingpolicies', `other/p${index}`, spec);
    await world.clock.advance(1_000);
    put(world, 'healingpolicies', 'other/a-newer-one', spec);
    await world.clock.advance(1_500);
    expect(refusedIn(world, 'other')).toEqual(['a-newer-one TooManyPolicies']);
    expect(refusedIn(world, 'shop')).toEqual([]);
    const place = { group: 'homeostat.dev', version: 'v1alpha1', resource: 'healingpolicies' };
    world.server.handle('tenant', { verb: 'delete', ...place, namespace: 'other', name: 'p7' });
    await world.clock.advance(1_000);
    expect(refusedIn(world, 'other')).toEqual([]);
  });

  it.each([
    [20, MIN_CHECKS / (20 * 25), 25],
    [MIN_CHECKS / 10, 2, CHECKS_PER_CONTAINER / 2],
  ])('of triggers on %i containers admit %i policies', async (replicas, limit, triggers) => {
    const world = open({ replicas: 0, sampleMs: 60_000 });
    world.stop();
    const state = watchedState(world.server);
    new ModelWorkload(world.server, world.clock, {
      kind: 'Deployment',
      namespace: 'other',
      name: 'big',
      replicas,
    });
    const spec = policySpec('big', 0, 1, triggers);
    for (let index = 0; index < limit; index += 1)
      put(world, 'healingpolicies', `other/p${index}`, spec);
    await world.clock.advance(1_000);
    put(world, 'healingpolicies', 'other/a-newer-one', spec);
    const targets = new Targets();
    const refused = () =>
      targets
        .refresh(state, state.takeChanges())
        .filter(({ overLimit }) => overLimit !== undefined)
        .map((each) => [each.policy.metadata.name, each.targets.containers.length]);
    expect(refused()).toEqual([['a-newer-one', 0]]);
    put(world, 'healingpolicies', 'other/p0', policySpec('absent'));
    expect(refused()).toEqual([]);
  });
});

it('opens no more Incidents about InvariantSpecs in a namespace than its limit', async () => {
  const world = open({ sampleMs: 60_000 });
  const workload = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'gone' };
  const earlier = { invariantRef: { name: 'earlier', uid: 'earlier' }, subject: { workload } };
  for (let index = 0; index < MAX_VIOLATIONS - 1; index += 1)
    put(world, 'incidents', `other/i${index}`, earlier);
  for (const place of ['other/a', 'other/b', 'other/c', 'shop/a'])
    put(world, 'invariantspecs', place, BROKEN);
  await world.clock.advance(4_000);
  expect(objectsIn(world, 'other', 'incidents')).toHaveLength(MAX_VIOLATIONS);
  expect(objectsIn(world, 'shop', 'incidents')).toHaveLength(1);
  const namesLimit = ({ status }: ModelObject): boolean =>
    textAt(listAt(status, 'conditions')[0], 'message').includes(String(MAX_VIOLATIONS));
  expect(world.all('invariantspecs').map(namesLimit)).toEqual([true, true, true, false]);
});
