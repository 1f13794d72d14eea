// SPDX-License-Identifier: Apache-2.0
/**
 * The work beside the rounds: statuses, Incidents and clean-up. Each task runs by itself, so one that is slow or
 * throws delays no other.
 */

import type { NamespaceQueue } from '../../base/domain/namespace-queue.ts';
import { namespaceQueue, serveTasks, stackOf, type Task } from '../../base/domain/tasks.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import type { LoopPorts } from './ports.ts';

/** Lists what is to be done in one round. A namespace that is still busy with the task's last list is left out. */
export type TaskSource = (
  watched: readonly WatchedPolicy[],
  signal: AbortSignal,
) => readonly Task[];

const FAILED = 'a reconcile pass failed';

/** Runs each kind of background task in a queue of its own. */
export class BackgroundTasks {
  readonly #ports: Pick<LoopPorts, 'clock' | 'log'>;
  readonly #queues: ReadonlyMap<TaskSource, NamespaceQueue>;

  constructor(ports: Pick<LoopPorts, 'clock' | 'log'>, sources: readonly TaskSource[]) {
    this.#ports = ports;
    this.#queues = new Map(sources.map((source) => [source, namespaceQueue(ports, FAILED)]));
  }

  /** Starts every task. Resolves when what it started is done; never rejects. */
  async round(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    const started = [...this.#queues].map(async ([source, queue]) => {
      try {
        await serveTasks(queue, source(watched, signal), signal);
      } catch (error) {
        this.#ports.log.error(FAILED, { error: stackOf(error) });
      }
    });
    await Promise.all(started);
  }

  /** Resolves when no task is in progress. */
  async idle(): Promise<void> {
    await Promise.all([...this.#queues.values()].map((queue) => queue.idle()));
  }
}
