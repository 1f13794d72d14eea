// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LogPatterns } from '../../../../../src/analysis/signals/logs/log-patterns.ts';
import { placeOf, wordsOf } from '../../../../../src/analysis/signals/logs/template.ts';
import { maskedLines } from '../../../../../src/base/domain/telemetry/log-text.ts';
import { redact } from '../../../../../src/base/domain/text/redact.ts';
import { hintSearch } from '../../../../../src/base/domain/text/redaction/hint-search.ts';
import { subjectOf } from '../../../../../src/control/gitops/hosts/responses.ts';
import { undoCommandOf } from '../../../../../src/control/healing/diagnose/changes/undo-command.ts';
import { readAlerts } from '../../../../../src/ingestion/prometheus/alerts.ts';
import { apiErrorFromStatus } from '../../../../../src/kubernetes/client/api-error.ts';
import {
  maskedChangeCause,
  maskedTemplate,
} from '../../../../../src/kubernetes/objects/masked-template.ts';
import { messageOf } from '../../../../../src/kubernetes/objects/message.ts';
import { LEAK, printedCredentials } from '../../../../fixtures/printed-credentials.ts';
import { ofLength } from '../../../../length.ts';

const PRINTED = printedCredentials(1, ofLength(2_000, 20_000));

const alerts = async (summary: string) => {
  const alert = {
    labels: { namespace: 'shop' },
    annotations: { summary },
    startsAt: '2027-01-01',
    status: { state: 'active' },
  };
  return [...(await readAlerts({ json: async () => [alert] }, ['shop'], {}))];
};

/** Puts a credential where a reader shortens the text. */
const across = (limit: number, text: string): string => ` ${text}`.padStart(limit + 15, '. ');

it.each<[string, (text: string) => unknown]>([
  ['the error of a server', (text) => redact(text, ['made-up-token'])],
  ['a container log', (text) => maskedLines(`starting\n${text}\n${across(400, text)}`)],
  ['a log record', (text) => [wordsOf(text), placeOf(text)]],
  ['a message of Kubernetes', (message) => messageOf({ message })],
  ['a refusal of the API server', (message) => apiErrorFromStatus({ message }, 400).message],
  ['an annotation', (note) => maskedTemplate({ metadata: { annotations: { note } } })],
  ['a change cause', maskedChangeCause],
  ['a commit message', (text) => subjectOf(across(256, text))],
  ['an alert', (text) => alerts(across(253, text))],
])('no printed credential is read from %s', async (_, read) => {
  const leaked = [];
  for (const text of PRINTED) if (LEAK.test(JSON.stringify(await read(text)))) leaked.push(text);
  expect(leaked.slice(0, 12), `${leaked.length} leaked`).toEqual([]);
});

it('keeps the cause that follows a credential, however often it is applied', () => {
  const lost = PRINTED.filter((text) => !/authorization|cookie/i.test(text)).filter(
    (text) =>
      !redact(redact(`${text} failed: connection refused`)).endsWith('failed: connection refused'),
  );
  expect(lost.slice(0, 12)).toEqual([]);
});

it('finds the same hints as a search for each', async () => {
  const words = fc.array(fc.stringMatching(/^[ab-]{1,4}$/), { maxLength: 3 });
  await fc.assert(
    fc.property(fc.array(words), fc.stringMatching(/^[abAB á-]*$/), (lists, text) => {
      const bits = hintSearch(lists)(text);
      for (const [at, list] of lists.entries())
        expect((bits >>> at) & 1).toBe(
          Number(list.some((each) => text.toLowerCase().includes(each))),
        );
    }),
    { seed: 1 },
  );
});

it('drops a password from the log template that an earlier release saved', () => {
  const [logs, service] = [
    new LogPatterns(),
    Object({ tenant: { name: 'shop', factor: 3 }, workload: null }),
  ];
  const name = 'login failed pass swordfish';
  const saved = {
    level: 'error' as const,
    name,
    words: name.split(' '),
    firstMs: 0,
    toMs: 0,
    usualTimes: 1,
  };
  logs.restore(service, { slots: 9, sinceMs: 0, newestMs: 0, hasLogged: true, patterns: [saved] });
  logs.add(service, 'error', 'login failed, pass: swordfish', {
    timeMs: 1,
    podUid: null,
    traceId: null,
  });
  expect(logs.save(service)?.patterns).toMatchObject([{ name: 'login failed pass *' }]);
});

