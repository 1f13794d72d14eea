// SPDX-License-Identifier: Apache-2.0
/** The stopped requests that hold row locks, and whether one of them hangs by itself or waits in turn. */
import type { UnixMs } from '../../../base/domain/clock.ts';
import { STUCK_MS } from '../waits/levels.ts';
import type { StoppedRequest } from '../waits/stopped.ts';
import type { UsualStep } from '../waits/usual-steps.ts';
import type { Waits } from '../waits/wait-store.ts';
import { hasTroubledCallee, type Replica, SKEW_MS } from './awaited.ts';

/** A request that stopped much earlier than anything got stuck has more likely lost its last spans. */
const BEFORE_STALL_MS = 120_000;
/** They hold locks on purpose, as a migration does. */
const BATCH_KINDS = ['Job', 'CronJob'];

/** A stopped request with its pod. */
export interface Holder extends Replica {
  readonly request: StoppedRequest;
}

/** The stopped requests of a namespace. */
export class LockHolders {
  readonly #waits: Waits;
  readonly #stopped: readonly Holder[];
  readonly #holding: readonly Holder[];
  readonly #answeredMs = new Map<string | null, UnixMs>();

  /** @param onsetMs when the first pod got stuck */
  constructor(waits: Waits, onsetMs: UnixMs) {
    this.#waits = waits;
    const workloads = [...waits.workloads.values()];
    this.#stopped = workloads
      .flatMap((workload) =>
        [...workload.pods.values()].flatMap((pod) =>
          pod.stopped.map((request) => ({ workload, pod, request })),
        ),
      )
      .filter(({ request }) => request.stoppedMs >= onsetMs - BEFORE_STALL_MS)
      .sort((a, b) => a.request.stoppedMs - b.request.stoppedMs);
    this.#holding = this.#stopped.filter(({ request }) => request.locks.length > 0);
    for (const { server, effect, answeredMs } of workloads.flatMap(({ steps }) => steps.all())) {
      if (effect !== 'acquire' && answeredMs > (this.#answeredMs.get(server) ?? 0))
        this.#answeredMs.set(server, answeredMs);
    }
  }

  /** Lists those that had locked the table of a step by some time, the oldest first. */
  of({ database, table }: UsualStep, byMs: UnixMs): readonly Holder[] {
    return this.#holding.filter(
      ({ request: { locks, stoppedMs } }) =>
        stoppedMs <= byMs &&
        locks.some((lock) => lock.database === database && lock.table === table),
    );
  }

  /** Returns whether the server of a statement has answered anybody after some time, and so was not down. */
  answersAfter({ server }: UsualStep, timeMs: UnixMs): boolean {
    return (this.#answeredMs.get(server) ?? 0) > timeMs + SKEW_MS;
  }

  /** Returns whether a holder hangs in its own pod, as far as can be seen, given that it waits for no other holder. */
  hangs(holder: Holder): boolean {
    const { request, pod, workload } = holder;
    const { stoppedMs, last, next, locks } = request;
    if (BATCH_KINDS.includes(workload.ref.kind) || !pod.hasBeenReady) return false;
    if (this.#waits.nowMs - stoppedMs < Math.max(STUCK_MS, 1.5 * last.pause.ms)) return false;
    if (!locks.every((lock) => this.answersAfter(lock, stoppedMs))) return false;
    const alike = this.#stopped.filter((other) => other !== holder && other.request.last === last);
    // Where requests of several pods stop at the same step, the oldest is only the first in a queue.
    if (alike.some((other) => other.pod !== pod)) return false;
    return next.every((step) => {
      const isAnswered = step.answeredMs > stoppedMs + SKEW_MS;
      if (step.effect === 'call') return isAnswered && !hasTroubledCallee(step, this.#waits);
      // Nobody gets to the next statement if all need the one row that is locked.
      return isAnswered || alike.length === 0;
    });
  }
}
