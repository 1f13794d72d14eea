// SPDX-License-Identifier: Apache-2.0
/**
 * Checks etcd's peer status against the traffic received. When packets are dropped, etcd 3.7 reports a peer as active
 * until a write fails, which takes a full buffer. So a link on which messages are due is up only while they arrive.
 * They are due between the leader and every member, and from a leaderless member, which keeps requesting votes.
 */
import type { PeerSample } from '../../base/domain/cluster/group-standing.ts';
import type { Sight } from '../../theory/quorum/classify.ts';

/** Five of etcd's default heartbeat intervals. */
const HEARTBEAT_DUE_MS = 500;
/** Votes are requested within two election timeouts; this allows for timeouts up to 5 s. */
const VOTE_DUE_MS = 12_000;
/** A pulse (the byte rate of keep-alives) is a mean over this time, so conclusions from it alone are that old. */
export const PULSE_MS = 5_000;

/** What the member `from` reports about its peer `to`. */
export interface PeerStatus
  extends Pick<PeerSample, 'isUp' | 'timeMs' | 'heard' | 'pulse' | 'pulseBefore'> {
  readonly from: string;
  readonly to: string;
  /** When the status was last known to hold, if that is before the scrape. */
  readonly asOfMs?: number;
}

const isQuiet = ({ heard, timeMs }: PeerStatus, dueMs: number): boolean =>
  heard !== undefined && (heard === null || timeMs - heard.toMs > dueMs);

/** Corrects statuses by the traffic received. Down becomes up only with a confirmed read. For `beat`, see `beatOf`. */
export const checkedByTraffic = (
  statuses: readonly PeerStatus[],
  { voters, leader }: Pick<Sight, 'voters' | 'leader'>,
  beat: number | undefined,
): readonly PeerStatus[] => {
  const states = new Map(voters.map(({ name, state }) => [name, state]));
  const statusOf = (from: string | undefined, to: string) =>
    statuses.find((each) => each.from === from && each.to === to);
  const hasNoLeader = (name: string): boolean => {
    if (states.get(name) !== 'Silent') return states.get(name) === 'Leaderless';
    const ofLeader = statusOf(leader?.name, name);
    return ofLeader !== undefined && isQuiet(ofLeader, HEARTBEAT_DUE_MS);
  };
  const dueMsOf = ({ from, to }: PeerStatus): number | null => {
    if (from !== leader?.name && to !== leader?.name) return hasNoLeader(to) ? VOTE_DUE_MS : null;
    // A confirmed read is newer than any scrape, which may predate this leader.
    return states.get(from === leader.name ? to : from) === 'Serving' ? null : HEARTBEAT_DUE_MS;
  };
  /** A follower whose pulse shows that it hears all peers need not wait for a vote request from a non-serving one. */
  const isConfirmedByPulse = ({ from, to, pulse = 0 }: PeerStatus): boolean =>
    beat !== undefined &&
    Math.round(pulse / beat) === voters.length - 1 &&
    ![from, to].includes(leader?.name ?? '') &&
    (states.get(to) === 'Waiting' || hasNoLeader(to));
  const isOverdue = (status: PeerStatus | undefined): boolean => {
    const dueMs = status === undefined ? null : dueMsOf(status);
    return (
      status !== undefined &&
      dueMs !== null &&
      isQuiet(status, dueMs) &&
      !isConfirmedByPulse(status)
    );
  };
  /** After a partition heals, etcd may report a peer as inactive while their streams last, though messages arrive. */
  const hasRecovered = (status: PeerStatus): boolean =>
    [status.from, status.to].includes(leader?.name ?? '') &&
    [status.from, status.to].every((name) => states.get(name) === 'Serving') &&
    status.heard !== undefined &&
    !isQuiet(status, HEARTBEAT_DUE_MS);
  return statuses.flatMap((status) => {
    if (!status.isUp && hasRecovered(status)) return { ...status, isUp: true };
    if (!status.isUp || isOverdue(status)) return { ...status, isUp: false };
    if (isConfirmedByPulse(status))
      return { ...status, asOfMs: Math.max(status.heard?.fromMs ?? 0, status.timeMs - PULSE_MS) };
    // This end expects no messages, so it cannot contradict the end whose messages are overdue.
    if (dueMsOf(status) === null) return isOverdue(statusOf(status.to, status.from)) ? [] : status;
    // The status is dated by the last message, so that one from before a partition cannot settle a verdict.
    return { ...status, asOfMs: status.heard?.fromMs ?? status.timeMs };
  });
};
