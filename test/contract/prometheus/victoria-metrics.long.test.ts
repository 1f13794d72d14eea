// SPDX-License-Identifier: Apache-2.0
/** VictoriaMetrics has a query engine of its own. Prometheus, with the same samples, is the oracle. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readHistory } from '../../../src/ingestion/prometheus/history.ts';
import { HttpApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { histogram, openMetrics } from '../../fixtures/prometheus/series.ts';
import { startPrometheus } from '../../rig/prometheus.ts';
import { startVictoriaMetrics } from '../../rig/victoria-metrics.ts';
import { everySource, pollEverySource, START_MS, WORKLOADS } from './every-source.ts';
import type { PolledWorld } from './polled-world.ts';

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

const stops: (() => Promise<void>)[] = [];
let api: HttpApi;
let oracle: PolledWorld;
let world: PolledWorld;

const connect = ({ url, stop }: { url: string; stop: () => Promise<void> }): HttpApi => {
  const client = new HttpApi({ url, access: '', headers: {} }, 120_000);
  stops.push(() => client.close(), stop);
  return client;
};

beforeAll(async () => {
  oracle = await pollEverySource(connect(await startPrometheus({ history: everySource() })));
  api = connect(await startVictoriaMetrics(`${everySource()}\n${rollout()}`));
  world = await pollEverySource(api);
});
afterAll(async () => {
  for (const stop of stops) await stop();
});

describe('VictoriaMetrics', () => {
  it.each(WORKLOADS)('gives the same requests of %s', (name) => {
    expect(world.served(`shop/${name}`)).toEqual(oracle.served(`shop/${name}`));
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
    expect(Math.max(...perSecond.map(([, value]) => value))).toBeCloseTo(10);
  });
});
