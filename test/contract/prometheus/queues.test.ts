// SPDX-License-Identifier: Apache-2.0
// From an annotation or a ScaledObject, through the queries, to the values of a queue.
import { describe, expect, it } from 'vitest';
import type { WatchedQueue } from '../../../src/base/domain/telemetry/queue.ts';
import { ApiFailure, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { MAX_QUERY_BYTES } from '../../../src/ingestion/prometheus/promql.ts';
import { QueueReader } from '../../../src/ingestion/prometheus/queue-reader.ts';
import { annotatedQueues, scaledQueues } from '../../../src/kubernetes/objects/queue-marks.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';

const NOW_MS = 1_800_000_000_000;
const FILTER = { matchLabels: {}, trustedNamespaces: ['monitoring'] };
const refIn = (namespace: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace,
  name: 'worker',
  uid: namespace,
});

const named = (text: string, namespace = 'shop', readers = '') =>
  annotatedQueues(refIn(namespace), { 'homeostat.dev/queue': text }, () => ({
    'homeostat.dev/queue-readers': readers,
  }));

type Series = readonly [name: string, labels: Record<string, string>, value: number];

const storeOf = (all: readonly Series[]) => {
  const store = new ModelPrometheus();
  for (const [name, labels, value] of all)
    store.series(name, { namespace: 'shop', ...labels }).append(NOW_MS - 5_000, value);
  return store;
};

const read = async (queues: readonly WatchedQueue[], all: readonly Series[]) => {
  const wanted = queues.filter(({ problem }) => !problem);
  const readings = await new QueueReader(storeOf(all), FILTER).read(wanted, NOW_MS);
  return readings.flatMap((each) => ('scrape' in each ? each.scrape : []));
};

const rabbit = (prefix: string, labels = {}): readonly Series[] => {
  const mail = { vhost: '/', queue: 'mail', ...labels };
  return [
    [`${prefix}_queue_messages_ready`, mail, 9],
    [`${prefix}_queue_messages_ready`, { ...mail, queue: 'mail2' }, 500],
    [`${prefix}_queue_messages_unacked`, mail, 4],
    [`${prefix}_queue_consumers`, mail, 1],
    [`${prefix}_channel_messages_acked_total`, { ...mail, channel: '<0.1.0>' }, 8],
    [`${prefix}_channel_messages_acked_total`, { ...mail, channel: '<0.2.0>' }, 3],
  ];
};
const OF_RABBIT = { waiting: 9, active: 4, consumers: 1, done: 11 };
const withRabbit = (...more: readonly Series[]): readonly Series[] => [
  ...rabbit('rabbitmq'),
  ...more.map(([name, labels, value]): Series => [name, { queue: 'mail', ...labels }, value]),
];
const STREAM: Series = ['rabbitmq_queue_info', { queue_type: 'rabbit_stream_queue' }, 1];
const bull = (pod: string): readonly Series[] =>
  Object.entries({ waiting: 5, prioritized: 2, delayed: 90, active: 1, paused: 0, failed: 3 }).map(
    ([state, value]) => ['bullmq_job_count', { queue: 'mail', state, pod }, value],
  );
const kafka = ['0', '1'].flatMap((partition): readonly Series[] => [
  ['kafka_consumergroup_lag', { consumergroup: 'mail', topic: 'a', partition }, 6],
  ['kafka_consumergroup_current_offset', { consumergroup: 'mail', topic: 'a', partition }, 50],
]);
const keys: readonly Series[] = [
  ['redis_key_size', { key: 'bull:{a,b}:wait' }, 7],
  ['redis_key_size', { key: 'bull:active' }, 1],
];

