// SPDX-License-Identifier: Apache-2.0
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import type { Transport } from '../transport/transport.ts';
import type { LeaseOrigin } from './lease-origin.ts';

/** Times of an election, in milliseconds. */
export interface LeaseTimes {
  /** Silence after which followers take over; whole seconds. */
  readonly leaseMs: number;
  /** Time without a renewal after which a leader steps down. */
  readonly renewDeadlineMs: number;
  readonly retryMs: number;
}

/** 15, 10 and 2 s, as client-go. */
export const DEFAULT_LEASE_TIMES: LeaseTimes = {
  leaseMs: 15_000,
  renewDeadlineMs: 10_000,
  retryMs: 2_000,
};

/** Why a term ended. */
export type StopReason =
  /** `stop` was called; the Lease was released if every effect had ended. */
  | 'stopped'
  /** No renewal succeeded in time. */
  | 'overdue'
  /** Somebody else holds the Lease. */
  | 'replaced'
  /** The Lease was deleted. */
  | 'deleted'
  /** What was started with the term failed. */
  | 'failed';

/** What an election is made of. */
export interface LeaseOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  readonly namespace: string;
  readonly name: string;
  /** Unique per process: host name, `_`, a UUID. */
  readonly identity: string;
  readonly times?: LeaseTimes | undefined;
  /** What a Lease gets that is made anew. When it rejects, none is made. */
  readonly origin?: (() => Promise<LeaseOrigin>) | undefined;
  /** True: there are no other candidates. Default false. */
  readonly isAlone?: boolean | undefined;
  /**
   * Highest epoch in any record, by a quorum read. When it rejects, no term begins: an epoch that is not
   * surely new does not fence.
   */
  readonly highestRecordedEpoch: (signal: AbortSignal) => Promise<number>;
  /**
   * Runs the term: first writes the epoch into every open record, then works. Must end soon after `signal`
   * aborts, with no effect under way; until it has ended the Lease is kept, so that what was begun can still
   * be recorded. Its rejection ends the term.
   */
  readonly onStartedLeading: (epoch: number, signal: AbortSignal) => Promise<void>;
  readonly onStoppedLeading: (reason: StopReason) => void;
  readonly onNewLeader?: ((identity: string) => void) | undefined;
  /** Hears of attempts that failed. */
  readonly onError?: ((error: unknown) => void) | undefined;
  /** Default true: hear of a release at once instead of at the next attempt. */
  readonly watch?: boolean | undefined;
  /** Milliseconds that `stop` waits for the term to end before it leaves the Lease to expire. Default 30 000. */
  readonly gracefulStopMs?: number | undefined;
}
