// SPDX-License-Identifier: Apache-2.0
/** Memory that looks like a cache or a leak, where only the pod's work or its backends show what it is. */
import { describe, expect, it } from 'vitest';
import type { RunningPod } from '../../soak/cluster/kubelet.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { leakStage } from './leak-stage.ts';
import { SERVICES, WEB } from './revert-stage.ts';

const USUAL = { cores: 0.05, seconds: 0.02, perSecond: 5, fails: 0, exits: false, exitCode: 3 };
type Work = Partial<typeof USUAL>;
const BOUNDS = [0.01, 0.025, 0.1, 0.5, 1, 2.5, 5];

const metricsOf = ({ name, object }: RunningPod, work: typeof USUAL, nowMs: number) => {
  const timeUnixNano = `${nowMs}000000`;
  const failed = Math.round(10 * work.perSecond * work.fails);
  const bucket = BOUNDS.findIndex((bound) => work.seconds <= bound);
  const requests = (count: number, intValue: number) => ({
    attributes: [{ key: 'http.response.status_code', value: { intValue } }],
    timeUnixNano,
    startTimeUnixNano: `${nowMs - 10_000}000000`,
    count,
    sum: count * work.seconds,
    explicitBounds: BOUNDS,
    bucketCounts: [...BOUNDS, Infinity].map((_, index) => (index === bucket ? count : 0)),
  });
  const attributes = Object.entries({
    'k8s.namespace.name': WEB.namespace,
    'k8s.pod.name': name,
    'k8s.pod.uid': object.metadata.uid,
    'k8s.container.name': 'app',
    'service.name': 'web',
  }).map(([key, stringValue]) => ({ key, value: { stringValue } }));
  const gauge = { dataPoints: [{ timeUnixNano, asDouble: work.cores }] };
  const dataPoints = [requests(10 * work.perSecond - failed, 200), requests(failed, 503)];
  const histogram = { aggregationTemporality: 1, dataPoints };
  const metrics = [
    { name: 'container.cpu.usage', unit: '{cpu}', gauge },
    { name: 'http.server.request.duration', unit: 's', histogram },
  ];
  return { resource: { attributes }, scopeMetrics: [{ metrics }] };
};

/** Memory stops at 60 % of the limit after this time, too far from it for any trend to fire. */
const FULL_S = 400;
const FIXED_HEAP = { replicas: 1, fullS: 2 * FULL_S, top: 0.6, approves: false };

const ROOM = {
  steps: [{ name: 'room', resize: { byPercent: 100 } }],
  adjust: ({ spec }: Json) =>
    Object.assign(spec.template.spec.containers[0].resources.limits, { cpu: '1' }),
};

/** Adds CPU use, requests and exits to a stage. `exits` counts those. */
const working = async (options: Json, workAt: (ageS: number, pod: RunningPod) => Work) => {
  const { stage, until } = await leakStage(options);
  const [{ telemetry, cluster, clock }, exits] = [stage, [] as string[]];
  stage.telemetry = () => {
    const nowMs = clock.wallMs();
    if (nowMs % 10_000 !== 0) return telemetry();
    const resourceMetrics = cluster.podsOf('web').flatMap((pod) => {
      if (pod.process === null) return [];
      const work = { ...USUAL, ...workAt((nowMs - pod.process.startedMs) / 1_000, pod) };
      if (!work.exits) return metricsOf(pod, work, nowMs);
      exits.push(pod.name);
      pod.kill('Error', work.exitCode);
      return [];
    });
    const body = new TextEncoder().encode(JSON.stringify({ resourceMetrics })).buffer;
    return [...telemetry(), { signal: 'metrics', contentType: 'json', body }] as Json;
  };
  return { stage, until, exits };
};

const from = (fromS: number, work: Work) => (ageS: number) => (ageS >= fromS ? work : {});
const reasonsOf = ({ records }: Json) =>
  records.flatMap(({ spec }: Json) => spec.approvalCase?.reasons ?? []);

