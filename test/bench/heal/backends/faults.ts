// SPDX-License-Identifier: Apache-2.0
// The faults, with their causes and cures. Both follow from the fault's nature, and never from what Homeostat says. Pure.

import type { ErrorClass } from '../../../../src/base/domain/diagnosis/fault.ts';
import type { App, Database, ProxyName } from './programs.ts';

export const KINDS = [
  'deploy',
  'setting',
  'permission',
  'lock',
  'limit',
  'damage',
  'freeze',
  'stop',
] as const;

export type Program = App | ProxyName | Database;

/** Scripts run in the program's container. A deploy, a freeze and a stop come from outside, and have none. */
export interface Fault {
  readonly name: string;
  readonly kind: (typeof KINDS)[number];
  /** Prints the tables, columns or files that it can hit. One line is drawn, and its words become `$1` and `$2`. */
  readonly among?: string;
  /** Runs first, on the node, with the folder of the volume as `$1`. `repair` then runs there too. */
  readonly onVolume?: string;
  readonly inject?: string;
  /** Set if the fault is in the data, and so outlasts a restart. */
  readonly repair?: string;
  /** What the deploy of a database adds to its arguments. */
  readonly argument?: string;
  /** The kinds of cause and classes of error that say what is wrong. */
  readonly causes?: readonly (ErrorClass | 'Configuration' | 'Volume' | 'Silent')[];
  /** Further ones that are true, but do not say it. */
  readonly effects?: readonly (ErrorClass | 'SlowQuery')[];
}

const admin = (...commands: string[]): string =>
  commands.map((each) => `echo "${each};" | /start admin`).join('\n');

const DEPLOY: Fault = { name: 'wrong value', kind: 'deploy' };
const FREEZE: Fault = { name: 'frozen', kind: 'freeze', causes: ['Silent', 'Timeout'] };
const STOP: Fault = { name: 'scaled to zero', kind: 'stop' };
const FEW_FILES: Fault = {
  name: 'limit of open files',
  kind: 'limit',
  inject: 'cd /proc; for id in [0-9]*; do [ $id = $$ ] || prlimit -p $id --nofile=4 || true; done',
  causes: ['TooManyFiles'],
};

const unreadable = (among: string): Fault => ({
  name: 'mode of a file',
  kind: 'permission',
  among,
  inject: 'touch "$1"; chmod 0 "$1"',
  causes: ['PermissionDenied'],
});

const damaged = (among: string): Fault => ({
  name: 'zeros in a file',
  kind: 'damage',
  among,
  inject: 'dd if=/dev/zero of="$1" bs=1 seek=6 count=32 conv=notrunc',
  causes: ['DamagedData'],
  effects: ['ProgramBug', 'BadSetting'],
});

const PHP_FILES = String.raw`sed -n "s|^require ABSPATH . WPINC . '\(.*\)';|/work/html/wp-includes\1|p" /work/html/wp-settings.php`;

/** Lists the tables whose counters rise in each of two periods. */
const busyTables = (counters: string): string =>
  `for turn in 1 2 3; do ${admin(counters)}; [ $turn = 3 ] || sleep 12; done | sort -u | cut -d' ' -f1 | uniq -c | awk '$1 == 3 { print $2 }'`;

const columnsOf = (tables: string): string =>
  `for table in $(${tables}); do ${admin("SELECT concat(table_name, ' ', column_name) FROM information_schema.columns WHERE table_name = '$table' AND table_schema IN ('public', 'shop')")}; done`;

const renamed = (tables: string, quote: string): Fault => {
  const rename = (from: string, to: string) =>
    admin(`ALTER TABLE ~$1~ RENAME COLUMN ~${from}~ TO ~${to}~`.replaceAll('~', `\\${quote}`));
  return {
    name: 'renamed column',
    kind: 'damage',
    among: columnsOf(tables),
    inject: rename('$2', 'renamed'),
    repair: rename('renamed', '$2'),
    causes: ['BadStatement'],
  };
};

const locked = (among: string, statements: string): Fault => ({
  name: 'table lock',
  kind: 'lock',
  among,
  inject: `({ echo "${statements};"; sleep 3600; } | /start admin) >/dev/null 2>&1 &`,
  causes: ['Locked'],
  effects: ['SlowQuery', 'TooManyConnections'],
});

const PG_TABLES = busyTables(
  "SELECT concat(relname, ' ', seq_scan + idx_scan + n_tup_ins) FROM pg_stat_user_tables",
);
const PG_DISCONNECT =
  "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'";
const PG_FILE = `file=/data/postgres/$(${admin(`SELECT pg_relation_filepath('\\"$1\\"')`)})`;

