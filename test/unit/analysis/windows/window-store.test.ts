// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DROP_REASONS, reportToSender } from '../../../../src/analysis/core/drop-reason.ts';
import { GaugeSeries } from '../../../../src/analysis/windows/gauge-series.ts';
import {
  DEFAULT_STORE_LIMITS,
  type StoreLimits,
} from '../../../../src/analysis/windows/window-store.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import {
  type Batch,
  type GaugePoint,
  RESOURCE_METRICS,
} from '../../../../src/base/domain/telemetry/telemetry.ts';
import { requestPoint } from '../../../fixtures/otlp/new-requests.ts';
import { TestEngine } from '../test-engine.ts';

const NOW = 1_700_000_000_000;
const STEP = 1_000;
const SPEC = { resolutionMs: STEP, windowBuckets: 60 };
const WINDOWS = new Map([[STEP, 60]]);

const facts = (uid: string, change: Partial<ContainerFacts> = {}): ContainerFacts => ({
  ref: { pod: { namespace: 'shop', name: `pod-${uid}`, uid }, workload: null, container: 'app' },
  templateHash: 'h',
  memoryLimitBytes: 1 << 28,
  restartCount: 0,
  startedAtMs: NOW - 50_000,
  podCreatedAtMs: NOW - 55_000,
  podReady: true,
  lastTermination: null,
  ...change,
});

const point = (podUid: string, timeMs: number, value = 1): GaugePoint => ({
  claim: { podUid, container: 'app' },
  quantity: 'container.memory.working_set',
  timeMs,
  value,
});

const batch = (gauges: readonly GaugePoint[], metrics: readonly MetricPoint[] = []): Batch => ({
  signal: 'metrics',
  receivedAtMs: NOW,
  gauges,
  metrics,
  items: gauges.length + metrics.length,
  rejected: 0,
  rejectionMessage: '',
});

const store = (limits: Partial<StoreLimits> = {}, pods = ['a']): TestEngine => {
  const made = new TestEngine({ limits: { ...DEFAULT_STORE_LIMITS, ...limits } });
  made.apply(
    pods.map((uid) => ({ kind: 'upsert', podUid: uid, containers: [facts(uid)] }) as const),
  );
  made.windows.select(new Map(pods.map((uid) => [`${uid}/app`, WINDOWS])));
  return made;
};

const gaugeOf = (from: TestEngine, uid = 'a') =>
  from
    .view([{ podUid: uid, container: 'app' }], SPEC)
    .containers()[0]
    ?.gauge('container.memory.working_set') ?? null;

/** What metrics.k8s.io says, a container's only figures or not. */
const witnessed = (from: TestEngine) => from.windows.gauge('a', 'app', RESOURCE_METRICS);

describe('what metrics.k8s.io says', () => {
  const reading = { podUid: 'a', container: 'app', timeMs: NOW, bytes: 7 };

  it('counts where nobody sends the memory, and not as telemetry', () => {
    const made = store();
    made.windows.observe(reading, NOW);
    expect(witnessed(made)?.newestSampleMs).toBe(NOW);
    expect(made.counters()).toMatchObject({ accepted: 0, dropped: {} });
  });

  it('is left alone while somebody sends it, and counts again when nobody does any more', () => {
    const made = store();
    made.ingest(batch([point('a', NOW)]), NOW);
    made.windows.observe(reading, NOW + 180_000);
    expect(witnessed(made)).toBeUndefined();
    made.windows.observe({ ...reading, timeMs: NOW + 180_001 }, NOW + 180_001);
    expect(witnessed(made)?.newestSampleMs).toBe(NOW + 180_001);
  });
});

