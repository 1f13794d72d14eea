// SPDX-License-Identifier: Apache-2.0
/** What all evidence says together: who suffers, and because of whom. Plain data: it crosses threads. */
import type { UnixMs } from './clock.ts';
import type { WorkloadRef } from './entity.ts';

/** A node of the service graph. */
export interface Party {
  readonly name: string;
  /** `null`: it runs outside the cluster, or nobody knows where. */
  readonly workload: WorkloadRef | null;
}

/** Something that was seen and speaks for a cause. */
export interface Sign {
  /** One sentence with its figures. */
  readonly text: string;
  /** A few traces that show it, in hex. */
  readonly traceIds: readonly string[];
}

/** In which way something has failed. `Rollout`: whatever it is, it came with a new template. */
export type FaultKind =
  | 'Rollout'
  | 'Configuration'
  | 'Scaling'
  | 'Crash'
  | 'Memory'
  | 'Cpu'
  | 'Volume'
  | 'SlowQuery'
  | 'PoolExhausted'
  | 'Network'
  | 'Code'
  | 'Slow'
  | 'Silent'
  | 'Upstream'
  | 'Surge';

/** One candidate for the cause. */
export interface Suspect {
  readonly party: Party;
  /** The one replica in which it shows; `null`: in several, or that is not known. */
  readonly podUid: string | null;
  readonly kind: FaultKind;
  /** From 0 to 1. */
  readonly probability: number;
  /** The strongest first. */
  readonly signs: readonly Sign[];
}

/** Somebody whose trouble the first suspect explains. */
export interface Victim {
  readonly party: Party;
  /** Name of the next party on its way to the cause. */
  readonly through: string;
  /** What it suffers, in a clause with figures. */
  readonly text: string;
}

/** One fault with all that follows from it. Faults that have nothing to do with each other are two. */
export interface Disturbance {
  readonly onsetMs: UnixMs;
  /** The likeliest first. */
  readonly suspects: readonly [Suspect, ...Suspect[]];
  /** Why the first suspect is not named as the cause, in a clause; `null`: it is. */
  readonly doubt: string | null;
  /** The nearest to the cause first. */
  readonly victims: readonly Victim[];
}