it.each([
  ['mail', rabbit('rabbitmq'), OF_RABBIT],
  [' mail ', rabbit('rabbitmq_detailed'), OF_RABBIT],
  ['mail', rabbit('rabbitmq', { namespace: '', kubernetes_namespace: 'shop' }), OF_RABBIT],
  ['mail', rabbit('rabbitmq', { namespace: 'monitoring', exported_namespace: 'shop' }), OF_RABBIT],
  [
    'rabbitmq_queue_messages_ready{queue="mail", vhost="/"}',
    [...rabbit('rabbitmq'), ...rabbit('rabbitmq', { vhost: 'other' })],
    OF_RABBIT,
  ],
  ['mail', [...bull('a'), ...bull('b')], { waiting: 7, active: 1, paused: 0, done: 3 }],
  [
    'bullmq_job_count{queue="mail"}, paused=redis_key_size{key="bull:active"}',
    [...bull('a'), ...keys],
    { waiting: 7, active: 1, paused: 1, done: 3 },
  ],
  ['mail', kafka, { waiting: 12, done: 100 }],
  [
    'kafka_consumergroup_lag{consumergroup="mail",topic="a"}',
    [...kafka, ['kafka_consumergroup_members', { consumergroup: 'mail' }, 2] as const],
    { waiting: 12, done: 100, consumers: 2 },
  ],
  ...[
    'queue_messages_acked_total',
    'queue_messages_delivered_total',
    'queue_get_total',
    'queue_messages_delivered_noack_total',
    'queue_messages_get_noack_total',
  ].map((counter): [string, readonly Series[], object] => [
    'mail',
    withRabbit([`rabbitmq_${counter}`, {}, 7]),
    { ...OF_RABBIT, done: 18 },
  ]),
  [
    'mail',
    withRabbit(['rabbitmq_queue_messages_delivered_total', { durable: 'true' }, 7]),
    OF_RABBIT,
  ],
  ['mail', withRabbit(STREAM, ['rabbitmq_stream_consumer_max_offset_lag', {}, 2]), { waiting: 2 }],
  ['redis_key_size{key="bull:{a,b}:wait"}', keys, { waiting: 7 }],
  [
    'redis_key_size{key="bull:{a,b}:wait"}, active=redis_key_size{key="bull:active"}',
    keys,
    { waiting: 7, active: 1 },
  ],
])('reads %s, case %#', async (text, series, values) => {
  const scrapes = (await read(named(text), series)).map(({ parts: _, ...totals }) => totals);
  expect(scrapes).toEqual([{ ...values, atMs: NOW_MS - 5_000 }]);
});

it('takes what a stream retains for no length', async () => {
  expect(await read(named('mail'), withRabbit(STREAM))).toEqual([]);
});

it('reads a bounded number of partitions, and the longest of each topic among them', async () => {
  const lags = (topic: string, count: number, least: number) =>
    Array.from({ length: count }, (_, at) =>
      ['lag', 'current_offset'].map(
        (name): Series => [
          `kafka_consumergroup_${name}`,
          { consumergroup: 'mail', topic, partition: `${at}` },
          least + at,
        ],
      ),
    ).flat();
  const [scrape] = await read(named('mail'), [
    ...lags('left', 1_500, 1e6),
    ...lags('read', 1_500, 0),
  ]);
  expect(scrape?.parts?.length).toBeLessThan(300);
  expect(scrape?.parts).toContainEqual({
    topic: 'read',
    partition: '1499',
    waiting: 1499,
    done: 1499,
  });
});

it.each([
  '',
  'a,,b',
  'a, a',
  'a b',
  'active=x{}',
  'mail, active=x{}',
  'x{}, busy=y{}',
  'x{a=~".*"}',
  '{__name__="x"}',
  'x{__name__="y"}',
  'x{a="b"} or y{}',
  'x{a="b\\"}',
  'a\u0000',
  'a,b,c,d,e,f,g,h,i',
  'a'.repeat(2_000),
])('does not read the annotation %j', (text) => {
  expect(named(text)).toMatchObject([{ problem: expect.any(String) }]);
});

