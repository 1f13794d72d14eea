// SPDX-License-Identifier: Apache-2.0
/** A container that nears its limit of 256Mi gets room, and is restarted on proof. */
import { describe, expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { leakStage } from './leak-stage.ts';
import { ours, WEB } from './revert-stage.ts';

const MIB = 2 ** 20;
const ROOM = { byPercent: 100 };
const WITHOUT_RSS = (rss: number, cache: number) => ({ working_set: rss + cache });

const open = async ({ resize = ROOM, mode, ...options }: Json) => {
  const { stage, until } = await leakStage({
    replicas: 1,
    steps: [{ name: 'room', resize, mode }],
    adjust: ({ spec }: Json) =>
      Object.assign(spec.template.spec.containers[0].resources.limits, { cpu: '1' }),
    ...options,
  });
  const of = (action: string): Json[] => stage.records.filter(({ spec }) => action in spec.action);
  const phases = (action: string) => of(action).map(({ status }) => status?.phase);
  return { stage, until, of, phases };
};

describe('a cache', () => {
  it.each([
    ['one pod', { replicas: 1 }],
    ['three pods', { replicas: 3 }],
    ['a pod with a sample a minute', { sampleS: 60 }],
    ['a pod without resident memory', { samples: WITHOUT_RSS }],
    ['a pod that only metrics-server sees', { samples: null }],
  ])('that nearly fills %s gets room, and no restart', async (_, options) => {
    const { stage, until, phases } = await open({ top: 0.95, ...options });
    const said = new Set<string>();
    await stage.run(1_500, () => {
      const { summary, message, expectedKill } = stage.incident ?? {};
      said.add(JSON.stringify([summary, message]));
      expect(expectedKill).toBeUndefined();
    });
    expect(await until(1_501)).toEqual({ evictions: 0, kills: 0, requests: 0 });
    expect(phases('resize')).toEqual(stage.cluster.podsOf('web').map(() => 'Succeeded'));
    expect([...said].filter((text) => /leak/i.test(text))).toEqual([]);
    expect(stage.incident).toMatchObject({ state: 'Resolved', reason: 'LeveledOff' });
    expect(stage.incident.summary.todo).toContain(stage.incident.manualStep.command);
    const [, patch = ''] = /-p '(.*)'$/.exec(stage.incident.manualStep.command) ?? [];
    expect(JSON.parse(patch).spec.template.spec.containers).toMatchObject([
      { name: 'app', resources: { limits: { memory: '512Mi' } } },
    ]);
  });

  it('stays although the previous pod of its template has leaked', async () => {
    const shareAt = (ageS: number, { podIndex }: Json) =>
      Math.min(podIndex === 0 ? Infinity : 0.95, 0.2 + ageS / 600);
    const { until, phases } = await open({ shareAt });
    expect(await until(1_500)).toMatchObject({ evictions: 1, kills: 0 });
    expect(phases('resize')).toEqual(['Succeeded', 'Succeeded']);
  });

  it.each([{}, { when: 'Leaking' }])('gets room under `resize: %j`', async (resize) => {
    const { until, phases } = await open({ top: 0.95, resize });
    expect(await until(600)).toMatchObject({ evictions: 0, kills: 0 });
    expect(phases('resize')).toEqual(['Succeeded']);
  });

  it('is restarted without the step, and a leak with it', async () => {
    const [cache, leak] = [await open({ top: 0.95, steps: [] }), await open({ resize: {} })];
    expect(await cache.until(600)).toMatchObject({ evictions: 1, kills: 0 });
    expect(await leak.until(600)).toMatchObject({ evictions: 1, kills: 0 });
  });
});

describe('a peak above the original limit', () => {
  const peaking = (ageS: number) =>
    Math.min(0.9, 0.2 + ageS / 600) + (ageS > 500 && ageS < 560 ? 0.3 : 0);
  const adjust = ({ spec }: Json) => {
    const [container] = spec.template.spec.containers;
    container.image = 'valkey/valkey:8';
    container.resources.limits.cpu = '1';
  };

  it.each([
    ['nobody answers', { approves: false }],
    ['it is approved afterwards', { answersAfterS: 120 }],
  ])('asks for a data store without a volume, which stays if %s', async (_, options) => {
    const { stage, until, of } = await open({ shareAt: peaking, adjust, ...options });
    expect(await until(2_000)).toEqual({ evictions: 0, kills: 0, requests: 1 });
    expect(of('restart')).toMatchObject([
      { spec: { approvalCase: { reasons: ['DataAtRisk'] } }, status: { reason: 'SignalCleared' } },
    ]);
    expect(stage.incident).toMatchObject({ state: 'Resolved', reason: 'LeveledOff' });
    expect(stage.incident.manualStep.command).toContain('512Mi');
  });
});

describe('page cache', () => {
  const filling = { shareAt: () => 0.3, cacheShareAt: (ageS: number) => ageS / 400 };

  it('gets no room where resident memory is known', async () => {
    const samples = (rss: number, cache: number) => ({
      working_set: rss + cache,
      rss,
      unreclaimable: rss,
    });
    const { stage, until } = await open({ ...filling, samples });
    await until(900);
    expect(stage.records).toEqual([]);
  });

  it('gets room, and no request, where it may be shared memory', async () => {
    const { stage, until, phases } = await open(filling);
    expect(await until(1_500)).toEqual({ evictions: 0, kills: 0, requests: 0 });
    expect(phases('resize')).toEqual(['Succeeded']);
    expect(stage.incident).toMatchObject({ state: 'Resolved', reason: 'LeveledOff' });
  });

  it('is no proof', async () => {
    const { until, phases } = await open({
      top: 0.9,
      cacheShareAt: (ageS: number) => ageS / 2_000,
    });
    expect(await until(1_500)).toMatchObject({ evictions: 0, kills: 0 });
    expect(phases('resize')).toEqual(['Succeeded']);
  });
});

describe('shared memory', () => {
  const withContainer =
    (fields: Json, volumes: Json[] = []) =>
    ({ spec: { template } }: Json) => {
      Object.assign(template.spec.containers[0], fields).resources.limits.cpu = '1';
      template.spec.volumes = volumes;
    };
  const ZGC = withContainer({ env: [{ name: 'JAVA_TOOL_OPTIONS', value: '-XX:+UseZGC' }] });
  const VOLUME = withContainer({ volumeMounts: [{ name: 'shm', mountPath: '/dev/shm' }] }, [
    { name: 'shm', emptyDir: { medium: 'Memory' } },
  ]);
  const inexact = (bytes: number) => ({ working_set: bytes, rss: 30 * MIB });
  const exact = (bytes: number) => ({ ...inexact(bytes), unreclaimable: bytes });
  const besideHeap = (bytes: number) => ({ working_set: bytes, rss: bytes - 160 * MIB });
  const native = { samples: besideHeap, shareAt: (ageS: number) => 0.7 + ageS / 1_000 };

  it.each([
    ['where a source shows it', { samples: exact }, 0],
    ['in a ZGC heap, with approval', { samples: inexact, adjust: ZGC }, 1],
    ['in a memory volume, with approval', { samples: inexact, adjust: VOLUME }, 1],
    ['beside a ZGC heap', { ...native, adjust: ZGC }, 0],
    ['beside a heap that the manifest does not show', native, 0],
  ])('counts for a leak %s', async (_, options, requests) => {
    const { stage, until, phases } = await open(options);
    for (let s = 300; s <= 1_400 && (await until(s)).evictions === 0; s += 50);
    expect(await until(0)).toEqual({ evictions: 1, kills: 0, requests });
    expect(phases('resize')[0]).toBe('Succeeded');
    expect(stage.records.at(-1).spec.approvalCase?.reasons ?? []).toHaveLength(requests);
  });

  it('is no leak in the buffers of a database', async () => {
    const adjust = withContainer({ image: 'postgres:18' });
    const { stage, until } = await open({ samples: exact, top: 0.9, adjust });
    await until(900);
    expect(stage.records).toEqual([]);
  });
});

describe('a leak', () => {
  it.each([
    ['two minutes', { fullS: 120 }],
    ['two minutes, with samples every 30 s', { fullS: 120, sampleS: 30 }],
    ['eight minutes, in three pods', { fullS: 480, replicas: 3 }],
  ])('that kills in %s uses up its room once, and is never killed', async (_, options) => {
    const { stage, until, of } = await open(options);
    const { kills, requests } = await until(4.5 * options.fullS + 60);
    expect({ kills, requests }).toEqual({ kills: 0, requests: 0 });
    const causes = of('restart').map(({ spec }) => spec.cause.measures);
    for (const { floorBytes } of causes) expect(Number(floorBytes)).toBeGreaterThan(256 * MIB);
    expect([causes[0].reachedLimit, causes.at(-1).untested]).toEqual([undefined, undefined]);
    expect(of('restart').map(({ status }) => status?.phase)).not.toContain('Failed');
    expect(stage.incident.needsCodeFixSince).toBeDefined();
  });

  it('is still restarted at its original limit by the next operator', async () => {
    const { stage, until, phases } = await open({});
    await until(400);
    expect(phases('resize')).toEqual(['Succeeded']);
    expect(stage.incident.reason).toBe('RoomGiven');
    stage.kill();
    expect(await until(470)).toMatchObject({ evictions: 0 });
    expect(await until(560)).toMatchObject({ evictions: 1, kills: 0 });
    expect(stage.incident.evidence[0].classification).toBe('leak');
  });

  it('gives an approver of the restart time', async () => {
    const actions = [
      { name: 'restart', restart: {}, mode: 'Approve' },
      { name: 'room', resize: ROOM },
    ];
    const { until } = await open({ policy: { actions }, answersAfterS: 300 });
    expect(await until(950)).toEqual({ evictions: 1, kills: 0, requests: 1 });
  });

  it.each([
    ['without resident memory', { samples: WITHOUT_RSS }, 1],
    ['that only metrics-server sees', { samples: null }, 1],
  ])('%s is restarted by its trend', async (_, options, requests) => {
    const { until, phases } = await open(options);
    expect(await until(1_100)).toEqual({ evictions: 1, kills: 0, requests });
    expect(phases('resize')[0]).toBe('Succeeded');
  });

  it.each([
    ['no room can be given', { ...ROOM, maxMemory: '256Mi' }],
    ['the room is too little for the proof', { ...ROOM, byPercent: 2 }],
  ])('is restarted in time if %s', async (_, resize) => {
    const { until } = await open({ resize, startS: 30 });
    expect(await until(560)).toMatchObject({ evictions: 1, kills: 0 });
  });
});

describe('room without a verdict', () => {
  const slowly = (ageS: number) => Math.min(0.82, 0.2 + ageS / 500) + ageS / 40_000;

  it.each([
    ['is removed', (actions: Json[]) => actions.pop()],
    ['only observes', (actions: Json[]) => Object.assign(actions[1], { mode: 'Observe' })],
  ])('ends with the patch when the step %s', async (_, edit) => {
    const { stage, until } = await open({ shareAt: slowly });
    await until(500);
    expect(stage.incident.reason).toBe('RoomGiven');
    stage.server.update(ours('healingpolicies'), WEB, ({ spec }: Json) => edit(spec.actions));
    expect(await until(900)).toMatchObject({ evictions: 0 });
    expect(stage.incident).toMatchObject({ state: 'Resolved', reason: 'SubjectGone' });
    expect(stage.incident.manualStep.command).toContain('512Mi');
  });

  it('reports missing samples, and ends after an hour of them', async () => {
    const { stage, until } = await open({ shareAt: slowly });
    await until(500);
    stage.telemetry = () => [];
    await until(1_200);
    expect(stage.incident).toMatchObject({ state: 'Open', reason: 'NoData' });
    await until(4_800);
    expect(stage.incident).toMatchObject({ state: 'Resolved', reason: 'NoData' });
    expect(stage.incident.manualStep.command).toContain('512Mi');
  });
});

describe('a container that restarts in a pod with room', () => {
  const restarted = async (afterwards: (ageS: number) => number) => {
    let shareAt = (ageS: number) => Math.min(0.9, 0.2 + ageS / 600);
    const { stage, until } = await open({ shareAt: (ageS: number) => shareAt(ageS) });
    await until(450);
    expect(stage.incident.reason).toBe('RoomGiven');
    stage.cluster.podsOf('web')[0]?.kill('Error', 1);
    shareAt = afterwards;
    return { stage, until };
  };

  it('stays if it sizes its heap by the raised limit', async () => {
    const { stage, until } = await restarted((ageS) => Math.min(1.4, 0.4 + ageS / 60));
    expect(await until(1_500)).toEqual({ evictions: 0, kills: 0, requests: 0 });
    expect(stage.incident).toMatchObject({ state: 'Resolved', cause: { type: 'NearLimit' } });
  });

  it('is replaced by its trend if it leaks', async () => {
    const { until } = await restarted((ageS) => 0.2 + ageS / 400);
    expect(await until(1_250)).toMatchObject({ evictions: 1, kills: 0 });
  });
});

describe('a limit that is too low', () => {
  const following = (ageS: number) => Math.min(1.8, 0.2 + ageS / 450);

  it('costs one restart although each request is approved at once', async () => {
    const { stage, until } = await open({ top: 1.4, fullS: 300, policy: { mode: 'Approve' } });
    expect(await until(1_500)).toMatchObject({ evictions: 1, kills: 0 });
    expect(stage.incident).toMatchObject({ reason: 'LeveledOff' });
  });

  it.each([
    ['one pod', { top: 1.15, fullS: 300 }],
    ['three pods that grow together', { top: 1.4, fullS: 300, replicas: 3 }],
    ['a heap that follows its limit', { shareAt: following, replicas: 2 }],
    [
      'a policy with a horizon',
      {
        top: 1.15,
        fullS: 300,
        policy: { triggers: [{ name: 'leak', memoryLeak: { horizon: '30m' } }] },
      },
    ],
  ])('costs one restart, and ends with the patch: %s', async (_, options) => {
    const { stage, until } = await open(options);
    const check = () => void expect(stage.incident?.needsCodeFixSince).toBeUndefined();
    await stage.run(450, check);
    stage.kill({ savesCheckpoint: true });
    await stage.run(1_100, check);
    expect(await until(0)).toEqual({ evictions: 1, kills: 0, requests: 0 });
    expect(stage.incident).toMatchObject({ reason: 'LeveledOff', cause: { type: 'NearLimit' } });
    expect(stage.incident.manualStep.command).toContain('512Mi');
  });

  it('leads to a request for `raiseLimit` where no room can be given', async () => {
    const triggers = [
      { name: 'leak', memoryLeak: {} },
      { name: 'crashes', crashLoop: {} },
    ];
    const actions = [
      { name: 'room', resize: { ...ROOM, maxMemory: '256Mi' } },
      { name: 'more', raiseLimit: { maxMemory: '1Gi' } },
    ];
    const shareAt = (ageS: number) => (ageS < 45 ? 0.7 : ageS < 85 ? 0.85 : 1.2);
    const options = { shareAt, approves: false, policy: { triggers, actions } };
    const { stage, phases } = await open(options);
    const said = new Set<string>();
    await stage.run(600, () => {
      for (const { status } of stage.server.peek(ours('incidents')) as Json[])
        if (status?.cause?.type === 'NearLimit' && status.occurrences?.oomKills > 0)
          said.add(JSON.stringify([status.summary, status.message]));
    });
    expect(phases('raiseLimit')).toEqual(['AwaitingApproval']);
    expect(said.size).toBeGreaterThan(0);
    expect([...said].filter((text) => /leak/i.test(text))).toEqual([]);
  });
});

describe('the resize', () => {
  it('is recorded once in a dry run', async () => {
    const { stage, until, phases } = await open({ top: 0.85, policy: { mode: 'DryRun' } });
    await until(900);
    expect(phases('resize')).toEqual(['Simulated']);
    expect(stage.cluster.podsOf('web')[0]?.limits.memory).toBe('256Mi');
  });

  it('asks in Approve', async () => {
    const { until, of } = await open({ top: 0.83, fullS: 900, mode: 'Approve' });
    expect(await until(900)).toEqual({ evictions: 0, kills: 0, requests: 1 });
    expect(of('resize')).toMatchObject([
      { spec: { mode: 'Approve' }, status: { phase: 'Succeeded' } },
    ]);
  });

  it('is requested early enough for an approver who takes five minutes', async () => {
    const options = { fullS: 700, policy: { mode: 'Approve' }, answersAfterS: 300 };
    const { until, phases } = await open(options);
    expect(await until(750)).toMatchObject({ kills: 0 });
    expect(phases('resize')).toEqual(['Succeeded']);
  });

  it('is not made on telemetry that metrics-server contradicts', async () => {
    const samples = (rss: number) => ({ working_set: 3 * rss, rss: 3 * rss });
    const { stage, until } = await open({ shareAt: (ageS: number) => 0.1 + ageS / 3_000, samples });
    await until(680);
    expect(stage.records).toEqual([]);
    expect(stage.incident.reason).toBe('NotCorroborated');
  });

  it('leads to no restart on a proof that metrics-server contradicts', async () => {
    const samples = (rss: number) => ({ working_set: 1.15 * rss, rss: 1.15 * rss });
    const rounded = (rss: number) =>
      Object.fromEntries(Object.entries(samples(rss)).map(([kind, n]) => [kind, Math.round(n)]));
    const { until, phases } = await open({ top: 0.95, samples: rounded });
    expect(await until(900)).toMatchObject({ evictions: 0 });
    expect(phases('resize')).toEqual(['Succeeded']);
  });
});
