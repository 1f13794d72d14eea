// SPDX-License-Identifier: Apache-2.0
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import {
  type QueryResult,
  queryOnce,
} from '../../../../../../src/control/quorum/adapters/patroni/postgres.ts';
import { WriteChecker } from '../../../../../../src/control/quorum/adapters/patroni/write-check.ts';
import { ofLength } from '../../../../../length.ts';

const LOGIN = { user: 'homeostat', password: 'secret', database: 'postgres' };
const NEVER = new AbortController().signal;

const listen = async (letter: string, afterStartup: (socket: Socket) => void) => {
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
    fc.asyncProperty(fc.array(message), async (messages) => {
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
  expect(checker.poll({ host: 'b', port: 1 }, false)).toEqual({ doubt: expect.any(String) });
});
