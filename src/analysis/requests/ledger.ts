// SPDX-License-Identifier: Apache-2.0
/**
 * The only place where the requests that pods serve are counted. Detectors, invariants, autoscaling, the leak detector
 * and the diagnosis all read it. Requests are attributed to the pod that reported them, never to `service.name`, which
 * staging and production share. Memory grows with the number of pods in the cluster, not with the telemetry sent.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { RequestMinute } from '../../base/domain/telemetry/measured.ts';
import type { MetricPoint, MetricSeries } from '../../base/domain/telemetry/metrics.ts';
import type { PodChange, PodDirectory } from '../core/pod-directory.ts';
import type { RequestKind } from '../core/span.ts';
import {
  Account,
  AccountGroup,
  type RequestConsumers,
  type RequestFamily,
  readyMsOf,
} from './account.ts';
import { Callers } from './callers.ts';
import { countExport } from './count-export.ts';
import {
  type Histogram,
  hasFailed,
  kindOfPoint,
  MESSAGE_METRIC,
  type MeasuredRequests,
  NO_POD,
  REQUEST_METRICS,
  readHistogram,
  readPoint,
} from './definition.ts';
import type { MetricCounts } from './metric-counts.ts';
import { requestMinutes } from './minutes.ts';
import { type CountedStep, countedSteps, measuredPerSecond } from './read-ledger.ts';
import { KEPT_MS } from './request-counts.ts';

import { Route } from './routes.ts';
import type { RequestSources } from './sources.ts';

/** A power of two. */
const RECENT_IDS = 1_024;

const NO_REQUESTS: MeasuredRequests = {
  kind: 'none',
  outcome: 'unknown',
  isFailed: false,
  route: '',
};

/** Pods that sent a span within this time count their own requests. */
export const TRACED_MS = 180_000;

type Pods = Pick<PodDirectory, 'podUid' | 'podsOf' | 'containersOf'>;

const groupKey = ({ ref }: ContainerFacts): string => ref.workload?.uid ?? ref.pod.uid;

export class RequestLedger {
  /** The requests that got no response, which their pods may never report. */
  readonly callers: Callers;
  readonly #pods: Pods;
  readonly #readers: RequestConsumers;
  readonly #accounts = new Map<string, Account>();
  readonly #byId = new Map<number, Account>();
  /** A cache of `#byId` by the lowest bits of the id: it is read several times for each call between pods. */
  readonly #recent = Array.from<Account | undefined>({ length: RECENT_IDS });
  readonly #groups = new Map<string, AccountGroup>();
  /** Pods that have not yet been seen Ready. */
  readonly #starting = new Set<string>();
  readonly #gone = new Set<Account>();
  /** Accounts with exports that wait to be compared with spans. */
  readonly #comparing = new Set<Account>();
  #lastId = 0;
  #nowMs: UnixMs = 0;
  #hasDeltas = false;

  constructor(pods: Pods, readers: RequestConsumers) {
    this.#pods = pods;
    this.#readers = readers;
    this.callers = new Callers(pods, this.#groups);
  }

  apply(delta: PodChange): void {
    const { podUid } = delta;
    const [facts] = delta.kind === 'upsert' ? delta.containers : [];
    const wasStarting = this.#starting.delete(podUid) || delta.isNew;
    if (wasStarting && facts?.podReady === false) this.#starting.add(podUid);
    const account = this.#accounts.get(podUid);
    if (account === undefined) return;
    if (facts === undefined) {
      account.goneMs = this.#nowMs;
      this.#accounts.delete(podUid);
      this.#gone.add(account);
      return;
    }
    const hasMoved = groupKey(facts) !== groupKey(account.facts);
    if (hasMoved) this.#leave(account);
    account.facts = facts;
    account.firstReadyMs ??= readyMsOf(facts);
    account.isStarting = this.#starting.has(podUid);
    if (hasMoved) account.group = this.#groupOf(facts);
    account.group.accounts.add(account);
  }

  /** `undefined`: the pod has reported nothing. */
  find(podUid: string): Account | undefined {
    return this.#accounts.get(podUid);
  }

  groupOf(workloadUid: string): AccountGroup | undefined {
    return this.#groups.get(workloadUid);
  }

  groups(): Iterable<AccountGroup> {
    return this.#groups.values();
  }

  /** Whether a workload's pods have lately sent spans of requests, or have a metric that passes a test. */
  hasSource(workloadUid: string, test: (metric: MetricCounts) => boolean, nowMs: UnixMs): boolean {
    return this.#sourcesOf(workloadUid).some(
      (each) =>
        nowMs - each.spans.lastMs < TRACED_MS ||
        [...each.metrics()].some((metric) => metric.isFresh(nowMs) && test(metric)),
    );
  }

