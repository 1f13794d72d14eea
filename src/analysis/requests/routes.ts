// SPDX-License-Identifier: Apache-2.0
/**
 * Nothing in the telemetry of a long poll or of most event streams says what it is, and its duration alone looks like
 * a fault. The difference is the past: a route that was ever quick has become slow; one that never was is held open.
 */
import { isProbe } from './probe.ts';

const STREAM_NAME =
  /(?<![a-z])(?:(?:long)?poll(?:ing)?|stream[a-z]*|watch[a-z]*|subscribe[a-z]*|events?|sse|ws|websockets?|socket\.io|sockjs|cometd)(?![a-z])/i;
const WRITE = /^(?:POST|PUT|PATCH|DELETE)(?: |$)/;
/**
 * When a request is long. Long polls usually time out after 20 s or more, and are reads: a shorter request, or a write
 * that ends within a minute, is slow work unless its route is named like a stream.
 */
const LONG_MS = { named: 2_000, read: 18_000, write: 60_000 } as const;
/** A request is brief below this, and below a quarter of a long one. */
const BRIEF_MS = 2_500;
/** Requests that show a route to be ordinary: brief ones, or more that are merely not long. */
const PROOF = { brief: 10, short: 30 } as const;
/** Counts are halved here, so that a route which was mistaken for a stream recovers. */
const MEMORY = 1_000;
/** Fewer long requests show nothing: a name with an id in it comes once. */
const LEAST_LONG = 3;
const MAX_ROUTES = 256;
const MAX_NAME = 128;

/** @param name a method, or a span name that begins with one */
const longMsOf = (name: string): number => (WRITE.test(name) ? LONG_MS.write : LONG_MS.read);

/** One span name, HTTP route or RPC method of a workload. */
export class Route {
  /** Its name is a usual one of health checks. */
  readonly isProbe: boolean;
  /** Its requests are held open on purpose. */
  isHeld = false;
  total = 0;
  readonly #isNamed: boolean;
  readonly #longMs: number;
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
    this.#longMs = this.#isNamed ? LONG_MS.named : longMsOf(name);
    this.#workload = workload;
  }

  /** Notes requests that did not fail. @param method of HTTP, where it is not in the name */
  observe(durationMs: number, count: number, method?: string): void {
    const longMs = method === undefined || this.#isNamed ? this.#longMs : longMsOf(method);
    if (durationMs < longMs) this.#workload.short += count;
    else this.#allLong += count;
    if (this.#isOrdinary) return;
    this.total += count;
    if (durationMs >= longMs) this.#long += count;
    else if (durationMs < Math.min(BRIEF_MS, longMs / 4)) this.#brief += count;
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
        if (route.total < 2) this.#routes.delete(key);
      }
    }
    if (this.#routes.size >= MAX_ROUTES || name.length > MAX_NAME)
      return new Route(name.slice(0, MAX_NAME));
    const made = new Route(name, this.#workload);
    this.#routes.set(name, made);
    return made;
  }
}
