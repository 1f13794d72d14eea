// SPDX-License-Identifier: Apache-2.0
/** A scaling world in which each request is simulated: it arrives at one pod, and waits there for a worker. */
import { CALL_METRIC, type MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import type { ModelObject } from '../../src/offline/simulate/api-server.ts';
import { Random } from '../../src/theory/series/random.ts';
import type { TestSpan } from '../fixtures/traces/span-rows.ts';
import { type ScalingOptions, ScalingWorld, WEB } from './scaling-world.ts';
import { ModelWorkload } from './workload.ts';

/** A pod serves ten requests a second. */
const [WORKERS, WORK_MS, EXPORT_MS] = [4, 400, 5_000];

interface Request {
  readonly trace: number;
  readonly podUid: string;
  readonly startMs: number;
  readonly endMs: number;
  /** 0: it was refused. */
  readonly workMs: number;
}

const HOST = 'web.shop.svc.cluster.local';

const callSeries = (podUid: string) => ({
  metrics: {
    claim: { podUid },
    quantity: 'http.client.request.duration',
    labels: { 'server.address': HOST },
  },
  mesh: {
    claim: { podUid, polled: 'Istio' },
    quantity: CALL_METRIC,
    labels: { 'callee.namespace': WEB.namespace, 'callee.name': WEB.name },
  },
  ingress: {
    claim: { namespace: WEB.namespace, serviceName: WEB.name, polled: 'ingress-nginx' },
    quantity: 'http.server.request.duration',
    via: 'ingress-nginx',
    labels: {},
  },
});

const distributionOf = (ms: readonly number[]) => ({
  count: ms.length,
  sum: ms.reduce((sum, each) => sum + each / 1_000, 0),
  min: null,
  max: null,
  buckets: null,
});

export class QueueingWorld extends ScalingWorld {
  /** By how much the work of a request takes longer, and whether that work is a traced call. */
  slowdown = 1;
  hasCalls = true;
  /** A request that would wait longer is refused. */
  patienceMs = 10_000;
  /** Only so many pods get requests, and only so many report them. */
  connectedPods = Number.POSITIVE_INFINITY;
  reportingPods = Number.POSITIVE_INFINITY;
  delayMs = 0;
  source: 'spans' | 'metrics' = 'spans';
  /** What each pod's gauge of active requests counts beyond them; `null`: there is no gauge. */
  heldOpen: number | null = null;
  gauge = 'http.server.active_requests';
  /** The service name under which each request is reported a second time, as a sidecar proxy does. */
  repeatedBy: string | null = null;
  /** Like gunicorn, the pods report neither the wait for a worker nor the requests that found the backlog full. */
  isPool = false;
  /** Who else reports the requests; see {@link addCaller}. */
  outside: 'spans' | 'metrics' | 'mesh' | 'ingress' | null = null;
  networkMs = 2;
  /** The caller gives up after this time, and sends one of so many spans. */
  timeoutMs = Number.POSITIVE_INFINITY;
  sampledOneIn = 1;
  callerClockMs = 0;
  readonly #random: Random;
  readonly #freeMs = new Map<string, number[]>();
  #open: Request[] = [];
  #requests = 0;
  #callerUid = '';

  constructor({ autoscale, ...options }: ScalingOptions = {}, seed = 1) {
    const slo = { latency: '2s', concurrency: WORKERS };
    // Without the cost limit, the size of a surge follows from the queue alone.
    const params = {
      slo,
      surge: true,
      surgeCostLimit: false,
      minReplicas: 4,
      maxReplicas: 40,
      behavior: {},
    };
    super({ owner: 'nobody', ...options, autoscale: { ...params, ...autoscale } });
    this.#random = new Random(seed);
    this.pipeline = () => this.#export();
  }

  /** Runs the world, and returns the most replicas that it had. */
  async peak(seconds: number, rate: number): Promise<number> {
    let most = 0;
    for (let passed = 0; passed < seconds; passed += 5) {
      await this.run(5, rate);
      most = Math.max(most, this.replicas);
    }
    return most;
  }

  /** Adds the Service of the workload, and a pod that calls it. */
  async addCaller(namespace: string = WEB.namespace): Promise<void> {
    const spec = { selector: { app: WEB.name }, ports: [{ port: 80 }] };
    this.server.put({ group: '', resource: 'services' }, { metadata: WEB, spec });
    const caller = new ModelWorkload(this.server, this.clock, {
      namespace,
      name: 'caller',
      kind: 'Deployment',
      replicas: 1,
      readyDelayMs: 0,
      createDelayMs: 0,
    });
    await this.run(5, 10);
    this.#callerUid = caller.pods()[0]!.metadata.uid;
  }

  #export(): readonly TestSpan[] {
    const nowMs = this.clock.wallMs();
    const ready = this.web
      .pods()
      .filter(
        ({ metadata, status }) =>
          !metadata.deletionTimestamp && status.conditions[0].status === 'True',
      )
      .sort((a, b) =>
        `${a.metadata.creationTimestamp}`.localeCompare(`${b.metadata.creationTimestamp}`),
      );
    const connected = ready.slice(0, this.connectedPods);
    const gap = (): number => (-1_000 * Math.log(1 - this.#random.uniform())) / this.rate;
    for (let atMs = nowMs - EXPORT_MS + gap(); atMs < nowMs; atMs += gap())
      this.#arrive(connected[this.#requests % connected.length]!.metadata.uid, Math.round(atMs));
    const ended = this.#open.filter(({ endMs }) => endMs <= nowMs - this.delayMs);
    this.#open = this.#open.filter(({ endMs }) => endMs > nowMs - this.delayMs);
    const reported = this.isPool
      ? ended.flatMap((each) =>
          each.workMs > 0 ? { ...each, startMs: each.endMs - each.workMs } : [],
        )
      : ended;
    const spans = ready.flatMap((pod, index) => {
      const own = reported.filter(({ podUid }) => podUid === pod.metadata.uid);
      const { name, labels = {} } = pod.metadata;
      const cpu = `${10 + 10 * own.filter(({ workMs }) => workMs > 0).length}m`;
      const usage = { metadata: { ...WEB, name, labels }, containers: [{ usage: { cpu } }] };
      this.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, usage);
      if (index >= this.reportingPods) return [];
      const points = this.#points(pod, own);
      if (points.length > 0) this.operator.hear([], points);
      return this.source === 'spans' ? own.flatMap((each) => this.#spansOf(each)) : [];
    });
    return [...spans, ...this.#reportCalls(ended)];
  }

  /** Sends the metrics of the calls that have ended, or returns their spans. */
  #reportCalls(ended: readonly Request[]): TestSpan[] {
    if (this.outside === null) return [];
    const timeMs = this.clock.wallMs();
    const calls = [...ended, ...this.#open].flatMap(({ trace, startMs, endMs, workMs }) => {
      const leftMs = Math.min(endMs, startMs + this.timeoutMs);
      if (leftMs <= timeMs - EXPORT_MS || leftMs > timeMs) return [];
      return {
        trace,
        startMs: startMs - this.networkMs + this.callerClockMs,
        durationMs: leftMs - startMs + this.networkMs,
        status: workMs === 0 || leftMs < endMs ? ('error' as const) : ('ok' as const),
      };
    });
    const podUid = this.#callerUid;
    if (this.outside === 'spans') {
      const span = {
        id: 8,
        kind: 'client',
        service: 'caller',
        podUid,
        peerKind: 'address',
        peer: HOST,
        host: HOST,
      } as const;
      return calls
        .filter(({ trace }) => trace % this.sampledOneIn === 0)
        .map((each) => ({ ...each, ...span }));
    }
    const { labels, ...series } = callSeries(podUid)[this.outside];
    const points = [...Map.groupBy(calls, ({ status }) => (status === 'ok' ? '200' : '504'))].map(
      ([code, all]): MetricPoint => ({
        kind: 'distribution',
        fromMs: timeMs - EXPORT_MS,
        timeMs,
        series: {
          ...series,
          scope: 'container',
          sender: podUid,
          instance: '',
          attributes: Object.entries({ ...labels, 'http.response.status_code': code }),
        },
        distribution: distributionOf(all.map(({ durationMs }) => durationMs)),
      }),
    );
    this.operator.hear([], points);
    return [];
  }

  #arrive(podUid: string, startMs: number): void {
    const free = this.#freeMs.get(podUid) ?? Array.from({ length: WORKERS }, () => 0);
    this.#freeMs.set(
      podUid,
      free.sort((a, b) => a - b),
    );
    this.#requests += 1;
    const request = { trace: this.#requests, podUid, startMs };
    if (free[0]! - startMs > this.patienceMs) {
      this.#open.push({ ...request, endMs: startMs + 1, workMs: 0 });
      return;
    }
    const workMs = Math.round(WORK_MS * this.slowdown * this.#random.between(0.5, 1.5));
    free[0] = Math.max(free[0]!, startMs) + workMs;
    this.#open.push({ ...request, endMs: free[0], workMs });
  }

  #spansOf({ endMs, workMs, ...request }: Request): TestSpan[] {
    const span: TestSpan = {
      ...request,
      id: 1,
      kind: 'server',
      service: 'web',
      claimsService: true,
      durationMs: endMs - request.startMs,
    };
    const spans =
      this.repeatedBy === null
        ? [span]
        : [
            { ...span, parent: 9 },
            { ...span, id: 9, service: this.repeatedBy },
          ];
    if (workMs === 0) return spans.map((each) => ({ ...each, status: 'error' }));
    const call: TestSpan = {
      ...span,
      id: 2,
      parent: 1,
      kind: 'client',
      startMs: endMs - workMs,
      durationMs: workMs,
    };
    return this.hasCalls ? [call, ...spans] : spans;
  }

  #points({ metadata: { uid, name } }: ModelObject, ended: readonly Request[]): MetricPoint[] {
    const timeMs = this.clock.wallMs();
    const claim = { podUid: uid, podName: name, namespace: WEB.namespace, container: 'app' };
    const series = {
      claim,
      scope: 'container',
      attributes: [],
      sender: uid,
      instance: '',
    } as const;
    const histogram = (quantity: string, code: string, ms: readonly number[]): MetricPoint => ({
      kind: 'distribution',
      fromMs: timeMs - EXPORT_MS,
      timeMs,
      series: { ...series, quantity, attributes: [['http.response.status_code', code]] },
      distribution: distributionOf(ms),
    });
    const served = ended.filter(({ workMs }) => workMs > 0);
    const histograms = [
      histogram(
        'http.server.request.duration',
        '200',
        served.map(({ startMs, endMs }) => endMs - startMs),
      ),
      histogram(
        'http.server.request.duration',
        '503',
        ended.slice(served.length).map(() => 1),
      ),
      histogram(
        'http.client.request.duration',
        '200',
        served.map(({ workMs }) => workMs),
      ),
    ];
    if (!this.hasCalls) histograms.pop();
    if (this.repeatedBy !== null) {
      const proxy = { claim: { ...claim, serviceName: this.repeatedBy }, sender: `${uid} proxy` };
      for (const each of histograms.slice(0, 2))
        histograms.push({ ...each, series: { ...each.series, ...proxy } });
    }
    const gauge: MetricPoint = {
      kind: 'level',
      timeMs,
      series: { ...series, quantity: this.gauge },
      value: (this.heldOpen ?? 0) + this.#open.filter(({ podUid }) => podUid === uid).length,
    };
    return [
      ...(this.source === 'metrics' ? histograms : []),
      ...(this.heldOpen === null ? [] : [gauge]),
    ];
  }
}
