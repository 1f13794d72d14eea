// SPDX-License-Identifier: Apache-2.0
// Where the telemetry of `web` in the namespace `a` may have come from.
import { describe, expect, it } from 'vitest';
import {
  basisOf,
  SERIES_GROUPS,
  type SeriesGroup,
} from '../../../../src/base/domain/evidence/sources.ts';
import type { IdentityClaim } from '../../../../src/base/domain/telemetry/identity-claim.ts';
import { type MetricSeries, PROXY_METRIC } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { spanRows, type TestSpan, TestSymbols } from '../../../fixtures/traces/span-rows.ts';
import { Edge, type Signal } from '../proxies/edge.ts';

const REQUESTS = 'http.server.request.duration';
const FAILED = ['http.response.status_code', '500'] as const;
const EMPTY = { gauges: [], items: 1, rejected: 0, rejectionMessage: '' };

class Cluster extends Edge {
  constructor(signals: readonly Signal[] = ['own metrics']) {
    super(signals);
    const [namespace, uid] = ['a', 'client'];
    const workload = { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name: uid, uid };
    const container = {
      ref: { pod: { namespace, name: uid, uid: 'client-1' }, workload, container: 'app' },
      templateHash: 'v1',
      memoryLimitBytes: null,
      restartCount: 0,
      lastTermination: null,
      startedAtMs: 0,
      podCreatedAtMs: 0,
      podReady: true,
    };
    this.engine.apply([{ kind: 'upsert', podUid: 'client-1', containers: [container] }]);
  }

  /** Like the spans below, it is unattributed. */
  sendPoint(claim: IdentityClaim, quantity: string, more: Partial<MetricSeries> = {}): void {
    const series = {
      claim: { ...claim, isUnattributed: true as const },
      quantity,
      attributes: [FAILED],
      sender: 'otlp',
      instance: '',
    };
    const point = {
      kind: 'distribution',
      series: { ...series, scope: 'pod', ...more },
      fromMs: this.nowMs - 5_000,
      timeMs: this.nowMs,
      distribution: { count: 1, sum: 0.02, min: null, max: null, buckets: null },
    } as const;
    this.#send({ signal: 'metrics', metrics: [point] });
  }

  sendSpan(span: Partial<TestSpan>): void {
    const whole = {
      trace: 1,
      id: 1,
      startMs: this.nowMs - 100,
      durationMs: 20,
      ...span,
      isUnattributed: true as const,
    };
    this.#send({ signal: 'traces', spans: spanRows([whole], new TestSymbols()) });
  }

  isUnattributed(group: SeriesGroup): boolean {
    const basis = { namespace: 'a', workloads: ['a'], groups: [group], sinceMs: 0 };
    return this.engine.query({ kind: 'sources', ...basis }).isUnattributed;
  }

  /** Lets all requests of `web` fail, and returns the evidence. */
  fail() {
    this.run(120, (namespace) => namespace === 'a' && { status: 500 });
    return this.fired.findLast(({ subject }) => subject.pod.namespace === 'a')!;
  }

  /** The sources of those errors. The evidence has the same mark, for its Incident. */
  sourcesOfErrors(): readonly string[] {
    const evidence = this.fail();
    const { isUnattributed, isPolled } = this.engine.query({
      kind: 'sources',
      ...basisOf(evidence),
    });
    expect(evidence.measures['unattributed'] === 1).toBe(isUnattributed);
    return [isUnattributed && 'unattributed', isPolled && 'polled'].flatMap((each) => each || []);
  }

  #send(part: Pick<Batch, 'signal' | 'spans' | 'metrics'>): void {
    this.engine.ingest({ ...EMPTY, ...part, receivedAtMs: this.nowMs }, this.nowMs);
  }
}

type Case = readonly [about: string, send: (cluster: Cluster) => void];

const ofProxy =
  (backend: string): Case[1] =>
  (cluster) =>
    cluster.sendPoint({ podUid: 'edge-1' }, PROXY_METRIC, {
      via: 'Traefik',
      attributes: [FAILED, ['proxy.backend', `${backend}-web-80@kubernetes`]],
    });

const sourcesAfter = (send: Case[1]): readonly string[] => {
  const cluster = new Cluster().run(300);
  send(cluster);
  return cluster.sourcesOfErrors();
};

it.each<Case>([
  ['the point of `helm test`', (each) => each.sendPoint({}, 'gauge:homeostat.helm_test')],
  ['the requests of another tenant', (each) => each.sendPoint({ podUid: 'b-1' }, REQUESTS)],
  ['the requests of a neighbor', (each) => each.sendPoint({ podUid: 'client-1' }, REQUESTS)],
  ['a span of a neighbor', (each) => each.sendSpan({ podUid: 'client-1', kind: 'server' })],
  ['its own memory', (each) => each.sendPoint({ podUid: 'a-1' }, 'jvm.memory.used')],
  ["a proxy's report on another workload", ofProxy('b')],
])('the errors of a workload do not rest on %s', (_, send) => {
  expect(sourcesAfter(send)).toEqual([]);
});

