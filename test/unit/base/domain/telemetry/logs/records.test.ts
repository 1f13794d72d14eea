// SPDX-License-Identifier: Apache-2.0
import { getSystemErrorMap } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { errorLine, maskedLines } from '../../../../../../src/base/domain/telemetry/log-text.ts';
import { classifyError } from '../../../../../../src/base/domain/telemetry/logs/error-classes.ts';
import { loggedErrors, readLog } from '../../../../../../src/base/domain/telemetry/logs/records.ts';

const quoted = JSON.stringify;
const traceback = (last: string) =>
  `Traceback (most recent call last):\n  File "/app/db.py", line 3, in get\n    connect(timeout=3)\n${last}`;

const FORMATS: Readonly<Record<string, (error: string) => string>> = {
  plain: (e) => `2026/03/01 10:00:00 request failed: ${e}`,
  logfmt: (e) => `ts=2026-03-01T10:00:00Z level=error msg="no result" ua="ENOMEM" err=${quoted(e)}`,
  zap: (e) => quoted({ level: 'error', msg: 'no result', error: e }),
  pino: (e) =>
    quoted({
      level: 50,
      req: { query: { error: 'ENOSPC' } },
      err: { type: 'Error', message: e, stack: `Error: ${e}\n    at onTimeout (/a.js:1:1)` },
    }),
  'cut JSON': (e) => `{"level":"warn","error":${quoted(e)},"trace":"ab`,
  'JSON with a traceback': (e) =>
    quoted({ levelname: 'ERROR', message: 'no result', exc_info: traceback(`db.Broken: ${e}`) }),
  'a wrapped record': (e) =>
    quoted({
      level: 'info',
      msg: 'record',
      record: { error_severity: 'FATAL', message: e, query: "SELECT 'ENOMEM'" },
    }),
  MongoDB: (e) =>
    quoted({
      s: 'E',
      msg: 'Storage error message',
      attr: { error: 28, message: { msg: 'pwrite', error_str: e, error_code: 28 } },
    }),
  'an older MongoDB': (e) =>
    quoted({ s: 'E', msg: 'Storage error', attr: { error: 5, message: e } }),
  klog: (e) => `E0301 10:00:00.000001       1 store.go:12] ${e}`,
  colors: (e) => `\x1b[90m10:00:00\x1b[0m \x1b[31mERR\x1b[0m ${e}`,
  Java: (e) =>
    `2026-03-01 10:00:00 ERROR 1 --- [exec-1] a.Web : no result\n\na.WebException: wrapped\n\tat a.Timeout.run(Timeout.java:1)\nCaused by: a.DbException: ${e}\n\t... 3 more`,
  Python: (e) =>
    `[2026-03-01 10:00:00,001] ERROR in app: Exception on /a [GET]\n${traceback('KeyError: 1')}\n\nDuring handling of the above exception, another exception occurred:\n\n${traceback(`db.Broken: ${e}`)}`,
  'a header before each line': (e) =>
    `no result\n${traceback(`db.Broken: ${e}`)}`.replace(
      /^/gm,
      '2026-03-01 10:00:00.001 7 ERROR api.wrap ',
    ),
  Node: (e) => `Error: ${e}\n    at run (/a.js:1:1) {\n  sql: 'ENOMEM',\n  timeout: undefined\n}`,
  Elixir: (e) => `10:00:00.001 [error] GenServer Shop terminating\n** (Db.Broken) ${e}`,
  '.NET': (e) => `fail: Shop.Orders[0]\n      ${e}`,
  Ruby: (e) => `E, [2026-03-01T10:00:00.1 #1] ERROR -- : ${e}`,
  'a crash of Ruby': (e) => `app.rb:3:in 'get': ${e} (RuntimeError)\n\tfrom app.rb:9:in 'run'`,
  PostgreSQL: (e) =>
    `2026-03-01 10:00:00.001 UTC [7] ERROR:  ${e}\n2026-03-01 10:00:00.001 UTC [7] STATEMENT:  SELECT\n\t'disk full'`,
  nginx: (e) =>
    `2026/03/01 10:00:00 [error] 7#7: *1 ${e}, client: 192.0.2.1, server: _, request: "GET /a HTTP/1.1", host: "ENOMEM"`,
  'after a request': (e) => `GET /orders 500: ${e}`,
};

