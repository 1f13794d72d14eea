// SPDX-License-Identifier: Apache-2.0
// What the Sentinels agree on, whether they are failing over, and whether they could.
import { quorumOf } from '../../../../theory/quorum/classify.ts';
import type { Authority, DataRisk } from '../../../../theory/replication/probe.ts';
import type { Answers } from './answers.ts';
import type { Members, View } from './members.ts';
import type { Instance } from './replies.ts';

/** A Sentinel pings once a second. Its own `s_down` comes only after `down-after-milliseconds`, often a minute. */
export const MISSED_MS = 5_000;
/** A failover that has promoted nobody this long after the primary went down is being repeated in vain. */
const FUTILE_MS = 60_000;
/** After a single stall, TILT mode ends in 30 s. */
const LASTING_TILT_MS = 35_000;
/** The states in which a failover has changed nothing yet. */
const ELECTING = ['wait_start', 'select_slave'];
/** Those in which the Sentinel has the new epoch, and still lists the previous primary. */
const PROMOTED = ['reconf_slaves', 'update_config'];

const isDown = ({ flags }: Instance): boolean => flags.includes('s_down');
export const isAlive = (each: Instance): boolean => !isDown(each) && each.silentMs < MISSED_MS;

/** The server that a Sentinel gives to clients. */
export const primaryIn = ({ primary, replicas, failoverState = '' }: View): Instance =>
  (PROMOTED.includes(failoverState) && replicas.find(({ flags }) => flags.includes('promoted'))) ||
  primary;

/** Whether a Sentinel has begun to promote a replica. */
export const isPromoting = ({ failoverState }: View): boolean =>
  failoverState !== undefined && !ELECTING.includes(failoverState);

export interface Agreement {
  readonly authority: Authority;
  /** The Sentinels that name the same primary, if they are a majority. */
  readonly majority: readonly View[];
  /** Most of them consider that primary down. */
  readonly isDown: boolean;
}

const newestEpoch = (views: readonly View[]): bigint =>
  views.reduce((newest, { epoch }) => (BigInt(epoch) > newest ? BigInt(epoch) : newest), -1n);

export const agreementOf = ({ names, views, podOf }: Members): Agreement => {
  const unknown = (reason: string): Agreement => ({
    authority: { kind: 'unknown', reason },
    majority: [],
    isDown: false,
  });
  const needed = quorumOf(names.length);
  if (views.length < needed) return unknown('fewer than a majority of the Sentinels answer');
  const camps = Map.groupBy(views, (view) => podOf(primaryIn(view)) ?? primaryIn(view).host);
  const [key, majority] = [...camps].find(([, camp]) => camp.length >= needed) ?? [];
  if (key === undefined || majority === undefined)
    return unknown('no majority of the Sentinels names the same primary');
  const term = newestEpoch(majority);
  const ahead = views.find(({ epoch }) => BigInt(epoch) > term);
  if (ahead !== undefined)
    return unknown(`the Sentinel of ${ahead.pod} knows of a newer failover than the majority`);
  const down = majority.filter((view) => isDown(primaryIn(view))).length > majority.length / 2;
  if (names.includes(key))
    return { authority: { kind: 'named', name: key, term }, majority, isDown: down };
  return down
    ? { authority: { kind: 'vacant' }, majority, isDown: true }
    : unknown(`the Sentinels name ${key}, which is none of the pods that answer`);
};

/** A Sentinel needs its quorum, and a majority of all Sentinels that it has ever seen. */
export const votesNeeded = ({ quorum, peers }: View): number =>
  Math.max(quorum, quorumOf(peers.length + 1));

/** Whether a Sentinel would find a replica to promote, by its own rules. */
export const hasCandidate = ({ replicas, replicaCount, downMs, downAfterMs }: View): boolean =>
  replicaCount > replicas.length ||
  replicas.some(
    (each) => isAlive(each) && each.priority > 0 && each.linkDownMs <= downMs + 10 * downAfterMs,
  );

/** Why this Sentinel could not win an election without the pod `lost`. */
const lackOfVotes = (view: View, { podOf }: Members, lost?: string): string | undefined => {
  const left = view.peers.filter((peer) => isAlive(peer) && (!lost || podOf(peer) !== lost));
  const [votes, needed, known] = [left.length + 1, votesNeeded(view), view.peers.length + 1];
  if (votes >= needed) return undefined;
  const count = `a failover needs ${needed} votes (quorum ${view.quorum}, ${known} known Sentinels)`;
  return `${count}, and ${lost ? `without ${lost} ` : ''}only ${votes} can vote`;
};

