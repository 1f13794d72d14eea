// SPDX-License-Identifier: Apache-2.0
/** The queue in which controller.ts reconciles its policies, so that one namespace cannot take all workers. */

import type { Clock } from '../../base/domain/runtime/clock.ts';

/** Must not reject. */
type Job = () => Promise<void>;

interface Limits {
  readonly workers: number;
  /** A job that takes longer continues, but no longer occupies a worker. */
  readonly deadlineMs: number;
}

/** Runs a limited number of jobs at once. Namespaces take turns, and the jobs of each start in order. */
export class WorkerPool {
  readonly #clock: Clock;
  readonly #limits: Limits;
  /** The waiting jobs of each namespace. The namespace whose turn is next comes first. */
  readonly #waiting = new Map<string, Job[]>();
  #busyWorkers = 0;

  constructor(clock: Clock, limits: Limits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** Queues a job. It never starts before this call has returned, so the caller can still store what the job needs. */
  add(namespace: string, job: Job): void {
    const jobs = this.#waiting.getOrInsert(namespace, []);
    jobs.push(job);
    if (this.#busyWorkers < this.#limits.workers) void this.#work();
  }

  /** Removes the next job from the queue, and passes the turn to the next namespace. */
  #take(): Job | undefined {
    const [next] = this.#waiting;
    if (next === undefined) return undefined;
    const [namespace, jobs] = next;
    // Deleting and setting the entry again moves the namespace to the back.
    this.#waiting.delete(namespace);
    if (jobs.length > 1) this.#waiting.set(namespace, jobs);
    return jobs.shift();
  }

  async #work(): Promise<void> {
    this.#busyWorkers += 1;
    for (let job = this.#take(); job !== undefined; job = this.#take()) {
      // Lets `add` return before the job starts.
      await Promise.resolve();
      const deadline = new AbortController();
      await Promise.race([job(), this.#clock.sleep(this.#limits.deadlineMs, deadline.signal)]);
      deadline.abort('over');
    }
    this.#busyWorkers -= 1;
  }
}
