// SPDX-License-Identifier: Apache-2.0
/** Finds the changes that may have caused a fault. A needless rollback does harm, so timing alone is not enough. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Change } from '../signals/changes.ts';
import { type Family, type Finding, natureOf } from './finding.ts';

/** A change longer than this before the onset is not blamed on timing alone. */
const BEFORE_MS = 180_000;
/** A change may also appear this long after the onset: clocks differ, and pods are counted only periodically. */
const AFTER_MS = { Rollout: 5_000, Configuration: 5_000, Scaling: 15_000 };
/** Evidence, in nats, at which new pods count as having started well. Chance reaches it about once in a hundred. */
export const GOOD_START = 4;
/** These faults build up in a process, so a bad release starts well. */
const ACCUMULATING: readonly Family[] = ['leak', 'memory', 'pool', 'crash', 'volume'];

export const isAccumulating = (findings: readonly Finding[]): boolean =>
  findings.some(({ family }) => ACCUMULATING.includes(family));

/** Pods that served this long before becoming unreachable were not broken from the start. */
const SERVED_MS = 20_000;

/** A fault follows the new pods if the old ones are free of it, and the new ones were never healthy. */
const followsNewPods = (
  findings: readonly Finding[],
  { spared = [], servingMs, isCleared }: Change,
  goodStart: number,
): boolean => {
  const pods = findings.flatMap(({ podUids }) => podUids);
  if (pods.filter((uid) => spared.includes(uid)).length > pods.length / 5) return false;
  if (findings.some(({ family }) => ACCUMULATING.includes(family))) return true;
  if (isCleared === true) return false;
  // A release that has not served yet can do harm only through the pods that it removed.
  if (servingMs === undefined && spared.length > 0)
    return findings.some((each) => natureOf(each) === 'release');
  // Reports from callers and the API server say nothing about the service's own requests.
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

/** Returns whether a change came shortly before a fault. */
export const precedes = (
  { kind, atMs, earliestMs = atMs, lagMs = 0 }: Change,
  onsetMs: UnixMs,
): boolean => earliestMs <= onsetMs + AFTER_MS[kind] && atMs + lagMs >= onsetMs - BEFORE_MS;

/**
 * Returns the changes that may have caused the findings, newest first.
 * @param goodStart the evidence that clears a release
 */
export const changesBehind = (
  findings: readonly Finding[],
  changes: readonly Change[] = [],
  goodStart = GOOD_START,
): readonly Change[] => {
  const onsetMs = Math.min(...findings.map((each) => each.onsetMs));
  // An older and lesser change of the service, such as a new log line, must not hide the setting behind its failures.
  const clearestMs = Math.min(
    ...findings.filter(({ family }) => family === findings[0]?.family).map((each) => each.onsetMs),
  );
  const isTransitDelay = findings.every(({ family }) => family === 'network');
  const near = changes.filter((change) => {
    const { kind } = change;
    // Too few pods make requests queue, but no release increases the transit time.
    if (isTransitDelay && kind !== 'Scaling') return false;
    if (kind === 'Rollout' && !followsNewPods(findings, change, goodStart)) return false;
    return precedes(change, onsetMs) || (kind === 'Configuration' && precedes(change, clearestMs));
  });
  const isRolling = near.some(({ kind }) => kind === 'Rollout');
  return near
    .filter(({ kind }) => !isRolling || kind !== 'Scaling')
    .sort((a, b) => b.atMs - a.atMs);
};

/** A change of code or configuration may have caused the findings. */
export const isBehind = (...args: Parameters<typeof changesBehind>): boolean =>
  changesBehind(...args).some(({ kind }) => kind !== 'Scaling');