describe('a heap of a fixed size', () => {
  const thrashes = from(FULL_S + 100, { cores: 0.9, seconds: 2 });

  it('is replaced when it thrashes, and the next one before it does', async () => {
    const { stage, until } = await working(FIXED_HEAP, thrashes);
    expect(await until(760)).toEqual({ evictions: 1, requests: 0, kills: 0 });
    expect(await until(1_170)).toEqual({ evictions: 2, requests: 0, kills: 0 });
    expect(stage.records.map(({ spec }) => 'thrashingMs' in spec.cause.measures)).toEqual([
      true,
      false,
    ]);
    expect(stage.records[0].status.phase).toBe('Succeeded');
  });

  it.each([
    { fails: 'thrashes', work: { cores: 0.9, seconds: 2 }, exits: 0 },
    { fails: 'exits', work: { exits: true }, exits: 1 },
  ])('is replaced if it $fails after it was given room', async ({ work, exits }) => {
    const played = await working({ replicas: 1, top: 0.9, ...ROOM }, from(460, work));
    expect(await played.until(exits ? 900 : 840)).toMatchObject({
      evictions: 1,
      requests: 0,
      kills: 0,
    });
    expect(played.stage.records[0].spec.action).toHaveProperty('resize');
    expect(played.exits).toHaveLength(exits);
  });

  it('exits only once under a raised limit, even if it lives too briefly for a trend', async () => {
    const fast = { replicas: 1, fullS: 180, top: 0.85, ...ROOM };
    const { until, exits } = await working(fast, from(185, { exits: true }));
    expect(await until(420)).toMatchObject({ evictions: 1, requests: 0, kills: 0 });
    expect(exits).toHaveLength(1);
  });

  it('is compared with its work before a restart of the operator', async () => {
    const { stage, until } = await working(FIXED_HEAP, thrashes);
    await until(FULL_S + 50);
    stage.kill({ savesCheckpoint: true });
    expect(await until(850)).toMatchObject({ evictions: 1 });
  });

  it('exits with an error only once, also across a restart of the operator', async () => {
    const { stage, until, exits } = await working(FIXED_HEAP, from(FULL_S + 200, { exits: true }));
    await until(FULL_S + 240);
    stage.kill({ savesCheckpoint: true });
    expect(await until(1_800)).toEqual({ evictions: 3, requests: 0, kills: 0 });
    expect(exits).toHaveLength(1);
  });

  it.each([
    ['stays fast', () => ({})],
    ['gets more traffic', from(FULL_S, { perSecond: 50, cores: 0.6, seconds: 0.4 })],
    ['runs a short job', (ageS: number) => (ageS > 500 && ageS < 560 ? { cores: 1 } : {})],
  ])('is left alone if it %s', async (_, workAt) => {
    const { stage, until } = await working(FIXED_HEAP, workAt);
    await until(950);
    expect(stage.records).toEqual([]);
  });

  it('is not restarted for slow requests that use no more CPU, since they wait for something', async () => {
    const { stage, until } = await working(FIXED_HEAP, from(FULL_S, { seconds: 2 }));
    await until(900);
    expect(stage.records).toEqual([]);
  });

  it('asks if all replicas fail requests from their plateau on, and is no cache', async () => {
    const options = { replicas: 2, top: 0.9, approves: false, ...ROOM };
    const { stage, until } = await working(options, from(FULL_S, { fails: 0.35 }));
    expect(await until(900)).toMatchObject({ evictions: 0 });
    expect(new Set(reasonsOf(stage))).toEqual(new Set(['NoContrast']));
    expect(stage.incident?.state).not.toBe('Resolved');
    expect(stage.incident?.expectedKill).toBeUndefined();
  });

  it.each([
    { others: 0, evictions: 1 },
    { others: 0.35, evictions: 0 },
  ])(
    'that fails requests has $evictions evictions if $others of them fail with less memory',
    async ({ others, evictions }) => {
      const shareAt = (ageS: number, { podIndex }: Json) =>
        0.2 + (podIndex === 0 ? Math.min(ageS, FULL_S) / 1_000 : 0);
      const { stage, until } = await working(
        { replicas: 2, shareAt, approves: false },
        (ageS, pod) => {
          const isFull = pod === stage.cluster.podsOf('web')[0];
          return ageS < FULL_S ? {} : { fails: isFull ? 0.35 : others };
        },
      );
      expect(await until(650)).toEqual({ evictions, requests: 0, kills: 0 });
    },
  );

  it('asks if it only uses more CPU, as a job would', async () => {
    const { stage, until } = await working(FIXED_HEAP, from(FULL_S, { cores: 0.9 }));
    expect(await until(900)).toMatchObject({ evictions: 0 });
    expect(reasonsOf(stage)).toEqual(['NoContrast']);
  });

  it('is not blamed for one ordinary exit after a warm-up', async () => {
    let crashes = 0;
    const { stage, until } = await working(FIXED_HEAP, (ageS) => {
      const exits = crashes === 0 && ageS > FULL_S + 100;
      crashes += Number(exits);
      return { exits, exitCode: 1 };
    });
    await until(1_200);
    expect(stage.records).toEqual([]);
  });

  it('is blamed for the second ordinary exit', async () => {
    const work = from(FULL_S + 100, { exits: true, exitCode: 1 });
    const { until, exits } = await working(FIXED_HEAP, work);
    expect(await until(1_800)).toMatchObject({ evictions: 2, kills: 0 });
    expect(exits).toHaveLength(2);
  });

  it('is not blamed for an exit that a crash loop follows', async () => {
    let crashes = 0;
    const { stage, until } = await working(FIXED_HEAP, (ageS) => {
      const exits = crashes < 2 && ageS > (crashes === 0 ? FULL_S + 100 : 15);
      crashes += Number(exits);
      return { exits };
    });
    await until(1_200);
    expect(stage.records).toEqual([]);
  });
});

