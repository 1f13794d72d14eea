// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { NOW_MS, type TestSpan } from '../../../fixtures/traces/span-rows.ts';
import { type Counted, LOCAL, like, REMOTE, Shop } from './shop.ts';

const PROBED = { probePaths: ['/ping'], probesPerSecond: 0.2 };
const orders = <T>(all: readonly T[]): T[][] =>
  all.length < 2
    ? [[...all]]
    : all.flatMap((first, at) => orders(all.toSpliced(at, 1)).map((rest) => [first, ...rest]));

describe('all readers', () => {
  const pipelines = fc.record({
    perStep: fc.constantFrom(10, 20, 30),
    spans: fc.constantFrom('all', 'sampled', 'none'),
    hasMetric: fc.boolean(),
    proxy: fc.constantFrom('none', 'first', 'last'),
    hasProbes: fc.boolean(),
    isResent: fc.boolean(),
    skewMs: fc.constantFrom(0, 0, -45_000, -600_000, 120_000),
  });
  type Pipeline = typeof pipelines extends fc.Arbitrary<infer Value> ? Value : never;

  /** One request in ten fails. */
  const trace = (
    shop: Shop,
    podUid: string,
    { perStep, spans, proxy, skewMs, ...rest }: Pipeline,
  ) => {
    const all = shop
      .spans(perStep, { podUid }, skewMs)
      .map((span, at): TestSpan => (at % 10 === 0 ? { ...span, status: 'error' } : span));
    const kept = { all, sampled: all.filter((_, at) => at % 10 === 5), none: [] }[spans];
    const probes = Number(rest.hasProbes && spans === 'all');
    const own = [
      ...like(kept, { id: 2, parent: 1, flags: REMOTE }),
      ...shop.spans(probes, { podUid, path: '/ping', name: 'GET' }, skewMs),
    ];
    const proxied = proxy === 'none' ? [] : like(kept, { service: 'envoy', name: 'ingress' });
    shop.send(...(proxy === 'first' ? [proxied, own] : [own, proxied]), rest.isResent ? own : []);
  };

  const measure = (shop: Shop, podUid: string, { perStep, proxy, hasProbes, skewMs }: Pipeline) => {
    const counted: Counted[] = [
      { count: (12 * 9 * perStep) / 10, skewMs },
      { count: (12 * perStep) / 10, code: '500', skewMs },
    ];
    shop.export(podUid, ...counted, { count: hasProbes ? 12 : 0, route: '/ping', skewMs });
    if (proxy !== 'none')
      shop.export(podUid, ...counted.map((each) => ({ ...each, program: 'envoy' })));
  };

  it('count the same requests and errors, whoever reports them', async () => {
    await fc.assert(
      fc.property(pipelines, (pipeline) => {
        const { perStep, hasMetric, spans } = pipeline;
        const shop = new Shop(PROBED);
        const pods = Object.entries({ a: pipeline, b: { ...pipeline, skewMs: 0 as const } });
        shop.run(420, (isDue) => {
          for (const pod of pods) trace(shop, ...pod);
          if (isDue && (hasMetric || spans !== 'all'))
            for (const pod of pods) measure(shop, ...pod);
        });
        const perSecond = (2 * perStep) / 5;
        const served = shop.served(NOW_MS + 240_000, NOW_MS + 359_000);
        const steps = shop.store.requests.counts('web', shop.nowMs).slice(-12);
        const demand = shop.demand();
        const sinceMs = NOW_MS + 240_000;
        shop.run(10);
        const detected = shop.detected(sinceMs);
        const rates = {
          invariants: (served?.requests ?? 0) / 120,
          counts: steps.reduce((sum, { requests }) => sum + requests, 0) / 60,
          autoscaling: demand?.perSecond ?? 0,
          detectors: detected.calls / 180,
          leaks: (2 * (shop.load('b').at(-4) ?? 0)) / 30,
        };
        for (const [reader, rate] of Object.entries(rates)) {
          expect(rate / perSecond, reader).toBeCloseTo(1, 1);
        }
        const shares = [
          (served?.errors ?? 0) / (served?.requests ?? 0),
          demand?.errorShare,
          detected.errorShare,
        ];
        for (const share of shares) expect(share).toBeCloseTo(0.1);
        expect(demand?.doubt).toBeNull();
      }),
      { numRuns: 25 },
    );
  });
});

