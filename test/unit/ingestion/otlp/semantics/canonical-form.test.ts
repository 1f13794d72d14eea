// SPDX-License-Identifier: Apache-2.0
/** Old and new conventions, kinds, units and temporalities: what means the same comes out the same. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { MetricPoint } from '../../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { Columns } from '../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../src/ingestion/otlp/decode/decode.ts';
import { QUANTITIES } from '../../../../../src/ingestion/otlp/semantics/metrics/metric-names.ts';
import type {
  OldName,
  Quantity,
} from '../../../../../src/ingestion/otlp/semantics/metrics/names/quantity.ts';
import { CANONICAL_UNIT } from '../../../../../src/ingestion/otlp/semantics/metrics/units.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, NOW } from '../../../../fixtures/otlp/feed.ts';
import { encode, type Message, REQUEST_TYPES } from '../../../../fixtures/otlp/oracle.ts';
import { logsRequest, metricsRequest, nano, POD } from '../../../../fixtures/otlp/samples.ts';

type Attributes = Readonly<Record<string, string | number>>;

const attributesOf = (values: Attributes): Message[] =>
  Object.entries(values).map(([key, value]) => ({
    key,
    value: typeof value === 'string' ? { stringValue: value } : { intValue: String(value) },
  }));

const START = NOW - 60_000;
const times = { startTimeUnixNano: nano(START), timeUnixNano: nano(NOW) };

/** A metric of one point of the kind that a quantity has. */
const metricOf = (
  { kind }: Pick<Quantity, 'kind'>,
  name: string,
  options: { unit?: string; attributes?: Attributes; value?: number; isGauge?: boolean } = {},
): Message => {
  const { unit = '', attributes = {}, value = 8, isGauge = false } = options;
  const point = { ...times, attributes: attributesOf(attributes), asDouble: value };
  const head = { name, unit };
  if (kind === 'level' || isGauge) return { ...head, gauge: { dataPoints: [point] } };
  if (kind === 'increment') {
    const sum = { aggregationTemporality: 1, isMonotonic: true, dataPoints: [point] };
    return { ...head, sum };
  }
  const { asDouble: _, ...common } = point;
  const histogramPoint = {
    ...common,
    count: '3',
    sum: value,
    bucketCounts: ['1', '2'],
    explicitBounds: [value / 2],
  };
  return { ...head, histogram: { aggregationTemporality: 1, dataPoints: [histogramPoint] } };
};

/** What does not depend on who counted when. */
const essence = (point: MetricPoint): unknown => {
  const { series, ...rest } = point;
  return { ...rest, quantity: series.quantity, attributes: series.attributes, scope: series.scope };
};

const RESOURCE = {
  ...POD,
  'k8s.node.name': 'node-1',
  'k8s.deployment.name': 'web',
  'k8s.volume.name': 'data',
};

const canonical = (metric: Message | Message[], normaliser = new Normaliser()): unknown[] => {
  const request = metricsRequest([metric].flat(), RESOURCE);
  return (feed(normaliser, 'metrics', request).metrics ?? []).map(essence);
};

const oldNames = QUANTITIES.flatMap((quantity) =>
  (quantity.old ?? []).flat().map((old): [string, Quantity, OldName] => {
    const named = typeof old === 'string' ? { name: old } : old;
    return [named.name, quantity, named];
  }),
);

const keptBy = ({ wherePrefix }: OldName): Record<string, string> =>
  wherePrefix ? { [wherePrefix[0]]: `${wherePrefix[1]}80` } : {};

