// SPDX-License-Identifier: Apache-2.0
// Turns the answers of a group into a probe. Pure.
import { quorumOf } from '../../../../theory/quorum/classify.ts';
import { someOf } from '../../../../theory/replication/at-stake.ts';
import type { MemberReport, ReplicationProbe } from '../../../../theory/replication/probe.ts';
import type { ReplicatedGroup } from '../replication.ts';
import type { Answers, Server } from './answers.ts';
import { atStakeInFence, atStakeInHandover, commandProblem } from './at-stake.ts';
import { coordinates } from './failover-commands.ts';
import { isFence } from './fence-setting.ts';
import { type Members, membersOf, type View } from './members.ts';
import type { Instance } from './replies.ts';
import { failoverRisksOf, replicasNeeded, risksOf } from './risks.ts';
import {
  type Agreement,
  agreementOf,
  isAlive,
  isPromoting,
  lastingTilt,
  lostElectionRisk,
  MISSED_MS,
  primaryIn,
  runningFailover,
  votesNeeded,
  whyNoFailover,
} from './votes.ts';
import { writeRefusalOf } from './write-refusals.ts';

const REACHED_MS = 2_500;
/** For the election and the promotion. A primary that acts as a replica is given 20 s more before it counts as down. */
const AFTER_DOWN_MS = 30_000;
/** From when a primary counts as down until its failover shows. */
const ELECTION_MS = 10_000;

interface Context extends Members, Agreement {
  readonly named: string | undefined;
  /** The named server, if it answers as a primary. */
  readonly primary: Server | undefined;
}

const answerOf = (
  { name, server, sentinel }: Answers[number],
  { servers, sentinels }: Members,
): Pick<MemberReport, 'answer' | 'note'> => {
  // Sentinels end all connections in a failover. Only a group that ends every one is set up differently than the policy says.
  if (server.kind === 'dropped' && servers.size + sentinels.size === 0)
    return {
      answer: 'failed',
      note: `${server.reason}: if it requires TLS, set \`quorum.serverName\`; also check \`protected-mode\` and \`maxclients\``,
    };
  if (server.kind === 'failed') return { answer: 'failed', note: server.reason };
  if (sentinel.kind === 'failed') return { answer: 'failed', note: `Sentinel: ${sentinel.reason}` };
  if (server.kind !== 'ok')
    return { answer: server.kind === 'closed' ? 'closed' : 'silent', note: server.reason };
  if (sentinel.kind !== 'ok') return { answer: 'ok', note: `Sentinel: ${sentinel.reason}` };
  if (sentinels.get(name)?.view === undefined)
    return { answer: 'ok', note: 'its Sentinel does not monitor the primary' };
  return sentinel.value.isTilted
    ? { answer: 'ok', note: 'its Sentinel is in TILT mode: check its CPU limit and the clock' }
    : { answer: 'ok' };
};

/** A new entry counts as just heard, but has no run ID before it really was. */
const isReached = (instances: readonly Instance[]): boolean | undefined => {
  if (instances.some(({ runId, silentMs }) => runId !== '' && silentMs < REACHED_MS)) return true;
  return instances.some(({ silentMs }) => silentMs >= MISSED_MS) ? false : undefined;
};

const linksOf = (view: View, { names, podOf }: Members) => {
  const links = names
    .filter((name) => name !== view.pod)
    .map((name) => {
      const isOwn = (instance: Instance): boolean => podOf(instance) === name;
      const ofServer = isReached([view.primary, ...view.replicas].filter(isOwn));
      return { name, isUp: ofServer ?? isReached(view.peers.filter(isOwn)) };
    });
  const where = (isUp: boolean) => links.flatMap((link) => (link.isUp === isUp ? link.name : []));
  return { reaches: where(true), misses: where(false) };
};

/** Whether a server that acts as primary beside the named one cannot have been promoted after it. */
const isReplaced = (server: Server, context: Context): boolean => {
  const { primary, majority, views, names, podOf } = context;
  if (primary === undefined || context.isDown || views.some(isPromoting)) return false;
  if (!majority.some((view) => primaryIn(view).runId === primary.runId)) return false;
  const wasNeverPromoted = server.parent === undefined;
  if (wasNeverPromoted || primary.parent?.history === server.history) return true;
  // Otherwise only the Sentinel that promoted it would know, so every one must have answered.
  const isStranger = (peer: Instance): boolean => isAlive(peer) && podOf(peer) === undefined;
  return views.length === names.length && !views.some(({ peers }) => peers.some(isStranger));
};

/** Offsets can be compared only within one history. */
const sharesHistory = (replica: Server, { history, parent }: Server): boolean =>
  replica.history === history ||
  (replica.history === parent?.history && BigInt(replica.offset) < BigInt(parent.end));

const replicaReport = (name: string, server: Server, { named, primary, podOf }: Context) => {
  const followed = podOf({ host: server.follows ?? '' });
  const isOnHistory = primary === undefined || sharesHistory(server, primary);
  const followsNamed =
    followed === undefined ? server.history === primary?.history : followed === named;
  const listed = primary?.listed.filter(({ isOnline }) => isOnline).map(podOf);
  const isListed = listed?.includes(name);
  return {
    position: isOnHistory ? BigInt(server.offset) : undefined,
    isConnected: named === undefined ? undefined : server.isLinkUp && followsNamed,
    isListed: !isListed && listed?.includes(undefined) ? undefined : isListed,
    mayLead: server.priority !== 0,
  };
};

const primaryReport = (name: string, server: Server, context: Context) => {
  const { named, primary } = context;
  const wasReplaced = name !== named && isReplaced(server, context);
  return {
    position: BigInt(server.offset),
    refusesWrites: (server.goodReplicas ?? Infinity) < (replicasNeeded(server) ?? 0),
    writeRefusal: writeRefusalOf(server)?.text,
    isReplaced: wasReplaced,
    atStake: wasReplaced && primary ? atStakeInFence(name, server, primary, context) : undefined,
  };
};

