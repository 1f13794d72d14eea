// SPDX-License-Identifier: Apache-2.0
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { loginQuery } from '../../../../../../src/control/quorum/adapters/patroni/login-query.ts';
import {
  type QueryResult,
  queryOnce,
} from '../../../../../../src/control/quorum/adapters/patroni/postgres.ts';
import { formsOf } from '../../../../../../src/control/quorum/adapters/patroni/scram.ts';
import { WriteChecker } from '../../../../../../src/control/quorum/adapters/patroni/write-check.ts';
import { ofLength } from '../../../../../length.ts';

const LOGIN = { user: 'homeostat', password: 'secret', database: 'postgres' };
const NEVER = new AbortController().signal;

const listen = async (letter: string, afterStartup: (socket: Socket) => unknown) => {
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .once('data', () => socket.once('data', () => afterStartup(socket)).write(letter)),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
};

test.for(['N', 'S'])('after the letter %s, malformed messages end the login', async (letter) => {
  let bytes: number[] = [];
  const server = await listen(letter, (socket) => socket.end(Buffer.from(bytes)));
  const message = fc
    .tuple(fc.constantFrom(...Buffer.from('REZNS')), fc.nat(12), fc.nat(12))
    .map(([type, length, code]) => [type, 0, 0, 0, length, 0, 0, 0, code]);
  await fc.assert(
    fc.property(fc.array(message), async (messages) => {
      bytes = messages.flat();
      expect((await queryOnce(server, LOGIN, '', NEVER)).kind).not.toBe('value');
    }),
    { numRuns: ofLength(20, 500) },
  );
});

test.for(['N', 'S'])(
  'after the letter %s, a server that hangs is left at the deadline',
  async (letter) => {
    const due = new AbortController();
    const server = await listen(letter, () => due.abort());
    expect(await queryOnce(server, LOGIN, '', due.signal)).toEqual({ kind: 'silent' });
  },
);

test.for([
  ['R\0\0\0\x08\0\0\0\x03', 'unsupported'],
  [`N\x7f\0\0\0${'x'.repeat(70_000)}`, 'silent'],
] as const)(
  'it sends no password in clear text, and reads no endless message: %#',
  async ([reply, kind]) => {
    const server = await listen('N', (socket) => socket.write(reply));
    expect(await queryOnce(server, LOGIN, '', NEVER)).toEqual({ kind });
  },
);

const auth = (code: number, data = '') =>
  `R\0\0\0${String.fromCharCode(8 + data.length, 0, 0, 0, code)}${data}`;

test.for([auth(12, 'v=AAAA'), ''])(
  'a wrong or missing SCRAM signature ends the login: %#',
  async (final) => {
    const server = await listen('N', async (socket) => {
      socket.write(auth(10, 'SCRAM-SHA-256\0\0'));
      const nonce = `${await once(socket, 'data')}`.split(',r=')[1];
      socket.write(auth(11, `r=${nonce}x,s=AAAA,i=1`));
      await once(socket, 'data');
      socket.end(`${final}${auth(0)}Z\0\0\0\x05I`);
    });
    expect(await queryOnce(server, LOGIN, '', NEVER)).toEqual({
      kind: 'unverified',
      by: 'signature',
    });
  },
);

test('without a CA, it sends no MD5 hash of the password', async () => {
  const received = Promise.withResolvers<Buffer[]>();
  const server = await listen('N', (socket) => {
    const chunks: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => socket.end() && chunks.push(chunk));
    socket.on('close', () => received.resolve(chunks)).write(auth(5, 'salt'));
  });
  expect(await queryOnce(server, LOGIN, '', NEVER)).toEqual({ kind: 'unsupported' });
  expect(await received.promise).toEqual([]);
});

test('with a CA, it does not log in without TLS', async () => {
  const server = await listen('N', (socket) => socket.end());
  expect(await queryOnce(server, { ...LOGIN, ca: 'any' }, '', NEVER)).toEqual({
    kind: 'unverified',
    by: 'certificate',
  });
});

test.for([
  ['plain', ['plain']],
  ['I\u00adX', ['IX', 'I\u00adX']],
  ['²😀', ['²😀', '2😀']],
] as const)('the forms of the password %s', ([password, forms]) => {
  expect(formsOf(password)).toEqual(forms);
});

