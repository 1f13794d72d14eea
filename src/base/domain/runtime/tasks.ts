// SPDX-License-Identifier: Apache-2.0
/** Helpers with which controllers run their work through a `NamespaceQueue`. */

import type { Clock } from './clock.ts';
import { NamespaceQueue } from './namespace-queue.ts';

/** One piece of work for a namespace. The namespace is empty for cluster-wide work. */
export interface Task {
  readonly namespace: string;
  readonly run: () => Promise<unknown> | undefined;
}

/** The stack of what was thrown, for the log. */
export const stackOf = (error: unknown): string =>
  error instanceof Error ? (error.stack ?? error.message) : String(error);

/** Creates a queue that logs an exception with this message, and continues. */
export const namespaceQueue = (
  {
    clock,
    log,
  }: {
    readonly clock: Clock;
    readonly log: { error(message: string, keys: { entity: string; error: string }): void };
  },
  message: string,
): NamespaceQueue =>
  new NamespaceQueue(clock, (error, namespace) =>
    log.error(message, { entity: namespace, error: stackOf(error) }),
  );

/** Starts a pass over tasks of different kinds; see `NamespaceQueue.serve`. */
export const serveTasks = (
  queue: NamespaceQueue,
  items: readonly Task[],
  signal: AbortSignal,
): Promise<void> =>
  queue.serve({
    items,
    signal,
    namespaceOf: ({ namespace }) => namespace,
    work: ({ run }) => run(),
  });
