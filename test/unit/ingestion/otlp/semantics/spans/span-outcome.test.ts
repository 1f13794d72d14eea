// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  SPAN_KIND,
  SPAN_STATUS,
  SPAN_TRAIT,
} from '../../../../../../src/base/domain/telemetry/telemetry.ts';
import { NOW } from '../../../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../../../fixtures/otlp/oracle.ts';
import { serverSpan, tracesRequest } from '../../../../../fixtures/otlp/samples.ts';
import { type Attributes, attributes, reader } from './reader.ts';

const FLAGGED = { status: { code: 2 } };
const read = reader();
const spanOf = (kind: keyof typeof SPAN_KIND, of: Attributes, more: Message = {}) =>
  read(
    tracesRequest([
      serverSpan(NOW, { kind: SPAN_KIND[kind], attributes: attributes(of), ...more }),
    ]),
  ).spans;
const fails = (...span: Parameters<typeof spanOf>) =>
  spanOf(...span).status[0] === SPAN_STATUS.error;

describe('the status of a span', () => {
  const spellings = (code: number): Attributes[] => [
    { 'http.response.status_code': code },
    { 'http.status_code': code },
    { 'http.status_code': `${code}` },
    { status: `${code}`, outcome: 'ANY' },
  ];

  it.each([302, 400, 404, 408, 429, 499, 500, 503])(
    'follows HTTP %i in every spelling, whatever the flag',
    (code) => {
      for (const of of spellings(code)) {
        for (const flag of [0, 1, 2]) {
          expect(fails('server', of, { status: { code: flag } })).toBe(code >= 500);
          expect(fails('client', of, { status: { code: flag } })).toBe(
            [408, 429, 500, 503].includes(code),
          );
        }
      }
    },
  );

  it('follows the gRPC status, also inside an HTTP 200', () => {
    const failing = (kind: 'server' | 'client') =>
      Array.from({ length: 16 }, (_, at) => at + 1).filter((code) =>
        fails(kind, { 'rpc.grpc.status_code': code, 'http.status_code': 200 }, FLAGGED),
      );
    expect(failing('server')).toEqual([2, 4, 12, 13, 14, 15]);
    expect(failing('client')).toEqual([2, 4, 8, 12, 13, 14, 15]);
    expect(fails('server', { 'rpc.response.status_code': 'INTERNAL' })).toBe(true);
    expect(fails('server', { 'rpc.connect_rpc.error_code': 'not_found' }, FLAGGED)).toBe(false);
  });

  it('follows the flag without a code, and where the code was written before the failure', () => {
    expect(fails('server', {}, FLAGGED)).toBe(true);
    expect(fails('server', { status: '500' })).toBe(false);
    expect(fails('server', { outcome: 'SERVER_ERROR' })).toBe(true);
    expect(fails('server', { 'http.status_code': 200 }, FLAGGED)).toBe(false);
    expect(fails('server', { 'rpc.grpc.status_code': 0 }, FLAGGED)).toBe(true);
    expect(fails('client', { 'http.status_code': 200 }, FLAGGED)).toBe(true);
  });
});

describe('the traits of a span', () => {
  it.each<[keyof typeof SPAN_KIND, Attributes, string | null]>([
    ['server', { 'user_agent.original': 'kube-probe/1.33' }, 'prober'],
    ['server', { 'http.user_agent': 'ELB-HealthChecker/2.0' }, 'prober'],
    ['server', { 'http.user_agent': 'curl/8' }, 'otherAgent'],
    ['server', { 'http.status_code': 101 }, 'stream'],
    ['server', { 'http.response.header.content-type': ['text/event-stream'] }, 'stream'],
    ['server', { 'http.response.header.content-type': ['text/html'] }, null],
    ['server', { 'http.status_code': 499 }, 'abandoned'],
    ['server', { 'rpc.grpc.status_code': 1 }, 'abandoned'],
    ['server', { 'http.status_code': '0', response_flags: 'DC' }, 'abandoned'],
    ['server', { status: 'UNKNOWN', outcome: 'UNKNOWN' }, 'abandoned'],
    ['client', { 'error.type': 'TimeoutError' }, 'unanswered lost'],
    ['client', { 'rpc.grpc.status_code': 4 }, 'unanswered lost'],
    ['client', { 'http.status_code': 200, 'error.type': 'ReadError' }, 'unanswered'],
    ['client', { 'http.status_code': 503 }, 'lost'],
    ['client', { 'http.status_code': 500 }, null],
    ['client', { 'http.status_code': 200 }, null],
    ['client', { 'http.method': 'GET' }, 'unconfirmed'],
    ['client', { 'rpc.grpc.status_code': 1 }, 'rejected unconfirmed'],
    ['consumer', { 'messaging.operation': 'receive' }, 'receives'],
    ['client', { 'messaging.operation.name': 'poll' }, 'receives unconfirmed'],
    [
      'consumer',
      { 'messaging.operation.type': 'process', 'messaging.operation.name': 'poll' },
      null,
    ],
  ])('of a %s with %j: %s', (kind, of, traits) => {
    const [bits = 0] = spanOf(kind, of).traits;
    const found = Object.entries(SPAN_TRAIT).flatMap(([name, bit]) => (bits & bit ? name : []));
    expect(found.join(' ')).toBe(traits ?? '');
  });

  it.each<[Attributes, boolean]>([
    [{ 'url.path': '/ping' }, true],
    [{ 'http.path': '/ping' }, true],
    [{ 'http.target': '/ping?full=1' }, true],
    [{ 'http.url': 'http://10.0.0.1:80/ping' }, true],
    [{ 'url.path': '/pings' }, false],
    [{ 'url.path': '/pin' }, false],
    [{ 'http.url': 'http://ping' }, false],
    [{}, false],
  ])('finds the path /ping in %j: %s', (of, has) => {
    expect(spanOf('server', of).hasPath?.(0, '/ping')).toBe(has);
  });
});

