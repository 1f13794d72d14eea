// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which share of its traces each namespace gets into the one buffer. When that is full, the namespaces that hold
 * the most are sampled. All sample by the same hash of the trace id, and a caller is sampled at least as much as its
 * callees, so no collected request lacks the spans below it.
 *
 * Following a span costs several times as much as counting it. That is worth it for seeing every trace, but not for a
 * larger sample, so the sampled namespaces together get only a part of the buffer.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** A share stays for this long before it rises, and then the traces that it began with are whole. */
const STEADY_MS = 20_000;
/** How long a namespace, and a call between two, is remembered. */
const KEPT_MS = 3_600_000;

/** The part of the buffer for the tenants whose own volume is too high. */
const SAMPLED_PART = 1 / 5;
/** Making room takes a pass over the buffer, so small tenants are halved together until they make up this part. */
const HALVED_PART = 1 / 8;
/** Sampling ends only if this many times a tenant's traces would fit, so that it does not flap. */
const HEADROOM = 1.2;

/** The sampling of one tenant. */
export interface Sampler {
  /** Its spans and lines in the buffer. */
  held: number;
  /** The most that it would have held without sampling, since its share was last reviewed. */
  demand: number;
  /** The share of traces that its own volume allows. */
  allowed: number;
  /** The share that is collected: the lowest that it or its callees allow. */
  collected: number;
  /** The share that has been collected long enough for its traces to be whole. */
  share: number;
  changedMs: UnixMs;
  seenMs: UnixMs;
  /** When each other tenant last called it. */
  readonly callers: Map<Sampler, UnixMs>;
}

export class Samplers {
  readonly #capacity: number;
  readonly #all = new Map<string, Sampler>();
  #held = 0;
  #heldBySampled = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get isFull(): boolean {
    return this.#held >= this.#capacity || this.#heldBySampled >= SAMPLED_PART * this.#capacity;
  }

  /** Counts spans and lines that enter the buffer, or leave it if negative. */
  hold(sampler: Sampler, count: number): void {
    sampler.held += count;
    this.#held += count;
    if (sampler.allowed < 1) this.#heldBySampled += count;
  }

  /** The lowest of all tenants. */
  get share(): number {
    return [...this.#all.values()].reduce((least, { share }) => Math.min(least, share), 1);
  }

  /** The names of the tenants of which some traces are left out. */
  sampled(): readonly string[] {
    return [...this.#all].flatMap(([name, { share }]) => (share < 1 ? name : []));
  }

  /** Finds or creates the sampler of a tenant. */
  of(name: string, nowMs: UnixMs): Sampler {
    let sampler = this.#all.get(name);
    if (sampler === undefined) {
      const whole = { allowed: 1, collected: 1, share: 1 };
      sampler = {
        held: 0,
        demand: 0,
        ...whole,
        changedMs: nowMs,
        seenMs: nowMs,
        callers: new Map(),
      };
      this.#all.set(name, sampler);
    }
    sampler.seenMs = nowMs;
    return sampler;
  }

  /**
   * Halves the share of the tenant that holds the most in the part that is full. Those that hold at least half as much
   * follow only while that frees too little: a flood must not cost a busy neighbor its traces.
   */
  halve(nowMs: UnixMs): void {
    const rivals = [...this.#all.values()].filter(
      ({ allowed }) => allowed < 1 || this.#held >= this.#capacity,
    );
    rivals.sort((a, b) => b.held - a.held);
    const most = rivals[0]?.held ?? 0;
    let wanted = HALVED_PART * rivals.reduce((sum, { held }) => sum + held, 0);
    for (const each of rivals) {
      if (wanted <= 0 || 2 * each.held < most) break;
      this.#allow(each, each.collected / 2);
      wanted -= each.held;
    }
    this.#inherit(nowMs);
  }

  /** Raises the shares that have been steady, as far as the buffer has room, and forgets idle tenants. */
  relax(nowMs: UnixMs): void {
    const sampled = [...this.#all.values()].filter(({ share }) => share < 1);
    for (const each of sampled) each.demand = Math.max(each.demand, each.held / each.collected);
    const steady = sampled.filter((each) => nowMs - each.changedMs >= STEADY_MS);
    this.#review(
      steady.sort((a, b) => a.demand - b.demand),
      nowMs,
    );
    if (steady.length > 0) this.#inherit(nowMs);
    for (const [name, { held, seenMs, callers }] of this.#all) {
      if (held === 0 && nowMs - seenMs >= KEPT_MS) this.#all.delete(name);
      for (const [caller, calledMs] of callers)
        if (nowMs - calledMs >= KEPT_MS) callers.delete(caller);
    }
  }

  /** Notes that a span of one tenant has a child in another. */
  noteCall(caller: Sampler, callee: Sampler, nowMs: UnixMs): void {
    callee.callers.set(caller, nowMs);
    if (callee.collected < caller.collected) this.#inherit(nowMs);
  }

  #review(steady: readonly Sampler[], nowMs: UnixMs): void {
    let free = this.#capacity - this.#held;
    let freeForSampled = SAMPLED_PART * this.#capacity - this.#heldBySampled;
    for (const each of steady) {
      const needed = HEADROOM * each.demand - each.held;
      const peak = each.demand * each.collected;
      each.demand = 0;
      each.changedMs = nowMs;
      each.share = each.collected;
      if (each.allowed === 1) continue;
      if (needed < free) {
        this.#allow(each, 1);
        free -= needed;
      } else if (3 * peak < Math.min(free, freeForSampled)) {
        // Twice as much fits, and as much again for bursts.
        this.#allow(each, 2 * each.allowed);
        free -= peak;
        freeForSampled -= peak;
      }
    }
  }

  #allow(sampler: Sampler, share: number): void {
    this.#heldBySampled += sampler.held * (Number(share < 1) - Number(sampler.allowed < 1));
    sampler.allowed = share;
  }

  #inherit(nowMs: UnixMs): void {
    const reached = new Set<Sampler>();
    for (const lowest of [...this.#all.values()].sort((a, b) => a.allowed - b.allowed)) {
      const queue = [lowest];
      for (const each of queue) {
        if (reached.has(each)) continue;
        reached.add(each);
        queue.push(...each.callers.keys());
        if (each.collected === lowest.allowed) continue;
        each.collected = lowest.allowed;
        each.share = Math.min(each.share, each.collected);
        each.changedMs = nowMs;
      }
    }
  }
}
