// SPDX-License-Identifier: Apache-2.0
// Asks the server and the Sentinel of each pod. The answers are plain JSON without secrets, so they can be recorded.
import type { z } from 'zod';
import type { GroupAccess } from '../../../../base/domain/evidence/quorum.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import {
  locate,
  outlastsPod,
  type Process,
} from '../../../../kubernetes/objects/stores/sentinel-layout.ts';
import type { MemberPod, ReplicatedGroup } from '../replication.ts';
import {
  type Command,
  type Conversation,
  CREDENTIALS,
  converse,
  type Outcome,
  Unanswered,
} from './connection.ts';
import {
  coordinates,
  deniedCommands,
  type FailoverCommands,
  unknownCommands,
} from './failover-commands.ts';
import * as reply from './replies.ts';

type Commands = readonly Command[];

const PORT_FIELDS = { server: '`quorum.port`', sentinel: '`quorum.sentinelPort`' } as const;
const LOGIN_FILES = { server: 'password', sentinel: 'sentinel-password' } as const;
/** From the first release with `SENTINEL MYID` to the last major one that was tested. */
const VERSIONS = { redis: { from: [6, 2], to: 8 }, valkey: { from: [7, 2], to: 9 } } as const;

/** The first word of an error, such as `NOPERM`; empty for any other reply. */
export const errorCode = (answer: unknown): string =>
  answer instanceof Error ? (/^[A-Z]{2,16}\b/.exec(answer.message)?.[0] ?? 'ERR') : '';

const parsed = <T>(schema: z.ZodType<T>, command: string, answer: unknown): T => {
  const code = errorCode(answer);
  if (code === 'BUSY' || code === 'LOADING') throw new Unanswered('silent', 'it is busy');
  if (code === 'NOPERM')
    throw new Unanswered('failed', `the user may not run ${command}: add it to the user's ACL`);
  if (code !== '')
    throw new Unanswered('failed', `${command} was rejected: it must not be renamed or disabled`);
  const { data, success } = schema.safeParse(answer);
  if (success) return data;
  throw new Unanswered('failed', `the response to ${command} is not that of Redis or Valkey`);
};

/**
 * Logs in, identifies the process, and sends the commands. A rejected login counts only if the commands are rejected too:
 * many Sentinels have no password although their servers have one.
 */
export const begin = async (
  { send }: Conversation,
  process: Process,
  access: GroupAccess,
  commands: Commands,
) => {
  const login = process === 'sentinel' ? (access.watcherLogin ?? access.login) : access.login;
  const auth: Commands = login
    ? [['AUTH', ...(login.user ? [login.user] : []), login.password]]
    : [];
  const all = await send(...auth, ['INFO', 'server'], ...commands);
  const [info, ...replies] = all.slice(auth.length);
  const hasLogin = login !== undefined && errorCode(all[0]) === '';
  if (errorCode(info) === 'NOAUTH' || (errorCode(info) === 'NOPERM' && login && !hasLogin)) {
    const problem = login ? 'the login was rejected: correct' : 'it requires a login: put';
    const remedy = `\`${LOGIN_FILES[process]}\` in ${CREDENTIALS}`;
    throw new Unanswered('failed', `${problem} ${remedy}`);
  }
  const { mode, ...identity } = parsed(reply.PROGRAM, 'INFO', info);
  if (mode === 'cluster')
    throw new Unanswered('failed', 'it runs in cluster mode, which is not supported');
  if ((mode === 'sentinel') !== (process === 'sentinel'))
    throw new Unanswered('failed', `another process has the port: set ${PORT_FIELDS[process]}`);
  return { ...identity, hasLogin, replies };
};

type Program = z.output<typeof reply.PROGRAM>['program'];

const requireKnown = ({ name, major, minor }: Program): void => {
  const { from, to } = VERSIONS[name];
  if (major <= to && (major > from[0] || (major === from[0] && minor >= from[1]))) return;
  throw new Unanswered(
    'failed',
    `${name} ${major}.${minor} is not supported: use ${from.join('.')} to ${to}.x`,
  );
};

/** Reads a server of any version. Its settings are absent where CONFIG is renamed or forbidden. */
export const readServer = async (
  conversation: Conversation,
  group: ReplicatedGroup,
  access: GroupAccess,
) => {
  const { replies, ...identity } = await begin(conversation, 'server', access, [
    ['INFO', 'replication'],
    ['INFO', 'persistence'],
    ['INFO', 'keyspace'],
    ['CONFIG', 'GET', 'min-replicas-*'],
    ['CONFIG', 'GET', 'save'],
    ['CONFIG', 'GET', 'dir'],
    ['CONFIG', 'GET', 'stop-writes-on-bgsave-error'],
    ['INFO', 'memory'],
    ...(access.tls ? [['CONFIG', 'GET', 'tls-*-file'] as const] : []),
  ]);
  const [replication, persistence, keyspace, limit, save, dir, stops, memory, files] = replies;
  const [snapshots, directory] = [save, dir].map((each) => reply.SETTING.safeParse(each).data);
  return {
    ...identity,
    ...parsed(reply.REPLICATION, 'INFO', replication),
    ...parsed(reply.PERSISTENCE, 'INFO', persistence),
    ...parsed(reply.KEYS, 'INFO', keyspace),
    memory: reply.MEMORY.safeParse(memory).data,
    stopsWithoutSnapshot: reply.SETTING.safeParse(stops).data === 'yes',
    writeLimit: reply.WRITE_LIMIT.safeParse(limit).data,
    hasSnapshots: snapshots === undefined ? undefined : snapshots !== '',
    hasVolume: directory === undefined ? undefined : outlastsPod(group, directory),
    tlsFiles: reply.TLS_FILES.safeParse(files).data,
  };
};

