// SPDX-License-Identifier: Apache-2.0
/** The counters of a proxy on their way to `surge`: the real pollers and analysis, beside the model of the benchmark. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { ProxyBackend } from '../../../src/base/domain/telemetry/proxy-counters.ts';
import { ApiFailure, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { SurgePoller } from '../../../src/ingestion/prometheus/surge-poller.ts';
import { ScrapedProxy } from '../../../src/offline/simulate/scaling/scraped-proxy.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import { PolledWorld } from '../prometheus/polled-world.ts';

const START_MS = Date.UTC(2026, 2, 2);
const FILTER = { matchLabels: {}, trustedNamespaces: ['monitoring'] };
const GOAL = { seconds: 0.5, percentile: 0.95 };
/** A scrape can be queried this long after its time. */
const STORED_MS = 300;

type Labels = Readonly<Record<string, string>>;

type SeriesOf = (service: string) => { count: string; sum: string; labels: Labels };

const PROXIES: Readonly<Record<'Traefik' | 'ingress-nginx', SeriesOf>> = {
  Traefik: (service: string) => ({
    count: 'traefik_service_request_duration_seconds_count',
    sum: 'traefik_service_request_duration_seconds_sum',
    labels: { protocol: 'http', code: '200', exported_service: `shop/${service}`, service: 'own' },
  }),
  'ingress-nginx': (service: string) => ({
    count: 'nginx_ingress_controller_request_duration_seconds_count',
    sum: 'nginx_ingress_controller_request_duration_seconds_sum',
    labels: { status: '200', exported_namespace: 'shop', exported_service: service, ingress: 'in' },
  }),
};

/** Both the rate and the duration change every second, so a sample shows which seconds it covers. */
const ended = (from: number, to: number) => {
  const sum = { served: 0, failed: 0, seconds: 0, callSeconds: 0 };
  for (let second = Math.max(0, from); second < to; second += 1) {
    sum.served += 200 + 2 * second;
    sum.seconds += (200 + 2 * second) * (0.1 + second / 1_000);
  }
  return sum;
};

interface Setup {
  readonly proxy?: keyof typeof PROXIES;
  readonly scrapeSeconds?: number;
  /** One for each pod of the proxy. */
  readonly scrapePhases?: readonly number[];
  readonly pollPhase?: number;
  readonly surgePhase?: number;
  /** Each scrape is stored once with each of these. */
  readonly copies?: readonly Labels[];
}

/** `web` has `surge`, and `batch` has not. */
const stage = (setup: Setup = {}) => {
  const { proxy = 'Traefik', scrapeSeconds = 5, scrapePhases = [0], copies = [{}] } = setup;
  const { pollPhase = 0, surgePhase = 0 } = setup;
  const store = new ModelPrometheus();
  const queries: string[] = [];
  const json: JsonApi['json'] = (path, form) => {
    queries.push(`${form?.['query']}`);
    return store.json(path, form);
  };
  const world = new PolledWorld(store, START_MS);
  const { engine } = world.deploy('shop/web', ['v1', 'v1']).deploy('shop/batch');
  const poller = new SurgePoller({ json }, FILTER, 5_000);
  const scrape = (second: number, pod: number): void => {
    const target = { namespace: 'monitoring', pod: `proxy-${pod}`, instance: `10.2.0.${pod}:80` };
    const { served, seconds } = ended(0, second);
    for (const { count, sum, labels } of ['web', 'batch'].map(PROXIES[proxy]))
      for (const copy of copies) {
        const append = (name: string, total: number) =>
          store
            .series(name, { ...target, ...labels, ...copy })
            .append(START_MS + 1_000 * second, total / scrapePhases.length);
        append(count, served);
        append(sum, seconds);
      }
  };
  const demand = (uid: string, queueSeconds?: number) => {
    const asked = {
      key: uid,
      podUids: world.pods(uid),
      goal: GOAL,
      namespace: 'shop',
      troubled: [],
    };
    const more = { nowMs: world.nowMs, ...(queueSeconds && { queueSeconds }) };
    const { figure } = engine.query({ kind: 'demand', ...asked, ...more });
    return figure.kind === 'known' ? figure.value : undefined;
  };
  let second = 0;
  /** Polls begin on the second, and so miss a scrape of the same second. */
  const tick = async () => {
    second += 1;
    world.nowMs = START_MS + 1_000 * second;
    engine.expire(world.nowMs);
    if (second % 15 === pollPhase) {
      await world.poller.poll(['shop'], world.nowMs);
      poller.want(engine.query({ kind: 'wanted-backends' }).backends);
    }
    const { nowMs } = world;
    if (second % 5 === surgePhase)
      await poller.poll(nowMs, (counts) => engine.query({ kind: 'backend-counts', counts, nowMs }));
    world.nowMs += STORED_MS;
    for (const [pod, phase] of scrapePhases.entries())
      if (second % scrapeSeconds === phase) scrape(second, pod);
    demand('shop/batch');
    return { second, figure: demand('shop/web', 3) };
  };
  const run = async (seconds: number) => {
    for (let left = seconds; left > 1; left -= 1) await tick();
    return (await tick()).figure;
  };
  return { store, engine, poller, queries, tick, run, demand };
};

const close = (values: object) =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [key, expect.closeTo(value, 3)]));

