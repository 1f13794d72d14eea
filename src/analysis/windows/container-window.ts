// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GaugeQuantity } from '../../base/domain/telemetry/telemetry.ts';
import { GaugeSeries, type WindowSpecs } from './gauge-series.ts';
import { RequestRing } from './request-ring.ts';
import type { ReadingHistory } from './resource-metrics.ts';
import type { RestoredBuckets } from './restored-buckets.ts';

/** A token bucket for the samples of one container, so that a flood affects no other container. */
export interface RateLimit {
  readonly samplesPerSecond: number;
  /** How many may arrive at once, as in a replay after an outage. */
  readonly burst: number;
}

const NO_REQUESTS: ReadonlyMap<number, RequestRing> = new Map();

/** The memory samples and request counts of one container run. */
export class ContainerWindow {
  /** What a previous operator process saved of this container run. */
  restored: RestoredBuckets | null = null;
  /** From metrics.k8s.io, while telemetry reports the memory too. */
  readings: ReadingHistory | null = null;
  /** When its memory was last expected to reach the limit; `null`: it does not grow. */
  fullAtMs: UnixMs | null = null;
  #specs: WindowSpecs;
  readonly #gauges = new Map<GaugeQuantity, GaugeSeries>();
  #requests = NO_REQUESTS;
  /** Time of the newest increment; `null`: none yet. */
  #countedUntilMs: UnixMs | null = null;
  #tokens: number;
  #refilledAtMs: UnixMs;
  #floodedMs: UnixMs | null = null;

  constructor(specs: WindowSpecs, limit: RateLimit, nowMs: UnixMs) {
    this.#specs = specs;
    this.#tokens = limit.burst;
    this.#refilledAtMs = nowMs;
  }

  get specs(): WindowSpecs {
    return this.#specs;
  }

  /** When the rate limit last dropped samples; `null`: never. */
  get floodedMs(): UnixMs | null {
    return this.#floodedMs;
  }

  /** Takes one token; false: the container has sent too many samples. */
  takeToken(limit: RateLimit, nowMs: UnixMs): boolean {
    const elapsedMs = nowMs - this.#refilledAtMs;
    if (elapsedMs !== 0) {
      // A clock that was set back must neither refill nor freeze the bucket.
      const refill = Math.max(0, elapsedMs) * (limit.samplesPerSecond / 1_000);
      this.#tokens = Math.min(limit.burst, this.#tokens + refill);
      this.#refilledAtMs = nowMs;
    }
    if (this.#tokens < 1) {
      this.#floodedMs = nowMs;
      return false;
    }
    this.#tokens -= 1;
    return true;
  }

  /** `undefined`: no sample of the quantity was ever accepted. */
  gauge(quantity: GaugeQuantity): GaugeSeries | undefined {
    return this.#gauges.get(quantity);
  }

  /** The caller must have reserved {@link GaugeSeries.maxBytes}. */
  addGauge(quantity: GaugeQuantity): GaugeSeries {
    const series = new GaugeSeries(this.#specs);
    this.#gauges.set(quantity, series);
    return series;
  }

  /** Returns the bytes that were reserved for the gauge. */
  dropGauge(quantity: GaugeQuantity): number {
    return this.#gauges.delete(quantity) ? GaugeSeries.maxBytes(this.#specs) : 0;
  }

  gauges(): ReadonlyMap<GaugeQuantity, GaugeSeries> {
    return this.#gauges;
  }

  get countsRequests(): boolean {
    return this.#requests.size > 0;
  }

  /** Adds the missing request rings. The caller must have reserved {@link requestBytes}. */
  addRequests(): void {
    this.#requests = new Map(
      [...this.#specs].map(([resolutionMs, windowBuckets]) => {
        const ring = this.#requests.get(resolutionMs);
        const isKept = ring?.windowBuckets === windowBuckets;
        return [resolutionMs, isKept ? ring : new RequestRing({ resolutionMs, windowBuckets })];
      }),
    );
  }

  /** Adds requests at every resolution, or at none if they are too late for one. */
  addLoad(timeMs: UnixMs, requests: number): void {
    for (const ring of this.#requests.values()) if (!ring.admits(timeMs)) return;
    for (const ring of this.#requests.values()) ring.add(timeMs, requests, this.#countedUntilMs);
    this.#countedUntilMs = Math.max(this.#countedUntilMs ?? timeMs, timeMs);
  }

  /** Forgets the requests before a time; by default all. */
  forgetLoad(beforeMs: UnixMs = Number.POSITIVE_INFINITY): void {
    for (const ring of this.#requests.values()) ring.dropBefore(beforeMs);
    this.#countedUntilMs = null;
  }

  /** `undefined`: no requests were ever reported. */
  requests(resolutionMs: number): RequestRing | undefined {
    return this.#requests.get(resolutionMs);
  }

  static requestBytes(specs: WindowSpecs): number {
    let bytes = 0;
    for (const windowBuckets of specs.values()) bytes += RequestRing.maxBytes(windowBuckets);
    return bytes;
  }

  /** Drops everything before the start of a new container run. */
  beginRun(startMs: UnixMs): void {
    this.restored = null;
    this.readings = null;
    this.fullAtMs = null;
    for (const series of this.#gauges.values()) series.beginRun(startMs);
    this.forgetLoad(startMs);
  }

  /** Switches to other window lengths, and keeps the windows that do not change. */
  adopt(specs: WindowSpecs): void {
    this.#specs = specs;
    for (const series of this.#gauges.values()) series.adopt(specs);
    if (this.countsRequests) this.addRequests();
  }

  reservedBytes(): number {
    const requests = this.countsRequests ? ContainerWindow.requestBytes(this.#specs) : 0;
    return this.#gauges.size * GaugeSeries.maxBytes(this.#specs) + requests;
  }
}
