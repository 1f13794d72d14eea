// SPDX-License-Identifier: Apache-2.0
/**
 * Voters that do not serve although no broken link explains it. One whose disk hangs keeps its connections and receives
 * from the leader, but sends nothing. On a slow disk its state and its links change every few seconds, so no single
 * observation shows the fault: only the time since its last confirmed read does.
 */
import { type Finding, peersOf, quorumOf, type Sight, type Voter, votersIn } from './classify.ts';

/** Longer than an election and the time in which both ends notice a partition. */
const STALL_MS = 20_000;
/** Longer than a restart, and than a verdict takes with the rarest scrapes. */
const UNEXPLAINED_MS = 60_000;
/** An earlier report on a link may not know of a partition yet. */
const NOTICE_MS = 7_000;
/** For so long a sign of a stall counts. */
const RECENT_MS = 30_000;

interface Stall {
  /** Moves on while no voter serves, which is not this one's fault. */
  readonly sinceMs: number;
  /** When it last responded to the operator. */
  readonly respondedMs: number;
  /** When it last received from the leader, while the leader received nothing from it. */
  readonly muteMs: number;
}

export interface Stalls {
  /** The voters that do not serve, by name. */
  readonly voters: ReadonlyMap<string, Stall>;
  /** Since when voters respond, but none serves. */
  readonly allSinceMs?: number | undefined;
  readonly atMs: number;
}

export const NO_STALLS: Stalls = { voters: new Map(), atMs: 0 };

const isMute = ({ matrix, leader }: Sight, name: string, sinceMs: number): boolean => {
  const says = (from: string, to: string, isUp: boolean): boolean =>
    matrix
      .saidBy(from)
      .some((each) => each.to === to && each.isUp === isUp && each.atMs >= sinceMs + NOTICE_MS);
  return leader !== null && says(name, leader.name, true) && says(leader.name, name, false);
};

const nextStall = (
  before: Stall,
  { name, state }: Voter,
  sight: Sight,
  nowMs: number,
): Stall | undefined => {
  if (state === 'Serving') return undefined;
  const respondedMs = state === 'Waiting' || state === 'Leaderless' ? nowMs : before.respondedMs;
  const leader = sight.leader?.name;
  const isMissed = sight.matrix.saidBy(leader ?? '').some(({ to, isUp }) => to === name && !isUp);
  // Then only the operator is cut off from it.
  const takesPart = name === leader || (!isMissed && peersOf(sight, name, 'up').length > 0);
  if (takesPart && nowMs - respondedMs > RECENT_MS) return undefined;
  // One that has noticed the loss of its leader still runs, and one without a process has crashed.
  if (state === 'Leaderless' || state === 'Dead')
    return { ...before, respondedMs, muteMs: -Infinity };
  return {
    ...before,
    respondedMs,
    muteMs: isMute(sight, name, before.sinceMs) ? nowMs : before.muteMs,
  };
};

/** Adds an observation. */
export const followStalls = (before: Stalls, sight: Sight, nowMs: number): Stalls => {
  const isDown = votersIn(sight, 'Serving').length === 0;
  const voters = sight.voters.flatMap((voter) => {
    const known = before.voters.get(voter.name);
    const sinceMs = known ? known.sinceMs + (isDown ? nowMs - before.atMs : 0) : nowMs;
    const next = nextStall(
      { respondedMs: -Infinity, muteMs: -Infinity, ...known, sinceMs },
      voter,
      sight,
      nowMs,
    );
    return next ? [[voter.name, next] as const] : [];
  });
  const isSeenDown = isDown && voters.some(([, each]) => nowMs - each.respondedMs <= RECENT_MS);
  return {
    voters: new Map(voters),
    allSinceMs: isSeenDown ? (before.allSinceMs ?? nowMs) : undefined,
    atMs: nowMs,
  };
};

const ADVICE = 'check disk, CPU, log and network';

/** Replaces a finding that leaves open why a voter has not served for long. */
export const withStalls = (
  found: Finding,
  sight: Sight,
  { voters, atMs, allSinceMs = atMs }: Stalls,
): Finding => {
  if (!['Unknown', 'ObserverPartition', 'Crashed'].includes(found.verdict)) return found;
  const lasting = { ...found, verdict: 'Unknown', settleMs: 0 } as const;
  const serving = votersIn(sight, 'Serving').length;
  if (serving === 0) {
    const summary = `no member has confirmed a read for over a minute, and no metrics explain it; ${ADVICE}`;
    return atMs - allSinceMs < UNEXPLAINED_MS
      ? found
      : { ...lasting, summary, unexplained: 'group' };
  }
  const names = (fits: (stall: Stall) => boolean) =>
    [...voters].flatMap(([name, stall]) => (fits(stall) ? name : []));
  const overdue = names(({ sinceMs }) => atMs - sinceMs >= UNEXPLAINED_MS);
  const overdueText = (some: readonly string[]): string =>
    `not serving for over a minute, and no metrics explain it: ${some.join(', ')}; ${ADVICE}`;
  if (found.verdict === 'Crashed') {
    const others = overdue.filter((name) => !found.about.includes(name));
    return others.length === 0
      ? found
      : { ...found, summary: `${found.summary}; ${overdueText(others)}`, unexplained: 'member' };
  }
  const stalled = names(
    ({ sinceMs, muteMs }) => atMs - sinceMs >= STALL_MS && atMs - muteMs <= RECENT_MS,
  );
  if (stalled.length > 0 && serving >= quorumOf(sight.voters.length)) {
    const summary = `connected, but neither serving nor responding to the leader: ${stalled.join(', ')}; check for a disk that hangs`;
    return { ...lasting, verdict: 'Isolated', about: stalled, summary, isStall: true };
  }
  return overdue.length === 0
    ? found
    : { ...lasting, about: overdue, summary: overdueText(overdue), unexplained: 'member' };
};