it.each<Case>([
  ['its own requests', (each) => each.sendPoint({ podUid: 'a-1' }, REQUESTS)],
  ['its own span', (each) => each.sendSpan({ podUid: 'a-1', kind: 'server' })],
  [
    "a caller's metric",
    (each) =>
      each.sendPoint({ podUid: 'client-1' }, 'http.client.request.duration', {
        attributes: [FAILED, ['server.address', 'web']],
      }),
  ],
  [
    "a caller's span",
    (each) =>
      each.sendSpan({
        podUid: 'client-1',
        kind: 'client',
        peerKind: 'address',
        address: '10.0.0.3',
      }),
  ],
  ["a proxy's report on it", ofProxy('a')],
])('they may rest on %s', (_, send) => {
  expect(sourcesAfter(send)).toEqual(['unattributed']);
});

it('a stray span counts for errors that begin soon after it, and not for later ones', () => {
  const after = (seconds: number) =>
    sourcesAfter((each) => {
      each.sendSpan({ podUid: 'a-1', kind: 'server' });
      each.run(seconds);
    });
  expect([after(600), after(960)]).toEqual([['unattributed'], []]);
});

it.each([
  ['a', true],
  ['b', false],
])('what names only its service, in the namespace %s, counts for it: %s', (namespace, counts) => {
  const cluster = new Cluster();
  const { engine, nowMs } = cluster;
  const own = { trace: 1, id: 1, podUid: 'a-1', service: 'shop', claimsService: true } as const;
  const spans = spanRows([{ ...own, kind: 'server', startMs: nowMs - 100 }], new TestSymbols());
  engine.ingest({ ...EMPTY, signal: 'traces', spans, receivedAtMs: nowMs }, nowMs);
  cluster.sendPoint({ namespace, serviceName: 'shop' }, REQUESTS);
  expect(cluster.isUnattributed('requests')).toBe(counts);
});

describe.each(['metrics', 'spans'] as const)('behind a proxy that sends %s', (signal) => {
  it.each([
    [false, []],
    [true, ['unattributed']],
  ])('unattributed (%s), the errors have the sources %j', (isProxyUnattributed, sources) => {
    const cluster = Object.assign(new Cluster([signal, 'totals']), { isProxyUnattributed });
    expect(cluster.run(300).sourcesOfErrors()).toEqual(sources);
    expect(cluster.isUnattributed('routes')).toBe(isProxyUnattributed);
  });
});

it.each(['own metrics', 'metrics', 'nginx'] as const)('%s from Prometheus are polled', (signal) => {
  const cluster = new Cluster([signal]);
  const ingest = cluster.engine.ingest.bind(cluster.engine);
  cluster.engine.ingest = (batch, nowMs) => ingest({ ...batch, isPolled: true }, nowMs);
  expect(cluster.run(300).sourcesOfErrors()).toEqual(['polled']);
});

it.each([
  ['gauge:depth', 'declared'],
  ['jvm.memory.used', 'memory'],
  ['k8s.pod.volume.available', 'volumes'],
  ['container.cpu.time', 'resources'],
  ['db.client.connection.count', 'other'],
] as const)('%s counts only as %s', (quantity, group) => {
  const cluster = new Cluster().run(5);
  cluster.sendPoint({ podUid: 'a-1' }, quantity);
  expect(SERIES_GROUPS.filter((each) => cluster.isUnattributed(each))).toEqual([group]);
});

it('leaves unattributed calls out of what decides about a quorum group', () => {
  const fates = (isUnattributed: boolean) => {
    const { engine, nowMs } = new Cluster();
    const members = ['a-1', 'client-1'].map((podUid) => ({ podUid, name: podUid, ips: [podUid] }));
    const query = { kind: 'peer-calls', members, nowMs } as const;
    engine.query(query);
    const calls = [1, 2, 3].map(
      (id): TestSpan => ({
        trace: id,
        id,
        podUid: 'a-1',
        kind: 'client',
        peerKind: 'address',
        address: 'client-1',
        status: 'error',
        startMs: nowMs - 100,
        durationMs: 20,
        ...(isUnattributed && { isUnattributed }),
      }),
    );
    const spans = spanRows(calls, new TestSymbols());
    engine.ingest({ ...EMPTY, signal: 'traces', spans, receivedAtMs: nowMs }, nowMs);
    return engine.query(query).calls.map(({ fate }) => fate);
  };
  expect([fates(false), fates(true)]).toEqual([['lost'], []]);
});

describe('after a restart', () => {
  const restarted = (before: Cluster, edit = (text: string) => text): Cluster => {
    const { nowMs } = before;
    const { text } = before.engine.query({ kind: 'save', cursor: null, nowMs });
    const after = Object.assign(new Cluster(), { nowMs });
    const { invalid } = after.engine.query({ kind: 'restore', text: edit(text), nowMs });
    expect(invalid).toBe(0);
    return after.run(60);
  };

  it('remembers what was unattributed', () => {
    const before = new Cluster().run(300);
    expect(restarted(before).sourcesOfErrors()).toEqual([]);
    before.sendPoint({ podUid: 'a-1' }, REQUESTS);
    expect(restarted(before).sourcesOfErrors()).toEqual(['unattributed']);
  });

  it('reads the checkpoint of an earlier release, which holds nothing back', () => {
    const before = new Cluster().run(300);
    const asReleased = (text: string) =>
      text.replaceAll('"detectors":', `"sentMs":{"requests":${before.nowMs}},"detectors":`);
    expect(restarted(before, asReleased).sourcesOfErrors()).toEqual([]);
  });
});
