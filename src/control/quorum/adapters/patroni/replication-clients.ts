// SPDX-License-Identifier: Apache-2.0
/**
 * Replication clients that are no members: change data capture, subscribers, WAL archivers, backups and standbys elsewhere.
 * PostgreSQL does not finish a shutdown until each has confirmed all WAL, and Patroni does not show which are logical.
 */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { redact } from '../../../../base/domain/text/redact.ts';
import { someOf } from '../../../../theory/replication/at-stake.ts';
import type { ReplicatedGroup } from '../replication.ts';
import type { Settings } from './settings.ts';
import type { Status } from './status.ts';

/** A client that is reconnecting still needs its slot. This is the kubelet's longest back-off. */
const REMEMBER_MS = 300_000;
const MAX_CLIENTS = 64;

/** By description: until when each counts. */
export type ReplicationClients = ReadonlyMap<string, UnixMs>;

/** For names that users of the database choose. */
export const printable = (text: string): string =>
  redact(text)
    .replace(/[^\w .:@-]/g, '?')
    .slice(0, 40);

/** Each other member accounts for one connection. Addresses prove nothing behind a service mesh. */
const strangersOf = ({ replication, patroni }: Status, pods: ReplicatedGroup['pods']) => {
  const expected = new Set(pods.flatMap(({ name }) => (name === patroni.name ? [] : name)));
  // In the state `startup` nothing is sent. Patroni itself connects like that, to read the timeline.
  return replication.filter(
    ({ application_name, state }) =>
      state !== 'startup' && !expected.delete(application_name ?? ''),
  );
};

/** Lists the clients that the members have now, and those of `before` that may come back. */
export const clientsOf = (
  statuses: Iterable<Status>,
  { name: set, pods, nowMs }: ReplicatedGroup,
  before: ReplicationClients = new Map(),
): ReplicationClients => {
  const clients = new Map([...before].filter(([, untilMs]) => nowMs < untilMs));
  for (const sender of [...statuses].flatMap((status) => strangersOf(status, pods))) {
    const name = sender.application_name ?? '';
    // Neither the connection of a deleted pod nor a finished backup comes back.
    const isPassing =
      name.replace(/-\d+$/, '') === set || name === 'pg_basebackup' || sender.state === 'backup';
    const text = `"${printable(name)}" at ${printable(sender.client_addr ?? 'a local socket')}`;
    clients.set(text, isPassing ? nowMs : nowMs + REMEMBER_MS);
  }
  return new Map([...clients].slice(-MAX_CLIENTS));
};

const ofClients = (clients: ReplicationClients): string | undefined =>
  clients.size === 0
    ? undefined
    : `a replication client that is no member can block the primary's shutdown, which stops all writes, and can lose its slot: ${someOf([...clients.keys()])}`;

type Slots = readonly string[] | 'unknown';

const ofSlots = (slots: Slots, settings: Settings | undefined): string | undefined => {
  if (slots === 'unknown')
    return settings?.allowsLogicalSlots
      ? "the operator's login cannot read the logical replication slots, which a new primary may lack"
      : undefined;
  return slots.length === 0
    ? undefined
    : `a logical replication slot was not found on every replica, so it can be lost, and its consumer would miss changes: ${someOf(slots.map(printable))}`;
};

export const atStakeWith = (
  clients: ReplicationClients,
  slotsAtRisk: Slots | undefined,
  settings: Settings | undefined,
): string | undefined =>
  [ofClients(clients), ofSlots(slotsAtRisk ?? [], settings)].filter(Boolean).join('; ') ||
  undefined;
