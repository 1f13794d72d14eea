// SPDX-License-Identifier: Apache-2.0
/** Reads from an object when it last changed. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at, countAt, listAt, timeAt } from '../../kubernetes/objects/raw-json.ts';

/** Only fields that record what has happened. Others, such as an expiry, lie in the future. */
const PAST =
  /^(?:creationTimestamp|time|last\w+Time|lastTimestamp|deprecatedLastTimestamp|eventTime|startTime|completionTime|startedAt|finishedAt|renewTime)$/;
const SKIPPED = /^(?:labels|annotations|fieldsV1|template|containers|data|images)$/;
const MAX_DEPTH = 6;

const newestIn = (value: unknown, depth = 0): UnixMs => {
  if (typeof value !== 'object' || value === null || depth > MAX_DEPTH) return 0;
  return Object.entries(value).reduce((newest, [name, each]) => {
    if (SKIPPED.test(name)) return newest;
    return Math.max(newest, PAST.test(name) ? (timeAt(each) ?? 0) : newestIn(each, depth + 1));
  }, 0);
};

/** `deletionTimestamp` is the end of the grace period. 0: it is not being deleted. */
export const deletedAtMs = (raw: object): UnixMs => {
  const endMs = timeAt(raw, 'metadata', 'deletionTimestamp');
  return endMs === null
    ? 0
    : endMs - 1_000 * countAt(raw, 0, 'metadata', 'deletionGracePeriodSeconds');
};

/** 0: it has no timestamp. */
export const newestTimeMs = (raw: object): UnixMs => Math.max(newestIn(raw), deletedAtMs(raw));

/** The status of a workload whose pods are refused is written again at its deadline, which is no progress. */
export const changedAtMs = (raw: object): UnixMs => {
  const refusal = listAt(raw, 'status', 'conditions').find(
    (each) => at(each, 'reason') === 'FailedCreate' && at(each, 'status') === 'True',
  );
  return timeAt(refusal, 'lastTransitionTime') ?? newestTimeMs(raw);
};