describe('spans of one request', () => {
  const counted = (parts: readonly Partial<TestSpan>[]) =>
    orders(parts).map((order) => {
      const shop = new Shop();
      shop.put('caller', {}, 'gateway');
      shop.put('stranger', {}, 'other', 'other');
      const request = shop.spans(1, { durationMs: 2_000 });
      shop.send(...order.map((part) => like(request, part)));
      const { requests = 0, errors = 0 } = shop.served(NOW_MS - 60_000) ?? {};
      return `${requests} ${errors}`;
    });
  const proxy = { id: 1, parent: 9, service: 'proxy' } as const;
  const call = { id: 9, kind: 'client', podUid: 'caller', service: 'gateway' } as const;
  const gaveUp = { ...call, status: 'error', traits: ['unanswered'] } as const;
  const consumer = { kind: 'consumer', flags: LOCAL, parent: 1 } as const;

  it.each<[string, readonly Partial<TestSpan>[], string]>([
    ['a proxy and the program', [proxy, { id: 2, parent: 1, flags: REMOTE }], '1 0'],
    ['a web server under the name of the program', [{}, { id: 2, parent: 1 }], '1 0'],
    [
      'a proxy with a client span',
      [proxy, { ...proxy, id: 2, parent: 1, kind: 'client' }, { id: 3, parent: 2 }],
      '1 0',
    ],
    ['two proxies', [proxy, { id: 2, parent: 1, service: 'nginx' }, { id: 3, parent: 2 }], '1 0'],
    [
      'a proxy that timed the program out',
      [
        { ...proxy, status: 'error' },
        { id: 2, parent: 1 },
      ],
      '1 1',
    ],
    [
      'a failure that both report',
      [
        { ...proxy, status: 'error' },
        { id: 2, parent: 1, status: 'error' },
      ],
      '1 1',
    ],
    [
      'a pod that calls itself',
      [{}, { id: 2, parent: 1, kind: 'client' }, { id: 3, parent: 2 }],
      '2 0',
    ],
    ['a pod that calls its twin', [{}, { id: 2, parent: 1, podUid: 'b' }], '2 0'],
    ['a caller that gave up', [gaveUp, { parent: 9 }], '1 1'],
    ['a caller that gave up on a failing request', [gaveUp, { parent: 9, status: 'error' }], '1 1'],
    ['a caller that never got the quick response', [gaveUp, { parent: 9, durationMs: 300 }], '1 0'],
    ['a caller that left a stream', [gaveUp, { parent: 9, traits: ['stream'] }], '1 0'],
    [
      'a caller in another namespace that gave up',
      [{ ...gaveUp, podUid: 'stranger' }, { parent: 9 }],
      '1 0',
    ],
    ['a client that closed after a long wait', [{ traits: ['abandoned'] }], '1 1'],
    ['a client that closed at once', [{ traits: ['abandoned'], durationMs: 30 }], '1 0'],
    [
      'messages below a poll',
      [
        { kind: 'client', traits: ['receives'] },
        { ...consumer, id: 2 },
        { ...consumer, id: 3, status: 'error' },
      ],
      '2 1',
    ],
    [
      'a message below a receive',
      [
        { kind: 'consumer', traits: ['receives'] },
        { ...consumer, id: 2 },
      ],
      '1 0',
    ],
    ['a message in two libraries', [{ kind: 'consumer' }, { ...consumer, id: 2 }], '1 0'],
    [
      'a receive that continues the trace',
      [{ ...consumer, flags: REMOTE, traits: ['receives'] }],
      '1 0',
    ],
    ['a receive that may have been empty', [{ kind: 'consumer', traits: ['receives'] }], '0 0'],
  ])('count once in any order: %s', (_, parts, requestsAndErrors) => {
    expect(new Set(counted(parts))).toEqual(new Set([requestsAndErrors]));
  });

  it('show the detectors that callers give up', () => {
    const shop = new Shop();
    shop.put('caller', {}, 'gateway');
    shop.run(20, () => {
      const served = shop.spans(10, { parent: 9, durationMs: 2_000 });
      shop.send(served, like(served, { ...gaveUp, parent: 0 }));
    });
    expect(shop.run(10).detected()).toMatchObject({ calls: 40, errors: 40 });
  });
});