describe('another namespace', () => {
  const OF_BANK = 'rabbitmq_queue_messages_ready{namespace="bank",queue="mail"}';
  const inBank = rabbit('rabbitmq', { namespace: 'bank' });

  it.each([
    ['mail', inBank],
    [OF_BANK, inBank],
    [
      'rabbitmq_queue_messages_ready{kubernetes_namespace="bank"}',
      rabbit('rabbitmq', { namespace: '', kubernetes_namespace: 'bank' }),
    ],
    [
      'rabbitmq_queue_messages_ready{exported_namespace="bank"}',
      rabbit('rabbitmq', { namespace: 'monitoring', exported_namespace: 'bank' }),
    ],
    ['mail', rabbit('rabbitmq', { namespace: 'monitoring' })],
    ['mail', rabbit('rabbitmq', { namespace: '' })],
    ['mail', rabbit('rabbitmq', { namespace: 'bank', exported_namespace: 'shop' })],
    ['mail', rabbit('rabbitmq', { kubernetes_namespace: 'bank' })],
  ])('neither is read by %s, nor speaks for this one, case %#', async (text, series) => {
    expect(await read(named(text, 'shop', 'office'), series)).toEqual([]);
  });

  it('opens its queues, and no other metric, to the namespaces that it lists', async () => {
    const balance: Series = ['balance', { namespace: 'bank' }, 1];
    const queues = named(
      `${OF_BANK}, active=balance{}, balance{namespace="bank"}`,
      'shop',
      'office, shop',
    );
    expect(await read(queues, [...inBank, balance])).toMatchObject([OF_RABBIT]);
  });

  it('cannot fail the queries of this one, however many queues it names', async () => {
    const store = storeOf(rabbit('rabbitmq'));
    const api: JsonApi = {
      json: async (path, form = {}) => {
        expect(form['query']?.length).toBeLessThanOrEqual(MAX_QUERY_BYTES);
        if (form['query']?.includes('heavy')) throw new ApiFailure('timeout');
        return store.json(path, form);
      },
    };
    const queues = [...named('a,b,c,d,e,f,g,heavy', 'bank'), ...named('mail')];
    expect(await new QueueReader(api, FILTER).read(queues, NOW_MS)).toContainEqual({
      key: 'shop mail',
      scrape: expect.objectContaining(OF_RABBIT),
    });
  });
});

it('does not mix the queues of two clusters', async () => {
  const series = ['prod', 'staging'].flatMap((cluster) => rabbit('rabbitmq', { cluster }));
  expect(await read(named('mail'), series)).toEqual([]);
});

it('reads those triggers of a ScaledObject that measure a length', async () => {
  const triggers = [
    { type: 'cpu' },
    { type: 'rabbitmq', metadata: { queueName: 'rate', mode: 'MessageRate' } },
    { type: 'rabbitmq', metadata: { queueName: 'mail', mode: 'QueueLength' } },
    { type: 'redis-streams', metadata: { stream: 'log', streamLength: '5' } },
  ];
  const queues = scaledQueues({ metadata: { name: 'scaler' }, spec: { triggers } });
  const series = [1, 2, 3, 22].map(
    (index): Series => [
      'keda_scaler_metrics_value',
      { scaledObject: 'scaler', metric: `s${index}-rabbitmq-mail` },
      index,
    ],
  );
  const watched = queues.map((each) => ({ consumer: refIn('shop'), ...each }));
  expect([queues, await read(watched, series)]).toMatchObject([
    [{ name: 'mail' }],
    [{ waiting: 2 }],
  ]);
});

describe('a value of KEDA that is no length', () => {
  const lengthsOf = async (triggers: readonly object[], status = {}) => {
    const queues = scaledQueues({ metadata: { name: 'scaler' }, spec: { triggers }, status });
    const scrapes = await read(
      queues.map((each) => ({ consumer: refIn('shop'), ...each })),
      [['keda_scaler_metrics_value', { scaledObject: 'scaler', metric: 's0-x' }, 30], ...kafka],
    );
    return scrapes.map(({ waiting }) => waiting);
  };
  const ofKafka = (more = {}, type = 'kafka') => ({
    type,
    metadata: { consumerGroup: 'mail', topic: 'a', ...more },
  });
  const UNCAPPED = { allowIdleConsumers: 'true' };

  it.each([
    [[ofKafka()], [12]],
    [[ofKafka({}, 'apache-kafka'), ofKafka({ topic: 'b' })], [12]],
    [[ofKafka(UNCAPPED)], [30]],
    [[ofKafka({ ...UNCAPPED, excludePersistentLag: 'true' })], [12]],
    [[ofKafka({ consumerGroup: 'unexported' })], []],
    [[ofKafka({ consumerGroup: undefined, consumerGroupFromEnv: 'GROUP' })], []],
    [[ofKafka({}, 'azure-eventhub')], []],
  ])('gives way to the lag of the group, or to nothing, case %#', async (triggers, lengths) => {
    expect(await lengthsOf(triggers)).toEqual(lengths);
  });

  it('is not read during a fallback', async () => {
    const during = (status: string) =>
      lengthsOf([{ type: 'rabbitmq' }], { conditions: [{ type: 'Fallback', status }] });
    expect([await during('True'), await during('False')]).toEqual([[], [30]]);
  });
});