const serverReport = (name: string, server: Server, context: Context): Partial<MemberReport> => ({
  role: server.role,
  runId: server.runId,
  isBusy: server.isLoading || server.isSyncing,
  isPersistent: server.hasVolume !== false && (server.hasAppendLog || server.hasSnapshots),
  isFenced: server.writeLimit && isFence(server.writeLimit),
  ...(server.role === 'replica'
    ? replicaReport(name, server, context)
    : primaryReport(name, server, context)),
});

/** With TLS, a full server cannot say why it ends a connection. The Sentinels keep theirs, and so do not fail over. */
const connectionRefusalOf = ({ server }: Answers[number], { majority, servers }: Context) => {
  if (server.kind === 'full') return `refuses new connections: ${server.reason}`;
  return server.kind === 'dropped' &&
    servers.size > 0 &&
    majority.every((view) => isReached([primaryIn(view)]))
    ? 'ends new connections without an answer, but still answers the Sentinels: check `maxclients`'
    : undefined;
};

/** With further voters, a majority of the pods is no majority of the Sentinels. */
const outsideSentinels = ({ names, views, podOf }: Members): string | undefined => {
  const outside = views.flatMap(({ peers }) => {
    const reached = peers.filter((peer) => isReached([peer]));
    // A Sentinel that does not answer us cannot always be identified, so there must also be too many.
    return reached.length < names.length ? [] : reached.filter((peer) => !podOf(peer));
  });
  return outside.length === 0
    ? undefined
    : `Sentinels outside the StatefulSet vote too, which is not supported: ${someOf(outside.map(({ host }) => host))}`;
};

const doubtOf = (answers: Answers, members: Members): string | undefined => {
  const { names, views, servers, sentinels, podOf } = members;
  if (new Set(views.map(({ name }) => name)).size > 1)
    return 'the Sentinels monitor primaries of different names: set `quorum.clusterName`';
  if (views.length === 0 && sentinels.size >= quorumOf(names.length))
    return 'the Sentinels monitor no primary, or none of that name: check `quorum.clusterName`';
  const isOutside = ({ primary }: View): boolean =>
    isReached([primary]) === true && podOf(primary) === undefined;
  const watchesOutside = views.filter(isOutside).length >= quorumOf(names.length);
  if (watchesOutside && answers.every(({ server }) => server.kind === 'closed'))
    return 'no pod has a server on the expected port: check `quorum.port`. Sentinels in pods of their own are not supported';
  if (servers.size < names.length || names.length === 0) return undefined;
  if (answers.every(({ sentinel }) => sentinel.kind === 'closed'))
    return 'no pod has a Sentinel on the expected port: check `quorum.sentinelPort`. Sentinels in pods of their own are not supported';
  return watchesOutside
    ? 'the Sentinels monitor a primary outside the StatefulSet, which is not supported'
    : undefined;
};

const canCoordinate = ({ names, servers, sentinels }: Members): boolean =>
  names
    .flatMap((name) => [servers.get(name)?.program, sentinels.get(name)?.program])
    .every(coordinates);

export const interpret = (
  answers: Answers,
  group: Pick<ReplicatedGroup, 'pods'>,
): ReplicationProbe => {
  const members = membersOf(answers, group);
  const agreement = agreementOf(members);
  const { authority } = agreement;
  const named = authority.kind === 'named' ? authority.name : undefined;
  const server = members.servers.get(named ?? '');
  const primary = server?.role === 'primary' ? server : undefined;
  const context: Context = { ...members, ...agreement, named, primary };
  const tilt = lastingTilt(answers, agreement);
  const election = lostElectionRisk(members, agreement);
  const problem = commandProblem(answers, members) ?? election?.message;
  const inProgress = runningFailover(members);
  const cannotFailOver = tilt ?? whyNoFailover(members, agreement);
  const isEarly =
    !agreement.isDown || agreement.majority.every(({ downMs }) => downMs < ELECTION_MS);
  return {
    members: answers.map((answer) => {
      const { name } = answer;
      const own = members.servers.get(name);
      const view = members.views.find(({ pod }) => pod === name);
      return {
        name,
        ...answerOf(answer, members),
        ...(own && serverReport(name, own, context)),
        ...(!own &&
          primary?.listed.some((each) => each.isOnline && members.podOf(each) === name) && {
            isListed: true,
          }),
        ...(name === named && { atStake: atStakeInHandover(answers, members, tilt) }),
        ...(name === named && !own && { writeRefusal: connectionRefusalOf(answer, context) }),
        ...(view && linksOf(view, members)),
      };
    }),
    authority,
    doubt: doubtOf(answers, members) ?? outsideSentinels(members),
    inProgress,
    cannotFailOver,
    isFailoverDue: inProgress !== undefined || (isEarly && cannotFailOver === undefined),
    failoverObstacle: problem === undefined ? undefined : { isCertain: false, message: problem },
    failoverMs: Math.max(0, ...members.views.map(({ downAfterMs }) => downAfterMs)) + AFTER_DOWN_MS,
    minReady: Math.max(
      quorumOf(answers.length),
      ...members.views.map(votesNeeded),
      1 + (primary === undefined ? 0 : (replicasNeeded(primary) ?? 1)),
    ),
    handover: { safety: canCoordinate(members) ? 'lossless' : 'manual', successor: 'chosen' },
    risks: [
      ...risksOf([...members.servers.values()]),
      ...failoverRisksOf(answers),
      ...(election ? [election] : []),
    ],
  };
};
