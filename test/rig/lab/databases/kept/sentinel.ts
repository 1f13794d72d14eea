// SPDX-License-Identifier: Apache-2.0
// Redis for clients of ioredis that ask the Sentinels, or that connect to HAProxy.
import { Redis } from 'ioredis';
import { debianProgram, ensureDebianPackages } from '../../../toolchain/debian.ts';
import { CLIENT_TIMEOUT_MS, onMember, waitSlowly, wholeGroup } from '../group.ts';
import type { DatabaseLab } from '../lab.ts';
import { container, MEMBERS, VOLUMES } from '../pods.ts';
import { createSentinel, MASTER_NAME, SENTINEL, SERVER, type SentinelGroup } from '../sentinel.ts';
import type { Store, Writer } from './store.ts';

type Where =
  { host: string; port: number } | { name: string; sentinels: { host: string; port: number }[] };

/** The library's defaults, with timeouts and the handler for READONLY that its manual recommends. */
export const redisWriter = async (where: Where): Promise<Writer> => {
  const client = new Redis({
    ...where,
    connectTimeout: CLIENT_TIMEOUT_MS,
    commandTimeout: CLIENT_TIMEOUT_MS,
    reconnectOnError: ({ message }) => message.includes('READONLY'),
  }).on('error', () => undefined);
  await waitSlowly('a client reaches the primary', () => client.zadd('writes', 0, 0));
  return { add: (id) => client.zadd('writes', id, id), close: () => client.disconnect() };
};

const storeOf = (group: SentinelGroup, connect: Store['connect']): Store => ({
  pods: group.pods,
  connect,
  whole: () => wholeGroup(group),
  cutOff: (member) =>
    group.pods.cut(
      member,
      MEMBERS.filter((each) => each !== member),
    ),
  held: async () => onMember(group, await wholeGroup(group), (session) => session.all()),
});

/** Each of three clients has all Sentinels in its list, and begins with another. */
export const directSentinel = async (lab: DatabaseLab, namespace: string): Promise<Store> => {
  const group = await createSentinel(lab, namespace, {
    program: 'redis',
    announces: 'pods',
    defaults: 'groundhog2k',
  });
  const all = await Promise.all(
    MEMBERS.map(async (each) => ({ host: await group.pods.host(each), port: SENTINEL })),
  );
  return storeOf(group, () =>
    Promise.all(
      MEMBERS.map((first) =>
        redisWriter({
          name: MASTER_NAME,
          sentinels: [...all.slice(first), ...all.slice(0, first)],
        }),
      ),
    ),
  );
};

export const haproxyProgram = async (): Promise<string> => {
  await ensureDebianPackages(['liblua5.3-0', 'libopentracing-c-wrapper0']);
  return debianProgram('haproxy', '../sbin/haproxy');
};

/** As in the chart redis-ha: a new connection goes to the primary that two Sentinels name, and an open one stays. */
export const haproxyConfig = (
  hosts: readonly string[],
  listen: string,
  ports = { server: SERVER, sentinel: SENTINEL },
): string => {
  const backend = (name: string, question: string, answer: string, port: number, more = '') => [
    `backend ${name}`,
    'option tcp-check',
    `tcp-check send '${question}'\\r\\n`,
    `tcp-check expect string ${answer}`,
    ...hosts.map((host, at) => `server m${at} ${host}:${port} check inter 1s ${more}`),
  ];
  return `${[
    'global\nmaxconn 200\nnbthread 1',
    'defaults\nmode tcp\ntimeout connect 4s\ntimeout check 2s\ntimeout client 330s\ntimeout server 330s',
    `frontend clients\nbind ${listen}\ndefault_backend primary`,
    ...hosts.flatMap((host, at) =>
      backend(
        `named${at}`,
        `SENTINEL GET-MASTER-ADDR-BY-NAME ${MASTER_NAME}`,
        `${host}\\r\\n`,
        ports.sentinel,
      ),
    ),
    ...backend('primary', 'INFO replication', 'role:master', ports.server, 'fall 1 rise 1'),
    ...hosts.map(
      (_, at) => `use-server m${at} if { srv_is_up(m${at}) } { nbsrv(named${at}) ge 2 }`,
    ),
  ].join('\n')}\n`;
};

/** Three clients connect to one HAProxy. */
export const proxiedSentinel = async (lab: DatabaseLab, namespace: string): Promise<Store> => {
  const group = await createSentinel(lab, namespace, {
    program: 'redis',
    announces: 'services',
    defaults: 'redis-ha',
  });
  const { pods } = group;
  const config = haproxyConfig(await Promise.all(MEMBERS.map(group.addressOf)), `:${SERVER}`);
  const name = 'haproxy';
  await lab.must('POST', `${pods.core}/secrets`, { metadata: { name }, stringData: { config } });
  await lab.must('POST', `${pods.core}/pods`, {
    metadata: { name },
    spec: {
      containers: [container(name, `exec ${await haproxyProgram()} -db -f /files/config`, {})],
      volumes: [
        ...VOLUMES,
        { name: 'files', secret: { secretName: name } },
        { name: 'data', emptyDir: {} },
      ],
    },
  });
  const host = await waitSlowly(
    'HAProxy has an address',
    async () => (await pods.list()).find(({ metadata }) => metadata.name === name)?.status.podIP,
  );
  return storeOf(group, () => Promise.all(MEMBERS.map(() => redisWriter({ host, port: SERVER }))));
};
