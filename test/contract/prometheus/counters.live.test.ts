// SPDX-License-Identifier: Apache-2.0
/** Counters as Prometheus has them give what a pod really served, or nothing and a reason. */
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { PodDirectory } from '../../../src/analysis/core/pod-directory.ts';
import { readHistory } from '../../../src/ingestion/prometheus/history.ts';
import { HttpApi, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { queryOf } from '../../../src/ingestion/prometheus/promql.ts';
import { queryAt } from '../../../src/ingestion/prometheus/query-api.ts';
import { type Scrape, Scrapes } from '../../../src/ingestion/prometheus/scrapes.ts';
import { SOURCES } from '../../../src/ingestion/prometheus/sources.ts';
import { ofLength } from '../../length.ts';
import { startPrometheus } from '../../rig/prometheus.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import { BOUNDS, CountedPod, type PodSpec, START_MS, type Target } from './counted-pod.ts';
import { PolledWorld } from './polled-world.ts';

const SOURCE = SOURCES.find(({ id }) => id === 'istio')!;
const FILTER = { matchLabels: {}, trustedNamespaces: [] };
const RUNS = { numRuns: ofLength(5, 100) };
const SECONDS = 900;

const modelOf = (...pods: readonly CountedPod[]): ModelPrometheus => {
  const model = new ModelPrometheus();
  for (const pod of pods) pod.storeIn(model);
  return model;
};

const poll = async (...pods: readonly CountedPod[]): Promise<readonly Scrape[]> => {
  const [model, scrapes, all] = [modelOf(...pods), new Scrapes(SOURCE, []), [] as Scrape[]];
  for (let atMs = START_MS + 500; atMs < START_MS + 1_000 * SECONDS; atMs += 15_000) {
    all.push(...scrapes.next(await queryAt(model, queryOf(SOURCE, ['shop'], FILTER), atMs), atMs));
    scrapes.expire(atMs);
  }
  return all;
};

const totalOf = (scrapes: readonly Scrape[], part: string | number, status?: string): number =>
  scrapes
    .flatMap(({ series }) => series)
    .filter(({ labels }) => labels['response_code'] === (status ?? labels['response_code']))
    .reduce((sum, { values }) => sum + (values.get(part) ?? 0), 0);

const secondsOf = (scrapes: readonly Scrape[]): number =>
  scrapes.reduce((sum, { fromMs, timeMs }) => sum + (timeMs - fromMs) / 1_000, 0);

const hasBuckets = ({ series }: Scrape): boolean => series.every(({ values }) => values.has(50));

/** Every interval has the true counts, none overlaps another, and at most so many scrapes are lost. */
const expectExact = async (spec: PodSpec, lost: number, bounds = BOUNDS) => {
  const pod = new CountedPod(spec);
  const scrapes = await poll(pod);
  for (const [at, scrape] of scrapes.entries()) {
    const { fromMs, timeMs, fault } = scrape;
    const { count, buckets } = pod.served(fromMs, timeMs);
    // Of copies that the query merges, the one that was scraped before a restart hides it for one scrape.
    const isAtRestart = spec.restarts?.some((each) => {
      const restartMs = START_MS + 1_000 * each;
      return fromMs < restartMs && restartMs <= timeMs;
    });
    if (isAtRestart && spec.targets?.length === 2) {
      expect(totalOf([scrape], 'count')).toBeLessThanOrEqual(count);
      continue;
    }
    expect([fault, totalOf([scrape], 'count'), totalOf([scrape], 'count', '500')]).toEqual([
      undefined,
      count,
      pod.served(fromMs, timeMs, '500').count,
    ]);
    if (hasBuckets(scrape))
      for (const bound of bounds)
        expect(totalOf([scrape], bound)).toBe(buckets[BOUNDS.indexOf(bound)]);
    expect(fromMs).toBeGreaterThanOrEqual(scrapes[at - 1]?.timeMs ?? 0);
  }
  expect(secondsOf(scrapes)).toBeGreaterThanOrEqual(SECONDS - (3 + lost) * spec.every!);
  return scrapes;
};

const second = (min: number, max: number) => fc.integer({ min, max });
const pods = fc
  .record({
    seed: fc.nat(),
    age: fc.constantFrom(0, 20, 300, 2_000),
    every: fc.constantFrom(15, 30, 60),
    rate: fc.constantFrom(2, 8),
    share: fc.constantFrom(0, 0.02),
  })
  .map(({ rate, share, ...spec }) => ({ ...spec, perSecond: () => rate, failing: () => share }));

describe('one process', () => {
  it('is counted exactly through surges, outages and restarts', () =>
    fc.assert(
      fc.property(
        pods,
        fc.record({ surge: second(1, 800), outage: second(1, 800) }),
        fc.subarray([190, 430, 670]),
        async (spec, { surge, outage }, restarts) => {
          const perSecond = (at: number) => spec.perSecond() * (at > surge ? 5 : 1);
          const failing = (at: number) => (at > outage ? 0.5 : spec.failing());
          // A restart that follows a surge closely cannot be seen, by anyone.
          fc.pre(restarts.every((at) => Math.abs(at - surge) > 150));
          await expectExact({ ...spec, perSecond, failing, restarts }, 2 * restarts.length + 1);
        },
      ),
      RUNS,
    ));

  it('that is new loses no burst of errors, even after a restart', () =>
    fc.assert(
      fc.property(pods, fc.constantFrom(130, 490), async (spec, from) => {
        const failing = (at: number) => Number(at > from && at < from + 5);
        const pod = new CountedPod({
          ...spec,
          age: 0,
          perSecond: () => 10,
          failing,
          restarts: [410],
        });
        expect(totalOf(await poll(pod), 'count', '500')).toBe(
          pod.served(START_MS, Infinity, '500').count,
        );
      }),
      RUNS,
    ));

  it('that appears beside others is counted from its second scrape on, without delay', async () => {
    const target = { isSilent: (at: number) => at < 200 };
    const pod = new CountedPod({
      seed: 1,
      index: 1,
      restarts: [200],
      targets: [target],
      seconds: 240,
    });
    const scrapes = await poll(new CountedPod({ seed: 2 }), pod);
    expect(scrapes.filter(({ subject }) => subject.name === 'web-1')).toHaveLength(1);
  });

  it('is counted exactly when its series get other labels', () =>
    fc.assert(
      fc.property(pods, second(130, 500), async (spec, changed) => {
        const labels = (at: number) => ({ team: at > changed ? 'b' : 'a' });
        await expectExact({ ...spec, targets: [{ labels }] }, 3);
      }),
      RUNS,
    ));
});

describe('buckets', () => {
  const spellings = fc.constantFrom<(bound: number) => string>(
    (bound) => bound.toFixed(1),
    (bound) => bound.toExponential(),
    (bound) => `${bound * (1 + 1e-8)}`,
  );

  it('are exact when their spelling changes, also if the pod restarts meanwhile', () =>
    fc.assert(
      fc.property(
        pods,
        fc.record({ spell: spellings, changed: second(0, 500), isBack: fc.boolean() }),
        fc.option(second(1, 250), { freq: 2 }),
        async (spec, { spell, changed, isBack }, restart) => {
          const le = (bound: number, at: number) =>
            at > changed === isBack ? `${bound}` : spell(bound);
          const isSilent = (at: number) => at > changed && at < changed + 60;
          const restarts = restart === null ? [] : [changed + restart];
          const own = { ...spec, age: 2_000, restarts, targets: [{ le, isSilent }] };
          // In the first ten scrapes, the rare errors of the long interval can be a leap that does not last.
          const mayLeap = spec.failing() > 0 && changed < 10 * spec.every;
          const lost = restart === null ? Number(mayLeap) * (60 / spec.every) : 10;
          const scrapes = await expectExact(own, lost);
          expect(scrapes.filter((each) => !hasBuckets(each))).toEqual([]);
        },
      ),
      RUNS,
    ));

  it('are exact while two replicas of Prometheus spell them differently', () =>
    fc.assert(
      fc.property(pods, spellings, second(1, 14), async (spec, le, phase) => {
        const targets = [{ labels: { replica: 'a' } }, { labels: { replica: 'b' }, le, phase }];
        await expectExact({ ...spec, targets }, 0);
      }),
      RUNS,
    ));

  it('never show slow requests because some are dropped or added', () =>
    fc.assert(
      fc.property(pods, second(100, 500), fc.boolean(), async (spec, changed, isAdded) => {
        const le = (bound: number, at: number) =>
          at > changed === isAdded || bound < 50 || bound > 250 ? `${bound}` : null;
        await expectExact({ ...spec, targets: [{ le }] }, 0);
      }),
      RUNS,
    ));
});

describe('a target that is found twice', () => {
  const copies = fc.constantFrom<Record<string, string>>(
    { service: 'headless' },
    { kubernetes_name: 'headless' },
    { job: 'endpoints' },
    { job: 'services', instance: '10.1.0.0:80' },
    { instance: '10.1.0.0:15090' },
    { instance: '10.1.0.0:1', endpoint: 'admin' },
    { instance: '[fd00::1]:15020' },
  );

  it('counts once, also while the scrapes of either fail and when the pod restarts', () =>
    fc.assert(
      fc.property(
        pods,
        fc.record({ labels: copies, phase: second(0, 14) }),
        fc.record({ which: second(0, 2), from: second(200, 500), restarts: fc.subarray([700]) }),
        async (spec, copy, { which, from, restarts }) => {
          const fails = (at: number) => at >= from && at < from + 70;
          const targets = [{}, copy].map((each, at) => (at === which ? { ...each, fails } : each));
          await expectExact({ ...spec, restarts, targets }, 6);
        },
      ),
      RUNS,
    ));

  it('under an unknown label is ignored, with the reason', () =>
    fc.assert(
      fc.property(pods, second(1, 59), async (spec, phase) => {
        fc.pre(phase % spec.every !== 0);
        const targets = [{}, { labels: { component: 'headless' }, phase }];
        const scrapes = await poll(new CountedPod({ ...spec, targets }));
        const late = scrapes.filter(({ timeMs }) => timeMs > START_MS + 10_000 * spec.every);
        expect(new Set(late.map(({ fault }) => fault))).toEqual(new Set(['ScrapedTwice']));
      }),
      RUNS,
    ));

  it('is not confused with workers that each have a port', () =>
    fc.assert(
      fc.property(pods, second(0, 14), async (spec, phase) => {
        const other = { worker: 1, phase, labels: { instance: '10.1.0.0:15021' } };
        const targets: readonly Target[] = [{ worker: 0 }, other];
        const pod = new CountedPod({ ...spec, workers: [3, 2], targets });
        const fromMs = START_MS + 420_000;
        const late = (await poll(pod)).filter((each) => each.fromMs >= fromMs);
        const perSecond = totalOf(late, 'count') / (secondsOf(late) / 2);
        expect(perSecond / (pod.served(fromMs, Infinity).count / 480)).toBeCloseTo(1, 0.7);
      }),
      RUNS,
    ));
});

describe('workers that share a port', () => {
  const SHARES = [
    [1, 1],
    [3, 2],
    [4, 1],
    [1, 1, 1, 1],
    [5, 4, 3, 2],
  ];

  // The first scrapes can reach ever busier workers by chance, which looks like a surge. So the seeds are fixed.
  it('are ignored with the reason, and at most 1 % of the pods count old errors again first', async () => {
    const runs = ofLength(10, 400);
    const failing = (at: number) => (at < -1_700 ? 0.8 : 0);
    let miscounted = 0;
    for (let seed = 0; seed < runs; seed += 1) {
      const workers = SHARES[seed % SHARES.length]!;
      const scrapes = await poll(new CountedPod({ seed, age: 2_000, every: 15, failing, workers }));
      miscounted += Number(totalOf(scrapes, 'count', '500') > 10);
      expect(scrapes.map(({ fault }) => fault)).toContain('SharedPort');
    }
    expect(miscounted).toBeLessThanOrEqual(runs / 100);
  });
});

describe('a counter that grows by more than any service counts', () => {
  it('is ignored, with the reason', async () => {
    const model = new ModelPrometheus();
    const labels = { namespace: 'shop', pod: 'web-0', status: '200' };
    for (let at = 0; at < 300; at += 30)
      model
        .series('http_server_requests_seconds_count', labels)
        .append(START_MS + 1_000 * at, 1.7e18 * at);
    const { engine, nowMs } = await new PolledWorld(model, START_MS).deploy('shop/web').run(200);
    expect(engine.query({ kind: 'coverage', nowMs }).ignoredCounters).toMatchObject([
      { workload: 'Deployment/web', fault: 'ImpossibleGrowth' },
    ]);
  });
});

describe('the operator', () => {
  const seconds = 600;
  const failing = (at: number) => (at < -1_700 ? 0.8 : 0);
  const le = (bound: number, at: number) => (at > 400 ? bound.toFixed(1) : `${bound}`);
  const SPECS: Readonly<Record<string, Partial<PodSpec>>> = {
    workers: { workers: [3, 2] },
    upgraded: { targets: [{ le }] },
    ports: { targets: [{}, { phase: 7, labels: { instance: '10.1.0.0:15090' } }] },
    labels: { targets: [{}, { phase: 7, labels: { component: 'headless' } }] },
  };
  const all = Object.entries(SPECS).map(
    ([workload, spec]) =>
      new CountedPod({ seed: 1, age: 2_000, seconds, failing, workload, ...spec }),
  );

  const check = async (api: JsonApi) => {
    const world = new PolledWorld(api, START_MS);
    const uids = Object.keys(SPECS).map((name) => `shop/${name}`);
    for (const uid of uids) world.deploy(uid);
    const detectors = ['ErrorRate', 'Latency', 'RequestRate'];
    world.watch(...uids.flatMap((uid) => detectors.map((id) => [id, uid] as const)));
    await world.run(seconds);
    expect(world.evidence.filter(({ firing }) => firing)).toEqual([]);
    const { ignoredCounters } = world.engine.query({ kind: 'coverage', nowMs: world.nowMs });
    expect(ignoredCounters?.map(({ workload, fault }) => [workload, fault]).sort()).toEqual([
      ['Deployment/labels', 'ScrapedTwice'],
      ['Deployment/workers', 'SharedPort'],
    ]);
    for (const id of detectors)
      expect(world.newest(id, 'shop/workers')).toMatchObject({
        classification: 'unknown',
        summary: expect.stringContaining('worker process'),
      });
    const { count } = all[1]!.served(START_MS + 450_000, START_MS + 570_000);
    const shares = uids.map((uid) => (world.served(uid)?.requests ?? 0) / count);
    expect(shares).toEqual([0, 1, expect.closeTo(1, 1), 0]);
  };

  it('counts right or says why not', () => check(modelOf(...all)));

  it('does the same with a real Prometheus', async () => {
    const prometheus = await startPrometheus({
      history: all
        .join('\n')
        .replace(/^.* NaN .*\n?/gm, '')
        .trim(),
    });
    const api = new HttpApi({ url: prometheus.url, access: '', headers: {} }, 120_000);
    onTestFinished(() => api.close().then(prometheus.stop));
    await check(api);
  });

  it('counts from the first scrape after its start, and nothing before', async () => {
    const world = new PolledWorld(modelOf(all[1]!), START_MS + 300_000).deploy('shop/upgraded');
    const { engine, nowMs } = await world.run(40);
    const range = { sinceMs: START_MS, untilMs: nowMs };
    const podUids = world.pods('shop/upgraded');
    expect(engine.query({ kind: 'served', podUids, besides: null, ...range }).all?.requests).toBe(
      all[1]!.served(START_MS + 300_000, START_MS + 330_000).count,
    );
  });

  it('does not blame workers in a container that has just restarted', async () => {
    const world = new PolledWorld(modelOf(all[0]!), START_MS).deploy('shop/workers');
    const [podUid = ''] = world.pods('shop/workers');
    const lastTermination = { reason: 'Error', finishedAtMs: START_MS };
    const [facts] = world.engine.use(PodDirectory).containersOf(podUid);
    world.engine.apply(
      [{ kind: 'upsert', podUid, containers: [{ ...facts!, lastTermination }] }],
      [],
    );
    const { engine, nowMs } = await world.run(500);
    expect(engine.query({ kind: 'coverage', nowMs }).ignoredCounters).toEqual([]);
  });

  it('ignores all pods of a workload if one has workers that share a port', async () => {
    const both = [{ workers: [3, 2] }, { index: 1 }].map(
      (spec) => new CountedPod({ seed: 1, age: 2_000, seconds, ...spec }),
    );
    const world = new PolledWorld(modelOf(...both), START_MS).deploy('shop/web', ['v1', 'v1']);
    expect((await world.run(seconds)).served('shop/web')).toBeNull();
  });

  it.each([
    ['workers', false],
    ['ports', false],
    ['upgraded', true],
  ])('reads the history of %s: %s', async (name, isRead) => {
    const pod = new CountedPod({ seed: 1, age: 600, seconds: 3_600, ...SPECS[name] });
    const workload = {
      apiVersion: '',
      kind: 'StatefulSet',
      namespace: 'shop',
      name: 'web',
      uid: '',
    };
    const { lastDay } = await readHistory(
      modelOf(pod),
      { workload, exporter: 'Istio', hasDurations: true },
      { ...FILTER, nowMs: START_MS + 3_600_000 },
    );
    expect(lastDay.length > 0).toBe(isRead);
  });
});
