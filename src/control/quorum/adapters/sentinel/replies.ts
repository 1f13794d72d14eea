// SPDX-License-Identifier: Apache-2.0
// The fields that are read from the replies of a server and a Sentinel. Offsets and epochs stay decimal strings.
import { z } from 'zod';

const decimal = z.string().regex(/^\d{1,19}$/);
const number = z
  .string()
  .regex(/^-?\d{1,15}$/)
  .transform(Number);
const flag = z
  .string()
  .optional()
  .transform((text) => text === '1');
const id = z.string().regex(/^\w{0,40}$/);
const host = z.string().regex(/^[\w.:%-]{1,253}$/);
const version = z.string().regex(/^\d{1,3}\.\d{1,3}\.\d{1,3}/);
const path = z.string().regex(/^[ -~]{0,200}$/);

/** The lines `name:value` of INFO. */
const infoFields = z.string().transform((text): unknown =>
  Object.fromEntries(
    text.split('\r\n').map((line) => {
      const colon = line.indexOf(':');
      return [line.slice(0, Math.max(0, colon)), line.slice(colon + 1)];
    }),
  ),
);

/** A list of names and values in turn. */
const pairs = z
  .array(z.string().nullable())
  .transform((items) =>
    Object.fromEntries(
      items.flatMap((name, at) => (at % 2 === 0 ? [[name, items[at + 1] ?? '']] : [])),
    ),
  );

/** INFO server. Valkey also reports a `redis_version`, for old clients. */
export const PROGRAM = infoFields
  .pipe(
    z.object({
      redis_version: version,
      valkey_version: version.optional(),
      redis_mode: z.string().optional(),
      server_mode: z.string().optional(),
      run_id: id.min(1),
      uptime_in_seconds: number.optional(),
      config_file: z.string().optional(),
    }),
  )
  .transform((info) => {
    const [major = 0, minor = 0] = (info.valkey_version ?? info.redis_version)
      .split('.')
      .map(Number);
    const name = info.valkey_version ? ('valkey' as const) : ('redis' as const);
    const mode = info.server_mode ?? info.redis_mode;
    return {
      program: { name, major, minor },
      mode,
      runId: info.run_id,
      uptimeSeconds: info.uptime_in_seconds,
      hasFile: info.config_file !== '',
    };
  });

const listedReplica = z
  .string()
  .transform((line) => ({
    host: /(?:^|,)ip=([^,]*)/.exec(line)?.[1],
    isOnline: line.includes(',state=online'),
  }))
  .pipe(z.object({ host, isOnline: z.boolean() }));

/** INFO replication. */
export const REPLICATION = infoFields
  .pipe(z.record(z.string(), z.string()))
  .transform((info): unknown => ({
    ...info,
    listed: Object.entries(info).flatMap(([name, line]) => (/^slave\d+$/.test(name) ? line : [])),
  }))
  .pipe(
    z.object({
      role: z.enum(['master', 'slave']),
      master_replid: id,
      master_replid2: id,
      master_repl_offset: decimal,
      second_repl_offset: decimal.or(z.literal('-1')),
      master_failover_state: z.string().default('no-failover'),
      master_host: host.optional(),
      master_link_status: z.string().optional(),
      master_sync_in_progress: flag,
      slave_priority: number.optional(),
      slave_read_only: z.string().optional(),
      min_slaves_good_slaves: number.optional(),
      listed: z.array(listedReplica),
    }),
  )
  .transform((info) => ({
    role: info.role === 'master' ? ('primary' as const) : ('replica' as const),
    /** Names the history of writes that `offset` counts. A promotion starts a new one. */
    history: info.master_replid,
    offset: info.master_repl_offset,
    /** The history that it continues, and the first offset that the two do not share. */
    parent: /^0*$/.test(info.master_replid2)
      ? undefined
      : { history: info.master_replid2, end: info.second_repl_offset },
    isHandingOver: info.master_failover_state !== 'no-failover',
    follows: info.master_host,
    isLinkUp: info.master_link_status === 'up',
    isSyncing: info.master_sync_in_progress,
    priority: info.slave_priority,
    isWritableReplica: info.slave_read_only === '0',
    /** `min-replicas-to-write` is in force. This shows even where CONFIG is forbidden. */
    needsReplicas: info.min_slaves_good_slaves !== undefined,
    goodReplicas: info.min_slaves_good_slaves,
    listed: info.listed,
  }));