describe('WindowStore', () => {
  const TABLE: readonly (readonly [string, GaugePoint, string])[] = [
    ['a sample of the running container', point('a', NOW), 'accepted'],
    ['a sample at the start of the container', point('a', NOW - 50_000), 'accepted'],
    ['a sample from before the container started', point('a', NOW - 50_001), 'before_start'],
    ['a sample ahead within the tolerance', point('a', NOW + 5_000), 'accepted'],
    ['a sample ahead of the tolerance', point('a', NOW + 5_001), 'future'],
    ['a value that is not finite', point('a', NOW, Number.POSITIVE_INFINITY), 'invalid'],
    ['a value that is no number', point('a', NOW, Number.NaN), 'invalid'],
    ['a negative value', point('a', NOW, -1), 'invalid'],
    ['no time', point('a', 0), 'invalid'],
    ['a time that is no number', point('a', Number.NaN), 'invalid'],
    ['a pod that nobody has', point('z', NOW), 'unknown_pod'],
  ];

  it.each([
    ['an init container', { podUid: 'a', container: 'linkerd-init' }, 'linkerd-init, which'],
    [
      'an unexpanded variable',
      { podUid: 'a', container: '$(NAME)' },
      'name none of its containers',
    ],
    ['another pod of that name', { podUid: 'a', podName: 'b' }, 'of another pod'],
    [
      'a container from before its start',
      { podUid: 'a', container: 'app' },
      'before the container',
    ],
  ])('says why nothing of a pod counts when its figures name %s', (_, claim, says) => {
    const made = store();
    const unused = () =>
      made.view([{ podUid: 'a', container: 'app' }], SPEC).containers()[0]?.unused;
    expect(unused()).toBeUndefined();
    made.ingest(batch([{ ...point('a', NOW - 60_000), claim }]), NOW);
    expect(unused()).toMatch(/^metrics of this pod arrive, but /);
    expect(unused()).toContain(says);
    expect(unused()).not.toContain('$');
  });

  it.each(TABLE)('judges %s', (_, row, expected) => {
    const { accepted, dropped } = store().ingest(batch([row]), NOW);
    const fate = accepted === 1 ? { accepted } : dropped;
    expect(fate).toEqual({ [expected]: 1 });
  });

  it('drops a forged history from before the pod existed', () => {
    const young = new TestEngine();
    young.apply([
      {
        kind: 'upsert',
        podUid: 'a',
        containers: [facts('a', { podCreatedAtMs: NOW - 5_000, startedAtMs: null })],
      },
    ]);
    young.windows.select(new Map([['a/app', WINDOWS]]));
    const history = Array.from({ length: 50 }, (_, i) => point('a', NOW - i * 1_000, i));
    const { accepted, dropped } = young.ingest(batch(history), NOW);
    expect([accepted, dropped]).toEqual([6, { before_start: 44 }]);
  });

  it('takes a retry once, and keeps the first value when the second contradicts', () => {
    const one = store();
    one.ingest(batch([point('a', NOW, 1)]), NOW);
    const again = one.ingest(batch([point('a', NOW, 1), point('a', NOW, 2)]), NOW);
    expect(again).toEqual({ accepted: 0, dropped: { duplicate: 1, contradiction: 1 } });
    expect(gaugeOf(one)).toMatchObject({ newestValue: 1, samples: 1 });
  });

  it('gives windows only to what a binding selects, and an empty one to what is selected later', () => {
    const one = store({}, ['a', 'b']);
    one.windows.select(new Map([['a/app', WINDOWS]]));
    expect(one.ingest(batch([point('b', NOW)]), NOW).dropped).toEqual({ unselected: 1 });
    one.windows.select(
      new Map([
        ['a/app', WINDOWS],
        ['b/app', WINDOWS],
      ]),
    );
    expect(gaugeOf(one, 'b')).toBeNull();
    expect(one.ingest(batch([point('b', NOW)]), NOW).accepted).toBe(1);
    one.windows.select(new Map());
    expect(one.counters()).toMatchObject({ containers: 0, reservedBytes: 0 });
  });

  it('begins a new life at a restart, keeping the samples of the new life that came before the news', () => {
    const one = store();
    const history = Array.from({ length: 40 }, (_, i) => point('a', NOW - 39_500 + i * 1_000, i));
    const requests = history.map(({ claim, timeMs }) =>
      requestPoint(claim, timeMs - 1_000, timeMs, 2),
    );
    one.ingest(batch(history, requests), NOW);
    one.requests.expire(NOW + 10_000);
    const restarted = facts('a', {
      restartCount: 1,
      startedAtMs: NOW - 10_000,
      lastTermination: { reason: 'OOMKilled', finishedAtMs: NOW - 11_000 },
    });
    one.apply([{ kind: 'upsert', podUid: 'a', containers: [restarted] }]);
    const gauge = gaugeOf(one)!;
    expect(gauge.buckets.startMs).toBe(NOW - 10_000);
    expect([...gauge.buckets.min]).toEqual([30, 31, 32, 33, 34, 35, 36, 37, 38, 39]);
    const view = one.view([{ podUid: 'a', container: 'app' }], SPEC).containers()[0]!;
    expect(view.requests()!.startMs).toBe(NOW - 10_000);
    expect(one.ingest(batch([point('a', NOW - 10_500)]), NOW).dropped).toEqual({
      before_start: 1,
    });
  });

  it('shows nothing of the former life while the container waits for its restart', () => {
    const one = store();
    one.ingest(batch([point('a', NOW - 20_000, 5)]), NOW);
    const crashed = facts('a', {
      restartCount: 1,
      startedAtMs: null,
      lastTermination: { reason: 'OOMKilled', finishedAtMs: NOW - 1_000 },
    });
    one.apply([{ kind: 'upsert', podUid: 'a', containers: [crashed] }]);
    expect(gaugeOf(one)).toBeNull();
  });

  it('keeps the window when facts change that end no life', () => {
    const one = store();
    one.ingest(batch([point('a', NOW)]), NOW);
    const resized = facts('a', { memoryLimitBytes: 1 << 29, podReady: false });
    one.apply([{ kind: 'upsert', podUid: 'a', containers: [resized] }]);
    expect(gaugeOf(one)).toMatchObject({ samples: 1 });
  });

  it('forgets a pod that is gone', () => {
    const one = store();
    one.ingest(batch([point('a', NOW)]), NOW);
    one.apply([{ kind: 'delete', podUid: 'a' }]);
    expect(one.counters()).toMatchObject({ pods: 0, containers: 0, reservedBytes: 0 });
  });

  it('fills a window of another resolution from the samples it still has', () => {
    const one = store();
    const history = Array.from({ length: 40 }, (_, i) => point('a', NOW - 39_500 + i * 1_000, i));
    one.ingest(batch(history), NOW);
    one.windows.select(new Map([['a/app', new Map([[5_000, 60]])]]));
    const view = one.view([{ podUid: 'a', container: 'app' }], {
      resolutionMs: 5_000,
      windowBuckets: 60,
    });
    const gauge = view.containers()[0]!.gauge('container.memory.working_set')!;
    expect([...gauge.buckets.count]).toEqual([5, 5, 5, 5, 5, 5, 5, 5]);
    expect(gaugeOf(one)).toBeNull();
  });

  it('never fills a bucket of another resolution from a part of its samples', () => {
    const one = store();
    // 150 samples every 200 ms: the oldest 22 have left the recent part.
    const history = Array.from({ length: 150 }, (_, i) => point('a', NOW - 29_800 + i * 200, i));
    one.ingest(batch(history), NOW);
    one.windows.select(new Map([['a/app', new Map([[5_000, 60]])]]));
    const view = one.view([{ podUid: 'a', container: 'app' }], {
      resolutionMs: 5_000,
      windowBuckets: 60,
    });
    const { buckets } = view.containers()[0]!.gauge('container.memory.working_set')!;
    expect([...buckets.count]).toEqual([25, 25, 25, 25, 25, 1]);
  });

  it('takes an out-of-order sample everywhere or nowhere', () => {
    const one = store();
    const two = new Map([
      [STEP, 60],
      [10_000, 60],
    ]);
    one.windows.select(new Map([['a/app', two]]));
    one.ingest(batch([point('a', NOW)]), NOW);
    const late = one.ingest(batch([point('a', NOW - 31_000), point('a', NOW - 32_000)]), NOW);
    expect(late).toEqual({ accepted: 1, dropped: { late: 1 } });
    for (const [resolutionMs, windowBuckets] of two) {
      const [container] = one
        .view([{ podUid: 'a', container: 'app' }], { resolutionMs, windowBuckets })
        .containers();
      expect(container!.gauge('container.memory.working_set')!.samples).toBe(2);
    }
  });

  it('drops what is older than its windows', () => {
    const one = store();
    one.apply([
      {
        kind: 'upsert',
        podUid: 'old',
        containers: [facts('old', { podCreatedAtMs: 1, startedAtMs: 2 })],
      },
    ]);
    one.windows.select(new Map([['old/app', WINDOWS]]));
    const result = one.ingest(batch([point('old', NOW - 60_001), point('old', NOW - 60_000)]), NOW);
    expect(result).toEqual({ accepted: 1, dropped: { late: 1 } });
  });

  it('counts requests, and tells none reported from zero', () => {
    const one = store();
    const read = () =>
      one
        .view([{ podUid: 'a', container: 'app' }], SPEC)
        .containers()[0]!
        .requests();
    expect(read()).toBeNull();
    const claim = { podUid: 'a' };
    const counted = (timeMs: number, count: number) =>
      requestPoint(claim, timeMs - 1, timeMs, count);
    one.ingest(
      batch([], [counted(NOW - 2_000, 3), counted(NOW, 0), counted(NOW + 999, 4)]),
      NOW + 999,
    );
    one.requests.expire(NOW + 10_000);
    expect(read()).toEqual({ startMs: NOW - 2_000, stepMs: STEP, count: Float64Array.of(3, 0, 4) });
  });

  it('lets a flood cost only the container it speaks for', () => {
    const rate = { samplesPerSecond: 10, burst: 100 };
    const one = store({ rate }, ['a', 'b']);
    const flood = Array.from({ length: 5_000 }, (_, i) => point('a', NOW - 5_000 + i, i));
    expect(one.ingest(batch(flood), NOW)).toEqual({ accepted: 100, dropped: { rate: 4_900 } });
    expect(one.ingest(batch([point('b', NOW)]), NOW).accepted).toBe(1);
    const later = Array.from({ length: 50 }, (_, i) => point('a', NOW + 1 + i, i));
    expect(one.ingest(batch(later), NOW + 2_000)).toEqual({ accepted: 20, dropped: { rate: 30 } });
    // A clock set back gives nothing away.
    expect(one.ingest(batch(later.slice(30)), NOW).accepted).toBe(0);
  });

  it('bounds the containers and the memory, and counts what finds no room', () => {
    const many = Array.from({ length: 20 }, (_, i) => `p${i}`);
    const all = batch(many.map((uid) => point(uid, NOW)));
    expect(store({ maxContainers: 5 }, many).ingest(all, NOW)).toEqual({
      accepted: 5,
      dropped: { capacity: 15 },
    });
    const one = store({}, ['a']);
    one.ingest(batch([point('a', NOW)]), NOW);
    const each = one.counters().reservedBytes;
    const tight = store({ maxWindowBytes: 7.5 * each }, many);
    expect(tight.ingest(all, NOW)).toEqual({ accepted: 7, dropped: { memory: 13 } });
    expect(tight.counters().reservedBytes).toBe(7 * each);
    // Longer windows for all of them fit no more: some must go, the bound stays.
    tight.windows.select(new Map(many.map((uid) => [`${uid}/app`, new Map([[STEP, 600]])])));
    expect(tight.counters().reservedBytes).toBeLessThanOrEqual(7.5 * each);
    expect(tight.counters().dropped['memory']).toBeGreaterThan(13);
  });

  it.each([{ maxContainers: 6 }, { maxWindowBytes: 6 * GaugeSeries.maxBytes(WINDOWS) }])(
    'shares %o evenly with a namespace that comes after another has taken all',
    (limits) => {
      const uids = (prefix: string) =>
        Array.from({ length: 10 }, (_, index) => `${prefix}${index}`);
      const [early, late] = [uids('a'), uids('b')];
      const shared = store(limits, [...early, ...late]);
      shared.apply(
        late.map((uid) => {
          const { ref } = facts(uid);
          const moved = facts(uid, { ref: { ...ref, pod: { ...ref.pod, namespace: 'bank' } } });
          return { kind: 'upsert', podUid: uid, containers: [moved] };
        }),
      );
      for (const timeMs of [NOW - STEP, NOW])
        shared.ingest(batch([...early, ...late].map((uid) => point(uid, timeMs))), NOW);
      const held = (own: readonly string[]) =>
        own.filter((uid) => shared.windows.gauges(uid, 'app').size > 0).length;
      expect([held(early), held(late)]).toEqual([3, 3]);
      expect(shared.counters().reservedBytes).toBe(6 * GaugeSeries.maxBytes(WINDOWS));
    },
  );

  it('accounts for every row, stays inside its bounds and never throws, whatever is sent', async () => {
    const claim = fc.record(
      {
        podUid: fc.constantFrom('a', 'b', 'c', 'z', ''),
        podName: fc.constantFrom('pod-a', 'pod-b', 'nobody'),
        namespace: fc.constantFrom('shop', 'bank'),
        container: fc.constantFrom('app', 'other', ''),
      },
      { requiredKeys: [] },
    );
    const timeMs = fc.oneof(
      { weight: 5, arbitrary: fc.integer({ min: NOW - 60_000, max: NOW + 10_000 }) },
      { weight: 1, arbitrary: fc.double() },
    );
    const value = fc.oneof(fc.nat(), fc.double());
    const quantity = fc.constantFrom(
      'container.memory.working_set',
      'container.memory.rss',
      'process.memory.usage',
    );
    const gauges = fc.array(fc.record({ claim, quantity, timeMs, value }), {
      maxLength: 60,
      size: 'max',
    });
    const counted = fc
      .record({ claim, timeMs: fc.integer({ min: 1, max: NOW + 300_000 }), count: fc.nat() })
      .map((each) => requestPoint(each.claim, each.timeMs - 1_000, each.timeMs, each.count));
    const requests = fc.array(counted, { maxLength: 20 });
    const limits = {
      maxContainers: 2,
      maxWindowBytes: 200_000,
      rate: { samplesPerSecond: 1, burst: 30 },
      futureToleranceMs: 5_000,
    };
    await fc.assert(
      fc.property(fc.array(fc.tuple(gauges, requests), { maxLength: 5 }), (batches) => {
        const one = store(limits, ['a', 'b', 'c']);
        let rows = 0;
        for (const [points, increments] of batches) {
          const result = one.ingest(batch(points, increments), NOW);
          const dropped = DROP_REASONS.reduce((sum, each) => sum + (result.dropped[each] ?? 0), 0);
          expect(result.accepted + dropped).toBe(points.length);
          rows += points.length;
          expect(reportToSender(result.dropped).rejected).toBeLessThanOrEqual(dropped);
        }
        const counters = one.counters();
        const dropped = Object.values(counters.dropped).reduce((sum, each) => sum + each, 0);
        expect(counters.accepted + dropped).toBe(rows);
        expect(counters.accepted).toBeLessThanOrEqual(2 * 30);
        expect(counters.containers).toBeLessThanOrEqual(2);
        expect(counters.reservedBytes).toBeLessThanOrEqual(200_000);
      }),
      { numRuns: 100 },
    );
  });
});

describe('reportToSender', () => {
  it('tells the sender what it can mend, and nothing of pods it does not own', () => {
    expect(reportToSender({ future: 2, rate: 1, unselected: 5, unknown_pod: 7 })).toEqual({
      rejected: 3,
      message: '2 ahead of the clock, 1 above the rate limit of one container',
    });
    expect(reportToSender({ duplicate: 4 })).toEqual({ rejected: 0, message: '' });
  });

  it('gives the room of what metrics.k8s.io said to telemetry that comes later', () => {
    const made = store({ maxWindowBytes: GaugeSeries.maxBytes(WINDOWS) });
    made.windows.observe({ podUid: 'a', container: 'app', timeMs: NOW, bytes: 1 }, NOW);
    expect(made.ingest(batch([point('a', NOW)]), NOW)).toEqual({ accepted: 1, dropped: {} });
    expect([...made.windows.gauges('a', 'app').keys()]).toEqual(['container.memory.working_set']);
  });
});
