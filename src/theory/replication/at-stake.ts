// SPDX-License-Identifier: Apache-2.0
/** A handover or a fence is automatic only if everything that was seen is accounted for. The adapters say what is not. */
import type { ReplicationProbe } from './probe.ts';

type Seen = Pick<ReplicationProbe, 'members'> | undefined;

const MAX_NAMED = 2;

/** Says what it could cost to take the writes away from this primary; `undefined`: all is accounted for. */
export const atStakeFor = (probe: Seen, member: string): string | undefined =>
  probe?.members.find(({ name }) => name === member)?.atStake;

/** Says why the agreed primary may be the wrong one of two. A fence has settled that question. */
export const disputeIn = (probe: Seen): string | undefined =>
  probe?.members.find(({ isReplaced, isFenced, atStake }) => isReplaced && !isFenced && atStake)
    ?.atStake;

/** Says what the last probe before a change shows to be at stake, unless the decision was made in view of it. */
export const newlyAtStake = (decided: Seen, live: Seen, member: string): string | undefined => {
  const now = atStakeFor(live, member);
  return now === atStakeFor(decided, member) ? undefined : now;
};

/** Names a few in a stable order, so that a request for approval stays short and the same. */
export const someOf = (names: readonly string[]): string => {
  const all = [...new Set(names)].toSorted();
  const more = all.length > MAX_NAMED ? ` and ${all.length - MAX_NAMED} more` : '';
  return all.slice(0, MAX_NAMED).join(', ') + more;
};
