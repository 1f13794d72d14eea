// SPDX-License-Identifier: Apache-2.0
/** Declared metrics as the Collector's Prometheus receiver forwards them: cumulative, and without a start time. */
import { beforeAll, describe, expect, it } from 'vitest';
import type { MetricPoint } from '../../../src/base/domain/telemetry/metrics.ts';
import { boundType } from '../../../src/control/safety/bound-values.ts';
import { declaredMetrics } from '../../../src/ingestion/declared/setting.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed } from '../../fixtures/otlp/feed.ts';
import { metricsRequest, nano } from '../../fixtures/otlp/samples.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import {
  checkDeclared,
  durationIn,
  EXPOSED,
  type Exposed,
  OPTIONS,
  START_MS,
} from './declared-cases.ts';
import { PolledWorld } from './polled-world.ts';

const metricOf = ({ type, name, labels, value }: Exposed, atMs: number) => {
  const count = (value * (atMs - START_MS)) / 1_000;
  const attributes = Object.entries(labels).map(([key, stringValue]) => ({
    key,
    value: { stringValue },
  }));
  const points = (fields: object) => ({
    dataPoints: [{ attributes, timeUnixNano: nano(atMs), ...fields }],
  });
  if (type === 'gauge') return { name, gauge: points({ asDouble: value }) };
  if (type === 'counter')
    return {
      name,
      sum: { aggregationTemporality: 2, isMonotonic: true, ...points({ asDouble: count }) },
    };
  return {
    name,
    histogram: {
      aggregationTemporality: 2,
      ...points({ count: `${count}`, sum: count * durationIn(name) }),
    },
  };
};

const requestOf = (pod: string, atMs: number, exposed = EXPOSED[pod] ?? []) => {
  const [namespace = '', name = ''] = pod.split('/');
  return metricsRequest(
    exposed.map((each) => metricOf(each, atMs)),
    { 'k8s.namespace.name': namespace, 'k8s.pod.name': name },
  );
};

describe('forwarded metrics', () => {
  const points: MetricPoint[] = [];
  const world = new PolledWorld(new ModelPrometheus(), START_MS).deploy('shop/worker');
  beforeAll(async () => {
    const normaliser = new Normaliser(OPTIONS);
    await world.run(185, () => {
      for (const pod of world.nowMs % 30_000 === 0 ? Object.keys(EXPOSED) : []) {
        const batch = feed(normaliser, 'metrics', requestOf(pod, world.nowMs), world.nowMs);
        points.push(...(batch.metrics ?? []));
        world.engine.ingest(batch, world.nowMs);
      }
    });
  });

  checkDeclared(() => points);

  it.each([
    ['gauge:queue_depth', {}, { value: { max: 7, sum: 5 } }],
    ['gauge:queue_depth', { queue: 'print' }, { value: { max: -2 } }],
    ['counter:jobs_total', { outcome: 'lost' }, { value: { perSecond: expect.closeTo(1) } }],
    ['counter:jobs_total', { result: 'lost' }, { kind: 'unknown' }],
    ['counter:queue_depth', {}, { kind: 'unknown' }],
  ])('can be bound as %s with %j', (metric, attributes, expected) => {
    expect(
      boundType({ name: 'bound', metric: { name: metric, attributes } }).fault,
    ).toBeUndefined();
    const window = { sinceMs: START_MS + 60_000, untilMs: START_MS + 180_000 };
    const pods = { podUids: world.pods('shop/worker'), besides: null };
    expect(
      world.engine.query({ kind: 'measured', metric, attributes, ...pods, ...window }).all,
    ).toMatchObject(expected);
  });

  it('count once if a Collector splits a scrape', () => {
    const normaliser = new Normaliser();
    const all = [START_MS, START_MS + 30_000].flatMap((atMs) =>
      (EXPOSED['shop/both-0'] ?? []).flatMap(
        (each) =>
          feed(normaliser, 'metrics', requestOf('shop/both-0', atMs, [each]), atMs).metrics ?? [],
      ),
    );
    expect(
      all.flatMap((each) => (each.kind === 'distribution' ? each.distribution.count : [])),
    ).toEqual([270, 30]);
  });

  it('name no pod outside the namespaces of their sender', () => {
    const request = requestOf('edge/agent-0', START_MS);
    expect(
      feed(new Normaliser(OPTIONS), 'metrics', request, START_MS, ['edge']).metrics,
    ).toBeUndefined();
  });
});

const COUNTER = { type: 'counter', statusLabel: 'code' };
const HISTOGRAM = { type: 'histogram', statusLabel: 'code', unit: 's' };

it.each([
  ['rate(up[1m])', COUNTER],
  ['a', { type: 'summary' }],
  ['a', { ...COUNTER, status: 'code' }],
  ['a', { ...COUNTER, statusLabel: 'code="200"' }],
  ['a', { ...COUNTER, type: 'gauge' }],
  ['a', { ...COUNTER, podLabel: 'pod', serviceLabel: 'service' }],
  ['a', { ...COUNTER, durations: 'a', unit: 's' }],
  ['a', { type: 'gauge', serviceLabel: 'service' }],
  ['a', { ...HISTOGRAM, unit: undefined }],
  ['a', { ...HISTOGRAM, statusLabel: undefined }],
  ['a_milliseconds', HISTOGRAM],
  ['a_seconds_bucket', HISTOGRAM],
  ['grpc_client_handled_total', COUNTER],
  ['rest_client_requests_total', COUNTER],
  ['http_server_requests_seconds', HISTOGRAM],
  ['response_total', COUNTER],
])('refuses the declaration of %s as %j by its name', (name, fields) => {
  const { error } = declaredMetrics.safeParse(JSON.stringify({ sound: COUNTER, [name]: fields }));
  expect(error?.issues.map(({ message }) => message.split(/[.:]/)[0])).toEqual([name]);
});
