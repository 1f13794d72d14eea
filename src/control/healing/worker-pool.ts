// SPDX-License-Identifier: Apache-2.0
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
  #busy = 0;

  constructor(clock: Clock, limits: Limits) {
    this.#clock = clock;
    this.#limits = limits;
  }

  /** The job never starts before this call has returned. */
  add(namespace: string, job: Job): void {
    const jobs = this.#waiting.get(namespace) ?? [];
    jobs.push(job);
    this.#waiting.set(namespace, jobs);
    if (this.#busy < this.#limits.workers) void this.#work();
  }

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
    this.#busy += 1;
    for (let job = this.#take(); job !== undefined; job = this.#take()) {
      // Lets `add` return before the job starts.
      await Promise.resolve();
      const deadline = new AbortController();
      await Promise.race([job(), this.#clock.sleep(this.#limits.deadlineMs, deadline.signal)]);
      deadline.abort('over');
    }
    this.#busy -= 1;
  }
}
