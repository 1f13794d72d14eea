// SPDX-License-Identifier: Apache-2.0
/** The soak's Prometheus gives the rows of the real one, for the queries of the poller and of history. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readHistory } from '../../../src/ingestion/prometheus/history.ts';
import { HttpApi, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { type Prometheus, startPrometheus } from '../../rig/prometheus.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import { everySource, pollEverySource, START_MS } from './every-source.ts';

type Sample = readonly [seconds: number, value: string];
interface Response {
  readonly data: { readonly result: { metric: object; value?: Sample; values?: Sample[] }[] };
}

const rowsOf = (response: unknown): readonly string[] =>
  (response as Response).data.result
    .flatMap(({ metric, value, values = value ? [value] : [] }) =>
      values.map(([at, text]) => [Object.entries(metric).sort(), at, Number(text).toPrecision(9)]),
    )
    .map(String)
    .sort();

const model = new ModelPrometheus();
let prometheus: Prometheus;
let real: HttpApi;
let rows = 0;

const both: JsonApi = {
  json: async (path, form) => {
    const response = await real.json(path, form);
    const expected = rowsOf(response);
    expect(rowsOf(await model.json(path, form)), form?.['query']).toEqual(expected);
    rows += expected.length;
    return response;
  },
};

beforeAll(async () => {
  const history = everySource();
  for (const [, name = '', text = '', value, at] of history.matchAll(
    /(\w+)\{(.*)\} (\S+) (\S+)/g,
  )) {
    const pairs = [...text.matchAll(/(\w+)=("(?:[^"\\]|\\.)*")/g)];
    const labels = Object.fromEntries(pairs.map(([, key, own = '']) => [key, JSON.parse(own)]));
    model.series(name, labels).append(1_000 * Number(at), Number(value));
  }
  prometheus = await startPrometheus({ history });
  real = new HttpApi({ url: prometheus.url, access: '', headers: {} }, 120_000);
});
afterAll(async () => {
  await real?.close();
  await prometheus?.stop();
});

it('answers the poller as Prometheus does', async () => {
  await pollEverySource(both);
  expect(rows).toBeGreaterThan(1_000);
});

it.each([
  ['behind', 'ingress-nginx'],
  ['spring', 'Micrometer'],
])('has the same history of %s', async (name, exporter) => {
  const workload = { apiVersion: 'apps/v1', kind: 'StatefulSet', namespace: 'shop', name, uid: '' };
  const { p95Ms } = await readHistory(
    both,
    { workload, exporter, hasDurations: true },
    { matchLabels: {}, trustedNamespaces: ['ingress-nginx'], nowMs: START_MS + 320_000 },
  );
  expect(p95Ms).not.toEqual([]);
});
