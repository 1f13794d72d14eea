// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Batch } from '../../base/domain/telemetry.ts';
import type { PodDirectory } from '../core/pod-directory.ts';

/** A temporal rule may remember a value for long. */
const KEPT_MS = 86_400_000;

/** Cheaper than `declaredTypeOf`, since it runs for every point. */
const isDeclared = (quantity: string): boolean =>
  quantity.startsWith('gauge:') || quantity.startsWith('counter:');

/**
 * What may have arrived over OTLP, where a sender can make it up. A declared metric belongs to its namespace. Any other
 * value may follow from what a caller or a proxy elsewhere has sent.
 */
export class OtlpSenders {
  readonly #pods: PodDirectory;
  readonly #areTrusted: boolean;
  readonly #sentMs = new Map<string, UnixMs>();
  #anySentMs: UnixMs | null = null;
  #hasPolled = false;

  constructor(pods: PodDirectory, areTrusted = false) {
    this.#pods = pods;
    this.#areTrusted = areTrusted;
  }

  note(batch: Pick<Batch, 'isPolled' | 'isDerived' | 'metrics'>, nowMs: UnixMs): void {
    const { isPolled, isDerived, metrics = [] } = batch;
    // Its sources have been noted.
    if (isDerived || this.#areTrusted) return;
    if (isPolled) {
      this.#hasPolled = true;
      return;
    }
    this.#anySentMs = nowMs;
    for (const { series } of metrics)
      if (isDeclared(series.quantity))
        this.#sentMs.set(this.#pods.tenantOf(series.claim).name, nowMs);
  }

  expire(nowMs: UnixMs): void {
    if (nowMs - (this.#anySentMs ?? nowMs) > KEPT_MS) this.#anySentMs = null;
    for (const [tenant, atMs] of this.#sentMs)
      if (nowMs - atMs > KEPT_MS) this.#sentMs.delete(tenant);
  }

  isOnlyPolled(quantity: string, pods: readonly { readonly podUid: string }[] = []): boolean {
    // It would decide nothing, and show one tenant whether another sends.
    if (this.#areTrusted) return false;
    return isDeclared(quantity)
      ? pods.every(({ podUid }) => !this.#sentMs.has(this.#pods.tenantOf({ podUid }).name))
      : this.#hasPolled && this.#anySentMs === null;
  }
}
