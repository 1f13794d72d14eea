// SPDX-License-Identifier: Apache-2.0
import type { MonoMs, UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { CorsPolicy } from '../trust/cors-policy.ts';
import { KeyRing } from '../trust/key-ring.ts';
import { Senders } from '../trust/senders.ts';
import { Budget, type Place, type Reader, type Reservation } from './budget.ts';
import { createReceiverCounters, type Refusal } from './counters.ts';
import type { Outcome } from './export-response.ts';
import type { ExportJob, ReceiverAnswer } from './port-messages.ts';
import { CODE, type Refused } from './rpc-status.ts';
import type { SpentChunks } from './spent-chunks.ts';

/** Bounds of the receiver. */
export const DEFAULT_LIMITS = {
  /** Largest body, before and after decompression, as OTLP recommends. */
  bodyBytes: 64 * 2 ** 20,
  /** Bodies in flight over both servers, at least {@link bodyBytes}. */
  budgetBytes: 128 * 2 ** 20,
  /** Requests in flight over both servers, from their headers to their answer. */
  requests: 512,
  /** Connections of each port. */
  connections: 1_024,
  /** Open calls of one gRPC connection. */
  concurrentStreams: 128,
  /** Header block of one request. */
  headerBytes: 16_384,
  /** From the headers to the end of the body. */
  bodyTimeoutMs: 30_000,
  /** From the end of the body to the answer of the analysis. */
  answerTimeoutMs: 30_000,
  /** An idle connection is closed after this; at least 120 s, or clients race it. */
  idleTimeoutMs: 180_000,
  /** Time for open requests when the receiver stops. */
  drainTimeoutMs: 10_000,
};

export type ReceiverLimits = Readonly<typeof DEFAULT_LIMITS>;

/** Hands a request to the analysis; a rejected promise means that its fate is unknown. */
export type Forward = (job: ExportJob) => Promise<ReceiverAnswer>;

/** The time as the receiver needs it. */
export interface ReceiverClock {
  wallMs(): UnixMs;
  monoMs(): MonoMs;
}

const MIN_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;
/** Weight of the newest answer in the moving average of the time to answer. */
const NEWEST_WEIGHT = 0.2;

/** What both servers share: limits, budget, counters, the way to the analysis. */
export class ReceiverContext {
  readonly limits: ReceiverLimits;
  readonly counters = createReceiverCounters();
  readonly #budget: Budget;
  readonly #forward: Forward;
  readonly clock: ReceiverClock;
  senders = new Senders(this.counters);
  /** Keys of ServiceAccount tokens, which the main thread brings when they are wanted. */
  readonly issuerKeys = new KeyRing(this.counters.senders.keys);
  /** Which web pages may send; `null`: none. */
  cors: CorsPolicy | null = null;
  /** Frees what bodies arrived in; `null`: that is left to V8. */
  spentChunks: SpentChunks | null = null;
  #answerMs = 0;
  /** Set when the receiver stops; from then on every new request is refused. */
  isDraining = false;

  constructor(limits: ReceiverLimits, forward: Forward, clock: ReceiverClock) {
    if (limits.budgetBytes < limits.bodyBytes) {
      throw new RangeError('`budgetBytes` must be at least `bodyBytes`');
    }
    this.limits = limits;
    this.#budget = new Budget(limits.budgetBytes, limits.requests, this.counters);
    this.#forward = forward;
    this.clock = clock;
  }

  /** About twice what an answer takes now, at least 1 s and at most 30 s. */
  retryAfterMs(): number {
    return Math.round(Math.min(MAX_RETRY_MS, Math.max(MIN_RETRY_MS, 2 * this.#answerMs)));
  }

  /**
   * Reserves room for the first bytes of a body, or says why not. Nothing is allocated before.
   * @param declared the length of the whole body as its sender says
   * @param reader the request, which may have to give up its room until its body has arrived; missing:
   * it need not
   */
  admit(bytes: number, declared: number, reader?: Reader): Place | Refused {
    if (declared > this.limits.bodyBytes) return this.tooLarge();
    if (this.isDraining) {
      return {
        reason: 'draining',
        code: CODE.unavailable,
        message: 'the receiver is stopping',
        retryAfterMs: MIN_RETRY_MS,
      };
    }
    return this.#budget.reserve(bytes, declared, reader) ?? this.overBudget();
  }

  /** Reserves room for bytes that did not come from a sender; `null` when there is none. */
  reserve(bytes: number): Reservation | null {
    return this.#budget.reserve(bytes);
  }

  /** The refusal of a body beyond the limit: sending it again is useless. */
  tooLarge(): Refused {
    return {
      reason: 'tooLarge',
      code: CODE.resourceExhausted,
      message: `the body must have at most ${this.limits.bodyBytes} bytes`,
    };
  }

  /** The refusal of a body for which there is no room now. */
  overBudget(): Refused {
    return {
      reason: 'budget',
      code: CODE.unavailable,
      message: 'too many requests are in flight',
      retryAfterMs: this.retryAfterMs(),
    };
  }

  /** Counts a refusal. */
  countRefusal(reason: Refusal): void {
    this.counters.refused[reason] += 1;
  }

  /**
   * Hands a complete body to the analysis. The reservation is given back when the analysis answers,
   * even if that is after the deadline: the body is in memory as long.
   */
  dispatch(
    job: Omit<ExportJob, 'receivedAtMs'>,
    reservation: Reservation,
    deadlineMs: number = Number.POSITIVE_INFINITY,
  ): Promise<Outcome> {
    const { counters, limits } = this;
    counters.bodyBytes += job.body.byteLength;
    const startedMs = this.clock.monoMs();
    return new Promise((resolve) => {
      const isOwnLimit = limits.answerTimeoutMs <= deadlineMs;
      const timer = setTimeout(
        () =>
          resolve(
            isOwnLimit
              ? { kind: 'unavailable', message: 'the analysis did not respond in time' }
              : { kind: 'deadline' },
          ),
        Math.min(limits.answerTimeoutMs, deadlineMs),
      );
      const settle = (outcome: Outcome) => {
        clearTimeout(timer);
        reservation.release();
        const tookMs = this.clock.monoMs() - startedMs;
        this.#answerMs += NEWEST_WEIGHT * (tookMs - this.#answerMs);
        resolve(outcome);
      };
      this.#forward({ ...job, receivedAtMs: this.clock.wallMs() }).then(settle, () =>
        settle({ kind: 'unavailable', message: 'the analysis was lost' }),
      );
    });
  }
}

/** Tells a refusal from what would have been got instead. */
export const isRefused = <Got extends object>(admitted: Got | Refused): admitted is Refused =>
  'reason' in admitted;
