// SPDX-License-Identifier: Apache-2.0
/** From the knots of the wait-for graph to the deadlocks of one workload. */
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { Deadlock } from '../../../base/domain/deadlock.ts';
import type { StoppedRequest } from '../waits/stopped.ts';
import type { Waits } from '../waits/wait-store.ts';
import type { WorkloadWaits } from '../waits/workload-waits.ts';
import { type Replica, type Stuck, stoppedIn } from './awaited.ts';
import { type Place, type Wait, waitsIn } from './wait-graph.ts';

/** One deadlock. */
export interface Cause {
  /** The same for as long as it has the same kind and blockers. */
  readonly key: string;
  readonly kind: Exclude<Deadlock['kind'], 'Database'>;
  /** For a cycle, in the order of the calls. Empty: unknown. */
  readonly blockers: readonly Replica[];
  /** The requests of the blocker that hold the lock or the connections. */
  readonly requests: readonly StoppedRequest[];
  /** The stuck pods that it explains, blockers among them. */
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
const blameCycle = (places: readonly Place[], { cycles }: Waits): Blame | null => {
  const pods = places.filter((place) => place.type === 'pod');
  const uids = new Set(pods.map(({ workload }) => workload.uid));
  const within = cycles.filter((members) => members.every((uid) => uids.has(uid)));
  const order = [...new Set(within.flat())];
  if (order.length !== uids.size) return null;
  const blockers = order.flatMap((uid) => pods.filter(({ workload }) => workload.uid === uid));
  return { kind: 'Cycle', blockers, requests: [] };
};

const blame = ({ knots }: Wait, waits: Waits): Blame | null => {
  const places = knots.flatMap((knot) => [...knot]);
  if (places.some(({ type }) => type === 'workers'))
    return knots.length === 1 ? blameCycle(places, waits) : null;
  const inPods = places.filter((place) => 'pod' in place);
  const [first] = inPods;
  if (first === undefined || inPods.length < places.length) return null;
  if (inPods.some(({ pod }) => pod !== first.pod)) return null;
  const itself = inPods.find((place) => place.type === 'pod');
  if (itself !== undefined) return blameStuckPod(itself);
  const requests = inPods.flatMap((place) => (place.type === 'request' ? place.request : []));
  const kind = inPods.some(({ type }) => type === 'pool') ? 'Pool' : 'LockHolder';
  return { kind, blockers: [first], requests };
};

const UNKNOWN_HOLDER: Blame = { kind: 'LockHolder', blockers: [], requests: [] };

/** When the first of the pods that it explains got stuck. */
export const onsetOf = ({ waits }: Cause): UnixMs =>
  Math.min(...waits.map(({ stuck }) => stuck.stall.sinceMs));

/** Lists the deadlocks in which a workload blocks, or waits for a row. One that only calls a stuck workload has none. */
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
