// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';
import { LOCAL, like, REMOTE, Shop } from './shop.ts';

describe('requests that are held open', () => {
  const held = [
    { name: 'GET /inbox', ms: 25_000, count: 5 },
    { name: 'GET /events', ms: 600_000, count: 100 },
    { name: 'GET /poll', ms: 5_000, count: 40 },
  ];

  it.each(held)('are no latency and no demand: $name', ({ name, ms, count }) => {
    const bySpans = new Shop();
    bySpans.run(180, () =>
      bySpans.send(bySpans.spans(50), bySpans.spans(count, { name, durationMs: ms })),
    );
    const byMetric = new Shop();
    const counted = [{ count: 12 * count, route: name.slice(4), ms }, { count: 600 }];
    byMetric.run(190, (isDue) => isDue && byMetric.export('a', ...counted));
    for (const shop of [bySpans, byMetric]) {
      expect(shop.detected(NOW_MS + 10_000).shareAbove(1_000)).toBe(0);
      const { p99, bounds } = shop.served()?.duration ?? {};
      expect(p99 ?? bounds?.p99.high).toBeLessThan(30);
      expect(shop.demand()).toMatchObject({
        perSecond: expect.closeTo(10),
        meanSeconds: expect.closeTo(0.02),
        isSlow: false,
      });
    }
  });

  it('still fail', () => {
    const shop = new Shop();
    shop.run(10, () => shop.send(shop.spans(5, { traits: ['stream'], status: 'error' })));
    expect(shop.run(10).detected()).toMatchObject({ errors: 10, isTimed: false });
  });

  it.each(['GET /cart', 'GET /events'])(
    'are not those of %s, which was quick and now hangs',
    (name) => {
      const shop = new Shop();
      const serve = (durationMs: number) => () =>
        shop.send(shop.spans(50), shop.spans(10, { name, durationMs }));
      const sinceMs = shop.run(30, serve(30)).nowMs;
      expect(shop.run(300, serve(30_000)).detected(sinceMs).shareAbove(1_000)).toBeCloseTo(1 / 6);
      expect(shop.demand()?.isSlow).toBe(true);
    },
  );

  it('are not those of a service whose work takes long', () => {
    const shop = new Shop();
    shop.run(60, () =>
      shop.send(shop.spans(5), shop.spans(10, { name: 'POST /render', durationMs: 20_000 })),
    );
    expect(shop.detected().shareAbove(10_000)).toBeCloseTo(2 / 3, 1);
  });

  it.each([
    ['GET', 12_000],
    ['POST', 30_000],
  ])(
    'are not those of a rare %s that always takes %i ms, nor when it gets slower',
    (method, ms) => {
      const [bySpans, byMetric] = [new Shop(), new Shop()];
      for (const durationMs of [ms, 3 * ms]) {
        const sinceMs = bySpans.nowMs;
        const slow = { name: `${method} /report`, durationMs };
        bySpans.run(180, () => bySpans.send(bySpans.spans(45), bySpans.spans(5, slow)));
        const counted = [{ count: 60, route: '/report', method, ms: durationMs }, { count: 540 }];
        byMetric.run(180, (isDue) => isDue && byMetric.export('a', ...counted));
        for (const shop of [bySpans, byMetric])
          expect(shop.detected(sinceMs).shareAbove(5_000)).toBeCloseTo(0.1);
      }
    },
  );

  it('are not those of names with ids, however many there are', () => {
    const shop = new Shop();
    const unique = () =>
      shop
        .spans(100, { durationMs: 30_000 })
        .map((span) => ({ ...span, name: `GET /${span.trace}` }));
    shop.run(30, () => shop.send(shop.spans(400), unique()));
    expect(shop.detected().shareAbove(1_000)).toBeCloseTo(0.2);
  });

  it('include a receive that continues its trace; processing it is the work', () => {
    const shop = new Shop();
    const waits = () =>
      shop.spans(5, {
        kind: 'consumer',
        traits: ['receives'],
        parent: 9,
        flags: REMOTE,
        durationMs: 4_000,
      });
    expect(
      shop
        .run(20, () => shop.send(waits()))
        .run(10)
        .detected(),
    ).toMatchObject({ calls: 20, isTimed: false });
    const sinceMs = shop.nowMs + 5_000;
    shop.run(25, () => {
      const received = waits();
      shop.send(
        received,
        like(received, { id: 2, parent: 1, flags: LOCAL, traits: [], durationMs: 4_020 }),
      );
    });
    expect(shop.run(10).detected(sinceMs)).toMatchObject({ calls: 20, isTimed: true });
  });

  it('are demand under a goal that is meant for them', () => {
    const shop = new Shop();
    shop.run(60, () => shop.send(shop.spans(10, { traits: ['stream'], durationMs: 8_000 })));
    expect(shop.demand(20)).toMatchObject({ perSecond: 2, meanSeconds: 8 });
  });

  it('do not outweigh the others of a histogram without routes', () => {
    const shop = new Shop();
    const counted = [
      { count: 6_000, route: '' },
      { count: 60, route: '', ms: 25_000 },
    ];
    shop.run(130, (isDue) => isDue && shop.export('a', ...counted));
    expect(shop.demand()?.meanSeconds).toBeLessThan(0.025);
  });
});
