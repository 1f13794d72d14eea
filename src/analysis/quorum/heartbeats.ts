// SPDX-License-Identifier: Apache-2.0
/**
 * Two followers exchange nothing but keep-alives, and etcd counts those of all peers together. Their rate, the pulse,
 * still tells how many peers a member hears; and where just two members miss one more than is explained, they miss
 * each other.
 */
import { type Sight, votersIn } from '../../theory/quorum/classify.ts';
import { PULSE_MS, type Word } from './peer-traffic.ts';

/** Who was heard within this time is none of the missing. */
const QUIET_MS = 2_500;
const ALIKE = 0.95;
/** Of etcd 3.7: two streams, each with three messages of two bytes in five seconds. No message is smaller. */
const LEAST_BEAT = 2.4;

type Group = Pick<Sight, 'voters' | 'leader'>;

const areAlike = (pulses: readonly number[]): boolean =>
  Math.min(...pulses) >= ALIKE * Math.max(...pulses);

const pulseOf = (words: readonly Word[], member: string | undefined): number | undefined =>
  words.find(({ from }) => from === member)?.pulse;

/**
 * What one peer adds to a pulse, which differs between versions of etcd; `undefined`: not known. The leader hears
 * all that serve. After a cut the keep-alives that were held up come at once, so a pulse that has just changed
 * tells nothing, and a known figure gives way only to one that all members agree on.
 */
export const beatOf = (
  words: readonly Word[],
  group: Group,
  known: number | undefined,
): number | undefined => {
  const { voters, leader } = group;
  const heard = voters.flatMap(({ name }) => pulseOf(words, name) || []);
  // Nothing need be learned where most pulses are too faint for larger messages.
  if (2 * heard.filter((pulse) => pulse < LEAST_BEAT * voters.length).length > heard.length)
    return LEAST_BEAT;
  const ofLeader = pulseOf(words, leader?.name);
  if (!ofLeader || votersIn(group, 'Serving').length < voters.length) return known;
  const before = words.find(({ from }) => from === leader?.name)?.pulseBefore ?? ofLeader;
  if (!areAlike([before, ofLeader])) return known;
  const pulses = voters.map(({ name }) => pulseOf(words, name) ?? 0);
  // Just after a heal all serve, and the pulses are still those of the cut.
  if (pulses.includes(0) || !areAlike([ofLeader, Math.max(...pulses)])) return known;
  const beat = ofLeader / (voters.length - 1);
  return areAlike(pulses) ? beat : (known ?? beat);
};

const pairOf = ({ from, to }: Word): string => [from, to].sort().join();

/** Turns up into down where the pulses leave no other reading, and drops it where they leave several. */
export const checkedByPulse = (
  words: readonly Word[],
  group: Group,
  beat: number | undefined,
): readonly Word[] => {
  if (beat === undefined) return words;
  const serving = votersIn(group, 'Serving');
  const cuts = new Set(words.filter(({ isUp }) => !isUp).map(pairOf));
  const unexplained = (member: string): number => {
    const hears = Math.round((pulseOf(words, member) ?? Number.POSITIVE_INFINITY) / beat);
    const explained = [...cuts].filter((pair) => pair.split(',').includes(member)).length;
    // Who serves hears somebody: its keep-alives are of another size.
    return hears === 0 && serving.includes(member)
      ? 0
      : group.voters.length - 1 - hears - explained;
  };
  const suspects = (mayBeCut: (peer: string) => boolean): readonly Word[] =>
    words.filter((word) => {
      const { from, to, heard, timeMs } = word;
      const isQuiet = !heard || timeMs - heard.toMs > QUIET_MS;
      const isLed = from === group.leader?.name || to === group.leader?.name;
      return isQuiet && !isLed && !cuts.has(pairOf(word)) && unexplained(from) > 0 && mayBeCut(to);
    });
  const convict = (some: readonly Word[]): readonly string[] => {
    const pairs = some
      .filter(({ from }) => some.filter((each) => each.from === from).length <= unexplained(from))
      .map(pairOf);
    for (const pair of pairs) cuts.add(pair);
    return pairs;
  };
  // First those that have lost the leader: they ought to ask for votes.
  const leaderless = votersIn(group, 'Leaderless');
  const mute = convict(
    suspects(
      (peer) => leaderless.includes(peer) || cuts.has([peer, group.leader?.name].sort().join()),
    ),
  );
  const missesToo = (peer: string): boolean => unexplained(peer) > 0;
  const mutual = convict(suspects(missesToo));
  const open = suspects(missesToo);
  return words.flatMap((word) => {
    if (mute.includes(pairOf(word))) return { ...word, isUp: false, asOfMs: word.timeMs };
    if (mutual.includes(pairOf(word)))
      return { ...word, isUp: false, asOfMs: word.timeMs - PULSE_MS };
    return open.includes(word) ? [] : word;
  });
};
