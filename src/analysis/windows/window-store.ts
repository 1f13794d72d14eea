// SPDX-License-Identifier: Apache-2.0
/**
 * The write side of knowledge: what telemetry has said about the containers that some policy
 * selects, checked against what the API server says of them.
 *
 * Nothing here grows with what is sent: containers, memory and samples per second are bounded, and
 * what is dropped is counted by reason. It reads no clock; `nowMs` comes with every call.
 */

import type { UnixMs } from '../../domain/clock.ts';
import { type ContainerFacts, containerKey, type ObjectDelta } from '../../domain/entity.ts';
import type { IdentityClaim } from '../../domain/identity-claim.ts';
import {
  type Batch,
  type GaugePoint,
  type GaugeQuantity,
  RESOURCE_METRICS,
  type ResourceReading,
} from '../../domain/telemetry.ts';
import { ClusterFilter } from '../clusters/cluster-filter.ts';
import { ContestedFields } from '../concurrency/livelock/contested-fields.ts';
import {
  ConcurrencyBook,
  type ConcurrencyOptions,
} from '../concurrency/observation/observation-store.ts';
import { ReplicaLags } from '../concurrency/stale-read/replica-lags.ts';
import { WaitBook } from '../concurrency/waits/wait-store.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import { addDrops, type DropCounts, type DropReason } from '../core/drop-reason.ts';
import { type Identity, PodDirectory } from '../core/pod-directory.ts';
import type { KnowledgeView, WorkloadTelemetry } from '../core/view.ts';
import { containerEntity, podEntity } from '../metrics/entity.ts';
import type { Speaker } from '../metrics/measure.ts';
import type { MetricDrops } from '../metrics/metric-drops.ts';
import {
  DEFAULT_METRIC_LIMITS,
  type MetricLimits,
  MetricStore,
  type MetricStoreCounters,
} from '../metrics/metric-store.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { podLevels } from '../metrics/pod-levels.ts';
import { PolledBook } from '../polled/polled-store.ts';
import { QueueBook } from '../queues/queue-store.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { LogPatterns } from '../signals/logs/log-patterns.ts';
import { WorkloadBook } from '../workloads/workload-store.ts';
import { ContainerWindow, lifeStartMs, type RateLimit } from './container-window.ts';
import { UnusedFigures } from './dropped-samples.ts';
import { GaugeSeries, retentionMs, type WindowSpecs } from './gauge-series.ts';
import { LiveView, type ViewSource } from './live-view.ts';
import { WindowShares } from './namespace-quota.ts';

/** What the store may hold and take. */
export interface StoreLimits {
  /** Containers with windows. */
  readonly maxContainers: number;
  /** Bytes that all windows together may come to hold, counted at their largest. */
  readonly maxWindowBytes: number;
  /** Samples of one container. */
  readonly rate: RateLimit;
  /** How far ahead of our clock a sample may be. */
  readonly futureToleranceMs: number;
  /** Bounds of the canonical metrics; {@link DEFAULT_METRIC_LIMITS} when missing. */
  readonly metrics?: MetricLimits;
}

/** Limits that hold unless the configuration says otherwise. */
export const DEFAULT_STORE_LIMITS: StoreLimits = {
  // Ten thousand, and those that replace some of them.
  maxContainers: 11_000,
  // One gauge of each of so many containers, at the resolutions that a policy without times asks for.
  maxWindowBytes: 266 * 1024 * 1024,
  rate: { samplesPerSecond: 50, burst: 8_192 },
  futureToleranceMs: 5_000,
};

/** Nobody sends what did not come for so long. */
const SILENCE_MS = 180_000;

/** What became of one batch: every row is accepted, or dropped for one reason. */
export interface IngestResult {
  readonly accepted: number;
  readonly dropped: DropCounts;
}

/** The containers that have windows, by key, and how long those are. */
export type Selection = ReadonlyMap<string, WindowSpecs>;

/** Running totals, and what is held now. */
export interface StoreCounters {
  readonly accepted: number;
  readonly dropped: DropCounts;
  readonly pods: number;
  readonly containers: number;
  readonly reservedBytes: number;
  readonly metrics: MetricStoreCounters;
}

type Admission = { readonly key: string; readonly window: ContainerWindow } | DropReason;

