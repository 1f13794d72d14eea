// SPDX-License-Identifier: Apache-2.0
/** Turns the knots of the wait-for graph into the deadlocks of one workload. */

import type { Deadlock } from '../../../base/domain/evidence/deadlock.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { StoppedRequest } from '../waits/stopped-request.ts';
import type { Waits } from '../waits/wait-store.ts';
import type { WorkloadWaits } from '../waits/workload-waits.ts';
import { type Replica, type Stuck, stoppedIn } from './awaited-steps.ts';
import { type Wait, type WaitVertex, waitsIn } from './wait-graph.ts';

export interface Cause {
  /** Stable while the kind and the blockers stay the same. */
  readonly key: string;
  readonly kind: Exclude<Deadlock['kind'], 'Database'>;
  /** In call order for a cycle. Empty if unknown. */
  readonly blockers: readonly Replica[];
  /** The requests of the blocker that hold the lock or the connections. */
  readonly requests: readonly StoppedRequest[];
  /** The stuck pods that this deadlock explains, including the blockers. */
  readonly waits: readonly Wait[];
}

type Blame = Pick<Cause, 'kind' | 'blockers' | 'requests'>;

/** Python sends no pool metrics. Requests that all stop between the same two statements point to the pool. */
const blameStuckPod = (stuck: Stuck): Blame => {
  const between = stoppedIn(stuck).filter(
    ({ last: { database, mayBeLast }, next }) =>
      database !== null && !mayBeLast && next.every((step) => step.database !== null),
  );
  const isPool = stuck.stall.sign === 'active' && between.length > 1;
  return { kind: isPool ? 'Pool' : 'Threads', blockers: [stuck], requests: isPool ? between : [] };
};

/** Only workloads that are known to wait for each other within one request form a cycle. */
const blameCycle = (vertices: readonly WaitVertex[], { cycles }: Waits): Blame | null => {
  const pods = vertices.filter((vertex) => vertex.type === 'pod');
  const uids = new Set(pods.map(({ workload }) => workload.uid));
  const within = cycles.filter((members) => members.every((uid) => uids.has(uid)));
  const order = [...new Set(within.flat())];
  if (order.length !== uids.size) return null;
  const blockers = order.flatMap((uid) => pods.filter(({ workload }) => workload.uid === uid));
  return { kind: 'Cycle', blockers, requests: [] };
};

const blame = ({ knots }: Wait, waits: Waits): Blame | null => {
  const vertices = knots.flatMap((knot) => [...knot]);
  if (vertices.some(({ type }) => type === 'workers'))
    return knots.length === 1 ? blameCycle(vertices, waits) : null;
  const inPods = vertices.filter((vertex) => 'pod' in vertex);
  const [first] = inPods;
  if (first === undefined || inPods.length < vertices.length) return null;
  if (inPods.some(({ pod }) => pod !== first.pod)) return null;
  const itself = inPods.find((vertex) => vertex.type === 'pod');
  if (itself !== undefined) return blameStuckPod(itself);
  const requests = inPods.flatMap((vertex) => (vertex.type === 'request' ? vertex.request : []));
  const kind = inPods.some(({ type }) => type === 'pool') ? 'Pool' : 'LockHolder';
  return { kind, blockers: [first], requests };
};

const UNKNOWN_HOLDER: Blame = { kind: 'LockHolder', blockers: [], requests: [] };

/** When the first of the deadlock's pods got stuck. */
export const onsetOf = ({ waits }: Cause): UnixMs =>
  Math.min(...waits.map(({ stuck }) => stuck.stall.sinceMs));

/** The deadlocks in which a workload blocks others or waits for a row. Calling a stuck workload does not count. */
export const causesOf = (workload: WorkloadWaits, waits: Waits): readonly Cause[] => {
  const causes = new Map<string, Cause>();
  for (const wait of waitsIn(waits)) {
    const isLockWait = wait.locks.length > 0 && wait.stuck.workload === workload;
    const found = blame(wait, waits) ?? (isLockWait ? UNKNOWN_HOLDER : null);
    if (found === null) continue;
    const key = [found.kind, ...found.blockers.map(({ pod }) => pod.facts.ref.pod.uid)].join();
    causes.set(key, { ...found, key, waits: [...(causes.get(key)?.waits ?? []), wait] });
  }
  return [...causes.values()].filter(
    (cause) =>
      cause.blockers.some((each) => each.workload === workload) ||
      cause.waits.some(({ stuck, isCaller }) => stuck.workload === workload && !isCaller),
  );
};