const error = (sqlState: string, routine = ''): QueryResult => ({
  kind: 'error',
  sqlState,
  routine,
});
const PASSED: QueryResult = { kind: 'value', value: 'off' };
const FULL = error('53300');

test.for<[string, QueryResult[], string | undefined, number]>([
  ['one refusal', [FULL, PASSED], 'connections', 15],
  ['a connection now and then', [FULL, PASSED, PASSED, FULL], 'connections', 90],
  ['a refusal, then silence', [FULL, { kind: 'silent' }], 'connections', 60],
  ['a full disk', [error('53100')], 'disk', 90],
  ['a read-only default', [{ kind: 'value', value: 'on' }], 'readOnly', 90],
  ['the limit of its own role', [error('53300', 'InitializeSessionUserId')], undefined, 0],
  ['a wrong password', [error('28P01')], undefined, 0],
])('the seconds of refusal after %s', async ([, results, refusal, seconds]) => {
  let [nowMs, asked] = [0, 0];
  const checker = new WriteChecker(
    LOGIN,
    () => nowMs,
    async () => results[asked++] ?? results.at(-1)!,
  );
  const seen: string[] = [];
  for (; nowMs <= 90_000; nowMs += 1_000) {
    seen.push(checker.poll({ host: 'a', port: 1 }, false)?.refusal ?? '');
    await Promise.resolve();
  }
  expect(seen.filter(Boolean)).toEqual(new Array(seconds).fill(refusal));
  expect(checker.poll({ host: 'b', port: 1 }, false)).toEqual({
    doubt: expect.any(String),
    slotsAtRisk: 'unknown',
  });
});

const showing = (catalog: object = {}): QueryResult => ({
  kind: 'value',
  value: 'off',
  second: JSON.stringify({ slots: [], readOnlyDatabases: [], logsDiskTest: false, ...catalog }),
});
const CDC = showing({ slots: ['cdc'] });

/** Polls for two minutes. The primary repeats its last result. */
const polled = async (
  ofPrimary: readonly QueryResult[],
  ofReplicas: readonly QueryResult[] = [],
) => {
  let [nowMs, asked, diskTests] = [0, 0, 0];
  const checker = new WriteChecker(
    LOGIN,
    () => nowMs,
    async ({ host, port }, _, sql) => {
      if (sql === loginQuery(true)) diskTests += 1;
      return host === 'replica' ? ofReplicas[port]! : (ofPrimary[asked++] ?? ofPrimary.at(-1)!);
    },
  );
  const replicas = ofReplicas.map((_, port) => ({ host: 'replica', port }));
  const poll = () => checker.poll({ host: 'primary', port: 1 }, false, replicas);
  for (; nowMs < 119_000; nowMs += 1_000) {
    poll();
    await new Promise(setImmediate);
  }
  return { ...poll(), diskTests };
};

test.for<[string, QueryResult[], QueryResult[], object]>([
  ['no slot', [showing()], [FULL], { slotsAtRisk: [], diskTests: 12 }],
  ['a slot that every replica has', [CDC], [CDC, CDC], { slotsAtRisk: [] }],
  ['a slot that one replica lacks', [CDC], [CDC, showing()], { slotsAtRisk: ['cdc'] }],
  ['a replica that cannot be read', [CDC], [FULL], { slotsAtRisk: ['cdc'] }],
  ['a slot, then failed logins', [CDC, FULL], [], { slotsAtRisk: ['cdc'] }],
  ['no slot, then failed logins', [showing(), FULL], [], { slotsAtRisk: 'unknown' }],
  ['a dropped slot', [CDC, showing()], [], { slotsAtRisk: [] }],
  ['a malformed catalog', [showing({ slots: 1 })], [], { slotsAtRisk: 'unknown' }],
  [
    'a read-only database',
    [showing({ readOnlyDatabases: ['shop'] })],
    [],
    { doubt: expect.stringContaining('shop') },
  ],
  ['logged temporary files', [showing({ logsDiskTest: true })], [], { diskTests: 2 }],
])('the check with %s', async ([, primary, replicas, expected]) => {
  expect(await polled(primary, replicas)).toMatchObject(expected);
});