/** Why this Sentinel could not lead a failover without the pod `lost`. */
const obstacleFor = (view: View, members: Members, lost?: string): string | undefined =>
  lackOfVotes(view, members, lost) ??
  (hasCandidate(view)
    ? undefined
    : 'the Sentinels know no replica that is reachable, recent enough and has a `replica-priority` above 0');

/** Whether a Sentinel still counts others that no longer exist. */
export const countsDeadPeers = ({ peers }: View, { names }: Pick<Members, 'names'>): boolean =>
  peers.length >= names.length && !peers.every(isAlive);

/**
 * A Sentinel votes for the first that asks, and then postpones its own attempt by twice `failover-timeout`. So one that
 * cannot win can keep the others from failing over. Nothing is reported while the primary is down, when a reset would
 * make the Sentinels forget the replicas.
 */
export const lostElectionRisk = (
  members: Members,
  { authority, isDown }: Agreement,
): DataRisk | undefined => {
  if (authority.kind !== 'named' || isDown) return undefined;
  const survivors = members.views.filter(({ pod }) => pod !== authority.name);
  const losers = survivors.filter((view) => lackOfVotes(view, members, authority.name));
  const loser = losers.find((view) => countsDeadPeers(view, members)) ?? losers[0];
  if (loser === undefined) return undefined;
  const risk = `The Sentinel of ${loser.pod} cannot win an election: ${lackOfVotes(loser, members, authority.name)}. If it asks first, the others vote for it and postpone their own attempts.`;
  if (countsDeadPeers(loser, members)) {
    const pods = members.views.filter((view) => countsDeadPeers(view, members));
    return {
      setting: 'known-sentinel',
      message: `${risk} While the primary is up, run \`SENTINEL RESET ${loser.name}\` in ${pods.map(({ pod }) => pod).join(', ')}, 30 seconds apart, so that they forget the Sentinels that no longer exist.`,
    };
  }
  // If none can win, that is the verdict.
  if (losers.length === survivors.length) return undefined;
  return loser.peers.every(isAlive)
    ? {
        setting: 'quorum',
        message: `${risk} Give it the quorum of the others with \`SENTINEL SET\`, and check that it knows them all.`,
      }
    : {
        setting: 'known-sentinel',
        message: `${risk} Restore its connections to the other Sentinels.`,
      };
};

/** No failover is possible only if no Sentinel can win the election and promote a replica. */
export const whyNoFailover = (members: Members, agreement: Agreement): string | undefined => {
  const { authority, majority } = agreement;
  if (authority.kind === 'unknown') return undefined;
  const lost = authority.kind === 'named' && !agreement.isDown ? authority.name : undefined;
  const obstacles = majority
    .filter(({ pod }) => pod !== lost)
    .map((view) => obstacleFor(view, members, lost));
  if (obstacles.length === 0) return `there is no Sentinel outside ${lost}`;
  return obstacles.includes(undefined) ? undefined : obstacles[0];
};

/** In TILT mode a Sentinel starts no failover, and does not confirm to others that the primary is down. */
export const lastingTilt = (
  answers: Answers,
  { authority, majority, isDown }: Agreement,
): string | undefined => {
  const tilted = answers.flatMap(({ name, tilt }) =>
    tilt && tilt.toMs - tilt.fromMs >= LASTING_TILT_MS ? name : [],
  );
  const lost = authority.kind === 'named' && !isDown ? authority.name : undefined;
  const able = answers.filter(({ name }) => name !== lost && !tilted.includes(name));
  return tilted.some((name) => name !== lost) &&
    majority.every(({ quorum }) => able.length < quorum)
    ? `Sentinel stays in TILT mode in ${tilted.join(', ')}: check its CPU limit, its DNS lookups and the node's clock`
    : undefined;
};

/** Sentinels repeat a hopeless failover for ever. That does not count, or it would hide the outage. */
export const runningFailover = (members: Members): string | undefined => {
  const leader = members.views.find((view) => {
    if (view.failoverState === undefined) return false;
    if (PROMOTED.includes(view.failoverState)) return true;
    return view.downMs < FUTILE_MS && (isPromoting(view) || !obstacleFor(view, members));
  });
  if (leader !== undefined) return `the Sentinel of ${leader.pod} is running a failover`;
  const [pod] = [...members.servers].find(([, server]) => server.isHandingOver) ?? [];
  return pod && `${pod} is handing over to a replica`;
};
