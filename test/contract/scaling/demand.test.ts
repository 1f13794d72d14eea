// SPDX-License-Identifier: Apache-2.0
// What the replicas follow, and when they stay as they are.

import { describe, expect, it } from 'vitest';
import { HOLDS } from '../../../src/api/replica-hold.ts';
import { holdActivities, holdsNow } from '../../../src/console/timeline/story.ts';
import { parseReplicaHold } from '../../../src/kubernetes/objects/parse-kinds.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { healingAction } from '../../fixtures/api/records.ts';
import type { TestSpan } from '../../fixtures/traces/span-rows.ts';
import { afterSurge, ScalingWorld, WEB } from '../../model/scaling-world.ts';

type Pipeline = ScalingWorld['pipeline'];

const each =
  (change: (span: TestSpan) => Partial<TestSpan>): Pipeline =>
  (spans) =>
    spans.map((span) => ({ ...span, ...change(span) }));

const delayed = (exports: number): Pipeline => {
  const waiting: (readonly TestSpan[])[] = [];
  return (spans) => (waiting.push(spans) > exports ? (waiting.shift() ?? []) : []);
};

const addInvariant = ({ server }: ScalingWorld, rule: object, resourceName = 'web') =>
  server.put(
    { group: 'homeostat.dev', resource: 'invariantspecs' },
    {
      metadata: { ...WEB, name: 'rule' },
      spec: { target: { kind: 'Deployment', resourceName }, ...rule },
    },
  );

describe('the demand', () => {
  it('from an unattributed sender moves no replica, until a known one has replaced it', async () => {
    const world = new ScalingWorld({ autoscale: { maxReplicas: 20, surge: true } });
    const { replicas } = await world.run(60).then(() => world);
    world.pipeline = each(() => ({ isUnattributed: true }));
    await world.run(180, 300);
    expect([world.replicas, world.status]).toMatchObject([
      replicas,
      { reason: 'StaleData', message: expect.stringContaining('otlp.trustedSenders') },
    ]);
    world.pipeline = (spans) => spans;
    await world.run(720, 300);
    expect(world.replicas).toBeGreaterThan(replicas);
  });

  it('of a ramp has its pods asked for before it comes, though figures are 15 s old', async () => {
    const world = new ScalingWorld();
    await world.run(60);
    for (let rate = 20; rate <= 300; rate += 5) {
      await world.run(5, rate);
      expect(world.replicas * 40).toBeGreaterThan(rate);
    }
  });

  it.each([
    ['gets twice its five pods while four are starting', true, 10],
    ['gets no more pods while four have a fault', false, 8],
  ])('that queues %s', async (_, isStarting, replicas) => {
    const world = new ScalingWorld({ autoscale: { minReplicas: 8, maxReplicas: 20 } });
    await world.run(600, 170);
    for (const { metadata } of world.web.pods().slice(0, 4)) {
      if (isStarting) world.server.remove(PODS, metadata);
      else world.web.setReady(metadata.name, false);
    }
    await world.run(60);
    expect(world.replicas).toBe(replicas);
  });

  it('of yesterday is met before it comes, by another process', async () => {
    const world = new ScalingWorld();
    await world.run(240);
    await world.run(180, 300);
    await world.run(300, 20);
    world.operator.kill();
    await world.clock.advance((86_400 - 720) * 1_000);
    world.restart();
    await world.run(120);
    expect(world.replicas).toBe(2);
    await world.run(120);
    expect(world.status.changes?.at(-1)?.because).toContain('as yesterday');
    expect(world.replicas).toBeGreaterThan(2);
  });

  it.each<[string, Pipeline, boolean]>([
    ['spans that come twice', (spans) => [...spans, ...spans], false],
    [
      'server spans inside server spans',
      (spans) => [...spans, ...each(() => ({ id: 2, parent: 1, flags: 0x100 }))(spans)],
      false,
    ],
    [
      'spans beside those of streams',
      (spans) => [
        ...spans,
        ...each(({ startMs = 0 }) => ({ id: 2, startMs: startMs - 600_000, durationMs: 600_000 }))(
          spans,
        ),
      ],
      false,
    ],
    ['spans that come 40 s late', delayed(8), false],
    ['metrics alone', () => [], true],
    [
      'metrics beside spans that are sampled in secret',
      each(({ weight = 1 }) => ({ weight: weight / 10 })),
      true,
    ],
  ])('is the same by %s', async (_, pipeline, hasMetrics) => {
    // The pods stay the same: one that is removed does not export its last minute.
    const fixed = new ScalingWorld({ autoscale: { maxReplicas: 2 } });
    const world = Object.assign(fixed, { pipeline, hasMetrics });
    await world.run(300, 50);
    expect(world.status.demand?.present).toBe(50);
  });

  it('is not that of another workload with the same service name', async () => {
    const world = new ScalingWorld();
    const podUid = world.addWorkload('canary').pods()[0]?.metadata.uid ?? '';
    world.pipeline = (spans) => [...spans, ...each(() => ({ id: 2, podUid, weight: 999 }))(spans)];
    await world.run(120);
    expect(world.status.demand?.present).toBe(20);
  });

  it('may be none, where metrics say so', async () => {
    const world = await afterSurge({}, (it) => Object.assign(it, { hasMetrics: true }));
    await world.run(600, 0);
    expect(world.replicas).toBe(2);
  });

  it('is told by `why`', async () => {
    const holds = (await afterSurge()).server
      .peek(HOLDS)
      .flatMap((raw) => parseReplicaHold(raw) ?? []);
    expect(holdsNow({ holds }).join('\n')).toMatch(
      /^Policy web holds \d+ replicas: .*\n.* from spans: 200 now \(6 replicas\)/,
    );
    expect(holdActivities({ holds })[0]?.did).toMatch(/^raised the minimum of HPA web from 2 to /);
  });
});

