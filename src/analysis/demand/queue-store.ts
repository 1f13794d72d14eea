// SPDX-License-Identifier: Apache-2.0
/**
 * Finished requests by the second, for the pods of workloads that may surge, and for their callers. The ledger's steps
 * would come too late: they are complete only when the slowest pod has reported.
 *
 * A proxy and the application behind it report the same requests, so each program is counted apart and one is chosen.
 */

import type {
  DemandFigure,
  EndedRequests,
  QueueSample,
} from '../../base/domain/actions/scaling.ts';
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { SPAN_KIND } from '../../base/domain/telemetry/telemetry.ts';
import { isInTime } from '../../theory/control/queue-sample.ts';
import { asOnlySample } from '../../theory/control/scraped-sample.ts';
import { OnDemand } from '../core/on-demand.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Span } from '../core/span.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import type { PointOrigin } from '../requests/callers.ts';
import { type Measured, outcomeOf } from '../requests/definition.ts';
import { programOf, RequestLedger } from '../requests/ledger.ts';
import { CallerReports } from './caller-reports.ts';
import { ProxyCounts } from './proxy-counts.ts';
import { callsRow, KEPT_MS, Reports, requestsRow, type Sample, sampleOf } from './reports.ts';

const GAUGE_FRESH_MS = 12_000;
const MAX_PROGRAMS = 8;
const CALL_METRICS: ReadonlySet<string> = new Set([
  'db.client.operation.duration',
  'http.client.request.duration',
  'rpc.client.call.duration',
]);

type Programs = Map<string, Reports>;

const reportsOf = (programs: Programs, name: string): Reports => {
  const reports = programs.get(name) ?? new Reports();
  dropOldest(programs.set(name, reports), MAX_PROGRAMS);
  return reports;
};

/** Takes the requests of the program that sees most of their wait, and the calls of all. */
const sampleOfPods = (
  pods: readonly Programs[],
  seconds: number,
  nowMs: UnixMs,
): Sample | undefined => {
  const names = new Set(pods.flatMap((each) => [...each.keys()]));
  const all = [...names].flatMap(
    (name) =>
      sampleOf(
        pods.flatMap((each) => each.get(name) ?? []),
        seconds,
        nowMs,
      ) ?? [],
  );
  const inTime = all.filter(isInTime);
  const [outermost] = inTime.toSorted((a, b) => b.newest.seconds - a.newest.seconds);
  if (outermost === undefined) return all[0];
  const withCalls = (period: 'newest' | 'previous'): EndedRequests => ({
    ...outermost[period],
    callSeconds: inTime.reduce((sum, each) => sum + each[period].callSeconds, 0),
  });
  return { ...outermost, newest: withCalls('newest'), previous: withCalls('previous') };
};

export class QueueStore {
  readonly proxies = new ProxyCounts();
  readonly #use: Use;
  readonly #pods = new OnDemand<string | null, Record<DemandFigure['source'], Programs>>(KEPT_MS);
  /** By the uid of the workload that is called. */
  readonly #callers = new OnDemand<string, CallerReports>(KEPT_MS);
  readonly #graph: GraphStore;
  /** When the current batch of spans arrived. */
  #nowMs: UnixMs = 0;

  constructor(use: Use) {
    this.#use = use;
    this.#graph = use(GraphStore);
  }

  beginSpans(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
  }

  get isActive(): boolean {
    return this.#pods.size > 0;
  }