const isSame = (a: WindowSpecs, b: WindowSpecs): boolean => {
  if (a.size !== b.size) return false;
  for (const [resolutionMs, windowBuckets] of a) {
    if (b.get(resolutionMs) !== windowBuckets) return false;
  }
  return true;
};

/** Holds the windows of the selected containers. */
export class KnowledgeStore {
  readonly #limits: StoreLimits;
  readonly #pods = new PodDirectory();
  readonly #windows = new Map<string, ContainerWindow>();
  readonly #dropped: DropCounts = {};
  readonly #unused = new UnusedFigures();
  readonly #metrics: MetricStore;
  /** What metrics and counts of logs say of all entities. */
  readonly metrics: MetricView;
  readonly logs = new LogPatterns();
  readonly contested = new ContestedFields();
  readonly clusters = new ClusterFilter(this.#pods);
  readonly polled = new PolledBook();
  readonly workloads = new WorkloadBook();
  readonly requests = new RequestLedger(this.#pods, {
    trafficOf: (podUid) => this.workloads.trafficOf(podUid),
    loadOf: (podUid, nowMs) => this.#loadOf(podUid, nowMs),
    forgetLoad: (podUid) => {
      for (const { ref } of this.#pods.containersOf(podUid))
        this.#windows.get(containerKey(podUid, ref.container))?.forgetLoad();
    },
  });
  readonly queues = new QueueBook(this.#pods);
  readonly concurrency: ConcurrencyBook;
  readonly waits: WaitBook = new WaitBook(this);
  readonly replicas = new ReplicaLags(this.#pods);
  #selection: Selection = new Map();
  #objectChanges = 0;
  #accepted = 0;
  #kept = 0;
  readonly #shares = new WindowShares();

  constructor(limits: StoreLimits = DEFAULT_STORE_LIMITS, options: ConcurrencyOptions = {}) {
    this.concurrency = new ConcurrencyBook(this.#pods, { ...options, requests: this.requests });
    this.#limits = limits;
    this.#metrics = new MetricStore(limits.metrics ?? DEFAULT_METRIC_LIMITS);
    this.metrics = new MetricView(this.#metrics);
  }

  /**
   * Applies changes of pods. Windows of containers that are gone go; those of a restarted container
   * begin anew.
   * @returns the keys of containers whose life ended
   */
  applyObjects(deltas: readonly ObjectDelta[]): readonly string[] {
    const ended: string[] = [];
    if (deltas.length > 0) {
      this.#metrics.objectsChanged();
      this.workloads.apply(deltas);
      this.#objectChanges += 1;
    }
    for (const delta of deltas) {
      this.requests.apply(delta);
      this.concurrency.apply(delta);
      if (delta.kind === 'delete') {
        this.#metrics.forget(podEntity(delta.podUid));
        this.#unused.forget(delta.podUid);
      }
      for (const { key, before, now } of this.#pods.apply(delta)) {
        if (before === null) continue;
        if (now === null) {
          this.#forget(key);
          this.#metrics.forget(`container/${key}`);
        } else if (!this.#beginsAnew(key, before, now)) continue;
        ended.push(key);
      }
    }
    return ended;
  }

  /** Replaces the selection: windows that are no longer wanted go, others keep what stays the same. */
  select(selection: Selection): void {
    this.#selection = selection;
    for (const [key, window] of this.#windows) {
      const specs = selection.get(key);
      if (specs === undefined) this.#forget(key);
      else if (!isSame(specs, window.specs)) this.#resize(key, window, specs);
    }
  }

  /** Takes a batch in, row by row; never throws on what a sender can write. */
  ingest(batch: Batch, nowMs: UnixMs): IngestResult {
    const dropped: DropCounts = {};
    let accepted = 0;
    const identify = this.#identifier();
    const note = (fate: DropReason | 'accepted'): void => {
      if (fate === 'accepted') accepted += 1;
      else dropped[fate] = (dropped[fate] ?? 0) + 1;
    };
    let told: IdentityClaim | null = null;
    for (const point of batch.gauges) {
      const fate = this.#takeGauge(point, identify, nowMs);
      note(fate);
      // Points of one resource share their claim: what is wrong with it is looked up once.
      if (fate === 'accepted' || point.claim === told) continue;
      told = point.claim;
      const podUid = this.#pods.podMeant(told);
      if (podUid !== null) this.#unused.note(podUid, told, fate);
    }
    for (const point of batch.rivals ?? []) note(this.#takeGauge(point, identify, nowMs));
    this.#accepted += accepted;
    addDrops(this.#dropped, dropped);
    const before = this.#metrics.accepted;
    if (batch.metrics !== undefined) {
      const arrival = { nowMs, areMetrics: batch.signal === 'metrics' };
      if (arrival.areMetrics) this.requests.takePoints(batch.metrics, nowMs);
      const points = this.requests.withoutRepeats(batch.metrics);
      addDrops(dropped, reported(this.#metrics.take(points, this.#pods, arrival)));
      this.replicas.take(batch.metrics, nowMs);
      this.workloads.take(batch.metrics, this.#pods, nowMs);
    }
    // A point may be kept as a sample of a window and as a point of a series: it is one item.
    const kept = Math.max(accepted, this.#metrics.accepted - before);
    this.#kept += Math.min(batch.items, kept);
    return { accepted, dropped };
  }

  /**
   * Takes in what metrics.k8s.io says of a container's memory, unless somebody sends it. It counts neither as
   * accepted nor as dropped: nobody sent it.
   */
  observe({ podUid, container, timeMs, bytes }: ResourceReading, nowMs: UnixMs): void {
    for (const [quantity, series] of this.gauges(podUid, container)) {
      const isSent = quantity !== RESOURCE_METRICS && nowMs - series.newestSampleMs <= SILENCE_MS;
      if (isSent) return;
    }
    const claim = { podUid, container };
    const point = { claim, quantity: RESOURCE_METRICS, timeMs, value: bytes } as const;
    this.#takeGauge(point, this.#identifier(), nowMs);
  }

  /** True when a claim names a container that the API server has, and its sender may speak for. */
  isContainer(claim: IdentityClaim): boolean {
    return this.#pods.identify(claim).kind === 'container';
  }

  /** Finds the pod that a claim speaks for; `null`: the claim does not stand. */
  podUid(claim: IdentityClaim): string | null {
    return this.#pods.podUid(claim);
  }

  /** True when the API server has the pod that a claim names, or had it lately. */
  hasHad(claim: IdentityClaim): boolean {
    return this.#pods.hasHad(claim);
  }

  /** Returns facts of a container, or `null` when the API server has no such one. */
  facts(podUid: string, container: string): ContainerFacts | null {
    return this.#pods.facts(podUid, container);
  }

  /** The containers of a pod; none: the API server does not have it. */
  containersOf(podUid: string): readonly ContainerFacts[] {
    return this.#pods.containersOf(podUid);
  }

  /** Finds the pods of a workload. */
  podsOf(workload: Parameters<PodDirectory['podsOf']>[0]): readonly string[] {
    return this.#pods.podsOf(workload);
  }

  /** Says where the telemetry of some pods is kept; one that the API server does not have has none. */
  speakers(podUids: readonly string[], nowMs: UnixMs): readonly Speaker[] {
    return podUids.flatMap((podUid) => {
      const containers = this.#pods.containersOf(podUid);
      const [first] = containers;
      if (first === undefined) return [];
      const own = containers.map(({ ref }) => containerEntity(podUid, ref.container));
      return [
        {
          podUid,
          entities: [podEntity(podUid), ...own],
          isReady: first.podReady,
          isYoung: nowMs - first.podCreatedAtMs < SILENCE_MS,
        },
      ];
    });
  }

  /** A number that changes whenever {@link facts} may. */
  get objectChanges(): number {
    return this.#objectChanges;
  }

  /** True when nothing was ever heard of a container, not even what could not be used. */
  isSilent({ key, podUid }: { readonly key: string; readonly podUid: string }): boolean {
    return !this.#windows.has(key) && this.#unused.of(podUid) === undefined;
  }

  /** Returns a view of some containers by the first of some windows, valid until the store changes. */
  view(
    refs: readonly { podUid: string; container: string }[],
    ...specs: readonly [WindowSpec, ...WindowSpec[]]
  ): KnowledgeView {
    const sources = refs.flatMap(({ podUid, container }) => {
      const facts = this.#pods.facts(podUid, container);
      if (facts === null) return [];
      const window = this.#windows.get(containerKey(podUid, container));
      return [{ facts, window, unused: this.#unused.of(podUid) }];
    });
    return new LiveView(specs, sources, this.#workloadOf(sources));
  }

  #workloadOf(sources: readonly ViewSource[]): WorkloadTelemetry | undefined {
    const workload = sources[0]?.facts.ref.workload;
    if (!workload) return undefined;
    const { uid } = workload;
    const { workloads } = this;
    return {
      rollout: workloads.rolloutOf(uid),
      logs: this.logs.ofWorkloads.get(uid) ?? null,
      served: (nowMs) => workloads.read(uid, 'served', nowMs).served(nowMs),
      warmAtMs: (nowMs) => workloads.read(uid, 'served', nowMs).warmUps.lastMs,
      counts: (nowMs) => this.requests.counts(uid, nowMs),
      measuredPerSecond: (nowMs) => this.requests.measuredPerSecond(uid, nowMs),
      statements: (nowMs) => workloads.read(uid, 'statements', nowMs).statements(nowMs),
      consumptions: (nowMs) => this.queues.read(workload, nowMs),
      concurrency: (nowMs) => this.concurrency.read(workload, nowMs),
      waits: (nowMs) => this.waits.read(workload.namespace, nowMs),
      contestedFields: () => this.contested.of(uid),
      clocks: this.concurrency.clocks,
      polled: this.polled.of(workload),
      replicas: (nowMs) => this.replicas.read(workload.namespace, nowMs),
      levels: (quantity, nowMs) =>
        podLevels(this.#metrics, this.metrics, sources, { quantity, nowMs }),
    };
  }

  /** Returns a gauge with at least one sample, or `undefined`. */
  gauge(podUid: string, container: string, quantity: GaugeQuantity): GaugeSeries | undefined {
    return this.#windows.get(containerKey(podUid, container))?.gauge(quantity);
  }

  /** Returns all gauges of a container; empty when it has no window. */
  gauges(podUid: string, container: string): ReadonlyMap<GaugeQuantity, GaugeSeries> {
    return this.#windows.get(containerKey(podUid, container))?.gauges() ?? new Map();
  }

  /** Items of which something entered a window or a series so far. */
  get accepted(): number {
    return this.#kept;
  }

  /** Returns the running totals. */
  counters(): StoreCounters {
    return {
      accepted: this.#accepted,
      dropped: { ...this.#dropped },
      pods: this.#pods.size,
      containers: this.#windows.size,
      reservedBytes: this.#shares.bytes,
      metrics: this.#metrics.counters(),
    };
  }

  #takeGauge(point: GaugePoint, identify: Identify, nowMs: UnixMs): DropReason | 'accepted' {
    if (!(point.value >= 0 && point.value < Number.POSITIVE_INFINITY)) return 'invalid';
    const admission = this.#admit(point.claim, point.timeMs, identify, nowMs);
    if (typeof admission === 'string') return admission;
    const { key, window } = admission;
    if (!window.takeToken(this.#limits.rate, nowMs)) return 'rate';
    let series = window.gauge(point.quantity);
    const isNews = series === undefined || nowMs - point.timeMs <= SILENCE_MS;
    if (isNews && point.quantity !== RESOURCE_METRICS) {
      // What stood in for telemetry gives its room back: it came first, and may have taken all there is.
      this.#shares.add(key, -window.dropGauge(RESOURCE_METRICS));
    }
    if (series === undefined) {
      if (!this.#reserve(key, GaugeSeries.maxBytes(window.specs))) return 'memory';
      series = window.addGauge(point.quantity);
    }
    return series.add(point.timeMs, point.value, point.sender);
  }

  /** The load of a container is that of its pod: a proxy and the program serve the same requests. */
  #loadOf(podUid: string, nowMs: UnixMs): ((timeMs: UnixMs, requests: number) => void) | null {
    if (this.#selection.size === 0) return null;
    const claims = this.#pods
      .containersOf(podUid)
      .map(({ ref: { container } }) => ({ podUid, container }))
      .filter(({ container }) => this.#selection.has(containerKey(podUid, container)));
    if (claims.length === 0) return null;
    const identify = this.#identifier();
    return (timeMs, requests) => {
      for (const claim of claims) {
        const admission = this.#admit(claim, timeMs, identify, nowMs);
        if (typeof admission === 'string') continue;
        const { key, window } = admission;
        if (!window.countsRequests) {
          if (!this.#reserve(key, ContainerWindow.requestBytes(window.specs))) continue;
          window.addRequests();
        }
        window.addLoad(timeMs, Math.max(0, requests));
      }
    };
  }

  /** Everything that must hold before a row of either kind may touch a window. */
  #admit(claim: IdentityClaim, timeMs: UnixMs, identify: Identify, nowMs: UnixMs): Admission {
    if (!(timeMs > 0 && timeMs < Number.POSITIVE_INFINITY)) return 'invalid';
    const identity = identify(claim);
    if (identity.kind === 'refused') return identity.reason;
    const specs = this.#selection.get(identity.key);
    if (specs === undefined) return 'unselected';
    if (timeMs > nowMs + this.#limits.futureToleranceMs) return 'future';
    if (timeMs < lifeStartMs(identity.facts)) return 'before_start';
    if (timeMs < nowMs - retentionMs(specs)) return 'late';
    const { key, facts } = identity;
    const window = this.windowOf(key, facts.ref.pod.namespace, nowMs);
    return window === null ? 'capacity' : { key, window };
  }

  /** Rows of one resource share their claim object: it is looked up once. */
  #identifier(): Identify {
    let claim: IdentityClaim | null = null;
    let identity: Identity = { kind: 'refused', reason: 'no_identity' };
    return (next) => {
      if (next !== claim) {
        claim = next;
        identity = this.#pods.identify(next);
      }
      return identity;
    };
  }

  get windows(): ReadonlyMap<string, ContainerWindow> {
    return this.#windows;
  }

  /** Returns the window of a selected container, which is opened if there is room. */
  windowOf(key: string, namespace: string, nowMs: UnixMs): ContainerWindow | null {
    const specs = this.#selection.get(key);
    if (specs === undefined) return null;
    return this.#windows.get(key) ?? this.#open(key, namespace, specs, nowMs);
  }

  #open(key: string, namespace: string, specs: WindowSpecs, nowMs: UnixMs): ContainerWindow | null {
    if (this.#windows.size >= this.#limits.maxContainers) {
      const evicted = this.#shares.toMakeRoomIn(namespace);
      if (evicted === undefined) return null;
      this.#forget(evicted);
    }
    this.#shares.open(key, namespace);
    const window = new ContainerWindow(specs, this.#limits.rate, nowMs);
    this.#windows.set(key, window);
    return window;
  }

  #reserve(key: string, bytes: number): boolean {
    while (this.#shares.bytes + bytes > this.#limits.maxWindowBytes) {
      const evicted = this.#shares.toMakeRoomFor(key, bytes);
      if (evicted === undefined) return false;
      this.#forget(evicted);
    }
    this.#shares.add(key, bytes);
    return true;
  }

  #forget(key: string): void {
    const window = this.#windows.get(key);
    if (window === undefined) return;
    this.#shares.close(key, window.reservedBytes());
    this.#windows.delete(key);
  }

  #beginsAnew(key: string, before: ContainerFacts, now: ContainerFacts): boolean {
    const startMs = lifeStartMs(now);
    if (now.restartCount === before.restartCount && startMs <= lifeStartMs(before)) return false;
    this.#windows.get(key)?.beginLife(startMs);
    const { pod, container } = now.ref;
    this.#metrics.beginLife(containerEntity(pod.uid, container), startMs);
    return true;
  }

  #resize(key: string, window: ContainerWindow, specs: WindowSpecs): void {
    const before = window.reservedBytes();
    window.adopt(specs);
    this.#shares.add(key, window.reservedBytes() - before);
    if (this.#reserve(key, 0)) return;
    // It has grown past the limit: better unknown than unbounded.
    this.#forget(key);
    addDrops(this.#dropped, { memory: 1 });
  }
}

type Identify = (claim: IdentityClaim) => Identity;

/** The drops of canonical points that a sender can do something about. */
const reported = ({ cardinality, memory, capacity }: MetricDrops): DropCounts => ({
  ...(cardinality !== undefined && { cardinality }),
  ...(memory !== undefined && { memory }),
  ...(capacity !== undefined && { capacity }),
});