it('prints no command for a route that sets a credential', () => {
  const commandFor = (name: string) =>
    undoCommandOf(
      Object({
        kind: 'Route',
        object: { kind: 'HTTPRoute', namespace: 'shop', name: 'web' },
        fields: [{ path: 'spec.rules' }],
        previousSpec: JSON.stringify({
          set: [{ name, value: 'swordfish' }],
          backendRefs: [{ name: 'auth', port: 80 }],
          tls: [{ secretName: 'web-secret' }],
        }),
      }),
    );
  expect(['X-Team', 'Authorization'].map(commandFor)).toEqual([expect.any(String), undefined]);
});

// A pattern that takes quadratic time does not end on these.
it.each([
  'a',
  ' ',
  '\\',
  'pass=',
  'token "',
  '://a:',
  'eyJ-',
  '<pwd><![CDATA[',
  'command "a" ',
  'aB1',
  'host a:',
  '//a:',
  'alias set -a ',
])('reads to the end of a long run of %j', (part) => {
  const run = part.repeat(ofLength(2 ** 18, 2 ** 20) / part.length);
  expect(redact(`@ -a ${run}\npwd: swordfish`)).not.toContain('swordfish');
});

it.each([
  ['Liveness probe failed: command "sh -c login \\"a\\" %" timed out', '"sh REDACTED" timed out'],
  [
    'command timed out: "/bin/check %" timed out after 1s',
    '"/bin/check REDACTED" timed out after 1s',
  ],
  ['command "A=% check" timed out', 'timed out'],
  ['command "sh -c echo "a" %" timed out', 'timed out'],
  ['command "check\n%', 'command'],
  [
    'Exec lifecycle hook ([sh -c a %]) for Container "app" failed - error: command \'sh -c a %\' exited with 127: no',
    'exited with 127: no',
  ],
  ['exec: "/app %": stat /app %: no such file or directory: unknown', 'no such file'],
  ['caused "exec: \\"app %\\": executable file not found in $PATH"', 'not found in $PATH'],
  ['executable file `app %` not found in $PATH', '`app '],
  ['Get "http://10.0.0.1:80/up?a=1&b=%": context deadline exceeded', ':80/up?REDACTED": context'],
  ['Readiness probe failed: + check --password=% -v', ' -v'],
  ['Readiness probe failed: {"token": "%"}', 'token'],
  ['Readiness probe failed: token: %', 'token'],
  ['invalid environment variable "A=%"', '"A='],
  ['spec.containers[0].env[1].value: Invalid value: "%": no', 'env[1]'],
  ['{"args":["a]","%"],"image":"web:1"}', 'web:1'],
  ['v1.EnvVar{Name:"A", Value:"%"} Args:[]string{"%"}', 'Name:"A"'],
  ['could not translate host name "%@db" to address', '@db" to address'],
  ["Can't connect to MySQL server on 'a@%@db' (-2)", "@db' (-2)"],
  ['getaddrinfo ENOTFOUND %@db', 'ENOTFOUND'],
  ['dial tcp: lookup %@db: no such host', '@db: no such host'],
  ['java.net.UnknownHostException: %@db: Name or service not known', '@db: Name'],
  ['Error -2 connecting to %@cache:6379.', '@cache:6379'],
  ['connection to server on socket "@%@db/.s.PGSQL.5432" failed', 'failed'],
  ["Port could not be cast to integer value as '%'", 'Port could not'],
  ['invalid integer value "%" for connection option "port"', '"port"'],
  ['JDBC URL invalid port number: %', 'invalid port'],
  ["InvalidURL: nonnumeric port: '%'", 'nonnumeric port'],
  ['dial tcp: lookup tcp/%: unknown port', 'unknown port'],
  ['invalid dsn: missing "=" after "%" in connection info string', 'connection info'],
  ["invalid literal for int() with base 10: '%'", 'invalid literal'],
  ['NumberFormatException: For input string: "%"', 'NumberFormat'],
  [
    'assigning DB_PASSWORD to Password: converting \'%\' to type int. details: strconv.ParseInt: parsing "%": invalid syntax',
    'to type int',
  ],
  ['{"error":"strconv.Atoi: parsing \\"%\\": invalid syntax"}', 'invalid syntax'],
  ["[type=int_parsing, input_value='%', input_type=str]", 'int_parsing'],
  ['cannot unmarshal !!str `%` into int', 'into int'],
  ['invalid type: string "%", expected u16', 'expected u16'],
  ["The input string '%' was not in a correct format.", 'correct format'],
  ['postgres//app:%@db/shop', '@db/shop'],
  ['bad address "redis:/:%@cache"', '@cache'],
  ['bad address amqp:app:%@broker', '@broker'],
  ['+ mc alias set s3 http://store:9000 admin %', 'http://store:9000'],
  ['mc --insecure admin user add s3 app %', 'user add'],
  ['+ rabbitmqctl add_user app %', 'add_user'],
  ['htpasswd -bc /etc/users app %', 'htpasswd'],
  ['ACL SETUSER app on >% ~*', 'SETUSER app'],
  ['echo "app:%" | chpasswd', 'chpasswd'],
  ['vault operator unseal %', 'unseal'],
])('masks %j, and keeps %j', async (form, kept) => {
  await fc.assert(
    fc.property(fc.stringMatching(/^Z[a-z\d!#^]{5,12}$/), (secret) => {
      const masked = redact(form.replaceAll('%', secret));
      expect(masked).not.toContain(secret);
      expect(masked).toContain(kept);
      expect(redact(masked)).toBe(masked);
    }),
    { numRuns: 20 },
  );
});

it.each([
  'exec: "/bin/serve": stat /bin/serve: no such file or directory',
  'command "pg_isready" timed out',
  'password authentication failed for user app',
  "Access denied for user 'app'@'10.0.0.1' (using password: YES)",
  'WRONGPASS invalid username-password pair or user is disabled.',
  'ERR AUTH <password> called without any password configured for the default user',
  'fe_sendauth: no password supplied',
  'ORA-01017: invalid username/password; logon denied',
  'environment variable DB_PASSWORD is not set',
  "KeyError: 'DB_PASSWORD'",
  "missing variables: ['DB_PASSWORD', 'API_KEY']",
  'DB_PASSWORD_FILE=/run/secrets/db',
  'open /run/secrets/token: no such file or directory',
  'invalid token: token is expired by 3m',
  "SyntaxError: Unexpected token 'x' in JSON",
  'secret db-login not found',
  'dial tcp auth:8080: connect: connection refused',
  'lookup auth on 10.96.0.10:53: no such host',
  'POST /auth/token 401',
  'shop.AuthService/GetToken',
  'SELECT password FROM users WHERE token = $1',
  'Back-off pulling image "shop/auth:1.2"',
  'Failed to pull image "shop/authorization:v2": not found',
  'reading docker://registry.test:5000/web@sha256:ab12 as "shop/web@sha256:ab12"',
  'failed to fetch anonymous token: Get "https://auth.test/token": i/o timeout',
  'failed to fetch oauth token: unexpected status: 429 Too Many Requests',
  'repository does not exist or may require authorization: server message: insufficient_scope',
  'references non-existent secret key: tls.crt',
  "couldn't find key password in Secret shop/db",
  'MountVolume.SetUp failed for volume "token" : secret "db" not found',
  'MountVolume.SetUp failed for volume "db-password" : secret "db" not found',
  'error looking up service account shop/auth: serviceaccount "auth" not found',
  'error looking up service account shop/authorization: serviceaccount "authorization" not found',
  'error looking up service account shop/reset-password: serviceaccount "reset-password" not found',
  'Back-off pulling image "shop/reset-password:2"',
  '3 node(s) had untolerated taint {team/auth: true}',
  'User "ann@example.com" cannot act as "system:serviceaccount:auth:default"',
  'back-off 40s restarting failed container=mysql pod=mysql-primary-0_shop(1)',
  'could not translate host name "db" to address',
  'strconv.Atoi: parsing "30s": invalid syntax',
  'strconv.Atoi: parsing "": invalid syntax',
  "invalid literal for int() with base 10: 'tcp://10.96.0.7:6379'",
  'error parsing "config.yaml": line 3',
  'Back-off pulling image "shop/web:1.2@sha256:ab12"',
  'vault login failed: permission denied',
])('keeps %j', (message) => expect(redact(message)).toBe(message));
