// SPDX-License-Identifier: Apache-2.0
/** Metrics as real systems send them, each of which was once lost or misread. */

import { describe, expect, it } from 'vitest';
import type { Batch } from '../../../../../src/base/domain/telemetry/telemetry.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, NOW } from '../../../../fixtures/otlp/feed.ts';
import { measuredIn } from '../../../../fixtures/otlp/new-requests.ts';
import type { Message } from '../../../../fixtures/otlp/oracle.ts';
import { gauge, metricsRequest, nano, POD } from '../../../../fixtures/otlp/samples.ts';
import { facts } from '../../../analysis/metrics/one-pod.ts';
import { TestEngine } from '../../../analysis/test-engine.ts';

const attributes = (of: Readonly<Record<string, string>>): Message[] =>
  Object.entries(of).map(([key, stringValue]) => ({ key, value: { stringValue } }));

const value = (timeMs: number, asDouble: number, of: Readonly<Record<string, string>> = {}) => ({
  timeUnixNano: nano(timeMs),
  asDouble,
  attributes: attributes(of),
});

const total = (
  name: string,
  unit: string,
  isMonotonic: boolean,
  dataPoints: Message[],
): Message => ({
  name,
  unit,
  sum: { aggregationTemporality: 2, isMonotonic, dataPoints },
});

const series = ({ metrics = [] }: Batch) =>
  metrics.map((point) => [
    point.kind,
    point.series.quantity,
    Object.fromEntries(point.series.attributes),
  ]);

describe('the kubelet', () => {
  it('counts ages up: their totals are levels', () => {
    const ages = ['container.uptime', 'k8s.pod.uptime', 'k8s.node.uptime'];
    const resource = { ...POD, 'k8s.node.name': 'node-1' };
    const metrics = ages.map((name) => total(name, 's', true, [value(NOW, 60)]));
    const batch = feed(new Normaliser(), 'metrics', metricsRequest(metrics, resource));
    expect(series(batch).sort()).toEqual(ages.map((name) => ['level', name, {}]).sort());
  });

  describe('read in the Prometheus format', () => {
    const KUBELET = { 'service.name': 'kubelet', 'k8s.node.name': 'node-1' };
    const WEB = { namespace: 'shop', pod: 'web-1', container: 'web' };
    const run = (labels: Readonly<Record<string, string>>, speaksFor?: readonly string[]) =>
      feed(
        new Normaliser(),
        'metrics',
        metricsRequest(
          [gauge('container_memory_working_set_bytes', [value(NOW, 8, labels)], '')],
          KUBELET,
        ),
        NOW,
        speaksFor,
      );

    it('names each container by the labels of its points', () => {
      const batch = run({ ...WEB, id: '/kubepods/a', image: 'web:1', name: 'a' });
      const claim = { namespace: 'shop', podName: 'web-1', container: 'web' };
      expect(batch.gauges).toMatchObject([{ claim, value: 8 }]);
      expect(batch.gauges[0]?.claim).toEqual(claim);
      expect(series(batch)).toEqual([['level', 'container.memory.working_set', {}]]);
      expect(run(WEB, ['shop']).gauges).toMatchObject([{ claim: { speaksFor: ['shop'] } }]);
    });

    it.each([
      ['first', 0],
      ['last', 1],
    ])('hears a container and no longer the one that has ended, named %s', (_, place) => {
      const normaliser = new Normaliser();
      const heard = [1, 2, 3, 4].map((turn) => {
        const timeMs = NOW + turn * 1_000;
        const living = value(timeMs, 60 + turn, { ...WEB, id: 'living' });
        const points = [living].toSpliced(place, 0, value(timeMs, 180, { ...WEB, id: 'ended' }));
        const metric = gauge('container_memory_working_set_bytes', points, '');
        return feed(normaliser, 'metrics', metricsRequest([metric], KUBELET), timeMs);
      });
      const values = heard.map(({ gauges }) => gauges.map((each) => each.value));
      expect(values.slice(2)).toEqual([[63], [64]]);
      expect(heard.flatMap(({ rivals = [] }) => rivals)).toEqual([]);
      const senders = heard.flatMap(({ gauges }) => gauges.map(({ sender }) => sender));
      expect(new Set(senders).size).toBe(1);
    });

    it('hears the next life of a container at once', () => {
      const normaliser = new Normaliser();
      const say = (turn: number, lives: Readonly<Record<string, number>>) => {
        const timeMs = NOW + turn * 1_000;
        const points = Object.entries(lives).map(([id, bytes]) =>
          value(timeMs, bytes, { ...WEB, id }),
        );
        const metric = gauge('container_memory_working_set_bytes', points, '');
        const batch = feed(normaliser, 'metrics', metricsRequest([metric], KUBELET), timeMs);
        return batch.gauges.map((each) => each.value);
      };
      expect([say(1, { a: 100 }), say(2, { a: 101 })]).toEqual([[100], [101]]);
      expect(say(3, { a: 101, b: 20 })).toContain(20);
      // An idle life is still the present one.
      expect([say(4, { a: 101, b: 20 }), say(5, { a: 101, b: 20 })]).toEqual([[20], [20]]);
      expect(say(6, { a: 101, b: 20, c: 5 })).toContain(5);
      // A container that is killed while it grows may vanish from the scrapes without ever standing still.
      expect(say(7, { c: 9 })).toEqual([9]);
      expect([say(8, { d: 3 }), say(9, { d: 4 }), say(10, { d: 6 })].slice(1)).toEqual([[4], [6]]);
    });

    it.each([
      ['the sum over a pod', { namespace: 'shop', pod: 'web-1' }, undefined],
      ['the sandbox of a pod', { ...WEB, container: 'POD' }, undefined],
      ['a container in a namespace that its sender may not speak for', WEB, ['other']],
      ['what cannot be a name', { ...WEB, pod: 'web 1' }, undefined],
    ])('takes no container from %s', (_, labels, speaksFor) => {
      expect(run(labels, speaksFor).gauges).toEqual([]);
    });

    it('counts the processor time of containers', () => {
      const points = [value(NOW, 8, { ...WEB, cpu: 'total' })];
      const metric = total('container_cpu_usage_seconds_total', '', true, points);
      const { metrics } = feed(new Normaliser(), 'metrics', metricsRequest([metric], KUBELET));
      const expected = { quantity: 'container.cpu.time', claim: { podName: 'web-1' } };
      expect(metrics).toMatchObject([{ series: expected }]);
    });
  });
});

