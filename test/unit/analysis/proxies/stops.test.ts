// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { ReverseProxy } from '../../../../src/analysis/proxies/proxy.ts';
import { FollowedRoute } from '../../../../src/analysis/proxies/stops/followed-route.ts';
import { Responses } from '../../../../src/analysis/requests/responses/responses.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { Edge } from './edge.ts';

/** By status, as a multiple of the route's usual rate. A negative status counts only in the proxy's totals. */
type Mix = Readonly<Record<string, number>>;
const WELL: Mix = { 200: 1, 404: 0.05, '-404': 0.05 };

/** Plays five minutes of each mix at a drawn rate and scrape interval, and returns the sign after each. */
const signsOf = (seed: number, mixes: readonly Mix[], hasTotals = true) => {
  const random = new Random(seed);
  const [perMs, scrapeMs] = [10 ** random.between(-3.3, -2), [5_000, 15_000, 30_000][seed % 3]!];
  const workload = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    namespace: 'a',
    name: 'web',
    uid: 'a',
  };
  const route = new FollowedRoute(
    { proxy: new ReverseProxy('edge', true), workload, service: 'web', rules: [] },
    '',
  );
  const totals = hasTotals ? new Responses() : undefined;
  const arrivals = (rate: number): number => {
    let count = -1;
    for (let ms = 0; ms < scrapeMs; ms += -Math.log(1 - random.uniform()) / rate) count += 1;
    return count;
  };
  let nowMs = random.between(1e9, 2e9);
  return mixes
    .map((mix) => {
      for (let left = 300_000; left > 0; left -= scrapeMs) {
        nowMs += scrapeMs;
        for (const [code, factor] of Object.entries(mix)) {
          const counted = {
            status: Math.abs(Number(code)),
            count: arrivals(factor * perMs),
            fromMs: nowMs - scrapeMs,
            toMs: nowMs,
          };
          totals?.add(counted);
          if (Number(code) > 0) route.add(counted);
        }
        route.assess(nowMs, () => ({ reportedMs: nowMs, totals }));
      }
      return route.stop?.sign ?? '-';
    })
    .join(' ');
};

it.each<[string, Mix[], string, boolean?]>([
  ['denials, and their end', [WELL, { 403: 1 }, WELL], '- backend -'],
  ['denials beside a health check', [WELL, { 404: 1, 200: 0.03 }], '- backend'],
  ['clients that give up', [WELL, { 401: 1 }, {}], '- backend backend'],
  ['a dropped route', [WELL, { '-404': 1 }, WELL], '- totals -'],
  ['silence at a proxy without totals', [WELL, {}, WELL], '- none -', false],
  ['a scanner', [WELL, { 200: 1, 404: 20 }], '- -'],
  ['a night', [WELL, { '-404': 0.05 }], '- -'],
  ['a night with the usual scanner', [{ 200: 1, 404: 2 }, { 404: 2 }], '- -'],
  ['a rate limit', [WELL, { 429: 1, 404: 0.05 }], '- -'],
  ['a rate limit that is counted as 4xx', [WELL, { 400: 1, 200: 0.5 }], '- -'],
  ['server errors, and their end', [WELL, { 500: 1, 404: 0.05 }, WELL], '- failures -'],
  ['server errors for a half', [WELL, { 500: 0.5, 200: 0.5 }], '- -'],
  ['a route that never served steadily', [{ 200: 0.003 }, { 404: 1 }], '- -'],
])('at any rate and scrape interval: %s', (_, mixes, signs, hasTotals = true) => {
  const seeds = Array.from({ length: 60 }, (_, seed) => seed + 1);
  expect(seeds.filter((seed) => signsOf(seed, mixes, hasTotals) !== signs)).toEqual([]);
});

describe.each(['spans', 'metrics'] as const)('from %s', (signal) => {
  const stopsIn = ({ engine }: Edge) =>
    engine
      .query({ kind: 'stopped-routes', workloadUids: [] })
      .stopped.map(({ workload, isOfAllRoutes }) => [workload.uid, isOfAllRoutes]);

  it("finds one tenant's stop, and changes no error rate", () => {
    const edge = new Edge([signal])
      .run(130)
      .run(100, (namespace) => namespace === 'a' && { status: 404 });
    expect([stopsIn(edge), edge.alarms, edge.served('a-1')?.errors]).toEqual([
      [['a', false]],
      [],
      0,
    ]);
  });

  it.each([
    [['edge'], 3],
    [[], 0],
  ])('with the trusted namespaces %j finds %i stops of all routes', (trustedNamespaces, count) => {
    const edge = new Edge([signal], { trustedNamespaces })
      .run(130)
      .run(70, () => ({ status: 403 }));
    expect(stopsIn(edge).map(([, isOfAll]) => isOfAll)).toEqual(Array(count).fill(true));
  });

  it('finds none for a route that now leads to another Service', () => {
    const edge = new Edge([signal]).run(130);
    const rules = [{ host: 'a.example', path: '', service: 'green', port: '80' }];
    edge.engine.apply([], [{ kind: 'routes', namespace: 'a', rules }]);
    expect(stopsIn(edge.run(120))).toEqual([]);
  });

  if (signal === 'spans')
    it('forgets a deleted route whose requests something else goes on serving', () => {
      const edge = new Edge([signal]).run(130);
      edge.engine.apply([], [{ kind: 'routes', namespace: 'a', rules: [] }]);
      edge.run(120, (_, index) => index < 3 && { status: 404 });
      expect(stopsIn(edge)).toEqual([]);
    });

  it.each([0, 5, 20])('follows a deleted route whose last good responses are %i s late', (late) => {
    const edge = new Edge([signal]).run(130);
    edge.engine.apply([], [{ kind: 'routes', namespace: 'a', rules: [] }]);
    edge.run(late);
    expect(
      stopsIn(edge.run(120, (namespace) => namespace === 'a' && { status: 404, pod: null })),
    ).toEqual([['a', false]]);
  });
});
