// SPDX-License-Identifier: Apache-2.0
/** Requests that hang or never arrive, as invariants and the `errorRate` trigger see them. */
import { describe, expect, it } from 'vitest';
import { errorRate } from '../../../../src/analysis/symptoms/error-rate/detector.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { OpenFault } from '../../../../src/base/domain/diagnosis/open-fault.ts';
import { hasCleared } from '../../../../src/base/domain/evidence/evidence.ts';
import type { IdentityClaim } from '../../../../src/base/domain/telemetry/identity-claim.ts';
import { CALL_METRIC, type MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';
import { Analysis } from '../../../rig/concurrency-replay.ts';

/** A span of one request; `startMs` is relative to the start of the request. */
type Part = Partial<TestSpan>;
type Counted = readonly [count: number, meanMs: number, attributes: Record<string, string>];

const CALL = { id: 1, parent: 9, kind: 'client', podUid: 'web-1', service: 'web' } as const;
const call = (change: Part = {}): Part => ({
  ...CALL,
  name: 'GET',
  peerKind: 'address',
  host: 'api.shop',
  durationMs: 25,
  ...change,
});
const served = (change: Part = {}): Part => ({
  id: 2,
  parent: 1,
  kind: 'server',
  podUid: 'api-1',
  service: 'api',
  name: 'GET /items',
  durationMs: 20,
  ...change,
});
const LOST = { status: 'error', traits: ['unanswered', 'lost'] } as const;
const timedOut = (change: Part = {}): Part => call({ ...LOST, durationMs: 5_000, ...change });
const unmarked = (durationMs: number): Part => call({ traits: ['unconfirmed'], durationMs });
const GOOD = [call(), served()];
const STATUS = 'http.response.status_code';

/** `web` calls `api`; `stranger` is in another namespace. */
class Shop {
  readonly analysis = new Analysis([errorRate], NOW_MS);
  readonly #symbols = new TestSymbols();
  #pending: TestSpan[] = [];
  #traces = 0;

  constructor() {
    this.#start();
  }

  restart(fault: OpenFault): void {
    this.analysis.restart([fault]);
    this.#start();
  }

  #start(): void {
    for (const name of ['web-1', 'web-2', 'api-1']) this.put(name);
    this.put('stranger-1', {}, 'other');
    const service = { namespace: 'shop', name: 'api', ips: [], selector: { app: 'api' } };
    this.analysis.engine.apply([], [{ kind: 'upsert', service }]);
  }

  put(name: string, facts: Partial<ContainerFacts> = {}, namespace = 'shop'): void {
    const { analysis } = this;
    analysis.put({ namespace, name, uid: name }, facts);
    const [containers, labels] = [[analysis.pods.get(name)!], { app: name.slice(0, -2) }];
    analysis.engine.apply([{ kind: 'upsert', podUid: name, containers, labels }]);
  }

  /** Starts the requests of each second, and exports the spans that have ended every five. */
  run(seconds: number, requests: () => readonly (readonly Part[])[] = () => []): this {
    const { analysis } = this;
    for (let second = 0; second < seconds; second += 1) {
      for (const parts of requests()) {
        const trace = ++this.#traces;
        for (const { startMs = 0, ...part } of parts)
          this.#pending.push({ id: 1, ...part, trace, startMs: analysis.nowMs + startMs });
      }
      analysis.advanceTo(analysis.nowMs + 1_000);
      if (analysis.nowMs % 5_000 !== 0) continue;
      const hasEnded = (span: TestSpan) => span.startMs! + span.durationMs! <= analysis.nowMs;
      const spans = spanRows(this.#pending.filter(hasEnded), this.#symbols);
      this.#pending = this.#pending.filter((span) => !hasEnded(span));
      this.#ingest({ signal: 'traces', spans });
    }
    return this;
  }

  /** Reports the last minute. */
  export(claim: IdentityClaim, quantity: string, ...counted: readonly Counted[]): void {
    const timeMs = this.analysis.nowMs;
    const sender = JSON.stringify(claim);
    const metrics = counted.map(
      ([count, meanMs, all]): MetricPoint => ({
        kind: 'distribution',
        fromMs: timeMs - 60_000,
        timeMs,
        series: {
          claim,
          scope: 'pod',
          quantity,
          sender,
          instance: '',
          attributes: Object.entries(all),
        },
        distribution: { count, sum: (count * meanMs) / 1e3, min: null, max: null, buckets: null },
      }),
    );
    this.#ingest({ signal: 'metrics', metrics });
  }

  /** The requests and errors of `api` in the last five minutes; both kinds of invariant must agree. */
  get counted(): readonly number[] {
    const { engine, nowMs } = this.analysis;
    const podUids = ['api-1'];
    const { minutes } = engine.query({
      kind: 'request-minutes',
      workloadUid: 'shop/api',
      podUids,
      nowMs,
    });
    const totals = (['requests', 'errors'] as const).map((name) =>
      Math.round(minutes!.reduce((sum, each) => sum + each[name]!, 0)),
    );
    const all = this.served(minutes![0]!.minute * 60_000, { withCallers: 'always' });
    expect([all?.requests, all?.errors]).toEqual(totals);
    return totals;
  }

  served(sinceMs: number, options = {}) {
    const { engine, nowMs: untilMs } = this.analysis;
    const range = { podUids: ['api-1'], besides: null, sinceMs, untilMs };
    return engine.query({ kind: 'served', ...range, ...options }).all;
  }

  get evidence() {
    return this.analysis.said
      .map(({ evidence }) => evidence)
      .filter(({ subject }) => subject.pod.name === 'api-1');
  }

  get fired() {
    return this.evidence.filter(({ firing }) => firing);
  }

  #ingest(
    batch: Pick<Parameters<Analysis['engine']['ingest']>[0], 'signal' | 'spans' | 'metrics'>,
  ) {
    const { engine, nowMs } = this.analysis;
    const senders = batch.spans?.senders ?? batch.metrics!.map(({ series }) => series);
    const presence = senders.map(({ claim }) => ({ claim, signals: ['red' as const] }));
    const rest = { receivedAtMs: nowMs, gauges: [], items: 1, rejected: 0, rejectionMessage: '' };
    engine.ingest({ ...rest, ...batch, presence }, nowMs);
  }
}