describe('an old name', () => {
  const plain = oldNames.filter(([, , old]) => old.codes === undefined && !old.isCounterGauge);

  it.each(plain)('%s comes out as its new name does', (name, quantity, old) => {
    const kept = keptBy(old);
    const attributes = old.where === undefined ? kept : { [old.where[0]]: old.where[1] };
    const unit = old.unit ?? CANONICAL_UNIT[quantity.dimension];
    const scale = unit === 'ms' ? 1_000 : unit === 'ns' ? 1e9 : 1;
    // A span without a status has succeeded.
    const implied = old.isMadeFromSpans ? { 'otel.status_code': 'OK' } : (old.set ?? kept);
    const expected = canonical(metricOf(quantity, quantity.name, { attributes: implied }));
    expect(expected).toHaveLength(1);
    // By the unit of the point, and by that of the name when the point has none.
    for (const said of [unit, '']) {
      const given = metricOf(quantity, name, { unit: said, attributes, value: 8 * scale });
      expect(canonical(given)).toEqual(expected);
    }
    if (scale === 1) return;
    expect(canonical(metricOf(quantity, name, { unit: 's', attributes }))).toEqual(expected);
  });

  it.each(plain)(
    '%s counts for nothing beside its new name, in any order',
    (name, quantity, old) => {
      const { kind } = quantity;
      const metrics = [
        metricOf({ kind }, quantity.name, { attributes: old.set ?? {} }),
        metricOf({ kind }, name, { unit: old.unit ?? '' }),
      ];
      const alone = canonical(metrics[0]!);
      expect(canonical(metrics)).toEqual(alone);
      expect(canonical([...metrics].reverse())).toEqual(alone);
    },
  );

  it('comes back when the new name has been silent for long', () => {
    const normaliser = new Normaliser();
    const at = (name: string, timeMs: number) =>
      feed(
        normaliser,
        'metrics',
        metricsRequest([
          { name, gauge: { dataPoints: [{ timeUnixNano: nano(timeMs), asInt: '1' }] } },
        ]),
        timeMs,
      ).metrics?.length ?? 0;
    const [old, now] = ['k8s.container.restarts', 'k8s.container.restart.count'];
    expect([at(old, NOW), at(now, NOW + 1), at(old, NOW + 2)]).toEqual([1, 1, 0]);
    expect([at(old, NOW + 590_000), at(old, NOW + 602_000)]).toEqual([0, 1]);
    expect(normaliser.counters.superseded).toBe(2);
  });

  it('that is a code becomes one series for each text', () => {
    const phases = canonical(metricOf({ kind: 'level' }, 'k8s.pod.phase', { value: 2 }));
    expect(phases).toHaveLength(5);
    expect(phases).toContainEqual(
      expect.objectContaining({
        quantity: 'k8s.pod.status.phase',
        attributes: [['k8s.pod.status.phase', 'Running']],
        value: 1,
      }),
    );
    const conditions = canonical(
      metricOf({ kind: 'level' }, 'k8s.node.condition_memory_pressure', { value: -1 }),
    ) as { attributes: unknown; value: number }[];
    expect(
      conditions.filter(({ value }) => value === 1).map(({ attributes }) => attributes),
    ).toEqual([
      [
        ['k8s.node.condition.status', 'unknown'],
        ['k8s.node.condition.type', 'MemoryPressure'],
      ],
    ]);
  });

  it('of a gauge that counts becomes increments', () => {
    const normaliser = new Normaliser();
    const faults = (value: number, timeMs: number): MetricPoint[] => {
      const dataPoints = [{ timeUnixNano: nano(timeMs), asInt: String(value) }];
      const metric = { name: 'container.memory.major_page_faults', gauge: { dataPoints } };
      return [...(feed(normaliser, 'metrics', metricsRequest([metric])).metrics ?? [])];
    };
    expect(faults(100, NOW).map(({ kind }) => kind)).toEqual(['baseline']);
    expect(faults(130, NOW + 1_000).map(essence)).toEqual([
      {
        kind: 'increment',
        quantity: 'container.paging.faults',
        scope: 'container',
        attributes: [['system.paging.fault.type', 'major']],
        fromMs: NOW,
        timeMs: NOW + 1_000,
        value: 30,
      },
    ]);
  });
});

