// SPDX-License-Identifier: Apache-2.0
/**
 * One suite for every store that packages offer. Debian's Prometheus, with the same samples, is the oracle.
 * `HOMEOSTAT_PROMETHEUS` names one more program to try, such as a Prometheus 3.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { problemOf } from '../../../src/base/domain/telemetry/polled.ts';
import { readBuild } from '../../../src/ingestion/prometheus/build-info.ts';
import { readHistory } from '../../../src/ingestion/prometheus/history.ts';
import { HttpApi, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { queryAt } from '../../../src/ingestion/prometheus/query-api.ts';
import { growing, histogram, openMetrics, series } from '../../fixtures/prometheus/series.ts';
import { oldestPrometheus, type Prometheus, startPrometheus } from '../../rig/prometheus.ts';
import { startVictoriaMetrics } from '../../rig/victoria-metrics.ts';
import { everySource, pollEverySource, START_MS, WORKLOADS } from './every-source.ts';
import { startManaged } from './managed-services.ts';
import { PolledWorld } from './polled-world.ts';

const [HOUR, ROLLOUT] = [3_600, 1_650];

/** Ten requests a second in the hour before the start, served by one pod and then by another. */
const rollout = (): string => {
  const serving = (pod: string, from: number, to: number) =>
    histogram('http_server_requests_seconds', { namespace: 'bank', pod, status: '200' }, (at) =>
      at >= from && at <= to ? 10 * (at - from) : undefined,
    );
  const pods = [
    ...serving('web-7d9f8c6b5-x2x9z', 0, ROLLOUT),
    ...serving('web-5c8b7d9f6-k4k7q', ROLLOUT, HOUR),
  ];
  return openMetrics(pods, { startMs: START_MS - 1_000 * HOUR, seconds: HOUR, every: 30 });
};

const [CROWDED_MS, LOUD_MS] = [2, 4].map((days) => START_MS + days * 86_400_000) as [
  number,
  number,
];
const TEAMS = Array.from({ length: 40 }, (_, at) => `team-${at}-`.padEnd(63, 'x'));
/** Series that one query may read. */
const LIMIT = 2_000;

const counter = (namespace: string, labels = {}) =>
  series(
    'http_server_requests_seconds_count',
    { namespace, pod: 'web-0', status: '200', ...labels },
    growing(10),
  );

/** Every source; days later many namespaces; and then one with too many series beside a quiet one. */
const samples = (): string => {
  const loud = Array.from({ length: LIMIT + 1 }, (_, at) => counter('loud', { uri: `/${at}` }));
  return [
    everySource(),
    rollout(),
    openMetrics(
      TEAMS.map((name) => counter(name)),
      { startMs: CROWDED_MS, seconds: 300, every: 30 },
    ),
    openMetrics([counter('quiet'), ...loud], { startMs: LOUD_MS, seconds: 30, every: 30 }),
  ].join('\n');
};

const stops: (() => Promise<void>)[] = [];
const kept = <T extends { stop(): Promise<void> }>(started: T): T => {
  stops.unshift(() => started.stop());
  return started;
};

const connect = (url: string, timeoutMs = 300_000): HttpApi => {
  const client = new HttpApi({ url, access: '', headers: {} }, timeoutMs);
  stops.unshift(() => client.close());
  return client;
};

const prometheus = async (program?: string) =>
  kept(
    await startPrometheus({ program, history: samples(), flags: [`--query.max-samples=${LIMIT}`] }),
  );

let debians: Prometheus;
let oracle: PolledWorld;

const managed = async (name: 'amazon' | 'google') => ({
  ...debians,
  ...kept(await startManaged(name, debians.url)),
});
const { HOMEOSTAT_PROMETHEUS: given } = process.env;

type Store = readonly [name: string, says: string | undefined, start: () => Promise<Prometheus>];
const STORES: readonly Store[] = [
  ["Debian's Prometheus", 'Prometheus', async () => debians],
  // conda-forge's build names no version.
  ['the oldest Prometheus', undefined, async () => prometheus(await oldestPrometheus())],
  ...(given ? [[given, 'Prometheus', () => prometheus(given)] as const] : []),
  [
    'VictoriaMetrics',
    undefined,
    async () =>
      kept(await startVictoriaMetrics(samples(), [`-search.maxUniqueTimeseries=${LIMIT}`])),
  ],
  ["an imitation of Amazon's service", undefined, () => managed('amazon')],
  ["an imitation of Google's service", undefined, () => managed('google')],
];

beforeAll(async () => {
  debians = await prometheus();
  oracle = await pollEverySource(connect(debians.url));
});
afterAll(async () => {
  for (const stop of stops) await stop();
});

it("says that Amazon's service needs a sidecar", async () => {
  const { withoutSidecar } = await managed('amazon');
  await expect(queryAt(connect(withoutSidecar), 'up', START_MS)).rejects.toThrow('sidecar');
});

