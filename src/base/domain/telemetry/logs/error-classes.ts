// SPDX-License-Identifier: Apache-2.0
/**
 * Classifies the text of an error from a span, an OTLP log or a pod's log. The phrases and codes in the table are those
 * of the C library, the common databases and brokers, and their drivers.
 */

import type { ErrorClass } from '../../diagnosis/fault.ts';
import { NAME_UNKNOWN, NOT_RESOLVED, RESOLVER_FAILED } from './lookup-errors.ts';

/** Matches an SQLSTATE code only after a word that announces it, because five digits alone may be a port. */
const sqlState = (...codes: readonly string[]): RegExp =>
  new RegExp(String.raw`\b(?:SQL ?STATE|code)\W{1,4}(?:${codes.join('|')})\b`);

/** How databases and their drivers say that a table, a column or the like is missing. */
const MISSING_SCHEMA = [
  /\b(?:relation|column|table|schema|sequence|view) \S{1,128} does(?: not|n't) exist|unknown column|no schema has been selected/,
  /no such (?:table|column)|has no column named|invalid (?:object|column) name|unconfigured table/,
  /\b(?:ER_NO_SUCH_TABLE|ER_BAD_FIELD_ERROR|Undefined(?:Table|Column)|ORA-009(?:04|42)|42(?:P01|703|S02|S22))\b/,
];

/**
 * The phrases of each class, in any letter case. The order is the ranking: a class that states a cause, such as `NoSpace`,
 * comes before a class that only says how a call ended, such as `Timeout`.
 */
const TABLE: Readonly<Record<Exclude<ErrorClass, 'StoppedListening'>, readonly RegExp[]>> = {
  NoSharedMemory: [/could not resize shared memory segment|insufficient shared memory/],
  NoSpace: [
    /no space left|not enough (?:free |disk )?space|(?:out of|insufficient|no free) (?:disk|storage)|disk quota exceeded/,
    /\b(?:disk|volume|file ?system|storage|table \S+|filegroup|log for database \S+) (?:is )?full\b|space exceeded/,
    /\b(?:Errcode:|errno:?|got error) 28\b|flood[ _-]stage|minimum free (?:disk|drive)|disk resource limit alarm|cannot reserve .{1,20} space/,
    /\b(?:ENOSPC|EDQUOT|SQLITE_FULL|ER_DISK_FULL|ER_RECORD_FILE_FULL|DiskFull|StorageFull|NOT_ENOUGH_SPACE|ORA-0165[2-4])\b/,
    sqlState('53100'),
  ],
  TooManyFiles: [
    /too many open files|no file descriptors|out of file descriptors|file watchers reached|inotify watch limit/,
    /\b(?:EMFILE|ENFILE)\b/,
  ],
  OutOfMemory: [
    /out ?of ?(?:shared )?memory|(?:cannot|unable to|could not) allocate memory|OOM command not allowed|GC overhead limit/,
    /allowed memory size of|memory limit (?:\S+ ){0,2}exceeded|circuit_breaking_exception/,
    /\b(?:ENOMEM|SQLITE_NOMEM|(?:No)?MemoryError|bad_alloc|ORA-0403[01])\b/,
    sqlState('53200'),
  ],
  ReadOnly: [
    /read[ _-]?only[ _]?(?:sql[ _]?)?(?:transaction|replica|slave|option|file ?system|database|mode)/,
    /\b(?:database|table|index|server|store)(?: \S+)? (?:is )?read[ -]?only|running in read-only/,
    /\b(?:EROFS|SQLITE_READONLY|ORA-16000)\b/,
    sqlState('25006'),
  ],
  LoginDisabled: [
    /not permitted to log ?in|(?:account|login|user \S+) (?:is |has been |was )(?:locked|disabled|blocked|suspended)/,
    /password (?:of the account )?has expired|has an expired password|\brole \S+ does not exist|no pg_hba\S* entry|pg_hba\S* rejects/,
    /is not allowed to connect to this|is blocked because of many|not have CONNECT privilege|permission denied for database/,
    /is not currently accepting connections|does not allow connections|\bdatabase \S+ is disabled|in offline mode/,
    /\b(?:ER_ACCOUNT_HAS_BEEN_LOCKED|ER_HOST_IS_BLOCKED|ER_HOST_NOT_PRIVILEGED|ORA-2800[01])\b/,
  ],
  TooManyConnections: [
    /too many (?:open )?(?:connections|clients)|remaining connection slots|max(?:imum)? number of (?:clients|connections|sessions)/,
    /(?:exceeded the|more than) \S?max_(?:user_)?connections|no more connections allowed|connection limit (?:\S+ ){0,2}(?:exceeded|reached)/,
    /worker_connections are not enough|maximum connections exceeded/,
    /\b(?:ER_CON_COUNT_ERROR|ER_TOO_MANY_USER_CONNECTIONS|ORA-000(?:18|20)|ORA-1251[69])\b/,
    sqlState('53300'),
  ],
  UnknownDatabase: [
    /\b(?:database|keyspace|bucket|vhost)(?: \S+)? (?:does(?: not|n't) exist|not found)|(?:unknown|no such) database(?! (?:type|driver|engine|dialect))/,
    /cannot open database \S+ requested|DB index is out of range/,
    /\b(?:ER_BAD_DB_ERROR|NoSuchBucket|ORA-12514)\b/,
    sqlState('3D000'),
  ],
  PermissionDenied: [
    /permission[ _]?denied|operation not permitted|insufficient[ _]?(?:privilege|permission)|command denied to user|must be owner of/,
    /access denied for user \S+ to database|access (?:to \S+ (?:path \S+ )?)?is denied|access ?denied(?! for user)|permission was denied/,
    /not authorized (?:on|to)|has no permissions? to|is forbidden:? User|violates row-level security|access violation: 114[23]|status code 403/,
    /\b(?:EACCES|EPERM|NOPERM|PermissionError|ER_(?:TABLE|DB|COLUMN)ACCESS_DENIED_ERROR|ORA-01031)\b/,
    sqlState('42501'),
  ],
  LoginRefused: [
    /auth(?:entication)? ?(?:fail|required|error)|access denied for user|login failed|login was refused|logon denied|no password supplied/,
    /invalid (?:password|credentials|username|api key)|(?:wrong|bad|incorrect) (?:password|credentials)|requires authentication/,
    /password (?:is |are )?(?:incorrect|does not match)|unable to authenticate|no such user|authorization violation|missing authentication|status code 401/,
    // MySQL calls every connection unauthenticated until it has logged in.
    /(?<!user: ')\bunauthenticated\b(?! user)/,
    /\b(?:WRONGPASS|NOAUTH|28P01|ER_ACCESS_DENIED_ERROR|ACCESS_REFUSED|unauthorized|HTTP 401)\b/,
    /\b(?:InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|ORA-01017)\b/,
  ],
  CertificateExpired: [/cert(?:ificate)?[ _]?(?:has[ _])?expired|expired certificate/],
  TlsFailure: [
    /certificate[ _]verify[ _]failed|signed by unknown authority|self[ -]signed certificate|unable to (?:verify the first|get local issuer)/,
    /PKIX path|certificate is (?:not )?valid for|(?:bad|unknown) certificate|handshake[ _]failure|wrong[ _]version[ _]number/,
    /does not look like a TLS|HTTP response to HTTPS|does not support SSL|SSL (?:is not enabled|(?:connection is )?required)|insecure transport/,
    /\b(?:SSLHandshakeException|ERR_TLS_CERT_ALTNAME_INVALID)\b/,
  ],
  Locked: [
    /\block[ _](?:wait[ _]|request )?time ?out|deadlock (?:detected|found|victim)|(?:database|table)(?: \S+)? is locked|still waiting for \w+Lock/,
    /(?:could not|cannot|unable to|failed to) (?:obtain|acquire|get) (?:\S+ ){0,2}lock\b|metadata lock|lock file \S+ already exists|busy running a script/,
    /(?:is |already )locked by|is already locked|\block (?:is |already ){1,2}held|waiting for (?:\w+ ){0,3}lock\b|LockObtainFailed/,
    /\b(?:EDEADLK|SQLITE_BUSY|SQLITE_LOCKED|ER_LOCK_WAIT_TIMEOUT|ER_LOCK_DEADLOCK|LockNotAvailable|ORA-000(?:54|60))\b/,
    sqlState('55P03', '40P01'),
  ],
  BadStatement: [
    ...MISSING_SCHEMA,
    /syntax error at|SQL syntax|\b42601\b|ERR unknown command|\bfunction \S{1,128} does(?: not|n't) exist/,
    /(?:operator|prepared statement \S+|function \S+ \S+) does not exist|prepared statement \S+ already exists|cached plan must not change/,
    /violates not-null constraint|doesn't have a default value|NOT NULL constraint failed|reached maximum value of sequence/,
  ],
  EditedMigration: [
    /migration checksum mismatch|checksum mismatch for migration|change ?sets? check ?sum|was previously applied but has been modified/,
  ],
  DamagedData: [
    /\bcorrupt(?:ed|ion)?\b|disk image is malformed|file is (?:encrypted or is )?not a database|invalid page (?:header )?in block/,
    /marked as crashed|(?:checksum|crc) (?:mismatch|error|(?:verification )?failed)|(?:bad|invalid) (?:magic|checksum|file format)/,
    /structure needs cleaning|locate a valid checkpoint|holding the wrong kind of value/,
    /incorrect (?:information in|key) file|tablespace is missing|could not read block|missing chunk number|unexpected (?:zero page|data beyond EOF)/,
    // A lost write leaves zero bytes in a file, and a parser reports them like this.
    /(?:unexpected|invalid|illegal|unacceptable) (?:character|byte|token) \W{0,3}(?:0x|x|u|U\+)0{2,4}\b|contain null bytes/,
    /\b(?:SQLITE_CORRUPT|SQLITE_NOTADB|CorruptIndexException|UnpicklingError|BadZipFile|ORA-01578)\b/,
    sqlState('XX001', 'XX002'),
  ],
  MissingFile: [
    /no such file|(?:file|template|directory)(?: \S+)? ?(?:not ?found|does ?not ?exist)|(?:cannot|could not) find (?:module|file)|no module named/,
    /unable to open database file|cannot load such file|failed opening required|stale (?:NFS )?file handle/,
    /(?:not|is) a directory|cannot find the (?:file|path)|find a part of the path|cannot open shared object/,
    /\b(?:ENOENT|ENOTDIR|EISDIR|ESTALE|SQLITE_CANTOPEN|NoSuchFileException|ClassNotFoundException|NoClassDefFoundError)\b/,
  ],
  BadSetting: [
    /(?:invalid|bad|unknown|unrecognized|missing(?: required)?) (?:config|setting|directive|flag|(?:VM )?option|env(?:ironment)? var)/,
    /(?:environment variable|env var|setting)(?: \S+)? (?:is )?(?:not set|missing|required|must be)|flag provided but not defined/,
    /(?:error|failed(?: to)?|unable to|cannot|could not) (?:pars|load|read)\w{0,3} (?:the )?config|could not resolve placeholder|failed to bind properties/,
    /config(?:uration)? ?(?:file )?(?:error|exception)|configuration file \S+ contains errors|address already in use/,
    /invalid (?:port|DSN|connection (?:string|option)|value for parameter)|(?:unknown|unsupported) (?:database (?:type|driver|engine|dialect)|driver|variable|startup parameter)/,
    /not allowed in \w+ pooling mode/,
    /\b(?:EADDRINUSE|ImproperlyConfigured)\b/,
  ],
  RateLimited: [
    /too many requests|rate[ _-]?(?:limit(?:ed|[ _]?exceeded| reached)|exceeded)|\b(?:HTTP|status code) 429\b|exceeded the \S?max_(?:questions|queries|updates)/,
    /\b(?:ThrottlingException|SlowDown|ProvisionedThroughputExceeded\w*)\b/,
  ],
  PoolExhausted: [
    /pool (?:is |has been |was )?(?:probably )?(?:exhausted|full|time(?:d )?out)|QueuePool limit|connection is not available/,
    /(?:obtain|acquir|fetch|get|checking out|waiting for)\w{0,4} (?:an? )?(?:\w+ )?(?:connection|resource) from (?:the )?(?:connection )?pool/,
    /max pool size was reached|timeout exceeded when trying to connect|query_wait_timeout|reached (?:pm\.max_children|MaxRequestWorkers)/,
    /\bConnectionError\W{1,3}No connection available/,
    /\b(?:PoolTimeout|\w{0,16}ConnectionAcquireTimeoutError)\b/,
  ],
  Unreachable: [
    /\bE(?:CONNREFUSED|HOSTUNREACH|NETUNREACH|TIMEDOUT)\b|connection ?refused|no route to host|(?:network|host) is unreachable/,
    /timeout expired|(?:connect(?:ion)?|read|command|i\/o) time(?:d )?out|no (?:live|healthy) upstream|has no server available|no reachable servers/,
    // If a pooler reports this, the pooler itself has been reached.
    /(?<!bouncer |pooler )(?:can't|cannot|could not|couldn't|unable to) (?:connect to|reach) (?:\S+ ){0,2}(?:server|host)|communications link failure|actively refused/,
    /server ?selection ?(?:error|time)|could not be established|connection attempt failed|unknown (?:\w+ )?server host|upstream connect error/,
    /\bconnection to \S+ refused|\bhost not found/,
    NAME_UNKNOWN,
    NOT_RESOLVED,
    RESOLVER_FAILED,
    /\b(?:NoBrokersAvailable|NoHostAvailable\w{0,9}|ORA-12541)\b/,
  ],
  ServerState: [
    /read[ _-]?only[ _]?(?:sql[ _]?)?(?:transaction|replica|slave|option)|running in read-only|mode during recovery|stepped ?down/,
    /\bnot[ _]?(?:writable[ _]?)?(?:primary|master|leader)|system is (?:shutting down|starting up|in recovery|not yet accepting)/,
    /due to administrator command|shutdown in progress|loading the dataset in memory|has not yet prepared node|etcdserver:? no leader/,
    /\b(?:25006|57P0[13]|MASTERDOWN|CLUSTERDOWN)\b/,
    /\b(?:MISCONF|NOREPLICAS|LEADER_NOT_AVAILABLE|NOT_ENOUGH_REPLICAS|ORA-0103[34])\b/,
  ],
  ConnectionLost: [
    /\bE(?:CONNRESET|PIPE)\b|socket hang up|broken pipe|other side closed|RemoteDisconnected|closed (?:the )?connection|lost connection/,
    /conn(?:ection)? ?(?:is |was |already |has been )?(?:reset|closed|terminated|lost)|(?:bad|invalid) connection(?! (?:string|option))|(?:has gone|went) away|not queryable|EOF detected|: (?:unexpected )?EOF\b/,
    /\b(?:ORA-0311[34])\b/,
  ],
  ProgramBug: [
    // Node's fetch reports a failed connection as a TypeError.
    /\bTypeError:? (?!fetch failed|terminated)|nil pointer dereference|index out of range|call to (?:undefined|a member function)/,
    /slice bounds out of range|entry in nil map|concurrent map (?:read|writes|iteration)|undefined method|unwrap\(\)` on a `None|PHP Parse error|object reference not set/,
    /\b(?:(?:Reference|Name|Attribute|NoMethod|ZeroDivision|StackOverflow|Recursion|UnboundLocal)Error|(?:NullPointer|NullReference|ClassCast|\w{0,12}OutOf(?:Range|Bounds))Exception)\b/,
  ],
  Timeout: [
    /time(?:d[ _]?)?out|deadline[ _]?exceeded|(?:execution[ _]time|statement_time) (?:of \S+ seconds? )?exceeded/,
    /canceling statement due to user request|query execution was interrupted|operation exceeded time limit/,
    // Go's HTTP client, once the user has given up waiting for its call.
    /\b(?:Get|Post|Put|Patch|Delete|Head) \S{1,300}: context canceled/,
  ],
};

/** A vague phrase such as `failed to connect to`. Drivers use it for a refused login too, so it counts only if no class matches. */
const NOT_CONNECTED =
  /(?<!bouncer |pooler )(?:can't|cannot|could not|couldn't|unable to|failed to|error) (?:connect(?:ing)? to|establish(?:ing)? (?:\w+ ){0,2}connection)/i;

const anyOf = (forms: readonly RegExp[]): RegExp =>
  new RegExp(forms.map(({ source }) => source).join('|'), 'i');

const ROWS = Object.entries(TABLE).map(([name, forms]) => ({
  name: name as ErrorClass,
  pattern: anyOf(forms),
}));

export const isErrorClass = (name: string): name is ErrorClass => Object.hasOwn(TABLE, name);

/** Returns a class's position in the table. A more specific class has a lower rank. */
export const rankOfClass = (errorClass: ErrorClass): number =>
  ROWS.findIndex(({ name }) => name === errorClass);

/** Errors that have the words of one class and mean another. `sign` is what tells them apart. */
const LOOK_ALIKES: readonly {
  readonly looksLike: ErrorClass;
  readonly sign: RegExp;
  readonly means: ErrorClass;
}[] = [
  // Linux reports the limit of file watchers as a full disk.
  { looksLike: 'NoSpace', sign: /inotify|file watchers|\bwatch /i, means: 'TooManyFiles' },
  {
    looksLike: 'NoSpace',
    sign: /shared memory segment|(?<![\w/])\/dev\/shm\b/i,
    means: 'NoSharedMemory',
  },
  // The pool of redis-py uses the words of MySQL's server. Other drivers qualify the name of their ConnectionError.
  {
    looksLike: 'TooManyConnections',
    sign: /(?:\bMaxConnections|(?:redis\.exceptions\.|(?<![\w.:]))Connection)Error\W{1,3}Too many connections/,
    means: 'PoolExhausted',
  },
  {
    looksLike: 'DamagedData',
    sign: /migration checksum|checksum mismatch for migration/i,
    means: 'EditedMigration',
  },
  // A socket file is missing while its server is down.
  {
    looksLike: 'MissingFile',
    sign: /(?:\[2002\]|\b(?:connect|server):) no such file|\bconnect ENOENT|\bconnect(?:\(\)|ing|ion)? to (?:unix\b|server on socket)/i,
    means: 'Unreachable',
  },
];

/** Phrases after which a parser repeats its input. A client chose that input, so it must not decide the class. */
const ECHO =
  /\b(invalid input (?:syntax|value)|invalid literal|incorrect \w+ value|for input string|duplicate entry|failing row|at or near|to use near|strconv\.\w+:|Key \().*/gi;
const PATH_OR_URL = /(?:\b[a-z]{2,12}:\/|(?<![\w/]))\/[^\s"',;)]+/gi;

/** An option of the JVM names what it prepares for, as `-XX:+ExitOnOutOfMemoryError` does. Each start prints them. */
const JVM_OPTION = /-XX:\S+|(?<![^\s[,])-D[a-z][\w.-]*=\S*|\b\w{0,16}OnOutOfMemoryError\b/g;

export const withoutOptions = (text: string): string => text.replace(JVM_OPTION, '*');

const withoutInput = (text: string): string =>
  withoutOptions(text).replace(ECHO, '$1').replace(PATH_OR_URL, '*');

/** Returns the class that an error means, given that its text has the words of `errorClass`. */
export const meaningIn = (text: string, errorClass: ErrorClass): ErrorClass =>
  LOOK_ALIKES.find(
    ({ looksLike, sign }) => looksLike === errorClass && sign.test(text.replace(ECHO, '$1')),
  )?.means ?? errorClass;

/** Returns the classes of an error's text, the most specific first, each with the words that show it. */
export const errorPhrases = (text: string): readonly (readonly [ErrorClass, string])[] => {
  const message = withoutInput(text);
  const matches = ROWS.flatMap(({ name, pattern }) => {
    const phrase = pattern.exec(message)?.[0];
    return phrase === undefined ? [] : [[meaningIn(text, name), phrase] as const];
  });
  if (matches.length > 0) return matches;
  const vaguePhrase = NOT_CONNECTED.exec(message)?.[0];
  return vaguePhrase === undefined ? [] : [['Unreachable', vaguePhrase]];
};

/** Returns the classes of an error's text, the most specific first. Pass it only text that is known to be an error. */
export const classifyError = (text: string): readonly ErrorClass[] => [
  ...new Set(errorPhrases(text).map(([name]) => name)),
];

const MISSING_SCHEMA_PATTERN = anyOf(MISSING_SCHEMA);

/** Returns whether an error says that a statement needs a table, a column or the like that the database does not have. */
export const isMissingSchema = (text: string): boolean =>
  MISSING_SCHEMA_PATTERN.test(withoutInput(text));