const times = <Each>(count: number, each: Each): Each[] => Array(count).fill(each);
const won = [call({ id: 3, startMs: 1_200, durationMs: 300 }), served({ id: 4, parent: 3 })];
const poll = { name: 'GET /poll', durationMs: 40_000 };

describe('a call, by its span', () => {
  it.each<[string, readonly Part[], requests: number, errors: number]>([
    ['times out', [timedOut()], 1, 1],
    ['is refused', [timedOut({ durationMs: 2 })], 1, 1],
    ['gets a 503 from a proxy', [call({ status: 'error', traits: ['lost'] })], 1, 1],
    ['gets a 503 from the pod', [call({ status: 'error', traits: ['lost'] }), served(LOST)], 1, 1],
    ['is given up without an error', [unmarked(3_000)], 1, 1],
    ['the same, and Node.js records a 200', [unmarked(3_000), served({ durationMs: 3_000 })], 1, 1],
    ['times out, and is served soon after', [timedOut(), served({ durationMs: 6_000 })], 1, 1],
    ['times out in the queue of the pod', [timedOut(), served({ startMs: 7_000 })], 1, 1],
    ['times out, and is served much later', [timedOut(), served({ durationMs: 50_000 })], 1, 1],
    ['leaves the queue much later', [timedOut(), served({ startMs: 50_000 })], 1, 1],
    ['is served after its span is forgotten', [timedOut(), served({ durationMs: 170_000 })], 1, 1],
    ['fails much later', [timedOut(), served({ durationMs: 50_000, status: 'error' })], 1, 1],
    ['is reported by two libraries', [timedOut({ id: 9, parent: 0 }), timedOut()], 1, 1],
    ['is retried', [timedOut(), { ...won[0], startMs: 5_000, durationMs: 25 }, won[1]!], 2, 1],
    ['is one of ten that were sampled', [timedOut({ weight: 10 })], 10, 10],
    ['is canceled at once', [timedOut({ durationMs: 30, errorText: 'context canceled' })], 0, 0],
    ['loses a hedge before it arrives', [timedOut({ durationMs: 1_510 }), ...won], 1, 0],
    [
      'loses a hedge while it is served',
      [unmarked(1_510), served({ durationMs: 1_500, traits: ['abandoned'] }), ...won],
      2,
      0,
    ],
    ['leaves a stream', [timedOut(), served({ durationMs: 5_000, traits: ['stream'] })], 1, 0],
    ['leaves a long poll', [timedOut(), served(poll)], 1, 0],
    ['comes from a pod that never got a response', [timedOut({ podUid: 'web-2' })], 0, 0],
    ['comes from no known pod', [timedOut({ podUid: 'nobody' })], 0, 0],
  ])('that %s', (_, parts, requests, errors) => {
    const shop = new Shop().run(10, () => [GOOD]).run(1, () => [parts]);
    expect(shop.run(189, () => [GOOD]).counted).toEqual([199 + requests, errors]);
  });

  it('counts each request once, whenever the pod reports it', () => {
    const random = new Random(1);
    let [requests, errors] = [10, 0];
    const shop = new Shop().run(10, () => [GOOD]);
    shop.run(60, () =>
      times(5, null).map(() => {
        const [kind, afterMs] = [random.uniform(), 150_000 * random.uniform() ** 3];
        const late = served({
          ...(random.uniform() < 0.5 ? { startMs: afterMs } : { durationMs: 5_000 + afterMs }),
          ...(random.uniform() < 0.3 && { status: 'error' }),
        });
        requests += 1;
        errors += Number(kind < 0.6);
        return kind < 0.2 ? [timedOut()] : kind < 0.6 ? [timedOut(), late] : GOOD;
      }),
    );
    expect(shop.run(170, () => [GOOD]).counted).toEqual([requests + 170, errors]);
  });

  it('counts for a workload that has gone silent, but not for the gate of an action', () => {
    const shop = new Shop().run(10, () => [GOOD]).run(700, () => [[timedOut()]]);
    const [requests, errors] = shop.counted;
    expect([requests, requests! > 240]).toEqual([errors, true]);
    expect(shop.served(shop.analysis.nowMs - 300_000, { withCallers: 'ifObserved' })).toBeNull();
  });

  it('counts from any pod of the namespace while no pod is Ready', () => {
    const shop = new Shop().run(10, () => [GOOD]);
    shop.put('api-1', { podReady: false });
    const refused = [[timedOut({ podUid: 'web-2' })], [timedOut({ podUid: 'stranger-1' })]];
    expect(shop.run(10, () => refused).run(20).counted).toEqual([20, 10]);
  });

  it('of a client that never records a status fails only if a quick route takes seconds', () => {
    const taking = (name: string, durationMs: number) => [
      { ...unmarked(durationMs), name: 'user_checkout', host: '' },
      served({ name, durationMs }),
    ];
    const shop = new Shop().run(40, () => [taking('POST', 20), taking('GET /report', 6_000), GOOD]);
    shop.run(1, () => [taking('POST', 2_000), taking('POST', 10_000)]).run(29);
    expect(shop.counted).toEqual([122, 1]);
  });
});