describe('a pod beside its spare', () => {
  it.each([
    ['thrashes', from(430, { cores: 0.9, seconds: 2 })],
    ['has lost its requests to the spare', null],
  ])('is no cache if it %s', async (_, workAt) => {
    const { stage, until } = await working({ replicas: 1, top: 0.92 }, (ageS, pod) => {
      const isNewest = pod === stage.cluster.podsOf('web').at(-1);
      return workAt?.(ageS) ?? (isNewest ? {} : { perSecond: 0, cores: 0.001 });
    });
    await until(1_100);
    expect(stage.records.length).toBeGreaterThan(1);
    expect(stage.records.map(({ status }) => status.phase)).not.toContain('Undone');
  });

  it('passes for a cache where room is refused', async () => {
    const resizePolicy = [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }];
    const adjust = ({ spec }: Json) =>
      Object.assign(spec.template.spec.containers[0], { resizePolicy });
    const { stage, until } = await leakStage({ replicas: 1, top: 0.92, steps: ROOM.steps, adjust });
    expect(await until(1_100)).toMatchObject({ evictions: 1, kills: 0 });
    expect(stage.records[1].status.phase).toBe('Undone');
  });

  it('is replaced later if its memory only rested', async () => {
    const shareAt = (ageS: number, { podIndex }: Json) =>
      0.2 + (podIndex === 1 ? Math.min(ageS, 390) + Math.max(0, ageS - 800) / 4 : ageS) / 600;
    const { stage, until } = await leakStage({ replicas: 1, shareAt });
    expect(await until(2_200)).toMatchObject({ kills: 0 });
    expect(stage.records[1].status.phase).toBe('Undone');
  });

  it.each([
    ['no Service selects it', { selector: { app: 'other' } }],
    ['its Service only exposes metrics', { ports: [{ name: 'metrics', port: 9090 }] }],
  ])('is evicted at once if %s', async (_, change) => {
    const { stage, until } = await leakStage({ replicas: 1 });
    stage.server.update(SERVICES, WEB, ({ spec }: Json) => Object.assign(spec, change));
    let twoReadyS = 0;
    await stage.run(800, () => {
      twoReadyS += Number(stage.cluster.podsOf('web').length > 1);
    });
    expect(await until(900)).toMatchObject({ evictions: 2, kills: 0 });
    expect(twoReadyS).toBeLessThan(30);
  });
});

describe('growth beside a backend', () => {
  const ALONE = { replicas: 1, approves: false };

  it.each([
    { backend: 'sink', evictions: 0, reasons: ['DataAtRisk'] },
    { backend: 'other', evictions: 1, reasons: [] },
  ])('asks only if its own is down, when $backend is', async ({ backend, evictions, reasons }) => {
    const { stage, until } = await leakStage({
      replicas: 1,
      approves: false,
      others: ['sink', 'other'],
      adjust: ({ spec }: Json) => {
        ROOM.adjust({ spec });
        spec.template.spec.containers[0].env = [{ name: 'SINK_URL', value: 'http://sink/write' }];
      },
    });
    stage.cluster.edit(backend, { replicas: 0 }, 'kubectl-scale');
    expect(await until(450)).toMatchObject({ evictions });
    expect(reasonsOf(stage).sort()).toEqual(reasons);
  });

  it('gives room without approval, since the node bounds that, and asks for the restart', async () => {
    const { stage, until } = await leakStage({ ...ROOM, ...ALONE, others: ['sink'] });
    stage.cluster.edit('sink', { replicas: 0 }, 'kubectl-scale');
    expect(await until(600)).toEqual({ evictions: 0, requests: 1, kills: 0 });
    expect(reasonsOf(stage)).toEqual(['DataAtRisk']);
  });

  it.each([
    { when: 'as the growth began', stopsS: 0, growsS: 0, evictions: 0, reasons: ['DataAtRisk'] },
    { when: 'long before it', stopsS: 0, growsS: 2_400, evictions: 1, reasons: [] },
    { when: 'near its end', stopsS: 340, growsS: 0, evictions: 1, reasons: [] },
  ])(
    'has $evictions evictions without known backends if a neighbor stopped $when',
    async ({ stopsS, growsS, evictions, reasons }) => {
      const shareAt = (ageS: number) => 0.2 + Math.max(0, ageS - growsS) / 600;
      const { stage, until } = await leakStage({ ...ALONE, shareAt, others: ['sink'] });
      if (stopsS > 0) await until(stopsS);
      stage.cluster.edit('sink', { replicas: 0 }, 'kubectl-scale');
      expect(await until(growsS + 450)).toMatchObject({ evictions });
      expect(reasonsOf(stage)).toEqual(reasons);
    },
  );
});
