// SPDX-License-Identifier: Apache-2.0
/**
 * The memory samples of the containers that some trigger selects. Containers, bytes and samples per second are
 * bounded, and what is dropped is counted by reason.
 */

import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import {
  type Batch,
  type GaugePoint,
  type GaugeQuantity,
  RESOURCE_METRICS,
  type ResourceReading,
} from '../../base/domain/telemetry/telemetry.ts';
import { addDrops, type DropCounts, type DropReason } from '../core/drop-reason.ts';
import {
  type Identity,
  type PodChange,
  type PodDirectory,
  runStartMs,
} from '../core/pod-directory.ts';
import { ContainerWindow, type RateLimit } from './container-window.ts';
import { DroppedSamples } from './dropped-samples.ts';
import { GaugeSeries, retentionMs, type WindowSpecs } from './gauge-series.ts';
import type { ViewSource } from './live-view.ts';
import { NamespaceQuota } from './namespace-quota.ts';
import { ReadingHistory } from './resource-metrics.ts';

export interface StoreLimits {
  /** Containers with windows. */
  readonly maxContainers: number;
  /** For all windows together, each counted at its maximum size. */
  readonly maxWindowBytes: number;
  /** Samples of one container. */
  readonly rate: RateLimit;
  /** How far ahead of our clock a sample may be. */
  readonly futureToleranceMs: number;
}

export const DEFAULT_STORE_LIMITS: StoreLimits = {
  // Ten thousand, plus replacements during rollouts.
  maxContainers: 11_000,
  // One gauge for each of those containers, at a policy's default resolutions.
  maxWindowBytes: 266 * 1024 * 1024,
  rate: { samplesPerSecond: 50, burst: 8_192 },
  futureToleranceMs: 5_000,
};

/** After this long without a sample, a gauge counts as no longer sent. */
const SILENCE_MS = 180_000;

/** The windows of each selected container, by container key. */
export type Selection = ReadonlyMap<string, WindowSpecs>;

export interface StoreCounters {
  readonly accepted: number;
  readonly dropped: DropCounts;
  readonly containers: number;
  readonly reservedBytes: number;
}

type Admission =
  | { readonly key: string; readonly window: ContainerWindow; readonly facts: ContainerFacts }
  | DropReason;

const [RSS, UNRECLAIMABLE] = ['container.memory.rss', 'container.memory.unreclaimable'] as const;

/** One gauge of resident memory is enough. A database's shared buffers are no leak, so there it is RSS. */
const isRedundant = (point: GaugePoint, window: ContainerWindow, facts: ContainerFacts): boolean =>
  point.quantity === RSS
    ? point.timeMs - (window.gauge(UNRECLAIMABLE)?.newestSampleMs ?? -Infinity) <= SILENCE_MS
    : point.quantity === UNRECLAIMABLE && facts.sharedMemory === 'Buffers';

const isSame = (a: WindowSpecs, b: WindowSpecs): boolean => {
  if (a.size !== b.size) return false;
  for (const [resolutionMs, windowBuckets] of a) {
    if (b.get(resolutionMs) !== windowBuckets) return false;
  }
  return true;
};