/** INFO persistence. */
export const PERSISTENCE = infoFields
  .pipe(
    z.object({
      loading: flag,
      async_loading: flag,
      aof_enabled: z.enum(['0', '1']),
      aof_last_write_status: z.string().optional(),
      rdb_last_bgsave_status: z.string().optional(),
      rdb_last_load_keys_loaded: number.optional(),
      rdb_last_load_keys_expired: number.optional(),
    }),
  )
  .transform((info) => ({
    isLoading: info.loading || info.async_loading,
    hasAppendLog: info.aof_enabled === '1',
    hasAppendFailed: info.aof_enabled === '1' && info.aof_last_write_status === 'err',
    hasSnapshotFailed: info.rdb_last_bgsave_status === 'err',
    /** False also where that does not show: with an append log, and before Redis 7. */
    hasLoadedNothing:
      info.aof_enabled === '0' &&
      info.rdb_last_load_keys_loaded === 0 &&
      info.rdb_last_load_keys_expired === 0,
  }));

/** INFO keyspace: the number of keys in all databases, and of those that expire. */
export const KEYS = z.string().transform((text) => {
  const lines = [...text.matchAll(/^db\d+:keys=(\d{1,15})(?:,expires=(\d{1,15}))?/gm)];
  const sumOf = (column: number) => lines.reduce((sum, line) => sum + Number(line[column] ?? 0), 0);
  return { keys: sumOf(1), expiringKeys: sumOf(2) };
});

/** INFO memory. */
export const MEMORY = infoFields
  .pipe(
    z.object({
      used_memory: number,
      mem_not_counted_for_evict: number,
      maxmemory: number,
      maxmemory_policy: z.string().max(40),
    }),
  )
  .transform((info) => ({
    isFull:
      info.maxmemory > 0 && info.used_memory - info.mem_not_counted_for_evict > info.maxmemory,
    policy: info.maxmemory_policy,
  }));

/** CONFIG GET min-replicas-*. */
export const WRITE_LIMIT = pairs
  .pipe(z.object({ 'min-replicas-to-write': number, 'min-replicas-max-lag': number }))
  .transform((config) => ({
    replicas: config['min-replicas-to-write'],
    maxLagSeconds: config['min-replicas-max-lag'],
  }));

/** CONFIG GET of one setting. */
export const SETTING = z.tuple([z.string(), z.string()]).transform(([, value]) => value);

/** CONFIG GET tls-*-file. */
export const TLS_FILES = pairs
  .pipe(z.object({ 'tls-ca-cert-file': path, 'tls-cert-file': path, 'tls-key-file': path }))
  .transform((config) => ({
    cacert: config['tls-ca-cert-file'],
    cert: config['tls-cert-file'],
    key: config['tls-key-file'],
  }));

/** INFO sentinel: whether the Sentinel has stopped acting because its clock jumped or it was stalled. */
export const IS_TILTED = infoFields
  .pipe(z.object({ sentinel_tilt: flag }))
  .transform((info) => info.sentinel_tilt);

/** SENTINEL MYID. */
export const SENTINEL_ID = id.min(1);

const instanceFields = z.object({
  ip: host,
  port: number,
  runid: id,
  flags: z.string().regex(/^[a-z_,]{0,200}$/),
  'last-ping-reply': number,
});

const instanceOf = (fields: z.output<typeof instanceFields>) => ({
  /** As announced: a pod's address, a DNS name or the address of a Service. */
  host: fields.ip,
  port: fields.port,
  /** Empty until a server has answered. */
  runId: fields.runid,
  flags: fields.flags.split(','),
  silentMs: fields['last-ping-reply'],
});

/** A server or another Sentinel, as a Sentinel knows it. */
export type Instance = ReturnType<typeof instanceOf>;

/** SENTINEL MASTERS. */
export const MONITORED = z.array(
  pairs
    .pipe(
      instanceFields.extend({
        name: z.string().regex(/^[^\p{C}\s]{1,128}$/u),
        'config-epoch': decimal,
        quorum: number,
        'num-slaves': number,
        'down-after-milliseconds': number,
        's-down-time': number.default(0),
        'failover-state': z.string().max(40).optional(),
      }),
    )
    .transform((fields) => ({
      name: fields.name,
      primary: instanceOf(fields),
      epoch: fields['config-epoch'],
      quorum: fields.quorum,
      /** With those that it does not list, because of `replica-announced no`. */
      replicaCount: fields['num-slaves'],
      downAfterMs: fields['down-after-milliseconds'],
      downMs: fields['s-down-time'],
      failoverState: fields['failover-state'],
    })),
);

/** SENTINEL REPLICAS. */
export const REPLICAS = z.array(
  pairs
    .pipe(
      instanceFields.extend({
        'slave-priority': number,
        'master-link-down-time': number,
        'slave-repl-offset': z.string().optional(),
      }),
    )
    .transform((fields) => ({
      ...instanceOf(fields),
      priority: fields['slave-priority'],
      offset: fields['slave-repl-offset'],
      linkDownMs: fields['master-link-down-time'],
    })),
);

/** SENTINEL SENTINELS. */
export const PEERS = z.array(pairs.pipe(instanceFields).transform(instanceOf));
