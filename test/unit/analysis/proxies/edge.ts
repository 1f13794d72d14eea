// SPDX-License-Identifier: Apache-2.0
/** A proxy in the namespace `edge`, and the workload `web` behind it in each of three others. */
import { type AnalysisEngine, createEngine } from '../../../../src/analysis/engine.ts';
import type { SourceOptions } from '../../../../src/analysis/proxies/module.ts';
import { errorRate } from '../../../../src/analysis/symptoms/error-rate/detector.ts';
import { type ContainerFacts, containerKey } from '../../../../src/base/domain/cluster/entity.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import {
  type MetricPoint,
  type MetricSeries,
  PROXY_METRIC,
} from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';

export type Signal = 'spans' | 'metrics' | 'own spans' | 'own metrics' | 'totals' | 'nginx';
/** `pod` is the one that was called: by default `NAMESPACE-1`; `null`: none. */
type Respond = (
  namespace: string,
  index: number,
) => { status?: number; pod?: string | null } | false;

const TENANTS = ['a', 'b', 'c'];
const STATUS = 'http.response.status_code';

export class Edge {
  readonly engine: AnalysisEngine;
  readonly fired: Evidence[] = [];
  nowMs = NOW_MS;
  speaksFor = ['edge'];
  isProxyUnattributed = false;
  unwatched = '';
  hasClasses = false;
  /** Of each tenant, in five seconds. */
  requests = 10;
  seconds = 0.02;
  via = 'Traefik';
  provider = 'kubernetes';
  /** The pods report every request as a success. */
  miscounts = false;
  readonly #signals: readonly Signal[];
  readonly #symbols = new TestSymbols();
  readonly #pods: string[] = [];
  #traces = 0;

  constructor(signals: readonly Signal[], options: SourceOptions = {}) {
    this.#signals = signals;
    this.engine = createEngine({
      detectors: [errorRate],
      trustedNamespaces: ['edge'],
      ...options,
    });
    const old = { podCreatedAtMs: NOW_MS - 3_600_000, startedAtMs: NOW_MS - 3_600_000 };
    for (const namespace of ['edge', ...TENANTS]) this.put(`${namespace}-1`, old);
    for (const namespace of TENANTS) {
      const rules = [{ host: `${namespace}.example`, path: '', service: 'web', port: '80' }];
      const service = { namespace, name: 'web', ips: [], selector: { app: 'web' } };
      this.engine.apply(
        [],
        [
          { kind: 'upsert', service },
          { kind: 'routes', namespace, rules },
        ],
      );
    }
  }

  /** The namespaces in which the trigger has fired, each with its classes. */
  get alarms(): readonly string[] {
    return [
      ...new Set(this.fired.map((each) => `${each.subject.pod.namespace} ${each.classification}`)),
    ].sort();
  }