describe('no replica goes', () => {
  it.each<[string, string, Pipeline]>([
    ['nothing comes', 'StaleData', () => []],
    ['most pods are not heard', 'StaleData', (spans) => spans.slice(0, 6)],
    ['spans are minutes late', 'StaleData', delayed(30)],
    [
      'requests fail quickly',
      'SLOMissed',
      each(() => ({ status: 'error', durationMs: 1, weight: 1 })),
    ],
  ])('while %s', async (_, reason, pipeline) => {
    const world = await afterSurge({ owner: 'nobody' });
    const { replicas } = world;
    world.pipeline = pipeline;
    await world.run(400);
    expect([world.replicas, world.status.reason]).toEqual([replicas, reason]);
  });

  it('on figures that metrics.k8s.io belies', async () => {
    const world = await afterSurge({ owner: 'nobody' });
    world.pipeline = each(() => ({ weight: 1, durationMs: 100 }));
    await world.run(400);
    expect(world.replicas).toBeGreaterThanOrEqual(6);
    expect(world.status.reason).toBe('NotCorroborated');
  });

  it('while one of its pods is healed', async () => {
    const world = await afterSurge();
    const { replicas } = world;
    const workload = { ...healingAction.spec.workload, uid: world.web.uid };
    // Of an action that this version does not have, so that it stays open.
    const spec = { ...healingAction.spec, workload, mode: 'Auto', action: { other: {} } };
    world.server.put(
      { group: 'homeostat.dev', resource: 'healingactions' },
      { metadata: WEB, spec, status: { phase: 'Executing' } },
    );
    await world.run(200, 10);
    expect([world.replicas, world.status.message]).toEqual([
      replicas,
      expect.stringContaining('HealingAction web'),
    ]);
  });

  it('during a rollout', async () => {
    const world = await afterSurge();
    const { replicas } = world;
    world.web.setReplacing(false);
    world.web.rollOut();
    await world.run(200, 10);
    expect([world.replicas, world.status.message]).toEqual([
      replicas,
      expect.stringContaining('rollout'),
    ]);
  });

  const budget = {
    metadata: WEB,
    spec: { minAvailable: 4, selector: { matchLabels: { app: 'web' } } },
  };
  it.each([
    [
      'InvariantViolated',
      (world: ScalingWorld) => addInvariant(world, { replicasWithin: { min: 4 } }),
    ],
    [
      'PDBBlocked',
      (world: ScalingWorld) =>
        world.server.put({ group: 'policy', resource: 'poddisruptionbudgets' }, budget),
    ],
    [
      'MinHealthy',
      (world: ScalingWorld) => world.edit((spec) => Object.assign(spec.safety, { minHealthy: 4 })),
    ],
  ])('that is demanded: %s', async (reason, prepare) => {
    const world = await afterSurge({ owner: 'nobody' }, prepare);
    await world.run(300, 10);
    expect([world.replicas, world.status.reason]).toEqual([4, reason]);
  });
});

describe('no replica comes', () => {
  it('beyond an invariant', async () => {
    const world = await afterSurge({}, (it) => addInvariant(it, { replicasWithin: { max: 5 } }));
    expect([world.replicas, world.status.reason]).toEqual([5, 'InvariantViolated']);
  });

  it.each(['PodsPending', 'PodsMissing'])('that cannot start: %s', async (reason) => {
    const world = new ScalingWorld();
    const place = { ...WEB, name: world.web.pods()[0]?.metadata.name ?? '' };
    world.web.setReplacing(false);
    if (reason === 'PodsMissing') world.server.remove(PODS, place);
    else world.server.update(PODS, place, ({ spec }) => Reflect.deleteProperty(spec, 'nodeName'));
    await world.run(60);
    world.pipeline = each(() => ({ weight: 500 }));
    await world.run(120);
    expect([world.replicas, world.status.reason]).toEqual([2, reason]);
  });

  it.each([true, false])('for a victim; it calls who has the Incident: %s', async (isCalling) => {
    const world = new ScalingWorld();
    const podUid = world.addWorkload('db').pods()[0]?.metadata.uid ?? '';
    addInvariant(world, { replicasWithin: { min: 3 } }, 'db');
    const ofDb = each(() => ({ id: 3, parent: isCalling ? 2 : 0, service: 'db', podUid }));
    const calls = each(() => ({ id: 2, parent: 1, kind: 'client' }));
    world.pipeline = (spans) => [...spans, ...calls(spans), ...ofDb(spans)];
    await world.run(120);
    await world.run(120, 200);
    expect(world.replicas === 2).toBe(isCalling);
    expect(world.status.reason === 'TroubleElsewhere').toBe(isCalling);
  });
});
