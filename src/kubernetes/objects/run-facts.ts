// SPDX-License-Identifier: Apache-2.0
/** Reads CronJobs and their runs, from whole objects or from what the watches keep of them. */

import type { CronFacts, Run } from '../../base/domain/cluster/workloads/batch.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { messageOf } from './message.ts';
import { at, countAt, listAt, textAt, timeAt } from './raw-json.ts';

/** Finds the condition with which a Job has finished. */
export const finalCondition = (raw: unknown): unknown =>
  listAt(raw, 'status', 'conditions').find(
    (each) =>
      ['Complete', 'Failed'].includes(textAt(each, 'type')) && at(each, 'status') === 'True',
  );

export const runOf = (raw: unknown): Run => {
  const end = finalCondition(raw);
  const hasFailed = at(end, 'type') === 'Failed';
  const isHeld =
    at(raw, 'spec', 'suspend') === true ||
    !['', 'kubernetes.io/job-controller'].includes(textAt(raw, 'spec', 'managedBy'));
  const startMs =
    timeAt(raw, 'status', 'startTime') ?? timeAt(raw, 'metadata', 'creationTimestamp') ?? 0;
  const unfinished = isHeld ? 'Held' : 'Active';
  return {
    name: textAt(raw, 'metadata', 'name'),
    uid: textAt(raw, 'metadata', 'uid'),
    state: hasFailed ? 'Failed' : end ? 'Succeeded' : unfinished,
    startMs,
    endMs: end ? (timeAt(end, 'lastTransitionTime') ?? startMs) : 0,
    hasDeadline: at(raw, 'spec', 'activeDeadlineSeconds') !== undefined,
    ...(hasFailed && {
      failure: { reason: textAt(end, 'reason') || 'Failed', message: messageOf(end) },
    }),
  };
};

const editedMsOf = (raw: unknown): UnixMs =>
  Math.max(
    timeAt(raw, 'metadata', 'creationTimestamp') ?? 0,
    ...listAt(raw, 'metadata', 'managedFields')
      .filter((each) => at(each, 'fieldsV1', 'f:spec') !== undefined)
      .map((each) => timeAt(each, 'time') ?? 0),
  );

/** The watch keeps the result in the member `cron`. */
export const cronFacts = (raw: unknown): CronFacts =>
  (at(raw, 'cron') as CronFacts | undefined) ?? {
    schedule: textAt(raw, 'spec', 'schedule'),
    timeZone: textAt(raw, 'spec', 'timeZone'),
    isSuspended: at(raw, 'spec', 'suspend') === true,
    concurrencyPolicy: textAt(raw, 'spec', 'concurrencyPolicy'),
    isActive: listAt(raw, 'status', 'active').length > 0,
    mayMissSuccess: countAt(raw, 60, 'spec', 'jobTemplate', 'spec', 'ttlSecondsAfterFinished') < 60,
    editedMs: editedMsOf(raw),
    scheduledMs: timeAt(raw, 'status', 'lastScheduleTime') ?? 0,
    succeededMs: timeAt(raw, 'status', 'lastSuccessfulTime') ?? 0,
  };
