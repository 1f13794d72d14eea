// SPDX-License-Identifier: Apache-2.0

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import { Histories } from './histories.ts';
import { IngressFailures } from './ingress-failures.ts';

/** How long a call is remembered. */
const CALLED_MS = 180_000;

/** Histories and calls from Prometheus. The writers enforce the size limits. */
export class PolledStore {
  readonly histories = new Histories();
  readonly ingressFailures = new IngressFailures();
  /** Returns those of ingress-nginx's points that count. The module for proxies sets it. */
  admitOfServices = (points: readonly MetricPoint[], _nowMs: UnixMs): readonly MetricPoint[] =>
    points;
  readonly #calledMs = new Map<string, UnixMs>();

  /** `caller` and `callee` are workload uids. */
  noteCall(caller: string, callee: string, nowMs: UnixMs): void {
    if (caller !== callee) this.#calledMs.set(`${caller} ${callee}`, nowMs);
  }

  hasCalled(caller: string, callee: string, nowMs: UnixMs): boolean {
    return nowMs - (this.#calledMs.get(`${caller} ${callee}`) ?? 0) <= CALLED_MS;
  }

  expire(nowMs: UnixMs): void {
    for (const [key, atMs] of this.#calledMs)
      if (Math.abs(nowMs - atMs) > CALLED_MS) this.#calledMs.delete(key);
  }
}
