// SPDX-License-Identifier: Apache-2.0
// What no real server sends, from a server on loopback.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { ReplicatedGroup } from '../../../../../../src/control/quorum/adapters/replication.ts';
import { createSentinelAdapter } from '../../../../../../src/control/quorum/adapters/sentinel/adapter.ts';
import { ReplyFilter } from '../../../../../../src/control/quorum/adapters/sentinel/reply-filter.ts';
import { ofLength } from '../../../../../length.ts';

const bulk = (text: string) => `$${text.length}\r\n${text}\r\n`;
const list = (items: readonly string[]) => `*${items.length}\r\n${items.join('')}`;
const bytes = (text: string) => Buffer.from(text, 'latin1');
const info = (fields: object) =>
  bulk(Object.entries(fields).reduce((text, [name, value]) => `${text}${name}:${value}\r\n`, ''));

const text = fc.string({ unit: fc.constantFrom(...'*$-+:019a\r\n\xff') });
const scalar = fc.oneof(
  text.map(bulk),
  fc.constantFrom('+OK\r\n', '-ERR no\r\n', ':7\r\n', '$-1\r\n', '*-1\r\n'),
);
const flat = fc.oneof(scalar, fc.array(scalar).map(list));
const anyReply = fc.oneof(flat, fc.array(flat).map(list));

test('passes on exactly the complete replies, however they are split', async () => {
  const sizes = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 });
  await fc.assert(
    fc.property(fc.array(anyReply), sizes, (replies, chunks) => {
      const filter = new ReplyFilter();
      filter.awaited = replies.length;
      const all = replies.join('');
      const ends = replies.map((_, at) => replies.slice(0, at + 1).join('').length);
      let passed = '';
      for (let [at, turn] = [0, 0]; at < all.length; turn += 1) {
        const next = at + chunks[turn % chunks.length]!;
        passed += filter.take(bytes(all.slice(at, next)))?.toString('latin1');
        expect(passed).toBe(all.slice(0, ends.findLast((end) => end <= next) ?? 0));
        at = next;
      }
    }),
  );
});

const login = { user: '', password: 'the-password' };

/** One pod, whose server does this at each request and whose Sentinel is the same server. */
const podThat = async (respond: (socket: Socket, request: string) => void) => {
  const server = createServer((socket) => {
    socket.on('error', () => {}).on('data', (request) => respond(socket, request.toString()));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const group = {
    target: { system: 'sentinel', port, sentinelPort: port },
    pods: [{ name: 'db-0', host: '127.0.0.1' }],
  } as unknown as ReplicatedGroup;
  const adapter = createSentinelAdapter({ login });
  const observe = async (signal = new AbortController().signal) =>
    (await adapter.observe(group, signal)).members[0]!;
  return { group, adapter, observe };
};

const PROGRAM = { redis_version: '8.8.0', redis_mode: 'standalone', run_id: 'a' };
/** The replies of a fenced primary to the first request. */
const repliesOf = (program: object = {}) => [
  '+OK\r\n',
  info({ ...PROGRAM, ...program }),
  info({
    role: 'master',
    master_replid: 'b',
    master_replid2: '0',
    master_repl_offset: 1,
    second_repl_offset: -1,
  }),
  info({ aof_enabled: 1 }),
  info({ db0: 'keys=3,expires=0' }),
  list(['min-replicas-to-write', '1000002', 'min-replicas-max-lag', '5'].map(bulk)),
  list([]),
  list([]),
  list([]),
  info({}),
];

test.for<[string, string, RegExp]>([
  ['an array that would fill the heap', '*33000000\r\n'.repeat(100), /too large/],
  ['nested arrays', '*1\r\n'.repeat(50_000), /too large/],
  ['an endless line', `+${'a'.repeat(1e6)}`, /too large/],
  ['a long string', bulk('a'.repeat(500_000)), /too large/],
  ['an unrequested null', '$-1\r\n'.repeat(20), /not from Redis/],
  [
    'an order to move',
    list(['MOVING', '1', '1', '127.0.0.1:1'].map(bulk)).replace('*', '>'),
    /not from/,
  ],
  ['HTTP', 'HTTP/1.1 400 Bad Request\r\n\r\n', /check the port/],
  ['the password', `-ERR ${login.password}\r\n`.repeat(10), /^INFO was rejected[^-]*$/],
  ['an old version', repliesOf({ redis_version: '6.0.9' }).join(''), /6\.0 is not supported/],
  ['a new version', repliesOf({ valkey_version: '10.0.0' }).join(''), /10\.0 is not supported/],
])('fails on %s', async ([, response, note]) => {
  const { observe } = await podThat((socket) => socket.write(response));
  expect(await observe()).toMatchObject({ answer: 'failed', note: expect.stringMatching(note) });
});

test('survives any damage to the replies', async () => {
  let response = '';
  const { observe } = await podThat((socket) => socket.end(bytes(response)));
  const damage = fc.tuple(
    fc.nat(9),
    fc.nat(120),
    fc.nat(5),
    fc.oneof(text, anyReply),
    fc.boolean(),
  );
  await fc.assert(
    fc.property(fc.array(damage, { maxLength: 3 }), async (damages) => {
      const replies = repliesOf();
      for (const [at, from, length, inserted, isWhole] of damages) {
        const was = replies[at]!;
        replies[at] = isWhole ? inserted : was.slice(0, from) + inserted + was.slice(from + length);
      }
      response = replies.join('');
      expect((await observe()).note).not.toContain('undefined');
    }),
    { numRuns: ofLength(100, 3_000) },
  );
});

test('a member that does not answer is silent when the signal aborts', async () => {
  const due = new AbortController();
  const { observe } = await podThat(() => due.abort());
  expect(await observe(due.signal)).toMatchObject({ answer: 'silent' });
});

test.for<[string, string]>([
  ['', 'unknown'],
  ['-NOPERM no\r\n-NOPERM no\r\n', 'refused'],
  ['+OK\r\n-NOPERM no\r\n', 'unknown'],
  ['+OK\r\n-ERR The server is running without a config file\r\n', 'ok'],
])('a removal of the fence that gets %j is sent once, and is %s', async ([response, kind]) => {
  const changes: string[] = [];
  const { adapter, group } = await podThat((socket, request) => {
    if (request.includes('INFO')) return void socket.write(repliesOf().join(''));
    changes.push(request.replace(/([*$]\d+\r\n)+/g, '').replaceAll('\r\n', ' '));
    socket.end(response);
  });
  const outcome = await adapter.unfence?.(group, 'db-0', new AbortController().signal);
  expect(outcome).toMatchObject({ kind });
  expect(changes).toEqual(['CONFIG SET min-replicas-to-write 2 CONFIG REWRITE ']);
});

test.for<[string, string, string]>([
  ['+OK\r\n', '/redis.conf', 'ok'],
  ['-NOPERM no\r\n', '/redis.conf', 'unknown'],
  ['-ERR Rewriting config file: No space left on device\r\n', '/redis.conf', 'unknown'],
  ['-NOPERM no\r\n', '', 'ok'],
])('a second removal that gets %j for the file %j is %s', async ([response, config_file, kind]) => {
  const unfenced = repliesOf({ config_file }).join('').replace(bulk('1000002'), bulk('2'));
  const { adapter, group } = await podThat((socket, request) =>
    socket.write(request.includes('INFO') ? unfenced : response),
  );
  const outcome = await adapter.unfence?.(group, 'db-0', new AbortController().signal);
  expect(outcome).toMatchObject({ kind });
});
