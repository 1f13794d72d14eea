// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { ContainerFacts } from '../../../base/domain/entity.ts';
import { WARM_UP } from '../../../base/domain/warm-up.ts';

/** One restart may be due to a late dependency; a pod that keeps crashing is not warming up. */
const CRASHES = 2;

/**
 * Tracks when each pod of a workload is warm. This is per pod because a rollout can take much longer than a warm-up.
 */
export class WarmUps {
  readonly #pods: ReadonlyMap<string, unknown>;
  readonly #sinceMs: UnixMs;
  readonly #warmAtMs = new Map<string, UnixMs>();
  /** When all pods that have begun to work are warm; 0: none has begun. */
  lastMs: UnixMs = 0;

  /**
   * @param pods the workload's pods by UID, kept current by the caller
   * @param sinceMs an older pod's first request may have been missed, so its warm-up counts from when it became Ready
   */
  constructor(pods: ReadonlyMap<string, unknown>, sinceMs: UnixMs) {
    this.#pods = pods;
    this.#sinceMs = sinceMs;
  }

  /** Records that a pod worked at a time, and returns whether it was warming up then. */
  note(pod: ContainerFacts, atMs: UnixMs): boolean {
    const warmAtMs = this.#warmAtMs.get(pod.ref.pod.uid) ?? this.#begin(pod, atMs);
    return atMs < warmAtMs && pod.restartCount < CRASHES;
  }

  #begin({ ref, podCreatedAtMs, readyAfterMs = 0 }: ContainerFacts, atMs: UnixMs): UnixMs {
    if (this.#warmAtMs.size >= 2 * this.#pods.size) {
      for (const uid of this.#warmAtMs.keys()) if (!this.#pods.has(uid)) this.#warmAtMs.delete(uid);
    }
    const readyMs = podCreatedAtMs + readyAfterMs;
    const warmAtMs = WARM_UP.ms + (readyMs < this.#sinceMs ? readyMs : Math.max(readyMs, atMs));
    this.#warmAtMs.set(ref.pod.uid, warmAtMs);
    this.lastMs = Math.max(this.lastMs, warmAtMs);
    return warmAtMs;
  }
}