describe('attributes', () => {
  const HTTP = QUANTITIES.find(({ name }) => name === 'http.server.request.duration')!;
  const of = (quantity: string, attributes: Attributes) => {
    const found = QUANTITIES.find(({ name }) => name === quantity)!;
    const [point] = canonical(metricOf(found, quantity, { attributes })) as {
      attributes: [string, string][];
    }[];
    return Object.fromEntries(point!.attributes);
  };

  it.each<[string, Attributes, Attributes]>([
    [
      'http.server.request.duration',
      { 'http.method': 'GET', 'http.status_code': 503, 'http.route': '/a' },
      { 'http.request.method': 'GET', 'http.response.status_code': '503', 'http.route': '/a' },
    ],
    [
      'http.server.request.duration',
      { http_request_method: 'GET', http_response_status_code: '503', http_route: '/a' },
      { 'http.request.method': 'GET', 'http.response.status_code': '503', 'http.route': '/a' },
    ],
    [
      'db.client.operation.duration',
      {
        'db.system': 'mssql',
        'db.name': 'orders',
        'db.sql.table': 'items',
        'db.operation': 'SELECT',
      },
      {
        'db.system.name': 'microsoft.sql_server',
        'db.namespace': 'orders',
        'db.collection.name': 'items',
        'db.operation.name': 'SELECT',
      },
    ],
    [
      'rpc.server.call.duration',
      {
        'rpc.system': 'grpc',
        'rpc.service': 'shop.Cart',
        'rpc.method': 'Add',
        'rpc.grpc.status_code': 14,
      },
      {
        'rpc.system.name': 'grpc',
        'rpc.method': 'shop.Cart/Add',
        'rpc.status_code': 'UNAVAILABLE',
      },
    ],
    [
      'jvm.memory.used',
      { type: 'heap', pool: 'G1 Old Gen' },
      { 'jvm.memory.type': 'heap', 'jvm.memory.pool.name': 'G1 Old Gen' },
    ],
    [
      'kafka.consumer_group.lag',
      { group: 'g', topic: 't', partition: 3 },
      {
        'messaging.consumer.group.name': 'g',
        'messaging.destination.name': 't',
        'messaging.destination.partition.id': '3',
      },
    ],
    [
      'k8s.pod.network.io',
      { interface: 'eth0', direction: 'receive' },
      { 'network.interface.name': 'eth0', 'network.io.direction': 'receive' },
    ],
    ['k8s.pod.volume.available', {}, { 'k8s.volume.name': 'data' }],
    [
      'etcd_network_peer_sent_failures_total',
      { To: '8e9e05c52164694d' },
      { To: '8e9e05c52164694d' },
    ],
  ])('of %s have their new names and values', (quantity, given, expected) => {
    expect(of(quantity, given)).toEqual(expected);
  });

  it('of a new name win over those of the old one', () => {
    const both = { 'http.method': 'OLD', 'http.request.method': 'NEW' };
    expect(of('http.server.request.duration', both)).toEqual({ 'http.request.method': 'NEW' });
  });

  it('that nobody looks at are added over, but for levels', () => {
    const user = (id: string) => ({ 'http.route': '/a', 'user.id': id });
    expect(of('http.server.request.duration', user('1'))).toEqual({ 'http.route': '/a' });
    expect(of('http.server.active_requests', { 'url.scheme': 'https', zone: 'a' })).toEqual({
      'url.scheme': 'https',
      zone: 'a',
    });
  });

  it('make the same series in any order, and the last of two of a key counts', async () => {
    const entries = fc.uniqueArray(fc.tuple(fc.string({ minLength: 1 }), fc.string()), {
      selector: ([key]) => key,
      maxLength: 8,
    });
    await fc.assert(
      fc.property(entries, fc.iterator(fc.nat(), { minLength: Infinity }), (list, random) => {
        const normaliser = new Normaliser();
        const send = (attributes: Message[], timeMs: number) => {
          const dataPoints = [{ timeUnixNano: nano(timeMs), asInt: '1', attributes }];
          const metric = { name: 'go.goroutine.count', gauge: { dataPoints } };
          return feed(normaliser, 'metrics', metricsRequest([metric])).metrics![0]!.series;
        };
        const given = attributesOf(Object.fromEntries(list));
        const shuffled = given
          .map((attribute) => ({ attribute, by: random.next().value as number }))
          .sort((a, b) => a.by - b.by)
          .map(({ attribute }) => attribute);
        const first = send(given, NOW);
        expect(send(shuffled, NOW + 1)).toBe(first);
        const doubled = given.map(({ key }) => ({ key, value: { stringValue: 'before' } }));
        expect(send([...doubled, ...shuffled], NOW + 2)).toBe(first);
        expect(send([...given, { key: 'another', value: { stringValue: '' } }], NOW + 3)).not.toBe(
          first,
        );
      }),
      { seed: 41 },
    );
  });

  it('tell series apart by every byte, also when they are very long', () => {
    const normaliser = new Normaliser();
    const of = (id: string, timeMs: number) => {
      const attributes = attributesOf({ id: 'x'.repeat(3_000) + id });
      const dataPoints = [{ timeUnixNano: nano(timeMs), asInt: '1', attributes }];
      const request = metricsRequest([{ name: 'go.goroutine.count', gauge: { dataPoints } }]);
      return feed(normaliser, 'metrics', request).metrics![0]!.series;
    };
    const first = of('a', NOW);
    expect(of('b', NOW + 1)).not.toBe(first);
    expect(of('a', NOW + 2)).toBe(first);
  });

  it('have a kind that the quantity has', () => {
    expect(canonical(metricOf({ kind: 'level' }, HTTP.name))).toEqual([]);
    expect(canonical(metricOf({ kind: 'increment' }, 'go.goroutine.count'))).toEqual([]);
  });
});