it('delivers what the benchmark assumes, at any phase of scrapes and polls', async () => {
  const setups = fc.record({
    proxy: fc.constantFrom('Traefik', 'ingress-nginx'),
    scrapePhases: fc.array(fc.nat(4), { minLength: 1, maxLength: 2 }),
    pollPhase: fc.nat(14),
    surgePhase: fc.nat(4),
  });
  const delivers = fc.property(setups, async (setup) => {
    const { run, tick } = stage(setup);
    const delivery = {
      scrapes: setup.scrapePhases.map((phase) => ({ seconds: 5, phase })),
      poll: { seconds: 15, phase: setup.pollPhase },
      surgePoll: { seconds: 5, phase: setup.surgePhase },
    };
    const model = new ScrapedProxy(delivery, ended);
    await run(120);
    for (let left = 15; left > 0; left -= 1) {
      const { second, figure } = await tick();
      const { newest, previous, ...rest } = model.sample(second, 3, 2);
      expect(figure?.queue).toEqual({
        ...rest,
        busiest: expect.closeTo(rest.busiest, 3),
        newest: close(newest),
        previous: close(previous),
      });
      // The reports of ingress-nginx do not wait for the next round of the analysis.
      const step = model.step(second + Number(setup.proxy === 'ingress-nginx'));
      expect(figure?.perSecond).toBeCloseTo(step.ended.served / step.seconds, 1);
    }
  });
  await fc.assert(delivers, { seed: 1, numRuns: 12 });
});

it('polls only the backend with `surge`, once an interval, and no longer when it has none', async () => {
  const { run, queries, engine, poller } = stage();
  await run(120);
  queries.length = 0;
  await run(60);
  expect(queries.join()).not.toMatch(/batch|_bucket/);
  expect(queries.filter((each) => each.includes('_sum'))).toHaveLength(12);
  expect(queries).toHaveLength(16);
  expect(poller.status().proxies).toMatchObject([{ backends: 1, scrapeSeconds: 5, problem: null }]);
  engine.expire(START_MS + 400_000);
  expect(engine.query({ kind: 'wanted-backends' }).backends).toEqual([]);
});

it('adds nothing to the requests that triggers and the forecast count', async () => {
  const { run, demand } = stage();
  expect((await run(150))?.perSecond).toBeCloseTo(demand('shop/batch')!.perSecond);
});

it.each<[string, Setup]>([
  ['it is scraped too seldom to help', { scrapeSeconds: 30 }],
  ['its namespace is not trusted', { copies: [{ namespace: 'other' }] }],
])('polls no counters if %s', async (_, setup) => {
  const { run, queries } = stage(setup);
  await run(150);
  queries.length = 0;
  await run(60);
  expect(queries.join()).not.toContain('_sum');
});

it('counts the copies of two Prometheus replicas once', async () => {
  const copies = [{ prometheus_replica: 'a' }, { prometheus_replica: 'b' }];
  expect((await stage({ copies }).run(150))?.queue).toEqual((await stage().run(150))?.queue);
});

it('leaves out a backend that may be of several clusters', async () => {
  const { run, store } = stage({ copies: [{ cluster: 'a' }, { cluster: 'b' }] });
  await run(60);
  const poller = new SurgePoller(store, FILTER, 5_000);
  poller.want([{ exporter: 'Traefik', namespace: 'monitoring', name: 'shop/web' }]);
  const delivered: unknown[] = [];
  for (const second of [51, 56])
    await poller.poll(START_MS + 1_000 * second, (each) => delivered.push(each));
  expect(delivered).toEqual([]);
});

it('backs off from a store that fails, and takes old counters for no sample', async () => {
  const { run, store, queries, poller } = stage();
  expect((await run(150))?.queue?.seconds).toBe(5);
  [store.isAway, queries.length] = [true, 0];
  expect((await run(25))?.queue?.seconds).not.toBe(5);
  expect([queries.length, poller.status().proxies[0]?.problem]).toEqual([1, expect.any(String)]);
  store.isAway = false;
  expect((await run(60))?.queue?.seconds).toBe(5);
});

it('sends at most 25 queries a poll, and gives each namespace one first', async () => {
  const queries: string[] = [];
  const json: JsonApi['json'] = async (_, form) => {
    const query = `${form?.['query']}`;
    if (Buffer.byteLength(query) > 16_384) throw new ApiFailure('too long');
    if (query.includes('_sum')) queries.push(query);
    return { status: 'success', data: { result: [] } };
  };
  const poller = new SurgePoller({ json }, FILTER, 5_000);
  const backends = (namespace: string, length: number): ProxyBackend[] =>
    Array.from({ length }, (_, at) => ({
      exporter: 'ingress-nginx',
      namespace,
      name: `${at}`.padEnd(63, 'x'),
    }));
  const small = Array.from({ length: 23 }, (_, at) => backends(`team-${at}`, 1)).flat();
  poller.want([...backends('large', 150), ...small]);
  await poller.poll(START_MS, () => {});
  const { proxies, leftOut } = poller.status();
  expect([queries.length, proxies.filter(({ problem }) => problem === null).length]).toEqual([
    25, 24,
  ]);
  expect(leftOut + proxies.reduce((sum, each) => sum + each.backends, 0)).toBe(173);
});