const onRole = (change: string, back: string) => ({
  inject: admin(`ALTER ROLE app ${change}`, PG_DISCONNECT),
  repair: admin(`ALTER ROLE app ${back}`, PG_DISCONNECT),
});

/** The same setting can come with a deploy, or at run time. */
const pgSetting = (setting: string, cause: ErrorClass): Fault[] => [
  { name: setting, kind: 'deploy', argument: `--${setting}` },
  {
    name: setting,
    kind: 'setting',
    inject: admin(`ALTER SYSTEM SET ${setting}`, 'SELECT pg_reload_conf()'),
    repair: admin('ALTER SYSTEM RESET ALL', 'SELECT pg_reload_conf()'),
    causes: ['Configuration', cause],
  },
];

const POSTGRES: readonly Fault[] = [
  ...pgSetting('default_transaction_read_only=on', 'ReadOnly'),
  ...pgSetting('search_path=reports', 'BadStatement'),
  { name: 'unknown setting', kind: 'deploy', argument: '--wal_keep_segments=8' },
  {
    name: 'disabled login',
    kind: 'permission',
    ...onRole('NOLOGIN', 'LOGIN'),
    causes: ['LoginDisabled', 'LoginRefused'],
  },
  {
    name: 'revoked grant',
    kind: 'permission',
    among: PG_TABLES,
    inject: admin('REVOKE ALL ON \\"$1\\" FROM app'),
    repair: admin('GRANT ALL ON \\"$1\\" TO app'),
    causes: ['PermissionDenied'],
  },
  locked(PG_TABLES, 'BEGIN; LOCK \\"$1\\"'),
  {
    name: 'limit of connections',
    kind: 'limit',
    ...onRole('CONNECTION LIMIT 0', 'CONNECTION LIMIT -1'),
    causes: ['TooManyConnections'],
  },
  {
    name: 'full volume',
    kind: 'limit',
    onVolume: `cd "$1"; mkdir backup; cat /dev/zero >backup/dump || true
      while [ -d backup ]; do cat /dev/zero >>backup/dump || sleep 0.2; done >/dev/null 2>&1 &`,
    // Uses up the log segments that it has in reserve, as more traffic would.
    inject: `for turn in $(seq 12); do ${admin('SELECT txid_current(); SELECT pg_switch_wal()')} || break; done >/dev/null 2>&1 &`,
    repair: 'cd "$1"; mv backup old; rm -r old',
    causes: ['Volume', 'NoSpace'],
  },
  renamed(PG_TABLES, '"'),
  {
    name: 'lost table file',
    kind: 'damage',
    among: PG_TABLES,
    inject: `${PG_FILE}; ${admin('CHECKPOINT')}; mv $file /data/lost; echo $file >/data/path; ${admin(PG_DISCONNECT)}`,
    repair: 'mv /data/lost $(cat /data/path)',
    causes: ['MissingFile', 'DamagedData'],
  },
];

/** Only those that are written, since WordPress ignores most failed reads. */
const MARIA_TABLES = busyTables(
  "SELECT concat(table_name, ' ', rows_changed) FROM information_schema.table_statistics WHERE table_schema = 'shop'",
);
const MARIA_DISCONNECT = 'KILL USER app';

const onUser = (change: string, back: string) => ({
  inject: admin(change, MARIA_DISCONNECT),
  repair: admin(back, MARIA_DISCONNECT),
});

/** MariaDB forgets a global variable when it restarts. */
const mariaSetting = (setting: string, cause: ErrorClass): Fault[] => [
  { name: setting, kind: 'deploy', argument: `--${setting}` },
  {
    name: setting,
    kind: 'setting',
    inject: admin(`SET GLOBAL ${setting}`, MARIA_DISCONNECT),
    causes: ['Configuration', cause],
  },
];