  put(uid: string, changes: Partial<ContainerFacts> = {}): this {
    const namespace = uid.slice(0, -2);
    const name = namespace === 'edge' ? 'traefik' : 'web';
    const workload = { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name, uid: namespace };
    const facts: ContainerFacts = {
      ref: { pod: { namespace, name: uid, uid }, workload, container: 'app' },
      templateHash: 'v1',
      memoryLimitBytes: null,
      restartCount: 0,
      lastTermination: null,
      startedAtMs: this.nowMs,
      podCreatedAtMs: this.nowMs,
      podReady: true,
      probePaths: ['/'],
      ...changes,
    };
    if (!this.#pods.includes(uid)) this.#pods.push(uid);
    const placement = { nodeName: 'node', ips: [this.#ipOf(uid)] };
    this.engine.apply([
      { kind: 'upsert', podUid: uid, containers: [facts], placement, labels: { app: name } },
    ]);
    const trigger = { policyUid: 'all', policyNamespace: '', policyName: 'all', trigger: 'errors' };
    const containers = this.#pods
      .filter((each) => each !== this.unwatched)
      .map((each) => containerKey(each, 'app'));
    this.engine.bind([{ trigger, detector: errorRate.id, params: {}, containers }]);
    return this;
  }

  remove(podUid: string): this {
    this.engine.apply([{ kind: 'delete', podUid }]);
    return this;
  }

  /** What an invariant sees of a pod in the minute that ended 30 s ago. */
  served(podUid: string) {
    const range = { sinceMs: this.nowMs - 90_000, untilMs: this.nowMs - 30_001 };
    return this.engine.query({
      kind: 'served',
      podUids: [podUid],
      besides: null,
      withCallers: 'always',
      ...range,
    }).all;
  }

  run(seconds: number, respond: Respond = () => false): this {
    for (let second = 0; second < seconds; second += 5) {
      this.nowMs += 5_000;
      for (const namespace of TENANTS) {
        const requests = Array.from({ length: this.requests }, (_, index) => ({
          status: 200,
          pod: `${namespace}-1` as string | null,
          ...respond(namespace, index),
        }));
        for (const same of Map.groupBy(requests, (each) => JSON.stringify(each)).values())
          for (const signal of this.#signals)
            this.#report(signal, namespace, this.#asSeenBy(signal, same[0]!), same.length);
      }
      this.engine.expire(this.nowMs);
      this.fired.push(...this.engine.tick(this.nowMs).filter(({ firing }) => firing));
    }
    return this;
  }

  #asSeenBy(signal: Signal, request: { status: number; pod: string | null }) {
    return this.miscounts && signal.startsWith('own') ? { ...request, status: 200 } : request;
  }

  #ipOf(pod: string): string {
    return `10.0.0.${this.#pods.indexOf(pod) + 2}`;
  }

  #report(
    signal: Signal,
    namespace: string,
    { status, pod }: { status: number; pod: string | null },
    count: number,
  ): void {
    const proxy = this.isProxyUnattributed
      ? { podUid: 'edge-1', isUnattributed: true as const }
      : { podUid: 'edge-1', speaksFor: this.speaksFor };
    const code = [STATUS, this.hasClasses && status >= 500 ? '5xx' : String(status)] as const;
    const send = (span: Omit<TestSpan, 'trace'>): void => {
      const shared = {
        startMs: this.nowMs - 2_000,
        durationMs: 20,
        status: status >= 500 ? 'error' : 'unset',
      } as const;
      const rows = Array.from({ length: count }, (_, at) => ({
        ...shared,
        ...span,
        trace: this.#traces + at,
        id: span.id + 4 * at,
        parent: span.parent ? span.parent + 4 * at : 0,
      }));
      const texts: Record<string, string> = {
        'server.address': `${namespace}.example:443`,
        'url.path': '/items',
        [STATUS]: code[1],
      };
      const attributeText = (_: number, [name = '']: readonly string[]) => texts[name] ?? '';
      this.#ingest({
        signal: 'traces',
        spans: {
          ...spanRows(rows, this.#symbols),
          attributeText,
          code: new Uint16Array(count).fill(status),
        },
      });
    };
    this.#traces += this.requests;
    if (signal === 'spans') {
      if (pod)
        send({
          ...proxy,
          id: 2,
          parent: 1,
          kind: 'client',
          peerKind: 'address',
          address: this.#ipOf(pod),
        });
      send({ ...proxy, id: 1, kind: 'server' });
    } else if (signal === 'metrics') {
      const attributes = [code, ['proxy.backend', `${namespace}-web-80@${this.provider}`] as const];
      this.#count({ claim: proxy, via: this.via, quantity: PROXY_METRIC, attributes }, count);
    } else if (signal === 'nginx') {
      const via = 'ingress-nginx';
      const claim = { namespace, serviceName: 'web', polled: via, reporter: 'edge/edge-1' };
      this.#count(
        { claim, via, quantity: 'http.server.request.duration', attributes: [code] },
        count,
      );
    } else if (signal === 'totals') {
      this.#count(
        { claim: proxy, quantity: 'http.server.request.duration', attributes: [code] },
        count,
      );
    } else if (pod && status <= 500) {
      const own = {
        claim: { podUid: pod },
        via: 'a library',
        quantity: 'http.server.request.duration',
      };
      if (signal === 'own spans') send({ podUid: pod, service: 'web', id: 3, kind: 'server' });
      else this.#count({ ...own, attributes: [code, ['http.route', '/items']] }, count);
    }
  }

  #count(series: Omit<MetricSeries, 'scope' | 'sender' | 'instance'>, count: number): void {
    const point: MetricPoint = {
      kind: 'distribution',
      series: { ...series, scope: 'pod', sender: 'one', instance: '' },
      fromMs: this.nowMs - 5_000,
      timeMs: this.nowMs,
      distribution: { count, sum: this.seconds * count, min: null, max: null, buckets: null },
    };
    this.#ingest({ signal: 'metrics', metrics: [point] });
  }

  #ingest(part: Pick<Batch, 'signal' | 'spans' | 'metrics'>): void {
    this.engine.ingest(
      {
        receivedAtMs: this.nowMs,
        gauges: [],
        items: 1,
        rejected: 0,
        rejectionMessage: '',
        ...part,
      },
      this.nowMs,
    );
  }
}