describe('the text of an error', () => {
  const thrown = (type: string, message: string): Message => ({
    ...FLAGGED,
    events: [
      {
        name: 'exception',
        attributes: attributes({ 'exception.type': type, 'exception.message': message }),
      },
    ],
  });

  it.each<[Attributes, Message, string]>([
    [{ 'http.status_code': 429, 'error.type': '429' }, {}, 'HTTP 429'],
    [{ 'http.status_code': 500 }, thrown('KeyError', "'price'"), 'HTTP 500, KeyError'],
    [{ 'rpc.grpc.status_code': 14, 'error.type': 'UNAVAILABLE' }, {}, 'gRPC UNAVAILABLE'],
    [
      { status: '500', outcome: 'SERVER_ERROR', exception: 'IllegalStateException' },
      {},
      'HTTP 500, IllegalStateException',
    ],
    [
      {},
      thrown(
        'a.b.ConnectionError',
        `Pool(host='db'): gave up (Caused by E("[Errno 111] Connection refused"))`,
      ),
      'ConnectionError: connection refused (db)',
    ],
    [
      {},
      thrown('23', 'The operation was aborted due to timeout'),
      'The operation was aborted due to timeout',
    ],
    [{}, { status: { code: 2, message: 'no stock for item 17' } }, 'no stock for item *'],
    [{}, thrown('ECONNREFUSED', 'connect ECONNREFUSED 10.0.0.7:80'), 'ECONNREFUSED (10.0.0.7:80)'],
    ...[
      ['dial tcp 10.0.0.7:5432: connect: connection refused', 'connection refused (10.0.0.7:5432)'],
      ['dial tcp: lookup db.shop on 10.96.0.10:53: no such host', 'no such host (db.shop)'],
      ['dial tcp [fd00::7]:80: connect: connection refused', 'connection refused ([fd00::7]:80)'],
      ['connect ECONNREFUSED fd00:10:96::7:80', 'ECONNREFUSED (fd00:10:96::7:80)'],
      [
        'Connection refused: cart/[fd00:0:0:0:0:0:0:7]:80',
        'connection refused ([fd00:0:0:0:0:0:0:7]:80)',
      ],
      ["failed with (1040, 'Too many connections')", 'Too many connections'],
      [`${'cannot save: '.repeat(9)}no space left on device`, 'no space left'],
      ['getaddrinfo ENOTFOUND cart', 'ENOTFOUND (cart)'],
      ['Connection refused: cart/10.0.0.7:80', 'connection refused (10.0.0.7:80)'],
      [
        'pq: relation "shop.items" does not exist at position 4',
        'relation shop.items does not exist',
      ],
      ["(1146) Table 'shop.item' doesn't exist", "Table shop.item doesn't exist"],
      ["Unknown column 'total' in 'field list'", 'Unknown column total'],
    ].map(([message, text = '']): [Attributes, Message, string] => [
      {},
      { status: { code: 2, message } },
      text,
    ]),
    [{}, FLAGGED, ''],
  ])('of %j is its own words', (of, more, text) => {
    expect(spanOf('client', of, more).errorText?.(0)).toBe(text);
  });

  it.each([
    'user secret@example.org is unknown',
    'GET https://shop.example/secret?token=secret failed',
    'no row "secret"',
    "no row 'secret",
    'no column `secret`',
    'Key (name)=(a secret) already exists',
    'cannot resolve secret.example.org',
    'login with password: secret',
    'order secret-4711 at 10.1.2.3:5432',
    'failed\nsecret',
    'user "secret" does not exist',
    'connect to secret:1234@db failed: connection refused',
    'GET https://secret.example/x: connection refused',
  ])('masks the values in %j', (message) => {
    expect(spanOf('client', {}, thrown('Error', message)).errorText?.(0)).not.toMatch(/secret|\d/);
  });

  it('is short', () => {
    const text = spanOf('client', {}, thrown('Error', 'authentication '.repeat(999))).errorText?.(
      0,
    );
    expect(text).toHaveLength(120);
  });
});