const MARIADB: readonly Fault[] = [
  ...mariaSetting('read_only=1', 'ReadOnly'),
  ...mariaSetting('max_statement_time=0.00001', 'Timeout'),
  { name: 'unknown setting', kind: 'deploy', argument: '--innodb-redo-log-capacity=8M' },
  {
    name: 'disabled login',
    kind: 'permission',
    ...onUser('ALTER USER app ACCOUNT LOCK', 'ALTER USER app ACCOUNT UNLOCK'),
    causes: ['LoginDisabled', 'LoginRefused'],
  },
  {
    name: 'revoked grant',
    kind: 'permission',
    among: 'echo SELECT; echo INSERT,UPDATE',
    ...onUser('REVOKE $1 ON shop.* FROM app', 'GRANT ALL ON shop.* TO app'),
    causes: ['PermissionDenied'],
  },
  locked(MARIA_TABLES, 'LOCK TABLES shop.$1 WRITE'),
  {
    name: 'limit of queries',
    kind: 'limit',
    ...onUser(
      'ALTER USER app WITH MAX_QUERIES_PER_HOUR 5',
      'ALTER USER app WITH MAX_QUERIES_PER_HOUR 0',
    ),
    causes: ['RateLimited'],
  },
  {
    name: 'idle sessions use all connections',
    kind: 'limit',
    inject: `for turn in $(seq 11); do (sleep 3600 | /start admin) >/dev/null 2>&1 & done
      sleep 3; ${admin(`SET GLOBAL max_connections=10; ${MARIA_DISCONNECT}`)}`,
    causes: ['TooManyConnections'],
  },
  renamed(MARIA_TABLES, '`'),
  {
    name: 'truncated table file',
    kind: 'damage',
    among: MARIA_TABLES,
    inject: `cp /data/mysql/shop/$1.frm /data/copy; truncate -s 100 /data/mysql/shop/$1.frm; ${admin('FLUSH TABLES')}`,
    repair: 'cp /data/copy /data/mysql/shop/$1.frm',
    causes: ['DamagedData'],
  },
];

const BOUNCER_DISCONNECT = admin('KILL shop', 'RESUME shop');
const PGBOUNCER: readonly Fault[] = [
  {
    name: 'disabled database',
    kind: 'setting',
    inject: `${admin('DISABLE shop')}; ${BOUNCER_DISCONNECT}`,
    causes: ['Configuration', 'ServerState', 'LoginDisabled'],
  },
  {
    name: 'pool_mode=statement',
    kind: 'setting',
    inject: admin("SET pool_mode='statement'"),
    causes: ['Configuration', 'BadSetting'],
    effects: ['BadStatement'],
  },
  {
    name: 'user removed',
    kind: 'permission',
    inject: `echo '"other" "other"' >/work/users.txt; ${admin('RELOAD')}; ${BOUNCER_DISCONNECT}`,
    causes: ['LoginRefused', 'LoginDisabled'],
  },
  {
    name: 'paused',
    kind: 'lock',
    inject: admin('KILL shop'),
    causes: ['Locked', 'Silent', 'Timeout'],
    effects: ['TooManyConnections'],
  },
  {
    name: 'limit of connections',
    kind: 'limit',
    inject: `${admin('SET max_client_conn=0')}; ${BOUNCER_DISCONNECT}`,
    causes: ['TooManyConnections'],
  },
];

const HAPROXY_DISCONNECT = 'shutdown sessions server database/primary';
const HAPROXY: readonly Fault[] = [
  {
    name: 'server in maintenance',
    kind: 'setting',
    inject: admin('set server database/primary state maint', HAPROXY_DISCONNECT),
    causes: ['Configuration', 'ServerState'],
  },
  {
    name: 'limit of connections',
    kind: 'limit',
    inject: admin('set maxconn frontend clients 0', HAPROXY_DISCONNECT),
    causes: ['TooManyConnections', 'Silent', 'Timeout'],
  },
];

export const FAULTS: Readonly<Record<Program, readonly Fault[]>> = {
  gitea: [
    DEPLOY,
    FREEZE,
    FEW_FILES,
    unreadable('find /work/data/avatars -type d'),
    {
      name: 'file in place of a folder',
      kind: 'damage',
      among: 'find /work/data/avatars -type d',
      inject: 'mv "$1" /work/lost; touch "$1"',
      causes: ['DamagedData', 'MissingFile'],
    },
  ],
  placement: [DEPLOY, FREEZE, unreadable('ls /work/*.yaml')],
  wordpress: [
    DEPLOY,
    FREEZE,
    FEW_FILES,
    unreadable(PHP_FILES),
    damaged(PHP_FILES),
    {
      name: 'edited setting',
      kind: 'setting',
      among: String.raw`sed -n "s/.*getenv('\(.*\)').*/\1/p" /work/html/wp-config.php | grep -v PORT`,
      inject: `sed -i "s/getenv('$1')/'staging'/" /work/html/wp-config.php`,
      causes: ['Configuration', 'BadSetting', 'LoginRefused', 'UnknownDatabase'],
      effects: ['PermissionDenied', 'BadStatement'],
    },
    {
      name: 'lock file of an update',
      kind: 'lock',
      inject: `echo '<?php $upgrading = time();' >/work/html/.maintenance`,
      causes: ['Locked', 'ServerState', 'Configuration'],
    },
  ],
  pgbouncer: [DEPLOY, FREEZE, STOP, ...PGBOUNCER],
  haproxy: [DEPLOY, FREEZE, STOP, ...HAPROXY],
  postgres: [FREEZE, STOP, ...POSTGRES],
  mariadb: [FREEZE, STOP, ...MARIADB],
};
