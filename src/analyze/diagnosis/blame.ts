// SPDX-License-Identifier: Apache-2.0
/** Which change may be to blame. A rollback of an innocent release does harm, so nearness in time is not enough. */
import type { Change } from '../../knowledge/flows/changes.ts';
import type { Finding } from './finding.ts';

/** What has served well for longer is not blamed for its time alone. */
const BEFORE_MS = 180_000;
/** And after it: clocks differ, and pods are counted only now and then. */
const AFTER_MS = { Rollout: 5_000, Configuration: 5_000, Scaling: 15_000 };

/** Gives the changes that came shortly before some findings and reached all their pods, the newest first. */
export const changesBehind = (
  findings: readonly Finding[],
  changes: readonly Change[] = [],
): readonly Change[] => {
  const onsetMs = Math.min(...findings.map((each) => each.onsetMs));
  const pods = findings.flatMap(({ podUids }) => podUids);
  const isOnTheWay = findings.every(({ family }) => family === 'network');
  const near = changes.filter(({ kind, atMs, lagMs = 0, spared = [] }) => {
    // Requests queue before too few pods; no release makes the way to them longer.
    if (isOnTheWay && kind !== 'Scaling') return false;
    const isElsewhere = pods.filter((uid) => spared.includes(uid)).length > pods.length / 5;
    return atMs <= onsetMs + AFTER_MS[kind] && atMs + lagMs >= onsetMs - BEFORE_MS && !isElsewhere;
  });
  const isRolling = near.some(({ kind }) => kind === 'Rollout');
  return near
    .filter(({ kind }) => !isRolling || kind !== 'Scaling')
    .sort((a, b) => b.atMs - a.atMs);
};