  /** Whether the latest requests of a workload are known only from a proxy. */
  isCountedByProxy(workloadUid: string): boolean {
    const last = { proxy: 0, own: 0 };
    for (const { spans, lastMetric } of this.#sourcesOf(workloadUid)) {
      const which = lastMetric?.isOfProxy ? 'proxy' : 'own';
      last[which] = Math.max(last[which], lastMetric?.lastMs ?? 0);
      last.own = Math.max(last.own, spans.lastMs);
    }
    return last.proxy > last.own;
  }

  withId(id: number): Account | undefined {
    const slot = id & (RECENT_IDS - 1);
    const recent = this.#recent[slot];
    if (recent?.id === id) return recent;
    const account = this.#byId.get(id);
    if (account !== undefined) this.#recent[slot] = account;
    return account;
  }

  /** Finds or opens the account of a pod; `null`: the API server has no such pod. */
  open(podUid: string | null): Account | null {
    if (podUid === null) return null;
    const known = this.#accounts.get(podUid);
    if (known !== undefined) return known;
    const [facts] = this.#pods.containersOf(podUid);
    if (facts === undefined) return null;
    this.#lastId = (this.#lastId % 0xffffffff) + 1;
    const account = new Account(this.#lastId, facts, this.#groupOf(facts), this.#readers);
    account.isStarting = this.#starting.has(podUid);
    account.group.accounts.add(account);
    this.#accounts.set(podUid, account);
    this.#byId.set(account.id, account);
    return account;
  }

  /** Classifies the requests of a point and their outcome; `none` for other metrics. */
  kindOfPoint(point: MetricPoint, podUid: string | null): MeasuredRequests {
    const account = podUid === null ? undefined : this.find(podUid);
    const read = readPoint(point, account ?? NO_POD);
    if (read === null || this.#repeats(point)) return NO_REQUESTS;
    const { route, outcome } = read;
    const store = account?.sources.get('requests')?.findMetric(programOf(point.series));
    const known = account?.group.routes.of(route) ?? new Route(route);
    const kind = kindOfPoint(read, known, store);
    return { kind, route, outcome, isFailed: hasFailed(read, kind) === true };
  }

  /** Classifies the requests of a stored series. `isError` is `null` if the series has no status. */
  classify(
    histogram: Histogram,
    podUid: string | null,
  ): { readonly kind: RequestKind; readonly isError: boolean | null } {
    const account = podUid === null ? undefined : this.find(podUid);
    const read = readHistogram(histogram, account ?? NO_POD);
    const stores = [...(account?.sources.get('requests')?.metrics() ?? [])];
    const probed = stores.find(({ onlyProbed }) => onlyProbed.has(read.route))?.onlyProbed;
    const kind = kindOfPoint(
      read,
      account?.group.routes.of(read.route) ?? new Route(read.route),
      probed && { onlyProbed: probed },
    );
    return { kind, isError: hasFailed(read, kind) };
  }

  /** Accounts grouped by workload, or by pod if it has none. Includes recently deleted pods. */
  workloads(): readonly (readonly Account[])[] {
    return [...this.#groups.values()].map(({ accounts }) => [...accounts]);
  }

  /** A workload's requests in the fully reported steps of the last five minutes, oldest first. */
  counts(workloadUid: string, nowMs: UnixMs): readonly CountedStep[] {
    const group = this.#groups.get(workloadUid);
    return group === undefined ? [] : countedSteps(group, nowMs);
  }

  /** A workload's request rate from the last exports of its metrics; 0 without a metric. */
  measuredPerSecond(workloadUid: string, nowMs: UnixMs): number {
    const group = this.#groups.get(workloadUid);
    return group === undefined ? 0 : measuredPerSecond(group, nowMs);
  }

  /** A workload's requests and errors by minute, as far as its pods and its callers have reported them. */
  minutes(workloadUid: string, nowMs: UnixMs): readonly RequestMinute[] {
    return requestMinutes(
      [...(this.#groups.get(workloadUid)?.accounts ?? [])],
      (fromMs, toMs) => this.callers.totals(workloadUid, fromMs, toMs, nowMs),
      nowMs,
    );
  }

  /** Counts the request histograms of a batch of metrics. */
  takePoints(points: readonly MetricPoint[], nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    const measured = points.filter(
      ({ kind, series }) =>
        (kind === 'distribution' || kind === 'baseline') && REQUEST_METRICS.has(series.quantity),
    );
    for (const [podUid, ofPod] of Map.groupBy(measured, ({ series }) =>
      this.#pods.podUid(series.claim),
    )) {
      const account = this.open(podUid);
      if (account === null) continue;
      const exports = Map.groupBy(ofPod, ({ series, timeMs }) =>
        [
          series.quantity === MESSAGE_METRIC,
          series.sender,
          programOf(series),
          Math.round(timeMs / 1_000),
        ].join(),
      );
      for (const each of exports.values()) this.#takeExport(account, each, nowMs);
    }
    if (this.#hasDeltas) this.#takeIdleExports(points, nowMs);
  }

  /**
   * Drops the points that count the same requests as another metric of their pod, and those that only the ledger keeps.
   * Call it after `takePoints`.
   */
  withoutRepeats(points: readonly MetricPoint[]): readonly MetricPoint[] {
    const repeats = (point: MetricPoint): boolean => point.series.isOfProxy || this.#repeats(point);
    return points.some(repeats) ? points.filter((point) => !repeats(point)) : points;
  }

  /** Compares sources and removes the accounts of deleted pods. Call it about once a second. */
  expire(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.callers.expire(nowMs);
    for (const account of this.#comparing) this.#compare(account, nowMs);
    for (const account of this.#gone) {
      if (Math.abs(nowMs - (account.goneMs ?? 0)) < KEPT_MS / 2) break;
      this.#gone.delete(account);
      this.#byId.delete(account.id);
      this.#recent[account.id & (RECENT_IDS - 1)] = undefined;
      this.#leave(account);
    }
  }

  #sourcesOf(workloadUid: string): readonly RequestSources[] {
    const accounts = [...(this.#groups.get(workloadUid)?.accounts ?? [])];
    return accounts.flatMap(({ sources }) => sources.get('requests') ?? []);
  }

  #repeats({ series }: MetricPoint): boolean {
    if (series.via === undefined || !REQUEST_METRICS.has(series.quantity)) return false;
    const sources = this.find(this.#pods.podUid(series.claim) ?? '')?.sources.get(familyOf(series));
    if (sources === undefined) return false;
    const store = sources.findMetric(programOf(series));
    return store === undefined || sources.repeats(store, this.#nowMs);
  }

  #takeExport(account: Account, points: readonly MetricPoint[], nowMs: UnixMs): void {
    const [first] = points;
    if (first === undefined) return;
    const sources = account.sourcesOf(familyOf(first.series), nowMs);
    const store = sources.metricOf(programOf(first.series), nowMs);
    if (store === null) return;
    store.via = first.series.via;
    store.isShare = first.series.isShare === true;
    store.isOfProxy = first.series.isOfProxy === true;
    store.isPolled = first.series.claim.polled !== undefined;
    // The scrape before the first usable one gave only a total: the pod served an unknown number of requests then.
    if (store.isPolled && store.isEmpty && first.kind === 'distribution')
      store.skippedMs = first.fromMs ?? store.skippedMs;
    this.#enter({ account, sources, store }, first, points, nowMs);
  }

  /** A sender of deltas omits unchanged series, so an export of its other metrics shows that no request came. */
  #takeIdleExports(points: readonly MetricPoint[], nowMs: UnixMs): void {
    const idle = new Map(points.map((point) => [point.series.sender, point]));
    for (const { series } of points)
      if (REQUEST_METRICS.has(series.quantity)) idle.delete(series.sender);
    for (const [sender, point] of idle) {
      const account = this.find(this.#pods.podUid(point.series.claim) ?? '');
      if (account === undefined) continue;
      for (const sources of account.sources.values()) {
        const store = [...sources.metrics()].find((each) => each.omitsIdleSeries(sender));
        if (store !== undefined) this.#enter({ account, sources, store }, point, [], nowMs);
      }
    }
  }

  #enter(
    { account, sources, store }: { account: Account; sources: RequestSources; store: MetricCounts },
    { series, timeMs: stampMs }: MetricPoint,
    points: readonly MetricPoint[],
    nowMs: UnixMs,
  ): void {
    const isDelta = points.some((point) => 'isDelta' in point);
    this.#hasDeltas ||= isDelta;
    const previousMs = store.noteExport(series.sender, stampMs, isDelta, nowMs);
    const exported = countExport(
      account,
      store,
      { process: series.sender, points, previousMs, stampMs },
      nowMs,
    );
    if (exported !== null) sources.take(store, exported, nowMs);
    this.#compare(account, nowMs);
  }

  #compare(account: Account, nowMs: UnixMs): void {
    const delayMs = account.clock.delayMs(nowMs);
    const waits = [...account.sources.values()].map((each) => each.compare(delayMs, nowMs));
    if (waits.includes(true)) this.#comparing.add(account);
    else this.#comparing.delete(account);
  }

  #groupOf(facts: ContainerFacts): AccountGroup {
    return this.#groups.getOrInsertComputed(groupKey(facts), () => new AccountGroup());
  }

  #leave(account: Account): void {
    account.group.accounts.delete(account);
    if (account.group.accounts.size === 0) this.#groups.delete(groupKey(account.facts));
  }
}

/** Preforked workers share a key and are summed; a proxy and the application behind it have different keys. */
export const programOf = ({
  claim: { container = '', serviceName = '' },
  via = '',
}: MetricSeries): string => `${container}/${serviceName}/${via}`;

const familyOf = ({ quantity }: MetricSeries): RequestFamily =>
  quantity === MESSAGE_METRIC ? 'messages' : 'requests';
