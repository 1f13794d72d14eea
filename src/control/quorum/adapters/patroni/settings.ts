// SPDX-License-Identifier: Apache-2.0
/** Patroni's dynamic configuration, and what follows from it. Settings of one member, role or session are not in it. */
import { z } from 'zod';
import type { DataRisk, Handover } from '../../../../theory/replication/probe.ts';

/** Patroni and PostgreSQL take booleans, numbers and words alike. */
const word = z
  .union([z.string(), z.number(), z.boolean()])
  .transform((value) => String(value).toLowerCase())
  .catch('');
const count = (fallback: number) =>
  word.transform((text) => (/^[1-9]\d{0,5}$/.test(text) ? Number(text) : fallback));

const configSchema = z.object({
  ttl: count(30),
  loop_wait: count(10),
  synchronous_mode: word,
  synchronous_mode_strict: word,
  synchronous_node_count: count(1),
  check_timeline: word,
  pause: word,
  primary_stop_timeout: count(0),
  master_stop_timeout: count(0),
  slots: z.record(z.string(), z.unknown()).catch({}),
  standby_cluster: z.object({ host: word, port: word, restore_command: word }).nullish(),
  postgresql: z.object({ parameters: z.record(z.string(), word).nullish() }).nullish(),
});

const isOn = (text: string): boolean => ['on', 'true', 'yes', '1'].includes(text);
const isOff = (text = ''): boolean => ['off', 'false', 'no', '0'].includes(text);

/** What the adapter needs of the configuration. */
export interface Settings {
  readonly ttlMs: number;
  /** The lease expires, a replica takes it in one cycle, and reports its promotion in the next. */
  readonly failoverMs: number;
  /** Commits wait even while there is no standby. */
  readonly needsStandby: boolean;
  /** A role or session can override it. */
  readonly isReadOnlyByDefault: boolean;
  readonly allowsLogicalSlots: boolean;
  readonly mode: 'async' | 'sync' | 'quorum';
  readonly isStandbyCluster: boolean;
  /** Members without which the primary takes no writes. */
  readonly minReady: number;
  readonly handover: Handover;
  readonly risks: readonly DataRisk[];
}

const RISKS = {
  synchronous_mode:
    'Replication is asynchronous: a failover loses the acknowledged writes that the new primary had not received. Set `synchronous_mode: true`.',
  check_timeline:
    'A replica that missed the last failover can be promoted, which loses all writes since then. Set `check_timeline: true`.',
  synchronous_mode_strict:
    'While no standby is available, the primary acknowledges writes that it alone has; they are lost with its volume. Set `synchronous_mode_strict: true` to stop writes instead.',
  synchronous_commit:
    'Commits do not wait for a standby, so a failover can lose acknowledged writes even in synchronous mode. Set the parameter `synchronous_commit` to `on`.',
  fsync:
    'A crash of a node can lose acknowledged writes and corrupt the data. Set the parameter `fsync` to `on`.',
  full_page_writes:
    'A crash of a node can corrupt pages, unless the file system never writes part of one. Set the parameter `full_page_writes` to `on`.',
  primary_stop_timeout:
    'A replication client that stops confirming blocks the shutdown of the primary, so a switchover stops all writes until the client is ended. Set `primary_stop_timeout`, which Patroni applies only in synchronous mode.',
  slots:
    'A new primary lacks the slots of replication clients, which then miss changes. List each as a permanent slot in `slots`.',
  pause:
    'Patroni is paused, and does not replace a primary that fails. Run `patronictl resume` after the maintenance.',
} as const;

const clientRisksOf = (
  config: z.output<typeof configSchema>,
  isAsync: boolean,
  mayHaveClients: boolean,
) => ({
  primary_stop_timeout:
    mayHaveClients && (isAsync || config.primary_stop_timeout + config.master_stop_timeout === 0),
  slots: mayHaveClients && Object.keys(config.slots).length === 0,
});

/**
 * Parses the body of `GET /config`.
 * @param hasClients there are replication clients that are no members
 */
export const settingsOf = (body: unknown, hasClients = false): Settings | undefined => {
  const { data } = configSchema.safeParse(body);
  if (data === undefined) return undefined;
  const plain = isOn(data.synchronous_mode) ? 'sync' : 'async';
  const mode = data.synchronous_mode === 'quorum' ? 'quorum' : plain;
  // The names of PostgreSQL's parameters are not case-sensitive.
  const parameters = new Map(
    Object.entries(data.postgresql?.parameters ?? {}).map(([key, text]) => [
      key.toLowerCase(),
      text,
    ]),
  );
  const commit = parameters.get('synchronous_commit');
  const isAsync = mode === 'async';
  const isStrict = !isAsync && isOn(data.synchronous_mode_strict);
  const allowsLogicalSlots = parameters.get('wal_level') === 'logical';
  const applies: Record<keyof typeof RISKS, boolean> = {
    synchronous_mode: isAsync,
    check_timeline: isAsync && !isOn(data.check_timeline),
    synchronous_mode_strict: !(isAsync || isStrict),
    synchronous_commit: isOff(commit) || commit === 'local',
    fsync: isOff(parameters.get('fsync')),
    full_page_writes: isOff(parameters.get('full_page_writes')),
    ...clientRisksOf(data, isAsync, hasClients || allowsLogicalSlots),
    pause: isOn(data.pause),
  };
  return {
    ttlMs: data.ttl * 1000,
    failoverMs: (data.ttl + 2 * data.loop_wait) * 1000,
    needsStandby: isStrict && !applies.synchronous_commit,
    isReadOnlyByDefault: isOn(parameters.get('default_transaction_read_only') ?? ''),
    allowsLogicalSlots,
    mode,
    isStandbyCluster: Object.values(data.standby_cluster ?? {}).some(Boolean),
    minReady: isStrict ? 1 + data.synchronous_node_count : 1,
    handover: {
      safety: isAsync || applies.synchronous_commit ? 'risky' : 'lossless',
      // In quorum mode any one standby may lack a write. Patroni compares them only if no candidate is named.
      successor: ({ async: 'named', sync: 'synchronous', quorum: 'chosen' } as const)[mode],
    },
    risks: Object.entries(RISKS)
      .filter(([setting]) => applies[setting as keyof typeof RISKS])
      .map(([setting, message]) => ({ setting, message })),
  };
};
