// SPDX-License-Identifier: Apache-2.0
/** A scaling world in which each request is simulated: it arrives at one pod, and waits there for a worker. */
import type { MetricPoint } from '../../src/base/domain/metrics.ts';
import type { ModelObject } from '../../src/offline/simulate/api-server.ts';
import { Random } from '../../src/theory/series/random.ts';
import type { TestSpan } from '../fixtures/traces/span-rows.ts';
import { type ScalingOptions, ScalingWorld, WEB } from './scaling-world.ts';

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
  readonly #random: Random;
  readonly #freeMs = new Map<string, number[]>();
  #open: Request[] = [];
  #requests = 0;

  constructor({ autoscale, ...options }: ScalingOptions = {}, seed = 1) {
    const slo = { latency: '2s', concurrency: WORKERS };
    const params = { slo, surge: true, minReplicas: 4, maxReplicas: 40, behavior: {} };
    super({ owner: 'nobody', ...options, autoscale: { ...params, ...autoscale } });
    this.#random = new Random(seed);
    this.pipeline = () => this.#export();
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
    return ready.flatMap((pod, index) => {
      const own = ended.filter(({ podUid }) => podUid === pod.metadata.uid);
      const { name, labels = {} } = pod.metadata;
      const cpu = `${10 + 10 * own.filter(({ workMs }) => workMs > 0).length}m`;
      const usage = { metadata: { ...WEB, name, labels }, containers: [{ usage: { cpu } }] };
      this.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, usage);
      if (index >= this.reportingPods) return [];
      const points = this.#points(pod, own);
      if (points.length > 0) this.operator.hear([], points);
      return this.source === 'spans' ? own.flatMap((each) => this.#spansOf(each)) : [];
    });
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
      distribution: {
        count: ms.length,
        sum: ms.reduce((sum, each) => sum + each / 1_000, 0),
        min: null,
        max: null,
        buckets: null,
      },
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
