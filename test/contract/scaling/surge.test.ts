// SPDX-License-Identifier: Apache-2.0
// Four pods serve forty requests a second, and usually get twenty.
import { describe, expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { ofLength } from '../../length.ts';
import { QueueingWorld } from '../../model/queueing-world.ts';
import type { ScalingOptions } from '../../model/scaling-world.ts';

type Setup = Partial<QueueingWorld>;

describe.each(ofLength([1], [1, 2, 3]))('`surge`, seed %d', (seed) => {
  const calm = async (setup: Setup = {}, options: ScalingOptions = {}) => {
    const world = Object.assign(new QueueingWorld(options, seed), setup);
    await world.run(30, 10);
    await world.run(90, 20);
    expect(world.replicas).toBe(4);
    return world;
  };

  it.each<[string, Setup, ScalingOptions?]>([
    ['spans', {}],
    ['metrics', { source: 'metrics' }],
    ['a gauge that has drifted below zero', { heldOpen: -500 }],
    ['a queue so short that most requests are refused', { patienceMs: 200 }],
    ['an HPA', {}, { owner: 'HPA' }],
  ])('answers a spike and gives the pods back, with %s', async (_, setup, options) => {
    const world = await calm(setup, options);
    expect(await world.peak(15, 80)).toBeGreaterThan(16);
    expect(world.status).toMatchObject({ reason: 'RequestsQueued', surge: { state: 'Surging' } });
    await world.run(80);
    expect(world.replicas).toBeGreaterThan(8);
    expect(world.replicas).toBeLessThanOrEqual(16);
  });

  it('stops chasing bursts that end before a pod starts', async () => {
    const world = await calm({}, { autoscale: { maxReplicas: 12 } });
    await world.run(180);
    const burst = async (): Promise<boolean> => {
      await world.run(10, 30 * world.replicas);
      const hasSurged = world.status.surge?.state === 'Surging';
      await world.run(290, 20);
      return hasSurged;
    };
    expect(await burst()).toBe(true);
    await burst();
    expect(await burst()).toBe(false);
    expect(world.status.surge?.state).toBe('ShortBursts');
  });

  it.each([
    [undefined, 'CostLimited'],
    [false, 'Surging'],
  ])(
    'after a costly surge, with surgeCostLimit %s, the next spike finds it %s',
    async (surgeCostLimit, state) => {
      const world = await calm({}, { autoscale: { surgeCostLimit } });
      await world.run(40, 120);
      await world.run(120, 20);
      await world.run(15, 400);
      expect(world.status.surge).toMatchObject({ state, queueSource: 'Server' });
    },
  );

  it('starts fewer pods under the default cost limit', async () => {
    const peakWith = async (surgeCostLimit?: boolean) =>
      (await calm({}, { owner: 'HPA', autoscale: { surgeCostLimit } })).peak(15, 80);
    expect(await peakWith()).toBeLessThan(await peakWith(false));
  });

  it('does nothing without the option', async () => {
    const world = await calm({}, { autoscale: { surge: undefined, surgeCostLimit: undefined } });
    expect(await world.peak(15, 80)).toBeLessThanOrEqual(8);
    expect(world.status.surge).toBeUndefined();
  });

  it('takes the length of the queue from a gauge, less the streams that were open before', async () => {
    const resultOf = async (heldOpen: number | null, setup: Setup = {}) =>
      (await calm({ heldOpen, ...setup })).peak(10, 55);
    const gauged = await resultOf(0);
    expect(gauged).toBeGreaterThan(await resultOf(null));
    expect(await resultOf(1_000)).toBe(gauged);
    expect(await resultOf(0, { gauge: 'proxy.server.active_requests' })).toBe(gauged);
  });

  it.each<[string, Setup]>([
    ["a proxy's spans", { repeatedBy: 'web.shop' }],
    ["a proxy's metric", { repeatedBy: 'web.shop', source: 'metrics' }],
    ["a framework's spans", { repeatedBy: 'web' }],
  ])('counts a request once despite %s', async (_, setup) => {
    const world = await calm(setup);
    for (let step = 0; step < 4; step += 1) {
      await world.run(5, 30);
      expect(world.status.surge?.state).toBe('NoQueue');
    }
    expect(await world.peak(15, 120)).toBeGreaterThan(16);
  });

  it.each([
    [{ maxReplicas: 9 }, 9],
    [{ behavior: { scaleUp: { selectPolicy: 'Disabled' } } }, 4],
    [{ behavior: { scaleUp: { stabilizationWindowSeconds: 60 } } }, 4],
    [{ behavior: { scaleUp: { policies: [{ type: 'Pods', value: 2, periodSeconds: 60 }] } } }, 6],
  ])('obeys %j', async (autoscale, replicas) => {
    expect(await (await calm({}, { autoscale })).peak(30, 80)).toBe(replicas);
  });

  it('keeps its pods for a scale-down window that a user has set', async () => {
    const behavior = { scaleDown: { stabilizationWindowSeconds: 120 } };
    const world = await calm({}, { autoscale: { behavior } });
    const most = await world.peak(40, 80);
    await world.run(90, 20);
    expect(world.replicas).toBe(most);
    await world.run(90);
    expect(world.replicas).toBeLessThan(8);
  });

  it.each<[string, Setup, number]>([
    ['by spans', {}, 20],
    ['by metrics', { source: 'metrics' }, 20],
    ['while clients retry', {}, 60],
  ])('adds no pod for a slow database or its recovery, %s', async (_, setup, rate) => {
    const world = Object.assign(await calm(setup), { slowdown: 4 });
    expect(await world.peak(ofLength(100, 400), rate)).toBe(4);
    expect(world.status.surge?.state).toBe('SlowDependency');
    world.slowdown = 1;
    expect(await world.peak(100, 20)).toBe(4);
    expect(await world.peak(15, 80)).toBeGreaterThan(16);
  });

  it.each<[string, Setup, number]>([
    ['a lock', { slowdown: 4 }, 20],
    ['a lock during a spike', { slowdown: 4 }, 80],
    ['a deadlock', { slowdown: 1e6 }, 80],
    ['one pod that has all connections', { connectedPods: 1 }, 40],
    ['a thousand new streams', { heldOpen: 250 }, 30],
  ])('does not surge for %s', async (_, fault, rate) => {
    const world = Object.assign(await calm({ hasCalls: false, heldOpen: 0 }), fault);
    for (let step = 0; step < 18; step += 1) {
      await world.run(5, rate);
      expect(world.status.surge?.state).not.toBe('Surging');
    }
  });

  it('is not held up by one slow query', async () => {
    const world = await calm();
    const { pipeline } = world;
    world.pipeline = (spans) => {
      world.pipeline = pipeline;
      const all = pipeline(spans);
      const startMs = world.clock.wallMs() - 62_000;
      return [...all, { ...all[0]!, id: 3, startMs, durationMs: 60_000 }];
    };
    await world.run(15);
    expect(await world.peak(15, 80)).toBeGreaterThan(16);
  });

  it('does not take long polls for a queue', async () => {
    const world = new QueueingWorld({}, seed);
    const { pipeline } = Object.assign(world, { hasCalls: false });
    world.pipeline = (spans) =>
      pipeline(spans).flatMap((span) => [
        span,
        {
          ...span,
          id: 3,
          name: 'GET /poll',
          startMs: (span.startMs ?? 0) - 30_000,
          durationMs: 30_000,
        },
      ]);
    await world.run(60, 10);
    expect(await world.peak(90, 20)).toBe(4);
    expect(world.status.surge?.state).toBe('NoQueue');
  });

  it.each<[string, Setup, boolean]>([
    ['are idle behind sticky connections go', { connectedPods: 4 }, true],
    ['have lost their telemetry stay', { reportingPods: 4 }, false],
  ])('pods that %s', async (_, setup, areRemoved) => {
    const world = await calm(setup);
    const most = await world.peak(30, 80);
    await world.run(90, areRemoved ? 20 : 80);
    expect(most).toBeGreaterThan(16);
    expect(world.replicas < most).toBe(areRemoved);
  });

  it('gives the pods back although the gauge is stuck, and keeps those that a lasting load needs', async () => {
    const world = await calm({ heldOpen: 0 });
    await world.run(15, 80);
    world.heldOpen = 500;
    await world.run(80);
    for (let step = 0; step < ofLength(2, 90); step += 1) {
      expect(await world.peak(10, 80)).toBeLessThanOrEqual(16);
      expect(world.replicas).toBeGreaterThan(8);
    }
  });

  it('keeps its pods while they start more slowly than usual', async () => {
    const world = await calm({}, { autoscale: { startup: '5s' } });
    const old = new Set(world.web.pods().map(({ metadata }) => metadata.name));
    for (let step = 0; step < 12; step += 1) {
      await world.run(5, 80);
      for (const { metadata } of world.web.pods())
        if (!old.has(metadata.name)) world.web.setReady(metadata.name, false);
    }
    expect(world.replicas).toBeGreaterThan(16);
  });

  it('uses a metric when spans are too late', async () => {
    const world = await calm({ source: 'metrics' });
    const { pipeline } = world;
    world.pipeline = (spans) => [
      ...pipeline(spans),
      ...spans.map((span) => ({ ...span, startMs: (span.startMs ?? 0) - 30_000 })),
    ];
    await world.run(20);
    expect(world.status.surge?.state).toBe('NoQueue');
  });

  it('gives back pods that cannot be scheduled', async () => {
    const world = await calm();
    await world.run(40, 80);
    const { metadata } = world.web.pods().at(-1)!;
    world.web.setReady(metadata.name, false);
    world.server.update(PODS, metadata, ({ spec }) => Reflect.deleteProperty(spec, 'nodeName'));
    world.server.remove({ group: 'metrics.k8s.io', resource: 'pods' }, metadata);
    expect(world.replicas).toBeGreaterThan(16);
    await world.run(60, 20);
    expect(world.replicas).toBeLessThanOrEqual(16);
  });

  it('says when telemetry is too late, and leaves a spike to the forecast', async () => {
    const world = await calm({ delayMs: 30_000 });
    expect(world.status.surge?.state).toBe('TelemetryTooLate');
    expect(world.condition('Scaling').message).toContain(world.status.surge?.message);
    expect(await world.peak(45, 80)).toBeLessThanOrEqual(8);
    expect(await world.peak(45, 80)).toBeGreaterThan(4);
  });
});
