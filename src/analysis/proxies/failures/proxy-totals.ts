// SPDX-License-Identifier: Apache-2.0
/** Finds the server errors that a proxy has sent to its clients, but has counted for no backend. */

import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { proxyExporter } from '../../../base/domain/telemetry/proxy-exporters.ts';
import { Ring } from '../../core/ring.ts';
import type { Counted } from '../../requests/responses/responses.ts';
import { isServerError } from '../../requests/status-codes.ts';
import { ErrorShare, type Sum, WINDOW_MS } from './error-share.ts';

export const SHAPE = { stepMs: 15_000, buckets: 28, columns: 3 } as const;
const [REQUESTS, ERRORS, UNAVAILABLE] = [0, 1, 2];
/** The metrics are read by separate queries, so they differ a little. */
const TOLERANCE = 1.2;

/** One program in one namespace. */
export class ProxyTotals {
  readonly namespace: string;
  workload: WorkloadRef | undefined;
  readonly own = new ErrorShare();
  /** The time that its reports cover without a gap. */
  firstMs: UnixMs = 0;
  untilMs: UnixMs = 0;
  /** When routes that had fallen silent last accounted for its own errors. */
  explainedMs: UnixMs = 0;
  #failedMs: UnixMs = 0;
  readonly #rings = { calls: new Ring(SHAPE), routes: new Ring(SHAPE), totals: new Ring(SHAPE) };

  constructor(namespace: string) {
    this.namespace = namespace;
  }

  add(via: string, { status, count, fromMs, toMs }: Counted): void {
    if (toMs - this.untilMs > WINDOW_MS.long) this.firstMs = toMs;
    this.untilMs = Math.max(this.untilMs, toMs);
    const errors = isServerError(status) ? count : 0;
    if (errors > 0) this.#failedMs = this.untilMs;
    this.#rings[proxyExporter(via).counts].spread(fromMs, toMs, [
      count,
      errors,
      status === 503 ? count : 0,
    ]);
  }

  assess(): void {
    this.own.assess((ms) => this.ownIn(ms), this.untilMs, this.#failedMs);
  }

  /** All requests of the last `ms`, and the errors among them that are of no backend. */
  ownIn(ms: number, column: number = ERRORS): Sum {
    const { calls, routes, totals } = this.#rings;
    const untilMs = this.untilMs - SHAPE.stepMs;
    const sum = (ring: Ring, at = column): number => ring.sum(untilMs - ms, untilMs, at);
    const errors = Math.max(0, sum(totals) - TOLERANCE * Math.max(sum(calls), sum(routes)));
    return { requests: sum(totals, REQUESTS), errors };
  }

  /** Without the metrics of its routers, Traefik counts the 503 of a Service without endpoints only in its totals. */
  get mayLackPods(): boolean {
    const errorsIn = (column: number) => this.ownIn(WINDOW_MS.short, column).errors;
    return this.#rings.routes.isEmpty && errorsIn(UNAVAILABLE) >= errorsIn(ERRORS) / 2;
  }
}
