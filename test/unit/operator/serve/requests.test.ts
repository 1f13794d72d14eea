// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { RecentRequests } from '../../../../src/base/domain/messages/traced-requests.ts';
import { inProcessAnalysis } from '../../../../src/offline/simulate/in-process-analysis.ts';
import { serveRequests } from '../../../../src/operator/serve/requests.ts';
import { NOW_MS } from '../../../fixtures/traces/span-rows.ts';
import { Analysis } from '../../../rig/concurrency-replay.ts';
import {
  NESTED_ACQUISITION,
  resourceOf,
  scriptedRequests,
} from '../../../rig/otlp-senders/scripted-requests.ts';

const [OURS, THEIRS] = ['shop', 'bank'].map((namespace) => ({
  namespace,
  name: `web-${namespace}`,
  uid: namespace,
})) as [Pod, Pod];
type Pod = Parameters<Analysis['put']>[0];

/** An engine without triggers, which has been asked once about each namespace. */
const observed = async () => {
  const analysis = new Analysis([], NOW_MS);
  const get = (change: object = {}) => {
    const params = { namespace: 'shop', kind: 'Deployment', name: 'web', ...change };
    const url = new URL(`http://operator/requests?${new URLSearchParams(params)}`);
    const clock = { wallMs: () => analysis.nowMs };
    return serveRequests(inProcessAnalysis(analysis.engine, clock), url, analysis.nowMs);
  };
  for (const pod of [OURS, THEIRS]) {
    analysis.put(pod);
    await get({ namespace: pod.namespace });
    // This passes the wanted attributes on to the decoder.
    analysis.put(pod);
  }
  const send = async (pod: Pod, requests: Parameters<typeof scriptedRequests>[2]) => {
    const { buffer: body } = new TextEncoder().encode(
      scriptedRequests(pod, analysis.nowMs + 1, requests),
    );
    await analysis.send({ signal: 'traces', contentType: 'json', encoding: '', body });
    analysis.advanceTo(analysis.nowMs + 3_000);
  };
  const read = async () => JSON.parse((await get()).body) as RecentRequests;
  return { analysis, get, send, read };
};

it('returns the steps of requests, without statements, probes or another namespace', async () => {
  const { send, read } = await observed();
  await send(THEIRS, [['/transfer', NESTED_ACQUISITION]]);
  await send(OURS, [
    ['/checkout', NESTED_ACQUISITION],
    ['/healthz', []],
  ]);
  const answer = await read();
  const kinds = ['acquire', 'begin', 'acquire', 'statement', 'end'];
  expect(answer).toMatchObject({
    isSampled: false,
    requests: [
      {
        route: 'GET /checkout',
        isHealthy: true,
        steps: kinds.map((kind) => ({ kind, database: 'db/shop' })),
      },
    ],
  });
  expect(JSON.stringify(answer)).not.toMatch(/secret|SELECT|transfer|bank/);
});

it('names the table only of statements that wait for exclusive locks', async () => {
  const { send, read } = await observed();
  const locks = {
    'UPDATE a SET n = 1': 'a',
    'DELETE FROM b WHERE id = 1': 'b',
    'SELECT n FROM c FOR UPDATE': 'c',
    'INSERT INTO d (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 1': 'd',
    'SELECT pg_advisory_xact_lock($1)': 'pg_advisory_xact_lock',
    'INSERT INTO e (id) VALUES (1)': undefined,
    'SELECT n FROM f FOR UPDATE SKIP LOCKED': undefined,
    'SELECT n FROM g FOR SHARE': undefined,
    'SELECT n FROM h': undefined,
  };
  await send(OURS, [['/', Object.keys(locks)]]);
  const steps = (await read()).requests[0]?.steps;
  expect(steps?.map((step) => ('locks' in step ? step.locks : undefined))).toEqual(
    Object.values(locks),
  );
});

it('recognizes HikariCP by its metric, and the validation of a connection', async () => {
  const { analysis, send, read } = await observed();
  const pod = { ...OURS, language: 'java' };
  await send(pod, [['/', ['', 'SELECT 1']]]);
  const steps = [{ kind: 'validate' }, { kind: 'statement' }];
  expect(await read()).toMatchObject({ isHikari: false, requests: [{ steps }] });
  const times = { startTimeUnixNano: `${NOW_MS}000000`, timeUnixNano: `${analysis.nowMs}000000` };
  const dataPoints = [{ ...times, count: 1, sum: 1, bucketCounts: [1, 0], explicitBounds: [5] }];
  const histogram = { aggregationTemporality: 1, dataPoints };
  const metrics = [{ name: 'db.client.connections.use_time', unit: 'ms', histogram }];
  const resourceMetrics = [{ resource: resourceOf(pod), scopeMetrics: [{ metrics }] }];
  const { buffer: body } = new TextEncoder().encode(JSON.stringify({ resourceMetrics }));
  await analysis.send({ signal: 'metrics', contentType: 'json', encoding: '', body });
  expect((await read()).isHikari).toBe(true);
});

it('bounds the answer, and keeps a rare route beside a busy one', async () => {
  const { send, read } = await observed();
  await send(OURS, [...Array.from({ length: 100 }, () => ['/busy', []] as const), ['/rare', []]]);
  const { requests, isSampled } = await read();
  expect([requests.length, isSampled]).toEqual([33, true]);
  expect(requests.map(({ route }) => route)).toContain('GET /rare');
});

it('stops decoding statements when nobody asks any more', async () => {
  const { analysis } = await observed();
  expect(analysis.engine.wantedAttributes()).toContain('db.statement');
  analysis.advanceTo(NOW_MS + 125_000);
  expect(analysis.engine.wantedAttributes()).toEqual([]);
});

it.each([
  [{ name: '' }, 400],
  [{ name: 'other' }, 404],
])('answers %o with %d', async (change, status) => {
  expect((await (await observed()).get(change)).status).toBe(status);
});