const ERRORS: readonly (readonly [string, string | undefined, object?])[] = [
  ['write /data/a.db: no space left on device', 'NoSpace', { path: '/data/a.db' }],
  ['ENOSPC: System limit for number of file watchers reached', 'TooManyFiles'],
  ['role "app" is not permitted to log in', 'LoginDisabled'],
  ['WRONGPASS invalid username-password pair or user is disabled.', 'LoginRefused'],
  ["(1040, 'Too many connections')", 'TooManyConnections'],
  ['permission denied for table orders', 'PermissionDenied'],
  ['column "price" of relation "items" does not exist', 'BadStatement'],
  ['attempt to write a readonly database', 'ReadOnly'],
  ['Lock wait timeout exceeded; try restarting transaction', 'Locked'],
  ['database disk image is malformed', 'DamagedData'],
  ['database "shop" does not exist', 'UnknownDatabase'],
  ['QueuePool limit of size 5 reached, connection timed out', 'PoolExhausted'],
  ['x509: certificate signed by unknown authority', 'TlsFailure'],
  ['unknown directive "lisen"', 'BadSetting'],
  ['Rate limit exceeded', 'RateLimited'],
  [
    'Error 111 connecting to cache:6379. Connection refused.',
    'Unreachable',
    { host: 'cache', port: 6379 },
  ],
  [
    'connection to server at "DB" (192.0.2.7), port 5432 failed: Connection refused',
    'Unreachable',
    { host: 'db', port: 5432 },
  ],
  ['dial tcp: lookup db.shop on 192.0.2.10:53: no such host', 'Unreachable', { host: 'db.shop' }],
  [
    'read tcp 192.0.2.1:53100->192.0.2.7:6379: connection reset',
    'ConnectionLost',
    { host: '192.0.2.7' },
  ],
  [
    'dial tcp [2001:db8::7]:80: connection refused',
    'Unreachable',
    { host: '2001:db8::7', port: 80 },
  ],
  [
    'Get "http://stock:8080/a": context deadline exceeded',
    'Timeout',
    { host: 'stock', port: 8080 },
  ],
  ['invalid input syntax for type integer: "no space left on device"', undefined],
  ['dial unix /run/db.sock: connect: no such file or directory', 'Unreachable'],
  ['cannot read the reply: EOF', 'ConnectionLost'],
  ['open /data/a/b: not a directory', 'MissingFile', { path: '/data/a/b' }],
  [String.raw`invalid character '\x00' looking for beginning of value`, 'DamagedData'],
  ["Aborted connection 9 to db: 'unconnected' user: 'unauthenticated'", undefined],
  ['failed to connect to the store', 'Unreachable'],
  ['MaxConnectionsError: Too many connections', 'PoolExhausted'],
  ['redis.exceptions.ConnectionError: Too many connections', 'PoolExhausted'],
  ['Mysql2::Error::ConnectionError: Too many connections', 'TooManyConnections'],
  ['SequelizeConnectionError: Too many connections', 'TooManyConnections'],
  [
    'could not resize shared memory segment "/PostgreSQL.12" to 4096 bytes: No space left on device',
    'NoSharedMemory',
  ],
  ['write /dev/shm/a: no space left on device', 'NoSharedMemory'],
  ['Validate failed: Migration checksum mismatch for migration version 3', 'EditedMigration'],
  ['block 7: checksum mismatch', 'DamagedData'],
  ['connect() to unix:/run/app.sock failed (2: No such file or directory)', 'Unreachable'],
  ['connect ENOENT /run/app.sock', 'Unreachable'],
  ['connection to server on socket "/run/a" failed: No such file or directory', 'Unreachable'],
  ['Connection to db:5432 refused. Check the port.', 'Unreachable', { host: 'db', port: 5432 }],
  ['host not found in upstream "stock"', 'Unreachable', { host: 'stock' }],
  ["Unrecognized VM option 'ExitOnOutOfMemoryError'", 'BadSetting'],
  ['Terminating due to java.lang.OutOfMemoryError: Java heap space', 'OutOfMemory'],
  ['read: input/output error', undefined],
  ['the ledger is unbalanced', undefined],
];

