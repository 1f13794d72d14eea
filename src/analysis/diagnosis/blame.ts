// SPDX-License-Identifier: Apache-2.0
/** Which change may be to blame. A rollback of an innocent release does harm, so nearness in time is not enough. */
import type { Change } from '../signals/changes.ts';
import { type Family, type Finding, natureOf } from './finding.ts';

/** What has served well for longer is not blamed for its time alone. */
const BEFORE_MS = 180_000;
/** And after it: clocks differ, and pods are counted only now and then. */
const AFTER_MS = { Rollout: 5_000, Configuration: 5_000, Scaling: 15_000 };
/** Evidence at which new pods count as having begun well, in nats. Chance gives it about once in a hundred. */
export const GOOD_START = 4;
/** These build up in a process, so a bad release begins well. */
const ACCUMULATING: readonly Family[] = ['leak', 'memory', 'pool', 'crash', 'volume'];

/** Pods that have served for so long before they become unreachable did not arrive broken. */
const SERVED_MS = 20_000;

/** The trouble follows the new pods if the old ones are free of it, and the new ones were never well. */
const followsNewPods = (
  findings: readonly Finding[],
  { spared = [], servingMs, isCleared }: Change,
  goodStart: number,
): boolean => {
  const pods = findings.flatMap(({ podUids }) => podUids);
  if (pods.filter((uid) => spared.includes(uid)).length > pods.length / 5) return false;
  if (findings.some(({ family }) => ACCUMULATING.includes(family))) return true;
  if (isCleared === true) return false;
  // A release that has not served yet can only harm by the pods that it took away.
  if (servingMs === undefined && spared.length > 0)
    return findings.some((each) => natureOf(each) === 'release');
  // What callers and the API server report says nothing of how the party's own requests went.
  const isFromOutside = (each: Finding): boolean =>
    each.call?.callee === each.at || natureOf(each) === 'state';
  const [clearest] = findings
    .filter((each) => each.goodStart !== undefined && !isFromOutside(each))
    .sort((a, b) => b.evidence - a.evidence);
  if (clearest !== undefined) return (clearest.goodStart ?? 0) < goodStart;
  return findings.some(
    (each) => !isFromOutside(each) || each.onsetMs < (servingMs ?? each.onsetMs) + SERVED_MS,
  );
};

/**
 * Gives the changes that may have brought some findings about, the newest first.
 * @param goodStart evidence that clears a release
 */
export const changesBehind = (
  findings: readonly Finding[],
  changes: readonly Change[] = [],
  goodStart = GOOD_START,
): readonly Change[] => {
  const onsetMs = Math.min(...findings.map((each) => each.onsetMs));
  const isOnTheWay = findings.every(({ family }) => family === 'network');
  const near = changes.filter((change) => {
    const { kind, atMs, lagMs = 0 } = change;
    // Requests queue before too few pods; no release makes the way to them longer.
    if (isOnTheWay && kind !== 'Scaling') return false;
    if (kind === 'Rollout' && !followsNewPods(findings, change, goodStart)) return false;
    return atMs <= onsetMs + AFTER_MS[kind] && atMs + lagMs >= onsetMs - BEFORE_MS;
  });
  const isRolling = near.some(({ kind }) => kind === 'Rollout');
  return near
    .filter(({ kind }) => !isRolling || kind !== 'Scaling')
    .sort((a, b) => b.atMs - a.atMs);
};

/** True when a change of code or configuration may have brought some findings about. */
export const isBehind = (...asked: Parameters<typeof changesBehind>): boolean =>
  changesBehind(...asked).some(({ kind }) => kind !== 'Scaling');
