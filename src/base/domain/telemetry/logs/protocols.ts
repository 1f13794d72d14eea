// SPDX-License-Identifier: Apache-2.0
/**
 * Tells which kind of server an error can come from, and which kind a port, a name or an address stands for. Errors of
 * databases often name no host, but their words show the protocol. Each function returns an empty list for "not known".
 */

interface Signs {
  readonly ports: readonly number[];
  /** As in the name of a port or a workload, or in the scheme of a URL. Proxies and compatible servers count. */
  readonly names: string;
  /** The names of drivers, and messages that no other kind of server has. */
  readonly words: RegExp;
}

const SIGNS = {
  PostgreSQL: {
    ports: [5432, 6432, 26257],
    names: 'postgres(?:ql)?|pg(?:sql|bouncer|pool|host)?|cockroach(?:db)?|timescale(?:db)?',
    words:
      /postgres|psycopg|asyncpg|\b(?:pq:|pgx|pgconn|pg_|PG::|PSQL)|pgsql|bouncer|too many clients already|remaining connection slots|\b(?:relation|role) \S+ does not exist|password authentication failed|not permitted to log in|canceling statement due|the database system is|cannot execute [\w ]{1,24} in a read-only/i,
  },
  MySQL: {
    ports: [3306, 6033, 6446],
    names: 'mysql|mariadb|proxysql|percona|galera',
    words:
      /mysql|mariadb|\bER_[A-Z]{2}|communications link failure|access denied for user \S+@|lock wait timeout exceeded|server has gone away|\bError \d{4}(?: \(\w{5}\))?: |WordPress database error/i,
  },
  'SQL Server': {
    ports: [1433],
    names: 'mssql|sqlserver',
    words: /mssql|\bSQL ?Server(?:Exception)?\b|SqlClient/i,
  },
  Oracle: { ports: [1521], names: 'oracle', words: /\bORA-\d{5}/ },
  ClickHouse: { ports: [8123], names: 'clickhouse', words: /clickhouse|DB::Exception/i },
  MongoDB: { ports: [27017], names: 'mongo(?:db|s)?', words: /mongo/i },
  Cassandra: {
    ports: [9042],
    names: 'cassandra|scylla|cql',
    words: /cassandra|gocql|NoHostAvailable/i,
  },
  Redis: {
    ports: [6379, 22121, 26379],
    names: 'rediss?|valkey|keydb|dragonfly|sentinel',
    words:
      /(?<!p)redis(?!t|c[ao][rv])|\bpredis|valkey|jedis|lettuce|\b(?:MISCONF|WRONGPASS|WRONGTYPE|NOAUTH|NOPERM|CLUSTERDOWN|MASTERDOWN)\b|OOM command|ERR max number of clients|against a read.only (?:replica|slave)|MaxRetriesPerRequest/i,
  },
  Memcached: { ports: [11211], names: 'memcached?', words: /memcache|dalli/i },
  AMQP: {
    ports: [5672],
    names: 'amqps?|rabbitmq',
    words: /amqp|rabbit|\bpika\b|ACCESS_REFUSED/i,
  },
  Kafka: { ports: [9092], names: 'kafka|redpanda', words: /kafka|NoBrokersAvailable/i },
  NATS: { ports: [4222], names: 'nats', words: /\bnats\b/i },
  etcd: { ports: [2379], names: 'etcd', words: /etcd/i },
  // Only what an HTTP client says of a call. A program also logs the status of its own responses.
  HTTP: {
    ports: [443, 9200],
    names: 'https?|minio|s3|elasticsearch|opensearch',
    words:
      /(?:failed with|unexpected) (?:HTTP )?status|status code:? 4\d\d|\b(?:Get|Post|Put|Patch|Delete|Head) \\?"https?:|Axios|HTTPS?ConnectionPool|(?:Client|Server) Error: .{1,40} for url|cURL error|Guzzle|Faraday/i,
  },
} as const satisfies Record<string, Signs>;

export type Protocol = keyof typeof SIGNS;

const ALL = Object.keys(SIGNS) as readonly Protocol[];
const SQL: readonly Protocol[] = ['PostgreSQL', 'MySQL', 'SQL Server', 'Oracle'];
const SQL_WORDS =
  /SQL ?STATE|SQL(?:\w{0,24}Exception|Alchemy)|\b(?:JDBC|sql:)|Hikari|Sequelize|ActiveRecord|\bcolumn \S+ .{0,80}does not exist|unknown column/i;
const DATABASE_NAME = /(?<![a-z])(?:db|database|datasource|jdbc|sql|rds)(?:host|(?![a-z]))/;
const NAMES = new Map(
  ALL.map((each) => [each, new RegExp(`(?<![a-z])(?:${SIGNS[each].names})(?![a-z])`)]),
);

/** Stores have HTTP ports for their metrics, and errors get HTTP words from their request. So HTTP counts only alone. */
const mostSpecific = (found: readonly Protocol[]): readonly Protocol[] =>
  found.length > 1 ? found.filter((each) => each !== 'HTTP') : found;

/** Returns the protocols that some port numbers or names stand for. */
export const protocolsOfNames = (names: readonly unknown[]): readonly Protocol[] =>
  mostSpecific(
    ALL.filter((each) =>
      names.some((name) =>
        typeof name === 'number'
          ? SIGNS[each].ports.some((port) => port === name)
          : NAMES.get(each)?.test(String(name)),
      ),
    ),
  );

/** Returns the protocols of the address in a line of settings, in lower case. The scheme says most, and the key least. */
export const protocolsOfSetting = (line: string): readonly Protocol[] => {
  const scheme = /([a-z\d+:]{1,32}):\/\//.exec(line)?.[1] ?? '';
  const port = Number(/[a-z\d][:,](\d{3,5})(?![\w.@-])/.exec(line)?.[1]);
  const found = [scheme, port, line]
    .map((each) => protocolsOfNames([each]))
    .find((each) => each.length > 0);
  return found ?? (DATABASE_NAME.test(line) ? [...SQL, 'MongoDB'] : []);
};

/** Returns the protocols of the servers that an error can be about. */
export const protocolsOfError = (text: string, port?: number): readonly Protocol[] => {
  const found = ALL.filter((each) => SIGNS[each].words.test(text));
  const stores = found.filter((each) => each !== 'HTTP');
  if (stores.length > 0) return stores;
  const ofPort = protocolsOfNames(port === undefined ? [] : [port]);
  if (ofPort.length > 0) return ofPort;
  if (SQL_WORDS.test(text)) return [...SQL, 'ClickHouse'];
  // ClickHouse is called over HTTP too.
  return found.length > 0 ? ['HTTP', 'ClickHouse'] : [];
};

/** Returns whether both are known, and have a protocol in common. */
export const shareProtocol = (
  one: readonly Protocol[] = [],
  other: readonly Protocol[] = [],
): boolean => one.some((each) => other.includes(each));

/** Returns whether both are known, and have no protocol in common. */
export const differInProtocol = (
  one: readonly Protocol[] = [],
  other: readonly Protocol[] = [],
): boolean => one.length > 0 && other.length > 0 && !shareProtocol(one, other);
