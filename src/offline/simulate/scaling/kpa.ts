// SPDX-License-Identifier: Apache-2.0
/**
 * Knative's pod autoscaler on concurrency, with its defaults.
 *
 * Source: Knative serving, pkg/autoscaler/scaling/autoscaler.go (`Scale`) and config-autoscaler. Called every
 * 2 s with one figure for each second; times are seconds.
 */

const STABLE_WINDOW = 60;
const PANIC_WINDOW = 6;
const PANIC_THRESHOLD = 2;
const MAX_SCALE_UP = 1_000;
const MAX_SCALE_DOWN = 2;
/** Seconds between two decisions. */
export const KPA_TICK = 2;

/** One autoscaler with what it remembers. */
export class Kpa {
  readonly #target: number;
  /** The newest first. */
  readonly #inFlight: number[] = [];
  #panicSince: number | null = null;
  #panicPods = 0;

  /** @param target requests in flight that a pod is to have: 70 % of what it works on at once */
  constructor(target: number, ready: number, now: number) {
    this.#target = target;
    if (ready <= 1) return;
    // History is lost with a restart: it begins as if in panic, so that it does not scale down at once.
    this.#panicSince = now;
    this.#panicPods = ready;
  }

  /** Takes the requests that were in flight in the last second, all pods together. */
  observe(inFlight: number): void {
    this.#inFlight.unshift(inFlight);
    if (this.#inFlight.length > STABLE_WINDOW) this.#inFlight.pop();
  }

  #average(seconds: number): number {
    const seen = this.#inFlight.slice(0, seconds);
    return seen.reduce((sum, each) => sum + each, 0) / seen.length;
  }

  /** Gives the pods that it wants; bounds are up to the caller. */
  decide(readyPods: number, now: number): number {
    if (this.#inFlight.length === 0) return readyPods;
    const ready = Math.max(1, readyPods);
    const least = Math.floor(ready / MAX_SCALE_DOWN);
    const most = Math.ceil(MAX_SCALE_UP * ready);
    const clamp = (pods: number): number => Math.min(Math.max(pods, least), most);
    const wantedInPanic = Math.ceil(this.#average(PANIC_WINDOW) / this.#target);
    const stable = clamp(Math.ceil(this.#average(STABLE_WINDOW) / this.#target));
    if (wantedInPanic / ready >= PANIC_THRESHOLD) this.#panicSince = now;
    else if (this.#panicSince !== null && this.#panicSince + STABLE_WINDOW < now) {
      this.#panicSince = null;
      this.#panicPods = 0;
    }
    if (this.#panicSince === null) return stable;
    this.#panicPods = Math.max(this.#panicPods, stable, clamp(wantedInPanic));
    return this.#panicPods;
  }
}
