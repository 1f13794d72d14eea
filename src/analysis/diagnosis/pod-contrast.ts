// SPDX-License-Identifier: Apache-2.0
/** Compares the pods that have a change with those that have a finding, and asks for the verdict on the change. */
import type { Candidate, FaultFacts } from '../../base/domain/diagnosis/changes/facts.ts';
import { AFTER_MS, AT_ONCE_MS, POD_CLOCK_MS } from '../../base/domain/diagnosis/changes/timing.ts';
import { isNotCleared, verdictsOn } from '../../base/domain/diagnosis/changes/verdict.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Change } from '../signals/changes.ts';
import { type Family, type Finding, natureOf } from './finding.ts';
import { asLogged } from './logged-changes.ts';

/** Evidence, in nats, at which new pods count as having started well. Chance reaches it about once in a hundred. */
export const GOOD_START = 4;
/** These faults build up in a process, so a bad release starts well. */
const ACCUMULATING: readonly Family[] = ['leak', 'memory', 'pool', 'crash', 'volume'];

export const isAccumulating = (findings: readonly Finding[]): boolean =>
  findings.some(({ family }) => ACCUMULATING.includes(family));

/** Pods that served this long before becoming unreachable were not broken from the start. */
const SERVED_MS = 20_000;

/** Reports from callers and the API server say nothing about the service's own requests. */
const isFromOutside = (each: Finding): boolean =>
  each.call?.callee === each.at || natureOf(each) === 'state';

const goodStartIn = (findings: readonly Finding[]): number | undefined =>
  findings
    .filter((each) => each.goodStart !== undefined && !isFromOutside(each))
    .sort((a, b) => b.evidence - a.evidence)[0]?.goodStart;

const onsetOf = (findings: readonly Finding[]): UnixMs =>
  Math.min(...findings.map((each) => each.onsetMs));

/** A fault follows the new pods if the old ones are free of it, and the new ones were never healthy. */
const ofRelease = (
  findings: readonly Finding[],
  { spared = [], servingMs, isCleared }: Change,
  goodStart: number,
): Candidate['pods'] => {
  const pods = findings.flatMap(({ podUids }) => podUids);
  if (pods.filter((uid) => spared.includes(uid)).length > pods.length / 5) return 'FailingLackIt';
  if (isAccumulating(findings)) return undefined;
  if (isCleared === true) return 'ServedWell';
  // A release that has not served yet can do harm only through the pods that it removed.
  if (servingMs === undefined && spared.length > 0)
    return findings.some((each) => natureOf(each) === 'release') ? undefined : 'FailingLackIt';
  const evidence = goodStartIn(findings);
  const hasServed =
    evidence === undefined
      ? findings.every(
          (each) => isFromOutside(each) && each.onsetMs >= (servingMs ?? each.onsetMs) + SERVED_MS,
        )
      : evidence >= goodStart;
  return hasServed ? 'ServedWell' : 'FailedAtOnce';
};

/** Pods that were created after an edit have had it from their first request. */
const ofSetting = (
  findings: readonly Finding[],
  { atMs, earliestMs = atMs, configMap }: Change,
  release: Change | undefined,
): Candidate['pods'] => {
  const onsetMs = onsetOf(findings);
  if (onsetMs - atMs <= AT_ONCE_MS) return 'FailedAtOnce';
  if (configMap === undefined || !release || release.atMs < earliestMs - POD_CLOCK_MS)
    return undefined;
  if (ofRelease(findings, release, GOOD_START) === 'FailedAtOnce') return 'FailedAtOnce';
  const hasServed =
    release.atMs >= atMs - POD_CLOCK_MS &&
    onsetMs - (release.servingMs ?? Infinity) > AT_ONCE_MS &&
    (goodStartIn(findings) ?? 0) >= GOOD_START;
  return hasServed && !isAccumulating(findings) ? 'ServedWell' : undefined;
};

/**
 * Returns the changes of a service that the verdict does not clear of its findings, newest first.
 * @param options `goodStart` is the evidence that clears a release
 */
export const changesBehind = (
  findings: readonly Finding[],
  changes: readonly Change[] = [],
  {
    goodStart = GOOD_START,
    symptom,
  }: { readonly goodStart?: number } & Pick<FaultFacts, 'symptom'> = {},
): readonly Change[] => {
  if (changes.length === 0) return changes;
  const release = changes.find(({ kind }) => kind === 'Rollout');
  const podsOf = (own: readonly Finding[], change: Change): Candidate['pods'] => {
    if (change.kind === 'Rollout') return ofRelease(own, change, goodStart);
    return change.kind === 'Scaling' ? undefined : ofSetting(own, change, release);
  };
  const ask = (own: readonly Finding[], asked: readonly Change[]): readonly Change[] =>
    verdictsOn(
      asked.map((seen) => ({
        seen,
        change: asLogged(seen),
        role: 'cause' as const,
        pods: podsOf(own, seen),
      })),
      {
        onsetMs: onsetOf(own),
        untilMs: onsetOf(own) + AFTER_MS.clocks,
        symptom:
          symptom !== 'Surge' && findings.every(({ family }) => family === 'network')
            ? 'transit'
            : symptom,
        errors: findings.flatMap((each) => (isFromOutside(each) ? [] : (each.errors ?? []))),
      },
    )
      .filter(isNotCleared)
      .map(({ seen }) => seen);
  // An older and lesser finding, such as a new log line, must not hide the setting behind the failures.
  const clearest = findings.filter(({ family }) => family === findings[0]?.family);
  const settings = changes.filter(({ kind }) => kind === 'Configuration');
  const behind = new Set([...ask(findings, changes), ...ask(clearest, settings)]);
  return changes.filter((each) => behind.has(each)).sort((a, b) => b.atMs - a.atMs);
};

/** A change of code or configuration may have caused the findings. */
export const isBehind = (...args: Parameters<typeof changesBehind>): boolean =>
  changesBehind(...args).some(({ kind }) => kind !== 'Scaling');