describe('probes', () => {
  it.each<[Partial<TestSpan>, number]>([
    [{ path: '/ping' }, 0],
    [{ traits: ['prober'] }, 0],
    [{ name: 'GET /actuator/health/**' }, 0],
    [{ name: 'http get /actuator/health/**' }, 0],
    [{ path: '/ping', traits: ['otherAgent'] }, 12],
    [{ path: '/ping', parent: 7 }, 12],
    [{ path: '/other' }, 12],
  ])('in spans: of twelve with %j, %i are requests', (span, requests) => {
    const shop = new Shop(PROBED);
    shop.run(60, () => shop.send(shop.spans(1, span)));
    expect(shop.served()?.requests).toBe(requests);
  });

  it.each<[readonly Counted[], number]>([
    [[{ count: 12, route: '/ping' }], 0],
    [[{ count: 12, route: 'ping/' }], 0],
    [[{ count: 12, route: '/{name}' }], 0],
    [[{ count: 12, route: '' }], 0],
    [[{ count: 999, route: '/actuator/health/**' }], 0],
    [[{ count: 12, route: '', ms: 900 }], 12],
    [
      [
        { count: 600, route: '/{name}' },
        { count: 5, route: '/{name}', code: '500' },
      ],
      605,
    ],
  ])('in metrics: of %j, %i are requests', (counted, requests) => {
    const shop = new Shop(PROBED).run(60);
    shop.export('a', ...counted);
    expect(shop.served()?.requests).toBe(requests);
  });

  it.each([
    [3, 0],
    [10, 40],
  ])('in the metrics of four workers: %i for each are %i requests', (count, requests) => {
    const shop = new Shop(PROBED);
    shop.run(190, (isDue) => {
      for (const worker of isDue ? [1, 2, 3, 4] : [])
        shop.export('a', { count, route: '/ping', worker });
    });
    expect(shop.served(NOW_MS + 120_000)?.requests).toBe(requests);
  });

  it('are not told from work by the metric of another pod', () => {
    const shop = new Shop(PROBED).run(60);
    const [busy] = shop.export('a', { count: 600, route: '/ping' });
    const [idle] = shop.export('b', { count: 12, route: '/ping' });
    expect(shop.store.requests.kindOfPoint(busy!, 'a').kind).toBe('work');
    expect(shop.store.requests.kindOfPoint(idle!, 'b').kind).toBe('probe');
  });

  it('are not among the requests that an ingress counts, however few those are', () => {
    const shop = new Shop(PROBED).run(60);
    const [point] = shop.export('a', { count: 12, route: '/ping' });
    const share = { ...point!, series: { ...point!.series, isShare: true as const } };
    expect(shop.store.requests.kindOfPoint(share, 'a').kind).toBe('work');
  });

  it('do not hide the users of a page that is probed', () => {
    const shop = new Shop({ ...PROBED, probePaths: ['/'] });
    shop.run(60, () => shop.send(shop.spans(50, { path: '/' })));
    expect(shop.demand()?.perSecond).toBe(10);
  });

  it('are no demand, and show that a service is idle', () => {
    const shop = new Shop(PROBED);
    shop.run(60, () =>
      shop.send(...['a', 'b'].map((podUid) => shop.spans(1, { podUid, path: '/ping' }))),
    );
    expect(shop.demand()).toMatchObject({ perSecond: 0, meanSeconds: null, doubt: null });
  });
});

