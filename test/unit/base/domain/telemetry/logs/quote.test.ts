// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { nameOf } from '../../../../../../src/analysis/signals/logs/template.ts';
import {
  exitReasonLines,
  maskedLines,
  quoteOf,
} from '../../../../../../src/base/domain/telemetry/log-text.ts';
import { classifyError } from '../../../../../../src/base/domain/telemetry/logs/error-classes.ts';
import { nameWithoutData } from '../../../../../../src/base/domain/telemetry/logs/quote/span-name.ts';
import { withoutData } from '../../../../../../src/base/domain/telemetry/logs/quote/without-data.ts';
import { loggedErrors } from '../../../../../../src/base/domain/telemetry/logs/records.ts';
import { ERROR_TEMPLATES, PERSONAL_DATA } from '../../../../../fixtures/error-lines.ts';
import { PRIVATE_LINES } from '../../../../../fixtures/private-lines.ts';

const FORMATS = [
  (text: string) => `2026-03-01 10:00:00 ERROR ${text}`,
  (text: string) => JSON.stringify({ level: 'error', msg: text, customer: 'Okafor' }),
  (text: string) => `level=error msg=${JSON.stringify(text)} customer=Okafor`,
];

/** The parts of a datum by which it could be recognized. */
const piecesOf = (datum: string): readonly string[] =>
  datum.match(/\p{L}{3,}|\d{4,}|113\.\d+/gu)?.filter((each) => !/^(?:mail|test)$/.test(each)) ?? [];

describe.each(ERROR_TEMPLATES)('the quote of $line', ({ line, keeps }) => {
  it('keeps its words and its class, and none of the data', async () => {
    await fc.assert(
      fc.property(fc.record(PERSONAL_DATA), fc.constantFrom(...FORMATS), (data, format) => {
        const pieces: string[] = [];
        const text = line.replace(/<([A-Z]+)>/g, (_, name: keyof typeof data) => {
          pieces.push(...piecesOf(data[name]).filter((each) => !`${line} 2026`.includes(each)));
          return data[name];
        });
        const log = format(text);
        const [error] = loggedErrors(log);
        expect(error?.classes[0]).toBe(classifyError(text)[0]);
        for (const quote of [error?.quote ?? '', ...exitReasonLines(maskedLines(log), 1)]) {
          expect(
            [...pieces, 'Okafor'].filter((each) => quote.includes(each)),
            quote,
          ).toEqual([]);
          expect(quote).toContain(keeps);
          expect(classifyError(quote)[0]).toBe(error?.classes[0]);
        }
      }),
      { numRuns: 30 },
    );
  });
});

it.each([
  'ERROR:  relation "orders" does not exist',
  'Error: connect ECONNREFUSED 10.0.0.5:5432',
  'Error: connect ECONNREFUSED ::1:6379',
  'Error: getaddrinfo ENOTFOUND db-0.db.shop.svc.cluster.local',
  "Error: Cannot find module '@shop/cart-v2'",
  "Error: Cannot find module '/app/dist/main.js'",
  "ModuleNotFoundError: No module named 'psycopg2'",
  "ImportError: cannot import name 'url_quote' from 'werkzeug.urls'",
  "KeyError: 'DATABASE_URL'",
  'environment variable "PORT" is not set',
  "NameError: name 'totl' is not defined",
  "TypeError: Cannot read properties of undefined (reading 'plan')",
  "AttributeError: 'NoneType' object has no attribute 'plan'",
  'open /etc/shop/config.yaml: no such file or directory',
  "Error: ENOENT: no such file or directory, open 'certs/ca.pem'",
  'FATAL:  could not write lock file "postmaster.pid": No space left on device',
  'FATAL:  password authentication failed for user "shop"',
  'connection to server at "db" (10.0.0.5), port 5432 failed: Connection refused',
  "ERROR 1146 (42S02): Table 'shop.orders' doesn't exist",
  "Unknown column 'orders.total' in 'field list'",
  'E0301 10:00:00.123456 1 sync.go:62] "Error syncing orders" err="context deadline exceeded"',
  "P1001: Can't reach database server at `db`:`5432`",
  "Could not resolve placeholder 'shop.db.url'",
  'HikariPool-1 - Connection is not available, request timed out after 30000ms.',
  'java.net.ConnectException: Connection refused: db/10.0.0.5:5432',
  'dial tcp: lookup cache on 10.96.0.10:53: no such host',
  'rpc error: code = Unavailable desc = connection error',
  'x509: certificate signed by unknown authority',
  'Error: listen EADDRINUSE: address already in use 0.0.0.0:8080',
  'panic: runtime error: index out of range [5] with length 3',
  'PHP Fatal error:  Allowed memory size of 134217728 bytes exhausted',
  'NameError: uninitialized constant Billing::Ledger',
  'exec: "shopd": executable file not found in $PATH',
  '    at main (/app/node_modules/pg/lib/client.js:132:73)',
  'ORA-00942: table or view does not exist',
])('leaves %s as it is', (line) => {
  expect(withoutData(line)).toBe(line);
});