describe('preforked workers that share a resource', () => {
  const MINUTE = 60_000;
  const BORN = NOW - 10 * MINUTE;

  /** What the store believes after two processes took turns. */
  const contestedBy = (worker: (index: number, timeMs: number, bytes: number) => Message) => {
    const normaliser = new Normaliser();
    const store = new TestEngine();
    const web = facts('web', { startedAtMs: BORN, podCreatedAtMs: BORN });
    store.apply([{ kind: 'upsert', podUid: 'uid-1', containers: [web] }]);
    store.windows.select(new Map([['uid-1/web', new Map([[15_000, 60]])]]));
    for (let turn = 0; turn < 8; turn += 1) {
      const timeMs = BORN + (turn + 1) * 15_000;
      const bytes = turn % 2 === 0 ? 100e6 : 300e6 + turn;
      const metric = worker(turn % 2, timeMs, bytes + turn);
      store.ingest(feed(normaliser, 'metrics', metricsRequest([metric])), NOW);
    }
    const [container] = store
      .view([{ podUid: 'uid-1', container: 'web' }], { resolutionMs: 15_000, windowBuckets: 60 })
      .containers();
    return container?.gauge('process.memory.usage')?.contestedMs !== undefined;
  };

  it.each([
    ['totals', (points: Message[]) => total('process.memory.usage', 'By', false, points)],
    ['gauges', (points: Message[]) => gauge('process.memory.usage', points)],
  ])('contradict each other when only the starts of their %s differ', (_, metric) => {
    const worker = (startMs: (index: number) => number) =>
      contestedBy((index, timeMs, bytes) =>
        metric([{ ...value(timeMs, bytes), startTimeUnixNano: nano(startMs(index)) }]),
      );
    expect(worker((index) => BORN + index)).toBe(true);
    // One process whose memory goes up and down.
    expect(worker(() => BORN)).toBe(false);
  });

  it('contradict each other when only the attributes of their points differ', () => {
    const worker = (pid: (index: number) => string) =>
      contestedBy((index, timeMs, bytes) =>
        gauge('process.memory.usage', [value(timeMs, bytes, { 'process.pid': pid(index) })]),
      );
    expect(worker(String)).toBe(true);
    expect(worker(() => '7')).toBe(false);
  });
});

/** Three requests as one histogram without bounds. */
const served = (
  name: string,
  unit: string,
  sum: number,
  tags: Readonly<Record<string, string>>,
): Message => ({
  name,
  unit,
  histogram: {
    aggregationTemporality: 2,
    dataPoints: [
      {
        startTimeUnixNano: nano(NOW - 1_000),
        timeUnixNano: nano(NOW),
        attributes: attributes(tags),
        count: '3',
        sum,
        bucketCounts: ['3'],
      },
    ],
  },
});