export class WindowStore {
  /** Running total of samples. */
  accepted = 0;
  readonly #limits: StoreLimits;
  readonly #pods: PodDirectory;
  readonly #windows = new Map<string, ContainerWindow>();
  readonly #dropped: DropCounts = {};
  readonly #unused = new DroppedSamples();
  readonly #quota = new NamespaceQuota();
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
      else this.#windows.get(key)?.beginRun(nextMs);
    }
  }

  /** Drops the windows that are no longer selected, and resizes the others. */
  select(selection: Selection): void {
    this.#selection = selection;
    for (const [key, window] of this.#windows) {
      const specs = selection.get(key);
      if (specs === undefined) this.#forget(key);
      else if (!isSame(specs, window.specs)) this.#resize(key, window, specs);
    }
  }

  /** Never throws, whatever a sender writes. */
  ingest(batch: Batch, nowMs: UnixMs): DropCounts {
    const dropped: DropCounts = {};
    const identify = this.#identifier();
    const note = (outcome: DropReason | 'accepted'): void => {
      if (outcome === 'accepted') this.accepted += 1;
      else dropped[outcome] = (dropped[outcome] ?? 0) + 1;
    };
    let recorded: IdentityClaim | null = null;
    for (const point of batch.gauges) {
      const outcome = this.#takeGauge(point, identify, nowMs);
      note(outcome);
      // The points of one resource share their claim, so its drop reason is recorded once.
      if (outcome === 'accepted' || point.claim === recorded) continue;
      recorded = point.claim;
      const podUid = this.#pods.podReferredTo(recorded);
      if (podUid !== null) this.#unused.note(podUid, recorded, outcome);
    }
    for (const point of batch.rivals ?? []) note(this.#takeGauge(point, identify, nowMs));
    addDrops(this.#dropped, dropped);
    return dropped;
  }

  /**
   * Adds a memory reading from metrics.k8s.io, as the container's memory if no telemetry reports it. The reading counts
   * neither as accepted nor as dropped.
   */
  observe({ podUid, container, timeMs, bytes }: ResourceReading, nowMs: UnixMs): void {
    const window = this.#windows.get(containerKey(podUid, container));
    for (const [quantity, series] of window?.gauges() ?? []) {
      const isSent = quantity !== RESOURCE_METRICS && nowMs - series.newestSampleMs <= SILENCE_MS;
      if (!isSent || window === undefined) continue;
      window.readings ??= new ReadingHistory();
      window.readings.add({ timeMs, bytes });
      return;
    }
    const claim = { podUid, container };
    const point = { claim, quantity: RESOURCE_METRICS, timeMs, value: bytes } as const;
    this.#takeGauge(point, this.#identifier(), nowMs);
  }

  /** Whether no sample of a container has ever arrived, not even one that was dropped. */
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

  gauge(podUid: string, container: string, quantity: GaugeQuantity): GaugeSeries | undefined {
    return this.#windows.get(containerKey(podUid, container))?.gauge(quantity);
  }

  gauges(podUid: string, container: string): ReadonlyMap<GaugeQuantity, GaugeSeries> {
    return this.#windows.get(containerKey(podUid, container))?.gauges() ?? new Map();
  }

  /** The load of a container is that of its pod: a proxy and the application serve the same requests. */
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

  counters(): StoreCounters {
    return {
      accepted: this.accepted,
      dropped: { ...this.#dropped },
      containers: this.#windows.size,
      reservedBytes: this.#quota.bytes,
    };
  }

  #takeGauge(point: GaugePoint, identify: Identify, nowMs: UnixMs): DropReason | 'accepted' {
    if (!(point.value >= 0 && point.value < Number.POSITIVE_INFINITY)) return 'invalid';
    const admission = this.#admit(point.claim, point.timeMs, identify, nowMs);
    if (typeof admission === 'string') return admission;
    const { key, window, facts } = admission;
    if (!window.takeToken(this.#limits.rate, nowMs)) return 'rate';
    if (isRedundant(point, window, facts)) return 'accepted';
    if (point.quantity === UNRECLAIMABLE) this.#quota.add(key, -window.dropGauge(RSS));
    let series = window.gauge(point.quantity);
    const isCurrent = series === undefined || nowMs - point.timeMs <= SILENCE_MS;
    if (isCurrent && point.quantity !== RESOURCE_METRICS) {
      // Release the metrics.k8s.io fallback: it came first, and may have used up the quota.
      this.#quota.add(key, -window.dropGauge(RESOURCE_METRICS));
    }
    if (series === undefined) {
      if (!this.#reserve(key, GaugeSeries.maxBytes(window.specs))) return 'memory';
      series = window.addGauge(point.quantity);
    }
    return series.add(point.timeMs, point.value, point.sender, point.claim.isUnattributed);
  }

  /** The checks that both samples and request counts must pass. */
  #admit(claim: IdentityClaim, timeMs: UnixMs, identify: Identify, nowMs: UnixMs): Admission {
    if (!(timeMs > 0 && timeMs < Number.POSITIVE_INFINITY)) return 'invalid';
    const identity = identify(claim);
    if (identity.kind === 'refused') return identity.reason;
    const specs = this.#selection.get(identity.key);
    if (specs === undefined) return 'unselected';
    if (timeMs > nowMs + this.#limits.futureToleranceMs) return 'future';
    if (timeMs < runStartMs(identity.facts)) return 'before_start';
    if (timeMs < nowMs - retentionMs(specs)) return 'late';
    const { key, facts } = identity;
    const window = this.windowOf(key, facts.ref.pod.namespace, nowMs);
    return window === null ? 'capacity' : { key, window, facts };
  }

  /** Caches the last lookup, because the rows of one resource share their claim object. */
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

  /** Returns the window of a selected container, and opens it if the quota allows. */
  windowOf(key: string, namespace: string, nowMs: UnixMs): ContainerWindow | null {
    const specs = this.#selection.get(key);
    if (specs === undefined) return null;
    return this.#windows.get(key) ?? this.#open(key, namespace, specs, nowMs);
  }

  #open(key: string, namespace: string, specs: WindowSpecs, nowMs: UnixMs): ContainerWindow | null {
    if (this.#windows.size >= this.#limits.maxContainers) {
      const evicted = this.#quota.evictionToOpen(namespace);
      if (evicted === undefined) return null;
      this.#forget(evicted);
    }
    this.#quota.open(key, namespace);
    const window = new ContainerWindow(specs, this.#limits.rate, nowMs);
    this.#windows.set(key, window);
    return window;
  }

  #reserve(key: string, bytes: number): boolean {
    while (this.#quota.bytes + bytes > this.#limits.maxWindowBytes) {
      const evicted = this.#quota.evictionToGrow(key, bytes);
      if (evicted === undefined) return false;
      this.#forget(evicted);
    }
    this.#quota.add(key, bytes);
    return true;
  }

  #forget(key: string): void {
    const window = this.#windows.get(key);
    if (window === undefined) return;
    this.#quota.close(key, window.reservedBytes());
    this.#windows.delete(key);
  }

  #resize(key: string, window: ContainerWindow, specs: WindowSpecs): void {
    const before = window.reservedBytes();
    window.adopt(specs);
    this.#quota.add(key, window.reservedBytes() - before);
    if (this.#reserve(key, 0)) return;
    // The window has grown past the limit. Losing its data is better than unbounded memory.
    this.#forget(key);
    addDrops(this.#dropped, { memory: 1 });
  }
}

type Identify = (claim: IdentityClaim) => Identity;
