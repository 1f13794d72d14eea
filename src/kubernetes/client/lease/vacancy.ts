// SPDX-License-Identifier: Apache-2.0
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import { ApiError } from '../api-error.ts';

/** What one attempt to lead found out. */
export interface Attempt {
  /** Who leads; '': nobody does; null: that is not known. */
  readonly holder: string | null;
  /** Why the attempt failed; null: it did not, or somebody else leads. */
  readonly error: unknown;
}

/** A time without a leader that is too long to be a hand-over. */
export interface LongVacancy {
  readonly forMs: number;
  /** What the last attempt failed on; empty: nothing, it only waits. */
  readonly why: string;
}

/** Lease durations without a leader before it is worth a word: a take-over needs up to two. */
const PATIENCE = 3;

const isForbidden = (error: unknown): boolean => error instanceof ApiError && error.code === 403;

const textOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/**
 * Remembers since when nobody leads. An API server that is away says nothing about that: a leader may still hold its
 * Lease, and what is ready must not turn unready with every cut.
 */
export class Vacancy {
  readonly #patienceMs: number;
  #sinceMs: MonoMs | null = null;
  #why = '';

  constructor(leaseMs: number) {
    this.#patienceMs = PATIENCE * leaseMs;
  }

  /** Takes note of an attempt. */
  attempted({ holder, error }: Attempt, nowMs: MonoMs): void {
    if (error !== null) this.#why = textOf(error);
    else if (holder !== null) this.#why = '';
    if (holder === '' || isForbidden(error)) this.#sinceMs ??= nowMs;
    else if (holder !== null) this.#sinceMs = null;
  }

  /** Null: somebody leads, did so a moment ago, or it is not known. */
  long(nowMs: MonoMs): LongVacancy | null {
    if (this.#sinceMs === null) return null;
    const forMs = nowMs - this.#sinceMs;
    return forMs < this.#patienceMs ? null : { forMs, why: this.#why };
  }
}
