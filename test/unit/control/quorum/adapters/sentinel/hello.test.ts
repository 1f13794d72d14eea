// SPDX-License-Identifier: Apache-2.0
// A hello can make the cut-off Sentinel demote its server. Three pods on loopback: db-1 has replaced db-0.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { ReplicatedGroup } from '../../../../../../src/control/quorum/adapters/replication.ts';
import { createSentinelAdapter } from '../../../../../../src/control/quorum/adapters/sentinel/adapter.ts';
import { PATIENCE_MS } from '../../../../../patience.ts';

type Reply = string | number | readonly Reply[];

const MEMBERS = [0, 1, 2];
const hostOf = (member: number) => `127.0.0.${member + 1}`;

const encoded = (reply: Reply): string => {
  if (typeof reply === 'number') return `:${reply}\r\n`;
  return typeof reply === 'string'
    ? `$${reply.length}\r\n${reply}\r\n`
    : `*${reply.length}\r\n${reply.map(encoded).join('')}`;
};

const info = (fields: object): string =>
  Object.entries(fields)
    .map(([name, value]) => `${name}:${value}\r\n`)
    .join('');

const instance = (member: number, runid: string, more: object = {}): Reply =>
  Object.entries({ ip: hostOf(member), port: 1, runid, flags: '', 'last-ping-reply': 1, ...more })
    .flat()
    .map(String);

/** @param parent the history that the new primary continues */
const serverReplies = (member: number, parent: string): Record<string, Reply> => ({
  'INFO server': info({ redis_version: '8.8.0', run_id: `server${member}` }),
  'INFO replication': info({
    role: member === 2 ? 'slave' : 'master',
    master_replid: member === 0 ? 'old' : 'new',
    master_replid2: member === 0 ? '0' : parent,
    master_repl_offset: 9,
    second_repl_offset: 5,
  }),
  'INFO persistence': info({ aof_enabled: 1 }),
  'INFO keyspace': info({ db0: `keys=${member === 0 ? 100 : 1}` }),
});

const sentinelReplies = (member: number): Record<string, Reply> => {
  const primary = Math.min(member, 1);
  const settings = { quorum: 2, 'num-slaves': 2, 'down-after-milliseconds': 5_000 };
  return {
    'INFO server': info({ redis_version: '8.8.0', redis_mode: 'sentinel', run_id: 'a' }),
    'INFO sentinel': '',
    'SENTINEL MYID': `sentinel${member}`,
    'SENTINEL MASTERS': [
      instance(primary, `server${primary}`, { name: 'main', 'config-epoch': primary, ...settings }),
    ],
    'SENTINEL REPLICAS main': [],
    'SENTINEL SENTINELS main': MEMBERS.filter((each) => each !== member).map((each) =>
      instance(each, `sentinel${each}`),
    ),
  };
};

/** Serves one port at the address of each pod. Any command without a reply gets 1. */
const listen = async (repliesOf: (member: number) => Record<string, Reply>, heard: string[]) => {
  let port = 0;
  for (const member of MEMBERS) {
    const server = createServer((socket) => {
      socket.on('error', () => {});
      socket.on('data', (request) => {
        for (const frame of String(request)
          .split(/^\*\d+\r\n/m)
          .slice(1)) {
          const command = frame
            .replaceAll(/^\$\d+\r\n/gm, '')
            .trim()
            .replaceAll('\r\n', ' ');
          heard.push(`db-${member} ${command}`);
          socket.write(encoded(repliesOf(member)[command] ?? 1));
        }
      });
    }).listen(port, hostOf(member));
    await once(server, 'listening');
    onTestFinished(() => void server.close());
    ({ port } = server.address() as AddressInfo);
  }
  return port;
};

const DATABASE = [
  { name: 'redis', command: ['redis-server'] },
  { name: 'sentinel', command: ['redis-sentinel'] },
];
const WATCHER = { name: 'watcher', command: ['sh', '/scripts/watch.sh'] };

test.for([
  { when: 'nothing is in the way', parent: 'old', sidecars: [], told: ['db-0'] },
  { when: 'data is at stake', parent: 'unrelated', sidecars: [], told: [] },
  { when: 'a sidecar may act on a hello', parent: 'old', sidecars: [WATCHER], told: [] },
])('disconnects clients when $when, and tells $told', async ({ parent, sidecars, told }) => {
  const heard: string[] = [];
  const containers = [...DATABASE, ...sidecars];
  const group = {
    target: {
      system: 'sentinel',
      port: await listen((member) => serverReplies(member, parent), heard),
      sentinelPort: await listen(sentinelReplies, heard),
    },
    template: { spec: { containers } },
    disconnectsClients: true,
    pods: MEMBERS.map((member) => ({
      name: `db-${member}`,
      host: hostOf(member),
      containers: containers.map(({ name }) => name),
    })),
  } as unknown as ReplicatedGroup;
  const [adapter, signal] = [createSentinelAdapter({}), AbortSignal.timeout(PATIENCE_MS)];
  const { members, risks } = await adapter.observe(group, signal);
  const [replaced] = members;
  expect([replaced?.isReplaced, replaced?.atStake !== undefined]).toEqual([true, parent !== 'old']);
  heard.length = 0;
  expect(await adapter.disconnect?.(group, 'db-0', signal)).toEqual({ kind: 'ok' });
  expect(heard).toContain('db-0 CLIENT KILL TYPE normal');
  const hellos = heard.filter((each) => each.includes('PUBLISH'));
  expect(hellos.map((each) => each.split(' ')[0])).toEqual(told);
  expect(risks.filter(({ setting }) => setting === 'containers')).toHaveLength(sidecars.length);
});
