// SPDX-License-Identifier: Apache-2.0
/** What may be done about a verdict, by the kind of system. What is not listed is never done. */
import type { Verdict } from './classify.ts';

/**
 * `consensus`: a majority confirms each write. `lease`: a primary holds a lease elsewhere. `async`: watchers vote on a
 * primary that does not wait for its replicas. In the last two a new primary during a fault can cost acknowledged writes.
 */
export type SystemKind = 'consensus' | 'lease' | 'async';

/** From the most harmless on. */
export type Remedy =
  'steer' | 'fence' | 'reload' | 'moveLeader' | 'evict' | 'replaceMember' | 'recoverQuorum';

type Row = Readonly<Partial<Record<Verdict, readonly Remedy[]>>>;

const WITH_PRIMARY: Row = {
  Healthy: ['moveLeader'],
  Isolated: ['steer'],
  Partial: ['steer', 'moveLeader'],
  TwoPrimaries: ['steer'],
  NotReplicating: ['steer'],
  Crashed: ['steer'],
  // It can hide `Crashed`.
  WritesRefused: ['steer'],
};

const REMEDIES: Readonly<Record<SystemKind, Row>> = {
  consensus: {
    Healthy: ['moveLeader'],
    Crashed: ['steer', 'replaceMember'],
    Isolated: ['steer', 'evict', 'replaceMember'],
    Partial: ['steer', 'moveLeader'],
    Asymmetric: ['steer', 'moveLeader'],
    NoMajority: ['recoverQuorum'],
  },
  lease: { ...WITH_PRIMARY, NotReplicating: ['steer', 'reload'], Lagging: ['steer'] },
  async: { ...WITH_PRIMARY, TwoPrimaries: ['steer', 'fence'] },
};

/** Tells whether a remedy comes into question at all; its gates are still to be passed. */
export const allows = (kind: SystemKind, verdict: Verdict, remedy: Remedy): boolean =>
  REMEDIES[kind][verdict]?.includes(remedy) ?? false;
