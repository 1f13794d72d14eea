// SPDX-License-Identifier: Apache-2.0
/** Workloads that run to completion. They are watched and never healed: a Job may not be safe to run twice. */
import type { UnixMs } from '../../runtime/clock.ts';

const BATCH = { group: 'batch', version: 'v1', namespaced: true } as const;
export const CRON_JOBS = {
  ...BATCH,
  resource: 'cronjobs',
  kind: 'CronJob',
  shortName: 'cj',
} as const;
export const JOBS = { ...BATCH, resource: 'jobs', kind: 'Job' } as const;

export const isBatch = ({ apiVersion }: { readonly apiVersion: string }): boolean =>
  apiVersion === 'batch/v1';

/** One Job. */
export interface Run {
  readonly name: string;
  readonly uid: string;
  /** `Held`: the Job is suspended, or runs elsewhere. `Cancelled`: it was deleted before it had finished. */
  readonly state: 'Active' | 'Held' | 'Succeeded' | 'Failed' | 'Cancelled';
  readonly startMs: UnixMs;
  /** 0 until it ends. */
  readonly endMs: UnixMs;
  readonly hasDeadline: boolean;
  readonly failure?: { readonly reason: string; readonly message: string };
  readonly isDeleted?: true;
}

/** The schedule and status of a CronJob. A time is 0 if there is none. */
export interface CronFacts {
  readonly schedule: string;
  /** If empty, the time zone of the controller manager applies. */
  readonly timeZone: string;
  readonly isSuspended: boolean;
  readonly concurrencyPolicy: string;
  readonly isActive: boolean;
  /** Its Jobs are deleted so soon that its controller may not see them succeed. */
  readonly mayMissSuccess: boolean;
  /** The latest time at which the CronJob may have been created, resumed or given its schedule. */
  readonly editedMs: UnixMs;
  readonly scheduledMs: UnixMs;
  readonly succeededMs: UnixMs;
}