/** Reads a Sentinel, and what it knows of the group's primary if it monitors one. */
export const readSentinel = async (
  conversation: Conversation,
  { target: { clusterName } }: ReplicatedGroup,
  access: GroupAccess,
) => {
  const { replies, program, hasLogin } = await begin(conversation, 'sentinel', access, [
    ['INFO', 'sentinel'],
    ['SENTINEL', 'MYID'],
    ['SENTINEL', 'MASTERS'],
  ]);
  requireKnown(program);
  const isTilted = parsed(reply.IS_TILTED, 'INFO', replies[0]);
  const id = parsed(reply.SENTINEL_ID, 'SENTINEL MYID', replies[1]);
  const own = { program, hasLogin, id, isTilted };
  const [monitored, another] = parsed(reply.MONITORED, 'SENTINEL MASTERS', replies[2]).filter(
    ({ name }) => name === (clusterName ?? name),
  );
  if (another !== undefined)
    throw new Unanswered('failed', 'it monitors several primaries: set `quorum.clusterName`');
  if (monitored === undefined) return { ...own, view: undefined };
  const [replicas, peers] = await conversation.send(
    ['SENTINEL', 'REPLICAS', monitored.name],
    ['SENTINEL', 'SENTINELS', monitored.name],
  );
  const view = {
    ...monitored,
    replicas: parsed(reply.REPLICAS, 'SENTINEL REPLICAS', replicas),
    peers: parsed(reply.PEERS, 'SENTINEL SENTINELS', peers),
  };
  return { ...own, view };
};

export type Server = Awaited<ReturnType<typeof readServer>>;
export type Sentinel = Awaited<ReturnType<typeof readSentinel>>;

/** What the two processes of each pod answered. */
export type Answers = readonly {
  readonly name: string;
  readonly server: Outcome<Server>;
  readonly sentinel: Outcome<Sentinel>;
  /** Absent until both have answered. */
  readonly commands?: FailoverCommands | undefined;
  /** When the Sentinel was first and last seen in TILT mode, unless it has been seen to leave it. */
  readonly tilt?: { readonly fromMs: UnixMs; readonly toMs: UnixMs } | undefined;
}[];

type PodAnswers = Answers[number];

export interface Call {
  readonly group: ReplicatedGroup;
  readonly access: GroupAccess;
  readonly signal: AbortSignal;
}

/** Talks to one process, at the address that Kubernetes has for its pod. */
export const talkTo = async <T>(
  { group, access, signal }: Call,
  pod: MemberPod | undefined,
  process: Process,
  talk: (conversation: Conversation) => Promise<T>,
): Promise<Outcome<T>> => {
  if (!pod?.host) return { kind: 'closed', reason: 'the pod is not running' };
  const at = { host: pod.host, port: locate(group, process).port, serverName: pod.serverName };
  return await converse(at, access.tls, signal, talk);
};

/** The questions count as errors in the server's statistics, so only those about denied commands are repeated. */
const readCommands = async (
  call: Call,
  pod: MemberPod,
  { server, sentinel, commands }: PodAnswers,
): Promise<FailoverCommands | undefined> => {
  if (server.kind !== 'ok' || sentinel.kind !== 'ok') return commands;
  const { runId, program } = server.value;
  const known = commands?.runId === runId ? commands : undefined;
  if (known?.denied?.length === 0) return known;
  const outcome = await talkTo(call, pod, 'server', async (conversation) => {
    await begin(conversation, 'server', call.access, []);
    const user = call.access.login?.user || 'default';
    return {
      runId,
      unknown: known?.unknown ?? (await unknownCommands(conversation, coordinates(program))),
      denied: coordinates(program)
        ? await deniedCommands(conversation, sentinel.value.id, user)
        : [],
    };
  });
  return outcome.kind === 'ok'
    ? outcome.value
    : (known ?? { runId: '', unknown: [], denied: null });
};

/** A Sentinel that keeps stalling also misses probes. */
const tiltOf = ({ sentinel, tilt }: PodAnswers, nowMs: UnixMs): PodAnswers['tilt'] => {
  if (sentinel.kind !== 'ok') return sentinel.kind === 'closed' ? undefined : tilt;
  return sentinel.value.isTilted ? { fromMs: tilt?.fromMs ?? nowMs, toMs: nowMs } : undefined;
};

/**
 * Writes nothing and never rejects.
 * @param before the previous answers
 */
export const readAnswers = (
  group: ReplicatedGroup,
  access: GroupAccess,
  signal: AbortSignal,
  before: Answers = [],
): Promise<Answers> =>
  Promise.all(
    group.pods.map(async (pod) => {
      // A signal of its own, since Node warns of more than ten listeners on one.
      const call = { group, access, signal: AbortSignal.any([signal]) };
      const [server, sentinel] = await Promise.all([
        talkTo(call, pod, 'server', async (conversation) => {
          const found = await readServer(conversation, group, access);
          requireKnown(found.program);
          return found;
        }),
        talkTo(call, pod, 'sentinel', (conversation) => readSentinel(conversation, group, access)),
      ]);
      const own = {
        ...before.find(({ name }) => name === pod.name),
        name: pod.name,
        server,
        sentinel,
      };
      return {
        ...own,
        commands: await readCommands(call, pod, own),
        tilt: tiltOf(own, group.nowMs),
      };
    }),
  );
