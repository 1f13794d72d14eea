// SPDX-License-Identifier: Apache-2.0
/** Merges the newest comparison into the stored releases of a workload. Pure. */
import { HEARTBEAT_MS, MAX_RELEASES, type Release } from '../../api/release-verdict.ts';
import {
  type ComparedRelease,
  isSameRelease,
  mayReplace,
  releaseName,
} from '../../base/domain/diagnosis/release.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';

/** Progress is written at most this often. */
const PROGRESS_MS = 10_000;

/** The releases to store. */
export interface History {
  readonly releases: readonly Release[];
  /** Those that have just got a verdict, oldest first. */
  readonly decided: readonly Release[];
}

const entryOf = (compared: ComparedRelease, nowMs: UnixMs): Release => {
  const { workloadUid: _, startedAtMs, message, ...rest } = compared;
  return {
    ...rest,
    message: message.slice(0, 1024),
    startedAt: timeText(startedAtMs),
    updatedAt: timeText(nowMs),
  };
};

const rolledBack = (release: Release, message: string): Release => ({
  ...release,
  verdict: 'Bad',
  reason: 'RolledBack',
  message,
});

/** Ends a pending release that another has replaced. */
const replaced = (pending: Release, by: Release): Release => {
  const release = { ...pending, updatedAt: by.updatedAt };
  if (by.template === pending.baseline && by.template !== pending.template)
    return rolledBack(release, 'it was rolled back before the comparison ended');
  const message = `${releaseName(by)} replaced it before the comparison ended`;
  return { ...release, verdict: 'Inconclusive', reason: 'Superseded', message };
};

const isProgressDue = (stored: Release, now: Release, nowMs: UnixMs): boolean => {
  const ageMs = Math.abs(nowMs - Date.parse(stored.updatedAt));
  // A release can wait for its first pod forever, so it has no heartbeat.
  if (ageMs >= HEARTBEAT_MS && now.reason !== 'Starting') return true;
  if (stored.reason !== now.reason || stored.worse !== now.worse) return true;
  // After its first minute, the heartbeat shows the progress of a release.
  const everyMs =
    nowMs - Date.parse(stored.startedAt) < 2 * HEARTBEAT_MS ? PROGRESS_MS : HEARTBEAT_MS;
  return ageMs >= everyMs && !isSameStatus(stored, { ...now, updatedAt: stored.updatedAt });
};

/** The stored release with what is new about it; the same object if nothing is. */
const updated = (stored: Release, now: Release, isAborted: boolean, nowMs: UnixMs): Release => {
  // A restart that loses the baseline does not clear a release, nor does telemetry that stops.
  const isWorse =
    stored.worse === true &&
    (now.baseline === undefined ||
      (now.reason === 'NotEnoughTraffic' && stored.after !== undefined));
  const next = mayReplace(stored.verdict, now.verdict)
    ? {
        ...now,
        startedAt: stored.startedAt,
        ...(stored.aborted && { aborted: true }),
        ...(isWorse && { worse: true }),
      }
    : stored;
  if (isAborted && stored.aborted !== true) {
    const message = 'it was aborted before the comparison ended';
    return { ...(next.verdict === 'Pending' ? rolledBack(next, message) : next), aborted: true };
  }
  return next.verdict === 'Pending' && !isProgressDue(stored, next, nowMs) ? stored : next;
};

/** Returns the new history; `null`: nothing needs to be written. */
export const nextHistory = (
  stored: readonly Release[],
  compared: ComparedRelease,
  { isAborted, nowMs }: { readonly isAborted: boolean; readonly nowMs: UnixMs },
): History | null => {
  const now = entryOf(compared, nowMs);
  const [newest, ...older] = stored;
  const isRetry = newest?.aborted === true && !isAborted;
  if (newest !== undefined && !isRetry && isSameRelease(newest, now)) {
    const next = updated(newest, now, isAborted, nowMs);
    if (next === newest) return null;
    return { releases: [next, ...older], decided: next.verdict === newest.verdict ? [] : [next] };
  }
  const ended = newest?.verdict === 'Pending' ? [replaced(newest, now)] : [];
  const isNews = now.verdict !== 'Pending' && now.reason !== 'NotObserved';
  return {
    releases: [now, ...ended, ...stored.slice(ended.length)].slice(0, MAX_RELEASES),
    decided: [...ended, ...(isNews ? [now] : [])],
  };
};
