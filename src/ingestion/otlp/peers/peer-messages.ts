// SPDX-License-Identifier: Apache-2.0
/** What a replica knows of the others, as the main thread tells the receiver thread. */
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';

/** A replica as another one reaches it. */
export interface PeerEndpoint {
  /** Its name in the Lease; another one after each start. */
  readonly identity: string;
  readonly host: string;
  readonly port: number;
  /** Its public key: X25519, 32 bytes in base64url. */
  readonly key: string;
}

/**
 * Who leads. Times are of {@link sharedMonoMs}: what was believed before a process stood still says
 * nothing afterwards.
 */
export type PeerRole =
  /** This replica leads, and may acknowledge as the leader before `untilMs`. */
  | { readonly kind: 'active'; readonly untilMs: MonoMs }
  /** Another replica leads, and this one can name it. */
  | { readonly kind: 'standby'; readonly active: PeerEndpoint }
  /** Nobody leads, as far as was known before `untilMs`. */
  | { readonly kind: 'nobody'; readonly untilMs: MonoMs }
  /** Who leads is not known, or cannot be named. */
  | { readonly kind: 'unknown'; readonly why: string };

/** Who leads, and who else is there. */
export interface PeerView {
  readonly role: PeerRole;
  /** All replicas but the own, the leader among them. */
  readonly peers: readonly PeerEndpoint[];
}

/** How long a new replica waits for the state of another. */
export interface StateTimes {
  readonly connectMs: number;
  readonly totalMs: number;
}

/** Tells the time of a clock that never jumps and is the same on all threads of this process, in milliseconds. */
export const sharedMonoMs = (): MonoMs => Number(process.hrtime.bigint() / 1_000n) / 1_000;