describe('calls, by a metric', () => {
  const CALLEE = { 'callee.kind': 'service', 'callee.namespace': 'shop', 'callee.name': 'api' };
  const SOURCES = {
    ingress: [
      { namespace: 'shop', serviceName: 'api', polled: 'ingress-nginx' },
      'http.server.request.duration',
      {},
    ],
    sidecar: [{ namespace: 'shop', podName: 'web-1', polled: 'Istio' }, CALL_METRIC, CALLEE],
    sdk: [{ podUid: 'web-1' }, 'http.client.request.duration', { 'server.address': 'api' }],
    stranger: [{ namespace: 'other', podName: 'stranger-1', polled: 'Istio' }, CALL_METRIC, CALLEE],
  } as const;
  type Source = keyof typeof SOURCES;

  /** Each minute, the pod serves 60 requests well, and the sources count those and 60 more. */
  const run = (sources: readonly Source[], [code, meanMs]: [string, number], more: Part[][]) => {
    const shop = new Shop();
    for (let minute = 0; minute < 4; minute += 1) {
      shop.run(60, () => [[served({ parent: 0 })], ...(minute > 0 ? more : [])]);
      for (const [claim, quantity, to] of sources.map((each) => SOURCES[each])) {
        const failed: Counted = [minute > 0 ? 60 : 0, meanMs, { ...to, [STATUS]: code }];
        shop.export(claim, quantity, [60, 20, { ...to, [STATUS]: '200' }], failed);
      }
    }
    return shop.run(20);
  };

  it.each<[readonly Source[], [code: string, meanMs: number], boolean]>([
    [['ingress'], ['504', 5_000], true],
    [['ingress'], ['499', 5_000], true],
    [['sidecar'], ['503', 1], true],
    [['sdk'], ['0', 5_000], true],
    [['ingress', 'sidecar', 'sdk'], ['504', 5_000], true],
    [['ingress', 'sidecar', 'sdk'], ['499', 300], false],
    [['ingress', 'sidecar', 'sdk'], ['429', 5_000], false],
    [['stranger'], ['504', 5_000], false],
  ])('of %j with %j: fail %s', (sources, end, fails) => {
    const shop = run(sources, end, []);
    expect(shop.counted).toEqual(fails ? [420, 180] : [240, 0]);
    expect(shop.fired.length > 0).toBe(fails);
  });

  it('are a share of all that the caller counted while the pods count nothing', () => {
    const shop = run(['ingress'], ['200', 20], []);
    const [claim, quantity, to] = SOURCES.ingress;
    for (let minute = 0; minute < 3; minute += 1)
      shop
        .run(60)
        .export(
          claim,
          quantity,
          [900, 20, { ...to, [STATUS]: '200' }],
          [100, 1, { ...to, [STATUS]: '502' }],
        );
    expect(shop.run(20).fired.at(-1)?.measures['errorShare']).toBeCloseTo(0.1, 1);
  });

  const behindIngress = (change: (shop: Shop) => void, code: string, usual = 0, failed = 300) => {
    const [shop, [claim, quantity]] = [new Shop(), SOURCES.ingress];
    shop.put('api-1', { templateHash: 'old' });
    for (let minute = 0; minute < 10; minute += 1) {
      if (minute === 6) change(shop);
      shop
        .run(60)
        .export(
          claim,
          quantity,
          [600, 20, { [STATUS]: '200' }],
          [minute < 6 ? usual : failed, 20, { [STATUS]: code }],
        );
    }
    return shop.run(20).fired.at(-1);
  };

  it('show more error responses than usual while two releases serve behind an ingress', () => {
    const canary = (shop: Shop) => shop.put('api-2', { templateHash: 'new' });
    expect(behindIngress(canary, '500')?.measures['errorShare']).toBeCloseTo(1 / 3, 1);
    expect(behindIngress(canary, '500', 30, 30)).toBeUndefined();
  });

  it('still count for the pods while a restart has detached one', () => {
    const detach = (shop: Shop) => shop.put('api-2', { templateHash: '' });
    expect(behindIngress(detach, '500')?.classification).toBe('errors');
  });

  it('still count for the workload of a deleted Service', () => {
    const service = { namespace: 'shop', name: 'api' };
    const remove = (shop: Shop) => shop.analysis.engine.apply([], [{ kind: 'delete', service }]);
    expect(behindIngress(remove, '503')?.classification).toBe('unanswered');
  });

  it('add nothing to the failures that the pod reports', () => {
    const shop = run(['ingress', 'sidecar'], ['503', 20], [[served({ status: 'error' })]]);
    expect(shop.counted).toEqual([420, 180]);
  });

  it('that wait as long as a long poll are no failures of a workload that has some', () => {
    const stream = served({ parent: 0, traits: ['stream'] });
    expect(run(['ingress'], ['499', 30_000], [[stream]]).counted).toEqual([420, 0]);
  });
});

