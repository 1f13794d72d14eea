// SPDX-License-Identifier: Apache-2.0
// `prometheus.trusted` follows the source of each workload's series. Prometheus reports on `web` in the namespace `a`.
import { describe, expect, it } from 'vitest';
import type { EngineOptions } from '../../../../src/analysis/engine.ts';
import type { IdentityClaim } from '../../../../src/base/domain/telemetry/identity-claim.ts';
import { type MetricSeries, PROXY_METRIC } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { signalDoubts } from '../../../../src/control/safety/signal-trust.ts';
import { spanRows, type TestSpan, TestSymbols } from '../../../fixtures/traces/span-rows.ts';
import { Edge, type Signal } from '../proxies/edge.ts';

const REQUESTS = 'http.server.request.duration';
const FAILED = ['http.response.status_code', '500'] as const;
const TRUST = { isPrometheusTrusted: true };
const DAY_MS = 86_400_000;

class Cluster extends Edge {
  readonly #ingest = this.engine.ingest.bind(this.engine);

  constructor(signals: readonly Signal[] = ['own metrics'], options: Partial<EngineOptions> = {}) {
    super(signals, options);
    this.engine.ingest = (batch, nowMs) =>
      this.#ingest(batch.spans ? batch : { ...batch, isPolled: true }, nowMs);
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

  sendPoint(claim: IdentityClaim, quantity: string, more: Partial<MetricSeries> = {}): void {
    const series = { claim, quantity, attributes: [FAILED], sender: 'otlp', instance: '' };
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
    const whole = { trace: 1, id: 1, startMs: this.nowMs - 100, durationMs: 20, ...span };
    this.#send({ signal: 'traces', spans: spanRows([whole], new TestSymbols()) });
  }

  isPolled(metric: string): boolean {
    const range = { sinceMs: this.nowMs - 60_000, untilMs: this.nowMs };
    const query = { metric, attributes: {}, podUids: ['a-1'], besides: null, ...range };
    return this.engine.query({ kind: 'measured', ...query }).isPolled === true;
  }

  /** Lets all requests of `web` fail, and returns the evidence. */
  fail() {
    this.run(120, (namespace) => namespace === 'a' && { status: 500 });
    return this.fired.findLast(({ subject }) => subject.pod.namespace === 'a')!;
  }

  reasonsToAsk(): readonly unknown[] {
    return signalDoubts(this.fail(), TRUST).map(({ reason }) => reason);
  }

  #send(part: Pick<Batch, 'signal' | 'spans' | 'metrics'>): void {
    const rest = { gauges: [], items: 1, rejected: 0, rejectionMessage: '' };
    this.#ingest({ ...rest, ...part, receivedAtMs: this.nowMs }, this.nowMs);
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

const reasonsAfter = (send: Case[1]): readonly unknown[] => {
  const cluster = new Cluster().run(300);
  send(cluster);
  return cluster.reasonsToAsk();
};

it.each<Case>([
  ['the point of `helm test`', (each) => each.sendPoint({}, 'gauge:homeostat.helm_test')],
  ['the requests of another tenant', (each) => each.sendPoint({ podUid: 'b-1' }, REQUESTS)],
  ['the requests of a neighbor', (each) => each.sendPoint({ podUid: 'client-1' }, REQUESTS)],
  ['a span of a neighbor', (each) => each.sendSpan({ podUid: 'client-1', kind: 'server' })],
  ['its own memory', (each) => each.sendPoint({ podUid: 'a-1' }, 'jvm.memory.used')],
  ["a proxy's report on another workload", ofProxy('b')],
])('trusts the errors of a workload after OTLP with %s', (_, send) => {
  expect(reasonsAfter(send)).toEqual([]);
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
  [
    'a claim to come from Prometheus',
    (each) =>
      each.sendPoint({ namespace: 'a', serviceName: 'web', polled: 'ingress-nginx' }, REQUESTS),
  ],
])('does not trust them after OTLP with %s', (_, send) => {
  expect(reasonsAfter(send)).toEqual(['UntrustedSignal']);
});

it.each([
  ['metrics', []],
  ['spans', ['UntrustedSignal']],
] as const)('behind a proxy, follows the source of its %s', (signal, reasons) => {
  expect(new Cluster([signal, 'totals']).run(300).reasonsToAsk()).toEqual(reasons);
});

it('does not extend the trust in a symptom to another workload', () => {
  const evidence = new Cluster().run(300).fail();
  const doubts = ['a', 'client'].map(
    (uid) => signalDoubts(evidence, { ...TRUST, workload: { ref: { uid } } }).length,
  );
  expect(doubts).toEqual([0, 1]);
});

it('trusts a declared metric until it comes over OTLP for that workload, and again a day later', () => {
  const cluster = new Cluster().run(5);
  cluster.sendPoint({ podUid: 'client-1' }, 'gauge:depth');
  expect(cluster.isPolled('gauge:depth')).toBe(true);
  cluster.sendPoint({ podUid: 'a-1' }, 'gauge:depth');
  expect([cluster.isPolled('gauge:depth'), cluster.isPolled(REQUESTS)]).toEqual([false, true]);
  cluster.nowMs += DAY_MS;
  expect(cluster.run(5).isPolled('gauge:depth')).toBe(true);
});

it('marks nothing if senders are trusted', () => {
  const cluster = new Cluster(['own metrics'], { trustsSenders: true }).run(5);
  expect([REQUESTS, 'gauge:depth'].map((each) => cluster.isPolled(each))).toEqual([false, false]);
});

describe('after a restart', () => {
  const restarted = (before: Cluster, edit = (text: string) => text): Cluster => {
    const { nowMs } = before;
    const { text } = before.engine.query({ kind: 'save', cursor: null, nowMs });
    const after = Object.assign(new Cluster(), { nowMs });
    after.engine.query({ kind: 'restore', text: edit(text), nowMs });
    return after.run(60);
  };

  it('still trusts what came from Prometheus', () => {
    expect(restarted(new Cluster().run(300)).reasonsToAsk()).toEqual([]);
  });

  it('remembers what came over OTLP', () => {
    const before = new Cluster().run(300);
    before.sendPoint({ podUid: 'a-1' }, REQUESTS);
    expect(restarted(before).reasonsToAsk()).toEqual(['UntrustedSignal']);
  });

  it('does not trust baselines whose source was not saved', () => {
    const asReleased = (text: string) => text.replaceAll(',"sentMs":{}', '');
    const after = restarted(new Cluster().run(300), asReleased);
    expect(after.reasonsToAsk()).toEqual(['UntrustedSignal']);
  });
});