describe('a source', () => {
  it('is told apart by all its attributes, also when another request came in between', () => {
    const columns = new Columns();
    const normaliser = new Normaliser();
    const sent = (signal: 'metrics' | 'logs', message: Message) => {
      const body = encode(REQUEST_TYPES[signal], message);
      const job = {
        signal,
        contentType: 'protobuf',
        encoding: '',
        body,
        limitBytes: 1 << 20,
      } as const;
      expect(decodeRequest(job, columns).kind).toBe('decoded');
      return normaliser.normalise(columns, NOW, '*').metrics![0]!.series.sender;
    };
    const log = logsRequest([{ timeUnixNano: nano(NOW) }], RESOURCE);
    const other = logsRequest([{ timeUnixNano: nano(NOW) }], { 'service.name': 'other' });
    const metric = metricsRequest([metricOf({ kind: 'level' }, 'jvm.thread.count')], RESOURCE);
    const senders = [sent('logs', log), sent('logs', other), sent('metrics', metric)];
    expect(senders[2]).toBe(senders[0]);
    expect(senders[1]).not.toBe(senders[0]);
    const fresh = feed(new Normaliser(), 'metrics', metric).metrics![0]!.series.sender;
    expect(senders[2]).toBe(fresh);
  });
});

describe('units', () => {
  it.each([
    ['container.cpu.usage', 'm{cpu}', 0.008],
    ['container.cpu.usage', '{cpu}', 8],
    ['jvm.cpu.recent_utilization', '%', 0.08],
    ['jvm.cpu.recent_utilization', '1', 8],
    ['container.uptime', 'ms', 0.008],
    ['container.uptime', 'min', 480],
    ['container.memory.usage', 'KiBy', 8_192],
    ['go.goroutine.count', '{goroutine}', 8],
    ['redis.cmd.latency', 'us', 0.000_008],
  ])('of %s: 8 %s are %d', (name, unit, value) => {
    expect(canonical(metricOf({ kind: 'level' }, name, { unit }))).toMatchObject([{ value }]);
  });

  it('that do not fit are refused, and the sender hears why', () => {
    for (const [name, unit] of [
      ['container.uptime', 'By'],
      ['go.goroutine.count', 's'],
      ['container.cpu.usage', '%'],
    ] as const) {
      const request = metricsRequest([metricOf({ kind: 'level' }, name, { unit })]);
      const batch: Batch = feed(new Normaliser(), 'metrics', request);
      expect(batch).toMatchObject({
        rejected: 1,
        rejectionMessage: expect.stringContaining('unit'),
      });
      expect(batch.metrics).toBeUndefined();
    }
  });

  it('leave the very numbers of the bounds in seconds', () => {
    const ms = Array.from({ length: 999 }, (_, index) => index + 1);
    const point = (bounds: number[]): Message => ({
      ...times,
      count: '0',
      bucketCounts: new Array(bounds.length + 1).fill('0'),
      explicitBounds: bounds,
    });
    const of = (name: string, unit: string, bounds: number[]) =>
      canonical({
        name,
        unit,
        histogram: { aggregationTemporality: 1, dataPoints: [point(bounds)] },
      });
    expect(of('http.server.duration', 'ms', ms)).toEqual(
      of(
        'http.server.request.duration',
        's',
        ms.map((each) => Number(`${each}e-3`)),
      ),
    );
  });
});
