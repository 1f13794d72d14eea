// SPDX-License-Identifier: Apache-2.0
/**
 * Finished requests by the second, for the pods of workloads that may surge. The ledger's steps are complete only when the
 * slowest pod has reported; here each pod is read up to its own last export, by its own clock.
 *
 * A proxy and the application behind it report the same requests, so each program is counted apart and one is chosen.
 */

import { dropOldest } from '../../base/domain/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import type { MetricPoint } from '../../base/domain/metrics.ts';
import type { DemandFigure, EndedRequests, QueueSample } from '../../base/domain/scaling.ts';
import { SPAN_KIND } from '../../base/domain/telemetry.ts';
import { MAX_DELAY_SECONDS } from '../../theory/control/surge.ts';
import { OnDemand } from '../core/on-demand.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { Ring } from '../core/ring.ts';
import type { Span } from '../core/span.ts';
import type { Use } from '../core/stores.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import { programOf, RequestLedger } from '../requests/ledger.ts';

const SECOND_MS = 1_000;
const KEPT_MS = 120_000;
/** SDKs export spans every five seconds, so a pod that is silent for longer has finished nothing. */
const EXPORT_MS = 6_000;
const GAUGE_FRESH_MS = 12_000;
const MAX_PROGRAMS = 8;
const CALL_METRICS: ReadonlySet<string> = new Set([
  'db.client.operation.duration',
  'http.client.request.duration',
  'rpc.client.call.duration',
]);
const [SERVED, FAILED, SECONDS, CALL_SECONDS, REPORTED] = [0, 1, 2, 3, 4];

/** What one program of a pod has reported through one source. */
class Reports {
  readonly ring = new Ring({ stepMs: SECOND_MS, buckets: 32, columns: 5 });
  heardMs: UnixMs = Number.NEGATIVE_INFINITY;
  /** The time that its last export covers. */
  #fromMs: UnixMs = 0;
  #toMs: UnixMs = 0;

  cover(fromMs: UnixMs, toMs: UnixMs, nowMs: UnixMs): void {
    if (nowMs - this.heardMs > SECOND_MS || nowMs < this.heardMs) {
      // Its clock was set back, or an earlier timestamp was wrong.
      if (this.ring.isTooOld(toMs + KEPT_MS)) this.ring.clear();
      [this.heardMs, this.#fromMs, this.#toMs] = [nowMs, fromMs, toMs];
    }
    this.#fromMs = Math.min(this.#fromMs, fromMs);
    this.#toMs = Math.max(this.#toMs, toMs);
  }

  get delayMs(): number {
    return Math.max(this.heardMs, this.#toMs) - this.#fromMs;
  }

  /** The end of the last second that is complete. */
  completeMs(nowMs: UnixMs): UnixMs {
    const silentMs = nowMs - this.heardMs - Math.max(EXPORT_MS, 1.5 * (this.#toMs - this.#fromMs));
    return Math.floor((this.#toMs + Math.max(0, silentMs)) / SECOND_MS) * SECOND_MS;
  }
}

type Programs = Map<string, Reports>;
type Sample = Omit<QueueSample, 'active'>;

const reportsOf = (programs: Programs, name: string): Reports => {
  const reports = programs.get(name) ?? new Reports();
  dropOldest(programs.set(name, reports), MAX_PROGRAMS);
  return reports;
};

const sampleOf = (all: readonly Reports[], seconds: number, nowMs: UnixMs): Sample | undefined => {
  const heard = all.filter(({ heardMs }) => nowMs - heardMs < KEPT_MS);
  const delayMs = heard.map((each) => each.delayMs).sort((a, b) => a - b)[heard.length >> 1];
  if (delayMs === undefined) return undefined;
  const lengthMs = seconds * SECOND_MS;
  const sum = (column: number, agoMs: number): number =>
    heard.reduce((total, each) => {
      const toMs = each.completeMs(nowMs) - agoMs;
      return each.ring.sumOverlapping(toMs - lengthMs, toMs, column, total);
    }, 0);
  const ended = (agoMs: number): EndedRequests => ({
    served: sum(SERVED, agoMs),
    failed: sum(FAILED, agoMs),
    seconds: sum(SECONDS, agoMs),
    callSeconds: sum(CALL_SECONDS, agoMs),
  });
  const newest = ended(0);
  const weight = Math.max(1, (newest.served + newest.failed) / Math.max(1, sum(REPORTED, 0)));
  return { newest, previous: ended(lengthMs), seconds, weight, delaySeconds: delayMs / SECOND_MS };
};

const isInTime = ({ delaySeconds }: Sample): boolean => delaySeconds <= MAX_DELAY_SECONDS;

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
  readonly #use: Use;
  readonly #pods = new OnDemand<string | null, Record<DemandFigure['source'], Programs>>(KEPT_MS);
  /** When the current batch of spans arrived. */
  #nowMs: UnixMs = 0;

  constructor(use: Use) {
    this.#use = use;
  }

  beginSpans(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
  }

  takeSpan(span: Span): void {
    if (this.#pods.size === 0) return;
    // A call without a parent is background work, which no request waits for.
    const isCall = span.kind === SPAN_KIND.client && span.hasParent;
    if (!isCall && (span.requestKind !== 'work' || span.isRepeated)) return;
    const programs = this.#pods.peek(span.sender.podUid)?.spans;
    if (programs === undefined) return;
    const reports = reportsOf(programs, span.sender.claim.serviceName ?? '');
    const [{ ring }, { endMs, weight }] = [reports, span];
    reports.cover(endMs, endMs, this.#nowMs);
    const [at, seconds] = [ring.open(endMs), (weight * span.durationNs) / 1e9];
    if (isCall) {
      ring.addAt(at, seconds, CALL_SECONDS);
      return;
    }
    ring.addAt(at, 1, REPORTED);
    ring.addAt(at, weight, span.isFailed ? FAILED : SERVED);
    if (!span.isFailed) ring.addAt(at, seconds, SECONDS);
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
      reports.cover(point.fromMs, point.timeMs, nowMs);
      reports.ring.spread(point.fromMs, point.timeMs, row);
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
    const active =
      this.#active('proxy.server.active_requests', podUids, nowMs) ??
      this.#active('http.server.active_requests', podUids, nowMs);
    return found && { ...found, active };
  }

  expire(nowMs: UnixMs): void {
    this.#pods.expire(nowMs);
  }

  #rowOf(point: MetricPoint & { kind: 'distribution' }, podUid: string | null) {
    const { count, sum } = point.distribution;
    if (CALL_METRICS.has(point.series.quantity)) return [0, 0, 0, sum ?? 0, 0];
    const { kind, isFailed } = this.#use(RequestLedger).kindOfPoint(point, podUid);
    if (kind !== 'work') return undefined;
    return isFailed ? [0, count, 0, 0, count] : [count, 0, sum ?? 0, 0, count];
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
