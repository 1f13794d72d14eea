// SPDX-License-Identifier: Apache-2.0
/** Many namespaces in a store that limits the length of queries, is slow, or fails for a moment. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { IGNORED_METRIC } from '../../../src/base/domain/telemetry/ignored-counters.ts';
import { problemOf } from '../../../src/base/domain/telemetry/polled.ts';
import { HttpApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { pastRequests } from '../../../src/ingestion/prometheus/past-scrapes.ts';
import { PrometheusPoller } from '../../../src/ingestion/prometheus/poller.ts';
import { queryOf, surveysOf } from '../../../src/ingestion/prometheus/promql.ts';
import { QueryPlan } from '../../../src/ingestion/prometheus/query-plan.ts';
import { TRUSTED_NAMESPACES } from '../../../src/ingestion/prometheus/settings.ts';
import { SOURCES, sourcesWith } from '../../../src/ingestion/prometheus/sources.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';

const START_MS = 1_699_999_200_000;
const FILTER = { matchLabels: { cluster: 'prod' }, trustedNamespaces: TRUSTED_NAMESPACES };
const NAMESPACES = Array.from({ length: 20 }, (_, at) => `team-${100 + at}-shop`);
const TIMEOUT = [503, 'query timed out in expression evaluation'] as const;
const STORE_DOWN = [422, 'proxy Series(): rpc error: code = Aborted'] as const;

type Refusal = readonly [status: number, text: string];

/** Micrometer in each namespace, behind a server that may refuse a query. */
const storeWith = async (refuse: (names: string[], query: string) => Refusal | false) => {
  const model = new ModelPrometheus();
  for (const namespace of NAMESPACES) {
    const labels = { namespace, pod: 'web-0', status: '200', cluster: 'prod' };
    const series = model.series('http_server_requests_seconds_count', labels);
    for (let at = 0; at < 900; at += 30) series.append(START_MS + 1_000 * at, 10 * at);
  }
  const counts = { queries: 0, refused: 0 };
  const server = createServer(async (request, response) => {
    const form = Object.fromEntries(new URLSearchParams(await text(request)));
    const { query = '' } = form;
    const refusal = refuse(
      NAMESPACES.filter((name) => query.includes(name)),
      query,
    );
    counts.queries += 1;
    counts.refused += Number(refusal !== false);
    if (refusal) response.writeHead(refusal[0]).end(refusal[1]);
    else response.end(JSON.stringify(await model.json(request.url ?? '', form)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const api = new HttpApi({ url, access: '', headers: {} }, 60_000);
  onTestFinished(() => api.close().then(() => void server.close()));
  const requests: string[] = [];
  const poller = new PrometheusPoller(api, FILTER, async (request) => requests.push(request));
  let nowMs = START_MS - 25_000;
  /** Polls once, half a minute after the last time. */
  const poll = async () => {
    [counts.queries, counts.refused, requests.length] = [0, 0, 0];
    nowMs += 30_000;
    await poller.poll(NAMESPACES, nowMs);
    const status = poller.status();
    // Not the report of those that have too many series.
    const read = requests
      .filter((each) => !each.includes(IGNORED_METRIC))
      .map((each) => NAMESPACES.filter((name) => each.includes(name)));
    return {
      ...counts,
      ...status.sources[0],
      read: read.flat().length,
      requests: read.length,
      problem: problemOf(status),
    };
  };
  return { api, poll, poller };
};

const ALL_READ = { read: 20, refused: 0, problem: null, oversized: [], withoutBuckets: [] };

describe('queries', () => {
  it('have at most 16 KiB, and name each namespace once', async () => {
    const names = fc.uniqueArray(fc.stringMatching(/^[a-z][-a-z0-9]{0,62}$/, { size: 'max' }), {
      minLength: 1,
      maxLength: 150,
      size: 'max',
    });
    for (const { length } of surveysOf(
      [1, 2, 3, 4].flatMap(() => sourcesWith()),
      FILTER.matchLabels,
    ))
      expect(length).toBeLessThanOrEqual(16_384);
    await fc.assert(
      fc.property(names, (all) => {
        for (const source of sourcesWith()) {
          const groups = new QueryPlan(source, FILTER).groups(all);
          const lengths = groups.map((group) => queryOf(source, group, FILTER).length);
          expect(groups.flat()).toEqual(all);
          expect(Math.max(...lengths), source.id).toBeLessThanOrEqual(16_384);
        }
      }),
      { numRuns: 5 },
    );
  });

  it('of the past are as short', async () => {
    const { api } = await storeWith((_, query) => query.length > 16_384 && [400, 'bad request']);
    const omissions = { untrusted: new Set<string>(), bucketless: new Set<string>() };
    const requests = pastRequests(
      api,
      SOURCES.find(({ id }) => id === 'micrometer')!,
      { ...FILTER, namespaces: NAMESPACES, omissions },
      { fromMs: START_MS, toMs: START_MS + 30_000, stepMs: 30_000 },
    );
    const all: string[] = [];
    for await (const request of requests) all.push(request);
    expect(all).toHaveLength(20);
  });

  it('become smaller after a timeout, and stay so', async () => {
    const { poll } = await storeWith((names) => names.length > 3 && TIMEOUT);
    await poll();
    expect(await poll()).toMatchObject(ALL_READ);
  });
});

describe('a store that fails', () => {
  it.each([STORE_DOWN, TIMEOUT])(
    'with %i is reported, and read in the next poll',
    async (...refusal) => {
      let isDown = false;
      const { poll } = await storeWith(() => isDown && refusal);
      await poll();
      isDown = true;
      for (let polls = 0; polls < 3; polls += 1) {
        const { problem, queries } = await poll();
        expect(problem).toContain(refusal[1]);
        expect(queries).toBeLessThanOrEqual(3);
      }
      isDown = false;
      expect(await poll()).toMatchObject(ALL_READ);
    },
  );

  it('one query loses nothing', async () => {
    let left = 0;
    const { poll } = await storeWith((names) => names.length > 0 && left-- > 0 && STORE_DOWN);
    await poll();
    left = 1;
    expect(await poll()).toMatchObject({ ...ALL_READ, refused: 1 });
  });

  it('all queries that have series is reported, and leaves no namespace out', async () => {
    let isSlow = true;
    const { poll } = await storeWith((names) => isSlow && names.length > 0 && TIMEOUT);
    for (let polls = 0; polls < 8; polls += 1)
      expect(await poll()).toMatchObject({ problem: expect.any(String), oversized: [] });
    isSlow = false;
    expect(await poll()).toMatchObject({ problem: null });
    await poll();
    expect(await poll()).toMatchObject({ read: 20, problem: null });
  });
});

describe('one namespace', () => {
  const [SLOW = ''] = NAMESPACES;

  it('whose buckets are too slow loses them', async () => {
    const { poll } = await storeWith(
      (names, query) => names.includes(SLOW) && query.includes('_bucket') && TIMEOUT,
    );
    expect(await poll()).toMatchObject({ problem: expect.any(String) });
    for (const _ of [1, 2, 3]) await poll();
    expect(await poll()).toMatchObject({ ...ALL_READ, withoutBuckets: [SLOW] });
  });

  it('that is too slow costs the others nothing', async () => {
    const { poll } = await storeWith((names) => names.includes(SLOW) && TIMEOUT);
    await poll();
    expect(await poll()).toMatchObject({ read: 19 });
    expect(await poll()).toMatchObject({ ...ALL_READ, read: 19, oversized: [SLOW] });
  });

  it('that was left out is not blamed for a later timeout of all', async () => {
    let isHanging = false;
    const { poll, poller } = await storeWith(
      (names) => (isHanging ? names.length > 0 : names.includes(SLOW)) && TIMEOUT,
    );
    for (const _ of [1, 2, 3]) await poll();
    isHanging = true;
    expect(await poll()).toMatchObject({ read: 0, oversized: [SLOW] });
    expect(poller.status().problem).toContain(TIMEOUT[1]);
  });

  it('shares no request to the analysis with another', async () => {
    const { poll } = await storeWith(() => false);
    await poll();
    expect(await poll()).toMatchObject({ read: 20, requests: 20 });
  });
});
