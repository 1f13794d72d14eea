// SPDX-License-Identifier: Apache-2.0
import type { IncomingMessage, ServerResponse } from 'node:http';
import { originMatcher } from './origin-pattern.ts';

/** Which web pages may send, and how. */
export interface CorsSettings {
  /** Origins, exact or with `*.` before the host. */
  readonly origins: readonly string[];
  /** Request headers that a page may set beside those that exporters set. */
  readonly headers: readonly string[];
  /** For so long in ms a browser may keep the permission. */
  readonly maxAgeMs: number;
}

/** What exporters in browsers set. */
const USUAL_HEADERS = [
  'content-type',
  'content-encoding',
  'authorization',
  'traceparent',
  'tracestate',
];
/** A page needs to see it in order to come back at the right time. */
const EXPOSED = 'Retry-After';
/** A preflight depends on these. */
const PREFLIGHT_VARY = 'Origin, Access-Control-Request-Method, Access-Control-Request-Headers';

/**
 * Cross-origin sharing of OTLP/HTTP. Every answer says that it depends on the origin; only those to
 * an origin on the list allow it, by name, and never all. No credentials are allowed: senders prove
 * themselves by a token that the page sets, never by what the browser adds on its own.
 */
export class CorsPolicy {
  readonly #allows: (origin: string) => boolean;
  readonly #headers: string;
  readonly #maxAgeSeconds: string;

  /** @throws RangeError when an origin is none */
  constructor({ origins, headers, maxAgeMs }: CorsSettings) {
    this.#allows = originMatcher(origins);
    const all = [...USUAL_HEADERS, ...headers.map((name) => name.toLowerCase())];
    this.#headers = [...new Set(all)].join(', ');
    this.#maxAgeSeconds = String(Math.floor(maxAgeMs / 1_000));
  }

  /**
   * Sets the headers that the answer must have, and answers a browser's question whether it may send.
   * @returns true when the request was such a question, and is done
   */
  handle(request: IncomingMessage, response: ServerResponse): boolean {
    const { origin } = request.headers;
    const isAllowed = origin !== undefined && this.#allows(origin);
    if (isAllowed) response.setHeader('Access-Control-Allow-Origin', origin);
    const isQuestion =
      request.method === 'OPTIONS' &&
      origin !== undefined &&
      request.headers['access-control-request-method'] !== undefined;
    response.setHeader('Vary', isQuestion ? PREFLIGHT_VARY : 'Origin');
    if (!isQuestion) {
      if (isAllowed) response.setHeader('Access-Control-Expose-Headers', EXPOSED);
      return false;
    }
    // What is missing here tells the browser no; an error would tell it no more.
    if (isAllowed) {
      response.setHeader('Access-Control-Allow-Methods', 'POST');
      response.setHeader('Access-Control-Allow-Headers', this.#headers);
      response.setHeader('Access-Control-Max-Age', this.#maxAgeSeconds);
    }
    response.writeHead(204);
    response.end();
    request.resume();
    return true;
  }
}
