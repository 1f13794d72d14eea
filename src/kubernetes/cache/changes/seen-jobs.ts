// SPDX-License-Identifier: Apache-2.0

import type { SeenJob } from '../../../base/domain/diagnosis/migration.ts';
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { seenJobOf } from '../../objects/job-facts.ts';

const MAX_JOBS = 32;

/** The last Jobs of each namespace. It keeps deleted ones, because a hook is often deleted the moment it succeeds. */
export class SeenJobs {
  readonly #byNamespace = new Map<string, Map<string, SeenJob>>();

  see(namespace: string, raw: object): void {
    const job = seenJobOf(raw);
    if (job !== undefined) this.#add(namespace, job);
  }

  /** Adds what an earlier process saw. A Job that was running, and is gone, may have ended only now. */
  recall(namespace: string, saved: readonly SeenJob[], nowMs: UnixMs): void {
    const seen = new Set(this.in(namespace).map(({ name }) => name));
    for (const job of saved)
      if (!seen.has(job.name)) this.#add(namespace, { endedMs: nowMs, ...job });
  }

  #add(namespace: string, job: SeenJob): void {
    const jobs = this.#byNamespace.getOrInsert(namespace, new Map());
    // The many Jobs of a work queue differ in a suffix, and must not push out a migration.
    const key = `${job.name.replace(/-[^-]*\d[^-]*$|-[^-aeiou]{5}$/, '')} ${job.images}`;
    if (job.createdMs >= (jobs.get(key)?.createdMs ?? 0)) setNewest(jobs, key, job, MAX_JOBS);
  }

  /** A Job may be deleted while it runs, or before the watch has shown its end. */
  seeDeleted(namespace: string, name: string, nowMs: UnixMs): void {
    const jobs = this.#byNamespace.get(namespace);
    for (const [key, job] of jobs ?? [])
      if (job.name === name) jobs?.set(key, { endedMs: nowMs, ...job });
  }

  in(namespace: string): readonly SeenJob[] {
    return [...(this.#byNamespace.get(namespace)?.values() ?? [])];
  }

  forget(namespace: string): void {
    this.#byNamespace.delete(namespace);
  }
}