const wordsIn = (text: string): readonly string[] => text.toLowerCase().match(/[\p{L}\d]+/gu) ?? [];

it.each(PRIVATE_LINES)('keeps the error and no private word of %s', (marked) => {
  const line = marked.replace(/[⟦⟧⟪⟫]/g, '');
  const harmless = wordsIn(marked.replace(/⟦.*?⟧/g, ' '));
  const quotes = [loggedErrors(line, 'error')[0]?.quote ?? '', quoteOf(maskedLines(line)[0] ?? '')];
  for (const text of [...quotes, nameOf(line)]) {
    const leaked = wordsIn(text).filter((word) => !harmless.includes(word));
    expect(leaked, text).toEqual([]);
  }
  for (const [, error = ''] of marked.matchAll(/⟪(.*?)⟫/g))
    for (const quote of quotes) expect(quote).toContain(error);
});

it.each([
  ['GET /users/okafor/orders', 'GET /users/*/orders'],
  ['/invite/okafor%40mail.test', '/invite/*'],
  ['send the monthly invoice mail to Okafor', 'send the monthly invoice mail to *'],
  ["SELECT id FROM people WHERE name = 'Okafor'", 'SELECT id FROM people WHERE name = ?'],
  ['GET /users/{id}/wishlist', 'GET /users/{id}/wishlist'],
  ['hipstershop.CartService/GetCart', 'hipstershop.CartService/GetCart'],
])('names the span %s %s', (name, shown) => {
  expect(nameWithoutData(name)).toBe(shown);
});

it('finds the server and the file in the line with its data', () => {
  const log = `ERROR {"dsn":"postgres://db:5432"} open /data/uploads/okafor/a.bin: no space left`;
  expect(loggedErrors(log)).toMatchObject([
    {
      host: 'db',
      path: '/data/uploads/okafor/a.bin',
      quote: expect.not.stringContaining('okafor'),
    },
  ]);
});

it('names a reason that was inside a body', () => {
  expect(quoteOf('ERROR got {"to":"Okafor","why":"rate limited"}')).toBe(
    'ERROR got {*} (rate limited)',
  );
});

it('drops data from the template of a new log pattern', () => {
  const lines = ['no account for Chidi Okafor', 'rejected: Failing row contains (7, okafor)'];
  expect(lines.map((line) => nameOf(line))).toEqual([
    'no account for *',
    'rejected Failing row contains *',
  ]);
});

// A pattern that backtracks would need minutes.
it.each(['(', '=(', '{"', '"a" ', "'", '\\', '1 ', '1:', 'a.', 'aB', '/a', 'a://', '<a>', '` '])(
  'ends for a long run of %j',
  (piece) => {
    expect(withoutData(piece.repeat(20_000))).toBeTypeOf('string');
  },
);

it.each([
  ['ERROR invoice rejected: unknown 48291736K', 'invoice rejected', '48291736'],
  [
    'ERROR heap of 65536K is too small, use at least 262144',
    '65536K is too small, use at least 262144',
    '*',
  ],
  [
    'ERROR:  duplicate key value DETAIL:  Key (email)=(mara@example.org) already exists.',
    'duplicate key value',
    'mara',
  ],
  [
    "CalledProcessError: Command '['pg_dump', 'okafor']' returned non-zero exit status 2.",
    "'pg_dump' * returned non-zero exit status 2",
    'okafor',
  ],
  [
    'called `Result::unwrap()` on an `Err` value: SignatureMismatch { user: "mara" }',
    'SignatureMismatch',
    'mara',
  ],
])('keeps the error of %s, and not its data', (line, error, data) => {
  const quote = loggedErrors(line, 'error')[0]?.quote;
  expect(quote).toContain(error);
  expect(quote).not.toContain(data);
});
