// SPDX-License-Identifier: Apache-2.0
/**
 * Detects routes whose requests are held open on purpose. Telemetry does not label long polls or most event streams,
 * and their duration alone looks like a fault. History distinguishes them: a route that used to be fast has become
 * slow, while one that never was is held open.
 */
import { isProbe } from './probe.ts';

const STREAM_NAME =
  /(?<![a-z])(?:(?:long)?poll(?:ing)?|stream[a-z]*|watch[a-z]*|subscribe[a-z]*|events?|sse|ws|websockets?|socket\.io|sockjs|cometd)(?![a-z])/i;
const WRITE = /^(?:POST|PUT|PATCH|DELETE)(?: |$)/;
/**
 * Thresholds for a long request. Long polls are reads and usually time out after 20 s or more. A shorter request, or a
 * write that ends within a minute, is slow work unless its route is named like a stream.
 */
export const LONG_MS = { named: 2_000, read: 18_000, write: 60_000 } as const;
/** A request is brief if it is below both this and a quarter of the long threshold. */
const BRIEF_MS = 2_500;
/** How many requests prove a route ordinary: brief ones, or more that are merely not long. */
const PROOF = { brief: 10, short: 30 } as const;
/** Counts are halved at this total, so that a route mistaken for a stream recovers. */
const HALVE_AT = 1_000;
/** Fewer long requests prove nothing: a name that contains an id occurs only once. */
const MIN_LONG = 3;
const MAX_ROUTES = 256;
const MAX_NAME = 128;

/** @param name a method, or a span name that begins with one */
const longMsOf = (name: string): number => (WRITE.test(name) ? LONG_MS.write : LONG_MS.read);

/** One span name, HTTP route or RPC method of a workload. */
export class Route {
  /** The name is a common one for health checks. */
  readonly isProbe: boolean;
  /** Its requests are held open on purpose. */
  isHeld = false;
  total = 0;
  readonly #isNamedLikeStream: boolean;
  readonly #longMs: number;
  readonly #workload: { short: number };
  #isOrdinary = false;
  #brief = 0;
  #long = 0;
  /** Never halved, like the workload's count of short requests, so a night of only long polls changes little. */
  #allLong = 0;

  /** @param workload counts the requests, over all its routes, that were not long */
  constructor(name: string, workload = { short: 0 }) {
    this.isProbe = isProbe(name) || isProbe(`/${name}`);
    this.#isNamedLikeStream = STREAM_NAME.test(name);
    this.#longMs = this.#isNamedLikeStream ? LONG_MS.named : longMsOf(name);
    this.#workload = workload;
  }

  /** It has proven that its requests are brief. */
  get isQuick(): boolean {
    return this.#isOrdinary && this.#brief >= 0.9 * this.total;
  }

  /** Records requests that did not fail. @param method the HTTP method, if it is not part of the name */
  observe(durationMs: number, count: number, method?: string): void {
    const longMs =
      method === undefined || this.#isNamedLikeStream ? this.#longMs : longMsOf(method);
    if (durationMs < longMs) this.#workload.short += count;
    else this.#allLong += count;
    if (this.#isOrdinary) return;
    this.total += count;
    if (durationMs >= longMs) this.#long += count;
    else if (durationMs < Math.min(BRIEF_MS, longMs / 4)) this.#brief += count;
    // If most requests are long, that is the service's normal work, or an overload that predates this process.
    const standsOut =
      this.#isNamedLikeStream ||
      (this.#allLong >= MIN_LONG && this.#workload.short > 2 * this.#allLong);
    this.isHeld = standsOut && this.#long > Math.max(this.#brief, this.total / 4);
    this.#isOrdinary =
      (this.#brief >= PROOF.brief && this.#brief >= 0.9 * this.total) ||
      (!this.#isNamedLikeStream && this.#long === 0 && this.total >= PROOF.short);
    if (this.total < HALVE_AT) return;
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

  /** Finds or creates a route. When the table is full, a new route is not stored and so has no history. */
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