describe.each(Object.entries(FORMATS))('a log in the format %s', (_, format) => {
  it('gives each error once, with its class and place', () => {
    for (const [text, first, fields = {}] of ERRORS) {
      const found = loggedErrors(`started\n${format(text)}\n${format(text)}\nINFO done`);
      expect(found, text).toMatchObject([fields, fields]);
      expect(found[0]?.classes[0], text).toBe(first);
      expect(found[0]?.classes, text).toEqual(classifyError(text));
    }
  });

  it('quotes an error without a class, and groups it whatever its values', () => {
    const [a, b, other] = ['order 17 of "ann" is odd', 'order 9 of "bo" is odd', 'no stock'].map(
      (text) => loggedErrors(format(text))[0],
    );
    expect(other?.quote).toContain('no stock');
    expect(a?.key).toBe(b?.key);
    expect(a?.key).not.toBe(other?.key);
  });

  it('reads the same with timestamps, CRLF and a byte order mark', () => {
    const [log, time] = [format('disk full'), '2026-03-01T10:00:07.123456789Z'];
    const stamped = log.split('\n').map((line) => `${time} ${line}\r\n`);
    expect(loggedErrors(`\ufeff${stamped.join('')}`)).toEqual([
      { ...loggedErrors(log)[0], atMs: Date.parse(time) },
    ]);
  });

  it('keeps the reason of a long error, and no credential', () => {
    for (const steps of [0, 3, 60]) {
      const text = `${'a step: '.repeat(steps)}redis://app:Zq8secret@cache for ann@example.com: disk full`;
      const [found] = loggedErrors(format(text));
      expect(found?.quote).toContain('disk full');
      expect(quoted(found)).not.toMatch(/secret|ann@/i);
    }
  });
});

it.each<(sent: string, path: string) => string>([
  (sent, path) =>
    `192.0.2.1 - - [01/Mar/2026:10:00:00 +0000] "GET /${path} HTTP/1.1" 500 1 "-" ${quoted(sent)}`,
  (_, path) => `INFO:     192.0.2.1:4 - "GET /${path} HTTP/1.1" 401 Unauthorized`,
  (_, path) => `[GIN] 2026/03/01 - 10:00:00 | 500 | 1ms | 192.0.2.1 | GET      "/${path}"`,
  (_, path) => `GET /${path} 500 3.1 ms - 12`,
  (sent) => quoted({ level: 'info', msg: 'request', status: 500, agent: sent, error: null }),
  (sent) => `level=info msg=request agent=${quoted(sent)} err=<nil>`,
  (sent) => `2026-03-01 10:00:00 UTC [7] LOG:  statement: SELECT '${sent}'`,
])('takes nothing that a client sent for an error: form %#', (form) => {
  for (const text of [...ERRORS.map(([each]) => each), 'unauthorized', 'ENOSPC', 'ERROR'])
    expect(loggedErrors(form(text, encodeURIComponent(text))), text).toEqual([]);
});

it.each([
  'listening with timeout=30s',
  'connection closed',
  'imported 12 rows, 0 errors',
  'sync finished: failed=0',
  'WARN the option is deprecated',
  'Picked up JAVA_TOOL_OPTIONS: -Dapp.onCorrupt=corrupt -XX:+ExitOnOutOfMemoryError -Xss1M',
  '[INFO ] JVM arguments [-Xms1g, -XX:+HeapDumpOnOutOfMemoryError, -XX:ErrorFile=logs/a.log]',
  'Completed 401 Unauthorized in 2ms (ActiveRecord: 0.0ms)',
  '{"level":"info","msg":"record","record":{"error_severity":"LOG","message":"checkpoint starting"}}',
  '{"level":"info","msg":"saved","record":{"level":"error","message":"disk full"}}',
  '{"level":"info","msg":"reloading","reason":"signal"}',
])('finds no error in %j', (line) => expect(loggedErrors(line)).toEqual([]));

