// SPDX-License-Identifier: Apache-2.0
/**
 * Where packets are dropped, etcd 3.7 goes on calling a peer active until a write to it fails, which takes a full
 * buffer. So a link on which messages are due is up only while they arrive. They are due between the leader and every
 * member, and from a member without a leader, which asks all others for their votes again and again.
 */
import type { PeerSample } from '../../base/domain/group-standing.ts';
import type { Sight } from '../../theory/quorum/classify.ts';

/** Five of etcd's usual heartbeats. */
const HEARTBEAT_DUE_MS = 500;
/** Votes are asked for within two election timeouts; this allows for timeouts up to 5 s. */
const VOTE_DUE_MS = 12_000;
/** A pulse is the mean of this time, so what rests on it alone is that old. */
export const PULSE_MS = 5_000;

/** What the member `from` says of its peer `to`. */
export interface Word
  extends Pick<PeerSample, 'isUp' | 'timeMs' | 'heard' | 'pulse' | 'pulseBefore'> {
  readonly from: string;
  readonly to: string;
  /** When it was so, if that is before the scrape. */
  readonly asOfMs?: number;
}

const isQuiet = ({ heard, timeMs }: Word, dueMs: number): boolean =>
  heard !== undefined && (heard === null || timeMs - heard.toMs > dueMs);

/** Corrects the words by what has arrived. It turns down into up only with a confirmed read. @param beat see `beatOf` */
export const checkedByTraffic = (
  words: readonly Word[],
  { voters, leader }: Pick<Sight, 'voters' | 'leader'>,
  beat: number | undefined,
): readonly Word[] => {
  const states = new Map(voters.map(({ name, state }) => [name, state]));
  const wordOf = (from: string | undefined, to: string) =>
    words.find((each) => each.from === from && each.to === to);
  const hasNoLeader = (name: string): boolean => {
    if (states.get(name) !== 'Silent') return states.get(name) === 'Leaderless';
    const ofLeader = wordOf(leader?.name, name);
    return ofLeader !== undefined && isQuiet(ofLeader, HEARTBEAT_DUE_MS);
  };
  const dueMsOf = ({ from, to }: Word): number | null => {
    if (from !== leader?.name && to !== leader?.name) return hasNoLeader(to) ? VOTE_DUE_MS : null;
    // A confirmed read is newer than any scrape, which may be of the time before this leader.
    return states.get(from === leader.name ? to : from) === 'Serving' ? null : HEARTBEAT_DUE_MS;
  };
  /** Of a follower that hears all by its pulse, on one that does not serve: no vote need be waited for. */
  const isVouched = ({ from, to, pulse = 0 }: Word): boolean =>
    beat !== undefined &&
    Math.round(pulse / beat) === voters.length - 1 &&
    ![from, to].includes(leader?.name ?? '') &&
    (states.get(to) === 'Waiting' || hasNoLeader(to));
  const isOverdue = (word: Word | undefined): boolean => {
    const dueMs = word === undefined ? null : dueMsOf(word);
    return word !== undefined && dueMs !== null && isQuiet(word, dueMs) && !isVouched(word);
  };
  /** After a heal etcd may call a peer inactive for as long as their streams last, though its messages arrive. */
  const isBack = (word: Word): boolean =>
    [word.from, word.to].includes(leader?.name ?? '') &&
    [word.from, word.to].every((name) => states.get(name) === 'Serving') &&
    word.heard !== undefined &&
    !isQuiet(word, HEARTBEAT_DUE_MS);
  return words.flatMap((word) => {
    if (!word.isUp && isBack(word)) return { ...word, isUp: true };
    if (!word.isUp || isOverdue(word)) return { ...word, isUp: false };
    if (isVouched(word))
      return { ...word, asOfMs: Math.max(word.heard?.fromMs ?? 0, word.timeMs - PULSE_MS) };
    // This end expects nothing, so it cannot contradict the one that waits in vain.
    if (dueMsOf(word) === null) return isOverdue(wordOf(word.to, word.from)) ? [] : word;
    // The word is as old as the message: one from before a cut must not settle a verdict.
    return { ...word, asOfMs: word.heard?.fromMs ?? word.timeMs };
  });
};
