// SPDX-License-Identifier: Apache-2.0
/** Who holds Patroni's lease: by its record where that can be read, else by what the members have read in their store. */
import type { Answer } from '../../../../base/domain/evidence/quorum.ts';
import type { Authority } from '../../../../theory/replication/probe.ts';
import type { MemberPod } from '../replication.ts';
import type { PatroniAnswers } from './answers.ts';
import { roleOf, type Status } from './status.ts';

/** A pod with its parsed answer. */
export interface Member {
  readonly pod: MemberPod;
  readonly answer: Answer<Status>;
  readonly status: Status | undefined;
  /** It has read its store within the `ttl`. */
  readonly hasReadStore: boolean | undefined;
}

/** Patroni's timeline, which rises with each promotion. The replicas know it while the primary is silent. */
export const termOf = (holder: Member, members: readonly Member[]): bigint =>
  BigInt(
    holder.status?.timeline ?? Math.max(...members.map(({ status }) => status?.timeline ?? 0)),
  );

type Holder = string | Exclude<Authority, { kind: 'named' }>;

const VACANT = { kind: 'vacant' } as const;

/** Without its store a primary demotes itself. Then there is none, whatever the record says. */
const haveAllSteppedDown = (members: readonly Member[]): boolean =>
  members.some(({ status }) => status) &&
  members.every(({ status, answer }) =>
    status ? roleOf(status) !== 'primary' : answer.kind === 'closed',
  );

/** The name may be that of no pod. */
export const holderOf = ({ lease, views }: PatroniAnswers, members: readonly Member[]): Holder => {
  if (lease?.holder && !lease.isExpired) return lease.holder;
  // In failsafe mode a primary stays without the lease while every member confirms it.
  const failsafe = members.find(
    ({ status }) => status?.failsafe_mode_is_active && roleOf(status) === 'primary',
  );
  if (failsafe) return failsafe.pod.name;
  const readers = members.filter(({ hasReadStore }) => hasReadStore);
  const informed = readers.filter(({ status }) => !status?.cluster_unlocked);
  const names = new Set(informed.flatMap(({ pod }) => views[pod.name]?.leader ?? []));
  const [name] = names;
  if (name !== undefined && names.size === 1) {
    // A record that is dead while its members agree on a live leader is left over from another store.
    if (lease === undefined || informed.some(({ pod }) => pod.name === name)) return name;
  }
  if (lease !== undefined || (readers.length > 0 && informed.length === 0)) return VACANT;
  if (haveAllSteppedDown(members)) return VACANT;
  const others =
    names.size > 1 ? 'the members name different leaders' : 'no member that answers names a leader';
  return {
    kind: 'unknown',
    reason: `Patroni's leader record cannot be read, and ${others}. If it is in a ConfigMap, set the chart value \`rbac.configMaps\``,
  };
};