it.each([
  (status: number) =>
    `192.0.2.1 - - [01/Mar/2026:10:00:00 +0000] "GET /503 HTTP/1.1" ${status} 501`,
  (status: number) => `[GIN] 2026/03/01 - 10:00:00 | ${status} | 1ms | 192.0.2.1 | GET      "/a"`,
  (status: number) => `GET /a ${status} 3.1 ms - 502`,
  (status: number) => quoted({ level: 30, req: { status: 504 }, res: { statusCode: status } }),
  (status: number) => `level=info msg=request status=${status}`,
  (status: number) => `Completed ${status} Internal Server Error in 503ms (Allocations: 502)`,
  (status: number) =>
    `I, [2026-03-01T10:00:00.1 #501]  INFO -- : [a1] Completed ${status} OK in 3ms`,
  (status: number) => `method=GET path=/a format=html action=show status=${status} duration=503.1`,
])('reads only the status of a failed request: form %#', (form) => {
  expect(readLog(`${form(200)}\n${form(500)}`)).toMatchObject({
    errors: [],
    failures: [{ status: 500 }],
  });
});

it('keeps an announced state until it is lifted, and takes none from a request', () => {
  const statesOf = (...lines: string[]) =>
    readLog(lines.join('\n')).states.map(({ classes }) => classes[0]);
  const down =
    '[WARNING]  (1) : Server db/a is going DOWN for maintenance. 0 active and 0 backup servers left.';
  expect(statesOf(down)).toEqual(['ServerState']);
  expect(statesOf(down, 'Server db/a is UP/READY (leaving forced maintenance).')).toEqual([]);
  expect(
    statesOf(`192.0.2.1 - - [01/Mar/2026:10:00:00 +0000] "GET / HTTP/1.1" 200 1 "${down}"`),
  ).toEqual([]);
});

it('tells a dropped role from a wrong password by the detail of the server', () => {
  const classOf = (detail: string) =>
    loggedErrors(
      `[7] FATAL:  password authentication failed for user "app"\n[7] DETAIL:  ${detail}`,
    ).map(({ classes }) => classes[0]);
  expect(classOf('Role "app" does not exist.')).toEqual(['LoginDisabled']);
  expect(classOf('Connection matched pg_hba.conf line 1')).toEqual(['LoginRefused']);
});

it('takes the code of a look-alike for what the message means', () => {
  const log =
    "Error: could not resize shared memory segment\n    at a (/a.js:1:1) {\n  code: '53100'\n}";
  expect(loggedErrors(log)).toMatchObject([{ classes: ['NoSharedMemory'] }]);
});

it('quotes a detail only if it has a class', () => {
  const quoteOf = (detail: string) =>
    loggedErrors(quoted({ level: 50, err: { message: 'not saved', detail } }))[0]?.quote;
  expect(quoteOf('disk full')).toBe('not saved: disk full');
  expect(quoteOf('Failing row contains (Ann)')).toBe('not saved');
});

it('gives the code and the message of a system error the same class', () => {
  const both = [...getSystemErrorMap().values()]
    .map((texts) => texts.map((text) => classifyError(text)[0]))
    .filter((classes) => !classes.includes(undefined));
  expect(both.length).toBeGreaterThan(10);
  for (const [ofCode, ofMessage] of both) expect(ofCode).toBe(ofMessage);
});

it('gives short, printable quotes for any damaged log', async () => {
  const logs = Object.values(FORMATS).map((format) => format('disk full '.repeat(30)));
  const piece = fc
    .tuple(fc.constantFrom(...logs), fc.nat(40), fc.nat(600), fc.string({ unit: 'binary' }))
    .map(([log, from, to, noise]) => log.slice(from, to) + noise);
  await fc.assert(
    fc.property(fc.array(piece), (pieces) => {
      for (const { quote } of loggedErrors(pieces.join('\n')))
        expect(quote).toMatch(/^[^\p{Cc}\p{Cf}\p{Cs}]{0,240}$/u);
    }),
  );
});

it.each([
  `[1] [ERROR] Worker (pid:7) exited with code 3\n${traceback("gunicorn.errors.HaltServer: <HaltServer 'Worker failed to boot.' 3>")}`,
  '[1] [ERROR] Shutting down: Master\n[1] [ERROR] Reason: Worker failed to boot.',
  'ERROR:    Application startup failed. Exiting.',
  'error Command failed with exit code 1.',
  'npm error code 1\nnpm error path /app\nnpm error workspace a\nnpm error location /app',
  'the launcher failed',
  'GET /panic-room 200 1 ms',
])('quotes the exception of a crash, not %j', (after) => {
  expect(errorLine(maskedLines(`${traceback("KeyError: 'PORT'")}\n${after}`))).toBe(
    "KeyError: 'PORT'",
  );
});
