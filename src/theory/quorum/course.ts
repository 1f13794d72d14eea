// SPDX-License-Identifier: Apache-2.0
/**
 * Hysteresis. Members notice a cut four to six seconds late, each in its own time, so every isolation first looks
 * like the observer's trouble and then like a partial cut. A finding therefore counts only when all reports behind
 * it were made well after it first appeared, however seldom they come.
 */
import { classify, type Finding, linksOf, type Sight, type Verdict } from './classify.ts';

/** More than lies between the first and the last member that notices one cut; also three election timeouts. */
const SPREAD_MS = 3_000;
/** More than any member takes to notice one: for verdicts that rest on nobody having noticed any. */
const NOTICE_MS = 7_000;
const BY_DEFAULT: readonly Verdict[] = ['ObserverPartition', 'Stalled', 'MinorityView', 'Unknown'];
/** These hold for the whole group, and keep holding while the database's account of the reason changes. */
const WHATEVER_THE_REASON: readonly Verdict[] = ['NoPrimary', 'WritesRefused', 'CannotFailOver'];
const LOOKS = 3;
const LOOKS_TO_HEAL = 5;
/** For so long the last verdict stands while no new one is steady. */
const STANDS_MS = 20_000;

/** A finding that must last long does not start over because a probe or two were late. */
const INTERRUPTION_MS = 5_000;

/** The verdict while there is none. */
export const UNSETTLED: Finding = {
  verdict: 'Unknown',
  about: [],
  summary: 'the evidence has not settled',
};

/** What a row of looks has shown. */
export interface Course {
  /** What the newest looks have in common, how many they are, and when the first was. */
  readonly picture: string;
  readonly looks: number;
  readonly sinceMs: number;
  /** True: `finding` is that of the newest look. Nothing is done otherwise. */
  readonly isSteady: boolean;
  /** The last steady one, and when it was last so. */
  readonly finding: Finding;
  readonly steadyMs: number;
  /** The row of looks that the current one has interrupted. */
  readonly previous?:
    | (Pick<Course, 'picture' | 'sinceMs'> & { readonly endedMs: number })
    | undefined;
}

/** Before the first look. */
export const NO_COURSE: Course = {
  picture: '',
  looks: 0,
  sinceMs: 0,
  isSteady: false,
  finding: UNSETTLED,
  steadyMs: 0,
};

const rowOf = (before: Course, picture: string, mayResume: boolean, nowMs: number) => {
  const { previous, sinceMs, looks } = before;
  if (picture === before.picture) return { looks: looks + 1, sinceMs, previous };
  const isRecent = previous !== undefined && nowMs - previous.endedMs <= INTERRUPTION_MS;
  if (mayResume && isRecent && previous.picture === picture)
    return { looks: 1, sinceMs: previous.sinceMs, previous: undefined };
  return {
    looks: 1,
    sinceMs: nowMs,
    previous: isRecent ? previous : { picture: before.picture, sinceMs, endedMs: nowMs },
  };
};

/** Takes a look in. Any change of finding or leader restarts the count, as does one of a link that it rests on. */
export const follow = (
  before: Course,
  sight: Sight,
  nowMs: number,
  found: Finding = classify(sight),
): Course => {
  const { settleMs, verdict } = found;
  const picture = [
    WHATEVER_THE_REASON.includes(verdict) ? verdict : found.summary,
    found.mismatch?.problem,
    sight.leader?.name,
    sight.leader?.term,
    ...(settleMs === undefined ? linksOf(sight).map(({ state }) => state) : []),
  ].join();
  const row = rowOf(before, picture, settleMs !== undefined && verdict !== 'Healthy', nowMs);
  const oldestMs = Math.min(nowMs, ...sight.matrix.reports.map(({ atMs }) => atMs));
  const hasLasted =
    settleMs === undefined
      ? oldestMs - row.sinceMs >= (BY_DEFAULT.includes(verdict) ? NOTICE_MS : SPREAD_MS)
      : nowMs - row.sinceMs >= settleMs;
  const isSteady = hasLasted && row.looks >= (verdict === 'Healthy' ? LOOKS_TO_HEAL : LOOKS);
  const standing = nowMs - before.steadyMs < STANDS_MS ? before.finding : UNSETTLED;
  return {
    ...row,
    picture,
    isSteady,
    finding: isSteady ? found : standing,
    steadyMs: isSteady ? nowMs : before.steadyMs,
  };
};
