// SPDX-License-Identifier: Apache-2.0
/**
 * Tells a partition from a death, and both from an observer that is cut off itself. One read that a majority
 * confirmed proves that the group works, however many members are silent; silence alone accuses nobody.
 */
import type { Link, Matrix } from './matrix.ts';

/** What can be the matter with a group. */
export type Verdict =
  | 'Healthy'
  | 'Crashed'
  | 'Isolated'
  | 'Partial'
  | 'Asymmetric'
  | 'NoMajority'
  | 'Stalled'
  | 'TwoPrimaries'
  | 'NoPrimary'
  | 'WritesRefused'
  | 'DataLost'
  | 'NotReplicating'
  | 'Lagging'
  | 'CannotFailOver'
  | 'ObserverPartition'
  | 'ObserverSuspect'
  | 'MinorityView'
  | 'Unknown';

/** A voter as the observer's own probe found it. */
export interface Voter {
  readonly name: string;
  /** Serving: a majority confirmed its read. Waiting: it names a leader, and none did. Dead: it has no process. */
  readonly state: 'Serving' | 'Waiting' | 'Leaderless' | 'Dead' | 'Silent';
}

/** How the member list differs from the places where members should run, and what to do about it. */
export interface Mismatch {
  readonly problem: string;
  readonly remedy: string;
}

/** One look at a group. */
export interface Sight {
  readonly voters: readonly Voter[];
  /** Whom all that serve follow; `null`: none serves, or they differ. */
  readonly leader: { readonly name: string; readonly term: bigint } | null;
  readonly matrix: Matrix;
  /** Why none of this can be believed; `null`: it holds together. */
  readonly doubt: string | null;
  readonly mismatch?: Mismatch | undefined;
}

/** What one look says. */
export interface Finding {
  readonly verdict: Verdict;
  /** The voters that it is about. */
  readonly about: readonly string[];
  readonly summary: string;
  readonly mismatch?: Mismatch;
  /** The verdict would be Healthy without the mismatch. */
  readonly isOnlyMismatch?: true;
  /** Of `Isolated`: the members are connected, but hang. Their data is not lost. */
  readonly isStall?: true;
  /** A member, or the whole group, has not served for long, and the verdict does not say why. */
  readonly unexplained?: 'member' | 'group';
  /** How long it must last, if that does not follow from the age of the reports. */
  readonly settleMs?: number;
}

/** The smallest majority of so many voters. */
export const quorumOf = (voters: number): number => Math.floor(voters / 2) + 1;

/** Names the voters that are in one of these states. */
export const votersIn = (
  { voters }: Pick<Sight, 'voters'>,
  ...states: readonly Voter['state'][]
): readonly string[] =>
  voters.filter(({ state }) => states.includes(state)).map(({ name }) => name);

/** Names the other voters whose link to one is in this state. */
export const peersOf = (
  { voters, matrix }: Sight,
  member: string,
  state: Link['state'],
): readonly string[] =>
  voters
    .map(({ name }) => name)
    .filter((name) => name !== member && matrix.link(member, name).state === state);

/** Lists the link of each pair of voters. */
export const linksOf = ({ voters, matrix }: Sight) =>
  voters.flatMap(({ name: a }, index) =>
    voters.slice(index + 1).map(({ name: b }) => ({ ends: [a, b], ...matrix.link(a, b) })),
  );

/** A stall is found only with the metrics of both the member and the leader. */
const STALL_WEIGHT = 4;

const scoreOf = (weights: readonly number[]): number =>
  weights.length === 0 ? 0 : 1 / (1 + Math.exp(-Math.min(...weights)));

/** From 0 to 1, by the weight of the known link that has the least. A score, not a measured frequency. */
export const confidenceOf = (sight: Sight): number =>
  scoreOf(linksOf(sight).flatMap(({ weight }) => (weight > 0 ? weight : [])));

/** The same for a finding. Where it is about single members, the words of all their peers add up. */
export const confidenceIn = (sight: Sight, { verdict, about, isStall }: Finding): number => {
  if (isStall) return scoreOf([STALL_WEIGHT]);
  const byPeers = (state: Link['state']): number =>
    scoreOf(
      about.map((name) =>
        peersOf(sight, name, state).reduce(
          (sum, peer) => sum + sight.matrix.link(name, peer).weight,
          0,
        ),
      ),
    );
  if (verdict === 'Isolated' || verdict === 'Crashed') return byPeers('down');
  if (verdict === 'ObserverPartition') return byPeers('up');
  return verdict === 'Unknown' ? 0 : confidenceOf(sight);
};

const finding = (verdict: Verdict, about: readonly string[], says: string): Finding => ({
  verdict,
  about,
  summary: about.length === 0 ? says : `${says}: ${about.join(', ')}`,
});

/** Two peers miss it, and none has it. */
const isLost = (sight: Sight, member: string): boolean =>
  peersOf(sight, member, 'up').length === 0 && peersOf(sight, member, 'down').length >= 2;