describe('the source that counts', () => {
  it('is the metric from the first export with errors that the spans do not report', () => {
    const shop = new Shop();
    const serve = (errors: number) => (isDue: boolean) => {
      shop.send(shop.spans(10));
      if (isDue) shop.export('a', { count: 120 - errors }, { count: errors, code: '503' });
    };
    shop.run(120, serve(0)).run(60, serve(30)).run(75, serve(0));
    expect(shop.detected().errors).toBe(30);
    expect(shop.served()?.errors).toBe(30);
  });

  it('stays with the spans, which come sooner, when a fault begins just before an export', () => {
    const shop = new Shop();
    const serve = (isDue: boolean) => {
      shop.send(shop.spans(10));
      if (isDue) shop.export('a', { count: 120 });
    };
    shop.run(115, serve).run(5, () => shop.export('a', { count: 110 }, { count: 10, code: '500' }));
    const late = shop.spans(10, { status: 'error' });
    shop
      .run(5, () => shop.send(late))
      .run(30, () => shop.send(shop.spans(10, { status: 'error' })));
    expect(shop.run(10).detected().errors).toBe(70);
  });

  it('is the spans again when sampling ends, or the metric does', () => {
    for (const [spans, hasMetric] of [
      [10, true],
      [1, false],
    ] as const) {
      const shop = new Shop();
      const serve = (count: number, isMeasured: boolean) => (isDue: boolean) => {
        shop.send(shop.spans(count));
        if (isDue && isMeasured) shop.export('a', { count: 120 });
      };
      const sinceMs = shop.run(180, serve(1, true)).run(185, serve(spans, hasMetric)).nowMs;
      expect(shop.run(20, serve(spans, hasMetric)).run(10).detected(sinceMs).calls).toBe(4 * spans);
    }
  });

  it('is not the spans of a new pod whose workload keeps only the failed ones', () => {
    const shop = new Shop();
    shop.run(140, (isDue) => {
      shop.send(shop.spans(1));
      if (isDue) shop.export('a', { count: 600 });
    });
    const sinceMs = shop.nowMs;
    shop.run(30, () => shop.send(shop.spans(5, { podUid: 'b', status: 'error' })));
    expect(shop.detected(sinceMs).errors).toBe(0);
  });

  it('is chosen apart for messages', () => {
    const shop = new Shop();
    shop.run(180, (isDue) => {
      shop.send(shop.spans(1), shop.spans(5, { kind: 'consumer' }));
      if (isDue) shop.export('a', { count: 120 });
    });
    expect(shop.served()?.requests).toBe(360 + 180);
    expect(shop.demand()?.perSecond).toBeCloseTo(3);
  });
});

describe('a metric', () => {
  it('counts a new series at once, though it carries the start of its process', () => {
    const shop = new Shop().run(60);
    // Of a first export, not even the series that are young count.
    shop.export(
      'a',
      { count: 1e6, overMs: 86_400_000 },
      { count: 40, code: '502', overMs: 90_000 },
    );
    shop.run(60).export('a', { count: 60 }, { count: 7, code: '500', overMs: 86_460_000 });
    expect(shop.run(70).detected()).toMatchObject({ calls: 67, errors: 7 });
  });

  it('of deltas says by its other series that no request came', () => {
    const shop = new Shop();
    const exportOf = (counted: Counted) => (isDue: boolean) => {
      for (const uid of isDue ? ['a', 'b'] : []) shop.export(uid, counted);
    };
    shop.run(120, exportOf({ count: 60, isDelta: true }));
    shop.run(600, exportOf({ count: 1, quantity: 'jvm.gc.duration', isDelta: true }));
    expect(shop.demand()).toMatchObject({ perSecond: 0, doubt: null });
  });
});

describe('a backlog', () => {
  it('counts when it happened, and is not taken for a wrong clock', () => {
    const shop = new Shop();
    const queued: TestSpan[][] = [];
    shop.run(30, () => shop.send(shop.spans(10))).run(100, () => queued.push(shop.spans(10)));
    shop.run(40, () => {
      queued.push(shop.spans(10));
      shop.send(...queued.splice(0, 4));
    });
    const steps = shop
      .run(70, () => shop.send(shop.spans(10)))
      .store.requests.counts('web', shop.nowMs);
    expect(new Set(steps.map(({ requests }) => requests))).toEqual(new Set([10]));
  });
});

describe('a pod that is gone', () => {
  it('stays in the counts of its workload, and is then forgotten', () => {
    const shop = new Shop();
    shop.run(30, () => shop.send(shop.spans(10, { podUid: 'b' })));
    const { id } = shop.store.requests.find('b')!;
    shop.store.apply([{ kind: 'delete', podUid: 'b' }]);
    expect(shop.run(10).store.requests.counts('web', shop.nowMs)).toHaveLength(6);
    expect(shop.run(330).store.requests.withId(id)).toBeUndefined();
  });
});