describe('the sidecar of Istio', () => {
  it('has the requests in flight at each inbound port', () => {
    const inbound = ['inbound_0.0.0.0_8080', 'inbound_0.0.0.0_9090;'];
    const dataPoints = [...inbound, 'outbound_0.0.0.0_80', 'stats', 'admin'].map((stringValue) => ({
      attributes: [{ key: 'http_conn_manager_prefix', value: { stringValue } }],
      timeUnixNano: nano(NOW),
      asDouble: 1,
    }));
    const metric = { name: 'envoy_http_downstream_rq_active', gauge: { dataPoints } };
    expect(series(feed(new Normaliser(), 'metrics', metricsRequest([metric])))).toEqual(
      inbound.map((each) => [
        'level',
        'proxy.server.active_requests',
        { http_conn_manager_prefix: each },
      ]),
    );
  });

  it('counts what it lets in as requests of its pod, and not what it lets out', () => {
    const run = (reporter: string) => {
      const tags = { reporter, response_code: '503', destination_workload: 'web' };
      const metric = served('istio_request_duration_milliseconds', '', 1_500, tags);
      return feed(new Normaliser(), 'metrics', metricsRequest([metric]));
    };
    const status = { 'http.response.status_code': '503' };
    expect(series(run('destination'))).toEqual([
      ['distribution', 'http.server.request.duration', status],
    ]);
    expect(run('destination').presence).toMatchObject([{ signals: ['red'] }]);
    expect(run('source')).toMatchObject({ rejected: 0 });
    expect(run('source').presence).not.toMatchObject([{ signals: ['red'] }]);
  });
});

describe('Spring Boot, by Micrometer', () => {
  const TAGS = { method: 'GET', uri: '/cart/{id}', status: '500', outcome: 'SERVER_ERROR' };
  const EXPECTED = {
    'http.request.method': 'GET',
    'http.route': '/cart/{id}',
    'http.response.status_code': '500',
  };

  it.each([
    ['http.server.requests', 'milliseconds', 1_500],
    ['http_server_requests_seconds', '', 1.5],
  ])('counts its requests as %s', (name, unit, sum) => {
    const normaliser = new Normaliser();
    const batch = feed(normaliser, 'metrics', metricsRequest([served(name, unit, sum, TAGS)]));
    expect(measuredIn(batch)).toMatchObject([{ count: 3 }]);
    expect(batch.metrics).toMatchObject([{ distribution: { count: 3, sum: 1.5 } }]);
    expect(series(batch)).toEqual([['distribution', 'http.server.request.duration', EXPECTED]]);
  });

  it('tells the memory of the virtual machine apart by its own tags', () => {
    const points = [value(NOW, 8, { area: 'nonheap', id: 'Metaspace' })];
    const metric = gauge('jvm.memory.used', points, 'bytes');
    expect(series(feed(new Normaliser(), 'metrics', metricsRequest([metric])))).toEqual([
      [
        'level',
        'jvm.memory.used',
        { 'jvm.memory.type': 'non_heap', 'jvm.memory.pool.name': 'Metaspace' },
      ],
    ]);
  });
});

describe('kafka_exporter', () => {
  it('tells the lag of a group as the receiver of the Collector does', () => {
    const of = (name: string, group: string) => {
      const points = [value(NOW, 8, { [group]: 'mail', topic: 'orders', partition: '0' })];
      return series(feed(new Normaliser(), 'metrics', metricsRequest([gauge(name, points, '')])));
    };
    expect(of('kafka_consumergroup_lag', 'consumergroup')).toEqual(
      of('kafka.consumer_group.lag', 'group'),
    );
  });
});

describe('the SDK for Python', () => {
  const run = (name: string, unit: string, types: readonly string[]) => {
    const points = types.map((type) => value(NOW, 8, { type }));
    const metric = total(name, unit, true, points);
    return series(feed(new Normaliser(), 'metrics', metricsRequest([metric])));
  };

  it.each([
    ['process.cpu.time', 's'],
    ['process.runtime.cpython.cpu_time', 's'],
  ])('tells the modes of the processor apart in %s', (name, unit) => {
    expect(run(name, unit, ['user', 'system'])).toEqual([
      ['baseline', 'process.cpu.time', { 'cpu.mode': 'user' }],
      ['baseline', 'process.cpu.time', { 'cpu.mode': 'system' }],
    ]);
  });
});

describe('an older SDK for Python', () => {
  it('says of its memory what a newer one says', () => {
    const of = (name: string, points: Message[]) =>
      series(feed(new Normaliser(), 'metrics', metricsRequest([total(name, 'By', false, points)])));
    const old = [value(NOW, 8, { type: 'rss' }), value(NOW, 9, { type: 'vms' })];
    expect(of('process.runtime.cpython.memory', old)).toEqual(
      of('process.memory.usage', [value(NOW, 8)]),
    );
  });
});