describe('errorRate', () => {
  const mixed = (share: number, bad: readonly Part[], seed = 1) => {
    const random = new Random(seed);
    return () => times(5, null).map(() => (random.uniform() < share ? bad : GOOD));
  };
  const learned = (requests = mixed(0, [])) => new Shop().run(240, requests);

  it('dates the last failures, while its alarm goes on for longer', () => {
    const shop = learned().run(90, mixed(0.3, [served({ parent: 0, status: 'error' })]));
    const endMs = shop.analysis.nowMs;
    const { symptom, newestSampleMs } = shop.run(90, mixed(0, [])).fired.at(-1)!;
    expect(newestSampleMs).toBeGreaterThan(endMs);
    expect(symptom?.failingMs).toBeGreaterThan(endMs - 15_000);
    expect(symptom?.failingMs).toBeLessThanOrEqual(endMs);
  });

  it('fires within a minute when all requests hang, and clears when they stop', () => {
    const shop = learned().run(60, mixed(1, [timedOut()]));
    expect(shop.fired[0]).toMatchObject({ classification: 'unanswered' });
    const { engine, nowMs } = shop.analysis;
    const [found] = engine.query({ kind: 'disturbances', nowMs }).disturbances;
    expect(found?.suspects[0].party.name).toBe('api');
    expect(hasCleared(shop.run(60, mixed(0, [])).evidence.at(-1)!)).toBe(true);
  });

  it.each([1, 2, 3])('fires when one request in fifty hangs without an error (seed %i)', (seed) => {
    const hangs = [unmarked(10_000), served({ durationMs: 10_000 })];
    expect(learned().run(300, mixed(0.02, hangs, seed)).fired[0]?.symptom?.key).toBe('hung');
  });

  it('does not fire for usual timeouts, short stalls, or a few refused connections', () => {
    const shop = learned(mixed(0.01, [timedOut()])).run(480, mixed(0.01, [timedOut()], 2));
    expect(shop.fired).toEqual([]);
    const stalling = learned();
    for (const _ of [1, 2, 3]) stalling.run(10, mixed(1, [timedOut()])).run(110, mixed(0, []));
    expect(stalling.run(300, mixed(0.01, [timedOut({ durationMs: 2 })])).fired).toEqual([]);
  });

  it('does not fire for a caller in another namespace', () => {
    const from = { podUid: 'stranger-1' };
    const shop = learned(() => [GOOD, [call(from), served()]]);
    const attack = [[timedOut(from)], [timedOut(from), served({ durationMs: 6_000 })]];
    expect(shop.run(120, () => [GOOD, ...attack]).fired).toEqual([]);
    expect(shop.counted[1]).toBe(0);
  });

  it('does not learn a recorded fault as the baseline after a restart', () => {
    const shop = learned().run(300, mixed(0.02, [timedOut()]));
    const { classification, symptom, measures, summary, quantity } = shop.fired[0]!;
    const recorded = { classification, summary, measures, key: symptom?.key, sinceMs: NOW_MS };
    shop.restart({ ...recorded, id: 'open', namespace: 'shop', workloadUid: 'shop/api', quantity });
    expect(shop.run(360, mixed(0.02, [timedOut()], 2)).evidence.filter(hasCleared)).toEqual([]);
    expect(hasCleared(shop.run(300, mixed(0, [])).evidence.at(-1)!)).toBe(true);
  });
});