const withoutCuts = (sight: Sight): Finding => {
  const isVouchedFor = (name: string): boolean => peersOf(sight, name, 'up').length > 0;
  // A firewall may refuse the operator as well as drop it.
  const silent = votersIn(sight, 'Silent', 'Dead');
  const odd = [
    ...votersIn(sight, 'Waiting', 'Leaderless'),
    ...silent.filter((name) => !isVouchedFor(name)),
  ];
  if (odd.length > 0) return finding('Unknown', odd, 'not serving, and no metrics explain it');
  if (silent.length > 0)
    return finding(
      'ObserverPartition',
      silent,
      'reachable by their peers, but not by the operator',
    );
  const mute = votersIn(sight, 'Serving').filter(
    (name) => sight.matrix.saidBy(name).length < sight.voters.length - 1,
  );
  if (mute.length > 0)
    return {
      verdict: 'Unknown',
      about: mute,
      summary: `serving, but current metrics do not cover every link of: ${mute.join(', ')}; check that they serve /metrics on the client port, or else that a Collector scrapes them at least every 15 s, and that its clock is correct`,
    };
  return linksOf(sight).every(({ state }) => state === 'up')
    ? finding('Healthy', [], 'every voter serves and reaches every other')
    : finding('Unknown', [], 'the reports on a link contradict each other');
};

const withProof = (sight: Sight): Finding => {
  if (sight.leader === null) return finding('Unknown', [], 'the leader is changing');
  const crashed = votersIn(sight, 'Dead').filter((name) => isLost(sight, name));
  if (crashed.length > 0) return finding('Crashed', crashed, 'not running');
  const cuts = linksOf(sight).filter(({ state }) => state === 'down');
  if (cuts.length === 0) return withoutCuts(sight);
  const serving = votersIn(sight, 'Serving');
  // Also two that have only each other are cut off from the majority.
  const isolated = votersIn(sight, 'Silent', 'Leaderless', 'Waiting').filter((name) => {
    const missed = peersOf(sight, name, 'down');
    return (
      missed.length >= quorumOf(sight.voters.length) &&
      serving.every((each) => missed.includes(each))
    );
  });
  if (isolated.length > 0)
    return finding('Isolated', isolated, 'partitioned from the majority, frozen or gone');
  const about = [...new Set(cuts.flatMap(({ ends }) => ends))];
  if (about.some((name) => peersOf(sight, name, 'up').length === 0))
    return finding('Unknown', about, 'too few reports on the links of');
  const ways = about.flatMap((from) =>
    peersOf(sight, from, 'down')
      .filter((to) => sight.matrix.losesAlone(from, to))
      .map((to) => `from ${from} to ${to}`),
  );
  if (ways.length === cuts.length)
    return { verdict: 'Asymmetric', about, summary: `one-way partition, ${ways.join(', ')}` };
  return {
    verdict: 'Partial',
    about,
    summary: `partition between ${cuts.map(({ ends }) => ends.join(' and ')).join(', ')}`,
  };
};

const withoutProof = (sight: Sight): Finding => {
  const quorum = quorumOf(sight.voters.length);
  const [dead, silent, waiting] = [
    votersIn(sight, 'Dead'),
    votersIn(sight, 'Silent'),
    votersIn(sight, 'Waiting'),
  ];
  if (silent.length === sight.voters.length)
    return finding('ObserverSuspect', [], 'no member responds to the operator');
  const alive = votersIn(sight, 'Waiting', 'Leaderless', 'Silent');
  // A refused connection may be a firewall or a wrong port: who is still reached by a peer may vote.
  const mayVote = [...alive, ...dead.filter((name) => peersOf(sight, name, 'up').length > 0)];
  const mayLead = (name: string): boolean =>
    mayVote.filter((each) => sight.matrix.link(name, each).state !== 'down').length >= quorum;
  if (waiting.length === 0 && !mayVote.some(mayLead))
    return finding(
      'NoMajority',
      [],
      `no voter can gather ${quorum} of ${sight.voters.length} votes`,
    );
  if (silent.length > 0 && alive.length - silent.length < quorum)
    return finding('MinorityView', silent, 'only a minority responds; a majority may work with');
  return waiting.length >= quorum && linksOf(sight).every(({ state }) => state === 'up')
    ? finding('Stalled', [], 'all links are up but no read is confirmed: check disks and CPU')
    : finding('Unknown', [], 'no read is confirmed, and no metrics explain it');
};

/** Says what one look shows. A single look is not to be acted on: see `follow`. */
export const classify = (sight: Sight): Finding => {
  if (sight.doubt !== null) return finding('Unknown', [], sight.doubt);
  const found = votersIn(sight, 'Serving').length > 0 ? withProof(sight) : withoutProof(sight);
  const { mismatch } = sight;
  if (mismatch === undefined) return found;
  // A mismatch rules out Healthy, and hides no other verdict.
  return found.verdict === 'Healthy'
    ? { ...finding('Unknown', [], 'pods and members do not match'), mismatch, isOnlyMismatch: true }
    : { ...found, mismatch };
};