describe.each(STORES)('%s', (name, says, start) => {
  let store: Prometheus;
  let api: HttpApi;
  let world: PolledWorld;

  beforeAll(async () => {
    store = await start();
    api = connect(store.url);
    world = store === debians ? oracle : await pollEverySource(api);
  });

  it('is recognized, or not mistaken for another', async () => {
    expect((await readBuild(api))?.name).toBe(says);
  });

  it('has the same sources', () => {
    const found = ({ poller }: PolledWorld) =>
      poller.status().sources.map(({ id, hasBuckets, problem }) => ({ id, hasBuckets, problem }));
    expect(found(world)).toEqual(found(oracle));
  });

  /** Polls the crowded day through a client that the test can replace. */
  const crowd = () => {
    const through = { api: api as JsonApi, failures: 0 };
    const json: JsonApi['json'] = (...call) =>
      through.api.json(...call).catch((error) => {
        through.failures += Number(!error.message.includes('partial_response'));
        throw error;
      });
    const own = new PolledWorld({ json }, CROWDED_MS + 60_000);
    for (const team of TEAMS) own.deploy(`${team}/web`);
    const poll = async () => {
      const status = (await own.run(30)).poller.status();
      return { ...status.sources[0], problem: problemOf(status), failures: through.failures };
    };
    return { through, poll };
  };

  it('refuses no query for many namespaces with long names', async () => {
    const { series, ...rest } = await crowd().poll();
    expect(rest).toMatchObject({ problem: null, failures: 0, oversized: [] });
    expect(series).toBeGreaterThanOrEqual(TEAMS.length);
  });

  it('is reported while it hangs, and read whole at the next poll', async () => {
    const { through, poll } = crowd();
    const { series } = await poll();
    store.signal('SIGSTOP');
    through.api = connect(store.url, 200);
    const hanging = await poll().finally(() => store.signal('SIGCONT'));
    expect(hanging).toMatchObject({ problem: expect.any(String), series: 0, oversized: [] });
    through.api = api;
    expect(await poll()).toMatchObject({
      problem: null,
      series,
      oversized: [],
      withoutBuckets: [],
    });
  });

  it('names its limit, which costs only the namespace that exceeds it', async () => {
    const query = `count(http_server_requests_seconds_count{namespace=~"loud|${TEAMS.join('|')}"})`;
    await expect(queryAt(api, query, LOUD_MS + 30_000)).rejects.toMatchObject({
      isTooLarge: true,
      message: expect.stringMatching(/too many samples|exceeds 2000/),
    });
    const own = new PolledWorld(api, LOUD_MS + 30_000).deploy('quiet/web').deploy('loud/web');
    const status = (await own.run(30)).poller.status();
    expect(problemOf(status)).toBeNull();
    expect(status.sources).toMatchObject([{ id: 'micrometer', oversized: ['loud'] }]);
  });

  it.each(WORKLOADS)('gives the same requests of %s', (each) => {
    expect(world.served(`shop/${each}`)).toEqual(oracle.served(`shop/${each}`));
  });

  it('gives the same calls', () => {
    const range = { sinceMs: START_MS + 190_000, untilMs: START_MS + 309_000, limit: 100 };
    const calls = ({ engine }: PolledWorld) => {
      const { nodes, edges } = engine.query({ kind: 'graph', ...range }).graph;
      return new Set(
        edges.map((edge) => ({ ...edge, client: nodes[edge.client], server: nodes[edge.server] })),
      );
    };
    expect(calls(world)).toEqual(calls(oracle));
  });

  it('gives the same memory samples', () => {
    const query = {
      kind: 'samples',
      podUid: 'shop.spring-0',
      container: 'app',
      sinceMs: 0,
    } as const;
    expect(world.engine.query(query)).toEqual(oracle.engine.query(query));
  });

  it('fires the same triggers', () => {
    const fired = ({ evidence }: PolledWorld) =>
      new Set(
        evidence.flatMap(({ firing, detector, subject }) =>
          firing ? `${detector} ${subject.workload?.name}` : [],
        ),
      );
    expect(fired(world)).toEqual(fired(oracle));
    expect(fired(world)).toContain('ErrorRate breaking');
  });

  it('shows no peak in the history where one pod followed another', async () => {
    const workload = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      namespace: 'bank',
      name: 'web',
      uid: 'web',
    };
    const { perSecond } = await readHistory(
      api,
      { workload, exporter: 'Micrometer', hasDurations: true },
      { matchLabels: {}, trustedNamespaces: [], nowMs: START_MS },
    );
    // Prometheus extends a series that ends by half a scrape interval, which is 5 % of a step.
    const most = name === 'VictoriaMetrics' ? 10 : 10.5;
    expect(Math.max(...perSecond.map(([, value]) => value))).toBeCloseTo(most);
  });
});
