// SPDX-License-Identifier: Apache-2.0
/**
 * A workload that waits for a lock looks like a slow one, or like one whose pool is exhausted, and restarting it makes
 * the wait worse. Symptoms fire before a deadlock is confirmed, so its first signs must already count.
 */
import type { UnixMs } from '../../domain/clock.ts';
import type { Party } from '../../domain/disturbance.ts';
import type { WaitBook } from '../concurrency/waits/wait-store.ts';

/** By then its waiters are stuck, or the request has only lost its last spans. */
const HELD_MS = 120_000;

/** Returns whether a workload may only be waiting. Known only where a `deadlock` trigger watches its namespace. */
export const mayOnlyWait = ({ workload }: Party, book: WaitBook, nowMs: UnixMs): boolean => {
  const workloads = book.newest(workload?.namespace ?? '')?.workloads;
  const own = workloads?.get(workload?.uid ?? '');
  if (workloads === undefined || own === undefined) return false;
  const serving = own.servingPods();
  if (serving.length > 0 && serving.every(({ stall }) => stall !== null)) return true;
  const written = own.steps.all().filter(({ effect }) => effect === 'lock');
  return [...workloads.values()]
    .flatMap(({ pods }) => [...pods.values()].flatMap(({ stopped }) => stopped))
    .filter(({ stoppedMs }) => nowMs - stoppedMs < HELD_MS)
    .flatMap(({ locks }) => locks)
    .some((lock) =>
      written.some((step) => step.table === lock.table && step.database === lock.database),
    );
};
