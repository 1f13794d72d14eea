// SPDX-License-Identifier: Apache-2.0
/**
 * The protocol that gives a namespace one acting owner. Pure.
 *
 *                 the label names B                  B has seen that claim for one lease duration
 *   A Owned   ------------------------>   B Moving   ------------------------------------------->   B Owned
 *   (or none)
 *
 * All claims are in one object, which is read by quorum and written with its resourceVersion. An owner acts only for
 * 7/15 of the lease duration after it *sent* a read that showed its claim, and a write may take 1/5. The next owner
 * waits for the whole duration after it *received* its own. So the previous owner need not answer: whether it runs, is
 * paused, was killed or was removed, it has stopped. The margins are those of the Lease, and no clocks are compared.
 */

import {
  type Claim,
  MAX_SHARD_NAMESPACES,
  type ShardIdentity,
} from '../../../base/domain/cluster/shards.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';

const ACTING_SHARE = 7 / 15;

/** What one process knows of the claims. */
export interface ClaimView {
  readonly claims: ReadonlyMap<string, Claim>;
  /** When the request that returned them was sent. */
  readonly sentAtMs: MonoMs;
  /** When each claim was first received, by namespace. */
  readonly firstSeenMs: ReadonlyMap<string, MonoMs>;
}

/** The view of a process that has read nothing yet. */
export const NO_CLAIMS: ClaimView = {
  claims: new Map(),
  sentAtMs: Number.NEGATIVE_INFINITY,
  firstSeenMs: new Map(),
};

/** Takes in the claims that the API server returned. */
export const observe = (
  before: ClaimView,
  claims: ReadonlyMap<string, Claim>,
  { sentAtMs, nowMs }: { readonly sentAtMs: MonoMs; readonly nowMs: MonoMs },
): ClaimView => {
  const firstSeenMs = new Map<string, MonoMs>();
  for (const [namespace, { id, shard }] of claims) {
    const known = before.claims.get(namespace);
    const isSame = known?.id === id && known.shard === shard;
    firstSeenMs.set(namespace, isSame ? (before.firstSeenMs.get(namespace) ?? nowMs) : nowMs);
  }
  return { claims, sentAtMs, firstSeenMs };
};

/** Who decides, and when. */
export interface Claimant {
  readonly shard: ShardIdentity;
  readonly leaseMs: number;
  readonly nowMs: MonoMs;
}

/** Returns whether a shard may send a write to a namespace now. */
export const mayAct = (view: ClaimView, namespace: string, self: Claimant): boolean => {
  const claim = view.claims.get(namespace);
  return (
    claim?.shard === self.shard.name &&
    claim.phase === 'Owned' &&
    self.nowMs - view.sentAtMs < self.leaseMs * ACTING_SHARE
  );
};

/** What a leader should write. */
export interface ClaimChanges {
  /** By namespace; `null`: remove the entry. */
  readonly writes: ReadonlyMap<string, Claim | null>;
  /** Namespaces that the shard should own, and has no capacity for. */
  readonly overLimit: readonly string[];
}

/**
 * Decides what to write. Safety does not depend on `wanted`, which comes from a watch and may be stale.
 * @param wanted every namespace of the cluster, with the shard that should own it
 * @param id has never been used before
 */
export const claimChanges = (
  { claims, firstSeenMs }: ClaimView,
  wanted: ReadonlyMap<string, string>,
  { shard, leaseMs, nowMs }: Claimant,
  id: string,
): ClaimChanges => {
  const writes = new Map<string, Claim | null>();
  const hasWaited = (namespace: string): boolean =>
    nowMs - (firstSeenMs.get(namespace) ?? nowMs) >= leaseMs;
  let free = MAX_SHARD_NAMESPACES;
  for (const [namespace, claim] of claims) {
    const isOwn = claim.shard === shard.name;
    const inheritsRemovedShard = shard.name === shard.all[0] && !shard.all.includes(claim.shard);
    if (isOwn) free -= 1;
    if (!wanted.has(namespace) && (isOwn || inheritsRemovedShard)) writes.set(namespace, null);
    else if (isOwn && claim.phase === 'Moving' && hasWaited(namespace))
      writes.set(namespace, { ...claim, phase: 'Owned' });
  }
  const unclaimed = [...wanted]
    .filter(([namespace, name]) => name === shard.name && claims.get(namespace)?.shard !== name)
    .map(([namespace]) => namespace);
  const overLimit = unclaimed.splice(Math.max(0, free));
  for (const namespace of unclaimed)
    writes.set(namespace, { shard: shard.name, phase: 'Moving', id });
  return { writes, overLimit };
};
