// SPDX-License-Identifier: Apache-2.0
/**
 * Infers broken links between etcd followers. Two followers exchange only keep-alives, and etcd counts those of all
 * peers together. Their byte rate, the pulse, still shows how many peers a member hears. If exactly two members each
 * hear one peer fewer than the known broken links explain, the link between them is broken.
 */
import { type Sight, votersIn } from '../../theory/quorum/classify.ts';
import { type PeerStatus, PULSE_MS } from './peer-traffic.ts';

/** A peer that was heard within this time is not a missing one. */
const QUIET_MS = 2_500;
const ALIKE = 0.95;
/** Bytes per second in etcd 3.7: two streams, each with three 2-byte messages in five seconds. None is smaller. */
const MIN_BEAT = 2.4;

type Group = Pick<Sight, 'voters' | 'leader'>;

const areAlike = (pulses: readonly number[]): boolean =>
  Math.min(...pulses) >= ALIKE * Math.max(...pulses);

const pulseOf = (statuses: readonly PeerStatus[], member: string | undefined): number | undefined =>
  statuses.find(({ from }) => from === member)?.pulse;

/**
 * The bytes per second that one peer adds to a pulse, which differs between etcd versions; `undefined` if unknown. The
 * leader hears all serving members. Delayed keep-alives arrive in a burst after a partition, so a pulse that has just
 * changed is ignored, and a known value is replaced only by one that all members agree on.
 */
export const beatOf = (
  statuses: readonly PeerStatus[],
  group: Group,
  known: number | undefined,
): number | undefined => {
  const { voters, leader } = group;
  const heard = voters.flatMap(({ name }) => pulseOf(statuses, name) || []);
  // If most pulses are too low for larger messages, the messages have the minimum size.
  if (2 * heard.filter((pulse) => pulse < MIN_BEAT * voters.length).length > heard.length)
    return MIN_BEAT;
  const ofLeader = pulseOf(statuses, leader?.name);
  if (!ofLeader || votersIn(group, 'Serving').length < voters.length) return known;
  const before = statuses.find(({ from }) => from === leader?.name)?.pulseBefore ?? ofLeader;
  if (!areAlike([before, ofLeader])) return known;
  const pulses = voters.map(({ name }) => pulseOf(statuses, name) ?? 0);
  // Just after a partition heals, all members serve but the pulses are still low.
  if (pulses.includes(0) || !areAlike([ofLeader, Math.max(...pulses)])) return known;
  const beat = ofLeader / (voters.length - 1);
  return areAlike(pulses) ? beat : (known ?? beat);
};

const pairOf = ({ from, to }: PeerStatus): string => [from, to].sort().join();

/** Marks a link as down if the pulses allow no other explanation, and drops its status if they are ambiguous. */
export const checkedByPulse = (
  statuses: readonly PeerStatus[],
  group: Group,
  beat: number | undefined,
): readonly PeerStatus[] => {
  if (beat === undefined) return statuses;
  const serving = votersIn(group, 'Serving');
  const cuts = new Set(statuses.filter(({ isUp }) => !isUp).map(pairOf));
  const unexplained = (member: string): number => {
    const hears = Math.round((pulseOf(statuses, member) ?? Number.POSITIVE_INFINITY) / beat);
    const explained = [...cuts].filter((pair) => pair.split(',').includes(member)).length;
    // A serving member hears at least one peer, so zero means that its keep-alives have another size.
    return hears === 0 && serving.includes(member)
      ? 0
      : group.voters.length - 1 - hears - explained;
  };
  const suspects = (mayBeCut: (peer: string) => boolean): readonly PeerStatus[] =>
    statuses.filter((status) => {
      const { from, to, heard, timeMs } = status;
      const isQuiet = !heard || timeMs - heard.toMs > QUIET_MS;
      const involvesLeader = from === group.leader?.name || to === group.leader?.name;
      return (
        isQuiet &&
        !involvesLeader &&
        !cuts.has(pairOf(status)) &&
        unexplained(from) > 0 &&
        mayBeCut(to)
      );
    });
  const markBroken = (some: readonly PeerStatus[]): readonly string[] => {
    const pairs = some
      .filter(({ from }) => some.filter((each) => each.from === from).length <= unexplained(from))
      .map(pairOf);
    for (const pair of pairs) cuts.add(pair);
    return pairs;
  };
  // First the peers that have lost the leader: they should be sending vote requests.
  const leaderless = votersIn(group, 'Leaderless');
  const silent = markBroken(
    suspects(
      (peer) => leaderless.includes(peer) || cuts.has([peer, group.leader?.name].sort().join()),
    ),
  );
  const alsoMissesPeer = (peer: string): boolean => unexplained(peer) > 0;
  const mutual = markBroken(suspects(alsoMissesPeer));
  const open = suspects(alsoMissesPeer);
  return statuses.flatMap((status) => {
    if (silent.includes(pairOf(status))) return { ...status, isUp: false, asOfMs: status.timeMs };
    if (mutual.includes(pairOf(status)))
      return { ...status, isUp: false, asOfMs: status.timeMs - PULSE_MS };
    return open.includes(status) ? [] : status;
  });
};
