// SPDX-License-Identifier: Apache-2.0
/** Finds the stopped requests that hold row locks, and whether each hangs by itself or waits for something else. */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { STUCK_MS } from '../waits/levels.ts';
import type { StoppedRequest } from '../waits/stopped-request.ts';
import type { UsualStep } from '../waits/usual-steps.ts';
import type { Waits } from '../waits/wait-store.ts';
import { hasStuckCallee, type Replica, SKEW_MS } from './awaited-steps.ts';

/** A request that stopped long before any pod got stuck has more likely lost its last spans. */
const BEFORE_STALL_MS = 120_000;
/** These workloads hold locks on purpose, as in a migration. */
const BATCH_KINDS = ['Job', 'CronJob'];

export interface Holder extends Replica {
  readonly request: StoppedRequest;
}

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

  /** The requests that had locked the step's table by `byMs`, oldest first. */
  of({ database, table }: UsualStep, byMs: UnixMs): readonly Holder[] {
    return this.#holding.filter(
      ({ request: { locks, stoppedMs } }) =>
        stoppedMs <= byMs &&
        locks.some((lock) => lock.database === database && lock.table === table),
    );
  }

  /** Whether the step's server answered any client after `timeMs`, and so was not down. */
  answersAfter({ server }: UsualStep, timeMs: UnixMs): boolean {
    return (this.#answeredMs.get(server) ?? 0) > timeMs + SKEW_MS;
  }

  /** Whether a holder appears to hang in its own pod. Assumes that it waits for no other holder. */
  hangs(holder: Holder): boolean {
    const { request, pod, workload } = holder;
    const { stoppedMs, last, next, locks } = request;
    if (BATCH_KINDS.includes(workload.ref.kind) || !pod.hasBeenReady) return false;
    if (this.#waits.nowMs - stoppedMs < Math.max(STUCK_MS, 1.5 * last.pause.ms)) return false;
    if (!locks.every((lock) => this.answersAfter(lock, stoppedMs))) return false;
    const alike = this.#stopped.filter((other) => other !== holder && other.request.last === last);
    // If requests of several pods stop at the same step, the oldest is only the first in a queue.
    if (alike.some((other) => other.pod !== pod)) return false;
    return next.every((step) => {
      const isAnswered = step.answeredMs > stoppedMs + SKEW_MS;
      if (step.effect === 'call') return isAnswered && !hasStuckCallee(step, this.#waits);
      // No request reaches the next statement if all need the one locked row.
      return isAnswered || alike.length === 0;
    });
  }
}
