// SPDX-License-Identifier: Apache-2.0
/**
 * Nothing in the telemetry of a long poll or of most event streams says what it is, and its duration alone looks like
 * a fault. The difference is the past: a route that was ever quick has become slow; one that never was is held open.
 */
import { isProbe } from './probe.ts';

const STREAM_NAME =
  /(?<![a-z])(?:(?:long)?poll(?:ing)?|stream[a-z]*|watch[a-z]*|subscribe[a-z]*|events?|sse|ws|websockets?|socket\.io)(?![a-z])/i;
/** A request is long from the last bucket of the default histogram on; sooner on a route named like a stream. */
const LONG_MS = { plain: 10_000, named: 2_000 } as const;
/** Requests that show a route to be ordinary: brief ones, or more that are merely not long. */
const PROOF = { brief: 10, short: 100 } as const;
/** Counts are halved here, so that a route which was mistaken for a stream recovers. */
const MEMORY = 1_000;
/** Fewer long requests show nothing: a name with an id in it comes once. */
const LEAST_LONG = 3;
const MAX_ROUTES = 256;
const MAX_NAME = 128;

/** One span name, HTTP route or RPC method of a workload. */
export class Route {
  /** Its name is a usual one of health checks. */
  readonly isProbe: boolean;
  /** It serves a probe's path, and its metric counts no more requests than the probes make. */
  isOnlyProbed = false;
  /** Its requests are held open on purpose. */
  isHeld = false;
  total = 0;
  readonly #isNamed: boolean;
  readonly #workload: { short: number };
  #isOrdinary = false;
  #brief = 0;
  #long = 0;
  /** Never halved, like the workload's count of short ones: a night of long polls alone changes little. */
  #allLong = 0;

  /** @param workload counts the requests of all its routes that were not long */
  constructor(name: string, workload = { short: 0 }) {
    this.isProbe = isProbe(name) || isProbe(`/${name}`);
    this.#isNamed = STREAM_NAME.test(name);
    this.#workload = workload;
  }

  /** Notes requests that did not fail. */
  observe(durationMs: number, count: number): void {
    const longMs = this.#isNamed ? LONG_MS.named : LONG_MS.plain;
    if (durationMs < longMs) this.#workload.short += count;
    else this.#allLong += count;
    if (this.#isOrdinary) return;
    this.total += count;
    if (durationMs >= longMs) this.#long += count;
    else if (durationMs < longMs / 4) this.#brief += count;
    // Where most requests are long, that is the service's work, or an overload that began before we did.
    const standsOut =
      this.#isNamed || (this.#allLong >= LEAST_LONG && this.#workload.short > 2 * this.#allLong);
    this.isHeld = standsOut && this.#long > Math.max(this.#brief, this.total / 4);
    this.#isOrdinary =
      (this.#brief >= PROOF.brief && this.#brief >= 0.9 * this.total) ||
      (!this.#isNamed && this.#long === 0 && this.total >= PROOF.short);
    if (this.total < MEMORY) return;
    this.total /= 2;
    this.#brief /= 2;
    this.#long /= 2;
  }
}

/** The routes of one workload. */
export class Routes {
  readonly #routes = new Map<string, Route>();
  readonly #workload = { short: 0 };
  #misses = 0;

  /** Finds or makes a route. One that finds no room has no past. */
  of(name: string): Route {
    const known = this.#routes.get(name);
    if (known !== undefined) return known;
    if (this.#routes.size >= MAX_ROUTES && ++this.#misses % MAX_ROUTES === 1) {
      for (const [key, route] of this.#routes) {
        if (route.total < 2 && !route.isOnlyProbed) this.#routes.delete(key);
      }
    }
    if (this.#routes.size >= MAX_ROUTES || name.length > MAX_NAME)
      return new Route(name.slice(0, MAX_NAME));
    const made = new Route(name, this.#workload);
    this.#routes.set(name, made);
    return made;
  }
}
