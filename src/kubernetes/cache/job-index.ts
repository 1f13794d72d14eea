// SPDX-License-Identifier: Apache-2.0

import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { CRON_JOBS, JOBS, type Run } from '../../base/domain/cluster/workloads/batch.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { controllerOf, workloadFacts } from '../objects/pod-facts.ts';
import { cronFacts, runOf } from '../objects/run-facts.ts';
import { ObjectStore } from './object-store.ts';

/** History limits and TTLs delete Jobs, so this many deleted runs of each CronJob are remembered. */
const MAX_DELETED = 8;
/** Of the Jobs without an owner in a namespace, the newest failed ones and the oldest active ones. */
const MAX_WATCHED = 20;

interface Entry {
  readonly raw: object;
  readonly run: Run;
  /** Uid of its controller; empty: it has none. */
  readonly owner: string;
}

const factsOf = (raw: object, kind: string) => workloadFacts(raw, { apiVersion: 'batch/v1', kind });
const asWorkload = oncePer(({ raw }: Entry) => [factsOf(raw, JOBS.kind) ?? []].flat());

/** Knows the runs of each CronJob, and which Jobs are workloads themselves. */
export class JobIndex {
  readonly #cronJobs = new ObjectStore<WorkloadFacts>();
  readonly #jobs = new ObjectStore<Entry>();
  /** These two by namespace and uid of the owner. */
  readonly #owned = new ObjectStore<Entry>();
  readonly #deleted = new Map<string, readonly Run[]>();

  setCronJob(namespace: string, name: string, raw: object | null, nowMs: UnixMs): void {
    const facts = raw && factsOf(raw, CRON_JOBS.kind);
    const before = this.#cronJobs.get(namespace, name);
    if (before?.ref.uid !== facts?.ref.uid) {
      this.#deleted.delete(`${namespace}/${before?.ref.uid}`);
      if (facts) this.#deleted.set(`${namespace}/${facts.ref.uid}`, []);
    }
    const cron = cronFacts(raw);
    const previous = before?.cron ?? cron;
    // Removing `suspend` leaves no time in the managed fields.
    const isEdited = (['schedule', 'timeZone', 'isSuspended'] as const).some(
      (field) => previous[field] !== cron[field],
    );
    const editedMs = isEdited ? nowMs : Math.max(previous.editedMs, cron.editedMs);
    this.#cronJobs.set(namespace, name, facts && { ...facts, cron: { ...cron, editedMs } });
  }

  setJob(namespace: string, name: string, raw: object | null, nowMs: UnixMs): void {
    const entry = raw && { raw, run: runOf(raw), owner: controllerOf(raw)?.uid ?? '' };
    const before = this.#jobs.set(namespace, name, entry);
    const key = `${namespace}/${before?.owner}`;
    this.#owned.set(key, name, null);
    if (entry) this.#owned.set(`${namespace}/${entry.owner}`, name, entry);
    const deleted = this.#deleted.get(key);
    if (!before || !deleted || before.run.uid === entry?.run.uid) return;
    const { run } = before;
    const last: Run = {
      ...run,
      isDeleted: true,
      ...(run.endMs === 0 && { state: 'Cancelled', endMs: nowMs }),
    };
    this.#deleted.set(
      key,
      [...deleted, last].sort((a, b) => a.startMs - b.startMs).slice(-MAX_DELETED),
    );
  }

  /** Oldest first. A Job is its own only run. */
  runsOf({ kind, namespace, name, uid }: WorkloadRef): readonly Run[] {
    if (kind === JOBS.kind) return [this.#jobs.get(namespace, name)?.run ?? []].flat();
    const key = `${namespace}/${uid}`;
    return [...(this.#deleted.get(key) ?? []), ...this.#owned.list(key).map(({ run }) => run)].sort(
      (a, b) => a.startMs - b.startMs,
    );
  }

  /** @param reported uids of the subjects of open Incidents, which must see their Job succeed */
  workloads(namespace: string, reported: ReadonlySet<string>): readonly WorkloadFacts[] {
    const all = this.#owned.list(`${namespace}/`);
    const { Failed = [], Active = [] } = Object.groupBy(all, ({ run }) => run.state);
    const jobs = [
      ...new Set([
        ...Failed.sort((a, b) => b.run.endMs - a.run.endMs).slice(0, MAX_WATCHED),
        ...Active.sort((a, b) => a.run.startMs - b.run.startMs).slice(0, MAX_WATCHED),
        ...all
          .filter(({ run }) => reported.has(run.uid))
          .sort((a, b) => a.run.startMs - b.run.startMs)
          .slice(0, MAX_WATCHED),
      ]),
    ];
    return [...this.#cronJobs.list(namespace), ...jobs.flatMap((each) => asWorkload(each))];
  }
}
