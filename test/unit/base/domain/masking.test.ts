// SPDX-License-Identifier: Apache-2.0
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { maskedMessage } from '../../../../src/base/domain/masking.ts';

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
])('masks %j, and keeps %j', (form, kept) => {
  fc.assert(
    fc.property(fc.stringMatching(/^Z[a-z\d!#^]{5,12}$/), (secret) => {
      const masked = maskedMessage(form.replaceAll('%', secret));
      expect(masked).not.toContain(secret);
      expect(masked).toContain(kept);
      expect(maskedMessage(masked)).toBe(masked);
    }),
    { numRuns: 20 },
  );
});

it.each([
  'exec: "/bin/serve": stat /bin/serve: no such file or directory',
  'command "pg_isready" timed out',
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
])('keeps %j', (message) => expect(maskedMessage(message)).toBe(message));
