// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  errorLine,
  exitReasonLines,
  maskedLines,
} from '../../../../../src/base/domain/telemetry/log-text.ts';

describe('a masked log', () => {
  it.each([
    'connecting to postgres://app:%@db:5432/shop',
    'redis://:a/%@cache',
    'dsn app:%@tcp(db:3306)/shop',
    'DB_PASSWORD=%',
    'DBPASS=%',
    'mysql -h db -uroot -p% shop',
    'redis-cli -h cache -a % ping',
    '["redis-cli", "-a", "%"]',
    'curl -fsu a:% http://web',
    'curl -u "a:b %"',
    'mongosh -u root -p %',
    '<db:password>a %</db:password>',
    'masterauth %',
    'sentinel auth-pass main %',
    '{"name":"DB_PASSWORD","value":"%"}',
    '{"value":"%","name":"DB_PASSWORD"}',
    'jdbc:oracle:thin:app/%@//db:1521/shop',
    'sqlplus app/%@10.0.0.1',
    'AWS_SECRET_ACCESS_KEY: %',
    '{"apiKey":"a \\" %","b":1}',
    '{"msg":"{\\"token\\":\\"a %\\"}"}',
    "{ password: 'a %' }",
    'Server=db;Pwd=%;',
    'Authorization: Digest %',
    'sent Bearer 1%',
    'run --db-password % -v',
    "CREATE ROLE app PASSWORD '%'",
    'pass\u001b[1mword=\u001b[0m%',
    'got eyJhbGciOiJIUzI1.%.x',
    'with a1B2c3D4e5F6g7H8%',
    'user %@example.com',
    '-----BEGIN RSA PRIVATE KEY-----\n%\n-----END RSA PRIVATE KEY-----',
  ])('hides the secret in %j', async (form) => {
    await fc.assert(
      fc.property(fc.stringMatching(/^Z[A-Za-z0-9]{9,14}$/), (secret) => {
        expect(maskedLines(form.replace('%', secret)).join()).not.toContain(secret);
      }),
      { numRuns: 20 },
    );
  });

  it.each([
    'FATAL: password authentication failed for user "app"',
    'cannot read token: permission denied',
    'secret "db" not found',
    'redis-cli -p 6379 ping; mkdir -p /data',
    'bypass=true',
    'dial tcp 10.0.0.1:5432: connect: connection refused',
    'org.example.OAuth2AuthorizationServerConfiguration in web-5d9c7b6f4-x2x1z',
    '  /go/pkg/mod/k8s.io/client-go@v0.31.0/rest/request.go:12',
  ])('keeps %j', (line) => expect(maskedLines(line)).toEqual([line]));

  it('has no control character', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary-ascii' }), (text) => {
        expect(maskedLines(`${text}\u009b\u202e`).join()).not.toMatch(/[\p{Cc}\p{Cf}]/u);
      }),
    );
  });
});

it('the telling lines are the errors above a long stack, else the end', () => {
  const stack = Array.from({ length: 50 }, (_, at) => `  at Error.fail (app.js:${at})`);
  expect(exitReasonLines(['starting', 'Error: no PORT', ...stack, 'done'], 3)).toEqual([
    'Error: no PORT',
    'done',
  ]);
  expect(exitReasonLines(['one', 'two', 'three'], 2)).toEqual(['two', 'three']);
});

it.each([
  ['Error: listen EACCES: permission denied', "Emitted 'error' event on Server instance at:"],
  ['error: password authentication failed', "  severity: 'FATAL',"],
  ['Error: connect ECONNREFUSED', '  [errors]: ['],
  ['  Error: missing setting', "  routine: 'auth_failed'"],
])('quotes %j, and not what Node.js prints below it', (error, detail) => {
  expect(errorLine(['starting', error, '    at main (/app.js:1:1)', detail, '}'])).toBe(error);
});