  takeSpan(span: Span): void {
    if (span.kind === SPAN_KIND.client) this.#takeCall(span);
    // A call without a parent is background work, which no request waits for.
    const isCall = span.kind === SPAN_KIND.client && span.hasParent;
    if (!isCall && (span.requestKind !== 'work' || span.isRepeated)) return;
    const programs = this.#pods.peek(span.sender.podUid)?.spans;
    if (programs === undefined) return;
    const reports = reportsOf(programs, span.sender.claim.serviceName ?? '');
    reports.addSpan(span, isCall ? 'call' : 'request', this.#nowMs);
  }

  /** Takes a histogram of calls, from a caller that the ledger lets report on the workload. */
  takeCalls({ workload, source }: PointOrigin, point: Measured, nowMs: UnixMs): void {
    const callers = this.#callers.peek(workload.uid);
    const {
      series,
      fromMs,
      timeMs,
      distribution: { count, sum },
    } = point;
    if (series.polledBackend)
      this.proxies.confirm(series.polledBackend, workload, callers !== undefined, nowMs);
    if (callers === undefined || fromMs === null || sum === null) return;
    const outcome = outcomeOf(new Map(series.attributes));
    const row = requestsRow(count, sum, outcome === 'failure' || outcome === 'abandoned');
    callers.of(source, series.sender)?.addPoint(fromMs, timeMs, row, nowMs);
  }

  takePoints(points: readonly MetricPoint[], nowMs: UnixMs): void {
    if (this.#pods.size === 0) return;
    for (const point of points) {
      if (point.kind !== 'distribution' || point.fromMs === null) continue;
      const podUid = this.#use(PodDirectory).podUid(point.series.claim);
      const programs = this.#pods.peek(podUid)?.metrics;
      const row = programs && this.#rowOf(point, podUid);
      if (programs === undefined || row === undefined) continue;
      const reports = reportsOf(programs, programOf(point.series));
      reports.addPoint(point.fromMs, point.timeMs, row, nowMs);
    }
  }

  /** Requests are counted from the first call on. `undefined`: none have been reported recently. */
  sample(podUids: readonly string[], seconds: number, nowMs: UnixMs): QueueSample | undefined {
    const pods = podUids.map((uid) =>
      this.#pods.read(uid, nowMs, () => ({ spans: new Map(), metrics: new Map() })),
    );
    const from = (source: DemandFigure['source']) =>
      sampleOfPods(
        pods.map((each) => each[source]),
        seconds,
        nowMs,
      );
    const areSampled = podUids.some(
      (uid) => this.#use(RequestLedger).find(uid)?.sources.get('requests')?.areSpansSampled,
    );
    const spans = areSampled ? undefined : from('spans');
    const found = spans && isInTime(spans) ? spans : (from('metrics') ?? spans);
    // A proxy also counts the requests that the application has not accepted yet.
    const proxied = this.#active('proxy.server.active_requests', podUids, nowMs);
    const active = proxied ?? this.#active('http.server.active_requests', podUids, nowMs);
    const workloadUid = this.#workloadOf(podUids);
    const reports =
      workloadUid && this.#callers.read(workloadUid, nowMs, () => new CallerReports());
    const reported = reports ? reports.sample(seconds, nowMs) : null;
    const fresh = workloadUid ? this.proxies.sample(workloadUid, seconds) : null;
    if (fresh && !(spans && isInTime(spans)) && this.#areShares(podUids, nowMs))
      return asOnlySample(fresh, this.#ready(podUids, nowMs));
    const isFresher = fresh !== null && fresh.delaySeconds < (reported?.delaySeconds ?? Infinity);
    const callers = isFresher ? fresh : reported;
    return found && { ...found, active, isProxied: proxied !== null, callers };
  }

  expire(nowMs: UnixMs): void {
    this.#pods.expire(nowMs);
    this.#callers.expire(nowMs, (callers) => callers.expire(nowMs));
    this.proxies.expire(nowMs, (uid) => this.#callers.peek(uid) !== undefined);
  }

  #workloadOf(podUids: readonly string[]): string | undefined {
    for (const uid of podUids) {
      const workload = this.#use(PodDirectory).containersOf(uid)[0]?.ref.workload;
      if (workload) return workload.uid;
    }
    return undefined;
  }

  /** Whether the pods report nothing themselves, so that their requests are equal shares of a proxy's. */
  #areShares(podUids: readonly string[], nowMs: UnixMs): boolean {
    const ledger = this.#use(RequestLedger);
    const metrics = podUids.flatMap(
      (uid) => ledger.find(uid)?.sources.get('requests')?.metric(nowMs) ?? [],
    );
    return metrics.length > 0 && metrics.every(({ isShare }) => isShare);
  }

  #ready(podUids: readonly string[], nowMs: UnixMs): number {
    const pods = entitiesOfPods(this.#use(PodDirectory), podUids, nowMs);
    return pods.filter(({ isReady }) => isReady).length;
  }

  #takeCall(span: Span): void {
    const workload = this.#graph.workloadOfPeer(span.peerId);
    const caller = span.sender.pod?.ref.pod;
    // A tenant must not be able to scale another's workload.
    if (workload === null || caller?.namespace !== workload.namespace) return;
    this.#callers
      .peek(workload.uid)
      ?.of('spans', caller.uid)
      ?.addSpan(span, 'request', this.#nowMs);
  }

  #rowOf(point: MetricPoint & { kind: 'distribution' }, podUid: string | null) {
    const { count, sum } = point.distribution;
    if (CALL_METRICS.has(point.series.quantity)) return callsRow(sum ?? 0);
    const { kind, isFailed } = this.#use(RequestLedger).kindOfPoint(point, podUid);
    return kind === 'work' ? requestsRow(count, sum ?? 0, isFailed) : undefined;
  }

  #active(quantity: string, podUids: readonly string[], nowMs: UnixMs): number | null {
    const values = entitiesOfPods(this.#use(PodDirectory), podUids, nowMs)
      .flatMap(({ entities }) => entities)
      .flatMap((entity) => this.#use(MetricView).levels({ entity, quantity }, nowMs))
      .flatMap((level) => (level.known ? level : []));
    const isFresh =
      values.length > 0 && values.every(({ timeMs }) => nowMs - timeMs <= GAUGE_FRESH_MS);
    return isFresh ? values.reduce((sum, { value }) => sum + value, 0) : null;
  }
}
