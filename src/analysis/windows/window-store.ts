// SPDX-License-Identifier: Apache-2.0
/**
 * The memory samples of the containers that some trigger selects. Containers, bytes and samples per second are
 * bounded, and what is dropped is counted by reason.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import { containerKey } from '../../base/domain/entity.ts';
import type { IdentityClaim } from '../../base/domain/identity-claim.ts';
import {
  type Batch,
  type GaugePoint,
  type GaugeQuantity,
  RESOURCE_METRICS,
  type ResourceReading,
} from '../../base/domain/telemetry.ts';
import { addDrops, type DropCounts, type DropReason } from '../core/drop-reason.ts';
import {
  type Identity,
  lifeStartMs,
  type PodChange,
  type PodDirectory,
} from '../core/pod-directory.ts';
import { ContainerWindow, type RateLimit } from './container-window.ts';
import { UnusedFigures } from './dropped-samples.ts';
import { GaugeSeries, retentionMs, type WindowSpecs } from './gauge-series.ts';
import type { ViewSource } from './live-view.ts';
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

/** The containers that have windows, by key, and how long those are. */
export type Selection = ReadonlyMap<string, WindowSpecs>;

/** Running totals, and what is held now. */
export interface StoreCounters {
  readonly accepted: number;
  readonly dropped: DropCounts;
  readonly containers: number;
  readonly reservedBytes: number;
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
export class WindowStore {
  /** Samples so far. */
  accepted = 0;
  readonly #limits: StoreLimits;
  readonly #pods: PodDirectory;
  readonly #windows = new Map<string, ContainerWindow>();
  readonly #dropped: DropCounts = {};
  readonly #unused = new UnusedFigures();
  readonly #shares = new WindowShares();
  #selection: Selection = new Map();

  constructor(pods: PodDirectory, limits: StoreLimits = DEFAULT_STORE_LIMITS) {
    this.#pods = pods;
    this.#limits = limits;
  }

  /** The window of a restarted container starts empty. */
  apply({ kind, podUid, ended }: PodChange): void {
    if (kind === 'delete') this.#unused.forget(podUid);
    for (const { key, nextMs } of ended) {
      if (nextMs === null) this.#forget(key);
      else this.#windows.get(key)?.beginLife(nextMs);
    }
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
  ingest(batch: Batch, nowMs: UnixMs): DropCounts {
    const dropped: DropCounts = {};
    const identify = this.#identifier();
    const note = (fate: DropReason | 'accepted'): void => {
      if (fate === 'accepted') this.accepted += 1;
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
    addDrops(this.#dropped, dropped);
    return dropped;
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

  /** True when nothing was ever heard of a container, not even what could not be used. */
  isSilent({ key, podUid }: { readonly key: string; readonly podUid: string }): boolean {
    return !this.#windows.has(key) && this.#unused.of(podUid) === undefined;
  }

  /** Leaves out the containers that the API server no longer has. */
  sources(refs: readonly { podUid: string; container: string }[]): readonly ViewSource[] {
    return refs.flatMap(({ podUid, container }) => {
      const facts = this.#pods.facts(podUid, container);
      if (facts === null) return [];
      const window = this.#windows.get(containerKey(podUid, container));
      return [{ facts, window, unused: this.#unused.of(podUid) }];
    });
  }

  /** Returns a gauge with at least one sample, or `undefined`. */
  gauge(podUid: string, container: string, quantity: GaugeQuantity): GaugeSeries | undefined {
    return this.#windows.get(containerKey(podUid, container))?.gauge(quantity);
  }

  /** Returns all gauges of a container; empty when it has no window. */
  gauges(podUid: string, container: string): ReadonlyMap<GaugeQuantity, GaugeSeries> {
    return this.#windows.get(containerKey(podUid, container))?.gauges() ?? new Map();
  }

  /** The load of a container is that of its pod: a proxy and the program serve the same requests. */
  loadOf(podUid: string, nowMs: UnixMs): ((timeMs: UnixMs, requests: number) => void) | null {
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

  forgetLoad(podUid: string): void {
    for (const { ref } of this.#pods.containersOf(podUid))
      this.#windows.get(containerKey(podUid, ref.container))?.forgetLoad();
  }

  /** Returns the running totals. */
  counters(): StoreCounters {
    return {
      accepted: this.accepted,
      dropped: { ...this.#dropped },
      containers: this.#windows.size,
      reservedBytes: this.#shares.bytes,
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
